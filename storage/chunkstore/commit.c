/*
 * Group commit. The operations of a group become records of one batch at the end of the open
 * segment: one write, one fdatasync, then the update of the index, then the answers.
 *
 *   open segment: | superblocks | batch | batch |  this batch  |   zeros   |
 *                                               end            page-aligned
 *
 * When a batch does not fit into the segment, it is written and the group goes on in a new
 * segment.
 *
 * If a write fails, the segment is abandoned after its last good batch; this position is the
 * *cut*. Records of the failed batch may still be on the disk. So nothing else is acknowledged
 * before a new segment exists whose superblock names the cut, and recovery ignores everything
 * behind a cut. Only then is it certain that the failed operations have not happened.
 *
 * Compaction's copies are committed here as well, in one order with all other operations: a
 * copy is written only if the index still points at its old position, and a DEL is repeated
 * only if there is still no good copy.
 *
 * If an fdatasync fails, the kernel may have dropped the dirty pages and will report success
 * for the next fdatasync. Nothing that this process writes can be trusted then: the disk is
 * poisoned.
 */
#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "storage/chunkstore/chunkstore_private.h"

static const unsigned char zeros[LOG_PAGE];

static void add_part(struct batch *b, const void *bytes, size_t len)
{
	if (len == 0)
		return;
	assert(b->part_count < countof(b->parts));
	b->parts[b->part_count++] = (struct iovec){(void *)bytes, len};
	b->bytes += len;
}

static bool has_payload(const struct chunkstore_op *op)
{
	return op->kind == CHUNKSTORE_PUT || op->kind == CHUNKSTORE_MOVE;
}

/* Append a record to the batch; the segment has space for it. */
static void add_record(struct chunkstore *s, struct chunkstore_op *op)
{
	struct batch *b = s->batch;
	struct segment *open = s->open;
	struct pending *p = &b->pending[b->count];
	struct record r = {.type = has_payload(op) ? RECORD_PUT : RECORD_DEL,
			   .key = op->key,
			   .len = has_payload(op) ? op->len : 0,
			   .seq = s->next_seq++,
			   .position = {open->super.segment, open->end + b->bytes}};
	size_t head = record_encode(&r, open->super.salt, op->crcs, b->heads[b->count]);
	uint64_t end = b->bytes + record_size(r.len);

	if (b->count == 0)
		b->first_seq = r.seq;
	*p = (struct pending){op, r.position, true};
	add_part(b, b->heads[b->count++], head);
	if (has_payload(op)) {
		assert(op->part_count <= CHUNKSTORE_PARTS_MAX);
		for (int i = 0; i < op->part_count; i++)
			add_part(b, op->parts[i].iov_base, op->parts[i].iov_len);
		assert(b->bytes + RECORD_ALIGN > end && b->bytes <= end);
	}
	add_part(b, zeros, end - b->bytes);
}

static int write_batch(struct chunkstore *s)
{
	struct batch *b = s->batch;
	struct segment *open = s->open;
	uint64_t padding = -b->bytes % LOG_PAGE;
	int rc;

	add_part(b, zeros, padding);
	rc = failpoint(FP_BATCH_BEFORE);
	if (rc == 0)
		rc = s->disk->ops->write(open->file, b->parts, b->part_count, open->end);
	if (rc < 0) {
		s->cut = (struct log_position){open->super.segment, open->end};
		s->next_seq = b->first_seq;
		log_error("write failed; switching to a new segment",
			  "segment=%llu offset=%llu reason=\"%s\"",
			  (unsigned long long)s->cut.segment, (unsigned long long)s->cut.offset,
			  err_text(rc));
		return rc;
	}
	rc = failpoint(FP_BATCH_WRITTEN);
	if (rc == 0)
		rc = s->disk->ops->sync(open->file);
	if (rc < 0) {
		chunkstore_poison(s, "fdatasync of a batch", rc);
		return ERR_POISONED;
	}
	if (b->pending[0].op->kind == CHUNKSTORE_MOVE ||
	    b->pending[0].op->kind == CHUNKSTORE_KEEP)
		open->padding += padding;
	return 0;
}

/* The batch is durable: update the index. */
static void apply_batch(struct chunkstore *s)
{
	struct batch *b = s->batch;
	struct segment *open = s->open;
	struct watermark mark = {{open->super.segment, open->end + b->bytes}, s->next_seq - 1};

	index_begin(s->index);
	segment_table_set_end(&s->segments, open, open->end + b->bytes);
	for (size_t i = 0; i < b->count; i++) {
		const struct pending *p = &b->pending[i];
		bool put = has_payload(p->op);
		struct index_entry e = {p->op->key, p->position, put ? p->op->len : 0,
					put ? INDEX_GOOD : INDEX_GONE};

		if (!p->written)
			continue;
		chunkstore_apply(s, &e);
		if (!put)
			open->deletes += record_size(0);
	}
	index_end(s->index, &mark);
	s->unsaved += b->bytes;
}

static void flush(struct chunkstore *s)
{
	struct batch *b = s->batch;
	int rc;

	if (b->count == 0)
		return;
	rc = write_batch(s);
	failpoint(FP_BATCH_SYNCED);
	if (rc == 0)
		apply_batch(s);
	for (size_t i = 0; i < b->count; i++)
		b->pending[i].op->result = rc;
	b->count = b->part_count = 0;
	b->bytes = 0;
}

int chunkstore_seal(struct chunkstore *s, struct segment *segment)
{
	int rc = 0;

	if (segment->end < segment->size) {
		rc = segment->file->disk->ops->truncate(segment->file, segment->end);
		if (rc == 0)
			s->segments.size -=
				atomic_exchange(&segment->size, segment->end) - segment->end;
		else
			log_warn("cannot free the unused space of a segment",
				 "segment=%llu reason=\"%s\"",
				 (unsigned long long)segment->super.segment, err_text(rc));
	}
	return rc;
}

