/* The handlers of the web pages, for gateway/route_table.c. */
#pragma once

struct request;

int web_asset_get(struct request *rq); /* GET /assets/{hash}/{language}/{file} */

int web_home_get(struct request *rq);	       /* GET / */
int web_sign_in_get(struct request *rq);       /* GET /login */
int web_setup_get(struct request *rq);	       /* GET /setup */
int web_identity_link_get(struct request *rq); /* GET /login/link */
int web_help_get(struct request *rq);	       /* GET /help */
int web_search_get(struct request *rq);	       /* GET /search */
/* GET /admin, and its users, organizations, issuers, packages, hooks, remotes, audit-log */
int web_health_get(struct request *rq);
int web_users_get(struct request *rq);
int web_organizations_get(struct request *rq);
int web_issuers_get(struct request *rq);
int web_admin_packages_get(struct request *rq);
int web_admin_hooks_get(struct request *rq);
int web_admin_remotes_get(struct request *rq);
int web_admin_log_get(struct request *rq);

int web_tokens_get(struct request *rq);	     /* GET /settings/tokens */
int web_profile_get(struct request *rq);     /* GET /settings/profile */
int web_security_get(struct request *rq);    /* GET /settings/security */
int web_own_deleted_get(struct request *rq); /* GET /settings/deleted */
int web_own_storage_get(struct request *rq); /* GET /settings/storage */
int web_own_hooks_get(struct request *rq);   /* GET /settings/hooks */
int web_own_remotes_get(struct request *rq); /* GET /settings/remotes */
int web_owner_get(struct request *rq);	     /* GET /{login} */
int web_package_get(struct request *rq);     /* GET .../packages/container/package/{name} */
int web_version_get(struct request *rq);     /* GET .../packages/container/{name}/{id} */
int web_versions_get(struct request *rq);    /* GET .../packages/container/{name}/versions */
int web_settings_get(struct request *rq);    /* GET .../packages/container/{name}/settings */
int web_package_storage_get(struct request *rq); /* GET .../packages/container/{name}/storage */
int web_package_hooks_get(struct request *rq);	 /* GET .../packages/container/{name}/hooks */
/* GET .../packages/container/package/{name}/{id}, …/versions, …/settings, …/storage and
 * …/hooks: of a package called `package`, or a package {name}/{id} where a proxy has decoded
 * the slash */
int web_long_version_get(struct request *rq);
int web_long_versions_get(struct request *rq);
int web_long_settings_get(struct request *rq);
int web_long_package_storage_get(struct request *rq);
int web_long_package_hooks_get(struct request *rq);
int web_reference_get(struct request *rq); /* GET /OWNER/NAME[:TAG][@DIGEST], or unknown */
int web_github_get(struct request *rq); /* GET /{owner}/{repo}/pkgs/container/{name}[/{id}] */

int web_own_repositories_get(struct request *rq); /* GET /settings/repositories[/{repo}] */
int web_repositories_get(struct request *rq);	  /* GET /orgs/{org}/repositories[/{repo}] */

int web_people_get(struct request *rq); /* GET /orgs/{org}/people */
int web_teams_get(struct request *rq);	/* GET /orgs/{org}/teams */
int web_team_get(struct request *rq);	/* GET /orgs/{org}/teams/{team_slug} */
/* GET /organizations/{org}/settings/… */
int web_general_get(struct request *rq);   /* profile */
int web_rules_get(struct request *rq);	   /* packages */
int web_robots_get(struct request *rq);	   /* robots */
int web_storage_get(struct request *rq);   /* storage */
int web_hooks_get(struct request *rq);	   /* hooks */
int web_remotes_get(struct request *rq);   /* remotes */
int web_deleted_get(struct request *rq);   /* deleted */
int web_sso_get(struct request *rq);	   /* sso */
int web_audit_log_get(struct request *rq); /* audit-log */

/* GET …/delegations of an organization, of one's own account, and of the registry */
int web_delegations_get(struct request *rq);
int web_own_delegations_get(struct request *rq);
int web_admin_delegations_get(struct request *rq);

/* GET …/policy of an organization, of the user's own account, and of a package */
int web_policy_get(struct request *rq);
int web_own_policy_get(struct request *rq);
int web_package_policy_get(struct request *rq);
int web_long_package_policy_get(struct request *rq);

int web_inventory_get(struct request *rq); /* GET /orgs/{org}/inventory, /settings/inventory */
int web_admin_inventory_get(struct request *rq); /* GET /admin/inventory */
int web_admin_scanners_get(struct request *rq);	 /* GET /admin/scanners */
