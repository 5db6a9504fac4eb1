"""deploy/up and deploy/down: no-ops, kept options, what cannot be is told at once, what is killed comes back, what dies
is named."""

import json
import os
import pathlib
import re
import shutil
import signal
import socket
import stat
import subprocess
import tempfile

import pytest
import requests

from harness.cluster import ROOT, free_ports, is_alive
from harness.registry import ok, random_bytes
from harness.run import Failed, run
from harness.whole import wait_for

TAKES_LONG = True


@pytest.mark.quick
def test_second_start_changes_nothing(cluster):
    before = cluster.pids()
    said = cluster.up()
    assert said.splitlines() == ["nothing to restart: all processes already run this build with these settings", "",
                                 f"Packhouse is running at {cluster.env['PACKHOUSE_URL']}"]
    assert cluster.pids() == before


@pytest.mark.skipif(os.geteuid() != 0, reason="only root runs a cluster as another user")
def test_second_start_in_a_container_changes_nothing(cluster):
    """Where root may not look at other users' processes."""
    before = cluster.pids()
    said = run("setpriv", "--bounding-set=-sys_ptrace", ROOT / "deploy/up", *cluster.common, timeout=300)
    assert "nothing to restart" in said and cluster.pids() == before


def test_folder(cluster):
    assert stat.S_IMODE((cluster.dir / "packhouse.env").stat().st_mode) == 0o600
    conf = (cluster.dir / "packhouse.conf").stat()
    assert conf.st_uid == os.geteuid() and stat.S_IMODE(conf.st_mode) == (0o600 if os.geteuid() else 0o640)
    names = {"postgres", "metadb", "gateway-1", "gateway-2", "storage-1", "storage-2", "storage-3"}
    assert set(cluster.pids()) == names
    for name in names:
        assert (cluster.dir / "log" / f"{name}.log").exists()
    for name in names - {"metadb", "gateway-1", "gateway-2"}:
        assert (cluster.dir / "data" / name).is_dir()


@pytest.mark.parametrize("options, complaint", [
    (["--replicas", "4"], "--replicas 4: cannot have more replicas than storage daemons (3)"),
    (["--storage", "2"], "cannot remove storage-3: the change could not be completed: there are fewer active"),
    (["--disk", "/no/such/disk"], "--disk /no/such/disk: the directory does not exist; mount the disk first"),
    (["--no-disk", "/srv"], "--no-disk /srv: no storage daemon uses this disk"),
    (["--port", "1"], "--port"),
    (["--gateways", "0"], "--gateways"),
    (["--no-such-option"], "--no-such-option"),
])
def test_refusals(cluster, options, complaint):
    with pytest.raises(Failed, match=re.escape(complaint)):
        run(ROOT / "deploy/up", *cluster.common, *options)
    assert all(is_alive(pid) for pid in cluster.pids().values())


@pytest.fixture(name="folder")
def new_folder():
    """One in which there is no cluster yet."""
    path = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-cluster-", dir="/var/tmp"))
    path.chmod(0o755)
    yield path
    if (path / "packhouse.options").exists():
        run(ROOT / "deploy/down", "--dir", path, "--purge", "--yes", timeout=300)
    shutil.rmtree(path, ignore_errors=True)


@pytest.mark.parametrize("command", [["down"], ["packhouse", "down"]], ids=["script", "command"])
def test_an_unconfirmed_purge_leaves_the_registry_running(cluster, command):
    user = cluster.new_user()
    user.registry().push_image(f"{user.login}/app", "v1", [random_bytes(100)])
    (count,), = cluster.query("SELECT count(*) FROM manifest")
    before = cluster.pids()
    with pytest.raises(Failed, match=f"registry in {cluster.dir}, with {count} images? in .* Confirm with --yes"):
        run(ROOT / "deploy" / command[0], *command[1:], "--purge", env={**os.environ, "PACKHOUSE_DIR": cluster.dir})
    assert cluster.pids() == before and all(map(is_alive, before.values()))


@pytest.mark.quick
def test_a_purge_names_the_other_places_and_needs_the_answer_yes(folder, tmp_path):
    layers = tmp_path / "storage-1.Ab12cd"
    for path in layers, folder / "data":
        path.mkdir()
    (folder / "data/storage-1").symlink_to(layers)
    (folder / "packhouse.options").write_text("set=bucket.url=s3://images\n", encoding="ascii")

    def purge(answer):
        return subprocess.run(["script", "-qec", f"{ROOT}/deploy/down --dir {folder} --purge", "/dev/null"],
                              input=answer, capture_output=True, text=True, timeout=600, check=False)

    refused = purge("y\n")
    assert refused.returncode == 1 and layers.exists()
    for words in "cannot be counted", f"deletes the layers in {layers}", "bucket s3://images", "nothing was changed":
        assert words in refused.stdout
    assert purge("yes\n").returncode == 0 and not layers.exists() and not folder.exists()


