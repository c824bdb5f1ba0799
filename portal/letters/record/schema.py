"""The record of a letter (``rensho/letter/1``): what it rests on, and what each edition shows of it.

The *full* record never leaves the association. An edition embeds its *projection*: the same letter
with only those signatories and works that edition may show, renumbered, with the same total. Both
editions carry one salted commitment to the full record, so that it can be proved later that they
are of one letter, while nobody can guess from the commitment who was left out.

Pure: JSON in, JSON out.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

from portal.core.digest import digest_bytes, digest_of
from portal.core.i18n.categories import category_words
from portal.letters.record.redaction import mentioned, name_in, without_hidden
from portal.letters.record.schedule import ScheduleRow, write_schedule
from portal.signoffs.rounds import coalition

FORMAT: Final = "rensho/letter/1"
LAYOUT: Final = 4
"""How new records are laid out; older ones are laid out as they were.

4: members with one name each have no column for a second; Chinese and Korean forms in the schedule too.
"""
OLDEST: Final = 3
"""The first layout that letters are kept in (docs/decisions/0022)."""

Text = Mapping[str, str]
"""By language: ``{"en": …, "ja": …}``."""


class Consent(StrEnum):
    """How a company may be named, and (with ``withheld``) whether a work may be listed (DESIGN §2)."""

    public = "public"
    addressee = "addressee"
    unnamed = "unnamed"
    withheld = "withheld"


class Edition(StrEnum):
    """Whom an edition is for."""

    addressee = "addressee"
    public = "public"


SHOWN: Final[Mapping[Edition, frozenset[Consent]]] = {
    Edition.addressee: frozenset({Consent.public, Consent.addressee}),
    Edition.public: frozenset({Consent.public}),
}
"""Which consents let a company be named, and a work be listed, in an edition."""

_KEPT_BACK: Final = frozenset({"salt", "others", "counted"})
"""The parts of a full record that no projection has."""


@dataclass(frozen=True)
class Signatory:
    """One approving member, as printed: names by language, the language that comes first, the consent.

    ``signoff`` is the digest of its sign-off's evidence. Their order is the order of the letter.
    ``recorded``: by which way the company said it, where staff recorded that (`portal.signoffs.offline.validation`).
    """

    member_id: str
    names: Text
    language: str
    category: str
    consent: Consent
    signoff: str
    recorded: str | None = None


@dataclass(frozen=True)
class ScheduledWork:
    """One work of the schedule. ``owners`` are the member ids of all who listed it.

    ``title`` is the one in the original script; ``titles`` those by language, where known. ``year`` is
    the year of first publication (Gregorian). ``consent`` is the narrowest of its owners'.
    """

    owners: tuple[str, ...]
    title: str
    titles: Text
    kind: str
    year: int | None = None
    identifiers: tuple[str, ...] = ()
    consent: Consent = Consent.public


@dataclass(frozen=True)
class Exhibit:
    """One exhibit as listed: ``captured_at`` RFC 3339 in UTC, ``sha256`` the digest of the file.

    ``number`` is the one by which the text names it; None: its place in the list. ``picture`` says which
    picture is printed with it (`portal.letters.record.images`).
    """

    title: Text
    captured_at: str
    sha256: str
    url: str | None = None
    note: Text | None = None
    number: int | None = None
    picture: Mapping[str, Any] | None = None


@dataclass(frozen=True)
class Countersignature:
    """One officer's countersignature: names and title as printed, time (RFC 3339, UTC), evidence digest."""

    names: Text
    title: Text
    at: str
    digest: str


@dataclass(frozen=True)
class Letter:
    """Everything else a record holds; the mappings are in the record's own form (see `full_record`).

    ``association``: names, address (lines by language), contact, and where it has them ``logo`` and ``stamp``
    (pictures). ``paper``: ``a4`` or ``letter``. ``annexed``: the text that prevails is the letter, those in
    the other languages are translations in an annex. ``addressee``: names, office, person,
    address. ``revision``: number, digest. ``sections``: by language, each a list of id, heading, blocks.
    ``quorum``: rule, sentence, verdict, tally. ``order``: rule, sentence. ``mandate``: text, digest.
    ``log``: origin, vkey. ``seal``: subject, fingerprint, self_made; an edition has there what it was
    sealed with, and ``timestamped``. ``date`` is the letter's date, ISO 8601, in the association's time
    zone. ``coalition`` is what the round froze of it
    (`portal.signoffs.rounds.coalition.bind`), None where the letter says nothing computed of those it speaks for.
    ``draft`` is when a draft was made (RFC 3339, UTC), None for a letter; a draft has no reference.
    """

    reference: str
    date: str
    languages: tuple[str, ...]
    prevails: str
    rehearsal: bool
    association: Mapping[str, Any]
    addressee: Mapping[str, Any]
    delivery: Text
    subject: Text
    revision: Mapping[str, Any]
    sections: Mapping[str, Sequence[Mapping[str, Any]]]
    quorum: Mapping[str, Any]
    order: Mapping[str, Any]
    mandate: Mapping[str, Any]
    log: Mapping[str, str]
    seal: Mapping[str, Any]
    verify_url: str
    exhibits: tuple[Exhibit, ...] = ()
    countersignatures: tuple[Countersignature, ...] = field(default=())
    coalition: Mapping[str, Any] | None = None
    draft: str | None = None
    paper: str = "a4"
    annexed: bool = False


