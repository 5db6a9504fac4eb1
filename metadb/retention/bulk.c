/*
 * Implements bulk deletion, one page of versions per request. Only `keep` and the last tagged
 * version depend on the whole package. The first page surveys the package for them and puts the
 * result into the cursor, so all pages together read each version about twice.
 *
 * Whether a version is selected does not depend on what earlier pages have deleted (p_since in
 * images/images.sql). A dry run therefore selects the same versions as the deletion,
 * and needs to replay only those images of earlier pages that share parts with this one.
 */
#include "metadb/retention/bulk.h"

#include <stdlib.h>
#include <sys/param.h>

#include "metadb/core/query.h"
#include "metadb/retention/evaluate.h"
#include "metadb/retention/remove.h"
#include "proto/compute/compute.h"

constexpr int STEP = 200; /* versions */
/* A page ends early after this many effects. It also limits the references that a replay reads.
 */
constexpr int EFFECTS_MAX = 10000;
/* Rules measure ages from the time of the evaluation. This one is after any valid condition. */
constexpr int64_t FAR_FUTURE = INT64_C(1) << 40;

struct bulk {
	struct metadb *db;
	struct arena *arena;
	const struct bulk_request *request;
	struct bulk_cursor *cursor;
	struct retention_rule rule;
	struct retention_rules rules[3]; /* the request's, then the stored ones */
	size_t rules_count;
	const char *stamp;
	bool paused;
	bool named;		/* see `ids` in struct bulk_request */
	int64_t recent;		/* when the minimum age began, in Unix seconds; 0: it is off */
	unsigned part_kinds;	/* parts of these kinds are selected on their own */
	struct int64_list gone; /* deleted so far */
	struct bulk_page *page; /* NULL during a replay */
	size_t capacity;	/* of page->effect */
};

/*
 * Parts are normally deleted only with their image. A request selects them on their own if it
 * asks for `child`, or for signatures and attestations and no kind of image.
 */
static unsigned part_kinds(unsigned kinds)
{
	const unsigned parts = RETENTION_CHILD | RETENTION_SIGNATURE | RETENTION_ATTESTATION;

	return (kinds & ~parts) == 0 ? kinds : kinds & RETENTION_CHILD;
}

static int await_prepare(struct bulk *b)
{
	static const char *const any[] = {"*"};
	const struct bulk_request *q = b->request;
	struct retention_evaluation stored;
	int64_t age;
	int rc = await_retention_rules(b->db, b->arena, q->package_id,
				       &(struct retention_draft){}, 0, &stored);

	if (rc < 0)
		return rc;
	b->part_kinds = part_kinds(q->kinds);
	b->named = q->ids.count > 0 && q->tags.count == 0 && !q->untagged && q->older == 0 &&
		   q->unpulled == 0 && q->keep == 0;
	/* Pulls of an image must not delay the revocation of its signatures. */
	age = b->named || (q->mode == VERSION_REVOKE && b->part_kinds != 0)
		      ? 0
		      : retention_minimum_age(&stored.verdict);
	b->recent = age > 0 ? stored.verdict.at - age : 0;
	b->rule = (struct retention_rule){
		.tags = q->tags,
		.untagged = q->tags.count == 0,
		.kinds = q->kinds,
		.pushed_within = q->older != 0 ? FAR_FUTURE - q->older + 1 : 0,
		.pulled_within = q->unpulled != 0 ? FAR_FUTURE - q->unpulled + 1 : 0,
		.ignore_pulls = q->ignore_pulls || age == 0,
	};
	if (q->tags.count == 0 && !q->untagged)
		b->rule.tags = (struct retention_globs){.glob = any, .count = 1};
	b->rules[b->rules_count++] =
		(struct retention_rules){.minimum_age = FAR_FUTURE - stored.verdict.at + age,
					 .rule = &b->rule,
					 .count = 1};
	for (size_t i = 0; i < stored.verdict.rules_count; i++)
		b->rules[b->rules_count++] = (struct retention_rules){
			.fixed = stored.rules[i].fixed, .protect = stored.rules[i].protect};
	b->stamp = stored.stamp;
	b->paused = stored.verdict.paused;
	return 0;
}

static int descending(int64_t a, int64_t b)
{
	return (a < b) - (a > b);
}

static int compare_ids(const void *a, const void *b)
{
	return descending(*(const int64_t *)a, *(const int64_t *)b);
}

static int compare_images(const void *a, const void *b)
{
	return descending(((const struct retention_image *)a)->id,
			  ((const struct retention_image *)b)->id);
}

