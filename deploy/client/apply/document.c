/* Turns files into declared objects. Everything here is checked without a request. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "deploy/client/apply/objects.h"
#include "deploy/client/apply/schema.h"
#include "proto/base/plain_text.h"

constexpr int SECRET_MAX = 256 << 10;
constexpr int DIRECTORY_DEPTH_MAX = 8;

bool is_authoritative, declares_site_admins, declares_auditors;

static void read_section(const struct kind *kind, struct object *parent, const struct item *i);

const struct node *place_of(const struct object *o, const char *field)
{
	const struct node *n = o->at, *inner;

	for (; *field != '\0'; field += strspn(field, ".")) {
		inner = node_member(n, format("%.*s", (int)strcspn(field, "."), field));
		n = inner != NULL ? inner : n;
		field += strcspn(field, ".");
	}
	return n;
}

static const char *relative_to(const struct node *at, const char *path)
{
	const char *slash = strrchr(at->file, '/');

	if (*path == '/' || slash == NULL)
		return path;
	return format("%.*s/%s", (int)(slash - at->file), at->file, path);
}

static const struct kind *section_named(const struct kind *parent, const char *key)
{
	for (const struct kind *k = kinds; k->key != NULL; k++)
		if (equal(k->key, key) && kind_is_below(k, parent) &&
		    schema_of_fields(k) != NULL)
			return k;
	return NULL;
}

static bool expect(const struct node *n, unsigned type, const char *name)
{
	if (n->type != type && !node_is_null(n))
		reject(n, "%s must be %s", name,
		       type == NODE_MAP ? "a mapping of keys to values"
					: "a list, such as [a, b]");
	return n->type == type || node_is_null(n);
}

/* Returns the fields without the sections, or NULL after reject(). */
static json_t *read_fields(const struct kind *kind, const struct node *n, const char *name)
{
	const json_t *schema = schema_of_object(kind), *inner;
	json_t *fields = fixed_fields(kind), *value;
	bool ok = true;

	if (kind->scalar != NULL) {
		value = schema_read(json_object_get(member(schema, "properties"), kind->scalar),
				    n, name);
		if (json_is_null(value))
			reject(n, "%s needs a role", name);
		return value != NULL ? pack("{sO}", kind->scalar, value) : NULL;
	}
	if (!expect(n, NODE_MAP, name))
		return NULL;
	for (const struct item *i = n->first; i != NULL; i = i->next) {
		if (section_named(kind, i->key->text) != NULL)
			continue;
		inner = schema_of_key(schema, i->key);
		value = inner != NULL ? schema_read(inner, i->value, i->key->text) : NULL;
		ok &= json_object_set(fields, i->key->text, value) == 0;
	}
	if (ok)
		schema_check_required(schema, fields, n);
	return ok ? fields : NULL;
}

/* `n` has the object's fields and sections, and `line` is where its declaration starts. */
static void add(const struct kind *kind, struct object *parent, const char *name,
		const struct node *n, size_t line, json_t *fields)
{
	struct object *o = object_at(kind, parent, name);
	struct node *at = arena_alloc(invocation.arena, sizeof(*at));
	const char *key;
	json_t *value;

	*at = *n;
	at->line = line;
	if (o->at == NULL) {
		o->at = at;
		o->fields = fields;
	} else if (!kind->is_shared) {
		reject(at, "%s is already declared at %s:%zu", o->id, o->at->file, o->at->line);
	} else {
		json_object_foreach(fields, key, value)
			if (json_object_get(o->fields, key) != NULL)
				reject(node_member(n, key), "%s of %s is declared twice", key,
				       o->id);
		json_object_update(o->fields, fields);
	}
	for (const struct item *i = n->first; i != NULL && i->key != NULL; i = i->next)
		if (section_named(kind, i->key->text) != NULL)
			read_section(section_named(kind, i->key->text), o, i);
}

/* The slug that the registry derives from the name, or NULL for names beyond ASCII. */
static const char *slug_of(const char *name)
{
	static const char kept[] = "abcdefghijklmnopqrstuvwxyz0123456789._";
	char *text = format("%s", lowercase(name)), *end = text;

	for (const char *c = text; *c != '\0'; c++) {
		if (!isascii(*c))
			return NULL;
		if (strchr(kept, *c) != NULL)
			*end++ = *c;
		else if (end == text || end[-1] != '-')
			*end++ = '-';
	}
	while (end > text && strchr("-.", end[-1]) != NULL)
		end--;
	*end = '\0';
	return text + strspn(text, "-.");
}

