/* The output of `status`. */
#include <string.h>
#include <sys/param.h>

#include "proto/json/cluster_text.h"

constexpr int COLUMNS_MAX = 7;

static bool field_is(const json_t *object, const char *name, const char *value)
{
	const char *text = json_string_value(json_object_get(object, name));

	return text != NULL && strcmp(text, value) == 0;
}

static bool has_entry(const json_t *list, const char *name, const char *value)
{
	json_t *entry;
	size_t i;

	json_array_foreach(list, i, entry)
		if (field_is(entry, name, value))
			return true;
	return false;
}

static bool has_finding(const json_t *status, const char *name, const char *value)
{
	return has_entry(json_object_get(status, "findings"), name, value);
}

static json_t *copy_list(const json_t *object, const char *name)
{
	const json_t *list = json_object_get(object, name);

	return json_is_array(list) ? json_deep_copy(list) : json_array();
}

void status_add_common_fields(json_t *status, const json_t *layout, json_t *bucket)
{
	json_t *problem;
	bool well = true;
	size_t i;

	json_object_set_new(status, "findings", copy_list(status, "problems"));
	json_array_foreach(json_object_get(status, "problems"), i, problem) {
		well &= field_is(problem, "severity", "info");
		json_object_set(problem, "what",
				json_array_get(json_object_get(problem, "details"), 0));
		json_object_set(problem, "help", json_object_get(problem, "remedy"));
	}
	json_object_update_new(status, json_pack("{sb so so sO? sO?}", "well", well,
						 "components", copy_list(status, "processes"),
						 "disks", copy_list(layout, "nodes"), "copies",
						 json_object_get(layout, "replicas"), "bucket",
						 bucket));
}

/* Sets the widths of the least important columns to 0 until the table fits. */
static void omit_columns(const char *const columns[][2], int *widths, size_t count)
{
	static const char *const optional[] = {"SINCE", "HOST"};
	size_t total = 2 * (count - 1);

	for (size_t i = 0; i < count; i++)
		total += (size_t)widths[i];
	for (size_t k = 0; k < countof(optional); k++)
		for (size_t i = 0; i < count; i++)
			if (!report_fits(total) && strcmp(columns[i][0], optional[k]) == 0) {
				total -= (size_t)widths[i] + 2;
				widths[i] = 0;
			}
}

/* `columns` has a heading and a field name for each column. */
static void print_processes(struct arena *a, const json_t *rows, const char *const columns[][2],
			    size_t count)
{
	int widths[COLUMNS_MAX] = {};

	for (int printing = 0; printing < 2 && json_array_size(rows) > 0; printing++) {
		for (size_t cell = 0; cell < (json_array_size(rows) + 1) * count; cell++) {
			size_t i = cell % count;
			const json_t *row = json_array_get(rows, cell / count - 1);
			const char *text = cell < count ? columns[i][0]
							: report_text(a, row, columns[i][1]);

			if (!printing)
				widths[i] = MAX(widths[i], (int)strlen(text));
			else if (i + 1 == count)
				puts(text);
			else if (widths[i] > 0)
				printf("%-*s  ", widths[i], text);
		}
		if (printing)
			putchar('\n');
		else
			omit_columns(columns, widths, count);
	}
}

static void print_bucket(struct arena *a, const json_t *bucket, bool at_second_site)
{
	bool stale = report_flag(bucket, "stale");
	const char *state = report_flag(bucket, "reachable") ? "reachable" : "unreachable";

	report_print(a, "Bucket%s: %s, mode %s, %s%s\n",
		     at_second_site ? " of the first site, as its keeper last reported" : "",
		     report_text(a, bucket, "url"), report_text(a, bucket, "mode"),
		     report_flag(bucket, "read_only") ? "read-only, " : "",
		     stale ? "state unknown" : state);
	if (!stale)
		report_print(a,
			     "Layers in the bucket: %llu; only there: %llu; "
			     "waiting to be copied: %llu\n",
			     report_count(bucket, "stored_blobs"),
			     report_count(bucket, "cold_blobs"),
			     report_count(bucket, "waiting_blobs"));
	putchar('\n');
}

