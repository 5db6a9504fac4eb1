"""Every answer of /api/v3 that a test gets is one that the gateway describes: gateway/openapi/README.md.

watch() looks at all that `requests` gets; what else speaks HTTP calls check(). The document lets additional fields
pass, as clients must; here an object with described properties has no others.
"""

import collections
import functools
import json
import re
import threading
from urllib.parse import urlsplit

import jsonschema
import requests

from . import openapi_document

PREFIX = "/api/v3"
NUMBER = re.compile(r"[0-9a-f](?:[0-9a-f]{11,}|(?<=\d)\d+)")  # [0-9a-f]{12,}|\d{2,}, in a form that is found faster


class Undescribed(AssertionError):
    """An answer that the document does not know."""


def close(schema, part_of_all=False):
    """Forbids what is not described, in place; a part of allOf is closed together with the others."""
    if isinstance(schema, list):
        for one in schema:
            close(one, part_of_all)
        return
    if not isinstance(schema, dict):
        return
    for key, value in schema.items():
        if key == "allOf":
            close(value, True)
        elif key in ("properties", "patternProperties", "$defs"):
            for one in value.values():
                close(one)
        elif key in ("anyOf", "oneOf"):
            close(value, part_of_all)
        elif key in ("items", "additionalProperties", "prefixItems"):
            close(value)
    if part_of_all:
        if "$ref" in schema:
            schema["$ref"] = schema["$ref"].replace("#/components/schemas/", "#/components/open/")
    elif "allOf" in schema:
        schema.setdefault("unevaluatedProperties", False)
    elif "properties" in schema:
        schema.setdefault("additionalProperties", False)


def closed(document):
    """A copy in which schemas are closed; components/open has those that others are composed of."""
    document = json.loads(json.dumps(document))  # several times faster than deepcopy
    components = document.get("components", {})
    components["open"] = json.loads(json.dumps(components.get("schemas", {})))
    for schema in components["open"].values():
        close(schema, True)
    for schema in components.get("schemas", {}).values():
        close(schema)
    for _path, _method, operation, _item in openapi_document.operations(document):
        for answer in operation["responses"].values():
            for content in openapi_document.resolved(document, answer).get("content", {}).values():
                close(content.get("schema", {}))
    return document


@functools.cache
def path_pattern(path):
    return re.compile(re.sub(r"\\\{\w+\\\}", "[^/]+", re.escape(path)))


def shape(value):
    """Identifies a value regardless of its IDs, times and digests. Keys, types, words and single digits remain."""
    return hash(NUMBER.sub("10", repr(value)))


def property_names(document, schema):
    """Those that a schema and its allOf parts describe. None if that depends on the value."""
    if schema.keys() & {"anyOf", "oneOf", "if", "dependentSchemas", "patternProperties", "additionalProperties"}:
        return None
    names = set(schema.get("properties", ()))
    referred = [openapi_document.follow(document, schema["$ref"])] if "$ref" in schema else []
    for part in referred + schema.get("allOf", []):
        if (more := property_names(document, part)) is None:
            return None
        names |= more
    return names


def unevaluated_properties(validator, allowed, value, schema):
    """jsonschema validates every part again to find its properties. That is only needed to report an error."""
    names = property_names(validator.resolver.referrer, schema)
    if names is None or (isinstance(value, dict) and not names.issuperset(value)):
        original = jsonschema.Draft202012Validator.VALIDATORS["unevaluatedProperties"]
        yield from original(validator, allowed, value, schema)


def reference(validator, pointer, value, schema):
    """Validates each shape once per named schema, so that a long list costs little more than its first item."""
    if (key := (pointer, shape(value))) not in validator.resolver.valid:
        errors = list(jsonschema.Draft202012Validator.VALIDATORS["$ref"](validator, pointer, value, schema))
        if not errors:
            validator.resolver.valid.add(key)
        yield from errors


Validator = jsonschema.validators.extend(jsonschema.Draft202012Validator,
                                         {"unevaluatedProperties": unevaluated_properties, "$ref": reference})


