/* `packhouse retention`. Every change is previewed and confirmed before it is stored. */
#include <fnmatch.h>
#include <poll.h>
#include <string.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/settings/value.h"

constexpr long long MINIMUM_AGE_MAX = 3650 * DAY_MS;
constexpr int RUNS_PAGE = 100;
constexpr int POLL_MS = 1000;

static const char *retention_path(void)
{
	return format("%s/retention", target_path(operand(0)));
}

/* In seconds, rounded up as the registry does; -1 if the value is not a duration. */
static int64_t seconds_of(const json_t *duration)
{
	int64_t ms;

	if (!json_is_string(duration) || duration_parse(as_text(duration), 0, &ms) < 0 ||
	    ms > MINIMUM_AGE_MAX)
		return -1;
	return (ms + 999) / 1000;
}

/* "6 minutes", because 6m can be mistaken for months. */
static const char *spelled_out(int64_t seconds)
{
	static const struct {
		int64_t seconds;
		const char *name;
	} units[] = {{86400, "day"}, {3600, "hour"}, {60, "minute"}, {1, "second"}};
	size_t i = seconds == 0 ? 3 : 0;

	while (seconds % units[i].seconds != 0)
		i++;
	return counted((size_t)(seconds / units[i].seconds), units[i].name);
}

/* Like as_text(), but spells out a duration. */
static const char *as_setting(const json_t *value)
{
	int64_t seconds = seconds_of(value);

	return seconds < 0 ? as_text(value) : spelled_out(seconds);
}

static const char *as_conditions(const json_t *keep)
{
	json_t *pairs = pack("[]"), *value;
	const char *key;

	json_object_foreach((json_t *)keep, key, value)
		if (!json_is_null(value))
			json_array_append(pairs, pack("s++", key, "=", as_setting(value)));
	return as_text(pairs);
}

/* Only a preview reports the age that applies to a package, which may be its namespace's. */
static const char *effective_age(const char *path, const json_t *own)
{
	const json_t *seconds = member(request("POST", format("%s/preview", path), pack("{}")),
				       "minimum_age_seconds");

	if (!json_is_integer(seconds) || json_integer_value(seconds) == seconds_of(own))
		return as_text(own);
	return format("%s (set by the namespace)", spelled_out(json_integer_value(seconds)));
}

static void mention_namespace(const char *owner)
{
	const json_t *document = try_get(format("%s/retention", target_path(owner)));
	size_t rules = json_array_size(member(document, "rules"));
	size_t patterns = json_array_size(member(document, "protect")) +
			  json_array_size(member(document, "fixed_tags"));

	if (document == NULL)
		print_line("Any retention settings of %s also apply, but you cannot read them.",
			   owner);
	else if (rules + patterns > 0)
		print_line("The settings of %s also apply (%s, %s); see `packhouse retention"
			   " show %s`.",
			   owner, counted(rules, "rule"),
			   counted(patterns, "protected or immutable tag pattern"), owner);
}

static const char *as_run_result(const json_t *run)
{
	size_t images = (size_t)json_integer_value(member(run, "images"));
	size_t packages = (size_t)json_integer_value(member(run, "packages"));
	size_t failures = (size_t)json_integer_value(member(run, "failures"));

	return format("deleted %s%s%s", counted(images, "image"),
		      images > 0 ? format(" in %s", counted(packages, "package")) : "",
		      failures > 0 ? format(", and skipped %s after an error",
					    counted(failures, "package"))
				   : "");
}

/* `list` is a page of runs, or NULL if the token may not read it. */
static void mention_runs(const json_t *list)
{
	const json_t *last = json_array_get(member(list, "runs"), 0);

	if (last != NULL)
		print_line("Last run: %s at %s (%s), %s", text_at(last, "id"),
			   text_at(last, "started_at"), text_at(last, "state"),
			   as_run_result(last));
	if (string_at(list, "next_run_at") != NULL)
		print_line("Next run: %s", text_at(list, "next_run_at"));
}

