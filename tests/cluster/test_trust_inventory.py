"""Searches and security summaries across packages. The test plays the scanner."""

import pytest

from harness.people import Person, enroll, invalid, refused
from harness.registry import digest_of, ok
from harness.reports import Organization, matches, pages
from harness.run import wait_for
from harness.scanner import Scanner, component, finding

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(start_cluster):
    return start_cluster(storage=1, replicas=1, gateways=1, workers=1, settings={"keeper.downloads_interval": "1s"})


@pytest.fixture(scope="module")
def scanner(cluster):
    return Scanner(cluster)


@pytest.fixture
def org(cluster, scanner):
    return Organization(cluster, scanner)


def log4j(version):
    return component("log4j-core", version, type="java-archive")


def tags(person, path):
    return [match["package"].split("/", 1)[1] + ":" + ",".join(match["tags"]) for match in matches(person, path)]


def test_below_compares_version_numbers(org):
    older = ["2.14.1", "2.9.0", "1:2.16.0-3", "go1.21.3", "2.17.0-rc1", "2.17.0~beta", "unknown"]
    newer = ["2.17.0", "v2.17.0", "2.17.1", "2.100", "1:2.17.0-1", "go3.0"]
    org.push("app", "1", [*map(log4j, older + newer), component("log4j-core", "1.0", type="deb")])
    org.push("app", "2", [log4j("2.17.1")])
    for below in ("2.17.0", "v2.17.0"):
        [match] = matches(org.owner, f"{org.path}/inventory?component=Log4j-Core&below={below}&type=java-archive")
        assert sorted(one["version"] for one in match["components"]) == sorted(older)
    assert tags(org.owner, f"{org.path}/inventory?component=log4j-core") == ["app:2", "app:1"]
    assert tags(org.owner, f"{org.path}/inventory?component=log4j") == []


def test_source_package_names_match(org):
    org.push("app", "1", [component("libssl3", "3.0.11-1", metadata={"source": "openssl"}),
                          component("libcrypto3", "3.1.4-r0", type="apk", metadata={"originPackage": "openssl"}),
                          component("openssl-libs", "1:3.0.7-27.el9", type="rpm",
                                    metadata={"sourceRpm": "openssl-3.0.7-27.el9.src.rpm"}),
                          component("crate", type="rust-crate", metadata={"source": "openssl"})])
    for query, names in (("OpenSSL", ["libcrypto3", "libssl3", "openssl-libs"]), ("libssl3", ["libssl3"]),
                         ("openssl&below=3.1", ["libssl3", "openssl-libs"]), ("openssl&type=apk", ["libcrypto3"])):
        [match] = matches(org.owner, f"{org.path}/inventory?component={query}")
        assert [one["name"] for one in match["components"]] == names


def test_an_index_stands_for_its_untagged_images(org):
    amd64, arm64 = org.push("team/app", None, [log4j("2.14.1")]), org.push("team/app", None, [], "arm64")
    tagged = org.push("team/app", "part", [log4j("2.9.0")], "s390x")
    index = org.push_index("team/app", "1.4", [org.push_index("team/app", None, [amd64, arm64]), tagged])
    org.hold("team/app", amd64, "production")
    first, second = matches(org.owner, f"{org.package('team/app')}/inventory?component=log4j-core")
    version = org.owner.get(org.version("team/app", index))
    assert [one["version"] for one in first.pop("components")] == ["2.14.1", "2.9.0"]
    assert first == {"package": f"{org.login}/team/app", "version_id": version["id"], "digest": digest_of(index),
                     "html_url": version["html_url"], "tags": ["1.4"], "platforms": ["linux/amd64", "linux/s390x"],
                     "component_count": 2, "last_pulled_at": None, "running": ["production"],
                     "status": [{"state": "held", "reason": "production", "scope": None, "until": None,
                                 "digest": None}]}
    assert (second["tags"], second["running"]) == (["part"], [])


def test_filters_and_the_count_of_unscanned_images(org):
    images = {tag: org.push("app", tag, [log4j("2.14.1")]) for tag in ("pulled", "running", None, "deleted")}
    org.hold("app", images["running"], "production")
    ok(org.owner.registry().manifest(f"{org.login}/app", "pulled"), 200)
    ok(org.owner.ask("DELETE", org.version("app", images["deleted"])), 204)
    org.scanner.read(digest_of(org.push("app", "failed")), error="damaged")
    org.push_index("app", None, [org.push("app"), org.push("app")])
    search = f"{org.path}/inventory?component=log4j-core"
    assert tags(org.owner, search) == ["app:", "app:running", "app:pulled"]
    assert tags(org.owner, f"{search}&tagged=true") == ["app:running", "app:pulled"]
    assert tags(org.owner, f"{search}&running=true") == ["app:running"]
    wait_for("the pull was not counted", lambda: tags(org.owner, f"{search}&pulled_within=30d") == ["app:pulled"])
    assert [org.owner.get(search + more)["unscanned"] for more in ("", "&tagged=true", "&running=true")] == [2, 1, 0]
    assert list(pages(org.owner, f"{search}&per_page=1"))[-1]["unscanned"] == 2


