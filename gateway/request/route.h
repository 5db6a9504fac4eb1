/*
 * Which handler serves a path, and who may call it.
 *
 * A pattern is split at slashes. `{word}` matches one segment; `{name}` (this word only, once a
 * pattern) matches one or more, because repository names may contain slashes: what follows it
 * is matched from the right end of the path. So does {package_name}, where no pattern fits
 * otherwise: some proxies decode the slashes in it. A pattern that ends in a slash matches with
 * and without it; all others match exactly. The first row whose pattern fits decides; rows of
 * the same pattern stand together and differ in methods: none with this method is 405, no
 * pattern at all is 404. Pure, except route_path_…(), which run on the loop thread only.
 */
#pragma once

#include <stddef.h>

#include "gateway/http/head.h"
#include "gateway/http/uri.h"
#include "proto/model/access.h"

struct request;

/*
 * What the caller must be before the handler is called: await_request_authorize() checks it
 * (gateway/auth/auth.h).
 */
enum need {
	NEED_NOTHING, /* the handler looks at credentials itself, if at all */
	NEED_VALID,   /* anonymous is fine, an invalid credential is not */
	NEED_CALLER,  /* a valid credential */
	NEED_SITE_ADMIN,
	NEED_ORG_ADMIN,	 /* of the organization in {org} */
	NEED_ORG_MEMBER, /* likewise */
	/*
	 * `action` on the package rq->repo. Its name comes from {name}; under /api/v3 from
	 * {org} or {username} (without either: the caller) and {package_name}, whose
	 * {package_type}, if any, must be container or docker.
	 */
	NEED_PACKAGE,
	NEED_REPOSITORY, /* `repository_role` on the source repository {owner}/{repo} */
	NEED_SCANNER,	 /* the token of a scanner, which no other route accepts */
};

struct route_access {
	enum need need;

	/* With NEED_REPOSITORY, and with NEED_ORG_MEMBER in addition to it: the role on the
	 * source repository, which becomes rq->repository. READ: public ones are open to
	 * anybody. */
	enum repository_role repository_role;
	/* With NEED_CALLER, NEED_ORG_MEMBER and NEED_ORG_ADMIN: scopes that the credential must
	 * have, instead of the usual ones. */
	unsigned scopes;
	bool catalog; /* a bearer token must be for the catalog (scope registry:catalog:*) */
	/* Tokens that act for a source repository, as those of workflows, may do it as well. */
	bool allow_repository_tokens;

	/* With NEED_PACKAGE. */
	enum action action;
	bool creates;	     /* the action may create the package */
	bool upload_session; /* the upload {session} is looked up as well: rq->upload */
	bool allow_mount;    /* `from` in the query may name a second package, to be read */
	/* The rights may come from a cache: the handler's change checks that they still hold
	 * (gateway/auth/auth_cached.h). */
	bool allow_cached_auth;
	/* No 404 for a package that does not exist and that the caller could create: the
	 * handler gets package_id 0. */
	bool allow_missing;
	/* Before a push, clients ask by HEAD whether a blob must be sent. A caller who may not
	 * know gets 404 instead of 403: then the client sends the blob, and shows what it is
	 * refused with. */
	bool deny_head_as_missing;
	bool deleted_package;	/* the package is deleted; the handler checks the role on it */
	bool allow_site_admins; /* whatever their role on the package */

	/* All methods but GET and HEAD change something, unless a row says otherwise: that
	 * counts in read-only mode. */
	bool changes_nothing;
	bool changes;
	bool allow_in_any_mode; /* it is how a site admin ends a mode (metadb/core/modes.h) */

	/* With NEED_VALID: a credential that is none, or not any more, counts as none. */
	bool allow_invalid;
	/* Under /api/v3: what everybody may read is read without an account as well, unless
	 * gateway.public_reads is off. The caller is then one with the account 0. */
	bool allow_anonymous;

	/* What the rate limits do not count. */
	bool free_when_anonymous;
	bool free_when_authenticated;
};

/*
 * The configuration is what `packhouse apply` and `packhouse export` manage. The first two
 * flags grant access: the scopes read:config and read:site_config allow exactly the requests
 * that read the configuration, or try to change it in POST /api/v3/dry-runs.
 */
enum route_flag {
	/* The handler must not change data, return image contents or test a guessed secret. */
	READS_CONFIG = 1 << 0,
	/* The handler must change only the database, and must not send a request, fill a cache
	 * of the worker or call await_pg_begin() in a sandbox. */
	CHANGES_CONFIG = 1 << 1,
	/* Also served below /api/v3/dry-run/, where each write is rolled back at once. The
	 * handler must change only the database, and must not depend on its earlier writes. */
	HAS_DRY_RUN = 1 << 2,
	/* Auditors may GET it for any owner, whatever the row's access requires. The handler
	 * must show them no secret and no image content; see auth_reads_site(). */
	AUDITORS = 1 << 3,
	/* The change is not administrative: it concerns only images or the operation of the
	 * site, and may be frequent or long. It locks no account; see auth_guard_changes(). */
	UNGUARDED = 1 << 4,
	/* A long change of images. Its guard locks nothing, but stops it after a revocation. */
	UNLOCKED = 1 << 5,
	/* The probe requests it (gateway/probe/README.md). */
	PROBED = 1 << 6,
	/* The change is short, and only takes access away. It preempts other changes of its
	 * accounts (metadb/README.md). */
	REVOKES = 1 << 7,
	/* Also served below /api/v3/effect/, in a sandbox. The handler must meet the conditions
	 * of CHANGES_CONFIG. What it changes must be among the facts of effect_facts.sql, or
	 * the effect would wrongly be empty. */
	HAS_EFFECT = 1 << 8,
	/* Its JSON body may have twice the usual size. */
	LARGE_BODY = 1 << 9,
};

struct route {
	unsigned methods; /* METHOD_… bits; where GET changes nothing, HEAD is known, too */
	const char *pattern;
	struct route_access access;
	/* Runs in the request's task and may await. Returns the status of its answer: what the
	 * functions of gateway/request/reply.h return. */
	int (*handler)(struct request *rq);
	unsigned flags; /* enum route_flag */
};

#define ROUTE_PARAMS_MAX 6

struct route_param {
	struct slice name; /* as in the pattern, without braces */
	const char *value; /* decoded */
};

struct route_match {
	const struct route *route; /* NULL: 404, or 405 when `allowed` is not 0 */
	unsigned allowed;	   /* methods that the path knows */
	bool name_joined;	   /* {package_name} consists of several path segments */
	unsigned count;
	struct route_param param[ROUTE_PARAMS_MAX];
};

/* The rows end with one whose pattern is NULL. */
void route_find(const struct route *rows, struct arena *a, enum method method,
		const struct uri_path *path, struct route_match *out);

/*
 * Does a request of this method change anything? All but GET and HEAD do, unless the row says
 * otherwise: read-only mode stops these.
 */
bool route_changes(const struct route *r, enum method method);

/*
 * The scopes that the credential must have, all of them. Without that of a source repository:
 * reading a public one needs none.
 */
unsigned route_scopes(const struct route_access *access);

/*
 * Escapes a package name as one path segment. A slash becomes %2F, as on GitHub. If a proxy
 * that decodes paths could turn the result into another route, it becomes %252F instead:
 * team/policy is also the path of the pull policy of the package "team".
 */
const char *route_path_package(struct arena *a, const char *name);
/* Replaces each {parameter} of a pattern, or of a part of one, with the request's value. */
const char *route_path_expand(struct request *rq, const char *pattern);

/* Every route of the gateway, in gateway/dispatch/route_table.c. */
extern const struct route route_table[];
