/*
 * Reads the body of a POST or PATCH request into one document for metadb: a JSON object with a
 * member for each column that changes, and `kept` for the fields of kept.h.
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"

/* A field of the body. A table ends with a row that has no name. */
struct api_field {
	const char *name;
	/* NULL for text, which null clears. For other fields, where null changes nothing:
	 * returns the column's value as a new reference, or NULL if the field's value is
	 * invalid. */
	json_t *(*parse)(const json_t *value);
	const char *column; /* NULL: the same as `name` */
};

/*
 * Returns the document, which the arena owns. An invalid field sets *status to that of the
 * error response. Reads nothing if *status is already set.
 */
json_t *api_changes_read(struct request *rq, const json_t *body, const char *resource,
			 const struct api_field *fields, int *status);

json_t *api_parse_boolean(const json_t *value);
json_t *api_parse_visibility(const json_t *value);
