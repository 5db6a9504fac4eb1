"""Immutable tags, aliases, quotas and holds cannot be bypassed by renaming, transferring, restoring or mounting."""

import json

import pytest

from harness.people import Person, enroll, invalid, refused
from harness.registry import INDEX, digest_of, ok, random_bytes
from harness.run import wait_for

SHARES_CLUSTER = True


class World:
    """A new organization with two owners and a member, who has pushed ORG/app:1.0."""

    def __init__(self, cluster, people, name):
        self.cluster = cluster
        self.owner, self.second, self.member = people
        self.org = name
        cluster.new_organization(name, self.owner.login)
        enroll(cluster, name, self.second.login, "admin")
        enroll(cluster, name, self.member.login)
        self.name = f"{name}/{name}"  # the package's name is unique in the users' namespaces too
        self.path = self.path_in(f"orgs/{name}")
        self.image = self.member.registry().push_image(self.name, "1.0", [random_bytes(20000)])

    def path_in(self, owner):
        return f"{owner}/packages/container/{self.org}"

    def transfer(self, person, new_owner, path=None):
        return person.ask("POST", f"{path or self.path}/transfer", {"new_owner": new_owner})

    def pull(self, person=None):
        return (person or self.owner).registry().manifest(self.name, "1.0")

    def begin_push(self):
        return self.member.registry().call("POST", f"/v2/{self.name}/blobs/uploads/")

    def fix(self, *rules):
        ok(self.owner.ask("PUT", f"orgs/{self.org}/retention", {"fixed_tags": rules}), 200)

    def used(self):
        return self.owner.get(f"orgs/{self.org}/quota")["used_size"]

    def limit(self, **quota):
        ok(self.cluster.admin("PUT", f"orgs/{self.org}/quota", quota), 200)

    def wait_until_used(self, size):
        """Also until the keeper has nothing left to count, so that the figure is final."""
        wait_for("usage is not recounted", lambda: self.cluster.query(
            "SELECT count(*) FROM usage_due")[0][0] == 0 and self.used() == size)

    def audited(self, action):
        return self.owner.get(f"orgs/{self.org}/audit-log?phrase=action:{action}")


@pytest.fixture(name="people", scope="module")
def three_people(cluster):
    return [Person(cluster) for _ in range(3)]


@pytest.fixture(name="world")
def a_world(cluster, people):
    return World(cluster, people, f"side-{random_bytes(6).hex()}")


def size_of(image):
    """What an image adds to a quota."""
    parts = json.loads(image)
    return len(image) + sum(part["size"] for part in [parts["config"], *parts["layers"]])


def empty_index(size):
    return json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": []}).encode().ljust(size)


def test_transfer_by_a_member_leaves_no_alias(world):
    ok(world.member.ask("POST", f"{world.path}/rename", {"name": f"{world.org}-2"}), 200)
    ok(world.transfer(world.member, world.member.login, f"{world.path}-2"), 200)
    for name in (world.name, f"{world.name}-2"):
        ok(world.member.registry().manifest(name, "1.0"), 404)
        world.owner.registry().push_image(name, "1.0", [b"the owner's"])


def test_second_transfer_by_a_non_owner_removes_the_alias(world):
    target = f"{world.org}-b"
    world.cluster.new_organization(target, world.member.login)
    enroll(world.cluster, target, world.owner.login)
    ok(world.transfer(world.owner, target), 200)
    ok(world.pull(world.member), 200)
    ok(world.transfer(world.member, world.member.login, world.path_in(f"orgs/{target}")), 200)
    ok(world.pull(world.member), 404)


def test_outward_alias_stops_when_its_creator_is_no_longer_an_owner(world):
    ok(world.transfer(world.second, world.second.login), 200)
    ok(world.pull(world.second), 200)
    enroll(world.cluster, world.org, world.second.login, "member")
    ok(world.pull(world.second), 404)
    assert world.second.get(f"{world.path_in('user')}/aliases") == []
    ok(world.begin_push(), 202)


