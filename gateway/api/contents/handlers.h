/*
 * Handlers for version contents and tag history, for gateway/route_table.c.
 */
#pragma once

struct request;

/* Below …/versions/{package_version_id}: */
int api_version_contents(struct request *rq); /* GET /contents */
int api_version_manifest(struct request *rq); /* GET /manifest */

int api_tag_history(struct request *rq); /* GET …/tags/{tag}/history */
