/* Calls trust/tag_moves.sql. */
#include "metadb/trust/tag_moves.h"

int await_tag_move_refusal(struct metadb *db, struct arena *a, const struct tag_move *move,
			   int64_t silence_ms, json_t **row)
{
	int rc = await_db_object(db, a,
				 DB_READ("SELECT * FROM tag_move_refusal($1, $2, $3, $4, $5, "
					 "$6 * interval '1 millisecond')",
					 db_id(move->package_id), move->tag,
					 db_id(move->version_id), move->digest, silence_ms),
				 row);

	if (rc == ERR_NOT_FOUND)
		*row = NULL;
	return rc == ERR_NOT_FOUND ? 0 : rc;
}

int await_tag_can_break(struct metadb *db, int64_t package_id, const char *tag)
{
	return await_db_bool(db, DB_READ("SELECT EXISTS (SELECT FROM tag WHERE package_id = $1 "
					 "AND name = $2) AND package_refuses_pulls($1)",
					 package_id, tag));
}
