"""Every command that changes a host's files is durable when it succeeds, and can be repeated after a power cut.

A scenario prepares a host, and calls `survive` for each command under test.
"""

import functools
import json
import re
import shutil

import pytest

from harness import releases
from harness.cluster import ROOT
from harness.run import Failed, run, wait_for
from harness.second_site import ADDRESS, add_address, invite
from harness.trust_tools import LOG4SHELL, NAMES, hours_ago, make_database, tool

SCENARIOS = {}  # function → the commands, and the options of `up`, that it tests
NO_FILES = {
    **dict.fromkeys(["status", "logs", "backup verify", "check"], "only reads"),
    **dict.fromkeys(["nodes", "sync", "adopt", "migrate"], "changes only the database"),
    "backup schedule": "without systemd, changes no other files than backup",
    **dict.fromkeys(["--dir", "--build-dir", "--no-build", "--no-install", "--no-wait", "--detach"], "is not saved"),
    **dict.fromkeys(["--port", "--bind", "--replicas", "--gateways", "--workers", "--monitor", "--unset", "--no-tls",
                     "--scanner"], "changes no other files than --set or a tested option"),
}


def scenario(*commands):
    def register(function):
        SCENARIOS[function] = commands
        return function

    return register


def survive_cuts(host, schedule, *words, command=None, before=None, done=None, settle=None, stdin=""):
    """Runs a command, and cuts the power after each number of changes in the schedule, and after its success.

    before() prepares each repetition. `done` matches the error of a repetition that finds the work finished.
    settle() waits for the processes to finish what the command has asked of them.
    """
    for attempt, changes in enumerate([*schedule, 0]):
        if attempt and before:
            before()
        try:
            if host.run_until(changes, command or host.command_line(*words), stdin):
                break
        except Failed as failure:
            if not (attempt and done and re.search(done, failure.output)):
                raise
            break
    if settle:
        settle()
    host.cut()


def options_of(host):
    return (host.dir / "packhouse.options").read_text().splitlines()


@scenario("up")
def first_start(host, survive):
    survive("up", *host.first, "--tls", "--keys", settle=lambda: (host.read_environment(), host.push()))
    host.first = []
    host.boot()
    assert {"tls=yes", "keys=yes", "set=keeper.trash_window=8d"} <= {*options_of(host)}


@scenario("down", "--set")
def restart_and_settings(host, survive):
    host.create("--tls", "--keys")
    identity = host.identity()
    survive("down")
    survive("up", "--set", "gateway.blob_max=20G", settle=host.push)
    host.boot()
    assert {"set=gateway.blob_max=20G", "set=keeper.trash_window=8d"} <= {*options_of(host)}
    assert {name for name, _ in identity.items() ^ host.identity().items()} == {"var/packhouse.options"}


@scenario("up")
def upgrade(host, survive):
    old = releases.build(releases.PREVIOUS)
    run(old / "deploy/up", *host.common, "--build-dir", old / "programs", *host.first, "--tls", "--keys")
    host.first = []
    host.read_environment()
    host.push()
    host.sync()
    identity, options = host.identity(), options_of(host)
    survive("up", settle=host.push)
    host.boot()
    assert {name for name, _ in identity.items() ^ host.identity().items()} <= {"var/packhouse.options"}
    assert {*options} <= {*options_of(host)}


@scenario("--tls", "--keys", "--new-keeper-key")
def tls_and_keys(host, survive):
    host.create()
    survive("up", "--tls", "--keys")
    host.boot()
    before = host.identity()
    survive("up", "--new-keeper-key")
    host.boot()
    assert {name for name, _ in before.items() ^ host.identity().items()} == {"var/data/keys/metadb",
                                                                              "var/data/keys/token"}


@scenario("--disk", "--no-disk", "--storage")
def disks(host, survive):
    host.create("--replicas", 1, "--set", "keeper.reconcile_rate=10000")
    survive("up", "--storage", 2, "--disk", host.other.path, settle=host.push)
    host.boot()
    assert (host.dir / "data/storage-2").resolve().parent == host.other.path
    survive("up", "--no-disk", host.other.path, done="no storage daemon uses this disk")
    host.up()  # the disk is released before the daemon's name is removed from the options
    host.pull_all()
    assert "storage=1" in options_of(host) and not (host.dir / "data/storage-2").is_symlink()


