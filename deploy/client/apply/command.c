/* `packhouse apply`. */
#include <stdlib.h>
#include <string.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int EXIT_DRIFT = 2;

static void stop_with(const char *reason)
{
	json_t *line;
	size_t i;

	blame(NULL);
	if (rejections == NULL)
		return;
	json_array_foreach(rejections, i, line)
		notice("%s", json_string_value(line));
	fail("%s; nothing was changed", reason);
}

static void stop_if_rejected(void)
{
	stop_with("the configuration is invalid");
}

static void plan(void)
{
	FOR_EACH_OBJECT(o) {
		const struct object *org = enclosing(o, "organizations");

		if (o->at == NULL)
			continue;
		blame(o);
		if (needs_owner(o) && org->live != NULL && !acts_as_owner(org))
			o->action = ACTION_UNKNOWN;
		else
			plan_object(o);
	}
}

static void confirm_removals(void)
{
	size_t count = 0;

	if (option("--yes") != NULL)
		return;
	FOR_EACH_OBJECT(o)
		if (is_pruned(o)) {
			notice("%s %s", o->action == ACTION_RESET ? "reset" : "delete", o->id);
			count++;
		}
	if (count == 0)
		return;
	registry_close(); /* an interruption at the prompt must leave no token */
	confirm(NULL, "This prunes %s.", counted(count, "object"));
}

void command_apply(void)
{
	const char *name = or_else(option("--name"), DEFAULT_CONFIGURATION);
	bool is_empty = true, differs;
	json_t *vanished;

	if (option("--prune") != NULL && option("--name") == NULL) {
		set_hint(
			"Objects that were applied without --name belong to `--name default`.");
		usage_error(
			"--prune needs --name, so that it spares the objects of other files");
	}
	if (option("--skip-secrets") != NULL && !is_dry_run())
		usage_error("--skip-secrets needs --dry-run");
	if (option("--allow-unchecked") != NULL && option("--require-validation") != NULL)
		usage_error("--allow-unchecked cannot be combined with --require-validation");
	registry_open(!is_dry_run());
	if (has_read_only_token() && option("--skip-secrets") == NULL)
		fail("the token is read-only, so it needs --dry-run --skip-secrets");
	for (size_t i = 0; operand(i) != NULL; i++)
		declare_path(operand(i));
	finish_declarations();
	stop_if_rejected();
	FOR_EACH_OBJECT(o)
		is_empty = false;
	if (is_empty && option("--prune") != NULL) {
		set_hint("If that is intended, declare only one existing organization, "
			 "as in `organizations: {acme: {}}`.");
		fail("the files declare nothing, so --prune would delete every managed object");
	}
	records_load(name);
	plan_renames();
	stop_if_rejected();
	check_caller();
	if (rejections != NULL && is_auditor() && !is_site_admin()) {
		blame(NULL);
		set_hint("Use a token of the account that applies the files, "
			 "or read the configuration with `packhouse export`.");
		fail("the auditor role does not allow `apply`, even with --dry-run");
	}
	stop_with("you lack the permissions for this configuration");
	plan();
	check_plan();
	stop_if_rejected();
	vanished = plan_removals();
	blame(NULL);
	validate_plan();
	stop_if_rejected();
	FOR_EACH_OBJECT(o)
		warn_about_patterns(o);
	if (is_dry_run()) {
		FOR_EACH_OBJECT(o) {
			blame(o);
			preview(o);
			if (o->at != NULL || o->action != ACTION_NONE)
				report(o);
		}
	} else {
		confirm_removals();
		execute(vanished);
	}
	registry_close();
	differs = report_summary();
	flush_output();
	if (differs && is_dry_run())
		exit(EXIT_DRIFT);
}
