"""Columns, filters, sorting and labels for the clause library table."""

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
        Choice(
            "purpose",
            msg("Purpose"),
            tuple((purpose.value, label) for purpose, label in PURPOSE_WORDS.items()),
        ),
        Choice(
            "state", msg("State"), tuple((state.value, label) for state, (label, _) in STATE_WORDS.items())
        ),
    ),
    text=msg("Search texts and provisions"),
    size=100,
)
_PURPOSES: Final = tuple(Purpose)
_STATES: Final = tuple(State)


def newest(entry: Entry) -> Clause:
    """Return the wording to display: the version awaiting counsel's release, if there is one."""
    return entry.waiting or entry.clause


def beginning(text: str) -> str:
    """Return the first sentence of a clause, ignoring full stops in abbreviations and brackets."""
    return re.split(r"(?<=。)(?!）)|(?<=[a-z]{2}\.|[a-z]\}\.) (?=[A-Z])", text, maxsplit=1)[0]


def shown(wanted: TableQuery, entries: Sequence[Entry]) -> Slice[Entry]:
    """Filter, sort and paginate *entries*. Ties are listed in the order of the letter."""
    terms = normalization.asked(wanted.text)
    matches = [
        entry
        for entry in sorted(entries, key=lambda item: _place(newest(item)))
        if wanted.of("under") in {"", newest(entry).jurisdiction}
        and wanted.of("purpose") in {"", newest(entry).purpose.value}
        and wanted.of("state") in {"", newest(entry).state.value}
        and (not terms or normalization.contains(normalization.kept(_searched(newest(entry))), terms))
    ]
    keys: dict[str, Callable[[Entry], Any]] = {
        "clause": lambda item: item.clause.id,
        "purpose": lambda item: _PURPOSES.index(newest(item).purpose),
        "law": lambda item: JURISDICTIONS.index(newest(item).jurisdiction),
        "state": lambda item: _STATES.index(newest(item).state),
        "checked": lambda item: newest(item).verified_on or newest(item).released_on,
    }
    return arranged(SPEC, wanted, matches, keys)


def _place(clause: Clause) -> tuple[int, int, int, str]:
    """Return a key that sorts clauses in the order of the letter, grouping each purpose by jurisdiction."""
    return (
        _PURPOSES.index(clause.purpose),
        JURISDICTIONS.index(clause.jurisdiction),
        clause.order,
        clause.id,
    )


def _searched(clause: Clause) -> tuple[str, ...]:
    notes = (note for table in clause.notes.values() for note in table.values())
    return (clause.id, clause.citation, clause.source, *notes, *clause.text.values())
