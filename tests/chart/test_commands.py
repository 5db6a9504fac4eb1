"""Each command that a container of the chart or of Compose can call exists in its image.

shfmt parses the scripts, so this also covers the branches that no test executes. It does not check the commands'
options, or a command whose name is in a variable.
"""

import functools
import json
import re
import subprocess

import pytest
import yaml

import images
import rules
from test_chart import CHART, PLAIN, ROOT, VERSIONS, objects_of, render

PROGRAMS = {"packhouse", "packhouse-gateway", "packhouse-storage", "packhouse-metadb", "packhouse-scanner"}
ALL_WORKLOADS = ["--values", CHART / "examples/bucket.yaml", *(f"--set={value}" for value in (
    "backup.enabled=true", "backup.toBucket=true", "scanner.enabled=true", "running.enabled=true",
    "running.tokenSecret=pull", f"backup.recipients[0]=age1{'q' * 58}", "publicUrl=https://registry.example.org",
    "apply.document=users:", r"settings.database\.pooled=true"))]


def nodes_of(tree):
    """Yields each mapping in a JSON value."""
    if isinstance(tree, dict):
        yield tree
        tree = list(tree.values())
    for child in tree if isinstance(tree, list) else []:
        yield from nodes_of(child)


def text_of(word):
    """The word without its quotes, and with `$_` in place of each expansion."""
    if word.get("Type") in ("Lit", "SglQuoted"):
        return word.get("Value", "")
    return "".join(map(text_of, word.get("Parts", []))) if word.get("Type") in (None, "DblQuoted") else "$_"


@functools.cache
def script_commands(script):
    """The commands that a script calls, other than its functions. Only a script for bash may use bash's syntax."""
    dialect = "bash" if re.match("#!/bin/bash|# shellcheck shell=bash", script) else "posix"
    tree = json.loads(subprocess.run(["shfmt", "--to-json", f"-ln={dialect}"], input=script, stdout=subprocess.PIPE,
                                     text=True, timeout=120, check=True).stdout)
    called, functions = set(), set()
    for node in nodes_of(tree):
        if node.get("Type") == "FuncDecl":
            functions.add(node["Name"]["Value"])
        elif node.get("Type") == "CallExpr" and node.get("Args"):
            called |= call_commands(*map(text_of, node["Args"]))
    return called - functions


def call_commands(name, *arguments):
    """The command of one call, and the commands that it runs from its arguments."""
    found = set() if "$" in name else {name}
    match name, arguments:
        case ("sh", ["-c" | "-ec", script, *_]) | ("trap", [script, *_]):
            found |= script_commands(script)
        case "tar", [_, option] if option.startswith("--to-command="):
            found |= script_commands(option.partition("=")[2])
        case "find", _ if "-exec" in arguments:
            found |= call_commands(*arguments[arguments.index("-exec") + 1:])
        case "exec" | "timeout" | "xargs", _ if rest := [word for word in arguments if not re.match(r"[-\d]", word)]:
            found |= call_commands(*arguments[arguments.index(rest[0]):])
    return found


def missing(commands, directory, shell="sh"):
    """Those of the commands that are neither in the directory nor built into its shell."""
    script = 'for name; do command -v "$name" >/dev/null || echo "$name"; done'
    return subprocess.run([shell, "-c", script, shell, *sorted(commands - PROGRAMS)], env={"PATH": str(directory)},
                          stdout=subprocess.PIPE, text=True, timeout=120, check=True).stdout.split()


def test_commands_are_found_wherever_a_script_calls_them():
    script = """own() { one "$(two)"; }; own | xargs -n 1 three; trap 'four; "$dynamic"' EXIT
                case $1 in x) find . -exec five {} + ;; *) exec timeout 1h sh -c 'six' ;; esac
                tar -x --to-command=seven"""
    assert script_commands(script) == {*"one two three four five six seven xargs trap find exec timeout sh tar".split()}


