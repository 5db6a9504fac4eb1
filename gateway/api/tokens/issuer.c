/*
 * /api/v3/admin/issuers: the OpenID Connect issuers whose tokens are accepted, and for which
 * repositories and robots. For site admins; GitHub has no such route.
 */
#include "gateway/api/tokens/issuer.h"

#include <string.h>

#include "gateway/api/tokens/token.h"
#include "gateway/auth/auth.h"
#include "gateway/identity/issuer_description.h"
#include "gateway/identity/issuer_keys.h"
#include "gateway/identity/jwks.h"
#include "gateway/identity/oidc_rules.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "gateway/text/json_print.h"
#include "metadb/credentials/identities.h"
#include "metadb/credentials/issuers.h"
#include "proto/base/prefix.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/oidc/fetch.h"

#define RESOURCE     "Issuer"
#define API_AUDIENCE "https://kubernetes.default.svc"

/* 422 with a sentence that says what is wrong. */
static int refuse_field(struct request *rq, const char *field, const char *why)
{
	return api_json_refuse(rq, RESOURCE, field, "custom", why);
}

static bool is_issuer_url(const char *url)
{
	return url != NULL && fetch_url_allowed(url) && strlen(url) <= ISSUER_URL_MAX;
}

static int refuse_url(struct request *rq)
{
	return refuse_field(rq, "issuer", "[https_required] must be an https URL");
}

/* The URL after the request. `current` is NULL for a new issuer. */
static const char *url_of(const json_t *body, const json_t *current)
{
	const char *url = strict_json_text(body, "issuer");

	return url != NULL && *url != '\0' ? url : strict_json_text(current, "issuer");
}

static bool changes_url(const json_t *body, const json_t *current)
{
	return current != NULL &&
	       strcmp(url_of(body, current), row_text(current, "issuer")) != 0;
}

/* A JSON value as text to store; NULL: it is longer than `max`. */
static const char *to_store(struct request *rq, const json_t *value, size_t max)
{
	const char *text = json_print(rq->arena, value);

	return text != NULL && strlen(text) <= max ? text : NULL;
}

static int read_algorithms(struct request *rq, const json_t *list, json_t *fields)
{
	enum jwt_algorithm one;
	unsigned bits = 0;
	size_t i;
	json_t *name;

	if (list == NULL || json_is_null(list))
		return 0;
	json_array_foreach(list, i, name) {
		if (jwt_algorithm_parse(json_string_value(name), &one) == 0)
			bits |= one;
	}
	json_object_set_new(fields, "algorithms", json_integer(bits));
	return bits != 0 ? 0
			 : refuse_field(rq, "algorithms",
					"[value_required] must contain at least one algorithm");
}

/* One of jwks and jwks_url, or neither: setting one removes the other. */
static int read_keys(struct request *rq, const json_t *body, json_t *fields)
{
	const json_t *jwks = json_object_get(body, "jwks");
	const char *url = strict_json_text(body, "jwks_url");
	const char *why = "must be a JSON object of at most 64 KiB", *secret, *text;
	struct jwks *set;

	if (url != NULL && (!fetch_url_allowed(url) || strlen(url) > ISSUER_URL_MAX))
		return refuse_field(rq, "jwks_url",
				    "[https_required] must be an https URL, such as "
				    "https://issuer.example/keys");
	if (json_is_null(json_object_get(body, "jwks_url")))
		json_object_set_new(fields, "jwks_url", json_string(""));
	if (json_is_null(jwks) || url != NULL)
		json_object_set_new(fields, "jwks", json_string(""));
	if (jwks == NULL || json_is_null(jwks))
		return 0;
	if (url != NULL)
		return refuse_field(rq, "jwks",
				    "[jwks_conflict] cannot be combined with jwks_url");
	secret = jwks_secret(rq->arena, jwks);
	if (secret != NULL)
		return refuse_field(rq, "jwks", reply_message(rq, "[jwks_invalid] %s", secret));
	text = to_store(rq, jwks, ISSUER_JWKS_MAX);
	if (text == NULL || jwks_parse(rq->arena, text, strlen(text), &set, &why) < 0)
		return refuse_field(rq, "jwks", reply_message(rq, "[jwks_invalid] %s", why));
	jwks_free(set);
	json_object_set_new(fields, "jwks", json_string(text));
	json_object_set_new(fields, "jwks_url", json_string(""));
	return 0;
}

