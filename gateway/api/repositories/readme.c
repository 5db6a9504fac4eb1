/*
 * /api/v3/repos/{owner}/{repo}/readme: the text that the pages of its packages show.
 *
 * GET has GitHub's shape of a file; PUT, which GitHub does by a commit, takes the same
 * `content`.
 */
#include <openssl/evp.h>
#include <string.h>

#include "gateway/api/repositories/repository.h"
#include "gateway/auth/auth.h"
#include "gateway/request/handlers.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "gateway/request/worker.h"
#include "proto/base/utf8.h"
#include "proto/json/json_arena.h"
#include "proto/json/strict_json.h"
#include "proto/model/base64.h"

#define RESOURCE "Readme"
#define NAME	 "README.md"

const char *api_readme_sha(struct request *rq, const char *text)
{
	size_t len = strlen(text);
	char head[32];
	int head_len = snprintf(head, sizeof(head), "blob %zu", len);
	unsigned char digest[EVP_MAX_MD_SIZE];
	EVP_MD_CTX *c = EVP_MD_CTX_new();
	unsigned digest_len = 0;
	char *out;

	if (c == NULL || EVP_DigestInit_ex(c, EVP_sha1(), NULL) != 1 ||
	    EVP_DigestUpdate(c, head, (size_t)head_len + 1) != 1 ||
	    EVP_DigestUpdate(c, text, len) != 1 ||
	    EVP_DigestFinal_ex(c, digest, &digest_len) != 1)
		fatal("SHA-1 failed");
	EVP_MD_CTX_free(c);
	out = arena_alloc(rq->arena, 2 * (size_t)digest_len + 1);
	for (unsigned i = 0; i < digest_len; i++)
		snprintf(out + 2 * (size_t)i, 3, "%02x", digest[i]);
	return out;
}

json_t *api_readme_json(struct request *rq, const char *url, const char *text)
{
	size_t len = strlen(text);

	return json_pack(
		"{s:s, s:s, s:I, s:s, s:s, s:s, s:s, s:s, s:n, s:n, s:n, s:{s:s, s:n, s:n}}",
		"type", "file", "encoding", "base64", "size", (json_int_t)len, "name", NAME,
		"path", NAME, "content", base64_encode(rq->arena, BASE64_STANDARD, text, len),
		"sha", api_readme_sha(rq, text), "url", url, "git_url", "html_url",
		"download_url", "_links", "self", url, "git", "html");
}

const char *api_repository_readme_url(struct request *rq, const char *owner, const char *name)
{
	return arena_printf(rq->arena, "%s/api/v3/repos/%s/%s/readme", request_base_url(rq),
			    owner, name);
}

static int reply_readme(struct request *rq, const char *text)
{
	const struct repository *r = rq->repository;
	const char *url = api_repository_readme_url(rq, r->owner.login, r->name);

	return api_json_reply(rq, 200, api_readme_json(rq, url, text));
}

int api_readme_get(struct request *rq)
{
	const char *text;
	int rc = await_repository_readme(rq->worker->metadb, rq->arena, rq->repository->id,
					 &text);

	if (rc == ERR_NOT_FOUND || (rc == 0 && *text == '\0'))
		return reply_api_error(rq, 404, "Not Found");
	return rc < 0 ? reply_failure(rq, rc, "reading the readme") : reply_readme(rq, text);
}

/* Base64, which may contain line ends. */
static const char *decode(struct request *rq, const char *content, int *status)
{
	char *plain = arena_alloc(rq->arena, strlen(content) + 1), *to = plain;
	struct slice out;

	for (; *content != '\0'; content++)
		if (strchr("\r\n\t ", *content) == NULL)
			*to++ = *content;
	if (base64_decode(rq->arena, BASE64_STANDARD, plain, (size_t)(to - plain), &out) < 0)
		*status = api_json_wrong(rq, RESOURCE, "content", "is not valid Base64");
	else if (out.len > REPOSITORY_README_MAX)
		*status = api_json_refuse(rq, RESOURCE, "content", "too_long",
					  "[too_large] must not exceed 512 KiB when decoded");
	else if (memchr(out.data, '\0', out.len) != NULL || !utf8_valid(out.data))
		*status = api_json_wrong(rq, RESOURCE, "content",
					 "[text_invalid] must be UTF-8 without NUL characters "
					 "when decoded");
	return *status == 0 ? out.data : NULL;
}

int api_readme_content(struct request *rq, const json_t *body, const char **out)
{
	int status = 0;
	const char *content = strict_json_text(body, "content");

	if (content == NULL)
		return api_json_invalid(rq, RESOURCE, "content", "missing_field");
	*out = decode(rq, content, &status);
	return status;
}

int api_readme_put(struct request *rq)
{
	const char *readme = NULL;
	struct actor who = auth_actor(rq);
	json_t *body;
	int rc, status = await_api_json(rq, &body);

	if (status == 0)
		status = api_readme_content(rq, body, &readme);
	if (status != 0)
		return status;
	rc = await_repository_update(
		rq->worker->metadb, &who, rq->repository->id,
		arena_own_json(rq->arena, json_pack("{s:s}", "readme", readme)));
	status = api_repository_refused(rq, rc, "writing the readme");
	return status != 0 ? status : reply_readme(rq, readme);
}
