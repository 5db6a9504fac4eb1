"""Who may include whom: the rooms' arrows point downwards only, and each foreign API has its one place."""

import re

# room: the rooms directly below it; it may also include whatever those may
ROOMS = {
    "proto/problems": [],
    "proto/base": ["proto/problems"],
    "proto/http": ["proto/base"],
    "proto/json": ["proto/base"],
    "proto/settings": ["proto/base"],
    "proto/async/buf": [],
    "proto/async": ["proto/async/buf", "proto/settings"],
    "proto/compute": ["proto/async"],
    "proto/outgoing": ["proto/async", "proto/http"],
    "proto/oidc": ["proto/json", "proto/model", "proto/outgoing"],
    "proto/model/sha256": [],
    "proto/model": ["proto/base", "proto/model/sha256"],
    "proto/wire": ["proto/model", "proto/async"],
    "storage/client/cache": ["proto/wire"],
    "storage/client": ["storage/client/cache"],
    "storage/bucket": ["proto/outgoing", "proto/json", "proto/model"],
    "storage/chunkstore": ["proto/model", "proto/async"],
    "storage/daemon/threads": ["storage/chunkstore", "proto/settings"],
    "storage/daemon/reads": ["proto/wire"],
    "storage/daemon": ["storage/daemon/threads", "storage/daemon/reads"],
    "metadb/pg": ["proto/json", "proto/model", "proto/async", "proto/settings"],
    "metadb/pg/pool": ["metadb/pg"],
    "metadb/pg/standbys": ["metadb/pg"],
    "metadb/schema": [],
    "metadb/core": ["metadb/pg/pool", "metadb/schema"],
    "metadb/accounts": ["metadb/core"],
    "metadb/secrets": ["metadb/core"],
    "metadb/credentials": ["metadb/accounts", "metadb/secrets"],
    "metadb/directory": ["proto/json", "proto/model", "proto/async"],
    "metadb/problems": ["metadb/core"],
    "metadb/objects": ["metadb/core"],
    "metadb/registry": ["metadb/credentials", "metadb/objects"],
    "metadb/transfer": ["metadb/registry", "storage/client", "storage/bucket"],
    "metadb/packages": ["metadb/registry", "proto/compute"],
    "metadb/retention": ["metadb/packages", "proto/json"],
    "metadb/remotes": ["metadb/retention"],
    "metadb/trust": ["metadb/retention"],
    "metadb/hooks": ["metadb/secrets"],
    "metadb/cluster/planner": ["proto/model"],
    "metadb/cluster": ["metadb/credentials", "metadb/objects", "metadb/cluster/planner"],
    "metadb/cluster/actions": ["metadb/cluster"],
    "metadb/migrate": ["metadb/schema", "proto/model", "proto/async"],
    "metadb": ["metadb/remotes", "metadb/trust", "metadb/hooks", "metadb/cluster/actions", "metadb/migrate",
               "metadb/problems", "metadb/directory"],
    "metadb/forges/client": ["proto/oidc", "proto/compute"],
    "metadb/forges": ["metadb/accounts", "metadb/forges/client"],
    "metadb/forges/sync": ["metadb/credentials", "metadb/forges"],
    "metadb/keeper/repair": ["metadb/cluster", "storage/client", "storage/bucket"],
    "metadb/keeper/bucket": ["metadb/transfer", "metadb/keeper/repair"],
    "metadb/keeper": ["metadb", "metadb/keeper/bucket"],
    "metadb/keeper/kubernetes": ["proto/json", "proto/outgoing", "proto/compute"],
    "metadb/keeper/chat": ["metadb", "proto/json", "proto/outgoing"],
    "metadb/keeper/jobs": ["metadb/keeper", "metadb/keeper/chat",
                           "metadb/forges/sync", "metadb/keeper/kubernetes", "proto/oidc"],
    "metadb/keeper/admin": ["metadb/keeper/jobs"],
    "metadb/cli": ["metadb/keeper/jobs"],
    "gateway/text": ["proto/json", "proto/model", "proto/settings"],
    "gateway/openapi": ["proto/settings"],
    "gateway/net": ["gateway/text", "proto/async"],
    "gateway/http": ["gateway/net"],
    "gateway/manual": [],
    "gateway/request": ["gateway/http", "gateway/manual", "gateway/openapi", "metadb", "metadb/transfer"],
    "gateway/auth": ["gateway/request"],
    "gateway/web": ["gateway/request"],
    "gateway/identity": ["gateway/auth", "metadb/forges/client"],
    "gateway/upstream": ["gateway/request", "proto/outgoing"],
    "gateway/transfer": ["gateway/auth", "storage/client"],
    "gateway/registry": ["gateway/identity", "gateway/transfer"],
    "gateway/probe": ["gateway/registry", "proto/outgoing"],
    "gateway/remote": ["gateway/registry", "gateway/upstream"],
    "gateway/remote/cache": ["gateway/remote"],
    "gateway/remote/rules": ["gateway/remote"],
    "gateway/api": ["gateway/auth"],
    "gateway/api/accounts": ["gateway/api"],
    "gateway/api/repositories": ["gateway/api/accounts"],
    "gateway/api/tokens": ["gateway/api/accounts", "gateway/identity"],
    "gateway/api/sign_in": ["gateway/api/tokens"],
    "gateway/api/device": ["gateway/api"],
    "gateway/api/packages": ["gateway/api/repositories", "gateway/api/tokens", "gateway/remote/cache"],
    "gateway/api/contents": ["gateway/api/packages", "gateway/registry"],
    "gateway/api/copy": ["gateway/api/packages", "gateway/registry"],
    "gateway/api/teams": ["gateway/api/packages", "gateway/api/sign_in"],
    "gateway/api/retention": ["gateway/api/packages"],
    "gateway/api/hooks": ["gateway/api"],
    "gateway/api/delegations": ["gateway/api"],
    "gateway/api/remotes": ["gateway/api/accounts", "gateway/transfer", "gateway/upstream"],
    "gateway/api/trust": ["gateway/api/packages"],
    "gateway/api/scanner": ["gateway/api/trust", "gateway/remote/cache"],
    "gateway/api/dashboard": ["gateway/api/trust"],
    "gateway/api/site": ["gateway/api/tokens", "gateway/transfer"],
    "gateway/dispatch": ["gateway/remote/cache", "gateway/remote/rules", "gateway/api/contents", "gateway/api/teams",
                         "gateway/api/dashboard", "gateway/api/copy", "gateway/api/device",
                         "gateway/api/site", "gateway/api/hooks", "gateway/api/delegations", "gateway/api/remotes",
                         "gateway/api/retention", "gateway/api/scanner", "gateway/probe", "gateway/web"],
    "gateway/process": ["gateway/dispatch"],
    "gateway": ["gateway/process"],
    "deploy/client": ["proto/http", "proto/json", "proto/settings"],
    "deploy/client/apply": ["deploy/client"],
    "deploy/client/cluster": ["deploy/client"],
    "deploy/client/commands": ["deploy/client"],
    "deploy/client/compare": ["deploy/client"],
    "deploy/client/export": ["deploy/client/import"],
    "deploy/client/import": ["deploy/client/apply", "proto/model"],
    "deploy/client/import/harbor": ["deploy/client/import"],
    "deploy/client/kubernetes": ["deploy/client"],
    "deploy/client/login": ["deploy/client"],
    "deploy/client/operations": ["deploy/client"],
    "deploy/scanner": ["deploy/client", "proto/model"],
    "deploy/scanner/scan": ["deploy/scanner"],
    "deploy/packaging/reference": ["gateway/auth"],
}

