/* Fetches, verifies and stores the manifests of remotes. */
#include "gateway/remote/manifest_store.h"

#include <string.h>
#include <sys/param.h>

#include "gateway/registry/labels.h"
#include "gateway/remote/fill.h"
#include "gateway/request/worker.h"
#include "gateway/transfer/object_check.h"
#include "gateway/upstream/list.h"
#include "metadb/registry/quotas.h"
#include "metadb/remotes/cache_refs.h"

constexpr int CONFIG_WAIT_MIN_MS = 2000; /* even if the manifest has used up the time */

/* Returns 0 for every response except 401, 403 and 404. */
static int await_request(struct manifest_source *s, enum method method, const char *reference,
			 bool anonymous)
{
	const struct upstream_request request = {
		.remote = s->remote,
		.method = method,
		.name = s->name,
		.path = arena_printf(s->arena, "manifests/%s", reference),
		.accept = UPSTREAM_ACCEPT_MANIFESTS,
		.anonymous = anonymous,
		.job = s->job,
		.may_probe = s->may_probe,
	};
	int rc = await_upstream(s->worker, s->arena, &request, &s->response);

	if (rc == 0 && upstream_hides(s->response))
		rc = ERR_NOT_FOUND;
	if (rc < 0 || method == METHOD_HEAD)
		upstream_close(s->response);
	return rc;
}

/* `expected` is NULL if only a tag is known. */
static int await_get(struct manifest_source *s, const char *reference,
		     const struct digest *expected, bool anonymous, struct manifest_body *out)
{
	int rc = await_request(s, METHOD_GET, reference, anonymous);
	struct upstream_response *r = s->response;
	struct manifest_body body = {};
	struct digest announced;
	const char *type;

	if (rc < 0)
		return rc;
	if (r->status != 200)
		return upstream_reject(r, NULL);
	type = upstream_header(r, "Content-Type");
	if (expected == NULL && upstream_digest(r, &announced))
		expected = &announced;
	rc = await_upstream_read_all(r, (size_t)s->worker->set->gateway_manifest_max,
				     &body.bytes);
	upstream_close(r);
	if (rc == 0)
		rc = await_manifest_parse(
			s->arena, type, expected != NULL ? expected->algorithm : DIGEST_SHA256,
			&body);
	if (rc < 0)
		return rc;
	s->unsupported =
		body.parse_error < 0 &&
		((expected != NULL && digest_equal(expected, &body.digest)) ||
		 (type != NULL && media_manifest_kind(type, strlen(type)) == MANIFEST_SCHEMA1));
	/* The digest of a signed schema 1 manifest is not that of its bytes, so this comes
	 * first. */
	if (body.parse_error < 0)
		return upstream_reject(r, "sent an invalid or unsupported manifest: %s",
				       body.parsed.complaint);
	if (expected != NULL && !digest_equal(expected, &body.digest))
		return upstream_reject(r, "sent a manifest that does not have the digest %s",
				       digest_str(s->arena, expected));
	*out = body;
	return 0;
}

static int find_tag(struct arena *, const json_t *tags, void *arg)
{
	const struct reference *ref = *(const struct reference **)arg;

	for (size_t i = 0; i < json_array_size(tags); i++) {
		const char *tag = json_string_value(json_array_get(tags, i));

		if (tag != NULL && (ref->is_digest || strcmp(tag, ref->tag) == 0))
			return 1;
	}
	return 0;
}

/*
 * After a 429 for an anonymous check, looks for the tag in the anonymous list of tags, which
 * registries limit separately. Permissions may differ between the images of a repository, so a
 * digest must also belong to an image that the cache already shares.
 * Returns 0 if it is public, ERR_NOT_FOUND if the list is denied or the tag does not exist, and
 * otherwise keeps the 429.
 */
