/*
 * The check that every move of a tag passes, except a push: it must not break pulls that work.
 * A cache's rollback needs none, because it only leaves a blocked version.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/trust/tag_moves.h"

struct tag_check {
	struct tag_move move;
	bool force;
	/* The package's name, if even a tag that cannot be pulled now needs an accepted copy.
	 */
	const char *strict_for;
	int64_t wait_ms; /* for a verdict that a scanner can still change */
};

/*
 * Returns 0 if the tag may move, or the status of an error response. *refusal is then the row
 * of await_tag_move_refusal().
 */
int await_tag_check(struct request *rq, const struct tag_check *check,
		    json_t **refusal) MUST_CHECK;

/* A response's pull_refusal, or NULL. */
json_t *api_pull_refusal_json(const json_t *refusal);
