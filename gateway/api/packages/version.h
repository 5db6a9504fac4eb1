/*
 * Versions of a package as REST shows them: GitHub's JSON, and fields that it lacks (kind,
 * platform, media and artifact type, sizes, subject, parents, whether a deletion is deferred).
 */
#pragma once

#include <jansson.h>

#include "gateway/request/request.h"
#include "metadb/packages/package_detail.h"
#include "metadb/packages/version_deletes.h"
#include "metadb/packages/versions.h"

json_t *api_version_json(struct request *rq, const json_t *row, const json_t *package);
/* The first versions that are attached to v. Returns 0, or the status of an error. */
int await_api_attached(struct request *rq, const struct version *v, const json_t *package,
		       json_t **out) MUST_CHECK;
/* Adds `status` to each object of the array. `reports`: await_api_reports_visible(). */
int await_api_status_add(struct request *rq, json_t *list, bool reports) MUST_CHECK;

/*
 * Adds `status` and `trust` to each object of the array. `id_key` names the member that has the
 * version's ID. Returns 0, or the status of an error response.
 */
int await_api_trust_add(struct request *rq, json_t *list, const char *id_key) MUST_CHECK;
/* The same if a list of versions or tags has include=trust. An error releases the array. */
int await_api_list_trust(struct request *rq, json_t *list, const char *id_key) MUST_CHECK;
/* Does such a list have include=trust? */
bool api_list_includes_trust(struct request *rq);
/*
 * Returns 0 if the caller may see the package's reports, or else the status of an error
 * response. Without gateway.public_reports, that needs a role or membership in the
 * organization.
 */
int await_api_reports_require(struct request *rq) MUST_CHECK;
/* The same check without a response. Returns 1, 0 or an error. */
int await_api_reports_visible(struct request *rq) MUST_CHECK;
/* Parses a JSON array that PostgreSQL has made. */
json_t *api_version_words(const char *text);
/* {package_version_id}; 0, which no version has, if it is no number. */
int64_t api_version_id(struct request *rq);
/* The version to compare with, from the parameters `base` and `base_package`. */
struct version_base {
	int64_t package_id, id;
	bool reports_hidden; /* by its package, if that is not the request's */
};
/* Returns 0, or the status of an error response. */
int await_api_version_base(struct request *rq, struct version_base *out) MUST_CHECK;

#define API_LAST_TAGGED                                                     \
	"You cannot delete the last tagged version of a package. You must " \
	"delete the package instead."
/*
 * How to delete a version that an index needs: defer (the default, also for NULL), refuse or
 * cascade. 0, or the status of an error answer (422).
 */
int api_version_mode(struct request *rq, const char *text, enum version_mode *out) MUST_CHECK;
/* The versions with this effect (EFFECT_…), as an array of id, name, tags. */
json_t *api_version_effects_json(struct request *rq, const struct version_effects *found,
				 unsigned what);
