/*
 * Processes a due object that needs no copying. The reason why it is due is not recorded: the
 * object is checked against the bucket, and the state of its blob decides what follows.
 *
 *            intact                                    missing or corrupt
 *   hot      evicted if unused since the horizon       written again
 *   cold     warmed if the disks should hold it        lost
 *   lost     cold                                      checked again later
 */
#include <stdio.h>
#include <string.h>

#include "metadb/keeper/bucket/doubt.h"
#include "metadb/keeper/bucket/readback.h"
#include "metadb/keeper/bucket/tiering.h"
#include "metadb/objects/objects.h"
#include "metadb/objects/tiering.h"
#include "metadb/transfer/marker.h"
#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

/* used_at may be an hour older than the last pull. */
constexpr int64_t RECENT_US = INT64_C(2) * 3600 * 1000000;
constexpr int FULL_PERCENT = 90; /* the remaining space is for pushes */
constexpr int STARTING_MS = 500;
constexpr int PAUSE_MAX_MS = 300000;

/* Whether a cold blob belongs on the disks when they are a cache. */
static bool is_worth_caching(const struct keeper_bucket *b, const struct due_object *o)
{
	if (o->size > OBJECT_VERIFIED_MAX && bucket_redirect() == BUCKET_REDIRECT_ALL)
		return false;
	if (!bucket_writable() && b->hot_bytes > b->cache_size) /* nothing would be evicted */
		return false;
	return o->used_us > b->tier.now_us - RECENT_US &&
	       o->size <= (uint64_t)b->cache_size / 4 && b->tier.fullest_percent < FULL_PERCENT;
}

/* Like the next three functions, it returns an enum object_state or an error. */
static int await_warm(struct keeper_bucket *b, const struct due_object *o,
		      struct bucket_error *error)
{
	struct metadb *db = b->transfer.db;
	struct upload u = {.algorithm = o->digest.algorithm};
	struct warming w;
	int warmed = 0;
	int rc;

	if (b->tier.fullest_percent >= FULL_PERCENT)
		return transfer_error(
			error, -ENOSPC,
			"cannot copy cold layers from the bucket to the disks, because a disk "
			"is %d%% full; add disks or set bucket.mode=tier",
			b->tier.fullest_percent);
	rc = await_warming_start(db, b->incarnation, u.algorithm, &w);
	if (rc < 0)
		return rc;
	snprintf(u.id, sizeof(u.id), "%s", w.upload_id);
	u.gen = w.gen;
	rc = await_object_fetch(&b->transfer, b->pool, o, &u, error);
	await_failpoint(FP_BUCKET_WARM_BEFORE);
	if (rc == OBJECT_INTACT)
		warmed = await_blob_warm(db, b->incarnation, o, u.gen);
	if (warmed > 0)
		metric_inc(M_KEEPER_BUCKET_WARMED);
	else if (await_warmings_cancel(db, u.gen) == -ECANCELED) /* otherwise it expires */
		return -ECANCELED;
	return warmed < 0 ? warmed : rc;
}

/*
 * With `trusted`, HEAD suffices if the object still has the recorded ETag, unless gateways lack
 * its CRC. Otherwise the object is read back, and *hashed is set. A suspect object always gets
 * a HEAD, because those who reported it will compare the ETag of a HEAD again.
 */
static int await_verify(struct transfer *t, const struct due_object *o, bool trusted,
			bool *hashed, struct bucket_error *error)
{
	char etag[BUCKET_ETAG_MAX] = "";
	bool head = trusted || o->suspect;
	bool needs_crc = !o->has_crc && o->size > OBJECT_VERIFIED_MAX;
	uint32_t crc;
	int rc = head ? await_object_head(t, o->key, o->size, etag, error) : OBJECT_INTACT;

	*hashed = !trusted || needs_crc || strcmp(etag, o->etag) != 0;
	if (rc != OBJECT_INTACT || !*hashed)
		return rc;
	/* A proxy may change the ETag of a GET, so that of the HEAD is kept if there is one. */
	rc = await_object_hash(t, o->key, o->size, &o->digest, head ? NULL : etag, &crc, error);
	return rc == OBJECT_INTACT ? await_object_sums_set(t->db, o->id, etag, crc) : rc;
}

/* Without an ETag, only reading the object back shows that it is unchanged. */
static int await_evict(struct keeper_bucket *b, const struct due_object *o,
		       struct bucket_error *error)
{
	struct transfer *t = &b->transfer;
	bool hashed;
	int rc = await_verify(t, o, o->verified && *o->etag != '\0', &hashed, error);

