/*
 * Model-checks every order of events while a chunk moves between disks.
 *
 * Reconciliation repairs and deletes replicas, requests to daemons arrive late, and a daemon
 * restarts. There must never be fewer replicas than the map requires. Each of four rules is
 * necessary: without it, some order of events loses a replica.
 *
 *   F1  A DEL carries the epoch of the reconciliation that decided it.
 *   F2  A LIST also carries its epoch, and the daemon then rejects requests of older epochs.
 *   F3  A LIST is answered only after all previously accepted writes have finished.
 *   F4  The epoch of a LIST is on disk before the LIST is answered.
 *
 * storage/client/admin.h implements F1, and storage/daemon/fence.h the others.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/all_orders.h"

enum { F1 = 1, F2 = 2, F3 = 4, F4 = 8, ALL = 15 };

enum { NODES_MAX = 3, EPOCHS_MAX = 4, FLIGHTS = 2, ORDERS = 2 };

/* Bytes only, so that equal states have equal bytes. Sets of nodes are bits. */
struct state {
	uint8_t epoch;		     /* of the newest map */
	uint8_t members[EPOCHS_MAX]; /* by epoch */
	uint8_t has;		     /* nodes with the chunk */
	uint8_t known[NODES_MAX];    /* epoch that the daemon knows */
	uint8_t stored[NODES_MAX];   /* and that is on its disk */
	uint8_t target;		     /* of the planned move; 0: none */
	uint8_t filled;
	uint8_t restarts; /* that may still come */
	struct flight {
		uint8_t phase, epoch, target;
		uint8_t listed, shown;
	} flight[FLIGHTS];
	struct order { /* DEL */
		uint8_t phase, node, epoch;
	} order[ORDERS];
};
enum { IDLE, LISTING, DECIDED };
enum { NONE, SENT, TAKEN };

static unsigned rules, nodes, replicas, moves; /* of this search */

static bool has_too_few(const void *state)
{
	return (unsigned)__builtin_popcount(((const struct state *)state)->has) < replicas;
}

/* Those that are alike are kept in one order. */
static void sort(void *two, size_t size)
{
	unsigned char copy[sizeof(struct flight)];
	unsigned char *a = two;

	if (memcmp(a, a + size, size) <= 0)
		return;
	memcpy(copy, a, size);
	memcpy(a, a + size, size);
	memcpy(a + size, copy, size);
}

static void come(struct all_orders *o, struct state next)
{
	sort(next.flight, sizeof(next.flight[0]));
	sort(next.order, sizeof(next.order[0]));
	reach(o, &next);
}

/* The planner and the switch, and one restart of a daemon. */
static void planning(struct all_orders *o, const struct state *now)
{
	struct state next = *now;

	if (now->target != 0) {
		next.target = next.filled = 0; /* the row is deleted */
		come(o, next);
	}
	for (unsigned n = 0; n < nodes; n++) {
		unsigned bit = 1u << n;
		bool member = now->members[now->epoch] & bit;

		next = *now;
		if (now->target == 0 && !member && now->epoch < moves) {
			next.target = (uint8_t)bit;
			come(o, next);
		}
		if (now->filled && member) { /* n gives its place */
			next.epoch++;
			next.members[next.epoch] =
				(uint8_t)((now->members[now->epoch] & ~bit) | now->target);
			next.target = next.filled = 0;
			come(o, next);
		}
		next = *now;
		if (now->restarts == 0)
			continue;
		next.restarts--;
		next.known[n] = now->stored[n];
		next.filled = now->target == bit ? 0 : now->filled;
		for (unsigned i = 0; i < ORDERS; i++)
			if (now->order[i].phase == TAKEN && now->order[i].node == n)
				next.order[i] = (struct order){};
		come(o, next);
	}
}

static void deletions(struct all_orders *o, const struct state *now)
{
	for (unsigned i = 0; i < ORDERS; i++) {
		const struct order *d = &now->order[i];
		struct state next = *now;

		if (d->phase == SENT && d->epoch >= now->known[d->node]) {
			next.known[d->node] = d->epoch;
			next.order[i].phase = TAKEN;
			come(o, next);
		} else if (d->phase != NONE) {
			if (d->phase == TAKEN)
				next.has &= (uint8_t)~(1u << d->node);
			next.order[i] = (struct order){};
			come(o, next);
		}
	}
}

