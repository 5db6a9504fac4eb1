/*
 * Copies an image in dependency order: blobs, images, indexes, referrers. A manifest at the
 * target therefore implies that its children and blobs are there too, unless the target has
 * lost them. A verification does not rely on that, and asks for each of them. So does the copy
 * of a manifest that this registry has with a blob that is marked as lost. Foreign layers are
 * optional, so they are checked even if the target has their manifest.
 *
 * Referrers can appear and disappear at any time, so each check of a tag lists those of every
 * manifest below it. The manifests themselves are read from this registry whenever it has them.
 */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"
#include "metadb/registry/block_verdicts.h"

/* As for pushes: index_check_limits(). */
constexpr int DEPTH_MAX = 16;
constexpr int MANIFESTS_MAX = 20000;

struct copy copy_new(struct rule *r, struct arena *a)
{
	return (struct copy){.rule = r,
			     .seen = arena_own_json(a, json_object()),
			     .copied = arena_own_json(a, json_array()),
			     .subjects = arena_own_json(a, json_array())};
}

struct image {
	struct rule *rule;
	const struct manifest *manifest;
};

/* An index may list blobs too, as BuildKit's caches do. */
static bool is_blob(const struct manifest *m, const struct manifest_ref *ref)
{
	return m->kind == MANIFEST_IMAGE || !manifest_ref_may_be_child(ref);
}

/* An image's config is the item after its last layer. */
static int await_copy_blob(void *arg, struct arena *a, size_t i)
{
	const struct image *image = arg;
	const struct manifest *m = image->manifest;
	const struct manifest_ref *blob = i < m->ref_count ? &m->refs[i] : &m->config;

	if (!is_blob(m, blob))
		return 0;
	for (size_t earlier = 0; earlier < i; earlier++)
		if (digest_equal(&m->refs[earlier].digest, &blob->digest) &&
		    (blob->foreign || !m->refs[earlier].foreign))
			return 0;
	if (blob->foreign)
		return await_copy_foreign_layer(image->rule, a, blob, false);
	return image->rule->target->await_copy_blob(image->rule, a, blob);
}

