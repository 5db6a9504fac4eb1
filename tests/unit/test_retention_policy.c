/*
 * Which images retention rules keep or delete, checked with examples and against a model that
 * evaluates each image separately.
 */
#include <fnmatch.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "metadb/retention/policy.h"
#include "metadb/retention/series.h"
#include "proto/json/json_arena.h"
#include "proto/model/version_order.h"

#define DAY	   86400
#define NOW	   (1000 * DAY)
#define IMAGES_MAX 24

static void read_text(struct arena *a, const char *text, struct retention_rules *out)
{
	json_t *document = json_loads(text, 0, NULL);
	const char *field, *words;

	assert_non_null(document);
	arena_own_json(a, document);
	assert_int_equal(retention_rules_read(a, document, out, &field, &words), 0);
}

/* An image of this age in days, and the expected result. */
struct example {
	const char *tags;
	int days;
	enum retention_why why;
	int pulled; /* days ago; 0: never */
	unsigned kinds;
};

static void check(const char *rules, const char *of_owner, const struct example *e,
		  size_t count)
{
	struct arena *a = arena_new();
	struct retention_rules r[2];
	struct retention_image image[IMAGES_MAX] = {};
	struct retention_case c = {
		.rules = r, .rules_count = 1, .at = NOW, .image = image, .count = count};

	read_text(a, rules, &r[0]);
	if (of_owner != NULL)
		read_text(a, of_owner, &r[c.rules_count++]);
	for (size_t i = 0; i < count; i++)
		image[i] = (struct retention_image){
			.id = (int64_t)(count - i),
			.kinds = e[i].kinds != 0 ? e[i].kinds : RETENTION_IMAGE,
			.tags = e[i].tags,
			.sequence = (NOW - e[i].days * DAY) * INT64_C(1000000),
			.pushed_at = NOW - e[i].days * DAY,
			.pulled_at = e[i].pulled > 0 ? NOW - e[i].pulled * DAY : 0,
		};
	while (retention_policy_step(a, &c))
		;
	for (size_t i = 0; i < count; i++)
		if (image[i].why != e[i].why)
			fail_msg("%s: %s, not %s", e[i].tags,
				 retention_reason_names[image[i].why],
				 retention_reason_names[e[i].why]);
	arena_free(a);
}
#define CHECK(rules, of_owner, ...)                                 \
	do {                                                        \
		static const struct example list[] = {__VA_ARGS__}; \
		check(rules, of_owner, list, countof(list));        \
	} while (0)

static void newest_by_push_time_are_kept(void **)
{
	CHECK("{\"protect\": [\"stable\"], \"rules\": [{\"name\": \"c\", "
	      "\"tags\": [\"sha-*\"], \"keep\": {\"newest\": 2, "
	      "\"pulled_within\": \"30d\"}}, {\"name\": \"u\", "
	      "\"untagged\": true, \"keep\": {\"pushed_within\": \"7d\"}}]}",
	      NULL, {"latest sha-8", 2, RETENTION_NO_RULE, 0, 0},
	      {"sha-7", 3, RETENTION_NEWEST, 0, 0}, {"sha-6", 4, RETENTION_PULLED, 0, 0},
	      {"sha-5", 50, RETENTION_PULLED, 29, 0}, {"sha-4", 50, RETENTION_DELETE, 30, 0},
	      {"sha-3 stable", 50, RETENTION_PROTECTED, 0, 0}, {"", 6, RETENTION_PUSHED, 0, 0},
	      {"", 8, RETENTION_DELETE, 0, 0});
}

/* A patch for an old branch pushes out no newer release; variants are counted apart. */
static void newest_by_version_are_kept(void **)
{
	CHECK("{\"rules\": [{\"name\": \"r\", \"tags\": [\"*.*.*\"], \"keep\": {\"newest\": 2, "
	      "\"order\": \"version\", \"per\": \"minor\"}}]}",
	      NULL, {"1.9.3", 2, RETENTION_NEWEST, 0, 0}, {"1.10.0", 3, RETENTION_NEWEST, 0, 0},
	      {"1.9.2", 4, RETENTION_NEWEST, 0, 0}, {"1.9.1", 5, RETENTION_DELETE, 0, 0},
	      {"1.9.1-alpine", 6, RETENTION_NEWEST, 0, 0},
	      {"1.9.4-rc1", 7, RETENTION_NEWEST, 0, 0},
	      {"1.9 1.9.0", 8, RETENTION_NO_RULE, 0, 0},
	      {"1.9.0-rc9", 9, RETENTION_NEWEST, 0, 0},
	      {"1.9.0-rc8", 9, RETENTION_DELETE, 0, 0});
}

