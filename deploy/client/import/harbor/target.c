/*
 * Decides which organization, teams and packages belong to a Harbor project. Any user of Harbor
 * may be able to create a project, so its name alone is no claim to what exists here.
 */
#include "deploy/client/import/harbor/project.h"

constexpr int PREFIX_MAX = 89; /* a team's slug has at most 100 characters */

static const char *identity(const struct project *p)
{
	return format("%s (ID %lld)", p->name, integer_at(p->listed, "project_id"));
}

/* The identity of the project whose teams have roles on all packages below the target. Releases
 * up to 0.5.0 recorded an empty one. */
static const char *find_holder(const char *target)
{
	return find_source_record(format("project %s", target));
}

/* Whether the identity is that of this project, or of a deleted one with its name. */
static bool has_same_name(const struct project *p, const char *holder)
{
	return strstr(holder, format("%s ", p->name)) == holder;
}

const char *teams_key(const struct project *p)
{
	return format("teams of %s in %s", identity(p), p->target);
}

/* The teams get roles, so they must not be an owner's, or those of a project with a similar
 * name. */
static void choose_teams(struct project *p)
{
	const char *recorded = find_source_record(teams_key(p)), *claim,
		   *holder = find_holder(p->target), *slug;
	size_t existing = 0;
	json_t *roles, *role;

	p->prefix = or_else(recorded,
			    strlen(p->name) <= PREFIX_MAX ? with_dashes(p->name) : "project");
	if (recorded != NULL)
		return;
	roles = team_roles(p->prefix);
	json_object_foreach(roles, slug, role)
		existing += find_object(p->organization, "teams", slug, NULL)->live != NULL;
	claim = format("teams %s/%s", p->owner, p->prefix);
	if (holder != NULL)
		p->needs_adoption =
			existing > 0 && (*holder == '\0' || equal(holder, identity(p)));
	else
		p->needs_adoption =
			existing == json_object_size(roles) && has_records_below(p->target);
	if (find_source_record(claim) != NULL ? !equal(find_source_record(claim), p->name)
					      : existing > 0 && !p->needs_adoption) {
		p->prefix =
			format("%s-%lld",
			       strlen(p->prefix) <= PREFIX_MAX - strlen("-9223372036854775807")
				       ? p->prefix
				       : "project",
			       integer_at(p->listed, "project_id"));
		p->needs_adoption = false;
	} else {
		set_source_record(claim, p->name);
	}
}

/* A role on all packages below the target must not reach another project's packages, or change
 * the result of a nightly import that an older release began. */
static void choose_pattern(struct project *p)
{
	const char *slash = strrchr(p->target, '/'),
		   *holder = or_else(find_holder(p->target), "");
	bool is_requested = option("--issuer") != NULL || option("--robot-tokens") != NULL ||
			    option("--robot-secrets") != NULL || writes_config();
	bool is_created_for_it =
		equal(holder, identity(p)) || (slash == NULL && p->organization->live == NULL);

	if (!is_created_for_it &&
	    !equal(with_dashes(slash != NULL ? slash + 1 : p->target), with_dashes(p->name)))
		p->obstacle =
			format("%s is not named after the project: import with --to %s/%s",
			       p->target, p->target, p->name);
	else if (*holder != '\0' && !has_same_name(p, holder))
		p->obstacle = format("%s has the project %s", p->target, holder);
	else if (find_holder(p->target) == NULL && !is_requested &&
		 has_records_below(p->target))
		p->obstacle = format("%s has earlier imports: pass --issuer or --robot-tokens",
				     p->target);
	else
		p->pattern = after_first_segment(format("%s/*", p->target));
	if (p->pattern != NULL)
		set_source_record(format("project %s", p->target), identity(p));
}

static const char *organization_key(const struct project *p)
{
	return format("organization %s", text_at(p->organization->live, "id"));
}

static const char *detour_key(const struct project *p)
{
	return format("target of %s", identity(p));
}

