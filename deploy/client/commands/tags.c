/* `packhouse tag` and `packhouse copy`. */
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "deploy/client/commands/parts.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

constexpr int VERDICT_WAIT_S = 600;
constexpr int WAITING_SHOWN = 3;

static const char *as_waiting_image(const json_t *image)
{
	return format("%s %s", as_short_digest(member(image, "digest")),
		      json_is_true(member(image, "blocked")) ? "is blocked"
		      : json_is_true(member(image, "released"))
			      ? "is released"
			      : format("until %s", text_at(image, "until")));
}

/* The API lists the newest image first, but the oldest is served next. */
static const char *as_waiting(const json_t *list)
{
	const size_t count = json_array_size(list);
	const char *text = "";

	for (size_t i = 0; i < count; i++) {
		if (i == WAITING_SHOWN)
			return format("%s, and %zu more", text, count - i);
		text = format("%s%s%s", text, i > 0 ? ", " : "",
			      as_waiting_image(json_array_get(list, count - 1 - i)));
	}
	return text;
}

void tag_list(void)
{
	const char *path = format("%s/tags?include=trust", package_path(operand(0)));
	const char *order = option("--sort");
	const json_t *tags;

	if (order == NULL && isatty(STDOUT_FILENO) && option("--json") == NULL)
		order = "updated";
	path = with_query(path, "sort", order);
	if (option("--reverse") != NULL)
		path = with_query(path, "direction",
				  equal(or_else(order, "name"), "name") ? "desc" : "asc");
	tags = get_without_parts(with_query(path, "q", option("--search")));
	show_list(tags,
		  COLUMNS(COLUMN("TAG", "name"), {"DIGEST", "digest", as_short_digest},
			  {"KIND", "", as_kind}, {"SIZE", "", as_download_size},
			  COLUMN("UPDATED", "updated_at"), COLUMN("BY", "updated_by.login"),
			  COLUMN("IMMUTABLE-BY", "fixed_by"),
			  {"WAITING", "waiting", as_waiting},
			  status_column("STATUS", tags, "status")));
}

static const char *tag_path_in(const char *package, const char *name)
{
	return format("%s/tags/%s", package, encoded(name));
}

static const char *tag_path(void)
{
	return tag_path_in(package_path(operand(0)), operand(1));
}

static const char *tag_description(const char *name)
{
	return format("the tag %s:%s", operand(0), name);
}

static const char *required_tag(const char *path)
{
	return depends_on(path, tag_description(operand(1)));
}

/* Returns NULL if the tag does not exist. */
static json_t *current_tag(const char *path)
{
	struct response r = http_send("GET", path, NULL, NULL);

	return r.status == 404 ? NULL : http_result(&r);
}

void tag_history(void)
{
	const char *path = required_tag(tag_path());
	const json_t *history = get_all(format("%s/history", path));

	/* An existing tag has no history either, once its audit events have expired. */
	if (json_array_size(history) == 0)
		get(path);
	show_list(history, COLUMNS(COLUMN("TIME", "changed_at"), COLUMN("CHANGE", "change"),
				   {"DIGEST", "digest", as_short_digest},
				   COLUMN("BY", "changed_by.login"),
				   status_column("STATUS", history, "status")));
}

static bool has_code(const struct response *r, const char *codes)
{
	const json_t *body = owned(json_loadb(r->body.data, r->body.len, 0, NULL));

	return has_word(codes, or_else(string_at(body, "message_code"), "none"));
}

/* True for an option that was given, and otherwise NULL, which omits the field. */
static json_t *true_if_given(const char *name)
{
	return option(name) != NULL ? json_true() : NULL;
}

/* Sends a request that sets a tag, and repeats it while the version awaits its verdict. */
static struct response send_move(const char *method, const char *path, const json_t *body)
{
	const time_t deadline = time(NULL) + VERDICT_WAIT_S;

	for (bool first = true;; first = false) {
		struct response r = http_send(method, path, as_json(body), NULL);

		if (has_code(&r, "tag_target_refused tag_target_unchecked"))
			set_hint("To move the tag anyway, add --force.");
		if (!has_code(&r, "tag_target_unchecked copy_unchecked") ||
		    time(NULL) >= deadline)
			return r;
		if (first)
			notice("Waiting up to %d minutes for the pull policy's verdict.",
			       VERDICT_WAIT_S / 60);
		sleep(2);
		set_hint(NULL);
	}
}

/* A tag that is new, was already refused or was forced can be set to a refused version. */
static void warn_if_refused(const json_t *result, const char *package)
{
	if (string_at(result, "pull_refusal.message") != NULL)
		notice("packhouse: warning: pulls are refused: %s. "
		       "For details, run `packhouse image report %s@%s`",
		       text_at(result, "pull_refusal.message"), package,
		       text_at(result, "digest"));
}

