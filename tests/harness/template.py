"""A migrated PostgreSQL data directory that clusters start from. It is created as deploy/up would."""

import base64
import fcntl
import hashlib
import hmac
import os
import pathlib
import time

from .run import run

PASSWORD = "7f3a9c1e5b2d8046a1c7e93b5d20f8647ce1a3b95d7f0286"  # the servers listen on loopback only
MAX_AGE = 2400  # seconds; after an hour, a clone would pause deletion as after a shutdown
CREATE = r"""set -uo pipefail
root=$1 build_dir=$2 archive=$3 database_password=$4 verifier=$5
for part in common account process postgres; do . "$root/deploy/host/lib/$part.sh"; done
dir=$(mktemp -d /var/tmp/packhouse-template-XXXXXX) && chmod 755 "$dir" || exit
trap 'rm -rf "$dir"' EXIT
settle_account && make_account && make_folders && settle_postgres && pg_create || exit
pg_ctl() { run_logged postgres "$pg_bin/pg_ctl" -D "$dir/data/postgres" -t 600 "$@"; }
"${as_owner[@]}" sh -c 'echo "local all all trust" >"$0/hba"' "$dir/data"
pg_ctl start -o "-c listen_addresses= -c fsync=off -c hba_file=$dir/data/hba -k $dir/data" ||
    die_with_log postgres failed
"$build_dir/metadb/packhouse-metadb" migrate "--database.url=host=$dir/data user=packhouse dbname=packhouse"
status=$?
# Otherwise autovacuum would process the catalogs in every clone. The registry's tables remain as in a new database.
"$pg_bin/psql" -XqAt -v ON_ERROR_STOP=1 -h "$dir/data" -U postgres packhouse <<SQL || status=1
ALTER ROLE packhouse PASSWORD '$verifier';
SELECT 'VACUUM (FREEZE, ANALYZE) ' || relname FROM pg_class
WHERE relkind = 'r' AND relnamespace = 'pg_catalog'::regnamespace \gexec
SQL
# pg_resetwal leaves one WAL segment to copy instead of two.
pg_ctl stop && [ $status = 0 ] && run_logged postgres "$pg_bin/pg_resetwal" "$dir/data/postgres" &&
    tar -C "$dir" -cf "$archive" data/postgres
"""


def scram_verifier(password: str) -> str:
    """With one iteration, because PostgreSQL's 4,096 take most of the time that a client needs to connect."""
    salt = b"packhouse-tests!"
    key = hashlib.pbkdf2_hmac("sha256", password.encode(), salt, 1)
    parts = salt, hashlib.sha256(hmac.digest(key, b"Client Key", "sha256")).digest(), hmac.digest(
        key, b"Server Key", "sha256")
    return "SCRAM-SHA-256$1:{}${}:{}".format(*(base64.b64encode(part).decode() for part in parts))


def extract(build_dir, name, sources, create, directory):
    """Extracts a template. If it is older than MAX_AGE, the keeper or a source, create(archive) first writes it."""
    archive = build_dir / f"template-{os.geteuid()}-{name}.tar"
    sources = [build_dir / "metadb/packhouse-metadb", pathlib.Path(__file__), *sources]
    with open(f"{archive}.lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        oldest = max(time.time() - MAX_AGE, *(source.stat().st_mtime for source in sources))
        if not archive.exists() or archive.stat().st_mtime < oldest:
            create(f"{archive}.new")
            os.replace(f"{archive}.new", archive)
    run("tar", "-C", directory, "-xf", archive)


def clone(root, build_dir, directory, number):
    """Puts the database, and the file with its password, into the directory of a cluster that has not started yet."""
    extract(build_dir, number, [root / "deploy/host/lib/postgres.sh"],
            lambda archive: run("bash", "-c", CREATE, "template", root, build_dir, archive, PASSWORD,
                                scram_verifier(PASSWORD)), directory)
    (directory / "packhouse.env").write_text(f"PACKHOUSE_DATABASE_URL='postgresql://packhouse:{PASSWORD}@'\n",
                                             encoding="ascii")
