/* Names and finds objects. */
#include "deploy/client/apply/objects.h"

#include <search.h>
#include <string.h>

#include "deploy/client/resources.h"

constexpr int KINDS_MAX = 64;

static void *by_id; /* for tsearch() */
static struct object *first[KINDS_MAX], *last[KINDS_MAX];

static int compare_ids(const void *a, const void *b)
{
	return strcmp(((const struct object *)a)->id, ((const struct object *)b)->id);
}

const char *section_id(const struct kind *kind, const struct object *parent)
{
	const char *key = or_else(kind->group, kind->key);

	return parent != NULL ? format("%s/%s", parent->id, key) : key;
}

struct object *object_at(const struct kind *kind, struct object *parent, const char *name)
{
	struct object *o = arena_alloc(invocation.arena, sizeof(*o)), **found;
	char *segment = format("%s", kind->shape == SHAPE_LIST ? name : lowercase(name));
	size_t row = (size_t)(kind - kinds);

	/* Otherwise the package "a/quota" would have the ID of the quota of "a". */
	for (char *c = segment; kind->shape == SHAPE_MAP && (c = strchr(c, '/')) != NULL;)
		*c = ':';
	*o = (struct object){.kind = kind, .parent = parent, .name = name};
	o->id = format("%s%s%s", section_id(kind, parent), *name != '\0' ? "/" : "", segment);
	if (row >= KINDS_MAX || (found = tsearch(o, &by_id, compare_ids)) == NULL)
		fail("out of memory");
	if (*found == o) {
		*(last[row] != NULL ? &last[row]->next : &first[row]) = o;
		last[row] = o;
	}
	return *found;
}

struct object *objects_of(const struct kind *kind)
{
	return first[kind - kinds];
}

const char *identity_of(const struct kind *kind, const json_t *fields, json_t *seen)
{
	const char *name = NULL, *value;
	json_int_t count;

	for (const char *at = kind->identity; *at != '\0'; at += strspn(at, " ")) {
		value = string_at(fields, format("%.*s", (int)strcspn(at, " "), at));
		if (value != NULL)
			name = name == NULL ? value
					    : format("%s %s", name, stored_pattern(value));
		at += strcspn(at, " ");
	}
	name = or_else(name, "");
	count = json_integer_value(json_object_get(seen, name)) + 1;
	json_object_set_new(seen, name, json_integer(count));
	return count > 1 && kind->may_repeat ? format("%s #%lld", name, (long long)count)
					     : name;
}

struct object *enclosing(const struct object *o, const char *key)
{
	while (o != NULL && !kind_is(o->kind, key))
		o = o->parent;
	return (struct object *)o;
}

const char *local_name(const struct kind *kind, const struct object *parent, const char *name)
{
	const char *owner = strstr(kind->item, "{repository}") != NULL
				    ? format("%s/", parent->parent->name)
				    : "";

	return strncasecmp(name, owner, strlen(owner)) == 0 ? name + strlen(owner) : name;
}

bool needs_owner(const struct object *o)
{
	return o != NULL && (o->kind->needs_owner || needs_owner(o->parent));
}

json_t *fixed_fields(const struct kind *kind)
{
	return parse_json(or_else(kind->fixed, "{}"), "the table of resources");
}

const char *expand(const char *template, const json_t *values)
{
	const char *text = "", *open;

	for (; (open = strchr(template, '{')) != NULL; template = strchr(open, '}') + 1)
		text = format("%s%.*s%s", text, (int)(open - template), template,
			      json_string_value(json_object_getn(values, open + 1,
								 strcspn(open + 1, "}"))));
	return format("%s%s", text, template);
}

void set_member(json_t *json, const char *path, json_t *value)
{
	const char *dot = strrchr(path, '.');

	if (dot != NULL)
		json = member(json, format("%.*s", (int)(dot - path), path));
	if (value != NULL)
		json_object_set(json, dot != NULL ? dot + 1 : path, value);
	else
		json_object_del(json, dot != NULL ? dot + 1 : path);
}
