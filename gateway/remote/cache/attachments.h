/* Fetches the signatures and attestations that a cache's pull policies need. */
#pragma once

#include "gateway/remote/cache/lookup.h"

/* The await_fetch of the lookups signatures/DIGEST and attestations/DIGEST. */
int await_fetch_attachments(struct lookup *l);
