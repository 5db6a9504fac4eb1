"""Unit tests of the shell functions in deploy/, each in its own directory."""

import base64
import gzip
import json
import os
import pathlib
import re
import shlex
import shutil
import socket
import tempfile
import time

import pytest

from harness.cluster import ROOT, free_ports
from harness.run import Failed, run

PARTS = r"""set -uo pipefail
root=$1
eval "$(grep '^\. "\$root' "$root/deploy/packhouse")"
dir=$2
settle_account
"""


@pytest.fixture(name="folder")
def open_folder():
    """One that the registry's account may enter."""
    path = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-scripts-", dir="/var/tmp"))
    path.chmod(0o755)
    yield path
    shutil.rmtree(path)


def call(folder, words):
    return run("bash", "-c", PARTS + words, "packhouse", ROOT, folder)


def make_backup(folder, home, *options):
    """As `packhouse backup` writes it, but for the database."""
    backup = folder / "backup/2026-01-02T030000Z"
    backup.mkdir(parents=True)
    (backup / "packhouse.options").write_text("\n".join(options) + "\n", encoding="ascii")
    (backup / "packhouse.env").write_text(
        "PACKHOUSE_ADMIN_TOKEN='secret'\nPACKHOUSE_URL='http://first:5000'\n"
        "PACKHOUSE_DATABASE_URL='postgresql://packhouse:pw@127.0.0.1:5432/packhouse'\n", encoding="ascii")
    (backup / "about.json").write_text(json.dumps({"dir": str(home)}), encoding="ascii")
    (backup / "links").touch()
    (backup / "keys").mkdir()
    return shlex.quote(str(backup))


def test_restored_registry_keeps_no_address_of_the_original(folder):
    port = free_ports(1)
    backup = make_backup(folder, "/srv/first", f"port={port}", "storage=2", "disk=storage-1=/srv/disk1",
                         "set=database.url=postgresql://packhouse:pw@192.0.2.5/registry", "set=storage.bind=192.0.2.6",
                         "set=keeper.announce=192.0.2.6:7000", "set=gateway.blob_max=2G")
    said = call(folder / "var", f"from={backup} config_from={backup}; open_registry_directory; restore_configuration")
    assert "settings are not restored" in said and "database.url keeper.announce storage.bind" in said
    assert "/srv/disk1 will not be used, because they belong to the registry in /srv/first" in said
    options = (folder / "var/packhouse.options").read_text(encoding="ascii").splitlines()
    assert options[-2:] == ["set=gateway.blob_max=2G", "# end"] and f"port={port}" in options
    assert not [line for line in options if "192.0.2" in line or "disk1" in line]
    environment = (folder / "var/packhouse.env").read_text(encoding="ascii")
    assert "secret" in environment and "first" not in environment and ":5432/" not in environment
    assert "unbound variable" not in said


@pytest.mark.parametrize("setup, replaces", [
    (":", False), ("flag[original]=yes", True), ('mkdir "$dir/data/storage-1"', True)])
def test_new_registry_is_a_rehearsal_unless_it_is_a_known_replacement(folder, setup, replaces):
    addresses = {"bind=0.0.0.0", "set=gateway.public_url=https://first.test"}
    backup = make_backup(folder, folder / "var", f"port={free_ports(1)}", *addresses)
    words = f"from={backup} config_from={backup}; open_registry_directory; "
    call(folder / "var", f"{words}{setup}; restore_configuration")
    options = (folder / "var/packhouse.options").read_text(encoding="ascii").splitlines()
    assert addresses & {*options} == (addresses if replaces else set())
    repeated = call(folder / "var", words + "restore_configuration; is_rehearsal || echo replacement")
    assert ("replacement" in repeated) == replaces


