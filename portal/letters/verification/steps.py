"""The verification steps that inspect the file: signature, coverage, DocMDP, record and log."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, Final

from portal.audit import merkle
from portal.audit.signed_note import NoteError, TlogProof, Verifier
from portal.core.digest import canonical, digest_bytes
from portal.core.i18n.messages import LazyMessage, msg
from portal.letters.record import images
from portal.letters.record.schedule import read_schedule
from portal.letters.record.schema import FORMAT
from portal.letters.verification.pdf_reader import SealedPdf, Unreadable
from portal.letters.verification.signature import (
    BadSignature,
    Pinned,
    Place,
    check,
    find,
    hole_problem,
    is_signed_with,
)
from portal.letters.verification.verdict import Outcome, Step, StepName
from portal.lib.pdf.images import Image

MAX_BYTES: Final = 64 * 1024 * 1024
"""Maximum file size. No letter is larger, so a larger file is not read."""
RECORD_FACTS: Final = (
    "reference",
    "edition",
    "date",
    "rehearsal",
    "association",
    "addressee",
    "total",
    "named",
    "works",
    "draft",
)
"""The keys that `get_record_facts` takes from a record."""
MAX_FACTS: Final = 1_000_000
"""Maximum size of a record's facts, in characters of JSON. Thirty-six names take a few thousand."""
ISSUED: Final = "letters:letter:issued"
ARCHIVED: Final = "letters:letter:archived"
"""Log entry kinds for letters and for their archival copies (`portal.letters.seal.long_term`)."""

Render = Callable[[Mapping[str, Any], bytes, Iterable[Image]], bytes]
"""A function that renders the unsealed PDF from a projection, its schedule and its images."""


@dataclass
class _Case:
    """The file being verified and the results of the steps so far."""

    data: bytes
    digest: str
    pinned: Pinned | None
    render: Render
    places: list[Place]
    pdf: SealedPdf | None = None
    projection: Mapping[str, Any] | None = None
    projection_bytes: bytes = b""
    schedule: bytes = b""
    copy: bytes = b""
    """The whole file if it is an archival copy. `data` is then the original letter at its start."""
    facts: dict[str, Any] = field(default_factory=dict)


def file_steps(
    data: bytes,
    digest: str,
    certificate_pem: str | None,
    log_vkey: str | None,
    proof_text: str | None,
    render: Render | None,
) -> tuple[list[Step], dict[str, Any], bool]:
    """Run the five file steps. Return them, the facts, and whether the file claims to be a letter."""
    if len(data) > MAX_BYTES:
        step = _failed(StepName.signature, msg("The file is larger than any letter."))
        return [step, *(_no(name, msg("The file was not read.")) for name in list(StepName)[2:])], {}, False
    try:
        pinned = Pinned.parse(certificate_pem) if certificate_pem else None
    except ValueError:
        pinned = None
    letter = _letter_in(data, digest, proof_text)
    renderer = render or _letter_pdf()
    case = _Case(
        letter, digest, pinned, renderer, find(letter), copy=data if len(letter) < len(data) else b""
    )
    _open(case)
    steps = [
        _signature(case),
        _coverage(case),
        _docmdp(case),
        _record(case),
        _log(case, log_vkey, proof_text),
    ]
    signed = pinned is not None and any(is_signed_with(data, place, pinned) for place in case.places)
    return steps, case.facts, signed or case.projection is not None or b"(record." in data


def _letter_in(data: bytes, digest: str, proof_text: str | None) -> bytes:
    """Return the original letter if the proof describes *data* as an archival copy, otherwise *data*.

    The proof is not validated here. The log step does that, and no file is genuine without it.
    """
    try:
        entry = json.loads(TlogProof.parse(proof_text or "").extra or b"")
        if entry["kind"] != ARCHIVED:
            return data
        (edition,) = (
            edition for edition in entry["payload"]["editions"].values() if edition["file"] == digest
        )
        letter = data[: int(edition["size"])]
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError):
        return data
    return letter if digest_bytes(letter) == edition["original"] else data


def _letter_pdf() -> Render:
    from portal.letters.pdf.letter import letter_pdf

    return letter_pdf


