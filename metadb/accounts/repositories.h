/*
 * Records of source repositories, which live elsewhere: an owner, a name, and the address of
 * the source.
 *
 * Packages are linked to them and may inherit the roles of people and teams on them. Names keep
 * their case and are found in any. Texts returned live in the arena; texts given must be valid
 * UTF-8 within the bounds below, which the caller checks. Result codes common to all functions:
 * metadb/core/metadb.h; ERR_NOT_FOUND: the repository does not exist (any more).
 */
#pragma once

#include "metadb/accounts/accounts.h"
#include "metadb/core/query.h"
#include "proto/model/access.h"

#define REPOSITORY_DESCRIPTION_MAX 1024 /* bytes, as all of these */
#define REPOSITORY_HOMEPAGE_MAX	   1024
#define REPOSITORY_README_MAX	   (512 * 1024)

/* Why a change was refused: the answers of the functions of identity/repositories.sql.
 */
enum repository_refusal {
	REPOSITORY_DONE,
	REPOSITORY_NAME_TAKEN,
	REPOSITORY_SOURCE_TAKEN,    /* another repository has this source_url */
	REPOSITORY_USER_INTERNAL,   /* only organizations have internal repositories */
	REPOSITORY_OWNER_FOREIGN,   /* the actor may not have repositories there, or none with
				       this visibility */
	REPOSITORY_ACCOUNT_MISSING, /* no such user, organization or team */
	REPOSITORY_OWNED,	    /* the owner has every role already */
	REPOSITORY_TEAM_FOREIGN,    /* the team is another organization's */
};

/* What code decides on. The fields that are only shown are in `row`. */
struct repository {
	int64_t id;
	int64_t public_id;    /* what others know it by */
	struct account owner; /* USER_ROW() */
	const char *name;
	enum visibility visibility;
	const char *url;	   /* where the source is; "" when it is not known */
	enum repository_role role; /* of the person that was asked about */
	const json_t *row;	   /* REPOSITORY_COLUMNS */
};
/* Reads a row of the lists below. */
struct repository repository_of(const json_t *row);

/*
 * The range of a page. The total of a list is never too low; where it is too high, the last
 * pages are empty.
 */
struct list_part {
	int64_t offset;
	int64_t limit;
};
/* The total to show. found: rows of a query with limit + 1; at_most: upper bound for all
 * pages. */
int64_t list_total(const struct list_part *part, int64_t found, int64_t at_most);
/* For a page that was selected with limit + 1, and whose total is an upper bound: removes the
 * extra row and applies list_total(). */
void list_trim(const struct list_part *part, struct db_page *page);

/* The owner's login is folded, the name in any case. person: whose role is returned; 0:
 * none. */
int await_repository_find(struct metadb *db, struct arena *a, int64_t person, const char *owner,
			  const char *name, struct repository *out) MUST_CHECK;
/* The repository that an issuer's rule selects as owner/name, which may be a former name: see
 * identity/ci_logins.sql. `names` may be NULL. */
int await_repository_of_job(struct metadb *db, struct arena *a, const char *issuer,
			    const json_t *rule, const char *owner, const char *name,
			    const json_t *names, struct repository *out) MUST_CHECK;
/* "" when there is none. */
int await_repository_readme(struct metadb *db, struct arena *a, int64_t id,
			    const char **out) MUST_CHECK;

/* The numbers of an owner's repositories: `public` and `others`. */
int await_repository_counts(struct metadb *db, struct arena *a, int64_t owner,
			    json_t **row) MUST_CHECK;

/* How a person got the role on a repository. */
enum { AFFILIATION_OWNER = 1, AFFILIATION_COLLABORATOR = 2, AFFILIATION_MEMBER = 4 };
enum { AFFILIATION_AUDITOR = 8 }; /* all of one owner's repositories */
enum repository_order { ORDER_CREATED = 1, ORDER_UPDATED = 2, ORDER_NAME = 3 };

struct repository_filter {
	int64_t person;	       /* who asks */
	int64_t token;	       /* 0: without a token, or with one that has no limits */
	bool scoped;	       /* may the credential see more than public repositories? */
	int64_t owner;	       /* 0: those on which the person has a role */
	unsigned affiliations; /* with owner 0: bits of the enum */
	unsigned visibilities; /* bits 1 << enum visibility */
	enum repository_order order;
	bool descending;
};
int await_repository_list(struct metadb *db, struct arena *a, const struct repository_filter *f,
			  const struct list_part *part, struct db_page *out) MUST_CHECK;

/*
 * Those of that list whose name contains `part`, in any case, from its element *skip on. At
 * most REPOSITORY_SCAN_MAX are examined, so a page may be short or empty although more follow.
 * *skip moves to where the next page begins, 0: there is none.
 */
#define REPOSITORY_SCAN_MAX 1000
int await_repository_search(struct metadb *db, struct arena *a,
			    const struct repository_filter *f, const char *part, int64_t most,
			    json_t **rows, int64_t *skip) MUST_CHECK;

/* For the documents, see repository_add() and repository_edit() in
 * identity/repositories.sql. */
/* The next five answer enum repository_refusal, or a code < 0. id: that of the new
 * repository. */
int await_repository_create(struct metadb *db, const struct actor *who, int64_t owner,
			    const json_t *fields, int64_t *id) MUST_CHECK;
int await_repository_update(struct metadb *db, const struct actor *who, int64_t id,
			    const json_t *changes) MUST_CHECK;
/*
 * Transfers a repository to another owner, where the actor may have repositories; `name` may be
 * NULL. Its packages are unlinked; if they inherited access, the actor becomes their only
 * direct admin. Access of its workflows and codespaces ends, with their tokens, and so do the
 * roles of teams and robots.
 */
int await_repository_transfer(struct metadb *db, const struct actor *who, int64_t id,
			      const char *login, const char *name) MUST_CHECK;
/* Has the same effects on packages, workflows and codespaces. */
int await_repository_delete(struct metadb *db, const struct actor *who, int64_t id) MUST_CHECK;
