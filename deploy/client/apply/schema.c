/* Derives schemas from the OpenAPI description; values.c reads values with them. */
#include "deploy/client/apply/schema.h"

#include <string.h>

#include "deploy/client/apply/objects.h"

constexpr int REFERENCES_MAX = 32;
#define KEYWORDS                                                                           \
	"type enum const default description pattern minimum maximum minLength maxLength " \
	"minItems maxItems minProperties maxProperties required x-unit x-format x-default"
#define SECRET                                                                             \
	"{\"type\": [\"object\", \"null\"], \"x-secret\": true, \"minProperties\": 1, "    \
	"\"maxProperties\": 1, \"additionalProperties\": false, \"properties\": {"         \
	"\"env\": {\"type\": \"string\", \"description\": \"An environment variable.\"}, " \
	"\"file\": {\"type\": \"string\", \"description\": "                               \
	"\"A path, relative to this file.\"}}}"
#define PEM_FILE                                                                             \
	"{\"type\": \"object\", \"required\": [\"file\"], \"additionalProperties\": false, " \
	"\"properties\": {\"file\": {\"type\": \"string\"}}}"

static const json_t *components;
static json_t *routes; /* path items by path, with * for each parameter */
static json_t *cache;  /* by row of the table */

void schema_load(const json_t *description)
{
	const char *template;
	json_t *item;

	components = member(description, "components");
	routes = pack("{}");
	cache = pack("{}");
	json_object_foreach(member(description, "paths"), template, item) {
		const char *key = "", *path = template + (*template == '/'), *open;

		for (; (open = strchr(path, '{')) != NULL && strchr(open, '}') != NULL;
		     path = strchr(open, '}') + 1)
			key = format("%s%.*s%s", key, (int)(open - path), path,
				     strncmp(open, "{package_type}", 14) == 0 ? "container"
									      : "*");
		json_object_set(routes, format("%s%s", key, path), item);
	}
}

bool sets_direct_roles(void)
{
	return member(components, "parameters.direct_role") != NULL;
}

static const char *route_of(const struct kind *kind, const char *template)
{
	const struct kind *parent = kind_named(kind->parent);

	return expand(template,
		      pack("{ss ss ss ss ss ss}", "..",
			   parent != NULL ? route_of(parent, parent->item) : "", "name", "*",
			   "parent", "*", "org", "*", "id", "*", "repository", "*/*"));
}

static const json_t *resolve(const json_t *value)
{
	const char *reference = string_at(value, "$ref"), *name;

	if (reference == NULL || (name = strrchr(reference, '/')) == NULL)
		return value;
	return json_object_get(member(components, strstr(reference, "/schemas/")
							  ? "schemas"
							  : "requestBodies"),
			       name + 1);
}

static const json_t *operation(const struct kind *kind, const char *template,
			       const char *method)
{
	return member(json_object_get(routes, route_of(kind, template)), lowercase(method));
}

/*
 * A copy without references, in which objects reject unknown keys. It omits `allOf`, which in
 * request bodies adds only the fields that are stored for GitHub's clients.
 */
static json_t *inlined(const json_t *schema, int depth)
{
	json_t *copy = pack("{}"), *value, *one;
	const char *key, *name;
	size_t i;

	if (depth > REFERENCES_MAX)
		fail("the registry's OpenAPI description is nested too deeply");
	if (resolve(schema) != schema)
		copy = inlined(resolve(schema), depth + 1);
	json_object_foreach((json_t *)schema, key, value) {
		if (has_word(KEYWORDS, key)) {
			json_object_set_new(copy, key, json_deep_copy(value));
		} else if (has_word("items additionalProperties", key) &&
			   json_is_object(value)) {
			json_object_set(copy, key, inlined(value, depth + 1));
		} else if (has_word("anyOf oneOf", key)) {
			json_object_set(copy, "anyOf", pack("[]"));
			json_array_foreach(value, i, one)
				json_array_append(member(copy, "anyOf"),
						  inlined(one, depth + 1));
		} else if (equal(key, "properties")) {
			json_object_set(copy, key, pack("{}"));
			json_object_foreach(value, name, one)
				json_object_set(member(copy, key), name,
						inlined(one, depth + 1));
			if (!json_is_object(member(schema, "additionalProperties")) &&
			    !json_is_true(member(schema, "additionalProperties")))
				json_object_set(copy, "additionalProperties", json_false());
		}
	}
	return copy;
}

static json_t *body_of(const json_t *op)
{
	return inlined(
		member(resolve(member(op, "requestBody")), "content.application/json.schema"),
		0);
}

const char *update_method(const struct kind *kind)
{
	if (operation(kind, or_else(kind->patch, kind->item), "PATCH") != NULL)
		return "PATCH";
	return kind->create != NULL ? "POST" : "PUT";
}

bool is_updatable(const struct kind *kind, const char *field)
{
	const json_t *patch = operation(kind, or_else(kind->patch, kind->item), "PATCH");

	return patch == NULL || json_object_get(member(body_of(patch), "properties"), field);
}

static void set_required(json_t *schema, const char *field)
{
	if (member(schema, "required") == NULL)
		json_object_set(schema, "required", pack("[]"));
	for (size_t i = 0; i < json_array_size(member(schema, "required")); i++)
		if (equal(json_string_value(json_array_get(member(schema, "required"), i)),
			  field))
			return;
	json_array_append(member(schema, "required"), pack("s", field));
}

