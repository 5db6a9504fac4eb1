/*
 * Parses and validates a rules document. Unknown fields are rejected, because a typo could
 * delete images that were meant to be kept. An error that a form can cause begins with its
 * [code] for the REST API.
 */
#include "metadb/retention/rules.h"

#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>

#include "proto/model/tag_glob.h"
#include "proto/settings/value.h"

constexpr int NAME_MAX_BYTES = 100;
constexpr int NEWEST_MAX = 1000000;
constexpr int HOUR = 3600;
constexpr int64_t AGE_MAX = (int64_t)3650 * 24 * HOUR;
constexpr int QUOTED_MAX = 60; /* bytes of a field name or value in an error */

struct reader {
	struct arena *arena;
	const char *path; /* of the object that is being read: "", "rules[2].keep" */
	const char *field;
	const char *words; /* NULL: no error */
	const char *owner_field;
};

/* Cuts long text at a character boundary. */
static const char *shortened(const struct reader *r, const char *text)
{
	int len = (int)strnlen(text, QUOTED_MAX);

	while (len > 0 && (text[len] & 0xc0) == 0x80)
		len--;
	return arena_printf(r->arena, "%.*s%s", len, text, text[len] != '\0' ? "..." : "");
}

static const char *path_of(const struct reader *r, const char *member)
{
	return arena_printf(r->arena, "%s%s%s", r->path,
			    *r->path != '\0' && *member != '\0' ? "." : "",
			    shortened(r, member));
}

/* Records the first error only. `member` is "" for the current object itself. */
static void record_error(struct reader *r, const char *member, const char *words)
{
	if (r->words != NULL)
		return;
	r->field = path_of(r, member);
	r->words = words;
}

/* Like record_error(), and quotes the rejected value unless it is NULL. */
static void reject_value(struct reader *r, const char *member, const json_t *value,
			 const char *words)
{
	char *text = r->words == NULL ? json_dumps(value, JSON_ENCODE_ANY) : NULL;

	if (text != NULL)
		words = arena_printf(r->arena, "%s; got %s", words, shortened(r, text));
	free(text);
	record_error(r, member, words);
}

static bool listed(const char *const *names, const char *name)
{
	while (*names != NULL && strcmp(*names, name) != 0)
		names++;
	return *names != NULL;
}

static void check_members(struct reader *r, const json_t *object, const char *const *names)
{
	const char *name;
	json_t *value;

	json_object_foreach((json_t *)object, name, value) {
		const char *words = "is not a known field; valid fields:";

		if (listed(names, name))
			continue;
		for (size_t i = 0; names[i] != NULL; i++)
			words = arena_printf(r->arena, "%s%s %s", words, i > 0 ? "," : "",
					     names[i]);
		record_error(r, name, words);
		return;
	}
}

/* The number of a word in the list; -1 if it is none of them. */
static int word_number(const json_t *value, const char *const *words)
{
	const char *text = json_string_value(value);

	for (int i = 0; text != NULL && words[i] != NULL; i++)
		if (strcmp(words[i], text) == 0)
			return i;
	return -1;
}

enum glob_syntax { GLOB_TAG, GLOB_PACKAGE, GLOB_QUALIFIED_TAG };

/* Validates one entry, and returns its tag pattern for LIKE. */
static const char *read_glob(struct reader *r, const char *name, size_t index,
			     const json_t *value, enum glob_syntax syntax)
{
	const char *text = json_is_string(value) ? json_string_value(value) : "";
	const char *tag = text + (*text == '!'), *colon = strchr(tag, ':'), *package = NULL,
		   *like;

	if (syntax == GLOB_PACKAGE) {
		package = tag;
		tag = "*";
	} else if (syntax == GLOB_QUALIFIED_TAG && colon != NULL) {
		package = arena_printf(r->arena, "%.*s", (int)(colon - tag), tag);
		tag = colon + 1;
	}
	if (package != NULL)
		r->owner_field = path_of(r, name);
	if (package != NULL && !package_glob_valid(package))
		reject_value(r, name, value,
			     arena_printf(r->arena,
					  "[package_pattern_invalid] "
					  "%s[%zu] must have a lowercase package "
					  "name without its owner, with at most 8 "
					  "wildcards, such as web/*",
					  name, index));
	like = tag_glob_like(r->arena, tag);
	if (like == NULL && syntax == GLOB_QUALIFIED_TAG && colon == NULL &&
	    strchr(tag, '/') != NULL && package_glob_valid(tag))
		record_error(
			r, name,
			arena_printf(
				r->arena,
				"[qualified_pattern_invalid] "
				"%s[%zu] must be TAG or, for an owner, PACKAGE:TAG; "
				"for all tags of a package, write its name without the owner, "
				"followed by :*",
				name, index));
	else if (like == NULL)
		reject_value(
			r, name, value,
			arena_printf(r->arena,
				     "[tag_pattern_invalid] "
				     "%s[%zu] must be a string of letters, digits, '_', "
				     "'.', '-' and at most 8 wildcards (* matches any text, "
				     "and ? matches one character)",
				     name, index));
	return like;
}

