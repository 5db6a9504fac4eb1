/* One repository: create, GET, PATCH, DELETE, transfer. */
#include "gateway/api/repositories/repository.h"

#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/changes.h"
#include "gateway/api/kept.h"
#include "gateway/api/owner.h"
#include "gateway/api/urls.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/core/change_guard.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/model/base64.h"
#include "proto/model/source_url.h"

#define RESOURCE "Repository"

static bool is_web_address(const char *text)
{
	return strncasecmp(text, "http://", 7) == 0 || strncasecmp(text, "https://", 8) == 0;
}

/* The web page: that of the source itself, or the owner's page here. */
const char *api_repository_html_url(struct request *rq, const char *url, const char *owner)
{
	if (is_web_address(url))
		return url;
	return arena_printf(rq->arena, "%s%s", request_base_url(rq),
			    account_page_path(rq->arena, owner));
}

const char *api_repository_node_id(struct request *rq, int64_t id)
{
	const char *plain = arena_printf(rq->arena, "010:Repository%lld", (long long)id);

	return base64_encode(rq->arena, BASE64_STANDARD, plain, strlen(plain));
}

/*
 * The other fields of GitHub's JSON. Clone URLs are those of the source, if it is known;
 * nobody forks or stars a repository here. `page`: its web page.
 */
static void add_rest(json_t *json, const char *source, const char *page)
{
	static const char *const zeros[] = {"forks",
					    "forks_count",
					    "open_issues",
					    "open_issues_count",
					    "watchers",
					    "watchers_count",
					    "network_count",
					    "stargazers_count",
					    "subscribers_count",
					    "size"};
	static const char *const nulls[] = {"language", "license", "mirror_url"};
	static const char *const sources[] = {"clone_url", "git_url", "ssh_url"};

	for (size_t i = 0; i < countof(zeros); i++)
		json_object_set_new(json, zeros[i], json_integer(0));
	for (size_t i = 0; i < countof(nulls); i++)
		json_object_set_new(json, nulls[i], json_null());
	for (size_t i = 0; i < countof(sources); i++)
		json_object_set_new(json, sources[i],
				    json_string(*source != '\0' ? source : page));
	json_object_set_new(json, "svn_url", json_string(page));
	json_object_set_new(json, "has_pages", json_false());
}

json_t *api_repository_json(struct request *rq, const struct repository *r)
{
	const char *url = arena_printf(rq->arena, "%s/api/v3/repos/%s/%s", request_base_url(rq),
				       r->owner.login, r->name);
	const char *page = api_repository_html_url(rq, r->url, r->owner.login);
	json_t *json = json_pack(
		"{s:I, s:s, s:s, s:s, s:b, s:o, s:s, s:b, s:s, s:s, s:s, s:s, s:n}", "id",
		(json_int_t)r->public_id, "node_id", api_repository_node_id(rq, r->public_id),
		"name", r->name, "full_name",
		arena_printf(rq->arena, "%s/%s", r->owner.login, r->name), "private",
		r->visibility != VISIBILITY_PUBLIC, "owner", api_account_brief(rq, &r->owner),
		"html_url", page, "fork", false, "url", url, "visibility",
		visibility_name(r->visibility), "created_at", row_text(r->row, "_created_at"),
		"updated_at", row_text(r->row, "_updated_at"), "pushed_at");

	api_urls_repository(json, url);
	json_object_update_new(json, api_object(rq, r->row));
	add_rest(json, r->url, page);
	api_kept_add(json, "RepositoryProfile", r->row);
	json_object_set_new(json, "archived", json_false());
	json_object_set_new(json, "disabled", json_false());
	/* Whoever sees a repository may read it, by a role or because it is public. */
	api_repository_role_into(json, r->role > REPOSITORY_READ ? r->role : REPOSITORY_READ);
	return json;
}

json_t *api_repositories_json(struct request *rq, const json_t *rows)
{
	json_t *list = json_array();

	for (size_t i = 0; i < json_array_size(rows); i++) {
		struct repository r = repository_of(json_array_get(rows, i));

		json_array_append_new(list, api_repository_json(rq, &r));
	}
	return list;
}

