/*
 * All tokens, for site admins: GitHub Enterprise's /api/v3/admin/tokens, and the list of one
 * user's tokens, which GitHub lacks.
 *
 * And POST /api/v3/credentials/revoke, as at GitHub: anybody who has found a token can revoke
 * it.
 */
#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

#define RESOURCE API_TOKEN_RESOURCE

/* The number of the word that a parameter has; 0: it was not sent. */
static int read_word(struct request *rq, const char *name, const char *const *words, int count,
		     int *out)
{
	const char *text = request_query(rq, name);

	*out = 0;
	for (int i = 1; text != NULL && i < count; i++)
		if (strcmp(text, words[i]) == 0)
			*out = i;
	return text == NULL || *out != 0 ? 0 : api_json_invalid(rq, RESOURCE, name, "invalid");
}

/* The error does not repeat the value: it may be a whole token. */
static int read_last_eight(struct request *rq, const char **out)
{
	const char *text = request_query(rq, "token_last_eight");

	*out = text;
	if (text == NULL || token_hint_shaped(text))
		return 0;
	return api_json_wrong(rq, RESOURCE, "token_last_eight",
			      "[token_suffix_invalid] must be the last eight characters of a "
			      "token (letters and digits). URLs may be logged, so if you "
			      "sent a complete token, revoke it with POST "
			      "/api/v3/credentials/revoke");
}

static int read_search(struct request *rq, struct token_search *q)
{
	static const char *const kinds[] = {"", "personal", "robot", "workflow", "codespace"};
	static const char *const states[] = {"", "active", "expired", "suspended"};
	const char *unused = request_query(rq, "unused_since");
	int kind = 0, state = 0;
	int status = read_last_eight(rq, &q->last_eight);

	if (status == 0 && q->account_id == 0)
		status = read_word(rq, "kind", kinds, 5, &kind);
	if (status == 0)
		status = read_word(rq, "state", states, 4, &state);
	if (kind != 0)
		q->kind = (enum token_kind)kind;
	q->state = (enum token_state)state;
	if (status != 0 || unused == NULL || rfc3339_parse(unused, &q->unused_since) == 0)
		return status;
	return api_json_invalid(rq, RESOURCE, "unused_since", "invalid");
}

/*
 * A search uses cursors: a numbered page would read everything before it that does not match.
 */
static int await_list(struct request *rq, struct token_search q)
{
	struct api_after after;
	struct db_page found;
	struct api_page page;
	int64_t next = 0;
	int rc, status = read_search(rq, &q);

	if (status != 0)
		return status;
	q.numbered = !api_after_wanted(rq) && q.state == TOKEN_ANY_STATE && q.unused_since == 0;
	status = q.numbered ? api_page_read(rq, &page) : api_after_read(rq, &after);
	if (status != 0)
		return status;
	q.skip = q.numbered ? page.offset : 0;
	q.past = q.numbered ? 0 : after.cursor.id;
	q.max = q.numbered ? page.size : after.size;
	rc = await_token_search(rq->worker->metadb, rq->arena, &q, &found, &next);
	if (rc < 0)
		return reply_failure(rq, rc, "listing tokens");
	if (q.numbered)
		return api_objects_reply(rq, &page, &found);
	return api_after_reply(rq, api_objects(rq, found.rows),
			       next == 0 ? NULL : &(struct cursor){next, ""});
}

int api_admin_token_list(struct request *rq)
{
	return await_list(rq, (struct token_search){.max = 0});
}

int api_admin_user_token_list(struct request *rq)
{
	struct account user;
	int status = await_api_account(rq, "username", ACCOUNT_USER, &user);

	if (status != 0)
		return status;
	return await_list(rq,
			  (struct token_search){.account_id = user.id, .kind = TOKEN_PERSONAL});
}

int api_admin_token_get(struct request *rq)
{
	json_t *rows;
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status != 0)
		return status;
	rc = await_token_list_by_ids(rq->worker->metadb, rq->arena, &id, 1, &rows);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up tokens");
	if (json_array_size(rows) == 0)
		return reply_api_error(rq, 404, "Not Found");
	return api_json_reply(rq, 200, api_object(rq, json_array_get(rows, 0)));
}

int api_admin_token_delete(struct request *rq)
{
	int64_t id;
	int status = api_token_id(rq, "id", &id);

	return status != 0 ? status : await_api_token_revoke(rq, 0, 0, id);
}

/* The hashes of all texts that look like our tokens; others are ignored. */
static int read_credentials(struct request *rq, const json_t *body,
			    unsigned char (**out)[TOKEN_HASH_BYTES], size_t *count)
{
	const json_t *list = json_object_get(body, "credentials");
	unsigned char(*hash)[TOKEN_HASH_BYTES];
	size_t i;
	json_t *one;

	*count = 0;
	if (list == NULL)
		return api_json_invalid(rq, RESOURCE, "credentials", "missing_field");
	hash = arena_alloc(rq->arena, sizeof(*hash) * json_array_size(list));
	json_array_foreach(list, i, one) {
		if (token_shaped(json_string_value(one), json_string_length(one)))
			token_hash(json_string_value(one), json_string_length(one),
				   hash[(*count)++]);
	}
	*out = hash;
	return 0;
}

/*
 * Whoever has a token could do everything that it allows, so they may revoke it. Only site
 * admins are told whose it was; others do not even learn whether it was valid.
 */
int api_credentials_revoke(struct request *rq)
{
	struct actor who = auth_actor(rq);
	unsigned char(*hash)[TOKEN_HASH_BYTES] = NULL;
	size_t count = 0, i;
	int64_t *ids;
	json_t *body, *rows, *row, *result;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = read_credentials(rq, body, &hash, &count);
	if (status != 0)
		return status;
	rc = await_leaked_tokens_revoke(rq->worker->metadb, rq->arena, &who, hash, count, &ids);
	if (rc < 0)
		return reply_failure(rq, rc, "revoking leaked tokens");
	if (rq->caller == NULL || !auth_site_admin(rq))
		return api_json_reply(rq, 202, json_object());
	rc = await_token_list_by_ids(rq->worker->metadb, rq->arena, ids, (size_t)rc, &rows);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up tokens");
	result = json_pack("{s:[], s:[]}", "revoked", "remaining");
	json_array_foreach(rows, i, row) {
		bool revoked = strcmp(row_text(row, "state"), "revoked") == 0;

		json_array_append_new(
			json_object_get(result, revoked ? "revoked" : "remaining"),
			api_object(rq, row));
	}
	return api_json_reply(rq, 202, result);
}
