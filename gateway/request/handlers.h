/*
 * Declares the handler of every route.
 *
 * A handler runs in the task of its request, after await_request_authorize() has checked the
 * access that the route requires. It returns the result of a function of reply.h.
 */
#pragma once

struct request;

#define ROUTE(method, pattern, access, handler, ...) int handler(struct request *rq);
#include "gateway/request/route_table.h"
#undef ROUTE

int web_reference_get(struct request *rq); /* of route_fallback */
