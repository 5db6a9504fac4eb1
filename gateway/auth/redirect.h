/*
 * REST redirects: 301 for GET and HEAD, and 307 for other methods. The query is preserved, and
 * the URL is repeated in the body, as GitHub's clients expect.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/accounts/accounts.h"

/* Redirects to the request's own route, with the current parameters of rq->match. */
int redirect_to_route(struct request *rq);
/* Redirects to the package's current name `now` (OWNER/NAME). `kind` is the owner's kind. */
int redirect_to_package(struct request *rq, const char *now, enum account_kind kind);
