/*
 * grype reports nothing when its database lacks a distribution or a release. `grype db search`
 * resolves a distribution as the matcher does, and fails in that case. Each run of grype reads
 * the whole database, so the results are kept until the database changes.
 */
#include "deploy/scanner/scan/distro.h"

#include <string.h>

#include "deploy/scanner/database.h"
#include "deploy/scanner/tool_output.h"

constexpr int RESULTS_MAX = 1000;
constexpr int RELEASE_TEXT_MAX = 100;

static json_t *results; /* true or false, by the database's build time and grype's argument */

/* `release` is a version or a codename. If it is empty, any release counts. */
static int search_release(struct job *job, const char *name, const char *release, bool *found)
{
	const char *argument = arena_printf(job->arena, "--distro=%s%s%s", name,
					    *release != '\0' ? "@" : "", release);
	const char *key = arena_printf(job->arena, "%s %s", database_built_at(), argument);
	struct tool_result grype;

	*found = json_is_true(json_object_get(results, key));
	if (json_object_get(results, key) != NULL || strlen(release) > RELEASE_TEXT_MAX)
		return 0;
	if (job_run_tool(job, TOOL_GRYPE,
			 TOOL_ARGS("db", "search", argument, "--pkg=packhouse-probe"),
			 &grype) < 0)
		return -ECANCELED;
	*found = grype.status == 0;
	if (!*found && strstr(grype.message, "OS not present") == NULL &&
	    strstr(grype.message, "invalid distro") == NULL)
		return job_fail_grype(job, &grype);
	if (results == NULL || json_object_size(results) == RESULTS_MAX) {
		json_decref(results);
		results = json_object();
	}
	json_object_set_new(results, key, json_boolean(*found));
	return 0;
}

/* The search accepts only MAJOR.MINOR, and the matcher ignores the rest. */
static const char *short_version(struct arena *a, const char *version)
{
	size_t len;

	version += *version == 'v';
	len = strcspn(version, ".");
	if (version[len] == '.')
		len += 1 + strcspn(version + len + 1, ".");
	return arena_memdup(a, version, len);
}

int distro_is_covered(struct job *job, const json_t *distro, const json_t *matched_as,
		      bool *covered)
{
	const char *name = text_member(matched_as, "name");
	const char *version = short_version(job->arena, text_member(matched_as, "version"));
	const char *codename = text_member(distro, "versionCodename");

	*covered = *name != '\0';
	/* The matcher requires both the codename and the version, but a search takes one. */
	if (*covered && *codename != '\0' && search_release(job, name, codename, covered) < 0)
		return -ECANCELED;
	return *covered ? search_release(job, name, version, covered) : 0;
}