/* The name in the registry's spelling, or NULL after reject(). */
static const char *read_name(const struct kind *kind, const struct node *key)
{
	const json_t *limits = member(schema_of_fields(kind), "x-name");
	json_t *schema = pack("{ss si si}", "type", "string", "minLength", 1, "maxLength", 255);
	struct node name = *key;

	json_object_update(schema, (json_t *)limits);
	json_object_set(schema, "type", pack("s", "string"));
	name.is_plain = false;
	if (kind->pattern != NULL && key->type == NODE_SCALAR) {
		json_object_set(schema, "pattern", pack("s", kind->pattern));
		json_object_set(schema, "x-format", pack("s+", "name: use ", kind->name_rule));
		name.text = lowercase(key->text);
	}
	if (kind_is(kind, "teams") && *or_else(slug_of(key->text), "") != '\0' &&
	    !equal(slug_of(key->text), name.text)) {
		reject(key, "the key of a team must be its slug; write `%s: {name: \"%s\"}`",
		       slug_of(key->text), key->text);
		return NULL;
	}
	if (schema_read(schema, &name, format("a name in %s", kind->key)) == NULL)
		return NULL;
	return kind_is(kind, "mirrors") ? usual_host(name.text) : name.text;
}

static void read_section(const struct kind *kind, struct object *parent,
			 const struct item *section)
{
	const struct item single = {section->key, section->value, NULL};
	bool is_list = kind->shape == SHAPE_LIST || kind->shape == SHAPE_NAMES;
	json_t *seen = pack("{}"), *fields;

	if (!expect(section->value, is_list ? NODE_LIST : NODE_MAP, kind->key) ||
	    node_is_null(section->value))
		return;
	for (const struct item *i = kind->shape == SHAPE_SINGLE ? &single
								: section->value->first;
	     i != NULL; i = i->next) {
		const struct node *start = is_list ? i->value : i->key;
		const char *name = "";

		if ((kind->shape == SHAPE_MAP || kind->shape == SHAPE_NAMES) &&
		    (name = read_name(kind, start)) == NULL)
			continue;
		fields = kind->shape == SHAPE_NAMES
				 ? fixed_fields(kind)
				 : read_fields(kind, i->value,
					       is_list ? format("an entry of %s", kind->key)
						       : start->text);
		if (fields != NULL && kind->adjust != NULL)
			kind->adjust(fields);
		if (fields != NULL && kind->shape == SHAPE_LIST)
			name = identity_of(kind, fields, seen);
		/* The sections of an invalid object are checked too. */
		if (fields != NULL || kind->shape == SHAPE_MAP)
			add(kind, parent, local_name(kind, parent, name), i->value, start->line,
			    fields != NULL ? fields : pack("{}"));
	}
}

static void read_top_level(const struct item *i)
{
	static bool is_decided;
	const json_t *schema = schema_of_key(schema_of_object(NULL), i->key), *value;

	declares_site_admins |= equal(i->key->text, "site_admins");
	declares_auditors |= equal(i->key->text, "auditors");
	if (schema != NULL && !equal(i->key->text, "authoritative")) {
		read_section(section_named(NULL, i->key->text), NULL, i);
	} else if (schema != NULL &&
		   (value = schema_read(schema, i->value, i->key->text)) != NULL) {
		if (is_decided && is_authoritative != json_is_true(value))
			reject(i->key, "authoritative applies to all files, but "
				       "another file has the opposite value");
		is_authoritative = json_is_true(value);
		is_decided = true;
	}
}

void declare(const char *file, const char *text)
{
	const struct node *all = yaml_read(file, text);

	/* A failed redirection leaves such a file, and --prune would take it literally. */
	if (all != NULL && text[strspn(text, " \t\r\n")] == '\0')
		reject(all, "the file is empty; write {} if that is intended");
	for (const struct item *d = all != NULL ? all->first : NULL; d != NULL; d = d->next) {
		if (!expect(d->value, NODE_MAP, "the document"))
			continue;
		for (const struct item *i = d->value->first; i != NULL; i = i->next)
			if (strncmp(i->key->text, "x-", 2) != 0 &&
			    !equal(i->key->text, "$schema"))
				read_top_level(i);
	}
}