/* Newest first. */
static int compare_ranks(const void *left, const void *right)
{
	const struct bulk_rank *a = left, *b = right;

	return a->sequence != b->sequence ? descending(a->sequence, b->sequence)
					  : descending(a->id, b->id);
}

/* The holders of the images that are not among the images, by descending id. */
static struct int64_list missing_holders(struct arena *a, const struct retention_case *c)
{
	struct int64_list ids = {};
	size_t count = 0;

	for (size_t i = 0; i < c->count; i++)
		int64_list_add(a, &ids, c->image[i].holders, c->image[i].holders_count);
	if (ids.count > 0)
		qsort(ids.id, ids.count, sizeof(*ids.id), compare_ids);
	for (size_t i = 0; i < ids.count; i++)
		if ((count == 0 || ids.id[i] != ids.id[count - 1]) &&
		    retention_find(c, ids.id[i]) == NULL)
			ids.id[count++] = ids.id[i];
	ids.count = count;
	return ids;
}

/* Evaluates these versions, which are in descending order, together with their holders. */
static int await_evaluate(const struct bulk *b, struct arena *a, const struct int64_list *ids,
			  struct retention_case *c)
{
	const struct retention_scope scope = {.package_id = b->request->package_id,
					      .since = b->cursor->started,
					      .parts = b->part_kinds != 0};
	struct int64_list holders;
	int rc;

	*c = (struct retention_case){.rules = b->rules,
				     .rules_count = b->rules_count,
				     .at = FAR_FUTURE,
				     .paused = b->paused,
				     .bulk = true,
				     .tagged_elsewhere = true};
	rc = await_retention_load(b->db, a, &scope, ids, c);
	if (rc < 0 || c->count == 0)
		return rc;
	holders = missing_holders(a, c);
	rc = await_retention_load(b->db, a, &scope, &holders, c);
	if (rc < 0)
		return rc;
	qsort(c->image, c->count, sizeof(*c->image), compare_images);
	for (size_t i = 0; i < c->count; i++) {
		c->image[i].popular &= !b->request->popular;
		c->image[i].held &= !b->named || (c->image[i].kinds & RETENTION_RESTORED) == 0;
	}
	return await_retention_apply_policy(a, c);
}

/*
 * Does the minimum age keep it? An untagged version may be a platform image whose index has not
 * arrived yet, so `keep` does not count it either.
 */
static bool is_young(const struct bulk *b, const struct retention_image *image)
{
	return b->recent != 0 && b->request->older == 0 && b->request->unpulled == 0 &&
	       *image->tags == '\0' && !image->part && !image->accessory &&
	       image->pushed_at > b->recent;
}

/* Does it meet the conditions other than `keep`? */
static bool matches(const struct bulk *b, const struct retention_image *image)
{
	return image != NULL && image->expired &&
	       (!image->part || (image->kinds & b->part_kinds) != 0);
}

static bool is_requested(const struct bulk *b, int64_t id)
{
	const struct int64_list *ids = &b->request->ids;

	for (size_t i = 0; i < ids->count; i++)
		if (ids->id[i] == id)
			return true;
	return ids->count == 0;
}

/* Copies with the same time have the same rank, so `keep` keeps all of them or none. */
static struct bulk_rank rank_of(const struct retention_image *image)
{
	return (struct bulk_rank){image->sequence,
				  (image->kinds & RETENTION_COPIED) != 0 ? 0 : image->id};
}

/* `keep` keeps such a version without counting it. */
static bool is_unordered(const struct retention_image *image)
{
	return ((image->part ? image->unit : image)->kinds & RETENTION_UNORDERED) != 0;
}

/*
 * The rank that a matching version gives its unit. As in a rule, a unit ranks as the newest of
 * its matching versions, so an index that does not match has no effect on the order. Parts and
 * referrers have the rank of the image that they belong to.
 */
static struct bulk_rank counted_rank(const struct bulk *b, const struct retention_image *image)
{
	return rank_of(b->part_kinds != 0 || image->attached ? image->unit : image);
}

/* Does the version match, and is it new enough for `keep`? */
static bool is_recent(const struct bulk *b, const struct retention_image *image)
{
	const struct bulk_rank *oldest = &b->cursor->oldest_kept[image->unit->group];
	struct bulk_rank own = rank_of(image), counted = counted_rank(b, image);

	return matches(b, image) && (is_unordered(image) || compare_ranks(&own, oldest) <= 0 ||
				     compare_ranks(&counted, oldest) <= 0);
}

