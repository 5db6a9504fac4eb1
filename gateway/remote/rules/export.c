/*
 * A step of `packhouse package export`, which is one job of a temporary push rule. Unlike a
 * rule's ordinary run, it includes untagged versions, obeys pull policies and reports every
 * failure. It keeps no state: it asks the target for each manifest and blob, and sends what is
 * missing. gateway/openapi/remotes.json describes the request and the report.
 */
#include <string.h>

#include "gateway/remote/rules/import.h"
#include "gateway/text/json_print.h"
#include "proto/json/strict_json.h"

constexpr int SLICE_MS = 2000;

static int await_export_tag(struct rule *r, struct arena *a, const struct digest *d)
{
	const struct reference ref = {.tag = r->tag.reference};
	struct digest found;
	int rc = peer_side.await_resolve(r, a, &ref, &found);

	if (rc == ERR_NOT_FOUND ||
	    (rc == 0 && r->run->remote.replace && !digest_equal(d, &found))) {
		r->tag.digest = digest_str(a, d);
		rc = await_copy_tag(r, a, ref.tag, d, rc == 0 ? digest_str(a, &found) : "");
		if (rc == 0)
			rc = peer_side.await_resolve(r, a, &ref, &found);
	}
	if (rc == ERR_CONFLICT || (rc == 0 && !digest_equal(d, &found)))
		return rule_fail(r, ERR_CONFLICT,
				 "the tag differs at the target; delete it there%s",
				 r->run->remote.replace ? "" : ", or use --replace");
	return rc;
}

/* `verified`: this step has exported the same version under another tag. */
static int await_export_image(struct rule *r, const char *digest, const char *tag,
			      bool verified)
{
	struct arena *a = arena_new();
	struct copy c = copy_new(r, a);
	struct digest d;
	int referrers = 0, rc = digest_parse(digest, strlen(digest), &d);

	r->tag = (struct rule_tag){.reference = tag, .verify = true};
	r->warning = NULL;
	if (rc == 0 && !verified)
		rc = await_copy_manifest(&c, &d, false);
	if (rc == 0)
		referrers = await_copy_referrers(&c);
	if (rc == 0 && referrers != -ECANCELED && *tag != '\0')
		rc = await_export_tag(r, a, &d);
	arena_free(a);
	rc = rc < 0 ? rc : referrers;
	if (rc == 0 && r->warning != NULL)
		return rule_fail(r, ERR_UPSTREAM, "%s", r->warning);
	return rc < 0 ? rule_fail(r, rc, "%s", err_text(rc)) : 0;
}

int await_rule_export_step(struct rule *r)
{
	struct arena *a = r->run->arena;
	json_t *after = json_object_get(
		arena_own_json(a, json_loads(r->run->job.request, 0, NULL)), "after");
	json_t *rows, *images = json_array();
	json_t *report =
		arena_own_json(a, json_pack("{s:s, s:o}", "state", "done", "images", images));
	const char *verified = "", *tag = strict_json_text(after, "tag");
	int64_t end_ms = clock_now_ms() + SLICE_MS;
	size_t i;
	int rc = await_rule_export_page(r->db, a, r->package_id,
					json_integer_value(json_object_get(after, "version")),
					tag, &rows);

	if (rc < 0 || r->package_id == 0)
		return rc < 0 ? rc : ERR_NOT_FOUND;
	r->exporting = r->updating = true;
	for (i = 0; i < json_array_size(rows) && (i == 0 || clock_now_ms() < end_ms) &&
		    !r->failure.temporary;
	     i++) {
		json_t *row = json_array_get(rows, i), *image;
		const char *digest = strict_json_text(row, "digest");

		if (json_is_true(json_object_get(row, "part")))
			continue;
		tag = strict_json_text(row, "tag");
		rc = await_export_image(r, digest, tag, strcmp(digest, verified) == 0);
		if (rc == -ECANCELED)
			return rc;
		/* A temporary failure gets a step of its own, which the command can repeat. */
		if (r->failure.temporary && i > 0)
			break;
		verified = rc == 0 ? digest : "";
		image = json_pack("{s:s, s:s?}", "digest", digest, "tag",
				  *tag != '\0' ? tag : NULL);
		if (rc < 0)
			import_describe_failure(image, &r->failure);
		json_array_append_new(images, image);
		r->failure = (struct rule_failure){.temporary = r->failure.temporary};
	}
	after = i < json_array_size(rows) || i == EXPORT_PAGE ? json_array_get(rows, i - 1)
							      : json_null();
	json_object_del(after, "digest");
	json_object_del(after, "part");
	json_object_set(report, "next", after);
	r->run->result.report = json_print(a, report);
	return 0;
}
