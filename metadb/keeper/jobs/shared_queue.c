/* Visits the keys of a shared queue in groups, and isolates those that fail. */
#include "metadb/keeper/jobs/shared_queue.h"

#include <sys/param.h>

#include "metadb/core/query.h"
#include "proto/base/log.h"

/* A failed key waits this long, plus ten times as long as the attempt took. */
constexpr int RETRY_MS = 2000;
constexpr int MAX_RETRY_MS = 30000;

static const char *key_name(struct arena *a, const struct shared_queue *s, int64_t key)
{
	return arena_printf(a, "%lld %s", (long long)key, s->step_sql);
}

static int await_step(struct job *job, struct arena *a, const struct shared_queue *s,
		      const int64_t *keys, size_t count)
{
	struct metadb *db = job->keeper->db;
	int64_t began_ms = clock_now_ms();
	int rc = await_db_bool(db, DB_QUERY(PG_WRITE, s->step_sql, db_int8s(keys, count)));

	if (rc >= 0 || rc == -ECANCELED || !metadb_up(db, NULL))
		return rc;
	if (count == 1) {
		int64_t delay_ms =
			MIN(RETRY_MS + 10 * (clock_now_ms() - began_ms), MAX_RETRY_MS);

		log_warn("a background job is skipping an item that failed",
			 "key=%lld retry_ms=%lld sql=\"%s\"", (long long)keys[0],
			 (long long)delay_ms, s->step_sql);
		json_object_set_new(job->retry_ms, key_name(a, s, keys[0]),
				    json_integer(clock_now_ms() + delay_ms));
		job_record_failure(job, rc);
		return 0;
	}
	rc = 0;
	for (size_t i = 0; i < count && rc >= 0; i++)
		rc = await_step(job, a, s, &keys[i], 1);
	return rc < 0 ? rc : 1;
}

int await_shared_queue(struct job *job, const struct shared_queue *s)
{
	int64_t after = INT64_MIN;
	size_t listed = (size_t)s->group_size;
	bool more = false;
	int rc = 0;

	if (job->retry_ms == NULL)
		job->retry_ms = json_object();
	while (rc >= 0 && listed == (size_t)s->group_size && !job->keeper->stopping) {
		struct arena *a = arena_new();
		int64_t *keys =
			await_db_rows(job->keeper->db, a,
				      DB_QUERY(PG_READ, s->keys_sql, after, s->group_size),
				      db_read_int64, sizeof(*keys), &rc);
		size_t healthy = 0;

		listed = rc < 0 ? 0 : (size_t)rc;
		for (size_t i = 0; i < listed && rc >= 0; i++) {
			const char *name = key_name(a, s, keys[i]);
			const json_t *retry_ms = json_object_get(job->retry_ms, name);

			after = keys[i];
			if (retry_ms == NULL) {
				keys[healthy++] = after;
			} else if (json_integer_value(retry_ms) <= clock_now_ms()) {
				json_object_del(job->retry_ms, name);
				rc = await_step(job, a, s, &after, 1);
				more |= rc > 0;
			}
		}
		if (rc >= 0 && healthy > 0) {
			rc = await_step(job, a, s, keys, healthy);
			more |= rc > 0;
		}
		arena_free(a);
	}
	return rc < 0 ? rc : more;
}
