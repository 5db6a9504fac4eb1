/* Prints a list that may be too long to keep in memory. */
#pragma once

#include "deploy/client/output.h"

/*
 * Like show_list(get_all(path), columns), but prints each page as it arrives. After an error or
 * a signal, a message states that the list is incomplete, and JSON lacks its closing bracket.
 */
void stream_list(const char *path, const struct column *columns);
