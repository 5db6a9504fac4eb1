/* A blob as the body of a REST response. */
#pragma once

#include "metadb/registry/lookups.h"

struct request;

/* Sends the blob after reply_start(), unless the method is HEAD. Returns the HTTP status. */
int await_api_send_blob(struct request *rq, const struct blob_info *blob);
