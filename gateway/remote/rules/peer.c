/* The manifests and tags of the other registry. */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"

void peer_prepare(const struct rule *r, struct upstream_request *request)
{
	request->remote = &r->run->remote;
	request->job = true;
	/* Many registries deny a pull from a repository that does not exist yet. */
	if (r->target == &peer_side)
		request->actions |= UPSTREAM_PULL | UPSTREAM_PUSH;
}

int await_peer(struct rule *r, struct arena *a, struct upstream_request *request,
	       struct upstream_response **out)
{
	int rc;

	peer_prepare(r, request);
	rc = await_upstream(r->run->worker, a, request, out);
	return rc == ERR_UPSTREAM ? rule_fail_response(r, rc, *out) : rc;
}

bool peer_ignored_login(const struct rule *r, const struct upstream_response *response)
{
	return response->anonymous && *r->run->remote.username != '\0';
}

int await_peer_manifest(struct rule *r, struct arena *a, enum method method,
			const char *reference, const struct manifest_body *m,
			struct upstream_response **out)
{
	struct upstream_request request = {.method = method,
					   .name = r->peer_name,
					   .path = arena_printf(a, "manifests/%s", reference),
					   .accept = UPSTREAM_ACCEPT_MANIFESTS,
					   .actions = method == METHOD_DELETE ? UPSTREAM_DELETE
									      : 0};

	if (m != NULL) {
		request.content_type = m->parsed.media_type;
		request.body = m->bytes;
	}
	return await_peer(r, a, &request, out);
}

struct manifest_source peer_package(struct rule *r, struct arena *a)
{
	return (struct manifest_source){.worker = r->run->worker,
					.arena = a,
					.remote = &r->run->remote,
					.name = r->peer_name,
					.job = true};
}

/* Only 404 proves that something is absent. */
static int source_result(struct rule *r, int rc, const struct manifest_source *source)
{
	if (rc == ERR_UPSTREAM || (rc == ERR_NOT_FOUND && source->response->status != 404))
		return rule_fail_response(r, rc, source->response);
	return rc;
}

/*
 * The target has the manifest, but its pull policy withholds it, as Harbor's does with 412. The
 * response has no digest, so a tag is assumed to be as the rule left it. If that is uncertain,
 * the tag counts as absent and is written again.
 */
static int resolve_withheld(struct rule *r, const struct reference *ref,
			    struct upstream_response *response, struct digest *out)
{
	const struct rule_tag *tag = &r->tag;

	if (ref->is_digest) {
		*out = ref->digest;
		return 0;
	}
	if (strcmp(ref->tag, tag->reference) != 0)
		return rule_fail_response(r, 0, response);
	if (tag->attempted != NULL &&
	    (tag->digest == NULL || strcmp(tag->attempted, tag->digest) != 0))
		return r->updating ? ERR_NOT_FOUND : ERR_CONFLICT;
	if (tag->digest != NULL && !tag->conflict)
		return digest_parse(tag->digest, strlen(tag->digest), out);
	return r->updating && r->run->remote.replace ? ERR_NOT_FOUND : ERR_CONFLICT;
}

enum { TAG_LISTED = 1, LIST_READABLE };

static int await_find_tag(struct rule *, struct arena *, const json_t *items, void *arg)
{
	const struct reference *ref = arg;

	for (size_t i = 0; !ref->is_digest && i < json_array_size(items); i++) {
		const char *name = json_string_value(json_array_get(items, i));

		if (name != NULL && strcmp(name, ref->tag) == 0)
			return TAG_LISTED;
	}
	return ref->is_digest ? LIST_READABLE : 0;
}

/*
 * Artifactory's virtual repositories respond with 403 for a missing manifest. The tag list
 * distinguishes that from a missing permission. If the list is refused too, the rule proceeds
 * only to a write that it may make in either case, and which fails without the permission.
 */
static int await_resolve_refused(struct rule *r, struct reference ref,
				 struct upstream_response *response, struct digest *out)
{
	struct paged_list tags = {.name = r->peer_name,
				  .path = "tags/list",
				  .key = "tags",
				  .await_page = await_find_tag,
				  .arg = &ref};
	int rc = await_peer_list(r, &tags);