/* With `if_unchanged`, fails if the tag has changed since `tag` was read. */
static void move_tag(const char *path, const json_t *tag, const json_t *version,
		     bool if_unchanged)
{
	const char *from = string_at(tag, "digest"), *to = text_at(version, "name");
	bool moves = from != NULL && !equal(from, to);
	json_t *body = pack("{ss ss* so*}", "digest", to, "base_digest",
			    if_unchanged ? or_else(from, "") : NULL, "force",
			    true_if_given("--force"));
	struct response r;
	const json_t *result;

	rehearse("PUT", path, body);
	if (is_dry_run() && from != NULL && !moves)
		confirm(version, "The tag %s:%s already points to %s.", operand(0), operand(1),
			to);
	else if (moves || is_dry_run())
		confirm(version, "The tag %s:%s will point to %s%s.", operand(0), operand(1),
			to, from != NULL ? format(" instead of %s", from) : "");
	r = send_move("PUT", path, body);
	result = has_code(&r, "edit_conflict tag_exists")
			 ? result_if_unchanged(&r, tag_description(operand(1)))
			 : http_result(&r);
	warn_if_refused(result, operand(0));
	show_result(result, "%s:%s points to %s", operand(0), operand(1), to);
}

void tag_set(void)
{
	const json_t *version = find_version(operand(0), operand(2), false);
	const char *path = tag_path();

	move_tag(path, current_tag(path), version, option("--yes") == NULL);
}

void copy_version(void)
{
	const char *package = operand(2), *tag = split_version(&package);
	const json_t *version, *result, *item, *current = NULL;
	const char *path, *from, *base = NULL, *replaced = "";
	struct full_name target;
	struct response r;
	size_t i;

	if (strchr(operand(2), '@') != NULL || (tag == NULL && !equal(package, operand(2))))
		usage_error("%s: expected OWNER/NAME:TAG or OWNER/NAME", operand(2));
	if (option("--force") != NULL && option("--check-policy") != NULL)
		usage_error("--force cannot be combined with --check-policy");
	target = split_package(package); /* rejects the host of another registry */
	version = find_version(operand(0), operand(1), false);
	if (tag == NULL && strchr(operand(1), ':') == NULL && current_tag(tag_path()) != NULL)
		tag = operand(1);
	if (tag != NULL)
		current = try_get(tag_path_in(format("users/%s/packages/container/%s",
						     encoded(target.owner),
						     encoded(encoded(target.name))),
					      tag));
	from = string_at(current, "digest");
	if (from != NULL && !equal(from, text_at(version, "name"))) {
		reject_immutable(current);
		confirm(version, "The tag %s:%s will point to %s instead of %s.", package, tag,
			text_at(version, "name"), from);
		replaced = format(", replacing %s", from);
	}
	if (tag != NULL && option("--yes") == NULL)
		base = or_else(from, "");
	path = format("%s/versions/%s/copy", package_path(operand(0)), text_at(version, "id"));
	r = send_move("POST", path,
		      pack("{ss ss* ss* so* so*}", "package", without_host(package), "tag", tag,
			   "base_digest", base, "force", true_if_given("--force"),
			   "check_policy", true_if_given("--check-policy")));
	result = http_result(&r);
	json_array_foreach(member(result, "revoked"), i, item)
		notice("packhouse: warning: the attachment %s was not copied, because %s has "
		       "revoked it or a signature in it; "
		       "`packhouse version restore` undoes that",
		       as_text(item), package);
	json_array_foreach(member(result, "kept_tags"), i, item)
		notice("packhouse: warning: %s was not copied, because it would replace the "
		       "target's own attachments",
		       as_text(item));
	json_array_foreach(member(result, "warnings"), i, item)
		notice("packhouse: warning: %s", as_text(item));
	warn_if_refused(result, package);
	show_result(result, "copied %s to %s%s", text_at(result, "digest"), package,
		    tag != NULL ? format(":%s%s", tag, replaced) : " without a tag");
}

void tag_release(void)
{
	const char *path = required_tag(tag_path());
	const json_t *tag = get(path);
	const char *digest = or_else(
		operand(2), string_at(json_array_get(member(tag, "waiting"), 0), "digest"));
	const json_t *body = pack("{ss*}", "digest", digest), *image;
	bool seen = digest == NULL || equal(digest, string_at(tag, "digest"));
	size_t i;

	json_array_foreach(member(tag, "waiting"), i, image)
		seen |= equal(digest, string_at(image, "digest")) &&
			!json_is_true(member(image, "released"));
	path = format("%s/release", path);
	rehearse("POST", path, body);
	if (!seen)
		notice("packhouse: warning: %s is not waiting for this tag. Check the digest; "
		       "the release has no effect unless upstream's tag points to it",
		       digest);
	confirm(tag, "The tag %s:%s will move from %s to %s without its delay.", operand(0),
		operand(1), text_at(tag, "digest"), or_else(digest, "the waiting image"));
	show_result(request("POST", path, body),
		    "released %s for %s:%s; the tag moves at its next pull%s",
		    or_else(digest, "the waiting image"), operand(0), operand(1),
		    seen ? "" : " if upstream's tag points to this image");
}

