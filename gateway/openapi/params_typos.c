/*
 * Finds unknown fields that were probably meant as known ones: misspelt, at the wrong level of
 * the body, or listed in mistaken.json. Ignoring such a field would report success for a change
 * that was not made.
 */
#include <ctype.h>
#include <fnmatch.h>
#include <stdint.h>
#include <string.h>

#include "gateway/openapi/params.h"
#include "proto/base/spelling.h"

constexpr int WORD_MAX = 63;
constexpr int SHORT_WORD = 7; /* letters, up to which only one edit counts as a typo */
constexpr int PREFIX_MIN = 4; /* letters of an abbreviation: `expires` for `expires_at` */
#define UNKNOWN_MAX                                                              \
	200 /* names examined per request; GitHub's largest object has about 100 \
	     */

/* The distance of an abbreviation: any typo is a better match. */
constexpr int PREFIX = 3;

/* An object in the body. */
struct level {
	const char *path; /* "" or with a final dot: "rules[2].keep." */
	json_t *fields;	  /* {name: schema} */
	const json_t *value;
};

struct match {
	const char *name; /* normalized */
	size_t distance;
	const char *path;    /* of the best field so far, or NULL */
	const json_t *value; /* of that field in the body, or NULL */
	const json_t *usual; /* for a mistaken name: the default of that field, or NULL */
	bool opposite;	     /* the name negates the field: `disabled` for `enabled` */
};

struct search {
	struct arena *arena;
	const json_t *operation;
	struct level root;
	bool echo; /* the body is a response that is sent back */
	int budget;
	struct params_typo *out;
};

/* Lower case and without separators; "" if the name is too long. */
static const char *normalize(const char *name, char out[WORD_MAX + 1])
{
	size_t len = 0;

	if (strlen(name) > WORD_MAX)
		return "";
	for (; *name != '\0'; name++)
		if (strchr("_-. ", *name) == NULL)
			out[len++] = (char)tolower((unsigned char)*name);
	out[len] = '\0';
	return out;
}

/* `visibility` and `visibilities`: the one regular plural that is more than one edit away. */
static bool is_plural(const char *singular, const char *plural)
{
	while (*singular != '\0' && *singular == *plural) {
		singular++;
		plural++;
	}
	return strcmp(singular, "y") == 0 && strcmp(plural, "ies") == 0;
}

/* SIZE_MAX if the name does not resemble the field. */
static size_t distance_to(const char *name, const char *field)
{
	char buffer[WORD_MAX + 1];
	const char *word = normalize(field, buffer);
	size_t len = strlen(name), word_len = strlen(word);
	size_t most = word_len <= SHORT_WORD ? 1 : 2, edits = SIZE_MAX;

	if (is_plural(name, word) || is_plural(word, name))
		return 1;
	if (len <= word_len + most && word_len <= len + most)
		edits = spelling_distance(name, word);
	if (edits <= most)
		return edits;
	return len >= PREFIX_MIN && strncmp(name, word, len) == 0 ? PREFIX : SIZE_MAX;
}

/* The fields of an object, or of the objects in a list; NULL if there are none. */
static json_t *fields_of(const json_t *schema)
{
	const json_t *items = json_object_get(schema, "items");

	return json_object_get(items != NULL ? items : schema, "properties");
}

/* Compares with the fields at and below `at`. Of equally close ones, the first is kept. */
static void match_below(struct arena *a, const struct level *at, bool prefixes, struct match *m)
{
	const char *field;
	json_t *schema;

	json_object_foreach(at->fields, field, schema) {
		size_t distance = distance_to(m->name, field);

		if (distance < m->distance && (prefixes || distance != PREFIX))
			*m = (struct match){.name = m->name,
					    .distance = distance,
					    .path = arena_printf(a, "%s%s", at->path, field),
					    .value = json_object_get(at->value, field)};
	}
	json_object_foreach(at->fields, field, schema) {
		struct level below = {"", fields_of(schema), json_object_get(at->value, field)};

		if (below.fields == NULL)
			continue;
		below.path = arena_printf(a, "%s%s%s.", at->path, field,
					  params_is_list(schema) ? "[]" : "");
		match_below(a, &below, false, m);
	}
}

