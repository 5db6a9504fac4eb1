/*
 * Handlers for scanners and their jobs, for gateway/route_table.c.
 */
#pragma once

struct request;

/* /admin/scanners, and POST …/scan */
int api_scanner_list(struct request *rq) __attribute__((weak));
int api_scanner_create(struct request *rq) __attribute__((weak));
int api_scanner_delete(struct request *rq) __attribute__((weak));
int api_scan_request(struct request *rq) __attribute__((weak));

/* /scanner/jobs */
int api_scan_job_take(struct request *rq) __attribute__((weak));
int api_scan_job_renew(struct request *rq) __attribute__((weak));
int api_scan_job_release(struct request *rq) __attribute__((weak));
int api_scan_job_manifest(struct request *rq) __attribute__((weak));
int api_scan_job_blob(struct request *rq) __attribute__((weak));
int api_scan_job_part(struct request *rq) __attribute__((weak));
int api_scan_job_finish(struct request *rq) __attribute__((weak));
