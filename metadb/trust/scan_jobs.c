/* Calls the SQL functions of the scan queue. */
#include "metadb/trust/scan_jobs.h"

#include <string.h>

#include "metadb/core/query.h"

/* Unnecessary jobs that one poll deletes before it reports an empty queue. */
constexpr int TAKE_ATTEMPTS = 200;

/* $1 to $3 of most statements. */
#define LEASE_SQL "$1, $2, $3 * interval '1 ms'"
#define LEASE(l)  (l)->scanner_id, (l)->job, (l)->duration_ms

int await_scan_request(struct metadb *db, int64_t package_id, int64_t manifest_id)
{
	int64_t images;
	int rc = await_db_int64(
		db,
		DB_WRITE("SELECT images::bigint FROM scan_request($1, $2) images "
			 "WHERE images IS NOT NULL",
			 package_id, manifest_id),
		&images);

	return rc < 0 ? rc : images < 0 ? ERR_CONFLICT : (int)images;
}

int await_scan_job_take(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			const int64_t *built_at, const char *programs, const char **json)
{
	bool has_database = built_at != NULL;
	int64_t seconds = has_database ? *built_at : 0;

	*json = NULL;
	for (int i = 0; i < TAKE_ATTEMPTS; i++) {
		const char *job;
		int rc = await_db_text(
			db, a,
			DB_WRITE("SELECT scan_job_take($1, CASE WHEN $2 THEN to_timestamp($3) "
				 "END, $4::jsonb, $5 * interval '1 ms')::text",
				 lease->scanner_id, has_database, seconds, programs,
				 lease->duration_ms),
			&job);

		if (rc < 0)
			return rc;
		if (strcmp(job, "null") != 0) {
			*json = *job != '\0' ? job : NULL;
			break;
		}
	}
	return 0;
}

int await_scan_job_renew(struct metadb *db, const struct scan_lease *lease)
{
	return await_db_count(db,
			      DB_WRITE("SELECT CASE type WHEN 'read' THEN 0 WHEN 'match' "
				       "THEN 1 ELSE 2 END FROM scan_job_hold(" LEASE_SQL ")",
				       LEASE(lease)));
}

int await_scan_job_release(struct metadb *db, const struct scan_lease *lease)
{
	return await_db_exec(
		db, DB_WRITE("SELECT scan_job_requeue(id) FROM scan_job_hold(" LEASE_SQL ")",
			     LEASE(lease)));
}

int await_scan_job_fail(struct metadb *db, const struct scan_lease *lease, const char *error)
{
	return await_db_exec(db, DB_WRITE("SELECT scan_job_fail(scan_job_hold(" LEASE_SQL
					  "), $4, false)",
					  LEASE(lease), error));
}

static void read_content(void *out, struct pg_rows *r, int row)
{
	*(struct scan_content *)out = (struct scan_content){
		.package_id = pg_int(r, row, 0),
		.package_name = pg_text(r, row, 1),
		.remote_id = pg_int(r, row, 2),
		.private = pg_bool(r, row, 3),
		.manifest = pg_bytes(r, row, 4),
	};
}

int await_scan_job_content(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			   bool blob, const struct digest *digest, struct scan_content *out)
{
	return await_db_row(db, a,
			    DB_WRITE("SELECT * FROM scan_job_content(" LEASE_SQL
				     ", $4, $5, $6)",
				     LEASE(lease), blob, digest),
			    read_content, out);
}

int await_scan_part_put(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			int32_t number, const char *json, const char **problem)
{
	return await_db_text(db, a,
			     DB_WRITE("SELECT scan_part_put(" LEASE_SQL ", $4, $5::jsonb, $6)",
				      LEASE(lease), number, json, SCAN_COMPONENTS_MAX),
			     problem);
}

struct finish_step {
	bool more;
	const char *problem;
};

static void read_step(void *out, struct pg_rows *r, int row)
{
	*(struct finish_step *)out =
		(struct finish_step){pg_bool(r, row, 0), pg_text(r, row, 1)};
}

int await_scan_job_finish(struct metadb *db, struct arena *a, const struct scan_lease *lease,
			  const char *json, const char **problem)
{
	struct finish_step step = {.more = true, .problem = ""};
	int rc = 0;

	while (rc == 0 && step.more)
		rc = await_db_row(db, a,
				  DB_WRITE("SELECT * FROM scan_job_finish(" LEASE_SQL
					   ", $4::jsonb)",
					   LEASE(lease), json),
				  read_step, &step);
	*problem = step.problem;
	return rc;
}