int api_repository_refused(struct request *rq, int rc, const char *doing)
{
	if (rc < 0)
		return api_failure(rq, rc, doing);
	switch ((enum repository_refusal)rc) {
	case REPOSITORY_DONE:
		return 0;
	case REPOSITORY_NAME_TAKEN:
		return api_json_invalid(rq, RESOURCE, "name", "already_exists");
	case REPOSITORY_SOURCE_TAKEN:
		return api_json_invalid(rq, RESOURCE, "source_url", "already_exists");
	case REPOSITORY_USER_INTERNAL:
		return api_json_wrong(rq, RESOURCE, "visibility",
				      "[internal_needs_organization] must be private or "
				      "public, because only organizations can have internal "
				      "repositories");
	case REPOSITORY_OWNER_FOREIGN:
		return reply_api_error(rq, 403,
				       "[repository_creation_denied] You cannot create this "
				       "repository in the organization. Either you are not a "
				       "member, or only owners may create such repositories "
				       "(members_can_create_repositories).");
	case REPOSITORY_ACCOUNT_MISSING:
		return reply_api_error(rq, 404, "Not Found");
	case REPOSITORY_OWNED:
		return api_json_wrong(rq, RESOURCE, "username",
				      "[collaborator_is_owner] must not be the repository's "
				      "owner, who already has full access");
	case REPOSITORY_TEAM_FOREIGN:
		return api_json_wrong(rq, RESOURCE, "team_slug",
				      "[team_not_found] must be a team of the organization "
				      "that the repository belongs to");
	}
	return reply_failure(rq, ERR_PROTOCOL, doing);
}

static json_t *parse_name(const json_t *value)
{
	const char *name = json_string_value(value);

	return name != NULL && source_repository_valid(name, strlen(name)) ? json_string(name)
									   : NULL;
}

static const struct api_field fields[] = {
	{"name", .parse = parse_name},	 {"visibility", .parse = api_parse_visibility},
	{.name = "description"},	 {.name = "homepage"},
	{"source_url", .column = "url"}, {},
};

/* "" if the column does not change. */
static const char *new_text(const json_t *changes, const char *column)
{
	return json_object_get(changes, column) == NULL ? "" : row_text(changes, column);
}

/* GitHub's `private` says less than `visibility`: internal counts as private. */
static void read_private(const json_t *body, const struct repository *now, json_t *changes)
{
	const json_t *private = json_object_get(body, "private");

	if (!json_is_boolean(private) || json_object_get(changes, "visibility") != NULL)
		return;
	if (json_is_false(private))
		json_object_set_new(changes, "visibility", json_integer(VISIBILITY_PUBLIC));
	else if (now == NULL || now->visibility == VISIBILITY_PUBLIC)
		json_object_set_new(changes, "visibility", json_integer(VISIBILITY_PRIVATE));
}

/* Reads the body; now: NULL for a new repository. 0, or the status of an error answer. */
static int await_change(struct request *rq, const struct repository *now, json_t **changes)
{
	const char *homepage, *source;
	json_t *body;
	int status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	(void)api_json_text(rq, body, RESOURCE, "name", now == NULL, &status);
	*changes = api_changes_read(rq, body, RESOURCE, fields, &status);
	if (status != 0)
		return status;
	read_private(body, now, *changes);
	homepage = new_text(*changes, "homepage");
	if (*homepage != '\0' && !is_web_address(homepage))
		return api_json_invalid(rq, RESOURCE, "homepage", "invalid");
	source = new_text(*changes, "url");
	if (*source != '\0' &&
	    source_url_normalise(rq->arena, source, strlen(source), &source) < 0)
		return api_json_invalid(rq, RESOURCE, "source_url", "invalid");
	json_object_set_new(*changes, "source", json_string(source));
	return 0;
}

/*
 * A label on an image finds its repository by the address of the source, and packages may
 * inherit access from there. A member is admin of each repository that they create, so members
 * must not claim an address in this way: only owners may. 0, or the status of an error answer.
 */
