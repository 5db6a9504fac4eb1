"""Classifies every writing route for the pair test, and derives the pairs.

A route is classified by the requests in REQUESTS that reach it or an alias of it, or by one entry of NEUTRAL. Each
request acts on the site of pair_site.py, as the least privileged actor who may make it. `{name}` is one of its values.
"""

import collections
import hashlib
import itertools
import json
import re

from .device import GRANT
from .routes import routes

Request = collections.namedtuple("Request", "targets gives actor method path body")


def takes(targets, actor, line, body=None):
    """A request that removes, renames, transfers, deletes or protects the targets."""
    method, path = line.split()
    return Request(set(targets.split()), False, actor, method, path if path[0] == "/" else f"/api/v3/{path}", body)


def gives(actor, line, body=None):
    """A request that grants, creates or pushes."""
    return both("", actor, line, body)


def both(*arguments):
    """A request that does both. One that deletes an image or a protection belongs here, so that it meets the requests
    that protect."""
    return takes(*arguments)._replace(gives=True)


ORG, CODE, USER, ISSUER = "orgs/acme", "repos/acme/code", "admin/users", "admin/issuers/{issuer}"
APP, LIB, OLD = (f"{ORG}/packages/container/{name}" for name in ("app", "lib", "old"))
TEAMS, ROBOT = f"{ORG}/teams", f"{ORG}/robots/ci"
READ, WRITE, ADMIN = ({"role": role} for role in ("read", "write", "admin"))
TOKEN = {"note": "new", "scopes": ["read:packages"]}
HOOK = {"config": {"url": "{url}/new"}}
RULE = {"mode": "pull", "active": False, "url": "{url}/new", "packages": ["lib"]}  # a gateway would run an active one
POLICY = {"mode": "enforce", "workflows": [{"repository": "acme/code"}]}
BLOCKED = "sha256:" + "b" * 64
CONFIRM = {"password": "{password}", "code": "{recovery_code}"}

