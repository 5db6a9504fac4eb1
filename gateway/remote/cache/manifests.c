/*
 * GET and HEAD of a manifest in a cache. A stored digest is served like any other. A tag is
 * checked upstream once it is older than max_age, and a missing manifest is fetched and stored
 * without its layers and children.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/auth/auth.h"
#include "gateway/auth/pull_policy.h"
#include "gateway/registry/handlers.h"
#include "gateway/registry/pull_recorder.h"
#include "gateway/remote/cache/delay.h"
#include "gateway/remote/cache/previous.h"
#include "gateway/request/worker.h"
#include "metadb/registry/block_verdicts.h"
#include "metadb/registry/deletes.h"
#include "proto/base/log.h"
#include "proto/base/prefix.h"

/* Eviction or a deletion may remove a manifest between its lookup and the response. */
constexpr int ATTEMPTS = 3;

/*
 * The tags that this worker knows to be fresh, so that a hit needs no statement beyond those of
 * an ordinary pull. A new entry replaces the one in its slot.
 */
constexpr int FRESH_SLOTS = 2048;
static struct fresh_tag {
	int64_t manifest_id;
	int64_t version; /* of the remote */
	int64_t until_ms;
	uint64_t tag_hash;
	char *held; /* why the tag differs from upstream's, or NULL */
} fresh_tags[FRESH_SLOTS];

/* FNV-1a. */
static uint64_t hash_tag(const char *tag)
{
	uint64_t hash = 14695981039346656037u;

	for (; *tag != '\0'; tag++)
		hash = (hash ^ (unsigned char)*tag) * 1099511628211u;
	return hash;
}

static struct fresh_tag *fresh_slot(const struct manifest_info *m, uint64_t tag_hash)
{
	return &fresh_tags[(tag_hash + (uint64_t)m->id) % FRESH_SLOTS];
}

/* *held is set only if the tag is fresh. */
static bool is_fresh(struct request *rq, const struct manifest_info *m, const char *tag,
		     const char **held)
{
	uint64_t hash = hash_tag(tag);
	const struct fresh_tag *f = fresh_slot(m, hash);

	if (f->manifest_id != m->id || f->tag_hash != hash || f->version != rq->cache.version ||
	    f->until_ms <= clock_now_ms())
		return false;
	*held = f->held != NULL ? arena_strdup(rq->arena, f->held) : NULL;
	return true;
}

static void set_fresh(const struct request *rq, const struct manifest_info *m, const char *tag,
		      int64_t valid_ms, const char *held)
{
	uint64_t hash = hash_tag(tag);
	struct fresh_tag *f = fresh_slot(m, hash);

	free(f->held);
	*f = (struct fresh_tag){m->id, rq->cache.version, rq->started_us / 1000 + valid_ms,
				hash, held != NULL ? xstrdup(held) : NULL};
}

/* Returns ERR_NOT_FOUND for the signature tag of a stored image that upstream has deleted. */
static int await_check_subject(struct lookup *l, const char *tag)
{
	struct manifest_source *s = &l->source;
	struct reference subject;
	struct manifest_body m;
	int rc;

	if (!has_prefix(tag, "sha256-"))
		return 0;
	rc = await_cache_has_manifest(s->worker, s->arena, l->result.package_id,
				      arena_printf(s->arena, "sha256:%.64s", tag + 7),
				      &subject);
	return rc == 1 ? await_manifest_resolve(s, &subject, &m) : rc == ERR_SYNTAX ? 0 : rc;
}

/*
 * Returns the result of the lookup after upstream has hidden the tag. A 404 after a rejected
 * login proves nothing about a private package, nor does one from a URL that never had the tag.
 */
