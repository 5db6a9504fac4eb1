/*
 * Recovery after any crash:
 *
 *   segments:   11      12      13 ← watermark      14        15
 *             |####|  |####|  |######:######|  |########|  |###     |
 *               in the index      └──────── replayed ────────┘
 *
 * Each segment from the watermark on is synced first, because its data may be only in the page
 * cache, and then read from the medium. Every valid record is applied in the order of the log;
 * damaged ones are skipped and stay where they are. A PUT with a valid header and a damaged
 * payload becomes a bad copy, unless there is another copy of the same key. Nothing is appended
 * to these segments any more: the first commit begins a new one.
 *
 * A page that cannot be read may hold records that the index never learns of. Its segment gets
 * an *unread marker* in the index, which protects it from compaction, and each recovery reads
 * it again until that succeeds.
 *
 * A *blank* segment, in which nothing valid is found, gets that marker too, because a failing
 * disk may return zeros. If it is the newest and the index has not reached it, a crash has
 * probably interrupted its creation. The next recovery removes it if it is still blank.
 */
#include <stdlib.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "storage/chunkstore/chunkstore_private.h"

constexpr int PAGE_ENTRIES = 1024;
constexpr int UNFINISHED = 1; /* the `len` of the marker of a segment that may be removed */

static int by_id(const void *a, const void *b)
{
	const uint64_t *left = a, *right = b;

	return *left < *right ? -1 : *left > *right;
}

static void note_stray(struct chunkstore *s, uint64_t id)
{
	s->strays = xrealloc(s->strays, (s->stray_count + 1) * sizeof(*s->strays));
	s->strays[s->stray_count++] = id;
}

/* Open one segment and add it to the table, if it belongs to this disk. */
static int load_segment(struct chunkstore *s, uint64_t id, bool *know_node)
{
	struct segment *segment;
	int rc = segment_open(s->disk, id, &segment);

	if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT || rc == -EIO) {
		log_error("ignoring a segment without a valid superblock",
			  "segment=%llu reason=\"%s\"", (unsigned long long)id, err_text(rc));
		note_stray(s, id);
		return 0;
	}
	if (rc < 0)
		return rc;
	/* If the identity file is lost, the segments still have the node's uuid. */
	if (!*know_node)
		memcpy(s->identity.node, segment->super.node, CHUNKSTORE_UUID_SIZE);
	*know_node = true;
	if (memcmp(s->identity.node, segment->super.node, CHUNKSTORE_UUID_SIZE) != 0) {
		log_error("ignoring a segment that belongs to another disk", "segment=%llu",
			  (unsigned long long)id);
		segment_release(segment);
		note_stray(s, id);
		return 0;
	}
	segment_table_add(&s->segments, segment);
	return 0;
}

static int load_segments(struct chunkstore *s, bool *know_node)
{
	uint64_t *ids;
	size_t count;
	int rc = s->disk->ops->list(s->disk, &ids, &count);

	if (rc < 0)
		return rc;
	if (count > 0)
		qsort(ids, count, sizeof(*ids), by_id);
	for (size_t i = 0; i < count && rc == 0; i++)
		rc = load_segment(s, ids[i], know_node);
	s->next_segment = count > 0 ? ids[count - 1] + 1 : 1;
	free(ids);
	if (rc == 0 && count > 0) {
		int synced = s->disk->ops->sync_names(s->disk);

		if (synced < 0)
			chunkstore_poison(s, "sync of the segment directory", synced);
	}
	return rc;
}

static int load_identity_and_segments(struct chunkstore *s, const char *name)
{
	struct chunkstore_identity made;
	int found = identity_load(s->disk, &s->identity), rc;
	bool know_node = found == 0;

	if (found == -EPROTO)
		return found;
	if (found == 0 && s->identity.name[0] && name[0] && strcmp(s->identity.name, name) != 0)
		return ERR_CONFLICT;
	rc = load_segments(s, &know_node);
	if (rc < 0 || found == 0)
		return rc;
	/* With a new UUID, the unreadable segments would forever belong to another disk. */
	if (!know_node && s->stray_count > 0)
		return -EIO;
	identity_make(s->disk, name, &made);
	if (know_node)
		memcpy(made.node, s->identity.node, CHUNKSTORE_UUID_SIZE);
	s->identity = made;
	rc = identity_save(s->disk, &made);
	if (rc == 0 || !know_node)
		return rc;
	log_error("cannot save the disk's identity file", "reason=\"%s\"", err_text(rc));
	return 0;
}

/* Does the entry point into a segment that exists? */
static bool place_exists(struct chunkstore *s, const struct index_entry *e)
{
	struct segment *segment = segment_table_hold(&s->segments, e->position.segment);
	bool exists = segment && e->position.offset >= SEGMENT_START &&
		      e->position.offset + record_size(e->len) <= segment->size;

	segment_release(segment);
	return exists;
}

/* Count the entries of the stored index. An entry that points to no segment is bad: the disk
 * was restored from an older state. */
