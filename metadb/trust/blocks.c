/* Calls trust/blocks.sql, block_changes.sql and block_preview.sql. */
#include "metadb/trust/blocks.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/model/digest.h"

int await_digests_block(struct metadb *db, struct arena *a, int64_t owner_id,
			const struct digest *const *digests, size_t count, const char **message)
{
	struct pg_array list;

	pg_array_init(&list, a, PG_BYTEA, count);
	for (size_t i = 0; i < count; i++)
		pg_array_bytes(&list, digests[i]->bytes, digest_size(digests[i]->algorithm));
	return await_db_text(db, a,
			     DB_READ("SELECT m FROM block_message(digests_block($1, $2)) m "
				     "WHERE m IS NOT NULL",
				     owner_id, &list),
			     message);
}

int await_block_list(struct metadb *db, struct arena *a, int64_t owner_id, int64_t skip,
		     int64_t max, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT digest_text(b.algorithm, b.digest) AS digest, b.reason, "
			"b.created_at, "
			"(SELECT a.login FROM account a WHERE a.id = b.created_by) "
			"AS created_by FROM (SELECT * FROM digest_block WHERE account_id = $1 "
			"ORDER BY id DESC LIMIT $2 OFFSET $3) b ORDER BY b.id DESC",
			owner_id, max, skip),
		DB_READ("SELECT count(*) FROM digest_block WHERE account_id = $1", owner_id),
		out);
}

/* The gateway adds the registry's own host names to the request r. */
#define HOSTS "ARRAY(SELECT lower(jsonb_array_elements_text(r -> 'hosts')))"

static int await_result(struct metadb *db, struct arena *a, const struct db_query *q,
			json_t **out)
{
	int rc = await_db_object(db, a, q, out);

	if (rc == 0)
		*out = json_object_get(*out, "result");
	return rc;
}

int await_block_list_resolve(struct metadb *db, struct arena *a, int64_t owner_id,
			     const json_t *request, int64_t viewer_id, json_t **out)
{
	return await_result(db, a,
			    DB_READ("SELECT block_list_resolve($1, r -> 'images', " HOSTS
				    ", $3) AS result FROM CAST($2 AS jsonb) r",
				    owner_id, request, db_id(viewer_id)),
			    out);
}

int await_blocks_store(struct metadb *db, const struct actor *who, int64_t owner_id,
		       const json_t *digests, const char *reason)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT blocks_store(" ACTOR_SQL ", $5, $6::jsonb, $7)",
				     who, owner_id, digests, reason),
			    ERR_FULL);
}

int await_block_revert_tags(struct metadb *db, struct arena *a, int64_t owner_id,
			    const json_t *request, json_t **out)
{
	return await_result(db, a,
			    DB_READ("SELECT to_jsonb(ARRAY(SELECT l FROM block_revert_tags($1, "
				    "r -> 'revert', " HOSTS
				    ") l)) AS result FROM CAST($2 AS jsonb) r",
				    owner_id, request),
			    out);
}

int await_block_preview(struct metadb *db, struct arena *a, int64_t owner_id,
			const json_t *request, int64_t after, int64_t viewer_id, json_t **out)
{
	return await_result(db, a,
			    DB_READ("SELECT block_preview($1, r -> 'images', $3, $4, " HOSTS
				    ") AS result "
				    "FROM CAST($2 AS jsonb) r",
				    owner_id, request, after, db_id(viewer_id)),
			    out);
}

int await_block_lift(struct metadb *db, const struct actor *who, int64_t owner_id,
		     const struct digest *d)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT block_lift(" ACTOR_SQL ", $5, $6)", who, owner_id,
				     db_bytes(d->bytes, digest_size(d->algorithm))),
			    ERR_NOT_FOUND);
}
