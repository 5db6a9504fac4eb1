/*
 * Reports this process, its settings and its encryption keys with a poller that calls
 * process_report(). The call is idempotent, as pollers require.
 */
#include "metadb/secrets/secret_watch.h"

#include <limits.h>
#include <openssl/rand.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "metadb/core/metadb_private.h"
#include "metadb/pg/poller.h"
#include "metadb/secrets/secrets.h"
#include "proto/base/log.h"
#include "proto/problems/problems.h"
#include "proto/settings/report.h"

constexpr int REPORT_MS = 5000;

struct secret_watch {
	struct poller *poller;
	int64_t instance;
	bool keeper;
	char *label;
	char *settings;
	bool settings_stored;
	char host[HOST_NAME_MAX + 1];
	time_t started_at;
	char key_id[SECRET_ID_DIGITS + 1];
	bool key_missing;
	enum { RUNNING, STOP_DUE, STOP_SENT, STOP_DONE } stop;
	/* In the arena of the running report. */
	struct keyring ring;
	const char *file_error;
};

static void bind_report(void *arg, struct arena *a, struct pg_stmt *stmt)
{
	struct secret_watch *w = arg;
	char *ids, *end;

	w->file_error = secrets_load_keys(a, &w->ring);
	problem_set(PROBLEM_SECRETS_KEY_INVALID, w->ring.bad_line != 0 ? w->file_error : NULL);
	ids = end = arena_alloc(a, w->ring.count * (SECRET_ID_DIGITS + 1) + 1);
	for (size_t i = w->ring.count; i-- > 0;) {
		end = mempcpy(end, w->ring.key[i].id, SECRET_ID_DIGITS);
		*end++ = i > 0 ? ' ' : '\0';
	}
	pg_stmt_init(stmt, a,
		     "SELECT process_report($1, $2, string_to_array($3, ' '), $4, $5, $6, "
		     "to_timestamp($7::bigint)), CASE WHEN $8 THEN process_stop($1) END, "
		     "process_settings_report($1, $9)");
	pg_bind_int8(stmt, w->instance);
	pg_bind_text(stmt, PACKHOUSE_VERSION);
	pg_bind_text(stmt, ids);
	pg_bind_bool(stmt, w->keeper);
	pg_bind_text(stmt, w->label);
	pg_bind_text(stmt, w->host);
	pg_bind_int8(stmt, w->started_at);
	pg_bind_bool(stmt, w->stop != RUNNING);
	pg_bind_text(stmt, w->settings_stored ? NULL : w->settings);
	if (w->stop == STOP_DUE)
		w->stop = STOP_SENT;
}

static int read_active_key(void *arg, struct pg_rows *rows)
{
	struct secret_watch *w = arg;
	const char *id = pg_text(rows, 0, 0);
	bool missing = *id != '\0' && keyring_find(&w->ring, id) == NULL;

	if (rows->error < 0)
		return rows->error;
	if (missing && !w->key_missing)
		log_error("cannot decrypt secrets: cluster.secrets_key_file lacks the active "
			  "key; copy the file from another host or from a backup",
			  "key_id=%s err=\"%s\"", id,
			  w->file_error != NULL ? w->file_error
						: "the file contains only other keys");
	else if (!missing && w->key_missing)
		log_info("cluster.secrets_key_file has the active key again", NULL);
	w->key_missing = missing;
	w->settings_stored = pg_bool(rows, 0, 2);
	snprintf(w->key_id, sizeof(w->key_id), "%s", id);
	return 0;
}

static int64_t pause_ms(void *arg)
{
	struct secret_watch *w = arg;

	if (w->stop == STOP_SENT)
		w->stop = STOP_DONE;
	return REPORT_MS;
}

static const struct poller_kind kind = {
	.what = "the active encryption key",
	.count = 1,
	.bind = bind_report,
	.take = read_active_key,
	.pause = pause_ms,
};

struct secret_watch *secret_watch_new(struct metadb *db, bool keeper, const char *label)
{
	struct secret_watch *w = xcalloc(1, sizeof(*w));

	if (RAND_bytes((unsigned char *)&w->instance, sizeof(w->instance)) != 1)
		fatal("cannot generate a random number");
	w->instance |= 1; /* 0 is reserved */
	w->keeper = keeper;
	w->label = xstrdup(label);
	w->settings = settings_report(keeper ? BY_KEEPER : BY_GATEWAY);
	(void)gethostname(w->host, HOST_NAME_MAX);
	w->started_at = time(NULL);
	w->poller = poller_new(db->loop, &db->router, &kind, w);
	return w;
}

void secret_watch_free(struct secret_watch *w)
{
	if (w == NULL)
		return;
	poller_free(w->poller);
	free(w->label);
	free(w->settings);
	free(w);
}

void secret_watch_report_stop(struct secret_watch *w)
{
	w->stop = STOP_DUE;
	poller_now(w->poller);
}

bool secret_watch_stop_reported(const struct secret_watch *w)
{
	return w->stop == STOP_DONE;
}

int await_secret_watch_report(struct secret_watch *w)
{
	return await_poller(w->poller);
}

const char *secret_watch_key_id(const struct secret_watch *w)
{
	return w->key_id;
}
