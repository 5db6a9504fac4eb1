/* Merges query and body of a request into one JSON object and checks it against the
 * description. */
#include "gateway/request/params.h"

#include <stdlib.h>
#include <string.h>

#include "gateway/openapi/openapi.h"
#include "gateway/openapi/params.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/secret_words.h"
#include "proto/base/log.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"

#define PREFIX	 "/api/v3"
#define RESOURCE "Request"

static json_t *table; /* of params.h; never changed, kept until the process ends */

int api_params_load(void)
{
	struct arena *a = arena_new();
	const char *why = "";
	json_t *document;
	int rc = openapi_merge(a, openapi_fragments, openapi_count, &document, &why);

	if (rc < 0) {
		log_error("cannot load the OpenAPI description of /api/v3", "why=\"%s\"", why);
	} else {
		table = params_table(document);
		json_decref(document);
	}
	arena_free(a);
	return rc;
}

/* NULL: not of /api/v3. */
static const json_t *operation_of(const struct request *rq)
{
	static const struct {
		enum method method;
		const char *name;
	} names[] = {{METHOD_GET, "get"}, {METHOD_HEAD, "get"},	   {METHOD_POST, "post"},
		     {METHOD_PUT, "put"}, {METHOD_PATCH, "patch"}, {METHOD_DELETE, "delete"}};
	const struct route *r = rq->match.route;

	if (r == NULL || strncmp(r->pattern, PREFIX, strlen(PREFIX)) != 0)
		return NULL;
	for (size_t i = 0; i < countof(names); i++)
		if (request_is(rq, names[i].method))
			return params_operation(table, r->pattern + strlen(PREFIX),
						names[i].name);
	return NULL;
}

json_t *api_params_fields(const struct request *rq)
{
	return json_object_get(operation_of(rq), "fields");
}

json_t *api_params_kept(const char *schema)
{
	return json_object_get(json_object_get(table, PARAMS_KEPT), schema);
}

const char *api_params_too_large(const struct request *rq)
{
	return json_string_value(json_object_get(operation_of(rq), "too_large"));
}

bool api_params_closed(const struct request *rq)
{
	return json_is_true(json_object_get(operation_of(rq), "closed"));
}

/* The resource that errors about a value name. */
static const char *resource_of(const struct request *rq)
{
	const char *name = json_string_value(json_object_get(operation_of(rq), "resource"));

	return name != NULL ? name : RESOURCE;
}

static const json_t *field_of(const json_t *operation, const char *name)
{
	return json_object_get(json_object_get(operation, "fields"), name);
}

bool api_params_need_body(const struct request *rq)
{
	const json_t *operation = operation_of(rq);

	for (unsigned i = 0; i < rq->query.count; i++) {
		const char *name = rq->query.pairs[i].name;

		if (json_object_getn(json_object_get(operation, "fields"), name,
				     strcspn(name, "[")) != NULL)
			return false;
	}
	return json_object_get(operation, "needs_body") != NULL;
}

const char *api_params_meant(const struct request *rq, const char *name)
{
	return params_meant(rq->arena, operation_of(rq), name);
}

int api_params_unchanged(struct request *rq, const char *field, const char *current,
			 const char *hint)
{
	const char *text = params_text(rq->arena, json_object_get(rq->said, field));

	if (text == NULL || *text == '\0' || strcasecmp(text, current) == 0)
		return 0;
	return api_json_wrong(rq, RESOURCE, field, "cannot be changed here: %s", hint);
}

