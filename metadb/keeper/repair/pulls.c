/*
 * Schedules PULL requests on all disks at once; README.md has the design. A stream is the list
 * of chunks of one partition that one disk must receive at one priority.
 */
#include "metadb/keeper/repair/pulls.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/queue.h>

#include "proto/async/failpoint.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"
#include "storage/client/admin.h"

constexpr int PULL_MS = 60000;
constexpr int TICK_MS = 20;
/* copying continues after a failure, or without confirmed claims */
constexpr int GRACE_MS = 15000;
constexpr int WINDOW_BYTES = 10 << 20; /* of one full stream for each disk */
constexpr int LOOKAHEAD = 16;	       /* streams in which a target looks for an idle source */
/* Per disk. Above the throttle's limit, so that other copies wait for those of last replicas.
 */
constexpr int LAST_TRANSFERS = 2 * THROTTLE_TRANSFERS;
/* The size limit of a batch, which equals that of a chunk. */
constexpr uint32_t ORDER_BYTES = WIRE_CHUNK_MAX;

enum priority { MOVE, DEGRADED, LAST, PRIORITIES };

struct stream {
	struct partition *partition;
	LIST_ENTRY(stream) sibling;
	TAILQ_ENTRY(stream) link;
	bool parked;	/* it waits for memory: only pull[0] exists, and it is in no queue */
	bool truncated; /* more than `count` chunks may be missing */
	size_t next, count;
	struct pull pull[];
};

struct partition {
	LIST_HEAD(, stream) streams;
	struct partition_claim *claim;
	size_t claims, transfers, copied;
	int64_t failed_ms; /* of the first failure, or 0 */
	bool unfinished;
};

struct disk {
	struct throttle *throttle;
	TAILQ_HEAD(, stream) queue[PRIORITIES];
	size_t allocated[PRIORITIES]; /* pulls in these queues */
	size_t invited;		      /* pulls of the streams that pulls_collect() unparked */
	uint64_t backlog;	      /* queued bytes that it has yet to receive */
};

struct transfer {
	struct pulls *queue;
	struct partition *partition;
	struct task *task;
	LIST_ENTRY(transfer) link;
	uint16_t to, from;
	enum priority priority;
	bool continues; /* it is the last batch of a truncated stream */
	unsigned count;
	struct wire_pair chunk[STORE_PULLS_MAX];
};

struct pulls {
	struct loop *loop;
	struct store_client *store;
	struct throttles *paces;
	struct timer timer;
	bool stopped;
	int64_t confirmed_ms;
	size_t window; /* the maximum number of pulls in a stream */
	size_t disks, partitions, claims;
	LIST_HEAD(, transfer) transfers;
	struct partition *partition[PARTITIONS];
	struct disk *disk[UINT16_MAX + 1], *disk_by_id[UINT16_MAX + 1];
};

static enum priority priority_of(const struct pull *p)
{
	return p->last ? LAST : p->degraded ? DEGRADED : MOVE;
}

static struct disk *disk_of(struct pulls *q, uint16_t node)
{
	struct disk *d = q->disk_by_id[node];

	if (d == NULL) {
		d = q->disk_by_id[node] = q->disk[q->disks++] = xcalloc(1, sizeof(*d));
		d->throttle = throttle_of(q->paces, node);
		for (int i = 0; i < PRIORITIES; i++)
			TAILQ_INIT(&d->queue[i]);
	}
	return d;
}

static void free_stream(struct pulls *q, struct stream *s)
{
	struct disk *d = disk_of(q, s->pull->node);

	if (!s->parked) {
		TAILQ_REMOVE(&d->queue[priority_of(s->pull)], s, link);
		d->allocated[priority_of(s->pull)] -= s->count;
		for (size_t i = s->next; i < s->count; i++)
			d->backlog -= s->pull[i].pair.len;
	}
	s->partition->unfinished |= s->truncated || s->next < s->count;
	LIST_REMOVE(s, sibling);
	free(s);
}

static void free_streams(struct pulls *q, struct partition *p, enum priority highest)
{
	for (struct stream *s = LIST_FIRST(&p->streams), *next; s != NULL; s = next) {
		next = LIST_NEXT(s, sibling);
		if (priority_of(s->pull) <= highest)
			free_stream(q, s);
	}
}