def test_members_see_only_what_they_can_read(cluster, org):
    member, stranger = Person(cluster), Person(cluster)
    enroll(cluster, org.login, member.login)
    for name in ("granted", "secret", "public"):
        for tag in "12":
            org.hold(name, org.push(name, tag, [log4j("2.14.1")]), "production")
    ok(org.owner.ask("PUT", f"{org.package('granted')}/access/users/{member.login}", {"role": "read"}), 200, 201, 204)
    ok(org.owner.ask("PUT", org.package("public") + "/visibility", {"visibility": "public"}), 200)
    search = f"{org.path}/inventory?component=log4j-core&per_page=1"
    assert tags(org.owner, search) == [f"{name}:{tag}" for name in ("public", "secret", "granted") for tag in "21"]
    assert tags(member, search) == ["public:2", "public:1", "granted:2", "granted:1"]
    assert [match["running"] for match in matches(member, search)] == [None, None, ["production"], ["production"]]
    assert tags(member, f"{search}&running=true") == ["granted:2", "granted:1"]

    for name in ("granted", "secret"):
        org.owner.registry().push_image(f"{org.login}/{name}", "unscanned", [name.encode()])
    seen = list(pages(member, search))
    assert seen[-1]["unscanned"] == 1
    ok(org.owner.ask("DELETE", org.package("secret") + "?force=true"), 204)
    assert list(pages(member, search)) == seen

    stranger.get(search, 404)
    stranger.get(f"{org.package('granted')}/inventory?component=log4j-core", 404)
    stranger.get("admin/inventory?component=log4j-core", 403)
    public = f"{org.package('public')}/inventory?component=log4j-core"
    anonymous = ok(cluster.anonymous().call("GET", f"/api/v3/{public}"), 200).json()
    assert [match["running"] for match in anonymous["matches"]] == [None, None]
    refused(stranger.ask("GET", f"{public}&running=true"), 403, "must have a role")


def test_restricted_tokens_search_only_their_packages(cluster, org):
    for name in ("app", "secret"):
        org.push(name, "1", [log4j("2.14.1")])
    query = "inventory?component=log4j-core"
    unlimited = org.owner.token
    org.owner.token = ok(cluster.admin("POST", f"admin/users/{org.owner.login}/authorizations", {
        "scopes": ["read:packages"], "note": "limited",
        "limits": [{"namespace": org.login, "package": "app"}]}), 201).json()["token"]
    assert tags(org.owner, f"{org.package('app')}/{query}") == ["app:1"]
    for path in (org.path, "user", org.package("secret")):
        ok(org.owner.ask("GET", f"{path}/{query}"), 403, 404)
    org.owner.token = unlimited
    cluster.query("UPDATE account SET sso_required = true WHERE login = %s", org.login)
    for path in (org.path, org.package("app")):
        assert "X-GitHub-SSO" in ok(org.owner.ask("GET", f"{path}/{query}"), 403).headers


def test_a_new_database_reaches_the_inventory_without_a_rescan(cluster, org):
    other = Organization(cluster, org.scanner)
    org.hold("app", org.push("app", "1", [component("xz", "5.6.0"), component("sed")]), "production")
    org.push("app", "2", [component("xz", "5.6.2")])
    other.push("tool", "1", [component("xz", "5.6.0")])
    search = "inventory?vulnerability="
    assert matches(org.owner, f"{org.path}/{search}CVE-2024-3094") == []
    org.scanner.update_database({
        ("xz", "5.6.0"): [finding("CVE-2024-3094", "critical", "5.6.2", aliases=["GHSA-rxwq-x6h5"])]})
    for name in ("CVE-2024-3094", "cve-2024-3094", "ghsa-RXWQ-x6h5"):
        [match] = matches(org.owner, f"{org.path}/{search}{name}")
        assert (match["tags"], match["running"]) == (["1"], ["production"])
        assert [(one["name"], one["vulnerability"]) for one in match["components"]] == [
            ("xz", {"id": "CVE-2024-3094", "severity": "critical", "fixed_in": "5.6.2"})]
    everywhere = ok(cluster.admin("GET", f"admin/{search}CVE-2024-3094"), 200).json()["matches"]
    assert [match["package"] for match in everywhere] == [f"{other.login}/tool", f"{org.login}/app"]
    for each in (org, other):
        wait_for("the package has no event", lambda each=each: len(
            each.owner.get(f"{each.path}/audit-log?phrase=action:package.vulnerable")) == 1)


