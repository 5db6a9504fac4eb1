/* `packhouse compare`: what changes from one version to another. */
#include <string.h>
#include <strings.h>

#include "deploy/client/compare/configuration.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int DEFAULT_ROWS = 50;
#define NO_COMMON_PLATFORM "the versions have no platform in common"

struct compared {
	const char *paths[2];	  /* of the versions of each package */
	const char *base_package; /* NULL: the same package */
	const char *names[2];	  /* as the user wrote them, the base first */
	const char *ids[2];
	int index_count;
};

struct phrase {
	const char *key, *text;
};

static const struct phrase verdicts[] = {
	{"better", "fixes vulnerabilities, and introduces none"},
	{"same", "has the same known vulnerabilities"},
	{"mixed", "fixes some vulnerabilities, but introduces others"},
	{"worse", "introduces vulnerabilities"},
	{"incomplete", "could be compared only in part, so it may have new vulnerabilities"},
	{"unknown", "may have new vulnerabilities: the scan results could not be compared"},
	{NULL, NULL}};

static const struct phrase gaps[] = {
	{"waiting", "has not been scanned yet"},
	{"failed", "could not be scanned"},
	{"off", "was not scanned, because no scanner is registered"},
	{"unsupported", "is not an image"},
	{"partial", "was only partly scanned; see `packhouse image report`"},
	{"stale", "was checked with an outdated vulnerability database"},
	{"no_components", "has no component that the scanner recognizes"},
	{"older_database", "was checked with an older database than the other version"},
	{"platforms", "has platforms that the other version lacks:"},
	{"hidden", "has a report that only members may read"},
	{NULL, NULL}};

static const char *phrase_for(const struct phrase *table, const char *key)
{
	while (table->key != NULL && !equal(table->key, key))
		table++;
	return or_else(table->text, key);
}

static struct compared read_operands(void)
{
	const char *packages[2] = {operand(0), operand(0)};
	struct compared c = {.names = {operand(1), operand(2)}};

	if (strchr(operand(2), '/') != NULL) {
		packages[1] = operand(2);
		if ((c.names[1] = split_version(&packages[1])) == NULL)
			usage_error("%s: expected OWNER/NAME:VERSION", operand(2));
	}
	if (strcasecmp(without_host(packages[0]), without_host(packages[1])) != 0)
		c.base_package = without_host(packages[0]);
	for (int i = 0; i < 2; i++) {
		const json_t *version = find_version(packages[i], c.names[i], false);

		if (c.base_package != NULL)
			c.names[i] =
				format("%s%c%s", packages[i],
				       strchr(c.names[i], ':') != NULL ? '@' : ':', c.names[i]);
		c.paths[i] = format("%s/versions", package_path(packages[i]));
		c.ids[i] = text_at(version, "id");
		c.index_count += equal(string_at(version, "kind"), "index");
	}
	return c;
}

static const char *resource_path(const struct compared *c, const char *resource)
{
	return with_query(format("%s/%s/%s?base=%s", c->paths[1], encoded(c->ids[1]), resource,
				 encoded(c->ids[0])),
			  "base_package", c->base_package);
}

/*
 * Replaces the versions with their images for --platform, or else for the first platform that
 * differs. Returns the platform, or NULL if they have none in common.
 */
static const char *select_platform(struct compared *c, const json_t *images)
{
	const char *wanted = option("--platform");
	const json_t *pair, *chosen = NULL;
	json_t *names = pack("[]");
	size_t i;

	json_array_foreach(images, i, pair) {
		json_array_append(names, member(pair, "platform"));
		if (chosen == NULL &&
		    (wanted != NULL
			     ? equal(wanted, string_at(pair, "platform"))
			     : !json_equal(member(pair, "base_id"), member(pair, "head_id"))))
			chosen = pair;
	}
	if (wanted != NULL && chosen == NULL)
		fail("%s is not a platform of both versions; they have in common: %s", wanted,
		     i > 0 ? as_enumeration(names) : "none");
	if (chosen == NULL && (chosen = json_array_get(images, 0)) == NULL)
		return NULL;
	c->ids[0] = text_at(chosen, "base_id");
	c->ids[1] = text_at(chosen, "head_id");
	return text_at(chosen, "platform");
}

static json_t *get_contents(const struct compared *c, int side)
{
	return get(format("%s/%s/contents?include=version", c->paths[side],
			  encoded(c->ids[side])));
}

