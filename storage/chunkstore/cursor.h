/*
 * Reading the log of one segment from the medium, record by record.
 *
 * Damaged records are skipped: the next one is found at the next multiple of 64 bytes. Pages
 * that cannot be read count as damage. A cursor belongs to one thread, which holds the segment.
 * It keeps the file open, so that a lack of descriptors cannot look like damage.
 */
#pragma once

#include "storage/chunkstore/segment.h"

/* Bytes to read ahead when only headers are needed. */
#define CURSOR_HEADERS ((size_t)256 << 10)
/* The same for reading a whole backup. */
#define CURSOR_BULK ((size_t)16 << 20)

struct cursor {
	struct segment *segment;
	struct disk_file *file; /* NULL: the file is missing */
	struct log_position at; /* where the next record may begin */
	uint64_t limit;		/* end of the range to read */
	uint64_t end;		/* after the last byte so far that is not zero */
	/* The window: bytes [start, start + len) of the segment. */
	unsigned char *bytes;
	uint64_t start;
	size_t len, capacity, ahead;
	uint64_t read;	 /* bytes of the medium so far */
	bool unreadable; /* some of them could not be read */
};

/*
 * From offset `from` (a multiple of LOG_PAGE) up to `to`; `ahead`: bytes to read at once. A
 * missing file reads as an empty one. Other errors are those of segment_open_reader(). Always
 * call cursor_fini().
 */
int cursor_open(struct cursor *c, struct segment *s, uint64_t from, uint64_t to,
		size_t ahead) MUST_CHECK;
void cursor_fini(struct cursor *c);

/* The next record with a valid header; false: there is none. */
bool cursor_next(struct cursor *c, struct record *out);
/* `len` bytes at an offset, up to those of a whole record, good until the next call; NULL: the
 * segment ends before. */
const unsigned char *cursor_bytes(struct cursor *c, uint64_t offset, size_t len);
/* Forget what has been read: the next call reads from the medium again. */
void cursor_forget(struct cursor *c);
/* Does the payload of a record match the CRCs in its header? */
bool cursor_payload_good(struct cursor *c, const struct record *r);
/* Does it also match the SHA-256 in its key? */
bool cursor_payload_intact(struct cursor *c, const struct record *r);

/* A record found; `good`: its payload, if any, passes its check as well. */
typedef void segment_visit(void *arg, const struct record *r, bool good);

/*
 * Visit every record between two offsets of s->file; `visit` may be NULL. Returns the offset, a
 * multiple of LOG_PAGE, after which everything up to `to` is zeros. *unreadable: a page could
 * not be read, so records may have been missed.
 */
uint64_t segment_walk(struct segment *s, uint64_t from, uint64_t to, segment_visit *visit,
		      void *arg, bool *unreadable);
/* Read whole pages; what cannot be read is filled with a byte that is in no record. Returns
 * false in that case. */
bool segment_read_pages(struct disk_file *f, unsigned char *buf, uint64_t offset, size_t len);
