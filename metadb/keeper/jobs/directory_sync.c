/*
 * Updates the groups and suspensions of directory users. A sync reads the whole directory,
 * compares it with the identities in batches, and then applies each change in a transaction of
 * its own. Nothing is removed unless a second read agrees, because a user who is moved during a
 * read can be missing from it. A user who is explicitly disabled or expired is suspended
 * regardless.
 *
 * ERR_NOT_FOUND from the database means that another sync has superseded this one.
 */
#include <errno.h>
#include <string.h>

#include "metadb/credentials/directories.h"
#include "metadb/directory/directory.h"
#include "metadb/forges/sync/forge_sync.h"
#include "metadb/keeper/jobs/job.h"
#include "proto/base/log.h"
#include "proto/json/json_arena.h"

constexpr int BATCH = 200;
constexpr int LISTED_MAX = 100; /* removals and warnings that are stored */

/* Removals of one kind, which are held or applied together. */
struct removals {
	struct sync_tally tally;
	json_t *lines;
	bool held;
};

struct run {
	struct keeper *keeper;
	struct arena *arena;
	json_t *config;
	int64_t id, number;
	const char *password, *error;

	json_t *changes;	  /* of directory_sync_plan() */
	struct removals accounts; /* active users, and those whose entries are missing */
	struct removals roles;	  /* users with mapped roles, and those who are to lose one */
	json_int_t users, expiring;
	json_t *warnings, *missing_groups;
};

static void list_line(json_t *list, const char *line)
{
	if (json_array_size(list) < LISTED_MAX)
		json_array_append_new(list, json_string(line));
}

static bool is_missing(const json_t *change)
{
	return strcmp(row_text(change, "status"), "removed") == 0;
}

static bool is_removal(const json_t *change)
{
	return (row_bool(change, "suspends") && is_missing(change)) ||
	       row_bool(change, "loses");
}

static bool is_allowed_removal(const struct run *r, const json_t *change)
{
	bool account = is_missing(change) && !row_bool(change, "stays");

	return is_removal(change) && !(account ? r->accounts.held : r->roles.held);
}

static void count_changes(struct run *r, json_t *changes)
{
	json_t *change;
	size_t i;

	json_array_foreach(changes, i, change) {
		const char *login = row_text(change, "login");

		r->expiring += json_object_get(change, "expiring") != NULL &&
			       row_bool(change, "stays");
		if (row_bool(change, "suspends") && is_missing(change)) {
			r->accounts.tally.gone++;
			list_line(r->accounts.lines,
				  arena_printf(r->arena, "suspend %s (removed)", login));
		} else if (row_bool(change, "loses") && row_bool(change, "stays")) {
			r->roles.tally.gone++;
			list_line(r->roles.lines,
				  arena_printf(r->arena, "remove roles of %s", login));
		}
	}
	json_array_extend(r->changes, changes);
}

/* Plans the identities whose subjects follow *after. Returns their number, or an error. */
static int await_plan_batch(struct run *r, struct directory *d, struct arena *a,
			    const char **after)
{
	struct metadb *db = r->keeper->db;
	json_t *rows, *plan;
	size_t count;
	int rc = await_db_objects(
		db, a,
		DB_READ("SELECT id, subject FROM account_identity WHERE "
			"issuer_id = $1 AND subject > $2 ORDER BY subject LIMIT $3",
			r->id, *after, BATCH),
		&rows);

	if (rc < 0 || (count = json_array_size(rows)) == 0)
		return rc;
	*after = arena_strdup(r->arena, row_text(json_array_get(rows, count - 1), "subject"));
	rc = await_directory_describe(d, rows);
	if (rc == 0)
		rc = await_db_object(
			db, a,
			DB_WRITE("SELECT * FROM directory_sync_plan($1, $2, $3::jsonb)", r->id,
				 r->number, rows),
			&plan);
	if (rc < 0)
		return rc;
	r->users += (json_int_t)count;
	r->accounts.tally.had += (size_t)row_int(plan, "active");
	r->roles.tally.had += (size_t)row_int(plan, "mapped");
	count_changes(r, json_object_get(plan, "changes"));
	return (int)count;
}

/* Checks the mapped groups whose DNs follow *after. Returns their number, or an error. */
static int await_check_groups(struct run *r, struct directory *d, struct arena *a,
			      const char **after)
{
	json_t *rows, *row;
	size_t i;
	int rc = await_db_objects(
		r->keeper->db, a,
		DB_READ("SELECT DISTINCT group_name FROM group_mapping WHERE "
			"issuer_id = $1 AND group_name > $2 ORDER BY 1 LIMIT $3",
			r->id, *after, BATCH),
		&rows);

	if (rc < 0)
		return rc;
	json_array_foreach(rows, i, row) {
		*after = arena_strdup(r->arena, row_text(row, "group_name"));
		if (!directory_has_group(d, *after))
			list_line(r->missing_groups, *after);
	}
	return (int)i;
}

static int await_batches(struct run *r, struct directory *d,
			 int (*await_batch)(struct run *r, struct directory *d, struct arena *a,
					    const char **after))
{
	const char *after = "";
	int rc;

	do {
		struct arena *a = arena_new();

		rc = await_batch(r, d, a, &after);
		arena_free(a);
	} while (rc > 0);
	return rc;
}

static int await_plan(struct run *r, struct directory *d)
{
	int rc = await_batches(r, d, await_plan_batch);

	return rc < 0 ? rc : await_batches(r, d, await_check_groups);
}

