/* Stores the state of this keeper's jobs and the settings of storage daemons for the API. */
#include <limits.h>
#include <unistd.h>

#include "metadb/keeper/jobs/job.h"
#include "metadb/problems/operations.h"
#include "proto/json/json_arena.h"

constexpr int STARTUP_MS = 6000;

int await_reports_job(struct job *job)
{
	struct keeper *k = job->keeper;
	char host[HOST_NAME_MAX + 1] = "";
	json_t *nodes = NULL;
	struct arena *a;
	int rc;

	if (!k->reachable || clock_now_ms() - k->hears_since_ms < STARTUP_MS)
		job->delay_ms = 2000;
	if (!k->reachable)
		return 0;
	a = arena_new();
	(void)gethostname(host, HOST_NAME_MAX);
	rc = await_keeper_report(
		k->db, a, k->lease.endpoint,
		arena_printf(a, "%s on %s", node_registry_address(k->registry), host),
		arena_own_json(a, jobs_describe(k->jobs)), &nodes);
	for (size_t i = 0; rc >= 0 && i < json_array_size(nodes); i++) {
		int64_t incarnation = row_int(json_array_get(nodes, i), "incarnation");
		const char *text = node_registry_settings(k->registry, (uint64_t)incarnation);

		if (text != NULL)
			rc = await_settings_report(k->db, incarnation, arena_strdup(a, text));
	}
	arena_free(a);
	return rc < 0 ? rc : 0;
}
