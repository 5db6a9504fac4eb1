/* The table of settings; setting, printing and validating single values. */
#include "proto/settings/settings.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/spelling.h"
#include "proto/settings/rows.h"

constexpr int HELP_WIDTH = 100;
constexpr long long TIME_MAX_MS = 30 * 86400000LL;
constexpr int PEER_TIMEOUT_DEFAULT_MS = 3000;

static struct settings values;

const struct settings *settings(void)
{
	return &values;
}

int peer_timeout_ms(int ms)
{
	return (int)(ms * values.cluster_peer_timeout / PEER_TIMEOUT_DEFAULT_MS);
}

const struct setting_row SETTING_ROWS[] = {
#define UNPARENTHESIZE(...) __VA_ARGS__
#define SETTING(type, member, name, other_names, by, level, sample, description, ...) \
	{.key = name,                                                                 \
	 .aliases = {UNPARENTHESIZE other_names},                                     \
	 .readers = by,                                                               \
	 .tier = SETTING_##level,                                                     \
	 .offset = offsetof(struct settings, member),                                 \
	 .example = sample,                                                           \
	 .doc = description,                                                          \
	 __VA_ARGS__},
#include "proto/settings/settings_table.h"
};
const size_t SETTING_ROW_COUNT = countof(SETTING_ROWS);
static bool row_given[countof(SETTING_ROWS)];

bool settings_given(const char *key)
{
	return row_given[setting_row_find(key) - SETTING_ROWS];
}

int settings_time(const char *text, int64_t *ms)
{
	int rc = setting_number_parse(SETTING_KIND_TIME, text, ms);

	return rc == 0 && *ms > TIME_MAX_MS ? ERR_LIMIT : rc;
}

static void *member_of(const struct setting_row *row)
{
	return (char *)&values + row->offset;
}

bool setting_row_secret(const struct setting_row *row)
{
	return row->form == form_database || row->form == form_secret ||
	       row->form == form_proxy;
}

/* "give a whole number, as gateway.port = 5000" */
static void print_wanted(FILE *out, const struct setting_row *row)
{
	static const char *const wanted[] = {
		[SETTING_KIND_INT] = "an integer",
		[SETTING_KIND_SIZE] = "a size (512K, 64M, 10G)",
		[SETTING_KIND_TIME] = "a duration with a unit (500ms, 30s, 10m, 24h, 30d)",
		[SETTING_KIND_BOOL] = "on or off",
	};

	fprintf(out, "expected %s, for example %s = ", wanted[row->kind], row->key);
	if (row->kind == SETTING_KIND_BOOL)
		fputs(row->number != 0 ? "off" : "on", out);
	else
		setting_number_print(out, row->kind, row->number);
}

static int complain(char *why, size_t size, int rc, const struct setting_row *row,
		    const char *value, const char *wanted)
{
	FILE *out = fmemopen(why, size, "w");

	if (out == NULL)
		fatal("out of memory formatting a message");
	fputs(row->key, out);
	if (*value == '\0')
		fputs(" is empty", out);
	else if (!setting_row_secret(row))
		fprintf(out, " = %.200s", value);
	if (rc == ERR_LIMIT) {
		fputs(" is out of range: must be from ", out);
		setting_number_print(out, row->kind, row->min);
		fputs(" to ", out);
		setting_number_print(out, row->kind, row->max);
	} else {
		fputs(": ", out);
		if (wanted != NULL)
			fputs(wanted, out);
		else
			print_wanted(out, row);
	}
	fclose(out);
	return rc;
}

static int set_number(const struct setting_row *row, const char *value)
{
	int64_t n;
	int rc = setting_number_parse(row->kind, value, &n);

	if (rc < 0)
		return rc;
	if (n < row->min || n > row->max)
		return ERR_LIMIT;
	*(int64_t *)member_of(row) = n;
	return 0;
}

static void set_text(const struct setting_row *row, const char *value)
{
	const char **member = member_of(row);

	if (*member != row->text)
		free((char *)*member);
	*member = xstrdup(value);
}

