"""How much memory the processes of a cluster hold of their own, and blobs that are too large to hold."""

import hashlib
import threading

from .registry import random_bytes

MIB = 1 << 20
BLOCK = random_bytes(MIB, seed="memory")


def stream(size):
    """Blocks of a blob in which no two MiB are equal."""
    for number in range(0, size, MIB):
        yield (number.to_bytes(8, "big") + BLOCK)[:min(MIB, size - number)]


def digest_of_stream(size):
    sha = hashlib.sha256()
    for block in stream(size):
        sha.update(block)
    return "sha256:" + sha.hexdigest()


class Watch(threading.Thread):
    """Samples the anonymous memory of all processes of a cluster; .peak has the most of each, by name."""

    def __init__(self, cluster):
        super().__init__(daemon=True)
        self.pids = cluster.family()
        self.peak = {}
        self.sanitized = cluster.build_dir.name == "asan"
        self.ended = threading.Event()

    def run(self):
        while not self.ended.wait(0.05):
            for pid, name in self.pids.items():
                size = anonymous_of(pid)
                self.peak[name] = max(self.peak.get(name, 0), size)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        self.join()

    def check(self, limit, names=None):
        """The limit does not apply under AddressSanitizer, which retains freed memory: mark the test `release`."""
        above = {name: f"{size >> 20} MiB" for name, size in self.peak.items()
                 if size > limit and (names is None or name in names) and not self.sanitized}
        assert not above, f"more than {limit >> 20} MiB of anonymous memory"
        assert len(self.peak) == len(set(self.pids.values()))


def anonymous_of(pid):
    try:
        with open(f"/proc/{pid}/status", encoding="ascii", errors="replace") as file:
            for line in file:
                if line.startswith("RssAnon:"):
                    return int(line.split()[1]) << 10
    except (FileNotFoundError, ProcessLookupError):
        pass
    return 0
