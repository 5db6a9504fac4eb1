/* Combines the rows of problem_list(), a test write and the catalog. */
#include "metadb/problems/list.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/primary.h"
#include "metadb/core/query.h"
#include "metadb/core/standby.h"
#include "metadb/problems/detail.h"
#include "metadb/problems/events.h"
#include "metadb/problems/remedy.h"
#include "proto/async/task.h"
#include "proto/base/log.h"
#include "proto/problems/problems.h"
#include "proto/settings/deployment.h"
#include "proto/settings/settings.h"

constexpr int DETAILS_MAX = 10; /* as in problem_list() */

/* Each level includes the ones before it. */
enum depth { READ_ONLY, WITH_TEST_WRITE, WITH_PROCESSES };

static const char *const severities[] = {"critical", "warning", "info"};

static bool in_gateway(void)
{
	return strcmp(log_proc(), "metadb") != 0;
}

/* A dismissed problem becomes a hint, so that clients of all releases ignore it. */
static void apply_dismissal(json_t *entry, const json_t *dismissed)
{
	json_t *objects = problem_objects(entry), *object;
	bool all = dismissed != NULL;
	size_t i;

	json_array_foreach(objects, i, object)
		all &= json_object_get(dismissed, json_string_value(object)) != NULL;
	if (all)
		json_object_update_new(
			entry, json_pack("{ss sb}", "severity", "info", "dismissed", true));
	json_decref(objects);
}

static void describe(json_t *entry, const struct problem_kind *kind)
{
	json_t *codes = json_array(), *detail;
	size_t i;

	json_array_foreach(json_object_get(entry, "details"), i, detail)
		json_array_append_new(
			codes,
			problem_detail_parse(kind->code, json_string_value(detail) ?: ""));
	json_object_update_new(entry, json_pack("{s:s, s:s, s:s, s:s}", "code", kind->code,
						"severity", kind->severity, "summary",
						kind->summary, "remedy", kind->remedy));
	json_object_set_new(entry, "detail_codes", codes);
	remedy_adapt(entry, in_gateway());
}

static struct problem_kind kind_of(const char *code)
{
	for (enum problem p = 0; p < PROBLEM_COUNT; p++)
		if (strcmp(problem_catalog[p].code, code) == 0)
			return problem_catalog[p];
	return (struct problem_kind){code, "warning", "A newer release has found a problem",
				     "Finish the upgrade to see the remedy"};
}

static bool has(const json_t *found, enum problem p)
{
	return json_object_get(found, problem_catalog[p].code) != NULL;
}

/* Consumes `found`, which maps each code to its `count` and `details`. */
static json_t *list_json(json_t *found, const json_t *dismissed)
{
	bool stale = has(found, PROBLEM_DATABASE_UNAVAILABLE) ||
		     has(found, PROBLEM_DATABASE_WRITE_FAILED) ||
		     has(found, PROBLEM_DATABASE_FALLBACK) || has(found, PROBLEM_KEEPER_DOWN) ||
		     has(found, PROBLEM_GATEWAY_DOWN) ||
		     has(found, PROBLEM_BUCKET_STATE_UNKNOWN) ||
		     has(found, PROBLEM_UPGRADE_UNFINISHED);
	json_t *list = json_array(), *value;
	const char *code;

	json_object_foreach(found, code, value) {
		struct problem_kind kind = kind_of(code);

		describe(value, &kind);
		apply_dismissal(value, json_object_get(dismissed, code));
	}
	for (size_t i = 0; i < countof(severities); i++)
		json_object_foreach(found, code, value)
			if (strcmp(row_text(value, "severity"), severities[i]) == 0)
				json_array_append(list, value);
	json_decref(found);
	return json_pack("{s:b, s:o}", "stale", stale, "problems", list);
}

/* Each line of `text` becomes a detail. */
static void add(json_t *found, enum problem p, const char *prefix, const char *text)
{
	json_t *details = json_array();
	int count = 0;

	for (size_t len; *text != '\0'; text += len + strspn(text + len, "\n")) {
		len = strcspn(text, "\n");
		if (count++ < DETAILS_MAX)
			json_array_append_new(details,
					      json_sprintf("%s%.*s", prefix, (int)len, text));
	}
	json_object_set_new(found, problem_catalog[p].code,
			    json_pack("{s:i, s:o}", "count", count, "details", details));
}

