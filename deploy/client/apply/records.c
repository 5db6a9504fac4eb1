/* The registry's records of managed objects. README.md explains their states. */
#include <fnmatch.h>
#include <string.h>

#include "deploy/client/apply/registry.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int BATCH_MAX = 100;
constexpr int BATCH_SIZE = 256 << 10; /* bytes of secrets; one more object may have as many */

static const char *configuration;
static json_t *own;	/* the records with this configuration's name: {scope: {id: record}} */
static json_t *others;	/* {scope: {id: {configuration: record}}} */
static json_t *moved;	/* own records of renamed objects, by their former ID */
static json_t *renamed; /* {section: {FORMER_NAME field: current name}} */
static json_t *queue;	/* request bodies by scope */
static size_t queued_bytes;

static json_t *in_scope(json_t *all, const char *scope)
{
	if (json_object_get(all, scope) == NULL)
		json_object_set(all, scope, pack("{}"));
	return json_object_get(all, scope);
}

/*
 * Owners and site administrators choose their names independently, and so do the owners of
 * different organizations.
 */
static bool is_foreign(const json_t *record, const json_t *declared)
{
	const char *org = string_at(record, "organization"),
		   *login = string_at(record, "applied_by");

	if (org == NULL || login == NULL || is_caller(login) || option("--take-over") != NULL)
		return false;
	return json_is_true(member(caller(), "site_admin"))
		       ? !json_is_true(member(record, "by_site_admin"))
		       : json_is_true(member(record, "by_site_admin")) ||
				 json_object_get(declared, org) == NULL;
}

static void note_rename(const char *id, json_t *fields)
{
	const char *slash = strrchr(id, '/'), *field;
	json_t *unused;

	json_object_foreach(fields, field, unused)
		if (slash != NULL && strncmp(field, FORMER_NAME, strlen(FORMER_NAME)) == 0)
			json_object_set(
				in_scope(renamed, format("%.*s", (int)(slash - id), id)), field,
				pack("s", slash + 1));
}

static void load(const char *path)
{
	json_t *all = get_all(format("%s/managed-objects", path)), *declared = pack("{}"), *one,
	       *field;
	size_t i, k;

	for (struct object *o = objects_of(kind_named("organizations")); o != NULL; o = o->next)
		if (o->at != NULL)
			json_object_set(declared, o->name, json_true());
	json_array_foreach(all, i, one) {
		const char *org = string_at(one, "organization"), *name = text_at(one, "name");
		const char *id = or_else(string_at(one, "current_name"), name);
		const char *scope = org != NULL ? format("orgs/%s", org) : "admin";
		const char *manager = text_at(one, "configuration");
		json_t *fields = json_is_array(member(one, "fields")) ? pack("{}") : NULL;
		/* A run without --name does not block other configurations. */
		bool blocks = !equal(manager, DEFAULT_CONFIGURATION) &&
			      !equal(string_at(one, "state"), STATE_IMPLIED);

		json_array_foreach(member(one, "fields"), k, field)
			json_object_set(fields, as_text(field), json_true());
		set_member(one, "fields", fields);
		set_member(one, "scope", pack("s", scope));
		if (equal(manager, configuration)) {
			json_object_set(in_scope(own, scope), id, one);
			if (is_foreign(one, declared))
				set_member(one, "other_applier", member(one, "applied_by"));
			else if (!equal(id, name))
				json_object_set(moved, name, one);
			else
				note_rename(id, fields);
		} else if (blocks) {
			json_object_set(in_scope(in_scope(others, scope), id), manager, one);
		}
	}
}

void records_load(const char *name)
{
	json_t *organizations = is_site_admin() ? NULL : own_organizations(), *unused;
	const char *org;

	configuration = or_else(name, configuration);
	own = pack("{}");
	moved = pack("{}");
	renamed = pack("{}");
	others = pack("{}");
	queue = pack("{}");
	if (is_site_admin())
		load("admin");
	/* The token may not be authorized for an organization that this run does not concern.
	 */
	json_object_foreach(organizations, org, unused)
		if (try_get(format("orgs/%s/managed-objects?per_page=1", org)) != NULL)
			load(format("orgs/%s", org));
}

json_t *undeclared_records(void)
{
	json_t *all = owned(json_deep_copy(own));

	FOR_EACH_OBJECT(o)
		if (o->at != NULL || (o->is_implied && o->live == NULL))
			json_object_del(json_object_get(all, scope_of(o)), stored(o)->id);
	return all;
}

const char *scope_of(const struct object *o)
{
	const struct object *org = enclosing(o, "organizations");

	return org == NULL || o->kind->needs_admin ? "admin"
						   : format("orgs/%s", stored_name(org));
}

static json_t *entry_of(const json_t *all, const struct object *o)
{
	return json_object_get(json_object_get(all, scope_of(o)), stored(o)->id);
}

const char *recorded_state(const struct object *o)
{
	return string_at(entry_of(own, o), "state");
}

json_t *recorded_fields(const struct object *o)
{
	return member(entry_of(own, o), "fields");
}

const char *renamed_elsewhere(const struct object *o)
{
	const char *id = string_at(json_object_get(moved, stored(o)->id), "current_name");

	if (id == NULL ||
	    (o->parent != NULL && json_object_get(moved, stored(o->parent)->id) != NULL))
		return NULL;
	/* If the files also have the new name, the former one stands for another object. */
	FOR_EACH_OBJECT(other)
		if (other->at != NULL && equal(other->id, id))
			return NULL;
	return id;
}

