/* Stores public cluster keys, and packs them into the list that storage daemons receive. */
#include "metadb/cluster/keys.h"

#include "metadb/core/metadb_private.h"

int await_gateway_key(struct metadb *db, const struct peer_key *key, const char *gateway)
{
	return await_db_bool(db, DB_WRITE("SELECT gateway_key_note($1, $2, NULL) > 0",
					  db_bytes(key->bytes, sizeof(key->bytes)), gateway));
}

int await_key_revoke(struct metadb *db, const struct peer_key *key)
{
	return await_db_bool(db, DB_WRITE("SELECT key_revoke($1)",
					  db_bytes(key->bytes, sizeof(key->bytes))));
}

int await_keeper_key_revoke(struct metadb *db, const struct peer_key *key)
{
	return await_db_bool(db, DB_WRITE("SELECT keeper_key_revoke($1)",
					  db_bytes(key->bytes, sizeof(key->bytes))));
}

int await_host_keys_revoke(struct metadb *db, const char *host)
{
	return await_db_count(db, DB_WRITE("SELECT host_keys_revoke($1)", host));
}

int await_enrollment(struct metadb *db)
{
	return await_db_bool(db, DB_READ("SELECT enrollment_open FROM cluster"));
}

int await_enrollment_set(struct metadb *db, bool open)
{
	return await_db_bool(db, DB_WRITE("SELECT enrollment_set($1)", open));
}

int await_daemon_key_allow(struct metadb *db, const struct peer_key *key)
{
	return await_db_bool(db, DB_WRITE("SELECT daemon_key_allow($1)",
					  db_bytes(key->bytes, sizeof(key->bytes))));
}

static void read_daemon_key(void *element, struct pg_rows *r, int i)
{
	struct daemon_key *d = element;

	d->uuid = pg_text(r, i, 1);
	if (peer_key_parse(pg_text(r, i, 0), &d->key) < 0)
		d->key.set = false;
}

int await_daemon_keys(struct metadb *db, struct arena *a, struct daemon_keys *out)
{
	int open = await_enrollment(db);

	if (open < 0)
		return open;
	out->enrollment_open = open;
	out->key = await_db_rows(
		db, a,
		DB_READ("SELECT encode(k, 'hex'), uuid::text "
			"FROM node, unnest(ARRAY[key, next_key]) k "
			"WHERE k IS NOT NULL AND retired_at IS NULL UNION ALL "
			"SELECT encode(public, 'hex'), '' FROM peer_key WHERE kind = 3"),
		read_daemon_key, sizeof(*out->key), &out->count);
	return out->count < 0 ? out->count : 0;
}

struct packed_keys {
	int64_t number;
	struct slice bytes; /* NULL: the list has not changed */
};

static void read_packed_keys(void *out, struct pg_rows *r, int row)
{
	*(struct packed_keys *)out =
		(struct packed_keys){pg_int(r, row, 0), pg_bytes(r, row, 1)};
}

int await_key_list(struct metadb *db, struct arena *a, int64_t known, struct peer_list *out)
{
	struct packed_keys keys;
	/* The condition avoids the function's query, which is planned again in every call. */
	int rc = await_db_row(db, a,
			      DB_READ("SELECT number, packed FROM keys_packed($1, $2) "
				      "WHERE (SELECT keys_number FROM cluster) <> $1",
				      known, (int32_t)PEER_LIST_MAX),
			      read_packed_keys, &keys);

	if (rc < 0 || keys.bytes.data == NULL)
		return rc == ERR_NOT_FOUND ? 0 : rc;
	rc = peer_list_read(keys.number, keys.bytes.data, keys.bytes.len, out);
	return rc < 0 ? rc : 1;
}

static void read_bytes(void *out, struct pg_rows *r, int row)
{
	*(struct slice *)out = pg_bytes(r, row, 0);
}

int await_keys_distributed(struct metadb *db, struct arena *a, int64_t number, bool closed,
			   struct slice *old)
{
	*old = (struct slice){};
	return await_db_row(db, a, DB_WRITE("SELECT keys_note_told($1, $2)", number, closed),
			    read_bytes, old);
}

int await_keys_in_effect(struct metadb *db)
{
	return await_db_bool(db, DB_READ("SELECT keys_told >= keys_number FROM cluster"));
}

int await_keys_rotate(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT keys_rotate()"));
}

static void read_key_row(void *element, struct pg_rows *r, int i)
{
	*(struct key_row *)element =
		(struct key_row){pg_text(r, i, 0), pg_text(r, i, 1), pg_text(r, i, 2),
				 pg_text(r, i, 3), pg_text(r, i, 4)};
}

int await_key_rows(struct metadb *db, struct arena *a, struct key_row **out)
{
	int rc;

	/* keys_note_told() deletes a replaced key after the same interval. */
	*out = await_db_rows(
		db, a,
		DB_READ("SELECT encode(public, 'hex'), CASE kind WHEN 0 THEN 'revoked' "
			"WHEN 3 THEN 'allowed' "
			"ELSE 'gateway' END, name, to_char(made_at AT TIME ZONE 'UTC', "
			"'YYYY-MM-DD'), CASE WHEN kind = 0 THEN '' "
			"WHEN kind = 2 THEN 'read-only' "
			"WHEN replaced_at IS NOT NULL THEN 'replaced; expires at ' || "
			"to_char((replaced_at + interval '10 minutes') AT TIME ZONE 'UTC', "
			"'YYYY-MM-DD HH24:MI') || ' UTC' "
			"WHEN replaces IS NOT NULL THEN 'new; not in use yet' ELSE '' END "
			"FROM peer_key UNION ALL SELECT encode(key, 'hex'), 'storage', name, "
			"to_char(key_since AT TIME ZONE 'UTC', 'YYYY-MM-DD'), '' "
			"FROM node WHERE key_since < 'infinity' AND retired_at IS NULL "
			"AND key IS NOT NULL ORDER BY 2, 3, 1"),
		read_key_row, sizeof(**out), &rc);
	return rc;
}