static bool del_is_taken(const struct state *now, unsigned node)
{
	for (unsigned i = 0; i < ORDERS; i++)
		if (now->order[i].phase == TAKEN && now->order[i].node == node)
			return true;
	return false;
}

static void list(struct all_orders *o, const struct state *now, unsigned flight, unsigned node)
{
	struct state next = *now;
	struct flight *f = &next.flight[flight];

	if ((rules & F3) && del_is_taken(now, node))
		return;
	if ((rules & F2) && next.known[node] < f->epoch)
		next.known[node] = f->epoch;
	if ((rules & F4) && next.stored[node] < next.known[node])
		next.stored[node] = next.known[node];
	f->listed |= (uint8_t)(1u << node);
	f->shown |= now->has & (uint8_t)(1u << node);
	come(o, next);
}

/* Orders a node to delete its surplus replica. The message arrives at any time, or never. */
static void drop(struct all_orders *o, const struct state *now, unsigned flight, unsigned node)
{
	const struct flight *f = &now->flight[flight];
	struct state next = *now;

	for (unsigned i = 0; i < ORDERS; i++) {
		if (now->order[i].phase != NONE)
			continue;
		next.order[i] =
			(struct order){SENT, (uint8_t)node, rules & F1 ? f->epoch : now->epoch};
		next.flight[flight].shown &= (uint8_t)~(1u << node);
		come(o, next);
		return;
	}
}

/* What a comparison has found is repaired, noted, or the flight ends. */
static void orders(struct all_orders *o, const struct state *now, unsigned flight)
{
	const struct flight *f = &now->flight[flight];
	unsigned members = now->members[f->epoch];
	unsigned wanted = members | f->target;
	struct state next = *now;

	next.flight[flight] = (struct flight){};
	come(o, next);
	if ((wanted & ~f->shown) == 0 && f->target != 0 && now->target == f->target &&
	    now->epoch == f->epoch) {
		next = *now;
		next.filled = 1;
		come(o, next);
	}
	for (unsigned n = 0; n < nodes; n++) {
		unsigned bit = 1u << n;

		next = *now;
		if (wanted & bit & ~f->shown & ~now->has) {
			next.has |= (uint8_t)bit;
			come(o, next);
		}
		if ((f->shown & bit & ~wanted) && (members & ~f->shown) == 0)
			drop(o, now, flight, n);
	}
}

static void comparing(struct all_orders *o, const struct state *now)
{
	for (unsigned i = 0; i < FLIGHTS; i++) {
		const struct flight *f = &now->flight[i];
		struct state next = *now;

		if (f->phase == DECIDED) {
			orders(o, now, i);
		} else if (f->phase == IDLE) {
			next.flight[i] = (struct flight){.phase = LISTING, .epoch = now->epoch};
			come(o, next);
		} else if (f->listed == (1u << nodes) - 1) { /* the rows are read */
			next.flight[i].phase = now->epoch == f->epoch ? DECIDED : IDLE;
			next.flight[i].target = now->target;
			if (now->epoch != f->epoch)
				next.flight[i] = (struct flight){};
			come(o, next);
		}
		for (unsigned n = 0; n < nodes && f->phase == LISTING; n++)
			if (!(f->listed & 1u << n))
				list(o, now, i, n);
	}
}

static void events(struct all_orders *o, const void *state)
{
	planning(o, state);
	deletions(o, state);
	comparing(o, state);
}

static bool loses(unsigned with, unsigned copies, unsigned epochs)
{
	struct state first = {.restarts = 1};

	rules = with;
	replicas = copies;
	nodes = copies + 1;
	moves = epochs;
	first.members[0] = first.has = (uint8_t)((1u << copies) - 1);
	return all_orders(&first, sizeof(first), events, has_too_few);
}

static void replica_count_never_drops_below_the_target(void **)
{
	assert_false(loses(ALL, 1, 3));
	assert_false(loses(ALL, 2, 2));
}

static void each_rule_is_needed(void **)
{
	for (unsigned copies = 1; copies <= 2; copies++)
		for (unsigned rule = F1; rule <= F4; rule *= 2)
			assert_true(loses(ALL & ~rule, copies, 2));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(replica_count_never_drops_below_the_target),
		cmocka_unit_test(each_rule_is_needed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
