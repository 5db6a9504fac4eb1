"""The standard CMake build, and how deploy/up installs packages and builds."""

import contextlib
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


def test_an_old_compiler_is_refused(tmp_path):
    with pytest.raises(Failed, match=r"needs GCC 16 or clang 22 or later, but\s+\S+\s+is\s+GNU\s+15\."):
        flags(tmp_path, "-DCMAKE_C_FLAGS=-U__GNUC__ -D__GNUC__=15")


def test_missing_libraries_are_named(tmp_path):
    with pytest.raises(Failed) as failure:
        run("cmake", "-S", ROOT, "-B", tmp_path, env={**os.environ, "PKG_CONFIG_LIBDIR": str(tmp_path)})
    assert "libzmq 4.3 or later (Debian package: libzmq3-dev)" in failure.value.output
    assert "lmdb (Debian package: liblmdb-dev)" in failure.value.output


@pytest.mark.large
def test_an_old_libcurl_is_refused(tmp_path):
    (tmp_path / "libcurl.pc").write_text("Name: libcurl\nDescription: old\nVersion: 7.84.0\n")
    configure = "env", f"PKG_CONFIG_PATH={tmp_path}", "cmake", "-S", ROOT, "-B", tmp_path / "build"
    minimum = re.search(r"local curl=(\S+)", (ROOT / "deploy/host/lib/system.sh").read_text())[1]
    with pytest.raises(Failed, match=rf"too old:\s+libcurl {minimum} or later \(Debian package: libcurl4"):
        run(*configure)


@pytest.mark.large
def test_changed_and_deleted_embedded_files_reach_the_next_build(tmp_path):
    """In its default mode, ccache 4.7 compares only the C files. The changes keep each file's size."""
    for directory in "gateway/web", "metadb/schema", "deploy/packaging/cmake":
        shutil.copytree(ROOT / directory, tmp_path / directory)
    lines = ["cmake_minimum_required(VERSION 4.4)", "project(embedded C)", f'include_directories("{ROOT}")',
             "include(deploy/packaging/cmake/embed.cmake)", "add_compile_definitions(_GNU_SOURCE)"]
    for parent, name in ("metadb", "schema"), ("gateway", "web"):
        [patterns] = re.findall(rf"packhouse_embed\(\S+ {name} (.*)\)", (ROOT / parent / "CMakeLists.txt").read_text())
        lines += [f"packhouse_embed({tmp_path}/build/{name}.c {parent}/{name} {patterns})",
                  f"add_library({name} {tmp_path}/build/{name}.c)"]
    (tmp_path / "CMakeLists.txt").write_text("\n".join(lines))
    environment = {**os.environ, "CCACHE_NODEPEND": "1", "CCACHE_DIR": str(tmp_path / "cache"),
                   "CCACHE_SLOPPINESS": "include_file_mtime,include_file_ctime"}  # also cache files that are new
    run("cmake", "-S", tmp_path, "-B", tmp_path / "build", "-GNinja", "-DCMAKE_C_COMPILER_LAUNCHER=ccache")
    for markers in [b"marker-1"], [b"marker-2"], []:
        for source in tmp_path / "metadb/schema/changes/9999_test.sql", tmp_path / "gateway/web/site/test.js":
            source.unlink(missing_ok=True)
            if markers:
                source.write_bytes(b'alert("%s")' % markers[0])
        run("ninja", "-C", tmp_path / "build", env=environment)
        for library in "libschema.a", "libweb.a":
            content = (tmp_path / "build" / library).read_bytes()
            assert set(re.findall(rb"marker-\d", content)) == set(markers) and bytes(tmp_path) not in content, library


def call(parts, command, *prefix, **environment):
    script = f'root=$0; for part in common {parts}; do . "$root/deploy/host/lib/$part.sh"; done; {command}'
    return run(*prefix, "/bin/bash", "-c", script, ROOT, env={**os.environ, **environment})


def test_without_apt_the_requirements_are_listed_and_checked(tmp_path):
    for name in "sed paste fold ar pkg-config protoc-c esbuild curl openssl".split():
        (tmp_path / name).symlink_to(shutil.which(name))
    with pytest.raises(Failed, match="these commands are missing: ninja;"):
        call("packages", "install_packages build run", PATH=str(tmp_path))
    (tmp_path / "ninja").symlink_to(shutil.which("ninja"))
    output = call("packages", "install_packages build run && echo continues", PATH=str(tmp_path))
    assert "libzmq3-dev" in output and "postgresql" in output and output.endswith("continues\n")


