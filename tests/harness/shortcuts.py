"""Removes work from `requests` and urllib3 that has no effect in tests."""

import functools

import requests
import urllib3


def install() -> None:
    # Tests reach only local servers, with explicit credentials.
    requests.sessions.get_environ_proxies = lambda *_, **__: {}
    requests.sessions.get_netrc_auth = lambda *_: None

    # Each request parses its URL several times, and encodes it byte by byte.
    parse_url = functools.lru_cache(256)(urllib3.util.parse_url)
    for module in requests.models, urllib3.connectionpool, urllib3.poolmanager:
        module.parse_url = parse_url
    encode = urllib3.util.url._encode_invalid_chars
    urllib3.util.url._encode_invalid_chars = lambda text, allowed: (
        text if text and allowed.issuperset(text) else encode(text, allowed))

    # Requests and responses without cookies need no cookie jar.
    extract, get_header = requests.cookies.extract_cookies_to_jar, requests.cookies.get_cookie_header

    def extract_cookies(jar, request, response):
        original = getattr(response, "_original_response", None)
        if original and "Set-Cookie" in original.msg:
            extract(jar, request, response)

    requests.sessions.extract_cookies_to_jar = requests.adapters.extract_cookies_to_jar = extract_cookies
    requests.models.get_cookie_header = lambda jar, request: get_header(jar, request) if len(jar) else None
