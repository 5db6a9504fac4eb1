/* `packhouse export`: prints the registry's objects as a configuration. */
#include <string.h>

#include "deploy/client/apply/plan.h"
#include "deploy/client/apply/schema.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/json/pattern_marks.h"

static json_t *incomplete; /* organizations whose export lacks what needs an owner */
static json_t *variables;  /* the number of secrets whose variables have each name */

/* {env: NAME}, with a name such as ORGANIZATIONS_HUB_CACHE_PASSWORD. */
static json_t *secret_reference(const struct object *o, const char *field)
{
	char *name = format("%s/%s", o->id, field), *end = name;
	json_int_t count;

	for (const char *c = name; *c != '\0'; c++)
		if (isascii(*c) && isalnum(*c))
			*end++ = (char)toupper(*c);
		else if (end[-1] != '_')
			*end++ = '_';
	*end = '\0';
	count = json_integer_value(json_object_get(variables, name)) + 1;
	json_object_set(variables, name, pack("I", count));
	return pack("{ss}", "env",
		    count > 1 ? format("%s_%lld", name, (long long)count) : name);
}

/* PATCH leaves omitted fields alone, so a file without the defaults would not reveal drift. */
static void add_defaults(const struct object *o, json_t *fields)
{
	json_t *properties = member(schema_of_fields(o->kind), "properties"), *schema;
	const char *key;

	json_object_foreach(properties, key, schema)
		if (json_equal(member(o->live, key), member(schema, "default")))
			json_object_set(fields, key, member(o->live, key));
}

/* Puts ./ in front of the patterns that the registry would refuse to add without it. */
static void mark_literal_patterns(const struct object *o, const json_t *fields)
{
	static const struct object *organization;
	static json_t *literal; /* its patterns of that kind */
	json_t *patterns = owned(patterns_in(fields)), *pattern, *row;
	size_t i, k;

	if (o->parent != organization && json_array_size(patterns) > 0) {
		struct response r =
			http_send("GET", path_of(o, "{..}/patterns/literal"), NULL, NULL);

		/* An older registry has neither the route nor the marks. */
		literal = r.status == 404 ? NULL : http_result(&r);
		organization = o->parent;
	}
	json_array_foreach(patterns, i, pattern)
		json_array_foreach(literal, k, row)
			if (json_equal(pattern, member(row, "pattern")))
				pattern_mark(pattern);
}

static json_t *export_sections(struct object *parent, json_t *into);

/* Returns NULL for an object that need not be declared. */
static json_t *export_object(struct object *o)
{
	const struct kind *kind = o->kind;
	const char *field;
	json_t *fields;

	blame(o);
	read_object(o);
	o->fields = pack("{}");
	if (o->live == NULL || (kind->reset != NULL && json_object_size(differences(o)) == 0))
		return NULL;
	if (kind->shape == SHAPE_NAMES)
		return pack("s", o->name);
	if (kind->scalar != NULL)
		return member(o->live, kind->scalar);
	fields = live_fields(o);
	if (kind->setting != NULL)
		mark_literal_patterns(o, fields);
	if (has_masked_url(fields))
		notice("packhouse: warning: this token cannot read the full URL of %s; "
		       "complete it before you apply the file",
		       o->id);
	if (equal(update_method(kind), "PATCH"))
		add_defaults(o, fields);
	if (kind_is(kind, "packages") && member(fields, "inherits") != NULL)
		json_object_update_missing(fields, pack("{sn}", "repository"));
	if (kind_is(kind, "teams") && equal(string_at(fields, "name"), o->name))
		json_object_del(fields, "name");
	for (size_t i = 0; (field = kind->secrets[i].field) != NULL; i++)
		if (is_secret_set(o, i))
			set_member(fields, field, secret_reference(o, field));
	return export_sections(o, fields);
}

static json_t *names_to_export(const struct kind *kind, struct object *parent)
{
	json_t *names = pack("[]"), *own, *value;
	const char *name;

	if (kind_is(kind, "organizations") && (operand(0) != NULL || !reads_site())) {
		for (size_t i = 0; operand(i) != NULL; i++)
			json_array_append(names, member(get(org_path(operand(i))), "login"));
		own = operand(0) == NULL ? own_organizations() : NULL;
		json_object_foreach(own, name, value)
			json_array_append(names, pack("s", name));
		return names;
	}
	if (kind_is(kind, "tokens") || (kind_is(kind, "packages") && !option("--packages")) ||
	    (parent == NULL && operand(0) != NULL) ||
	    ((parent == NULL || kind->needs_admin) && !reads_site()))
		return names;
	if (!kind->needs_owner || is_auditor() || acts_as_owner(parent))
		return live_names(kind, parent);
	json_object_set(incomplete, parent->name, json_true());
	return names;
}

static json_t *export_sections(struct object *parent, json_t *into)
{
	for (const struct kind *k = kinds; k->key != NULL; k++) {
		json_t *section = pack(k->shape == SHAPE_MAP ? "{}" : "[]"), *names, *name,
		       *one;
		size_t i;

		if (!kind_is_below(k, parent != NULL ? parent->kind : NULL) ||
		    schema_of_fields(k) == NULL)
			continue;
		blame(parent);
		names = names_to_export(k, parent);
		json_array_foreach(names, i, name) {
			if ((one = export_object(object_at(k, parent, as_text(name)))) == NULL)
				continue;
			if (k->shape == SHAPE_MAP)
				json_object_set(section, as_text(name), one);
			else
				json_array_append(section, one);
		}
		if (json_object_size(section) + json_array_size(section) > 0)
			json_object_set(into, k->key,
					k->shape == SHAPE_SINGLE ? json_array_get(section, 0)
								 : section);
	}
	return into;
}

void command_export(void)
{
	json_t *document;

	if (strstr(or_else(operand(0), ""), "://") != NULL)
		usage_error("to copy images to another registry, "
			    "use `packhouse package export URL`");
	incomplete = pack("{}");
	variables = pack("{}");
	registry_open(false);
	document = option("--schema") != NULL
			   ? schema_of_document()
			   : export_sections(NULL, pack("{sb}", "authoritative", true));
	blame(NULL);
	registry_close();
	if (json_object_size(incomplete) > 0)
		notice("packhouse: warning: the repositories and packages of %s, such as %s, "
		       "are omitted, because only an owner's token can read them",
		       counted(json_object_size(incomplete), "organization"),
		       json_object_iter_key(json_object_iter(incomplete)));
	if (option("--json") != NULL || option("--schema") != NULL)
		print_document(document);
	else
		yaml_write(stdout, document);
}
