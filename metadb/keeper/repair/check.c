/*
 * The consistency check: compares everything and changes nothing.
 *
 * A few tasks compare the partitions as the keeper does, a group at a time. In a cluster that
 * is in use a row may be newer than the lists, and the third replica may still be on its way.
 * So what differs is compared again a few times before it counts as a finding.
 */
#include "metadb/keeper/repair/check.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "metadb/keeper/repair/inventory.h"
#include "proto/async/task.h"
#include "proto/settings/settings.h"

constexpr int TASKS = 4;
constexpr int TRIES = 4;
constexpr int AGAIN_MS = 1000;
constexpr int NODES_UP_MS = 10000;
constexpr int STALLED_MS = 60000;

struct check {
	struct check_run *run;
	uint16_t part[PARTITIONS]; /* to be looked at */
	size_t parts;
	size_t next;
	size_t group; /* so many are compared together */
	int rc;
	struct check_report report;
};

static void add(struct copy_figures *f, const struct comparison *c)
{
	f->copies += (int64_t)c->copies;
	f->missing += (int64_t)c->missing;
	f->lost += (int64_t)c->total.suspects;
	f->extra += (int64_t)c->total.extra;
	f->garbage += (int64_t)c->total.garbage;
}

/* Compares the partitions of `f`; those that differ, or could not be compared, stay in it for
 * another try. */
static int await_compare(struct check *k, struct inventory *f, bool last)
{
	struct arena *a = arena_new();
	size_t kept = 0;
	int rc = await_inventory(f, a, k->run->cluster, k->run->db);

	if (rc == ERR_NOT_ADOPTED) {
		k->report.copy.unknown += (int64_t)f->parts;
		f->parts = 0;
		rc = 0;
	}
	if (rc < 0)
		goto out;
	k->group = inventory_room(f);
	for (size_t i = 0; i < f->parts; i++) {
		struct comparison c;
		bool known = inventory_compare(f, i, k->run->cluster, &c) && c.all_known;

		if (known && (comparison_clean(&c) || last)) {
			add(&k->report.copy, &c);
			continue;
		}
		f->part[kept++] = f->part[i];
		rc = known ? rc : ERR_UNAVAILABLE;
	}
	f->parts = kept;
out:
	arena_free(a);
	return rc;
}

static int await_group(struct check *k, struct inventory *f)
{
	int rc = 0;

	for (int try = 1; f->parts > 0; try++) {
		rc = await_compare(k, f, try >= TRIES);
		if (rc == ERR_UNAVAILABLE && try < TRIES)
			rc = 0; /* a new map, a daemon that starts */
		if (rc < 0 || try >= TRIES)
			return rc;
		if (f->parts > 0)
			rc = await_sleep(AGAIN_MS);
		if (rc < 0)
			return rc;
	}
	return rc;
}

static int await_groups(void *arg, struct arena *, size_t)
{
	struct check *k = arg;

	while (k->rc == 0 && k->next < k->parts) {
		struct inventory f = {.checks = true};
		int rc;

		while (f.parts < k->group && k->next < k->parts)
			inventory_add(&f, k->part[k->next++], false);
		k->report.copy.partitions += (int64_t)f.parts;
		rc = await_group(k, &f);
		k->run->progress.remaining = (int64_t)(k->parts - k->next);
		if (rc < 0)
			k->rc = rc;
	}
	return k->rc;
}

static void describe_unreachable(struct check_run *run, size_t up, size_t count)
{
	const struct cluster_view *view = map_watch_view(run->cluster->map);
	char *text = run->unreachable;
	size_t size = sizeof(run->unreachable);

	/* deploy/host/lib/keys.sh parses this line, in older releases too. */
	snprintf(text, size, "%zu of %zu storage daemons answer", up, count);
	for (size_t i = 0; view != NULL && i < view->node_count; i++)
		if (!store_node_up(run->cluster->store, view->node[i].id))
			snprintf(text + strlen(text), size - strlen(text),
				 "; %s is unreachable%s", view->node[i].name,
				 view->node[i].counts ? "" : " (marked out or not admitted)");
}

