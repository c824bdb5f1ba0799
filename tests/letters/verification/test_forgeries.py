"""Every known way to forge a letter, on letters of different length, language and edition: none is accepted.

Three times: at the portal, which has a register; offline with certificate, key and proof; and without the proof.
What then passes is what nobody could tell, and `docs/verifying.md` lists it with the reason.
"""

import random
import re
from dataclasses import dataclass
from functools import cache

import pytest

from portal.config import ROOT
from portal.core.digest import canonical_json, digest_bytes
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.verification.verdict import StepName, VerificationStatus
from portal.letters.verification.verifier import verify_bytes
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
from tests.letters.forgeries.genuine import get_genuine_letters
from tests.letters.seal_examples import LOG, get_test_sealer
from tests.support.tiers import SOAK

GROUPS = (appended, shadow, signatures, structure, contents)
DOCS = ROOT / "docs" / "verifying.md"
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
    """The association's register: the five letters; *state* is that of the one that is asked for."""
    for letter in get_genuine_letters():
        for edition, one in letter.editions.items():
            if digest_bytes(one.pdf) == digest:
                reference = one.projection["reference"]
                return Registered(reference, edition.value, state or "published", None, one.projection)
    return None


_rendered = {}


def render(projection, schedule, pictures=()):
    """The letter's own layout; the same record is laid out once, for it always gives the same bytes."""
    key = digest_bytes(canonical_json(projection)), digest_bytes(schedule)
    if key not in _rendered:
        _rendered[key] = render_letter_pdf(projection, schedule, pictures)
    return _rendered[key]


def verify(pdf, proof, *, ask=None, pages=render):
    return verify_bytes(
        pdf,
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=proof,
        register=ask,
        render=pages,
    )


def said(verdict):
    return [(step.name.value, step.outcome.value, str(step.sentence)) for step in verdict.steps]


def wrong_with(kind: ForgeryKind, letter: GenuineLetter) -> list[str]:
    """What of the kind's promises does not hold for this letter; empty where there is no such forgery of it."""
    made = kind.make(letter)
    if made is None:
        return []
    shown = made if isinstance(made, ForgedFile) else ForgedFile(made)
    proof = shown.proof or letter.proof
    at_portal = verify(shown.pdf, proof, ask=lambda digest: register(digest, shown.registered))
    offline, alone = verify(shown.pdf, proof), verify(shown.pdf, None)
    first = next((step for step in offline.steps if step.name in offline.failed), None)
    promises = {
        "refused at the portal": not at_portal.genuine
        and (StepName.register in at_portal.failed or at_portal.finding.value == shown.registered),
        "offline, as it is told": offline.genuine is (kind.told is DetectedBy.register),
        "the step that sees it": (first and first.name) is kind.step,
        "the reason": kind.says in (str(first.sentence) if first else ""),
        "never genuine without a proof": not alone.genuine,
        "the file betrays it, if it does": bool(alone.failed) is (kind.told is DetectedBy.file),
    }
    return [f"{letter.name}: {what}: {said(offline)}" for what, holds in promises.items() if not holds]


def test_there_are_at_least_forty_kinds_and_five_letters():
    assert len(GROUPS) == 5
    assert len(KINDS) >= 60
    assert len({letter.pdf for letter in get_genuine_letters()}) == 5


@pytest.mark.hostile
@pytest.mark.parametrize("kind", KINDS.values(), ids=lambda kind: kind.name)
def test_no_forgery_is_accepted(kind):
    tried = get_genuine_letters() if SOAK else get_genuine_letters()[:1]
    if not SOAK and kind.make(tried[0]) is None:
        tried = get_genuine_letters()[2:3]
    assert [wrong for letter in tried for wrong in wrong_with(kind, letter)] == []


@pytest.mark.parametrize("number", range(5))
def test_every_genuine_letter_is_accepted(number):
    letter = get_genuine_letters()[number]
    for one in letter.editions.values():
        for ask in (register, None):
            verdict = verify(one.pdf, letter.proof, ask=ask)
            assert verdict.genuine, said(verdict)
        alone = verify(one.pdf, None)
        assert (alone.finding, alone.failed) == (VerificationStatus.unknown, ())


@pytest.mark.hostile
@pytest.mark.slow
def test_no_changed_byte_is_accepted():
    """The certificate sees every one, without the log and without a look at the pages; so does the log alone."""
    chance = random.Random(20261222)
    for number in range(CHANGES):
        letter = get_genuine_letters()[number % 5 if SOAK else 0]
        place, bit = chance.randrange(len(letter.pdf)), 1 << chance.randrange(8)
        changed = letter.pdf[:place] + bytes([letter.pdf[place] ^ bit]) + letter.pdf[place + 1 :]
        verdict = verify(changed, letter.proof, pages=lambda *_: b"")
        assert not verdict.genuine
        assert StepName.log in verdict.failed
        seen = {StepName.signature, StepName.coverage} & set(verdict.failed)
        assert seen, (letter.name, place, bit, said(verdict))


@cache
def listed():
    """The rows of the list in docs/verifying.md: kind and what it takes to tell it."""
    part = DOCS.read_text(encoding="utf-8").partition("## What only the log or the register can detect")[2]
    return dict(re.findall(r"^\| ([^|]+?) \| (log|register) \|", part.partition("\n## ")[0], re.MULTILINE))


def test_what_passes_offline_is_listed():
    assert listed() == {
        kind.name: kind.told.value for kind in KINDS.values() if kind.told is not DetectedBy.file
    }
