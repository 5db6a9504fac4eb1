/* The parts of `packhouse login` and `logout`. A login is an element of logins_load(). */
#pragma once

#include "deploy/client/credentials.h"
#include "deploy/client/handlers.h"

/* Runs the device flow and returns the token response, or NULL if the registry does not offer
 * the flow. */
json_t *device_authorize(void);

/* Discards the effect of `docker login` and `docker logout` on a host. */
void helper_reset(const char *host);

/* Asks whether docker and other tools should use the helper for this host, and edits their
 * configuration. */
void tools_configure(const char *host, json_t *login);
void tools_restore(const char *host, const json_t *login);
