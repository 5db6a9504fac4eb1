/* Segment files and the table of all segments. The table itself holds each segment once. */
#include "storage/chunkstore/segment.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "storage/chunkstore/cursor.h"

int segment_create(struct disk *d, const struct superblock *super, uint64_t size,
		   struct segment **out, bool *unsynced)
{
	unsigned char *pages = xcalloc(2, LOG_PAGE);
	struct iovec part = {pages, SEGMENT_START};
	struct disk_file *file;
	int rc = d->ops->create(d, super->segment, size, &file);

	*unsynced = false;
	if (rc < 0)
		goto out;
	failpoint(FP_ROLL_CREATED);
	superblock_encode(super, pages);
	superblock_encode(super, pages + LOG_PAGE);
	rc = d->ops->write(file, &part, 1, 0);
	if (rc == 0) {
		rc = d->ops->sync(file);
		if (rc == 0)
			rc = d->ops->sync_names(d);
		*unsynced = rc < 0;
	}
	if (rc < 0) {
		d->ops->close(file);
		if (!*unsynced && d->ops->unlink(d, super->segment) < 0)
			log_warn("cannot remove an unfinished segment", "segment=%llu",
				 (unsigned long long)super->segment);
		goto out;
	}
	*out = xcalloc(1, sizeof(**out));
	(*out)->super = *super;
	(*out)->disk = d;
	(*out)->file = file;
	(*out)->size = size;
	(*out)->end = SEGMENT_START;
	(*out)->holders = 1;
out:
	free(pages);
	return rc;
}

int segment_open_reader(const struct segment *s, struct disk_file **out)
{
	static _Atomic time_t logged_minute;
	int rc = s->disk->ops->open(s->disk, s->super.segment, false, out, NULL);
	time_t minute;

	/* File systems report damaged metadata as EUCLEAN or EBADMSG. */
	if (rc == 0 || rc == -ENOENT || rc == -EIO || rc == -EUCLEAN || rc == -EBADMSG)
		return rc;
	minute = time(NULL) / 60;
	if (atomic_exchange(&logged_minute, minute) != minute)
		log_error("cannot open a segment; check permissions and the open file limit",
			  "segment=%llu reason=\"%s\"", (unsigned long long)s->super.segment,
			  err_text(rc));
	return ERR_UNAVAILABLE;
}

void segment_close_file(struct segment *s)
{
	if (s->file)
		s->disk->ops->close(s->file);
	s->file = NULL;
}

void segment_release(struct segment *s)
{
	if (!s || --s->holders > 0)
		return;
	segment_close_file(s);
	free(s);
}

/* One of the two copies of the superblock. */
static int read_superblock(struct segment *s, uint64_t id)
{
	unsigned char *page;
	int rc = ERR_CORRUPT;

	if (posix_memalign((void **)&page, LOG_PAGE, LOG_PAGE) != 0)
		fatal("out of memory");
	for (uint64_t at = 0; at < SEGMENT_START && rc < 0; at += LOG_PAGE) {
		struct superblock super;

		if (at + LOG_PAGE > s->size)
			break;
		segment_read_pages(s->file, page, at, LOG_PAGE);
		rc = superblock_decode(page, &super);
		if (rc == 0 && super.segment != id)
			rc = ERR_CORRUPT;
		if (rc == 0)
			s->super = super;
		if (rc == -EPROTO)
			break;
	}
	free(page);
	return rc;
}

int segment_open(struct disk *d, uint64_t id, struct segment **out)
{
	struct segment *s = xcalloc(1, sizeof(*s));
	uint64_t size;
	bool unreadable;
	int rc = d->ops->open(d, id, false, &s->file, &size);

	if (rc < 0) {
		free(s);
		return rc;
	}
	s->disk = d;
	s->end = s->size = size;
	s->deletes = SEGMENT_UNKNOWN;
	s->holders = 1;
	rc = read_superblock(s, id);
	/* Was it being created when the power failed, or has it lost both superblocks? */
	if (rc == ERR_CORRUPT &&
	    (s->size <= SEGMENT_START ||
	     segment_walk(s, SEGMENT_START, s->size, NULL, NULL, &unreadable) == SEGMENT_START))
		rc = ERR_NOT_FOUND;
	segment_close_file(s);
	if (rc < 0)
		segment_release(s);
	else
		*out = s;
	return rc;
}

void segment_table_init(struct segment_table *t)
{
	*t = (struct segment_table){};
	pthread_rwlock_init(&t->lock, NULL);
}

void segment_table_fini(struct segment_table *t)
{
	for (size_t i = 0; i < t->count; i++)
		segment_release(t->all[i]);
	free(t->all);
	pthread_rwlock_destroy(&t->lock);
}

void segment_table_add(struct segment_table *t, struct segment *s)
{
	pthread_rwlock_wrlock(&t->lock);
	assert(t->count == 0 || t->all[t->count - 1]->super.segment < s->super.segment);
	if (t->count == t->capacity) {
		t->capacity = t->capacity ? 2 * t->capacity : 16;
		t->all = xrealloc(t->all, t->capacity * sizeof(*t->all));
	}
	t->all[t->count++] = s;
	t->size += s->size;
	t->used += segment_used(s);
	pthread_rwlock_unlock(&t->lock);
}

void segment_table_set_end(struct segment_table *t, struct segment *s, uint64_t end)
{
	uint64_t before = segment_used(s);

	s->end = end;
	t->used += segment_used(s) - before;
}

size_t segment_table_index(const struct segment_table *t, uint64_t id)
{
	size_t low = 0, high = t->count;

	while (low < high) {
		size_t middle = low + (high - low) / 2;

		if (t->all[middle]->super.segment < id)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

struct segment *segment_table_hold(struct segment_table *t, uint64_t id)
{
	struct segment *found = NULL;
	size_t at;

	pthread_rwlock_rdlock(&t->lock);
	at = segment_table_index(t, id);
	if (at < t->count && t->all[at]->super.segment == id && !t->all[at]->retired) {
		found = t->all[at];
		found->holders++;
	}
	pthread_rwlock_unlock(&t->lock);
	return found;
}

void segment_table_retire(struct segment_table *t, struct segment *s)
{
	pthread_rwlock_wrlock(&t->lock);
	s->retired = true;
	LIST_INSERT_HEAD(&t->retired, s, retired_link);
	pthread_rwlock_unlock(&t->lock);
}

struct segment *segment_table_unheld(struct segment_table *t, uint64_t after)
{
	struct segment *found = NULL;

	pthread_rwlock_rdlock(&t->lock);
	for (struct segment *s = LIST_FIRST(&t->retired); s; s = LIST_NEXT(s, retired_link)) {
		if (s->holders == 1 && s->super.segment > after &&
		    (!found || s->super.segment < found->super.segment))
			found = s;
	}
	pthread_rwlock_unlock(&t->lock);
	return found;
}

void segment_table_remove(struct segment_table *t, struct segment *s)
{
	size_t at;

	pthread_rwlock_wrlock(&t->lock);
	at = segment_table_index(t, s->super.segment);
	assert(at < t->count && t->all[at] == s && s->retired && s->holders == 1);
	LIST_REMOVE(s, retired_link);
	t->size -= s->size;
	t->used -= segment_used(s);
	t->count--;
	memmove(t->all + at, t->all + at + 1, (t->count - at) * sizeof(*t->all));
	pthread_rwlock_unlock(&t->lock);
	segment_release(s);
}
