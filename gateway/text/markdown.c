/* Runs cmark-gfm in a child process. Input and output are files in memory. */
#include "gateway/text/markdown.h"

#include <cmark-gfm-core-extensions.h>
#include <errno.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/err.h"
#include "proto/base/sandbox.h"
#include "proto/base/utf8.h"
#include "proto/settings/settings.h"

constexpr int CPU_MAX_US = 500000;
constexpr int ELAPSED_MAX_S = 30;
constexpr size_t ALLOCATION_MAX = 128 * 1024 * 1024; /* in total, including freed memory */
constexpr size_t HTML_MAX = 4 * MARKDOWN_MAX;
#define OPTIONS	     (CMARK_OPT_UNSAFE | CMARK_OPT_VALIDATE_UTF8 | CMARK_OPT_FOOTNOTES)
#define ENTITY_CHARS "#0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

static void *limited_realloc(void *old, size_t size)
{
	static size_t total;
	void *p;

	total += size;
	p = total > ALLOCATION_MAX ? NULL : realloc(old, size);
	if (p == NULL)
		_exit(1);
	return p;
}

static void *limited_calloc(size_t count, size_t size)
{
	return memset(limited_realloc(NULL, count * size), 0, count * size);
}

/* Returns the number of bytes consumed. The library decodes &#xFFFF; to a byte that is not
 * UTF-8. */
static size_t print_char(const char *text, FILE *out)
{
	size_t len = utf8_length(text);

	if (len == 0) {
		fputs("\uFFFD", out);
		return 1;
	}
	fwrite(text, 1, len, out);
	return len;
}

/* The library leaves the entities in raw HTML, but decodes one that is a whole paragraph. */
static void print_decoded(const char *html, FILE *out)
{
	while (*html != '\0') {
		size_t len = *html == '&' ? 1 + strspn(html + 1, ENTITY_CHARS) : 0;

		if (len > 1 && html[len] == ';') {
			char *p = cmark_markdown_to_html(html, len + 1, 0);
			size_t end = strlen(p) - strlen("</p>\n");

			for (size_t at = strlen("<p>"); at < end;)
				at += print_char(p + at, out);
			free(p);
			html += len + 1;
		} else {
			html += print_char(html, out);
		}
	}
}

void markdown_convert(struct cmark_mem *memory, FILE *in, FILE *out)
{
	static const char *const extensions[] = {"table", "strikethrough", "autolink",
						 "tagfilter", "tasklist"};
	cmark_parser *parser;
	char buffer[4096];
	size_t len;

	cmark_gfm_core_extensions_ensure_registered();
	parser = cmark_parser_new_with_mem(OPTIONS, memory);
	for (size_t i = 0; i < countof(extensions); i++)
		cmark_parser_attach_syntax_extension(
			parser, cmark_find_syntax_extension(extensions[i]));
	while ((len = fread(buffer, 1, sizeof(buffer), in)) > 0)
		cmark_parser_feed(parser, buffer, len);
	print_decoded(cmark_render_html(cmark_parser_finish(parser), OPTIONS,
					cmark_parser_get_syntax_extensions(parser)),
		      out);
}

int markdown_child_main(bool confined)
{
	static cmark_mem memory = {limited_calloc, limited_realloc, free};
	sigset_t none;

	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	signal(SIGALRM, SIG_DFL);
	signal(SIGPROF, SIG_DFL);
	alarm(ELAPSED_MAX_S);
	if (setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_usec = CPU_MAX_US}, NULL))
		return 1;
	/* After a failure, the child still has the confinement of its worker. */
	if (confined)
		(void)!sandbox_enter(&(struct sandbox){.network = false});
	markdown_convert(&memory, stdin, stdout);
	putchar('\0'); /* marks the output as complete: workers do not collect exit statuses */
	_exit(fflush(stdout) != 0);
}

static int run_child(int in, int out)
{
	char name[] = "packhouse-markdown", arg[] = MARKDOWN_CHILD_ARG, off[] = "unconfined";
	char *const argv[] = {name, arg, settings()->confinement ? NULL : off, NULL};
	posix_spawn_file_actions_t files;
	pid_t pid = 0;
	int rc = posix_spawn_file_actions_init(&files);

	if (rc != 0)
		return -rc;
	rc = posix_spawn_file_actions_adddup2(&files, in, STDIN_FILENO);
	if (rc == 0)
		rc = posix_spawn_file_actions_adddup2(&files, out, STDOUT_FILENO);
	if (rc == 0)
		rc = posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
	if (rc == 0)
		rc = posix_spawn(&pid, "/proc/self/exe", &files, NULL, argv, environ);
	posix_spawn_file_actions_destroy(&files);
	while (rc == 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR)
		;
	return -rc;
}

static int read_output(struct arena *a, int fd, const char **html)
{
	off_t size = lseek(fd, 0, SEEK_END);
	char *text;

	if (size <= 0 || (size_t)size > HTML_MAX)
		return ERR_LIMIT;
	*html = text = arena_alloc(a, (size_t)size);
	if (pread(fd, text, (size_t)size, 0) != size)
		return -EIO;
	return text[size - 1] == '\0' ? 0 : ERR_LIMIT;
}

int markdown_to_html(struct arena *a, const char *text, const char **html)
{
	int in = memfd_create("markdown", MFD_CLOEXEC), out = memfd_create("html", MFD_CLOEXEC);
	size_t len = strlen(text);
	int rc = in < 0 || out < 0 ? -errno : 0;

	if (rc == 0)
		rc = pwrite(in, text, len, 0) == (ssize_t)len ? run_child(in, out) : -EIO;
	if (rc == 0)
		rc = read_output(a, out, html);
	if (in >= 0)
		close(in);
	if (out >= 0)
		close(out);
	return rc;
}
