/* Group mappings: how they combine with direct roles, sync, several identities and deletions.
 */
#include <stdio.h>
#include <stdlib.h>

#include "metadb/accounts/group_mappings.h"
#include "metadb/accounts/organization_rows.h"
#include "tests/db/harness.h"

/* Account IDs are 1 boss, 2 ann, 3 bob and 4 acme. Identities 1 and 2 are ann's, 3 is bob's. */
static const char world[] =
	"DO $$ BEGIN "
	"PERFORM site_admin_ensure('boss');"
	"PERFORM account_create(NULL, 1::smallint, n, NULL, NULL) "
	"FROM unnest('{ann,bob}'::text[]) n;"
	"PERFORM organization_create(NULL, 'acme', NULL, 'boss');"
	"PERFORM team_add(NULL, false, 4, jsonb_build_object('name', n), 9) "
	"FROM unnest('{dev,ops}'::text[]) n;"
	"INSERT INTO issuer (url, audience, algorithms) VALUES ('a', 'x', 1), ('b', 'x', 1);"
	"PERFORM issuer_sign_in_store(NULL, id, '{\"client_id\": \"c\"}', NULL) FROM issuer;"
	"INSERT INTO account_identity (issuer_id, subject, account_id) "
	"VALUES (1, 'ann', 2), (2, 'ann', 2), (1, 'bob', 3); END $$";

#define BOSS		       "(1, NULL, NULL, NULL)::actor"
#define ANN		       "(2, NULL, NULL, NULL)::actor"
#define SYNC		       "NULL"
#define GROUPS(identity, list) "identity_groups_set(" #identity ", '{" list "}')"
#define MAP(organization, issuer, group, team, role)                                          \
	"group_mapping_set(NULL, " #organization ", '" issuer "', '" group "', nullif('" team \
	"', ''), " #role "::smallint, 99)"
#define UNMAP(group)                                                                       \
	"group_mapping_delete(NULL, coalesce(organization_id, 0), id) FROM group_mapping " \
	"WHERE group_name = '" group "'"
#define MEMBER(who, account, role) \
	"membership_set(" who ", 4, " #account ", " #role "::smallint)"
#define IN_TEAM(who, team, role) \
	"team_member_set(" who ", false, " #team ", 2, " #role "::smallint)"
#define SUSPEND(account, on) "user_suspend(NULL, " #account ", " #on ", NULL)"

/* After each call, ann's roles are these digits: site admin, acme, dev, ops. */
static const struct {
	const char *call, *roles;
} steps[] = {
	{GROUPS(1, "dev,Own"), "0000"},
	{MAP(4, "b", "dev", "dev", 1), "0000"}, /* another issuer's group */
	{MAP(4, "a", "own", "", 2), "0000"},	/* case matters */
	{MAP(4, "a", "dev", "dev", 2), "0120"},
	{MAP(4, "a", "dev", "dev", 1), "0110"},
	{"identity_groups_set(1, NULL)", "0110"},
	/* Several identities */
	{GROUPS(2, "dev"), "0110"},
	{GROUPS(1, ""), "0110"},
	{"identity_remove(NULL, 2, 2)", "0000"},
	/* A direct member is raised, and returns to the direct role. */
	{MEMBER(BOSS, 2, 1), "0100"},
	{GROUPS(1, "own,dev"), "0210"},
	{GROUPS(1, ""), "0100"},
	{MEMBER(BOSS, 2, 0), "0000"},
	/* A person's removal or demotion lasts until the next sign-in, and makes nothing
	   direct. */
	{GROUPS(1, "own,dev"), "0210"},
	{MEMBER(BOSS, 2, 0), "0000"},
	{GROUPS(1, "own,dev"), "0210"},
	{MEMBER(BOSS, 2, 1), "0110"},
	{IN_TEAM(BOSS, 2, 1), "0111"},
	{GROUPS(1, ""), "0000"},
	/* Direct roles in teams return with the membership, below and above a mapped role. */
	{GROUPS(1, "dev"), "0111"},
	{IN_TEAM(BOSS, 1, 2), "0121"},
	{MAP(4, "a", "leads", "ops", 2), "0121"},
	{GROUPS(1, "dev,leads"), "0122"},
	{GROUPS(1, ""), "0000"},
	{GROUPS(1, "dev,leads"), "0122"},
	{GROUPS(1, "own"), "0221"},
	{GROUPS(1, ""), "0000"},
	{MEMBER(SYNC, 2, 0), "0000"},
	/* Setting the same role makes it direct. */
	{GROUPS(1, "dev"), "0110"},
	{MEMBER(BOSS, 2, 1), "0110"},
	{GROUPS(1, ""), "0100"},
	/* Users cannot do that to their own roles. */
	{GROUPS(1, "own,dev"), "0210"},
	{MEMBER(ANN, 2, 2), "0210"},
	{IN_TEAM(ANN, 1, 1), "0210"},
	{GROUPS(1, ""), "0100"},
	/* Sync and groups do not remove each other's roles. */
	{GROUPS(1, "own,dev"), "0210"},
	{IN_TEAM(SYNC, 1, 2), "0220"},
	{IN_TEAM(SYNC, 1, 0), "0210"},
	{MEMBER(SYNC, 2, 0), "0210"},
	{IN_TEAM(SYNC, 2, 1), "0211"},
	{GROUPS(1, ""), "0101"},
	{MEMBER(SYNC, 2, 0), "0000"},
	/* The last active owner stays until there is another. */
	{GROUPS(1, "own,dev"), "0210"},
	{SUSPEND(1, true), "0210"},
	{GROUPS(1, ""), "0200"},
	{GROUPS(3, "own"), "0000"},
	{SUSPEND(1, false), "0000"},
	/* So does the last site admin. */
	{MAP(0, "a", "root", "", 2), "0000"},
	{GROUPS(1, "root"), "1000"},
	{"site_admin_set(" ANN ", 2, true)", "1000"},
	{GROUPS(1, ""), "0000"},
	{GROUPS(1, "root,dev"), "1110"},
	{"identity_sign_in_end(1, 'invalid_grant')", "0110"},
	{"identity_enter(NULL, 1, 'ann', NULL, NULL, NULL, NULL, NULL, NULL, sha256(''), 0, "
	 "'1h', '1h', '', '')",
	 "0110"},
	{GROUPS(1, "root"), "1000"},
	{"site_admin_set(NULL, 1, false)", "1000"},
	{UNMAP("root"), "1000"},
	{"site_admin_set(NULL, 1, true)", "0000"},
	/* Deleting a mapping, a team or the issuer */
	{GROUPS(1, "own,dev,ops"), "0210"},
	{UNMAP("own"), "0110"},
	{"team_delete(NULL, false, 1)", "0000"},
	{MAP(4, "a", "ops", "ops", 1), "0101"},
	{"issuer_delete(NULL, 1)", "0000"},
};

