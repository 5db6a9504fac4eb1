"""The work that is compared: what is prepared once on each side, what is measured in each round."""

from dataclasses import dataclass

# Bytes of each layer, as in an application on a slim language runtime: the distribution, a user, the runtime, an entry
# point, system libraries, a list of dependencies, the dependencies and the application.
IMAGE = [29_000_000, 3_000, 41_000_000, 500, 3_500_000, 40_000, 25_000_000, 1_500_000]
DISTANCES = ("", 0, "on loopback"), ("-50ms", 50, "with a 50 ms round trip")


@dataclass
class Work:
    name: str
    title: str
    measure: list  # arguments of packhouse-load, or "h2load" and those of h2load.pull(), or of Clients.transfer()
    prepare: list = None  # arguments that push what is measured; its journal is what is pulled
    unit: str = "operations/s"  # or MB/s, of the time within operations
    wanted: tuple = None  # speed, and work for a CPU second, against docker-registry; one replica
    wanted3: tuple = None  # the same, three replicas
    wanted_deployed: tuple = None  # the same, three replicas behind encrypted connections
    wanted_bucket: tuple = None  # speed against distribution on the same MinIO, in mode primary
    wanted_cold: tuple = None  # the same, for blobs that are only in the bucket
    cold: bool = False  # each round pulls new data; otherwise the data is pulled twice before the first round
    evicted: bool = False  # the data is removed from the page cache before each round
    earlier_pulls: int = 0  # of a cold round's data, before the measured one
    needs_tls: bool = False
    layers: list = None  # sizes in the image that a real client transfers

    @property
    def client(self):
        return self.measure[0] if self.layers else None


def all_works(seconds, big, huge):
    """seconds: of each run of small operations; big, huge: sizes of the large blobs in MiB."""
    each = ["--seconds", str(seconds)]
    push_huge = ["push-blob", "--size", f"{huge}MiB", "--count", "1", "--hash-late"]
    return [
        Work("push-256m", f"push {big} MiB blobs, 1 connection",
             ["push-blob", "--size", f"{big}MiB", "--count", "4"], unit="MB/s", wanted=(2.0, 1.8),
             wanted3=(1.4, 1.0), wanted_deployed=(1.2, 0.8), wanted_bucket=(1.4,)),
        Work("push-4k", "push 4 KiB blobs, 8 connections",
             ["push-blob", "--size", "4KiB", "--connections", "8", *each], wanted=(8, 7),
             wanted_deployed=(8, 6), wanted_bucket=(5,)),
        Work("push-4k-1", "push 4 KiB blobs, 1 connection",
             ["push-blob", "--size", "4KiB", "--connections", "1", *each]),
        Work("push-4k-put", "push 4 KiB blobs without PATCH, 8 connections",
             ["push-blob", "--push", "put", "--size", "4KiB", "--connections", "8", *each]),
        Work("put-manifest", "PUT manifest, 8 connections",
             ["put-manifest", "--layers", "3", "--connections", "8", *each], wanted=(4, 4),
             wanted_deployed=(5, 4)),
        Work("put-manifest-1", "PUT manifest, 1 connection",
             ["put-manifest", "--layers", "3", "--connections", "1", *each]),
        Work("get-manifest", "GET manifest by tag, 16 connections",
             ["get-manifest", "--connections", "16", *each],
             ["put-manifest", "--layers", "3", "--connections", "8", "--count", "200"]),
        Work("get-16k", "GET 16 KiB blob, 16 connections",
             ["pull-blob", "--connections", "16", *each],
             ["push-blob", "--size", "16KiB", "--connections", "8", "--count", "200"], wanted=(25, 16),
             wanted_bucket=(15,)),
        Work("get-1g-cold", f"GET {huge} MiB blob for the first time, 1 connection",
             ["pull-blob", "--check", "bytes", "--count", "1"],
             push_huge, unit="MB/s", cold=True),
        *(Work(f"{nth}-pull", f"GET {huge} MiB blob that was not in the page cache, for the {nth} time, 1 connection",
               ["pull-blob", "--check", "bytes", "--count", "1"], push_huge,
               unit="MB/s", cold=True, evicted=True, earlier_pulls=earlier)
          for earlier, nth in enumerate(["first", "second", "third"])),
        Work("get-1g", f"GET {huge} MiB blob, 1 connection",
             ["pull-blob", "--check", "bytes", "--count", "3"],
             push_huge, unit="MB/s", wanted_cold=(0.9,)),
        Work("get-1g-4", f"GET {huge} MiB blob, 4 connections",
             ["pull-blob", "--check", "bytes", "--connections", "4", "--count", "8"],
             push_huge, unit="MB/s",
             wanted=(1.5, 1.5), wanted3=(1.5, 1.5), wanted_deployed=(1.8, 2.5), wanted_bucket=(1.5,),
             wanted_cold=(0.9,)),
        *(Work(f"{name}-{clients}", f"GET {huge} MiB blob with h2load, {version}, {clients} at a time",
               ["h2load", protocol, clients, max(clients, 2)], push_huge, unit="MB/s", needs_tls=protocol == "h2")
          for name, version, protocol in (("http1", "HTTP/1.1", "http/1.1"), ("http2", "HTTP/2", "h2"))
          for clients in (1, 4)),
        # nginx takes part only in workloads that prepare data.
        Work("handshake", "full TLS handshake and GET /v2/ without credentials, 8 at a time",
             ["ping", "--reconnect", "--connections", "8", *each], ["push-blob", "--count", "1"], needs_tls=True),
        Work("push-image", "push images of 3 layers 16 KiB to 4 MiB, 4 connections",
             ["push-image", "--layers", "3", "--size", "16KiB-4MiB", "--connections", "4", *each]),
        Work("pull-image", "pull those images, 8 connections",
             ["pull-image", "--connections", "8", *each],
             ["push-image", "--layers", "3", "--size", "16KiB-4MiB", "--connections", "4", "--count", "40",
              "--seed", "1"],  # the same layer sizes on every side
             wanted=(3, 3), wanted_deployed=(3.5, 5), wanted_bucket=(3,)),
        *(Work(name, f"pull images of three 16 KiB layers, each with a new bearer token, {clients} at a time",
               ["whole-pull", "--connections", str(clients), *each],
               ["push-image", "--layers", "3", "--size", "16KiB", "--connections", "4", "--count", "50"])
          for name, clients in (("whole-pull", 16), ("whole-pull-1", 1))),
        *(Work(f"get-5m-{clients}", f"GET 5 MiB blobs, {clients} connections that come at once",
               ["pull-blob", "--check", "bytes", "--connections", str(clients), "--seconds", str(4 * seconds)],
               ["push-blob", "--size", "5MiB", "--count", "20"]) for clients in (64, 1000)),
        *(Work(f"{client}-{action}{suffix}", f"{action} an image of 8 layers and 100 MB with {client}, {where}",
               [client, action, milliseconds], [client, "push"] if action == "pull" else None,
               unit="MB/s", needs_tls=True, layers=IMAGE)
          for client in ("crane", "skopeo") for action in ("push", "pull")
          for suffix, milliseconds, where in DISTANCES),
        *(Work(f"crane-layer{suffix}", f"push one {big} MiB layer with crane, {where}", ["crane", "push", milliseconds],
               unit="MB/s", needs_tls=True, layers=[big << 20]) for suffix, milliseconds, where in DISTANCES),
    ]