/* Sets the response's code to the limit that `value` violates, if there is one. */
static void set_message_code(struct request *rq, const json_t *schema, const json_t *value)
{
	bool text = json_is_string(value), list = json_is_array(value);
	const json_t *low = json_object_get(schema, "minimum");
	const json_t *high = json_object_get(schema, text ? "maxLength" : "maxItems");
	const char *unit = json_string_value(json_object_get(schema, "x-unit"));
	size_t size = text ? utf8_count(json_string_value(value)) : json_array_size(value);

	if (json_is_null(value) || ((text || list) && size == 0))
		reply_constant(rq, "[value_required] ");
	else if (high != NULL && (json_int_t)size > json_integer_value(high))
		reply_message(rq,
			      text ? "[too_many_characters limit] %lld"
				   : "[too_many_items limit] %lld",
			      json_integer_value(high));
	else if (low != NULL && (high = json_object_get(schema, "maximum")) != NULL)
		reply_message(
			rq,
			unit != NULL ? "[duration_out_of_range minimum maximum unit] %lld%lld%s"
				     : "[value_out_of_range minimum maximum] %lld%lld%s",
			json_integer_value(low), json_integer_value(high), unit ?: "");
	else if (low != NULL)
		reply_message(rq, "[value_too_small minimum] %lld", json_integer_value(low));
	else if (rq->answer.message == NULL)
		reply_constant(rq, "[value_invalid] ");
}

const char *api_params_fit(struct request *rq, const char *field)
{
	const json_t *schema = field_of(operation_of(rq), field);
	const char *words = params_words(rq->arena, schema);
	const char *more = json_string_value(json_object_get(schema, "description"));
	const json_t *value = json_object_get(rq->said, field);
	const char *query = request_query(rq, field), *fault;

	if (value == NULL && query != NULL)
		value = arena_own_json(rq->arena, json_string(query));
	set_message_code(rq, schema, value);
	if (*words == '\0')
		return more;
	fault = params_fault(rq->arena, schema, value);
	if (fault == NULL)
		fault = arena_printf(rq->arena, "must be %s", words);
	/* The list of valid values says enough, and the description may name other words. */
	if (more == NULL || json_object_get(schema, "enum") != NULL)
		return fault;
	return arena_printf(rq->arena, "%s. %s", fault, more);
}

static int refuse_unknown(struct request *rq, const json_t *operation, const char *name)
{
	const char *known = "", *field, *meant = params_meant(rq->arena, operation, name);
	json_t *schema;

	json_object_foreach(json_object_get(operation, "fields"), field, schema)
		known = arena_printf(rq->arena, "%s%s%s", known, *known != '\0' ? ", " : "",
				     field);
	return api_json_wrong(
		rq, RESOURCE, name,
		"unknown parameter, so nothing was changed. Accepted "
		"parameters: %s%s",
		*known != '\0' ? known : "none",
		meant != NULL ? arena_printf(rq->arena, ". Did you mean %s?", meant) : "");
}

static int refuse_twice(struct request *rq, const char *name)
{
	return api_json_wrong(rq, RESOURCE, name,
			      "is given twice with different values; send it once, in "
			      "either the query or the body");
}

/* A request on its way to one object. */
struct reading {
	struct request *rq;
	const json_t *operation;
	bool closed;
	json_t *all;
};

/* For a list with an invalid element, the message names that element. */
static int refuse_value(struct request *rq, const json_t *schema, const char *name,
			const json_t *said)
{
	const json_t *items = json_object_get(schema, "items");
	const json_t *by_default = json_object_get(schema, "default");
	const char *resource = resource_of(rq);
	json_t *one;
	size_t i;

	if (params_lacks_unit(schema, said)) {
		long long n = strtoll(json_string_value(said), NULL, 10);

		return api_json_wrong(rq, resource, name,
				      "[duration_needs_unit number _ _] needs a unit, as in "
				      "%lldd, %lldh or %llds",
				      n, n, n);
	}
	set_message_code(rq, schema, said);
	if (json_is_null(said) && json_is_array(by_default) && json_array_size(by_default) == 0)
		return api_json_refuse(rq, resource, name, "missing_field",
				       "must not be null. Use [] for an empty list");
	/* A duration's description speaks of seconds, which only a JSON number can give. */
	if (json_is_string(said) && json_object_get(schema, "x-unit") != NULL) {
		const char *words =
			arena_printf(rq->arena, "must be %s", params_words(rq->arena, schema));

		return api_json_refuse(rq, resource, name, "invalid", words);
	}
	json_array_foreach(said, i, one) {
		json_t *taken = params_take(items, one);

		if (taken == NULL)
			return api_json_wrong(rq, resource, name, "%s[%zu] must be %s", name, i,
					      params_words(rq->arena, items));
		json_decref(taken);
	}
	if (json_is_real(said))
		return api_json_wrong(rq, resource, name,
				      "has a decimal point or an exponent, but must be %s",
				      params_words(rq->arena, schema));
	return api_json_invalid(rq, resource, name,
				json_is_null(said) ? "missing_field" : "invalid");
}

