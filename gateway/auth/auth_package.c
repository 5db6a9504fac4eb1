/*
 * What may the caller do to the request's package? For the registry, where the path names it,
 * and for REST, where owner and package are parameters of their own.
 *
 * A bearer token never adds rights. It must grant the action on a package of this name in the
 * namespace with this id. Scopes that it does not grant are removed from rq->permissions, so
 * that they are missing for auth_may(), too.
 */
#include <string.h>

#include "gateway/auth/auth_private.h"
#include "gateway/auth/missing_manifest.h"
#include "gateway/http/uri.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/base/prefix.h"

static struct upload *note_upload(struct request *rq, const struct upload *found)
{
	struct upload *u = arena_alloc(rq->arena, sizeof(*u));

	*u = *found;
	return u;
}

int await_auth_readable(struct request *rq, const struct repository_name *repo,
			int64_t *package_id, enum role *role)
{
	struct authorization found;
	struct presented_credential p;
	int rc;

	rc = await_auth_credential(rq, &p);
	if (rc == 0)
		rc = await_authorize(rq->worker->metadb, &p.credential, repo->namespace,
				     repo->name, NULL, &found);
	if (rc < 0)
		return rc;
	if (p.scoped && !(auth_token_actions(&p, repo->full, found.namespace_id) & BEARER_PULL))
		return ERR_NOT_FOUND;
	if (!auth_caller_valid(&found.caller) || found.package_id == 0 ||
	    access_decide(&found.permissions, ACTION_PULL, false) != VERDICT_ALLOWED)
		return ERR_NOT_FOUND;
	*package_id = found.package_id;
	if (role != NULL)
		*role = found.permissions.role;
	return 0;
}

/* The actions of the bearer token: 0, or the status of an error answer. */
static int await_token_scope(struct request *rq, const struct package_check *c,
			     unsigned *actions)
{
	const struct presented_credential *p = c->presented;

	*actions = auth_token_actions(p, rq->repo.full, c->found.namespace_id) |
		   auth_token_mirror_actions(rq, p);
	if (p->scoped && !(*actions & auth_action_bit(c->access->action)))
		return auth_refuse_401(rq, c->access, true);
	return 0;
}

/*
 * A pull from a cache. A name that is not stored may be pulled by the callers who could read
 * the new package. Callers who could do so, but may not read the existing package, continue as
 * if it did not exist. They then get the same responses in both cases, which depend on
 * upstream.
 */
static int decide_cache_pull(struct request *rq, const struct package_check *c)
{
	const char *moved = strchr(c->found.moved_to, '/');
	struct permissions s = rq->permissions;
	enum verdict verdict;

	rq->cache.name = moved != NULL ? arena_strdup(rq->arena, moved + 1) : rq->repo.name;
	rq->cache.version = c->found.cache.version;
	rq->cache.read_only = c->found.caller.mode != MODE_NORMAL;
	s.package_exists = s.published = true;
	verdict = access_decide(&s, ACTION_PULL, false);
	if (verdict != VERDICT_ALLOWED && s.visibility < c->found.cache.default_visibility) {
		s.visibility = c->found.cache.default_visibility;
		verdict = access_decide(&s, ACTION_PULL, false);
		rq->cache.hidden = true;
		rq->package_id = 0;
		rq->permissions.package_exists = rq->permissions.published = false;
		rq->permissions.visibility = s.visibility;
	}
	if (verdict != VERDICT_ALLOWED)
		return auth_refuse_package(rq, verdict, c);
	s.visibility = VISIBILITY_PRIVATE;
	rq->cache.may_read_private =
		!rq->cache.hidden && access_decide(&s, ACTION_PULL, false) == VERDICT_ALLOWED;
	return 0;
}

/* Caller and package have been looked up: 0, or the status of an error answer. */
static int decide(struct request *rq, const struct package_check *c)
{
	const struct route_access *access = c->access;
	enum verdict verdict = access_decide(&rq->permissions, access->action, access->creates);

	if (rq->remote_id != 0 && rq->api_kind == API_REGISTRY && access->action == ACTION_PULL)
		return decide_cache_pull(rq, c);
	if (rq->remote_id != 0 && access->action == ACTION_PUSH && rq->permissions.signed_in &&
	    (rq->api_kind == API_REGISTRY ||
	     (verdict != VERDICT_DENIED && verdict != VERDICT_ABSENT)))
		return auth_refuse_cache_push(rq);
	if (access->deleted_package && access->action == ACTION_RESTORE &&
	    has_prefix(c->found.moved_to, arena_printf(rq->arena, "%s/", rq->repo.namespace))) {
		rq->package_id = 0; /* a renamed package, whose alias the restore may remove */
		return 0;
	}
	if (access->deleted_package) /* a former name leads to another package */
		return c->found.moved_to[0] == '\0' ? 0 : reply_package_not_found(rq);
	if (access->allow_site_admins && auth_site_admin(rq) && rq->permissions.published)
		return 0;
	if (auth_audits(rq) && rq->permissions.published)
		verdict = VERDICT_ALLOWED;
	if (verdict != VERDICT_ALLOWED && !(verdict == VERDICT_ABSENT && access->allow_missing))
		return auth_refuse_package(rq, verdict, c);
	/* Workflows push, delete and restore, and change no settings. */
	if (access->action == ACTION_SETTINGS && c->found.caller.repository_id != 0)
		return reply_api_error(rq, 403, "Resource not accessible by integration");
	rq->former_name = c->found.moved_to[0] != '\0';
	if (rq->former_name && (rq->api_kind == API_REST || access->action != ACTION_PULL))
		return auth_refuse_moved(rq, c);
	return 0;
}