class Description:
    def __init__(self, document):
        self.document = closed(document)
        self.resolver = jsonschema.RefResolver("", self.document)
        self.resolver.valid = set()  # (schema, shape) pairs that have passed
        self.lock = threading.Lock()  # of the resolver, which is for one at a time
        # The words of a path before its parameters: /users/blocks is not /users/{username}.
        self.paths = collections.defaultdict(list)  # by their number of slashes
        for name in sorted(document["paths"], key=lambda path: [word.startswith("{") for word in path.split("/")]):
            self.paths[name.count("/")].append((name, name.partition("{")[0]))

    def resolve(self, node):
        return openapi_document.resolved(self.document, node)

    def find(self, method, path):
        """(the path as it is described, the operation), None for what is not."""
        for name, prefix in self.paths[path.count("/")]:
            if path.startswith(prefix) and path_pattern(name).fullmatch(path):
                return name, self.document["paths"][name].get(method.lower())
        return None, None

    def validate(self, schema, value, what):
        if (key := (repr(schema), shape(value))) in self.resolver.valid:
            return
        # For unevaluatedProperties, jsonschema 4.19 resolves references in the schema itself.
        validator = Validator({**schema, "components": self.document.get("components")}, resolver=self.resolver)
        with self.lock:
            errors = list(validator.iter_errors(value))
        if errors:
            # A field that is wrong counts as unevaluated, too: what is wrong with it says more.
            wrong = [error for error in errors if error.validator != "unevaluatedProperties"] or errors
            worst = jsonschema.exceptions.best_match(wrong)
            place = "/".join(map(str, worst.absolute_path))
            raise Undescribed(f"{what}: not as described, at /{place}: {worst.message[:600]}")
        self.resolver.valid.add(key)

    def check(self, method, path, status, headers, body):
        """headers: a mapping that ignores case. Raises Undescribed."""
        if method == "OPTIONS" and status == 204:
            return  # of any path: which pages may ask (gateway/request/cors.h)
        name, operation = self.find("GET" if method == "HEAD" else method, path)
        what = f"{method} {PREFIX}{path}: {status} {body[:300]!r}"
        if operation is None:
            if status < 400:
                raise Undescribed(f"{what}: no operation of {name or 'any path'} is described")
            if body and headers.get("Content-Type", "").startswith("application/json"):
                self.validate({"$ref": "#/components/schemas/Error"}, json.loads(body), what)
            return
        answer = operation["responses"].get(str(status))
        if answer is None:
            raise Undescribed(f"{what}: this status is not described")
        answer = self.resolve(answer)
        for header, described in answer.get("headers", {}).items():
            self.check_header(header, self.resolve(described), headers, what)
        if method != "HEAD":
            self.check_body(answer.get("content", {}), headers.get("Content-Type", ""), body, what)
        elif body:
            raise Undescribed(f"{what}: HEAD has no body")

    def check_header(self, name, described, headers, what):
        if headers.get(name) is not None:
            self.validate(described.get("schema", {}), headers[name], f"{what}: header {name}")
        elif described.get("required"):
            raise Undescribed(f"{what}: header {name} is missing")

    def check_body(self, content, media, body, what):
        if not content:
            if body:
                raise Undescribed(f"{what}: no body is described")
            return
        media = media.split(";")[0].strip()
        if media not in content:
            raise Undescribed(f"{what}: a body of type {media!r} is not described")
        if media == "application/json":
            self.validate(content[media].get("schema", {}), json.loads(body), what)
        elif media == "application/x-ndjson":
            for line in body.splitlines():
                self.validate(content[media].get("schema", {}), json.loads(line), what)


@functools.cache
def description():
    return Description(openapi_document.load())


def check(method, url, status, headers, body):
    """For any URL: what is not of /api/v3 is not looked at."""
    path = urlsplit(url).path.replace(f"{PREFIX}/dry-run/", f"{PREFIX}/", 1)
    if path.startswith(f"{PREFIX}/effect/"):
        if status in (200, 400):
            schema = "Effect" if status == 200 else "Error"
            return description().validate({"$ref": f"#/components/schemas/{schema}"}, json.loads(body), url)
        path = path.replace("/effect/", "/", 1)
    if path == PREFIX or path.startswith(PREFIX + "/"):
        description().check(method, path[len(PREFIX):] or "/", status, headers, body)


def watch():
    """From now on every answer that `requests` gets is checked, unless it is streamed: then who reads it may check."""
    send = requests.Session.send

    @functools.wraps(send)
    def checked(self, request, **options):
        answer = send(self, request, **options)
        if not options.get("stream"):
            check(request.method, request.url, answer.status_code, answer.headers, answer.content)
        return answer

    requests.Session.send = checked