def test_a_common_component_is_found_without_the_index(cluster, org):
    """More than 5,000 scans of the registry have the components, so each image is tested by itself."""
    org.push("app", "1", [component("common", str(n)) for n in range(25)])
    org.push("app", "2", [component("uncommon")])
    cluster.query("""INSERT INTO version_scan (manifest_id, package_id, digest, state, components)
        SELECT -n, 0, int4send(n), 'done', ARRAY(SELECT id FROM component WHERE name = 'common')
        FROM generate_series(1, 5001) n""")
    for query, count in (("", 25), ("&below=2", 2)):
        [match] = matches(org.owner, f"{org.path}/inventory?component=common{query}")
        assert (match["component_count"], len(match["components"])) == (count, min(count, 20))
    cluster.query("DELETE FROM version_scan WHERE manifest_id < 0")


def test_a_search_continues_across_many_packages_and_versions(cluster, org):
    image = org.push("app", "1", [component("needle")])
    cluster.query("""INSERT INTO package (namespace_id, name, publisher_id, published_at)
        SELECT id, 'empty-' || n, id, now() FROM account, generate_series(1, 600) n WHERE login = %s""", org.login)
    cluster.query("""INSERT INTO manifest (package_id, algorithm, digest, kind, media_type, size, pushed_by, bytes,
            variety)
        SELECT package_id, 1, sha256(int4send(n)), kind, media_type, size, pushed_by, bytes, variety
        FROM manifest, generate_series(1, 10100) n WHERE digest = decode(%s, 'hex')""", digest_of(image)[7:])
    found = list(pages(org.owner, f"{org.path}/inventory?component=needle"))
    assert [(len(page["matches"]), page["unscanned"]) for page in found] == [(0, 0), (0, 1000), (1, 1000)]


def test_violations_preview_a_policy_in_audit_mode(cluster, org):
    vulnerable = component("struts", "2.3", [finding("CVE-2017-5638")])
    org.push("app", "good", [component("sed")])
    org.push_index("app", "bad", [org.push("app", None, [vulnerable])])
    org.push("web", "bad", [vulnerable])
    violations = f"{org.path}/policy/violations"
    assert org.owner.get(violations) == {"matches": [], "unscanned": None, "cursor": None}
    ok(org.owner.ask("PUT", f"{org.path}/policy", {"mode": "audit", "vulnerabilities": {"severity": "critical"}}), 200)
    wait_for("the policy is pending", lambda: not org.owner.get(f"{org.path}/policy").get("pending"))
    assert tags(org.owner, f"{violations}?per_page=1") == ["web:bad", "app:bad"]
    [match] = matches(org.owner, f"{org.package('app')}/policy/violations")
    assert match["policy"]["state"] == "audit" and "CVE-2017-5638" in match["policy"]["violations"][0]["message"]
    member = Person(cluster)
    enroll(cluster, org.login, member.login)
    member.get(violations, 403)
    ok(org.owner.ask("DELETE", f"{org.path}/policy"), 204)
    assert matches(org.owner, violations) == []


def test_a_policy_preview_continues_after_a_page_of_other_packages(cluster, org):
    cluster.query("""INSERT INTO package (namespace_id, name, publisher_id, published_at)
        SELECT id, 'other-' || i, id, now() FROM account, generate_series(1, 1000) i WHERE login = %s""", org.login)
    org.push("app", "bad", [component("struts", "2.3", [finding("CVE-2017-5638")])])
    body = {"policy": {"mode": "enforce", "packages": ["app"], "vulnerabilities": {"severity": "critical"}}}
    first = org.owner.do("POST", f"{org.path}/policy/preview", body)
    assert first["images"] == []
    second = org.owner.do("POST", f"{org.path}/policy/preview", {**body, "cursor": first["cursor"]})
    assert ([image["tags"] for image in second["images"]], second["cursor"]) == ([["bad"]], None)
    cluster.query("DELETE FROM package WHERE publisher_id = (SELECT id FROM account WHERE login = %s)", org.login)