int setting_row_set(const struct setting_row *row, const char *value, char *why,
		    size_t why_size)
{
	struct arena *a = arena_new();
	const char *given = setting_value_trim(a, value), *wanted = NULL;
	int rc = 0;

	if (row->kind == SETTING_KIND_TEXT) {
		const char *text = row->form(a, given, &wanted);

		if (text != NULL)
			set_text(row, text);
		rc = text == NULL ? ERR_SYNTAX : 0;
	} else {
		given = setting_value_bare(a, given);
		rc = row->kind == SETTING_KIND_BOOL ? setting_bool_parse(given, member_of(row))
						    : set_number(row, given);
	}
	if (rc < 0)
		complain(why, why_size, rc, row, given, wanted);
	arena_free(a);
	return rc;
}

/* The key or alias of the row that matches `name`, or NULL. */
static const char *match_name(const struct setting_row *row, const char *name,
			      bool (*matches)(const char *, const char *))
{
	const char *const *alias = row->aliases;

	if (matches(name, row->key))
		return row->key;
	while (*alias != NULL && !matches(name, *alias))
		alias++;
	return *alias;
}

const char *setting_row_near(const struct setting_row *row, const char *name)
{
	return match_name(row, name, spelling_close);
}

const struct setting_row *setting_row_find(const char *key)
{
	static const char prefix[] = "packhouse"; /* as in the environment */

	if (strncasecmp(key, prefix, sizeof(prefix) - 1) == 0 &&
	    (key[sizeof(prefix) - 1] == '_' || key[sizeof(prefix) - 1] == '.'))
		key += sizeof(prefix);
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++)
		if (match_name(&SETTING_ROWS[i], key, spelling_equal) != NULL)
			return &SETTING_ROWS[i];
	return NULL;
}

static void set_default_text(const struct setting_row *row)
{
	const char **member = member_of(row);

	if (*member != row->text)
		free((char *)*member);
	*member = row->text;
}

/* Also runs before main(), for programs that never call settings_load(). */
__attribute__((constructor)) void settings_reset(void)
{
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];

		if (row->kind == SETTING_KIND_TEXT)
			set_default_text(row);
		else if (row->kind == SETTING_KIND_BOOL)
			*(bool *)member_of(row) = row->number != 0;
		else
			*(int64_t *)member_of(row) = row->number;
	}
}

static const char *last_part(const char *key)
{
	const char *dot = strrchr(key, '.');

	return dot != NULL ? dot + 1 : key;
}

/* Did the user mean this setting? "gateway.prot": gateway.port; "port" and "web.port": all that
 * end with "port". */
static bool meant(const char *key, const char *name)
{
	return spelling_close(key, name) || spelling_equal(last_part(key), last_part(name));
}

static void name_near(char *why, size_t size, const char *key)
{
	const char *before = "; did you mean ";

	snprintf(why, size, "unknown setting %.100s", key);
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const char *name = match_name(&SETTING_ROWS[i], key, meant);
		size_t used = strlen(why);

		if (name == NULL)
			continue;
		snprintf(why + used, size - used, "%s%s", before, name);
		before = " or ";
	}
	if (*before == ';')
		snprintf(why + strlen(why), size - strlen(why), "; --dump lists all settings");
	else
		snprintf(why + strlen(why), size - strlen(why), "?");
}

int settings_set(const char *key, const char *value, char *why, size_t why_size)
{
	const struct setting_row *row = setting_row_find(key);

	if (row == NULL) {
		name_near(why, why_size, key);
		return ERR_NOT_FOUND;
	}
	row_given[row - SETTING_ROWS] = true;
	return setting_row_set(row, value, why, why_size);
}

/* Quote the text if reading it again would remove something. */
static void print_text(FILE *out, const char *text)
{
	size_t len = strlen(text);
	bool quotes = len > 0 && (setting_blank(text) > 0 || *text == '"' || *text == '\'' ||
				  text[len - 1] == ' ');

	if (quotes)
		fprintf(out, strchr(text, '"') == NULL ? "\"%s\"" : "'%s'", text);
	else
		fputs(text, out);
}

void setting_row_print(FILE *out, const struct setting_row *row)
{
	if (row->kind == SETTING_KIND_TEXT)
		print_text(out, *(const char **)member_of(row));
	else if (row->kind == SETTING_KIND_BOOL)
		fputs(*(bool *)member_of(row) ? "on" : "off", out);
	else
		setting_number_print(out, row->kind, *(int64_t *)member_of(row));
}

