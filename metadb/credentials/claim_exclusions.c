/* Compares submitted claim patterns with the stored ones. */
#include "metadb/credentials/claim_exclusions.h"

#include "metadb/core/metadb_private.h"

int await_claim_exclusion_added(struct metadb *db, struct arena *a, const json_t *rules,
				struct claim_rules_owner of, const char **pattern)
{
	return await_db_text(db, a,
			     DB_READ("SELECT claim_exclusion_added($1::jsonb, $2, $3, $4)",
				     rules, of.issuer_id, of.account_id, of.package_id),
			     pattern);
}
