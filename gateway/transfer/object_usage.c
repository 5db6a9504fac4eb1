/*
 * Events wait in an array for the next statement. A direct-mapped table of recent events drops
 * repeats, so a popular blob costs one row lookup every few seconds. The generation is part of
 * an event's identity, so the first pull after an eviction is never dropped as a repeat.
 *
 * Events name blobs by digest, because a pull from the memory cache knows nothing else.
 */
#include "gateway/transfer/object_usage.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "gateway/transfer/object_read.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "storage/bucket/config.h"

constexpr int GATHER_MS = 1000;
constexpr int REPEAT_MS = 5000;
constexpr int PRECISION_MS = 3600000; /* of used_at, unless bucket.evict_after needs more */
constexpr int EVENTS_MAX = 4096;
constexpr int RECENT_SLOTS = 8192;

struct object_usage {
	struct loop *loop;
	struct metadb *db;
	struct timer timer;
	struct task *task; /* runs the statement */
	bool failing;	   /* the last statement failed, which was logged */
	int64_t precision_ms;
	size_t count;
	struct object_report pending[EVENTS_MAX];
	struct recent_event {
		uint64_t hash;
		int64_t until_ms;
	} recent[RECENT_SLOTS];
};

static void TASK_ENTRY report_main(void *arg)
{
	struct object_usage *u = arg;
	size_t count = u->count;
	/* A blob that is always redirected gains nothing from the disks. */
	int64_t warm_max = bucket_redirect() == BUCKET_REDIRECT_ALL
				   ? (int64_t)OBJECT_VERIFIED_MAX
				   : INT64_MAX;
	int rc = await_objects_report(u->db, u->pending, count, u->precision_ms, warm_max);

	if (rc < 0 && rc != -ECANCELED && !u->failing)
		log_warn("cannot write the access times of blobs to the database", "err=\"%s\"",
			 err_text(rc));
	if (rc < 0)
		memset(u->recent, 0, sizeof(u->recent));
	u->failing = rc < 0;
	u->count -= count;
	memmove(u->pending, u->pending + count, u->count * sizeof(*u->pending));
	u->task = NULL;
}

static void on_gathered(void *arg)
{
	struct object_usage *u = arg;

	if (u->count == 0)
		return;
	if (u->task == NULL)
		u->task = task_spawn(u->loop, "object-usage", NULL, report_main, u);
	timer_start(&u->timer, GATHER_MS);
}

void object_usage_add(struct object_usage *u, const struct blob_info *blob,
		      enum object_event event)
{
	struct recent_event *recent;
	uint64_t hash;
	int64_t now;

	if (u == NULL || u->count == EVENTS_MAX)
		return;
	memcpy(&hash, blob->digest.bytes, sizeof(hash));
	hash += (uint64_t)blob->gen << 2 | event;
	recent = &u->recent[hash % RECENT_SLOTS];
	now = clock_now_ms();
	if (recent->hash == hash && now < recent->until_ms)
		return;
	*recent = (struct recent_event){hash, now + MIN(REPEAT_MS, u->precision_ms)};
	u->pending[u->count++] = (struct object_report){blob->digest, event};
	if (!timer_running(&u->timer))
		timer_start(&u->timer, GATHER_MS);
}

struct object_usage *object_usage_new(struct loop *l, struct metadb *db)
{
	int64_t evict_after = settings()->bucket_evict_after;
	struct object_usage *u;

	if (bucket_mode() == BUCKET_NONE || *settings()->site_name != '\0')
		return NULL;
	u = xcalloc(1, sizeof(*u));
	u->loop = l;
	u->db = db;
	u->precision_ms = evict_after > 0 ? MIN(evict_after / 4, PRECISION_MS) : PRECISION_MS;
	timer_init(&u->timer, l, on_gathered, u);
	return u;
}

void object_usage_free(struct object_usage *u)
{
	if (u == NULL)
		return;
	timer_fini(&u->timer);
	if (u->task != NULL)
		task_cancel(u->task);
	while (u->task != NULL)
		loop_turn(u->loop, 10);
	free(u);
}
