/* No operation moves or deletes an immutable tag, and other tags are not affected. */
#include <string.h>

#include "metadb/accounts/account_changes.h"
#include "metadb/cluster/collect.h"
#include "metadb/packages/package_settings.h"
#include "metadb/packages/tags.h"
#include "metadb/packages/version_deletes.h"
#include "metadb/registry/deletes.h"
#include "metadb/registry/manifests.h"
#include "metadb/registry/packages.h"
#include "metadb/retention/stored.h"
#include "tests/db/harness.h"

static struct actor owner, other;
static int64_t package;
static int64_t first; /* the version that 1.0 leads to */

static int await_push(const char *text, const char *tag, int64_t *version)
{
	struct manifest_new m = {
		.target = {.namespace_id = owner.account_id,
			   .name = "app",
			   .package_id = package,
			   .published = package != 0},
		.digest = h_digest(text),
		.bytes = {text, strlen(text)},
		.media_type = MEDIA_OCI_MANIFEST,
		.kind = MANIFEST_IMAGE,
		.tags = &tag,
		.tags_count = tag != NULL,
	};
	struct arena *a = arena_new();
	struct manifest_put put;
	int rc = await_manifest_put(h_db, a, &owner, &m, &put);

	if (rc == 0) {
		package = put.package_id;
		if (version != NULL)
			*version = put.manifest_id;
	}
	arena_free(a);
	return rc;
}

static void await_fix(bool of_package, const char *glob, const char *pattern)
{
	struct retention_globs r = {&glob, &pattern, glob != NULL};
	struct retention_owner of = {owner.account_id, of_package ? package : 0};

	assert_int_equal(await_retention_set(h_db, &owner, &of, &r, "{}", NULL), 0);
}

static int await_remove(int64_t version, enum version_mode mode, bool dry)
{
	struct version_removal v = {.package_id = package,
				    .id = version,
				    .mode = mode,
				    .force = true,
				    .dry_run = dry};
	struct arena *a = arena_new();
	struct version_effects found;
	int rc = await_version_remove(h_db, a, &owner, &v, &found);

	arena_free(a);
	return rc;
}

H_TEST(set_up_package_with_an_immutable_tag)
{
	owner.account_id = await_h_user("owner");
	other.account_id = await_h_user("other");
	assert_int_equal(await_push("{1}", "1.0", &first), 0);
	assert_int_equal(await_push("{1}", "latest", NULL), 0);
	await_fix(false, "?.*", "_.%");
}

H_TEST(push_cannot_move_the_tag)
{
	int64_t version;

	assert_int_equal(await_push("{2}", "1.0", NULL), ERR_FIXED_TAG);
	/* all or nothing */
	assert_int_equal(await_h_int("SELECT count(*) FROM manifest"), 1);
	assert_int_equal(await_push("{1}", "1.0", &version), 0); /* the same again */
	assert_int_equal(version, first);
	assert_int_equal(await_push("{2}", "latest", NULL), 0);
	assert_int_equal(await_push("{2}", "1.1", NULL), 0); /* a new one */
	assert_int_equal(await_push("{3}", "1.1", NULL), ERR_FIXED_TAG);
}

H_TEST(no_other_operation_moves_or_deletes_the_tag)
{
	const char *any[] = {"*"};
	struct manifest_precondition there = {
		.by_tag = true, .if_match = any, .if_match_count = 1};
	struct digest one = h_digest("{1}"), two = h_digest("{2}"), needed_by;
	struct tag_put put = {.package_id = package, .name = "1.0", .digest = &two};

	assert_int_equal(await_tag_put(h_db, &owner, &put), ERR_FIXED_TAG);
	put.digest = &one;
	assert_int_equal(await_tag_put(h_db, &owner, &put), 0);
	assert_int_equal(await_tag_delete(h_db, &owner, package, "1.0", NULL, false),
			 ERR_FIXED_TAG);
	assert_int_equal(await_tag_delete(h_db, &owner, package, "1.0", &there, false),
			 ERR_FIXED_TAG);
	assert_int_equal(
		await_manifest_delete(h_db, &owner, package, &one, DELETE_REVOKE, &needed_by),
		ERR_FIXED_TAG);
	for (enum version_mode mode = VERSION_DEFER; mode <= VERSION_CASCADE; mode++) {
		assert_int_equal(await_remove(first, mode, true), ERR_FIXED_TAG);
		assert_int_equal(await_remove(first, mode, false), ERR_FIXED_TAG);
	}
	assert_int_equal(await_package_delete(h_db, &owner, package, false), ERR_FIXED_TAG);
	assert_int_equal(await_h_int("SELECT count(*) FROM tag WHERE name = '1.0'"), 1);
}