REQUESTS = {
    # Images
    "upload-start": gives("writer", "POST /v2/acme/app/blobs/uploads/"),
    "upload-append": gives("writer", "PATCH /v2/acme/app/blobs/uploads/{upload}", "{layer}"),
    "upload-finish": gives("writer", "PUT /v2/acme/app/blobs/uploads/{upload}?digest={layer_digest}", "{layer}"),
    "upload-new-package": gives("writer", "POST /v2/acme/new/blobs/uploads/?digest={layer_digest}", "{layer}"),
    "blob-mount": gives("writer", "POST /v2/acme/app/blobs/uploads/?mount={lib_blob}&from=acme/lib"),
    "blob-delete": both("app", "manager", "DELETE /v2/acme/app/blobs/{loose_blob}"),
    "push": gives("writer", "PUT /v2/acme/app/manifests/3", "{image}"),
    "push-move-tag": both("app", "writer", "PUT /v2/acme/app/manifests/1", "{image}"),
    "push-immutable": both("app", "writer", "PUT /v2/acme/app/manifests/release-1", "{image}"),
    "push-first": gives("writer", "PUT /v2/acme/draft/manifests/1", "{image}"),
    "push-first-linked": gives("manager", "PUT /v2/acme/draft/manifests/1", "{labeled_image}"),
    "push-first-robot": gives("ci", "PUT /v2/acme/draft/manifests/1", "{image}"),
    "push-first-workflow": gives("workflow", "PUT /v2/acme/draft/manifests/1", "{image}"),
    "push-inherited": gives("guest", "PUT /v2/acme/lib/manifests/3", "{image}"),
    "manifest-delete": both("app", "manager", "DELETE /v2/acme/app/manifests/{digest}"),
    "tag-create": gives("writer", f"PUT {APP}/tags/3", {"digest": "{digest}"}),
    "tag-immutable": both("app", "writer", f"PUT {APP}/tags/release-1", {"digest": "{digest}"}),
    "tag-delete": both("app", "manager", f"DELETE {APP}/tags/1"),
    "version-copy": gives("writer", f"POST {APP}/versions/{{version}}/copy", {"package": "acme/new", "tag": "1"}),
    "version-delete": both("app", "manager", f"DELETE {APP}/versions/{{version}}"),
    "versions-delete": both("app", "manager", f"POST {APP}/versions/delete", {"tags": ["1"]}),
    "version-restore": gives("manager", f"POST {APP}/versions/{{deleted_version}}/restore"),
    "version-purge": takes("deleted_version", "owner", f"POST {APP}/versions/{{deleted_version}}/purge"),
    "versions-restore": gives("manager", f"POST {APP}/versions/restore", {"all": True}),
    "versions-purge": takes("deleted_version", "owner", f"POST {APP}/versions/purge", {"all": True}),
    # Packages
    "package-delete": both("app", "manager", f"DELETE {APP}"),
    "package-rename": both("app new", "manager", f"POST {APP}/rename", {"name": "new"}),
    "package-transfer": both("app", "manager", f"POST {APP}/transfer", {"new_owner": "other"}),
    "package-restore": gives("manager", f"POST {OLD}/restore"),
    "package-restore-by-id": gives("manager", f"POST {ORG}/deleted-packages/{{old}}/restore"),
    "package-purge": takes("old", "owner", f"POST {OLD}/purge"),
    "package-purge-by-id": takes("old", "owner", f"POST {ORG}/deleted-packages/{{old}}/purge"),
    "orphan-restore": both("orphan", "staff", "POST admin/orphaned-packages/{orphan}/restore", {
        "new_owner": "acme", "name": "new"}),
    "orphan-purge": takes("orphan", "staff", "POST admin/orphaned-packages/{orphan}/purge"),
    "package-publish": gives("manager", f"PUT {APP}/visibility", {"visibility": "public"}),
    "package-hide": takes("lib", "guest", f"PUT {LIB}/visibility", {"visibility": "private"}),
    "package-settings": both("app", "manager", f"PATCH {APP}/settings", {"repository": "code", "inherits": True}),
    "package-link": gives("manager", f"PUT {APP}/repository", {"repository": "acme/code"}),
    "package-unlink": both("lib", "guest", f"DELETE {LIB}/repository"),
    "package-disinherit": both("lib", "guest", f"PUT {LIB}/access/inherit", {"inherit": False}),
    "alias-delete": both("app", "manager", f"DELETE {APP}/aliases/acme/former"),
    "alias-release": both("app", "owner", f"DELETE {ORG}/package-aliases/former"),
    "grant-user": gives("manager", f"PUT {APP}/access/users/writer", ADMIN),
    "grant-self": gives("manager", f"PUT {APP}/access/users/manager", ADMIN),
    "grant-robot": gives("manager", f"PUT {APP}/access/users/acme+ci", WRITE),
    "revoke-user": takes("app", "owner", f"DELETE {APP}/access/users/manager"),
    "grant-team": gives("manager", f"PUT {APP}/access/teams/ops", WRITE),
    "revoke-team": takes("app", "manager", f"DELETE {APP}/access/teams/dev"),
    "grant-actions": gives("manager", f"PUT {APP}/access/actions/acme/code", WRITE),
    "revoke-actions": takes("tools", "manager", f"DELETE {APP}/access/actions/acme/tools"),
    "grant-codespaces": gives("manager", f"PUT {APP}/access/codespaces/acme/code"),
    "revoke-codespaces": takes("tools", "manager", f"DELETE {APP}/access/codespaces/acme/tools"),
    "role-create": gives("owner", f"POST {ORG}/package-roles", {"team": "ops", "pattern": "*", **WRITE}),
    "role-create-robot": gives("owner", f"POST {ORG}/package-roles", {"robot": "acme+ci", "pattern": "*", **WRITE}),
    "role-delete": takes("lib", "owner", f"DELETE {ORG}/package-roles/{{role}}"),
    # Protection
    "package-protect": both("app", "manager", f"PUT {APP}/retention", {"fixed_tags": ["1", "3"]}),
    "org-protect": both("app draft", "owner", f"PUT {ORG}/retention", {"fixed_tags": ["release-*", "1", "3"]}),
    "org-unprotect": both("app", "owner", f"PUT {ORG}/retention", {"fixed_tags": []}),
    "hold": both("app", "writer", f"PUT {APP}/holds/west", {"digests": ["{digest}"]}),
    "hold-release": both("east", "guest", f"DELETE {LIB}/holds/east"),
    "cluster-report": both("app east", "writer", "PUT holds/east", {
        "images": [{"name": "{host}/acme/app", "digest": "{digest}"}]}),
    "cluster-retire": both("east", "writer", "DELETE holds/east"),
    "org-policy": both("app new draft old", "owner", f"PUT {ORG}/policy", {**POLICY, "signers": ["key"]}),
    "org-policy-delete": both("app new draft old", "owner", f"DELETE {ORG}/policy"),
    "package-policy": both("app", "manager", f"PUT {APP}/policy", POLICY),
    "package-policy-delete": both("lib", "guest", f"DELETE {LIB}/policy"),
    "org-block": takes("app", "owner", f"POST {ORG}/policy/blocks", {"images": ["acme/app:1"], "reason": "bad"}),
    "org-block-digest": takes("app", "owner", f"PUT {ORG}/policy/blocks/{{digest}}", {"reason": "bad"}),
    "site-block": takes("app", "staff", "POST admin/policy/blocks", {"images": ["{digest}"], "reason": "bad"}),
    "site-block-digest": takes("app", "staff", "PUT admin/policy/blocks/{digest}", {"reason": "bad"}),
    "org-block-lift": gives("owner", f"DELETE {ORG}/policy/blocks/{BLOCKED}"),
    "site-block-lift": gives("staff", f"DELETE admin/policy/blocks/{BLOCKED}"),
    "signer-create": gives("owner", f"PUT {ORG}/signers/second", "{signer}"),
    "signer-delete": takes("key", "owner", f"DELETE {ORG}/signers/key"),
    # Repositories
    "repo-create": gives("writer", f"POST {ORG}/repos", {"name": "new"}),
    "repo-rename": both("code new", "guest", f"PATCH {CODE}", {"name": "new"}),
    "repo-delete": takes("code", "manager", f"DELETE {CODE}"),
    "repo-transfer": both("code", "owner", f"POST {CODE}/transfer", {"new_owner": "other"}),
    "collaborator-add": gives("guest", f"PUT {CODE}/collaborators/writer", {"permission": "admin"}),
    "collaborator-add-self": gives("manager", f"PUT {CODE}/collaborators/manager", {"permission": "admin"}),
    "collaborator-add-outsider": gives("guest", f"PUT {CODE}/collaborators/stranger", {"permission": "push"}),
    "collaborator-remove": takes("code", "guest", f"DELETE {CODE}/collaborators/manager"),
    "collaborator-remove-guest": takes("guest", "manager", f"DELETE {CODE}/collaborators/guest"),
    "repo-team-add": gives("manager", f"PUT {TEAMS}/ops/repos/acme/code", {"permission": "push"}),
    "repo-team-remove": takes("dev", "manager", f"DELETE {TEAMS}/dev/repos/acme/code"),
    # Organizations and teams
    "org-create": gives("staff", "POST admin/organizations", {"login": "fresh", "admin": "stranger"}),
    "org-rename": both("acme fresh", "staff", "PATCH admin/organizations/acme", {"login": "fresh"}),
    "org-delete": takes("acme", "founder", f"DELETE {ORG}?force=true"),
    "other-delete": takes("other", "founder", "DELETE orgs/other"),
    "org-restrict": takes("new draft visibility", "owner", f"PATCH {ORG}", {
        "members_can_create_packages": False, "package_visibilities": ["private"]}),
    "org-open": gives("owner", f"PATCH {ORG}", {"default_repository_permission": "write"}),
    "member-add": gives("owner", f"PUT {ORG}/memberships/stranger", {"role": "member"}),
    "member-promote": gives("owner", f"PUT {ORG}/memberships/manager", ADMIN),
    "owner-demote": takes("owner", "founder", f"PUT {ORG}/memberships/owner", {"role": "member"}),
    "owner-remove": takes("owner", "founder", f"DELETE {ORG}/memberships/owner"),
    "founder-remove": both("founder", "owner", f"DELETE {ORG}/memberships/founder"),
    "member-remove": takes("manager", "owner", f"DELETE {ORG}/members/manager"),
    "writer-remove": takes("writer", "owner", f"DELETE {ORG}/members/writer"),
    "other-member-remove": takes("other", "owner", "DELETE orgs/other/members/manager"),
    "member-to-outsider": both("manager", "owner", f"PUT {ORG}/outside_collaborators/manager"),
    "outsider-remove": takes("guest", "owner", f"DELETE {ORG}/outside_collaborators/guest"),
    "dormant-grant-delete": takes("stranger", "owner", f"DELETE {ORG}/dormant-grants/{{dormant_grant}}"),
    "invite": gives("owner", f"POST {ORG}/invitations", {"team_ids": ["{ops}"]}),
    "invitation-revoke": takes("invitation", "owner", f"DELETE {ORG}/invitations/{{invitation_id}}"),
    "invitation-accept": gives("stranger", "POST invitation/accept", {"invitation_token": "{invitation}"}),
    "invitation-sign-up": gives("nobody", "POST invitation/sign-up", {
        "invitation_token": "{invitation}", "login": "fresh", "password": "{password}"}),
    "team-create": gives("owner", f"POST {TEAMS}", {
        "name": "qa", "parent_team_slug": "dev", "maintainers": ["writer"], "repo_names": ["acme/code"]}),
    "team-move": both("ops", "owner", f"PATCH {TEAMS}/ops", {"name": "qa", "parent_team_slug": "dev"}),
    "team-delete": takes("ops", "owner", f"DELETE {TEAMS}/ops"),
    "dev-delete": takes("dev", "owner", f"DELETE {TEAMS}/dev"),
    "team-member-add": gives("manager", f"PUT {TEAMS}/ops/memberships/writer"),
    "team-member-remove": takes("dev", "owner", f"DELETE {TEAMS}/dev/memberships/writer"),
    "maintainer-remove": takes("ops", "owner", f"DELETE {TEAMS}/ops/memberships/manager"),
    "mapping-create": gives("owner", f"POST {ORG}/group-mappings", {"issuer": "{url}", "group": "x", "team": "ops"}),
    "mapping-delete": takes("issuer", "owner", f"DELETE {ORG}/group-mappings/{{mapping}}"),
    "site-mapping-create": gives("staff", "POST admin/group-mappings", {"issuer": "{url}", "group": "x"}),
    "site-mapping-delete": takes("issuer", "staff", "DELETE admin/group-mappings/{site_mapping}"),
    # Users
    "user-create": gives("staff", f"POST {USER}", {"login": "fresh"}),
    "user-import": gives("staff", "POST admin/import/user", {"name": "fresh", "create": True}),
    "user-rename": both("manager fresh", "staff", f"PATCH {USER}/manager", {
        "login": "fresh", "email": "a@example.org"}),
    "user-email": gives("manager", "PATCH user", {"email": "a@example.org"}),
    "username-release": both("stranger", "staff", "DELETE admin/usernames/previous"),
    "user-delete": takes("manager", "staff", f"DELETE {USER}/manager"),
    "writer-delete": takes("writer", "staff", f"DELETE {USER}/writer"),
    "stranger-delete": takes("stranger", "staff", f"DELETE {USER}/stranger"),
    "user-suspend": takes("manager", "staff", "PUT users/manager/suspended"),
    "owner-suspend": takes("owner", "staff", "PUT users/owner/suspended"),
    "user-unsuspend": gives("staff", "DELETE users/idle/suspended"),
    "admin-promote": gives("staff", "PUT users/manager/site_admin"),
    "admin-demote": takes("staff", "root", "DELETE users/staff/site_admin"),
    "auditor-promote": gives("staff", "PUT users/manager/auditor"),
    "auditor-demote": takes("idle", "staff", "DELETE users/idle/auditor"),
    # Robots and tokens
    "robot-create": gives("owner", f"POST {ORG}/robots", {"name": "second"}),
    "robot-restrict": both("ci", "owner", f"PATCH {ROBOT}", {"may_create_packages": False}),
    "robot-delete": takes("ci", "owner", f"DELETE {ROBOT}"),
    "robot-token": gives("owner", f"POST {ROBOT}/tokens", TOKEN),
    "robot-token-revoke": takes("ci", "owner", f"DELETE {ROBOT}/tokens/{{ci_token}}"),
    "robot-secret": gives("staff", f"POST {ROBOT}/imported-secrets", {
        "username": "robot$acme+ci", "salt": "salt", "hash": "0" * 32, **TOKEN}),
    "token-create": gives("manager", "POST user/tokens", TOKEN),
    "token-create-in-session": gives("session", "POST user/tokens", {**TOKEN, "limits": [{"namespace": "acme"}]}),
    "token-create-for-user": gives("staff", f"POST {USER}/manager/authorizations", TOKEN),
    "token-revoke": takes("manager", "session", "DELETE user/tokens/{manager_token}"),
    "token-revoke-any": takes("owner", "staff", "DELETE admin/tokens/{owner_token}"),
    "token-revoke-leaked": takes("writer", "nobody", "POST credentials/revoke", {"credentials": ["{writer_secret}"]}),
    "workflow-token": gives("guest", f"POST {CODE}/workflow-tokens", {"permissions": {"packages": "write"}}),
    "ci-identity-accept": both("code", "guest", f"PUT {CODE}/ci-identities", {
        "issuer": "{url}", "kind": "repository", "id": "2"}),
    "codespace-token": gives("guest", f"POST {CODE}/codespace-tokens", {}),
    "workflow-token-revoke": takes("workflow", "workflow", "DELETE installation/token"),
    "token-exchange": gives("nobody", "POST oidc/token", {
        "grant_type": "urn:ietf:params:oauth:grant-type:token-exchange", "subject_token": "{job_token}",
        "subject_token_type": "urn:ietf:params:oauth:token-type:jwt"}),
    "delegation-revoke": takes("workflow", "owner", f"POST {ORG}/delegations/revoke", {"ids": ["token-{workflow}"]}),
    "delegation-take-over": gives("owner", f"POST {ORG}/delegations/take-over", {"ids": ["token-{workflow}"]}),
    "site-delegation-revoke": takes("site_hook", "staff", "POST admin/delegations/revoke", {
        "ids": ["webhook-{site_hook}"]}),
    "site-delegation-take-over": gives("staff", "POST admin/delegations/take-over", {"ids": ["webhook-{site_hook}"]}),
    # Sign-in
    "sign-in": gives("nobody", "POST session", {"login": "manager", "password": "{password}"}),
    "sign-in-two-factor": gives("nobody", "POST session", {"login": "writer", **CONFIRM}),
    "sign-in-oidc": gives("browser", "GET /login/oidc/{issuer}/callback"),
    "sign-out": takes("session", "session", "DELETE session"),
    "session-end": takes("session", "manager", "DELETE user/sessions/{session}"),
    "sessions-end": takes("session browser password", "manager", "DELETE user/sessions"),
    "sessions-end-for-user": takes("session browser password", "staff", f"DELETE {USER}/manager/sessions"),
    "elevate": gives("staff_session", "POST session/elevation", {"password": "{password}"}),
    "password-change": both("session password", "session", "PUT user/password", {
        "old_password": "{password}", "password": "new {password}"}),
    "password-link": both("setup_token", "staff", f"POST {USER}/manager/password-setup"),
    "password-set": both("session password", "nobody", "PUT password", {
        "setup_token": "{setup_token}", "password": "other {password}"}),
    "two-factor-enable": both("session password", "session", "PUT user/two-factor", {
        "password": "{password}", "new_secret": "{new_secret}", "new_code": "{new_code}"}),
    "two-factor-disable": both("recovery_code", "writer_session", "DELETE user/two-factor", CONFIRM),
    "two-factor-reset": both("recovery_code", "staff", f"DELETE {USER}/writer/two-factor"),
    "recovery-codes": both("recovery_code", "writer_session", "POST user/two-factor/recovery-codes", CONFIRM),
    "device-approve": gives("session", "POST session/device-login", {
        "user_code": "{user_code}", "decision": "approve"}),
    "device-token": gives("nobody", "POST /login/oauth/access_token", {
        "grant_type": GRANT, "device_code": "{device_code}"}),
    "device-token-revoke": takes("manager", "nobody", "POST /login/oauth/revoke", {"token": "{manager_secret}"}),
    "sign-in-policy": takes("invitation invitations device_code user_code", "staff", "PATCH admin/sign-in-policy", {
        "owner_invitations": False, "device_login": False}),
    # Issuers and single sign-on
    "issuer-create": gives("staff", "POST admin/issuers", {"issuer": "{url}/second", "audience": "jobs"}),
    "issuer-disable": both("issuer", "staff", f"PATCH {ISSUER}", {"enabled": False}),
    "issuer-delete": takes("issuer", "staff", f"DELETE {ISSUER}"),
    "issuer-sign-in": both("issuer", "staff", f"PUT {ISSUER}/sign-in", {"client_id": "the registry"}),
    "issuer-sign-in-change": both("issuer", "staff", f"PATCH {ISSUER}/sign-in/settings", {"subject_claim": "oid"}),
    "issuer-sign-in-delete": takes("issuer", "staff", f"DELETE {ISSUER}/sign-in"),
    "identity-link": gives("staff", f"POST {USER}/stranger/identities", {"issuer": "{url}", "subject": "second"}),
    "identity-confirm": gives("writer_session", "POST session/identity-request", {
        "issuer": "{url}", "subject": "second"}),
    "identity-unlink": takes("session browser", "staff", f"DELETE {USER}/manager/identities/{{identity}}"),
    "directory-create": gives("staff", "POST admin/directories", {
        "url": "ldaps://{address}", "kind": "openldap", "base_dn": "dc=second"}),
    "directory-enable": gives("staff", "PATCH admin/directories/{directory}", {"enabled": True}),
    "directory-delete": takes("directory", "staff", "DELETE admin/directories/{directory}"),
    "github-connect": gives("staff", "PUT admin/github", {
        "app_id": 1, "client_id": "second", "organizations": [{"name": "hub", "id": 1}]}),
    "github-disconnect": takes("github", "staff", "DELETE admin/github"),
    "sso-set": gives("owner", "PUT orgs/other/sso", {"issuer": "{url}"}),
    "sso-delete": both("sso", "owner", f"DELETE {ORG}/sso"),
    "sso-authorize": gives("session", "PUT user/tokens/{spare_token}/sso/acme"),
    "sso-deauthorize": takes("sso", "session", "DELETE user/tokens/{manager_token}/sso/acme"),
    "sso-deauthorize-by-owner": takes("sso", "owner", f"DELETE {ORG}/credential-authorizations/{{manager_token}}"),
    # Webhooks, remotes and scanners, which receive data
    "package-hook-create": gives("manager", f"POST {APP}/hooks", HOOK),
    "package-hook-change": gives("manager", f"PATCH {APP}/hooks/{{package_hook}}", HOOK),
    "package-hook-config": gives("manager", f"PATCH {APP}/hooks/{{package_hook}}/config", HOOK["config"]),
    "package-hook-delete": takes("package_hook", "manager", f"DELETE {APP}/hooks/{{package_hook}}"),
    "org-hook-create": gives("owner", f"POST {ORG}/hooks", HOOK),
    "org-hook-change": gives("owner", f"PATCH {ORG}/hooks/{{org_hook}}", HOOK),
    "org-hook-config": gives("owner", f"PATCH {ORG}/hooks/{{org_hook}}/config", HOOK["config"]),
    "org-hook-delete": takes("org_hook", "owner", f"DELETE {ORG}/hooks/{{org_hook}}"),
    "site-hook-create": gives("staff", "POST admin/hooks", HOOK),
    "site-hook-change": gives("staff", "PATCH admin/hooks/{site_hook}", HOOK),
    "site-hook-config": gives("staff", "PATCH admin/hooks/{site_hook}/config", HOOK["config"]),
    "site-hook-delete": takes("site_hook", "staff", "DELETE admin/hooks/{site_hook}"),
    "remote-create": gives("owner", f"POST {ORG}/remotes", RULE),
    "remote-change": gives("owner", f"PATCH {ORG}/remotes/{{remote}}", {"packages": ["app"]}),
    "remote-delete": takes("remote", "owner", f"DELETE {ORG}/remotes/{{remote}}"),
    "cache-create": gives("staff", "POST admin/remotes", {"mode": "cache", "login": "fresh", "url": "{url}"}),
    "cache-delete": takes("hub", "root", "DELETE orgs/hub/remotes/{hub}"),
    "mirror-set": gives("staff", "PUT admin/mirrors/example.org", {"organization": "hub"}),
    "mirror-delete": takes("mirrors", "staff", "DELETE admin/mirrors/example.com"),
    "scanner-create": gives("staff", "POST admin/scanners", {"name": "scanner", "replace": True}),
    "scanner-delete": takes("scanner", "staff", "DELETE admin/scanners/{scanner}"),
}

