/*
 * Shared by compaction and scrub: verifying one copy completely, dropping a bad one, and
 * finding the copies of a segment whose records are damaged.
 */
#include "storage/chunkstore/copy_check.h"

#include <stdlib.h>
#include <string.h>

#include "proto/async/failpoint.h"
#include "proto/base/log.h"
#include "proto/model/digest.h"

constexpr int PAGE_ENTRIES = 512;

const unsigned char *chunkstore_intact_payload(const struct segment *segment,
					       const struct index_entry *e,
					       const unsigned char *head)
{
	uint32_t written[CHUNK_BLOCKS_MAX], crcs[CHUNK_BLOCKS_MAX];
	unsigned char digest[SHA256_BYTES];
	struct iovec part;
	struct record r;

	if (!head || record_decode(head, segment->super.salt, &e->position, &r) < 0 ||
	    r.type != RECORD_PUT || r.len != e->len || !chunk_key_equal(&r.key, &e->key) ||
	    record_crcs(head, r.len, written) < 0)
		return NULL;
	part.iov_base = (void *)(head + record_head_size(e->len));
	part.iov_len = e->len;
	if (memcmp(crcs, written, 4 * chunkstore_block_crcs(&part, 1, crcs)) != 0)
		return NULL;
	sha256_of(part.iov_base, part.iov_len, digest);
	return memcmp(digest, e->key.digest, SHA256_BYTES) == 0 ? part.iov_base : NULL;
}

static const unsigned char *check_once(struct cursor *c, const struct index_entry *e)
{
	return chunkstore_intact_payload(
		c->segment, e, cursor_bytes(c, e->position.offset, record_size(e->len)));
}

int chunkstore_verify_copy(struct cursor *c, const struct index_entry *e,
			   const unsigned char **bytes)
{
	*bytes = check_once(c, e);
	if (*bytes)
		return 0;
	cursor_forget(c); /* the error may have been in transfer, not on the disk */
	*bytes = check_once(c, e);
	if (*bytes)
		return 0;
	/* If the whole disk is gone, its copies must not be called bad. */
	return disk_fails_reads(c->segment->disk) ? -EIO : ERR_CORRUPT;
}

void chunkstore_report_bad(struct chunkstore *s, const struct maintenance_hooks *c,
			   const struct index_entry *e, struct maintenance_report *out)
{
	log_warn("a replica failed its integrity check and is suspect",
		 "gen=%llu segment=%llu offset=%llu bytes=%u", (unsigned long long)e->key.gen,
		 (unsigned long long)e->position.segment,
		 (unsigned long long)e->position.offset, e->len);
	failpoint(FP_SCRUB_BAD);
	chunkstore_drop_bad(s, &e->key, &e->position);
	out->bad++;
	if (c->on_bad)
		c->on_bad(c->arg, &e->key);
}

bool chunkstore_is_live(struct chunkstore *s, const struct record *r, struct index_entry *out,
			int *rc)
{
	*rc = index_get(s->index, &r->key, out);
	if (*rc == ERR_NOT_FOUND) {
		*rc = 0;
		return false;
	}
	return *rc == 0 && out->state == INDEX_GOOD &&
	       log_position_equal(&out->position, &r->position);
}

bool chunkstore_throttle(const struct maintenance_hooks *c, struct cursor *cursor,
			 uint64_t *reported)
{
	uint64_t bytes = cursor->read - *reported;

	*reported = cursor->read;
	return bytes == 0 || c->throttle(c->arg, bytes);
}

int chunkstore_entries_of(struct chunkstore *s, const struct segment *segment,
			  chunkstore_entry_visit *visit, void *arg)
{
	struct chunk_key from = {}, last;
	struct index_entry *page = xmalloc(PAGE_ENTRIES * sizeof(*page));
	size_t count;
	int rc;

	memset(&last, 0xff, sizeof(last));
	do {
		rc = index_list(s->index, &from, &last, page, PAGE_ENTRIES, &count);
		for (size_t i = 0; rc == 0 && i < count; i++) {
			if (page[i].state == INDEX_GOOD &&
			    page[i].position.segment == segment->super.segment)
				rc = visit(arg, &page[i]);
		}
		if (rc == 0 && count > 0)
			from = page[count - 1].key;
	} while (rc == 0 && count > 0 && chunk_key_next(&from));
	free(page);
	return rc;
}
