/*
 *   request ──▶ credential ──▶ caller ──▶ rights ──▶ access_decide() ──▶ 0 or a refusal
 *
 * auth_credential.c has the credential. For a package, caller and rights are one lookup of
 * auth_package.c; for all else the caller is looked up here, then what the route needs.
 */
#include "gateway/auth/auth_private.h"

#include <string.h>

#include "gateway/auth/auth_header.h"
#include "gateway/auth/imported_secret.h"
#include "gateway/auth/rate_limit.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "metadb/accounts/accounts.h"
#include "metadb/trust/scanners.h"

/* Routes about the caller's own account: 0, or the status of an error answer. */
static int await_own_account(struct request *rq, unsigned scopes)
{
	if (scopes == 0)
		return 0;
	if (rq->caller->account_kind == ACCOUNT_ROBOT)
		return reply_api_error(rq, 403,
				       "Robots have no packages or settings of their own");
	if (!auth_has_scopes(rq, scopes))
		return auth_refuse_scopes(rq, scopes);
	return await_auth_check_restriction(rq, rq->caller->account_id, rq->caller->login);
}

static void note_org(struct request *rq, const struct account *org, enum membership role)
{
	rq->org = arena_alloc(rq->arena, sizeof(*rq->org));
	*rq->org = (struct org_access){*org, role, auth_reads_site(rq)};
}

/*
 * Checks membership, scopes and the restrictions of the token: 0, or the status of an error
 * answer.
 */
static int await_member(struct request *rq, const struct account *org, enum membership needed,
			unsigned scopes)
{
	enum membership role;
	int rc;

	rc = await_membership_get(rq->worker->metadb, org->id, rq->caller->account_id, &role);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the membership");
	if (role == MEMBERSHIP_NONE)
		return reply_api_error(rq, 404, "Not Found");
	if (role < needed)
		return reply_api_error(
			rq, 403,
			"[owner_required owner] You must be an owner of the organization %s",
			org->login);
	if (!auth_has_scopes(rq, scopes))
		return auth_refuse_scopes(rq, scopes);
	note_org(rq, org, role);
	return await_auth_check_restriction(rq, org->id, org->login);
}

/* The account in {org}, or by its number in {org_id}. */
static int await_named(struct request *rq, struct account *out)
{
	const char *login = request_param_maybe(rq, "org");
	int64_t id;

	if (login != NULL)
		return await_account_by_login(rq->worker->metadb, rq->arena,
					      login_fold(rq->arena, login, strlen(login)), out);
	if (!request_param_number(rq, "org_id", &id))
		return ERR_NOT_FOUND;
	return await_account_by_id(rq->worker->metadb, rq->arena, id, out);
}

/* All but site admins and auditors need the role in the organization, and the scopes. */
static int await_organization(struct request *rq, enum membership needed, unsigned scopes)
{
	struct account org;
	int rc = await_named(rq, &org);

	if (rc == ERR_NOT_FOUND || (rc == 0 && org.kind != ACCOUNT_ORGANIZATION))
		return reply_api_error(rq, 404, "Not Found");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the organization");
	if (!auth_reads_site(rq))
		return await_member(rq, &org, needed, scopes);
	note_org(rq, &org, MEMBERSHIP_OWNER);
	return 0;
}

/* Tokens of workflows and codespaces are for packages; few other routes of REST take them. */
static bool excludes_repository_token(const struct request *rq,
				      const struct route_access *access)
{
	return rq->api_kind == API_REST && rq->caller->repository_id != 0 &&
	       !access->allow_repository_tokens;
}

static int refuse_site_access(struct request *rq)
{
	bool needs_scope = rq->caller->auditor && (rq->match.route->flags & AUDITORS) != 0;

	return reply_api_error(rq, 403,
			       "[site_admin_required] Must be a site administrator "
			       "and use a token with the site_admin scope%s",
			       needs_scope ? ". As an auditor, use a token with the "
					     "read:site_config scope and no limits"
					   : "");
}

/* All routes without a package: looks the caller up, then checks what the route needs. */
static int await_caller_access(struct request *rq, const struct route_access *access,
			       const struct presented_credential *p)
{
	enum need need = access->need;
	struct caller c;
	int rc;

	rc = await_caller(rq->worker->metadb, &p->credential, &c);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller");
	rc = await_request_mode(rq, c.mode);
	if (rc != 0)
		return rc;
	if (!auth_caller_valid(&c) && !access->allow_invalid &&
	    !auth_ignores_ended_session(rq, access))
		return auth_refuse_invalid(rq, access, c.state);
	rc = auth_set_caller(rq, &c);
	if (rc != 0)
		return rc;
	if (p->scoped && access->catalog &&
	    bearer_grant_for(&p->claims, BEARER_CATALOG) == NULL)
		return auth_refuse_401(rq, access, true);
	if (need == NEED_VALID)
		return 0;
	if (rq->caller == NULL && !auth_set_anonymous(rq))
		return auth_refuse_401(rq, access, false);
	if (excludes_repository_token(rq, access))
		return reply_api_error(rq, 403, "Resource not accessible by integration");
	if (need == NEED_SITE_ADMIN && !auth_reads_site(rq))
		return refuse_site_access(rq);
	if (need == NEED_ORG_ADMIN)
		return await_organization(rq, MEMBERSHIP_OWNER, route_scopes(access));
	if (need == NEED_ORG_MEMBER)
		rc = await_organization(rq, MEMBERSHIP_MEMBER, route_scopes(access));
	if (need == NEED_ORG_MEMBER && (rc != 0 || access->repository_role == REPOSITORY_NONE))
		return rc;
	if (access->repository_role != REPOSITORY_NONE)
		return await_auth_repository(rq, access);
	return await_own_account(rq, access->scopes);
}

