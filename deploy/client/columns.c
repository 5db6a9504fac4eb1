/* Aligns the columns of print_table(), and fits them to the terminal. */
#include <locale.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>
#include <wchar.h>

#include "deploy/client/output.h"
#include "proto/base/rfc3339.h"
#include "proto/base/utf8.h"

constexpr int COLUMN_GAP = 2;
constexpr int DATE_WIDTH = 10;
#define EXACT_TIMES "TIME FIRST LAST"
constexpr int NAME_WIDTH = 24; /* a longer word may be split to make room for other columns */
constexpr int FIRST_WIDE = 0x2e80; /* the East Asian scripts begin here */

/* The terminal columns of the first character of an escaped text. */
static size_t char_width(const char *text)
{
	size_t len = utf8_length(text);
	wchar_t code = *text & (0x7f >> len);
	int width;

	if (len <= 1)
		return 1;
	for (size_t i = 1; i < len; i++)
		code = code << 6 | (text[i] & 0x3f);
	width = wcwidth(code); /* fails in the container images, which have no locales */
	return width >= 0 ? (size_t)width : 1 + (size_t)(code >= FIRST_WIDE);
}

static size_t text_width(const char *text)
{
	size_t width = 0;

	for (; *text != '\0'; text += utf8_length(text))
		width += char_width(text);
	return width;
}

/* The width of the longest part that take_line() would have to split. */
static size_t word_width(const char *text)
{
	size_t longest = 0, width = 0;

	for (; *text != '\0'; text += utf8_length(text)) {
		width = *text == ' ' ? 0 : width + char_width(text);
		longest = MAX(longest, width);
		if (*text == ',')
			width = 0;
	}
	return longest;
}

/* The parameters of the escape sequence that colors a cell, or NULL. */
static const char *cell_color(const char *text, bool is_heading)
{
	if (is_heading)
		return "1";
	if (has_word("critical failed blocked refused suspended expired", text))
		return "31";
	return has_word("high warning", text) ? "33" : NULL;
}

static size_t table_width(const size_t *widths, size_t count)
{
	size_t total = 0;

	for (size_t i = 0; i < count; i++)
		total += widths[i] > 0 ? widths[i] + (total > 0 ? COLUMN_GAP : 0) : 0;
	return total;
}

/* "5m ago" or "in 3d" for a time in the API's format, or else NULL. */
static const char *as_age(const char *text)
{
	static const struct {
		long long seconds;
		char unit;
	} units[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}};
	int64_t seconds;
	long long age;
	size_t i = 0;

	if (strlen(text) != strlen("2026-01-02T03:04:05Z") || rfc3339_parse(text, &seconds) < 0)
		return NULL;
	age = time(NULL) - seconds;
	if (llabs(age) < 60) /* also if the server's clock is ahead */
		return "just now";
	while (llabs(age) < units[i].seconds)
		i++;
	return format(age < 0 ? "in %lld%c" : "%lld%c ago", llabs(age) / units[i].seconds,
		      units[i].unit);
}

/* Commands accept a short digest without its algorithm. A log of events keeps its exact times.
 */
static const char *shortened(const char *heading, const char *text)
{
	if (equal(heading, "DIGEST") && strlen(text) < 2 * DATE_WIDTH &&
	    strncmp(text, "sha256:", strlen("sha256:")) == 0)
		return text + strlen("sha256:");
	return has_word(EXACT_TIMES, heading) ? text : or_else(as_age(text), text);
}

/* The widest column that is wider than its `least` and than a date, or `count` if there is
 * none. */
static size_t widest_column(const size_t *widths, const size_t *least, size_t count)
{
	size_t widest = count;

	for (size_t i = 0; i < count; i++)
		if (widths[i] > MAX(least != NULL ? least[i] : 0, DATE_WIDTH) &&
		    (widest == count || widths[i] > widths[widest]))
			widest = i;
	return widest;
}

/*
 * If the table is too wide for the terminal, shortens times and digests, omits empty columns
 * and narrows the widest. It splits names only when no column can wrap between words.
 */
