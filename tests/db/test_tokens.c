/* Tokens of people, robots and for single sign-on: what they may be made with, and lists. */
#include <string.h>

#include "metadb/accounts/robots.h"
#include "metadb/cluster/cluster_rows.h"
#include "metadb/cluster/collect.h"
#include "metadb/core/pg_tx.h"
#include "metadb/credentials/key_watch.h"
#include "metadb/credentials/sso.h"
#include "metadb/credentials/tokens.h"
#include "proto/model/access.h"
#include "tests/db/harness.h"

static int64_t organization_of(const char *login, const char *owner)
{
	struct arena *a = arena_new();
	struct account org;

	assert_int_equal(await_organization_create(h_db, a, NULL, login, NULL, owner, &org), 0);
	arena_free(a);
	return org.id;
}

struct token {
	int64_t id, account_id;
	json_t *row;
};

static int await_issue(struct arena *a, const struct actor *who,
		       const struct token_bounds *bounds, const struct token_new *wanted,
		       struct token *out)
{
	char text[TOKEN_TEXT_LEN + 1];
	int rc = await_token_issue(h_db, a, who, bounds, wanted, text, &out->id);

	out->account_id = wanted->account_id;
	return rc != TOKEN_MADE ? rc
				: await_token_find(h_db, a, out->account_id, wanted->kind,
						   out->id, &out->row);
}

static size_t limit_count(const json_t *row)
{
	return json_array_size(json_object_get(row, "limits"));
}

static const json_t *limit_at(const json_t *row, size_t i)
{
	return json_array_get(json_object_get(row, "limits"), i);
}

/* A token that is made with nothing: by a site admin, as it were. */
static struct token plain(struct arena *a, int64_t account, unsigned scopes, int64_t ends,
			  const struct token_limit *limits, size_t count)
{
	struct token_new wanted = {.account_id = account,
				   .kind = TOKEN_PERSONAL,
				   .scopes = scopes,
				   .expires_at = ends,
				   .limits = limits,
				   .limit_count = count};
	struct token t;

	assert_int_equal(await_issue(a, NULL, NULL, &wanted, &t), TOKEN_MADE);
	return t;
}

/* With that token another one of the same account. */
static int with(struct arena *a, const struct token *maker, struct token_new wanted,
		struct token *out)
{
	struct actor who = {.account_id = maker->account_id, .token_id = maker->id};
	struct token_bounds bounds = {
		scope_closure((unsigned)row_int(maker->row, "scopes:scopes")), true, true};

	wanted.account_id = maker->account_id;
	wanted.kind = TOKEN_PERSONAL;
	return await_issue(a, &who, &bounds, &wanted, out);
}

H_TEST(a_token_passes_on_no_more_than_it_has)
{
	struct arena *a = arena_new();
	int64_t ann = await_h_user("ann");
	struct token maker =
		plain(a, ann, SCOPE_USER | SCOPE_WRITE_PACKAGES, 4000000000, NULL, 0);
	struct token t;

	assert_int_equal(with(a, &maker, (struct token_new){.expires_at = 3900000000}, &t), 0);
	assert_string_equal(row_text(t.row, "expires_at"), "2093-08-01T21:20:00Z");
	assert_int_equal(
		with(a, &maker,
		     (struct token_new){.scopes = SCOPE_READ_PACKAGES | SCOPE_READ_USER,
					.expires_at = 4000000000},
		     &t),
		0);
	assert_int_equal(row_int(t.row, "scopes:scopes"),
			 SCOPE_READ_PACKAGES | SCOPE_READ_USER);
	assert_int_equal(
		with(a, &maker,
		     (struct token_new){.scopes = SCOPE_SITE_ADMIN, .expires_at = 3900000000},
		     &t),
		TOKEN_BEYOND_SCOPES);
	assert_int_equal(with(a, &maker,
			      (struct token_new){.scopes = SCOPE_DELETE_PACKAGES,
						 .expires_at = 3900000000},
			      &t),
			 TOKEN_BEYOND_SCOPES);
	assert_int_equal(with(a, &maker, (struct token_new){.expires_at = 4000000001}, &t),
			 TOKEN_BEYOND_LIFETIME);
	assert_int_equal(with(a, &maker, (struct token_new){.expires_at = 0}, &t),
			 TOKEN_BEYOND_LIFETIME);
	assert_int_equal(await_token_revoke_valid(h_db, NULL, ann, TOKEN_PERSONAL, maker.id),
			 0);
	assert_int_equal(with(a, &maker, (struct token_new){.expires_at = 3900000000}, &t),
			 TOKEN_MAKER_INVALID);
	arena_free(a);
}

