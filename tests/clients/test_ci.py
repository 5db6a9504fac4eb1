"""The login scripts in deploy/ci and the workflows of the web UI's wizard, run as a CI runner would run them."""

import contextlib
import json
import re
import secrets
import shutil
import subprocess
import urllib.parse
import zlib

import pytest
import yaml

from harness.cluster import ROOT
from harness.issuer import Issuer, Key
from harness.mock import send
from harness.passwords import set_password
from harness.people import OWNER_SCOPES, Person
from harness.policy import Jobs, Project
from harness.registry import Registry, ok
from harness.run import run

SHARES_CLUSTER = True

CI = ROOT / "deploy/ci"


class Forge(Issuer):
    """Signs tokens for its jobs. GitHub's jobs request them."""

    SECRET = "secret-of-the-job"
    job = {"owner_id": "42", "repository": "ci-of-acme/app"}

    def job_token(self, audience, **claims):
        return self.token(aud=audience, **self.job, **claims)

    def answer(self, request):
        asked = re.fullmatch(r"/sign\?job=7&audience=([\w.%]+)", request.path)
        if not asked:
            super().answer(request)
        elif request.headers["Authorization"] == f"Bearer {self.SECRET}":
            token = self.job_token(urllib.parse.unquote(asked.group(1)))
            send(request, 200, f'{{"count": 1, "value": "{token}"}}'.encode())
        else:
            send(request, 401, {})


@pytest.fixture(name="forge", scope="module")
def known_forge(shared_cluster):
    shared_cluster.new_organization("ci-of-acme", shared_cluster.env["PACKHOUSE_ADMIN_LOGIN"])
    ok(shared_cluster.admin("POST", "orgs/ci-of-acme/repos", {"name": "app"}), 201)
    forge = Forge([Key("ES256", "key of the forge")])
    made = ok(shared_cluster.admin("POST", "admin/issuers", {
        "issuer": forge.url, "audience": shared_cluster.env["PACKHOUSE_REGISTRY"], "rules": [
            {"match": {"owner_id": "42"}, "repository": "{repository}", "packages": "write"}]}), 201).json()
    yield forge
    forge.close()
    ok(shared_cluster.admin("DELETE", f"admin/issuers/{made['id']}"), 204)


class Runner:
    """Of a forge: its jobs have a home of their own, and no other programs than these."""

    def __init__(self, folder, *programs, **variables):
        self.home, self.bin = folder / "home", folder / "bin"
        self.home.mkdir()
        self.bin.mkdir()
        for program in programs:
            (self.bin / program).symlink_to(shutil.which(program))
        self.variables = {"PATH": str(self.bin), "HOME": str(self.home),
                          "REGISTRY_AUTH_FILE": str(self.home / "auth.json"), **variables}

    def add_busybox(self):
        """All that Docker's image has beside docker."""
        busybox = shutil.which("busybox")
        for applet in subprocess.run([busybox, "--list"], stdout=subprocess.PIPE, text=True, check=True).stdout.split():
            (self.bin / applet).symlink_to(busybox)

    def run(self, script, **variables):
        """(status, log) of a step"""
        done = subprocess.run([self.bin / "sh", "-e", "-c", script], env={**self.variables, **variables},
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              timeout=600, check=False)
        return done.returncode, done.stdout


def run_action(runner, given, **variables):
    """Runs action.yml with these inputs as GitHub would. Returns (status, log)."""
    action = yaml.safe_load((CI / "action.yml").read_text(encoding="utf-8"))
    assert given.keys() <= action["inputs"].keys()
    inputs = {name: given.get(name, about.get("default")) for name, about in action["inputs"].items()}
    [step] = action["runs"]["steps"]
    values = {name: re.sub(r"\$\{\{ inputs\.([\w-]+) \}\}", lambda found: inputs[found.group(1)], text)
              for name, text in step["env"].items()}
    assert (action["runs"]["using"], step["shell"]) == ("composite", "sh")
    return runner.run(step["run"], GITHUB_ACTION_PATH=str(CI), **values, **variables)