@pytest.mark.parametrize("saved, words, expected", [
    ("", "--bind 127.0.0.2,localhost,::1", "no no"), ("", "--bind localhost,::", "yes no"),
    ("", "--bind 0.0.0.0 --no-tls", "no yes"), ("", "--bind :: --set gateway.trusted_proxies=::1", "no no"),
    ("", "--bind :: --no-tls --set gateway.tls_certificate=/a", "no no"), ("bind=::", "--bind 0.0.0.0", "no no"),
    ("bind=:: set=gateway.trusted_proxies=::1", "--unset gateway.trusted_proxies", "yes no")])
def test_public_address_needs_tls_or_a_choice(folder, saved, words, expected):
    (folder / "packhouse.options").write_text("\n".join(["tls=no", *saved.split(), ""]), encoding="ascii")
    assert call(folder, f'parse_up_options {words}; settle_options; echo "${{option[tls]}} $plain_http"'
                ).strip() == expected


def test_restore_replaces_only_empty_keys(folder):
    backup = make_backup(folder, folder / "var", f"port={free_ports(1)}")
    keys, words = folder / "var/data/keys", f"from={backup} config_from={backup}; open_registry_directory; "
    for name in "metadb", "token":
        pathlib.Path(backup, "keys", name).write_text("saved", encoding="ascii")
    call(folder / "var", words + "restore_configuration")
    (keys / "metadb").write_text("", encoding="ascii")
    (keys / "token").write_text("newer", encoding="ascii")
    call(folder / "var", words + "restore_configuration")
    assert {path.name: path.read_text() for path in keys.iterdir()} == {"metadb": "saved", "token": "newer"}


def test_restore_refuses_a_joined_host(folder):
    (folder / "packhouse.options").write_text("joined=2\n", encoding="ascii")
    with pytest.raises(Failed, match="run the restore on its first host"):
        call(folder, "restore_configuration")


def test_restore_starts_the_bundled_server_behind_a_pooler(folder):
    (folder / "packhouse.options").write_text("set=database.url=postgresql://127.0.0.1:1/pooled\n", encoding="ascii")
    (folder / "data/postgres").mkdir(parents=True)
    assert call(folder, "pg_start() { echo started; exit; }; read_registry; start_database") == "started\n"


def test_restore_reuses_surviving_disks(folder):
    """The system's disk is lost, and with it the links to the daemons' folders."""
    disk, home = folder / "disk", folder / "var"
    (disk / "storage-1.Ab12Cd").mkdir(parents=True)
    (disk / "storage-1.Ab12Cd/layers").write_text("here", encoding="ascii")
    backup = make_backup(folder, home, f"port={free_ports(1)}", "storage=1", f"disk=storage-1={disk}")
    copy = folder / "backup/disks/storage-1"
    copy.mkdir(parents=True)
    (copy / "layers").write_text("older", encoding="ascii")
    words = f"from={backup} config_from={backup} disks={copy.parent}; "
    words += "open_registry_directory; restore_configuration; restore_missing_files"
    call(home, words)
    assert (home / "data/storage-1/layers").read_text(encoding="ascii") == "here"
    call(home, words)  # once more changes nothing
    assert (home / "data/storage-1").readlink() == disk / "storage-1.Ab12Cd"

    (home / "data/storage-1").unlink()
    (disk / "storage-1.Ef34Gh").mkdir()
    with pytest.raises(Failed, match="found several data directories for storage-1"):
        call(home, words)
    shutil.rmtree(disk)
    disk.mkdir()
    call(home, words)
    assert (home / "data/storage-1/layers").read_text(encoding="ascii") == "older"


ONE_DISK = r"""
    program=packhouse known=(storage-1 storage-2) unready_limit=0
    : >"$dir/packhouse.conf"; mkdir -p "$dir"/{bin,data,disks}
    printf '#!/bin/sh\necho "$@" copy-disk; [ $1 = --help ] || mkdir "$3"' >"$dir/bin/packhouse-storage"
    chmod +x "$dir/bin/packhouse-storage"
    process_runs() { true; }; process_ready() { true; }; has_failing_disk() { false; }; run_query() { echo t; }
    list_places() { printf 'storage-%s 16384\n' 1 2; }
    back_up() { ! choose_layers || copy_disks "$dir/disks"; echo "layers=$layers"; report_omitted_layers
        echo "incomplete=$incomplete"; }
"""