static void record_result(struct transfer *t, const struct wire_pair *chunk, int rc)
{
	metric_inc(rc == 0 ? M_KEEPER_PULLED : M_KEEPER_PULL_FAILED);
	metric_add(M_KEEPER_PULLED_BYTES, rc == 0 ? chunk->len : 0);
	t->partition->copied += rc == 0;
	if (rc == 0 || rc == ERR_STALE_EPOCH) /* the next comparison finds that chunk again */
		return;
	log_warn("cannot repair a missing replica",
		 "node=%u from=%u partition=%u gen=%llu err=\"%s\"", t->to, t->from,
		 partition_of(chunk->digest), (unsigned long long)chunk->gen, err_text(rc));
	if (t->partition->failed_ms == 0)
		t->partition->failed_ms = clock_now_ms();
}

static void TASK_ENTRY run_transfer(void *arg)
{
	struct transfer *t = arg;
	struct pulls *q = t->queue;
	int each[STORE_PULLS_MAX];
	int rc;

	await_failpoint(FP_PULL_ORDER);
	rc = await_store_pulls(q->store, t->to, t->from, t->chunk, t->count, PULL_MS, each);
	for (unsigned i = 0; rc == 0 && i < t->count; i++)
		record_result(t, &t->chunk[i], each[i]);
	/* The rest of a repair needs a comparison, which must not wait for slower streams. */
	if (t->continues && t->priority != MOVE && t->partition->failed_ms == 0)
		free_streams(q, t->partition, t->priority == LAST ? LAST : MOVE);
	throttle_end(disk_of(q, t->to)->throttle);
	throttle_end(disk_of(q, t->from)->throttle);
	t->partition->transfers--;
	LIST_REMOVE(t, link);
	free(t);
	timer_start(&q->timer, 0);
}

/* Sends the stream's next batch. Returns false at the limit of tasks. */
static bool start_transfer(struct pulls *q, struct stream *s, uint16_t from, int64_t now)
{
	struct transfer *t = xmalloc(sizeof(*t));
	struct disk *to = disk_of(q, s->pull->node);
	double most = (double)settings()->keeper_move_rate;
	uint64_t bytes = 0;

	*t = (struct transfer){q, s->partition, .to = s->pull->node, .from = from};
	t->task = task_spawn(q->loop, "copy", NULL, run_transfer, t);
	if (t->task == NULL) {
		free(t);
		return false;
	}
	LIST_INSERT_HEAD(&q->transfers, t, link);
	s->partition->transfers++;
	for (; s->next < s->count && t->count < STORE_PULLS_MAX; s->next++) {
		const struct pull *p = &s->pull[s->next];

		if ((p->source != from && p->alternate != from) ||
		    (t->count > 0 && bytes + p->pair.len > ORDER_BYTES))
			break;
		bytes += p->pair.len;
		t->chunk[t->count++] = p->pair;
	}
	to->backlog -= bytes;
	bytes *= s->pull->last ? 0 : 1 + q->paces->other_keepers;
	throttle_begin(to->throttle, bytes, most, now);
	throttle_begin(disk_of(q, from)->throttle, bytes, most, now);
	t->priority = priority_of(s->pull);
	t->continues = s->next == s->count && s->truncated;
	if (s->next == s->count)
		free_stream(q, s);
	return true;
}

static bool is_ready(const struct disk *d, enum priority priority, int64_t now)
{
	return priority == LAST ? d->throttle->transfers < LAST_TRANSFERS
				: throttle_ready(d->throttle, now);
}

/* Starts a transfer to this disk, from the ready source that has the least to receive itself.
 */
static bool serve_disk(struct pulls *q, struct disk *to, enum priority priority, int64_t now)
{
	struct stream *s = TAILQ_FIRST(&to->queue[priority]), *best = NULL;
	uint16_t from = 0;

	if (!is_ready(to, priority, now))
		return false;
	for (int i = 0; i < LOOKAHEAD && s != NULL; i++, s = TAILQ_NEXT(s, link)) {
		uint16_t source[] = {s->pull[s->next].source, s->pull[s->next].alternate};

		for (int k = 0; k < 2 && source[k] != 0; k++) {
			const struct disk *d = disk_of(q, source[k]);

			if (is_ready(d, priority, now) &&
			    (best == NULL || d->backlog < disk_of(q, from)->backlog)) {
				best = s;
				from = source[k];
			}
		}
	}
	return best != NULL && start_transfer(q, best, from, now);
}

