/* Wrappers of the SQL functions of identity/audit.sql. */
#include "metadb/accounts/audit_log.h"

#include <stdlib.h>

#include "proto/async/task.h"

/* Rows that one page examines at most. */
constexpr int AUDIT_WITHIN = 10000;
/* How long an ascending page waits for transactions that are writing to the log. */
constexpr int WRITERS_WAIT_MS = 3000;

/*
 * An event as the REST API shows it, except for `actor_ip`, which still has the port, and
 * `workflow`, which is the repository that the token acted for and the issuer's claims about
 * the CI job. `names` has the names for the IDs in `data`.
 */
#define ENTRY_COLUMNS                                                                      \
	"at_ms AS \"@timestamp\", id::text AS _document_id, action, at_ms AS created_at, " \
	"actor, actor_id, remote AS actor_ip, token_id, hint AS token_last_eight, "        \
	"ROW(repository, claims::json) AS workflow, request_id, package, package_id, "     \
	"detail::json AS data, coalesce(CASE WHEN action <> 'manifest.push' THEN "         \
	"audit_detail_names(detail::jsonb, id, $1) END, '{}') AS names, "                  \
	"audit_variant(action, detail::jsonb, actor_id, namespace_id) AS variant, "        \
	"repository IS NOT NULL AND token_of_codespace(token_id) AS codespace, "           \
	"namespace, namespace_id, namespace_kind, go_on"

/*
 * `_complete` is the keeper's position for webhooks, up to which this snapshot has every event.
 * It also holds on a standby, which cannot see the primary's open transactions.
 */
static int await_search(struct metadb *db, struct arena *a, const struct audit_query *q,
			struct audit_list *out, int64_t *complete, bool *standby)
{
	const json_t *end;
	size_t count;
	int rc;

	assert(q->count > 0 && q->count < INT32_MAX);
	rc = await_db_objects(
		db, a,
		DB_READ("SELECT " ENTRY_COLUMNS ", (SELECT done FROM hook_place) AS _complete, "
			"pg_is_in_recovery() AS _standby "
			"FROM audit_search(ROW($1, $2, $3, $4, $5, "
			"to_timestamp($6::bigint), to_timestamp($7::bigint), $8, "
			"$9, $10, nullif($11, '{}'))::audit_wish, $12, $13, $14, $15)",
			db_id(q->namespace_id), db_id(q->package_id), db_id(q->actor_id),
			db_id(q->repository_id), q->action, db_id(q->since), db_id(q->until),
			db_id(q->past), q->ascending, q->tag, db_int8s(q->token, q->tokens),
			db_texts(q->term, q->terms), (int32_t)q->count, (int64_t)q->bytes,
			AUDIT_WITHIN),
		&out->rows);
	if (rc < 0)
		return rc;
	count = json_array_size(out->rows);
	if (count == 0)
		return ERR_PROTOCOL;
	/* The last row is no event. */
	end = json_array_get(out->rows, count - 1);
	out->go_on = row_int(end, "go_on");
	*complete = row_int(end, "_complete");
	*standby = row_bool(end, "_standby");
	json_array_remove(out->rows, count - 1);
	return 0;
}

/*
 * Waits for the transactions that are writing to the log now. *upto is then the ID up to which
 * the log is complete, or 0 if they have not ended in time.
 */
static int await_writers(struct metadb *db, struct arena *a, int64_t *upto)
{
	int64_t deadline = clock_now_ms() + WRITERS_WAIT_MS, newest = 0;
	const char *writers = "{}";

	for (int64_t pause_ms = 2;; pause_ms += pause_ms / 2) {
		json_t *row;
		int rc = await_db_object(
			db, a,
			DB_READ("SELECT upto, writers::text, last "
				"FROM audit_cursor_next(0, $1, 1, $2, $3::text[])",
				INT64_MAX, newest, writers),
			&row);

		if (rc < 0)
			return rc;
		*upto = row_int(row, "last");
		if (*upto != 0 || clock_now_ms() >= deadline)
			return 0;
		newest = row_int(row, "upto");
		writers = row_text(row, "writers");
		if ((rc = await_sleep(pause_ms)) < 0)
			return rc;
	}
}

