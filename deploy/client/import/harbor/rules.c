/*
 * Translates the immutability and retention rules of a Harbor project. A rule whose meaning
 * would change is only described, because it could then block pushes or delete images.
 */
#include "deploy/client/import/harbor/project.h"

constexpr int PATTERNS_MAX = 20; /* in a list of the retention document */
#define INEXACT "no patterns here match exactly these tags"
constexpr int DAYS_MAX = 3650;

static bool excludes(const json_t *selector)
{
	return strstr(lowercase(text_at(selector, "decoration")), "excludes") != NULL;
}

static const char *describe_selectors(const json_t *selectors)
{
	json_t *parts = pack("[]"), *selector;
	size_t i;

	json_array_foreach(selectors, i, selector)
		json_array_append(parts, pack("s+", excludes(selector) ? "except " : "",
					      text_at(selector, "pattern")));
	return as_enumeration(parts);
}

static const char *describe_scope(const json_t *rule)
{
	return format("tags %s in %s", describe_selectors(member(rule, "tag_selectors")),
		      describe_selectors(member(rule, "scope_selectors.repository")));
}

/* Returns patterns that match exactly what the only selector's pattern does, or NULL. */
static json_t *translate_selector(const json_t *selectors, bool is_path)
{
	const json_t *selector = json_array_get(selectors, 0);

	if (json_array_size(selectors) != 1 ||
	    !has_word("doublestar", or_else(string_at(selector, "kind"), "doublestar")))
		return NULL;
	return owned(parse_doublestar(invocation.arena, text_at(selector, "pattern"), is_path));
}

/* Appends the rule's tags in the syntax of `fixed_tags`. An exclusion would affect the whole
 * list. */
static bool append_tags(json_t *list, const json_t *rule, bool may_exclude)
{
	const json_t *by_tag = member(rule, "tag_selectors"),
		     *by_name = member(rule, "scope_selectors.repository");
	json_t *tags = translate_selector(by_tag, false),
	       *packages = translate_selector(by_name, true), *added = pack("[]"), *package,
	       *tag;
	bool is_exclusion = excludes(json_array_get(by_tag, 0));
	size_t i, k;

	if (tags == NULL || packages == NULL || excludes(json_array_get(by_name, 0)) ||
	    (is_exclusion && !may_exclude) ||
	    json_array_size(packages) * (json_array_size(tags) + is_exclusion) +
			    json_array_size(list) >
		    PATTERNS_MAX)
		return false;
	json_array_foreach(packages, i, package) {
		const char *prefix =
			equal(as_text(package), "*") ? "" : format("%s:", as_text(package));

		if (is_exclusion)
			json_array_append(added, pack("s+", prefix, "*"));
		json_array_foreach(tags, k, tag)
			json_array_append(added, pack("s++", is_exclusion ? "!" : "", prefix,
						      as_text(tag)));
	}
	return json_array_extend(list, added) == 0;
}

static json_t *enabled_rules(const json_t *rules)
{
	json_t *enabled = pack("[]"), *rule;
	size_t i;

	json_array_foreach(rules, i, rule)
		if (!true_at(rule, "disabled"))
			json_array_append(enabled, rule);
	return enabled;
}

/* Returns the patterns, or NULL unless they cover all immutable tags. */
static json_t *translate_immutability(const struct project *p)
{
	json_t *listed = list_project(p, "the immutability rules", "immutabletagrules");
	json_t *rules = enabled_rules(listed), *tags = pack("[]"), *rule;
	bool is_complete = listed != NULL;
	size_t i;

	json_array_foreach(rules, i, rule) {
		if (has_own_organization(p) &&
		    append_tags(tags, rule, json_array_size(rules) == 1))
			continue;
		note(p, NOT_TRANSLATED "immutable %s, because %s", describe_scope(rule),
		     has_own_organization(p) ? INEXACT : SHARED);
		is_complete = false;
	}
	if (json_array_size(tags) > 0)
		add_single_setting(
			p,
			(struct entry){.description = format("the immutable tags %s in %s",
							     as_enumeration(tags), p->owner),
				       .timing = AFTER_REVIEW,
				       .fields = pack("{sO}", "fixed_tags", tags),
				       .field = "fixed_tags"},
			"retention");
	return is_complete ? tags : NULL;
}

static bool uses_pull_times(const json_t *rule)
{
	return has_word("nDaysSinceLastPull latestPulledN latestActiveK",
			text_at(rule, "template"));
}

