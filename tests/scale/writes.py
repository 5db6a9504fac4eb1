"""The changes that soak:scale makes, each followed by some batches of the keeper's jobs that it starts."""

import contextlib
import json

from harness.mock import Mock, body_of, send
from harness.policy import new_signer
from harness.registry import digest_of, manifest_of, random_bytes

from .probe import SPARE
from .reads import package_values

ORG = "/orgs/big"
PACKAGE = ORG + "/packages/container/"
IMAGES = PACKAGE + "images"
EVER = "2999-01-01T00:00:00Z"
QUOTA = {"size": 10**15}
POLICY = {"mode": "enforce", "vulnerabilities": {"severity": "critical"}}
COUNTED = "SELECT usage_accounts(-2, 1) || quota_keys(0, 1, true) || quota_keys(0, 1, false) = '{}'"
BULK = [("images", {"tags": ["v*1"], "older_than": EVER}), ("images", {"untagged": True}),
        ("indexes", {"kinds": ["child"]}), ("indexes", {"tags": ["v*1"], "dependents": "cascade"}),
        ("referrers", {"kinds": ["artifact"]}), ("deleted", {"last_pulled_before": EVER, "keep": 50})]


def start_keeper(probe):
    """The jobs with long intervals run at startup."""
    probe.cluster.query("""INSERT INTO rights_change (xid, subject, seen_at)
        SELECT pg_current_xact_id(), i, CASE i %% 2 WHEN 0 THEN now() - interval '1 day' END
        FROM generate_series(1, 12000) i""")
    probe.cluster.query("INSERT INTO security_change SELECT id FROM scale WHERE name = 'images'")
    probe.cluster.restart("metadb")
    probe.run_keeper("SELECT count(*) = 0 FROM blob_review")
    probe.run_keeper("SELECT NOT security_pending()")


def count_versions(probe):
    probe.run_keeper("SELECT id = (SELECT max(id) FROM manifest) FROM version_count_place")
    probe.cluster.query("UPDATE version_count SET counted_at = now() - interval '2 hours'")
    probe.meter.separate = "versions_count("  # or the batches above would hide its cost
    probe.run_keeper("SELECT min(counted_at) > now() - interval '1 hour' FROM version_count")
    probe.meter.separate = None
    assert probe.do("GET", IMAGES)["version_count"] == probe.versions + SPARE


def set_quotas(probe):
    probe.do("POST", "/admin/organizations", {"login": "other", "admin": probe.people["ada"].login}, "admin")
    for path in (ORG, "/orgs/other"):
        probe.do("PUT", path + "/quota", QUOTA, "admin")
    probe.do("PUT", IMAGES + "/quota", {**QUOTA, "versions": 10**6})
    probe.run_keeper(COUNTED, usage_step=10)


def push(probe, name="images", who="owner"):
    layer = random_bytes(100)
    config = json.dumps({"architecture": "amd64", "os": "linux", "rootfs": {"diff_ids": [digest_of(layer)]}}).encode()
    for blob in (layer, config):
        probe.do("POST", f"/v2/big/{name}/blobs/uploads/?digest={{digest}}", blob, who, digest=digest_of(blob))
    manifest = manifest_of(config, [layer])
    probe.do("PUT", f"/v2/big/{name}/manifests/latest", manifest, who)
    return digest_of(manifest)


def change_versions(probe):
    push(probe, "new", "member")
    probe.do("DELETE", "/v2/big/images/manifests/{digest}", digest=push(probe))
    values = package_values(probe, "big", "images")
    probe.do("POST", "/v2/big/small/blobs/uploads/?mount={digest}&from=big/images", **values)
    probe.do("PUT", IMAGES + "/tags/stable", {"digest": values["manifest"]})
    probe.do("DELETE", IMAGES + "/tags/stable")
    probe.do("PUT", IMAGES + "/holds/production", {"digests": [values["manifest"]]})
    probe.do("DELETE", IMAGES + "/holds/production")
    probe.do("PUT", "/holds/production", {"images": [{"name": "big/images", "digest": values["manifest"]}],
                                          "summary": {"held": 1, "unprotected": 0}})
    probe.do("DELETE", "/holds/production")
    probe.cluster.query("DELETE FROM retention_hold")
    probe.do("POST", PACKAGE + "small/versions/{package_version_id}/scan", **package_values(probe, "big", "small"))
    for name in ("images", "indexes"):
        values = package_values(probe, "big", name)
        for method, rest in (("DELETE", ""), ("POST", "/restore"), ("DELETE", ""), ("POST", "/purge")):
            probe.do(method, PACKAGE + name + "/versions/{package_version_id}" + rest, **values)
    for name, selection in BULK:
        for dry_run in (True, False):
            probe.do("POST", PACKAGE + name + "/versions/delete", {**selection, "dry_run": dry_run, "limit": 50})
    probe.cluster.query("UPDATE quota_sum SET counted_at = now() - interval '2 hours'")
    probe.run_keeper(COUNTED)