# --- the full record ------------------------------------------------------------------------------


def full_record(
    letter: Letter,
    signatories: Sequence[Signatory],
    works: Sequence[ScheduledWork],
    *,
    salt: str,
    others: Mapping[str, Text] | None = None,
    counted: Mapping[str, Any] | None = None,
) -> dict[str, Any]:
    """The full record. *salt* is 64 hexadecimal digits from a random source, new for each letter.

    *others* are the names, by member id, of those on the roll who are not signatories: a quorum rule
    may have one of them as a must-have, and no edition may name them. *counted* is what the round counted
    (`portal.letters.issuance.vote_summary`), for the certificate; no edition has it either.

    Raises `ValueError` where the parts contradict each other: a text missing in one of the letter's
    languages, a member twice, a work of somebody who is no signatory, a total that is not the tally's.
    """
    _check(letter, signatories, works, salt)
    named = [
        {
            "position": position,
            "member": one.member_id,
            "names": dict(one.names),
            "language": one.language,
            "category": one.category,
            "consent": one.consent.value,
            "signoff": one.signoff,
            **({} if one.recorded is None else {"recorded": one.recorded}),
        }
        for position, one in enumerate(signatories, start=1)
    ]
    record = {
        "format": FORMAT,
        "kind": "full",
        "edition": None,
        "layout": LAYOUT,
        "rehearsal": letter.rehearsal,
        "reference": letter.reference,
        "date": letter.date,
        "languages": list(letter.languages),
        "prevails": letter.prevails,
        "association": dict(letter.association),
        "addressee": dict(letter.addressee),
        "delivery": dict(letter.delivery),
        "subject": dict(letter.subject),
        "revision": dict(letter.revision),
        "sections": {language: list(parts) for language, parts in letter.sections.items()},
        "quorum": dict(letter.quorum),
        "order": dict(letter.order),
        "signatories": {"total": len(named), "named": named},
        "others": {member: dict(names) for member, names in (others or {}).items()},
        "schedule": _totals(works, schedule_csv(works, signatories)),
        "exhibits": [_exhibit(number, one) for number, one in enumerate(letter.exhibits, start=1)],
        "countersignatures": [
            {"names": dict(one.names), "title": dict(one.title), "at": one.at, "digest": one.digest}
            for one in letter.countersignatures
        ],
        "mandate": dict(letter.mandate),
        "log": dict(letter.log),
        "seal": dict(letter.seal),
        "verify_url": letter.verify_url,
        "salt": salt,
    }
    if letter.coalition is not None:
        words = coalition.fields((one.category for one in signatories), letter.languages)
        record["coalition"] = {**letter.coalition, "words": words}
    if letter.order["rule"] == "category":
        record["categories"] = {
            category: {language: category_words(category).render(language) for language in letter.languages}
            for category in sorted({one.category for one in signatories})
        }
    if letter.draft is not None:
        record["draft"] = letter.draft
    if letter.paper != "a4":
        record["paper"] = letter.paper
    if letter.annexed and len(letter.languages) > 1:
        record["languages"] = sorted(letter.languages, key=lambda one: one != letter.prevails)
        record["annexed"] = True
    return record if counted is None else {**record, "counted": dict(counted)}


def commitment(full: Mapping[str, Any]) -> str:
    """What both editions carry: the digest of ``{"salt": …, "record": the full record without its salt}``."""
    return digest_of(
        {"salt": full["salt"], "record": {key: value for key, value in full.items() if key != "salt"}}
    )


def _exhibit(number: int, one: Exhibit) -> dict[str, Any]:
    return {
        "number": one.number or number,
        "title": dict(one.title),
        "url": one.url,
        "captured_at": one.captured_at,
        "sha256": one.sha256,
        "note": None if one.note is None else dict(one.note),
        **({} if one.picture is None else {"picture": dict(one.picture)}),
    }


def _check(
    letter: Letter, signatories: Sequence[Signatory], works: Sequence[ScheduledWork], salt: str
) -> None:
    if not letter.languages or letter.prevails not in letter.languages:
        raise ValueError("the language that prevails is not one of the letter's")
    texts = (letter.delivery, letter.subject, letter.sections, letter.quorum["sentence"])
    if any(set(letter.languages) - set(text) for text in texts):
        raise ValueError("a text is missing in one of the letter's languages")
    members = {one.member_id for one in signatories}
    if len(members) != len(signatories):
        raise ValueError("a member is among the signatories twice: one company, one voice")
    if any(one.consent is Consent.withheld or not one.names for one in signatories):
        raise ValueError("a signatory needs a name, and consents to public, addressee or unnamed")
    if any(not one.owners or set(one.owners) - members for one in works):
        raise ValueError("a work is listed by nobody, or by somebody who is no signatory")
    if len(signatories) != letter.quorum["tally"]["approved"]:
        raise ValueError("there are not as many signatories as approvals")
    if not re.fullmatch(r"[0-9a-f]{64}", salt):
        raise ValueError("the salt is not 64 hexadecimal digits")