@pytest.mark.parametrize("command", [["down"], ["packhouse", "down"], ["up", "--no-build", "--port", "0"]])
def test_a_server_command_names_its_registry_if_it_ignores_the_url(tmp_path, command):
    shutil.copytree(ROOT / "deploy/host", tmp_path / "deploy/host")
    for name in "CMakeLists.txt", "deploy/up", "deploy/down", "deploy/packhouse":
        shutil.copy(ROOT / name, tmp_path / name)
    (tmp_path / "var").mkdir()
    (tmp_path / "var/packhouse.env").write_text("PACKHOUSE_URL='http://localhost:5000'\n", encoding="ascii")

    def notes(**environment):
        done = subprocess.run([tmp_path / "deploy" / command[0], *command[1:]], capture_output=True, text=True,
                              env={"PATH": os.environ["PATH"], **environment}, timeout=600, check=False)
        return done.stderr.count(f"cannot use PACKHOUSE_URL, and acts on the registry in {tmp_path}/var\n")

    assert notes(PACKHOUSE_URL="https://registry.example.org") == 1
    assert notes(PACKHOUSE_URL="http://localhost:5000/") == notes() == 0


@pytest.mark.parametrize("options, complaint", [
    (["--set", "gateway.blobmax=1G"],
     "--set gateway.blobmax: there is no such setting; did you mean gateway.blob_max?"),
    (["--unset", "gateway.blobmax"], "--unset gateway.blobmax: there is no such setting"),
    (["--no-build", "--unset", "gateway.blobmax"], "did you mean gateway.blob_max?"),
    (["--set", "gateway.port=5001"], "--port"),
    (["--set", "storage.dir=/srv"], "--dir"),
    (["--set", "gateway.blob_max"], "--set needs KEY=VALUE"),
    (["--set", "gateway.tls_key=/no/such/key"], "the file does not exist"),
    (["--monitor", "9200"],
     "--monitor 9200: expected an address and the first port of a range, such as 192.0.2.10:9200"),
    (["--monitor", "203.0.113.1:9200"], "this machine has no address 203.0.113.1"),
    (["--bind", "203.0.113.1"], "this machine has no address 203.0.113.1"),
    (["--port", "70000"], "--port 70000: expected a number from 1 to 65535"),
    (["--workers", "08x"], "--workers 08x"),
    (["--dir", "/proc/cluster"], "cannot create files in /proc"),
    (["--dir", "/etc/passwd/cluster"], "/etc/passwd is not a directory"),
    (["--dir", "/var/tmp/a b"], "/var/tmp/a b: the path may contain only"),
])
def test_what_cannot_be_is_told_before_anything_is_built(folder, options, complaint):
    with pytest.raises(Failed) as failed:
        run(ROOT / "deploy/up", "--detach", "--dir", folder, "--port", free_ports(1), "--build-dir", folder, *options)
    assert complaint in failed.value.output and len(failed.value.output.splitlines()) == 1
    assert not list(folder.iterdir())


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can write to another user's registry")
def test_root_leaves_the_registry_of_another_user_unchanged(cluster, folder):
    def state():
        return {path: path.stat().st_ctime_ns for path in folder.rglob("*")}

    for name in "options", "env", "conf":
        shutil.copy(cluster.dir / f"packhouse.{name}", folder)
    (folder / "run").mkdir()
    run("chown", "-R", "nobody", folder)
    before = state()
    hint = f"belongs to the user nobody.*`runuser -u nobody -- .* --dir {folder}`"
    with pytest.raises(Failed, match=hint):
        run(ROOT / "deploy/up", *cluster.common, "--dir", folder, "--port", free_ports(1))
    for words in ["restore", folder], ["refresh"], ["promote"], ["leave"], ["join", "-", "--no-install"]:
        with pytest.raises(Failed, match=hint):
            run(ROOT / "deploy/packhouse", "--dir", folder, *words)
    assert state() == before