/* Add a parameter, converted as the schema says; without a schema as it is. */
static int add(struct reading *r, const json_t *schema, const char *name, const json_t *said)
{
	const json_t *there = json_object_get(r->all, name);
	json_t *value =
		schema != NULL ? params_take(schema, said) : json_incref((json_t *)said);
	int status = 0;

	if (value == NULL)
		return refuse_value(r->rq, schema, name, said);
	if (there != NULL && !json_equal(there, value))
		status = refuse_twice(r->rq, name);
	json_object_set_new(r->all, name, value);
	return status;
}

/* Clients repeat parameters of the path, and send fields that have no effect here. */
static int check_other(struct reading *r, const char *name, const json_t *value)
{
	const char *word = request_param_maybe(r->rq, name);
	const char *said = params_text(r->rq->arena, value);

	if (json_is_null(value)) /* clients that fill in all fields */
		return 0;
	if (json_object_get(json_object_get(r->operation, "only"), name) != NULL)
		return add(r, NULL, name, value); /* for check_only() */
	if (word == NULL)
		return params_ignored(r->operation, name)
			       ? 0
			       : refuse_unknown(r->rq, r->operation, name);
	return said != NULL && strcasecmp(word, said) == 0 ? 0 : refuse_twice(r->rq, name);
}

/* Where unknown names pass, a typo may still do harm: `expire_at` makes a token that never
 * expires. */
static int refuse_typo(struct request *rq, const char *path, const char *meant)
{
	return api_json_wrong(rq, RESOURCE, path,
			      "unknown field, so nothing was changed. Did you mean %s?", meant);
}

static int check_typo(struct reading *r, const char *name)
{
	const char *meant = params_meant(r->rq->arena, r->operation, name);

	return meant == NULL ? 0 : refuse_typo(r->rq, name, meant);
}

/* Some clients send null for what they do not say. Where it is no value of what is only kept,
 * it is taken so. */
static bool says_nothing(const json_t *schema, const json_t *value)
{
	json_t *taken;

	if (!json_is_null(value) || json_object_get(schema, PARAMS_KEPT) == NULL)
		return false;
	taken = params_take(schema, value);
	json_decref(taken);
	return taken == NULL;
}

/* A member of the body. */
static int add_member(struct reading *r, const char *name, const json_t *value)
{
	const json_t *schema = field_of(r->operation, name);

	if (says_nothing(schema, value))
		return 0;
	if (r->closed)
		return schema == NULL ? check_other(r, name, value)
				      : add(r, schema, name, value);
	return add(r, params_converts(schema) ? schema : NULL, name, value);
}

static bool is_element(const struct uri_pair *p, const char *name, size_t len)
{
	return strncmp(p->name, name, len) == 0 &&
	       (p->name[len] == '\0' || strcmp(p->name + len, "[]") == 0);
}

/* tags=a,b is a list as text; tags=a&tags=b and tags[]=a&tags[]=b are one of several. */
static json_t *gather(const struct uri_query *q, const char *name, size_t len)
{
	json_t *list = json_array(), *only;

	for (unsigned i = 0; i < q->count; i++)
		if (is_element(&q->pairs[i], name, len))
			json_array_append_new(list, json_string(q->pairs[i].value));
	if (json_array_size(list) > 1)
		return list;
	only = json_incref(json_array_get(list, 0));
	json_decref(list);
	return only;
}

const char *api_params_list(struct request *rq, const char *name)
{
	const char *list = NULL;

	for (unsigned i = 0; i < rq->query.count; i++) {
		const struct uri_pair *p = &rq->query.pairs[i];

		if (is_element(p, name, strlen(name)))
			list = list == NULL ? p->value
					    : arena_printf(rq->arena, "%s,%s", list, p->value);
	}
	return list;
}

