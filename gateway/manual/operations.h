/* The section of the API reference for each REST route. compile.c generates the table. */
#pragma once

struct manual_operation {
	const char *method;  /* NULL ends the table */
	const char *pattern; /* as in the route table */
	const char *section; /* relative to /docs/ */
};

extern const struct manual_operation manual_operations[];