static int by_backlog(const void *left, const void *right)
{
	const struct disk *const *a = left, *const *b = right;

	return (*a)->backlog > (*b)->backlog ? -1 : (*a)->backlog < (*b)->backlog;
}

static void dispatch(void *arg)
{
	struct pulls *q = arg;
	int64_t now = clock_now_ms();

	if (q->stopped || pulls_idle(q) || now - q->confirmed_ms > GRACE_MS)
		return;
	qsort(q->disk, q->disks, sizeof(struct disk *), by_backlog);
	for (int priority = LAST; priority >= MOVE; priority--)
		for (size_t i = 0; i < q->disks; i++)
			while (serve_disk(q, q->disk[i], (enum priority)priority, now))
				;
	timer_start(&q->timer, TICK_MS);
}

/* Moves may fill two windows, and each higher priority one more. Short streams have a reserve.
 */
static bool has_room(const struct pulls *q, const struct disk *d, enum priority priority,
		     size_t count)
{
	if (priority == LAST && d->allocated[LAST] == 0)
		return true; /* even if that reserve is in use */
	return d->allocated[MOVE] + d->allocated[DEGRADED] + d->allocated[LAST] + count <=
	       q->window * (2 + priority) + (count <= STORE_PULLS_MAX ? q->window / 4 : 0);
}

static void add_stream(struct pulls *q, struct partition *p, const struct pull *pull,
		       size_t found, bool truncated)
{
	enum priority priority = priority_of(pull);
	struct disk *d = disk_of(q, pull->node);
	size_t count = MIN(found, q->window);
	bool parked = !has_room(q, d, priority, count);
	size_t size = (parked ? 1 : count) * sizeof(*pull);
	struct stream *s = xmalloc(sizeof(*s) + size);

	truncated |= found > count;
	*s = (struct stream){p, .parked = parked, .truncated = truncated, .count = count};
	memcpy(s->pull, pull, size);
	LIST_INSERT_HEAD(&p->streams, s, sibling);
	if (parked)
		return;
	d->allocated[priority] += count;
	for (size_t i = 0; i < count; i++)
		d->backlog += pull[i].pair.len;
	/* A move completes only if its last few chunks arrive before clients push more. */
	if (count <= STORE_PULLS_MAX)
		TAILQ_INSERT_HEAD(&d->queue[priority], s, link);
	else
		TAILQ_INSERT_TAIL(&d->queue[priority], s, link);
}

void pulls_submit(struct pulls *q, uint16_t part, struct pull *pull, size_t count,
		  bool truncated, size_t disks)
{
	pulls_abort(q, part, false);
	if (count == 0)
		return;
	if (q->partition[part] == NULL) {
		q->partition[part] = xcalloc(1, sizeof(struct partition));
		q->partitions++;
	}
	q->window = WINDOW_BYTES / sizeof(*pull) / disks;
	qsort(pull, count, sizeof(*pull), pull_order);
	for (size_t at = 0, end = 0; at < count; at = end) {
		while (end < count && pull_order(&pull[at], &pull[end]) == 0)
			end++;
		add_stream(q, q->partition[part], &pull[at], end - at, truncated);
	}
	pulls_confirm_claims(q);
}

void pulls_hold(struct pulls *q, const struct partition_claim *claim)
{
	struct partition *p = q->partition[claim->part];
	size_t at = 0;

	while (at < p->claims && p->claim[at].node != claim->node)
		at++;
	if (at == p->claims) {
		p->claim = xrealloc(p->claim, ++p->claims * sizeof(*claim));
		q->claims++;
	}
	p->claim[at] = *claim;
}

void pulls_abort(struct pulls *q, uint16_t part, bool lost)
{
	struct partition *p = q->partition[part];

	if (p != NULL)
		free_streams(q, p, LAST);
	if (p != NULL && lost) {
		q->claims -= p->claims;
		p->claims = 0;
	}
}

void pulls_confirm_claims(struct pulls *q)
{
	q->confirmed_ms = clock_now_ms();
	timer_start(&q->timer, 0);
}

/* True if a disk is down, so that a replica may be the last one, or if a parked stream is due.
 */
