/* Prints the plan, or its steps as they are carried out. */
#include <string.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int VALUE_MAX = 60; /* bytes of a list that is printed as a whole */
constexpr long long MINIMUM_AGE_MAX_S = 3650 * DAY_MS / 1000;

static const char *const verbs[] = {
	[ACTION_NONE] = "unchanged", [ACTION_CREATE] = "create",   [ACTION_UPDATE] = "update",
	[ACTION_ADOPT] = "adopt",    [ACTION_PENDING] = "pending", [ACTION_UNKNOWN] = "set",
	[ACTION_DELETE] = "delete",  [ACTION_KEEP] = "keep",	   [ACTION_RESET] = "reset",
};
#define VERB_COUNT countof(verbs)

static size_t counts[VERB_COUNT];
static json_t *steps;
static json_t *unchecked; /* {id: {what: true}} */

void mark_unchecked(const struct object *o, const char *what)
{
	if (unchecked == NULL)
		unchecked = pack("{}");
	if (is_dry_run() && what != NULL)
		json_object_update_recursive(unchecked, pack("{s{sb}}", o->id, what, true));
}

static json_t *list_unchecked(const struct object *o)
{
	json_t *list = pack("[]"), *value;
	const char *key;

	if (o->action == ACTION_PENDING)
		mark_unchecked(o, "its values can be validated only after the first push");
	if (o->action == ACTION_UNKNOWN)
		mark_unchecked(o, "only an owner can read and validate it");
	json_object_foreach(o->secrets, key, value)
		if (option("--skip-secrets") != NULL && !json_is_null(value))
			mark_unchecked(o, format("the secret %s was skipped", key));
	json_object_foreach(json_object_get(unchecked, o->id), key, value)
		json_array_append(list, pack("s", key));
	return json_array_size(list) > 0 ? list : NULL;
}

