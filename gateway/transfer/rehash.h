/*
 * Switches an upload to another digest algorithm. Clients need not name the algorithm when they
 * begin, and most do not: a sha512 digest then shows up only at the end.
 */
#pragma once

#include "gateway/request/request.h"
#include "metadb/registry/uploads.h"

/*
 * The session goes on with that algorithm, in its row as well; what was received is read back
 * from storage and hashed anew. ERR_CONFLICT: somebody else wrote to the session meanwhile;
 * ERR_UNAVAILABLE: its bytes cannot be read now; ERR_NOT_FOUND: the disks have lost some of
 * them; other codes: metadb/core/metadb.h.
 */
int await_rehash(struct request *rq, struct upload *u, enum digest_algorithm a) MUST_CHECK;
