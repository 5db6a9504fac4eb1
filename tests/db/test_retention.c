/* Retention rules and bulk deletion after random changes: they delete what their preview or dry
 * run reported, keep what is in use, and leave every remaining image complete. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/packages/downloads.h"
#include "metadb/packages/tags.h"
#include "metadb/packages/usage.h"
#include "metadb/packages/version_deletes.h"
#include "metadb/registry/manifests.h"
#include "metadb/registry/packages.h"
#include "metadb/retention/bulk.h"
#include "metadb/retention/evaluate.h"
#include "metadb/retention/holds.h"
#include "metadb/retention/run.h"
#include "metadb/retention/stored.h"
#include "tests/db/harness.h"
#include "tests/db/keeper.h"

#define PACKAGES 3
#define LAYERS	 12
#define ITEMS	 4000 /* versions that are remembered */

static struct actor owner;
static struct {
	int64_t id;
	char name[8];
} package[PACKAGES];
static struct item {
	int64_t id;
	int package;
	struct digest digest;
	/* to push it again */
	struct manifest_new manifest;
	char text[80];
	struct digest references[3], subject;
	int used_on; /* the last day on which it was pushed, tagged, untagged or pulled */
} item[ITEMS];
static int items, today, restored;
static unsigned seed = 7;

static int pick(int below)
{
	seed = seed * 1103515245 + 12345;
	return (int)((seed >> 16) % (unsigned)below);
}

static int number(const char *name, int usual)
{
	return getenv(name) != NULL ? (int)strtol(getenv(name), NULL, 10) : usual;
}

/* A number in place of %lld. */
static int64_t await_count(const char *sql, int64_t id)
{
	struct arena *a = arena_new();
	int64_t n = await_h_int(arena_printf(a, "%.*s%lld%s", (int)(strstr(sql, "%lld") - sql),
					     sql, (long long)id, strstr(sql, "%lld") + 4));

	arena_free(a);
	return n;
}

static struct digest await_layer(int of, int which)
{
	struct package_target target = {.namespace_id = owner.account_id,
					.name = package[of].name,
					.published = package[of].id != 0};
	char text[40] = {};
	struct upload_chunk chunk;
	struct digest digest;
	struct upload_commit commit;
	struct upload u;

	memset(text, 'a' + which, (size_t)which + 3);
	chunk = h_chunk(text);
	digest = h_digest(text);
	assert_int_equal(await_upload_start(h_db, &owner, &target, DIGEST_SHA256, &u), 0);
	assert_int_equal(
		await_upload_commit(h_db, &owner, &u, &chunk, 1, &digest, NULL, &commit), 0);
	package[of].id = u.package_id;
	return digest;
}

static void remember(int of, int64_t id, const struct manifest_new *m, const char *text)
{
	struct item *i = &item[items++];

	*i = (struct item){id, of, m->digest, *m, .used_on = today};
	snprintf(i->text, sizeof(i->text), "%s", text);
	for (size_t k = 0; k < m->blobs_count + m->children_count; k++)
		i->references[k] = m->blobs_count > 0 ? m->blobs[k] : m->children[k];
	i->manifest.blobs = i->manifest.children = i->references;
	if (m->subject != NULL) {
		i->subject = *m->subject;
		i->manifest.subject = &i->subject;
	}
}

static void note_use(int64_t id)
{
	for (int i = 0; i < items; i++)
		if (item[i].id == id)
			item[i].used_on = today;
}

/* The version that has the tag, or 0. */
static int64_t await_tagged(int of, const char *tag)
{
	int64_t id = 0;

	assert_int_equal(await_db_int64(h_db,
					DB_READ("SELECT max(manifest_id) FROM tag "
						"WHERE package_id = $1 AND name = $2",
						package[of].id, tag),
					&id),
			 0);
	return id;
}

/*
 * The text determines the manifest's content, so the same text pushes the same manifest.
 * Records it, and returns 0 if a child was deleted meanwhile.
 */