def _open(case: _Case) -> None:
    try:
        case.pdf = SealedPdf(case.data)
        files = case.pdf.embedded_files()
    except Unreadable:
        return
    records = [
        content for name, content in files.items() if name.startswith("record.") and name.endswith(".json")
    ]
    schedules = [
        content for name, content in files.items() if name.startswith("schedule.") and name.endswith(".csv")
    ]
    if len(records) != 1 or len(schedules) != 1 or len(files) != 2:
        return
    try:
        projection = json.loads(records[0])
        is_ours = projection["format"] == FORMAT and projection["kind"] == "projection"
        facts = record_facts(projection)
    except (ValueError, KeyError, TypeError, AttributeError, RecursionError):
        return
    if is_ours and len(json.dumps(facts)) <= MAX_FACTS:
        case.projection, case.projection_bytes, case.schedule = projection, records[0], schedules[0]
        case.facts |= facts


def record_facts(projection: Mapping[str, Any]) -> dict[str, Any]:
    """Return the facts that a verdict shows. Raise `KeyError` or `TypeError` for an invalid projection."""
    facts = {
        "reference": projection["reference"],
        "edition": projection["edition"],
        "date": projection["date"],
        "rehearsal": projection["rehearsal"],
        "association": projection["association"]["names"],
        "addressee": projection["addressee"]["names"],
        "total": projection["signatories"]["total"],
        "named": [signatory["names"] for signatory in projection["signatories"]["named"]],
        "works": projection["schedule"]["works"],
    }
    return {**facts, "draft": True} if projection.get("draft") else facts


def _signature(case: _Case) -> Step:
    name = StepName.signature
    if len(case.places) != 1:
        return _failed(name, _count(len(case.places)))
    if case.pinned is None:
        return _no(name, msg("The association’s certificate is not given, or cannot be read."))
    try:
        stamp = check(case.data, case.places[0], case.pinned)
    except BadSignature as error:
        return _failed(name, error.sentence)
    certificate = case.pinned.x509
    claimed = case.pdf.claimed_time() if case.pdf else None
    case.facts |= {
        "signer": certificate.subject.rfc4514_string(),
        "fingerprint": case.pinned.fingerprint,
        "signed_at": claimed,
        "timestamp": stamp,
    }
    if claimed is not None and not (
        certificate.not_valid_before_utc <= datetime.fromisoformat(claimed) <= certificate.not_valid_after_utc
    ):
        return _failed(name, msg("The claimed time of signing is outside of the certificate’s validity."))
    return _passed(name, msg("One signature, made with the association’s key."))


def _count(number: int) -> LazyMessage:
    if number == 0:
        return msg("The file is not signed.")
    return msg("The file has %(n)s signatures; a letter has exactly one.", n=number)


def _coverage(case: _Case) -> Step:
    name = StepName.coverage
    if len(case.places) != 1:
        return _no(name, _count(len(case.places)))
    problem = hole_problem(case.data, case.places[0])
    if problem is not None:
        return _failed(name, problem)
    if case.copy:
        try:
            problem = SealedPdf(case.copy).behind_problem(len(case.data))
        except Unreadable:
            problem = msg("The file’s structure cannot be read.")
        if problem is not None:
            return _failed(name, problem)
        return _passed(
            name,
            msg(
                "Every byte of the letter is covered by the signature. The %(bytes)s bytes behind it are for "
                "checking it in later years; the log’s entry names them.",
                bytes=len(case.copy) - len(case.data),
            ),
        )
    return _passed(name, msg("Every byte of the file is covered by the signature."))


def _docmdp(case: _Case) -> Step:
    name = StepName.docmdp
    if len(case.places) != 1:
        return _no(name, _count(len(case.places)))
    if case.pdf is None:
        return _failed(name, msg("The file’s structure cannot be read."))
    place = case.places[0]
    try:
        problem = case.pdf.seal_problem((0, place.start, place.end, place.rest))
    except Unreadable:
        problem = msg("The file’s structure cannot be read.")
    if problem is not None:
        return _failed(name, problem)
    return _passed(name, msg("The seal forbids any change to the document."))


