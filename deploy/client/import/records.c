/*
 * What earlier imports did, which the registry stores for all clients:
 *
 *   scope     key                         value
 *   PACKAGE   TAG                         DIGEST HOST/REPOSITORY; old records lack the source
 *   HOST      visibility PACKAGE          the source's visibility; see visibility.c
 *   HOST      an entry's object and field JSON; see entries.c
 *   HOST      robot ID, teams of …        the names that Harbor's objects have here
 *   HOST      METHOD PATH BODY            nothing; an entry's former_key
 *
 * Releases up to 0.4.0 kept the same records in DIR/import/led and DIR/import/applied. The
 * scope MIGRATED_FILES has the size and time of each file that was read.
 */
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "deploy/client/credentials.h"
#include "deploy/client/import/import.h"

constexpr int RECORDS_PER_REQUEST = 250;
#define MIGRATED_FILES "migrated files"

typedef json_t *line_parser(const char *line);

static json_t *unsaved;

json_t *load_records(const char *scope)
{
	json_t *all = pack("{}"), *page = NULL;
	size_t pages = 0;

	do {
		count_page(&pages);
		page = update_state(
			pack("{ss ss*}", "scope", scope, "after", string_at(page, "next")));
		json_object_update(all, member(page, "records"));
	} while (string_at(page, "next") != NULL);
	return all;
}

bool has_records_below(const char *scope)
{
	return true_at(update_state(pack("{ss}", "scope", scope)), "has_nested_scopes");
}

static void flush_records(bool overwrite)
{
	if (json_array_size(unsaved) > 0)
		update_state(pack("{sO sb}", "records", unsaved, "overwrite", overwrite));
	json_array_clear(unsaved);
}

static void buffer_record(json_t *record, bool overwrite)
{
	if (unsaved == NULL)
		unsaved = json_array();
	json_array_insert(unsaved, overwrite ? 0 : json_array_size(unsaved),
			  record); /* the first for a key counts */
	if (json_array_size(unsaved) == RECORDS_PER_REQUEST)
		flush_records(overwrite);
}

void add_record(const char *scope, const char *key, const char *value)
{
	if (!is_dry_run())
		buffer_record(pack("{ss ss ss}", "scope", scope, "key", key, "value", value),
			      true);
}

void save_records(void)
{
	flush_records(true);
}

json_t *source_records(void)
{
	static json_t *records;

	if (records == NULL)
		records = json_incref(load_records(source.name));
	return records;
}

const char *find_source_record(const char *key)
{
	return json_string_value(json_object_get(source_records(), key));
}

void set_source_record(const char *key, const char *value)
{
	json_t *old = json_object_get(source_records(), key);

	if (equal(json_string_value(old), value))
		return;
	owned(json_incref(old)); /* callers may still use it */
	json_object_set(source_records(), key, pack("s", value));
	add_record(source.name, key, value);
}

/* The registry's records are newer than the file, whose last line for a key counts. This
 * therefore reads backward and overwrites nothing, so it can be repeated. */
static void migrate_lines(const char *path, const char *text, off_t size, line_parser *parse)
{
	for (off_t end = size, start; end > 0; end = start - 1) {
		struct arena *outer = begin_scope();
		json_t *record;

		for (start = end; start > 0 && text[start - 1] != '\n';)
			start--;
		record = parse(
			arena_memdup(invocation.arena, text + start, (size_t)(end - start)));
		if (record != NULL)
			buffer_record(owned(record), false);
		else if (end > start)
			notice("warning: ignoring a damaged line at byte %jd of %s",
			       (intmax_t)start, path);
		keep_session();
		end_scope(outer);
	}
}

static void migrate_file(const char *path, line_parser *parse)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct stat info;
	char *text, *key;

	if (fd < 0 && errno == ENOENT)
		return;
	if (fd < 0 || fstat(fd, &info) < 0 ||
	    (text = mmap(NULL, (size_t)info.st_size + 1, PROT_READ, MAP_PRIVATE, fd, 0)) ==
		    MAP_FAILED)
		fail("cannot read the progress of earlier imports in %s: %s", path,
		     strerror(errno));
	key = format("%s %jd %jd", strrchr(path, '/') + 1, (intmax_t)info.st_size,
		     (intmax_t)info.st_mtime);
	if (json_object_get(load_records(MIGRATED_FILES), key) == NULL) {
		migrate_lines(path, text, info.st_size, parse);
		buffer_record(
			pack("{ss ss ss}", "scope", MIGRATED_FILES, "key", key, "value", ""),
			false);
		flush_records(false);
	}
	munmap(text, (size_t)info.st_size + 1);
	close(fd);
}

void migrate_records(void)
{
	const char *dir = credentials()->dir;

	if (dir == NULL)
		return;
	migrate_file(format("%s/import/led", dir), parse_tag_record);
	migrate_file(format("%s/import/applied", dir), parse_change_record);
}
