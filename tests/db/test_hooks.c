/*
 * Webhook events and deliveries. Every change is delivered, even from a transaction that
 * commits late. Deliveries for a package keep their order, and an unreachable receiver delays
 * only its own deliveries.
 */
#include <stdio.h>
#include <string.h>

#include "metadb/core/pg_tx.h"
#include "metadb/hooks/hooks.h"
#include "metadb/packages/package_settings.h"
#include "metadb/registry/manifests.h"
#include "metadb/registry/packages.h"
#include "tests/db/harness.h"

static struct actor owner;
static int64_t package;

static void await_push(const char *name, const char *text, const char *tag)
{
	struct manifest_new m = {
		.target = {.namespace_id = owner.account_id, .name = name},
		.digest = h_digest(text),
		.bytes = {text, strlen(text)},
		.media_type = MEDIA_OCI_MANIFEST,
		.kind = MANIFEST_IMAGE,
		.tags = &tag,
		.tags_count = tag != NULL,
	};
	struct arena *a = arena_new();
	struct manifest_put put;

	assert_int_equal(await_manifest_put(h_db, a, &owner, &m, &put), 0);
	package = put.package_id;
	arena_free(a);
}

static int64_t await_hook(const struct hook_place *at, const char *url, const char *event,
			  enum hook_format format)
{
	int64_t id = await_h_hook(&owner, at, url, event, format == HOOK_HARBOR);

	assert_true(id > 0);
	return id;
}

/* One call remembers the end of the log, the next one reads up to there. */
static void await_read(void)
{
	for (int i = 0; i < 2; i++)
		while (await_hooks_read(h_db) == 1)
			;
}

static bool await_next(struct arena *a, struct hook_message *m)
{
	int rc = await_h_hook_claim(a, false, m);

	assert_true(rc >= 0);
	return rc == 1;
}

static void await_respond(const struct hook_message *m, int status)
{
	struct hook_response answer = {.status = status, .headers = "{}", .body = "x"};

	assert_int_equal(await_hook_sent(h_db, m->id, &answer), 0);
}

/* The webhooks that backed off after their last attempt, however long ago. */
static int64_t await_backing_off(void)
{
	return await_h_int("SELECT count(*) FROM hook h WHERE h.rests_until > (SELECT "
			   "max(d.sent_at) FROM hook_delivery d WHERE d.hook_id = h.id)");
}

H_TEST(a_tag_is_one_event)
{
	struct arena *a = arena_new();
	struct hook_message m;

	owner.account_id = await_h_user("owner");
	await_push("app", "{0}", "before");
	await_hook(&(struct hook_place){owner.account_id, 0}, "https://a.test/", "package",
		   HOOK_GITHUB);
	await_push("app", "{1}", "1.0");
	await_push("app", "{2}", NULL);
	await_read();
	assert_true(await_next(a, &m));
	assert_string_equal(m.event, "package");
	assert_non_null(strstr(m.payload, "\"published\""));
	assert_non_null(strstr(m.payload, "\"registry.test/owner/app:1.0\""));
	assert_null(strstr(m.payload, "before"));
	assert_false(await_next(a, &(struct hook_message){})); /* one at a time */
	await_respond(&m, 204);
	assert_false(await_next(a, &m));
	arena_free(a);
}

/* Its row has a lower id than others that are there already. */
H_TEST(a_late_transaction_is_not_lost)
{
	struct arena *a = arena_new();
	struct pg_tx *late = pg_tx_new(h_db, a, PG_WRITE);
	struct pg_stmt *s;
	struct hook_message m;

	assert_int_equal(await_pg_begin(late), 0);
	s = pg_tx_add(late, "SELECT record(ROW($1, NULL, NULL, NULL)::actor, 'manifest.push', "
			    "$1, $2, jsonb_build_object('digest', 'sha256:' || "
			    "encode(sha256('{1}'), 'hex'), 'tags', '[\"late\"]'::jsonb))");
	pg_bind_int8(s, owner.account_id);
	pg_bind_int8(s, package);
	assert_int_equal(await_pg_tx(late), 0);
	await_push("app", "{3}", "early");
	await_read();
	await_read();
	assert_false(await_next(a, &m));
	assert_int_equal(await_pg_commit(late), 0);
	await_read();
	assert_true(await_next(a, &m));
	assert_non_null(strstr(m.payload, ":late\""));
	await_respond(&m, 200);
	assert_true(await_next(a, &m));
	assert_non_null(strstr(m.payload, ":early\""));
	await_respond(&m, 200);
	arena_free(a);
}

