"""The cost of an idle registry after traffic, in a small and a large layout. Run it with `tests/run soak:idle`.

If PACKHOUSE_TEST_BASELINE names another build directory, the tests also measure that. The large layout expects
release 0.4.0 there.
"""

import collections
import concurrent.futures
import contextlib
import ctypes
import os
import pathlib
import re
import signal
import time

from meter import anonymous_kib, descendants, stat_of

from harness.cluster import SETTINGS, WITHOUT_PROBE, children_of
from harness.registry import ok, random_bytes
from harness.whole import keeper_tasks, wait_for_gateways

WORKERS, DAEMONS = 32, 12
SETTLE_SECONDS, SECONDS = 25, 30
QUIET_SECONDS = 120


def cpu_ms(pids):
    """Uses each process's CPU clock, because the 10 ms units of /proc are too coarse."""
    total, clock = 0, ctypes.c_int()
    for pid in pids:
        assert ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock)) == 0
        total += time.clock_gettime(clock.value) * 1000
    return total


def connections(cluster):
    """Counts the TCP connections that the daemons have accepted, except those for health checks."""
    ports = {int(port) for name, port in cluster.ports().items()
             if name.startswith("storage") and "private" not in name}
    rows = [line.split() for table in pathlib.Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()]
    return sum(row[3] == "01" and int(row[1][-4:], 16) in ports for row in rows)  # 01: established


def use_every_worker(cluster):
    """Each worker writes to and reads from most daemons. The others are stopped while it accepts its connection."""
    user, digests = cluster.new_user(), []
    name, workers = f"{user.login}/app", children_of(cluster.pid("gateway-1"))
    clients = [user.registry() for _ in workers]
    for worker, client in zip(workers, clients):
        with contextlib.ExitStack() as stopped:
            for other in set(workers) - {worker}:
                os.kill(other, signal.SIGSTOP)
                stopped.callback(os.kill, other, signal.SIGCONT)
            ok(client.call("GET", "/v2/"), 200)
    for client in clients * DAEMONS:
        digests.append(client.push_blob(name, random_bytes(270_000)))  # large enough for the write port
        for digest in digests[-2:]:
            ok(client.blob(name, digest), 200)


def measure(start_cluster, build_dir=None):
    cluster = start_cluster(storage=DAEMONS, workers=WORKERS, keys=True, template=False, on_disk=True,
                            build_dir=build_dir, settings={"storage.local_reads": "off", "gateway.cache_size": "0",
                                                           "storage.segment_size": "16M", "cluster.peer_timeout": None})
    wait_for_gateways(cluster)
    use_every_worker(cluster)
    busy = connections(cluster)
    time.sleep(SETTLE_SECONDS)
    pids = descendants({pid: name for name, pid in cluster.pids().items() if name.startswith(("gateway", "storage"))})
    before = cpu_ms(pids)
    time.sleep(SECONDS)
    cpu, idle = (cpu_ms(pids) - before) / SECONDS, connections(cluster)
    print(f"\n{cluster.build_dir}: {cpu:.1f} CPU ms per second, {idle} connections ({busy} after the traffic), "
          f"{sum(map(anonymous_kib, pids)) >> 10} MiB")
    cluster.stop()
    return cpu, idle


def test_idle_pairs_are_cheap(start_cluster):
    cpu, count = measure(start_cluster)
    assert count <= 1.2 * WORKERS * DAEMONS
    if baseline := os.environ.get("PACKHOUSE_TEST_BASELINE"):
        old_cpu, old_count = measure(start_cluster, baseline)
        print(f"{cpu / old_cpu:.0%} of the baseline's CPU time, {count / old_count:.0%} of its connections")
        assert count <= old_count / 3


