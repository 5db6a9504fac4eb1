/* Opens the handle (pool, batches, caches) and reads the version of the schema. Knows all rooms
 * below. */
#include <stdlib.h>
#include <sys/param.h>

#include "metadb/core/cache.h"
#include "metadb/core/metadb_private.h"
#include "metadb/core/standby.h"
#include "metadb/credentials/token_last_used.h"
#include "metadb/migrate/schema.h"
#include "metadb/pg/batch.h"
#include "metadb/pg/url.h"
#include "metadb/registry/registry_private.h"
#include "proto/settings/settings.h"

constexpr size_t MANIFEST_CACHE = 16 * 1024 * 1024;
constexpr size_t CHUNK_CACHE = 8 * 1024 * 1024;
constexpr size_t UPLOAD_CACHE = 1024 * 1024;
constexpr size_t QUOTA_CACHE = 256 * 1024;
constexpr size_t TAG_DIGESTS = 512 * 1024;
constexpr size_t PACKAGE_BLOBS = 512 * 1024;

/* Gateways give up soon, because their clients ask again. Nobody repeats a command. */
constexpr int COMMAND_CONNECT_MS = 30000;
constexpr int COMMAND_MS = 60000;

void metadb_options_load(struct metadb_options *o, const char *name)
{
	*o = (struct metadb_options){};
	o->url = settings()->database_url;
	o->name = name;
	o->pooled = settings()->database_pooled;
	o->connections = (int)settings()->database_pool;
	o->timeout_ms = settings()->database_timeout;
	o->connect_timeout_ms = settings()->database_connect_timeout;
	o->upload_life_ms = settings()->gateway_upload_life;
	o->protection_ms = settings()->gateway_blob_protection;
	o->manifest_cache = MANIFEST_CACHE;
	o->chunk_cache = CHUNK_CACHE;
}

void metadb_options_load_command(struct metadb_options *o, const char *name)
{
	metadb_options_load(o, name);
	o->connections = 1;
	if (o->timeout_ms < COMMAND_MS)
		o->timeout_ms = COMMAND_MS;
	if (o->connect_timeout_ms < COMMAND_CONNECT_MS)
		o->connect_timeout_ms = COMMAND_CONNECT_MS;
	if (settings()->database_command_connect_timeout > 0)
		o->connect_timeout_ms = settings()->database_command_connect_timeout;
}

static void open_pools(struct metadb *db, const struct metadb_options *o)
{
	const char *urls = o->read_urls != NULL ? o->read_urls : "";

	db->options.has_alternative = o->standby_url != NULL;
	/* In a gateway, one for the batched lookups and one for the other reads of requests. */
	db->options.reserved_for_reads = o->waiting_max > 0 ? MIN(2, o->connections / 2) : 0;
	db->pool = pg_pool_new(db->loop, &db->options, o->connections, o->timeout_ms);
	db->router = (struct pg_router){.primary = db->pool,
					.prefer_standby = o->prefer_standby,
					.wait_ms = o->outage_wait_ms,
					.waiting_max = o->waiting_max};
	for (char *url; (url = pg_url_next(&urls)) != NULL;)
		read_standby_add(&db->router, db->loop, db->options, url, o->connections,
				 o->timeout_ms);
	if (o->standby_url == NULL)
		return;
	db->standby_options = db->options;
	db->standby_options.url = o->standby_url;
	db->standby_options.standby = true;
	db->standby_max_lag_ms = o->standby_max_lag_ms;
	db->router.standby =
		pg_pool_new(db->loop, &db->standby_options, o->connections, o->timeout_ms);
	db->standby_watch = standby_watch_new(db);
}

struct metadb *metadb_open(struct loop *l, const struct metadb_options *o)
{
	struct metadb *db = xcalloc(1, sizeof(*db));

	db->loop = l;
	db->adopted = true;
	db->options.url = o->url;
	db->options.name = o->name;
	db->options.optional = o->auxiliary;
	db->options.pooled = o->pooled;
	db->options.marks_former = o->marks_former;
	db->options.accepts_former = o->accepts_former;
	db->options.connect_timeout_ms = o->connect_timeout_ms;
	/* The server times out first, so that its error still reaches us. */
	db->options.statement_timeout_ms = o->timeout_ms - o->timeout_ms / 8;
	db->schema_needed = schema_version_needed();
	db->upload_life_ms = o->upload_life_ms;
	db->protection_ms = o->protection_ms;
	open_pools(db, o);
	db->caller = batch_new(l, &db->router, &lookup_caller_kind);
	db->imported_secret = batch_new(l, &db->router, &lookup_imported_secret_kind);
	db->lookups = lookups_new();
	db->manifest_bytes = batch_new(l, &db->router, &lookup_manifest_bytes_kind);
	db->chunks = batch_new(l, &db->router, &lookup_chunks_kind);
	db->quota = batch_new(l, &db->router, &lookup_quota_kind);
	db->modes = batch_new(l, &db->router, &lookup_modes_kind);
	db->last_used = token_last_used_new(l, db->pool);
	db->manifest_cache = cache_new(o->manifest_cache);
	db->chunk_cache = cache_new(o->chunk_cache);
	db->upload_cache = cache_new(UPLOAD_CACHE);
	db->quota_cache = cache_new(QUOTA_CACHE);
	db->tag_digests = cache_new(TAG_DIGESTS);
	db->package_blobs = cache_new(PACKAGE_BLOBS);
	return db;
}

void metadb_close(struct metadb *db)
{
	if (db == NULL)
		return;
	batch_free(db->caller);
	batch_free(db->imported_secret);
	lookups_free(db->lookups);
	batch_free(db->manifest_bytes);
	batch_free(db->chunks);
	batch_free(db->quota);
	batch_free(db->modes);
	token_last_used_free(db->last_used);
	standby_watch_free(db->standby_watch);
	read_standbys_free(&db->router);
	pg_pool_free(db->pool);
	pg_pool_free(db->router.standby);
	cache_free(db->manifest_cache);
	cache_free(db->chunk_cache);
	cache_free(db->upload_cache);
	cache_free(db->quota_cache);
	cache_free(db->tag_digests);
	cache_free(db->package_blobs);
	if (db->mirror_arena != NULL)
		arena_free(db->mirror_arena);
	free(db);
}

int schema_version_needed(void)
{
	return schema_changes[schema_changes_count - 1].version;
}

int await_schema_version(struct metadb *db, int *version)
{
	int rc = await_db_count(db, DB_READ(SCHEMA_VERSION_SQL));

	if (rc >= 0)
		*version = rc;
	return rc < 0 ? rc : 0;
}
