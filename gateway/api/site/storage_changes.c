/*
 * Handlers below /api/v3/manage/v1/storage, which add and remove disks and change the
 * replica count, like `packhouse-metadb nodes`. Each change is planned first, and rejected if
 * it could not be completed. It is then written to the database, and the keeper carries it out.
 */
#include <jansson.h>
#include <string.h>

#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/cluster/actions/node_action.h"
#include "metadb/cluster/collect.h"
#include "metadb/cluster/hosts.h"
#include "metadb/cluster/mark_out.h"
#include "metadb/cluster/replicas.h"
#include "proto/async/thread_pool.h"

#define RESOURCE	"StorageNode"
#define CANNOT_COMPLETE "[storage_change_blocked] This change could not be completed: %s"
#define NO_MAP                                                                               \
	"[cluster_map_missing] There is no cluster map yet. The keeper creates it once all " \
	"storage daemons have registered."

struct node_update {
	struct request *rq;
	struct layout layout;
	struct layout_node *node;
	struct node_change change;
	bool changes_state;
	unsigned weight;
	const char *host;
	int64_t lose; /* blobs that may be lost with a dead disk */
	/* Results of planning. */
	struct plan plan;
	const char *why;
	int rc;
};

static void plan_node_update(void *arg)
{
	struct node_update *t = arg;
	const struct layout_node *which;

	t->rc = t->changes_state ? layout_try_change(&t->layout, &t->node, 1, &t->change,
						     &t->plan, &t->why, &which)
				 : layout_plan(&t->layout, &t->plan);
}

/* Reads the requested state, which was validated against the OpenAPI description. */
static void read_state(struct node_update *t, const json_t *body)
{
	const char *state = json_string_value(json_object_get(body, "state"));
	bool leaves = json_is_true(json_object_get(body, "remove"));

	t->changes_state = state != NULL || json_object_get(body, "remove") != NULL;
	t->change.remove_when_empty = leaves;
	t->change.state = t->node->state;
	if (state == NULL)
		t->change.state = leaves ? NODE_DRAINING : t->node->state;
	else if (strcmp(state, "active") == 0)
		t->change.state = NODE_ACTIVE;
	else
		t->change.state = strcmp(state, "out") == 0 ? NODE_OUT : NODE_DRAINING;
	t->change.measure = t->node->state == NODE_WAITING;
	t->lose = json_integer_value(json_object_get(body, "lose"));
}

/* Reads the node's weight and host (its failure domain). */
static int read_weight_and_host(struct node_update *t, const json_t *body)
{
	struct layout_node *n = t->node;
	int status = 0;

	t->weight = (unsigned)json_integer_value(json_object_get(body, "weight"));
	t->host =
		api_json_short_text(t->rq, body, RESOURCE, "host", NODE_NAME_MAX - 1, &status);
	if (t->weight > 0)
		n->bytes = n->bytes / n->weight * t->weight;
	if (t->host != NULL) {
		n->host = t->host;
		n->host_group = 0;
		layout_group_hosts(&t->layout, INT64_MAX, t->rq->arena);
	}
	return status;
}

/*
 * Rejects the removal of a dead disk that may hold the only replicas of lost blobs. Returns 0,
 * or the status of an error response.
 */
static int reject_data_loss(struct node_update *t)
{
	if (!layout_leaves_dead(&t->layout, t->node) || t->layout.lost_hot <= t->lose)
		return 0;
	return reply_api_error(t->rq, 409,
			       "[disk_has_last_replicas count] Some layers are reported as "
			       "lost, and this disk may hold their last replicas. Bring the "
			       "disk back online. To accept the loss instead, repeat the "
			       "request with the number of lost layers in its body: "
			       "{\"lose\": %lld}",
			       (long long)t->layout.lost_hot);
}

/* Returns 1 if the node was removed, otherwise 0 or an error. */
static int await_store_node_update(struct node_update *t)
{
	struct metadb *db = t->rq->worker->metadb;
	int rc = 0;

	if (t->changes_state)
		rc = await_nodes_apply(db, &t->node, 1, &t->change);
	if (rc == 0 && (t->weight > 0 || t->host != NULL))
		rc = await_node_set(db, t->change.who, t->node->id, t->weight, t->host);
	if (rc < 0 || !layout_leaves_dead(&t->layout, t->node))
		return rc < 0 ? rc : 0;
	return await_node_leave(db, t->node->id, 0, t->layout.map.epoch, t->lose);
}