static struct retention_globs read_globs(struct reader *r, const json_t *object,
					 const char *name, enum glob_syntax syntax)
{
	const json_t *list = json_object_get(object, name);
	size_t n = json_array_size(list), exclusions = 0;
	const char **glob = arena_alloc(r->arena, (n + 1) * sizeof(*glob));
	const char **pattern = arena_alloc(r->arena, (n + 1) * sizeof(*pattern));

	if (list != NULL && (!json_is_array(list) || n > RETENTION_GLOBS_MAX ||
			     (n == 0 && syntax == GLOB_PACKAGE))) {
		reject_value(r, name, list,
			     syntax == GLOB_PACKAGE
				     ? "[pattern_count] "
				       "must be a list of 1 to 20 package patterns"
				     : "[pattern_count] "
				       "must be a list of at most 20 tag patterns");
		n = 0;
	}
	for (size_t i = 0; i < n; i++) {
		glob[i] = json_string_value(json_array_get(list, i));
		pattern[i] = read_glob(r, name, i, json_array_get(list, i), syntax);
		exclusions += glob[i] != NULL && *glob[i] == '!';
	}
	if (n > 0 && exclusions == n)
		record_error(r, name,
			     "[patterns_only_exclude] "
			     "has only exclusions; add the pattern * to match everything else");
	return (struct retention_globs){glob, pattern, n};
}

const char *retention_tags_read(struct arena *a, const json_t *object,
				struct retention_globs *out)
{
	struct reader r = {.arena = a, .path = ""};

	*out = read_globs(&r, object, "tags", GLOB_TAG);
	return r.words;
}

/* In seconds, rounded up; -1 if the value is not a valid duration. */
static int64_t seconds_of(const json_t *value)
{
	int64_t ms;

	if (!json_is_string(value) || duration_parse(json_string_value(value), 0, &ms) < 0 ||
	    ms > AGE_MAX * 1000)
		return -1;
	return (ms + 999) / 1000;
}

static int64_t read_span(struct reader *r, const json_t *object, const char *name,
			 int64_t usual)
{
	const json_t *value = json_object_get(object, name);
	int64_t seconds = value == NULL ? usual : seconds_of(value);

	if (seconds < 0)
		reject_value(r, name, value,
			     "[duration_invalid] "
			     "must be " DURATION_EXAMPLE
			     ", at most 3650d (write three months as 90d)");
	return seconds;
}

static unsigned read_kinds(struct reader *r, const json_t *list)
{
	static const char *const words[] = {"image",	"index", "attestation", "signature",
					    "artifact", "cache", NULL};
	static const unsigned kind[] = {RETENTION_IMAGE,       RETENTION_INDEX,
					RETENTION_ATTESTATION, RETENTION_SIGNATURE,
					RETENTION_ARTIFACT,    RETENTION_CACHE};
	unsigned kinds = 0;
	bool all = true;

	for (size_t i = 0; i < json_array_size(list); i++) {
		int n = word_number(json_array_get(list, i), words);

		all = all && n >= 0;
		kinds |= n < 0 ? 0 : kind[n];
	}
	if (list != NULL && (kinds == 0 || !all))
		reject_value(r, "kinds", list,
			     "must list one or more of image, index, artifact, cache, "
			     "signature and attestation");
	return kinds;
}

