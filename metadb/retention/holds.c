/* Creates, lists and releases holds, which are rows of retention_hold. */
#include "metadb/retention/holds.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

int await_retention_hold(struct metadb *db, struct arena *a, const struct actor *who,
			 const struct hold_request *hold, int64_t **unknown,
			 size_t *unknown_count)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT hold_place(" ACTOR_SQL ", $5, $6, $7, $8, $9, $10, $11)");
	int rc;

	pg_bind_actor(s, who);
	pg_bind_int8(s, hold->package_id);
	pg_bind_text(s, hold->cluster);
	pg_bind_digests(s, hold->digest, hold->count);
	pg_bind_int8(s, hold->seconds);
	pg_bind_bool(s, hold->by_admin);
	pg_bind_bool(s, hold->started);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	*unknown_count = pg_int8s(pg_tx_rows(tx, 0), 0, 0, a, unknown);
	for (size_t i = 0; i < *unknown_count; i++)
		(*unknown)[i]--;
	return pg_tx_error(tx);
}

static void read_hold(void *element, struct pg_rows *r, int row)
{
	struct retention_hold *h = element;

	pg_digest(r, row, 0, &h->digest);
	h->cluster = pg_text(r, row, 2);
	h->until = pg_int(r, row, 3);
	h->since = pg_int(r, row, 4);
}

int await_retention_holds(struct metadb *db, struct arena *a, int64_t package_id, int64_t skip,
			  int64_t most, struct retention_hold **out, int64_t *total)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT algorithm, digest, cluster, extract(epoch FROM until)::bigint, "
		    "extract(epoch FROM since)::bigint "
		    "FROM retention_hold WHERE package_id = $1 AND until > now() "
		    "ORDER BY algorithm, digest, cluster OFFSET $2 LIMIT $3");
	int rc, rows;

	pg_bind_int8(s, package_id);
	pg_bind_int8(s, skip);
	pg_bind_int8(s, most);
	s = pg_tx_add(tx, "SELECT count(*) FROM retention_hold WHERE package_id = $1 "
			  "AND until > now()");
	pg_bind_int8(s, package_id);
	*out = await_pg_list(tx, sizeof(**out), read_hold, &rows);
	rc = rows < 0 ? rows : 0;
	if (rc == 0)
		*total = pg_int(pg_tx_rows(tx, 1), 0, 0);
	return rc < 0 ? rc : rows;
}

int await_retention_release(struct metadb *db, const struct actor *who, int64_t package_id,
			    const char *cluster, bool any_creator)
{
	return await_db_bool(db, DB_WRITE("SELECT hold_release(" ACTOR_SQL ", $5, $6, $7)", who,
					  package_id, cluster, any_creator));
}
