/*
 * `bucket check` merges the bucket's listing with the rows of `object`, a page of each at a
 * time.
 *
 * Listings can lag, and the registry keeps working, so a difference only makes a key a suspect.
 * It is a finding if a request for the object confirms it and the row has not changed. Adopted
 * objects lie outside the listing, and are therefore always suspects, as are objects that a
 * keeper has found damaged. The command repairs nothing, but passes its findings to the
 * keepers. `bucket wait` runs the same merge, but only for objects that count as stored.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cli/bucket.h"
#include "metadb/keeper/bucket/readback.h"
#include "metadb/objects/checks.h"
#include "proto/async/task.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"

constexpr int BATCH = 1000;
constexpr int TASKS = 8;
constexpr int IMAGES_MAX = 10; /* per finding */
constexpr int EXAMPLES_MAX = 100;
constexpr int SAMPLE = 100; /* of adopted objects */

enum object_verdict { INTACT, MISSING, WRONG_SIZE, CORRUPT, ARCHIVED, UNKNOWN, VERDICTS };
static const char *const verdict_names[] = {NULL,      "missing",  "wrong_size",
					    "corrupt", "archived", "unknown"};

struct check {
	struct bucket_command *command;
	bool confirming; /* see await_confirm_objects() */
	int64_t objects, adopted, count[VERDICTS];
	json_t *examples;

	struct bucket_listing listing;
	size_t next_listed;
	struct arena *row_arena;
	struct object_row *rows;
	int row_count, next_row;

	char *suspects[BATCH];
	size_t suspect_count;
};

/* Returns a verdict or an error. `row` is NULL if the key has none. */
static int await_examine(struct check *k, const char *key, const struct object_row *row,
			 struct bucket_error *error)
{
	struct bucket *b = k->command->bucket;
	struct bucket_object object;
	int rc = await_bucket_head(b, key, &object, error);
	bool changed;

	if (row == NULL) /* the client refuses to request some keys that others can create */
		return rc == 0 || rc == ERR_SYNTAX ? UNKNOWN
		       : rc == ERR_NOT_FOUND	   ? INTACT
						   : rc;
	if (rc == 0 && object.size != row->size)
		return WRONG_SIZE;
	changed = rc == 0 && bucket_etag_changed(row->etag, object.etag);
	if (changed &&
	    k->confirming) /* a keeper reads it, and records the ETag if it is intact */
		return CORRUPT;
	if (rc != 0 || !(k->command->options->read || row->damaged || changed))
		return rc == ERR_NOT_FOUND ? MISSING : rc;
	rc = await_object_hash(&(struct transfer){.bucket = b}, key, row->size, &row->digest,
			       NULL, &(uint32_t){}, error);
	return rc == OBJECT_MISSING ? MISSING : rc == OBJECT_CORRUPT ? CORRUPT : rc;
}

static int await_report(struct check *k, struct arena *a, enum object_verdict verdict,
			const char *key, const struct object_row *row)
{
	struct metadb *db = k->command->db;
	const char *digest = NULL, *detail = "", **names = NULL;
	json_t *images;
	int count = 0;

	k->count[verdict]++;
	if (k->confirming)
		return await_object_suspect(db, key);
	if (row != NULL) {
		/* A second site's bucket may be a replica, which the keepers do not use. */
		if (!k->command->on_standby)
			count = await_object_suspect(db, key);
		if (count == 0)
			count = await_blob_images(db, a, &row->digest, IMAGES_MAX + 1, &names);
		if (count < 0)
			return count;
		digest = digest_str(a, &row->digest);
		detail = arena_printf(a, " %s, used by%s", digest,
				      count == 0 ? " no image" : "");
	}
	images = json_array();
	for (int i = 0; i < count && i < IMAGES_MAX; i++) {
		json_array_append_new(images, json_string(names[i]));
		detail = arena_printf(a, "%s %s", detail, bucket_printable(a, names[i]));
	}
	key = bucket_printable(a, key);
	if (!k->command->options->json)
		printf("FINDING  %s: %s%s%s\n", verdict_names[verdict], key, detail,
		       count > IMAGES_MAX ? " and others" : "");
	else if (json_array_size(k->examples) < EXAMPLES_MAX)
		json_array_append_new(k->examples,
				      json_pack("{s:s, s:s, s:s?, s:O}", "finding",
						verdict_names[verdict], "key", key, "digest",
						digest, "images", images));
	json_decref(images);
	return 0;
}

static int await_verify(struct check *k, struct arena *a, const char *key,
			struct bucket_error *error)
{
	struct metadb *db = k->command->db;
	struct object_row row, again;
	int rc = await_object_row(db, a, key, &row), verdict;
	bool has_row = rc == 0;

