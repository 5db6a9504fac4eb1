/*
 * GET …/pull-records of a package, an owner or the site. The owner's route also finds deleted
 * packages, and the site's route deleted owners.
 */
#include "metadb/packages/pull_records.h"

#include <string.h>

#include "gateway/api/cursor.h"
#include "gateway/api/object.h"
#include "gateway/api/owner.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/time.h"
#include "gateway/request/worker.h"
#include "proto/model/name.h"

#define RESOURCE "PullRecords"
#define TIME_MAX 253402300799 /* the end of the year 9999 */

static const char *query_login(struct request *rq, const char *name)
{
	const char *login = request_query(rq, name);

	return login != NULL ? login_fold(rq->arena, login, strlen(login)) : NULL;
}

static int read_time(struct request *rq, const char *name, int64_t *out)
{
	const char *text = request_query(rq, name);

	if (text == NULL || rfc3339_parse(text, out) == 0)
		return 0;
	return api_json_wrong(rq, RESOURCE, name,
			      "[time_invalid] must be a time such as 2026-01-31T09:00:00Z");
}

static int read_filters(struct request *rq, struct pull_query *q)
{
	int status = read_time(rq, "from", &q->from);

	if (status == 0)
		status = read_time(rq, "to", &q->to);
	if (status != 0)
		return status;
	if (q->to < q->from)
		return api_json_wrong(rq, RESOURCE, "to",
				      "[period_reversed] must not precede the period's start");
	q->login = query_login(rq, "account");
	q->token_hint = request_query(rq, "token_last_eight");
	if (q->token_hint != NULL && strlen(q->token_hint) != 8)
		return api_json_wrong(rq, RESOURCE, "token_last_eight",
				      "must be the last eight characters of a token");
	return api_query_flag(rq, RESOURCE, "totals", &q->totals);
}

static int read_query(struct request *rq, struct pull_query *q, struct digest *digest)
{
	const char *version = request_query(rq, "digest"), *after = request_query(rq, "cursor");
	struct cursor cursor = {};
	int64_t size = 0;
	int status = api_query_number(rq, "Page", "per_page", API_PAGE_MAX, &size);

	if (status != 0)
		return status;
	if (version != NULL && digest_parse(version, strlen(version), digest) < 0)
		return api_json_wrong(
			rq, RESOURCE, "digest",
			"[digest_invalid] must be a digest such as sha256:9f86d08…");
	if (after != NULL && *after != '\0' && cursor_read(rq->arena, after, &cursor) < 0)
		return api_json_wrong(rq, RESOURCE, "cursor",
				      "must be the cursor of the previous page");
	q->name = request_query(rq, "package");
	q->owner = query_login(rq, "owner");
	if (q->name != NULL && q->owner == NULL && q->namespace_id == 0)
		return api_json_wrong(rq, RESOURCE, "owner", "[value_required] is required");
	q->digest = version != NULL ? digest : NULL;
	q->viewer_id = auth_reads_site(rq) ? 0 : rq->caller->account_id;
	q->token_id = rq->caller->token_id;
	q->at = cursor.id;
	q->word = cursor.word;
	q->limit = size > 0 ? (int32_t)size : API_PAGE_SIZE;
	return read_filters(rq, q);
}

int api_pull_records(struct request *rq)
{
	struct retention_owner owner;
	int rc = await_api_owner(rq, &owner);
	struct pull_query q = {.namespace_id = owner.account_id,
			       .package_id = owner.package_id,
			       .to = TIME_MAX};
	struct digest digest;
	struct cursor next;
	json_t *row, *page;

	if (rc == 0 && q.package_id == 0 && !auth_reads_site(rq))
		rc = await_auth_check_restriction(rq, q.namespace_id,
						  rq->org != NULL ? rq->org->account.login
								  : rq->caller->login);
	if (rc == 0)
		rc = read_query(rq, &q, &digest);
	if (rc != 0)
		return rc;
	rc = await_pull_records_page(rq->worker->metadb, rq->arena, &q, &row);
	if (rc < 0)
		return api_failure(rq, rc, "reading pull records");
	if (json_is_true(json_object_get(row, "_account_unknown")))
		return reply_api_error(
			rq, 404, "[login_unknown] The account to search for does not exist.");
	next = (struct cursor){row_int(row, "_at"), row_text(row, "_word")};
	page = api_object(rq, row);
	json_object_set_new(page, "cursor",
			    next.id != 0 ? json_string(cursor_print(rq->arena, &next))
					 : json_null());
	return api_json_reply(rq, 200, page);
}
