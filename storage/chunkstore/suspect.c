/*
 * Suspect replicas. A failed read does not prove that the bytes are damaged, because a cable,
 * a controller or the page cache may be at fault. The replica is therefore only hidden:
 *
 *   good ── failed read ──▶ suspect ──▶ rewritten by a PUT, or deleted by a keeper
 *     ▲                        │
 *     └── intact on the medium ┘
 *
 * A pass reads all suspects again. It starts when a replica becomes suspect and when the disk
 * recovers from read errors, and is repeated at growing intervals. It also finds out whether
 * the segments with an unread marker (recover.c) have become readable.
 */
#include <stdlib.h>
#include <sys/param.h>

#include "proto/base/log.h"
#include "storage/chunkstore/copy_check.h"

constexpr int DELAY_MAX_S = 3600;
constexpr int PAGE_ENTRIES = 64;
constexpr uint64_t CALL_BYTES = 256 << 20; /* after that, compaction and the scrub get a turn */

struct recheck {
	struct chunkstore *s;
	const struct maintenance_hooks *hooks;
	uint64_t bytes;
};

/* No chunk has a SHA-256 of zero. */
struct index_entry unread_marker(uint64_t segment)
{
	return (struct index_entry){
		.key.gen = segment, .position = {segment, SEGMENT_START}, .state = INDEX_BAD};
}

bool is_unread_marker(const struct index_entry *e)
{
	static const unsigned char zeros[CHUNK_DIGEST_SIZE];

	return e->state == INDEX_BAD && memcmp(e->key.digest, zeros, sizeof(zeros)) == 0;
}

/* Returns false if the copy already has this state, or has been replaced or deleted. */
static bool set_state(struct chunkstore *s, const struct chunk_key *key,
		      const struct log_position *position, enum index_state state)
{
	struct index_entry e;
	bool changes;

	index_begin(s->index);
	changes = index_get_locked(s->index, key, &e) == 0 && e.state != state &&
		  log_position_equal(&e.position, position);
	if (changes) {
		e.state = state;
		chunkstore_apply(s, &e);
	}
	index_end(s->index, NULL);
	return changes;
}

void chunkstore_drop_bad(struct chunkstore *s, const struct chunk_key *key,
			 const struct log_position *position)
{
	if (set_state(s, key, position, INDEX_BAD))
		s->recheck_now = true;
}

/* Uses a single read, because each attempt on a bad sector can stall the disk for seconds. */
static bool is_intact(struct segment *segment, const struct index_entry *e)
{
	const struct disk_ops *ops = segment->disk->ops;
	size_t skip = e->position.offset % LOG_PAGE;
	size_t len = roundup(skip + record_size(e->len), LOG_PAGE);
	struct disk_file *file;
	unsigned char *pages;
	bool intact;

	if (segment_open_reader(segment, &file) < 0)
		return false;
	if (posix_memalign((void **)&pages, LOG_PAGE, len) != 0)
		fatal("out of memory");
	intact = ops->read_medium(file, pages, len, e->position.offset - skip) == 0 &&
		 chunkstore_intact_payload(segment, e, pages + skip);
	/* Readers use the page cache, which may still hold what the failed read delivered. */
	if (intact && ops->uncache)
		ops->uncache(file);
	ops->close(file);
	free(pages);
	return intact;
}

static void recheck_replica(struct chunkstore *s, const struct index_entry *e)
{
	struct segment *segment = segment_table_hold(&s->segments, e->position.segment);

	if (segment && is_intact(segment, e) &&
	    set_state(s, &e->key, &e->position, INDEX_GOOD)) {
		s->reinstated++;
		log_info("a suspect replica is intact and has returned to service",
			 "gen=%llu segment=%llu offset=%llu", (unsigned long long)e->key.gen,
			 (unsigned long long)e->position.segment,
			 (unsigned long long)e->position.offset);
	}
	segment_release(segment);
}

static void recheck_segment(struct chunkstore *s, uint64_t id)
{
	struct segment *segment;
	bool unread = true;

	if (segment_open(s->disk, id, &segment) < 0)
		return;
	if (memcmp(segment->super.node, s->identity.node, CHUNKSTORE_UUID_SIZE) == 0 &&
	    segment_open_reader(segment, &segment->file) == 0)
		segment_walk(segment, SEGMENT_START, segment->end, NULL, NULL, &unread);
	if (!unread)
		s->segment_returned = true;
	segment_release(segment);
}

static int recheck_entry(struct recheck *r, const struct index_entry *e)
{
	uint64_t bytes = is_unread_marker(e) ? r->s->segment_size : record_size(e->len);

	if (is_unread_marker(e))
		recheck_segment(r->s, e->position.segment);
	else
		recheck_replica(r->s, e);
	r->bytes += bytes;
	return r->hooks->throttle(r->hooks->arg, bytes) ? 0 : -ECANCELED;
}

/* Advances the pass by one page of entries, or over a partition without suspects. */
static int recheck_page(struct recheck *r)
{
	struct chunkstore *s = r->s;
	uint32_t part = partition_of(s->recheck.next.digest);
	struct chunk_key last = partition_edge(part, 0xff);
	struct index_entry page[PAGE_ENTRIES];
	size_t count = 0;
	int rc = 0;

	if (s->suspects[part] > 0 || (part == 0 && s->unread > 0))
		rc = index_list(s->index, &s->recheck.next, &last, page, PAGE_ENTRIES, &count);
	for (size_t i = 0; i < count && rc == 0; i++)
		if (page[i].state == INDEX_BAD)
			rc = recheck_entry(r, &page[i]);
	if (rc < 0)
		return rc;
	s->recheck.next = count == PAGE_ENTRIES ? page[count - 1].key : last;
	s->recheck.running = chunk_key_next(&s->recheck.next);
	return 0;
}

int chunkstore_recheck(struct chunkstore *s, const struct maintenance_hooks *hooks,
		       int64_t now_s)
{
	struct recheck r = {s, hooks, 0};
	int rc = 0;

	if (!s->recheck.running) {
		if (atomic_exchange(&s->recheck_now, false))
			s->recheck.at_s = s->recheck.delay_s = 0;
		if (s->bad + s->unread == 0 || now_s < s->recheck.at_s)
			return 0;
		s->recheck.running = true; /* `next` has wrapped around to the first key */
	}
	while (rc == 0 && s->recheck.running && r.bytes < CALL_BYTES)
		rc = recheck_page(&r);
	if (!s->recheck.running) {
		s->recheck.delay_s = MIN(2 * s->recheck.delay_s + 1, DELAY_MAX_S);
		s->recheck.at_s = now_s + s->recheck.delay_s;
	}
	return rc < 0 ? rc : s->recheck.running;
}
