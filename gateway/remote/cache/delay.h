/* Holds a tag on its stored image while upstream's new image is delayed or blocked. */
#pragma once

#include "gateway/remote/cache/lookup.h"

/*
 * Called when upstream's tag points to l->result.manifest. Replaces that manifest with the one
 * that the tag should point to here, and then sets l->result.ref.message. Returns 1 if the tag
 * stays on l->result.ref.digest, 0 if it is to be set, or an error as await_fetch does.
 */
int await_delay_select(struct lookup *l, const char *tag) MUST_CHECK;

/* Called when upstream has deleted the tag. Returns 1 if it may be pruned, 0, or an error. */
int await_delay_deletion(struct lookup *l, const char *tag) MUST_CHECK;

struct tag_report {
	/* An image to ask about too. NULL becomes the newest waiting one, or empty. */
	const char *image;
	const char *
		upstream; /* where upstream's tag points; empty: it is deleted; NULL: unknown */
};

/*
 * Called before a REST request acts on a tag. If it is cached, asks upstream about the tag and
 * the image to which it would return, and records what upstream has moved or withdrawn. If
 * upstream does not respond within 3 seconds, earlier lookups decide. `report` may be
 * NULL, and is set only if upstream was to be asked. Returns 0 or an error code.
 */
int await_delay_check_tag(struct request *rq, int64_t package_id, const char *tag,
			  struct tag_report *report) MUST_CHECK;

/*
 * Responds with 410 if upstream's missing manifest or blob belongs to an image on which a tag
 * is held, because containerd hides the message of a 404. Returns 0 otherwise.
 */
int await_delay_explain_missing(struct request *rq, const struct digest *digest,
				enum error_code code) MUST_CHECK;
