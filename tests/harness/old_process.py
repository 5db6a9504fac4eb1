"""old_process.py RELEASE URL [WORD...]: stands in for a gateway or keeper of a release from 0.1.0 to 0.6.0.

It repeats the statements by which `migrate` recognizes that release, until it is killed or gets an error. Further
words only appear in its command line. soak/upgrade runs the real programs.
"""

import contextlib
import subprocess
import sys
import time

import psycopg2

POLLS = {
    "0.1.0": ["SELECT uuid::text FROM cluster", "SELECT (SELECT mode FROM registry_mode WHERE one)"],
    "0.2.0": ["SELECT uuid::text, CASE WHEN pg_is_in_recovery() THEN true ELSE adopted() END FROM cluster",
              "SELECT max(version) FROM schema_version"],
    "0.3.0": ["SELECT secret_report(3, '{}', false)"],
    "0.4.0": ["SELECT c.uuid::text, CASE WHEN pg_is_in_recovery() THEN true ELSE adopted() END FROM cluster c",
              "SELECT process_report(4, '0.4.0', '{}', false, 'gateway-1', 'host', now())"],
    **{release: ["SELECT adopted()",
                 f"SELECT process_report(5, '{release}', '{{}}', false, 'gateway-1', 'host', now())"]
       for release in ("0.5.0", "0.6.0")},
}


@contextlib.contextmanager
def old_process(release, url, *words):
    """Yields the process after its first poll."""
    with subprocess.Popen([sys.executable, __file__, release, url, *words], stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout.readline()
            yield process
        finally:
            process.kill()


def poll(cursor, release):
    for statement in POLLS[release]:
        cursor.execute(statement)


def main(release, url, *_):
    name = f"gateway-1/0 {release}" if release >= "0.4.0" else "gateway-1/0"
    connection = psycopg2.connect(url, fallback_application_name=name)
    connection.autocommit = True
    poll(connection.cursor(), release)
    print("connected", flush=True)
    while True:
        time.sleep(0.2)
        poll(connection.cursor(), release)


if __name__ == "__main__":
    main(*sys.argv[1:])
