/*
 * Garbage collection in the database: expired uploads, and what no manifest needs any more.
 *
 * Each function does one batch in one transaction and answers how many rows it examined or
 * changed; after a full batch there may be more. All but await_uploads_expire() do nothing on a
 * server that is not the adopted one. Several keepers may run them at once. Windows are in
 * milliseconds, 0 is allowed. Result codes: metadb/core/metadb.h.
 */
#pragma once

#include "metadb/core/metadb.h"
#include "metadb/core/query.h"
#include "proto/model/cluster.h"

#define COLLECT_BATCH 200

struct collected {
	int64_t seen;
	int64_t gone;
};

int await_uploads_expire(struct metadb *db, struct collected *out) MUST_CHECK;
/* For one deleted account and one deleted repository: `gone` counts what was deleted with the
 * account, and packages that were unlinked; seen 0: nothing of that kind is left. */
int await_accounts_collect(struct metadb *db, struct collected *out) MUST_CHECK;
/* For one deleted package: `gone` counts its manifests; seen 0: no such package is left. */
int await_packages_collect(struct metadb *db, int64_t window_ms,
			   struct collected *out) MUST_CHECK;
int await_manifests_collect(struct metadb *db, int64_t window_ms,
			    struct collected *out) MUST_CHECK;
int await_links_collect(struct metadb *db, struct collected *out) MUST_CHECK;
int await_blobs_collect(struct metadb *db, struct collected *out) MUST_CHECK;

/* Fills in what a version is (image, index, …) for manifests that were stored without it. */
int await_versions_describe(struct metadb *db, struct collected *out) MUST_CHECK;
/* Updates the stored version counts of large packages. 1: there is more to count. */
int await_versions_count(struct metadb *db) MUST_CHECK;

/* Deletes rows of the audit log that are older than so many days. A walk begins with *past 0
 * and moves it on. How many: COLLECT_BATCH: there may be more. */
int await_audit_expire(struct metadb *db, int days, int64_t *past) MUST_CHECK;
/* Deletes a batch of tokens that became invalid more than `days` ago, and returns their number.
 * *past is 0 at the start and at the end of a pass. */
int await_tokens_expire(struct metadb *db, int days, int64_t *past) MUST_CHECK;

/* Generations that have been dead for longer than the window, with all their chunks. */
struct purge {
	int64_t *gen;
	size_t gens;
	struct purge_pair {
		unsigned char digest[32];
		uint64_t gen;
	} * pair;
	size_t pairs;
	struct purge_failure {
		uint16_t part, node;
	} * failed; /* set by the caller: deletions that were not acknowledged */
	size_t failures;
};
int await_purge_list(struct metadb *db, struct arena *a, int64_t window_ms, int64_t most,
		     struct purge *out) MUST_CHECK;
/* Deletes the rows, and queues the failures for comparison. The number of generations. */
int await_purge_finish(struct metadb *db, const struct purge *p) MUST_CHECK;

/* Deletes rows of rights_change that no cached authorization needs. 1: there may be more. */
int await_rights_changes_prune(struct metadb *db) MUST_CHECK;

/* A position in the history of PostgreSQL; see operations/server.sql. */
struct server_position {
	int64_t adoption;
	int64_t wal_end; /* end of the durable WAL */
	int64_t gen;
};
struct server_status {
	struct server_position position;
	bool adopted;
	bool behind;	  /* older than a reported position: restored from a backup */
	bool undecided;	  /* it may still be adopted automatically */
	bool failed_over; /* a standby that has everything took over; it has just been adopted
			   */
};
/*
 * Is this server the adopted one? `seen`: the highest position that anybody has reported,
 * zeros: none. A server behind it was restored from a backup and is not adopted from now on.
 */
int await_server_status(struct metadb *db, const struct server_position *seen,
			struct server_status *out) MUST_CHECK;
/*
 * The same, after adopting a standby that took over and has everything. Only when all who may
 * know a higher position have reported it. last_wal_end: the last position that was read from
 * the previous server, if that was shut down cleanly; otherwise 0.
 */
int await_server_follow(struct metadb *db, const struct server_position *seen,
			int64_t last_wal_end, struct server_status *out) MUST_CHECK;
/* An operator adopts this server as the authoritative one. 1: done; 0: it was already. */
int await_cluster_adopt(struct metadb *db) MUST_CHECK;

/* Records this keeper's deletion delay. All keepers apply the longest one. */
int await_deletion_delay_report(struct metadb *db, const char *address,
				int64_t delay_ms) MUST_CHECK;
/* Sets *out_ms to the longest of `own_ms` and the keepers' deletion delays. */
int await_deletion_delay(struct metadb *db, int64_t own_ms, int64_t *out_ms) MUST_CHECK;

/*
 * Frees purged data early (storage/reclaiming.sql), or previews that if `confirmation`
 * is NULL. *out has the member `refusal` or `result`.
 */
int await_reclaim(struct metadb *db, struct arena *a, const struct actor *who,
		  const char *confirmation, json_t **out) MUST_CHECK;
