/*
 * Applies retention rules to the images of a package. Each tag is matched to a rule, and an
 * image is deleted only if none of its tags is kept. `newest` ranks all images that match a
 * rule, including those that are kept for other reasons, so the result does not depend on how
 * many have already been deleted.
 */
#include "metadb/retention/policy.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "metadb/retention/series.h"
#include "proto/model/tag_glob.h"

const char *const retention_reason_names[] = {
	[RETENTION_DELETE] = "rule",
	[RETENTION_HELD] = "held",
	[RETENTION_IMMUTABLE] = "fixed_tag",
	[RETENTION_PROTECTED] = "protected",
	[RETENTION_YOUNG] = "minimum_age",
	[RETENTION_POPULAR] = "popular",
	[RETENTION_TOO_MANY] = "too_many",
	[RETENTION_LAST] = "last_tagged",
	[RETENTION_PART] = "part",
	[RETENTION_NO_RULE] = "no_rule",
	[RETENTION_NEWEST] = "newest",
	[RETENTION_PUSHED] = "pushed_within",
	[RETENTION_PULLED] = "pulled_within",
	[RETENTION_ORDER_UNKNOWN] = "order_unknown",
	[RETENTION_IN_USE] = "recently_pulled",
	[RETENTION_PAUSED] = "paused",
};

/* A tag, or an image without any. */
struct claim {
	struct retention_image *image;
	const char *tag;		   /* NULL: it has none */
	const struct retention_rule *rule; /* NULL: no rule matches */
	struct retention_series series;
	bool newest;	   /* it is among those that the rule keeps */
	bool unordered;	   /* it may be among them */
	bool newest_by_id; /* see keep_newest_by_id() */
	bool uncounted;	   /* see skip_awaited_platforms() */
	bool fixed, protected;
};

/* Claims that one step matches; with the most expensive rules, that takes about 30 ms. */
constexpr int STEP_CLAIMS = 256;
/* Concurrent pushes can get their IDs and their times in different orders. */
constexpr int CONCURRENT_US = 5000000;

struct retention_progress {
	struct claim *claim;
	size_t count, matched;
};

static int compare_id(const void *key, const void *element)
{
	int64_t id = *(const int64_t *)key,
		other = ((const struct retention_image *)element)->id;

	return (id < other) - (id > other);
}

struct retention_image *retention_find(const struct retention_case *c, int64_t id)
{
	return c->count == 0 ? NULL
			     : bsearch(&id, c->image, c->count, sizeof(*c->image), compare_id);
}

int64_t retention_minimum_age(const struct retention_case *c)
{
	int64_t age = c->rules_count == 0 ? RETENTION_DEFAULT_AGE : 0;

	for (size_t i = 0; i < c->rules_count; i++)
		age = MAX(age, c->rules[i].minimum_age);
	return age;
}

static bool is_newer(const struct retention_image *a, const struct retention_image *b)
{
	return a->sequence != b->sequence ? a->sequence > b->sequence : a->id > b->id;
}

static enum retention_group group_of(const struct retention_image *image)
{
	if (image->accessory)
		return GROUP_ACCESSORY;
	if ((image->kinds & RETENTION_CACHE) != 0)
		return GROUP_CACHE;
	/* BuildKit wraps a single platform and its provenance in an index. */
	if ((image->kinds & RETENTION_ORPHAN) != 0 ||
	    ((image->kinds & (RETENTION_IMAGE | RETENTION_INDEX)) != 0 &&
	     retention_platform_tags(image->tags)))
		return GROUP_PLATFORM;
	return GROUP_IMAGE;
}

/* A version is in use while one of its holders is, and is counted as the newest top-level one.
 */
static void inherit(const struct retention_case *c, struct retention_image *image)
{
	image->unit = image;
	for (size_t i = 0; i < image->holders_count; i++) {
		struct retention_image *holder = retention_find(c, image->holders[i]);

		if (holder == NULL)
			continue;
		image->held |= holder->held;
		image->popular |= holder->popular;
		if (image->pushed_at < holder->pushed_at)
			image->pushed_at = holder->pushed_at;
		if (image->pulled_at < holder->pulled_at)
			image->pulled_at = holder->pulled_at;
		if (holder->holders_count == 0 &&
		    (image->unit == image || is_newer(holder, image->unit)))
			image->unit = holder;
	}
}

static bool list_matches(const struct retention_globs *globs, const struct tag_index *tag)
{
	bool matches = false;

	for (size_t i = 0; i < globs->count; i++) {
		if (*globs->glob[i] != '!')
			matches = matches || tag_glob_matches(globs->glob[i], tag);
		else if (tag_glob_matches(globs->glob[i] + 1, tag))
			return false;
	}
	return matches;
}

