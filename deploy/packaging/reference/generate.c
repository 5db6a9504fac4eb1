/*
 * generate-manual [--check] SOURCE_DIRECTORY PROGRAM...
 *
 * Writes the committed files that are derived from the source code: the manual's reference
 * pages, and the list of settings that deploy/up and the Helm chart read. Each PROGRAM
 * contributes its --help to the command reference. With --check the generator changes nothing,
 * and fails if a file is out of date.
 */
#include "deploy/packaging/reference/generate.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/plain_text.h"
#include "proto/problems/problems.h"
#include "proto/settings/rows.h"

constexpr size_t FILE_MAX = 1024 * 1024;
#define MARKER "<!-- table: "

static const struct metric_row {
	const char *kind, *name, *label, *help;
} METRICS[] = {
#define METRIC(id, kind, name, labels, help) {KIND_##kind, name, labels, help},
#define KIND_COUNTER			     "counter"
#define KIND_GAUGE			     "gauge"
#define KIND_HISTOGRAM			     "histogram"
#include "proto/base/metrics_table.h"
};
#define METRIC_ROWS countof(METRICS)

/* The table in order: a name for each section, NULL for each setting. */
static const char *const SECTIONS[] = {
#define SETTING_SECTION(name) name,
#define SETTING(...)	      NULL,
#include "proto/settings/settings_table.h"
};
#define ENTRIES countof(SECTIONS)

static void print_settings_list(FILE *out)
{
	static const char *const kinds[] = {[SETTING_KIND_INT] = "int",
					    [SETTING_KIND_SIZE] = "size",
					    [SETTING_KIND_TIME] = "time",
					    [SETTING_KIND_BOOL] = "bool",
					    [SETTING_KIND_TEXT] = "text"};

	fputs("# Generated from proto/settings/settings_table.h by `" REGENERATE "`.\n"
	      "# Lines are `KEY: READERS KIND [MIN MAX]` or `ALIAS: alias KEY`. "
	      "This is also YAML.\n",
	      out);
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];

		fprintf(out, "%s: ", row->key);
		setting_readers_print(out, row, ",");
		fprintf(out, " %s", kinds[row->kind]);
		if (row->kind == SETTING_KIND_INT)
			fprintf(out, " %lld %lld", (long long)row->min, (long long)row->max);
		fputc('\n', out);
		for (const char *const *alias = row->aliases; *alias != NULL; alias++)
			fprintf(out, "%s: alias %s\n", *alias, row->key);
	}
}

static void print_key_and_default(FILE *out, const struct setting_row *row)
{
	fprintf(out, "| `%s` | ", row->key);
	if (row->kind == SETTING_KIND_TEXT && row->text[0] == '\0') {
		fputs("none", out);
	} else {
		fputc('`', out);
		setting_row_print(out, row);
		fputc('`', out);
	}
}

static void print_setting(FILE *out, const struct setting_row *row)
{
	static const char *const tiers[] = {[SETTING_COMMON] = "",
					    [SETTING_DEPLOYMENT] = "*Deployment.* ",
					    [SETTING_ADVANCED] = "*Advanced.* "};

	print_key_and_default(out, row);
	fputs(" | ", out);
	setting_readers_print(out, row, ", ");
	fprintf(out, " | %s%s", tiers[row->tier], row->doc);
	for (const char *const *alias = row->aliases; *alias != NULL; alias++)
		fprintf(out, " Alias: `%s`.", *alias);
	fprintf(out, row->example[0] == '\0' ? " | %s|\n" : " | `%s` |\n", row->example);
}

static void print_common_settings(FILE *out)
{
	fputs("| Setting | Default | Summary |\n|---|---|---|\n", out);
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];

		if (row->tier != SETTING_COMMON)
			continue;
		print_key_and_default(out, row);
		fprintf(out, " | %.*s |\n", setting_summary_length(row->doc), row->doc);
	}
}

