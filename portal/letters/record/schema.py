"""Build a letter's full JSON record (``rensho/letter/1``), which never leaves the association.

`portal.letters.record.editions` derives from it what each edition embeds.
"""

import hmac
import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from functools import cache
from typing import Final, Literal

from portal.core.digest import digest_bytes, digest_of
from portal.core.i18n.categories import get_category_label
from portal.core.letter import layouts
from portal.core.letter.addressee import Addressee
from portal.core.letter.frame import Association, Coalition, ImageRef
from portal.core.letter.later_date import get_printed_date
from portal.core.letter.record import (
    BlockEntry,
    CountersignatureEntry,
    ExhibitEntry,
    FullRecord,
    LogEntry,
    Mandate,
    Order,
    PdfEntry,
    PrintedSignature,
    Quorum,
    Record,
    RecordOptions,
    RevisionEntry,
    ScheduleSummary,
    Seal,
    SectionEntry,
    Signatories,
    SignatoryDetails,
    SignatoryEntry,
)
from portal.core.letter.vote_summary import VoteSummary
from portal.letters.record.dates import format_local_dates
from portal.letters.record.offsets import compute_utc_offsets
from portal.letters.record.redaction import get_localized_name
from portal.letters.record.schedule import ScheduleRow, write_schedule
from portal.letters.record.supporters import replace_entries
from portal.members.names import compute_sort_keys
from portal.signoffs.rounds import coalition

COPY_MARKER: Final = "Unsealed copy with the current signatories"
"""The description in the metadata of a current copy. Anyone can write it, so it proves nothing."""
FORMAT: Final = "rensho/letter/1"
LAYOUT: Final = layouts.CURRENT
"""The newest layout version. Older rounds and records keep their own."""
OLDEST_LAYOUT: Final = 3
"""The oldest supported layout version (docs/decisions.md#freeze-released-layouts)."""

Text = Mapping[str, str]
"""Text by language: ``{"en": …, "ja": …}``."""


class Consent(StrEnum):
    """A company's consent to be named, or to have a work listed. ``withheld`` applies only to works."""

    public = "public"
    addressee = "addressee"
    unnamed = "unnamed"
    withheld = "withheld"


class EditionKind(StrEnum):
    """The audience of an edition."""

    addressee = "addressee"
    public = "public"

    @property
    def key(self) -> Literal["addressee", "public"]:
        """The edition's key in a full record's ``redacted``."""
        return "public" if self is EditionKind.public else "addressee"


VISIBLE_CONSENTS: Final[Mapping[EditionKind, frozenset[Consent]]] = {
    EditionKind.addressee: frozenset({Consent.public, Consent.addressee}),
    EditionKind.public: frozenset({Consent.public}),
}
"""The consents that allow an edition to name a company or list a work."""


@dataclass(frozen=True, kw_only=True)
class Signatory:
    """An approving member or a supporter as printed: its names by language, primary language and consent.

    Signatories are listed in the letter's order. ``signoff`` is the digest of the sign-off's evidence.
    ``recorded`` is the channel of an offline answer recorded by staff (`portal.signoffs.offline.validation`).
    """

    member_id: str
    names: Text
    language: str
    category: str
    consent: Consent
    signoff: str
    recorded: str | None = None
    details: SignatoryDetails = field(default_factory=SignatoryDetails)


@dataclass(frozen=True, kw_only=True)
class ScheduledWork:
    """A work in the schedule. ``owners`` holds the IDs of all members that listed it.

    ``title`` is in the original script, and ``titles`` holds the known titles by language. ``year`` is the
    Gregorian year of first publication. ``consent`` is the most restrictive of the owners' consents.
    ``has_absent_owner`` is True if a further owner did not sign. ``creators`` is empty before layout 6.
    ``in_published_list`` is True if the work is marked as appearing in the list that the letter cites.
    """

    owners: tuple[str, ...]
    title: str
    titles: Text
    kind: str
    year: int | None = None
    identifiers: tuple[str, ...] = ()
    consent: Consent = Consent.public
    has_absent_owner: bool = False
    creators: tuple[str, ...] = ()
    in_published_list: bool = False

    @property
    def all_titles(self) -> tuple[str, ...]:
        """The title in the original script and in each language."""
        return (self.title, *self.titles.values())


