/* Carries out the plan. README.md explains why it can be interrupted at any point. */
#include <errno.h>
#include <setjmp.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/base/file.h"

static jmp_buf after_failure;
static size_t failures;
static bool is_rehearsal;
static json_t *collected; /* see list_requests() */

static bool writes(const struct object *o)
{
	return o->action == ACTION_CREATE || o->action == ACTION_UPDATE ||
	       o->action == ACTION_UNKNOWN;
}

bool is_pruned(const struct object *o)
{
	return (o->action == ACTION_DELETE || o->action == ACTION_RESET) &&
	       option("--prune") != NULL;
}

/* Sends every request that changes an object. For DELETE, it is no error that the object is
 * gone. */
static json_t *send_change(const struct object *o, const char *method, const char *path,
			   const json_t *body)
{
	struct response r;

	if (sets_direct_roles() &&
	    (o->kind->group != NULL ||
	     ((kind_is(o->kind, "site_admins") || kind_is(o->kind, "auditors")) &&
	      equal(method, "DELETE"))))
		path = format("%s?direct=true", path);
	if (collected != NULL) {
		json_array_append(collected, pack("{ss ss sO*}", "method", method, "path", path,
						  "body", body));
		return NULL;
	}
	if (is_rehearsal)
		return validate_later(o, method, path, body);
	act_for(o);
	r = http_send(method, path, body != NULL ? as_json(body) : NULL, NULL);
	return r.status == 404 && equal(method, "DELETE") ? NULL : http_result(&r);
}

static void abandon_step(void)
{
	longjmp(after_failure, 1);
}

/* Runs a step. After its error, the run continues for as long as the registry responds. */
static void attempt(void (*step)(struct object *), struct object *o)
{
	if (o->has_failed)
		return;
	if (is_rehearsal) {
		step(o);
		return;
	}
	blame(o);
	set_hint(NULL);
	set_error_cleanup(abandon_step);
	if (setjmp(after_failure) == 0)
		step(o);
	else
		o->has_failed = true;
	set_error_cleanup(registry_close);
	set_hint("The printed steps are done. When the cause is fixed, run the command again.");
	blame(NULL);
	if (o->has_failed) {
		failures++;
		act_for(NULL);
		get("user");
	}
}

/* Fails if the step could delete images, links or teams, or end sign-ins, because another has
 * failed. */
static void check_prerequisites(const struct object *o, bool is_write)
{
	static const struct {
		const char *keys, *prerequisites;
	} rules[] = {
		{"retention", "retention"}, /* the only rule for writes */
		{"policy signers", "policy"},
		{"repositories", "repositories packages"},
		{"issuers sign_in directories sso organizations sign_in_policy",
		 "sign_in directories sso"},
	};
	const struct object *org = enclosing(o, "organizations");

	if (failures == 0)
		return;
	FOR_EACH_OBJECT(failed) {
		const struct object *its_org =
			failed->has_failed ? enclosing(failed, "organizations") : NULL;
		bool waits;

		if (!failed->has_failed || (org != NULL && its_org != NULL && its_org != org))
			continue;
		waits = is_write ? failed == o->parent && failed->live == NULL
				 : kind_is(o->kind, "teams") &&
					   string_at(failed->changes,
						     "parent_team_slug.from") != NULL;
		for (size_t i = 0; i < (is_write ? 1 : countof(rules)); i++)
			waits |= has_word(rules[i].keys, o->kind->key) &&
				 has_word(rules[i].prerequisites, failed->kind->key);
		if (waits)
			fail("skipped, because %s failed", failed->id);
	}
}

/* Whether a field is one that restricts access, and waits for the end of the run. */
static bool is_late(const struct object *o, const char *field, const json_t *value)
{
	/* A team can become secret only after its children have left. */
	if (o->action == ACTION_UPDATE && equal(field, "privacy"))
		return equal(string_at(o->changes, "privacy.to"), "secret");
	return has_word(o->kind->late, field) && !json_is_false(value) && !json_is_null(value);
}

