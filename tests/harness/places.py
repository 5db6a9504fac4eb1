"""Reads the members of each partition from the binary cluster map, and writes new epochs for tests."""

import functools
import struct

from .whole import number

PARTITIONS = 16384
SPARES = 2
NONE = 0xffff


@functools.cache
def crc32c_table():
    table = []
    for byte in range(256):
        for _ in range(8):
            byte = byte >> 1 ^ (0x82f63b78 if byte & 1 else 0)
        table.append(byte)
    return table


def crc32c(data):
    table, crc = crc32c_table(), 0xffffffff
    for byte in data:
        crc = crc >> 8 ^ table[(crc ^ byte) & 0xff]
    return crc ^ 0xffffffff


def rows(cluster):
    """The newest map: for each partition the members, and behind them the spares."""
    return decode(bytes(number(cluster, "SELECT parts FROM cluster_map ORDER BY epoch DESC LIMIT 1")))


def decode(parts):
    width = parts[4] + SPARES
    cells = struct.unpack(f"<{PARTITIONS * width}H", parts[8:-4])
    return [list(cells[at:at + width]) for at in range(0, len(cells), width)]


def write(cluster, table):
    """One epoch more, with this table; its number. Who wrote it makes partitions due."""
    width = len(table[0])
    parts = b"PHM1" + bytes([width - SPARES, SPARES, 0, 0])
    parts += struct.pack(f"<{PARTITIONS * width}H", *(cell for row in table for cell in row))
    parts += struct.pack("<I", crc32c(parts))
    return number(cluster, "INSERT INTO cluster_map (epoch, replicas, parts, reason)"
                  " SELECT max(epoch) + 1, %s, %s, 'test' FROM cluster_map RETURNING epoch", width - SPARES, parts)
