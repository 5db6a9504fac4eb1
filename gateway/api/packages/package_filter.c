/*
 * Checks the scope and parses the filters that all package lists share. The error messages
 * match GitHub's.
 */
#include "gateway/api/packages/package_filter.h"

#include <string.h>

#include "gateway/auth/auth.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"

constexpr unsigned ALL_VISIBILITIES = 7u;

int api_package_filter_scope(struct request *rq)
{
	if (auth_has_scopes(rq, SCOPE_READ_PACKAGES))
		return 0;
	return reply_api_error(rq, 403,
			       "You need at least read:packages scope to list packages.");
}

/*
 * All packages have GitHub's type `container`. The type `docker` refers to GitHub's older
 * registry.
 */
int api_package_filter_type(struct request *rq, bool needed, bool *none)
{
	static const char *const others[] = {"npm", "maven", "rubygems", "docker", "nuget"};
	const char *type = request_query(rq, "package_type");

	*none = false;
	if (type == NULL)
		return needed ? api_json_invalid(rq, "Package", "package_type", "missing_field")
			      : 0;
	if (strcmp(type, "container") == 0)
		return 0;
	*none = true;
	for (size_t i = 0; i < countof(others); i++)
		if (strcmp(type, others[i]) == 0)
			return 0;
	return api_json_invalid(rq, "Package", "package_type", "invalid");
}

int api_package_filter_visibility(struct request *rq, unsigned *out)
{
	const char *text = request_query(rq, "visibility");
	enum visibility only;

	*out = ALL_VISIBILITIES;
	if (text == NULL)
		return 0;
	if (visibility_parse(text, &only) < 0)
		return api_json_invalid(rq, "Package", "visibility", "invalid");
	*out = 1u << only;
	return 0;
}
