"""No known forgery is accepted, on letters of different lengths, languages and editions.

Each is verified three ways: at the portal, which has the register; offline with certificate, key and proof;
and without the proof. `docs/verifying.md` lists the forgeries that the file alone cannot reveal, and why.
"""

import random
import re
import zlib
from dataclasses import dataclass
from functools import cache

import pytest

from portal.config.settings import ROOT
from portal.core.digest import canonical_json, digest_bytes
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.verification.verdict import StepName, VerificationStatus
from tests.letters.forgeries import (
    KINDS,
    DetectedBy,
    ForgedFile,
    ForgeryKind,
    GenuineLetter,
    appended,
    contents,
    shadow,
    signatures,
    structure,
)
from tests.letters.forgeries.genuine import get_genuine_letters, render_unsealed
from tests.support.letters.seal_examples import LOG, get_test_sealer
from tests.support.tiers import SOAK
from tests.support.verification import verify_bytes

GROUPS = (appended, shadow, signatures, structure, contents)
DOCS = ROOT / "docs" / "verifying.md"
DOCUMENTED_AS = {
    "a letter that was never issued": "Sealed but never issued",
    "the wrong edition": "Names from the other edition",
    "sealed a second time": "Sealed a second time",
    "another time stamp": "Time stamp replaced",
    "the proof of another letter": "Sent with another letter's proof",
    "a log of ones own": "Proof from a forger's log",
    "made with both keys": "Forged with both keys",
    "a letter that was withdrawn": "Withdrawn letter",
    "a letter that was replaced": "Superseded letter",
}
CHANGES = 5_000 if SOAK else 100
"""Random changes of one byte, over all letters."""


@dataclass(frozen=True)
class Registered:
    reference: str
    edition: str
    state: str
    end_reason: str | None
    projection: dict


def register(digest, state=None):
    """Look up a digest among the five genuine letters, and report a match with the given *state*."""
    for letter in get_genuine_letters():
        for edition, issued in letter.editions.items():
            if digest_bytes(issued.pdf) == digest:
                reference = issued.projection["reference"]
                return Registered(reference, edition.value, state or "published", None, issued.projection)
    return None


_rendered = {}


def render(projection, schedule, pictures=()):
    """Render with the real layout. Results are cached, since a record always gives the same bytes."""
    key = (
        digest_bytes(canonical_json(projection)),
        digest_bytes(schedule),
        *(image.digest for image in pictures),
    )
    if key not in _rendered:
        _rendered[key] = render_letter_pdf(projection, schedule, pictures)
    return _rendered[key]


def verify(pdf, proof, *, lookup=None, pages=render):
    return verify_bytes(
        pdf,
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=proof,
        register=lookup,
        render=pages,
    )


def describe_steps(verdict):
    return [(step.name.value, step.outcome.value, str(step.message)) for step in verdict.steps]


def list_failed_expectations(kind: ForgeryKind, letter: GenuineLetter) -> list[str]:
    """Return the kind's expectations that fail for this letter, or none if the forgery does not apply."""
    result = kind.make(letter)
    if result is None:
        return []
    forged = result if isinstance(result, ForgedFile) else ForgedFile(result)
    proof = forged.proof or letter.proof
    at_portal = verify(forged.pdf, proof, lookup=lambda digest: register(digest, forged.registered))
    offline, without_proof = verify(forged.pdf, proof), verify(forged.pdf, None)
    first = next((step for step in offline.steps if step.name in offline.failed), None)
    expectations = {
        "rejected at the portal": not at_portal.genuine
        and (StepName.register in at_portal.failed or at_portal.finding.value == forged.registered),
        "expected offline verdict": offline.genuine is (kind.detected_by is DetectedBy.register),
        "expected first failing step": (first and first.name) is kind.step,
        "the reason": kind.message in (str(first.message) if first else ""),
        "never genuine without a proof": not without_proof.genuine,
        "detected from the file alone exactly if expected": bool(without_proof.failed)
        is (kind.detected_by is DetectedBy.file),
    }
    return [
        f"{letter.name}: {name}: {describe_steps(offline)}"
        for name, holds in expectations.items()
        if not holds
    ]


@pytest.mark.integration
def test_forgery_corpus_has_at_least_sixty_kinds_and_five_letters():
    assert len(GROUPS) == 5
    assert len(KINDS) >= 60
    assert len({letter.pdf for letter in get_genuine_letters()}) == 5


@pytest.mark.integration
@pytest.mark.hostile
@pytest.mark.parametrize("kind", KINDS.values(), ids=lambda kind: kind.name)
def test_no_forgery_is_accepted(kind):
    letters = get_genuine_letters() if SOAK else get_genuine_letters()[:1]
    if not SOAK and kind.make(letters[0]) is None:
        letters = get_genuine_letters()[2:3]
    assert any(kind.make(letter) is not None for letter in letters)
    assert [failure for letter in letters for failure in list_failed_expectations(kind, letter)] == []


@pytest.mark.parametrize("number", range(5))
@pytest.mark.integration
def test_every_genuine_letter_is_accepted(number):
    letter = get_genuine_letters()[number]
    for issued in letter.editions.values():
        for lookup in (register, None):
            verdict = verify(issued.pdf, letter.proof, lookup=lookup)
            assert verdict.genuine, describe_steps(verdict)
        without_proof = verify(issued.pdf, None)
        assert (without_proof.finding, without_proof.failed) == (VerificationStatus.unknown, ())


@pytest.mark.integration
def test_letter_with_an_image_is_accepted_on_a_machine_whose_zlib_compresses_differently(monkeypatch):
    letter, compress = get_genuine_letters()[2], zlib.compress
    monkeypatch.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
    assert render_unsealed(letter.own.projection, letter.own.schedule) != letter.own.unsealed
    verdict = verify(letter.pdf, letter.proof, pages=render_letter_pdf)
    assert verdict.genuine, describe_steps(verdict)


@pytest.mark.integration
@pytest.mark.hostile
@pytest.mark.slow
def test_random_byte_change_is_detected_by_both_the_seal_and_the_log():
    """The seal detects each change without the log or a page comparison, and the log detects it independently."""
    rng = random.Random(20261222)
    for number in range(CHANGES):
        letter = get_genuine_letters()[number % 5 if SOAK else 0]
        offset, bit = rng.randrange(len(letter.pdf)), 1 << rng.randrange(8)
        changed = letter.pdf[:offset] + bytes([letter.pdf[offset] ^ bit]) + letter.pdf[offset + 1 :]
        verdict = verify(changed, letter.proof, pages=lambda *_: b"")
        assert not verdict.genuine
        assert StepName.log in verdict.failed
        seal_failures = {StepName.signature, StepName.coverage} & set(verdict.failed)
        assert seal_failures, (letter.name, offset, bit, describe_steps(verdict))


@cache
def read_documented_forgeries():
    """Return the table in docs/verifying.md as a mapping from each case to what detects it."""
    part = DOCS.read_text(encoding="utf-8").partition("## What only the log or the register can detect")[2]
    return dict(re.findall(r"^\| ([^|]+?) \| (log|register) \|", part.partition("\n## ")[0], re.MULTILINE))


def test_docs_list_every_forgery_that_only_the_log_or_register_detects():
    assert read_documented_forgeries() == {
        DOCUMENTED_AS[kind.name]: kind.detected_by.value
        for kind in KINDS.values()
        if kind.detected_by is not DetectedBy.file
    }
