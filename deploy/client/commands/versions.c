/* `packhouse version`. */
#include <string.h>

#include "deploy/client/commands/parts.h"
#include "deploy/client/commands/trust.h"
#include "deploy/client/handlers.h"
#include "deploy/client/output.h"
#include "deploy/client/resources.h"

#define TAGS "metadata.container.tags"
constexpr int IDS_MAX = 1000;	   /* in one request for bulk deletion */
constexpr int PLATFORMS_MAX = 100; /* that the API lists for a version */

static const char *stored_size(const json_t *version)
{
	const json_t *stored = member(version, "compressed_size"),
		     *missing = member(version, "missing_size");

	if (json_integer_value(missing) > 0)
		return format("%s (%s not cached)", as_size(stored), as_size(missing));
	if (json_is_null(missing) && equal(as_text(stored), "0"))
		return "not cached";
	return as_download_size(version);
}

static const char *version_size(const json_t *version)
{
	const char *note = string_at(version, "platform_note");

	return note != NULL ? format("%s, %s", stored_size(version), note)
			    : stored_size(version);
}

/* A version's `platforms` are only the stored ones; the contents of an index list all. */
static void add_platform_note(const char *package, json_t *version)
{
	size_t total = 0, absent = 0, i;
	struct response r = http_send(
		"GET",
		format("%s/versions/%s/contents", package, encoded(text_at(version, "id"))),
		NULL, NULL);
	json_t *children, *child;

	if (r.status == 404) /* it was just evicted */
		return;
	children = member(http_result(&r), "manifests");
	json_array_foreach(children, i, child)
		if (json_is_object(member(child, "platform"))) {
			total++;
			absent += json_is_null(member(child, "kind"));
		}
	if (absent > 0)
		json_object_set(
			version, "platform_note",
			pack("s", format("%zu of %zu platforms not cached", absent, total)));
}

/* Marks the indexes of a cache that are partly stored. */
static void add_platform_notes(const char *package, json_t *versions)
{
	const json_t *details = NULL;
	json_t *version;
	size_t i;

	if (option("--json") != NULL || option("--deleted") != NULL)
		return;
	json_array_foreach(versions, i, version) {
		if (!equal(string_at(version, "kind"), "index") ||
		    json_array_size(member(version, "platforms")) == 0)
			continue;
		if (details == NULL)
			details = get(package);
		if (json_is_object(member(details, "remote")))
			add_platform_note(package, version);
	}
}

static const char *as_deletion_time(const json_t *version)
{
	return json_is_true(member(version, "deferred")) ? "deferred"
							 : text_at(version, "deleted_at");
}

static const char *as_deleter(const json_t *version)
{
	const char *rule = string_at(version, "deleted_by_rule");

	return rule != NULL ? format("rule %s", rule) : text_at(version, "deleted_by.login");
}

void version_list(void)
{
	bool deleted = option("--deleted") != NULL;
	const char *package = package_path(operand(0)), *path = format("%s/versions", package);
	json_t *versions;

	path = with_query(path, "state", deleted ? "deleted" : NULL);
	path = with_query(path, "tagged", option("--untagged") != NULL ? "false" : NULL);
	path = with_query(path, "sort", option("--sort"));
	if (!deleted || equal(option("--sort"), "severity"))
		path = with_query(path, "include", "trust");
	path = with_query(path, "direction", option("--reverse") != NULL ? "asc" : NULL);
	if (option("--sort") != NULL || option("--reverse") != NULL)
		path = with_query(path, "after", "");
	if (equal(option("--sort"), "severity")) {
		versions = get_without_parts(path);
		show_list(versions,
			  COLUMNS(COLUMN("ID", "id"), {"DIGEST", "name", as_short_digest},
				  {"KIND", "", as_kind},
				  {"CRITICAL", "trust", as_critical_count},
				  {"HIGH", "trust", as_high_count}, COLUMN("TAGS", TAGS),
				  status_column("STATUS", versions, "status")));
		return;
	}
	/* Only the registry knows which versions were deleted with an image. It cannot sort
	 * them. */
	if (deleted && hides_parts() && option("--sort") == NULL &&
	    option("--reverse") == NULL) {
		versions = get_all(with_query(path, "parts", "false"));
		notice("Omitting any parts of these images; --all lists them.");
	} else {
		versions = get_without_parts(path);
	}
	add_platform_notes(package, versions);
	show_list(versions,
		  COLUMNS(COLUMN("ID", "id"), {"DIGEST", "name", as_short_digest},
			  {"KIND", "", as_kind}, {"SIZE", "", version_size},
			  {deleted ? "DELETED" : "PUSHED", deleted ? "" : "created_at",
			   deleted ? as_deletion_time : as_text},
			  COLUMN("TAGS", TAGS),
			  deleted ? (struct column){"BY", "", as_deleter}
				  : status_column("STATUS", versions, "status")));
}

