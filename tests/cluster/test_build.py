"""The standard CMake build, and how deploy/up installs packages and builds."""

import json
import os
import pathlib
import re
import shutil

import pytest

from harness.cluster import ROOT
from harness.run import Failed, run

SHARES_CLUSTER = True


def flags(directory, *options):
    """Configures a build; returns the compiler's arguments for one source file."""
    run("cmake", "-S", ROOT, "-B", directory, "-DPACKHOUSE_TESTS=OFF", *options)
    return json.loads((directory / "compile_commands.json").read_text(encoding="utf-8"))[0]["command"].split()


def test_the_default_is_a_release_and_options_change_it(tmp_path):
    development = {"-DPACKHOUSE_FAILPOINTS", "-Werror", "-fsanitize=address"}
    default = flags(tmp_path)
    assert {"-O2", "-D_FORTIFY_SOURCE=3", "-fno-strict-overflow"} <= set(default) and not development & set(default)
    debug = flags(tmp_path, "-DCMAKE_BUILD_TYPE=Debug", "-DPACKHOUSE_FAILPOINTS=ON", "-DPACKHOUSE_WERROR=ON",
                  "-DPACKHOUSE_SANITIZE=address")
    assert development <= set(debug) and "-O2" not in debug


@pytest.mark.large
def test_configuring_again_changes_no_compile_command(tmp_path):
    flags(tmp_path)
    first = (tmp_path / "compile_commands.json").read_bytes().splitlines()
    flags(tmp_path)
    assert len(set((tmp_path / "compile_commands.json").read_bytes().splitlines()) - set(first)) == 0


@pytest.mark.parametrize("option", ["PACKHOUSE_FAILPOINTS=OF", "CMAKE_BUILD_TYPE=Relase", "PACKHOUSE_SANITIZE=adress"])
def test_misspelled_values_are_refused(tmp_path, option):
    with pytest.raises(Failed, match=f"{option}: use"):
        flags(tmp_path, f"-D{option}")


def test_missing_libraries_are_named(tmp_path):
    with pytest.raises(Failed) as failure:
        run("cmake", "-S", ROOT, "-B", tmp_path, env={**os.environ, "PKG_CONFIG_LIBDIR": str(tmp_path)})
    assert "libzmq (Debian package: libzmq3-dev)" in failure.value.output
    assert "lmdb (Debian package: liblmdb-dev)" in failure.value.output


@pytest.mark.large
def test_changed_and_deleted_embedded_files_reach_the_next_build(tmp_path):
    """In depend mode, ccache compares only the C files. The changes keep each file's size."""
    for directory in "gateway/web", "metadb/schema", "deploy/packaging/cmake":
        shutil.copytree(ROOT / directory, tmp_path / directory)
    for script in (tmp_path / "gateway/web/site").iterdir():  # joining them all takes seconds
        script.unlink()
    lines = ["cmake_minimum_required(VERSION 3.25)", "project(embedded C)", f'include_directories("{ROOT}")',
             "include(deploy/packaging/cmake/embed.cmake)", "add_compile_definitions(_GNU_SOURCE)"]
    for parent, name in ("metadb", "schema"), ("gateway", "web"):
        [patterns] = re.findall(rf"packhouse_embed\(\S+ {name} (.*)\)", (ROOT / parent / "CMakeLists.txt").read_text())
        lines += [f"packhouse_embed({tmp_path}/build/{name}.c {parent}/{name} {patterns})",
                  f"add_library({name} {tmp_path}/build/{name}.c)"]
    (tmp_path / "CMakeLists.txt").write_text("\n".join(lines))
    environment = {**os.environ, "CCACHE_DEPEND": "1", "CCACHE_DIR": str(tmp_path / "cache"),
                   "CCACHE_SLOPPINESS": "include_file_mtime,include_file_ctime"}  # also cache files that are new
    run("cmake", "-S", tmp_path, "-B", tmp_path / "build", "-GNinja", "-DCMAKE_C_COMPILER_LAUNCHER=ccache")
    for markers in [b"marker-1"], [b"marker-2"], []:
        for source in tmp_path / "metadb/schema/changes/9999_test.sql", tmp_path / "gateway/web/site/test.js":
            source.unlink(missing_ok=True)
            if markers:
                source.write_bytes(*markers)
        run("ninja", "-C", tmp_path / "build", env=environment)
        for library in "libschema.a", "libweb.a":
            assert set(re.findall(rb"marker-\d", (tmp_path / "build" / library).read_bytes())) == set(markers), library


