/* The state and helpers that the GitHub, Gitea and GitLab readers share. */
#pragma once

#include "metadb/forges/forge.h"

struct reader {
	struct fetch *f;
	struct arena *a;
	const struct forge *forge; /* NULL: `sync --url` */
	const char *name;	   /* of the organization on the forge, percent-encoded */
	json_t *subject;	   /* forge user IDs, by lower-case login */
	json_t *users;		   /* see await_forge_read(); may be NULL */
	/* The contents of the document: */
	json_int_t id;	 /* of the organization; 0: unknown */
	json_t *members; /* roles by login */
	json_t *teams, *repositories;
	const char *base; /* each member's permission on each repository; NULL: unknown */
	json_t *warnings;
	json_t *suspended; /* like `members` */
	bool partial;	   /* some repositories may be hidden from the token */
	bool shows_active; /* Gitea reports `active` correctly only to a site admin */
	bool sees_roles;   /* fetch_sees_roles() */
	int outages;	   /* objects that were skipped after status 502 or 503 */
};

/* Returns "" if the member is missing or not a string. */
const char *reader_text(const json_t *object, const char *key);

/* Adds a warning to the document: "KIND NAME: TEXT". */
void reader_warn(struct reader *r, const char *kind, const char *name, const char *text);
/* Whether `value` is among the `known` words, which are separated by spaces, or is empty. If
 * not, it adds a warning, and the caller must grant nothing for it. */
bool reader_known(struct reader *r, const char *kind, const char *name, const char *field,
		  const char *value, const char *known);
/*
 * Handles the result of a request for the roles of one team or repository. If the error affects
 * only that object, it adds a warning and returns 0; the caller then omits the roles from the
 * document, which leaves them unchanged. Otherwise it returns `rc`.
 */
int reader_skip(struct reader *r, int rc, const char *kind, const char *name) MUST_CHECK;

/* Records a user's ID and returns the lower-case login, or NULL if the user is suspended. */
const char *reader_person(struct reader *r, const json_t *user);
/* Converts an object {name: role} to [{naming: name, role_key: role}]. */
json_t *reader_roles(const json_t *by_name, const char *naming, const char *role_key);

/* The reader for each kind of forge. It fills the lists in struct reader. */
int await_reader_github(struct reader *r) MUST_CHECK;
int await_reader_gitea(struct reader *r) MUST_CHECK;
int await_reader_gitlab(struct reader *r) MUST_CHECK;
