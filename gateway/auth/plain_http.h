/*
 * Protects site administrators on a public listener whose operator has chosen neither TLS, nor
 * a proxy, nor plain HTTP.
 */
#pragma once

#include "gateway/request/request.h"

struct caller;
struct settings;

bool plain_http_unconfirmed(const struct settings *set);
/* Did the request come to such a listener from another machine? */
bool plain_http_exposes(const struct request *rq);
/* Responds with 403 and the remedy. */
int plain_http_refuse(struct request *rq);
/* For every authenticated caller: 0, or the status of that response. */
int plain_http_check(struct request *rq, const struct caller *c) MUST_CHECK;
