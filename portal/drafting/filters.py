"""The library as a table: its columns and filters, and the words for what clauses are."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any, Final

from portal.core import normalization
from portal.core.i18n.messages import Sentence, say
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.clauses import JURISDICTIONS, Clause, Purpose, State
from portal.drafting.composition.library import Entry
from portal.web.components.tables import Choice, Column, Slice, Spec, Wanted, arranged

PURPOSE_WORDS: Final[Mapping[Purpose, Sentence]] = {
    Purpose.subject: say("Subject of the letter"),
    Purpose.standing: say("Who writes"),
    Purpose.trigger: say("What was released"),
    Purpose.capture: say("About the exhibits"),
    Purpose.belief: say("What is only believed"),
    Purpose.finding: say("What follows from the facts"),
    Purpose.law: say("The legal position"),
    Purpose.frame: say("Answer to an argument"),
    Purpose.demands: say("Before the demands"),
    Purpose.demand: say("Demand"),
    Purpose.talks: say("Readiness to talk"),
    Purpose.rights: say("Reservation of rights"),
}
JURISDICTION_WORDS: Final[Mapping[str, Sentence]] = {
    "any": say("any country"),
    "jp": say("Japan"),
    "eu": say("European Union"),
    "uk": say("United Kingdom"),
    "us": say("United States"),
}
STATE_WORDS: Final[Mapping[State, tuple[Sentence, str]]] = {
    State.verified: (say("verified"), "good"),
    State.released: (say("released by counsel"), "info"),
    State.unverified: (say("not verified"), "wait"),
}
TONE_WORDS: Final[Mapping[Tone, Sentence]] = {
    Tone.request: say("Letter of request"),
    Tone.notice: say("Formal notice"),
    Tone.warning: say("Letter of warning"),
}
SPEC: Final = Spec(
    columns=(
        Column("clause", say("Clause")),
        Column("text", say("Text"), sorts=False),
        Column("purpose", say("Purpose")),
        Column("law", say("Law of")),
        Column("state", say("State")),
        Column("checked", say("Checked"), falls=True),
    ),
    sort="purpose",
    choices=(
        Choice("under", say("Law of"), tuple(JURISDICTION_WORDS.items())),
        Choice("purpose", say("Purpose"), tuple((one.value, word) for one, word in PURPOSE_WORDS.items())),
        Choice("state", say("State"), tuple((one.value, word) for one, (word, _) in STATE_WORDS.items())),
    ),
    text=say("Search texts and provisions"),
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


def shown(wanted: Wanted, entries: Sequence[Entry]) -> Slice[Entry]:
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
