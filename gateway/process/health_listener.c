/*
 * What the private listener answers, for all workers together.
 *
 * A dump of tasks has to be asked for: the workers are asked at once, then their pieces are
 * collected until all have ended or DUMP_MS are over. The parent's loop waits meanwhile; it
 * serves no user.
 */
#include <poll.h>
#include <string.h>

#include "gateway/net/tls.h"
#include "gateway/process/health.h"
#include "gateway/process/parent_private.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

#define DUMP_MS peer_timeout_ms(1000)
#define HUNG_MS peer_timeout_ms(10000)
constexpr int SEND_MS = 50;

/* Does this worker's own state keep it from serving, and not what it needs? */
static bool is_own_reason(const char *line)
{
	return strncmp(line, WORKER_STARTING, strlen(WORKER_STARTING)) == 0 ||
	       strncmp(line, WORKER_DIED, strlen(WORKER_DIED)) == 0 ||
	       strncmp(line, CHANNEL_STOPPING, strlen(CHANNEL_STOPPING)) == 0;
}

/*
 * Print to `out`, unless NULL, why a worker is not fully ready, a line each. Returns whether it
 * serves: at least pulls, or the gateway did so before, and only PostgreSQL or storage is away.
 * All gateways may share that fault. If all left their load balancer, users would meet a
 * closed port instead of 503 with Retry-After.
 */
static bool print_reasons(const struct worker_slot *w, FILE *out)
{
	static const char reads_only[] = CHANNEL_READS_ONLY;
	bool serves = true;

	for (const char *at = w->why; *at != '\0';) {
		size_t len = strcspn(at, "\n");

		if (out != NULL)
			fprintf(out, "worker %d: %.*s\n", w->index, (int)len, at);
		serves = serves && (strncmp(at, reads_only, sizeof(reads_only) - 1) == 0 ||
				    (w->parent->was_ready && !is_own_reason(at)));
		at += len + (at[len] == '\n');
	}
	return serves;
}

void parent_note_ready(struct parent *p)
{
	bool all = true;

	for (unsigned i = 0; i < p->count; i++)
		all = print_reasons(&p->slot[i], NULL) && all;
	p->was_ready = p->was_ready || all;
}

static bool ready(void *arg, FILE *why)
{
	struct parent *p = arg;
	bool all = !p->stopping && !p->signalled;

	if (!all)
		fprintf(why, "stopping\n");
	for (unsigned i = 0; i < p->count; i++) {
		const struct worker_slot *w = &p->slot[i];
		bool hung =
			w->pid != 0 && clock_now_ms() - p->shared.alive_ms[w->index] > HUNG_MS;

		if (hung)
			fprintf(why, "worker %d: not responding\n", w->index);
		all = !hung && print_reasons(w, why) && all;
	}
	return all;
}

/* HAProxy sends no new requests after a 404, but lets running ones finish. */
static int ready_for(void *arg, const char *purpose, FILE *why)
{
	bool pushes = strcmp(purpose, "pushes") == 0, service = strcmp(purpose, "service") == 0;
	const char *fault;

	if (!pushes && !service && strcmp(purpose, "pulls") != 0) {
		fprintf(why, "the parameter `for` must be pushes, pulls or service\n");
		return 400;
	}
	if (!service && !ready(arg, why))
		return 503;
	fault = service	 ? health_own_fault()
		: pushes ? health_push_fault()
			 : health_pull_fault();
	if (fault == NULL)
		return 200;
	fprintf(why, "%s\n", fault);
	return service ? 503 : 404;
}

static void metrics(void *arg, FILE *out)
{
	const struct parent *p = arg;

	metric_set(M_TLS_END, p->shared.tls != NULL ? tls_end(p->shared.tls) : 0);
	metrics_print(out, "packhouse_gateway");
}

/* One worker's dump; false when it did not end in time. */
static bool collect(struct worker_slot *w, int64_t until_ms, FILE *out)
{
	struct channel_message m;
	int64_t left;
	int rc;

	for (;;) {
		rc = channel_receive(w->channel, &m);
		if (rc < 0)
			return false;
		if (rc > 0 && m.kind == CHANNEL_DUMP_END)
			return true;
		if (rc > 0 && m.kind == CHANNEL_DUMP)
			fwrite(m.text, 1, m.len, out);
		else if (rc > 0)
			parent_take_message(w, &m);
		left = until_ms - clock_now_ms();
		if (left <= 0)
			return false;
		if (rc == 0) {
			struct pollfd wait = {.fd = w->channel, .events = POLLIN};

			(void)poll(&wait, 1, (int)left);
		}
	}
}

static void tasks(void *arg, FILE *out)
{
	struct parent *p = arg;
	int64_t until_ms = clock_now_ms() + DUMP_MS;

	for (unsigned i = 0; i < p->count; i++) {
		struct worker_slot *w = &p->slot[i];

		if (w->pid != 0 && channel_send(w->channel, CHANNEL_DUMP, "", 0, SEND_MS) < 0)
			fprintf(out, "worker %d is not accepting messages\n", w->index);
	}
	for (unsigned i = 0; i < p->count; i++) {
		struct worker_slot *w = &p->slot[i];

		fprintf(out, "worker %d, pid %d\n", w->index, (int)w->pid);
		if (w->pid != 0 && !collect(w, until_ms, out))
			fprintf(out, "(incomplete: the worker did not respond in time)\n");
	}
}

const struct probe_hooks parent_hooks = {
	.ready = ready,
	.ready_for = ready_for,
	.metrics = metrics,
	.tasks = tasks,
};