/* This process may be unable to write its report. */
static void add_own_symptoms(json_t *found, struct arena *a)
{
	static const enum problem symptoms[] = {PROBLEM_PULLS_FAILING, PROBLEM_PUSHES_FAILING,
						PROBLEM_API_FAILING,
						PROBLEM_KEEPER_JOB_FAILING};
	const char *name = log_proc();

	for (size_t i = 0; i < countof(symptoms); i++) {
		const char *details = problem_details(symptoms[i]);

		if (details != NULL && !has(found, symptoms[i]))
			add(found, symptoms[i],
			    arena_printf(a, "%.*s: ", (int)strcspn(name, "/"), name), details);
	}
}

/* While nothing can be written, a missing heartbeat says nothing about its sender. */
static void discard_heartbeats(json_t *found, json_t *status)
{
	static const enum problem derived[] = {
		PROBLEM_KEEPER_DOWN,	       PROBLEM_GATEWAY_DOWN,
		PROBLEM_GATEWAY_SILENT,	       PROBLEM_DAEMON_UNREACHABLE,
		PROBLEM_DAEMON_NOT_MARKED_OUT, PROBLEM_SITE_SILENT,
		PROBLEM_SCANNER_SILENT};
	json_t *process;
	size_t i;

	for (i = 0; i < countof(derived); i++)
		json_object_del(found, problem_catalog[derived[i]].code);
	json_array_foreach(json_object_get(status, "processes"), i, process) {
		if (strcmp(row_text(process, "state"), "silent") == 0)
			json_object_set_new(process, "state", json_string("unknown"));
	}
}

/* Returns why the test write failed, or "". It neither waits for an outage nor for the caller's
 * turn. */
static const char *await_write_error(struct metadb *db, struct arena *a)
{
	struct task_caller before = *task_caller();
	int rc;

	*task_caller() = (struct task_caller){};
	rc = await_db_exec(db, DB_WRITE("SELECT write_test()"));
	*task_caller() = before;
	return rc == 0 ? "" : arena_strdup(a, metadb_error_text(db, rc));
}

/* Sets the columns `found`, `obstacle`, `dismissed`, `rebuild` and, if wanted and known,
 * `status`. */
static int await_query(struct metadb *db, struct arena *a, bool status, json_t **row)
{
	const struct settings *s = settings();
	bool site = *s->site_name != '\0'; /* which may read a replica of the bucket */

	return await_db_object(
		db, a,
		DB_READ("SELECT problem_list($1 * interval '1 ms', $2 * interval '1 ms', "
			"$3 * interval '1 ms', $4, $5) AS found, CASE WHEN $6 THEN "
			"registry_status($1 * interval '1 ms', $2 * interval '1 ms', $7) "
			"END AS status, write_obstacle() AS obstacle, "
			"problems_dismissed() AS dismissed, "
			"rebuild_status($1 * interval '1 ms') AS rebuild",
			s->keeper_heartbeat_timeout, s->gateway_scan_lease,
			s->gateway_scan_stale, site ? NULL : s->bucket_url,
			site ? NULL : s->bucket_mode, status, deployment_in_container()),
		row);
}

static int await_fallback(struct metadb *db, struct arena *a, json_t *found)
{
	/* Another container may have another limit than the gateways, which enforce it. */
	bool knows_limit = in_gateway() || !deployment_in_container();
	const char *detail;
	int rc = await_db_text(
		db, a,
		DB_READ("SELECT format('the primary database is unreachable%s; the standby is "
			"%s seconds behind%s', "
			"CASE WHEN $2 AND lag > $1::bigint "
			"THEN ', and only public packages are served' END, "
			"lag / 1000, CASE WHEN $2 THEN ', and database.standby_max_lag is ' "
			"|| $1 / 1000 || ' seconds' END) FROM standby_lag_ms() lag",
			settings()->database_standby_max_lag, knows_limit),
		&detail);

	if (rc == 0 && metadb_last_error(db) != NULL)
		detail = arena_printf(a, "%s; last error of the primary: %s", detail,
				      metadb_last_error(db));
	if (rc == 0)
		add(found, PROBLEM_DATABASE_FALLBACK, "", detail);
	return rc;
}

