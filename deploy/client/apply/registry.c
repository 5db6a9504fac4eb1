/* Reads the registry's side of objects. */
#include "deploy/client/apply/registry.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/client/apply/schema.h"
#include "deploy/client/credentials.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

/* SIGKILL leaves the temporary token active, so it is short-lived, and a long run replaces it.
 */
constexpr long long HELPER_TOKEN_MS = 15 * 60 * 1000LL;
constexpr long long HELPER_RENEWAL_MS = 5 * 60 * 1000LL;

static json_t *responses; /* by path */
static json_t *sections;  /* the API objects by name, by row and path */
static json_t *mapped;	  /* members whose role a group mapping raises, by path and name */
static json_t *helper_token;
static const char *helper_renewal; /* when to replace it */
static struct credentials own;
static bool revokes_derived_tokens;
static bool only_inspects; /* nothing is changed, and the registry lets site_admin read in dry
			      runs */
static volatile sig_atomic_t pending_signal;

/* Lets act_for() revoke the temporary token first. A second signal ends the command at once. */
static void defer_signal(int number)
{
	pending_signal = number;
	if (number != SIGPIPE)
		signal(number, SIG_DFL);
}

static void handle_signals(void (*handler)(int))
{
	static const int numbers[] = {SIGHUP, SIGINT, SIGPIPE, SIGTERM};
	struct sigaction action = {.sa_handler = handler}, old;

	for (size_t i = 0; i < countof(numbers); i++)
		if (sigaction(numbers[i], NULL, &old) == 0 && old.sa_handler != SIG_IGN)
			sigaction(numbers[i], &action, NULL);
}

void registry_open(bool changes)
{
	json_t *description;

	http_retry_when_busy();
	caller();
	own = *credentials();
	set_error_cleanup(registry_close);
	description = get("openapi.json");
	only_inspects = !changes && member(description, "paths./dry-runs") != NULL;
	revokes_derived_tokens =
		member(description, "components.parameters.keepDerived") != NULL;
	schema_load(description);
	forget_lists();
}

const char *rotation_query(void)
{
	return revokes_derived_tokens ? "?keep_derived=true" : "";
}

void registry_close(void)
{
	const json_t *token = helper_token;

	credentials_override(&own);
	helper_token = NULL;
	set_error_context("cannot revoke the temporary token");
	if (token != NULL)
		request("DELETE", format("admin/tokens/%s", text_at(token, "id")), NULL);
	set_error_context(NULL);
	handle_signals(SIG_DFL);
	if (pending_signal != 0) {
		raise(pending_signal);
		exit(128 + pending_signal); /* process 1 of a container ignores it */
	}
}

/*
 * The scope site_admin does not cover repositories and packages, but allows creating any token.
 * The token of a new installation has no other scope.
 */
static bool needs_helper_token(void)
{
	return is_site_admin() && !has_read_only_token() &&
	       !(has_scope("repo") && has_scope("write:packages") &&
		 has_scope("delete:packages"));
}

static json_t *create_helper_token(void)
{
	const char *path = format("admin/users/%s/authorizations", text_at(caller(), "login"));
	json_t *body = pack("{s[sssss] ss ss}", "scopes", "site_admin", "repo", "admin:org",
			    "write:packages", "delete:packages", "note",
			    "Temporary token of packhouse apply or export", "expires_at",
			    time_from_now(HELPER_TOKEN_MS));
	struct response r = http_send("POST", path, as_json(body), NULL);

	if (r.status != 422)
		return http_result(&r);
	json_object_del(body,
			"expires_at"); /* the caller's token or the site's limit ends sooner */
	return request("POST", path, body);
}

void act_for(const struct object *o)
{
	bool lacks_scopes = needs_owner(o) && needs_helper_token();
	struct credentials c = own;

	if (pending_signal != 0 ||
	    (helper_token != NULL && strcmp(time_from_now(0), helper_renewal) > 0))
		registry_close();
	credentials_override(&own);
	http_rehearse_all(lacks_scopes && only_inspects);
	if (!lacks_scopes || only_inspects)
		return;
	if (helper_token == NULL) {
		handle_signals(defer_signal);
		helper_renewal = time_from_now(HELPER_RENEWAL_MS);
		helper_token = create_helper_token();
	}
	c.token = text_at(helper_token, "token");
	credentials_override(&c);
}

