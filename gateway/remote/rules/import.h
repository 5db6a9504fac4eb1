/*
 * The steps of `packhouse import`, each of which is one job of its temporary pull rule. A step
 * attempts everything once; the command decides about retries. The requests and the reports are
 * described in gateway/openapi/imports.json.
 */
#pragma once

#include "gateway/remote/rules/rule_private.h"

struct import_step {
	struct rule *rule;
	const json_t *request; /* the API has validated it */
	json_t *report;
	int status; /* of the source's response that failed the whole step; 0: there was none */
};

/* Sets `message`, `retry` and `retry_after` in a report, or in its entry for one image. */
void import_describe_failure(json_t *out, const struct rule_failure *f);

/* await_peer_list(), which fails if the source did not accept the login. */
int await_import_list(struct import_step *step, struct paged_list *list) MUST_CHECK;

int await_import_listing(struct import_step *step) MUST_CHECK;
int await_import_comparison(struct import_step *step) MUST_CHECK;
