/*
 * Copies a disk without the cooperation of its daemon, which is possible because records never
 * change. The index is left out: a restored daemon rebuilds it.
 *
 * A pass lists the segments and copies them, oldest first. The newest one may end in a torn
 * batch, as after a power cut. Compaction appends the live records of a segment to the log
 * before it removes the file. So if a listed file has vanished, another pass follows, from the
 * segment that was the newest.
 *
 * The previous copy of a segment is read in full, and hard-linked if it is whole. Otherwise the
 * segment is copied again. Any intact chunk of the previous copy that then differs in the new
 * one is damaged on the daemon's disk, and is written back.
 *
 * Root runs this on files of the service account, so it follows no link below the directory.
 */
#include "storage/chunkstore/disk_copy.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "storage/chunkstore/cursor.h"

constexpr size_t BLOCK = 1 << 20;
constexpr int PASSES_MAX = 1000;
constexpr int ID_DIGITS = 16;
#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

/* Without `key`, the daemon's private key: a restored daemon enrolls a new one. */
static const char *const state_files[] = {"identity", "keys", "epoch", "mark"};

struct copier {
	struct disk_copy *copy;
	int from, to, previous; /* the directories `segments`; previous may be -1 */
	struct disk *previous_disk;
	uint64_t keep_free;
	unsigned char *buffer; /* for a block or a record, aligned for O_DIRECT */
};

struct listing {
	struct dirent **entries;
	int count;
};

/* --- files ---------------------------------------------------------------------------- */

/* Returns a descriptor or an error. O_NONBLOCK keeps a FIFO from blocking the call. */
static int open_source(struct copier *c, int directory, const char *name, struct stat *st)
{
	int fd = openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	snprintf(c->copy->file, sizeof(c->copy->file), "%.31s", name);
	if (fd < 0)
		return errno == ELOOP ? -EPERM : -errno;
	if (fstat(fd, st) < 0 || !S_ISREG(st->st_mode) || st->st_uid != c->copy->owner) {
		close(fd);
		return -EPERM;
	}
	/* The page cache belongs to pulls. Not every file system has O_DIRECT. */
	(void)fcntl(fd, F_SETFL, O_DIRECT);
	return fd;
}

static ssize_t read_source(int fd, void *buffer, size_t len, off_t offset)
{
	ssize_t done = pread(fd, buffer, len, offset);

	if (done < 0 && errno == EINVAL && fcntl(fd, F_SETFL, 0) == 0)
		done = pread(fd, buffer, len, offset);
	return done < 0 ? -errno : done;
}

static int write_at(int fd, const unsigned char *bytes, size_t len, off_t offset)
{
	return lseek(fd, offset, SEEK_SET) < 0 ? -errno : file_write(fd, bytes, len);
}

/* Leaves holes for the unused space of a segment. Sealing may shorten the source meanwhile. */
static int copy_bytes(struct copier *c, int source, off_t size, int target)
{
	off_t at = 0;
	int rc = 0;

	while (rc == 0 && at < size) {
		ssize_t len = read_source(source, c->buffer, BLOCK, at);

		if (len < 0)
			return (int)len;
		if (len == 0)
			break;
		if (c->buffer[0] != 0 || memcmp(c->buffer, c->buffer + 1, (size_t)len - 1) != 0)
			rc = write_at(target, c->buffer, (size_t)len, at);
		at += len;
	}
	return rc == 0 && ftruncate(target, at) < 0 ? -errno : rc;
}

static int free_space(const struct copier *c, uint64_t *bytes)
{
	struct statvfs fs;

	if (fstatvfs(c->to, &fs) < 0)
		return -errno;
	*bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	return 0;
}

static int check_space(struct copier *c, uint64_t needed)
{
	uint64_t bytes = 0;
	int rc = free_space(c, &bytes);

	c->copy->needed = needed;
	c->copy->available = bytes > c->keep_free ? bytes - c->keep_free : 0;
	return rc == 0 && needed > c->copy->available ? ERR_FULL : rc;
}

/* --- the previous copy ---------------------------------------------------------------- */

