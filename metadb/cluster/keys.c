/* Stores public cluster keys, and packs them into the list that storage daemons receive. */
#include "metadb/cluster/keys.h"

#include "metadb/core/metadb_private.h"

int await_gateway_key(struct metadb *db, const struct peer_key *key, const char *gateway)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT gateway_key_note($1, $2, NULL) > 0");

	pg_bind_bytes(s, key->bytes, sizeof(key->bytes));
	pg_bind_text(s, gateway);
	return await_bool(tx, a);
}

static int await_revoke(struct metadb *db, const struct peer_key *key, const char *sql)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);

	pg_bind_bytes(pg_tx_add(tx, sql), key->bytes, sizeof(key->bytes));
	return await_bool(tx, a);
}

int await_key_revoke(struct metadb *db, const struct peer_key *key)
{
	return await_revoke(db, key, "SELECT key_revoke($1)");
}

int await_keeper_key_revoke(struct metadb *db, const struct peer_key *key)
{
	return await_revoke(db, key, "SELECT keeper_key_revoke($1)");
}

int await_key_list(struct metadb *db, struct arena *a, int64_t known, struct peer_list *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT number, packed FROM keys_packed($1, $2)");
	struct slice packed;
	int rc;

	pg_bind_int8(s, known);
	pg_bind_int4(s, PEER_LIST_MAX);
	rc = await_pg_tx(tx);
	if (rc < 0 || pg_null(pg_tx_rows(tx, 0), 0, 1))
		return rc;
	packed = pg_bytes(pg_tx_rows(tx, 0), 0, 1);
	rc = peer_list_read(pg_int(pg_tx_rows(tx, 0), 0, 0), packed.data, packed.len, out);
	return rc < 0 ? rc : 1;
}

int await_keys_distributed(struct metadb *db, struct arena *a, int64_t number, bool closed,
			   struct slice *old)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT keys_note_told($1, $2)");
	int rc;

	pg_bind_int8(s, number);
	pg_bind_bool(s, closed);
	rc = await_pg_tx(tx);
	*old = (struct slice){0};
	if (rc == 0 && !pg_null(pg_tx_rows(tx, 0), 0, 0))
		*old = pg_bytes(pg_tx_rows(tx, 0), 0, 0);
	return rc;
}

int await_keys_rotate(struct metadb *db)
{
	struct arena *a = arena_new();
	struct pg_tx *tx = pg_tx_new(db, a, PG_WRITE);

	pg_tx_add(tx, "SELECT keys_rotate()");
	return await_number(tx, a);
}

static void read_key_row(void *element, struct pg_rows *r, int i)
{
	*(struct key_row *)element =
		(struct key_row){pg_text(r, i, 0), pg_text(r, i, 1), pg_text(r, i, 2),
				 pg_text(r, i, 3), pg_text(r, i, 4)};
}

int await_key_rows(struct metadb *db, struct arena *a, struct key_row **out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	int rc;

	/* keys_note_told() deletes a replaced key after the same interval. */
	pg_tx_add(tx, "SELECT encode(public, 'hex'), CASE kind WHEN 0 THEN 'revoked' "
		      "ELSE 'gateway' END, name, to_char(made_at AT TIME ZONE 'UTC', "
		      "'YYYY-MM-DD'), CASE WHEN kind = 0 THEN '' "
		      "WHEN replaced_at IS NOT NULL THEN 'replaced; expires at ' || "
		      "to_char((replaced_at + interval '10 minutes') AT TIME ZONE 'UTC', "
		      "'YYYY-MM-DD HH24:MI') || ' UTC' "
		      "WHEN replaces IS NOT NULL THEN 'new; not in use yet' ELSE '' END "
		      "FROM peer_key UNION ALL SELECT encode(key, 'hex'), 'storage', name, "
		      "to_char(key_since AT TIME ZONE 'UTC', 'YYYY-MM-DD'), '' "
		      "FROM node WHERE key_since < 'infinity' AND retired_at IS NULL "
		      "AND key IS NOT NULL ORDER BY 2, 3, 1");
	*out = await_pg_list(tx, sizeof(**out), read_key_row, &rc);
	return rc;
}
