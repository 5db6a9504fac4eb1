/* The authorization cache: how statements check it, and every change that makes it stale. */
#include <stdlib.h>
#include <string.h>

#include "metadb/cluster/collect.h"
#include "metadb/core/pg_tx.h"
#include "metadb/credentials/tokens.h"
#include "metadb/registry/auth_cache.h"
#include "metadb/registry/deletes.h"
#include "metadb/registry/manifests.h"
#include "tests/db/harness.h"

static struct actor bob;
static struct credential secret; /* bob's */
static int64_t acme;
static int64_t app;

/* acme/app, to which bob may push, as a member of acme and by a grant and a team. */
H_TEST(makes_a_world)
{
	struct token_new wanted = {.kind = TOKEN_PERSONAL, .scopes = SCOPE_WRITE_PACKAGES};
	struct arena *a = arena_new();
	char text[TOKEN_TEXT_LEN + 1];
	struct account org;
	int64_t token;

	await_h_user("alice");
	bob.account_id = wanted.account_id = await_h_user("bob");
	assert_int_equal(await_token_create(h_db, NULL, &wanted, text, &token), 0);
	bob.token_id = token;
	secret.form = CREDENTIAL_HASH;
	token_hash(text, strlen(text), secret.hash);
	assert_int_equal(await_token_create(h_db, NULL, &wanted, text, &token), 0);
	assert_int_equal(await_organization_create(h_db, a, NULL, "acme", NULL, "alice", &org),
			 0);
	acme = org.id;
	assert_int_equal(
		await_membership_set(h_db, NULL, acme, bob.account_id, MEMBERSHIP_MEMBER), 0);
	await_h_repository(acme, "web");
	await_h_sql("INSERT INTO package (namespace_id, name, publisher_id, published_at) "
		    "SELECT o.id, n, p.id, now() FROM account o, account p, "
		    "(VALUES ('app'), ('other')) AS v(n) "
		    "WHERE o.login = 'acme' AND p.login = 'alice'");
	await_h_sql("INSERT INTO package_grant (package_id, account_id, role) "
		    "SELECT p.id, a.id, 2 FROM package p, account a WHERE a.login = 'bob'");
	await_h_sql("INSERT INTO team (organization_id, slug, name) SELECT id, 'core', 'Core' "
		    "FROM account WHERE login = 'acme'");
	await_h_sql("INSERT INTO team_path SELECT id, id, 0 FROM team");
	await_h_sql("INSERT INTO team_member (team_id, account_id) SELECT t.id, a.id "
		    "FROM team t, account a WHERE a.login = 'bob'");
	app = await_h_int("SELECT id FROM package WHERE name = 'app'");
	arena_free(a);
	auth_cache_setup(1 << 20);
}

static struct auth_snapshot cached(const struct authorization *looked_up)
{
	struct authorization recalled;
	struct auth_snapshot snapshot;

	auth_cache_put(&secret, "acme", "app", looked_up);
	assert_true(auth_cache_get(&secret, "acme", "app", &recalled, &snapshot));
	assert_int_equal(recalled.package_id, app);
	assert_int_equal(recalled.namespace_id, acme);
	assert_int_equal(recalled.permissions.role, looked_up->permissions.role);
	assert_int_equal(recalled.caller.account_id, bob.account_id);
	assert_string_equal(recalled.caller.login, "bob");
	return snapshot;
}

/* Bob's rights, looked up and cached; for an hour, in which this program may stand still. */
static struct auth_snapshot await_snapshot(void)
{
	struct authorization looked_up;
	struct auth_snapshot snapshot;

	assert_int_equal(await_authorize(h_db, &secret, "acme", "app", NULL, &looked_up), 0);
	snapshot = cached(&looked_up);
	snapshot.until += 3600;
	return snapshot;
}

static int await_start(const struct auth_snapshot *snapshot, struct upload *u)
{
	struct package_target target = {.namespace_id = acme,
					.name = "app",
					.package_id = app,
					.published = true,
					.snapshot = snapshot};

	return await_upload_start(h_db, &bob, &target, DIGEST_SHA256, u);
}

static int await_check(const struct auth_snapshot *snapshot, struct content_lookup *content)
{
	struct authorization found = {.package_id = app};

	return await_auth_unchanged(h_db, snapshot, &found, content);
}

