/*
 * Names: accounts, packages, tags and references (OCI distribution-spec, "Pulling manifests").
 *
 * A repository path is NAMESPACE/NAME where NAMESPACE is an account's login (lower case, one
 * segment) and NAME may hold further segments. Pure functions; any thread.
 */
#pragma once

#include <stddef.h>

#include "proto/base/arena.h"
#include "proto/base/err.h"
#include "proto/model/digest.h"

#define LOGIN_MAX      39
#define REPOSITORY_MAX 255
#define TAG_MAX	       128

/* [a-z0-9]+ parts joined by . _ __ or dashes, segments joined by /; ≤ REPOSITORY_MAX. */
bool repository_valid(const char *text, size_t len);
bool tag_valid(const char *text, size_t len);
/*
 * Is a package called `package`, or package/…? On web addresses, …/container/package/NAME is
 * the package NAME; what belongs to a package stands at …/container/NAME/…, but for these at
 * …/container/package/NAME/….
 */
bool package_address_is_long(const char *name);

/*
 * A user's login: 1–39 of [a-z0-9-], no dash at the ends or twice in a row (GitHub's rule), a
 * subset of a repository segment. Case-fold the input with login_fold() first.
 */
bool login_valid(const char *text, size_t len);
/* Words that the registry's own paths use, e.g. "v2", "api", "orgs": never a user's login. */
bool login_reserved(const char *login);
/*
 * An organization's login: any first component of an image name, including reserved words.
 * Every user's login passes too, so this is also the check for a name of either kind.
 */
#define ORGANIZATION_NAME_MAX 255
bool organization_name_valid(const char *text, size_t len);
/*
 * The path of an account's web page: /LOGIN, or /orgs/LOGIN if no user could have that login.
 * account_page_path() in SQL and accountAddress() in the web UI apply the same rule.
 */
const char *account_page_path(struct arena *a, const char *login);
/* A lower-case copy (ASCII). */
char *login_fold(struct arena *a, const char *text, size_t len);
/*
 * The login for a user name `text` of another system (an issuer, a directory, the API that
 * `sync` reads): lower case, the part before @ of an address, and a dash for each dot,
 * underscore and blank. So first.last and octo_cat become first-last and octo-cat, as on GitHub
 * Enterprise Server. The result may still be invalid: check it with login_valid(). Different
 * names may become the same login: the caller must check to whom it belongs.
 */
char *login_from_outside(struct arena *a, const char *text, size_t len);

/*
 * Name of a source repository, to which packages can be linked: 1–100 of [A-Za-z0-9._-], not
 * "." or "..". Case is kept, but ignored when names are compared.
 */
#define SOURCE_REPOSITORY_MAX 100
bool source_repository_valid(const char *text, size_t len);

struct repository_name {
	const char *full;      /* namespace/name */
	const char *namespace; /* first segment */
	const char *name;      /* the rest */
};
/* ERR_SYNTAX when it is not a valid path of at least two segments. */
int repository_parse(struct arena *a, const char *text, size_t len,
		     struct repository_name *out) MUST_CHECK;

struct reference {
	bool is_digest;
	struct digest digest;
	const char *tag;
};
/* A tag or a digest; digest-shaped text that is no valid digest is ERR_SYNTAX, never a tag. */
int reference_parse(struct arena *a, const char *text, size_t len,
		    struct reference *out) MUST_CHECK;
