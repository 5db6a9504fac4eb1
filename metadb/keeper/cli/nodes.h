/* The subcommand nodes: an operator lists storage daemons, and lets them join and leave. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

struct layout;
struct plan;

#define NODES_WORDS_MAX 256

struct nodes_options {
	const char *word[NODES_WORDS_MAX]; /* the action and its names; none: the list */
	size_t words;
	bool json, dry_run, wait;
	bool out; /* pause: only that silent disks are given up */
};

/* Exit status: 0 done, 1 refused or failed, 2 wrong usage. */
int keeper_nodes(const struct nodes_options *o);

/* The list, and what is moving. */
void nodes_print(const struct layout *l, const struct plan *p, bool json, FILE *out);
/* What a change would bring. */
void nodes_print_plan(const struct layout *l, const struct plan *p, bool json, FILE *out);