static int64_t await_put(int of, struct manifest_new *m, const char *text, const char *tag)
{
	struct arena *a = arena_new();
	struct manifest_put put = {};
	int64_t former = await_tagged(of, tag);
	int rc;

	m->target = (struct package_target){.package_id = package[of].id, .published = true};
	m->digest = h_digest(text);
	m->bytes = (struct slice){text, strlen(text)};
	m->layer_type = "";
	m->tags = &tag;
	m->tags_count = tag != NULL;
	rc = await_manifest_put(h_db, a, &owner, m, &put);
	assert_true(rc == 0 || rc == ERR_FIXED_TAG ||
		    (rc == ERR_NOT_FOUND && m->children_count > 0));
	if (rc == 0) {
		remember(of, put.manifest_id, m, text);
		note_use(former);
	}
	arena_free(a);
	return rc == 0 ? put.manifest_id : 0;
}

static const char *any_tag(char out[32])
{
	switch (pick(7)) {
	case 0:
		return NULL;
	case 1:
		return "latest";
	case 2:
		snprintf(out, 32, "1.%d.%d-alpine", pick(3), pick(9));
		return out;
	case 3:
	case 4:
		snprintf(out, 32, "1.%d.%d", pick(3), pick(9));
		return out;
	default:
		snprintf(out, 32, "pr-%d", pick(40));
		return out;
	}
}

static void await_push_image(int of, const struct digest *subject, const char *tag)
{
	struct digest layer[3];
	struct manifest_new m = {.media_type = MEDIA_OCI_MANIFEST,
				 .kind = MANIFEST_IMAGE,
				 .artifact_type =
					 subject != NULL ? "x/signature" : MEDIA_OCI_CONFIG,
				 .subject = subject,
				 .blobs = layer,
				 .blobs_count = 1 + (size_t)pick(3)};
	char text[80];
	int len = snprintf(text, sizeof(text), "{%d %d", pick(20),
			   subject != NULL ? subject->bytes[0] * 256 + subject->bytes[1] : -1);

	for (size_t i = 0; i < m.blobs_count; i++) {
		int which = pick(LAYERS);

		layer[i] = await_layer(of, which);
		len += snprintf(text + len, sizeof(text) - (size_t)len, " %d", which);
	}
	await_put(of, &m, text, tag);
}

/* Of up to three of the last versions, which may have others, or have gone. */
static void await_push_index(void)
{
	struct digest child[3];
	struct manifest_new m = {
		.media_type = MEDIA_OCI_INDEX, .kind = MANIFEST_INDEX, .children = child};
	int of = pick(PACKAGES);
	char text[80] = "[", tag[32];

	for (int i = items - 1; i >= 0 && i > items - 20 && m.children_count < 3; i--) {
		if (item[i].package != of || pick(2) == 0)
			continue;
		snprintf(text + strlen(text), sizeof(text) - strlen(text), "%02x%02x%02x%02x ",
			 item[i].digest.bytes[0], item[i].digest.bytes[1],
			 item[i].digest.bytes[2], item[i].digest.bytes[3]);
		child[m.children_count++] = item[i].digest;
	}
	if (m.children_count > 0)
		await_put(of, &m, text, any_tag(tag));
}

static const struct item *any_item(void)
{
	return &item[items - 1 - pick(items < 200 ? items : 200)];
}

/* By its subject, or as older clients do it. */
static void await_sign(void)
{
	const struct item *i = any_item();
	char tag[80] = "sha256-";

	for (int k = 0; k < 32; k++)
		snprintf(tag + 7 + 2 * k, 3, "%02x", i->digest.bytes[k]);
	snprintf(tag + 71, 5, ".sig");
	if (pick(2) == 0)
		await_push_image(i->package, &i->digest, NULL);
	else
		await_push_image(i->package, NULL, tag);
}

static void await_push_again(void)
{
	struct item copy = *any_item();
	char tag[32];

	await_put(copy.package, &copy.manifest, copy.text, pick(2) == 0 ? NULL : any_tag(tag));
}

