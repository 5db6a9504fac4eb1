/* Arguments, input files, JSON values and error messages of the running command. */
#include "deploy/client/invocation.h"

#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/plain_text.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"
#include "proto/json/json_text.h"
#include "proto/settings/rows.h"
#include "proto/settings/value.h"

constexpr int INPUT_MAX = 16 << 20;
constexpr long long DURATION_MAX = 36500 * DAY_MS;

struct invocation invocation;
static const char *error_hint, *error_context;
static void (*error_cleanup)(void);
static json_t *applied_changes;

struct arena *begin_scope(void)
{
	struct arena *outer = invocation.arena;

	invocation.arena = arena_new();
	return outer;
}

void end_scope(struct arena *outer)
{
	arena_free(invocation.arena);
	invocation.arena = outer;
}

char *format(const char *fmt, ...)
{
	va_list args;
	char *text;

	va_start(args, fmt);
	text = arena_vprintf(invocation.arena, fmt, args);
	va_end(args);
	return text;
}

const struct syntax *read_synopsis(const char *synopsis)
{
	char *text = format("%s [--json] [--json-fields LIST] [-q|--jq EXPR] [--debug] [--yes] "
			    "[--as-admin] [--dir DIR] [-h|--help]",
			    synopsis);
	char *colon = strchr(text, ':');

	if (colon != NULL && colon[-1] == '[')
		memcpy(colon - 1, " [", 2);
	else if (colon != NULL)
		*colon = ' ';
	return syntax_read(invocation.arena, text);
}

const char *escaped(const char *text)
{
	size_t len = strlen(text), size = len * ESCAPE_MAX + 1;
	char *line = xmalloc(size);

	len = escape_line(line, size, text, len);
	text = arena_memdup(invocation.arena, line, len);
	free(line);
	return text;
}

void erase_progress(void)
{
	if (invocation.shows_progress)
		fputs("\033[K", stderr);
	invocation.shows_progress = false;
}

static void print_message(FILE *to, const char *prefix, const char *text)
{
	erase_progress();
	fflush(stdout);
	fprintf(to, "%s%s\n", prefix, escaped(text));
}

void notice(const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	print_message(stderr, "", arena_vprintf(invocation.arena, fmt, args));
	va_end(args);
}

void set_hint(const char *hint)
{
	error_hint = hint;
}

void set_error_context(const char *context)
{
	error_context = context;
}

void record_change(const char *description)
{
	if (applied_changes == NULL)
		applied_changes = pack("[]");
	json_array_append_new(applied_changes, json_string_nocheck(description));
}

void set_error_cleanup(void (*cleanup)(void))
{
	error_cleanup = cleanup;
}

void fail(const char *fmt, ...)
{
	void (*cleanup)(void) = error_cleanup;
	va_list args;

	va_start(args, fmt);
	print_message(invocation.is_credential_helper ? stdout : stderr,
		      error_context != NULL ? format("packhouse: %s: ", escaped(error_context))
					    : "packhouse: ",
		      arena_vprintf(invocation.arena, fmt, args));
	va_end(args);
	if (error_hint != NULL)
		print_message(stderr, "", error_hint);
	for (size_t i = 0; i < json_array_size(applied_changes); i++)
		print_message(stderr, "Applied before the error: ",
			      json_string_value(json_array_get(applied_changes, i)));
	error_cleanup = NULL;
	error_hint = NULL;
	if (cleanup != NULL)
		cleanup();
	exit(1);
}

void usage_error(const char *fmt, ...)
{
	const char *text;
	va_list args;

	va_start(args, fmt);
	text = arena_vprintf(invocation.arena, fmt, args);
	va_end(args);
	fail("%s; usage: packhouse %s", text, invocation.synopsis);
}

static const char *unless_empty(const char *text)
{
	return text != NULL && *text != '\0' ? text : NULL;
}

const char *operand(size_t index)
{
	return index < invocation.args.operand_count ? invocation.args.operands[index] : NULL;
}

const char *option(const char *name)
{
	return unless_empty(arguments_find(&invocation.args, name));
}

bool is_dry_run(void)
{
	return invocation.is_dry_run || option("--dry-run") != NULL;
}

const char *environment(const char *name)
{
	return unless_empty(getenv(name));
}

const char *or_else(const char *text, const char *fallback)
{
	return text != NULL ? text : fallback;
}

bool has_word(const char *list, const char *word)
{
	size_t len = strlen(word);

	for (; list != NULL && *list != '\0'; list += strspn(list, " ")) {
		if (strcspn(list, " ") == len && strncmp(list, word, len) == 0)
			return true;
		list += strcspn(list, " ");
	}
	return false;
}

bool equal(const char *a, const char *b)
{
	return a != NULL && b != NULL && strcmp(a, b) == 0;
}

json_t *option_list(const char *name)
{
	json_t *list = pack("[]");

	for (size_t i = 0; i < invocation.args.option_count; i++)
		if (equal(invocation.args.options[i].name, name) &&
		    *invocation.args.options[i].value != '\0')
			json_array_append(list, pack("s", invocation.args.options[i].value));
	return arguments_find(&invocation.args, name) != NULL ? list : NULL;
}

