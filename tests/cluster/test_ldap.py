"""Sign-in and sync with a real slapd. The tests run in order, and share one directory."""

import concurrent.futures
import json
import socket
import struct
import time
import uuid

import pytest

from harness.client import new_shell  # noqa: F401 (a fixture)
from harness.cluster import User
from harness.directory import add, attempt, developers, pull, run_test, sign_in, start_registry, suspended, with_token
from harness.ldap_mock import RangedDirectory
from harness.problems import wait_for_no_problem, wait_for_problem
from harness.provider import Browser
from harness.registry import ok
from harness.run import wait_for
from harness.slapd import (AD_BASE, BASE, LIMITED, READER, READER_PASSWORD, Slapd, group, ldif, make_certificate,
                           password_of, person, sync, synced, user_dn)

TAKES_LONG = True
DEVELOPERS, BACKEND, ADMINS = (f"cn={name},ou=groups,{BASE}" for name in ("developers", "backend", "admins"))
UNIQUE, POSIX, NAMESAKE = f"cn=unique,ou=groups,{BASE}", f"cn=posix,ou=groups,{BASE}", f"cn=developers,ou=other,{BASE}"
STAFF = ["bob", "cy", "dee"]
LOCKED = "000001010000Z"


@pytest.fixture(name="slapd", scope="module")
def start_slapd():
    """Ada and the staff are developers through `backend`, and the two groups contain each other."""
    server = Slapd("".join([
        *(person(f"filler{i}") for i in range(510)),  # more than one page
        *(person(name) for name in ("ada", "eve", "First.Last", "local", "root1", *STAFF)),
        group(DEVELOPERS, BACKEND), group(NAMESAKE, user_dn("eve")), group(ADMINS, user_dn("root1")),
        group(BACKEND, DEVELOPERS, "UID=Ada, OU=People, DC=example, DC=org", *map(user_dn, STAFF)),
        ldif(UNIQUE, {"objectClass": "groupOfUniqueNames", "uniqueMember": user_dn("ada")}),
        ldif(POSIX, {"objectClass": "posixGroup", "gidNumber": 1, "memberUid": "ada"})]))
    yield server
    server.stop()


@pytest.fixture(name="cluster", scope="module")
def start_with_directory(start_cluster, slapd):
    cluster = start_registry(start_cluster, slapd.settings(), "CN=Developers, OU=Groups, DC=example, DC=org")
    yield cluster
    cluster.stop()


def set_password(cluster, login, password):
    link = ok(cluster.admin("POST", f"admin/users/{login}/password-setup"), 201).json()
    ok(Browser(cluster).call("PUT", "password", {"setup_token": link["setup_token"], "password": password}), 204)


def test_a_new_user_joins_the_team_and_loses_access_with_the_directory(cluster, slapd):
    preview = run_test(cluster, cluster.directory, username="ada")["user"]
    assert sorted(preview["groups"]) == sorted([DEVELOPERS, BACKEND, UNIQUE, POSIX])
    assert (preview["account"], preview["sign_in"]) == ("ada", "creates_account")
    assert {"organization": "acme", "team": "developers", "team_name": "developers",
            "role": "member"} in preview["roles"]

    browser, ada = with_token(cluster, "ada")
    assert pull(ada) == 200
    for client, url in ((browser, slapd.url), (Browser(cluster), None)):
        assert ok(client.call("GET", "session"), 200).json()["sign_in"]["directories"] == [{"issuer": url}]
    assert ok(browser.call("GET", "user"), 200).json()["email"] == "ada@example.org"
    assert pull(with_token(cluster, "eve")[1]) == 403, "a group with the same cn gave its roles"
    assert pull(User(cluster, "ada", password_of("ada"))) == 401
    stored = "SELECT groups, verified_at > last_used_at FROM account_identity WHERE subject = %s"
    assert sync(cluster, cluster.directory)["users"] == 2
    assert cluster.query(stored, preview["subject"]) == [(sorted(preview["groups"]), True)]

    slapd.replace(BACKEND, "member", DEVELOPERS, *map(user_dn, STAFF))
    sync(cluster, cluster.directory)
    assert pull(ada) == 403
    slapd.replace(DEVELOPERS, "member", BACKEND, user_dn("ada"))
    slapd.replace(user_dn("eve"), "pwdAccountLockedTime", "20260101000000Z")  # after wrong passwords
    slapd.replace(user_dn("ada"), "pwdAccountLockedTime", LOCKED)
    sync(cluster, cluster.directory)
    assert (suspended(cluster), pull(ada), browser.call("GET", "user").status_code) == ({"ada"}, 401, 401)

    slapd.replace(user_dn("ada"), "pwdAccountLockedTime")
    slapd.replace(user_dn("eve"), "pwdAccountLockedTime", LOCKED)
    sync(cluster, cluster.directory)
    assert (suspended(cluster), pull(ada)) == ({"eve"}, 200)
    ok(cluster.admin("PUT", "users/eve/suspended"), 204)
    slapd.replace(user_dn("eve"), "pwdAccountLockedTime")
    sync(cluster, cluster.directory)
    assert suspended(cluster) == {"eve"}, "the sync lifted an administrator's suspension"
    ok(cluster.admin("DELETE", "users/eve/suspended"), 204)


