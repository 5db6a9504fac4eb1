"""`packhouse login` with a real browser and identity provider, and the tools that use its credential helper."""

import base64
import json
import os
import secrets

import pytest
import requests

import test_offboarding_provider
from harness.cluster import ROOT
from harness.device import pending_login
from harness.registry import ok
from harness.run import Failed, run, wait_for

SHARES_CLUSTER = True

issuer = test_offboarding_provider.issuer


@pytest.fixture
def org(production_site, issuer):
    """Requires single sign-on. Each user of the provider gets an account and a membership at the first sign-in."""
    cluster, (url, number) = production_site.cluster, issuer
    name = f"laptops-{secrets.token_hex(4)}"
    cluster.new_organization(name, cluster.new_user().login)
    ok(cluster.admin("PATCH", f"admin/issuers/{number}/sign-in/settings", {
        "groups_claim": "groups", "creates": {"match": {"sub": "*"}, "login": "{sub}"}}), 200)
    ok(cluster.admin("PUT", f"orgs/{name}/sso", {"issuer": url}), 200)
    ok(cluster.admin("POST", f"orgs/{name}/group-mappings", {"issuer": url, "group": "staff"}), 201)
    ok(cluster.admin("PATCH", f"orgs/{name}", {"sso_required": True}), 200)
    return name


@pytest.fixture
def laptop(production_site, issuer, org, web_program, tmp_path):
    """Runs a program in a new home directory."""
    env = {"HOME": tmp_path, "XDG_RUNTIME_DIR": tmp_path, "PATH": f"{tmp_path}:{os.environ['PATH']}"}
    for name in ("packhouse", "docker-credential-packhouse"):
        (tmp_path / name).symlink_to(production_site.cluster.dir / "bin/packhouse-client")

    def call(*command):
        return run(*command, env=env, cwd=tmp_path)

    def log_in(employee, password_user, locale):
        with pending_login("packhouse", production_site.registry, "--ca", production_site.cluster.ca, "--yes",
                           env=env) as (address, code):
            web_program("device", password_user, address=address, code=code, employee=employee, org=org,
                        provider=issuer[0], locale=locale)

    call.log_in = log_in
    return call


def test_new_employee_pushes_until_offboarded(production_site, issuer, org, laptop, docker, docker_archive, work,
                                              tmp_path):
    cluster, host, employee = production_site.cluster, production_site.registry, f"new-{secrets.token_hex(4)}"
    image = f"{host}/{org}/app:1"
    tools = (["/usr/bin/docker", "-H", docker.socket],
             ["podman", "--root", work / "podman/root", "--runroot", work / "podman/run", "--storage-driver", "vfs",
              "--cgroup-manager", "cgroupfs", "--events-backend", "none"])
    (tmp_path / ".docker").mkdir()  # both tools have been used
    (tmp_path / "containers").mkdir()
    stale = {"auths": {host: {"auth": base64.b64encode(b"old:password").decode()}}}
    (tmp_path / "containers/auth.json").write_text(json.dumps(stale))
    laptop.log_in(employee, None, "en")
    for tool in tools:
        laptop(*tool, "load", "-i", docker_archive)
        laptop(*tool, "tag", "example/image:latest", image)
        laptop(*tool, "push", image)

    ok(requests.post(f"{issuer[0]}/disable/{employee}", timeout=120), 200)
    cluster.query("UPDATE identity_renewal SET due_at = now() WHERE issuer_id = %s", issuer[1])
    wait_for("the sign-in has not ended",
             lambda: not cluster.query("SELECT FROM identity_renewal WHERE issuer_id = %s", issuer[1]))
    for tool in tools:
        with pytest.raises(Failed, match="sign in with your identity provider at"):
            laptop(*tool, "push", image)

    # The tools' own logins and anonymous pulls work through the helper.
    other = cluster.new_user()
    own = f"{host}/{other.login}/app:1"
    with pytest.raises(Failed, match=r"not with a password.*/settings/tokens"):
        laptop(*tools[0], "login", "-u", other.login, "-p", "a password", host)
    for tool in tools:
        laptop(*tool, "login", "-u", other.login, "-p", other.token, host)
        laptop(*tool, "tag", image, own)
        laptop(*tool, "push", own)
        laptop(*tool, "logout", host)
        assert laptop("docker-credential-packhouse", "list").strip() == "{}"
        cluster.query("UPDATE package SET visibility = 2 FROM account a WHERE a.id = namespace_id AND login = %s",
                      other.login)
        laptop(*tool, "pull", own)
        laptop(*tool, "rmi", own, image)
    laptop("packhouse", "logout")


@pytest.mark.large
def test_password_user_is_led_to_single_sign_on(production_site, issuer, org, laptop):
    cluster = production_site.cluster
    user = cluster.new_user()
    ok(cluster.admin("POST", f"admin/users/{user.login}/identities", {"issuer": issuer[0], "subject": user.login}), 201)
    ok(cluster.admin("PUT", f"orgs/{org}/memberships/{user.login}", {"role": "member"}), 200)
    laptop.log_in(user.login, user, "zh")
    helm = ROOT / "build/helm/4.2.0/bin/helm"
    laptop(helm, "create", "chart")
    laptop(helm, "package", "chart")
    laptop(helm, "push", "chart-0.1.0.tgz", f"oci://{production_site.registry}/{org}")
    assert "0.1.0" in laptop("packhouse", "tag", "list", f"{org}/chart")
