"""Read a stream from an OLE compound file, the container of legacy Excel workbooks.

olefile would add another parser to save under a hundred lines.
"""

# The subprocess imports this package as `sandbox`, so imports must be relative.
# ruff: noqa: TID252

import struct
from collections.abc import Sequence

from ..safe_zip import WorkbookRejectedError

OLE_SIGNATURE = b"\xd0\xcf\x11\xe0"
_FIRST_SPECIAL_SECTOR = 0xFFFFFFFA
_MINI_SECTOR_SIZE = 64
_MINI_STREAM_LIMIT = 4096
_ENTRY = struct.Struct("<64sHB49xLL4x")


class CompoundFile:
    """A compound file. Damage raises `WorkbookRejectedError`, `struct.error` or `IndexError`."""

    def __init__(self, data: bytes) -> None:
        (shift,) = struct.unpack_from("<H", data, 30)
        if shift not in {9, 12}:
            raise WorkbookRejectedError("damaged")
        self._size = 1 << shift
        self._sectors = memoryview(data)[self._size :]
        directory, self._mini_table, extension = struct.unpack_from("<L8xL4xL", data, 48)
        table_sectors = list(struct.unpack_from("<109L", data, 76))
        sector_count = len(data) // self._size
        while extension < _FIRST_SPECIAL_SECTOR:
            *more, extension = _unpack_numbers(self._get_sector(extension))
            table_sectors += more
            if len(table_sectors) > sector_count + 2_000:  # The chain is a loop.
                raise WorkbookRejectedError("damaged")
        self._table = _unpack_numbers(
            b"".join(self._get_sector(sector) for sector in table_sectors if sector < _FIRST_SPECIAL_SECTOR)
        )
        entries = list(_ENTRY.iter_unpack(self._read_sectors(directory)))
        self._mini_stream = entries[0][3]
        self.entries: dict[str, tuple[int, int]] = {}
        """The first sector and size of each stream or storage, by lowercase name."""
        for name, length, kind, start, size in entries:
            if kind:
                self.entries.setdefault(
                    name[: length - 2].decode("utf-16-le", "replace").lower(), (start, size)
                )

    def read(self, name: str) -> bytes:
        """Return the content of the stream *name*."""
        start, size = self.entries[name]
        if size >= _MINI_STREAM_LIMIT:
            return self._read_sectors(start)[:size]
        table = _unpack_numbers(self._read_sectors(self._mini_table))
        sectors = memoryview(self._read_sectors(self._mini_stream))
        return _read_chain(sectors, _MINI_SECTOR_SIZE, table, start)[:size]

    def _get_sector(self, number: int) -> memoryview:
        return self._sectors[number * self._size : (number + 1) * self._size]

    def _read_sectors(self, start: int) -> bytes:
        return _read_chain(self._sectors, self._size, self._table, start)


def _unpack_numbers(data: bytes | memoryview) -> tuple[int, ...]:
    return struct.unpack_from(f"<{len(data) // 4}L", data)


def _read_chain(sectors: memoryview, size: int, table: Sequence[int], number: int) -> bytes:
    pieces: list[memoryview] = []
    while number < _FIRST_SPECIAL_SECTOR:
        if len(pieces) * size > len(sectors):  # The chain is a loop.
            raise WorkbookRejectedError("damaged")
        pieces.append(sectors[number * size : (number + 1) * size])
        number = table[number]
    return b"".join(pieces)