/* It may take hours, or be one of another database. */
H_TEST(transactions_without_audit_rows_do_not_delay_events)
{
	struct arena *a = arena_new();
	struct pg_tx *long_one = pg_tx_new(h_db, a, PG_WRITE);
	struct hook_message m;

	assert_int_equal(await_pg_begin(long_one), 0);
	pg_tx_add(long_one, "UPDATE account SET name = 'changed'");
	assert_int_equal(await_pg_tx(long_one), 0);
	await_push("app", "{meanwhile}", "meanwhile");
	await_read();
	assert_true(await_next(a, &m));
	assert_non_null(strstr(m.payload, ":meanwhile\""));
	await_respond(&m, 200);
	assert_int_equal(await_pg_commit(long_one), 0);
	arena_free(a);
}

/* While much is read, messages are written without a pause. */
H_TEST(messages_are_sent_while_others_are_written)
{
	struct arena *a = arena_new();
	struct pg_tx *writer = pg_tx_new(h_db, a, PG_WRITE);
	struct hook_message m;

	await_push("app", "{written}", "written");
	await_read();
	assert_int_equal(await_pg_begin(writer), 0);
	pg_tx_add(writer, "INSERT INTO hook_delivery (hook_id, event, payload, next_at) "
			  "SELECT h.id, 'package', '{}', NULL FROM hook h");
	assert_int_equal(await_pg_tx(writer), 0);
	assert_true(await_next(a, &m));
	await_respond(&m, 200);
	assert_int_equal(await_pg_commit(writer), 0);
	arena_free(a);
}

H_TEST(failed_deliveries_are_retried_in_order)
{
	struct arena *a = arena_new();
	struct hook_message m, again;

	await_push("app", "{4}", "first");
	await_push("app", "{5}", "second");
	await_push("other", "{6}", "elsewhere");
	await_read();
	assert_true(await_next(a, &m));
	assert_non_null(strstr(m.payload, ":first\""));
	await_respond(&m, 500); /* its pause is not to end while this runs */
	await_h_sql("UPDATE hook_delivery SET next_at = next_at + interval '1 hour' "
		    "WHERE next_at > sent_at");
	assert_true(await_next(a, &again)); /* another package does not wait */
	assert_non_null(strstr(again.payload, ":elsewhere\""));
	await_respond(&again, 200);
	assert_true(await_next(a, &again)); /* the receiver is well again */
	assert_string_equal(again.guid, m.guid);
	await_respond(&again, 0); /* no response: it backs off */
	assert_int_equal(await_backing_off(), 1);
	await_h_sql("UPDATE hook_delivery SET next_at = now(), created_at = now() - interval "
		    "'2 days' WHERE next_at IS NOT NULL");
	await_h_sql("UPDATE hook SET rests_until = now(), look_at = now()");
	assert_true(await_next(a, &again));
	await_respond(&again, 500); /* after a day it is abandoned */
	assert_true(await_next(a, &again));
	assert_non_null(strstr(again.payload, ":second\""));
	await_respond(&again, 200);
	arena_free(a);
}

/* Whatever waits may be tried at once. */
static void await_time_passes(void)
{
	await_h_sql("UPDATE hook_delivery SET next_at = now() WHERE next_at IS NOT NULL");
	await_h_sql("UPDATE hook SET rests_until = now(), look_at = now()");
}

/* Thousands of pending messages are not reread for each message of another package. */
H_TEST(blocked_deliveries_are_not_rescanned)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_push("app", "{cannot}", "cannot");
	await_read();
	await_h_sql("UPDATE hook_delivery SET next_at = now() + interval '1 hour' "
		    "WHERE next_at IS NOT NULL");
	assert_false(await_next(a, &m));
	assert_int_equal(await_h_int("SELECT count(*) FROM hook WHERE look_at > now() + "
				     "interval '5 minutes' AND look_at < 'infinity'"),
			 1);
	await_time_passes();
	await_h_sql("UPDATE hook SET active = false"); /* nor those of hooks that are off */
	assert_false(await_next(a, &m));
	assert_int_equal(await_h_int("SELECT count(*) FROM hook WHERE look_at = 'infinity'"),
			 1);
	await_h_sql("UPDATE hook SET active = true, look_at = now()");
	assert_true(await_next(a, &m));
	await_respond(&m, 200);
	arena_free(a);
}

H_TEST(rejected_delivery_is_dropped_after_four_attempts)
{
	struct arena *a = arena_new();
	struct hook_message m = {};
	int tries = 0;

	await_push("app", "{refused}", "refused");
	await_push("app", "{wanted}", "wanted");
	await_read();
	while (tries < 10 && await_next(a, &m) && strstr(m.payload, ":refused\"") != NULL) {
		await_respond(&m, 400);
		await_time_passes();
		tries++;
	}
	assert_int_equal(tries, 4);
	assert_non_null(strstr(m.payload, ":wanted\""));
	await_respond(&m, 200);
	arena_free(a);
}

