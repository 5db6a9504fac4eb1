/*
 * A checkpoint freezes the active memtable under the lock, writes it to the stored index
 * without the lock, and frees it under the lock. If the write fails, its entries go back into
 * the active memtable, below newer ones.
 */
#include "storage/chunkstore/index.h"

#include <pthread.h>
#include <stdlib.h>

#include "proto/async/failpoint.h"

struct index {
	pthread_rwlock_t lock; /* active, frozen, mark */
	pthread_mutex_t checkpointing;
	struct memtable *active;
	struct memtable *frozen; /* NULL but while a checkpoint runs */
	struct index_base *base;
	struct watermark mark;
	struct watermark saved; /* last one written; used by the checkpoint only */
	_Atomic bool damaged;
};

static const struct chunk_key key_first;
static const struct chunk_key key_last = {.digest = {[0 ... CHUNK_DIGEST_SIZE - 1] = 0xff},
					  .gen = UINT64_MAX};

struct index *index_new(struct index_base *base)
{
	struct index *ix = xcalloc(1, sizeof(*ix));
	pthread_rwlockattr_t attributes;

	/* Continuous lookups must not starve the committer. */
	pthread_rwlockattr_init(&attributes);
	pthread_rwlockattr_setkind_np(&attributes,
				      PTHREAD_RWLOCK_PREFER_WRITER_NONRECURSIVE_NP);
	pthread_rwlock_init(&ix->lock, &attributes);
	pthread_rwlockattr_destroy(&attributes);
	pthread_mutex_init(&ix->checkpointing, NULL);
	ix->active = memtable_new();
	ix->base = base;
	return ix;
}

void index_free(struct index *ix)
{
	if (!ix)
		return;
	memtable_free(ix->active);
	memtable_free(ix->frozen);
	ix->base->ops->free(ix->base);
	pthread_rwlock_destroy(&ix->lock);
	pthread_mutex_destroy(&ix->checkpointing);
	free(ix);
}

/* The entry of a key in the memtables, or NULL. The lock is held. */
static const struct index_entry *find_locked(struct index *ix, const struct chunk_key *key)
{
	const struct index_entry *e = memtable_find(ix->active, key);

	return e || !ix->frozen ? e : memtable_find(ix->frozen, key);
}

/* Passes on a result of the base, and remembers damage. */
static int from_base(struct index *ix, int rc)
{
	if (rc == ERR_CORRUPT)
		ix->damaged = true;
	return rc;
}

bool index_damaged(const struct index *ix)
{
	return ix->damaged;
}

int index_get_locked(struct index *ix, const struct chunk_key *key, struct index_entry *out)
{
	const struct index_entry *e = find_locked(ix, key);

	if (!e)
		return from_base(ix, ix->base->ops->get(ix->base, key, out));
	*out = *e;
	return e->state == INDEX_GONE ? ERR_NOT_FOUND : 0;
}

/*
 * The stored index is read without the lock, because a page fault there could take long. That
 * is correct: a key that was in neither memtable is in the stored index, or was added after
 * this lookup began.
 */
int index_get(struct index *ix, const struct chunk_key *key, struct index_entry *out)
{
	const struct index_entry *e;

	pthread_rwlock_rdlock(&ix->lock);
	e = find_locked(ix, key);
	if (e)
		*out = *e;
	pthread_rwlock_unlock(&ix->lock);
	if (!e)
		return from_base(ix, ix->base->ops->get(ix->base, key, out));
	return out->state == INDEX_GONE ? ERR_NOT_FOUND : 0;
}

/* Merge two ordered lists and free both; entries of `top` replace those of `under`. */
static struct index_entry *overlay(struct index_entry *under, size_t under_count,
				   struct index_entry *top, size_t top_count, size_t *count)
{
	struct index_entry *all = xmalloc((under_count + top_count + 1) * sizeof(*all));
	size_t u = 0, t = 0, n = 0;

	while (u < under_count || t < top_count) {
		int order = u == under_count ? 1
			    : t == top_count ? -1
					     : chunk_key_compare(&under[u].key, &top[t].key);

		if (order < 0) {
			all[n++] = under[u++];
		} else {
			all[n++] = top[t++];
			u += order == 0;
		}
	}
	free(under);
	free(top);
	*count = n;
	return all;
}