@pytest.mark.parametrize("setup, layers, incomplete, message", [
    (":", "all", "", "--floor 256M"),
    ("flag[disks]=yes protection=encrypted", "all", "", "copying the disk of storage-1"),
    ("flag[no-disks]=yes", "none", "", "does not contain the layers: --no-disks was given"),
    ("run_query() { echo f; }", "none", "", "does not contain the layers: they are in the bucket, or have replicas"),
    ("protection=encrypted", "none", "yes", "they cannot be encrypted. Add --disks"),
    ("protection=redacted", "none", "yes", "earlier backups in this directory were encrypted"),
    ('run_query() { false; }; echo >"$dir/bin/packhouse-storage"', "none", "yes", "programs are older"),
    ('has_failing_disk() { [ "$1" = storage-1 ]; }', "all", "", "copying the disk of storage-2"),
    ("process_ready() { false; }", "none", "yes", "stopped or have a failing disk: storage-1, storage-2"),
    ("whole_limit=0; run_query() { [[ $1 != *partition_owes* ]] && echo t; }", "none", "yes", "replicas are missing"),
    ("list_places() { printf 'storage-%s 8192\\n' 1 201; }", "some", "yes", "only on other hosts (storage-201)"),
    ('list_places() { [ -e "$dir/disks/.part" ] || echo storage-1 16384; }', "none", "yes", "replicas were moved"),
])
def test_backup_reports_the_layers_that_it_omits(folder, setup, layers, incomplete, message):
    output = call(folder, f"{ONE_DISK}{setup}; back_up")
    assert f"layers={layers}\n" in output and output.endswith(f"incomplete={incomplete}\n") and message in output
    assert bool([*folder.glob("disks/*")]) == (layers != "none")


def test_backup_copies_the_same_disk_each_time(folder):
    """Others would fill the backup's disk by and by. What was not copied for long belongs to no backup any more."""
    for name, age in ("storage-2", 0), ("storage-3", 8), ("storage-4", 6):
        (folder / "disks" / name).mkdir(parents=True)
        os.utime(folder / "disks" / name, (time.time() - age * 86400,) * 2)
    call(folder, ONE_DISK + 'back_up; expire_disk_copies "$dir/disks" 7')
    assert sorted(path.name for path in (folder / "disks").iterdir()) == ["storage-2", "storage-4"]


def test_busy_daemon_does_not_change_the_disk_to_copy(folder):
    (folder / "disks/storage-2").mkdir(parents=True)
    call(folder, ONE_DISK + """
        unready_limit=600
        process_ready() { [ "$1" = storage-1 ] || ((asked++ > 0)); }; asked=0
        back_up""")
    assert [path.name for path in (folder / "disks").iterdir()] == ["storage-2"]


def test_daemon_gets_time_to_rebuild_the_index_of_a_large_disk(folder):
    """As after a restore, because a backup has no index."""
    words = """as_owner=(); du() { echo 100000; }; has_ended() { false; }; die_with_log() { echo "$@"; exit; }
        asked=0; is_ready() { ((asked++ > 1)); }; wait_until %s 0 is_ready; echo ready"""
    assert call(folder, words % "storage-1") == "ready\n"
    assert call(folder, words % "metadb") == "metadb is not ready after 0 seconds\n"


def test_expiry_deletes_only_backups(folder):
    names = ["2020-01-02T030000Z", "2020-01-02T030001Z.part", *(f"2020-01-0{day}T030000Z" for day in (3, 4, 5)),
             "2020-Zagreb", "notes"]
    for name in names:
        (folder / name).mkdir()
        os.utime(folder / name, (1e9, 1e9))
    call(folder, f"expire_backups {folder} 7")
    assert sorted(path.name for path in folder.iterdir()) == names[2:]


