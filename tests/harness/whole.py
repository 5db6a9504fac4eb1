"""Is a cluster whole: every copy where it belongs, rows and disks agreeing, nothing owed?"""

import json
import re
import subprocess

import requests

from .cluster import children_of
from .run import wait_for


def number(cluster, statement, *values):
    return cluster.query(statement, *values)[0][0]


def wait_until_whole(cluster, seconds=600):
    """Nothing is owed, and every daemon that started was compared."""
    wait_for("partitions are owed", lambda: number(
        cluster, "SELECT (SELECT count(*) FROM partition_owes) + (SELECT count(*) FROM node"
        " WHERE retired_at IS NULL AND incarnation <> compared_incarnation)") == 0, seconds)


def wait_for_copies(cluster, *names):
    """Each of these daemons holds every chunk, and nothing else."""
    wait_for(f"{names} do not hold everything, or too much", lambda: all(
        cluster.metrics(name)["packhouse_storage_bad_chunks"] == 0
        and cluster.metrics(name)["packhouse_storage_chunks"] == number(
            cluster, "SELECT count(DISTINCT (digest, gen)) FROM chunk") for name in names))


def wait_for_gateways(cluster, *names):
    """Each worker of these gateways, or of all, reaches each storage daemon. Each notices by itself who is back."""
    def reaches_all(name):
        workers = len(children_of(cluster.pid(name)))
        return workers > 0 and cluster.metrics(name)["packhouse_process_store_nodes_up"] >= workers * cluster.storage

    wait_for("a gateway does not reach all storage daemons", lambda: all(map(
        reaches_all, names or [f"gateway-{n + 1}" for n in range(cluster.gateways)])))


def keeper_tasks(cluster):
    return requests.get(cluster.private("metadb") + "/debug/tasks", timeout=120).text


def wait_for_jobs(cluster, *names, rounds=1):
    """Waits until each of these keeper jobs has completed a round that began after this call.

    metadb/keeper/jobs/job_table.h has their names.
    A round is incomplete if it fails, leaves a backlog, or is skipped because the job's requirement is not met. With
    `rounds`, the complete round is at least that many after the current one.
    """
    def read_rounds():
        text = keeper_tasks(cluster)
        found = {name: (int(last), int(complete)) for name, last, complete in re.findall(
            r'^job "(.+)": last round (\d+), last complete round (\d+)$', text, flags=re.M)}
        assert found.keys() >= set(names), f"the keeper's jobs are {list(found)}"
        return {name: found[name] for name in names}

    before = read_rounds()
    wait_for(f"the keeper completes no round after {before}", lambda: all(
        [complete >= before[name][0] + rounds for name, (_, complete) in read_rounds().items()]))


def check(cluster, *options, able=True, seconds=600):
    """Exit status of packhouse-metadb check, and what it found. It can only check when all storage daemons answer it
    within ten seconds, so it is asked again when they are busy, unless they are not to answer (able)."""
    command = [cluster.dir / "bin/packhouse-metadb", "check", "--json", *options,
               f"--config={cluster.dir}/packhouse.conf"]

    def attempt():
        done = subprocess.run(command, capture_output=True, text=True, timeout=seconds, check=False)
        return done if done.returncode != 2 or not able else print(done.stderr)

    done = wait_for("the storage daemons do not respond to the check", attempt, seconds)
    return done.returncode, json.loads(done.stdout) if done.stdout else done.stderr


def assert_clean(cluster, seconds=600):
    """The report, in which nothing is wrong.

    Gateways report missing replicas a second after the read, which can queue a partition that is already repaired.
    """
    def settled_report():
        status, found = check(cluster, seconds=seconds)
        assert status == 0 and found["clean"], found
        return found if found["warnings"]["partition_owes_copies"] == 0 else None

    report = wait_for("partitions remain in the repair queue", settled_report, seconds)
    assert report["partitions"] == 16384
    if cluster.storage > 1:  # a single replica gets no warning about PostgreSQL
        assert report["warnings"] == {"postgresql_has_no_synchronous_standby": 1, "partition_owes_copies": 0,
                                      "leftover_access": 0}
    return report


def assert_mended(cluster, load):
    """What the load knows is there; nothing is owed or bad; each node has exactly the pairs that the rows name."""
    load.pull_everything()
    wait_until_whole(cluster)
    names = [f"storage-{n + 1}" for n in range(cluster.storage)]
    wait_for("bad copies were not replaced", lambda: not any(
        cluster.metrics(name)["packhouse_storage_bad_chunks"] for name in names))
    wait_until_whole(cluster)  # the debt is paid by the comparison after the one that replaced them
    assert_clean(cluster)
    load.pull_everything()


def await_position(cluster):
    """Waits until the keeper has read the server's position and the daemons have received it."""
    def announcements():
        return cluster.metrics("metadb")["packhouse_keeper_announcements_total"]

    wait_for_jobs(cluster, "bootstrap")
    last = announcements()
    wait_for("no daemon hears of it", lambda: announcements() > last + 2 * cluster.storage)
