/* Validates a scanner's JSON and normalizes it in place. The first problem is reported. */
#include "gateway/api/scanner/result.h"

#include <stdarg.h>
#include <string.h>

#include "gateway/text/json_print.h"
#include "proto/base/utf8.h"
#include "proto/json/strict_json.h"

constexpr int VALUES_MAX = 500000;
constexpr int RECORD_MAX = 16 * 1024;
constexpr int FINDINGS_MAX = 20000; /* of one component */
constexpr int ALIASES_MAX = 200;
constexpr int SIGNERS_MAX = 100;
constexpr int PATHS_MAX = 20; /* of unreadable files */

/* Lengths in bytes, after escaping. */
constexpr int ID_MAX = 200;
constexpr int LABEL_MAX = 1024;
constexpr int TYPE_MAX = 100;
constexpr int LOCATION_MAX = 4096;
constexpr int SUMMARY_MAX = 16 * 1024;
constexpr int ERROR_MAX = 1000;

struct parser {
	struct arena *arena;   /* of the outcome */
	struct arena *scratch; /* of the parsed JSON */
	enum scan_job_type type;
	struct scan_body outcome;
	const char *component; /* the name of the one that is being read, or NULL */
};

static bool failed(const struct parser *p)
{
	return p->outcome.status != SCAN_BODY_VALID;
}

static PRINTF_LIKE(3, 4) void reject(struct parser *p, enum scan_body_status status,
				     const char *fmt, ...)
{
	va_list args;

	if (failed(p))
		return;
	va_start(args, fmt);
	p->outcome = (struct scan_body){status, arena_vprintf(p->arena, fmt, args)};
	va_end(args);
	if (p->component != NULL)
		p->outcome.text = arena_printf(p->arena, "component %s: %s", p->component,
					       p->outcome.text);
}

const char *scan_text_escape(struct arena *a, const char *text)
{
	size_t len = strlen(text), size = 1;
	char escape[ESCAPE_MAX], *out;

	for (size_t at = 0, step; at < len; at += step) {
		step = escape_char(text + at, len - at, escape);
		size += escape[0] != '\0' ? strlen(escape) : step;
	}
	if (size == len + 1)
		return text;
	out = arena_alloc(a, size + ESCAPE_MAX);
	escape_line(out, size + ESCAPE_MAX, text, len);
	return out;
}

/* For messages: escapes the text, and cuts it after at most `max` bytes. */
static const char *shorten(struct parser *p, const char *text, size_t max)
{
	char *out = arena_alloc(p->scratch, max + 1);

	escape_line(out, max + 1, text, strlen(text));
	return out;
}

static bool is_absent(const json_t *value)
{
	return value == NULL || json_is_null(value);
}

/* Checks that the value is an object with only the members in `known`, which ends with NULL. */
static bool check_object(struct parser *p, json_t *object, const char *what,
			 const char *const *known)
{
	const char *key;
	json_t *value;

	if (!json_is_object(object))
		reject(p, SCAN_BODY_INVALID, "%s must be an object", what);
	json_object_foreach(object, key, value) {
		const char *const *name = known;

		while (*name != NULL && strcmp(*name, key) != 0)
			name++;
		if (*name == NULL && !failed(p))
			reject(p, SCAN_BODY_INVALID, "%s has the unknown member %s", what,
			       shorten(p, key, TYPE_MAX));
	}
	return !failed(p);
}

/* Escapes a string in place. Returns NULL if it is absent or rejected. */
static const char *read_text(struct parser *p, json_t *value, const char *what, size_t max)
{
	const char *text = json_string_value(value), *escaped;

	if (text == NULL && !is_absent(value))
		reject(p, SCAN_BODY_INVALID, "%s must be a string", what);
	if (text == NULL || failed(p))
		return NULL;
	escaped = scan_text_escape(p->scratch, text);
	if (strlen(escaped) > max) {
		reject(p, SCAN_BODY_OVER_LIMIT, "%s is longer than %zu bytes", what, max);
		return NULL;
	}
	if (escaped != text)
		json_string_set(value, escaped);
	return json_string_value(value);
}

