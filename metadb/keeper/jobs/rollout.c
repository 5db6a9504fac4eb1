/* Replaces outdated storage pods on Kubernetes, one at a time: see ../kubernetes/README.md. */
#include "metadb/keeper/kubernetes/rollout.h"

#include <string.h>

#include "metadb/keeper/jobs/job.h"
#include "metadb/keeper/kubernetes/api.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/problems/problems.h"
#include "proto/settings/settings.h"

/* Gateways need this long to connect to a restarted daemon and to report missed writes. */
constexpr int STABLE_MS = 5000;

struct rollout {
	char chosen_uid[64]; /* of the pod that the previous rounds chose; "" for none */
	int64_t chosen_ms;
	char blocked[400]; /* why the update cannot proceed; "" if it can */
};

struct round {
	struct kubernetes api;
	struct arena *arena;
	json_t *sets, *pods;
	struct rollout_step step;
	int rc;
};

static void await_list_objects(struct round *r)
{
	const char *selector = settings()->keeper_storage_pods;

	r->rc = await_kubernetes_list(&r->api, r->arena, "apis/apps/v1", "statefulsets",
				      selector, &r->sets);
	if (r->rc == 0 && rollout_pending(r->sets))
		r->rc = await_kubernetes_list(&r->api, r->arena, "api/v1", "pods", selector,
					      &r->pods);
}

static bool is_in_sync(const struct keeper *k, uint16_t node)
{
	for (size_t i = 0; i < k->debts.count; i++)
		if (k->debts.node[i].id == node)
			return k->debts.node[i].known && k->debts.node[i].parts == 0;
	return false;
}

static struct rollout_step choose(const struct keeper *k, const struct round *r)
{
	const struct cluster_view *view = map_watch_view(k->cluster.map);
	size_t count = view != NULL ? view->node_count : 0;
	struct rollout_daemon *daemon = arena_alloc(r->arena, (count + 1) * sizeof(*daemon));

	for (size_t i = 0; i < count; i++) {
		uint16_t id = view->node[i].id, *partitions;

		daemon[i] = (struct rollout_daemon){
			.name = arena_strdup(r->arena, view->node[i].name),
			.mapped = cluster_parts(&k->cluster, r->arena, id, &partitions) > 0,
			.up = store_node_up(k->cluster.store, id),
			.in_sync = is_in_sync(k, id)};
	}
	return rollout_next(r->sets, r->pods, daemon, count);
}

/* True if every round in the last STABLE_MS has chosen this pod. */
static bool is_stable(struct rollout *state, const char *uid)
{
	if (strcmp(state->chosen_uid, uid) != 0) {
		snprintf(state->chosen_uid, sizeof(state->chosen_uid), "%s", uid);
		state->chosen_ms = clock_now_ms();
	}
	return *uid != '\0' && clock_now_ms() - state->chosen_ms >= STABLE_MS;
}

static void log_restart(const struct keeper *k, const char *pod)
{
	const struct cluster_view *view = map_watch_view(k->cluster.map);
	unsigned replicas = view != NULL ? view->map.replicas : 0;

	if (replicas > 0 && replicas - 1 < map_write_quorum(replicas))
		log_warn("too few replicas: requests may fail during this restart",
			 "pod=%s replicas=%u", pod, replicas);
	log_info("restarting an outdated storage pod", "pod=%s", pod);
}

static void report(struct rollout *state, const struct round *r)
{
	char blocked[sizeof(state->blocked)] = "", quoted[2 * sizeof(blocked)];

	if (r->rc < 0)
		snprintf(blocked, sizeof(blocked), "%s", r->api.error);
	else if (r->step.blocker != NULL)
		snprintf(blocked, sizeof(blocked), "%s is not ready", r->step.blocker);
	if (*blocked != '\0' && strcmp(blocked, state->blocked) != 0) {
		log_quote(quoted, sizeof(quoted), blocked, strlen(blocked));
		if (r->rc < 0)
			log_warn("cannot update the storage pods", "why=%s", quoted);
		else
			log_info("the rolling update of the storage pods is waiting", "why=%s",
				 quoted);
	}
	memcpy(state->blocked, blocked, sizeof(blocked));
	metric_set(M_KEEPER_ROLLOUT_BLOCKED, *blocked != '\0');
	problem_set(PROBLEM_ROLLOUT_BLOCKED, blocked);
}

int await_rollout_job(struct job *job)
{
	struct rollout *state = job_state(job, sizeof(*state));
	const struct keeper *k = job->keeper;
	struct round r;

	if (settings()->keeper_storage_pods[0] == '\0')
		return 0;
	r = (struct round){.api.outgoing = k->outgoing, .arena = arena_new()};
	await_list_objects(&r);
	if (r.rc == 0 && r.pods != NULL && k->reachable && !k->stopping)
		r.step = choose(k, &r);
	if (is_stable(state, r.step.pod != NULL && r.step.blocker == NULL ? r.step.uid : "")) {
		log_restart(k, r.step.pod);
		r.rc = await_kubernetes_delete_pod(&r.api, r.arena, r.step.pod, r.step.uid);
	}
	if (r.rc != -ECANCELED)
		report(state, &r);
	arena_free(r.arena);
	return r.rc == 0 && r.pods != NULL;
}