static const char *as_platforms(const json_t *platforms)
{
	json_t *names = pack("[]"), *platform;
	size_t i;

	json_array_foreach(platforms, i, platform) {
		const char *variant = text_at(platform, "variant");

		json_array_append(names, pack("s++++", text_at(platform, "os"), "/",
					      text_at(platform, "architecture"),
					      *variant != '\0' ? "/" : "", variant));
	}
	return i < PLATFORMS_MAX ? as_text(names)
				 : format("%s (the list is limited to %d)", as_text(names),
					  PLATFORMS_MAX);
}

static const char *contents_path(const char *package, const char *id)
{
	return format("%s/versions/%s/contents", package, encoded(id));
}

static void print_files(const char *package, const json_t *version)
{
	const json_t *layers =
		member(get(contents_path(package, text_at(version, "id"))), "layers");

	if (json_array_size(layers) > 0)
		print_table(layers, COLUMNS(COLUMN("FILE", "title"), {"SIZE", "size", as_size},
					    {"DIGEST", "digest", as_short_digest},
					    COLUMN("MEDIA TYPE", "media_type")));
}

static const char *artifact_type(const json_t *version)
{
	return equal(string_at(version, "kind"), "image") ? ""
							  : text_at(version, "artifact_type");
}

static const char *label_of(const json_t *contents, const char *key)
{
	return json_string_value(json_object_get(member(contents, "annotations"), key)
					 ?: json_object_get(member(contents, "labels"), key));
}

/* An index has no labels, so its first image is read. */
static void print_origin(const char *package, const json_t *version)
{
	const char *const revision = "org.opencontainers.image.revision";
	const json_t *contents = try_get(contents_path(package, text_at(version, "id"))), *one;
	size_t i;

	json_array_foreach(member(contents, "manifests"), i, one) {
		if (label_of(contents, revision) == NULL &&
		    equal(string_at(one, "kind"), "image") &&
		    json_is_integer(member(one, "version_id"))) {
			contents = try_get(contents_path(package, text_at(one, "version_id")));
			break;
		}
	}
	show_fields(pack("{ss* ss*}", "commit", label_of(contents, revision), "source",
			 label_of(contents, "org.opencontainers.image.source")),
		    COLUMNS(COLUMN("Commit", "commit"), COLUMN("Source", "source")));
}

void version_view(void)
{
	json_t *found = find_version(operand(0), operand(1), false);
	const char *path = format("%s/versions?include=trust", package_path(operand(0)));

	path = with_query(path, "digest", text_at(found, "name"));
	json_object_set(found, "status", member(json_array_get(get(path), 0), "status"));
	add_platform_notes(package_path(operand(0)), pack("[O]", found));
	show_fields(found,
		    COLUMNS(COLUMN("ID", "id"), COLUMN("Digest", "name"), COLUMN("Tags", TAGS),
			    {"Status", "status", as_explained_status}, COLUMN("Kind", "kind"),
			    COLUMN("Media type", "media_type"),
			    {"Artifact type", "", artifact_type},
			    {"Platforms", "platforms", as_platforms},
			    {"Size", "", version_size}, COLUMN("Description", "description"),
			    COLUMN("Pushed", "created_at"),
			    COLUMN("Pushed by", "pushed_by.login"),
			    COLUMN("Pulls", "download_count"),
			    {"Last pull", "last_downloaded_at", as_time_or_never}));
	if (option("--json") != NULL)
		return;
	print_origin(package_path(operand(0)), found);
	if (equal(string_at(found, "kind"), "artifact"))
		print_files(package_path(operand(0)), found);
}

static json_t *empty_outcome(void)
{
	return pack("{s[] s[] s[]}", "deleted", "deferred", "refused");
}

static void add_outcome(json_t *outcome, const json_t *response)
{
	const char *key;
	json_t *list;

	json_object_foreach(outcome, key, list)
		json_array_extend(list, member(response, key));
	add_freed(outcome, response);
}

