/*
 * Tokens that act for a repository: /api/v3/repos/{owner}/{repo}/workflow-tokens and
 * …/codespace-tokens, for admins of the repository and site admins.
 *
 * Such a token revokes itself by GitHub's DELETE /api/v3/installation/token.
 */
#include <string.h>
#include <time.h>

#include "gateway/api/tokens/repository_token.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/repositories.h"
#include "proto/json/strict_json.h"

#define RESOURCE "ActingToken"

unsigned repository_token_scopes(bool write)
{
	unsigned scopes = SCOPE_READ_PACKAGES;

	return write ? scopes | SCOPE_WRITE_PACKAGES | SCOPE_DELETE_PACKAGES : scopes;
}

static bool may_see(const struct request *rq, const struct repository *r)
{
	return r->role > REPOSITORY_NONE || r->visibility != VISIBILITY_PRIVATE ||
	       auth_site_admin(rq);
}

int await_own_repository(struct request *rq, struct repository *out)
{
	const char *owner = request_param(rq, "owner");
	enum token_restriction restriction;
	int rc;

	rc = await_repository_find(rq->worker->metadb, rq->arena, rq->caller->account_id,
				   login_fold(rq->arena, owner, strlen(owner)),
				   request_param(rq, "repo"), out);
	if (rc == ERR_NOT_FOUND || (rc == 0 && !may_see(rq, out)))
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the repository");
	auth_guard_repository(out, auth_site_admin(rq) ? REPOSITORY_NONE : REPOSITORY_ADMIN);
	if (auth_site_admin(rq))
		return 0;
	if (out->role < REPOSITORY_ADMIN)
		return reply_api_error(
			rq, 403,
			"[repository_admin_required] Must have admin rights to the repository");
	if ((scope_closure(rq->caller->scopes) & SCOPE_REPO) == 0)
		return reply_api_error(rq, 403,
				       "The token provided does not have the scope repo");
	rc = await_token_restriction(rq->worker->metadb, rq->caller->token_id, out->owner.id,
				     &restriction);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the limits of the token");
	return restriction == RESTRICTION_NONE
		       ? 0
		       : auth_refuse_restricted(rq, restriction, out->owner.login);
}

static int refuse_permissions(struct request *rq, bool may_write)
{
	return api_json_wrong(rq, RESOURCE, "permissions", "must be {\"packages\": \"read\"}%s",
			      may_write ? " or {\"packages\": \"write\"}"
					: ", because codespace tokens are read-only");
}

/* permissions: {packages: read or write}; read when it is absent. */
static int read_permissions(struct request *rq, const json_t *body, bool may_write, bool *write)
{
	const json_t *all = json_object_get(body, "permissions");
	const json_t *packages = json_object_get(all, "packages");
	const char *text = json_string_value(packages);

	*write = false;
	if (all == NULL || json_is_null(all))
		return 0;
	if (!json_is_object(all) || json_object_size(all) > 1 ||
	    (json_object_size(all) == 1 && text == NULL))
		return refuse_permissions(rq, may_write);
	*write = text != NULL && strcmp(text, "write") == 0;
	if ((*write && !may_write) || (text != NULL && !*write && strcmp(text, "read") != 0))
		return refuse_permissions(rq, may_write);
	return 0;
}

/* await_api_json() has converted expires_in to seconds and checked its range. */
static int64_t expiry_of(struct request *rq, const json_t *body)
{
	json_int_t seconds = json_integer_value(json_object_get(body, "expires_in"));
	int64_t now = (int64_t)time(NULL);

	return seconds > 0 ? now + seconds
			   : api_token_expiry(rq, now + REPOSITORY_TOKEN_LIFE_S);
}

/*
 * The person who started the job: the caller. A site admin, who may serve a CI system, can
 * name somebody else.
 */
static int await_read_actor(struct request *rq, const json_t *body, struct account *out)
{
	const char *login = strict_json_text(body, "actor");
	int rc;

	if (login == NULL)
		login = rq->caller->login;
	login = login_fold(rq->arena, login, strlen(login));
	rc = await_account_by_login(rq->worker->metadb, rq->arena, login, out);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up the actor");
	if (rc == ERR_NOT_FOUND || out->kind == ACCOUNT_ORGANIZATION || out->suspended)
		return api_json_wrong(rq, RESOURCE, "actor",
				      "[user_unavailable] must be the username of an "
				      "existing user or robot that is not suspended");
	if (out->id != rq->caller->account_id && !auth_site_admin(rq))
		return reply_api_error(rq, 403,
				       "Only site administrators can specify another actor");
	return 0;
}

static int reply_token(struct request *rq, const struct repository *r,
		       const struct account *actor, const struct token_new *t, int64_t id,
		       const char *text)
{
	bool write = (t->scopes & SCOPE_WRITE_PACKAGES) != 0;
	json_t *json = json_pack("{s:s, s:I, s:s, s:s, s:{s:s}, s:{s:I, s:s}, s:{s:s, s:I}}",
				 "token", text, "id", (json_int_t)id, "token_last_eight",
				 text + TOKEN_TEXT_LEN - TOKEN_HINT_LEN, "expires_at",
				 api_json_time(rq->arena, t->expires_at), "permissions",
				 "packages", write ? "write" : "read", "repository", "id",
				 (json_int_t)r->public_id, "full_name",
				 arena_printf(rq->arena, "%s/%s", r->owner.login, r->name),
				 "actor", "login", actor->login, "id", (json_int_t)actor->id);

	return api_json_reply(rq, 201, json);
}

static int await_make(struct request *rq, enum token_kind kind)
{
	struct token_new wanted = {.kind = kind};
	char text[TOKEN_TEXT_LEN + 1];
	struct repository repository;
	struct account actor;
	int64_t id;
	json_t *body;
	bool write;
	int status = await_api_json(rq, &body);

	if (status == 0)
		status = await_own_repository(rq, &repository);
	if (status == 0)
		status = read_permissions(rq, body, kind == TOKEN_WORKFLOW, &write);
	if (status == 0)
		status = await_read_actor(rq, body, &actor);
	if (status != 0)
		return status;
	wanted.expires_at = expiry_of(rq, body);
	wanted.account_id = actor.id;
	wanted.repository_id = repository.id;
	wanted.scopes = repository_token_scopes(write);
	status = await_api_token_issue(rq, &wanted, text, &id);
	return status != 0 ? status : reply_token(rq, &repository, &actor, &wanted, id, text);
}

int api_workflow_token_create(struct request *rq)
{
	return await_make(rq, TOKEN_WORKFLOW);
}

int api_codespace_token_create(struct request *rq)
{
	return await_make(rq, TOKEN_CODESPACE);
}

int api_installation_token_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int rc;

	if (rq->caller == NULL || rq->caller->repository_id == 0)
		return reply_api_error(
			rq, 403, "This endpoint accepts only workflow and codespace tokens");
	rc = await_token_revoke_valid(rq->worker->metadb, &who, rq->caller->account_id, 0,
				      rq->caller->token_id);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "revoking a token");
	return reply(rq, 204);
}
