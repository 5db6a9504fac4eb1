/*
 * Each function is one statement. The SQL functions and the reasons are in
 * storage/nodes.sql.
 */
#include "metadb/cluster/partitions.h"

#include <string.h>
#include <sys/param.h>

#include "metadb/core/metadb_private.h"
#include "proto/base/log.h"

static void take_claim(void *element, struct pg_rows *r, int i)
{
	*(struct partition_claim *)element =
		(struct partition_claim){.part = (uint16_t)pg_int(r, i, 0),
					 .node = (uint16_t)pg_int(r, i, 1),
					 .stamp = pg_int(r, i, 2)};
}

int await_partitions_claim(struct metadb *db, struct arena *a, const uint16_t *up,
			   size_t up_count, unsigned most, int64_t lease_ms, int64_t keeper,
			   struct partition_claim **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_WRITE("SELECT part, node, stamp FROM "
			 "partitions_claim($1, $2, $3 * interval '1 millisecond', $4)",
			 db_int4s(up, up_count), (int32_t)most, lease_ms, keeper),
		take_claim, sizeof(**out), &rc);
	return rc;
}

int await_degraded_claim(struct metadb *db, struct arena *a, const uint16_t *part, size_t parts,
			 const uint16_t *up, size_t up_count, unsigned most, int64_t lease_ms,
			 int64_t keeper, struct partition_claim **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_WRITE("SELECT part, node, stamp FROM "
			 "degraded_claim($1, $2, $3, $4 * interval '1 millisecond', $5)",
			 db_int2s(part, parts), db_int4s(up, up_count), (int32_t)most, lease_ms,
			 keeper),
		take_claim, sizeof(**out), &rc);
	return rc;
}

/* Transactions that may write here. Those of other databases may take days. What is no longer
 * found there has ended since. */
#define WRITERS_SQL                                                          \
	"pg_snapshot_xip(pg_current_snapshot()) x "                          \
	"WHERE NOT EXISTS (SELECT FROM pg_stat_activity s "                  \
	"WHERE s.backend_xid = x::xid AND s.datname <> current_database()) " \
	"AND NOT EXISTS (SELECT FROM pg_prepared_xacts p "                   \
	"WHERE p.transaction = x::xid AND p.database <> current_database())"
/* Have those ended that began before n.number? */
#define ENDED_SQL "NOT EXISTS (SELECT FROM " WRITERS_SQL " AND x::text::bigint < n.number)"

int await_keeper_heartbeat(struct metadb *db, int64_t incarnation, const char *endpoint,
			   int64_t silence_ms)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s;
	int64_t step;
	int rc;

	pg_tx_add(tx, "SELECT clock_check()");
	s = pg_tx_add(tx, "SELECT keeper_beat($1, $2, $3 * interval '1 millisecond')");
	pg_bind_int8(s, incarnation);
	pg_bind_text(s, endpoint);
	pg_bind_int8(s, silence_ms);
	pg_bind_int8(pg_tx_add(tx, "UPDATE keeper SET writer = w.number, writer_since = now() "
				   "FROM (SELECT (SELECT x::text::bigint FROM " WRITERS_SQL
				   " ORDER BY x LIMIT 1) AS number) w "
				   "WHERE incarnation = $1 "
				   "AND writer IS DISTINCT FROM w.number"),
		     incarnation);
	rc = await_pg_tx(tx);
	if (rc == 0) {
		step = pg_int(pg_tx_rows(tx, 0), 0, 0);
		rc = (int)pg_int(pg_tx_rows(tx, 1), 0, 0);
		if (step > 0)
			log_info("pausing deletion after a shutdown or a step of the clock",
				 "seconds=%lld", (long long)step);
		else if (step < 0)
			log_warn("the database server's clock was set back", "seconds=%lld",
				 (long long)-step);
	}
	arena_free(a);
	return rc;
}

int await_partitions_finish(struct metadb *db, const struct partition_claim *claim,
			    size_t count)
{
	struct arena *a = arena_new();
	struct pg_array part, node, stamp, verdict;
	int rc;

	pg_array_init(&part, a, PG_INT2, count);
	pg_array_init(&node, a, PG_INT4, count);
	pg_array_init(&stamp, a, PG_INT8, count);
	pg_array_init(&verdict, a, PG_INT2, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int2(&part, claim[i].part);
		pg_array_int4(&node, claim[i].node);
		pg_array_int8(&stamp, claim[i].stamp);
		pg_array_int2(&verdict, claim[i].verdict);
	}
	rc = await_db_exec(db, DB_WRITE("SELECT 0 FROM partitions_settle($1, $2, $3, $4)",
					&part, &node, &stamp, &verdict));
	arena_free(a);
	return rc;
}

