/*
 * `bucket put`, `get`, `list` and `delete`: the files below PREFIX/backups/. Local files are
 * read and written on the loop's thread, because the command has only one task.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "metadb/cli/bucket.h"
#include "metadb/core/query.h"
#include "proto/base/file.h"
#include "proto/model/digest.h"

#define DIRECTORY "backups/"
constexpr size_t PART_MIN = 32 << 20;
constexpr size_t READ_BYTES = 1 << 20;

struct upload {
	struct bucket_command *command;
	const char *path, *key;
	int fd;
	char *part;
	size_t part_size;
	struct bucket_body body; /* the part that was read last */
	unsigned char sha256[SHA256_BYTES];
	uint64_t total;
};

static int fail_on_file(const struct bucket_command *c, const char *verb, const char *path)
{
	return bucket_command_fail(c, BUCKET_EXIT_FAILED, "cannot %s %s: %s", verb, path,
				   strerror(errno));
}

/* Sets *key, or prints an error and returns its exit status. */
static int parse_name(const struct bucket_command *c, const char *name, const char **key)
{
	*key = arena_printf(c->arena, DIRECTORY "%s", name);
	if (*name != '\0' && strchr(name, '/') == NULL && strcmp(name, ".") != 0 &&
	    strcmp(name, "..") != 0 && strcmp(name, bucket_printable(c->arena, name)) == 0)
		return 0;
	return bucket_command_fail(c, BUCKET_EXIT_FAILED,
				   "invalid name \"%s\": use a file name without a directory",
				   bucket_printable(c->arena, name));
}

static int await_check_writable(struct bucket_command *c)
{
	int rc = bucket_command_require_writable(c);

	return rc != 0 ? rc : await_require_authority(c, true);
}

static void print_result(const struct bucket_command *c, const char *verb, const char *name,
			 uint64_t size)
{
	bucket_command_print(c, json_pack("{s:s, s:I}", "name", name, "size", (json_int_t)size),
			     "%s %s (%" PRIu64 " bytes)\n", verb, name, size);
}

/* Fills u->body, which is shorter than a part only at the end of the file. */
static int read_part(struct upload *u)
{
	size_t len = 0;
	ssize_t n = 1;

	while (len < u->part_size && n != 0) {
		n = read(u->fd, u->part + len, u->part_size - len);
		if (n < 0 && errno != EINTR)
			return fail_on_file(u->command, "read", u->path);
		len += n > 0 ? (size_t)n : 0;
	}
	sha256_of(u->part, len, u->sha256);
	u->body = (struct bucket_body){.bytes = {u->part, len}, .sha256 = u->sha256};
	u->total += len;
	return 0;
}

static int await_send_parts(struct upload *u, const char *id)
{
	struct bucket_command *c = u->command;
	const char **etags = arena_alloc(c->arena, BUCKET_PARTS_MAX * sizeof(*etags));
	struct bucket_object stored;
	unsigned count = 0;
	int rc = 0;

	while (rc == 0 && u->body.bytes.len > 0) {
		char *etag = arena_alloc(c->arena, BUCKET_ETAG_MAX);

		if (count == BUCKET_PARTS_MAX)
			return bucket_command_fail(
				c, BUCKET_EXIT_FAILED,
				"the input exceeds %d parts; save it in a file and upload "
				"that, so that the part size can be chosen from the file's "
				"size",
				BUCKET_PARTS_MAX);
		etags[count++] = etag;
		rc = await_bucket_multipart_put(c->bucket, u->key, id, count, &u->body, etag,
						&c->error);
		if (rc == 0)
			rc = read_part(u);
	}
	if (rc != 0)
		return rc;
	rc = await_bucket_multipart_complete(c->bucket, u->key, id, etags, count, NULL,
					     &c->error);
	/* If the response was lost, the retry finds that the upload no longer exists. */
	if (rc == ERR_CONFLICT && strcmp(c->error.code, "NoSuchUpload") == 0 &&
	    await_bucket_head(c->bucket, u->key, &stored, NULL) == 0 && stored.size == u->total)
		return 0;
	return rc;
}

static int await_send_file(struct upload *u)
{
	struct bucket_command *c = u->command;
	char id[BUCKET_UPLOAD_ID_MAX];
	int rc = read_part(u);

	if (rc != 0)
		return rc;
	if (u->total < u->part_size)
		return await_bucket_put(c->bucket, u->key, &u->body, NULL, &c->error);
	rc = await_bucket_multipart_create(c->bucket, u->key, id, &c->error);
	if (rc != 0)
		return rc;
	rc = await_send_parts(u, id);
	if (rc != 0 && await_bucket_multipart_abort(c->bucket, u->key, id, NULL) < 0)
		bucket_command_fail(c, rc, "the incomplete upload remains in the bucket");
	return rc;
}

