/*
 * Every route of the gateway: methods, pattern, needed right, handler. Rows of one pattern
 * stand together; the first pattern that fits a path decides (gateway/request/route.h).
 */
#include "gateway/api/accounts/handlers.h"
#include "gateway/api/contents/handlers.h"
#include "gateway/api/delegations/handlers.h"
#include "gateway/api/hooks/handlers.h"
#include "gateway/api/packages/handlers.h"
#include "gateway/api/remotes/handlers.h"
#include "gateway/api/remotes/imports.h"
#include "gateway/api/remotes/mirrors.h"
#include "gateway/api/repositories/handlers.h"
#include "gateway/api/retention/handlers.h"
#include "gateway/api/scanner/handlers.h"
#include "gateway/api/site/handlers.h"
#include "gateway/api/teams/handlers.h"
#include "gateway/api/tokens/handlers.h"
#include "gateway/api/trust/handlers.h"
#include "gateway/dispatch.h"
#include "gateway/registry/handlers.h"
#include "gateway/request/route.h"
#include "gateway/web/handlers.h"

/* clang-format off */
/* /token signs a bearer token and stores nothing; a redirect stores nothing either. */
#define NOTHING         {.need = NEED_NOTHING, .changes_nothing = true}
/* The credential is in the body: another issuer's, or a password. */
#define EXCHANGE        {.need = NEED_NOTHING}
/* The issuer sends the browser back here, and a session begins: a GET that changes something. */
#define OIDC_CALLBACK   {.need = NEED_NOTHING, .changes = true}
#define VALID           {.need = NEED_VALID}
#define RATE_LIMIT      {.need = NEED_VALID, .free_when_anonymous = true, .free_when_authenticated = true}
#define CALLER          {.need = NEED_CALLER}
/* Public, and cheap: not counted by rate limits. */
#define AVATAR          {.need = NEED_NOTHING, .free_when_anonymous = true}
#define PAGE            AVATAR
/* Says who is signed in, or nobody: an ended session is no error. */
#define SESSION         {.need = NEED_VALID, .allow_invalid = true, .allow_in_any_mode = true}
/* Clients look these up before they turn to a package, also with a workflow's token. */
#define PROFILE         {.need = NEED_CALLER, .allow_repository_tokens = true}
#define REPO_LOOKUP     {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_READ, .allow_repository_tokens = true}
#define MARKDOWN        {.need = NEED_VALID, .changes_nothing = true}
/* A query in a POST body: changes nothing. */
#define GRAPHQL         {.need = NEED_CALLER, .changes_nothing = true}
/* Every client asks this first, without a credential, to learn where to get a token. */
#define PING            {.need = NEED_CALLER, .free_when_anonymous = true}
#define CATALOG         {.need = NEED_CALLER, .catalog = true}
#define SITE_ADMIN      {.need = NEED_SITE_ADMIN}
/* In every mode, for site admins who want to end it by a browser. */
#define SIGN_IN         {.need = NEED_NOTHING, .allow_in_any_mode = true}
#define ELEVATION       {.need = NEED_CALLER, .allow_in_any_mode = true}
#define ADMIN_PAGE      {.need = NEED_NOTHING, .free_when_anonymous = true, .allow_in_any_mode = true}
#define MODE_SWITCH     {.need = NEED_SITE_ADMIN, .allow_in_any_mode = true}
#define ORG_MEMBER      {.need = NEED_ORG_MEMBER}
#define ORG_ADMIN       {.need = NEED_ORG_ADMIN}
/* The handler checks what this member may change. */
#define ORG_CHANGE      {.need = NEED_ORG_MEMBER, .scopes = SCOPE_ADMIN_ORG}
#define OWN_PROFILE     {.need = NEED_CALLER, .scopes = SCOPE_USER}
#define ORG_PACKAGES    {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_READ_PACKAGES}
#define ORG_SEARCH      {.need = NEED_ORG_MEMBER, .scopes = SCOPE_READ_PACKAGES}
#define ORG_REMOTES     {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_WRITE_PACKAGES}
#define ORG_AUDIT       {.need = NEED_ORG_ADMIN, .scopes = SCOPE_READ_AUDIT_LOG}
#define OWN_AUDIT       {.need = NEED_CALLER, .scopes = SCOPE_READ_AUDIT_LOG}
#define PULL            {.need = NEED_PACKAGE, .action = ACTION_PULL}
#define PACKAGE_READ    {.need = NEED_PACKAGE, .action = ACTION_PULL, .allow_anonymous = true}
#define PACKAGE_SEARCH  {.need = NEED_CALLER, .allow_anonymous = true}
#define BLOB            {.need = NEED_PACKAGE, .action = ACTION_PULL, .deny_head_as_missing = true}
#define REFERRERS       {.need = NEED_PACKAGE, .action = ACTION_PULL, .allow_missing = true}
#define PUSH            {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true}
#define TAG             {.need = NEED_PACKAGE, .action = ACTION_PUSH}
#define MANIFEST_PUT    {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .allow_cached_auth = true}
#define UPLOAD_STATUS   {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .upload_session = true}
#define UPLOAD_CONTINUE {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .upload_session = true, .allow_cached_auth = true}
#define UPLOAD_START    {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .allow_mount = true, .allow_cached_auth = true}
#define VERSION_RESTORE {.need = NEED_PACKAGE, .action = ACTION_RESTORE}
#define PACKAGE_RESTORE {.need = NEED_PACKAGE, .action = ACTION_RESTORE, .deleted_package = true}
#define DELETE          {.need = NEED_PACKAGE, .action = ACTION_DELETE}
#define PACKAGE_PURGE   {.need = NEED_PACKAGE, .action = ACTION_DELETE, .deleted_package = true}
/* Source repositories: of the caller or the organization, then by the role on the repository. */
#define OWN_REPO        {.need = NEED_CALLER, .scopes = SCOPE_REPO}
#define ORG_REPO        {.need = NEED_ORG_MEMBER, .scopes = SCOPE_REPO}
#define REPO_READ       {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_READ}
#define README_READ     {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_READ, .allow_anonymous = true}
#define REPO_WRITE      {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_WRITE}
#define REPO_ADMIN      {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_ADMIN}
/* A team of the organization, and a role on the repository. */
#define TEAM_READ       {.need = NEED_ORG_MEMBER, .repository_role = REPOSITORY_READ}
#define TEAM_ADMIN      {.need = NEED_ORG_MEMBER, .repository_role = REPOSITORY_ADMIN}
#define SETTINGS        {.need = NEED_PACKAGE, .action = ACTION_SETTINGS}
/* Rules are tried, and nothing is changed. */
#define SETTINGS_TRIAL  {.need = NEED_PACKAGE, .action = ACTION_SETTINGS, .changes_nothing = true}
#define ORG_TRIAL       {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_READ_PACKAGES, .changes_nothing = true}
#define SITE_TRIAL      {.need = NEED_SITE_ADMIN, .changes_nothing = true}
/* All packages of the caller: not with a token that is limited to others. */
#define OWN_TRIAL       {.need = NEED_CALLER, .scopes = SCOPE_READ_PACKAGES, .changes_nothing = true}
#define OWN_PACKAGES    {.need = NEED_CALLER, .scopes = SCOPE_READ_PACKAGES}
#define OWN_SETTINGS    {.need = NEED_CALLER, .scopes = SCOPE_WRITE_PACKAGES}
#define SCANNER         {.need = NEED_SCANNER}
#define EXPLAIN         {.need = NEED_PACKAGE, .action = ACTION_PULL, .allow_site_admins = true}