/* Points a tag at a version, or deletes it. */
static void await_retag(void)
{
	const struct item *i = any_item();
	char name[32];
	struct tag_put put = {.package_id = package[i->package].id,
			      .name = any_tag(name),
			      .digest = &i->digest,
			      .pusher_role = ROLE_ADMIN};
	int64_t former = await_tagged(i->package, put.name);
	int rc;

	if (put.name == NULL)
		return;
	if (pick(3) == 0) {
		rc = await_db_exec(h_db, DB_WRITE("SELECT tag_delete(" ACTOR_SQL ", $5, $6)",
						  &owner, put.package_id, put.name));
	} else {
		rc = await_tag_put(h_db, &owner, &put);
		if (rc >= 0)
			note_use(i->id);
	}
	assert_true(rc >= 0 || rc == ERR_NOT_FOUND || rc == ERR_FIXED_TAG);
	if (rc >= 0)
		note_use(former);
}

/* A GET or a HEAD, which the keeper may not have aggregated yet. */
static void await_pull(void)
{
	const struct item *i = any_item();

	assert_int_equal(
		await_db_exec(
			h_db,
			DB_WRITE("INSERT INTO download (package_id, manifest_id, day, "
				 "downloads, checks, last_at) VALUES ($1, $2, current_date, "
				 "$3, 1 - $3, CASE $3 WHEN 1 THEN now() END)",
				 package[i->package].id, i->id, pick(2))),
		0);
	note_use(i->id);
}

static void await_hold(void)
{
	struct arena *a = arena_new();
	const struct item *i = any_item();
	struct hold_request hold = {.package_id = package[i->package].id,
				    .cluster = "prod",
				    .digest = &i->digest,
				    .count = 1,
				    .seconds = 3 * 86400};
	struct actor nobody = {};
	int64_t *unknown;
	size_t count;

	assert_int_equal(await_retention_hold(h_db, a, &nobody, &hold, &unknown, &count), 0);
	arena_free(a);
}

static void await_by_hand(void)
{
	const struct item *i = any_item();
	struct version_removal v = {
		.package_id = package[i->package].id, .id = i->id, .force = true};
	struct arena *a = arena_new();
	struct version_effects found;
	int rc;

	if (pick(3) == 0)
		rc = await_version_remove(h_db, a, &owner, &v, &found);
	else
		restored +=
			(rc = await_version_restore(h_db, &owner, v.package_id, i->id)) == 0;
	assert_true(rc == 0 || rc == ERR_NOT_FOUND || rc == ERR_FIXED_TAG);
	arena_free(a);
}

static void await_days_go_by(void)
{
	struct arena *a = arena_new();
	json_t *batch;

	today++;
	assert_int_equal(await_downloads_aggregate(h_db, a, 1000, 0, &batch), 0);
	arena_free(a);
	await_h_sql("UPDATE download_check SET last_at = last_at - interval '1 day'");
	await_h_sql("UPDATE tag_loss SET lost_at = lost_at - interval '1 day', "
		    "tagged_at = tagged_at - interval '1 day'");
	await_h_sql("UPDATE manifest SET created_at = created_at - interval '1 day', "
		    "pushed_again_at = pushed_again_at - interval '1 day'");
	await_h_sql("UPDATE tag SET updated_at = updated_at - interval '1 day'");
	await_h_sql("UPDATE download_version SET last_at = last_at - interval '1 day'");
	await_h_sql("UPDATE retention_hold SET until = until - interval '1 day'");
}

static void await_rules(void)
{
	/* clang takes texts of several lines in an array for a forgotten comma */
	static const char versions[] =
		"{\"protect\": [\"latest\"], \"rules\": [{\"name\": \"versions\", \"tags\": "
		"[\"1.*\"], \"keep\": {\"newest\": 2, \"order\": \"version\", \"per\": "
		"\"minor\"}}]}";
	static const char pulls[] =
		"{\"rules\": [{\"name\": \"pulls\", \"tags\": [\"pr-*\"], \"keep\": "
		"{\"pulled_within\": \"3d\", \"pushed_within\": \"2d\"}}, {\"name\": \"none\", "
		"\"untagged\": true, \"keep\": {\"newest\": 2}}]}";
	static const char all[] =
		"{\"minimum_age\": \"2d\", \"rules\": [{\"name\": \"all\", \"tags\": [\"*\"], "
		"\"untagged\": true, \"keep\": {\"newest\": 5}}]}";
	static const char *const documents[] = {"{\"rules\": []}", versions, pulls, all};
	static const char *const fixed = "1.2.?", *const pattern = "1.2._";
	struct retention_globs globs = {&fixed, &pattern, (size_t)(pick(4) == 0)};
	struct retention_owner of = {owner.account_id, package[pick(PACKAGES)].id};

	if (pick(2) == 0)
		of.package_id = 0;
	assert_int_equal(
		await_retention_set(h_db, &owner, &of, &globs, documents[pick(4)], NULL), 0);
}

