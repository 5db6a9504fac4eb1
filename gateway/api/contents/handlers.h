/*
 * Handlers for version contents, files and tag history, for gateway/route_table.c.
 */
#pragma once

struct request;

/* Below …/versions/{package_version_id}: */
int api_version_contents(struct request *rq); /* GET /contents */
int api_version_manifest(struct request *rq); /* GET /manifest */

/* Below …/blobs/{digest}: */
int api_blob_download(struct request *rq); /* GET */
int api_layer_files(struct request *rq);   /* GET /files */
int api_layer_file(struct request *rq);	   /* GET /files/{index} */

int api_tag_history(struct request *rq); /* GET …/tags/{tag}/history */
