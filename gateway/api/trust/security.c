/* GET /security and its lists: scans, signatures and verdicts across all readable packages. */
#include "gateway/api/trust/security.h"

#include <string.h>

#include "gateway/api/owner.h"
#include "gateway/api/packages/package.h"
#include "gateway/api/packages/package_filter.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/page.h"
#include "gateway/api/query.h"
#include "gateway/api/slots.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/model/name.h"
#include "proto/settings/settings.h"

#define RESOURCE "Security"

static struct api_slots summaries = {
	.what = "security summaries", .total = 4, .per_caller = 2, .wait_ms = 10000};

/* An unknown owner is an error, because an empty result would look like an all-clear. */
static int await_owner(struct request *rq, const char *login, struct security_scope *scope)
{
	struct account owner;
	int rc = ERR_NOT_FOUND;

	login = login_fold(rq->arena, login, strlen(login));
	if (organization_name_valid(login, strlen(login)))
		rc = await_account_by_login(rq->worker->metadb, rq->arena, login, &owner);
	if (rc == ERR_NOT_FOUND)
		return api_json_wrong(rq, RESOURCE, "owner",
				      "[owner_not_found] must be the login of an existing "
				      "user or organization");
	if (rc < 0)
		return reply_failure(rq, rc, "looking up an account");
	scope->namespace_id = owner.id;
	scope->reader.whole = auth_reads_site(rq);
	return scope->reader.whole ? 0 : await_auth_check_restriction(rq, owner.id, login);
}

int await_api_security_scope(struct request *rq, struct security_scope *out)
{
	const char *owner = request_query(rq, "owner");
	bool affiliated = false;
	int status = api_query_flag(rq, RESOURCE, "affiliated", &affiliated);

	*out = (struct security_scope){
		.reader = {rq->caller->account_id, rq->caller->token_id,
			   api_is_admin_route(rq) || (auth_audits(rq) && !affiliated)},
		.public_reports = rq->worker->set->gateway_public_reports && !affiliated,
		.stale_ms = rq->worker->set->gateway_scan_stale,
	};
	if (status == 0 && !out->reader.whole)
		status = api_package_filter_scope(rq);
	return status != 0 || owner == NULL ? status : await_owner(rq, owner, out);
}

void api_matches_add_urls(struct request *rq, json_t *list)
{
	json_t *match;
	size_t i;

	json_array_foreach(list, i, match) {
		char *login = arena_strdup(
			rq->arena, json_string_value(json_object_get(match, "package")));
		char *slash = strchr(login, '/');
		int64_t version_id = json_integer_value(json_object_get(match, "version_id"));
		struct account owner = {.login = login};

		*slash = '\0';
		owner.kind = json_is_true(json_object_get(match, "organization"))
				     ? ACCOUNT_ORGANIZATION
				     : ACCOUNT_USER;
		json_object_del(match, "organization");
		json_object_set_new(
			match, "html_url",
			json_string(api_package_html_url(rq, &owner, slash + 1, version_id)));
	}
}

static int await_begin(struct request *rq, struct security_scope *scope)
{
	int status = await_api_security_scope(rq, scope);

	return status != 0 ? status : await_api_slot(rq, &summaries);
}

static int read_filter(struct request *rq, struct api_page *page, struct security_filter *out)
{
	static const char *const severities[] = {"unknown", "low", "medium", "high",
						 "critical"};
	static const char *const states[] = {"unscanned", "unsigned", "refused", "violating"};
	unsigned severity_bits = 0, state_bits = 0;
	bool in_use = false;
	int status = api_page_read(rq, page);

	if (status == 0)
		status = api_query_words(rq, RESOURCE, "severity", severities,
					 countof(severities), &severity_bits);
	if (status == 0)
		status = api_query_words(rq, RESOURCE, "state", states, countof(states),
					 &state_bits);
	if (status == 0)
		status = api_query_flag(rq, RESOURCE, "in_use", &in_use);
	if (status == 0)
		*out = (struct security_filter){(int32_t)severity_bits,
						(int32_t)state_bits,
						in_use,
						{page->offset, page->size}};
	return status;
}

/* `rc` and `text` are a query's result. `linked`: its list that needs URLs, or NULL. */
static int reply_result(struct request *rq, int rc, const char *text, const char *linked,
			const struct api_page *page)
{
	json_t *body = rc < 0 ? NULL : json_loads(text, 0, NULL);

	if (body == NULL)
		return reply_failure(rq, rc < 0 ? rc : ERR_PROTOCOL,
				     "reading the security summary");
	if (linked != NULL)
		api_matches_add_urls(rq, json_object_get(body, linked));
	if (page != NULL)
		api_page_link(rq, page,
			      json_integer_value(json_object_get(body, "total_count")));
	return api_json_reply(rq, 200, body);
}

int api_security_get(struct request *rq)
{
	struct security_scope scope;
	const char *text = NULL;
	int rc, status = await_begin(rq, &scope);

	if (status != 0)
		return status;
	rc = await_security_overview(rq->worker->metadb, rq->arena, &scope, &text);
	return reply_result(rq, rc, text, "top_packages", NULL);
}

static int await_list(struct request *rq, bool images)
{
	struct security_filter filter;
	struct security_scope scope;
	struct api_page page;
	const char *text = NULL;
	int rc, status = read_filter(rq, &page, &filter);

	if (status == 0)
		status = await_begin(rq, &scope);
	if (status != 0)
		return status;
	rc = images ? await_security_images(rq->worker->metadb, rq->arena, &scope, &filter,
					    &text)
		    : await_security_vulnerabilities(rq->worker->metadb, rq->arena, &scope,
						     &filter, &text);
	return reply_result(rq, rc, text, images ? "images" : NULL, &page);
}

int api_security_images(struct request *rq)
{
	return await_list(rq, true);
}

int api_security_vulnerabilities(struct request *rq)
{
	return await_list(rq, false);
}

int api_security_components(struct request *rq)
{
	const char *part = api_query_part(rq), *text = NULL;
	struct security_scope scope;
	int rc, status = part == NULL ? api_json_invalid(rq, RESOURCE, "q", "missing_field")
				      : await_begin(rq, &scope);

	if (status != 0)
		return status;
	rc = await_security_components(rq->worker->metadb, rq->arena, &scope, part, &text);
	return reply_result(rq, rc, text, NULL, NULL);
}
