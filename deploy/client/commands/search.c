/* `packhouse search`. */
#include "deploy/client/commands/parts.h"
#include "deploy/client/credentials.h"
#include "deploy/client/handlers.h"
#include "deploy/client/http.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int SEARCH_MAX = 100;

static const char *as_package_name(const json_t *package)
{
	return format("%s/%s", text_at(package, "owner.login"), text_at(package, "name"));
}

/* Prints a table unless it is empty, after a blank line if *rows have been printed. */
static void print_section(const json_t *list, const struct column *columns, size_t *rows)
{
	if (json_array_size(list) == 0)
		return;
	if (*rows > 0)
		print_line("%s", "");
	print_table(list, columns);
	*rows += json_array_size(list);
}

void command_search(void)
{
	const char *text = operand(0) ?: "", *path;
	json_t *found = NULL, *packages = pack("[]");
	size_t pages = 0, rows = 0;

	for (size_t i = 1; operand(i) != NULL; i++)
		text = format("%s %s", text, operand(i));
	credentials_allow_anonymous();
	if (credentials()->is_anonymous)
		notice("You are not logged in, so only public packages are searched.");
	hint_at_package_token();
	label_field("q", "TEXT");
	path = with_query(format("search?per_page=%d", SEARCH_MAX), "q", text);
	while (path != NULL && json_array_size(packages) < SEARCH_MAX) {
		struct response r = http_send("GET", path, NULL, NULL);
		json_t *page = http_result(&r);

		count_page(&pages);
		found = found ?: page;
		json_array_extend(packages, member(page, "packages"));
		path = r.next_page;
	}
	json_object_set(found, "packages", packages);
	if (member(found, "images") == NULL)
		notice("This registry is too old to search by tag or commit.");
	if (path != NULL || json_is_true(member(found, "more_images")))
		notice("There are more results. Add an owner or a name, as in acme/web.");
	if (option("--json") != NULL) {
		print_json(found);
		return;
	}
	print_section(member(found, "images"),
		      COLUMNS(COLUMN("IMAGE", "reference"), COLUMN("MATCH", "matched"),
			      {"DIGEST", "digest", as_short_digest},
			      COLUMN("PUSHED", "created_at"),
			      status_column("STATUS", member(found, "images"), "status")),
		      &rows);
	print_section(member(found, "deleted_images"),
		      COLUMNS(COLUMN("DELETED IMAGE", "reference"), COLUMN("FORMER TAG", "tag"),
			      COLUMN("PUSHED", "created_at")),
		      &rows);
	print_section(packages,
		      COLUMNS({"PACKAGE", "", as_package_name},
			      COLUMN("VISIBILITY", "visibility"),
			      COLUMN("UPDATED", "updated_at")),
		      &rows);
	print_section(member(found, "accounts"), COLUMNS(COLUMN("ACCOUNT", "login")), &rows);
	if (rows == 0)
		notice("Nothing that you can read matches \"%s\". To find part of a tag, use "
		       "`packhouse tag list OWNER/NAME --search TEXT`.",
		       text);
}