static int await_prune(struct lookup *l, const char *tag)
{
	const struct upstream_response *r = l->source.response;
	const struct actor owner = {.account_id = l->remote.account_id};
	const struct cache_key key = {l->remote.id, l->source.name, tag, false};
	int64_t former;
	int rc;

	if (l->query.stored == NULL || l->read_only || r->status != 404 ||
	    await_delay_deletion(l, tag) != 1 || !l->remote.prune)
		return ERR_NOT_FOUND;
	if (await_cache_tag_former_urls(l->source.worker->metadb, &key, &former) < 0 ||
	    former > 0)
		return ERR_NOT_FOUND;
	rc = await_check_subject(l, tag);
	if (rc == 0)
		rc = await_manifest_missing(&l->source, tag);
	if (rc < 0)
		return rc;
	if (l->source.response->anonymous && !l->source.anonymous &&
	    l->remote.username[0] != '\0')
		return ERR_NOT_FOUND;
	rc = await_tag_delete(l->source.worker->metadb, &owner, l->result.package_id, tag, NULL,
			      false);
	if (rc < 0 && rc != ERR_NOT_FOUND)
		log_info("cannot prune a cached tag", "remote=%lld tag=%s why=\"%s\"",
			 (long long)l->remote.id, tag, err_text(rc));
	return ERR_NOT_FOUND;
}

/* Returns 0 and sets *message if a block forbids fetching the manifest, or ERR_NOT_FOUND. */
static int await_find_block(struct lookup *l, const struct digest *digest, const char **message)
{
	return l->remote.has_blocks
		       ? await_cache_fetch_refusal(l->source.worker->metadb, l->source.arena,
						   l->remote.account_id,
						   l->probe ? 0 : l->result.package_id, digest,
						   message)
		       : ERR_NOT_FOUND;
}

/*
 * If the manifest that was just resolved is a blocked index, stores it without a tag. Only the
 * index tells the cache which images it must refuse. After a failure, the next lookup tries
 * again.
 */