static bool needs_comparison(struct pulls *q, const struct stream *s)
{
	const struct pull *p = &s->pull[s->next];
	struct disk *d = disk_of(q, p->node);

	if (s->parked && d->allocated[priority_of(p)] + d->invited < q->window / 2 &&
	    has_room(q, d, priority_of(p), s->count)) {
		d->invited += s->count;
		return true;
	}
	return !store_node_up(q->store, p->node) || !store_node_up(q->store, p->source) ||
	       (p->alternate != 0 && !store_node_up(q->store, p->alternate));
}

static void free_partition(struct pulls *q, uint16_t part)
{
	pulls_abort(q, part, true);
	free(q->partition[part]->claim);
	free(q->partition[part]);
	q->partition[part] = NULL;
	q->partitions--;
}

static void collect_partition(struct pulls *q, uint16_t part, struct pulls_claims *out)
{
	struct partition *p = q->partition[part];
	struct stream *s, *next;

	for (s = LIST_FIRST(&p->streams); s != NULL; s = next) {
		next = LIST_NEXT(s, sibling);
		if (pull_is_paused(s->pull, q->paces))
			free_stream(q, s);
	}
	s = LIST_FIRST(&p->streams);
	while (s != NULL && !needs_comparison(q, s))
		s = LIST_NEXT(s, sibling);
	if (s != NULL || (p->failed_ms != 0 && clock_now_ms() - p->failed_ms > GRACE_MS))
		free_streams(q, p, LAST);
	if (p->transfers > 0 || !LIST_EMPTY(&p->streams)) {
		out->held[out->held_count++] = part;
		return;
	}
	if (p->copied > 0)
		log_info("missing replicas repaired", "partition=%u copies=%zu", part,
			 p->copied);
	for (size_t i = 0; i < p->claims; i++) {
		/* No back-off after progress: a full disk must not delay other copies. */
		if (p->unfinished && (p->failed_ms == 0 || p->copied > 0))
			p->claim[i].verdict = PARTITION_GOES_ON;
		else if (p->failed_ms != 0)
			p->claim[i].verdict = PARTITION_RETRY_LATER;
		out->ended[out->ended_count++] = p->claim[i];
	}
	if (p->claims == 0)
		out->lost[out->lost_count++] = part;
	free_partition(q, part);
}

/* The target would wait for PULL_MS, and block its partition and a transfer slot meanwhile. */
static void cancel_transfers_from_down_sources(struct pulls *q)
{
	struct transfer *t;

	LIST_FOREACH(t, &q->transfers, link) {
		if (store_node_up(q->store, t->from))
			continue;
		t->partition->unfinished = true;
		task_cancel(t->task);
	}
}

struct pulls_claims pulls_collect(struct pulls *q, struct arena *a)
{
	struct pulls_claims r = {.ended = arena_alloc(a, q->claims * sizeof(*r.ended) + 1),
				 .lost = arena_alloc(a, q->partitions * sizeof(*r.lost) + 1),
				 .held = arena_alloc(a, q->partitions * sizeof(*r.held) + 1)};

	cancel_transfers_from_down_sources(q);
	for (size_t i = 0; i < q->disks; i++)
		q->disk[i]->invited = 0;
	for (uint16_t part = 0; part < PARTITIONS; part++)
		if (q->partition[part] != NULL)
			collect_partition(q, part, &r);
	return r;
}

bool pulls_idle(const struct pulls *q)
{
	return q->partitions == 0;
}

struct pulls *pulls_new(struct loop *l, struct store_client *store, struct throttles *paces)
{
	struct pulls *q = xcalloc(1, sizeof(*q));

	q->loop = l;
	q->store = store;
	q->paces = paces;
	timer_init(&q->timer, l, dispatch, q);
	return q;
}

void pulls_stop(struct pulls *q)
{
	struct transfer *t;

	q->stopped = true;
	LIST_FOREACH(t, &q->transfers, link)
		task_cancel(t->task);
}

void pulls_free(struct pulls *q)
{
	for (uint16_t part = 0; part < PARTITIONS; part++)
		if (q->partition[part] != NULL)
			free_partition(q, part);
	for (size_t i = 0; i < q->disks; i++)
		free(q->disk[i]);
	timer_fini(&q->timer);
	free(q);
}