def test_a_busy_port_is_told_before_anything_is_built(folder):
    with socket.create_server(("127.0.0.1", 0)) as busy, pytest.raises(Failed) as failed:
        run(ROOT / "deploy/up", "--detach", "--dir", folder, "--port", busy.getsockname()[1], "--build-dir", folder)
    assert f"(process {os.getpid()}): choose another with --port" in failed.value.output
    assert not list(folder.iterdir())


def test_programs_judge_values_before_anything_is_written(cluster, folder):
    with pytest.raises(Failed, match="gateway.blob_max"):
        run(ROOT / "deploy/up", *cluster.common, "--dir", folder, "--port", free_ports(1), "--set",
            "gateway.blob_max=much")
    assert not list(folder.iterdir())


def test_servers_of_postgresql_fit_their_ports(cluster):
    check = [cluster.dir / "bin/packhouse-gateway", "--check"]
    assert run(*check, "--database.url=host=a,b port=5 dbname=x") == ""
    assert run(*check, "--database.url=postgresql://u:p@a:1,b:2/x") == ""
    with pytest.raises(Failed, match="2 hosts but 3 ports; specify a single port, or one for each host"):
        run(*check, "--database.url=host=a,b port=1,2,3 dbname=x")
    with pytest.raises(Failed, match="2 hosts but 1 hostaddr values; specify one for each host"):
        run(*check, "--database.url=host=a,b hostaddr=127.0.0.1 dbname=x")


def test_what_always_worked_is_refused_by_no_check(cluster, tmp_path):
    tmp_path.chmod(0o755)
    assert run(cluster.dir / "bin/packhouse-gateway", "--check", "--database.url=dbname=a",
               "--gateway.issuer_keys_life=10s", "--gateway.issuer_keys_pause=30s") == ""
    daemon = [cluster.dir / "bin/packhouse-storage", "--check", "--storage.name=a"]
    assert run(*daemon, f"--storage.dir={tmp_path}/made-by-a-start/") == ""
    with pytest.raises(Failed, match="none: No such file or directory; create the directory first"):
        run(*daemon, f"--storage.dir={tmp_path}/none/disk")


@pytest.mark.large
def test_a_build_folder_of_an_earlier_version_is_configured_anew(tmp_path):
    """That version did not tell programs from tests: these want more packages than deploy/up installs."""
    cache = tmp_path / "CMakeCache.txt"
    for _ in range(2):
        run("bash", "-c", 'root=$0 build_dir=$1; . "$0/deploy/host/lib/common.sh"; . "$0/deploy/host/lib/build.sh";'
            "program_paths=(build.ninja); build_programs", ROOT, tmp_path, timeout=300)
        text, count = re.subn(r"//.*\nPACKHOUSE_TESTS:BOOL=OFF\n", "", cache.read_text(encoding="utf-8"))
        assert count == 1
        cache.write_text(text, encoding="utf-8")


def config_of(cluster):
    lines = (cluster.dir / "packhouse.conf").read_text(encoding="utf-8").splitlines()
    return dict(line.split(" = ", 1) for line in lines if " = " in line)


def test_settings_are_added_replaced_and_taken_back(cluster):
    before = config_of(cluster)
    shutil.copy("/etc/ssl/certs/ca-certificates.crt", cluster.dir / "ca.pem")
    for options, changes, report in (
            (["--set", "gateway.blob_max=1G", "--set", "gateway.public_url=", "--set", "log.level=debug",
              "--bind", "localhost"],
             {"gateway.blob_max": "1G", "gateway.public_url": "", "log.level": "debug"},
             ["options: bind=localhost", "settings: gateway.blob_max, gateway.public_url, log.level"]),
            (["--set", "gateway.blob_max=2G", "--unset", "log.level", "--set", "database.pool= 8",
              "--set", "gateway.outgoing_ca=ca.pem"],
             {"gateway.blob_max": "2G", "gateway.public_url": "", "database.pool": " 8",
              "gateway.outgoing_ca": f"{cluster.dir}/ca.pem"},
             ["settings: database.pool, gateway.blob_max, gateway.outgoing_ca, log.level"]),
            (["--unset", "gateway.blob_max", "--unset", "gateway.public_url", "--unset", "database.pool",
              "--unset", "gateway.outgoing_ca"], {},
             ["settings: database.pool, gateway.blob_max, gateway.outgoing_ca, gateway.public_url"])):
        cluster.stop()
        output = run(ROOT / "deploy/up", *cluster.common, *options, timeout=300)
        assert config_of(cluster) == {**before, **changes}
        assert re.findall(r"^changed (.*)", output, flags=re.M) == report
        assert set(re.findall(r"^starting (.*)", output, flags=re.M)) == set(cluster.pids())
        assert "nothing to restart" not in output and "docker" not in output