static json_t *reset_body(const struct object *o)
{
	json_t *body = parse_json(or_else(o->kind->reset, "{}"), "the table of resources");

	/* Only an owner's retention settings have this field. */
	if (member(o->live, "protect_referrers") != NULL)
		set_member(body, "protect_referrers", json_null());
	return body;
}

static json_t *body_of(const struct object *o, bool is_new, bool late)
{
	json_t *body = reset_body(o);
	const char *field;
	json_t *value;

	json_object_foreach(o->fields, field, value)
		if (is_late(o, field, value) == late &&
		    (is_new || is_updatable(o->kind, field)))
			json_object_set_new(body, field, json_deep_copy(value));
	/* Only the ID can detach a team from its parent. */
	if (!is_new && json_is_null(member(body, "parent_team_slug")))
		set_member(body, "parent_team_id", json_null());
	/* The registry ignores null as a webhook's secret; an empty one removes it. */
	json_object_foreach(o->secrets, field, value)
		set_member(body, field,
			   json_is_null(value) && equal(o->kind->key, "webhooks")
				   ? pack("s", "")
				   : value);
	if (is_new && o->kind->create != NULL && o->kind->name_at != NULL)
		json_object_update_missing(
			body,
			pack("{ss}", kind_is(o->kind, "teams") ? "name" : o->kind->name_at,
			     o->name));
	/* The key stays the slug, whatever the name is. */
	if (kind_is(o->kind, "teams") && member(body, "name") != NULL)
		set_member(body, "slug", pack("s", o->name));
	return body;
}

static void rename_object(struct object *o)
{
	json_t *body = pack("{ss}", o->kind->name_at, o->name);

	if (kind_is(o->kind, "teams"))
		set_member(body, "name",
			   pack("s", or_else(string_at(o->fields, "name"), o->name)));
	send_change(o, strstr(o->kind->rename, "/rename") != NULL ? "POST" : "PATCH",
		    path_of(o, o->kind->rename), body);
	o->is_renamed = true;
}

/* Frees a repository's source URL, which is unique, if another one is to get it. */
static void release_source(struct object *o)
{
	for (const struct object *heir = objects_of(o->kind); heir != NULL; heir = heir->next)
		if (heir->parent == o->parent &&
		    equal(string_at(heir->changes, "source_url.to"),
			  string_at(o->live, "source_url")))
			send_change(o, "PATCH", path_of(o, o->kind->item),
				    pack("{sn}", "source_url"));
}

static void create_organization(struct object *org)
{
	const char *first = NULL;

	for (const struct object *o = objects_of(kind_named("owners")); o != NULL; o = o->next)
		if (first == NULL && o->parent == org &&
		    equal(string_at(o->fields, "role"), "admin"))
			first = o->name;
	org->live = send_change(org, "POST", org->kind->create,
				pack("{ss ss}", "login", org->name, "admin", first));
}

/* Stores the new token before it revokes older ones, so that the file never has a dead one. */
static void replace_token(struct object *o)
{
	const char *file = string_at(o->fields, "file"), *token;
	json_t *body = body_of(o, true, false),
	       *older = is_rehearsal ? NULL : get_all(path_of(o, o->kind->list)), *one;
	int rc;
	size_t i;

	json_object_del(body, "file");
	o->live = send_change(o, "POST", path_of(o, o->kind->create), body);
	if (is_rehearsal)
		return;
	token = text_at(o->live, "token");
	if ((rc = file_replace(file, token, strlen(token), FILE_REPLACE)) < 0)
		fail("cannot write the token to %s: %s", file, strerror(-rc));
	json_array_foreach(older, i, one)
		if (o->kind->adjust(one) && strcasecmp(text_at(one, "note"), o->name) == 0)
			send_change(o, "DELETE",
				    format("%s/%s%s", path_of(o, o->kind->list),
					   text_at(one, "id"), rotation_query()),
				    NULL);
	if (string_at(o->fields, "expires_at") == NULL &&
	    string_at(o->live, "expires_at") != NULL)
		notice("packhouse: warning: %s expires at %s, "
		       "because it cannot outlast your own token",
		       o->id, text_at(o->live, "expires_at"));
	record(o, "", false);
	records_flush();
}

