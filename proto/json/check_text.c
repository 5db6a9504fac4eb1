/* Prints the findings, the warnings and the summary of a consistency check. */
#include "proto/json/check_text.h"

#include <string.h>

#include "proto/base/utf8.h"

static void print_counts(FILE *out, const char *label, json_t *counts)
{
	const char *key;
	json_t *count;
	char name[128];

	json_object_foreach(counts, key, count) {
		escape_line(name, sizeof(name), key, strlen(key));
		if (json_integer_value(count) > 0)
			fprintf(out, "%-8s %s: %lld\n", label, name, json_integer_value(count));
	}
}

static void print_member(FILE *out, const char *prefix, const json_t *object, const char *key)
{
	const json_t *text = json_object_get(object, key);
	char line[2048];

	if (!json_is_string(text))
		return;
	escape_line(line, sizeof(line), json_string_value(text), json_string_length(text));
	fprintf(out, "%s%s", prefix, line);
}

static void print_leftovers(FILE *out, const json_t *leftovers)
{
	const json_t *row;
	size_t i;

	json_array_foreach(leftovers, i, row) {
		print_member(out, "  ", row, "description");
		print_member(out, ". To remove this, run as ", row, "run_by");
		print_member(out, ":\n    ", row, "command");
		fputc('\n', out);
	}
}

void check_text_print(FILE *out, const json_t *result)
{
	print_counts(out, "FINDING", json_object_get(result, "checks"));
	if (json_integer_value(json_object_get(json_object_get(result, "checks"),
					       "copy_at_a_node_that_is_no_member")) > 0)
		fputs("copy_at_a_node_that_is_no_member is expected after data has moved, "
		      "and clears automatically. Check again in a few minutes.\n",
		      out);
	print_counts(out, "warning", json_object_get(result, "warnings"));
	print_leftovers(out, json_object_get(result, "leftover_access"));
	fprintf(out, "%lld findings; %lld partitions and %lld replicas compared, epoch %lld\n",
		json_integer_value(json_object_get(result, "findings")),
		json_integer_value(json_object_get(result, "partitions")),
		json_integer_value(json_object_get(result, "copies")),
		json_integer_value(json_object_get(result, "epoch")));
}

int check_exit_status(const json_t *result)
{
	const json_t *clean = json_object_get(result, "clean");

	return json_is_boolean(clean) ? json_is_false(clean) : CANNOT_CHECK;
}

bool check_progress_print(FILE *out, const char *phase, long long remaining)
{
	if (phase == NULL || strcmp(phase, "repairs") != 0)
		return false;
	fprintf(out,
		"waiting for the repairs after a restore, failover or "
		"promotion: %lld checks remaining\n",
		remaining);
	return true;
}
