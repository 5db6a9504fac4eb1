/*
 * Copies foreign (non-distributable) layers. A manifest is valid without them, but sites
 * without internet access store them, so a copy takes each one that its source has. The
 * external URLs of a layer are never requested.
 */
#include "gateway/remote/blob_download.h"
#include "gateway/remote/rules/rule_private.h"

/* Returns 1 or 0. Unlike a fill, it needs no room in the quota and writes nothing. */
static int await_peer_has(struct rule *r, struct arena *a, const struct digest *d)
{
	const struct fill_spec spec = {
		.remote = &r->run->remote, .name = r->peer_name, .digest = *d, .job = true};
	const char *digest = digest_str(a, d);
	struct upstream_response *response;
	int rc;

	if (json_is_false(json_object_get(r->foreign_layers, digest)))
		return 0;
	rc = await_blob_probe(r->run->worker, a, &spec, &response);
	if (rc == 0 && response->status == 404)
		json_object_set_new(r->foreign_layers, digest, json_false());
	if (rc == 0 && (response->status == 200 || response->status == 404))
		return response->status == 200;
	if (response->message != NULL)
		response->message =
			arena_printf(a, "cannot ask the source for the foreign layer %s: %s",
				     digest, response->message);
	return rule_fail_response(r, rc, response);
}

/*
 * Pushes the layer and returns 0, or returns whether a source has it. The image is usable
 * without the layer, so a lasting refusal by the peer is only a warning.
 */
static int await_ask_peer(struct rule *r, struct arena *a, const struct manifest_ref *layer)
{
	const char *digest = digest_str(a, &layer->digest);
	const json_t *known = json_object_get(r->foreign_layers, digest);
	bool push = r->target == &peer_side;
	struct rule own = *r; /* other tasks report their failures in `r` */
	int rc;

	if (known != NULL) {
		if (json_is_string(known))
			r->warning = arena_strdup(r->run->arena, json_string_value(known));
		return 0;
	}
	own.failure = (struct rule_failure){};
	rc = push ? await_peer_push_blob(&own, a, layer)
		  : await_peer_has(&own, a, &layer->digest);
	if (rc == 0 && push)
		json_object_set_new(r->foreign_layers, digest, json_true());
	if (rc >= 0)
		return rc;
	if (own.failure.message == NULL || own.failure.temporary || rc == -ECANCELED) {
		if (r->failure.message == NULL)
			r->failure = own.failure;
		return rc;
	}
	r->warning = arena_printf(r->run->arena, "the foreign layer %s was not copied: %s",
				  digest, own.failure.message);
	json_object_set_new(r->foreign_layers, digest, json_string(r->warning));
	return await_rule_warn(r->db, &r->run->job, r->warning);
}

int await_copy_foreign_layer(struct rule *r, struct arena *a, const struct manifest_ref *layer,
			     bool present)
{
	struct blob_info info;
	int rc = r->package_id == 0 ? ERR_NOT_FOUND
				    : await_blob_find(r->db, a, r->package_id, &layer->digest,
						      false, &info);

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (r->target == &peer_side)
		return rc == 0 ? await_ask_peer(r, a, layer) : 0;
	/* A stored layer needs protection only until a new manifest references it. */
	if (rc == 0 && !info.lost)
		rc = !present;
	else /* an import must account for every layer, so it fails after a refusal */
		rc = is_import(r) ? await_peer_has(r, a, &layer->digest)
				  : await_ask_peer(r, a, layer);
	return rc > 0 ? local_side.await_copy_blob(r, a, layer) : rc;
}

int await_lacks_foreign_layer(struct rule *r, struct arena *a, const struct digest *d)
{
	struct digest *layers;
	int rc = 0, count = await_missing_foreign_layers(r->db, a, r->package_id, d, &layers);

	for (int i = 0; i < count && rc == 0; i++) {
		struct arena *scratch = arena_new();

		rc = await_peer_has(r, scratch, &layers[i]);
		arena_free(scratch);
	}
	return count < 0 ? count : rc;
}
