/*
 * packhouse-metadb sync: gives organizations the members, teams and repositories of a document,
 * from a file, an API or their forge. Shared by the files of this room.
 */
#pragma once

#include "metadb/accounts/organization_rows.h"
#include "metadb/core/metadb.h"
#include "metadb/forges/forge.h"
#include "metadb/forges/sync/wanted.h"

struct sync_options {
	const char *file;	  /* this or url */
	const char *url;	  /* of the API */
	const char *token_file;	  /* NULL: PACKHOUSE_SYNC_TOKEN, if any */
	const char *organization; /* NULL: all */
	const char *removals;	  /* of forges: how much may be taken away; NULL: a tenth */
	bool dry_run, prune, create_users;
	bool forges; /* of the operator's file, instead of url or file */
	bool export; /* prints what there is, as such a file */
	bool status; /* prints the result of the last forge syncs */
};

/* What becomes of a right or a thing. SYNC_MARK: it is as it should be, and from now on the
 * forge's; nobody is told. SYNC_WAIT: a skip that needs no attention. */
enum sync_kind {
	SYNC_ADD,
	SYNC_CHANGE,
	SYNC_LOWER,
	SYNC_REMOVE,
	SYNC_SKIP,
	SYNC_WAIT,
	SYNC_WARNING,
	SYNC_MARK
};

/* How much there is that the document decides about, and how much of it goes. */
struct sync_tally {
	size_t had, gone;
};

struct sync {
	struct outgoing *outgoing;
	struct metadb *db;
	const struct sync_options *options;
	/* With a forge only what it has given is taken away, and people are known otherwise. */
	const struct forge *forge; /* NULL: none */
	const struct actor *who;   /* NULL: the program itself */
	bool keeps;		   /* nothing is taken away */
	bool foreign;		   /* ids of teams and repositories here are another forge's */
	struct sync_tally members, grants, *tally; /* tally: the one that is counted in */
	json_t *lost;				   /* lines of what goes; NULL: nobody asks */
	json_t *waits;	  /* names and ids of people without an account; NULL: nobody asks */
	json_t *warnings; /* lines of SYNC_SKIP and SYNC_WARNING, as keys; may be NULL */
	/* organization_forge.user_names, as stored and as of this sync; NULL without a forge */
	json_t *old_names, *user_names;
	json_t *github_users; /* see await_forge_read(); may be NULL */
	void (*tell)(void *arg, enum sync_kind kind, const char *line); /* NULL: printed */
	void *tell_arg;
	struct arena *arena;
	struct wanted wanted;
	size_t added, changed, removed, skipped;
	/* Organizations to ask an API for. */
	const char **login;
	size_t logins;
	/* Logins without an account, each reported once. */
	const char **unknown;
	size_t unknowns;
	/* By logins that are still free: the name in the external system of the person who
	 * would get them. */
	json_t *external_names;
	json_t *email;	/* by login: addresses from the document */
	json_t *result; /* the OpenAPI schema SyncResult; NULL: the output is printed */
};

/* Prints a line to standard output, or adds it to s->result. */
void sync_print(struct sync *s, const char *fmt, ...) PRINTF_LIKE(2, 3);
/*
 * Runs `sync --forges` or `sync --status` in a keeper. `s` needs its connections, options and
 * arena. Sets s->result to a new reference, also on failure.
 */
int await_sync_for_api(struct sync *s) MUST_CHECK;

/* Replaces the names of people in the document by their logins here. */
int await_sync_resolve_names(struct sync *s) MUST_CHECK;

/* Prints the organizations as a document. */
int await_sync_export(struct sync *s) MUST_CHECK;

/* Prints "problem: TEXT" and "note: TEXT" lines about the last sync of each forge. */
int await_sync_status(struct sync *s) MUST_CHECK;

/* Exit status. */
int keeper_sync(const struct sync_options *o);

/* Prints and counts a change. True: make it; false: it is a dry run, or skipped. An addition is
 * reported only after it has succeeded. */
bool sync_report(struct sync *s, enum sync_kind kind, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* What becomes of a role that is to be this one? now: NULL, if there is none. SYNC_SKIP: it
 * stays. */
enum sync_kind sync_change_of(struct sync *s, const struct role_row *now, int role);
/* Does it go when it is not listed? followed: the forge has given it. */
bool sync_should_remove(struct sync *s, bool followed);
/* Removes the rows of a person or team that is gone, so that a dry run goes on as if. */
void sync_drop_row(struct role_rows *rows, int64_t id);

/* For a GitHub App: blocks the suspended ones of s->github_users. complete: the read succeeded.
 */
int await_sync_suspensions(struct sync *s, int64_t organization, bool complete) MUST_CHECK;
const char *sync_suspension_text(bool hashed);
/* For a GitHub App, before await_sync_organization(). read_at: await_github_read_begin(). */
int await_sync_offboard(struct sync *s, int64_t organization, const char *read_at) MUST_CHECK;

/* Compares one organization with the document, and changes it. */
int await_sync_organization(struct sync *s, const struct wanted_organization *w) MUST_CHECK;

/*
 * The id of a user, or of a robot of the organization; 0: the account would be made if this
 * were no dry run. ERR_NOT_FOUND: there is no such account, which was reported.
 */
int await_sync_person(struct sync *s, const char *login, int64_t *id) MUST_CHECK;

/* A team by its id at the forge, by its slug, or by its name if the database made another slug
 * of that. Pure. */
const struct team_row *sync_team_row(const struct organization_rows *rows,
				     const struct wanted_team *w);
/* The wanted team that has this ID here and is `partial`, or NULL. Pure. */
const struct wanted_team *sync_partial_team(const struct organization_rows *rows,
					    const struct wanted_organization *w, int64_t team);
/*
 * Comes first of all. `rows` is the state before; the roles of removed members are removed from
 * it.
 */
int await_sync_members(struct sync *s, int64_t organization,
		       const struct wanted_organization *w,
		       struct organization_rows *rows) MUST_CHECK;
/* Comes before repositories, which refer to teams. `rows` is the state before. */
int await_sync_teams(struct sync *s, int64_t organization, const struct wanted_organization *w,
		     struct organization_rows *rows) MUST_CHECK;
/* `rows` has the new teams, except in a dry run. */
int await_sync_repositories(struct sync *s, int64_t organization,
			    const struct wanted_organization *w,
			    const struct organization_rows *rows) MUST_CHECK;
