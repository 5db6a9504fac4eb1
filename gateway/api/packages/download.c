/* …/downloads of a package, a version or a tag: the number of pulls of each day. */
#include "gateway/api/packages/download.h"

#include <string.h>

#include "gateway/api/object.h"
#include "gateway/api/packages/version.h"
#include "gateway/api/query.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/model/name.h"

constexpr int DAYS = 30;
constexpr int DAYS_MAX = 366;

/* days=1 to DAYS_MAX. 0, or the status of an error answer. */
static int read_days(struct request *rq, int *out)
{
	int64_t n = DAYS;
	int status = api_query_number(rq, "Downloads", "days", DAYS_MAX, &n);

	*out = (int)n;
	return status;
}

int await_api_popular_stays(struct request *rq, const int64_t *version, size_t versions,
			    bool insists)
{
	int64_t person = rq->caller->repository_id == 0 ? rq->caller->account_id : 0;
	int rc = await_downloads_popular(rq->worker->metadb, rq->package_id, version, versions,
					 person);

	return rc < 0 ? rc : rc == 1 || (rc == 2 && !insists);
}

const char *api_popular_words(struct request *rq, bool versions)
{
	return reply_message(rq,
			     "[popular_package _ limit owner] Publicly visible %s with more "
			     "than %d downloads cannot be deleted. An owner of %s can "
			     "override this with the parameter popular=true.",
			     versions ? "package versions" : "packages that have a version",
			     DOWNLOADS_POPULAR, rq->repo.namespace);
}

int await_api_popular(struct request *rq, const int64_t *version, size_t versions, bool *stays)
{
	bool insists = false;
	int rc = api_query_flag(rq, "Package", "popular", &insists);

	if (rc != 0)
		return rc;
	rc = await_api_popular_stays(rq, version, versions, insists);
	if (rc < 0)
		return reply_failure(rq, rc, "looking up downloads");
	*stays = rc != 0;
	return 0;
}

int await_api_downloads(struct request *rq, int64_t version, json_t **out)
{
	json_t *found;
	int rc = await_downloads_by_day(rq->worker->metadb, rq->arena, rq->package_id, version,
					NULL, DAYS, &found);

	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "Package version not found.");
	if (rc < 0)
		return reply_failure(rq, rc, "reading downloads");
	*out = api_object(rq, found);
	return 0;
}

/* Answers for a version, a tag (NULL: none) or the whole package. */
static int await_reply(struct request *rq, int64_t version, const char *tag,
		       const char *not_found)
{
	json_t *found;
	int days, rc, status = read_days(rq, &days);

	if (status != 0)
		return status;
	rc = await_downloads_by_day(rq->worker->metadb, rq->arena, rq->package_id, version, tag,
				    days, &found);
	if (rc == ERR_NOT_FOUND)
		return reply_api_error(rq, 404, "%s", not_found);
	if (rc < 0)
		return reply_failure(rq, rc, "reading downloads");
	return api_json_reply(rq, 200, api_object(rq, found));
}

int api_package_downloads(struct request *rq)
{
	return await_reply(rq, 0, NULL, "Package not found.");
}

int api_version_downloads(struct request *rq)
{
	int64_t id = api_version_id(rq);

	if (id == 0)
		return reply_api_error(rq, 404, "Package version not found.");
	return await_reply(rq, id, NULL, "Package version not found.");
}

int api_tag_downloads(struct request *rq)
{
	const char *tag = request_param(rq, "tag");

	if (!tag_valid(tag, strlen(tag)))
		return reply_api_error(rq, 404, "Tag not found.");
	return await_reply(rq, 0, tag, "Tag not found.");
}
