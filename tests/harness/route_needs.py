"""What each route of the gateway needs, and what it answers when that is there: written down, not read from it.

{pattern: {method: (what it needs, status when it is done[, the answer where no package is yet])}}
"""

UPLOADS, UPLOAD = "/v2/{name}/blobs/uploads/", "/v2/{name}/blobs/uploads/{session}"
BLOB, MANIFESTS = "/v2/{name}/blobs/{digest}", "/v2/{name}/manifests/{reference}"
ROBOTS = "/api/v3/orgs/{org}/robots"
MEMBERSHIP, MODES = "/api/v3/orgs/{org}/memberships/{username}", "/api/v3/manage/v1/"
REPO = "/api/v3/repos/{owner}/{repo}"  # a private one of the organization, whose members read it
UNKNOWN_SESSION = (404, "BLOB_UPLOAD_UNKNOWN")

PACKAGE = {
    "": {"GET": ("read", 200), "DELETE": ("delete", None)},  # test_versions.py
    "/settings": {"PATCH": ("settings", 200)},
    "/restore": {"POST": ("account", 404)},
    "/purge": {"POST": ("account", 404)},
    "/access": {"GET": ("settings", 200)},
    "/access/effective": {"GET": ("settings", 200)},
    "/access/explain": {"GET": ("explain", 200)},
    "/access/inherit": {"PUT": ("settings", 422)},
    "/access/users": {"GET": ("settings", 200)},
    "/access/users/{member}": {"PUT": ("settings", 422), "DELETE": ("settings", 404)},
    "/access/roles": {"GET": ("settings", 200)},
    "/access/teams": {"GET": ("settings", 200)},
    "/access/teams/{team_slug}": {"PUT": ("settings", 422), "DELETE": ("settings", 404)},
    "/access/actions": {"GET": ("settings", 200)},
    "/access/actions/{owner}/{repo}": {"PUT": ("settings", 422), "DELETE": ("settings", 404)},
    "/access/codespaces": {"GET": ("settings", 200)},
    "/access/codespaces/{owner}/{repo}": {"PUT": ("settings", 404), "DELETE": ("settings", 404)},
    "/visibility": {"PUT": ("settings", 422)},
    "/repository": {"GET": ("read", 404), "PUT": ("settings", 422), "DELETE": ("settings", 404)},
    "/readme": {"GET": ("read", 404), "PUT": ("settings", 422)},
    "/rename": {"POST": ("settings", 422)},
    "/transfer": {"POST": ("settings", 422)},
    "/aliases": {"GET": ("settings", 200)},
    "/downloads": {"GET": ("read", 200)},
    "/pull-records": {"GET": ("settings", 200)},
    "/storage": {"GET": ("settings", 200)},
    "/retention": {"GET": ("settings", 200), "PUT": ("settings", 200)},
    "/retention/preview": {"POST": ("settings", 200)},
    "/holds": {"GET": ("settings", 200)},
    "/holds/{cluster}": {"PUT": ("read", 422), "DELETE": ("settings", 204)},
    "/quota": {"GET": ("settings", 200), "PUT": ("settings", None)},  # by owners: test_quotas.py
    "/policy": {"GET": ("settings", 200), "PUT": ("settings", 422), "DELETE": ("settings", 204)},
    "/patterns": {"GET": ("settings", 200)},
    "/policy/violations": {"GET": ("settings", 200)},
    "/policy/preview": {"POST": ("settings", 422)},
    "/inventory": {"GET": ("read", 422)},
    **{f"/versions/{{package_version_id}}/{report}": {"GET": ("read", 404)}
       for report in ("trust", "vulnerabilities", "upgrades", "components", "sbom")},
    "/versions/{package_version_id}/comparison": {"GET": ("read", 422)},
    "/versions/{package_version_id}/file-changes": {"GET": ("read", 422)},
    "/versions/{package_version_id}/scan": {"POST": ("write", 404)},
    "/versions/{package_version_id}/copy": {"POST": ("read", 422)},  # the target: test_permissions.py
    "/tags": {"GET": ("read", 200)},
    "/tags/{tag}": {"GET": ("read", 404), "PUT": ("write", 422), "DELETE": ("delete", 404)},
    "/tags/{tag}/downloads": {"GET": ("read", 404)},
    "/tags/{tag}/history": {"GET": ("read", 200)},
    "/tags/{tag}/release": {"POST": ("settings", 409)},
    "/tags/{tag}/rollback": {"POST": ("settings", 409)},
    "/versions": {"GET": ("read", 200)},
    "/versions/delete": {"POST": ("delete", 422)},
    "/versions/restore": {"POST": ("restore", 422)},
    "/versions/purge": {"POST": ("delete", 422)},
    "/versions/deletion-runs": {"GET": ("settings", 200)},
    "/versions/last-deletion": {"GET": ("read", 422)},
    "/versions/{package_version_id}": {"GET": ("read", 404), "DELETE": ("delete", 404)},
    "/versions/{package_version_id}/restore": {"POST": ("restore", 404)},
    "/versions/{package_version_id}/downloads": {"GET": ("read", 404)},
    "/versions/{package_version_id}/storage": {"GET": ("settings", 404)},
    "/versions/{package_version_id}/contents": {"GET": ("read", 404)},
    "/versions/{package_version_id}/manifest": {"GET": ("read", 404)},
    "/versions/{package_version_id}/purge": {"POST": ("delete", 404)},
    "/blobs/{digest}": {"GET": ("read", 200)},
    "/blobs/{digest}/files": {"GET": ("read", 200)},
    "/blobs/{digest}/files/{index}": {"GET": ("read", 422)},
    "/aliases/{owner}/{alias}": {"DELETE": ("settings", 404)},
}
REMOTES = {
    "/remotes": {"GET": 200, "POST": 422},
    "/remotes/test": {"POST": 422},
    "/remotes/{remote_id}": {"GET": 404, "PATCH": 404, "DELETE": 404},
    "/remotes/{remote_id}/test": {"POST": 404},
    "/remotes/{remote_id}/runs": {"POST": 404},
    "/remotes/{remote_id}/export": {"GET": 404, "POST": 404},
    "/remotes/{remote_id}/packages": {"GET": 404},
    "/remotes/{remote_id}/waiting": {"GET": 404},
}
TRUST = {
    "/policy": {"GET": 200, "PUT": 422, "DELETE": 204},
    "/signers": {"GET": 200},
    "/signers/{signer}": {"GET": 404, "PUT": 422, "DELETE": 404},
}
HOOKS = {
    "/hooks": {"GET": 200, "POST": 422},
    "/hooks/{hook_id}": {"GET": 404, "PATCH": 404, "DELETE": 404},
    "/hooks/{hook_id}/config": {"GET": 404, "PATCH": 404},
    "/hooks/{hook_id}/pings": {"POST": 404},
    "/hooks/{hook_id}/deliveries": {"GET": 404},
    "/hooks/{hook_id}/deliveries/{delivery_id}": {"GET": 404},
    "/hooks/{hook_id}/deliveries/{delivery_id}/attempts": {"POST": 404},
}
TEAM = {
    "": {"GET": ("member", 404), "PATCH": ("owner", 404), "DELETE": ("owner", 404)},
    "/teams": {"GET": ("member", 404)},
    "/members": {"GET": ("member", 404)},
    "/invitations": {"GET": ("member", 404)},
    "/memberships/{username}": {"GET": ("member", 404), "PUT": ("owner", 404), "DELETE": ("owner", 404)},
    "/repos": {"GET": ("member", 404)},
    "/packages": {"GET": ("member", 404)},
    "/repos/{owner}/{repo}": {"GET": ("repo read", 404), "PUT": ("repo admin", 404),
                              "DELETE": ("repo admin", 404)},
}
ROUTES = {
    UPLOADS: {"POST": ("push", 202, (202, None))},
    UPLOAD: {"GET": ("push", 204, UNKNOWN_SESSION), "PATCH": ("push", 202, UNKNOWN_SESSION),
             "PUT": ("push", 201, UNKNOWN_SESSION), "DELETE": ("push", 204, UNKNOWN_SESSION)},
    BLOB: {"GET": ("pull", 200), "DELETE": ("delete", 202)},
    MANIFESTS: {"GET": ("pull", 200), "PUT": ("push", 201, (404, "MANIFEST_BLOB_UNKNOWN")),
                "DELETE": ("delete", 202)},
    "/v2/{name}/tags/list": {"GET": ("pull", 200)},
    "/v2/{name}/referrers/{digest}": {"GET": ("discover", 200)},

    "/v2/": {"GET": ("account", 200)},
    "/v2/_probe": {"POST": ("valid", 403)},  # test_probe.py has the probe's credential
    "/v2/_probe/manifests/{reference}": {"GET": ("valid", 403)},
    "/v2/_probe/blobs/{digest}": {"GET": ("valid", 403)},
    "/v2/_catalog": {"GET": ("catalog", 200)},
    "/token": {"GET": ("token", 200), "POST": ("token", 200)},
    "/service/token": {"GET": ("token", 200), "POST": ("token", 200)},

    "/login/oidc/{id}": {"GET": ("nothing", 404)},  # done in test_oidc_sign_in.py
    "/login/oidc/{id}/callback": {"GET": ("nothing", 404)},
    "/orgs/{org}/sso": {"GET": ("nothing", 404)},

    "/assets/avatars/{id}": {"GET": ("nothing", 404)},  # of number 0; done in test_github_clients.py

    "/assets/{hash}/{language}/{file}": {"GET": ("nothing", 404)},  # done in tests/clients/test_web.py, as the pages
    "/": {"GET": ("page", 200)},
    "/packages": {"GET": ("page", 200)},
    "/orgs/{org}/packages": {"GET": ("page", 200)},
    "/login": {"GET": ("page", 200)},
    "/setup": {"GET": ("page", 200)},
    "/join": {"GET": ("page", 200)},
    "/admin/blocks": {"GET": ("page", 200)},
    "/admin/orphaned-packages": {"GET": ("page", 200)},
    "/admin/sign-in": {"GET": ("page", 200)},
    "/login/device": {"GET": ("page", 200)},
    "/login/device/code": {"POST": ("oauth", 400)},  # done in test_device_login.py
    "/login/oauth/access_token": {"POST": ("oauth", 400)},
    "/login/oauth/revoke": {"POST": ("oauth", 400)},
    "/login/link": {"GET": ("page", 200)},
    "/help": {"GET": ("page", 200)},
    "/docs/": {"GET": ("page", 303)},
    "/docs/{name}": {"GET": ("nothing", 404)},  # see test_served_manual.py
    "/search": {"GET": ("page", 200)},
    **{f"/admin{section}": {"GET": ("page", 200)} for section in (
        "", "/users", "/organizations", "/issuers", "/directories", "/github",
        "/groups", "/packages", "/hooks", "/remotes", "/delegations", "/access",
        "/audit-log", "/inventory", "/security", "/scanners", "/sites", "/jobs", "/settings")},
    "/settings/tokens": {"GET": ("page", 200)},
    "/settings/tokens/new": {"GET": ("page", 200)},
    "/settings/profile": {"GET": ("page", 200)},
    "/settings/security": {"GET": ("page", 200)},
    "/settings/deleted": {"GET": ("page", 200)},
    "/settings/storage": {"GET": ("page", 200)},
    "/settings/retention": {"GET": ("page", 200)},
    "/settings/repositories": {"GET": ("page", 200)},
    "/settings/repositories/{repo}": {"GET": ("page", 200)},
    "/settings/hooks": {"GET": ("page", 200)},
    "/settings/remotes": {"GET": ("page", 200)},
    "/settings/access": {"GET": ("page", 200)},
    "/settings/delegations": {"GET": ("page", 200)},
    "/security": {"GET": ("page", 200)},
    "/orgs/{org}/security": {"GET": ("page", 200)},
    "/settings/inventory": {"GET": ("page", 200)},
    "/settings/policy": {"GET": ("page", 200)},
    "/{login}": {"GET": ("page", 200)},
    "/orgs/{org}": {"GET": ("page", 200)},
    **{f"/orgs/{{org}}/{path}": {"GET": ("page", 200)} for path in (
        "people", "teams", "teams/{team_slug}", "repositories", "repositories/{repo}", "inventory")},
    **{f"/organizations/{{org}}/settings/{path}": {"GET": ("page", 200)}
       for path in ("profile", "packages", "roles", "robots", "deleted", "storage", "hooks", "remotes", "delegations",
                    "sso", "audit-log", "policy", "groups", "retention", "access")},
    **{f"/{owner}/packages/container/{path}": {"GET": ("page", 200)} for owner in ("orgs/{org}", "users/{username}")
       for path in ("package/{name}/versions", "package/{name}/settings", "package/{name}/storage",
                    "package/{name}/hooks", "package/{name}/policy", "package/{name}/{id}", "package/{name}",
                    "{name}/versions", "{name}/settings", "{name}/storage", "{name}/hooks", "{name}/policy",
                    "{name}/{id}")},
    "/{owner}/{repo}/pkgs/container/{name}": {"GET": ("page", 303)},
    "/{owner}/{repo}/pkgs/container/{name}/{id}": {"GET": ("page", 303)},

    "/api/v3/": {"GET": ("valid", 200)},
    "/api/v3/openapi.json": {"GET": ("valid", 200)},
    "/api/graphql": {"POST": ("account", 200)},
    "/api/v3/markdown/html": {"POST": ("valid", 422)},
    "/api/v3/meta": {"GET": ("valid", 200)},
    "/api/v3/rate_limit": {"GET": ("valid", 404)},  # limits are off; done in test_limits.py
    "/api/v3/user": {"GET": ("account", 200), "PATCH": ("own profile", 200)},
    "/api/v3/user/orgs": {"GET": ("own orgs", 200)},
    "/api/v3/user/teams": {"GET": ("own orgs", 200)},
    "/api/v3/user/memberships/orgs": {"GET": ("own orgs", 200)},
    "/api/v3/user/memberships/orgs/{org}": {"GET": ("own membership", 200), "PATCH": ("own membership", 422)},
    "/api/v3/user/repository_invitations": {"GET": ("account", 200)},
    "/api/v3/user/repository_invitations/{invitation_id}": {"PATCH": ("account", 404), "DELETE": ("account", 404)},
    "/api/v3/users": {"GET": ("account", 200)},
    "/api/v3/users/{username}": {"GET": ("account", 200)},
    "/api/v3/users/{username}/orgs": {"GET": ("own orgs", 200)},
    "/api/v3/users/{username}/suspended": {"PUT": ("site", 204), "DELETE": ("site", 204)},
    "/api/v3/users/{username}/auditor": {"PUT": ("site", 204), "DELETE": ("site", 204)},
    "/api/v3/users/{username}/site_admin": {"PUT": ("site", 204), "DELETE": ("site", 204)},
    "/api/v3/organizations": {"GET": ("account", 200)},
    "/api/v3/organizations/{org_id}": {"GET": ("account", 200)},
    "/api/v3/orgs/{org}/invitations": {"GET": ("owner", 200), "POST": ("owner", 403)},  # test_sign_in_policy.py
    "/api/v3/orgs/{org}/invitations/{invitation_id}": {"DELETE": ("owner", 404)},
    "/api/v3/invitation/check": {"POST": ("nothing", 422)},
    "/api/v3/invitation/sign-up": {"POST": ("nothing", 422)},
    "/api/v3/invitation/accept": {"POST": ("manager", 422)},
    "/api/v3/orgs/{org}": {"GET": ("account", 200), "PATCH": ("owner", 200),
                           "DELETE": ("owner", None)},  # done in test_people.py
    "/api/v3/orgs/{org}/members": {"GET": ("member", 200)},
    "/api/v3/orgs/{org}/members/{username}": {"GET": ("member", 204), "DELETE": ("owner", 204)},
    "/api/v3/orgs/{org}/outside_collaborators": {"GET": ("owner", 200)},
    "/api/v3/orgs/{org}/outside_collaborators/{username}": {"PUT": ("owner", None),
                                                            "DELETE": ("owner", None)},  # test_people.py
    "/api/v3/orgs/{org}/teams": {"GET": ("member", 200), "POST": ("owner", 422)},
    MEMBERSHIP: {"GET": ("member", 200), "PUT": ("owner", 200), "DELETE": ("owner", 204)},
    "/api/v3/orgs/{org}/audit-log": {"GET": ("owner", 200)},
    "/api/v3/user/audit-log": {"GET": ("own log", 200)},
    "/api/v3/admin/pull-records": {"GET": ("site", 200)},
    "/api/v3/admin/audit-log": {"GET": ("site", 200)},
    "/api/v3/admin/users": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/organizations": {"POST": ("site", 422)},
    "/api/v3/admin/users/{username}": {"PATCH": ("site", 422), "DELETE": ("site", None)},  # test_people.py
    "/api/v3/admin/organizations/{org}": {"PATCH": ("site", 422)},
    "/api/v3/admin/users/{username}/authorizations": {"GET": ("site", 200), "POST": ("site", 201)},
    "/api/v3/admin/tokens": {"GET": ("site", 200)},
    "/api/v3/admin/tokens/{id}": {"GET": ("site", 404), "DELETE": ("site", 404)},
    "/api/v3/user/tokens": {"GET": ("manager", 200), "POST": ("manager", 201)},
    "/api/v3/user/tokens/{id}": {"GET": ("manager", 404), "DELETE": ("manager", 404)},
    "/api/v3/user/identities": {"GET": ("own profile", 200)},
    "/api/v3/orgs/{org}/group-mappings": {"GET": ("owner", 200), "POST": ("owner", 422)},
    "/api/v3/orgs/{org}/group-mappings/{id}": {"DELETE": ("owner", 404)},
    "/api/v3/orgs/{org}/dormant-grants": {"GET": ("owner", 200)},
    "/api/v3/orgs/{org}/dormant-grants/{id}": {"DELETE": ("owner", 404)},
    "/api/v3/admin/group-mappings": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/group-mappings/{id}": {"DELETE": ("site", 404)},
    "/api/v3/user/sso": {"GET": ("manager", 200)},
    "/api/v3/user/tokens/{id}/sso/{org}": {"PUT": ("manager", 404), "DELETE": ("manager", 404)},
    "/api/v3/orgs/{org}/credential-authorizations": {"GET": ("owner", 200)},
    "/api/v3/orgs/{org}/credential-authorizations/{credential_id}": {"DELETE": ("owner", 404)},
    "/api/v3/orgs/{org}/sso": {"GET": ("owner", 404), "PUT": ("owner", 422), "DELETE": ("owner", 204)},
    "/api/v3/orgs/{org}/package-roles": {"GET": ("owner", 200), "POST": ("owner", 422)},
    "/api/v3/orgs/{org}/package-roles/{id}": {"DELETE": ("owner", 404)},
    ROBOTS: {"GET": ("owner", 200), "POST": ("owner", 422)},
    ROBOTS + "/{robot}": {"GET": ("owner", 404), "PATCH": ("owner", 404), "DELETE": ("owner", 404)},
    ROBOTS + "/{robot}/tokens": {"GET": ("owner", 404), "POST": ("owner", 404)},
    ROBOTS + "/{robot}/imported-secrets": {"POST": ("site", 404)},
    ROBOTS + "/{robot}/tokens/{id}": {"DELETE": ("owner", 404)},
    "/api/v3/user/repos": {"GET": ("account", 200), "POST": ("own repo", 422)},
    "/api/v3/users/{username}/repos": {"GET": ("account", 200)},
    "/api/v3/orgs/{org}/repos": {"GET": ("account", 200), "POST": ("member's repo", 422)},
    REPO: {"GET": ("repo read", 200), "PATCH": ("repo admin", 200), "DELETE": ("repo admin", 204)},
    REPO + "/transfer": {"POST": ("repo admin", 422)},
    REPO + "/readme": {"GET": ("repo read", 404), "PUT": ("repo write", 422)},
    REPO + "/teams": {"GET": ("repo read", 200)},
    REPO + "/topics": {"GET": ("repo read", 200), "PUT": ("repo admin", 422)},
    REPO + "/invitations": {"GET": ("repo admin", 200)},
    REPO + "/invitations/{invitation_id}": {"PATCH": ("repo admin", 404), "DELETE": ("repo admin", 404)},
    REPO + "/packages": {"GET": ("packages of repo", 200)},
    REPO + "/collaborators": {"GET": ("repo write", 200)},
    REPO + "/collaborators/{username}": {"GET": ("repo write", 204), "PUT": ("repo admin", 204),
                                         "DELETE": ("repo admin", 204)},
    REPO + "/collaborators/{username}/permission": {"GET": ("repo write", 200)},
    "/api/v3/orgs/{org}/package-aliases/{alias}": {"DELETE": ("owner", 404)},
    "/api/v3/user/package-aliases/{alias}": {"DELETE": ("write:packages", 404)},
    **{f"/api/v3/{owner}/packages/{{package_type}}/{{package_name}}{path}": methods for path, methods in PACKAGE.items()
       for owner in ("orgs/{org}", "users/{username}", "user")},
    **{f"/api/v3/{team}{path}": methods for path, methods in TEAM.items()
       for team in ("orgs/{org}/teams/{team_slug}", "organizations/{org_id}/team/{team_id}")},
    **{f"/api/v3/{owner}/{path}": {"GET": ("read:packages", status)}
       for owner in ("orgs/{org}", "users/{username}", "user")
       for path, status in (("packages", 422), ("docker/conflicts", 200), ("deleted-packages", 200))},
    **{f"/api/v3/{owner}/deleted-packages/{{package_id}}/{action}": {"POST": ("account", 404)}
       for owner in ("orgs/{org}", "users/{username}", "user") for action in ("restore", "purge")},
    **{f"/api/v3/{owner}{path}": {method: (need, status) for method, status in methods.items()}
       for path, methods in HOOKS.items() for owner, need in {
           "orgs/{org}": "owner", "users/{username}": "site", "user": "write:packages", "admin": "site",
           **{f"{one}/packages/{{package_type}}/{{package_name}}": "settings"
              for one in ("orgs/{org}", "users/{username}", "user")}}.items()},
    **{f"/api/v3/{owner}{path}": {method: (read if method == "GET" else write, status)
                                  for method, status in methods.items()}
       for path, methods in REMOTES.items() for owner, read, write in (
           ("orgs/{org}", "owner", "owner"), ("users/{username}", "site", "site"),
           ("user", "read:packages", "write:packages"))},
    **{f"/api/v3/{owner}{path}": {method: (read if method == "GET" else write, status)
                                  for method, status in methods.items()}
       for path, methods in TRUST.items() for owner, read, write in (
           ("orgs/{org}", "member", "owner"), ("users/{username}", "site", "site"),
           ("user", "read:packages", "write:packages"))},
    **{f"/api/v3/{owner}/{path}": {"GET": (need, status)}
       for path, status in (("policy/violations", 200), ("pull-records", 200), ("patterns", 200))
       for owner, need in (("orgs/{org}", "owner"), ("users/{username}", "site"), ("user", "read:packages"))},
    **{f"/api/v3/{owner}/inventory": {"GET": (need, 422)} for owner, need in (
        ("orgs/{org}", "member's packages"), ("users/{username}", "site"), ("user", "read:packages"),
        ("admin", "site"))},
    "/api/v3/inventory": {"GET": ("reports", 422)},
    **{f"/api/v3/{prefix}security{part}": {"GET": (need, 200)}
       for prefix, need in (("", "reports"), ("admin/", "site"))
       for part in ("", "/images", "/vulnerabilities", "/components")},
    "/api/v3/admin/scanners": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/scanners/{id}": {"DELETE": ("site", 404)},
    "/api/v3/admin/accounts": {"GET": ("site", 200)},
    "/api/v3/admin/sites": {"GET": ("site", 200)},
    "/api/v3/admin/sites/{name}": {"DELETE": ("site", 404)},
    "/api/v3/manage/v1/problems/{code}/fix": {"POST": ("site", 422)},
    "/api/v3/manage/v1/problems/{code}/dismiss": {"POST": ("site", 404)},
    "/api/v3/manage/v1/problems/{code}/undismiss": {"POST": ("site", 404)},
    **{f"/api/v3/scanner/jobs{path}": {method: ("scanner", None) for method in methods.split()}  # test_trust_jobs.py
       for path, methods in (("", "POST"), ("/{job_id}/lease", "POST DELETE"), ("/{job_id}/manifests/{digest}", "GET"),
                             ("/{job_id}/blobs/{digest}", "GET"), ("/{job_id}/parts/{part}", "PUT"),
                             ("/{job_id}/finish", "POST"))},
    "/api/v3/admin/remotes": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/remotes/test": {"POST": ("site", 422)},
    "/api/v3/admin/import/state": {"POST": ("site", 422)},
    "/api/v3/admin/import/user": {"POST": ("site", 422)},
    "/api/v3/admin/remotes/{remote_id}/import": {"GET": ("site", 404), "PUT": ("site", 404)},
    "/api/v3/admin/remotes/{remote_id}/import/listing": {"POST": ("site", 404)},
    "/api/v3/admin/remotes/{remote_id}/import/comparison": {"POST": ("site", 404)},
    **{f"/api/v3/{owner}/{path}": {method: (need, status)}
       for path, method, status in (("delegations", "GET", 200), ("delegations/revoke", "POST", 422),
                                    ("delegations/take-over", "POST", 422), ("effective-access", "GET", 200))
       for owner, need in (("orgs/{org}", "owner"), ("users/{username}", "site"), ("user", "write:packages"),
                           ("admin", "site"))},
    "/api/v3/orgs/{org}/retention": {"GET": ("member", 200), "PUT": ("owner", 200)},
    "/api/v3/users/{username}/retention": {"GET": ("site", 200), "PUT": ("site", 200)},
    "/api/v3/holds": {"GET": ("holder", 200)},
    "/api/v3/holds/{cluster}": {"PUT": ("holder", 422), "DELETE": ("holder", 404)},
    "/api/v3/user/retention": {"GET": ("read:packages", 200), "PUT": ("write:packages", 200)},
    "/api/v3/orgs/{org}/retention/runs": {"GET": ("owner", 200), "POST": ("owner", 409)},
    "/api/v3/users/{username}/retention/runs": {"GET": ("site", 200), "POST": ("site", 409)},
    "/api/v3/user/retention/runs": {"GET": ("read:packages", 200), "POST": ("own cleanup", 409)},
    "/api/v3/orgs/{org}/retention/runs/{run}/restore": {"POST": ("owner", 404)},
    "/api/v3/users/{username}/retention/runs/{run}/restore": {"POST": ("site", 404)},
    "/api/v3/user/retention/runs/{run}/restore": {"POST": ("write:packages", 404)},
    "/api/v3/orgs/{org}/retention/preview": {"POST": ("owner", 200)},
    "/api/v3/users/{username}/retention/preview": {"POST": ("site", 200)},
    "/api/v3/user/retention/preview": {"POST": ("read:packages", 200)},
    "/api/v3/orgs/{org}/quota": {"GET": ("owner", 200), "PUT": ("site", 200)},
    "/api/v3/users/{username}/quota": {"GET": ("site", 200), "PUT": ("site", 200)},
    "/api/v3/user/quota": {"GET": ("read:packages", 200)},
    "/api/v3/orgs/{org}/storage": {"GET": ("owner", 200)},
    "/api/v3/users/{username}/storage": {"GET": ("site", 200)},
    "/api/v3/user/storage": {"GET": ("read:packages", 200)},
    "/api/v3/dashboard": {"GET": ("reports", 200)},
    "/api/v3/packages": {"GET": ("search", 200)},
    "/api/v3/search": {"GET": ("search", 422)},
    "/api/v3/admin/packages": {"GET": ("site", 200)},
    "/api/v3/admin/orphaned-packages": {"GET": ("site", 200)},
    "/api/v3/admin/orphaned-packages/{package_id}/restore": {"POST": ("site", 422)},
    "/api/v3/admin/orphaned-packages/{package_id}/purge": {"POST": ("site", 404)},
    REPO + "/workflow-tokens": {"POST": ("acting", 201)},
    REPO + "/ci-identities": {"GET": ("repo admin", 200), "PUT": ("acting", 422)},
    REPO + "/codespace-tokens": {"POST": ("acting", 201)},
    # done in test_sign_in.py
    "/api/v3/session/elevation": {"POST": ("account", 403)},  # done in test_sign_in.py
    "/api/v3/session": {"GET": ("nothing", 200), "POST": ("nothing", 422), "DELETE": ("account", 403)},
    "/api/v3/admin/sign-in-policy": {"GET": ("site", 200), "PATCH": ("site", 200)},
    "/api/v3/password": {"PUT": ("nothing", 422)},
    "/api/v3/password/check": {"POST": ("nothing", 422)},
    "/api/v3/session/device-login": {"POST": ("account", 403)},
    "/api/v3/session/identity-request": {"GET": ("nothing", 404), "POST": ("account", 403)},
    "/api/v3/admin/users/{username}/sessions": {"DELETE": ("site", 204)},
    "/api/v3/user/sessions": {"GET": ("manager", 200), "DELETE": ("manager", 204)},
    "/api/v3/user/sessions/{id}": {"DELETE": ("manager", 404)},
    "/api/v3/session/two-factor-secret": {"POST": ("nothing", 422)},
    "/api/v3/user/two-factor": {"GET": ("manager", 200), "PUT": ("manager", 422), "DELETE": ("manager", 409)},
    "/api/v3/user/two-factor/recovery-codes": {"POST": ("manager", 409)},
    "/api/v3/admin/users/{username}/two-factor": {"DELETE": ("site", 409)},
    "/api/v3/user/password": {"PUT": ("manager", 422)},
    "/api/v3/admin/users/{username}/password-setup": {"POST": ("site", 201)},
    "/api/v3/installation/token": {"DELETE": ("valid", 403)},  # done in test_workflow_tokens.py
    "/api/v3/oidc/token": {"POST": ("nothing", 400)},
    "/api/v3/credentials/revoke": {"POST": ("valid", 422)},  # done in test_tokens.py
    **{f"/api/v3/{scope}/managed-objects{path}": {method: (need, status) for method, status in methods.items()}
       for scope, need in (("admin", "site"), ("orgs/{org}", "owner"))
       for path, methods in (("", {"GET": 200, "PATCH": 422}), ("/comparison", {"POST": 422}))},
    **{f"/api/v3/{owner}/policy/blocks{path}": methods for owner, read, write in (
        ("orgs/{org}", "owner", "owner"), ("users/{username}", "site", "site"), ("admin", "site", "site"),
        ("user", "read:packages", "write:packages"))
       for path, methods in (("", {"GET": (read, 200), "POST": (write, 422)}), ("/preview", {"POST": (read, 422)}),
                             ("/{digest}", {"PUT": (write, 422), "DELETE": (write, 404)}))},
    "/api/v3/orgs/{org}/patterns/preview": {"POST": ("owner", 422)},
    "/api/v3/orgs/{org}/patterns/literal": {"GET": ("owner", 200)},
    "/api/v3/orgs/{org}/policy/preview": {"POST": ("owner", 422)},
    "/api/v3/users/{username}/policy/preview": {"POST": ("site", 422)},
    "/api/v3/user/policy/preview": {"POST": ("read:packages", 422)},
    "/api/v3/dry-runs": {"POST": ("account", 422)},
    "/api/v3/admin/mirrors": {"GET": ("site", 200)},
    "/api/v3/admin/mirrors/{host}": {"PUT": ("site", 422), "DELETE": ("site", 404)},
    "/api/v3/admin/github": {"GET": ("site", 404), "PUT": ("site", 422), "DELETE": ("site", 404)},
    "/api/v3/admin/github/test": {"POST": ("site", 422)},
    "/api/v3/admin/github/registration": {"GET": ("site", 422)},
    "/api/v3/admin/directories": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/directories/{id}": {"GET": ("site", 404), "PATCH": ("site", 404), "DELETE": ("site", 404)},
    "/api/v3/admin/directories/{id}/test": {"POST": ("site", 404)},
    "/api/v3/admin/directories/{id}/sync": {"POST": ("site", 404)},
    "/api/v3/admin/issuers": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/issuers/test": {"POST": ("site", 422)},
    "/api/v3/admin/issuers/{id}": {"GET": ("site", 404), "PATCH": ("site", 404), "DELETE": ("site", 404)},
    "/api/v3/admin/issuers/{id}/sign-in": {"GET": ("site", 404), "PUT": ("site", 404), "DELETE": ("site", 404)},
    "/api/v3/admin/issuers/{id}/sign-in/settings": {"PATCH": ("site", 404)},
    "/api/v3/admin/usernames/{login}": {"DELETE": ("site", 409)},
    "/api/v3/admin/users/{username}/identities": {"GET": ("site", 200), "POST": ("site", 422)},
    "/api/v3/admin/users/{username}/identities/{id}": {"DELETE": ("site", 404)},
    MODES + "storage": {"GET": ("site", 200), "PATCH": ("site", 200)},
    MODES + "storage/bucket": {"GET": ("site", 404)},
    MODES + "problems": {"GET": ("site", 200)},
    MODES + "checks": {"GET": ("site", 200), "POST": ("site", None)},  # done in test_admin_operations.py
    MODES + "checks/{id}": {"GET": ("site", 404)},
    MODES + "syncs": {"GET": ("site", 200), "POST": ("site", None)},  # done in test_admin_operations.py
    MODES + "syncs/{id}": {"GET": ("site", 404)},
    MODES + "jobs": {"GET": ("site", 200)},
    MODES + "settings": {"GET": ("site", 200)},
    MODES + "status": {"GET": ("site", 200)},
    MODES + "storage/layout": {"GET": ("site", 200), "POST": ("site", 422)},
    MODES + "storage/reclaim": {"POST": ("site", 422)},
    MODES + "storage/nodes": {"GET": ("site", 200)},
    MODES + "storage/nodes/{node}": {"GET": ("site", 404), "PATCH": ("site", 404)},
    MODES + "storage/bucket/blobs": {"POST": ("site", 404)},  # no bucket; done in test_bucket_adoption.py
    MODES + "maintenance": {"GET": ("site", 200), "POST": ("site", None)},  # done in test_admin_api.py
    MODES + "read-only": {"GET": ("site", 200), "POST": ("site", None)},
}
for pattern, methods in ROUTES.items():
    if "GET" in methods and pattern != "/login/oidc/{id}/callback":  # which signs somebody in
        ROUTES[pattern] = {"HEAD": methods["GET"], **methods}
for pattern in [pattern for pattern in ROUTES if pattern.endswith("{team_slug}") and "{org}" not in pattern]:
    ROUTES[pattern] = {**ROUTES[pattern], "DELETE": ("settings", 422)}  # a user's package
