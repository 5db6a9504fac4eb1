/* Asks the bucket for the objects of blobs that miss chunks, before they count as lost. */
#include "metadb/core/modes.h"
#include "metadb/keeper/bucket/doubt.h"
#include "metadb/keeper/bucket/readback.h"
#include "metadb/keeper/bucket/tiering.h"
#include "metadb/objects/tiering.h"
#include "metadb/transfer/marker.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"

constexpr int BATCH = 200; /* gens per statement */

struct search {
	struct keeper_bucket *bucket;
	struct missing_blob *blob, *found, *absent;
	size_t found_count, absent_count;
};

static int await_head(void *arg, struct arena *, size_t i)
{
	struct search *s = arg;
	const struct missing_blob *blob = &s->blob[i];
	int rc = blob->damaged ? OBJECT_CORRUPT
			       : await_object_head(&s->bucket->transfer, blob->key, blob->size,
						   NULL, NULL);

	if (rc == OBJECT_INTACT) {
		doubt_clear(blob->gen);
		s->found[s->found_count++] = *blob;
	} else if (rc > 0) {
		s->absent[s->absent_count++] = *blob;
	}
	/* One object that cannot be read must not delay the others, but an outage ends the
	 * search. */
	return rc == -ECANCELED || rc == ERR_UNAVAILABLE ? rc : 0;
}

/* Makes the blobs cold whose objects exist, and returns their number. */
static int await_search(struct search *s, struct arena *a, size_t count)
{
	struct transfer *t = &s->bucket->transfer;
	int rc;

	s->found = arena_alloc(a, count * sizeof(*s->found));
	s->absent = arena_alloc(a, count * sizeof(*s->absent));
	rc = await_parallel(t->loop, "find object", PARALLEL_MAX, count, await_head, s);
	if (rc == -ECANCELED || s->found_count == 0)
		return rc;
	rc = await_missing_blobs_mark(t->db, s->found, s->found_count, true);
	if (rc > 0)
		metric_add(M_KEEPER_BUCKET_RESCUED, rc);
	return rc;
}

/* Marks the blobs as lost whose objects were absent before, too. Returns their number. */
static int await_lose_absent(struct search *s)
{
	struct transfer *t = &s->bucket->transfer;
	struct bucket_error error;
	struct marker marker;
	size_t count = 0;
	int rc;

	for (size_t i = 0; i < s->absent_count; i++)
		if (doubt_repeated(s->absent[i].gen))
			s->absent[count++] = s->absent[i];
	if (count == 0)
		return 0;
	rc = await_marker_read(t, false, &marker, &error);
	if (rc == 0)
		rc = await_missing_blobs_mark(t->db, s->absent, count, false);
	if (rc <= 0)
		return rc;
	for (size_t i = 0; i < count; i++)
		doubt_clear(s->absent[i].gen);
	s->bucket->lost_ms = clock_now_ms();
	metric_add(M_KEEPER_LOST, rc);
	log_error(
		"neither the disks nor the bucket have the affected blobs; they are lost until "
		"they are pushed again",
		"blobs=%d gen=%lld key=%s", rc, (long long)s->absent[0].gen, s->absent[0].key);
	return rc;
}

/* Returns the number of blobs that remain undecided. */
static int await_batch_settle(struct keeper_bucket *b, struct arena *a, const int64_t *gen,
			      size_t gens)
{
	struct search s = {.bucket = b};
	int count = await_chunks_missing(b->transfer.db, a, gen, gens, &s.blob);
	int cold = count > 0 ? await_search(&s, a, (size_t)count) : count;
	int lost = cold >= 0 ? await_lose_absent(&s) : cold;

	return lost < 0 ? lost : count - cold - lost;
}

int await_missing_chunks(struct keeper_bucket *b, const int64_t *gen, size_t count)
{
	bool undecided = false;

	if (!b->usable || mode_seen(b->transfer.db) != MODE_NORMAL)
		return ERR_UNAVAILABLE;
	for (size_t at = 0; at < count; at += BATCH) {
		struct arena *a = arena_new();
		int rc = await_batch_settle(b, a, gen + at,
					    count - at < BATCH ? count - at : BATCH);

		arena_free(a);
		if (rc < 0)
			return rc;
		undecided = undecided || rc > 0;
	}
	return undecided ? ERR_UNAVAILABLE : 0;
}

int await_lost_blobs_retry(struct keeper_bucket *b, int64_t *gen)
{
	struct arena *a = arena_new();
	struct search s = {.bucket = b};
	int count = await_lost_hot_blobs(b->transfer.db, a, *gen, &s.blob);
	int rc = count > 0 ? await_search(&s, a, (size_t)count) : count;

	if (rc > 0)
		log_info("lost blobs recovered from the bucket", "blobs=%d", rc);
	if (rc >= 0 && count > 0)
		*gen = s.blob[count - 1].gen;
	arena_free(a);
	return rc < 0 ? rc : count > 0;
}
