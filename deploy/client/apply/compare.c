/* Decides whether an object is as declared. */
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/output.h"
#include "proto/json/pattern_marks.h"
#include "proto/settings/value.h"

static bool is_empty(const json_t *value)
{
	return value == NULL || json_is_null(value) || equal(json_string_value(value), "");
}

bool same_value(const json_t *a, const json_t *b)
{
	const char *key;
	int64_t x, y;
	json_t *one;
	size_t i;

	if (json_equal(a, b) || (is_empty(a) && is_empty(b)))
		return true;
	if (json_is_string(a) && json_is_string(b))
		return duration_parse(json_string_value(a), 0, &x) == 0 &&
		       duration_parse(json_string_value(b), 0, &y) == 0 && x == y;
	if (!(json_is_object(a) && json_is_object(b)) &&
	    !(json_is_array(a) && json_is_array(b)))
		return false;
	json_array_foreach(a, i, one)
		if (!same_value(one, json_array_get(b, i)))
			return false;
	json_object_foreach((json_t *)a, key, one)
		if (!same_value(one, json_object_get(b, key)))
			return false;
	return json_array_size(a) == json_array_size(b) &&
	       json_object_size(a) == json_object_size(b);
}

/* A field, or its default. */
static json_t *value_of(const json_t *fields, const char *key, const json_t *schema)
{
	json_t *value = json_object_get(fields, key);

	return value != NULL ? value : member(schema, "default");
}

/* A robot's scopes as a set, with the one that is implied. */
static json_t *scope_set(const json_t *scopes)
{
	json_t *set = pack("{}"), *one;
	size_t i;

	json_array_foreach(scopes, i, one)
		json_object_set(set, as_text(one), json_true());
	if (member(set, "write:packages") != NULL)
		set_member(set, "read:packages", json_true());
	return set;
}

/* A PUT without `renewal` keeps active renewal, and what the provider needs for it. */
static void keep_renewal(json_t *declared, const json_t *live)
{
	json_t *scopes = json_copy(member(declared, "scopes")), *one;
	bool is_missing = false;
	size_t i;

	if (json_is_boolean(member(declared, "renewal")))
		return;
	set_member(declared, "renewal", member(live, "renewal"));
	if (!json_is_true(member(live, "renewal")))
		return;
	json_object_update_missing(
		declared,
		pack("{sb}", "renewal_consent", json_is_true(member(live, "renewal_consent"))));
	json_array_foreach(member(live, "scopes"), i, one)
		is_missing |= equal(as_text(one), "offline_access");
	json_array_foreach(scopes, i, one)
		is_missing &= !equal(as_text(one), "offline_access");
	if (is_missing && json_array_append(scopes, pack("s", "offline_access")) == 0)
		set_member(declared, "scopes", scopes);
}

json_t *differences(const struct object *o)
{
	const json_t *schema = schema_of_fields(o->kind);
	json_t *declared = parse_json(or_else(o->kind->reset, "{}"), "the table of resources");
	json_t *changes = pack("{}"), *live = live_fields(o), *wanted, *patterns, *one;
	bool replaces = equal(update_method(o->kind), "PUT");
	const char *key;

	json_object_update(declared, o->fields);
	if (kind_is(o->kind, "sign_in") && o->live != NULL)
		keep_renewal(declared, live);
	wanted = schema_project(schema, declared);
	patterns = owned(patterns_in(o->kind->setting != NULL ? wanted : NULL));
	for (size_t i = 0; i < json_array_size(patterns); i++)
		pattern_unmark(json_array_get(patterns, i));
	json_object_foreach(member(schema, "properties"), key, one) {
		json_t *from = value_of(live, key, one), *to = value_of(wanted, key, one);
		bool is_declared = json_object_get(declared, key) != NULL;

		/* The registry lists no entries where the request had no list. */
		if (!is_declared && json_is_array(from) && json_array_size(from) == 0)
			continue;
		if (kind_is(o->kind, "tokens") && equal(key, "scopes") &&
		    json_equal(scope_set(from), scope_set(to)))
			continue;
		if ((is_declared || replaces) && !same_value(from, to) &&
		    is_updatable(o->kind, key) &&
		    !(kind_is(o->kind, "tokens") && equal(key, "file")))
			json_object_set(changes, key,
					pack("{sO? sO?}", "from", from, "to", to));
	}
	if (o->kind->group != NULL &&
	    !same_value(member(o->live, "role"), member(o->fields, "role")))
		json_object_set(changes, "role",
				pack("{sO? sO}", "from", member(o->live, "role"), "to",
				     member(o->fields, "role")));
	return changes;
}