# header that only some rooms share: who may include it from elsewhere
PRIVATE = {
    "gateway/auth/auth_private.h": r"tests/unit/test_auth_cached\.c",
    "metadb/core/metadb_private.h": r"metadb/(?!keeper/|cli/|forges/).*|tests/db/.*",
    "metadb/registry/registry_private.h": r"metadb/open\.c|tests/db/.*",
    "proto/outgoing/outgoing_private.h": r"tests/(unit/test|fuzz/fuzz)_outgoing\.c",
    "storage/bucket/bucket_private.h": r"tests/(unit/test|fuzz/fuzz)_bucket\w*\.c",
    "storage/client/client_private.h": r"tests/net/(encrypted|net)\.c",
}

# header of a foreign library: the files that may include it
FOREIGN = [
    (r"libpq-fe\.h|libpq/.*|pg_config.*", r"metadb/(pg|migrate)/\w+\.[ch]|tests/db/.*"),
    (r"zmq\.h|zmq_utils\.h", r"proto/async/(zkeys|zsock)\.c"),
    (r"event2/(event|util|thread|event_struct|buffer)\.h", r"proto/async/(loop|health_listener)\.c"),
    (r"event2/(http.*|keyvalq.*|bufferevent.*)\.h", r"proto/async/health_listener\.c"),
    (r"event2/.*", r"proto/async/(loop|health_listener)\.c"),
    (r"llhttp\.h", r"gateway/http/head\.c"),
    (r"nghttp2/.*", r"gateway/http/http2_session\.c"),
    (r"protobuf-c/.*|.*\.pb-c\.h", r"proto/wire/.*"),
    (r"isa-l.*", r"proto/base/crc32c\.c"),
    (r"sodium.*", r"proto/(base/siphash|model/base64)\.c"),
    (r"uuid/.*", r"proto/base/uuid\.c"),
    (r"lmdb\.h", r"storage/chunkstore/index_lmdb\.c"),
    (r"curl/.*", r"proto/outgoing/outgoing_private\.h|proto/http/transfer\.h|deploy/client/(url|import/parse)\.c"),
    (r"jansson\.h", r"(gateway|metadb|proto/(json|oidc)|storage/bucket|deploy/(client|scanner|reference))/.*|tests/.*"),
    (r"jq\.h", r"deploy/client/filter\.c"),
    (r"yaml\.h", r"deploy/client/apply/yaml\.c"),
    (r"ldap\.h|lber\.h|openldap\.h", r"metadb/directory/(session|syntax)\.c"),
    (r"expat\.h", r"storage/bucket/xml\.c"),
    (r"cmark-gfm.*", r"gateway/(text/markdown|manual/compile)\.c|tests/fuzz/fuzz_markdown\.c"),
    (r"qrencode\.h", r"gateway/api/sign_in/two_factor\.c"),
    (r"cmocka\.h", r"tests/.*"),
    (r"zlib\.h|zstd\w*\.h", r"gateway/text/(gzip|decompress)\.c|tests/.*"),
    (r"archive\w*\.h", r"gateway/transfer/layer_read\.c"),
    (r"ucontext\.h", r"proto/async/task\w*\.[ch]"),
    (r"openssl/ssl\.h", r"gateway/net/(transport_)?tls\.[ch]|metadb/pg/socket\.c|tests/db/tls_proxy\.c|"
     r"tests/bench/load/secure\.c|proto/wire/stream_tls\.c|proto/outgoing/trust\.c|tests/unit/test_wire_stream\.c|"
     r"metadb/directory/link\.c|metadb/migrate/relay\.c"),
]

