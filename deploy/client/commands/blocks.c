/* `packhouse block`: stops images by digest, and shows who has them. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/base/plain_text.h"

#define ADVISORY_MAX (16 << 20)

static const char *blocks_path(void)
{
	const char *owner = option("--owner");

	if ((owner != NULL) == (option("--site") != NULL))
		usage_error("give either --owner or --site");
	if (owner != NULL && strchr(owner, '/') != NULL)
		usage_error("--owner must be a user or an organization, not a package");
	return format("%s/policy/blocks", owner != NULL ? target_path(owner) : "admin");
}

static const char *scope_name(void)
{
	return or_else(option("--owner"), "the whole site");
}

/* Digests and tags are ASCII, so a file in an unknown 8-bit encoding is usable. */
static const char *read_advisory(const char *path)
{
	struct slice bytes, text;
	const char *why;
	char *ascii;

	if (equal(path, "-"))
		return read_input(path);
	if (plain_text_bytes(invocation.arena, path, ADVISORY_MAX, &bytes, &why) < 0)
		fail("cannot read the file %s: %s", path, why);
	if (plain_text(invocation.arena, bytes.data, bytes.len, &text, &why) == 0)
		return text.data;
	if (memchr(bytes.data, '\0', bytes.len) != NULL)
		fail("cannot read the file %s: %s", path, why);
	ascii = arena_strdup(invocation.arena, bytes.data);
	for (char *c = ascii; *c != '\0'; c++)
		if ((unsigned char)*c > 127)
			*c = '?';
	return ascii;
}

/* The operands and the file. The registry finds the digests and tags in them. */
static json_t *given_images(void)
{
	json_t *images = pack("[]");

	for (size_t i = 0; operand(i) != NULL; i++)
		json_array_append(images, pack("s", operand(i)));
	if (option("--file") != NULL)
		json_array_append(images, pack("s", read_advisory(option("--file"))));
	if (json_array_size(images) == 0)
		usage_error("give an IMAGE or --file");
	label_field("images", "the list");
	return images;
}

/* All pages of the preview as one. Tags are resolved once, by the first request. */
static json_t *fetch_preview(const char *path)
{
	const char *url = format("%s/preview", path);
	json_t *all = request("POST", url, pack("{sO}", "images", given_images())), *page = all;
	size_t pages = 0;

	while (string_at(page, "cursor") != NULL) {
		page = request("POST", url,
			       pack("{sO sO}", "images", member(all, "digests"), "cursor",
				    member(page, "cursor")));
		json_array_extend(member(all, "packages"), member(page, "packages"));
		if (json_is_false(member(page, "pulls_complete")))
			json_object_set(all, "pulls_complete", json_false());
		count_page(&pages);
	}
	json_object_del(all, "cursor");
	return all;
}

/* Joins one list of each package, and adds the package's name to its objects. */
static json_t *joined(const json_t *preview, const char *list)
{
	json_t *rows = pack("[]"), *package, *row;
	size_t i, k;

	json_array_foreach(member(preview, "packages"), i, package)
		json_array_foreach(member(package, list), k, row) {
			row = owned(json_copy(row));
			json_object_set(row, "package", member(package, "package"));
			json_array_append(rows, row);
		}
	return rows;
}