def job_of_github(folder, forge, *programs, **variables):
    return Runner(folder, "sh", "curl", "sed", "tr", *programs, GITHUB_ACTIONS="true",
                  ACTIONS_ID_TOKEN_REQUEST_URL=f"{forge.url}/sign?job=7", ACTIONS_ID_TOKEN_REQUEST_TOKEN=forge.SECRET,
                  **variables)


def test_github_job_logs_in_and_pushes(shared_cluster, production_site, forge, docker, docker_archive, tmp_path):
    runner = job_of_github(tmp_path, forge, "docker", DOCKER_HOST=docker.socket, GITHUB_OUTPUT=str(tmp_path / "output"))
    status, log = run_action(runner, {"registry": f"https://{production_site.registry}"})
    assert status == 0, log
    # Tokens appear in the log only in GitHub's masking commands.
    assert len(re.findall(r"^::add-mask::(eyJ|ph_)[\w.-]+$", log, flags=re.M)) == 2
    assert not re.search(r"eyJ|ph_|" + forge.SECRET, re.sub("^::add-mask::.*$", "", log, flags=re.M)), log
    output, token = (tmp_path / "output").read_text().strip().split("=")
    assert output == "token" and f"::add-mask::{token}\n" in log
    ok(Registry(shared_cluster.url(), "ci", token).call("GET", "/api/v3/repos/ci-of-acme/app"), 200)
    docker("load", "-i", docker_archive)
    name = f"{production_site.registry}/ci-of-acme/app:github"
    status, log = runner.run(f"docker tag example/image:latest {name}; docker push {name}; docker rmi {name}")
    assert status == 0, log


def test_failed_login_is_explained_in_the_job_log(production_site, forge, tmp_path):
    runner = job_of_github(tmp_path, forge, "podman")
    registry = {"registry": f"https://{production_site.registry}"}
    for words, given, variables in (
            ("add 'permissions: {id-token: write}'", registry, {"ACTIONS_ID_TOKEN_REQUEST_URL": ""}),
            ("returned no OIDC token", registry, {"ACTIONS_ID_TOKEN_REQUEST_TOKEN": "x"}),
            ("rejected the job's token: ", {**registry, "audience": "else"}, {}),
            ("expires_in", {**registry, "expires-in": "5"}, {}),
            ("invalid registry 'localhost/acme/app'", {"registry": "localhost/acme/app"}, {})):
        status, log = run_action(runner, given, **variables)
        assert status == 1 and words in log, log


def gitlab_job(production_site, forge):
    """The template, and the variables that GitLab makes of it."""
    template = yaml.safe_load((CI / "gitlab.yml").read_text(encoding="utf-8"))[".packhouse"]
    assert template["id_tokens"] == {"PACKHOUSE_JWT": {"aud": "$PACKHOUSE"}}
    return template, {"PACKHOUSE": f"https://{production_site.registry}",
                      "PACKHOUSE_JWT": forge.job_token(production_site.registry)}


@pytest.mark.parametrize("tool", ["podman", "buildah"])
def test_gitlab_job_logs_in_and_out(production_site, forge, tool, tmp_path):
    template, variables = gitlab_job(production_site, forge)
    runner = Runner(tmp_path, "sh", "curl", "sed", "tr", tool, **variables)
    status, log = runner.run("\n".join(template["before_script"]))
    assert status == 0 and "ph_" not in log, log
    assert runner.run(f"{tool} login --get-login {production_site.registry}") == (0, "ci\n")
    status, log = runner.run("\n".join(template["after_script"]))
    assert status == 0, log
    assert runner.run(f"{tool} login --get-login {production_site.registry}")[0] != 0


