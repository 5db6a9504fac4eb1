/* Values against schemas: does it fit, what would fit, and converting text. */
#include <stdlib.h>
#include <string.h>

#include "gateway/openapi/params.h"
#include "proto/base/utf8.h"
#include "proto/settings/value.h"

static bool has_type(const json_t *schema, const char *type)
{
	const json_t *types = json_object_get(schema, "type"), *one;
	size_t i;

	if (json_is_string(types))
		return strcmp(json_string_value(types), type) == 0;
	json_array_foreach(types, i, one)
		if (strcmp(json_string_value(one), type) == 0)
			return true;
	return false;
}

bool params_is_list(const json_t *schema)
{
	return has_type(schema, "array");
}

static bool is_duration(const json_t *schema)
{
	return json_object_get(schema, "x-unit") != NULL;
}

bool params_converts(const json_t *schema)
{
	return is_duration(schema) || json_object_get(schema, PARAMS_KEPT) != NULL ||
	       has_type(schema, "boolean");
}

const char *params_text(struct arena *a, const json_t *value)
{
	if (json_is_boolean(value))
		return json_is_true(value) ? "true" : "false";
	if (json_is_integer(value))
		return arena_printf(a, "%lld", (long long)json_integer_value(value));
	return json_string_value(value);
}

/* "a", "a or b", "a, b or c", without null and "". */
static const char *words_of(struct arena *a, const json_t *values)
{
	const char *out = "", *last = NULL;
	const json_t *one;
	size_t i;

	json_array_foreach(values, i, one) {
		if (json_is_null(one) || (json_is_string(one) && json_string_length(one) == 0))
			continue;
		if (last != NULL)
			out = arena_printf(a, "%s%s%s", out, *out != '\0' ? ", " : "", last);
		last = params_text(a, one);
	}
	if (last == NULL)
		return out;
	return *out == '\0' ? last : arena_printf(a, "%s or %s", out, last);
}

/* " (1 to 5 elements)", " (at most 5)", or "" */
static const char *range(struct arena *a, const json_t *schema, const char *least,
			 const char *most, const char *unit)
{
	const json_t *low = json_object_get(schema, least);
	const json_t *high = json_object_get(schema, most);
	long long from = json_integer_value(low), to = json_integer_value(high);

	if (low != NULL && high != NULL)
		return arena_printf(a, " (%lld to %lld%s)", from, to, unit);
	if (high != NULL)
		return arena_printf(a, " (at most %lld%s)", to, unit);
	return from > 0 ? arena_printf(a, " (at least %lld%s)", from, unit) : "";
}

static bool is_time(const json_t *schema)
{
	const char *format = json_string_value(json_object_get(schema, "format"));

	return format != NULL && strcmp(format, "date-time") == 0;
}

static const char *words_of_text(struct arena *a, const json_t *schema)
{
	if (is_time(schema))
		return "a time such as 2026-01-31T12:00:00Z";
	return arena_printf(a, "text%s",
			    range(a, schema, "minLength", "maxLength", " characters"));
}

static const char *words_of_list(struct arena *a, const json_t *schema)
{
	const char *each = params_words(a, json_object_get(schema, "items"));

	return arena_printf(a, "a list%s%s%s",
			    range(a, schema, "minItems", "maxItems", " elements"),
			    *each != '\0' ? ", each " : "", each);
}

/* Of alternative schemas, all but null. */
static const char *words_of_any(struct arena *a, const json_t *schemas)
{
	const char *out = "", *one;
	const json_t *schema;
	size_t i;

	json_array_foreach(schemas, i, schema) {
		one = params_words(a, schema);
		if (*one != '\0')
			out = arena_printf(a, "%s%s%s", out, *out != '\0' ? ", or " : "", one);
	}
	return out;
}

/* A limit of a duration, in the largest unit that divides it. */
static const char *duration_limit(struct arena *a, const json_t *limit, bool in_days)
{
	static const int seconds[] = {86400, 3600, 60, 1};
	long long n = json_integer_value(limit) * (in_days ? seconds[0] : 1);
	size_t i = n == 0 ? 3 : 0;

	while (n % seconds[i] != 0)
		i++;
	return arena_printf(a, "%lld%c", n / seconds[i], "dhms"[i]);
}

static const char *words_of_duration(struct arena *a, const json_t *schema)
{
	bool in_days = strcmp(json_string_value(json_object_get(schema, "x-unit")), "1d") == 0;

	return arena_printf(a, "a duration%s from %s to %s",
			    in_days ? " in whole days" : " with a unit,",
			    duration_limit(a, json_object_get(schema, "minimum"), in_days),
			    duration_limit(a, json_object_get(schema, "maximum"), in_days));
}