#define UPLOADS "/v2/{name}/blobs/uploads/"
#define UPLOAD  "/v2/{name}/blobs/uploads/{session}"

/* Routes of a package, below an organization, a user, and the caller. */
#define PACKAGE(P)                                                                                         \
	{METHOD_GET,    P,                                  PACKAGE_READ,    api_package_get},             \
	{METHOD_DELETE, P,                                  DELETE,          api_package_delete},          \
	{METHOD_POST,   P "/restore",                       PACKAGE_RESTORE, api_package_restore},         \
	{METHOD_GET,    P "/downloads",                     PACKAGE_READ,    api_package_downloads},       \
	{METHOD_GET,    P "/tags/{tag}/downloads",          PACKAGE_READ,    api_tag_downloads},           \
	{METHOD_GET,    P "/storage",                       SETTINGS,        api_package_usage},           \
	{METHOD_GET,    P "/retention",                     SETTINGS,        api_retention_get},           \
	{METHOD_PUT,    P "/retention",                     SETTINGS,        api_retention_put},           \
	{METHOD_POST,   P "/retention/preview",             SETTINGS_TRIAL,  api_retention_preview},       \
	{METHOD_GET,    P "/holds",                         SETTINGS,        api_hold_list},               \
	{METHOD_PUT,    P "/holds/{cluster}",               PULL,            api_hold_put},                \
	{METHOD_DELETE, P "/holds/{cluster}",               SETTINGS,        api_hold_delete},             \
	{METHOD_GET,    P "/quota",                         SETTINGS,        api_package_quota_get},       \
	{METHOD_PUT,    P "/quota",                         SETTINGS,        api_package_quota_put},       \
	{METHOD_POST,   P "/purge",                         PACKAGE_PURGE,   api_package_purge},           \
	{METHOD_GET,    P "/versions",                      PACKAGE_READ,    api_version_list},            \
	{METHOD_POST,   P "/versions/delete",               DELETE,          api_version_delete_many},     \
	{METHOD_GET,    P "/versions/{package_version_id}", PACKAGE_READ,    api_version_get},             \
	{METHOD_DELETE, P "/versions/{package_version_id}", DELETE,          api_version_delete},          \
	{METHOD_POST,   P "/versions/{package_version_id}/restore", VERSION_RESTORE, api_version_restore}, \
	{METHOD_GET,    P "/versions/{package_version_id}/downloads", PACKAGE_READ, api_version_downloads}, \
	{METHOD_GET,    P "/versions/{package_version_id}/storage", SETTINGS, api_version_usage},          \
	{METHOD_GET,    P "/versions/{package_version_id}/contents", PACKAGE_READ, api_version_contents}, \
	{METHOD_GET,    P "/versions/{package_version_id}/manifest", PACKAGE_READ, api_version_manifest}, \
	{METHOD_GET,    P "/blobs/{digest}",                PACKAGE_READ,    api_blob_download},           \
	{METHOD_GET,    P "/blobs/{digest}/files",          PACKAGE_READ,    api_layer_files},             \
	{METHOD_GET,    P "/blobs/{digest}/files/{index}",  PACKAGE_READ,    api_layer_file},              \
	{METHOD_POST,   P "/versions/{package_version_id}/purge", DELETE, api_version_purge},              \
	{METHOD_GET,    P "/policy",                        SETTINGS,        api_policy_get},              \
	{METHOD_PUT,    P "/policy",                        SETTINGS,        api_policy_put},              \
	{METHOD_DELETE, P "/policy",                        SETTINGS,        api_policy_delete},           \
	{METHOD_GET,    P "/policy/violations",             SETTINGS,        api_policy_violations},       \
	{METHOD_GET,    P "/policy/upgrade-grace",          SETTINGS,        api_policy_grace_get},        \
	{METHOD_DELETE, P "/policy/upgrade-grace",          SETTINGS,        api_policy_grace_delete},     \
	{METHOD_GET,    P "/inventory",                     PACKAGE_READ,    api_inventory_get},           \
	{METHOD_GET,    P "/versions/{package_version_id}/trust", PACKAGE_READ, api_trust_get}, \
	{METHOD_GET,    P "/versions/{package_version_id}/vulnerabilities", PACKAGE_READ, api_trust_vulnerabilities}, \
	{METHOD_GET,    P "/versions/{package_version_id}/components", PACKAGE_READ, api_trust_components}, \
	{METHOD_GET,    P "/versions/{package_version_id}/sbom", PACKAGE_READ, api_trust_sbom}, \
	{METHOD_POST,   P "/versions/{package_version_id}/scan", TAG, api_scan_request}, \
	{METHOD_GET,    P "/tags",                          PACKAGE_READ,    api_tag_list},                \
	{METHOD_GET,    P "/tags/{tag}/history",            PACKAGE_READ,    api_tag_history},             \
	{METHOD_GET,    P "/tags/{tag}",                    PACKAGE_READ,    api_tag_get},                 \
	{METHOD_PUT,    P "/tags/{tag}",                    TAG,             api_tag_put},                 \
	{METHOD_DELETE, P "/tags/{tag}",                    DELETE,          api_tag_delete},              \
	{METHOD_GET,    P "/access",                        SETTINGS,        api_access_get},              \
	{METHOD_GET,    P "/access/explain",                EXPLAIN,         api_access_explain},          \
	{METHOD_PUT,    P "/access/inherit",                SETTINGS,        api_access_inherit},          \
	{METHOD_GET,    P "/access/users",                  SETTINGS,        api_access_people},           \
	{METHOD_PUT,    P "/access/users/{member}",         SETTINGS,        api_access_person_set},       \
	{METHOD_DELETE, P "/access/users/{member}",         SETTINGS,        api_access_person_set},       \
	{METHOD_GET,    P "/access/teams",                  SETTINGS,        api_access_teams},            \
	{METHOD_PUT,    P "/access/teams/{team_slug}",      SETTINGS,        api_access_team_set},         \
	{METHOD_DELETE, P "/access/teams/{team_slug}",      SETTINGS,        api_access_team_set},         \
	{METHOD_GET,    P "/access/actions",                SETTINGS,        api_access_actions},          \
	{METHOD_PUT,    P "/access/actions/{owner}/{repo}", SETTINGS,        api_access_actions_set},      \
	{METHOD_DELETE, P "/access/actions/{owner}/{repo}", SETTINGS,        api_access_actions_set},      \
	{METHOD_GET,    P "/access/codespaces",             SETTINGS,        api_access_codespaces},       \
	{METHOD_PUT,    P "/access/codespaces/{owner}/{repo}", SETTINGS, api_access_codespaces_set},       \
	{METHOD_DELETE, P "/access/codespaces/{owner}/{repo}", SETTINGS, api_access_codespaces_set},       \
	{METHOD_PUT,    P "/visibility",                    SETTINGS,        api_package_visibility},      \
	{METHOD_GET,    P "/repository",                    PACKAGE_READ,    api_package_link_get},        \
	{METHOD_PUT,    P "/repository",                    SETTINGS,        api_package_link_put},        \
	{METHOD_DELETE, P "/repository",                    SETTINGS,        api_package_link_delete},     \
	{METHOD_GET,    P "/readme",                        PACKAGE_READ,    api_package_readme_get},      \
	{METHOD_PUT,    P "/readme",                        SETTINGS,        api_package_readme_put},      \
	{METHOD_POST,   P "/rename",                        SETTINGS,        api_package_rename},          \
	{METHOD_POST,   P "/transfer",                      SETTINGS,        api_package_transfer},        \
	{METHOD_GET,    P "/aliases",                       SETTINGS,        api_package_aliases},         \
	{METHOD_DELETE, P "/aliases/{owner}/{alias}",       SETTINGS,        api_package_alias_delete},