	/* A store that changes all bytes would otherwise be written and read without pause. */
	if (rc == OBJECT_CORRUPT && clock_now_ms() >= b->evicts_after_ms) {
		b->evict_pause_ms = b->evict_pause_ms < PAUSE_MAX_MS / 2
					    ? 2 * b->evict_pause_ms + 500
					    : PAUSE_MAX_MS;
		b->evicts_after_ms = clock_now_ms() + b->evict_pause_ms;
	}
	if (rc != OBJECT_INTACT)
		return rc;
	b->evict_pause_ms = 0;
	await_failpoint(FP_BUCKET_EVICT_BEFORE);
	rc = await_blob_evict(t->db, b->incarnation, o, hashed, b->horizon_us);
	if (rc > 0)
		metric_inc(M_KEEPER_BUCKET_EVICTED);
	return rc < 0 ? rc : OBJECT_INTACT;
}

/*
 * A gateway or `bucket check` that finds a wrong digest clears verified_at. A cold blob that is
 * never warmed is hashed only here. Only the right digest recovers a lost blob.
 */
static int await_check(struct keeper_bucket *b, const struct due_object *o,
		       struct bucket_error *error)
{
	bool hashed;
	int rc = await_verify(&b->transfer, o, !o->lost && o->verified, &hashed, error);

	if (rc != OBJECT_INTACT || !hashed)
		return rc;
	rc = await_object_verified(b->transfer.db, b->incarnation, o);
	if (rc > 0 && o->lost && !o->cold) {
		struct missing_blob blob = {.gen = o->gen, .size = o->size, .key = o->key};

		rc = await_missing_blobs_mark(b->transfer.db, &blob, 1, true);
		if (rc > 0)
			metric_inc(M_KEEPER_BUCKET_RESCUED);
	}
	return rc < 0 ? rc : OBJECT_INTACT;
}

bool await_object_recovered(struct keeper_bucket *b, const struct due_object *o)
{
	struct bucket_error error;

	return await_check(b, o, &error) == OBJECT_INTACT;
}

static int await_damage(struct keeper_bucket *b, const struct due_object *o,
			enum object_state state, struct object_outcome *out)
{
	const char *problem = state == OBJECT_MISSING ? "missing" : "corrupt";
	char digest[DIGEST_TEXT_MAX];
	struct marker marker;
	int rc;

	out->again_ms = doubt_retry_ms(o->lost_for_ms);
	/* Wrong bytes are no result of a delay, and writing them again risks nothing. */
	if (o->lost || ((o->cold || state == OBJECT_MISSING) && !doubt_repeated(o->id)))
		return 0;
	rc = await_marker_read(&b->transfer, false, &marker, &out->error);
	if (rc == 0)
		rc = await_object_damaged(b->transfer.db, b->incarnation, o);
	if (rc <= 0)
		return rc;
	doubt_clear(o->id);
	metric_inc(M_KEEPER_BUCKET_DAMAGED);
	digest_text(&o->digest, digest);
	if (o->cold) {
		metric_inc(M_KEEPER_LOST);
		log_error("a cold blob's only copy, in the bucket, is damaged; the blob is "
			  "lost until it is pushed again or its object is restored",
			  "problem=%s digest=%s key=%s", problem, digest, o->key);
	} else {
		log_warn(
			"a hot blob's copy in the bucket is damaged and will be uploaded again",
			"problem=%s digest=%s key=%s", problem, digest, o->key);
	}
	return 0;
}

int await_object_tend(struct keeper_bucket *b, const struct due_object *o,
		      struct object_outcome *out)
{
	int rc;

	if (b->tier.now_us == 0 || (o->cold && disks_are_cache() && b->cache_size == 0)) {
		out->again_ms = STARTING_MS;
		return 0;
	}
	if (o->cold && !o->lost && (!disks_are_cache() || is_worth_caching(b, o)))
		rc = await_warm(b, o, &out->error);
	else if (!o->cold && !o->lost && b->horizon_us > 0 && o->used_us <= b->horizon_us)
		rc = await_evict(b, o, &out->error);
	else
		rc = await_check(b, o, &out->error);
	if (rc == OBJECT_INTACT)
		doubt_clear(o->id);
	return rc > 0 ? await_damage(b, o, (enum object_state)rc, out) : rc;
}
