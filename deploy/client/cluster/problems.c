/* `packhouse problem`: fixes and dismisses the registry's problems. */
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

static json_t *post_action(const char *action)
{
	return request("POST", format("manage/v1/problems/%s/%s", encoded(operand(0)), action),
		       NULL);
}

void problem_fix(void)
{
	json_t *result = post_action("fix"), *skipped = member(result, "skipped");

	show_result(result, "fixed %s (occurrences: %s)", operand(0),
		    as_text(member(result, "count")));
	if (json_integer_value(skipped) > 0)
		notice("skipped %s whose creator has lost the required permission",
		       as_text(skipped));
}

void problem_dismiss(void)
{
	show_result(post_action("dismiss"), "dismissed %s; `problem undismiss` undoes this",
		    operand(0));
}

void problem_undismiss(void)
{
	show_result(post_action("undismiss"), "%s is no longer dismissed", operand(0));
}
