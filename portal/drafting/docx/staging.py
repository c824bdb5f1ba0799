"""Word files that wait to be looked at and confirmed: each member's in a folder of its own, for a day."""

from __future__ import annotations

from datetime import timedelta
from typing import Final

from portal.core.actor import Actor
from portal.lib.storage.store import FileStore

KEPT: Final = timedelta(days=1)


class Waiting:
    """A part of the *passing* files; nothing else refers to them."""

    def __init__(self, passing: FileStore) -> None:
        self._files = passing.below("word")

    def of(self, act: Actor) -> FileStore:
        """Those that the acting member gave: who knows the digest of another's still cannot open it."""
        return self._files.below(act.member_id or "association")

    def is_past(self, act: Actor) -> bool:
        """Whether `sweep` would remove something: a look."""
        return self._files.has_older(act.at - KEPT)

    def sweep(self, act: Actor) -> None:
        """Remove the files that nobody confirmed or threw away in time."""
        self._files.forget_older(act.at - KEPT)