/* By ID. A deferred version counts as deleted: it has lost its tags and is hidden. */
static json_t *deleted_versions(const json_t *outcome)
{
	json_t *gone = pack("{}"), *version, *part;
	size_t i, p;

	json_array_foreach(member(outcome, "deleted"), i, version) {
		json_object_set(gone, text_at(version, "id"), version);
		json_array_foreach(member(version, "parts"), p, part)
			json_object_set(gone, text_at(part, "id"), part);
	}
	json_array_foreach(member(outcome, "deferred"), i, version)
		json_object_set(gone, text_at(version, "id"), version);
	return gone;
}

static const char *deleted_count(const json_t *outcome)
{
	return counted(json_object_size(deleted_versions(outcome)), "version");
}

static void add_row(json_t *rows, json_t *version, const char *action)
{
	json_array_append(rows, pack("{sO ss}", "version", version, "action", action));
}

static void print_outcome(const json_t *outcome)
{
	json_t *rows = pack("[]"), *version, *part;
	size_t i, p;

	json_array_foreach(member(outcome, "deleted"), i, version) {
		add_row(rows, version, "delete");
		json_array_foreach(member(version, "parts"), p, part)
			add_row(rows, part, format("delete with %s", text_at(version, "id")));
	}
	json_array_foreach(member(outcome, "deferred"), i, version)
		add_row(rows, version,
			json_is_true(member(version, "held"))
				? "keep until its hold ends"
				: format("keep until its %s is deleted",
					 json_is_true(member(version, "attached")) ? "image"
										   : "index"));
	json_array_foreach(member(outcome, "refused"), i, version) {
		char *reason = format("%s", text_at(version, "reason")),
		     *gap = strchr(reason, '_');

		if (gap != NULL)
			*gap = ' ';
		add_row(rows, version,
			format("keep (%s)", equal(reason, "fixed tag") ? "immutable" : reason));
	}
	if (option("--json") == NULL && json_array_size(rows) > 0)
		print_table(rows, COLUMNS(COLUMN("ID", "version.id"),
					  {"DIGEST", "version.name", as_short_digest},
					  COLUMN("TAGS", "version.tags"),
					  COLUMN("ACTION", "action")));
}

static void report_version(const json_t *version, const json_t *tags)
{
	report_deletion(
		format("deleted %s@%s%s", operand(0), text_at(version, "name"),
		       json_array_size(tags) > 0 ? format(" (%s)", as_text(tags)) : ""));
}

static const char *deletion_path(const char *package, const json_t *version)
{
	const char *path = format("%s/versions/%s", package, encoded(text_at(version, "id")));

	return with_force(
		with_query(path, "dependents", option("--revoke") != NULL ? "revoke" : NULL));
}

/* Signature tags do not count when the registry looks for the last tagged version. */
static bool is_regular_tag(const json_t *tag, const void *)
{
	const char *name = text_at(tag, "name");

	return strncmp(name, "sha256-", strlen("sha256-")) != 0 || strlen(name) < DIGEST_LENGTH;
}

static bool is_remaining_tag(const json_t *tag, const void *deletions)
{
	return is_regular_tag(tag, NULL) &&
	       json_object_get(deletions, text_at(tag, "digest")) == NULL;
}

static void report_page(const json_t *page)
{
	json_t *version;
	size_t i;

	json_array_foreach(member(page, "deleted"), i, version)
		report_version(version, member(version, "tags"));
	json_array_foreach(member(page, "deferred"), i, version)
		report_version(version, member(version, "tags"));
}

/* Runs a bulk deletion with the additional fields `extra` to its last page. */
static void delete_matching(const char *path, json_t *conditions, json_t *extra,
			    json_t *outcome)
{
	json_t *partial_matches = pack("[]");
	const json_t *page;
	size_t pages = 0;

	json_object_update(extra, conditions);
	do {
		page = request("POST", path, extra);
		mention_cleanup_pause(page);
		add_outcome(outcome, page);
		if (member(extra, "dry_run") == NULL)
			report_page(page);
		else
			json_array_append(partial_matches, member(page, "partial_matches"));
		json_object_set(extra, "cursor", member(page, "cursor"));
		count_page(&pages);
	} while (string_at(page, "cursor") != NULL);
	mention_partial_matches(partial_matches);
}

