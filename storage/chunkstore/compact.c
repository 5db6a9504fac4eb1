/*
 * Compaction of one segment, the victim:
 *
 *   choose ─▶ copy live records ─▶ checkpoint ─▶ retire ─▶ (last reader releases it) ─▶ remove
 *
 * The file is removed only when the victim's count of live bytes is 0, which means that no good
 * entry of the index points into it. Between reading a record and appending it, its key may
 * change, so the committer looks at the index again (commit.c). After a crash there is the old
 * copy or both, and the later one is valid.
 *
 * DEL records matter when the whole log is replayed: each hides a PUT in an older segment. A
 * DEL can be dropped only with the oldest segment of all; otherwise it is written again, so it
 * does not count as dead. When DELs become too many, the oldest segment is compacted however
 * full it is, until every PUT that they hide is gone.
 *
 * Never removed: the open segment; the newest one, so that segment numbers are not reused; a
 * segment whose superblock names a cut, as long as the segment with the cut exists; a segment
 * with a suspect copy (suspect.c).
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "storage/chunkstore/copy_check.h"

constexpr int GROUP_OPS = 64;
constexpr size_t READ_AHEAD = 1 << 20;
/* of all records; with more, the oldest segment is compacted */
constexpr int DELETES_PERCENT = 10;
constexpr int TIGHT_PERCENT = 80;   /* of the disk; above it, dead data is needed soon */
constexpr int TIGHT_SEGMENTS = 4;   /* likewise with less space than this for new data */
constexpr int PERCENT_MAX = 95;	    /* the highest threshold for compaction */
constexpr int SEARCH_WINDOW = 4096; /* segments */

struct compaction {
	struct chunkstore *s;
	const struct maintenance_hooks *hooks;
	struct maintenance_report *out;
	struct segment *victim;
	bool oldest;
	struct cursor cursor;
	uint64_t reported;
	/* The group that is being built. */
	struct chunkstore_op ops[GROUP_OPS];
	struct iovec parts[GROUP_OPS];
	uint32_t crcs[GROUP_OPS][CHUNK_BLOCKS_MAX];
	size_t count;
	unsigned char *bytes; /* payloads, CHUNK_MAX in all */
	size_t fill;
};

/* --- which segment -------------------------------------------------------------------- */

/* Does the file of this segment exist, usable or not? The table's lock is held. */
static bool segment_exists(const struct chunkstore *s, uint64_t id)
{
	size_t at = segment_table_index(&s->segments, id);

	for (size_t i = 0; i < s->stray_count; i++) {
		if (s->strays[i] == id)
			return true;
	}
	return at < s->segments.count && s->segments.all[at]->super.segment == id;
}

/* Is there no older file? The table's lock is held. */
static bool is_oldest(const struct chunkstore *s, const struct segment *segment)
{
	for (size_t i = 0; i < s->stray_count; i++) {
		if (s->strays[i] < segment->super.segment)
			return false;
	}
	return s->segments.all[0] == segment;
}

static bool may_go(const struct chunkstore *s, const struct segment *segment)
{
	uint64_t cut = segment->super.cut.segment;

	return !segment->retired && segment != s->open && segment->suspects == 0 &&
	       segment != s->segments.all[s->segments.count - 1] &&
	       (cut == 0 || !segment_exists(s, cut));
}

/* Bytes that compaction would have to write again. */
static uint64_t kept_bytes(const struct chunkstore *s, const struct segment *segment)
{
	uint64_t deletes = segment->deletes;

	if (deletes == SEGMENT_UNKNOWN || is_oldest(s, segment))
		deletes = 0;
	return segment->live + deletes + (segment->live > 0 ? segment->padding : 0);
}

/* Does the log have so many DEL records that the oldest segment must be compacted? */
static bool many_deletes(const struct chunkstore *s)
{
	uint64_t used = 0, deletes = 0;

	for (size_t i = 0; i < s->segments.count; i++) {
		const struct segment *segment = s->segments.all[i];

		used += segment_used(segment);
		deletes += segment->deletes == SEGMENT_UNKNOWN ? 0 : segment->deletes;
	}
	return deletes >= s->segment_size && deletes * 100 > used * DELETES_PERCENT;
}

