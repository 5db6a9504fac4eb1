/*
 * Generates the REST API reference from the OpenAPI fragments: one page per area, a page of
 * shared schemas, and an index.
 *
 * Operations are taken from the individual fragments, where an operation with several paths
 * appears once and without the responses that all operations share. References are resolved in
 * the merged document.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "deploy/packaging/reference/generate.h"
#include "gateway/auth/requirement.h"
#include "gateway/openapi/openapi.h"

#define FIELD_HEADINGS "\n| Field | Type | Description |\n|---|---|---|\n"

/* Every fragment that has paths belongs to one area. */
static const struct area {
	const char *page, *title, *fragments[6];
} AREAS[] = {
	{"packages",
	 "Packages and versions",
	 {"packages.json", "versions.json", "orphans.json", "contents.json"}},
	{"tags", "Tags", {"tags.json", "copies.json"}},
	{"access", "Package access", {"package_access.json", "effective_access.json"}},
	{"retention",
	 "Retention rules and holds",
	 {"retention.json", "hold_clusters.json", "patterns.json"}},
	{"trust",
	 "Vulnerability reports and inventory",
	 {"trust.json", "security.json", "comparisons.json"}},
	{"policies",
	 "Pull policies and signers",
	 {"policies.json", "blocks.json", "signers.json"}},
	{"scanners", "Scanners and their jobs", {"scanners.json"}},
	{"usage",
	 "Quotas, storage usage and downloads",
	 {"quotas.json", "usage.json", "downloads.json", "dashboard.json"}},
	{"webhooks", "Webhooks", {"hooks.json"}},
	{"remotes",
	 "Caches, replication rules and mirrors",
	 {"remotes.json", "mirrors.json", "imports.json"}},
	{"accounts",
	 "Users and organizations",
	 {"accounts.json", "admin.json", "people.json", "profiles.json", "invitations.json"}},
	{"teams", "Teams", {"teams.json"}},
	{"repositories", "Source repositories", {"repositories.json"}},
	{"tokens", "Tokens and robots", {"tokens.json"}},
	{"ci", "CI tokens and trusted issuers", {"workloads.json"}},
	{"sessions",
	 "Sessions and passwords",
	 {"sign_in.json", "sign_in_policy.json", "device_login.json", "two_factor.json"}},
	{"single-sign-on",
	 "Single sign-on",
	 {"single_sign_on.json", "groups.json", "directories.json", "github_app.json"}},
	{"delegations", "Delegations", {"delegations.json"}},
	{"managed-objects", "Managed objects", {"managed_objects.json"}},
	{"dry-runs", "Dry runs", {"dry_runs.json"}},
	{"audit-log", "Audit log", {"audit.json", "pull_records.json"}},
	{"cluster",
	 "Problems, storage cluster, sites and maintenance mode",
	 {"problems.json", "operations.json", "storage.json", "sites.json", "modes.json"}},
	{"server", "Server information", {"base.json"}},
};
#define AREA_COUNT countof(AREAS)

struct reference {
	struct arena *a;
	FILE *out;
	json_t *document;  /* merged */
	json_t *fragments; /* by file name */
};

static json_t *member(const json_t *object, const char *key)
{
	return json_object_get(object, key);
}

/* "" if the member is missing or not a string. */
static const char *text(const json_t *object, const char *key)
{
	const char *value = json_string_value(member(object, key));

	return value != NULL ? value : "";
}

static const char *join(struct reference *r, const char *left, const char *separator,
			const char *right)
{
	return arena_printf(r->a, "%s%s%s", left,
			    *left != '\0' && *right != '\0' ? separator : "", right);
}

/* The anchor that GitHub derives from a heading. */
static const char *anchor(struct reference *r, const char *heading)
{
	char *start = arena_printf(r->a, "%s", heading), *end = start;

	for (; *heading != '\0'; heading++)
		if (isalnum((unsigned char)*heading) || strchr(" -_", *heading) != NULL)
			*end++ = *heading == ' ' ? '-' : (char)tolower((unsigned char)*heading);
	*end = '\0';
	return start;
}