static void read_newest(struct reader *r, const json_t *keep, struct retention_rule *out)
{
	static const char *const orders[] = {"pushed", "version", NULL};
	static const char *const pers[] = {"rule", "major", "minor", "prefix", NULL};
	const json_t *newest = json_object_get(keep, "newest");
	const json_t *order = json_object_get(keep, "order"),
		     *per = json_object_get(keep, "per");
	const json_t *group = json_object_get(keep, "group_suffixes");
	int by = order == NULL ? 0 : word_number(order, orders);
	int apart = per == NULL ? 0 : word_number(per, pers);

	out->newest = json_integer_value(newest);
	if (newest != NULL &&
	    (!json_is_integer(newest) || out->newest < 0 || out->newest > NEWEST_MAX))
		reject_value(r, "newest", newest,
			     "must be an integer from 0 to 1000000, without quotes "
			     "or a decimal point");
	if (newest == NULL && (order != NULL || per != NULL))
		record_error(r, "newest", "is required if \"order\" or \"per\" is set");
	if (by < 0)
		reject_value(r, "order", order, "must be \"pushed\" or \"version\"");
	if (apart < 0)
		reject_value(r, "per", per,
			     "must be \"rule\", \"major\", \"minor\" or \"prefix\"");
	out->by_version = by == 1;
	out->per = apart < 0 ? PER_RULE : (enum retention_per)apart;
	if ((out->per == PER_MAJOR || out->per == PER_MINOR) && !out->by_version)
		record_error(r, "order",
			     "[rule_needs_version_order] "
			     "must be \"version\" if per is \"major\" or \"minor\"");
	if (out->per == PER_PREFIX && out->by_version)
		record_error(r, "order",
			     "[rule_prefix_order] "
			     "must not be \"version\" if per is \"prefix\"");
	if (out->by_version && out->untagged)
		record_error(r, "order",
			     "[rule_untagged_order] "
			     "must not be \"version\" in a rule for untagged images");
	if (group != NULL && !json_is_boolean(group))
		reject_value(r, "group_suffixes", group, "must be true or false");
	out->group_suffixes = json_is_true(group);
	if (out->group_suffixes && !out->by_version)
		record_error(r, "order", "must be \"version\" if group_suffixes is true");
}

static void read_keep(struct reader *r, const json_t *keep, struct retention_rule *out)
{
	static const char *const members[] = {
		"newest",	 "order",	  "per", "group_suffixes",
		"pushed_within", "pulled_within", NULL};

	r->path = path_of(r, "keep");
	check_members(r, keep, members);
	if (json_object_get(keep, "newest") == NULL &&
	    json_object_get(keep, "pushed_within") == NULL &&
	    json_object_get(keep, "pulled_within") == NULL)
		record_error(r, "",
			     "[rule_keeps_nothing] "
			     "must be an object with newest, pushed_within or pulled_within");
	out->pushed_within = read_span(r, keep, "pushed_within", 0);
	out->pulled_within = read_span(r, keep, "pulled_within", 0);
	out->ignore_pulls = seconds_of(json_object_get(keep, "pulled_within")) == 0;
	read_newest(r, keep, out);
}

static void read_rule(struct reader *r, const json_t *rule, struct retention_rule *out)
{
	static const char *const members[] = {"name", "tags",	  "untagged", "kinds",
					      "keep", "packages", NULL};
	const json_t *untagged = json_object_get(rule, "untagged");

	if (!json_is_object(rule))
		reject_value(r, "", rule, "must be an object");
	check_members(r, rule, members);
	out->name = json_string_value(json_object_get(rule, "name"));
	if (out->name == NULL || *out->name == '\0' || strlen(out->name) > NAME_MAX_BYTES)
		reject_value(r, "name", json_object_get(rule, "name"),
			     "[rule_name_invalid] "
			     "must be a string of 1 to 100 bytes");
	if (untagged != NULL && !json_is_boolean(untagged))
		reject_value(r, "untagged", untagged, "must be true or false");
	out->untagged = json_is_true(untagged);
	out->tags = read_globs(r, rule, "tags", GLOB_TAG);
	out->packages = read_globs(r, rule, "packages", GLOB_PACKAGE);
	out->kinds = read_kinds(r, json_object_get(rule, "kinds"));
	if (out->tags.count == 0 && !out->untagged)
		record_error(r, "",
			     "[selection_required] "
			     "must select images: set tags or untagged");
	read_keep(r, json_object_get(rule, "keep"), out);
}

