/*
 * Several clusters can have the same issuer URL, so the audience selects the issuer. A cluster
 * can put any audience into its tokens, but only the keys of the selected issuer verify them.
 */
#include "gateway/identity/workload.h"

#include <string.h>
#include <time.h>

#include "gateway/auth/rate_limit.h"
#include "gateway/identity/issuer_keys.h"
#include "gateway/identity/oidc_job.h"
#include "gateway/identity/oidc_rules.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/former_names.h"
#include "metadb/credentials/ci_identities.h"
#include "metadb/credentials/github.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"

/* The claims come first, so that a misconfigured client causes no signature check. */
static int await_check(struct request *rq, struct workload *w)
{
	struct jwt_expected expected = {w->issuer.url, w->issuer.audience, (int64_t)time(NULL)};
	int rc = jwt_judge(&w->token, &expected, &w->why);

	if (rc < 0)
		return rc;
	w->why = "the token's signature algorithm is not allowed for its issuer";
	if ((w->issuer.algorithms & w->token.algorithm) == 0)
		return ERR_DENIED;
	w->why = NULL;
	if (rate_forgeries_exceeded(rq))
		return ERR_LIMIT;
	rc = await_issuer_signed(rq->worker, &w->issuer, &w->token, &w->why);
	if (rc == ERR_DENIED)
		rate_count_forgery(rq);
	if (rc == ERR_NOT_FOUND && *w->issuer.jwks != '\0')
		w->why = arena_printf(rq->arena,
				      "%s; after a key rotation, a site administrator must "
				      "store the new keys with `packhouse kubernetes set`",
				      w->why);
	if (rc == ERR_NOT_FOUND)
		return ERR_DENIED;
	if (rc < 0 && rc != ERR_DENIED)
		w->why = rc != ERR_UNAVAILABLE
				 ? NULL
				 : "the registry cannot fetch the issuer's keys; if they are "
				   "not public, a site administrator must store them with "
				   "`packhouse kubernetes set`";
	return rc;
}

/* The text goes into log lines and into a quoted parameter of a header. */
static const char *printable(struct arena *a, const char *text)
{
	char *copy = arena_strdup(a, text);

	for (char *c = copy; *c != '\0'; c++)
		if (*c <= ' ' || *c > '~' || *c == '"' || *c == '\\')
			*c = '?';
	return copy;
}

static const char *describe_unknown_issuer(struct arena *a, const json_t *claims)
{
	const json_t *audience = json_object_get(claims, "aud");
	const char *first = json_string_value(json_array_get(audience, 0) ?: audience);

	return arena_printf(
		a,
		"the token's issuer and audience are not registered or are disabled "
		"(issuer %.200s, audience %.200s%s); a site administrator can compare "
		"them with `packhouse issuer list`",
		printable(a, strict_json_text(claims, "iss") ?: "none"),
		printable(a, first ?: "none"),
		json_array_size(audience) > 1 ? " and others" : "");
}

int await_workload_verify(struct request *rq, const char *text, struct workload *out)
{
	const struct issuer *issuers;
	const char *url;
	int count, rc = ERR_DENIED;

	if (jwt_parse(rq->arena, text, strlen(text), &out->token, &out->why) < 0)
		return ERR_DENIED;
	url = strict_json_text(out->token.claims, "iss");
	out->why = NULL;
	count = await_issuers_for(rq->worker->metadb, rq->arena, url,
				  json_object_get(out->token.claims, "aud"), &issuers);
	if (count < 0)
		return count;
	if (count == 0)
		out->why = describe_unknown_issuer(rq->arena, out->token.claims);
	for (int i = 0; i < count && (rc == ERR_DENIED || rc == ERR_UNAVAILABLE); i++) {
		out->issuer = issuers[i];
		rc = await_check(rq, out);
	}
	return rc;
}

