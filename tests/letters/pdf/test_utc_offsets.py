"""From layout 15, the record has the UTC offset of each printed time."""

import json
from unittest.mock import Mock
from zoneinfo import ZoneInfoNotFoundError

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import CountersignatureRecord, EditionKind, ExhibitRecord, build_full_record
from tests.support.letters.record_examples import SALT, SIGNATORIES, make_letter_content
from tests.support.pdf.poppler import extract_pdf_text

SUMMER, WINTER, TITLE = "2025-07-01T03:04:05Z", "2025-12-01T03:04:05Z", {"en": "Capture", "ja": "画面"}


def build_record(layout=15, **changes):
    content = make_letter_content(
        len(SIGNATORIES),
        has_schedule=False,
        exhibits=(
            ExhibitRecord(title=TITLE, captured_at=SUMMER, sha256="sha256:" + "1" * 64),
            ExhibitRecord(title=TITLE, captured_at=WINTER, sha256="sha256:" + "2" * 64, addressee_only=True),
            ExhibitRecord(title=TITLE, captured_at="", sha256="sha256:" + "3" * 64),
        ),
        countersignatures=(CountersignatureRecord(TITLE, TITLE, "2025-12-10T01:00:00Z", "0" * 64),),
        options={
            "layout": layout,
            "time_zone": "America/St_Johns",
            "presentation": {"signatories": "signers"},
        },
        **changes,
    )
    return build_full_record(content, SIGNATORIES, (), salt=SALT)


@pytest.mark.integration
@pytest.mark.parametrize(
    ("draft", "expected"),
    [
        (None, "9 December 2025"),
        pytest.param("2025-12-11T12:00:00Z", "11 December 2025, 08:30", marks=pytest.mark.variation),
    ],
)
def test_letter_is_drawn_without_zone_data(monkeypatch, draft, expected):
    projection, _ = project_record(build_record(draft=draft), EditionKind.addressee, ())
    projection["time_zone"] = "Atlantis/Unknown"  # Any lookup fails, wherever it is made.
    monkeypatch.setattr(
        "portal.letters.pdf.parts.conventions.ZoneInfo", Mock(side_effect=ZoneInfoNotFoundError)
    )
    text = " ".join(extract_pdf_text(render_letter_pdf(projection, b""), "-raw").split())
    assert "1 July 2025, 00:34 (UTC-02:30)" in text
    assert "30 November 2025, 23:34 (UTC-03:30)" in text
    assert expected in text


def test_edition_has_no_offset_for_a_withheld_exhibit():
    projection, _ = project_record(build_record(), EditionKind.public, ())
    assert projection["utc_offsets"][SUMMER] == -9000
    assert WINTER not in json.dumps(projection)


@pytest.mark.variation
def test_earlier_layouts_store_neither_offsets_nor_sort_keys():
    record = json.dumps(build_record(layout=14))
    assert "utc_offsets" not in record
    assert "sort_keys" not in record
