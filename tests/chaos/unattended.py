"""A registry with its users, its scheduled commands and its chat rooms, in simulated time."""

import collections
import concurrent.futures
import contextlib
import os
import re
import threading
import time

from harness import directory
from harness.chat import Service
from harness.cluster import ROOT
from harness.people import Person
from harness.registry import Punctual, Registry, ok, random_bytes
from harness.run import run, wait_for
from harness.slapd import user_dn
from harness.upstream import Cache

from .simulated_host import DAY, MINUTE, ProblemChecks

STEP_DAYS = 3
APP, PACKAGES = "acme/app", "orgs/acme/packages/container"
NEWEST, PUSHED_DAYS, PULLED_DAYS = 5, 15, 21
RULES = {"protect": ["v*"], "rules": [
    {"name": "builds", "tags": ["build-*"], "keep": {"newest": NEWEST}},
    {"name": "base images", "tags": ["base-*"], "keep": {"pulled_within": f"{PULLED_DAYS}d"}},
    {"name": "others", "tags": ["*"], "keep": {"pushed_within": f"{PUSHED_DAYS}d"}}]}
SUMMARIES = {"token_expiring": "A token that is in use expires soon", **dict(re.findall(
    r'^PROBLEM\(\w+, "(\w+)", "\w+", "([^"]+)"', (ROOT / "proto/problems/problem_table.h").read_text(), re.M))}

# `pushed` is the true time before the push, and `dated` the host's time after it.
Image = collections.namedtuple("Image", "manifest pushed dated")


