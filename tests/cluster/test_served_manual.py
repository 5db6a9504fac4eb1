"""The gateway serves the manual at /docs, and API errors link to it."""

import functools
import re
from urllib.parse import urljoin

import pytest
import requests

from harness.cluster import ROOT
from harness.registry import ok
from harness.route_needs import ROUTES

SHARES_CLUSTER = True
DOCS = ROOT / "deploy/docs"


def attributes_of(node):
    if isinstance(node, list):
        yield node[1]
        for child in node[2:]:
            yield from attributes_of(child)


@pytest.fixture(scope="module")
def get(cluster):
    with requests.Session() as session:
        yield lambda path, **options: session.get(cluster.url() + path, timeout=300, **options)


@pytest.fixture(scope="module")
def values(get):
    """values(page, "id") lists that attribute of the page's elements."""
    load = functools.cache(lambda page: list(attributes_of(ok(get(f"/docs/{page}.json"), 200).json())))
    return functools.cache(lambda page, name: [one[name] for one in load(page) if name in one])


def test_links_images_and_search_results_resolve(get, values):
    links = {f"/docs/{link}" for link, *_ in get("/docs/search.json").json()}
    for page in (str(path.relative_to(DOCS)) for path in DOCS.rglob("*.md")):
        assert len(set(values(page, "id"))) == len(values(page, "id")), page
        links.update(urljoin(f"/docs/{page}", link) for link in values(page, "href") + values(page, "src"))
    codes = re.findall(r'^PROBLEM\(\w+, "(\w+)"', (ROOT / "proto/problems/problem_table.h").read_text(), flags=re.M)
    assert codes and {f"/docs/problems.md#{code}" for code in codes} <= links
    assert "/docs/quick-start-zh.md#2-创建用户组织和令牌" in links
    for link in (one for one in links if one.startswith("/docs/")):
        page, _, anchor = link.removeprefix("/docs/").partition("#")
        assert anchor in values(page, "id") if anchor else get(link).status_code == 200, link


def test_table_of_contents_lists_every_page(values):
    unlisted = {path.name for path in DOCS.glob("*.md")} - set(values("README.md", "href"))
    assert unlisted == {"README.md"}


def test_files_are_compressed_and_revalidated(get):
    index = ok(get("/docs/search.json"), 200)
    assert index.headers["Content-Encoding"] == "gzip"
    ok(get("/docs/search.json", headers={"If-None-Match": index.headers["ETag"]}), 304)
    image = ok(get("/docs/dashboard.png", headers={"Accept-Encoding": "identity"}), 200)
    assert (image.headers["Content-Type"], image.content) == ("image/png", (DOCS / "dashboard.png").read_bytes())
    for path in ("/docs", "/docs/"):
        assert ok(get(path), 200).url.endswith("/docs/README.md")
    for name in ("settings", "api/tags"):
        assert ok(get(f"/docs/{name}"), 200).url.endswith(f"/docs/{name}.md")
    for name in ("api/missing", "search", "operations.c", "api"):
        ok(get(f"/docs/{name}"), 404)


def test_reference_has_a_section_for_every_route(get):
    lines = {line for link, _, *texts in get("/docs/search.json").json() if link.startswith("api/") and texts
             for line in texts[0].splitlines()}
    routes = {f"{method} {pattern.removeprefix('/api/v3')}" for pattern, methods in ROUTES.items()
              if pattern.startswith("/api/v3/") for method in methods if method != "HEAD"}
    assert routes - lines == set()


def test_documentation_url_names_the_operation(cluster, get):
    tag = "orgs/missing/packages/container/app/tags/v1"
    for response, target in [(cluster.admin("GET", tag), "/docs/api/tags.md#get-a-tag"),
                             (cluster.admin("DELETE", tag), "/docs/api/tags.md#delete-a-tag"),
                             (get("/api/v3/user"), "/help#status-401"),
                             (get("/api/v3/missing"), "/help#status-404")]:
        assert response.json()["documentation_url"].endswith(target)