def test_later_run_names_programs_and_settings_but_no_values(cluster):
    """No running process uses this program or this setting."""
    with (cluster.dir / "bin/packhouse-client").open("ab") as client:
        client.write(b"\n")
    output = run(ROOT / "deploy/up", *cluster.common, "--set", "scanner.database_url=https://127.0.0.1/hush")
    assert output.splitlines()[:2] == ["changed settings: scanner.database_url",
                                       "updating the program packhouse-client"]
    output += run(ROOT / "deploy/up", *cluster.common, "--unset", "scanner.database_url")
    assert output.count("changed settings") == 2 and output.count("updating") == 1 and "hush" not in output


def tutorial_of(output):
    return re.search(r"push and pull:\n\n(.*?)\n\n", output, flags=re.S)[1].replace("\n  ", "\n").strip()


@pytest.mark.large
def test_tutorial_of_an_installed_package(cluster, tmp_path):
    """The scripts are outside a clone, and the first run has ended just before the tutorial."""
    shutil.copytree(ROOT / "deploy", tmp_path / "deploy", symlinks=True)
    (cluster.dir / ".new").touch()
    output = run(tmp_path / "deploy/up", *cluster.common)
    cluster.up()  # comments in the registry's files name the command that wrote them
    assert f"\npackhouse --dir {cluster.dir} user add ada\n" in tutorial_of(output)
    assert "deploy/" not in output and "README" not in output and f"packhouse down --dir {cluster.dir}" in output


@pytest.mark.large
def test_what_was_remembered_wrongly_is_corrected_by_the_same_command(cluster):
    """As people edit it, with line ends of other systems; and a port that somebody else has taken meanwhile."""
    cluster.stop()
    remembered = cluster.dir / "packhouse.options"
    text = remembered.read_text(encoding="utf-8")
    wrong = text.replace("workers=", "workers = many ") + "set=gateway.blobmax=1G\nset=gateway.head_timeout=soon"
    remembered.write_bytes(wrong.replace("\n", "\r\n").encode())
    with pytest.raises(Failed, match="--workers many .*override it with --workers"):
        cluster.up()
    workers = ["--workers", "2"]
    with pytest.raises(Failed, match="gateway.head_timeout"):
        run(ROOT / "deploy/up", *cluster.common, *workers, "--unset", "gateway.blobmax")
    with socket.create_server(("127.0.0.1", cluster.ports()["storage-1"])):
        run(ROOT / "deploy/up", *cluster.common, *workers, "--unset", "gateway.blobmax", "--set",
            "gateway.head_timeout=15s", timeout=300)
    cluster.stop()
    run(ROOT / "deploy/up", *cluster.common, "--unset", "gateway.head_timeout", timeout=300)
    assert remembered.read_text(encoding="utf-8") == text


def test_all_killed_all_back(cluster, user):
    layers = [random_bytes(5 << 20)]
    pushed = user.registry().push_image(f"{user.login}/kept", "v1", layers)
    for name in cluster.pids():
        cluster.kill(name)
    cluster.up()
    assert user.registry().pull_image(f"{user.login}/kept", "v1") == (pushed, layers)


def problems(cluster):
    """What `packhouse status` finds wrong."""
    with pytest.raises(Failed) as failed:
        run(ROOT / "deploy/packhouse", "--dir", cluster.dir, "status", "--json")
    return [one["what"] for one in json.loads(failed.value.output)["problems"]]


def test_stop_and_start(cluster, user):
    layers = [random_bytes(1 << 20)]
    pushed = user.registry().push_image(f"{user.login}/stopped", "v1", layers)
    pids = cluster.pids()
    cluster.stop()
    assert not any(is_alive(pid) for pid in pids.values())
    assert problems(cluster) == ["the registry is not running"]
    cluster.up()
    assert user.registry().pull_image(f"{user.login}/stopped", "v1") == (pushed, layers)


def read_until(words, process):
    """What it says up to the line with these words."""
    said = ""
    while words not in said:
        line = process.stdout.readline()
        assert line, said
        said += line
    return said


def start_up(*options, **popen):
    return subprocess.Popen([str(word) for word in (ROOT / "deploy/up", *options)], stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, **popen)