/* Follows references, all of which have the form #/components/KIND/NAME. */
static json_t *resolve(struct reference *r, json_t *node)
{
	char kind[64], name[64];

	while (sscanf(text(node, "$ref"), "#/components/%63[^/]/%63s", kind, name) == 2)
		node = member(member(member(r->document, "components"), kind), name);
	return node;
}

/* Named objects have a section on the schemas page. Other schemas are described inline. */
static bool is_object(const json_t *schema)
{
	return member(schema, "properties") != NULL || member(schema, "allOf") != NULL;
}

static json_t *alternatives(const json_t *schema)
{
	return member(schema, member(schema, "oneOf") != NULL ? "oneOf" : "anyOf");
}

static const char *literal(struct reference *r, const json_t *value)
{
	char *json = json_dumps(value, JSON_ENCODE_ANY);
	const char *code = arena_printf(r->a, "`%s`", json);

	free(json);
	return code;
}

/* " (1 to 5 items)", " (at most 5)", or "". */
static const char *range(struct reference *r, const json_t *schema, const char *min_key,
			 const char *max_key, const char *unit)
{
	long long min = json_integer_value(member(schema, min_key));
	long long max = json_integer_value(member(schema, max_key));

	if (member(schema, max_key) == NULL)
		return min > 1 ? arena_printf(r->a, " (at least %lld%s)", min, unit) : "";
	if (member(schema, min_key) == NULL)
		return arena_printf(r->a, " (at most %lld%s)", max, unit);
	if (min == 1 && max == 1 && strcmp(unit, " items") == 0)
		return " (1 item)";
	return arena_printf(r->a, " (%lld to %lld%s)", min, max, unit);
}

static const char *type_of(struct reference *r, json_t *schema);

static const char *describe_type(struct reference *r, json_t *schema, const char *type)
{
	if (strcmp(type, "array") == 0 && member(schema, "maxItems") != NULL &&
	    json_integer_value(member(schema, "maxItems")) == 0)
		return "empty array";
	if (strcmp(type, "array") == 0)
		return arena_printf(r->a, "array%s of %s",
				    range(r, schema, "minItems", "maxItems", " items"),
				    type_of(r, member(schema, "items")));
	if (strcmp(type, "integer") == 0)
		return arena_printf(r->a, "integer%s",
				    range(r, schema, "minimum", "maximum", ""));
	if (strcmp(type, "string") != 0)
		return type;
	if (member(schema, "x-unit") != NULL)
		return "string (duration)";
	if (member(schema, "format") != NULL)
		return arena_printf(r->a, "string (%s)", text(schema, "format"));
	return arena_printf(r->a, "string%s",
			    range(r, schema, "minLength", "maxLength", " characters"));
}

static const char *type_of(struct reference *r, json_t *schema)
{
	const char *name = strrchr(text(schema, "$ref"), '/'), *type = "";
	json_t *one;
	size_t i;

	schema = resolve(r, schema);
	if (name != NULL && is_object(schema))
		return arena_printf(r->a, "[%s](schemas.md#%s)", name + 1, anchor(r, name + 1));
	if (member(schema, "const") != NULL)
		return literal(r, member(schema, "const"));
	json_array_foreach(member(schema, "enum"), i, one)
		type = join(r, type, ", ", literal(r, one));
	json_array_foreach(alternatives(schema), i, one)
		type = join(r, type, ", or ", type_of(r, one));
	if (*type != '\0')
		return type;
	json_array_foreach(member(schema, "type"), i, one)
		type = join(r, type, ", or ", describe_type(r, schema, json_string_value(one)));
	type = join(r, type, "", describe_type(r, schema, text(schema, "type")));
	return *type != '\0' ? type : is_object(schema) ? "object" : "any value";
}