static int count_base(struct chunkstore *s, struct index_base *base)
{
	struct chunk_key from = {}, last;
	struct index_entry *page = xmalloc(PAGE_ENTRIES * sizeof(*page));
	size_t count;
	int rc;

	memset(&last, 0xff, sizeof(last));
	do {
		rc = base->ops->list(base, &from, &last, page, PAGE_ENTRIES, &count);
		for (size_t i = 0; rc == 0 && i < count; i++) {
			chunkstore_account(s, &page[i], +1);
			if (page[i].state != INDEX_GOOD)
				continue;
			chunkstore_sum(s, &page[i].key, true);
			if (!place_exists(s, &page[i]))
				chunkstore_drop_bad(s, &page[i].key, &page[i].position);
		}
		if (rc == 0 && count > 0)
			from = page[count - 1].key;
	} while (rc == 0 && count > 0 && chunk_key_next(&from));
	free(page);
	return rc;
}

static int load_base(struct chunkstore *s, struct index_base *base, struct watermark *mark)
{
	int rc = base->ops->load(base, s->identity.node, mark);

	if (rc == 0)
		rc = count_base(s, base);
	if (rc == 0)
		return 0;
	log_warn("rebuilding the index from the log", "reason=\"%s\"", err_text(rc));
	*mark = (struct watermark){};
	s->found.index_rebuilt = true;
	index_discard(s->index);
	s->good = s->bad = s->unread = s->segments.live = 0;
	memset(s->sums, 0, sizeof(s->sums));
	memset(s->suspects, 0, sizeof(s->suspects));
	for (size_t i = 0; i < s->segments.count; i++)
		s->segments.all[i]->live = s->segments.all[i]->suspects = 0;
	return base->ops->reset(base, s->identity.node);
}

struct replay {
	struct chunkstore *store;
	struct watermark mark;
};

static void on_record(void *arg, const struct record *r, bool good)
{
	struct replay *replay = arg;
	struct chunkstore *s = replay->store;
	struct index_entry e = {r->key, r->position, r->len, INDEX_GOOD}, old;

	s->found.replayed++;
	if (replay->mark.seq != 0 && r->seq > replay->mark.seq + 1)
		s->found.replayed_gaps += r->seq - replay->mark.seq - 1;
	if (r->seq > replay->mark.seq)
		replay->mark.seq = r->seq;
	if (r->type == RECORD_DEL)
		e.state = INDEX_GONE;
	else if (!good)
		e.state = INDEX_BAD;
	s->found.replayed_bad += e.state == INDEX_BAD;
	if (e.state == INDEX_BAD && index_get(s->index, &e.key, &old) == 0)
		return;
	index_begin(s->index);
	chunkstore_apply(s, &e);
	index_end(s->index, &replay->mark);
}

static void apply_entry(struct chunkstore *s, const struct index_entry *e)
{
	index_begin(s->index);
	chunkstore_apply(s, e);
	index_end(s->index, NULL);
}

static void set_unread(struct chunkstore *s, uint64_t segment, bool unread)
{
	struct index_entry marker = unread_marker(segment);

	if (unread)
		log_error("cannot read all of a segment; keeping it for another attempt",
			  "segment=%llu", (unsigned long long)segment);
	else
		marker.state = INDEX_GONE;
	apply_entry(s, &marker);
}

/*
 * Later records have already been applied, so this only adds copies that are missing. That may
 * bring back a deleted copy, which a keeper then deletes again.
 */
static void on_unread_record(void *arg, const struct record *r, bool good)
{
	struct chunkstore *s = arg;
	struct index_entry e = {r->key, r->position, r->len, INDEX_GOOD};

	if (r->type == RECORD_PUT && good && !chunkstore_has(s, &r->key, NULL))
		apply_entry(s, &e);
}

/* Reads a segment that an earlier recovery has marked. One that no longer exists is done. */
static int retry_unread(struct chunkstore *s, uint64_t id)
{
	struct segment *segment = segment_table_hold(&s->segments, id);
	int rc = segment ? s->disk->ops->open(s->disk, id, false, &segment->file, NULL) : 0;
	bool unread = false;

	if (segment && rc == 0) {
		segment_walk(segment, SEGMENT_START, segment->end, on_unread_record, s,
			     &unread);
		segment_close_file(segment);
	}
	if (rc == 0)
		set_unread(s, id, unread);
	segment_release(segment);
	return rc;
}

static bool is_blank(struct chunkstore *s, uint64_t id)
{
	struct segment *segment = NULL;
	int rc = segment_open(s->disk, id, &segment);

	segment_release(segment);
	return rc == ERR_NOT_FOUND;
}

static void remove_if_blank(struct chunkstore *s, uint64_t id)
{
	for (size_t i = 0; i < s->stray_count; i++) {
		if (s->strays[i] != id || !is_blank(s, id) ||
		    s->disk->ops->unlink(s->disk, id) < 0)
			continue;
		log_info("unfinished segment removed", "segment=%llu", (unsigned long long)id);
		s->strays[i] = s->strays[--s->stray_count];
	}
}