/* The same, but only for `versions`. */
static void delete_listed(const char *path, json_t *conditions, const json_t *versions,
			  json_t *outcome)
{
	for (size_t i = 0; i < json_array_size(versions);) {
		json_t *ids = pack("[]");

		for (size_t end = i + IDS_MAX; i < end && i < json_array_size(versions); i++)
			json_array_append(ids, member(json_array_get(versions, i), "id"));
		delete_matching(path, conditions, pack("{sO}", "ids", ids), outcome);
	}
}

/* A bulk dry run, which finds the parts, holds and protected tags of these versions. */
static json_t *bulk_plan(const char *package, const json_t *versions)
{
	json_t *outcome = empty_outcome();

	delete_listed(format("%s/versions/delete", package),
		      pack("{s[ssss] sb sb}", "kinds", "image", "index", "artifact", "child",
			   "force", true, "dry_run", true),
		      versions, outcome);
	return outcome;
}

/* What `bulk` deletes, in its order. A referrer is always deleted as a single version. */
static json_t *whole_images(const json_t *bulk, const json_t *deletions)
{
	json_t *images = pack("[]"), *image;
	size_t i;

	json_array_foreach(member(bulk, "deleted"), i, image)
		if (string_at(json_object_get(deletions, text_at(image, "name")), "subject") ==
		    NULL)
			json_array_append(images, image);
	return images;
}

static json_t *listed_versions(const char *package, const json_t *version)
{
	const char *path = format("%s/versions?after=", package);

	return equal(string_at(version, "kind"), "index")
		       ? get_all(with_query(path, "parent", text_at(version, "name")))
		       : NULL;
}

static const char *why_part_stays(const json_t *part, const json_t *deletions)
{
	json_t *parent;
	size_t i;

	json_array_foreach(member(part, "parents"), i, parent)
		if (json_object_get(deletions, as_text(parent)) == NULL)
			return "shared";
	return json_array_size(member(part, TAGS)) > 0 ? "tagged" : "protected or pushed again";
}

/* Lists the `parts` that the plan does not delete as refused. */
static void add_kept_parts(json_t *plan, const json_t *parts, const json_t *deletions)
{
	json_t *listed = deleted_versions(plan), *part;
	size_t i;

	json_array_foreach(parts, i, part) {
		json_t *tags = member(part, member(part, "tags") != NULL ? "tags" : TAGS);

		if (json_object_get(listed, text_at(part, "id")) != NULL)
			continue;
		json_object_set(listed, text_at(part, "id"), part);
		json_array_append(member(plan, "refused"),
				  pack("{sO sO sO ss}", "id", member(part, "id"), "name",
				       member(part, "name"), "tags", tags, "reason",
				       why_part_stays(part, deletions)));
	}
}

/*
 * Combines the dry runs of deleting each version. `images`, from whole_images(), replace those
 * of the versions that they include; NULL deletes no parts.
 */
static json_t *deletion_plan(const char *package, json_t *deletions, json_t *images)
{
	json_t *plan = empty_outcome(), *parts = pack("[]"), *included, *version;
	const char *digest;

	json_array_extend(member(plan, "deleted"), images);
	included = deleted_versions(plan);
	json_object_foreach(deletions, digest, version) {
		const json_t *effects = request(
			"DELETE",
			with_query(deletion_path(package, version), "dry_run", "true"), NULL);

		if (member(effects, "attached_to") != NULL)
			json_object_set(json_array_get(member(effects, "deferred"), 0),
					"attached", json_true());
		if (member(effects, "held") != NULL)
			json_object_set(json_array_get(member(effects, "deferred"), 0), "held",
					json_true());
		if (json_object_get(included, text_at(version, "id")) == NULL)
			add_outcome(plan, effects);
		if (images != NULL && json_array_size(member(effects, "deleted")) > 0) {
			json_array_extend(parts, listed_versions(package, version));
			json_array_extend(parts, member(effects, "about"));
		}
	}
	add_kept_parts(plan, parts, deletions);
	return plan;
}

static void mention_remaining_parts(const json_t *plan, json_t *images)
{
	json_t *left = deleted_versions(pack("{sO}", "deleted", images)), *version;
	json_t *gone = deleted_versions(plan);
	const char *id;

	json_object_foreach(gone, id, version)
		json_object_del(left, id);
	if (json_object_size(left) > 0)
		notice("packhouse: this leaves %s (platform images or attachments) in storage. "
		       "To delete whole images, add --with-parts, or afterward run "
		       "`packhouse version prune %s --untagged`.",
		       counted(json_object_size(left), "part"), operand(0));
}