INCLUDE = re.compile(r'^\s*#\s*include\s+([<"])([^>"]+)[>"]')


def rooms_below(room):
    """The room itself and all that it stands on."""
    found, waiting = set(), [room]
    while waiting:
        one = waiting.pop()
        if one not in found:
            found.add(one)
            waiting += ROOMS[one]
    return found


BELOW = {room: rooms_below(room) for room in ROOMS}


def room_of(path):
    folder = path.rpartition("/")[0]
    return folder if folder in ROOMS else None


def check(tree):
    for path in tree.select(".c", ".h"):
        if not path.startswith("tests/") and room_of(path) is None:
            yield path, 1, "directory is not a known module: add it to ROOMS in tests/lint/check_arrows.py"
        for number, line in tree.lines(path):
            found = INCLUDE.match(line)
            if found is None:
                continue
            own, name = found.group(1) == '"', found.group(2)
            for text in complaints(tree, path, own, name):
                yield path, number, text


def complaints(tree, path, own, name):
    places = [place for header, place in FOREIGN if re.fullmatch(header, name)]
    if places:
        if not any(re.fullmatch(place, path) for place in places):
            yield f"{name} may be included by {' and '.join(places)} only: use the wrapper there"
    elif own:
        yield from own_complaints(tree, path, name)


def own_complaints(tree, path, name):
    here, there = room_of(path), room_of(name)
    if name not in tree.paths:
        yield f'"{name}" does not exist: include project headers by their path from the root, others with <>'
    elif here is not None and there not in BELOW[here]:
        yield f"{here} may not include {name}: a module may include only lower modules (see ROOMS)"
    elif here != there and re.search(r"_(private|row)\.h$", name):
        if not re.fullmatch(PRIVATE.get(name, ""), path):
            yield f"{name} is private to {there}: include its public header instead"
