"""Passwords that are cheap to check, for tests that sign in often."""

import base64
import hashlib

from .registry import ok


def set_password(cluster, login, password):
    """Sets it with a new setup token, and returns that. The stored hash then gets the lowest cost that is accepted."""
    token = ok(cluster.admin("POST", f"admin/users/{login}/password-setup"), 201).json()["setup_token"]
    ok(cluster.anonymous().call("PUT", "/api/v3/password", json={"setup_token": token, "password": password}), 204)
    salt = bytes(16)
    key = hashlib.scrypt(password.encode(), salt=salt, n=1024, r=1, p=1, dklen=32)
    secret = "$".join(["scrypt$10$1$1", *(base64.urlsafe_b64encode(one).decode().rstrip("=") for one in (salt, key))])
    cluster.query("UPDATE account_password SET secret = %s FROM account WHERE id = account_id AND login = %s",
                  secret, login)
    return token
