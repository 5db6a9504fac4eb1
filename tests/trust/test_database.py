"""Importing and downloading the vulnerability database while the scanner runs."""

import contextlib
import gzip
import hashlib

import pytest

from harness.image import layer_of
from harness.mock import Mock, send
from harness.people import Person
from harness.registry import ok
from harness.run import wait_for
from harness.trust_tools import LOG4SHELL, Image, Worker, hours_ago, log4j, make_database


@pytest.fixture(scope="module")
def cluster(start_cluster):
    made = start_cluster(storage=1, tls=True)
    yield made
    made.stop()


@pytest.fixture
def person(cluster, monkeypatch):
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", cluster.ca)
    return Person(cluster)


def archive_of(advisories, built_at):
    return gzip.compress(layer_of({"vulnerability.db": make_database(advisories, built_at)}))


def wait_until_in_use(worker, built_at):
    def reported():
        scanners = ok(worker.cluster.admin("GET", "admin/scanners")).json()["scanners"]
        return next(one["database_built_at"] for one in scanners if one["id"] == worker.scanner["id"])

    wait_for("the scanner does not use the database", lambda: reported() == built_at)


class Mirror(Mock):
    """A web server with a copy of grype's latest.json and its archive."""

    def __init__(self):
        self.files, self.downloads = {}, 0
        super().__init__()

    def publish(self, archive, built_at, checksum_of=None):
        self.files = {"/grype/v6/db.tar.gz": archive, "/grype/v6/latest.json": {
            "status": "active", "schemaVersion": "v6.1.4", "built": built_at, "path": "db.tar.gz",
            "checksum": "sha256:" + hashlib.sha256(checksum_of or archive).hexdigest()}}

    def answer(self, request):
        path = request.path.partition("?")[0]
        self.downloads += request.command == "GET" and path.endswith(".tar.gz")
        send(request, 200 if path in self.files else 404, self.files.get(path, b""))


def test_images_wait_for_a_database_and_an_old_one_is_stale(cluster, person):
    with Worker(cluster) as worker:
        image = Image(person, log4j())
        wait_for("nothing is logged", lambda: "no usable vulnerability database" in worker.log())
        assert image.scan()["state"] == "waiting"
        path = worker.home / "any name"
        path.write_bytes(archive_of([LOG4SHELL], "2020-01-01T00:00:00Z"))
        path.chmod(0o644)
        imported = worker.run("database", path)
        assert imported.stdout == "Imported the vulnerability database built at 2020-01-01T00:00:00Z.\n"
        assert image.wait()["stale"] is True
        assert image.finding_ids() == ["CVE-2021-44228"]


def test_bad_file_leaves_the_old_database_in_use(cluster, person):
    built_at = hours_ago(10)
    with Worker(cluster, make_database([LOG4SHELL], built_at)) as worker:
        for data, error in [(b"", "is not a vulnerability database"), (b"<html>", "is not a vulnerability database"),
                            (archive_of([], hours_ago(1))[:2000], "nothing was imported"),
                            (gzip.compress(layer_of({"other": b"file"})), "nothing was imported"),
                            (make_database([], hours_ago(1))[:8192], "nothing was imported"),
                            (make_database([], hours_ago(11)), "is older than the installed one"),
                            (make_database([], hours_ago(-48)), "is in the future")]:
            refused = worker.import_database(data)
            assert refused.returncode == 1 and error in refused.stdout, refused.stdout
        assert {path.name for path in worker.dir.iterdir()} == {"database", "import.lock", "lock", "scratch"}
        image = Image(person, log4j("2.14.0"))
        assert image.wait()["database_built_at"] == built_at
        assert image.finding_ids() == ["CVE-2021-44228"]


@pytest.mark.large
def test_damaged_database_fails_no_image(cluster, person):
    database = make_database([LOG4SHELL], hours_ago(9))
    with Worker(cluster, database) as worker:
        wait_for("it is not loaded", lambda: "using the vulnerability database" in worker.log())
        path = worker.dir / "database/6/vulnerability.db"
        path.write_bytes(path.read_bytes().replace(b"log4j-core", b"log4j-c0re"))  # only the checksum reveals this
        image = Image(person, log4j("2.13.0"))
        wait_for("the job is not returned", lambda: "job returned to the queue" in worker.log())
        assert image.scan()["state"] == "waiting"
        assert worker.import_database(database).returncode == 0
        image.wait()


@pytest.mark.large
def test_database_is_downloaded_from_a_web_server(cluster, person):
    def restart_until(message):
        worker.stop()
        count = worker.log().count(message)
        worker.start()
        wait_for(f"the log lacks {message}", lambda: worker.log().count(message) > count)

    first, second = hours_ago(5), hours_ago(4)
    with contextlib.closing(Mirror()) as mirror:
        mirror.publish(archive_of([], first), first)
        with Worker(cluster, database_url=f"{mirror.url}/grype") as worker:
            wait_until_in_use(worker, first)
            image = Image(person, log4j("2.12.0"))
            image.wait()
            restart_until("the vulnerability database is up to date")
            assert mirror.downloads == 1

            mirror.publish(archive_of([LOG4SHELL], second), second, checksum_of=b"another archive")
            restart_until("cannot update the vulnerability database")
            mirror.files.clear()
            restart_until("cannot update the vulnerability database")
            assert "no usable vulnerability database" not in worker.log().partition("downloaded a")[2]
            assert image.finding_ids() == []

            mirror.publish(archive_of([LOG4SHELL], second), second)
            restart_until("downloaded a vulnerability database")
            wait_for("the new database is not used", lambda: image.finding_ids() == ["CVE-2021-44228"])
