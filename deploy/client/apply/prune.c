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
		    json_object_get(prefixes, section_id(k, stored(parent))) == NULL ||
		    schema_of_fields(k) == NULL)
			continue;
		if (k->needs_owner && !acts_as_owner(parent)) {
			notice("packhouse: warning: only an owner can remove the %s of %s",
			       k->key, parent->name);
			leave_records(scope_of(parent), section_id(k, stored(parent)));
			continue;
		}
		names = live_names(k, parent);
		json_array_foreach(names, i, name) {
			struct object *o = object_at(k, parent, json_string_value(name));

			if (o->at == NULL && k->shape == SHAPE_LIST)
				read_object(o); /* stored() needs its fields */
			if (json_object_get(prefixes, stored(o)->id) == NULL)
				continue;
			if (o->at == NULL)
				read_object(o);
			if (o->live == NULL)
				continue;
			if (json_object_del(json_object_get(records, scope_of(o)),
					    stored(o)->id) == 0)
				o->action = ACTION_DELETE;
			search(o);
		}
	}
}

/* A dormant grant is in no other list, but would return with its user's membership. */
static void search_dormant(struct object *org)
{
	static const char *const places[][3] = {{"team", "teams", "members"},
						{"repository", "repositories", "collaborators"},
						{"package", "packages", "users"}};
	const char *path = path_of(org, "orgs/{name}/dormant-grants");
	json_t *ids = json_object_get(records, scope_of(org)), *all, *grant;
	size_t i;

	act_for(NULL);
	all = json_object_size(ids) > 0 && try_get(path) != NULL ? get_all(path) : NULL;
	json_array_foreach(all, i, grant) {
		const char *repository = string_at(grant, "actions_repository");
		const char *const *place =
			places[string_at(grant, "team") != NULL
				       ? 0
				       : (string_at(grant, "package") != NULL ? 2 : 1)];
		struct object *parent = object_at(kind_named(place[1]), org,
						  text_at(grant, place[0])),
			      *o;

		parent =
			object_at(parent->kind, org, or_else(parent->renamed_to, parent->name));
		for (const struct kind *k = kinds; k->key != NULL; k++) {
			if (!kind_is_below(k, parent->kind) ||
			    !equal(k->key, repository != NULL ? "actions_access" : place[2]))
				continue;
			o = object_at(k, parent, or_else(repository, text_at(grant, "login")));
			if (json_object_del(ids, stored(o)->id) == 0)
				o->action = ACTION_DELETE;
		}
	}
}

static bool is_membership(const struct object *o)
{
	return o->kind->group != NULL && kind_is(o->parent->kind, "organizations");
}

static bool is_owner(const struct object *o)
{
	return is_membership(o) && equal(string_at(o->live, "role"), "admin");
}

static bool has_other_owner(const struct object *owner)
{
	for (const struct object *o = objects_of(kind_named("owners")); o != NULL; o = o->next)
		if (o->parent == owner->parent && equal(string_at(o->fields, "role"), "admin"))
			return true;
	return false;
}

static const char *reason_to_keep(struct object *o);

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
		    (o->action != ACTION_DELETE || reason_to_keep(o) != NULL))
			return true;
	}
	return false;
}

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

/* Another configuration whose issuer has a rule for this robot, or NULL. */
static const char *issuer_manager(const char *robot)
{
	json_t *names = is_site_admin() ? live_names(kind_named("issuers"), NULL) : NULL, *name,
	       *rule;
	size_t i, k;

	json_array_foreach(names, i, name) {
		struct object *o = object_at(kind_named("issuers"), NULL, as_text(name));

		read_object(o);
		json_array_foreach(member(o->live, "rules"), k, rule)
			if (equal(string_at(rule, "robot"), robot) && other_manager(o) != NULL)
				return other_manager(o);
	}
	return NULL;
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
		{"repositories", "organizations/*/packages/*/*_access/{name}"},
	};
	const char *name = lowercase(stored_name(o)), *manager = NULL;
	bool is_robot = kind_is(o->kind, "robots");

	if (!equal(o->kind->parent, "organizations"))
		return NULL;
	if (is_robot) {
		name = format("%s+%s", stored_name(o->parent), name);
		manager = issuer_manager(format("%s+%s", o->parent->name, o->name));
	}
	for (size_t i = 0; manager == NULL && i < countof(dependents); i++)
		if (has_word(dependents[i].keys, o->kind->key))
			manager = other_manager_of(
				is_robot ? NULL : scope_of(o),
				expand(dependents[i].pattern, pack("{ss}", "name", name)));
	return manager;
}

