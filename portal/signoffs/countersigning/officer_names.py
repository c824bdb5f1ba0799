"""An officer's name and job title in each language of a letter."""

import re
import unicodedata
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.drafting.imports.service import list_senders
from portal.drafting.imports.source_details import NamedSender
from portal.drafting.service import LetterView
from portal.members.dto import SeatView
from portal.members.seats.service import list_active_seats, list_all_staff_seats
from portal.signoffs.answers.entry import parse_job_title, parse_latin_name, wants_latin_name
from portal.signoffs.models import Countersignature

_KEYS: Final = {
    ("name", False): "latin_name",
    ("title", False): "english_title",
    ("name", True): "japanese_name",
    ("title", True): "japanese_title",
}
"""The key of each translation, by what it translates and whether it is into Japanese."""


@dataclass(frozen=True, kw_only=True)
class Translation:
    """A name or job title that is in the wrong script for one of the letter's texts."""

    original: str
    text: str
    """What replaces the original. An empty answer means that the original is printed."""
    is_answered: bool
    """If False, ``text`` is only a suggestion."""
    offers: Sequence[str] = ()
    """What the letter's file has in that script, without the lines that seem to be another officer's."""


@dataclass(frozen=True)
class PrintedOfficer:
    """The printed name and title by language, and by key the translations that the letter needs."""

    names: Mapping[str, str]
    title: Mapping[str, str]
    translations: Mapping[str, Translation]


@dataclass(frozen=True)
class Officer:
    """An officer as the account and seat describe them. ``prepared`` is `Seat.translations`."""

    person_id: str | None
    name: str
    titles: Mapping[str, str]
    prepared: Mapping[str, Mapping[str, str]] = field(default_factory=dict)

    @classmethod
    def from_seat(cls, seat: SeatView) -> Officer:
        """Return the holder of *seat*, whose authority stands in for a missing title."""
        return cls(seat.person_id, seat.person_name, seat.title or {"": seat.authority}, seat.translations)


@dataclass(frozen=True)
class _OtherOfficer:
    """A present or former officer. ``has_left`` is True only if they left after the letter was started."""

    names: Sequence[str]
    answers: Mapping[tuple[str, str], str]
    has_left: bool


def load_officer(session: Session, actor: Actor) -> Officer:
    """Return the actor as an officer."""
    seats = (s for s in list_active_seats(session, None, Role.officer) if s.person_id == actor.person_id)
    without_seat = Officer(actor.person_id, actor.person_name, {"": actor.authority})
    return next(map(Officer.from_seat, seats), without_seat)


def map_expected_officers(session: Session, letter: LetterView) -> dict[str, PrintedOfficer]:
    """Return, by seat id, the officers whom the letter's file names, or else the only officer."""
    seats, senders = list_active_seats(session, None, Role.officer), list_senders(session, letter)
    officers = {seat.id: translate_officer(session, Officer.from_seat(seat), letter) for seat in seats}
    named = {
        seat.id: officers[seat.id]
        for seat in seats
        if any(_is_same_name(s.name, [seat.person_name, *officers[seat.id].names.values()]) for s in senders)
    }
    return officers if len(officers) == 1 else named


def translate_officer(
    session: Session, officer: Officer, letter: LetterView, entered: Mapping[str, str] | None = None
) -> PrintedOfficer:
    """Return how *letter* prints the officer, given the *entered* translations. Raises `ValidationError`.

    One that was not entered is the officer's last for the same name or title, or else what staff prepared.
    Without *entered*, this is a preview, which also has suggestions: from the letter's file, or else
    another officer's translation of the same title.
    If the file offers a translation, a first answer can be empty only with ``keeps_originals``.
    """
    answers, senders = _load_answers(session, officer), list_senders(session, letter)
    fallback_title = next(iter(officer.titles.values()))
    printed = {
        "name": dict.fromkeys(letter.languages, officer.name),
        "title": {language: officer.titles.get(language) or fallback_title for language in letter.languages},
    }
    if not any(_needs_translation(text, code) for texts in printed.values() for code, text in texts.items()):
        return PrintedOfficer(printed["name"], printed["title"], {})
    names, others = _list_names(officer, answers), _load_other_officers(session, officer, letter)
    lines = _omit_others_lines(senders, names, others)
    own_lines = {script: line for script, line in _match_senders(senders, names).items() if line in lines}
    shared = {entry: text for other in others for entry, text in other.answers.items() if text}
    translations = {}
    for part, texts in printed.items():
        for language, original in texts.items():
            if not _needs_translation(original, language):
                continue
            is_japanese = language == "ja"
            key, own = _KEYS[part, is_japanese], own_lines.get(is_japanese)
            answer = answers.get((key, original))
            offers = [getattr(sender, part) for sender in lines if sender.is_japanese == is_japanese]
            if entered and key in entered:
                if offers and answer is None and not (entered[key].strip() or entered.get("keeps_originals")):
                    message = msg("Translate “%(text)s”, or confirm that you cannot.", text=original)
                    raise ValidationError([FieldError(key, message)])
                answer = parse_translation(key, entered[key])
            usual = shared.get((key, original), "") if part == "title" else ""
            suggestion = (getattr(own, part) if own else usual) if entered is None else ""
            translations[key] = Translation(
                original=original,
                text=suggestion if answer is None else answer,
                is_answered=answer is not None,
                offers=offers,
            )
            texts[language] = translations[key].text or original
    return PrintedOfficer(printed["name"], printed["title"], translations)