#define HOOKS(P, RIGHT)                                                                                    \
	{METHOD_GET,    P "/hooks",                         RIGHT,           api_hooks_list},              \
	{METHOD_POST,   P "/hooks",                         RIGHT,           api_hooks_post},              \
	{METHOD_GET,    P "/hooks/{hook_id}",               RIGHT,           api_hook_get},                \
	{METHOD_PATCH,  P "/hooks/{hook_id}",               RIGHT,           api_hook_patch},              \
	{METHOD_DELETE, P "/hooks/{hook_id}",               RIGHT,           api_hook_remove},             \
	{METHOD_GET,    P "/hooks/{hook_id}/config",        RIGHT,           api_hook_config_get},         \
	{METHOD_PATCH,  P "/hooks/{hook_id}/config",        RIGHT,           api_hook_config_patch},       \
	{METHOD_POST,   P "/hooks/{hook_id}/pings",         RIGHT,           api_hook_ping},               \
	{METHOD_GET,    P "/hooks/{hook_id}/deliveries",    RIGHT,           api_hook_deliveries},         \
	{METHOD_GET,    P "/hooks/{hook_id}/deliveries/{delivery_id}", RIGHT, api_hook_delivery},          \
	{METHOD_POST,   P "/hooks/{hook_id}/deliveries/{delivery_id}/attempts", RIGHT, api_hook_attempt},

#define REMOTES(P, READ, WRITE)                                                                            \
	{METHOD_GET,    P "/remotes",                       READ,            api_remote_list},             \
	{METHOD_POST,   P "/remotes",                       WRITE,           api_remote_create},           \
	{METHOD_GET,    P "/remotes/{remote_id}",           READ,            api_remote_get},              \
	{METHOD_PATCH,  P "/remotes/{remote_id}",           WRITE,           api_remote_patch},            \
	{METHOD_DELETE, P "/remotes/{remote_id}",           WRITE,           api_remote_delete},           \
	{METHOD_POST,   P "/remotes/{remote_id}/test",      WRITE,           api_remote_test},             \
	{METHOD_POST,   P "/remotes/{remote_id}/runs",      WRITE,           api_remote_run},              \
	{METHOD_GET,    P "/remotes/{remote_id}/packages",  READ,            api_remote_packages},

#define TRUST(P, READ, WRITE, SEARCH, REVIEW)                                                              \
	{METHOD_GET,    P "/policy",                        READ,            api_policy_get},              \
	{METHOD_PUT,    P "/policy",                        WRITE,           api_policy_put},              \
	{METHOD_DELETE, P "/policy",                        WRITE,           api_policy_delete},           \
	{METHOD_GET,    P "/policy/violations",             REVIEW,          api_policy_violations},       \
	{METHOD_GET,    P "/policy/upgrade-grace",          READ,            api_policy_grace_get},        \
	{METHOD_DELETE, P "/policy/upgrade-grace",          WRITE,           api_policy_grace_delete},     \
	{METHOD_GET,    P "/inventory",                     SEARCH,          api_inventory_get},           \
	{METHOD_GET,    P "/signers",                       READ,            api_signer_list},             \
	{METHOD_GET,    P "/signers/{signer}",              READ,            api_signer_get},              \
	{METHOD_PUT,    P "/signers/{signer}",              WRITE,           api_signer_put},              \
	{METHOD_DELETE, P "/signers/{signer}",              WRITE,           api_signer_delete},

#define DELEGATIONS(P, RIGHT)                                                                              \
	{METHOD_GET,    P "/delegations",                   RIGHT,           api_delegation_list},         \
	{METHOD_POST,   P "/delegations/revoke",            RIGHT,           api_delegation_revoke},       \
	{METHOD_POST,   P "/delegations/take-over",         RIGHT,           api_delegation_take_over},

/* Names may have slashes; a package that is itself called `package` has the long form only. */
#define PACKAGE_PAGES(P)                                                                                   \
	{METHOD_GET,    P "package/{name}/versions",        PAGE,            web_long_versions_get},       \
	{METHOD_GET,    P "package/{name}/settings",        PAGE,            web_long_settings_get},       \
	{METHOD_GET,    P "package/{name}/storage",         PAGE,            web_long_package_storage_get}, \
	{METHOD_GET,    P "package/{name}/hooks",           PAGE,            web_long_package_hooks_get},  \
	{METHOD_GET,    P "package/{name}/policy",          PAGE,            web_long_package_policy_get}, \
	{METHOD_GET,    P "package/{name}/{id}",            PAGE,            web_long_version_get},        \
	{METHOD_GET,    P "package/{name}",                 PAGE,            web_package_get},             \
	{METHOD_GET,    P "{name}/versions",                PAGE,            web_versions_get},            \
	{METHOD_GET,    P "{name}/settings",                PAGE,            web_settings_get},            \
	{METHOD_GET,    P "{name}/storage",                 PAGE,            web_package_storage_get},     \
	{METHOD_GET,    P "{name}/hooks",                   PAGE,            web_package_hooks_get},       \
	{METHOD_GET,    P "{name}/policy",                  PAGE,            web_package_policy_get},      \
	{METHOD_GET,    P "{name}/{id}",                    PAGE,            web_version_get},