json_t *option_count(const char *name, int64_t min)
{
	const char *text = option(name);
	int64_t count;

	if (text == NULL)
		return NULL;
	if (setting_number_parse(SETTING_KIND_INT, text, &count) < 0 || count < min ||
	    count > INT32_MAX)
		usage_error("%s %s: expected a number from %d to %d", name, text, (int)min,
			    INT32_MAX);
	return pack("I", (json_int_t)count);
}

const char *format_time(time_t when)
{
	char text[32] = "";
	struct tm parts;

	if (gmtime_r(&when, &parts) != NULL)
		strftime(text, sizeof(text), "%FT%TZ", &parts);
	return format("%s", text);
}

double monotonic_seconds(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

const char *time_from_now(int64_t ms)
{
	return format_time(time(NULL) + ms / 1000);
}

const char *option_time(const char *name, int direction)
{
	const char *text = option(name);
	int64_t ms;

	if (text == NULL)
		return NULL;
	if (duration_parse(text, 0, &ms) < 0 || ms > DURATION_MAX)
		usage_error("%s %s: expected " DURATION_EXAMPLE, name, text);
	return time_from_now(direction * ms);
}

const char *read_input(const char *path)
{
	struct slice text;
	const char *why;
	int rc;

	/* Reopening /dev/stdin fails for a socket, and for a pipe that another user created. */
	if (equal(path, "-")) {
		char *bytes = xmalloc(INPUT_MAX + 1);
		size_t len = fread(bytes, 1, INPUT_MAX + 1, stdin);

		arena_defer(invocation.arena, free, bytes);
		if (ferror(stdin) || len > INPUT_MAX)
			fail("cannot read standard input, or it exceeds %d MiB",
			     INPUT_MAX >> 20);
		bytes[len] = '\0';
		rc = plain_text(invocation.arena, bytes, len, &text, &why);
	} else {
		rc = plain_text_file(invocation.arena, path, INPUT_MAX, &text, &why);
	}
	if (rc < 0)
		fail("cannot read the file %s: %s", path, why);
	return text.data;
}

/* Unlike getpass(), this obeys Ctrl-C. That key ends the line, so the echo is restored first.
 */
static const char *read_hidden(const char *prompt)
{
	struct termios normal, hidden;
	char line[4096];
	ssize_t len;

	if (tcgetattr(STDIN_FILENO, &normal) < 0)
		fail("cannot read from the terminal: %s", strerror(errno));
	hidden = normal;
	hidden.c_lflag = (hidden.c_lflag | ICANON) & ~(tcflag_t)(ECHO | ISIG);
	hidden.c_cc[VEOL] = normal.c_cc[VINTR];
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &hidden);
	fputs(prompt, stderr);
	len = read(STDIN_FILENO, line, sizeof(line));
	tcsetattr(STDIN_FILENO, TCSAFLUSH, &normal);
	fputc('\n', stderr);
	if (len > 0 && (cc_t)line[len - 1] == normal.c_cc[VINTR])
		fail("canceled");
	return arena_memdup(invocation.arena, line, len > 0 ? (size_t)len : 0);
}

const char *read_secret(const char *path, const char *prompt)
{
	const char *text = equal(path, "-") && isatty(STDIN_FILENO) ? read_hidden(prompt)
								    : read_input(path);
	size_t len;

	text += strspn(text, " \t\r\n");
	for (len = strlen(text); len > 0 && strchr(" \t\r\n", text[len - 1]) != NULL;)
		len--;
	return arena_memdup(invocation.arena, text, len);
}

json_t *owned(json_t *json)
{
	return arena_own_json(invocation.arena, json);
}

json_t *pack(const char *fmt, ...)
{
	json_error_t error;
	json_t *json;
	va_list args;

	va_start(args, fmt);
	json = json_vpack_ex(&error, 0, fmt, args);
	va_end(args);
	if (json == NULL)
		fail("cannot encode a value as JSON: %s", error.text);
	return owned(json);
}

json_t *parse_json(const char *text, const char *source)
{
	const char *why;
	json_t *json;

	if (json_text_parse(invocation.arena, (struct slice){text, strlen(text)},
			    JSON_REJECT_DUPLICATES, &json, &why) < 0)
		fail("%s is not valid JSON: %s", source, why);
	return json;
}

json_t *member(const json_t *json, const char *path)
{
	while (*path != '\0') {
		size_t len = strcspn(path, ".");

		json = json_object_getn(json, path, len);
		path += len + (path[len] == '.');
	}
	return (json_t *)json;
}

const char *string_at(const json_t *json, const char *path)
{
	return json_string_value(member(json, path));
}

json_t *sorted_array(const json_t *array, int (*compare)(const void *, const void *))
{
	size_t count = json_array_size(array);
	json_t **items = arena_alloc(invocation.arena, count * sizeof(json_t *)),
	       *sorted = pack("[]");

	for (size_t i = 0; i < count; i++)
		items[i] = json_array_get(array, i);
	qsort(items, count, sizeof(json_t *), compare);
	for (size_t i = 0; i < count; i++)
		json_array_append(sorted, items[i]);
	return sorted;
}
