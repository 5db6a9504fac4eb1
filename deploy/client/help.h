/* The help and the man page, for the client's and the server's commands. */
#pragma once

#include "deploy/client/lookup.h"

/* Describes a command or its subcommands. "" prints an overview, and "all" every synopsis. */
void print_help(const char *name);
void print_man_page(void);