/* Appends the rule with this index to `list`, in the form that robot_rules_set() takes. */
static int await_robot_rule(struct request *rq, const json_t *rule, size_t index, json_t *list)
{
	const char *name = strict_json_text(rule, "robot");
	struct account robot;
	int rc = await_account_by_login(rq->worker->metadb, rq->arena,
					login_fold(rq->arena, name, strlen(name)), &robot);

	if (rc == ERR_NOT_FOUND || (rc == 0 && robot.kind != ACCOUNT_ROBOT))
		return refuse_field(rq, arena_printf(rq->arena, "rules[%zu].robot", index),
				    "[robot_not_found] must be the username of an existing "
				    "robot, ORG+NAME");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up a robot");
	json_array_append_new(
		list, json_pack("{s:I, s:O, s:s}", "ordinal", (json_int_t)index + 1, "match",
				json_object_get(rule, "match"), "robot", robot.login));
	return 0;
}

int await_refuse_claim_exclusions(struct request *rq, const json_t *body, const char *resource,
				  const char *field, struct claim_rules_owner of)
{
	const json_t *rules = json_object_get(body, field);
	const char *pattern;
	int rc;

	if (rules == NULL || json_is_null(rules))
		return 0;
	rc = await_claim_exclusion_added(rq->worker->metadb, rq->arena, rules, of, &pattern);
	if (rc < 0)
		return reply_failure(rq, rc, "checking claim patterns");
	if (*pattern == '\0')
		return 0;
	return api_json_wrong(
		rq, resource, field,
		"[claim_exclusion pattern] has the pattern \"%s\", but claim patterns "
		"cannot exclude values: list only those that should have access",
		pattern);
}

/* The two kinds of rules are stored separately. */
static int await_read_rules(struct request *rq, const json_t *rules, json_t *fields)
{
	json_t *robots = arena_own_json(rq->arena, json_array()), *rule;
	json_t *repositories = arena_own_json(rq->arena, json_array());
	const char *field, *why;
	size_t i;

	if (rules == NULL)
		return 0;
	if (oidc_rules_check(rq->arena, rules, &field, &why) < 0)
		return refuse_field(rq, field, why);
	if (to_store(rq, rules, ISSUER_RULES_MAX) == NULL)
		return refuse_field(rq, "rules", "[too_large] must not exceed 64 KiB");
	json_array_foreach(rules, i, rule) {
		int status = 0;

		if (json_object_get(rule, "robot") != NULL)
			status = await_robot_rule(rq, rule, i, robots);
		else
			json_array_append(repositories, rule);
		if (status != 0)
			return status;
	}
	json_object_set_new(fields, "rules", json_string(json_print(rq->arena, repositories)));
	json_object_set_new(fields, "robot_rules", json_string(json_print(rq->arena, robots)));
	return 0;
}

/* Pods must not send the registry a token that their cluster's API server also accepts. */
static int check_pod_audience(struct request *rq, const json_t *body, const json_t *current)
{
	const char *url = url_of(body, current);
	const char *audience = strict_json_text(body, "audience");
	json_t *rules = json_object_get(body, "rules"), *rule;
	size_t i;

	if (audience == NULL)
		audience = strict_json_text(current, "audience");
	if (rules == NULL)
		rules = json_object_get(current, "rules");
	if (strcmp(audience, url) != 0 && !has_prefix(audience, API_AUDIENCE))
		return 0;
	json_array_foreach(rules, i, rule)
		if (json_object_get(rule, "robot") != NULL)
			return refuse_field(rq, "audience",
					    "[audience_is_kubernetes] is that of the "
					    "Kubernetes API, to which the pods' tokens would "
					    "also give access; choose another, such as "
					    "production.registry.example.org");
	return 0;
}

