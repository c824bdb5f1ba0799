"""An installation that renders differently reports "could not be checked" instead of blaming the document."""

import json
import re
import subprocess
import sys
import tomllib
import zlib
from dataclasses import replace
from functools import cache, partial
from importlib.metadata import packages_distributions
from io import BytesIO

import pytest

from portal.audit.signed_note import Signer
from portal.config.settings import ROOT
from portal.core.letter import layouts
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.schema import LAYOUT, OLDEST_LAYOUT, EditionKind, build_full_record
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification import service
from portal.letters.verification.specimens import SPECIMENS as LETTERS
from portal.letters.verification.verdict import StepName
from portal.lib.pdf.text.font_files import load_font_catalogue
from portal.signoffs.receipts.pdf import LAYOUTS
from portal.signoffs.receipts.pdf_verification import SPECIMENS as RECEIPTS
from tests.letters.forgeries.genuine import make_issue_entry, make_sealed_edition
from tests.support.cli import run_command
from tests.support.client import Browser
from tests.support.letters.record_examples import SALT, SIGNATORIES, make_letter_content
from tests.support.letters.seal_examples import AT, LOG, get_test_sealer, make_log_proofs, make_seal_facts
from tests.support.verification import bypass_sandbox, change_rendering, register_of, verify

LETTER_LAYOUTS = range(OLDEST_LAYOUT, LAYOUT + 1)
IMPORTED_WITHOUT_EFFECT = {
    "babel": "layouts read no locale data (tests/upgrade)",
    "cryptography": "checks the log's signature on a receipt",
    "cffi": "imported by cryptography",
    "tzdata": "verification accepts the offset that the file prints",
    "pillow": "imported by ReportLab; images are embedded without decoding",
    "platformdirs": "locates the data folder",
    "rapidfuzz": "compares revisions for the redline, whose module receipts share",
    "setuptools": "loaded at start-up by a .pth file",
}


@cache
def issue_letter(layout):
    """Return a sealed edition in this layout and its proof."""
    content = make_letter_content(
        len(SIGNATORIES),
        languages=("en",),
        prevails="en",
        log={"origin": LOG.name, "vkey": LOG.verifier.vkey},
        seal=make_seal_facts(timestamped=False),
        options={"layout": layout},
    )
    record = build_full_record(content, SIGNATORIES, (), salt=SALT)
    edition = make_sealed_edition(record, (), EditionKind.public)
    return edition, make_log_proofs([make_issue_entry({EditionKind.public: edition})])[0]


@pytest.mark.parametrize(
    ("specimens", "numbers"), [(LETTERS, LETTER_LAYOUTS), (RECEIPTS, LAYOUTS)], ids=["letters", "receipts"]
)
def test_every_layout_reproduces_its_specimen(specimens, numbers):
    for number in numbers:
        layout = specimens.read()["layouts"][str(number)]
        assert layout["released"], f"Layout {number} is in use, so freeze it: `python -m tools.specimens`."
        assert specimens.compute_digest(number) == layout["digest"], f"Layout {number} changed: undo that."


def test_every_receipt_layout_is_frozen():
    """New receipts use the newest layout, so `tools.specimens` must not rewrite its digest either."""
    stored = RECEIPTS.read()["layouts"]
    assert {int(number) for number, layout in stored.items() if layout["released"]} == set(LAYOUTS)


@pytest.mark.integration
@pytest.mark.parametrize("layout", LETTER_LAYOUTS)
def test_genuine_letter_exits_with_3_if_the_rendering_changes(layout, tmp_path, monkeypatch):
    edition, proof = issue_letter(layout)
    (tmp_path / "letter.pdf").write_bytes(edition.pdf)
    command = ["verify", "--offline", "--json", tmp_path / "letter.pdf"]
    for option, text in {"key": LOG.verifier.vkey, "cert": get_test_sealer().pem(), "proof": proof}.items():
        (tmp_path / option).write_text(text, "utf-8")
        command += [f"--{option}", tmp_path / option]
    bypass_sandbox(monkeypatch)
    assert run_command(tmp_path, *command).returncode == 0
    change_rendering(monkeypatch)
    result = run_command(tmp_path, *command)
    report = json.loads(result.stdout)
    assert (result.returncode, report["finding"], result.stderr) == (3, "not_checked", "")
    assert "does not render documents as the version that issued it did" in report["sentence"]
    passed = [step["name"] for step in report["steps"] if step["outcome"] == "passed"]
    assert passed == ["signature", "coverage", "docmdp", "log"]


