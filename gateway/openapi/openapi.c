/*
 * Fragments are merged member by member, as deep as their kind allows: paths down to the
 * method, components down to the name. Below that, nothing may be defined twice.
 */
#include "gateway/openapi/openapi.h"

#include <string.h>

/* Members of the document whose next two levels are merged. */
constexpr int MERGED_LEVELS = 2;

static const char *const methods[] = {"get", "head", "post", "put", "patch", "delete"};

/* The name of a member that both have, or NULL. */
static const char *merge(json_t *into, json_t *from, int levels)
{
	const char *key, *twice;
	json_t *value;

	json_object_foreach(from, key, value) {
		json_t *there = json_object_get(into, key);

		if (there == NULL)
			json_object_set(into, key, value);
		else if (levels == 0 || !json_is_object(there) || !json_is_object(value))
			return key;
		else if ((twice = merge(there, value, levels - 1)) != NULL)
			return twice;
	}
	return NULL;
}

/*
 * One of several paths from one item: with the parameters of this owner, and operationIds of
 * its own.
 */
static json_t *item_of(const json_t *item, const char *name, const json_t *owner)
{
	json_t *copy = json_deep_copy(item), *parameters = json_array();

	json_array_extend(parameters, json_object_get(owner, "parameters"));
	json_array_extend(parameters, json_object_get(item, "parameters"));
	json_object_set_new(copy, "parameters", parameters);
	for (size_t i = 0; i < countof(methods); i++) {
		json_t *operation = json_object_get(copy, methods[i]);
		const char *id = json_string_value(json_object_get(operation, "operationId"));

		if (id != NULL)
			json_object_set_new(
				operation, "operationId",
				json_sprintf("%s%s%s", id, *name != '\0' ? "-" : "", name));
	}
	return copy;
}

/* Replaces a path that begins with `mark` by one for each entry of `list`. */
static void expand(struct arena *a, json_t *document, const char *mark, const char *list)
{
	json_t *owners = json_object_get(document, list);
	json_t *paths = json_object_get(document, "paths"), *all, *item, *owner;
	const char *path, *name;

	if (owners == NULL)
		return;
	all = json_object();
	json_object_foreach(paths, path, item) {
		if (strncmp(path, mark, strlen(mark)) != 0) {
			json_object_set(all, path, item);
			continue;
		}
		json_object_foreach(owners, name, owner) {
			const char *prefix = json_string_value(json_object_get(owner, "path"));

			if (prefix != NULL)
				json_object_set_new(
					all,
					arena_printf(a, "%s%s", prefix, path + strlen(mark)),
					item_of(item, name, owner));
		}
	}
	json_object_set_new(document, "paths", all);
	json_object_del(document, list);
}

static bool has_query(const json_t *document, const json_t *operation)
{
	const json_t *shared =
		json_object_get(json_object_get(document, "components"), "parameters");
	const json_t *one;
	size_t i;

	json_array_foreach(json_object_get(operation, "parameters"), i, one) {
		const char *ref = json_string_value(json_object_get(one, "$ref")), *in;

		if (ref != NULL)
			one = json_object_get(shared, strrchr(ref, '/') + 1);
		in = json_string_value(json_object_get(one, "in"));
		if (in != NULL && strcmp(in, "query") == 0)
			return true;
	}
	return false;
}

/* Adds the common responses that an operation does not describe itself. */
static void complete(json_t *document)
{
	static const char *const groups[] = {
		"x-every-operation", "x-every-body",	       "x-every-get",
		"x-every-delete",    "x-every-path-parameter", "x-every-query",
	};
	const size_t count = countof(groups);
	const char *path;
	json_t *item;

	json_object_foreach(json_object_get(document, "paths"), path, item) {
		for (size_t i = 0; i < countof(methods); i++) {
			json_t *operation = json_object_get(item, methods[i]);
			const bool applies[] = {
				true,
				json_object_get(operation, "requestBody") != NULL,
				strcmp(methods[i], "get") == 0,
				strcmp(methods[i], "delete") == 0,
				strchr(path, '{') != NULL,
				has_query(document, operation),
			};

			for (size_t k = 0; k < count; k++)
				if (applies[k])
					json_object_update_missing(
						json_object_get(operation, "responses"),
						json_object_get(document, groups[k]));
		}
	}
	for (size_t k = 0; k < count; k++)
		json_object_del(document, groups[k]);
}

/* 0, or ERR_SYNTAX with *why. */
static int add_fragment(struct arena *a, json_t *document, const struct openapi_fragment *f,
			const char **why)
{
	json_error_t error;
	json_t *part =
		json_loadb((const char *)f->text, f->len, JSON_REJECT_DUPLICATES, &error);
	const char *twice;

	if (!json_is_object(part)) {
		*why = arena_printf(a, "%s is not a JSON object: line %d: %s", f->name,
				    error.line, error.text);
		json_decref(part);
		return ERR_SYNTAX;
	}
	twice = merge(document, part, MERGED_LEVELS);
	if (twice != NULL)
		*why = arena_printf(a, "%s: %s is also defined in another fragment", f->name,
				    twice);
	json_decref(part);
	return twice == NULL ? 0 : ERR_SYNTAX;
}

int openapi_merge(struct arena *a, const struct openapi_fragment *fragments, size_t count,
		  json_t **out, const char **why)
{
	json_t *document = json_object();
	int rc = 0;

	for (size_t i = 0; i < count && rc == 0; i++)
		rc = add_fragment(a, document, &fragments[i], why);
	if (rc < 0) {
		json_decref(document);
		return rc;
	}
	complete(document);
	expand(a, document, "{owner}", "x-owners");
	expand(a, document, "{team}", "x-teams");
	*out = document;
	return 0;
}
