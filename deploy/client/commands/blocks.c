/* `packhouse block`: stops images by digest, and shows who has them. */
#include <string.h>
#include <unistd.h>

#include "deploy/client/commands/block_report.h"
#include "deploy/client/effect.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"
#include "proto/base/plain_text.h"

constexpr int ADVISORY_MAX = 16 << 20;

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

static json_t *given_operands(void)
{
	json_t *images = pack("[]");

	for (size_t i = 0; operand(i) != NULL; i++)
		json_array_append(images, pack("s", operand(i)));
	return images;
}

/* The operands and the file. The registry finds the digests and tags in them. */
static json_t *given_images(void)
{
	json_t *images = given_operands();

	if (option("--file") != NULL)
		json_array_append(images, pack("s", read_advisory(option("--file"))));
	if (json_array_size(images) == 0)
		usage_error("give an IMAGE or --file");
	label_field("images", "the list");
	return images;
}

static json_t *first_page(const char *path, const json_t *images)
{
	return request("POST", format("%s/preview", path), pack("{sO}", "images", images));
}

/* All pages of the preview as one. Tags are resolved once, by the first request. */
static json_t *fetch_preview(const char *path, const json_t *images)
{
	json_t *all = first_page(path, images), *page = all;
	size_t pages = 0;

	while (string_at(page, "cursor") != NULL) {
		notice("Found %s so far; at least %s more to examine.",
		       counted(json_array_size(member(all, "packages")), "affected package"),
		       text_at(page, "remaining"));
		page = request("POST", format("%s/preview", path),
			       pack("{sO sO}", "images", member(all, "digests"), "cursor",
				    member(page, "cursor")));
		json_array_extend(member(all, "packages"), member(page, "packages"));
		json_array_extend(member(all, "copies"), member(page, "copies"));
		if (json_is_false(member(page, "pulls_complete")))
			json_object_set(all, "pulls_complete", json_false());
		count_page(&pages);
	}
	json_object_del(all, "cursor");
	json_object_del(all, "remaining");
	return all;
}

/* The end of a summary, so that it does not hide what was left out. */
static const char *skipped(const json_t *list)
{
	size_t unresolved = json_array_size(member(list, "unresolved"));
	size_t ambiguous = json_array_size(member(list, "ambiguous"));

	return format(
		"%s%s",
		unresolved > 0
			? format(" (%s skipped)", counted(unresolved, "unresolved reference"))
			: "",
		ambiguous > 0 ? format(" (%s skipped)", counted(ambiguous, "ambiguous tag"))
			      : "");
}

static json_t *unused_entries(const json_t *list)
{
	json_t *entries = pack("[]");

	json_array_extend(entries, member(list, "unresolved"));
	json_array_extend(entries, member(list, "ignored"));
	return entries;
}

/* The unused entries that are not from the file. An advisory may name images that are not here.
 */
static json_t *unused_operands(const json_t *list)
{
	json_t *entries = unused_entries(list), *operands = given_operands();
	struct response r;

	if (option("--file") == NULL || json_array_size(entries) == 0)
		return entries;
	if (json_array_size(operands) == 0)
		return operands;
	r = http_send("POST", format("%s/preview", blocks_path()),
		      as_json(pack("{sO}", "images", operands)), NULL);
	return r.status == 422 ? operands : unused_entries(http_result(&r));
}

/* Why the command must fail although it has handled the rest of the list, or NULL. */
static const char *list_failure(const json_t *list)
{
	json_t *entries = pack("[]"), *one;
	size_t i;

	json_array_foreach(member(list, "ambiguous"), i, one)
		json_array_append(entries, member(one, "tag"));
	if (json_array_size(entries) > 0)
		return format(
			"skipped %s, because a tag that has moved can mean several images; "
			"give the digest of the one that you mean",
			as_enumeration(entries));
	entries = unused_operands(list);
	if (json_array_size(entries) > 0)
		return format("skipped %s, because an argument must be a complete "
			      "digest or the OWNER/NAME:TAG of a stored image; check "
			      "its spelling",
			      as_enumeration(entries));
	return NULL;
}

static void fail_if_skipped(const json_t *list)
{
	const char *failure = list_failure(list);

	if (failure != NULL)
		fail("%s", failure);
}

/* Fails for skipped entries, unless the command has other digests to act on. */
static void stop_if_skipped(const json_t *list)
{
	const bool goes_on = json_array_size(member(list, "digests")) > 0 && !is_dry_run();
	const char *failure = goes_on ? NULL : list_failure(list);

	if (failure == NULL)
		return;
	if (option("--json") != NULL)
		print_json(list);
	fail("%s", failure);
}

static json_t *show_preview(const char *path, const json_t *images)
{
	json_t *preview = fetch_preview(path, images);

	block_print_list(preview);
	block_print_impact(preview);
	return preview;
}

/* The digests of the platforms' copies that have no block. */
static json_t *copy_digests(const json_t *preview)
{
	json_t *digests = pack("[]"), *seen = pack("{}"), *package, *digest;
	size_t i, k;

	json_array_foreach(member(preview, "copies"), i, package)
		json_array_foreach(member(package, "digests"), k, digest)
			if (json_object_get(seen, as_text(digest)) == NULL) {
				json_object_set(seen, as_text(digest), json_true());
				json_array_append(digests, digest);
			}
	return digests;
}

/* Prints the command that blocks the copies. It has no --yes, so it shows its effect first. */
static void suggest_blocking_copies(const json_t *preview)
{
	const json_t *digests = copy_digests(preview);
	const char *owner = option("--owner");
	char *words = format("%s", as_text(digests));

	for (char *comma = strchr(words, ','); comma != NULL; comma = strchr(comma, ','))
		*comma = ' ';
	if (json_array_size(digests) > 0)
		notice("Copies of the platforms can still be pulled. To block them too, run: "
		       "packhouse block add %s --reason TEXT %s",
		       owner != NULL ? format("--owner %s", owner) : "--site", words);
}

