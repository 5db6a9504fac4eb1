"""The images that wait in a cache, in the API, the client and a browser; see web/status.mjs."""

from harness.client import new_shell  # noqa: F401
from harness.delay import DAY, DelayingCache

SHARES_CLUSTER = True


def test_cache_lists_what_is_waiting(cluster, upstream, packhouse, web_program):
    cache = DelayingCache(cluster, upstream, delay=DAY, **upstream.login)
    upstream.put_image("app", "latest", [100])
    cache.served()
    bad, new = cache.move(), cache.move()
    cache.block(bad.digest)
    path = f"orgs/{cache.org}/remotes/{cache.id}"

    def waiting():
        found = [(one["digest"], one["blocked"]) for one in cache.owner.get(f"{path}/waiting")]
        assert cache.owner.get(path)["status"]["waiting_images"] == len(found)
        assert sum(one["images"] for one in cache.owner.get("dashboard")["waiting"]) == len(found)
        return found

    assert waiting() == [(new.digest, False), (bad.digest, True)]
    packhouse("login", cluster.url(), stdin=cache.owner.token)
    assert new.digest in packhouse("remote", "waiting", cache.org, str(cache.id))
    web_program("status", cache.owner, cache=cache.org)
    cache.pass_time(DAY)
    assert waiting() == [(bad.digest, True)]
