"""Five genuine letters to forge, of varied length, language and edition, sealed and logged as usual."""

from functools import cache

from portal.audit import merkle
from portal.audit.signed_note import Signer, TlogProof, sign_checkpoint
from portal.core.digest import canonical, digest_bytes
from portal.letters.pdf.letter import letter_pdf
from portal.letters.record.schema import Consent, Edition, ScheduledWork, Signatory, full_record, project
from portal.letters.seal.signer import seal_pdf
from tests.letters.forgeries import Letter, Sealed
from tests.letters.forgeries.tools import stamped
from tests.letters.record_examples import SALT, SIGNATORIES, WORKS, letter
from tests.letters.seal_examples import AT, LOG, sealer

CONSENTS = (Consent.public, Consent.addressee, Consent.public, Consent.unnamed)


def companies(count: int) -> tuple[Signatory, ...]:
    """Return fictional signatories that cover every kind of consent."""
    return tuple(
        Signatory(
            f"m{n}", {"ja": f"株式会社例示{n}製作所", "en": f"Example Works {n}, Inc."}, "ja", ("animation", "music", "games")[n % 3],
            CONSENTS[n % 4], f"sha256:{n:064x}",
        )
        for n in range(1, count + 1)
    )  # fmt: skip


def works_of(members: tuple[Signatory, ...], each: int) -> tuple[ScheduledWork, ...]:
    return tuple(
        ScheduledWork((member.member_id,), f"灯台 {number}", {"ja": f"灯台 {number}", "en": f"Lighthouse {number}"}, "tv", 1990 + number % 30)
        for member in members
        for number in range(each)
    )  # fmt: skip


def seal_facts(*, timestamped: bool) -> dict[str, object]:
    """Return the record's ``seal`` section."""
    test_sealer = sealer()
    return {
        "subject": test_sealer.subject,
        "fingerprint": test_sealer.fingerprint,
        "self_made": True,
        "timestamped": timestamped,
    }


def edition_of(record: dict[str, object], works: tuple[ScheduledWork, ...], edition: Edition) -> Sealed:
    """Render and seal one edition as the portal does."""
    projection, schedule = project(record, edition, works)
    unsealed = letter_pdf(projection, schedule)
    pdf = seal_pdf(unsealed, sealer(), reason="Issued", at=AT)
    if projection["seal"]["timestamped"]:
        pdf = stamped(pdf, AT)
    return Sealed(pdf, unsealed, projection, schedule)


def entry_of(editions: dict[Edition, Sealed], **changes: object) -> bytes:
    """Return the log entry for an issue."""
    projection = next(iter(editions.values())).projection
    payload = {
        "reference": projection["reference"], "rehearsal": projection["rehearsal"], "revision": projection["revision"]["digest"], "commitment": projection["commitment"],
        "editions": {
            edition.value: {
                "file": digest_bytes(sealed.pdf), "projection": digest_bytes(canonical(sealed.projection)), "schedule": digest_bytes(sealed.schedule),
            }
            for edition, sealed in editions.items()
        },
    }  # fmt: skip
    return canonical({"v": 1, "kind": "letters:letter:issued", "subject": "i", "payload": payload} | changes)


def proofs_of(entries: list[bytes], signer: Signer = LOG) -> list[str]:
    """Return a proof for each entry, from one log that holds them in this order."""
    nodes: dict[tuple[int, int], bytes] = {}

    def read(level: int, place: int) -> bytes:
        return nodes[level, place]

    for size, entry in enumerate(entries):
        for level, place, value in merkle.appended(size, merkle.leaf_hash(entry), read):
            nodes[level, place] = value
    size = len(entries)
    note = sign_checkpoint(signer, size, merkle.root(size, read))
    return [
        TlogProof(place, tuple(merkle.inclusion(place, size, read)), note, entry).text()
        for place, entry in enumerate(entries)
    ]


SHAPES = (
    ("short, both languages", Edition.addressee, ("en", "ja"), (SIGNATORIES, WORKS), {}),
    ("short, English, rehearsal", Edition.public, ("en",), (SIGNATORIES, WORKS), {"rehearsal": True}),
    ("12 members, Japanese, time-stamped", Edition.public, ("ja",), (12, 3), {"timestamped": True}),
    ("36 members, Japanese first", Edition.addressee, ("ja", "en"), (36, 4), {}),
    ("80 members, 320 works, English", Edition.public, ("en",), (80, 4), {}),
)
"""Each letter's name, edition to forge, languages, members and works, and options."""


@cache
def letters() -> tuple[Letter, ...]:
    """Return the five letters, which share one log."""
    issues: list[dict[Edition, Sealed]] = []
    for number, (_, _, languages, contents, options) in enumerate(SHAPES, start=1):
        members, works = contents
        if isinstance(members, int):
            members = companies(members)
            works = works_of(members, works)
        record = full_record(
            letter(
                len(members),
                reference=f"FCA-2026-{number:04d}",
                languages=languages,
                prevails=languages[0],
                rehearsal=bool(options.get("rehearsal")),
                log={"origin": LOG.name, "vkey": LOG.verifier.vkey},
                seal=seal_facts(timestamped=bool(options.get("timestamped"))),
            ),
            members,
            works,
            salt=SALT,
        )
        issues.append({edition: edition_of(record, works, edition) for edition in Edition})
    proofs = proofs_of([entry_of(issue) for issue in issues])
    return tuple(
        Letter(shape[0], editions, shape[1], proof)
        for shape, editions, proof in zip(SHAPES, issues, proofs, strict=True)
    )
