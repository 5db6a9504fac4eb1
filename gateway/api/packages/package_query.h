/* Lists of packages with filters and cursors (gateway/api/packages/package_query.c). */
#pragma once

#include "gateway/request/request.h"
#include "metadb/packages/package_list.h"

/* Does the request have a parameter that only lists with cursors support? */
bool api_package_query_wanted(struct request *rq);
/* Responds with the packages that match *q and the request's parameters. */
int await_api_package_query(struct request *rq, struct package_query *q, bool whole) MUST_CHECK;