/* Fails if the manifest is blocked here, whichever way it is about to be copied. */
static int await_check_block(struct rule *r, struct arena *a, const struct manifest_body *m)
{
	const struct reference ref = {.is_digest = true, .digest = m->digest};
	struct manifest_info stored;
	const char *message;
	int rc = r->package_id == 0
			 ? ERR_NOT_FOUND
			 : await_manifest_find(r->db, a, r->package_id, &ref, &stored);

	if (rc == ERR_NOT_FOUND)
		rc = await_manifest_block(r->db, a, r->run->job.account_id, m, &message);
	else if (rc == 0 && stored.may_be_blocked)
		rc = await_version_block(r->db, a, stored.id, NULL, &message);
	else
		return rc;
	if (rc == 0)
		return rule_fail(r, ERR_DENIED, "%s", message);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int await_visit(struct copy *c, const struct digest *d, bool present, int depth);

/* An entry without a media type is a blob if the source has no such manifest. */
static int await_copy_untyped(struct rule *r, const struct manifest_ref *ref)
{
	struct arena *a = arena_new();
	int rc = r->target->await_copy_blob(r, a, ref);

	arena_free(a);
	return rc == ERR_NOT_FOUND ? ERR_UPSTREAM : rc;
}

/* A child may be missing at the source. The target decides whether it accepts a sparse index.
 */
static int await_visit_children(struct copy *c, const struct manifest *m, bool present,
				int depth)
{
	int rc = 0;

	for (size_t i = 0; i < m->ref_count && (rc == 0 || rc == ERR_NOT_FOUND); i++) {
		const struct manifest_ref *ref = &m->refs[i];

		if (is_blob(m, ref))
			continue;
		rc = await_visit(c, &ref->digest, present, depth + 1);
		if (rc == ERR_NOT_FOUND && !present && *ref->media_type == '\0')
			rc = await_copy_untyped(c->rule, ref);
	}
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A rule records the referrers that it writes, and its intent beforehand. */
static int await_write_by_digest(struct rule *r, struct arena *a, const struct manifest_body *m)
{
	const struct remote_job *job = &r->run->job;
	struct rule_referrer row = {.digest = digest_str(a, &m->digest), .pending = true};
	int rc = 0;

	if (r->source == &peer_side && !is_import(r)) /* they return with their subject */
		rc = await_rule_referrers_expect(r->db, job, row.digest);
	if (rc == 0 && m->parsed.has_subject && !is_import(r)) {
		row.subject = digest_str(a, &m->parsed.subject.digest);
		rc = await_rule_referrer_record(r->db, job, &row);
	}
	if (rc == 0)
		rc = r->target->await_write(r, a, m, NULL, NULL);
	row.pending = false;
	return rc < 0 || row.subject == NULL ? rc
					     : await_rule_referrer_record(r->db, job, &row);
}

/* Copies the blobs and children that the target lacks. */
static int await_copy_parts(struct copy *c, const struct manifest *m, int depth)
{
	int rc = await_job_items(c->rule->run, m->ref_count + (m->kind == MANIFEST_IMAGE),
				 await_copy_blob, &(struct image){c->rule, m});
	const struct rule_failure *f = &c->rule->failure;

	/* An import waits out temporary failures, which must not include a lost layer. */
	if (rc == ERR_UPSTREAM && is_import(c->rule) && f->temporary && !f->limited &&
	    f->blob.algorithm != 0 && m->kind == MANIFEST_IMAGE && m->ref_count > 0)
		rc = await_peer_check_storage(c->rule,
					      digest_equal(&f->blob, &m->config.digest)
						      ? &m->refs[m->ref_count - 1].digest
						      : &m->config.digest);
	if (rc == 0)
		rc = await_visit_children(c, m, false, depth);
	return rc == ERR_NOT_FOUND ? ERR_UPSTREAM : rc; /* of a blob, not of this manifest */
}

/* For a manifest that the target has: copies its foreign layers, and visits its children. */
static int await_complete_present(struct copy *c, const struct manifest *m, int depth)
{
	int rc = 0;

	for (size_t i = 0; i < m->ref_count && rc == 0; i++)
		if (m->refs[i].foreign) {
			struct arena *a = arena_new();

			rc = await_copy_foreign_layer(c->rule, a, &m->refs[i], true);
			arena_free(a);
		}
	if (rc == 0)
		rc = await_visit_children(c, m, true, depth);
	return rc == ERR_NOT_FOUND ? ERR_UPSTREAM : rc;
}

static int await_copy_missing(struct copy *c, struct arena *a, const struct manifest_body *m,
			      int depth)
{
	struct rule *r = c->rule;
	const char *digest = digest_str(a, &m->digest);
	int rc = await_check_audience(r, a, &m->digest, false);

	if (rc == 0)
		rc = await_copy_parts(c, &m->parsed, depth);
	if (rc == 0 && r->planned_blobs == NULL)
		rc = await_write_by_digest(r, a, m);
	if (rc == 0)
		json_array_append_new(c->copied, json_string(digest));
	if (r->source == &peer_side && (rc < 0 || r->planned_blobs != NULL)) {
		int kept = await_rule_manifest_keep(
			r->db, r->run->job.account_id, digest,
			&(struct kept_manifest){m->parsed.media_type, m->bytes});

		rc = rc < 0 ? rc : kept;
	}
	return rc == ERR_NOT_FOUND ? ERR_UPSTREAM : rc;
}

/* The recursion ends at DEPTH_MAX. ERR_NOT_FOUND: the source lacks the manifest. */
static int await_visit(struct copy *c, const struct digest *d, bool present, int depth)
{
	struct rule *r = c->rule;
	struct manifest_body m = {.digest = *d};
	char digest[DIGEST_TEXT_MAX];
	bool verify = r->tag.verify;
	struct arena *a;
	int rc = 0;

	if (json_object_get(c->seen, digest_text(d, digest)) != NULL)
		return 0;
	if (depth > DEPTH_MAX || json_object_size(c->seen) >= MANIFESTS_MAX ||
	    c->open_bytes > 2 * (size_t)r->run->worker->set->gateway_manifest_max)
		return rule_fail(r, ERR_LIMIT,
				 "the image has too many manifests, "
				 "or its indexes are nested too deeply");
	json_object_set_new(c->seen, digest, json_true());
	a = arena_new();
	if (!present || verify) {
		rc = await_side_has(r, a, r->target, d);
		present = rc > 0;
	}
	if (present && !verify && r->target == &local_side) {
		rc = await_manifest_has_lost_blob(r->db, r->package_id, d);
		verify = rc > 0;
	}
	if (rc >= 0)
		rc = (present ? &local_side : r->source)->await_read(r, a, &m);
	c->open_bytes += m.bytes.len;
	if (rc == 0 && (!present || verify))
		rc = await_check_block(r, a, &m);
	if (rc == 0 && !present)
		rc = await_copy_missing(c, a, &m, depth);
	else if (rc == 0 && verify)
		rc = await_copy_parts(c, &m.parsed, depth);
	else if (rc == 0)
		rc = await_complete_present(c, &m.parsed, depth);
	c->open_bytes -= m.bytes.len;
	if (rc == 0)
		json_array_append_new(c->subjects, json_string(digest));
	arena_free(a);
	return rc;
}

int await_copy_manifest(struct copy *c, const struct digest *d, bool present)
{
	char digest[DIGEST_TEXT_MAX];
	int rc = await_visit(c, d, present, 0);

	c->rule->failure.source_lacks |=
		rc == ERR_NOT_FOUND && c->rule->failure.message == NULL;
	if (rc == ERR_NOT_FOUND)
		return rule_fail(
			c->rule, rc,
			"%s could not be copied: 404 Not Found: the source does not have "
			"this manifest",
			digest_text(d, digest));
	return rc;
}

/* Returns 1 if it was skipped: a pull rule restores a referrer that was deleted here only when
 * it verifies the tag. */
static int await_copy_referrer(struct copy *c, struct arena *a, const char *digest,
			       bool present)
{
	struct rule *r = c->rule;
	struct rule_referrer row = {.pending = true};
	struct digest d;
	int rc = 0;

	if (digest_parse(digest, strlen(digest), &d) < 0)
		return rule_fail(r, ERR_UPSTREAM,
				 "the source lists a referrer with an unsupported digest");
	if (!present && r->source == &peer_side && !is_import(r) && !r->tag.verify)
		rc = await_rule_referrer_find(r->db, a, &r->run->job, digest, &row);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	return row.pending ? await_copy_manifest(c, &d, present) : 1;
}

static int await_copy_referrers_of(struct copy *c, struct arena *a,
				   const struct digest *subject)
{
	struct rule *r = c->rule;
	json_t *wanted = arena_own_json(a, json_object()),
	       *listed = arena_own_json(a, json_object());
	json_t *added = arena_own_json(a, json_array()), *descriptor;
	const char *key;
	int rc = r->source->await_referrers(r, a, subject, wanted), failed = 0;

	if (rc == 0 && json_object_size(wanted) > 0)
		rc = r->target->await_referrers(r, a, subject, listed);
	if (rc < 0) {
		c->unlisted++;
		return rc;
	}
	json_object_foreach(wanted, key, descriptor) {
		bool present = json_object_get(listed, key) != NULL;

		rc = await_copy_referrer(c, a, key, present);
		if (rc == 0 && !present)
			json_array_append(added, descriptor);
		else if (rc < 0 && !rule_can_continue(r, rc))
			return rc;
		else if (rc < 0)
			failed = rc == ERR_NOT_FOUND ? ERR_UPSTREAM : rc;
	}
	rc = r->target == &peer_side && json_array_size(added) > 0
		     ? await_peer_edit_referrers(r, a, subject, added, NULL)
		     : 0;
	if (rc == 0 && r->run->remote.prune && !is_import(r))
		rc = await_prune_referrers(r, subject, wanted);
	return rc < 0 ? rc : failed;
}

int await_copy_referrers(struct copy *c)
{
	int failed = 0;

	for (size_t i = 0;
	     i < json_array_size(c->subjects) && rule_can_continue(c->rule, failed); i++) {
		const char *text = json_string_value(json_array_get(c->subjects, i));
		struct arena *a = arena_new();
		struct digest subject;
		int rc = digest_parse(text, strlen(text), &subject);

		/* More requests to a failing API would pause the whole remote. */
		if (c->unlisted > 0 && c->rule->failure.widespread)
			c->unlisted++;
		else if (rc == 0)
			rc = await_copy_referrers_of(c, a, &subject);
		arena_free(a);
		if (rc < 0)
			failed = rc;
	}
	return failed;
}

int await_copy_tag(struct rule *r, struct arena *a, const char *tag, const struct digest *d,
		   const char *current)
{
	struct manifest_body m = {.digest = *d};
	int rc = local_side.await_read(r, a, &m);

	if (rc == 0)
		rc = await_check_block(r, a, &m);
	if (rc == 0)
		rc = await_check_audience(r, a, d, true);
	if (rc == 0)
		rc = r->target->await_write(r, a, &m, tag, current);
	r->run->result.copied_tags += rc == 0;
	return rc;
}
