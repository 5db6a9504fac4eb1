"""Every name that users of the previous release could depend on still exists, or has an upgrade step.

Each reader lists the names in a source tree, so nothing is built or started. The reference pages are generated, and
unit_generated_files keeps them equal to the programs.
"""

import functools
import json
import re

import pytest
import yaml

from harness import openapi_document, releases
from harness.cluster import ROOT

REQUIRED, ANY_VALUE = " must be sent", " can be anything"
# What this release removes on purpose, with its fields and options. The next release starts with an empty set.
WITHDRAWN = {"backup_failed", "backup_stopped", "packhouse-storage repair-copy", "public_address_unchecked",
             "referrers_unprotected", "deploy/up --no-keys", "backup_unencrypted", "accounts_not_verified",
             "policy grace", "policy end-grace", "upgrade-grace", "upgrade_grace"}


@pytest.fixture(name="sources", scope="module")
def extracted(tmp_path_factory):
    @functools.cache
    def extract(release):
        directory = tmp_path_factory.mktemp("release")
        releases.extract(release, directory)
        return directory

    return extract


def read(root, path):
    return (root / path).read_text(encoding="utf-8")


def describe(document, schema, place, is_input, parents=()):
    """Yields the place and the fields below it, with their types, their enum values and whether they are required."""
    yield place
    if not isinstance(schema, dict):
        return
    if "$ref" in schema and schema["$ref"] not in parents:
        target = openapi_document.follow(document, schema["$ref"])
        yield from describe(document, target, place, is_input, (*parents, schema["$ref"]))
    types = schema.get("type", [])
    for name in [types] if isinstance(types, str) else types:
        if is_input or name != "null":
            yield f"{place} has the type {name}"
    values = schema.get("enum", [schema["const"]] if "const" in schema else [])
    yield from (f"{place} can be {json.dumps(value)}" for value in values)
    if types not in ([], "null") and not values:
        yield place + ANY_VALUE
    for name in schema.get("required", ()):
        yield f"{place}.{name}{REQUIRED if is_input else ' is always present'}"
    parts = [("", part) for key in ("allOf", "anyOf", "oneOf") for part in schema.get(key, ())]
    parts += [(f".{name}", part) for name, part in schema.get("properties", {}).items()]
    parts += [("[]", schema[key]) for key in ("items", "additionalProperties") if isinstance(schema.get(key), dict)]
    for suffix, part in parts:
        yield from describe(document, part, place + suffix, is_input, parents)


def operations(root):
    document = openapi_document.load(root / "gateway/openapi")
    resolve = functools.partial(openapi_document.resolved, document)
    for path, method, operation, item in openapi_document.operations(document):
        name = f"{method.upper()} {re.sub('{[^}]*}', '{}', path)}"
        yield name
        inputs = {f"{one['in']}:{one['name']}": one for one in
                  map(resolve, item.get("parameters", []) + operation.get("parameters", [])) if one["in"] != "path"}
        body = resolve(operation.get("requestBody", {}))
        inputs |= {f"body:{media_type}": body | content for media_type, content in body.get("content", {}).items()}
        for key, one in inputs.items():
            yield from describe(document, one.get("schema"), f"{name}.{key}", True)
            if one.get("required"):
                yield f"{name}.{key}{REQUIRED}"
        for status, response in operation["responses"].items():
            if status < "400":
                yield f"{name} {status}"
                for content in resolve(response).get("content", {}).values():
                    yield from describe(document, content.get("schema"), f"{name} {status}", False)


def settings(root):
    return re.findall(r"^\| `([a-z0-9_.]+)` \|", read(root, "deploy/docs/settings.md"), re.M)


def commands(root):
    """Reads the synopses and the lists of options. Descriptions are indented further, and do not count."""
    for section in read(root, "deploy/docs/commands.md").split("\n## ")[1:]:
        program, text = section.split("\n", 1)
        text = re.sub(r"\n {4}(?=\[)", " ", text.split("### All commands")[-1].split("\nCommon settings:")[0])
        for line in re.findall(rf"^(?:[Uu]sage: {program} |  )([-\[a-zA-Z].*?)(?:  .*)?$", text, re.M):
            words = re.match(r"(?:[a-z][a-z-]*(?: |$))*", line)[0].split()
            yield " ".join([program, *words])
            for flag in re.findall(r"(?<![\w-])(--?[a-zA-Z][\w-]*|[a-z]+=)", line):
                yield " ".join([program, *words, flag])


