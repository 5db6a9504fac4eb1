/*
 * Reading all sources in their order. Every mistake is printed with its position, not only the
 * first one, so that an operator can correct a file in one round.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/log.h"
#include "proto/base/plain_text.h"
#include "proto/settings/args.h"
#include "proto/settings/rows.h"
#include "proto/settings/settings.h"

constexpr int WHY_MAX = 512;
constexpr size_t FILE_MAX = 1024 * 1024;
constexpr int EXIT_USAGE = 2;

struct reading {
	enum setting_readers program;
	struct arena *arena;
	const char **places; /* where the value of each row was set; NULL: nowhere */
	int mistakes;
	const char *config;
	bool check;
	bool dump;
	bool help;
	bool version;
};

/* While settings_load() runs. */
static struct reading *now;

extern char **environ;

static void mistake(struct reading *r, const char *place, const char *why)
{
	char *line = arena_printf(r->arena, "%s: %s\n", place, why);

	redact_tokens(line);
	fputs(line, stderr);
	r->mistakes++;
}

static void say_of(const char *key, const char *fmt, va_list args)
{
	const struct setting_row *row = setting_row_find(key);
	const char *place;
	char line[4096] = "";
	FILE *out = fmemopen(line, sizeof(line) - 1, "w");

	if (out == NULL)
		fatal("out of memory");
	if (row == NULL)
		fatal("%s is not a setting", key);
	place = now == NULL ? NULL : now->places[row - SETTING_ROWS];
	if (place != NULL)
		fprintf(out, "%s: ", place);
	fputs(row->key, out);
	if ((place != NULL || row->kind != SETTING_KIND_TEXT) && !setting_row_secret(row)) {
		fputs(" = ", out);
		setting_row_print(out, row);
	}
	if (place == NULL && row->kind != SETTING_KIND_TEXT)
		fputs(" (the default)", out);
	fputs(": ", out);
	vfprintf(out, fmt, args);
	fclose(out);
	redact_tokens(line);
	fprintf(stderr, "%s\n", line);
}

void settings_wrong(const char *key, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	say_of(key, fmt, args);
	va_end(args);
	if (now != NULL)
		now->mistakes++;
}

void settings_warn(const char *key, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	say_of(key, fmt, args);
	va_end(args);
}

bool settings_checking(void)
{
	return now != NULL && now->check;
}

/*
 * In free text, '#' may belong to the value, and released versions read it so. Warn wherever
 * the stored value ends in something that looks like a comment.
 */
static void warn_of_comment(struct arena *a, const struct setting_row *row, const char *value)
{
	const char *stored, *why;
	bool comment;

	while (setting_blank(value) > 0)
		value += setting_blank(value);
	if (row->kind != SETTING_KIND_TEXT || value[0] == '"' || value[0] == '\'')
		return;
	stored = row->form(a, setting_value_trim(a, value), &why);
	comment = stored[0] == '#';
	for (const char *at = stored; *at != '\0'; at++)
		comment = comment || (setting_blank(at) > 0 && at[setting_blank(at)] == '#');
	if (comment)
		settings_warn(
			row->key,
			"the # and the text after it are part of this value, not a "
			"comment; to add a comment, quote the value or use a separate line");
}

static void apply(struct reading *r, const char *place, const char *key, const char *value)
{
	const struct setting_row *row = setting_row_find(key);
	char why[WHY_MAX];

	if (settings_set(key, value, why, sizeof(why)) < 0) {
		mistake(r, place, why);
		return;
	}
	r->places[row - SETTING_ROWS] = arena_strdup(r->arena, place);
	warn_of_comment(r->arena, row, value);
}

/* End of the key: "key = value", or "key: value" if there is such a setting. */
static char *separator(struct arena *a, char *text)
{
	size_t len = strcspn(text, ":=");

	if (text[len] == ':' &&
	    setting_row_find(setting_value_trim(a, arena_memdup(a, text, len))) != NULL)
		return text + len;
	return strchr(text, '=');
}

static void read_line(struct reading *r, const char *place, char *text)
{
	const struct setting_row *row;
	const char *key;
	char *end;

	while (setting_blank(text) > 0)
		text += setting_blank(text);
	if (*text == '\0' || *text == '#' || *text == ';')
		return;
	end = separator(r->arena, text);
	if (end == NULL) {
		mistake(r, place,
			*text == '[' ? "sections are not supported; write the full key, as "
				       "in gateway.port = 5000"
				     : "expected `key = value`, such as gateway.port = 5000");
		return;
	}
	*end = '\0';
	key = setting_value_trim(r->arena, text);
	row = setting_row_find(key);
	if (row != NULL && r->places[row - SETTING_ROWS] != NULL)
		fprintf(stderr, "%s: %s is also set in %s; this line takes precedence\n", place,
			row->key, r->places[row - SETTING_ROWS]);
	apply(r, place, key, end + 1);
}

static void read_file(struct reading *r)
{
	char place[WHY_MAX];
	struct slice text;
	const char *why;
	char *line;

	if (plain_text_file(r->arena, r->config, FILE_MAX, &text, &why) < 0) {
		mistake(r, r->config, why);
		return;
	}
	line = (char *)text.data;
	for (int number = 1; line != NULL; number++) {
		char *end = strchr(line, '\n');

		if (end != NULL)
			*end++ = '\0';
		snprintf(place, sizeof(place), "%s:%d", r->config, number);
		read_line(r, place, line);
		line = end;
	}
}

