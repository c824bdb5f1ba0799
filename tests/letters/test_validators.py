"""Third-party validators: letters are PDF/A-3 and PDF/UA-1 before and after sealing, and the seal is valid."""

import json
import os
import re
import subprocess
from pathlib import Path

import pytest

from portal.document.plain_text import parse_source
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.seal.long_term import collect_letter_statuses, create_archival_pdf
from portal.letters.seal.signer import load_sealer, seal_pdf
from portal.letters.seal.timestamps import TimestampAuthority
from portal.rehearsal import example_letters
from tests.letters.authorities import FakeAuthorities
from tests.letters.specimens import SPECIMENS
from tests.support.letters.form_records import LONG_TABLE, render
from tests.support.letters.seal_examples import AT, make_example_projection, render_stub_pdf
from tests.support.pdf.examples import (
    MEMBERS,
    make_projection,
    make_sample_letter,
    make_schedule_csv,
    make_work_rows,
)
from tests.support.programs import jars, require_program
from tests.support.tiers import SOAK

pytestmark = pytest.mark.integration

LETTERS = [
    ("addressee", ("en", "ja")),
    ("public", ("ja",)),
    ("public", ("en",)),
    *([("public", ("en", "ja")), ("addressee", ("ja",)), ("addressee", ("en",))] if SOAK else []),
]


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    """A folder: letters as ``NAME.pdf`` and ``NAME.sealed.pdf``, an archival copy, sealed examples and ``root.pem``."""
    folder = tmp_path_factory.mktemp("letters")
    with FakeAuthorities() as authorities:
        sealer = load_sealer(authorities.p12(folder / "seal.p12", "open"), "open")
        (folder / "root.pem").write_text(authorities.pem())
        for number, (edition, languages) in enumerate(LETTERS):
            name = f"{edition}.{'-'.join(languages)}"
            options = {} if SOAK else {"members": MEMBERS[:4], "each": 2, "exhibits": 1}
            record, schedule = make_sample_letter(languages=languages, edition=edition, **options)
            style = {"subject_style": {"en": "unprinted"}} if languages == ("en",) else {}
            pdf = render_letter_pdf(record | style, schedule)
            authority = None if number else TimestampAuthority(authorities.url + "tsa")
            if SOAK or not number:
                (folder / f"{name}.pdf").write_bytes(pdf)
            statuses = collect_letter_statuses(sealer, authority)
            pdf = seal_pdf(pdf, sealer, reason="Issued", at=AT, authority=authority, statuses=statuses)
            (folder / f"{name}.sealed.pdf").write_bytes(pdf)
            if authority:
                (folder / f"{name}.archival.pdf").write_bytes(
                    create_archival_pdf(pdf, authority=authority).data
                )
        for name in example_letters.NAMES:
            pdf = (example_letters.FOLDER / f"{name}.pdf").read_bytes()
            (folder / f"example-{name}.pdf").write_bytes(seal_pdf(pdf, sealer, reason="Issued", at=AT))
    return folder


def list_sealed_files(files):
    return sorted(files.glob("*.sealed.pdf"))


JAVA_OPTIONS = ("-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC")
"""These halve the CPU time of a Java program that runs for only a few seconds."""


def run(*command, **more):
    return subprocess.run(list(map(str, command)), capture_output=True, text=True, check=False, **more)


def test_verapdf_confirms_pdf_a_3a_and_pdf_ua_1_conformance(files, tmp_path):
    """One JVM run checks all files, each against the profiles that it declares."""
    kinds = SPECIMENS if SOAK else ("certificate.en-ja", "pictures-us-letter.en-ja")
    for name in kinds:
        (tmp_path / f"{name}.pdf").write_bytes(SPECIMENS[name]())
    rows = make_schedule_csv(make_work_rows([(english, japanese) for japanese, english, _ in MEMBERS], 20))
    (tmp_path / "schedule.pdf").write_bytes(
        render_letter_pdf(make_projection(schedule=rows, languages=("en",)) | {"confidential": True}, rows)
    )
    (tmp_path / "long-table.pdf").write_bytes(render(parse_source(LONG_TABLE)))
    (tmp_path / "control.pdf").write_bytes(render_stub_pdf(*make_example_projection()))
    paths = [*files.glob("*.pdf"), *tmp_path.glob("*.pdf")]
    process = run(
        require_program("verapdf"),
        "--format",
        "json",
        *paths,
        env={**os.environ, "JAVA_OPTS": " ".join(JAVA_OPTIONS)},
    )
    results = {}
    for job in json.loads(process.stdout)["report"]["jobs"]:
        results[Path(job["itemDetails"]["name"]).name] = [
            (item["profileName"].split()[0], item["details"]["failedChecks"], list_violations(item))
            for item in job["validationResult"]
        ]
    assert any(failed for _, failed, _ in results.pop("control.pdf"))
    assert len(results) == len(paths) - 1
    assert results == {name: [("PDF/A-3a", 0, []), ("PDF/UA-1", 0, [])] for name in results}


def list_violations(result):
    """Return the violated rules, for the failure message."""
    return [f"{item['clause']} {item['description']}" for item in result["details"]["ruleSummaries"]]


def test_qpdf_finds_no_errors_in_sealed_letters(files):
    for path in list_sealed_files(files):
        process = run(require_program("qpdf"), "--check", path)
        assert (process.returncode, process.stderr) == (0, ""), process.stdout + process.stderr
        assert "No syntax or stream encoding errors found" in process.stdout


def test_pdfsig_finds_one_valid_signature_over_the_whole_file(files, tmp_path):
    for path in list_sealed_files(files):
        output = run(require_program("pdfsig"), path, env={"HOME": str(tmp_path)}).stdout
        assert output.count("Signature is Valid.") == output.count("Total document signed") == 1
        assert "Signature #2" not in output


def test_openssl_verifies_the_seal_up_to_its_root(files, tmp_path):
    """Follows docs/verifying.md: extract the signed byte range and the signature."""
    for path in list_sealed_files(files):
        data = path.read_bytes()
        _, start, end, rest = map(int, re.search(rb"/ByteRange \[(\d+) (\d+) (\d+) (\d+)", data).groups())
        (tmp_path / "signed").write_bytes(data[:start] + data[end : end + rest])
        (tmp_path / "cms").write_bytes(bytes.fromhex(data[start + 1 : end - 1].decode()))
        command = (
            "openssl", "cms", "-verify", "-binary", "-inform", "DER", "-purpose", "any", "-out", os.devnull,
            "-CAfile", files / "root.pem", "-in", tmp_path / "cms", "-content",
        )  # fmt: skip
        assert "successful" in run(*command, tmp_path / "signed").stderr
        (tmp_path / "signed").write_bytes(data[: start - 1] + b"!" + data[end : end + rest])
        assert "failure" in run(*command, tmp_path / "signed").stderr


def test_pdfbox_verifies_the_seal(files):
    process = run(
        "java",
        *JAVA_OPTIONS,
        "-cp",
        jars(),
        Path(__file__).with_name("PdfBoxCheck.java"),
        *list_sealed_files(files),
    )
    assert process.returncode == 0, process.stdout + process.stderr
    assert sorted(process.stdout.splitlines()) == [f"valid 0 {path}" for path in list_sealed_files(files)]
