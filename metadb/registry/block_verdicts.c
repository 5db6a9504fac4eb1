/*
 * Asks whether a version is blocked, and remembers the verdict with its clearance. PostgreSQL
 * still decides each request, but reads the version's relatives only if the clearance has
 * changed. See block_verdict() in trust/blocks.sql.
 */
#include "metadb/registry/block_verdicts.h"

#include "metadb/core/query.h"

struct verdict {
	int64_t clearance;
	int64_t block_id; /* 0: not blocked */
};

struct verdict_row {
	struct verdict verdict;
	const char *message;
};

/* Versions may share a slot, because a clearance matches only its own version and login. */
static struct verdict *verdict_slot(int64_t manifest_id, bool with_login)
{
	static struct verdict slots[1 << 14][2];

	return &slots[(uint64_t)manifest_id % countof(slots)][with_login];
}

static void read_verdict(void *out, struct pg_rows *r, int row)
{
	*(struct verdict_row *)out = (struct verdict_row){
		{pg_int(r, row, 0), pg_int(r, row, 1)}, pg_text(r, row, 2)};
}

int await_version_block(struct metadb *db, struct arena *a, int64_t manifest_id,
			const char *login, const char **message)
{
	struct verdict *known = verdict_slot(manifest_id, login != NULL);
	struct verdict_row row;
	int rc = await_db_row(db, a,
			      DB_READ("SELECT clearance, block_id, coalesce(message, '') "
				      "FROM block_verdict($1, $2, $3, $4)",
				      manifest_id, login, known->clearance, known->block_id),
			      read_verdict, &row);

	if (rc < 0)
		return rc;
	*known = row.verdict;
	if (row.verdict.block_id == 0)
		return ERR_NOT_FOUND;
	*message = row.message;
	return 0;
}

int64_t version_known_clearance(int64_t manifest_id)
{
	const struct verdict *known = verdict_slot(manifest_id, false);

	return known->block_id == 0 ? known->clearance : 0;
}
