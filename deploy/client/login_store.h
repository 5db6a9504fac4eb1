/* The stored logins, one for each host. login/README.md describes the files. */
#pragma once

#include "deploy/client/invocation.h"

/* A path below the directory in an environment variable, or NULL if the variable is not set. */
const char *path_below(const char *variable, const char *name);
/* A path below XDG_CONFIG_HOME or its default, or NULL if the user has no home directory. */
const char *config_path(const char *name);
/* The object in a file. It is empty if the file is missing or invalid. */
json_t *load_object(const char *path);
/* Replaces a file, or the target of a link, atomically. The file gets mode 0600. */
void save_object(const char *path, const json_t *object);
/* Deletes a file, if it exists. The target of a link is emptied, because it contains tokens. */
void delete_file(const char *path);
/* realpath(), or an error. */
const char *real_path(const char *path);

/* HOST[:PORT] of a URL or an image name, in normal form; "" if it has none. */
const char *host_of(const char *address);

/* An array that begins with the default login. */
json_t *logins_load(void);
json_t *login_find(const char *host);
/* Stores the host's login as the default one. NULL deletes it. */
void login_replace(const char *host, json_t *login);
