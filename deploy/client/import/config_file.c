/* Writes the file of --write-config: one YAML document for each organization, after comments on
 * what it lacks. */
#include <libgen.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/client/import/entries.h"
#include "proto/base/file.h"

static json_t *organizations, *comments; /* by owner */

static json_t *child_of(json_t *parent, const char *key, const char *empty)
{
	if (json_object_get(parent, key) == NULL)
		json_object_set(parent, key, pack(empty));
	return json_object_get(parent, key);
}

static json_t *comments_of(const char *owner)
{
	if (comments == NULL)
		comments = pack("{s[]}", "");
	return child_of(comments, owner, "[]");
}

void add_comment(const char *owner, const char *text)
{
	json_array_append(comments_of(owner), pack("s", escaped(text)));
}

/* The fields of an object whose section is a mapping. */
static json_t *place_in_file(const struct object *o)
{
	if (organizations == NULL)
		organizations = pack("{}");
	if (o->parent == NULL)
		comments_of(o->name);
	return child_of(o->parent != NULL
				? child_of(place_in_file(o->parent), o->kind->key, "{}")
				: organizations,
			o->name, "{}");
}

void add_to_file(const struct entry *e)
{
	const struct object *o = e->object;
	const struct kind *kind = o->kind;
	json_t *fields = with_literal_patterns(o, e->fields), *section;

	if (kind->shape == SHAPE_MAP) {
		json_object_update(place_in_file(o), fields);
		return;
	}
	/* A team implies the membership, and declaring it would demote an owner. */
	if (kind_is(kind, "owners") && e->field == NULL)
		return;
	section = child_of(place_in_file(o->parent), kind->key,
			   kind->shape == SHAPE_SINGLE ? "{}" : "[]");
	if (e->exists && kind_is(kind, "package_roles") &&
	    e->field == NULL) /* an owner may have lowered it */
		json_array_append(section, with_literal_patterns(o, live_fields(o)));
	else if (kind->shape == SHAPE_SINGLE)
		json_object_update(section, fields);
	else if (kind->shape == SHAPE_NAMES)
		json_array_append(section, pack("s", o->name));
	else if (e->field != NULL) /* it follows the entry of its object */
		json_array_set(section, json_array_size(section) - 1, fields);
	else
		json_array_append(section, fields);
}

[[noreturn]] static void fail_to_write(const char *path)
{
	if (errno == EEXIST)
		fail("%s already exists, and may have your changes: remove it, or "
		     "choose another name",
		     path);
	fail("cannot write %s: %s", path, strerror(errno));
}

static void write_file(const char *path, const char *text)
{
	if ((errno = -file_replace(path, text, strlen(text), FILE_REPLACE)) != 0)
		fail_to_write(path);
}

void check_config_file(void)
{
	const char *path = option("--write-config");
	struct stat status;

	if (lstat(path, &status) == 0)
		errno = EEXIST;
	else if (access(dirname(format("%s", path)), W_OK) == 0)
		return;
	fail_to_write(path);
}

json_t *write_secret(const char *name, const char *value)
{
	const char *directory = format("%s.secrets", option("--write-config"));
	const char *path = format("%s/%s", directory, name);

	if (mkdir(directory, 0700) < 0 && errno != EEXIST)
		fail_to_write(directory);
	write_file(path, format("%s\n", value));
	return pack("{ss++}", "file", basename(format("%s", directory)), "/", name);
}

/* YAML forbids U+FFFE and U+FFFF even in comments. escaped() has replaced all line breaks. */
static void write_comment(FILE *file, const char *text)
{
	fputs("# ", file);
	for (; *text != '\0'; text++)
		if (strncmp(text, "\xef\xbf\xbe", 3) == 0 ||
		    strncmp(text, "\xef\xbf\xbf", 3) == 0)
			text += 2;
		else
			fputc(*text, file);
	fputc('\n', file);
}

void write_config_file(void)
{
	const char *path = option("--write-config"), *owner;
	size_t count = 0, size, i;
	char *text;
	FILE *file = open_memstream(&text, &size);
	json_t *lines, *line;

	if (file == NULL)
		fail_to_write(path);
	write_comment(file, format("The configuration of %s, for `packhouse apply`. "
				   "Later imports do not add what you delete here.",
				   source.address.host));
	comments_of("");
	json_object_foreach(comments, owner, lines) {
		json_t *fields = json_object_get(organizations, owner);

		if (*owner != '\0')
			fputs("\n---\n", file);
		json_array_foreach(lines, i, line)
			write_comment(file, json_string_value(line));
		count += json_array_size(lines);
		if (fields != NULL)
			yaml_write(file, pack("{s{sO}}", "organizations", owner, fields));
	}
	if (fclose(file) != 0)
		fail_to_write(path);
	arena_defer(invocation.arena, free, text);
	check_config_file();
	write_file(path, text);
	show_result(
		pack("{ss sI sI}", "file", path, "organizations",
		     (json_int_t)json_object_size(organizations), "comments",
		     (json_int_t)count),
		"Wrote %s and %s to %s. Review it, and run `packhouse apply %s --name harbor`.",
		counted(json_object_size(organizations), "organization"),
		counted(count, "comment"), path, path);
}