static int64_t await_live_bytes(int of)
{
	struct usage u;

	await_h_usage_totals();
	assert_int_equal(await_usage(h_db, USAGE_PACKAGE, package[of].id, 0, &u), 0);
	return u.live;
}

/* Counts violations of the invariants. */
static const struct {
	const char *what, *sql;
} broken[] = {
	{"a live index without one of its manifests",
	 "SELECT count(*) FROM manifest m JOIN manifest_child c ON c.manifest_id = m.id "
	 "JOIN manifest k ON (k.package_id, k.algorithm, k.digest) "
	 "= (c.package_id, c.algorithm, c.digest) "
	 "WHERE m.deleted_at IS NULL AND k.deleted_at IS NOT NULL"},
	{"a live image without one of its layers",
	 "SELECT count(*) FROM manifest m JOIN manifest_blob r ON r.manifest_id = m.id "
	 "LEFT JOIN package_blob l ON l.package_id = r.package_id AND l.algorithm = "
	 "r.algorithm AND l.digest = r.digest AND l.deleted_at IS NULL "
	 "WHERE m.deleted_at IS NULL AND l.digest IS NULL"},
	{"a tag that leads to what is gone",
	 "SELECT count(*) FROM tag t JOIN manifest m ON m.id = t.manifest_id "
	 "WHERE m.deleted_at IS NOT NULL OR m.deferred_at IS NOT NULL"},
};

static void await_check(void)
{
	for (size_t i = 0; i < countof(broken); i++)
		if (await_h_int(broken[i].sql) != 0)
			fail_msg("%s", broken[i].what);
}

/* Rules never delete an existing image that a cluster runs. */
static const char running[] =
	"SELECT count(*) FROM retention_hold h JOIN manifest m USING (package_id, algorithm, "
	"digest) WHERE h.until > now() AND m.deleted_at IS NULL";

static int gone_in_all;

static void await_run(int of)
{
	const struct retention_image **goes;
	struct arena *a = arena_new();
	struct retention_evaluation course;
	struct retention_freed freed;
	struct retention_run run;
	int64_t before = await_live_bytes(of), held = await_h_int(running);
	size_t n = 0;

	assert_int_equal(await_retention_evaluate(h_db, a, package[of].id,
						  &(struct retention_draft){}, 0, &course),
			 0);
	goes = arena_alloc(a, (course.verdict.count + 1) * sizeof(*goes));
	for (size_t i = 0; i < course.verdict.count; i++)
		if (course.verdict.image[i].why == RETENTION_DELETE)
			goes[n++] = &course.verdict.image[i];
	assert_int_equal(await_retention_freed(h_db, package[of].id, goes, n, &freed), 0);
	assert_int_equal(await_retention_run(h_db, package[of].id, &run), 0);
	gone_in_all += (int)run.images;
	for (size_t i = 0; i < course.verdict.count; i++) {
		const struct retention_image *image = &course.verdict.image[i];
		int64_t live = await_count("SELECT count(*) FROM manifest WHERE id = %lld AND "
					   "deleted_at IS NULL AND deferred_at IS NULL",
					   image->id);

		if (live != (image->why != RETENTION_DELETE))
			fail_msg("%s is %s: %s", image->tags, live ? "there" : "gone",
				 retention_reason_names[image->why]);
	}
	assert_int_equal(before - await_live_bytes(of), freed.bytes);
	await_check();
	assert_int_equal(await_h_int(running), held);
	arena_free(a);
}