static void print_backup(struct arena *a, const json_t *backup)
{
	const json_t *complete = json_object_get(backup, "complete_at");

	report_print(a, "Last backup: %s",
		     json_is_null(backup) ? "never" : report_text(a, backup, "made_at"));
	if (complete != NULL && !json_equal(complete, json_object_get(backup, "made_at")))
		report_print(a, ", without layers. Last complete backup: %s",
			     json_is_null(complete) ? "never" : report_string(a, complete));
	report_print(a, "\n\n");
}

static void print_storage(struct arena *a, const json_t *status)
{
	const json_t *disks = json_object_get(status, "disks"), *part;
	bool at_second_site = *report_text(a, status, "site") != '\0';

	if (json_array_size(disks) > 0) {
		disks_print(a, disks,
			    has_finding(status, "code", "keeper_down") ||
				    has_finding(status, "code", "database_write_failed"));
		report_print(
			a, "Replicas of each layer: %llu%s\n\n", report_count(status, "copies"),
			has_finding(status, "code", "layers_lost") ? " (except lost layers)"
								   : "");
	}
	if ((part = json_object_get(status, "rebuild")) != NULL)
		report_print(a, "%s.\n\n", report_text(a, part, "summary"));
	if (json_is_object(json_object_get(status, "bucket")))
		print_bucket(a, json_object_get(status, "bucket"), at_second_site);
	if (at_second_site)
		report_print(
			a,
			"This site's bucket was not checked. Run `packhouse bucket check`, or "
			"`packhouse promote --dry-run` if the first site is down.\n\n");
	if ((part = json_object_get(status, "backup")) != NULL)
		print_backup(a, part);
}

static void print_probe(struct arena *a, const json_t *probe)
{
	const char *target = arena_printf(
		a, "%s%s", field_is(probe, "kind", "listener") ? "the listener of " : "",
		report_text(a, probe, "target"));

	if (field_is(probe, "state", "passed"))
		report_print(a, "Probe of %s: passed at %s (%s)\n", target,
			     report_text(a, probe, "checked_at"),
			     field_is(probe, "operation", "write") ? "token, write and read"
			     : field_is(probe, "operation", "read")
				     ? "token and read; no write"
				     : "token; no write, and no layer to read");
	else
		report_print(a, "Probe of %s: %s at the step %s: %s\n", target,
			     field_is(probe, "state", "unused") ? "not counted; it fails"
								: "failing",
			     report_text(a, probe, "step"), report_text(a, probe, "error"));
}

static void print_probes(struct arena *a, const json_t *probes)
{
	json_t *probe;
	size_t i;

	json_array_foreach(probes, i, probe)
		print_probe(a, probe);
	if (probes != NULL)
		puts(i > 0 ? ""
			   : "Probe: no recent result, so access by clients is unchecked\n");
}

static void print_finding(struct arena *a, const json_t *finding)
{
	json_t *detail;
	size_t i;

	report_print(a, "%s: %s (%s)\n",
		     report_flag(finding, "dismissed") ? "dismissed"
						       : report_text(a, finding, "severity"),
		     report_text(a, finding, "summary"), report_text(a, finding, "code"));
	json_array_foreach(json_object_get(finding, "details"), i, detail)
		if (!json_equal(detail, json_object_get(finding, "summary")))
			report_print(a, "  - %s\n", report_string(a, detail));
	if (report_count(finding, "count") > i)
		report_print(a, "  - and %llu more\n", report_count(finding, "count") - i);
	report_print(a, "  %s.\n\n", report_text(a, finding, "remedy"));
}

/* A copy in which each `name` also tells the kind of the process. The keeper's files are named
 * metadb. */
