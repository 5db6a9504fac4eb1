/*
 * Keeps a rule from publishing a private image, unless it has `share_private`. As in a cache,
 * an image at the peer counts as public if the peer confirms it to an anonymous request.
 *
 * Imports compare visibilities in the client, and an export is an owner's explicit request.
 */
#include <string.h>

#include "gateway/remote/rules/rule_private.h"

#define REMEDY "or set `share_private` on the rule to publish it"

/* Returns 1 if the peer serves the manifest without a login, and 0 if it refuses. */
static int await_is_public(struct rule *r, struct arena *a, const struct reference *ref)
{
	struct manifest_source peer = peer_package(r, a);
	struct manifest_body ignored;
	int rc;

	peer.anonymous = true;
	rc = await_manifest_resolve(&peer, ref, &ignored);
	if (rc == ERR_UPSTREAM)
		return rule_fail_response(r, rc, peer.response);
	return rc == 0 ? 1 : rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A package that is not published yet becomes private if the image is. */
static int await_check_pull(struct rule *r, struct arena *a, const struct reference *ref)
{
	struct manifest_source package = local_package(r, a);
	int rc = r->package_id == 0 ? await_remote_package(&package, false, &r->package_id) : 0;

	if (rc == 0)
		rc = await_rule_package_visibility(r->db, r->package_id);
	if (rc < 0 || rc == VISIBILITY_PRIVATE || (rc = await_is_public(r, a, ref)) != 0)
		return rc < 0 ? rc : 0;
	rc = await_remote_package(&package, true, &r->package_id);
	if (rc == ERR_DENIED)
		return rule_fail(
			r, rc,
			"the source serves this image only to the rule's login, but the "
			"package here is not private: make it private, " REMEDY);
	return rc;
}

static int await_first_tag(struct rule *r, struct arena *, const json_t *items, void *arg)
{
	struct reference *sample = arg;
	const char *tag = json_string_value(json_array_get(items, 0));

	if (tag != NULL && tag_valid(tag, strlen(tag)))
		sample->tag = arena_strdup(r->run->arena, tag);
	return 1;
}

/*
 * Returns like await_is_public(), before the target gets any part of an image. A repository
 * without tags may not exist yet, and nothing shows who could read it, so it gets an empty
 * index first. If it rejects that, only the check before each tag remains.
 */
static int await_target_is_public(struct rule *r, struct arena *a)
{
	static const char empty[] =
		"{\"schemaVersion\":2,\"mediaType\":\"" MEDIA_OCI_INDEX "\",\"manifests\":[]}";
	struct manifest_body probe = {.bytes = {empty, sizeof(empty) - 1},
				      .parsed.media_type = MEDIA_OCI_INDEX};
	struct reference sample = {};
	struct upstream_response *response;
	int rc = await_peer_list(r, &(struct paged_list){.name = r->peer_name,
							 .path = "tags/list",
							 .key = "tags",
							 .await_page = await_first_tag,
							 .arg = &sample});

	if (rc >= 0 && sample.tag == NULL) {
		sample.is_digest = true;
		digest_of(DIGEST_SHA256, empty, probe.bytes.len, &sample.digest);
		rc = await_peer_manifest(r, a, METHOD_PUT, digest_str(a, &sample.digest),
					 &probe, &response);
		upstream_close(response);
		if (rc == 0 && response->status / 100 != 2)
			return 0;
	}
	return rc < 0 ? rc : await_is_public(r, a, &sample);
}

static int await_check_push(struct rule *r, struct arena *a, const struct reference *ref,
			    bool present)
{
	int rc = await_rule_package_visibility(r->db, r->package_id);

	if (rc < 0 || rc == VISIBILITY_PUBLIC || (!present && r->target_private))
		return rc < 0 ? rc : 0;
	rc = present ? await_is_public(r, a, ref) : await_target_is_public(r, a);
	r->target_private = rc == 0;
	if (rc <= 0)
		return rc;
	r->failure.widespread = true;
	return rule_fail(
		r, ERR_DENIED,
		"the package is not public, but the target serves its repository without "
		"a login: restrict the repository there, " REMEDY);
}

int await_check_audience(struct rule *r, struct arena *a, const struct digest *d, bool present)
{
	const struct reference ref = {.is_digest = true, .digest = *d};

	if (is_import(r) || r->run->remote.share_private)
		return 0;
	if (r->target == &peer_side)
		return await_check_push(r, a, &ref, present);
	return present || !cache_guards_login(&r->run->remote) ? 0
							       : await_check_pull(r, a, &ref);
}
