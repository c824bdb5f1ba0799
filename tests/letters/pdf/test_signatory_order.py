"""From layout 15, each language sorts its own signatories."""

import re
from datetime import date

import pytest

from portal.letters.pdf.letter import render_copy_pdf, render_letter_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import Consent, EditionKind, Signatory, build_full_record
from tests.support.letters.record_examples import SALT, make_letter_content
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = pytest.mark.integration

NAMES = (("あ社", "Zephyr", "film"), ("か社", "Émeraude", "film"), ("さ社", "The Alder", "games"))
"""In kana order."""


def build_projection(rule="gojuon", layout=15, *, are_supporters=False):
    signatories = [
        Signatory(
            member_id=en,
            names={"ja": ja, "en": en},
            language="ja",
            category=category,
            consent=Consent.public,
            signoff="0" * 64,
            details=details,
        )
        for (ja, en, category), details in zip(NAMES, ({"kind": "association"}, {}, {}), strict=True)
    ]
    members, supporters = ((), signatories) if are_supporters else (signatories, ())
    content = make_letter_content(
        len(members), has_schedule=False, exhibits=(), order={"rule": rule}, options={"layout": layout}
    )
    full = build_full_record(content, members, (), salt=SALT, supporters=supporters)
    return project_record(full, EditionKind.public, ())[0]


def list_entries(pdf):
    """Return the numbered entries of the English and the Japanese list, as number and initial."""
    text = strip_whitespace(extract_pdf_text(pdf, "-raw")).replace("The", "")
    patterns = (r"\d[ZÉA](?=ephyr|meraude|lder)", r"\d[あかさ](?=社)")
    return tuple(" ".join(re.findall(pattern, text)) for pattern in patterns)


@pytest.mark.parametrize(
    ("options", "english"),
    [
        ({}, "1A 2É 3Z"),
        pytest.param({"are_supporters": True}, "1A 2É 3Z", marks=pytest.mark.variation),
        pytest.param({"rule": "category"}, "1É 2Z 3A", marks=pytest.mark.variation),
        pytest.param({"rule": "associations_first"}, "1Z 2A 3É", marks=pytest.mark.variation),
        pytest.param({"layout": 14}, "1Z 2É 3A", marks=pytest.mark.variation),
    ],
)
def test_english_list_is_alphabetical_within_its_groups_and_japanese_keeps_kana_order(options, english):
    assert list_entries(render_letter_pdf(build_projection(**options), b"")) == (english, "1あ 2か 3さ")


@pytest.mark.variation
def test_supplement_is_sorted_for_its_language():
    original = {"reference": "EX-2026-001", "date": "2026-11-01", "before": 4, "withdrawn": 0}
    projection = build_projection() | {"supplements": original, "languages": ["en"], "prevails": "en"}
    assert list_entries(render_letter_pdf(projection, b"")) == ("1A 2É 3Z", "")


@pytest.mark.variation
def test_current_copy_is_sorted_for_each_language():
    projection = build_projection()
    copy = {"day": date(2026, 12, 1), "corrections": (), "is_published": True}
    assert list_entries(render_copy_pdf(projection | {"copy": copy}, ())) == ("1A 2É 3Z", "1あ 2か 3さ")