static int refuse_scanner(struct request *rq)
{
	int status = rate_limit(rq, 0);

	if (status != 0)
		return status;
	reply_challenge_basic(rq);
	return reply_api_error(rq, 401,
			       "This operation requires the token of a registered scanner. A "
			       "site administrator creates one with `packhouse scanner add`");
}

/* Scanners have no account, so no rate limit applies to a valid token. */
static int await_scanner_access(struct request *rq)
{
	const char *text = request_header(rq, "Authorization");
	struct scanner_caller scanner;
	struct auth_header header;
	int rc;

	if (text == NULL || auth_header_parse(rq->arena, text, strlen(text), &header) < 0 ||
	    header.kind != AUTH_KIND_CREDENTIAL)
		return refuse_scanner(rq);
	rc = await_scanner_authenticate(rq->worker->metadb, rq->arena, header.secret, &scanner);
	if (rc == ERR_NOT_FOUND)
		return refuse_scanner(rq);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the scanner");
	rq->scanner_id = scanner.id;
	rq->caller_name = arena_printf(rq->arena, "scanner:%s", scanner.name);
	return await_request_mode(rq, scanner.mode);
}

/*
 * Anonymous requests are counted for their address before anything is looked up. A POST to
 * a route without authentication may have a credential in its body: the handler counts it.
 */
static int count_anonymous(struct request *rq)
{
	const struct route *r = rq->match.route;

	if (request_header(rq, "Authorization") != NULL)
		return 0;
	if (r != NULL && r->access.need == NEED_NOTHING && request_is(rq, METHOD_POST))
		return 0;
	if (r != NULL && r->access.free_when_anonymous)
		rq->rate_counted = true; /* so that nothing counts it */
	return rate_limit(rq, 0);
}

int await_request_admit(struct request *rq)
{
	int status = count_anonymous(rq);

	return status != 0 ? status : await_request_mode(rq, mode_seen(rq->worker->metadb));
}

int await_request_authorize(struct request *rq, const struct route_access *access)
{
	struct presented_credential p;
	int rc;

	if (auth_is_ambiguous(rq))
		return auth_refuse_ambiguous(rq, access);
	if (access->need == NEED_NOTHING)
		return 0;
	if (access->need == NEED_SCANNER)
		return await_scanner_access(rq);
	rc = await_auth_credential(rq, &p);
	if (access->allow_invalid && (rc == ERR_DENIED || (rc == 0 && p.scoped))) {
		memset(&p, 0, sizeof(p));
		rc = 0;
	}
	if (rc == ERR_DENIED)
		return auth_refuse_invalid(rq, access, CALLER_UNKNOWN);
	if (rc < 0)
		return auth_reply_unchecked(rq, rc);
	if (access->need == NEED_PACKAGE)
		return await_auth_package(rq, access, &p);
	/*
	 * Our bearer tokens are for packages. Elsewhere they open /v2/ itself, and nothing
	 * else.
	 */
	if (p.scoped && rq->api_kind != API_REGISTRY)
		return auth_refuse_401(rq, access, false);
	return await_caller_access(rq, access, &p);
}

/*
 * The caller's own namespace, for a hint in a message; OWNER if it is not known. 0, or the
 * status of an error answer (429).
 */
static int await_own_namespace(struct request *rq, const char **out)
{
	struct presented_credential p;
	struct caller c;
	int rc = await_auth_credential(rq, &p);

	*out = "OWNER";
	if (rc == 0)
		rc = await_caller(rq->worker->metadb, &p.credential, &c);
	if (rc < 0)
		return rate_limit(rq, 0);
	if (c.state == CALLER_ACTIVE)
		*out = arena_memdup(rq->arena, c.login, strcspn(c.login, "+")); /* a robot's */
	return auth_set_caller(rq, &c);
}

int await_request_refuse_name(struct request *rq, const char *name)
{
	const char *host = strstr(request_base_url(rq), "://"), *owner;
	bool reads = (rq->head->method & (METHOD_GET | METHOD_HEAD)) != 0;
	int status;

	if (request_is(rq, METHOD_HEAD) && rq->match.route->access.deny_head_as_missing)
		return reply_error(rq, BLOB_UNKNOWN, NULL);
	if (!repository_valid(name, strlen(name)) || strchr(name, '/') != NULL)
		return reply_error(rq, NAME_INVALID, NULL);
	status = await_own_namespace(rq, &owner);
	if (status != 0)
		return status;
	/* After other codes, clients repeat a push for a while. */
	return reply_error_with(rq, reads ? 400 : 403, reads ? NAME_INVALID : DENIED, "[]",
				"image names must have the form OWNER/NAME: use %s/%s/%s",
				host != NULL ? host + 3 : "", owner, name);
}
