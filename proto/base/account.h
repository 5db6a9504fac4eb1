/*
 * Decides which local processes may use a Unix socket. `packhouse up` runs a registry as the
 * user packhouse, and its gateways as that user or as packhouse-gateway.
 */
#pragma once

#include <sys/types.h>

/* True if `uid` is this process's user, or if both are among those two. */
bool account_is_peer(uid_t uid);
