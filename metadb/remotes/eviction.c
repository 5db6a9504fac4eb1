/*
 * A scan evaluates each package of a cache with the retention evaluator, which knows what an
 * image is, when it was last used and what protects it. It remembers the least recently used
 * images of the whole cache and then evicts them in order, one transaction each. See
 * remotes/cache_eviction.sql for the schedule and the limits.
 */
#include "metadb/remotes/eviction.h"

#include <stdlib.h>
#include <string.h>

#include "metadb/core/modes.h"
#include "metadb/core/query.h"
#include "metadb/retention/evaluate.h"
#include "metadb/retention/remove.h"
#include "proto/async/loop.h"
#include "proto/base/log.h"

constexpr int IN_USE_SECONDS = 600;
constexpr int BATCH = 1000; /* images that one scan evicts at most */
constexpr int PARTS_MAX = 50;
constexpr int PAGE = 200;
constexpr int RENEW_MS = 30000;

struct candidate {
	int64_t package_id, id;
	int64_t pushed_at, pulled_at;
	size_t holders;
	char *stamp, *tags;
};

struct scan {
	struct metadb *db;
	int64_t keeper, remote_id, account_id, version;
	int64_t unused_since, excess; /* 0: no eviction by age, or by size */
	int64_t renewed_ms;
	struct candidate candidate[2 * BATCH];
	size_t count;
};

static int64_t last_used(const struct candidate *c)
{
	return c->pushed_at > c->pulled_at ? c->pushed_at : c->pulled_at;
}

/* A tagged platform inherits the use of its index, and cannot be deleted before it. */
static int compare_candidates(const void *left, const void *right)
{
	const struct candidate *a = left, *b = right;

	if (last_used(a) != last_used(b))
		return last_used(a) < last_used(b) ? -1 : 1;
	if (a->holders != b->holders)
		return a->holders < b->holders ? -1 : 1;
	return (a->id > b->id) - (a->id < b->id);
}

static void keep_oldest(struct scan *s, size_t count)
{
	qsort(s->candidate, s->count, sizeof(s->candidate[0]), compare_candidates);
	for (; s->count > count; s->count--) {
		free(s->candidate[s->count - 1].stamp);
		free(s->candidate[s->count - 1].tags);
	}
}

static void add_candidates(struct scan *s, int64_t package_id,
			   const struct retention_evaluation *e)
{
	for (size_t i = 0; i < e->verdict.count; i++) {
		const struct retention_image *image = &e->verdict.image[i];
		struct candidate c = {.package_id = package_id,
				      .id = image->id,
				      .pushed_at = image->pushed_at,
				      .pulled_at = image->pulled_at,
				      .holders = image->holders_count};

		/* A part without holders, such as the signature of an image that was never
		 * pulled, is evicted on its own. */
		if (image->why != RETENTION_DELETE || (image->part && c.holders > 0) ||
		    (s->excess == 0 && last_used(&c) >= s->unused_since))
			continue;
		c.stamp = xstrdup(e->stamp);
		c.tags = xstrdup(image->tags);
		s->candidate[s->count++] = c;
		if (s->count == 2 * BATCH)
			keep_oldest(s, BATCH);
	}
}

/* Of the stored retention rules, only the immutable and protected tags apply to eviction. */
static void use_eviction_rule(struct retention_evaluation *e)
{
	static const char *const any[] = {"*"};
	static struct retention_rule rule = {
		.tags = {.glob = any, .count = 1},
		.untagged = true,
		.pulled_within = IN_USE_SECONDS,
	};

	if (e->verdict.rules_count == 0)
		e->verdict.rules_count = 1;
	for (size_t i = 0; i < e->verdict.rules_count; i++) {
		e->rules[i].minimum_age = 0;
		e->rules[i].rule = &rule;
		e->rules[i].count = 1;
	}
	for (size_t i = 0; i < e->verdict.count; i++)
		e->verdict.image[i].popular = false;
	e->verdict.bulk = true;
	e->verdict.tagged_elsewhere = true; /* the last tagged image is evicted too */
}

/* ERR_CONFLICT: the scan is obsolete. */
static int await_renew_claim(struct scan *s)
{
	int rc;

	if (clock_now_ms() - s->renewed_ms < RENEW_MS)
		return 0;
	s->renewed_ms = clock_now_ms();
	rc = await_db_bool(s->db, DB_WRITE("SELECT cache_eviction_renew($1, $2, $3)", s->keeper,
					   s->remote_id, s->version));
	return rc < 0 ? rc : rc == 1 ? 0 : ERR_CONFLICT;
}

