/*
 * The `viewer` object, which lists the caller's allowed actions so that the web UI can enable
 * its buttons.
 */
#pragma once

#include <jansson.h>

struct request;

/*
 * Adds {"allowed", "reason"} for an action. `why` is the reason for denial, or NULL if the
 * action is allowed. `with` names the parameters that override the denial, or is NULL.
 */
void api_viewer_add(struct request *rq, json_t *actions, const char *action, const char *why,
		    const char *with);
