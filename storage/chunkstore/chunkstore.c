/* Opening, closing, checkpoints and counters. */
#include "storage/chunkstore/chunkstore.h"

#include <stdlib.h>

#include "proto/async/failpoint.h"
#include "proto/base/crc32c.h"
#include "proto/base/log.h"
#include "storage/chunkstore/chunkstore_private.h"

/* Free space, in segments, that is reserved for deletes and compaction. */
constexpr int RESERVE_SEGMENTS = 4;

int chunkstore_open_dir(const char *dir, const struct chunkstore_options *o,
			struct chunkstore **out)
{
	enum index_mode mode = o->rebuild_index ? INDEX_REBUILD : INDEX_OPEN;
	struct index_base *base;
	struct disk_test test;
	struct disk *disk;
	char *index_dir;
	int rc = disk_posix_open(dir, &disk);

	if (rc < 0)
		return rc;
	test = disk_test(disk);
	disk->read_only = test.write == -EROFS && o->allow_read_only;
	index_dir = xasprintf("%s/index", dir);
	/* Recovery would take the read errors of a whole disk for damage. */
	rc = test.read
		     ?: index_lmdb_open(index_dir, disk->read_only ? INDEX_READ_ONLY : mode,
					&base);
	free(index_dir);
	if (rc == 0)
		return chunkstore_open(disk, base, o, out);
	disk->ops->free(disk);
	return rc;
}

static void chunkstore_free(struct chunkstore *s)
{
	chunkstore_scrub_free(s);
	segment_table_fini(&s->segments);
	index_free(s->index);
	s->disk->ops->free(s->disk);
	pthread_mutex_destroy(&s->identity_lock);
	pthread_mutex_destroy(&s->checkpointing);
	pthread_mutex_destroy(&s->summing);
	free(s->strays);
	free(s->batch);
	free(s);
}

int chunkstore_open(struct disk *disk, struct index_base *base,
		    const struct chunkstore_options *o, struct chunkstore **out)
{
	struct chunkstore *s = xcalloc(1, sizeof(*s));
	int rc;

	assert(o->segment_size > SEGMENT_START);
	s->disk = disk;
	s->index = index_new(base);
	s->batch = xcalloc(1, sizeof(*s->batch));
	s->segment_size = (o->segment_size + LOG_PAGE - 1) & ~(uint64_t)(LOG_PAGE - 1);
	s->floor = o->floor;
	s->shared_max = o->shared_max ? o->shared_max : UINT64_MAX;
	s->capacity = o->capacity;
	s->checkpoint_bytes = o->checkpoint_bytes;
	segment_table_init(&s->segments);
	pthread_mutex_init(&s->identity_lock, NULL);
	pthread_mutex_init(&s->checkpointing, NULL);
	pthread_mutex_init(&s->summing, NULL);
	s->poisoned = disk->read_only;
	rc = chunkstore_recover(s, base, o->name);
	if (rc < 0)
		chunkstore_free(s);
	else
		*out = s;
	return rc;
}

int chunkstore_close(struct chunkstore *s)
{
	struct segment *open = s->open;
	int rc = 0, saved;

	if (open && !s->poisoned) {
		rc = chunkstore_seal(s, open);
		if (rc == 0)
			rc = s->disk->ops->sync(open->file);
	}
	saved = chunkstore_checkpoint(s);
	chunkstore_free(s);
	return rc < 0 ? rc : saved;
}

int chunkstore_checkpoint(struct chunkstore *s)
{
	struct watermark mark;
	uint64_t before;
	int rc;

	/* Recovery may have read data that it could not sync. It must not get into the stored
	 * index. */
	if (s->poisoned)
		return ERR_POISONED;
	pthread_mutex_lock(&s->checkpointing);
	before = s->unsaved;
	failpoint(FP_CHECKPOINT_BEFORE);
	rc = index_checkpoint(s->index, &mark);
	failpoint(FP_CHECKPOINT_DONE);
	if (rc == 0)
		s->unsaved -= before;
	pthread_mutex_unlock(&s->checkpointing);
	if (rc < 0)
		log_warn("checkpoint failed", "reason=\"%s\"", err_text(rc));
	return rc;
}