static void mark_stray(struct chunkstore *s, uint64_t id, uint64_t indexed)
{
	struct index_entry marker = unread_marker(id);

	if (id + 1 == s->next_segment && id > indexed && is_blank(s, id))
		marker.len = UNFINISHED;
	apply_entry(s, &marker);
}

/* `indexed` is the last segment that the index has reached. */
static int retry_all_unread(struct chunkstore *s, uint64_t indexed)
{
	struct chunk_key first = unread_marker(0).key, last = unread_marker(UINT64_MAX).key;
	struct index_entry *markers = xcalloc(s->unread + 1, sizeof(*markers));
	size_t count;
	int rc = index_list(s->index, &first, &last, markers, s->unread, &count);

	for (size_t i = 0; i < count && rc == 0; i++) {
		if (markers[i].len == UNFINISHED)
			remove_if_blank(s, markers[i].key.gen);
		rc = retry_unread(s, markers[i].key.gen);
	}
	free(markers);
	for (size_t i = 0; i < s->stray_count; i++)
		mark_stray(s, s->strays[i], indexed);
	return rc;
}

/* A segment ends where the superblock of a later one names a cut. */
static void apply_cuts(struct chunkstore *s)
{
	for (size_t i = 0; i < s->segments.count; i++) {
		const struct log_position *cut = &s->segments.all[i]->super.cut;
		struct segment *segment = segment_table_hold(&s->segments, cut->segment);

		if (segment && cut->offset < segment->end)
			segment_table_set_end(&s->segments, segment, cut->offset);
		segment_release(segment);
	}
}

static int replay_segment(struct replay *replay, struct segment *segment, uint64_t from)
{
	struct chunkstore *s = replay->store;
	uint64_t to = segment->end;
	bool unread;
	int rc;

	if (from >= to)
		return 0;
	rc = s->disk->ops->open(s->disk, segment->super.segment, !s->disk->read_only,
				&segment->file, NULL);
	if (rc < 0)
		return rc;
	rc = s->disk->ops->sync(segment->file);
	if (rc < 0)
		chunkstore_poison(s, "fdatasync in recovery", rc);
	segment_table_set_end(&s->segments, segment,
			      segment_walk(segment, from, to, on_record, replay, &unread));
	if (unread)
		set_unread(s, segment->super.segment, true);
	s->found.replayed_bytes += segment->end - from;
	replay->mark.position = (struct log_position){segment->super.segment, segment->end};
	index_begin(s->index);
	index_end(s->index, &replay->mark);
	/* After its end there are only zeros or records of a failed write. */
	if (rc == 0 && !s->disk->read_only)
		(void)chunkstore_seal(s, segment);
	segment_close_file(segment);
	return 0;
}

int chunkstore_recover(struct chunkstore *s, struct index_base *base, const char *name)
{
	struct replay replay = {.store = s};
	int rc = load_identity_and_segments(s, name);

	if (rc < 0)
		return rc;
	rc = load_base(s, base, &replay.mark);
	if (rc < 0)
		return rc;
	index_begin(s->index);
	index_end(s->index, &replay.mark);
	if (s->next_segment <= replay.mark.position.segment)
		s->next_segment = replay.mark.position.segment + 1;
	apply_cuts(s);
	rc = retry_all_unread(s, replay.mark.position.segment);
	if (rc < 0)
		return rc;
	failpoint(FP_RECOVER_OPENED);
	for (size_t i = 0; i < s->segments.count; i++) {
		struct segment *segment = s->segments.all[i];
		bool marked = segment->super.segment == replay.mark.position.segment;

		if (segment->super.segment >= replay.mark.position.segment)
			rc = replay_segment(&replay, segment,
					    marked ? replay.mark.position.offset
						   : SEGMENT_START);
		if (rc < 0)
			return rc;
	}
	s->next_seq = replay.mark.seq + 1;
	s->unsaved = s->found.replayed_bytes;
	s->found.stopped_clean = !s->found.index_rebuilt && s->found.replayed_bytes == 0;
	log_info("store recovered",
		 "chunks=%llu bad=%llu segments=%zu replayed=%llu damaged=%llu missing=%llu "
		 "bytes=%llu rebuilt=%d",
		 (unsigned long long)s->good, (unsigned long long)s->bad, s->segments.count,
		 (unsigned long long)s->found.replayed,
		 (unsigned long long)s->found.replayed_bad,
		 (unsigned long long)s->found.replayed_gaps,
		 (unsigned long long)s->found.replayed_bytes, s->found.index_rebuilt);
	failpoint(FP_RECOVER_REPLAYED);
	/* So that the next start does not replay the same, and finds the markers. */
	if ((s->unsaved > 0 || s->stray_count > 0) && chunkstore_checkpoint(s) < 0)
		log_warn("checkpoint failed; the next start will replay the log again",
			 "bytes=%llu", (unsigned long long)s->unsaved);
	return 0;
}
