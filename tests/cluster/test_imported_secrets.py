"""Robots log in with the usernames and secrets that they had in Harbor."""

import base64
import hashlib
import itertools
import json
import resource
import secrets
from concurrent.futures import ThreadPoolExecutor

import pytest

from harness.client import new_shell  # noqa: F401
from harness.registry import Registry, ok, open_connection
from harness.run import wait_for

APP, OTHER = "shop/app", "shop/other"
SECRET = "Example12345"
SCOPE = f"repository:{APP}:pull,push"
serial = itertools.count()


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, gateways=2, workers=2, settings={"gateway.trusted_proxies": "127.0.0.1"})
    made.owner = made.new_user(("admin:org", "write:packages", "repo", "read:audit_log"))
    made.new_organization("shop", made.owner.login)
    for package in APP, OTHER:
        made.owner.registry().push_image(package, "v1", [b"layer"])
    yield made
    made.stop()


def harbor_row(secret):
    salt = secrets.token_urlsafe(24)
    return {"salt": salt, "hash": hashlib.pbkdf2_hmac("sha256", secret.encode(), salt.encode(), 4096, 16).hex()}


class Robot:
    """A new robot that can push to one package."""

    def __init__(self, cluster, package=APP, prefix="robot$"):
        self.cluster, self.name = cluster, f"ci-{next(serial)}"
        self.login, self.path = f"shop+{self.name}", f"orgs/shop/robots/{self.name}"
        self.username = prefix + self.login
        self.as_owner("POST", "orgs/shop/robots", name=self.name)
        self.as_owner("PUT", f"orgs/shop/packages/container/{package.split('/')[1]}/access/users/{self.login}",
                      role="write")

    def as_owner(self, method, path, **body):
        return ok(self.cluster.owner.registry().call(method, f"/api/v3/{path}", json=body or None))

    def body(self, secret=SECRET, **fields):
        return {"username": self.username, **harbor_row(secret), "scopes": ["write:packages"], **fields}

    def try_import(self, secret=SECRET, **fields):
        return self.cluster.admin("POST", f"{self.path}/imported-secrets", self.body(secret, **fields))

    def import_secret(self, secret=SECRET, **fields):
        return ok(self.try_import(secret, **fields), 201).json()

    def tokens(self):
        return self.as_owner("GET", f"{self.path}/tokens").json()

    def registry(self, secret=SECRET, gateway=1):
        return Registry(self.cluster.url(gateway), self.username.encode(), secret.encode())

    def bearer(self, secret=SECRET):
        return ok(self.registry(secret).call("GET", f"/token?scope={SCOPE}"), 200).json()["token"]

    def log_in(self, secret, address):
        return self.registry(secret).call("GET", "/token", headers={"X-Forwarded-For": address})

    def statuses(self, secret=SECRET):
        """Of a pull through each gateway, and of a login with a form."""
        form = {"grant_type": "password", "username": self.username, "password": secret}
        return {*(self.registry(secret, gateway).manifest(APP, "v1").status_code for gateway in (1, 2)),
                self.cluster.anonymous().call("POST", "/token", data=form).status_code}


@pytest.fixture
def robot(cluster):
    return Robot(cluster)


def bearer_statuses(cluster, token):
    return {cluster.anonymous(gateway).call("HEAD", f"/v2/{APP}/manifests/v1",
                                            headers={"Authorization": f"Bearer {token}"}).status_code
            for gateway in (1, 2)}