	if (k->confirming && (rc == ERR_NOT_FOUND || (has_row && row.damaged)))
		return 0;
	if (has_row ? !row.expected : rc != ERR_NOT_FOUND)
		return rc;
	verdict = await_examine(k, key, has_row ? &row : NULL, error);
	if (verdict == ERR_DENIED && bucket_error_archived(error)) {
		verdict = has_row ? ARCHIVED : UNKNOWN;
		*error = (struct bucket_error){};
	}
	if (verdict <= INTACT)
		return verdict;
	rc = await_object_row(db, a, key, &again);
	if (has_row ? rc == 0 && again.expected : rc == ERR_NOT_FOUND)
		return await_report(k, a, (enum object_verdict)verdict, key,
				    has_row ? &row : NULL);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int await_verify_suspect(void *arg, struct arena *a, size_t i)
{
	struct check *k = arg;
	struct bucket_error error = {};
	int rc = 0;

	if (utf8_valid(k->suspects[i]))
		rc = await_verify(k, a, k->suspects[i], &error);
	else /* PostgreSQL would reject it as text */
		rc = await_report(k, a, UNKNOWN, k->suspects[i], NULL);
	if (rc < 0 && rc != -ECANCELED)
		k->command->error = error;
	return rc;
}

static void clear_suspects(struct check *k)
{
	while (k->suspect_count > 0)
		free(k->suspects[--k->suspect_count]);
}

static int await_verify_suspects(struct check *k)
{
	int rc = await_parallel(k->command->loop, "verify", TASKS, k->suspect_count,
				await_verify_suspect, k);

	clear_suspects(k);
	return rc;
}

/* Sets *out to the current object of the listing, or to NULL at its end. */
static int await_peek_listed(struct check *k, const struct bucket_object **out)
{
	int rc = 1;

	while (k->next_listed == k->listing.page.count &&
	       (rc = await_next_page(k->command, &k->listing)) > 0)
		k->next_listed = 0;
	*out = rc > 0 ? &k->listing.page.objects[k->next_listed] : NULL;
	return rc < 0 ? rc : 0;
}

/* Sets *out to the current row, or to NULL after the last one. */
static int await_peek_row(struct check *k, const struct object_row **out)
{
	if (k->rows == NULL || k->next_row == BATCH) {
		struct arena *a = arena_new();
		const char *after = k->rows != NULL ? k->rows[BATCH - 1].key : "";

		k->row_count = await_object_rows(k->command->db, a, after, BATCH, &k->rows);
		k->next_row = 0;
		arena_free(k->row_arena);
		k->row_arena = a;
	}
	*out = k->next_row < k->row_count ? &k->rows[k->next_row] : NULL;
	return k->row_count < 0 ? k->row_count : 0;
}

/* `listed` is NULL if the listing omits the row's key. */
static bool needs_request(struct check *k, const struct object_row *row,
			  const struct bucket_object *listed)
{
	uint64_t lot;

	if (!row->expected)
		return false;
	/* The sample differs in each run, and grows with the logarithm of their number. */
	memcpy(&lot, row->digest.bytes, sizeof(lot));
	if (k->confirming && row->key[0] == '/')
		return (lot + (uint64_t)clock_now_us()) % (uint64_t)++k->adopted < SAMPLE;
	return listed == NULL || row->damaged || listed->archive_class ||
	       listed->size != row->size || bucket_etag_changed(row->etag, listed->etag) ||
	       k->command->options->read;
}

static int await_merge(struct check *k)
{
	const struct bucket_object *listed;
	const struct object_row *row;
	int rc;

	while ((rc = await_peek_listed(k, &listed)) == 0 &&
	       (rc = await_peek_row(k, &row)) == 0 && (listed != NULL || row != NULL)) {
		int order = row == NULL	     ? -1
			    : listed == NULL ? 1
					     : strcmp(listed->key, row->key);

		k->next_listed += order <= 0;
		k->next_row += order >= 0;
		k->objects += order >= 0 && row->expected;
		/* The registry that writes to a read-only bucket keeps adding objects. */
		if (order < 0 && (k->confirming || !bucket_writable()))
			continue;
		if (order < 0)
			k->suspects[k->suspect_count++] = xstrdup(listed->key);
		else if (needs_request(k, row, order == 0 ? listed : NULL))
			k->suspects[k->suspect_count++] = xstrdup(row->key);
		if (k->suspect_count == BATCH && (rc = await_verify_suspects(k)) < 0)
			break;
	}
	return rc < 0 ? rc : await_verify_suspects(k);
}

static int print_summary(const struct check *k)
{
	json_t *json = json_pack("{s:I}", "objects", (json_int_t)k->objects);
	int64_t findings = 0;

	for (int v = INTACT + 1; v < VERDICTS; v++) {
		json_object_set_new(json, verdict_names[v], json_integer(k->count[v]));
		findings += k->count[v];
	}
	json_object_update_new(json,
			       json_pack("{s:b, s:I, s:O}", "clean", findings == 0, "findings",
					 (json_int_t)findings, "examples", k->examples));
	bucket_command_print(
		k->command, json, "%" PRId64 " findings; %" PRId64 " objects %s%s\n", findings,
		k->objects, k->command->options->read ? "read" : "compared",
		!bucket_writable()
			? "; unknown objects are ignored while bucket.read_only is set"
		: k->count[UNKNOWN] > 0
			? "; `bucket sweep` deletes unknown objects "
			  "that are named like layers and are older than the deletion delay"
			: "");
	return findings > 0;
}

static int await_compare(struct check *k)
{
	struct marker marker;
	int rc = await_require_marker(k->command, false, &marker);

	k->listing.prefix = BUCKET_BLOBS;
	k->row_arena = arena_new();
	if (rc == 0 && !k->confirming && !k->command->on_standby)
		rc = await_lost_objects_retry(k->command->db);
	if (rc == 0)
		rc = await_merge(k);
	clear_suspects(k);
	bucket_listing_end(&k->listing);
	arena_free(k->row_arena);
	return rc;
}

int await_check_objects(struct bucket_command *c)
{
	struct check k = {.command = c, .examples = arena_own_json(c->arena, json_array())};
	int rc = await_compare(&k);

	return rc == 0 ? print_summary(&k) : rc;
}

int await_confirm_objects(struct bucket_command *c, int64_t *failed)
{
	struct check k = {.command = c, .confirming = true};
	struct object_row *first;
	/* A registry without objects may not have created its marker yet. */
	int rc = await_object_rows(c->db, c->arena, "", 1, &first);

	if (rc > 0)
		rc = await_compare(&k);
	*failed +=
		k.count[MISSING] + k.count[WRONG_SIZE] + k.count[CORRUPT] + k.count[ARCHIVED];
	return rc;
}
