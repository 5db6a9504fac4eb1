/*
 * CORS: which sites' scripts may read answers, and the preflight request OPTIONS.
 *
 * Answers of REST may be read from any site, as at GitHub; those of the registry, and what REST
 * tells without an account, from the sites in gateway.cors_origins. Scripts must send a token:
 * a session's cookie never counts for another site's page (gateway/auth/session.h), so
 * Access-Control-Allow-Credentials is never sent.
 */
#pragma once

#include "gateway/request/request.h"

/* Is `text` "", "*" or origins (https://ui.example.org:8443) with commas between them? */
bool cors_origins_fine(const char *text);

/* OPTIONS, which needs no credential and costs nothing: answered, with 204. false: this path
 * has no such method for this caller. */
bool cors_preflight(struct request *rq);

/* For reply_add_common_headers(): who may read the answer, and which of its headers. */
void cors_add_headers(struct request *rq);
