/*
 * The registry's modes: one row of the table registry_mode.
 *
 * In maintenance mode every request reads the row, so these reads are batched like other
 * lookups. A registry in maintenance does not load PostgreSQL more than one in use.
 */
#include "metadb/core/modes.h"

#include "metadb/core/metadb_private.h"

struct modes_lookup {
	struct batch_item item;
	struct metadb *db;
	struct arena *arena;
	struct registry_modes *out;
};

/* The statement needs one array element for each lookup; its value is not used. */
static void bind(struct pg_stmt *s, struct batch_item *const *, size_t count)
{
	struct pg_array v;

	pg_array_init(&v, s->arena, PG_INT8, count);
	for (size_t i = 0; i < count; i++)
		pg_array_null(&v);
	pg_bind_array(s, &v);
}

static int take(struct batch_item *item, struct pg_rows *r, int row)
{
	struct modes_lookup *l = (struct modes_lookup *)item;

	l->out->read_only.on = pg_bool(r, row, 1);
	l->out->read_only.message = arena_strdup(l->arena, pg_text(r, row, 2));
	l->out->maintenance.on = pg_bool(r, row, 3);
	l->out->maintenance.message = arena_strdup(l->arena, pg_text(r, row, 4));
	(void)mode_from_row(l->db, r, row, 5);
	return 0;
}

const struct batch_kind lookup_modes_kind = {
	.what = "the registry's mode",
	.sql = "SELECT ord, read_only, read_only_message, maintenance, maintenance_message, "
	       "mode FROM unnest($1) WITH ORDINALITY AS q(nothing, ord), registry_mode "
	       "WHERE one",
	.max = 256,
	.bind = bind,
	.take = take,
};

int await_modes(struct metadb *db, struct arena *a, struct registry_modes *out)
{
	struct modes_lookup l = {.db = db, .arena = a, .out = out};

	return await_batch(db->modes, &l.item);
}

int await_mode_set(struct metadb *db, const struct actor *who, enum registry_mode which,
		   bool on, const char *message)
{
	return await_db_exec(db, DB_WRITE("SELECT registry_mode_set(" ACTOR_SQL ", $5, $6, $7)",
					  who, db_int2((int)which), on, message));
}

enum registry_mode modes_effective(const struct registry_modes *m)
{
	if (m->maintenance.on)
		return MODE_MAINTENANCE;
	return m->read_only.on ? MODE_READ_ONLY : MODE_NORMAL;
}

enum registry_mode mode_from_row(struct metadb *db, struct pg_rows *r, int row, int column)
{
	db->mode_seen = (enum registry_mode)pg_int(r, row, column);
	return db->mode_seen;
}

enum registry_mode mode_seen(const struct metadb *db)
{
	return db->mode_seen;
}
