/*
 * A statement has two forms, which differ only in the source of `q`: unnest() of arrays for a
 * batch, and scalars for a single lookup. The planner flattens the latter into the parts.
 */
#include "metadb/registry/lookup.h"

#include <string.h>

#include "metadb/registry/registry_private.h"
#include "proto/base/log.h"

struct lookups {
	struct arena *arena;
	struct lookup_statement statement[LOOKUP_SOURCES][CONTENT_KINDS][2];
};

static void bind_package(struct pg_stmt *s, const struct lookup *l)
{
	pg_bind_int8(s, l->package_id);
}

static const struct lookup_part known_part = {
	.params = "in_package,", .columns = "", .from = "", .bind = bind_package};
static const struct lookup_part empty_part = {.params = "", .columns = "", .from = ""};

static const struct lookup_part *const sources[LOOKUP_SOURCES] = {
	[PACKAGE_KNOWN] = &known_part,
	[PACKAGE_AUTHORIZED] = &authorize_part,
	[PACKAGE_CACHED] = &auth_check_part,
};

static const struct lookup_part *const contents[CONTENT_KINDS] = {
	[CONTENT_NONE] = &empty_part,
	[CONTENT_TAG] = &tag_part,
	[CONTENT_MANIFEST] = &manifest_part,
	[CONTENT_BLOB] = &blob_part,
};

static void bind_parts(struct pg_stmt *s, const struct batch_item *item)
{
	const struct lookup *l = (const struct lookup *)item;

	sources[l->source]->bind(s, l);
	if (l->content != NULL)
		contents[l->content->kind]->bind(s, l);
}

static void bind_single(struct pg_stmt *s, const struct batch_item *item)
{
	bind_parts(s, item);
	for (int i = 0; i < s->count; i++)
		if (s->value[i] != NULL)
			s->value[i] = arena_memdup(s->arena, s->value[i], (size_t)s->length[i]);
}

static void bind_arrays(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	struct pg_array column[PG_PARAMS_MAX];
	struct pg_stmt row = {};

	for (size_t i = 0; i < count; i++) {
		pg_stmt_init(&row, s->arena, NULL);
		bind_parts(&row, item[i]);
		for (int c = 0; c < row.count; c++) {
			if (i == 0)
				pg_array_init(&column[c], s->arena, row.type[c], count);
			pg_array_param(&column[c], &row, c);
		}
	}
	for (int c = 0; c < row.count; c++)
		pg_bind_array(s, &column[c]);
}

static int take(struct batch_item *item, struct pg_rows *r, int row)
{
	struct lookup *l = (struct lookup *)item;
	const struct lookup_part *source = sources[l->source];
	struct content_lookup *c = l->content;
	int column = 1 + source->column_count;
	int rc = source->take == NULL ? 0 : source->take(l, r, row, 1);

	if (rc < 0 || c == NULL)
		return rc;
	c->package_id = l->package_id;
	c->rc = pg_null(r, row, column) ? ERR_NOT_FOUND
					: contents[c->kind]->take(l, r, row, column);
	return 0;
}

static int take_single(struct batch_item *item, struct pg_rows *r)
{
	return take(item, r, 0);
}

/* Many nodes often pull the same image with the same credential. */
static bool equal(const struct batch_item *first, const struct batch_item *second)
{
	const struct lookup *a = (const struct lookup *)first,
			    *b = (const struct lookup *)second;
	const struct content_lookup *x = a->content, *y = b->content;

	if (a->entry != b->entry || x == NULL)
		return a->entry == b->entry;
	return x->with_body == y->with_body &&
	       (x->kind == CONTENT_TAG ? strcmp(x->ref.tag, y->ref.tag) == 0
				       : digest_equal(&x->ref.digest, &y->ref.digest));
}

static const char *compose(struct arena *a, const struct lookup_part *source,
			   const struct lookup_part *content, bool blocks, bool single)
{
	const char *names = arena_printf(a, "%s%s", source->params, content->params);
	const char *values = "$1";
	int count = 1;

	for (const char *p = strchr(names, ','); (p = strchr(p + 1, ',')) != NULL;)
		values = arena_printf(a, "%s, $%d", values, ++count);
	values = single ? arena_printf(a, "(SELECT %s, 1)", values)
			: arena_printf(a, "unnest(%s) WITH ORDINALITY", values);
	return arena_printf(a, "SELECT q.ord%s%s FROM %s q(%s ord) %s %s", source->columns,
			    content->columns, values, names, source->from,
			    blocks ? content->from_with_blocks : content->from);
}

const struct lookup_statement *lookup_statement(struct metadb *db, enum lookup_source source,
						enum content_kind content)
{
	bool blocks = db->any_block && contents[content]->from_with_blocks != NULL;
	struct lookup_statement *s = &db->lookups->statement[source][content][blocks];
	struct arena *a = db->lookups->arena;

	if (s->batch != NULL)
		return s;
	s->single = (struct batch_single){
		.sql = compose(a, sources[source], contents[content], blocks, true),
		.bind = bind_single,
		.take = take_single,
	};
	s->kind = (struct batch_kind){
		.what = source == PACKAGE_KNOWN ? "the content lookup"
						: "the authorization lookup",
		.sql = compose(a, sources[source], contents[content], blocks, false),
		.max = 256,
		.bind = bind_arrays,
		.take = take,
		.equal = source == PACKAGE_CACHED ? equal : NULL,
		.single = &s->single,
	};
	s->batch = batch_new(db->loop, &db->router, &s->kind);
	return s;
}

struct lookups *lookups_new(void)
{
	struct arena *a = arena_new();
	struct lookups *all = arena_alloc(a, sizeof(*all));

	*all = (struct lookups){.arena = a};
	return all;
}

void lookups_free(struct lookups *all)
{
	for (int s = 0; s < LOOKUP_SOURCES; s++)
		for (int c = 0; c < CONTENT_KINDS; c++)
			for (int blocks = 0; blocks < 2; blocks++)
				batch_free(all->statement[s][c][blocks].batch);
	arena_free(all->arena);
}

int await_lookup_parts(struct lookup *l)
{
	enum content_kind content = l->content == NULL ? CONTENT_NONE : l->content->kind;

	return await_batch(lookup_statement(l->db, l->source, content)->batch, &l->item);
}

static int await_content_once(struct metadb *db, int64_t package_id, struct content_lookup *c)
{
	struct lookup l = {.db = db, .package_id = package_id, .content = c};
	int rc = c->package_id == package_id ? 0 : await_lookup_parts(&l);

	c->package_id = 0;
	if (rc == 0)
		rc = c->rc;
	return rc == 0 && c->kind == CONTENT_BLOB ? await_blob_chunks(db, c) : rc;
}

int await_content_find(struct metadb *db, int64_t package_id, struct content_lookup *c)
{
	int rc = package_id == 0 ? ERR_NOT_FOUND : await_content_once(db, package_id, c);

	/* Before the statement for the chunks, the blob may have been evicted, or a lost one
	 * uploaded again and its old generation purged. */
	if (rc == ERR_CORRUPT && c->kind == CONTENT_BLOB &&
	    (rc = await_content_once(db, package_id, c)) == ERR_CORRUPT)
		log_error("the chunk sizes of a blob do not add up to its size",
			  "digest=%s gen=%lld size=%llu", digest_str(c->arena, &c->ref.digest),
			  (long long)c->blob.gen, (unsigned long long)c->blob.size);
	return rc;
}

int64_t lookup_epoch(const struct lookup *l, int64_t reported)
{
	if (l->item.standby_lag_ms >= 0)
		return 0;
	return reported != 0 ? reported : l->item.primary_epoch;
}