/* A team, by its name or, as some clients remember it, by its number. */
#define TEAM(P)                                                                                            \
	{METHOD_GET,    P,                                  ORG_MEMBER,      api_team_get},                \
	{METHOD_PATCH,  P,                                  ORG_CHANGE,      api_team_patch},              \
	{METHOD_DELETE, P,                                  ORG_CHANGE,      api_team_delete},             \
	{METHOD_GET,    P "/teams",                         ORG_MEMBER,      api_team_child_list},         \
	{METHOD_GET,    P "/members",                       ORG_MEMBER,      api_team_member_list},        \
	{METHOD_GET,    P "/invitations",                   ORG_MEMBER,      api_team_invitation_list},    \
	{METHOD_GET,    P "/memberships/{username}",        ORG_MEMBER,      api_team_membership_get},     \
	{METHOD_PUT,    P "/memberships/{username}",        ORG_CHANGE,      api_team_membership_put},     \
	{METHOD_DELETE, P "/memberships/{username}",        ORG_CHANGE,      api_team_membership_delete},  \
	{METHOD_GET,    P "/repos",                         ORG_MEMBER,      api_team_repo_list},          \
	{METHOD_GET,    P "/packages",                      ORG_MEMBER,      api_team_package_list},       \
	{METHOD_GET,    P "/repos/{owner}/{repo}",          TEAM_READ,       api_team_repo_get},           \
	{METHOD_PUT,    P "/repos/{owner}/{repo}",          TEAM_ADMIN,      api_team_repo_put},           \
	{METHOD_DELETE, P "/repos/{owner}/{repo}",          TEAM_ADMIN,      api_team_repo_delete},

