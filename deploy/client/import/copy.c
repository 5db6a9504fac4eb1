/* Has the gateways copy a repository's images in batches, in the source's push order. */
#include "deploy/client/import/import.h"

constexpr int BATCH_SIZE = 50;

/* Returns the entry of a batch for a compared image. */
static json_t *describe_image(const struct repository *r, const json_t *image)
{
	const char *tag = string_at(image, "tag"), *digest = text_at(image, "digest");
	const char *time = or_else(json_string_value(json_object_get(r->push_times, tag)),
				   json_string_value(json_object_get(r->push_times, digest)));
	const char *replaces = option("--replace") == NULL ? text_at(image, "current") : NULL;

	return pack("{ss* ss ss* ss* ss*}", "tag", tag, "digest", digest, "pushed_at", time,
		    "replaces", replaces, "updated_at",
		    json_string_value(json_object_get(r->update_times, digest)));
}

/* Like strcmp(), but 9 precedes 10. */
static int compare_versions(const char *a, const char *b)
{
	for (;; a++, b++) {
		size_t a_digits = strspn(a, "0123456789"), b_digits = strspn(b, "0123456789");

		if (a_digits > 0 && b_digits > 0 && a_digits != b_digits)
			return a_digits < b_digits ? -1 : 1;
		if (*a != *b || *a == '\0')
			return *a - *b;
	}
}

/* The sources report times in UTC. Without times, the highest version is last, because a
 * package displays the metadata of its newest tag. */
static int compare_push_order(const void *left, const void *right)
{
	const json_t *a = *(json_t *const *)left, *b = *(json_t *const *)right;
	int order = strcmp(text_at(a, "pushed_at"), text_at(b, "pushed_at"));

	return order != 0 ? order : compare_versions(text_at(a, "tag"), text_at(b, "tag"));
}

static json_t *without_tags(const struct repository *r, const json_t *images)
{
	json_t *bare = pack("[]"), *image;
	size_t i;

	json_array_foreach(images, i, image) {
		image = describe_image(r, image);
		json_object_del(image, "tag");
		json_array_append(bare, image);
	}
	return bare;
}

static json_t *run_batch(struct repository *r, json_t *images)
{
	json_t *fields = pack("{sO* sO* sb}", "publisher_id", member(r->owner, "publisher_id"),
			      "exceed_quota", member(r->owner, "has_source_quota"), "dry_run",
			      is_dry_run());
	struct step_result step;
	json_t *image;
	size_t i;

	json_object_update(fields, r->target);
	step = run_step(STEP_BATCH, r->owner, fields, images);
	for (i = 0; i < json_array_size(step.reports); i++)
		report_batch(r, json_array_get(step.reports, i));
	json_array_foreach(step.images, i, image)
		if (true_at(image, "copied") && string_at(image, "pushed_at") == NULL)
			report_dated_by_build(r);
	return step.images;
}

/* A new package gets its settings between its first images and their tags. */
static json_t *run_first_batch(struct repository *r, json_t *images)
{
	json_t *results = run_batch(r, without_tags(r, images)), *errors = pack("{}"), *image;
	size_t i;

	json_array_foreach(results, i, image) {
		if (true_at(image, "copied")) {
			apply_package_settings(r);
			record_visibility(r);
			r->is_new = false;
			return run_batch(r, images);
		}
		json_object_set(errors, text_at(image, "digest"),
				pack("{sO* sO*}", "message", member(image, "message"),
				     "source_lacks", member(image, "source_lacks")));
	}
	json_array_foreach(images, i, image)
		json_object_update(image, json_object_get(errors, text_at(image, "digest")));
	return images;
}

static void record_results(const struct repository *r, const json_t *results)
{
	json_t *unlisted = pack("{}"), *image;
	size_t i;

	json_array_foreach(results, i, image) {
		const char *message = text_at(image, "message");

		record_damage(r, image);
		if (!true_at(image, "copied")) {
			account_for_failure(r, image);
			continue;
		}
		if (string_at(image, "tag") != NULL) {
			record_tag(r, image);
			report_result(RESULT_COPIED, image_name(r, image), NULL);
		} else {
			totals.untagged++;
		}
		if (integer_at(image, "unlisted") > 0)
			json_object_set(unlisted, text_at(image, "digest"),
					member(image, "unlisted"));
		else if (*message != '\0')
			report_result(RESULT_FAILED, r->package, message);
	}
	report_unlisted(r, (size_t)sum_values(unlisted));
	save_records();
}

/* Plans the copy without reading a manifest. Layers that images share count for each. */
static void estimate_copy(struct repository *r)
{
	json_t *quota = NULL, *image;
	size_t i;

	json_array_foreach(r->wanted, i, image) {
		const char *digest = text_at(image, "digest");

		json_object_set(r->blobs, digest, json_object_get(r->sizes, digest));
		totals.untagged += string_at(image, "tag") == NULL;
	}
	if (member(r->owner, "path") != NULL && !true_at(r->owner, "has_source_quota"))
		quota = call_registry("GET", format("%s/quota", text_at(r->owner, "path")),
				      NULL)
				.body;
	if (json_is_integer(member(quota, "size")))
		r->quota_left =
			MAX(integer_at(quota, "size") - integer_at(quota, "used_size"), 1);
	report_plan(r);
}

void copy_repository(struct repository *r)
{
	size_t count = json_array_size(r->wanted), i;
	json_t *repaired = run_batch(r, without_tags(r, r->unordered)), *image;

	if (estimates_sizes()) {
		if (count > 0)
			estimate_copy(r);
		return;
	}
	json_array_foreach(repaired, i, image)
		if (!true_at(image, "copied"))
			report_skipped(r->package, "cannot record a push time: %s",
				       text_at(image, "message"));
	json_array_foreach(r->wanted, i, image)
		json_array_set(r->wanted, i, describe_image(r, image));
	r->wanted = sorted_array(r->wanted, compare_push_order);
	for (size_t first = 0; first < count; first += BATCH_SIZE) {
		struct arena *outer = begin_scope();
		json_t *images = pack("[]");

		for (i = first; i < MIN(count, first + BATCH_SIZE); i++)
			json_array_append(images, json_array_get(r->wanted, i));
		if (!is_dry_run())
			notice("%s: %zu of %zu %s left", r->package, count - first, count,
			       (size_t)r->wanted_tags == count ? "tags"
			       : r->wanted_tags == 0	       ? "untagged images"
							       : "tags and untagged images");
		report_progress((double)first / (double)count);
		record_results(r, r->is_new && !is_dry_run() ? run_first_batch(r, images)
							     : run_batch(r, images));
		end_scope(outer);
	}
	if (count > 0 && is_dry_run())
		report_plan(r);
}
