/* This registry as the source of a push rule or the target of a pull rule. */
#include <string.h>

#include "gateway/remote/fill.h"
#include "gateway/remote/rules/rule_private.h"
#include "gateway/transfer/adopt.h"
#include "metadb/registry/deletes.h"
#include "metadb/registry/lookups.h"
#include "metadb/registry/referrers.h"
#include "metadb/trust/policies.h"

constexpr int TAGS_PAGE = 1000;
constexpr int REFERRERS_MAX = 1000;
constexpr int REFERRERS_BYTES_MAX = 4 << 20;

static int await_find(struct rule *r, struct arena *a, const struct reference *ref,
		      struct manifest_info *out)
{
	return r->package_id == 0 ? ERR_NOT_FOUND
				  : await_manifest_find(r->db, a, r->package_id, ref, out);
}

static int await_resolve(struct rule *r, struct arena *a, const struct reference *ref,
			 struct digest *out)
{
	struct manifest_info info;
	int rc = await_find(r, a, ref, &info);

	if (rc == 0)
		*out = info.digest;
	return rc;
}

/* Fails if a pull by digest would be refused. No account's exemption applies. */
static int await_check_policy(struct rule *r, struct arena *a, int64_t manifest_id)
{
	const struct pull pull = {.manifest_id = manifest_id,
				  .as_attachment = true,
				  .silence_ms = r->run->worker->set->gateway_scan_lease};
	struct pull_refusal refusal;
	int rc = await_pull_refusal(r->db, a, &pull, &refusal);

	if (rc == 0 && refusal.enforced)
		return rule_fail(r, ERR_DENIED, "refused by the %s's pull policy: %s",
				 refusal.scope, refusal.message);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int await_read(struct rule *r, struct arena *a, struct manifest_body *m)
{
	struct manifest_info info;
	int rc = await_find(r, a, &(struct reference){.is_digest = true, .digest = m->digest},
			    &info);

	if (rc == 0 && r->exporting && info.violates_policy)
		rc = await_check_policy(r, a, info.id);
	if (rc == 0)
		rc = await_manifest_bytes(r->db, a, &info, &m->bytes);
	return rc < 0 ? rc : await_rule_parse(r, a, info.media_type, m);
}

static int await_referrers(struct rule *r, struct arena *a, const struct digest *subject,
			   json_t *out)
{
	struct referrer_query query = {.package_id = r->package_id,
				       .subject = *subject,
				       .count = REFERRERS_MAX,
				       .bytes = REFERRERS_BYTES_MAX};
	struct referrer_list list;
	int rc = await_referrers_list(r->db, a, &query, &list);

	if (rc < 0)
		return rc;
	if (list.more && r->source == &local_side)
		return rule_fail(r, ERR_LIMIT,
				 "%s has more than %d referrers, or more than 4 MiB of them",
				 digest_str(a, subject), REFERRERS_MAX);
	for (const struct referrer *item = list.item; item < list.item + list.count; item++) {
		const char *digest = digest_str(a, &item->digest);

		json_object_set_new(
			out, digest,
			json_pack("{s:s, s:s, s:I, s:s*, s:o*}", "mediaType", item->media_type,
				  "digest", digest, "size", (json_int_t)item->size,
				  "artifactType", item->artifact_type, "annotations",
				  item->annotations == NULL
					  ? NULL
					  : json_loads(item->annotations, 0, NULL)));
	}
	return 0;
}

static int await_tags(struct rule *r, struct paged_list *list)
{
	struct name_list page = {.more = r->package_id != 0};
	char last[TAG_MAX + 1] = "";
	int rc = 0;

	while (rc == 0 && page.more) {
		struct arena *a = arena_new();
		json_t *names = arena_own_json(a, json_array());

		rc = await_tags_list(r->db, a, r->package_id, last, TAGS_PAGE, &page);
		if (rc == 0 && page.count > 0) {
			snprintf(last, sizeof(last), "%s", page.name[page.count - 1]);
			for (size_t i = 0; i < page.count; i++)
				json_array_append_new(names, json_string(page.name[i]));
			rc = list->await_page(r, a, names, list->arg);
		}
		arena_free(a);
	}
	return rc;
}

struct manifest_source local_package(struct rule *r, struct arena *a)
{
	return (struct manifest_source){.worker = r->run->worker,
					.arena = a,
					.remote = &r->run->remote,
					.name = r->run->job.name,
					.job = true};
}

/*
 * Returns 1 if the blob needs no download, and 0 if it does. A failing bucket is an error, so
 * that an outage or a missing permission does not turn an adoption into a copy of everything.
 */
static int await_adopt_blob(struct rule *r, struct arena *a, const struct manifest_ref *blob)
{
	const struct adopted_blob wanted = {.who.account_id = r->run->job.account_id,
					    .package_id = r->package_id,
					    .digest = blob->digest,
					    .size = blob->size};
	struct worker *w = r->run->worker;
	const char *reason;
	int rc;

	if (r->in_place == NULL || w->bucket == NULL)
		return 0;
	rc = await_rule_check_admin(r);
	if (rc < 0)
		return rc;
	rc = r->planned_blobs != NULL ? await_adopt_check(w, a, r->in_place, &wanted, &reason)
				      : await_adopt(w, a, r->in_place, &wanted, &reason);
	/* In a dry run, a successful check counts as ADOPTION_CREATED. */
	r->adopted_blobs += rc == ADOPTION_CREATED;
	if (rc >= 0 || rc == ERR_NOT_FOUND || rc == ERR_CONFLICT)
		return rc == ADOPTION_CREATED || rc == ADOPTION_LINKED;
	if (rc == -ECANCELED)
		return rc;
	if (rc == ERR_DENIED && reason == NULL)
		reason = "the quota for storage is exhausted (403)";
	return rule_fail(r, rc, "%s could not be imported in place: %s",
			 digest_str(a, &blob->digest), reason != NULL ? reason : err_text(rc));
}

static int await_plan_blob(struct rule *r, struct arena *a, const struct manifest_ref *blob)
{
	struct blob_info info;
	int rc = r->package_id == 0 ? ERR_NOT_FOUND
				    : await_blob_find(r->db, a, r->package_id, &blob->digest,
						      false, &info);

	if (rc == 0 ? !info.lost : rc != ERR_NOT_FOUND)
		return rc;
	rc = rc == 0 ? 0 : await_adopt_blob(r, a, blob); /* adoption replaces no lost blob */
	if (rc < 0)
		return rc;
	json_object_set_new(rc > 0 ? r->adoptable : r->planned_blobs,
			    digest_str(a, &blob->digest), json_integer(blob->size));
	return 0;
}

static int await_copy_blob(struct rule *r, struct arena *a, const struct manifest_ref *blob)
{
	struct manifest_source package = local_package(r, a);
	struct fill_spec spec = {.remote = &r->run->remote,
				 .name = r->peer_name,
				 .digest = blob->digest,
				 .size = blob->size > 0 ? blob->size : -1,
				 .exceeds_quota = r->exceeds_quota,
				 .job = true};
	struct fill_result fill = {};
	const char *digest = digest_str(a, &blob->digest);
	int rc = 0;

	if (r->planned_blobs != NULL)
		return await_plan_blob(r, a, blob);
	if (r->package_id == 0)
		rc = await_remote_package(&package, false, &r->package_id);
	spec.package_id = r->package_id;
	if (rc == 0)
		rc = await_adopt_blob(r, a, blob);
	if (rc > 0)
		return 0;
	if (rc == 0)
		rc = await_fill(r->run->worker, a, &spec, &fill);
	r->copied_blobs += rc == 0 && fill.transferred > 0;
	r->run->result.copied_size += (int64_t)fill.transferred;
	if (rc == 0 || rc == -ECANCELED || r->failure.message != NULL)
		return rc;
	if (fill.message == NULL)
		fill.message = err_text(rc);
	r->failure.blob = blob->digest;
	r->failure.widespread = rc == ERR_FULL;
	r->failure.temporary = rc == ERR_UPSTREAM && fill.state != REMOTE_REFUSED;
	r->failure.limited = fill.state == REMOTE_LIMITED;
	r->failure.retry_after = r->failure.limited ? fill.retry_after : 0;
	if (rc == ERR_FULL)
		return rule_fail(r, rc, "%s could not be copied to this registry: %s (507)",
				 digest, fill.message);
	r->failure.source_lacks = fill.absent;
	if (fill.absent)
		fill.message = "404 Not Found: the source does not have this blob";
	return rule_fail(r, rc, "%s could not be copied: %s", digest, fill.message);
}

static int conflict_or(int rc)
{
	return rc == ERR_FIXED_TAG || rc == ERR_PRECONDITION ? ERR_CONFLICT : rc;
}

static int await_write(struct rule *r, struct arena *a, const struct manifest_body *m,
		       const char *tag, const char *current)
{
	static const char *const any = "*";
	struct manifest_source package = local_package(r, a);
	struct manifest_precondition unchanged = {
		.by_tag = true, .if_match = &current, .if_match_count = 1};
	struct manifest_precondition absent = {
		.by_tag = true, .if_none_match = &any, .if_none_match_count = 1};
	struct manifest_target target = {.package_id = r->package_id,
					 .publisher_id = r->publisher_id,
					 .tags = &tag,
					 .tags_count = tag != NULL};
	struct manifest_put put = {};
	const char *digest = digest_str(a, &m->digest);
	int rc = await_copy_keep_rank(r->db, r->package_id, &m->digest);

	if (rc < 0)
		return rc;
	if (current != NULL)
		target.precondition = current[0] == '\0' ? &absent : &unchanged;
	rc = await_manifest_store(&package, m, &target, &put);
	if (rc == ERR_NOT_FOUND && put.missing_children_count > 0 &&
	    r->run->worker->set->gateway_sparse_indexes) {
		target.sparse = true;
		rc = await_manifest_store(&package, m, &target, &put);
	}
	if (rc == 0)
		r->package_id = put.package_id;
	else if (rc == ERR_DENIED)
		return rule_fail(
			r, rc,
			"%s could not be copied to this registry: the quota for storage "
			"or versions is exhausted (403)",
			digest);
	else if (rc == ERR_NOT_FOUND && put.missing_children_count > 0)
		return rule_fail(
			r, rc,
			"%s could not be copied: 404 Not Found: the index %s lists this "
			"manifest, but the source does not have it. To copy incomplete "
			"indexes, set gateway.sparse_indexes=on",
			digest_str(a, put.missing_children), digest);
	return conflict_or(rc);
}

static int await_delete(struct rule *r, struct arena *, const char *tag, const char *current)
{
	struct manifest_precondition unchanged = {
		.by_tag = true, .if_match = &current, .if_match_count = 1};

	return conflict_or(
		await_tag_delete(r->db, &(struct actor){.account_id = r->run->job.account_id},
				 r->package_id, tag, &unchanged, false));
}

static int await_delete_manifest(struct rule *r, struct arena *, const struct digest *d,
				 struct digest *needed_by)
{
	return conflict_or(await_manifest_delete(
		r->db, &(struct actor){.account_id = r->run->job.account_id}, r->package_id, d,
		DELETE_REVOKE, needed_by));
}

const struct side local_side = {await_resolve, await_read,	     await_referrers,
				await_tags,    await_copy_blob,	     await_write,
				await_delete,  await_delete_manifest};
