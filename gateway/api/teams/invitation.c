/*
 * Invitations: owners create, list and revoke them at /orgs/{org}/invitations, and the holder
 * of a link checks and accepts one at /invitation/….
 *
 * The link carries its token in the fragment and requests carry it in the body, so it appears
 * in no log and no Referer header. Repositories have no invitations, but clients such as
 * Terraform list them.
 */
#include <string.h>

#include "gateway/api/accounts/account.h"
#include "gateway/api/sign_in/login_oidc.h"
#include "gateway/api/sign_in/password_work.h"
#include "gateway/api/teams/team.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/auth/session.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/invitations.h"

#define RESOURCE     "Invitation"
constexpr int TOKEN_DIGITS = 64;

/* Responds to an error, or to an enum invitation_status other than INVITATION_DONE. */
static int refuse(struct request *rq, int rc)
{
	switch (rc) {
	case INVITATION_INVALID:
	case ERR_NOT_FOUND:
		return reply_api_error(rq, 403,
				       "[invitation_invalid] The invitation is invalid, has "
				       "expired, was revoked or was already used. Ask an "
				       "owner for a new one");
	case INVITATION_OFF:
		return reply_api_error(rq, 403,
				       "[invitations_off] Invitations are turned off. A site "
				       "administrator can allow them in the sign-in policy "
				       "(owner_invitations)");
	case INVITATION_NO_TEAM:
		return api_json_wrong(
			rq, RESOURCE, "team_ids",
			"[team_not_found] must be IDs of this organization's teams");
	case INVITATION_TOO_MANY:
		return reply_api_error(rq, 409,
				       "[invitation_limit limit] The organization has %d "
				       "pending invitations, which is the limit. Revoke some "
				       "first",
				       INVITATIONS_MAX);
	case INVITATION_REDUNDANT:
		return reply_api_error(rq, 409,
				       "[invitation_not_needed] You created this invitation, "
				       "or already have its role and teams. It remains valid "
				       "for the person for whom it is intended");
	case INVITATION_WRONG_METHOD:
		return reply_api_error(rq, 403,
				       "[sign_in_method_denied] The site or the organization "
				       "does not allow this sign-in method. Open the "
				       "invitation in a browser, and use an identity "
				       "provider that it offers");
	case INVITATION_NO_IDENTITY:
		return reply_api_error(rq, 403,
				       "[identity_request_expired] The sign-in through the "
				       "identity provider has expired or took place in "
				       "another browser. Open the invitation again");
	case INVITATION_LOGIN_TAKEN:
		return api_json_invalid(rq, RESOURCE, "login", "already_exists");
	case INVITATION_EMAIL_TAKEN:
		return api_json_invalid(rq, RESOURCE, "email", "already_exists");
	default:
		return reply_failure(rq, rc, "processing an invitation");
	}
}

int api_org_invitation_create(struct request *rq)
{
	struct actor who = auth_actor(rq);
	unsigned char hash[TOKEN_HASH_BYTES];
	char text[TOKEN_DIGITS + 1];
	json_t *body, *row, *json;
	int rc, status = await_api_json(rq, &body);

	if (status != 0)
		return status;
	session_random(text, TOKEN_DIGITS);
	token_hash(text, TOKEN_DIGITS, hash);
	rc = await_invitation_create(rq->worker->metadb, rq->arena, &who, rq->org->account.id,
				     api_fields(rq, body), hash, &row);
	if (rc != INVITATION_DONE)
		return rc < 0 ? api_failure(rq, rc, "creating an invitation") : refuse(rq, rc);
	json = api_object(rq, row);
	json_object_set_new(json, "invitation_token", json_string(text));
	json_object_set_new(json, "invitation_url",
			    json_sprintf("%s/join#%s", request_base_url(rq), text));
	return api_json_reply(rq, 201, json);
}