@scenario("--recover")
def recovery(host, survive):
    host.create("--tls")
    identity = host.identity()
    host.stop()
    for name in "options", "env", "ports", "conf":
        (host.dir / f"packhouse.{name}").write_bytes(b"")
    (host.dir / "packhouse.env.copy").unlink()
    host.sync()
    survive("up", "--recover")
    host.boot()
    assert host.identity() == identity and host.query("SELECT 1")


@scenario("up --from")
def conversion_to_the_package(host, survive):
    host.create()
    prefix, link = host.other.path / "usr", host.other.path / "lib/packhouse"
    scripts = shutil.copytree(ROOT / "deploy", prefix / "lib/packhouse/deploy", ignore=shutil.ignore_patterns(
        "client", "docs", "chart", "packaging", "scanner"))
    shutil.copytree(host.dir / "bin", prefix / "bin")
    host.sync()
    host.environment["PACKHOUSE_UP"] = ""
    survive(command=[scripts / "packhouse", "--dir", link, "up", "--from", host.dir])
    assert link.readlink() == host.dir
    host.up()
    host.pull_all()


@scenario("down")
def purge(host, survive):
    host.create("--disk", host.other.path)
    survive("down", "--purge", "--yes")
    assert not host.files()


@scenario("backup")
def backup(host, survive):
    host.create()
    folder = host.other.path / "backup"
    host.packhouse("backup", folder)
    host.push()
    survive("backup", folder, before=lambda: (host.packhouse("backup", "verify", folder), host.up()))
    result, = json.loads(host.packhouse("backup", "verify", folder, "--json").splitlines()[-1])["backups"]
    assert result["complete"] == 2 and not [*folder.glob("*.part")]


@scenario("restore")
def restore(host, survive):
    host.create("--tls", "--keys")
    host.push(5 << 20)
    identity = host.identity()
    host.packhouse("backup", host.other.path / "backup")
    host.packhouse("down", "--purge", "--yes")
    host.sync()
    survive("restore", host.other.path / "backup", "--yes", "--original", *host.build_options,
            settle=lambda: (host.packhouse("adopt", "--yes"), host.push()))
    host.boot()
    assert {name: file[2] for name, file in host.identity().items()} == {
        name: file[2] for name, file in identity.items()}
    assert not [name for name in host.files() if ".restoring-" in name]


@scenario("refresh")
def certificate_renewal(host, survive):
    host.create("--tls")
    run("openssl", "req", "-x509", "-key", "server.key", "-subj", "/CN=old", "-days", 20, "-out", "server.crt",
        "-CA", "ca.crt", "-CAkey", "ca.key", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1",
        cwd=host.dir / "tls")
    host.sync()
    before = host.identity()
    survive("refresh", before=host.up)
    host.boot()
    assert {name for name, _ in before.items() ^ host.identity().items()} == {"var/tls/server.crt",
                                                                              "var/tls/server.key"}


@scenario("key", "secrets")
def new_keys(host, survive):
    host.create("--keys")
    key, secrets = host.other.path / "key", host.dir / "data/keys/secrets"
    survive("key", "add", "extra", f"--cluster.key_file={key}", before=host.up)
    assert "secret" in key.read_text()
    host.boot()
    survive("secrets", "rotate")
    assert len(secrets.read_text().split()) == 2
    host.boot()


@scenario()
def login_and_logout(host, survive):
    host.create()
    client = [host.dir / "bin/packhouse-client"]
    directory = host.system.path / "home/.config/packhouse"
    survive(command=[*client, "login", host.url(), "--with-token"], stdin=host.user.token, before=host.up)
    assert host.user.token in (directory / "login.json").read_text()
    for name in "login.json.tmp-abcdef", "login.json.Ab3dEf", "login.json.backup":
        (directory / name).write_text(host.user.token)
    host.sync()
    survive(command=[*client, "logout"])
    assert [path.name for path in directory.iterdir()] == ["login.json.backup"]


@scenario("bucket")
def download_from_the_bucket(host, survive, start_store):
    host.create(*(f"--set={key}={value}" for key, value in start_store().settings().items()))
    host.packhouse("bucket", "put", host.dir / "packhouse.ports", "file")
    survive("bucket", "get", "file", host.other.path / "file", before=host.up)
    assert (host.other.path / "file").read_bytes() == (host.dir / "packhouse.ports").read_bytes()


