/* Makes a table of the parameters of each operation from the description. */
#include "gateway/openapi/params.h"

#include <string.h>

constexpr int REFERENCES_MAX = 16; /* in a row, and nested */

static const char *const methods[] = {"get", "head", "post", "put", "patch", "delete"};

/* What "#/components/schemas/X" leads to. */
static const json_t *resolve(const json_t *document, const json_t *node)
{
	const char *pointer;

	for (int i = 0; i < REFERENCES_MAX; i++) {
		pointer = json_string_value(json_object_get(node, "$ref"));
		if (pointer == NULL || strncmp(pointer, "#/", 2) != 0)
			return node;
		node = document;
		for (pointer += 2; *pointer != '\0'; pointer += *pointer == '/') {
			size_t len = strcspn(pointer, "/");

			node = json_object_getn(node, pointer, len);
			pointer += len;
		}
	}
	return NULL;
}

/* The schema with its references replaced by what they refer to. */
static json_t *flat(const json_t *document, const json_t *schema, int depth)
{
	static const char *const lists[] = {"anyOf", "oneOf", "allOf"};
	json_t *out = json_object(), *all;
	const json_t *from = resolve(document, schema), *one;
	const char *name;
	size_t i;

	if (depth == REFERENCES_MAX)
		return out;
	json_object_update(out, (json_t *)from);
	json_object_update(out, (json_t *)schema);
	json_object_del(out, "$ref");
	if (json_object_get(from, "properties") != NULL) {
		all = json_object();
		json_object_foreach(json_object_get(from, "properties"), name, one)
			json_object_set_new(all, name, flat(document, one, depth + 1));
		json_object_set_new(out, "properties", all);
	}
	one = json_object_get(from, "items");
	if (one != NULL)
		json_object_set_new(out, "items", flat(document, one, depth + 1));
	for (size_t k = 0; k < countof(lists); k++) {
		if (json_object_get(from, lists[k]) == NULL)
			continue;
		all = json_array();
		json_array_foreach(json_object_get(from, lists[k]), i, one)
			json_array_append_new(all, flat(document, one, depth + 1));
		json_object_set_new(out, lists[k], all);
	}
	return out;
}

/* The fields of a body's schema, which may be made of several. */
static void add_fields(const json_t *document, const json_t *schema, json_t *operation,
		       int depth)
{
	static const char *const lists[] = {"allOf", "anyOf", "oneOf"};
	json_t *fields = json_object_get(operation, "fields");
	const json_t *s = resolve(document, schema), *when;
	const char *name;
	json_t *one;
	size_t i;

	if (s == NULL || depth == REFERENCES_MAX)
		return;
	json_object_foreach(json_object_get(s, "properties"), name, one) {
		json_t *field = flat(document, one, 0);

		if (json_object_get(s, PARAMS_KEPT) != NULL)
			json_object_set_new(field, PARAMS_KEPT, json_true());
		if (json_object_get(s, PARAMS_PARSED) != NULL)
			json_object_set_new(field, PARAMS_PARSED, json_true());
		json_object_set_new(fields, name, field);
	}
	if (json_is_false(json_object_get(s, "additionalProperties")) ||
	    json_is_false(json_object_get(s, "unevaluatedProperties")))
		json_object_set_new(operation, "closed", json_true());
	if (json_object_get(s, "x-only") != NULL)
		json_object_set(operation, "only", json_object_get(s, "x-only"));
	if (json_object_get(s, "x-too-large") != NULL)
		json_object_set(operation, "too_large", json_object_get(s, "x-too-large"));
	when = json_object_get(s, "x-closed-when");
	if (when != NULL)
		json_object_set(operation, "closed_when", (json_t *)when);
	for (size_t k = 0; k < countof(lists); k++)
		json_array_foreach(json_object_get(s, lists[k]), i, one)
			add_fields(document, one, operation, depth + 1);
}

/* The names of a response's fields. */
static void add_shown(const json_t *document, const json_t *schema, json_t *shown, int depth)
{
	const json_t *s = resolve(document, schema);
	const char *name;
	json_t *one;
	size_t i;

	if (depth == REFERENCES_MAX)
		return;
	json_object_foreach(json_object_get(s, "properties"), name, one)
		json_object_set_new(shown, name, json_true());
	json_array_foreach(json_object_get(s, "allOf"), i, one)
		add_shown(document, one, shown, depth + 1);
}

