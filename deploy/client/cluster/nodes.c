/* `packhouse nodes` through the REST API. The gateway runs the code of packhouse-metadb. */
#include <unistd.h>

#include "deploy/client/dispatch.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "proto/json/cluster_text.h"

constexpr int WAIT_S = 2;
constexpr int FAILED_POLLS_MAX = 30;

/* Without a body, it lists the daemons. */
static json_t *send_action(const json_t *body)
{
	int attempts = report_flag(body, "poll") ? FAILED_POLLS_MAX : 1;
	struct response r;

	do
		r = http_send(body != NULL ? "POST" : "GET", "manage/v1/storage/layout",
			      body != NULL ? as_json(body) : NULL, NULL);
	while (r.status >= 500 && --attempts > 0 && sleep(WAIT_S) == 0);
	if (r.status == 404)
		set_hint("This command needs a site administrator's token.");
	if (r.status == 422)
		set_error_cleanup(exit_with_2);
	return http_result(&r);
}

void command_nodes(void)
{
	const char *action = read_synopsis(invocation.synopsis)->words[1];
	json_t *body = pack("{ss? s[] sb sb}", "action", action, "arguments", "dry_run",
			    is_dry_run(), "out", option("--out") != NULL);
	const json_t *result;
	bool warned = false;

	for (size_t i = 0; operand(i) != NULL; i++)
		json_array_append(member(body, "arguments"), pack("s", operand(i)));
	result = send_action(action != NULL ? body : NULL);
	json_object_set(body, "poll", json_true());
	while (option("--wait") != NULL && json_is_false(member(result, "finished"))) {
		set_hint("The keeper continues the change. "
			 "`packhouse nodes` shows its progress.");
		warned = warned || nodes_print_pause(invocation.arena, result);
		sleep(WAIT_S);
		result = send_action(body);
	}
	if (result != NULL && option("--json") != NULL)
		print_json(result);
	else if (result != NULL)
		nodes_print(invocation.arena, result);
}
