"""Adds and removes storage daemons with `packhouse-metadb nodes`."""

import json


def change(cluster, *words, replicas=3):
    """Runs the command to completion, and returns {name: its entry in `packhouse-metadb nodes`}."""
    report = json.loads(cluster.metadb("nodes", *words, "--json", *(["--wait"] if words else []), timeout=1800))
    assert report["replicas"] == report["wanted_replicas"] == replicas
    assert report["moves"] == {"under_way": 0, "left": 0, "why_not": None}
    return {node["name"]: node for node in report["nodes"]}


def assert_even(found, replicas):
    """Each disk has places by its size, which is another one for each: other programs fill the file system."""
    assert sum(node["places"] for node in found.values()) == replicas * 16384, found
    shares = [node["places"] / node["placement_bytes"] for node in found.values()]
    assert len(found) == replicas or max(shares) < 1.2 * min(shares), found
