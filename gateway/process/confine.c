/* Chooses the directories of a gateway. A rule refers to a directory, not to its path. */
#include "gateway/process/confine.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "proto/settings/confine.h"
#include "proto/settings/settings.h"

static const char *cache;

/*
 * A gateway can recreate a deleted cache directory only if it may write to the parent. That
 * could also contain replicas, unless it is a directory for caches, as on a host.
 */
static const char *choose_cache_root(const char *dir)
{
	static char copy[PATH_MAX];
	const char *parent, *name;

	snprintf(copy, sizeof(copy), "%s", dir);
	parent = dirname(copy);
	name = strrchr(parent, '/');
	return name != NULL && strcmp(name, "/cache") == 0 ? parent : dir;
}

void gateway_confine_parent(void)
{
	const struct settings *s = settings();

	(void)mkdir(s->gateway_cache_dir, 0700); /* the cache reports an unusable directory */
	cache = choose_cache_root(s->gateway_cache_dir);
	confine_process(&(struct confinement){
		cache, {s->cluster_key_file, s->pidfile, s->gateway_handover}});
}

void gateway_confine_worker(void)
{
	confine_process(&(struct confinement){cache, {settings()->cluster_key_file}});
}