	if (rc < 0)
		return rc;
	if (rc == TAG_LISTED)
		return resolve_withheld(r, &ref, response, out);
	if ((!tags.partial && (tags.refusal == NULL || rc == 404)) ||
	    (r->updating && (ref.is_digest || r->run->remote.replace)))
		return ERR_NOT_FOUND;
	response->message = arena_printf(
		r->run->arena,
		"%s. Check that the login may pull and push; with Artifactory, use a local "
		"repository or set `replace`",
		response->message);
	return rule_fail_response(r, 0, response);
}

static int await_resolve(struct rule *r, struct arena *a, const struct reference *ref,
			 struct digest *out)
{
	struct manifest_source source = peer_package(r, a);
	struct manifest_body m = {};
	struct upstream_response *response;
	int rc;

	if (r->target == &peer_side) {
		rc = await_peer_manifest(r, a, METHOD_HEAD,
					 ref->is_digest ? digest_str(a, &ref->digest)
							: ref->tag,
					 NULL, &response);
		if (rc < 0 || (response->status == 404 && !peer_ignored_login(r, response)))
			return rc < 0 ? rc : ERR_NOT_FOUND;
		if (response->status == 412)
			return resolve_withheld(r, ref, response, out);
		if (upstream_hides(response) && peer_ignored_login(r, response))
			return rule_fail_response(r, rc, response);
		if (upstream_hides(response))
			return await_resolve_refused(r, *ref, response, out);
		if (response->status == 200 && upstream_digest(response, out))
			return 0;
	}
	rc = await_manifest_resolve(&source, ref, &m);
	*out = m.digest;
	return source_result(r, rc, &source);
}

/* Remembers an unsupported manifest, because each download counts against the peer's pull
 * limit. */
static int await_download(struct rule *r, struct arena *a, struct manifest_body *m)
{
	struct manifest_source source = peer_package(r, a);
	const char *host = upstream_host(a, &r->run->remote),
		   *digest = digest_str(a, &m->digest);
	const char *message;
	int64_t account_id = r->run->job.account_id;
	int rc = await_rule_unsupported_find(r->db, a, account_id, host, digest, &message);

	if (rc == 0)
		return rule_fail(r, ERR_UPSTREAM, "%s", message);
	if (rc != ERR_NOT_FOUND)
		return rc;
	rc = source_result(r, await_manifest_download(&source, m), &source);
	r->downloads += rc == 0;
	if (!source.unsupported)
		return rc;
	rc = await_rule_unsupported_add(r->db, account_id, host, digest,
					source.response->message);
	return rc < 0 ? rc : ERR_UPSTREAM;
}

static int await_read(struct rule *r, struct arena *a, struct manifest_body *m)
{
	struct kept_manifest kept;
	int rc = await_rule_manifest_find(r->db, a, r->run->job.account_id,
					  digest_str(a, &m->digest), &kept);

	if (rc == 0) {
		m->bytes = kept.bytes;
		return await_rule_parse(r, a, kept.media_type, m);
	}
	return rc == ERR_NOT_FOUND ? await_download(r, a, m) : rc;
}

/* Registries have no common status for an immutable tag. */
static bool is_immutable(const struct upstream_response *response)
{
	return response->status == 409 || response->status == 412 ||
	       (response->status >= 400 && strcasestr(response->message, "immutab") != NULL);
}

static int await_write(struct rule *r, struct arena *a, const struct manifest_body *m,
		       const char *tag, const char *current)
{
	struct upstream_response *response;
	struct digest stored;
	int rc = await_peer_manifest(
		r, a, METHOD_PUT, tag != NULL ? tag : digest_str(a, &m->digest), m, &response);

	if (rc < 0)
		return rc;
	if (current != NULL && current[0] != '\0' && is_immutable(response))
		return ERR_CONFLICT;
	if (response->status / 100 != 2)
		return rule_fail_response(r, rc, response);
	if (upstream_digest(response, &stored) && stored.algorithm == m->digest.algorithm &&
	    !digest_equal(&stored, &m->digest))
		return rule_fail_response(
			r, upstream_reject(response, "changed the digest of the manifest"),
			response);
	upstream_close(response);
	return 0;
}