/* Fields in which a document differs from the REST API. */
static void adapt(const struct kind *kind, json_t *schema)
{
	json_t *properties = member(schema, "properties"), *one;
	const char *key;

	for (size_t i = 0; kind->secrets[i].field != NULL; i++) {
		const char *field = kind->secrets[i].field, *dot = strchr(field, '.');
		json_t *secret = parse_json(SECRET, "the schema of a secret");

		if (equal(field, "config.url"))
			json_object_set(secret, "type", pack("[ss]", "object", "string"));
		if (equal(field, "ca_certificate"))
			json_array_append(member(secret, "type"), pack("s", "string"));
		json_object_set(dot == NULL
					? properties
					: member(properties, format("%.*s.properties",
								    (int)(dot - field), field)),
				dot == NULL ? field : dot + 1, secret);
	}
	json_object_foreach(properties, key, one)
		if (has_word("size warn_size max_size", key))
			json_object_update(one, pack("{s[sss] sb}", "type", "integer", "string",
						     "null", "x-size", true));
	json_object_foreach(properties, key, one)
		if (has_word(PEM_FIELDS, key) && member(one, "x-secret") == NULL)
			json_object_set(properties, key,
					pack("{s[OO]}", "anyOf", one,
					     parse_json(PEM_FILE, "the schema of a file")));
	if (kind_is(kind, "tokens")) {
		json_object_set(properties, "file",
				pack("{ss ss}", "type", "string", "description",
				     "Where a new token is written, relative to this file."));
		set_required(schema, "file");
		set_required(schema, "scopes");
		/* The API describes the tokens of robots and of users with one schema. */
		json_object_set(member(properties, "scopes"), "items",
				pack("{s[sss]}", "enum", "read:packages", "write:packages",
				     "delete:packages"));
	}
	if (kind_is(kind, "replication"))
		json_object_set(member(properties, "mode"), "enum",
				pack("[ss]", "pull", "push"));
	if (kind_is(kind, "replication"))
		set_required(schema, "mode");
	if (kind_is(kind, "replication") || kind_is(kind, "cache"))
		set_required(schema, "url");
	if (equal(kind->key, "webhooks")) {
		set_required(schema, "config");
		set_required(member(properties, "config"), "url");
	}
}

static json_t *derive_fields(const struct kind *kind)
{
	const json_t *op = kind->create != NULL && !kind->is_brief
				   ? operation(kind, kind->create, "POST")
				   : operation(kind, or_else(kind->patch, kind->item),
					       update_method(kind));
	const json_t *fixed = fixed_fields(kind);
	json_t *body = body_of(op), *properties = pack("{}"), *one;
	json_t *schema = pack("{ss sO sb}", "type", "object", "properties", properties,
			      "additionalProperties", false);
	const char *key;
	size_t i;

	if (json_object_get(routes, route_of(kind, kind->item)) == NULL)
		return json_null();
	if (kind->shape == SHAPE_NAMES)
		return schema;
	json_object_foreach(member(body, "properties"), key, one) {
		if (kind->shape == SHAPE_MAP && equal(key, kind->name_at))
			json_object_set(schema, "x-name", one);
		else if (!has_word(kind->omit, key) && json_object_get(fixed, key) == NULL)
			json_object_set(properties, key, one);
	}
	json_array_foreach(member(body, "required"), i, one)
		if (json_object_get(properties, or_else(json_string_value(one), "")) != NULL &&
		    !kind_is(kind, "teams")) /* a team's name defaults to its slug */
			set_required(schema, json_string_value(one));
	adapt(kind, schema);
	return schema;
}

json_t *schema_of_fields(const struct kind *kind)
{
	const char *key = format("%td", kind - kinds);

	if (json_object_get(cache, key) == NULL)
		json_object_set(cache, key, derive_fields(kind));
	return json_is_null(json_object_get(cache, key)) ? NULL : json_object_get(cache, key);
}

static json_t *schema_of_section(const struct kind *kind)
{
	json_t *object = schema_of_object(kind);

	if (kind->scalar != NULL)
		object = json_object_get(member(object, "properties"), kind->scalar);
	if (kind->shape == SHAPE_SINGLE)
		return object;
	if (kind->shape == SHAPE_MAP)
		return pack("{s[ss] sO}", "type", "object", "null", "additionalProperties",
			    object);
	return pack("{s[ss] sO}", "type", "array", "null", "items",
		    kind->shape == SHAPE_NAMES ? pack("{ss}", "type", "string") : object);
}

json_t *schema_of_object(const struct kind *kind)
{
	const char *key = format("object %td", kind != NULL ? kind - kinds : -1);
	json_t *schema = json_object_get(cache, key);

	if (schema != NULL)
		return schema;
	schema = kind != NULL ? owned(json_deep_copy(schema_of_fields(kind)))
			      : pack("{s{} sb}", "properties", "additionalProperties", false);
	json_object_del(schema, "x-name");
	if (kind == NULL)
		set_member(schema, "properties.authoritative",
			   pack("{ss ss}", "type", "boolean", "description",
				"Omitted fields return to their defaults, and "
				"undeclared owners and site administrators are drift."));
	else if (kind->rename != NULL)
		set_member(schema, "properties.renamed_from",
			   pack("{ss si ss}", "type", "string", "minLength", 1, "description",
				"The former name. An object that still has it is renamed."));
	json_object_set(schema, "type", pack("[ss]", "object", "null"));
	for (const struct kind *k = kinds; k->key != NULL; k++)
		if (kind_is_below(k, kind) && schema_of_fields(k) != NULL)
			json_object_set(member(schema, "properties"), k->key,
					schema_of_section(k));
	json_object_set(cache, key, schema);
	return schema;
}

json_t *schema_of_document(void)
{
	json_t *schema = pack(
		"{ss ss s{s{}}}", "$schema", "https://json-schema.org/draft/2020-12/schema",
		"title", "Packhouse configuration", "patternProperties", "^(x-|\\$schema$)");

	json_object_update(schema, schema_of_object(NULL));
	return schema;
}