/* An owner with many webhooks does not take all senders from an owner with one. */
H_TEST(one_owner_cannot_occupy_all_senders)
{
	struct arena *a = arena_new();
	struct actor owner_before = owner, crowd = {.account_id = await_h_user("crowd")};
	struct hook_message m[5];
	int64_t lonely;

	owner = crowd;
	for (int i = 0; i < 10; i++)
		await_hook(&(struct hook_place){crowd.account_id, 0},
			   arena_printf(a, "https://crowd%d.test/", i), "package", HOOK_GITHUB);
	await_push("many", "{crowd}", "1");
	await_read();
	for (int i = 0; i < 4; i++)
		assert_true(await_next(a, &m[i]));
	assert_false(await_next(a, &m[4]));
	owner = owner_before;
	await_push("app", "{lonely}", "lonely");
	await_read();
	assert_true(await_next(a, &m[4]));
	lonely = m[4].hook_id;
	assert_non_null(strstr(m[4].payload, ":lonely\""));
	for (int i = 0; i < 5; i++)
		await_respond(&m[i], i < 2 ? 429 : 200);
	/* A busy receiver backs off. The others continue, starting with the least served. */
	assert_int_equal(await_backing_off(), 2);
	assert_true(await_next(a, &m[0]));
	await_push("app", "{again}", "again");
	await_read();
	assert_true(await_next(a, &m[1]));
	assert_int_equal(m[1].hook_id, lonely);
	await_respond(&m[0], 200);
	await_respond(&m[1], 200);
	await_h_sql("DELETE FROM hook WHERE url LIKE '%crowd%'");
	arena_free(a);
}

H_TEST(shared_receiver_gets_limited_concurrency)
{
	struct arena *a = arena_new();
	struct actor before = owner;
	struct hook_message m[9];

	for (int i = 0; i < 3; i++) {
		owner = (struct actor){.account_id = await_h_user(arena_printf(a, "one%d", i))};
		for (int k = 0; k < 4; k++)
			await_hook(&(struct hook_place){owner.account_id, 0},
				   arena_printf(a, "https://Busy.test?%d", k), "package",
				   HOOK_GITHUB);
		await_push("shared", "{shared}", "1");
	}
	await_read();
	for (int i = 0; i < 8; i++)
		assert_true(await_next(a, &m[i]));
	assert_false(await_next(a, &m[8]));
	owner = before;
	await_h_sql("DELETE FROM hook WHERE url LIKE '%Busy%'");
	arena_free(a);
}

H_TEST(ping_detects_a_recovered_receiver)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_push("app", "{waiting}", "waiting");
	await_read();
	assert_int_equal(await_h_hook_claim(a, true, &m), 1);
	await_respond(&m, 503);
	for (int i = 0; i < 5; i++) {
		await_time_passes();
		assert_true(await_next(a, &m));
		await_respond(&m, 0);
	}
	await_time_passes(); /* some senders leave it alone */
	assert_int_equal(await_h_hook_claim(a, true, &m), 0);
	assert_true(await_next(a, &m));
	await_respond(&m, 0);
	assert_false(await_next(a, &m));
	await_h_sql("UPDATE hook SET active = false");
	assert_int_equal(
		await_hook_ping(h_db, &owner, m.hook_id, "https://registry.test/1", false), 0);
	assert_true(await_next(a, &m));
	assert_string_equal(m.event, "ping");
	await_h_sql("UPDATE hook SET active = true");
	await_respond(&m, 200);
	assert_true(await_next(a, &m)); /* the blocked messages are released */
	assert_non_null(strstr(m.payload, ":waiting\""));
	await_respond(&m, 200);
	arena_free(a);
}

/* A row of the audit log about a manifest of `package`; tags: a JSON array. */
static void await_note(const char *action, const char *text, const char *tags)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT record(ROW($1, NULL, NULL, NULL)::actor, $3, $1, $2, "
		    "jsonb_build_object('digest', 'sha256:' || encode($4, 'hex'), 'tags', "
		    "$5::text::jsonb))");
	struct digest d = h_digest(text);

	pg_bind_int8(s, owner.account_id);
	pg_bind_int8(s, package);
	pg_bind_text(s, action);
	pg_bind_bytes(s, d.bytes, 32);
	pg_bind_text(s, tags);
	assert_int_equal(await_pg_tx(tx), 0);
	arena_free(a);
}

