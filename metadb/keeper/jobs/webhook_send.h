/* Sends one message to a webhook's receiver. Blocks, so call it on a worker thread. */
#pragma once

#include "metadb/hooks/hooks.h"
#include "proto/base/cidr.h"

#define HOOK_TIMEOUT_MS	  10000
#define HOOK_RESPONSE_MAX 65536 /* bytes of the response that are stored */

/*
 * Redirects are not followed. Private addresses and the registry's own addresses are blocked
 * unless they are in `allowed`. The check applies to the address of the actual connection, so
 * DNS changes cannot bypass it. The response's strings are allocated in the arena, which no
 * other thread may use during the call. `ca` is a file of trusted CAs, or "" for the system's.
 */
void hook_send(struct arena *a, const struct hook_message *m, const struct cidr_list *allowed,
	       const char *ca, struct hook_response *out);
