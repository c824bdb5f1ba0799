"""What came after a letter was sealed, as the holder of one edition is told it. Pure.

Public page, check page, command line and press statement all speak from one `Sequel`, so they cannot differ.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from portal.core.i18n.dates import on
from portal.core.i18n.messages import LazyMessage, in_languages, msg, msg_plural


def have_withdrawn(n: int) -> LazyMessage:
    """That a letter has fewer members behind it than it says."""
    return msg_plural(
        "%(n)s member has withdrawn its approval since the letter got its number.",
        "%(n)s members have withdrawn their approval since the letter got its number.",
        n,
    )


@dataclass(frozen=True)
class Name:
    """A line of the edition's signatories; ``names`` is None where the company had it taken off. UTC."""

    names: Mapping[str, str] | None
    recorded: bool = False
    withdrew_at: datetime | None = None
    unnamed_at: datetime | None = None


@dataclass(frozen=True)
class Entry:
    """An entry under the letter: ``correction``, ``withdrawal`` or ``unnaming``, of so many ``members``."""

    number: int
    kind: str
    at: datetime
    text: Mapping[str, str]
    members: int

    @property
    def sentence(self) -> LazyMessage:
        """What it says."""
        text = in_languages(self.text)
        said = {
            "correction": msg("Correction: %(text)s", text=text),
            "withdrawal": msg_plural(
                "The association no longer speaks for %(n)s member that withdrew. %(text)s",
                "The association no longer speaks for %(n)s members that withdrew. %(text)s",
                self.members,
                text=text,
            ),
            "unnaming": msg(
                "A member had its name taken off the public page. That changes neither its approval nor the "
                "sealed file."
            ),
        }[self.kind]
        return msg(
            "Register entry %(n)s of %(day)s (UTC). %(said)s",
            n=self.number,
            day=on(self.at.date()),
            said=said,
        )


@dataclass(frozen=True)
class Related:
    """Another letter; ``sequel`` is None where the reader is told no more than that it was issued."""

    reference: str
    stands: bool
    sequel: Sequel | None = None


@dataclass(frozen=True)
class Sequel:
    """How a letter stands that ``signed`` members approved, of whom ``gone`` have withdrawn since.

    ``first`` is the letter that it supplements, ``supplements`` those by which members joined it.
    A supplement ``stands`` only while its letter does.
    """

    signed: int = 0
    gone: int = 0
    names: tuple[Name, ...] = ()
    notices: tuple[Entry, ...] = ()
    supplements: tuple[Related, ...] = ()
    first: Related | None = None
    stands: bool = True

    @property
    def joined(self) -> dict[str, Sequel]:
        """The supplements that count, by reference."""
        return {one.reference: one.sequel for one in self.supplements if one.sequel and one.stands}

    @property
    def total(self) -> int:
        """How many members stand behind it now."""
        return self.signed - self.gone + sum(one.total for one in self.joined.values())

    @property
    def backers(self) -> list[Mapping[str, str]]:
        """Those of them that are named: in the letter's order, then in that of each supplement."""
        own = [one.names for one in self.names if one.names and one.withdrew_at is None]
        return own + [names for one in self.joined.values() for names in one.backers]

    def sentences(self, *, withdrawals: bool = False) -> list[LazyMessage]:
        """All of it in words; with *withdrawals* also that members withdrew, where nothing else says so."""
        said = [*self._of_first(), *self.own(withdrawals=withdrawals), *self._of_supplements()]
        if self.stands and (self.gone or self.joined):
            said.append(
                msg_plural(
                    "%(n)s member stands behind it now.", "%(n)s members stand behind it now.", self.total
                )
            )
        return said

    def as_json(self) -> dict[str, Any]:
        """For programs; times in RFC 3339, UTC."""
        return {
            "members_now": self.total if self.stands else 0,
            "supplement_to": self.first.reference if self.first else None,
            "supplements": [
                {
                    "reference": one.reference,
                    "stands": one.stands,
                    "members": one.sequel and one.sequel.signed,
                }
                for one in self.supplements
            ],
            "entries": [{**vars(one), "at": f"{one.at:%Y-%m-%dT%H:%M:%SZ}"} for one in self.notices],
        }

    def _of_first(self) -> Iterator[LazyMessage]:
        if self.first:
            yield msg(
                "By this supplement members join the letter %(reference)s.", reference=self.first.reference
            )
            if not self.first.stands:
                yield msg("%(reference)s no longer stands.", reference=self.first.reference)

    def own(self, *, withdrawals: bool) -> Iterator[LazyMessage]:
        """What is said of this letter alone, without those it is tied to."""
        if withdrawals and self.gone:
            yield have_withdrawn(self.gone)
        yield from (one.sentence for one in self.notices)

    def _of_supplements(self) -> Iterator[LazyMessage]:
        for one in self.supplements:
            which = {"reference": one.reference}
            if not one.stands:
                yield msg("The supplement %(reference)s no longer stands.", **which)
            elif one.sequel is None:
                yield msg(
                    "The supplement %(reference)s is issued; it is not published, nor counted here.", **which
                )
            else:
                yield msg_plural(
                    "%(n)s more member joined by the supplement %(reference)s.",
                    "%(n)s more members joined by the supplement %(reference)s.",
                    one.sequel.signed,
                    **which,
                )
                for said in one.sequel.own(withdrawals=True):
                    yield msg("Of %(reference)s: %(said)s", said=said, **which)