void retention_show(void)
{
	const char *path = retention_path();
	json_t *document = get(path);
	bool adds_namespace = option("--json") == NULL && strchr(operand(0), '/') != NULL;
	const json_t *state = option("--json") != NULL
				      ? NULL
				      : try_get(format("%s/storage?include=retention",
						       target_path(operand(0))));

	if (adds_namespace)
		json_object_set(
			document, "minimum_age",
			pack("s", effective_age(path, member(document, "minimum_age"))));
	show_fields(document, COLUMNS({"Minimum age", "minimum_age", as_setting},
				      COLUMN("Protected tags", "protect"),
				      COLUMN("Immutable tags", "fixed_tags")));
	if (option("--json") == NULL)
		print_table(member(document, "rules"),
			    COLUMNS(COLUMN("RULE", "name"), COLUMN("TAGS", "tags"),
				    COLUMN("UNTAGGED", "untagged"), COLUMN("KINDS", "kinds"),
				    {"KEEP", "keep", as_conditions},
				    COLUMN("PACKAGES", "packages")));
	if (adds_namespace)
		mention_namespace(split_package(operand(0)).owner);
	else if (option("--json") == NULL)
		mention_runs(try_get(format("%s/runs?per_page=1", path)));
	mention_cleanup_pause(state);
}

struct preview {
	json_t *images, *partial_matches, *patterns;
	int64_t longest_age; /* the longest minimum age of a package, in seconds */
	json_int_t freed;    /* bytes */
};

/* Combines all pages of a preview. */
static struct preview preview(const char *path, json_t *trial)
{
	struct preview all = {pack("[]"), pack("[]"), pack("[]"), 0, 0};
	const json_t *page;
	json_t *package;
	size_t pages = 0, unordered = 0, i;
	static bool explained; /* a command can run several previews */
	int64_t age;

	do {
		page = request("POST", format("%s/preview", path), trial);
		mention_cleanup_pause(page);
		json_array_extend(all.images, member(page, "images"));
		json_array_extend(all.patterns, member(page, "patterns"));
		json_array_foreach(member(page, "packages"), i, package) {
			json_array_append(all.partial_matches,
					  member(package, "partial_matches"));
			all.freed += json_integer_value(member(package, "freed_size"));
			unordered += (size_t)json_integer_value(
				member(package, "kept_matches.order_unknown"));
		}
		age = json_integer_value(member(page, "minimum_age_seconds"));
		if (age > all.longest_age && age <= MINIMUM_AGE_MAX / 1000)
			all.longest_age = age;
		json_object_set(trial, "cursor", member(page, "cursor"));
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	if (unordered > 0 && !explained)
		notice("`newest` keeps %s whose push order is unknown, after an import, "
		       "a pull rule or a step of the clock. To delete such images, "
		       "select them by age or version.",
		       counted(unordered, "image"));
	explained |= unordered > 0;
	return all;
}

static const char *as_action(const json_t *image)
{
	return or_else(string_at(image, "action"),
		       json_is_true(member(image, "deleted")) ? "delete" : "keep");
}

static void show_images(const json_t *images)
{
	show_list(images,
		  COLUMNS(COLUMN("PACKAGE", "package"), {"DIGEST", "name", as_short_digest},
			  COLUMN("TAGS", "tags"), {"ACTION", "", as_action},
			  COLUMN("REASON", "reason"), COLUMN("RULE", "rule")));
}

/* Prints the images of `later`, and marks those that are also in `now`. */
static void print_schedule(const json_t *now, json_t *later)
{
	json_t *due = pack("{}"), *image;
	size_t i;

	json_array_foreach(now, i, image)
		json_object_set(due, text_at(image, "id"), image);
	json_array_foreach(later, i, image) {
		bool is_due = json_object_get(due, text_at(image, "id")) != NULL;

		json_object_set(image, "action",
				pack("s", is_due ? "delete now" : "delete later"));
	}
	show_images(later);
}

static bool contains(const json_t *list, const json_t *value)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_equal(json_array_get(list, i), value))
			return true;
	return false;
}

