/* Values, results and confirmation prompts. */
#include "deploy/client/output.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/filter.h"
#include "proto/base/utf8.h"

constexpr int SHORT_DIGEST_LENGTH = 19; /* "sha256:" and 12 digits */

const char *as_member_role(const json_t *role)
{
	if (equal(as_text(role), "direct_member"))
		return "member";
	return equal(as_text(role), "admin") ? "owner" : as_text(role);
}

const char *as_account_state(const json_t *user)
{
	static const char *const texts[][2] = {
		{"administrator", "suspended"},
		{"directory", "suspended by the directory"},
		{"provider_refused", "blocked: the provider refused the user"},
		{"sign_in_due", "must sign in soon"},
		{"not_verified", "not verified by a provider"},
	};

	for (size_t i = 0; i < countof(texts); i++)
		if (equal(text_at(user, "account_state_reason"), texts[i][0]))
			return texts[i][1];
	if (equal(text_at(user, "account_state"), "blocked"))
		return "blocked: the sign-in has expired";
	return string_at(user, "suspended_at") != NULL ? "suspended" : "";
}

const char *as_json(const json_t *value)
{
	char *text = json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);

	arena_defer(invocation.arena, free, text);
	return or_else(text, "null");
}

const char *fingerprint(const json_t *value)
{
	uint64_t hash = 14695981039346656037ULL; /* FNV-1a */
	char *text = json_dumps(value, JSON_SORT_KEYS);

	arena_defer(invocation.arena, free, text);
	for (; text != NULL && *text != '\0'; text++)
		hash = (hash ^ (unsigned char)*text) * 1099511628211ULL;
	return format("%016llx", (unsigned long long)hash);
}

static const char *scalar_text(const json_t *value)
{
	if (value == NULL || json_is_null(value))
		return "";
	if (json_is_boolean(value))
		return json_is_true(value) ? "yes" : "no";
	return json_is_string(value) ? json_string_value(value) : as_json(value);
}

static const char *joined(const json_t *value, const char *separator)
{
	const char *text = json_is_array(value) ? "" : scalar_text(value);

	for (size_t i = 0; i < json_array_size(value); i++)
		text = format("%s%s%s", text, i > 0 ? separator : "",
			      scalar_text(json_array_get(value, i)));
	return text;
}

const char *as_text(const json_t *value)
{
	return joined(value, ",");
}

const char *as_enumeration(const json_t *list)
{
	return joined(list, ", ");
}

const char *as_size(const json_t *bytes)
{
	static const char *const units[] = {"B", "kB", "MB", "GB", "TB", "PB", "EB"};
	double size = json_number_value(bytes);
	size_t unit = 0;

	if (!json_is_number(bytes))
		return "";
	for (; size >= 999.5 && unit + 1 < countof(units); unit++)
		size /= 1000;
	return format("%.3g %s", size, units[unit]);
}

const char *as_download_size(const json_t *version)
{
	const json_t *least = NULL, *most = NULL, *platform;
	size_t i;

	json_array_foreach(member(version, "platforms"), i, platform) {
		const json_t *size = member(platform, "compressed_size");

		if (!json_is_integer(size))
			continue;
		if (least == NULL || json_integer_value(size) < json_integer_value(least))
			least = size;
		if (most == NULL || json_integer_value(size) > json_integer_value(most))
			most = size;
	}
	if (least == NULL)
		return as_size(member(version, "compressed_size"));
	return equal(as_size(least), as_size(most))
		       ? as_size(most)
		       : format("%s - %s", as_size(least), as_size(most));
}

const char *as_size_setting(const json_t *bytes)
{
	json_int_t count = json_integer_value(bytes);
	int unit = -1;

	for (; count > 0 && count % 1024 == 0 && unit < 4; unit++)
		count /= 1024;
	if (unit < 0 || count > 9999)
		return as_size(bytes);
	return format("%d %ciB (%s)", (int)count, "KMGTP"[unit], as_size(bytes));
}

