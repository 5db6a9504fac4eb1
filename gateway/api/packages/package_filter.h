/*
 * The scope check and the package_type and visibility filters that all package lists share.
 */
#pragma once

#include "gateway/request/request.h"

/* Requires the read:packages scope. Returns 0, or the status of an error response (403). */
int api_package_filter_scope(struct request *rq) MUST_CHECK;
/*
 * Parses package_type. *none is set for a valid GitHub type that Packhouse does not store.
 * Returns 0, or the status of an error response (422).
 */
int api_package_filter_type(struct request *rq, bool needed, bool *none) MUST_CHECK;
/*
 * Parses visibility into bits (1 << enum visibility). Returns 0, or the status of an error
 * response (422).
 */
int api_package_filter_visibility(struct request *rq, unsigned *out) MUST_CHECK;
