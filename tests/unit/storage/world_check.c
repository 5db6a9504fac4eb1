/* Reads and lists, compared with the model. */
#include <stdlib.h>

#include "proto/model/cluster.h"
#include "storage/chunkstore/record.h"
#include "tests/unit/storage/world_private.h"

static unsigned char piece_bytes[CHUNK_MAX];

/* Are the delivered bytes and CRCs those of the chunk? */
static bool piece_right(const struct world_key *k, uint32_t offset, uint32_t len,
			const struct chunkstore_piece *piece)
{
	uint32_t rest = world_len(k->digest) - offset, want = rest < len ? rest : len;

	return piece->chunk_len == world_len(k->digest) && piece->len == want &&
	       memcmp(piece->key.digest, k->key.digest, CHUNK_DIGEST_SIZE) == 0 &&
	       memcmp(piece_bytes, world_bytes(k->digest) + offset, want) == 0 &&
	       piece->blocks == chunk_blocks(want) &&
	       (offset + want < world_len(k->digest) && want % CHUNK_BLOCK != 0
			? false
			: memcmp(piece->crcs, world_crcs(k->digest) + offset / CHUNK_BLOCK,
				 4 * piece->blocks) == 0);
}

/* Read a piece of exactly this copy. */
static bool read_exact(struct world *w, struct world_key *k, uint32_t offset, uint32_t len,
		       bool excused)
{
	struct chunkstore_piece piece;
	int rc = chunkstore_read(w->s, &k->key, false, offset, len, piece_bytes, &piece);

	w->reads++;
	if (rc == 0) {
		if (!piece_right(k, offset, len, &piece) || piece.key.gen != k->key.gen)
			return world_differs(w, k, "wrong bytes");
		return k->present || k->ghost ||
		       world_differs(w, k, "a deleted chunk is there");
	}
	if (rc == ERR_NOT_FOUND)
		return !k->present || k->damaged || world_differs(w, k, "a chunk is lost");
	if (rc == -EIO && excused)
		return true;
	if (rc != ERR_CORRUPT)
		return world_differs(w, k, "a read failed without a reason");
	if (!k->damaged && !k->ghost)
		return world_differs(w, k, "a good chunk is called bad");
	chunkstore_drop_bad(w->s, &piece.key, &piece.position);
	return !chunkstore_has(w->s, &k->key, NULL) || world_differs(w, k, "not dropped");
}

static bool has_flips(const struct world *w, uint64_t segment)
{
	for (size_t i = 0; i < w->flip_count; i++)
		if (w->flips[i].segment == segment)
			return true;
	return false;
}

static bool share_right(const struct world *w, const struct world_share *s)
{
	int digest = w->keys[s->key].digest;
	const unsigned char *bytes;
	int rc = vdisk_shared(w->v, s->fd, s->offset, world_len(digest), &bytes);

	return rc == -ENOENT ||
	       (rc == 0 && memcmp(bytes, world_bytes(digest), world_len(digest)) == 0);
}

/* Whatever the store has done since, gateways read the same bytes with their descriptors. */
static bool compare_shares(struct world *w)
{
	for (size_t i = 0; i < WORLD_SHARES; i++) {
		const struct world_share *s = &w->shares[i];

		if (s->open && !share_right(w, s) && !has_flips(w, (uint64_t)s->fd))
			return world_differs(w, &w->keys[s->key], "shared bytes have changed");
	}
	return true;
}

/* Read exactly this copy as a gateway on the same machine does. Its bytes may be damaged; the
 * checksums that come with them must be the right ones, so that the gateway finds out. */
static bool read_shared(struct world *w, struct world_key *k, bool excused)
{
	struct world_share s = {.open = true, .key = (int)(k - w->keys)};
	uint32_t len = world_len(k->digest);
	struct chunkstore_piece whole;
	int rc = chunkstore_share(w->s, &k->key, false, &whole, &s.fd, &s.offset);

	if (rc == ERR_NOT_FOUND)
		return !k->present || k->damaged ||
		       world_differs(w, k, "a chunk is not shared");
	if (rc < 0)
		return (rc == -EIO && excused) ||
		       (rc == ERR_CORRUPT && (k->damaged || k->ghost)) ||
		       world_differs(w, k, "sharing failed without a reason");
	if (!k->present && !k->ghost)
		return world_differs(w, k, "a deleted chunk is shared");
	if (whole.len != len || whole.blocks != chunk_blocks(len) ||
	    memcmp(whole.crcs, world_crcs(k->digest), 4 * whole.blocks) != 0)
		return world_differs(w, k, "wrong checksums are shared");
	w->shares[s.key % WORLD_SHARES] = s;
	return share_right(w, &s) || k->damaged || k->ghost ||
	       world_differs(w, k, "wrong bytes are shared");
}

/* Read a chunk of any gen, dropping bad copies on the way, as the daemon does. */
static bool read_any(struct world *w, struct world_key *k)
{
	struct world_key *first = &w->keys[k->digest * WORLD_GENS];
	struct chunkstore_piece piece;
	bool must = false;
	int rc = ERR_CORRUPT;

	for (int i = 0; i < WORLD_GENS; i++)
		must |= first[i].present && !first[i].damaged;
	for (int tries = 0; rc == ERR_CORRUPT && tries <= WORLD_GENS; tries++) {
		rc = chunkstore_read(w->s, &k->key, true, 0, CHUNK_MAX, piece_bytes, &piece);
		if (rc == ERR_CORRUPT)
			chunkstore_drop_bad(w->s, &piece.key, &piece.position);
	}
	w->reads++;
	if (rc == 0)
		return piece_right(k, 0, CHUNK_MAX, &piece) ||
		       world_differs(w, k, "wrong bytes under another gen");
	if (must)
		return world_differs(w, k, "no gen of a chunk is found");
	return rc == ERR_NOT_FOUND || world_differs(w, k, "a read of any gen failed");
}