/*
 * REST: the owner is {org}, {username} or, without either, the caller; {package_type} is
 * container, or docker, as older clients say. 0, or the status of an error answer.
 */
static int await_rest_name(struct request *rq, const struct presented_credential *p)
{
	const char *owner = request_param_maybe(rq, "org");
	const char *type = request_param_maybe(rq, "package_type");
	struct caller c;
	const char *full;
	int rc;

	if (owner == NULL)
		owner = request_param_maybe(rq, "username");
	if (owner == NULL) {
		rc = await_caller(rq->worker->metadb, &p->credential, &c);
		if (rc < 0)
			return reply_failure(rq, rc, "looking up the caller");
		/* The lookup that follows refuses any other state. */
		owner = c.state == CALLER_ACTIVE ? arena_strdup(rq->arena, c.login) : "-";
	}
	/* team%252Fsettings: for a proxy that decodes paths, behind which team%2Fsettings would
	 * be what belongs to the package team. */
	full = arena_printf(rq->arena, "%s/%s", login_fold(rq->arena, owner, strlen(owner)),
			    uri_unescape(rq->arena, request_param(rq, "package_name")));
	rc = repository_parse(rq->arena, full, strlen(full), &rq->repo);
	if (rc < 0)
		rq->repo =
			(struct repository_name){.full = "-/-", .namespace = "-", .name = "-"};
	if (type != NULL && strcmp(type, "container") != 0 && strcmp(type, "docker") != 0)
		rq->repo.name = "-"; /* there are none */
	return 0;
}

/*
 * A path with {org} finds no package of a user, unless it was moved there from an
 * organization.
 */
static bool wrong_owner(const struct request *rq, const struct authorization *found)
{
	return request_param_maybe(rq, "org") != NULL && found->moved_to[0] == '\0' &&
	       found->namespace_kind != ACCOUNT_ORGANIZATION;
}

/* Blobs of a push that has not finished are no package yet for REST. */
static bool only_uploads(const struct route_access *access, const struct authorization *found)
{
	return !access->deleted_package && found->permissions.package_exists &&
	       !found->permissions.published;
}

static bool rest_finds(const struct request *rq, const struct package_check *c)
{
	return !wrong_owner(rq, &c->found) && !only_uploads(c->access, &c->found);
}

/* What is not gets 401, as what is private: nobody learns without an account what exists. */
static bool is_public(const struct request *rq, const struct package_check *c)
{
	return rest_finds(rq, c) && access_decide(&c->found.permissions, c->access->action,
						  false) == VERDICT_ALLOWED;
}

static int await_rest(struct request *rq, struct package_check *c)
{
	int status = await_rest_name(rq, c->presented);

	if (status != 0)
		return status;
	if (c->presented->scoped) /* our bearer tokens are for /v2 */
		return auth_refuse_401(rq, c->access, false);
	return 0;
}

static int await_recover_blobs(struct request *rq, struct package_check *c)
{
	static const struct presented_credential nobody;
	int rc = await_auth_cached_lookup(rq, c);

	if (rc == 0 && !auth_caller_valid(&c->found.caller) &&
	    auth_ignores_ended_session(rq, c->access)) {
		c->presented = &nobody;
		rc = await_auth_cached_lookup(rq, c);
	}
	if (rc < 0)
		return reply_failure(rq, rc, "looking up the caller's permissions");
	rc = await_request_mode(rq, c->found.caller.mode);
	if (rc != 0)
		return rc;
	if (!auth_caller_valid(&c->found.caller))
		return auth_refuse_invalid(rq, c->access, c->found.caller.state);
	return auth_set_caller(rq, &c->found.caller);
}

int await_auth_package(struct request *rq, const struct route_access *access,
		       const struct presented_credential *p)
{
	struct package_check c = {.access = access, .presented = p};
	bool rest = rq->api_kind == API_REST;
	unsigned actions = 0;
	int rc = rest ? await_rest(rq, &c) : 0;

	if (rc == 0)
		rc = await_recover_blobs(rq, &c);
	if (rc == 0)
		rc = await_token_scope(rq, &c, &actions);
	if (rc != 0)
		return rc;
	if (rest && rq->caller == NULL && !(is_public(rq, &c) && auth_set_anonymous(rq)))
		return auth_refuse_401(rq, access, false);
	if (rest && !rest_finds(rq, &c))
		return reply_package_not_found(rq);
	rq->permissions = c.found.permissions;
	rq->permissions.scopes |= rq->lent_scopes;
	if (p->scoped)
		auth_limit_scopes(&rq->permissions, actions);
	rq->namespace_id = c.found.namespace_id;
	rq->package_id = c.found.package_id;
	rq->remote_id = c.found.cache.remote_id;
	rq->upload = c.found.upload.gen != 0 ? note_upload(rq, &c.found.upload) : NULL;
	c.explanation = await_missing_package_message(rq);
	return decide(rq, &c);
}
