/* The job that stores the bucket's status in the database and exports it as metrics. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/storage_state.h"
#include "metadb/keeper/jobs/bucket_marker.h"
#include "metadb/objects/state.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

constexpr int STALL_MS = 5000;

#define NOT_SET_ERROR                                                                    \
	"the registry has objects in a bucket, but bucket.url is not set. Restore that " \
	"setting. To stop using the bucket afterward, set bucket.mode=drain, then run "  \
	"`packhouse bucket detach`"

static const struct {
	const char *name;
	enum metric metric;
} gauges[] = {
	{"stored_blobs", M_KEEPER_BUCKET_STORED_BLOBS},
	{"stored_bytes", M_KEEPER_BUCKET_STORED_BYTES},
	{"waiting_blobs", M_KEEPER_BUCKET_WAITING_BLOBS},
	{"waiting_bytes", M_KEEPER_BUCKET_WAITING_BYTES},
	{"oldest_waiting_seconds", M_KEEPER_BUCKET_OLDEST_WAITING},
	{"hot_bytes", M_KEEPER_BUCKET_HOT_BYTES},
	{"cache_size", M_KEEPER_BUCKET_CACHE_SIZE},
	{"cold_blobs", M_KEEPER_BUCKET_COLD_BLOBS},
	{"cold_bytes", M_KEEPER_BUCKET_COLD_BYTES},
	{"adopted_blobs", M_KEEPER_BUCKET_ADOPTED_BLOBS},
	{"dead_objects", M_KEEPER_BUCKET_DEAD_OBJECTS},
};

static int await_cache_size(struct keeper *k, struct arena *a)
{
	const struct cluster_view *view;
	struct storage_state s;
	int rc;

	if (settings()->bucket_cache_size > 0) {
		k->bucket.cache_size = settings()->bucket_cache_size;
		return 0;
	}
	rc = await_storage_state(k->db, a, &s);
	view = map_watch_view(k->cluster.map);
	if (rc == 0 && view != NULL) {
		storage_state_count(&s, a, &view->map);
		k->bucket.cache_size = s.usable_bytes / 2;
	}
	return rc;
}

/* A request fails only after bucket.timeout, which is too late for the status. */
static const char *write_error(const struct keeper_bucket *b)
{
	if (b->marker_started_ms != 0 && clock_now_ms() - b->marker_started_ms > STALL_MS)
		return "the bucket is not responding";
	return b->write_error.reason[0] != '\0' ? b->write_error.reason : NULL;
}

/* The reason why this keeper does not use the bucket, or NULL. */
static const char *keeper_error(const struct keeper *k)
{
	if (bucket_mode() == BUCKET_NONE)
		return NOT_SET_ERROR;
	if (k->bucket.error.reason[0] != '\0')
		return k->bucket.error.reason;
	if (k->bucket.watch.state.rival != RIVAL_NONE && write_error(&k->bucket) == NULL)
		return rival_text(k->bucket.watch.state.rival);
	if (k->waits)
		return "the database was restored or replaced; copying, eviction and deletion "
		       "are suspended until you run `packhouse-metadb adopt`";
	return write_error(&k->bucket);
}

static int await_store_figures(struct keeper *k, struct arena *a)
{
	const struct settings *s = settings();
	enum bucket_mode mode = bucket_mode();
	bool write_failed = write_error(&k->bucket) != NULL;
	json_t *j =
		json_pack("{s:s, s:s, s:b, s:b, s:b, s:b, s:s?, s:I}", "url", s->bucket_url,
			  "mode", mode == BUCKET_NONE ? "none" : s->bucket_mode, "read_only",
			  s->bucket_read_only, "reachable", k->bucket.usable, "write_failed",
			  write_failed, "wrong_marker", k->bucket.wrong_marker, "error",
			  keeper_error(k), "cache_size", (json_int_t)k->bucket.cache_size);
	char *known = json_dumps(j, JSON_COMPACT);
	const char *stored;
	int rc = await_bucket_figures_update(k->db, a, known != NULL ? known : "{}",
					     mode == BUCKET_TIER || mode == BUCKET_PRIMARY,
					     &stored);

	free(known);
	json_decref(j);
	if (rc < 0)
		return rc;
	j = json_loads(stored, 0, NULL);
	for (size_t i = 0; i < countof(gauges); i++)
		metric_set(gauges[i].metric,
			   json_integer_value(json_object_get(j, gauges[i].name)));
	if (mode == BUCKET_DRAIN || !bucket_writable())
		metric_set(M_KEEPER_BUCKET_OLDEST_WAITING, 0); /* no copy is overdue */
	k->bucket.hot_bytes = json_integer_value(json_object_get(j, "hot_bytes"));
	json_decref(j);
	return 0;
}

/* Without a bucket, the job stops as soon as it has seen that there are no objects. */
static int await_check_unset(struct job *job)
{
	int rc = await_bucket_unset(job->keeper->db);

	if (rc == 1 && metric_value(M_KEEPER_BUCKET_ENABLED) == 0)
		log_error(NOT_SET_ERROR, NULL);
	if (rc == 0) {
		job->delay_ms = BUCKET_JOB_OFF_MS;
		metric_set(M_KEEPER_BUCKET_ENABLED, 0);
	}
	return rc;
}

int await_bucket_figures_job(struct job *job)
{
	struct keeper *k = job->keeper;
	int rc = bucket_mode() == BUCKET_NONE ? await_check_unset(job) : 1;
	struct arena *a;

	if (rc <= 0)
		return rc;
	metric_set(M_KEEPER_BUCKET_ENABLED, 1);
	metric_set(M_KEEPER_BUCKET_REACHABLE, k->bucket.usable);
	if (!k->bucket.usable && keeper_error(k) == NULL) {
		job->delay_ms = 100; /* the first read of the marker has not ended */
		return 0;
	}
	a = arena_new();
	rc = await_cache_size(k, a);
	if (rc == 0)
		rc = await_store_figures(k, a);
	arena_free(a);
	return rc;
}
