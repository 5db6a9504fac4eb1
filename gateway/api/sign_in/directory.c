/* Handlers of /api/v3/admin/directories, with which site admins manage LDAP directories. */
#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/sign_in/directory_sign_in.h"
#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/identity/username.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/params.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/credentials/directories.h"
#include "metadb/credentials/issuers.h"
#include "metadb/directory/syntax.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/outgoing/outgoing.h"

#define RESOURCE "Directory"

static int await_reply_directory(struct request *rq, int status, int64_t id)
{
	json_t *row;
	int rc = await_directory_get(rq->worker->metadb, rq->arena, id, &row);

	return rc < 0 ? api_failure(rq, rc, "looking up a directory")
		      : api_json_reply(rq, status, api_object(rq, row));
}

int api_directory_list(struct request *rq)
{
	struct api_page page;
	struct db_page found;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_directory_list(rq->worker->metadb, rq->arena, page.offset, page.size,
				  &found);
	return rc < 0 ? reply_failure(rq, rc, "listing directories")
		      : api_objects_reply(rq, &page, &found);
}

int api_directory_get(struct request *rq)
{
	int64_t id;
	int status = api_token_id(rq, "id", &id);

	return status != 0 ? status : await_reply_directory(rq, 200, id);
}

/* Returns why the text is not valid for the field, or NULL. */
static const char *invalid_because(struct arena *a, const char *field, const char *text)
{
	static const char attribute_characters[] = "abcdefghijklmnopqrstuvwxyz0123456789-";

	if (strcmp(field, "url") == 0 &&
	    !directory_url_parse(text, &(struct directory_address){}))
		return "[ldap_url_invalid] must be ldaps://HOST[:PORT] or, for StartTLS, "
		       "ldap://HOST[:PORT], without a path";
	if (strstr(field, "base_dn") != NULL && directory_dn_normalize(a, text) == NULL)
		return "[dn_invalid] must be a distinguished name, such as dc=example,dc=org";
	if (strstr(field, "_filter") != NULL &&
	    (!directory_filter_enclosed(text) || strstr(text, "%s") != NULL))
		return "[ldap_filter_invalid] must be one LDAP filter in parentheses, such "
		       "as (objectClass=person), without %s; login_attribute selects the "
		       "username";
	if (strcmp(field, "login_attribute") == 0 &&
	    strspn(login_fold(a, text, strlen(text)), attribute_characters) != strlen(text))
		return "[ldap_attribute_invalid] must be the name of an attribute, such as "
		       "uid";
	text = strcmp(field, "ca_certificate") == 0 ? outgoing_ca_problem(text) : NULL;
	return text != NULL ? arena_printf(a, "[ca_certificate_invalid] %s", text) : NULL;
}

static int await_store(struct request *rq, int64_t id)
{
	static const struct {
		const char *field, *code, *message;
	} refusals[] = {
		[DIRECTORY_TOO_MANY] = {"url", "custom",
					"[directory_limit] a registry can have at most 8 "
					"directories"},
		[DIRECTORY_URL_TAKEN] = {"url", "already_exists",
					 "[value_taken] another directory has this URL"},
		[DIRECTORY_LOGIN_INCOMPLETE] =
			{"bind_password", "custom",
			 "[credentials_incomplete] bind_dn and bind_password must be set "
			 "together"},
		[DIRECTORY_PASSWORD_NEEDED] =
			{"bind_password", "custom",
			 "[password_needed_again] bind_password must be given "
			 "again when url or ca_certificate changes"},
	};
	json_t *fields = arena_own_json(rq->arena, json_object()), *body, *value;
	struct actor who = auth_actor(rq);
	bool creates = id == 0;
	const char *name, *why;
	int rc, status = await_api_json(rq, &body);

	if (status == 0 && creates) {
		(void)api_json_text(rq, body, RESOURCE, "url", true, &status);
		(void)api_json_text(rq, body, RESOURCE, "kind", true, &status);
		(void)api_json_text(rq, body, RESOURCE, "base_dn", true, &status);
	}
	if (status != 0)
		return status;
	json_object_foreach(body, name, value) {
		if (json_object_get(api_params_fields(rq), name) == NULL)
			continue;
		if (json_is_null(value) &&
		    (strcmp(name, "url") == 0 || strcmp(name, "base_dn") == 0))
			continue;
		why = json_is_string(value)
			      ? invalid_because(rq->arena, name, json_string_value(value))
			      : NULL;
		if (why != NULL)
			return api_json_wrong(rq, RESOURCE, name, "%s",
					      reply_constant(rq, why));
		json_object_set(fields, name, value);
	}
	rc = await_directory_store(rq->worker->metadb, rq->arena, &who, fields, &id);
	if (rc < 0 || rc == DIRECTORY_MISSING)
		return api_failure(rq, rc < 0 ? rc : ERR_NOT_FOUND, "storing a directory");
	if (rc != DIRECTORY_STORED)
		return api_json_refuse(rq, RESOURCE, refusals[rc].field, refusals[rc].code,
				       refusals[rc].message);
	return await_reply_directory(rq, creates ? 201 : 200, id);
}

