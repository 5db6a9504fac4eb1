/*
 * The desired members, teams and repositories of organizations, from the file that `sync` reads
 * (its format: deploy/docs/forge-sync.md) or from an API (metadb/forges/sync/source.h).
 *
 * A part that is left out is not changed: texts are then NULL, lists NULL with a count of 0.
 * Logins are folded. Pure; everything lives in the arena. What is called `forge_…` counts only
 * for who follows a forge (forge_sync.h).
 */
#pragma once

#include <jansson.h>

#include "metadb/accounts/repositories.h"
#include "metadb/accounts/teams.h"

#define SYNC_FILE_MAX (64 * 1024 * 1024)

#define ROLE_UNKNOWN  (-1) /* the role could not be read: the current one stays */

/* A person or team, and a role. */
struct wanted_role {
	const char *name; /* login or slug */
	int role; /* enum membership, in a team enum team_role, else enum repository_role */
	const char *email;   /* NULL: not given */
	const char *subject; /* id at the forge; NULL: not given */
	bool name_conflict; /* the login here belongs to somebody else, or to nobody: roles stay
			       as they are (metadb/forges/sync/names.c) */
};
struct wanted_roles {
	struct wanted_role *at; /* NULL: they are not to be touched */
	size_t count;
};
struct wanted_team {
	const char *slug;
	const char *name; /* the slug when the file has none */
	const char *description;
	int secret;	    /* −1: as it is */
	bool moves;	    /* to `parent` */
	const char *parent; /* slug; NULL: to the top */
	struct wanted_roles members;
	int64_t forge_id; /* 0: not given */
	/* The forge did not list its members or its repositories. It keeps its roles, and if
	 * `members` is left out, its members stay in the organization. */
	bool partial;
};
/* NULL leaves a value as it is. `source` is the normal form of `url`
 * (proto/model/source_url.h). */
struct repository_fields {
	const char *name, *description, *homepage, *url, *source;
	const enum visibility *visibility;
};

struct wanted_repository {
	struct repository_fields fields; /* name "": an API's is unusable */
	enum visibility visibility;	 /* which `fields` may point at */
	struct wanted_roles people, teams;
	int64_t forge_id; /* 0: not given */
};
struct wanted_organization {
	const char *login;
	struct wanted_roles members;
	struct wanted_team *team; /* NULL: teams are not to be touched */
	size_t teams;
	struct wanted_repository *repository; /* likewise */
	size_t repositories;
	int base_role; /* of each member on each repository, as enum repository_role; −1: as it
			  is */
	bool partial;  /* repositories that are not listed may still exist */
	json_t *warnings; /* lines that name what was skipped or truncated; NULL for a file */
	struct wanted_roles suspended; /* they leave even if they are in a partial team */
};
struct wanted {
	struct wanted_organization *organization;
	size_t organizations;
	const char *unknown; /* keys that were left alone, a line each */
};

/* ERR_SYNTAX, with a line in *why that says where the mistake is and what would be right. A key
 * that is nearly a known one is a mistake. */
int wanted_read(struct arena *a, const json_t *document, struct wanted *out,
		const char **why) MUST_CHECK;
/* Reads a document that was built from an API's responses. It never fails: it truncates long
 * text, ignores invalid values, and adds a warning for each. */
void wanted_read_api(struct arena *a, const json_t *document, struct wanted *out);