def use_registry(cluster):
    """16 concurrent clients each push and pull an image with a layer of 32 MiB, and list their packages."""
    def work(user):
        client, name = user.registry(), f"{user.login}/app"
        for tag, sizes in enumerate([(32 << 20, 300_000, 2000), (5000,), (5000,)]):
            client.push_image(name, f"v{tag}", [os.urandom(size) for size in sizes])
            client.pull_image(name, f"v{tag}")
        for path in "user", "user/packages?package_type=container", "user/packages/container/app/versions":
            ok(client.call("GET", f"/api/v3/{path}"), 200)
        client.session.close()

    with concurrent.futures.ThreadPoolExecutor(16) as pool:
        list(pool.map(work, [cluster.new_user(["write:packages", "read:user"]) for _ in range(16)]))


def process_costs(cluster):
    """{pid: (name, CPU milliseconds, wakeups, PSS in KiB)}. A process's CPU time includes its ended children."""
    costs = {}
    for pid, name in descendants({pid: name for name, pid in cluster.pids().items()}).items():
        with contextlib.suppress(OSError):
            proc = pathlib.Path(f"/proc/{pid}")
            pss = re.search(r"^Pss: +(\d+)", (proc / "smaps_rollup").read_text(), re.M)
            wakeups = sum(int(re.search(r"^voluntary_ctxt_switches:\s+(\d+)", status.read_text(), re.M)[1])
                          for status in proc.glob("task/*/status"))
            costs[pid] = name, cpu_ms([pid]) + stat_of(pid)[2] * 1000, wakeups, int(pss[1])
    return costs


def report(cluster, before, after, seconds):
    """Prints the costs by name. Returns the total CPU time in percent of a core, and the total PSS in MiB."""
    sessions = dict(cluster.query("SELECT pid, 'postgres for ' || split_part(application_name, ' ', 1) "
                                  "FROM pg_stat_activity WHERE application_name <> ''"))
    rows = collections.defaultdict(lambda: [0, 0, 0, 0])
    for pid in before.keys() | after.keys():
        name = sessions.get(pid, (after.get(pid) or before[pid])[0])
        # The time of a process that has ended is now its parent's.
        old, new = (costs.get(pid, (name, 0, 0, 0)) for costs in (before, after))
        values = (pid in after, (new[1] - old[1]) / seconds / 10, max(new[2] - old[2], 0) / seconds, new[3] / 1024)
        for key in name, "total":
            rows[key] = [sum(pair) for pair in zip(rows[key], values)]
    print(f"\n{cluster.build_dir}\n{'':30} processes  % of a core  wakeups/s  PSS in MiB")
    for name, (count, cpu, wakeups, pss) in sorted(rows.items()):
        print(f"{name:30} {count:9} {cpu:12.2f} {wakeups:10.1f} {pss:11.1f}")
    return rows["total"][1], rows["total"][3]


def measure_small(start_cluster, build_dir=None):
    cluster = start_cluster(keys=True, tls=True, template=False, on_disk=True, build_dir=build_dir,
                            settings={**dict.fromkeys([*SETTINGS, *WITHOUT_PROBE]), "storage.local_reads": "off"})
    wait_for_gateways(cluster)
    use_registry(cluster)
    time.sleep(QUIET_SECONDS)
    before, began = process_costs(cluster), time.monotonic()
    time.sleep(60)  # the period of autovacuum and of the slowest polls
    totals = report(cluster, before, process_costs(cluster), time.monotonic() - began)
    print(*re.findall("the keeper is .*", keeper_tasks(cluster)))
    cluster.stop()
    return totals


def test_small_registry_is_cheap_after_use(start_cluster):
    """Three daemons, two workers, cluster keys and TLS. Run nothing else: other processes' libraries lower the PSS."""
    cpu, pss = measure_small(start_cluster)
    if baseline := os.environ.get("PACKHOUSE_TEST_BASELINE"):
        old_cpu, old_pss = measure_small(start_cluster, baseline)
        print(f"{cpu / old_cpu:.0%} of the baseline's CPU time, {pss / old_pss:.0%} of its memory")
        assert cpu < old_cpu
    assert pss <= 220  # the CPU time depends too much on the machine for a fixed limit