def old_backups(folder):
    """Five expired backups, which were to be kept for 30 days. Only the oldest has layers."""
    (folder / "disks").mkdir()
    backups = [folder / f"2020-01-0{day}T030000Z" for day in range(1, 6)]
    for backup in backups:
        backup.mkdir()
        about = {"format": 2, "keep": 30, "layers": "all" if backup == backups[0] else "none"}
        (backup / "about.json").write_text(json.dumps(about), encoding="ascii")
        (backup / "SHA256SUMS").touch()
        os.utime(backup, (1e9, 1e9))
    return backups


@pytest.mark.parametrize("fault, message", [
    ('jq() { [[ $3 != *05T* ]] && command jq "$@"; }', "05T030000Z/about.json is damaged or unreadable"),
    ('find() { [[ $* != *-not* ]] && command find "$@"; }', "cannot list the backups")])
@pytest.mark.parametrize("words", ['expire_backups "$dir" 7', 'read_saved_keep "$dir"'])
def test_failed_read_deletes_no_backup(folder, fault, message, words):
    backups = old_backups(folder)
    with pytest.raises(Failed, match=message):
        call(folder, f"{fault}; {words}")
    assert all(backup.exists() for backup in backups)


@pytest.mark.parametrize("words, message", [
    ('find() { command find "$@" | sort | head -n 1; false; }; open_backups "$dir"', "cannot list the backups"),
    ("read_setting() { echo s3://bucket; }; run_query() { false; }; has_cold_blobs || true", "only in the bucket"),
    ('mkdir "$dir/to"; touch "$dir/packhouse.options"; save_configuration "$dir/to"', "cannot copy the configuration"),
    ("""mkdir "$dir/to"; list_files() { [[ $1 != */to ]]; }
        copy_while_stopped "$dir/disks" "$dir/to" 0 || die 'not copied'""", "not copied")])
def test_failed_read_is_not_taken_for_a_complete_result(folder, words, message):
    old_backups(folder)
    with pytest.raises(Failed, match=message):
        call(folder, words)


def test_daemon_without_a_response_is_not_empty(folder):
    """One that is still recovering its disk reports no chunks."""
    words = "process_runs() { true; }; metric_of() { echo 0; }; read_private() { echo %s; }; is_daemon_empty storage-1"
    call(folder, words % "HTTP/1.0 200 OK")
    with pytest.raises(Failed):
        call(folder, words % "")


def test_replacing_a_file(folder):
    file = folder / "file"
    call(folder, r"""printf 'a\0\377\0b\n\n' | install_file "$dir/file" 0644 "$caller" """)
    assert file.read_bytes() == b"a\0\xff\0b\n\n"
    for mode in 0o644, 0o600:
        call(folder, f'printf a | install_file "$dir/file" 0{mode:o} "$caller"')
        assert (file.read_bytes(), file.stat().st_mode & 0o777) == (b"a", mode)
    for words in ('install_file "$dir/file" 0600 "$caller" <"$dir"',  # a read error
                  'sync() { false; }; echo b | install_file "$dir/file" 0600 "$caller"'):
        with pytest.raises(Failed, match="cannot write"):
            call(folder, f"{words}; true")
        assert file.read_bytes() == b"a"


def test_options_of_a_joined_host_are_not_inferred(folder):
    (folder / "data/keys").mkdir(parents=True)
    for name in "data/keys/keepers", "packhouse.options":
        (folder / name).touch()
    with pytest.raises(Failed, match="joined host cannot be inferred"):
        call(folder, "recover_saved_files")