/* The JSON schema of a request body or a response. */
static const json_t *schema_of(const json_t *document, const json_t *message)
{
	const json_t *content = json_object_get(resolve(document, message), "content");

	return json_object_get(json_object_get(content, "application/json"), "schema");
}

static void add_parameters(const json_t *document, const json_t *parameters, json_t *operation)
{
	const json_t *p, *schema;
	const char *in, *name;
	json_t *one, *field;
	size_t i;

	json_array_foreach(parameters, i, one) {
		p = resolve(document, one);
		schema = json_object_get(p, "schema");
		in = json_string_value(json_object_get(p, "in"));
		name = json_string_value(json_object_get(p, "name"));
		if (strcmp(in, "path") == 0)
			json_object_set_new(json_object_get(operation, "in_path"), name,
					    json_true());
		if (schema == NULL || strcmp(in, "query") != 0)
			continue;
		field = flat(document, schema, 0);
		if (json_object_get(p, "description") != NULL)
			json_object_set(field, "description",
					json_object_get(p, "description"));
		json_object_set_new(field, "x-query", json_true());
		json_object_set_new(json_object_get(operation, "fields"), name, field);
	}
}

static json_t *operation_of(const json_t *document, const json_t *item, const char *method)
{
	const json_t *from = json_object_get(item, method);
	const json_t *body = resolve(document, json_object_get(from, "requestBody"));
	json_t *out = json_pack("{s:{}, s:{}, s:{}, s:b}", "fields", "in_path", "shown",
				"closed", strcmp(method, "delete") == 0);
	json_t *response;
	const char *status;

	json_object_set(out, "resource", json_object_get(from, "x-resource"));
	json_object_set(out, "mistaken", json_object_get(document, "x-mistaken"));
	if (strcmp(method, "post") == 0)
		json_object_set_new(out, "creates", json_true());
	add_parameters(document, json_object_get(item, "parameters"), out);
	add_parameters(document, json_object_get(from, "parameters"), out);
	add_fields(document, schema_of(document, body), out, 0);
	if (strcmp(method, "put") == 0 && json_is_true(json_object_get(body, "required")))
		json_object_set_new(out, "needs_body", json_true());
	json_object_foreach(json_object_get(from, "responses"), status, response)
		if (body != NULL && status[0] == '2')
			add_shown(document, schema_of(document, response),
				  json_object_get(out, "shown"), 0);
	return out;
}

/* x-github: {"ignored": {"METHOD PATH": [name]}, "only": {"METHOD PATH": {name: …}}} */
static void add_github(const json_t *document, json_t *table)
{
	json_t *github = json_object_get(document, "x-github"), *rows, *row, *operation;
	const char *kind, *key;

	json_object_foreach(github, kind, rows) {
		json_object_foreach(rows, key, row) {
			size_t len = strcspn(key, " ");

			operation = json_object_getn(
				json_object_get(table, key + len + (key[len] == ' ')), key,
				len);
			json_object_set(operation, kind, row);
		}
	}
}

static json_t *kept_table(const json_t *document)
{
	json_t *all = json_object_get(json_object_get(document, "components"), "schemas");
	json_t *table = json_object(), *schema, *row;
	const char *name;

	json_object_foreach(all, name, schema) {
		if (json_object_get(schema, PARAMS_KEPT) == NULL)
			continue;
		row = json_pack("{s:{}}", "fields");
		add_fields(document, schema, row, 0);
		json_object_set(table, name, json_object_get(row, "fields"));
		json_decref(row);
	}
	return table;
}

json_t *params_table(const json_t *document)
{
	json_t *paths = json_object_get(document, "paths"), *table = json_object(), *item, *row;
	const char *path;

	json_object_foreach(paths, path, item) {
		row = json_object();
		for (size_t i = 0; i < countof(methods); i++)
			if (json_object_get(item, methods[i]) != NULL)
				json_object_set_new(row, methods[i],
						    operation_of(document, item, methods[i]));
		json_object_set_new(table, path, row);
	}
	json_object_set_new(table, PARAMS_KEPT, kept_table(document));
	add_github(document, table);
	return table;
}

const json_t *params_operation(const json_t *table, const char *path, const char *method)
{
	return json_object_get(json_object_get(table, path), method);
}

bool params_ignored(const json_t *operation, const char *name)
{
	const json_t *one;
	size_t i;

	json_array_foreach(json_object_get(operation, "ignored"), i, one)
		if (strcmp(json_string_value(one), name) == 0)
			return true;
	return false;
}