static int await_update_node(struct node_update *t, const json_t *body, bool dry_run)
{
	struct request *rq = t->rq;
	int rc, status;

	t->node = layout_find_node(&t->layout, request_param(rq, "node"));
	if (t->node == NULL)
		return reply_api_error(rq, 404, "Not Found");
	if (t->layout.map.epoch == 0)
		return reply_api_error(rq, 409, NO_MAP);
	read_state(t, body);
	status = read_weight_and_host(t, body);
	if (status != 0)
		return status;
	await_work(rq->worker->threads, "a rebalancing plan", plan_node_update, t);
	if (t->rc == ERR_CONFLICT)
		return reply_api_error(rq, 409, CANNOT_COMPLETE, t->why);
	if (t->rc < 0)
		return reply_failure(rq, t->rc, "planning partition placement");
	t->node->remove_when_empty =
		t->changes_state ? t->change.remove_when_empty : t->node->remove_when_empty;
	status = reject_data_loss(t);
	if (status != 0)
		return status;
	if (dry_run)
		return api_json_reply(rq, 200, layout_plan_json(&t->layout, &t->plan));
	rc = await_store_node_update(t);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "changing a storage node");
	return rc > 0 ? reply(rq, 204) : api_storage_node_get(rq);
}

int api_storage_node_patch(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct node_update t = {.rq = rq, .change = {.who = &who}};
	bool dry_run = false;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	dry_run = json_is_true(json_object_get(body, "dry_run"));
	rc = await_layout(rq->worker->metadb, rq->arena, &t.layout);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the storage status");
	status = await_update_node(&t, body, dry_run);
	plan_free(&t.plan);
	layout_fini(&t.layout);
	return status;
}

/* A requested change of the replica count or of the replicas per zone. */
struct replication_update {
	struct layout layout;
	unsigned replicas;	   /* 0: unchanged */
	const json_t *zone_copies; /* NULL: unchanged */
	struct plan plan;
	int rc;
};

static void plan_replication(void *arg)
{
	struct replication_update *s = arg;

	s->rc = s->replicas > 0 ? layout_try_replicas(&s->layout, s->replicas, &s->plan)
				: layout_plan(&s->layout, &s->plan);
}

static int await_store_replication(struct metadb *db, const struct actor *who,
				   const struct replication_update *s)
{
	int rc = s->replicas > 0 ? await_replicas_set(db, who, s->replicas) : 0;

	if (rc >= 0 && s->zone_copies != NULL)
		rc = await_zone_replicas_set(db, who, s->layout.zone_replicas);
	return rc;
}

/* Plans and applies the change. Returns 0, or the status of the response that was sent. */
static int await_update_replication(struct request *rq, const struct actor *who,
				    struct replication_update *s, bool dry_run)
{
	int rc;

	if (s->layout.map.epoch == 0)
		return reply_api_error(rq, 409, NO_MAP);
	if (s->zone_copies != NULL)
		s->layout.zone_replicas = (unsigned)json_integer_value(s->zone_copies);
	await_work(rq->worker->threads, "a replication plan", plan_replication, s);
	if (s->rc == ERR_CONFLICT)
		return reply_api_error(rq, 409, CANNOT_COMPLETE, s->plan.blocked_by);
	if (s->rc < 0)
		return reply_failure(rq, s->rc, "planning a change of the replica count");
	if (dry_run)
		return api_json_reply(rq, 200, layout_plan_json(&s->layout, &s->plan));
	rc = await_store_replication(rq->worker->metadb, who, s);
	return rc < 0 ? reply_failure(rq, rc, "changing the replica count") : 0;
}

/*
 * Pauses rebalancing and automatic marking out, as requested. Returns 0, or the status of an
 * error response.
 */
