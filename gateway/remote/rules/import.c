/* Runs a step of an import, and copies its batches of images. */
#include "gateway/remote/rules/import.h"

#include <string.h>

#include "gateway/text/json_print.h"
#include "metadb/registry/quotas.h"
#include "proto/json/strict_json.h"

constexpr int PLANNED_BLOBS_MAX = 100000;

void import_describe_failure(json_t *out, const struct rule_failure *f)
{
	const char *retry = f->limited ? "limited" : f->temporary ? "temporary" : NULL;

	json_object_update_new(out, json_pack("{s:s?, s:s?, s:i}", "message", f->message,
					      "retry", retry, "retry_after", f->retry_after));
}

/* Sets the tag if it still has the digest `replaces`. ERR_PRECONDITION: a user has changed it.
 */
static int await_import_tag(struct rule *r, struct arena *a, const char *tag,
			    const struct digest *d, const char *replaces)
{
	struct digest now;
	int rc = await_copy_tag(r, a, tag, d, replaces);

	if (rc != ERR_CONFLICT || replaces == NULL)
		return rc;
	rc = local_side.await_resolve(r, a, &(struct reference){.tag = tag}, &now);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (rc == 0 && digest_equal(&now, d)) /* an earlier attempt has set it */
		return 0;
	return strcmp(rc == 0 ? digest_str(a, &now) : "", replaces) == 0 ? ERR_CONFLICT
									 : ERR_PRECONDITION;
}

/* Appends the image's result. After a rate limit, r->failure applies to all further images. */
static int await_import_image(struct rule *r, struct arena *a, const json_t *image,
			      json_t *results)
{
	const char *text = strict_json_text(image, "digest"),
		   *tag = strict_json_text(image, "tag");
	const struct rule_failure *f = &r->failure;
	struct copy c = copy_new(r, a);
	struct digest d;
	json_t *result;
	int referrers = 0,
	    rc = f->limited ? ERR_UPSTREAM : digest_parse(text, strlen(text), &d);

	if (!f->limited)
		r->failure = (struct rule_failure){};
	if (rc == 0 && json_object_size(r->planned_blobs) > PLANNED_BLOBS_MAX)
		rc = ERR_LIMIT;
	if (rc == 0)
		rc = await_rule_check_admin(r);
	if (rc == 0)
		rc = await_copy_manifest(&c, &d, false);
	if (rc == 0 && r->quota_full && json_array_size(c.copied) > 0)
		rc = rule_fail(r, ERR_DENIED,
			       "the quota for storage or versions is exhausted (403)");
	if (rc == 0)
		referrers = await_copy_referrers(&c);
	if (rc == 0 && tag != NULL && r->planned_blobs == NULL)
		rc = await_import_tag(r, a, tag, &d, strict_json_text(image, "replaces"));
	if (rc == 0 && r->planned_blobs == NULL)
		rc = await_copy_order(r, &d, image, false);
	if (rc == -ECANCELED || referrers == -ECANCELED)
		return -ECANCELED;
	if (rc == ERR_CONFLICT)
		(void)rule_fail(r, rc, "the tag is immutable in this registry");
	else if (rc == ERR_PRECONDITION)
		(void)rule_fail(r, ERR_CONFLICT, "the tag was changed during the import");
	else if (rc < 0 || referrers < 0)
		(void)rule_fail(r, rc < 0 ? rc : referrers, "%s",
				err_text(rc < 0 ? rc : referrers));
	result = json_pack("{s:s, s:s?, s:b, s:i}", "digest", text, "tag", tag, "copied",
			   rc == 0, "unlisted", c.unlisted);
	if (rc == ERR_PRECONDITION)
		json_object_set_new(result, "changed", json_true());
	if (f->source_lacks)
		json_object_set_new(result, "source_lacks", json_true());
	import_describe_failure(result, f);
	json_array_append_new(results, result);
	return 0;
}

