"""Runs an additional storage daemon that deploy/up does not manage."""

import shutil


class Beside:
    """An extra daemon with the settings of storage-3, except for its name, its directory below data/ and these
    flags."""

    def __init__(self, cluster, name, folder, flags=()):
        self.folder = cluster.dir / "data" / folder
        if not self.folder.exists():
            self.folder.mkdir(mode=0o700)
            shutil.copystat(cluster.dir / "data/storage-3", self.folder)
            owner = (cluster.dir / "data/storage-3").stat()
            shutil.chown(self.folder, owner.st_uid, owner.st_gid)
        environment, command = cluster.command("storage-3")
        self.pidfile = cluster.dir / "run" / f"{folder}.beside"
        self.process = cluster.launch(folder, [
            *environment, *command, f"--storage.name={name}", f"--storage.dir={self.folder}", "--storage.port=0",
            "--storage.bulk_port=0", "--storage.read_port=0", "--storage.write_port=0", "--storage.private=127.0.0.1:0",
            f"--pidfile={self.pidfile}", *flags])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait(timeout=60)
        self.pidfile.unlink(missing_ok=True)
