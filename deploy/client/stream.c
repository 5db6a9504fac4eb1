/* Prints the pages of a list as they arrive, and frees each page before it reads the next. */
#include "deploy/client/stream.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "deploy/client/filter.h"
#include "deploy/client/http.h"

static void report_incomplete(void)
{
	static const char text[] = "packhouse: the list is incomplete\n";
	ssize_t written = write(STDERR_FILENO, text, sizeof(text) - 1);

	(void)written;
}

static void on_signal(int number)
{
	report_incomplete();
	signal(number, SIG_DFL);
	raise(number);
}

/* A signal that nohup ignores stays ignored. */
static void catch_signal(int number)
{
	if (signal(number, on_signal) == SIG_IGN)
		signal(number, SIG_IGN);
}

/* Prints the elements of a page as a part of one JSON array. */
static void print_elements(const json_t *page, bool is_first)
{
	const char *array = as_json(page);

	if (option("--json-fields") != NULL)
		array = filter_result(array);
	array = escaped(array);
	printf("%c%.*s", is_first ? '[' : ',', (int)strlen(array) - 2, array + 1);
}

static void print_page(const json_t *page, bool is_first, const struct column *columns,
		       size_t *widths)
{
	if (option("--json") == NULL)
		print_table_part(page, columns, widths, is_first);
	else if (filter_input() == FILTER_ELEMENTS)
		print_json(page);
	else
		print_elements(page, is_first);
}

void stream_list(const char *path, const struct column *columns)
{
	size_t *widths = arena_alloc(invocation.arena, column_count(columns) * sizeof(*widths));
	json_t *unprinted = pack("[]"), *page;
	struct pager pager = pager_open(path);
	bool is_first = true;
	char *next = NULL;

	http_retry_when_busy();
	catch_signal(SIGINT);
	catch_signal(SIGTERM);
	catch_signal(SIGHUP);
	while (pager.path != NULL) {
		struct arena *outer = begin_scope();

		page = pager_next(&pager);
		if (filter_input() == FILTER_WHOLE) {
			json_array_extend(unprinted, page);
		} else if (json_array_size(page) > 0) {
			print_page(page, is_first, columns, widths);
			is_first = false;
		}
		set_error_cleanup(pager.path != NULL ? report_incomplete : NULL);
		free(next);
		pager.path = next = pager.path != NULL ? xstrdup(pager.path) : NULL;
		end_scope(outer);
	}
	if (is_first)
		show_list(unprinted, columns);
	else if (option("--json") != NULL && filter_input() == FILTER_NONE)
		puts("]");
	flush_output();
}
