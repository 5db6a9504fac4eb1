/* Queries for webhook settings, the delivery history and the delivery queue. */
#include "metadb/hooks/hooks.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/secrets/secrets.h"
#include "proto/json/json_arena.h"

constexpr int READ_MAX = 5000;
constexpr int FORGET_MAX = 1000;

int await_hook_list(struct metadb *db, struct arena *a, const struct hook_place *at,
		    const char *base, int64_t skip, int64_t most, struct db_page *out)
{
	struct db_param account = db_id(at->account_id), package = db_id(at->package_id);

	return await_db_page(db, a,
			     DB_READ("SELECT hook_json(h, $3 || '/' || h.id) AS \":json\", "
				     "hook_url_declared(h) AS _declared "
				     "FROM hooks_of($1, $2) h ORDER BY h.id OFFSET $4 LIMIT $5",
				     account, package, base, skip, most),
			     DB_READ("SELECT count(*) FROM hooks_of($1, $2)", account, package),
			     out);
}

int await_hook_get(struct metadb *db, struct arena *a, const struct hook_place *at, int64_t id,
		   const char *base, json_t **out)
{
	json_t *row;
	int rc =
		await_db_object(db, a,
				DB_READ("SELECT hook_json(h, $3 || '/' || h.id) AS hook "
					"FROM hooks_of($1, $2) h WHERE h.id = $4",
					db_id(at->account_id), db_id(at->package_id), base, id),
				&row);

	*out = json_object_get(row, "hook");
	return rc;
}

bool hook_is_service(const char *format)
{
	return strcmp(format, "github") != 0 && strcmp(format, "harbor") != 0;
}

bool hook_url_is_masked(const char *url)
{
	return strcmp(url + hook_url_origin_length(url), HOOK_URL_MASK) == 0;
}

/* Moves a service's new URL to the member `secret_url`. */
static int await_encrypt_url(struct metadb *db, struct arena *a, json_t *hook)
{
	json_t *config = json_object_get(hook, "config");
	const char *format = json_string_value(json_object_get(config, "format"));
	const char *url = arena_strdup(a, row_text(config, "url"));
	int rc;

	if (format == NULL || !hook_is_service(format) || hook_url_is_masked(url))
		return 0;
	json_object_set_new(
		config, "url",
		json_sprintf("%.*s" HOOK_URL_MASK, hook_url_origin_length(url), url));
	rc = await_secret_encrypt(db, a, SECRET_WEBHOOK_URL, &url);
	json_object_set_new(hook, "secret_url", json_string(url));
	return rc;
}

int await_hook_set(struct metadb *db, struct arena *a, const struct actor *who,
		   const struct hook_place *at, const json_t *hook, const char *secret,
		   int64_t *id)
{
	json_t *stored = arena_own_json(a, json_deep_copy(hook));
	int rc = await_secret_encrypt(db, a, SECRET_WEBHOOK, &secret);

	if (rc == 0)
		rc = await_encrypt_url(db, a, stored);
	if (rc < 0)
		return rc;
	return await_db_int64(
		db,
		DB_WRITE("SELECT hook_store(" ACTOR_SQL ", $5, $6, $7::jsonb, $8)", who,
			 db_id(at->account_id), db_id(at->package_id), stored, secret),
		id);
}

int await_hook_delete(struct metadb *db, const struct actor *who, int64_t id)
{
	return await_db_exec(db, DB_WRITE("SELECT hook_delete(" ACTOR_SQL ", $5)", who, id));
}

int await_hook_ping(struct metadb *db, const struct actor *who, int64_t id, const char *url,
		    bool audited)
{
	return await_db_exec(db,
			     DB_WRITE("SELECT hook_ping(h.id, $6, $1), CASE WHEN $7 THEN "
				      "hook_record(" ACTOR_SQL ", 'hook.ping', h, '{}') END "
				      "FROM hook h WHERE h.id = $5",
				      who, id, url, audited));
}

int await_hook_deliveries(struct metadb *db, struct arena *a, int64_t id,
			  const struct hook_log_query *q, json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT hook_delivery_json(d, false) AS \":json\", d.id AS _id "
			"FROM hook_log_page($1, $2, $3, $4, $5, $6) d ORDER BY d.id DESC",
			id, q->before, q->most, q->status, q->event, q->guid),
		out);
}

int await_hook_delivery(struct metadb *db, struct arena *a, int64_t id, int64_t delivery,
			const struct actor *viewer, const char **json)
{
	return await_db_text(db, a,
			     DB_READ("SELECT jsonb_set(hook_delivery_json(d, true), "
				     "'{request,payload}', hook_payload(h, d.payload, $3, "
				     "NOT token_counts($4, h.account_id))::jsonb)::text "
				     "FROM hook h, hook_log($1) l, "
				     "hook_log_entry(l.id, l.delivery_id) d "
				     "WHERE h.id = $1 AND l.id = $2",
				     id, delivery, viewer->account_id, db_id(viewer->token_id)),
			     json);
}

int await_hook_redeliver(struct metadb *db, const struct actor *who, int64_t id,
			 int64_t delivery)
{
	return await_db_yes(
		db, DB_WRITE("SELECT hook_redeliver(" ACTOR_SQL ", $5, $6)", who, id, delivery),
		ERR_NOT_FOUND);
}

int await_hooks_read(struct metadb *db)
{
	return await_db_count(db, DB_WRITE("SELECT hooks_read($1)::int", READ_MAX));
}

int await_hooks_heartbeat(struct metadb *db, const json_t *problems)
{
	const json_t *worst = json_array_get(json_object_get(problems, "problems"), 0);
	bool critical = worst != NULL && strcmp(row_text(worst, "severity"), "critical") == 0;

	return await_db_exec(db, DB_WRITE("SELECT hooks_heartbeat($1)",
					  critical ? row_text(worst, "code") : NULL));
}

int await_hooks_expire(struct metadb *db)
{
	int rc = await_db_count(db, DB_WRITE("SELECT hooks_forget($1)", FORGET_MAX));

	return rc < 0 ? rc : rc == FORGET_MAX;
}

int await_hooks_check(struct metadb *db)
{
	return await_db_exec(
		db, DB_WRITE("SELECT hooks_follow_public_url(), hook_channels_ping()"));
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
		.service = *pg_text(r, row, 14) != '\0' ? pg_text(r, row, 14) : NULL,
		.language = pg_text(r, row, 15),
		.origin = pg_text(r, row, 16),
	};
}

int await_hook_claim(struct metadb *db, struct arena *a, bool soon, struct hook_message *out)
{
	int rc = await_db_row(
		db, a,
		DB_WRITE("SELECT id, hook_id, guid, event, payload, url, secret, format, form, "
			 "insecure, target_type, target_id, answers, registry_addresses(), "
			 "service, language, origin "
			 "FROM hook_claim_message($1, true) WHERE id IS NOT NULL",
			 soon),
		read_message, out);

	return rc == ERR_NOT_FOUND ? 0 : rc < 0 ? rc : 1;
}

int await_hook_sent(struct metadb *db, int64_t message, const struct hook_response *answer)
{
	return await_db_exec(db, DB_WRITE("SELECT hook_sent($1, $2, $3, $4, $5), "
					  "CASE WHEN $2 IN (429, 503) AND $6 > 0 "
					  "THEN hook_postpone($1, $6) END",
					  message, answer->status, answer->duration_ms,
					  answer->headers, answer->body, answer->retry_after));
}