/* Sets `images`. Returns the longest minimum age of a package, in seconds. */
static int64_t request_preview(struct object *o, json_t *trial)
{
	const char *path = format("%s/preview", path_of(o, o->kind->item));
	int64_t longest = 0, age;
	size_t pages = 0;
	json_t *page;

	o->images = pack("[]");
	do {
		struct response r = http_send("POST", path, as_json(trial), NULL);

		/* The rules may name something that the plan creates. */
		if (r.status == 422) {
			mark_unchecked(
				o, format("no preview of the images: %s", error_message(&r)));
			return 0;
		}
		page = http_result(&r);
		json_array_extend(o->images, member(page, "images"));
		o->note = string_at(page, "incomplete");
		mark_unchecked(o, o->note);
		age = json_integer_value(member(page, "minimum_age_seconds"));
		if (age > longest && age <= MINIMUM_AGE_MAX_S)
			longest = age;
		json_object_set(trial, "cursor", member(page, "cursor"));
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	return longest;
}

/* Adds the images that only the minimum age still protects. */
static void preview_later(struct object *o, json_t *trial, int64_t age)
{
	json_t *now = o->images, *due = pack("{}"), *image;
	size_t i;

	json_array_foreach(now, i, image)
		json_object_set(due, text_at(image, "id"), image);
	json_object_set(trial, "at", pack("s", time_from_now((age + 60) * 1000)));
	request_preview(o, trial);
	json_array_foreach(o->images, i, image)
		if (json_object_get(due, text_at(image, "id")) == NULL)
			json_object_set(image, "action", pack("s", "delete later"));
}

/* The registry previews one change against the stored state of the others. */
static void mark_combined_changes(const struct object *o)
{
	FOR_EACH_OBJECT(other)
		if ((other->action == ACTION_CREATE || other->action == ACTION_UPDATE ||
		     is_pruned(other)) &&
		    (equal(other->kind->key, o->kind->key)
			     ? other->kind != o->kind
			     : equal(o->kind->key, "policy") &&
				       equal(other->kind->key, "signers")) &&
		    enclosing(other, "organizations") == enclosing(o, "organizations"))
			mark_unchecked(o, format("the list of images may be incomplete, "
						 "because %s also changes",
						 other->id));
}

void preview(struct object *o)
{
	bool is_policy = equal(o->kind->key, "policy");
	json_t *trial = parse_json(or_else(o->kind->reset, "{}"), "the table of resources");
	/* Without these protected tags, the rules of the other level apply to more images. */
	bool is_exposed = is_pruned(o) && equal(o->kind->key, "retention");
	int64_t age;

	if (!is_exposed &&
	    (o->action != ACTION_UPDATE || !has_word("retention policy", o->kind->key)))
		return;
	json_object_update(trial, o->fields);
	act_for(o);
	age = request_preview(o, is_policy ? pack("{sO}", "policy", trial) : trial);
	mark_combined_changes(o);
	if (age > 0)
		preview_later(o, trial, age);
}

void warn_about_patterns(const struct object *o)
{
	struct response r;
	json_t *patterns, *one;
	size_t i;

	if (o->kind->setting == NULL || o->parent->live == NULL ||
	    (o->action != ACTION_CREATE && o->action != ACTION_UPDATE))
		return;
	act_for(o);
	r = http_send(
		"POST", path_of(o, "{..}/patterns/preview"),
		as_json(pack("{ss sO}", "setting", o->kind->setting, "document", o->fields)),
		NULL);
	/* The token may lack the scope for reading packages, or the registry may be older. */
	patterns = r.status == 403 || r.status == 404 ? NULL : http_result(&r);
	json_array_foreach(patterns, i, one)
		if (matches_nothing(one))
			notice("packhouse: warning: %s: %s", o->id, describe_matches(one));
}

static const char *shown(const json_t *value)
{
	return value != NULL ? as_json(value) : "(none)";
}

/* Of a mapping or a long list, prints only the members that differ. */
static void print_change(const char *path, json_t *from, json_t *to)
{
	bool is_long = strlen(shown(from)) > VALUE_MAX || strlen(shown(to)) > VALUE_MAX;
	json_t *keys = pack("{}"), *unused;
	const char *key;

	if (same_value(from, to))
		return;
	if (is_long && json_is_array(from) && json_is_array(to)) {
		for (size_t i = 0; i < json_array_size(from) || i < json_array_size(to); i++)
			print_change(format("%s[%zu]", path, i), json_array_get(from, i),
				     json_array_get(to, i));
	} else if (json_is_object(from) && json_is_object(to)) {
		json_object_update(keys, from);
		json_object_update(keys, to);
		json_object_foreach(keys, key, unused)
			print_change(format("%s.%s", path, key), json_object_get(from, key),
				     json_object_get(to, key));
	} else {
		print_line("    %s: %s -> %s", path, shown(from), shown(to));
	}
}

static void print_details(const struct object *o)
{
	const char *field;
	json_t *one;
	size_t i;

	json_object_foreach(o->changes, field, one) {
		if (json_object_size(one) == 0)
			print_line("    %s: (secret)", field);
		else if (member(one, "from") == NULL)
			print_line("    %s: %s", field, shown(member(one, "to")));
		else
			print_change(field, member(one, "from"), member(one, "to"));
	}
	json_array_foreach(o->images, i, one)
		print_line("    %s %s@%s [%s]: %s", or_else(string_at(one, "action"), "delete"),
			   text_at(one, "package"), text_at(one, "name"), text_at(one, "tags"),
			   or_else(string_at(one, "rule"), text_at(one, "reason")));
}

void report(const struct object *o)
{
	bool stays = (o->action == ACTION_DELETE || o->action == ACTION_RESET) &&
		     option("--prune") == NULL;
	json_t *gaps = list_unchecked(o);
	enum action action = stays ? ACTION_KEEP : o->action;
	const char *note = stays ? format("%s declared; --prune %ss it",
					  recorded_state(o) != NULL ? "no longer" : "not",
					  verbs[o->action])
				 : o->note;

	if (steps == NULL)
		steps = pack("[]");
	if (action == ACTION_UPDATE && note == NULL && other_manager(o) != NULL)
		note = format("the configuration %s also manages it", other_manager(o));
	counts[o->is_drift && is_dry_run() ? o->action : action]++;
	if (action == ACTION_NONE && gaps == NULL)
		return;
	json_array_append(steps, pack("{ss ss sO* sO* ss* sO*}", "action", verbs[action],
				      "object", o->id, "changes",
				      json_object_size(o->changes) > 0 ? o->changes : NULL,
				      "images", o->images, "note", note, "unchecked", gaps));
	if (option("--json") != NULL)
		return;
	if (action != ACTION_NONE)
		print_line("%s %s%s", verbs[action], o->id,
			   note != NULL ? format(" (%s)", note) : "");
	print_details(o);
	for (size_t i = 0; i < json_array_size(gaps); i++)
		print_line("unchecked %s (%s)", o->id, as_text(json_array_get(gaps, i)));
}

bool report_summary(void)
{
	size_t changes = counts[ACTION_CREATE] + counts[ACTION_UPDATE] +
			 counts[ACTION_UNKNOWN] + counts[ACTION_DELETE] + counts[ACTION_RESET];

	show_result(steps != NULL ? steps : pack("[]"), "%s%s, %zu unchanged, %zu pending%s",
		    is_dry_run() ? "Dry run: " : "", counted(changes, "change"),
		    counts[ACTION_NONE] + counts[ACTION_ADOPT], counts[ACTION_PENDING],
		    json_object_size(unchecked) > 0
			    ? format(", %zu unchecked", json_object_size(unchecked))
			    : "");
	return changes > 0;
}

void blame(const struct object *o)
{
	set_error_context(o == NULL ? NULL
			  : o->at == NULL
				  ? o->id
				  : format("%s:%zu: %s", o->at->file, o->at->line, o->id));
}
