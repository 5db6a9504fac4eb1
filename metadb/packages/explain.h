/*
 * Why a person or a token has a role on a package: the answer of the functions that decide
 * (identity/rights.sql), and all grants that lead to it, each with its role. Result
 * codes: metadb/core/metadb.h; texts live in the arena.
 */
#pragma once

#include "metadb/accounts/accounts.h"
#include "metadb/packages/package_access.h"
#include "metadb/registry/lookups.h"

enum reason_kind {
	REASON_OWNER = 1, /* owns the namespace: it is theirs, or they are an owner of the
			     organization */
	REASON_GRANT,	  /* a direct grant */
	REASON_TEAM, /* `through` is the team with the grant; `team` the person's own one, which
			may be below it */
	REASON_REPOSITORY,	/* this and the next: through the repository, while access is
				   inherited */
	REASON_REPOSITORY_TEAM, /* teams as above */
	REASON_BASE,		/* the base role of the organization's members */
};

struct reason {
	enum reason_kind kind;
	enum role role;		     /* on the package */
	const char *through;	     /* slug, or "" */
	const char *team;	     /* slug, or "" */
	const char *repository_role; /* "maintain", …; "" */
	const char *pattern;	     /* of a role on all matching packages, or "" */
	bool effective; /* false: a grant to a non-member, on a package that is not public */
};

/* Everything that decides about a person's access to a package. */
struct explanation {
	struct account account;
	struct account namespace;
	const char *package; /* its name */
	enum visibility visibility;
	bool inherits;
	const char *repository; /* OWNER/NAME that it is linked to, "(hidden)" or "" */
	const char *inactive;	/* the reason of account_state(); "" if the account is active */
	bool insider; /* it is a user's package, or the person belongs to the organization */
	bool sso_required;   /* by the namespace */
	bool foreign_robot;  /* the account is a robot of another organization */
	const char *creator; /* of a push rule; "" if the viewer may not know it */
	enum role role;	     /* as decided by grants; visibility may allow more */
	size_t count;
	struct reason *reason; /* the highest role first */
};

/* ERR_NOT_FOUND: no such package or account. login: folded. */
int await_explain_person(struct metadb *db, struct arena *a, int64_t package_id,
			 const char *login, struct package_viewer viewer,
			 struct explanation *out) MUST_CHECK;

/* What an entry of the list of effective access is about, in the order of the list. */
enum access_holder {
	HOLDER_SITE_ADMIN = 1,
	HOLDER_AUDITOR,
	HOLDER_PATTERN,	 /* the role of a team or robot on a pattern */
	HOLDER_EVERYONE, /* those whom the visibility admits */
	HOLDER_TEAM,
	HOLDER_WORKFLOW,
	HOLDER_CODESPACE,
	HOLDER_ACCOUNT,
	HOLDER_OWNERS, /* this and the next: of an organization, in the compact form */
	HOLDER_MEMBERS,
	HOLDER_PUSH_RULE,
};

struct access_query {
	struct package_viewer viewer;
	int64_t namespace_id, package_id; /* 0: all */
	const char *package;		  /* NAME, or OWNER/NAME without a namespace; or NULL */
	const char *filter;		  /* "user", "robot", "team", "repository" or NULL */
	const char *name;		  /* the filter's value, folded */
	int64_t after_namespace, after_key;
	const char *after_name;
	int32_t limit;
	bool compact, push_rules;
};

/*
 * Reads a page of access_page() (identity/effective_access.sql). If a filter names
 * nothing, it returns ERR_NOT_FOUND and sets *unknown to the filter's name.
 */
int await_effective_access(struct metadb *db, struct arena *a, const struct access_query *q,
			   json_t **rows, const char **unknown) MUST_CHECK;
/* Reads one of those rows. */
struct explanation explanation_of(struct arena *a, const json_t *row);

struct token_explanation {
	const json_t *row; /* the response's `token` */
	enum caller_state state;
	const char *repository;		/* OWNER/NAME that it acts for; "" */
	struct permissions permissions; /* as for any request with it */
};

/* Who may ask about a token: its account; owners of the namespace, if it belongs to their
 * people, robots or repositories; site admins. For others it does not exist (ERR_NOT_FOUND). */
struct token_asker {
	int64_t account_id;
	bool site_admin;
};
int await_explain_token(struct metadb *db, struct arena *a, int64_t package_id,
			int64_t token_id, struct token_asker asker,
			struct token_explanation *out) MUST_CHECK;
