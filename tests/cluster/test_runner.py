"""tests/run selects shards, repeats failed jobs and keeps its budget, and the linters' cache hides no finding."""

import importlib
import os
import runpy
import shutil
import subprocess

import pytest

from harness.cluster import ROOT

SHARES_CLUSTER = True
NAMES = [f"job{number}" for number in range(8)]
# Replaces the real jobs. Each notes its start, and then runs the script with its name, if there is one.
SUITES = f"""
def first_jobs(suites, beside_asan):
    script = 'echo $0 >>started; [ ! -e $0 ] || . ./$0'
    return [Job("build", "dev", ["true"], then=lambda: [
        Job(suite, name, ["sh", "-c", script, name, ROOT / "tests" / (name + ".py")])
        for suite in suites for name in (["unit_clang_tidy"] if suite == "db" else {NAMES})])]
"""


def execute(*command, **environment):
    return subprocess.run(command, capture_output=True, text=True, timeout=600, check=False,
                          env={**os.environ, "PACKHOUSE_TEST_POSTGRES": "", **environment})


@pytest.fixture
def runner(tmp_path):
    """runner(*arguments) runs a copy of the runner on one CPU, and returns the jobs in the order of their start."""
    shutil.copytree(ROOT / "tests/runner", tmp_path / "tests/runner")
    (tmp_path / "tests/soak").mkdir()
    with open(tmp_path / "tests/runner/suites.py", "a", encoding="utf-8") as file:
        file.write(SUITES)
    (tmp_path / "tests/runner/costs.txt").write_text("unit/job3 90\nunit/job5 50\nunit/job1 40\nfuzz/other 7\n")

    def call(*arguments, status=0, **environment):
        (tmp_path / "started").write_text("")
        done = execute("taskset", "-c", str(min(os.sched_getaffinity(0))), "/usr/bin/python3", "-B",
                       tmp_path / "tests/runner/main.py", *arguments, **environment)
        call.output = done.stdout + done.stderr
        assert done.returncode == status, call.output
        return (tmp_path / "started").read_text().split()
    return call


def test_shards_run_each_job_once_and_balance_the_recorded_costs(runner):
    first, second = runner("unit", "--shard", "1/2"), runner("--shard=2/2", "unit")
    assert sorted(first + second) == NAMES
    assert first[0] == "job3" and second[0] == "job5" and "job1" in second
    assert f"belong to other shards: {len(first)}\n" in runner.output
    assert runner("unit", "--shard", "999/999") == []
    assert runner("--rerun", "--record-costs", status=2) == [] and "without --shard" in runner.output
    assert runner("unit", "--rerun") == []  # each shard has kept the results of the others


def test_rerun_repeats_only_failed_jobs_and_still_reports_skips(runner, tmp_path):
    (tmp_path / "job2").write_text("echo ERROR: the cause; seq 9; exit 1")
    (tmp_path / "job4").write_text("echo SKIPPED needs root")
    assert sorted(runner("postgres", status=1)) == NAMES
    assert "job2.log\n    ERROR: the cause\nto repeat" in runner.output
    assert runner("--rerun", status=1) == ["job2"]
    (tmp_path / "job2").unlink()
    runner("unit")
    assert runner("postgres", "--rerun") == ["job2"]
    assert "passed in an earlier run: 7\n" in runner.output and "job4: SKIPPED needs root" in runner.output
    assert runner.output.endswith("\n1 passed, 0 failed\n")
    assert sorted(runner("--rerun", PACKHOUSE_TEST_SEED="another")) == NAMES


def test_rerun_continues_an_interrupted_run(runner, tmp_path):
    runner("unit")
    (tmp_path / "job0").write_text("kill -KILL $PPID")
    runner("unit", status=-9)
    finished = {name for name in NAMES if f"unit/{name} " in runner.output}
    (tmp_path / "job0").unlink()
    assert finished and set(runner("--rerun")) == set(NAMES) - finished


def test_recording_keeps_the_costs_of_failed_jobs_and_other_suites(runner, tmp_path):
    (tmp_path / "job5").write_text("exit 1")
    runner("unit", "--record-costs", status=1)
    rows = (tmp_path / "tests/runner/costs.txt").read_text().splitlines()[1:]
    assert [row.split() for row in rows] == [["fuzz/other", "7", "0"], ["unit/job5", "50", "0"]]


def set_speed(directory, factor):
    """Every job then takes 10 CPU seconds, which are `factor` times as many reference seconds."""
    with open(directory / "tests/runner/budget.py", "a", encoding="utf-8") as file:
        file.write(f"def time_reference_job():\n    return REFERENCE_SECONDS / {factor}\n")
    with open(directory / "tests/runner/jobs.py", "a", encoding="utf-8") as file:
        file.write("Job.cpu_seconds = property(lambda job: 10, lambda job, seconds: None)\n")


def read_costs(directory):
    lines = (directory / "tests/runner/costs.txt").read_text().splitlines()[1:]
    return {key: int(seconds) for key, seconds, _ in map(str.split, lines)}


def test_each_cost_is_scaled_by_the_speed_of_the_run_that_measured_it(runner, tmp_path):
    set_speed(tmp_path, 4)
    runner("unit")
    runner("unit", "--rerun", "--record-costs")
    assert read_costs(tmp_path) == {"fuzz/other": 7, "unit/job1": 40, "unit/job3": 90, "unit/job5": 50}
    (tmp_path / "job2").write_text("exit 1")
    runner("unit", "--record-costs", status=1)
    (tmp_path / "job2").unlink()
    set_speed(tmp_path, 2)
    assert runner("--rerun", "--record-costs") == ["job2"]
    assert read_costs(tmp_path) == {"fuzz/other": 7, **{f"unit/{name}": 40 for name in NAMES}, "unit/job2": 20}


