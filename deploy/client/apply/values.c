/* Converts YAML nodes to JSON values as their schema directs, and checks its limits. */
#include <regex.h>
#include <string.h>

#include "deploy/client/apply/schema.h"
#include "proto/base/spelling.h"
#include "proto/settings/rows.h"
#include "proto/settings/value.h"

static bool contains(const json_t *list, const json_t *value)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if (json_equal(json_array_get(list, i), value))
			return true;
	return false;
}

static bool allows(const json_t *schema, const char *type)
{
	const json_t *types = member(schema, "type"), *values = member(schema, "enum");

	if (types != NULL)
		return equal(json_string_value(types), type) ||
		       contains(types, pack("s", type));
	if (values != NULL)
		return equal(type, "null") ? contains(values, json_null())
					   : equal(type, "string");
	for (size_t i = 0; i < json_array_size(member(schema, "anyOf")); i++)
		if (allows(json_array_get(member(schema, "anyOf"), i), type))
			return true;
	return member(schema, "anyOf") == NULL;
}

/* "a, b, c" of an array's strings or an object's keys. */
static const char *choices(const json_t *all)
{
	const char *text = NULL, *key;
	json_t *one;
	size_t i;

	json_object_foreach((json_t *)all, key, one)
		text = text == NULL ? key : format("%s, %s", text, key);
	json_array_foreach(all, i, one)
		if ((key = json_string_value(one)) != NULL && *key != '\0')
			text = text == NULL ? key : format("%s, %s", text, key);
	return or_else(text, "none");
}

const json_t *schema_of_key(const json_t *schema, const struct node *key)
{
	const json_t *properties = member(schema, "properties");
	const json_t *others = member(schema, "additionalProperties");
	const char *name, *best = NULL;
	json_t *one = json_object_get(properties, key->text);

	if (one != NULL || !json_is_false(others))
		return one != NULL ? one : (others != NULL ? others : json_true());
	json_object_foreach((json_t *)properties, name, one)
		if (spelling_close(name, key->text) &&
		    (best == NULL ||
		     spelling_distance(name, key->text) < spelling_distance(best, key->text)))
			best = name;
	if (best != NULL)
		reject(key, "unknown key %s; did you mean %s?", key->text, best);
	else
		reject(key, "unknown key %s; the keys here are: %s", key->text,
		       choices(properties));
	return NULL;
}

void schema_check_required(const json_t *schema, const json_t *fields, const struct node *at)
{
	json_t *one;
	size_t i;

	json_array_foreach(member(schema, "required"), i, one)
		if (json_object_get(fields, or_else(json_string_value(one), "")) == NULL)
			reject(at, "the key %s is missing", json_string_value(one));
}

static json_t *refuse(const struct node *n, const char *name, const char *why)
{
	reject(n, "%s %s", name, why);
	return NULL;
}

/* Checks `minimum` and `maximum`, or the pair of limits on a length or count. */
static json_t *bounded(const json_t *schema, const struct node *n, const char *name,
		       json_t *value)
{
	const char *suffix = "imum", *unit = "";
	long long size = json_integer_value(value);
	const json_t *limit;

	if (json_is_string(value)) {
		suffix = "Length", unit = " characters";
		for (const char *c = n->text; *c != '\0'; c++)
			size += (*c & 0xc0) != 0x80;
	} else if (!json_is_integer(value)) {
		suffix = json_is_array(value) ? "Items" : "Properties", unit = " entries";
		size = (long long)(json_array_size(value) + json_object_size(value));
	}
	for (int is_max = 0; is_max < 2; is_max++) {
		limit = member(schema, format("%s%s", is_max ? "max" : "min", suffix));
		if (limit != NULL && (is_max ? size > json_integer_value(limit)
					     : size < json_integer_value(limit)))
			return refuse(n, name,
				      format("must %s at %s %lld%s", *unit ? "have" : "be",
					     is_max ? "most" : "least",
					     (long long)json_integer_value(limit), unit));
	}
	return value;
}

static json_t *read_string(const json_t *schema, const struct node *n, const char *name)
{
	const char *pattern = string_at(schema, "pattern"),
		   *form = string_at(schema, "x-format");
	json_t *value = pack("s", n->text);
	bool matches = true;
	regex_t regex;

	if (member(schema, "enum") != NULL && !contains(member(schema, "enum"), value))
		return refuse(n, name,
			      format("must be one of: %s", choices(member(schema, "enum"))));
	if (bounded(schema, n, name, value) == NULL)
		return NULL;
	/* The registry checks the few patterns that POSIX would read differently. */
	if (pattern != NULL && strchr(pattern, '\\') == NULL &&
	    regcomp(&regex, pattern, REG_EXTENDED | REG_NOSUB) == 0) {
		matches = regexec(&regex, n->text, 0, NULL, 0) == 0;
		regfree(&regex);
	}
	if (!matches)
		return refuse(n, name,
			      form != NULL ? format("is not a valid %s", form)
					   : format("must match %s", pattern));
	return value;
}

/* A size or a duration with its unit, as the number that the API returns. */
static json_t *read_quantity(const json_t *schema, const struct node *n, const char *name)
{
	const char *unit = string_at(schema, "x-unit");
	int64_t number, unit_ms = 1;

	if (unit == NULL && setting_number_parse(SETTING_KIND_SIZE, n->text, &number) < 0)
		return refuse(n, name, "must be a size such as 50G");
	if (unit != NULL && (duration_parse(unit, 0, &unit_ms) < 0 || unit_ms == 0 ||
			     duration_parse(n->text, unit_ms, &number) < 0))
		return refuse(n, name, "must be " DURATION_EXAMPLE);
	if (number % unit_ms != 0)
		return refuse(n, name, format("must be a multiple of %s", unit));
	return bounded(schema, n, name, pack("I", (json_int_t)(number / unit_ms)));
}

