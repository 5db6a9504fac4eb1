/* `packhouse status` and `bucket status` through the REST API. */
#include <stdlib.h>
#include <unistd.h>

#include "deploy/client/dispatch.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "proto/json/cluster_text.h"

#define BUCKET_PATH "manage/v1/storage/bucket?recount=true"

void command_status(void)
{
	json_t *status;
	bool has_primary;

	run_in_container(option("--json") != NULL ? "status --json" : "status");
	status = get("manage/v1/status");
	has_primary = member(status, "processes") != NULL;
	status_add_common_fields(status,
				 has_primary ? try_get("manage/v1/storage/layout") : NULL,
				 has_primary ? try_get(BUCKET_PATH) : NULL);
	if (option("--json") != NULL)
		print_document(status);
	else
		status_print(invocation.arena, status, isatty(STDOUT_FILENO), NULL);
	flush_output();
	exit(!report_flag(status, "well"));
}

void command_bucket_status(void)
{
	json_t *bucket;

	set_error_cleanup(exit_with_2);
	bucket = get(BUCKET_PATH);
	if (option("--json") != NULL)
		print_json(bucket);
	else
		bucket_print(invocation.arena, bucket);
	flush_output();
	exit(string_at(bucket, "problem") != NULL);
}