/* Looks for a field of `at` that has the name among its commonly mistaken ones. */
static void match_mistaken(const struct search *s, const struct level *at, struct match *m)
{
	const json_t *mistaken = json_object_get(s->operation, "mistaken");
	bool creates = json_is_true(json_object_get(s->operation, "creates"));
	char buffer[WORD_MAX + 1];
	const char *field;
	json_t *schema, *one;
	size_t i;

	/* A typo of a field is the better explanation. */
	json_object_foreach(at->fields, field, schema)
		if (distance_to(m->name, field) <= 1)
			return;
	json_object_foreach(at->fields, field, schema) {
		json_array_foreach(json_object_get(mistaken, field), i, one) {
			const char *pattern = normalize(json_string_value(one), buffer);
			bool opposite = *pattern == '!';

			if (m->path != NULL || fnmatch(pattern + opposite, m->name, 0) != 0)
				continue;
			m->path = arena_printf(s->arena, "%s%s", at->path, field);
			m->value = json_object_get(at->value, field);
			m->usual = creates ? json_object_get(schema, "default") : NULL;
			m->opposite = opposite;
		}
	}
}

/* True if the request has the intended effect although the unknown field is ignored. */
static bool agrees(const struct match *m, const json_t *value)
{
	const json_t *effective = m->value != NULL ? m->value : m->usual;

	if (m->opposite)
		return json_is_boolean(value) &&
		       json_equal(effective, json_boolean(json_is_false(value)));
	return json_equal(effective, value);
}

static bool report(struct search *s, const struct level *at, const char *name,
		   const char *meant)
{
	*s->out = (struct params_typo){arena_printf(s->arena, "%s%s", at->path, name), meant};
	return true;
}

/* {"config": {"url": …}} where {"url": …} is expected. */
static bool find_wrapper(struct search *s, const struct level *at, const char *name,
			 json_t *value)
{
	const char *inner, *last = NULL;
	json_t *unused;

	json_object_foreach(value, inner, unused) {
		if (json_object_get(at->fields, inner) == NULL)
			return false;
		last = inner;
	}
	return last != NULL && report(s, at, arena_printf(s->arena, "%s.%s", name, last),
				      arena_printf(s->arena, "%s%s", at->path, last));
}

static bool is_in(const struct search *s, const char *set, const char *name)
{
	return json_object_get(json_object_get(s->operation, set), name) != NULL;
}

static bool check_unknown(struct search *s, const struct level *at, const char *name,
			  json_t *value)
{
	char buffer[WORD_MAX + 1];
	struct match m = {.name = normalize(name, buffer), .distance = SIZE_MAX};
	bool top = at == &s->root, shown = top && is_in(s, "shown", name);

	if (json_is_null(value) || (shown && s->echo) || s->budget-- <= 0 ||
	    (top && (is_in(s, "in_path", name) || is_in(s, "only", name) ||
		     params_ignored(s->operation, name))))
		return false;
	match_mistaken(s, at, &m);
	if (m.path == NULL) {
		/* A repository's `source` and a team's `parent` are not abbreviations. */
		match_below(s->arena, at, !json_is_object(value), &m);
		if (!top) {
			match_below(s->arena, &s->root, false, &m);
			match_mistaken(s, &s->root, &m);
		}
	}
	if (m.path == NULL)
		return !shown && find_wrapper(s, at, name, value);
	/* Terraform sends a webhook's own `url` beside `config.url`. */
	if ((m.value != NULL && shown) || agrees(&m, value))
		return false;
	return report(s, at, name, m.path);
}

static bool find_in(struct search *s, const struct level *at)
{
	const char *name;
	json_t *value, *one;
	size_t i;

	json_object_foreach((json_t *)at->value, name, value) {
		const json_t *schema = json_object_get(at->fields, name);
		struct level below = {"", fields_of(schema), value};

		if (schema == NULL && check_unknown(s, at, name, value))
			return true;
		if (below.fields == NULL)
			continue;
		below.path = arena_printf(s->arena, "%s%s.", at->path, name);
		if (find_in(s, &below))
			return true;
		json_array_foreach(value, i, one) {
			below.path = arena_printf(s->arena, "%s%s[%zu].", at->path, name, i);
			below.value = one;
			if (find_in(s, &below))
				return true;
		}
	}
	return false;
}

bool params_find_typo(struct arena *a, const json_t *operation, const json_t *body,
		      struct params_typo *out)
{
	struct search s = {.arena = a,
			   .operation = operation,
			   .root = {"", json_object_get(operation, "fields"), body},
			   .budget = UNKNOWN_MAX,
			   .out = out};
	const char *name;
	json_t *unused;
	int read_only = 0;

	json_object_foreach(json_object_get(operation, "shown"), name, unused)
		read_only += json_object_get(body, name) != NULL && !is_in(&s, "fields", name);
	s.echo = read_only > 1;
	return find_in(&s, &s.root);
}

const char *params_meant(struct arena *a, const json_t *operation, const char *name)
{
	json_t *body = json_object();
	struct params_typo typo = {};

	json_object_set_new_nocheck(body, name, json_string("any value"));
	params_find_typo(a, operation, body, &typo);
	json_decref(body);
	return typo.meant;
}