def test_backup_of_another_registry_is_not_touched(folder):
    """The nightly command runs also where a new, empty registry is in the place of one that was lost."""
    one, other = "00000000-0000-4000-8000-000000000001", "00000000-0000-4000-8000-000000000002"
    backup, identity = folder / "backup/2026-01-02T030000Z", folder / "backup/disks/storage-1/identity"
    for path in backup, identity.parent:
        path.mkdir(parents=True)
    words = f"run_query() {{ echo {one}; }}; check_destination {backup.parent}"
    (backup / "about.json").write_text(json.dumps({"cluster": one}), encoding="ascii")
    identity.write_text(f"node 0123\ncluster {one.replace('-', '')}\n", encoding="ascii")
    call(folder / "var", words)
    for path in backup / "about.json", identity:
        text = path.read_text(encoding="ascii")
        path.write_text(text.replace(one, other).replace(one.replace("-", ""), "2"), encoding="ascii")
        with pytest.raises(Failed, match="contains backups of another registry .* choose another directory"):
            call(folder / "var", words)
        path.write_text(text, encoding="ascii")
    part = backup.with_name("2026-01-03T030000Z.part") / "about.json"
    part.parent.mkdir()
    for left_by_a_power_cut in b"", bytes(200), b'{"cluster" : "0000':
        part.write_bytes(left_by_a_power_cut)
        call(folder / "var", words)
    part.write_text(f'{{"cluster" : "{other}"}}', encoding="ascii")
    with pytest.raises(Failed, match="contains backups of another registry"):
        call(folder / "var", words)
    (backup / "about.json").write_bytes(b"")
    with pytest.raises(Failed, match="about.json is damaged or unreadable"):
        call(folder / "var", words)
    with pytest.raises(Failed, match="is inside the registry's directory and would be lost with it"):
        call(folder, words)


def test_registry_with_a_missing_disk_is_not_reinitialized(folder):
    (folder / "var").symlink_to(folder / "disk/var")
    with pytest.raises(Failed, match="which contains no registry: mount its disk"):
        call(folder / "var", "check_registry_mounted")


def test_waiting_for_draining_disks_can_be_skipped(folder):
    """apt and a nightly backup would wait for days."""
    words = """make_account; make_folders
        leaving=(storage-2); have_joined() { true; }; await_removal() { echo waited; exit; }
        list_pending_removals() { echo storage-2 active true true 5; }; run_nodes() { :; }; """
    assert "waited" in call(folder, words + "remove_unwanted_daemons")
    assert "waited" not in call(folder, words + "want_wait=no; remove_unwanted_daemons")


def test_service_account_cannot_inject_text_into_units_or_shells(folder):
    """It may name links and logs as it likes."""
    (folder / "data").mkdir()
    (folder / "data/storage-1").symlink_to("/srv/disk1/storage-1.Ab12Cd")
    (folder / "data/storage-2").symlink_to("/srv\nExecStartPre=+/bin/true")
    assert call(folder, "list_disk_directories").splitlines() == ["/srv/disk1/storage-1.Ab12Cd"]
    (folder / "log").mkdir()
    for name in "gateway-1.log", "gateway-$(id).log", "metadb.log":
        (folder / "log" / name).touch()
    assert call(folder, "list_logs").split() == ["gateway-1", "metadb"]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root has another account for the registry")
def test_service_account_cannot_replace_programs_or_settings(folder):
    """Nor make root write elsewhere, by links in its own folders."""
    call(folder / "var", "make_account; make_folders; write_options; database_password=x;"
                         "settle_ports postgres metadb metadb.private gateway-1.private; write_config")
    assert (folder / "var/bin").stat().st_uid == 0 != (folder / "var/data").stat().st_uid
    for name in "options", "ports", "conf":
        assert (folder / f"var/packhouse.{name}").stat().st_uid == 0

    mine = folder / "mine"
    mine.write_text("mine", encoding="ascii")
    for link in "run/metadb.started.new", "run/metadb.command.new", "log/migrate.log":
        (folder / "var" / link).symlink_to(mine)
    call(folder / "var", """
        list_wanted() { echo other; }; process_runs() { false; }; systemctl() { true; }
        (note_start metadb); (start_unit metadb other); (run_logged migrate echo other); true""")
    assert mine.read_text(encoding="ascii") == "mine" and mine.stat().st_uid == 0