/* `given` has the versions that the user named, and `c` their images for `platform`. */
static json_t *compare_configurations(const struct compared *given, const struct compared *c,
				      const char *platform)
{
	json_t *items = pack("[]"),
	       *result = pack("{ss? sO}", "platform", platform, "items", items);

	if (platform == NULL && c->index_count > 0)
		json_object_set(result, "error", pack("s", NO_COMMON_PLATFORM));
	else
		add_configuration_changes(items, get_contents(c, 0), get_contents(c, 1));
	if (c->index_count == 2)
		add_configuration_changes(items, get_contents(given, 0),
					  get_contents(given, 1));
	return result;
}

/* Returns the last line of the stream with the changes in `items`, or an object with `error`.
 */
static json_t *compare_files(const struct compared *c)
{
	json_t *items = pack("[]"), *line = NULL;
	struct response r;

	http_wait_while_receiving();
	r = http_send("GET", resource_path(c, "file-changes"), NULL, NULL);
	http_check(&r);
	for (const char *at = r.body.data, *end; (end = strchr(at, '\n')) != NULL;
	     at = end + 1) {
		line = parse_json(arena_memdup(invocation.arena, at, (size_t)(end - at)),
				  "the response");
		if (member(line, "path") != NULL)
			json_array_append(items, line);
	}
	if (equal(string_at(line, "type"), "error"))
		return pack("{s:s}", "error",
			    format("%s: %s", as_short_digest(member(line, "layer")),
				   text_at(line, "message")));
	if (!equal(string_at(line, "type"), "end"))
		return pack("{s:s}", "error", "the response is incomplete");
	json_object_del(line, "type");
	json_object_set(line, "items", items);
	return line;
}

static const char *as_file_details(const json_t *change)
{
	const json_t *before = member(change, "before"), *after = member(change, "after");
	const char *texts[2];

	for (int i = 0; i < 2; i++) {
		const json_t *file = i == 0 ? before : after;

		texts[i] = !json_is_object(file)
				   ? NULL
				   : format("%04o %s:%s %s",
					    (unsigned)json_integer_value(member(file, "mode")),
					    text_at(file, "uid"), text_at(file, "gid"),
					    equal(string_at(file, "type"), "file")
						    ? as_size(member(file, "size"))
						    : or_else(string_at(file, "link"),
							      text_at(file, "type")));
	}
	if (texts[0] == NULL || texts[1] == NULL || equal(texts[0], texts[1]))
		return or_else(texts[1], or_else(texts[0], ""));
	return format("%s -> %s", texts[0], texts[1]);
}

static size_t number_at(const json_t *json, const char *path)
{
	return (size_t)json_integer_value(member(json, path));
}

/* Replaces each truncated list of the item with a text that ends with "and N more". */
static json_t *mark_truncated_lists(json_t *item)
{
	static const char *const lists[][2] = {{"components", "component_count"},
					       {"platforms", "platform_count"},
					       {"before", "before_count"},
					       {"after", "after_count"}};

	for (size_t i = 0; i < countof(lists); i++) {
		const json_t *list = member(item, lists[i][0]);
		size_t shown = json_array_size(list), total = number_at(item, lists[i][1]);

		if (total > shown)
			json_object_set_new(
				item, lists[i][0],
				json_sprintf("%s and %zu more", as_text(list), total - shown));
	}
	return item;
}

static void print_section(const char *title, const json_t *section, size_t total,
			  const struct column *columns)
{
	const json_t *limit = option_count("--limit", 1), *items = member(section, "items");
	size_t most = limit != NULL ? (size_t)json_integer_value(limit) : DEFAULT_ROWS;
	json_t *rows = pack("[]");

	print_line("%s", "");
	print_line("%s: %zu", title, total);
	for (size_t i = 0; i < most && i < json_array_size(items); i++)
		json_array_append(rows, mark_truncated_lists(json_array_get(items, i)));
	if (json_array_size(rows) > 0)
		print_table(rows, columns);
	if (total > json_array_size(rows))
		print_line("and %zu more%s", total - json_array_size(rows),
			   most < json_array_size(items) ? "; raise --limit to see them" : "");
}