static struct fixed_tag await_why(struct arena *a, const char *name, const char *text)
{
	struct digest d = h_digest(text != NULL ? text : "");
	struct fixed_tag why;

	assert_int_equal(await_immutable_tag_find(h_db, a, package, &name, name != NULL,
						  text != NULL ? &d : NULL, &why),
			 0);
	return why;
}

H_TEST(blocking_tag_and_rule_are_reported)
{
	struct arena *a = arena_new();
	struct fixed_tag why = await_why(a, "1.0", "{2}");

	assert_string_equal(why.name, "1.0");
	assert_string_equal(why.rule, "?.*");
	assert_false(why.of_package);
	assert_null(await_why(a, "1.0", "{1}").name); /* it leads there */
	assert_null(await_why(a, "latest", NULL).name);
	assert_null(await_why(a, "2.0", NULL).name); /* there is none */
	assert_string_equal(await_why(a, NULL, "{1}").name, "1.0");
	assert_non_null(await_why(a, NULL, NULL).name);
	arena_free(a);
}

/* cosign adds to what it has signed by moving a tag. */
H_TEST(signature_tags_are_never_immutable)
{
	static const char tag[] =
		"sha256-0123456789012345678901234567890123456789012345678901234567890123.sig";

	await_fix(true, "*", "%");
	assert_int_equal(await_push("{s1}", tag, NULL), 0);
	assert_int_equal(await_push("{s2}", tag, NULL), 0);
	assert_int_equal(await_tag_delete(h_db, &owner, package, tag, NULL, false), 0);
	assert_int_equal(await_push("{3}", "latest", NULL), ERR_FIXED_TAG);
	await_fix(true, NULL, NULL);
	assert_int_equal(await_push("{3}", "latest", NULL), 0);
}

/* An admin who is no owner would take the package out of reach of the owner's rules. */
H_TEST(only_owners_can_transfer_the_package)
{
	assert_int_equal(await_package_grant_set(h_db, &owner, package, "other", ROLE_ADMIN),
			 0);
	assert_int_equal(await_package_transfer(h_db, &other, package, "other"), ERR_FIXED_TAG);
	await_fix(false, NULL, NULL);
	await_fix(true, "1*", "1%"); /* no alias would remain for the tag */
	assert_int_equal(await_package_transfer(h_db, &other, package, "other"), ERR_FIXED_TAG);
	await_fix(true, NULL, NULL);
	assert_int_equal(await_package_transfer(h_db, &other, package, "other"), 0);
	await_h_sql(
		"UPDATE package_retention SET fixed_tags = '{1*}', fixed_patterns = '{1%}'");
	/* A push that was authorized for the former owner must be authorized again. */
	assert_int_equal(await_push("{4}", "2.0", NULL), ERR_CONFLICT);
	owner = other;
	assert_int_equal(await_push("{4}", "1.0", NULL), ERR_FIXED_TAG);
}

/* The tags of a deleted package can be collected, whatever the rules say. */
H_TEST(immutable_tags_stop_the_deletion_of_the_account)
{
	struct collected c = {.seen = 1};
	struct actor admin = {.account_id = await_h_user("admin")};
	struct arena *a = arena_new();
	const char *sole;

	await_h_sql("UPDATE account SET site_admin = true WHERE login = 'admin'");
	assert_int_equal(await_user_delete(h_db, a, &admin, other.account_id, true, &sole),
			 ERR_FIXED_TAG);
	await_h_sql("SELECT package_drop(NULL, id) FROM package");
	assert_int_equal(await_user_delete(h_db, a, &admin, other.account_id, false, &sole), 0);
	while (c.seen > 0)
		assert_int_equal(await_packages_collect(h_db, 0, &c), 0);
	assert_int_equal(await_h_int("SELECT count(*) FROM tag"), 0);
	arena_free(a);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(set_up_package_with_an_immutable_tag),
		cmocka_unit_test(push_cannot_move_the_tag),
		cmocka_unit_test(no_other_operation_moves_or_deletes_the_tag),
		cmocka_unit_test(blocking_tag_and_rule_are_reported),
		cmocka_unit_test(signature_tags_are_never_immutable),
		cmocka_unit_test(only_owners_can_transfer_the_package),
		cmocka_unit_test(immutable_tags_stop_the_deletion_of_the_account),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
