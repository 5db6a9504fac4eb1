/* Reservations: whole or not at all, first come first served, given back when unused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/settings/settings.h"
#include "storage/daemon/reservation.h"

#define MIB (1024u * 1024)

struct waiting {
	struct reservation_wait wait;
	int answers;
	int rc;
	uint64_t ticket;
	int order;
};

static struct loop *loop;
static struct buf_pool *pool;
static struct reservations *reservations;
static int order;

static int setup(void **)
{
	loop = loop_new();
	pool = buf_pool_new(loop, 10 * MIB);
	reservations = reservations_new(loop, pool);
	order = 0;
	return 0;
}

static int teardown(void **)
{
	reservations_free(reservations);
	assert_int_equal(buf_used(pool), 0);
	buf_pool_free(pool);
	loop_free(loop);
	return 0;
}

static void on_reserved(void *arg, int rc, uint64_t ticket)
{
	struct waiting *w = arg;

	w->answers++;
	w->rc = rc;
	w->ticket = ticket;
	w->order = order++;
}

static void ask(struct waiting *w, uint32_t len, int64_t in_ms)
{
	reservation_request(reservations, &w->wait, len, clock_now_ms() + in_ms, on_reserved,
			    w);
}

static void turn(void)
{
	loop_turn(loop, 0);
	loop_turn(loop, 0);
}

static void test_fair(void **)
{
	struct waiting w[4] = {{.answers = 0}};

	ask(&w[0], 4 * MIB, 60000);
	ask(&w[1], 4 * MIB, 60000);
	ask(&w[2], 4 * MIB, 60000);
	ask(&w[3], MIB, 60000); /* would fit, but does not overtake */
	turn();
	assert_int_equal(w[0].answers, 1);
	assert_int_equal(w[1].answers, 1);
	assert_int_equal(w[2].answers, 0);
	assert_int_equal(w[3].answers, 0);
	assert_int_equal(reservations_count(reservations), 2);
	assert_int_equal(buf_used(pool), 8 * MIB);
	assert_true(w[0].ticket != 0 && w[0].ticket != w[1].ticket);

	reservation_release(reservations, w[0].ticket);
	turn();
	assert_int_equal(w[2].answers, 1);
	assert_int_equal(w[3].answers, 1);
	assert_true(w[2].order < w[3].order);
	assert_int_equal(buf_used(pool), 9 * MIB);
}

static void test_ticket_is_for_one_chunk(void **)
{
	struct waiting w[2] = {{.answers = 0}};

	ask(&w[0], 3 * MIB, 60000);
	ask(&w[1], 2 * MIB, 60000);
	turn();
	reservation_release(reservations, w[1].ticket + 1);
	assert_int_equal(buf_used(pool), 5 * MIB);
	reservation_release(reservations, w[0].ticket);
	reservation_release(reservations, w[0].ticket);
	assert_int_equal(buf_used(pool), 2 * MIB);
}

/* A client that dies with a ticket does not keep the memory. */
static void test_unused_tickets_run_out(void **)
{
	struct waiting w[2] = {{.answers = 0}};
	int64_t now = clock_now_ms();

	ask(&w[0], 8 * MIB, 60000);
	ask(&w[1], 8 * MIB, 60000);
	turn();
	reservations_expire(reservations, now + settings()->storage_reservation_timeout - 1000);
	turn();
	assert_int_equal(w[1].answers, 0);
	reservations_expire(reservations,
			    clock_now_ms() + settings()->storage_reservation_timeout + 1000);
	turn();
	assert_int_equal(w[1].answers, 1);
	reservation_release(reservations, w[0].ticket);
	assert_int_equal(buf_used(pool), 8 * MIB);
}

static void test_too_late(void **)
{
	struct waiting w[3] = {{.answers = 0}};

	ask(&w[0], 8 * MIB, 60000);
	ask(&w[1], 8 * MIB, 0); /* its turn comes after its deadline */
	ask(&w[2], 8 * MIB, 60000);
	turn();
	reservation_release(reservations, w[0].ticket);
	turn();
	assert_int_equal(w[1].rc, -ETIMEDOUT);
	assert_int_equal(w[1].ticket, 0);
	turn();
	assert_int_equal(w[2].rc, 0);
	assert_int_equal(w[2].answers, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_fair, setup, teardown),
		cmocka_unit_test_setup_teardown(test_ticket_is_for_one_chunk, setup, teardown),
		cmocka_unit_test_setup_teardown(test_unused_tickets_run_out, setup, teardown),
		cmocka_unit_test_setup_teardown(test_too_late, setup, teardown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
