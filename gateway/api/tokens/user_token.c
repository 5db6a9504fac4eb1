/*
 * /api/v3/user/tokens: people list, create and revoke their own tokens. GitHub has no REST for
 * this.
 */
#include "gateway/api/query.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

static const char *base_url(struct request *rq)
{
	return arena_printf(rq->arena, "%s/api/v3/user/tokens", request_base_url(rq));
}

static json_t *token_json(struct request *rq, const struct token *t)
{
	return api_token_json(
		rq, t, arena_printf(rq->arena, "%s/%lld", base_url(rq), (long long)t->id));
}

int api_user_token_list(struct request *rq)
{
	static const char *const part[] = {"sso"};
	struct token_query q = {.account_id = rq->caller->account_id, .kind = TOKEN_PERSONAL};
	struct api_page page;
	unsigned wanted = 0;
	json_t *json = NULL;
	int64_t total = 0;
	int status = api_token_manager(rq);

	if (status == 0)
		status = api_query_words(rq, API_TOKEN_RESOURCE, "include", part, 1, &wanted);
	if (status == 0)
		status = api_page_read(rq, &page);
	if (status == 0)
		status = await_api_tokens(rq, q, &page, token_json, &json, &total);
	if (status == 0 && wanted != 0)
		status = await_api_sso_add(rq, json);
	if (status == 0)
		return api_page_reply(rq, &page, json, total);
	json_decref(json);
	return status;
}

int api_user_token_create(struct request *rq)
{
	struct token_new wanted = {.account_id = rq->caller->account_id,
				   .kind = TOKEN_PERSONAL};
	json_t *body;
	int status = api_token_creator(rq);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = api_token_read(rq, body,
					rq->caller->site_admin ? API_TOKEN_SCOPES
							       : API_TOKEN_SCOPES_PERSON,
					&wanted);
	return status != 0 ? status : await_api_token_make(rq, &wanted, base_url(rq));
}

/* Reads {id} and checks access to that token. A limited token may access only itself. */
static int read_id(struct request *rq, int64_t *id)
{
	bool itself = request_param_number(rq, "id", id) && *id == rq->caller->token_id;
	int status = itself ? api_token_creator(rq) : api_token_manager(rq);

	return status != 0 ? status : api_token_id(rq, "id", id);
}

int api_user_token_get(struct request *rq)
{
	struct token_query q = {
		.account_id = rq->caller->account_id, .kind = TOKEN_PERSONAL, .max = 1};
	struct token_list found;
	int rc, status = read_id(rq, &q.id);

	if (status != 0)
		return status;
	rc = await_token_list(rq->worker->metadb, rq->arena, &q, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a token");
	if (found.count == 0)
		return reply_api_error(rq, 404, "Not Found");
	return api_json_reply(rq, 200, token_json(rq, &found.item[0]));
}

int api_user_token_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = read_id(rq, &id);

	if (status != 0)
		return status;
	rc = await_token_revoke_valid(rq->worker->metadb, &who, rq->caller->account_id,
				      TOKEN_PERSONAL, id);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "revoking a token") : reply(rq, 204);
}