/* Ends an ascending page at an ID. Returns whether it went further. */
static bool truncate_page(struct audit_list *l, int64_t upto)
{
	size_t count = json_array_size(l->rows);
	bool truncated = l->go_on > upto;

	for (; count > 0 && audit_id(json_array_get(l->rows, count - 1)) > upto;
	     truncated = true)
		json_array_remove(l->rows, --count);
	if (truncated)
		l->go_on = 0;
	return truncated;
}

int await_audit_list(struct metadb *db, struct arena *a, const struct audit_query *q,
		     struct audit_list *out)
{
	int64_t complete, upto;
	bool standby;
	int rc = await_search(db, a, q, out, &complete, &standby);

	if (rc < 0 || !q->ascending || !truncate_page(out, complete) || standby)
		return rc;
	rc = await_writers(db, a, &upto);
	if (rc == 0)
		rc = await_search(db, a, q, out, &complete, &standby);
	if (rc < 0)
		return rc;
	if (!standby && upto > complete)
		complete = upto;
	if (!truncate_page(out, complete) || upto != 0)
		return 0;
	out->go_on = complete;
	return complete > q->past ? 0 : -EBUSY;
}

int await_audit_has_request(struct metadb *db, int64_t actor_id, const char *request_id)
{
	return await_db_bool(db,
			     DB_READ("SELECT EXISTS (SELECT FROM (SELECT request_id FROM audit "
				     "WHERE actor_id = $1 ORDER BY id DESC LIMIT 100) e "
				     "WHERE request_id = $2)",
				     actor_id, request_id));
}

int64_t audit_id(const json_t *row)
{
	return strtoll(row_text(row, "_document_id"), NULL, 10);
}

static int64_t id_or_nothing(int64_t id)
{
	return id == 0 ? AUDIT_NOTHING : id;
}

int await_audit_login(struct metadb *db, const char *login, int64_t *id)
{
	int rc = await_db_int64(db, DB_READ("SELECT audit_account($1)", login), id);

	*id = id_or_nothing(rc < 0 ? 0 : *id);
	return rc;
}

int await_audit_token(struct metadb *db, struct arena *a, const char *last_eight,
		      const struct slice *hash, struct audit_query *q)
{
	static const int64_t nothing = AUDIT_NOTHING;
	struct slice bytes = hash == NULL ? (struct slice){"", 0} : *hash;
	json_t *rows, *row;
	int64_t *ids;
	size_t i;
	int rc = await_db_objects(db, a,
				  DB_READ("SELECT unnest(ids) AS id, account, "
					  "floor(extract(epoch FROM since))::bigint AS since "
					  "FROM audit_tokens($1, CASE WHEN $3 THEN $2 END)",
					  last_eight, bytes, (bool)(hash != NULL)),
				  &rows);

	q->token = &nothing;
	q->tokens = 1;
	if (rc < 0 || json_array_size(rows) == 0)
		return rc;
	q->tokens = json_array_size(rows);
	q->token = ids = arena_alloc(a, q->tokens * sizeof(*ids));
	json_array_foreach(rows, i, row)
		ids[i] = row_int(row, "id");
	row = json_array_get(rows, 0);
	if (q->actor_id == 0)
		q->actor_id = row_int(row, "account");
	if (q->since < row_int(row, "since"))
		q->since = row_int(row, "since");
	return 0;
}

int await_audit_names(struct metadb *db, struct arena *a, int64_t namespace_id,
		      const char *package, const char *repository, int64_t *package_id,
		      int64_t *repository_id)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT package_id, repository_id FROM audit_named($1, $2, $3)",
			namespace_id, package, repository),
		&row);

	if (rc < 0)
		return rc;
	*package_id = package == NULL ? 0 : id_or_nothing(row_int(row, "package_id"));
	*repository_id = repository == NULL ? 0 : id_or_nothing(row_int(row, "repository_id"));
	return 0;
}
