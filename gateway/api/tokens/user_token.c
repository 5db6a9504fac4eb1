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

int api_user_token_list(struct request *rq)
{
	static const char *const part[] = {"sso"};
	struct api_page page;
	struct db_page found;
	unsigned wanted = 0;
	int rc, status = api_token_manager(rq);

	if (status == 0)
		status = api_query_words(rq, API_TOKEN_RESOURCE, "include", part, 1, &wanted);
	if (status == 0)
		status = api_page_read(rq, &page);
	if (status != 0)
		return status;
	rc = await_token_list(rq->worker->metadb, rq->arena, rq->caller->account_id,
			      TOKEN_PERSONAL, page.offset, page.size, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "listing tokens");
	if (wanted != 0)
		status = await_api_sso_add(rq, found.rows);
	return status != 0 ? status : api_objects_reply(rq, &page, &found);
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
		status = api_token_read(
			rq, body, api_token_scopes(rq->caller->site_admin, rq->caller->auditor),
			&wanted);
	return status != 0 ? status : await_api_token_make(rq, &wanted);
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
	json_t *row;
	int64_t id;
	int rc, status = read_id(rq, &id);

	if (status != 0)
		return status;
	rc = await_token_find(rq->worker->metadb, rq->arena, rq->caller->account_id,
			      TOKEN_PERSONAL, id, &row);
	return rc < 0 ? api_failure(rq, rc, "looking up a token")
		      : api_json_reply(rq, 200, api_object(rq, row));
}

int api_user_token_delete(struct request *rq)
{
	int64_t id;
	int status = read_id(rq, &id);

	return status != 0
		       ? status
		       : await_api_token_revoke(rq, rq->caller->account_id, TOKEN_PERSONAL, id);
}