bool chunkstore_checkpoint_due(const struct chunkstore *s)
{
	return s->unsaved >= s->checkpoint_bytes;
}

void chunkstore_poison(struct chunkstore *s, const char *what, int rc)
{
	if (!atomic_exchange(&s->poisoned, true))
		log_error("disk sync failed; all writes are rejected until the disk works "
			  "again and the daemon has restarted itself",
			  "step=\"%s\" reason=\"%s\"", what, err_text(rc));
}

bool chunkstore_poisoned(const struct chunkstore *s)
{
	return s->poisoned;
}

enum chunkstore_fault chunkstore_fault(const struct chunkstore *s)
{
	if (index_damaged(s->index))
		return CHUNKSTORE_INDEX_DAMAGED;
	if (s->poisoned)
		return CHUNKSTORE_SYNC_FAILED;
	return s->segment_returned ? CHUNKSTORE_SEGMENT_RETURNED : CHUNKSTORE_NO_FAULT;
}

void chunkstore_identity(const struct chunkstore *s, struct chunkstore_identity *out)
{
	pthread_mutex_t *lock = (pthread_mutex_t *)&s->identity_lock;

	pthread_mutex_lock(lock);
	*out = s->identity;
	pthread_mutex_unlock(lock);
}

int chunkstore_join_cluster(struct chunkstore *s,
			    const unsigned char cluster[CHUNKSTORE_UUID_SIZE])
{
	static const unsigned char none[CHUNKSTORE_UUID_SIZE];
	struct chunkstore_identity changed;
	int rc = 0;

	pthread_mutex_lock(&s->identity_lock);
	changed = s->identity;
	if (memcmp(changed.cluster, none, CHUNKSTORE_UUID_SIZE) == 0) {
		memcpy(changed.cluster, cluster, CHUNKSTORE_UUID_SIZE);
		rc = identity_save(s->disk, &changed);
		if (rc == 0)
			memcpy(s->identity.cluster, cluster, CHUNKSTORE_UUID_SIZE);
	} else if (memcmp(changed.cluster, cluster, CHUNKSTORE_UUID_SIZE) != 0) {
		rc = ERR_CONFLICT;
	}
	pthread_mutex_unlock(&s->identity_lock);
	return rc;
}

void chunkstore_account(struct chunkstore *s, const struct index_entry *e, int sign)
{
	struct segment *segment;

	if (e->state == INDEX_GONE)
		return;
	if (e->state == INDEX_GOOD) {
		s->good += (uint64_t)sign;
	} else if (is_unread_marker(e)) {
		s->unread += (uint64_t)sign;
	} else {
		s->bad += (uint64_t)sign;
		s->suspects[partition_of(e->key.digest)] += (uint32_t)sign;
	}
	segment = segment_table_hold(&s->segments, e->position.segment);
	if (segment && e->state == INDEX_GOOD) {
		s->segments.live += (uint64_t)sign * record_size(e->len);
		segment->live += (uint64_t)sign * record_size(e->len);
	} else if (segment) {
		segment->suspects += (uint64_t)sign;
	}
	segment_release(segment);
}

void chunkstore_sum(struct chunkstore *s, const struct chunk_key *key, bool added)
{
	struct partition_sum *sum = &s->sums[partition_of(key->digest)];

	pthread_mutex_lock(&s->summing);
	if (added)
		partition_sum_add(sum, key->digest, key->gen);
	else
		partition_sum_remove(sum, key->digest, key->gen);
	pthread_mutex_unlock(&s->summing);
}

void chunkstore_apply(struct chunkstore *s, const struct index_entry *e)
{
	struct index_entry old;
	bool had = index_set(s->index, e, &old);
	bool was_good = had && old.state == INDEX_GOOD;

	/* In this order, a segment never looks unused while one of its copies turns suspect. */
	chunkstore_account(s, e, +1);
	if (had)
		chunkstore_account(s, &old, -1);
	/* What compaction moves is there all the time. */
	if (was_good != (e->state == INDEX_GOOD))
		chunkstore_sum(s, &e->key, !was_good);
}

