/* Key rotation switches storage daemons to their new keys one at a time. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <string.h>

#include "metadb/keeper/key_rotation.h"

#define LONG_AFTER 100000

static struct key_rotation rotation;

static void heartbeat(uint16_t id, unsigned char key, unsigned char next, int64_t now_ms)
{
	struct peer_key has = {.bytes = {key}, .set = key != 0};
	struct wire_announce m = {.keys = 7, .next_key = {.bytes = {next}, .set = next != 0}};

	key_rotation_heartbeat(&rotation, id, &has, &m, now_ms);
}

static void mark_due(const unsigned char *first, size_t count)
{
	unsigned char packed[8 * PEER_KEY_BYTES] = {};

	for (size_t i = 0; i < count; i++)
		packed[i * PEER_KEY_BYTES] = first[i];
	key_rotation_mark_due(&rotation,
			      (struct slice){(const char *)packed, count * PEER_KEY_BYTES});
}

/* All know keys that begin with 21 and 22. */
static enum wire_new_key order(uint16_t id, int64_t now_ms)
{
	unsigned char packed[2 * PEER_ENTRY_BYTES] = {21};
	struct peer_list list = {7, packed, 2};

	packed[PEER_KEY_BYTES] = packed[2 * PEER_ENTRY_BYTES - 1] = PEER_DAEMON;
	packed[PEER_ENTRY_BYTES] = 22;
	return key_rotation_next_step(&rotation, id, &list, now_ms);
}

static void all_generate_keys_but_switch_one_at_a_time(void **)
{
	int64_t now = LONG_AFTER;

	heartbeat(1, 11, 0, 1);
	heartbeat(2, 12, 0, 1);
	heartbeat(3, 13, 0, 1);
	mark_due((const unsigned char[]){11, 12}, 2);
	assert_int_equal(order(1, now), WIRE_KEY_MAKE);
	assert_int_equal(order(2, now), WIRE_KEY_MAKE);
	assert_int_equal(order(3, now), WIRE_KEY_STAYS);
	assert_int_equal(order(9, now), WIRE_KEY_STAYS);
	heartbeat(1, 11, 21, now);
	heartbeat(2, 12, 22, now);
	assert_int_equal(order(1, now), WIRE_KEY_STAYS); /* not everybody has the list */
	rotation.distributed_list = 7;
	assert_int_equal(order(1, now), WIRE_KEY_USE);
	assert_int_equal(order(2, now), WIRE_KEY_STAYS);

	/* It has done so; the other one's turn comes later. */
	heartbeat(1, 21, 0, now);
	assert_int_equal(order(1, now), WIRE_KEY_STAYS);
	assert_int_equal(order(2, now), WIRE_KEY_STAYS);
	now += LONG_AFTER;
	heartbeat(2, 12, 22, now);
	assert_int_equal(order(1, now), WIRE_KEY_STAYS);
	assert_int_equal(order(2, now), WIRE_KEY_USE);
	key_rotation_free(&rotation);
}

static void dead_daemon_does_not_block_rotation(void **)
{
	heartbeat(1, 11, 21, 1);
	heartbeat(2, 12, 22, LONG_AFTER);
	mark_due((const unsigned char[]){11, 12}, 2);
	rotation.distributed_list = 7;
	assert_int_equal(order(2, 2 * LONG_AFTER), WIRE_KEY_USE);
	key_rotation_free(&rotation);
}

static void daemon_without_a_key_needs_no_key_list(void **)
{
	heartbeat(1, 11, 0, 1);
	heartbeat(2, 0, 0, 1);
	assert_true(key_rotation_has_list(&rotation, 1, 7) &&
		    !key_rotation_has_list(&rotation, 1, 8));
	assert_true(key_rotation_has_list(&rotation, 2, 8) &&
		    !key_rotation_has_list(&rotation, 3, 7));
	key_rotation_free(&rotation);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_generate_keys_but_switch_one_at_a_time),
		cmocka_unit_test(dead_daemon_does_not_block_rotation),
		cmocka_unit_test(daemon_without_a_key_needs_no_key_list),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