int api_directory_create(struct request *rq)
{
	return await_store(rq, 0);
}

/* The configuration of the directory {id}: 0, or the status of an error response. */
static int await_config(struct request *rq, int64_t *id, json_t **config)
{
	int rc, status = api_token_id(rq, "id", id);

	if (status != 0)
		return status;
	rc = await_directory_config(rq->worker->metadb, rq->arena, *id, config);
	return rc < 0 ? api_failure(rq, rc, "looking up a directory") : 0;
}

int api_directory_patch(struct request *rq)
{
	json_t *config;
	int64_t id;
	int status = await_config(rq, &id, &config);

	return status != 0 ? status : await_store(rq, id);
}

int api_directory_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *config;
	int64_t id;
	int rc, status = await_config(rq, &id, &config);

	if (status != 0)
		return status;
	rc = await_issuer_delete(rq->worker->metadb, &who, id);
	return rc < 0 ? api_failure(rq, rc, "deleting a directory") : reply(rq, 204);
}

int api_directory_sync(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *config, *body, *removals;
	int64_t id;
	int rc, status = await_config(rq, &id, &config);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	removals = json_object_get(body, "removals");
	rc = await_directory_sync_request(
		rq->worker->metadb, &who, id,
		json_is_integer(removals) ? json_integer_value(removals) : -1);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 409,
				       "[directory_disabled] The directory is not enabled");
	return rc < 0 ? reply_failure(rq, rc, "requesting a sync")
		      : await_reply_directory(rq, 202, id);
}

static int reply_test(struct request *rq, const char *error, json_t *user)
{
	return api_json_reply(rq, 200,
			      json_pack("{sb ss? so?}", "ok", error == NULL, "message", error,
					"user", user != NULL ? api_object(rq, user) : NULL));
}

int api_directory_test(struct request *rq)
{
	json_t *config, *body, *user = NULL, *preview;
	struct directory *d;
	const char *name;
	int64_t id;
	int rc, status = await_config(rq, &id, &config);

	if (status == 0)
		status = await_api_json(rq, &body);
	if (status == 0)
		status = await_directory_slot(rq);
	if (status != 0)
		return status;
	rc = directory_open(rq, rq->arena, config, &d);
	if (rc < 0)
		return reply_failure(rq, rc, "decrypting a directory's password");
	name = strict_json_text(body, "username");
	rc = await_directory_check(d);
	if (rc == 0 && name != NULL)
		rc = await_directory_find(d, name, NULL, &user);
	if (rc == 0 && name != NULL)
		rc = await_directory_find_groups(d);
	if (rc == ERR_NOT_FOUND || rc == ERR_CONFLICT)
		return reply_test(
			rq,
			arena_printf(rq->arena, "%s below %s matches %s and %s=%s",
				     rc == ERR_CONFLICT ? "more than one entry" : "no entry",
				     row_text(config, "base_dn"),
				     row_text(config, "user_filter"),
				     row_text(config, "login_attribute"), name),
			NULL);
	if (rc < 0 && rc != ERR_UNAVAILABLE)
		return reply_failure(rq, rc, "testing a directory");
	if (rc < 0 || name == NULL)
		return reply_test(rq, directory_error(d), NULL);
	rc = await_directory_preview(
		rq->worker->metadb, rq->arena, id, user,
		username_derive(rq->arena, row_text(user, "username"), row_text(user, "email")),
		&preview);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a user's roles");
	json_object_update(user, preview);
	json_object_del(user, "name_differs");
	if ((directory_login(rq->arena, user) == NULL || row_bool(preview, "name_differs")) &&
	    strcmp(row_text(user, "sign_in"), "links_account") == 0)
		json_object_set_new(user, "sign_in", json_string("username_taken"));
	if (directory_user_blocked(user))
		json_object_set_new(user, "sign_in", json_string("disabled"));
	return reply_test(rq, NULL, user);
}
