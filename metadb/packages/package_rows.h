/*
 * SELECT lists that several statements about packages share; gateway/api/object.h explains the
 * column names. A column that is always NULL reserves the position of a member that the gateway
 * computes. Private to this directory.
 */
#pragma once

#include "metadb/packages/package_access.h"

/* A repository r and its owner o, for api_package_object(). */
#define REPOSITORY_OWNER USER_ROW("o")
#define REPOSITORY_BRIEF                                                                     \
	"coalesce(r.public_id, r.id) AS \"repository.id\", NULL AS \"repository.node_id\", " \
	"r.name AS \"repository.name\", "                                                    \
	"o.login || '/' || r.name AS \"repository.full_name\", " REPOSITORY_OWNER            \
	" AS \"repository.owner:user\", r.visibility <> 2 AS \"repository.private\", "       \
	"r.url AS \"repository.html_url\", "                                                 \
	"nullif(r.description, '') AS \"repository.description\", "                          \
	"false AS \"repository.fork\", "                                                     \
	"'/api/v3/repos/' || o.login || '/' || r.name AS \"repository.url:url\", "           \
	"r.visibility AS \"repository.visibility:visibility\" "

/* Of `pulls`, a result of version_downloads() or package_pulls(). */
#define DOWNLOAD_COLUMNS               \
	"pulls[1] AS download_count, " \
	"to_timestamp(nullif(pulls[2], 0)) AS last_downloaded_at "

/* Whether the viewer in $2, $3 and $4 may see repository r. */
#define VISIBLE_TO_VIEWER "($2 OR repository_visible(nullif($3, 0), nullif($4, 0), r.id))"
#define VIEWER_PARAMS(v)  (v).site_admin, (v).account_id, (v).token_id

/* A package p with DETAIL_JOINS, for api_package_json(). */
#define PACKAGE_OWNER USER_ROW("n")
#define DETAIL_COLUMNS                                                                         \
	"p.id, p.name, 'container' AS package_type, " PACKAGE_OWNER " AS \"owner:user\", "     \
	"v.versions AS version_count, p.visibility AS \"visibility:visibility\", "             \
	"NULL AS url, NULL AS html_url, p.created_at, v.updated_at, " REPOSITORY_BRIEF ", "    \
	"nullif(v.description, '') AS description, nullif(v.licenses, '') AS licenses, "       \
	"p.inherits AND (SELECT NOT l.releasing FROM repository l "                            \
	"WHERE l.id = p.repository_id) IS NOT FALSE AS inherits, "                             \
	"r.id IS NOT NULL AND link_unconfirmed(p) AS link_unconfirmed, "                       \
	"newest.tag AS newest_tag, package_kind(p.id, newest.tag) AS kind, "                   \
	"CASE WHEN p.deleted_at > 'epoch' THEN ROW(extract(epoch FROM p.deleted_at)::bigint, " \
	"deleter.id, deleter.login) END AS \":deletion\", " DOWNLOAD_COLUMNS ", "              \
	"pulls[3] AS pull_count "

/* Joins for package p and the viewer in $2, $3 and $4. LATERAL … LIMIT 1 makes each of them one
 * index probe, whatever the plan. */
#define DETAIL_JOINS                                                                       \
	" CROSS JOIN LATERAL (SELECT * FROM account WHERE account.id = p.namespace_id "    \
	"LIMIT 1) n "                                                                      \
	"LEFT JOIN LATERAL (SELECT d.id, d.login FROM account d WHERE d.id = "             \
	"p.deleted_by AND d.deleted_at IS NULL LIMIT 1) deleter ON true "                  \
	"CROSS JOIN LATERAL package_summary(p.id) v "                                      \
	"CROSS JOIN LATERAL newest_tag(p.id) newest(tag) "                                 \
	"CROSS JOIN LATERAL package_pulls(p.id) pulls "                                    \
	"LEFT JOIN LATERAL (SELECT * FROM repository r WHERE r.id = p.repository_id "      \
	"AND r.deleted_at IS NULL AND " VISIBLE_TO_VIEWER " LIMIT 1) r ON true "           \
	"LEFT JOIN LATERAL (SELECT * FROM account WHERE account.id = r.owner_id LIMIT 1) " \
	"o ON true "

/*
 * await_db_objects() for a list whose empty page has one row, with NULL in its first column.
 * Unless `first` is NULL, it receives the first row even then, for the total or the cursor.
 */
int await_list_rows(struct metadb *db, struct arena *a, const struct db_query *q, json_t **rows,
		    json_t **first) MUST_CHECK;