def test_clang_tidy_is_recorded_without_its_cache(runner, tmp_path):
    set_speed(tmp_path, 1)
    (tmp_path / "unit_clang_tidy").write_text('mkdir -p "$XDG_CACHE_HOME/a" || echo uncached >>started')
    assert runner("db", XDG_CACHE_HOME=tmp_path) == ["unit_clang_tidy"]
    assert runner("--rerun", "--record-costs", XDG_CACHE_HOME=tmp_path) == ["unit_clang_tidy", "uncached"]


def test_grown_tests_fail_the_budget_until_they_are_recorded_again(runner, tmp_path):
    set_speed(tmp_path, 1)
    (tmp_path / "tests/web").mkdir()
    (tmp_path / "tests/job1.py").write_text('"page"'.ljust(100))
    runner("all", "--record-costs")
    for size, status in (20, 0), (21, 1):
        (tmp_path / "tests/web/page.mjs").write_text(" " * size)
        runner("all", "--rerun", status=status)
    assert "the tests of unit/job1 have grown from 100 to 121 bytes" in runner.output
    runner("all", "--rerun", "--record-costs", status=1)  # nothing was measured
    runner("all", "--record-costs")


def test_budget_counts_the_full_run_and_its_unrecorded_jobs(runner, tmp_path):
    shutil.copytree(ROOT / "tests/lint", tmp_path / "tests/lint")
    budget = runpy.run_path(ROOT / "tests/runner/budget.py")["BUDGET"]
    for seconds, status in (budget + 1, 1), (budget, 0):
        (tmp_path / "tests/runner/costs.txt").write_text(f"asan/job0 {seconds - 1}\nunit/job0 1\nlarge/job0 50\n")
        done = execute("/usr/bin/python3", "-B", tmp_path / "tests/lint/run.py", "budget")
        assert (done.returncode, f"its budget is {budget}" in done.stdout) == (status, bool(status)), done
    with open(tmp_path / "tests/runner/budget.py", "a", encoding="utf-8") as file:
        file.write("def time_reference_job():\n    return 1e-9\n")
    runner("all", status=1)
    assert "missing in tests/runner/costs.txt: unit/job1 " in runner.output
    assert f"its budget is {budget}" in runner.output


def test_new_file_changes_the_shared_cluster_of_no_other(tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(ROOT / "tests/runner")
    suites = importlib.import_module("suites")
    files = [tmp_path / f"test_{number}.py" for number in range(40)]
    for file in files:
        file.write_text("SHARES_CLUSTER = True\n")

    def groups(paths):
        jobs = suites.share_clusters([suites.Job("cluster", path.stem, ["pytest", path]) for path in paths], "cluster")
        return {(path, job.name) for job in jobs for path in job.test_files}

    assert groups(files[1:]) < groups(files) and len({name for _, name in groups(files)}) == 5


def test_failures_end_their_file_and_slow_ones_the_job(tmp_path):
    for name, body in ("a", "assert 0"), ("b", "pass"), ("c", "conftest.FAILURES[0][0] = 1000"):
        (tmp_path / f"test_{name}.py").write_text("import conftest\n" + "".join(
            f"def test_{number}(): {body}\n" for number in range(4)))
    output = execute("/usr/bin/python3", "-B", "-m", "pytest", "-p", "conftest", "-q", "-rs", tmp_path,
                     PYTHONPATH=ROOT / "tests", PYTEST_ADDOPTS="").stdout
    assert "2 failed, 5 passed, 5 skipped" in output, output
    assert "not run: 2 tests of test_a.py have failed" in output and "before this part of test_c.py" in output


@pytest.mark.parametrize("word, message", [("--shard=0/2", "such as 1/2"), ("--shard=3/2", "such as 1/2"),
                                           ("--rerun", "no earlier run"), ("al", 'unknown suite "al"')])
def test_bad_arguments_start_nothing(runner, word, message):
    assert runner(word, status=2) == [] and message in runner.output


def test_lint_cache_notices_changes_of_headers_and_configuration(tmp_path):
    root, tools = tmp_path / "clone", tmp_path / "bin"
    shutil.copytree(ROOT / "tests/lint", root / "tests/lint")
    (root / "build/dev").mkdir(parents=True)
    (root / "build/dev/compile_commands.json").write_text(
        f'[{{"directory": "{root}", "command": "cc -o a.o -c {root}/sample.c", "file": "{root}/sample.c"}}]')
    (root / "sample.c").write_text('#include "outer.h"\n')
    (root / "outer.h").write_text('#include "inner.h"\n')
    tools.mkdir()
    (tools / "clang-tidy-22").symlink_to("/bin/false")

    def tidy(macro, check, **environment):
        (root / "inner.h").write_text(f"#define TWICE(x) {macro}\n")
        (root / ".clang-tidy").write_text(f"Checks: '-*,{check}'\nWarningsAsErrors: '*'\n")
        done = execute("/usr/bin/python3", "-B", root / "tests/lint/tidy.py", "dev", XDG_CACHE_HOME=tmp_path,
                       **environment)
        return done.returncode, done.stdout.partition(": ")[0]

    assert tidy("((x) * 2)", "bugprone-*", PATH=tools) == (1, "")
    assert tidy("((x) * 2)", "bugprone-*") == (0, "")
    assert tidy("((x) * 2)", "bugprone-*", PATH=tools) == (0, "")  # the broken tool is not started
    assert tidy("x * 2", "misc-redundant-expression") == (0, "")
    for _ in range(2):
        assert tidy("x * 2", "bugprone-*") == (1, "inner.h:1")