# --- editions -------------------------------------------------------------------------------------


def works_in(
    edition: Edition, signatories: Sequence[Signatory], works: Iterable[ScheduledWork]
) -> list[ScheduledWork]:
    """The works an edition lists: consented to, and every owner named in it.

    A work of a named and an unnamed member is left out altogether: under the named one's name alone
    it would still be a work of the other's, and would say that he is among the signatories.
    """
    named = {one.member_id for one in signatories if one.consent in SHOWN[edition]}
    return [one for one in works if one.consent in SHOWN[edition] and named.issuperset(one.owners)]


def project(
    full: Mapping[str, Any], edition: Edition, works: Sequence[ScheduledWork]
) -> tuple[dict[str, Any], bytes]:
    """The projection of the full record for *edition*, and its schedule as CSV.

    *works* are those the full record was made with; `ValueError` if they are not.
    """
    signatories = _signatories(full)
    if digest_bytes(schedule_csv(works, signatories)) != full["schedule"]["digest"]:
        raise ValueError("these are not the works of the record")
    shown, hidden = _shown_and_hidden(full, edition)
    listed = works_in(edition, signatories, works)
    schedule = schedule_csv(listed, signatories)
    named = [
        {**{key: value for key, value in one.items() if key != "member"}, "position": position}
        for position, one in enumerate(shown, start=1)
    ]
    for one in named:  # that staff recorded it is everybody's to know; by which way, the association's
        if "recorded" in one:
            one["recorded"] = True
    projection = {key: value for key, value in full.items() if key not in _KEPT_BACK}
    projection |= {
        "kind": "projection",
        "edition": edition.value,
        "quorum": without_hidden(full["quorum"], shown, hidden),
        "signatories": {"total": full["signatories"]["total"], "named": named},
        "schedule": _totals(listed, schedule),
        "commitment": commitment(full),
    }
    if "categories" in full:
        shown_ones = {one["category"] for one in named}
        projection["categories"] = {
            category: words for category, words in full["categories"].items() if category in shown_ones
        }
    if "coalition" in full:
        projection["coalition"] = coalition.computed(
            full["coalition"],
            full["signatories"]["total"],
            [coalition.Backer(one["member"], one["names"], one["category"]) for one in shown],
            [coalition.Work(one.owners, one.title, one.titles) for one in listed],
            full["coalition"]["words"],
        )
    return projection, schedule


def hidden_mentions(full: Mapping[str, Any], edition: Edition) -> tuple[tuple[str, str], ...]:
    """``(part, name)`` where a typed text has the name of a member that *edition* must not show.

    Names in the letter are computed; but nothing keeps an author from typing one into a paragraph. A
    letter with such a mention must not be issued. Parts are ``sections``, ``subject``, ``exhibits``,
    ``mandate``, ``delivery``.
    """
    shown, hidden = _shown_and_hidden(full, edition)
    parts = ("sections", "subject", "exhibits", "mandate", "delivery")
    return tuple((part, name) for part in parts for name in mentioned(full[part], shown, hidden))


def schedule_csv(works: Iterable[ScheduledWork], signatories: Iterable[Signatory]) -> bytes:
    """The schedule of these works, numbered from 1 in the order given (see `portal.letters.record.schedule`)."""
    names = {one.member_id: one.names for one in signatories}
    return write_schedule(
        ScheduleRow(
            number=number,
            owners_en=tuple(name_in(names[owner], "en") for owner in work.owners),
            owners_ja=tuple(name_in(names[owner], "ja") for owner in work.owners),
            title=work.title,
            title_ja=work.titles.get("ja", ""),
            title_en=work.titles.get("en", ""),
            kind=work.kind,
            year=work.year,
            identifiers=work.identifiers,
        )
        for number, work in enumerate(works, start=1)
    )


def _shown_and_hidden(
    full: Mapping[str, Any], edition: Edition
) -> tuple[list[Mapping[str, Any]], list[Mapping[str, Any]]]:
    named = full["signatories"]["named"]
    shown = [one for one in named if Consent(one["consent"]) in SHOWN[edition]]
    hidden = [one for one in named if Consent(one["consent"]) not in SHOWN[edition]]
    hidden += [{"member": member, "names": names} for member, names in full["others"].items()]
    return shown, hidden


def _signatories(full: Mapping[str, Any]) -> list[Signatory]:
    return [
        Signatory(
            member_id=one["member"],
            names=one["names"],
            language=one["language"],
            category=one["category"],
            consent=Consent(one["consent"]),
            signoff=one["signoff"],
        )
        for one in full["signatories"]["named"]
    ]


def _totals(works: Sequence[ScheduledWork], schedule: bytes) -> dict[str, Any]:
    return {
        "digest": digest_bytes(schedule),
        "works": len(works),
        "rows": len(works),
        "by_kind": dict(sorted(Counter(work.kind for work in works).items())),
    }
