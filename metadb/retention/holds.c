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

int await_retention_holds(struct metadb *db, struct arena *a, int64_t package_id, int64_t skip,
			  int64_t most, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT digest_text(algorithm, digest) AS digest, cluster, until, "
			"since, c.renewed_at, hold_cluster_overdue(c) IS TRUE AS overdue "
			"FROM retention_hold h LEFT JOIN hold_cluster c "
			"ON c.account_id = h.creator_id AND c.name = h.cluster "
			"WHERE package_id = $1 AND hold_in_force(h, now()) "
			"ORDER BY h.algorithm, h.digest, h.cluster OFFSET $2 LIMIT $3",
			package_id, skip, most),
		DB_READ("SELECT count(*) FROM retention_hold h "
			"WHERE package_id = $1 AND hold_in_force(h, now())",
			package_id),
		out);
}

int await_retention_release(struct metadb *db, const struct actor *who, int64_t package_id,
			    const char *cluster, bool any_creator)
{
	return await_db_bool(db, DB_WRITE("SELECT hold_release(" ACTOR_SQL ", $5, $6, $7)", who,
					  package_id, cluster, any_creator));
}

int await_hold_cluster_report(struct metadb *db, int64_t account_id, const char *cluster,
			      const struct hold_summary *summary)
{
	return await_db_exec(db, DB_WRITE("SELECT hold_cluster_report($1, $2, $3, $4, $5)",
					  account_id, cluster, summary->days, summary->held,
					  summary->unprotected));
}

int await_hold_clusters(struct metadb *db, struct arena *a, int64_t account_id, int64_t skip,
			int64_t most, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT c.name, a.login AS account, c.renewed_at, c.days, c.held, "
			"c.unprotected, hold_cluster_overdue(c) AS overdue FROM hold_cluster c "
			"LEFT JOIN account a ON a.id = c.account_id AND a.deleted_at IS NULL "
			"WHERE $1 IN (0, c.account_id) "
			"ORDER BY c.name, c.account_id OFFSET $2 LIMIT $3",
			account_id, skip, most),
		DB_READ("SELECT count(*) FROM hold_cluster WHERE $1 IN (0, account_id)",
			account_id),
		out);
}

int await_hold_cluster_retire(struct metadb *db, const struct actor *who, int64_t account_id,
			      const char *cluster)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT hold_cluster_retire(" ACTOR_SQL ", $5, $6)", who,
				     db_id(account_id), cluster),
			    ERR_NOT_FOUND);
}