H_TEST(restored_tag_is_delivered)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_push("app", "{back}", NULL);
	await_note("manifest.restore", "{back}", "[\"back\"]");
	await_read();
	assert_true(await_next(a, &m));
	assert_string_equal(m.event, "package");
	assert_non_null(strstr(m.payload, ":back\""));
	await_respond(&m, 200);
	arena_free(a);
}

H_TEST(suspended_account_gets_no_deliveries)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_h_sql("UPDATE account SET suspended_at = now()");
	await_push("app", "{secret}", "secret");
	await_read();
	assert_false(await_next(a, &m));
	await_h_sql("UPDATE account SET suspended_at = NULL");
	arena_free(a);
}

/* Each of its events would read it again. */
H_TEST(a_push_with_many_tags_and_a_large_manifest)
{
	size_t size = 2 << 20;
	struct arena *a = arena_new();
	char *text = arena_alloc(a, size + 1), tags[64 * 8] = "[\"t0\"";
	struct hook_place place = {owner.account_id, 0};
	int64_t before;

	memset(text, ' ', size);
	text[0] = '[';
	for (size_t i = 1; i + 2 < size; i += 2)
		memcpy(text + i, "0,", 2);
	memcpy(text + size - 2, "0]", 3);
	for (int i = 1; i < 64; i++)
		snprintf(tags + strlen(tags), 8, ",\"t%d\"", i);
	snprintf(tags + strlen(tags), 2, "]");
	for (int i = 0; i < 4; i++)
		await_hook(&place, "https://many.test/", "package", HOOK_GITHUB);
	await_read();
	before = await_h_int("SELECT count(*) FROM hook_delivery");
	await_push("app", text, NULL);
	await_note("manifest.push", text, tags);
	for (int i = 0, rc = 1; i < 2; i++, rc = 1)
		while (rc == 1) {
			rc = await_hooks_read(h_db);
			assert_true(rc >= 0);
		}
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery") - before, 5 * 64);
	await_h_sql("DELETE FROM hook WHERE url = 'https://many.test/'");
	await_h_sql("DELETE FROM hook_delivery");
	arena_free(a);
}

H_TEST(queue_length_is_limited)
{
	await_h_sql("INSERT INTO hook_delivery (hook_id, package_id, event, payload) "
		    "SELECT h.id, 1, 'package', '{}' FROM hook h, generate_series(1, 2000)");
	await_push("app", "{newest}", "newest");
	await_read();
	assert_int_equal(
		await_h_int("SELECT count(*) FROM hook_delivery WHERE next_at IS NOT NULL"),
		2000);
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery WHERE next_at IS NOT "
				     "NULL AND payload LIKE '%:newest\"%'"),
			 1);
	await_h_sql("DELETE FROM hook_delivery");
}

/* Three webhooks hold 24 MiB each: two in finished messages, one in pending ones. */
H_TEST(log_of_one_owner_is_limited_in_bytes)
{
	struct hook_place place = {owner.account_id, 0};

	for (int i = 0; i < 3; i++)
		await_hook(&place, "https://large.test/", "quota", HOOK_GITHUB);
	await_h_sql("INSERT INTO hook_delivery (hook_id, package_id, event, payload, next_at) "
		    "SELECT h.id, 1, 'package', repeat('x', 1 << 20), CASE WHEN h.id = (SELECT "
		    "max(id) FROM hook) THEN now() END FROM hook h, generate_series(1, 24) "
		    "WHERE h.url = 'https://large.test/'");
	await_h_sql("UPDATE hook_log_size SET bytes = CASE WHEN account_id IN (SELECT "
		    "account_id FROM hook) THEN 72 << 20 ELSE 0 END");
	await_push("app", "{over the limit}", "over");
	await_read();
	assert_in_range(await_h_int("SELECT sum(length(payload)) FROM hook_delivery"), 47 << 20,
			48 << 20);
	assert_int_equal(await_h_int("SELECT sum(length(payload)) - (SELECT sum(bytes)::bigint "
				     "FROM hook_log_size) FROM hook_delivery"),
			 0);
	assert_int_equal(
		await_h_int("SELECT count(*) FROM hook_delivery WHERE next_at IS NOT NULL"),
		24 + 1);
	assert_int_equal(await_h_int("SELECT min(n) FROM (SELECT count(*) n FROM hook_delivery "
				     "WHERE next_at IS NULL GROUP BY hook_id) l"),
			 11);
	await_h_sql("DELETE FROM hook WHERE url = 'https://large.test/'");
	await_h_sql("DELETE FROM hook_delivery");
}