H_TEST(limits_only_narrow)
{
	struct token_limit own[] = {{"bea", NULL}, {"shop", "web/app"}};
	struct token_limit inside[] = {{"bea", "tool"}, {"shop", "web/app"}};
	struct token_limit whole[] = {{"shop", NULL}}, other[] = {{"shop", "web"}};
	struct token_limit nowhere[] = {{"nobody-there", NULL}};
	struct arena *a = arena_new();
	int64_t bea = await_h_user("bea");
	struct token maker, t;

	organization_of("shop", "bea");
	maker = plain(a, bea, SCOPE_USER, 0, own, 2);
	assert_int_equal(limit_count(maker.row), 2);
	assert_string_equal(row_text(limit_at(maker.row, 0), "namespace"), "bea");
	assert_true(json_is_null(json_object_get(limit_at(maker.row, 0), "package")));
	assert_string_equal(row_text(limit_at(maker.row, 1), "package"), "web/app");
	assert_int_equal(
		with(a, &maker, (struct token_new){.limits = inside, .limit_count = 2}, &t), 0);
	assert_int_equal(limit_count(t.row), 2);
	assert_string_equal(row_text(limit_at(t.row, 0), "package"), "tool");
	assert_int_equal(
		with(a, &maker, (struct token_new){.limits = whole, .limit_count = 1}, &t),
		TOKEN_BEYOND_LIMITS);
	assert_int_equal(
		with(a, &maker, (struct token_new){.limits = other, .limit_count = 1}, &t),
		TOKEN_BEYOND_LIMITS);
	assert_int_equal(
		with(a, &maker, (struct token_new){.limits = nowhere, .limit_count = 1}, &t),
		TOKEN_NO_NAMESPACE);
	/* None are those of the maker, not all. */
	assert_int_equal(with(a, &maker, (struct token_new){}, &t), 0);
	assert_int_equal(limit_count(t.row), 2);
	assert_int_equal(await_h_int("SELECT count(*) FROM token WHERE limited "
				     "AND id IN (SELECT token_id FROM token_limit)"),
			 3);
	arena_free(a);
}

H_TEST(lists_show_the_newest_first)
{
	struct token_limit two[] = {{"cora", "one"}, {"cora", "two"}};
	struct token_search all = {.kind = TOKEN_PERSONAL, .numbered = true, .max = 100};
	struct arena *a = arena_new();
	int64_t cora = await_h_user("cora"), next;
	struct token t[3];
	struct db_page list;
	json_t *row;

	for (int i = 0; i < 3; i++)
		t[i] = plain(a, cora, SCOPE_GIST, 0, two, i == 2 ? 2 : 0);
	assert_int_equal(await_token_list(h_db, a, cora, TOKEN_PERSONAL, 0, 2, &list), 0);
	assert_int_equal(json_array_size(list.rows), 2);
	assert_int_equal(list.total, 3);
	row = json_array_get(list.rows, 0);
	assert_int_equal(row_int(row, "id"), t[2].id);
	assert_int_equal(limit_count(row), 2);
	assert_string_equal(row_text(limit_at(row, 1), "package"), "two");
	assert_int_equal(limit_count(json_array_get(list.rows, 1)), 0);
	assert_int_equal(await_token_list(h_db, a, cora, TOKEN_PERSONAL, 2, 2, &list), 0);
	assert_int_equal(json_array_size(list.rows), 1);
	assert_int_equal(row_int(json_array_get(list.rows, 0), "id"), t[0].id);
	assert_int_equal(
		await_token_revoke_valid(h_db, NULL, cora + 1, TOKEN_PERSONAL, t[1].id),
		ERR_NOT_FOUND);
	assert_int_equal(await_token_revoke_valid(h_db, NULL, cora, TOKEN_ROBOT, t[1].id),
			 ERR_NOT_FOUND);
	assert_int_equal(await_token_find(h_db, a, cora, TOKEN_PERSONAL, t[1].id, &row), 0);
	assert_int_equal(await_token_revoke_valid(h_db, NULL, 0, TOKEN_PERSONAL, t[1].id), 0);
	assert_int_equal(await_token_find(h_db, a, cora, TOKEN_PERSONAL, t[1].id, &row),
			 ERR_NOT_FOUND);
	assert_int_equal(await_token_search(h_db, a, &all, &list, &next), 0);
	assert_true(list.total >= 2 && json_array_size(list.rows) == (size_t)list.total);
	assert_string_equal(row_text(json_array_get(list.rows, 0), "user.login"), "cora");
	arena_free(a);
}

