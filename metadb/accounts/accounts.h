/*
 * Users and organizations. Logins are lower case and unique among all accounts; ids are never
 * reused.
 *
 * Logins given here must be folded (login_fold) and, for new accounts, valid and not reserved
 * (login_valid, login_reserved); the database checks that again. Texts returned live in the
 * arena. Result codes common to all functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "proto/model/access.h"

enum account_kind { ACCOUNT_USER = 1, ACCOUNT_ORGANIZATION = 2, ACCOUNT_ROBOT = 3 };
enum membership { MEMBERSHIP_NONE = 0, MEMBERSHIP_MEMBER = 1, MEMBERSHIP_OWNER = 2 };

/* An organization's rules for its members and packages; unused for users. */
struct organization_rules {
	int base_role; /* role of members on its repositories, as repository_grant.role: 0, 1,
			  3, 5 */
	bool members_create;   /* may members create packages? Otherwise only owners */
	unsigned visibilities; /* allowed for packages: bits 1 << enum visibility */
	enum visibility default_visibility;
	bool default_inherits; /* a package that is linked when it is published inherits access
				*/
	bool sso_required;
};

struct account {
	int64_t id;
	enum account_kind kind;
	const char *login;
	const char *name;	 /* profile name, "" when there is none */
	const char *email;	 /* "" when there is none */
	const char *description; /* "" when there is none */
	bool site_admin;
	int64_t suspended_at; /* 0: not */
	int64_t created_at;
	int64_t updated_at;
	const char *kept; /* schema/tables/accounts.sql: a JSON object, "" or NULL for none */
	struct organization_rules rules;
};

/* An account as one column, for the formats `user` and `account` of gateway/api/object.h. The
 * argument is the table's alias. */
#define USER_FIELDS(a) a ".id, " a ".kind, " a ".login, " a ".site_admin"
#define USER_ROW(a)    "ROW(" USER_FIELDS(a) ")"
#define ACCOUNT_ROW(a) "ROW(" USER_FIELDS(a) ", " a ".description)"

/* An account that is not deleted; ERR_NOT_FOUND. */
int await_account_by_login(struct metadb *db, struct arena *a, const char *login,
			   struct account *out) MUST_CHECK;
int await_account_by_id(struct metadb *db, struct arena *a, int64_t id,
			struct account *out) MUST_CHECK;

/* ERR_CONFLICT: the login is taken by another account of any kind. email and name may be
 * NULL. */
int await_user_create(struct metadb *db, struct arena *a, const struct actor *who,
		      const char *login, const char *email, const char *name,
		      struct account *out) MUST_CHECK;
struct user_new {
	const char *login, *email, *name;
	bool suspended;
};
/* The same; EMAIL_TAKEN: another user has that address. */
#define EMAIL_TAKEN 1
int await_user_make(struct metadb *db, struct arena *a, const struct actor *who,
		    const struct user_new *wanted, struct account *out) MUST_CHECK;
/*
 * `admin_login` becomes its first owner: ERR_NOT_FOUND when there is no such active user.
 * ERR_CONFLICT when the login is taken. name may be NULL.
 */
int await_organization_create(struct metadb *db, struct arena *a, const struct actor *who,
			      const char *login, const char *name, const char *admin_login,
			      struct account *out) MUST_CHECK;
/* Makes the user if missing, and a site admin in any case; ERR_CONFLICT: it is an organization.
 */
int await_site_admin_ensure(struct metadb *db, struct arena *a, const char *login,
			    struct account *out) MUST_CHECK;

/*
 * Sets the role of a user in an organization; MEMBERSHIP_NONE ends the membership, and with it
 * the user's teams and grants on repositories and packages there. ERR_NOT_FOUND: no such
 * organization or user; ERR_CONFLICT: it would be left without an owner; ERR_DENIED: the actor
 * is neither an owner (any more) nor leaving.
 */
int await_membership_set(struct metadb *db, const struct actor *who, int64_t organization,
			 int64_t user, enum membership role) MUST_CHECK;
/*
 * A member becomes an outside collaborator and keeps the roles on the organization's
 * repositories, also those that came through teams. ERR_NOT_FOUND: no such member; ERR_CONFLICT
 * and ERR_DENIED as above, but nobody does it for themselves.
 */
int await_outside_collaborator_convert(struct metadb *db, const struct actor *who,
				       int64_t organization, int64_t user) MUST_CHECK;
/* Takes away all roles on the organization's repositories. ERR_NOT_FOUND: there are none;
 * ERR_CONFLICT: the user is a member. */
int await_outside_collaborator_remove(struct metadb *db, const struct actor *who,
				      int64_t organization, int64_t user) MUST_CHECK;
/* MEMBERSHIP_NONE is an answer, not an error. */
int await_membership_get(struct metadb *db, int64_t organization, int64_t user,
			 enum membership *out) MUST_CHECK;