def test_service_account_cannot_inject_commands(folder):
    """Bash runs commands in what it takes for a number, or for a key."""
    words = f"dir[$(touch {folder}/run)]"
    call(folder, f"""
        read_private() {{ echo 'packhouse_keeper_mode {words.replace(" ", "${IFS}")}'; }}
        (($(metric_of metadb packhouse_keeper_mode) + 1))""")
    for line in f"gateways={words}", f"disk=$(touch {folder}/run)=/srv":
        (folder / "packhouse.options").write_text(line + "\n", encoding="ascii")
        with pytest.raises(Failed):
            call(folder, """
                read_environment() { :; }; inspect_process() { :; }; any_process_runs() { true; }
                settle_postgres() { :; }; read_problem_list() { :; }; read_figures() { :; }
                (status); disks_given=(-/srv); read_options; apply_disk_options; false""")
    assert not (folder / "run").exists()


def test_missing_metrics_address_does_not_block_startup(folder):
    """It may come late after a boot. One that is given now must be there, and its ports free."""
    words = "option[monitor]=192.0.2.7:9200 ports[metadb.private]=20001; check_monitor; metrics_addresses metadb"
    assert call(folder, words).splitlines()[-1] == "127.0.0.1:20001"
    with pytest.raises(Failed, match="this machine has no address 192.0.2.7"):
        call(folder, "given[monitor]=yes " + words)
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(Failed, match=f"port {port}, needed for metadb, is in use"):
            call(folder, f"option[monitor]=127.0.0.1:{port}; look_at_sockets; look_at_holders; check_monitor_ports")


def test_settings_check_has_no_password_in_its_arguments(folder):
    program = folder / "program"
    program.write_text("#!/bin/sh\necho \"$@\"; cat\n", encoding="ascii")
    program.chmod(0o755)
    said = call(folder, f"setting[database.url]=postgresql://a:secret@db/x setting[log.level]=debug;"
                        f"judge_settings {program}")
    assert said.splitlines() == ["--check --config=/dev/stdin --log.level=debug",
                                 "database.url = postgresql://a:secret@db/x"]


@pytest.mark.parametrize("url, rest, password", [
    ("host=db password=a%40 user=u", "host=db user=u", "a%40"),
    (r"password = 'a \'b\\' host=db", " host=db", "a 'b\\"),
    ("postgresql://u@db:1/x?password=a%26@b", "postgresql://u@db:1/x", "a&@b"),
    ("postgresql://u:old@db/x?password=a&port=1", "postgresql://u@db/x?port=1", "a"),
    (r"postgresql://u:a\n%40@db/x", "postgresql://u@db/x", r"a\n@")])
def test_password_moves_to_the_environment(folder, url, rest, password):
    output = call(folder, f'use_database {shlex.quote(url)}; echo "<$database_url>"; printenv PGPASSWORD')
    assert output.splitlines() == [f"<{rest}>", password]


def test_gateway_replacement_follows_no_link(folder):
    call(folder, """cd "$dir"; mkdir -m 777 run other; ln -s ../other run/gateway-1.started
        touch run/gateway-1.started.new
        for step in note_start command_of start_process wait_until await_end; do eval "$step() { :; }"; done
        replace_gateway gateway-1 test""")
    assert (folder / "run/gateway-1.started").is_file() and not list((folder / "other").iterdir())


def test_refresh_does_not_evaluate_a_programs_output(folder):
    output = call(folder, """run_metadb_as_owner() { echo 'gateway.drain_timeout = 300+300s'; }
        metric_of() { echo 1; }; deadline=0; why_gateway_needed gateway-1""")
    assert "never idle" in output


def test_refresh_restarts_nothing_after_a_failed_check(folder):
    output = call(folder, """process_runs() { :; }; take_refresh_lease() { :; }; why_outdated() { echo old; }
        why_restart_unsafe() { exit 1; }; restart_one() { echo restarted; }; refresh_process metadb""")
    assert "needs a restart" in output and "restarted" not in output


