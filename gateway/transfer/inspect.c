/* In doubt, a blob counts as unpackable, which subjects its manifest to all rules of a policy.
 */
#include "gateway/transfer/inspect.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/request/worker.h"
#include "gateway/text/archive_head.h"
#include "gateway/transfer/blob_read.h"
#include "gateway/transfer/config_read.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/compute/compute.h"
#include "proto/json/image_keys.h"
#include "proto/json/strict_json.h"

/* The configuration of a large BuildKit cache has about 1 MiB. */
constexpr size_t CONFIG_BYTES = 4 * 1024 * 1024;
constexpr int CONFIG_VALUES = 262144;

struct config_job {
	struct arena *arena;
	struct slice text;
	const char *own_layer; /* the digest that an attachment's config may name, or NULL */
	bool runnable;
};

static void check_config(void *arg)
{
	struct config_job *job = arg;
	const char *why, *first;
	json_t *json;

	if (loose_json_unique(job->arena, job->text.data, job->text.len, CONFIG_VALUES, &json,
			      &why) == 0) {
		first = json_string_value(json_array_get(
			json_object_get(json_object_get(json, "rootfs"), "diff_ids"), 0));
		job->runnable =
			has_folded_key(json, "rootfs") &&
			(job->own_layer == NULL || config_key_fault(job->arena, json) != NULL ||
			 (first != NULL && strcmp(first, job->own_layer) != 0));
		return;
	}
	/* Go accepts some objects that jansson rejects, such as those with huge numbers. */
	for (size_t i = 0; i < job->text.len; i++) {
		if (strchr(" \t\r\n", job->text.data[i]) == NULL) {
			job->runnable = job->text.data[i] == '{';
			return;
		}
	}
}

/* This function and the next return 1 if the blob is unpackable, 0 if not, or an error. */
static int await_inspect_config(struct worker *w, struct arena *a, const struct inspection *job)
{
	struct config_job config = {.own_layer =
					    job->has_layer ? digest_str(a, &job->layer) : NULL};
	struct blob_info blob;
	int rc = await_blob_find(w->metadb, a, job->package_id, &job->config, false, &blob);

	if (rc < 0 || blob.size > CONFIG_BYTES)
		return rc < 0 ? rc : 1;
	rc = await_config_read(w, a, job->package_id, false, &job->config, CONFIG_BYTES,
			       &config.text);
	if (rc < 0 || config.text.len != blob.size)
		return rc < 0 ? rc : ERR_UNAVAILABLE;
	config.arena = compute_arena(a, config.text.len);
	rc = await_compute(config.text.len, check_config, &config);
	return rc < 0 ? rc : config.runnable;
}

static int await_inspect_layer(struct worker *w, struct arena *a, const struct inspection *job)
{
	char head[ARCHIVE_HEAD_BYTES];
	struct blob_info blob;
	size_t len;
	int rc = await_blob_find(w->metadb, a, job->package_id, &job->layer, true, &blob);

	if (rc < 0)
		return rc;
	len = MIN(blob.size, sizeof(head));
	rc = len == 0 ? 0 : await_blob_head(w, a, &blob, head, len);
	return rc < 0 ? rc : may_be_archive((const unsigned char *)head, len);
}

int await_inspect(struct worker *w, struct arena *a, const struct inspection *job)
{
	int rc = job->has_config ? await_inspect_config(w, a, job) : 0;

	if (rc == 0 && job->has_layer)
		rc = await_inspect_layer(w, a, job);
	/* A standby cannot record the result, and its verdicts assume a negative one. */
	if (rc < 0 || (rc == 0 && task_caller()->used_standby))
		return rc;
	return await_inspection_finish(w->metadb, job->manifest_id, rc > 0);
}

bool await_inspect_next(struct worker *w)
{
	struct arena *a = arena_new();
	struct inspection job;
	bool claimed = await_inspection_claim(w->metadb, a, &job) == 0;
	int rc = claimed ? await_inspect(w, a, &job) : 0;

	if (rc < 0)
		log_warn("cannot inspect a manifest, retrying in a minute",
			 "version=%lld why=\"%s\"", (long long)job.manifest_id, err_text(rc));
	arena_free(a);
	return claimed;
}