static void print_limits(FILE *out, const struct setting_row *row)
{
	if (row->kind == SETTING_KIND_TEXT || row->kind == SETTING_KIND_BOOL)
		return;
	fputs(" (from ", out);
	setting_number_print(out, row->kind, row->min);
	fputs(" to ", out);
	setting_number_print(out, row->kind, row->max);
	fputs(")", out);
}

void setting_readers_print(FILE *out, const struct setting_row *row, const char *separator)
{
	static const char *const names[] = {"gateway", "keeper", "storage", "scanner"};
	const char *before = "";

	for (size_t i = 0; i < countof(names); i++) {
		if (row->readers & (1u << i)) {
			fprintf(out, "%s%s", before, names[i]);
			before = separator;
		}
	}
}

/* Reduces each "[text](target)" of Markdown to its text. */
static const char *without_links(struct arena *a, const char *text)
{
	const char *middle = strstr(text, "]("), *start, *end;

	if (middle == NULL || (start = memrchr(text, '[', (size_t)(middle - text))) == NULL ||
	    (end = strchr(middle, ')')) == NULL)
		return text;
	return arena_printf(a, "%.*s%.*s%s", (int)(start - text), text,
			    (int)(middle - start - 1), start + 1, without_links(a, end + 1));
}

int setting_summary_length(const char *doc)
{
	const char *end = strstr(doc, ". ");

	return end != NULL ? (int)(end - doc) + 1 : (int)strlen(doc);
}

/* Prints the first sentence of `text` after `term`, with a hanging indent. */
static void print_summary(FILE *out, const char *term, const char *text)
{
	const char *end = text + setting_summary_length(text);
	int indent = fprintf(out, " %s", term), column = indent;

	for (int len; text < end; text += len + 1) {
		len = (int)strcspn(text, " ");
		if (column + len >= HELP_WIDTH)
			column = fprintf(out, "\n%*s", indent, "") - 1;
		column += fprintf(out, " %.*s", len, text);
	}
	fputc('\n', out);
}

void settings_print_help(FILE *out, unsigned program)
{
	struct arena *a = arena_new();
	const char *names = "";

	fputs("Common settings:\n", out);
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];

		if ((row->readers & program) == 0)
			continue;
		if (row->tier == SETTING_COMMON)
			print_summary(out, arena_printf(a, " %-26s", row->key),
				      without_links(a, row->doc));
		else if (row->tier == SETTING_DEPLOYMENT)
			names = arena_printf(a, "%s%s%s", names, *names != '\0' ? ", " : "",
					     row->key);
	}
	fputs("\nSet by `packhouse up`, Compose or the Helm chart:\n", out);
	print_summary(out, "", names);
	fputs("\nAny setting can be given as --key=value. Common options: --config FILE, "
	      "--check, --dump.\n--dump describes all settings, including the advanced ones.\n",
	      out);
	arena_free(a);
}

static void dump_tier(FILE *out, enum setting_tier tier, const char *heading)
{
	struct arena *a = arena_new();

	fprintf(out, "### %s\n\n", heading);
	for (size_t i = 0; i < SETTING_ROW_COUNT; i++) {
		const struct setting_row *row = &SETTING_ROWS[i];

		if (row->tier != tier)
			continue;
		fputs("# Read by: ", out);
		setting_readers_print(out, row, ", ");
		for (const char *const *alias = row->aliases; *alias != NULL; alias++)
			fprintf(out, ". Alias: %s", *alias);
		fprintf(out, ".\n# %s", without_links(a, row->doc));
		print_limits(out, row);
		fprintf(out, "\n%s = ", row->key);
		setting_row_print(out, row);
		fputs("\n\n", out);
	}
	arena_free(a);
}

void settings_dump(FILE *out)
{
	fputs("# Sizes: 512K, 64M or 10G; also 64 MB or 64 MiB. All units are powers of "
	      "1024.\n"
	      "# Durations: 500ms, 30s, 10m, 24h or 30d; also 5 min or 1h30m.\n"
	      "# Booleans: on or off; also yes, no, true or false.\n"
	      "# Comments start with #, except within a path or free text.\n"
	      "# Quote a value that contains # or is followed by a comment.\n\n",
	      out);
	dump_tier(out, SETTING_COMMON, "Common settings");
	dump_tier(out, SETTING_DEPLOYMENT, "Set by `packhouse up`, Compose or the Helm chart");
	dump_tier(out, SETTING_ADVANCED, "Advanced settings");
}