@functools.cache
def chart_commands():
    """The commands of the Packhouse image and of the PostgreSQL image, in the chart and the kustomize manifests."""
    objects = objects_of(render(VERSIONS[-1], None, *ALL_WORKLOADS)) + objects_of(PLAIN.read_text())
    objects += objects_of(render(VERSIONS[-1], None, "--set=database.standby.enabled=true"))
    # Helm renders the job with on-delete.sh only on a cluster, and `restore` runs commands in existing pods.
    scripts = [(CHART / "on-delete.sh").read_text()]
    restore = re.findall(r'kube exec .*"\$(keeper|backup)" -- (\S+)', (CHART / "restore").read_text())
    ours = script_commands(scripts[0]) | {name for pod, name in restore if pod == "keeper"}
    postgres = {name for pod, name in restore if pod == "backup"}
    for thing in objects:
        if thing["kind"] == "ConfigMap" and not thing["metadata"]["name"].endswith(("-apply", "-daemons")):
            mounted = [text for name, text in thing["data"].items() if not name.endswith(".sql")]
            scripts += mounted
            postgres.update(*map(script_commands, mounted))
        for container in rules.containers_of(rules.pod_of(thing)) if rules.pod_of(thing) else []:
            for node in nodes_of(container):  # the container itself, its probes and its lifecycle hooks
                if "command" in node:
                    scripts += node["command"]
                    (postgres if "postgres" in container["image"] else ours).update(call_commands(*node["command"]))
    for file in CHART.glob("*.sh"):
        assert any(file.read_text().strip() in script for script in scripts), f"no rendered object has {file.name}"
    return ours, postgres - {"backup", "age"}  # mounted from a ConfigMap, and from the Packhouse image


@pytest.mark.parametrize("codename", images.CODENAMES)
def test_packhouse_image_has_the_commands_of_the_chart(codename, tmp_path):
    assert not missing(chart_commands()[0], images.busybox_commands(tmp_path, codename))


def test_postgres_image_has_the_commands_of_the_chart(tmp_path):
    assert not missing(chart_commands()[1], images.postgres_commands(tmp_path))


@pytest.mark.parametrize("stage, commands_of", [("database", images.database_commands),
                                                ("packhouse", images.compose_commands)])
def test_compose_image_has_the_commands_of_its_services_and_scripts(stage, commands_of, tmp_path):
    instructions = (ROOT / "deploy/Dockerfile").read_text().split(f" AS {stage}\n")[1].split("\nFROM ")[0]
    files = [ROOT / name for name in re.findall(r"/src/(deploy/\S+)", instructions)]
    assert files
    called = set()
    # age.sh is parsed where it is included.
    for script in (file.read_text() for file in files if file.name not in ("age.sh", "sql")):
        called |= script_commands(re.sub(r"^\. \$root/(\S+)$", lambda found: (ROOT / found[1]).read_text(), script,
                                         flags=re.M))
    for file in ROOT.glob("deploy/compose*.yaml"):
        for name, service in yaml.safe_load(file.read_text())["services"].items():
            if (name == "database") == (stage == "database"):
                check = service.get("healthcheck", {}).get("test", [])[1:]  # after CMD
                calls = filter(None, [service.get("entrypoint") or service.get("command"), check])
                called.update(*(call_commands(*call) for call in calls))
    assert not missing(called - {"/usr/bin/packhouse", *(file.name for file in files)}, commands_of(tmp_path), "bash")


def test_dockerfile_copies_every_input_of_the_build(tmp_path):
    instructions = (ROOT / "deploy/Dockerfile").read_text().split("\nRUN cmake ")[0].split(" AS build\n")[1]
    for source in re.findall(r" /src/(\S+)", instructions):
        (tmp_path / source).parent.mkdir(parents=True, exist_ok=True)
        subprocess.run(["cp", "-r", ROOT / source, tmp_path / source], check=True)
    subprocess.run(["cmake", "-B", "build", "-G", "Ninja", "-DPACKHOUSE_TESTS=OFF", "-DCMAKE_SUPPRESS_REGENERATION=ON"],
                   cwd=tmp_path, check=True)
    subprocess.run(["ninja", "-C", "build", "-n", "--quiet"], cwd=tmp_path, check=True)