def test_alias_and_hold_within_the_organization_outlive_their_creator(world):
    ok(world.member.ask("PUT", f"{world.path}/holds/prod", {"digests": [digest_of(world.image)]}), 200)
    ok(world.member.ask("POST", f"{world.path}/rename", {"name": f"{world.org}-2"}), 200)
    ok(world.owner.ask("DELETE", f"orgs/{world.org}/members/{world.member.login}"), 204)
    ok(world.pull(), 200)
    assert [hold["cluster"] for hold in world.owner.get(f"{world.path}-2/holds")] == ["prod"]


@pytest.mark.parametrize("rule_of", ["organization", "package"])
def test_alias_with_an_immutable_tag_cannot_be_freed(world, rule_of):
    rules = f"orgs/{world.org}/retention" if rule_of == "organization" else f"{world.path}-2/retention"
    ok(world.member.ask("POST", f"{world.path}/rename", {"name": f"{world.org}-2"}), 200)
    ok(world.owner.ask("PUT", rules, {"fixed_tags": ["*.*"]}), 200)
    alias = f"{world.path}-2/aliases/{world.name}"
    refused(world.member.ask("DELETE", alias), 403, "immutable tags")
    refused(world.owner.ask("DELETE", f"orgs/{world.org}/package-aliases/{world.org}"), 403, "immutable tags")
    refused(world.transfer(world.member, world.member.login, f"{world.path}-2"), 403, "1.0")
    assert ok(world.pull(), 200).content == world.image
    ok(world.owner.ask("PUT", rules, {"fixed_tags": []}), 200)
    ok(world.member.ask("DELETE", alias), 204)


def test_immutable_tag_follows_a_transfer_and_keeps_the_name_reserved(world):
    second, moved = world.second, f"{world.second.login}/{world.org}"
    world.fix("*.*")
    ok(world.transfer(second, second.login), 200)
    answer = ok(second.registry().put_manifest(moved, "1.0", world.image + b" "), 403)
    assert "former owner" in answer.text
    # The former owner cannot impose new rules.
    world.fix("*.*", "latest")
    for image in (world.image, world.image + b" "):
        ok(second.registry().put_manifest(moved, "latest", image), 201)

    ok(world.owner.ask("DELETE", f"orgs/{world.org}/package-aliases/{world.org}"), 204)
    ok(world.pull(second), 404)
    ok(second.registry().put_manifest(moved, "1.0", world.image + b" "), 201)
    assert "reserved" in ok(world.begin_push(), 403).text
    assert "reserved" in ok(world.member.registry().put_manifest(world.name, "1.0", empty_index(0), INDEX), 403).text
    refused(world.transfer(second, world.org, world.path_in("user")), 422)
    world.member.registry().push_image(f"{world.name}-2", "1.0", [b"another"])
    refused(world.member.ask("POST", f"{world.path}-2/rename", {"name": world.org}), 422)
    world.fix()
    ok(world.begin_push(), 202)


def test_transfers_count_against_the_quota_at_once(world):
    member, paths = world.member, [f"{world.path_in('user')}-{number}" for number in (1, 2)]
    images = [member.registry().push_image(f"{member.login}/{world.org}-{number}", "1", [random_bytes(20000)])
              for number in (1, 2)]
    world.limit(size=50000, versions=0)
    world.wait_until_used(size_of(world.image))
    refused(world.transfer(member, world.org, paths[0]), 403, "quota")
    world.limit(size=50000)
    ok(world.transfer(member, world.org, paths[0]), 200)
    refused(world.transfer(member, world.org, paths[1]), 403, "quota")
    assert world.used() == size_of(world.image) + size_of(images[0])
    ok(world.transfer(member, member.login, f"{world.path}-1"), 200)
    world.wait_until_used(size_of(world.image))


def test_mount_is_refused_only_if_it_adds_bytes(world):
    registry, layer = world.member.registry(), random_bytes(20000)
    registry.push_blob(f"{world.member.login}/source", layer)

    def mount(digest, source):
        return registry.call("POST", f"/v2/{world.name}-2/blobs/uploads/?mount={digest}&from={source}")

    world.limit(size=30000)
    world.wait_until_used(size_of(world.image))
    assert "quota" in ok(mount(digest_of(layer), f"{world.member.login}/source"), 403).text
    world.limit(size=1)
    wait_for("the quota is not enforced", lambda: world.begin_push().status_code == 403)
    ok(mount(json.loads(world.image)["layers"][0]["digest"], world.name), 201)


