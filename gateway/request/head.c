/* Heads of REST's answers: what the caller's token may, what the route wants, which body. */
#include "gateway/request/head.h"

#include <string.h>
#include <time.h>

#include "gateway/request/reply.h"
#include "gateway/text/etag.h"
#include "metadb/registry/lookups.h"
#include "proto/model/digest.h"

#define API_VERSION "2022-11-28"

static void say_scopes(struct request *rq)
{
	char names[SCOPE_NAMES_MAX];
	const struct caller *c = rq->caller;
	const struct route_access *access;

	if (c == NULL || (c->kind != TOKEN_PERSONAL && c->kind != TOKEN_ROBOT))
		return;
	reply_header(rq, "X-OAuth-Scopes", "%s",
		     scope_names(c->scopes & ~rq->lent_scopes, names, sizeof(names)));
	if (rq->match.route == NULL)
		return;
	access = &rq->match.route->access;
	reply_header(
		rq, "X-Accepted-OAuth-Scopes", "%s",
		scope_choices(
			route_scopes(access) |
				(access->repository_role != REPOSITORY_NONE ? SCOPE_REPO : 0),
			names, sizeof(names)));
}

void head_add_token_expiration(struct request *rq, const struct caller *c)
{
	char text[40];
	struct tm tm;

	if (c != NULL && c->expires_at != 0 && c->kind != TOKEN_SESSION &&
	    gmtime_r(&(time_t){c->expires_at}, &tm) != NULL &&
	    strftime(text, sizeof(text), "%F %T UTC", &tm) > 0)
		reply_header(rq, "GitHub-Authentication-Token-Expiration", "%s", text);
}

void api_head_add(struct request *rq)
{
	reply_header(rq, "X-GitHub-Request-Id", "%s", rq->id);
	reply_header(rq, "X-GitHub-Api-Version-Selected", API_VERSION);
	reply_header(rq, "X-Frame-Options", "deny"); /* pages have a policy of their own */
	say_scopes(rq);
}

/* Part of the ETag: later pages may appear or vanish while this page stays the same. */
static const char *link_of(const struct request *rq)
{
	for (unsigned i = 0; i < rq->answer.count; i++)
		if (strcmp(rq->answer.fields[i].name, "Link") == 0)
			return rq->answer.fields[i].value;
	return "";
}

bool api_head_same(struct request *rq, const char *text, size_t len)
{
	const char *link = link_of(rq);
	char tag[DIGEST_TEXT_MAX];
	struct digest digest;
	struct hasher h;

	hasher_init(&h, DIGEST_SHA256);
	hasher_add(&h, text, len);
	hasher_add(&h, link, strlen(link));
	hasher_digest(&h, &digest);
	digest_text(&digest, tag);
	reply_header(rq, "ETag", "W/\"%s\"", tag);
	/*
	 * Rights are checked at each request, so caches must revalidate. Browsers skip that
	 * after Back, so they must store nothing.
	 */
	if (request_header(rq, "Authorization") != NULL)
		reply_allow_caching(rq, CACHING_PRIVATE);
	reply_header(rq, "Vary", "Accept, Accept-Encoding, Authorization, Cookie");
	return etag_listed(request_header(rq, "If-None-Match"), tag);
}
