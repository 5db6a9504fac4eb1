/*
 * Users and organizations. Logins are lower case and unique among all accounts; ids are never
 * reused.
 *
 * Logins given here must be folded (login_fold) and, for new accounts, valid for their kind
 * (proto/model/name.h); the database checks the syntax again. Texts returned live in the
 * arena. Result codes common to all functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/query.h"
#include "proto/model/access.h"

enum account_kind { ACCOUNT_USER = 1, ACCOUNT_ORGANIZATION = 2, ACCOUNT_ROBOT = 3 };
enum membership { MEMBERSHIP_NONE = 0, MEMBERSHIP_MEMBER = 1, MEMBERSHIP_OWNER = 2 };

/* What code decides on. The fields that are only shown are in `row`. */
struct account {
	int64_t id;
	enum account_kind kind;
	const char *login;
	bool site_admin;
	const char *description; /* NULL in USER_ROW() */
	/* The rest is set only by the lookups below. */
	int base_role; /* role of members on its repositories, as repository_grant.role: 0, 1,
			  3, 5 */
	bool sso_required, suspended;
	const json_t *row; /* ACCOUNT_COLUMNS */
};

/* An account as one column, for the formats `user` and `account` of gateway/api/object.h. The
 * argument is the table's alias. */
#define USER_FIELDS(a) a ".id, " a ".kind, " a ".login, " a ".site_admin"
#define USER_ROW(a)    "ROW(" USER_FIELDS(a) ")"
#define ACCOUNT_ROW(a) "ROW(" USER_FIELDS(a) ", " a ".description)"

/* Reads either of them. */
struct account account_of(const json_t *value);

/* The full form of `account a`; gateway/api/accounts/account_json.c selects what a caller sees.
 */
#define ACCOUNT_COLUMNS                                                              \
	ACCOUNT_ROW("a")                                                             \
	" AS \":account\", nullif(a.name, '') AS name, "                             \
	"nullif(a.email, '') AS email, a.created_at, a.updated_at, a.suspended_at, " \
	"a.site_admin AND EXISTS (SELECT FROM mapped_admin d "                       \
	"WHERE d.account_id = a.id OFFSET 0) AS _mapped, "                           \
	"a.auditor AS _auditor, a.auditor_mapped AS _auditor_mapped, "               \
	"a.base_role AS \"rules.default_repository_permission:role_name\", "         \
	"a.creators <> 0 AS \"rules.members_can_create_packages\", "                 \
	"a.visibilities AS \"rules.package_visibilities:visibilities\", "            \
	"a.default_visibility AS \"rules.default_package_visibility:visibility\", "  \
	"a.default_inherits AS \"rules.packages_inherit_access_default\", "          \
	"a.max_sign_in_age AS \"rules.max_sign_in_age\", "                           \
	"a.max_token_lifetime AS \"rules.max_token_lifetime\", "                     \
	"a.sso_required AS \"rules.sso_required\", a.kept AS _kept"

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