def test_gitlab_job_logs_in_with_busybox_and_no_curl(production_site, http_site, forge, docker, tmp_path):
    """Which has busybox, and no curl."""
    template, variables = gitlab_job(production_site, forge)
    variables["PACKHOUSE"] = f"http://{http_site.registry}"  # the TLS handshake of Debian's BusyBox fails at nginx
    runner = Runner(tmp_path, "docker", DOCKER_HOST=docker.socket, **variables)
    runner.add_busybox()
    status, log = runner.run("\n".join(template["before_script"]))
    assert status == 0 and "ph_" not in log, log
    assert http_site.registry in (runner.home / ".docker/config.json").read_text()
    status, log = runner.run("\n".join(template["after_script"]))
    assert status == 0, log
    assert http_site.registry not in (runner.home / ".docker/config.json").read_text()


@pytest.mark.large
def test_login_falls_back_to_pulls_if_the_registry_is_read_only(start_cluster, tmp_path_factory):
    cluster = start_cluster(production=False, storage=1, gateways=1, workers=1)  # BusyBox needs plain HTTP
    with contextlib.closing(Jobs(cluster)) as jobs:
        project = Project(cluster, jobs)
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}))
        image = f"docker://{cluster.url().partition('://')[2]}/{project.name}:built"
        for programs in ["sh", "curl", "sed", "tr"], []:
            runner = Runner(tmp_path_factory.mktemp("job"), "podman", "skopeo", *programs,
                            PACKHOUSE_JWT=jobs.token(repository=project.repository, access="write"))
            if not programs:
                runner.add_busybox()
            status, log = run_action(runner, {"registry": cluster.url()})
            assert status == 0 and "can only pull" in log and "eyJ" not in log, log
            status, log = runner.run(f"skopeo inspect --raw --tls-verify=false {image}")
            assert status == 0, log
        for reason, claims in ("expired", {"access": "write", "exp": 1}), ("match none", {}):
            runner = Runner(tmp_path_factory.mktemp("job"), "podman", "sh", "curl", "sed", "tr",
                            PACKHOUSE_JWT=jobs.token(repository=project.repository, **claims))
            status, log = run_action(runner, {"registry": cluster.url()})
            assert status == 1 and reason in log.partition("could not log in")[2] and "eyJ" not in log, log
    cluster.stop()


def test_gitlab_template_contains_the_same_script():
    [script] = yaml.safe_load((CI / "gitlab.yml").read_text(encoding="utf-8"))[".packhouse"]["before_script"]
    wanted = (CI / "login.sh").read_text(encoding="utf-8")
    assert script == f"sh <<'LOGIN'\n{wanted}LOGIN\n", "copy login.sh into gitlab.yml, between sh and LOGIN"