# {reason: expression for "METHOD path"}, with the paths of operation().
NEUTRAL = {
    "stores nothing": r"POST (/token|/service/token|/api/graphql|markdown/html|dry-runs|session/two-factor-secret"
                      r"|/v2/_probe|\S+/(preview|comparison|listing|test|check))",
    "exists for GitHub's clients, and changes nothing": r"\w+ (\S+/repository_invitations|repos/\*/\*/invitations)/\*"
                                                        r"|PATCH user/memberships/orgs/\*",
    "changes a description": r"PUT \S+/(readme|topics)",
    "selects which upstream image a cache serves": r"POST \S+/tags/\*/(release|rollback)",
    "limits space, and neither access nor deletion": r"PUT \S+/quota",
    "discards the caller's own unfinished upload": r"DELETE /v2/\*/blobs/uploads/\*",
    "grants nothing until a user approves it": r"POST /login/device/code",
    "queues work, which is authorized when it runs":
        r"POST \S+/(pings|attempts|runs|export|scan|sync)|PUT admin/remotes/\*/import",
    "restores versions one by one, as versions-restore does": r"POST OWNER/retention/runs/\*/restore",
    "records a client's progress": r"PATCH \S+/managed-objects|POST admin/import/state",
    "reports a scan": r"\w+ scanner/jobs\S*",
    "operates the cluster": r"\w+ manage/v1/\S+|DELETE admin/sites/\*",
}