/* Adds the images that may be evicted to the candidates, or removes an empty package. */
static int await_scan_package(struct scan *s, struct arena *a, int64_t package_id)
{
	const struct retention_scope scope = {.package_id = package_id, .parts = true};
	struct retention_evaluation e;
	int64_t before = INT64_MAX;
	int rc =
		await_retention_rules(s->db, a, package_id, &(struct retention_draft){}, 0, &e);

	while (rc == 0 && before != 0 && e.verdict.count < RETENTION_IMAGES_MAX) {
		struct int64_list ids;

		rc = await_retention_page(s->db, a, package_id, PAGE, &before, &ids);
		if (rc == 0)
			rc = await_retention_load(s->db, a, &scope, &ids, &e.verdict);
		if (rc == 0)
			rc = await_renew_claim(s);
	}
	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (e.verdict.count == 0)
		return await_db_exec(s->db,
				     DB_WRITE("SELECT cache_package_evict($1)", package_id));
	use_eviction_rule(&e);
	rc = await_retention_apply_policy(a, &e.verdict);
	if (rc == 0)
		add_candidates(s, package_id, &e);
	return rc;
}

static int await_scan(struct scan *s)
{
	char *name = xstrdup("");
	int64_t package_id = 1;
	int rc = 0;

	while (rc == 0 && package_id != 0) {
		struct arena *a = arena_new();
		const char *next;

		rc = await_retention_package(s->db, a, s->account_id, name, false, &package_id,
					     &next);
		if (rc == 0 && package_id != 0) {
			free(name);
			name = xstrdup(next);
			rc = await_scan_package(s, a, package_id);
		}
		arena_free(a);
	}
	free(name);
	keep_oldest(s, BATCH);
	return rc;
}

static int await_evict(struct scan *s, struct eviction_result *out)
{
	int64_t deadline = clock_now_ms() + RETENTION_VERDICT_MS;
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < s->count; i++) {
		const struct candidate *c = &s->candidate[i];
		bool by_age = out->bytes >= s->excess;
		int64_t began = clock_now_ms();
		struct arena *a;
		json_t *row;

		if ((by_age && last_used(c) >= s->unused_since) || began > deadline ||
		    mode_seen(s->db) != MODE_NORMAL)
			break;
		a = arena_new();
		rc = await_db_object(
			s->db, a,
			DB_WRITE("SELECT versions, freed FROM cache_image_evict($1, $2, "
				 "$3, $4, $5, $6, $7, $8, $9, $10, $11)",
				 s->keeper, s->remote_id, s->version, by_age, c->package_id,
				 c->id, c->stamp, c->tags, c->pushed_at, c->pulled_at,
				 PARTS_MAX),
			&row);
		if (rc == 0) {
			out->images += row_int(row, "versions") > 0;
			out->versions += row_int(row, "versions");
			out->bytes += row_int(row, "freed");
		}
		arena_free(a);
		if (rc == 0)
			rc = await_retention_pause(began);
	}
	return rc;
}

static int await_run_claimed(struct scan *s, struct eviction_result *out)
{
	int64_t began = s->renewed_ms = clock_now_ms(), scan_ms;
	int rc = s->unused_since > 0 || s->excess > 0 ? await_scan(s) : 0;

	scan_ms = clock_now_ms() - began;
	if (rc == 0)
		rc = await_evict(s, out);
	keep_oldest(s, 0);
	if (rc < 0 && rc != ERR_CONFLICT)
		return rc;
	/* After evictions the next scan is due at once, because more may be needed. */
	if (out->images > 0 || rc == ERR_CONFLICT)
		scan_ms = 0;
	return await_db_exec(
		s->db, DB_WRITE("SELECT cache_eviction_release($1, $2, $3 * interval '1 ms')",
				s->keeper, s->remote_id, scan_ms));
}

int await_cache_evict_next(struct metadb *db, int64_t keeper, int64_t after,
			   int64_t interval_ms, struct eviction_result *out)
{
	struct arena *a = arena_new();
	struct scan *s = arena_alloc(a, sizeof(*s));
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_WRITE("SELECT id, account_id, version, unused_since, excess FROM "
			 "cache_eviction_claim($1, $2, $3 * interval '1 ms')",
			 keeper, after, interval_ms),
		&row);

	if (rc == 0) {
		s->remote_id = row_int(row, "id");
		s->account_id = row_int(row, "account_id");
		s->version = row_int(row, "version");
		s->unused_since = row_int(row, "unused_since");
		s->excess = row_int(row, "excess");
	}
	s->db = db;
	s->keeper = keeper;
	*out = (struct eviction_result){.remote_id = s->remote_id};
	if (rc == 0 && s->remote_id != 0)
		rc = await_run_claimed(s, out);
	arena_free(a);
	return rc;
}