/*
 * Begin a new segment with space for a record of `need` bytes; its superblock names the cut, if
 * there is one. Only operations that free space, now or later, may use the reserve. 0 or the
 * result for the operation.
 */
static int roll(struct chunkstore *s, uint64_t need, bool use_reserve)
{
	struct segment *before = s->open, *segment;
	uint64_t size = chunkstore_segment_size(s, need);
	struct superblock super = {.segment = s->next_segment, .cut = s->cut};
	uint64_t free_bytes;
	bool unsynced;
	int rc;

	if (!use_reserve) {
		rc = chunkstore_free_space(s, &free_bytes);
		if (rc < 0)
			return rc;
		if (!chunkstore_has_space(s, size, free_bytes))
			return ERR_FULL;
	}
	memcpy(super.node, s->identity.node, sizeof(super.node));
	s->disk->ops->random(s->disk, &super.salt, sizeof(super.salt));
	s->next_segment++;
	failpoint(FP_ROLL_BEFORE);
	rc = segment_create(s->disk, &super, size, &segment, &unsynced);
	failpoint(FP_ROLL_SYNCED);
	if (rc < 0 && unsynced) {
		chunkstore_poison(s, "sync of a new segment", rc);
		return ERR_POISONED;
	}
	if (rc < 0)
		return rc == -ENOSPC || rc == -EDQUOT ? ERR_FULL : rc;
	segment_table_add(&s->segments, segment);
	if (before) {
		(void)chunkstore_seal(s, before); /* a failure only costs space */
		segment_close_file(before);
	}
	/* From here on compaction may choose the previous segment. */
	s->open = segment;
	s->cut = (struct log_position){};
	return 0;
}

/* The last operation of this batch on the key, or NULL. */
static const struct pending *pending_find(const struct batch *b, const struct chunk_key *key)
{
	for (size_t i = b->count; i-- > 0;) {
		if (chunk_key_equal(&b->pending[i].op->key, key))
			return &b->pending[i];
	}
	return NULL;
}

/* May this operation of compaction be written, given the index? Results as is_needed(). */
static int is_still_needed(const struct chunkstore_op *op, int found,
			   const struct index_entry *e)
{
	bool good = found == 0 && e->state == INDEX_GOOD;

	if (found < 0 && found != ERR_NOT_FOUND)
		return found;
	/* A bad copy does not replace the DEL before it: the DEL may still be needed. */
	if (op->kind == CHUNKSTORE_KEEP ? !good
					: good && log_position_equal(&e->position, &op->from))
		return 1;
	return ERR_CONFLICT;
}

/*
 * Must this be written, given the batch so far and the index? 1: yes; 0: it is already so;
 * ERR_CONFLICT: another operation came first; other errors.
 */
static int is_needed(struct chunkstore *s, const struct chunkstore_op *op,
		     const struct pending *before)
{
	bool put = op->kind == CHUNKSTORE_PUT, del = op->kind == CHUNKSTORE_DEL;
	struct index_entry e;
	int rc;

	if (before && !put && !del)
		return ERR_CONFLICT;
	if (before)
		return has_payload(before->op) == del;
	rc = index_get(s->index, &op->key, &e);
	if (put)
		return rc < 0 || e.state != INDEX_GOOD;
	if (del)
		return rc != ERR_NOT_FOUND;
	return is_still_needed(op, rc, &e);
}

static int ensure_space(struct chunkstore *s, const struct chunkstore_op *op)
{
	uint32_t need = record_size(has_payload(op) ? op->len : 0);
	struct segment *open = s->open;

	if (open && open->end + s->batch->bytes + need <= open->size)
		return 0;
	flush(s);
	if (s->poisoned)
		return ERR_POISONED;
	return roll(s, need, op->kind != CHUNKSTORE_PUT);
}

/* Begin a new segment if the newest one should be compacted. */
static int seal_dead(struct chunkstore *s)
{
	flush(s);
	if (s->poisoned)
		return ERR_POISONED;
	/* A write has just failed: the next group begins a new segment anyway. */
	if (s->cut.segment != 0)
		return ERR_CONFLICT;
	return chunkstore_should_seal(s) ? roll(s, 0, true) : ERR_CONFLICT;
}

/* Add an operation to the batch: 0, or the reason why not. */
static int add_op(struct chunkstore *s, struct chunkstore_op *op)
{
	struct batch *b = s->batch;
	const struct pending *before;
	int rc;

	if (s->poisoned)
		return ERR_POISONED;
	if (s->cut.segment != 0 && s->stuck == 0)
		s->stuck = roll(s, 0, true);
	if (s->stuck < 0)
		return s->stuck;
	if (op->kind == CHUNKSTORE_SEAL)
		return op->result = seal_dead(s);
	before = pending_find(b, &op->key);
	rc = is_needed(s, op, before);
	if (rc < 0)
		return rc;
	if (rc == 0) {
		op->result = 0;
		if (before)
			b->pending[b->count++] = (struct pending){.op = op};
		return 0;
	}
	rc = ensure_space(s, op);
	if (rc == 0)
		add_record(s, op);
	return rc;
}

void chunkstore_commit(struct chunkstore *s, struct chunkstore_op *const ops[], size_t count)
{
	assert(count >= 1 && count <= CHUNKSTORE_GROUP_MAX);
	s->stuck = 0;
	for (size_t i = 0; i < count; i++) {
		int rc;

		assert(!has_payload(ops[i]) || ops[i]->len <= CHUNK_MAX);
		rc = add_op(s, ops[i]);
		if (rc < 0)
			ops[i]->result = rc;
	}
	flush(s);
	s->groups++;
}
