/*
 * The handlers of the installation: its description, modes, audit log and site admins, for
 * gateway/route_table.c.
 *
 * A handler runs in the task of its request, after await_request_authorize() has checked what
 * the route needs. It returns what the functions of gateway/request/reply.h return.
 */
#pragma once

struct request;

/* GitHub's REST as a whole: gateway/api/site/base.c */
int api_base_get(struct request *rq); /* GET /api/v3/ */
int api_openapi_get(
	struct request *rq);	      /* GET /api/v3/openapi.json: gateway/api/site/openapi.c */
int api_meta_get(struct request *rq); /* GET /api/v3/meta: gateway/api/site/meta.c */
int api_rate_limit_get(struct request *rq);
int api_graphql_post(struct request *rq);  /* POST /api/graphql */
int api_markdown_post(struct request *rq); /* POST /api/v3/markdown/html */

/* What a site admin does to accounts: gateway/api/site/user_admin.c */
int api_admin_user_rename(struct request *rq); /* PATCH /api/v3/admin/users/{username} */
int api_admin_user_delete(struct request *rq); /* DELETE, the same path */
int api_admin_org_rename(struct request *rq);  /* PATCH /api/v3/admin/organizations/{org} */
int api_user_suspend(struct request *rq);      /* PUT /api/v3/users/{username}/suspended */
int api_user_unsuspend(struct request *rq);    /* DELETE, the same path */
int api_user_promote(struct request *rq);      /* PUT /api/v3/users/{username}/site_admin */
int api_user_demote(struct request *rq);       /* DELETE, the same path */

/* GitHub Enterprise's REST for site admins: gateway/api/site/admin.c */
int api_admin_user_list(struct request *rq);   /* GET /api/v3/admin/users */
int api_admin_user_create(struct request *rq); /* POST /api/v3/admin/users */
int api_admin_org_create(struct request *rq);  /* POST /api/v3/admin/organizations */
int api_admin_token_create(
	struct request *rq); /* POST /api/v3/admin/users/{username}/authorizations */

/* gateway/api/site/storage.c */
int api_storage_get(struct request *rq);	/* GET /api/v3/manage/v1/storage */
int api_storage_bucket_get(struct request *rq); /* GET .../storage/bucket */
int api_storage_node_list(struct request *rq);	/* GET .../storage/nodes */
int api_storage_node_get(struct request *rq);	/* GET .../storage/nodes/{node} */

/* gateway/api/site/storage_changes.c */
int api_storage_patch(struct request *rq);	/* PATCH /api/v3/manage/v1/storage */
int api_storage_node_patch(struct request *rq); /* PATCH .../storage/nodes/{node} */

/* gateway/api/site/bucket_blobs.c */
int api_bucket_blob_adopt(struct request *rq); /* POST .../storage/bucket/blobs */

/* gateway/api/site/modes.c */
int api_maintenance_get(struct request *rq); /* GET /api/v3/manage/v1/maintenance */
int api_maintenance_set(struct request *rq); /* POST, the same path */
int api_read_only_get(struct request *rq);   /* GET /api/v3/manage/v1/read-only */
int api_read_only_set(struct request *rq);   /* POST, the same path */

/* gateway/api/site/audit.c */
int api_org_audit_log(struct request *rq);   /* GET /api/v3/orgs/{org}/audit-log */
int api_user_audit_log(struct request *rq);  /* GET /api/v3/user/audit-log */
int api_admin_audit_log(struct request *rq); /* GET /api/v3/admin/audit-log */
