/* `packhouse check` and `packhouse sync` through the API: a keeper runs them. */
#include <stdlib.h>
#include <unistd.h>

#include "deploy/client/dispatch.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "proto/json/check_text.h"

#define POLL_MS(polls) ((polls) < 20 ? 500 : 5000)
constexpr int POLLS_MAX = 17280; /* a day */

static json_t *wait_for_operation(const char *path, json_t *operation)
{
	path = format("%s/%s", path, encoded(text_at(operation, "id")));
	set_hint(format("It may still be running; see `packhouse api %s`.", path));
	for (int polls = 0; string_at(operation, "finished_at") == NULL; polls++) {
		if (polls == POLLS_MAX)
			fail("the keeper has not finished within a day");
		usleep(1000 * POLL_MS(polls));
		operation = get(path);
		if (polls % 10 == 9 && option("--json") == NULL)
			check_progress_print(
				stderr, string_at(operation, "progress.phase"),
				json_integer_value(member(operation, "progress.remaining")));
	}
	set_hint(NULL);
	return operation;
}

/* An earlier run may have other options or miss recent changes, so its result is not used. */
static json_t *run_operation(const char *kind, const json_t *options)
{
	const char *path = format("manage/v1/%ss", kind);
	struct response response;
	json_t *last;

	response = http_send("GET", path, NULL, NULL);
	if (response.status == 404)
		set_hint("This command needs a site admin.");
	last = json_array_get(member(http_result(&response), "operations"), 0);
	http_retry_when_busy();
	if (last != NULL && string_at(last, "finished_at") == NULL) {
		notice("waiting for the %s that was requested at %s", kind,
		       text_at(last, "created_at"));
		wait_for_operation(path, last);
	}
	return wait_for_operation(path, request("POST", path, options));
}

void command_check(void)
{
	json_t *check, *result;

	set_error_cleanup(exit_with_2);
	check = run_operation("check", pack("{sO*}", "sample", option_count("--sample", 1)));
	result = member(check, "result");
	if (check_exit_status(result) == CANNOT_CHECK)
		fail("check: %s", text_at(check, "error"));
	if (option("--json") != NULL)
		print_json(result);
	else
		check_text_print(stdout, result);
	flush_output();
	exit(check_exit_status(result));
}

void command_sync(void)
{
	bool status = option("--status") != NULL;
	json_t *sync, *line, *removals;
	size_t i;

	set_error_cleanup(exit_with_2);
	if (status == (option("--forges") != NULL))
		usage_error("sync requires either --forges or --status");
	if (status && (option("--prune") != NULL || option("--removals") != NULL))
		usage_error("sync --status accepts only --org");
	removals = option_count("--removals", 0);
	set_error_cleanup(NULL);
	sync = run_operation("sync", pack("{ss* sO* sb sb sb}", "organization",
					  arguments_find(&invocation.args, "--org"), "removals",
					  removals, "dry_run", is_dry_run(), "prune",
					  option("--prune") != NULL, "status_only", status));
	if (option("--json") != NULL)
		print_json(sync);
	else
		json_array_foreach(member(sync, "result.output"), i, line)
			print_line("%s", as_text(line));
	flush_output();
	json_array_foreach(member(sync, "result.errors"), i, line)
		notice("packhouse: sync: %s", as_text(line));
	if (json_integer_value(member(sync, "result.omitted")) > 0)
		notice("%s more lines are omitted; --json shows the totals",
		       text_at(sync, "result.omitted"));
	if (!equal(string_at(sync, "state"), "completed"))
		fail("%s", text_at(sync, "error"));
}