def parse_translation(key: str, text: str) -> str:
    """Return a translation on one line, with any full-width spaces. Raises `ValidationError`."""
    if key == "latin_name":
        return parse_latin_name(text)
    line = parse_job_title(text, key)
    return line.replace(" ", "\u3000") if "\u3000" in text.strip() else line


def _needs_translation(text: str, language: str) -> bool:
    """Return False for the language's script, and for text with both: "星川 誠 (Makoto Hoshikawa)"."""
    has_other_script = wants_latin_name(text, ["en"])
    if language == "ja":
        return bool(text) and not has_other_script
    return has_other_script and not re.search("[(（][A-Za-z]", text)


def _load_answers(session: Session, officer: Officer) -> dict[tuple[str, str], str]:
    """Return the latest answers by key and original. The officer's own replace those of staff."""
    query = sa.select(Countersignature.act).where(Countersignature.person_id == officer.person_id)
    own = [each.get("translations", {}) for each in session.scalars(query.order_by(Countersignature.id))]
    return {
        (key, entry["original"]): entry["text"]
        for translations in (officer.prepared, *own)
        for key, entry in translations.items()
    }


def _list_names(officer: Officer, answers: Mapping[tuple[str, str], str]) -> list[str]:
    """Return the officer's name, followed by its stored translations."""
    return [officer.name, *filter(None, (answers.get((key, officer.name)) for key in _KEYS.values()))]


def _load_other_officers(session: Session, officer: Officer, letter: LetterView) -> list[_OtherOfficer]:
    others = []
    for seat in list_all_staff_seats(session):
        other = Officer.from_seat(seat)
        answers = _load_answers(session, other)
        if other.person_id != officer.person_id and (Role.officer in seat.granted or answers):
            has_left = seat.ended_at is not None and seat.ended_at >= letter.created_at
            others.append(_OtherOfficer(_list_names(other, answers), answers, has_left))
    return others


def _omit_others_lines(
    senders: Sequence[NamedSender], names: Sequence[str], others: Sequence[_OtherOfficer]
) -> list[NamedSender]:
    """Return the lines that may belong to the officer with *names*, who may be unable to read them.

    None does if the file names only other people in the officer's own script. An unknown name is taken to be
    that of an officer who has none in its script, if they have left or the file names them.
    """
    lines = [sender for sender in senders if _is_same_name(sender.name, names)]
    if not lines and any(s.is_japanese != _needs_translation(names[0], "ja") for s in senders):
        return []
    taken = [*names, *(name for other in others for name in other.names)]
    for language in ("ja", "en"):
        in_script = (sender for sender in senders if sender.is_japanese == (language == "ja"))
        unknown = [sender for sender in in_script if not _is_same_name(sender.name, taken)]
        untranslated = [o for o in others if all(_needs_translation(name, language) for name in o.names)]
        named = [o for o in untranslated if any(_is_same_name(s.name, o.names) for s in senders)]
        if len(unknown) > len(named) and not any(other.has_left for other in untranslated):
            lines += unknown
    return lines


def _match_senders(senders: Sequence[NamedSender], names: Sequence[str]) -> dict[bool, NamedSender]:
    """Return the lines of the person with one of *names*, by whether they are in Japanese.

    A line under another name is that person's only if each language names nobody else.
    """
    own = [sender for sender in senders if _is_same_name(sender.name, names)]
    has_one_signer = len(senders) == len({sender.is_japanese for sender in senders})
    return {sender.is_japanese: sender for sender in (senders if own and has_one_signer else own)}


def _is_same_name(written: str, names: Sequence[str]) -> bool:
    """Compare names without regard to case, accents, honorifics or the order of Latin words."""
    forms = (form for name in names for form in re.split("[(（）)]", name) if form.strip())
    return _fold_name(written) in map(_fold_name, forms)


def _fold_name(name: str) -> list[str]:
    plain = re.sub(r"[\u0300-\u036f]", "", unicodedata.normalize("NFKD", name)).casefold()
    words = re.findall(r"\w+", re.sub(r"^(?:mrs?|ms|dr|prof)\b", "", plain))
    return sorted(words) if plain.isascii() else ["".join(words)]
