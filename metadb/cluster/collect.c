/*
 * Each function is one call of storage/collecting.sql or another one of
 * schema/functions.
 */
#include "metadb/cluster/collect.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/survey.h"

constexpr int COUNT_BATCH = 500; /* manifests; a lock for each package that is large */
constexpr int RECLAIM_MAX = 5000;
constexpr int RECLAIM_WAIT_MS = 10000;
constexpr int RECLAIM_RETRY_MS = 500;

static void read_collected(void *element, struct pg_rows *r, int row)
{
	struct collected *out = element;

	out->seen = pg_int(r, row, 0);
	out->gone = pg_int(r, row, 1);
}

static int await_collected(struct metadb *db, const struct db_query *q, struct collected *out)
{
	return await_db_value(db, q, read_collected, out);
}

int await_uploads_expire(struct metadb *db, struct collected *out)
{
	return await_collected(
		db, DB_WRITE("SELECT n, n FROM uploads_expire($1) AS n", COLLECT_BATCH), out);
}

int await_accounts_collect(struct metadb *db, struct collected *out)
{
	return await_collected(
		db, DB_WRITE("SELECT seen, gone FROM accounts_collect($1)", COLLECT_BATCH),
		out);
}

int await_packages_collect(struct metadb *db, int64_t window_ms, struct collected *out)
{
	return await_collected(db,
			       DB_WRITE("SELECT seen, gone FROM "
					"packages_collect($2 * interval '1 millisecond', $1)",
					COLLECT_BATCH, window_ms),
			       out);
}

int await_manifests_collect(struct metadb *db, int64_t window_ms, struct collected *out)
{
	return await_collected(
		db,
		DB_WRITE("SELECT n, n FROM "
			 "manifests_collect($2 * interval '1 millisecond', $1) AS n",
			 COLLECT_BATCH, window_ms),
		out);
}

int await_links_collect(struct metadb *db, struct collected *out)
{
	return await_collected(
		db, DB_WRITE("SELECT seen, gone FROM links_collect($1)", COLLECT_BATCH), out);
}

int await_blobs_collect(struct metadb *db, struct collected *out)
{
	return await_collected(
		db, DB_WRITE("SELECT seen, gone FROM blobs_collect($1)", COLLECT_BATCH), out);
}

int await_versions_describe(struct metadb *db, struct collected *out)
{
	return await_collected(
		db, DB_WRITE("SELECT seen, gone FROM versions_describe($1)", COLLECT_BATCH),
		out);
}

int await_versions_count(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT versions_count($1)", COUNT_BATCH));
}

static int await_expire(struct metadb *db, const struct db_query *q, int64_t *past)
{
	struct arena *a = arena_new();
	json_t *row;
	int rc = await_db_object(db, a, q, &row);

	if (rc == 0) {
		rc = (int)row_int(row, "gone");
		*past = row_int(row, "upto");
	}
	arena_free(a);
	return rc;
}

int await_audit_expire(struct metadb *db, int days, int64_t *past)
{
	return await_expire(db,
			    DB_WRITE("SELECT gone, upto FROM audit_expire($1, $2, $3)", days,
				     *past, COLLECT_BATCH),
			    past);
}

int await_tokens_expire(struct metadb *db, int days, int64_t *past)
{
	return await_expire(db,
			    DB_WRITE("SELECT gone, upto FROM tokens_expire($1, $2, $3)", days,
				     *past, COLLECT_BATCH),
			    past);
}

static void take_purge(struct purge *p, struct pg_rows *r, int row)
{
	struct slice digest = pg_bytes(r, row, 1);
	int64_t gen = pg_int(r, row, 0);
	struct purge_pair *pair = &p->pair[p->pairs];

	if (p->gens == 0 || p->gen[p->gens - 1] != gen)
		p->gen[p->gens++] = gen;
	if (digest.data == NULL)
		return;
	if (digest.len != sizeof(pair->digest)) {
		r->error = ERR_CORRUPT;
		return;
	}
	memcpy(pair->digest, digest.data, sizeof(pair->digest));
	pair->gen = (uint64_t)gen;
	p->pairs++;
}

int await_purge_list(struct metadb *db, struct arena *a, int64_t window_ms, int64_t most,
		     struct purge *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;
	struct pg_rows *r;
	int count;
	int rc;

	s = pg_tx_add(tx, "SELECT gen, digest FROM "
			  "purge_list($1 * interval '1 millisecond', $2)");
	pg_bind_int8(s, window_ms);
	pg_bind_int8(s, most);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	count = pg_rows_count(r);
	memset(out, 0, sizeof(*out));
	out->gen = arena_alloc(a, (size_t)count * sizeof(out->gen[0]) + 1);
	out->pair = arena_alloc(a, (size_t)count * sizeof(out->pair[0]) + 1);
	for (int i = 0; i < count; i++)
		take_purge(out, r, i);
	return pg_tx_error(tx);
}

