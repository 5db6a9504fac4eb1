/* Rotates the gateway's key. Each poll registers either the current key or its successor. */
#include "metadb/cluster/gateway_key.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "metadb/core/metadb_private.h"
#include "metadb/credentials/key_watch.h"
#include "metadb/pg/poller.h"
#include "proto/async/task.h"
#include "proto/async/zkeys.h"
#include "proto/base/log.h"
#include "proto/model/digest.h"
#include "proto/problems/problems.h"

constexpr int CHECK_MS = 500;
constexpr int RETRY_MS = 2000;
constexpr int REPORT_MS = 10000;
constexpr int RETIRE_MS = 3000;
constexpr int IDLE_MS = 3600000;

/* Results of gateway_key_note(). */
enum { REVOKED, UNKNOWN, KNOWN, OLD };

struct gateway_key {
	struct poller *poller;
	struct poller *fallback_poller; /* NULL: this gateway has no fallback key */
	const struct key_watch *signing;
	struct peer_key fallback; /* in the latest poll */
	bool on_fallback;	  /* it uses the fallback key */
	const char *file;
	const char *gateway;
	struct zkey_pair reported; /* the key in the latest poll */
	bool from_next;		   /* it is still in the next-key file */
	int state;		   /* of the current key */
	bool stuck;		   /* rotation is due but the file is not writable */
	int64_t pause_ms;
};

static bool in_use(const struct zkey_pair *pair)
{
	return peer_key_same(&pair->public, &zkeys_own()->public);
}

/*
 * Chooses the key to register. Reads the file first, because another worker or an operator may
 * have replaced it.
 */
static void choose_key(struct gateway_key *g)
{
	struct zkey_pair pair;
	int rc;

	g->reported = *zkeys_own();
	g->from_next = false;
	if (zkeys_load(g->file, &pair) == 0 && !in_use(&pair)) {
		g->reported = pair;
	} else if (g->state == OLD) {
		rc = zkeys_next(g->file, &pair);
		if (rc == 0) {
			g->reported = pair;
			g->from_next = true;
		} else if (!g->stuck) {
			log_warn("this gateway's key is due for rotation, but cluster.key_file "
				 "cannot be rewritten; replace the file manually",
				 "file=\"%s\" err=\"%s\"", g->file, err_text(rc));
		}
		g->stuck = rc < 0;
	}
	explicit_bzero(&pair, sizeof(pair));
}

static void derive_fallback_key(const struct signing_key *key, struct zkey_pair *out)
{
	static const char label[] = "packhouse cluster key";
	struct hasher h;
	struct digest d;

	hasher_init(&h, DIGEST_SHA256);
	hasher_add(&h, label, sizeof(label));
	hasher_add(&h, key->seed, sizeof(key->seed));
	hasher_digest(&h, &d);
	zkeys_from_secret(d.bytes, out);
	explicit_bzero(&h, sizeof(h));
	explicit_bzero(&d, sizeof(d));
}

/*
 * Waits for the gateway's own key, because transactions that add two keys can deadlock. A
 * temporary signing key, whose signs_from is 0, is not shared with other gateways.
 */
static void bind_fallback_key(struct gateway_key *g, struct pg_stmt *stmt)
{
	const struct signing_key *signer = key_watch_signer(g->signing, time(NULL));
	struct zkey_pair pair;

	if (g->fallback_poller == NULL || g->state < KNOWN || !in_use(&g->reported) ||
	    signer == NULL || signer->signs_from == 0) {
		pg_bind_null(stmt, PG_BYTEA);
		pg_bind_null(stmt, PG_INT8);
		return;
	}
	derive_fallback_key(signer, &pair);
	g->fallback = pair.public;
	explicit_bzero(&pair, sizeof(pair));
	pg_bind_bytes(stmt, g->fallback.bytes, PEER_KEY_BYTES);
	pg_bind_int8(stmt, signer->id);
}

static void bind_key(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	struct gateway_key *g = arg;
	const struct peer_key *own = &zkeys_own()->public;

	choose_key(g);
	pg_stmt_init(&stmt[0], a,
		     "SELECT gateway_key_note($1, $2, $3), "
		     "CASE WHEN $4 IS NOT NULL THEN fallback_key_note($4, $5) END");
	pg_bind_bytes(&stmt[0], g->reported.public.bytes, PEER_KEY_BYTES);
	pg_bind_text(&stmt[0], g->gateway);
	if (in_use(&g->reported) || g->on_fallback)
		pg_bind_null(&stmt[0], PG_BYTEA);
	else
		pg_bind_bytes(&stmt[0], own->bytes, PEER_KEY_BYTES);
	bind_fallback_key(g, &stmt[0]);
}

static void activate_key(struct gateway_key *g)
{
	int rc = g->from_next ? zkeys_advance(g->file) : 0;

	if (rc < 0 && rc != -ENOENT) { /* ENOENT: another worker did it first */
		log_error("cannot rotate this gateway's key; the old key remains in use",
			  "file=\"%s\" err=\"%s\"", g->file, err_text(rc));
		return;
	}
	zkeys_use(&g->reported);
	g->state = KNOWN;
	if (g->on_fallback)
		log_info("switched from the fallback key to this gateway's own key", NULL);
	else
		log_info("gateway key rotated", NULL);
	g->on_fallback = false;
}

