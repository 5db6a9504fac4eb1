/*
 * The jobs that decide which objects need attention: those to evict or to warm, and those that
 * a listing omits. They only make objects due; metadb/keeper/bucket/tend.c processes them.
 */
#include <stdlib.h>

#include "metadb/core/modes.h"
#include "metadb/keeper/bucket/doubt.h"
#include "metadb/keeper/bucket/tiering.h"
#include "metadb/keeper/jobs/bucket_marker.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

constexpr int QUEUE_MAX = 128;
constexpr int PRESSURE_PERCENT = 80;
constexpr int PRESSURE_MS = 60000;
constexpr int HORIZON_MS = 2000;
constexpr int CANCEL_MS = 15000;
constexpr int LISTING_CHECK_MS = 60000;

struct tiering {
	int64_t size_horizon_us; /* the horizon that the size of the cache last required */
	/* When the next of these steps is due: */
	int64_t horizon_ms, pressure_ms, cancel_ms;
};

struct audit {
	int64_t searched_ms; /* when the last search for objects of lost blobs ended, or 0 */
	int64_t lost_gen;
	int64_t listing_ms;
	/* During a listing, the last key so far and the token of the next page. */
	char *after, *token;
};

/*
 * Evicting a twentieth more than necessary leaves space for the next pushes, so that the
 * horizon, which costs a scan of the hot objects, is needed less often.
 */
static int await_size_horizon(struct keeper_bucket *b, struct tiering *t)
{
	int64_t limit = b->cache_size, start = clock_now_ms(), horizon;
	bool pressure = settings()->bucket_cache_size == 0 && start >= t->pressure_ms &&
			b->tier.fullest_percent > PRESSURE_PERCENT;
	int rc;

	/* Both sizes are 0 until the keeper has read its first figures. */
	if (limit == 0 || b->hot_bytes == 0 || start < t->horizon_ms ||
	    (b->hot_bytes <= limit && !pressure))
		return 0;
	if (b->hot_bytes < limit)
		limit = b->hot_bytes;
	rc = await_eviction_horizon(b->transfer.db, limit - limit / 20, &horizon);
	t->horizon_ms = start + HORIZON_MS + 20 * (clock_now_ms() - start);
	if (rc == 0 && horizon > 0)
		t->size_horizon_us = horizon;
	if (rc == 0 && pressure)
		t->pressure_ms = start + PRESSURE_MS;
	return rc;
}

/* Returns the number of objects that became due. */
static int await_queue_evictions(struct keeper_bucket *b, struct tiering *t)
{
	int64_t idle_us = settings()->bucket_evict_after * 1000;
	int64_t horizon = idle_us > 0 ? b->tier.now_us - idle_us : 0;
	int rc = await_size_horizon(b, t);

	if (horizon < t->size_horizon_us)
		horizon = t->size_horizon_us;
	if (rc == 0 && horizon > 0)
		rc = await_evictions_enqueue(b->transfer.db, horizon, QUEUE_MAX);
	b->horizon_us = rc < 0 ? 0 : horizon;
	return rc;
}

int await_bucket_tiering_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct keeper_bucket *b = &k->bucket;
	struct tiering *t = job_state(job, sizeof(*t));
	int rc;

	if (bucket_mode() == BUCKET_NONE)
		job->delay_ms = BUCKET_JOB_OFF_MS;
	if (!b->usable)
		return 0;
	rc = await_tier_state(k->db, &b->tier);
	if (rc == 0 && clock_now_ms() >= t->cancel_ms) {
		t->cancel_ms = clock_now_ms() + CANCEL_MS;
		rc = await_warmings_cancel(k->db, 0);
	}
	if (rc < 0)
		return rc;
	if (!disks_are_cache())
		return await_warmings_enqueue(k->db, QUEUE_MAX);
	if (bucket_writable() && mode_seen(k->db) == MODE_NORMAL &&
	    clock_now_ms() >= b->evicts_after_ms)
		return await_queue_evictions(b, t);
	b->horizon_us = 0;
	return 0;
}

static void end_listing(void *state)
{
	struct audit *s = state;

	free(s->after);
	free(s->token);
	s->after = s->token = NULL;
}

/* Returns 1 if more pages follow. */
static int await_list_page(struct keeper_bucket *b, struct audit *s, struct arena *a)
{
	const char *after = s->after != NULL ? s->after : "blobs/";
	struct bucket_page page;
	const char **key, **etag;
	int64_t *size;
	int rc = await_bucket_list(b->transfer.bucket, a, "blobs/", s->token, &page, NULL);

	if (rc < 0)
		return rc;
	key = arena_alloc(a, page.count * sizeof(*key) + 1);
	etag = arena_alloc(a, page.count * sizeof(*etag) + 1);
	size = arena_alloc(a, page.count * sizeof(*size) + 1);
	for (size_t i = 0; i < page.count; i++) {
		key[i] = page.objects[i].key;
		etag[i] = page.objects[i].etag;
		/* A different size makes the object due, and HEAD then decides. */
		size[i] = page.objects[i].archive_class ? -1 : (int64_t)page.objects[i].size;
	}
	rc = await_listing_compare(b->transfer.db, after, key, size, etag, page.count,
				   page.next == NULL);
	if (rc > 0)
		log_warn("the bucket's listing differs from the database; checking the objects",
			 "objects=%d", rc);
	if (rc < 0 || page.next == NULL)
		return rc < 0 ? rc : 0;
	after = arena_strdup(a, page.count > 0 ? key[page.count - 1] : after);
	end_listing(s);
	s->after = xstrdup(after);
	s->token = xstrdup(page.next);
	return 1;
}

/* One page per round. After a failure, the listing starts again a minute later. */
static int await_listing(struct keeper *k, struct audit *s)
{
	int64_t interval = settings()->keeper_compare_interval;
	struct arena *a;
	int rc;

	if (s->token == NULL) {
		if (clock_now_ms() < s->listing_ms)
			return 0;
		s->listing_ms = clock_now_ms() +
				(interval < LISTING_CHECK_MS ? interval : LISTING_CHECK_MS);
		rc = await_listing_claim(k->db, k->lease.incarnation, interval);
		if (rc <= 0)
			return rc;
	}
	a = arena_new();
	rc = await_list_page(&k->bucket, s, a);
	arena_free(a);
	if (rc <= 0)
		end_listing(s);
	return rc;
}

static bool is_search_due(const struct keeper_bucket *b, const struct audit *s)
{
	return s->searched_ms == 0 ||
	       clock_now_ms() >= s->searched_ms + doubt_retry_ms(s->searched_ms - b->lost_ms);
}

int await_bucket_audit_job(struct job *job)
{
	struct keeper *k = job->keeper;
	struct audit *s = job_state(job, sizeof(*s));
	int rc;

	job->cleanup = end_listing;
	if (bucket_mode() == BUCKET_NONE)
		job->delay_ms = BUCKET_JOB_OFF_MS;
	if (!k->bucket.usable)
		return 0;
	if (k->bucket.lost_ms == 0)
		k->bucket.lost_ms = clock_now_ms();
	if (!is_search_due(&k->bucket, s) || mode_seen(k->db) != MODE_NORMAL)
		return await_listing(k, s);
	rc = await_lost_blobs_retry(&k->bucket, &s->lost_gen);
	if (rc == 0) {
		s->searched_ms = clock_now_ms();
		s->lost_gen = 0;
	}
	return rc;
}
