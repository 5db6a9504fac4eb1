/* Builds the bucket's status from the row of `bucket_state`. */
#include "metadb/objects/status.h"

#include <inttypes.h>
#include <string.h>

#include "metadb/core/query.h"
#include "proto/settings/settings.h"

constexpr int BACKLOG_SECONDS = 3600; /* as in the alert PackhouseBucketBacklog */
constexpr int RECOUNT_ROWS = 50000;

static const char *const counters[] = {"stored_blobs",
				       "stored_bytes",
				       "waiting_blobs",
				       "waiting_bytes",
				       "oldest_waiting_seconds",
				       "hot_bytes",
				       "cache_size",
				       "cold_blobs",
				       "cold_bytes",
				       "adopted_blobs",
				       "dead_objects"};

struct report {
	const char *figures; /* "" if no keeper has stored any */
	const char *time;
	bool fresh;
	int64_t lost;
};

static void read_report(void *out, struct pg_rows *r, int row)
{
	*(struct report *)out = (struct report){pg_text(r, row, 0), pg_text(r, row, 1),
						pg_bool(r, row, 2), pg_int(r, row, 3)};
}

static const char *text_or(const json_t *figures, const char *name, const char *otherwise)
{
	const char *text = json_string_value(json_object_get(figures, name));

	return text != NULL && *text != '\0' ? text : otherwise;
}

static const char *describe_error(struct arena *a, const json_t *figures, bool stale)
{
	const char *own = settings()->bucket_url, *url = text_or(figures, "url", "");

	if (stale)
		return "no keeper is reporting the state of the bucket; check that a keeper is "
		       "running and has the bucket.* settings";
	if (*url != '\0' && strcmp(url, own) != 0 && *settings()->site_name == '\0')
		return arena_printf(
			a,
			"bucket.url is %s here, but %s for the keeper; use the same "
			"bucket.* settings on all hosts",
			*own != '\0' ? own : "not set", url);
	return text_or(figures, "error", NULL);
}

static json_t *status_json(struct arena *a, const struct report *r)
{
	const struct settings *s = settings();
	json_t *figures = json_loads(r->figures, 0, NULL), *json;
	bool stale = figures == NULL || !r->fresh;
	bool reachable = !stale && json_is_true(json_object_get(figures, "reachable"));
	bool writable = reachable && !json_is_true(json_object_get(figures, "read_only")) &&
			!json_is_true(json_object_get(figures, "write_failed"));

	json = json_pack("{s:s, s:s, s:b, s:b, s:b, s:s?, s:b, s:s?}", "url",
			 text_or(figures, "url", s->bucket_url), "mode",
			 text_or(figures, "mode", s->bucket_mode), "read_only",
			 figures != NULL ? json_is_true(json_object_get(figures, "read_only"))
					 : s->bucket_read_only,
			 "reachable", reachable, "writable", writable, "error",
			 describe_error(a, figures, stale), "stale", stale, "updated_at",
			 figures != NULL ? r->time : NULL);
	for (size_t i = 0; i < countof(counters); i++)
		json_object_set_new(json, counters[i],
				    json_integer(json_integer_value(
					    json_object_get(figures, counters[i]))));
	json_object_set_new(json, "lost_blobs", json_integer(r->lost));
	json_object_set_new(json, "recounted", json_false());
	json_decref(figures);
	return json;
}

int await_bucket_status(struct metadb *db, json_t **out)
{
	struct arena *a = arena_new();
	struct report r;
	int rc = await_db_row(
		db, a,
		DB_READ("SELECT figures::text, to_char(counted_at AT TIME ZONE 'UTC', "
			"'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"'), "
			"counted_at > now() - interval '30 seconds', "
			"(SELECT count(*) FROM blob WHERE lost_at IS NOT NULL) "
			"FROM bucket_state"),
		read_report, &r);

	if (rc == 0 && *r.figures == '\0' && *settings()->bucket_url == '\0')
		rc = ERR_NOT_FOUND;
	if (rc == 0)
		*out = status_json(a, &r);
	arena_free(a);
	return rc;
}

static bool pushes_fail(const json_t *status)
{
	return strcmp(row_text(status, "mode"), "primary") == 0 && !row_bool(status, "stale") &&
	       !row_bool(status, "read_only") && !row_bool(status, "writable");
}

/* Returns the most serious problem, or NULL. */
static const char *find_problem(struct arena *a, const json_t *status)
{
	const char *mode = row_text(status, "mode");
	int64_t waited = row_int(status, "oldest_waiting_seconds");

	if (text_or(status, "error", NULL) != NULL)
		return arena_printf(a, "%s%s", pushes_fail(status) ? "pushes fail: " : "",
				    row_text(status, "error"));
	if (strcmp(mode, settings()->bucket_mode) != 0)
		return arena_printf(
			a,
			"bucket.mode is %s here, but %s for the keeper; use the same "
			"bucket.* settings on all hosts",
			settings()->bucket_mode, mode);
	if (waited >= BACKLOG_SECONDS && strcmp(mode, "drain") != 0 &&
	    !row_bool(status, "read_only"))
		return arena_printf(a,
				    "layers that are not in the bucket yet: %" PRId64
				    "; the oldest was pushed %" PRId64 " hours ago",
				    row_int(status, "waiting_blobs"), waited / 3600);
	return NULL;
}

int await_bucket_status_recount(struct metadb *db, json_t *status)
{
	struct arena *a = arena_new();
	const char *text;
	int rc = await_db_text(
		db, a, DB_READ("SELECT bucket_count(NULL, $1)::text", RECOUNT_ROWS), &text);
	json_t *counted = rc < 0 ? NULL : json_loads(text, 0, NULL);

	if (rc >= 0)
		rc = json_object_get(counted, "after") == NULL &&
		     json_object_update_existing(status, counted) == 0;
	json_object_update_new(status, json_pack("{s:b, s:s?}", "recounted", rc > 0, "problem",
						 find_problem(a, status)));
	json_decref(counted);
	arena_free(a);
	return rc;
}
