/* The `nodes` subcommand, which lists, adds, drains and removes storage daemons. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

struct layout;
struct plan;

#define NODES_WORDS_MAX 256

struct nodes_options {
	const char *word[NODES_WORDS_MAX]; /* the action and its arguments, if any */
	size_t words;
	bool json, dry_run, wait;
	bool out; /* pause only the automatic marking out */
};

/* Returns the exit status: 0 on success, 1 if rejected or failed, 2 for a usage error. */
int keeper_nodes(const struct nodes_options *o);

/* Prints the daemons and the progress of rebalancing. */
void nodes_print(const struct layout *l, const struct plan *p, bool json, FILE *out);
/* Prints the effect that a change would have. */
void nodes_print_plan(const struct layout *l, const struct plan *p, bool json, FILE *out);