/* Receivers' addresses are secrets themselves. */
H_TEST(webhook_changes_create_no_events)
{
	struct hook_place all = {owner.account_id, 0}, one = {owner.account_id, package};
	struct arena *a = arena_new();
	struct hook_message m;

	await_hook(&all, "https://all.test/", "*", HOOK_GITHUB);
	await_hook(&one, "https://one.test/a-long-secret", "package", HOOK_GITHUB);
	await_read();
	assert_false(await_next(a, &m));
	assert_int_equal(await_h_int("SELECT count(*) FROM audit WHERE detail::text LIKE "
				     "'%a-long-secret%'"),
			 0);
	arena_free(a);
}

/* Webhooks do not lead to storage daemons, nor to PostgreSQL. */
H_TEST(addresses_of_the_registry_are_known)
{
	await_h_sql("INSERT INTO node (uuid, name, zone, control, bulk) VALUES "
		    "(gen_random_uuid(), 'near', 'z', '203.0.113.8:1', '[2001:db8::8]:2'), "
		    "(gen_random_uuid(), 'far', 'z', '[::ffff:203.0.113.9]:1', 'x:2')");
	assert_int_equal(await_h_int("SELECT count(*) FROM unnest('{203.0.113.8, 2001:db8::8, "
				     "203.0.113.9}'::text[]) a WHERE a = ANY "
				     "(string_to_array(registry_addresses(), ' '))"),
			 3);
	await_h_sql("DELETE FROM node WHERE name IN ('near', 'far')");
}

H_TEST(webhooks_per_account_are_limited)
{
	struct hook_place place = {owner.account_id, package};
	json_t *h = json_pack("{s:[s], s:b, s:s, s:{s:s}}", "events", "package", "active",
			      false, "origin", "https://registry.test", "config", "url",
			      "https://more.test/");
	struct arena *a = arena_new();
	int64_t id;

	await_h_sql(
		"INSERT INTO hook (account_id, package_id, url, secret, events, format, form, "
		"insecure, active, origin, since) SELECT h.account_id, p.id, 'x', '', "
		"h.events, 1, false, false, false, '', 0 FROM hook h, package p, "
		"generate_series(1, 200) WHERE h.url = 'https://all.test/' AND p.name = "
		"'other'");
	assert_int_equal(await_hook_set(h_db, a, &owner, &place, h, NULL, &id), ERR_CONFLICT);
	/* they can no longer be deleted there */
	await_h_sql("UPDATE package SET deleted_at = now() WHERE name = 'other'");
	assert_int_equal(await_hook_set(h_db, a, &owner, &place, h, NULL, &id), 0);
	await_h_sql("UPDATE package SET deleted_at = NULL WHERE name = 'other'");
	await_h_sql("DELETE FROM hook WHERE url = 'x'");
	json_object_set_new(h, "id", json_integer(id));
	assert_int_equal(await_hook_set(h_db, a, &owner, &place, h, NULL, &id), 0);
	json_decref(h);
	arena_free(a);
}

/* A receiver that has trouble of its own for an hour gets it afterwards. */
H_TEST(server_errors_are_retried_longer_than_rejections)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_h_sql("DELETE FROM hook");
	await_hook(&(struct hook_place){owner.account_id, 0}, "https://harbor.test/", "package",
		   HOOK_HARBOR);
	await_push("app", "{both}", NULL);
	await_note("manifest.push", "{both}", "[\"one\", \"two\"]");
	await_read();
	for (int i = 0; i < 9; i++) {
		assert_true(await_next(a, &m));
		assert_non_null(strstr(m.payload, ":one\""));
		await_respond(&m, 500);
		await_time_passes();
	}
	assert_true(await_next(a, &m));
	await_respond(&m, 200);
	assert_true(await_next(a, &m)); /* of each tag a message of its own */
	assert_non_null(strstr(m.payload, ":two\""));
	assert_null(strstr(m.payload, ":one\""));
	await_respond(&m, 200);
	arena_free(a);
}

H_TEST(package_change_events_and_harbor_format)
{
	struct hook_place registry = {0, 0};
	struct arena *a = arena_new();
	struct hook_message m;
	int64_t harbor, changes;

	await_h_sql("DELETE FROM hook");
	await_h_sql("UPDATE account SET site_admin = true WHERE kind = 1");
	harbor = await_hook(&registry, "https://harbor.test/", "package", HOOK_HARBOR);
	changes = await_hook(&registry, "https://changes.test/", "package_change", HOOK_GITHUB);
	assert_int_equal(await_hook_delete(h_db, &owner, 0), 0);
	await_push("app", "{7}", "harbor");
	assert_int_equal(await_package_delete(h_db, &owner, package, false), 0);
	await_read();
	for (int i = 0; i < 2; i++) {
		assert_true(await_next(a, &m));
		if (m.hook_id == harbor)
			assert_non_null(strstr(m.payload, "\"PUSH_ARTIFACT\""));
		else
			assert_non_null(strstr(m.payload, "\"package.delete\""));
		assert_true(m.hook_id == harbor || m.hook_id == changes);
		await_respond(&m, 200);
	}
	assert_false(await_next(a, &m));
	arena_free(a);
}

