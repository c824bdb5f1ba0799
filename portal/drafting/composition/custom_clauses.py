"""A clause that the association writes itself: as JSON, and what is wrong with it. Pure."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from datetime import date
from typing import Any, Final

from portal.core.errors import FieldError
from portal.core.i18n.messages import msg
from portal.drafting.composition.brief import Tone
from portal.drafting.composition.clauses import JURISDICTIONS, SLOT, Clause, Purpose, strange_places
from portal.drafting.text.document import check_text
from portal.drafting.text.markup import check_marks

ID: Final = re.compile(r"[a-z][a-z0-9]*(-[a-z0-9]+)+")
"""At least one hyphen: a clause is never called like a page (``new``)."""
MAX_ID: Final = 60
MAX_TEXT: Final = 5_000
"""Characters of a clause in one language."""
MAX_NOTE: Final = 1_000
"""Characters of what is said about a clause: its citation, its source, who contests it."""


def as_json(clause: Clause) -> dict[str, Any]:
    """What the association wrote, as JSON; `from_json` gives the same clause back, verified by nobody."""
    return {
        "id": clause.id,
        "purpose": clause.purpose.value,
        "jurisdiction": clause.jurisdiction,
        "tones": sorted(clause.tones),
        "order": clause.order,
        "text": dict(clause.text),
        "citation": clause.citation,
        "source": clause.source,
        "source_url": clause.source_url,
        "contested_by": clause.contested_by,
        "valid_from": clause.valid_from and clause.valid_from.isoformat(),
        "valid_until": clause.valid_until and clause.valid_until.isoformat(),
        "not_with": sorted(clause.not_with),
        "keep": {language: list(words) for language, words in clause.keep.items()},
        "optional": clause.optional,
    }


def from_json(value: Mapping[str, Any]) -> Clause:
    """The clause of `as_json`."""
    return Clause(
        id=value["id"],
        purpose=Purpose(value["purpose"]),
        jurisdiction=value["jurisdiction"],
        tones=frozenset(Tone(one) for one in value["tones"]),
        order=value["order"],
        text=value["text"],
        citation=value["citation"],
        source=value["source"],
        verified_by="",
        verified_on=None,
        contested_by=value["contested_by"],
        source_url=value["source_url"],
        valid_from=value["valid_from"] and date.fromisoformat(value["valid_from"]),
        valid_until=value["valid_until"] and date.fromisoformat(value["valid_until"]),
        not_with=frozenset(value["not_with"]),
        keep={language: tuple(words) for language, words in value["keep"].items()},
        optional=value["optional"],
    )


def problems(clause: Clause, known: Collection[str]) -> tuple[FieldError, ...]:
    """Everything that keeps *clause* out of the library; *known* are the ids of the others.

    ``where`` is the clause's field, for the texts with the language behind it (``text_ja``).
    """
    return (*_identity(clause), *_words(clause), *_grounds(clause, known))


def _identity(clause: Clause) -> Iterator[FieldError]:
    if not ID.fullmatch(clause.id) or len(clause.id) > MAX_ID:
        yield FieldError(
            "id",
            msg("Use small letters and digits in parts joined by hyphens, as in us-voice."),
        )
    beginning = f"{clause.jurisdiction}-frame-"
    if clause.purpose is Purpose.frame and not clause.id.startswith(beginning):
        yield FieldError(
            "id", msg("The name of an answer to an argument begins with “%(words)s”.", words=beginning)
        )
    if clause.jurisdiction not in JURISDICTIONS:
        yield FieldError(
            "jurisdiction", msg("This must be one of: %(names)s.", names=", ".join(JURISDICTIONS))
        )
    if not clause.tones:
        yield FieldError("tones", msg("Choose at least one kind of letter."))


def _words(clause: Clause) -> Iterator[FieldError]:
    if not clause.text:
        yield FieldError("text", msg("Write the clause in at least one language."))
    places = {frozenset(SLOT.findall(words)) for words in clause.text.values()}
    for language, words in clause.text.items():
        where = f"text_{language}"
        wrong = check_text(SLOT.sub("x", words), MAX_TEXT) or check_marks(words)
        if strange := strange_places(words):
            wrong = msg(
                "These are no places that the portal can fill: %(places)s.", places=", ".join(strange)
            )
        elif wrong is None and len(places) > 1:
            wrong = msg("The places in braces must be the same in every language.")
        if wrong is not None:
            yield FieldError(where, wrong)
        for kept in clause.keep.get(language, ()):
            if kept not in words:
                yield FieldError(
                    f"keep_{language}", msg("“%(words)s” does not stand in the text.", words=kept)
                )


def _grounds(clause: Clause, known: Collection[str]) -> Iterator[FieldError]:
    if clause.jurisdiction != "any" and not clause.citation:
        yield FieldError("citation", msg("Name the provision or the judgment that the clause pleads."))
    if clause.jurisdiction != "any" and not clause.source:
        yield FieldError("source", msg("Say where the law was read, so that others can read it there."))
    if clause.source_url and not re.fullmatch(r"https?://[^\s<>\"]+", clause.source_url):
        yield FieldError("source_url", msg("Write a web address that begins with https://."))
    for name in ("citation", "source", "source_url", "contested_by"):
        said = getattr(clause, name)
        if said and (wrong := check_text(said, MAX_NOTE)):
            yield FieldError(name, wrong)
    if clause.valid_from and clause.valid_until and clause.valid_until < clause.valid_from:
        yield FieldError("valid_until", msg("The last day is before the first."))
    for one in sorted(clause.not_with - set(known)):
        yield FieldError("not_with", msg("There is no clause “%(id)s”.", id=one))
