/* Orders primaries by adoption, and within one adoption by timeline. */
#include "metadb/pg/lineage.h"

#include <stdio.h>
#include <string.h>

constexpr int RUNNING_MS = 6000; /* three polls */
/* Daemons that start in turn can also raise the position, but not this often in a row. */
constexpr int ADVANCES_NEEDED = 5;
constexpr int ADVANCE_MIN_MS = 1000;

static bool is_older(const struct pg_identity *a, const struct pg_identity *b)
{
	return a->adoption < b->adoption ||
	       (a->adoption == b->adoption && a->system == b->system &&
		a->timeline < b->timeline);
}

/* Returns false for another registry, whose servers cannot be compared with ours. */
static bool note_adoption(struct pg_lineage *l, const char *uuid, int64_t adoption)
{
	if (*uuid == '\0' || (l->latest.uuid[0] != '\0' && strcmp(l->latest.uuid, uuid) != 0))
		return false;
	if (adoption > l->latest.adoption) {
		/* What ran while the daemons knew of no later adoption was not restored. */
		l->latest =
			(struct pg_identity){.server = -1,
					     .adoption = adoption,
					     .seen_ms = l->confirmed ? l->latest.seen_ms : 0};
		l->confirmed = false;
		l->wal_end = 0;
		snprintf(l->latest.uuid, sizeof(l->latest.uuid), "%s", uuid);
		l->generation++;
	}
	return true;
}

void pg_lineage_observe(struct pg_lineage *l, const struct pg_identity *id)
{
	/* A server forgets this when it restarts. */
	int64_t received = id->timeline == l->latest.timeline ? l->latest.received : 0;

	if (!note_adoption(l, id->uuid, id->adoption) || id->standby ||
	    id->superseded_by[0] != '\0' || is_older(id, &l->latest))
		return;
	if (is_older(&l->latest, id) || l->latest.seen_ms == 0)
		l->generation++;
	l->latest = *id;
	l->latest.received = id->received ?: received;
}

void pg_lineage_hear(struct pg_lineage *l, const char *uuid, int64_t adoption, int64_t wal_end,
		     int64_t now_ms)
{
	if (!note_adoption(l, uuid, adoption) || adoption < l->latest.adoption)
		return;
	l->confirmed = true;
	if (l->restored_adoption == 0 || adoption == l->restored_adoption ||
	    wal_end <= l->wal_end || now_ms - l->advanced_ms < ADVANCE_MIN_MS)
		return;
	l->advances = now_ms - l->advanced_ms < RUNNING_MS ? l->advances + 1 : 0;
	l->advanced_ms = now_ms;
	l->wal_end = wal_end;
	if (l->advances < ADVANCES_NEEDED)
		return;
	l->latest.server = -1;
	l->latest.seen_ms = now_ms;
	l->generation++;
}

enum pg_verdict pg_lineage_judge(const struct pg_lineage *l, const struct pg_identity *id,
				 int64_t now_ms)
{
	const struct pg_identity *latest = &l->latest;
	bool elsewhere = id->server != latest->server, seen = latest->seen_ms != 0;
	/* An examined server that knows of the later adoption was accepted as a restore. */
	bool was_primary =
		id->adopted || (id->examined && id->seen_adoption < latest->adoption);
	/* An operator may try out a recovery, and return to the original without adopting it.
	 */
	bool trial = id->adoption == latest->adoption && latest->received == 0;

	if (id->superseded_by[0] != '\0')
		return PG_FORMER;
	if (id->standby || strcmp(id->uuid, latest->uuid) != 0 || !is_older(id, latest))
		return PG_CURRENT;
	if (was_primary && !trial &&
	    ((l->several && elsewhere) || (seen && id->started_ms < latest->seen_ms)))
		return PG_FORMER;
	return elsewhere && seen && now_ms - latest->seen_ms < RUNNING_MS ? PG_OUTRANKED
									  : PG_RESTORED;
}

enum pg_verdict pg_lineage_admit(struct pg_lineage *l, const struct pg_identity *id,
				 int64_t now_ms)
{
	enum pg_verdict verdict;

	if (id->uuid[0] != '\0' && strcmp(id->uuid, l->latest.uuid) != 0)
		l->latest = (struct pg_identity){};
	pg_lineage_observe(l, id);
	verdict = pg_lineage_judge(l, id, now_ms);
	if (verdict == PG_CURRENT) {
		l->restored_adoption = 0;
	} else if (verdict == PG_RESTORED) {
		l->restored_adoption = id->adoption;
		l->latest.server = id->server;
		l->latest.seen_ms = 0;
	}
	return verdict;
}