H_TEST(roles_follow_groups_and_direct_changes)
{
	await_h_sql(world);
	for (size_t i = 0; i < countof(steps); i++) {
		char sql[512];
		int64_t roles;

		snprintf(sql, sizeof(sql), "SELECT %s", steps[i].call);
		await_h_sql(sql);
		roles = await_h_int(
			"SELECT sum(n)::bigint FROM (SELECT site_admin::int * 1000 "
			"FROM account WHERE id = 2 "
			"UNION ALL SELECT role * 100 FROM membership WHERE account_id = 2 "
			"UNION ALL SELECT role * CASE team_id WHEN 1 THEN 10 ELSE 1 END "
			"FROM team_member WHERE account_id = 2) r (n)");
		if (roles != strtoll(steps[i].roles, NULL, 10))
			fail_msg("step %zu, %s: the roles are %04lld", i, steps[i].call,
				 (long long)roles);
	}
	assert_int_equal(
		await_h_int("SELECT count(*) FROM audit WHERE action IN "
			    "('org.owner_retain', 'user.admin_retain', 'user.groups_unknown')"),
		3);
}

#define MEMBERS "SELECT count(*) FROM membership WHERE unmapped_role = 0"

H_TEST(large_group_is_applied_in_batches)
{
	await_h_sql("INSERT INTO account (kind, login) SELECT 1, 'u' || n "
		    "FROM generate_series(1, 250) n");
	await_h_sql("INSERT INTO account_identity (issuer_id, subject, account_id, groups) "
		    "SELECT 2, login, id, '{all}' FROM account WHERE login LIKE 'u%'");
	await_h_sql("SELECT " MAP(4, "b", "all", "ops", 1));
	assert_int_equal(await_h_int(MEMBERS), 200);
	assert_int_equal(await_h_int("SELECT group_backlog_apply(NULL, NULL)"), 50);
	assert_int_equal(await_h_int(MEMBERS), 250);
	assert_int_equal(await_h_int("SELECT group_backlog_apply(NULL, NULL)"), 0);
}

H_TEST(forge_sync_sees_and_owns_only_direct_roles)
{
	struct actor forge = {.follows = true}, boss = {.account_id = 1};
	int64_t user = await_h_int("SELECT id FROM account WHERE login = 'u1'");
	struct arena *a = arena_new();
	struct organization_rows rows;

	assert_int_equal(await_membership_set(h_db, &forge, 4, user, MEMBERSHIP_MEMBER), 0);
	assert_int_equal(await_membership_set(h_db, &forge, 4, user, MEMBERSHIP_NONE), 0);
	assert_int_equal(await_h_int(MEMBERS), 250);
	assert_int_equal(await_membership_set(h_db, &boss, 4, user, MEMBERSHIP_MEMBER), 0);
	assert_int_equal(await_organization_rows(h_db, a, 4, &rows), 0);
	assert_int_equal(rows.members.count, 0);
	assert_int_equal(rows.memberships.count, 2);
	assert_false(rows.memberships.at[1].followed);
	arena_free(a);
}

H_TEST(unchanged_groups_write_nothing)
{
	static const char writes[] =
		"SELECT (SELECT count(*) FROM audit) + (SELECT count(*) FROM "
		"rights_change) "
		"+ (SELECT sum(xmin::text::bigint)::bigint FROM account_identity)";
	int64_t before = await_h_int(writes);

	await_h_sql("SELECT identity_groups_set(id, '{all,all}') FROM account_identity");
	assert_int_equal(await_h_int(writes), before);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(roles_follow_groups_and_direct_changes),
		cmocka_unit_test(large_group_is_applied_in_batches),
		cmocka_unit_test(forge_sync_sees_and_owns_only_direct_roles),
		cmocka_unit_test(unchanged_groups_write_nothing),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
