/*
 * Compares a repository of an import's source with its package. An unchanged tag costs one HEAD
 * request, and one list of referrers for each of its manifests. Each descriptor that the
 * package lacks costs another HEAD request. The command decides which tags it may overwrite,
 * because it keeps the record of earlier imports.
 */
#include <string.h>

#include "gateway/remote/rules/import.h"
#include "gateway/transfer/adopt.h"
#include "metadb/core/query.h"
#include "proto/json/strict_json.h"
#include "proto/model/access.h"

constexpr int REFERRERS_MAX = 100000;

struct comparison {
	struct import_step *step;
	json_t *images;		  /* the report's entries; each starts with a tag or a digest */
	json_t *subjects;	  /* {digest: null} whose referrers have been requested */
	json_t *manifests, *gaps; /* of the report */
	bool as_subjects;	  /* the images belong to other repositories */
	size_t referrers;	  /* in all entries */
	bool vanished;		  /* the source responded with 404 for a listed tag */
	struct rule_failure limited; /* after a rate limit, it applies to all further images */
};

static int await_tags_page(struct rule *, struct arena *, const json_t *items, void *tags)
{
	for (size_t i = 0; i < json_array_size(items); i++) {
		const char *tag = json_string_value(json_array_get(items, i));

		if (tag != NULL && tag_valid(tag, strlen(tag)))
			json_object_set_new(tags, tag, json_null());
	}
	return 0;
}

/* A repository may have only an unfinished push, or may have been deleted meanwhile. */
static int await_list_tags(struct import_step *step, json_t **tags)
{
	struct rule *r = step->rule;
	struct paged_list list = {.name = r->peer_name,
				  .path = "tags/list",
				  .key = "tags",
				  .await_page = await_tags_page,
				  .arg = *tags = arena_own_json(r->run->arena, json_object())};
	int rc = await_import_list(step, &list);

	return rc == 404 ? 0 : rc > 0 ? rule_fail(r, ERR_UPSTREAM, "%s", list.refusal) : rc;
}

static void add_image(struct comparison *c, const char *tag, const char *digest)
{
	json_array_append_new(c->images,
			      json_pack("{s:s?, s:s?}", "tag", tag, "digest", digest));
}

static void add_revision(const struct digest *d, void *arg)
{
	char digest[DIGEST_TEXT_MAX];

	add_image(arg, NULL, digest_text(d, digest));
}

/* A bucket policy may allow listing only the blobs. That must not stop the tags. */
static int await_add_revisions(struct comparison *c)
{
	struct rule *r = c->step->rule;
	const char *reason;
	int rc = await_adopt_list_manifests(
		r->run->worker, r->run->arena, r->in_place,
		upstream_repository(r->run->arena, &r->run->remote, r->peer_name), add_revision,
		c, &reason);

	if (rc == 0 || rc == -ECANCELED)
		return rc;
	reason =
		arena_printf(r->run->arena, "the untagged images cannot be listed: %s", reason);
	if (rc == ERR_UNAVAILABLE)
		return rule_fail(r, rc, "%s", reason);
	json_object_set_new(c->step->report, "skipped", json_string(reason));
	return 0;
}

static int await_find_images(struct comparison *c)
{
	const json_t *given = json_object_get(c->step->request, "images");
	json_t *tags, *value;
	const char *tag;
	int rc;

	for (size_t i = 0; i < json_array_size(given); i++) {
		tag = strict_json_text(json_array_get(given, i), "tag");
		add_image(c, tag,
			  tag != NULL ? NULL
				      : strict_json_text(json_array_get(given, i), "digest"));
	}
	if (given != NULL)
		return 0;
	rc = await_list_tags(c->step, &tags);
	if (rc < 0)
		return rc;
	json_object_foreach(tags, tag, value)
		add_image(c, tag, NULL);
	return c->step->rule->in_place != NULL ? await_add_revisions(c) : 0;
}

/* Returns the status of the source's response, with *out set if it is 200, or an error. */
static int await_source_digest(struct rule *r, struct arena *a, const struct reference *ref,
			       struct digest *out)
{
	int rc = peer_side.await_resolve(r, a, ref, out);