/* All nodes must answer: otherwise missing replicas could not be told from unknown ones. */
static int await_nodes(struct check *k)
{
	int64_t deadline = clock_now_ms() + NODES_UP_MS;

	for (;;) {
		struct arena *a = arena_new();
		uint16_t *node;
		size_t count = cluster_nodes(k->run->cluster, a, &node);
		size_t up = cluster_nodes_up(k->run->cluster, a, &node);
		int rc;

		arena_free(a);
		if (count > 0 && up == count)
			return 0;
		if (clock_now_ms() > deadline) {
			describe_unreachable(k->run, up, count);
			return ERR_UNAVAILABLE;
		}
		rc = await_sleep(50);
		if (rc < 0)
			return rc;
	}
}

/*
 * After `adopt` the keeper rebuilds replicas and deletes chunks that the restored database does
 * not know. Waits for that while it makes progress, so that its work is not reported as
 * findings.
 */
static int await_catch_up(const struct check *k)
{
	int64_t progress_ms = clock_now_ms();
	int least = INT_MAX, left;

	while ((left = await_adoption_backlog(k->run->db)) > 0) {
		int64_t now = clock_now_ms();

		if (left < least) {
			least = left;
			progress_ms = now;
		}
		if (now - progress_ms > STALLED_MS)
			return 0;
		k->run->progress = (struct check_progress){"repairs", left};
		if (await_sleep(AGAIN_MS) < 0)
			return -ECANCELED;
	}
	return left;
}

static int await_check(struct check *k, struct arena *a)
{
	int rc = await_server_state(k->run->db, &k->report.server);

	if (rc == 0 && k->report.server.adopted) {
		k->run->progress.phase = "daemons";
		rc = await_nodes(k);
		if (rc == 0)
			rc = await_catch_up(k);
		if (rc == 0)
			rc = await_server_state(k->run->db, &k->report.server);
	}
	k->run->progress = (struct check_progress){"database", 0};
	if (rc == 0)
		rc = await_privileges_lacking(k->run->db, settings()->database_serving_role,
					      &k->report.privileges);
	if (rc == 0)
		rc = await_leftover_access(k->run->db, a, &k->report.leftovers);
	if (rc == 0)
		rc = k->report.rows = await_row_checks(k->run->db, k->report.row);
	if (rc < 0 || !k->report.server.adopted)
		return rc < 0 ? rc : 0; /* a server that is not adopted says nothing about
					   replicas */
	k->run->progress = (struct check_progress){"replicas", (int64_t)k->parts};
	return await_parallel(k->run->loop, "compare", TASKS, TASKS, await_groups, k);
}

/* All partitions, or so many at random. */
static void choose_parts(struct check *k, long sample)
{
	unsigned seed = (unsigned)clock_now_us();

	for (unsigned p = 0; p < PARTITIONS; p++)
		k->part[p] = (uint16_t)p;
	k->parts = sample > 0 && sample < PARTITIONS ? (size_t)sample : PARTITIONS;
	for (size_t i = 0; i < k->parts && k->parts < PARTITIONS; i++) {
		size_t other = i + (size_t)rand_r(&seed) % (PARTITIONS - i);
		uint16_t part = k->part[other];

		k->part[other] = k->part[i];
		k->part[i] = part;
	}
}

int await_check_run(struct check_run *run, json_t **result)
{
	struct check *k = xcalloc(1, sizeof(*k));
	struct arena *a = arena_new();
	int rc;

	k->run = run;
	k->group = INVENTORY_LEAST;
	choose_parts(k, run->sample);
	rc = await_check(k, a);
	if (rc == 0)
		*result = check_report_json(&k->report);
	arena_free(a);
	free(k);
	return rc;
}
