"""A real file system on a block device that fails or hangs on command.

The device is a loop device over a FUSE file system, whose root is its only file. <linux/fuse.h> defines the protocol.
"""

import ctypes
import errno
import multiprocessing
import os
import pathlib
import struct
import tempfile
import time

from .run import run

FAULTS = (None, "read errors", "write errors", "hang")
SIZE, REQUEST_MAX = 4 << 30, 1 << 20
GETATTR, SETATTR, OPEN, READ, WRITE, STATFS, RELEASE, FSYNC, FLUSH, INIT = 3, 4, 14, 15, 16, 17, 18, 20, 25, 26
WITHOUT_REPLY = (2, 36, 42)  # FORGET, INTERRUPT, BATCH_FORGET
ATTRIBUTES = struct.pack("QII6Q10I", 3600, 0, 0, 1, SIZE, SIZE // 512, *[0] * 6, 0o100600, 1, 0, 0, 0, 4096, 0)
REPLIES = {
    INIT: struct.pack("4IHHIIHH32x", 7, 31, 0, 1 << 5 | 1 << 22, 16, 12, REQUEST_MAX, 1, 256, 0),  # large writes
    GETATTR: ATTRIBUTES, SETATTR: ATTRIBUTES, RELEASE: b"", FSYNC: b"", FLUSH: b"",
    OPEN: struct.pack("QII", 1, 1, 0),  # FOPEN_DIRECT_IO
    STATFS: struct.pack("40x4I24x", 4096, 255, 4096, 0),
}


def execute(image, operation, request, fault):
    """Returns the reply's body, or an error number."""
    if operation not in (READ, WRITE):
        return REPLIES.get(operation, errno.ENOSYS)
    while FAULTS[fault.value] == "hang":
        time.sleep(0.02)
    if FAULTS[fault.value] == ("read errors" if operation == READ else "write errors"):
        return errno.EIO
    offset, count = struct.unpack_from("QI", request, 48)
    if operation == READ:
        return os.pread(image, count, offset)
    return struct.pack("I4x", os.pwrite(image, request[80:80 + count], offset))


def serve(image, fuse, fault):
    """Ends with ENODEV when the file system is unmounted."""
    while True:
        try:
            request = os.read(fuse, REQUEST_MAX + 8192)
        except OSError:
            return
        _, operation, unique = struct.unpack_from("IIQ", request)
        if operation not in WITHOUT_REPLY:
            result = execute(image, operation, request, fault)
            error, body = (-result, b"") if isinstance(result, int) else (0, result)
            os.write(fuse, struct.pack("IiQ", 16 + len(body), error, unique) + body)


class FlakyDisk:
    """Is mounted at `path` within the `with` block. It needs root.

    It has ext4 without a journal, because a failed write to the journal would require an operator to mount it again.
    """

    def __init__(self):
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="packhouse-flaky-", dir="/var/tmp"))
        self.directory.chmod(0o755)
        self.path, self.device = self.directory / "mount", self.directory / "device"
        self.fault = multiprocessing.RawValue("i", 0)

    def __enter__(self):
        self.path.mkdir()
        self.device.touch()
        with tempfile.TemporaryFile(dir=self.directory) as image, open("/dev/fuse", "r+b", buffering=0) as fuse:
            image.truncate(SIZE)
            options = f"fd={fuse.fileno()},rootmode=100000,user_id=0,group_id=0,allow_other"
            assert ctypes.CDLL(None).mount(b"disk", bytes(self.device), b"fuse", 0, options.encode()) == 0
            multiprocessing.get_context("fork").Process(
                target=serve, args=(image.fileno(), fuse.fileno(), self.fault), daemon=True).start()
        run("mkfs.ext4", "-qF", "-O", "^has_journal", "-E", "nodiscard", self.device)
        run("mount", "-o", "loop,errors=continue,noinit_itable", self.device, self.path)
        return self

    def __exit__(self, *_):
        self.set(None)
        run("umount", self.path)
        run("umount", "--lazy", self.device)
        self.device.unlink()
        self.path.rmdir()
        self.directory.rmdir()

    def set(self, fault):
        self.fault.value = FAULTS.index(fault)

    def drop_cache(self):
        """Makes the next reads of the segments reach the device."""
        for path in self.path.glob("**/*.seg"):
            try:
                with open(path, "rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            except FileNotFoundError:
                pass  # compaction has removed it