/*
 * Harbor keeps what any rule selects, whereas only the first matching rule counts here. The
 * rules that count images must therefore select the same tags, so that they merge into one.
 * Returns why they cannot be translated, or NULL.
 */
static const char *merge_rule(json_t *document, const json_t *rule)
{
	const char *template = text_at(rule, "template");
	const char *condition = equal(template, "latestPushedK") ? "newest" : "pushed_within";
	const json_t *by_tag = member(rule, "tag_selectors"),
		     *by_name = member(rule, "scope_selectors.repository");
	json_t *tags = translate_selector(by_tag, false),
	       *packages = translate_selector(by_name, true);
	json_t *merged = json_array_get(member(document, "rules"), 0),
	       *count = json_object_get(member(rule, "params"), template);

	if (uses_pull_times(rule))
		return "the import does not copy pull times";
	if (equal(template, "always"))
		return append_tags(member(document, "protect"), rule, false) ? NULL : INEXACT;
	if (!has_word("latestPushedK nDaysSinceLastPush", template) ||
	    !json_is_integer(count) || json_integer_value(count) < 0 ||
	    json_integer_value(count) > DAYS_MAX)
		return "no condition here is equivalent";
	if (tags == NULL || packages == NULL || excludes(json_array_get(by_tag, 0)) ||
	    excludes(json_array_get(by_name, 0)))
		return INEXACT;
	if (merged == NULL)
		json_array_append(member(document, "rules"),
				  merged = pack("{ss sO sO s{}}", "name", "from Harbor", "tags",
						tags, "packages", packages, "keep"));
	if (!json_equal(tags, member(merged, "tags")) ||
	    !json_equal(packages, member(merged, "packages")) ||
	    member(member(merged, "keep"), condition) != NULL)
		return "rules that overlap are combined differently here";
	json_object_set(member(merged, "keep"), condition,
			equal(condition, "newest") ? count : pack("s+", as_text(count), "d"));
	return NULL;
}

/* Harbor never deletes an image with one of the `immutable` tags. */
static void translate_retention(const struct project *p, const char *id, json_t *immutable)
{
	json_t *policy = read_harbor(p, "the retention rules",
				     fetch_object(format("retentions/%s", encoded(id))));
	json_t *rules = enabled_rules(member(policy, "rules")),
	       *document = pack("{s[] s[]}", "protect", "rules"), *rule, *value;
	const char *obstacle = has_own_organization(p) ? NULL : SHARED, *key;
	bool needs_pull_times = false;
	size_t i;

	json_array_foreach(rules, i, rule) {
		needs_pull_times |= uses_pull_times(rule);
		obstacle = or_else(obstacle, merge_rule(document, rule));
	}
	json_array_extend(member(document, "protect"), immutable);
	if (obstacle == NULL &&
	    (immutable == NULL || json_array_size(member(document, "protect")) > PATTERNS_MAX ||
	     strstr(as_json(immutable), "\"!") != NULL))
		obstacle = "it would not spare all immutable tags";
	if (needs_pull_times && !is_verification())
		notice("warning: a retention rule of %s depends on pull times, which "
		       "Harbor resets for every image that an "
		       "import copies. Turn off the schedule of that rule, or Harbor "
		       "may delete images that are in use",
		       p->name);
	if (p->prefix == NULL) /* the project has no organization, and only needs the warning */
		return;
	if (obstacle == NULL && json_array_size(member(document, "rules")) > 0) {
		const json_t *stored_rules = member(
			find_object(p->organization, "retention", "", NULL)->live, "rules");

		if (json_array_size(stored_rules) == 0)
			note(p,
			     "inactive retention rules; after the final import, save them for "
			     "`packhouse retention set %s --file FILE`: %s",
			     p->owner, as_json(document));
		else if (writes_config())
			note(p, "%s has retention rules; Harbor's translate to %s", p->owner,
			     as_json(document));
		return;
	}
	json_array_foreach(rules, i, rule) {
		const char *kept = text_at(rule, "template");

		json_object_foreach(member(rule, "params"), key, value)
			kept = format("%s %s", kept, as_text(value));
		note(p, NOT_TRANSLATED "retention rule: keep %s of %s, because %s", kept,
		     describe_scope(rule),
		     or_else(obstacle, "images that match no rule are kept here"));
	}
}

void translate_rules(const struct project *p)
{
	const char *id = text_at(p->listed, "metadata.retention_id");
	json_t *immutable = p->prefix != NULL ? translate_immutability(p) : NULL;

	if (*id != '\0')
		translate_retention(p, id, immutable);
}