/* All pages, as a text: the effects that a dry run must predict. */
static const char *await_bulk_pages(struct arena *a, const struct bulk_request *q,
				    struct int64_list *deleted)
{
	struct bulk_cursor cursor = {.before = INT64_MAX};
	const char *text = "";

	while (cursor.before != 0) {
		struct bulk_page page;

		assert_int_equal(await_bulk_delete(h_db, a, q, &cursor, &page), 0);
		for (size_t i = 0; i < page.count; i++) {
			const struct bulk_effect *e = &page.effect[i];

			text = arena_printf(a, "%s %lld:%d", text, (long long)e->id,
					    e->outcome);
			if (e->outcome == BULK_DELETED && !q->dry_run)
				int64_list_add(a, deleted, &e->id, 1);
		}
	}
	return text;
}

/* The version's last day of use, by this test's own records. */
static int last_use(int64_t id)
{
	int day = 0;

	for (int i = 0; i < items; i++)
		if (item[i].id == id && item[i].used_on > day)
			day = item[i].used_on;
	return day;
}

static int bulk_deleted;

static void await_bulk(int of)
{
	static const char *const globs[] = {"pr-*", "1.*"};
	const int days = 2 + pick(4);
	struct bulk_request q = {.package_id = package[of].id, .who = &owner, .dry_run = true};
	struct arena *a = arena_new();
	struct int64_list deleted = {};
	int64_t held = await_h_int(running);
	int conditions = pick(3);
	const char *predicted;

	q.limit = 3 + pick(40);
	q.keep = 3 * pick(3);
	q.mode = pick(2) == 0 ? VERSION_DEFER : VERSION_REFUSE;
	q.untagged = conditions == 1;
	q.tags = (struct retention_globs){.glob = globs, .count = conditions == 2 ? 2 : 0};
	q.unpulled = time(NULL) - days * 86400 - 43200;
	predicted = await_bulk_pages(a, &q, &deleted);
	q.dry_run = false;
	assert_string_equal(await_bulk_pages(a, &q, &deleted), predicted);
	for (size_t i = 0; i < deleted.count; i++)
		if (last_use(deleted.id[i]) >= today - days)
			fail_msg("version %lld is in use", (long long)deleted.id[i]);
	assert_int_equal(await_h_int(running), held);
	await_check();
	bulk_deleted += (int)deleted.count;
	arena_free(a);
}

H_TEST(deletions_match_previews_after_random_changes)
{
	int steps = number("PACKHOUSE_TEST_STEPS", 600);
	char tag[32];

	seed = (unsigned)number("PACKHOUSE_TEST_SEED", 7);
	owner.account_id = await_h_user("owner");
	for (int i = 0; i < PACKAGES; i++) {
		struct manifest_new m = {.media_type = MEDIA_OCI_MANIFEST,
					 .kind = MANIFEST_IMAGE};

		snprintf(package[i].name, sizeof(package[i].name), "p%d", i);
		await_layer(i, 0);
		await_put(i, &m, "{}", "first");
	}
	for (int step = 0; step < steps; step++) {
		int what = pick(100);

		if (items > ITEMS - 10)
			items = ITEMS / 2;
		if (what < 30)
			await_push_image(pick(PACKAGES), NULL, any_tag(tag));
		else if (what < 38)
			await_push_index();
		else if (what < 46)
			await_sign();
		else if (what < 52)
			await_push_again();
		else if (what < 58)
			await_retag();
		else if (what < 66)
			await_pull();
		else if (what < 69)
			await_hold();
		else if (what < 76)
			await_by_hand();
		else if (what < 86)
			await_days_go_by();
		else if (what < 89)
			await_rules();
		else if (what < 94)
			await_bulk(pick(PACKAGES));
		else
			await_run(pick(PACKAGES));
	}
	print_message("rules deleted %d images, bulk deletion %d versions, %d were restored\n",
		      gone_in_all, bulk_deleted, restored);
	assert_true(gone_in_all > steps / 40 && bulk_deleted > steps / 40 && restored > 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(deletions_match_previews_after_random_changes),
	};

	return cmocka_run_group_tests(tests, h_setup, h_teardown);
}
