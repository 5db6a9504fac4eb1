/*
 * Tracks and persists the newest cluster map epoch that this daemon has seen. The committer
 * thread saves one epoch at a time, and LIST requests wait for it (fence.h).
 */
#include <stddef.h>

#include "proto/base/log.h"
#include "proto/model/cluster.h"
#include "storage/chunkstore/state_files.h"
#include "storage/daemon/server.h"

static void run_save(struct commit *c, struct chunkstore *store)
{
	struct epoch_save *save =
		(struct epoch_save *)((char *)c - offsetof(struct epoch_save, commit));

	save->rc = map_epoch_save(store, save->epoch);
}

static void on_saved(struct commit *c)
{
	struct epoch_save *save =
		(struct epoch_save *)((char *)c - offsetof(struct epoch_save, commit));
	struct server *s = save->server;

	save->server = NULL;
	if (save->rc < 0)
		log_error("cannot save the cluster map epoch; keepers cannot list this disk's "
			  "chunks until it is saved",
			  "epoch=%lld err=\"%s\"", (long long)save->epoch, err_text(save->rc));
	else if (s->epoch > save->epoch)
		server_save_epoch(s);
	fence_stored(&s->fence, save->epoch, save->rc);
}

void server_save_epoch(struct server *s)
{
	if (s->epoch_save.server != NULL || s->epoch <= s->fence.stored || s->draining)
		return;
	s->epoch_save.server = s;
	s->epoch_save.epoch = s->epoch;
	s->epoch_save.commit = (struct commit){.run = run_save, .done = on_saved};
	committer_submit(s->committer, &s->epoch_save.commit);
}

void server_note_epoch(struct server *s, int64_t epoch)
{
	if (epoch <= s->epoch || epoch > MAP_EPOCH_MAX)
		return;
	log_info("cluster map epoch advanced", "epoch=%lld was=%lld", (long long)epoch,
		 (long long)s->epoch);
	s->epoch = epoch;
	server_save_epoch(s);
}
