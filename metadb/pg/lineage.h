/*
 * What a process knows about the succession of primaries, and which servers it may therefore
 * use. README.md has the rules. No function waits or reads the clock.
 */
#pragma once

#include <stdint.h>

#define PG_SERVER_NAME_MAX 128

/* A server's description of itself. Times are on the loop's clock. */
struct pg_identity {
	int server;    /* its index in database.url; -1: unknown */
	char uuid[37]; /* of the registry; empty: the server has none */
	int64_t system;
	int64_t timeline; /* 0: a standby, or a server that does not report it */
	bool standby;
	bool adopted;  /* the last adoption that it knows of was its own */
	bool examined; /* or else, a keeper has used it while it awaited adoption */
	int64_t adoption, seen_adoption, promoted_timeline; /* columns of `cluster` */
	char superseded_by[PG_SERVER_NAME_MAX];		    /* likewise */
	int64_t received; /* the WAL position that it has streamed as a standby, or 0 */
	int64_t started_ms;
	int64_t seen_ms; /* when it was last known to run */
};

enum pg_verdict {
	PG_CURRENT,
	PG_RESTORED,  /* older than the latest primary, which it seems to replace */
	PG_OUTRANKED, /* the same, but unusable while that primary runs */
	PG_FORMER,    /* unusable until an operator adopts it */
};

/* Set `several`, and initialize the rest with zeros. */
struct pg_lineage {
	bool several; /* database.url lists several servers */
	struct pg_identity latest;
	unsigned generation;	   /* changes whenever a verdict may have changed */
	int64_t restored_adoption; /* of the server in use, if that is PG_RESTORED */
	bool confirmed;		   /* a storage daemon has reported the latest adoption */
	/* The progress that storage daemons report for a later primary meanwhile. */
	int64_t wal_end, advanced_ms;
	int advances;
};

void pg_lineage_observe(struct pg_lineage *l, const struct pg_identity *id);
/* Records a position that a storage daemon of the registry `uuid` has reported. */
void pg_lineage_hear(struct pg_lineage *l, const char *uuid, int64_t adoption, int64_t wal_end,
		     int64_t now_ms);
enum pg_verdict pg_lineage_judge(const struct pg_lineage *l, const struct pg_identity *id,
				 int64_t now_ms);
/* Observes and judges a server that the process will use if the verdict allows it. */
enum pg_verdict pg_lineage_admit(struct pg_lineage *l, const struct pg_identity *id,
				 int64_t now_ms);