/* A matching version. It consists of int64_t, so that a int64_list can hold it. */
struct entry {
	struct bulk_rank rank; /* first, for compare_ranks() */
	int64_t unit, standing;
};
#define ENTRY_NUMBERS (sizeof(struct entry) / sizeof(int64_t))

/* By unit, then newest first. */
static int compare_entries(const void *left, const void *right)
{
	const struct entry *a = left, *b = right;

	return a->unit != b->unit ? descending(a->unit, b->unit) : compare_ranks(a, b);
}

struct survey {
	struct bulk *bulk;
	struct int64_list entries[RETENTION_GROUPS];
	size_t images;
	int64_t stays;	   /* the highest standing among the versions that stay */
	struct entry last; /* the best candidate for the last tagged version */
	int64_t last_id;
};

static int64_t higher(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static void survey_image(struct survey *s, struct arena *a, const struct retention_image *image)
{
	const struct retention_image *unit = image->unit;
	struct bulk_rank rank = counted_rank(s->bulk, image);
	enum retention_standing standing = retention_standing(image);
	bool match = matches(s->bulk, image) && !is_young(s->bulk, image) &&
		     !(s->bulk->request->keep > 0 && is_unordered(image));

	s->images++;
	if (match && s->bulk->request->keep > 0)
		int64_list_add(a, &s->entries[unit->group],
			       (int64_t[]){rank.sequence, rank.id, unit->id, standing},
			       ENTRY_NUMBERS);
	if (!match || image->why != RETENTION_DELETE || !is_requested(s->bulk, image->id)) {
		/* As in the deletion of a single version, a tag on any kind suffices. */
		if (s->bulk->named && standing == STANDING_TAGGED)
			standing = STANDING_TAGGED_IMAGE;
		s->stays = higher(s->stays, standing);
		return;
	}
	if (matches(s->bulk, unit) && retention_standing(unit) >= standing)
		image = unit;
	rank = rank_of(image);
	if (standing > s->last.standing ||
	    (standing == s->last.standing && compare_ranks(&rank, &s->last.rank) < 0)) {
		s->last = (struct entry){.rank = rank, .standing = standing};
		s->last_id = image->id;
	}
}

/* Leaves one entry per unit, newest first, and returns their number. */
static size_t rank_units(struct entry *entry, size_t count)
{
	size_t units = 1;

	if (count == 0)
		return 0;
	qsort(entry, count, sizeof(*entry), compare_entries);
	for (size_t i = 1; i < count; i++) {
		struct entry *unit = &entry[units - 1];

		if (entry[i].unit == unit->unit)
			unit->standing = higher(unit->standing, entry[i].standing);
		else
			entry[units++] = entry[i];
	}
	qsort(entry, units, sizeof(*entry), compare_ranks);
	return units;
}

/* Sorts up to RETENTION_IMAGES_MAX entries, so it runs on the compute thread. */
static void finish_survey(void *arg)
{
	struct survey *s = arg;
	struct bulk_cursor *cursor = s->bulk->cursor;
	size_t keep = (size_t)s->bulk->request->keep;

	for (int group = 0; keep > 0 && group < RETENTION_GROUPS; group++) {
		struct entry *entry = (struct entry *)s->entries[group].id;
		size_t units = rank_units(entry, s->entries[group].count / ENTRY_NUMBERS);

		cursor->oldest_kept[group] =
			units >= keep ? entry[keep - 1].rank : (struct bulk_rank){};
		for (size_t i = 0; i < units && i < keep; i++)
			s->stays = higher(s->stays, entry[i].standing);
	}
	cursor->last = s->last.standing > s->stays ? s->last_id : 0;
}

static int await_survey(struct bulk *b)
{
	const struct bulk_request *q = b->request;
	struct survey s = {.bulk = b,
			   .stays = q->force || q->untagged ? STANDING_TAGGED_IMAGE : 0};
	int64_t before = INT64_MAX;
	int rc = await_db_int64(b->db,
				DB_READ("SELECT (extract(epoch FROM now()) * 1e6)::bigint"),
				&b->cursor->started);

	while (rc == 0 && before != 0 && (q->keep > 0 || s.stays < STANDING_TAGGED_IMAGE) &&
	       s.images < RETENTION_IMAGES_MAX) {
		struct arena *a = arena_new();
		struct int64_list ids;
		struct retention_case c;
		/* The first few usually settle a request without `keep`. */
		int32_t most = before == INT64_MAX ? STEP : BULK_PAGE_MAX;

		rc = await_retention_page(b->db, a, q->package_id, most, &before, &ids);
		if (rc == 0)
			rc = await_evaluate(b, a, &ids, &c);
		for (size_t i = 0; rc == 0 && i < ids.count; i++) {
			const struct retention_image *image = retention_find(&c, ids.id[i]);

			if (image != NULL)
				survey_image(&s, b->arena, image);
		}
		arena_free(a);
	}
	if (before != 0) /* if no tag would be left after all, image_delete() refuses */
		s.stays = STANDING_TAGGED_IMAGE;
	return rc < 0 ? rc : await_compute(s.images * sizeof(struct entry), finish_survey, &s);
}

/* Sets index->recent_child if a tagged version that is counted as this index is recent. */
static int await_check_children(const struct bulk *b, struct retention_image *index)
{
	struct arena *a = arena_new();
	struct int64_list ids;
	struct retention_case c = {};
	int rc = await_retention_ids(
		b->db, a, DB_READ("SELECT version_tagged_children($1)", index->id), &ids);

	if (rc == 0)
		rc = await_evaluate(b, a, &ids, &c);
	for (size_t i = 0; rc == 0 && i < c.count; i++)
		index->recent_child |=
			c.image[i].unit->id == index->id && is_recent(b, &c.image[i]);
	index->children_checked = true;
	arena_free(a);
	return rc;
}

/* Returns 1 if `keep` keeps this matching version, which depends on its whole unit. */
static int await_is_kept(const struct bulk *b, const struct retention_image *image)
{
	struct retention_image *unit = image->unit;
	int rc = 0;

	if (b->request->keep == 0)
		return 0;
	if (is_recent(b, image) || is_recent(b, unit))
		return 1;
	if (b->part_kinds == 0 && (unit->kinds & RETENTION_INDEX) != 0 &&
	    !unit->children_checked)
		rc = await_check_children(b, unit);
	return rc < 0 ? rc : unit->recent_child;
}

static void add_effect(struct bulk *b, int64_t id, enum bulk_outcome outcome,
		       const char *reason)
{
	struct bulk_page *page = b->page;

	if (page == NULL)
		return;
	if (page->count == b->capacity) {
		struct bulk_effect *old = page->effect;

		b->capacity = 2 * b->capacity + 64;
		page->effect = arena_alloc(b->arena, b->capacity * sizeof(*old));
		for (size_t i = 0; i < page->count; i++)
			page->effect[i] = old[i];
	}
	page->effect[page->count++] =
		(struct bulk_effect){.id = id, .outcome = outcome, .reason = reason};
}

/* Why a matching version must stay, or NULL. */
static const char *refusal(const struct bulk *b, const struct retention_image *image)
{
	if (image->why != RETENTION_DELETE)
		return retention_reason_names[image->why];
	if (is_young(b, image))
		return retention_reason_names[RETENTION_YOUNG];
	if (image->id == b->cursor->last)
		return retention_reason_names[RETENTION_LAST];
	for (size_t i = 0; i < image->holders_count; i++)
		if (image->holders[i] == b->cursor->last)
			return "needed";
	return NULL;
}

/* The versions that a cascade deletes in addition to the selected one, without their parts. */
struct cascade {
	struct int64_list ids; /* in descending order */
	bool tagged;	       /* one of them is */
};

/* Sets *reason if one of the versions must stay. */
static int await_plan_cascade(struct bulk *b, const struct retention_image *image,
			      struct cascade *out, const char **reason)
{
	struct retention_case c;
	struct arena *a;
	int rc = await_retention_ids(
		b->db, b->arena,
		DB_READ("SELECT ARRAY(SELECT g FROM version_plan($1, $2, $3, true, $4) p, "
			"unnest(p.goes) g WHERE g <> $2 ORDER BY g DESC)",
			b->request->package_id, image->id, db_int2(VERSION_CASCADE),
			db_int8s(b->gone.id, b->gone.count)),
		&out->ids);

	if (rc < 0)
		return rc;
	a = arena_new();
	rc = await_evaluate(b, a, &out->ids, &c);
	for (size_t i = 0; rc == 0 && *reason == NULL && i < out->ids.count; i++) {
		const struct retention_image *other = retention_find(&c, out->ids.id[i]);

		if (other == NULL)
			continue;
		out->tagged |= retention_standing(other) != STANDING_UNTAGGED;
		if (retention_guarded(other->why))
			*reason = retention_reason_names[other->why];
	}
	arena_free(a);
	return rc;
}

static bool in_cascade(const struct cascade *cascade, int64_t id)
{
	return cascade->ids.count > 0 && bsearch(&id, cascade->ids.id, cascade->ids.count,
						 sizeof(id), compare_ids) != NULL;
}

/* Reports the selected version, which is ids[0], then the parts, then the cascade. */
static void add_deleted(struct bulk *b, int64_t *ids, size_t count,
			const struct cascade *cascade)
{
	qsort(ids + 1, count - 1, sizeof(*ids), compare_ids);
	add_effect(b, ids[0], BULK_DELETED, NULL);
	for (size_t i = 1; i < count; i++)
		if (!in_cascade(cascade, ids[i]))
			add_effect(b, ids[i], BULK_PART, NULL);
	for (size_t i = 1; i < count; i++)
		if (in_cascade(cascade, ids[i]))
			add_effect(b, ids[i], BULK_DELETED, NULL);
}

/* Reports an image that was used after its evaluation, unless it has been deleted since. */
static int await_report_changed(struct bulk *b, int64_t id)
{
	int rc = await_db_bool(b->db,
			       DB_READ("SELECT EXISTS (SELECT FROM manifest WHERE id = $1 "
				       "AND coalesce(deleted_at, deferred_at) IS NULL)",
				       id));

	if (rc > 0)
		add_effect(b, id, BULK_REFUSED, "changed");
	return rc < 0 ? rc : 0;
}

static int await_remove(struct bulk *b, const struct retention_image *image,
			const struct cascade *cascade)
{
	const struct bulk_request *q = b->request;
	/* In a dry run the survey has already answered for the image's own tags. */
	const struct retention_removal removal = {.package_id = q->package_id,
						  .stamp = b->stamp,
						  .who = q->who,
						  .mode = q->mode,
						  .force = q->force ||
							   (q->dry_run && !cascade->tagged),
						  .dry_run = q->dry_run};
	struct retention_image evaluated = *image;
	size_t first = b->gone.count;
	int rc;

	/* The latest pull with which the image is still selected. */
	evaluated.pulled_at = MIN(q->unpulled != 0 ? q->unpulled - 1 : INT64_MAX,
				  b->rule.ignore_pulls ? INT64_MAX : b->recent);
	rc = await_retention_remove(b->db, b->arena, &removal, &evaluated, &b->gone);
	if (b->gone.count > first)
		add_deleted(b, b->gone.id + first, b->gone.count - first, cascade);
	if (rc == RETENTION_DEFERRED)
		add_effect(b, image->id, BULK_DEFERRED, NULL);
	else if (rc == ERR_CONFLICT)
		add_effect(b, image->id, BULK_REFUSED, "needed");
	else if (rc == VERSION_LAST)
		add_effect(b, image->id, BULK_REFUSED, retention_reason_names[RETENTION_LAST]);
	else if (rc == VERSION_MANY)
		add_effect(b, image->id, BULK_REFUSED,
			   retention_reason_names[RETENTION_TOO_MANY]);
	else if (rc == ERR_FIXED_TAG)
		add_effect(b, image->id, BULK_REFUSED,
			   retention_reason_names[RETENTION_IMMUTABLE]);
	else if (rc != ERR_NOT_FOUND)
		return rc;
	else if (!q->dry_run)
		return await_report_changed(b, image->id);
	return 0;
}

static void count_partial_match(struct bulk_page *page, const struct retention_image *image)
{
	if (page == NULL || !image->released || image->other_tag == NULL)
		return;
	if (page->partial_matches++ == 0)
		page->other_tag = image->other_tag;
}

static int await_image(struct bulk *b, const struct retention_image *image)
{
	const char *reason;
	struct cascade cascade = {};
	int rc;

	if (image == NULL || !is_requested(b, image->id))
		return 0;
	count_partial_match(b->page, image);
	if (!matches(b, image))
		return 0;
	rc = await_is_kept(b, image);
	if (rc != 0)
		return rc < 0 ? rc : 0;
	reason = refusal(b, image);
	if (reason == NULL && b->request->mode == VERSION_CASCADE)
		rc = await_plan_cascade(b, image, &cascade, &reason);
	if (reason != NULL)
		add_effect(b, image->id, BULK_REFUSED, reason);
	return rc < 0 || reason != NULL ? rc : await_remove(b, image, &cascade);
}

/* Returns the number of versions that it has processed, which is at least one of them. */
static int await_versions(struct bulk *b, const struct int64_list *ids)
{
	size_t done = 0, limit = b->gone.count + EFFECTS_MAX;
	struct retention_case c;
	int rc = await_evaluate(b, b->arena, ids, &c);

	while (rc == 0 && done < ids->count && b->gone.count < limit)
		rc = await_image(b, retention_find(&c, ids->id[done++]));
	/* The caller learns what was deleted before the access or the package was lost. */
	if ((rc == ERR_STALE_RIGHTS || rc == ERR_NOT_FOUND) && b->page->count > 0 && done > 1)
		return (int)done - 1;
	return rc < 0 ? rc : (int)done;
}

/* For a dry run: fills b->gone with what earlier pages would have deleted near these versions.
 */
static int await_replay(struct bulk *b, const struct int64_list *ids)
{
	struct int64_list earlier;
	int rc = await_retention_ids(
		b->db, b->arena,
		DB_READ("SELECT ARRAY(SELECT q.id FROM (SELECT id "
			"FROM versions_related($1, $2, true, true, 'infinity', $3) r, "
			"unnest(r.ids) id WHERE id >= $4 ORDER BY id LIMIT $5) q "
			"ORDER BY q.id DESC)",
			b->request->package_id, db_int8s(ids->id, ids->count), EFFECTS_MAX,
			b->cursor->before, BULK_PAGE_MAX),
		&earlier);

	return rc < 0 ? rc : await_versions(b, &earlier);
}

static void read_brief(void *out, struct pg_rows *r, int row)
{
	struct bulk_effect *brief = out;

	pg_digest(r, row, 0, &brief->digest);
	brief->tags = pg_text(r, row, 2);
}

/* Fills in the digests and tags of the effects. */
static int await_describe(struct bulk *b)
{
	int64_t ids[STEP];
	int count;

	for (size_t at = 0; at < b->page->count; at += STEP) {
		struct bulk_effect *effect = b->page->effect + at, *brief;
		size_t n = 0;

		for (; n < STEP && at + n < b->page->count; n++)
			ids[n] = effect[n].id;
		brief = await_db_rows(
			b->db, b->arena,
			DB_READ("SELECT algorithm, digest, tags FROM version_briefs($1)",
				db_int8s(ids, n)),
			read_brief, sizeof(*brief), &count);
		if (count < 0)
			return count;
		if ((size_t)count != n) /* purged and collected meanwhile */
			return ERR_UNAVAILABLE;
		for (size_t i = 0; i < n; i++) {
			effect[i].digest = brief[i].digest;
			effect[i].tags = brief[i].tags;
		}
	}
	return 0;
}

/* Like await_retention_page(), but reads only the requested versions if there are any. */
static int await_page(const struct bulk *b, int64_t *before, struct int64_list *out)
{
	const struct bulk_request *q = b->request;
	int rc;

	if (q->ids.count == 0)
		return await_retention_page(b->db, b->arena, q->package_id, q->limit, before,
					    out);
	rc = await_retention_ids(
		b->db, b->arena,
		DB_READ("SELECT ARRAY(SELECT DISTINCT v FROM unnest($2::bigint[]) v "
			"WHERE v < $3 AND (SELECT package_id FROM manifest WHERE id = v) = $1 "
			"ORDER BY v DESC LIMIT $4)",
			q->package_id, db_int8s(q->ids.id, q->ids.count), *before, q->limit),
		out);
	*before = out->count == (size_t)q->limit ? out->id[out->count - 1] : 0;
	return rc;
}

int await_bulk_delete(struct metadb *db, struct arena *a, const struct bulk_request *request,
		      struct bulk_cursor *cursor, struct bulk_page *out)
{
	struct bulk b = {.db = db, .arena = a, .request = request, .cursor = cursor};
	struct int64_list ids;
	int64_t next = cursor->before;
	int rc = await_prepare(&b);

	*out = (struct bulk_page){.needs_pulls =
					  request->unpulled != 0 || !b.rule.ignore_pulls};
	/* The page is read first, so that the survey sees every version in it. */
	if (rc == 0)
		rc = await_page(&b, &next, &ids);
	if (rc == 0 && cursor->started == 0)
		rc = await_survey(&b);
	if (rc == 0 && request->dry_run && cursor->before != INT64_MAX)
		rc = await_replay(&b, &ids);
	b.page = out;
	if (rc >= 0)
		rc = await_versions(&b, &ids);
	if (rc < 0)
		return rc;
	out->looked_at = rc;
	cursor->before = (size_t)rc < ids.count ? ids.id[rc - 1] : next;
	return await_describe(&b);
}
