"""The package page in a browser; the scenario is web/overview.mjs."""

import json
import shutil

from harness.registry import digest_of, manifest_of, ok
from harness.run import assert_installed, run
from test_web import INSTALLED, PASSWORD, PROGRAMS, set_password

SHARES_CLUSTER = True
TAKES_LONG = True


def push(user, tags, **labels):
    registry, name = user.registry(), f"{user.login}/app"
    config = json.dumps({"architecture": "amd64", "os": "linux", "author": user.login}).encode()
    registry.push_blob(name, config)
    manifest = manifest_of(config, [], annotations={f"org.opencontainers.image.{key}": labels[key] for key in labels})
    for tag in tags:
        ok(registry.put_manifest(name, tag, manifest), 201)
    return digest_of(manifest)


def test_package_overview(cluster, work):
    assert_installed(INSTALLED)
    user = cluster.new_user()
    set_password(cluster, user.login)
    digest = push(user, ["3.0.0", "latest"], description="Current", licenses="MIT", source="https://git.test/acme/app")
    push(user, ["1.1.1"], description="Backport")
    for program in ("client.mjs", "overview.mjs"):
        shutil.copy(PROGRAMS / program, work)
    (work / "node_modules").symlink_to(INSTALLED / "node_modules")
    given = {"url": cluster.env["PACKHOUSE_URL"], "password": PASSWORD, "owner": user.login, "digest": digest,
             "chromium": shutil.which("chromium-headless-shell")}
    print(run("/usr/bin/node", "overview.mjs", json.dumps(given), cwd=work, timeout=1800,
              env={"PATH": "/usr/bin:/bin", "HOME": str(work), "TMPDIR": str(work)}))