def call(parts, command, *prefix, **environment):
    script = f'root=$0; for part in common {parts}; do . "$root/deploy/host/lib/$part.sh"; done; {command}'
    return run(*prefix, "/bin/bash", "-c", script, ROOT, env={**os.environ, **environment})


def test_without_apt_the_requirements_are_listed_and_checked(tmp_path):
    for name in "sed paste fold cc cmake pkg-config protoc-c curl openssl".split():
        (tmp_path / name).symlink_to(shutil.which(name))
    with pytest.raises(Failed, match="these commands are missing: ninja;"):
        call("packages", "install_packages build run", PATH=str(tmp_path))
    (tmp_path / "ninja").symlink_to(shutil.which("ninja"))
    output = call("packages", "install_packages build run && echo continues", PATH=str(tmp_path))
    assert "libzmq3-dev" in output and "postgresql" in output and output.endswith("continues\n")


def log_of(output):
    return pathlib.Path(re.search(r"\(log: (.*)\)", output)[1]).read_text(encoding="utf-8")


def test_a_build_prints_one_line_and_the_error_if_it_fails(tmp_path):
    (tmp_path / "CMakeLists.txt").write_text("project(hello C)\nadd_executable(hello hello.c)\n")
    (tmp_path / "hello.c").write_text("#error deliberate\n")
    build = f"root={tmp_path} build_dir={tmp_path}/build program_paths=(hello); build_programs"
    with pytest.raises(Failed, match=r"(?s)#error deliberate.*the build failed: .*\(full log: ") as failure:
        call("build", build)
    assert "Configuring done" in log_of(failure.value.output)
    (tmp_path / "hello.c").write_text("int main(void) { return 0; }\n")
    [line] = call("build", build).splitlines()
    assert "Linking C executable" in log_of(line) and "deliberate" not in log_of(line)


def test_an_installation_prints_one_line_and_the_end_of_its_log_if_it_fails(tmp_path):
    """A function replaces sudo, so nothing is installed. tests/fresh runs the real one."""
    install = """id() { echo 1000; }; list_packages() { echo absent; }; choose_packages() { :; }
                 sudo() { seq 1000; echo last >&2; return $STATUS; }; install_packages run"""
    [line] = call("packages", install, TMPDIR=str(tmp_path), STATUS="0").splitlines()
    assert len(log_of(line).splitlines()) == 1001
    with pytest.raises(Failed, match="last\n.*could not install absent: ") as failure:
        call("packages", install, TMPDIR=str(tmp_path), STATUS="1")
    assert len(failure.value.output.splitlines()) == 22


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can hide Debian's PostgreSQL")
def test_postgresql_is_found_on_the_path(tmp_path):
    version = next(pathlib.Path("/usr/lib/postgresql").glob("*/bin/initdb")).parents[1].name
    move = f"mount --bind /usr/lib/postgresql {tmp_path} && mount -t tmpfs none /usr/lib/postgresql"
    arguments = ("postgres", f"{move} && dir=/none && settle_postgres && echo $pg_bin", "unshare", "--mount")
    assert call(*arguments, PATH=f"{tmp_path}/{version}/bin:/usr/bin:/bin") == f"{tmp_path}/{version}/bin\n"
    with pytest.raises(Failed, match="put the directory of its initdb on the PATH"):
        call(*arguments, PATH="/usr/bin:/bin")


def test_a_misnamed_schema_script_fails_the_build(tmp_path):
    (tmp_path / "order").touch()
    (tmp_path / "changes").mkdir()
    (tmp_path / "changes/0.sql").touch()
    with pytest.raises(Failed, match="misnamed"):
        run("cmake", f"-DDIR={tmp_path}", f"-DOUT={tmp_path}/out.c", "-P", ROOT / "metadb/schema/embed.cmake")
