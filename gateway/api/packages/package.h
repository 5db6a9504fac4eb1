/*
 * Packages as REST shows them: GitHub's JSON, and fields that it lacks (description, licenses,
 * inherits).
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/packages/package_detail.h"
#include "metadb/packages/package_list.h"

/* The caller, for lookups that name source repositories. */
struct package_viewer api_package_viewer(const struct request *rq);

/* With NEED_PACKAGE: loads the row of the request's package, and fills in its `url` and
 * `html_url`. Returns 0, or the status of an error response (404). */
int await_api_package(struct request *rq, json_t **out) MUST_CHECK;

/*
 * With include=counts, says in a header how many tags and versions it has, to admins also how
 * many deleted ones: for lists, which are arrays. 0, or the status of an error answer.
 */
int await_api_package_counts(struct request *rq, const json_t *d) MUST_CHECK;

/* api_object() for a row that may have the columns REPOSITORY_BRIEF. */
json_t *api_package_object(struct request *rq, const json_t *row);
/* The responses for the row of a package, and for the rows of a list. */
json_t *api_package_json(struct request *rq, const json_t *row);
json_t *api_package_list_json(struct request *rq, const json_t *rows);
/* Answers 200 with the current state of the package, after a change. */
int await_api_package_reply(struct request *rq) MUST_CHECK;

/* The URL of a package's web page, or of a version's unless `version` is 0. */
const char *api_package_html_url(struct request *rq, const struct account *owner,
				 const char *name, int64_t version);
/* Restores a deleted package of `owner` that the caller may restore, and responds. */
int await_api_restore(struct request *rq, int64_t package_id, const char *owner) MUST_CHECK;
/* 403: only owners of the namespace may purge. */
int api_refuse_purge(struct request *rq, const char *owner);
const char *api_purge_words(struct request *rq, const char *owner);
/* As GET …/access and the first page of GET …/aliases: 0, or the status of an error answer. */
int await_api_access(struct request *rq, const json_t *d, json_t **out) MUST_CHECK;
int await_api_aliases(struct request *rq, json_t **out) MUST_CHECK;

/* Whose access limits a list of this owner's objects. An auditor lists what the owner would. */
struct package_reader api_package_reader(const struct request *rq, int64_t owner);

/* The path's {package_id}; 0, which no package has, if it is no number. */
int64_t api_package_id(struct request *rq);
