/* The list of authorized cluster keys that keepers send to storage daemons. */
#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/keys.h"
#include "tests/db/harness.h"

static struct peer_key key_of(unsigned char first)
{
	return (struct peer_key){.bytes = {first}, .set = true};
}

/* Which kind the list for storage daemons gives this key. */
static enum peer_kind await_kind(unsigned char first, int64_t *number)
{
	struct arena *a = arena_new();
	struct peer_key key = key_of(first);
	struct peer_list list = {};
	enum peer_kind kind;

	assert_int_equal(await_key_list(h_db, a, 0, &list), 1);
	*number = list.number;
	kind = peer_list_kind(&list, &key);
	assert_int_equal(await_key_list(h_db, a, list.number, &list), 0);
	arena_free(a);
	return kind;
}

H_TEST(keys_are_listed_until_revoked)
{
	struct peer_key gateway = key_of(9), disk = key_of(3);
	struct node_announcement n = {.uuid = "00000000-0000-4000-8000-000000000005",
				      .name = "storage-5",
				      .zone = "a",
				      .control = "127.0.0.1:7005",
				      .bulk = "127.0.0.1:8005",
				      .incarnation = 1,
				      .key = key_of(3)};
	int64_t before, number;
	uint16_t id;
	bool changed;

	assert_int_equal(await_kind(9, &before), PEER_UNKNOWN);
	assert_int_equal(await_gateway_key(h_db, &gateway, "gateway-1"), 1);
	assert_int_equal(await_gateway_key(h_db, &gateway, "gateway-1"), 1);
	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_int_equal(await_kind(9, &number), PEER_GATEWAY);
	assert_int_equal(await_kind(3, &number), PEER_DAEMON);
	assert_true(number > before);
	before = number;
	assert_int_equal(await_key_revoke(h_db, &gateway), 1);
	assert_int_equal(await_key_revoke(h_db, &disk), 1);
	assert_int_equal(await_kind(9, &number), PEER_UNKNOWN);
	assert_int_equal(await_kind(3, &number), PEER_UNKNOWN);
	assert_true(number > before);
	assert_int_equal(await_h_int("SELECT count(*) FROM node "
				     "WHERE fenced_incarnation <> incarnation"),
			 0); /* that would be one of an older version */
	/* A keeper that does not know of the revocation yet passes on another announcement. */
	assert_int_equal(await_node_register(h_db, &n, &id, &changed), -EKEYREJECTED);
	assert_int_equal(await_h_int("SELECT count(*) FROM node n, peer_key k "
				     "WHERE n.key = k.public"),
			 0);
	assert_int_equal(await_gateway_key(h_db, &gateway, "gateway-1"), 0);
	gateway = key_of(77);
	assert_int_equal(await_key_revoke(h_db, &gateway), 0);
}

/* A stolen host had it: storage daemons refuse it, although their own settings name it. */
H_TEST(former_keeper_key_is_revoked)
{
	struct peer_key keeper = key_of(5);
	struct arena *a = arena_new();
	struct peer_list list = {};

	assert_int_equal(await_keeper_key_revoke(h_db, &keeper), 1);
	assert_int_equal(await_keeper_key_revoke(h_db, &keeper), 1);
	assert_int_equal(await_key_list(h_db, a, 0, &list), 1);
	assert_true(peer_list_revoked(&list, &keeper));
	arena_free(a);
}

/* Each may invite, and does not know whom the other has invited. */
H_TEST(concurrently_invited_hosts_get_distinct_numbers)
{
	int64_t first = await_h_int("SELECT host_number_take()");

	assert_int_equal(first, 2);
	assert_int_equal(await_h_int("SELECT host_number_take()"), 3);
	await_h_int("SELECT setval('host_number', 99)");
	assert_int_equal(await_h_int("SELECT host_number_take()"), 2);
}

/* The text of a bytea whose first byte is that. */
#define KEY(first) "decode(rpad('" first "', 64, '0'), 'hex')"

/* All storage daemons have the newest list; whether the key that begins so is to be replaced.
 */