/* Among `count` segments from index `first`: the oldest without live data, or the one with the
 * lowest share of it. */
static struct segment *find_victim(const struct chunkstore *s, unsigned percent, size_t first,
				   size_t count)
{
	const struct segment_table *t = &s->segments;
	uint64_t best_kept = 0, best_used = 0;
	struct segment *best = NULL;

	for (size_t i = first; i < first + count && i < t->count; i++) {
		uint64_t kept = kept_bytes(s, t->all[i]), used = segment_used(t->all[i]);

		if (!may_go(s, t->all[i]) || t->all[i]->postponed ||
		    (kept > 0 && kept * 100 >= used * percent))
			continue;
		if (!best || kept * best_used < best_kept * used) {
			best = t->all[i];
			best_kept = kept;
			best_used = used;
		}
		if (kept == 0)
			break;
	}
	if (!best && count == t->count && count > 0 && may_go(s, t->all[0]) &&
	    !t->all[0]->postponed && is_oldest(s, t->all[0]) && many_deletes(s))
		best = t->all[0];
	return best;
}

/*
 * A search of all segments is followed by one short search for each SEARCH_WINDOW of them,
 * which keeps the average cost constant. A short search covers the window of the last victim,
 * if any.
 */
static struct segment *next_victim(struct chunkstore *s, unsigned percent)
{
	size_t count = s->segments.count,
	       last = segment_table_index(&s->segments, s->last_victim);
	struct segment *victim;

	if (s->short_searches > 0) {
		s->short_searches--;
		if (s->last_victim == 0)
			return NULL;
		victim = find_victim(s, percent, last - last % SEARCH_WINDOW, SEARCH_WINDOW);
		if (victim)
			return victim;
	}
	s->short_searches = count / SEARCH_WINDOW;
	victim = find_victim(s, percent, 0, count);
	if (victim)
		return victim;
	for (size_t i = 0; i < count; i++)
		s->segments.all[i]->postponed = false;
	return find_victim(s, percent, 0, count);
}

/* Choose and hold a victim; false: there is none. */
static bool choose(struct compaction *c, unsigned percent)
{
	struct chunkstore *s = c->s;

	pthread_rwlock_rdlock(&s->segments.lock);
	c->victim = next_victim(s, percent);
	s->last_victim = c->victim ? c->victim->super.segment : 0;
	if (c->victim) {
		c->victim->holders++;
		c->oldest = is_oldest(s, c->victim);
	}
	pthread_rwlock_unlock(&s->segments.lock);
	return c->victim != NULL;
}

/* The threshold rises gradually as the disk fills up, because a high one multiplies the writes.
 */
static unsigned percent_now(struct chunkstore *s, unsigned percent)
{
	struct chunkstore_stats now;
	uint64_t stored, fill;

	chunkstore_stats(s, &now);
	stored = now.live_bytes + now.dead_bytes;
	fill = stored * 100 / (stored + now.available_bytes + 1);
	if (fill >= PERCENT_MAX || now.available_bytes < TIGHT_SEGMENTS * s->segment_size)
		return PERCENT_MAX;
	return fill < TIGHT_PERCENT || fill <= percent ? percent : (unsigned)fill;
}

bool chunkstore_should_seal(struct chunkstore *s)
{
	uint64_t tolerated = s->segment_size * (100 - PERCENT_MAX) / 100;
	bool dead = false, partly_dead = false;

	pthread_rwlock_rdlock(&s->segments.lock);
	if (s->segments.count > 0) {
		const struct segment *newest = s->segments.all[s->segments.count - 1];

		dead = newest->live == 0 && segment_used(newest) >= s->segment_size / 2;
		partly_dead = segment_used(newest) > kept_bytes(s, newest) + tolerated;
	}
	pthread_rwlock_unlock(&s->segments.lock);
	return dead || (partly_dead && percent_now(s, 0) == PERCENT_MAX);
}

/* --- copying -------------------------------------------------------------------------- */

