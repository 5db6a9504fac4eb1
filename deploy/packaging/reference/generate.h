/* The interface between the parts of the manual generator. */
#pragma once

#include <stdio.h>

#include "proto/base/arena.h"

#define REGENERATE "cmake --build build --target manual"

/* One run of the generator. */
struct generator {
	struct arena *a;
	const char *root; /* of the source tree */
	bool check;	  /* report outdated files instead of writing them */
	bool failed;
	/* The file in progress. */
	const char *path;
	FILE *out;
	char *text;
	size_t len;
};

/* Starts a file, given relative to the root, and returns the stream for its new content. */
FILE *generator_begin(struct generator *g, const char *path);
/* Compares the new content with the file, and writes or reports the file if they differ. */
void generator_end(struct generator *g);

/* Generates the REST API reference in deploy/docs/api. */
void generate_rest_api(struct generator *g);
