"""The limits in the documentation match the constants in the code."""

import re

import pytest

from portal.config import ROOT
from portal.drafting.composition import brief
from portal.drafting.docx import package
from portal.drafting.text import document
from portal.evidence.service import MAX_EXHIBIT_BYTES
from portal.letters.verification import limits
from portal.letters.verification import service as verification
from portal.lib.spreadsheets.sandbox.safe_zip import MAX_INFLATED
from portal.members import authority_rules
from portal.members.registry import columns as members
from portal.members.registry import logos
from portal.works.formats import spreadsheet as works

FILES, WRITING = "security.md", "user-guide.md"


def read_limits(page, row, column):
    """Return the numbers in one cell of a table, with sizes in bytes."""
    lines = (ROOT / "docs" / page).read_text(encoding="utf-8").splitlines()
    (line,) = (line for line in lines if line.startswith(f"| {row} |"))
    numbers = re.findall(r"(\d[\d,]*)( Mi?B)?", line.split("|")[column])
    return [int(digits.replace(",", "")) << (20 if unit else 0) for digits, unit in numbers]


@pytest.mark.parametrize(
    ("row", "expected"),
    [
        ("Works list", [works.MAX_BYTES, works.MAX_ROWS, MAX_INFLATED]),
        ("Member list", [members.MAX_BYTES, members.MAX_ROWS]),
        ("Brief", [brief.MAX_BYTES]),
        ("Letter text", [package.MAX_BYTES, document.MAX_TOTAL, document.MAX_TEXT]),
        ("Member logo", [logos.MAX_LOGO_BYTES]),
        ("Letter to verify", [verification.MAX_UPLOAD]),
        ("Exhibit", [MAX_EXHIBIT_BYTES]),
        (
            "Evidence of authority or of an offline answer",
            [authority_rules.MAX_BYTES, authority_rules.MAX_FILES],
        ),
    ],
)
def test_documented_upload_limits_match_code(row, expected):
    assert read_limits(FILES, row, 3) == expected


def test_documented_delivery_proof_limit_matches_maximum_request_size(app):
    assert read_limits(FILES, "Proof of delivery, response", 3) == [app.config["MAX_CONTENT_LENGTH"]]


@pytest.mark.parametrize(
    ("row", "expected"),
    [
        ("File", [package.MAX_BYTES]),
        ("Letter", [document.MAX_TOTAL, document.MAX_BLOCKS, document.MAX_SECTIONS, document.MAX_DEMANDS]),
        ("Paragraph, item or cell", [document.MAX_TEXT]),
        ("Subject or heading", [document.MAX_LINE]),
    ],
)
def test_documented_letter_size_limits_match_code(row, expected):
    assert read_limits(WRITING, row, 2) == expected


def test_documented_verification_cpu_and_memory_limits_match_code():
    page = " ".join((ROOT / "docs/verifying.md").read_text(encoding="utf-8").split())
    assert f"{limits.VERIFY_CPU_SECONDS} seconds of CPU time and {limits.VERIFY_MEGABYTES} MiB" in page
    assert f"allows {verification.UNREGISTERED_CPU_SECONDS} seconds of CPU time" in page