def test_a_policy_preview_ranks_images_by_severity(org):
    for number, severity in enumerate(("high", "critical", "low")):
        org.push("app", severity, [component(f"ranked-{severity}", findings=[finding(f"CVE-2032-{number}", severity)])])
    body = {"policy": {"mode": "enforce", "workflows": [{"repository": "linked"}]}}

    def ranked():
        images = org.owner.do("POST", f"{org.path}/policy/preview", body)["images"]
        return [image["severity"] for image in sorted(images, key=lambda image: -image["priority"])]
    wait_for("the worst image is not first", lambda: ranked() == ["critical", "high", "low"])


def test_invalid_queries_name_the_parameter(org):
    for query, field in (("", "component"), ("component=a&vulnerability=b", "component"), ("component=", "component"),
                         ("vulnerability=b&below=1", "below"), ("vulnerability=b&type=deb", "type"),
                         ("component=a&below=latest", "below"), ("component=a&pulled_within=30", "pulled_within"),
                         ("component=a&pulled_within=99999d", "pulled_within"),
                         ("component=a&running=maybe", "running"),
                         ("component=a&cursor=nonsense", "cursor"), ("component=" + "a" * 513, "component")):
        invalid(org.owner.ask("GET", f"{org.path}/inventory?{query}"), field, "invalid")


def summary(person, query, **images):
    """Waits until the keeper is idle and the summary has these counts of images."""
    def settled():
        found = person.get(f"security?{query}")
        return not found["pending"] and images.items() <= found["images"].items() and found
    return wait_for(f"the summary does not reach {images}", settled)


def image_names(person, query):
    page = person.get(f"security/images?{query}")
    assert page["total_count"] == len(page["images"])
    return [image["package"].split("/", 1)[1] + ":" + ",".join(image["tags"]) for image in page["images"]]


def preview(org, policy):
    page = ok(org.owner.ask("POST", f"{org.path}/policy/preview", {"policy": policy}), 200).json()
    return {",".join(image["tags"]): image["action"] for image in page["images"]}


def test_the_summary_agrees_with_its_lists_and_follows_changes(cluster, org):
    owner, mine = org.owner, f"owner={org.login}"
    shell = component("summary-log", "2.14", [finding("CVE-2031-1", fixed_in="2.17"), finding("CVE-2031-2", "high")])
    platforms = [org.push("app", None, [shell], architecture) for architecture in ("amd64", "arm64")]
    org.push_index("app", "multi", platforms)
    old = org.push("web", "old", [shell, component("summary-zlib", "1", [finding("CVE-2031-3", "low")])])
    org.push("web", "clean", [component("summary-zlib", "2")])
    org.scanner.read(digest_of(org.push("web", "broken")), error="not a tar archive")
    found = summary(owner, mine, total=4, scanned=3, signed=0, in_use=0, refused=0)
    assert found["vulnerabilities"] == {"critical": 1, "high": 1, "medium": 0, "low": 1, "unknown": 0}
    assert [one["package"] for one in found["top_packages"]] == [f"{org.login}/web", f"{org.login}/app"]
    assert [(one["id"], one["images"], one["fixed_in"]) for one in found["top_vulnerabilities"]] == [
        ("CVE-2031-1", 2, "2.17"), ("CVE-2031-2", 2, None), ("CVE-2031-3", 1, None)]
    assert found["truncated_at"] is None
    assert tags(owner, "inventory?vulnerability=CVE-2031-1") == ["web:old", "app:multi"]
    assert image_names(owner, f"{mine}&severity=low") == ["web:old"]
    assert image_names(owner, f"{mine}&state=unscanned") == ["web:broken"]
    assert owner.get(f"security/components?{mine}&q=ARY-") == ["summary-log", "summary-zlib"]
    second = owner.get(f"security/vulnerabilities?{mine}&severity=high,low&per_page=1&page=2")
    assert (second["total_count"], second["vulnerabilities"][0]["id"]) == (2, "CVE-2031-3")

    org.hold("app", platforms[1], "production")
    ok(owner.registry().call("GET", f"/v2/{org.login}/web/manifests/old"), 200)
    summary(owner, mine, in_use=2, critical_in_use=2)
    assert image_names(owner, f"{mine}&in_use=true") == ["app:multi", "web:old"]
    wait_for("the pull is not aggregated", lambda: not cluster.query("SELECT FROM download"))
    cluster.query("UPDATE download_version SET last_at = now() - interval '8 days'")
    summary(owner, mine, in_use=1)
    assert tags(owner, "inventory?vulnerability=CVE-2031-1&in_use=true") == ["app:multi"]
    assert owner.get(f"security/vulnerabilities?{mine}&in_use=true")["total_count"] == 2

    policy = {"mode": "enforce", "vulnerabilities": {"severity": "critical"}}
    new = org.push("web", "new")
    assert preview(org, policy) == {"multi": "spare", "old": "refuse", "broken": "refuse", "new": "wait"}
    assert preview(org, {**policy, "spare_running": False})["multi"] == "refuse"
    org.scanner.read(digest_of(new), [])
    ok(owner.ask("PUT", f"{org.path}/policy", policy), 200)
    summary(owner, mine, refused=2, violating=3)
    assert image_names(owner, f"{mine}&state=refused") == ["web:old", "web:broken"]
    ok(owner.ask("DELETE", org.version("web", old)), 204)
    ok(owner.ask("DELETE", f"{org.package('app')}/holds/production"), 204)
    assert summary(owner, mine, total=4, in_use=0, refused=2)["vulnerabilities"]["low"] == 0
    for query, field in (("owner=no-such-owner", "owner"), ("severity=hihg", "severity"), ("state=bad", "state")):
        invalid(owner.ask("GET", f"security/images?{query}"), field, "invalid")