/* The role would not be in the file, so the registry would differ from its own export. */
static void drop_creator_role(struct object *o)
{
	const char *login = text_at(caller(), "login");
	const struct kind *kind = kind_named(o->kind->creator_role);
	struct object *role = object_at(kind, o, login);

	if (role->at == NULL)
		send_change(o, "DELETE", path_of(role, kind->item), NULL);
}

/* Wrong settings would lock out everybody who signs in with GitHub. */
static void test_github(const struct object *o, json_t *body)
{
	json_t *result, *line;
	size_t i;

	act_for(o);
	result = request("POST", "admin/github/test", body);
	if (!json_is_true(member(result, "ok")))
		fail("the test failed, so nothing was changed: %s",
		     as_text(member(result, "problems")));
	json_array_foreach(member(result, "warnings"), i, line)
		notice("packhouse: warning: %s: %s", o->id, as_text(line));
	set_member(body, "organizations", member(result, "organizations"));
}

static void write_object(struct object *o)
{
	const struct kind *kind = o->kind;
	const char *method = update_method(kind);
	bool is_new = o->action == ACTION_CREATE && kind->create != NULL;
	json_t *body = body_of(o, is_new && !kind->is_brief, false);

	if (kind_is(kind, "github") && !is_rehearsal && collected == NULL)
		test_github(o, body);
	if (kind_is(kind, "tokens")) {
		act_for(o);
		replace_token(o);
	} else if (is_new && !kind->is_brief) {
		o->live = send_change(o, "POST", path_of(o, kind->create), body);
	} else if (json_object_size(body) > 0 || !equal(method, "PATCH")) {
		send_change(
			o, method,
			path_of(o, equal(method, "POST") ? kind->create
							 : or_else(kind->patch, kind->item)),
			json_object_size(body) > 0 || kind->shape != SHAPE_NAMES ? body : NULL);
	}
	if (kind->creator_role != NULL && (is_new || equal(recorded_state(o), STATE_CREATING)))
		drop_creator_role(o);
}

/* Records the objects of organizations, or the others, before they are written. */
static void claim(bool in_organizations)
{
	FOR_EACH_OBJECT(o) {
		bool is_unfinished = equal(recorded_state(o), STATE_CREATING);

		if (equal(scope_of(o), "admin") == in_organizations ||
		    (in_organizations && enclosing(o, "organizations")->live == NULL))
			continue;
		if (o->is_implied && o->at == NULL &&
		    (o->live == NULL || (is_pruned(o) && recorded_state(o) == NULL)))
			record(o, STATE_IMPLIED, false);
		if (writes(o))
			record(o,
			       o->action == ACTION_CREATE || is_unfinished ||
					       kind_is(o->kind, "tokens")
				       ? STATE_CREATING
				       : STATE_UPDATING,
			       false);
	}
	records_flush();
}

static void write_step(struct object *o)
{
	if (is_rehearsal && o->action == ACTION_UNKNOWN)
		return;
	if (writes(o))
		check_prerequisites(o, true);
	if (o->action == ACTION_UNKNOWN) {
		rejections = NULL;
		plan_object(o);
		if (rejections != NULL)
			fail("%s", as_text(rejections));
	}
	if (writes(o) && (o->renamed_from == NULL || json_object_size(o->changes) > 1))
		write_object(o);
	if (!is_rehearsal)
		report(o);
}