static int await_reply_list(struct request *rq, int64_t team)
{
	struct api_page page;
	struct db_page found;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_invitation_list(rq->worker->metadb, rq->arena, rq->org->account.id, team,
				   page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing invitations")
		      : api_objects_reply(rq, &page, &found);
}

int api_org_invitation_list(struct request *rq)
{
	return await_reply_list(rq, 0);
}

int api_team_invitation_list(struct request *rq)
{
	json_t *team;
	int status = await_api_team(rq, &team);

	if (status != 0)
		return status;
	return row_int(team, "_power") == TEAM_OWNS ? await_reply_list(rq, row_int(team, "id"))
						    : api_invitation_list(rq);
}

int api_org_invitation_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = api_token_id(rq, "invitation_id", &id);

	if (status != 0)
		return status;
	rc = await_invitation_revoke(rq->worker->metadb, &who, rq->org->account.id, id);
	return rc < 0 ? api_failure(rq, rc, "revoking an invitation") : reply(rq, 204);
}

/* A request with a valid invitation_token. */
struct invited {
	json_t *body;
	json_t *invitation;
	unsigned char hash[TOKEN_HASH_BYTES];
};

static int await_invited(struct request *rq, struct invited *out)
{
	const char *text;
	int rc, status = await_api_json(rq, &out->body);

	if (status != 0)
		return status;
	text = api_json_text(rq, out->body, RESOURCE, "invitation_token", true, &status);
	if (status != 0)
		return status;
	token_hash(text, strlen(text), out->hash);
	rc = await_invitation_find(rq->worker->metadb, rq->arena, out->hash, &out->invitation);
	return rc < 0 ? refuse(rq, rc) : 0;
}

int api_invitation_check(struct request *rq)
{
	struct invited in = {};
	int status = await_session_admit_form(rq);

	if (status == 0)
		status = await_invited(rq, &in);
	return status != 0 ? status : api_json_reply(rq, 200, api_object(rq, in.invitation));
}

int api_invitation_accept(struct request *rq)
{
	struct actor who = auth_actor(rq);
	struct invited in = {};
	int rc, status = api_token_manager(rq);

	if (status == 0)
		status = await_invited(rq, &in);
	if (status != 0)
		return status;
	rc = await_invitation_accept(rq->worker->metadb, &who, in.hash);
	return rc != INVITATION_DONE ? refuse(rq, rc) : reply(rq, 204);
}

int api_invitation_sign_up(struct request *rq)
{
	struct actor nobody = {.remote = rq->client.remote};
	unsigned char browser[TOKEN_HASH_BYTES] = {};
	char secret[PASSWORD_SECRET_MAX];
	struct invited in = {};
	const char *login;
	json_t *fields;
	bool identity;
	int rc, status = await_session_admit_form(rq);

	if (status == 0)
		status = await_invited(rq, &in);
	if (status != 0)
		return status;
	login = api_account_login(rq, in.body, RESOURCE, ACCOUNT_USER, &status);
	fields = api_fields(rq, in.body);
	identity = json_object_get(fields, "issuer") != NULL;
	if (status == 0 && identity && !login_oidc_browser(rq, browser))
		return refuse(rq, INVITATION_NO_IDENTITY);
	if (status == 0 && !identity)
		status = await_password_new(rq, in.body, RESOURCE, login,
					    json_string_value(json_object_get(fields, "email")),
					    secret);
	if (status != 0)
		return status;
	json_object_del(fields, "password");
	json_object_del(fields, "invitation_token");
	json_object_set_new(fields, "login", json_string(login));
	rc = await_invitation_sign_up(rq->worker->metadb, &nobody, in.hash, fields,
				      identity ? NULL : secret, browser);
	return rc != INVITATION_DONE
		       ? refuse(rq, rc)
		       : api_json_reply(rq, 201, json_pack("{s:s}", "login", login));
}

int api_invitation_list(struct request *rq)
{
	struct api_page page;
	int status = api_page_read(rq, &page);

	return status != 0 ? status : api_page_reply(rq, &page, json_array(), 0);
}

int api_invitation_none(struct request *rq)
{
	return reply_api_error(rq, 404, "Not Found");
}