static void fit_columns(const char **cells, size_t lines, size_t *widths, size_t count)
{
	size_t *words = arena_alloc(invocation.arena, count * sizeof(*words));
	struct winsize window = {};

	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) < 0 || window.ws_col < 2 ||
	    table_width(widths, count) <= window.ws_col)
		return;
	for (size_t i = 0; i < count; i++) {
		bool is_empty = lines > 1;

		widths[i] = text_width(cells[i]);
		words[i] = word_width(cells[i]);
		for (size_t line = 1; line < lines; line++) {
			const char **cell = &cells[line * count + i];

			*cell = shortened(cells[i], *cell);
			is_empty &= **cell == '\0';
			words[i] = MAX(words[i], MIN(word_width(*cell), NAME_WIDTH));
			if (text_width(*cell) > widths[i])
				widths[i] = text_width(*cell);
		}
		if (is_empty)
			cells[i] = "";
		if (is_empty || widths[i] > window.ws_col)
			widths[i] = is_empty ? 0 : window.ws_col;
	}
	while (table_width(widths, count) > window.ws_col) {
		size_t i = widest_column(widths, words, count);

		if (i == count && (i = widest_column(widths, NULL, count)) == count)
			return;
		/* A time that must wrap is split after the date. */
		widths[i] = has_word(EXACT_TIMES, cells[i]) ? DATE_WIDTH : widths[i] - 1;
	}
}

/* Removes and returns at most `width` columns, up to a space or a comma if possible. */
static const char *take_line(const char **text, size_t width)
{
	const char *start = *text, *end = start, *separator = NULL;

	for (; *end != '\0' && char_width(end) <= width; end += utf8_length(end)) {
		if (*end == ' ' || *end == ',')
			separator = end;
		width -= char_width(end);
	}
	*text = end;
	if (*end == '\0')
		return start;
	if (*end != ' ' && separator != NULL)
		end = separator + (*separator == ',');
	*text = end + (*end == ' ');
	return arena_memdup(invocation.arena, start, (size_t)(end - start));
}

/* A cell that is wider than its column continues on the next lines, so nothing is hidden. */
static void print_row(const char **cells, const size_t *widths, size_t count, bool colors,
		      bool is_heading)
{
	for (bool more = true; more; putchar('\n')) {
		/* Printed only before text, so that no line ends with spaces. */
		size_t padding = 0;

		more = false;
		for (size_t i = 0; i < count; i++) {
			const char *text = take_line(&cells[i], widths[i]);
			const char *color = colors ? cell_color(text, is_heading) : NULL;

			if (*text != '\0') {
				printf("%*s%s", (int)padding, "",
				       color != NULL ? format("\033[%sm%s\033[m", color, text)
						     : text);
				padding = 0;
			}
			if (widths[i] > 0)
				padding += widths[i] + COLUMN_GAP - text_width(text);
			more |= *cells[i] != '\0';
		}
	}
}

size_t column_count(const struct column *columns)
{
	size_t count = 0;

	while (columns[count].heading != NULL)
		count++;
	return count;
}

void print_table_part(const json_t *rows, const struct column *columns, size_t *widths,
		      bool is_first)
{
	size_t count = column_count(columns), lines = json_array_size(rows) + 1;
	bool colors = isatty(STDOUT_FILENO) && environment("NO_COLOR") == NULL &&
		      !equal(or_else(environment("TERM"), "dumb"), "dumb");
	const char **cells;

	/* The output is UTF-8 in every locale. macOS has only the second name. */
	if (setlocale(LC_CTYPE, "C.UTF-8") == NULL)
		setlocale(LC_CTYPE, "UTF-8");
	cells = arena_alloc(invocation.arena, lines * count * sizeof(*cells));
	for (size_t line = 0; line < lines; line++) {
		for (size_t i = 0; i < count; i++) {
			const char *text = line == 0 ? columns[i].heading
						     : cell_text(json_array_get(rows, line - 1),
								 &columns[i]);

			cells[line * count + i] = text = escaped(text);
			if (text_width(text) > widths[i])
				widths[i] = text_width(text);
		}
	}
	fit_columns(cells, lines, widths, count);
	for (size_t line = is_first || isatty(STDOUT_FILENO) ? 0 : 1; line < lines; line++)
		print_row(&cells[line * count], widths, count, colors, line == 0);
	setlocale(LC_CTYPE, "C");
}

void print_table(const json_t *rows, const struct column *columns)
{
	size_t *widths = arena_alloc(invocation.arena, column_count(columns) * sizeof(*widths));

	print_table_part(rows, columns, widths, true);
}
