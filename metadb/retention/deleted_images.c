/* Wrappers of the SQL functions of images/deleted_images.sql. */
#include "metadb/retention/deleted_images.h"

#include "metadb/core/metadb_private.h"
#include "metadb/core/query.h"
#include "proto/json/json_arena.h"
#include "proto/model/access.h"
#include "proto/model/tag_glob.h"

constexpr int RUNS_MAX = 20;
constexpr int RUNS_REACH = 50000; /* versions */

static void add_ids(struct arena *a, struct int64_list *list, const json_t *row)
{
	const json_t *id;
	size_t i;

	json_array_foreach(json_object_get(row, "_ids"), i, id)
		int64_list_add(a, list, &(int64_t){json_integer_value(id)}, 1);
}

/* The LIKE patterns of the exclusions, or of the other globs. */
static struct db_param like_patterns(struct arena *a, const struct retention_globs *globs,
				     bool exclusions)
{
	const char **like = arena_alloc(a, (globs->count + 1) * sizeof(*like));
	size_t count = 0;

	for (size_t i = 0; i < globs->count; i++)
		if ((*globs->glob[i] == '!') == exclusions &&
		    (like[count] = tag_glob_like(a, globs->glob[i] + exclusions)) != NULL)
			count++;
	return db_texts(like, count);
}

int await_deleted_images(struct metadb *db, struct arena *a, const struct deleted_selection *s,
			 int64_t *before, struct int64_list *out)
{
	json_t *row;
	int rc = await_db_object(
		db, a,
		DB_READ("SELECT to_json(ids) AS _ids, next FROM deleted_images($1, "
			"nullif($2::bigint[], '{}'), $3, to_timestamp($4), "
			"CASE WHEN $5 THEN $6::text[] END, $7, $8, $9)",
			s->package_id, db_int8s(s->ids.id, s->ids.count), s->run, s->since,
			(bool)(s->tags.count > 0), like_patterns(a, &s->tags, false),
			like_patterns(a, &s->tags, true), *before, DELETED_PAGE_MAX),
		&row);

	*out = (struct int64_list){};
	if (rc < 0)
		return rc;
	add_ids(a, out, row);
	*before = row_int(row, "next");
	return 0;
}

int await_deleted_image_apply(struct metadb *db, struct arena *a,
			      const struct deleted_selection *s, struct deleted_action *action,
			      int64_t id, json_t **row)
{
	struct arena *scratch = arena_new();
	int rc = await_db_object(
		db, scratch,
		DB_QUERY(action->dry_run ? PG_READ : PG_WRITE,
			 "SELECT to_json(ids) AS _ids, json_strip_nulls(json_build_object("
			 "'id', $6, 'name', name, 'tags', tags, 'reason', refusal, "
			 "'parts', nullif(cardinality(ids), 0) - 1, "
			 "'tags_in_use', tags_in_use)) AS image "
			 "FROM deleted_image_apply(" ACTOR_SQL
			 ", $5, $6, $7, $8, $9, $10, nullif($11::bigint[], '{}'), $12, "
			 "to_timestamp($13), CASE WHEN $14 THEN $15::text[] END, $16)",
			 action->who, s->package_id, id, action->purge, action->force,
			 action->dry_run,
			 db_int8s(action->done.id, action->dry_run ? action->done.count : 0),
			 db_int8s(s->ids.id, s->ids.count), s->run, s->since,
			 (bool)(s->tags.count > 0), like_patterns(scratch, &s->tags, false),
			 like_patterns(scratch, &s->tags, true)),
		row);

	if (rc == 0) {
		add_ids(a, &action->done, *row);
		*row = arena_own_json(a, json_incref(json_object_get(*row, "image")));
	}
	arena_free(scratch);
	return rc;
}

int await_may_purge(struct metadb *db, const struct actor *who, int64_t owner_id)
{
	return await_db_yes(db, DB_READ("SELECT may_purge(" ACTOR_SQL ", $5)", who, owner_id),
			    ERR_DENIED);
}

int await_versions_freed(struct metadb *db, const struct actor *who, int64_t package_id,
			 const struct int64_list *ids, bool purge, int64_t *bytes)
{
	return await_db_int64(db,
			      DB_READ("SELECT CASE WHEN $7 THEN purge_frees(" ACTOR_SQL
				      ", $5, $6) "
				      "ELSE retention_frees($5, $6, cardinality($6)) END",
				      who, package_id, db_int8s(ids->id, ids->count), purge),
			      bytes);
}

int await_package_deletion(struct metadb *db, struct arena *a, const struct actor *who,
			   int64_t namespace_id, const char *name, json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT p.deleted_at FROM deleted_package($1, $2, $3, $4) d "
			"JOIN package p ON p.id = d.id WHERE d.role = $5",
			who->account_id, who->token_id, namespace_id, name,
			(int32_t)ROLE_ADMIN),
		row);
}

int await_deletion_runs(struct metadb *db, struct arena *a, int64_t package_id, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT r.id, r.deleted_at, r.deleted_by IS NULL AS automatic, "
			"p.id AS \"deleted_by.id\", p.login AS \"deleted_by.login\", "
			"to_json(r.rules) AS rules, r.versions, to_json(r.tags) AS tags, "
			"r.images, r.complete FROM package_deletion_runs($1, $2, $3) r "
			"LEFT JOIN LATERAL (SELECT l.id, l.login FROM account l "
			"WHERE l.id = r.deleted_by AND l.deleted_at IS NULL LIMIT 1) p ON true "
			"ORDER BY r.deleted_at DESC",
			package_id, RUNS_MAX, RUNS_REACH),
		rows);
}

int await_deletion_run_join(struct metadb *db, const struct int64_list *ids, const char *from,
			    const char *to)
{
	return await_db_exec(
		db,
		DB_WRITE("UPDATE manifest SET deletion_run = $3 WHERE id = ANY (ARRAY("
			 "SELECT id FROM manifest WHERE id = ANY ($1) AND deletion_run = $2 "
			 "FOR NO KEY UPDATE SKIP LOCKED))",
			 db_int8s(ids->id, ids->count), from, to));
}

int await_version_digest(struct metadb *db, struct arena *a, int64_t package_id, int64_t id,
			 json_t **row)
{
	return await_db_object(db, a,
			       DB_READ("SELECT digest_text(algorithm, digest) AS digest "
				       "FROM manifest WHERE id = $2 AND package_id + 0 = $1",
				       package_id, id),
			       row);
}

int await_reference_deletion(struct metadb *db, struct arena *a, int64_t package_id,
			     const char *reference, int64_t restore_window_ms, json_t **row)
{
	return await_db_object(
		db, a,
		DB_READ("SELECT deleted_at, digest, state, version_id, CASE state "
			"WHEN 'restorable' THEN version_deleted_at + $3 * interval '1 ms' END "
			"AS restorable_until, (SELECT m.deletion_rule FROM manifest m "
			"WHERE m.id = d.version_id AND m.deleted_at = d.deleted_at) "
			"AS deleted_by_rule FROM reference_deletion($1, $2) d",
			package_id, reference, restore_window_ms),
		row);
}