/* Warn of a variable whose name looks like a typo of a setting. Others with this prefix are
 * allowed. */
static void warn_of_name(const char *name, const char *shown)
{
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const char *near = setting_row_near(&SETTING_ROWS[i], name);

		if (near == NULL)
			continue;
		fprintf(stderr,
			"environment, %s: ignored because it is not a setting; did you mean "
			"%s?\n",
			shown, near);
		return;
	}
}

/* Kubernetes tells each container where services are, under names that may be those of
 * settings: a service "packhouse-gateway" makes PACKHOUSE_GATEWAY_PORT=tcp://10.0.0.1:5000. */
static bool is_service_link(const struct setting_row *row, const char *value)
{
	return row->kind == SETTING_KIND_INT && strncmp(value, "tcp://", 6) == 0;
}

/* The environment has no order, so two names for one setting are an error. */
static void apply_variable(struct reading *r, const struct setting_row *row, const char *name,
			   const char *value)
{
	static const char SOURCE[] = "environment, ";
	const char *place = arena_printf(r->arena, "%s%s", SOURCE, name);
	const char *before = r->places[row - SETTING_ROWS];

	if (row->aliases[0] != NULL && before != NULL &&
	    strncmp(before, SOURCE, strlen(SOURCE)) == 0)
		mistake(r, place,
			arena_printf(r->arena, "%s also sets %s; unset one of the two",
				     before + strlen(SOURCE), row->key));
	else
		apply(r, place, row->key, value);
}

/* PACKHOUSE_GATEWAY_PORT → gateway.port */
static void read_environment(struct reading *r)
{
	static const char PREFIX[] = "PACKHOUSE_";

	for (char **v = environ; *v != NULL; v++) {
		size_t len = strcspn(*v, "=");
		const struct setting_row *row;
		const char *name;

		if ((*v)[len] == '\0' || strncmp(*v, PREFIX, sizeof(PREFIX) - 1) != 0)
			continue;
		name = arena_memdup(r->arena, *v, len);
		row = setting_row_find(name + sizeof(PREFIX) - 1);
		if (row == NULL)
			warn_of_name(name + sizeof(PREFIX) - 1, name);
		else if (!is_service_link(row, *v + len + 1))
			apply_variable(r, row, name, *v + len + 1);
	}
}

static bool take_switch(struct reading *r, const struct flag *f)
{
	if (f->value != NULL)
		return false;
	if (strcmp(f->key, "help") == 0)
		r->help = true;
	else if (strcmp(f->key, "version") == 0)
		r->version = true;
	else if (strcmp(f->key, "check") == 0)
		r->check = true;
	else if (strcmp(f->key, "dump") == 0)
		r->dump = true;
	else
		return false;
	return true;
}

static void apply_flag(struct reading *r, const struct flag *f)
{
	const char *place = arena_printf(r->arena, "flag --%s", f->key);
	char why[WHY_MAX];

	if (f->value != NULL)
		apply(r, place, f->key, f->value);
	else if (setting_row_find(f->key) != NULL)
		mistake(r, place, "a value is required, as in --gateway.port=5000");
	else if (settings_set(f->key, "", why, sizeof(why)) < 0)
		mistake(r, place, why);
}

/* First pass: only --config and the switches; second pass: the settings. */
static int read_flags(struct reading *r, int argc, char **argv, bool values)
{
	int i = 1;

	while (i < argc && strncmp(argv[i], "--", 2) == 0 && argv[i][2] != '\0') {
		struct flag f;

		i += args_split_flag(argc, argv, i, &f);
		if (strcmp(f.key, "config") == 0) {
			r->config = f.value;
			if (!values && (f.value == NULL || *f.value == '\0'))
				mistake(r, "flag --config", "a file name is required");
		} else if (!take_switch(r, &f) && values) {
			apply_flag(r, &f);
		}
	}
	return i;
}

static void load(struct reading *r, int argc, char **argv, const char *usage,
		 settings_check *check)
{
	int rest;

	settings_reset();
	read_flags(r, argc, argv, false);
	if (!r->help && !r->version) {
		if (r->config != NULL && *r->config != '\0')
			read_file(r);
		read_environment(r);
	}
	rest = read_flags(r, argc, argv, true);
	if (rest < argc && strcmp(argv[rest], "--") == 0)
		rest++;
	if (rest < argc)
		mistake(r, argv[rest], "unexpected argument; --help lists the options");
	if (r->mistakes == 0 && (r->help || r->version)) {
		puts(r->help ? usage : "packhouse " PACKHOUSE_VERSION);
		if (r->help)
			settings_print_help(stdout, r->program);
		exit(0);
	}
	/* With --dump some required settings may still be missing. */
	if (r->mistakes == 0 && check != NULL && (r->check || !r->dump))
		check();
	if (r->mistakes > 0)
		exit(EXIT_USAGE);
	if (r->dump)
		settings_dump(stdout);
	if (r->dump || r->check)
		exit(0);
}

void settings_load(int argc, char **argv, enum setting_readers program, const char *usage,
		   settings_check *check)
{
	struct reading r = {.arena = arena_new(), .program = program};

	r.places = arena_alloc(r.arena, SETTING_ROW_COUNT * sizeof(*r.places));
	now = &r;
	load(&r, argc, argv, usage, check);
	now = NULL;
	arena_free(r.arena);
}
