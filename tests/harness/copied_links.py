"""Images with a source label, and the links that copies of release 0.5.0 made from it."""

import contextlib

from .cluster import ROOT


def source_label(url):
    return {"org.opencontainers.image.source": url}


def treat_as_earlier_copies(cluster, *images):
    """Marks the first pushes of these images as copies, and runs the upgrade's script."""
    cluster.query("UPDATE audit SET detail = detail || '{\"copied\": true}' WHERE action = 'manifest.push' "
                  "AND detail -> 'created' = 'true' AND detail ->> 'digest' = ANY (%s)",
                  [image.digest for image in images])
    [script] = (ROOT / "metadb/schema/changes").glob("*_fill_copied_link.sql")
    with contextlib.closing(cluster.database()) as database:
        cursor = database.cursor()
        cursor.execute(script.read_text())
        for [statement] in cursor.fetchall():
            cursor.execute(statement)