/* However many there are, and however few of them are looked for. */
H_TEST(a_search_costs_a_page)
{
	static const struct {
		const char *query;
		int rows;
		int64_t most;
	} cases[] = {
		{"NULL, NULL, 'h0000777', NULL, NULL, NULL, 0, 30, NULL, 10001", 2, 20},
		{"NULL, NULL, NULL, NULL, NULL, NULL, 0, 30, NULL, 10001", 31, 10100},
		{"NULL, NULL, NULL, NULL, NULL, 20000, 0, 30, 10000, 10001", 31, 100},
		{"NULL, NULL, NULL, 'expired', NULL, NULL, 0, 30, 10000, 10001", 1, 20100},
		{"NULL, NULL, NULL, 'suspended', NULL, NULL, 0, 30, 10000, 10001", 1, 40100},
		{"NULL, 3::smallint, NULL, NULL, NULL, NULL, 0, 30, NULL, 10001", 1, 20},
	};
	struct token_search q = {.last_eight = "h0000777", .numbered = true, .max = 30};
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(h_db, a, PG_WRITE);
	struct db_page found;
	int64_t next;

	await_h_user("busy");
	await_h_sql("INSERT INTO token (account_id, kind, hash, hint, scopes) SELECT a.id, 1, "
		    "sha256(('busy' || i)::bytea), 'h' || lpad(i::text, 7, '0'), 1 "
		    "FROM account a, generate_series(1, 30000) i WHERE a.login = 'busy'");
	await_h_sql("ANALYZE token");
	assert_int_equal(await_pg_begin(tx), 0);
	for (size_t i = 0; i < 3 * countof(cases); i++)
		await_h_cheap(
			tx,
			arena_printf(a, "SELECT * FROM tokens_search(%s)", cases[i / 3].query),
			cases[i / 3].rows, cases[i / 3].most);
	assert_int_equal(await_pg_commit(tx), 0);
	assert_int_equal(await_token_search(h_db, a, &q, &found, &next), 0);
	assert_int_equal(json_array_size(found.rows), 1);
	assert_string_equal(row_text(json_array_get(found.rows, 0), "user.login"), "busy");
	q.last_eight = NULL;
	assert_int_equal(await_token_search(h_db, a, &q, &found, &next), 0);
	assert_true(found.total >= 30000);
	await_h_sql("DELETE FROM token WHERE hint LIKE 'h0%'");
	arena_free(a);
}

H_TEST(there_are_only_so_many)
{
	struct token_new wanted = {.kind = TOKEN_PERSONAL};
	char text[TOKEN_TEXT_LEN + 1];
	struct arena *a = arena_new();
	struct token t;

	wanted.account_id = await_h_user("many");
	await_h_sql(
		"INSERT INTO token (account_id, kind, hash, hint, scopes, expires_at) SELECT "
		"a.id, 1, sha256(n::text::bytea), '', 0, now() + interval '1 hour' "
		"FROM account a, generate_series(1, 1000) n WHERE a.login = 'many'");
	assert_int_equal(await_token_issue(h_db, a, NULL, NULL, &wanted, text, &t.id),
			 TOKEN_TOO_MANY);
	await_h_sql("UPDATE token SET expires_at = now() WHERE hash = sha256('7')");
	assert_int_equal(await_token_issue(h_db, a, NULL, NULL, &wanted, text, &t.id),
			 TOKEN_MADE);
	arena_free(a);
}

