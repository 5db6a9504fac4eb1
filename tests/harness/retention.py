"""Makes images old, and runs retention rules without waiting for their schedule."""

from .run import wait_for


def make_older(cluster, org, days):
    """All that the organization has, as if it had been pushed so many days before."""
    packages = "SELECT p.id FROM package p JOIN account a ON a.id = p.namespace_id WHERE a.login = %s"
    for table, column in (("manifest", "created_at"), ("tag", "updated_at")):
        cluster.query(f"UPDATE {table} SET {column} = {column} - make_interval(days => %s)"
                      f" WHERE package_id IN ({packages}) RETURNING 1", days, org)


def run_rules(cluster, done):
    """The keeper does it each hour; here its next round begins at once, until it has done it."""
    def is_done():
        if done():
            return True
        cluster.query("UPDATE retention_place SET began_at = '-infinity' WHERE account_id IS NULL RETURNING 1")
        return False

    wait_for("the retention rules are not applied", is_done)


RULE = {"name": "old builds", "tags": ["v*"], "keep": {"newest": 0}}


def push_old_builds(cluster, pusher, namespace, packages):
    """Each package gets `latest`, and the images v1 and v2, which RULE deletes."""
    for name in packages:
        for tag in ("v1", "v2", "latest"):
            pusher.registry().push_image(f"{namespace}/{name}", tag, [f"{namespace}/{name}:{tag}".encode()])
    make_older(cluster, namespace, 3)