/* Refuses a repository or an owner that has taken the name of another one. */
static int await_check_names(struct request *rq, struct workload *w, const struct repository *r)
{
	struct arena *a = rq->arena;
	const char *id, *name;
	json_t *conflict;
	bool is_owner;
	int rc = await_ci_identity_conflict(rq->worker->metadb, a, r->id, w->issuer.url,
					    w->names, &conflict);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	is_owner = strcmp(row_text(conflict, "kind"), "owner") == 0;
	id = printable(a, row_text(conflict, "id"));
	name = printable(a, row_text(conflict, "name"));
	w->why = arena_printf(
		a,
		"the job's %s has %s%s, but %s, %s can run "
		"`packhouse repo accept %s/%s %s --issuer %s%s%s%s`",
		is_owner ? "repository owner" : "repository", *id != '\0' ? "the ID " : "no ID",
		id,
		json_is_true(json_object_get(conflict, "unknown"))
			? "a repository with its name already has access to packages here; if "
			  "they are the same"
			: "its name is known with another ID; if it is a legitimate "
			  "replacement",
		is_owner ? "an owner of the account" : "an admin of the repository",
		r->owner.login, r->name, *id != '\0' ? id : "none", printable(a, w->issuer.url),
		is_owner ? " --owner" : "", *name != '\0' ? " --name " : "", name);
	return ERR_NOT_FOUND;
}

static bool registers(const struct oidc_grant *grant)
{
	return json_is_true(json_object_get(grant->rule, "register"));
}

static const char *describe_missing(struct arena *a, const struct oidc_grant *g,
				    const char *detail)
{
	return arena_printf(a,
			    "the matching rule selects the repository %s/%s, which does not "
			    "exist; register it with `packhouse repo add %s/%s` (%s)",
			    g->owner, g->repository, g->owner, g->repository, detail);
}

static int await_find(struct request *rq, const struct workload *w, const struct oidc_grant *g,
		      struct repository *out)
{
	return await_repository_of_job(rq->worker->metadb, rq->arena, w->issuer.url, g->rule,
				       g->owner, g->repository, w->names, out);
}

/* Explains why await_find() found nothing, and returns ERR_NOT_FOUND. */
static int await_explain_missing(struct request *rq, struct workload *w,
				 const struct oidc_grant *g)
{
	struct arena *a = rq->arena;
	struct current_name current;
	int rc = await_current_name(rq->worker->metadb, a, g->owner, g->repository, &current);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (registers(g))
		w->why = describe_missing(a, g,
					  "a token exchange does so automatically, unless the "
					  "repository was deleted from this registry");
	else if (rc == 0)
		w->why = arena_printf(
			a,
			"the matching rule selects the repository %s/%s, which was transferred "
			"in this registry, or was renamed and is not known by this token's "
			"IDs; a site administrator can enter its current name in Set up CI or "
			"in the rule, and a different repository needs `packhouse repo add`",
			g->owner, g->repository);
	else
		w->why = describe_missing(
			a, g,
			"a site administrator can let first jobs register their "
			"repositories, with Set up CI or the rule's option "
			"`register`");
	return ERR_NOT_FOUND;
}

/* Creates or renames the repository. ERR_NOT_FOUND: that was refused. */
static int await_register(struct request *rq, struct workload *w, const struct oidc_grant *g,
			  struct repository *out)
{
	struct actor nobody = {.remote = rq->client.remote};
	const char *refusal;
	int rc = await_ci_repository_register(rq->worker->metadb, rq->arena, &nobody, g->owner,
					      g->repository, w->issuer.id, w->names, &refusal);

	if (rc == ERR_CONFLICT)
		refusal = "its owner's name is known with another ID";
	else if (rc < 0)
		return rc;
	else if (*refusal == '\0')
		return await_find(rq, w, g, out);
	w->why = describe_missing(rq->arena, g,
				  arena_printf(rq->arena,
					       "it was not registered automatically because %s",
					       refusal));
	return ERR_NOT_FOUND;
}

/* A copy of the claims in which `repository` has another owner. */
static const json_t *with_owner(struct arena *a, const json_t *claims, const char *owner)
{
	json_t *copy = arena_own_json(a, json_copy((json_t *)claims));

	json_object_set_new(copy, "repository",
			    json_sprintf("%s%s", owner,
					 strchr(strict_json_text(claims, "repository"), '/')));
	return copy;
}

/*
 * Applies the rules, and sets w->names. An organization that is connected to GitHub is known by
 * its ID: a rule also matches its original name, and {repository} selects its account here.
 */