int await_partitions_retry(struct metadb *db)
{
	return await_db_exec(db, DB_WRITE("SELECT 0 FROM partitions_retry()"));
}

int await_partitions_due(struct metadb *db, const uint16_t *part, size_t count, uint16_t node,
			 bool urgent)
{
	return await_db_exec(db, DB_WRITE("SELECT 0 FROM partitions_due($1, $2, $3)",
					  db_int2s(part, count), (int32_t)node, urgent));
}

int await_partition_due(struct metadb *db, uint16_t part, uint16_t node)
{
	return await_partitions_due(db, &part, 1, node, true);
}

int await_partitions_doubt(struct metadb *db, const uint16_t *part, size_t count)
{
	return await_db_exec(
		db, DB_WRITE("SELECT 0 FROM partitions_doubt($1)", db_int2s(part, count)));
}

int await_partitions_due_by_age(struct metadb *db, int64_t age_ms, unsigned most)
{
	return await_db_count(
		db, DB_WRITE("SELECT partitions_due_by_age($1 * interval '1 millisecond', $2)",
			     age_ms, (int32_t)most));
}

static void take_life(void *element, struct pg_rows *r, int i)
{
	*(struct node_life *)element =
		(struct node_life){.id = (uint16_t)pg_int(r, i, 0),
				   .incarnation = (uint64_t)pg_int(r, i, 1),
				   .compared = pg_bool(r, i, 2),
				   .silent = pg_bool(r, i, 3)};
}

int await_node_lives(struct metadb *db, struct arena *a, struct node_life **out)
{
	int rc;

	*out = await_db_rows(
		db, a,
		DB_READ("SELECT id, incarnation, compared_incarnation = incarnation, "
			"seen_at < now() - " HEARTBEAT_TIMEOUT_SQL " FROM node "
			"WHERE retired_at IS NULL AND EXISTS (SELECT FROM node "
			"WHERE retired_at IS NULL AND incarnation <> compared_incarnation) "
			"ORDER BY id",
			heartbeat_timeout_ms()),
		take_life, sizeof(**out), &rc);
	return rc;
}

int await_node_started(struct metadb *db, const struct node_life *n, int64_t epoch,
		       const uint16_t *part, size_t count, const uint16_t *alike, size_t alikes)
{
	return await_db_count(db, DB_WRITE("SELECT node_resume($1, $2, $3, $4, $5)::integer",
					   (int32_t)n->id, (int64_t)n->incarnation, epoch,
					   db_int2s(part, count), db_int2s(alike, alikes)));
}

static bool was_compared(const struct node_debts *last, const struct node_debt *n)
{
	for (size_t i = 0; i < last->count; i++)
		if (last->node[i].id == n->id && last->node[i].incarnation == n->incarnation)
			return last->node[i].compared;
	return false;
}

int await_node_debts(struct metadb *db, struct arena *a, const struct node_debts *last,
		     struct node_debts *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s;
	struct pg_rows *r;
	int rc;

	/* Without a map nobody lacks anything, and starts are not dealt with. */
	s = pg_tx_add(tx, "SELECT (SELECT last_value FROM partition_owes_stamp), n.id, "
			  "n.incarnation, n.incarnation = n.compared_incarnation "
			  "OR NOT EXISTS (SELECT FROM cluster_map), coalesce(o.parts, 0) "
			  "FROM node n LEFT JOIN (SELECT node, count(*) AS parts "
			  "FROM partition_owes WHERE urgent AND node <> 0 AND stamp <= $1 "
			  "GROUP BY node) o ON o.node = n.id WHERE n.retired_at IS NULL");
	pg_bind_int8(s, last->stamp);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	out->count = (size_t)pg_rows_count(r);
	out->node = arena_alloc(a, (out->count + 1) * sizeof(*out->node));
	out->stamp = out->count > 0 ? pg_int(r, 0, 0) : 0;
	for (size_t i = 0; i < out->count; i++) {
		struct node_debt *n = &out->node[i];

		*n = (struct node_debt){.id = (uint16_t)pg_int(r, (int)i, 1),
					.incarnation = (uint64_t)pg_int(r, (int)i, 2),
					.compared = pg_bool(r, (int)i, 3),
					.parts = (uint32_t)pg_int(r, (int)i, 4)};
		n->known = n->compared && was_compared(last, n);
	}
	return pg_tx_error(tx);
}

/*
 * The last row has no chunk but what holds for all of them. Whether a gen is dead or lost is
 * looked up in an index for each row, also with a plan from a time when the tables were small:
 * therefore LIMIT 1. That takes longer than all the rest, so it is left out if nobody asks
 * ($3), or nothing is lost. Partitions are in order of digests.
 */
