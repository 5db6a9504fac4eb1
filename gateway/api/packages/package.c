/* The JSON of a package. */
#include "gateway/api/packages/package.h"

#include <string.h>

#include "gateway/api/accounts/account_json.h"
#include "gateway/api/query.h"
#include "gateway/api/repositories/repository.h"
#include "gateway/api/urls.h"
#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"

constexpr int COUNTED_MAX = 1000; /* tags and deleted versions */

static const char *owner_path(struct request *rq, const struct account *owner)
{
	return arena_printf(rq->arena, "%s/%s",
			    owner->kind == ACCOUNT_ORGANIZATION ? "orgs" : "users",
			    owner->login);
}

const char *api_package_html_url(struct request *rq, const struct account *owner,
				 const char *name, int64_t version)
{
	const char *url =
		arena_printf(rq->arena, "%s/%s/packages/container/%s%s", request_base_url(rq),
			     owner_path(rq, owner),
			     version == 0 || package_address_is_long(name) ? "package/" : "",
			     uri_escape(rq->arena, name, ""));

	return version == 0 ? url : arena_printf(rq->arena, "%s/%lld", url, (long long)version);
}

/* SQL cannot build these URLs, because the escaping of a name depends on the route table. */
static void set_urls(struct request *rq, json_t *json, const json_t *row)
{
	struct account owner = account_of(json_object_get(row, "owner:user"));
	const char *name = row_text(row, "name");

	json_object_set_new(json, "url",
			    json_sprintf("%s/api/v3/%s/packages/container/%s",
					 request_base_url(rq), owner_path(rq, &owner),
					 route_path_package(rq->arena, name)));
	json_object_set_new(json, "html_url",
			    json_string(api_package_html_url(rq, &owner, name, 0)));
}

json_t *api_package_object(struct request *rq, const json_t *row)
{
	json_t *json = api_object(rq, row), *r = json_object_get(json, "repository");

	if (json_is_object(r)) {
		const char *owner = row_text(json_object_get(r, "owner"), "login");
		const char *page = api_repository_html_url(rq, row_text(r, "html_url"), owner);

		json_object_set_new(r, "node_id",
				    json_string(api_repository_node_id(rq, row_int(r, "id"))));
		json_object_set_new(r, "html_url", json_string(page));
		api_urls_repository(r, row_text(r, "url"));
	}
	return json;
}

json_t *api_package_json(struct request *rq, const json_t *row)
{
	json_t *json = api_package_object(rq, row);

	set_urls(rq, json, row);
	return json;
}

struct package_viewer api_package_viewer(const struct request *rq)
{
	return (struct package_viewer){rq->caller->account_id, rq->caller->token_id,
				       auth_reads_site(rq)};
}

struct package_reader api_package_reader(const struct request *rq, int64_t owner)
{
	if (auth_audits(rq))
		return (struct package_reader){.person = owner, .whole = true};
	return (struct package_reader){rq->caller->account_id, rq->caller->token_id, false};
}

int await_api_package(struct request *rq, json_t **out)
{
	int rc = await_package_detail(rq->worker->metadb, rq->arena, rq->package_id,
				      api_package_viewer(rq), out);

	if (rc == 0)
		set_urls(rq, *out, *out);
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	return rc < 0 ? reply_failure(rq, rc, "looking up a package") : 0;
}

/* 1000+ is more than so many. */
static const char *counted(struct request *rq, int64_t n)
{
	return n > COUNTED_MAX ? arena_printf(rq->arena, "%d+", COUNTED_MAX)
			       : arena_printf(rq->arena, "%lld", (long long)n);
}

int await_api_package_counts(struct request *rq, const json_t *d)
{
	static const char *const parts[] = {"counts", "trust"};
	json_t *found;
	const char *deleted = "";
	unsigned wanted = 0;
	int rc, status = api_query_words(rq, "Package", "include", parts, 2, &wanted);

	if (status != 0 || (wanted & 1) == 0)
		return status;
	rc = await_package_counts(rq->worker->metadb, rq->arena, rq->package_id,
				  COUNTED_MAX + 1, &found);
	if (rc < 0)
		return reply_failure(rq, rc, "counting tags and versions");
	if (rq->permissions.role == ROLE_ADMIN)
		deleted = arena_printf(rq->arena, ", deleted=%s",
				       counted(rq, row_int(found, "deleted")));
	reply_header(rq, "X-Package-Counts", "tags=%s, versions=%lld%s",
		     counted(rq, row_int(found, "tags")),
		     (long long)row_int(d, "version_count"), deleted);
	return 0;
}

int await_api_package_reply(struct request *rq)
{
	json_t *d;
	int status = await_api_package(rq, &d);

	return status != 0 ? status : api_json_reply(rq, 200, api_package_json(rq, d));
}

json_t *api_package_list_json(struct request *rq, const json_t *rows)
{
	json_t *list = json_array();

	for (size_t i = 0; i < json_array_size(rows); i++)
		json_array_append_new(list, api_package_json(rq, json_array_get(rows, i)));
	return list;
}
