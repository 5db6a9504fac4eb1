/* Wrappers of the SQL functions of images/pull_records.sql. */
#include "metadb/packages/pull_records.h"

#include "metadb/core/query.h"
#include "proto/settings/settings.h"

int await_pull_records_append(struct metadb *db, const struct pull_batch *b)
{
	bool has_standby = settings()->database_standby_url[0] != '\0';
	int64_t now = clock_now_ms();

	return await_db_yes(
		db,
		DB_WRITE("SELECT pull_records_append($1, $2, $3, $4, $5::json, $6, $7, $8)",
			 b->source, b->number, now - b->since_ms, now - b->until_ms, b->records,
			 b->gap, has_standby, b->exiting),
		ERR_UNAVAILABLE);
}

int await_pull_records_aggregate(struct metadb *db)
{
	return await_db_bool(db, DB_WRITE("SELECT pull_records_aggregate()"));
}

int await_pull_records_expire(struct metadb *db, int days)
{
	return await_db_bool(db, DB_WRITE("SELECT pull_records_expire($1)", days));
}

int await_pull_records_page(struct metadb *db, struct arena *a, const struct pull_query *q,
			    json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT * FROM pull_records_search($1, $2, $3, $4, $5, $6, $7, $8, "
			"to_timestamp($9), to_timestamp($10), $11, $12, $13, $14, $15, $16)",
			db_id(q->namespace_id), db_id(q->package_id), q->owner, q->name,
			q->digest, q->login, q->token_hint, q->from, q->to, q->totals,
			db_id(q->at), q->word, q->limit, db_id(q->viewer_id),
			db_id(q->token_id)),
		row);
}
