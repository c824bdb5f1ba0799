"""Layout 5 for letters without a schedule, with several recipients, or in a language without labels."""

from dataclasses import replace
from datetime import date

import pytest

from portal.letters.issuance.snapshot import complete_delivery
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.body import layout_cc
from portal.letters.record import editions, schema
from portal.letters.record.dates import format_local_dates
from portal.letters.record.schedule import write_schedule
from tests.support.disclosure import list_disclosed
from tests.support.letters.record_examples import SALT, SIGNATORIES, make_letter_content
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.verification import verify_bytes

MEMBERS = (SIGNATORIES[0], replace(SIGNATORIES[1], category=""))


def build_record(works=(), rule="gojuon", members=MEMBERS, **addressee):
    letter = make_letter_content(2)
    letter = replace(
        letter,
        languages=("de",),
        prevails="de",
        delivery={},
        has_schedule=False,
        subject={"de": "Zoll"},
        sections={"de": []},
        quorum={**letter.quorum, "sentence": {"de": "Two thirds."}},
        order={**letter.order, "rule": rule},
        addressee={"names": {"ja": "財務省", "en": "Ministry"}, **addressee},
    )
    return schema.build_full_record(letter, members, works, salt=SALT)


@pytest.mark.integration
def test_german_letter_without_schedule_has_local_date_and_no_english_page_labels():
    full = build_record(rule="category", recipients=["Dr. Muster"])
    pdf = render_letter_pdf(*editions.project_record(full, schema.EditionKind.addressee, ()))
    first, rest = extract_pdf_text(pdf).split("\f", 1)
    assert "21. November 2026" in first
    assert first.index("Ministry") < first.index("Dr. Muster")
    assert not [word for word in ("Reference", "Date", "Page") if word in first]
    assert "Confidential edition" in first
    assert "Other members" in first
    assert all(text in rest for text in ("Annex A: Exhibits", "A clip"))


def test_local_dates_fall_back_to_iso_format():
    dates = format_local_dates(date(2026, 3, 1), ("en-GB", "ja", "fr", "qqq", "bo"))
    assert dates == {"fr": "1 mars 2026", "qqq": "2026-03-01", "bo": "2026-03-01"}


def test_cc_recipients_are_laid_out():
    full = build_record(cc=["A", "B"])
    assert len(list(layout_cc(LayoutContext(full), "de"))) == 2


@pytest.mark.parametrize("part", ["recipients", "cc"])
def test_hidden_names_are_found_among_recipients(part):
    full = build_record(**{part: ["Legal, Kissho Kobo"]})
    assert list_disclosed(full, schema.EditionKind.public) == ((part, "Kissho Kobo"),)


def test_works_are_rejected_for_a_letter_without_a_schedule():
    """Both building the record and deriving an edition from it reject them."""
    works = [schema.ScheduledWork(owners=("m1",), title="Title", titles={}, kind="film")]
    with pytest.raises(ValueError, match="without a schedule"):
        build_record(works)
    with pytest.raises(ValueError, match="not the works"):
        editions.project_record(build_record(), schema.EditionKind.public, works)


def test_no_category_headings_if_no_member_has_one():
    assert "categories" not in build_record(
        rule="category", members=[replace(m, category="") for m in MEMBERS]
    )


def test_delivery_line_falls_back_to_english():
    assert complete_delivery({"en": "By post"}, ("de",)) == {"de": "By post", "en": "By post"}


def test_a_schedule_that_the_record_does_not_declare_is_rejected(monkeypatch):
    projection, _ = editions.project_record(build_record(), schema.EditionKind.public, ())

    def read_facts(schedule):
        pdf = render_letter_pdf(projection, schedule)
        return verify_bytes(pdf, certificate_pem=None, log_vkey=None, proof_text=None, register=None).facts[
            "claimed"
        ]

    assert "reference" in read_facts(b"")
    monkeypatch.setattr(LayoutContext, "has_schedule", True)
    assert "reference" not in read_facts(write_schedule(()))