static void write_kind(const struct kind *kind)
{
	bool is_team = kind_is(kind, "teams"), deeper = true;

	if (kind_is(kind, "organizations")) {
		for (struct object *o = objects_of(kind); o != NULL; o = o->next)
			if (o->action == ACTION_CREATE)
				attempt(create_organization, o);
		if (!is_rehearsal)
			claim(true);
	}
	if (kind->needs_owner && !is_rehearsal)
		forget_lists(); /* the caller may have become an owner */
	for (struct object *o = objects_of(kind); o != NULL; o = o->next)
		if (string_at(o->live, "source_url") != NULL &&
		    (is_pruned(o) || member(o->changes, "source_url") != NULL))
			attempt(release_source, o);
	for (size_t depth = 0; deeper; depth++) {
		deeper = false;
		for (struct object *o = objects_of(kind); o != NULL; o = o->next) {
			if (o->at != NULL && (!is_team || team_depth(o) == depth))
				attempt(write_step, o);
			deeper |= is_team && team_depth(o) > depth;
		}
	}
}

/* Whether it is a user's declared role on a repository or package of the organization. */
static bool is_user_role(const struct object *o, const struct object *org)
{
	return o->at != NULL && o->action != ACTION_PENDING && o->kind->scalar != NULL &&
	       equal(o->kind->references[0].target, "users") && o->parent->parent == org;
}

/* Grants the roles that need no membership again, because they end with a mapped one. */
static void restore_outside_roles(struct object *org)
{
	FOR_EACH_OBJECT(o) {
		const char *visibility;

		if (!is_user_role(o, org) ||
		    object_at(kind_named("owners"), org, o->name)->at != NULL)
			continue;
		visibility = or_else(string_at(o->parent->fields, "visibility"),
				     string_at(o->parent->live, "visibility"));
		if (!is_package_role(o->kind) || equal(visibility, "public"))
			attempt(write_object, o);
	}
}

static void remove_step(struct object *o)
{
	const struct kind *kind = o->kind;

	check_prerequisites(o, false);
	if (is_package_role(kind) && json_is_true(member(o->parent->fields, "inherits")) &&
	    !o->parent->has_failed)
		return; /* turning inheritance on has removed it */
	if (o->action == ACTION_RESET)
		write_object(o);
	else
		send_change(o, kind->reset != NULL ? "PUT" : "DELETE", path_of(o, kind->item),
			    kind->reset != NULL ? reset_body(o) : NULL);
	/* The end of a membership has also ended the user's declared roles. */
	if (o->action == ACTION_DELETE && o->is_needed)
		FOR_EACH_OBJECT(role)
			if (is_user_role(role, o->parent) &&
			    strcasecmp(role->name, o->name) == 0)
				write_object(role);
}

static void remove_kind(const struct kind *kind)
{
	json_t *unmapped = pack("{}"), *value; /* organizations that lose a group mapping */
	const char *name;

	for (struct object *o = objects_of(kind); o != NULL; o = o->next) {
		if (is_pruned(o))
			attempt(remove_step, o);
		if (is_pruned(o) && equal(kind->key, "group_mappings") && o->parent != NULL)
			json_object_set(unmapped, o->parent->name, json_true());
		if (o->at == NULL && o->action != ACTION_NONE && !o->has_failed &&
		    !is_rehearsal)
			report(o);
	}
	json_object_foreach(unmapped, name, value)
		restore_outside_roles(object_at(kind_named("organizations"), NULL, name));
}

/* A kept object stays recorded, and is deleted when nothing needs it. */
static bool ends_management(const struct object *o)
{
	return option("--prune") != NULL && o->action != ACTION_NONE && !o->has_failed &&
	       other_applier(o) == NULL &&
	       (o->action == ACTION_DELETE || o->kind->is_permanent ||
		other_manager(o) != NULL);
}

