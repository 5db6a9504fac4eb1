/* Changes files durably: data is synced before it gets its name, and the directory after. */
#include "proto/base/file.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* Some network file systems cannot sync a directory, and report EINVAL. */
static int sync_path(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	int rc = fd < 0 || (fsync(fd) < 0 && errno != EINVAL) ? -errno : 0;

	if (fd >= 0)
		close(fd);
	return rc;
}

static int sync_parent(const char *path)
{
	char *copy = xstrdup(path);
	int rc = sync_path(dirname(copy));

	free(copy);
	return rc;
}

int file_sync(const char *path)
{
	int rc = sync_path(path);

	return rc < 0 ? rc : sync_parent(path);
}

int file_rename(const char *from, const char *to)
{
	return rename(from, to) < 0 ? -errno : sync_parent(to);
}

int file_delete(const char *path)
{
	if (unlink(path) < 0)
		return errno == ENOENT ? 0 : -errno;
	return sync_parent(path);
}

int file_write(int fd, const void *data, size_t len)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = write(fd, (const char *)data + done, len - done);

		if (n < 0 && errno != EINTR)
			return -errno;
		if (n > 0)
			done += (size_t)n;
	}
	return 0;
}

int file_begin(struct new_file *f, const char *path)
{
	int rc;

	*f = (struct new_file){path, xasprintf("%s" FILE_TEMPORARY "XXXXXX", path), -1};
	if ((f->fd = mkostemp(f->temporary, O_CLOEXEC)) >= 0)
		return 0;
	rc = -errno;
	free(f->temporary);
	return rc;
}

void file_discard(struct new_file *f)
{
	unlink(f->temporary);
	close(f->fd);
	free(f->temporary);
}

int file_commit(struct new_file *f, enum file_mode mode)
{
	struct stat old;
	int rc = 0;

	if (mode == FILE_KEEP_OWNER && geteuid() == 0 && stat(f->path, &old) == 0)
		rc = fchown(f->fd, old.st_uid, old.st_gid);
	if (rc == 0 && (rc = fsync(f->fd)) == 0)
		rc = (mode == FILE_IF_MISSING ? link : rename)(f->temporary, f->path);
	if (rc < 0)
		rc = mode == FILE_IF_MISSING && errno == EEXIST ? 0 : -errno;
	file_discard(f);
	return rc < 0 ? rc : sync_parent(f->path);
}

static bool is_unchanged(const char *path, const void *data, size_t len)
{
	int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	char *old = xmalloc(len + 1);
	struct stat st;
	bool same = fd >= 0 && fstat(fd, &st) == 0 && st.st_mode == (S_IFREG | 0600) &&
		    read(fd, old, len + 1) == (ssize_t)len && memcmp(old, data, len) == 0;

	if (fd >= 0)
		close(fd);
	free(old);
	return same;
}

int file_replace(const char *path, const void *data, size_t len, enum file_mode mode)
{
	struct new_file f;
	int rc;

	if (mode != FILE_IF_MISSING && is_unchanged(path, data, len))
		return file_sync(path); /* its writer may have been interrupted */
	if ((rc = file_begin(&f, path)) < 0)
		return rc;
	if ((rc = file_write(f.fd, data, len)) == 0)
		return file_commit(&f, mode);
	file_discard(&f);
	return rc;
}