@pytest.mark.large
def test_a_process_that_dies_while_up_waits_for_it(cluster):
    cluster.kill("gateway-2", signal.SIGSTOP)
    up = start_up(*cluster.common)
    said = read_until("still waiting for gateway-2", up)
    cluster.kill("gateway-2")
    said += up.communicate(timeout=600)[0]
    assert up.returncode == 1 and "gateway-2 exited before it became ready" in said
    cluster.up()


@pytest.mark.large
def test_a_first_start_that_was_interrupted_goes_on_with_other_settings(cluster, folder):
    """Its keeper is not ready before there are storage daemons, which are started after it."""
    port = free_ports(2)
    new = [*cluster.common, "--dir", folder, "--port", port, "--tls", "--storage", 1]
    first = start_up(*new)
    read_until("starting storage-1", first)
    first.kill()
    first.communicate(timeout=600)
    wait_for("its keeper does not run", (folder / "run/metadb.pid").exists)
    said = run(ROOT / "deploy/up", *new, "--set", "log.level=debug", timeout=900)
    assert "restarting metadb: changed log.level" in said

    # This is the first run that completes, so it prints the password link and the commands of README.md.
    code = re.search(rf"https://localhost:{port}/setup#(\w+)", said)[1]
    ok(requests.put(f"https://localhost:{port}/api/v3/password", verify=folder / "tls/ca.crt", timeout=120,
                    json={"setup_token": code, "password": "correct horse battery"}), 204)
    assert said.index(f"certs.d/localhost:{port}/ca.crt") < said.index("docker login")
    readme = re.search(r"```sh\n(.*?)\n```", (ROOT / "README.md").read_text(encoding="utf-8"), flags=re.S)[1]
    assert tutorial_of(said) == re.sub(r" +#.*", "", readme).replace("var/", f"{folder}/").replace(
        "deploy/packhouse", f"deploy/packhouse --dir {folder}")
    # test_manual.py runs those commands with docker. Here, the first three must work with --dir and --tls.
    script = "\n".join(tutorial_of(said).splitlines()[:3]).split(" | docker")[0]
    assert re.search(r"^ph_\w{40}$", run("bash", "-ec", script, cwd=ROOT), flags=re.M)

    assert "ca.crt" not in run(ROOT / "deploy/up", *new)
    moved = run(ROOT / "deploy/up", *new, "--port", port + 1)
    assert f"certs.d/localhost:{port + 1}/ca.crt" in moved and "/setup#" not in moved and "docker login" not in moved


@pytest.mark.large
def test_a_first_start_with_a_strict_umask(cluster, folder):
    nested = folder / "new/registry"
    try:
        output = run(ROOT / "deploy/up", *cluster.common, "--dir", nested, "--port", free_ports(1), "--tls", "--keys",
                     "--storage", 1, umask=0o077)
        assert "Packhouse is running" in output
    finally:
        run(ROOT / "deploy/packhouse", "down", "--dir", nested, "--yes")