@dataclass(frozen=True, kw_only=True)
class ExhibitRecord:
    """An exhibit as listed. ``captured_at`` is RFC 3339 in UTC or empty, and ``sha256`` is the file's digest.

    ``number`` is the number that the text cites; if None, the position in the list is used. ``picture``
    describes the image printed with it (`portal.letters.record.images`).
    """

    title: Text
    captured_at: str
    sha256: str
    url: str | None = None
    note: Text | None = None
    number: int | None = None
    picture: ImageRef | None = None
    prompt: str | None = None
    product_version: str | None = None
    work: str | None = None
    addressee_only: bool = False


@dataclass(frozen=True)
class CountersignatureRecord:
    """An officer's countersignature: printed names and title, time (RFC 3339, UTC) and evidence digest."""

    names: Text
    title: Text
    at: str
    digest: str
    signature: PrintedSignature = field(default_factory=PrintedSignature)


@dataclass(frozen=True, kw_only=True)
class LetterContent:
    """The contents of a `Record` other than signatories and works, with the meanings given there.

    ``has_schedule`` is False if the campaign collects no works lists.
    """

    reference: str
    date: str
    languages: tuple[str, ...]
    prevails: str
    rehearsal: bool
    association: Association
    addressee: Addressee
    delivery: Text
    subject: Text
    revision: RevisionEntry
    sections: Mapping[str, Sequence[SectionEntry]]
    quorum: Quorum
    order: Order
    mandate: Mandate
    log: LogEntry
    seal: Seal
    verify_url: str
    exhibits: tuple[ExhibitRecord, ...] = ()
    countersignatures: tuple[CountersignatureRecord, ...] = field(default=())
    coalition: Coalition | None = None
    draft: str | None = None
    paper: str = "a4"
    annexed: bool = False
    has_schedule: bool = True
    options: RecordOptions = field(default_factory=RecordOptions)
    pdf: PdfEntry | None = None
    subject_style: Text | None = None


def build_full_record(
    letter: LetterContent,
    signatories: Sequence[Signatory],
    works: Sequence[ScheduledWork],
    *,
    salt: str,
    others: Mapping[str, Text] | None = None,
    counted: VoteSummary | None = None,
    supporters: Sequence[Signatory] = (),
) -> FullRecord:
    """Build the full record. *salt* is 64 random hexadecimal digits, unique to each letter.

    *others* maps member IDs to the names of members on the roll that did not sign. A quorum rule may require
    one of them, and no edition may name them. *counted* is the vote summary
    (`portal.letters.issuance.vote_summary`), used by the certificate and omitted from both editions.
    *supporters* are listed apart from the members (`portal.letters.record.supporters`).

    Raise `ValueError` for inconsistent input: a text missing in one of the letter's languages, a duplicate
    member, a work whose owner is not a signatory, or a total that differs from the tally.
    """
    _validate_record_input(letter, signatories, supporters, works, salt)
    escaped = layouts.is_schedule_escaped({"layout": LAYOUT})
    record: FullRecord = {
        "format": FORMAT,
        "kind": "full",
        "edition": None,
        "layout": LAYOUT,
        "rehearsal": letter.rehearsal,
        "reference": letter.reference,
        "date": letter.date,
        "languages": list(letter.languages),
        "prevails": letter.prevails,
        "association": letter.association.copy(),
        "addressee": letter.addressee.copy(),
        "delivery": dict(letter.delivery),
        "subject": dict(letter.subject),
        "revision": letter.revision.copy(),
        "sections": {language: list(parts) for language, parts in letter.sections.items()},
        "quorum": letter.quorum.copy(),
        "order": letter.order.copy(),
        "signatories": _summarize_signatories(signatories, supporters),
        "others": {member: dict(names) for member, names in (others or {}).items()},
        "schedule": summarize_schedule(works, build_schedule_csv(works, signatories, escaped=escaped))
        if letter.has_schedule
        else None,
        "exhibits": [
            serialize_exhibit(number, exhibit) for number, exhibit in enumerate(letter.exhibits, start=1)
        ],
        "countersignatures": [_serialize_countersignature(entry) for entry in letter.countersignatures],
        "mandate": letter.mandate.copy(),
        "log": letter.log.copy(),
        "seal": letter.seal.copy(),
        "verify_url": letter.verify_url,
        "salt": salt,
        **letter.options,
    }
    _add_optional_parts(record, letter, signatories)
    if layouts.sorts_by_language(record):
        record = add_sort_keys(record)
    if layouts.stores_utc_offsets(record):
        record["utc_offsets"] = compute_utc_offsets(record)
    return record if counted is None else {**record, "counted": counted.copy()}


