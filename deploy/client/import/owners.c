/*
 * The accounts that receive packages. Each package is published by the user, or by an owner of
 * the organization. Site administrators have no role on packages, so the import applies
 * settings with a temporary token of that publisher.
 */
#include "deploy/client/import/import.h"

constexpr int TOKEN_DAYS = 30;

static json_t *owners; /* by name */

const json_t *administrator(void)
{
	static json_t *user;

	if (user == NULL)
		user = json_incref(require_reply(call_registry("GET", "user", NULL)));
	return user;
}

json_t *find_active_user(const json_t *users)
{
	json_t *user;
	size_t i;

	json_array_foreach(users, i, user) {
		user = require_reply(call_registry(
			"GET", format("users/%s", encoded(text_at(user, "login"))), NULL));
		if (string_at(user, "suspended_at") == NULL)
			return user;
	}
	return NULL;
}

/* A publisher stays an admin of the package, even if the source revokes the role of an owner.
 */
static json_t *choose_publisher(const json_t *users)
{
	json_t *user;
	size_t i;

	json_array_foreach(users, i, user)
		if (json_equal(member(user, "id"), member(administrator(), "id")))
			return user;
	return find_active_user(users);
}

/* Returns an error message, or NULL. */
static const char *look_up_owner(json_t *owner, const char *name)
{
	const char *path = format("users/%s", encoded(name));
	struct reply reply;
	json_t *user;

	if (*name == '\0' || (reply = call_registry("GET", path, NULL)).status == 404)
		return format(
			"there is no user or organization %s: %s, or use --to", name,
			source.kind == KIND_HARBOR
				? "apply the file of --write-config"
				: format("run `packhouse org add %s --owner USERNAME`", name));
	if (reply.status == 301)
		return format("%s has been renamed: restore that name, or use --to", name);
	user = require_reply(reply);
	if (equal(string_at(user, "type"), "Organization")) {
		path = format("orgs/%s", encoded(name));
		user = choose_publisher(list_registry(format("%s/members?role=admin", path)));
	}
	json_object_update(owner,
			   pack("{ss sO* sO*}", "path", path, "publisher",
				member(user, "login"), "publisher_id", member(user, "id")));
	if (user != NULL)
		return NULL;
	return format(
		"%s has no active owner: add one with `packhouse org join %s USERNAME --owner`",
		name, name);
}

json_t *find_owner(const char *name)
{
	json_t *owner = json_object_get(owners, name);

	if (owners == NULL)
		owners = json_object();
	if (owner == NULL) {
		owner = pack("{ss}", "name", name);
		json_object_update(owner, pack("{ss*}", "error", look_up_owner(owner, name)));
		json_object_set(owners, name, owner);
	}
	return owner;
}

bool is_organization(const json_t *owner)
{
	return equal(first_segment(text_at(owner, "path")), "orgs");
}

struct reply create_temporary_token(const char *login, const char *note, int64_t lifetime_ms,
				    json_t *scopes)
{
	return call_registry("POST", format("admin/users/%s/authorizations", encoded(login)),
			     pack("{ss ss sO}", "note", note, "expires_at",
				  time_from_now(lifetime_ms), "scopes", scopes));
}

void revoke_temporary_token(const json_t *token)
{
	const char *id = text_at(token, "id"), *path = format("admin/tokens/%s", id), *error;

	if (*id != '\0' && (error = call_registry("DELETE", path, NULL).error) != NULL)
		notice("cannot revoke the temporary token %s: %s", id, error);
}

const char *owner_token(json_t *owner)
{
	if (member(owner, "token") == NULL) {
		json_t *body = require_reply(create_temporary_token(
			text_at(owner, "publisher"), "packhouse import", TOKEN_DAYS * DAY_MS,
			pack("[sss]", "write:packages", "repo", "read:org")));

		json_object_set(owner, "token", body);
		body = require_reply(call_as(text_at(owner, "token.token"), "GET",
					     text_at(owner, "path"), NULL));
		json_object_set(owner, "settings", body);
	}
	return text_at(owner, "token.token");
}

void revoke_owner_tokens(void)
{
	const char *name;
	json_t *owner;

	json_object_foreach(owners, name, owner)
		revoke_temporary_token(member(owner, "token"));
}