static int await_confirm_public(struct manifest_source *s, const struct reference *ref)
{
	struct upstream_list list = {.request = {.remote = s->remote,
						 .name = s->name,
						 .path = "tags/list",
						 .anonymous = true,
						 .job = s->job,
						 .retry = true},
				     .key = "tags",
				     .await_page = find_tag,
				     .arg = &ref};
	struct upstream_response *r;
	int rc = await_upstream_list(s->worker, s->arena, &list, &r);

	if (rc > 0 && ref->is_digest) {
		rc = await_shared_package_lists(s->worker->metadb, s->remote->account_id,
						s->name, &ref->digest);
		return rc > 0 ? 0 : rc == 0 ? ERR_UPSTREAM : rc;
	}
	if (rc == 0 && (r->status == 401 || r->status == 403)) {
		s->response = r;
		return ERR_NOT_FOUND;
	}
	if (rc == 0 && r->status == 200 && !ref->is_digest) {
		struct upstream_response *limit = s->response;

		/* A list may be incomplete, so only a 404 proves that the tag is missing. */
		rc = await_request(s, METHOD_HEAD, ref->tag, false);
		if (rc == -ECANCELED || (s->response->status == 404 && !s->response->anonymous))
			return rc;
		s->response = limit;
		return ERR_UPSTREAM;
	}
	return rc > 0 ? 0 : rc == 0 ? ERR_UPSTREAM : rc;
}

int await_manifest_resolve(struct manifest_source *s, const struct reference *ref,
			   struct manifest_body *out)
{
	const char *text = ref->is_digest ? digest_str(s->arena, &ref->digest) : ref->tag;
	bool anonymous = s->anonymous;
	int rc = await_request(s, METHOD_HEAD, text, anonymous);

	*out = (struct manifest_body){};
	if (rc == ERR_UPSTREAM && anonymous && s->response->state == REMOTE_LIMITED) {
		if ((rc = await_confirm_public(s, ref)) < 0)
			return rc;
		anonymous = false;
		rc = await_request(s, METHOD_HEAD, text, anonymous);
	}
	if (rc < 0 && !upstream_rejects_head(rc, s->response))
		return rc;
	if (s->response->status == 200 && ref->is_digest) {
		out->digest = ref->digest;
		return 0;
	}
	if (s->response->status == 200 && upstream_digest(s->response, &out->digest)) {
		s->tag = arena_strdup(s->arena, text);
		s->tag_digest = out->digest;
		return 0;
	}
	return await_get(s, text, ref->is_digest ? &ref->digest : NULL, anonymous, out);
}

int await_manifest_download(struct manifest_source *s, struct manifest_body *m)
{
	if (m->bytes.data == NULL && s->remote->mode == REMOTE_CACHE && s->remote->has_blocks) {
		const char *message;
		int rc = await_cache_fetch_refusal(s->worker->metadb, s->arena,
						   s->remote->account_id, 0, &m->digest,
						   &message);

		if (rc != ERR_NOT_FOUND)
			return rc < 0 ? rc : ERR_DENIED;
	}
	return await_manifest_download_blocked(s, m);
}

int await_manifest_download_blocked(struct manifest_source *s, struct manifest_body *m)
{
	int rc;

	if (m->bytes.data != NULL)
		return 0;
	rc = await_get(s, digest_str(s->arena, &m->digest), &m->digest, false, m);
	/* Some registries serve a manifest only by its tag. */
	if (rc == ERR_NOT_FOUND && s->response->status == 404 && s->tag != NULL &&
	    digest_equal(&s->tag_digest, &m->digest))
		rc = await_get(s, s->tag, &m->digest, false, m);
	return rc;
}

int await_remote_package(struct manifest_source *s, bool private, int64_t *package_id)
{
	return await_remote_package_create(s->worker->metadb, s->remote, s->name, private,
					   package_id);
}

/* Returns ERR_DENIED if the package has as many versions as its quota allows. */
static int await_check_version_quota(struct manifest_source *s, int64_t package_id,
				     const struct digest *d)
{
	struct metadb *db = s->worker->metadb;
	struct quota quota;
	int rc = await_quota(db, s->remote->account_id, package_id, false, &quota);

	if (rc == 0 && quota.versions >= 0)
		rc = await_quota_full(db, package_id, d, quota.versions);
	return rc > 0 ? ERR_DENIED : rc;
}