def test_wrong_credentials_are_refused_and_counted_by_entry(cluster):
    ok(attempt(cluster, "ada", ""), 422)
    for name in ("ad*", "ada)(uid=ada", "ad\\61", "nobody"):
        ok(attempt(cluster, name, password_of("ada")), 401)
    statuses = [attempt(cluster, " " * i + "filler1", "wrong").status_code for i in range(1, 13)]
    assert (statuses[0], statuses[-1]) == (401, 429)
    ok(attempt(cluster, "filler1"), 429)
    assert cluster.query("SELECT 1 FROM audit WHERE action = 'user.sign_in_failed' AND detail ? 'subject'")


def test_accounts_follow_the_entry_and_not_its_name(cluster, slapd):
    assert sign_in(cluster, "first.last", password_of("First.Last")).login == "first-last"
    slapd.change(f"dn: {user_dn('First.Last')}\nchangetype: modrdn\nnewrdn: uid=renamed\ndeleteoldrdn: 1\n\n"
                 + person("first.last"))
    assert sign_in(cluster, "renamed", password_of("First.Last")).login == "first-last"
    ok(cluster.admin("POST", "admin/users", {"login": "local", "email": "l@example.org"}), 201)
    for name in ("first.last", "local"):
        assert "belongs to another account" in ok(attempt(cluster, name), 403).text
    ok(cluster.admin("PATCH", cluster.directory, {"link_by_username": True}), 200)
    assert sign_in(cluster, "local").login == "local"
    ok(attempt(cluster, "first.last"), 403)


def test_a_namesake_in_another_directory_does_not_take_over_the_account(cluster, slapd):
    other = add(cluster, slapd.settings(url=slapd.start_tls_url, link_by_username=True))
    assert run_test(cluster, other, username="local")["user"]["sign_in"] == "username_taken"
    ok(cluster.admin("DELETE", other), 204)


