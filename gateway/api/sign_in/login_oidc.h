/* What other handlers need to know about a sign-in through a provider. */
#pragma once

#include "gateway/request/request.h"
#include "metadb/credentials/tokens.h"

/* Hashes the sign-in cookie, which identifies the browser. False if the request has none. */
bool login_oidc_browser(struct request *rq, unsigned char hash[TOKEN_HASH_BYTES]);