static int await_store_blocked_index(struct lookup *l)
{
	struct manifest_source s = l->source; /* keeps the response to the HEAD */
	struct manifest_body m = l->result.manifest;
	const struct reference ref = {.is_digest = true, .digest = m.digest};
	struct manifest_info stored;
	const char *type, *message;
	int rc;

	if (!l->remote.has_blocks || l->probe || l->read_only)
		return 0;
	type = m.bytes.data != NULL ? m.parsed.media_type
				    : upstream_header(s.response, "Content-Type");
	if (type == NULL || media_manifest_kind(type, strlen(type)) != MANIFEST_INDEX)
		return 0;
	if ((rc = await_find_block(l, &m.digest, &message)) < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	rc = await_manifest_find(s.worker->metadb, s.arena, l->result.package_id, &ref,
				 &stored);
	if (rc != ERR_NOT_FOUND)
		return rc;
	s.response = NULL;
	rc = await_manifest_download_blocked(&s, &m);
	upstream_close(s.response);
	if (rc == 0 && m.parsed.kind == MANIFEST_INDEX)
		rc = await_lookup_store(l, &m, NULL);
	return rc == -ECANCELED ? rc : 0;
}

/*
 * Returns 1 and sets the result if a block forbids fetching the manifest. Upstream's HEAD
 * supplies the response to a HEAD that the block spares.
 */
static int await_skip_blocked(struct lookup *l, const struct reference *ref)
{
	struct manifest_source *s = &l->source;
	struct manifest_body *m = &l->result.manifest;
	const struct digest digest = ref->is_digest ? ref->digest : m->digest;
	const char *type, *length;
	int rc = await_find_block(l, &digest, &l->result.block);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	l->result.ref.outcome = CACHE_UNSTORED;
	if (ref->is_digest && await_manifest_resolve(s, ref, m) < 0)
		return 1;
	if (ref->is_digest && (rc = await_store_blocked_index(l)) < 0)
		return rc;
	if (m->bytes.data != NULL)
		return 1;
	type = upstream_header(s->response, "Content-Type");
	length = upstream_header(s->response, "Content-Length");
	m->parsed.media_type = type != NULL ? media_manifest_type(type, strlen(type)) : NULL;
	if (m->parsed.media_type != NULL && length != NULL)
		m->bytes.len = MIN(strtoul(length, NULL, 10),
				   (size_t)s->worker->set->gateway_manifest_max);
	return 1;
}

/* Sets the digest of l->result.manifest. Returns 1 if that completes the result. */
static int await_resolve_tag(struct lookup *l, const struct reference *ref)
{
	int rc = await_manifest_resolve(&l->source, ref, &l->result.manifest);

	if (rc == ERR_NOT_FOUND)
		return await_prune(l, ref->tag);
	if (rc == 0)
		rc = await_store_blocked_index(l);
	if (rc == 0)
		rc = await_delay_select(l, ref->tag);
	if (rc == 1)
		l->result.ref.outcome =
			l->query.stored != NULL ? CACHE_UNCHANGED : CACHE_FETCHED;
	return rc == 0 && l->query.stored == NULL ? await_skip_blocked(l, ref) : rc;
}

static int await_resolve_digest(struct lookup *l, const struct reference *ref)
{
	int rc = await_skip_blocked(l, ref);

	if (rc != 0)
		return rc;
	l->result.manifest.digest = ref->digest;
	return l->source.anonymous || l->probe
		       ? await_manifest_resolve(&l->source, ref, &l->result.manifest)
		       : 0;
}

static int await_fetch(struct lookup *l)
{
	struct manifest_body *m = &l->result.manifest;
	struct cache_ref *out = &l->result.ref;
	struct reference ref;
	int rc = reference_parse(l->source.arena, l->query.reference,
				 strlen(l->query.reference), &ref);

	l->source.may_probe = l->query.stored == NULL;
	if (rc == 0)
		rc = ref.is_digest ? await_resolve_digest(l, &ref) : await_resolve_tag(l, &ref);
	if (rc != 0)
		return MIN(rc, 0);
	out->digest = digest_str(l->source.arena, &m->digest);
	out->outcome = CACHE_UNSTORED;
	l->result.has_policy = l->remote.has_policy;
	if (l->probe)
		return 0;
	rc = await_lookup_manifest(l, m);
	if (rc < 0 || l->read_only)
		return rc;
	rc = await_lookup_store(l, m, ref.is_digest ? NULL : ref.tag);
	/* The client could not get the config either, so it is better off with the stored tag.
	 * Otherwise the manifest is relayed, whatever has prevented storing it. */
	if (rc == ERR_UPSTREAM && l->query.stored != NULL)
		return rc;
	if (rc == 0)
		out->outcome = CACHE_FETCHED;
	else if (rc != ERR_DENIED && rc != ERR_FULL)
		log_info("relaying a manifest that cannot be stored",
			 "remote=%lld digest=%s why=\"%s\"", (long long)l->remote.id,
			 out->digest, err_text(rc));
	return 0;
}

static int await_find(struct request *rq, int64_t package_id, const struct reference *ref,
		      struct manifest_info *out)
{
	return package_id == 0 ? ERR_NOT_FOUND
			       : await_manifest_find(rq->worker->metadb, rq->arena, package_id,
						     ref, out);
}

static const struct policy_steps cache_steps = {await_cache_blob_store,
						await_cache_policy_check};

/* `held` is NULL, or says why the tag differs from upstream's. */
static void report(struct request *rq, enum cache_result how, const char *held)
{
	cache_report(rq, held != NULL ? CACHE_DELAYED : how);
	if (held != NULL)
		reply_warning(rq, "serving an earlier image: %s", held);
}

/* The refusal of a blocked image also names the image that waits behind it. */
static int await_send_stored(struct request *rq, const struct reference *ref,
			     const struct manifest_info *m, const char *held)
{
	const char *block;

	if (held != NULL && m->may_be_blocked && request_is(rq, METHOD_GET) &&
	    await_version_block(rq->worker->metadb, rq->arena, m->id, NULL, &block) == 0)
		return block_respond(rq, 0,
				     arena_printf(rq->arena,
						  "%s; %s; see `packhouse tag release` and "
						  "`packhouse tag rollback`",
						  block, held));
	return await_v2_manifest_send(rq, ref, m, &cache_steps);
}

static int await_send_hit(struct request *rq, const struct reference *ref,
			  const struct manifest_info *m, const char *held)
{
	int rc = await_send_stored(rq, ref, m, held);

	if (rc > 0)
		report(rq, CACHE_HIT, held);
	return rc;
}

static int refuse_blocked(struct request *rq, const struct lookup_result *result)
{
	const struct manifest_body *m = &result->manifest;

	if (!block_spares_head(rq) || m->bytes.len == 0)
		return block_respond(rq, 0, result->block);
	if (rq->cache.hidden)
		return auth_refuse_private(rq);
	reply_header(rq, "Docker-Content-Digest", "%s", digest_str(rq->arena, &m->digest));
	return reply_bytes(rq, 200, m->parsed.media_type, "", m->bytes.len);
}

/* Upstream has the manifest, but the lookup has not stored it. */
static int await_relay(struct request *rq, const struct reference *ref,
		       const struct lookup_result *result)
{
	const struct reference found = {.is_digest = true, .digest = result->manifest.digest};
	struct manifest_info m;
	/* If only the tag could not be stored, the version's own verdict applies. */
	int rc =
		result->has_policy ? await_find(rq, rq->package_id, &found, &m) : ERR_NOT_FOUND;

	if (rc == 0) {
		rc = await_v2_manifest_send(rq, ref, &m, &cache_steps);
	} else if (rc == ERR_NOT_FOUND) {
		rc = await_v2_manifest_relay(rq, &result->manifest, result->has_policy);
		if (rc == 200 || rc == 304) /* the lookup may have created the package */
			pull_recorder_add(rq->worker->pulls, rq,
					  rq->package_id != 0 ? rq->package_id
							      : result->package_id,
					  &found.digest, ref->is_digest ? NULL : ref->tag,
					  rc == 200 && request_is(rq, METHOD_GET));
	}
	if (rc > 0)
		cache_report(rq, CACHE_RELAYED);
	if (rc > 0 && result->ref.message != NULL)
		reply_warning(rq, "serving an earlier image: %s", result->ref.message);
	return rc;
}

/* Sends `m` after a lookup, or the tag's previous image if `m` cannot be completed. */
static int await_send_checked(struct request *rq, const struct reference *ref,
			      struct manifest_info *m, struct lookup_result *result,
			      enum cache_result how)
{
	int rc = ref->is_digest || result->unmoved
			 ? 0
			 : await_previous_image(rq, ref, how == CACHE_STALE, m, result);
	bool previous = rc == 1;
	const char *message = result->ref.message;
	const char *held =
		message != NULL && *message != '\0' && !result->excluded ? message : NULL;

	if (rc < 0)
		return rc;
	if (how == CACHE_HIT && !previous)
		set_fresh(rq, m, ref->tag, result->valid_ms, held);
	rc = await_send_stored(rq, ref, m, previous || how == CACHE_STALE ? NULL : held);
	if (rc > 0 && previous) {
		cache_report(rq, CACHE_STALE);
		reply_warning(rq,
			      "serving the tag's previous image, because the new one cannot be "
			      "fetched: %s",
			      result->ref.message);
	} else if (rc > 0 && how == CACHE_STALE) {
		lookup_report_stale(rq, result);
	} else if (rc > 0) {
		report(rq, how, held);
	}
	return rc;
}

/* The manifest is found by digest, because the tag may have moved again. */
static int await_send_found(struct request *rq, const struct reference *ref,
			    struct lookup_result *result)
{
	struct reference found = {.is_digest = true};
	struct manifest_info m;
	int rc;

	if (result->block != NULL)
		return refuse_blocked(rq, result);
	if (rq->cache.hidden)
		return auth_refuse_private(rq);
	if (result->ref.outcome == CACHE_UNSTORED)
		return await_relay(rq, ref, result);
	rc = digest_parse(result->ref.digest, strlen(result->ref.digest), &found.digest);
	if (rc == 0)
		rc = await_find(rq, result->package_id, &found, &m);
	if (rc < 0)
		return rc;
	return await_send_checked(rq, ref, &m, result,
				  result->ref.outcome == CACHE_FETCHED ? CACHE_MISS
								       : CACHE_REVALIDATED);
}

static bool is_known_absent(struct request *rq, const struct lookup *l)
{
	return l->result.ref.absent && !rq->cache.hidden;
}

/* Podman fails a pull unless the request for the image's signature tag gets 200 or 404. */
static int refuse(struct request *rq, const struct lookup_result *result)
{
	if (result->ref.outcome != CACHE_FAILED || !result->ref.absent || rq->cache.hidden)
		return lookup_refuse(rq, result, MANIFEST_UNKNOWN);
	cache_report(rq, CACHE_STALE);
	return reply_error(rq, MANIFEST_UNKNOWN,
			   "not found at the last check, which cannot be repeated now: %s",
			   result->ref.message);
}

/* Returns the status of the response, or an error code. ERR_NOT_FOUND: try again. */
static int await_serve(struct request *rq, const struct reference *ref)
{
	struct lookup_query query = {.await_fetch = await_fetch,
				     .await_has_fallback = is_known_absent};
	struct lookup_result result;
	int rc = await_content_find(rq->worker->metadb, rq->package_id, rq->content);
	struct manifest_info m = rq->content->manifest;
	bool stored = rc == 0, found;
	const char *held = NULL;

	if (rc < 0 && rc != ERR_NOT_FOUND)
		return rc;
	if (stored &&
	    (ref->is_digest || rq->cache.read_only || is_fresh(rq, &m, ref->tag, &held)))
		return await_send_hit(rq, ref, &m, held);
	query.reference = ref->is_digest ? digest_str(rq->arena, &ref->digest) : ref->tag;
	query.stored = stored ? digest_str(rq->arena, &m.digest) : NULL;
	rc = await_lookup(rq, &query, &result);
	if (rc < 0)
		return rc;
	found = result.ref.outcome == CACHE_UNCHANGED || result.ref.outcome == CACHE_FETCHED ||
		result.ref.outcome == CACHE_UNSTORED;
	if (stored && (result.excluded || (found && result.reused)))
		return await_send_checked(rq, ref, &m, &result, CACHE_HIT);
	if (found) {
		result.unmoved &= !stored || result.ref.outcome == CACHE_UNCHANGED;
		return await_send_found(rq, ref, &result);
	}
	if (ref->is_digest && result.ref.outcome == CACHE_ABSENT && !result.excluded &&
	    (rc = await_delay_explain_missing(rq, &ref->digest, MANIFEST_UNKNOWN)) != 0)
		return rc;
	if (!stored)
		return refuse(rq, &result);
	rc = await_find(rq, rq->package_id, ref, &m); /* the lookup may have pruned the tag */
	return rc < 0 ? rc : await_send_checked(rq, ref, &m, &result, CACHE_STALE);
}

int cache_manifest_get(struct request *rq)
{
	struct reference ref;
	int rc = v2_manifest_reference(rq, &ref);

	if (rc != 0)
		return rc;
	rc = ERR_NOT_FOUND;
	for (int i = 0; i < ATTEMPTS && rc == ERR_NOT_FOUND; i++)
		rc = await_serve(rq, &ref);
	if (rc < 0)
		return reply_failure(rq, rc == ERR_NOT_FOUND ? ERR_UNAVAILABLE : rc,
				     "reading the manifest");
	return rc;
}