static int await_apply_rules(struct request *rq, struct workload *w, const json_t *rules,
			     struct oidc_grant *grant)
{
	struct arena *a = rq->arena;
	const json_t *claims = w->token.claims;
	const char *id = oidc_claim_text(a, claims, "repository_owner_id");
	const char *path = strict_json_text(claims, "repository");
	json_t *owner = NULL, *rule;
	size_t i;
	int rc = ERR_NOT_FOUND;

	if (id != NULL && path != NULL && strchr(path, '/') != NULL)
		rc = await_github_job_owner(rq->worker->metadb, a, w->issuer.url, id, &owner);
	if (rc == 0)
		claims = with_owner(a, claims, row_text(owner, "original_name"));
	else if (rc == ERR_NOT_FOUND)
		owner = NULL;
	else
		return rc;
	rc = ERR_NOT_FOUND;
	json_array_foreach(rules, i, rule) {
		const json_t *one = arena_own_json(a, json_pack("[O]", rule));

		rc = oidc_rules_apply(a, one, claims, grant);
		if (rc == ERR_NOT_FOUND && owner != NULL)
			rc = oidc_rules_apply(a, one, w->token.claims, grant);
		if (rc != ERR_NOT_FOUND)
			break;
	}
	if (rc == ERR_NOT_FOUND) {
		w->why = "the token's claims match none of the issuer's rules; a site "
			 "administrator can view and change the rules at admin/issuers";
		return ERR_DENIED;
	}
	if (rc < 0) {
		w->why = "the matching rule does not produce a valid repository name "
			 "(OWNER/NAME)";
		return ERR_NOT_FOUND;
	}
	if (owner != NULL &&
	    strcmp(strict_json_text(grant->rule, "repository"), "{repository}") == 0) {
		grant->owner = row_text(owner, "login");
		claims = with_owner(a, claims, grant->owner);
	}
	w->names = oidc_job_identities(a, claims, grant->rule);
	return 0;
}

int await_workload_repository(struct request *rq, struct workload *w, bool may_register,
			      struct repository *out, bool *write)
{
	json_t *rules = json_loads(w->issuer.rules, 0, NULL);
	struct oidc_grant grant;
	int rc;

	w->why = NULL;
	if (rules == NULL)
		return ERR_CORRUPT;
	arena_own_json(rq->arena, rules);
	rc = await_apply_rules(rq, w, rules, &grant);
	if (rc < 0)
		return rc;
	*write = grant.write;
	rc = await_find(rq, w, &grant, out);
	if (rc == ERR_NOT_FOUND && may_register && registers(&grant))
		rc = await_register(rq, w, &grant, out);
	if (rc == ERR_NOT_FOUND && w->why == NULL)
		return await_explain_missing(rq, w, &grant);
	return rc < 0 || w->names == NULL ? rc : await_check_names(rq, w, out);
}

int await_workload_login(struct request *rq, const char *text, struct workload *out,
			 struct credential *credential)
{
	struct repository repository;
	json_t *rules, *rule;
	bool write;
	size_t i;
	int rc = await_workload_verify(rq, text, out);

	if (rc < 0)
		return rc;
	rate_refund_challenge(rq);
	rq->subject = printable(rq->arena, strict_json_text(out->token.claims, "sub"));
	out->why = NULL;
	rc = await_issuer_robot_rules(rq->worker->metadb, rq->arena, out->issuer.id, &rules);
	if (rc < 0)
		return rc;
	json_array_foreach(rules, i, rule) {
		if (!oidc_match_fits(rq->arena, json_object_get(rule, "match"),
				     out->token.claims))
			continue;
		*credential = (struct credential){.form = CREDENTIAL_ID,
						  .token_id = row_int(rule, "token_id"),
						  .account_id = row_int(rule, "account_id")};
		return 0;
	}
	rc = await_workload_repository(rq, out, false, &repository, &write);
	if (rc == 0)
		*credential = (struct credential){.form = CREDENTIAL_ID,
						  .token_id = -repository.id,
						  .account_id = out->issuer.id};
	if (rc == ERR_DENIED && json_object_get(out->token.claims, "kubernetes.io") != NULL)
		out->why =
			arena_printf(rq->arena,
				     "no rule maps %s to a robot; a site administrator can add "
				     "its namespace with `packhouse kubernetes set`",
				     rq->subject);
	return rc == ERR_DENIED ? ERR_NOT_FOUND : rc;
}