/* 1.10 and 1.10.3 on one image are one. */
static void image_with_several_tags_counts_once(void **)
{
	CHECK("{\"rules\": [{\"name\": \"r\", \"tags\": [\"*.*\"], \"keep\": {\"newest\": 2, "
	      "\"order\": \"version\"}}]}",
	      NULL, {"1.10 1.10.3 1.10.3-1", 2, RETENTION_NEWEST, 0, 0},
	      {"1.10.2", 3, RETENTION_NEWEST, 0, 0}, {"1.10.1", 4, RETENTION_DELETE, 0, 0});
}

#define NEWEST_VERSION(more)                                                           \
	"{\"rules\": [{\"name\": \"r\", \"tags\": [\"*\"], \"keep\": {\"newest\": 1, " \
	"\"order\": \"version\"" more "}}]}"
#define IMAGE(tag, why) {tag, 9, RETENTION_##why, 0, 0}
#define CHART(tag, why) {tag, 9, RETENTION_##why, 0, RETENTION_ARTIFACT | RETENTION_CHART}

static void numbered_suffix_never_displaces_the_release(void **)
{
	CHECK(NEWEST_VERSION(""), NULL, IMAGE("2.0.0-2", NEWEST), IMAGE("2.0.0-1", DELETE),
	      IMAGE("2.0.0-rc1", NEWEST), IMAGE("2.0.0", NEWEST), IMAGE("1.9.0", DELETE));
	CHECK(NEWEST_VERSION(", \"group_suffixes\": true"), NULL, CHART("2.0.0-2_x", NEWEST),
	      CHART("2.0.0-1", DELETE), CHART("2.0.0-1-gcde3456", NEWEST),
	      CHART("2.0.0-r1", NEWEST), CHART("2.0.0", NEWEST), CHART("1.9.0", DELETE));
}

/* The examples are listed newest push first, which decides between equal versions. */
static void only_charts_ignore_build_metadata(void **)
{
	CHECK(NEWEST_VERSION(""), NULL, CHART("9.0.2_up1.1.0", DELETE),
	      CHART("10.0.0_a", NEWEST), CHART("10.0.0_rc1", DELETE),
	      CHART("11.0.0-rc.2_b", DELETE), CHART("11.0.0-rc.10_a", NEWEST),
	      IMAGE("1.0.0_arm", NEWEST), IMAGE("1.0.1_x86", NEWEST));
}

static void suffixes_are_grouped_only_on_request(void **)
{
	CHECK(NEWEST_VERSION(""), NULL, IMAGE("1.0.0-main.9", NEWEST),
	      IMAGE("1.0.0-main.10", NEWEST), CHART("1.0.0-r9", NEWEST),
	      CHART("1.0.0-r10", NEWEST), IMAGE("v1.0.0-3-gcde3456", NEWEST),
	      IMAGE("v1.0.0-10-gabc1234", NEWEST));
	CHECK(NEWEST_VERSION(", \"group_suffixes\": true"), NULL, IMAGE("1.0.0-main.9", DELETE),
	      IMAGE("1.0.0-main.10", NEWEST), IMAGE("1.0.0-main.8-arm64", NEWEST),
	      IMAGE("1.0.0-main.7-arm64", DELETE), IMAGE("1.0.0-next.1", NEWEST),
	      CHART("1.0.0-r9", DELETE), CHART("1.0.0-r10", NEWEST),
	      IMAGE("v1.0.0-3-gcde3456", DELETE), IMAGE("v1.0.0-10-gabc1234", NEWEST),
	      IMAGE("1.0.0-debian-11-r7", NEWEST), IMAGE("1.0.0-debian-12-r4", DELETE),
	      IMAGE("1.0.1-debian-12-r0", NEWEST), IMAGE("1.0.0-jdk17", NEWEST),
	      IMAGE("1.0.0-jdk21", NEWEST), IMAGE("1.0.0-alpine3.19", NEWEST),
	      IMAGE("1.0.0-alpine3.20", NEWEST), IMAGE("0.9.0", NEWEST));
}

static void update_numbers_and_dev_variants_are_separate_series(void **)
{
	CHECK(NEWEST_VERSION(""), NULL, IMAGE("1.10.0_10", NEWEST), IMAGE("1.10.0_9", DELETE),
	      IMAGE("1.10.0-1", NEWEST), IMAGE("1.10.0", NEWEST), IMAGE("2.0.0-rc10", NEWEST),
	      IMAGE("1.10.0-dev", NEWEST), IMAGE("1.9.0-dev", DELETE),
	      IMAGE("1.11.0-dev.3", NEWEST));
}