const char *params_words(struct arena *a, const json_t *schema)
{
	if (json_object_get(schema, "enum") != NULL)
		return words_of(a, json_object_get(schema, "enum"));
	if (json_object_get(schema, "const") != NULL)
		return params_text(a, json_object_get(schema, "const"));
	if (json_object_get(schema, "anyOf") != NULL)
		return words_of_any(a, json_object_get(schema, "anyOf"));
	if (has_type(schema, "boolean"))
		return "true or false";
	if (is_duration(schema))
		return words_of_duration(a, schema);
	if (has_type(schema, "integer"))
		return arena_printf(a, "an integer%s",
				    range(a, schema, "minimum", "maximum", ""));
	if (params_is_list(schema))
		return words_of_list(a, schema);
	if (has_type(schema, "string"))
		return words_of_text(a, schema);
	return has_type(schema, "object") ? "an object" : "";
}

/* Does params_words() describe the schema only as "text"? */
static bool is_free_text(const json_t *schema)
{
	return has_type(schema, "string") && !is_duration(schema) && !is_time(schema) &&
	       json_object_get(schema, "enum") == NULL;
}

const char *params_fault(struct arena *a, const json_t *schema, const json_t *value)
{
	const json_t *items = json_object_get(schema, "items");
	const json_t *longest = json_object_get(schema, "maxLength");
	const json_t *most = json_object_get(schema, "maxItems");
	const char *format = json_string_value(json_object_get(schema, "x-format"));
	json_int_t size = (json_int_t)json_array_size(value);

	if (size > 0 && is_free_text(items) &&
	    size >= json_integer_value(json_object_get(schema, "minItems")) &&
	    (most == NULL || size <= json_integer_value(most))) {
		format = json_string_value(json_object_get(items, "x-format"));
		return format == NULL ? "has an invalid element"
				      : arena_printf(a, "has an element that is not a valid %s",
						     format);
	}
	if (!json_is_string(value) || !is_free_text(schema))
		return NULL;
	size = (json_int_t)utf8_count(json_string_value(value));
	if (size == 0)
		return "must not be empty";
	if (longest != NULL && size > json_integer_value(longest))
		return arena_printf(a, "is too long%s",
				    range(a, schema, "minLength", "maxLength", " characters"));
	return format == NULL ? "has an invalid value"
			      : arena_printf(a, "is not a valid %s", format);
}

static bool listed(const json_t *values, const json_t *value)
{
	const json_t *one;
	size_t i;

	json_array_foreach(values, i, one)
		if (json_equal(one, value))
			return true;
	return false;
}

/* Text as the number or boolean that the schema describes; NULL: it is none. */
static json_t *from_text(const json_t *schema, const char *text)
{
	json_int_t n = 0;
	size_t len = strlen(text);

	if (has_type(schema, "boolean")) {
		if (strcmp(text, "true") == 0 || strcmp(text, "false") == 0)
			return json_boolean(text[0] == 't');
		return NULL;
	}
	if (len == 0 || len > 18 || strspn(text, "0123456789") != len)
		return NULL;
	for (; *text != '\0'; text++)
		n = n * 10 + (*text - '0');
	return json_integer(n);
}

static bool below(const json_t *schema, const char *limit, json_int_t n)
{
	const json_t *least = json_object_get(schema, limit);

	return least != NULL && n < json_integer_value(least);
}

static bool above(const json_t *schema, const char *limit, json_int_t n)
{
	const json_t *most = json_object_get(schema, limit);

	return most != NULL && n > json_integer_value(most);
}

static bool out_of_range(const json_t *schema, json_int_t n)
{
	return below(schema, "minimum", n) || above(schema, "maximum", n);
}

bool params_lacks_unit(const json_t *schema, const json_t *value)
{
	const char *text = json_string_value(value);
	const char *unit = json_string_value(json_object_get(schema, "x-unit"));
	int64_t ms;

	return text != NULL && unit != NULL && strcmp(unit, "1d") != 0 &&
	       duration_parse(text, 1, &ms) == 0 && duration_parse(text, 0, &ms) < 0;
}

/* A number or a duration, as a whole number of the schema's x-unit; NULL if it is invalid or
 * out of range. */
static json_t *take_duration(const json_t *schema, const json_t *value)
{
	json_int_t n = json_integer_value(value);
	int64_t unit, ms;

	if (!json_is_integer(value)) {
		if (!json_is_string(value) || params_lacks_unit(schema, value) ||
		    duration_parse(json_string_value(json_object_get(schema, "x-unit")), 0,
				   &unit) < 0 ||
		    duration_parse(json_string_value(value), unit, &ms) < 0 || ms % unit != 0)
			return NULL;
		n = ms / unit;
	}
	return out_of_range(schema, n) ? NULL : json_integer(n);
}