/* An organization's has no package. */
H_TEST(quota_warning_creates_an_event)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_h_sql("DELETE FROM hook");
	await_hook(&(struct hook_place){owner.account_id, 0}, "https://quota.test/", "quota",
		   HOOK_GITHUB);
	await_h_sql("INSERT INTO audit (action, namespace_id, detail) SELECT "
		    "'user.quota_warned', id, '{\"used_size\": 7}' FROM account "
		    "WHERE login = 'owner'");
	await_read();
	assert_true(await_next(a, &m));
	assert_string_equal(m.event, "quota");
	assert_non_null(strstr(m.payload, "{\"used_size\": 7}"));
	await_respond(&m, 200);
	arena_free(a);
}

/* Runs two keepers' rounds a minute later, and checks that they record one such heartbeat. */
static void await_heartbeat(struct arena *a, const char *severity, const char *condition)
{
	json_t *list =
		json_pack("{s[{ss ss}]}", "problems", "code", "disk", "severity", severity);

	await_h_sql("UPDATE hook_delivery SET created_at = now() - interval '1 minute'");
	assert_false(await_next(a, &(struct hook_message){})); /* none is sent late */
	for (int keeper = 0; keeper < 2; keeper++)
		assert_int_equal(await_hooks_heartbeat(h_db, list), 0);
	assert_int_equal(
		await_h_int(arena_printf(a,
					 "SELECT count(*) FROM hook_delivery WHERE %s "
					 "AND created_at > now() - interval '1 minute'",
					 condition)),
		1);
	json_decref(list);
}

H_TEST(heartbeat_requires_a_healthy_original)
{
	struct arena *a = arena_new();
	struct hook_message m;

	await_h_sql("DELETE FROM hook");
	await_h_sql("UPDATE registry_mode SET maintenance = true, read_only = true");
	await_hook(&(struct hook_place){}, "https://a.test/", "package", HOOK_GITHUB);
	await_h_sql("UPDATE hook SET service = 'heartbeat', creator_id = NULL, "
		    "database_identity = database_identity()");
	await_push("app", "{9}", "no-heartbeat");
	await_read();
	await_heartbeat(a, "warning", "answer ~ 'maintenance mode'");
	await_h_sql("UPDATE registry_mode SET maintenance = false");
	await_heartbeat(a, "critical", "answer ~ 'critical problem disk'");
	await_h_sql("INSERT INTO problem_report VALUES ('g/1', 'pushes_failing', '{}')");
	await_heartbeat(a, "warning", "answer ~ 'served none since'");
	await_h_sql("UPDATE problem_report SET reported_at = now() - interval '6 minutes'");
	await_heartbeat(a, "warning", "next_at IS NOT NULL");
	await_h_sql("UPDATE problem_report SET reported_at = now()");
	await_heartbeat(a, "warning", "next_at IS NOT NULL");
	await_h_sql("DELETE FROM problem_report");
	assert_true(await_next(a, &m));
	await_respond(&m, 503);
	await_h_sql("UPDATE hook SET database_identity = 'the original'");
	await_heartbeat(a, "warning", "answer ~ 'restored'");
	assert_int_equal(await_hook_ping(h_db, &owner, m.hook_id, "url", false), 0);
	assert_true(await_next(a, &m));
	await_respond(&m, 200);
	await_heartbeat(a, "warning", "next_at IS NOT NULL");
	arena_free(a);
}

#define AGE_FAILURES(time) "UPDATE problem_object SET since = now() - interval '" time "'"

