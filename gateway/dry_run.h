/*
 * Dry runs of REST requests. A request for /api/v3/dry-run/PATH passes through all the steps of
 * one for /api/v3/PATH, including its handler, but the database rolls its change back.
 *
 * The marker is part of the path because a gateway of an earlier release responds to such a
 * path with 404. It would ignore a header or a parameter, and make the change.
 */
#pragma once

#include "gateway/request/request.h"

/* Removes the marker from the path. Returns false if there is none. */
bool dry_run_strip_marker(struct uri_path *path);
/* Calls the route's handler, or rejects the request if the route has no dry run. */
int await_dry_run(struct request *rq);