/* "a,b" is two elements. */
static json_t *split(const char *text)
{
	json_t *list = json_array();

	for (;; text++) {
		size_t len = strcspn(text, ",");

		json_array_append_new(list, json_stringn(text, len));
		text += len;
		if (*text == '\0')
			return list;
	}
}

static json_t *take_list(const json_t *schema, const json_t *value)
{
	json_t *from = json_is_string(value) ? split(json_string_value(value))
					     : json_incref((json_t *)value);
	json_t *out = json_array(), *one, *taken;
	size_t i;

	json_array_foreach(from, i, one) {
		taken = params_take(json_object_get(schema, "items"), one);
		if (taken == NULL) {
			json_decref(out);
			out = NULL;
			break;
		}
		json_array_append_new(out, taken);
	}
	json_decref(from);
	return out;
}

static json_t *take_any(const json_t *schemas, const json_t *value)
{
	const json_t *schema;
	json_t *taken;
	size_t i;

	json_array_foreach(schemas, i, schema) {
		taken = params_take(schema, value);
		if (taken != NULL)
			return taken;
	}
	return NULL;
}

static bool fits(const json_t *schema, const json_t *value)
{
	static const char *const types[] = {
		[JSON_OBJECT] = "object",   [JSON_ARRAY] = "array", [JSON_STRING] = "string",
		[JSON_INTEGER] = "integer", [JSON_REAL] = "number", [JSON_TRUE] = "boolean",
		[JSON_FALSE] = "boolean",   [JSON_NULL] = "null",
	};

	return json_object_get(schema, "type") == NULL ||
	       has_type(schema, types[json_typeof(value)]);
}

json_t *params_take(const json_t *schema, const json_t *value)
{
	const json_t *values = json_object_get(schema, "enum");

	if (values != NULL)
		return listed(values, value) ? json_incref((json_t *)value) : NULL;
	if (json_object_get(schema, "anyOf") != NULL)
		return take_any(json_object_get(schema, "anyOf"), value);
	if (is_duration(schema) && !json_is_null(value))
		return take_duration(schema, value);
	if (params_is_list(schema) && (json_is_string(value) || json_is_array(value)))
		return take_list(schema, value);
	if (json_is_string(value) && !has_type(schema, "string") &&
	    (has_type(schema, "boolean") || has_type(schema, "integer")))
		return from_text(schema, json_string_value(value));
	return fits(schema, value) ? json_incref((json_t *)value) : NULL;
}

/* Checks the value itself, but not its elements or members. */
static bool violates(const json_t *schema, const json_t *value, bool *too_long)
{
	const json_t *values = json_object_get(schema, "enum");
	const json_t *only = json_object_get(schema, "const");
	bool text = json_is_string(value);
	json_int_t size;

	*too_long = false;
	if (!fits(schema, value) || (values != NULL && !listed(values, value)) ||
	    (only != NULL && !json_equal(only, value)))
		return true;
	if (json_is_integer(value))
		return out_of_range(schema, json_integer_value(value));
	if (!text && !json_is_array(value))
		return false;
	size = (json_int_t)(text ? utf8_count(json_string_value(value))
				 : json_array_size(value));
	if (above(schema, text ? "maxLength" : "maxItems", size)) {
		*too_long = json_object_get(schema, "x-format") == NULL;
		return true;
	}
	return below(schema, text ? "minLength" : "minItems", size);
}

/* The recursion follows the schema, so a request cannot make it deeper. */
bool params_find_violation(struct arena *a, const json_t *schema, const char *name,
			   const json_t *value, struct params_violation *out)
{
	const json_t *items = json_object_get(schema, "items"), *one, *member;
	const char *key;
	size_t i;

	if (schema == NULL || json_object_get(schema, PARAMS_PARSED) != NULL)
		return false;
	*out = (struct params_violation){name, name, schema, value, false};
	if (violates(schema, value, &out->too_long))
		return true;
	json_array_foreach(value, i, one) {
		const char *path = arena_printf(a, "%s[%zu]", name, i);

		if (params_find_violation(a, items, path, one, out)) {
			out->field = out->field == path ? name : out->field;
			return true;
		}
	}
	json_object_foreach(json_object_get(schema, "properties"), key, member) {
		one = json_object_get(value, key);
		if (one != NULL && !json_is_null(one) &&
		    params_find_violation(a, member, arena_printf(a, "%s.%s", name, key), one,
					  out))
			return true;
	}
	return false;
}

bool params_text_exceeds(const json_t *schema, const char *text)
{
	json_int_t size = (json_int_t)utf8_count(text), n;
	char *end;

	if (json_object_get(schema, PARAMS_PARSED) != NULL)
		return false;
	n = strtoll(text, &end, 10); /* saturates */
	return below(schema, "minLength", size) || above(schema, "maxLength", size) ||
	       (end != text && *end == '\0' && out_of_range(schema, n));
}
