"""Issue each PDF in a folder as a letter, and check the results with other programs.

    python -m tools.pdf_report FOLDER [--keep OUT]

Needs Poppler, qpdf and PDFBox. The exit status is 1 if a file that was accepted fails any check.
"""

import argparse
import hashlib
import re
import subprocess
import sys
import tempfile
from collections import Counter
from dataclasses import dataclass, field
from itertools import zip_longest
from pathlib import Path

import pypdfium2
from PIL import Image, ImageChops

from portal import db
from portal.audit import log
from portal.config.settings import ROOT
from portal.core.actor import system_actor
from portal.core.errors import ValidationError
from portal.drafting.imports.reader import import_file
from portal.letters.dto import IssueView
from portal.letters.verification import service as verification
from portal.rehearsal.scenario import SEALING_DELAY
from portal.wiring.callbacks import install_callbacks, skip_preflight
from tests.bench.issuer import Issuer, open_issuer
from tests.support.programs import jars

_SIGNING_WIDTH = 1_200
_POPPLER_SIZE = 500
_TOLERANCE = 32
"""The largest difference in a colour channel, out of 255, that Poppler's comparison ignores."""


@dataclass
class _Outcome:
    """What happened to one file. Notes and faults map a label to its details."""

    sealed: Path
    refusal: str = ""
    notes: dict[str, object] = field(default_factory=dict)
    faults: dict[str, object] = field(default_factory=dict)

    @property
    def status(self) -> str:
        return "refused" if self.refusal else "FAILED" if self.faults else "passed"

    def __str__(self) -> str:
        details = "; ".join(f"{label}: {value}" for label, value in (self.faults | self.notes).items())
        return f"{self.sealed.parent.name}\t{self.status}\t{self.refusal}{details}"


def _run(*command: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, capture_output=True, text=True, errors="replace", check=False)


def _hash_pixels(path: Path, pages: int) -> list[bytes]:
    """Render the first *pages* as for signers, but without the lossy compression."""
    with pypdfium2.PdfDocument(path) as pdf:
        pdf.init_forms()
        bitmaps = (pdf[index].render(_SIGNING_WIDTH / pdf[index].get_width()) for index in range(pages))
        return [hashlib.sha256(bitmap.buffer).digest() for bitmap in bitmaps]


def _render_with_poppler(path: Path) -> list[Image.Image]:
    with tempfile.TemporaryDirectory() as folder:
        _run(
            "pdftoppm", "-cropbox", "-scale-to", str(_POPPLER_SIZE), path, Path(folder, "page")
        ).check_returncode()
        return [Image.open(page).convert("RGB") for page in sorted(Path(folder).iterdir())]


def _looks_different(before: Image.Image | None, after: Image.Image | None) -> bool:
    if before is None or after is None or before.size != after.size:
        return True
    return bool(ImageChops.difference(before, after).point(lambda level: level > _TOLERANCE).getbbox())


def _check_file(issuer: Issuer, upload: Path, outcome: _Outcome) -> None:
    try:
        imported = import_file(upload.read_bytes(), upload.name)
        letter = issuer.create_letter(imported)
    except ValidationError as error:
        outcome.refusal = error.problems[0].message.render("en")
        return
    assert imported.pdf is not None
    reported, pages = imported.pdf.changed_pages, len(imported.pdf.texts)
    if reported:
        outcome.notes["changes shown to staff"] = list(reported)
    cleaned = outcome.sealed.with_name("cleaned.pdf")
    cleaned.write_bytes(imported.pdf.data)
    pairs = enumerate(zip_longest(_render_with_poppler(upload), _render_with_poppler(cleaned)), 1)
    if missed := [number for number, pair in pairs if number not in reported and _looks_different(*pair)]:
        outcome.faults["unreported changes"] = missed
    issuer.approve(letter)
    issue = issuer.issue(letter)
    outcome.sealed.write_bytes(issuer.installation.files.get(issue.editions[0].file_digest))
    if not outcome.sealed.read_bytes().startswith(imported.pdf.data):
        outcome.faults["bytes"] = "the sealed file does not begin with the approved one"
    if _hash_pixels(outcome.sealed, pages) != _hash_pixels(cleaned, pages):
        outcome.faults["pixels"] = "not those that signers saw"
    _verify_offline(issuer, issue, outcome)
    _run_validators(upload, outcome)


def _verify_offline(issuer: Issuer, issue: IssueView, outcome: _Outcome) -> None:
    key = issuer.installation.log_key
    db.run(log.sign_checkpoint, system_actor(issuer.staff.at + SEALING_DELAY), key=key)
    proof = db.fetch(verification.get_log_proof, issue.id)
    result = verification.check_file_offline(
        outcome.sealed, certificate=issuer.installation.sealer.pem(), vkey=key.vkey, proof=proof
    )
    if not result.genuine:
        outcome.faults["verification"] = " ".join(result.lines("en"))


def _run_validators(upload: Path, outcome: _Outcome) -> None:
    pdfsig = _run("pdfsig", "-nocert", outcome.sealed).stdout
    verdicts = re.findall("Signature Validation: (.*)", pdfsig)
    if verdicts != ["Signature is Valid."] or "Total document signed" not in pdfsig:
        outcome.faults["pdfsig"] = " ".join(pdfsig.split())
    if (qpdf := _run("qpdf", "--check", outcome.sealed)).returncode:
        before = _run("qpdf", "--check", upload).returncode
        outcome.faults["qpdf"] = f"status {qpdf.returncode} (upload: {before}), {qpdf.stderr[:200]!r}"


def _run_pdfbox(class_path: str, outcomes: list[_Outcome]) -> None:
    """Check all files in one slow start of Java, which restarts after a file that fails."""
    source = ROOT / "tests/letters/PdfBoxCheck.java"
    while outcomes:
        result = _run("java", "-cp", class_path, source, *(outcome.sealed for outcome in outcomes))
        lines = result.stdout.splitlines()
        if outcomes := [outcome for outcome in outcomes if f"valid 0 {outcome.sealed}" not in lines]:
            outcomes[0].faults["PDFBox"] = repr(result.stderr[:200] or "invalid seal")
            print(outcomes.pop(0))


def main() -> int:
    """Print a line for each file, then the totals."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--keep", type=Path, help="a new folder for the cleaned and sealed files")
    args = parser.parse_args()
    if not (uploads := sorted(args.folder.glob("*.[pP][dD][fF]"))):
        parser.error("the folder has no PDFs")
    if args.keep and args.keep.exists():
        parser.error(f"{args.keep} already exists")
    install_callbacks()
    skip_preflight()
    class_path, outcomes = jars(), []
    with tempfile.TemporaryDirectory() as temporary, open_issuer(Path(temporary, "data")) as issuer:
        for upload in uploads:
            outcome = _Outcome(Path(args.keep or temporary, upload.name, "sealed.pdf").resolve())
            outcome.sealed.parent.mkdir(parents=True)
            try:
                _check_file(issuer, upload, outcome)
            except Exception as error:  # noqa: BLE001 - a crash must not hide the other files' results.
                outcome.faults["error"] = repr(error)
            print(outcome, flush=True)
            outcomes.append(outcome)
        sealed = [outcome for outcome in outcomes if outcome.sealed.exists()]
        _run_pdfbox(class_path, sealed)
    totals = Counter(label for each in outcomes for label in (each.status, *each.notes, *each.faults))
    for label, count in {"sealed": len(sealed), **totals}.items():
        print(f"{label}: {count} of {len(outcomes)}")
    return int(any(outcome.faults for outcome in outcomes))


if __name__ == "__main__":
    sys.exit(main())