/* Finds the claim's rule, and whether its tag is fixed or protected. */
static void match_claim(const struct retention_case *c, struct claim *claim)
{
	struct tag_index tag;

	tag_index_init(&tag, claim->tag != NULL ? claim->tag : "");
	for (size_t i = 0; i < c->rules_count; i++) {
		/* The tags of a part are those of signatures, which are never immutable. */
		claim->fixed |= !claim->image->part && list_matches(&c->rules[i].fixed, &tag);
		claim->protected |= list_matches(&c->rules[i].protect, &tag);
		if (claim->image->attached && !c->bulk)
			continue;
		for (size_t k = 0; claim->rule == NULL && k < c->rules[i].count; k++) {
			const struct retention_rule *r = &c->rules[i].rule[k];

			if ((r->kinds == 0 || (r->kinds & claim->image->kinds) != 0) &&
			    (claim->tag == NULL ? r->untagged : list_matches(&r->tags, &tag)) &&
			    retention_series(r, claim->image->kinds, claim->tag,
					     &claim->series))
				claim->rule = r;
		}
	}
}

static size_t count_claims(const struct retention_case *c)
{
	size_t n = c->count;

	for (size_t i = 0; i < c->count; i++)
		for (const char *t = c->image[i].tags; *t != '\0'; t++)
			n += *t == ' ';
	return n;
}

/* In the order of the images. */
static size_t make_claims(struct arena *a, const struct retention_case *c, struct claim *claim)
{
	size_t n = 0;

	for (size_t i = 0; i < c->count; i++) {
		char *save = NULL, *names = arena_strdup(a, c->image[i].tags);
		const char *tag = strtok_r(names, " ", &save);

		do {
			claim[n++] = (struct claim){.image = &c->image[i], .tag = tag};
		} while (tag != NULL && (tag = strtok_r(NULL, " ", &save)) != NULL);
	}
	return n;
}

static bool counted_together(const struct claim *a, const struct claim *b)
{
	return a->rule == b->rule && a->image->unit->group == b->image->unit->group &&
	       retention_series_compare(&a->series, &b->series) == 0;
}

/* Groups the claims by series, newest first. */
static int compare_claims(const void *left, const void *right)
{
	const struct claim *a = *(struct claim *const *)left,
			   *b = *(struct claim *const *)right;
	int order = (a->rule > b->rule) - (a->rule < b->rule);

	if (order == 0)
		order = (int)a->image->unit->group - (int)b->image->unit->group;
	if (order == 0)
		order = retention_series_compare(&a->series, &b->series);
	if (order == 0 && a->rule->by_version)
		order = retention_series_order(&a->series, b->tag, a->tag);
	return order != 0 ? order : is_newer(b->image, a->image) - is_newer(a->image, b->image);
}

/*
 * Within the minimum age, a version may be a platform image whose index has not arrived yet,
 * and must not displace earlier images. This applies to an untagged one, and to any single
 * image in a package that has a tagged index.
 */
static void skip_awaited_platforms(const struct retention_case *c, struct claim *claim,
				   size_t count)
{
	const int64_t recent = c->at - retention_minimum_age(c);
	bool indexes = false;

	for (size_t i = 0; i < count; i++)
		indexes |=
			claim[i].tag != NULL && (claim[i].image->kinds & RETENTION_INDEX) != 0;
	for (size_t i = 0; i < count; i++) {
		const struct retention_image *unit = claim[i].image->unit;

		claim[i].uncounted = unit->group == GROUP_IMAGE && unit->pushed_at > recent &&
				     unit->sequence / 1000000 > recent &&
				     (*unit->tags == '\0' ||
				      (indexes && (unit->kinds & RETENTION_IMAGE) != 0));
	}
}