/* A parameter of the query. */
static int add_pair(struct reading *r, const struct uri_pair *p)
{
	size_t len = strlen(p->name);
	bool many = len > 2 && strcmp(p->name + len - 2, "[]") == 0;
	const char *name =
		many ? arena_printf(r->rq->arena, "%.*s", (int)len - 2, p->name) : p->name;
	const json_t *schema = field_of(r->operation, name);
	json_t *value = params_is_list(schema) ? gather(&r->rq->query, name, strlen(name))
					       : json_string(p->value);
	int status = 0;

	if (schema != NULL)
		status = add(r, schema, name, value);
	else
		status = r->closed ? check_other(r, name, value) : check_typo(r, name);
	json_decref(value);
	return status;
}

/* Refuse values of GitHub's API that have no effect here: ignoring them would mislead. */
static int check_only(struct request *rq, const json_t *operation, const json_t *all)
{
	json_t *only = json_object_get(operation, "only"), *row;
	const char *name, *text;

	json_object_foreach(only, name, row) {
		const json_t *value = json_object_get(all, name);
		const json_t *fine = json_object_get(row, "values"), *one;
		bool fits = value == NULL || json_is_null(value);
		size_t i;

		json_array_foreach(fine, i, one)
			fits = fits || json_equal(one, value);
		text = json_string_value(json_object_get(row, "why"));
		if (!fits)
			return api_json_wrong(rq, RESOURCE, name, "%s", text);
	}
	return 0;
}

/* Enforces the types and limits of the description on the merged parameters, rq->said. */
static int check_values(struct request *rq, const json_t *operation)
{
	struct params_violation v;
	const char *name, *code, *words;
	json_t *value;

	json_object_foreach(rq->said, name, value) {
		if (!params_find_violation(rq->arena, field_of(operation, name), name, value,
					   &v))
			continue;
		code = json_is_null(value) ? "missing_field"
		       : v.too_long	   ? "too_long"
					   : "invalid";
		if (v.path == name)
			return api_json_invalid(rq, resource_of(rq), name, code);
		set_message_code(rq, v.schema, v.value);
		words = arena_printf(rq->arena, "must be %s",
				     params_words(rq->arena, v.schema));
		if (v.path != v.field)
			words = arena_printf(rq->arena, "%s %s", v.path, words);
		return api_json_refuse(rq, resource_of(rq), v.field, code, words);
	}
	return 0;
}

/* A request with one of these parameters is checked as strictly as a deletion. */
static bool says_any(const struct request *rq, const json_t *body, json_t *when)
{
	const char *name;
	json_t *value;

	json_object_foreach(when, name, value) {
		const char *text = request_query(rq, name);

		if (json_equal(json_object_get(body, name), value) ||
		    (text != NULL && strcmp(text, params_text(rq->arena, value)) == 0))
			return true;
	}
	return false;
}

/* Handlers that read the query find there what the body said. */
static void restate(struct request *rq, json_t *all)
{
	struct uri_query *q = &rq->query;
	const char *name;
	json_t *value;

	q->pairs = arena_alloc(rq->arena, (json_object_size(all) + 1) * sizeof(q->pairs[0]));
	q->count = 0;
	json_object_foreach(all, name, value) {
		const char *text = params_text(rq->arena, value);

		if (text != NULL)
			q->pairs[q->count++] = (struct uri_pair){name, text};
	}
}

int api_params_merge(struct request *rq, json_t **body)
{
	struct reading r = {.rq = rq, .operation = operation_of(rq)};
	struct params_typo typo;
	const char *name;
	json_t *value;
	int status = 0;

	if (r.operation == NULL)
		return 0;
	r.closed = json_is_true(json_object_get(r.operation, "closed")) ||
		   says_any(rq, *body, json_object_get(r.operation, "closed_when"));
	r.all = arena_own_json(rq->arena, json_object());
	json_object_foreach(*body, name, value) {
		status = add_member(&r, name, value);
		if (status != 0)
			return status;
	}
	if (params_find_typo(rq->arena, r.operation, *body, &typo))
		return refuse_typo(rq, typo.path, typo.meant);
	for (unsigned i = 0; i < rq->query.count && status == 0; i++)
		status = add_pair(&r, &rq->query.pairs[i]);
	if (status == 0)
		status = check_only(rq, r.operation, r.all);
	*body = rq->said = r.all;
	if (status == 0)
		status = check_values(rq, r.operation);
	if (status == 0 && r.closed)
		restate(rq, r.all);
	return status;
}