/* Marks each removal as `confirmed` if this read of the directory gives the same result. */
static int await_confirm(struct run *r, struct directory *d)
{
	int rc = 0;

	for (size_t i = 0; rc == 0 && i < json_array_size(r->changes); i++) {
		json_t *change = json_array_get(r->changes, i), *again;

		if (!is_allowed_removal(r, change))
			continue;
		again = json_pack("[o]", json_deep_copy(change));
		rc = await_directory_describe(d, again);
		json_object_set_new(change, "confirmed",
				    json_boolean(json_equal(change, json_array_get(again, 0))));
		json_decref(again);
	}
	return rc;
}

static int await_read(struct run *r, int (*await_use)(struct run *r, struct directory *d))
{
	struct arena *a = arena_new();
	struct directory *d =
		directory_new(a, r->keeper->loop, r->config, r->password, DIRECTORY_FOR_SYNC);
	int rc = await_directory_read_all(d);

	if (rc == 0)
		rc = await_use(r, d);
	else if (directory_error(d) != NULL)
		r->error = arena_strdup(r->arena, directory_error(d));
	await_directory_release(d);
	arena_free(a);
	return rc;
}

static int await_apply(struct run *r, const json_t *change)
{
	bool removals =
		!is_removal(change) || json_is_true(json_object_get(change, "confirmed"));
	struct arena *a = arena_new();
	const char *warning;
	int rc = await_db_text(r->keeper->db, a,
			       DB_WRITE("SELECT directory_sync_apply($1, $2, $3::jsonb, $4)",
					r->id, r->number, change, removals),
			       &warning);

	if (rc == 0 && *warning != '\0')
		list_line(r->warnings, warning);
	arena_free(a);
	return rc;
}

/* Each kind of removal has its own limit, but a confirmed number covers both. */
static void hold_mass_removals(struct run *r)
{
	const struct sync_tally *accounts = &r->accounts.tally, *roles = &r->roles.tally,
				none = {};
	long confirmed = row_int(r->config, "removals");

	r->accounts.held =
		sync_needs_confirmation(accounts, confirmed >= 0 ? roles : &none, confirmed);
	r->roles.held =
		confirmed >= 0 ? r->accounts.held : sync_needs_confirmation(&none, roles, -1);
}

/* Adds the held removals to `lines`, and returns their number. */
static json_int_t list_held(const struct removals *removals, json_t *lines)
{
	for (size_t i = 0; removals->held && i < json_array_size(removals->lines); i++)
		list_line(lines, json_string_value(json_array_get(removals->lines, i)));
	return removals->held ? (json_int_t)removals->tally.gone : 0;
}

static int await_sync(struct run *r, json_t **result)
{
	json_t *lines = arena_own_json(r->arena, json_array());
	bool any_removal = false;
	json_int_t held;
	int rc = directory_password(r->arena, r->config, &r->password);

	if (rc < 0) {
		r->error = "this keeper cannot decrypt bind_password; restore "
			   "cluster.secrets_key_file, or enter the password again";
		return rc;
	}
	rc = await_read(r, await_plan);
	hold_mass_removals(r);
	for (size_t i = 0; i < json_array_size(r->changes); i++)
		any_removal |= is_allowed_removal(r, json_array_get(r->changes, i));
	if (rc == 0 && any_removal && (rc = await_read(r, await_confirm)) == ERR_UNAVAILABLE)
		rc = 0; /* the other changes need no second read */
	for (size_t i = 0; rc == 0 && i < json_array_size(r->changes); i++)
		rc = await_apply(r, json_array_get(r->changes, i));
	if (rc < 0 || r->error != NULL)
		return rc < 0 ? rc : ERR_UNAVAILABLE;
	held = list_held(&r->accounts, lines);
	held += list_held(&r->roles, lines);
	*result =
		arena_own_json(r->arena, json_pack("{sI sI sO sO sO sI}", "users", r->users,
						   "held", held, "removals", lines, "warnings",
						   r->warnings, "missing_groups",
						   r->missing_groups, "expiring", r->expiring));
	return 0;
}

static void log_failure(const struct run *r)
{
	char quoted[512];

	log_quote(quoted, sizeof(quoted), r->error, strlen(r->error));
	if (strcmp(r->error, row_text(r->config, "sync_error")) != 0)
		log_warn("directory sync failed", "directory=%lld why=%s", (long long)r->id,
			 quoted);
}

static int await_run(struct run *r)
{
	json_t *result = NULL;
	int rc;

	r->id = row_int(r->config, "issuer_id");
	r->number = row_int(r->config, "sync_run");
	r->changes = arena_own_json(r->arena, json_array());
	r->accounts.lines = arena_own_json(r->arena, json_array());
	r->roles.lines = arena_own_json(r->arena, json_array());
	r->missing_groups = arena_own_json(r->arena, json_array());
	r->warnings = arena_own_json(r->arena, json_array());
	rc = await_sync(r, &result);
	if (rc == ERR_NOT_FOUND || rc == -ECANCELED)
		return rc;
	if (rc < 0 && r->error == NULL)
		r->error = arena_printf(r->arena, "database error: %s", err_text(rc));
	if (rc < 0)
		log_failure(r);
	return await_db_exec(r->keeper->db,
			     DB_WRITE("SELECT directory_sync_finish($1, $2, $3, $4::jsonb)",
				      r->id, r->number, r->error, result));
}

int await_directory_sync_job(struct job *job)
{
	struct run r = {.keeper = job->keeper};
	int rc;

	if (!await_job_has_work(job, WORK_DIRECTORIES))
		return 0;
	r.arena = arena_new();
	rc = await_directory_sync_claim(r.keeper->db, r.arena, r.keeper->lease.incarnation,
					&r.config);
	if (rc == 0)
		rc = await_run(&r);
	arena_free(r.arena);
	return rc == ERR_NOT_FOUND ? 0 : rc;
}