static void nightly_builds_do_not_displace_a_release_candidate(void **)
{
	CHECK(NEWEST_VERSION(""), NULL, IMAGE("2.1.0-nightly.2", NEWEST),
	      IMAGE("2.1.0-nightly.1", DELETE), IMAGE("2.0.0-SNAPSHOT", DELETE),
	      IMAGE("2.0.0-rc1", NEWEST), IMAGE("2.0.0-beta.1", DELETE));
}

static void pull_within_the_minimum_age_keeps_an_image(void **)
{
	CHECK("{\"minimum_age\": \"3d\", \"rules\": [{\"name\": \"polled\", "
	      "\"tags\": [\"p*\"], "
	      "\"keep\": {\"pulled_within\": \"0s\"}}, {\"name\": \"all\", \"tags\": [\"*\"], "
	      "\"keep\": {\"pulled_within\": \"1h\"}}]}",
	      NULL, {"a", 9, RETENTION_IN_USE, 2, 0}, {"b", 9, RETENTION_DELETE, 3, 0},
	      {"p1", 9, RETENTION_DELETE, 2, 0}, {"p2 c", 9, RETENTION_IN_USE, 2, 0},
	      {"p3", 2, RETENTION_YOUNG, 0, 0});
}

static void versions_that_may_await_their_index_displace_nothing(void **)
{
	const char *rules =
		"{\"rules\": [{\"name\": \"r\", \"tags\": [\"*\"], \"keep\": {\"newest\": 1}}, "
		"{\"name\": \"u\", \"untagged\": true, \"keep\": {\"newest\": 1}}]}";

	CHECK(rules, NULL, {"v3-linux", 0, RETENTION_YOUNG, 0, 0},
	      {"", 0, RETENTION_YOUNG, 0, 0}, {"v2", 5, RETENTION_NEWEST, 0, RETENTION_INDEX},
	      {"", 5, RETENTION_NEWEST, 0, 0}, {"v1", 6, RETENTION_DELETE, 0, RETENTION_INDEX});
	CHECK(rules, NULL, {"v3", 0, RETENTION_YOUNG, 0, 0}, {"v2", 5, RETENTION_DELETE, 0, 0});
}

static void platform_tags(void **)
{
	static const char *const yes[] = {"v1-amd64", "arm64v8-latest", "1.0_x86_64",
					  "v1-arm-v7 v1.0-armv7"};
	static const char *const no[] = {"",	   "pr-386",	  "charm",
					 "armor-", "v1 v1-amd64", "v1-amd64 v2"};

	for (size_t i = 0; i < countof(yes); i++)
		assert_true(retention_platform_tags(yes[i]));
	for (size_t i = 0; i < countof(no); i++)
		assert_false(retention_platform_tags(no[i]));
}

static void prefixes_are_counted_separately(void **)
{
	CHECK("{\"rules\": [{\"name\": \"e\", \"tags\": [\"env*-*\"], \"keep\": "
	      "{\"newest\": 1, \"per\": \"prefix\"}}]}",
	      NULL, {"env-eu-3", 2, RETENTION_NEWEST, 0, 0},
	      {"env-us-2", 3, RETENTION_NEWEST, 0, 0}, {"env-eu-2", 4, RETENTION_DELETE, 0, 0});
}

static void package_rules_precede_account_rules(void **)
{
	CHECK("{\"minimum_age\": \"1h\", \"rules\": [{\"name\": \"own\", \"tags\": [\"a*\"], "
	      "\"kinds\": [\"image\"], \"keep\": {\"newest\": 0}}]}",
	      "{\"minimum_age\": \"3d\", \"fixed_tags\": [\"a1\"], \"rules\": [{\"name\": "
	      "\"all\", \"tags\": [\"*\"], \"keep\": {\"newest\": 9}}]}",
	      {"a4", 2, RETENTION_YOUNG, 0, 0}, {"a3", 4, RETENTION_DELETE, 0, 0},
	      {"b", 5, RETENTION_NEWEST, 0, 0},
	      {"a2", 5, RETENTION_NEWEST, 0, RETENTION_ARTIFACT},
	      {"a1", 6, RETENTION_IMMUTABLE, 0, 0});
}

