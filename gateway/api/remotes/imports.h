/* Handlers of admin/remotes/{remote_id}/import, for gateway/route_table.c. */
#pragma once

struct request;

int api_import_put(struct request *rq);
int api_import_get(struct request *rq);
int api_import_list(struct request *rq);
int api_import_compare(struct request *rq);
