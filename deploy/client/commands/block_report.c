/* Prints the registry's responses to `packhouse block`: the list, and the affected images. */
#include "deploy/client/commands/block_report.h"

#include "deploy/client/output.h"

json_t *block_rows(const json_t *parents, const char *list, const char *key)
{
	json_t *rows = pack("[]"), *parent, *row;
	size_t i, k;

	json_array_foreach(parents, i, parent)
		json_array_foreach(member(parent, list), k, row) {
			row = owned(json_copy(row));
			json_object_set(row, key, member(parent, key));
			json_array_append(rows, row);
		}
	return rows;
}

size_t block_total(const json_t *parents, const char *count)
{
	json_t *parent;
	size_t i, sum = 0;

	json_array_foreach(parents, i, parent)
		sum += (size_t)json_integer_value(member(parent, count));
	return sum;
}

static const char *as_puller(const json_t *account)
{
	return or_else(json_string_value(account), "(anonymous)");
}

static const char *as_state(const json_t *image)
{
	const char *block = string_at(image, "block");

	if (!json_is_true(member(image, "deleted")))
		return or_else(block, "not blocked");
	return block != NULL ? format("deleted, %s", block) : "deleted";
}

#define PULLER_COLUMNS                                                          \
	{"ACCOUNT", "account", as_puller}, COLUMN("ADDRESS", "address"),        \
		COLUMN("PULLS", "pull_count"), COLUMN("CHECKS", "check_count"), \
		COLUMN("LAST", "last_at")

static void print_section(const char *heading, const json_t *rows, size_t all,
			  const struct column *columns)
{
	print_line("%s: %zu%s", heading, all,
		   all > json_array_size(rows)
			   ? format(" (%zu are shown)", json_array_size(rows))
			   : "");
	if (all > 0)
		print_table(rows, columns);
}

/* The heading of a list of pullers, with the period that the records cover. */
static const char *pullers_heading(const json_t *preview)
{
	return format("Clients that pulled them from %s to %s%s",
		      text_at(preview, "pulls_since"),
		      or_else(string_at(preview, "pulls_until"), "a few seconds ago"),
		      json_is_true(member(preview, "pulls_complete"))
			      ? ""
			      : " (the pull records have gaps)");
}

/* Prints the `packages` or the `copies` of a preview. */
static void print_packages(const json_t *preview, const char *list, const char *heading)
{
	const json_t *packages = member(preview, list);
	json_t *one;
	size_t i, running = 0;

	print_section(heading, block_rows(packages, "images", "package"),
		      block_total(packages, "image_count"),
		      COLUMNS(COLUMN("PACKAGE", "package"),
			      {"DIGEST", "digest", as_short_digest}, COLUMN("TAGS", "tags"),
			      COLUMN("PLATFORMS", "platforms"), {"STATE", "", as_state}));
	print_section(pullers_heading(preview), block_rows(packages, "pullers", "package"),
		      block_total(packages, "puller_count"),
		      COLUMNS(COLUMN("PACKAGE", "package"), PULLER_COLUMNS));
	json_array_foreach(packages, i, one) {
		const char *name = text_at(one, "package");

		running += json_array_size(member(one, "clusters"));
		if (json_array_size(member(one, "clusters")) > 0)
			print_line("Clusters that run them from %s: %s", name,
				   as_enumeration(member(one, "clusters")));
		if (json_array_size(member(one, "shared")) > 0)
			print_line("Not blocked with their index in %s, "
				   "because an unblocked index that was stored before the "
				   "block lists them: %s",
				   name, as_enumeration(member(one, "shared")));
		if (json_array_size(member(one, "irreversible")) > 0)
			print_line("These cached tags have no earlier image to return to, "
				   "and are refused until they move (if the cache has a "
				   "delay, `packhouse tag release` ends it): %s",
				   as_enumeration(member(one, "irreversible")));
		if (json_array_size(member(one, "waiting_tags")) > 0)
			print_line("Upstream has moved these tags of %s to one of the "
				   "images, which the cache skips while it is blocked: %s",
				   name, as_enumeration(member(one, "waiting_tags")));
		if (json_is_false(member(one, "complete")))
			print_line("%s has more affected images than were examined.", name);
	}
	if (running == 0)
		print_line("No cluster has reported that it runs them.");
}

static void print_sources(const json_t *list)
{
	json_t *one;
	size_t i;

	/* Not a table, which a narrow terminal would cut: the line may say "fixed in". */
	print_line("Digests: %zu", json_array_size(member(list, "digests")));
	json_array_foreach(member(list, "sources"), i, one)
		print_line("  %s%s from: %s", as_short_digest(member(one, "digest")),
			   string_at(one, "reason") != NULL ? " (already blocked)" : "",
			   text_at(one, "line"));
}

static const char *as_candidate(const json_t *candidate)
{
	const char *since = string_at(candidate, "since"),
		   *until = string_at(candidate, "until");

	return format("%s%s%s%s", text_at(candidate, "state"),
		      since != NULL ? format(", since %s", since) : "",
		      until != NULL ? format(", until %s", until) : "",
		      json_is_true(member(candidate, "blocked")) ? ", blocked" : "");
}

void block_print_ambiguous(const json_t *list)
{
	json_t *tag, *one;
	size_t i, k;

	json_array_foreach(member(list, "ambiguous"), i, tag) {
		const json_t *candidates = member(tag, "candidates");

		print_line("%s is ambiguous. It can mean:", text_at(tag, "tag"));
		json_array_foreach(candidates, k, one)
			print_line("  %s (%s)", text_at(one, "digest"), as_candidate(one));
		print_section("Clients that pulled them",
			      block_rows(candidates, "pullers", "digest"),
			      block_total(candidates, "puller_count"),
			      COLUMNS({"DIGEST", "digest", as_short_digest}, PULLER_COLUMNS));
	}
}

void block_print_impact(const json_t *preview)
{
	if (option("--json") != NULL || json_array_size(member(preview, "digests")) == 0)
		return;
	print_packages(preview, "packages", "Affected images");
	if (json_array_size(member(preview, "copies")) > 0)
		print_packages(
			preview, "copies",
			"Copies of the indexes' platforms, which this list does not stop");
}

void block_warn_about_list(const json_t *preview)
{
	json_t *one;
	size_t i;

	json_array_foreach(member(preview, "sources"), i, one) {
		if (string_at(one, "returned_to") != NULL)
			notice("packhouse: warning: %s stands for the blocked image %s, from "
			       "which the tag has returned. "
			       "To name its current image, give the digest %s",
			       text_at(one, "line"), text_at(one, "digest"),
			       text_at(one, "returned_to"));
		if (string_at(one, "moved_from") != NULL)
			notice("packhouse: warning: %s has moved from the blocked image %s "
			       "to %s, which may be the fix",
			       text_at(one, "line"), text_at(one, "moved_from"),
			       text_at(one, "digest"));
	}
	json_array_foreach(member(preview, "unresolved"), i, one)
		notice("packhouse: warning: SKIPPED %s; if you mean it, give a "
		       "complete digest, or a line with only the OWNER/NAME:TAG "
		       "of an image in %s",
		       as_text(one), or_else(option("--owner"), "this registry"));
}

void block_print_list(const json_t *list)
{
	json_t *line;
	size_t i;

	json_array_foreach(member(list, "ignored"), i, line)
		notice("packhouse: warning: ignored a line without a digest: %s",
		       as_text(line));
	if (option("--json") == NULL) {
		print_sources(list);
		block_print_ambiguous(list);
	}
	block_warn_about_list(list);
}