const struct route route_table[] = {
	{METHOD_GET,    "/v2/",                               PING,            v2_base_get},
	{METHOD_GET,    "/token",                             NOTHING,         v2_token_get},
	{METHOD_POST,   "/token",                             NOTHING,         v2_token_post},

	{METHOD_GET,    "/v2/_catalog",                       CATALOG,         v2_catalog_list},
	{METHOD_POST,   UPLOADS,                              UPLOAD_START,    v2_upload_start},
	{METHOD_GET,    UPLOAD,                               UPLOAD_STATUS,   v2_upload_status},
	{METHOD_PATCH,  UPLOAD,                               UPLOAD_CONTINUE, v2_upload_patch},
	{METHOD_PUT,    UPLOAD,                               UPLOAD_CONTINUE, v2_upload_put},
	{METHOD_DELETE, UPLOAD,                               PUSH,            v2_upload_cancel},
	{METHOD_GET,    "/v2/{name}/blobs/{digest}",          BLOB,            v2_blob_get},
	{METHOD_DELETE, "/v2/{name}/blobs/{digest}",          DELETE,          v2_blob_delete},
	{METHOD_GET,    "/v2/{name}/manifests/{reference}",   PULL,            v2_manifest_get},
	{METHOD_PUT,    "/v2/{name}/manifests/{reference}",   MANIFEST_PUT,    v2_manifest_put},
	{METHOD_DELETE, "/v2/{name}/manifests/{reference}",   DELETE,          v2_manifest_delete},
	{METHOD_GET,    "/v2/{name}/tags/list",               PULL,            v2_tag_list},
	{METHOD_GET,    "/v2/{name}/referrers/{digest}",      REFERRERS,       v2_referrers_list},

	{METHOD_GET,    "/login/oidc/{id}",                   NOTHING,         login_oidc_begin},
	{METHOD_GET,    "/login/oidc/{id}/callback",          OIDC_CALLBACK,   login_oidc_callback},
	{METHOD_GET,    "/orgs/{org}/sso",                    NOTHING,         login_org_sso},

	{METHOD_GET,    "/assets/avatars/{id}",               AVATAR,          avatar_get},

	{METHOD_GET,    "/assets/{hash}/{language}/{file}",   ADMIN_PAGE,      web_asset_get},

	{METHOD_GET,    "/",                                  PAGE,            web_home_get},
	{METHOD_GET,    "/login",                             ADMIN_PAGE,      web_sign_in_get},
	{METHOD_GET,    "/setup",                             PAGE,            web_setup_get},
	{METHOD_GET,    "/login/link",                        PAGE,            web_identity_link_get},
	{METHOD_GET,    "/search",                            PAGE,            web_search_get},
	{METHOD_GET,    "/help",                              PAGE,            web_help_get},
	{METHOD_GET,    "/admin",                             ADMIN_PAGE,      web_health_get},
	{METHOD_GET,    "/admin/users",                       ADMIN_PAGE,      web_users_get},
	{METHOD_GET,    "/admin/organizations",               ADMIN_PAGE,      web_organizations_get},
	{METHOD_GET,    "/admin/issuers",                     ADMIN_PAGE,      web_issuers_get},
	{METHOD_GET,    "/admin/packages",                    ADMIN_PAGE,      web_admin_packages_get},
	{METHOD_GET,    "/admin/inventory",                   ADMIN_PAGE,      web_admin_inventory_get},
	{METHOD_GET,    "/admin/scanners",                    ADMIN_PAGE,      web_admin_scanners_get},
	{METHOD_GET,    "/admin/hooks",                       ADMIN_PAGE,      web_admin_hooks_get},
	{METHOD_GET,    "/admin/remotes",                     ADMIN_PAGE,      web_admin_remotes_get},
	{METHOD_GET,    "/admin/delegations",                 ADMIN_PAGE,      web_admin_delegations_get},
	{METHOD_GET,    "/admin/audit-log",                   ADMIN_PAGE,      web_admin_log_get},
	{METHOD_GET,    "/settings/tokens",                   PAGE,            web_tokens_get},
	{METHOD_GET,    "/settings/tokens/new",               PAGE,            web_tokens_get},
	{METHOD_GET,    "/settings/repositories",             PAGE,            web_own_repositories_get},
	{METHOD_GET,    "/settings/repositories/{repo}",      PAGE,            web_own_repositories_get},
	{METHOD_GET,    "/orgs/{org}/repositories",           PAGE,            web_repositories_get},
	{METHOD_GET,    "/orgs/{org}/repositories/{repo}",    PAGE,            web_repositories_get},
	{METHOD_GET,    "/orgs/{org}/inventory",              PAGE,            web_inventory_get},
	{METHOD_GET,    "/orgs/{org}/people",                 PAGE,            web_people_get},
	{METHOD_GET,    "/orgs/{org}/teams",                  PAGE,            web_teams_get},
	{METHOD_GET,    "/orgs/{org}/teams/{team_slug}",      PAGE,            web_team_get},
	{METHOD_GET,    "/settings/profile",                  PAGE,            web_profile_get},
	{METHOD_GET,    "/settings/security",                 PAGE,            web_security_get},
	{METHOD_GET,    "/settings/deleted",                  PAGE,            web_own_deleted_get},
	{METHOD_GET,    "/settings/storage",                  PAGE,            web_own_storage_get},
	{METHOD_GET,    "/settings/inventory",                PAGE,            web_inventory_get},
	{METHOD_GET,    "/settings/policy",                   PAGE,            web_own_policy_get},
	{METHOD_GET,    "/settings/hooks",                    PAGE,            web_own_hooks_get},
	{METHOD_GET,    "/settings/remotes",                  PAGE,            web_own_remotes_get},
	{METHOD_GET,    "/settings/delegations",              PAGE,            web_own_delegations_get},
	{METHOD_GET,    "/organizations/{org}/settings/profile", PAGE,         web_general_get},
	{METHOD_GET,    "/organizations/{org}/settings/packages", PAGE,        web_rules_get},
	{METHOD_GET,    "/organizations/{org}/settings/robots", PAGE,          web_robots_get},
	{METHOD_GET,    "/organizations/{org}/settings/deleted", PAGE,         web_deleted_get},
	{METHOD_GET,    "/organizations/{org}/settings/storage", PAGE,         web_storage_get},
	{METHOD_GET,    "/organizations/{org}/settings/policy", PAGE,          web_policy_get},
	{METHOD_GET,    "/organizations/{org}/settings/hooks", PAGE,           web_hooks_get},
	{METHOD_GET,    "/organizations/{org}/settings/remotes", PAGE,         web_remotes_get},
	{METHOD_GET,    "/organizations/{org}/settings/delegations", PAGE,     web_delegations_get},
	{METHOD_GET,    "/organizations/{org}/settings/sso",  PAGE,            web_sso_get},
	{METHOD_GET,    "/organizations/{org}/settings/audit-log", PAGE,       web_audit_log_get},
	PACKAGE_PAGES("/orgs/{org}/packages/container/")
	PACKAGE_PAGES("/users/{username}/packages/container/")
	{METHOD_GET,    "/{owner}/{repo}/pkgs/container/{name}/{id}", PAGE, web_github_get},
	{METHOD_GET,    "/{owner}/{repo}/pkgs/container/{name}", PAGE,       web_github_get},

	{METHOD_GET,    "/api/v3/",                           VALID,           api_base_get},
	{METHOD_GET,    "/api/v3/openapi.json",               VALID,           api_openapi_get},
	{METHOD_GET,    "/api/v3/meta",                       VALID,           api_meta_get},
	{METHOD_GET,    "/api/v3/rate_limit",                 RATE_LIMIT,      api_rate_limit_get},
	{METHOD_POST,   "/api/v3/markdown/html",              MARKDOWN,        api_markdown_post},
	{METHOD_POST,   "/api/graphql",                       GRAPHQL,         api_graphql_post},
	{METHOD_GET,    "/api/v3/user",                       CALLER,          api_user_self},
	{METHOD_PATCH,  "/api/v3/user",                       OWN_PROFILE,     api_user_patch},
	{METHOD_GET,    "/api/v3/user/orgs",                  CALLER,          api_user_org_list},
	{METHOD_GET,    "/api/v3/user/memberships/orgs",      CALLER,          api_user_membership_list},
	{METHOD_GET,    "/api/v3/user/memberships/orgs/{org}", ORG_MEMBER, api_user_membership_get},
	{METHOD_PATCH,  "/api/v3/user/memberships/orgs/{org}", ORG_MEMBER, api_user_membership_patch},
	{METHOD_GET,    "/api/v3/user/repository_invitations", CALLER, api_invitation_list},
	{METHOD_PATCH,  "/api/v3/user/repository_invitations/{invitation_id}", CALLER, api_invitation_none},
	{METHOD_DELETE, "/api/v3/user/repository_invitations/{invitation_id}", CALLER, api_invitation_none},
	{METHOD_GET,    "/api/v3/user/teams",                 CALLER,          api_user_team_list},
	{METHOD_GET,    "/api/v3/user/tokens",                CALLER,          api_user_token_list},
	{METHOD_POST,   "/api/v3/user/tokens",                CALLER,          api_user_token_create},
	{METHOD_GET,    "/api/v3/user/tokens/{id}",           CALLER,          api_user_token_get},
	{METHOD_DELETE, "/api/v3/user/tokens/{id}",           CALLER,          api_user_token_delete},
	{METHOD_GET,    "/api/v3/user/sso",                   CALLER,          api_user_sso_list},
	{METHOD_PUT,    "/api/v3/user/tokens/{id}/sso/{org}", CALLER,          api_user_token_sso_put},
	{METHOD_DELETE, "/api/v3/user/tokens/{id}/sso/{org}", CALLER,          api_user_token_sso_delete},
	{METHOD_GET,    "/api/v3/users",                      CALLER,          api_user_list},
	{METHOD_GET,    "/api/v3/users/{username}",           PROFILE,         api_user_get},
	{METHOD_GET,    "/api/v3/users/{username}/orgs",      CALLER,          api_user_public_org_list},
	{METHOD_PUT,    "/api/v3/users/{username}/suspended", SITE_ADMIN,      api_user_suspend},
	{METHOD_DELETE, "/api/v3/users/{username}/suspended", SITE_ADMIN,      api_user_unsuspend},
	{METHOD_PUT,    "/api/v3/users/{username}/site_admin", SITE_ADMIN, api_user_promote},
	{METHOD_DELETE, "/api/v3/users/{username}/site_admin", SITE_ADMIN, api_user_demote},

	{METHOD_GET,    "/api/v3/organizations",              CALLER,          api_org_list},
	{METHOD_GET,    "/api/v3/organizations/{org_id}",     CALLER,          api_org_get},
	{METHOD_GET,    "/api/v3/orgs/{org}",                 CALLER,          api_org_get},
	{METHOD_PATCH,  "/api/v3/orgs/{org}",                 ORG_ADMIN,       api_org_patch},
	{METHOD_DELETE, "/api/v3/orgs/{org}",                 ORG_ADMIN,       api_org_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/members",         ORG_MEMBER,      api_member_list},
	{METHOD_GET,    "/api/v3/orgs/{org}/members/{username}", ORG_MEMBER, api_member_get},
	{METHOD_DELETE, "/api/v3/orgs/{org}/members/{username}", ORG_CHANGE, api_membership_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/outside_collaborators", ORG_ADMIN, api_outsider_list},
	{METHOD_PUT,    "/api/v3/orgs/{org}/outside_collaborators/{username}", ORG_ADMIN, api_outsider_put},
	{METHOD_DELETE, "/api/v3/orgs/{org}/outside_collaborators/{username}", ORG_ADMIN, api_outsider_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/memberships/{username}", ORG_MEMBER, api_membership_get},
	{METHOD_PUT,    "/api/v3/orgs/{org}/memberships/{username}", ORG_ADMIN, api_membership_put},
	{METHOD_DELETE, "/api/v3/orgs/{org}/memberships/{username}", ORG_ADMIN, api_membership_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/invitations",     ORG_ADMIN,       api_invitation_list},

	{METHOD_GET,    "/api/v3/orgs/{org}/credential-authorizations", ORG_ADMIN, api_org_credential_list},
	{METHOD_DELETE, "/api/v3/orgs/{org}/credential-authorizations/{credential_id}", ORG_ADMIN, api_org_credential_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/sso",             ORG_ADMIN,       api_org_sso_get},
	{METHOD_PUT,    "/api/v3/orgs/{org}/sso",             ORG_ADMIN,       api_org_sso_put},
	{METHOD_DELETE, "/api/v3/orgs/{org}/sso",             ORG_ADMIN,       api_org_sso_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/robots",          ORG_ADMIN,       api_robot_list},
	{METHOD_POST,   "/api/v3/orgs/{org}/robots",          ORG_ADMIN,       api_robot_create},
	{METHOD_GET,    "/api/v3/orgs/{org}/robots/{robot}",  ORG_ADMIN,       api_robot_get},
	{METHOD_PATCH,  "/api/v3/orgs/{org}/robots/{robot}",  ORG_ADMIN,       api_robot_patch},
	{METHOD_DELETE, "/api/v3/orgs/{org}/robots/{robot}",  ORG_ADMIN,       api_robot_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/robots/{robot}/tokens", ORG_ADMIN, api_robot_token_list},
	{METHOD_POST,   "/api/v3/orgs/{org}/robots/{robot}/tokens", ORG_ADMIN, api_robot_token_create},
	{METHOD_DELETE, "/api/v3/orgs/{org}/robots/{robot}/tokens/{id}", ORG_ADMIN, api_robot_token_delete},

	{METHOD_GET,    "/api/v3/user/repos",                 CALLER,          api_own_repo_list},
	{METHOD_POST,   "/api/v3/user/repos",                 OWN_REPO,        api_user_repo_create},
	{METHOD_GET,    "/api/v3/users/{username}/repos",     CALLER,          api_user_repo_list},
	{METHOD_GET,    "/api/v3/orgs/{org}/repos",           CALLER,          api_org_repo_list},
	{METHOD_POST,   "/api/v3/orgs/{org}/repos",           ORG_REPO,        api_org_repo_create},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}",       REPO_LOOKUP,     api_repo_get},
	{METHOD_PATCH,  "/api/v3/repos/{owner}/{repo}",       REPO_ADMIN,      api_repo_update},
	{METHOD_DELETE, "/api/v3/repos/{owner}/{repo}",       REPO_ADMIN,      api_repo_delete},
	{METHOD_POST,   "/api/v3/repos/{owner}/{repo}/transfer", REPO_ADMIN, api_repo_transfer},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/readme", README_READ, api_readme_get},
	{METHOD_PUT,    "/api/v3/repos/{owner}/{repo}/readme", REPO_WRITE, api_readme_put},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/topics", REPO_READ, api_repo_topics_get},
	{METHOD_PUT,    "/api/v3/repos/{owner}/{repo}/topics", REPO_ADMIN, api_repo_topics_put},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/invitations", REPO_ADMIN, api_invitation_list},
	{METHOD_PATCH,  "/api/v3/repos/{owner}/{repo}/invitations/{invitation_id}", REPO_ADMIN, api_invitation_none},
	{METHOD_DELETE, "/api/v3/repos/{owner}/{repo}/invitations/{invitation_id}", REPO_ADMIN, api_invitation_none},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/teams", REPO_READ,       api_repo_team_list},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/collaborators", REPO_WRITE, api_collaborator_list},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/collaborators/{username}", REPO_WRITE, api_collaborator_get},
	{METHOD_PUT,    "/api/v3/repos/{owner}/{repo}/collaborators/{username}", REPO_ADMIN, api_collaborator_put},
	{METHOD_DELETE, "/api/v3/repos/{owner}/{repo}/collaborators/{username}", REPO_READ, api_collaborator_delete},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/collaborators/{username}/permission", REPO_READ, api_collaborator_permission},
	{METHOD_DELETE, "/api/v3/orgs/{org}/package-aliases/{alias}", ORG_ADMIN, api_org_alias_delete},
	{METHOD_DELETE, "/api/v3/user/package-aliases/{alias}", CALLER, api_user_alias_delete},
	{METHOD_GET,    "/api/v3/orgs/{org}/packages",        CALLER,          api_org_package_list},
	{METHOD_GET,    "/api/v3/users/{username}/packages",  CALLER,          api_user_package_list},
	{METHOD_GET,    "/api/v3/user/packages",              CALLER,          api_own_package_list},
	{METHOD_GET,    "/api/v3/packages",                   PACKAGE_SEARCH,  api_package_search},
	{METHOD_GET,    "/api/v3/search",                     PACKAGE_SEARCH,  api_search},
	{METHOD_GET,    "/api/v3/admin/packages",             SITE_ADMIN,      api_admin_package_list},
	{METHOD_GET,    "/api/v3/repos/{owner}/{repo}/packages", REPO_READ, api_repo_package_list},
	{METHOD_GET,    "/api/v3/orgs/{org}/deleted-packages", CALLER, api_org_deleted_list},
	{METHOD_GET,    "/api/v3/users/{username}/deleted-packages", CALLER, api_user_deleted_list},
	{METHOD_GET,    "/api/v3/user/deleted-packages",      CALLER,          api_own_deleted_list},
	{METHOD_POST,   "/api/v3/orgs/{org}/deleted-packages/{package_id}/restore", CALLER, api_org_deleted_restore},
	{METHOD_POST,   "/api/v3/users/{username}/deleted-packages/{package_id}/restore", CALLER, api_user_deleted_restore},
	{METHOD_POST,   "/api/v3/user/deleted-packages/{package_id}/restore", CALLER, api_own_deleted_restore},
	{METHOD_POST,   "/api/v3/orgs/{org}/deleted-packages/{package_id}/purge", CALLER, api_org_deleted_purge},
	{METHOD_POST,   "/api/v3/users/{username}/deleted-packages/{package_id}/purge", CALLER, api_user_deleted_purge},
	{METHOD_POST,   "/api/v3/user/deleted-packages/{package_id}/purge", CALLER, api_own_deleted_purge},
	{METHOD_GET,    "/api/v3/orgs/{org}/retention",       ORG_MEMBER,      api_retention_get},
	{METHOD_PUT,    "/api/v3/orgs/{org}/retention",       ORG_ADMIN,       api_retention_put},
	{METHOD_GET,    "/api/v3/users/{username}/retention", SITE_ADMIN,      api_retention_get},
	{METHOD_PUT,    "/api/v3/users/{username}/retention", SITE_ADMIN,      api_retention_put},
	{METHOD_GET,    "/api/v3/user/retention",             OWN_PACKAGES,    api_retention_get},
	{METHOD_PUT,    "/api/v3/user/retention",             OWN_SETTINGS,    api_retention_put},
	{METHOD_POST,   "/api/v3/orgs/{org}/retention/preview", ORG_TRIAL,     api_retention_preview},
	{METHOD_POST,   "/api/v3/users/{username}/retention/preview", SITE_TRIAL, api_retention_preview},
	{METHOD_POST,   "/api/v3/user/retention/preview",     OWN_TRIAL,       api_retention_preview},
	{METHOD_GET,    "/api/v3/orgs/{org}/quota",           ORG_ADMIN,       api_org_quota_get},
	{METHOD_PUT,    "/api/v3/orgs/{org}/quota",           SITE_ADMIN,      api_org_quota_put},
	{METHOD_GET,    "/api/v3/users/{username}/quota",     SITE_ADMIN,      api_user_quota_get},
	{METHOD_PUT,    "/api/v3/users/{username}/quota",     SITE_ADMIN,      api_user_quota_put},
	{METHOD_GET,    "/api/v3/user/quota",                 OWN_PACKAGES,    api_own_quota_get},
	{METHOD_GET,    "/api/v3/orgs/{org}/storage",         ORG_ADMIN,       api_org_usage},
	{METHOD_GET,    "/api/v3/users/{username}/storage",   SITE_ADMIN,      api_user_usage},
	{METHOD_GET,    "/api/v3/user/storage",               OWN_PACKAGES,    api_own_usage},
	{METHOD_GET,    "/api/v3/orgs/{org}/docker/conflicts", CALLER, api_org_docker_conflicts},
	{METHOD_GET,    "/api/v3/users/{username}/docker/conflicts", CALLER, api_user_docker_conflicts},
	{METHOD_GET,    "/api/v3/user/docker/conflicts",      CALLER,          api_own_docker_conflicts},
	HOOKS("/api/v3/orgs/{org}/packages/{package_type}/{package_name}", SETTINGS)
	HOOKS("/api/v3/users/{username}/packages/{package_type}/{package_name}", SETTINGS)
	HOOKS("/api/v3/user/packages/{package_type}/{package_name}", SETTINGS)
	HOOKS("/api/v3/orgs/{org}", ORG_ADMIN)
	HOOKS("/api/v3/users/{username}", SITE_ADMIN)
	HOOKS("/api/v3/user", OWN_SETTINGS)
	HOOKS("/api/v3/admin", SITE_ADMIN)
	REMOTES("/api/v3/orgs/{org}", ORG_PACKAGES, ORG_REMOTES)
	REMOTES("/api/v3/users/{username}", SITE_ADMIN, SITE_ADMIN)
	REMOTES("/api/v3/user", OWN_PACKAGES, OWN_SETTINGS)
	{METHOD_GET,    "/api/v3/admin/remotes",              SITE_ADMIN,      api_remote_list},
	{METHOD_GET,    "/api/v3/admin/remotes/{remote_id}/import", SITE_ADMIN, api_import_get},
	{METHOD_PUT,    "/api/v3/admin/remotes/{remote_id}/import", SITE_ADMIN, api_import_put},
	{METHOD_POST,   "/api/v3/admin/remotes/{remote_id}/import/listing", SITE_ADMIN, api_import_list},
	{METHOD_POST,   "/api/v3/admin/remotes/{remote_id}/import/comparison", SITE_ADMIN, api_import_compare},
	TRUST("/api/v3/orgs/{org}", ORG_MEMBER, ORG_ADMIN, ORG_SEARCH, ORG_PACKAGES)
	TRUST("/api/v3/users/{username}", SITE_ADMIN, SITE_ADMIN, SITE_ADMIN, SITE_ADMIN)
	TRUST("/api/v3/user", OWN_PACKAGES, OWN_SETTINGS, OWN_PACKAGES, OWN_PACKAGES)
	{METHOD_GET,    "/api/v3/admin/inventory",            SITE_ADMIN,      api_inventory_get},
	{METHOD_GET,    "/api/v3/admin/scanners",             SITE_ADMIN,      api_scanner_list},
	{METHOD_POST,   "/api/v3/admin/scanners",             SITE_ADMIN,      api_scanner_create},
	{METHOD_DELETE, "/api/v3/admin/scanners/{id}",        SITE_ADMIN,      api_scanner_delete},
	{METHOD_POST,   "/api/v3/scanner/jobs",               SCANNER,         api_scan_job_take},
	{METHOD_POST,   "/api/v3/scanner/jobs/{job_id}/lease", SCANNER,         api_scan_job_renew},
	{METHOD_DELETE, "/api/v3/scanner/jobs/{job_id}/lease", SCANNER,         api_scan_job_release},
	{METHOD_GET,    "/api/v3/scanner/jobs/{job_id}/manifests/{digest}", SCANNER,         api_scan_job_manifest},
	{METHOD_GET,    "/api/v3/scanner/jobs/{job_id}/blobs/{digest}", SCANNER,         api_scan_job_blob},
	{METHOD_PUT,    "/api/v3/scanner/jobs/{job_id}/parts/{part}", SCANNER,         api_scan_job_part},
	{METHOD_POST,   "/api/v3/scanner/jobs/{job_id}/finish", SCANNER,         api_scan_job_finish},
	DELEGATIONS("/api/v3/orgs/{org}", ORG_PACKAGES)
	DELEGATIONS("/api/v3/users/{username}", SITE_ADMIN)
	DELEGATIONS("/api/v3/user", OWN_SETTINGS)
	DELEGATIONS("/api/v3/admin", SITE_ADMIN)
	PACKAGE("/api/v3/orgs/{org}/packages/{package_type}/{package_name}")
	PACKAGE("/api/v3/users/{username}/packages/{package_type}/{package_name}")
	PACKAGE("/api/v3/user/packages/{package_type}/{package_name}")
	{METHOD_GET,    "/api/v3/orgs/{org}/audit-log",       ORG_AUDIT,       api_org_audit_log},
	{METHOD_GET,    "/api/v3/user/audit-log",             OWN_AUDIT,       api_user_audit_log},
	{METHOD_GET,    "/api/v3/admin/audit-log",            SITE_ADMIN,      api_admin_audit_log},

	{METHOD_GET,    "/api/v3/orgs/{org}/teams",           ORG_MEMBER,      api_team_list},
	{METHOD_POST,   "/api/v3/orgs/{org}/teams",           ORG_CHANGE,      api_team_create},
	TEAM("/api/v3/orgs/{org}/teams/{team_slug}")
	TEAM("/api/v3/organizations/{org_id}/team/{team_id}")

	{METHOD_POST,   "/api/v3/repos/{owner}/{repo}/workflow-tokens", CALLER, api_workflow_token_create},
	{METHOD_POST,   "/api/v3/repos/{owner}/{repo}/codespace-tokens", CALLER, api_codespace_token_create},
	{METHOD_DELETE, "/api/v3/installation/token",         VALID,           api_installation_token_delete},
	{METHOD_POST,   "/api/v3/oidc/token",                 EXCHANGE,        api_oidc_token},
	{METHOD_POST,   "/api/v3/credentials/revoke",         VALID,           api_credentials_revoke},

	{METHOD_POST,   "/api/v3/session",                    SIGN_IN,         api_session_create},
	{METHOD_GET,    "/api/v3/session",                    SESSION,         api_session_get},
	{METHOD_DELETE, "/api/v3/session",                    CALLER,          api_session_delete},
	{METHOD_POST,   "/api/v3/session/elevation",          ELEVATION,       api_session_elevate},
	{METHOD_GET,    "/api/v3/session/identity-request",   SESSION,         api_identity_request_get},
	{METHOD_POST,   "/api/v3/session/identity-request",   CALLER,          api_identity_request_confirm},
	{METHOD_PUT,    "/api/v3/password",                   EXCHANGE,        api_password_put},
	{METHOD_POST,   "/api/v3/password/check",             EXCHANGE,        api_password_check},
	{METHOD_GET,    "/api/v3/user/sessions",              CALLER,          api_user_session_list},
	{METHOD_DELETE, "/api/v3/user/sessions",              CALLER,          api_user_sessions_delete},
	{METHOD_DELETE, "/api/v3/user/sessions/{id}",         CALLER,          api_user_session_delete},
	{METHOD_PUT,    "/api/v3/user/password",              CALLER,          api_user_password_put},
	{METHOD_POST,   "/api/v3/admin/users/{username}/password-setup", SITE_ADMIN, api_admin_password_setup},
	{METHOD_DELETE, "/api/v3/admin/users/{username}/sessions", SITE_ADMIN, api_admin_sessions_delete},

	{METHOD_GET,    "/api/v3/admin/mirrors",              SITE_ADMIN,      api_mirror_list},
	{METHOD_PUT,    "/api/v3/admin/mirrors/{host}",       SITE_ADMIN,      api_mirror_set},
	{METHOD_DELETE, "/api/v3/admin/mirrors/{host}",       SITE_ADMIN,      api_mirror_delete},

	{METHOD_GET,    "/api/v3/admin/issuers",              SITE_ADMIN,      api_issuer_list},
	{METHOD_POST,   "/api/v3/admin/issuers",              SITE_ADMIN,      api_issuer_create},
	{METHOD_GET,    "/api/v3/admin/issuers/{id}",         SITE_ADMIN,      api_issuer_get},
	{METHOD_PATCH,  "/api/v3/admin/issuers/{id}",         SITE_ADMIN,      api_issuer_patch},
	{METHOD_DELETE, "/api/v3/admin/issuers/{id}",         SITE_ADMIN,      api_issuer_delete},
	{METHOD_GET,    "/api/v3/admin/issuers/{id}/sign-in", SITE_ADMIN,      api_issuer_sign_in_get},
	{METHOD_PUT,    "/api/v3/admin/issuers/{id}/sign-in", SITE_ADMIN,      api_issuer_sign_in_put},
	{METHOD_DELETE, "/api/v3/admin/issuers/{id}/sign-in", SITE_ADMIN,      api_issuer_sign_in_delete},
	{METHOD_GET,    "/api/v3/admin/users/{username}/identities", SITE_ADMIN, api_identity_list},
	{METHOD_POST,   "/api/v3/admin/users/{username}/identities", SITE_ADMIN, api_identity_create},
	{METHOD_DELETE, "/api/v3/admin/users/{username}/identities/{id}", SITE_ADMIN, api_identity_delete},

	{METHOD_GET,    "/api/v3/admin/users",                SITE_ADMIN,      api_admin_user_list},
	{METHOD_POST,   "/api/v3/admin/users",                SITE_ADMIN,      api_admin_user_create},
	{METHOD_PATCH,  "/api/v3/admin/users/{username}",     SITE_ADMIN,      api_admin_user_rename},
	{METHOD_DELETE, "/api/v3/admin/users/{username}",     SITE_ADMIN,      api_admin_user_delete},
	{METHOD_POST,   "/api/v3/admin/organizations",        SITE_ADMIN,      api_admin_org_create},
	{METHOD_PATCH,  "/api/v3/admin/organizations/{org}",  SITE_ADMIN,      api_admin_org_rename},
	{METHOD_GET,    "/api/v3/admin/users/{username}/authorizations", SITE_ADMIN, api_admin_user_token_list},
	{METHOD_POST,   "/api/v3/admin/users/{username}/authorizations", SITE_ADMIN, api_admin_token_create},
	{METHOD_GET,    "/api/v3/admin/tokens",               SITE_ADMIN,      api_admin_token_list},
	{METHOD_GET,    "/api/v3/admin/tokens/{id}",          SITE_ADMIN,      api_admin_token_get},
	{METHOD_DELETE, "/api/v3/admin/tokens/{id}",          SITE_ADMIN,      api_admin_token_delete},

	{METHOD_GET,    "/api/v3/manage/v1/storage",          MODE_SWITCH,     api_storage_get},
	{METHOD_PATCH,  "/api/v3/manage/v1/storage",          MODE_SWITCH,     api_storage_patch},
	{METHOD_GET,    "/api/v3/manage/v1/storage/bucket",   MODE_SWITCH,     api_storage_bucket_get},
	{METHOD_GET,    "/api/v3/manage/v1/storage/nodes",    MODE_SWITCH,     api_storage_node_list},
	{METHOD_GET,    "/api/v3/manage/v1/storage/nodes/{node}", MODE_SWITCH, api_storage_node_get},
	{METHOD_PATCH,  "/api/v3/manage/v1/storage/nodes/{node}", MODE_SWITCH, api_storage_node_patch},
	{METHOD_POST,   "/api/v3/manage/v1/storage/bucket/blobs", SITE_ADMIN,  api_bucket_blob_adopt},
	{METHOD_GET,    "/api/v3/manage/v1/maintenance",      MODE_SWITCH,     api_maintenance_get},
	{METHOD_POST,   "/api/v3/manage/v1/maintenance",      MODE_SWITCH,     api_maintenance_set},
	{METHOD_GET,    "/api/v3/manage/v1/read-only",        MODE_SWITCH,     api_read_only_get},
	{METHOD_POST,   "/api/v3/manage/v1/read-only",        MODE_SWITCH,     api_read_only_set},

	/* The last one: whatever else is one word long. */
	{METHOD_GET,    "/{login}",                           PAGE,            web_owner_get},
	{0},
};

const struct route route_fallback[] = {{METHOD_GET, "/{name}/", PAGE, web_reference_get}, {0}};
/* clang-format on */