constexpr int HOLDS_READ = 100;

/* A hold on a part, or one that `holds` lacks, gets the general explanation. */
static const char *why_held(const json_t *holds, const char *digest)
{
	const json_t *hold;
	size_t i;

	json_array_foreach(holds, i, hold) {
		const char *cluster = text_at(hold, "cluster");

		if (equal(text_at(hold, "digest"), digest) && !equal(cluster, "restored"))
			return format("the cluster %s is running it", cluster);
	}
	return "a cluster is running it, or a block keeps it";
}

/* Says what defers a deletion, or what --force overrides. */
static void warn_if_in_use(const json_t *outcome)
{
	json_t *version, *holds = NULL;
	size_t i;

	json_array_foreach(member(outcome, "refused"), i, version) {
		const char *reason = text_at(version, "reason"),
			   *digest = text_at(version, "name");

		if (equal(reason, "held") && holds == NULL)
			holds = try_get(format("%s/holds?per_page=%d", package_path(operand(0)),
					       HOLDS_READ))
					?: pack("[]");
		if (equal(reason, "held") || equal(reason, "protected"))
			notice("packhouse: warning: %s@%s %s", operand(0), digest,
			       equal(reason, "held")
				       ? format("is held: %s", why_held(holds, digest))
				       : "belongs to a protected tag");
	}
}

/* The last line of a deletion, which must not suggest that a deferred version is unavailable.
 */
static void show_deleted(json_t *outcome)
{
	size_t deferred = json_array_size(member(outcome, "deferred"));

	show_result(outcome, "deleted %s of %s%s", deleted_count(outcome), operand(0),
		    deferred > 0 ? format(" (%zu deferred, and still served)", deferred) : "");
}

static void delete_single(const char *package, const json_t *version)
{
	struct response r = http_send("DELETE", deletion_path(package, version), NULL, NULL);

	if (r.status != 404) /* it was deleted together with an earlier one */
		http_check(&r);
	if (equal(r.deletion, "deferred"))
		report_deletion(format("deferred the deletion of %s@%s", operand(0),
				       text_at(version, "name")));
	else
		report_version(version, member(version, TAGS));
}

/* Also updates the parts of `image` to those that were deleted. */
static void delete_with_parts(const char *package, json_t *image)
{
	json_t *done = empty_outcome(), *refusal;

	/* The caller has checked the last tagged version; bulk deletion would keep more. */
	delete_listed(format("%s/versions/delete", package), pack("{sb}", "force", true),
		      pack("[O]", image), done);
	refusal = json_array_get(member(done, "refused"), 0);
	if (refusal != NULL)
		fail("%s@%s was not deleted, because it has just changed (%s); run the "
		     "command again",
		     operand(0), text_at(image, "name"), text_at(refusal, "reason"));
	json_object_del(image, "parts");
	json_object_update_missing(image, json_array_get(member(done, "deleted"), 0));
}

/* Protections are reported first, because --force would override them too. */
static void refuse_last_tagged(const char *package, const json_t *versions)
{
	json_t *version;
	size_t i;

	json_array_foreach(versions, i, version) {
		struct response r = http_send(
			"DELETE",
			with_query(deletion_path(package, version), "dry_run", "true"), NULL,
			NULL);

		if (r.status != 400)
			http_check(&r);
	}
	warn_if_in_use(bulk_plan(package, versions)); /* a hold that would only defer */
	fail("this would delete the last tagged version of %s; add --force, or run "
	     "`packhouse package delete`",
	     operand(0));
}

