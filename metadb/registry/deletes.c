/* Each function is one call of an SQL function of images/manifests.sql. */
#include "metadb/registry/deletes.h"

#include "metadb/core/metadb_private.h"

struct outcome {
	int rc;
	struct digest *needed_by;
};

static void read_outcome(void *out, struct pg_rows *r, int row)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_CONFLICT, MANIFEST_DEFERRED};
	struct outcome *outcome = out;
	uint64_t status = (uint64_t)pg_int(r, row, 0);

	outcome->rc = status < countof(answer) ? answer[status] : ERR_PROTOCOL;
	if (outcome->rc == ERR_CONFLICT)
		pg_digest(r, row, 1, outcome->needed_by);
}

/* Runs a deletion by digest. It answers a status and, with status 2, the digest of what needs
 * the object. */
static int await_by_digest(struct metadb *db, const struct db_query *query,
			   struct digest *needed_by)
{
	struct outcome outcome = {.needed_by = needed_by};
	int rc = await_db_value(db, query, read_outcome, &outcome);

	return rc < 0 ? rc : outcome.rc;
}

int await_manifest_delete(struct metadb *db, const struct actor *who, int64_t package_id,
			  const struct digest *d, unsigned flags, struct digest *needed_by)
{
	bool revoke = (flags & DELETE_REVOKE) != 0;
	bool force = (flags & DELETE_FORCE) != 0;

	return await_by_digest(db,
			       DB_WRITE("SELECT status, needed_by_algorithm, needed_by_digest "
					"FROM manifest_delete(" ACTOR_SQL
					", $5, $6, $7, $8, $9)",
					who, package_id, d, revoke, force),
			       needed_by);
}

int await_link_delete(struct metadb *db, const struct actor *who, int64_t package_id,
		      const struct digest *d, struct digest *needed_by)
{
	return await_by_digest(db,
			       DB_WRITE("SELECT status, needed_by_algorithm, needed_by_digest "
					"FROM link_delete(" ACTOR_SQL ", $5, $6, $7)",
					who, package_id, d),
			       needed_by);
}

int await_tag_delete(struct metadb *db, const struct actor *who, int64_t package_id,
		     const char *tag, const struct manifest_precondition *precondition,
		     bool force)
{
	static const struct manifest_precondition none;
	const struct manifest_precondition *p = precondition != NULL ? precondition : &none;

	return await_db_yes(db,
			    DB_WRITE("SELECT tag_delete(" ACTOR_SQL ", $5, $6, $7, $8, $9)",
				     who, package_id, tag,
				     db_texts(p->if_match, p->if_match_count),
				     db_texts(p->if_none_match, p->if_none_match_count), force),
			    ERR_NOT_FOUND);
}
