/*
 * Polls the servers of database.url that a pool is not using, so that its process learns of a
 * later primary even while the earlier one responds. Loop thread only.
 */
#pragma once

#include "metadb/pg/conn.h"
#include "metadb/pg/lineage.h"
#include "metadb/pg/servers.h"

struct pg_survey;

/* `on_change` is queued after each result. */
struct pg_survey *pg_survey_new(struct loop *l, const struct pg_conn_options *o,
				struct pg_servers *servers, struct pg_lineage *lineage,
				struct deferred *on_change);
void pg_survey_free(struct pg_survey *s);
void pg_survey_poll_now(struct pg_survey *s);
/* False until each server has responded or failed once, for at most two seconds. */
bool pg_survey_ready(const struct pg_survey *s);

extern const char pg_identity_sql[];
/* Judges the server of a pool's connection by its result of that statement, which may be NULL.
 * The caller sets id->server and id->seen_ms, and gets the rest. */
enum pg_verdict pg_survey_admit(struct pg_survey *s, struct pg_result *result,
				struct pg_identity *id);
/* Returns a line for each primary that was rejected just now, or "". The next call overwrites
 * it. */
const char *pg_survey_rejections(struct pg_survey *s);

/* What the other servers show about the promotion of the one in use; see server_examine(). */
struct pg_witnesses {
	int64_t timeline; /* of the server in use; 0 until the others have been polled */
	int64_t diverged; /* the highest position of a standby that does not follow it */
	/* For each other server: its uptime if it follows, 0 if it does not, and -1 if it is no
	 * standby or does not respond. */
	int64_t uptime_ms[PG_SERVERS_MAX];
	size_t count;
	bool may_change; /* standbys may still be about to follow it */
};
struct pg_witnesses pg_survey_witnesses(const struct pg_survey *s);
