/* Compares submitted patterns with the names in an account, and counts their matches. */
#include "metadb/retention/patterns.h"

#include "metadb/core/query.h"

int await_pattern_mistake(struct metadb *db, struct arena *a, const struct pattern_setting *s,
			  json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT * "
			"FROM pattern_mistake($1, $2, $3, $4, $5, $6::jsonb, $7::jsonb)",
			s->of.account_id, s->login, s->kind, s->name, s->url, s->draft,
			s->literal),
		row);
}

int await_patterns_confirm(struct metadb *db, const struct pattern_setting *s)
{
	return await_db_exec(db, DB_WRITE_IDEMPOTENT("SELECT patterns_confirm($1, $2::jsonb)",
						     s->of.account_id, s->literal));
}

int await_literal_patterns(struct metadb *db, struct arena *a, int64_t account_id,
			   json_t **rows)
{
	return await_db_objects(
		db, a, DB_READ("SELECT * FROM literal_patterns($1)", account_id), rows);
}

int await_pattern_list(struct metadb *db, struct arena *a, const struct pattern_setting *s,
		       json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT * FROM pattern_list($1, $2, $3, $4, $5, $6::jsonb)",
			s->of.account_id, db_id(s->of.package_id), s->kind, s->name, s->pattern,
			s->draft),
		rows);
}
