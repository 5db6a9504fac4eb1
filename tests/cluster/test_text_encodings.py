"""Request bodies and files with a byte-order mark, CRLF, UTF-16 or a trailing comma either work like the plain text
or fail with an error that names the cause.
"""

import json
import re

import pytest
import requests

from harness.cluster import ROOT
from harness.forges import TOKEN, GitHub
from harness.people import Person
from harness.registry import ok
from harness.run import Failed, run

SHARES_CLUSTER = True

BOM = "\ufeff"
ACCEPTED = {
    "BOM": lambda text: (BOM + text).encode(),
    "CRLF": lambda text: text.replace("\n", "\r\n").encode(),
    "UTF-16 and CRLF": lambda text: (BOM + text.replace("\n", "\r\n")).encode("utf-16-le"),
    "UTF-16 big-endian": lambda text: (BOM + text).encode("utf-16-be"),
    "no final newline": lambda text: text.rstrip().encode(),
    "blank lines": lambda text: f"\n{text}\n\n".encode(),
}
REFUSED = {
    "UTF-16 without a byte-order mark": lambda text: text.encode("utf-16-le"),
    "UTF-32": lambda text: text.encode("utf-32"),
}
REFUSED_JSON = {
    r"line \d+, column 1: trailing comma": lambda text: re.sub(r"\n}\n$", ",\n}\n", text).encode(),
    r"line 2, column 1: JSON has no comments": lambda text: text.replace("\n", "\n// note\n", 1).encode(),
}


def check(sample, result):
    """result(bytes) gives (whether it succeeded, the output). A sample that is not a string is saved as JSON."""
    is_json = not isinstance(sample, str)
    text = json.dumps(sample, indent=2, ensure_ascii=False) + "\n" if is_json else sample
    clean = result(text.encode())
    assert clean[0], clean
    for name, save in ACCEPTED.items():
        assert result(save(text)) == clean, name
    for cause, save in {**REFUSED, **(REFUSED_JSON if is_json else {})}.items():
        succeeded, output = result(save(text))
        assert not succeeded and re.search(cause, output), output
    return clean[1]


def of_command(path, command):
    def result(saved):
        path.write_bytes(saved)
        try:
            return True, command()
        except Failed as failed:
            return False, failed.output

    return result


@pytest.fixture(name="org", scope="module")
def an_organization(cluster):
    owner = Person(cluster)
    cluster.new_organization(f"saved-{owner.login}", owner.login)
    return f"saved-{owner.login}", owner.login


@pytest.fixture(name="places", scope="module")
def documents_to_change(cluster, org):
    issuer = ok(cluster.admin("POST", "admin/issuers", {"issuer": f"{cluster.url()}/{org[0]}", "audience": "a"}), 201)
    hook = ok(cluster.admin("POST", f"orgs/{org[0]}/hooks", {"config": {"url": "http://127.0.0.1:1/"}}), 201)
    places = {"issuer": f"admin/issuers/{issuer.json()['id']}", "hook": f"orgs/{org[0]}/hooks/{hook.json()['id']}"}
    yield {**places, "org": f"orgs/{org[0]}"}
    for place in places.values():
        ok(cluster.admin("DELETE", place), 204)


@pytest.mark.parametrize("method, path, body", [
    ("PUT", "{org}/quota", {"size": 50000000000, "warn_size": 40000000000}),
    ("PUT", "{org}/retention", {"rules": [{"name": "für Zoë", "tags": ["pr-*"], "keep": {"newest": 3}}]}),
    ("PATCH", "{hook}", {"events": ["quota"], "active": False}),
    ("PATCH", "{issuer}", {"rules": [{"match": {"owner": "Zoë"}, "repository": "acme/app", "packages": "read"}]}),
    ("PUT", "{issuer}/sign-in", {"client_id": "Zoë", "scopes": ["openid", "email"]}),
])
def test_request_bodies(cluster, places, method, path, body):
    def result(saved):
        answer = requests.request(method, f"{cluster.url()}/api/v3/{path.format(**places)}", data=saved, timeout=120,
                                  headers={"Authorization": f"token {cluster.env['PACKHOUSE_ADMIN_TOKEN']}"})
        return answer.ok, {name: answer.json()[name] for name in body} if answer.ok else answer.json()["message"]

    assert check(body, result) == body


def test_token_exchange(cluster):
    def result(saved):
        error = requests.post(f"{cluster.url()}/api/v3/oidc/token", data=saved, timeout=120).json()
        return error["error"] == "unsupported_grant_type", error["message"]

    check({"grant_type": "password"}, result)


def test_settings_file(cluster, tmp_path):
    path = tmp_path / "packhouse.conf"
    dump = of_command(path, lambda: run(cluster.dir / "bin/packhouse-metadb", "--dump", f"--config={path}"))
    assert "keeper.trash_window = 14d\n" in check("keeper.trash_window = 14 days\nstorage.zone = Zürich\n", dump)


def test_sync_file(cluster, org, tmp_path):
    path = tmp_path / "sync.json"
    sample = {"format": 1, "organizations": [{"login": org[0], "teams": [{"slug": "one", "description": "für Zoë"}]}]}
    sync = of_command(path, lambda: cluster.metadb("sync", "--dry-run", f"--file={path}"))
    assert f"add team {org[0]}/one" in check(sample, sync)


def test_forge_list_and_its_token_file(cluster, org, tmp_path):
    forges, token, member = tmp_path / "forges.json", tmp_path / "token", cluster.new_user().login
    forge = GitHub(org[0])
    forge.owners, forge.members = [org[1]], [member]
    sample = {"forges": [{"organization": org[0], "kind": "github", "url": forge.url, "same_logins": True,
                          "token_file": str(token)}]}

    def sync():
        return cluster.metadb("sync", "--forges", "--dry-run", f"--keeper.forges={forges}",
                              "--keeper.forge_networks=127.0.0.1")

    try:
        token.write_text(TOKEN, encoding="ascii")
        assert member in check(sample, of_command(forges, sync))
        forges.write_text(json.dumps(sample), encoding="utf-8")
        assert member in check(TOKEN + "\n", of_command(token, sync))
    finally:
        forge.close()


def test_admin_token_file(cluster, tmp_path):
    path, login = tmp_path / "token", cluster.env["PACKHOUSE_ADMIN_LOGIN"]

    def admit():
        return re.sub(r"(?m)^.*\bINFO\b.*\n", "", cluster.metadb("admin-token", f"--login={login}", f"--file={path}"))

    check(cluster.env["PACKHOUSE_ADMIN_TOKEN"] + "\n", of_command(path, admit))


def test_files_that_scripts_read(tmp_path):
    """Invitations and the login of an import."""
    path = tmp_path / "login"
    script = 'root=$1; . "$root/deploy/host/lib/common.sh"; plain_text login <"$2"'
    read = of_command(path, lambda: run("bash", "-c", script, "bash", ROOT, path).strip())
    assert check("zoë:pass word\n", read) == "zoë:pass word"