/* Prints the table of a SETTING_SECTION, and returns the number of its settings. */
static size_t print_settings(FILE *out, const char *section)
{
	const struct setting_row *rows = SETTING_ROWS;
	size_t at = 0, count = 0;

	if (strcmp(section, "common") == 0) {
		print_common_settings(out);
		return 0; /* they are also in their sections */
	}
	for (; at < ENTRIES && (SECTIONS[at] == NULL || strcmp(SECTIONS[at], section) != 0);
	     at++)
		rows += SECTIONS[at] == NULL;
	while (++at < ENTRIES && SECTIONS[at] == NULL)
		count++;
	fputs("| Setting | Default | Read by | Description | Example |\n"
	      "|---|---|---|---|---|\n",
	      out);
	for (enum setting_tier tier = 0; tier < SETTING_TIER_COUNT; tier++)
		for (size_t i = 0; i < count; i++)
			if (rows[i].tier == tier)
				print_setting(out, &rows[i]);
	return count;
}

/* Prints the table of the metrics with this prefix, and returns the number of rows it covers.
 */
static size_t print_metrics(FILE *out, const char *prefix)
{
	size_t count = 0;

	fputs("| Metric | Type | Labels | Description |\n|---|---|---|---|\n", out);
	for (size_t i = 0; i < METRIC_ROWS;) {
		const struct metric_row *first = &METRICS[i];
		bool is_problem = strcmp(first->name, "packhouse_keeper_problems") == 0;

		if (strncmp(first->name, prefix, strlen(prefix)) != 0) {
			i++;
			continue;
		}
		fprintf(out, "| `%s` | %s |", first->name, first->kind);
		/* A metric has one row for each value of its label. */
		for (; i < METRIC_ROWS && strcmp(METRICS[i].name, first->name) == 0;
		     i++, count++)
			if (first->label[0] != '\0' && !is_problem)
				fprintf(out, "%s `%s`", &METRICS[i] == first ? "" : ",",
					METRICS[i].label);
		if (is_problem)
			fputs(" [`code`, `severity`](problems.md#codes)", out);
		/* metric_set_why() adds this label at run time. */
		if (first->label[0] == '\0' && strstr(first->help, "`why`") != NULL)
			fputs(" `why`", out);
		fprintf(out, " | %s. |\n", first->help);
	}
	return count;
}

static size_t print_problems(FILE *out, const char *severity)
{
	size_t count = 0;

	fputs("| Code | Meaning | Remedy |\n|---|---|---|\n", out);
	for (enum problem p = 0; p < PROBLEM_COUNT; p++) {
		const struct problem_kind *kind = &problem_catalog[p];

		if (strcmp(kind->severity, severity) != 0)
			continue;
		fprintf(out, "| `%s` | %s. | %s. |\n", kind->code, kind->summary, kind->remedy);
		count++;
	}
	return count;
}

/* A missing or unreadable file counts as empty. */
static const char *read_file(struct generator *g, const char *path)
{
	struct slice text;
	const char *why;

	if (plain_text_file(g->a, path, FILE_MAX, &text, &why) < 0)
		return "";
	return (const char *)text.data;
}

FILE *generator_begin(struct generator *g, const char *path)
{
	g->path = arena_printf(g->a, "%s/%s", g->root, path);
	g->out = open_memstream(&g->text, &g->len);
	if (g->out == NULL)
		fatal("out of memory");
	return g->out;
}

static bool write_file(const char *path, const char *text)
{
	FILE *out = fopen(path, "we");
	bool written = out != NULL && fputs(text, out) >= 0;

	if ((out != NULL && fclose(out) != 0) || !written) {
		perror(path);
		return false;
	}
	return true;
}

void generator_end(struct generator *g)
{
	bool current;

	fclose(g->out);
	current = strcmp(g->text, read_file(g, g->path)) == 0;
	if (!current && g->check)
		fprintf(stderr, "%s is out of date: run `" REGENERATE "`\n", g->path);
	else if (!current)
		current = write_file(g->path, g->text);
	g->failed |= !current;
	free(g->text);
}

