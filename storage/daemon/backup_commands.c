/*
 * Verifies and repairs the copies of disks in a backup, without their index.
 *
 * list-chunks reads the whole log, and prints the chunks whose content matches their SHA-256.
 * It applies the rules of storage/chunkstore/recover.c: segments of another node are ignored, a
 * segment ends at its cut, and the last intact record of a key decides. A damaged segment is
 * not an error; its chunks are absent from the list.
 *
 * repair-copy keeps damage on a daemon's disk from replacing good data in the backup. A segment
 * is copied again when it has grown, but its records never change. So any intact chunk of the
 * previous copy that differs in the new one is damaged there, and is written back.
 */
#include "storage/daemon/backup_commands.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/file.h"
#include "proto/base/hex.h"
#include "proto/model/digest.h"
#include "proto/settings/process.h"
#include "proto/settings/syntax.h"
#include "storage/chunkstore/cursor.h"
#include "storage/chunkstore/identity.h"

#define READ_AHEAD	 ((size_t)16 << 20)
#define PROGRESS_SECONDS 10
#define EXIT_USAGE	 2

struct entry {
	struct chunk_key key;
	uint64_t order : 63; /* position in the log */
	uint64_t deleted : 1;
};

struct disk_scan {
	struct segment_table segments;
	struct entry *entries;
	size_t count, capacity;
};

static int compare_ids(const void *a, const void *b)
{
	const uint64_t *left = a, *right = b;

	return (*left > *right) - (*left < *right);
}

static int compare_entries(const void *a, const void *b)
{
	const struct entry *left = a, *right = b;
	int order = chunk_key_compare(&left->key, &right->key);

	return order != 0 ? order : (left->order > right->order) - (left->order < right->order);
}

static int open_segments(struct disk *d, struct segment_table *table)
{
	struct chunkstore_identity identity;
	int rc = identity_load(d, &identity);
	bool know_node = rc == 0;
	uint64_t *ids;
	size_t count;

	if (rc == -EPROTO)
		return rc;
	rc = d->ops->list(d, &ids, &count);
	if (rc < 0)
		return rc;
	if (count > 0)
		qsort(ids, count, sizeof(*ids), compare_ids);
	for (size_t i = 0; i < count && rc == 0; i++) {
		struct segment *s, *cut;

		rc = segment_open(d, ids[i], &s);
		if (rc < 0) {
			if (rc == ERR_NOT_FOUND || rc == ERR_CORRUPT || rc == -EIO)
				rc = 0;
			continue;
		}
		if (!know_node)
			memcpy(identity.node, s->super.node, sizeof(identity.node));
		know_node = true;
		if (memcmp(identity.node, s->super.node, sizeof(identity.node)) != 0) {
			segment_release(s);
			continue;
		}
		cut = segment_table_hold(table, s->super.cut.segment);
		if (cut != NULL && s->super.cut.offset < cut->end)
			cut->end = s->super.cut.offset;
		segment_release(cut);
		segment_table_add(table, s);
	}
	free(ids);
	return rc;
}

static bool payload_intact(struct cursor *c, const struct record *r)
{
	/* Loads the whole record, so that both checks use one read. */
	const unsigned char *bytes = cursor_bytes(c, r->position.offset, record_size(r->len));
	unsigned char digest[SHA256_BYTES];

	if (bytes == NULL)
		return false;
	sha256_of(bytes + record_head_size(r->len), r->len, digest);
	return memcmp(digest, r->key.digest, sizeof(digest)) == 0 && cursor_payload_good(c, r);
}

static int read_segment(struct disk_scan *s, struct segment *segment)
{
	struct cursor c;
	struct record r;
	int rc = cursor_open(&c, segment, SEGMENT_START, segment->end, READ_AHEAD);

	while (rc == 0 && cursor_next(&c, &r)) {
		if (r.type == RECORD_PUT && !payload_intact(&c, &r))
			continue;
		if (s->count == s->capacity) {
			s->capacity = 2 * s->capacity + 1024;
			s->entries = xrealloc(s->entries, s->capacity * sizeof(*s->entries));
		}
		s->entries[s->count] = (struct entry){r.key, s->count, r.type == RECORD_DEL};
		s->count++;
	}
	cursor_fini(&c);
	return rc;
}

static void print_chunks(struct disk_scan *s)
{
	if (s->count > 0)
		qsort(s->entries, s->count, sizeof(*s->entries), compare_entries);
	for (size_t i = 0; i < s->count; i++) {
		const struct entry *e = &s->entries[i];
		char hex[2 * CHUNK_DIGEST_SIZE + 1];

		if (e->deleted || (i + 1 < s->count && chunk_key_equal(&e->key, &e[1].key)))
			continue;
		hex_encode(e->key.digest, CHUNK_DIGEST_SIZE, hex);
		printf("%" PRIu64 " %s\n", e->key.gen, hex);
	}
}

static int scan_disk(struct disk *d)
{
	time_t printed = time(NULL);
	struct disk_scan s = {0};
	int rc;

	segment_table_init(&s.segments);
	rc = open_segments(d, &s.segments);
	for (size_t i = 0; rc == 0 && i < s.segments.count; i++) {
		if (time(NULL) - printed >= PROGRESS_SECONDS) {
			fprintf(stderr, "read %zu of %zu segments\n", i, s.segments.count);
			printed = time(NULL);
		}
		rc = read_segment(&s, s.segments.all[i]);
	}
	if (rc == 0)
		print_chunks(&s);
	free(s.entries);
	segment_table_fini(&s.segments);
	return rc;
}

