/*
 * Where the members, teams and repositories of an organization are kept beside this registry: a
 * GitHub, a Gitea (or Forgejo) or a GitLab. Each is asked in its own way; what it says becomes
 * the document that `sync` reads (metadb/keeper/sync/wanted.h). Blocks.
 */
#pragma once

#include "metadb/keeper/forges/fetch.h"

enum forge_kind { FORGE_GITHUB, FORGE_GITEA, FORGE_GITLAB };

struct forge {
	const char *organization; /* its login here */
	enum forge_kind kind;
	const char *url;    /* of the API */
	const char *name;   /* what the organization or group is called there */
	const char *issuer; /* URL; who signs in through it is known by their id there; "": none
			     */
	bool same_logins;   /* who has the same login there is the same person */
	const char *token_file;
	const char *place; /* HOST/NAME: for people, and the audit log */
};
struct forge_list {
	struct forge *at;
	size_t count;
};

/*
 * The operator's file: deploy/docs/forge-sync.md. −errno, ERR_SYNTAX or ERR_LIMIT, with a line
 * in *why that says what would be right. Everything lives in the arena.
 */
int forge_list_read(struct arena *a, const char *path, struct forge_list *out,
		    const char **why) MUST_CHECK;

/* The token in a file, which has nothing else but blanks. ERR_SYNTAX or −errno, with the reason
 * in *why. */
int forge_token_read(struct arena *a, const char *path, const char **out,
		     const char **why) MUST_CHECK;
/* The same of a text; *out may be "". */
int forge_token_check(struct arena *a, const char *text, const char **out,
		      const char **why) MUST_CHECK;

/*
 * The whole organization, as the document's; f must speak to forge->url. The token must be one
 * of an owner, since others are shown a part. Codes of fetch_list(); fetch_why().
 */
int forge_read(struct fetch *f, struct arena *a, const struct forge *forge,
	       json_t *organizations) MUST_CHECK;
/*
 * The same for `sync --url`, of GitHub or another Packhouse, by a token of any member: without
 * what only owners are shown. ERR_NOT_FOUND: the API knows no organization of that name, or
 * does not show it.
 */
int forge_import(struct fetch *f, struct arena *a, const char *login,
		 json_t *organizations) MUST_CHECK;