def _add_optional_parts(record: FullRecord, letter: LetterContent, signatories: Sequence[Signatory]) -> None:
    """Add the keys that only some letters have. An annexed translation also changes the languages' order."""
    if letter.pdf:
        record["pdf"] = letter.pdf.copy()
    if letter.subject_style:
        record["subject_style"] = dict(letter.subject_style)
    if letter.coalition is not None:
        industry_labels = coalition.get_industry_labels(
            (signatory.category for signatory in signatories), letter.languages
        )
        record["coalition"] = {**letter.coalition, "words": industry_labels}
    if record.get("later_date", "") <= letter.date:
        record.pop("later_date", None)
    if dates := format_local_dates(get_printed_date(record), letter.languages):
        record["dates"] = dates
    if letter.order["rule"] == "category" and any(signatory.category for signatory in signatories):
        record["categories"] = {
            category: {
                language: get_category_label(category).render(language) for language in letter.languages
            }
            for category in sorted({signatory.category for signatory in signatories})
        }
    if letter.draft is not None:
        record["draft"] = letter.draft
    if letter.paper != "a4":
        record["paper"] = letter.paper
    if letter.annexed and len(letter.languages) > 1:
        record["languages"] = sorted(letter.languages, key=lambda language: language != letter.prevails)
        record["annexed"] = True


def add_sort_keys[R: Record](record: R) -> R:
    """Return the record with each signatory's ``sort_keys``, so that rendering needs no collation rules."""
    rule, languages = record["order"]["rule"], record["languages"]
    return replace_entries(
        record,
        lambda entries: [
            {**entry, "sort_keys": compute_sort_keys(entry, rule, languages)} for entry in entries
        ],
    )


def _serialize_countersignature(signature: CountersignatureRecord) -> CountersignatureEntry:
    return {
        "names": dict(signature.names),
        "title": dict(signature.title),
        "at": signature.at,
        "digest": signature.digest,
        **signature.signature,
    }


def iter_blocks(record: Record) -> Iterator[BlockEntry]:
    """Yield the blocks of the letter's text in every language."""
    return (block for parts in record["sections"].values() for part in parts for block in part["blocks"])


def compute_commitment(full: FullRecord) -> str:
    """Return the commitment in both editions: the digest of ``{"salt": …, "record": the rest}``."""
    return digest_of(
        {"salt": full["salt"], "record": {key: value for key, value in full.items() if key != "salt"}}
    )


def derive_edition_salt(full: FullRecord, edition: EditionKind) -> str | None:
    """Return an edition's own 128-bit salt, which reveals nothing of the other's.

    Return None for a record of a layout before 14 that was numbered before release 2.0.
    """
    if not layouts.salts_editions(full) and not full.get("redacted", {}).get("salted"):
        return None
    return hmac.new(full["salt"].encode(), edition.encode(), "sha256").hexdigest()[:32]


def digest_logged_revision(full: FullRecord) -> str:
    """Return the ``revision`` of a public log entry. It is salted, because the text may be unpublished."""
    digest = full["revision"]["digest"]
    salt = derive_edition_salt(full, EditionKind.public)
    return digest_of({"revision": digest, "salt": salt}) if salt else digest


def _summarize_signatories(members: Sequence[Signatory], supporters: Sequence[Signatory]) -> Signatories:
    summary: Signatories = {"total": len(members), "named": _serialize_signatories(members)}
    if supporters:
        summary |= {"supporters_total": len(supporters), "supporters": _serialize_signatories(supporters)}
    return summary


def _serialize_signatories(signatories: Iterable[Signatory]) -> list[SignatoryEntry]:
    return [_serialize_signatory(position, one) for position, one in enumerate(signatories, start=1)]