/* Whether the caller has the role that this run needs only through groups, such as this
 * mapping's. */
static bool maps_caller(const struct object *mapping)
{
	struct object *role =
		object_at(kind_named(mapping->parent != NULL ? "owners" : "site_admins"),
			  mapping->parent, text_at(caller(), "login"));
	json_t *identities, *one, *group;
	size_t i, k;

	if (mapping->parent != NULL &&
	    (is_site_admin() || !equal(string_at(mapping->live, "role"), "admin")))
		return false;
	if (equal(string_at(mapping->live, "role"), "auditor"))
		return false;
	read_object(role);
	if (mapping->parent != NULL ? is_owner(role) : role->live != NULL)
		return false;
	act_for(NULL);
	identities = try_get(is_site_admin() ? path_of(role, "admin/users/{name}/identities")
					     : "user/identities");
	json_array_foreach(identities, i, one)
		json_array_foreach(member(one, "groups"), k, group)
			if (json_equal(group, member(mapping->live, "group")))
				return true;
	return identities == NULL;
}

/* Why --prune must not even lower the object's role or reset its fields, or NULL. */
static const char *reason_to_spare(const struct object *o)
{
	if (other_applier(o) != NULL)
		return format("%s applied it under the same name; see --take-over",
			      other_applier(o));
	if (other_manager(o) != NULL && !o->kind->is_permanent)
		return format("the configuration %s also manages it", other_manager(o));
	if (equal(o->kind->key, "group_mappings")
		    ? maps_caller(o)
		    : is_caller(o->name) && (is_owner(o) || kind_is(o->kind, "site_admins")))
		return "you would lose your own access";
	if (is_owner(o) && !has_other_owner(o))
		return "no other owner is declared";
	return NULL;
}

