/* Queries for webhook settings, the delivery history and the delivery queue. */
#include "metadb/hooks/hooks.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "metadb/secrets/secrets.h"

#define READ_MAX   5000
#define FORGET_MAX 1000

static void bind_scope(struct pg_stmt *s, const struct hook_place *at)
{
	if (at->account_id == 0)
		pg_bind_null(s, PG_INT8);
	else
		pg_bind_int8(s, at->account_id);
	if (at->package_id == 0)
		pg_bind_null(s, PG_INT8);
	else
		pg_bind_int8(s, at->package_id);
}

int await_hook_list(struct metadb *db, struct arena *a, const struct hook_place *at,
		    const char *base, int64_t skip, int64_t most, const char **json,
		    int64_t *total)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT coalesce(jsonb_agg(hook_json(h, $3 || '/' || h.id) ORDER BY h.id), "
		    "'[]')::text, (SELECT count(*) FROM hooks_of($1, $2)) "
		    "FROM (SELECT * FROM hooks_of($1, $2) OFFSET $4 LIMIT $5) h");
	int rc;

	bind_scope(s, at);
	pg_bind_text(s, base);
	pg_bind_int8(s, skip);
	pg_bind_int8(s, most);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	*json = arena_strdup(a, pg_text(pg_tx_rows(tx, 0), 0, 0));
	*total = pg_int(pg_tx_rows(tx, 0), 0, 1);
	return pg_tx_error(tx);
}

int await_hook_get(struct metadb *db, struct arena *a, const struct hook_place *at, int64_t id,
		   const char *base, struct hook *out, const char **json)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT h.url, array_to_string(h.events, ' '), h.format, h.form, "
			      "h.insecure, h.active, hook_json(h, $3 || '/' || h.id)::text, "
			      "hook_enabled(h) FROM hooks_of($1, $2) h WHERE h.id = $4");
	const char **events;
	struct pg_rows *r;
	char *save = NULL, *names;
	int rc;

	bind_scope(s, at);
	pg_bind_text(s, base);
	pg_bind_int8(s, id);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	if (pg_rows_count(r) == 0)
		return ERR_NOT_FOUND;
	names = arena_strdup(a, pg_text(r, 0, 1));
	events = arena_alloc(a, (strlen(names) / 2 + 2) * sizeof(*events));
	*out = (struct hook){
		.id = id,
		.url = arena_strdup(a, pg_text(r, 0, 0)),
		.events = events,
		.format = (enum hook_format)pg_int(r, 0, 2),
		.form = pg_bool(r, 0, 3),
		.insecure = pg_bool(r, 0, 4),
		.active = pg_bool(r, 0, 5) && pg_bool(r, 0, 7),
		.disabled = !pg_bool(r, 0, 7),
	};
	for (const char *name = strtok_r(names, " ", &save); name != NULL;
	     name = strtok_r(NULL, " ", &save))
		events[out->events_count++] = name;
	*json = arena_strdup(a, pg_text(r, 0, 6));
	return pg_tx_error(tx);
}

int await_hook_set(struct metadb *db, const struct actor *who, const struct hook_place *at,
		   struct hook *h)
{
	struct arena *a = arena_new();
	const char *secret = h->secret;
	int rc = await_secret_encrypt(db, a, SECRET_WEBHOOK, &secret);

	if (rc == 0)
		rc = await_db_int64(
			db,
			DB_WRITE("SELECT hook_set(" ACTOR_SQL ", $5, $6, $7, $8, $9, "
				 "$10, $11, $12, $13, $14, $15)",
				 who, db_id(h->id), db_id(at->account_id),
				 db_id(at->package_id), h->url, secret,
				 db_texts(h->events, h->events_count), db_int2(h->format),
				 h->form, h->insecure, h->active, h->origin),
			&h->id);
	arena_free(a);
	return rc;
}

int await_hook_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	return await_db_exec(db, DB_WRITE("SELECT hook_delete(" ACTOR_SQL ", $5)", who, id));
}

