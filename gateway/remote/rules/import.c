/*
 * Copies a batch of images for `packhouse import`, which has compared the registries itself.
 * Each image is attempted once; the command decides about retries. The request and the report
 * are described in gateway/openapi/imports.json.
 */
#include <stdlib.h>
#include <string.h>

#include "gateway/remote/rules/rule_private.h"
#include "gateway/text/strict_json.h"

#define PLANNED_BLOBS_MAX 100000

/* Appends the image's result. After a rate limit, r->failure applies to all further images. */
static int await_import_image(struct rule *r, struct arena *a, const json_t *image,
			      json_t *results)
{
	const char *text = strict_json_text(image, "digest"),
		   *tag = strict_json_text(image, "tag");
	const struct rule_failure *f = &r->failure;
	struct copy c = copy_new(r, a);
	struct digest d;
	int referrers = 0,
	    rc = f->limited ? ERR_UPSTREAM : digest_parse(text, strlen(text), &d);

	if (!f->limited)
		r->failure = (struct rule_failure){0};
	if (rc == 0 && json_object_size(r->planned_blobs) > PLANNED_BLOBS_MAX)
		rc = ERR_LIMIT;
	if (rc == 0)
		rc = await_rule_check_admin(r);
	if (rc == 0)
		rc = await_copy_manifest(&c, &d, false);
	if (rc == 0)
		referrers = await_copy_referrers(&c);
	if (rc == 0 && tag != NULL && r->planned_blobs == NULL)
		rc = await_copy_tag(r, a, tag, &d, NULL);
	if (rc == -ECANCELED || referrers == -ECANCELED)
		return -ECANCELED;
	if (rc == ERR_CONFLICT)
		(void)rule_fail(r, rc, "the tag is immutable in this registry");
	else if (rc < 0 || referrers < 0)
		(void)rule_fail(r, rc < 0 ? rc : referrers, "%s",
				err_text(rc < 0 ? rc : referrers));
	json_array_append_new(results,
			      json_pack("{s:s, s:s?, s:b, s:i, s:s?, s:s?, s:i}", "digest",
					text, "tag", tag, "copied", rc == 0, "unlisted",
					c.unlisted, "message", f->message, "retry",
					f->limited     ? "limited"
					: f->temporary ? "temporary"
						       : NULL,
					"retry_after", f->retry_after));
	return 0;
}

/* The API has validated the request. */
int await_rule_import_batch(struct rule *r)
{
	struct job_run *run = r->run;
	const json_t *request =
		arena_own_json(run->arena, json_loads(run->job.request, 0, NULL));
	const json_t *images = json_object_get(request, "images");
	json_t *results = arena_own_json(run->arena, json_array());
	json_t *blobs = arena_own_json(run->arena, json_object());
	char *report;
	int rc = 0;

	r->peer_name = strict_json_text(request, "source");
	r->publisher_id = json_integer_value(json_object_get(request, "publisher_id"));
	r->in_place = strict_json_text(request, "in_place");
	r->admin_id = json_integer_value(json_object_get(request, "admin_id"));
	r->adoptable = arena_own_json(run->arena, json_object());
	if (json_is_true(json_object_get(request, "dry_run")))
		r->planned_blobs = blobs;
	if (strict_json_text(request, "package") == NULL)
		r->package_id = 0;
	for (size_t i = 0; i < json_array_size(images) && rc == 0; i++) {
		struct arena *a = arena_new();

		rc = await_import_image(r, a, json_array_get(images, i), results);
		arena_free(a);
	}
	if (rc < 0)
		return rc;
	report = json_dumps(
		arena_own_json(run->arena,
			       json_pack("{s:s, s:O, s:O, s:O, s:i, s:i, s:i}", "state", "done",
					 "images", results, "blobs", blobs, "adoptable",
					 r->adoptable, "downloads", r->downloads,
					 "adopted_blobs", r->adopted_blobs, "copied_blobs",
					 r->copied_blobs)),
		JSON_COMPACT);
	if (report == NULL)
		fatal("out of memory");
	arena_defer(run->arena, free, report);
	run->result.report = report;
	return 0;
}