H_TEST(a_snapshot_holds_while_nothing_changes)
{
	struct auth_snapshot snapshot = await_snapshot();
	struct authorization z;
	struct upload u[3], loaded;

	for (int i = 0; i < 3; i++) {
		assert_int_equal(await_start(&snapshot, &u[i]), 0);
		assert_int_equal(await_upload_load(h_db, u[i].id, app, bob.account_id, &loaded),
				 0);
		assert_memory_equal(&loaded, &u[i], sizeof(loaded));
		assert_true(auth_cache_get(&secret, "acme", "app", &z, &snapshot));
		assert_true(snapshot.adopted); /* from the first one on */
		snapshot.until += 3600;
	}
	assert_int_equal(await_h_int("SELECT count(DISTINCT (account_id, token_id, package_id, "
				     "algorithm, expires_at > now() + interval '1 day')) "
				     "FROM upload"),
			 1);
	await_h_sql("DELETE FROM upload");
}

/* What is done, and what undoes it; does it matter to his rights on acme/app? */
static const struct {
	const char *what, *undo;
	bool matters;
} change[] = {
	{"UPDATE token SET last_used_at = now()", NULL, false},
	{"UPDATE token SET expires_at = now() + interval '1 day' WHERE hint = ''", NULL, false},
	{"UPDATE token SET revoked_at = now() WHERE id <> MINE",
	 "UPDATE token SET revoked_at = NULL WHERE id <> MINE", false},
	{"UPDATE token SET revoked_at = now() WHERE id = MINE",
	 "UPDATE token SET revoked_at = NULL WHERE id = MINE", true},
	{"UPDATE token SET scopes = 0 WHERE id = MINE",
	 "UPDATE token SET scopes = 6 WHERE id = MINE", true},
	{"UPDATE token SET expires_at = now() + interval '1 day' WHERE id = MINE",
	 "UPDATE token SET expires_at = NULL WHERE id = MINE", true},
	{"UPDATE token SET limited = true WHERE id = MINE",
	 "UPDATE token SET limited = false WHERE id = MINE", true},
	{"UPDATE account SET name = 'Bob' WHERE login = 'bob'", NULL, false},
	{"UPDATE account SET suspended_at = now() WHERE login = 'bob'",
	 "UPDATE account SET suspended_at = NULL WHERE login = 'bob'", true},
	{"UPDATE account SET site_admin = true WHERE login = 'bob'",
	 "UPDATE account SET site_admin = false WHERE login = 'bob'", true},
	{"UPDATE account SET login = 'rob' WHERE login = 'bob'",
	 "UPDATE account SET login = 'bob' WHERE login = 'rob'", true},
	{"UPDATE account SET deleted_at = now() WHERE login = 'acme'",
	 "UPDATE account SET deleted_at = NULL WHERE login = 'acme'", true},
	{"UPDATE account SET creators = 0 WHERE login = 'acme'",
	 "UPDATE account SET creators = 1 WHERE login = 'acme'", true},
	{"UPDATE account SET sso_required = true WHERE login = 'acme'",
	 "UPDATE account SET sso_required = false WHERE login = 'acme'", true},
	{"UPDATE account SET base_role = 3 WHERE login = 'acme'",
	 "UPDATE account SET base_role = 0 WHERE login = 'acme'", true},
	{"DELETE FROM membership WHERE account_id = BOB",
	 "INSERT INTO membership (organization_id, account_id, role) "
	 "SELECT id, BOB, 1 FROM account WHERE login = 'acme'",
	 true},
	{"DELETE FROM team_member",
	 "INSERT INTO team_member (team_id, account_id) "
	 "SELECT id, BOB FROM team",
	 true},
	{"DELETE FROM team_path", "INSERT INTO team_path SELECT id, id, 0 FROM team", true},
	{"UPDATE package SET description = 'new' WHERE id = APP", NULL, false},
	{"UPDATE package SET visibility = 2 WHERE id = OTHER", NULL, false},
	{"UPDATE package SET visibility = 2 WHERE id = APP",
	 "UPDATE package SET visibility = 0 WHERE id = APP", true},
	{"UPDATE package SET name = 'new' WHERE id = APP",
	 "UPDATE package SET name = 'app' WHERE id = APP", true},
	{"UPDATE package SET inherits = true WHERE id = APP",
	 "UPDATE package SET inherits = false WHERE id = APP", true},
	{"UPDATE package SET repository_id = (SELECT max(id) FROM repository), linked_by = 1 "
	 "WHERE id = APP",
	 "UPDATE package SET repository_id = NULL, linked_by = NULL WHERE id = APP", true},
	{"UPDATE package SET deleted_at = now() WHERE id = APP",
	 "UPDATE package SET deleted_at = NULL WHERE id = APP", true},
	{"UPDATE package_grant SET role = 1 WHERE package_id = OTHER", NULL, false},
	{"DELETE FROM package_grant WHERE package_id = OTHER", NULL, false},
	{"UPDATE package_grant SET role = 3 WHERE package_id = APP", NULL, true},
	{"DELETE FROM package_grant WHERE package_id = APP",
	 "INSERT INTO package_grant (package_id, account_id, role) VALUES (APP, BOB, 2)", true},
	{"INSERT INTO package_team (package_id, team_id, role) SELECT APP, id, 1 FROM team",
	 "DELETE FROM package_team", true},
	{"INSERT INTO package_role (organization_id, team_id, role, pattern) "
	 "SELECT organization_id, id, 1, '*' FROM team",
	 "DELETE FROM package_role", true},
	{"INSERT INTO package_actions (package_id, repository_id, role) "
	 "SELECT APP, max(id), 1 FROM repository",
	 "DELETE FROM package_actions", true},
	{"INSERT INTO package_codespace (package_id, repository_id) "
	 "SELECT APP, max(id) FROM repository",
	 "DELETE FROM package_codespace", true},
	{"UPDATE repository SET description = 'new'", NULL, false},
	{"UPDATE repository SET deleted_at = now()", "UPDATE repository SET deleted_at = NULL",
	 true},
	{"INSERT INTO repository_grant (repository_id, account_id, role) "
	 "SELECT max(id), BOB, 1 FROM repository",
	 "DELETE FROM repository_grant", true},
	{"INSERT INTO repository_team (repository_id, team_id, role) "
	 "SELECT r.id, t.id, 1 FROM repository r, team t",
	 "DELETE FROM repository_team", true},
	{"DELETE FROM token_sso", "INSERT INTO token_sso SELECT MINE, id FROM account", false},
	{"DELETE FROM token_sso", NULL, true},
	{"INSERT INTO account_identity (subject, account_id) VALUES ('s', BOB)", NULL, true},
	{"DELETE FROM account_identity", NULL, true},
	{"INSERT INTO account_block VALUES (BOB, 'provider_refused')",
	 "DELETE FROM account_block", true},
	{"UPDATE issuer SET enabled = false", NULL, true},
	{"DELETE FROM session", NULL, false},
	{"UPDATE sign_in_policy SET max_sign_in_age = NULL", NULL, true},
	{"UPDATE account SET max_token_lifetime = 86400",
	 "UPDATE account SET max_token_lifetime = NULL", true},
	{"UPDATE registry_mode SET read_only = read_only", NULL, true},
	{"UPDATE cluster SET gens_since = gens_since", NULL, false},
	{"UPDATE cluster SET behind = true", "UPDATE cluster SET behind = false", true},
	{"INSERT INTO account (kind, login) VALUES (1, 'new')", NULL, false},
	{"INSERT INTO team_member (team_id, account_id) SELECT t.id, a.id "
	 "FROM team t, account a WHERE a.login = 'new'",
	 NULL, false},
	{"UPDATE team_member SET role = role", NULL, false},
	{"UPDATE account SET site_admin = true WHERE login = 'new'", NULL, false},
	{"UPDATE token SET creator_id = (SELECT max(id) FROM account) WHERE id = MINE", NULL,
	 true},
	{"UPDATE account SET site_admin = false WHERE login = 'new'",
	 "UPDATE token SET creator_id = NULL", true},
	{"DELETE FROM team_member", NULL, true},
	{"DELETE FROM team", NULL, true},
};