/* True only if `wide` certainly matches every tag that `narrow` matches. */
static bool pattern_covers(const char *wide, const char *narrow)
{
	/* fnmatch() would let a ? match a *, which stands for any number of characters. */
	if (strchr(wide, '?') != NULL && strchr(narrow, '*') != NULL)
		return equal(wide, narrow);
	return fnmatch(wide, narrow, 0) == 0;
}

/* Does `earlier` take all that `rule` selects with `pattern`? NULL selects untagged images. */
static bool rule_covers(const json_t *earlier, const json_t *rule, const json_t *pattern)
{
	const json_t *kinds = member(earlier, "kinds");
	json_t *element;
	size_t i;

	if (strchr(text_at(earlier, "tags"), '!') != NULL ||
	    (member(earlier, "packages") != NULL &&
	     !json_equal(member(earlier, "packages"), member(rule, "packages"))))
		return false;
	/* A rule that orders by version leaves tags without a version number to later rules. */
	if (equal(string_at(earlier, "keep.order"), "version") ||
	    (kinds != NULL && member(rule, "kinds") == NULL))
		return false;
	json_array_foreach(member(rule, "kinds"), i, element)
		if (kinds != NULL && !contains(kinds, element))
			return false;
	if (pattern == NULL)
		return json_is_true(member(earlier, "untagged"));
	json_array_foreach(member(earlier, "tags"), i, element)
		if (pattern_covers(as_text(element), as_text(pattern)))
			return true;
	return false;
}

/* The names of the earlier rules that together leave nothing to rule `index`, or NULL. */
static json_t *shadowing_rules(const json_t *rules, size_t index)
{
	const json_t *rule = json_array_get(rules, index), *tags = member(rule, "tags");
	/* The element after the last pattern is NULL, which stands for untagged images. */
	size_t count = json_array_size(tags) + json_is_true(member(rule, "untagged"));
	json_t *names = pack("[]");

	for (size_t p = 0; p < count; p++) {
		size_t i = 0;
		json_t *name;

		while (i < index &&
		       !rule_covers(json_array_get(rules, i), rule, json_array_get(tags, p)))
			i++;
		if (i == index)
			return NULL;
		name = member(json_array_get(rules, i), "name");
		if (!contains(names, name))
			json_array_append(names, name);
	}
	return names;
}

/* Call this after a preview, which validates the rules. */
static void warn_about_shadowed_rules(const json_t *document)
{
	json_t *rules = member(document, "rules"), *rule;
	size_t i;

	json_array_foreach(rules, i, rule) {
		const json_t *names = shadowing_rules(rules, i);

		if (names != NULL)
			notice("packhouse: warning: the rule %s will never apply, because "
			       "earlier rules (%s) match everything that it matches",
			       text_at(rule, "name"), as_enumeration(names));
	}
}

static json_t *document_from_file(void)
{
	const char *file = option("--file");
	json_t *document = file != NULL ? parse_json(read_input(file), file) : pack("{}");
	json_t *fields = pack("[sssss]", "rules", "protect", "minimum_age", "fixed_tags",
			      "protect_referrers");
	json_t *value;
	const char *key;

	if (!json_is_object(document))
		fail("%s must contain a JSON object, such as {\"rules\": []}", file);
	json_object_foreach(document, key, value)
		if (!contains(fields, pack("s", key)))
			fail("%s has the unknown field %s; valid fields: %s",
			     equal(file, "-") ? "standard input" : file, key,
			     as_enumeration(fields));
	return document;
}

void retention_preview(void)
{
	json_t *trial = document_from_file();
	struct preview found;

	json_object_update(trial, pack("{ss* sb}", "at", option_time("--in", 1), "kept",
				       option("--kept") != NULL));
	found = preview(retention_path(), trial);
	show_images(found.images);
	if (found.freed > 0 && option("--json") == NULL)
		notice("This frees up to %s, after the restore window and the deletion delay.",
		       as_size(pack("I", found.freed)));
	mention_matches(found.patterns);
	mention_partial_matches(found.partial_matches);
	warn_about_shadowed_rules(trial);
	if (json_array_size(found.images) == 0 && option("--in") == NULL &&
	    option("--json") == NULL)
		notice("No image is due for deletion now. To preview a later time, add --in.");
}