class Unattended:
    def __init__(self, cluster, host, disk, slapd, users, upstream, rng):
        self.cluster, self.host, self.disk, self.slapd, self.upstream = cluster, host, disk, slapd, upstream
        self.rng, self.counts, self.images = rng, collections.Counter(), {}
        self.began, self.clock_error = host.now(), 0
        self.backups, self.backups_work, self.pushes_work = host.dir / "backups", True, True
        self.messages, self.open, self.allowed = {}, set(), set()
        self.power = threading.Lock()  # held while the host is switched off
        cluster.query("UPDATE clock SET tolerance = '3.5 days'")
        self.checks = ProblemChecks(cluster)

        self.owner = Person(cluster)
        cluster.new_organization("acme", self.owner.login)
        self.owner.do("PUT", "orgs/acme/retention", RULES)
        self.owner.do("POST", "orgs/acme/robots", {"name": "ci"})
        self.owner.registry().push_image(APP, "v1", [random_bytes(100_000)])
        self.owner.do("POST", "orgs/acme/package-roles", {"robot": "acme+ci", "role": "write"})
        self.replace_robot_token()
        self.base, self.unused_base = self.push("base"), self.push("base")

        self.rooms = {"site": Service("feishu", clock=host.now), "acme": Service("slack")}
        ok(cluster.admin("POST", "admin/hooks", {"events": ["problem"], "config": self.rooms["site"].config}), 201)
        self.owner.do("POST", "orgs/acme/hooks", {"events": ["problem"], "config": self.rooms["acme"].config})
        for room in self.rooms.values():
            room.messages.remove(room.wait(""))  # the test message

        directory.add(cluster, slapd.settings())
        self.employees = [directory.with_token(cluster, name)[1] for name in users]
        self.former_employees = []
        self.cache = Cache(cluster, upstream)
        self.latest = upstream.put_image("tool", "latest")
        self.back_up()

    def now(self):
        return self.host.now() - self.clock_error

    @property
    def day(self):
        return int((self.now() - self.began) / DAY)

    def log(self, text):
        print(f"{time.time() - self.began:5.0f} s, day {self.day:3}: {text}", flush=True)

    def packhouse(self, *words):
        return run(ROOT / "deploy/packhouse", "--dir", self.cluster.dir, *words)

    # clients

    def replace_robot_token(self, **fields):
        token = self.owner.do("POST", "orgs/acme/robots/ci/tokens",
                              {"note": "pipeline", "scopes": ["write:packages"], **fields})
        self.robot = Punctual(self.cluster.url(), "acme+ci", token["token"])

    def push(self, kind):
        self.counts["pushes"] += 1
        tag, pushed = f"{kind}-{self.counts['pushes']}", self.now()
        self.images[tag] = Image(self.robot.push_image(APP, tag, [random_bytes(20_000)]), pushed, self.host.now())
        return tag

    def pull(self, tags):
        """Uses a bearer token, as Docker does."""
        token = ok(self.owner.registry().call("GET", f"/token?scope=repository:{APP}:pull"), 200).json()["token"]
        registry = Registry(self.cluster.url())
        registry.session.headers["Authorization"] = f"Bearer {token}"
        for tag in tags:
            assert registry.pull_image(APP, tag)[0] == self.images[tag].manifest
            self.counts["pulls"] += 1

    def pull_cached(self):
        self.counts["cache pulls"] += 1
        return self.cache.owner.registry().pull_image(f"{self.cache.org}/tool", "latest")[0]

    @contextlib.contextmanager
    def pulling(self):
        """Pulls without retries, also during steps of the clock and restarts."""
        def pull_until_done():
            while not done.wait(0.5):
                with self.power:
                    self.owner.registry().pull_image(APP, "v1")
                self.counts["background pulls"] += 1

        done = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            self.puller = pool.submit(pull_until_done)
            try:
                yield
            finally:
                done.set()
            self.puller.result()

    # scheduled commands

    def back_up(self):
        path = re.search(r"saved .* in (\S+)", self.packhouse("backup", self.backups, "--no-disks"))[1]
        os.utime(path, (self.host.now(),) * 2)  # the kernel has the real time
        self.backed_up = self.now()
        self.counts["backups"] += 1
        assert min(self.counts["backups"], 3) <= len(list(self.backups.iterdir())) <= 5

    def refresh(self):
        self.packhouse("refresh")
        self.counts["refreshes"] += 1

    # time

    def advance(self, seconds):
        self.checks.settle()
        self.read_messages()
        if self.puller.done():
            self.puller.result()
        self.host.step(seconds)

    def set_clock(self, seconds):
        """Changes the host's time, but not the true time."""
        self.advance(seconds)
        self.clock_error += seconds

    def pass_days(self, days):
        for _ in range(0, days, STEP_DAYS):
            if self.backups_work:  # the last nightly backup that the step skips
                self.cluster.query("SELECT backup_record(false, false, now() + %s * interval '1 day'), "
                                   "backup_record_layers(false)", STEP_DAYS)
            self.advance(STEP_DAYS * DAY)
            if self.pushes_work:
                self.push(self.rng.choices(["build", "pr", "v"], [5, 4, 1])[0])
            self.check_kept()
            self.pull([self.base, self.rng.choice(sorted(self.kept()))])
            self.pull_cached()
            if self.backups_work and self.now() - self.backed_up > 5 * DAY:
                self.back_up()
            else:
                self.refresh()

    # messages

    def read_messages(self):
        for name, room in self.rooms.items():
            while room.messages:
                text = room.messages.pop(0)
                self.log(f"    {name}: {text.splitlines()[0]}")
                label = text.split(": ")[1]
                code = next((code for code, summary in SUMMARIES.items() if summary in text), None)
                assert code in self.allowed and (name == "acme") == (code == "token_expiring"), f"false alarm: {text}"
                earlier = self.messages.get((label, code))  # a problem gets worse with each further disk
                assert not earlier or label == "Getting worse" and text != earlier, f"repeated message: {text}"
                self.messages[label, code] = text
                # Nobody confirms the time, so the registry cannot know that it is right.
                ended = label.startswith("No longer tracked" if code == "clock_set_back" else "Resolved")
                (self.open.remove if ended else self.open.add)(code)
                self.counts["messages"] += 1

    def expect(self, label, code):
        """The message must arrive within two simulated hours."""
        self.allowed.add(code)
        for _ in range(12):
            if (label, code) in self.messages:
                return
            self.advance(10 * MINUTE)
        raise AssertionError(f"no message: {label} {code}")

    # checks

    def tags(self):
        return set(self.owner.registry().tags(APP))

    def kept(self):
        """The tags that the rules keep at the true time."""
        days = {"v": float("inf"), "pr": PUSHED_DAYS, "base": PULLED_DAYS, "build": 1}
        # The order of an image that is dated in the future is unknown, so it is kept without being counted.
        future = {tag for tag, image in self.images.items() if image.dated > self.host.now() + DAY}
        builds = [tag for tag in self.images if tag.startswith("build") and tag not in future]
        return {self.base, *future, *builds[-NEWEST:], *(tag for tag, image in self.images.items()
                if tag != self.unused_base and self.now() - image.pushed < days[tag.split("-")[0]] * DAY)}

    def check_kept(self):
        tags = self.tags()
        assert self.kept() <= tags, f"wrongly deleted: {self.kept() - tags}"

    def overdue(self):
        """The tags that cleanup must have deleted. It also keeps the builds that are newest by the host's time."""
        builds = sorted((tag for tag in self.images if tag.startswith("build")), key=lambda tag: self.images[tag].dated)
        return {tag for tag in self.tags() - self.kept() - {"v1", *builds[-NEWEST:]}
                if self.host.now() - self.images[tag].dated
                > (PULLED_DAYS if tag.startswith("base") else PUSHED_DAYS) * DAY + DAY}

    def check_schedules(self):
        """The directory sync, the cache and retention must work without help."""
        def status(user):
            return user.registry().call("GET", "/v2/").status_code

        leaver = self.employees.pop()
        self.slapd.replace(user_dn(leaver.login), "pwdAccountLockedTime", "000001010000Z")
        self.former_employees.append(leaver)
        self.latest = self.upstream.put_image("tool", "latest")
        self.advance(70 * MINUTE)
        wait_for("a disabled user keeps access", lambda: status(leaver) != 200, 60)
        assert all(status(user) in (401, 403) for user in self.former_employees)
        assert all(status(user) == 200 for user in self.employees)
        wait_for("the cache serves an old image", lambda: self.pull_cached() == self.latest.manifest, 60)
        wait_for("retention has stopped", lambda: not self.overdue(), 60)
        self.pull(self.kept())

    def recover(self):
        """Every reported problem must be reported as resolved. Any later message is a false alarm."""
        deadline = self.day + 30
        while self.open:
            assert self.day < deadline, f"not resolved: {self.open}"
            self.pass_days(STEP_DAYS)
        self.messages, self.allowed = {}, set()
        self.check_schedules()
