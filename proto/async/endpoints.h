/*
 * Tracks the addresses of a list of host names and ports. Names are resolved periodically,
 * because a replaced server may get a new address. One name can have several addresses, as with
 * a Kubernetes headless Service. Loop thread only.
 */
#pragma once

#include "proto/async/loop.h"
#include "proto/base/address.h"

#define ENDPOINTS_MAX 32

struct endpoints;

/*
 * `list` is a validated "HOST:PORT,…". on_found() receives all addresses, once before this
 * function returns and again after each lookup.
 */
struct endpoints *endpoints_new(struct loop *l, const char *list,
				void (*on_found)(void *arg, const struct address *address,
						 unsigned count),
				void *arg);
void endpoints_free(struct endpoints *n);
/* Schedules the next lookup early. Call it when a server is unreachable. */
void endpoints_resolve_soon(struct endpoints *n);
