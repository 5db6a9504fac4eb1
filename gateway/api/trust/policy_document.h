/* Validates a submitted pull policy and fills in its defaults. Pure; any thread. */
#pragma once

#include <jansson.h>

#include "metadb/trust/policies.h"

/*
 * Sets *out to the document to store, or to NULL for {"mode": "off"}. Returns ERR_SYNTAX and
 * fills `fault` if the body is invalid. Whether the names in it exist is checked when it is
 * stored.
 */
int policy_document_read(struct arena *a, const json_t *body, bool of_package, const char **out,
			 struct policy_fault *fault) MUST_CHECK;