@pytest.mark.parametrize("url", ["host=db sslpassword=secret", "postgresql://db/x?password=secret&password=secret"])
def test_no_password_becomes_an_argument(folder, url):
    with pytest.raises(Failed, match="would be visible to all users of this machine") as failed:
        call(folder, f"use_database {shlex.quote(url)}")
    assert "secret" not in failed.value.output


def test_restored_host_keeps_its_address_and_ports(folder):
    """With the ports that they know. Elsewhere the first one may still run."""
    home, port = folder / "var", free_ports(2)
    backup = make_backup(folder, home, f"port={port + 1}", "storage=1", "keys=yes", "hosts=192.0.2.6",
                         "set=storage.bind=192.0.2.6", "set=keeper.bind=192.0.2.6:7001")
    (folder / "backup/2026-01-02T030000Z/packhouse.ports").write_text(f"postgres={port}\n", encoding="ascii")
    (folder / "backup/2026-01-02T030000Z/keys/postgres.crt").write_text("theirs", encoding="ascii")
    words = f"is_own_address() {{ true; }}; from={backup} config_from={backup}; "
    words += "open_registry_directory; restore_configuration"
    call(home, words)
    assert (home / "data/keys/postgres.crt").read_text(encoding="ascii") == "theirs"  # before PostgreSQL makes one
    options = (home / "packhouse.options").read_text(encoding="ascii")
    assert "\nhosts=192.0.2.6\n" in options and "keeper.bind=192.0.2.6:7001\n" in options
    assert f"postgres={port}\n" in (home / "packhouse.ports").read_text(encoding="ascii")
    call(folder / "other", words)
    assert "192.0.2.6" not in (folder / "other/packhouse.options").read_text(encoding="ascii")
    assert f"postgres={port}\n" not in (folder / "other/packhouse.ports").read_text(encoding="ascii")


def test_invitation_keeps_the_database_password_out_of_arguments(folder):
    """With an operator's PostgreSQL the line has it, and it stays valid."""
    said = {"number": "2", "made": "1", "keeper": "no", "certificate": "", "database": "postgresql://a:secret@db/x"}
    line = base64.b64encode(gzip.compress(json.dumps(said).encode())).decode()
    with pytest.raises(Failed, match="which all users of this machine could read"):
        call(folder, f"read_invitation {line}")
    assert call(folder, f"read_invitation - <<<{line}; invitation_field database") == said["database"] + "\n"


def test_other_keepers_stay_configured_when_the_first_host_moves(folder):
    """Storage daemons announce themselves to all of them."""
    said = call(folder, """
        is_own_address() { true; }
        hosts=([1]=192.0.2.6:7000 [2]=192.0.2.8:7000)
        setting=([keeper.bind]=${hosts[1]} [keeper.announce]=${hosts[1]},${hosts[2]}) given[hosts]=192.0.2.7
        apply_hosts_option
        echo "${setting[keeper.announce]}" """)
    assert said == "192.0.2.7:7000,192.0.2.8:7000\n"


def test_manual_keeps_passwords_out_of_postgresql_arguments():
    """Everybody on the machine may read arguments: pg_basebackup runs for hours."""
    for page in (ROOT / "deploy/docs").glob("*.md"):
        for line in page.read_text(encoding="utf-8").splitlines():
            assert not re.search(r"\b(pg_\w+|psql|createdb|packhouse-\w+)\b"
                                 r".*(password *=|://[^/ ]*:[^/ ]*@|\$PACKHOUSE_DATABASE_URL)", line), line


def test_database_url_is_passed_on_standard_input(folder):
    """With its password. Other settings stand among the arguments."""
    said = call(folder, """
        parse_up_options --set log.level=debug --set database.url=- <<<'postgresql://a:secret@db/x'
        echo "${settings_given[@]}" """)
    assert said == "log.level=debug database.url=postgresql://a:secret@db/x\n"
    with pytest.raises(Failed, match="expected the URL on standard input"):
        call(folder, "parse_up_options --set database.url=- </dev/null")