def log_in_at_once(cluster, logins):
    """Sends every request before it reads a response, and returns the statuses."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    connections = [open_connection(cluster.url()) for _ in logins]
    try:
        for connection, (username, secret) in zip(connections, logins):
            basic = base64.b64encode(f"{username}:{secret}".encode()).decode()
            connection.request("GET", f"/token?scope={SCOPE}", headers={"Authorization": f"Basic {basic}"})
        return [connection.getresponse().status for connection in connections]
    finally:
        for connection in connections:
            connection.close()


def guess_until_refused(robot, addresses):
    """Returns the number of guesses that were checked."""
    for count, address in zip(range(2000), itertools.cycle(addresses)):
        response = ok(robot.log_in(secrets.token_hex(8), address), 401, 429)
        if response.status_code == 429:
            assert int(response.headers["Retry-After"]) > 0 and "too many wrong secrets" in response.text
            return count
    raise AssertionError("guesses are not limited")


def test_secret_pushes_and_pulls_and_is_listed(cluster, robot):
    body = robot.body(note="from Harbor")
    created = ok(cluster.admin("POST", f"{robot.path}/imported-secrets", body), 201).json()
    assert (created["imported_username"], created["expires_at"], created["token_last_eight"]) == (
        robot.username, None, "")
    assert robot.tokens() == [created] and not {"token", "salt", "hash"} & set(created)
    robot.registry().push_image(APP, "v2", [b"pushed"])
    assert robot.registry(gateway=2).pull_image(APP, "v2")[1] == [b"pushed"]
    ok(robot.registry().call("DELETE", f"/v2/{APP}/manifests/v2"), 403)
    ok(robot.registry().call("GET", "/api/v3/user"), 401)
    wait_for("the use is not recorded", lambda: robot.tokens()[0]["last_used_at"])
    listed = ok(cluster.admin("GET", "admin/tokens?per_page=100")).json()
    assert {one["id"]: one["imported_username"] for one in listed}[created["id"]] == robot.username
    assert None in {one["imported_username"] for one in listed}
    audit = ok(cluster.admin("GET", "orgs/shop/audit-log?phrase=action:token.create")).text
    assert robot.username in audit
    for text in audit, json.dumps(listed), cluster.log("gateway-1"):
        assert not any(private in text for private in (SECRET, body["salt"], body["hash"]))
    assert cluster.query("SELECT count(*) FROM token WHERE hash = sha256(%s)", SECRET.encode()) == [(0,)]


@pytest.mark.parametrize("prefix, secret", [("", SECRET), ("robot_", "Like.A.Jwt1"), ("robot-", "With space: 1%&+"),
                                            ("机器人$", "Pässwort123"), ("robot$", "Aa1" * 42)])
def test_any_prefix_and_any_secret(cluster, prefix, secret):
    robot = Robot(cluster, prefix=prefix)
    robot.import_secret(secret)
    assert robot.statuses(secret) == bearer_statuses(cluster, robot.bearer(secret)) == {200}
    assert robot.statuses(secret + "x") == {401}


@pytest.mark.parametrize("path", ["/token", "/service/token"])
def test_token_endpoint(cluster, robot, path):
    robot.import_secret()
    fields = {"service": "harbor-registry", "scope": SCOPE, "offline_token": "true", "access_type": "offline"}

    def responses(username, secret):
        return (Registry(cluster.url(), username, secret).call("GET", path, params=fields),
                cluster.anonymous().call("POST", path, data={
                    **fields, "grant_type": "password", "username": username, "password": secret}))

    for response in *responses(robot.username, SECRET), *responses(robot.username, cluster.owner.token):
        issued = ok(response, 200).json()
        # Docker would store a refresh token instead of the secret.
        assert "refresh_token" not in issued and bearer_statuses(cluster, issued["access_token"]) == {200}
    refusals = [*responses(robot.username, "Wrong12345"), *responses("unknown", SECRET)]
    assert len({(ok(one, 401).text, one.headers["WWW-Authenticate"]) for one in refusals}) == 1
    ok(cluster.anonymous().call("GET", path, params=fields), 200)


def test_shared_secret_is_valid_only_with_its_username(cluster, robot):
    other, third = Robot(cluster, OTHER), Robot(cluster)
    token = robot.import_secret()
    other.import_secret()
    third.import_secret("Another12345")
    assert [one.registry().manifest(package, "v1").status_code
            for one in (robot, other, third) for package in (APP, OTHER)] == [200, 403, 403, 200, 401, 401]
    for username in robot.login, robot.username.upper(), "", "x" * 300, b"\xff":
        ok(Registry(cluster.url(), username, SECRET).manifest(APP, "v1"), 401)
    ok(cluster.anonymous().call("POST", "/token", data={"grant_type": "password", "password": SECRET}), 401)
    robot.as_owner("DELETE", f"{robot.path}/tokens/{token['id']}")
    ok(other.registry().manifest(OTHER, "v1"), 200)


@pytest.mark.parametrize("how", ["owner", "administrator", "deletion", "expiry"])
def test_secret_and_its_bearer_tokens_end_at_once(cluster, robot, how):
    token = robot.import_secret(expires_at="2100-01-01T00:00:00Z")
    bearer = robot.bearer()
    assert robot.statuses() == bearer_statuses(cluster, bearer) == {200}
    if how == "expiry":
        cluster.query("UPDATE token SET expires_at = now() WHERE id = %s RETURNING id", token["id"])
    elif how == "administrator":
        ok(cluster.admin("DELETE", f"admin/tokens/{token['id']}"), 204)
    else:
        robot.as_owner("DELETE", robot.path + (f"/tokens/{token['id']}" if how == "owner" else ""))
    assert robot.statuses() == bearer_statuses(cluster, bearer) == {401}
    Robot(cluster).import_secret(username=robot.username)
    assert robot.statuses() == {200} and bearer_statuses(cluster, bearer) == {401}


def test_expiry_does_not_depend_on_the_callers_token(cluster, robot):
    admin = cluster.new_user()
    ok(cluster.admin("PUT", f"users/{admin.login}/site_admin"), 204)
    token = ok(cluster.admin("POST", f"admin/users/{admin.login}/authorizations",
                             {"scopes": ["site_admin"], "expires_at": "2090-01-01T00:00:00Z"}), 201).json()["token"]
    for fields in {}, {"expires_at": "2100-01-01T00:00:00Z"}:
        response = Registry(cluster.url(), admin.login, token).call(
            "POST", f"/api/v3/{robot.path}/imported-secrets", json=robot.body(**fields))
        assert ok(response, 201).json()["expires_at"] == fields.get("expires_at")


def test_import_replaces_only_the_same_robots_secret(cluster, robot):
    first = robot.body()
    ok(cluster.admin("POST", f"{robot.path}/imported-secrets", first), 201)
    bearer = robot.bearer()
    ok(cluster.admin("POST", f"{robot.path}/imported-secrets", first), 201)
    assert robot.statuses() == {200} and bearer_statuses(cluster, bearer) == {401}
    assert robot.statuses("Refreshed123") == {401}
    refreshed = robot.import_secret("Refreshed123")
    assert [one["id"] for one in robot.tokens()] == [refreshed["id"]]
    other = Robot(cluster)
    assert f"the robot {robot.login}." in ok(other.try_import(username=robot.username), 409).json()["message"]
    assert (robot.statuses(), robot.statuses("Refreshed123"), other.tokens()) == ({401}, {200}, [])


def test_concurrent_imports_leave_one_secret(cluster):
    robots = [Robot(cluster), Robot(cluster)]
    with ThreadPoolExecutor(8) as threads:
        responses = threads.map(lambda one: one.try_import(username="contested"), robots * 4)
        assert sorted(response.status_code for response in responses) == [201] * 4 + [409] * 4
    assert sum(len(one.tokens()) for one in robots) == 1


def test_invalid_imports(cluster, robot):
    for field, values in {"username": ["", "a:b", "a\nb", "é" * 128, None], "salt": ["", "é" * 33, None],
                          "hash": ["0" * 31, "0" * 33, "g" * 32, None], "scopes": [[], ["admin:org"]],
                          "expires_at": ["2020-01-01T00:00:00Z", "never"], "expires": ["2100-01-01T00:00:00Z"]}.items():
        for value in values:
            assert ok(robot.try_import(**{field: value}), 422).json()["errors"][0]["field"] == field
    ok(cluster.owner.registry().call("POST", f"/api/v3/{robot.path}/imported-secrets", json=robot.body()), 403)
    assert robot.tokens() == []


def test_read_only_mode_allows_pulls(cluster, robot):
    robot.import_secret()
    ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": True}))
    try:
        assert robot.statuses() == {200}
    finally:
        ok(cluster.admin("POST", "manage/v1/read-only", {"enabled": False}))


def test_rollout_to_1000_nodes_with_some_outdated_ones(cluster, robot):
    """All nodes have one address, and no worker has seen any of the secrets."""
    robot.import_secret()
    logins = [(robot.username, f"Outdated{n % 3}") for n in range(30)] + [(robot.username, SECRET)] * 1000
    assert log_in_at_once(cluster, logins) == [401] * 30 + [200] * 1000
    assert log_in_at_once(cluster, logins[:60]) == [401] * 30 + [200] * 30


def test_guesser_locks_out_only_its_own_address(cluster, robot):
    other, guesser = Robot(cluster), "2001:db8:1::1"
    for one in robot, other:
        one.import_secret()
    ok(robot.log_in(SECRET, guesser), 200)
    assert guess_until_refused(robot, [f"2001:db8:1:{n:x}::1" for n in range(100)]) >= 10
    wait_for("a refused guesser can still recognize the secret", lambda: (
        guess_until_refused(robot, [guesser]), robot.log_in(SECRET, guesser).status_code)[1] == 429)
    ok(robot.log_in(SECRET, "192.0.2.1"), 200)
    ok(robot.log_in(cluster.owner.token, guesser), 200)
    ok(other.log_in(SECRET, guesser), 200)


def test_many_guessers_do_not_lock_out_known_addresses(robot):
    robot.import_secret()
    ok(robot.log_in(SECRET, "192.0.2.1"), 200)
    guessers = [f"198.51.100.{n}" for n in range(250)]
    assert guess_until_refused(robot, guessers) >= 60
    ok(robot.log_in(SECRET, "192.0.2.1"), 200)


def test_concurrent_guesses_are_limited(cluster, robot):
    robot.import_secret()
    statuses = log_in_at_once(cluster, [(robot.username, f"Guess{n}") for n in range(200)])
    assert set(statuses) == {401, 429} and statuses.count(401) < statuses.count(429)


def test_client_lists_the_secret_and_apply_ignores_it(cluster, robot, packhouse):
    robot.import_secret(note="deploy")
    admin = {"PACKHOUSE_URL": cluster.url(), "PACKHOUSE_TOKEN": cluster.env["PACKHOUSE_ADMIN_TOKEN"]}
    for words in ("token", "list"), ("robot", "show", robot.login):
        assert f"(imported: {robot.username})" in packhouse(*words, **admin)
    assert robot.username not in packhouse("export", "shop", **admin)
    for tokens in {"deploy": {"scopes": ["read:packages"], "file": "deploy.token"}}, {}:
        document = {"organizations": {"shop": {"robots": {robot.name: {"tokens": tokens}}}}}
        (packhouse.home / "shop.json").write_text(json.dumps(document))
        packhouse("apply", "shop.json", "--name", "shop", "--prune", "--yes", **admin)
        assert len(robot.tokens()) == 1 + len(tokens) and robot.statuses() == {200}