def _serialize_signatory(position: int, signatory: Signatory) -> SignatoryEntry:
    entry: SignatoryEntry = {
        "position": position,
        "member": signatory.member_id,
        "names": dict(signatory.names),
        "language": signatory.language,
        "category": signatory.category,
        "consent": signatory.consent.value,
        "signoff": signatory.signoff,
    }
    if signatory.recorded is not None:
        entry["recorded"] = signatory.recorded
    return {**entry, **signatory.details}


def serialize_exhibit(number: int, exhibit: ExhibitRecord) -> ExhibitEntry:
    """Return an exhibit as a record lists it. *number* is its position, for one that has no number."""
    entry: ExhibitEntry = {
        "number": exhibit.number or number,
        "title": dict(exhibit.title),
        "url": exhibit.url,
        "captured_at": exhibit.captured_at,
        "sha256": exhibit.sha256,
        "note": None if exhibit.note is None else dict(exhibit.note),
    }
    if exhibit.picture is not None:
        entry["picture"] = exhibit.picture.copy()
    if exhibit.prompt:
        entry["prompt"] = exhibit.prompt
    if exhibit.product_version:
        entry["product_version"] = exhibit.product_version
    if exhibit.work:
        entry["work"] = exhibit.work
    if exhibit.addressee_only:
        entry["addressee_only"] = True
    return entry


def _validate_record_input(
    letter: LetterContent,
    signatories: Sequence[Signatory],
    supporters: Sequence[Signatory],
    works: Sequence[ScheduledWork],
    salt: str,
) -> None:
    if not letter.languages or letter.prevails not in letter.languages:
        raise ValueError("the language that prevails is not one of the letter's")
    if works and not letter.has_schedule:
        raise ValueError("a letter without a schedule cannot list works")
    texts = (letter.delivery or letter.subject, letter.subject, letter.sections, letter.quorum["sentence"])
    if any(set(letter.languages) - set(text) for text in texts):
        raise ValueError("a text is missing in one of the letter's languages")
    members = {signatory.member_id for signatory in signatories}
    everyone = [*signatories, *supporters]
    if supporters and not layouts.prints_supporters({"layout": LAYOUT, **letter.options}):
        raise ValueError("layouts before 6 cannot print supporters")
    if len({signatory.member_id for signatory in everyone}) != len(everyone):
        raise ValueError("a member is among the signatories twice: one company, one voice")
    if any(signatory.consent is Consent.withheld or not signatory.names for signatory in everyone):
        raise ValueError("a signatory needs a name, and consents to public, addressee or unnamed")
    if any(not work.owners or set(work.owners) - members for work in works):
        raise ValueError("a work is listed by nobody, or by somebody who is no signatory")
    if len(signatories) != letter.quorum["tally"]["approved"]:
        raise ValueError("there are not as many signatories as approvals")
    if not re.fullmatch(r"[0-9a-f]{64}", salt):
        raise ValueError("the salt is not 64 hexadecimal digits")


def build_schedule_csv(
    works: Iterable[ScheduledWork], signatories: Iterable[Signatory], *, escaped: bool = False
) -> bytes:
    """Return the works as a CSV schedule (`portal.letters.record.schedule`), numbered from 1 in order."""
    names = {signatory.member_id: signatory.names for signatory in signatories}

    @cache
    def list_names(owners: tuple[str, ...], language: str) -> tuple[str, ...]:
        return tuple(get_localized_name(names[owner], language) for owner in owners)

    rows = (
        ScheduleRow(
            number=number,
            owners_en=list_names(tuple(work.owners), "en"),
            owners_ja=list_names(tuple(work.owners), "ja"),
            title=work.title,
            title_ja=work.titles.get("ja", ""),
            title_en=work.titles.get("en", ""),
            kind=work.kind,
            year=work.year,
            identifiers=work.identifiers,
            creators=work.creators,
            in_published_list=work.in_published_list,
        )
        for number, work in enumerate(works, start=1)
    )
    return write_schedule(rows, escaped=escaped)


def summarize_schedule(works: Sequence[ScheduledWork], schedule: bytes) -> ScheduleSummary:
    """Return the record's ``schedule`` for *works* and their CSV."""
    return {
        "digest": digest_bytes(schedule),
        "works": len(works),
        "rows": len(works),
        "by_kind": dict(sorted(Counter(work.kind for work in works if work.kind).items())),
    }