def _record(case: _Case) -> Step:
    name = StepName.record
    if case.pdf is None:
        return _failed(name, msg("The file’s structure cannot be read."))
    if case.projection is None:
        return _failed(
            name, msg("The file does not embed a record and a schedule, or something besides them.")
        )
    problem = _record_problem(case, case.projection)
    if problem is not None:
        return _failed(name, problem)
    try:
        # A forged record can break the layout in any way, so all errors give the same result.
        drawn = frozenset(str(image["drawn"]) for image in images.named(case.projection))
        rendered = case.render(case.projection, case.schedule, case.pdf.pictures(drawn))
        problem = case.pdf.differs_from(rendered)
    except Unreadable:
        problem = msg("The file’s structure cannot be read.")
    except Exception:  # noqa: BLE001
        problem = msg("No letter can be made from the embedded record.")
    if problem is not None:
        return _failed(name, problem)
    return _passed(name, msg("Made again from the embedded record, the document is the same."))


def _record_problem(case: _Case, projection: Mapping[str, Any]) -> LazyMessage | None:
    """Return an error if the embedded record or schedule is invalid or inconsistent."""
    try:
        if canonical(projection) != case.projection_bytes:
            return msg("The embedded record is not in its canonical form.")
        declared, rows = projection["schedule"], len(read_schedule(case.schedule))
        if (declared["digest"], declared["rows"]) != (digest_bytes(case.schedule), rows):
            return msg("The embedded schedule is not the one the record names.")
        fingerprint, is_stamped = projection["seal"]["fingerprint"], projection["seal"]["timestamped"]
    except (ValueError, KeyError, TypeError):
        return msg("The embedded record cannot be read.")
    if case.pinned is not None and fingerprint != case.pinned.fingerprint:
        return msg("The record names another certificate as its seal’s.")
    # The signature does not cover its timestamp, so anyone can add or remove one.
    if "timestamp" in case.facts and (case.facts["timestamp"] is not None) is not is_stamped:
        return msg("The record and the signature do not agree on whether there is a time stamp.")
    return None


def _log(case: _Case, log_vkey: str | None, proof_text: str | None) -> Step:
    name = StepName.log
    if not log_vkey or not proof_text:
        return _no(name, msg("The log’s key or the letter’s proof is not given."))
    try:
        verifier, proof = Verifier.parse(log_vkey.strip()), TlogProof.parse(proof_text)
        if proof.extra is None:
            return _failed(name, msg("The proof does not carry the entry."))
        checkpoint = proof.verify(merkle.leaf_hash(proof.extra), verifier)
    except NoteError as error:
        return _failed(name, error.sentence)
    case.facts |= {"log_origin": verifier.name, "log_index": proof.index, "log_size": checkpoint.size}
    problem = _entry_problem(case, proof.extra, verifier)
    if problem is not None:
        return _failed(name, problem)
    return _passed(
        name,
        msg(
            "Entry %(index)s of the log %(origin)s is about exactly this file.",
            index=proof.index,
            origin=verifier.name,
        ),
    )


def _entry_problem(case: _Case, data: bytes, verifier: Verifier) -> LazyMessage | None:
    """Return an error unless the log entry, already proved to be in the log, describes this file."""
    try:
        entry = json.loads(data)
        payload = entry["payload"]
        editions = {digests["file"]: (edition, digests) for edition, digests in payload["editions"].items()}
        if entry["kind"] != (ARCHIVED if case.copy else ISSUED):
            return msg("The entry is not about the issue of a letter.")
        if case.digest not in editions:
            return msg("The entry is about another file: this one differs from the one issued.")
        edition, digests = editions[case.digest]
        logged = (
            edition,
            payload["reference"],
            payload["commitment"],
            digests["projection"],
            digests["schedule"],
        )
        if case.projection is not None:
            projection = case.projection
            embedded = (
                projection["edition"],
                projection["reference"],
                projection["commitment"],
                digest_bytes(case.projection_bytes),
                digest_bytes(case.schedule),
            )
            if logged != embedded or projection["rehearsal"] is not payload["rehearsal"]:
                return msg("The entry and the embedded record contradict each other.")
            # A copy may have been logged under another key. The letter inside it is verified separately.
            if projection["log"]["vkey"] != verifier.vkey and not (
                case.copy and projection["log"]["origin"] == verifier.name
            ):
                return msg("The record names another log.")
    except (ValueError, KeyError, TypeError, AttributeError):
        return msg("The entry cannot be read.")
    return None


def _passed(name: StepName, sentence: LazyMessage) -> Step:
    return Step(name, Outcome.passed, sentence)


def _failed(name: StepName, sentence: LazyMessage) -> Step:
    return Step(name, Outcome.failed, sentence)


def _no(name: StepName, sentence: LazyMessage) -> Step:
    return Step(name, Outcome.not_possible, sentence)
