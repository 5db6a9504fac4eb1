/*
 * Changes of accounts: names, rules, suspending, deleting.
 *
 * Each call is one transaction with its audit row. It locks the rows and checks
 * again whether the actor may do this: ERR_DENIED if not. ERR_NOT_FOUND: there is no such
 * account of that kind. Result codes common to all functions: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/accounts/accounts.h"

/* `changes`: see profile_edit() in identity/accounts.sql. The caller checks lengths.
 * EMAIL_TAKEN. */
int await_profile_set(struct metadb *db, const struct actor *who, int64_t account,
		      const json_t *changes) MUST_CHECK;

/*
 * Renames a user or organization. The login must be folded, valid and not reserved; the old one
 * leads to the account from then on. ERR_CONFLICT: the new login belongs or leads to another
 * account, or did so once while it had public packages.
 */
int await_account_rename(struct metadb *db, const struct actor *who, int64_t account,
			 const char *login) MUST_CHECK;
/* The same, and sets a verified email address ("": none) in the same transaction. NULL keeps a
 * value. Also returns EMAIL_TAKEN. */
int await_user_rename(struct metadb *db, const struct actor *who, int64_t user,
		      const char *login, const char *email) MUST_CHECK;
/* Returns 1 if the login belonged to a deleted account that had public packages, or 0. */
int await_login_retired(struct metadb *db, const char *login) MUST_CHECK;
/* The row of login_release() in identity/accounts.sql. */
int await_login_release(struct metadb *db, struct arena *a, const struct actor *who,
			const char *login, json_t **out) MUST_CHECK;

/* For site admins, who cannot do it to themselves: ERR_DENIED. It takes effect at the next
 * request. `why` may be NULL. */
int await_user_suspend(struct metadb *db, const struct actor *who, int64_t user, bool suspended,
		       const char *why) MUST_CHECK;
/* For site admins; nobody removes the role from themselves. */
int await_site_admin_set(struct metadb *db, const struct actor *who, int64_t user,
			 bool wanted) MUST_CHECK;

/*
 * Deletes the account with its packages (as await_package_delete() does), tokens, memberships,
 * teams and grants. A site admin cannot delete their own account: ERR_DENIED. ERR_CONFLICT: an
 * organization would be left without an owner, *sole (in the arena) is its login.
 */
int await_user_delete(struct metadb *db, struct arena *a, const struct actor *who, int64_t user,
		      bool force, const char **sole) MUST_CHECK;
int await_organization_delete(struct metadb *db, const struct actor *who, int64_t organization,
			      bool force) MUST_CHECK;

/* `changes`: see organization_edit() in identity/organizations.sql. ERR_CONFLICT: the
 * default visibility is not one of those that are allowed. ERR_SYNTAX: a maximum age without
 * single sign-on. */
int await_organization_set(struct metadb *db, const struct actor *who, int64_t organization,
			   const json_t *changes) MUST_CHECK;

/* With `direct`, a removal leaves what mappings give. ERR_NOT_FOUND; ERR_DENIED. */
int await_auditor_set(struct metadb *db, const struct actor *who, int64_t user, bool wanted,
		      bool direct) MUST_CHECK;