def change_access(probe):
    probe.do("POST", ORG + "/teams", {"name": "new", "privacy": "closed"})
    probe.do("POST", ORG + "/repos", {"name": "new"})
    for path, body in ((IMAGES + "/access/users/member-1", {"role": "write"}),
                       (IMAGES + "/access/teams/devs", {"role": "write"}),
                       (IMAGES + "/access/actions/big/r41", {"role": "write"}),
                       (IMAGES + "/access/codespaces/big/r41", None),
                       (IMAGES + "/repository", {"repository": "big/new"}),
                       (ORG + "/teams/devs/memberships/member-1", {"role": "maintainer"}),
                       (ORG + "/teams/devs/repos/big/r41", {"permission": "push"}),
                       ("/repos/big/r41/collaborators/member-1", {"permission": "push"}),
                       (ORG + "/memberships/member-1", {"role": "admin"}),
                       (ORG + "/outside_collaborators/member-2", {})):
        probe.do("PUT", path, body)
        probe.send("owner", "GET", path)  # only some have this method
        probe.do("DELETE", path)
    probe.do("PATCH", "/admin/sign-in-policy", {"owner_invitations": True}, "admin")
    probe.do("POST", ORG + "/robots", {"name": "ci"})
    for path, body in ((ORG + "/package-roles", {"team": "devs", "role": "read", "pattern": "*"}),
                       (ORG + "/robots/ci/tokens", {"scopes": ["read:packages"], "note": "ci"}),
                       (ORG + "/invitations", {"email": "new@example.org"})):
        created = probe.do("POST", path, body)
        probe.do("GET", path)
        probe.do("DELETE", path + "/{id}", id=created["id"])
    token = probe.do("POST", "/admin/users/{login}/authorizations", {"scopes": ["read:packages"], "note": "new"},
                     "admin", login=probe.people["ada"].login)
    for method in ("GET", "DELETE"):
        probe.do(method, "/admin/tokens/{id}", who="admin", id=token["id"])
        probe.do(method, ORG + "/robots/ci")
    for method, path, body in (("PUT", IMAGES + "/visibility", {"visibility": "private"}),
                               ("PATCH", IMAGES + "/settings", {"visibility": "internal", "repository": "r41"}),
                               ("PUT", IMAGES + "/access/inherit", {"inherit": True}),
                               ("PUT", IMAGES + "/readme", {"content": "dGV4dA=="}),
                               ("GET", IMAGES + "/readme", None), ("PATCH", "/user", {"name": "Ada"}),
                               ("POST", "/repos/big/r41/codespace-tokens", {}),
                               ("PATCH", ORG, {"default_repository_permission": "none"}),
                               ("PATCH", ORG + "/teams/devs", {"parent_team_slug": "new"}),
                               ("PATCH", "/repos/big/r41", {"visibility": "private"}),
                               ("POST", "/repos/big/r41/workflow-tokens", {}),
                               ("DELETE", ORG + "/members/member-3", None)):
        probe.do(method, path, body)
    for method, path, body in (("POST", "/admin/users", {"login": "newcomer", "email": "new@example.org"}),
                               ("POST", "/admin/users/member-4/password-setup", None),
                               ("DELETE", "/admin/users/member-4/sessions", None),
                               ("PUT", "/users/member-4/suspended", None),
                               ("DELETE", "/users/member-4/suspended", None),
                               ("PUT", "/users/member-4/site_admin", None),
                               ("DELETE", "/users/member-4/site_admin", None),
                               ("PATCH", "/admin/users/member-4", {"login": "renamed"}),
                               ("DELETE", "/admin/users/member-5", None)):
        probe.do(method, path, body, "admin")


class Receiver(Mock):
    def answer(self, request):
        body_of(request)
        send(request, 204)