/* Prints the table row of a parameter or field. */
static void print_row(struct reference *r, const char *name, const char *note, json_t *schema,
		      const char *description)
{
	json_t *target = resolve(r, schema), *fallback = member(target, "default");

	if (*description == '\0' && !is_object(target))
		description = text(target, "description");
	if (fallback != NULL)
		description = join(r, description, " ",
				   arena_printf(r->a, "Default: %s.", literal(r, fallback)));
	fprintf(r->out, "| `%s`%s | %s | %s |\n", name, note, type_of(r, schema), description);
}

static bool is_required(const json_t *schema, const char *field)
{
	json_t *one;
	size_t i;

	json_array_foreach(member(schema, "required"), i, one)
		if (strcmp(json_string_value(one), field) == 0)
			return true;
	return false;
}

/*
 * Prints a row for each field, including those of nested objects that have no name. The first
 * row is preceded by *headings, so a schema without fields prints nothing.
 */
static void print_fields(struct reference *r, json_t *schema, const char *prefix,
			 const char **headings)
{
	json_t *one;
	const char *name;
	size_t i;

	if (member(schema, "$ref") != NULL && is_object(resolve(r, schema)))
		return;
	schema = resolve(r, schema);
	if (is_object(schema)) {
		fputs(*headings, r->out);
		*headings = "";
	}
	json_array_foreach(member(schema, "allOf"), i, one) {
		if (member(one, "$ref") != NULL || member(one, "description") != NULL)
			fprintf(r->out, "| `%s` | %s | %s |\n", join(r, prefix, ".", "…"),
				member(one, "$ref") != NULL ? type_of(r, one) : "",
				member(one, "$ref") != NULL ? "All fields of the linked schema."
							    : text(one, "description"));
		print_fields(r, one, prefix, headings);
	}
	json_object_foreach(member(schema, "properties"), name, one) {
		const char *path = join(r, prefix, ".", name);

		print_row(r, path, is_required(schema, name) ? " (required)" : "", one,
			  text(one, "description"));
		print_fields(r, one, path, headings);
	}
	json_array_foreach(alternatives(schema), i, one)
		print_fields(r, one, prefix, headings);
	if (member(schema, "items") != NULL)
		print_fields(r, member(schema, "items"), join(r, prefix, "", "[]"), headings);
}

/* Prints the fields and the examples of a request or response body. */
static void print_body(struct reference *r, json_t *body, const char *what, bool request)
{
	const char *media, *name, *headings;
	json_t *content, *example;

	json_object_foreach(member(body, "content"), media, content) {
		json_t *schema = member(content, "schema");

		headings = arena_printf(r->a, "\nFields of the %s (`%s`):\n" FIELD_HEADINGS,
					what, media);
		print_fields(r, request ? resolve(r, schema) : schema, "", &headings);
		json_object_foreach(member(content, "examples"), name, example) {
			fprintf(r->out, "\nExample %s:\n\n```json\n", what);
			json_dumpf(member(resolve(r, example), "value"), r->out,
				   JSON_INDENT(2));
			fputs("\n```\n", r->out);
		}
	}
}

static void print_parameters(struct reference *r, json_t *list, const char **headings)
{
	json_t *one;
	size_t i;

	json_array_foreach(list, i, one) {
		one = resolve(r, one);
		fputs(*headings, r->out);
		*headings = "";
		print_row(r, text(one, "name"),
			  arena_printf(r->a, " (%s%s)", text(one, "in"),
				       json_is_true(member(one, "required")) &&
						       strcmp(text(one, "in"), "path") != 0
					       ? ", required"
					       : ""),
			  member(one, "schema"), text(one, "description"));
	}
}