static const char rows_sql[] =
	"SELECT c.part, c.digest, c.gen, c.len, "
	"CASE WHEN $3 THEN (SELECT true FROM instance "
	"WHERE gen = c.gen AND dead_at IS NOT NULL LIMIT 1) END IS NOT NULL, "
	"CASE WHEN (SELECT true FROM blob WHERE lost_at IS NOT NULL LIMIT 1) "
	"THEN (SELECT true FROM blob "
	"WHERE gen = c.gen AND lost_at IS NOT NULL LIMIT 1) END IS NOT NULL, "
	"NULL::bigint[], NULL::boolean, NULL::bigint, NULL::bigint, NULL::bigint, "
	"NULL::bigint, NULL::boolean, NULL::bigint[], NULL::bigint[], "
	"NULL::boolean FROM partition_chunks($1, $4, $5, $6, $7, $8) c "
	"UNION ALL SELECT NULL, NULL, NULL, NULL, NULL, NULL, "
	"ARRAY(SELECT gen FROM upload ORDER BY gen), adopted(), "
	"(SELECT max(epoch) FROM cluster_map), (SELECT last_value FROM instance_gen_seq), "
	"l.skipped_from, l.skipped_to, " ENDED_SQL
	", ARRAY(SELECT (part::bigint << 32) | (from_node::bigint << 16) | to_node "
	"FROM partition_move WHERE part = ANY ($1)), "
	"ARRAY(SELECT (id::bigint << 1) | (state - 2) FROM node "
	"WHERE state >= 2 AND retired_at IS NULL), "
	"coalesce(l.extras_kept_until > deletion_time(), false) "
	"FROM cluster l CROSS JOIN (SELECT $2::bigint AS number) n "
	"ORDER BY 2 NULLS LAST, 3";

static bool same_pair(const struct partition_pair *a, const struct partition_pair *b)
{
	return a->gen == b->gen && memcmp(a->digest, b->digest, sizeof(a->digest)) == 0;
}

static void take_pair(struct partition_rows *out, struct pg_rows *r, int row)
{
	struct partition_pair *p = &out->pair[out->count];
	struct slice digest = pg_bytes(r, row, 1);

	if (digest.len != sizeof(p->digest)) {
		r->error = ERR_CORRUPT;
		return;
	}
	memcpy(p->digest, digest.data, sizeof(p->digest));
	p->part = (uint16_t)pg_int(r, row, 0);
	p->gen = (uint64_t)pg_int(r, row, 2);
	p->len = (uint32_t)pg_int(r, row, 3);
	p->dead = pg_bool(r, row, 4);
	p->lost = pg_bool(r, row, 5);
	/* A blob may hold the same chunk more than once. */
	if (out->count == 0 || !same_pair(p, p - 1))
		out->count++;
}

int await_transaction_number(struct metadb *db, int64_t *number)
{
	return await_db_int64(db, DB_WRITE("SELECT pg_current_xact_id()::text::bigint"),
			      number);
}

int await_transactions_ended(struct metadb *db, int64_t number, bool *ended)
{
	int rc = await_db_bool(
		db,
		DB_READ("SELECT " ENDED_SQL " FROM (SELECT $1::bigint AS number) n", number));

	*ended = rc > 0;
	return rc < 0 ? rc : 0;
}

static void take_moves(struct partition_rows *out, struct arena *a, struct pg_rows *r, int row)
{
	int64_t *packed;

	out->moves = pg_int8s(r, row, 13, a, &packed);
	out->move = arena_alloc(a, out->moves * sizeof(out->move[0]) + 1);
	for (size_t i = 0; i < out->moves; i++)
		out->move[i] = (struct partition_move){(uint16_t)(packed[i] >> 32),
						       (uint16_t)(packed[i] >> 16),
						       (uint16_t)packed[i]};
	out->leavings = pg_int8s(r, row, 14, a, &packed);
	out->leaving = arena_alloc(a, out->leavings * sizeof(out->leaving[0]) + 1);
	for (size_t i = 0; i < out->leavings; i++)
		out->leaving[i] =
			(struct leaving_node){(uint16_t)(packed[i] >> 1), packed[i] & 1};
}

bool chunk_range_ends_before(const struct chunk_range *r, const unsigned char digest[32],
			     uint64_t gen)
{
	int order = memcmp(r->last.digest, digest, sizeof(r->last.digest));

	return r->truncated && (order < 0 || (order == 0 && r->last.gen < gen));
}

