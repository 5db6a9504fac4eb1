/* Sends one message to the receiver of a webhook. Blocks: for a thread of its own. */
#pragma once

#include "metadb/hooks/hooks.h"
#include "proto/base/cidr.h"

#define HOOK_TIMEOUT_MS 10000
#define HOOK_ANSWER_MAX 65536 /* bytes that are kept of an answer */

/*
 * Redirects are not followed. Receivers with private addresses, or those of the registry's
 * machines, are reached only if they are in `allowed`; the address is checked that the
 * connection goes to, whatever the name leads to before or after. Texts of the answer are in
 * the arena, which nobody else may use meanwhile. ca: a file with the CAs to be trusted; "":
 * the system's.
 */
void hook_send(struct arena *a, const struct hook_message *m, const struct cidr_list *allowed,
	       const char *ca, struct hook_answer *out);
