/* `packhouse find`, `security` and `policy violations`: results across versions. */
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "deploy/client/commands/trust.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int UNSCANNED_MAX = 1000; /* the registry stops counting here */
#define OUTDATED \
	"the vulnerability database is outdated, so recent vulnerabilities may be missing"

const char *with_flag(const char *path, const char *name, const char *option_name)
{
	return with_query(path, name, option(option_name) != NULL ? "true" : NULL);
}

static const char *join(const json_t *list, const char *(*describe)(const json_t *element))
{
	const char *text = "";

	for (size_t i = 0; i < json_array_size(list); i++)
		text = format("%s%s%s", text, i > 0 ? "; " : "",
			      describe(json_array_get(list, i)));
	return text;
}

static const char *as_violation(const json_t *violation)
{
	return format("%s (%s policy, from %s)", text_at(violation, "message"),
		      text_at(violation, "policy"), text_at(violation, "from"));
}

const char *as_violations(const json_t *violations)
{
	return join(violations, as_violation);
}

static const char *as_component(const json_t *component)
{
	return format("%s %s", text_at(component, "name"), text_at(component, "version"));
}

static const char *as_components(const json_t *match)
{
	const json_t *components = member(match, "components");
	const char *text = join(components, as_component);
	json_int_t more = json_integer_value(member(match, "component_count")) -
			  (json_int_t)json_array_size(components);

	return more > 0 ? format("%s; and %lld more", text, (long long)more) : text;
}

/* A partial or outdated scan gives a lower bound. */
static const char *severity_count(const json_t *trust, const char *severity)
{
	const char *number = text_at(member(trust, "distinct_vulnerabilities"), severity);
	bool more =
		json_is_true(member(trust, "partial")) || json_is_true(member(trust, "stale"));

	return *number == '\0' ? "?" : format("%s%s", number, more ? "+" : "");
}

const char *as_critical_count(const json_t *trust)
{
	return severity_count(trust, "critical");
}

const char *as_high_count(const json_t *trust)
{
	return severity_count(trust, "high");
}

/* Adds the violations under former names, with the former name as their package. */
static void add_former_names(json_t *matches, const json_t *names)
{
	json_t *one, *match;
	size_t i, j;

	json_array_foreach(names, i, one) {
		notice("packhouse: warning: the policy also applies to %s, "
		       "a former name of %s%s",
		       text_at(one, "name"),
		       or_else(string_at(one, "package"), "a package of another owner"),
		       json_is_true(member(one, "complete"))
			       ? ""
			       : "; the list may omit violations under that name");
		json_array_foreach(member(one, "matches"), j, match) {
			json_object_set(match, "package", member(one, "name"));
			json_array_append(matches, match);
		}
	}
}

