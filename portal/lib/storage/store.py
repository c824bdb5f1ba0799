"""Files kept under their digest: nothing is overwritten, every read is checked, nothing needed is lost.

A file is kept before the row that names it is committed. So files may be there that no row names: of acts
that were refused at the last moment, or killed. `sweep` first sets them aside and removes them a week later;
until then `get` finds them there, and brings them back. So it does no harm that somebody may be about to
commit a row for a file that was found to be there already, just when it is swept away.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator
from datetime import datetime, timedelta
from typing import Final

from portal.core.actor import Actor
from portal.core.digest import digest_bytes
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.lib.storage.backend import Place

SAFE: Final = timedelta(days=2)
"""How old a file is at least that no row names, before it is set aside: no act takes so long."""
ASIDE: Final = timedelta(days=7)
"""How long it can be brought back then."""
_NAME: Final = re.compile(r"[0-9a-f]{2}/[0-9a-f]{62}")
_BEGUN: Final = re.compile(r"[0-9a-f]{2}/[^/]+")
_DIGEST: Final = re.compile(r"sha256:[0-9a-f]{64}")
_SET_ASIDE: Final = "aside"
OWNER: Final = "owner"
"""Under this name stands which installation clears away here."""

Needed = Callable[[], Collection[str]]
"""The digests that rows name at the time of the call."""


class FileStore:
    """The files in *place*: under ``ab/cdef…`` are the bytes whose SHA-256 is ``abcdef…``."""

    def __init__(self, place: Place) -> None:
        self.place = place

    def put(self, data: bytes) -> str:
        """Keep *data*, for good when this returns its digest. Raises `portal.lib.storage.backend.OutOfReach`."""
        digest = digest_bytes(data)
        self.place.write(_name(digest), data)
        return digest

    def get(self, digest: str) -> bytes:
        """The bytes of *digest*; `NotFound` if they are missing or are no longer those bytes.

        Raises `portal.lib.storage.backend.OutOfReach` where that cannot be said now.
        """
        data = self.place.read(_name(digest))
        if data is None:
            data = self._brought_back(digest)
        if data is None:
            raise NotFound(msg("A file is missing from the store. Tell the administrator."))
        if digest_bytes(data) != digest:
            raise NotFound(msg("A file in the store is damaged. Tell the administrator."))
        return data

    def remove(self, digest: str) -> None:
        """Keep *digest* no longer. Only among passing files: what is registered stays for good."""
        self.place.remove(_name(digest))

    def sound(self, digest: str) -> bool:
        """Whether the file is there and still has its digest."""
        try:
            self.get(digest)
        except NotFound:
            return False
        return True

    def below(self, name: str) -> FileStore:
        """A store of its own within this one: who knows a digest here cannot open it there."""
        return FileStore(self.place.below(name))

    def digests(self) -> Iterator[str]:
        """The digests of all files here."""
        return (_digest(one.name) for one in self.place.names() if _NAME.fullmatch(one.name))

    def has_older(self, than: datetime) -> bool:
        """Whether anything here, or `below`, was kept before *than*."""
        return any(one.since < than for one in self.place.names())

    def forget_older(self, than: datetime) -> None:
        """Remove all of that. Only among passing files."""
        for one in [one for one in self.place.names() if one.since < than]:
            self.place.remove(one.name)

    def _brought_back(self, digest: str) -> bytes | None:
        data = self.place.below(_SET_ASIDE).read(_name(digest))
        if data is not None:
            self.place.write(_name(digest), data)
        return data

    # --- what no row names ----------------------------------------------------------------------

    def is_swept_by(self, installation: str) -> bool:
        """Whether *installation* is the one that may `sweep` here: the first one that asked.

        Two that have the same files know only their own rows, and would take away each other's.
        """
        owner = self.place.read(OWNER)
        if owner is None:
            self.place.write(OWNER, installation.encode())
            owner = self.place.read(OWNER)
        return owner == installation.encode()

    def may_have_orphans(self, act: Actor) -> bool:
        """Whether there is a file old enough for `sweep`: a look."""
        return next(self._older(self.place, act.at - SAFE), None) is not None

    def sweep(self, needed: Needed, at: datetime) -> int:
        """Set aside what no row names for two days, and remove what was set aside a week ago; how many.

        *needed* is asked after looking which files are there: what comes later is not touched anyway.
        """
        aside = self.place.below(_SET_ASIDE)
        ended, old = list(self._older(aside, at - ASIDE)), list(self._older(self.place, at - SAFE))
        there = {_name(digest) for digest in needed() if _DIGEST.fullmatch(digest)}
        for name in ended:
            if name in there:
                self._brought_back(_digest(name))
            aside.remove(name)
        orphans = [name for name in old if name not in there]
        for name in orphans:
            data = self.place.read(name) if _NAME.fullmatch(name) else None
            if data is not None:
                aside.remove(name)  # of an earlier time, whose week ends sooner
                aside.write(name, data)
            self.place.remove(name)
        return len(orphans)

    @staticmethod
    def _older(place: Place, than: datetime) -> Iterator[str]:
        """Names of files, also of some that were never written to the end, but not of what is aside."""
        return (one.name for one in place.names() if one.since < than and _BEGUN.fullmatch(one.name))


def _name(digest: str) -> str:
    if not _DIGEST.fullmatch(digest):
        raise NotFound
    return f"{digest[7:9]}/{digest[9:]}"


def _digest(name: str) -> str:
    return "sha256:" + name.replace("/", "")