class Wizard:
    """Completes the wizard as a site administrator who owns `org`, and runs the jobs that it shows."""

    def __init__(self, cluster, platform, chromium, docker, folders):
        self.cluster, self.platform, self.chromium, self.docker = cluster, platform, chromium, docker
        self.folders, self.forge = folders, Forge([Key("ES256", "key of the wizard's forge")])
        self.admin, self.org = Person(cluster, (*OWNER_SCOPES, "repo")), f"ci-{secrets.token_hex(4)}"
        login, self.password = self.admin.login, "correct horse battery"
        set_password(cluster, login, self.password)
        ok(cluster.admin("PUT", f"users/{login}/site_admin"), 204)
        cluster.new_organization(self.org, login)
        # The TLS handshake of Debian's BusyBox fails at nginx.
        self.url = cluster.env["PACKHOUSE_URL"] if platform == "GitHub Actions" else f"http://localhost:{cluster.port}"

    def complete(self, **fields):
        result = self.folders.mktemp("wizard") / "result.json"
        self.chromium.run("ci", {"url": self.url, "login": self.admin.login, "password": self.password,
                                 "platform": self.platform, "issuer": self.forge.url, "fields": fields,
                                 "result": str(result)})
        return json.loads(result.read_text())

    def run_job(self, shown, repository, tag="", branch="main"):
        """Runs a job for a new commit or a tag in a checkout that has only a Dockerfile. Returns (status, log)."""
        folder, workflow, commit = self.folders.mktemp("job"), yaml.safe_load(shown["workflow"]), secrets.token_hex(20)
        (folder / "source").mkdir()
        (folder / "source/Dockerfile").write_text("FROM scratch\nCOPY Dockerfile /\n")
        ref = f"refs/tags/{tag}" if tag else f"refs/heads/{branch}"
        number = str(zlib.crc32(repository.encode()))
        if self.platform == "GitHub Actions":
            self.forge.job = {"repository_owner_id": "42", "repository": repository, "repository_id": number,
                              "ref": ref}
            runner = job_of_github(folder, self.forge, "docker", "jq", GITHUB_REPOSITORY=repository, GITHUB_SHA=commit,
                                   GITHUB_REF_TYPE="tag" if tag else "branch", GITHUB_REF_NAME=tag or "main")
            checkout, *steps = workflow["jobs"]["push"]["steps"]
            assert checkout == {"uses": "actions/checkout@v7"} and workflow["permissions"]["id-token"] == "write"
            script = [f"(\n{step['run']}\n)" for step in steps]
        else:
            self.forge.job = {"namespace_id": "42", "project_path": repository, "project_id": number, "ref_path": ref}
            assert list(workflow) == ["push"]
            tokens = {name: self.forge.job_token(one["aud"]) for name, one in workflow["push"]["id_tokens"].items()}
            runner = Runner(folder, "docker", CI_PROJECT_PATH=repository, CI_COMMIT_SHA=commit, CI_COMMIT_TAG=tag,
                            **tokens)
            runner.add_busybox()
            script = ["set -o pipefail", *workflow["push"]["script"]]
        status, log = runner.run("\n".join([f"cd {folder}/source", *script]), DOCKER_HOST=self.docker.socket,
                                 DOCKER_BUILDKIT="0")
        assert not re.search("eyJ|ph_", log), log
        return status, log.replace(commit, "COMMIT")

    def assert_pushes(self, shown, repository, package, tag=""):
        status, log = self.run_job(shown, repository, tag)
        assert status == 0 and f"/{package}]" in log and f"{tag or 'sha-COMMIT'}: digest: sha256:" in log, log

    def close(self):
        self.forge.close()
        ok(self.cluster.admin("DELETE", f"users/{self.admin.login}/site_admin"), 204)
        for issuer in ok(self.cluster.admin("GET", "admin/issuers?per_page=100"), 200).json():
            if issuer["issuer"] == self.forge.url:
                ok(self.cluster.admin("DELETE", f"admin/issuers/{issuer['id']}"), 204)


@pytest.fixture(name="wizard")
def new_wizard(request, production_site, chromium, docker, tmp_path_factory):
    with contextlib.closing(Wizard(production_site.cluster, request.param, chromium, docker, tmp_path_factory)) as made:
        yield made


@pytest.mark.parametrize("wizard", ["GitHub Actions", pytest.param("GitLab CI", marks=pytest.mark.large)],
                         indirect=True)
def test_first_job_after_the_wizard_pushes(wizard):
    org = wizard.org
    shown = wizard.complete(source=f"{org}/Web", branch="refs/heads/main")
    assert (shown["granted"], shown["commands"]) == (0, [])
    for tag in "", "v1.2.0":
        wizard.assert_pushes(shown, f"{org}/Web", f"{org}/web", tag)

    # The pattern covers the repository from above, and one whose package was pushed by hand.
    wizard.admin.registry().push_image(f"{org}/api", "1", [b"by hand"])
    shown = wizard.complete(source=f"{org}/*", names="Web, API")
    assert (shown["granted"], shown["commands"]) == (1, [])
    for name in "Web", "API":
        wizard.assert_pushes(shown, f"{org}/{name}", f"{org}/{name.lower()}")
    [grant] = ok(wizard.admin.ask("GET", f"orgs/{org}/packages/container/web/access/actions"), 200).json()
    assert grant["role"] == "admin"
    status, log = wizard.run_job(shown, f"{org}/later")
    assert status != 0 and f"packhouse repo add {org}/later" in log, log
    wizard.assert_pushes(wizard.complete(source=f"{org}/*", register=True), f"{org}/later", f"{org}/later")


