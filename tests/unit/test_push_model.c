/*
 * Model-checks every order of events during a push, while its partition moves to another disk
 * and the old disk is removed.
 *
 * The pushed chunk must not be lost with the old disk, and the partition must not count as
 * fully replicated while the new member lacks the chunk. Each of three rules is necessary:
 *
 *   F2       A LIST carries its epoch, and the daemon then rejects writes of older epochs.
 *   F3       A LIST is answered only after all previously accepted writes have finished.
 *   SETTLED  A partition counts as fully replicated only after the end of all transactions
 *            that began before its nodes were listed.
 *
 * storage/daemon/fence.h implements F2 and F3, and metadb/keeper/repair/inventory.c
 * implements SETTLED.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "tests/unit/all_orders.h"

enum { F2 = 1, F3 = 2, SETTLED = 4, ALL = 7 };

/* Node 0 is the member in epoch 0, node 1 in epoch 1. Sets of nodes are bits. */
struct state {
	uint8_t epoch;	  /* of the newest map */
	uint8_t has;	  /* nodes with the chunk */
	uint8_t known[2]; /* epoch that the daemon knows */
	uint8_t removed;  /* node 0 is removed */
	uint8_t due;	  /* the partition is to be compared */
	struct {
		uint8_t phase;
		uint8_t epoch; /* of the gateway's map */
		uint8_t read;  /* newest epoch, as the commit has read it */
	} push;
	struct {
		uint8_t phase;
		uint8_t epoch;
		uint8_t listed, shown;
		uint8_t push_before; /* the commit's transaction was open when this began */
		uint8_t due_again;
	} flight;
};
enum { BEGUN, SENT, TAKEN, DURABLE, COMMITTING, COMMITTED };
enum { IDLE, LISTING };

static unsigned rules;

static bool is_lost_or_forgotten(const void *state)
{
	const struct state *s = state;

	return s->push.phase == COMMITTED &&
	       (s->has == 0 || (!s->due && !(s->has & 1u << s->epoch)));
}

static void make_due(struct state *s)
{
	s->due = 1;
	s->flight.due_again = s->flight.phase != IDLE;
}

static void pushing(struct all_orders *o, const struct state *now)
{
	struct state next = *now;
	unsigned node = now->push.epoch;

	switch (now->push.phase) {
	case BEGUN: /* a gateway may have an old map */
		for (unsigned epoch = 0; epoch <= now->epoch; epoch++) {
			next.push.phase = SENT;
			next.push.epoch = (uint8_t)epoch;
			reach(o, &next);
		}
		return;
	case SENT:
		if ((node == 0 && now->removed) || now->push.epoch < now->known[node])
			next.push.epoch = now->epoch;
		else
			next.push.phase = TAKEN;
		break;
	case TAKEN: /* its bytes are being hashed and written */
		if (node == 0 && now->removed) {
			next.push.phase = BEGUN;
			break;
		}
		next.has |= (uint8_t)(1u << node);
		next.push.phase = DURABLE;
		break;
	case DURABLE:
		next.push.phase = COMMITTING;
		next.push.read = now->epoch;
		break;
	case COMMITTING:
		next.push.phase = COMMITTED;
		if (now->push.read != now->push.epoch)
			make_due(&next);
		break;
	default:
		return;
	}
	reach(o, &next);
}

static void list(struct all_orders *o, const struct state *now, unsigned node)
{
	struct state next = *now;

	if ((rules & F3) && now->push.phase == TAKEN && now->push.epoch == node)
		return;
	if ((rules & F2) && now->known[node] < now->flight.epoch)
		next.known[node] = now->flight.epoch;
	next.flight.listed |= (uint8_t)(1u << node);
	next.flight.shown |= now->has & (uint8_t)(1u << node);
	reach(o, &next);
}

/* All nodes are listed. The rows are read, and the resulting actions are applied. */
static void conclude(struct all_orders *o, const struct state *now)
{
	unsigned member = 1u << now->epoch;
	unsigned shown = now->flight.shown;
	bool row = now->push.phase == COMMITTED;
	bool settled = !(rules & SETTLED) || !now->flight.push_before || row;
	struct state next = *now;

	next.flight.phase = IDLE;
	next.flight.epoch = next.flight.listed = next.flight.shown = 0;
	next.flight.push_before = next.flight.due_again = 0;
	if (now->flight.epoch == now->epoch) {
		if (row && shown != 0 && !(shown & member))
			next.has |= (uint8_t)member; /* copied */
		else if (row && (shown & ~member))
			next.has &= (uint8_t)member; /* one too many */
		else if (settled && (!row || shown != 0)) {
			next.due = now->flight.due_again;
			if (now->epoch == 1 && !next.due && !(shown & 1)) {
				reach(o, &next);
				next.removed = 1;
				next.has &= 2;
			}
		}
	}
	reach(o, &next);
}

static void events(struct all_orders *o, const void *state)
{
	const struct state *now = state;
	struct state next = *now;

	pushing(o, now);
	if (now->epoch == 0) {
		next.epoch = 1;
		make_due(&next);
		reach(o, &next);
	}
	next = *now;
	if (now->flight.phase == IDLE && now->due) {
		next.flight.phase = LISTING;
		next.flight.epoch = now->epoch;
		next.flight.push_before = now->push.phase == COMMITTING;
		next.flight.listed = now->removed; /* node 0 is no longer queried */
		reach(o, &next);
	}
	if (now->flight.phase == LISTING && now->flight.listed == 3)
		conclude(o, now);
	for (unsigned n = 0; n < 2 && now->flight.phase == LISTING; n++)
		if (!(now->flight.listed & 1u << n))
			list(o, now, n);
}

static bool fails(unsigned with)
{
	struct state first = {};

	rules = with;
	return all_orders(&first, sizeof(first), events, is_lost_or_forgotten);
}

static void pushed_chunk_is_neither_lost_nor_left_under_replicated(void **)
{
	assert_false(fails(ALL));
}

static void each_rule_is_needed(void **)
{
	assert_true(fails(ALL & ~F2));
	assert_true(fails(ALL & ~F3));
	assert_true(fails(ALL & ~SETTLED));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(pushed_chunk_is_neither_lost_nor_left_under_replicated),
		cmocka_unit_test(each_rule_is_needed),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
