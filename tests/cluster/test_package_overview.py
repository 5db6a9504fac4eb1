"""The API behind the package page: the default tag, Markdown, README edits, redirects and digest search."""

import base64
import json
import urllib.parse

import pytest
import requests

from harness.registry import digest_of, manifest_of, ok

SHARES_CLUSTER = True


def push(user, name, tags, **labels):
    """Pushes an image with these org.opencontainers.image labels, and returns its digest."""
    registry, name = user.registry(), f"{user.login}/{name}"
    labels = {f"org.opencontainers.image.{key}": value for key, value in labels.items()}
    config = json.dumps({"architecture": "amd64", "os": "linux", "config": {"Labels": labels, "Cmd": tags}}).encode()
    registry.push_blob(name, config)
    manifest = manifest_of(config, [])
    for tag in tags:
        ok(registry.put_manifest(name, tag, manifest), 201)
    return digest_of(manifest)


def api(cluster, user, method, path, **options):
    headers = {"Authorization": f"Bearer {user.token}"} if user else {}
    return cluster.anonymous().call(method, f"/api/v3/{path}", headers=headers, **options)


def search(cluster, user, text):
    return [one["name"] for one in ok(api(cluster, user, "GET", "packages", params={"q": text})).json()]


def test_backport_does_not_take_over_the_package(cluster):
    user = cluster.new_user()

    def shown():
        found = ok(api(cluster, user, "GET", "user/packages/container/app?include=default_tag,source")).json()
        return found["default_tag"]["name"], found["description"], found["licenses"], found["source"]

    push(user, "app", ["main"], description="nightly")
    assert shown()[:2] == ("main", "nightly")
    push(user, "app", ["3.10.0", "3.10", "3"], description="flagship", licenses="MIT", source="https://git.test/a/b")
    push(user, "app", ["3.9.1", "4.0.0-rc.1", "20240101", "99999999999.1"], description="backport")
    assert shown() == ("3.10.0", "flagship", "MIT", "https://git.test/a/b")
    assert search(cluster, user, "flagship") == ["app"] and search(cluster, user, "backport") == []
    push(user, "app", ["latest"], description="stable")
    push(user, "app", ["v5.0"], description="early")
    assert shown()[:2] == ("latest", "stable")
    ok(api(cluster, user, "DELETE", "user/packages/container/app/tags/latest"), 204)
    assert shown()[:2] == ("v5.0", "early")


def test_readme_edit_of_a_stale_text_is_rejected(cluster):
    user, path = cluster.new_user(), "user/packages/container/app/readme"
    push(user, "app", ["v1"])

    def put(text, **more):
        return api(cluster, user, "PUT", path, json={"content": base64.b64encode(text).decode(), **more})

    first = ok(put(b"first", base_sha=""), 200).json()["sha"]
    ok(put(b"other", base_sha=""), 409)
    ok(put(b"second", base_sha=first), 200)
    ok(put(b"third", base_sha=first), 409)
    assert base64.b64decode(ok(api(cluster, user, "GET", path)).json()["content"]) == b"second"
    ok(put(b"unconditional"), 200)


def convert(cluster, text):
    return api(cluster, None, "POST", "markdown/html", json={"text": text})


@pytest.mark.parametrize("text, html", [
    ("", ""),
    ("&#xFFFF;\n\n<div>&#xFFFE;", "<p>\ufffd</p>\n<div>\ufffd\n"),
    ("~~a~~ www.example.org", '<p><del>a</del> <a href="http://www.example.org">www.example.org</a></p>\n'),
    ("<div>&copy; &#60; &nothing; & &#10;</div>", "<div>© &lt; &amp;nothing; & \n</div>\n")])
def test_markdown_is_converted(cluster, text, html):
    assert ok(convert(cluster, text), 200).json() == {"unsanitized_html": html}


@pytest.mark.parametrize("text", [">" * 500_000, "a" * 600_000], ids=["deep", "long"])
def test_markdown_beyond_the_limits_is_rejected(cluster, text):
    assert ok(convert(cluster, text), 422).json()["errors"][0]["field"] == "text"
    ok(convert(cluster, "still works"), 200)


def test_image_reference_redirects_whether_or_not_it_exists(cluster):
    user = cluster.new_user()
    digest = push(user, "team/app", ["v1"])
    quoted = urllib.parse.quote(digest)
    for name in ("team/app", "team/none"):
        page = f"/users/{user.login}/packages/container/package/{urllib.parse.quote(name, safe='')}"
        for suffix, query in {"": "", "/": "", ":v1": "?version=v1", f"@{digest}": f"?version={quoted}",
                              f":v1@{digest}": f"?version={quoted}", ":a%0d%0ab": "?version=a%0D%0Ab"}.items():
            response = requests.get(f"{cluster.url()}/{user.login}/{name}{suffix}", allow_redirects=False, timeout=300)
            assert (response.status_code, response.headers["Location"]) == (303, page + query)


def test_image_reference_ignores_case_except_in_the_tag(cluster):
    response = requests.get(f"{cluster.url()}/ACME/Secret:RC1", allow_redirects=False, timeout=300)
    assert ok(response, 303).headers["Location"] == "/users/acme/packages/container/package/secret?version=RC1"


@pytest.mark.parametrize("path", ["/settings/nothing", "/acme/No Name", "/favicon.ico", "/acme/app:" + "x" * 200])
def test_unknown_url_gets_a_page_in_a_browser(cluster, path):
    page = ok(requests.get(cluster.url() + path, headers={"Accept": "text/html"}, timeout=300), 404)
    assert "not_found.js" in page.text
    assert "no such path" in ok(requests.get(cluster.url() + path, timeout=300), 404).text


def test_digest_search_finds_only_readable_packages(cluster):
    user, stranger = cluster.new_user(), cluster.new_user()
    [digest] = {push(user, name, ["v1"], title=user.login) for name in ("one", "two")}
    push(user, "other", ["v2"])
    for text in (digest, digest[:19], digest[:14].upper()):
        assert search(cluster, user, text) == ["two", "one"]
    first = ok(api(cluster, user, "GET", "packages", params={"q": digest, "per_page": 1}))
    second = ok(api(cluster, user, "GET", first.links["next"]["url"].split("/api/v3/")[1]))
    assert [one["name"] for one in first.json() + second.json()] == ["two", "one"]
    assert search(cluster, stranger, digest) == search(cluster, None, digest) == []