int await_backup_put(struct bucket_command *c)
{
	struct upload u = {.command = c, .path = c->options->word[1], .part_size = PART_MIN};
	struct stat st;
	int rc = parse_name(c, c->options->word[2], &u.key);

	if (rc == 0)
		rc = await_check_writable(c);
	if (rc != 0)
		return rc;
	u.fd = strcmp(u.path, "-") == 0 ? dup(STDIN_FILENO)
					: open(u.path, O_RDONLY | O_CLOEXEC);
	if (u.fd < 0)
		return fail_on_file(c, "read", u.path);
	if (fstat(u.fd, &st) == 0)
		u.part_size *= 1 + (size_t)st.st_size / (PART_MIN * BUCKET_PARTS_MAX);
	u.part = xmalloc(u.part_size);
	rc = await_send_file(&u);
	free(u.part);
	close(u.fd);
	if (rc == 0 && c->options->record)
		rc = await_db_exec(
			c->db,
			DB_WRITE("SELECT backup_record(true, $1 LIKE '%.age', now())", u.key));
	if (rc == 0)
		print_result(c, "stored", c->options->word[2], u.total);
	return rc;
}

static int await_find(struct bucket_command *c, const char *name, struct bucket_object *out)
{
	struct bucket_page page;
	const char *key;
	int rc = parse_name(c, name, &key);

	if (rc == 0)
		rc = await_bucket_head(c->bucket, key, out, &c->error);
	out->key = key;
	if (rc != ERR_NOT_FOUND)
		return rc;
	/* Unlike HEAD, a listing reports a missing bucket. */
	rc = await_bucket_list(c->bucket, c->arena, key, NULL, &page, &c->error);
	if (rc < 0)
		return rc;
	return bucket_command_fail(c, BUCKET_EXIT_FINDINGS,
				   "there is no file %s; `bucket list` shows the files", name);
}

static int await_download(struct bucket_command *c, const struct bucket_object *o, int fd)
{
	char *buffer = arena_alloc(c->arena, READ_BYTES);
	struct bucket_reader *reader;
	int64_t n;
	int rc = 0;

	if (o->size == 0)
		return 0;
	reader = bucket_reader_start(c->bucket, o->key, o->size, 0, o->size);
	while (rc == 0 && (n = await_bucket_read(reader, buffer, READ_BYTES)) != 0) {
		if (n < 0) {
			c->error = *bucket_reader_error(reader);
			rc = (int)n;
		} else if (file_write(fd, buffer, (size_t)n) < 0) {
			rc = fail_on_file(c, "write", c->options->word[2]);
		}
	}
	bucket_reader_end(reader);
	return rc;
}

/* A regular file appears only when it is complete, with mode 0600: backups contain secrets. */
static int await_save(struct bucket_command *c, const struct bucket_object *o, const char *path)
{
	struct new_file file;
	struct stat st;
	int rc, fd;

	if (lstat(path, &st) == 0 && !S_ISREG(st.st_mode)) {
		if ((fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC)) < 0)
			return fail_on_file(c, "write", path);
		rc = await_download(c, o, fd);
		close(fd);
		return rc;
	}
	if ((errno = -file_begin(&file, path)) != 0)
		return fail_on_file(c, "write", path);
	if ((rc = await_download(c, o, file.fd)) != 0) {
		file_discard(&file);
		return rc;
	}
	if ((errno = -file_commit(&file, FILE_REPLACE)) != 0)
		return fail_on_file(c, "write", path);
	print_result(c, "downloaded", c->options->word[1], o->size);
	return 0;
}

int await_backup_get(struct bucket_command *c)
{
	const char *path = c->options->word[2];
	struct bucket_object o;
	int rc = await_find(c, c->options->word[1], &o);

	if (rc != 0)
		return rc;
	return strcmp(path, "-") == 0 ? await_download(c, &o, STDOUT_FILENO)
				      : await_save(c, &o, path);
}

int await_backup_delete(struct bucket_command *c)
{
	struct bucket_object o;
	int rc = await_require_sole_use(c);

	if (rc == 0)
		rc = await_find(c, c->options->word[1], &o);
	if (rc == 0)
		rc = await_bucket_delete(c->bucket, o.key, &c->error);
	if (rc == 0)
		print_result(c, "deleted", c->options->word[1], o.size);
	return rc;
}

static void print_file(const struct bucket_command *c, struct arena *a,
		       const struct bucket_object *o, const char *separator)
{
	const char *name = bucket_printable(a, o->key + strlen(DIRECTORY));
	time_t modified = (time_t)o->modified;
	char when[32] = "";
	struct tm tm;
	json_t *json;

	if (modified != 0 && gmtime_r(&modified, &tm) != NULL)
		strftime(when, sizeof(when), "%Y-%m-%dT%H:%M:%SZ", &tm);
	if (!c->options->json) {
		printf("%s\t%" PRIu64 "\t%s\n", name, o->size, when);
		return;
	}
	json = json_pack("{s:s, s:I, s:s?}", "name", name, "size", (json_int_t)o->size,
			 "modified", *when ? when : NULL);
	fputs(separator, stdout);
	json_dumpf(json, stdout, JSON_COMPACT);
	json_decref(json);
}

int await_backup_list(struct bucket_command *c)
{
	struct bucket_listing listing = {.prefix = DIRECTORY};
	size_t files = 0;
	int rc;

	while ((rc = await_next_page(c, &listing)) > 0)
		for (size_t i = 0; i < listing.page.count; i++)
			if (strlen(listing.page.objects[i].key) > strlen(DIRECTORY))
				print_file(c, listing.arena, &listing.page.objects[i],
					   files++ == 0 ? "[" : ",");
	bucket_listing_end(&listing);
	if (rc == 0 && c->options->json)
		puts(files == 0 ? "[]" : "]");
	return rc;
}