void block_show(void)
{
	const json_t *preview = show_preview(blocks_path(), given_images());

	if (option("--json") != NULL)
		print_json(preview);
	suggest_blocking_copies(preview);
	fail_if_skipped(preview);
}

static bool may_ask(void)
{
	return !is_dry_run() && option("--yes") == NULL && isatty(STDIN_FILENO);
}

static const char *as_previous(const json_t *digest)
{
	return json_is_string(digest) ? as_short_digest(digest)
				      : "an earlier image, if one is usable";
}

/* The cached tags to return to their previous images, if the user wants that. */
static json_t *tags_to_revert(const json_t *preview)
{
	json_t *tags = pack("[]"), *one;
	const json_t *offered =
		block_rows(member(preview, "packages"), "revertible", "package");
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
	if (!may_ask())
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
			notice("%s was not returned: it is immutable or has moved, or "
			       "its earlier images are blocked or were withdrawn "
			       "upstream",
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

static json_t *addition(const json_t *images, const json_t *revert)
{
	return pack("{sO ss sO}", "images", images, "reason", or_else(option("--reason"), ""),
		    "revert", revert);
}

static const char *summary(const json_t *list)
{
	return format("%s for %s%s",
		      counted(json_array_size(member(list, "digests")), "digest"), scope_name(),
		      skipped(list));
}

/* Blocks the digests that the user has seen and confirmed. Returns the preview and the result.
 */
static json_t *add_after_preview(const char *path, json_t *images)
{
	json_t *preview = show_preview(path, images), *copies = copy_digests(preview), *body;

	if (json_array_size(copies) > 0 && may_ask() &&
	    user_types_yes(
		    "Add the copies' digests to the list? Any other answer leaves them.")) {
		json_array_extend(images, copies);
		preview = show_preview(path, images);
	}
	if (json_array_size(member(preview, "digests")) == 0)
		stop_if_skipped(preview);
	body = addition(member(preview, "digests"), tags_to_revert(preview));
	rehearse("POST", path, body);
	if (is_dry_run())
		suggest_blocking_copies(preview);
	stop_if_skipped(preview);
	confirm(preview, "This blocks %s, which stops %s now.", summary(preview),
		counted(block_total(member(preview, "packages"), "image_count"),
			"stored image"));
	json_object_update_missing(preview, request("POST", path, body));
	if (option("--json") == NULL)
		print_line("blocked %s", summary(preview));
	return preview;
}

/* Blocks the list at once, and then looks for its effects. Returns the result and the preview.
 */
static json_t *add_before_preview(const char *path, const json_t *images)
{
	struct response r =
		http_send("POST", path, as_json(addition(images, pack("[]"))), NULL);
	json_t *result, *tags;

	/* If the list has only ambiguous tags, the preview has their pullers. */
	if (r.status == 422) {
		result = first_page(path, images);
		if (option("--json") == NULL)
			block_print_ambiguous(result);
		stop_if_skipped(result);
	}
	result = http_result(&r);
	record_change(format("blocked %s", summary(result)));
	block_print_list(result);
	if (option("--json") == NULL)
		print_line("blocked %s", summary(result));
	json_object_update_missing(result, fetch_preview(path, member(result, "digests")));
	block_print_impact(result);
	tags = tags_to_revert(result);
	if (json_array_size(tags) > 0)
		json_object_set(
			result, "reverted",
			member(request("POST", path, addition(member(result, "digests"), tags)),
			       "reverted"));
	return result;
}

void block_add(void)
{
	const char *path = blocks_path();
	json_t *images = given_images(), *result;
	size_t failed;

	for (const char *c = or_else(option("--reason"), ""); *c != '\0'; c++)
		if ((unsigned char)*c > 127) {
			notice("packhouse: warning: clients see a question mark for each "
			       "character of the reason that is not ASCII");
			break;
		}
	result = option("--yes") != NULL && !is_dry_run() ? add_before_preview(path, images)
							  : add_after_preview(path, images);
	if (option("--json") != NULL)
		print_json(result);
	failed = report_effects(result);
	suggest_blocking_copies(result);
	if (failed > 0)
		fail("the blocks are in force, but %s could not be returned",
		     counted(failed, "tag"));
	fail_if_skipped(result);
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
	/* The first page resolves the list. The others would only complete a count. */
	json_t *preview = first_page(path, given_images()), *digests, *digest;
	struct change *changes;
	size_t i;

	if (option("--json") == NULL)
		block_print_ambiguous(preview);
	block_warn_about_list(preview);
	stop_if_skipped(preview);
	digests = listed_digests(preview);
	changes = arena_alloc(invocation.arena, json_array_size(digests) * sizeof(*changes));
	json_array_foreach(digests, i, digest)
		changes[i] = (struct change){"DELETE", format("%s/%s", path, as_text(digest)),
					     NULL, as_text(digest)};
	confirm_effect(changes, json_array_size(digests), ASK_ALWAYS, preview,
		       format("This lifts the blocks of %s for %s.",
			      counted(json_array_size(digests), "digest"), scope_name()));
	json_array_foreach(digests, i, digest) {
		set_error_context(as_text(digest));
		request("DELETE", changes[i].path, NULL);
		report_deletion(format("lifted the block of %s", as_text(digest)));
	}
	if (option("--json") != NULL)
		print_json(pack("{sO}", "digests", digests));
	fail_if_skipped(preview);
}
