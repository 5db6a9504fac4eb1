/*
 * Loads a package's rules and images, runs the evaluator and estimates the space that a
 * deletion frees. Images are read from images/images.sql in pages, so every statement
 * is short regardless of the number of versions.
 */
#include "metadb/retention/evaluate.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/async/task.h"
#include "proto/compute/compute.h"
#include "proto/json/json_arena.h"

constexpr int PAGE = 200;
constexpr int FREED_STEP = 50; /* versions whose blobs one statement examines */
/* Dependent versions that a preview finds in one statement. Each statement reads all children
 * of an index again, so there must be few. */
constexpr int PREVIEW_STEP = 500;
/* An evaluation within both limits does not wait for the compute thread. */
constexpr int CHEAP_GLOBS = 24;
constexpr int CHEAP_TAGS = 2000;

/* A stored document was valid when it was stored. */
static int read_document(struct arena *a, const char *text, struct retention_rules *out)
{
	const char *field, *words;
	json_t *document = json_loads(text, 0, NULL);

	if (document == NULL)
		return ERR_CORRUPT;
	arena_own_json(a, document);
	return retention_rules_read(a, document, out, &field, &words) < 0 ? ERR_CORRUPT : 0;
}

int await_retention_rules(struct metadb *db, struct arena *a, int64_t package_id,
			  const struct retention_draft *draft, int64_t at,
			  struct retention_evaluation *out)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s = pg_tx_add(tx, "SELECT own, its_owner, stamp, moment, "
					  "cleanup_paused_until() IS NOT NULL, name "
					  "FROM retention_inputs($1)");
	struct pg_rows *r;
	int rc;

	*out = (struct retention_evaluation){.verdict = {.rules = out->rules, .at = at}};
	pg_bind_int8(s, package_id);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	r = pg_tx_rows(tx, 0);
	if (pg_null(r, 0, 2))
		return ERR_NOT_FOUND;
	out->stamp = arena_strdup(a, pg_text(r, 0, 2));
	out->verdict.paused = pg_bool(r, 0, 4) && !draft->ignore_pause;
	if (out->verdict.at == 0)
		out->verdict.at = pg_int(r, 0, 3);
	for (int i = 0; i < 2; i++) {
		struct retention_rules *to = &out->rules[out->verdict.rules_count];

		if (draft->rules != NULL && draft->of_package == (i == 0))
			*to = *draft->rules;
		else if (pg_null(r, 0, i))
			continue;
		else
			rc = read_document(a, pg_text(r, 0, i), to);
		if (rc < 0)
			return rc;
		retention_rules_narrow(a, to, pg_text(r, 0, 5));
		out->verdict.rules_count++;
	}
	return pg_tx_error(tx);
}

struct ids_result {
	struct arena *arena;
	struct int64_list *ids;
};

static void read_ids(void *out, struct pg_rows *r, int row)
{
	struct ids_result *list = out;

	list->ids->capacity = list->ids->count =
		pg_int8s(r, row, 0, list->arena, &list->ids->id);
}

int await_retention_ids(struct metadb *db, struct arena *a, const struct db_query *query,
			struct int64_list *out)
{
	*out = (struct int64_list){};
	return await_db_row(db, a, query, read_ids, &(struct ids_result){a, out});
}

int await_retention_page(struct metadb *db, struct arena *a, int64_t package_id, int32_t most,
			 int64_t *before, struct int64_list *out)
{
	int rc = await_retention_ids(
		db, a,
		DB_READ("SELECT ARRAY(SELECT walk_versions($1, false, 0, $2, $3))", package_id,
			*before, most),
		out);

	*before = out->count == (size_t)most ? out->id[most - 1] : 0;
	return rc;
}

static void add_image(struct pg_rows *r, int row, struct arena *a, struct retention_case *c)
{
	struct retention_image *image = c->image;
	int64_t *holders;

	if (c->count == c->capacity) {
		c->capacity = 2 * c->capacity + 16;
		c->image = arena_alloc(a, c->capacity * sizeof(*image));
		if (c->count > 0)
			memcpy(c->image, image, c->count * sizeof(*image));
	}
	image = &c->image[c->count++];
	*image = (struct retention_image){
		.id = pg_int(r, row, 0),
		.part = pg_bool(r, row, 1),
		.kinds = (unsigned)pg_int(r, row, 4),
		.tags = arena_strdup(a, pg_text(r, row, 5)),
		.sequence = pg_int(r, row, 6),
		.created = pg_int(r, row, 15),
		.pushed_at = pg_int(r, row, 7),
		.pulled_at = pg_int(r, row, 8),
		.popular = pg_bool(r, row, 9),
		.held = pg_bool(r, row, 10),
		.unchecked = pg_bool(r, row, 11),
		.attached = pg_bool(r, row, 12),
		.accessory = pg_bool(r, row, 13),
	};
	pg_digest(r, row, 2, &image->digest);
	image->holders_count = pg_int8s(r, row, 14, a, &holders);
	image->holders = holders;
}