const char *as_duration(const json_t *seconds)
{
	static const struct {
		json_int_t seconds;
		char unit;
	} units[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
	json_int_t count = json_integer_value(seconds);
	size_t i = count == 0 ? 3 : 0;

	if (!json_is_integer(seconds))
		return "";
	while (count % units[i].seconds != 0)
		i++;
	return format("%lld%c", (long long)(count / units[i].seconds), units[i].unit);
}

const char *as_short_digest(const json_t *digest)
{
	return format("%.*s", SHORT_DIGEST_LENGTH, as_text(digest));
}

const char *as_time_or_never(const json_t *time)
{
	return or_else(json_string_value(time), "never");
}

const char *text_at(const json_t *json, const char *path)
{
	return as_text(member(json, path));
}

const char *counted(size_t count, const char *noun)
{
	return format("%zu %s%s", count, noun, count == 1 ? "" : "s");
}

void print_text(struct slice text)
{
	for (size_t at = 0, len; at < text.len; at += len) {
		char escape[ESCAPE_MAX];

		len = escape_char(text.data + at, text.len - at, escape);
		if (*escape == '\0' || text.data[at] == '\n' || text.data[at] == '\t')
			fwrite(text.data + at, 1, len, stdout);
		else
			fputs(escape, stdout);
	}
	if (text.len > 0 && text.data[text.len - 1] != '\n')
		putchar('\n');
}

void print_line(const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	puts(escaped(arena_vprintf(invocation.arena, fmt, args)));
	va_end(args);
}

const char *cell_text(const json_t *row, const struct column *column)
{
	return (column->text != NULL ? column->text : as_text)(member(row, column->path));
}

void flush_output(void)
{
	if (fflush(stdout) != 0 || ferror(stdout))
		fail("cannot write to standard output: %s", strerror(errno));
}

void report_deletion(const char *description)
{
	if (option("--json") != NULL)
		notice("%s", description);
	else
		print_line("%s", description);
	flush_output();
}

void print_json(const json_t *value)
{
	if (option("--jq") != NULL)
		filter_print(as_json(value));
	else
		print_line("%s", as_json(value));
}

void print_document(const json_t *document)
{
	char *text;

	if (option("--jq") != NULL) {
		print_json(document);
		return;
	}
	text = json_dumps(document, JSON_INDENT(2) | JSON_REAL_PRECISION(15));
	if (text == NULL)
		fail("the registry's response is not a JSON document");
	print_text((struct slice){text, strlen(text)});
	free(text);
}

static bool printed_as_json(const json_t *value)
{
	if (option("--json") != NULL)
		print_json(value);
	return option("--json") != NULL;
}

void show_list(const json_t *rows, const struct column *columns)
{
	if (!printed_as_json(rows))
		print_table(rows, columns);
}

void show_fields(const json_t *object, const struct column *fields)
{
	int width = 18;

	if (printed_as_json(object))
		return;
	for (const struct column *field = fields; field->heading != NULL; field++)
		if ((int)strlen(field->heading) + 2 > width)
			width = (int)strlen(field->heading) + 2;
	for (; fields->heading != NULL; fields++) {
		const char *text = cell_text(object, fields);

		if (*text != '\0')
			print_line("%-*s%s", width, format("%s:", fields->heading), text);
	}
}

void show_result(const json_t *result, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	if (!printed_as_json(result))
		print_line("%s", arena_vprintf(invocation.arena, fmt, args));
	va_end(args);
}

bool user_types_yes(const char *warning)
{
	char answer[16] = "";

	fflush(stdout);
	clearerr(stdin); /* the command may have read a file from the terminal */
	fprintf(stderr, "%s Type yes to continue: ", escaped(warning));
	return fgets(answer, sizeof(answer), stdin) != NULL && equal(answer, "yes\n");
}

void confirm(const json_t *affected, const char *fmt, ...)
{
	const char *warning;
	va_list args;

	va_start(args, fmt);
	warning = arena_vprintf(invocation.arena, fmt, args);
	va_end(args);
	if (is_dry_run()) {
		show_result(affected, "Dry run: %s Nothing was changed.", warning);
		exit(fflush(stdout) != 0);
	}
	if (option("--yes") != NULL)
		return;
	if (!isatty(STDIN_FILENO))
		fail("%s Confirm with --yes", warning);
	if (!user_types_yes(warning))
		fail("canceled; nothing was changed");
}