/* Tell clients that send a password in a URL: it is in logs now and has to be changed. */
static int refuse_secrets(struct request *rq, const json_t *operation)
{
	for (unsigned i = 0; i < rq->query.count; i++) {
		const char *name = rq->query.pairs[i].name;

		if (secret_word(name) &&
		    json_object_get(field_of(operation, name), "x-query") == NULL)
			return reply_api_error(
				rq, 400,
				"%s is not accepted in a URL, because proxies and browsers "
				"record URLs. Send it in the request body, or send "
				"credentials in the Authorization header.",
				name);
	}
	return 0;
}

/* The registry protocol knows no parameters of deletions; `ns` comes from mirrors' clients. */
static int check_registry(struct request *rq)
{
	const struct route_access *access = &rq->match.route->access;

	if (!request_is(rq, METHOD_DELETE) || access->action != ACTION_DELETE)
		return 0;
	for (unsigned i = 0; i < rq->query.count; i++) {
		const char *name = rq->query.pairs[i].name;
		bool ours = strcmp(name, "force") == 0 || strcmp(name, "dependents") == 0;

		if (strcmp(name, "ns") != 0 &&
		    !(ours && strstr(rq->match.route->pattern, "/manifests/") != NULL))
			return reply_error(rq, REQUEST_INVALID,
					   "unknown parameter %s, so nothing was deleted",
					   name);
	}
	return 0;
}

/* Without this check, a loop over page numbers would get the first page forever. */
static int check_page_number(struct request *rq, const json_t *operation)
{
	static const char *const cursors[] = {"after", "since", "cursor"};
	const char *page = request_query(rq, "page"), *cursor = NULL;

	if (page == NULL || strtoll(page, NULL, 10) <= 1 || field_of(operation, "page") != NULL)
		return 0;
	for (size_t i = 0; i < countof(cursors); i++) {
		const char *value = request_query(rq, cursors[i]);

		if (field_of(operation, cursors[i]) == NULL)
			continue;
		if (value != NULL && *value != '\0')
			return 0;
		cursor = cursor != NULL ? cursor : cursors[i];
	}
	if (cursor == NULL)
		return 0;
	return api_json_wrong(rq, "Page", "page",
			      "is not supported for this list; use the parameter %s", cursor);
}

/*
 * Enforces the limits of a GET's parameters; its handler parses their words and numbers. An
 * ignored filter would show a wrong list, so unsupported ones are refused.
 */
static int check_filters(struct request *rq, const json_t *operation)
{
	json_t *said, *row;
	const char *name;
	int status;

	for (unsigned i = 0; i < rq->query.count; i++) {
		name = rq->query.pairs[i].name;
		if (params_text_exceeds(field_of(operation, name), rq->query.pairs[i].value))
			return api_json_invalid(rq, resource_of(rq), name, "invalid");
	}
	status = check_page_number(rq, operation);
	if (status != 0 || rq->query.count == 0 || json_object_get(operation, "only") == NULL)
		return status;
	said = json_object();
	json_object_foreach(json_object_get(operation, "only"), name, row) {
		if (request_query(rq, name) != NULL)
			json_object_set_new(said, name, json_string(request_query(rq, name)));
	}
	status = check_only(rq, operation, said);
	json_decref(said);
	return status;
}

int await_request_params(struct request *rq)
{
	const json_t *operation = operation_of(rq);
	json_t *body = NULL;
	int status;

	if (rq->api_kind == API_REGISTRY)
		return check_registry(rq);
	if (operation == NULL)
		return 0;
	status = refuse_secrets(rq, operation);
	if (status != 0)
		return status;
	if ((rq->head->method & (METHOD_GET | METHOD_HEAD)) != 0)
		return check_filters(rq, operation);
	if (!json_is_true(json_object_get(operation, "closed")))
		return 0;
	return await_api_json(rq, &body);
}