def write_commands(directory, **scripts):
    """Returns a PATH on which these scripts replace commands. An underscore in a name stands for a hyphen."""
    for name, script in scripts.items():
        path = directory / name.replace("_", "-")
        path.write_text(f"#!/bin/sh\n{script}\n")
        path.chmod(0o755)
    return f"{directory}:{os.environ['PATH']}"


def test_up_sends_users_of_other_kernels_to_compose():
    with pytest.raises(Failed, match=f"runs only on Linux\n.* cd {ROOT}/deploy && docker compose up"):
        run("env", "OSTYPE=darwin24", ROOT / "deploy/up", "--help")


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can hide the files that the installation changes")
@pytest.mark.parametrize("system, error", [
    ("OFFERED=7.81.0-1ubuntu1", "needs libcurl4-openssl-dev 7.87 or later, but this system offers 7.81.0"),
    ("UNKNOWN=libzxcvbn-dev", "Unable to locate package libzxcvbn-dev"),
    ("OFFERED=8.5.0-2ubuntu10", None),
    ("OFFERED=7.81.0 OWN_CURL=true", None),
    ("OFFERED=7.81.0 want_build=no", None)])
def test_up_installs_nothing_on_a_system_that_cannot_build(tmp_path, system, error):
    """Scripts replace apt, on a system without any of the packages."""
    installed = tmp_path / "installed"
    path = write_commands(
        tmp_path, dpkg_query="false", pkg_config="${OWN_CURL-false}", apt_cache='echo "  Candidate: ${OFFERED-8}"',
        apt_get=f"""case $* in *" ${{UNKNOWN-none}} "*) echo "E: Unable to locate package $UNKNOWN"; exit 100 ;;
                    update* | *--simulate*) ;; *) echo "$@" >>{installed} ;; esac""")
    command = f"""mount -t tmpfs none /usr/sbin && mount -t tmpfs none /etc/postgresql-common &&
        touch /etc/postgresql-common/createcluster.conf && export want_build=yes build_dir=/none {system} &&
        install_for_build"""
    with pytest.raises(Failed, match=f"(?s){error}.*docker compose up") if error else contextlib.nullcontext():
        call("system packages", command, "unshare", "--mount", PATH=path, TMPDIR=str(tmp_path))
    assert installed.exists() != bool(error)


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


def test_a_directory_that_cannot_be_configured_again_starts_afresh(tmp_path):
    """An upgrade finds the directory that the previous release configured with older tools."""
    project = "project(hello C)\nadd_executable(hello hello.c)\n"
    (tmp_path / "CMakeLists.txt").write_text(project)
    (tmp_path / "hello.c").write_text("int main(void) { return 0; }\n")
    run("cmake", "-S", tmp_path, "-B", tmp_path / "build", "-GNinja", "-DOLD=ON", "-DPACKHOUSE_TESTS=OFF")
    (tmp_path / "CMakeLists.txt").write_text(f"{project}if(OLD)\nmessage(FATAL_ERROR old)\nendif()\n")
    os.utime(tmp_path / "build/build.ninja", (1, 1))
    call("build", f"root={tmp_path} build_dir={tmp_path}/build program_paths=(hello); build_programs")
    run(tmp_path / "build/hello")


@pytest.mark.parametrize("old", ["cmake", "cc"])
def test_the_toolchain_is_installed_only_if_a_tool_is_too_old(tmp_path, old):
    """tests/fresh runs the real micromamba."""
    command = f"root={tmp_path}; require_toolchain"
    assert call("toolchain", command, PATH=write_commands(tmp_path, micromamba="echo error no network; false")) == ""
    message = "CMake 4.4 and GCC 16.*: error no network.*Debian package or Docker Compose"
    with pytest.raises(Failed, match=rf"build: (CC=)?{old}\n(?s:.*){message}"):
        call("toolchain", command, PATH=write_commands(tmp_path, **{old: "false"}), CC="cc")
    assert not (tmp_path / "build/toolchain").exists()


def test_an_interrupted_installation_of_the_toolchain_is_not_recorded(tmp_path):
    """Like micromamba after its rollback, the script leaves a directory without packages, and exits with 0."""
    path = write_commands(tmp_path, cmake="false", micromamba='mkdir -p "$4/conda-meta"')
    with pytest.raises(Failed, match="micromamba failed"):
        call("toolchain", f"root={tmp_path}; require_toolchain", PATH=path)
    assert not (tmp_path / "build/toolchain").exists()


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