# What a word of a request stands for, or depends on, besides itself.
IMPLIES = {
    "writer": "dev", "ci": "acme", "workflow": "code guest", "lib": "code", "labeled_image": "code",
    "session": "manager issuer", "staff_session": "staff", "writer_session": "writer", "browser": "manager issuer acme",
    "job_token": "issuer code acme", "invitation": "acme owner ops", "setup_token": "manager staff",
    "device_code": "session manager", "sso": "issuer", "identities": "issuer", "group-mappings": "issuer",
    "identity-request": "issuer", "previous": "stranger", "app": "tools",
}

WRITING = sorted({(method, path) for method, path, right in routes()
                  if method not in ("GET", "HEAD") or right == "OIDC_CALLBACK"})


def operation(method, pattern):
    """One name for a route and its aliases."""
    path = re.sub(r"\{\w+\}", "*", pattern.removeprefix("/api/v3/"))
    path = re.sub(r"^organizations/\*/team/", "orgs/*/teams/", path)
    path = re.sub(r"^(orgs/\*|users/\*|user)/(?=(deleted-)?packages|package-aliases|hooks|remotes|policy|signers"
                  r"|retention|quota|delegations|repos$)", "OWNER/", path)
    return f"{method} {path}"


def operations_of(request):
    """The operations that a request's path matches. There must be exactly one."""
    def expression(pattern):
        return re.sub(r"\{\w+\}", "[^/]+", pattern.replace("{name}", "acme/[^/]+"))

    return {operation(method, pattern) for method, pattern in WRITING
            if method == request.method and re.fullmatch(expression(pattern), request.path.partition("?")[0])}


