/* Builds a request body from options that set one field each. */
#pragma once

#include "deploy/client/invocation.h"

/* With the _OR_NONE kinds, the value `none` clears the field. */
enum field_kind {
	FIELD_TEXT,
	FIELD_TEXT_OR_EMPTY,
	FIELD_TEXT_OR_NONE,
	FIELD_LIST,
	FIELD_LIST_OR_NONE,
	FIELD_SIZE_OR_NONE,
	FIELD_FILE_OR_NONE,
	FIELD_JSON_FILE_OR_NONE,
	FIELD_SECRET_OR_NONE,
	FIELD_ON_OR_OFF,
	FIELD_SWITCH, /* the same, or an option without a value, which is "yes" */
};

struct option_field {
	const char *option, *field;
	enum field_kind kind;
};

/* `table` ends with an empty row. Errors about a field then name its option. */
json_t *fields_from_options(const struct option_field *table);
/* The same, but fails if none of the options was given. */
json_t *changed_fields(const struct option_field *table);