static void last_tagged_image_is_kept(void **)
{
	CHECK("{\"rules\": [{\"name\": \"all\", \"tags\": [\"*\"], \"untagged\": true, "
	      "\"keep\": {\"newest\": 0}}]}",
	      NULL, {"", 2, RETENTION_DELETE, 0, 0}, {"b", 4, RETENTION_DELETE, 0, 0},
	      {"a", 3, RETENTION_LAST, 0, 0});
}

/* Parentheses tell clang that no comma was forgotten. */
static const char *const documents[] = {
	"{\"protect\": [\"latest\"], \"rules\": [{\"name\": \"v\", \"tags\": [\"?.*\"], "
	"\"keep\": {\"newest\": 2, \"order\": \"version\", \"per\": \"minor\"}}, {\"name\": "
	"\"p\", \"tags\": [\"p-*\"], \"keep\": {\"newest\": 2, \"pulled_within\": \"0s\"}}]}",
	"{\"rules\": [{\"name\": \"v\", \"tags\": [\"*\"], \"keep\": {\"newest\": 3, "
	"\"order\": \"version\"}}, {\"name\": \"p\", \"tags\": [\"*-*\"], \"untagged\": true, "
	"\"keep\": {\"newest\": 1, \"per\": \"prefix\", \"pushed_within\": \"9d\"}}]}",
	("{\"minimum_age\": \"5d\", \"rules\": [{\"name\": \"all\", \"tags\": [\"*\"], "
	 "\"kinds\": [\"image\"], \"keep\": {\"pulled_within\": \"20d\", \"newest\": 4}}]}"),
};

static const struct retention_rule *rule_of(const struct retention_case *c,
					    const struct retention_image *i, const char *tag,
					    struct retention_series *s)
{
	for (size_t set = 0; set < c->rules_count; set++) {
		for (size_t k = 0; k < c->rules[set].count; k++) {
			const struct retention_rule *r = &c->rules[set].rule[k];
			bool takes = tag == NULL && r->untagged;

			for (size_t g = 0; tag != NULL && g < r->tags.count; g++)
				takes = takes || fnmatch(r->tags.glob[g], tag, 0) == 0;
			if (takes && (r->kinds == 0 || (r->kinds & i->kinds) != 0) &&
			    retention_series(r, i->kinds, tag, s))
				return r;
		}
	}
	return NULL;
}

/* Two tags at most. */
static const char *tag_of(struct arena *a, const struct retention_image *i, int n)
{
	const char *blank = strchr(i->tags, ' ');

	if (n == 0)
		return *i->tags == '\0' ? NULL
		       : blank == NULL	? i->tags
					: arena_memdup(a, i->tags, (size_t)(blank - i->tags));
	return blank != NULL ? blank + 1 : NULL;
}

static bool newer(const struct retention_rule *r, const struct retention_image *a,
		  const char *a_tag, const struct retention_image *b, const char *b_tag)
{
	int order = r->by_version ? version_order(a_tag, b_tag) : 0;

	if (order != 0)
		return order > 0;
	return a->sequence != b->sequence ? a->sequence > b->sequence : a->id > b->id;
}

/* How many images have a tag in the same series that is newer than all of this image's there.
 */
static int newer_images(struct arena *a, const struct retention_case *c,
			const struct retention_image *i, const struct retention_rule *r,
			const struct retention_series *s)
{
	struct retention_series other;
	const char *best = NULL;
	int n = 0;

	for (int t = 0; t < 2; t++) {
		const char *tag = tag_of(a, i, t);

		if ((tag != NULL || t == 0) && rule_of(c, i, tag, &other) == r &&
		    retention_series_compare(s, &other) == 0 &&
		    (best == NULL || newer(r, i, tag, i, best)))
			best = tag;
	}
	for (size_t k = 0; k < c->count; k++) {
		const struct retention_image *o = &c->image[k];
		bool above = false;

		for (int t = 0; o != i && t < 2; t++) {
			const char *tag = tag_of(a, o, t);

			above = above ||
				((tag != NULL || t == 0) && rule_of(c, o, tag, &other) == r &&
				 retention_series_compare(s, &other) == 0 &&
				 newer(r, o, tag, i, best));
		}
		n += above;
	}
	return n;
}

static bool model_protects(const struct retention_case *c, const char *tag)
{
	bool found = false;

	for (size_t set = 0; tag != NULL && set < c->rules_count; set++)
		found = found ||
			(c->rules[set].protect.count > 0 && strcmp(tag, "latest") == 0);
	return found;
}

