/*
 * A disk is failing if its probes or commits keep failing, if a sync has failed, or if it has
 * finished no work for storage.disk_timeout. That time is counted in ticks of a timer, so that
 * a pause of the whole process does not count.
 */
#include "storage/daemon/disk_health.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "proto/base/log.h"
#include "proto/settings/settings.h"
#include "storage/daemon/restart.h"

constexpr int TICKS = 6; /* per storage.disk_timeout */
constexpr int FAILURES_MAX = 3;
constexpr int REOPEN_MAX_MS = 3600000; /* longer than the default keeper.out_after */

/* Returns the fault, or NULL. *cause is its error code, or 0. */
static const char *find_fault(struct disk_health *h, int *cause)
{
	struct committer_progress commits = committer_progress(h->committer);
	bool probes_fail = h->report.failed_probes >= FAILURES_MAX;

	h->unwritable = h->stalled >= TICKS || probes_fail;
	h->unreadable = h->stalled >= TICKS || (probes_fail && h->report.probe.read < 0);
	*cause = 0;
	if (h->stalled >= TICKS)
		return "does not respond";
	if (probes_fail) {
		*cause = h->report.probe.read ?: h->report.probe.write;
		return h->unreadable ? "cannot be read" : "cannot be written";
	}
	if (chunkstore_poisoned(h->store))
		return "has failed a sync";
	/* Only another commit can end this state, so the daemon keeps accepting them. */
	*cause = commits.error;
	return commits.failures >= FAILURES_MAX && h->idle < TICKS ? "cannot be written" : NULL;
}

static void judge(struct disk_health *h)
{
	char error[sizeof(h->error)] = "";
	int cause;
	const char *fault = find_fault(h, &cause);

	if (fault != NULL)
		snprintf(error, sizeof(error), "%s %s%s%s", h->path, fault,
			 cause < 0 ? ": " : "", cause < 0 ? err_text(cause) : "");
	if (strcmp(error, h->error) == 0)
		return;
	if (fault != NULL)
		log_error("the disk is failing", "err=\"%s\"", error);
	else
		log_info("the disk works again", NULL);
	memcpy(h->error, error, sizeof(error));
}

static void on_tick(void *arg)
{
	struct disk_health *h = arg;
	struct committer_progress commits = committer_progress(h->committer);
	bool idle = commits.groups == h->groups;

	h->idle = idle ? h->idle + 1 : 0;
	h->stalled = idle && (commits.busy || !h->reported) ? h->stalled + 1 : 0;
	h->groups = commits.groups;
	h->reported = false;
	judge(h);
	timer_start(&h->timer, settings()->storage_disk_timeout / TICKS);
}

/* The delay doubles with each restart, so that a disk that keeps failing stays down. */
bool disk_health_update(struct disk_health *h, const struct disk_report *report)
{
	int64_t delay_ms = settings()->storage_disk_timeout / 3 << restart_count();
	bool has_fault = chunkstore_fault(h->store) != CHUNKSTORE_NO_FAULT;

	h->report = *report;
	h->reported = true;
	judge(h);
	if (!has_fault)
		restart_note_healthy();
	if (!has_fault || report->failed_probes > 0 || h->stalled >= TICKS)
		h->reopen_ms = 0;
	else if (h->reopen_ms == 0)
		h->reopen_ms = clock_now_ms() + MIN(delay_ms, REOPEN_MAX_MS);
	return h->reopen_ms != 0 && clock_now_ms() >= h->reopen_ms;
}

void disk_health_start(struct disk_health *h, struct loop *l, const char *path,
		       struct chunkstore *store, struct committer *committer)
{
	snprintf(h->path, sizeof(h->path), "%s", path);
	h->store = store;
	h->committer = committer;
	timer_init(&h->timer, l, on_tick, h);
	on_tick(h);
}

void disk_health_stop(struct disk_health *h)
{
	timer_fini(&h->timer);
}
