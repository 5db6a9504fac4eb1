/*
 * The reserve applies if `postgres`, next to storage.dir, is on the daemon's file system. On a
 * host, that is the database's directory. Compose creates a file of that name.
 */
#include "storage/daemon/threads/database_reserve.h"

#include <libgen.h>
#include <limits.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include "proto/settings/settings.h"
#include "storage/chunkstore/chunkstore.h"

constexpr uint64_t RESERVE_MIN = 2ULL << 30; /* twice max_wal_size */
constexpr uint64_t RESERVE_MAX = 10ULL << 30;

uint64_t database_reserve_size(uint64_t size)
{
	/* An eighth is less than the chunk cache leaves free, so the cache stops first. */
	return MIN(size / 8, MIN(MAX(size / 20, RESERVE_MIN), RESERVE_MAX));
}

void database_reserve_update(struct chunkstore *store)
{
	const char *dir = settings()->storage_dir;
	char copy[PATH_MAX], path[PATH_MAX];
	struct stat own, database;
	struct statvfs fs;
	uint64_t size = 0;

	if (settings_given("storage.floor") || settings()->storage_capacity != 0)
		return;
	snprintf(copy, sizeof(copy), "%s", dir);
	snprintf(path, sizeof(path), "%s/postgres", dirname(copy));
	if (stat(path, &database) == 0 && stat(dir, &own) == 0 &&
	    own.st_dev == database.st_dev && statvfs(dir, &fs) == 0)
		size = (uint64_t)fs.f_blocks * fs.f_frsize;
	chunkstore_reserve(store, database_reserve_size(size));
}
