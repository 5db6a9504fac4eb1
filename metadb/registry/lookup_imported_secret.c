/*
 * Finds the imported secret of a username. The lookup is batched because it precedes
 * authentication: a flood of logins occupies only one connection.
 */
#include <string.h>

#include "metadb/registry/lookups.h"
#include "metadb/registry/registry_private.h"

struct secret_lookup {
	struct batch_item item;
	const char *username;
	struct imported_secret *out;
};

static void bind(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	struct pg_array usernames;

	pg_array_init(&usernames, s->arena, PG_TEXT, count);
	for (size_t i = 0; i < count; i++)
		pg_array_text(&usernames, ((const struct secret_lookup *)item[i])->username);
	pg_bind_array(s, &usernames);
}

static int take(struct batch_item *item, struct pg_rows *r, int row)
{
	struct imported_secret *out = ((struct secret_lookup *)item)->out;
	struct slice hash = pg_bytes(r, row, 4);

	if (hash.len != sizeof(out->hash))
		return ERR_CORRUPT;
	out->token_id = pg_int(r, row, 1);
	out->account_id = pg_int(r, row, 2);
	snprintf(out->salt, sizeof(out->salt), "%s", pg_text(r, row, 3));
	memcpy(out->hash, hash.data, hash.len);
	return 0;
}

const struct batch_kind lookup_imported_secret_kind = {
	.what = "the lookup of an imported secret",
	.sql = "SELECT q.ord, s.token_id, "
	       "(SELECT t.account_id FROM token t WHERE t.id = s.token_id), s.salt, s.hash "
	       "FROM unnest($1::text[]) WITH ORDINALITY q(username, ord) "
	       "CROSS JOIN LATERAL (SELECT * FROM imported_secret i "
	       "WHERE i.username = q.username ORDER BY i.token_id DESC LIMIT 1) s",
	.max = 256,
	.bind = bind,
	.take = take,
};

int await_imported_secret(struct metadb *db, const char *username, struct imported_secret *out)
{
	struct secret_lookup l = {.username = username, .out = out};

	return await_batch(db->imported_secret, &l.item);
}
