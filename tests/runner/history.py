"""Records the CPU cost of each job and the jobs that passed, and selects the jobs of a shard or a rerun."""

import dataclasses
import functools
import hashlib
import json
import os
import pathlib
import re
import typing
import zlib

from jobs import REPORTS, Job
from suites import ALL

COSTS = pathlib.Path(__file__).with_name("costs.txt")
COSTS_HEADER = "# From `tests/run SUITE --record-costs`: each job's reference seconds (2 or more) and test bytes.\n"
SMALLEST_COST = 2
# Variables that change what a test does. The excepted ones name the temporary server of one run.
TEST_VARIABLE = re.compile(r"PACKHOUSE_(?!TEST_(POSTGRES|POSTGRES_CONTROL|DATABASE_URL)$)")


class Row(typing.NamedTuple):
    seconds: int
    size: int = 0  # Job.size at that time; 0 if it is unknown


@functools.cache
def recorded_rows() -> dict[str, Row]:
    rows = [line.split() for line in COSTS.read_text(encoding="utf-8").splitlines() if not line.startswith("#")]
    return {key: Row(*map(int, numbers)) for key, *numbers in rows}


def recorded_costs() -> dict[str, int]:
    return {key: row.seconds for key, row in recorded_rows().items()}


def cost_of(job: Job) -> float:
    """A job without a record takes that of its namesake in another suite, or else an estimate."""
    costs = recorded_costs()
    namesakes = (seconds for key, seconds in costs.items() if job.name.endswith(key.partition("/")[2]))
    is_whole_suite = job.name == job.suite
    return costs.get(job.key) or max(namesakes, default=300 if is_whole_suite else 10 if job.test_files else 1)


def full_run_cost() -> int:
    return sum(seconds for key, seconds in recorded_costs().items() if key.partition("/")[0] in ALL)


def measured_rows(jobs: list[Job]) -> dict[str, Row]:
    """The rows of those jobs that passed in a run that measured the host's speed."""
    return {job.key: Row(*row) for job in jobs if (row := last_success(job).get("row"))}


def record_costs(suites: list[str], jobs: list[Job]) -> None:
    """Replaces the rows of these suites. A job that has no measured result keeps its row."""
    before = recorded_rows()
    rows = {key: row for key, row in before.items() if key.partition("/")[0] not in suites}
    rows |= {job.key: before.get(job.key, Row(0)) for job in jobs} | measured_rows(jobs)
    lines = [f"{key:50} {seconds:5} {size:7}\n" for key, (seconds, size) in sorted(rows.items())
             if seconds >= SMALLEST_COST]
    COSTS.write_text(COSTS_HEADER + "".join(lines), encoding="utf-8")
    recorded_rows.cache_clear()


def fingerprint(job: Job) -> str:
    """Changes when the job's name comes to mean other tests, as when a file joins a group."""
    variables = {name: value for name, value in os.environ.items() if TEST_VARIABLE.match(name)}
    text = json.dumps([list(map(str, job.command)), variables, job.environment], sort_keys=True)
    return hashlib.sha256(text.encode()).hexdigest()


def save_result(job: Job, factor: float | None = None) -> None:
    """factor: reference seconds per CPU second, if this run measures it."""
    if not job.failed and not job.then:
        row = factor and Row(round(job.cpu_seconds * factor), job.size)
        result = {"fingerprint": fingerprint(job), "row": row, "skipped": job.skipped}
        job.result_file.write_text(json.dumps(result), encoding="utf-8")


def last_success(job: Job) -> dict:
    """Returns {} if the job failed, did not finish or has not run."""
    try:
        result = json.loads(job.result_file.read_text(encoding="utf-8"))
    except (FileNotFoundError, json.JSONDecodeError):
        return {}
    return result if result["fingerprint"] == fingerprint(job) else {}


def remember_arguments(words: list[str]) -> None:
    REPORTS.mkdir(parents=True, exist_ok=True)
    (REPORTS / "arguments").write_text(" ".join(words), encoding="utf-8")


def last_arguments() -> list[str]:
    file = REPORTS / "arguments"
    return file.read_text(encoding="utf-8").split() if file.exists() else []


@dataclasses.dataclass
class Selection:
    """Decides which jobs run, and collects the others. Builds and downloads always run."""

    suites: list[str]
    shard: int = 1
    shards: int = 1
    rerun: bool = False
    record: bool = False
    other_shards: list[Job] = dataclasses.field(default_factory=list)
    passed_before: list[Job] = dataclasses.field(default_factory=list)

    @functools.cached_property
    def recorded_shards(self) -> dict[str, int]:
        """Gives each job, the most expensive first, to the shard with the least work.

        The jobs of a run become known only as its builds end. The table alone decides, so all machines agree.
        """
        loads, shards = [0] * self.shards, {}
        for key, seconds in sorted(recorded_costs().items(), key=lambda row: -row[1]):
            if key.partition("/")[0] in self.suites:
                shards[key] = loads.index(min(loads))
                loads[shards[key]] += seconds
        return shards

    def is_in_shard(self, key: str) -> bool:
        return self.recorded_shards.get(key, zlib.crc32(key.encode()) % self.shards) == self.shard - 1

    def delete_reports(self) -> None:
        """Those of other suites and shards remain, so that their runs can still be continued."""
        for suite in self.suites:
            for file in (REPORTS / suite).glob("*"):
                if file.is_file() and self.is_in_shard(f"{suite}/{file.stem}"):
                    file.unlink()

    def select(self, jobs: list[Job]) -> list[Job]:
        selected = []
        for job in jobs:
            if self.record and job.name == "unit_clang_tidy":  # with lint/cache.py, it would check only changed files
                job.environment = {**job.environment, "XDG_CACHE_HOME": os.devnull}
            if job.then:
                selected.append(job)
            elif not self.is_in_shard(job.key):
                self.other_shards.append(job)
            elif self.rerun and (result := last_success(job)):
                job.skipped = result["skipped"]
                self.passed_before.append(job)
            else:
                job.cost = cost_of(job)
                selected.append(job)
        return selected
