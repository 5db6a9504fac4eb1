/* Calls of the SQL functions that implement the job queue. */
#include "metadb/remotes/jobs.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/json/strict_json.h"

void remote_jobs_watch(struct metadb *db, void (*on_due)(void *arg), void *arg)
{
	db->on_job_due = on_due;
	db->job_arg = arg;
}

void remote_jobs_wake(struct metadb *db)
{
	if (db->on_job_due != NULL)
		db->on_job_due(db->job_arg);
}

int await_rule_run(struct metadb *db, int64_t remote_id, const char *const *names, size_t count,
		   bool again)
{
	int waiting = await_db_count(
		db, DB_WRITE("SELECT rule_run($1, CASE WHEN $2 THEN $3 END, $4)", remote_id,
			     (bool)(names != NULL), db_texts(names, count), again));

	if (waiting > 0)
		remote_jobs_wake(db);
	return waiting;
}

int await_rule_import(struct metadb *db, int64_t remote_id, const char *name,
		      const json_t *request)
{
	int rc = await_db_exec(
		db, DB_WRITE("SELECT rule_import($1, $2, $3)", remote_id, name, request));

	if (rc == 0)
		remote_jobs_wake(db);
	return rc;
}

int await_rule_export(struct metadb *db, int64_t remote_id, int64_t user_id, const char *name,
		      const json_t *request)
{
	int rc = await_db_exec(db, DB_WRITE("SELECT rule_export($1, $2, $3, $4)", remote_id,
					    user_id, name, request));

	if (rc == 0)
		remote_jobs_wake(db);
	return rc;
}

int await_rule_export_page(struct metadb *db, struct arena *a, int64_t package_id,
			   int64_t version, const char *tag, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT * FROM rule_export_page($1, $2, $3)", package_id, version, tag),
		rows);
}

int await_rule_import_permitted(struct metadb *db, int64_t user_id)
{
	return await_db_bool(db, DB_READ("SELECT creator_standing($1) = 2", user_id));
}

int await_import_state_update(struct metadb *db, struct arena *a, const json_t *request,
			      const char **result)
{
	return await_db_text(db, a,
			     DB_WRITE("SELECT import_state_update($1::jsonb)::text", request),
			     result);
}

int await_rule_import_status(struct metadb *db, struct arena *a, int64_t remote_id,
			     json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT coalesce(j.report, json_build_object('state', "
			"remote_job_state(j))::text) AS report, j.report IS NOT NULL AS done "
			"FROM remote_job j WHERE j.remote_id = $1 AND j.request IS NOT NULL",
			remote_id),
		row);
}

int await_remote_jobs_page(struct metadb *db, struct arena *a, int64_t remote_id,
			   const char *state, int64_t offset, int64_t limit, json_t **row)
{
	return await_db_object(db, a,
			       DB_READ("SELECT * FROM remote_jobs_page($1, $2, $3, $4)",
				       remote_id, state, offset, limit),
			       row);
}

int await_cache_waiting_page(struct metadb *db, struct arena *a, int64_t remote_id,
			     int64_t offset, int64_t limit, json_t **row)
{
	return await_db_object(db, a,
			       DB_READ("SELECT * FROM cache_waiting_page($1, $2, $3)",
				       remote_id, offset, limit),
			       row);
}

int await_remote_job_claim(struct metadb *db, struct arena *a, const int64_t *busy,
			   size_t count, struct remote_job *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a, DB_WRITE("SELECT * FROM remote_job_claim($1)", db_int8s(busy, count)),
		&row);

	if (rc == 0)
		*out = (struct remote_job){
			.remote_id = row_int(row, "remote_id"),
			.account_id = row_int(row, "account_id"),
			.name = row_text(row, "name"),
			.manifest_id = row_int(row, "manifest_id"),
			.lease = row_text(row, "lease"),
			.stamp = row_int(row, "stamp"),
			.compare = row_bool(row, "compare"),
			.request = strict_json_text(row, "request"),
		};
	return rc;
}

int await_remote_job_renew(struct metadb *db, int64_t remote_id, const char *lease)
{
	return await_db_bool(
		db, DB_WRITE("SELECT remote_job_renew($1, $2::uuid)", remote_id, lease));
}

int await_remote_job_finish(struct metadb *db, const struct remote_job *job,
			    const struct remote_job_result *result)
{
	return await_db_exec(
		db, DB_WRITE("SELECT remote_job_end($1, $2::uuid, $3, $4, $5, $6, $7, $8, $9)",
			     job->remote_id, job->lease, result->interrupted, job->stamp,
			     result->compared, result->failure, result->report,
			     result->copied_tags, result->copied_size));
}

static void read_missing(void *arg, struct pg_rows *r, int row)
{
	struct missing_content *missing = arg;

	missing->package_id = pg_int(r, row, 0);
	pg_digest(r, row, 1, &missing->digest);
	missing->size = pg_int(r, row, 3);
	missing->foreign = pg_bool(r, row, 4);
}

struct missing_content *await_missing_images(struct metadb *db, struct arena *a,
					     const struct remote_job *job, int *rc)
{
	return await_db_rows(db, a,
			     DB_READ("SELECT package_id, algorithm, digest, -1::bigint, false "
				     "FROM cache_prefetch_images($1, $2) WHERE id IS NULL",
				     job->remote_id, job->manifest_id),
			     read_missing, sizeof(struct missing_content), rc);
}

struct missing_content *await_missing_blobs(struct metadb *db, struct arena *a,
					    const struct remote_job *job, int *rc)
{
	return await_db_rows(
		db, a,
		DB_READ("SELECT DISTINCT b.package_id, b.algorithm, b.digest, b.size, "
			"b.optional "
			"FROM (SELECT manifest_id, package_id, algorithm, digest, size, "
			"false AS optional FROM manifest_missing_blob UNION ALL "
			"SELECT manifest_id, package_id, algorithm, digest, -1::bigint, true "
			"FROM manifest_foreign_blob WHERE NOT absent_upstream) b "
			"JOIN manifest m ON m.id = b.manifest_id "
			"JOIN package p ON p.id = m.package_id WHERE b.manifest_id = ANY "
			"(ARRAY(SELECT id FROM cache_prefetch_images($1, $2)) || $2) "
			"AND m.deleted_at IS NULL AND p.deleted_at IS NULL "
			"AND NOT (SELECT version_blocked($2))",
			job->remote_id, job->manifest_id),
		read_missing, sizeof(struct missing_content), rc);
}

int await_foreign_layer_absent(struct metadb *db, const struct missing_content *layer)
{
	return await_db_exec(
		db, DB_WRITE("UPDATE manifest_foreign_blob SET absent_upstream = true "
			     "WHERE package_id = $1 AND algorithm = $2 AND digest = $3 "
			     "AND NOT absent_upstream",
			     layer->package_id, &layer->digest));
}

int await_due_lookups(struct metadb *db, struct arena *a, const struct remote_job *job,
		      json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT DISTINCT cache_attachments_due(m.id) AS reference, "
			"p.visibility <> 0 AS open "
			"FROM manifest m JOIN package p ON p.id = m.package_id "
			"WHERE m.id = ANY (ARRAY(SELECT id FROM cache_prefetch_images($1, $2)) "
			"|| $2) AND m.deleted_at IS NULL AND p.deleted_at IS NULL",
			job->remote_id, job->manifest_id),
		rows);
}