static bool stat_previous(const struct copier *c, const char *name, struct stat *st)
{
	return c->previous >= 0 && fstatat(c->previous, name, st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       S_ISREG(st->st_mode);
}

static struct segment *open_previous(const struct copier *c, const char *name)
{
	struct segment *segment;
	struct stat st;

	if (!stat_previous(c, name, &st) ||
	    segment_open(c->previous_disk, strtoull(name, NULL, 16), &segment) < 0)
		return NULL;
	return segment;
}

static bool load_superblock(struct copier *c, int fd, struct superblock *out)
{
	for (off_t at = 0; at < SEGMENT_START; at += LOG_PAGE) {
		if (read_source(fd, c->buffer, LOG_PAGE, at) == LOG_PAGE &&
		    superblock_decode(c->buffer, out) == 0)
			return true;
	}
	return false;
}

/* Whether it consists of intact records without a gap, up to its last page. */
static bool is_whole(struct segment *segment)
{
	uint64_t end = SEGMENT_START, seq = 0;
	struct cursor cursor;
	struct record r;
	bool whole = cursor_open(&cursor, segment, end, segment->size, CURSOR_BULK) == 0;

	while (whole && cursor_next(&cursor, &r)) {
		whole = (end == SEGMENT_START ? r.position.offset == end : r.seq == seq + 1) &&
			cursor_payload_good(&cursor, &r);
		end = r.position.offset + record_size(r.len);
		seq = r.seq;
	}
	whole = whole && cursor.end == end && segment->size - end < LOG_PAGE;
	cursor_fini(&cursor);
	return whole;
}

/*
 * After a restore or on a new disk, another segment can have the same number, but not the same
 * salt. File times prove nothing: an append may not change them, and damage never does.
 */
static bool can_reuse(struct copier *c, struct segment *previous, int source, off_t size)
{
	struct superblock super;

	return previous && previous->size == (uint64_t)size &&
	       load_superblock(c, source, &super) && super.salt == previous->super.salt &&
	       is_whole(previous);
}

static int repair_segment(struct copier *c, struct segment *previous, int target)
{
	struct superblock super;
	struct cursor cursor;
	struct record r;
	bool repaired = false;
	int rc = cursor_open(&cursor, previous, SEGMENT_START, previous->end, CURSOR_BULK);

	if (rc == 0 && !load_superblock(c, target, &super)) {
		super = previous->super;
		superblock_encode(&super, c->buffer);
		rc = write_at(target, c->buffer, LOG_PAGE, 0);
		repaired = true;
	}
	while (rc == 0 && super.salt == previous->super.salt && cursor_next(&cursor, &r)) {
		off_t at = (off_t)r.position.offset;
		size_t len = record_size(r.len);
		const unsigned char *bytes = cursor_bytes(&cursor, r.position.offset, len);

		if (r.type != RECORD_PUT || bytes == NULL ||
		    (pread(target, c->buffer, len, at) == (ssize_t)len &&
		     memcmp(c->buffer, bytes, len) == 0))
			continue;
		memcpy(c->buffer, bytes, len);
		if (cursor_payload_intact(&cursor, &r)) {
			rc = write_at(target, c->buffer, len, at);
			repaired = true;
		}
	}
	cursor_fini(&cursor);
	c->copy->repaired += repaired;
	return rc;
}

/* --- copying -------------------------------------------------------------------------- */

/* `previous` may be NULL. */
static int write_copy(struct copier *c, int source, const struct stat *st, int directory,
		      const char *name, struct segment *previous)
{
	int target = openat(directory, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC,
			    (st->st_mode & S_IRGRP) | 0600),
	    rc;

	if (target < 0)
		return -errno;
	rc = copy_bytes(c, source, st->st_size, target);
	if (rc == 0 && previous)
		rc = repair_segment(c, previous, target);
	/* Dirty pages would otherwise pile up, and delay the registry's own syncs. */
	if (rc == 0 && fdatasync(target) < 0)
		rc = -errno;
	posix_fadvise(target, 0, 0, POSIX_FADV_DONTNEED);
	return close(target) < 0 && rc == 0 ? -errno : rc;
}

/* ERR_NOT_FOUND: compaction has removed it. */
static int copy_segment(struct copier *c, const char *name)
{
	struct segment *previous;
	struct stat st;
	int source = open_source(c, c->from, name, &st), rc = 0;

	if (source < 0)
		return source == -ENOENT ? ERR_NOT_FOUND : source;
	previous = open_previous(c, name);
	if (unlinkat(c->to, name, 0) < 0 && errno != ENOENT) /* of an earlier pass */
		rc = -errno;
	else if (!can_reuse(c, previous, source, st.st_size) ||
		 linkat(c->previous, name, c->to, name, 0) < 0)
		rc = check_space(c, (uint64_t)st.st_size)
			     ?: write_copy(c, source, &st, c->to, name, previous);
	segment_release(previous);
	close(source);
	return rc;
}

static int is_segment(const struct dirent *entry)
{
	return strspn(entry->d_name, "0123456789abcdef") == ID_DIGITS &&
	       strcmp(entry->d_name + ID_DIGITS, ".seg") == 0;
}

static uint64_t id_at(const struct listing *l, int i)
{
	return i < 0 ? 0 : strtoull(l->entries[i]->d_name, NULL, 16);
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
	return strcmp((*a)->d_name, (*b)->d_name);
}

static int list_segments(const struct copier *c, struct listing *out)
{
	out->count = scandirat(c->from, ".", &out->entries, is_segment, by_name);
	if (out->count >= 0)
		return 0;
	*out = (struct listing){};
	return -errno;
}

static void listing_free(struct listing *l)
{
	for (int i = 0; i < l->count; i++)
		free(l->entries[i]);
	free(l->entries);
}

/* Copies the segments from *first on, and sets it to the newest. -EAGAIN: pass again. */
static int copy_pass(struct copier *c, uint64_t *first)
{
	struct listing list, again = {};
	int rc = list_segments(c, &list) ?: list_segments(c, &again);
	uint64_t newest = id_at(&list, list.count - 1);
	/* A listing is not atomic: it can miss both a removed segment and a new one. */
	bool complete = newest == id_at(&again, again.count - 1);

	for (int i = 0; rc == 0 && i < list.count; i++) {
		if (id_at(&list, i) >= *first)
			rc = copy_segment(c, list.entries[i]->d_name);
		if (rc == ERR_NOT_FOUND) {
			complete = false;
			rc = 0;
		}
	}
	*first = newest;
	listing_free(&list);
	listing_free(&again);
	return rc == 0 && !complete ? -EAGAIN : rc;
}

/* Sets keep_free, and fails at once if the copy is unlikely to fit. */
static int plan_space(struct copier *c)
{
	uint64_t total = 0, needed = 0, bytes = 0;
	struct listing list;
	int rc = list_segments(c, &list) ?: free_space(c, &bytes);

	for (int i = 0; i < list.count; i++) {
		const char *name = list.entries[i]->d_name;
		struct stat st, old;

		if (fstatat(c->from, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		total += (uint64_t)st.st_size;
		if (!stat_previous(c, name, &old) || old.st_size != st.st_size)
			needed += (uint64_t)st.st_size;
	}
	listing_free(&list);
	c->keep_free = c->copy->has_reserve ? c->copy->reserve + total : bytes / 10;
	return rc ?: check_space(c, needed);
}

static int copy_state_files(struct copier *c, int from, int to)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < countof(state_files); i++) {
		struct stat st;
		int source = open_source(c, from, state_files[i], &st);

		if (source >= 0) {
			rc = st.st_size > (off_t)BLOCK * 16
				     ? -EFBIG
				     : write_copy(c, source, &st, to, state_files[i], NULL);
			close(source);
		} else if (source != -ENOENT) {
			rc = source;
		}
	}
	return rc;
}

static int copy_all(struct copier *c, int from, int to)
{
	uint64_t first = 0;
	int rc = plan_space(c), passes = 0;

	if (rc < 0)
		return rc;
	do {
		rc = copy_pass(c, &first);
	} while (rc == -EAGAIN && ++passes < PASSES_MAX);
	return rc ?: copy_state_files(c, from, to);
}

/* Opens a disk's directory and its `segments`. Only `path` itself may be a link. */
static int open_directories(const char *path, bool create, int *root, int *segments)
{
	if (create && mkdir(path, 0750) < 0)
		return -errno;
	*root = open(path, DIRECTORY & ~O_NOFOLLOW);
	if (*root < 0 || (create && mkdirat(*root, "segments", 0750) < 0))
		return -errno;
	*segments = openat(*root, "segments", DIRECTORY);
	return *segments < 0 ? -errno : 0;
}

int disk_copy_run(struct disk_copy *copy)
{
	struct copier c = {.copy = copy, .from = -1, .to = -1, .previous = -1};
	int from = -1, to = -1, previous = -1;
	int *const opened[] = {&from, &to, &previous, &c.from, &c.to, &c.previous};
	int rc = open_directories(copy->from, false, &from, &c.from);
	struct stat st;

	if (from >= 0 && (fstat(from, &st) < 0 || st.st_uid != copy->owner))
		rc = -EPERM;
	if (rc == 0)
		rc = open_directories(copy->to, true, &to, &c.to);
	if (rc == 0 && open_directories(copy->previous, false, &previous, &c.previous) == 0)
		rc = disk_posix_open_read_only(copy->previous, &c.previous_disk);
	if (posix_memalign((void **)&c.buffer, LOG_PAGE, record_size(CHUNK_MAX)) != 0)
		fatal("out of memory");
	if (rc == 0)
		rc = copy_all(&c, from, to);
	free(c.buffer);
	if (c.previous_disk)
		c.previous_disk->ops->free(c.previous_disk);
	for (size_t i = 0; i < countof(opened); i++) {
		if (*opened[i] >= 0)
			close(*opened[i]);
	}
	return rc;
}
