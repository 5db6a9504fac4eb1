/* `packhouse status` without a local registry: the list of problems. */
#include <stdlib.h>

#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "proto/json/problem_text.h"

void command_status(void)
{
	const json_t *list = get("manage/v1/problems");

	if (option("--json") != NULL)
		print_document(list);
	else
		problem_text_print(stdout, list);
	flush_output();
	if (problem_text_needs_action(list))
		exit(EXIT_FAILURE);
}