static void print_responses(struct reference *r, json_t *responses)
{
	const char *status, *media;
	json_t *response, *content;

	fputs("\n| Status | Description | Body |\n|---|---|---|\n", r->out);
	json_object_foreach(responses, status, response) {
		const char *body = "";

		response = resolve(r, response);
		json_object_foreach(member(response, "content"), media, content)
			body = join(r, body, ", or ",
				    strcmp(media, "application/json") == 0
					    ? type_of(r, member(content, "schema"))
					    : arena_printf(r->a, "`%s`", media));
		fprintf(r->out, "| %s | %s | %s |\n", status, text(response, "description"),
			body);
	}
	json_object_foreach(responses, status, response)
		print_body(r, resolve(r, response), arena_printf(r->a, "%s response", status),
			   false);
}

/*
 * Prints the paths of an operation and its description. A path that starts with {owner} or
 * {team} stands for several paths, whose required access may differ.
 */
static void print_paths(struct reference *r, const char *method, const char *path,
			const json_t *operation)
{
	char *verb = arena_printf(r->a, "%s", method);
	const char *list = strncmp(path, "{owner}", 7) == 0 ? "x-owners" : "x-teams", *name;
	const char *words = route_requirement(r->a, method, path, operation), *each = "";
	bool differ = false;
	json_t *owner;

	for (char *c = verb; *c != '\0'; c++)
		*c = (char)toupper((unsigned char)*c);
	fputs("```text\n", r->out);
	if (*path == '/')
		fprintf(r->out, "%s %s\n", verb, path);
	else
		json_object_foreach(member(member(r->fragments, "base.json"), list), name,
				    owner) {
			const char *full =
				join(r, text(owner, "path"), "", strchr(path, '}') + 1);
			const char *own = route_requirement(r->a, method, full, operation);

			fprintf(r->out, "%s %s\n", verb, full);
			differ |= *each != '\0' && strcmp(own, words) != 0;
			words = own;
			each = join(r, each, " ",
				    arena_printf(r->a, "Under `%.*s`, requires %s.",
						 (int)strcspn(full + 1, "/") + 1, full, own));
		}
	fputs("```\n", r->out);
	if (*words != '\0')
		words = differ ? each : arena_printf(r->a, "Requires %s.", words);
	words = join(r, words, " ", text(operation, "description"));
	if (*words != '\0')
		fprintf(r->out, "\n%s\n", words);
}

static void print_operation(struct reference *r, const char *path, json_t *item,
			    const char *method)
{
	const char *headings = "\n| Parameter | Type | Description |\n|---|---|---|\n", *note;
	json_t *operation = member(item, method);
	json_t *body = resolve(r, member(operation, "requestBody"));

	fprintf(r->out, "\n## %s\n\n", text(operation, "summary"));
	print_paths(r, method, path, operation);
	print_parameters(r, member(item, "parameters"), &headings);
	print_parameters(r, member(operation, "parameters"), &headings);
	note = join(r, text(body, "description"), " ",
		    text(resolve(r, member(member(member(body, "content"), "application/json"),
					   "schema")),
			 "description"));
	if (*note != '\0')
		fprintf(r->out, "\nRequest body: %s\n", note);
	print_body(r, body, "request body", true);
	print_responses(r, member(operation, "responses"));
}

/* Prints the operations of an area, either as a list of links or in full. */
static void print_operations(struct reference *r, const struct area *area, bool links)
{
	const char *path, *method;
	json_t *item, *operation;

	for (const char *const *name = area->fragments; *name != NULL; name++)
		json_object_foreach(member(member(r->fragments, *name), "paths"), path, item)
			json_object_foreach(item, method, operation) {
				const char *summary = text(operation, "summary");

				if (*summary != '\0' && links)
					fprintf(r->out, "- [%s](#%s)\n", summary,
						anchor(r, summary));
				else if (*summary != '\0')
					print_operation(r, path, item, method);
			}
}

static void begin_page(struct generator *g, struct reference *r, const char *page,
		       const char *title)
{
	r->out = generator_begin(g, arena_printf(r->a, "deploy/docs/api/%s.md", page));
	fprintf(r->out,
		"# %s\n\n<!-- Generated from gateway/openapi by `" REGENERATE "`. -->\n\n",
		title);
}

