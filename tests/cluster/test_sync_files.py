"""packhouse-metadb sync: its file as people write and save it, what is refused of it, and whose certificates count."""

import json
import os
import shutil
import ssl

import pytest

from harness.run import Failed, run
from test_sync import api, house, person, sync, wanted  # noqa: F401

SHARES_CLUSTER = True


@pytest.mark.parametrize("document, words", [
    ({"organizations": []}, "format: must be 1"), ({"format": 1}, "organizations: is missing"),
    ({"format": 1, "organizations": [7]}, "organizations[0]: must be an object, not a number"),
    ({"format": 1, "organizations": [{"login": "a", "teams": [{}]}]}, "organizations[0].teams[0].slug: is missing"),
    ({"format": 1, "organizations": [{"login": "a", "repositories": [{"name": "a/b"}]}]},
     "organizations[0].repositories[0].name: must be a valid repository name"),
    ({"format": 1, "organizations": [{"login": "a", "repositories": [{"name": "a", "source_url": "x"}]}]},
     "source_url: must be a repository URL"),
    ({"format": 1, "organizations": [{"login": "a", "repositories": [
        {"name": "a", "collaborators": [{"login": "b", "permission": "king"}]}]}]}, "permission: must be pull, triage"),
    ({"format": 1, "organizations": [{"login": "a", "teams": [{"slug": "a", "privacy": "x"}]}]}, "closed or secret"),
    ({"format": 1, "organizations": [{"login": "a", "members": [{"login": "b", "role": "owner"}]}]},
     "organizations[0].members[0].role: must be member or admin"),
    ([], "the document: must be an object"),
    ({"format": 1, "organizations": [{"login": "a", "member": []}]},
     'organizations[0].member: unknown key; did you mean "members"?'),
    ({"format": 1, "organizations": [{"login": "a", "repos": []}, {"login": "b", "repositries": []}]},
     'organizations[1].repositries: unknown key; did you mean "repositories"?'),
    ({"format": 1, "organizations": [{"login": "a", "teams": [{"slug": "c"}, {"slug": "b", "members": ["ada"]}]}]},
     'teams[1].members[0]: must be an object, not a string; write {"login": "…"}'),
    ({"format": 1, "organizations": [{"login": "a", "members": {"ada": "admin"}}]},
     "organizations[0].members: must be a list of objects, not an object"),
    ({"format": 1, "organizations": [{"login": "a", "members": [{"login": 7}]}]},
     "organizations[0].members[0].login: must be a string, not a number"),
    ({"format": 1, "organizations": [{"login": "a", "members": [{"login": "b", "role": "admin"}, {"login": "B"}]}]},
     "organizations[0].members[1]: b is listed twice")])
def test_files_that_are_wrong(sync, document, words):
    with pytest.raises(Failed) as failed:
        sync(document)
    assert words in str(failed.value)


def test_a_typo_removes_nobody(house, sync):
    """With --prune: the part that is missing is not taken for "not touched", nor anything for "none"."""
    sync(wanted(house, members=[person(house, "ada"), person(house, "bob")]))
    before = house.belong()
    with pytest.raises(Failed) as failed:
        sync(wanted(house, member=[], teams=[{"slug": "new"}]), "--prune")
    assert "organizations[0].member: unknown key" in failed.value.output
    assert house.belong() == before and not house.get(f"orgs/{house.login}/teams")


def test_other_keys_are_told_once_and_left_alone(house, cluster, tmp_path):
    tmp_path.chmod(0o755)
    path = tmp_path / "extra.json"
    document = wanted(house, id=7, teams=[{"slug": "one", "url": "x"}, {"slug": "two", "url": "y"}], repositories=[
        {"name": "web", "teams": [{"slug": "one", "permission": "push", "permissions": {"push": True}}]}])
    path.write_text(json.dumps(document), encoding="utf-8")
    said = cluster.metadb("sync", f"--file={path}")
    assert "organizations[0].id: unknown key, ignored" in said
    assert said.count(".url: unknown key") == 1 and f"add team {house.login}/two" in said
    assert ".permissions: unknown key, ignored" in said


def test_team_with_a_chinese_name_gets_the_slug_in_the_file(house, sync):
    document = wanted(house, teams=[{"slug": "backend", "name": "后端组"}, {"slug": "前端组"}])
    sync(document)
    assert house.get(f"orgs/{house.login}/teams/backend")["name"] == "后端组"
    assert len(house.get(f"orgs/{house.login}/teams")) == 2 and not sync(document)


@pytest.mark.parametrize("encoding, ends", [("utf-8-sig", "\r\n"), ("utf-16", "\n"), ("utf-8", "\r")])
def test_files_as_editors_save_them(house, cluster, tmp_path, encoding, ends):
    tmp_path.chmod(0o755)
    path = tmp_path / "saved.json"
    text = json.dumps(wanted(house, teams=[{"slug": "one", "description": "für Zoë"}]), indent=1, ensure_ascii=False)
    path.write_bytes(text.replace("\n", ends).encode(encoding))
    assert f"add team {house.login}/one" in cluster.metadb("sync", f"--file={path}")
    assert house.get(f"orgs/{house.login}/teams")[0]["description"] == "für Zoë"
    path.write_bytes(text.encode("latin-1"))
    with pytest.raises(Failed) as failed:
        cluster.metadb("sync", f"--file={path}")
    assert "0xFC is not UTF-8" in failed.value.output


def test_names_with_blanks_and_words_in_capitals(house, sync):
    document = wanted(house, members=[{"login": f" {house.people['ada']} ", "role": "Member"}],
                      teams=[{"slug": "one ", "privacy": "Secret"}])
    document["format"] = "1"
    document["organizations"][0]["login"] = f" {house.login.upper()} "
    lines = sync(document)
    assert f"add team {house.login}/one" in lines and house.people["ada"] in house.belong()
    assert house.get(f"orgs/{house.login}/teams")[0]["privacy"] == "secret"


@pytest.mark.skipif(os.geteuid() != 0, reason="puts another folder in the place of the system's CAs")
def test_outgoing_ca_alone_is_trusted(house, cluster, api, tmp_path):
    """Also when libcurl's own folder has the server's CA."""
    system = tmp_path / "certs"
    system.mkdir()
    for name in ("ours", "other"):
        run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", f"/CN={name}", "-days", "9",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", tmp_path / f"{name}.key",
            "-out", tmp_path / f"{name}.crt")
    shutil.copy(tmp_path / "ours.crt", system / "ours.pem")
    shutil.copy(tmp_path / "other.crt", system / "ca-certificates.crt")
    run("openssl", "rehash", system)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "ours.crt", tmp_path / "ours.key")
    api.server.socket = context.wrap_socket(api.server.socket, server_side=True)
    api.url = api.url.replace("http:", "https:")
    api.fill(house)

    def call(*flags):
        return run("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/ssl/certs && exec "$@"', system,
                   cluster.dir / "bin/packhouse-metadb", "sync", f"--url={api.url}", "--org", house.login, "--dry-run",
                   f"--config={cluster.dir}/packhouse.conf", *flags)

    assert "add repository" in call()
    assert "add repository" in call(f"--gateway.outgoing_ca={tmp_path}/ours.crt")
    with pytest.raises(Failed, match="certificate"):
        call(f"--gateway.outgoing_ca={tmp_path}/other.crt")
    with pytest.raises(Failed, match="No such file"):
        call(f"--gateway.outgoing_ca={tmp_path}/none.crt")
