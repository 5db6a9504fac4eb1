/* Calls work_pending() as a batched lookup. */
#include "metadb/cluster/pending_work.h"

#include "metadb/core/metadb_private.h"

struct work_lookup {
	struct batch_item item;
	enum work_kind kind;
	struct work_delays delays;
	bool pending;
};

static void bind_kinds(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	const struct work_delays *delays = &((struct work_lookup *)item[0])->delays;
	struct pg_array kinds;

	pg_array_init(&kinds, s->arena, PG_INT4, count);
	for (size_t i = 0; i < count; i++)
		pg_array_int4(&kinds, (int32_t)((struct work_lookup *)item[i])->kind);
	pg_bind_array(s, &kinds);
	pg_bind_int8(s, delays->restore_window_ms);
	pg_bind_int8(s, delays->deletion_delay_ms);
	pg_bind_int8(s, delays->retention_interval_ms / 1000);
}

static int read_pending(struct batch_item *item, struct pg_rows *r, int row)
{
	((struct work_lookup *)item)->pending = pg_bool(r, row, 1);
	return 0;
}

static const struct batch_kind pending_work_kind = {
	.what = "pending work",
	.sql = "SELECT ord, work_pending(kind, $2 * interval '1 millisecond', "
	       "$3 * interval '1 millisecond', $4 * interval '1 second') IS TRUE "
	       "FROM unnest($1) WITH ORDINALITY AS q(kind, ord)",
	.max = 64,
	.bind = bind_kinds,
	.take = read_pending,
};

struct batch *pending_work_new(struct loop *l, struct metadb *db)
{
	return batch_new(l, &db->router, &pending_work_kind);
}

int await_pending_work(struct batch *b, enum work_kind kind, struct work_delays delays)
{
	struct work_lookup l = {.kind = kind, .delays = delays};
	int rc = await_batch(b, &l.item);

	return rc < 0 ? rc : l.pending;
}
