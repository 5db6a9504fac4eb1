/*
 * Reading: look up the position, read the record's header and, for the first piece, its bytes
 * in the same read. The record must name the requested key, and each delivered block must match
 * its CRC, so neither a wrong index entry nor a damaged disk can cause wrong bytes.
 */
#include <stdlib.h>
#include <unistd.h>

#include "proto/base/crc32c.h"
#include "proto/model/cluster.h"
#include "storage/chunkstore/chunkstore_private.h"

/* Most generations of a digest that are tried. */
constexpr int GENS_MAX = 16;

/* The header must be that of this copy; crcs: of all its blocks. */
static int check_head(const unsigned char *head, const struct index_entry *e, uint64_t salt,
		      uint32_t crcs[CHUNK_BLOCKS_MAX])
{
	struct record r;

	if (record_decode(head, salt, &e->position, &r) < 0 || r.type != RECORD_PUT ||
	    r.len != e->len || !chunk_key_equal(&r.key, &e->key))
		return ERR_CORRUPT;
	return record_crcs(head, r.len, crcs);
}

/* Take the checked CRCs of the blocks that the piece covers. */
static int check_piece(const unsigned char *head, const struct index_entry *e, uint64_t salt,
		       uint32_t offset, const unsigned char *bytes,
		       struct chunkstore_piece *out)
{
	uint32_t crcs[CHUNK_BLOCKS_MAX], first = offset / CHUNK_BLOCK;

	if (check_head(head, e, salt, crcs) < 0)
		return ERR_CORRUPT;
	out->blocks = chunk_blocks(out->len);
	for (uint32_t i = 0; i < out->blocks; i++) {
		uint32_t at = i * CHUNK_BLOCK;
		uint32_t len = out->len - at < CHUNK_BLOCK ? out->len - at : CHUNK_BLOCK;

		out->crcs[i] = crc32c_add(0, bytes + at, len);
		if (out->crcs[i] != crcs[first + i])
			return ERR_CORRUPT;
	}
	return 0;
}

static int read_copy(struct segment *segment, const struct index_entry *e, uint32_t offset,
		     uint32_t len, void *buf, struct chunkstore_piece *out)
{
	const struct disk_ops *ops = segment->disk->ops;
	unsigned char head[RECORD_HEAD_MAX];
	uint32_t head_size = record_head_size(e->len);
	struct iovec parts[2] = {{head, head_size}, {buf, 0}};
	struct disk_file *file;
	int rc;

	if (offset > e->len)
		return ERR_LIMIT;
	rc = segment_open_reader(segment, &file);
	if (rc < 0)
		return rc;
	out->len = e->len - offset < len ? e->len - offset : len;
	parts[1].iov_len = out->len;
	if (offset == 0) {
		rc = ops->read(file, parts, 2, e->position.offset);
	} else {
		rc = ops->read(file, parts, 1, e->position.offset);
		if (rc == 0)
			rc = ops->read(file, parts + 1, 1,
				       e->position.offset + head_size + offset);
	}
	ops->close(file);
	if (rc == 0)
		rc = check_piece(head, e, segment->super.salt, offset, buf, out);
	return rc;
}

/* A good copy of any generation. */
static int find_other_gen(struct chunkstore *s, const struct chunk_key *key,
			  struct index_entry *out)
{
	struct chunk_key from = *key, to = *key;
	struct index_entry all[GENS_MAX];
	size_t count;
	int rc;

	from.gen = 0;
	to.gen = UINT64_MAX;
	rc = index_list(s->index, &from, &to, all, GENS_MAX, &count);
	for (size_t i = 0; rc == 0 && i < count; i++) {
		if (all[i].state == INDEX_GOOD) {
			*out = all[i];
			return 0;
		}
	}
	return rc < 0 ? rc : ERR_NOT_FOUND;
}

/* The copy to be read. */
static int find_copy(struct chunkstore *s, const struct chunk_key *key, bool any_gen,
		     struct index_entry *out)
{
	int rc = index_get(s->index, key, out);

	if (rc == 0 && out->state != INDEX_GOOD)
		rc = ERR_NOT_FOUND;
	if (rc == ERR_NOT_FOUND && any_gen)
		rc = find_other_gen(s, key, out);
	return rc;
}

/* Find the copy to be read and hold its segment. ERR_CORRUPT: *found has none. */
static int hold_copy(struct chunkstore *s, const struct chunk_key *key, bool any_gen,
		     struct index_entry *found, struct segment **segment)
{
	struct log_position tried = {};

	for (;;) {
		struct index_entry e;
		int rc = find_copy(s, key, any_gen, &e);

		if (rc < 0)
			return rc;
		*found = e;
		*segment = segment_table_hold(&s->segments, e.position.segment);
		if (*segment)
			return 0;
		/* Compaction may have moved it since the lookup: look it up again. */
		if (log_position_equal(&tried, &e.position))
			return ERR_CORRUPT;
		tried = e.position;
	}
}

