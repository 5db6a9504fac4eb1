/*
 * Looks up and caches quotas. Gateways check the quota for every request that uploads data, but
 * usually there is no quota or plenty of it is left.
 */
#include "metadb/registry/quotas.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "metadb/registry/registry_private.h"

struct found {
	struct quota quota;
	bool any;	  /* some quota exists in the registry */
	bool any_package; /* some package quota exists */
	int64_t queried_ms;
	int64_t found_ms;
};

int64_t quota_remaining(const struct quota *q)
{
	return q->bytes < 0 ? INT64_MAX : q->bytes - q->used;
}

/* A lookup for a package, or for the account if package_id is 0. */
struct quota_lookup {
	struct batch_item item;
	int64_t namespace_id;
	int64_t package_id;
	struct found found;
};

static void bind_lookups(struct pg_stmt *s, struct batch_item *const *item, size_t count)
{
	struct pg_array namespaces, packages;

	pg_array_init(&namespaces, s->arena, PG_INT8, count);
	pg_array_init(&packages, s->arena, PG_INT8, count);
	for (size_t i = 0; i < count; i++) {
		const struct quota_lookup *l = (const struct quota_lookup *)item[i];

		pg_array_int8(&namespaces, l->namespace_id);
		pg_array_int8(&packages, l->package_id);
	}
	pg_bind_array(s, &namespaces);
	pg_bind_array(s, &packages);
}

static int read_lookup(struct batch_item *item, struct pg_rows *r, int row)
{
	struct quota_lookup *l = (struct quota_lookup *)item;

	l->found = (struct found){
		.quota = {.bytes = pg_int(r, row, 1),
			  .warn = pg_int(r, row, 2),
			  .used = pg_int(r, row, 3),
			  .versions = pg_int(r, row, 4),
			  .of_package = l->package_id != 0},
		.any = pg_bool(r, row, 5),
		.any_package = pg_bool(r, row, 6),
		.queried_ms = l->found.queried_ms,
		.found_ms = clock_now_ms(),
	};
	return r->error;
}

/*
 * One statement serves all concurrent pushes, and sums the recent changes of each account and
 * package only once.
 */
const struct batch_kind lookup_quota_kind = {
	.what = "the quota lookup",
	.sql = "WITH asked AS (SELECT * FROM unnest($1, $2) WITH ORDINALITY q(home, package, "
	       "ord)), found AS MATERIALIZED (SELECT d.home, d.package, f.* FROM (SELECT "
	       "DISTINCT home, package FROM asked) d, quota_find(d.home, d.package) f) "
	       "SELECT q.ord, coalesce(f.bytes, -1), coalesce(f.warn_bytes, -1), "
	       "coalesce(f.used, -1), coalesce(f.versions, -1), f.any_quota, f.any_package "
	       "FROM asked q JOIN found f USING (home, package)",
	.max = 4096,
	.bind = bind_lookups,
	.take = read_lookup,
};

static int await_query_quota(struct metadb *db, int64_t namespace_id, int64_t package_id,
			     struct found *out)
{
	struct quota_lookup l = {.namespace_id = namespace_id,
				 .package_id = package_id,
				 .found.queried_ms = clock_now_ms()};
	int rc = await_batch(db->quota, &l.item);

	*out = l.found;
	return rc;
}

/* The key {0, 0} caches the fact that the registry has no quotas. */
struct key {
	int64_t namespace_id;
	int64_t package_id;
};

static const struct key no_quotas_key;

static bool cache_lookup(struct metadb *db, const struct key *key, struct found *out)
{
	struct arena *a = arena_new();
	const struct found *k =
		cache_find(db->quota_cache, a, &no_quotas_key, sizeof(no_quotas_key), NULL);

	if (k == NULL)
		k = cache_find(db->quota_cache, a, key, sizeof(*key), NULL);
	if (k != NULL)
		*out = *k;
	arena_free(a);
	return k != NULL;
}

static void cache_store(struct metadb *db, const struct key *key, const struct found *f)
{
	struct arena *a = arena_new();

	cache_drop(db->quota_cache, &no_quotas_key, sizeof(no_quotas_key));
	cache_drop(db->quota_cache, key, sizeof(*key));
	memcpy(cache_add(db->quota_cache, a, f->any ? key : &no_quotas_key, sizeof(*key),
			 sizeof(*f)),
	       f, sizeof(*f));
	arena_free(a);
}

/*
 * True if the cached result can be used, allowing for what other clients may have pushed since.
 * A full quota is looked up every time.
 */
static bool is_fresh_enough(const struct found *f, bool now)
{
	int64_t t = clock_now_ms();
	int64_t since = now ? (t - f->queried_ms + 1) * QUOTA_FILL_RATE : 0;

	return t - f->found_ms < QUOTA_CACHE_MS && quota_remaining(&f->quota) > since;
}

