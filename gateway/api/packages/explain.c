/*
 * GET …/access/explain: why a person (?user=LOGIN) or a token (?token=ID) has the access to a
 * package that they have; without either, the caller.
 *
 * Everybody may ask about themselves and their tokens. Admins of the package may ask about all
 * people, owners of the namespace also about the tokens of its people, robots and
 * repositories, and site admins about everything. A limited token may ask about no other token.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/object.h"
#include "gateway/api/packages/explain_text.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

static json_t *person_json(struct request *rq, const struct explanation *e, bool names)
{
	json_t *json = json_pack("{s:o, s:b}", "user", api_account_brief(rq, &e->account),
				 "inherits", e->inherits);
	struct explain_text text;

	explain_person(rq->arena, e, names, &text);
	json_object_update_new(json, explain_json(&text));
	return json;
}

/* May the caller ask about everybody? */
static bool asks_about_others(struct request *rq)
{
	return auth_may(rq, ACTION_SETTINGS) || auth_reads_site(rq);
}

static int await_person(struct request *rq, const char *login)
{
	bool others = asks_about_others(rq);
	struct explanation e;
	int rc;

	if (!others && strcmp(login, rq->caller->login) != 0)
		return reply_api_error(rq, 403,
				       "[package_admin_required] Checking the access of "
				       "another user or token requires the admin role on the "
				       "package and the write:packages scope. A package "
				       "admin can grant the role.");
	rc = await_explain_person(rq->worker->metadb, rq->arena, rq->package_id, login,
				  api_package_viewer(rq), &e);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "explaining a user's access");
	return api_json_reply(rq, 200, person_json(rq, &e, others));
}

static json_t *actions_json(struct request *rq, const struct token_explanation *t)
{
	static const char *const names[] = {"pull", "push", "delete", "restore", "settings"};
	json_t *list = json_array();

	for (int i = 0; i <= ACTION_SETTINGS; i++) {
		bool allowed;
		const char *text = explain_action(rq->arena, t, (enum action)i,
						  rq->repo.namespace, &allowed);

		json_array_append_new(list, json_pack("{s:s, s:b, s:s}", "action", names[i],
						      "allowed", allowed, "text", text));
	}
	return list;
}

static json_t *token_json(struct request *rq, const struct token_explanation *t)
{
	static const char *const states[] = {"unknown", "active", "unknown", "expired",
					     "revoked"};
	const char *state = t->state >= CALLER_SUSPENDED ? "suspended" : states[t->state];
	json_t *json = api_object(rq, t->row);
	char scopes[512];

	scope_names(t->permissions.scopes, scopes, sizeof(scopes));
	json_object_set_new(json, "state", json_string(state));
	json_object_set_new(json, "scopes", json_string(scopes));
	return json;
}

/* A token of a person or robot is explained together with the access of its account. */
static int await_token(struct request *rq, int64_t id)
{
	struct token_asker asker = {rq->caller->account_id, auth_reads_site(rq)};
	struct token_explanation t;
	struct explanation e;
	json_t *json;
	int rc;

	if (rq->caller->limited && id != rq->caller->token_id)
		return auth_refuse_restricted(rq, RESTRICTION_LIMITS, rq->caller->login);
	rc = await_explain_token(rq->worker->metadb, rq->arena, rq->package_id, id, asker, &t);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "explaining a token's access");
	json = json_pack("{s:o, s:s, s:o}", "token", token_json(rq, &t), "role",
			 role_name(t.permissions.role), "actions", actions_json(rq, &t));
	if (*t.repository != '\0')
		return api_json_reply(rq, 200, json);
	rc = await_explain_person(rq->worker->metadb, rq->arena, rq->package_id,
				  row_text(t.row, "login"), api_package_viewer(rq), &e);
	if (rc < 0 && rc != ERR_NOT_FOUND) {
		json_decref(json);
		return reply_failure(rq, rc, "explaining a user's access");
	}
	if (rc == 0)
		json_object_set_new(json, "account",
				    person_json(rq, &e, asks_about_others(rq)));
	return api_json_reply(rq, 200, json);
}

int api_access_explain(struct request *rq)
{
	const char *login = request_query(rq, "user"), *token = request_query(rq, "token");
	char *end = NULL;
	long long id;

	if (rq->caller->repository_id != 0)
		return reply_api_error(rq, 403, "Resource not accessible by integration");
	if (token == NULL)
		return await_person(rq, login == NULL
						? rq->caller->login
						: login_fold(rq->arena, login, strlen(login)));
	id = strtoll(token, &end, 10);
	if (login != NULL || *token == '\0' || *end != '\0' || id <= 0)
		return reply_api_error(rq, 400, "Specify either a user or a numeric token ID");
	return await_token(rq, id);
}
