/* The functions of the handle that all rooms of metadb/ use. */
#include "metadb/core/metadb.h"

#include "metadb/core/metadb_private.h"
#include "proto/base/log.h"
#include "proto/settings/settings.h"

bool metadb_up(const struct metadb *db, FILE *why)
{
	if (!pg_pool_up(pg_router_reader(&db->router), why))
		return false;
	if (db->schema_seen == 0 || db->schema_seen >= db->schema_needed)
		return true;
	if (why != NULL)
		fprintf(why,
			"the database has schema version %d, but this program needs %d; run "
			"`packhouse-metadb migrate`\n",
			db->schema_seen, db->schema_needed);
	return false;
}

const char *metadb_last_error(const struct metadb *db)
{
	return pg_pool_last_error(db->pool);
}

const char *metadb_error_text(const struct metadb *db, int rc)
{
	const char *why = db == NULL ? NULL : metadb_last_error(db);

	return why != NULL && (rc == ERR_UNAVAILABLE || rc == ERR_UNKNOWN_OUTCOME ||
			       rc == ERR_PROTOCOL)
		       ? why
		       : err_text(rc);
}

bool metadb_adopted(const struct metadb *db)
{
	return db->adopted;
}

bool metadb_shut_down(const struct metadb *db)
{
	return pg_pool_shut_down(db->pool);
}

void metadb_set_quiet(struct metadb *db, bool quiet)
{
	pg_pool_set_quiet(db->pool, quiet);
}

uint64_t metadb_reconnects(const struct metadb *db)
{
	return pg_pool_reconnects(db->pool);
}

int64_t heartbeat_timeout_ms(void)
{
	return settings()->keeper_heartbeat_timeout;
}

void pg_bind_actor(struct pg_stmt *s, const struct actor *who)
{
	const char *rq = log_rq();

	assert(s->count == 0);
	if (who == NULL || who->account_id == 0)
		pg_bind_null(s, PG_INT8);
	else
		pg_bind_int8(s, who->account_id);
	if (who == NULL || who->token_id == 0)
		pg_bind_null(s, PG_INT8);
	else
		pg_bind_int8(s, who->token_id);
	pg_bind_text(s, rq[0] == '\0' ? NULL : arena_strdup(s->arena, rq));
	pg_bind_text(s, who == NULL ? NULL : who->remote);
}

int await_done(struct pg_tx *tx, struct arena *a)
{
	int rc = await_pg_tx(tx);

	arena_free(a);
	return rc;
}

int await_number(struct pg_tx *tx, struct arena *a)
{
	int rc = await_pg_tx(tx);

	if (rc == 0 && pg_rows_count(pg_tx_rows(tx, 0)) > 0)
		rc = (int)pg_int(pg_tx_rows(tx, 0), 0, 0);
	if (rc >= 0 && pg_tx_error(tx) < 0)
		rc = pg_tx_error(tx);
	arena_free(a);
	return rc;
}

static int await_bool(struct pg_tx *tx, struct arena *a)
{
	int rc = await_pg_tx(tx);

	if (rc == 0)
		rc = pg_bool(pg_tx_rows(tx, 0), 0, 0);
	if (rc >= 0 && pg_tx_error(tx) < 0)
		rc = pg_tx_error(tx);
	arena_free(a);
	return rc;
}

int await_yes(struct pg_tx *tx, struct arena *a, int no)
{
	int rc = await_bool(tx, a);

	return rc < 0 ? rc : rc ? 0 : no;
}
