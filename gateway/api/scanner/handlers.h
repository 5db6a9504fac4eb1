/*
 * Handlers for scanners and their jobs, for gateway/route_table.c.
 */
#pragma once

struct request;

/* /admin/scanners, and POST …/scan */
int api_scanner_list(struct request *rq);
int api_scanner_create(struct request *rq);
int api_scanner_delete(struct request *rq);
int api_scan_request(struct request *rq);

/* /scanner/jobs */
int api_scan_job_take(struct request *rq);
int api_scan_job_renew(struct request *rq);
int api_scan_job_release(struct request *rq);
int api_scan_job_manifest(struct request *rq);
int api_scan_job_blob(struct request *rq);
int api_scan_job_part(struct request *rq);
int api_scan_job_finish(struct request *rq);
