/* Wraps the lines of `status` at the width of the terminal. */
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "proto/json/cluster_text.h"

#define COMMAND "`packhouse "

/* Set by report_begin(). */
static size_t terminal_width;	 /* 0: lines have no limit */
static const char *host_command; /* replaces `packhouse` in remedies */

/* A host's script captures the output before it reaches the terminal. */
static size_t read_terminal_width(void)
{
	int fd = isatty(STDOUT_FILENO) ? dup(STDOUT_FILENO)
				       : open("/dev/tty", O_RDONLY | O_CLOEXEC);
	struct winsize window = {};

	if (fd >= 0) {
		ioctl(fd, TIOCGWINSZ, &window);
		close(fd);
	}
	return window.ws_col;
}

void report_begin(bool terminal, const char *command)
{
	terminal_width = terminal ? read_terminal_width() : 0;
	host_command = command;
}

bool report_fits(size_t width)
{
	return terminal_width == 0 || width <= terminal_width;
}

/* The length of the next word. A command in backticks is one word, so that it can be copied. */
static size_t word_length(const char *text)
{
	size_t len = strcspn(text, " \n");
	const char *end = *text == '`' ? strchr(text + 1, '`') : NULL;

	return end != NULL ? (size_t)(end - text) + strcspn(end, " \n") : len;
}

void report_print(struct arena *a, const char *format, ...)
{
	size_t column = 0;
	const char *text, *found;
	va_list args;

	va_start(args, format);
	text = arena_vprintf(a, format, args);
	va_end(args);
	for (size_t at = 0;
	     host_command != NULL && (found = strstr(text + at, COMMAND)) != NULL;) {
		int before = (int)(found - text);

		text = arena_printf(a, "%.*s`%s %s", before, text, host_command,
				    found + strlen(COMMAND));
		at = (size_t)before + strlen(host_command);
	}
	while (*text != '\0') {
		size_t spaces = strspn(text, " "), len = spaces + word_length(text + spaces);

		if (*text == '\n') {
			putchar('\n');
			len = 1;
			column = 0;
		} else if (column > 0 && spaces > 0 && !report_fits(column + len)) {
			putchar('\n');
			column = (size_t)printf("    %.*s", (int)(len - spaces), text + spaces);
		} else {
			column += (size_t)printf("%.*s", (int)len, text);
		}
		text += len;
	}
}