H_TEST(heartbeat_stops_while_no_webhook_can_report_problems)
{
	struct arena *a = arena_new();
	struct hook_message m;

	for (int i = 0; i < 2; i++)
		await_hook(&(struct hook_place){}, "https://b.test/", "problem", HOOK_GITHUB);
	await_h_sql("UPDATE hook SET creator_id = NULL, failures = 3 WHERE service IS NULL");
	await_h_sql("INSERT INTO problem_object (account_id, code, object) "
		    "SELECT 0, 'webhook_failing', id FROM hook WHERE service IS NULL");
	await_h_sql(AGE_FAILURES("29 minutes"));
	await_heartbeat(a, "warning", "next_at IS NOT NULL");
	await_h_sql(AGE_FAILURES("31 minutes"));
	await_heartbeat(a, "warning", "answer ~ 'failing or disabled'");
	await_h_sql("UPDATE problem_object SET dismissed = true");
	await_heartbeat(a, "warning", "next_at IS NOT NULL");
	await_h_sql("UPDATE problem_object SET dismissed = false");
	await_heartbeat(a, "warning", "answer ~ 'failing or disabled'");

	/* Each gets one ping. One receiver has recovered, and gets the abandoned message. */
	await_h_sql(
		"WITH d AS (INSERT INTO hook_delivery (hook_id, package_id, event, payload, "
		"next_at, status, sent_at) SELECT id, 0, 'problem', '{}', NULL, 400, now() "
		"FROM hook WHERE service IS NULL RETURNING *) "
		"INSERT INTO hook_problem (hook_id, code, problem, messages, delivery_id) "
		"SELECT hook_id, 'disk', '{}', 1, id FROM d");
	assert_int_equal(await_hooks_check(h_db), 0);
	assert_false(await_next(a, &m));
	await_h_sql("UPDATE hook_delivery SET sent_at = now() - interval '5 minutes'");
	for (int keeper = 0; keeper < 2; keeper++)
		assert_int_equal(await_hooks_check(h_db), 0);
	for (int i = 0; i < 3; i++) {
		assert_true(await_next(a, &m));
		assert_string_equal(m.event, i < 2 ? "ping" : "problem");
		await_respond(&m, i == 0 ? 400 : 200);
	}
	assert_false(await_next(a, &m));
	await_heartbeat(a, "warning", "next_at IS NOT NULL");

	/* A single failed ping is repeated too. */
	await_h_sql("DELETE FROM problem_object");
	await_h_sql("DELETE FROM hook_delivery");
	await_h_sql("UPDATE hook SET failures = 1, rests_until = now() WHERE failures > 0");
	assert_int_equal(await_hooks_check(h_db), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_delivery WHERE event = 'ping'"),
			 1);
	arena_free(a);
}

H_TEST(retry_after_lengthens_the_back_off_within_a_limit)
{
	static const struct {
		int status;
		int64_t asked, rest;
	} cases[] = {{429, 120, 120}, {503, INT64_MAX, 3600}, {429, 1, 10}, {200, 120, 0}};
	struct arena *a = arena_new();
	struct hook_message m;

	for (size_t i = 0; i < countof(cases); i++) {
		struct hook_response response = {cases[i].status, 0, "{}", "", cases[i].asked};

		await_h_sql("DELETE FROM hook");
		await_hook(&(struct hook_place){owner.account_id, 0}, "https://a.test/",
			   "package", HOOK_GITHUB);
		await_push("app", "{10}", arena_printf(a, "retry-%zu", i));
		await_read();
		assert_true(await_next(a, &m));
		assert_int_equal(await_hook_sent(h_db, m.id, &response), 0);
		assert_int_equal(
			await_h_int(
				"SELECT extract(epoch FROM least(h.look_at, h.rests_until, "
				"d.next_at) - d.sent_at)::int FROM hook h, hook_delivery d"),
			cases[i].rest);
	}
	arena_free(a);
}

H_TEST(webhooks_follow_a_new_public_url)
{
	static const struct {
		const char *gateways, *origin;
	} steps[] = {
		{"https://a", "https://registry.test"}, /* the upgrade is no change */
		{"https://a,https://b", "https://registry.test"},
		{"https://b/,https://b/", "https://b"},
		{"\"\"", "https://b"},
		{"https://c/***", "https://b"},
		{"https://c", "https://c"},
	};
	struct arena *a = arena_new();
	struct hook_message m;

	await_h_sql("UPDATE hook_place SET public_url = NULL");
	for (size_t i = 0; i < countof(steps); i++) {
		await_h_sql("TRUNCATE secret_process, process_settings");
		await_h_sql(arena_printf(
			a,
			"WITH g AS (SELECT * FROM unnest('{%s}'::text[]) "
			"WITH ORDINALITY u (url, n)), "
			"s AS (INSERT INTO process_settings "
			"SELECT n, jsonb_build_object('gateway.public_url', url) FROM g) "
			"INSERT INTO secret_process (instance, name, keeper, label, seen_at) "
			"SELECT n, '', false, n, 'infinity' FROM g",
			steps[i].gateways));
		await_push("app", "{11}", arena_printf(a, "moved-%zu", i));
		await_read();
		assert_true(await_next(a, &m));
		assert_non_null(
			strstr(m.payload, arena_printf(a, "\"%s/help", steps[i].origin)));
		await_respond(&m, 200);
	}
	arena_free(a);
}

