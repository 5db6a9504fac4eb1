/* `packhouse problem`: ends a problem that waits for an operator's decision. */
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

static void end_problem(const char *action, const char *done)
{
	const char *path = format("manage/v1/problems/%s/%s", encoded(operand(0)), action);
	json_t *result = request("POST", path, NULL), *skipped = member(result, "skipped");

	show_result(result, "%s %s (occurrences: %s)", done, operand(0),
		    as_text(member(result, "count")));
	if (json_integer_value(skipped) > 0)
		notice("skipped %s whose creator has lost the required permission",
		       as_text(skipped));
}

void problem_fix(void)
{
	end_problem("fix", "fixed");
}

void problem_dismiss(void)
{
	end_problem("dismiss", "dismissed");
}