static size_t total(const json_t *preview, const char *count)
{
	json_t *package;
	size_t i, sum = 0;

	json_array_foreach(member(preview, "packages"), i, package)
		sum += (size_t)json_integer_value(member(package, count));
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

static const char *as_previous(const json_t *digest)
{
	return json_is_string(digest) ? as_short_digest(digest)
				      : "an earlier image, if one is not blocked";
}

static void print_section(const json_t *preview, const char *list, const char *count,
			  const char *heading, const struct column *columns)
{
	const json_t *rows = joined(preview, list);
	size_t all = total(preview, count);

	print_line("%s: %zu%s", heading, all,
		   all > json_array_size(rows) ? " (at most 100 of each package are shown)"
					       : "");
	if (all > 0)
		print_table(rows, columns);
}

static void print_preview(const json_t *preview)
{
	json_t *one;
	size_t i, running = 0;

	/* Not a table, which a narrow terminal would cut: the line may say "fixed in". */
	print_line("Digests: %zu", json_array_size(member(preview, "digests")));
	json_array_foreach(member(preview, "sources"), i, one)
		print_line("  %s%s from: %s", as_short_digest(member(one, "digest")),
			   string_at(one, "reason") != NULL ? " (already blocked)" : "",
			   text_at(one, "line"));
	print_section(preview, "images", "image_count", "Affected images",
		      COLUMNS(COLUMN("PACKAGE", "package"),
			      {"DIGEST", "digest", as_short_digest}, COLUMN("TAGS", "tags"),
			      {"STATE", "", as_state}));
	print_section(preview, "pullers", "puller_count",
		      format("Clients that pulled them since %s%s",
			     text_at(preview, "pulls_since"),
			     json_is_true(member(preview, "pulls_complete"))
				     ? ""
				     : " (the pull records have gaps)"),
		      COLUMNS(COLUMN("PACKAGE", "package"), {"ACCOUNT", "account", as_puller},
			      COLUMN("ADDRESS", "address"), COLUMN("PULLS", "pull_count"),
			      COLUMN("CHECKS", "check_count"), COLUMN("LAST", "last_at")));
	json_array_foreach(member(preview, "packages"), i, one) {
		const char *name = text_at(one, "package");

		running += json_array_size(member(one, "clusters"));
		if (json_array_size(member(one, "clusters")) > 0)
			print_line("Clusters that run them from %s: %s", name,
				   as_enumeration(member(one, "clusters")));
		if (json_array_size(member(one, "shared")) > 0)
			print_line("Not blocked with their index in %s, "
				   "because an older, unblocked index lists them: %s",
				   name, as_enumeration(member(one, "shared")));
		if (json_array_size(member(one, "irreversible")) > 0)
			print_line("These cached tags have no previous image, and are refused "
				   "until they move "
				   "(`packhouse tag release` ends a delay): %s",
				   as_enumeration(member(one, "irreversible")));
		if (json_array_size(member(one, "waiting_tags")) > 0)
			print_line("These delayed tags of %s are waiting for one of the "
				   "images, and skip it while it is blocked: %s",
				   name, as_enumeration(member(one, "waiting_tags")));
		if (json_is_false(member(one, "complete")))
			print_line("%s has more affected images than were examined.", name);
	}
	if (running == 0)
		print_line("No cluster has reported that it runs them.");
}

/* Warns about the entries that do not mean what the user may expect. */
static void warn_about_list(const json_t *preview)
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
		notice("packhouse: warning: SKIPPED %s, which is neither a complete digest "
		       "nor a tag stored for %s",
		       as_text(one), scope_name());
}

/* The end of a summary, so that it does not hide what was left out. */
static const char *skipped(const json_t *preview)
{
	size_t count = json_array_size(member(preview, "unresolved"));

	return count > 0 ? format(" (%s skipped)", counted(count, "unresolved reference")) : "";
}

static json_t *show_preview(const char *path)
{
	json_t *preview = fetch_preview(path), *line;
	size_t i;

	json_array_foreach(member(preview, "ignored"), i, line)
		notice("packhouse: warning: ignored a line without a digest: %s",
		       as_text(line));
	if (option("--json") == NULL)
		print_preview(preview);
	warn_about_list(preview);
	return preview;
}

void block_show(void)
{
	const json_t *preview = show_preview(blocks_path());

	if (option("--json") != NULL)
		print_json(preview);
}

/* The cached tags to return to their previous images, if the user wants that. */
static json_t *tags_to_revert(const json_t *preview)
{
	json_t *tags = pack("[]"), *offered = joined(preview, "revertible"), *one;
	const char *offer;
	size_t i;

	json_array_foreach(offered, i, one)
		json_array_append(tags, member(one, "tag"));
	if (json_array_size(tags) == 0 && option("--revert") != NULL)
		notice("--revert changes nothing, because no cached tag can return from "
		       "these images. "
		       "For a tag outside a cache, run `packhouse tag rollback`.");
	if (json_array_size(tags) > 0 && option("--json") == NULL)
		print_table(offered, COLUMNS(COLUMN("CACHED TAG", "tag"),
					     {"PREVIOUS IMAGE", "digest", as_previous}));
	if (json_array_size(tags) == 0 || option("--revert") != NULL)
		return tags;
	offer = format("These cached tags can return to their previous images: %s.",
		       as_enumeration(tags));
	if (is_dry_run() || option("--yes") != NULL || !isatty(STDIN_FILENO))
		notice("%s Add --revert to do that.", offer);
	else if (user_types_yes(format("%s Return them? Any other answer leaves them.", offer)))
		return tags;
	return pack("[]");
}

