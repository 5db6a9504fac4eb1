/*
 * Where and how a `packhouse` command runs. A deployment form is "host", "compose" or
 * "kubernetes/NAMESPACE/DEPLOYMENT", with the Deployment in whose pods commands run. A
 * `command` is a command line without the word "packhouse".
 */
#pragma once

#include "proto/base/arena.h"

enum command_place {
	RUNS_IN_CLIENT,
	RUNS_ANYWHERE, /* in packhouse-metadb if that is present, otherwise in the client */
	RUNS_IN_METADB,
	RUNS_ON_HOST,
};

/* The form of this process, from PACKHOUSE_DEPLOYMENT. */
const char *deployment_form(void);
bool deployment_in_container(void);

enum command_place command_place(const char *command);
/* What an operator types to run the command on the server, or NULL if `form` has no equivalent.
 */
const char *command_in_form(struct arena *a, const char *form, const char *command);