/* Reads back what was written, and records it. */
static void settle(struct object *o)
{
	json_t *left, *change;
	const char *field;

	if (writes(o)) {
		read_object(o);
		if (o->live == NULL)
			fail("the registry accepted it, but lists it under another name; see "
			     "`packhouse export`");
		if (o->kind->late != NULL || kind_is(o->kind, "teams"))
			json_object_update(o->live, body_of(o, false, true));
		left = differences(o);
		/* Null has restored a default that the next run will not compare. */
		json_object_foreach(left, field, change)
			if (kind_is(o->kind, "directories") &&
			    json_is_null(member(o->fields, field)) &&
			    member(o->managed_fields, field) == NULL)
				json_object_del(o->fields, field);
		json_object_foreach(left, field, change)
			if (json_equal(change, json_object_get(o->changes, field)))
				notice("packhouse: warning: %s: the registry keeps %s as %s",
				       o->id, field, as_json(member(change, "from")));
	}
	if (o->action != ACTION_PENDING)
		record(o, settled_state(o), writes(o));
}

static void write_late_fields(struct object *o)
{
	check_prerequisites(o, false);
	send_change(o, "PATCH", path_of(o, o->kind->item), body_of(o, false, true));
}

/* Returns whether the plan has any. */
static bool run_renames(void)
{
	bool found = false;

	FOR_EACH_OBJECT(o)
		if (o->renamed_from != NULL) {
			attempt(rename_object, o);
			found = true;
		}
	return found;
}

static void run_steps(void)
{
	const struct kind *kind;

	for (kind = kinds; kind->key != NULL; kind++)
		write_kind(kind);
	while (kind > kinds)
		remove_kind(--kind);
}

static void run_late_steps(void)
{
	/* An organization's fields can end the caller's access to its teams. */
	for (struct object *o = objects_of(kind_named("teams")); o != NULL; o = o->next)
		if (is_late(o, "privacy", NULL))
			attempt(write_late_fields, o);
	FOR_EACH_OBJECT(o)
		if (o->kind->late != NULL && writes(o) &&
		    json_object_size(body_of(o, false, true)) > 0)
			attempt(write_late_fields, o);
}

json_t *list_requests(struct object *o)
{
	json_t *requests = collected = pack("[]");

	if (o->action == ACTION_DELETE)
		remove_step(o);
	else if (o->action == ACTION_CREATE && kind_is(o->kind, "organizations"))
		create_organization(o);
	else
		write_object(o);
	collected = NULL;
	return requests;
}

void rehearse_plan(void)
{
	const struct object *longest = NULL;
	json_t *live = pack("{}");

	FOR_EACH_OBJECT(o) {
		json_object_set(live, o->id, o->live);
		if (writes(o) && (longest == NULL || strlen(o->id) > strlen(longest->id)))
			longest = o;
	}
	is_rehearsal = true;
	run_renames();
	run_steps();
	/* One record shows whether the registry accepts the names in all of them. */
	if (longest != NULL)
		validate_later(longest, "PATCH",
			       format("%s/managed-objects", scope_of(longest)),
			       pack("{ss s[{ss}]}", "configuration",
				    or_else(option("--name"), DEFAULT_CONFIGURATION), "objects",
				    "name", longest->id));
	run_late_steps();
	is_rehearsal = false;
	FOR_EACH_OBJECT(o) {
		o->live = json_object_get(live, o->id);
		o->is_renamed = false;
	}
}

void execute(json_t *vanished)
{
	const char *scope, *id;
	json_t *ids, *one;

	records_follow();
	json_object_foreach(vanished, scope, ids)
		json_object_foreach(ids, id, one) {
			if (option("--json") == NULL &&
			    !equal(string_at(one, "state"), STATE_IMPLIED))
				print_line("forget %s (it no longer exists)", id);
			record_forget(scope, id);
		}
	records_flush();
	if (run_renames()) {
		act_for(NULL);
		records_load(NULL);
		records_follow();
	}
	claim(false);
	run_steps();
	forget_lists();
	FOR_EACH_OBJECT(o) {
		if (o->at != NULL)
			attempt(settle, o);
		else if (ends_management(o))
			record_forget(scope_of(o), stored(o)->id);
	}
	records_flush();
	registry_close();
	run_late_steps();
	if (failures > 0) {
		report_summary();
		flush_output();
		set_hint("Fix the errors above, and run the command again.");
		fail("%s failed; all other steps are done", counted(failures, "step"));
	}
}