/* Returns the status. */
static int await_delete_reference(struct rule *r, struct arena *a, const char *reference,
				  struct upstream_response **out)
{
	int rc = await_peer_manifest(r, a, METHOD_DELETE, reference, NULL, out);

	upstream_close(*out);
	return rc < 0 ? rc : (*out)->status;
}

static int await_delete_placeholder(struct rule *r, struct arena *a,
				    const struct manifest_body *m, const char *tag)
{
	struct upstream_response *response;
	int rc = await_write(r, a, m, tag, NULL);

	if (rc == 0)
		rc = await_delete_reference(r, a, digest_str(a, &m->digest), &response);
	return rc < 0 ? rc : rc / 100 == 2 ? 0 : rule_fail_response(r, 0, response);
}

/*
 * Distribution 2 deletes only by digest, which would remove the image's other tags too. The tag
 * is therefore moved to an empty index of its own, which is then deleted. A first round without
 * the tag proves that the registry allows the deletion. Before that, a request to delete the
 * index that does not exist yet finds the registries that delete nothing, such as ghcr.io.
 */
static int await_delete_by_placeholder(struct rule *r, struct arena *a, const char *tag)
{
	const char *text =
		arena_printf(a,
			     "{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_OCI_INDEX "\","
			     "\"manifests\":[],\"annotations\":{\"deleted-tag\":\"%s\"}}",
			     tag);
	struct manifest_body m = {.bytes = {text, strlen(text)},
				  .parsed.media_type = MEDIA_OCI_INDEX};
	struct upstream_response *response;
	int rc;

	digest_of(DIGEST_SHA256, m.bytes.data, m.bytes.len, &m.digest);
	rc = await_delete_reference(r, a, digest_str(a, &m.digest), &response);
	if (rc == 405) {
		response->message = arena_printf(
			a, "%s. Enable deletion at the target, or turn off `prune`",
			response->message);
		return rule_fail_response(r, 0, response);
	}
	if (rc >= 0)
		rc = await_delete_placeholder(r, a, &m, NULL);
	if (rc == 0)
		rc = await_rule_tag_attempt(r->db, &r->run->job, &r->tag,
					    digest_str(a, &m.digest));
	return rc < 0 ? rc : await_delete_placeholder(r, a, &m, tag);
}

static int await_delete(struct rule *r, struct arena *a, const char *tag, const char *current)
{
	struct upstream_response *response;
	int status = await_delete_reference(r, a, tag, &response);

	(void)current; /* the protocol has no conditional requests */
	if (status < 0 || status / 100 == 2)
		return status < 0 ? status : 0;
	/* Packhouse offers force=true for a protected tag or a held image. */
	if (is_immutable(response) ||
	    (status == 403 && strstr(response->message, "force=true") != NULL))
		return ERR_CONFLICT;
	if (status == 400 || status == 405)
		return await_delete_by_placeholder(r, a, tag);
	return status == 404 ? ERR_NOT_FOUND : rule_fail_response(r, 0, response);
}

static bool is_deferred(struct upstream_response *response)
{
	const char *header = upstream_header(response, "X-Packhouse-Deletion");

	return header != NULL && strcmp(header, "deferred") == 0;
}

static int await_delete_manifest(struct rule *r, struct arena *a, const struct digest *d,
				 struct digest *)
{
	struct upstream_response *response;
	int status = await_delete_reference(r, a, digest_str(a, d), &response);

	/* Packhouse keeps a signature unless it is revoked. Other registries lack the
	 * parameter. */
	if (status / 100 == 2 && is_deferred(response))
		status = await_delete_reference(
			r, a, arena_printf(a, "%s?dependents=revoke", digest_str(a, d)),
			&response);
	if (status < 0 || status / 100 == 2)
		return status < 0 ? status : 0;
	return status == 404 && !peer_ignored_login(r, response)
		       ? ERR_NOT_FOUND
		       : rule_fail_response(r, 0, response);
}

const struct side peer_side = {await_resolve,	await_read,	      await_peer_referrers,
			       await_peer_list, await_peer_push_blob, await_write,
			       await_delete,	await_delete_manifest};