def metrics(root):
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (counter|gauge|histogram) \|(.*?)\|",
                                         read(root, "deploy/docs/metrics.md"), re.M):
        yield f"{kind} {name}"
        yield from (f"{name}{{{label}}}" for label in re.findall("`(.*?)`", labels))


def alerts(root):
    return re.findall(r"- alert: (\w+)", read(root, "deploy/chart/alerts.yaml"))


def problem_codes(root):
    return re.findall(r"^\| `(\w+)` \|", read(root, "deploy/docs/problems.md").split("\n## Codes")[1], re.M)


def chart_values(root):
    def keys(values, place):
        for key, value in values.items() if isinstance(values, dict) else ():
            yield f"{place}.{key} has a default"
            yield from keys(value, f"{place}.{key}")

    schema = json.loads(read(root, "deploy/chart/values.schema.json"))
    yield from describe(schema, schema, "values", True)
    yield from keys(yaml.safe_load(read(root, "deploy/chart/values.yaml")), "values")


def installed_paths(root):
    """Reads CMake's rules. The files in an installed directory are private, so only the directory counts."""
    rule = r"install\([A-Z]+ ([^()]+?)\s+(?:RUNTIME )?DESTINATION ([^\s)]+)([^)]*)"
    for text in (read(root, file) for top in ("deploy", "gateway", "metadb", "storage")
                 for file in root.glob(f"{top}/**/CMakeLists.txt")):
        for name, value in re.findall(r'set\((home|units|bin) "?([^")]+)', text):
            text = text.replace(f"${{{name}}}", value)
        text = re.sub(r"(\$\{root\}|\$ENV\{DESTDIR\}\$\{CMAKE_INSTALL_PREFIX\})/", "PREFIX/", text)
        yield from (f"bin/{name}" for name in re.findall(r"packhouse_program\((\S+)", text))
        yield from re.findall(r'"PREFIX/([^"$]+)"', text)
        for names, directory, rest in re.findall(rule, text):
            package = " of the client" if "COMPONENT client" in rest else ""
            for name in re.findall(r"RENAME (\S+)", rest) or names.split():
                yield f"{directory}/{name.split('/')[-1]}{package}"
    yield from (f"lib/systemd/system/{unit.name}" for unit in root.glob("deploy/host/systemd/packhouse*"))


@pytest.mark.parametrize("reader, at_least", [
    (operations, 80000), (settings, 150), (commands, 650), (metrics, 300), (alerts, 30), (problem_codes, 90),
    (chart_values, 1000), (installed_paths, 40)])
def test_nothing_is_removed_or_becomes_required(sources, reader, at_least):
    before, now = set(reader(sources(releases.PREVIOUS))), set(reader(ROOT))
    assert len(before) >= at_least, f"{reader.__name__}() no longer understands the previous release's files"
    withdrawn = re.compile(rf"(?<![\w-])({'|'.join(map(re.escape, WITHDRAWN))})(?![\w-])")
    removed = [name for name in before - now if not name.endswith((REQUIRED, ANY_VALUE)) and not withdrawn.search(name)
               and re.sub(" can be .*", ANY_VALUE, name) not in now]
    # A new operation or a new optional object may have required fields.
    required = [name for name in now - before if name.endswith(REQUIRED) and name.rpartition(".")[0] in before]
    assert not removed + required, "\n".join(["incompatible changes:", *sorted(removed + required)[:50]])


def test_upgrade_steps_name_what_is_withdrawn():
    steps = read(ROOT, "deploy/docs/upgrading.md").split(f"\n### Release {releases.PREVIOUS}\n")[0]
    assert not {name for name in WITHDRAWN if f"`{name}`" not in steps}
