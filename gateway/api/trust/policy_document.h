/* Validates a submitted pull policy and fills in its defaults. Pure; any thread. */
#pragma once

#include <jansson.h>

#include "metadb/trust/policies.h"

/* Whether the text can be a vulnerability's ID. One that begins with CVE must be complete. */
bool vulnerability_id_valid(const char *text);

/*
 * Sets *out to the document to store, or to NULL for {"mode": "off"}. Returns ERR_SYNTAX and
 * fills `fault` if the body is invalid. Whether the names in it exist is checked when it is
 * stored.
 */
int policy_document_read(struct arena *a, const json_t *body, bool of_package, const char **out,
			 struct policy_fault *fault) MUST_CHECK;