/* Loads some of the versions from *at on, and advances *at past them. */
static int await_load_step(struct metadb *db, struct arena *a,
			   const struct retention_scope *scope, const struct int64_list *ids,
			   size_t *at, struct retention_case *c)
{
	struct arena *page = arena_new();
	struct pg_tx *tx = pg_tx_new(db, page, PG_READ);
	struct pg_stmt *s = pg_tx_add(
		tx,
		"SELECT id, part, algorithm, digest, kinds, tags, sequence, pushed, pulled, "
		"popular, held, unchecked, attached, accessory, holders, "
		"coalesce((SELECT extract(epoch FROM m.created_at) * 1000000 FROM manifest m "
		"WHERE m.id = image_versions.id), 0)::bigint "
		"FROM image_versions($1, $2, greatest(now(), to_timestamp($3)), coalesce("
		"timestamptz 'epoch' + nullif($4, 0) * interval '1 us', 'infinity'), $5)");
	size_t end = ids->count - *at < PAGE ? ids->count : *at + PAGE;
	int rc;

	pg_bind_int8(s, scope->package_id);
	pg_bind_int8s(s, ids->id + *at, end - *at);
	pg_bind_int8(s, scope->at);
	pg_bind_int8(s, scope->since);
	pg_bind_bool(s, scope->parts);
	rc = await_pg_tx(tx);
	if (rc == 0) {
		struct pg_rows *r = pg_tx_rows(tx, 0);
		int rows = pg_rows_count(r);
		int64_t lowest = rows > 0 ? pg_int(r, rows - 1, 0) : 0;

		for (int row = 0; row < rows; row++)
			if (scope->parts || !pg_bool(r, row, 1))
				add_image(r, row, a, c);
		while (*at < end && ids->id[*at] >= lowest)
			++*at;
		rc = pg_tx_error(tx);
	}
	arena_free(page);
	return rc;
}

int await_retention_load(struct metadb *db, struct arena *a,
			 const struct retention_scope *scope, const struct int64_list *ids,
			 struct retention_case *c)
{
	int rc = 0;

	for (size_t at = 0; rc == 0 && at < ids->count;)
		rc = await_load_step(db, a, scope, ids, &at, c);
	return rc;
}

static bool any_rule(const struct retention_case *c)
{
	for (size_t i = 0; i < c->rules_count; i++)
		if (c->rules[i].count > 0)
			return true;
	return false;
}

struct policy_job {
	struct arena *arena;
	struct retention_case *verdict;
	bool more;
};

static void run_policy_step(void *arg)
{
	struct policy_job *job = arg;

	job->more = retention_policy_step(job->arena, job->verdict);
}

/* Does each step take only about a millisecond? Even a few tags are expensive with many globs.
 */
static bool is_cheap(const struct retention_case *c)
{
	size_t globs = 0, tags = c->count;

	for (size_t i = 0; i < c->rules_count; i++) {
		globs += c->rules[i].fixed.count + c->rules[i].protect.count;
		for (size_t k = 0; k < c->rules[i].count; k++)
			globs += c->rules[i].rule[k].tags.count;
	}
	for (size_t i = 0; i < c->count; i++)
		for (const char *t = c->image[i].tags; tags <= CHEAP_TAGS && *t != '\0'; t++)
			tags += *t == ' ';
	return globs <= CHEAP_GLOBS && tags <= CHEAP_TAGS;
}

int await_retention_apply_policy(struct arena *a, struct retention_case *c)
{
	struct policy_job job = {a, c, c->count > 0};
	size_t size = is_cheap(c) ? 0 : COMPUTE_MIN_BYTES;
	int rc = 0;

	while (rc == 0 && job.more) {
		rc = await_compute(size, run_policy_step, &job);
		if (rc == 0 && job.more)
			rc = await_turn(); /* fails if the task was cancelled */
	}
	return rc;
}

int await_retention_evaluate(struct metadb *db, struct arena *a, int64_t package_id,
			     const struct retention_draft *draft, int64_t at,
			     struct retention_evaluation *out)
{
	struct retention_case *c = &out->verdict;
	const struct retention_scope scope = {.package_id = package_id, .at = at};
	int64_t before = INT64_MAX;
	int rc = await_retention_rules(db, a, package_id, draft, at, out);

	if (rc < 0 || !any_rule(c))
		return rc;
	while (rc == 0 && before != 0 && c->count < RETENTION_IMAGES_MAX) {
		struct arena *page = arena_new();
		struct int64_list ids;

		rc = await_retention_page(db, page, package_id, PAGE, &before, &ids);
		if (rc == 0)
			rc = await_retention_load(db, a, &scope, &ids, c);
		arena_free(page);
	}
	out->older = before != 0;
	c->tagged_elsewhere = out->older;
	return rc < 0 ? rc : await_retention_apply_policy(a, c);
}

/*
 * Appends to *g the versions that deleting the next images would remove, treating those in *g
 * as already deleted. *done receives the number of images covered.
 */
