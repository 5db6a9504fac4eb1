/*
 * Builds JSON responses from database rows (await_db_object() and await_db_page() of
 * metadb/core/query.h), and defines the objects that many resources contain.
 *
 * Each column becomes a member, in the order of the SELECT list. Its name says how:
 *
 *   name           the value as it is
 *   _name          omitted; for the handler, which reads it with row_int() and so on
 *   outer.name     a member of the object `outer`, which is null if its first member is NULL
 *   name:format    the value converted by a format; NULL stays null
 *   :format        the same, but the members of the result are added to the object itself
 *
 *   Format            Value               Result
 *   json              a JSON object       itself, so that ":json" adds its members
 *   json_text         JSON as text        its value
 *   url               a path              the absolute URL on this registry
 *   user              USER_ROW("a")       api_account_brief(), for any kind of account
 *   account           ACCOUNT_ROW("a")    the same, but api_org_brief() for an organization
 *   scopes            bits of enum scope  their names, without the implied ones
 *   token_kind        enum token_kind     its name
 *   visibility        enum visibility     its name
 *   visibilities      1 << visibility, …  a list of names
 *   package_role      enum role           its name
 *   role_name         a repository role   its name
 *   permission_name   the same            its older name, such as "push"
 *   repository_role   the same            api_repository_role_into()
 *   version_kind      a version_variety   its name
 *   platform          ROW(text, details)  platform_json()
 *   platforms         JSON as text        the same for each [text, details, compressed_size]
 *   deletion          ROW(Unix time, account ID, login), and `deferred` for a version:
 *                                         deleted_at, deferred, deleted_by, restorable_until
 *   SchemaName        a `kept` column     that schema's stored fields (kept.h), even for NULL
 */
#pragma once

#include <jansson.h>

#include "gateway/api/page.h"
#include "gateway/request/request.h"
#include "metadb/accounts/accounts.h"
#include "metadb/core/query.h"

/* Part of an avatar's URL. Change it when accounts/avatar.c draws different pictures. */
#define AVATAR_VERSION "1"

/* These return a new reference. */
json_t *api_object(struct request *rq, const json_t *row);
json_t *api_objects(struct request *rq, const json_t *rows);

/* Responds with 200, the objects of a numbered page and its Link header. */
int api_objects_reply(struct request *rq, const struct api_page *page,
		      const struct db_page *found);
/* The change document of a request: the members of `body` that its operation declares and that
 * are not null. The arena owns it. */
json_t *api_fields(struct request *rq, const json_t *body);
/* Responds to a negative result of metadb: 404 for ERR_NOT_FOUND, otherwise reply_failure(). */
int api_failure(struct request *rq, int rc, const char *doing);

/*
 * The short form used in lists and nested objects (GitHub's "simple user"). Webhook payloads
 * are built in the database, so hook_user() and hook_organization() repeat these two;
 * test_hooks.py compares them.
 */
json_t *api_account_brief(struct request *rq, const struct account *a);
/* The same for an organization ("organization simple"). */
json_t *api_org_brief(struct request *rq, const struct account *a);
/* Adds `permissions` ({"pull":true,…}) and the name of the role. */
void api_repository_role_into(json_t *object, enum repository_role role);