const char *renamed_by_files(const struct object *o)
{
	const json_t *segment = json_object_get(
		json_object_get(renamed, section_id(o->kind, stored(o->parent))),
		format(FORMER_NAME "%s", lowercase(o->name)));
	char *name = segment != NULL ? format("%s", as_text(segment)) : NULL;

	for (char *c = name; c != NULL && (c = strchr(c, ':')) != NULL;)
		*c = '/'; /* see object_at() */
	return name;
}

const char *other_applier(const struct object *o)
{
	return string_at(entry_of(own, o), "other_applier");
}

const char *field_manager(const struct object *o, const char *field)
{
	json_t *records = entry_of(others, o), *one;
	const char *manager;

	json_object_foreach(records, manager, one)
		if (field == NULL || json_object_get(member(one, "fields"), field) != NULL)
			return manager;
	return NULL;
}

bool has_unknown_fields(const struct object *o)
{
	json_t *records = entry_of(others, o), *one;
	const char *manager;

	json_object_foreach(records, manager, one)
		if (member(one, "fields") == NULL)
			return true;
	return false;
}

const char *other_manager(const struct object *o)
{
	return option("--take-over") == NULL ? field_manager(o, NULL) : NULL;
}

const char *other_manager_of(const char *scope, const char *pattern)
{
	const char *key, *id;
	json_t *ids, *records;

	json_object_foreach(others, key, ids)
		if (option("--take-over") == NULL && (scope == NULL || equal(key, scope)))
			json_object_foreach(ids, id, records)
				if (fnmatch(pattern, id, 0) == 0)
					return json_object_iter_key(json_object_iter(records));
	return NULL;
}

bool secrets_match(const struct object *o)
{
	const json_t *result;

	if (option("--skip-secrets") != NULL)
		return true;
	act_for(NULL);
	result = request("POST", format("%s/managed-objects/comparison", scope_of(o)),
			 pack("{ss ss ss}", "configuration", configuration, "name",
			      stored(o)->id, "secret", as_json(o->secrets)));
	return json_is_true(member(result, "matches"));
}

static void enqueue(const char *scope, const char *list, json_t *entry)
{
	json_t *body = in_scope(queue, scope);

	if (json_object_size(body) == 0)
		json_object_update(body, pack("{ss s[] s[]}", "configuration", configuration,
					      "objects", "forget"));
	json_array_append(member(body, list), entry);
	queued_bytes += strlen(text_at(entry, "secret"));
	if (json_array_size(member(body, list)) >= BATCH_MAX || queued_bytes >= BATCH_SIZE)
		records_flush();
}

static json_t *keys_of(json_t *object)
{
	json_t *keys = object != NULL ? pack("[]") : NULL, *unused;
	const char *key;

	json_object_foreach(object, key, unused)
		json_array_append(keys, pack("s", key));
	return keys;
}

void record(const struct object *o, const char *state, bool with_secrets)
{
	bool has_secrets = with_secrets && json_object_size(o->secrets) > 0;
	bool is_final = !equal(state, STATE_CREATING) && !equal(state, STATE_UPDATING);
	bool takes_over = is_final && o->at != NULL && option("--take-over") != NULL;
	json_t *fields = pack("{}");

	json_object_update(fields, o->managed_fields);
	if (!is_final)
		json_object_update(fields, recorded_fields(o));
	if (other_applier(o) != NULL && o->kind->is_permanent)
		return;
	if (!has_secrets && !takes_over && member(entry_of(own, o), "is_moved") == NULL &&
	    equal(state, recorded_state(o)) && json_equal(fields, recorded_fields(o)))
		return;
	json_object_set(in_scope(own, scope_of(o)), stored(o)->id,
			pack("{ss sO}", "state", state, "fields", fields));
	enqueue(scope_of(o), "objects",
		pack("{ss ss sO ss* ss*}", "name", stored(o)->id, "state", state, "fields",
		     keys_of(fields), "secret",
		     is_final && json_object_size(o->secrets) > 0 ? as_json(o->secrets) : NULL,
		     "take_over",
		     takes_over ? (o->kind->is_shared ? "fields" : "object") : NULL));
}

void records_follow(void)
{
	const char *name;
	json_t *one;

	json_object_foreach(moved, name, one) {
		const char *scope = text_at(one, "scope");

		enqueue(scope, "objects",
			pack("{sO sO sO*}", "name", member(one, "current_name"), "state",
			     member(one, "state"), "fields", keys_of(member(one, "fields"))));
		if (json_object_get(in_scope(own, scope), name) == NULL)
			record_forget(scope, name);
		/* A fingerprint covers the name, so record() must not skip the object. */
		set_member(one, "is_moved", json_true());
	}
	records_flush();
}

void record_forget(const char *scope, const char *id)
{
	enqueue(scope, "forget", pack("s", id));
}

void records_flush(void)
{
	const char *scope;
	json_t *body;

	act_for(NULL);
	json_object_foreach(queue, scope, body) {
		const char *path = format("%s/managed-objects", scope);
		struct response r = http_send("PATCH", path, as_json(body), NULL);

		http_check(&r);
	}
	json_object_clear(queue);
	queued_bytes = 0;
}