/* Counts images, not tags. An image with several tags has the rank of its newest one. */
static void keep_newest(struct arena *a, struct claim *claim, size_t count)
{
	struct claim **by = arena_alloc(a, (count + 1) * sizeof(struct claim *));
	uint32_t series = 0, place = 0;
	int64_t oldest_kept = 0;
	size_t n = 0;

	for (struct claim *c = claim; c < claim + count; c++) {
		if (c->rule == NULL || c->rule->newest == 0 || c->uncounted)
			continue;
		c->unordered =
			!c->rule->by_version && (c->image->kinds & RETENTION_UNORDERED) != 0;
		if (!c->unordered || (c->image->kinds & RETENTION_COPIED) != 0)
			by[n++] = c;
	}
	qsort(by, n, sizeof(struct claim *), compare_claims);
	for (size_t i = 0; i < n; i++) {
		struct retention_image *image = by[i]->image->unit;

		if (i == 0 || !counted_together(by[i - 1], by[i])) {
			series++;
			place = 0;
		}
		if (by[i]->unordered) { /* kept until enough images are certainly newer */
			by[i]->unordered = place < by[i]->rule->newest ||
					   by[i]->image->sequence == oldest_kept;
			continue;
		}
		if (image->series != series) {
			image->series = series;
			image->place = ++place;
		}
		by[i]->newest = image->place <= by[i]->rule->newest;
		if (place <= by[i]->rule->newest)
			oldest_kept = by[i]->image->sequence;
		else if (!by[i]->rule->by_version &&
			 (by[i]->image->kinds & RETENTION_COPIED) != 0)
			by[i]->unordered = by[i]->image->sequence == oldest_kept;
	}
}

/*
 * If an image is dated before one with a lower ID, the clock was set back between their pushes.
 * This ranks it after that one instead, so that the newest images of both orders are kept.
 */
static void keep_newest_by_id(struct arena *a, struct retention_case *c, struct claim *claim,
			      size_t count)
{
	int64_t *saved = arena_alloc(a, (c->count + 1) * sizeof(*saved)), latest = 0;
	bool stepped = false;

	for (size_t i = c->count; i-- > 0;) {
		struct retention_image *image = &c->image[i];

		saved[i] = image->sequence;
		if ((image->kinds & RETENTION_COPIED) != 0)
			continue;
		stepped |= image->sequence < latest - CONCURRENT_US;
		latest = MAX(latest, image->created);
		if (stepped)
			image->sequence = MAX(image->sequence, latest);
	}
	if (!stepped)
		return;
	keep_newest(a, claim, count);
	for (size_t i = 0; i < count; i++)
		claim[i].newest_by_id = claim[i].newest;
	for (size_t i = 0; i < c->count; i++) {
		c->image[i].sequence = saved[i];
		c->image[i].series = 0;
	}
}

static enum retention_why evaluate_claim(const struct retention_case *c,
					 const struct claim *claim)
{
	const struct retention_rule *r = claim->rule;

	if (r == NULL)
		return RETENTION_NO_RULE;
	if (claim->newest)
		return RETENTION_NEWEST;
	if (r->pushed_within > 0 && claim->image->pushed_at > c->at - r->pushed_within)
		return RETENTION_PUSHED;
	if (r->pulled_within > 0 && (claim->image->pulled_at > c->at - r->pulled_within ||
				     claim->image->pushed_at > c->at - r->pulled_within))
		return RETENTION_PULLED;
	return claim->unordered || claim->newest_by_id ? RETENTION_ORDER_UNKNOWN
						       : RETENTION_DELETE;
}

/*
 * Returns the safeguard that keeps the image regardless of rules, or RETENTION_DELETE if there
 * is none.
 */
static enum retention_why guard(const struct retention_case *c, const struct claim *claim)
{
	const struct retention_image *image = claim->image;

	if (image->held)
		return RETENTION_HELD;
	if (claim->fixed)
		return RETENTION_IMMUTABLE;
	if (claim->protected)
		return RETENTION_PROTECTED;
	if (!c->bulk && image->pushed_at > c->at - retention_minimum_age(c))
		return RETENTION_YOUNG;
	if (image->popular)
		return RETENTION_POPULAR;
	if (image->unchecked)
		return RETENTION_TOO_MANY;
	return image->attached && !c->bulk ? RETENTION_PART : RETENTION_DELETE;
}

/* Returns the reason for which pulls keep an image that its rule releases, or RETENTION_DELETE.
 */
static enum retention_why guard_pulls(const struct retention_case *c, const struct claim *claim)
{
	const int64_t age = claim->rule->ignore_pulls ? 0 : retention_minimum_age(c);

	if (age > 0 && claim->image->pulled_at > c->at - age)
		return RETENTION_IN_USE;
	return c->paused && (age > 0 || claim->rule->pulled_within > 0) ? RETENTION_PAUSED
									: RETENTION_DELETE;
}