def test_summaries_reveal_nothing_about_unreadable_packages(cluster, org):
    def everything(person):
        wait_for("the keeper is busy", lambda: not person.get("security")["pending"])
        return [[person.get(f"security{path}") for path in (
                    "", "/images?per_page=1", "/images?in_use=true", "/vulnerabilities", "/components?q=leak-")],
                list(pages(person, "inventory?vulnerability=CVE-2032-1&per_page=1")),
                list(pages(person, "inventory?vulnerability=CVE-2032-1&in_use=true"))]

    member, stranger, mine = Person(cluster), Person(cluster), f"owner={org.login}"
    enroll(cluster, org.login, member.login)
    shared = component("leak-shared", "1", [finding("CVE-2032-1", "high")])
    public = org.push("public", "1", [shared])
    org.push("granted", "1", [shared])
    ok(org.owner.ask("PUT", f"{org.package('granted')}/access/users/{member.login}", {"role": "read"}), 200, 201, 204)
    ok(org.owner.ask("PUT", org.package("public") + "/visibility", {"visibility": "public"}), 200)
    summary(member, mine, total=2, scanned=2)
    before = everything(member), everything(stranger)

    secret = component("leak-secret", "1", [finding("CVE-2032-1"), finding("CVE-2032-2")])
    org.hold("secret", org.push("secret", "1", [shared, secret]), "production")
    org.hold("public", public, "production")  # holds need a role
    assert summary(org.owner, mine, total=3, scanned=3, in_use=2)["vulnerabilities"]["critical"] == 2
    assert (everything(member), everything(stranger)) == before
    assert ok(cluster.admin("GET", f"admin/security?{mine}"), 200).json()["images"]["total"] == 3

    unlimited = org.owner.token
    org.owner.token = ok(cluster.admin("POST", f"admin/users/{org.owner.login}/authorizations", {
        "scopes": ["read:packages"], "note": "limited",
        "limits": [{"namespace": org.login, "package": "granted"}]}), 201).json()["token"]
    assert tags(org.owner, "inventory?vulnerability=CVE-2032-1") == ["granted:1", "public:1"]
    assert org.owner.get("security/components?q=leak-") == ["leak-shared"]
    org.owner.token = unlimited
    cluster.query("UPDATE account SET sso_required = true WHERE login = %s", org.login)
    assert everything(org.owner) == before[1]
    assert "X-GitHub-SSO" in ok(org.owner.ask("GET", f"security?{mine}"), 403).headers
    cluster.query("UPDATE account SET sso_required = false WHERE login = %s", org.login)

    assert stranger.get("security")["images"]["total"] > 0
    assert stranger.get("security?affiliated=true")["images"]["total"] == 0
    assert image_names(member, f"{mine}&affiliated=true") == ["granted:1", "public:1"]

    cluster.restart("gateway-1", flags=["--gateway.public_reports=off"])
    assert image_names(member, mine) == ["granted:1", "public:1"]
    assert tags(member, "inventory?vulnerability=CVE-2032-1") == ["granted:1", "public:1"]
    assert stranger.get("security")["images"]["total"] == 0
    assert tags(stranger, "inventory?vulnerability=CVE-2032-1") == stranger.get("security/components?q=leak") == []
    cluster.restart("gateway-1", flags=["--gateway.public_reports=on"])