/* Likewise for a member, which is removed if it is empty. */
static const char *read_member(struct parser *p, json_t *object, const char *key, size_t max)
{
	const char *text = read_text(p, json_object_get(object, key), key, max);

	if (text != NULL && *text != '\0')
		return text;
	json_object_del(object, key);
	return NULL;
}

static json_t *read_array(struct parser *p, json_t *object, const char *key, size_t max,
			  bool required)
{
	json_t *array = json_object_get(object, key);

	if (!json_is_array(array) && (required || !is_absent(array)))
		reject(p, SCAN_BODY_INVALID, "%s must be an array", key);
	if (json_array_size(array) > max)
		reject(p, SCAN_BODY_OVER_LIMIT, "the result has more than %zu %s", max, key);
	return failed(p) ? NULL : array;
}

static void read_flag(struct parser *p, json_t *object, const char *key)
{
	json_t *value = json_object_get(object, key);

	if (!is_absent(value) && !json_is_boolean(value))
		reject(p, SCAN_BODY_INVALID, "%s must be true or false", key);
	json_object_set_new(object, key, json_boolean(json_is_true(value)));
}

static void check_integer(struct parser *p, const json_t *value, const char *what, int64_t min,
			  int64_t max)
{
	if (!json_is_integer(value) || json_integer_value(value) < min ||
	    json_integer_value(value) > max)
		reject(p, SCAN_BODY_INVALID, "%s must be an integer from %lld to %lld", what,
		       (long long)min, (long long)max);
}

/* An object in the scanner's own format, which is stored unchanged. */
static void check_record(struct parser *p, const json_t *value, const char *what)
{
	if (!json_is_object(value))
		reject(p, SCAN_BODY_INVALID, "%s must be an object", what);
	else if (json_dumpb(value, NULL, 0, JSON_COMPACT) > RECORD_MAX)
		reject(p, SCAN_BODY_OVER_LIMIT, "%s is larger than %d KiB", what,
		       RECORD_MAX / 1024);
}

static void read_severity(struct parser *p, json_t *finding)
{
	static const struct {
		const char *name;
		int level;
	} levels[] = {{"unknown", 0}, {"negligible", 1}, {"low", 1},
		      {"medium", 2},  {"high", 3},	 {"critical", 4}};
	const char *name = strict_json_text(finding, "severity");

	for (size_t i = 0; name != NULL && i < countof(levels); i++) {
		if (strcmp(name, levels[i].name) == 0) {
			json_object_set_new(finding, "severity", json_integer(levels[i].level));
			return;
		}
	}
	reject(p, SCAN_BODY_INVALID,
	       "severity must be unknown, negligible, low, medium, high or critical");
}

static void read_finding(struct parser *p, json_t *finding)
{
	static const char *const known[] = {"id",	 "aliases", "severity", "fixed_in",
					    "exploited", "url",	    "summary",	NULL};
	json_t *aliases, *alias;
	const char *url;
	size_t i;

	if (!check_object(p, finding, "a finding", known))
		return;
	if (read_member(p, finding, "id", ID_MAX) == NULL)
		reject(p, SCAN_BODY_INVALID, "a finding must have an id");
	aliases = read_array(p, finding, "aliases", ALIASES_MAX, false);
	json_array_foreach(aliases, i, alias)
		if (read_text(p, alias, "an alias", ID_MAX) == NULL)
			reject(p, SCAN_BODY_INVALID, "an alias must be a string");
	read_severity(p, finding);
	read_flag(p, finding, "exploited");
	read_member(p, finding, "fixed_in", LABEL_MAX);
	read_member(p, finding, "summary", SUMMARY_MAX);
	url = read_member(p, finding, "url", LOCATION_MAX);
	if (url != NULL && strncmp(url, "https://", 8) != 0 && strncmp(url, "http://", 7) != 0)
		json_object_del(finding, "url");
}

