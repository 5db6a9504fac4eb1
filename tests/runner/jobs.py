"""Runs commands in parallel, the most expensive first, and counts the tests that each reports."""

import contextlib
import dataclasses
import math
import os
import pathlib
import re
import signal
import subprocess
import time
import typing

ROOT = pathlib.Path(__file__).resolve().parents[2]
REPORTS = ROOT / "build/reports"
CPUS = len(os.sched_getaffinity(0))


@dataclasses.dataclass
class Job:
    suite: str
    name: str
    command: list
    directory: pathlib.Path = ROOT
    environment: dict = dataclasses.field(default_factory=dict)
    timeout: float = 3600
    # Only for a job that prepares others, and is not a test itself: returns the jobs that its success makes possible.
    then: typing.Optional[typing.Callable] = None
    cost: float = math.inf  # jobs with a higher cost start first, and preparations before all tests
    process: typing.Optional[subprocess.Popen] = None
    began: float = 0
    seconds: float = 0
    cpu_seconds: float = 0
    passed: int = 0
    failed: int = 0
    skipped: list = dataclasses.field(default_factory=list)  # the lines that give the reasons

    @property
    def key(self) -> str:
        return f"{self.suite}/{self.name}"

    @property
    def log(self):
        return REPORTS / f"{self.key}.log"

    @property
    def result_file(self) -> pathlib.Path:
        return self.log.with_suffix(".passed")

    @property
    def test_files(self) -> list[pathlib.Path]:
        """The files that the job passes to runner/pytest."""
        words = list(map(pathlib.Path, self.command))
        return [word for word in words if word.suffix == ".py" and words[0].name == "pytest"]

    @property
    def size(self) -> int:
        """The bytes of the job's tests: its Python files, the browser programs that they name, or its C file."""
        files = set()
        for word in map(pathlib.Path, self.command):
            if word.is_relative_to(ROOT / "build"):
                directory = ROOT.joinpath(*word.relative_to(ROOT / "build").parts[1:-1])
                files.add(directory / f"{word.name.replace('test_db_', 'test_')}.c")
            elif word.is_relative_to(ROOT / "tests"):
                files |= {word} if word.suffix == ".py" else set(word.glob("test_*.py"))
        text = b"".join(file.read_bytes() for file in files if file.is_file())
        programs = [program for directory in {file.parent for file in files} for program in directory.glob("web/*.mjs")]
        return len(text) + sum(one.stat().st_size for one in programs if f'"{one.stem}"'.encode() in text)

    @property
    def shares_postgres(self) -> bool:
        return pathlib.Path(self.command[0]).name == "with_postgres"

    def start(self):
        self.log.parent.mkdir(parents=True, exist_ok=True)
        self.result_file.unlink(missing_ok=True)
        options = f"{self.environment.get('PYTEST_ADDOPTS', '')} '--junitxml={self.log.with_suffix('.xml')}'"
        self.began = time.monotonic()
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                self.command, cwd=self.directory,  # GOGC: Helm and other Go programs collect garbage less often
                env={"GOGC": "400", **os.environ, **self.environment, "PYTEST_ADDOPTS": options},
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)

    def has_ended(self):
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        self.seconds = time.monotonic() - self.began
        if pid == 0:
            if self.seconds > self.timeout:
                self.signal(signal.SIGKILL)
            return False
        self.process.returncode = os.waitstatus_to_exitcode(status)
        self.cpu_seconds += usage.ru_utime + usage.ru_stime
        return True

    def signal(self, number):
        os.killpg(self.process.pid, number)

    def error_lines(self) -> list[str]:
        """The first lines of the log that describe a failure, or else its last lines."""
        lines = self.log.read_text(encoding="utf-8", errors="replace").splitlines()
        errors = [line for line in lines if re.search(r"^E  |^\S+\.py:\d+: |ERROR|FAILED|error:", line)]
        return [line[:200] for line in errors[:6] or lines[-3:]]

    def report(self, on_end):
        """Counts the tests and calls on_end(self). Then prints one line, after the end of the log if the job failed."""
        output = self.log.read_text(encoding="utf-8", errors="replace")
        self.passed, self.failed = (0, 0) if self.then else count_tests(output, self.process.returncode == 0)
        if self.process.returncode != 0:
            self.failed = max(self.failed, 1)
        if self.failed:
            late = f"; killed after {self.timeout:.0f} s" if self.seconds > self.timeout else ""
            print(f"---- the end of {self.log}{late}", *output.splitlines()[-150:], sep="\n")
        self.skipped = re.findall(r"^SKIPPED .*|^lint \w+: skipped.*", output, flags=re.M)
        on_end(self)
        print(f"{'FAILED' if self.failed else 'ok':6} {self.key:44} {self.passed:4} passed"
              f" {self.seconds:5.0f} s {self.cpu_seconds:5.0f} s CPU", *self.skipped, sep="\n       ", flush=True)