/*
 * The registry may store a value in another spelling. A hash of both sides, taken after the
 * write, shows later that neither has changed. `updated_at` reveals a secret set by hand.
 */
const char *settled_state(const struct object *o)
{
	bool has_secrets = json_object_size(o->secrets) > 0;
	json_t *changes = differences(o);

	if (json_object_size(changes) == 0 && !has_secrets)
		return "";
	return fingerprint(
		pack("[OO?]", changes, has_secrets ? member(o->live, "updated_at") : NULL));
}

bool is_secret_set(const struct object *o, size_t index)
{
	const json_t *flag = member(o->live, o->kind->secrets[index].is_set);

	return !is_empty(flag) && !json_is_false(flag);
}

static void compare_secrets(struct object *o, bool is_settled)
{
	bool is_same = json_object_size(o->secrets) > 0 && recorded_state(o) != NULL &&
		       (is_settled || json_object_size(o->changes) > 0) && secrets_match(o);
	const char *field;

	for (size_t i = 0; (field = o->kind->secrets[i].field) != NULL; i++) {
		const json_t *wanted = json_object_get(o->secrets, field);
		bool is_set = is_secret_set(o, i);

		if (wanted != NULL && (json_is_null(wanted) ? is_set : !is_set || !is_same))
			json_object_set(o->changes, field, pack("{}"));
	}
}

static bool is_regular_file(const char *path)
{
	struct stat status;

	return stat(path, &status) == 0 && S_ISREG(status.st_mode);
}

/* A token is replaced if it has expired, or if its file lacks it or was never written. */
static void compare_token(struct object *o)
{
	const char *file = string_at(o->fields, "file");
	const char *text = is_regular_file(file) ? read_secret(file, "") : NULL;
	const char *expiry = string_at(o->live, "expires_at");
	size_t len = strlen(or_else(text, ""));

	if (expiry != NULL && strcmp(expiry, time_from_now(0)) <= 0 &&
	    member(o->fields, "expires_at") == NULL)
		json_object_set(o->changes, "token", pack("{}"));
	if (text != NULL
		    ? len < 8 || !equal(text + len - 8, string_at(o->live, "token_last_eight"))
		    : equal(recorded_state(o), STATE_CREATING))
		json_object_set(o->changes, "token", pack("{}"));
	if (json_object_size(o->changes) > 0)
		o->note = format("a new token in %s replaces the current one", file);
}

/* Declares the default of each omitted member of the object at `path` that has another value.
 */
static void reset_omitted(struct object *o, const char *path, const char *schema_path)
{
	const json_t *properties = member(schema_of_fields(o->kind), schema_path);
	json_t *live = member(live_fields(o), path), *value;
	const char *field;

	json_object_foreach(live, field, value)
		json_object_update_missing(
			member(o->fields, path),
			pack("{sO?}", field, member(member(properties, field), "default")));
}

/*
 * Entries with one identity are matched by their order, so the live object may have belonged to
 * another entry. The declared one must not inherit its fields or secrets.
 */
static void reset_omitted_if_repeated(struct object *o)
{
	const char *field;

	if (strstr(o->name, " #") == NULL) {
		struct object *second = object_at(o->kind, o->parent, format("%s #2", o->name));

		read_object(second);
		if (second->live == NULL)
			return;
	}
	reset_omitted(o, "", "properties");
	for (size_t i = 0; (field = o->kind->secrets[i].field) != NULL; i++)
		if (is_secret_set(o, i))
			json_object_update_missing(o->secrets, pack("{sn}", field));
}

