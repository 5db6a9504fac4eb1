"""The fixture `host`, on the file system that the test's parameter `kind` names."""

import pytest

from harness.power import LoopDisk
from power.host import Host


@pytest.fixture(name="host")
def host_on_loop_devices(request, kind):
    with LoopDisk(kind) as system, LoopDisk(kind) as other:
        host = Host(request.config.getoption("--build-dir"), system, other)
        yield host
        for log in host.dir.glob("log/*.log"):  # pytest shows this if the test has failed
            print(log.name, *log.read_text(errors="replace").splitlines()[-8:], sep="\n    ")
