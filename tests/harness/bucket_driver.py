"""Calls the S3 client of storage/bucket through tests/net/bucket_driver.c, without a cluster."""

import json
import pathlib
import re
import subprocess
import types

from .run import assert_no_real_credentials_source


class Driver:
    """One process with one handle. The environment is empty, except for `env`."""

    def __init__(self, config, directory, settings, env=None):
        assert_no_real_credentials_source(settings)
        program = pathlib.Path(config.getoption("--build-dir")).resolve() / "tests/net/bucket_driver"
        self.directory, self.files = directory, 0
        self.log = directory / f"driver-{id(self)}.log"
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([program, *(f"--{key}={value}" for key, value in settings.items())],
                                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True,
                                            env=env or {})

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.communicate(timeout=120)
        assert self.process.returncode == 0, self.log.read_text()

    def new_file(self, data=b""):
        self.files += 1
        path = self.directory / f"data-{self.files}"
        path.write_bytes(data)
        return str(path)

    def concurrently(self, calls):
        """Each result has .result ("ok", "not_found", …), .value, .code and .reason."""
        print(json.dumps(calls), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, self.log.read_text()
        return [types.SimpleNamespace(**result) for result in json.loads(line)]

    def attempt(self, op, key="", data=None, **arguments):
        if data is not None:
            arguments["file"] = self.new_file(data)
        return self.concurrently([{"op": op, "key": key, **arguments}])[0]

    def call(self, op, key="", data=None, **arguments):
        """Returns the value of a call that must succeed."""
        done = self.attempt(op, key, data, **arguments)
        assert done.result == "ok", done
        return done.value

    def read(self, key, size, offset=0, length=None):
        """The result of a ranged read, with the bytes that arrived as its value."""
        path = self.new_file()
        done = self.attempt("read", key, file=path, size=size, offset=offset,
                            length=size - offset if length is None else length)
        done.value = pathlib.Path(path).read_bytes()
        return done

    def findings(self):
        return {(finding["name"], finding["request"]) for finding in self.call("probe")}

    def requests(self):
        """{(op, status class): count} of the request counters that are not 0."""
        rows = re.findall(r'op="(\w+)",status="(\w+)"} (\d+)', self.call("status")["metrics"])
        return {(op, status): int(count) for op, status, count in rows if count != "0"}