def test_mass_removals_wait_for_confirmation(cluster, slapd, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    number = cluster.directory.rpartition("/")[2]
    for name in STAFF:
        sign_in(cluster, name)
    assert "role: member of acme/developers" in packhouse("directory", "test", number, "bob")

    packhouse("directory", "update", number, "--bind-dn", LIMITED, "--sync-interval", "1h")
    assert "Size limit exceeded" in packhouse.error("directory", "sync", number)
    wait_for_problem(cluster, "directory_sync_failing", "raise the server's limit")
    assert (suspended(cluster), developers(cluster)) == (set(), {"ada", *STAFF})

    slapd.replace(BACKEND, "member", user_dn("eve"))
    slapd.delete(user_dn("local"))
    packhouse("directory", "update", number, "--bind-dn", READER)
    assert synced(cluster, cluster.directory)["held"] == 3
    assert "3 removals need confirmation" in packhouse.error("directory", "sync", number, "--removals", 2)
    assert "held: remove roles of bob" in packhouse("directory", "show", number)
    wait_for_problem(cluster, "directory_removals_held", "3 removals")
    assert (suspended(cluster), developers(cluster)) == ({"local"}, {"ada", "eve", *STAFF})
    packhouse("directory", "sync", number, "--removals", 3)
    assert (suspended(cluster), developers(cluster)) == ({"local"}, {"ada", "eve"})
    wait_for_no_problem(cluster, "directory_removals_held")
    wait_for_no_problem(cluster, "directory_sync_failing")


def test_disabled_users_are_suspended_while_missing_entries_are_held(cluster, slapd):
    def hours_from_now(hours):
        return time.strftime("%Y%m%d%H%M", time.gmtime(time.time() + 3600 * hours))

    leavers = {"end": ("pwdEndTime", "2020010100Z"), "start": ("pwdStartTime", "20990101000000.5Z"),
               "lock": ("nsAccountLock", "True"), "shadow": ("shadowExpire", 1),
               "east": ("krbPrincipalExpiration", hours_from_now(3) + "+0800")}
    stayers = {"west": ("pwdEndTime", hours_from_now(-3) + "-0800"), "unlocked": ("nsAccountLock", "FALSE"),
               "never": ("shadowExpire", -1), "later": ("shadowExpire", 99999)}
    missing, before = ["gone1", "gone2", "gone3"], suspended(cluster)
    for name in (*leavers, *stayers, *missing):
        slapd.change(person(name, objectClass=["inetOrgPerson", "extensibleObject"]))
        sign_in(cluster, name)
    for name, change in (leavers | stayers).items():
        slapd.replace(user_dn(name), *change)
    slapd.delete(*map(user_dn, missing))
    slapd.replace(BACKEND, "member", DEVELOPERS)
    assert sorted(sync(cluster, cluster.directory)["removals"]) == [f"suspend {name} (removed)" for name in missing]
    assert (suspended(cluster) - before, developers(cluster)) == ({*leavers}, {"ada"})
    assert "disabled" in ok(attempt(cluster, "lock"), 403).text
    assert "disabled" not in ok(attempt(cluster, "lock", "wrong"), 401).text

    cluster.query("UPDATE directory_limit SET shadow_grace_until = '2099-01-01 12:00Z' RETURNING 1")  # as if upgraded
    slapd.replace(user_dn("later"), "shadowExpire", 1)
    sync(cluster, cluster.directory, removals=3)
    wait_for_problem(cluster, "directory_users_expiring", "suspends them on 2099-01-01")
    assert suspended(cluster) & {"later", *missing} == {*missing}
    cluster.query("UPDATE directory_limit SET shadow_grace_until = now() RETURNING 1")
    assert sync(cluster, cluster.directory)["warnings"] == []
    assert "later" in suspended(cluster)


def test_a_link_to_a_successor_revives_nothing_of_the_leaver(cluster, slapd, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    slapd.change(person("kim"))
    slapd.replace(BACKEND, "member", user_dn("kim"))
    leaver = with_token(cluster, "kim")[1]
    slapd.replace(user_dn("kim"), "pwdAccountLockedTime", LOCKED)
    slapd.change(f"dn: {user_dn('kim')}\nchangetype: modrdn\nnewrdn: uid=left\ndeleteoldrdn: 1\n\n" + person("kim"))
    slapd.replace(BACKEND, "member", user_dn("left"))
    sync(cluster, cluster.directory)
    assert "removed or disabled entry" in ok(attempt(cluster, "kim"), 403).text
    assert "packhouse user release kim" in packhouse("directory", "test", cluster.directory.rpartition("/")[2], "kim")

    subject = run_test(cluster, cluster.directory, username="kim")["user"]["subject"]
    ok(cluster.admin("POST", "admin/users/kim/identities", {"issuer": slapd.url, "subject": subject}), 201)
    sync(cluster, cluster.directory)
    assert "kim" in suspended(cluster)
    assert run_test(cluster, cluster.directory, username="kim")["user"]["sign_in"] == "existing_account"
    successor = with_token(cluster, "kim")[1]
    sync(cluster, cluster.directory)
    assert (pull(leaver), pull(successor)) == (401, 403)


def test_a_mapped_group_that_is_not_found_is_reported(cluster, slapd):
    mapping = ok(cluster.admin("POST", "orgs/acme/group-mappings", {
        "issuer": slapd.url, "group": user_dn("ada"), "role": "member"}), 201).json()
    assert len(sync(cluster, cluster.directory)["warnings"]) == 1
    wait_for_problem(cluster, "directory_group_missing", f"{user_dn('ada')} is mapped in acme")
    ok(cluster.admin("DELETE", f"orgs/acme/group-mappings/{mapping['id']}"), 204)
    assert synced(cluster, cluster.directory)["warnings"] == []


def test_syncs_extend_a_sign_in_only_up_to_the_renewal_limit(cluster, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    ada = with_token(cluster, "ada")[1]
    cluster.query("UPDATE account_identity SET last_used_at = now() - interval '3 days'"
                  " WHERE account_id = (SELECT id FROM account WHERE login = 'ada') RETURNING 1")
    cluster.query("UPDATE sign_in_policy SET max_sign_in_age = 86400 RETURNING 1")
    assert pull(ada) == 200
    packhouse("directory", "set", cluster.directory.rpartition("/")[2], "--renewal-limit", "2d")
    assert ok(cluster.admin("PATCH", cluster.directory, {"enabled": True}), 200).json()["renewal_limit"] == 2 * 86400
    synced(cluster, cluster.directory)
    assert pull(ada) == 401
    cluster.query("UPDATE sign_in_policy SET max_sign_in_age = NULL RETURNING 1")
    assert pull(ada) == 200


def test_an_organization_can_require_the_directory(cluster, slapd):
    ok(cluster.admin("PUT", "orgs/acme/sso", {"issuer": slapd.url}), 200)
    assert "/login?return_to=" in ok(Browser(cluster).get("/orgs/acme/sso"), 303).headers["Location"]
    browser, ada = with_token(cluster, "ada")
    ok(cluster.admin("PATCH", "orgs/acme", {"sso_required": True}), 200)
    assert pull(ada) == 403
    ok(browser.call("PUT", f"user/tokens/{ada.token_id}/sso/acme"), 204)
    assert pull(ada) == 200
    ok(cluster.admin("PATCH", "orgs/acme", {"sso_required": False}), 200)


def test_the_last_administrator_confirms_with_the_directory_and_is_not_suspended(cluster, slapd, packhouse):
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    assert "full DN" in packhouse.error("group", "map", "admins", "--site-admin")
    document = json.dumps({"group_mappings": [{"issuer": slapd.url, "group": ADMINS.upper()}]})
    assert ADMINS in packhouse.attempt("apply", "-", "--dry-run", stdin=document).stdout
    packhouse("group", "map", ADMINS, "--site-admin")
    browser = sign_in(cluster, "root1")
    ok(browser.call("POST", "session/elevation", {"password": "wrong"}), 403)
    ok(browser.call("POST", "session/elevation", {"password": password_of("root1")}), 201)
    admins = cluster.query("UPDATE account SET site_admin = false WHERE site_admin AND login <> 'root1' RETURNING id")
    try:
        slapd.delete(user_dn("root1"))
        ok(browser.call("POST", f"{cluster.directory}/sync", {}), 202)
        wait_for("the sync does not end", lambda: cluster.query("SELECT 1 FROM directory WHERE NOT sync_pending"))
    finally:
        cluster.query("UPDATE account SET site_admin = true WHERE id = ANY (%s)", [one for one, in admins])
    wait_for_problem(cluster, "directory_sync_incomplete", "root1 is removed in the directory")
    assert sync(cluster, cluster.directory)["warnings"] == []
    assert "root1" in suspended(cluster)


def test_the_bind_password_goes_only_to_a_verified_server(cluster, slapd):
    path, password = cluster.directory, {"bind_password": READER_PASSWORD}
    for change in ({"url": slapd.start_tls_url}, {"ca_certificate": None}, {"bind_password": None},
                   {"url": f"{slapd.url}/{BASE}", **password}, {"user_filter": "(uid=%s)"}, {"base_dn": "example.org"},
                   {"user_filter": "(a=b))(|(c=d)"}, {"login_attribute": "uid=*"}, {"ca_certificate": "x", **password}):
        ok(cluster.admin("PATCH", path, change), 422)
    ok(cluster.admin("GET", path.replace("directories", "issuers")), 404)
    assert READER_PASSWORD not in json.dumps([cluster.admin("GET", path).json(), cluster.query(
        "SELECT bind_password FROM directory UNION ALL SELECT detail::text FROM audit")])

    other_ca = make_certificate(slapd.dir, "other")
    for url, ca, error in ((slapd.url, other_ca, "cannot verify"), (slapd.start_tls_url, None, "cannot verify"),
                           (slapd.url.replace("127.0.0.1", "localhost"), slapd.ca, "hostname mismatch"),
                           (slapd.start_tls_url, slapd.ca, None)):
        ok(cluster.admin("PATCH", path, {"url": url, "ca_certificate": ca, **password}), 200)
        message = run_test(cluster, path)["message"]
        assert message is None if error is None else error in message
    sign_in(cluster, "ada")
    ok(cluster.admin("PATCH", path, {"bind_password": "wrong"}), 200)
    assert "rejects bind_dn" in run_test(cluster, path)["message"]
    ok(attempt(cluster, "ada"), 503)


def test_attempts_during_an_outage_count_only_against_local_passwords(cluster):
    def tries():
        return cluster.query("SELECT sum(tries) FROM sign_in_try WHERE remote <> '' AND login <> ALL (%s)",
                             ["# failures", "# entries"])[0][0]

    local = cluster.new_user().login
    set_password(cluster, local, "a local password")
    cluster.query("DELETE FROM sign_in_try RETURNING 1")
    cluster.query("SELECT sign_in_try_add('ada', '127.0.0.1', 10, 100, '1 hour')")
    for name, total in (("ada", 1), ("first.last", 1), (local, 2)):
        ok(attempt(cluster, name), 503)
        assert tries() == total, name


def test_a_silent_directory_delays_neither_pulls_nor_local_passwords(cluster):
    set_password(cluster, cluster.owner.login, "a local password")
    ok(cluster.admin("PATCH", cluster.directory, {"enabled": False}), 200)
    with socket.create_server(("127.0.0.1", 0)) as silent, concurrent.futures.ThreadPoolExecutor() as pool:
        silent.settimeout(120)
        path = add(cluster, {"url": f"ldaps://127.0.0.1:{silent.getsockname()[1]}", "kind": "openldap",
                             "base_dn": BASE})
        waiting = pool.submit(attempt, cluster, "ada")
        connections = [silent.accept()[0] for _ in ("keeper", "gateway")]
        assert pull(cluster.owner) == 200
        sign_in(cluster, cluster.owner.login, "a local password")
        for connection in connections:
            connection.close()
        ok(waiting.result(), 503)
    ok(cluster.admin("DELETE", path), 204)


def sid(rid):
    return struct.pack("<BB6s5I", 1, 5, b"\0\0\0\0\0\5", 21, 40, 41, 42, rid)


def ad_user(cn, name, **more):
    return ldif(f"CN={cn},{AD_BASE}", {
        "objectClass": "user", "objectCategory": "person", "sAMAccountName": name, "objectSid": sid(1104),
        "objectGUID": uuid.uuid5(uuid.NAMESPACE_DNS, name).bytes_le, "userPassword": password_of(name),
        "userPrincipalName": f"{name}.mail@corp.test", "userAccountControl": 512, "primaryGroupID": 513,
        "accountExpires": 2**63 - 1, "msDS-PrincipalName": f"HQ\\{name}", **more})


def test_active_directory_attributes(cluster, slapd, packhouse):
    def ad_group(cn, rid, *members, kind=-2147483646):
        return ldif(f"CN={cn},{AD_BASE}", {"objectClass": "group", "objectSid": sid(rid), "groupType": kind,
                                           "member": [f"CN={member},{AD_BASE}" for member in members]})

    slapd.change("".join([
        ldif(AD_BASE, {"objectClass": "domain", "dc": "corp"}),
        ldif(f"dc=zones,{AD_BASE}", {"objectClass": ["referral", "extensibleObject"], "dc": "zones",
                                     "ref": f"{slapd.start_tls_url}/{BASE}"}),
        ad_user("Doe\\, Zoë (IT)", "zoe"), ad_user("Temp", "temp", accountExpires=0), ad_group("Domain Users", 513),
        ad_group("Everyone", 1200, "Domain Users"), ad_group("ÉŁΣЖ İT", 1201, "Doe\\, Zoë (IT)"),
        ad_group("Mailing List", 1202, "Doe\\, Zoë (IT)", kind=2)]))
    packhouse("login", cluster.url(), stdin=cluster.env["PACKHOUSE_ADMIN_TOKEN"])
    (packhouse.home / "ca.crt").write_text(slapd.ca)
    added = packhouse.json("directory", "add", slapd.url, "--kind", "active_directory", "--base-dn", AD_BASE,
                           "--bind-dn", READER, "--bind-password", "-", "--ca", "ca.crt", stdin=READER_PASSWORD)
    path = f"admin/directories/{added['id']}"
    groups = [f"cn={cn},{AD_BASE}" for cn in ("domain users", "everyone", "éłσж İt")]
    zoe = run_test(cluster, path, username="zoe")["user"]
    assert (zoe["subject"], sorted(zoe["groups"])) == (str(uuid.uuid5(uuid.NAMESPACE_DNS, "zoe")), groups)
    assert sign_in(cluster, "hq\\Zoe", password_of("zoe")).login == "zoe"
    dns = AD_BASE.replace("dc=", "").replace(",", ".")
    for name, found in ((f"zoe@{dns}", True), (f"{dns}\\zoe", True), ("BRANCH\\zoe", False), (f"zoe@a.{dns}", False)):
        assert run_test(cluster, path, username=name)["ok"] == found, name
    ok(cluster.admin("PUT", "users/zoe/site_admin"), 204)
    browser = sign_in(cluster, "zoe.mail@corp.test", password_of("zoe"))
    ok(browser.call("POST", "session/elevation", {"password": password_of("zoe")}), 201)
    sign_in(cluster, "temp")
    before = suspended(cluster)
    assert (sync(cluster, path)["error"], suspended(cluster)) == (None, before)
    assert cluster.query("SELECT groups FROM account_identity WHERE subject = %s", zoe["subject"]) == [(groups,)]

    slapd.replace(zoe["dn"], "userAccountControl", 514)
    slapd.replace(f"CN=Temp,{AD_BASE}", "accountExpires", 132_000_000_000_000_000)  # in 2019
    assert "expired" in ok(attempt(cluster, "temp"), 403).text
    sync(cluster, path)
    assert suspended(cluster) == before | {"zoe", "temp"}
    packhouse("directory", "remove", added["id"], "--yes")
    assert slapd.url not in packhouse("directory", "list")


def test_ranged_members_are_read_completely_or_not_at_all(cluster, slapd):
    with RangedDirectory(slapd.dir) as server:
        path = add(cluster, slapd.settings(url=server.url, kind="active_directory"))
        synced(cluster, path)
        subject = str(uuid.UUID(bytes_le=server.GUID))
        for spelling, status in ((server.USER, 422), (subject.upper(), 201)):
            ok(cluster.admin("POST", f"admin/users/{cluster.owner.login}/identities",
                             {"issuer": server.url, "subject": spelling}), status)
        for server.truncated in (False, True):
            assert (sync(cluster, path)["error"] is not None) == server.truncated
            assert cluster.query("SELECT groups FROM account_identity WHERE subject = %s", subject) == [
                ([server.GROUP.lower()],)]
        server.shutdown()
    ok(cluster.admin("PATCH", path, {"url": "ldaps://127.0.0.1:3269", "bind_password": READER_PASSWORD}), 200)
    assert "global catalog" in run_test(cluster, path)["message"]


def test_bind_passwords_are_among_the_stored_secrets(cluster):
    cluster.metadb("secrets", "decrypt")
    assert (READER_PASSWORD,) in cluster.query("SELECT bind_password FROM directory")