/* With MINE, BOB, APP and OTHER for the ids. */
static const char *filled(struct arena *a, const char *sql)
{
	const struct {
		const char *word;
		int64_t id;
	} ids[] = {
		{"MINE", bob.token_id},
		{"BOB", bob.account_id},
		{"APP", app},
		{"OTHER", app + 1},
	};

	for (size_t i = 0; i < countof(ids); i++) {
		const char *at;

		while ((at = strstr(sql, ids[i].word)) != NULL)
			sql = arena_printf(a, "%.*s%lld%s", (int)(at - sql), sql,
					   (long long)ids[i].id, at + strlen(ids[i].word));
	}
	return sql;
}

H_TEST(each_change_of_rights_is_seen)
{
	struct arena *a = arena_new();
	struct auth_snapshot snapshot;
	struct upload u;

	for (size_t i = 0; i < countof(change); i++) {
		int rc;

		snapshot = await_snapshot();
		await_h_sql(filled(a, change[i].what));
		rc = await_start(&snapshot, &u);
		if (rc != (change[i].matters ? ERR_STALE_RIGHTS : 0))
			fail_msg("%s: %s", change[i].what, err_text(rc));
		assert_int_equal(await_check(&snapshot, NULL), rc);
		if (change[i].undo != NULL)
			await_h_sql(filled(a, change[i].undo));
	}
	arena_free(a);
}

