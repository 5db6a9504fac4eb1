/* `packhouse api`: sends any request to the REST API, with the options of `gh api`. */
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "deploy/client/filter.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "deploy/client/url.h"

static const char *relative_path(const char *path)
{
	const char *prefix = &API_PREFIX[1];

	path += *path == '/';
	if (strncmp(path, prefix, strlen(prefix)) == 0)
		path += strlen(prefix);
	if (!is_visible_ascii(path) || strncmp(path, "http://", strlen("http://")) == 0 ||
	    strncmp(path, "https://", strlen("https://")) == 0)
		usage_error("PATH must be a percent-encoded path below " API_PREFIX
			    ", such as user/packages");
	return path;
}

static const char *checked_method(const char *text)
{
	static const char *const methods[] = {"GET", "POST", "PUT", "PATCH", "DELETE"};

	for (size_t i = 0; i < countof(methods); i++)
		if (strcasecmp(text, methods[i]) == 0)
			return methods[i];
	usage_error("--method must be GET, POST, PUT, PATCH or DELETE");
}

static json_t *checked_headers(void)
{
	json_t *headers = option_list("--header"), *header;
	size_t i;

	json_array_foreach(headers, i, header) {
		const char *line = as_text(header);

		if (strchr(line, ':') == NULL || strpbrk(line, "\r\n") != NULL)
			usage_error("--header must be one line of the form NAME: VALUE");
		if (strncasecmp(line, "Authorization:", strlen("Authorization:")) == 0)
			usage_error("set PACKHOUSE_TOKEN instead of the Authorization header");
	}
	return headers;
}

/* --field converts integers, true, false and null, and reads @FILE. */
static json_t *typed_value(const char *text)
{
	json_t *value = owned(json_loads(text, JSON_DECODE_ANY, NULL));

	if (json_is_integer(value) || json_is_boolean(value) || json_is_null(value))
		return value;
	return pack("s", *text == '@' ? read_input(text + 1) : text);
}

/* Sets KEY, KEY[SUBKEY] or, to append to an array, KEY[]. */
static void set_field(json_t *object, const char *key, json_t *value)
{
	size_t len = strcspn(key, "[");
	const char *name = format("%.*s", (int)len, key), *rest = key + len;

	while (*rest == '[' && json_is_object(object)) {
		bool appends = equal(rest, "[]");

		if (json_object_get(object, name) == NULL)
			json_object_set(object, name, pack(appends ? "[]" : "{}"));
		object = json_object_get(object, name);
		if (appends && json_array_append(object, value) == 0)
			return;
		len = strcspn(++rest, "]");
		name = rest[len] == ']' ? format("%.*s", (int)len, rest) : "";
		rest += len + (rest[len] == ']');
		if (*name == '\0')
			break;
	}
	if (*name == '\0' || *rest != '\0' || json_object_set(object, name, value) < 0)
		usage_error("%s: expected KEY, KEY[SUBKEY] or KEY[], without mixing these "
			    "forms for one key",
			    key);
}

/* Adds the fields to `object`, or to the query of `path` if that is NULL. Returns the path. */
static const char *add_fields(const char *path, json_t *object)
{
	for (size_t i = 0; i < invocation.args.option_count; i++) {
		const struct given_option *given = &invocation.args.options[i];
		char *text = format("%s", given->value), *key = strsep(&text, "=");
		bool typed = equal(given->name, "--field");
		json_t *value;

		if (!typed && !equal(given->name, "--raw-field"))
			continue;
		if (text == NULL)
			usage_error("%s %s: expected KEY=VALUE", given->name, key);
		value = typed ? typed_value(text) : pack("s", text);
		if (object != NULL)
			set_field(object, key, value);
		else
			path = with_query(path, key,
					  json_is_string(value) ? as_text(value)
								: as_json(value));
	}
	return path;
}

static void print_head(struct slice head)
{
	char *rest = arena_memdup(invocation.arena, head.data, head.len), *line;

	while ((line = strsep(&rest, "\n")) != NULL && rest != NULL)
		print_line("%.*s", (int)strcspn(line, "\r"), line);
}

static void print_body(struct slice body)
{
	const json_t *document =
		isatty(STDOUT_FILENO) ? owned(json_loadb(body.data, body.len, 0, NULL)) : NULL;

	if (document != NULL)
		print_document(document);
	else
		print_text(body);
}

void command_api(void)
{
	const char *path = relative_path(operand(0)), *body = option("--data"), *method;
	bool has_fields = option("--field") != NULL || option("--raw-field") != NULL;
	const json_t *headers = checked_headers();
	json_t *fields = NULL;
	size_t pages = 0;

	if (option("--input") != NULL) {
		if (arguments_find(&invocation.args, "--data") != NULL)
			usage_error("--data and --input cannot be combined");
		body = read_input(option("--input"));
	}
	method = checked_method(
		or_else(option("--method"), body != NULL || has_fields ? "POST" : "GET"));
	if (option("--paginate") != NULL && !equal(method, "GET"))
		usage_error("--paginate works only with GET");
	if (has_fields && body == NULL && !equal(method, "GET"))
		fields = pack("{}");
	path = add_fields(path, fields);
	if (fields != NULL)
		body = as_json(fields);
	while (path != NULL) {
		struct response r = http_send(method, path, body, headers);

		if (option("--include") != NULL)
			print_head(r.head);
		http_check(&r);
		if (option("--jq") == NULL)
			print_body(r.body);
		else if (r.body.len > 0)
			filter_print(r.body.data);
		count_page(&pages);
		path = option("--paginate") != NULL ? r.next_page : NULL;
	}
}