static json_t *read_scalar(const json_t *schema, const struct node *n, const char *name)
{
	const char *word = lowercase(n->text);
	bool is_text = allows(schema, "string"), is_open = is_text && allows(schema, "array");
	json_t *number = owned(json_loads(n->text, JSON_DECODE_ANY, NULL));

	if (node_is_null(n) && allows(schema, "null"))
		return json_null();
	if (node_is_null(n))
		return refuse(n, name,
			      is_text ? "has no value; put quotes around text such as null, or "
					"text that starts with # or &"
			      : allows(schema, "array")
				      ? "has no value; write [] for an empty list"
				      : "has no value; add one, or remove the key");
	/* Helm and spreadsheets write whole numbers as 1000.0 or 1e+06. */
	if (json_is_real(number) && n->is_plain && !is_open && allows(schema, "integer") &&
	    json_real_value(number) >= 0 && json_real_value(number) < 9e15 &&
	    json_real_value(number) == (double)(json_int_t)json_real_value(number))
		return bounded(schema, n, name, pack("I", (json_int_t)json_real_value(number)));
	if (member(schema, "x-unit") != NULL || member(schema, "x-size") != NULL)
		return read_quantity(schema, n, name);
	if (allows(schema, "boolean") && (n->is_plain || !is_text) &&
	    has_word(is_text ? "true false" : "true false yes no on off", word))
		return json_boolean(has_word("true yes on", word));
	if (json_is_integer(number) && allows(schema, "integer") && (n->is_plain || !is_text))
		return bounded(schema, n, name, number);
	if (json_is_real(number) && allows(schema, "number") && n->is_plain && is_open)
		return number;
	if (is_text)
		return read_string(schema, n, name);
	return refuse(n, name,
		      allows(schema, "boolean") ? "must be true or false"
		      : allows(schema, "integer")
			      ? "must be a whole number without leading zeros"
		      : allows(schema, "array") ? "must be a list, such as [a, b]"
						: "must be a mapping of keys to values");
}

/* Never repeats the input, which may be the secret itself. */
static json_t *read_reference(const json_t *schema, const struct node *n, const char *name)
{
	const struct item *i = n->first;

	if (n->type == NODE_SCALAR && (node_is_null(n) || allows(schema, "string")))
		return read_scalar(schema, n, name);
	if (n->type != NODE_MAP || i == NULL || i->next != NULL ||
	    !has_word("env file", i->key->text) || i->value->type != NODE_SCALAR)
		return refuse(n, name,
			      "is a secret, so it must be {env: NAME} or {file: PATH}");
	return pack("{ss}", i->key->text, i->value->text);
}

json_t *schema_read(const json_t *schema, const struct node *n, const char *name)
{
	const char *type = n->type == NODE_MAP ? "object" : "array";
	json_t *value, *one;
	bool ok = true;
	size_t index;

	if (member(schema, "x-secret") != NULL)
		return read_reference(schema, n, name);
	if (n->type == NODE_SCALAR)
		type = node_is_null(n) ? "null" : "string";
	json_array_foreach(member(schema, "anyOf"), index, one)
		if (member(schema, "properties") == NULL && allows(one, type))
			return schema_read(one, n, name);
	if (n->type == NODE_SCALAR)
		return read_scalar(schema, n, name);
	if (!allows(schema, type))
		return refuse(n, name,
			      allows(schema, "array") ? "must be a list, such as [a, b]"
			      : allows(schema, "object")
				      ? "must be a mapping of keys to values"
				      : "must be a single value; put quotes "
					"around text that starts with { or [");
	value = pack(n->type == NODE_MAP ? "{}" : "[]");
	for (const struct item *i = n->first; i != NULL; i = i->next) {
		const json_t *inner = i->key != NULL ? schema_of_key(schema, i->key)
						     : member(schema, "items");

		if ((i->key != NULL && inner == NULL) ||
		    (one = schema_read(inner, i->value, i->key ? i->key->text : name)) == NULL)
			ok = false;
		else if (i->key != NULL)
			json_object_set(value, i->key->text, one);
		else
			json_array_append(value, one);
	}
	if (ok && n->type == NODE_MAP)
		schema_check_required(schema, value, n);
	return ok ? bounded(schema, n, name, value) : NULL;
}

json_t *schema_project(const json_t *schema, const json_t *value)
{
	json_t *copy = pack(json_is_array(value) ? "[]" : "{}"), *one;
	const char *key;
	size_t i;

	json_array_foreach(member(schema, "anyOf"), i, one)
		if (member(schema, "properties") == NULL && member(one, "properties") != NULL)
			return schema_project(one, value);
	json_array_foreach(value, i, one)
		json_array_append(copy, schema_project(member(schema, "items"), one));
	if (json_is_array(value))
		return copy;
	if (!json_is_object(value) || !json_is_false(member(schema, "additionalProperties")))
		return owned(json_deep_copy(value));
	json_object_foreach(member(schema, "properties"), key, one) {
		const json_t *field = json_object_get(value, key),
			     *usual = member(one, "default");
		bool is_empty = json_is_null(field) || equal(json_string_value(field), "");

		if (field != NULL && (contains(member(schema, "required"), pack("s", key)) ||
				      !(usual != NULL ? json_equal(field, usual) : is_empty)))
			json_object_set(copy, key, schema_project(one, field));
	}
	return copy;
}
