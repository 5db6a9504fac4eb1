"""Converts the schemas of the OpenAPI description into TypeScript types, which the web UI uses as Api.NAME."""

import importlib
import json
import pathlib
import sys

SCALARS = {"string": "string", "integer": "number", "number": "number", "boolean": "boolean", "null": "null"}


def declarations():
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
    schemas = importlib.import_module("harness.openapi_document").load()["components"]["schemas"]
    types = "".join(f"type {name} = {type_of(schema)};\n" for name, schema in schemas.items())
    return f"declare namespace Api {{\n{types}}}\n"


def type_of(schema):
    if "$ref" in schema:
        return schema["$ref"].rpartition("/")[2]
    if "enum" in schema:
        return combine("|", map(json.dumps, schema["enum"]))
    for keyword, operator in (("allOf", "&"), ("anyOf", "|"), ("oneOf", "|")):
        if keyword in schema:
            return combine(operator, map(type_of, schema[keyword]))
    names = schema.get("type", ["object"] if "properties" in schema else [])
    return combine("|", (named_type(name, schema) for name in ([names] if isinstance(names, str) else names)))


def named_type(name, schema):
    if name == "array":
        return type_of(schema.get("items", {})) + "[]"
    if name != "object":
        return SCALARS[name]
    if "properties" not in schema:
        values = schema.get("additionalProperties")
        return f"Record<string, {type_of(values if isinstance(values, dict) else {})}>"
    return "{" + ", ".join(f"{json.dumps(key)}{'' if key in schema.get('required', []) else '?'}: {type_of(value)}"
                           for key, value in schema["properties"].items()) + "}"


def combine(operator, types):
    return f"({operator.join(types) or 'unknown'})"