const char *path_of(const struct object *o, const char *template)
{
	const struct object *parent = o->parent, *org = enclosing(o, "organizations");
	const char *name = stored_name(o);
	const char *slash = strchr(name, '/'), *owner = org != NULL ? stored_name(org) : "";
	const char *repository =
		slash == NULL
			? format("%s/%s", owner, encoded(name))
			: format("%s/%s", encoded(format("%.*s", (int)(slash - name), name)),
				 encoded(slash + 1));

	return expand(template,
		      pack("{ss ss ss ss ss ss}", "..",
			   parent != NULL ? path_of(parent, parent->kind->item) : "", "parent",
			   parent != NULL ? encoded(stored_name(parent)) : "", "org", owner,
			   "repository", repository, "name", encoded(name), "id",
			   text_at(o->live, "id")));
}

void forget_lists(void)
{
	responses = pack("{}");
	sections = pack("{}");
	mapped = pack("{}");
}

static bool has_fixed_fields(const struct kind *kind, const json_t *live)
{
	const char *key;
	json_t *fixed = fixed_fields(kind), *value;

	json_object_foreach(fixed, key, value)
		if (!json_equal(value, json_object_get(live, key)))
			return false;
	return true;
}

static int compare_by_id(const void *a, const void *b)
{
	json_int_t x = json_integer_value(member(*(json_t *const *)a, "id"));
	json_int_t y = json_integer_value(member(*(json_t *const *)b, "id"));

	return (x > y) - (x < y);
}

static int compare_text(const void *a, const void *b)
{
	return strcmp(json_string_value(*(json_t *const *)a),
		      json_string_value(*(json_t *const *)b));
}

static const char *name_of(const struct object *o, const json_t *live)
{
	return local_name(o->kind, o->parent, text_at(live, o->kind->name_at));
}

/* The API objects of the section that `o` is in, by their name in an object's ID. */
static json_t *section_of(const struct object *o)
{
	const struct kind *kind = o->kind;
	const char *path = path_of(o, kind->list), *key = format("%td %s", kind - kinds, path);
	json_t *section = json_object_get(sections, key), *seen = pack("{}"), *list, *live;
	size_t i;

	if (section != NULL)
		return section;
	if ((list = json_object_get(responses, path)) == NULL) {
		act_for(o);
		list = sorted_array(get_all(path), compare_by_id);
		json_object_set(responses, path, list);
	}
	json_object_set(sections, key, section = pack("{}"));
	json_array_foreach(list, i, live) {
		if (json_is_true(member(live, "mapped")))
			json_object_set(mapped,
					format("%s/%s", path, lowercase(name_of(o, live))),
					live);
		if ((kind->adjust != NULL && !kind->adjust(live)) ||
		    (kind->group == NULL && !has_fixed_fields(kind, live)))
			continue;
		translate_names(o, live, true);
		json_object_set(section,
				kind->shape == SHAPE_SINGLE ? ""
				: kind->shape == SHAPE_LIST ? identity_of(kind, live, seen)
							    : lowercase(name_of(o, live)),
				live);
	}
	return section;
}

/* Whether this declared Actions access ends with the package's link, and must be granted again.
 */
static bool ends_with_link(const struct object *o)
{
	return kind_is(o->kind, "actions_access") && o->at != NULL &&
	       member(o->parent->changes, "repository") != NULL &&
	       equal(lowercase(o->name), string_at(o->parent->live, "repository")) &&
	       !equal(lowercase(o->name), string_at(o->parent->fields, "repository"));
}

