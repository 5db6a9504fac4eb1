/*
 * Source repositories as GitHub's REST shows them.
 *
 * One field is ours: `source_url`, the address of the source.
 */
#pragma once

#include <jansson.h>

#include "gateway/api/object.h"
#include "gateway/request/request.h"
#include "metadb/accounts/repositories.h"

/* The full form, with the caller's `permissions`. */
json_t *api_repository_json(struct request *rq, const struct repository *r);
/* The same for the rows of a list. */
json_t *api_repositories_json(struct request *rq, const json_t *rows);
/* The web page: that of the source, otherwise the owner's page here. */
const char *api_repository_html_url(struct request *rq, const char *url, const char *owner);
/* GitHub's opaque global id. */
const char *api_repository_node_id(struct request *rq, int64_t id);
/* A readme as a file: of a repository, or of a package. */
json_t *api_readme_json(struct request *rq, const char *url, const char *text);
const char *api_repository_readme_url(struct request *rq, const char *owner, const char *name);
/* The id that git would give the text. */
const char *api_readme_sha(struct request *rq, const char *text);
/* `content` of a body, decoded: 0, or the status of an error answer. */
int api_readme_content(struct request *rq, const json_t *body, const char **out) MUST_CHECK;

/*
 * Answers for a failed change: rc is what the function of metadb returned. 0: nothing failed;
 * otherwise the status of the answer.
 */
int api_repository_refused(struct request *rq, int rc, const char *doing);