static void print_schemas(struct reference *r)
{
	const char *name, *headings;
	json_t *schema;

	fputs("These are the JSON objects that several operations of the "
	      "[REST API](README.md) share.\n"
	      "A field marked as required is always present in a response, "
	      "and must be sent in a request. "
	      "Clients must ignore unknown fields.\n",
	      r->out);
	json_object_foreach(member(member(r->document, "components"), "schemas"), name,
			    schema) {
		if (!is_object(schema))
			continue;
		fprintf(r->out, "\n## %s\n", name);
		if (member(schema, "description") != NULL)
			fprintf(r->out, "\n%s\n", text(schema, "description"));
		headings = FIELD_HEADINGS;
		print_fields(r, schema, "", &headings);
	}
}

static void print_index(struct reference *r)
{
	static const char *const common[][2] = {
		{"x-every-operation", "All operations"},
		{"x-every-get", "GET operations"},
		{"x-every-path-parameter", "Operations with a parameter in any of their paths"},
		{"x-every-query", "Operations with query parameters"},
		{"x-every-body", "Operations with a request body"},
		{"x-every-delete", "DELETE operations"},
	};
	const char *key;
	json_t *one;

	fprintf(r->out,
		"%s\n\nAll paths are relative to `/api/v3`. "
		"[Using the REST API](../rest-api.md) "
		"explains authentication, pagination and errors.\n"
		"The registry serves the same description as an OpenAPI 3.1 document "
		"at `/api/v3/openapi.json`.\n\n",
		text(member(r->document, "info"), "description"));
	for (size_t i = 0; i < AREA_COUNT; i++)
		fprintf(r->out, "- [%s](%s.md)\n", AREAS[i].title, AREAS[i].page);
	fputs("- [Shared schemas](schemas.md)\n\n## Common responses\n\n"
	      "Operations can return these responses in addition to "
	      "the ones that they list.\n\n"
	      "| Returned by | Status | Description |\n|---|---|---|\n",
	      r->out);
	for (size_t i = 0; i < countof(common); i++)
		json_object_foreach(member(member(r->fragments, "base.json"), common[i][0]),
				    key, one)
			fprintf(r->out, "| %s | %s | %s |\n", common[i][1], key,
				text(resolve(r, one), "description"));
}

static bool has_area(const char *fragment)
{
	for (size_t i = 0; i < AREA_COUNT; i++)
		for (const char *const *name = AREAS[i].fragments; *name != NULL; name++)
			if (strcmp(*name, fragment) == 0)
				return true;
	return false;
}

void generate_rest_api(struct generator *g)
{
	struct reference r = {.a = g->a, .fragments = json_object()};
	const char *why;

	if (openapi_merge(r.a, openapi_fragments, openapi_count, &r.document, &why) < 0)
		fatal("%s", why);
	for (size_t i = 0; i < openapi_count; i++) {
		const struct openapi_fragment *f = &openapi_fragments[i];
		json_t *fragment = json_loadb((const char *)f->text, f->len, 0, NULL);

		if (member(fragment, "paths") != NULL && !has_area(f->name))
			fatal("add %s to AREAS in deploy/packaging/reference/rest_api.c",
			      f->name);
		json_object_set_new(r.fragments, f->name, fragment);
	}
	for (size_t i = 0; i < AREA_COUNT; i++) {
		begin_page(g, &r, AREAS[i].page,
			   arena_printf(r.a, "REST API: %s", AREAS[i].title));
		fputs("This page is part of the [REST API reference](README.md). "
		      "All paths are relative to `/api/v3`.\n\n",
		      r.out);
		print_operations(&r, &AREAS[i], true);
		print_operations(&r, &AREAS[i], false);
		generator_end(g);
	}
	begin_page(g, &r, "schemas", "REST API: Shared schemas");
	print_schemas(&r);
	generator_end(g);
	begin_page(g, &r, "README", "REST API reference");
	print_index(&r);
	generator_end(g);
	json_decref(r.fragments);
	json_decref(r.document);
}