void read_object(struct object *o)
{
	struct response r;

	o->live = NULL;
	if (o->parent != NULL && (o->parent->live == NULL || ends_with_link(o)))
		return;
	if (o->kind->list != NULL && !o->kind->is_brief) {
		o->live = json_object_get(section_of(o), o->kind->shape == SHAPE_LIST
								 ? o->name
								 : lowercase(o->name));
		return;
	}
	act_for(o);
	r = http_send("GET", path_of(o, o->kind->item), NULL, NULL);
	if (r.status == 301)
		fail("%s was renamed; declare it under its new name", o->id);
	if (r.status != 404)
		o->live = http_result(&r);
	if (o->live != NULL && o->kind->adjust != NULL)
		o->kind->adjust(o->live);
	translate_names(o, o->live, true);
}

json_t *find_live(const struct object *o, const char *field, const char *value)
{
	json_t *section = section_of(o), *live;
	const char *name;

	json_object_foreach(section, name, live)
		if (strcasecmp(or_else(json_string_value(json_object_get(live, field)), ""),
			       value) == 0)
			return live;
	return NULL;
}

bool is_masked_by_mapping(const struct object *o)
{
	const json_t *user;

	if (o->kind->group == NULL || o->live != NULL ||
	    (sets_direct_roles() && !is_caller(o->name)))
		return false;
	user = json_object_get(mapped,
			       format("%s/%s", path_of(o, o->kind->list), lowercase(o->name)));
	return user != NULL && (equal(string_at(user, "role"), string_at(o->fields, "role"))
					? is_caller(o->name)
					: equal(string_at(o->fields, "role"), "member"));
}

json_t *live_names(const struct kind *kind, struct object *parent)
{
	const struct object any = {.kind = kind, .parent = parent, .name = ""};
	json_t *names = pack("[]"), *section, *live;
	const char *name;

	if (kind->shape == SHAPE_SINGLE)
		return pack("[s]", "");
	section = section_of(&any);
	json_object_foreach(section, name, live)
		if (has_fixed_fields(kind, live))
			json_array_append(
				names,
				pack("s", kind->name_at != NULL ? name_of(&any, live) : name));
	return sorted_array(names, compare_text);
}

json_t *live_fields(const struct object *o)
{
	json_t *live = owned(json_deep_copy(o->live));

	for (size_t i = 0; o->kind->secrets[i].field != NULL; i++)
		if (member(live, o->kind->secrets[i].is_set) != NULL)
			set_member(live, o->kind->secrets[i].field, NULL);
	return schema_project(schema_of_fields(o->kind), live);
}

bool caller_owns(const struct object *organization)
{
	const char *path = format("orgs/%s/memberships/%s", stored_name(organization),
				  text_at(caller(), "login"));
	struct response r;

	if (json_object_get(responses, path) == NULL) {
		act_for(NULL);
		r = http_send("GET", path, NULL, NULL);
		json_object_set(responses, path,
				r.status == 404 ? json_null() : http_result(&r));
	}
	return equal(string_at(json_object_get(responses, path), "role"), "admin");
}

bool is_token_authorized(const struct object *organization)
{
	const char *path = path_of(organization, "orgs/{name}/credential-authorizations");
	size_t len = strlen(own.token), i;
	json_t *one;

	if (organization->live == NULL || needs_helper_token())
		return false;
	act_for(NULL);
	if (json_object_get(responses, path) == NULL)
		json_object_set(responses, path, get_all(path));
	json_array_foreach(json_object_get(responses, path), i, one)
		if (len >= 8 && equal(own.token + len - 8, string_at(one, "token_last_eight")))
			return true;
	return false;
}

bool acts_as_owner(const struct object *organization)
{
	return caller_owns(organization) &&
	       (!json_is_true(member(organization->live, "sso_required")) || !is_site_admin() ||
		is_token_authorized(organization));
}

json_t *own_organizations(void)
{
	json_t *names = pack("{}"), *all, *one;
	size_t i;

	act_for(NULL);
	all = get_all("user/memberships/orgs");
	json_array_foreach(all, i, one)
		if (equal(string_at(one, "role"), "admin"))
			json_object_set(names, text_at(one, "organization.login"), json_true());
	return names;
}