	if (rc == 0 || rc == ERR_NOT_FOUND)
		return rc == 0 ? 200 : 404;
	return r->failure.temporary || r->failure.status < 400 ? rc : r->failure.status;
}

static int refuse_image(struct rule *r, struct arena *a, int status)
{
	r->failure.message = NULL;
	r->failure.source_lacks = status == 404;
	return rule_fail(r, ERR_UPSTREAM, "%s returned no digest for this tag (%d%s)",
			 upstream_host(a, &r->run->remote), status,
			 status != 412
				 ? ""
				 : ": a pull policy (vulnerabilities or signatures) blocks "
				   "it; turn the policy off for the import");
}

/* Returns 1 if the manifest has a lost blob, or lacks a foreign layer that the source has. */
static int await_is_incomplete(struct rule *r, struct arena *a, const struct digest *d)
{
	int rc = await_manifest_has_lost_blob(r->db, r->package_id, d);

	return rc == 0 ? await_lacks_foreign_layer(r, a, d) : rc;
}

/* Returns 1 or 0. A manifest that is requested by digest must also be complete. */
static int await_package_has(struct rule *r, struct arena *a, const struct reference *ref,
			     struct digest *out)
{
	int rc = local_side.await_resolve(r, a, ref, out);

	if (rc == 0 && ref->is_digest)
		rc = await_is_incomplete(r, a, out);
	if (rc < 0 && rc != ERR_NOT_FOUND && rc != -ECANCELED)
		return rule_fail(r, rc, "cannot look up this tag in this registry: %s",
				 err_text(rc));
	return rc == ERR_NOT_FOUND ? 0 : rc < 0 ? rc : rc == 0;
}

/* Appends each referrer of `subject` to `missing`, or to `parts` if the package has it. */
static int await_sort_referrers(struct comparison *c, struct rule *r, struct arena *a,
				const struct digest *subject, json_t *missing, json_t *parts)
{
	json_t *listed = arena_own_json(a, json_object()), *value;
	struct reference ref = {.is_digest = true};
	const char *key;
	struct digest found;
	int rc;

	rc = peer_side.await_referrers(r, a, subject, listed);
	c->step->rule->no_referrers_api |= r->no_referrers_api;
	if (r->no_referrers_api)
		json_object_set_new(c->step->report, "no_referrers_api", json_true());
	if (r->referrers_refused)
		json_object_set_new(c->step->report, "referrers_refused", json_true());
	json_object_foreach(listed, key, value) {
		if (rc < 0 || digest_parse(key, strlen(key), &ref.digest) < 0)
			continue;
		rc = await_package_has(r, a, &ref, &found);
		if (rc == 0 && ++c->referrers > REFERRERS_MAX)
			rc = ERR_LIMIT;
		if (rc >= 0)
			json_array_append_new(rc == 0 ? missing : parts, json_string(key));
	}
	return rc < 0 ? rc : 0;
}

static void add_gap(struct comparison *c, const char *digest, bool is_absent)
{
	json_object_set_new(c->gaps, digest, json_string(is_absent ? "absent" : "unchecked"));
}

/*
 * Accounts for each descriptor of a manifest that await_is_incomplete() has accepted, so the
 * source has none of the foreign layers that the package lacks. Only a cache lacks other blobs.
 */
static int await_sort_descriptors(struct comparison *c, struct rule *r, struct arena *a,
				  const struct digest *manifest, json_t *missing, json_t *parts)
{
	json_t *rows, *row;
	size_t i;
	int blobs = 0,
	    rc = await_manifest_descriptors(r->db, a, r->package_id, manifest, &rows);

	if (rc < 0)
		return rc;
	json_array_foreach(rows, i, row) {
		const char *digest = row_text(row, "digest");
		bool is_here = row_bool(row, "is_here"),
		     is_manifest = row_bool(row, "is_manifest");
		struct reference ref = {.is_digest = true};
		int status = row_bool(row, "is_foreign") ? 404 : 0;

		if (is_here && is_manifest)
			json_array_append_new(parts, json_string(digest));
		blobs += is_here && !is_manifest;
		if (is_here)
			continue;
		if (is_manifest && digest_parse(digest, strlen(digest), &ref.digest) == 0)
			status = await_source_digest(r, a, &ref, &(struct digest){});
		if (status < 0)
			return status;
		r->failure = (struct rule_failure){};
		if (status == 200)
			json_array_append_new(missing, json_string(digest));
		else
			add_gap(c, digest, status == 404);
	}
	json_object_set_new(c->manifests, digest_str(a, manifest), json_integer(blobs));
	return 0;
}