static void await_check_writes(struct metadb *db, struct arena *a, enum depth depth,
			       json_t *row, json_t *found)
{
	const char *error = row_text(row, "obstacle");

	if (*error == '\0' && depth >= WITH_TEST_WRITE)
		error = await_write_error(db, a);
	if (*error == '\0')
		return;
	add(found, PROBLEM_DATABASE_WRITE_FAILED, "cannot write to the database: ", error);
	discard_heartbeats(found, json_object_get(row, "status"));
}

/*
 * Only the primary's list counts, also at a second site: on a standby, every heartbeat and
 * report looks expired.
 */
static int await_list(struct metadb *db, enum depth depth, json_t **out)
{
	struct task_caller *caller = task_caller(), before = *caller;
	struct arena *a = arena_new();
	struct standby_state standby;
	json_t *found = json_object(), *row = NULL;
	int rc;

	metadb_standby(db, &standby);
	if (standby.in_use)
		caller->may_use_standby = caller->waits_for_database = false;
	rc = await_query(db, a, depth == WITH_PROCESSES, &row);
	if (standby.in_use)
		*caller = before;
	if (standby.in_use ? rc == ERR_UNAVAILABLE : caller->used_standby)
		rc = await_fallback(db, a, found);
	else if (rc == 0 && json_object_update(found, json_object_get(row, "found")) < 0)
		rc = ERR_PROTOCOL;
	else if (rc == 0)
		await_check_writes(db, a, depth, row, found);
	if (rc < 0)
		add(found, PROBLEM_DATABASE_UNAVAILABLE,
		    "cannot query the database: ", metadb_error_text(db, rc));
	if (*metadb_former_primaries(db) != '\0')
		add(found, PROBLEM_DATABASE_FORMER_PRIMARY, "", metadb_former_primaries(db));
	add_own_symptoms(found, a);
	*out = list_json(found, json_object_get(row, "dismissed"));
	if (depth == WITH_PROCESSES)
		json_object_update_new(*out,
				       json_pack("{s:s, s:s}", "deployment", deployment_form(),
						 "site", settings()->site_name));
	if (json_is_object(json_object_get(row, "rebuild")))
		json_object_set(*out, "rebuild", json_object_get(row, "rebuild"));
	if (json_is_object(json_object_get(row, "status")))
		json_object_update(*out, json_object_get(row, "status"));
	arena_free(a);
	return rc;
}

int await_problem_list(struct metadb *db, json_t **out)
{
	return await_list(db, WITH_TEST_WRITE, out);
}

int await_problem_list_quickly(struct metadb *db, json_t **out)
{
	return await_list(db, READ_ONLY, out);
}

int await_registry_status(struct metadb *db, json_t **out)
{
	return await_list(db, WITH_PROCESSES, out);
}

int await_queue_heads(struct metadb *db, struct arena *a, json_t **rows)
{
	return await_db_objects(db, a,
				DB_READ("SELECT queue_heads($1 * interval '1 ms') AS head",
					settings()->keeper_trash_window),
				rows);
}

json_t *problem_list_find(const json_t *list, const char *code)
{
	json_t *entry;
	size_t i;

	json_array_foreach(json_object_get(list, "problems"), i, entry)
		if (strcmp(row_text(entry, "code"), code) == 0)
			return entry;
	return NULL;
}

int await_problem_fix(struct metadb *db, struct arena *a, const struct actor *who,
		      const char *code, json_t **result)
{
	return await_db_object(
		db, a, DB_WRITE("SELECT * FROM problem_fix(" ACTOR_SQL ", $5)", who, code),
		result);
}

int await_problem_dismiss(struct metadb *db, const struct actor *who, const char *code,
			  bool dismiss)
{
	json_t *list, *entry, *objects;
	int rc;

	if (strcmp(kind_of(code).severity, "critical") == 0)
		return ERR_DENIED;
	rc = await_problem_list_quickly(db, &list);
	entry = problem_list_find(list, code);
	objects = dismiss && entry != NULL ? problem_objects(entry) : NULL;
	/* An operator with another backup tool need not wait for the problem. */
	if (dismiss && entry == NULL &&
	    strcmp(code, problem_catalog[PROBLEM_BACKUP_OLD].code) == 0)
		objects = json_pack("[s]", "");
	else if (rc == 0 && entry == NULL)
		rc = ERR_NOT_FOUND;
	if (rc == 0)
		rc = await_db_exec(db, DB_WRITE("SELECT problem_dismiss(" ACTOR_SQL
						", $5, $6::jsonb)",
						who, code, objects));
	json_decref(objects);
	json_decref(list);
	return rc;
}
