/*
 * Handlers for retention rules, holds and quotas, for gateway/route_table.c.
 */
#pragma once

struct request;

/* GET and PUT …/retention: gateway/api/retention/retention.c */
int api_retention_get(struct request *rq);
int api_retention_put(struct request *rq);
/* POST …/retention/preview: gateway/api/retention/preview.c */
int api_retention_preview(struct request *rq);
/* …/holds and …/holds/{cluster} of a package: gateway/api/retention/hold.c */
int api_hold_list(struct request *rq);
int api_hold_put(struct request *rq);
int api_hold_delete(struct request *rq);

/* GET and PUT …/quota: gateway/api/retention/quota.c */
int api_package_quota_get(struct request *rq);
int api_package_quota_put(struct request *rq);
int api_org_quota_get(struct request *rq);
int api_org_quota_put(struct request *rq);
int api_user_quota_get(struct request *rq);
int api_user_quota_put(struct request *rq);
int api_own_quota_get(struct request *rq);