bool world_read(struct world *w, struct rng *r, bool excused)
{
	struct world_key *k = world_pick(w, r);
	uint32_t blocks = chunk_blocks(world_len(k->digest));
	struct log_position nowhere = {1, 12345};
	uint32_t offset = (uint32_t)rng_below(r, blocks + 1) * CHUNK_BLOCK;
	uint32_t len = (uint32_t)rng_below(r, CHUNK_BLOCKS_MAX + 1) * CHUNK_BLOCK;

	/* A complaint about a copy that has moved since has no effect. */
	if (rng_percent(r, 10))
		chunkstore_drop_bad(w->s, &k->key, &nowhere);
	if (!compare_shares(w) || !read_shared(w, k, excused))
		return false;
	if (rng_percent(r, 20) && !excused)
		return read_any(w, k);
	if (offset > world_len(k->digest))
		offset = 0;
	return read_exact(w, k, offset, len, excused);
}

static struct world_key *find_key(struct world *w, const struct chunk_key *key)
{
	for (int i = 0; i < WORLD_KEYS; i++) {
		if (chunk_key_equal(&w->keys[i].key, key))
			return &w->keys[i];
	}
	return NULL;
}

/* Are the store's sums of these partitions those of what was listed? */
static bool compare_sums(struct world *w, uint32_t first, uint32_t last,
			 const struct partition_sum *listed)
{
	static struct partition_sum part[PARTITIONS];
	struct partition_sum all = {};

	chunkstore_sums(w->s, first, last, false, part);
	for (uint32_t i = 0; i <= last - first; i++) {
		all.count += part[i].count;
		all.sum += part[i].sum;
	}
	return partition_sum_equal(&all, listed) ||
	       world_differs(w, NULL, "sums are not those of the list");
}

/* List a range of partitions in pages and compare; *count and *bytes are of what was listed. */
static bool compare_list(struct world *w, uint32_t first, uint32_t last, size_t page,
			 uint64_t *count, uint64_t *bytes)
{
	struct chunkstore_entry entries[WORLD_KEYS + 1];
	bool seen[WORLD_KEYS] = {false};
	struct partition_sum sum = {};
	struct chunk_key after;
	bool begun = false;
	size_t n;

	*count = *bytes = 0;
	do {
		int rc = chunkstore_list(w->s, first, last, false, begun ? &after : NULL,
					 entries, page, &n);

		if (rc < 0)
			return world_differs(w, NULL, "a list failed");
		for (size_t i = 0; i < n; i++) {
			struct world_key *k = find_key(w, &entries[i].key);

			if (!k || entries[i].len != world_len(k->digest))
				return world_differs(w, k, "a listed chunk is unknown");
			if (begun && chunk_key_compare(&after, &k->key) >= 0)
				return world_differs(w, k, "a list is out of order");
			if (!k->present && !k->ghost)
				return world_differs(w, k, "a deleted chunk is listed");
			seen[k - w->keys] = begun = true;
			after = k->key;
			*count += 1;
			partition_sum_add(&sum, k->key.digest, k->key.gen);
			*bytes += record_size(entries[i].len);
		}
	} while (n == page);
	for (int i = 0; i < WORLD_KEYS; i++) {
		struct world_key *k = &w->keys[i];
		uint32_t part = (uint32_t)k->key.digest[0] << 6 | k->key.digest[1] >> 2;

		if (k->present && !k->damaged && part >= first && part <= last && !seen[i])
			return world_differs(w, k, "a chunk is not listed");
	}
	return compare_sums(w, first, last, &sum);
}

bool world_list(struct world *w, struct rng *r)
{
	struct world_key *k = world_pick(w, r);
	uint32_t part = (uint32_t)k->key.digest[0] << 6 | k->key.digest[1] >> 2;
	uint32_t last = rng_percent(r, 50) ? part : PARTITIONS - 1;
	uint64_t count, bytes;

	return compare_list(w, part, last, 1 + rng_below(r, WORLD_KEYS), &count, &bytes);
}

bool world_compare(struct world *w)
{
	struct chunkstore_stats stats;
	uint64_t count, bytes;

	if (!compare_shares(w))
		return false;
	for (int i = 0; i < WORLD_KEYS; i++) {
		if (!read_shared(w, &w->keys[i], false) ||
		    !read_exact(w, &w->keys[i], 0, CHUNK_MAX, false))
			return false;
	}
	if (!compare_list(w, 0, PARTITIONS - 1, WORLD_KEYS + 1, &count, &bytes))
		return false;
	chunkstore_stats(w->s, &stats);
	if (stats.chunks != count || stats.live_bytes != bytes)
		return world_differs(w, NULL, "the counters are wrong");
	return stats.dead_bytes <= stats.segment_bytes ||
	       world_differs(w, NULL, "more is dead than there is");
}