def objects_of(request):
    """The words of a request, which include its actor and the objects that it names, and what they imply."""
    words = set(re.findall(r"[\w-]+", re.sub(r'"\w+":', "", json.dumps([request.actor, request.path, request.body]))))
    return words.union(*(IMPLIES.get(word, "").split() for word in words))


def derive_pairs():
    """{"a+b": rank} for each request a with a target that the giving request b depends on. The names are in
    alphabetical order. The rank is low for a target that few requests depend on."""
    users = collections.defaultdict(set)
    for name, request in REQUESTS.items():
        for word in objects_of(request) if request.gives else ():
            users[word].add(name)
    pairs = {}
    for name, request in REQUESTS.items():
        for target in request.targets:
            for other in users[target] - {name}:
                pair = "+".join(sorted((name, other)))
                pairs[pair] = min(len(users[target]), pairs.get(pair, len(REQUESTS)))
    return pairs


def select(pairs, first, limit):
    """Extends the list `first` to `limit` pairs. Each step takes a pair of the two least covered requests."""
    chosen = list(first)
    covered = collections.Counter(itertools.chain.from_iterable(pair.split("+") for pair in chosen))
    rest = {pair: pair.split("+") for pair in sorted(
        pairs.keys() - chosen, key=lambda pair: (pairs[pair], hashlib.sha256(pair.encode()).digest()))}
    while len(chosen) < limit:
        name = min((name for names in rest.values() for name in names), key=covered.__getitem__)
        pair = min((pair for pair, names in rest.items() if name in names),
                   key=lambda pair: sum(covered[name] for name in rest[pair]))
        chosen.append(pair)
        covered.update(rest.pop(pair))
    return chosen