def test_manifests_count_against_the_quota(world):
    registry = world.member.registry()
    world.limit(size=size_of(world.image) + 15000)
    world.wait_until_used(size_of(world.image))
    ok(registry.put_manifest(f"{world.name}-1", "1", empty_index(10000), INDEX), 201)
    assert "quota" in ok(registry.put_manifest(f"{world.name}-2", "1", empty_index(10000), INDEX), 403).text
    world.limit(size=1)
    ok(registry.put_manifest(f"{world.name}-1", "2", empty_index(10000), INDEX), 201)


def test_restores_count_against_the_quota(world):
    member, registry = world.member, world.member.registry()
    registry.push_image(f"{world.name}-2", "1", [random_bytes(20000)])
    version = f"{world.path}/versions/{member.get(f'{world.path}/versions')[0]['id']}"
    ok(member.ask("DELETE", f"{version}?force=true"), 204)
    ok(member.ask("DELETE", f"{world.path}-2"), 204)
    world.limit(size=10000)
    world.wait_until_used(0)
    package = member.get(f"orgs/{world.org}/deleted-packages")[0]["id"]
    for path in (version, f"{world.path}-2", f"orgs/{world.org}/deleted-packages/{package}"):
        refused(member.ask("POST", f"{path}/restore"), 403, "quota")
    for image in (world.image, world.image + b" "):  # its layers are still there
        assert "quota" in ok(registry.put_manifest(world.name, "1.0", image), 403).text
    world.limit(size=30000)
    ok(member.ask("POST", f"{version}/restore"), 204)
    refused(member.ask("POST", f"{world.path}-2/restore"), 403, "quota")
    assert world.used() == size_of(world.image)


def test_holds_are_limited_per_account(world):
    hold, readers = {"digests": [digest_of(world.image)]}, [Person(world.cluster) for _ in range(2)]
    for reader in readers:
        enroll(world.cluster, world.org, reader.login)
        ok(world.owner.ask("PUT", f"{world.path}/access/users/{reader.login}", {"role": "read"}), 204)
    for number in range(100):
        ok(readers[0].ask("PUT", f"{world.path}/holds/c{number}", hold), 200)
    refused(readers[0].ask("PUT", f"{world.path}/holds/more", hold), 422)
    for person, name in ((readers[0], "c7"), (readers[1], "staging"), (world.owner, "production")):
        ok(person.ask("PUT", f"{world.path}/holds/{name}", hold), 200)
    ok(readers[0].ask("DELETE", f"{world.path}/holds/staging"), 403)


def test_holds_are_audited_and_not_weakened_by_other_accounts(world):
    path, digests = f"{world.path}/holds/prod", {"digests": [digest_of(world.image)]}
    invalid(world.member.ask("PUT", path, {**digests, "days": 144115188075855873}), "days", "invalid")
    ok(world.member.ask("PUT", path, {**digests, "days": 30}), 200)
    held = world.owner.get(f"{world.path}/holds")
    ok(world.owner.ask("PUT", path, {**digests, "days": 1}), 200)
    assert world.owner.get(f"{world.path}/holds") == held
    assert [entry["actor"] for entry in world.audited("package.hold_set")] == [world.member.login]
    for _ in range(5):
        ok(world.member.ask("PUT", path, {**digests, "days": 30}), 200)
    assert len(world.audited("package.hold_set")) <= 2  # midnight may pass

    writer = Person(world.cluster, ["write:packages"])
    enroll(world.cluster, world.org, writer.login, "admin")
    refused(writer.ask("DELETE", path), 403, "delete:packages")
    ok(world.owner.ask("DELETE", path), 204)
    assert [entry["actor"] for entry in world.audited("package.hold_end")] == [world.owner.login]