static int await_set_robot(int64_t org, int64_t robot, const char *text)
{
	json_t *fields = json_loads(text, 0, NULL);
	int rc = await_robot_set(h_db, NULL, org, robot, fields);

	json_decref(fields);
	return rc;
}

H_TEST(robots_belong_to_their_organization)
{
	struct arena *a = arena_new();
	struct db_page list;
	int64_t org, id;
	json_t *r;

	await_h_user("dora");
	org = organization_of("works", "dora");
	assert_int_equal(
		await_set_robot(org, 0, "{\"name\":\"ci\",\"description\":\"builds\"}"), 0);
	assert_int_equal(await_set_robot(org, 0, "{\"name\":\"ci\"}"), ERR_CONFLICT);
	assert_int_equal(
		await_set_robot(org, 0, "{\"name\":\"bot\",\"may_create_packages\":true}"), 0);
	assert_int_equal(await_robot_find(h_db, a, org, "ci", &r), 0);
	assert_string_equal(row_text(r, "login"), "works+ci");
	assert_string_equal(row_text(r, "name"), "ci");
	assert_string_equal(row_text(r, "description"), "builds");
	assert_false(row_bool(r, "may_create_packages"));
	id = row_int(r, "id");
	assert_int_equal(await_set_robot(org, id, "{\"description\":\"pushes\"}"), 0);
	for (int i = 0; i < 2; i++) /* the second request changes nothing */
		assert_int_equal(await_set_robot(org, id, "{\"may_create_packages\":true}"), 0);
	assert_int_equal(
		await_h_int("SELECT count(*) FROM audit WHERE action = 'robot.change'"), 2);
	assert_int_equal(await_set_robot(org + 1, id, "{\"description\":\"x\"}"),
			 ERR_NOT_FOUND);
	assert_int_equal(await_robot_list(h_db, a, org, 0, 1, &list), 0);
	assert_int_equal(json_array_size(list.rows), 1);
	assert_int_equal(list.total, 2);
	assert_string_equal(row_text(json_array_get(list.rows, 0), "name"), "bot");
	assert_int_equal(await_robot_list(h_db, a, org, 1, 1, &list), 0);
	r = json_array_get(list.rows, 0);
	assert_string_equal(row_text(r, "description"), "pushes");
	assert_true(row_bool(r, "may_create_packages"));

	arena_free(a);
}

H_TEST(tokens_of_a_robot_end_with_it)
{
	struct token_new wanted = {.kind = TOKEN_ROBOT, .scopes = SCOPE_READ_PACKAGES};
	struct credential cred = {.form = CREDENTIAL_HASH};
	char text[TOKEN_TEXT_LEN + 1];
	struct arena *a = arena_new();
	struct caller caller;
	struct account org_row;
	json_t *r;
	struct token t;
	int64_t org, first;

	assert_int_equal(await_account_by_login(h_db, a, "works", &org_row), 0);
	org = org_row.id;
	assert_int_equal(await_robot_find(h_db, a, org, "ci", &r), 0);
	first = row_int(r, "id");
	wanted.account_id = first;
	assert_int_equal(await_token_issue(h_db, a, NULL, NULL, &wanted, text, &t.id),
			 TOKEN_MADE);
	token_hash(text, TOKEN_TEXT_LEN, cred.hash);
	assert_int_equal(await_caller(h_db, &cred, &caller), 0);
	assert_int_equal(caller.state, CALLER_ACTIVE);
	assert_int_equal(caller.account_id, first);
	assert_string_equal(caller.login, "works+ci");
	assert_int_equal(await_h_int("SELECT count(*) FROM audit a JOIN account o "
				     "ON o.id = a.namespace_id WHERE o.login = 'works' "
				     "AND a.action = 'token.create'"),
			 1);
	/* Neither a person's token for a robot, nor the other way round. */
	wanted.kind = TOKEN_PERSONAL;
	assert_int_equal(await_token_issue(h_db, a, NULL, NULL, &wanted, text, &t.id),
			 TOKEN_NO_ACCOUNT);
	/* A robot joins nothing. */
	assert_int_equal(await_membership_set(h_db, NULL, org, first, MEMBERSHIP_OWNER),
			 ERR_NOT_FOUND);

	assert_int_equal(await_robot_delete(h_db, NULL, org + 1, first), ERR_NOT_FOUND);
	assert_int_equal(await_robot_delete(h_db, NULL, org, first), 0);
	assert_int_equal(await_robot_delete(h_db, NULL, org, first), ERR_NOT_FOUND);
	assert_int_equal(await_caller(h_db, &cred, &caller), 0);
	assert_int_not_equal(caller.state, CALLER_ACTIVE);
	assert_int_equal(await_set_robot(org, 0, "{\"name\":\"ci\"}"), 0);
	assert_int_equal(await_robot_find(h_db, a, org, "ci", &r), 0);
	assert_true(row_int(r, "id") > first);
	assert_int_equal(await_caller(h_db, &cred, &caller), 0);
	assert_int_not_equal(caller.state, CALLER_ACTIVE);
	arena_free(a);
}