/* Copies the members of the record that users see into the component, and escapes the copies.
 */
static void read_record(struct parser *p, json_t *component)
{
	static const struct {
		const char *key;
		size_t max;
	} shown[] = {{"name", LABEL_MAX}, {"version", LABEL_MAX}, {"type", TYPE_MAX}};
	json_t *record = json_object_get(component, "record");
	const char *name = strict_json_text(record, "name");

	if (name == NULL) {
		reject(p, SCAN_BODY_INVALID, "a component must have a record with a name");
		return;
	}
	p->component = shorten(p, name, TYPE_MAX);
	check_record(p, record, "its record");
	for (size_t i = 0; i < countof(shown); i++) {
		json_t *value = json_object_get(record, shown[i].key);

		value = is_absent(value) ? json_string("") : json_copy(value);
		read_text(p, value, shown[i].key, shown[i].max);
		json_object_set_new(component, shown[i].key, value);
	}
	if (!is_absent(json_object_get(record, "purl")))
		json_object_set_new(component, "purl",
				    json_copy(json_object_get(record, "purl")));
	read_member(p, component, "purl", LOCATION_MAX);
	read_member(p, component, "path", LOCATION_MAX);
}

static void read_component(struct parser *p, json_t *component)
{
	static const char *const of_read[] = {"record", "path", "findings", NULL};
	static const char *const of_match[] = {"id", "findings", NULL};
	json_t *findings;

	p->component = NULL;
	if (!check_object(p, component, "a component",
			  p->type == SCAN_READ ? of_read : of_match))
		return;
	if (p->type == SCAN_READ)
		read_record(p, component);
	else
		check_integer(p, json_object_get(component, "id"), "id", 1, INT32_MAX);
	findings = read_array(p, component, "findings", FINDINGS_MAX, true);
	for (size_t i = 0; i < json_array_size(findings) && !failed(p); i++)
		read_finding(p, json_array_get(findings, i));
}

static void read_part(struct parser *p, json_t *part)
{
	static const char *const known[] = {"distro", "components", NULL};
	json_t *components;

	if (p->type == SCAN_VERIFY)
		reject(p, SCAN_BODY_INVALID, "a verify job has no parts");
	if (!check_object(p, part, "the part", known))
		return;
	if (is_absent(json_object_get(part, "distro")))
		json_object_set_new(part, "distro", json_object());
	check_record(p, json_object_get(part, "distro"), "distro");
	components = read_array(p, part, "components", SCAN_COMPONENTS_MAX, true);
	for (size_t i = 0; i < json_array_size(components) && !failed(p); i++)
		read_component(p, json_array_get(components, i));
}

/* Escapes all strings below a value. The parser has limited its depth. */
static void read_tree(struct parser *p, json_t *value, const char *what)
{
	const char *key;
	json_t *child;
	size_t i;

	if (json_is_string(value))
		read_text(p, value, what, LOCATION_MAX);
	json_array_foreach(value, i, child)
		read_tree(p, child, what);
	json_object_foreach(value, key, child)
		read_tree(p, child, what);
}

static void read_verification(struct parser *p, json_t *body)
{
	static const char *const known[] = {
		"predicate_type", "signers", "reason", "provenance", "vex",
		"source_checked", NULL};
	json_t *provenance = json_object_get(body, "provenance");
	json_t *vex = json_object_get(body, "vex"), *signers, *signer;
	json_t *checked = json_object_get(body, "source_checked");
	size_t i;

	if (!check_object(p, body, "the result of a verify job", known))
		return;
	read_member(p, body, "predicate_type", LOCATION_MAX);
	read_member(p, body, "reason", LOCATION_MAX);
	signers = read_array(p, body, "signers", SIGNERS_MAX, false);
	json_array_foreach(signers, i, signer)
		check_integer(p, signer, "a signer", 1, INT64_MAX);
	if (signers == NULL || json_is_null(signers))
		json_object_set_new(body, "signers", json_array());
	if (!is_absent(checked) && !json_is_boolean(checked))
		reject(p, SCAN_BODY_INVALID, "source_checked must be true or false");
	if (!is_absent(provenance))
		check_record(p, provenance, "provenance");
	if (!is_absent(vex) && !json_is_array(vex))
		reject(p, SCAN_BODY_INVALID, "vex must be an array");
	read_tree(p, provenance, "a string in provenance");
	read_tree(p, vex, "a string in vex");
}

