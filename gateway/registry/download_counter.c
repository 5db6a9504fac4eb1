/*
 * Two tables that are swapped:
 *
 *   add ──▶ open ──a second, or half full──▶ batch ──appended──▶ empty
 *                                              └──failed──▶ once more, a second later
 */
#include "gateway/registry/download_counter.h"

#include <stdlib.h>
#include <sys/random.h>
#include <time.h>

#include "gateway/registry/download_table.h"
#include "metadb/retention/sites.h"
#include "proto/async/task.h"
#include "proto/base/err.h"
#include "proto/base/log.h"
#include "proto/base/metrics.h"
#include "proto/settings/settings.h"

constexpr int GATHER_MS = 1000;
constexpr int REPORT_MS = 5000;

struct download_counter {
	struct loop *loop;
	struct metadb *db;
	struct timer timer;
	struct task *task; /* appending */
	struct download_table *open;
	struct download_table *batch;
	int64_t source; /* random: identifies this worker's batches */
	int64_t number; /* of the batch */
	bool waits;	/* the last try failed: logged once */
	bool full;	/* likewise */
	bool closing;

	const char *reporter;	 /* NULL: no reports, or the last one has been sent */
	int64_t swapped_ms;	 /* `open` has only the pulls since then */
	int64_t report_due_ms;	 /* compared with swapped_ms */
	int64_t server_ahead_ms; /* the server's clock minus clock_now_ms(); 0: unknown */
	bool lost;		 /* counts were dropped, and that is not reported yet */
	bool exiting;
};

static bool any(const struct download_table *t)
{
	return download_table_pulls(t) > 0;
}

static void lose(int64_t pulls, const char *why)
{
	metric_add(M_DOWNLOADS_LOST, pulls);
	log_warn("dropping download counts", "pulls=%lld why=\"%s\"", (long long)pulls, why);
}

static int await_append(struct download_counter *c)
{
	const struct download_count *count;
	size_t counts = download_table_entries(c->batch, &count);
	int rc = await_downloads_append(c->db, c->source, c->number, count, counts);

	if (rc >= 0)
		download_table_empty(c->batch);
	return rc;
}

static bool report_due(const struct download_counter *c)
{
	return c->reporter != NULL && (c->exiting || c->swapped_ms >= c->report_due_ms);
}

/* Requires that the batch is stored. */
static int await_report(struct download_counter *c)
{
	const struct pulls_report report = {
		.source = c->source,
		.name = c->reporter,
		.site = settings()->site_name,
		.until_ms = c->server_ahead_ms != 0 ? c->swapped_ms + c->server_ahead_ms : 0,
		.lost = c->lost,
		.exiting = c->exiting && !any(c->open)};
	int64_t server_ms = 0;
	int rc;

	c->lost = false;
	rc = await_pulls_report(c->db, &report, &server_ms);
	if (rc == 0 && server_ms != 0)
		c->server_ahead_ms = server_ms - clock_now_ms();
	else
		c->lost |= report.lost;
	if (rc < 0)
		return rc;
	c->report_due_ms = c->swapped_ms + REPORT_MS;
	if (report.exiting)
		c->reporter = NULL;
	return 0;
}

static void TASK_ENTRY append_main(void *arg)
{
	struct download_counter *c = arg;
	int rc = any(c->batch) ? await_append(c) : 0;

	if (rc >= 0 && report_due(c))
		rc = await_report(c);
	if (rc < 0 && rc != -ECANCELED && !c->waits)
		log_warn("cannot write download counts to the database; will retry",
			 "err=\"%s\"", err_text(rc));
	if (rc >= 0 && c->waits)
		log_info("writing download counts to the database again", NULL);
	c->waits = rc < 0;
	c->full = c->full && rc < 0;
	c->task = NULL;
	if (!c->closing && (any(c->batch) || any(c->open) || c->reporter != NULL) &&
	    !timer_running(&c->timer))
		timer_start(&c->timer, GATHER_MS);
}

static void append(struct download_counter *c)
{
	struct download_table *gathered = c->open;

	if (c->task != NULL)
		return; /* it starts the timer when it ends */
	if (!any(c->batch)) {
		c->swapped_ms = clock_now_ms();
		c->open = c->batch;
		c->batch = gathered;
		c->number += any(gathered);
	}
	if (any(c->batch) || report_due(c))
		c->task = task_spawn(c->loop, "downloads", NULL, append_main, c);
	if (c->task == NULL && (any(c->batch) || c->reporter != NULL))
		timer_start(&c->timer, GATHER_MS);
}

static void on_gathered(void *arg)
{
	append(arg);
}

void download_counter_add(struct download_counter *c, const struct manifest_info *m,
			  const char *tag, bool got)
{
	const struct download_count *count;

	if (!download_table_add(c->open, m->package_id, m->id, tag, got, time(NULL))) {
		if (c->full)
			metric_inc(M_DOWNLOADS_LOST);
		else
			lose(1, "too many counts are waiting for the database");
		c->full = c->lost = true;
	}
	if (c->task != NULL)
		return;
	if (!c->waits && download_table_entries(c->open, &count) == DOWNLOAD_ENTRIES / 2)
		append(c);
	else if (!timer_running(&c->timer))
		timer_start(&c->timer, GATHER_MS);
}

bool download_counter_drained(struct download_counter *c)
{
	c->exiting = true;
	append(c);
	return c->task == NULL && !any(c->batch) && !any(c->open) && c->reporter == NULL;
}

struct download_counter *download_counter_new(struct loop *l, struct metadb *db,
					      const char *reporter)
{
	struct download_counter *c = xcalloc(1, sizeof(*c));

	c->loop = l;
	c->db = db;
	c->reporter = reporter;
	c->open = download_table_new();
	c->batch = download_table_new();
	if (getrandom(&c->source, sizeof(c->source), 0) != sizeof(c->source))
		fatal("cannot get random bytes: %s", err_text(-errno));
	timer_init(&c->timer, l, on_gathered, c);
	if (reporter != NULL)
		timer_start(&c->timer, 1);
	return c;
}

void download_counter_free(struct download_counter *c)
{
	int64_t left;

	if (c == NULL)
		return;
	c->closing = true;
	timer_fini(&c->timer);
	if (c->task != NULL)
		task_cancel(c->task);
	while (c->task != NULL)
		loop_turn(c->loop, 10);
	left = download_table_pulls(c->open) + download_table_pulls(c->batch);
	if (left > 0)
		lose(left, "the database is unavailable at shutdown");
	download_table_free(c->open);
	download_table_free(c->batch);
	free(c);
}
