/* Writes, opens and deletes cache files. Files with other names are never touched. */
#include "storage/client/cache/cache_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "proto/async/page_cache.h"
#include "proto/base/crc32c.h"
#include "proto/base/file.h"

constexpr int ID_DIGITS = 16;
#define SUFFIX ".chunk"

/* If the path is too long, the result is empty, and every operation on it fails. */
static const char *path_of(const struct cache_dir *d, uint64_t id, char out[PATH_MAX])
{
	if (snprintf(out, PATH_MAX, "%s/%016" PRIx64 SUFFIX, d->path, id) >= PATH_MAX)
		out[0] = '\0';
	return out;
}

static void delete_file(const struct cache_dir *d, uint64_t id)
{
	char path[PATH_MAX];

	(void)unlink(path_of(d, id, path));
}

void cache_dir_trim(const struct cache_dir *d, uint64_t max_bytes)
{
	uint64_t id;

	while ((id = cache_index_evict(d->index, max_bytes)) != 0)
		delete_file(d, id);
}

/* Enforces the size limit. If the file system is nearly full, the cache shrinks by an eighth.
 */
static int make_space(const struct cache_dir *d)
{
	struct statvfs fs;

	cache_dir_trim(d, d->size);
	if (statvfs(d->path, &fs) < 0)
		return -errno;
	if (fs.f_bavail >= fs.f_blocks / 100 * CACHE_FREE_PERCENT)
		return 0;
	cache_dir_trim(d, cache_index_bytes(d->index) / 8 * 7);
	return ERR_FULL;
}

static void compute_checksums(uint32_t *crc, const struct iovec *parts, int count)
{
	for (const struct iovec *p = parts; p < parts + count; p++)
		for (size_t at = 0; at < p->iov_len; at += WIRE_BLOCK)
			*crc++ = crc32c_add(0, (const char *)p->iov_base + at,
					    MIN(WIRE_BLOCK, p->iov_len - at));
}

static int write_entry(const struct cache_dir *d, struct cache_entry *entry,
		       const struct iovec *parts, int count)
{
	char path[PATH_MAX];
	int fd, rc = make_space(d);

	if (rc == -ENOENT)
		rc = mkdir(d->path, 0700) == 0 || errno == EEXIST ? make_space(d) : -errno;
	if (rc < 0)
		return rc;
	fd = open(path_of(d, entry->id, path), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	compute_checksums(entry->crc, parts, count);
	for (int i = 0; i < count && rc == 0; i++)
		rc = file_write(fd, parts[i].iov_base, parts[i].iov_len);
	if (rc < 0)
		close(fd);
	/* An entry that was evicted meanwhile still serves the readers that wait for it. */
	if (rc < 0 || !cache_index_commit(d->index, entry))
		delete_file(d, entry->id);
	return rc < 0 ? rc : fd;
}

int cache_dir_write(const struct cache_dir *d, struct cache_entry *entry,
		    const struct iovec *parts, int count, char why[CACHE_WHY_MAX])
{
	int fd = write_entry(d, entry, parts, count);
	const char *error;
	struct statvfs fs;

	if (fd >= 0)
		return fd;
	error = fd == ERR_FULL ? "its file system is nearly full" : err_text(fd);
	if (statvfs(d->path, &fs) < 0)
		snprintf(why, CACHE_WHY_MAX, "%s", error);
	else
		snprintf(why, CACHE_WHY_MAX, "%s; %" PRIu64 " of %" PRIu64 " MiB are free",
			 error, (uint64_t)fs.f_bavail * fs.f_frsize >> 20,
			 (uint64_t)fs.f_blocks * fs.f_frsize >> 20);
	return fd;
}

int cache_dir_open(const struct cache_dir *d, const struct cache_entry *entry)
{
	char path[PATH_MAX];
	int fd = open(path_of(d, entry->id, path), O_RDONLY | O_NOFOLLOW | O_CLOEXEC);

	if (fd < 0)
		return -errno;
	if (page_cache_fetch(fd, 0, entry->chunk.len))
		return fd;
	close(fd);
	return ERR_CORRUPT;
}

void cache_dir_sweep(const struct cache_dir *d, int64_t now_ms)
{
	const struct dirent *e;
	DIR *dir;

	cache_index_expire(d->index, now_ms - d->ttl_ms);
	if (make_space(d) == -ENOENT || (dir = opendir(d->path)) == NULL)
		return;
	while ((e = readdir(dir)) != NULL) {
		uint64_t id = strtoull(e->d_name, NULL, 16);

		if (strspn(e->d_name, "0123456789abcdef") == ID_DIGITS &&
		    strcmp(e->d_name + ID_DIGITS, SUFFIX) == 0 &&
		    !cache_index_has(d->index, id))
			delete_file(d, id);
	}
	closedir(dir);
}