static int await_refuse_open_rule(struct request *rq, const json_t *body, const json_t *current,
				  int64_t id)
{
	const char *url = url_of(body, current);
	const json_t *rules = json_object_get(body, "rules");
	int rc;

	if (changes_url(body, current)) { /* all rules are new at this URL */
		rules = rules ?: json_object_get(current, "rules");
		id = 0;
	}
	rc = rules == NULL ? 0 : await_issuer_open_rule(rq->worker->metadb, url, rules, id);
	if (rc <= 0)
		return rc < 0 ? reply_failure(rq, rc, "checking an issuer's rules") : 0;
	return refuse_field(rq, arena_printf(rq->arena, "rules[%d].match", rc - 1),
			    "[issuer_rule_open] would accept the jobs of any owner on this "
			    "platform; add your repository_owner_id, or on GitLab your "
			    "namespace_id");
}

/*
 * Converts the body to the columns that it sets. `current` is NULL for a new issuer. Returns 0,
 * or the status of an error response.
 */
static int await_read_issuer(struct request *rq, const json_t *body, const json_t *current,
			     json_t **fields)
{
	struct claim_rules_owner of = {.issuer_id =
					       current != NULL ? row_int(current, "id") : 0};
	int status = 0;
	const char *audience =
		api_json_text(rq, body, RESOURCE, "audience", current == NULL, &status);

	*fields = api_fields(rq, body);
	if (status == 0 && audience != NULL && strlen(audience) > ISSUER_URL_MAX)
		status = refuse_field(rq, "audience", "[too_large] must not exceed 1024 bytes");
	if (status == 0)
		status = check_pod_audience(rq, body, current);
	if (status == 0)
		status = read_algorithms(rq, json_object_get(body, "algorithms"), *fields);
	if (status == 0)
		status = read_keys(rq, body, *fields);
	if (status == 0)
		status = await_read_rules(rq, json_object_get(body, "rules"), *fields);
	if (status == 0)
		status = await_refuse_open_rule(rq, body, current, of.issuer_id);
	return status != 0 ? status
			   : await_refuse_claim_exclusions(rq, body, RESOURCE, "rules", of);
}

static int await_reply_issuer(struct request *rq, int status, int64_t id)
{
	json_t *row;
	int rc = await_issuer_get(rq->worker->metadb, rq->arena, id, &row);

	return rc < 0 ? api_failure(rq, rc, "looking up an issuer")
		      : api_json_reply(rq, status, api_object(rq, row));
}

int api_issuer_list(struct request *rq)
{
	struct db_page found;
	struct api_page page;
	int rc, status = api_page_read(rq, &page);

	if (status != 0)
		return status;
	rc = await_issuer_list(rq->worker->metadb, rq->arena, page.offset, page.size, &found);
	return rc < 0 ? reply_failure(rq, rc, "listing issuers")
		      : api_objects_reply(rq, &page, &found);
}

int api_issuer_create(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *body, *fields;
	const char *url;
	int64_t id;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status != 0)
		return status;
	url = api_json_text(rq, body, RESOURCE, "issuer", true, &status);
	if (status != 0)
		return status;
	if (!is_issuer_url(url))
		return refuse_url(rq);
	status = await_read_issuer(rq, body, NULL, &fields);
	if (status != 0)
		return status;
	json_object_set_new(fields, "url", json_string(url));
	rc = await_issuer_create(rq->worker->metadb, &who, fields, &id);
	if (rc == ERR_CONFLICT)
		return api_json_invalid(rq, RESOURCE, "issuer", "already_exists");
	if (rc < 0)
		return api_failure(rq, rc, "creating an issuer");
	return await_reply_issuer(rq, 201, id);
}

int api_issuer_get(struct request *rq)
{
	int64_t id;
	int status = api_token_id(rq, "id", &id);

	return status != 0 ? status : await_reply_issuer(rq, 200, id);
}

int issuer_refuse_url_in_use(struct request *rq)
{
	return reply_api_error(
		rq, 409,
		"[issuer_url_in_use] Users already sign in through another issuer "
		"with this URL; remove its sign-in settings first");
}