static bool await_distributed(unsigned char first)
{
	struct arena *a = arena_new();
	struct slice old;
	bool found = false;

	assert_int_equal(await_keys_distributed(h_db, a,
						await_h_int("SELECT keys_number FROM cluster"),
						true, &old),
			 0);
	for (size_t at = 0; at < old.len; at += PEER_KEY_BYTES)
		found = found || (unsigned char)old.data[at] == first;
	arena_free(a);
	return found;
}

/*
 * 1: not distributed, 2: distributed, 3: due for rotation. The old key is deleted once all
 * workers have had time to switch.
 */
H_TEST(gateway_key_is_rotated)
{
	int64_t number;

	assert_int_equal(await_h_int("SELECT gateway_key_note(" KEY("21") ", 'g', NULL)"), 1);
	(void)await_distributed(0);
	assert_int_equal(await_h_int("SELECT gateway_key_note(" KEY("21") ", 'g', NULL)"), 2);
	assert_true(await_keys_rotate(h_db) > 0);
	assert_int_equal(await_h_int("SELECT gateway_key_note(" KEY("21") ", 'g', NULL)"), 3);
	assert_int_equal(
		await_h_int("SELECT gateway_key_note(" KEY("22") ", 'g', " KEY("21") ")"), 1);
	assert_int_equal(
		await_h_int("SELECT gateway_key_note(" KEY("22") ", 'g', " KEY("21") ")"), 1);
	(void)await_distributed(0);
	assert_int_equal(
		await_h_int("SELECT gateway_key_note(" KEY("22") ", 'g', " KEY("21") ")"), 2);
	(void)await_distributed(0);
	assert_int_equal(await_kind(0x21, &number), PEER_GATEWAY);
	assert_int_equal(await_h_int("SELECT gateway_key_note(" KEY("22") ", 'g', NULL)"), 2);
	await_h_sql("UPDATE peer_key SET replaced_at = replaced_at - interval '11 minutes'");
	(void)await_distributed(0);
	assert_int_equal(await_kind(0x21, &number), PEER_UNKNOWN);
	assert_int_equal(await_kind(0x22, &number), PEER_GATEWAY);
}

H_TEST(fallback_key_serves_only_new_gateways_and_expires)
{
	int64_t number;

	await_h_sql("SELECT signing_key_insert('', " KEY("40") ", now(), 'infinity')");
	await_h_sql("SELECT fallback_key_note(" KEY("41") ", max(id)) FROM signing_key");
	assert_int_equal(await_h_int("SELECT fallback_signing_key(" KEY("42") ")"), 0);
	(void)await_distributed(0);
	await_h_sql("SELECT gateway_key_note(" KEY("42") ", 'new', NULL)");
	assert_true(await_h_int("SELECT fallback_signing_key(" KEY("42") ")") > 0);
	(void)await_distributed(0);
	assert_int_equal(await_h_int("SELECT fallback_signing_key(" KEY("42") ")"), 0);
	await_h_sql("SELECT key_revoke(" KEY("42") ")");
	assert_int_equal(await_h_int("SELECT fallback_signing_key(" KEY("42") ")"), 0);
	assert_int_equal(await_kind(0x41, &number), PEER_DAEMON); /* may only read */
	/* No gateway can register it as its own key. */
	assert_int_equal(await_h_int("SELECT gateway_key_note(" KEY("41") ", 'g', NULL)"), 0);
	(void)await_distributed(0);
	assert_int_equal(await_kind(0x41, &number), PEER_DAEMON);
	await_h_sql("UPDATE signing_key SET expires_at = now()");
	(void)await_distributed(0);
	assert_int_equal(await_kind(0x41, &number), PEER_UNKNOWN);
}