@pytest.mark.parametrize("wizard", ["GitHub Actions"], indirect=True)
def test_wizard_restricts_pushes_despite_earlier_rules(wizard):
    """The rules are that of `github connect`, and those of an earlier run with another branch and a mistyped ID."""
    app = f"{wizard.org}/app"
    earlier = [{"repository_owner_id": "42", "repository": app, "ref": ["refs/heads/old", "refs/tags/v*"]},
               {"repository_owner_id": "43", "repository": app, "ref": ["refs/heads/main", "refs/tags/v*"]},
               {"repository_owner_id": "42", "repository": f"{wizard.org}/*"}]
    issuer = ok(wizard.cluster.admin("POST", "admin/issuers", {
        "issuer": wizard.forge.url, "audience": "packhouse",
        "rules": [{"match": match, "repository": "{repository}", "packages": "write"} for match in earlier]}), 201)

    def matches():
        rules = ok(wizard.cluster.admin("GET", f"admin/issuers/{issuer.json()['id']}"), 200).json()["rules"]
        return [rule["match"] for rule in rules]

    shown = wizard.complete(source=app)
    own = matches()[:2]
    assert matches()[2:] == earlier[2:]
    # Neither another spelling nor a pattern replaces or hides the repository's own rules.
    assert "the case of the repository's name" in wizard.complete(source=f"{wizard.org}/App")["text"]
    assert matches()[2:4] == own
    assert f"{app} still apply" in wizard.complete(source=f"{wizard.org}/*", names="app", branch="old")["text"]
    assert matches()[2:4] == own and len(matches()) == 6
    wizard.assert_pushes(shown, app, app)
    status, log = wizard.run_job(shown, app, branch="old")
    assert status != 0 and "Login Succeeded" in log and "denied" in log, log


@pytest.mark.parametrize("wizard", ["GitLab CI"], indirect=True)
def test_wizard_shows_the_commands_that_only_an_owner_can_run(wizard):
    cluster, org = wizard.cluster, f"{wizard.org}-other"
    owner = Person(cluster, (*OWNER_SCOPES, "repo"))
    cluster.new_organization(org, owner.login)
    owner.registry().push_image(f"{org}/my-api", "1", [b"by hand"])
    shown = wizard.complete(source="group/sub/api", target=f"{org}/my-api")
    assert f"could not check whether the jobs of {org}/my-api can push" in shown["text"]
    for command in shown["commands"]:
        run(cluster.dir / "bin/packhouse-client", *command.split()[1:],
            env={"PACKHOUSE_URL": wizard.url, "PACKHOUSE_TOKEN": owner.token})
    wizard.assert_pushes(shown, "group/sub/api", f"{org}/my-api")


@pytest.mark.large
@pytest.mark.parametrize("wizard", ["GitLab CI"], indirect=True)
def test_wizard_follows_a_rename_and_reports_what_stops_the_first_push(wizard):
    former, org = wizard.org, f"{wizard.org}-new"
    wizard.admin.registry().push_image(f"{former}/old", "1", [b"by hand"])
    wizard.admin.do("POST", f"orgs/{former}/packages/container/old/rename", {"name": "moved"})
    ok(wizard.cluster.admin("PATCH", f"admin/organizations/{former}", {"login": org}), 202)
    shown = wizard.complete(source=f"{former}/*", names="web, old")
    assert f"{org}/old has moved to {org}/moved" in shown["text"] and (shown["granted"], shown["commands"]) == (0, [])
    wizard.assert_pushes(shown, f"{former}/web", f"{org}/web")


@pytest.mark.parametrize("wizard", ["GitLab CI"], indirect=True)
def test_wizard_reports_that_only_owners_create_packages(wizard):
    cluster, org = wizard.cluster, f"{wizard.org}-other"  # the site administrator is no member
    cluster.new_organization(org, cluster.new_user().login)
    ok(cluster.admin("PATCH", f"orgs/{org}", {"members_can_create_packages": False}), 200)
    shown = wizard.complete(source=f"{org}/billing")
    assert f"Jobs cannot create {org}/billing, because Package creation" in shown["text"]
    assert f"packhouse org set {org} --members-create on" in shown["commands"]
