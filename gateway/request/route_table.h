/*
 * Every route of the gateway: ROUTE(method, pattern, access, handler[, flags]). The access X
 * stands for ACCESS_X, a struct route_access; the flags are those of enum route_flag. Rows of
 * one pattern stand together, and the first pattern that fits a path decides (route.h).
 *
 * The dispatcher's table, the handlers' prototypes and the "Requires" sentences of the OpenAPI
 * description are derived from these rows.
 */
/* clang-format off */
/* /token signs a bearer token and stores nothing; a redirect stores nothing either. */
#define ACCESS_NOTHING         {.need = NEED_NOTHING, .changes_nothing = true}
/* The credential is in the body: another issuer's, or a password. */
#define ACCESS_EXCHANGE        {.need = NEED_NOTHING}
/* The issuer sends the browser back here, and a session begins: a GET that changes something. */
#define ACCESS_OIDC_CALLBACK   {.need = NEED_NOTHING, .changes = true, .allow_in_any_mode = true}
#define ACCESS_VALID           {.need = NEED_VALID}
#define ACCESS_RATE_LIMIT      {.need = NEED_VALID, .free_when_anonymous = true, .free_when_authenticated = true}
#define ACCESS_CALLER          {.need = NEED_CALLER}
/* Public, and cheap: not counted by rate limits. */
#define ACCESS_AVATAR          {.need = NEED_NOTHING, .free_when_anonymous = true}
#define ACCESS_PAGE            ACCESS_AVATAR
/* Says who is signed in, or nobody: an ended session is no error. */
#define ACCESS_SESSION         {.need = NEED_VALID, .allow_invalid = true, .allow_in_any_mode = true}
/* Clients look these up before they turn to a package, also with a workflow's token. */
#define ACCESS_PROFILE         {.need = NEED_CALLER, .allow_repository_tokens = true}
#define ACCESS_REPO_LOOKUP     {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_READ, .allow_repository_tokens = true}
#define ACCESS_MARKDOWN        {.need = NEED_VALID, .changes_nothing = true}
/* A query in a POST body: changes nothing. */
#define ACCESS_GRAPHQL         {.need = NEED_CALLER, .changes_nothing = true}
/* Every client asks this first, without a credential, to learn where to get a token. */
#define ACCESS_PING            {.need = NEED_CALLER, .free_when_anonymous = true}
/* The handler checks the probe's own credential, and writes only if the mode allows it. */
#define ACCESS_PROBE           {.need = NEED_VALID, .changes_nothing = true}
#define ACCESS_CATALOG         {.need = NEED_CALLER, .catalog = true}
#define ACCESS_SITE_ADMIN      {.need = NEED_SITE_ADMIN}
/* In every mode, for site admins who want to end it by a browser. */
#define ACCESS_SIGN_IN         {.need = NEED_NOTHING, .allow_in_any_mode = true}
#define ACCESS_ELEVATION       {.need = NEED_CALLER, .allow_in_any_mode = true}
#define ACCESS_ADMIN_PAGE      {.need = NEED_NOTHING, .free_when_anonymous = true, .allow_in_any_mode = true}
#define ACCESS_MODE_SWITCH     {.need = NEED_SITE_ADMIN, .allow_in_any_mode = true}
/* No mode keeps anybody signed in. */
#define ACCESS_SIGN_OUT        {.need = NEED_CALLER, .allow_in_any_mode = true}
#define ACCESS_ADMIN_SIGN_OUT  {.need = NEED_SITE_ADMIN, .allow_in_any_mode = true}
#define ACCESS_DEVICE_SIGN_OUT {.need = NEED_NOTHING, .allow_in_any_mode = true}
#define ACCESS_ORG_MEMBER      {.need = NEED_ORG_MEMBER}
#define ACCESS_ORG_ADMIN       {.need = NEED_ORG_ADMIN}
/* The handler checks what this member may change. */
#define ACCESS_ORG_CHANGE      {.need = NEED_ORG_MEMBER, .scopes = SCOPE_ADMIN_ORG}
#define ACCESS_OWN_PROFILE     {.need = NEED_CALLER, .scopes = SCOPE_USER}
#define ACCESS_ORG_PACKAGES    {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_READ_PACKAGES}
#define ACCESS_ORG_SEARCH      {.need = NEED_ORG_MEMBER, .scopes = SCOPE_READ_PACKAGES}
#define ACCESS_ORG_REMOTES     {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_WRITE_PACKAGES}
#define ACCESS_ORG_AUDIT       {.need = NEED_ORG_ADMIN, .scopes = SCOPE_READ_AUDIT_LOG}
#define ACCESS_OWN_AUDIT       {.need = NEED_CALLER, .scopes = SCOPE_READ_AUDIT_LOG}
#define ACCESS_PULL            {.need = NEED_PACKAGE, .action = ACTION_PULL}
#define ACCESS_PACKAGE_READ    {.need = NEED_PACKAGE, .action = ACTION_PULL, .allow_anonymous = true}
#define ACCESS_PACKAGE_SEARCH  {.need = NEED_CALLER, .allow_anonymous = true}
#define ACCESS_BLOB            {.need = NEED_PACKAGE, .action = ACTION_PULL, .deny_head_as_missing = true}
#define ACCESS_REFERRERS       {.need = NEED_PACKAGE, .action = ACTION_PULL, .allow_missing = true}
#define ACCESS_PUSH            {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true}
#define ACCESS_TAG             {.need = NEED_PACKAGE, .action = ACTION_PUSH}
#define ACCESS_MANIFEST_PUT    {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .allow_cached_auth = true}
#define ACCESS_UPLOAD_STATUS   {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .upload_session = true}
#define ACCESS_UPLOAD_CONTINUE {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .upload_session = true, .allow_cached_auth = true}
#define ACCESS_UPLOAD_START    {.need = NEED_PACKAGE, .action = ACTION_PUSH, .creates = true, .allow_mount = true, .allow_cached_auth = true}
#define ACCESS_VERSION_RESTORE {.need = NEED_PACKAGE, .action = ACTION_RESTORE}
#define ACCESS_PACKAGE_RESTORE {.need = NEED_PACKAGE, .action = ACTION_RESTORE, .deleted_package = true}
#define ACCESS_DELETE          {.need = NEED_PACKAGE, .action = ACTION_DELETE}
#define ACCESS_PACKAGE_PURGE   {.need = NEED_PACKAGE, .action = ACTION_DELETE, .deleted_package = true}
/* Source repositories: of the caller or the organization, then by the role on the repository. */
#define ACCESS_OWN_REPO        {.need = NEED_CALLER, .scopes = SCOPE_REPO}
#define ACCESS_ORG_REPO        {.need = NEED_ORG_MEMBER, .scopes = SCOPE_REPO}
#define ACCESS_REPO_READ       {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_READ}
#define ACCESS_README_READ     {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_READ, .allow_anonymous = true}
#define ACCESS_REPO_WRITE      {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_WRITE}
#define ACCESS_REPO_ADMIN      {.need = NEED_REPOSITORY, .repository_role = REPOSITORY_ADMIN}
/* A team of the organization, and a role on the repository. */
#define ACCESS_TEAM_READ       {.need = NEED_ORG_MEMBER, .repository_role = REPOSITORY_READ}
#define ACCESS_TEAM_ADMIN      {.need = NEED_ORG_MEMBER, .repository_role = REPOSITORY_ADMIN}
#define ACCESS_SETTINGS        {.need = NEED_PACKAGE, .action = ACTION_SETTINGS}
/* Rules are tried, and nothing is changed. */
#define ACCESS_SETTINGS_TRIAL  {.need = NEED_PACKAGE, .action = ACTION_SETTINGS, .changes_nothing = true}
#define ACCESS_ORG_TRIAL       {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_READ_PACKAGES, .changes_nothing = true}
#define ACCESS_SITE_TRIAL      {.need = NEED_SITE_ADMIN, .changes_nothing = true}
/* All packages of the caller: not with a token that is limited to others. */
#define ACCESS_OWN_TRIAL       {.need = NEED_CALLER, .scopes = SCOPE_READ_PACKAGES, .changes_nothing = true}
#define ACCESS_OWN_PACKAGES    {.need = NEED_CALLER, .scopes = SCOPE_READ_PACKAGES}
#define ACCESS_OWN_SETTINGS    {.need = NEED_CALLER, .scopes = SCOPE_WRITE_PACKAGES}
/* Deleting and restoring in all packages of an owner. */
#define ACCESS_ORG_CLEANUP     {.need = NEED_ORG_ADMIN, .scopes = SCOPE_ADMIN_ORG | SCOPE_READ_PACKAGES | SCOPE_DELETE_PACKAGES}
#define ACCESS_OWN_CLEANUP     {.need = NEED_CALLER, .scopes = SCOPE_READ_PACKAGES | SCOPE_DELETE_PACKAGES}
#define ACCESS_ORG_RESTORE     ACCESS_ORG_REMOTES
#define ACCESS_SCANNER         {.need = NEED_SCANNER}
#define ACCESS_EXPLAIN         {.need = NEED_PACKAGE, .action = ACTION_PULL, .allow_site_admins = true}

/* A page of the web UI: its script in gateway/web/site, and the script's first request below /api/v3 or "". */
#ifndef ROUTE_PAGE
#define ROUTE_PAGE(pattern, access, script, preload) ROUTE(GET, pattern, access, web_page_get)
#endif

