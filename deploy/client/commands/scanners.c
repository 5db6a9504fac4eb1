/* `packhouse scanner`: the workers that scan images and verify signatures. */
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"

#define SCANNERS "admin/scanners"

static const char *as_state(const json_t *scanner)
{
	if (json_is_true(member(scanner, "silent")))
		return "unreachable";
	if (string_at(scanner, "database_built_at") == NULL)
		return "no-database";
	return json_is_true(member(scanner, "stale")) ? "stale-database" : "ok";
}

void scanner_list(void)
{
	const json_t *all = get(SCANNERS), *queue = member(all, "queue");

	if (option("--json") != NULL) {
		show_list(all, NULL);
		return;
	}
	show_list(member(all, "scanners"),
		  COLUMNS(COLUMN("NAME", "name"), {"STATE", "", as_state},
			  {"LAST-SEEN", "seen_at", as_time_or_never},
			  COLUMN("DATABASE-BUILT", "database_built_at"),
			  COLUMN("JOBS", "jobs")));
	print_line("Images to scan: %s. Attachments to verify: %s. Components to match: %s. "
		   "Failed scans: %s.",
		   text_at(queue, "read"), text_at(queue, "verify"), text_at(queue, "match"),
		   text_at(queue, "failed"));
	if (json_array_size(member(all, "required_by")) > 0)
		print_line("Pull policies that need a scanner: %s",
			   text_at(all, "required_by"));
}

void scanner_add(void)
{
	const json_t *scanner;

	label_field("name", "NAME");
	scanner = request(
		"POST", SCANNERS,
		pack("{ss sb}", "name", operand(0), "replace", option("--replace") != NULL));
	show_result(scanner, "%s", text_at(scanner, "token"));
}

void scanner_remove(void)
{
	const char *path;
	json_t *scanners = member(get(SCANNERS), "scanners"), *scanner;
	size_t i;

	json_array_foreach(scanners, i, scanner) {
		if (!equal(string_at(scanner, "name"), operand(0)))
			continue;
		path = format(SCANNERS "/%s", text_at(scanner, "id"));
		rehearse("DELETE", path, NULL);
		confirm(scanner, "The token of the scanner %s will stop working.%s", operand(0),
			json_array_size(scanners) > 1
				? ""
				: " It is the last scanner, so policies that require a scan "
				  "or a signature will refuse new images.");
		show_result(request("DELETE", path, NULL), "deleted the scanner %s",
			    operand(0));
		return;
	}
	fail("there is no scanner %s; `packhouse scanner list` shows the names", operand(0));
}
