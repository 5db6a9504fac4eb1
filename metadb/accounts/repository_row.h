/* Columns of source repositories. */
#pragma once

#include "metadb/core/metadb_private.h"

/* Columns of repository r and its owner, account o; the caller's statement adds `_role`.
 * api_repository_json() places those with an underscore, and appends the others. */
#define REPOSITORY_COLUMNS                                                               \
	"r.id AS _id, coalesce(r.public_id, r.id) AS _public_id, r.name AS _name, "      \
	"r.visibility AS _visibility, r.created_at AS _created_at, "                     \
	"r.updated_at AS _updated_at, r.kept AS _kept, "                                 \
	"nullif(r.description, '') AS description, nullif(r.homepage, '') AS homepage, " \
	"nullif(r.url, '') AS source_url, " USER_ROW("o") " AS _owner"

/* The number of values of enum repository_refusal. */
#define REPOSITORY_REFUSALS (REPOSITORY_TEAM_FOREIGN + 1)