/*
 * All tables that the lookup reads, whatever functions it calls, tell of their changes; but for
 * those of which schema/triggers.sql says why not. directory_suspension gives only a reason.
 */
H_TEST(no_table_of_the_rights_is_forgotten)
{
	static const char reads[] =
		"WITH RECURSIVE used AS ("
		"SELECT oid, prosrc FROM pg_proc WHERE proname = 'permissions_of' UNION "
		"SELECT p.oid, p.prosrc FROM used u JOIN pg_proc p "
		"ON p.pronamespace = 'public'::regnamespace "
		"AND u.prosrc ~ ('\\m' || p.proname || '\\M\\s*\\(')), "
		"read AS (SELECT c.oid, c.relname FROM pg_class c WHERE c.relkind = 'r' "
		"AND c.relnamespace = 'public'::regnamespace AND EXISTS (SELECT FROM used u "
		"WHERE u.prosrc ~ ('\\m(FROM|JOIN)\\s+' || c.relname || '\\M')) "
		"AND c.relname NOT IN ('upload', 'account_alias', "
		"'package_alias', 'directory_suspension')) ";
	char sql[2048];

	snprintf(sql, sizeof(sql), "%sSELECT count(*) FROM read", reads);
	assert_int_equal(await_h_int(sql), 25);
	snprintf(sql, sizeof(sql),
		 "%sSELECT count(*) FROM read r WHERE NOT EXISTS (SELECT FROM pg_trigger t "
		 "WHERE t.tgrelid = r.oid AND t.tgname = 'rights_changed')",
		 reads);
	assert_int_equal(await_h_int(sql), 0);
}

/* It counts when a change is committed, not when it was made. */
H_TEST(a_change_under_way_is_seen_when_it_is_over)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	struct auth_snapshot snapshot;
	struct upload u;

	assert_int_equal(await_pg_begin(tx), 0);
	pg_tx_add(tx, "UPDATE package_grant SET role = 2");
	assert_int_equal(await_pg_tx(tx), 0);
	snapshot = await_snapshot();
	assert_int_equal(await_start(&snapshot, &u), 0);
	assert_int_equal(await_pg_commit(tx), 0);
	assert_int_equal(await_start(&snapshot, &u), ERR_STALE_RIGHTS);
	snapshot = await_snapshot();
	assert_int_equal(await_start(&snapshot, &u), 0);
	await_h_sql("DO $$ BEGIN UPDATE package_grant SET role = 3; RAISE 'no'; "
		    "EXCEPTION WHEN OTHERS THEN NULL; END $$");
	assert_int_equal(await_start(&snapshot, &u), 0);
	arena_free(a);
}