static json_t *with_full_names(const json_t *status, const char *list)
{
	json_t *rows = copy_list(status, list), *row;
	size_t i;

	json_array_foreach(rows, i, row) {
		const char *kind = json_string_value(json_object_get(row, "kind"));
		const char *name = json_string_value(json_object_get(row, "name"));

		if (field_is(row, "name", "metadb") || field_is(row, "kind", "keeper"))
			json_object_set_new(row, "name", json_string("keeper"));
		else if (field_is(row, "kind", "database"))
			json_object_set_new(row, "name", json_string("database"));
		else if (kind != NULL && name != NULL && strstr(name, kind) == NULL)
			json_object_set_new(row, "name", json_sprintf("%s %s", kind, name));
	}
	return rows;
}

/* Does the registry's list say everything about the processes of this host? */
static bool host_is_listed(struct arena *a, const json_t *status)
{
	json_t *process;
	size_t i;

	json_array_foreach(json_object_get(status, "processes"), i, process)
		if (!field_is(process, "state", "ready"))
			return false;
	return json_array_size(json_object_get(status, "components")) > 0 &&
	       *report_text(a, status, "site") == '\0';
}

/* Returns a sentence that names read-only or maintenance mode, or NULL in normal mode. */
static const char *mode_line(struct arena *a, const json_t *status)
{
	json_t *finding;
	size_t i;

	json_array_foreach(json_object_get(status, "findings"), i, finding) {
		json_t *detail = json_array_get(json_object_get(finding, "details"), 0);

		if (!field_is(finding, "code", "writes_disabled"))
			continue;
		if (strstr(report_string(a, detail), "maintenance") == NULL)
			return "The registry is in read-only mode, so pushes are rejected.";
		return "The registry is in maintenance mode, so pulls and pushes are rejected.";
	}
	return NULL;
}

void status_print(struct arena *a, const json_t *status, bool terminal, const char *command)
{
	static const char *const host[][2] = {
		{"ON THIS HOST", "name"}, {"STATE", "state"},	  {"PID", "pid"},
		{"SINCE", "since"},	  {"VERSION", "version"},
	};
	static const char *const registry[][2] = {
		{"PROCESS", "kind"},
		{"NAME", "name"},
		{"HOST", "host"},
		{"STATE", "state"},
		{"SINCE", "started_at"},
		{"VERSION", "version"},
		{"CONFINEMENT", "confinement"},
	};
	json_t *local = (terminal ? with_full_names : copy_list)(status, "processes");
	json_t *all = (terminal ? with_full_names : copy_list)(status, "components"), *finding;
	const json_t *probes = json_object_get(status, "probes");
	const char *mode = mode_line(a, status);
	size_t i;

	report_begin(terminal, command);
	if (json_object_get(status, "dir") != NULL && !(terminal && host_is_listed(a, status)))
		print_processes(a, local, host, 5);
	print_processes(a, all, registry + terminal,
			COLUMNS_MAX - terminal); /* the name has the kind */
	json_decref(local);
	json_decref(all);
	print_storage(a, status);
	print_probes(a, probes);
	json_array_foreach(json_object_get(status, "findings"), i, finding)
		print_finding(a, finding);
	if (!json_is_false(json_object_get(status, "stale")))
		report_print(a, "This list is incomplete, because some checks cannot run.\n");
	else if (has_finding(status, "code", "verification_pending"))
		report_print(a, "This list may be incomplete until the layers are verified.\n");
	else if (report_flag(status, "well") && json_array_size(probes) > 0 &&
		 (has_entry(probes, "state", "failing") ||
		  !has_entry(probes, "state", "passed")))
		report_print(a, "Clients may be affected, because a probe has not passed.\n");
	else if (report_flag(status, "well") && mode == NULL)
		report_print(a, "No problems found.\n");
	if (mode != NULL)
		report_print(a, "%s\n", mode);
}
