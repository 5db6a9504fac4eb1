"""The benchmark inserts and deletes rows with SQL, so it must follow changes of the schema."""

import contextlib
import json
import os
import pathlib
import signal
import socket
import subprocess
import tempfile

import pytest

from harness.cluster import ROOT
from harness.run import run, wait_for

PATIENT = ["--set=database.timeout=1m", "--set=database.stall_timeout=2m", "--set=database.connect_timeout=1m"]


@pytest.mark.large
def test_scale_out_pulls_with_every_token_and_measures_the_database(pytestconfig, tmp_path):
    build_dir, report = pytestconfig.getoption("--build-dir"), tmp_path / "bench.json"
    run(ROOT / "tests/bench/run", "--no-build", "--no-install", "--build-dir", build_dir, "--json", report,
        "--work=scale-out", "--total-workers=2", "--gateway-workers=1", "--database=direct", "--clients=2",
        "--tokens=20", "--top=1", *PATIENT)
    [cell] = json.loads(report.read_text(encoding="utf-8"))["scale_out"]
    for figures in cell["first"], cell["later"]:
        steps = figures["load"]["requests_ms"]
        assert [steps[name]["count"] for name in ("GET token", "GET manifest", "GET blob")] == [20, 20, 80]
        assert figures["failed"] == 0 and figures["statements"] > 0 and figures["pages"] > 0


def test_load_generator_proposes_x25519_regardless_of_the_default_curves(pytestconfig, tmp_path):
    x25519_key_share, defaults = bytes.fromhex("0033 0026 0024 001d 0020"), tmp_path / "openssl.cnf"
    defaults.write_text("openssl_conf=a\n[a]\nssl_conf=b\n[b]\nsystem_default=c\n[c]\nGroups=P-384\n", encoding="ascii")
    with socket.create_server(("127.0.0.1", 0)) as listener, subprocess.Popen(
            [f"{pytestconfig.getoption('--build-dir')}/tests/bench/packhouse-load", "push-blob", "--count=1",
             f"--url=https://127.0.0.1:{listener.getsockname()[1]}"],
            env={**os.environ, "OPENSSL_CONF": defaults}) as client:
        try:
            listener.settimeout(60)
            with listener.accept()[0] as connection:
                connection.settimeout(60)
                assert x25519_key_share in connection.recv(65536)
        finally:
            client.kill()


def processes_in(directory):
    for file in pathlib.Path("/proc").glob("[0-9]*/cmdline"):
        with contextlib.suppress(OSError):
            if bytes(directory) in (command := file.read_bytes()):
                yield command


@pytest.mark.large
def test_comparison_uses_tls_deletes_its_data_and_cleans_up_on_sigterm(pytestconfig, tmp_path):
    with tempfile.TemporaryDirectory(dir="/var/tmp") as name, open(tmp_path / "output", "wb") as output:
        directory = pathlib.Path(name)
        directory.chmod(0o755)
        bench = subprocess.Popen(
            [ROOT / "tests/bench/run", "--no-build", "--no-install", "--dir", directory, "--build-dir",
             pytestconfig.getoption("--build-dir"), "--side=packhouse-1", "--side=nginx", "--workers=1", "--rounds=2",
             "--huge=1", "--delete-after=1", "--work=http2-1", "--work=handshake", "--seconds=3600", *PATIENT,
             "--set=keeper.reconcile_rate=1"], stdout=output)
        try:
            wait_for("the last workload has not started", lambda: bench.poll() is not None or any(
                b"--reconnect" in command for command in processes_in(directory)))
            report = (tmp_path / "output").read_text(encoding="utf-8")
            assert "TLS_AES_128_GCM_SHA256" in report and "packhouse-1 / nginx" in report
            assert [blob.stat().st_size for blob in directory.glob("*/nginx/**/sha256:*")] == [4096]
            [log] = directory.glob("*/packhouse-1/log/metadb.log")
            assert "purged deleted blobs" in log.read_text(encoding="utf-8")
        finally:
            bench.terminate()
            status = bench.wait(600)
        assert status == 128 + signal.SIGTERM
        assert not list(processes_in(directory)) and not list(directory.iterdir())