void version_delete(void)
{
	const char *package = package_path(operand(0)), *tags = format("%s/tags", package),
		   *digest;
	json_t *versions = find_undeleted_versions(operand(0), 1), *plan = empty_outcome();
	json_t *deletions = pack("{}"); /* by digest, because two tags can name one version */
	json_t *version, *bulk, *images;
	bool with_parts = option("--with-parts") != NULL;
	size_t i;

	if (with_parts && option("--revoke") != NULL)
		usage_error("--with-parts and --revoke cannot be combined");
	if (json_array_size(versions) == 0) {
		show_result(plan, "there is nothing to delete in %s", operand(0));
		return;
	}
	json_array_foreach(versions, i, version)
		json_object_set(deletions, text_at(version, "name"), version);
	/* The registry's dry run considers only one version at a time. */
	if (option("--force") == NULL &&
	    find_first(tags, is_remaining_tag, deletions) == NULL &&
	    find_first(tags, is_regular_tag, NULL) != NULL)
		refuse_last_tagged(package, versions);
	bulk = bulk_plan(package, versions);
	images = whole_images(bulk, deletions);
	plan = deletion_plan(package, deletions, with_parts ? images : NULL);
	/* A plan is also available while the registry accepts no deletions. */
	rehearse("DELETE", deletion_path(package, json_array_get(versions, 0)), NULL);
	print_outcome(plan);
	warn_if_in_use(bulk);
	/* The estimate omits the versions that bulk deletion would keep. */
	if (with_parts && json_array_size(member(bulk, "refused")) == 0)
		mention_freed(bulk);
	mention_remaining_parts(plan, images);
	json_array_foreach(member(plan, "deferred"), i, version)
		if (json_is_true(member(version, "attached")))
			notice("packhouse: warning: %s@%s remains in effect until its image is "
			       "deleted; to delete it now, add --revoke",
			       operand(0), text_at(version, "name"));
	confirm(plan, "%s of %s will be deleted.", deleted_count(plan), operand(0));
	if (option("--yes") == NULL &&
	    !json_equal(plan,
			deletion_plan(package, deletions,
				      with_parts ? whole_images(bulk_plan(package, versions),
								deletions)
						 : NULL))) {
		set_hint("Run the command again to see the current state.");
		fail("another client has just changed these versions or their tags; "
		     "nothing was deleted");
	}
	/* Images are first, because a signature that is deleted earlier counts as revoked. */
	json_array_foreach(with_parts ? images : NULL, i, version) {
		digest = text_at(version, "name");
		if (member(version, "parts") != NULL)
			delete_with_parts(package, version);
		else
			delete_single(package, json_object_get(deletions, digest));
		json_object_del(deletions, digest);
	}
	json_object_foreach(deletions, digest, version)
		delete_single(package, version);
	show_deleted(plan);
}

/* Names the confirmed versions that the registry did not delete. */
static void report_skipped(const json_t *selected, const json_t *done)
{
	json_t *gone = deleted_versions(done), *version;
	size_t i;

	json_array_foreach(selected, i, version)
		if (json_object_get(gone, text_at(version, "id")) == NULL)
			notice("packhouse: skipped %s@%s, which has changed since "
			       "it was listed",
			       operand(0), text_at(version, "name"));
}

void version_prune(void)
{
	json_t *conditions = pack(
		"{sO* sO* ss* ss* sO*}", "untagged",
		option("--untagged") != NULL ? json_true() : NULL, "tags", option_list("--tag"),
		"older_than", option_time("--older-than", -1), "last_pulled_before",
		option_time("--unused-for", -1), "keep", option_count("--keep", 0));
	json_t *plan = empty_outcome(), *done = empty_outcome(), *selected = pack("[]");
	const char *path;

	if (equal(text_at(conditions, "keep"), "0"))
		json_object_del(conditions, "keep");
	if (json_object_size(conditions) == 0)
		usage_error("give at least one condition; --keep 0 does not count, "
			    "because it would delete every image");
	if (option("--ignore-pulls") != NULL)
		json_object_set(conditions, "ignore_pulls", json_true());
	path = format("%s/versions/delete", package_path(operand(0)));
	delete_matching(path, conditions, pack("{sb}", "dry_run", true), plan);
	print_outcome(plan);
	json_array_extend(selected, member(plan, "deleted"));
	json_array_extend(selected, member(plan, "deferred"));
	if (json_array_size(selected) == 0) {
		show_result(plan, "there is nothing to delete in %s", operand(0));
		return;
	}
	rehearse("POST", path,
		 pack("{s[O]}", "ids", member(json_array_get(selected, 0), "id")));
	mention_freed(plan);
	confirm(plan, "%s of %s will be deleted.", deleted_count(plan), operand(0));

	/* The IDs ensure that only the confirmed versions are deleted. */
	delete_listed(path, conditions, selected, done);
	report_skipped(selected, done);
	show_deleted(done);
}
