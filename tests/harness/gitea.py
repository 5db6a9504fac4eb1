"""A real Gitea on 127.0.0.1, with SQLite and without outgoing connections."""

import contextlib
import os
import pathlib
import pwd
import re
import shutil
import subprocess
import tempfile
from urllib.parse import parse_qsl, urlsplit

import requests

from .cluster import ROOT, free_ports
from .registry import ok
from .run import run, wait_for

PROGRAM = ROOT / "build/gitea/bin/gitea"
ADMIN, PASSWORD = "site-admin", "a password for tests"
SYNC_SCOPES = ("read:organization", "read:repository", "read:user")  # as in deploy/docs/forge-sync.md

CONFIG = """WORK_PATH = {dir}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
OFFLINE_MODE = true
DISABLE_SSH = true
[database]
DB_TYPE = sqlite3
SQLITE_JOURNAL_MODE = WAL
SQLITE_TIMEOUT = 120000
[security]
INSTALL_LOCK = true
PASSWORD_HASH_ALGO = pbkdf2_v1
[oauth2]
JWT_SIGNING_ALGORITHM = ES256
[picture]
DISABLE_GRAVATAR = true
ENABLE_FEDERATED_AVATAR = false
[cron.update_checker]
ENABLED = false
[mirror]
ENABLED = false
[actions]
ENABLED = false
[log]
MODE = file
LEVEL = Warn
"""


class RealGitea:
    kind = "gitea"

    def __init__(self):
        assert PROGRAM.exists(), "Gitea is not installed: run `tests/run gitea`, which needs micromamba"
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-gitea-", dir=os.environ.get("PACKHOUSE_TEST_TMPFS")))
        port = free_ports(1)
        self.url = f"http://127.0.0.1:{port}"
        (self.dir / "app.ini").write_text(CONFIG.format(dir=self.dir, port=port), encoding="utf-8")
        # Gitea does not run as root, and another user may not be able to read the build directory.
        user = pwd.getpwnam("nobody") if os.geteuid() == 0 else pwd.getpwuid(os.geteuid())
        command = [shutil.copy(PROGRAM, self.dir), "--config", self.dir / "app.ini"]
        options = {"cwd": self.dir, "env": {"PATH": "/usr/bin:/bin", "HOME": str(self.dir), "USER": user.pw_name}}
        if os.geteuid() == 0:
            run("chown", "-R", user.pw_name, self.dir)
            options.update(user=user.pw_uid, group=user.pw_gid, extra_groups=[])
        run(*command, "migrate", **options)
        run(*command, "admin", "user", "create", "--admin", "--username", ADMIN, "--password", PASSWORD, "--email",
            "admin@example.org", "--must-change-password=false", **options)
        self.process = subprocess.Popen([*command, "web"], stdin=subprocess.DEVNULL, **options)
        wait_for("Gitea starts", self.is_ready)
        self.admin_token = self.token(ADMIN, ["all"])

    def is_ready(self):
        assert self.process.poll() is None, f"Gitea has exited; see {self.dir}/log"
        with contextlib.suppress(requests.ConnectionError):
            return requests.get(f"{self.url}/api/healthz", timeout=120).ok
        return False

    def close(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.dir)

    def call(self, method, path, body=None, user=None):
        """An API request by the site admin, or by `user`, that must succeed."""
        headers = {"Authorization": f"token {self.admin_token}", **({"Sudo": user} if user else {})}
        response = requests.request(method, f"{self.url}/api/v1/{path}", json=body, headers=headers, timeout=120)
        assert response.ok, f"{method} {path}: {response.status_code} {response.text[:300]}"
        return response.json() if response.content else None

    def token(self, login, scopes=SYNC_SCOPES):
        return ok(requests.post(f"{self.url}/api/v1/users/{login}/tokens", auth=(login, PASSWORD), timeout=120,
                                json={"name": os.urandom(8).hex(), "scopes": scopes}), 201).json()["sha1"]

    def add_user(self, login):
        self.call("POST", "admin/users", {"username": login, "email": f"{login}@gitea.example", "password": PASSWORD,
                                          "must_change_password": False})

    def edit_user(self, login, **fields):
        self.call("PATCH", f"admin/users/{login}", {"login_name": login, "source_id": 0, **fields})

    def add_team(self, org, name, permission, members, repositories=None, **fields):
        """Returns the team's API path. Without `repositories` it has all of them."""
        team = self.call("POST", f"orgs/{org}/teams", {
            "name": name, "units_map": {"repo.code": permission}, "includes_all_repositories": repositories is None,
            **fields})
        path = f"teams/{team['id']}"
        for end in [f"members/{login}" for login in members] + [f"repos/{org}/{one}" for one in repositories or ()]:
            self.call("PUT", f"{path}/{end}")
        return path

    def authorize(self, login, url):
        """Signs in with the login form, and approves an authorization request. Returns the callback and its query."""
        with requests.Session() as session:
            def submit(page, path, **fields):
                hidden = dict(re.findall(r'<input type="hidden" name="(\w+)" value="([^"]*)"', page.text))
                return session.post(self.url + path, data={**hidden, **fields}, allow_redirects=False, timeout=120)

            ok(submit(session.get(f"{self.url}/user/login", timeout=120), "/user/login", user_name=login,
                      password=PASSWORD), 303)
            page = session.get(url, allow_redirects=False, timeout=120)
            if page.status_code == 200:
                page = submit(page, "/login/oauth/grant", granted="true")
        callback = ok(page, 303).headers["Location"]
        return callback.partition("?")[0], dict(parse_qsl(urlsplit(callback).query))
