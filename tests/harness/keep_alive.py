"""Lets all REST requests to a cluster reuse connections, whichever session of `requests` sends them."""

import contextlib

import pytest
import requests


@contextlib.contextmanager
def reusing_connections(cluster):
    """Only for gateways that neither restart nor close idle connections. Sessions keep their own cookies."""
    prefixes = tuple(f"http://127.0.0.1:{cluster.port + number}/api/v3/" for number in range(cluster.gateways))
    own_adapter = requests.Session.get_adapter

    def get_adapter(session, url):
        return pool if url.startswith(prefixes) else own_adapter(session, url)

    with contextlib.closing(requests.adapters.HTTPAdapter()) as pool, pytest.MonkeyPatch.context() as patch:
        patch.setattr(requests.Session, "get_adapter", get_adapter)
        yield