int await_deletion_delay_report(struct metadb *db, const char *address, int64_t delay_ms)
{
	return await_db_exec(db, DB_WRITE("SELECT true FROM deletion_delay_report($1, "
					  "$2 * interval '1 millisecond')",
					  address, delay_ms));
}

int await_deletion_delay(struct metadb *db, int64_t own_ms, int64_t *out_ms)
{
	return await_db_int64(db,
			      DB_READ("SELECT (1000 * extract(epoch FROM "
				      "deletion_delay($1 * interval '1 millisecond')))::bigint",
				      own_ms),
			      out_ms);
}

int await_purge_finish(struct metadb *db, const struct purge *p)
{
	struct arena *a = arena_new();
	struct pg_array parts, nodes;
	int rc;

	pg_array_init(&parts, a, PG_INT2, p->failures);
	pg_array_init(&nodes, a, PG_INT4, p->failures);
	for (size_t i = 0; i < p->failures; i++) {
		pg_array_int2(&parts, p->failed[i].part);
		pg_array_int4(&nodes, p->failed[i].node);
	}
	rc = await_db_count(db, DB_WRITE("SELECT purge_finish($1, $2, $3)",
					 db_int8s(p->gen, p->gens), &parts, &nodes));
	arena_free(a);
	return rc;
}

/* Returns 1 if a selected layer remains, for example because the keeper has locked its rows. */
static int await_reclaim_collect(struct metadb *db, const json_t *selection)
{
	const char *gens = row_text(selection, "gens");
	int rc = 0;

	for (int at = 0; rc == 0 && at < row_int(selection, "layers"); at += COLLECT_BATCH)
		rc = await_db_exec(db,
				   DB_WRITE("SELECT true FROM reclaim_collect($1::timestamptz, "
					    "($2::bigint[])[$3:$4])",
					    row_text(selection, "cutoff"), gens, at + 1,
					    at + COLLECT_BATCH));
	if (rc < 0)
		return rc;
	return await_db_bool(db, DB_READ("SELECT EXISTS (SELECT FROM blob "
					 "WHERE gen = ANY ($1::bigint[]))",
					 gens));
}

int await_reclaim(struct metadb *db, struct arena *a, const struct actor *who,
		  const char *confirmation, json_t **out)
{
	int64_t deadline_ms;
	int rc;

	if (confirmation == NULL)
		return await_db_object(
			db, a, DB_WRITE("SELECT * FROM reclaim_preview($1)", RECLAIM_MAX), out);
	rc = await_db_object(
		db, a,
		DB_WRITE("SELECT * FROM reclaim_select($1, $2)", confirmation, RECLAIM_MAX),
		out);
	if (rc < 0 || json_is_string(json_object_get(*out, "refusal")))
		return rc;
	deadline_ms = clock_now_ms() + RECLAIM_WAIT_MS;
	do
		rc = await_reclaim_collect(db, *out);
	while (rc > 0 && clock_now_ms() < deadline_ms &&
	       (rc = await_sleep(RECLAIM_RETRY_MS)) == 0);
	if (rc < 0)
		return rc;
	return await_db_object(db, a,
			       DB_WRITE("SELECT * FROM reclaim_finish(" ACTOR_SQL
					", $5, $6::bigint[])",
					who, row_int(*out, "stamp"), row_text(*out, "gens")),
			       out);
}

int await_rights_changes_prune(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT rights_changes_prune(5000)"));
}

static void read_server_status(void *element, struct pg_rows *r, int row)
{
	struct server_status *out = element;

	out->adopted = pg_bool(r, row, 0);
	out->behind = pg_bool(r, row, 1);
	out->position.adoption = pg_int(r, row, 2);
	out->position.wal_end = pg_int(r, row, 3);
	out->position.gen = pg_int(r, row, 4);
	out->failed_over = pg_bool(r, row, 5);
	out->undecided = pg_bool(r, row, 6);
}

int await_server_status(struct metadb *db, const struct server_position *seen,
			struct server_status *out)
{
	return await_db_value(
		db,
		DB_WRITE("SELECT is_adopted, is_behind, adoption, place, gen, false, false "
			 "FROM server_seen($1, $2, $3)",
			 seen->adoption, seen->wal_end, seen->gen),
		read_server_status, out);
}

int await_server_follow(struct metadb *db, const struct server_position *seen,
			int64_t last_wal_end, struct server_status *out)
{
	struct pg_witnesses w = pg_survey_witnesses(pg_pool_survey(db->pool));
	int rc = await_db_value(
		db,
		DB_WRITE("SELECT * FROM server_examine($1, $2, $3, $4, $5, $6, $7, $8)",
			 seen->adoption, seen->wal_end, seen->gen, last_wal_end, w.timeline,
			 w.diverged, db_int8s(w.uptime_ms, w.count), w.may_change),
		read_server_status, out);

	if (rc == 0 && out->undecided)
		pg_pool_verify_again(db->pool);
	return rc;
}

int await_cluster_adopt(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT cluster_adopt()"));
}
