/*
 * Applies stored retention rules for the keeper. The newest images are deleted first, so that
 * an index is deleted before its children and takes them with it.
 */
#include "metadb/retention/run.h"

#include "metadb/core/metadb_private.h"
#include "metadb/retention/evaluate.h"
#include "metadb/retention/remove.h"
#include "proto/async/task.h"

constexpr int STEP = 100; /* packages or deleted images per call */

/* *versions: how many were deleted; none if the image has changed since its evaluation. */
static int await_delete_image(struct metadb *db, int64_t package_id, const char *stamp,
			      const struct retention_image *image, int64_t *versions)
{
	const struct retention_removal removal = {
		.package_id = package_id, .stamp = stamp, .mode = VERSION_REFUSE};
	struct arena *a = arena_new();
	struct int64_list gone = {};
	int rc = await_retention_remove(db, a, &removal, image, &gone);

	*versions = (int64_t)gone.count;
	arena_free(a);
	return rc > 0 || rc == ERR_NOT_FOUND || rc == ERR_CONFLICT || rc == ERR_FIXED_TAG ? 0
											  : rc;
}

static int await_record_run(struct metadb *db, int64_t package_id,
			    const struct retention_run *run)
{
	return await_db_exec(db, DB_WRITE("SELECT retention_ran($1, $2, $3)", package_id,
					  (int32_t)run->images, (int32_t)run->versions));
}

/*
 * Renews the claim, so that other keepers do not take over during a large package. `keeper` is
 * 0 if there is no claim.
 */
static int await_renew_claim(struct metadb *db, int64_t keeper)
{
	return keeper == 0
		       ? 0
		       : await_db_exec(db, DB_WRITE("SELECT retention_goes_on($1)", keeper));
}

/*
 * Evaluates the package, then deletes images until the evaluation expires. Returns 1 if images
 * remain, which must be evaluated again.
 */
static int await_evaluate_and_delete(struct metadb *db, int64_t package_id,
				     struct retention_run *out)
{
	struct arena *a = arena_new();
	struct retention_evaluation course;
	int64_t gone, before = out->images, began = clock_now_ms();
	int rc = await_retention_evaluate(db, a, package_id, &(struct retention_draft){}, 0,
					  &course);
	int64_t end = clock_now_ms() + RETENTION_VERDICT_MS;

	for (size_t i = 0; rc == 0 && i < course.verdict.count; i++) {
		if (course.verdict.image[i].why != RETENTION_DELETE)
			continue;
		gone = 0;
		rc = await_retention_pause(began);
		began = clock_now_ms();
		if (rc == 0)
			rc = await_delete_image(db, package_id, course.stamp,
						&course.verdict.image[i], &gone);
		out->images += gone > 0;
		out->versions += gone;
		if (rc == 0 && out->images > before && clock_now_ms() > end)
			rc = 1;
	}
	if (rc == 0 && course.older && out->images > before)
		rc = 1;
	arena_free(a);
	return rc;
}

static int await_run(struct metadb *db, int64_t keeper, int64_t package_id,
		     struct retention_run *out)
{
	int rc = 1;

	*out = (struct retention_run){};
	while (rc == 1) {
		rc = await_evaluate_and_delete(db, package_id, out);
		if (rc == 1 && await_renew_claim(db, keeper) < 0)
			rc = 0; /* the next round does the rest */
	}
	if (out->images > 0 && rc != -ECANCELED) {
		int noted = await_record_run(db, package_id, out);

		rc = rc < 0 ? rc : noted;
	}
	return rc;
}

int await_retention_run(struct metadb *db, int64_t package_id, struct retention_run *out)
{
	return await_run(db, 0, package_id, out);
}

/* *package_id 0: none is due. */
static int await_next(struct metadb *db, int64_t keeper, int64_t pause_ms, int64_t *package_id)
{
	return await_db_int64(
		db, DB_WRITE("SELECT retention_next($1, $2)", keeper, pause_ms / 1000),
		package_id);
}

int await_retention_next(struct metadb *db, int64_t keeper, int64_t pause_ms,
			 struct retention_run *out)
{
	struct retention_run run;
	int64_t package_id = 0;
	int failure = 0;

	*out = (struct retention_run){};
	for (int i = 0; i < STEP && out->images < STEP; i++) {
		int64_t began = clock_now_ms();
		int rc = await_next(db, keeper, pause_ms, &package_id);

		if (rc < 0 || (package_id == 0 && i == 0))
			return rc;
		if (package_id == 0)
			break;
		rc = await_run(db, keeper, package_id, &run);
		out->images += run.images;
		out->versions += run.versions;
		if (rc < 0 && rc != ERR_NOT_FOUND)
			failure = rc;
		if (rc < 0 && rc != ERR_NOT_FOUND && rc != -ECANCELED &&
		    await_db_exec(db, DB_WRITE("SELECT retention_run_failed($1)", package_id)) <
			    0)
			return failure;
		if (rc != -ECANCELED)
			rc = run.images > 0 ? 0 : await_retention_pause(began);
		if (rc < 0)
			return rc;
	}
	return failure < 0 ? failure : 1;
}