def count_tests(output, succeeded):
    """(passed, failed) from the summaries of cmocka, pytest, lint or a script. A silent success counts as one test."""
    closing = re.findall(r"^(?:\w+: )?(\d+ \w+(?:, \d+ \w+)*)(?: in [\d.]+s.*)?$", output, flags=re.M)
    closing = [line for line in closing if re.search("passed|failed|error|skipped|deselected", line)][-1:]

    def total(word, pattern):
        return (sum(map(int, re.findall(rf"^\[  {word.upper()}  \] (?:\S+: )?(\d+) test", output, flags=re.M)))
                + sum(map(int, re.findall(rf"(\d+) (?:{pattern})", "".join(closing))))
                + len(re.findall(rf"^lint \w+: {word}", output, flags=re.M)))

    return total("passed", "passed") or int(succeeded and not closing), total("failed", "failed|error")


def idle_seconds():
    """CPU time that the processors available to this process have left unused since boot."""
    mine = {f"cpu{number}" for number in os.sched_getaffinity(0)}
    rows = [line.split() for line in pathlib.Path("/proc/stat").read_text(encoding="ascii").splitlines()]
    return sum(int(row[4]) + int(row[5]) for row in rows if row[0] in mine) / os.sysconf("SC_CLK_TCK")


def shared_postgres_seconds() -> float:
    """CPU time of the server that tests/run started for the db tests, with that of its past and present sessions."""
    if not (directory := os.environ.get("PACKHOUSE_TEST_POSTGRES")):
        return 0
    ticks = 0
    with contextlib.suppress(OSError):  # a session has just ended, and counts as a past one in the next call
        pid = pathlib.Path(directory, "data/postmaster.pid").read_text(encoding="utf-8").split()[0]
        for one in pid, *pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="ascii").split():
            fields = pathlib.Path(f"/proc/{one}/stat").read_text(encoding="utf-8").rsplit(")", 1)[1].split()
            ticks += sum(map(int, fields[11:15]))
    return ticks / os.sysconf("SC_CLK_TCK")


def charge_postgres(jobs: list[Job], charged: float) -> float:
    """Divides the server's CPU time beyond `charged` among the jobs that use it. Returns the new total."""
    clients = [job for job in jobs if job.shares_postgres]
    total = max(charged, shared_postgres_seconds()) if clients else charged
    for job in clients:
        job.cpu_seconds += (total - charged) / len(clients)
    return total


def run_jobs(jobs, select, on_end):
    """Runs the jobs and those that they lead to, as far as select(jobs) returns them. Returns all that ran.

    One job per CPU always runs. More start only while CPU time is left over: a cluster polls and its clients push for
    as long as a test lasts, so an overloaded machine does more work in total.
    """
    waiting, running, ended = select(jobs), [], []
    sampled, idle, charged = time.monotonic(), idle_seconds(), shared_postgres_seconds()
    try:
        while waiting or running:
            slots = CPUS
            if (interval := time.monotonic() - sampled) >= 1:
                before, sampled, idle = idle, time.monotonic(), idle_seconds()
                charged = charge_postgres(running, charged)
                if (idle - before) / interval > 0.25:
                    slots = max(CPUS, min(len(running) + 1, 3 * CPUS))
            while waiting and len(running) < slots:
                job = max(waiting, key=lambda one: one.cost)
                waiting.remove(job)
                job.start()
                running.append(job)
            time.sleep(0.02)
            for job in [job for job in running if job.has_ended()]:
                charged = charge_postgres(running, charged)
                running.remove(job)
                ended.append(job)
                job.report(on_end)
                if job.then and not job.failed:
                    waiting += select(job.then())
    finally:
        for job in running:
            print(f"interrupted: {job.key}, see {job.log}", flush=True)
            job.signal(signal.SIGINT)
        for job in running:
            try:
                job.process.wait(60)
            except subprocess.TimeoutExpired:
                job.signal(signal.SIGKILL)
    return ended
