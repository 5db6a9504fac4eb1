"""Content never grants access on someone else's behalf, however it reaches a package."""

import base64
import os
import random
import secrets

import pytest

from harness.client import new_shell  # noqa: F401
from harness.copied_links import source_label, treat_as_earlier_copies
from harness.people import OWNER_SCOPES, Person, enroll
from harness.permissions import SCOPES, PermissionWorld
from harness.registry import INDEX, Registry, ok
from harness.rules import Rule, Side
from harness.run import wait_for
from harness.upstream import Cache

SHARES_CLUSTER = True

SEED = int(os.environ.get("SEED", "1"))


class Organization:
    """Its repository `web` has a workflow `job`, and `labels` name it."""

    def __init__(self, cluster, login=None):
        self.cluster, self.owner = cluster, Person(cluster, (*OWNER_SCOPES, "repo", "user"))
        self.login = login or f"org-{self.owner.login}"
        if login:
            cluster.query("INSERT INTO membership (organization_id, account_id, role) SELECT o.id, u.id, 2 "
                          "FROM account o, account u WHERE o.login = %s AND u.login = %s", login, self.owner.login)
        else:
            cluster.new_organization(self.login, self.owner.login)
        self.source = f"git.example.org/{self.login}/web"
        self.labels = source_label(f"https://{self.source}")
        ok(self.owner.ask("POST", f"orgs/{self.login}/repos", {"name": "web", "source_url": f"https://{self.source}"}),
           201)
        token = self.owner.ask("POST", f"repos/{self.login}/web/workflow-tokens",
                               {"permissions": {"packages": "write"}})
        self.job = Registry(cluster.url(), "job", ok(token, 201).json()["token"])
        self.here = Side(self.owner.registry(), self.login)

    def path(self, name):
        return f"orgs/{self.login}/packages/container/{name}"

    def is_linked(self, name):
        return self.owner.get(self.path(name))["repository"] is not None

    def copy(self, client, tag, target, check_policy):
        """Copies staging:TAG."""
        version = self.owner.get(f"{self.path('staging')}/tags/{tag}")["version_id"]
        return client.call("POST", f"/api/v3/{self.path('staging')}/versions/{version}/copy",
                           json={"package": f"{self.login}/{target}", "tag": tag, "check_policy": check_policy})

    def reuse(self, name, image):
        """As the owner, tags a stored image in every way."""
        ok(self.owner.ask("PUT", f"{self.path(name)}/tags/set", {"digest": image.digest}), 200, 201)
        self.here.put_tag(name, "pushed", image)
        index_of(self.here, name, "listed", image)


def index_of(side, name, tag, image):
    entry = {**image.descriptor, "platform": {"os": "linux", "architecture": "amd64"}}
    return side.put_manifest(name, tag, INDEX, {"manifests": [entry]})


@pytest.fixture
def org(cluster):
    return Organization(cluster)


def access(org, name, clients):
    """What each client may do with the package. No request changes it."""
    manifests = f"/v2/{org.login}/{name}/manifests/absent"
    return {(who, method): client.call(method, manifests).status_code
            for who, client in clients.items() for method in ("GET", "PUT", "DELETE")}


def test_no_copy_replication_or_cache_fill_changes_access(cluster, upstream):
    dice, world = random.Random(SEED), PermissionWorld(cluster, f"content-{secrets.token_hex(3)}")
    org = Organization(cluster, world.org_login)
    headers = {way: world.token(person) for way, person in world.people.items()}
    headers["workflow of site"] = world.acting(world.site, 3, SCOPES)
    world.database.close()
    clients = {who: Registry(cluster.url(), *base64.b64decode(header.split()[1]).decode().split(":"))
               for who, header in headers.items()} | {"workflow of web": org.job}
    pusher = Rule(cluster, upstream, "push")
    pusher.update(url=f"{cluster.url()}/{org.login}", username=org.owner.login, password=org.owner.token)
    there = Side(upstream.registry, org.login)
    remote = ok(org.owner.ask("POST", f"orgs/{org.login}/remotes", {
        "mode": "pull", "url": f"{upstream.url}/{org.login}", "interval": 0}), 201).json()["id"]

    def build(side, name, tag):
        multi_platform = dice.random() < 0.5
        image = side.put_image(name, None if multi_platform else tag, labels=org.labels)
        if multi_platform:
            index_of(side, name, tag, image)
        return image

    def copy(name, tag):
        image = build(org.here, "staging", tag)
        org.owner.do("PUT", f"{org.path('staging')}/visibility", {"visibility": "internal"})
        for client in org.here.client, *dice.sample(list(clients.values()), 3):
            ok(org.copy(client, tag, name, check_policy=dice.random() < 0.5), 201, 403, 404)
        return image

    def push_rule(name, tag):
        return build(pusher.here, name, tag)

    def pull_rule(name, tag):
        image = build(there, name, tag)
        ok(org.owner.ask("POST", f"orgs/{org.login}/remotes/{remote}/runs", {}), 202)
        return image

    names = [name for owner, name in world.packages if owner == org.login and name != "private-unlinked"]
    for name in "private-unlinked", *dice.sample(names, 2):
        before = access(org, name, clients)
        assert len(set(before.values())) >= 3
        for step in dice.sample([copy, push_rule, pull_rule], 3):
            image = step(name, step.__name__)
            wait_for(f"{step.__name__} has stored nothing", lambda: step.__name__ in org.here.tags(name))
            org.reuse(name, image)
            assert access(org, name, clients) == before, f"SEED={SEED}: {step.__name__} to {name}"
    pusher.update(active=False)

    org = Organization(cluster, Cache(cluster, upstream).org)  # a cache needs an organization of its own
    clients = {"workflow of web": org.job, "stranger": clients["stranger"], "owner": org.here.client}
    there.put_image("cached", "old")
    name, image = f"{there.path}/cached", build(there, "cached", "new")
    org.here.pull(name, "old")
    before = access(org, name, clients)
    org.here.pull(name, image.digest)
    assert org.here.digest(name, "new") and access(org, name, clients) == before


