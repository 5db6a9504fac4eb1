/*
 * Exposes the bucket client to tests/harness/bucket_driver.py. It takes the `bucket.*` settings
 * as flags. Each input line is a JSON array of calls, which run concurrently. The output line
 * is the array of their results. Object data is exchanged through the file that a call names.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "proto/async/task.h"
#include "proto/base/hex.h"
#include "proto/base/metrics.h"
#include "proto/base/plain_text.h"
#include "proto/json/json_arena.h"
#include "proto/model/digest.h"
#include "proto/settings/settings.h"
#include "storage/bucket/probe.h"

#define PROBE_PART_BYTES ((uint64_t)1 << 20)
#define PIECE_BYTES	 ((size_t)1024 * 1024)
#define FILE_MAX	 ((size_t)1024 * 1024 * 1024)

struct call {
	json_t *in;
	json_t *value;
	struct arena *arena;
	const char *key;
	struct bucket_error error;
	struct slice data;
	unsigned char sha256[SHA256_BYTES];
};

static struct loop *loop;
static struct bucket *bucket;
static size_t running;

static const char *text_of(const struct call *c, const char *name)
{
	return json_string_value(json_object_get(c->in, name));
}

static uint64_t number_of(const struct call *c, const char *name)
{
	return (uint64_t)json_integer_value(json_object_get(c->in, name));
}

static int await_next_piece(void *call, uint64_t offset, struct slice *piece)
{
	struct call *c = call;
	size_t rest = c->data.len - offset;

	if (number_of(c, "fail_at") > 0 && offset >= number_of(c, "fail_at"))
		return ERR_UNAVAILABLE;
	*piece = (struct slice){c->data.data + offset, rest < PIECE_BYTES ? rest : PIECE_BYTES};
	return await_turn();
}

static struct bucket_body body_of(struct call *c)
{
	const char *why, *sha256 = text_of(c, "sha256");
	struct bucket_body body = {};

	if (plain_text_bytes(c->arena, text_of(c, "file"), FILE_MAX, &c->data, &why) < 0)
		fatal("%s", why);
	if (json_is_true(json_object_get(c->in, "stream")))
		body = (struct bucket_body){
			.await_next = await_next_piece, .arg = c, .length = c->data.len};
	else
		body.bytes = c->data;
	if (sha256 != NULL && hex_decode(sha256, SHA256_BYTES, c->sha256))
		body.sha256 = c->sha256;
	return body;
}

static int await_put(struct call *c)
{
	struct bucket_body body = body_of(c);

	return await_bucket_put(bucket, c->key, &body, NULL, &c->error);
}

static int await_head(struct call *c)
{
	struct bucket_object object = {};
	int rc = await_bucket_head(bucket, c->key, &object, &c->error);

	c->value = json_integer((json_int_t)object.size);
	return rc;
}

static int await_get(struct call *c)
{
	int rc = await_bucket_get(bucket, c->arena, c->key, number_of(c, "max"), &c->data,
				  &c->error);

	c->value = rc == 0 ? json_string(c->data.data) : NULL;
	return rc;
}

static int await_read(struct call *c)
{
	struct bucket_reader *r =
		bucket_reader_start(bucket, c->key, number_of(c, "size"),
				    number_of(c, "offset"), number_of(c, "length"));
	char *buffer = arena_alloc(c->arena, PIECE_BYTES);
	FILE *out = fopen(text_of(c, "file"), "we");
	int64_t stall_ms = (int64_t)number_of(c, "stall_ms"), rc;

	if (out == NULL)
		fatal("cannot write %s", text_of(c, "file"));
	while ((rc = await_bucket_ready(r)) > 0 &&
	       (rc = await_bucket_read(r, buffer, PIECE_BYTES)) > 0) {
		fwrite(buffer, 1, (size_t)rc, out);
		if (stall_ms > 0 && await_sleep(stall_ms) == 0)
			stall_ms = 0;
	}
	fclose(out);
	c->error = *bucket_reader_error(r);
	bucket_reader_end(r);
	return (int)rc;
}

static int await_delete(struct call *c)
{
	return await_bucket_delete(bucket, c->key, &c->error);
}

static int await_list(struct call *c)
{
	struct bucket_page page = {};
	int rc;

	c->value = json_array();
	do {
		rc = await_bucket_list(bucket, c->arena, c->key, page.next, &page, &c->error);
		for (size_t i = 0; rc == 0 && i < page.count; i++)
			json_array_append_new(c->value,
					      json_pack("[sII]", page.objects[i].key,
							(json_int_t)page.objects[i].size,
							(json_int_t)page.objects[i].modified));
	} while (rc == 0 && page.next != NULL);
	return rc;
}

static int await_create(struct call *c)
{
	char id[BUCKET_UPLOAD_ID_MAX] = "";
	int rc = await_bucket_multipart_create(bucket, c->key, id, &c->error);

	c->value = json_string(id);
	return rc;
}

static int await_part(struct call *c)
{
	struct bucket_body body = body_of(c);
	char etag[BUCKET_ETAG_MAX] = "";
	int rc = await_bucket_multipart_put(bucket, c->key, text_of(c, "upload"),
					    (unsigned)number_of(c, "number"), &body, etag,
					    &c->error);

	c->value = json_string(etag);
	return rc;
}

static int await_complete(struct call *c)
{
	const json_t *list = json_object_get(c->in, "etags");
	size_t count = json_array_size(list);
	const char **etags = arena_alloc(c->arena, count * sizeof(*etags));

	for (size_t i = 0; i < count; i++)
		etags[i] = json_string_value(json_array_get(list, i));
	return await_bucket_multipart_complete(bucket, c->key, text_of(c, "upload"), etags,
					       count, NULL, &c->error);
}

static int await_abort(struct call *c)
{
	return await_bucket_multipart_abort(bucket, c->key, text_of(c, "upload"), &c->error);
}

static int await_presign(struct call *c)
{
	const char *url = "";
	int rc = await_bucket_presign(bucket, c->arena, c->key, &url, &c->error);

	c->value = json_string(url);
	return rc;
}

static int await_probe(struct call *c)
{
	struct bucket_probe probe;
	int rc = await_bucket_probe(bucket, c->arena, PROBE_PART_BYTES, &probe);

	c->value = json_array();
	for (const struct bucket_finding *f = probe.findings; f < probe.findings + probe.count;
	     f++)
		json_array_append_new(c->value, json_pack("{ssssssss}", "name", f->name,
							  "request", f->request, "message",
							  f->message, "hint", f->hint));
	return rc;
}

static int await_status(struct call *c)
{
	struct bucket_health health = bucket_health(bucket);
	char *metrics = NULL;
	size_t len;
	FILE *out = open_memstream(&metrics, &len);

	metrics_print(out, "packhouse_keeper_bucket_requests");
	fclose(out);
	c->value = json_pack("{sbssss}", "reachable", health.reachable, "error", health.error,
			     "metrics", metrics);
	free(metrics);
	return 0;
}

static const char *name_of(int rc)
{
	static const struct {
		int code;
		const char *name;
	} names[] = {{0, "ok"},
		     {ERR_NOT_FOUND, "not_found"},
		     {ERR_CONFLICT, "conflict"},
		     {ERR_BAD_DIGEST, "bad_digest"},
		     {ERR_CORRUPT, "corrupt"},
		     {ERR_DENIED, "denied"},
		     {ERR_UNAVAILABLE, "unavailable"},
		     {ERR_PROTOCOL, "protocol"},
		     {ERR_SYNTAX, "syntax"},
		     {ERR_LIMIT, "limit"}};

	for (size_t i = 0; i < countof(names); i++)
		if (names[i].code == rc)
			return names[i].name;
	return err_text(rc);
}

/* Replaces the members of the call's JSON object with its result. */
static TASK_ENTRY void run_call(void *json)
{
	static const struct {
		const char *name;
		int (*await_run)(struct call *c);
	} ops[] = {{"put", await_put},		 {"head", await_head},
		   {"get", await_get},		 {"read", await_read},
		   {"delete", await_delete},	 {"list", await_list},
		   {"create", await_create},	 {"part", await_part},
		   {"complete", await_complete}, {"abort", await_abort},
		   {"presign", await_presign},	 {"probe", await_probe},
		   {"status", await_status}};
	struct call c = {.in = json, .arena = arena_new()};
	int rc = -EINVAL;

	if (await_sleep((int64_t)number_of(&c, "delay_ms")) < 0)
		fatal("the call was canceled");
	c.key = text_of(&c, "key");
	for (size_t i = 0; i < countof(ops); i++)
		if (strcmp(ops[i].name, text_of(&c, "op")) == 0)
			rc = ops[i].await_run(&c);
	json_object_clear(json);
	json_object_update_new(json,
			       json_pack("{ssso?ssss}", "result", name_of(rc), "value", c.value,
					 "code", c.error.code, "reason", c.error.reason));
	arena_free(c.arena);
	if (--running == 0)
		loop_stop(loop);
}

int main(int argc, char **argv)
{
	char *line = NULL;
	size_t size = 0;

	settings_load(argc, argv, BY_KEEPER, "bucket_driver --bucket.url=URL ...",
		      bucket_check_settings);
	signal(SIGPIPE, SIG_IGN);
	loop = loop_new();
	bucket = bucket_new(loop, BUCKET_IN_KEEPER);
	while (getline(&line, &size, stdin) > 0) {
		json_t *calls = json_loads(line, 0, NULL);

		for (; running < json_array_size(calls); running++)
			if (task_spawn(loop, "call", NULL, run_call,
				       json_array_get(calls, running)) == NULL)
				fatal("too many calls");
		loop_run(loop);
		json_dumpf(calls, stdout, JSON_COMPACT);
		json_decref(calls);
		putchar('\n');
		fflush(stdout);
	}
	free(line);
	bucket_free(bucket);
	task_shutdown();
	loop_free(loop);
	return 0;
}