static int await_compare_part(struct comparison *c, struct rule *r, const char *text,
			      bool is_here, json_t *missing, json_t *parts)
{
	struct arena *a = arena_new();
	struct digest subject;
	int rc = digest_parse(text, strlen(text), &subject);

	json_object_set_new(c->subjects, text, json_null());
	if (rc == 0 && !r->no_referrers_api)
		rc = await_sort_referrers(c, r, a, &subject, missing, parts);
	if (rc == 0 && is_here)
		rc = await_sort_descriptors(c, r, a, &subject, missing, parts);
	arena_free(a);
	return rc;
}

/* Finds the missing platforms and referrers of an image, of its platforms and of its other
 * referrers. */
static int await_compare_referrers(struct comparison *c, struct rule *r, struct arena *a,
				   const struct digest *subject, json_t *image)
{
	json_t *parts = arena_own_json(a, json_pack("[s]", digest_str(a, subject))), *missing;
	int rc = 0;

	if (json_object_get(c->subjects, digest_str(a, subject)) != NULL)
		return 0;
	json_object_set_new(image, "referrers", missing = json_array());
	for (size_t i = 0; i < json_array_size(parts) && rc == 0; i++) {
		const char *part = json_string_value(json_array_get(parts, i));

		if (json_object_get(c->subjects, part) == NULL)
			rc = await_compare_part(c, r, part, i > 0 || !c->as_subjects, missing,
						parts);
	}
	return rc;
}

static int await_compare_tag(struct comparison *c, struct rule *r, struct arena *a,
			     json_t *image)
{
	const struct reference tag = {.tag = strict_json_text(image, "tag")};
	struct reference current = {.is_digest = true};
	struct digest source;
	int exists, rc = await_source_digest(r, a, &tag, &source);

	if (rc == 404) {
		c->vanished = true;
		json_object_set_new(image, "absent", json_true());
	}
	if (rc != 200)
		return rc < 0 ? rc : refuse_image(r, a, rc);
	exists = await_package_has(r, a, &tag, &current.digest);
	if (exists < 0)
		return exists;
	if (exists && !digest_equal(&source, &current.digest)) {
		struct digest ignored;

		rc = await_source_digest(r, a, &current, &ignored);
		if (rc < 0)
			return rc;
		r->failure = (struct rule_failure){};
		json_object_set_new(image, "source_has_current", json_boolean(rc == 200));
	}
	json_object_set_new(image, "digest", json_string(digest_str(a, &source)));
	if (!exists)
		return 0;
	json_object_set_new(image, "current", json_string(digest_str(a, &current.digest)));
	if (!digest_equal(&source, &current.digest))
		return 0;
	rc = await_copy_lacks_push_time(r->db, r->package_id, &source);
	if (rc > 0) {
		json_object_set_new(image, "lacks_push_time", json_true());
		rc = await_copy_unordered(r->db, r->package_id, &source);
	}
	if (rc > 0)
		json_object_set_new(image, "unordered", json_true());
	if (rc >= 0)
		rc = await_is_incomplete(r, a, &source);
	if (rc <= 0)
		return rc < 0 ? rc : await_compare_referrers(c, r, a, &source, image);
	json_object_set_new(image, "lost_layers", json_true());
	return 0;
}

static bool lacks_referrers(const json_t *image)
{
	return json_array_size(json_object_get(image, "referrers")) > 0;
}

