"""Five genuine letters to forge, of varied length, language and edition, sealed and logged as usual."""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime
from functools import cache
from typing import Any

from portal.audit.signed_note import Signer
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import Consent, EditionKind, ScheduledWork, Signatory, build_full_record
from portal.letters.seal.signer import seal_pdf
from portal.lib.pdf.images import describe_image, read_image
from tests.letters.forgeries import GenuineLetter, SealedEdition
from tests.letters.forgeries.tools import add_timestamp
from tests.support.letters.record_examples import CHART, SALT, SIGNATORIES, WORKS, make_letter_content
from tests.support.letters.seal_examples import (
    AT,
    LOG,
    get_test_sealer,
    make_log_entry,
    make_log_proofs,
    make_seal_facts,
)

CONSENTS = (Consent.public, Consent.addressee, Consent.public, Consent.unnamed)


def render_unsealed(projection: Mapping[str, Any], schedule: bytes) -> bytes:
    """Render a genuine or forged record, with the image that it may refer to."""
    return render_letter_pdf(projection, schedule, [read_image(CHART)])


def make_signatories(count: int) -> tuple[Signatory, ...]:
    """Return fictional signatories that cover every kind of consent."""
    return tuple(
        Signatory(
            member_id=f"m{n}",
            names={"ja": f"株式会社例示{n}製作所", "en": f"Example Works {n}, Inc."},
            language="ja",
            category=("animation", "music", "games")[n % 3],
            consent=CONSENTS[n % 4],
            signoff=f"sha256:{n:064x}",
        )
        for n in range(1, count + 1)
    )


def make_supporters(count: int) -> tuple[Signatory, ...]:
    """Return fictional supporters that cover every kind of consent."""
    return tuple(
        Signatory(
            member_id=f"s{n}",
            names={"en": f"Example Guild {n}"},
            language="en",
            category="",
            consent=CONSENTS[(n - 1) % 4],
            signoff=f"sha256:{n:064x}",
        )
        for n in range(1, count + 1)
    )


def make_scheduled_works(members: tuple[Signatory, ...], each: int) -> tuple[ScheduledWork, ...]:
    return tuple(
        ScheduledWork(
            owners=(member.member_id,),
            title=f"灯台 {number}",
            titles={"ja": f"灯台 {number}", "en": f"Lighthouse {number}"},
            kind="tv",
            year=1990 + number % 30,
        )
        for member in members
        for number in range(each)
    )


def seal_as_association(unsealed: bytes, projection: Mapping[str, Any], at: datetime = AT) -> bytes:
    """Seal with the association's key, with a timestamp if *projection* promises one."""
    pdf = seal_pdf(unsealed, get_test_sealer(), reason="Issued", at=at)
    return add_timestamp(pdf, at) if projection["seal"]["timestamped"] else pdf


def make_sealed_edition(
    record: dict[str, object], works: tuple[ScheduledWork, ...], edition: EditionKind
) -> SealedEdition:
    """Render and seal one edition as the portal does."""
    projection, schedule = project_record(record, edition, works)
    unsealed = render_unsealed(projection, schedule)
    return SealedEdition(seal_as_association(unsealed, projection), unsealed, projection, schedule)


def make_issue_entry(editions: dict[EditionKind, SealedEdition], **changes: object) -> bytes:
    """Return the log entry for an issue."""
    first, *others = ((sealed.pdf, sealed.projection, sealed.schedule) for sealed in editions.values())
    return make_log_entry(*first, *others, **changes)


def make_forged_proof(letter: GenuineLetter, signer: Signer = LOG, **changes: Any) -> str:
    """Return the proof of a log entry for the letter's edition, with these fields changed."""
    entry = make_issue_entry({letter.edition: replace(letter.own, **changes)})
    return make_log_proofs([b"before", entry], signer)[1]


LETTER_SPECS = (
    ("short, both languages", EditionKind.addressee, ("en", "ja"), (SIGNATORIES, WORKS), {"supporters": 4}),
    ("short, English, rehearsal", EditionKind.public, ("en",), (SIGNATORIES, WORKS), {"rehearsal": True}),
    (
        "12 members, Japanese, time-stamped, with an image",
        EditionKind.public,
        ("ja",),
        (12, 3),
        {"timestamped": True, "image": True},
    ),
    ("36 members, Japanese first", EditionKind.addressee, ("ja", "en"), (36, 4), {}),
    ("80 members, 320 works, English", EditionKind.public, ("en",), (80, 4), {}),
)
"""Each letter's name, edition to forge, languages, members and works, and options."""


@cache
def get_genuine_letters() -> tuple[GenuineLetter, ...]:
    """Return the five letters, which share one log."""
    issues: list[dict[EditionKind, SealedEdition]] = []
    for number, (_, _, languages, contents, options) in enumerate(LETTER_SPECS, start=1):
        members, works = contents
        if isinstance(members, int):
            members = make_signatories(members)
            works = make_scheduled_works(members, works)
        record = build_full_record(
            make_letter_content(
                len(members),
                reference=f"FCA-2026-{number:04d}",
                languages=languages,
                prevails=languages[0],
                rehearsal=bool(options.get("rehearsal")),
                log={"origin": LOG.name, "vkey": LOG.verifier.vkey},
                seal=make_seal_facts(timestamped=bool(options.get("timestamped"))),
            ),
            members,
            works,
            salt=SALT,
            supporters=make_supporters(options.get("supporters", 0)),
        )
        if options.get("image"):
            chart = {"id": "p2", "kind": "image", "text": "図", "image": describe_image(CHART)}
            record["sections"]["ja"][0]["blocks"].append(chart)
        issues.append({edition: make_sealed_edition(record, works, edition) for edition in EditionKind})
    proofs = make_log_proofs([make_issue_entry(issue) for issue in issues])
    return tuple(
        GenuineLetter(spec[0], editions, spec[1], proof)
        for spec, editions, proof in zip(LETTER_SPECS, issues, proofs, strict=True)
    )


SUPPORTERS = make_supporters(4)
"""Guilds 1 and 3 are public, 2 is named to the recipient only, and 4 is unnamed."""


def build_record(members=SIGNATORIES, supporters=SUPPORTERS, **changes):
    content = make_letter_content(len(members), has_schedule=False, exhibits=(), **changes)
    return build_full_record(content, members, (), salt=SALT, supporters=supporters)