static void print_scan_results(const struct compared *c, const json_t *result)
{
	const json_t *gap, *found = member(result, "vulnerabilities");
	const struct column *columns =
		COLUMNS(COLUMN("ID", "id"), COLUMN("SEVERITY", "severity"),
			COLUMN("COMPONENTS", "components"), COLUMN("PLATFORMS", "platforms"));
	bool complete = json_array_size(member(result, "gaps")) == 0;
	size_t i;

	print_line("Compared with %s, %s %s.", c->names[0], c->names[1],
		   phrase_for(verdicts, text_at(result, "verdict")));
	if (equal(string_at(result, "policy"), "refused"))
		print_line("A pull policy refuses %s.", c->names[1]);
	json_array_foreach(member(result, "gaps"), i, gap)
		print_line("Not compared: %s %s%s%s",
			   c->names[equal(text_at(gap, "side"), "head")],
			   phrase_for(gaps, text_at(gap, "code")),
			   json_array_size(member(gap, "platforms")) > 0 ? " " : "",
			   as_enumeration(member(gap, "platforms")));
	if (!json_is_object(found))
		return;
	print_section("Vulnerabilities introduced", member(found, "introduced"),
		      number_at(found, "introduced.total"), columns);
	print_section(complete ? "Vulnerabilities fixed" : "Vulnerabilities no longer reported",
		      member(found, "fixed"), number_at(found, "fixed.total"), columns);
	print_line("%s", "");
	print_line("Vulnerabilities in both: %zu (%zu critical, %zu high)",
		   number_at(found, "remaining.total"),
		   number_at(found, "remaining.counts.critical"),
		   number_at(found, "remaining.counts.high"));
	print_section("Components changed", member(result, "components"),
		      number_at(result, "components.total"),
		      COLUMNS(COLUMN("CHANGE", "change"), COLUMN("NAME", "name"),
			      COLUMN("BEFORE", "before"), COLUMN("AFTER", "after"),
			      COLUMN("PLATFORMS", "platforms")));
}

static const char *as_setting(const json_t *value)
{
	return json_is_array(value) ? as_json(value) : as_text(value);
}

static void print_configuration(const json_t *configuration, const char *platform)
{
	size_t total = json_array_size(member(configuration, "items"));

	if (member(configuration, "error") != NULL) {
		print_line("%s", "");
		print_line("Configuration of the images not compared: %s",
			   text_at(configuration, "error"));
		if (total == 0)
			return;
	}
	print_section(platform != NULL ? format("Configuration changed on %s", platform)
				       : "Configuration changed",
		      configuration, total,
		      COLUMNS(COLUMN("CHANGE", "change"), COLUMN("SECTION", "section"),
			      COLUMN("NAME", "name"), {"BEFORE", "before", as_setting},
			      {"AFTER", "after", as_setting}));
}

static void print_files(const json_t *files, const char *platform, size_t platforms)
{
	if (member(files, "error") != NULL) {
		print_line("%s", "");
		print_line("Files not compared: %s", text_at(files, "error"));
		return;
	}
	print_section(platform != NULL ? format("Files changed on %s", platform)
				       : "Files changed",
		      files,
		      number_at(files, "added") + number_at(files, "removed") +
			      number_at(files, "changed"),
		      COLUMNS(COLUMN("CHANGE", "type"), COLUMN("PATH", "path"),
			      {"DETAILS", "", as_file_details}));
	if (platforms > 1)
		print_line("Use --platform to compare the configuration and files "
			   "of another platform.");
}

void compare_versions(void)
{
	struct compared given = read_operands(), c = given;
	json_t *result = get(resource_path(&c, "comparison")), *files;
	const char *platform = select_platform(&c, member(result, "images"));

	option_count("--limit", 1); /* fails before the layers are read */
	if (option("--platform") != NULL)
		result = get(resource_path(&c, "comparison"));
	json_object_set(result, "configuration", compare_configurations(&given, &c, platform));
	if (option("--json") == NULL) {
		print_scan_results(&c, result);
		print_configuration(member(result, "configuration"),
				    c.index_count > 0 ? platform : NULL);
	}
	if (option("--no-files") != NULL)
		files = pack("{s:s}", "error", "--no-files was given");
	else if (platform == NULL && c.index_count > 0)
		files = pack("{s:s}", "error", NO_COMMON_PLATFORM);
	else
		files = compare_files(&c);
	json_object_set_new(files, "platform", json_pack("s?", platform));
	json_object_set(result, "files", files);
	if (option("--json") != NULL)
		show_result(result, "%s", "");
	else
		print_files(files, c.index_count > 0 ? platform : NULL,
			    json_array_size(member(result, "images")));
}