@scenario("invite", "--hosts")
def invitation(host, survive):
    host.create()
    survive("up", "--hosts", add_address())
    host.boot()
    survive("invite", "--out", host.other.path / "invitation", before=host.up)
    assert (host.other.path / "invitation").stat().st_size > 0
    host.boot()


def join_first(host, survive, first, *options):
    """An invitation works only once, so each repetition gets a new one."""
    def renew():
        file.write_text(invite(first, *options))

    file = first.dir / "invitation"
    renew()
    host.first, host.user = [], first.new_user()
    host.push()
    host.user.cluster = host
    survive("join", file, "--name", "second", "--address", ADDRESS, "--port", host.port, "--gateways", 1,
            *host.build_options, before=renew, done="has already joined")
    host.up()
    host.pull_all()


@scenario("join", "leave")
def membership(host, survive, start_cluster):
    first = start_cluster(storage=1, workers=1, hosts=add_address())
    join_first(host, survive, first)
    survive("leave", done="there is no registry")
    assert not host.files()
    first.stop()


@scenario("promote")
def promotion(host, survive, start_cluster, start_store):
    store = start_store(host="127.0.0.2")
    first = start_cluster(storage=1, workers=1, hosts=add_address(), settings=store.settings("primary"))
    wait_for("the bucket has no marker", lambda: store.read("packhouse.json"))
    join_first(host, survive, first, "--site", "second")
    first.stop()
    survive("promote", "--yes", "--force", "--storage", 1, done="does not belong to a second site",
            before=lambda: host.run_until(0, host.command_line("up")))
    host.up()
    host.push()
    host.pull_all()


@scenario("--gateway-account", "--no-gateway-account")
def gateway_account(host, survive):
    host.create("--keys", "--no-gateway-account")
    for option, expected in ("--gateway-account", True), ("--no-gateway-account", False):
        survive("up", option)
        host.boot()
        assert (host.dir / "gateway/run").exists() == expected
        host.pull_all()


@scenario("scanner database", "--scanner-tools", "--no-scanner")
def scanner(host, survive):
    def built_at():
        return host.admin("GET", "admin/scanners").json()["scanners"][0]["database_built_at"]

    tools, file, built = host.other.path / "cache", host.other.path / "vulnerability.db", hours_ago(1)
    tools.mkdir()
    for name in NAMES:
        shutil.copy(tool(name), tools)
    file.write_bytes(make_database([LOG4SHELL], built))
    host.create("--keys", "--set", "scanner.database_url=off")
    survive("up", "--scanner-tools", tools)
    host.boot()
    survive("scanner", "database", file, before=host.up,
            settle=lambda: wait_for("the scanner does not use the database", lambda: built_at() == built))
    assert "var/scanner/data/database/6/vulnerability.db" in host.files()
    survive("up", "--no-scanner")
    assert not (host.dir / "scanner").exists()
    host.boot()


# The full run cuts these once during each command. `release` cuts every scenario more often, on both file systems.
IN_FULL_RUN = [(first_start, "xfs", 12), (restart_and_settings, "xfs", 1), (upgrade, "xfs", 6), (backup, "xfs", 6),
               (restore, "ext4", 12), (login_and_logout, "xfs", 1)]
SCHEDULES = {"xfs": [1, 4, 12], "ext4": [2, 7, 20]}


@pytest.mark.parametrize("function, kind, schedule", [
    *(pytest.param(function, kind, [changes], id=f"{function.__name__}-{kind}-once")
      for function, kind, changes in IN_FULL_RUN),
    *(pytest.param(function, kind, schedule, id=f"{function.__name__}-{kind}", marks=pytest.mark.large)
      for function in SCENARIOS for kind, schedule in SCHEDULES.items())])
def test_command_survives_power_cuts(request, host, function, schedule):
    fixtures = function.__code__.co_varnames[2:function.__code__.co_argcount]
    function(host, functools.partial(survive_cuts, host, schedule), *map(request.getfixturevalue, fixtures))


def test_every_host_command_has_a_scenario_or_changes_no_files():
    table = run("bash", "-c", '. "$0/command/table.sh"; . "$0/lib/options.sh"; list_commands; echo "$up_options"',
                ROOT / "deploy/host")
    commands = {re.match(r"[a-z]+( [a-z-]+\b)*", line)[0] for line in table.splitlines() if "|" in line}
    options = {option for line in table.splitlines() if "|" not in line for option in re.findall(r"--[a-z-]+", line)}
    assert commands | options == {*NO_FILES, *(name for names in SCENARIOS.values() for name in names)}