/* Combines all pages of a search into the shape of one. */
static json_t *search(const char *path)
{
	json_t *matches = pack("[]"), *page = NULL;
	size_t pages = 0;
	bool stale = false;

	label_field("pulled_within", "--pulled-within");
	path = with_flag(with_flag(path, "running", "--running"), "tagged", "--tagged");
	path = with_query(with_query(path, "pulled_within", option("--pulled-within")),
			  "per_page", "100");
	do {
		page = get(with_query(path, "cursor", string_at(page, "cursor")));
		json_array_extend(matches, member(page, "matches"));
		add_former_names(matches, member(page, "former_names"));
		stale |= json_is_true(member(page, "stale"));
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	return pack("{sO sO? sb}", "matches", matches, "unscanned", member(page, "unscanned"),
		    "stale", stale);
}

static bool is_vulnerability_id(const char *text)
{
	if (strncasecmp(text, "CVE", 3) == 0) /* but cve-bin-tool is a component */
		return isdigit((unsigned char)text[3 + strspn(text + 3, "-_ ")]);
	return strncasecmp(text, "GHSA-", 5) == 0;
}

/* A site administrator's token covers the whole registry. */
static const char *readable_path(const char *resource)
{
	return format("%s%s", reads_site() ? "admin/" : "", resource);
}

static const char *inventory_path(void)
{
	return option("--owner") != NULL
		       ? format("%s/inventory", target_path(option("--owner")))
		       : readable_path("inventory");
}

static void suggest_components(void)
{
	const char *owner = option("--owner"), *path = readable_path("security/components");
	const json_t *names;

	if (owner != NULL)
		path = with_query(path, "owner",
				  format("%.*s", (int)strcspn(owner, "/"), owner));
	names = try_get(with_query(path, "q", operand(0)));
	if (json_array_size(names) > 0)
		notice("Components with a similar name: %s", as_enumeration(names));
}

static void show_matches(const json_t *matches, bool by_id)
{
	show_list(matches,
		  COLUMNS(COLUMN("PACKAGE", "package"), {"DIGEST", "digest", as_short_digest},
			  COLUMN("TAGS", "tags"), {"COMPONENTS", "", as_components},
			  {"LAST-PULL", "last_pulled_at", as_time_or_never},
			  COLUMN("RUNNING", "running")));
	if (json_array_size(matches) > 0) {
		notice("Found %s.", counted(json_array_size(matches), "image"));
	} else if (by_id) {
		notice("No image matches in %s.",
		       or_else(option("--owner"), "the packages that this token can read"));
	} else {
		notice("No image matches. NAME must be the complete name of a component or of "
		       "its source package, without a version or wildcard%s.",
		       option("--type") != NULL ? ", and --type must be its exact type" : "");
		suggest_components();
	}
}

/* Why the search may have missed a match, or NULL. */
static const char *search_gap(const json_t *result)
{
	const json_int_t unscanned = json_integer_value(member(result, "unscanned"));
	const bool stale = json_is_true(member(result, "stale"));
	const json_t *scanner;

	if (!json_is_integer(member(result, "unscanned")))
		return "the registry did not report how many images lack a complete scan";
	if (unscanned == 0)
		return stale ? OUTDATED : NULL;
	scanner = member(try_get(readable_path("security")), "scanner");
	return format("%sthe search may miss matches in %s%s without a complete scan; %s",
		      stale ? OUTDATED "; also, " : "",
		      unscanned >= UNSCANNED_MAX ? "at least " : "",
		      counted((size_t)unscanned, "image"),
		      json_is_false(scanner)
			      ? "no scanner is registered"
			      : format("`packhouse api '%s?state=unscanned'` lists such images",
				       readable_path("security/images")));
}

void command_find(void)
{
	bool by_id = option("--vulnerability") != NULL || is_vulnerability_id(operand(0));
	const char *field = by_id ? "vulnerability" : "component", *path, *gap;
	const json_t *result;

	if (by_id && (option("--below") != NULL || option("--type") != NULL))
		usage_error("--below and --type apply only to a component");
	label_field(field, "NAME");
	path = with_query(inventory_path(), field, operand(0));
	path = with_query(with_query(path, "below", option("--below")), "type",
			  option("--type"));
	result = search(path);
	if (option("--json") != NULL)
		show_list(result, NULL);
	else
		show_matches(member(result, "matches"), by_id);
	if ((gap = search_gap(result)) != NULL)
		end_unchecked(gap);
}

static const char *as_severity_counts(const json_t *counts)
{
	return format("%s critical, %s high, %s medium, %s low, %s unknown",
		      text_at(counts, "critical"), text_at(counts, "high"),
		      text_at(counts, "medium"), text_at(counts, "low"),
		      text_at(counts, "unknown"));
}

static const char *as_affected_components(const json_t *row)
{
	long long more = json_integer_value(member(row, "component_count")) - 1;
	const char *name = text_at(row, "component");
	bool exact = json_integer_value(member(row, "packages")) == 1;

	return more > 0 ? format("%s and %lld%s more", name, more, exact ? "" : "+") : name;
}

/* Appends + to the object's number `name`, or to all of its numbers if that is NULL. */
static void append_plus(json_t *object, const char *name)
{
	const char *key;
	json_t *value;

	json_object_foreach(object, key, value)
		if (json_is_integer(value) && (name == NULL || equal(name, key)))
			json_object_set_new(object, key, json_sprintf("%s+", as_text(value)));
}

static void mark_lower_bounds(const json_t *summary)
{
	static const char *const severities[] = {"critical", "high",	"medium",
						 "low",	     "unknown", NULL};
	const char *const *severity = severities;
	json_t *row;
	size_t i;

	while (*severity != NULL && !equal(*severity, text_at(summary, "truncated_at")))
		severity++;
	for (; *severity != NULL; severity++) {
		append_plus(member(summary, "vulnerabilities"), *severity);
		json_array_foreach(member(summary, "top_vulnerabilities"), i, row)
			if (equal(*severity, text_at(row, "severity"))) {
				append_plus(row, "images");
				append_plus(row, "in_use");
			}
	}
	json_array_foreach(member(summary, "top_packages"), i, row)
		if (json_is_true(member(row, "truncated")))
			append_plus(member(row, "vulnerabilities"), NULL);
	if (json_is_true(member(summary, "images.truncated")))
		append_plus(member(summary, "images"), NULL);
}

void command_security(void)
{
	const json_t *summary;

	summary = get(with_query(readable_path("security"), "owner", option("--owner")));
	if (option("--json") == NULL)
		mark_lower_bounds(summary);
	show_fields(summary, COLUMNS({"Vulnerabilities", "vulnerabilities", as_severity_counts},
				     COLUMN("Images", "images.total"),
				     COLUMN("Fully scanned", "images.scanned"),
				     COLUMN("Signed", "images.signed"),
				     COLUMN("In use", "images.in_use"),
				     COLUMN("Critical and in use", "images.critical_in_use"),
				     COLUMN("Refused versions", "images.refused")));
	if (option("--json") == NULL && json_array_size(member(summary, "top_packages")) > 0) {
		print_line("%s", "");
		print_table(member(summary, "top_vulnerabilities"),
			    COLUMNS(COLUMN("VULNERABILITY", "id"),
				    COLUMN("SEVERITY", "severity"),
				    {"COMPONENT", "", as_affected_components},
				    COLUMN("FIXED-IN", "fixed_in"), COLUMN("IMAGES", "images"),
				    COLUMN("IN-USE", "in_use")));
		print_line("%s", "");
		print_table(member(summary, "top_packages"),
			    COLUMNS(COLUMN("PACKAGE", "package"),
				    COLUMN("CRITICAL", "vulnerabilities.critical"),
				    COLUMN("HIGH", "vulnerabilities.high"),
				    COLUMN("IMAGES", "images"), COLUMN("IN-USE", "in_use"),
				    COLUMN("REFUSED-VERSIONS", "refused")));
		notice("Each table has at most the 10 most urgent entries.");
	}
	if (json_is_false(member(summary, "scanner")))
		notice("packhouse: warning: no scanner is registered, so new images are "
		       "not checked");
	if (string_at(summary, "truncated_at") != NULL)
		notice("There are too many findings to count, so the numbers for %s "
		       "and lower severities are lower bounds.",
		       text_at(summary, "truncated_at"));
	if (json_is_true(member(summary, "images.truncated")))
		notice("The numbers omit the oldest images of packages with more than 20,000 "
		       "versions.");
	if (json_is_true(member(summary, "pending")))
		notice("The registry is still processing recent changes.");
	if (json_is_true(member(summary, "stale")))
		notice("packhouse: warning: " OUTDATED);
}

void policy_violations(void)
{
	const char *path = format("%s/policy", target_path(operand(0)));
	/* Only the list's error names the scopes that the command needs. */
	const json_t *policy = try_get(path);

	if (json_is_true(member(policy, "pending")))
		notice("packhouse: warning: the list is incomplete, because the policy is "
		       "still being evaluated");
	show_list(member(search(format("%s/violations", path)), "matches"),
		  COLUMNS(COLUMN("PACKAGE", "package"), {"DIGEST", "digest", as_short_digest},
			  COLUMN("TAGS", "tags"), COLUMN("RUNNING", "running"),
			  COLUMN("STATE", "policy.state"),
			  {"REASON", "policy.violations", as_violations}));
}