/* Routes of a package, below an organization, a user, and the caller. */
#define ROUTES_PACKAGE(P) \
	ROUTE(GET,    P,                                  PACKAGE_READ,    api_package_get, READS_CONFIG | AUDITORS) \
	ROUTE(DELETE, P,                                  DELETE,          api_package_delete, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(PATCH,  P "/settings",                      SETTINGS,        api_package_update, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(POST,   P "/restore",                       PACKAGE_RESTORE, api_package_restore) \
	ROUTE(GET,    P "/downloads",                     PACKAGE_READ,    api_package_downloads, AUDITORS) \
	ROUTE(GET,    P "/tags/{tag}/downloads",          PACKAGE_READ,    api_tag_downloads, AUDITORS) \
	ROUTE(GET,    P "/pull-records",                  SETTINGS,        api_pull_records, AUDITORS) \
	ROUTE(GET,    P "/storage",                       SETTINGS,        api_package_usage, AUDITORS) \
	ROUTE(GET,    P "/retention",                     SETTINGS,        api_retention_get, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/retention",                     SETTINGS,   api_retention_put, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(POST,   P "/retention/preview",             SETTINGS_TRIAL,  api_retention_preview, READS_CONFIG) \
	ROUTE(GET,    P "/patterns",                      SETTINGS,        api_pattern_list) \
	ROUTE(POST,   P "/policy/preview",                SETTINGS_TRIAL,  api_policy_preview, READS_CONFIG) \
	ROUTE(GET,    P "/holds",                         SETTINGS,        api_hold_list, AUDITORS) \
	ROUTE(PUT,    P "/holds/{cluster}",               PULL,            api_hold_put, UNGUARDED) \
	ROUTE(DELETE, P "/holds/{cluster}",               SETTINGS,        api_hold_delete, HAS_EFFECT) \
	ROUTE(GET,    P "/quota",                         SETTINGS,    api_package_quota_get, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/quota",                         SETTINGS,        api_package_quota_put, CHANGES_CONFIG) \
	ROUTE(POST,   P "/purge",                         PACKAGE_PURGE,   api_package_purge) \
	ROUTE(GET,    P "/versions",                      PACKAGE_READ,    api_version_list, AUDITORS) \
	ROUTE(POST,   P "/versions/delete",               DELETE,          api_version_delete_many, HAS_DRY_RUN | UNLOCKED | HAS_EFFECT) \
	ROUTE(POST,   P "/versions/restore",              VERSION_RESTORE, api_version_restore_many) \
	ROUTE(POST,   P "/versions/purge",                DELETE,          api_version_purge_many, UNLOCKED) \
	ROUTE(GET,    P "/versions/deletion-runs",        SETTINGS,        api_deletion_runs, AUDITORS) \
	ROUTE(GET,    P "/versions/last-deletion",        PACKAGE_READ,    api_reference_deletion, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}", PACKAGE_READ,    api_version_get, AUDITORS) \
	ROUTE(DELETE, P "/versions/{package_version_id}", DELETE,          api_version_delete, HAS_DRY_RUN | UNGUARDED | HAS_EFFECT) \
	ROUTE(POST,   P "/versions/{package_version_id}/restore", VERSION_RESTORE, api_version_restore) \
	ROUTE(GET,    P "/versions/{package_version_id}/downloads", PACKAGE_READ, api_version_downloads, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/storage", SETTINGS, api_version_usage, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/contents", PACKAGE_READ, api_version_contents) \
	ROUTE(GET,    P "/versions/{package_version_id}/manifest", PACKAGE_READ, api_version_manifest) \
	ROUTE(GET,    P "/blobs/{digest}",                PACKAGE_READ,    api_blob_download) \
	ROUTE(GET,    P "/blobs/{digest}/files",          PACKAGE_READ,    api_layer_files) \
	ROUTE(GET,    P "/blobs/{digest}/files/{index}",  PACKAGE_READ,    api_layer_file) \
	ROUTE(POST,   P "/versions/{package_version_id}/purge", DELETE, api_version_purge, UNGUARDED) \
	ROUTE(GET,    P "/policy",                        SETTINGS,        api_policy_get, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/policy",                        SETTINGS,      api_policy_put, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/policy",                        SETTINGS,        api_policy_delete, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/policy/violations",             SETTINGS,        api_policy_violations, AUDITORS) \
	ROUTE(GET,    P "/inventory",                     PACKAGE_READ,    api_inventory_get, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/trust", PACKAGE_READ, api_trust_get, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/vulnerabilities", PACKAGE_READ, api_trust_vulnerabilities, \
	      AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/upgrades", PACKAGE_READ, api_trust_upgrades, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/comparison", PACKAGE_READ, api_trust_comparison) \
	ROUTE(GET,    P "/versions/{package_version_id}/file-changes", PACKAGE_READ, api_version_file_changes) \
	ROUTE(GET,    P "/versions/{package_version_id}/components", PACKAGE_READ, api_trust_components, AUDITORS) \
	ROUTE(GET,    P "/versions/{package_version_id}/sbom", PACKAGE_READ, api_trust_sbom) \
	ROUTE(POST,   P "/versions/{package_version_id}/scan", TAG, api_scan_request, UNGUARDED) \
	ROUTE(POST,   P "/versions/{package_version_id}/copy", PULL, api_version_copy, UNGUARDED) \
	ROUTE(GET,    P "/tags",                          PACKAGE_READ,    api_tag_list, AUDITORS) \
	ROUTE(GET,    P "/tags/{tag}/history",            PACKAGE_READ,    api_tag_history, AUDITORS) \
	ROUTE(POST,   P "/tags/{tag}/release",            SETTINGS,        api_tag_release, HAS_DRY_RUN) \
	ROUTE(POST,   P "/tags/{tag}/rollback",           SETTINGS,        api_tag_rollback, HAS_DRY_RUN) \
	ROUTE(GET,    P "/tags/{tag}",                    PACKAGE_READ,    api_tag_get, AUDITORS) \
	ROUTE(PUT,    P "/tags/{tag}",                    TAG,             api_tag_put, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/tags/{tag}",                    DELETE,          api_tag_delete, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/access",                        SETTINGS,        api_access_get, READS_CONFIG | AUDITORS) \
	ROUTE(GET,    P "/access/explain",                EXPLAIN,         api_access_explain, AUDITORS) \
	ROUTE(GET,    P "/access/effective",              SETTINGS,        api_effective_access, AUDITORS) \
	ROUTE(PUT,    P "/access/inherit",                SETTINGS,  api_access_inherit, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/access/users",                  SETTINGS,        api_access_people, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/access/users/{member}",       SETTINGS, api_access_person_set, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/access/users/{member}",       SETTINGS, api_access_person_set, CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT) \
	ROUTE(GET,    P "/access/roles",                  SETTINGS,        api_access_roles, AUDITORS) \
	ROUTE(GET,    P "/access/teams",                  SETTINGS,        api_access_teams, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/access/teams/{team_slug}",      SETTINGS, api_access_team_set, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/access/teams/{team_slug}",      SETTINGS, api_access_team_set, CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT) \
	ROUTE(GET,    P "/access/actions",                SETTINGS,       api_access_actions, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/access/actions/{owner}/{repo}", SETTINGS,        api_access_actions_set, \
	      CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/access/actions/{owner}/{repo}", SETTINGS,        api_access_actions_set, \
	      CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT) \
	ROUTE(GET,    P "/access/codespaces",             SETTINGS,    api_access_codespaces, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/access/codespaces/{owner}/{repo}", SETTINGS, api_access_codespaces_set, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(DELETE, P "/access/codespaces/{owner}/{repo}", SETTINGS, api_access_codespaces_set, CHANGES_CONFIG | REVOKES | HAS_EFFECT) \
	ROUTE(PUT,    P "/visibility",                    SETTINGS,        api_package_visibility, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/repository",                    PACKAGE_READ, api_package_link_get, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/repository",                    SETTINGS,        api_package_link_put, HAS_EFFECT) \
	ROUTE(DELETE, P "/repository",                    SETTINGS,        api_package_link_delete, HAS_EFFECT) \
	ROUTE(GET,    P "/readme",                        PACKAGE_READ,    api_package_readme_get) \
	ROUTE(PUT,    P "/readme",                        SETTINGS,        api_package_readme_put) \
	ROUTE(POST,   P "/rename",                        SETTINGS,        api_package_rename, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(POST,   P "/transfer",                      SETTINGS,        api_package_transfer, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/aliases",                       SETTINGS,        api_package_aliases, AUDITORS) \
	ROUTE(DELETE, P "/aliases/{owner}/{alias}",       SETTINGS,        api_package_alias_delete, HAS_EFFECT)

#define ROUTES_HOOKS(P, RIGHT) \
	ROUTE(GET,    P "/hooks",                         RIGHT,           api_hooks_list, READS_CONFIG | AUDITORS) \
	ROUTE(POST,   P "/hooks",                         RIGHT,           api_hooks_post, CHANGES_CONFIG) \
	ROUTE(GET,    P "/hooks/{hook_id}",               RIGHT,           api_hook_get) \
	ROUTE(PATCH,  P "/hooks/{hook_id}",               RIGHT,           api_hook_patch, CHANGES_CONFIG) \
	ROUTE(DELETE, P "/hooks/{hook_id}",               RIGHT,        api_hook_remove, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/hooks/{hook_id}/config",        RIGHT,           api_hook_config_get) \
	ROUTE(PATCH,  P "/hooks/{hook_id}/config",        RIGHT,           api_hook_config_patch) \
	ROUTE(POST,   P "/hooks/{hook_id}/pings",         RIGHT,           api_hook_ping) \
	ROUTE(GET,    P "/hooks/{hook_id}/deliveries",    RIGHT,           api_hook_deliveries) \
	ROUTE(GET,    P "/hooks/{hook_id}/deliveries/{delivery_id}", RIGHT, api_hook_delivery) \
	ROUTE(POST,   P "/hooks/{hook_id}/deliveries/{delivery_id}/attempts", RIGHT, api_hook_attempt)

#define ROUTES_REMOTES(P, READ, WRITE) \
	ROUTE(GET,    P "/remotes",                       READ,            api_remote_list, READS_CONFIG | AUDITORS) \
	ROUTE(POST,   P "/remotes",                       WRITE,           api_remote_create, CHANGES_CONFIG) \
	ROUTE(POST,   P "/remotes/test",                  WRITE,           api_remote_test_draft) \
	ROUTE(GET,    P "/remotes/{remote_id}",           READ,            api_remote_get, AUDITORS) \
	ROUTE(PATCH,  P "/remotes/{remote_id}",           WRITE,           api_remote_patch, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(DELETE, P "/remotes/{remote_id}",           WRITE,      api_remote_delete, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(POST,   P "/remotes/{remote_id}/test",      WRITE,           api_remote_test) \
	ROUTE(POST,   P "/remotes/{remote_id}/runs",      WRITE,           api_remote_run) \
	ROUTE(POST,   P "/remotes/{remote_id}/export",    WRITE,           api_remote_export, UNGUARDED) \
	ROUTE(GET,    P "/remotes/{remote_id}/export",    READ,            api_remote_export_get) \
	ROUTE(GET,    P "/remotes/{remote_id}/waiting",   READ,            api_remote_waiting, AUDITORS) \
	ROUTE(GET,    P "/remotes/{remote_id}/packages",  READ,            api_remote_packages, AUDITORS)

#define ROUTES_TRUST(P, READ, WRITE, SEARCH, REVIEW) \
	ROUTE(GET,    P "/policy",                        READ,            api_policy_get, READS_CONFIG | AUDITORS) \
	ROUTE(PUT,    P "/policy",                        WRITE,         api_policy_put, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/policy",                        WRITE,           api_policy_delete, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/patterns",                      REVIEW,          api_pattern_list) \
	ROUTE(GET,    P "/policy/violations",             REVIEW,          api_policy_violations, AUDITORS) \
	ROUTE(GET,    P "/pull-records",                  REVIEW,          api_pull_records, AUDITORS) \
	ROUTE(GET,    P "/inventory",                     SEARCH,          api_inventory_get, AUDITORS) \
	ROUTE(GET,    P "/signers",                       READ,            api_signer_list, READS_CONFIG | AUDITORS) \
	ROUTE(GET,    P "/signers/{signer}",              READ,            api_signer_get, AUDITORS) \
	ROUTE(PUT,    P "/signers/{signer}",              WRITE,           api_signer_put, CHANGES_CONFIG | HAS_EFFECT | LARGE_BODY) \
	ROUTE(DELETE, P "/signers/{signer}",              WRITE,        api_signer_delete, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)

#define ROUTES_BLOCKS(P, READ, WRITE, WRITE_TAGS, TRIAL) \
	ROUTE(GET,    P "/policy/blocks",                 READ,            api_block_list, READS_CONFIG | AUDITORS) \
	ROUTE(POST,   P "/policy/blocks",                 WRITE_TAGS,      api_block_add, HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(POST,   P "/policy/blocks/preview",         TRIAL,           api_block_preview) \
	ROUTE(PUT,    P "/policy/blocks/{digest}",        WRITE,           api_block_put, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(DELETE, P "/policy/blocks/{digest}",        WRITE,         api_block_lift, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)

#define ROUTES_GROUP_MAPPINGS(P, RIGHT) \
	ROUTE(GET,    P "/group-mappings",                RIGHT,      api_group_mapping_list, READS_CONFIG | AUDITORS) \
	ROUTE(POST,   P "/group-mappings",                RIGHT,           api_group_mapping_set, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(DELETE, P "/group-mappings/{id}",           RIGHT, api_group_mapping_delete, CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT)

#define ROUTES_DELEGATIONS(P, RIGHT) \
	ROUTE(GET,    P "/delegations",                   RIGHT,           api_delegation_list, AUDITORS) \
	ROUTE(POST,   P "/delegations/revoke",            RIGHT,           api_delegation_revoke, HAS_DRY_RUN | REVOKES) \
	ROUTE(POST,   P "/delegations/take-over",         RIGHT,           api_delegation_take_over)

/* Names may have slashes. A package that is itself called `package` has only the long form of its subpages. */
#define ROUTES_PACKAGE_SUBPAGES(P) \
	ROUTE_PAGE(P "{name}/versions", PAGE, "versions", \
	           "{package}/versions?include=counts,trust&tagged=true&after=&per_page=30") \
	ROUTE_PAGE(P "{name}/settings", PAGE, "settings", "{package}?include=viewer,access,aliases") \
	ROUTE_PAGE(P "{name}/storage",  PAGE, "storage", "{package}/storage?include=quota,retention") \
	ROUTE_PAGE(P "{name}/hooks",    PAGE, "hooks", "{package}/hooks?per_page=100") \
	ROUTE_PAGE(P "{name}/policy",   PAGE, "policy", "{package}/policy") \
	ROUTE_PAGE(P "{name}/{id}",     PAGE, "version", \
	           "{package}/versions/{id}/contents?include=version,attached,downloads,trust")

/* A team, by its name or, as some clients remember it, by its number. */
#define ROUTES_TEAM(P) \
	ROUTE(GET,    P,                                  ORG_MEMBER,      api_team_get, AUDITORS) \
	ROUTE(PATCH,  P,                                  ORG_CHANGE,      api_team_patch, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(DELETE, P,                                  ORG_CHANGE,   api_team_delete, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT) \
	ROUTE(GET,    P "/teams",                         ORG_MEMBER,      api_team_child_list, AUDITORS) \
	ROUTE(GET,    P "/members",                       ORG_MEMBER,   api_team_member_list, READS_CONFIG | AUDITORS) \
	ROUTE(GET,    P "/invitations",                   ORG_MEMBER,      api_team_invitation_list) \
	ROUTE(GET,    P "/memberships/{username}",        ORG_MEMBER,      api_team_membership_get, AUDITORS) \
	ROUTE(PUT,    P "/memberships/{username}",        ORG_CHANGE,      api_team_membership_put, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(DELETE, P "/memberships/{username}",        ORG_CHANGE,      api_team_membership_delete, CHANGES_CONFIG | REVOKES | HAS_EFFECT) \
	ROUTE(GET,    P "/repos",                         ORG_MEMBER,      api_team_repo_list, AUDITORS) \
	ROUTE(GET,    P "/packages",                      ORG_MEMBER,      api_team_package_list, AUDITORS) \
	ROUTE(GET,    P "/repos/{owner}/{repo}",          TEAM_READ,       api_team_repo_get, AUDITORS) \
	ROUTE(PUT,    P "/repos/{owner}/{repo}",          TEAM_ADMIN,      api_team_repo_put, CHANGES_CONFIG | HAS_EFFECT) \
	ROUTE(DELETE, P "/repos/{owner}/{repo}",          TEAM_ADMIN,      api_team_repo_delete, CHANGES_CONFIG | REVOKES | HAS_EFFECT)

ROUTE(GET,    "/v2/",                               PING,            v2_base_get, PROBED)
ROUTE(POST,   "/v2/_probe",                         PROBE,           v2_probe, PROBED)
ROUTE(GET,    "/v2/_probe/manifests/{reference}",   PROBE,           v2_probe_manifest, PROBED)
ROUTE(GET,    "/v2/_probe/blobs/{digest}",          PROBE,           v2_probe_blob, PROBED)
ROUTE(GET,    "/token",                             NOTHING,         v2_token_get, PROBED)
ROUTE(POST,   "/token",                             NOTHING,         v2_token_post)
ROUTE(GET,    "/service/token",                     NOTHING,         v2_token_get)
ROUTE(POST,   "/service/token",                     NOTHING,         v2_token_post)

ROUTE(GET,    "/v2/_catalog",                       CATALOG,         v2_catalog_list)
ROUTE(POST,   "/v2/{name}/blobs/uploads/",          UPLOAD_START,    v2_upload_start)
ROUTE(GET,    "/v2/{name}/blobs/uploads/{session}", UPLOAD_STATUS,   v2_upload_status)
ROUTE(PATCH,  "/v2/{name}/blobs/uploads/{session}", UPLOAD_CONTINUE, v2_upload_patch)
ROUTE(PUT,    "/v2/{name}/blobs/uploads/{session}", UPLOAD_CONTINUE, v2_upload_put)
ROUTE(DELETE, "/v2/{name}/blobs/uploads/{session}", PUSH,            v2_upload_cancel)
ROUTE(GET,    "/v2/{name}/blobs/{digest}",          BLOB,            v2_blob_get)
ROUTE(DELETE, "/v2/{name}/blobs/{digest}",          DELETE,          v2_blob_delete)
ROUTE(GET,    "/v2/{name}/manifests/{reference}",   PULL,            v2_manifest_get)
ROUTE(PUT,    "/v2/{name}/manifests/{reference}",   MANIFEST_PUT,    v2_manifest_put)
ROUTE(DELETE, "/v2/{name}/manifests/{reference}",   DELETE,          v2_manifest_delete)
ROUTE(GET,    "/v2/{name}/tags/list",               PULL,            v2_tag_list)
ROUTE(GET,    "/v2/{name}/referrers/{digest}",      REFERRERS,       v2_referrers_list)

ROUTE(GET,    "/login/oidc/{id}",                   SIGN_IN,         login_oidc_begin)
ROUTE(GET,    "/login/oidc/{id}/callback",          OIDC_CALLBACK,   login_oidc_callback)
ROUTE(POST,   "/login/device/code",                 EXCHANGE,        login_device_code)
ROUTE(POST,   "/login/oauth/access_token",          EXCHANGE,        login_device_token)
ROUTE(POST,   "/login/oauth/revoke",                DEVICE_SIGN_OUT, login_device_revoke)
ROUTE(GET,    "/orgs/{org}/sso",                    NOTHING,         login_org_sso)

ROUTE(GET,    "/assets/avatars/{id}",               AVATAR,          avatar_get)

ROUTE(GET,    "/assets/{hash}/{language}/{file}",   ADMIN_PAGE,      web_asset_get)

ROUTE_PAGE("/",                               PAGE,       "packages", "")
ROUTE_PAGE("/packages",                       PAGE,       "packages", "packages?after=&per_page=30&include=summary&sort=updated")
ROUTE_PAGE("/login",                          ADMIN_PAGE, "login", "")
ROUTE_PAGE("/setup",                          PAGE,       "login", "")
ROUTE_PAGE("/join",                           PAGE,       "join", "")
ROUTE_PAGE("/login/device",                   PAGE,       "device", "")
ROUTE_PAGE("/login/link",                     PAGE,       "identity_link", "")
ROUTE_PAGE("/search",                         PAGE,       "search", "")
ROUTE_PAGE("/security",                       PAGE,       "security", "")
ROUTE_PAGE("/help",                           PAGE,       "help", "meta")
ROUTE(GET,    "/docs/",                             ADMIN_PAGE,      web_manual_get)
ROUTE(GET,    "/docs/{name}",                       ADMIN_PAGE,      web_manual_get)
/* These pages preload nothing, because the session may need elevation first. */
ROUTE_PAGE("/admin",                          ADMIN_PAGE, "health", "")
ROUTE_PAGE("/admin/sign-in",                  ADMIN_PAGE, "admin_sign_in", "")
ROUTE_PAGE("/admin/users",                    ADMIN_PAGE, "users", "")
ROUTE_PAGE("/admin/organizations",            ADMIN_PAGE, "organizations", "")
ROUTE_PAGE("/admin/issuers",                  ADMIN_PAGE, "issuers", "")
ROUTE_PAGE("/admin/groups",                   ADMIN_PAGE, "admin_groups", "")
ROUTE_PAGE("/admin/github",                   ADMIN_PAGE, "admin_github", "")
ROUTE_PAGE("/admin/directories",              ADMIN_PAGE, "admin_directories", "")
ROUTE_PAGE("/admin/packages",                 ADMIN_PAGE, "admin_packages", "")
ROUTE_PAGE("/admin/orphaned-packages",        ADMIN_PAGE, "admin_orphans", "")
ROUTE_PAGE("/admin/inventory",                ADMIN_PAGE, "security", "")
ROUTE_PAGE("/admin/security",                 ADMIN_PAGE, "security", "")
ROUTE_PAGE("/admin/scanners",                 ADMIN_PAGE, "admin_scanners", "")
ROUTE_PAGE("/admin/jobs",                     ADMIN_PAGE, "admin_jobs", "")
ROUTE_PAGE("/admin/settings",                 ADMIN_PAGE, "admin_settings", "")
ROUTE_PAGE("/admin/blocks",                   ADMIN_PAGE, "admin_blocks", "")
ROUTE_PAGE("/admin/sites",                    ADMIN_PAGE, "admin_sites", "")
ROUTE_PAGE("/admin/hooks",                    ADMIN_PAGE, "admin_hooks", "")
ROUTE_PAGE("/admin/remotes",                  ADMIN_PAGE, "admin_remotes", "")
ROUTE_PAGE("/admin/access",                   ADMIN_PAGE, "admin_access", "")
ROUTE_PAGE("/admin/delegations",              ADMIN_PAGE, "admin_delegations", "")
ROUTE_PAGE("/admin/audit-log",                ADMIN_PAGE, "admin_log", "")
ROUTE_PAGE("/settings/tokens",                PAGE,       "tokens", "user/tokens?per_page=100&include=sso")
ROUTE_PAGE("/settings/tokens/new",            PAGE,       "tokens", "user/tokens?per_page=100&include=sso")
ROUTE_PAGE("/settings/repositories",          PAGE,       "repositories", "")
ROUTE_PAGE("/settings/repositories/{repo}",   PAGE,       "repositories", "")
ROUTE_PAGE("/orgs/{org}",                     PAGE,       "packages", "")
ROUTE_PAGE("/orgs/{org}/packages",            PAGE,       "packages",
           "packages?after=&per_page=30&include=summary&owner={org}&sort=updated")
ROUTE_PAGE("/orgs/{org}/repositories",        PAGE,       "repositories",
           "orgs/{org}/repos?sort=full_name&per_page=50&page=1")
ROUTE_PAGE("/orgs/{org}/repositories/{repo}", PAGE,       "repositories", "")
ROUTE_PAGE("/orgs/{org}/security",            PAGE,       "security", "")
ROUTE_PAGE("/orgs/{org}/inventory",           PAGE,       "security", "")
ROUTE_PAGE("/orgs/{org}/people",              PAGE,       "people", "orgs/{org}/members?per_page=50&page=1")
ROUTE_PAGE("/orgs/{org}/teams",               PAGE,       "teams", "orgs/{org}/teams?per_page=50&page=1")
ROUTE_PAGE("/orgs/{org}/teams/{team_slug}",   PAGE,       "team",
           "orgs/{org}/teams/{team_slug}?include=viewer,members,repositories,packages,package_roles")
ROUTE_PAGE("/settings/profile",               PAGE,       "account", "user")
ROUTE_PAGE("/settings/security",              PAGE,       "account", "user/sessions?per_page=100")
ROUTE_PAGE("/settings/deleted",               PAGE,       "deleted", "user/deleted-packages?after=&per_page=30")
ROUTE_PAGE("/settings/storage",               PAGE,       "storage", "user/storage?include=packages,quota,retention")
ROUTE_PAGE("/settings/retention",             PAGE,       "storage", "user/storage?include=packages,quota,retention")
ROUTE_PAGE("/settings/inventory",             PAGE,       "security", "")
ROUTE_PAGE("/settings/policy",                PAGE,       "policy", "user/policy")
ROUTE_PAGE("/settings/hooks",                 PAGE,       "hooks", "user/hooks?per_page=100")
ROUTE_PAGE("/settings/remotes",               PAGE,       "remotes", "user/remotes?per_page=100")
ROUTE_PAGE("/settings/access",                PAGE,       "access_review", "")
ROUTE_PAGE("/settings/delegations",           PAGE,       "delegations", "user/delegations?per_page=100")
ROUTE_PAGE("/organizations/{org}/settings/profile", PAGE,       "general", "orgs/{org}")
ROUTE_PAGE("/organizations/{org}/settings/packages", PAGE,       "package_defaults", "orgs/{org}")
ROUTE_PAGE("/organizations/{org}/settings/roles", PAGE,       "package_roles",
           "orgs/{org}/package-roles?per_page=50&page=1")
ROUTE_PAGE("/organizations/{org}/settings/robots", PAGE,       "robots", "orgs/{org}/robots?per_page=50&page=1")
ROUTE_PAGE("/organizations/{org}/settings/deleted", PAGE,       "deleted",
           "orgs/{org}/deleted-packages?after=&per_page=30")
ROUTE_PAGE("/organizations/{org}/settings/storage", PAGE,       "storage",
           "orgs/{org}/storage?include=packages,quota,retention")
ROUTE_PAGE("/organizations/{org}/settings/retention", PAGE,       "storage",
           "orgs/{org}/storage?include=packages,quota,retention")
ROUTE_PAGE("/organizations/{org}/settings/policy", PAGE,       "policy", "orgs/{org}/policy")
ROUTE_PAGE("/organizations/{org}/settings/hooks", PAGE,       "hooks", "orgs/{org}/hooks?per_page=100")
ROUTE_PAGE("/organizations/{org}/settings/remotes", PAGE,       "remotes", "orgs/{org}/remotes?per_page=100")
ROUTE_PAGE("/organizations/{org}/settings/access", PAGE,       "access_review", "")
ROUTE_PAGE("/organizations/{org}/settings/delegations", PAGE,       "delegations",
           "orgs/{org}/delegations?per_page=100")
ROUTE_PAGE("/organizations/{org}/settings/groups", PAGE,       "groups",
           "orgs/{org}/group-mappings?per_page=100&page=1")
ROUTE_PAGE("/organizations/{org}/settings/sso", PAGE,       "sso", "orgs/{org}/sso?include=authorized_tokens")
ROUTE_PAGE("/organizations/{org}/settings/audit-log", PAGE,       "audit_log",
           "orgs/{org}/audit-log?after=&per_page=50")
ROUTES_PACKAGE_SUBPAGES("/orgs/{org}/packages/container/package/")
ROUTE(GET,    "/orgs/{org}/packages/container/package/{name}", PAGE, web_package_get)
ROUTES_PACKAGE_SUBPAGES("/orgs/{org}/packages/container/")
ROUTES_PACKAGE_SUBPAGES("/users/{username}/packages/container/package/")
ROUTE(GET,    "/users/{username}/packages/container/package/{name}", PAGE, web_package_get)
ROUTES_PACKAGE_SUBPAGES("/users/{username}/packages/container/")
ROUTE(GET,    "/{owner}/{repo}/pkgs/container/{name}/{id}", PAGE, web_github_get)
ROUTE(GET,    "/{owner}/{repo}/pkgs/container/{name}", PAGE,       web_github_get)

ROUTE(GET,    "/api/v3/",                           VALID,           api_base_get)
ROUTE(GET,    "/api/v3/openapi.json",               VALID,           api_openapi_get)
ROUTE(GET,    "/api/v3/meta",                       VALID,           api_meta_get)
ROUTE(GET,    "/api/v3/rate_limit",                 RATE_LIMIT,      api_rate_limit_get)
ROUTE(POST,   "/api/v3/markdown/html",              MARKDOWN,        api_markdown_post)
ROUTE(POST,   "/api/v3/dry-runs",                   CALLER,          api_dry_run_sequence, READS_CONFIG | UNGUARDED)
ROUTE(POST,   "/api/graphql",                       GRAPHQL,         api_graphql_post)
ROUTE(GET,    "/api/v3/user",                       CALLER,          api_user_self)
ROUTE(PATCH,  "/api/v3/user",                       OWN_PROFILE,     api_user_patch)
ROUTE(GET,    "/api/v3/user/orgs",                  CALLER,          api_user_org_list)
ROUTE(GET,    "/api/v3/user/memberships/orgs",      CALLER,          api_user_membership_list, READS_CONFIG)
ROUTE(GET,    "/api/v3/user/memberships/orgs/{org}", ORG_MEMBER, api_user_membership_get)
ROUTE(PATCH,  "/api/v3/user/memberships/orgs/{org}", ORG_MEMBER, api_user_membership_patch)
ROUTE(GET,    "/api/v3/user/repository_invitations", CALLER, api_invitation_list)
ROUTE(PATCH,  "/api/v3/user/repository_invitations/{invitation_id}", CALLER, api_invitation_none)
ROUTE(DELETE, "/api/v3/user/repository_invitations/{invitation_id}", CALLER, api_invitation_none)
ROUTE(GET,    "/api/v3/user/teams",                 CALLER,          api_user_team_list)
ROUTE(GET,    "/api/v3/user/tokens",                CALLER,          api_user_token_list)
ROUTE(POST,   "/api/v3/user/tokens",                CALLER,          api_user_token_create)
ROUTE(GET,    "/api/v3/user/tokens/{id}",           CALLER,          api_user_token_get)
ROUTE(DELETE, "/api/v3/user/tokens/{id}",           CALLER,          api_user_token_delete, HAS_DRY_RUN | REVOKES)
ROUTE(GET,    "/api/v3/user/identities",            OWN_PROFILE,     api_identity_list)
ROUTE(GET,    "/api/v3/user/sso",                   CALLER,          api_user_sso_list)
ROUTE(PUT,    "/api/v3/user/tokens/{id}/sso/{org}", CALLER,          api_user_token_sso_put)
ROUTE(DELETE, "/api/v3/user/tokens/{id}/sso/{org}", CALLER,          api_user_token_sso_delete)
ROUTE(GET,    "/api/v3/users",                      CALLER,          api_user_list)
ROUTE(GET,    "/api/v3/users/{username}",           PROFILE,         api_user_get)
ROUTE(GET,    "/api/v3/users/{username}/orgs",      CALLER,          api_user_public_org_list, AUDITORS)
ROUTE(PUT,    "/api/v3/users/{username}/suspended", SITE_ADMIN,      api_user_suspend, CHANGES_CONFIG | REVOKES | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/users/{username}/suspended", SITE_ADMIN,      api_user_unsuspend, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(PUT,    "/api/v3/users/{username}/site_admin", SITE_ADMIN, api_user_promote, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/users/{username}/site_admin", SITE_ADMIN, api_user_demote, CHANGES_CONFIG | REVOKES | HAS_EFFECT)
ROUTE(PUT,    "/api/v3/users/{username}/auditor",   SITE_ADMIN,      api_user_auditor_set, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/users/{username}/auditor",   SITE_ADMIN,      api_user_auditor_set, CHANGES_CONFIG | REVOKES | HAS_EFFECT)

ROUTE(GET,    "/api/v3/organizations",              CALLER,          api_org_list, READS_CONFIG)
ROUTE(GET,    "/api/v3/organizations/{org_id}",     CALLER,          api_org_get, READS_CONFIG | AUDITORS)
ROUTE(GET,    "/api/v3/orgs/{org}",                 CALLER,          api_org_get, READS_CONFIG | AUDITORS)
ROUTE(PATCH,  "/api/v3/orgs/{org}",                 ORG_ADMIN,       api_org_patch, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/orgs/{org}",                 ORG_ADMIN,       api_org_delete, HAS_DRY_RUN | HAS_EFFECT)
ROUTE(GET,    "/api/v3/orgs/{org}/members",         ORG_MEMBER,      api_member_list, READS_CONFIG | AUDITORS)
ROUTE(GET,    "/api/v3/orgs/{org}/members/{username}", ORG_MEMBER, api_member_get, AUDITORS)
ROUTE(DELETE, "/api/v3/orgs/{org}/members/{username}", ORG_CHANGE, api_membership_delete, CHANGES_CONFIG | REVOKES | HAS_EFFECT)
ROUTE(GET,    "/api/v3/orgs/{org}/outside_collaborators", ORG_ADMIN, api_outsider_list, AUDITORS)
ROUTE(PUT,    "/api/v3/orgs/{org}/outside_collaborators/{username}", ORG_ADMIN, api_outsider_put, HAS_EFFECT | REVOKES)
ROUTE(DELETE, "/api/v3/orgs/{org}/outside_collaborators/{username}", ORG_ADMIN, api_outsider_delete, HAS_EFFECT | REVOKES)
ROUTE(GET,    "/api/v3/orgs/{org}/memberships/{username}", ORG_MEMBER, api_membership_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/orgs/{org}/memberships/{username}", ORG_ADMIN, api_membership_put, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/orgs/{org}/memberships/{username}", ORG_ADMIN, api_membership_delete, CHANGES_CONFIG | REVOKES | HAS_EFFECT)
ROUTE(GET,    "/api/v3/orgs/{org}/invitations",     ORG_ADMIN,       api_org_invitation_list, AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/invitations",     ORG_ADMIN,       api_org_invitation_create)
ROUTE(DELETE, "/api/v3/orgs/{org}/invitations/{invitation_id}", ORG_ADMIN, api_org_invitation_delete, REVOKES | HAS_DRY_RUN)
ROUTE(POST,   "/api/v3/invitation/check",           EXCHANGE,        api_invitation_check)
ROUTE(POST,   "/api/v3/invitation/sign-up",         EXCHANGE,        api_invitation_sign_up)
ROUTE(POST,   "/api/v3/invitation/accept",          CALLER,          api_invitation_accept)

ROUTE(GET,    "/api/v3/orgs/{org}/credential-authorizations", ORG_ADMIN, api_org_credential_list,
      READS_CONFIG | AUDITORS)
ROUTE(DELETE, "/api/v3/orgs/{org}/credential-authorizations/{credential_id}", ORG_ADMIN, api_org_credential_delete, REVOKES)
ROUTE(GET,    "/api/v3/orgs/{org}/sso",             ORG_ADMIN,       api_org_sso_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/orgs/{org}/sso",             ORG_ADMIN,       api_org_sso_put, CHANGES_CONFIG)
ROUTE(DELETE, "/api/v3/orgs/{org}/sso",             ORG_ADMIN,       api_org_sso_delete, CHANGES_CONFIG)
ROUTE(GET,    "/api/v3/orgs/{org}/robots",          ORG_ADMIN,       api_robot_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/robots",          ORG_ADMIN,       api_robot_create, CHANGES_CONFIG)
ROUTE(GET,    "/api/v3/orgs/{org}/robots/{robot}",  ORG_ADMIN,       api_robot_get, AUDITORS)
ROUTE(PATCH,  "/api/v3/orgs/{org}/robots/{robot}",  ORG_ADMIN,       api_robot_patch, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/orgs/{org}/robots/{robot}",  ORG_ADMIN,       api_robot_delete, CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT)
ROUTE(GET,    "/api/v3/orgs/{org}/robots/{robot}/tokens", ORG_ADMIN, api_robot_token_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/robots/{robot}/tokens", ORG_ADMIN, api_robot_token_create, CHANGES_CONFIG)
ROUTE(DELETE, "/api/v3/orgs/{org}/robots/{robot}/tokens/{id}", ORG_ADMIN, api_robot_token_delete, CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT)
ROUTE(POST,   "/api/v3/orgs/{org}/robots/{robot}/imported-secrets", SITE_ADMIN, api_robot_secret_import)

ROUTE(GET,    "/api/v3/user/repos",                 CALLER,          api_own_repo_list)
ROUTE(POST,   "/api/v3/user/repos",                 OWN_REPO,        api_user_repo_create, HAS_DRY_RUN)
ROUTE(GET,    "/api/v3/users/{username}/repos",     CALLER,          api_user_repo_list, AUDITORS)
ROUTE(GET,    "/api/v3/orgs/{org}/repos",           CALLER,          api_org_repo_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/repos",           ORG_REPO,        api_org_repo_create, CHANGES_CONFIG | HAS_DRY_RUN)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}",       REPO_LOOKUP,     api_repo_get, READS_CONFIG | AUDITORS)
ROUTE(PATCH,  "/api/v3/repos/{owner}/{repo}",       REPO_ADMIN,      api_repo_update, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/repos/{owner}/{repo}",       REPO_ADMIN,      api_repo_delete, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)
ROUTE(POST,   "/api/v3/repos/{owner}/{repo}/transfer", REPO_ADMIN, api_repo_transfer, HAS_EFFECT)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/readme", README_READ, api_readme_get)
ROUTE(PUT,    "/api/v3/repos/{owner}/{repo}/readme", REPO_WRITE, api_readme_put)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/topics", REPO_READ, api_repo_topics_get)
ROUTE(PUT,    "/api/v3/repos/{owner}/{repo}/topics", REPO_ADMIN, api_repo_topics_put)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/invitations", REPO_ADMIN, api_invitation_list)
ROUTE(PATCH,  "/api/v3/repos/{owner}/{repo}/invitations/{invitation_id}", REPO_ADMIN, api_invitation_none)
ROUTE(DELETE, "/api/v3/repos/{owner}/{repo}/invitations/{invitation_id}", REPO_ADMIN, api_invitation_none)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/teams", REPO_READ,       api_repo_team_list, READS_CONFIG | AUDITORS)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/collaborators", REPO_WRITE, api_collaborator_list, READS_CONFIG | AUDITORS)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/collaborators/{username}", REPO_WRITE, api_collaborator_get, AUDITORS)
ROUTE(PUT,    "/api/v3/repos/{owner}/{repo}/collaborators/{username}", REPO_ADMIN, api_collaborator_put, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/repos/{owner}/{repo}/collaborators/{username}", REPO_READ, api_collaborator_delete,
      CHANGES_CONFIG | REVOKES | HAS_EFFECT)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/collaborators/{username}/permission", REPO_READ, api_collaborator_permission,
      AUDITORS)
ROUTE(GET,    "/api/v3/orgs/{org}/package-roles",   ORG_ADMIN,       api_package_role_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/package-roles",   ORG_ADMIN,       api_package_role_set, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/orgs/{org}/package-roles/{id}", ORG_ADMIN, api_package_role_delete, CHANGES_CONFIG | HAS_DRY_RUN | REVOKES | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/orgs/{org}/package-aliases/{alias}", ORG_ADMIN, api_org_alias_delete, HAS_EFFECT)
ROUTE(DELETE, "/api/v3/user/package-aliases/{alias}", CALLER, api_user_alias_delete, HAS_EFFECT)
ROUTE(GET,    "/api/v3/orgs/{org}/packages",        CALLER,          api_org_package_list, READS_CONFIG | AUDITORS)
ROUTE(GET,    "/api/v3/users/{username}/packages",  CALLER,          api_user_package_list, AUDITORS)
ROUTE(GET,    "/api/v3/user/packages",              CALLER,          api_own_package_list)
ROUTE(GET,    "/api/v3/dashboard",                  CALLER,          api_dashboard_get)
ROUTE(GET,    "/api/v3/packages",                   PACKAGE_SEARCH,  api_package_search, AUDITORS)
ROUTE(GET,    "/api/v3/search",                     PACKAGE_SEARCH,  api_search, AUDITORS)
ROUTE(GET,    "/api/v3/admin/packages",             SITE_ADMIN,      api_admin_package_list, AUDITORS)
ROUTE(GET,    "/api/v3/admin/orphaned-packages",    SITE_ADMIN,      api_orphan_list, AUDITORS)
ROUTE(POST,   "/api/v3/admin/orphaned-packages/{package_id}/restore", SITE_ADMIN, api_orphan_restore, HAS_DRY_RUN)
ROUTE(POST,   "/api/v3/admin/orphaned-packages/{package_id}/purge", SITE_ADMIN, api_orphan_purge, HAS_DRY_RUN)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/packages", REPO_READ, api_repo_package_list, AUDITORS)
ROUTE(GET,    "/api/v3/orgs/{org}/deleted-packages", CALLER, api_org_deleted_list)
ROUTE(GET,    "/api/v3/users/{username}/deleted-packages", CALLER, api_user_deleted_list)
ROUTE(GET,    "/api/v3/user/deleted-packages",      CALLER,          api_own_deleted_list)
ROUTE(POST,   "/api/v3/orgs/{org}/deleted-packages/{package_id}/restore", CALLER, api_org_deleted_restore)
ROUTE(POST,   "/api/v3/users/{username}/deleted-packages/{package_id}/restore", CALLER, api_user_deleted_restore)
ROUTE(POST,   "/api/v3/user/deleted-packages/{package_id}/restore", CALLER, api_own_deleted_restore)
ROUTE(POST,   "/api/v3/orgs/{org}/deleted-packages/{package_id}/purge", CALLER, api_org_deleted_purge)
ROUTE(POST,   "/api/v3/users/{username}/deleted-packages/{package_id}/purge", CALLER, api_user_deleted_purge)
ROUTE(POST,   "/api/v3/user/deleted-packages/{package_id}/purge", CALLER, api_own_deleted_purge)
ROUTE(GET,    "/api/v3/holds",                      CALLER,          api_hold_cluster_list, AUDITORS)
ROUTE(PUT,    "/api/v3/holds/{cluster}",            CALLER,          api_hold_cluster_put, UNGUARDED)
ROUTE(DELETE, "/api/v3/holds/{cluster}",            CALLER,          api_hold_cluster_retire)
ROUTE(GET,    "/api/v3/orgs/{org}/retention",       ORG_MEMBER,      api_retention_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/orgs/{org}/retention",       ORG_ADMIN,       api_retention_put, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)
ROUTE(GET,    "/api/v3/users/{username}/retention", SITE_ADMIN,      api_retention_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/users/{username}/retention", SITE_ADMIN,      api_retention_put, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)
ROUTE(GET,    "/api/v3/user/retention",             OWN_PACKAGES,    api_retention_get, READS_CONFIG)
ROUTE(PUT,    "/api/v3/user/retention",             OWN_SETTINGS,    api_retention_put, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)
ROUTE(GET,    "/api/v3/orgs/{org}/retention/runs",       ORG_ADMIN,    api_retention_run_list, AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/retention/runs",       ORG_CLEANUP,  api_retention_run_request)
ROUTE(GET,    "/api/v3/users/{username}/retention/runs", SITE_ADMIN,   api_retention_run_list, AUDITORS)
ROUTE(POST,   "/api/v3/users/{username}/retention/runs", SITE_ADMIN,   api_retention_run_request)
ROUTE(GET,    "/api/v3/user/retention/runs",             OWN_PACKAGES, api_retention_run_list)
ROUTE(POST,   "/api/v3/user/retention/runs",             OWN_CLEANUP,  api_retention_run_request)
ROUTE(POST,   "/api/v3/orgs/{org}/retention/runs/{run}/restore",       ORG_RESTORE,  api_retention_run_undo)
ROUTE(POST,   "/api/v3/users/{username}/retention/runs/{run}/restore", SITE_ADMIN,   api_retention_run_undo)
ROUTE(POST,   "/api/v3/user/retention/runs/{run}/restore",             OWN_SETTINGS, api_retention_run_undo)
ROUTE(POST,   "/api/v3/orgs/{org}/retention/preview", ORG_TRIAL,     api_retention_preview, READS_CONFIG)
ROUTE(POST,   "/api/v3/orgs/{org}/policy/preview",    ORG_TRIAL,     api_policy_preview, READS_CONFIG)
ROUTE(POST,   "/api/v3/orgs/{org}/patterns/preview",  ORG_TRIAL,     api_pattern_preview, READS_CONFIG)
ROUTE(GET,    "/api/v3/orgs/{org}/patterns/literal",  ORG_ADMIN,     api_pattern_list_literal, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/users/{username}/retention/preview", SITE_TRIAL, api_retention_preview, READS_CONFIG)
ROUTE(POST,   "/api/v3/users/{username}/policy/preview",    SITE_TRIAL, api_policy_preview, READS_CONFIG)
ROUTE(POST,   "/api/v3/user/retention/preview",     OWN_TRIAL,       api_retention_preview, READS_CONFIG)
ROUTE(POST,   "/api/v3/user/policy/preview",        OWN_TRIAL,       api_policy_preview, READS_CONFIG)
ROUTE(GET,    "/api/v3/orgs/{org}/quota",           ORG_ADMIN,       api_org_quota_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/orgs/{org}/quota",           SITE_ADMIN,      api_org_quota_put, CHANGES_CONFIG)
ROUTE(GET,    "/api/v3/users/{username}/quota",     SITE_ADMIN,      api_user_quota_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/users/{username}/quota",     SITE_ADMIN,      api_user_quota_put, CHANGES_CONFIG)
ROUTE(GET,    "/api/v3/user/quota",                 OWN_PACKAGES,    api_own_quota_get)
ROUTE(GET,    "/api/v3/orgs/{org}/storage",         ORG_ADMIN,       api_org_usage, AUDITORS)
ROUTE(GET,    "/api/v3/users/{username}/storage",   SITE_ADMIN,      api_user_usage, AUDITORS)
ROUTE(GET,    "/api/v3/user/storage",               OWN_PACKAGES,    api_own_usage)
ROUTE(GET,    "/api/v3/orgs/{org}/docker/conflicts", CALLER, api_org_docker_conflicts)
ROUTE(GET,    "/api/v3/users/{username}/docker/conflicts", CALLER, api_user_docker_conflicts)
ROUTE(GET,    "/api/v3/user/docker/conflicts",      CALLER,          api_own_docker_conflicts)
ROUTES_HOOKS("/api/v3/orgs/{org}/packages/{package_type}/{package_name}", SETTINGS)
ROUTES_HOOKS("/api/v3/users/{username}/packages/{package_type}/{package_name}", SETTINGS)
ROUTES_HOOKS("/api/v3/user/packages/{package_type}/{package_name}", SETTINGS)
ROUTES_HOOKS("/api/v3/orgs/{org}", ORG_ADMIN)
ROUTES_HOOKS("/api/v3/users/{username}", SITE_ADMIN)
ROUTES_HOOKS("/api/v3/user", OWN_SETTINGS)
ROUTES_HOOKS("/api/v3/admin", SITE_ADMIN)
ROUTES_REMOTES("/api/v3/orgs/{org}", ORG_PACKAGES, ORG_REMOTES)
ROUTES_REMOTES("/api/v3/users/{username}", SITE_ADMIN, SITE_ADMIN)
ROUTES_REMOTES("/api/v3/user", OWN_PACKAGES, OWN_SETTINGS)
ROUTE(POST,   "/api/v3/admin/import/state",         SITE_ADMIN,      api_import_state)
ROUTE(POST,   "/api/v3/admin/import/user",          SITE_ADMIN,      api_import_user)
ROUTE(GET,    "/api/v3/admin/remotes",              SITE_ADMIN,      api_remote_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/admin/remotes",              SITE_ADMIN,      api_remote_create, CHANGES_CONFIG)
ROUTE(POST,   "/api/v3/admin/remotes/test",         SITE_ADMIN,      api_remote_test_draft)
ROUTE(GET,    "/api/v3/admin/remotes/{remote_id}/import", SITE_ADMIN, api_import_get)
ROUTE(PUT,    "/api/v3/admin/remotes/{remote_id}/import", SITE_ADMIN, api_import_put)
ROUTE(POST,   "/api/v3/admin/remotes/{remote_id}/import/listing", SITE_ADMIN, api_import_list, UNGUARDED)
ROUTE(POST,   "/api/v3/admin/remotes/{remote_id}/import/comparison", SITE_ADMIN, api_import_compare, UNGUARDED)
ROUTES_TRUST("/api/v3/orgs/{org}", ORG_MEMBER, ORG_ADMIN, ORG_SEARCH, ORG_PACKAGES)
ROUTES_TRUST("/api/v3/users/{username}", SITE_ADMIN, SITE_ADMIN, SITE_ADMIN, SITE_ADMIN)
ROUTES_TRUST("/api/v3/user", OWN_PACKAGES, OWN_SETTINGS, OWN_PACKAGES, OWN_PACKAGES)
ROUTES_BLOCKS("/api/v3/orgs/{org}", ORG_ADMIN, ORG_ADMIN, ORG_REMOTES, ORG_TRIAL)
ROUTES_BLOCKS("/api/v3/users/{username}", SITE_ADMIN, SITE_ADMIN, SITE_ADMIN, SITE_TRIAL)
ROUTES_BLOCKS("/api/v3/user", OWN_PACKAGES, OWN_SETTINGS, OWN_SETTINGS, OWN_TRIAL)
ROUTES_BLOCKS("/api/v3/admin", SITE_ADMIN, SITE_ADMIN, SITE_ADMIN, SITE_TRIAL)
ROUTE(GET,    "/api/v3/inventory",                  CALLER,          api_inventory_search, AUDITORS)
ROUTE(GET,    "/api/v3/security",                   CALLER,          api_security_get, AUDITORS)
ROUTE(GET,    "/api/v3/security/images",            CALLER,          api_security_images, AUDITORS)
ROUTE(GET,    "/api/v3/security/vulnerabilities",   CALLER,          api_security_vulnerabilities, AUDITORS)
ROUTE(GET,    "/api/v3/security/components",        CALLER,          api_security_components, AUDITORS)
ROUTE(GET,    "/api/v3/admin/inventory",            SITE_ADMIN,      api_inventory_search, AUDITORS)
ROUTE(GET,    "/api/v3/admin/pull-records",         SITE_ADMIN,      api_pull_records, AUDITORS)
ROUTE(GET,    "/api/v3/admin/security",             SITE_ADMIN,      api_security_get, AUDITORS)
ROUTE(GET,    "/api/v3/admin/security/images",      SITE_ADMIN,      api_security_images, AUDITORS)
ROUTE(GET,    "/api/v3/admin/security/vulnerabilities", SITE_ADMIN,      api_security_vulnerabilities, AUDITORS)
ROUTE(GET,    "/api/v3/admin/security/components",  SITE_ADMIN,      api_security_components, AUDITORS)
ROUTE(GET,    "/api/v3/admin/scanners",             SITE_ADMIN,      api_scanner_list, AUDITORS)
ROUTE(POST,   "/api/v3/admin/scanners",             SITE_ADMIN,      api_scanner_create)
ROUTE(DELETE, "/api/v3/admin/scanners/{id}",        SITE_ADMIN,      api_scanner_delete, HAS_DRY_RUN)
ROUTE(GET,    "/api/v3/admin/sites",                SITE_ADMIN,      api_site_list, AUDITORS)
ROUTE(DELETE, "/api/v3/admin/sites/{name}",         SITE_ADMIN,      api_site_delete, HAS_DRY_RUN)
ROUTE(POST,   "/api/v3/scanner/jobs",               SCANNER,         api_scan_job_take)
ROUTE(POST,   "/api/v3/scanner/jobs/{job_id}/lease", SCANNER,         api_scan_job_renew)
ROUTE(DELETE, "/api/v3/scanner/jobs/{job_id}/lease", SCANNER,         api_scan_job_release)
ROUTE(GET,    "/api/v3/scanner/jobs/{job_id}/manifests/{digest}", SCANNER,         api_scan_job_manifest)
ROUTE(GET,    "/api/v3/scanner/jobs/{job_id}/blobs/{digest}", SCANNER,         api_scan_job_blob)
ROUTE(PUT,    "/api/v3/scanner/jobs/{job_id}/parts/{part}", SCANNER,         api_scan_job_part)
ROUTE(POST,   "/api/v3/scanner/jobs/{job_id}/finish", SCANNER,         api_scan_job_finish)
ROUTES_GROUP_MAPPINGS("/api/v3/orgs/{org}", ORG_ADMIN)
ROUTES_GROUP_MAPPINGS("/api/v3/admin", SITE_ADMIN)
ROUTE(GET,    "/api/v3/orgs/{org}/dormant-grants",  ORG_ADMIN,       api_dormant_grant_list, AUDITORS)
ROUTE(DELETE, "/api/v3/orgs/{org}/dormant-grants/{id}", ORG_ADMIN,   api_dormant_grant_delete, HAS_DRY_RUN)
ROUTES_DELEGATIONS("/api/v3/orgs/{org}", ORG_PACKAGES)
ROUTES_DELEGATIONS("/api/v3/users/{username}", SITE_ADMIN)
ROUTES_DELEGATIONS("/api/v3/user", OWN_SETTINGS)
ROUTES_DELEGATIONS("/api/v3/admin", SITE_ADMIN)

ROUTE(GET,    "/api/v3/orgs/{org}/effective-access", ORG_PACKAGES,   api_effective_access, AUDITORS)
ROUTE(GET,    "/api/v3/users/{username}/effective-access", SITE_ADMIN, api_effective_access, AUDITORS)
ROUTE(GET,    "/api/v3/user/effective-access",      OWN_SETTINGS,    api_effective_access)
ROUTE(GET,    "/api/v3/admin/effective-access",     SITE_ADMIN,      api_effective_access, AUDITORS)
ROUTES_PACKAGE("/api/v3/orgs/{org}/packages/{package_type}/{package_name}")
ROUTES_PACKAGE("/api/v3/users/{username}/packages/{package_type}/{package_name}")
ROUTES_PACKAGE("/api/v3/user/packages/{package_type}/{package_name}")
ROUTE(GET,    "/api/v3/orgs/{org}/audit-log",       ORG_AUDIT,       api_org_audit_log, AUDITORS)
ROUTE(GET,    "/api/v3/user/audit-log",             OWN_AUDIT,       api_user_audit_log)
ROUTE(GET,    "/api/v3/admin/audit-log",            SITE_ADMIN,      api_admin_audit_log, AUDITORS)

ROUTE(GET,    "/api/v3/orgs/{org}/teams",           ORG_MEMBER,      api_team_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/orgs/{org}/teams",           ORG_CHANGE,      api_team_create, CHANGES_CONFIG)
ROUTES_TEAM("/api/v3/orgs/{org}/teams/{team_slug}")
ROUTES_TEAM("/api/v3/organizations/{org_id}/team/{team_id}")

ROUTE(POST,   "/api/v3/repos/{owner}/{repo}/workflow-tokens", CALLER, api_workflow_token_create)
ROUTE(POST,   "/api/v3/repos/{owner}/{repo}/codespace-tokens", CALLER, api_codespace_token_create)
ROUTE(GET,    "/api/v3/repos/{owner}/{repo}/ci-identities", REPO_ADMIN, api_ci_identity_list, AUDITORS)
ROUTE(PUT,    "/api/v3/repos/{owner}/{repo}/ci-identities", CALLER, api_ci_identity_accept, HAS_DRY_RUN)
ROUTE(DELETE, "/api/v3/installation/token",         VALID,           api_installation_token_delete, REVOKES)
ROUTE(POST,   "/api/v3/oidc/token",                 EXCHANGE,        api_oidc_token)
ROUTE(POST,   "/api/v3/credentials/revoke",         VALID,           api_credentials_revoke, REVOKES)

ROUTE(POST,   "/api/v3/session",                    SIGN_IN,         api_session_create)
ROUTE(GET,    "/api/v3/session",                    SESSION,         api_session_get)
ROUTE(DELETE, "/api/v3/session",                    SIGN_OUT,        api_session_delete, REVOKES)
ROUTE(POST,   "/api/v3/session/elevation",          ELEVATION,       api_session_elevate)
ROUTE(POST,   "/api/v3/session/device-login",       CALLER,          api_device_login_review)
ROUTE(GET,    "/api/v3/session/identity-request",   SESSION,         api_identity_request_get)
ROUTE(POST,   "/api/v3/session/identity-request",   CALLER,          api_identity_request_confirm)
ROUTE(GET,    "/api/v3/admin/sign-in-policy",       SITE_ADMIN,      api_sign_in_policy_get, READS_CONFIG | AUDITORS)
ROUTE(PATCH,  "/api/v3/admin/sign-in-policy",       SITE_ADMIN,      api_sign_in_policy_patch, CHANGES_CONFIG | HAS_DRY_RUN)
ROUTE(PUT,    "/api/v3/password",                   EXCHANGE,        api_password_put)
ROUTE(POST,   "/api/v3/password/check",             EXCHANGE,        api_password_check)
ROUTE(GET,    "/api/v3/user/sessions",              CALLER,          api_user_session_list)
ROUTE(DELETE, "/api/v3/user/sessions",              SIGN_OUT,        api_user_sessions_delete, REVOKES)
ROUTE(DELETE, "/api/v3/user/sessions/{id}",         SIGN_OUT,        api_user_session_delete, REVOKES)
ROUTE(PUT,    "/api/v3/user/password",              CALLER,          api_user_password_put)
ROUTE(POST,   "/api/v3/session/two-factor-secret",  SIGN_IN,         api_two_factor_secret_create)
ROUTE(GET,    "/api/v3/user/two-factor",            CALLER,          api_two_factor_get)
ROUTE(PUT,    "/api/v3/user/two-factor",            CALLER,          api_two_factor_put)
ROUTE(DELETE, "/api/v3/user/two-factor",            CALLER,          api_two_factor_delete)
ROUTE(POST,   "/api/v3/user/two-factor/recovery-codes", CALLER,      api_two_factor_codes_create)
ROUTE(DELETE, "/api/v3/admin/users/{username}/two-factor", SITE_ADMIN, api_admin_two_factor_delete, HAS_DRY_RUN)
ROUTE(POST,   "/api/v3/admin/users/{username}/password-setup", SITE_ADMIN, api_admin_password_setup)
ROUTE(DELETE, "/api/v3/admin/users/{username}/sessions", ADMIN_SIGN_OUT, api_admin_sessions_delete, REVOKES)

ROUTE(GET,    "/api/v3/admin/mirrors",              SITE_ADMIN,      api_mirror_list, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/admin/mirrors/{host}",       SITE_ADMIN,      api_mirror_set, CHANGES_CONFIG)
ROUTE(DELETE, "/api/v3/admin/mirrors/{host}",       SITE_ADMIN,      api_mirror_delete, CHANGES_CONFIG | HAS_DRY_RUN)
ROUTE(GET,    "/api/v3/admin/managed-objects", SITE_ADMIN, api_managed_object_list, READS_CONFIG)
ROUTE(PATCH,  "/api/v3/admin/managed-objects", SITE_ADMIN, api_managed_object_patch, CHANGES_CONFIG)
ROUTE(POST,   "/api/v3/admin/managed-objects/comparison", SITE_TRIAL, api_managed_object_compare)
ROUTE(GET,    "/api/v3/orgs/{org}/managed-objects", ORG_ADMIN, api_managed_object_list, READS_CONFIG)
ROUTE(PATCH,  "/api/v3/orgs/{org}/managed-objects", ORG_ADMIN, api_managed_object_patch, CHANGES_CONFIG)
ROUTE(POST,   "/api/v3/orgs/{org}/managed-objects/comparison", ORG_TRIAL, api_managed_object_compare)

ROUTE(GET,    "/api/v3/admin/github",               SITE_ADMIN,      api_github_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/admin/github",               SITE_ADMIN,      api_github_put, CHANGES_CONFIG)
ROUTE(DELETE, "/api/v3/admin/github",               SITE_ADMIN,      api_github_delete, CHANGES_CONFIG | HAS_DRY_RUN)
ROUTE(POST,   "/api/v3/admin/github/test",          SITE_ADMIN,      api_github_test)
ROUTE(GET,    "/api/v3/admin/github/registration",  SITE_ADMIN,      api_github_registration, AUDITORS)
ROUTE(GET,    "/api/v3/admin/directories",          SITE_ADMIN,      api_directory_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/admin/directories",          SITE_ADMIN,      api_directory_create, CHANGES_CONFIG)
ROUTE(GET,    "/api/v3/admin/directories/{id}",     SITE_ADMIN,      api_directory_get, AUDITORS)
ROUTE(PATCH,  "/api/v3/admin/directories/{id}",     SITE_ADMIN,      api_directory_patch, CHANGES_CONFIG)
ROUTE(DELETE, "/api/v3/admin/directories/{id}",     SITE_ADMIN,      api_directory_delete, CHANGES_CONFIG | HAS_DRY_RUN)
ROUTE(POST,   "/api/v3/admin/directories/{id}/test", SITE_ADMIN,      api_directory_test)
ROUTE(POST,   "/api/v3/admin/directories/{id}/sync", SITE_ADMIN,      api_directory_sync)
ROUTE(GET,    "/api/v3/admin/issuers",              SITE_ADMIN,      api_issuer_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/admin/issuers",              SITE_ADMIN,      api_issuer_create, CHANGES_CONFIG)
ROUTE(POST,   "/api/v3/admin/issuers/test",         SITE_ADMIN,      api_issuer_test)
ROUTE(GET,    "/api/v3/admin/issuers/{id}",         SITE_ADMIN,      api_issuer_get, AUDITORS)
ROUTE(PATCH,  "/api/v3/admin/issuers/{id}",         SITE_ADMIN,      api_issuer_patch, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/admin/issuers/{id}",         SITE_ADMIN,      api_issuer_delete, CHANGES_CONFIG | HAS_DRY_RUN | HAS_EFFECT)
ROUTE(GET,    "/api/v3/admin/issuers/{id}/sign-in", SITE_ADMIN,      api_issuer_sign_in_get, READS_CONFIG | AUDITORS)
ROUTE(PUT,    "/api/v3/admin/issuers/{id}/sign-in", SITE_ADMIN,      api_issuer_sign_in_put, CHANGES_CONFIG)
ROUTE(DELETE, "/api/v3/admin/issuers/{id}/sign-in", SITE_ADMIN,      api_issuer_sign_in_delete, CHANGES_CONFIG)
ROUTE(PATCH,  "/api/v3/admin/issuers/{id}/sign-in/settings", SITE_ADMIN, api_issuer_sign_in_patch)
ROUTE(GET,    "/api/v3/admin/users/{username}/identities", SITE_ADMIN, api_identity_list, AUDITORS)
ROUTE(POST,   "/api/v3/admin/users/{username}/identities", SITE_ADMIN, api_identity_create)
ROUTE(DELETE, "/api/v3/admin/users/{username}/identities/{id}", SITE_ADMIN, api_identity_delete)

ROUTE(GET,    "/api/v3/admin/accounts",             SITE_ADMIN,      api_admin_account_list, AUDITORS)
ROUTE(DELETE, "/api/v3/admin/usernames/{login}",    SITE_ADMIN,      api_username_release, HAS_DRY_RUN)
ROUTE(GET,    "/api/v3/admin/users",                SITE_ADMIN,      api_admin_user_list, READS_CONFIG | AUDITORS)
ROUTE(POST,   "/api/v3/admin/users",                SITE_ADMIN,      api_admin_user_create, CHANGES_CONFIG)
ROUTE(PATCH,  "/api/v3/admin/users/{username}",     SITE_ADMIN,      api_admin_user_rename, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(DELETE, "/api/v3/admin/users/{username}",     SITE_ADMIN,      api_admin_user_delete, HAS_DRY_RUN | HAS_EFFECT)
ROUTE(POST,   "/api/v3/admin/organizations",        SITE_ADMIN,      api_admin_org_create, CHANGES_CONFIG)
ROUTE(PATCH,  "/api/v3/admin/organizations/{org}",  SITE_ADMIN,      api_admin_org_rename, CHANGES_CONFIG | HAS_EFFECT)
ROUTE(GET,    "/api/v3/admin/users/{username}/authorizations", SITE_ADMIN, api_admin_user_token_list, AUDITORS)
ROUTE(POST,   "/api/v3/admin/users/{username}/authorizations", SITE_ADMIN, api_admin_token_create)
ROUTE(GET,    "/api/v3/admin/tokens",               SITE_ADMIN,      api_admin_token_list, AUDITORS)
ROUTE(GET,    "/api/v3/admin/tokens/{id}",          SITE_ADMIN,      api_admin_token_get, AUDITORS)
ROUTE(DELETE, "/api/v3/admin/tokens/{id}",          SITE_ADMIN,      api_admin_token_delete, HAS_DRY_RUN | REVOKES)

ROUTE(GET,    "/api/v3/manage/v1/problems",         MODE_SWITCH,     api_problem_list, AUDITORS)
ROUTE(POST,   "/api/v3/manage/v1/problems/{code}/fix", SITE_ADMIN,   api_problem_fix, UNGUARDED)
ROUTE(POST,   "/api/v3/manage/v1/problems/{code}/dismiss", MODE_SWITCH, api_problem_dismiss, UNGUARDED)
ROUTE(POST,   "/api/v3/manage/v1/problems/{code}/undismiss", MODE_SWITCH, api_problem_undismiss, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/status",           MODE_SWITCH,     api_status_get, AUDITORS)
ROUTE(GET,    "/api/v3/manage/v1/storage",          MODE_SWITCH,     api_storage_get, AUDITORS)
ROUTE(PATCH,  "/api/v3/manage/v1/storage",          MODE_SWITCH,     api_storage_patch, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/storage/bucket",   MODE_SWITCH,     api_storage_bucket_get)
ROUTE(GET,    "/api/v3/manage/v1/storage/layout",   MODE_SWITCH,     api_storage_layout_get)
ROUTE(POST,   "/api/v3/manage/v1/storage/layout",   MODE_SWITCH,     api_storage_layout_change, UNGUARDED)
ROUTE(POST,   "/api/v3/manage/v1/storage/reclaim",  SITE_ADMIN,      api_storage_reclaim, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/storage/nodes",    MODE_SWITCH,     api_storage_node_list, AUDITORS)
ROUTE(GET,    "/api/v3/manage/v1/storage/nodes/{node}", MODE_SWITCH, api_storage_node_get)
ROUTE(PATCH,  "/api/v3/manage/v1/storage/nodes/{node}", MODE_SWITCH, api_storage_node_patch, UNGUARDED)
ROUTE(POST,   "/api/v3/manage/v1/storage/bucket/blobs", SITE_ADMIN,  api_bucket_blob_adopt, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/checks",           MODE_SWITCH,     api_operation_list)
ROUTE(POST,   "/api/v3/manage/v1/checks",           MODE_SWITCH,     api_operation_start, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/checks/{id}",      MODE_SWITCH,     api_operation_get)
ROUTE(GET,    "/api/v3/manage/v1/syncs",            MODE_SWITCH,     api_operation_list)
ROUTE(POST,   "/api/v3/manage/v1/syncs",            SITE_ADMIN,      api_operation_start, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/syncs/{id}",       MODE_SWITCH,     api_operation_get)
ROUTE(GET,    "/api/v3/manage/v1/jobs",             MODE_SWITCH,     api_job_list, AUDITORS)
ROUTE(GET,    "/api/v3/manage/v1/settings",         MODE_SWITCH,     api_settings_list, AUDITORS)
ROUTE(GET,    "/api/v3/manage/v1/maintenance",      MODE_SWITCH,     api_maintenance_get, AUDITORS)
ROUTE(POST,   "/api/v3/manage/v1/maintenance",      MODE_SWITCH,     api_maintenance_set, UNGUARDED)
ROUTE(GET,    "/api/v3/manage/v1/read-only",        MODE_SWITCH,     api_read_only_get, AUDITORS)
ROUTE(POST,   "/api/v3/manage/v1/read-only",        MODE_SWITCH,     api_read_only_set, UNGUARDED)

/* The last one: whatever else is one word long. */
ROUTE(GET,    "/{login}",                           PAGE,            web_owner_get)
/* clang-format on */
