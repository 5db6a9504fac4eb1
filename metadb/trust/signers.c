/* Calls the functions of trust/signers.sql and attachments.sql. */
#include "metadb/trust/signers.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"

static void read_page(void *out, struct pg_rows *r, int row)
{
	*(struct signer_page *)out =
		(struct signer_page){pg_text(r, row, 0), pg_int(r, row, 1)};
}

int await_signers(struct metadb *db, struct arena *a, int64_t account_id, int64_t skip,
		  int64_t max, struct signer_page *out)
{
	return await_db_row(
		db, a,
		DB_READ("SELECT coalesce(jsonb_agg(signer_json(p.s) ORDER BY (p.s).name), "
			"'[]')::text, (SELECT count(*) FROM signer WHERE account_id = $1) "
			"FROM (SELECT s FROM signer s WHERE s.account_id = $1 "
			"ORDER BY s.name LIMIT $2 OFFSET $3) p",
			account_id, max, skip),
		read_page, out);
}

int await_signer(struct metadb *db, struct arena *a, int64_t account_id, const char *name,
		 const char **out)
{
	return await_db_text(db, a,
			     DB_READ("SELECT signer_json(s)::text FROM signer s "
				     "WHERE s.account_id = $1 AND s.name = $2",
				     account_id, name),
			     out);
}

static void read_stored(void *out, struct pg_rows *r, int row)
{
	*(struct signer_stored *)out =
		(struct signer_stored){pg_bool(r, row, 0), pg_text(r, row, 1)};
}

int await_signer_put(struct metadb *db, struct arena *a, const struct actor *who,
		     int64_t account_id, const char *name, const char *document,
		     struct signer_stored *out)
{
	return await_db_row(db, a,
			    DB_WRITE("SELECT created, stored::text FROM signer_put(" ACTOR_SQL
				     ", $5, $6, $7::jsonb)",
				     who, account_id, name, document),
			    read_stored, out);
}

int await_signer_remove(struct metadb *db, struct arena *a, const struct actor *who,
			int64_t account_id, const char *name, const char **used_by)
{
	return await_db_text(
		db, a,
		DB_WRITE("SELECT signer_remove(" ACTOR_SQL ", $5, $6)", who, account_id, name),
		used_by);
}

static void read_id(void *out, struct pg_rows *r, int row)
{
	*(int64_t *)out = pg_int(r, row, 0);
}

int await_versions_attached_to(struct metadb *db, struct arena *a, int64_t package_id,
			       const struct digest *subject, int64_t after, int most,
			       int64_t *ids, int64_t *next)
{
	int count;
	const int64_t *found =
		await_db_rows(db, a,
			      DB_READ("SELECT versions_attached_to($1, $2, $3, $4, $5)",
				      package_id, subject, after, (int32_t)(most + 1)),
			      read_id, sizeof(*found), &count);

	for (int i = 0; i < count && i < most; i++)
		ids[i] = found[i];
	*next = count > most ? found[most - 1] : 0;
	return count > most ? most : count;
}