/* Returns the number of tags that could not be returned. */
static size_t report_effects(const json_t *result)
{
	json_t *one;
	size_t i, failed = 0;

	json_array_foreach(member(result, "reverted"), i, one) {
		if (string_at(one, "digest") != NULL)
			notice("%s now points to %s", text_at(one, "tag"),
			       text_at(one, "digest"));
		else
			notice("%s was not returned: it is immutable, has moved, "
			       "or has no earlier image that is not blocked",
			       text_at(one, "tag"));
		failed += string_at(one, "digest") == NULL;
	}
	json_array_foreach(member(result, "lagging"), i, one)
		notice("Gateways that read from the %s %s refuse the images only once it has "
		       "caught up.",
		       equal(string_at(one, "kind"), "site") ? "second site" : "standby",
		       or_else(string_at(one, "name"), "that is not connected"));
	notice("A node that has an image can still start it without asking the registry, "
	       "and a mirror's client can fall back to upstream.");
	return failed;
}

void block_add(void)
{
	const char *path = blocks_path();
	json_t *preview = show_preview(path), *result;
	const char *digests = counted(json_array_size(member(preview, "digests")), "digest");
	json_t *body = pack("{sO ss sO}", "images", member(preview, "digests"), "reason",
			    or_else(option("--reason"), ""), "revert", tags_to_revert(preview));
	size_t failed;

	for (const char *c = text_at(body, "reason"); *c != '\0'; c++)
		if ((unsigned char)*c > 127) {
			notice("packhouse: warning: clients see a question mark for each "
			       "character of the reason that is not ASCII");
			break;
		}
	rehearse("POST", path, body);
	confirm(preview, "This blocks %s for %s%s, which stops %s now.", digests, scope_name(),
		skipped(preview), counted(total(preview, "image_count"), "stored image"));
	result = request("POST", path, body);
	json_object_update_missing(preview, result);
	show_result(preview, "blocked %s for %s%s", digests, scope_name(), skipped(preview));
	failed = report_effects(result);
	if (failed > 0)
		fail("the blocks are in force, but %s could not be returned",
		     counted(failed, "tag"));
}

void block_list(void)
{
	show_list(get_all(blocks_path()),
		  COLUMNS(COLUMN("DIGEST", "digest"), COLUMN("CREATED", "created_at"),
			  COLUMN("BY", "created_by"), COLUMN("REASON", "reason")));
}

/* The digests that have a block to lift. Skipping the others lets an interrupted run resume. */
static json_t *listed_digests(const json_t *preview)
{
	json_t *digests = pack("[]"), *seen = pack("{}"), *one;
	size_t i;

	json_array_foreach(member(preview, "sources"), i, one) {
		const char *digest = text_at(one, "digest");

		if (json_object_get(seen, digest) != NULL)
			continue;
		json_object_set(seen, digest, json_true());
		if (string_at(one, "reason") != NULL)
			json_array_append(digests, member(one, "digest"));
		else
			notice("packhouse: skipping %s, which is not in the list of blocks",
			       digest);
	}
	if (json_array_size(digests) == 0)
		fail("nothing was lifted, because %s has no block of these digests; an owner "
		     "and the site each have their own list",
		     scope_name());
	return digests;
}

void block_lift(void)
{
	const char *path = blocks_path();
	json_t *preview = fetch_preview(path), *digests, *digest;
	size_t i;

	warn_about_list(preview);
	digests = listed_digests(preview);
	json_array_foreach(digests, i, digest)
		rehearse("DELETE", format("%s/%s", path, as_text(digest)), NULL);
	confirm(preview, "This lifts the blocks of %s for %s. The list covers %s.",
		counted(json_array_size(digests), "digest"), scope_name(),
		counted(total(preview, "image_count"), "stored image"));
	json_array_foreach(digests, i, digest) {
		set_error_context(as_text(digest));
		request("DELETE", format("%s/%s", path, as_text(digest)), NULL);
		report_deletion(format("lifted the block of %s", as_text(digest)));
	}
	if (option("--json") != NULL)
		print_json(pack("{sO}", "digests", digests));
}