/* Harbor keeps the objects of a deleted image until its next garbage collection. */
static int await_compare_revision(struct comparison *c, struct rule *r, struct arena *a,
				  json_t *image)
{
	const char *text = strict_json_text(image, "digest");
	bool asks_source = !json_is_true(json_object_get(c->step->request, "local_only"));
	struct reference ref = {.is_digest = true};
	struct digest found;
	int rc = digest_parse(text, strlen(text), &ref.digest);

	if (rc == 0)
		rc = c->as_subjects ? 1 : await_package_has(r, a, &ref, &found);
	if (rc == 1 && asks_source) {
		json_object_set_new(image, "current", json_string(text));
		rc = await_compare_referrers(c, r, a, &ref.digest, image);
		if (rc == 0 && !lacks_referrers(image))
			rc = 1;
	} else if (rc == 0 && asks_source) {
		rc = await_source_digest(r, a, &ref, &found);
	}
	if (rc == 404)
		add_gap(c, text, true);
	if (rc == 1 || rc == 404)
		json_object_set_new(image, "absent", json_true());
	return rc < 0 ? rc : 0;
}

static int await_compare_image(void *arg, struct arena *a, size_t i)
{
	struct comparison *c = arg;
	json_t *image = json_array_get(c->images, i);
	struct rule r = *c->step->rule; /* each task needs its own failure */
	int rc = 0;

	r.failure = c->limited;
	if (!r.failure.limited)
		rc = strict_json_text(image, "tag") != NULL
			     ? await_compare_tag(c, &r, a, image)
			     : await_compare_revision(c, &r, a, image);
	if (rc == -ECANCELED)
		return rc;
	if (rc < 0)
		(void)rule_fail(&r, rc, "%s", err_text(rc));
	if (r.failure.limited)
		c->limited = r.failure;
	if (r.failure.message != NULL)
		import_describe_failure(image, &r.failure);
	if (r.failure.source_lacks)
		json_object_set_new(image, "source_lacks", json_true());
	return 0;
}

/* Keeps an entry that is marked as absent only if the source still lists its tag, and one
 * without a tag only if it adds to what the tags report. */
static int await_report_images(struct comparison *c)
{
	struct rule *r = c->step->rule;
	json_t *tagged = arena_own_json(r->run->arena, json_object());
	json_t *kept = json_array(), *listed = NULL, *image;
	int rc = c->vanished ? await_list_tags(c->step, &listed) : 0;
	size_t i;

	r->failure = (struct rule_failure){};
	json_object_set_new(c->step->report, "images", kept);
	json_array_foreach(c->images, i, image) {
		const char *tag = strict_json_text(image, "tag"),
			   *digest = strict_json_text(image, "digest");
		bool absent = json_object_del(image, "absent") == 0;

		if (tag != NULL && digest != NULL)
			json_object_set_new(tagged, digest, json_null());
		if (tag != NULL ? !absent || rc < 0 || json_object_get(listed, tag) != NULL
				: !absent && (json_object_get(tagged, digest) == NULL ||
					      json_object_get(image, "current") != NULL))
			json_array_append(kept, image);
	}
	return rc == -ECANCELED ? rc : 0;
}

int await_import_comparison(struct import_step *step)
{
	struct job_run *run = step->rule->run;
	struct comparison c = {
		.step = step,
		.images = arena_own_json(run->arena, json_array()),
		.subjects = arena_own_json(run->arena, json_object()),
		.manifests = json_object(),
		.gaps = json_object(),
		.as_subjects = json_is_true(json_object_get(step->request, "as_subjects"))};
	int rc;

	json_object_set_new(step->report, "manifests", c.manifests);
	json_object_set_new(step->report, "gaps", c.gaps);
	rc = await_find_images(&c);
	if (rc == 0)
		rc = await_job_items(run, json_array_size(c.images), await_compare_image, &c);
	if (rc >= 0 && step->rule->package_id > 0) {
		rc = await_rule_package_visibility(step->rule->db, step->rule->package_id);
		if (rc >= 0)
			json_object_set_new(step->report, "visibility",
					    json_string(visibility_name((enum visibility)rc)));
	}
	return rc < 0 ? rc : await_report_images(&c);
}
