/* Queries that list, create, change and delete remotes. */
#include "metadb/remotes/manage.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/secrets/secrets.h"
#include "proto/async/task.h"

int await_remote_list(struct metadb *db, struct arena *a, int64_t account_id, int64_t offset,
		      int64_t limit, json_t **row)
{
	return await_db_object(db, a,
			       DB_READ("SELECT page, total FROM remotes_page($1, $2, $3)",
				       db_id(account_id), offset, limit),
			       row);
}

int await_remote_json(struct metadb *db, struct arena *a, int64_t id, const char **json)
{
	return await_db_text(
		db, a, DB_READ("SELECT remote_json(r)::text FROM remote r WHERE r.id = $1", id),
		json);
}

int await_remote_cache_json(struct metadb *db, struct arena *a, int64_t account_id,
			    const struct actor *viewer, bool site_admin, const char **json)
{
	return await_db_text(db, a,
			     DB_READ("SELECT remote_cache_json($1, $2, $3, $4)::text",
				     account_id, viewer->account_id, db_id(viewer->token_id),
				     site_admin),
			     json);
}

int await_remote_cache_expire(struct metadb *db, int64_t id, const char *const *names,
			      size_t count)
{
	return await_db_exec(db, DB_WRITE("SELECT remote_cache_expire($1, nullif($2, '{}'))",
					  id, db_texts(names, count)));
}

int await_remote_set(struct metadb *db, struct arena *a, const struct actor *who,
		     struct remote_change *change)
{
	const char *password = change->password;
	json_t *row;
	int rc = await_secret_encrypt(db, a, SECRET_REMOTE_PASSWORD, &password);

	if (rc < 0)
		return rc;
	if (change->id == 0 && change->mode == REMOTE_CACHE)
		rc = await_db_object(
			db, a,
			DB_WRITE("SELECT refusal, remote_id FROM cache_create(" ACTOR_SQL
				 ", $5, $6, $7, $8::jsonb, $9)",
				 who, db_id(change->account_id), change->organization,
				 change->visibility, change->fields, password),
			&row);
	else
		rc = await_db_object(
			db, a,
			DB_WRITE("SELECT refusal, remote_id FROM remote_set(" ACTOR_SQL
				 ", $5, $6, $7, $8, $9::jsonb, $10, $11)",
				 who, change->account_id, db_id(change->id), change->version,
				 db_int2((int)change->mode), change->fields, password,
				 change->take_over),
			&row);
	if (rc < 0)
		return rc;
	if (row_int(row, "refusal") == 0)
		change->id = row_int(row, "remote_id");
	return (int)row_int(row, "refusal");
}

int await_remote_delete(struct metadb *db, const struct actor *who, int64_t id, bool purge,
			bool force)
{
	enum { DELETED, HAS_PACKAGES, UNFINISHED, MIRRORED };
	int rc;

	do
		rc = await_db_count(db,
				    DB_WRITE("SELECT remote_delete(" ACTOR_SQL ", $5, $6, $7)",
					     who, id, purge, force));
	while (rc == UNFINISHED && !task_caller()->dry_run);
	if (rc == UNFINISHED) /* a dry run would repeat its first batch forever */
		return 0;
	return rc == HAS_PACKAGES ? ERR_CONFLICT : rc == MIRRORED ? ERR_PRECONDITION : rc;
}