/* Skipping hidden entries also skips the `..data` copy of a mounted ConfigMap. */
static int is_visible(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

static size_t declare_directory(const char *path, int depth)
{
	struct dirent **entries;
	int count = scandir(path, &entries, is_visible, alphasort);
	size_t files = 0;
	struct stat status;

	if (count < 0 || depth > DIRECTORY_DEPTH_MAX)
		fail("cannot read the directory %s: %s", path,
		     strerror(count < 0 ? errno : ELOOP));
	for (int i = 0; i < count; i++) {
		const char *file =
			format("%s%s%s", path, path[strlen(path) - 1] == '/' ? "" : "/",
			       entries[i]->d_name);
		const char *type = lowercase(or_else(strrchr(entries[i]->d_name, '.'), ""));

		/* A dangling link may stand for files whose objects --prune would delete. */
		if (stat(file, &status) < 0)
			fail("cannot read %s: %s; if it is a link, "
			     "restore its target or remove it",
			     file, strerror(errno));
		if (S_ISDIR(status.st_mode)) {
			files += declare_directory(file, depth + 1);
		} else if (has_word(".yaml .yml .json", type)) {
			declare(file, read_input(file));
			files++;
		}
		free(entries[i]);
	}
	free(entries);
	return files;
}

void declare_path(const char *path)
{
	struct stat status;

	if (equal(path, "-") || stat(path, &status) < 0 || !S_ISDIR(status.st_mode))
		declare(equal(path, "-") ? "(standard input)" : path, read_input(path));
	else if (declare_directory(path, 0) == 0)
		fail("the directory %s has no .yaml, .yml or .json file", path);
}

/* Returns NULL after reject(). */
static const char *read_file(const struct node *at, const char *path)
{
	struct slice text;
	const char *why;

	path = relative_to(at, path);
	if (plain_text_file(invocation.arena, path, SECRET_MAX, &text, &why) >= 0)
		return text.data;
	reject(at, "cannot read the file %s: %s", path, why);
	return NULL;
}

/* Returns NULL after reject(). */
static json_t *resolve_secret(const json_t *reference, const struct node *at)
{
	const char *variable = string_at(reference, "env"),
		   *path = string_at(reference, "file");
	const char *value = variable != NULL ? environment(variable) : NULL;
	size_t len;
	json_t *secret;

	if (option("--skip-secrets") != NULL)
		return pack("s", SKIPPED_SECRET);
	if (path != NULL && (value = read_file(at, path)) == NULL)
		return NULL;
	for (len = strlen(or_else(value, ""));
	     len > 0 && strchr("\r\n", value[len - 1]) != NULL;)
		len--;
	if (len > 0 && (secret = json_stringn(value, len)) != NULL)
		return owned(secret);
	reject(at, "the %s %s is %s", path != NULL ? "file" : "environment variable",
	       path != NULL ? relative_to(at, path) : variable,
	       len > 0 ? "not UTF-8" : (path ? "empty" : "not set or empty"));
	return NULL;
}

static void read_pem_files(struct object *o)
{
	const char *field, *text;
	json_t *value;

	json_object_foreach(o->fields, field, value)
		if (has_word(PEM_FIELDS, field) && string_at(value, "file") != NULL &&
		    (text = read_file(place_of(o, field), string_at(value, "file"))) != NULL)
			json_object_set_new(o->fields, field, json_string(text));
}

/* A push can turn inheritance on, and the registry then rejects direct roles. */
static void require_no_inheritance(const struct object *role)
{
	const struct object *package = role->parent;

	if (json_is_true(member(package->fields, "inherits")))
		reject(role->at,
		       "a package with `inherits: true` cannot have %s; grant the role on its "
		       "repository, or in package_roles",
		       role->kind->key);
	else if (member(schema_of_fields(package->kind), "properties.inherits") != NULL)
		json_object_set(package->fields, "inherits", json_false());
}

bool has_masked_url(const json_t *fields)
{
	return equal(strrchr(or_else(string_at(fields, "config.url"), ""), '/'), "/********");
}

void finish_declarations(void)
{
	FOR_EACH_OBJECT(o) {
		const char *field;

		if (string_at(o->fields, "renamed_from") != NULL)
			o->renamed_from = lowercase(string_at(o->fields, "renamed_from"));
		json_object_del(o->fields, "renamed_from");
		o->secrets = pack("{}");
		for (size_t i = 0; (field = o->kind->secrets[i].field) != NULL; i++) {
			json_t *value = member(o->fields, field);

			if (equal(field, "config.url") && !json_is_object(value)) {
				if (has_masked_url(o->fields))
					reject(place_of(o, field),
					       "url is masked, because a read-only token "
					       "exported it; enter the full URL");
				if (string_at(o->fields, "config.url_name") != NULL)
					reject(place_of(o, field),
					       "with url_name, a chat format or heartbeat, "
					       "url must be {env: NAME} or {file: PATH}");
				continue;
			}
			json_object_set(o->secrets, field,
					json_is_object(value)
						? resolve_secret(value, place_of(o, field))
						: value);
			set_member(o->fields, field, NULL);
		}
		read_pem_files(o);
		if (is_package_role(o->kind))
			require_no_inheritance(o);
		if (kind_is(o->kind, "tokens") && string_at(o->fields, "file") != NULL)
			json_object_set(
				o->fields, "file",
				pack("s", relative_to(o->at, string_at(o->fields, "file"))));
	}
}
