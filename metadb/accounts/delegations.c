/* Lists, revokes and transfers delegations through identity/delegations.sql. */
#include "metadb/accounts/delegations.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

static void read_page(void *out, struct pg_rows *r, int row)
{
	*(struct delegation_page *)out =
		(struct delegation_page){pg_text(r, row, 0), pg_int(r, row, 1)};
}

int await_delegation_list(struct metadb *db, struct arena *a, const struct delegation_query *q,
			  struct delegation_page *out)
{
	return await_db_row(db, a,
			    DB_READ("SELECT * FROM delegations_page($1, $2, $3, $4, $5, $6)",
				    q->owner, q->kind, q->state, q->creator, q->offset,
				    q->limit),
			    read_page, out);
}

int await_delegations_change(struct metadb *db, const struct actor *who, int64_t owner,
			     const char *const *ids, size_t count, bool revoke)
{
	return await_db_count(db,
			      DB_WRITE("SELECT delegations_change(" ACTOR_SQL ", $5, $6, $7)",
				       who, owner, db_texts(ids, count), revoke));
}
