/*
 * Handlers of GET /api/v3/manage/v1/storage, …/nodes and …/bucket, which report the state of
 * storage daemons, disks, replicas and the bucket from the database. The keeper records the
 * daemons' heartbeats, so all daemons appear unreachable while no keeper runs.
 */
#include <jansson.h>

#include <string.h>
#include <time.h>

#include "gateway/api/accounts/usage.h"
#include "gateway/api/object.h"
#include "gateway/api/query.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/account_list.h"
#include "metadb/cluster/map_watch.h"
#include "metadb/cluster/node_change.h"
#include "metadb/cluster/storage_state.h"
#include "metadb/objects/status.h"
#include "proto/async/thread_pool.h"

constexpr int LARGEST_ACCOUNTS = 8;

/* What responses report of the cluster map, which itself is not valid after a wait. Zero until
 * the registry has a map. */
struct map_summary {
	int64_t epoch;
	unsigned replicas;
};

/* 0, or the status of an error response. */
static int await_load_state(struct request *rq, struct storage_state *s,
			    struct map_summary *map)
{
	int rc = await_storage_state(rq->worker->metadb, rq->arena, s);
	const struct cluster_view *view = map_watch_view(rq->worker->map);

	*map = (struct map_summary){};
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the storage status");
	if (view != NULL) {
		storage_state_count(s, rq->arena, &view->map);
		*map = (struct map_summary){view->map.epoch, view->map.replicas};
	}
	return 0;
}

/*
 * Builds {"0": …, "1": …}, keyed by remaining replicas, up to one less than the replica count.
 */
static json_t *under_replicated_json(struct request *rq, const struct storage_state *s,
				     unsigned replicas)
{
	json_t *json = json_object();

	for (unsigned left = 0; left < replicas; left++)
		json_object_set_new(json, arena_printf(rq->arena, "%u", left),
				    json_integer(s->under_replicated[left]));
	return json;
}

/* Returns JSON null if the time has passed. */
static json_t *until_json(struct request *rq, int64_t seconds)
{
	return seconds <= (int64_t)time(NULL) ? json_null()
					      : json_string(api_json_time(rq->arena, seconds));
}

struct plan_job {
	struct layout layout;
	struct plan plan;
	int rc;
};

static void run_plan(void *arg)
{
	struct plan_job *l = arg;

	l->rc = layout_plan(&l->layout, &l->plan);
}

/*
 * Reports running and queued rebalancing moves, and the number of lost blobs. Returns 0, or the
 * status of an error response.
 */
static int await_moves_json(struct request *rq, json_t **out, int64_t *lost)
{
	struct plan_job l = {.rc = 0};
	int rc = await_layout(rq->worker->metadb, rq->arena, &l.layout);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the rebalancing status");
	*lost = l.layout.lost;
	if (l.layout.map.epoch > 0)
		await_work(rq->worker->threads, "a rebalancing plan", run_plan, &l);
	if (l.rc == 0) {
		*out = layout_moves_json(&l.layout, &l.plan);
		json_object_set_new(
			*out, "to_copy",
			json_integer((json_int_t)layout_places_to_copy(&l.layout, &l.plan)));
	}
	plan_free(&l.plan);
	layout_fini(&l.layout);
	return l.rc < 0 ? reply_failure(rq, l.rc, "planning rebalancing") : 0;
}

static json_t *node_json(const struct storage_node *n)
{
	return json_pack("{s:s, s:s, s:s, s:b, s:s, s:s, s:i, s:b, s:I, s:I, s:I, s:i, s:s?}",
			 "name", n->name, "uuid", n->uuid, "state", n->state, "remove",
			 n->remove_when_empty, "host", n->host, "zone", n->zone, "weight",
			 (int)n->weight, "heard", n->reachable, "silent_seconds",
			 (json_int_t)n->since_heartbeat_s, "bytes", (json_int_t)n->bytes,
			 "used_bytes", (json_int_t)n->used_bytes, "places", (int)n->places,
			 "disk_error", n->disk_error);
}

static json_t *nodes_json(const struct storage_state *s)
{
	json_t *list = json_array();

	for (size_t i = 0; i < s->nodes; i++)
		json_array_append_new(list, node_json(&s->node[i]));
	return list;
}

/*
 * Reports the daily size of all layers, without replication. Returns 0, or the status of an
 * error response.
 */
static int await_daily_usage_json(struct request *rq, unsigned replicas, json_t **out)
{
	json_t *rows;
	int rc = await_storage_days(rq->worker->metadb, rq->arena, replicas, &rows);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the disk usage history");
	*out = api_objects(rq, rows);
	return 0;
}

/* Returns 0, or the status of an error response. */
static int await_package_usage_json(struct request *rq, json_t **out)
{
	struct usage u;
	int rc = await_usage(rq->worker->metadb, USAGE_REGISTRY, 0, 0, &u);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the storage used by packages");
	*out = api_usage_json(&u, true);
	return 0;
}