static const char *reason_to_keep(struct object *o)
{
	const char *org, *manager, *reason = reason_to_spare(o);

	if (reason != NULL)
		return reason;
	if (o->kind->is_permanent)
		return "apply never deletes it";
	/* Of the issuers with one URL, other objects refer only to the one for sign-ins. */
	if (kind_is(o->kind, "issuers") && !provides_sign_in(o))
		return NULL;
	/* Roles outside teams need no membership, and execute.c grants them again. */
	if (is_membership(o) && is_authoritative ? o->is_implied : o->is_needed)
		return "a declared object needs it";
	if ((manager = dependent_manager(o)) != NULL)
		return format("an object of the configuration %s needs it", manager);
	if (provides_sign_in(o) &&
	    (org = organization_using(o->parent != NULL ? o->parent : o)) != NULL)
		return format("the organization %s signs in through it", org);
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

/* Takes from an object that must stay whatever it does not need. */
static void reduce(struct object *o)
{
	o->action = ACTION_KEEP;
	if (reason_to_spare(o) != NULL)
		return;
	if (is_owner(o) && (is_authoritative || !equal(recorded_state(o), STATE_IMPLIED))) {
		o->fields = pack("{ss}", "role", "member");
	} else if (kind_is(o->kind, "issuers") &&
		   json_array_size(member(o->live, "rules")) > 0) {
		o->fields = is_authoritative ? pack("{s[]}", "rules") : NULL;
		o->note = is_authoritative ? o->note : format("%s; its rules stay", o->note);
	} else if (o->is_implied) {
		o->action = ACTION_NONE;
	} else if (o->kind->is_permanent) {
		const char *staying;

		o->fields = pack("{}");
		if ((staying = plan_omitted_fields(o)) != NULL)
			o->note = format("%s; %s", o->note, staying);
	}
	if (o->fields != NULL && json_object_size(o->changes = differences(o)) > 0)
		o->action = ACTION_RESET;
}

/* Finds the owners or site administrators whom no configuration, mapping or sync has appointed.
 */
static void search_unmanaged(const struct kind *kind, struct object *org)
{
	json_t *names = live_names(kind, org), *name;
	size_t i;

	json_array_foreach(names, i, name) {
		struct object *o = object_at(kind, org, as_text(name));

		read_object(o);
		if (o->at != NULL || field_manager(o, NULL) != NULL ||
		    (org != NULL && !has_other_owner(o)))
			continue;
		if (org != NULL && member(o->live, "synced") == NULL)
			notice("packhouse: warning: %s: the registry is too old to tell "
			       "whether this owner was added by hand",
			       o->id);
		else if (!json_is_true(member(o->live, "synced")))
			o->action = ACTION_DELETE;
		o->is_drift = true;
	}
}

/* What the deletion of a repository does to its packages, or NULL. */
static const char *unlink_note(const struct object *o)
{
	json_t *packages;

	act_for(o);
	packages = try_get(path_of(o, "repos/{org}/{name}/packages?per_page=1"));
	return json_array_size(packages) == 0
		       ? NULL
		       : format("unlinks its packages, such as %s; "
				"to rename it, use renamed_from",
				text_at(json_array_get(packages, 0), "name"));
}

/* Identities are in no file, so reverting their provider's deletion would not restore them. */
static void protect_identities(struct object *o)
{
	if (!is_authoritative) {
		o->note = "permanently unlinks its users";
		return;
	}
	for (const struct object *next = objects_of(o->kind); next != NULL; next = next->next)
		if (next->action == ACTION_CREATE && json_is_true(member(o->live, "enabled")) &&
		    equal(string_at(next->fields, "base_dn"), text_at(o->live, "base_dn")))
			reject(next->at,
			       "the users of %s would not be linked to the new directory; "
			       "first run `packhouse directory set %s --url %s`, "
			       "or disable the old one",
			       o->name, text_at(o->live, "id"), next->name);
	o->note = "it is only disabled, because users are linked to it";
	o->fields = pack("{sb}", "enabled", false);
	o->changes = differences(o);
	o->action = json_object_size(o->changes) > 0 ? ACTION_RESET : ACTION_KEEP;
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
	for (struct object *o = objects_of(kind_named("organizations")); o != NULL; o = o->next)
		if (o->live != NULL)
			search_dormant(o);
	if (is_authoritative && declares_site_admins && is_site_admin())
		search_unmanaged(kind_named("site_admins"), NULL);
	if (is_authoritative && declares_auditors && is_site_admin())
		search_unmanaged(kind_named("auditors"), NULL);
	for (struct object *o = objects_of(kind_named("organizations")); o != NULL; o = o->next)
		if (is_authoritative && o->at != NULL && o->live != NULL)
			search_unmanaged(kind_named("owners"), o);
	FOR_EACH_OBJECT(o) {
		if (o->action == ACTION_DELETE && (o->note = reason_to_keep(o)) != NULL)
			reduce(o);
		else if (o->action == ACTION_DELETE && kind_is(o->kind, "repositories"))
			o->note = unlink_note(o);
		else if (o->action == ACTION_DELETE &&
			 json_is_true(member(o->live, "has_identities")))
			protect_identities(o);
		else if ((o->action == ACTION_DELETE || o->action == ACTION_UPDATE) &&
			 kind_is(o->kind, "sso"))
			o->note = "permanently ends the authorizations of tokens";
		else if (o->action == ACTION_UPDATE && equal(o->kind->key, "group_mappings") &&
			 maps_caller(o))
			fail("%s makes you an owner, so another owner must lower its role",
			     o->id);
	}
	return records;
}