static int await_set_pauses(struct request *rq, const struct actor *who, const json_t *body)
{
	const json_t *moves = json_object_get(body, "moves_paused_for");
	const json_t *out = json_object_get(body, "out_paused_for");
	struct metadb *db = rq->worker->metadb;
	int rc = 0;

	if (moves != NULL)
		rc = await_moves_pause(db, who, json_integer_value(moves) * 1000);
	if (rc >= 0 && out != NULL)
		rc = await_out_pause(db, who, json_integer_value(out) * 1000);
	return rc < 0 ? reply_failure(rq, rc, "pausing rebalancing") : 0;
}

int api_storage_patch(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct replication_update s = {.rc = 0};
	bool dry_run;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	dry_run = json_is_true(json_object_get(body, "dry_run"));
	s.replicas = (unsigned)json_integer_value(json_object_get(body, "replicas"));
	s.zone_copies = json_object_get(body, "zone_copies");
	if (s.replicas > 0 || s.zone_copies != NULL) {
		rc = await_layout(rq->worker->metadb, rq->arena, &s.layout);
		status = rc < 0 ? reply_failure(rq, rc, "looking up the storage status")
				: await_update_replication(rq, &who, &s, dry_run);
		plan_free(&s.plan);
		layout_fini(&s.layout);
	}
	if (status == 0 && !dry_run)
		status = await_set_pauses(rq, &who, body);
	return status != 0 ? status : api_storage_get(rq);
}

static int await_reply_action(struct request *rq, struct node_request *r)
{
	int rc;

	r->db = rq->worker->metadb;
	r->arena = rq->arena;
	r->threads = rq->worker->threads;
	if ((rc = await_node_action(r)) < 0)
		return reply_failure(rq, rc, "managing the storage daemons");
	if (rc == NODES_MISUSED)
		return api_json_wrong(rq, "StorageLayout", "arguments", "%s", r->refusal);
	if (rc == NODES_REFUSED)
		return reply_api_error(rq, 409, "%s", r->refusal);
	return r->result != NULL ? api_json_reply(rq, 200, json_incref(r->result))
				 : reply(rq, 204);
}

int api_storage_layout_get(struct request *rq)
{
	return await_reply_action(rq, &(struct node_request){.action = ""});
}

int api_storage_layout_change(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct node_request r = {.who = &who};
	json_t *body, *arguments, *word;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	arguments = json_object_get(body, "arguments");
	r.operands = arena_alloc(rq->arena, (json_array_size(arguments) + 1) * sizeof(char *));
	json_array_foreach(arguments, r.operand_count, word)
		r.operands[r.operand_count] = json_string_value(word);
	r.action = json_string_value(json_object_get(body, "action"));
	if (r.action == NULL)
		return api_json_invalid(rq, "StorageLayout", "action", "missing_field");
	r.dry_run = json_is_true(json_object_get(body, "dry_run"));
	r.out = json_is_true(json_object_get(body, "out"));
	r.poll = json_is_true(json_object_get(body, "poll"));
	return await_reply_action(rq, &r);
}

int api_storage_reclaim(struct request *rq)
{
	struct actor who = auth_actor(rq);
	const char *confirmation, *refusal;
	json_t *body, *row;
	int rc = await_api_json(rq, &body);

	if (rc != 0)
		return rc;
	confirmation = json_string_value(json_object_get(body, "confirmation"));
	if (json_is_true(json_object_get(body, "dry_run")))
		confirmation = NULL;
	else if (confirmation == NULL)
		return api_json_invalid(rq, "Reclaim", "confirmation", "missing_field");
	rc = await_reclaim(rq->worker->metadb, rq->arena, &who, confirmation, &row);
	if (rc < 0)
		return reply_failure(rq, rc, "freeing purged data");
	refusal = json_string_value(json_object_get(row, "refusal"));
	if (refusal == NULL)
		return api_json_reply(rq, 200, json_incref(json_object_get(row, "result")));
	if (strcmp(refusal, "backup") == 0)
		return reply_api_error(rq, 409,
				       "[backup_running] A backup is running and may need this "
				       "data. Try again when it has finished.");
	return reply_api_error(
		rq, 409,
		"[reclaim_outdated] Nothing was freed, because the data or the "
		"backups differ from the preview that you confirmed. Start again.");
}