H_TEST(owners_see_and_withdraw_authorizations)
{
	struct arena *a = arena_new();
	int64_t eve = await_h_user("eve"), org = organization_of("secure", "eve");
	struct token t = plain(a, eve, SCOPE_READ_PACKAGES, 0, NULL, 0);
	struct actor who = {.account_id = eve, .token_id = t.id};
	struct db_page list;
	json_t *row;

	/* A token authorizes nothing, not even itself. */
	assert_int_equal(await_sso_authorize(h_db, &who, t.id, org), ERR_DENIED);
	assert_int_equal(await_sso_authorize(h_db, &who, t.id + 1000, org), ERR_NOT_FOUND);
	await_h_sql(arena_printf(a,
				 "INSERT INTO token_sso (token_id, organization_id) "
				 "VALUES (%lld, %lld)",
				 (long long)t.id, (long long)org));
	assert_int_equal(await_sso_authorize(h_db, &who, t.id, org), ERR_DENIED);
	assert_int_equal(await_sso_list(h_db, a, org, NULL, 0, 30, &list), 0);
	assert_int_equal(json_array_size(list.rows), 1);
	row = json_array_get(list.rows, 0);
	assert_int_equal(row_int(row, "credential_id"), t.id);
	assert_string_equal(row_text(row, "login"), "eve");
	assert_true(strcmp(row_text(row, "credential_authorized_at"), "2023-11") > 0);
	assert_int_equal(await_sso_list(h_db, a, org, "ann", 0, 30, &list), 0);
	assert_int_equal(json_array_size(list.rows), 0);
	assert_int_equal(await_sso_withdraw(h_db, NULL, eve + 1, t.id, org), ERR_NOT_FOUND);
	assert_int_equal(await_sso_withdraw(h_db, NULL, 0, t.id, org), 0);
	assert_int_equal(await_sso_withdraw(h_db, NULL, 0, t.id, org), ERR_NOT_FOUND);
	assert_int_equal(await_sso_list(h_db, a, org, NULL, 0, 30, &list), 0);
	assert_int_equal(json_array_size(list.rows), 0);
	arena_free(a);
}

struct rotation {
	int rc;
};

static void rotate_one(void *arg)
{
	struct rotation *r = arg;

	r->rc = await_signing_key_rotate(h_db);
}

H_TEST(keys_come_in_two_generations)
{
	struct key_watch *watch = key_watch_new(h_db);
	const struct signing_key *key;
	struct rotation r[4];
	int made = 0;
	int64_t now;
	int64_t first;

	assert_int_equal(await_key_watch_refresh(watch), 0);
	now = await_h_int("SELECT extract(epoch FROM now())::bigint");
	assert_null(key_watch_signer(watch, now));
	await_h_all(rotate_one, r, sizeof(r[0]), 4);
	for (int i = 0; i < 4; i++)
		made += r[i].rc;
	assert_int_equal(made, 1);
	assert_int_equal(await_sleep(1100), 0);
	assert_int_equal(await_key_watch_refresh(watch), 0);
	now = await_h_int("SELECT extract(epoch FROM now())::bigint");
	key = key_watch_signer(watch, now);
	assert_non_null(key);
	first = key->id;
	assert_true(key->expires_at - key->signs_from == 60 * 86400);
	/* thirty days later there is a second one, which waits before it signs */
	await_h_sql("UPDATE signing_key SET signs_from = now() - interval '30 days', "
		    "expires_at = now() + interval '30 days'");
	assert_int_equal(await_signing_key_rotate(h_db), 1);
	assert_int_equal(await_signing_key_rotate(h_db), 0);
	assert_int_equal(await_sleep(1100), 0);
	assert_int_equal(await_key_watch_refresh(watch), 0);
	assert_int_equal(key_watch_signer(watch, now)->id, first);
	assert_true(key_watch_signer(watch, now + 3600)->id > first);
	assert_non_null(key_watch_find(watch, first, now + 3600));
	assert_null(key_watch_find(watch, first, now + 31 * 86400));
	assert_null(key_watch_find(watch, 4711, now));
	key_watch_free(watch);
}

