/* Turns the refusals of metadb/packages/package_settings.h into answers of REST. */
#include "gateway/api/packages/settings.h"

#include <string.h>

#include "gateway/auth/auth_cached.h"
#include "gateway/request/immutable_tag.h"
#include "gateway/request/json.h"
#include "gateway/request/reply.h"
#include "metadb/packages/package_settings.h"

/* 422, with the message also in the error of the field. */
static int refuse_field(struct request *rq, const char *field, const char *words)
{
	const char *errors = arena_printf(
		rq->arena,
		"[{\"resource\":\"Package\",\"field\":%s,\"code\":\"custom\",\"message\":%s}]",
		reply_json_string(rq->arena, field), reply_json_string(rq->arena, words));

	return reply_api_errors(rq, 422, errors, "%s", words);
}

const char *settings_words(struct request *rq, enum settings_refusal why,
			   const struct settings_change *c)
{
	switch (why) {
	case SETTINGS_OUTSIDER:
		if (strchr(c->subject, '+') != NULL)
			return reply_message(rq,
					     "[foreign_robot organization login] Cannot grant "
					     "access: only an owner of %s can give a role to "
					     "%s, a robot of another organization",
					     c->there, c->subject);
		return reply_message(rq,
				     "[grantee_not_member name _ organization] Cannot grant "
				     "access: %s %s the organization %s, and the package is "
				     "not public",
				     c->subject,
				     strchr(c->subject, '/') != NULL ? "does not belong to"
								     : "is not a member of",
				     c->there);
	case SETTINGS_NO_TEAMS:
		return reply_constant(
			rq, "[foreign_team] A team can have roles only on packages of its own "
			    "organization");
	case SETTINGS_ELSEWHERE:
		return reply_message(rq,
				     "[foreign_repository repository owner] The repository %s "
				     "must belong to %s, the owner of the package",
				     c->subject, c->there);
	case SETTINGS_POLICY:
		return reply_message(rq,
				     "[visibility_forbidden organization visibility] The "
				     "organization %s does not allow %s packages: an owner "
				     "can allow them in the organization's package settings",
				     c->there, visibility_name(c->visibility));
	case SETTINGS_NO_INTERNAL:
		return reply_constant(
			rq,
			"[internal_needs_organization] Only packages of organizations can be "
			"internal");
	case SETTINGS_OWNERS_ONLY:
		return reply_message(rq,
				     "[visibility_owner_required owner visibility] Only an "
				     "owner of %s can change a public package to %s",
				     c->there, visibility_name(c->visibility));
	case SETTINGS_ALIAS:
		return reply_constant(
			rq,
			"[name_reserved] The name is reserved as an alias of a package that "
			"was renamed or transferred");
	default:
		return reply_constant(
			rq,
			"[package_not_linked] The package cannot inherit access because it is "
			"not linked to a repository");
	}
}

static int refuse_change(struct request *rq, enum settings_refusal why,
			 const struct settings_change *c)
{
	switch (why) {
	case SETTINGS_INHERITS:
		return reply_api_error(rq, 409,
				       "[access_inherited] The package inherits access from "
				       "its repository. Turn off inherited access first.");
	case SETTINGS_UNKNOWN:
		return reply_api_error(rq, 404, "Not Found");
	case SETTINGS_OWNERS_ONLY:
		return reply_api_error(rq, 403, "%s", settings_words(rq, why, c));
	case SETTINGS_NO_WRITER:
		return reply_api_error(rq, 403,
				       "[repository_write_required] You need the write role "
				       "on the repository %s. A repository admin can grant "
				       "it.",
				       c->subject);
	case SETTINGS_NO_CREATOR:
		return reply_api_error(rq, 403,
				       "[package_creation_denied owner] You do not have "
				       "permission to create packages in %s. If it is an "
				       "organization, an owner can allow it.",
				       c->there);
	case SETTINGS_CACHE:
		return reply_api_error(rq, 403,
				       "[cache_names_fixed] A pull-through cache uses the "
				       "names of its upstream registry, so packages cannot "
				       "be renamed in it or transferred into or out of it.");
	case SETTINGS_GUARDED:
		return reply_api_error(rq, 403,
				       "[rename_changes_policy] Only an owner of the "
				       "organization can remove a package from the "
				       "organization's pull policy, or give a package a name "
				       "that matches one of the policy's exceptions. The same "
				       "applies to renaming it into or out of a package "
				       "pattern of the retention settings.");
	case SETTINGS_PATTERN:
		return reply_api_error(rq, 403,
				       "[rename_changes_roles] The new name changes which of "
				       "the organization's package roles apply, so you need "
				       "permission to create a package with that name (for a "
				       "transfer, with any name) in the organization. An "
				       "owner can rename or transfer the package.");
	case SETTINGS_TAKEN:
		return api_json_invalid(rq, "Package", "name", "already_exists");
	default:
		return refuse_field(rq, c->field, settings_words(rq, why, c));
	}
}

int settings_refuse_quota(struct request *rq, const char *what, const char *owner)
{
	return reply_api_error(rq, 403,
			       "[quota_exceeded _ owner] The %s would exceed a quota on size "
			       "or versions in %s. Delete versions, or ask for a larger "
			       "quota.",
			       what, owner);
}

int settings_refuse_new_owner(struct request *rq)
{
	return api_json_wrong(rq, "Package", "new_owner",
			      "[owner_not_found] must be the name of an existing "
			      "user or organization");
}

int await_settings_end(struct request *rq, int rc, const struct settings_change *c)
{
	int status;

	if (rc == 0)
		return 0;
	if (rc > 0)
		return refuse_change(rq, (enum settings_refusal)rc, c);
	if (rc == ERR_NOT_FOUND)
		return reply_package_not_found(rq);
	if (rc == ERR_FIXED_TAG)
		return await_reject_immutable_tag(rq, NULL, 0, NULL);
	if (rc == ERR_DENIED)
		return settings_refuse_quota(rq, "package", c->there);
	if (rc != ERR_CONFLICT)
		return reply_failure(rq, rc, c->doing);
	status = await_auth_refresh(rq);
	return status != 0 ? status : reply_failure(rq, ERR_UNAVAILABLE, c->doing);
}