static void plan_limit(struct import_step *step, const char *field, int64_t left)
{
	step->rule->quota_full |= left <= 0;
	if (left != INT64_MAX)
		json_object_set_new(step->report, field, json_integer(left > 0 ? left : 0));
}

/* A dry run stores nothing, so it has to look at the quota itself. */
static int await_plan_quota(struct import_step *step)
{
	struct rule *r = step->rule;
	struct quota quota;
	int64_t versions;
	int rc = await_quota(r->db, r->run->job.account_id, r->package_id, true, &quota);

	if (rc == 0)
		rc = await_quota_versions_left(r->db, r->package_id, &quota, &versions);
	if (rc < 0)
		return rc;
	if (r->exceeds_quota && !quota.of_package)
		quota.bytes = -1;
	plan_limit(step, "quota_left", quota_remaining(&quota));
	plan_limit(step, "versions_left", versions);
	return 0;
}

static int await_import_batch(struct import_step *step)
{
	struct rule *r = step->rule;
	const json_t *images = json_object_get(step->request, "images");
	json_t *results = arena_own_json(r->run->arena, json_array());
	json_t *blobs = arena_own_json(r->run->arena, json_object());
	int rc = 0;

	r->publisher_id = json_integer_value(json_object_get(step->request, "publisher_id"));
	r->exceeds_quota = json_is_true(json_object_get(step->request, "exceed_quota"));
	r->adoptable = arena_own_json(r->run->arena, json_object());
	if (json_is_true(json_object_get(step->request, "dry_run")))
		r->planned_blobs = blobs;
	if (r->planned_blobs != NULL && strict_json_text(step->request, "package") != NULL)
		rc = await_plan_quota(step);
	for (size_t i = 0; i < json_array_size(images) && rc == 0; i++) {
		struct arena *a = arena_new();

		rc = await_import_image(r, a, json_array_get(images, i), results);
		arena_free(a);
	}
	json_object_update_new(step->report,
			       json_pack("{s:O, s:O, s:O, s:i, s:i, s:i}", "images", results,
					 "blobs", blobs, "adoptable", r->adoptable, "downloads",
					 r->downloads, "adopted_blobs", r->adopted_blobs,
					 "copied_blobs", r->copied_blobs));
	json_object_set_new(step->report, "copied_size",
			    json_integer(r->run->result.copied_size));
	return rc;
}

/* A listing or a comparison reports its failure instead of being repeated by the runner. */
static int await_survey(struct import_step *step, const char *kind)
{
	struct rule *r = step->rule;
	int rc = await_rule_check_admin(r);

	if (rc == 0)
		rc = strcmp(kind, "listing") == 0 ? await_import_listing(step)
						  : await_import_comparison(step);
	if (rc == -ECANCELED)
		return rc;
	json_object_set_new(step->report, "step", json_string(kind));
	if (rc < 0) {
		(void)rule_fail(r, rc, "%s", err_text(rc));
		import_describe_failure(step->report, &r->failure);
		json_object_set_new(step->report, "status", json_integer(step->status));
	}
	return 0;
}

int await_rule_import_step(struct rule *r)
{
	struct job_run *run = r->run;
	struct import_step step = {
		.rule = r,
		.request = arena_own_json(run->arena, json_loads(run->job.request, 0, NULL)),
		.report = arena_own_json(run->arena, json_pack("{s:s}", "state", "done"))};
	const char *kind = strict_json_text(step.request, "step");
	int rc;

	r->peer_name = strict_json_text(step.request, "source");
	r->in_place = strict_json_text(step.request, "in_place");
	r->admin_id = json_integer_value(json_object_get(step.request, "admin_id"));
	if (strict_json_text(step.request, "package") == NULL)
		r->package_id = 0;
	rc = kind != NULL ? await_survey(&step, kind) : await_import_batch(&step);
	if (rc == 0)
		run->result.report = json_print(run->arena, step.report);
	return rc;
}