def test_only_a_workflow_links_the_package_that_its_copy_creates(org):
    org.here.put_signature("staging", org.here.put_image("staging", "v1", labels=org.labels))
    org.here.put_image("untagged", None)
    org.cluster.query("INSERT INTO package_actions (package_id, repository_id, role) VALUES (%s, %s, 3)",
                      org.owner.get(org.path("untagged"))["id"], org.owner.get(f"repos/{org.login}/web")["id"])
    for client, name, linked in (org.here.client, "new", False), (org.job, "untagged", False), (org.job, "own", True):
        ok(org.copy(client, "v1", name, check_policy=True), 201)
        assert org.is_linked(name) == org.owner.get(org.path(name))["inherits"] == linked


def test_tagging_or_restoring_the_image_of_another_account_links_nothing(cluster, org):
    member = Person(cluster)
    enroll(cluster, org.login, member.login)
    image = Side(member.registry(), org.login).put_image("app", "v1", labels=org.labels)
    version = org.owner.get(f"{org.path('app')}/tags/v1")["version_id"]
    org.here.put_image("app", "other")
    org.here.delete("app", image)
    ok(org.owner.ask("POST", f"{org.path('app')}/versions/{version}/restore"), 204)
    org.reuse("app", image)
    assert not org.is_linked("app")


def test_push_warns_if_its_label_links_an_existing_package(org):
    warnings = []
    org.here.client.session.hooks["response"].append(
        lambda response, **_: warnings.extend(filter(None, [response.headers.get("Warning")])))
    org.here.put_image("new", "v1", labels=org.labels)
    index_of(org.here, "index", "v1", org.here.put_image("index", None, labels=org.labels))
    for labels in None, org.labels, org.labels:
        org.here.put_image("old", "v1", labels=labels)
    [warning] = warnings
    assert "the repository web" in warning and f"package unlink {org.login}/old" in warning
    assert all(map(org.is_linked, ["new", "index", "old"]))


def test_owners_keep_or_remove_the_links_of_earlier_copies(cluster, org, packhouse):
    login = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": org.owner.token}
    images = {name: org.here.put_image(name, tag, labels=org.labels)
              for name, tag in (("kept", "v1"), ("retagged", None), ("untagged", None), ("pushed", "v1"))}
    images["pushed"] = org.here.put_image("pushed", "v2", labels=org.labels)
    org.reuse("retagged", images["retagged"])
    treat_as_earlier_copies(cluster, *images.values())
    org.reuse("untagged", images["untagged"])
    assert not org.is_linked("untagged")

    assert [link["package"] for link in org.owner.get("dashboard")["links"]] == ["kept", "retagged"]
    [(notices,)] = cluster.query("SELECT problems_of_account(a) FROM account a WHERE login = %s", org.login)
    assert [notice["code"] for notice in notices] == ["link_unconfirmed"] * 2
    assert packhouse.attempt("package", "list", org.login, **login).stderr.count("copied image") == 2
    assert f"link {org.login}/kept web" in packhouse.attempt("package", "show", f"{org.login}/kept", **login).stderr
    cluster.query("UPDATE package_actions SET role = 1 WHERE package_id = %s", org.owner.get(org.path("kept"))["id"])
    before = access(org, "kept", {"job": org.job})
    packhouse("package", "link", f"{org.login}/kept", "web", **login)
    packhouse("package", "unlink", f"{org.login}/retagged", "--yes", **login)
    assert org.owner.get("dashboard")["links"] == [] and access(org, "kept", {"job": org.job}) == before
