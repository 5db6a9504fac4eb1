"""The description of /api/v3, merged from its fragments as the gateway does it, but by itself."""

import copy
import json
import pathlib

FOLDER = pathlib.Path(__file__).resolve().parents[2] / "gateway/openapi"
METHODS = ("get", "head", "post", "put", "patch", "delete")


class Broken(Exception):
    """A fragment that cannot be used: (file name, what is wrong)."""


def no_duplicates(pairs):
    keys = [key for key, _value in pairs]
    twice = {key for key in keys if keys.count(key) > 1}
    if twice:
        raise ValueError(f"{twice.pop()} stands twice in one object")
    return dict(pairs)


def read(path):
    try:
        fragment = json.loads(path.read_text(encoding="utf-8"), object_pairs_hook=no_duplicates)
    except ValueError as error:
        raise Broken(path.name, f"is no JSON: {error}") from error
    if not isinstance(fragment, dict):
        raise Broken(path.name, "is no object")
    return fragment


def merge(into, part, levels, name):
    for key, value in part.items():
        if key not in into:
            into[key] = value
        elif levels and isinstance(into[key], dict) and isinstance(value, dict):
            merge(into[key], value, levels - 1, name)
        else:
            raise Broken(name, f"{key} stands in another fragment as well")


def operations(document):
    """(path, method, operation, what stands beside it) of each."""
    for path, item in document.get("paths", {}).items():
        for method in METHODS:
            if method in item:
                yield path, method, item[method], item


def expanded(paths, mark, owners):
    """A path that begins with the mark stands for one below each of them."""
    found = {}
    for path, item in paths.items():
        if not path.startswith(mark):
            found[path] = item
            continue
        for name, owner in owners.items():
            copied = copy.deepcopy(item)
            copied["parameters"] = [*owner["parameters"], *item.get("parameters", [])]
            for method in METHODS:
                if "operationId" in copied.get(method, {}):
                    copied[method]["operationId"] += f"-{name}" if name else ""
            found[owner["path"] + path.removeprefix(mark)] = copied
    return found


def load(folder=FOLDER):
    document = {}
    for path in sorted(folder.glob("*.json")):
        merge(document, read(path), 2, path.name)
    common = {key.removeprefix("x-every-"): document.pop(key) for key in list(document) if key.startswith("x-every-")}
    shared = {f"#/components/parameters/{name}": one for name, one in document["components"]["parameters"].items()}
    for path, method, operation, _item in operations(document):
        applies = {"operation": True, method: True, "body": "requestBody" in operation, "path-parameter": "{" in path,
                   "query": any(shared.get(one.get("$ref"), one).get("in") == "query"
                                for one in operation.get("parameters", []))}
        for group, responses in common.items():
            if applies.get(group):
                operation["responses"] = {**responses, **operation.get("responses", {})}
    document["paths"] = expanded(document["paths"], "{owner}", document.pop("x-owners"))
    document["paths"] = expanded(document["paths"], "{team}", document.pop("x-teams"))
    return document


def follow(document, pointer):
    """What a $ref of this document leads to; KeyError."""
    place = document
    if not pointer.startswith("#/"):
        raise KeyError(pointer)
    for word in pointer[2:].split("/"):
        place = place[word.replace("~1", "/").replace("~0", "~")]
    return place


def resolved(document, node):
    while "$ref" in node:
        node = follow(document, node["$ref"])
    return node