static void read_coverage(struct parser *p, json_t *body)
{
	json_t *paths = read_array(p, body, "unreadable_paths", PATHS_MAX, false), *path;
	const json_t *files = json_object_get(body, "unreadable_files");
	size_t i;

	json_array_foreach(paths, i, path)
		if (read_text(p, path, "an unreadable path", LOCATION_MAX) == NULL)
			reject(p, SCAN_BODY_INVALID, "an unreadable path must be a string");
	if (json_is_null(paths))
		json_object_del(body, "unreadable_paths");
	if (!is_absent(files) || json_array_size(paths) > 0)
		check_integer(p, files, "unreadable_files", (int64_t)json_array_size(paths),
			      INT32_MAX);
	if (!is_absent(json_object_get(body, "distro_covered")))
		read_flag(p, body, "distro_covered");
}

static void read_finish(struct parser *p, json_t *body)
{
	static const char *const of_error[] = {"error", "retry", NULL};
	static const char *const of_parts[] = {"parts", "distro_covered", "unreadable_files",
					       "unreadable_paths", NULL};
	const char *error = strict_json_text(body, "error");

	if (json_object_get(body, "error") != NULL) {
		if (error == NULL || *error == '\0')
			reject(p, SCAN_BODY_INVALID,
			       "error must be a string that is not empty");
		else if (check_object(p, body, "a result with an error", of_error))
			json_object_set_new(body, "error",
					    json_string(shorten(p, error, ERROR_MAX)));
		read_flag(p, body, "retry");
	} else if (p->type == SCAN_VERIFY) {
		read_verification(p, body);
	} else if (check_object(p, body, "the result", of_parts)) {
		check_integer(p, json_object_get(body, "parts"), "parts", 0, SCAN_PARTS_MAX);
		read_coverage(p, body);
	}
}

/* loose_json_object() reads every number as a real, but grype rejects 1.0 in a record. */
static json_t *with_integers(json_t *value)
{
	double real = json_real_value(value);
	const char *key;
	json_t *child;
	size_t i;

	if (json_is_real(value) && real > -0x1p53 && real < 0x1p53 &&
	    real == (double)(json_int_t)real)
		return json_integer((json_int_t)real);
	json_array_foreach(value, i, child)
		json_array_set_new(value, i, with_integers(child));
	json_object_foreach(value, key, child)
		json_object_set_new(value, key, with_integers(child));
	return json_incref(value);
}

static struct scan_body parse(struct arena *a, enum scan_job_type type, struct slice text,
			      void (*read_body)(struct parser *, json_t *))
{
	struct parser p = {.arena = a, .scratch = arena_new(), .type = type};
	const char *why;
	json_t *body;
	int rc = loose_json_object(p.scratch, text.data, text.len, VALUES_MAX, &body, &why);

	if (rc == 0)
		json_decref(with_integers(body));
	if (rc < 0)
		reject(&p, rc == ERR_LIMIT ? SCAN_BODY_TOO_LARGE : SCAN_BODY_SYNTAX, "%s", why);
	else
		read_body(&p, body);
	if (!failed(&p) && (p.outcome.text = json_print(a, body)) == NULL)
		reject(&p, SCAN_BODY_INVALID, "it cannot be serialized");
	arena_free(p.scratch);
	return p.outcome;
}

struct scan_body scan_part_parse(struct arena *a, enum scan_job_type type, struct slice text)
{
	return parse(a, type, text, read_part);
}

struct scan_body scan_finish_parse(struct arena *a, enum scan_job_type type, struct slice text)
{
	return parse(a, type, text, read_finish);
}
