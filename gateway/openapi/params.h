/*
 * The parameters of each operation of /api/v3, taken from the description (gateway/openapi/),
 * so that they are defined in one place. Pure functions; any thread.
 *
 * A closed operation refuses parameters that it does not know: those of the method DELETE, and
 * those whose body schema allows no additional properties. All others ignore unknown
 * parameters, as GitHub does, except for the ones that x-github names and for typos.
 */
#pragma once

#include <jansson.h>

#include "proto/base/arena.h"

/*
 * {path: {method: operation}}, as a new reference; `document` is a merged one
 * (gateway/openapi/openapi.h) and may be released afterwards. An operation has:
 *
 *   fields       {name: schema}, for query and body alike
 *   resource     the operation's x-resource, for errors
 *   closed       true or false
 *   closed_when  {name: value}: closed also if a parameter has this value
 *   needs_body   true: a PUT that replaces a document
 *   creates      true: a POST, in which an absent field has its default
 *   mistaken     {name: [pattern]}: wrong names that are commonly used for a field
 *   in_path      {name: true}: parameters of the path, which some clients repeat in the body
 *   shown        {name: true}: fields of the response, which clients send back
 *   ignored      parameters of GitHub that have no effect here
 *   only         {name: {values, why}}: other values are refused, because GitHub does something
 *                with them that is not done here
 */
json_t *params_table(const json_t *document);

/*
 * A member of the table beside the paths: {schema: {name: schema}}, the fields with x-kept of
 * each schema (gateway/api/kept.h).
 */
#define PARAMS_KEPT "x-kept"

/* Marks a schema whose limits the handler's own parser enforces, with its own messages. */
#define PARAMS_PARSED "x-parsed"

/* A borrowed reference; NULL: it is not described. `method` in lower case. */
const json_t *params_operation(const json_t *table, const char *path, const char *method);

/* Is the name among the operation's `ignored`? */
bool params_ignored(const json_t *operation, const char *name);

/* Paths in the arena, such as "secret" and "config.secret". */
struct params_typo {
	const char *path, *meant;
};

/* Finds an unknown field, at any depth, that resembles a known one or is at the wrong level. */
bool params_find_typo(struct arena *a, const json_t *operation, const json_t *body,
		      struct params_typo *out);

/* The same for a single parameter: the field that was probably meant, or NULL. */
const char *params_meant(struct arena *a, const json_t *operation, const char *name);

/* A text, number or boolean as a query has it; NULL: it is something else. */
const char *params_text(struct arena *a, const json_t *value);

/*
 * The values that a schema allows, in words: "true or false", "one of defer, refuse or
 * cascade".
 */
const char *params_words(struct arena *a, const json_t *schema);

/*
 * The fault of a rejected text or list of texts that has the right type, such as "is not a
 * valid digest". Returns NULL for other values, which params_words() explains.
 */
const char *params_fault(struct arena *a, const json_t *schema, const json_t *value);

/*
 * Whether every operation converts this value with params_take(). That applies to durations,
 * to fields with x-kept, and to booleans, which `gh api -f` sends as strings. Other fields of a
 * body are converted only by closed operations.
 */
bool params_converts(const json_t *schema);

/*
 * Whether the value is a duration such as "3", which is refused. Only 0 needs no unit, and the
 * fields that count in days, because their names say so.
 */
bool params_lacks_unit(const json_t *schema, const json_t *value);

/* Does the schema describe a list? */
bool params_is_list(const json_t *schema);

/*
 * The value in the type that the schema has. Text from a query, or from a client that has
 * mistaken the type, is converted if its meaning is clear ("5" is 5, "a,b" a list). A new
 * reference, or NULL if it does not fit.
 */
json_t *params_take(const json_t *schema, const json_t *value);

/* A value that its schema does not allow. */
struct params_violation {
	const char *field; /* such as "limits[1].package"; for a list element, the list */
	const char *path;  /* the same, but with the element's index */
	const json_t *schema, *value;
	bool too_long; /* false for a string with an x-format, which is just invalid */
};

/*
 * Finds a violation of `type`, `enum`, `const`, or a limit on a number, length or item count,
 * at any depth. Lengths are in characters. A null in a nested object counts as an absent field.
 */
bool params_find_violation(struct arena *a, const json_t *schema, const char *name,
			   const json_t *value, struct params_violation *out);

/* Whether the text of a query parameter violates a limit on its length or number. */
bool params_text_exceeds(const json_t *schema, const char *text);
