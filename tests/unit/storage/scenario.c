/* Fixed sequences of operations, with cmocka's assertions. */
#include "tests/unit/storage/scenario.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "storage/chunkstore/record.h"

#define CALLS_MAX 100

int scenario_commit(struct world *w, enum chunkstore_op_kind kind, int n)
{
	int digest = w->keys[n].digest;
	struct iovec part = {(void *)world_bytes(digest), world_len(digest)};
	struct chunkstore_op op = {.kind = kind,
				   .key = w->keys[n].key,
				   .parts = &part,
				   .part_count = 1,
				   .len = world_len(digest),
				   .crcs = world_crcs(digest)},
			     *order = &op;

	chunkstore_commit(w->s, &order, 1);
	return op.result;
}

void scenario_put(struct world *w, int n)
{
	assert_int_equal(scenario_commit(w, CHUNKSTORE_PUT, n), 0);
}

void scenario_delete(struct world *w, int n)
{
	assert_int_equal(scenario_commit(w, CHUNKSTORE_DEL, n), 0);
}

int scenario_get(struct world *w, int n)
{
	unsigned char *bytes = malloc(CHUNK_MAX);
	struct chunkstore_piece piece;
	int rc = chunkstore_read(w->s, &w->keys[n].key, false, 0, CHUNK_MAX, bytes, &piece);

	if (rc == 0) {
		assert_int_equal(piece.len, world_len(w->keys[n].digest));
		assert_memory_equal(bytes, world_bytes(w->keys[n].digest), piece.len);
	} else if (rc == ERR_CORRUPT || rc == -EIO) {
		chunkstore_drop_bad(w->s, &piece.key, &piece.position);
	}
	free(bytes);
	return rc;
}

void scenario_start(struct world *w)
{
	static const struct chunkstore_options options = {
		.name = "virtual", .segment_size = WORLD_SEGMENT, .checkpoint_bytes = 1 << 20};

	assert_int_equal(
		chunkstore_open(vdisk_attach(w->v), tindex_attach(w->index), &options, &w->s),
		0);
}

void scenario_crash(struct world *w, bool lose_index)
{
	w->poisoned = false;
	world_power_cut(w, CUT_NONE);
	if (lose_index)
		tindex_rewind(w->index, 1000);
	scenario_start(w);
}

void scenario_begin_segment(struct world *w)
{
	/* After a start the log goes on in a new one. */
	assert_int_equal(chunkstore_close(w->s), 0);
	scenario_start(w);
}

void scenario_make_victim(struct world *w)
{
	scenario_put(w, FIRST);
	scenario_put(w, MIDDLE);
	scenario_put(w, MIDDLE + 1);
	scenario_begin_segment(w);
	scenario_delete(w, MIDDLE);
	scenario_delete(w, MIDDLE + 1);
}

void scenario_make_hidden_put(struct world *w)
{
	scenario_put(w, FIRST);
	for (int n = KEY(13); n < KEY(15); n++)
		scenario_put(w, n);
	scenario_begin_segment(w);
	scenario_put(w, SMALL);
	scenario_put(w, SMALL + 1);
	scenario_delete(w, FIRST);
	scenario_begin_segment(w);
	scenario_delete(w, SMALL);
}

struct chunkstore_stats scenario_stats(struct world *w)
{
	struct chunkstore_stats s;

	chunkstore_stats(w->s, &s);
	return s;
}

bool scenario_segment_exists(struct world *w, uint64_t id)
{
	return vdisk_bytes(w->v, id) != NULL;
}

uint64_t scenario_record(struct world *w, uint64_t segment, int n)
{
	const unsigned char *bytes = vdisk_bytes(w->v, segment);
	struct log_position at = {segment, SEGMENT_START};
	struct superblock super;

	assert_int_equal(superblock_decode(bytes, &super), 0);
	for (;;) {
		struct record r;

		if (record_decode(bytes + at.offset, super.salt, &at, &r) < 0) {
			at.offset += RECORD_ALIGN;
			continue;
		}
		if (n-- == 0)
			return at.offset;
		at.offset += record_size(r.len);
	}
}

void scenario_flip(struct world *w, uint64_t segment, uint64_t offset)
{
	unsigned char byte = vdisk_bytes(w->v, segment)[offset] ^ 0x04;

	vdisk_overwrite(w->v, segment, offset, &byte, 1);
}

static void on_commit(void *arg, struct chunkstore_op *const ops[], size_t count)
{
	struct scenario_hooks *h = arg;

	if (h->before_commit)
		h->before_commit(h);
	if (!h->overtaken)
		chunkstore_commit(h->w->s, ops, count);
	for (size_t i = 0; i < count && h->overtaken; i++)
		ops[i]->result = ERR_CONFLICT;
}

static bool on_throttle(void *arg, uint64_t bytes)
{
	struct scenario_hooks *h = arg;

	h->bytes += bytes;
	return !h->throttle || h->throttle(h, bytes);
}

static void on_bad(void *arg, const struct chunk_key *)
{
	struct scenario_hooks *h = arg;

	h->found_bad++;
}

int scenario_compact_once(struct scenario_hooks *h, unsigned percent)
{
	struct maintenance_hooks hooks = {on_commit, on_throttle, on_bad, h};

	return chunkstore_compact(h->w->s, &hooks, percent, &h->report);
}

int scenario_compact(struct scenario_hooks *h, unsigned percent)
{
	int rc = 1;

	for (int i = 0; i < CALLS_MAX && rc > 0; i++)
		rc = scenario_compact_once(h, percent);
	return rc;
}

int scenario_scrub(struct scenario_hooks *h, int64_t age_s, int64_t now_s)
{
	struct maintenance_hooks hooks = {on_commit, on_throttle, on_bad, h};

	return chunkstore_scrub(h->w->s, &hooks, age_s, now_s, &h->report);
}

int scenario_recheck(struct scenario_hooks *h, int64_t now_s)
{
	struct maintenance_hooks hooks = {on_commit, on_throttle, on_bad, h};

	return chunkstore_recheck(h->w->s, &hooks, now_s);
}