int await_manifest_store(struct manifest_source *s, const struct manifest_body *m,
			 const struct manifest_target *target, struct manifest_put *out)
{
	const struct actor owner = {.account_id = target->publisher_id != 0
							  ? target->publisher_id
							  : s->remote->account_id};
	struct manifest_new record = {
		.target = {.namespace_id = s->remote->account_id,
			   .name = s->name,
			   .package_id = target->package_id,
			   .published = true},
		.tags = target->tags,
		.tags_count = target->tags_count,
		.precondition = target->precondition,
		.remote_id = s->remote->id,
		.sparse_blobs = target->sparse,
		.foreign = true,
	};
	int rc = 0;

	memset(out, 0, sizeof(*out));
	if (target->package_id == 0)
		rc = await_remote_package(s, false, &record.target.package_id);
	if (rc == 0)
		rc = await_check_version_quota(s, record.target.package_id, &m->digest);
	if (rc == 0 && target->publisher_id != 0) { /* an import links only new packages */
		rc = await_package_predates_remote(s->worker->metadb, record.target.package_id,
						   s->remote->id);
		record.foreign = rc != 0;
	}
	if (rc < 0)
		return rc;
	await_manifest_describe(s->worker, s->arena, m, &record);
	if (target->publisher_id != 0)
		record.pusher_role = ROLE_ADMIN;
	/* A later run of the rule downloads the blobs that the keeper has then marked as lost.
	 */
	if (!target->sparse &&
	    (rc = await_manifest_objects_check(s->worker, s->arena, &record, out)) < 0)
		return rc == -ECANCELED ? rc : ERR_UNAVAILABLE;
	rc = await_manifest_put(s->worker->metadb, s->arena, &owner, &record, out);
	if (rc == ERR_NOT_FOUND && manifest_retype(&m->parsed, out)) {
		manifest_collect_references(s->arena, &m->parsed, &record);
		rc = await_manifest_put(s->worker->metadb, s->arena, &owner, &record, out);
	}
	return rc;
}

/* Labels and platform are recorded with the manifest, so the config is stored first. */
static int await_fill_config(struct manifest_source *s, int64_t package_id,
			     const struct manifest *m)
{
	struct fill_spec spec = {.remote = s->remote,
				 .name = s->name,
				 .package_id = package_id,
				 .digest = m->config.digest,
				 .size = m->config.size,
				 .job = s->job,
				 .anonymous = s->anonymous};
	struct fill_result filled;
	int rc;

	if (m->kind != MANIFEST_IMAGE || m->config.size > (int64_t)LABEL_CONFIG_MAX ||
	    !media_config_speaks(m->config.media_type, m->config.size))
		return 0;
	/* The manifest is stored without a blocked config, so that the block applies to it. */
	if ((rc = await_fill_block(s->worker, s->arena, &spec, &filled.message)) !=
	    ERR_NOT_FOUND)
		return rc;
	if (s->config_deadline_ms != 0)
		spec.deadline_ms =
			MAX(s->config_deadline_ms, clock_now_ms() + CONFIG_WAIT_MIN_MS);
	rc = await_fill(s->worker, s->arena, &spec, &filled);
	if (rc != ERR_UPSTREAM && rc != ERR_BAD_DIGEST)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	if (s->response != NULL) {
		s->response->message = filled.message;
		s->response->state = filled.state;
		s->response->retry_after = filled.retry_after;
	}
	return ERR_UPSTREAM;
}

int await_manifest_cache(struct manifest_source *s, const struct manifest_body *m,
			 const char *tag, int64_t *package_id)
{
	struct manifest_target target = {
		.sparse = true, .tags = &tag, .tags_count = tag != NULL};
	struct manifest_put put;
	int rc = await_remote_package(s, cache_guards_login(s->remote) && !s->anonymous,
				      package_id);

	target.package_id = *package_id;
	if (rc == 0)
		rc = await_fill_config(s, *package_id, &m->parsed);
	return rc == 0 ? await_manifest_store(s, m, &target, &put) : rc;
}

int await_manifest_cache_digest(struct manifest_source *s, const struct digest *digest)
{
	const struct reference ref = {.is_digest = true, .digest = *digest};
	struct manifest_body m = {.digest = *digest};
	int64_t package_id;
	int rc = s->anonymous ? await_manifest_resolve(s, &ref, &m) : 0;

	if (rc == 0)
		rc = await_manifest_download(s, &m);
	return rc == 0 ? await_manifest_cache(s, &m, NULL, &package_id) : rc;
}

int await_manifest_missing(struct manifest_source *s, const char *reference)
{
	int rc = await_request(s, METHOD_GET, reference, s->anonymous);

	upstream_close(s->response);
	if (rc < 0 && s->response->status != 404)
		return rc;
	if (rc == ERR_NOT_FOUND && s->response->from_registry)
		return 0;
	return upstream_reject(s->response,
			       "responded with status 404, but the response did not "
			       "come from the registry itself");
}
