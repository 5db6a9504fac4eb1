/* Gauges are set when /metrics is requested; counters are updated where the events happen. */
#include "storage/daemon/monitoring.h"

#include "proto/async/health_listener.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

/* Gateways ping at least this often, even in the largest cluster. */
#define FALLBACK_PING_MS peer_timeout_ms(15000)
/* After one gateway has found this daemon, another may need 30 s for its DNS cache to expire,
 * and two attempts. */
#define FALLBACK_FOUND_MS (30000 + peer_timeout_ms(9000))

/* No keeper can register or check a daemon while the primary is down, but gateways read from
 * it. */
static bool serves_fallback(const struct server *s)
{
	return s->fallback_last_ms != 0 && !s->refused &&
	       clock_now_ms() - s->fallback_last_ms < FALLBACK_PING_MS;
}

static bool ready(void *arg, FILE *why)
{
	struct server *s = arg;

	if (s->store == NULL)
		fprintf(why, "recovering the disk%s%s\n", s->health.error[0] ? ": " : "",
			s->health.error);
	else if (s->draining)
		fprintf(why, "stopping\n");
	else if (s->wrong_cluster)
		fprintf(why, "the keeper belongs to a different cluster\n");
	else if (s->name_taken && !s->announced)
		fprintf(why, "another disk has this name; an empty disk replaces it after it "
			     "has been unreachable for keeper.replace_after\n");
	else if (s->cluster_uuid[0] == '\0')
		fprintf(why, "the disk has not joined a cluster yet\n");
	else if (!s->announced && !serves_fallback(s))
		fprintf(why, "no keeper has responded yet\n");
	else if (s->health.error[0] != '\0')
		fprintf(why, "%s\n", s->health.error);
	else
		return true;
	return false;
}

/* While no keeper is there, what one said last counts: nobody makes copies then. */
static bool settled(void *arg, FILE *why)
{
	struct server *s = arg;

	if (!ready(s, why))
		return false;
	if (s->owed == WIRE_OWED_UNKNOWN && serves_fallback(s)) {
		if (clock_now_ms() - s->fallback_first_ms >= FALLBACK_FOUND_MS)
			return true;
		fprintf(why, "the primary database is down; waiting for all gateways to find "
			     "this daemon\n");
		return false;
	}
	if (s->owed == WIRE_OWED_UNKNOWN)
		fprintf(why, "no keeper has checked this disk for missing replicas yet\n");
	else if (s->owed > 0)
		fprintf(why, "%u partitions on this disk need repair\n", s->owed);
	return s->owed == 0;
}

static void print_metrics(void *arg, FILE *out)
{
	struct server *s = arg;
	const struct chunkstore_stats *stats = &s->stats;

	metric_set(M_LOOP_LAG_US, loop_take_lag_us(s->loop));
	metric_set(M_BUF_USED, (int64_t)buf_used(s->pool));
	metric_set(M_TASKS, (int64_t)task_count());
	metric_set(M_STORAGE_CHUNKS, (int64_t)stats->chunks);
	metric_set(M_STORAGE_BAD_CHUNKS, (int64_t)stats->bad_chunks);
	metric_set(M_STORAGE_REINSTATED, (int64_t)stats->reinstated);
	metric_set(M_STORAGE_UNREAD, (int64_t)stats->unread_segments);
	metric_set(M_STORAGE_FAILING, s->health.error[0] != '\0');
	metric_set(M_STORAGE_LIVE, (int64_t)stats->live_bytes);
	metric_set(M_STORAGE_DEAD, (int64_t)stats->dead_bytes);
	metric_set(M_STORAGE_SEGMENTS, (int64_t)stats->segments);
	metric_set(M_STORAGE_AVAILABLE, (int64_t)stats->available_bytes);
	metric_set(M_STORAGE_FULL, stats->full);
	metric_set(M_STORAGE_UNSAVED, (int64_t)stats->unsaved_bytes);
	metric_set(M_STORAGE_POISONED, s->store != NULL && chunkstore_poisoned(s->store));
	metric_set(M_STORAGE_REFUSED, s->refused);
	metric_set(M_STORAGE_EPOCH, s->epoch);
	metric_set(M_STORAGE_JOBS, (int64_t)s->jobs);
	metric_set(M_STORAGE_RESERVATIONS, (int64_t)reservations_count(s->reservations));
	metrics_print(out, "packhouse_storage");
}

static void print_tasks(void *, FILE *out)
{
	task_dump(out, clock_now_ms());
}

int monitoring_open(struct server *s, struct probe **out)
{
	static const struct probe_hooks hooks = {.ready = ready,
						 .metrics = print_metrics,
						 .tasks = print_tasks,
						 .settled = settled};

	return probe_open(s->loop, settings()->storage_private, &hooks, s, out);
}