@pytest.mark.large
@pytest.mark.parametrize("phase", ["building the programs", "starting metadb"])
def test_ctrl_c_is_reported_as_an_interruption(cluster, folder, tmp_path, phase):
    build = [tmp_path] if "building" in phase else [cluster.build_dir, "--no-build"]
    up = start_up("--dir", folder, "--port", free_ports(1), "--no-install", "--build-dir", *build,
                  start_new_session=True, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
    read_until(phase, up)
    os.killpg(up.pid, signal.SIGINT)
    output = up.communicate(timeout=600)[0]
    assert up.returncode == 130 and output.endswith("was interrupted; run it again to continue\n"), output


@pytest.mark.large
def test_build_directory_is_remembered_until_the_source_changes(cluster, tmp_path):
    def up(*options):
        return run(tmp_path / "deploy/packhouse", "--dir", cluster.dir, "up", "--no-install", *options)

    shutil.copytree(ROOT / "deploy", tmp_path / "deploy")
    (tmp_path / "CMakeLists.txt").write_text("message(FATAL_ERROR)", encoding="ascii")
    up("--build-dir", cluster.build_dir, "--no-build")
    up("--build-dir", cluster.dir / "bin", "--no-build")  # as a backup or a restore does
    assert f"using the programs in {cluster.build_dir}" in up("--unset", "gateway.blob_max")
    (tmp_path / "CMakeLists.txt").touch()
    up("--no-build")
    with pytest.raises(Failed, match=f"building the programs.*{tmp_path}/build/release"):
        up()

    # A directory that was configured for this clone is built again.
    (tmp_path / "own").mkdir()
    for name in "gateway", "storage", "metadb", "deploy":
        (tmp_path / "own" / name).symlink_to(cluster.build_dir / name)
    (tmp_path / "own/CMakeCache.txt").write_text(f"CMAKE_HOME_DIRECTORY:INTERNAL={tmp_path}\n", encoding="utf-8")
    up("--build-dir", tmp_path / "own", "--no-build")
    with pytest.raises(Failed, match=f"building the programs.*{tmp_path}/own"):
        up()


def test_in_the_foreground_what_dies_is_named(cluster):
    up = start_up(*(word for word in cluster.common if word != "--detach"))
    read_until("following the logs", up)
    cluster.kill("storage-2")
    assert "storage-2.log <==\n\n" not in read_until("storage-2 has exited", up), "a header without any line"
    assert "storage-2 is not running" in problems(cluster)
    pids = cluster.pids()
    up.send_signal(signal.SIGTERM)
    up.communicate(timeout=600)
    assert up.returncode == 0
    wait_for("it still runs", lambda: not any(is_alive(pid) for pid in pids.values()))
    cluster.up()


def nodes(cluster):
    """{name: what `packhouse-metadb nodes` says of it}"""
    return {node["name"]: node for node in json.loads(cluster.metadb("nodes", "--json"))["nodes"]}


def test_a_disk_joins_and_leaves(cluster, user, folder):
    """It is not mounted for a while; it is interrupted on its way out, wanted again, and then gone for good."""
    disk, away = folder / "disk", folder / "away"
    disk.mkdir()
    layers = [random_bytes(1 << 20)]
    pushed = user.registry().push_image(f"{user.login}/moved", "v1", layers)

    def up(*options):
        return run(ROOT / "deploy/up", *cluster.common, *options, timeout=900)

    up("--set", "keeper.reconcile_rate=10000")
    remembered = (cluster.dir / "packhouse.options").read_text(encoding="utf-8")
    with pytest.raises(Failed, match="cannot remove storage-2 storage-3: .* fewer active storage daemons than"):
        up("--storage", 2, "--disk", disk)  # known when the new one has joined: all four stay
    wait_for("the disk gets nothing", lambda: nodes(cluster)["storage-4"]["places"] > 0)

    disk.rename(away)
    cluster.kill("storage-4")
    with pytest.raises(Failed, match="storage-4 cannot start because .* is missing: mount its disk"):
        up()
    away.rename(disk)
    assert "starting storage-4" in up()

    leaving = start_up(*cluster.common, "--no-disk", disk)
    read_until("moving replicas to other storage daemons before removing storage-4", leaving)
    leaving.kill()
    leaving.communicate(timeout=600)
    up("--storage", 4, "--disk", disk)
    assert not nodes(cluster)["storage-4"]["leaves"] and list(disk.iterdir())
    up("--no-disk", disk)
    assert set(nodes(cluster)) == {"storage-1", "storage-2", "storage-3"} and not list(disk.iterdir())
    assert (cluster.dir / "packhouse.options").read_text(encoding="utf-8") == remembered
    assert user.registry().pull_image(f"{user.login}/moved", "v1") == (pushed, layers)


@pytest.mark.large
@pytest.mark.parametrize("down", [False, True])
def test_a_daemon_that_was_removed_is_not_waited_for(cluster, down):
    remembered = (cluster.dir / "packhouse.options").read_text(encoding="utf-8")
    run(ROOT / "deploy/up", *cluster.common, "--storage", 4, timeout=900)
    cluster.metadb("nodes", "remove", "storage-4", "--wait", timeout=900)
    if down:
        cluster.stop()
    assert "storage-4 was removed from the registry" in run(ROOT / "deploy/up", *cluster.common, timeout=900)
    assert not (cluster.dir / "data/storage-4").exists()
    assert (cluster.dir / "packhouse.options").read_text(encoding="utf-8") == remembered


def test_the_number_of_copies_changes(cluster):
    """In a cluster that runs; more are made by and by."""
    def up(copies):
        return run(ROOT / "deploy/up", *cluster.common, "--replicas", copies, timeout=900)

    assert "the replica count is set to 2;" in up(2)
    wait_for("there are as many copies as before", lambda: json.loads(
        cluster.metadb("nodes", "--json"))["replicas"] == 2)
    assert "the replica count is set to 3;" in up(0)