static int64_t await_logged(const char *status, const char *condition)
{
	struct arena *a = arena_new();
	int64_t n = await_h_int(arena_printf(
		a,
		"SELECT count(*) FROM hook h, hook_log_page(h.id, 1e18::bigint, 5000, %s, "
		"NULL, NULL) e WHERE %s",
		status, condition));

	arena_free(a);
	return n;
}

static void await_redeliver_first(void)
{
	assert_int_equal(await_hook_redeliver(h_db, &owner, await_h_int("SELECT id FROM hook"),
					      await_h_int("SELECT min(id) FROM hook_delivery")),
			 0);
}

H_TEST(log_keeps_attempts_and_a_redelivery_ends_the_retries)
{
	struct arena *a = arena_new();
	struct hook_message m, again;

	await_h_sql("DELETE FROM hook");
	await_hook(&(struct hook_place){owner.account_id, 0}, "https://log.test/", "package",
		   HOOK_GITHUB);
	await_push("app", "{logged}", "logged");
	await_read();
	for (int status = 400; status <= 401; status++) {
		assert_true(await_next(a, &m));
		await_respond(&m, status);
		await_time_passes();
	}
	assert_int_equal(await_logged("'failure'", "e.status = 399 + e.tries"), 2);
	assert_int_equal(await_logged("NULL", "e.status = 400 AND e.next_at IS NULL AND e.id = "
					      "(SELECT id FROM hook_delivery)"),
			 1);
	for (int status = 400; status >= 200; status -= 200) {
		assert_int_equal(await_logged("'pending'", "e.status = 401"), 1);
		await_redeliver_first();
		await_time_passes();
		assert_true(await_next(a, &again)); /* although the retry is due too */
		assert_true(again.id != m.id);
		await_respond(&again, status);
	}
	await_time_passes();
	assert_false(await_next(a, &again));
	assert_int_equal(await_logged("'failure'", "e.next_at IS NULL"), 3);
	assert_int_equal(await_logged("'success'", "e.redelivery"), 1);

	assert_int_equal(await_h_int("SELECT count(hook_sent(d.id, 503, 1, '{}', repeat('x', "
				     "3000))) FROM hook_delivery d, generate_series(1, 1010) "
				     "WHERE NOT d.redelivery"),
			 1010);
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_attempt"), 1000);
	assert_int_equal(await_h_int("SELECT max(length(answer)) FROM hook_attempt"), 2000);
	await_h_sql("DELETE FROM hook");
	assert_int_equal(await_h_int("SELECT count(*) FROM hook_attempt"), 0);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_tag_is_one_event),
		cmocka_unit_test(a_late_transaction_is_not_lost),
		cmocka_unit_test(transactions_without_audit_rows_do_not_delay_events),
		cmocka_unit_test(messages_are_sent_while_others_are_written),
		cmocka_unit_test(failed_deliveries_are_retried_in_order),
		cmocka_unit_test(blocked_deliveries_are_not_rescanned),
		cmocka_unit_test(rejected_delivery_is_dropped_after_four_attempts),
		cmocka_unit_test(one_owner_cannot_occupy_all_senders),
		cmocka_unit_test(shared_receiver_gets_limited_concurrency),
		cmocka_unit_test(ping_detects_a_recovered_receiver),
		cmocka_unit_test(restored_tag_is_delivered),
		cmocka_unit_test(suspended_account_gets_no_deliveries),
		cmocka_unit_test(a_push_with_many_tags_and_a_large_manifest),
		cmocka_unit_test(queue_length_is_limited),
		cmocka_unit_test(log_of_one_owner_is_limited_in_bytes),
		cmocka_unit_test(webhook_changes_create_no_events),
		cmocka_unit_test(addresses_of_the_registry_are_known),
		cmocka_unit_test(webhooks_per_account_are_limited),
		cmocka_unit_test(server_errors_are_retried_longer_than_rejections),
		cmocka_unit_test(package_change_events_and_harbor_format),
		cmocka_unit_test(quota_warning_creates_an_event),
		cmocka_unit_test(heartbeat_requires_a_healthy_original),
		cmocka_unit_test(heartbeat_stops_while_no_webhook_can_report_problems),
		cmocka_unit_test(retry_after_lengthens_the_back_off_within_a_limit),
		cmocka_unit_test(webhooks_follow_a_new_public_url),
		cmocka_unit_test(log_keeps_attempts_and_a_redelivery_ends_the_retries),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
