/*
 * Finds the managed objects that are no longer declared. A record only selects among the
 * objects that the registry lists in the record's own scope, so an owner who writes a false
 * record cannot make a site administrator's run delete anything elsewhere.
 */
#include <string.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

static json_t *records;	 /* those whose object has not been found yet */
static json_t *prefixes; /* of their IDs */

static void add_prefixes(const char *id)
{
	for (const char *end = id; (end = strchr(end, '/')) != NULL; end++)
		json_object_setn_new(prefixes, id, (size_t)(end - id), json_true());
	json_object_set(prefixes, id, json_true());
}

static void leave_records(const char *scope, const char *prefix)
{
	const char *id;
	json_t *value;
	void *next;

	json_object_foreach_safe(json_object_get(records, scope), next, id,
				 value) if (strncmp(id, prefix, strlen(prefix)) == 0)
		json_object_del(json_object_get(records, scope), id);
}

static void search(struct object *parent)
{
	for (const struct kind *k = kinds; k->key != NULL; k++) {
		json_t *names, *name;
		size_t i;

		if (!kind_is_below(k, parent != NULL ? parent->kind : NULL) ||
		    json_object_get(prefixes, section_id(k, parent)) == NULL ||
		    schema_of_fields(k) == NULL)
			continue;
		if (k->needs_owner && !acts_as_owner(parent)) {
			notice("packhouse: warning: only an owner can remove the %s of %s",
			       k->key, parent->name);
			leave_records(scope_of(parent), section_id(k, parent));
			continue;
		}
		names = live_names(k, parent);
		json_array_foreach(names, i, name) {
			struct object *o = object_at(k, parent, json_string_value(name));

			if (json_object_get(prefixes, o->id) == NULL)
				continue;
			if (o->at == NULL)
				read_object(o);
			if (o->live == NULL)
				continue;
			if (json_object_del(json_object_get(records, scope_of(o)), o->id) == 0)
				o->action = ACTION_DELETE;
			search(o);
		}
	}
}

static bool has_other_owner(const struct object *owner)
{
	for (const struct object *o = objects_of(kind_named("owners")); o != NULL; o = o->next)
		if (o->parent == owner->parent && equal(string_at(o->fields, "role"), "admin"))
			return true;
	return false;
}

/* Deleting a team also deletes the teams below it. */
static bool has_remaining_child(const struct object *team)
{
	json_t *names = live_names(team->kind, team->parent), *name;
	size_t i;

	json_array_foreach(names, i, name) {
		struct object *o = object_at(team->kind, team->parent, json_string_value(name));

		read_object(o);
		if (equal(string_at(o->live, "parent_team_slug"), team->name) &&
		    member(o->changes, "parent_team_slug") == NULL &&
		    (o->action != ACTION_DELETE || o->is_needed || other_manager(o) != NULL ||
		     has_remaining_child(o)))
			return true;
	}
	return false;
}

static const char *reason_to_keep(struct object *o);

/* An organization that will still sign in through this issuer or directory, or NULL. */
static const char *organization_using(const struct object *issuer)
{
	const char *url = or_else(string_at(issuer->live, "issuer"), issuer->name);
	json_t *names = live_names(kind_named("organizations"), NULL), *name;
	size_t i;

	json_array_foreach(names, i, name) {
		struct object *org =
			object_at(kind_named("organizations"), NULL, as_text(name));
		struct object *sso = object_at(kind_named("sso"), org, "");

		if (org->live == NULL)
			read_object(org);
		if (sso->at == NULL && sso->live == NULL)
			read_object(sso);
		if (equal(url,
			  string_at(sso->at != NULL ? sso->fields : sso->live, "issuer")) &&
		    (sso->action != ACTION_DELETE || reason_to_keep(sso) != NULL))
			return org->name;
	}
	return NULL;
}

/* Whether deleting the object ends the sign-ins through an issuer or directory. */
static bool provides_sign_in(struct object *o)
{
	if (kind_is(o->kind, "issuers")) {
		o = object_at(kind_named("sign_in"), o, "");
		read_object(o);
	}
	return o->live != NULL &&
	       (kind_is(o->kind, "sign_in") || kind_is(o->kind, "directories"));
}

/* Another configuration whose objects the registry would delete along with `o`, or NULL. */
static const char *dependent_manager(const struct object *o)
{
	static const struct {
		const char *keys, *pattern;
	} dependents[] = {
		{"owners members robots", "organizations/*/teams/*/members/{name}"},
		{"owners members robots",
		 "organizations/*/repositories/*/collaborators/{name}"},
		{"owners members robots", "organizations/*/packages/*/users/{name}"},
		{"teams", "organizations/*/*/*/teams/{name}"},
		{"teams", "organizations/*/group_mappings/* * {name}"},
		{"teams robots", "organizations/*/package_roles/{name} *"},
	};
	const char *name = lowercase(o->name), *manager = NULL;

	if (!equal(o->kind->parent, "organizations"))
		return NULL;
	if (kind_is(o->kind, "robots"))
		name = format("%s+%s", o->parent->name, name);
	for (size_t i = 0; manager == NULL && i < sizeof(dependents) / sizeof(*dependents); i++)
		if (has_word(dependents[i].keys, o->kind->key))
			manager = other_manager_of(
				o, expand(dependents[i].pattern, pack("{ss}", "name", name)));
	return manager;
}

static const char *reason_to_keep(struct object *o)
{
	const char *org, *manager;
	bool is_owner = o->kind->group != NULL && equal(string_at(o->live, "role"), "admin");

	if (other_manager(o) != NULL)
		return format("the configuration %s also manages it", other_manager(o));
	if (o->kind->is_permanent)
		return "apply never deletes it";
	if (o->is_needed)
		return "a declared object needs it";
	if ((manager = dependent_manager(o)) != NULL)
		return format("an object of the configuration %s needs it", manager);
	if (provides_sign_in(o) &&
	    (org = organization_using(o->parent != NULL ? o->parent : o)) != NULL)
		return format("the organization %s signs in through it", org);
	if (is_caller(o->name) && (is_owner || kind_is(o->kind, "site_admins")))
		return "you would lose your own access";
	if (is_owner && !has_other_owner(o))
		return "no other owner is declared";
	if (kind_is(o->kind, "suspended_users") &&
	    object_at(kind_named("users"), NULL, o->name)->at == NULL)
		return "only a declared user's suspension is lifted";
	if (kind_is(o->kind, "cache") && json_is_true(member(o->live, "has_packages")))
		return "it has packages; see `packhouse remote delete --purge`";
	if (kind_is(o->kind, "teams") && has_remaining_child(o))
		return "it has a child team that stays";
	if (kind_is(o->kind, "sso") && o->parent->at == NULL &&
	    json_is_true(member(o->live, "required")))
		return "the organization requires single sign-on";
	return NULL;
}

json_t *plan_removals(void)
{
	const char *scope, *id;
	json_t *ids, *state;

	records = undeclared_records();
	prefixes = pack("{}");
	json_object_foreach(records, scope, ids)
		json_object_foreach(ids, id, state)
			add_prefixes(id);
	search(NULL);
	FOR_EACH_OBJECT(o)
		if (o->action == ACTION_DELETE && (o->note = reason_to_keep(o)) != NULL)
			o->action = ACTION_KEEP;
	return records;
}