/* A sentence about the patterns of `list` that `other` lacks, or "". */
static const char *pattern_difference(const json_t *list, const json_t *other,
				      const char *change, const char *kind)
{
	json_t *missing = pack("[]"), *pattern;
	size_t i;

	json_array_foreach(list, i, pattern)
		if (json_is_array(other) && !contains(other, pattern))
			json_array_append(missing, pattern);
	if (json_array_size(missing) == 0)
		return "";
	return format(" These patterns will be %s the %s tags: %s.", change, kind,
		      as_text(missing));
}

static const char *changed_patterns(const json_t *stored, const json_t *changes,
				    const char *field, const char *kind)
{
	const json_t *before = member(stored, field), *after = member(changes, field);

	return format("%s%s", pattern_difference(after, before, "added to", kind),
		      pattern_difference(before, after, "removed from", kind));
}

static const char *describe_rule(const json_t *rule)
{
	const char *tags = text_at(rule, "tags"), *kinds = text_at(rule, "kinds");
	const char *packages = text_at(rule, "packages");

	return format("%s (tags: %s%s%s%s%s%s; keep: %s)", text_at(rule, "name"),
		      *tags != '\0' ? tags : "none",
		      json_is_true(member(rule, "untagged")) ? "; untagged images" : "",
		      *kinds != '\0' ? "; kinds: " : "", kinds,
		      *packages != '\0' ? "; packages: " : "", packages,
		      as_conditions(member(rule, "keep")));
}

/* A sentence for each stored rule that `changes` removes or replaces. */
static const char *lost_rules(const json_t *stored, const json_t *changes)
{
	json_t *rules = member(changes, "rules"), *names = pack("[]"), *rule;
	const char *text = "";
	size_t i;

	json_array_foreach(rules, i, rule)
		json_array_append(names, member(rule, "name"));
	json_array_foreach(member(stored, "rules"), i, rule)
		if (rules != NULL && !contains(rules, rule))
			text = format("%s The existing rule %s will be %s.", text,
				      describe_rule(rule),
				      contains(names, member(rule, "name")) ? "replaced"
									    : "removed");
	return text;
}

/* A sentence for each rule that `changes` adds or modifies. */
static const char *new_rules(const json_t *stored, const json_t *changes)
{
	const char *text = "";
	json_t *rule;
	size_t i;

	json_array_foreach(member(changes, "rules"), i, rule)
		if (!contains(member(stored, "rules"), rule))
			text = format("%s The new rule is %s.", text, describe_rule(rule));
	return text;
}

/* `age` describes the minimum age of `age_seconds`. */
static void warn_about_short_durations(const json_t *rules, int64_t age_seconds,
				       const char *age)
{
	json_t *rule, *value;
	const char *key;
	size_t i;

	json_array_foreach(rules, i, rule)
		json_object_foreach(member(rule, "keep"), key, value) {
			int64_t seconds = seconds_of(value);

			if (seconds > 0 && seconds < age_seconds)
				notice("packhouse: warning: %s of the rule %s is %s, which is "
				       "less than the minimum age of %s. There is no unit for "
				       "months: write three months as 90d.",
				       key, text_at(rule, "name"), spelled_out(seconds), age);
		}
}

/*
 * Previews `changes` now and at the time when all present images have the minimum age. `notes`
 * is appended to the summary.
 */
