/*
 * Deletes an evaluated image and its parts. An image can have thousands of parts. The first
 * ones are deleted in its transaction, and the others in further transactions, so that none
 * holds its locks for long.
 */
#include "metadb/retention/remove.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/retention/evaluate.h"
#include "proto/async/task.h"

constexpr int PAUSE_FACTOR = 3;
/* A dry run takes no locks, and each statement reads all children of an index again. */
constexpr int DRY_RUN_STEP = 500;

struct step {
	struct arena *arena; /* of gone */
	struct int64_list *gone;
	int64_t status;
	bool deferred;
};

int await_retention_pause(int64_t began_ms)
{
	int64_t ms = PAUSE_FACTOR * (clock_now_ms() - began_ms);

	/* Leave time to act on an evaluation that took long. */
	return await_sleep(ms < RETENTION_VERDICT_MS / 4 ? ms : RETENTION_VERDICT_MS / 4);
}

static void read_step(void *out, struct pg_rows *r, int row)
{
	struct step *step = out;
	int64_t *ids;
	size_t count = pg_int8s(r, row, 0, step->arena, &ids);

	int64_list_add(step->arena, step->gone, ids, count);
	step->status = pg_int(r, row, 1);
	step->deferred = pg_bool(r, row, 2);
}

static int await_step(struct metadb *db, const struct db_query *query, struct step *step)
{
	struct arena *a = arena_new();
	int rc = await_db_row(db, a, query, read_step, step);

	arena_free(a);
	return rc;
}

/* For the audit log; NULL in a bulk deletion. */
static const char *rule_name(const struct retention_removal *r,
			     const struct retention_image *image)
{
	return r->who == NULL ? image->rule->name : NULL;
}

static int await_image(struct metadb *db, const struct retention_removal *r,
		       const struct retention_image *image, struct step *step)
{
	/* A bulk deletion passes its own limit in pulled_at. */
	const int64_t pulled =
		r->who == NULL && image->ignore_pulls ? INT64_MAX : image->pulled_at;

	if (r->dry_run)
		return await_step(db,
				  DB_READ("SELECT goes, status, waits <> '{}' "
					  "FROM image_plan($1, $2, $3, $4, $5, $6)",
					  r->package_id, image->id, db_int2(r->mode), r->force,
					  db_int8s(step->gone->id, step->gone->count),
					  RETENTION_PARTS_BATCH),
				  step);
	return await_step(
		db,
		DB_WRITE("SELECT goes, status, waits <> '{}' FROM image_delete(" ACTOR_SQL
			 ", $5, $6, $7, $8, $9, $10, $11, $12, $13, $14)",
			 r->who, r->package_id, image->id, db_int2(r->mode), r->force, r->stamp,
			 image->tags, image->pushed_at, pulled, rule_name(r, image),
			 RETENTION_PARTS_BATCH),
		step);
}

/* Up to `most` more parts of the versions in `roots`. */
static int await_parts(struct metadb *db, const struct retention_removal *r,
		       const struct retention_image *image, struct db_param roots, int32_t most,
		       struct step *step)
{
	if (r->dry_run)
		return await_step(
			db,
			DB_READ("SELECT retention_along($1, $2, $3, $4, $5), 0, false",
				r->package_id, image->id, roots,
				db_int8s(step->gone->id, step->gone->count), most),
			step);
	return await_step(db,
			  DB_WRITE("SELECT image_delete_parts(" ACTOR_SQL
				   ", $5, $6, $7, $8, $9), 0, false",
				   r->who, r->package_id, image->id, roots, rule_name(r, image),
				   most),
			  step);
}

int await_retention_remove(struct metadb *db, struct arena *a,
			   const struct retention_removal *r,
			   const struct retention_image *image, struct int64_list *gone)
{
	static const int results[] = {
		0, ERR_NOT_FOUND, ERR_CONFLICT, VERSION_LAST, VERSION_MANY, ERR_FIXED_TAG};
	const int32_t most = r->dry_run ? DRY_RUN_STEP : RETENTION_PARTS_BATCH;
	struct step step = {.arena = a, .gone = gone};
	size_t at = gone->count;
	int64_t began = clock_now_ms();
	int rc = await_image(db, r, image, &step);

	if (rc < 0)
		return rc;
	if ((uint64_t)step.status >= countof(results))
		return ERR_PROTOCOL;
	if (gone->count - at <= RETENTION_PARTS_BATCH)
		return step.deferred ? RETENTION_DEFERRED : results[step.status];
	while (rc == 0 && at < gone->count) {
		size_t before = gone->count, roots = retention_root_count(gone, at);

		if (r->who == NULL)
			rc = await_retention_pause(began);
		began = clock_now_ms();
		if (rc == 0)
			rc = await_parts(db, r, image, db_int8s(gone->id + at, roots), most,
					 &step);
		if (gone->count - before < (size_t)most)
			at += roots;
	}
	return rc;
}