static int flush_group(struct compaction *c)
{
	struct chunkstore_op *order[GROUP_OPS];
	size_t count = c->count, bytes = c->fill;
	int rc = 0;

	if (count == 0)
		return 0;
	for (size_t i = 0; i < count; i++)
		order[i] = &c->ops[i];
	failpoint(FP_COMPACT_READ);
	c->hooks->commit(c->hooks->arg, order, count);
	c->count = c->fill = 0;
	for (size_t i = 0; i < count; i++) {
		const struct chunkstore_op *op = &c->ops[i];

		if (op->result == ERR_CONFLICT)
			continue;
		if (op->result < 0) {
			rc = op->result;
		} else if (op->kind == CHUNKSTORE_MOVE) {
			c->out->moved++;
			c->out->moved_bytes += record_size(op->len);
		} else {
			c->out->kept++;
		}
	}
	if (rc == 0 && !c->hooks->throttle(c->hooks->arg, bytes))
		rc = -ECANCELED;
	return rc;
}

/* Make sure that the group has space for one more operation with `len` bytes of payload. */
static int reserve_in_group(struct compaction *c, uint32_t len)
{
	return c->count == GROUP_OPS || c->fill + len > CHUNK_MAX ? flush_group(c) : 0;
}

static int move_copy(void *arg, const struct index_entry *e)
{
	struct compaction *c = arg;
	const unsigned char *bytes;
	struct iovec *part;
	int rc = reserve_in_group(c, e->len);

	if (rc == 0)
		rc = chunkstore_verify_copy(&c->cursor, e, &bytes);
	if (rc == ERR_CORRUPT) {
		chunkstore_report_bad(c->s, c->hooks, e, c->out);
		return 0;
	}
	if (rc < 0)
		return rc;
	part = &c->parts[c->count];
	*part = (struct iovec){c->bytes + c->fill, e->len};
	memcpy(part->iov_base, bytes, e->len);
	c->fill += e->len;
	chunkstore_block_crcs(part, 1, c->crcs[c->count]);
	c->ops[c->count] = (struct chunkstore_op){.kind = CHUNKSTORE_MOVE,
						  .key = e->key,
						  .from = e->position,
						  .parts = part,
						  .part_count = 1,
						  .len = e->len,
						  .crcs = c->crcs[c->count]};
	c->count++;
	return chunkstore_throttle(c->hooks, &c->cursor, &c->reported) ? 0 : -ECANCELED;
}

static int keep_delete(struct compaction *c, const struct record *r)
{
	int rc = reserve_in_group(c, 0);

	if (rc == 0)
		c->ops[c->count++] =
			(struct chunkstore_op){.kind = CHUNKSTORE_KEEP, .key = r->key};
	return rc;
}

static int copy_record(struct compaction *c, const struct record *r)
{
	struct index_entry e;
	int rc = 0;

	if (r->type == RECORD_DEL)
		return c->oldest ? 0 : keep_delete(c, r);
	if (chunkstore_is_live(c->s, r, &e, &rc))
		rc = move_copy(c, &e);
	return rc;
}

static int copy_all(struct compaction *c)
{
	struct record r;
	int rc = cursor_open(&c->cursor, c->victim, SEGMENT_START, c->victim->end, READ_AHEAD);

	c->reported = 0;
	c->bytes = xmalloc(CHUNK_MAX);
	while (rc == 0 && cursor_next(&c->cursor, &r)) {
		rc = copy_record(c, &r);
		if (rc == 0 && !chunkstore_throttle(c->hooks, &c->cursor, &c->reported))
			rc = -ECANCELED;
	}
	if (rc == 0)
		rc = flush_group(c);
	/* Entries whose records the walk did not find, because their headers are damaged. */
	if (rc == 0 && c->victim->live > 0)
		rc = chunkstore_entries_of(c->s, c->victim, move_copy, c);
	if (rc == 0)
		rc = flush_group(c);
	free(c->bytes);
	cursor_fini(&c->cursor);
	return rc;
}

static int count_deletes(struct compaction *c)
{
	struct cursor cursor;
	uint64_t deletes = 0, reported = 0;
	struct record r;
	int rc = cursor_open(&cursor, c->victim, SEGMENT_START, c->victim->end, CURSOR_HEADERS);

	while (rc == 0 && cursor_next(&cursor, &r)) {
		if (r.type == RECORD_DEL)
			deletes += record_size(0);
		if (!chunkstore_throttle(c->hooks, &cursor, &reported))
			rc = -ECANCELED;
	}
	cursor_fini(&cursor);
	if (rc == 0)
		c->victim->deletes = deletes;
	return rc;
}