/*
 * Keeps the hand-written text of a page, and replaces the table after each marker. The tables
 * must cover `rows` source rows in total, so that none is left out.
 */
static void generate_tables(struct generator *g, const char *path,
			    size_t (*print_table)(FILE *, const char *), size_t rows)
{
	FILE *out = generator_begin(g, path);
	const char *old = read_file(g, g->path);
	size_t printed = 0;
	bool in_table = false;
	char name[64];

	for (size_t len; *old != '\0'; old += len + (old[len] == '\n')) {
		len = strcspn(old, "\n");
		if (in_table && *old == '|')
			continue;
		fprintf(out, "%.*s\n", (int)len, old);
		in_table = sscanf(old, MARKER "%63s", name) == 1;
		if (in_table)
			printed += print_table(out, name);
	}
	if (printed != rows)
		fatal("%s needs one line `" MARKER "NAME -->` for each section of its source",
		      path);
	generator_end(g);
}

/* Runs a shell command, which finds `argument` in $ARGUMENT. */
static void print_output(FILE *out, const char *command, const char *argument)
{
	FILE *in = setenv("ARGUMENT", argument, 1) == 0 ? popen(command, "re") : NULL;

	for (int c; in != NULL && (c = getc(in)) != EOF;)
		putc(c, out);
	if (in == NULL || pclose(in) != 0)
		fatal("%s failed for %s", command, argument);
}

static void generate_commands(struct generator *g, char **programs)
{
	FILE *out = generator_begin(g, "deploy/docs/commands.md");

	fputs("# Command reference\n\n"
	      "<!-- Generated from the help texts by `" REGENERATE "`. -->\n\n"
	      "This page contains the help text of each command and program. "
	      "[The command-line guide](command-line.md) has examples.\n"
	      "Arguments in `[ ]` are optional, and those followed by `…` may be repeated.\n\n"
	      "## packhouse\n\n```text\n",
	      out);
	if (setenv("PACKHOUSE_CLIENT", CLIENT_PROGRAM, 1) != 0)
		fatal("out of memory");
	print_output(out, "\"$ARGUMENT/deploy/packhouse\" --help", g->root);
	fputs("```\n\n### All commands\n\n```text\n", out);
	print_output(out, "\"$ARGUMENT/deploy/packhouse\" help all", g->root);
	fputs("```\n\n## deploy/up\n\n`packhouse up` accepts these options.\n\n```text\n", out);
	print_output(out, "\"$ARGUMENT/deploy/up\" --help", g->root);
	fputs("```\n\n## deploy/down\n\n```text\n", out);
	print_output(out, "\"$ARGUMENT/deploy/down\" --help", g->root);
	for (; *programs != NULL; programs++) {
		fprintf(out, "```\n\n## %s\n\n```text\n", basename(*programs));
		print_output(out, "\"$ARGUMENT\" --help", *programs);
	}
	fputs("```\n", out);
	generator_end(g);
}

int main(int argc, char **argv)
{
	struct generator g = {.check = argc > 1 && strcmp(argv[1], "--check") == 0};

	if (argc < 3 + g.check) {
		fputs("usage: generate-manual [--check] SOURCE_DIRECTORY PROGRAM...\n", stderr);
		return 2;
	}
	g.a = arena_new();
	g.root = argv[1 + g.check];
	print_settings_list(generator_begin(&g, "deploy/host/lib/settings.txt"));
	generator_end(&g);
	/* A chart must be self-contained, so it has its own copy. */
	print_settings_list(generator_begin(&g, "deploy/chart/settings.txt"));
	generator_end(&g);
	generate_tables(&g, "deploy/docs/settings.md", print_settings, SETTING_ROW_COUNT);
	generate_tables(&g, "deploy/docs/metrics.md", print_metrics, METRIC_ROWS);
	generate_tables(&g, "deploy/docs/problems.md", print_problems, PROBLEM_COUNT);
	generate_commands(&g, argv + 2 + g.check);
	generate_rest_api(&g);
	arena_free(g.a);
	return g.failed;
}
