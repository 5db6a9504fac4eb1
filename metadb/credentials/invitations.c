/* Wrappers of the SQL functions of identity/invitations.sql, and lists of their rows.
 */
#include "metadb/credentials/invitations.h"

#include "metadb/accounts/accounts.h"
#include "metadb/core/metadb_private.h"

#define TEAM_NAMES                                                                \
	"to_jsonb(ARRAY(SELECT t.name FROM team t WHERE t.id = ANY (i.team_ids) " \
	"ORDER BY t.slug)) AS team_names, "
/* clang-format off */
#define COLUMNS                                                                                 \
	"i.id, NULL::text AS login, i.email, "                                                  \
	"(ARRAY['direct_member', 'admin'])[i.role] AS role, invitation_teams(i) AS teams, "     \
	"jsonb_array_length(invitation_teams(i)) AS team_count, " TEAM_NAMES                    \
	USER_ROW("u") " AS \"inviter:user\", i.created_at, i.expires_at, "                      \
	"CASE WHEN NOT invitation_valid(i) THEN 'The inviter is no longer an active owner' "    \
	"END AS failed_reason "
#define TABLES  "FROM invitation i JOIN account u ON u.id = i.creator_id "
#define PENDING "i.organization_id = $1 AND i.expires_at > now() AND ($2 = 0 OR $2 = ANY (i.team_ids))"
/* clang-format on */

int await_invitation_create(struct metadb *db, struct arena *a, const struct actor *who,
			    int64_t organization, const json_t *fields,
			    const unsigned char hash[TOKEN_HASH_BYTES], json_t **out)
{
	int64_t id;
	int rc = await_db_created(db,
				  DB_WRITE("SELECT status, id FROM invitation_create(" ACTOR_SQL
					   ", $5, $6::jsonb, $7, $8)",
					   who, organization, fields,
					   db_bytes(hash, TOKEN_HASH_BYTES), INVITATIONS_MAX),
				  INVITATION_STATUS_COUNT, &id);

	if (rc != INVITATION_DONE)
		return rc;
	return await_db_object(db, a, DB_READ("SELECT " COLUMNS TABLES "WHERE i.id = $1", id),
			       out);
}

int await_invitation_list(struct metadb *db, struct arena *a, int64_t organization,
			  int64_t team, int64_t offset, int64_t limit, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT " COLUMNS TABLES "WHERE " PENDING
			" ORDER BY i.id LIMIT $3 OFFSET $4",
			organization, team, limit, offset),
		DB_READ("SELECT count(*) FROM invitation i WHERE " PENDING, organization, team),
		out);
}

int await_invitation_revoke(struct metadb *db, const struct actor *who, int64_t organization,
			    int64_t id)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT invitation_revoke(" ACTOR_SQL ", $5, $6)", who,
				     organization, id),
			    ERR_NOT_FOUND);
}

int await_invitation_find(struct metadb *db, struct arena *a,
			  const unsigned char hash[TOKEN_HASH_BYTES], json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT o.login AS organization, u.login AS inviter, i.email, "
			"(ARRAY['direct_member', 'admin'])[i.role] AS role, "
			"invitation_teams(i) AS teams, " TEAM_NAMES "i.expires_at, "
			"invitation_takes_password(i) AS password_sign_up, "
			"(SELECT url FROM issuer WHERE id = invitation_issuer(i)) "
			"AS required_issuer " TABLES
			"JOIN account o ON o.id = i.organization_id "
			"WHERE i.hash = $1 AND invitation_valid(i)",
			db_bytes(hash, TOKEN_HASH_BYTES)),
		out);
}

int await_invitation_accept(struct metadb *db, const struct actor *who,
			    const unsigned char hash[TOKEN_HASH_BYTES])
{
	return await_db_status(db,
			       DB_WRITE("SELECT invitation_accept(" ACTOR_SQL ", $5)", who,
					db_bytes(hash, TOKEN_HASH_BYTES)),
			       NULL, INVITATION_STATUS_COUNT);
}

int await_invitation_sign_up(struct metadb *db, const struct actor *who,
			     const unsigned char hash[TOKEN_HASH_BYTES], const json_t *fields,
			     const char *secret, const unsigned char browser[TOKEN_HASH_BYTES])
{
	return await_db_status(db,
			       DB_WRITE("SELECT invitation_sign_up(" ACTOR_SQL
					", $5, $6::jsonb, $7, $8)",
					who, db_bytes(hash, TOKEN_HASH_BYTES), fields, secret,
					db_bytes(browser, TOKEN_HASH_BYTES)),
			       NULL, INVITATION_STATUS_COUNT);
}
