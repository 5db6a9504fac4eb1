/* The wrapper of trust/patterns.sql. Result codes: metadb/core/metadb.h. */
#pragma once

#include "metadb/retention/stored.h"

/* A setting that has patterns. */
struct pattern_setting {
	struct retention_owner of;
	const char *kind;    /* policy, retention, remote or role */
	const char *name;    /* a remote's ID or a role's grantee, or NULL */
	const char *pattern; /* of a role, or NULL */
	const char *url;     /* of a remote, or NULL */
	const char *login;   /* of an owner that the request creates, or NULL */
	json_t *draft;	     /* the submitted document without marks, or NULL */
	json_t *literal;     /* the patterns that the request confirms */
};

/* The row is that of pattern_mistake(). ERR_NOT_FOUND: the draft adds no mistake. */
int await_pattern_mistake(struct metadb *db, struct arena *a, const struct pattern_setting *s,
			  json_t **row) MUST_CHECK;
int await_patterns_confirm(struct metadb *db, const struct pattern_setting *s) MUST_CHECK;
int await_literal_patterns(struct metadb *db, struct arena *a, int64_t account_id,
			   json_t **rows) MUST_CHECK;
/*
 * The patterns of `draft`, or else the stored ones, with their matches. A NULL `kind`, `name`
 * or `pattern` selects all.
 */
int await_pattern_list(struct metadb *db, struct arena *a, const struct pattern_setting *s,
		       json_t **rows) MUST_CHECK;