/* Several configurations can share an object of a shared row, but none of its fields. */
static void check_managers(const struct object *o)
{
	bool is_by_field = o->kind->is_shared && o->renamed_from == NULL;
	const char *field, *manager;
	json_t *change;

	json_object_foreach(o->changes, field, change)
		if ((manager = field_manager(o, is_by_field ? field : NULL)) != NULL) {
			reject(place_of(o, field),
			       "the configuration %s manages %s; "
			       "change %s there, or pass --take-over",
			       manager, o->id, field);
			return;
		}
}

void plan_object(struct object *o)
{
	const struct object *package = enclosing(o, "packages");
	const char *state = recorded_state(o);
	const char *field, *staying;
	bool is_settled;
	json_t *value;

	read_object(o);
	o->changes = pack("{}");
	o->managed_fields = pack("{}");
	json_object_foreach(o->fields, field, value)
		json_object_set(o->managed_fields, field, json_true());
	json_object_foreach(o->secrets, field, value)
		json_object_set(o->managed_fields, field, json_true());
	if (o->former_name != NULL)
		json_object_set(o->managed_fields,
				format(FORMER_NAME "%s", lowercase(o->former_name)),
				json_true());
	if (package != NULL && package->live == NULL) {
		o->action = ACTION_PENDING;
		o->note = "the package does not exist yet";
		return;
	}
	if (is_masked_by_mapping(o)) {
		o->action = ACTION_PENDING;
		o->note = "a group mapping gives this role or a higher one";
		return;
	}
	if (o->live == NULL) {
		o->action = ACTION_CREATE;
		json_object_foreach(o->fields, field, value)
			json_object_set(o->changes, field, pack("{sO}", "to", value));
		return;
	}
	json_object_foreach(o->fields, field, value)
		if (!same_value(value, member(o->live, field)) && !is_updatable(o->kind, field))
			notice("packhouse: warning: %s: %s is set only at creation", o->id,
			       field);
	/* An existing cache has the visibility that its organization gives to new packages. */
	if (kind_is(o->kind, "cache") && (value = member(o->fields, "visibility")) != NULL) {
		if (member(o->parent->fields, "default_package_visibility") == NULL &&
		    !same_value(value, member(o->parent->live, "default_package_visibility")))
			notice("packhouse: warning: %s: visibility is set only at creation; "
			       "declare the organization's default_package_visibility",
			       o->id);
		json_object_del(o->fields, "visibility");
	}
	/* Its creator has lost access. Activating it makes the caller its creator. */
	if (json_is_true(member(o->live, "disabled")) &&
	    has_word("webhooks cache replication", o->kind->key))
		json_object_update_missing(o->fields, pack("{sb}", "active", true));
	/* `config` is compared as a whole, but the registry merges its members. */
	if (equal(o->kind->key, "webhooks"))
		reset_omitted(o, "config", "properties.config.properties");
	if (o->kind->may_repeat)
		reset_omitted_if_repeated(o);
	staying = plan_omitted_fields(o);
	is_settled = equal(state, settled_state(o));
	if (!is_settled)
		o->changes = differences(o);
	compare_secrets(o, is_settled);
	if (kind_is(o->kind, "tokens"))
		compare_token(o);
	if (o->kind->creator_role != NULL && equal(state, STATE_CREATING))
		o->note = "an earlier run did not finish creating it";
	if (o->renamed_from != NULL)
		json_object_set(o->changes, o->kind->name_at,
				pack("{ss ss}", "from", o->renamed_from, "to", o->name));
	if (other_manager(o) != NULL)
		check_managers(o);
	if (json_object_size(o->changes) > 0 || o->note != NULL)
		o->action = ACTION_UPDATE;
	else
		o->action = state == NULL ? ACTION_ADOPT
					  : (staying != NULL ? ACTION_KEEP : ACTION_NONE);
	o->note = or_else(o->note, staying);
}
