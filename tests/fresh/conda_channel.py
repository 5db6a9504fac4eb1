"""conda_channel.py CACHE CHANNEL: moves the packages of micromamba's cache into a new channel directory."""

import collections
import json
import pathlib
import sys

cache, channel = map(pathlib.Path, sys.argv[1:])
indexes = collections.defaultdict(lambda: {"packages": {}, "packages.conda": {}})
for path in cache.rglob("info/repodata_record.json"):
    record = json.loads(path.read_bytes())
    del record["url"], record["channel"]
    name, directory = record["fn"], channel / record["subdir"]
    directory.mkdir(parents=True, exist_ok=True)
    (path.parents[2] / name).rename(directory / name)
    indexes[directory]["packages.conda" if name.endswith(".conda") else "packages"][name] = record
for directory, index in indexes.items():
    (directory / "repodata.json").write_text(json.dumps(index), encoding="utf-8")