/* Whoever has read the database could sign tokens for two months. */
H_TEST(keys_that_somebody_has_read_are_replaced_at_once)
{
	struct key_watch *watch = key_watch_new(h_db);
	const struct signing_key *key;
	int64_t now, last;

	assert_int_equal(await_signing_keys_replace(h_db), 1);
	assert_int_equal(await_signing_key_rotate(h_db), 0);
	assert_int_equal(await_key_watch_refresh(watch), 0);
	now = await_h_int("SELECT extract(epoch FROM now())::bigint");
	last = await_h_int("SELECT max(id) FROM signing_key");
	key = key_watch_signer(watch, now);
	assert_non_null(key);
	assert_true(key->id < last);
	assert_null(key_watch_find(watch, key->id, now + 121));
	assert_int_equal(key_watch_signer(watch, now + 61)->id, last);
	assert_int_equal(key_watch_signer(watch, now + 50 * 86400)->id, last);
	key_watch_free(watch);
}

H_TEST(signing_continues_after_all_keys_have_expired)
{
	struct key_watch *watch = key_watch_new(h_db);
	int64_t last = await_h_int("SELECT max(id) FROM signing_key");
	int64_t now = await_h_int("SELECT extract(epoch FROM now())::bigint");
	const struct signing_key *key;

	assert_int_equal(await_key_watch_signer(watch, now, &key), 0);
	await_h_sql("UPDATE signing_key SET expires_at = now()");
	assert_int_equal(await_key_watch_refresh(watch), 0);
	assert_int_equal(await_key_watch_signer(watch, now, &key), 0);
	assert_true(key->id > last);
	key_watch_free(watch);
}

static void await_expiry_pass(void)
{
	int64_t past = 0;

	do
		assert_in_range(await_tokens_expire(h_db, 30, &past), 0, COLLECT_BATCH);
	while (past != 0);
}

struct racer {
	struct token root, parent;
	bool revokes;
};

/* The creation commits only after the revocation has begun to wait for its parent. */
static void await_race(void *arg)
{
	struct racer *r = arg;
	struct arena *a = arena_new();

	if (r->revokes) {
		while (await_h_int("SELECT count(*) FROM pg_stat_activity WHERE datname = "
				   "current_database() AND wait_event = 'PgSleep'") == 0)
			;
		assert_int_equal(await_token_revoke_valid(h_db, NULL, 0, 0, r->root.id), 0);
	} else {
		await_h_sql(arena_printf(
			a,
			"DO $$ BEGIN "
			"ASSERT (token_issue(ROW(%1$lld, %2$lld, NULL, NULL)::actor, "
			"ROW(-1, false, false)::token_bounds, %1$lld, 1::smallint, NULL, "
			"sha256('racer'), '', 0, 'racer', NULL, '{}', '{}', 9)).status = 0; "
			"FOR i IN 1..600 LOOP PERFORM pg_sleep(0.05); "
			"EXIT WHEN EXISTS (SELECT FROM pg_locks WHERE NOT granted AND "
			"pg_backend_pid() = ANY (pg_blocking_pids(pid))); END LOOP; END $$",
			(long long)r->root.account_id, (long long)r->parent.id));
	}
	arena_free(a);
}