/* Records what the rules alone say about an image's tags. */
static void summarize_claims(const struct retention_case *c, const struct claim *claim,
			     size_t count)
{
	struct retention_image *image = claim->image;
	const char *unmatched = NULL;

	image->expired = image->ignore_pulls = true;
	image->matched = image->released = false;
	for (size_t i = 0; i < count; i++) {
		enum retention_why why = evaluate_claim(c, &claim[i]);

		image->expired &= why == RETENTION_DELETE;
		image->ignore_pulls &= claim[i].rule != NULL && claim[i].rule->ignore_pulls;
		image->released |= why == RETENTION_DELETE;
		image->matched |= why != RETENTION_NO_RULE;
		if (why == RETENTION_NO_RULE && unmatched == NULL)
			unmatched = claim[i].tag;
	}
	image->other_tag = image->matched ? unmatched : NULL;
}

/* Records the first reason for keeping an image. Safeguards take precedence over rules. */
static void evaluate_image(const struct retention_case *c, const struct claim *claim,
			   size_t count)
{
	static enum retention_why (*const passes[])(
		const struct retention_case *, const struct claim *) = {guard, evaluate_claim,
									guard_pulls};
	struct retention_image *image = claim->image;

	image->why = RETENTION_DELETE;
	image->rule = claim->rule;
	image->tag = NULL;
	summarize_claims(c, claim, count);
	for (size_t pass = 0; pass < countof(passes); pass++) {
		for (size_t i = 0; i < count && image->why == RETENTION_DELETE; i++) {
			image->why = passes[pass](c, &claim[i]);
			if (image->why == RETENTION_DELETE)
				continue;
			image->rule = claim[i].rule;
			image->tag = claim[i].tag;
		}
	}
}

/*
 * A rule deletes a tagged platform only together with all indexes that list it. A bulk deletion
 * can select it alone, unless one of its holders is protected.
 */
static void keep_with_holders(const struct retention_case *c)
{
	for (size_t i = 0; i < c->count; i++) {
		struct retention_image *image = &c->image[i];

		for (size_t k = 0; image->why == RETENTION_DELETE && k < image->holders_count;
		     k++) {
			const struct retention_image *holder =
				retention_find(c, image->holders[k]);

			if (c->bulk && holder != NULL && retention_guarded(holder->why))
				image->why = holder->why;
			else if (!c->bulk && (holder != NULL ? holder->why != RETENTION_DELETE
							     : image->unit == image))
				image->why = RETENTION_PART;
		}
	}
}

/* The newest version of at least this standing if all of them would be deleted, or NULL. */
static struct retention_image *find_last(const struct retention_case *c,
					 enum retention_standing least)
{
	struct retention_image *last = NULL;

	for (size_t i = 0; i < c->count; i++) {
		struct retention_image *image = &c->image[i];

		if (retention_standing(image) < least)
			continue;
		if (image->why != RETENTION_DELETE)
			return NULL;
		if (least == STANDING_TAGGED_IMAGE && retention_standing(image->unit) == least)
			image = image->unit;
		if (last == NULL || is_newer(image, last))
			last = image;
	}
	return last;
}

/* A package keeps a tagged version. A cache or a platform does not replace a tagged image. */
static void keep_last(struct retention_case *c)
{
	struct retention_image *version, *image;

	if (c->tagged_elsewhere)
		return;
	version = find_last(c, STANDING_TAGGED);
	image = find_last(c, STANDING_TAGGED_IMAGE);
	if (version != NULL)
		version->why = RETENTION_LAST;
	if (image != NULL)
		image->why = RETENTION_LAST;
}

static void decide(struct arena *a, struct retention_case *c, struct claim *claim, size_t count)
{
	for (size_t i = 0; i < c->count; i++) {
		c->image[i].series = 0;
		c->image[i].group = group_of(&c->image[i]);
		inherit(c, &c->image[i]);
	}
	skip_awaited_platforms(c, claim, count);
	keep_newest_by_id(a, c, claim, count);
	keep_newest(a, claim, count);
	for (size_t from = 0, to; from < count; from = to) {
		for (to = from + 1; to < count && claim[to].image == claim[from].image; to++)
			;
		evaluate_image(c, &claim[from], to - from);
	}
	keep_with_holders(c);
	keep_last(c);
	keep_with_holders(c); /* the last tagged version can be an index */
}

bool retention_policy_step(struct arena *a, struct retention_case *c)
{
	struct retention_progress *p = c->progress;

	if (p == NULL) {
		p = c->progress = arena_alloc(a, sizeof(*p));
		p->claim = arena_alloc(a, (count_claims(c) + 1) * sizeof(*p->claim));
		p->count = make_claims(a, c, p->claim);
	}
	for (size_t n = 0; n < STEP_CLAIMS && p->matched < p->count; n++)
		match_claim(c, &p->claim[p->matched++]);
	if (p->matched < p->count)
		return true;
	decide(a, c, p->claim, p->count);
	c->progress = NULL;
	return false;
}