uint64_t chunkstore_segment_size(const struct chunkstore *s, uint64_t record)
{
	uint64_t size = SEGMENT_START + ((record + LOG_PAGE - 1) & ~(uint64_t)(LOG_PAGE - 1));

	return size < s->segment_size ? s->segment_size : size;
}

int chunkstore_free_space(struct chunkstore *s, uint64_t *bytes)
{
	uint64_t size = s->segments.size, left = size < s->capacity ? s->capacity - size : 0;
	int rc = s->disk->ops->free_space(s->disk, bytes);

	if (rc < 0 || s->capacity == 0)
		return rc;
	if (left < *bytes)
		*bytes = left;
	return 0;
}

/* How many of the disk's free bytes PUTs may use. */
static uint64_t beyond_reserve(const struct chunkstore *s, uint64_t free_bytes)
{
	uint64_t segments = RESERVE_SEGMENTS * s->segment_size;
	uint64_t reserve = (s->floor > segments ? s->floor : segments) + s->reserve;

	return free_bytes > reserve ? free_bytes - reserve : 0;
}

bool chunkstore_has_space(const struct chunkstore *s, uint64_t size, uint64_t free_bytes)
{
	return beyond_reserve(s, free_bytes) >= size;
}

void chunkstore_reserve(struct chunkstore *s, uint64_t bytes)
{
	uint64_t free_bytes;
	char text[2];
	size_t len;
	bool applies = bytes == 0 || s->reserve > 0 ||
		       s->disk->ops->load(s->disk, "reserve", text, sizeof(text), &len) == 0;

	if (!applies && chunkstore_free_space(s, &free_bytes) == 0 &&
	    chunkstore_has_space(s, bytes + bytes / 2, free_bytes))
		applies = s->disk->ops->save(s->disk, "reserve", "\n", 1) == 0;
	s->reserve = applies ? bytes : 0;
	s->reserve_missing = !applies;
}

uint32_t chunkstore_block_crcs(const struct iovec *parts, int part_count,
			       uint32_t crcs[CHUNK_BLOCKS_MAX])
{
	uint32_t count = 0, fill = 0; /* fill: bytes of the current block that are in crcs */

	for (int i = 0; i < part_count; i++) {
		const unsigned char *at = parts[i].iov_base;
		size_t rest = parts[i].iov_len;

		while (rest > 0) {
			size_t len = CHUNK_BLOCK - fill < rest ? CHUNK_BLOCK - fill : rest;

			if (fill == 0) {
				assert(count < CHUNK_BLOCKS_MAX);
				crcs[count++] = 0;
			}
			crcs[count - 1] = crc32c_add(crcs[count - 1], at, len);
			fill = (fill + (uint32_t)len) % CHUNK_BLOCK;
			at += len;
			rest -= len;
		}
	}
	return count;
}

/* A segment is allocated as a whole, so space for less than one does not count. */
static void measure_space(const struct chunkstore *s, uint64_t rest_of_open,
			  struct chunkstore_stats *out)
{
	uint64_t largest = record_size(CHUNK_MAX), spare = beyond_reserve(s, out->free_bytes);

	out->available_bytes = rest_of_open + spare - spare % s->segment_size;
	out->full =
		rest_of_open < largest &&
		!chunkstore_has_space(s, chunkstore_segment_size(s, largest), out->free_bytes);
}

void chunkstore_stats(struct chunkstore *s, struct chunkstore_stats *out)
{
	struct segment *open;

	*out = s->found;
	out->chunks = s->good;
	out->bad_chunks = s->bad;
	out->reinstated = s->reinstated;
	out->unread_segments = s->unread;
	out->groups = s->groups;
	out->unsaved_bytes = s->unsaved;
	out->reserve_missing = s->reserve_missing;
	if (chunkstore_free_space(s, &out->free_bytes) < 0)
		out->free_bytes = 0;
	pthread_rwlock_rdlock(&s->segments.lock);
	open = s->open;
	measure_space(s, open ? open->size - open->end : 0, out);
	out->segments = s->segments.count;
	out->segment_bytes = s->segments.size;
	out->live_bytes = s->segments.live;
	out->dead_bytes = s->segments.used - out->live_bytes;
	pthread_rwlock_unlock(&s->segments.lock);
}
