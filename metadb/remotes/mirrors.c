/* Stores mirrors, and caches their list in the database handle. */
#include "metadb/remotes/mirrors.h"

#include <string.h>

#include "metadb/core/metadb_private.h"
#include "proto/json/strict_json.h"

/* The process that made a change reloads the list without waiting for its next poll. */
constexpr int STAMP_UNKNOWN = -1;

#define MIRROR_ROWS                                                                      \
	"SELECT m.host, a.login AS organization, a.id AS _organization_id, "             \
	"a.deleted_at IS NOT NULL AS organization_deleted, m.server_name FROM mirror m " \
	"LEFT JOIN LATERAL (SELECT * FROM account WHERE id = m.account_id LIMIT 1) a ON true "

int await_mirror_list(struct metadb *db, struct arena *a, const char *host, int64_t offset,
		      int64_t limit, struct db_page *out)
{
	return await_db_page(
		db, a,
		DB_READ(MIRROR_ROWS
			"WHERE $1 IS NULL OR host = $1 ORDER BY host LIMIT $2 OFFSET $3",
			host, limit, offset),
		DB_READ("SELECT count(*) FROM mirror WHERE $1 IS NULL OR host = $1", host),
		out);
}

static int await_reload(struct metadb *db)
{
	struct arena *a = arena_new();
	struct mirror_list *list = arena_alloc(a, sizeof(*list));
	struct mirror *item;
	json_t *rows, *row;
	size_t i;
	/* Without mirrors, there is one row that has only the stamp. */
	int rc = await_db_objects(db, a,
				  DB_READ("SELECT r.mirror_stamp, m.* FROM registry_mode r "
					  "LEFT JOIN (" MIRROR_ROWS
					  ") m ON true ORDER BY m.host"),
				  &rows);

	if (rc < 0 || json_array_size(rows) == 0) {
		arena_free(a);
		return rc < 0 ? rc : ERR_CORRUPT;
	}
	list->item = item = arena_alloc(a, json_array_size(rows) * sizeof(*item));
	list->stamp = row_int(json_array_get(rows, 0), "mirror_stamp");
	json_array_foreach(rows, i, row)
		if (*row_text(row, "host") != '\0')
			item[list->count++] = (struct mirror){
				.host = row_text(row, "host"),
				.organization = strict_json_text(row, "organization"),
				.organization_id = row_int(row, "_organization_id"),
				.organization_deleted = row_bool(row, "organization_deleted"),
				.server_name = strict_json_text(row, "server_name"),
			};
	if (db->mirror_arena != NULL)
		arena_free(db->mirror_arena);
	db->mirror_arena = a;
	db->mirrors = list;
	db->mirror_stamp = list->stamp;
	return 0;
}

int await_mirror_list_cached(struct metadb *db, struct mirror_list *out)
{
	bool current = db->mirrors != NULL ? db->mirrors->stamp == db->mirror_stamp
					   : db->schema_seen != 0 && db->mirror_stamp == 0;
	int rc = current ? 0 : await_reload(db);

	*out = db->mirrors != NULL ? *db->mirrors : (struct mirror_list){};
	return rc;
}

bool mirror_has_organization(const struct mirror *m, const char *name)
{
	static const char *const namespaced[] = {"docker.io", "ghcr.io", "nvcr.io", "quay.io"};
	size_t len = strlen(m->organization);

	if (strncmp(name, m->organization, len) != 0 || name[len] != '/')
		return false;
	for (size_t i = 0; i < countof(namespaced); i++)
		if (strcmp(m->host, namespaced[i]) == 0)
			return strchr(name + len + 1, '/') != NULL;
	return true;
}

int await_is_cache_of(struct metadb *db, const char *login, const char *host)
{
	return await_db_bool(db, DB_READ("SELECT EXISTS (SELECT FROM account a "
					 "JOIN remote r ON r.id = a.cache_id "
					 "WHERE a.login = $1 AND a.deleted_at IS NULL "
					 "AND split_part(r.url, '/', 3) = $2)",
					 login, host));
}

int await_cached_packages(struct metadb *db, struct arena *a, const char *host,
			  const char *name, json_t **rows)
{
	return await_db_objects(
		db, a,
		DB_READ("SELECT a.login || '/' || $2 AS full_name FROM remote r "
			"JOIN account a ON a.id = r.account_id AND a.cache_id = r.id "
			"WHERE split_part(r.url, '/', 3) = $1 "
			"AND EXISTS (SELECT FROM package p "
			"WHERE p.namespace_id = a.id AND p.name = $2 AND p.deleted_at IS NULL) "
			"ORDER BY r.id LIMIT 20",
			host, name),
		rows);
}

int await_mirror_set(struct metadb *db, const struct actor *who, const char *host,
		     const char *organization, const char *server_name)
{
	int rc =
		await_db_count(db, DB_WRITE("SELECT mirror_set(" ACTOR_SQL ", $5, $6, $7, $8)",
					    who, host, organization, server_name, MIRRORS_MAX));

	db->mirror_stamp = STAMP_UNKNOWN;
	return rc;
}

int await_mirror_delete(struct metadb *db, const struct actor *who, const char *host)
{
	int rc = await_db_bool(db,
			       DB_WRITE("SELECT mirror_delete(" ACTOR_SQL ", $5)", who, host));

	db->mirror_stamp = STAMP_UNKNOWN;
	return rc < 0 ? rc : rc == 1 ? 0 : ERR_NOT_FOUND;
}