/* Returns 0, or the status of an error response. */
static int await_largest_accounts_json(struct request *rq, json_t **out)
{
	const struct account_ranking largest = {.sort = "size", .limit = LARGEST_ACCOUNTS};
	struct db_page found;
	int rc = await_account_ranking(rq->worker->metadb, rq->arena, &largest, &found);

	if (rc < 0)
		return reply_failure(rq, rc, "looking up the storage used by accounts");
	*out = api_objects(rq, found.rows);
	return 0;
}

/* Leaves *out unchanged if there is no bucket. Returns 0, or the status of an error response.
 */
static int await_bucket_json(struct request *rq, json_t **out)
{
	int rc = await_bucket_status(rq->worker->metadb, out);

	return rc == 0 || rc == ERR_NOT_FOUND
		       ? 0
		       : reply_failure(rq, rc, "looking up the bucket status");
}

int api_storage_bucket_get(struct request *rq)
{
	json_t *json = NULL;
	bool recount = false;
	int rc, status = api_query_flag(rq, "Bucket", "recount", &recount);

	if (status != 0 || (status = await_bucket_json(rq, &json)) != 0)
		return status;
	if (json != NULL && recount &&
	    (rc = await_bucket_status_recount(rq->worker->metadb, json)) < 0) {
		json_decref(json);
		return reply_failure(rq, rc, "counting the layers in the bucket");
	}
	return json != NULL ? api_json_reply(rq, 200, json)
			    : reply_api_error(rq, 404, "No bucket is configured");
}

int api_storage_get(struct request *rq)
{
	static const char *const parts[] = {"nodes", "days", "packages", "bucket", "accounts"};
	json_t *json, *moves = NULL, *days = NULL, *packages = NULL, *bucket = NULL;
	json_t *accounts = NULL;
	struct map_summary map = {};
	struct storage_state s;
	unsigned wanted = 0;
	int64_t lost = 0;
	int status = api_query_words(rq, "Storage", "include", parts, 5, &wanted);

	if (status == 0)
		status = await_load_state(rq, &s, &map);
	if (status == 0 && (wanted & 2) != 0)
		status = await_daily_usage_json(rq, map.replicas, &days);
	if (status == 0 && (wanted & 4) != 0)
		status = await_package_usage_json(rq, &packages);
	if (status == 0 && (wanted & 8) != 0)
		status = await_bucket_json(rq, &bucket);
	if (status == 0 && (wanted & 16) != 0)
		status = await_largest_accounts_json(rq, &accounts);
	if (status == 0)
		status = await_moves_json(rq, &moves, &lost);
	if (status != 0) {
		json_decref(days);
		json_decref(packages);
		json_decref(bucket);
		json_decref(accounts);
		return status;
	}
	json = json_pack("{s:I, s:i, s:i, s:I, s:I, s:i, s:o, s:o, s:o, s:o}", "epoch",
			 (json_int_t)map.epoch, "replicas", (int)map.replicas, "zone_copies",
			 (int)s.zone_replicas, "usable_bytes", (json_int_t)s.usable_bytes,
			 "used_bytes", (json_int_t)s.used_bytes, "fullest", s.fullest_percent,
			 "copies_short", under_replicated_json(rq, &s, map.replicas), "moves",
			 moves, "moves_paused_until", until_json(rq, s.paused_until),
			 "out_paused_until", until_json(rq, s.out_paused_until));
	json_object_set_new(json, "lost_blobs", json_integer(lost));
	if ((wanted & 1) != 0)
		json_object_set_new(json, "nodes", nodes_json(&s));
	if (days != NULL)
		json_object_set_new(json, "days", days);
	if (packages != NULL)
		json_object_set_new(json, "packages", packages);
	if (bucket != NULL)
		json_object_set_new(json, "bucket", bucket);
	if (accounts != NULL)
		json_object_set_new(json, "accounts", accounts);
	return api_json_reply(rq, 200, json);
}

int api_storage_node_list(struct request *rq)
{
	struct map_summary map;
	struct storage_state s;
	int status = await_load_state(rq, &s, &map);

	return status != 0 ? status : api_json_reply(rq, 200, nodes_json(&s));
}

int api_storage_node_get(struct request *rq)
{
	const char *name = request_param(rq, "node");
	struct map_summary map;
	struct storage_state s;
	int status = await_load_state(rq, &s, &map);

	for (size_t i = 0; status == 0 && i < s.nodes; i++)
		if (strcmp(s.node[i].name, name) == 0)
			return api_json_reply(rq, 200, node_json(&s.node[i]));
	return status != 0 ? status : reply_api_error(rq, 404, "Not Found");
}