H_TEST(revocation_reaches_a_token_that_is_being_created_below_an_old_one)
{
	struct arena *a = arena_new();
	struct racer r[2] = {{.root = plain(a, await_h_user("racer"), SCOPE_USER, 0, NULL, 0)}};
	struct token_new wanted = {.scopes = SCOPE_USER, .note = "middle"};
	struct token middle;

	assert_int_equal(with(a, &r[0].root, wanted, &middle), 0);
	wanted.note = "racer";
	assert_int_equal(with(a, &middle, wanted, &r[0].parent), 0);
	await_h_sql("UPDATE token SET expires_at = 'epoch' WHERE note = 'middle'");
	await_expiry_pass();
	r[1] = r[0];
	r[1].revokes = true;
	await_h_all(await_race, r, sizeof(*r), 2);
	assert_int_equal(
		await_h_int("SELECT count(revoked_at) FROM token WHERE note = 'racer'"), 2);
	arena_free(a);
}

H_TEST(expiry_deletes_only_tokens_that_nothing_needs)
{
	int64_t user = await_h_user("expiry");
	struct token_new admin = {.account_id = user,
				  .kind = TOKEN_PERSONAL,
				  .scopes = SCOPE_SITE_ADMIN,
				  .note = "x-admin"};
	char text[TOKEN_TEXT_LEN + 1];
	int64_t id;

	assert_int_equal(await_token_create(h_db, NULL, &admin, text, &id), 0);
	await_h_sql(
		"DO $$ BEGIN "
		"PERFORM token_create(NULL, id, 1::smallint, sha256(n::bytea), n, 1, n, NULL) "
		"FROM account, unnest('{x-valid, x-recent, x-rule, x-unlogged, x-revoked, "
		"x-expired}'::text[]) n WHERE login = 'expiry';"
		"UPDATE audit SET at = 'epoch';"
		"UPDATE token SET revoked_at = now() - interval '29 days' "
		"WHERE note = 'x-recent';"
		"UPDATE token SET revoked_at = now() - interval '31 days' "
		"WHERE note IN ('x-admin', 'x-unlogged', 'x-revoked');"
		"UPDATE token SET expires_at = 'epoch' WHERE note IN ('x-rule', 'x-expired');"
		"DELETE FROM token_made WHERE hint = 'x-unlogged';"
		"INSERT INTO issuer (url, audience, algorithms) VALUES ('https://a', 'a', 7);"
		"INSERT INTO issuer_robot_rule SELECT t.id, i.id, 1, '{}' "
		"FROM token t, issuer i WHERE note = 'x-rule';"
		"INSERT INTO token_limit SELECT id, account_id, '' FROM token "
		"WHERE note ~ '^x-';"
		"INSERT INTO token_sso SELECT id, account_id FROM token WHERE note ~ '^x-';"
		"INSERT INTO session SELECT id, now(), '1 day' FROM token WHERE note ~ '^x-';"
		"END $$");
	await_expiry_pass();
	assert_true(await_h_int("SELECT (array_agg(note ORDER BY id) = "
				"'{x-admin, x-valid, x-recent, x-rule, x-unlogged}')::int "
				"FROM token WHERE note ~ '^x-'"));
	assert_int_equal(await_token_admit(h_db, NULL, &admin, text), ERR_DENIED);
	assert_int_equal(await_h_int("SELECT account FROM audit_tokens('x-revoked', NULL)"),
			 user);
	await_h_sql("DELETE FROM audit");
	await_expiry_pass();
	assert_int_equal(await_h_int("SELECT count(*) FROM token WHERE note = 'x-unlogged'"),
			 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_token_passes_on_no_more_than_it_has),
		cmocka_unit_test(limits_only_narrow),
		cmocka_unit_test(lists_show_the_newest_first),
		cmocka_unit_test(a_search_costs_a_page),
		cmocka_unit_test(there_are_only_so_many),
		cmocka_unit_test(robots_belong_to_their_organization),
		cmocka_unit_test(tokens_of_a_robot_end_with_it),
		cmocka_unit_test(owners_see_and_withdraw_authorizations),
		cmocka_unit_test(keys_come_in_two_generations),
		cmocka_unit_test(keys_that_somebody_has_read_are_replaced_at_once),
		cmocka_unit_test(signing_continues_after_all_keys_have_expired),
		cmocka_unit_test(
			revocation_reaches_a_token_that_is_being_created_below_an_old_one),
		cmocka_unit_test(expiry_deletes_only_tokens_that_nothing_needs),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