H_TEST(nothing_is_written_with_stale_rights)
{
	struct auth_snapshot snapshot = await_snapshot();
	struct upload_chunk chunk = h_chunk("bytes");
	struct digest digest = h_digest("bytes");
	struct arena *a = arena_new();
	struct upload_commit done;
	struct upload u, loaded;
	struct manifest_new m = {
		.target = {.namespace_id = acme,
			   .name = "app",
			   .package_id = app,
			   .published = true,
			   .snapshot = &snapshot},
		.digest = h_digest("{}"),
		.bytes = {"{}", 2},
		.media_type = MEDIA_OCI_MANIFEST,
		.kind = MANIFEST_IMAGE,
		.config = &digest,
		.blobs = &digest,
		.blobs_count = 1,
	};
	struct manifest_put put;

	assert_int_equal(await_start(&snapshot, &u), 0);
	await_h_sql("UPDATE package_grant SET role = 2");
	assert_int_equal(await_upload_append(h_db, &u, &chunk, 1, "s", 1, &snapshot),
			 ERR_STALE_RIGHTS);
	assert_int_equal(u.version, 0);
	assert_int_equal(
		await_upload_commit(h_db, &bob, &u, &chunk, 1, &digest, &snapshot, &done),
		ERR_STALE_RIGHTS);
	assert_int_equal(await_upload_load(h_db, u.id, app, bob.account_id, &loaded), 0);
	assert_int_equal(loaded.version, 0);
	assert_int_equal(await_manifest_put(h_db, a, &bob, &m, &put), ERR_STALE_RIGHTS);
	assert_int_equal(await_h_int("SELECT count(*) FROM chunk"), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM manifest"), 0);

	snapshot = await_snapshot();
	assert_int_equal(await_upload_append(h_db, &u, &chunk, 1, "s", 1, &snapshot), 0);
	assert_int_equal(
		await_upload_commit(h_db, &bob, &u, NULL, 0, &digest, &snapshot, &done), 0);
	assert_int_equal(await_manifest_put(h_db, a, &bob, &m, &put), 0);
	assert_true(put.created);
	/* Its publisher's grant and the like are changes: of this package alone. */
	arena_free(a);
}

struct question {
	struct auth_snapshot snapshot;
	int rc;
};

static void on_question(void *arg)
{
	struct question *q = arg;

	q->rc = await_check(&q->snapshot, NULL);
}

/* One statement answers all, each for itself. */
H_TEST(many_ask_at_once_whether_rights_have_changed)
{
	enum { COUNT = 20 };
	struct question q[COUNT];
	struct auth_snapshot before = await_snapshot(), after;

	await_h_sql("UPDATE package_grant SET role = 2");
	after = await_snapshot();
	for (int i = 0; i < COUNT; i++)
		q[i].snapshot = i % 3 ? after : before;
	q[5].snapshot = await_snapshot();
	q[5].snapshot.until = 1;
	q[7].snapshot.read.epoch ^= 2;
	await_h_all(on_question, q, sizeof(q[0]), COUNT);
	for (int i = 0; i < COUNT; i++)
		assert_int_equal(q[i].rc,
				 i % 3 == 0 || i == 5 || i == 7 ? ERR_STALE_RIGHTS : 0);
}

/* Blobs that a package has are remembered along with the rights on it, until one goes. */
H_TEST(a_blob_that_is_gone_is_a_change)
{
	struct upload_chunk chunk = h_chunk("remembered");
	struct digest d = h_digest("remembered");
	struct auth_snapshot snapshot, again;
	struct upload_commit done;
	struct digest needed_by;
	struct arena *a = arena_new();
	struct content_lookup c = {.kind = CONTENT_BLOB,
				   .arena = a,
				   .ref.digest = d,
				   .blob_bytes = {"remembered", 10}};
	struct upload u;

	for (int collected = 0; collected < 2; collected++) {
		snapshot = await_snapshot();
		assert_int_equal(await_start(&snapshot, &u), 0);
		assert_int_equal(
			await_upload_commit(h_db, &bob, &u, &chunk, 1, &d, NULL, &done), 0);
		for (int remembered = 0; remembered < 2; remembered++) {
			assert_int_equal(await_check(&snapshot, &c), 0);
			assert_int_equal(c.rc, 0);
			assert_int_equal(c.blob.gen == 0, remembered);
		}
		if (collected) {
			await_h_sql("UPDATE package_blob SET protect_until = now(), "
				    "review_at = now()");
			assert_true(await_h_int("SELECT gone FROM links_collect(100)") > 0);
		} else {
			assert_int_equal(await_link_delete(h_db, &bob, app, &d, &needed_by), 0);
		}
		assert_int_equal(await_check(&snapshot, NULL), ERR_STALE_RIGHTS);
		again = await_snapshot();
		assert_int_equal(await_check(&again, &c), 0);
		assert_int_equal(c.rc, ERR_NOT_FOUND);
	}
	arena_free(a);
}

/* Several chunks, or one with a missing replica, are recorded by another function. */
H_TEST(many_chunks_check_the_rights_as_well)
{
	struct auth_snapshot snapshot = await_snapshot();
	struct upload_chunk chunk[2] = {h_chunk("one"), h_chunk("two")};
	struct upload u;

	assert_int_equal(await_start(&snapshot, &u), 0);
	assert_int_equal(await_upload_append(h_db, &u, chunk, 2, "s", 1, &snapshot), 0);
	await_h_sql("UPDATE package_grant SET role = 2");
	assert_int_equal(await_upload_append(h_db, &u, chunk, 2, "s", 1, &snapshot),
			 ERR_STALE_RIGHTS);
	assert_int_equal(u.version, 1);
}

static bool recalls(const char *namespace, const char *name)
{
	struct authorization z;
	struct auth_snapshot snapshot;

	assert_int_equal(await_authorize(h_db, &secret, namespace, name, NULL, &z), 0);
	auth_cache_put(&secret, namespace, name, &z);
	return auth_cache_get(&secret, namespace, name, &z, &snapshot);
}

H_TEST(only_what_can_be_checked_is_cached)
{
	struct authorization z;
	struct auth_snapshot snapshot;
	struct credential nobody = {.form = CREDENTIAL_NONE};
	struct credential bearer = {
		.form = CREDENTIAL_ID, .token_id = bob.token_id, .account_id = bob.account_id};

	assert_int_equal(await_authorize(h_db, &bearer, "acme", "other", NULL, &z), 0);
	auth_cache_put(&bearer, "acme", "other", &z);
	assert_true(auth_cache_get(&secret, "acme", "other", &z, &snapshot));
	assert_true(recalls("acme", "app"));
	assert_true(auth_cache_get(&bearer, "acme", "app", &z, &snapshot));
	assert_false(auth_cache_get(&nobody, "acme", "app", &z, &snapshot));
	assert_false(auth_cache_get(&secret, "acme", "ap", &z, &snapshot));
	assert_false(recalls("acme", "absent"));
	assert_false(recalls("nowhere", "app"));
	await_h_sql("UPDATE package SET visibility = 1 WHERE name = 'other'");
	assert_true(recalls("acme", "other"));
	await_h_sql("UPDATE package SET visibility = 0 WHERE name = 'other'");
	assert_false(recalls("acme", "other"));
	await_h_sql("UPDATE token SET limited = true");
	assert_false(recalls("acme", "app"));
	await_h_sql("INSERT INTO token_limit SELECT t.id, a.id FROM token t, account a");
	assert_true(recalls("acme", "app"));
	snapshot = await_snapshot();
	await_h_sql("DELETE FROM token_limit");
	assert_int_equal(await_check(&snapshot, NULL), ERR_STALE_RIGHTS);
	await_h_sql("UPDATE token SET limited = false");
	await_h_sql("UPDATE registry_mode SET read_only = true");
	assert_false(recalls("acme", "app"));
	await_h_sql("UPDATE registry_mode SET read_only = false");
	assert_true(recalls("acme", "app"));
}

H_TEST(an_entry_ends_with_the_token_and_after_a_while)
{
	static const char clock[] = "SELECT extract(epoch FROM now())::bigint";
	int64_t before = await_h_int(clock), now;
	struct auth_snapshot snapshot;
	struct authorization z;
	struct upload u;

	assert_int_equal(await_authorize(h_db, &secret, "acme", "app", NULL, &z), 0);
	snapshot = cached(&z);
	now = await_h_int(clock);
	assert_in_range(snapshot.until, before, now + AUTH_CACHE_MS / 1000 + 1);
	snapshot.until = now - 1;
	assert_int_equal(await_start(&snapshot, &u), ERR_STALE_RIGHTS);
	do { /* a machine may stand still until the token has ended */
		await_h_sql("UPDATE token SET expires_at = now() + interval '8 s'");
		assert_int_equal(await_authorize(h_db, &secret, "acme", "app", NULL, &z), 0);
	} while (z.caller.state == CALLER_EXPIRED);
	now = await_h_int("SELECT extract(epoch FROM max(expires_at))::bigint FROM token");
	assert_int_equal(cached(&z).until, now);
	await_h_sql("UPDATE token SET expires_at = NULL");
}

H_TEST(changes_are_forgotten_once_all_have_seen_them)
{
	static const char age[] =
		"UPDATE rights_change SET seen_at = seen_at - interval '%d ms'";
	struct auth_snapshot snapshot = await_snapshot();
	char sql[100];

	snprintf(sql, sizeof(sql), age, AUTH_CACHE_MS);
	await_h_sql("UPDATE package_grant SET role = 2");
	assert_int_equal(await_rights_changes_prune(h_db), 0);
	await_h_sql(sql);
	assert_int_equal(await_rights_changes_prune(h_db), 0);
	assert_int_equal(await_check(&snapshot, NULL), ERR_STALE_RIGHTS);
	await_h_sql(sql);
	assert_int_equal(await_rights_changes_prune(h_db), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM rights_change"), 0);
}

/* They come with a dump of a server that had counted further. */
H_TEST(changes_from_another_server_are_forgotten)
{
	struct auth_snapshot snapshot;
	struct upload u;

	await_h_sql("INSERT INTO rights_change VALUES ('1000000000000', 0)");
	snapshot = await_snapshot();
	assert_int_equal(await_start(&snapshot, &u), ERR_STALE_RIGHTS);
	assert_int_equal(await_rights_changes_prune(h_db), 0);
	snapshot = await_snapshot();
	assert_int_equal(await_start(&snapshot, &u), 0);
}

/* A server that was restarted may give out transaction numbers again. */
H_TEST(an_entry_of_another_epoch_is_stale)
{
	struct auth_snapshot snapshot = await_snapshot();
	struct upload u, z;

	assert_int_equal(await_start(&snapshot, &u), 0);
	snapshot.read.epoch ^= 2;
	assert_false(upload_cache_get(h_db, u.id, "0", snapshot.read.epoch, &z));
	assert_int_equal(await_start(&snapshot, &u), ERR_STALE_RIGHTS);
	assert_int_equal(await_check(&snapshot, NULL), ERR_STALE_RIGHTS);
}

/* A worker caches the state of the upload sessions that it has written to. */
H_TEST(a_session_is_cached_by_its_version)
{
	struct auth_snapshot snapshot = await_snapshot();
	struct upload_chunk chunk = h_chunk("part");
	struct upload u, z;

	assert_int_equal(await_start(&snapshot, &u), 0);
	assert_true(upload_cache_get(h_db, u.id, "0", snapshot.read.epoch, &z));
	assert_memory_equal(&z, &u, sizeof(z));
	assert_int_equal(await_upload_append(h_db, &u, &chunk, 1, "state", 5, NULL), 0);
	assert_true(upload_cache_get(h_db, u.id, "1", snapshot.read.epoch, &z));
	assert_memory_equal(&z, &u, sizeof(z));
	assert_false(upload_cache_get(h_db, u.id, "0", snapshot.read.epoch, &z));
	assert_false(upload_cache_get(h_db, u.id, "2", snapshot.read.epoch, &z));
	assert_false(upload_cache_get(h_db, u.id, "01", snapshot.read.epoch, &z));
	assert_false(upload_cache_get(h_db, u.id, "", snapshot.read.epoch, &z));
	assert_false(upload_cache_get(h_db, "", "1", snapshot.read.epoch, &z));
	assert_false(upload_cache_get(h_db, u.id, "11111111111111111111111111111111111111",
				      snapshot.read.epoch, &z));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(makes_a_world),
		cmocka_unit_test(a_snapshot_holds_while_nothing_changes),
		cmocka_unit_test(each_change_of_rights_is_seen),
		cmocka_unit_test(no_table_of_the_rights_is_forgotten),
		cmocka_unit_test(a_change_under_way_is_seen_when_it_is_over),
		cmocka_unit_test(nothing_is_written_with_stale_rights),
		cmocka_unit_test(many_ask_at_once_whether_rights_have_changed),
		cmocka_unit_test(a_blob_that_is_gone_is_a_change),
		cmocka_unit_test(many_chunks_check_the_rights_as_well),
		cmocka_unit_test(only_what_can_be_checked_is_cached),
		cmocka_unit_test(an_entry_ends_with_the_token_and_after_a_while),
		cmocka_unit_test(changes_are_forgotten_once_all_have_seen_them),
		cmocka_unit_test(changes_from_another_server_are_forgotten),
		cmocka_unit_test(an_entry_of_another_epoch_is_stale),
		cmocka_unit_test(a_session_is_cached_by_its_version),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