static int read_key_state(void *arg, struct pg_rows *rows)
{
	struct gateway_key *g = arg;
	int state = (int)pg_int(&rows[0], 0, 0);

	if (rows[0].error < 0)
		return rows[0].error;
	g->pause_ms = RETRY_MS;
	if (!in_use(&g->reported)) {
		if (state >= KNOWN || (state == REVOKED && g->on_fallback))
			activate_key(g);
		return 0;
	}
	problem_set(PROBLEM_CLUSTER_KEY_REVOKED,
		    state == REVOKED ? "its key is revoked" : NULL);
	if (state == REVOKED && g->state != REVOKED)
		log_error("this gateway's key was revoked; delete cluster.key_file so that the "
			  "gateway generates a new key",
			  NULL);
	if (state == KNOWN && g->state == UNKNOWN && g->fallback_poller != NULL)
		poller_now(g->poller); /* to register the fallback key */
	g->state = state;
	if (state != OLD || g->stuck)
		g->pause_ms = REPORT_MS;
	return 0;
}

static int64_t pause_ms(void *arg)
{
	const struct gateway_key *g = arg;

	return g->pause_ms;
}

/* The statement writes, but it is idempotent, as pollers require. */
static const struct poller_kind kind = {
	.what = "registration of the gateway's key",
	.count = 1,
	.bind = bind_key,
	.take = read_key_state,
	.effect = PG_WRITE,
	.pause = pause_ms,
};

static bool may_need_fallback(const struct gateway_key *g)
{
	return g->state == UNKNOWN && !g->on_fallback;
}

static void bind_fallback_check(void *, struct arena *a, struct pg_stmt *stmt)
{
	pg_stmt_init(stmt, a, "SELECT fallback_signing_key($1)");
	pg_bind_bytes(stmt, zkeys_own()->public.bytes, PEER_KEY_BYTES);
}

static int use_fallback_key(void *arg, struct pg_rows *rows)
{
	struct gateway_key *g = arg;
	const struct signing_key *key =
		key_watch_find(g->signing, pg_int(rows, 0, 0), time(NULL));
	struct zkey_pair pair;

	if (!may_need_fallback(g) || !poller_failed(g->poller) || key == NULL || !key->has_seed)
		return 0;
	derive_fallback_key(key, &pair);
	zkeys_use_read_only(&pair);
	explicit_bzero(&pair, sizeof(pair));
	g->on_fallback = true;
	log_warn("cannot register this gateway's key; using the fallback key", NULL);
	return 0;
}

static int64_t fallback_pause_ms(void *arg)
{
	return may_need_fallback(arg) ? CHECK_MS : IDLE_MS;
}

static const struct poller_kind fallback_kind = {
	.what = "the fallback key",
	.server = POLL_STANDBY,
	.count = 1,
	.bind = bind_fallback_check,
	.take = use_fallback_key,
	.pause = fallback_pause_ms,
};

struct gateway_key *gateway_key_new(struct metadb *db, const struct key_watch *signing,
				    const char *file, const char *gateway)
{
	struct gateway_key *g = xcalloc(1, sizeof(*g));

	g->signing = signing;
	g->file = file;
	g->gateway = gateway;
	g->state = UNKNOWN;
	g->pause_ms = RETRY_MS;
	g->poller = poller_new(db->loop, &db->router, &kind, g);
	/* The gateways of a second site do not connect to storage daemons. */
	if (db->router.standby != NULL && !db->router.prefer_standby)
		g->fallback_poller = poller_new(db->loop, &db->router, &fallback_kind, g);
	return g;
}

void gateway_key_free(struct gateway_key *g)
{
	if (g == NULL)
		return;
	poller_free(g->poller);
	if (g->fallback_poller != NULL)
		poller_free(g->fallback_poller);
	explicit_bzero(&g->reported, sizeof(g->reported));
	free(g);
}

struct retirement {
	struct metadb *db;
	struct zkey_pair pair;
	int rc;
};

static void TASK_ENTRY retire_main(void *arg)
{
	struct retirement *r = arg;

	r->rc = await_db_bool(r->db, DB_WRITE("SELECT gateway_key_retire($1)",
					      db_bytes(r->pair.public.bytes, PEER_KEY_BYTES)));
}

void gateway_key_retire(const char *file, const char *gateway)
{
	int64_t deadline = clock_now_ms() + RETIRE_MS;
	struct loop *loop = loop_new();
	struct metadb_options options;
	char text[PEER_KEY_TEXT];
	struct retirement r = {};
	struct task *task = NULL;

	metadb_options_load_command(&options, gateway);
	r.db = metadb_open(loop, &options);
	r.rc = zkeys_load(file, &r.pair);
	explicit_bzero(r.pair.secret, sizeof(r.pair.secret));
	if (r.rc == 0 && (task = task_spawn(loop, "retire", NULL, retire_main, &r)) == NULL)
		r.rc = -ENOMEM;
	while (task_count() > 0) {
		if (clock_now_ms() > deadline)
			task_cancel(task);
		loop_turn(loop, 100);
	}
	peer_key_print(&r.pair.public, text);
	if (r.rc < 0)
		log_warn("cannot retire this gateway's temporary key; run `packhouse "
			 "key revoke KEY`",
			 "key=%s err=\"%s\"", text, err_text(r.rc));
	metadb_close(r.db);
	task_shutdown();
	loop_free(loop);
}
