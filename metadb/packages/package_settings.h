/*
 * Changes of a package's settings: access, visibility, linked repository, name. The caller has
 * checked that the actor is an admin of the package.
 *
 * Each is one call of a function of identity/package_access.sql, package_links.sql and
 * packages.sql, which locks the package's row and
 * writes its audit row. The answer is 0 when it is done or was so before; an enum
 * settings_refusal (> 0); ERR_NOT_FOUND when the package is gone; otherwise the codes of
 * metadb/core/metadb.h. The caller folds logins, slugs and names (login_fold()); names of
 * repositories are matched in any case.
 */
#pragma once

#include <jansson.h>

#include "metadb/core/metadb.h"
#include "proto/model/access.h"

enum settings_refusal {
	SETTINGS_INHERITS = 1, /* the package inherits access: it has no grants of its own */
	SETTINGS_UNKNOWN,   /* no such account, team, repository or grant, or the actor may not
			       know of it */
	SETTINGS_OUTSIDER,  /* no member of the organization, whose package is not public */
	SETTINGS_NO_TEAMS,  /* a user's package */
	SETTINGS_UNLINKED,  /* there is no repository to inherit from, or to unlink */
	SETTINGS_ELSEWHERE, /* the repository belongs to another namespace */
	SETTINGS_POLICY,    /* the organization does not allow that visibility */
	SETTINGS_NO_INTERNAL, /* a user's package */
	SETTINGS_OWNERS_ONLY, /* only an owner can make a public package private */
	SETTINGS_NO_WRITER,   /* the actor may not write to the repository */
	SETTINGS_TAKEN,	      /* there is a package of that name */
	SETTINGS_ALIAS,	      /* the name leads to another package, as its former name */
	SETTINGS_NO_CREATOR,  /* the actor may not make packages there */
	SETTINGS_CACHE,	      /* the package or the new namespace belongs to a cache */
	SETTINGS_GUARDED,     /* only an owner can move it out of the owner's pull policy */
	SETTINGS_PATTERN, /* crossing the pattern of a role requires the permission to create */
	SETTINGS_BLOCKED, /* a transfer would release an image that the owner blocks */
	SETTINGS_REFUSALS
};

/* Sets a direct grant; ROLE_NONE removes it. Teams must be the organization's. */
int await_package_grant_set(struct metadb *db, const struct actor *who, int64_t package_id,
			    const char *login, enum role role) MUST_CHECK;
int await_package_team_set(struct metadb *db, const struct actor *who, int64_t package_id,
			   const char *slug, enum role role) MUST_CHECK;
/*
 * On: people and teams have the roles of the linked repository, and their own grants are
 * deleted. Off: the actor becomes the only direct admin.
 */
int await_package_inherit_set(struct metadb *db, const struct actor *who, int64_t package_id,
			      bool on) MUST_CHECK;

/* The role of a repository's workflows (ROLE_NONE: no access), and read access for its
 * codespaces. */
int await_package_actions_set(struct metadb *db, const struct actor *who, int64_t package_id,
			      const char *owner, const char *repository,
			      enum role role) MUST_CHECK;
int await_package_codespace_set(struct metadb *db, const struct actor *who, int64_t package_id,
				const char *owner, const char *repository, bool on) MUST_CHECK;

/* Sets its own readme ("": none), unless `expected` is given and differs from the current one.
 * Returns 1 if it was set, and 0 if not. */
int await_package_readme_set(struct metadb *db, const struct actor *who, int64_t package_id,
			     const char *text, const char *expected) MUST_CHECK;

int await_package_visibility_set(struct metadb *db, const struct actor *who, int64_t package_id,
				 enum visibility visibility) MUST_CHECK;
/* Applies the members `repository` and `inherits`, and `visibility` unless it is negative. */
int await_package_update(struct metadb *db, const struct actor *who, int64_t package_id,
			 int visibility, const json_t *changes) MUST_CHECK;

/*
 * What restricts a person who is an admin of the package. The row has:
 *
 *   refusals     An array by enum visibility: the enum settings_refusal of that change, or 0.
 *   owner        The person owns the namespace.
 *   popular      The version, or the package if `version` is 0, is protected (downloads.h).
 *   last_tagged  No other version has a tag.
 */
int await_package_limits(struct metadb *db, struct arena *a, int64_t package_id,
			 int64_t version, int64_t person, json_t **out) MUST_CHECK;
/*
 * Links the package to a repository, whose workflows get the role admin; a link to another one
 * ends. Access is not inherited until await_package_inherit_set(), and no longer when the link
 * ends.
 */
int await_package_link(struct metadb *db, const struct actor *who, int64_t package_id,
		       const char *owner, const char *repository) MUST_CHECK;
int await_package_unlink(struct metadb *db, const struct actor *who,
			 int64_t package_id) MUST_CHECK;

/* Renames the package; `name` is the part after the namespace and must be valid. The old name
 * leads to it from then on. */
int await_package_rename(struct metadb *db, const struct actor *who, int64_t package_id,
			 const char *name) MUST_CHECK;
/* Moves the package into the namespace of that account. Its link ends, and so do grants that
 * are not possible there. */
int await_package_transfer(struct metadb *db, const struct actor *who, int64_t package_id,
			   const char *login) MUST_CHECK;
/* The blocked digest that caused SETTINGS_BLOCKED; ERR_NOT_FOUND if the block has been lifted.
 */
int await_package_transfer_block(struct metadb *db, struct arena *a, int64_t package_id,
				 const char *login, const char **digest) MUST_CHECK;
/*
 * Frees a former name: 0 or ERR_NOT_FOUND. package_id: the package that it must lead to, for an
 * admin of the package; 0 for an owner of the namespace.
 */
int await_package_alias_end(struct metadb *db, const struct actor *who, int64_t namespace_id,
			    const char *name, int64_t package_id) MUST_CHECK;