/* --- removing ------------------------------------------------------------------------- */

static int remove_segment(struct chunkstore *s, struct segment *segment,
			  struct maintenance_report *out)
{
	uint64_t size = segment->size;
	int rc;

	failpoint(FP_COMPACT_UNLINK);
	rc = s->disk->ops->unlink(s->disk, segment->super.segment);
	failpoint(FP_COMPACT_UNLINKED);
	if (rc < 0 && rc != -ENOENT) {
		log_warn("cannot remove a segment", "segment=%llu reason=\"%s\"",
			 (unsigned long long)segment->super.segment, err_text(rc));
		return rc;
	}
	rc = s->disk->ops->sync_names(s->disk);
	if (rc < 0) {
		chunkstore_poison(s, "sync of the segment directory", rc);
		return ERR_POISONED;
	}
	segment_table_remove(&s->segments, segment);
	out->segments++;
	out->freed_bytes += size;
	return 0;
}

/* Remove retired segments that nobody uses. A file that cannot be removed is tried again. */
static int remove_retired(struct chunkstore *s, struct maintenance_report *out)
{
	struct segment *segment;
	uint64_t after = 0;
	int rc = 0;

	while ((segment = segment_table_unheld(&s->segments, after)) != NULL) {
		int removed;

		after = segment->super.segment;
		removed = s->poisoned ? ERR_POISONED : remove_segment(s, segment, out);
		if (removed < 0)
			rc = removed;
		if (removed == ERR_POISONED)
			break;
	}
	return rc;
}

/* Nothing in the victim is live: retire it once a checkpoint has recorded that. */
static int retire(struct compaction *c)
{
	int rc;

	failpoint(FP_COMPACT_COPIED);
	if (c->victim->live > 0)
		return -EAGAIN;
	if (c->victim->suspects > 0) /* read second: see chunkstore_apply() */
		return 0;
	rc = chunkstore_checkpoint(c->s);
	failpoint(FP_COMPACT_RETIRED);
	if (rc == 0)
		segment_table_retire(&c->s->segments, c->victim);
	return rc;
}

static int seal_newest(struct compaction *c)
{
	struct chunkstore_op op = {.kind = CHUNKSTORE_SEAL}, *order = &op;

	if (!chunkstore_should_seal(c->s))
		return 0;
	c->hooks->commit(c->hooks->arg, &order, 1);
	return op.result == ERR_CONFLICT ? 0 : op.result;
}

static int empty(struct compaction *c, unsigned percent)
{
	bool count = !c->oldest && c->victim->deletes == SEGMENT_UNKNOWN;
	uint64_t kept = c->victim->live;
	int rc = count ? count_deletes(c) : 0;

	if (rc < 0)
		return rc;
	if (!c->oldest)
		kept += c->victim->deletes;
	/* Is it still worth compacting, now that the DEL records are counted? */
	if (count && kept > 0 && kept * 100 >= segment_used(c->victim) * percent)
		return 0;
	if (kept > 0)
		rc = copy_all(c);
	return rc < 0 ? rc : retire(c);
}

size_t chunkstore_short_searches(const struct chunkstore *s)
{
	return s->short_searches;
}

int chunkstore_compact(struct chunkstore *s, const struct maintenance_hooks *hooks,
		       unsigned least, struct maintenance_report *out)
{
	struct compaction *c = xcalloc(1, sizeof(*c));
	unsigned percent = percent_now(s, least);
	uint64_t removed = out->segments;
	bool found = false;
	int rc, left;

	c->s = s;
	c->hooks = hooks;
	c->out = out;
	left = remove_retired(s, out);
	rc = s->poisoned ? ERR_POISONED : seal_newest(c);
	/* Without space for a new segment, removing an old one may still succeed. */
	if ((rc == 0 || rc == ERR_FULL) && choose(c, percent)) {
		found = true;
		failpoint(FP_COMPACT_CHOSEN);
		rc = empty(c, percent);
		c->victim->postponed = rc < 0 && rc != -ECANCELED;
		segment_release(c->victim);
		if (rc == 0)
			left = remove_retired(s, out);
	}
	free(c);
	if (rc < 0)
		return rc;
	return found || out->segments > removed ? 1 : left;
}