/* Whether a user here has the project's name. */
static bool is_namesake(const struct project *p)
{
	const json_t *owner = find_owner(p->name);

	return member(owner, "path") != NULL && !is_organization(owner);
}

/* Returns why neither the project's images nor its members may go to the target, or NULL. */
static const char *find_conflict(const struct project *p)
{
	const char *holder = find_holder(p->target), *neighbor = find_holder(p->owner);
	const char *created_at = string_at(p->organization->live, "created_at");
	const char *former =
		p->organization->live != NULL ? find_source_record(organization_key(p)) : NULL;
	bool is_younger =
		created_at != NULL && strncmp(created_at, text_at(p->listed, "creation_time"),
					      strlen("YYYY-MM-DDThh:mm:ss")) < 0;

	if (former != NULL && !equal(former, p->owner) && option("--keep-access") == NULL)
		return format(
			"%s was imported as %s. The import cannot find the access that "
			"Harbor revokes under another name: "
			"restore that name until the move is complete, or pass --keep-access",
			p->owner, former);
	if (option("--to") == NULL && is_namesake(p) &&
	    find_source_record(detour_key(p)) == NULL)
		return format("%s is a user here. To keep the image names, rename the user "
			      "and run `packhouse user release %s`; or import the project "
			      "separately with --to",
			      p->owner, p->owner);
	if (find_source_record(teams_key(p)) != NULL)
		return NULL;
	if (!true_at(p->listed, "is_named") &&
	    (holder != NULL ? *holder != '\0' && !equal(holder, identity(p))
			    : equal(p->target, p->name) && is_younger))
		return format("%s is older than this project, whose members would get access "
			      "to it. If that is intended, import %s/%s once",
			      p->target, source.address.host, p->name);
	if (neighbor != NULL && option("--keep-access") == NULL &&
	    (*neighbor != '\0' ? !has_same_name(p, neighbor)
			       : !equal(with_dashes(p->owner), with_dashes(p->name))))
		return format("the members of another project can read all packages of %s: "
			      "choose another --to, or pass --keep-access",
			      p->owner);
	return NULL;
}

/* Returns whether the project has an organization, or gets one from the file. */
static bool check_organization(const struct project *p, const json_t *owner)
{
	enum result lack = is_verification() ? RESULT_FAILED : RESULT_SKIPPED;

	if (member(owner, "path") != NULL && !is_organization(owner))
		note(p, "members and robots were not imported: only organizations have teams");
	else if (p->is_cache && !writes_config() &&
		 find_object(p->organization, "cache", "", NULL)->live == NULL)
		note_result(p, lack,
			    format("is a proxy cache: create it with --write-config. Importing "
				   "%s/%s copies every upstream tag",
				   source.address.host, p->name));
	else if (writes_config() || member(owner, "error") == NULL)
		return true;
	else if (true_at(p->listed,
			 "is_empty")) /* otherwise its repositories report the error */
		note_result(p, lack, text_at(owner, "error"));
	return false;
}

bool choose_target(struct project *p)
{
	const char *conflict;

	/* A project that needed --to keeps that target in an import of the whole site. */
	if (option("--to") == NULL && is_namesake(p))
		p->target = or_else(find_source_record(detour_key(p)), p->target);
	p->owner = first_segment(p->target);
	p->organization = find_object(NULL, "organizations", p->owner, NULL);
	conflict = find_conflict(p);
	json_object_set(p->listed, "target",
			conflict == NULL ? pack("s", p->target) : json_null());
	if (conflict != NULL) {
		note_result(p, RESULT_FAILED, conflict);
		return false;
	}
	if (option("--to") != NULL && is_namesake(p))
		set_source_record(detour_key(p), p->target);
	if (p->organization->live != NULL)
		set_source_record(organization_key(p), p->owner);
	if (!check_organization(p, find_owner(p->owner)))
		return false;
	choose_teams(p);
	choose_pattern(p);
	if (p->pattern == NULL)
		json_object_set(p->listed, "package_roles", team_roles(p->prefix));
	return true;
}