static bool model_keeps(struct arena *a, const struct retention_case *c,
			const struct retention_image *i)
{
	if (i->held || i->popular)
		return true;
	for (size_t set = 0; set < c->rules_count; set++)
		if (i->pushed_at > c->at - c->rules[set].minimum_age)
			return true;
	for (int t = 0; t < 2; t++) {
		const char *tag = tag_of(a, i, t);
		struct retention_series s;
		const struct retention_rule *r;

		if (tag == NULL && t == 1)
			break;
		r = rule_of(c, i, tag, &s);
		if (r == NULL || model_protects(c, tag) ||
		    newer_images(a, c, i, r, &s) < r->newest ||
		    (r->pushed_within > 0 && i->pushed_at > c->at - r->pushed_within) ||
		    (r->pulled_within > 0 && (i->pulled_at > c->at - r->pulled_within ||
					      i->pushed_at > c->at - r->pulled_within)))
			return true;
		for (size_t set = 0; !r->ignore_pulls && set < c->rules_count; set++)
			if (i->pulled_at > c->at - c->rules[set].minimum_age)
				return true;
	}
	return false;
}

static const char *any_tag(struct arena *a, int n)
{
	switch (rand() % 6) {
	case 0:
		return n == 0 ? "latest" : arena_printf(a, "1.%d", n);
	case 1:
		return arena_printf(a, "p-%d", n);
	case 2:
		return arena_printf(a, "q-%d-%d", rand() % 2, n);
	case 3:
		return arena_printf(a, "2.%d.%d-alpine", rand() % 2, n);
	default:
		return arena_printf(a, "2.%d.%d", rand() % 2, n);
	}
}

static void make_images(struct arena *a, struct retention_case *c)
{
	c->count = (size_t)(rand() % IMAGES_MAX);
	for (size_t i = 0; i < c->count; i++) {
		int tags = rand() % 3, n = (int)i * 2;

		c->image[i] = (struct retention_image){
			.id = (int64_t)(IMAGES_MAX - i),
			.kinds = rand() % 4 == 0 ? RETENTION_INDEX : RETENTION_IMAGE,
			.tags = tags == 0   ? ""
				: tags == 1 ? any_tag(a, n)
					    : arena_printf(a, "%s %s", any_tag(a, n + 1),
							   any_tag(a, n)),
			.sequence = rand() % 12,
			.pushed_at = NOW - rand() % 25 * DAY,
			.pulled_at = rand() % 2 * (NOW - rand() % 40 * DAY),
			.held = rand() % 10 == 0,
			.popular = rand() % 10 == 0,
		};
	}
}

static void decisions_match_the_model(void **)
{
	size_t gone = 0, kept = 0;

	srand(7);
	for (int round = 0; round < 20000; round++) {
		struct arena *a = arena_new();
		struct retention_rules r[2];
		struct retention_image image[IMAGES_MAX];
		struct retention_case c = {.rules = r,
					   .rules_count = 1 + (size_t)(rand() % 2),
					   .at = NOW,
					   .tagged_elsewhere = true,
					   .image = image};

		for (size_t i = 0; i < c.rules_count; i++)
			read_text(a, documents[rand() % 3], &r[i]);
		make_images(a, &c);
		while (retention_policy_step(a, &c))
			;
		for (size_t i = 0; i < c.count; i++) {
			bool stays = model_keeps(a, &c, &image[i]);

			if (stays != (image[i].why != RETENTION_DELETE))
				fail_msg("round %d: %s (%s)", round, image[i].tags,
					 retention_reason_names[image[i].why]);
			kept += stays;
			gone += !stays;
		}
		arena_free(a);
	}
	assert_true(gone > 10000 && kept > 10000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(newest_by_push_time_are_kept),
		cmocka_unit_test(newest_by_version_are_kept),
		cmocka_unit_test(image_with_several_tags_counts_once),
		cmocka_unit_test(numbered_suffix_never_displaces_the_release),
		cmocka_unit_test(only_charts_ignore_build_metadata),
		cmocka_unit_test(suffixes_are_grouped_only_on_request),
		cmocka_unit_test(update_numbers_and_dev_variants_are_separate_series),
		cmocka_unit_test(nightly_builds_do_not_displace_a_release_candidate),
		cmocka_unit_test(pull_within_the_minimum_age_keeps_an_image),
		cmocka_unit_test(versions_that_may_await_their_index_displace_nothing),
		cmocka_unit_test(platform_tags),
		cmocka_unit_test(prefixes_are_counted_separately),
		cmocka_unit_test(package_rules_precede_account_rules),
		cmocka_unit_test(last_tagged_image_is_kept),
		cmocka_unit_test(decisions_match_the_model),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