int await_hook_ping(struct metadb *db, const struct actor *who, int64_t id, const char *url)
{
	return await_db_exec(
		db, DB_WRITE("SELECT hook_ping($1, $2, $3)", id, url, who->account_id));
}

int await_hook_deliveries(struct metadb *db, struct arena *a, int64_t id, int64_t before,
			  int64_t most, const char **json, int64_t *last)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(
		tx, "SELECT coalesce(jsonb_agg(hook_delivery_json(d, false) ORDER BY d.id "
		    "DESC), '[]')::text, CASE count(*) WHEN $3 THEN min(d.id) ELSE 0 END "
		    "FROM (SELECT * FROM hook_delivery w WHERE w.hook_id = $1 AND w.id < $2 "
		    "ORDER BY w.id DESC LIMIT $3) d");
	int rc;

	pg_bind_int8(s, id);
	pg_bind_int8(s, before);
	pg_bind_int8(s, most);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	*json = arena_strdup(a, pg_text(pg_tx_rows(tx, 0), 0, 0));
	*last = pg_int(pg_tx_rows(tx, 0), 0, 1);
	return pg_tx_error(tx);
}

int await_hook_delivery(struct metadb *db, struct arena *a, int64_t id, int64_t delivery,
			const struct actor *viewer, const char **json)
{
	return await_db_text(db, a,
			     DB_READ("SELECT jsonb_set(hook_delivery_json(d, true), "
				     "'{request,payload}', hook_payload(h, d.payload, $3, "
				     "NOT token_counts($4, h.account_id))::jsonb)::text "
				     "FROM hook h JOIN hook_delivery d ON d.hook_id = h.id "
				     "WHERE h.id = $1 AND d.id = $2",
				     id, delivery, viewer->account_id, db_id(viewer->token_id)),
			     json);
}

int await_hook_redeliver(struct metadb *db, int64_t id, int64_t delivery)
{
	return await_db_yes(db, DB_WRITE("SELECT hook_redeliver($1, $2)", id, delivery),
			    ERR_NOT_FOUND);
}

int await_hooks_read(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT hooks_read($1)::int", READ_MAX));
}

int await_hooks_expire(struct metadb *db)
{
	int rc = await_db_count(db, DB_WRITE("SELECT hooks_forget($1)", FORGET_MAX));

	return rc < 0 ? rc : rc == FORGET_MAX;
}

static void read_message(void *out, struct pg_rows *r, int row)
{
	*(struct hook_message *)out = (struct hook_message){
		.id = pg_int(r, row, 0),
		.hook_id = pg_int(r, row, 1),
		.guid = pg_text(r, row, 2),
		.event = pg_text(r, row, 3),
		.payload = pg_text(r, row, 4),
		.url = pg_text(r, row, 5),
		.secret = pg_text(r, row, 6),
		.format = (enum hook_format)pg_int(r, row, 7),
		.form = pg_bool(r, row, 8),
		.insecure = pg_bool(r, row, 9),
		.target_type = pg_text(r, row, 10),
		.target_id = pg_int(r, row, 11),
		.responsive = pg_bool(r, row, 12),
		.own = pg_text(r, row, 13),
	};
}

int await_hook_claim(struct metadb *db, struct arena *a, bool soon, struct hook_message *out)
{
	int rc = await_db_row(
		db, a,
		DB_WRITE("SELECT id, hook_id, guid, event, payload, url, secret, format, form, "
			 "insecure, target_type, target_id, answers, registry_addresses() "
			 "FROM hook_claim_next($1) WHERE id IS NOT NULL",
			 soon),
		read_message, out);

	return rc == ERR_NOT_FOUND ? 0 : rc < 0 ? rc : 1;
}

int await_hook_sent(struct metadb *db, int64_t message, const struct hook_response *answer)
{
	return await_db_exec(db, DB_WRITE("SELECT hook_sent($1, $2, $3, $4, $5)", message,
					  answer->status, answer->duration_ms, answer->headers,
					  answer->body));
}