H_TEST(storage_daemon_key_is_rotated)
{
	struct node_announcement n = {.uuid = "00000000-0000-4000-8000-000000000006",
				      .name = "storage-6",
				      .zone = "a",
				      .control = "127.0.0.1:7006",
				      .bulk = "127.0.0.1:8006",
				      .incarnation = 1,
				      .key = key_of(0x31)};
	int64_t number;
	uint16_t id;
	bool changed;

	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_false(await_distributed(0x31));
	assert_true(await_keys_rotate(h_db) > 0);
	assert_true(await_distributed(0x31));
	n.next_key = key_of(0x32);
	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_int_equal(await_kind(0x31, &number), PEER_DAEMON);
	assert_int_equal(await_kind(0x32, &number), PEER_DAEMON);
	n.key = n.next_key;
	n.next_key.set = false;
	assert_int_equal(await_node_register(h_db, &n, &id, &changed), 0);
	assert_int_equal(await_kind(0x31, &number), PEER_UNKNOWN);
	assert_int_equal(await_kind(0x32, &number), PEER_DAEMON);
	assert_false(await_distributed(0x32));
}

/* Announces storage-DISK on host-DISK. Its next key is `key` + 1. */
static int await_announce(int disk, unsigned char key, bool has_token)
{
	struct node_announcement n = {.control = "127.0.0.1:7000",
				      .bulk = "127.0.0.1:8000",
				      .incarnation = 1,
				      .key = key_of(key),
				      .next_key = key_of((unsigned char)(key + 1)),
				      .lacks_token = !has_token};
	uint16_t id;
	bool changed;

	snprintf(n.uuid, sizeof(n.uuid), "00000000-0000-4000-8000-%012d", disk);
	snprintf(n.name, sizeof(n.name), "storage-%d", disk);
	snprintf(n.zone, sizeof(n.zone), "host-%d", disk);
	return await_node_register(h_db, &n, &id, &changed);
}

H_TEST(daemon_key_is_valid_only_for_its_disk)
{
	assert_int_equal(await_announce(10, 0x50, false), -EKEYREJECTED);
	assert_int_equal(await_announce(10, 0x50, true), 0);
	assert_int_equal(await_announce(11, 0x58, true), 0);
	assert_int_equal(await_announce(11, 0x50, true), -EKEYREJECTED);
	assert_int_equal(await_announce(12, 0x51, true), -EKEYREJECTED);
	assert_int_equal(await_announce(10, 0x51, false), 0);
}

H_TEST(revoked_host_cannot_enroll_again)
{
	struct peer_key gateway = key_of(0x62), spare = key_of(0x63);
	int64_t number;

	assert_int_equal(await_announce(20, 0x60, true), 0);
	assert_int_equal(await_announce(21, 0x68, true), 0);
	assert_int_equal(await_gateway_key(h_db, &gateway, "gateway-1@host-20"), 1);
	assert_int_equal(await_daemon_key_allow(h_db, &spare), 1);
	assert_int_equal(await_host_keys_revoke(h_db, "host-20"), 2);
	assert_int_equal(await_keys_in_effect(h_db), 0);
	for (unsigned char key = 0x60; key <= 0x64; key++) {
		assert_int_equal(await_kind(key, &number), PEER_UNKNOWN);
		assert_int_equal(await_announce(20, key, true), -EKEYREJECTED);
		assert_int_equal(await_announce(22, key, true), -EKEYREJECTED);
	}
	assert_int_equal(await_announce(21, 0x69, false), 0);
	assert_int_equal(await_daemon_key_allow(h_db, &gateway), 0);
	assert_int_equal(await_daemon_key_allow(h_db, &spare), 1);
	assert_int_equal(await_announce(22, 0x63, true), 0);
	assert_int_equal(await_enrollment_set(h_db, true), 1);
	assert_int_equal(await_announce(23, 0x70, true), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(keys_are_listed_until_revoked),
		cmocka_unit_test(gateway_key_is_rotated),
		cmocka_unit_test(fallback_key_serves_only_new_gateways_and_expires),
		cmocka_unit_test(storage_daemon_key_is_rotated),
		cmocka_unit_test(daemon_key_is_valid_only_for_its_disk),
		cmocka_unit_test(revoked_host_cannot_enroll_again),
		cmocka_unit_test(former_keeper_key_is_revoked),
		cmocka_unit_test(concurrently_invited_hosts_get_distinct_numbers),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
