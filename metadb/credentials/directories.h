/* The stored settings of LDAP directories, and the state of their sync. See
 * identity/directories.sql, and metadb/core/metadb.h for the common results. */
#pragma once

#include "metadb/core/query.h"

/* As the REST API shows them. */
int await_directory_list(struct metadb *db, struct arena *a, int64_t skip, int64_t max,
			 struct db_page *out) MUST_CHECK;
int await_directory_get(struct metadb *db, struct arena *a, int64_t id,
			json_t **out) MUST_CHECK;

/* The enabled ones, as [{"issuer": URL}]. Without `with_urls`, the URLs are null. */
int await_directory_names(struct metadb *db, struct arena *a, bool with_urls,
			  json_t **out) MUST_CHECK;

enum directory_stored {
	DIRECTORY_STORED,
	DIRECTORY_MISSING,
	DIRECTORY_TOO_MANY,
	DIRECTORY_URL_TAKEN,
	DIRECTORY_LOGIN_INCOMPLETE, /* it has only one of bind_dn and bind_password */
	DIRECTORY_PASSWORD_NEEDED,  /* the stored one would go to another server */
};
/* Creates a directory if *id is 0. In `fields`, null selects the default, and bind_password is
 * replaced with its stored form. Returns an enum directory_stored, or an error. */
int await_directory_store(struct metadb *db, struct arena *a, const struct actor *who,
			  json_t *fields, int64_t *id) MUST_CHECK;

/* These return configurations for directory_new(). The first returns a list of the enabled
 * directories, oldest first; with `account_id`, of those that know this account, each with its
 * `subject`. */
int await_directory_configs(struct metadb *db, struct arena *a, int64_t account_id,
			    json_t **out) MUST_CHECK;
int await_directory_config(struct metadb *db, struct arena *a, int64_t id,
			   json_t **out) MUST_CHECK;
/* Decrypts the bind password of a configuration; see metadb/secrets/secrets.h. */
int directory_password(struct arena *a, const json_t *config, const char **out) MUST_CHECK;

/* The columns of directory_preview(), `username_reused` and `name_differs`. */
int await_directory_preview(struct metadb *db, struct arena *a, int64_t id, const json_t *user,
			    const char *login, json_t **out) MUST_CHECK;
/* Lifts the sync's suspension of a user who has given the correct password. */
int await_directory_authenticated(struct metadb *db, int64_t id,
				  const char *subject) MUST_CHECK;
/* Returns 1 if the login belongs to another user who has left the directory, and otherwise 0.
 */
int await_directory_login_reused(struct metadb *db, int64_t id, const char *subject,
				 const char *login) MUST_CHECK;
/* A negative `removals` selects the usual limit. ERR_NOT_FOUND: it is not enabled. */
int await_directory_sync_request(struct metadb *db, const struct actor *who, int64_t id,
				 int64_t removals) MUST_CHECK;
/* Starts a sync, and returns the configuration. ERR_NOT_FOUND: none is due. */
int await_directory_sync_claim(struct metadb *db, struct arena *a, int64_t keeper,
			       json_t **config) MUST_CHECK;