static int list_directory(const char **operands)
{
	const char *dir = operands[0];
	struct disk *disk;
	int rc;

	rc = disk_posix_open_read_only(dir, &disk);
	if (rc == 0) {
		rc = scan_disk(disk);
		disk->ops->free(disk);
	}
	if (rc == 0 && (fflush(stdout) != 0 || ferror(stdout)))
		rc = -EIO;
	if (rc < 0)
		fprintf(stderr, "packhouse-storage: cannot list the chunks in %s: %s\n", dir,
			err_text(rc));
	return rc < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

static int write_back(int file, const unsigned char *bytes, size_t len, uint64_t offset)
{
	return lseek(file, (off_t)offset, SEEK_SET) < 0 ? -errno : file_write(file, bytes, len);
}

/* Returns the number of repairs in `file`, the new copy of the segment, or an error. */
static int repair_segment(struct segment *previous, int file)
{
	unsigned char *found = xmalloc(record_size(CHUNK_MAX));
	bool has_superblock = false;
	struct superblock super;
	struct cursor c;
	struct record r;
	int repairs = 0,
	    rc = cursor_open(&c, previous, SEGMENT_START, previous->end, READ_AHEAD);

	for (off_t at = 0; at < SEGMENT_START && !has_superblock; at += LOG_PAGE)
		has_superblock = pread(file, found, LOG_PAGE, at) == LOG_PAGE &&
				 superblock_decode(found, &super) == 0;
	if (rc == 0 && !has_superblock) {
		super = previous->super;
		superblock_encode(&super, found);
		rc = write_back(file, found, LOG_PAGE, 0);
		repairs++;
	}
	/* After a restore or on a new disk, another segment can have the same number. */
	while (rc == 0 && super.salt == previous->super.salt && cursor_next(&c, &r)) {
		uint64_t at = r.position.offset;
		size_t len = record_size(r.len);
		const unsigned char *bytes = cursor_bytes(&c, at, len);

		if (r.type != RECORD_PUT || bytes == NULL ||
		    (pread(file, found, len, (off_t)at) == (ssize_t)len &&
		     memcmp(found, bytes, len) == 0))
			continue;
		memcpy(found, bytes, len);
		if (payload_intact(&c, &r)) {
			rc = write_back(file, found, len, at);
			repairs++;
		}
	}
	cursor_fini(&c);
	free(found);
	return rc < 0 ? rc : repairs;
}

/* Keeps the file's time, by which the next backup recognizes an unchanged segment. */
static int repair_file(struct disk *previous, int from, int to, const char *name)
{
	struct stat old, new;
	struct segment *segment;
	int file, rc;

	if (fstatat(from, name, &old, AT_SYMLINK_NOFOLLOW) < 0 ||
	    fstatat(to, name, &new, AT_SYMLINK_NOFOLLOW) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (!S_ISREG(old.st_mode) || !S_ISREG(new.st_mode) || old.st_ino == new.st_ino ||
	    segment_open(previous, strtoull(name, NULL, 16), &segment) < 0)
		return 0;
	file = openat(to, name, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	rc = file < 0 ? -errno : repair_segment(segment, file);
	if (rc > 0) {
		fprintf(stderr,
			"warning: the segment %s is damaged on the registry's disk, so the "
			"backup keeps its earlier copy of the damaged data. Check that disk.\n",
			name);
		(void)futimens(file, (struct timespec[]){new.st_atim, new.st_mtim});
	}
	if (file >= 0 && close(file) < 0)
		rc = -errno;
	segment_release(segment);
	return rc;
}

/* Root runs this on files of the service account, so it follows no link. */
static int open_segment_directory(const char *dir)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/segments", dir);
	return open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
}

static int repair_directory(const char **operands)
{
	int to = open_segment_directory(operands[0]);
	DIR *from = to < 0 ? NULL : fdopendir(open_segment_directory(operands[1]));
	struct disk *previous = NULL;
	int rc = from == NULL ? -errno : disk_posix_open_read_only(operands[1], &previous);

	for (struct dirent *entry; rc >= 0 && (entry = readdir(from)) != NULL;)
		rc = repair_file(previous, dirfd(from), to, entry->d_name);
	if (rc < 0)
		fprintf(stderr, "packhouse-storage: cannot repair %s from %s: %s\n",
			operands[0], operands[1], err_text(rc));
	if (previous != NULL)
		previous->ops->free(previous);
	if (from != NULL)
		closedir(from);
	if (to >= 0)
		close(to);
	return rc < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

static int run_command(int argc, char **argv, const char *operands, int (*run)(const char **))
{
	struct arena *a = arena_new();
	const char *usage =
		arena_printf(a, "usage: packhouse-storage %s %s", argv[0], operands);
	const struct syntax *syntax = syntax_read(a, arena_printf(a, "%s [--help]", operands));
	struct arguments args = syntax_parse(a, syntax, argv + (argc > 0));
	const char *error = syntax_check(a, syntax, &args);
	int status = EXIT_USAGE;

	if (args.error == NULL && arguments_find(&args, "--help") != NULL)
		status = puts(usage) < 0;
	else if (error == NULL)
		status = run(args.operands);
	else
		fprintf(stderr, "packhouse-storage: %s; %s\n", error, usage);
	arena_free(a);
	return status;
}

int storage_list_chunks(int argc, char **argv)
{
	return run_command(argc, argv, "DIR", list_directory);
}

int storage_repair_copy(int argc, char **argv)
{
	return run_command(argc, argv, "DIR PREVIOUS", repair_directory);
}
