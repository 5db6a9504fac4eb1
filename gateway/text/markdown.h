/*
 * Converts GitHub Flavored Markdown to HTML with cmark-gfm. Raw HTML passes through, so the
 * result must be sanitized before it is displayed.
 *
 * The library needs quadratic time or memory for some inputs and cannot be interrupted. It
 * therefore runs in a child process with limits for both, which also contains any crash. A
 * sandbox denies the child sockets, and all files except those of the system.
 */
#pragma once

#include <stdio.h>

#include "proto/base/arena.h"

#define MARKDOWN_MAX ((size_t)512 * 1024)

/* The child is this program, with this argument. A second one turns off its sandbox. */
#define MARKDOWN_CHILD_ARG "--convert-markdown"

struct cmark_mem;

/* Converts in this process, without limits. What it allocates from `memory` is not freed. */
void markdown_convert(struct cmark_mem *memory, FILE *in, FILE *out);

/* The main function of the child: converts standard input to standard output. */
int markdown_child_main(bool confined);

/*
 * Blocks until the child has exited. Returns 0, ERR_LIMIT if the conversion exceeded a limit,
 * or a negative errno. In *html, only &amp; &lt; &gt; and &quot; remain of the entities.
 */
int markdown_to_html(struct arena *a, const char *text, const char **html) MUST_CHECK;
