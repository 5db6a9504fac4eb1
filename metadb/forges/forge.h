/*
 * Reads an organization's members, teams and repositories from GitHub, Gitea (or Forgejo) or
 * GitLab, and converts them to the document that `sync` applies (metadb/forges/sync/wanted.h).
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/forges/client/fetch.h"

enum forge_kind { FORGE_GITHUB, FORGE_GITEA, FORGE_GITLAB };

struct forge {
	const char *organization; /* its name in this registry */
	enum forge_kind kind;
	const char *url;    /* of the API */
	const char *name;   /* the organization's or group's name on the forge */
	int64_t id;	    /* the ID that the name must have; 0: that of the first sync */
	const char *issuer; /* URL of the issuer whose subjects are forge user IDs, or "" */
	bool same_logins;   /* equal usernames denote the same user */
	const char *token_file;
	int64_t app_id;	     /* of the GitHub App that replaces the token file, or 0 */
	const char *app_key; /* encrypted */
	const char *place;   /* HOST/NAME, for messages and the audit log */
};
struct forge_list {
	struct forge *at;
	size_t count;
	int file_rc; /* < 0: keeper.forges cannot be read, so its forges are missing */
	const char *file_error;
};

/*
 * Lists the forges of the keeper.forges file (deploy/docs/forge-sync.md) and the organizations
 * of GitHub Apps, which replace the file's entries for them. Fails only if the database does.
 */
int await_forge_list(struct metadb *db, struct arena *a, struct forge_list *out) MUST_CHECK;
/* NULL if the organization is not listed. */
const struct forge *forge_list_find(const struct forge_list *list, const char *organization);

/*
 * Reads a file that contains a token and optional whitespace. Returns ERR_SYNTAX or −errno on
 * failure, with a message in *why.
 */
int forge_token_read(struct arena *a, const char *path, const char **out,
		     const char **why) MUST_CHECK;
/* Like forge_token_read(), but for a string. *out may be "". */
int forge_token_check(struct arena *a, const char *text, const char **out,
		      const char **why) MUST_CHECK;

/*
 * Reads a whole organization and appends it to `organizations`. `f` must be open on forge->url
 * with an App or an owner's token, because other users see only part of the organization. Fails
 * like await_fetch_list().
 *
 * Even then, `users` gets the GitHub users that were read, by ID: true for a suspended one, the
 * hash if the name is one, and otherwise false. GitHub replaces the name of a suspended managed
 * user with a hash; a user who has always had such a name has it in this registry too.
 */
int await_forge_read(struct fetch *f, struct arena *a, const struct forge *forge,
		     json_t *organizations, json_t *users) MUST_CHECK;
/*
 * The variant for `sync --url`, which reads from GitHub or another Packhouse with any member's
 * token and omits what only owners can see. ERR_NOT_FOUND: the organization does not exist or
 * is not visible.
 */
int await_forge_import(struct fetch *f, struct arena *a, const char *login,
		       json_t *organizations) MUST_CHECK;