static int await_cached_quota(struct metadb *db, int64_t namespace_id, int64_t package_id,
			      bool now, struct found *out)
{
	const struct key key = {namespace_id, package_id};
	struct found latest;
	bool known = cache_lookup(db, &key, out);
	int rc;

	if (known && is_fresh_enough(out, now))
		return 0;
	rc = await_query_quota(db, namespace_id, package_id, &latest);
	if (rc < 0) /* fall back to a recent result */
		return rc != -ECANCELED && known &&
				       clock_now_ms() - out->found_ms < QUOTA_STALE_MS
			       ? 0
			       : rc;
	cache_store(db, &key, &latest);
	*out = latest;
	return 0;
}

int await_quota(struct metadb *db, int64_t namespace_id, int64_t package_id, bool now,
		struct quota *out)
{
	struct found account, package;
	int64_t versions;
	int rc = await_cached_quota(db, namespace_id, 0, now, &account);

	if (rc < 0)
		return rc;
	*out = account.quota;
	if (!account.any_package || package_id == 0)
		return 0;
	rc = await_cached_quota(db, namespace_id, package_id, now, &package);
	if (rc < 0)
		return rc;
	versions = package.quota.versions;
	if (versions < 0 || (out->versions >= 0 && out->versions < versions))
		versions = out->versions;
	if ((quota_remaining(&package.quota) < quota_remaining(out) ||
	     (out->bytes < 0 && out->warn < 0)))
		*out = package.quota;
	out->versions = versions;
	return 0;
}

int await_quota_rejected(struct metadb *db, int64_t namespace_id, int64_t package_id,
			 const struct quota *q)
{
	if (q->used < q->bytes / 10 * 9 || q->used >= q->bytes)
		return 0;
	return await_db_exec(db, DB_WRITE("SELECT quota_rejected($1, $2, $3, $4)", namespace_id,
					  q->of_package ? package_id : 0, q->bytes, q->used));
}

int await_quota_full(struct metadb *db, int64_t package_id, const struct digest *d,
		     int64_t versions)
{
	return await_db_bool(
		db, DB_READ("SELECT quota_full($1, $2, $3, $4)", package_id, d, versions));
}

int await_quota_get(struct metadb *db, int64_t account_id, int64_t package_id,
		    struct quota *out)
{
	struct found f;
	int rc = await_query_quota(db, account_id, package_id, &f);

	*out = f.quota;
	return rc;
}

int await_quota_set(struct metadb *db, const struct actor *who, int64_t account_id,
		    int64_t package_id, const struct quota *q)
{
	return await_db_exec(db, DB_WRITE("SELECT quota_set(" ACTOR_SQL ", $5, $6, "
					  "nullif($7, -1), nullif($8, -1), nullif($9, -1))",
					  who, db_int2(package_id != 0 ? 1 : 2),
					  package_id != 0 ? package_id : account_id, q->bytes,
					  q->warn, q->versions));
}

int await_quota_full_packages(struct metadb *db, struct arena *a, int64_t account_id,
			      const char **json)
{
	return await_db_text(
		db, a, DB_READ("SELECT to_json(quota_full_packages($1))::text", account_id),
		json);
}

int await_quota_versions_left(struct metadb *db, int64_t package_id, const struct quota *q,
			      int64_t *out)
{
	*out = INT64_MAX;
	if (q->versions < 0)
		return 0;
	return await_db_int64(
		db, DB_READ("SELECT quota_versions_left($1, $2)", package_id, q->versions),
		out);
}

int await_quota_admit(struct metadb *db, const struct actor *who, int64_t package_id,
		      const char *login, const struct db_query *q, const int *results,
		      int count)
{
	int64_t home;
	int rc = await_db_int64(
		db,
		DB_READ("SELECT id FROM (SELECT namespace_id AS id FROM package "
			"WHERE id = $1 AND $2 IS NULL UNION ALL SELECT id FROM account "
			"WHERE login = $2 AND deleted_at IS NULL AND (may_create_in($3, id) "
			"OR (SELECT p.deleted_at IS NOT NULL FROM package p WHERE p.id = $1)) "
			"OFFSET 0) a WHERE quota_needs_steps($1, id)",
			package_id, login, who == NULL ? 0 : who->account_id),
		&home);

	if (rc < 0)
		return rc == ERR_NOT_FOUND ? await_db_status(db, q, results, count) : rc;
	return await_db_status_after(db,
				     DB_WRITE("SELECT quota_measure($1, $2)", package_id, home),
				     q, results, count);
}
