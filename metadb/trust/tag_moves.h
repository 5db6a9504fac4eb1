/* Whether moving a tag would break its pulls: trust/tag_moves.sql. */
#pragma once

#include "metadb/core/query.h"

struct tag_move {
	int64_t package_id;	     /* 0: that of version_id */
	const char *tag;	     /* NULL: the version is pulled by digest */
	int64_t version_id;	     /* or 0 and */
	const struct digest *digest; /* or NULL */
};

/*
 * Why a reader without exemptions could not pull the tag after the move. *row is NULL if the
 * pull would succeed, or if there is no such version. Otherwise it has:
 *
 *   rule, message, pending   As in struct pull_refusal; the rule of a block is `block`.
 *   breaks                   The tag now points to another version, which can be pulled.
 */
int await_tag_move_refusal(struct metadb *db, struct arena *a, const struct tag_move *move,
			   int64_t silence_ms, json_t **row) MUST_CHECK;

/* Returns 1 if the tag exists and an enforced policy or any block applies to its package. */
int await_tag_can_break(struct metadb *db, int64_t package_id, const char *tag) MUST_CHECK;
