"""The library as a table: its columns and filters, and the words for what clauses are."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from portal.core import normalization
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.clauses import JURISDICTIONS, Clause, Purpose, State
from portal.drafting.composition.library import Entry
from portal.web.components.tables import Choice, Column, Slice, Spec, TableQuery, arranged

PURPOSE_WORDS: Final[Mapping[Purpose, LazyMessage]] = {
    Purpose.subject: msg("Subject of the letter"),
    Purpose.standing: msg("Who writes"),
    Purpose.trigger: msg("What was released"),
    Purpose.capture: msg("About the exhibits"),
    Purpose.belief: msg("What is only believed"),
    Purpose.finding: msg("What follows from the facts"),
    Purpose.law: msg("The legal position"),
    Purpose.frame: msg("Answer to an argument"),
    Purpose.demands: msg("Before the demands"),
    Purpose.demand: msg("Demand"),
    Purpose.talks: msg("Readiness to talk"),
    Purpose.rights: msg("Reservation of rights"),
}
JURISDICTION_WORDS: Final[Mapping[str, LazyMessage]] = {
    "any": msg("any country"),
    "jp": msg("Japan"),
    "eu": msg("European Union"),
    "uk": msg("United Kingdom"),
    "us": msg("United States"),
}
STATE_WORDS: Final[Mapping[State, tuple[LazyMessage, str]]] = {
    State.verified: (msg("verified"), "good"),
    State.released: (msg("released by counsel"), "info"),
    State.unverified: (msg("not verified"), "wait"),
}
TONE_WORDS: Final[Mapping[Tone, LazyMessage]] = {
    Tone.request: msg("Letter of request"),
    Tone.notice: msg("Formal notice"),
    Tone.warning: msg("Letter of warning"),
}
SPEC: Final = Spec(
    columns=(
        Column("clause", msg("Clause")),
        Column("text", msg("Text"), sorts=False),
        Column("purpose", msg("Purpose")),
        Column("law", msg("Law of")),
        Column("state", msg("State")),
        Column("checked", msg("Checked"), falls=True),
    ),
    sort="purpose",
    choices=(
        Choice("under", msg("Law of"), tuple(JURISDICTION_WORDS.items())),
        Choice("purpose", msg("Purpose"), tuple((one.value, word) for one, word in PURPOSE_WORDS.items())),
        Choice("state", msg("State"), tuple((one.value, word) for one, (word, _) in STATE_WORDS.items())),
    ),
    text=msg("Search texts and provisions"),
    size=100,
)
_PURPOSES: Final = tuple(Purpose)
_STATES: Final = tuple(State)


def newest(entry: Entry) -> Clause:
    """The words that the library shows: those that wait for counsel, where some do."""
    return entry.waiting or entry.clause


def beginning(text: str) -> str:
    """The first sentence of a clause; the stop of an abbreviation, or within brackets, ends none."""
    return re.split(r"(?<=。)(?!）)|(?<=[a-z]{2}\.|[a-z]\}\.) (?=[A-Z])", text, maxsplit=1)[0]


def shown(wanted: TableQuery, entries: Sequence[Entry]) -> Slice[Entry]:
    """The page of *entries* that is asked for; those alike are in the order of the letter."""
    words = normalization.asked(wanted.text)
    found = [
        entry
        for entry in sorted(entries, key=lambda one: _place(newest(one)))
        if wanted.of("under") in {"", newest(entry).jurisdiction}
        and wanted.of("purpose") in {"", newest(entry).purpose.value}
        and wanted.of("state") in {"", newest(entry).state.value}
        and (not words or normalization.contains(normalization.kept(_searched(newest(entry))), words))
    ]
    keys: dict[str, Callable[[Entry], Any]] = {
        "clause": lambda one: one.clause.id,
        "purpose": lambda one: _PURPOSES.index(newest(one).purpose),
        "law": lambda one: JURISDICTIONS.index(newest(one).jurisdiction),
        "state": lambda one: _STATES.index(newest(one).state),
        "checked": lambda one: newest(one).verified_on or newest(one).released_on,
    }
    return arranged(SPEC, wanted, found, keys)


def _place(clause: Clause) -> tuple[int, int, int, str]:
    """Where a clause stands in a letter, those of one law together."""
    return (
        _PURPOSES.index(clause.purpose),
        JURISDICTIONS.index(clause.jurisdiction),
        clause.order,
        clause.id,
    )


def _searched(clause: Clause) -> tuple[str, ...]:
    said = (one for table in clause.notes.values() for one in table.values())
    return (clause.id, clause.citation, clause.source, *said, *clause.text.values())