def send_webhooks(probe):
    with contextlib.closing(Receiver()) as receiver:
        for who, owner in (("owner", IMAGES), ("owner", ORG), ("admin", "/admin")):
            path, config = owner + "/hooks/{id}", {"url": receiver.url}
            ids = {"id": probe.do("POST", owner + "/hooks", {"config": config}, who)["id"]}
            probe.do("POST", path + "/pings", None, who, **ids)
            probe.run_keeper(f"SELECT count(*) > 0 FROM hook_delivery WHERE hook_id = {ids['id']}")
            ids["delivery"] = probe.do("GET", path + "/deliveries", None, who, **ids)[0]["id"]
            for method, rest, body in (("GET", "", None), ("GET", "/config", None), ("PATCH", "/config", config),
                                       ("GET", "/deliveries/{delivery}", None),
                                       ("POST", "/deliveries/{delivery}/attempts", None),
                                       ("PATCH", "", {"active": False}), ("DELETE", "", None)):
                probe.do(method, path + rest, body, who, **ids)


def aggregate_downloads(probe):
    probe.cluster.query("""INSERT INTO download (package_id, manifest_id, tag, day, downloads, checks, last_at)
        SELECT package_id, manifest_id, name, current_date, 1, 0, now() FROM tag ORDER BY name LIMIT %s""",
                        probe.versions // 2)
    probe.run_keeper(f"SELECT count(*) <= {max(probe.versions // 2 - 10000, 0)} FROM download")
    probe.cluster.query("TRUNCATE download, security_change; UPDATE package_security SET due_at = NULL")
    probe.cluster.query("VACUUM package_security")


def apply_retention(probe):
    for path in (IMAGES, PACKAGE + "indexes", PACKAGE + "referrers", ORG):
        rule = {"name": "old", "tags": ["v*00" if path == IMAGES else "v1??"], "keep": {"newest": 1}}
        assert probe.do("POST", path + "/retention/preview", {"rules": [rule]})["images"]
    for path in (PACKAGE + "small", ORG):
        probe.do("PUT", path + "/retention", {"rules": [{"name": "old", "tags": ["v3?"], "keep": {"newest": 1}}]})
    probe.cluster.query("UPDATE retention_place SET began_at = '-infinity', seen_at = '-infinity'")
    probe.run_keeper(image_delete=3, retention_next=6)
    probe.do("PUT", ORG + "/retention", {"rules": [], "fixed_tags": ["release-*"]})


def apply_policies(probe):
    for method, body in (("PUT", new_signer()), ("GET", None), ("DELETE", None)):
        probe.do(method, ORG + "/signers/release", body)
    for path in (IMAGES, ORG):
        probe.do("POST", path + "/policy/preview", {"policy": POLICY})
        probe.do("PUT", path + "/policy", POLICY)
        probe.run_keeper(trust_run_turn=10)
        probe.do("GET", path + "/policy")
        probe.do("GET", path + "/policy/violations?per_page=10")
    push(probe)
    probe.scanner.poll()
    probe.meter.record("scanner POST /scanner/jobs")
    for path in (IMAGES, ORG):
        probe.do("DELETE", path + "/policy")


def restore_and_transfer(probe):
    package = probe.do("GET", IMAGES)
    for path in (IMAGES, ORG + "/deleted-packages/{id}"):
        probe.do("DELETE", IMAGES)
        probe.run_keeper(COUNTED, usage_step=10)
        probe.do("POST", path + "/restore", id=package["id"])
        assert probe.do("GET", IMAGES)["version_count"] == package["version_count"] >= probe.versions
        assert probe.do("GET", ORG + "/quota")["size"] == QUOTA["size"]
    probe.do("POST", IMAGES + "/transfer", {"new_owner": "other"})
    probe.run_keeper(COUNTED, usage_step=10)
    probe.do("POST", "/orgs/other/packages/container/images/transfer", {"new_owner": "big"})
    probe.do("POST", IMAGES + "/rename", {"name": "renamed"})
    probe.do("DELETE", PACKAGE + "renamed/aliases/big/images")


def delete_everything(probe):
    probe.do("DELETE", PACKAGE + "renamed")
    probe.do("POST", PACKAGE + "renamed/purge")
    probe.cluster.query("UPDATE manifest SET deleted_at = deleted_at - interval '1 year' WHERE deleted_at > 'epoch'")
    probe.run_keeper(packages_collect=4, manifests_collect=4)
    probe.do("POST", "/repos/big/r41/transfer", {"new_owner": "other"})
    probe.do("DELETE", "/repos/other/r41")
    probe.do("DELETE", ORG + "/members/{login}", login=probe.people["bob"].login)
    probe.do("DELETE", ORG + "/teams/devs")
    probe.do("PATCH", "/admin/organizations/big", {"login": "former"}, "admin")
    probe.do("DELETE", "/orgs/former")
    probe.run_keeper(accounts_collect=4)