@pytest.mark.integration
def test_changed_rendering_leaves_a_letter_unchecked_but_still_detects_forgeries(app, monkeypatch):
    edition, proof = issue_letter(LAYOUT)
    _, other_proof = issue_letter(OLDEST_LAYOUT)
    resealed = seal_pdf(edition.unsealed, get_test_sealer("another"), reason="Issued", at=AT)
    change_rendering(monkeypatch)
    check = partial(verify, render=render_letter_pdf)
    for forged in (edition.pdf + b"\n", resealed):
        assert check(forged, proof).finding == "altered"
    mismatched = check(edition.pdf, other_proof)
    assert mismatched.finding == "altered"
    assert "does not match the certificate or the proof" in mismatched.message.render("en")
    verdict = check(edition.pdf, proof, register=register_of(edition.pdf, edition.projection))
    assert verdict.finding == "not_checked"

    monkeypatch.setattr(service, "check_upload", lambda *_, **__: service.VerificationResult(verdict, None))
    page = Browser(app, "en").open("/verify").submit(file=(BytesIO(edition.pdf), "letter.pdf")).text
    assert "could not be checked" in page
    assert "The signature covers the entire file." in page
    assert "Try again" not in page


def test_letter_in_a_newer_layout_is_not_checked_only_if_the_association_sealed_it(monkeypatch):
    edition, proof = issue_letter(LAYOUT)
    resealed = seal_pdf(edition.unsealed, get_test_sealer("another"), reason="Issued", at=AT)
    monkeypatch.setattr(layouts, "CURRENT", LAYOUT - 1)
    verdict = verify(edition.pdf, proof)
    assert verdict.finding == "not_checked"
    assert "newer version" in verdict.step(StepName.record).message.render("en")
    assert verify(resealed, proof).finding == "altered"


@pytest.mark.parametrize("layout", [2, LAYOUT + 1, "5", True, None, [5]])
def test_layout_without_a_specimen_never_counts_as_changed(layout, monkeypatch):
    change_rendering(monkeypatch)
    assert not LETTERS.is_changed(layout)


def test_specimen_that_cannot_be_rendered_counts_as_changed():
    assert replace(LETTERS, render=lambda *_: 1 / 0).is_changed(LAYOUT)


@pytest.mark.variation
def test_another_zlib_changes_no_specimen(monkeypatch):
    compress = zlib.compress
    monkeypatch.setattr(zlib, "compress", lambda data, *_: compress(data, 1))
    assert (LETTERS.is_changed(OLDEST_LAYOUT), RECEIPTS.is_changed(1)) == (False, False)


def test_proof_from_another_log_is_reported_as_such():
    edition, proof = issue_letter(LAYOUT)
    check = partial(verify, vkey=Signer("new.example", b"\x01" * 32).verifier.vkey, render=render_letter_pdf)
    verdict = check(edition.pdf, proof)
    assert verdict.finding == "unknown"
    assert "its proof is from another log" in verdict.message.render("en")
    assert "not the file that was issued" in check(edition.pdf + b"\n", proof).message.render("en")


def normalize(name):
    return name.lower().replace("_", "-")


@pytest.mark.integration
def test_specimens_use_every_font_and_import_only_pinned_packages():
    command = [sys.executable, "-m", "tests.letters.verification.observe_rendering"]
    loaded = json.loads(subprocess.run(command, cwd=ROOT, capture_output=True, check=True).stdout)
    assert set(loaded["fonts"]) == set(load_font_catalogue())

    owners = packages_distributions()
    imported = {normalize(owner) for module in loaded["modules"] for owner in owners.get(module, ())}
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["dependencies"]
    pinned = {normalize(line) for line in declared if "==" in line}
    assert {"segno", "reportlab", "uharfbuzz"} <= imported
    unpinned = imported - {re.split(r"[\[=]", line)[0] for line in pinned}
    assert unpinned - {"rensho", *IMPORTED_WITHOUT_EFFECT} == set()
    locked = (ROOT / "requirements.txt").read_text("utf-8").split()
    assert {re.sub(r"\[.*\]", "", line) for line in pinned} <= set(locked)


@pytest.mark.variation
def test_result_has_the_evidence_that_the_letter_does_not_print():
    edition, proof = issue_letter(LAYOUT)
    record = edition.projection
    verdict = verify(edition.pdf, proof, render=render_letter_pdf)
    assert verdict.facts["evidence"]["mandate"] == record["mandate"]
    assert "evidence" not in verify(edition.pdf + b"\n", proof, render=render_letter_pdf).facts
