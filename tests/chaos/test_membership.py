"""An hour of membership changes, kills, pauses, network partitions and database restores. No acknowledged write may
be lost, and the cluster must recover.

PACKHOUSE_TEST_SECONDS sets the duration, and PACKHOUSE_TEST_SEED the random seed.
"""

import os
import random
import subprocess
import time

from harness.run import run
from harness.whole import wait_for

from .disorder import Disorder, settle
from .witness import Witnesses

SECONDS = int(os.environ.get("PACKHOUSE_TEST_SECONDS", "3600"))
ROUND = 300  # a database is put back, and everything settles
SETTLED = ("metadb", "gateway-1", "gateway-2")


def await_database(cluster):
    """It may have been killed a moment ago."""
    ask = ("pg_isready", "--quiet", f"--dbname={cluster.env['PACKHOUSE_DATABASE_URL']}")
    wait_for("PostgreSQL does not answer", lambda: subprocess.run(ask, check=False).returncode == 0)


def dump(cluster):
    """Follows the procedure in the manual."""
    await_database(cluster)
    run("pg_dump", "--format=custom", "--exclude-table-data=rights_change", f"--file={cluster.dir}/dump",
        cluster.env["PACKHOUSE_DATABASE_URL"], timeout=600)


def restore(cluster, processes):
    """Follows the procedure in the manual."""
    url = cluster.env["PACKHOUSE_DATABASE_URL"]
    for name in SETTLED:
        processes.all[name].kill()
    await_database(cluster)
    run("psql", "-q", url, "-c", "SET client_min_messages = error", "-c", "DROP SCHEMA public CASCADE", "-c",
        "CREATE SCHEMA public")
    run("pg_restore", "--exit-on-error", "--no-owner", f"--dbname={url}", cluster.dir / "dump", timeout=600)
    cluster.metadb("migrate")  # lets the serving role use the new schema
    for name in SETTLED:
        processes.all[name].start()
    wait_for("the keeper does not hear the disks", lambda: cluster.is_ready("metadb"), 600)
    cluster.metadb("adopt")


def test_membership_changes_and_faults_lose_no_acknowledged_write(cluster, processes, members, user, seed):
    chance = random.Random(seed)
    end = time.monotonic() + SECONDS
    troubles = [processes.crash, processes.pause, processes.cut, members.change]
    while time.monotonic() < end:
        begin = time.monotonic()
        load = Witnesses(user, 6, str(chance.random()))
        with load:
            with Disorder(troubles, str(chance.random())):
                time.sleep(min(ROUND, SECONDS) * chance.uniform(0.1, 0.4))
                with processes.alone(), load.paused():
                    dump(cluster)
                    known = load.remember()
                time.sleep(min(ROUND, SECONDS) * chance.uniform(0.1, 0.4))
                with processes.alone(), load.paused():
                    restore(cluster, processes)
                    load.go_back(known)
                time.sleep(min(ROUND, SECONDS) * 0.2)
            load.await_more(pushed=6, pulled=6, seconds=600)
        settle(processes, members, load)
        print(f"{time.monotonic() - begin:.0f} s: {load.counts()} {members.done}")