int api_issuer_patch(struct request *rq)
{
	struct actor who = auth_actor(rq);
	json_t *body, *current, *fields;
	int64_t id;
	int rc, status;

	status = await_api_json(rq, &body);
	if (status == 0)
		status = api_token_id(rq, "id", &id);
	if (status != 0)
		return status;
	rc = await_issuer_get(rq->worker->metadb, rq->arena, id, &current);
	if (rc < 0)
		return api_failure(rq, rc, "looking up an issuer");
	if (changes_url(body, current) && !is_issuer_url(url_of(body, current)))
		return refuse_url(rq);
	status = await_read_issuer(rq, body, current, &fields);
	if (status != 0)
		return status;
	json_object_set_new(fields, "new_url", json_string(url_of(body, current)));
	rc = await_issuer_change(rq->worker->metadb, &who, id, row_int(current, "_version"),
				 fields);
	if (rc == ERR_CONFLICT)
		return refuse_field(rq, "audience",
				    "[value_taken] is used by another issuer with this URL");
	if (rc == ERR_DENIED)
		return refuse_field(
			rq, "issuer",
			"[issuer_url_bound] cannot be changed, because identities, "
			"group mappings, organizations or the IDs of repositories are "
			"bound to this provider; add another issuer instead");
	if (rc == -EEXIST)
		return issuer_refuse_url_in_use(rq);
	if (rc == ERR_PRECONDITION)
		return reply_api_error(
			rq, 409,
			"[edit_conflict] The issuer was changed by another request; try again");
	return rc < 0 ? api_failure(rq, rc, "changing an issuer")
		      : await_reply_issuer(rq, 200, id);
}

int api_issuer_delete(struct request *rq)
{
	struct actor who = auth_actor(rq);
	int64_t id;
	int rc, status = api_token_id(rq, "id", &id);

	if (status != 0)
		return status;
	rc = await_issuer_delete(rq->worker->metadb, &who, id);
	return rc < 0 ? api_failure(rq, rc, "deleting an issuer") : reply(rq, 204);
}

/* Makes the requests that verifying a token needs and, with `signs_in`, starting a sign-in. */
static int await_test(struct request *rq, const struct issuer *i, bool signs_in)
{
	struct issuer_endpoints endpoints;
	const char *why = "", *named;
	struct jwks *keys = NULL;
	json_t *document = NULL;
	int rc = 0;

	if (signs_in || (*i->jwks == '\0' && *i->jwks_url == '\0'))
		rc = await_issuer_description(rq->worker, rq->arena, i, &document, &why);
	named = strict_json_text(document, "issuer");
	if (rc < 0 && is_issuer_url(named))
		return refuse_field(
			rq, "issuer",
			reply_message(rq,
				      "[issuer_url_differs url] The provider's own URL is %s, "
				      "and the issuer URL must match it exactly.",
				      named));
	if (rc == 0 && signs_in && !issuer_endpoints_read(document, &endpoints))
		return refuse_field(
			rq, "issuer",
			reply_message(
				rq, "[issuer_without_sign_in] The provider offers no sign-in: "
				    "its discovery document lacks an https authorization "
				    "or token endpoint."));
	if (rc == 0)
		rc = await_issuer_keys_fetch(rq->worker, rq->arena, i, &keys, &why);
	jwks_free(keys);
	if (rc == ERR_UNAVAILABLE)
		return refuse_field(
			rq, "issuer",
			reply_message(
				rq,
				"[issuer_test_failed detail] The provider cannot be used "
				"(%s). Check the URL, and that the gateways can reach it.",
				why));
	return rc < 0 ? reply_failure(rq, rc, "testing an issuer") : reply(rq, 204);
}

int api_issuer_test(struct request *rq)
{
	struct metadb *db = rq->worker->metadb;
	struct issuer issuer = {.jwks = "", .jwks_url = ""};
	json_t *body, *sign_in = NULL;
	int rc = 0, status = await_api_json(rq, &body);
	int64_t id;

	if (status != 0)
		return status;
	id = json_integer_value(json_object_get(body, "id"));
	if (id != 0)
		rc = await_issuer_find(db, rq->arena, id, NULL, &issuer);
	if (rc < 0)
		return api_failure(rq, rc, "looking up an issuer");
	if (id != 0 && (rc = await_issuer_sign_in_get(db, rq->arena, id, &sign_in)) < 0 &&
	    rc != ERR_NOT_FOUND)
		return reply_failure(rq, rc, "looking up an issuer");
	issuer.url = strict_json_text(body, "issuer") ?: issuer.url;
	if (!is_issuer_url(issuer.url))
		return refuse_url(rq);
	return await_test(rq, &issuer,
			  id != 0 && rc == 0 ? strict_json_text(sign_in, "token_url") == NULL
					     : json_is_true(json_object_get(body, "sign_in")));
}