static void store(const char *path, const json_t *stored, json_t *changes, const char *notes)
{
	const json_t *own_age = member(
		string_at(changes, "minimum_age") != NULL ? changes : stored, "minimum_age");
	const char *age = as_setting(own_age);
	struct preview now = preview(path, owned(json_copy(changes)));
	json_t *trial = owned(json_copy(changes)), *later;
	const char *summary;
	int64_t seconds = seconds_of(own_age);

	if (seconds < 0)
		fail("the minimum age %s is not " DURATION_EXAMPLE, age);
	if (now.longest_age > seconds) {
		seconds = now.longest_age;
		age = format("%s (set by %s)", spelled_out(seconds),
			     strchr(operand(0), '/') != NULL ? "the namespace" : "a package");
	}
	rehearse("PUT", path, changes);
	json_object_set(trial, "at", pack("s", time_from_now((seconds + 60) * 1000)));
	later = preview(path, trial).images;
	if (option("--json") == NULL && json_array_size(later) > 0)
		print_schedule(now.images, later);
	mention_matches(now.patterns);
	mention_partial_matches(now.partial_matches);
	warn_about_shadowed_rules(changes);
	warn_about_short_durations(
		member(member(changes, "rules") != NULL ? changes : stored, "rules"), seconds,
		age);
	summary = format(
		"The retention settings of %s will delete %s now. The total will be %zu once "
		"all images reach the minimum age of %s.%s%s%s%s%s",
		operand(0), counted(json_array_size(now.images), "image"),
		json_array_size(later), age,
		changed_patterns(stored, changes, "fixed_tags", "immutable"),
		changed_patterns(stored, changes, "protect", "protected"),
		lost_rules(stored, changes), new_rules(stored, changes), notes);
	confirm(later, "%s", summary);
	if (option("--yes") != NULL && option("--json") == NULL)
		print_line("%s", summary);
	json_object_set(changes, "base", (json_t *)stored);
	show_result(request_if_unchanged("PUT", path, changes,
					 format("the retention settings of %s", operand(0))),
		    "saved the retention settings of %s", operand(0));
}

/* The values of `name`, an empty list if `negation` was given, or NULL. */
static json_t *pattern_option(const char *name, const char *negation)
{
	if (option(negation) == NULL)
		return option_list(name);
	if (option(name) != NULL)
		usage_error("%s and %s cannot be combined", name, negation);
	return pack("[]");
}

/* Makes errors about `field` name the option, if the value came from it. */
static void label_option(const char *field, const char *name)
{
	if (option(name) != NULL)
		label_field(field, name);
}

void retention_set(void)
{
	json_t *changes = document_from_file();
	const char *path, *referrers = option("--protect-referrers");

	if (referrers != NULL && !equal(referrers, "on"))
		usage_error(
			"--protect-referrers must be on, because signatures are always "
			"protected; to delete one, run `packhouse version delete --revoke`");
	if (referrers != NULL)
		json_object_set(changes, "protect_referrers", json_true());
	json_object_update(changes,
			   pack("{sO* sO* ss*}", "protect",
				pattern_option("--protect", "--no-protect"), "fixed_tags",
				pattern_option("--immutable", "--no-immutable"), "minimum_age",
				option("--minimum-age")));
	if (json_object_size(changes) == 0 && option("--file") != NULL)
		fail("%s contains no settings",
		     equal(option("--file"), "-") ? "standard input" : option("--file"));
	if (json_object_size(changes) == 0)
		usage_error("give at least one setting");
	label_option("protect", "--protect");
	label_option("fixed_tags", "--immutable");
	label_option("protect_referrers", "--protect-referrers");
	label_option("minimum_age", "--minimum-age");
	path = retention_path();
	store(path, get(path), changes, "");
}

/* The effects of a new rule that its preview does not show. */
static const char *rule_notes(void)
{
	if (option("--pushed-within") == NULL && option("--pulled-within") == NULL)
		return "";
	return " The rule can delete more images as they age; see "
	       "`packhouse retention preview --in`.";
}

static void label_rule(size_t index)
{
	label_field(format("rules[%zu].name", index), "RULE");
	label_option(format("rules[%zu].tags", index), "--tag");
	label_option(format("rules[%zu].packages", index), "--package");
	label_option(format("rules[%zu].keep.newest", index), "--keep");
	label_option(format("rules[%zu].keep.pushed_within", index), "--pushed-within");
	label_option(format("rules[%zu].keep.pulled_within", index), "--pulled-within");
}