/* A cache accepts no other change of a tag. */
static void roll_back_cached_tag(const char *path, const json_t *tag)
{
	const json_t *result;

	rehearse("POST", path, NULL);
	confirm(tag,
		"The tag %s:%s will return from the blocked image %s to its previous image.",
		operand(0), operand(1), text_at(tag, "digest"));
	result = request("POST", path, NULL);
	show_result(result, "%s:%s points to %s", operand(0), operand(1),
		    text_at(result, "digest"));
}

void tag_rollback(void)
{
	const char *path = tag_path();
	const json_t *tag = current_tag(path);
	const char *current = string_at(tag, "digest");
	json_t *history = get_all(format("%s/history", required_tag(path))), *change;
	size_t i;

	if (tag != NULL && string_at(try_get(package_path(operand(0))), "remote.url") != NULL) {
		roll_back_cached_tag(format("%s/rollback", path), tag);
		return;
	}
	json_array_foreach(history, i, change) {
		const char *digest = string_at(change, "digest");

		if (digest != NULL && !equal(digest, current)) {
			set_hint("If the previous version was deleted, run `packhouse version "
				 "restore`.");
			change = find_version(operand(0), digest, false);
			set_hint(NULL);
			move_tag(path, tag, change, true);
			return;
		}
	}
	fail("the tag %s:%s %s", operand(0), operand(1),
	     current != NULL ? "has no previous version" : "was not found");
}

/* Distinguishes a deleted tag from one that never existed. */
static bool has_history(const char *path)
{
	return json_array_size(get(format("%s/history?per_page=1", path))) > 0;
}

/* The tags that the operands name, once each and without those that are already deleted. */
static json_t *find_undeleted_tags(const char *package)
{
	json_t *tags = pack("[]"), *missing = pack("[]"), *seen = pack("{}");

	for (size_t i = 1; operand(i) != NULL; i++) {
		const char *name = operand(i), *path = tag_path_in(package, name);
		json_t *tag;

		if (strpbrk(name, "*?") != NULL)
			fail("%s: expected a tag, not a pattern", name);
		if (json_object_get(seen, name) != NULL)
			continue;
		json_object_set(seen, name, json_true());
		if ((tag = current_tag(path)) != NULL)
			json_array_append(tags, tag);
		else if (has_history(path))
			notice("packhouse: skipping %s, which is already deleted", name);
		else
			json_array_append(missing, pack("s", name));
	}
	if (json_array_size(missing) > 1)
		fail("the tags %s of %s were not found; nothing was deleted",
		     as_enumeration(missing), operand(0));
	if (json_array_size(missing) == 1)
		fail("%s was not found; nothing was deleted",
		     tag_description(as_text(missing)));
	return tags;
}

static void confirm_deletion(const json_t *tags)
{
	const json_t *first = json_array_get(tags, 0);

	if (json_array_size(tags) == 1) {
		confirm(tags, "The tag %s:%s, which points to %s, will be deleted.", operand(0),
			text_at(first, "name"), text_at(first, "digest"));
		return;
	}
	if (option("--json") == NULL)
		print_table(tags, COLUMNS(COLUMN("TAG", "name"),
					  {"DIGEST", "digest", as_short_digest}));
	confirm(tags, "%s of %s will be deleted.", counted(json_array_size(tags), "tag"),
		operand(0));
}

void tag_delete(void)
{
	const char *package = package_path(operand(0));
	json_t *tags = find_undeleted_tags(package), *tag;
	size_t i;

	if (json_array_size(tags) == 0) {
		show_result(tags, "there is nothing to delete in %s", operand(0));
		return;
	}
	set_hint("Nothing was deleted.");
	json_array_foreach(tags, i, tag)
		reject_immutable(tag);
	set_hint(NULL);
	json_array_foreach(tags, i, tag)
		rehearse("DELETE", with_force(tag_path_in(package, text_at(tag, "name"))),
			 NULL);
	confirm_deletion(tags);
	json_array_foreach(tags, i, tag) {
		const char *name = text_at(tag, "name"),
			   *path = with_force(tag_path_in(package, name));

		if (option("--yes") == NULL)
			path = with_query(path, "base_digest", text_at(tag, "digest"));
		set_hint(format("The command stopped at %s.", tag_description(name)));
		request_if_unchanged("DELETE", path, NULL, tag_description(name));
		set_hint(NULL);
		report_deletion(format("deleted %s", tag_description(name)));
	}
	if (option("--json") != NULL)
		print_json(tags);
}
