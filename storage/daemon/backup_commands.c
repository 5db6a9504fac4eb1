/*
 * Creates and verifies the copies of disks in a backup, which have no index.
 *
 * list-chunks reads the whole log, and prints the chunks whose content matches their SHA-256.
 * It applies the rules of storage/chunkstore/recover.c: segments of another node are ignored, a
 * segment ends at its cut, and the last intact record of a key decides. A damaged segment is
 * not an error; its chunks are absent from the list.
 *
 * copy-disk is the command line of storage/chunkstore/disk_copy.h.
 */
#include "storage/daemon/backup_commands.h"

#include <inttypes.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>

#include "proto/base/hex.h"
#include "proto/settings/process.h"
#include "proto/settings/rows.h"
#include "proto/settings/syntax.h"
#include "storage/chunkstore/cursor.h"
#include "storage/chunkstore/disk_copy.h"
#include "storage/chunkstore/identity.h"
#include "storage/daemon/threads/database_reserve.h"

constexpr int PROGRESS_SECONDS = 10;
constexpr int EXIT_USAGE = 2;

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

static int read_segment(struct disk_scan *s, struct segment *segment)
{
	struct cursor c;
	struct record r;
	int rc = cursor_open(&c, segment, SEGMENT_START, segment->end, CURSOR_BULK);

	while (rc == 0 && cursor_next(&c, &r)) {
		if (r.type == RECORD_PUT && !cursor_payload_intact(&c, &r))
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
	struct disk_scan s = {};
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

static int list_directory(const struct arguments *args)
{
	const char *dir = args->operands[0];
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

static void print_copy_error(const struct disk_copy *copy, int rc)
{
	fprintf(stderr, "packhouse-storage: cannot copy %s: ", copy->from);
	if (rc == ERR_FULL)
		fprintf(stderr,
			"the backup needs another %.1f MB, but may use only %.1f MB%s\n",
			(double)copy->needed / 1e6, (double)copy->available / 1e6,
			copy->has_reserve
				? " of the registry's own disk; back up to another disk"
				: "; free some space, or back up to a larger disk");
	else if (rc == -EPERM)
		fprintf(stderr, "%s is a link or a special file, or is not owned by user %u\n",
			copy->file[0] ? copy->file : "it", copy->owner);
	else if (rc == -EAGAIN)
		fputs("compaction keeps moving the data; repeat the backup later\n", stderr);
	else
		fprintf(stderr, "%s%s%s\n", copy->file, copy->file[0] ? ": " : "",
			err_text(rc));
}

static int copy_directory(const struct arguments *args)
{
	const char *floor = arguments_find(args, "--floor");
	struct disk_copy copy = {.from = args->operands[0],
				 .to = args->operands[1],
				 .previous = args->operands[2],
				 .has_reserve = floor != NULL};
	int64_t owner, bytes = 0;
	struct statvfs fs;
	char *parent;
	int rc;

	if (setting_number_parse(SETTING_KIND_INT, arguments_find(args, "--owner"), &owner) <
		    0 ||
	    owner < 0 || owner > UINT32_MAX ||
	    (floor &&
	     (setting_number_parse(SETTING_KIND_SIZE, floor, &bytes) < 0 || bytes < 0))) {
		fputs("packhouse-storage: --owner takes a user ID, and --floor a size\n",
		      stderr);
		return EXIT_USAGE;
	}
	copy.owner = (uid_t)owner;
	copy.reserve = (uint64_t)bytes;
	/* Pushes stop at the database's reserve, so twice as much is left. */
	parent = xasprintf("%s", copy.to);
	if (statvfs(dirname(parent), &fs) == 0)
		copy.reserve += 2 * database_reserve_size((uint64_t)fs.f_blocks * fs.f_frsize);
	free(parent);
	umask(027);
	rc = disk_copy_run(&copy);
	if (rc < 0)
		print_copy_error(&copy, rc);
	else if (copy.repaired > 0)
		fprintf(stderr,
			"warning: %s has damaged segments (%u), so the backup keeps its "
			"earlier copy of the damaged data. Check that disk.\n",
			copy.from, copy.repaired);
	return rc < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

static int run_command(int argc, char **argv, const char *operands,
		       int (*run)(const struct arguments *))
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
		status = run(&args);
	else
		fprintf(stderr, "packhouse-storage: %s; %s\n", error, usage);
	arena_free(a);
	return status;
}

int storage_list_chunks(int argc, char **argv)
{
	return run_command(argc, argv, "DIR", list_directory);
}

int storage_copy_disk(int argc, char **argv)
{
	return run_command(argc, argv, COPY_DISK_SYNTAX, copy_directory);
}