/* Replaces or appends the rule that the second operand names; NULL removes it. */
static void change_rule(json_t *rule)
{
	const char *path = retention_path();
	json_t *stored = get(path), *rules = owned(json_copy(member(stored, "rules")));
	size_t i = 0;

	while (i < json_array_size(rules) &&
	       !equal(string_at(json_array_get(rules, i), "name"), operand(1)))
		i++;
	if (json_array_remove(rules, i) < 0 && rule == NULL)
		fail("the retention rule %s of %s was not found", operand(1), operand(0));
	if (rule != NULL) {
		json_array_insert(rules, i, rule);
		label_rule(i);
	}
	store(path, stored, pack("{sO}", "rules", rules), rule_notes());
}

void retention_add(void)
{
	if (option("--tag") == NULL && option("--untagged") == NULL)
		usage_error("give --tag or --untagged");
	if (option("--keep") == NULL && option("--pushed-within") == NULL &&
	    option("--pulled-within") == NULL)
		usage_error("give --keep, --pushed-within or --pulled-within");
	change_rule(pack("{ss sO* sO* sO* s{sO* ss* ss*}}", "name", operand(1), "packages",
			 option_list("--package"), "tags", option_list("--tag"), "untagged",
			 option("--untagged") != NULL ? json_true() : NULL, "keep", "newest",
			 option_count("--keep", 0), "pushed_within", option("--pushed-within"),
			 "pulled_within", option("--pulled-within")));
}

void retention_remove(void)
{
	change_rule(NULL);
}

static const char *runs_path(void)
{
	if (strchr(operand(0), '/') != NULL)
		usage_error(
			"a run covers all packages of an owner; give OWNER without a package");
	return format("%s/runs", retention_path());
}

static const char *as_requester(const json_t *run)
{
	return json_is_true(member(run, "scheduled")) ? "(schedule)"
						      : text_at(run, "requested_by.login");
}

void retention_runs(void)
{
	json_t *runs = pack("[]"), *page;
	size_t pages = 0;

	do {
		page = get(
			format("%s?per_page=%d&page=%zu", runs_path(), RUNS_PAGE, pages + 1));
		json_array_extend(runs, member(page, "runs"));
		count_page(&pages);
	} while (json_array_size(member(page, "runs")) == RUNS_PAGE);
	show_list(runs,
		  COLUMNS(COLUMN("RUN", "id"), COLUMN("STARTED", "started_at"),
			  {"BY", "", as_requester}, COLUMN("STATE", "state"),
			  COLUMN("DELETED", "images"), COLUMN("PACKAGES", "packages"),
			  COLUMN("RESTORED", "restored"), COLUMN("FAILURES", "failures")));
	if (string_at(page, "next_run_at") != NULL)
		notice("Next run: %s", text_at(page, "next_run_at"));
}

static json_t *wait_for_run(const char *path, json_t *run)
{
	const char *deadline = time_from_now(DAY_MS);
	json_t *one;
	size_t i;

	while (!equal(string_at(run, "state"), "finished")) {
		if (strcmp(time_from_now(0), deadline) >= 0)
			fail("timed out after a day; the run %s continues", text_at(run, "id"));
		poll(NULL, 0, POLL_MS);

		const json_t *latest = member(get(format("%s?per_page=10", path)), "runs");

		json_array_foreach(latest, i, one)
			if (json_equal(member(one, "id"), member(run, "id")))
				run = one;
	}
	return run;
}

void retention_run(void)
{
	const char *path = runs_path();
	json_t *due = preview(retention_path(), pack("{}")).images, *run;

	if (option("--json") == NULL && json_array_size(due) > 0)
		show_images(due);
	if (json_array_size(due) > 0 || is_dry_run())
		confirm(due, "The rules of %s and its packages will delete %s now.", operand(0),
			counted(json_array_size(due), "image"));
	run = request("POST", path, NULL);
	if (option("--wait") == NULL) {
		show_result(
			run,
			"started the run %s; `packhouse retention runs %s` shows its result",
			text_at(run, "id"), operand(0));
		return;
	}
	run = wait_for_run(path, run);
	show_result(run, "the run %s %s", text_at(run, "id"), as_run_result(run));
	if (json_integer_value(member(run, "failures")) > 0)
		fail("some packages failed; the keeper's log has the cause");
}
