/* Turns the catalog's remedies into commands that can be pasted. */
#pragma once

#include <jansson.h>

/*
 * Rewrites the `remedy` of a `RegistryProblem` for this deployment form and for the objects in
 * its `details`, and adds `commands`. With `has_client`, the reader uses the REST API.
 */
void remedy_adapt(json_t *problem, bool has_client);