void chunk_range_truncate(struct chunk_range *r, const unsigned char digest[32], uint64_t gen)
{
	/* A digest's generations stay together if they fit, because one can repair another. */
	if (memcmp(r->after.digest, digest, sizeof(r->after.digest)) != 0)
		gen = 0;
	if (chunk_range_ends_before(r, digest, gen))
		return;
	memcpy(r->last.digest, digest, sizeof(r->last.digest));
	r->last.gen = gen;
	r->truncated = true;
}

int await_partition_rows(struct metadb *db, struct arena *a, const uint16_t *part, size_t count,
			 struct chunk_range *range, int64_t number, bool dead,
			 struct partition_rows *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, rows_sql);
	struct pg_rows *r;
	int rows;
	int rc;

	pg_bind_int2s(s, part, count);
	pg_bind_int8(s, number);
	pg_bind_bool(s, dead);
	pg_bind_bytes(s, range->after.digest, sizeof(range->after.digest));
	pg_bind_int8(s, (int64_t)MIN(range->after.gen, INT64_MAX));
	pg_bind_bytes(s, range->last.digest, range->truncated ? sizeof(range->last.digest) : 0);
	pg_bind_int8(s, (int64_t)MIN(range->last.gen, INT64_MAX));
	pg_bind_int8(s, (int64_t)range->limit);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	rows = pg_rows_count(r);
	if (rows == 0)
		return ERR_PROTOCOL;
	memset(out, 0, sizeof(*out));
	out->pair = arena_alloc(a, (size_t)rows * sizeof(out->pair[0]));
	for (int i = 0; i < rows - 1; i++)
		take_pair(out, r, i);
	if ((size_t)rows > range->limit && out->count > 0)
		chunk_range_truncate(range, out->pair[out->count - 1].digest,
				     out->pair[out->count - 1].gen);
	while (out->count > 0 &&
	       chunk_range_ends_before(range, out->pair[out->count - 1].digest,
				       out->pair[out->count - 1].gen))
		out->count--;
	out->open_count = pg_int8s(r, rows - 1, 6, a, &out->open);
	out->adopted = pg_bool(r, rows - 1, 7);
	out->epoch = pg_int(r, rows - 1, 8);
	out->last_gen = pg_int(r, rows - 1, 9);
	out->skipped_from = pg_int(r, rows - 1, 10);
	out->skipped_to = pg_int(r, rows - 1, 11);
	out->settled = pg_bool(r, rows - 1, 12);
	take_moves(out, a, r, rows - 1);
	out->extras_kept = pg_bool(r, rows - 1, 15);
	return pg_tx_error(tx);
}

int await_blobs_mark_lost(struct metadb *db, const struct partition_pair *pair, size_t count)
{
	struct arena *a = arena_new();
	struct pg_array gens, digests;
	int rc;

	pg_array_init(&gens, a, PG_INT8, count);
	pg_array_init(&digests, a, PG_BYTEA, count);
	for (size_t i = 0; i < count; i++) {
		pg_array_int8(&gens, (int64_t)pair[i].gen);
		pg_array_bytes(&digests, pair[i].digest, sizeof(pair[i].digest));
	}
	rc = await_db_count(db, DB_WRITE("SELECT blobs_mark_lost($1, $2)", &gens, &digests));
	arena_free(a);
	return rc;
}

static void take_lost(void *element, struct pg_rows *r, int i)
{
	struct partition_pair *p = element;
	struct slice digest = pg_bytes(r, i, 1);

	*p = (struct partition_pair){.part = (uint16_t)pg_int(r, i, 0),
				     .gen = (uint64_t)pg_int(r, i, 2)};
	if (digest.len == sizeof(p->digest))
		memcpy(p->digest, digest.data, sizeof(p->digest));
	else
		r->error = ERR_CORRUPT;
}

int await_lost_chunks(struct metadb *db, struct arena *a, uint64_t gen,
		      struct partition_pair **out)
{
	int rc;

	*out = await_db_rows(db, a,
			     DB_READ("SELECT DISTINCT c.part, c.digest, c.gen FROM blob b "
				     "JOIN chunk c ON c.gen = b.gen "
				     "WHERE b.gen = $1 AND b.lost_at IS NOT NULL "
				     "ORDER BY 1, 2",
				     (int64_t)gen),
			     take_lost, sizeof(**out), &rc);
	return rc;
}

int await_lost_partitions_due(struct metadb *db)
{
	return await_db_exec(
		db, DB_WRITE("SELECT partitions_due(ARRAY(SELECT unnest(ARRAY("
			     "SELECT c.part FROM chunk c WHERE c.gen = b.gen)) FROM blob b "
			     "WHERE b.lost_at IS NOT NULL), 0, true)"));
}

int await_blob_mark_found(struct metadb *db, uint64_t gen)
{
	return await_db_count(db,
			      DB_WRITE("SELECT blob_mark_found($1)::integer", (int64_t)gen));
}
