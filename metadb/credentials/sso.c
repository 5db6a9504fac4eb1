/* The tables token_sso and organization_sso, with the SQL functions of
 * identity/sign_in.sql and identities.sql. */
#include "metadb/credentials/sso.h"

#include "metadb/accounts/repositories.h"
#include "metadb/core/metadb_private.h"

int await_sso_authorize(struct metadb *db, const struct actor *who, int64_t token_id,
			int64_t organization)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_DENIED};

	return await_db_status(db,
			       DB_WRITE("SELECT token_sso_authorize(" ACTOR_SQL ", $5, $6)",
					who, token_id, organization),
			       answer, 3);
}

int await_sso_withdraw(struct metadb *db, const struct actor *who, int64_t account_id,
		       int64_t token_id, int64_t organization)
{
	return await_db_yes(db,
			    DB_WRITE("SELECT token_sso_withdraw(" ACTOR_SQL ", $5, $6, $7)",
				     who, db_id(account_id), token_id, organization),
			    ERR_NOT_FOUND);
}

int await_sso_list(struct metadb *db, struct arena *a, int64_t organization, const char *login,
		   int64_t skip, int64_t max, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ("SELECT a.login, t.id AS credential_id, "
			"'personal access token' AS credential_type, "
			"t.hint AS token_last_eight, "
			"s.authorized_at AS credential_authorized_at, "
			"t.last_used_at AS credential_accessed_at, "
			"t.id AS authorized_credential_id, "
			"NULL AS authorized_credential_title, "
			"t.note AS authorized_credential_note, "
			"token_expiry(t) AS authorized_credential_expires_at, "
			"t.scopes AS \"scopes:scopes\", count(*) OVER () AS _total "
			"FROM token_sso s JOIN token t ON t.id = s.token_id "
			"JOIN account a ON a.id = t.account_id "
			"WHERE s.organization_id = $1 AND t.kind = 1 "
			"AND t.revoked_at IS NULL AND a.login = coalesce($2, a.login) "
			"ORDER BY t.id DESC LIMIT $3 OFFSET $4",
			organization, login, max, skip),
		NULL, out);
}

int await_sso_demands(struct metadb *db, struct arena *a, int64_t person, int64_t session,
		      json_t **out)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT login AS organization, '/orgs/' || login || '/sso' "
			"AS \"login_url:url\", sso_proved($2, 5::smallint, id) AS signed_in, "
			"to_json(array_remove(array_agg(token ORDER BY token), NULL)) "
			"AS authorized_tokens FROM (SELECT o.id, o.login, t.id AS token "
			"FROM membership m CROSS JOIN LATERAL (SELECT * FROM account "
			"WHERE id = m.organization_id LIMIT 1) o "
			"LEFT JOIN LATERAL (SELECT k.id FROM token k JOIN token_sso s "
			"ON s.token_id = k.id AND s.organization_id = o.id "
			"WHERE k.account_id = $1 AND k.kind = 1 AND k.revoked_at IS NULL) t "
			"ON true WHERE m.account_id = $1 "
			"AND (o.sso_required OR sso_proved($2, 5::smallint, o.id)) "
			"ORDER BY o.login, t.id LIMIT $3) d GROUP BY id, login ORDER BY login",
			person, session, SSO_DEMANDS_MAX),
		out);
}

int await_sso_issuer(struct metadb *db, struct arena *a, int64_t organization, json_t **out)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT i.id AS _id, i.url AS issuer, '/orgs/' || o.login || '/sso' "
			"AS \"login_url:url\", o.sso_required AS required, o.max_sign_in_age "
			"FROM organization_sso s JOIN issuer i ON i.id = s.issuer_id "
			"JOIN account o ON o.id = s.organization_id WHERE o.id = $1",
			organization),
		out);
}

int await_sso_issuer_set(struct metadb *db, const struct actor *who, int64_t organization,
			 const char *url)
{
	static const int answer[] = {0, ERR_NOT_FOUND, ERR_DENIED, ERR_SYNTAX, ERR_CONFLICT};

	return await_db_status(db,
			       DB_WRITE("SELECT organization_sso_set(" ACTOR_SQL ", $5, $6)",
					who, organization, url),
			       answer, 5);
}

int await_sso_hidden_organizations(struct metadb *db, struct arena *a,
				   const struct repository_filter *f, int64_t **ids,
				   size_t *count)
{
	int rc;

	*ids = await_db_rows(db, a,
			     DB_READ("SELECT o FROM sso_left_out($1, $2, $3, $4, $5, $6) o",
				     f->person, f->token, db_id(f->owner),
				     (int32_t)f->affiliations, (int32_t)f->visibilities,
				     SSO_HIDDEN_MAX),
			     db_read_int64, sizeof(**ids), &rc);
	*count = rc < 0 ? 0 : (size_t)rc;
	return rc < 0 ? rc : 0;
}