static void read_list(struct reader *r, const json_t *list, struct retention_rules *out)
{
	out->count = json_array_size(list);
	if ((list != NULL && !json_is_array(list)) || out->count > RETENTION_RULES_MAX) {
		record_error(r, "rules",
			     "[rule_limit] "
			     "must be a list of at most 20 rules");
		out->count = 0;
	}
	out->rule = arena_alloc(r->arena, (out->count + 1) * sizeof(*out->rule));
	for (size_t i = 0; i < out->count; i++) {
		const char *path = arena_printf(r->arena, "rules[%zu]", i);

		r->path = path;
		read_rule(r, json_array_get(list, i), &out->rule[i]);
		r->path = path;
		/* retention_drops_packages() identifies a rule by its name. */
		for (size_t k = 0; r->words == NULL && k < i; k++)
			if (out->rule[k].packages.count + out->rule[i].packages.count > 0 &&
			    strcmp(out->rule[k].name, out->rule[i].name) == 0)
				record_error(
					r, "name",
					"[rule_name_taken] "
					"must be unique if a rule with this name has packages");
	}
}

int retention_rules_read(struct arena *a, const json_t *document, struct retention_rules *out,
			 const char **field, const char **words)
{
	const json_t *referrers = json_object_get(document, "protect_referrers");
	struct reader r = {.arena = a, .path = ""};

	*out = (struct retention_rules){
		.fixed = read_globs(&r, document, "fixed_tags", GLOB_QUALIFIED_TAG)};
	out->protect = read_globs(&r, document, "protect", GLOB_QUALIFIED_TAG);
	out->minimum_age = read_span(&r, document, "minimum_age", RETENTION_DEFAULT_AGE);
	if (json_is_boolean(referrers))
		r.owner_field = "protect_referrers";
	else if (referrers != NULL && !json_is_null(referrers))
		reject_value(&r, "protect_referrers", referrers, "must be true, false or null");
	read_list(&r, json_object_get(document, "rules"), out);
	out->owner_field = r.owner_field;
	*field = r.field;
	*words = r.words;
	return r.words != NULL ? ERR_SYNTAX : 0;
}

static bool package_matches(const struct retention_globs *globs, const char *package)
{
	bool matches = globs->count == 0;

	for (size_t i = 0; i < globs->count; i++) {
		if (*globs->glob[i] != '!')
			matches = matches || fnmatch(globs->glob[i], package, 0) == 0;
		else if (fnmatch(globs->glob[i] + 1, package, 0) == 0)
			return false;
	}
	return matches;
}

static void narrow_globs(struct arena *a, struct retention_globs *globs, const char *package)
{
	const char **kept = arena_alloc(a, (globs->count + 1) * sizeof(*kept));
	size_t n = 0;

	for (size_t i = 0; i < globs->count; i++) {
		const char *entry = globs->glob[i], *colon = strchr(entry, ':');
		const char *start = entry + (*entry == '!');

		if (colon == NULL)
			kept[n++] = entry;
		else if (fnmatch(arena_printf(a, "%.*s", (int)(colon - start), start), package,
				 0) == 0)
			kept[n++] =
				arena_printf(a, "%s%s", *entry == '!' ? "!" : "", colon + 1);
	}
	*globs = (struct retention_globs){.glob = kept, .count = n};
}

void retention_rules_narrow(struct arena *a, struct retention_rules *rules, const char *package)
{
	struct retention_rule *kept = arena_alloc(a, (rules->count + 1) * sizeof(*kept));
	size_t n = 0;

	for (size_t i = 0; i < rules->count; i++)
		if (package_matches(&rules->rule[i].packages, package))
			kept[n++] = rules->rule[i];
	rules->rule = kept;
	rules->count = n;
	narrow_globs(a, &rules->fixed, package);
	narrow_globs(a, &rules->protect, package);
}

json_t *retention_rules_to_store(const json_t *document)
{
	json_t *stored = json_deep_copy(document);

	json_object_del(stored, "fixed_tags");
	if (json_is_null(json_object_get(stored, "protect_referrers")))
		json_object_del(stored, "protect_referrers");
	return stored;
}