static int await_check_source(struct request *rq, const struct account *owner,
			      const json_t *changes)
{
	enum membership role;
	int rc;

	if (*new_text(changes, "url") == '\0' || owner->kind != ACCOUNT_ORGANIZATION ||
	    auth_site_admin(rq))
		return 0;
	rc = await_membership_get(rq->worker->metadb, owner->id, rq->caller->account_id, &role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the membership");
	if (role == MEMBERSHIP_OWNER)
		return 0;
	return reply_api_error(rq, 403,
			       "[owner_required owner] Only owners of the organization %s "
			       "can set a repository's source_url",
			       owner->login);
}

/* Answers with the current state of the repository. */
static int await_reply_repository(struct request *rq, int status, const char *owner,
				  const char *name)
{
	struct repository r;
	int rc = await_repository_find(rq->worker->metadb, rq->arena, rq->caller->account_id,
				       owner, name, &r);

	if (rc < 0)
		return api_failure(rq, rc, "looking up the repository");
	return api_json_reply(rq, status, api_repository_json(rq, &r));
}

static int await_create(struct request *rq, const struct account *owner)
{
	json_t *wanted = NULL;
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = await_change(rq, NULL, &wanted);

	if (status == 0)
		status = await_check_source(rq, owner, wanted);
	if (status != 0)
		return status;
	rc = await_repository_create(rq->worker->metadb, &who, owner->id, wanted, &id);
	status = api_repository_refused(rq, rc, "creating a repository");
	if (status == 0 && rq->dry_run)
		return reply(rq, 204);
	return status != 0 ? status
			   : await_reply_repository(rq, 201, owner->login,
						    row_text(wanted, "name"));
}

int api_user_repo_create(struct request *rq)
{
	struct account owner;
	int status = await_api_self(rq, &owner);

	return status != 0 ? status : await_create(rq, &owner);
}

int api_org_repo_create(struct request *rq)
{
	struct account owner;
	int status = await_api_account(rq, "org", ACCOUNT_ORGANIZATION, &owner);

	return status != 0 ? status : await_create(rq, &owner);
}

int api_repo_get(struct request *rq)
{
	return api_json_reply(rq, 200, api_repository_json(rq, rq->repository));
}

int api_repo_update(struct request *rq)
{
	const struct repository *r = rq->repository;
	json_t *changes = NULL;
	const char *name;
	struct actor who = auth_actor(rq);
	int rc, status = await_change(rq, r, &changes);

	if (status == 0)
		status = await_check_source(rq, &r->owner, changes);
	if (status != 0)
		return status;
	rc = await_repository_update(rq->worker->metadb, &who, r->id, changes);
	name = new_text(changes, "name");
	status = api_repository_refused(rq, rc, "changing a repository");
	return status != 0 ? status
			   : await_reply_repository(rq, 200, r->owner.login,
						    *name != '\0' ? name : r->name);
}

static int reply_topics(struct request *rq, const json_t *kept)
{
	json_t *all = arena_own_json(rq->arena, api_kept_fields("RepositoryProfile", kept));

	return api_json_reply(rq, 200,
			      json_pack("{s:O}", "names", json_object_get(all, "topics")));
}

int api_repo_topics_get(struct request *rq)
{
	return reply_topics(rq, json_object_get(rq->repository->row, "_kept"));
}

int api_repo_topics_put(struct request *rq)
{
	json_t *changes = arena_own_json(rq->arena, json_object());
	struct actor who = auth_actor(rq);
	json_t *body, *kept;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	if (!json_is_array(json_object_get(body, "names")))
		return api_json_invalid(rq, RESOURCE, "names", "missing_field");
	kept = json_pack("{s:O}", "topics", json_object_get(body, "names"));
	status = api_kept_set(rq, changes, kept);
	if (status != 0)
		return status;
	rc = await_repository_update(rq->worker->metadb, &who, rq->repository->id, changes);
	status = api_repository_refused(rq, rc, "changing a repository's topics");
	return status != 0 ? status : reply_topics(rq, kept);
}

int api_repo_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc = await_repository_delete(rq->worker->metadb, &who, rq->repository->id);
	int status = api_repository_refused(rq, rc, "deleting a repository");

	return status != 0 ? status : reply(rq, 204);
}

static int refuse_heir(struct request *rq)
{
	return api_json_wrong(
		rq, RESOURCE, "new_owner",
		"[new_owner_invalid] must be your own username or the name of an organization");
}

/* The new owner; the caller's token must be usable there, too. */
static int await_new_owner(struct request *rq, const char *login, struct account *out)
{
	int rc = await_account_by_login(rq->worker->metadb, rq->arena,
					login_fold(rq->arena, login, strlen(login)), out);

	if (rc == ERR_NOT_FOUND)
		return refuse_heir(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the new owner");
	return await_auth_check_restriction(rq, out->id, out->login);
}

/*
 * GitHub asks the new owner to accept. Here it must be the caller, or an organization that
 * they are in.
 */
int api_repo_transfer(struct request *rq)
{
	const struct repository *r = rq->repository;
	struct actor who = auth_actor(rq);
	const char *owner, *name;
	struct account heir;
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	owner = api_json_text(rq, body, RESOURCE, "new_owner", true, &status);
	name = strict_json_text(body, "new_name");
	if (status == 0 && name != NULL && !source_repository_valid(name, strlen(name)))
		status = api_json_invalid(rq, RESOURCE, "new_name", "invalid");
	if (status == 0)
		status = await_new_owner(rq, owner, &heir);
	if (status != 0)
		return status;
	change_guard_add(heir.login);
	rc = await_repository_transfer(rq->worker->metadb, &who, r->id, heir.login, name);
	if (rc == REPOSITORY_ACCOUNT_MISSING)
		return refuse_heir(rq);
	status = api_repository_refused(rq, rc, "transferring a repository");
	return status != 0 ? status
			   : await_reply_repository(rq, 202, heir.login,
						    name != NULL ? name : r->name);
}
