"""The other tests of this suite prove nothing unless a cut loses what was not synced."""

import pytest

from harness.power import MKFS, LoopDisk, cut_power
from harness.run import run


@pytest.mark.parametrize("commit_journal", [False, True])
@pytest.mark.parametrize("kind", MKFS)
def test_a_cut_loses_only_the_unsynced_file(kind, commit_journal):
    with LoopDisk(kind) as disk:
        synced, unsynced = disk.path / "synced", disk.path / "unsynced"
        synced.write_bytes(b"kept")
        run("sync", synced, disk.path)
        unsynced.write_bytes(b"lost")
        cut_power(disk, commit_journal=commit_journal)
        assert synced.read_bytes() == b"kept"
        assert unsynced.read_bytes() == b"" if commit_journal else not unsynced.exists()
