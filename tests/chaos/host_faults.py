"""The faults of the partition soak, and their schedule. Each is a context manager that removes only the cause."""

import collections
import contextlib
import itertools
import random
import signal

from harness.cluster import signal_family
from harness.patroni import BALANCER, NAME_SERVERS
from harness.run import run

ROLES = ("leader", "sync", "async")
Step = collections.namedtuple("Step", "fault role seconds pause", defaults=(60, 0))


@contextlib.contextmanager
def dropping(*rules):
    """Each rule is a host and the packets that it drops. They are dropped on arrival, so the sender gets no error."""
    for host, match in rules:
        run(*host.prefix, "nft", "add table ip fault; add chain ip fault input { type filter hook input priority 0; };"
                                 f"add rule ip fault input {match} drop")
    yield
    for host in dict(rules):
        run(*host.prefix, "nft", "delete table ip fault")


def between(host, peers, match=""):
    return [(receiver, f"ip saddr {sender.address} {match}")
            for peer in peers for receiver, sender in ((host, peer), (peer, host))]


def partition(host, peers):
    return dropping(*between(host, peers), *((host, f"ip saddr {address}") for address in (BALANCER, *NAME_SERVERS)))


def one_way(host, peers):
    return dropping(*((host, f"ip saddr {peer.address}") for peer in peers))


def partial(host, peers):
    return dropping(*between(host, peers[:1]))


def mtu(host, peers):
    return dropping(*between(host, peers, "ip length > 1400"))


def balancer_mtu(host, _):
    return dropping((host, f"ip saddr {BALANCER} ip length > 1400"))


@contextlib.contextmanager
def dns(host, peers):
    with dropping(*((one, f"ip saddr {NAME_SERVERS[0]}") for one in (host, *peers))):
        for one in (host, *peers):  # only new connections look up a name
            one.psql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity"
                     " WHERE usename = 'packhouse' AND state = 'idle'")
        yield


@contextlib.contextmanager
def power(host, _):
    host.power_off()
    yield
    host.power_on()


@contextlib.contextmanager
def freeze(host, _):
    host.signal_all(signal.SIGSTOP)
    yield
    host.signal_all(signal.SIGCONT)


@contextlib.contextmanager
def crash(host, _):
    signal_family(host.postmaster(), signal.SIGKILL)
    yield


# The arguments are the affected host, and the others in the order of ROLES.
FAULTS = {"one-way": one_way, "crash": crash, "partial": partial, "partition": partition, "mtu": mtu, "dns": dns,
          "freeze": freeze, "power": power, "balancer-mtu": balancer_mtu}


def parse_step(text):
    fault, role, *times = text.split(":") if ":" in text else (text, "leader")
    assert fault in FAULTS and role in ROLES, f"{text}: use FAULT[:ROLE[:SECONDS[:PAUSE]]] with {[*FAULTS]} and {ROLES}"
    return Step(fault, role, *map(int, times))


def schedule(seed):
    """Yields steps without end. The first three steps of three consecutive seeds apply every fault to the leader.
    Every second fault outlasts the two minutes in which requests may fail."""
    source = random.Random(seed)
    for number in itertools.count():
        fault = list(FAULTS)[(3 * (seed - 1) + number) % len(FAULTS)]
        role = "leader" if number % 5 < 3 else source.choice(["sync", "sync", "async"])
        seconds = 240 if number % 6 == 0 else source.randint(45, 70) if number % 2 else source.randint(170, 200)
        yield Step(fault, role, 1 if fault == "crash" else seconds, 240 if number % 6 == 1 else 0)