static int await_preview_deletion(struct metadb *db, struct arena *a, int64_t package_id,
				  const struct retention_image *const *image, size_t count,
				  struct int64_list *g, size_t *done)
{
	struct pg_tx *tx = pg_tx_new(db, a, PG_READ);
	struct pg_stmt *s =
		pg_tx_add(tx, "SELECT gone, done FROM retention_foresee($1, $2, $3, $4)");
	int64_t id[RETENTION_PARTS_BATCH], *gone;
	size_t n;
	int rc;

	count = count < RETENTION_PARTS_BATCH ? count : RETENTION_PARTS_BATCH;
	for (size_t i = 0; i < count; i++)
		id[i] = image[i]->id;
	pg_bind_int8(s, package_id);
	pg_bind_int8s(s, id, count);
	pg_bind_int8s(s, g->id, g->count);
	pg_bind_int4(s, RETENTION_PARTS_BATCH);
	rc = await_pg_tx(tx);
	if (rc < 0)
		return rc;
	n = pg_int8s(pg_tx_rows(tx, 0), 0, 0, a, &gone);
	int64_list_add(a, g, gone, n);
	*done = (size_t)pg_int(pg_tx_rows(tx, 0), 0, 1);
	return pg_tx_error(tx);
}

/*
 * Appends the remaining parts of an image that has many. `first` is the image's position in *g.
 */
static int await_preview_parts(struct metadb *db, struct arena *a, int64_t package_id,
			       size_t first, struct int64_list *g)
{
	size_t at = first;

	while (at < g->count && g->count < RETENTION_PREVIEW_MAX) {
		size_t roots = retention_root_count(g, at);
		struct int64_list gone;
		int rc = await_retention_ids(
			db, a,
			DB_READ("SELECT retention_along($1, $2, $3, $4, $5)", package_id,
				g->id[first], db_int8s(g->id + at, roots),
				db_int8s(g->id, g->count), PREVIEW_STEP),
			&gone);

		if (rc < 0)
			return rc;
		int64_list_add(a, g, gone.id, gone.count);
		if (gone.count < PREVIEW_STEP)
			at += roots;
	}
	return 0;
}

static int await_bytes(struct metadb *db, int64_t package_id, const struct int64_list *g,
		       int64_t *bytes)
{
	int rc = 0;

	for (size_t i = 0; i < g->count && rc == 0; i += FREED_STEP) {
		int64_t freed = 0;

		rc = await_db_int64(db,
				    DB_READ("SELECT retention_frees($1, $2, $3)", package_id,
					    db_int8s(g->id + i, g->count - i), FREED_STEP),
				    &freed);
		*bytes += freed;
	}
	return rc;
}

/*
 * Returns the position of the last image in *g, or the end of the list if an index keeps it
 * alive.
 */
static size_t find_last(const struct int64_list *g, int64_t image)
{
	for (size_t at = g->count; at-- > 0;)
		if (g->id[at] == image)
			return at;
	return g->count;
}

/*
 * Previews the next images, up to about RETENTION_PREVIEW_MAX versions. *done receives the
 * number of images covered.
 */
static int await_preview_batch(struct metadb *db, int64_t package_id,
			       const struct retention_image *const *image, size_t count,
			       size_t *done, struct retention_freed *out)
{
	struct arena *a = arena_new();
	struct int64_list g = {};
	int rc = 0;

	*done = 0;
	while (rc == 0 && *done < count && g.count < RETENTION_PREVIEW_MAX) {
		size_t n = 0, last;

		rc = await_preview_deletion(db, a, package_id, image + *done, count - *done, &g,
					    &n);
		if (rc < 0)
			break;
		*done += n;
		last = find_last(&g, image[*done - 1]->id);
		if (g.count - last > RETENTION_PARTS_BATCH)
			rc = await_preview_parts(db, a, package_id, last, &g);
	}
	if (rc == 0)
		rc = await_bytes(db, package_id, &g, &out->bytes);
	out->versions += (int64_t)g.count;
	arena_free(a);
	return rc;
}

int await_retention_freed(struct metadb *db, int64_t package_id,
			  const struct retention_image *const *image, size_t count,
			  struct retention_freed *out)
{
	size_t done = 0, n;
	int rc = 0;

	*out = (struct retention_freed){};
	for (; rc == 0 && done < count; done += n)
		rc = await_preview_batch(db, package_id, image + done, count - done, &n, out);
	return rc;
}

int await_retention_package(struct metadb *db, struct arena *a, int64_t account_id,
			    const char *name, bool that, int64_t *id, const char **found)
{
	json_t *row;
	int rc = await_db_object(db, a,
				 DB_READ("SELECT id, name FROM retention_next_of($1, $2, $3)",
					 account_id, name, that),
				 &row);

	if (rc < 0)
		return rc;
	*id = row_int(row, "id");
	*found = row_text(row, "name");
	return 0;
}
