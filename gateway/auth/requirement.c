/* Puts the struct route_access of each row of the route table into words. */
#include "gateway/auth/requirement.h"

#include <string.h>
#include <strings.h>

#include "gateway/request/route.h"

/* Without handlers, so that the generator of the manual can link it. */
static const struct {
	const char *method, *pattern;
	struct route_access access;
	unsigned flags;
} rows[] = {
#define ROUTE(method, pattern, need, handler, ...) \
	{#method, pattern, .access = ACCESS_##need, __VA_ARGS__},
#include "gateway/request/route_table.h"
};

static const char *role_words(struct arena *a, const struct route_access *access)
{
	switch (access->need) {
	case NEED_SITE_ADMIN:
		return "a site administrator";
	case NEED_ORG_ADMIN:
		return "the owner role in the organization";
	case NEED_ORG_MEMBER:
		return "membership in the organization";
	case NEED_PACKAGE:
		if (access->action == ACTION_PULL)
			return "read access to the package";
		return arena_printf(a, "the %s role on the %spackage",
				    role_name(action_role(access->action)),
				    access->deleted_package ? "deleted " : "");
	case NEED_REPOSITORY:
		if (access->repository_role == REPOSITORY_READ)
			return "read access to the repository";
		return arena_printf(a, "the %s role on the repository",
				    repository_role_name(access->repository_role));
	case NEED_SCANNER:
		return "a scanner's token";
	case NEED_CALLER:
		return access->scopes != 0 || access->allow_anonymous ? "" : "authentication";
	case NEED_NOTHING:
	case NEED_VALID:
		break;
	}
	return "";
}

static const char *access_words(struct arena *a, const struct route_access *access)
{
	const char *role = role_words(a, access), *names = "";
	unsigned scopes = route_scopes(access), count = 0;
	char name[SCOPE_NAMES_MAX];

	if (access->repository_role > REPOSITORY_READ)
		scopes |= SCOPE_REPO;
	for (unsigned bit = 1; bit <= scopes; bit <<= 1)
		if ((scopes & bit) != 0)
			names = arena_printf(a, "%s%s`%s`", names, count++ > 0 ? " and " : "",
					     scope_names(bit, name, sizeof(name)));
	if (count == 0)
		return role;
	return arena_printf(a, "%s%sthe %s scope%s", role, *role != '\0' ? " and " : "", names,
			    count > 1 ? "s" : "");
}

const char *route_requirement(struct arena *a, const char *method, const char *path,
			      const json_t *operation)
{
	const char *own = json_string_value(json_object_get(operation, "description"));
	const char *pattern = arena_printf(a, "/api/v3%s", path);

	if (own != NULL && strstr(own, "Requires ") != NULL)
		return "";
	for (size_t i = 0; i < countof(rows); i++) {
		const char *words;

		if (strcasecmp(rows[i].method, method) != 0 ||
		    strcmp(rows[i].pattern, pattern) != 0)
			continue;
		words = access_words(a, &rows[i].access);
		if ((rows[i].flags & AUDITORS) == 0 || rows[i].access.need == NEED_CALLER)
			return words;
		return arena_printf(a, "%s, or the auditor role", words);
	}
	return "";
}

void route_requirements_add(struct arena *a, json_t *document)
{
	const char *path, *method;
	json_t *item, *operation;

	json_object_foreach(json_object_get(document, "paths"), path, item) {
		json_object_foreach(item, method, operation) {
			const char *words = route_requirement(a, method, path, operation);
			const char *own =
				json_string_value(json_object_get(operation, "description"));

			if (*words != '\0')
				json_object_set_new(operation, "description",
						    json_sprintf("Requires %s.%s%s", words,
								 own != NULL ? " " : "",
								 own != NULL ? own : ""));
		}
	}
}
