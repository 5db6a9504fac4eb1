/*
 * Turns the names that users type into API paths. Each function registers its resource with
 * depends_on(), so that an error can name the one that does not exist.
 */
#pragma once

#include "deploy/client/http.h"

#define DIGEST_LENGTH 71 /* "sha256:" and 64 digits */

struct full_name {
	const char *owner, *name;
};

/* Splits OWNER/NAME. `form` is for the error message: "ORG/TEAM, such as acme/core". */
struct full_name split_name(const char *text, const char *form);
/* The same for a package, whose name may contain slashes and follow the registry's host. */
struct full_name split_package(const char *text);
/* Skips the scheme and the host of an image reference, if it has them. */
const char *without_host(const char *reference);
/* Removes :TAG or @DIGEST from *reference and returns the tag or digest, or NULL. */
const char *split_version(const char **reference);
/* A repository is OWNER/NAME, or a NAME that belongs to the owner of `package`. */
struct full_name repository_of(const char *package, const char *repository);

/* The user who owns the token. */
json_t *caller(void);
bool is_caller(const char *login);
/* Does not consider scopes that another scope implies. */
bool has_scope(const char *scope);
bool has_read_only_token(void);
/* May the token use the routes below admin/? */
bool is_site_admin(void);
bool is_auditor(void);
/* May it read them, as either of the two? */
bool reads_site(void);

/* Returns the percent-encoded username. */
const char *user_segment(const char *login);
/* Fails if the user does not exist. */
json_t *find_user(const char *login);
const char *org_path(const char *org);
/* Translates a display name, which `team add` accepts. Returns any other text unchanged. */
const char *team_slug(const char *org, const char *team);
const char *team_path(const char *org, const char *team);
const char *repository_path(struct full_name repository);
/* orgs/OWNER or users/OWNER */
const char *owner_path(const char *owner);
const char *package_path(const char *package);
/* If the site administrator's token is in use, has errors say that it cannot read packages. */
void hint_at_package_token(void);
/* The path below which OWNER or OWNER/NAME has its settings; `user` for the caller. */
const char *target_path(const char *target);

/* Whether a webhook has a chat format or is a heartbeat. Its URL is then a secret. */
static inline bool is_service_hook(const json_t *hook)
{
	return !has_word("github harbor", or_else(string_at(hook, "config.format"), "github"));
}

/* Fails if the tag is immutable. */
void reject_immutable(const json_t *tag);

/* Adds "sha256:" to 12 or more hexadecimal digits. Returns NULL for other text. */
const char *bare_digest(const char *text);
/* Finds a version by a tag, a digest, a unique prefix of a digest, or id:NUMBER. */
json_t *find_version(const char *package, const char *reference, bool deleted);
/*
 * Finds the versions that the operands from index `first` name, and skips those that are
 * already deleted. The error names all references that match neither kind.
 */
json_t *find_undeleted_versions(const char *package, size_t first);

/* Adds a page's `freed_size` and `freed_at`, if it has them, to those of a whole preview. */
void add_freed(json_t *preview, const json_t *page);
/* Says how much space a previewed deletion or purge frees, and when. */
void mention_freed(const json_t *preview);
/* Tells the user, once, if this response says that cleanup is paused. */
void mention_cleanup_pause(const json_t *response);
/* Explains a list of the API's `partial_matches` objects, unless it is empty. */
void mention_partial_matches(const json_t *list);
/* These two take one of the API's `Pattern` objects. */
bool matches_nothing(const json_t *pattern);
const char *describe_matches(const json_t *pattern);
/* Says what each of them matches. */
void mention_matches(const json_t *patterns);
/* The same for a setting of OWNER or OWNER/NAME, if the token may see that. `name` may be NULL.
 */
void mention_saved_patterns(const char *target, const char *setting, const char *name);
/* The registry stores a pattern without the ./ that confirms it. */
const char *stored_pattern(const char *pattern);
/* Does a role's pattern begin with ORG/, as if it were a full name? */
bool repeats_owner(const char *org, const char *pattern);
void warn_if_owner_repeated(const char *org, const char *pattern);
