/* `packhouse status` without a local registry: the processes and the list of problems. */
#include <stdlib.h>

#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "proto/json/problem_text.h"

static void print_status(const json_t *status)
{
	if (member(status, "processes") != NULL) {
		print_table(member(status, "processes"),
			    COLUMNS(COLUMN("PROCESS", "kind"), COLUMN("NAME", "name"),
				    COLUMN("HOST", "host"), COLUMN("STATE", "state"),
				    COLUMN("SINCE", "started_at"),
				    COLUMN("VERSION", "version")));
		putchar('\n');
		print_line("Last backup: %s",
			   as_time_or_never(member(status, "backup.made_at")));
		putchar('\n');
	}
	problem_text_print(stdout, status);
}

void command_status(void)
{
	const json_t *status = get("manage/v1/status");

	if (option("--json") != NULL)
		print_document(status);
	else
		print_status(status);
	flush_output();
	if (problem_text_needs_action(status))
		exit(EXIT_FAILURE);
}
