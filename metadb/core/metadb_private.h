/* The members of the handle, and helpers for the rooms of metadb/. Not for other folders. */
#pragma once

#include "metadb/core/cache.h"
#include "metadb/core/metadb.h"
#include "metadb/core/modes.h"
#include "metadb/core/query.h"
#include "metadb/pg/batch.h"
#include "metadb/pg/pool.h"

struct lookups;
struct mirror_list;
struct standby_watch;
struct token_last_used;

struct metadb {
	struct loop *loop;
	struct pg_conn_options options;
	struct pg_conn_options standby_options;
	struct pg_pool *pool; /* the primary's */
	struct pg_router router;
	struct standby_watch *standby_watch; /* NULL without a standby */
	char cluster_uuid[37];		     /* of the last cluster map, or "" */
	int64_t standby_max_lag_ms;
	int64_t upload_life_ms;
	int64_t protection_ms;
	/* A batch for each kind of lookup. */
	struct batch *caller;
	struct batch *imported_secret;
	struct lookups *lookups;
	struct batch *manifest_bytes;
	struct batch *chunks;
	struct batch *quota;
	struct batch *modes;
	struct token_last_used *last_used;
	struct cache *manifest_cache; /* by digest */
	struct cache *chunk_cache;    /* by gen */
	enum registry_mode mode_seen;
	bool any_block;		     /* at the last lookup of a manifest */
	int schema_needed;	     /* by this program */
	int schema_seen;	     /* in the database, at the last poll; 0: not yet */
	bool adopted;		     /* at the last poll */
	int64_t server_epoch;	     /* at the last authorization lookup */
	struct cache *tag_digests;   /* by package and tag: the last one, as a prediction */
	struct cache *package_blobs; /* by serial of an entry of auth_cache, and digest */
	struct cache *upload_cache;  /* by id and version */
	struct cache *quota_cache;   /* by owner and package */
	/* The cache of metadb/remotes/mirrors.h, and the database's stamp at the last poll. */
	const struct mirror_list *mirrors;
	struct arena *mirror_arena;
	int64_t mirror_stamp;
	void (*on_job_due)(void *arg); /* metadb/remotes/jobs.h; NULL: no jobs run here */
	void *job_arg;
};

#define SCHEMA_VERSION_SQL "SELECT max(v.version) FROM schema_version v"

/* The registry's mode as a column of a lookup: one index probe for each statement. */
#define MODE_COLUMN "(SELECT mode FROM registry_mode WHERE one)"
enum registry_mode mode_from_row(struct metadb *db, struct pg_rows *r, int row, int column);

extern const struct batch_kind lookup_modes_kind; /* metadb/core/modes.c */

/* keeper.heartbeat_timeout as an interval, in a statement whose first parameter is
 * heartbeat_timeout_ms(). */
#define HEARTBEAT_TIMEOUT_SQL "($1 * interval '1 millisecond')"
int64_t heartbeat_timeout_ms(void);

/* Parameters of the type `actor` in the SQL functions: ROW($1, $2, $3, $4)::actor. */
#define ACTOR_SQL "ROW($1, $2, $3, $4)::actor"
void pg_bind_actor(struct pg_stmt *s, const struct actor *who);
/* A forge's sync marks what it grants, in the same transaction: returns `note` for such an
 * actor, otherwise NULL. */
static inline const struct db_query *if_follows(const struct actor *who,
						const struct db_query *note)
{
	return who != NULL && who->follows ? note : NULL;
}

/* Each runs the one statement and frees the arena. The result is an error or: */
int await_done(struct pg_tx *tx, struct arena *a) MUST_CHECK;	/* 0 */
int await_number(struct pg_tx *tx, struct arena *a) MUST_CHECK; /* the answer; 0: no row */
/* 0: the answer is true; `no`: it is not. */
int await_yes(struct pg_tx *tx, struct arena *a, int no) MUST_CHECK;
