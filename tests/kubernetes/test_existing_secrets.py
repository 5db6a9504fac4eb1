"""A registry whose database and bucket have Secrets with separate keys, and whose bucket has a private CA."""

import contextlib

from harness.bucket_mock import MockStore
from manual import SMALL, Operator
from release import CHART, call, required
from test_bucket import upload_dump

PASSWORD = "p@ss/w:o#r%d '$(host)"


def start_postgresql(release):
    """The chart's own server, outside of the release. Its Secret has no URL."""
    keys = {"host": "other-database", "login": "packhouse", "password": PASSWORD}
    release.kubectl("create", "secret", "generic", "other-database",
                    *(f"--from-literal={key}={value}" for key, value in keys.items()))
    release.kubectl("apply", "-f", "-", text=call(
        "helm", "template", "other", CHART, "--show-only=templates/database.yaml", "--set=fullnameOverride=other",
        '--set-json=database.embedded={"size": "1Gi", "shmSize": "128Mi", "parameters": {"work_mem": "5MB"}}'))


def test_pushes_upgrades_and_backups_use_separate_keys_and_extra_cas(tmp_path):
    address = required("PACKHOUSE_LOCAL_ADDRESS")
    with contextlib.ExitStack() as cleanup:
        store = cleanup.enter_context(contextlib.closing(MockStore(tls=True, host=address)))
        operator = Operator(tmp_path)
        release = operator.release
        cleanup.callback(release.remove)
        start_postgresql(release)
        release.kubectl("create", "secret", "generic", "s3", f"--from-literal=id={store.access_key}",
                        f"--from-literal=secret={store.secret}")
        release.kubectl("create", "configmap", "trust", f"--from-file=bundle={store.ca}")
        values = {**SMALL, "extraCAs": [{"configMap": "trust", "key": "bundle"}],
                  "database": {"existingSecret": "other-database", "userKey": "login",
                               "url": "postgresql://$(host)/packhouse"},
                  "bucket": {"url": store.url, "endpoint": store.endpoint, "mode": "primary", "existingSecret": "s3",
                             "keys": {"accessKeyId": "id", "secretAccessKey": "secret"}}}
        operator.install(values)
        release.kubectl("wait", "--for=condition=Complete", "job", "--all", "--timeout=15m")
        release.push_images("stored")
        bundle = release.kubectl("exec", "deployment/packhouse-gateway", "--", "cat", "/usr/lib/ssl/cert.pem")
        assert bundle.count("BEGIN CERTIFICATE") > 100 and bundle.endswith(store.ca.read_text())
        server = release.kubectl("exec", "other-database-0", "-c", "postgresql", "--", "sh", "-ec", """
            PGPASSWORD=$PASSWORD psql -h localhost -U packhouse -At -c 'SHOW work_mem' -c 'SHOW huge_pages'
            df -Pm /dev/shm | awk 'END { print $2 }'""")
        assert server.split() == ["5MB", "off", "128"]
        operator.install({**values, "backup": {"enabled": True, "toBucket": True, "unencrypted": True, "size": "1Gi"}})
        upload_dump(release)