/* One page of the stored index merged with both memtables; *end: last key that it covers. */
static int list_page(struct index *ix, const struct chunk_key *from, const struct chunk_key *to,
		     size_t max, struct index_entry **out, size_t *count, struct chunk_key *end)
{
	struct index_entry *page = xmalloc(max * sizeof(*page)), *top;
	size_t n, top_count;
	int rc;

	pthread_rwlock_rdlock(&ix->lock);
	rc = from_base(ix, ix->base->ops->list(ix->base, from, to, page, max, &n));
	if (rc < 0) {
		free(page);
		goto out;
	}
	*end = n == max ? page[n - 1].key : *to;
	if (ix->frozen) {
		top = memtable_range(ix->frozen, from, end, &top_count);
		page = overlay(page, n, top, top_count, &n);
	}
	top = memtable_range(ix->active, from, end, &top_count);
	*out = overlay(page, n, top, top_count, count);
out:
	pthread_rwlock_unlock(&ix->lock);
	return rc;
}

int index_list(struct index *ix, const struct chunk_key *from, const struct chunk_key *to,
	       struct index_entry *out, size_t max, size_t *count)
{
	struct chunk_key next = *from, end;

	*count = 0;
	while (*count < max && chunk_key_compare(&next, to) <= 0) {
		struct index_entry *page;
		size_t n;
		int rc = list_page(ix, &next, to, max, &page, &n, &end);

		if (rc < 0)
			return rc;
		for (size_t i = 0; i < n && *count < max; i++) {
			if (page[i].state != INDEX_GONE)
				out[(*count)++] = page[i];
		}
		free(page);
		next = end;
		if (!chunk_key_next(&next))
			break;
	}
	return 0;
}

void index_begin(struct index *ix)
{
	pthread_rwlock_wrlock(&ix->lock);
}

bool index_set(struct index *ix, const struct index_entry *e, struct index_entry *old)
{
	bool had = index_get_locked(ix, &e->key, old) == 0;

	memtable_set(ix->active, e);
	return had;
}

void index_end(struct index *ix, const struct watermark *mark)
{
	if (mark)
		ix->mark = *mark;
	pthread_rwlock_unlock(&ix->lock);
}

void index_discard(struct index *ix)
{
	memtable_free(ix->active);
	ix->active = memtable_new();
	ix->damaged = false;
}

/* A checkpoint failed: put frozen entries back, unless there is a newer one. */
static void thaw(struct index *ix)
{
	size_t count;
	struct index_entry *all = memtable_range(ix->frozen, &key_first, &key_last, &count);

	for (size_t i = 0; i < count; i++) {
		if (!memtable_find(ix->active, &all[i].key))
			memtable_set(ix->active, &all[i]);
	}
	free(all);
}

int index_checkpoint(struct index *ix, struct watermark *done)
{
	struct index_entry *all;
	size_t count;
	int rc;

	pthread_mutex_lock(&ix->checkpointing);
	pthread_rwlock_wrlock(&ix->lock);
	ix->frozen = ix->active;
	ix->active = memtable_new();
	*done = ix->mark;
	pthread_rwlock_unlock(&ix->lock);

	failpoint(FP_CHECKPOINT_FROZEN);
	/* Only this thread uses the frozen memtable for writing. */
	all = memtable_range(ix->frozen, &key_first, &key_last, &count);
	rc = 0;
	if (count > 0 || !log_position_equal(&done->position, &ix->saved.position))
		rc = from_base(ix, ix->base->ops->apply(ix->base, all, count, done));
	if (rc == 0)
		ix->saved = *done;
	free(all);

	pthread_rwlock_wrlock(&ix->lock);
	if (rc < 0)
		thaw(ix);
	memtable_free(ix->frozen);
	ix->frozen = NULL;
	pthread_rwlock_unlock(&ix->lock);
	pthread_mutex_unlock(&ix->checkpointing);
	return rc;
}