int chunkstore_read(struct chunkstore *s, const struct chunk_key *key, bool any_gen,
		    uint32_t offset, uint32_t len, void *buf, struct chunkstore_piece *out)
{
	/* Position 0: if the index cannot be read, there is no copy to drop. */
	struct index_entry e = {.key = *key};
	struct segment *segment;
	int rc;

	*out = (struct chunkstore_piece){.key = *key};
	if (offset % CHUNK_BLOCK != 0 || len % CHUNK_BLOCK != 0 || len > CHUNK_MAX)
		return ERR_LIMIT;
	rc = hold_copy(s, key, any_gen, &e, &segment);
	out->chunk_len = e.len;
	out->key = e.key;
	out->position = e.position;
	if (rc < 0)
		return rc;
	rc = read_copy(segment, &e, offset, len, buf, out);
	segment_release(segment);
	return rc < 0 && rc != ERR_LIMIT && disk_fails_reads(s->disk) ? ERR_UNAVAILABLE : rc;
}

static int share_copy(struct segment *segment, const struct index_entry *e,
		      uint32_t crcs[CHUNK_BLOCKS_MAX], int *fd)
{
	const struct disk_ops *ops = segment->disk->ops;
	unsigned char head[RECORD_HEAD_MAX];
	struct iovec part = {head, record_head_size(e->len)};
	struct disk_file *file;
	int rc = ops->detach ? segment_open_reader(segment, &file) : -ENOTSUP;

	if (rc < 0)
		return rc;
	rc = ops->read(file, &part, 1, e->position.offset);
	if (rc == 0)
		rc = check_head(head, e, segment->super.salt, crcs);
	if (rc == 0)
		*fd = ops->detach(file);
	else
		ops->close(file);
	return rc;
}

int chunkstore_share(struct chunkstore *s, const struct chunk_key *key, bool any_gen,
		     struct chunkstore_piece *whole, int *fd, uint64_t *offset)
{
	struct segment *segment;
	struct index_entry e;
	int rc = hold_copy(s, key, any_gen, &e, &segment);

	if (rc < 0)
		return rc;
	*offset = e.position.offset + record_head_size(e.len);
	*whole = (struct chunkstore_piece){.chunk_len = e.len,
					   .len = e.len,
					   .blocks = chunk_blocks(e.len),
					   .key = e.key,
					   .position = e.position};
	rc = ++s->shared > s->shared_max ? ERR_UNAVAILABLE
					 : share_copy(segment, &e, whole->crcs, fd);
	if (rc < 0)
		s->shared--;
	segment_release(segment);
	return rc;
}

void chunkstore_unshare(struct chunkstore *s, int fd)
{
	close(fd);
	s->shared--;
}

bool chunkstore_has(struct chunkstore *s, const struct chunk_key *key, uint32_t *len)
{
	struct index_entry e;

	if (index_get(s->index, key, &e) < 0 || e.state != INDEX_GOOD)
		return false;
	if (len)
		*len = e.len;
	return true;
}

/* The digest's top bits, then all zeros or all ones. */
struct chunk_key partition_edge(uint32_t partition, unsigned char fill)
{
	struct chunk_key key;

	memset(&key, fill, sizeof(key));
	key.digest[0] = (unsigned char)(partition >> 6);
	key.digest[1] = (unsigned char)(partition << 2 | (fill & 3));
	return key;
}

int chunkstore_list(struct chunkstore *s, uint32_t first, uint32_t last, bool suspects,
		    const struct chunk_key *after, struct chunkstore_entry *out, size_t max,
		    size_t *count)
{
	struct chunk_key from = partition_edge(first, 0), to = partition_edge(last, 0xff);
	struct index_entry *page = xmalloc(max * sizeof(*page));
	size_t n;
	int rc = 0;

	assert(first <= last && last < PARTITIONS && max > 0);
	*count = 0;
	if (after && chunk_key_compare(after, &from) >= 0) {
		from = *after;
		if (!chunk_key_next(&from))
			goto out;
	}
	do {
		rc = index_list(s->index, &from, &to, page, max - *count, &n);
		if (rc < 0)
			goto out;
		for (size_t i = 0; i < n; i++) {
			bool suspect = page[i].state != INDEX_GOOD;

			if (!suspect || (suspects && !is_unread_marker(&page[i])))
				out[(*count)++] = (struct chunkstore_entry){
					page[i].key, page[i].len, suspect};
		}
		if (n > 0)
			from = page[n - 1].key;
	} while (n > 0 && *count < max && chunk_key_next(&from));
out:
	free(page);
	return rc;
}

void chunkstore_sums(struct chunkstore *s, uint32_t first, uint32_t last, bool suspects,
		     struct partition_sum *out)
{
	assert(first <= last && last < PARTITIONS);
	pthread_mutex_lock(&s->summing);
	memcpy(out, &s->sums[first], (last - first + 1) * sizeof(*out));
	pthread_mutex_unlock(&s->summing);
	for (uint32_t p = first; suspects && p <= last; p++)
		out[p - first].count += s->suspects[p];
}
