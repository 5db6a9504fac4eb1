/*
 * The cursor keeps a window of the segment in memory and slides it forward:
 *
 *        from                     at                             to
 *   ──────┼───────┬──────────────┼──────────────┬────────────────┼──
 *                 |          window             |
 *
 * After a read error the range is read again page by page. A page that cannot be read is filled
 * with a byte that no valid record begins with, so that it counts as damage and not as unused
 * space.
 */
#include "storage/chunkstore/cursor.h"

#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/model/digest.h"

constexpr int UNREADABLE = 0xdb;

bool segment_read_pages(struct disk_file *f, unsigned char *buf, uint64_t offset, size_t len)
{
	const struct disk_ops *ops = f->disk->ops;
	bool all = true;

	if (ops->read_medium(f, buf, len, offset) == 0)
		return true;
	for (size_t at = 0; at < len; at += LOG_PAGE) {
		if (ops->read_medium(f, buf + at, LOG_PAGE, offset + at) < 0) {
			memset(buf + at, UNREADABLE, LOG_PAGE);
			all = false;
		}
	}
	return all;
}

static void cursor_init(struct cursor *c, struct segment *s, uint64_t from, uint64_t to,
			size_t ahead)
{
	assert(from % LOG_PAGE == 0 && ahead % LOG_PAGE == 0 && ahead > 0);
	*c = (struct cursor){.segment = s,
			     .at = {s->super.segment, from},
			     .limit = to & ~(uint64_t)(LOG_PAGE - 1),
			     .end = from,
			     .ahead = ahead};
}

int cursor_open(struct cursor *c, struct segment *s, uint64_t from, uint64_t to, size_t ahead)
{
	int rc;

	cursor_init(c, s, from, to, ahead);
	rc = segment_open_reader(s, &c->file);
	if (rc < 0)
		c->limit = 0;
	return rc == -ENOENT ? 0 : rc;
}

void cursor_fini(struct cursor *c)
{
	if (c->file)
		c->file->disk->ops->close(c->file);
	free(c->bytes);
}

void cursor_forget(struct cursor *c)
{
	c->len = 0;
}

/* Make the window hold [offset, offset + len), and what follows. */
static void slide(struct cursor *c, uint64_t offset, size_t len)
{
	uint64_t rest;
	size_t want;

	c->start = offset & ~(uint64_t)(LOG_PAGE - 1);
	want = (size_t)(offset - c->start) + len;
	want = (want + LOG_PAGE - 1) & ~(size_t)(LOG_PAGE - 1);
	if (want < c->ahead)
		want = c->ahead;
	rest = c->limit - c->start;
	c->len = rest < want ? (size_t)rest : want;
	if (c->capacity < c->len) {
		free(c->bytes);
		c->capacity = c->len;
		if (posix_memalign((void **)&c->bytes, LOG_PAGE, c->capacity) != 0)
			fatal("out of memory");
	}
	c->unreadable |= !segment_read_pages(c->file, c->bytes, c->start, c->len);
	c->read += c->len;
}

const unsigned char *cursor_bytes(struct cursor *c, uint64_t offset, size_t len)
{
	assert(len <= record_size(CHUNK_MAX));
	if (offset + len > c->limit)
		return NULL;
	if (offset < c->start || offset + len > c->start + c->len)
		slide(c, offset, len);
	return c->bytes + (offset - c->start);
}

static bool all_zero(const unsigned char *bytes, size_t len)
{
	return bytes[0] == 0 && memcmp(bytes, bytes + 1, len - 1) == 0;
}

bool cursor_next(struct cursor *c, struct record *out)
{
	const unsigned char *bytes;

	while ((bytes = cursor_bytes(c, c->at.offset, RECORD_ALIGN)) != NULL) {
		if (all_zero(bytes, RECORD_ALIGN)) {
			c->at.offset += RECORD_ALIGN;
			continue;
		}
		bytes = cursor_bytes(c, c->at.offset, RECORD_HEADER);
		if (bytes && record_decode(bytes, c->segment->super.salt, &c->at, out) == 0) {
			c->at.offset += record_size(out->len);
			c->end = c->at.offset;
			return true;
		}
		c->at.offset += RECORD_ALIGN;
		c->end = c->at.offset;
	}
	return false;
}

bool cursor_payload_good(struct cursor *c, const struct record *r)
{
	uint32_t head = record_head_size(r->len), crcs[CHUNK_BLOCKS_MAX];
	const unsigned char *bytes = cursor_bytes(c, r->position.offset, head);

	if (!bytes || record_crcs(bytes, r->len, crcs) < 0)
		return false;
	for (uint32_t done = 0, i = 0; done < r->len; done += CHUNK_BLOCK, i++) {
		uint32_t len = r->len - done < CHUNK_BLOCK ? r->len - done : CHUNK_BLOCK;

		bytes = cursor_bytes(c, r->position.offset + head + done, len);
		if (!bytes || crc32c_add(0, bytes, len) != crcs[i])
			return false;
	}
	return true;
}

bool cursor_payload_intact(struct cursor *c, const struct record *r)
{
	/* Loads the whole record, so that both checks use one read. */
	const unsigned char *bytes = cursor_bytes(c, r->position.offset, record_size(r->len));
	unsigned char digest[SHA256_BYTES];

	if (bytes == NULL)
		return false;
	sha256_of(bytes + record_head_size(r->len), r->len, digest);
	return memcmp(digest, r->key.digest, sizeof(digest)) == 0 && cursor_payload_good(c, r);
}

uint64_t segment_walk(struct segment *s, uint64_t from, uint64_t to, segment_visit *visit,
		      void *arg, bool *unreadable)
{
	struct cursor c;
	struct record r;
	uint64_t end;

	cursor_init(&c, s, from, to, CURSOR_HEADERS);
	c.file = s->file;
	while (cursor_next(&c, &r)) {
		bool good = cursor_payload_good(&c, &r);

		if (visit)
			visit(arg, &r, good);
	}
	*unreadable = c.unreadable;
	end = (c.end + LOG_PAGE - 1) & ~(uint64_t)(LOG_PAGE - 1);
	free(c.bytes);
	return end < to ? end : to;
}
