/*
 * Roles, visibility, scopes and actions, and what each action needs. Pure functions; any
 * thread.
 *
 * A caller may do what both their role (or the package's visibility) and the scopes of their
 * credential allow. A valid credential never allows less than no credential.
 */
#pragma once

#include <stddef.h>

#include "proto/base/err.h"

enum role { ROLE_NONE, ROLE_READ, ROLE_WRITE, ROLE_ADMIN };
/* Role in a source repository, from which packages may inherit access. */
enum repository_role {
	REPOSITORY_NONE,
	REPOSITORY_READ,
	REPOSITORY_TRIAGE,
	REPOSITORY_WRITE,
	REPOSITORY_MAINTAIN,
	REPOSITORY_ADMIN
};
enum visibility { VISIBILITY_PRIVATE, VISIBILITY_INTERNAL, VISIBILITY_PUBLIC };

/*
 * Scopes of a credential as bits: GitHub's, and SITE_ADMIN. admin implies write, write implies
 * read. WORKFLOW and GIST allow nothing here; they exist because clients of GitHub request
 * them.
 */
enum scope {
	SCOPE_READ_PACKAGES = 1 << 0,
	SCOPE_WRITE_PACKAGES = 1 << 1,
	SCOPE_DELETE_PACKAGES = 1 << 2,
	SCOPE_SITE_ADMIN = 1 << 3,
	SCOPE_READ_ORG = 1 << 4,
	SCOPE_ADMIN_ORG = 1 << 5,
	SCOPE_READ_USER = 1 << 6,
	SCOPE_REPO = 1 << 7,
	SCOPE_USER = 1 << 8, /* the person's own profile and credentials */
	SCOPE_USER_EMAIL = 1 << 9,
	SCOPE_WRITE_ORG = 1 << 10,
	SCOPE_WORKFLOW = 1 << 11,
	SCOPE_GIST = 1 << 12,
	SCOPE_READ_AUDIT_LOG = 1 << 13,
	SCOPE_READ_CONFIG = 1 << 14,
	SCOPE_READ_SITE_CONFIG = 1 << 15,
};

/* A token with one of these changes nothing. */
#define SCOPES_READ_ONLY (SCOPE_READ_CONFIG | SCOPE_READ_SITE_CONFIG)
/* The scopes that are needed to read what read:config reads. */
#define SCOPES_CONFIG (SCOPE_ADMIN_ORG | SCOPE_REPO | SCOPE_WRITE_PACKAGES)

enum action { ACTION_PULL, ACTION_PUSH, ACTION_DELETE, ACTION_RESTORE, ACTION_SETTINGS };

/* Why a valid token does not count for a package: it allows only what anonymous callers may
 * do. */
enum token_restriction {
	RESTRICTION_NONE,
	RESTRICTION_LIMITS, /* it is limited to other namespaces or packages */
	RESTRICTION_SSO, /* not authorized for an organization that requires single sign-on */
	RESTRICTION_SIGN_IN,  /* the user must sign in to that organization again */
	RESTRICTION_LIFETIME, /* older than the organization's maximum token lifetime */
};

/* What the caller is allowed for one package, as looked up in PostgreSQL. */
struct permissions {
	bool package_exists; /* a row, published or not */
	bool published;	     /* has had a manifest: visible to readers */
	enum visibility visibility;
	enum role role;	 /* by grants or ownership; ROLE_NONE for anonymous callers */
	bool may_create; /* may create a package of this name in the namespace */
	bool signed_in;	 /* any active account of this instance */
	enum token_restriction restriction; /* then role and may_create are nothing */
	unsigned scopes;		    /* of the credential; 0 for anonymous */
};

enum verdict {
	VERDICT_ALLOWED,
	VERDICT_UNAUTHENTICATED, /* anonymous: challenge */
	VERDICT_ABSENT,		 /* the caller could read or create it, but it does not exist */
	VERDICT_DENIED,		 /* the caller may neither read nor create it */
	VERDICT_FORBIDDEN,	 /* readable, but this action needs more */
	VERDICT_SCOPE,		 /* the role suffices, the scopes of the credential do not */
};

/* The role and scopes (any missing bit refuses) that an action needs. */
enum role action_role(enum action a);
unsigned action_scopes(enum action a);
/* Decide about an action on a package; creates: the action may create the package. */
enum verdict access_decide(const struct permissions *s, enum action a, bool creates);

/* "read", "write", "admin" and "private", "internal", "public"; ERR_SYNTAX for others. */
const char *role_name(enum role r);
int role_parse(const char *text, enum role *out) MUST_CHECK;
const char *visibility_name(enum visibility v);
int visibility_parse(const char *text, enum visibility *out) MUST_CHECK;

/*
 * "read", "triage", "write", "maintain", "admin", and for a permission also GitHub's older
 * words "pull" and "push"; ERR_SYNTAX for others. "none" is only told.
 */
const char *repository_role_name(enum repository_role r);
int repository_role_parse(const char *text, enum repository_role *out) MUST_CHECK;
/* "pull", "triage", "push", "maintain", "admin"; "none". */
const char *repository_permission_name(enum repository_role r);

/* Size of a buffer for the names of all scopes. */
#define SCOPE_NAMES_MAX 256

/* Scope names as GitHub writes them: "read:packages", …; "site_admin". */
int scope_parse(const char *text, size_t len, unsigned *bit) MUST_CHECK;
/* Names of all bits, comma-separated, into buf; returns buf. Implied bits are not repeated. */
char *scope_names(unsigned scopes, char *buf, size_t size);
/* Names of all scopes that include what is needed; if no single one does, the needed ones. */
char *scope_choices(unsigned needed, char *buf, size_t size);
/* The scopes and all that they imply (write:packages implies read:packages). */
unsigned scope_closure(unsigned scopes);
