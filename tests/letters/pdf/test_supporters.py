"""Supporters in a letter's editions and pages."""

import json
from dataclasses import replace

import pytest

from portal.correspondence.escalation.documents import EscalationCase
from portal.drafting.composition.brief import Publication
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.preflight.layout import check_printing
from portal.letters.preflight.publication import apply_publication_choice
from portal.letters.preflight.service import run_preflight
from portal.letters.record.disclosure import Effect, find_disclosures
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind
from tests.letters.forgeries.genuine import SUPPORTERS, build_record
from tests.support.letters.record_examples import SIGNATORIES
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace


def read_pages(full):
    pdf = render_letter_pdf(*project_record(full, EditionKind.public, ()))
    return strip_whitespace(extract_pdf_text(pdf, "-raw"))


@pytest.mark.parametrize(("edition", "named"), [("public", [1, 3]), ("addressee", [1, 2, 3])])
def test_edition_names_only_consenting_supporters_and_counts_them_separately(edition, named):
    projection, _ = project_record(build_record(), EditionKind(edition), ())
    signatories, text = projection["signatories"], json.dumps(projection)
    assert [n for n in range(1, 5) if f"Example Guild {n}" in text] == named
    assert [entry["position"] for entry in signatories["supporters"]] == list(range(1, len(named) + 1))
    assert (signatories["total"], signatories["supporters_total"], '"member"' in text) == (4, 4, False)


def test_record_without_supporters_has_no_supporter_keys():
    assert set(build_record(supporters=())["signatories"]) == {"total", "named"}


def test_preflight_warns_of_a_supporter_with_a_signing_members_name():
    def list_warnings(supporters):
        findings = run_preflight(build_record(supporters=supporters), (), is_final=True)
        return [finding.blocking for finding in findings if finding.code == "supporters"]

    namesake = replace(SUPPORTERS[0], names={"en": SIGNATORIES[0].names["en"].upper()})
    assert (list_warnings(SUPPORTERS), list_warnings([namesake])) == ([], [False])


def test_summary_of_a_letter_with_no_members_counts_its_supporters():
    projection, _ = project_record(build_record(members=()), EditionKind.public, ())
    assert (
        EscalationCase(letter=projection, addenda=None, demands=())
        .summary.render("en")
        .endswith("with 4 supporters.")
    )


def test_frozen_layout_rejects_supporters():
    with pytest.raises(ValueError, match="cannot print supporters"):
        build_record(options={"layout": 5})


def test_text_that_names_an_unnamed_supporter_blocks_the_letter():
    full = build_record(subject={"en": "About Example Guild 4", "ja": "件名"})
    assert {(found.member_ids, found.effect) for found in find_disclosures(full)} == {
        (("s4",), Effect.blocks)
    }


def test_letter_published_without_names_hides_supporters():
    full = apply_publication_choice(build_record(), Publication.letter)
    assert project_record(full, EditionKind.public, ())[0]["signatories"]["supporters"] == []


def test_unprintable_supporter_name_is_reported():
    full = build_record(supporters=[replace(SUPPORTERS[0], names={"en": "Guild \ue000"})])
    assert [(finding.code, finding.fix) for finding in check_printing(full, ())] == [
        ("unprintable", "letter")
    ]


@pytest.mark.integration
def test_supporters_follow_the_members_under_their_own_heading():
    text = read_pages(build_record())
    parts = (
        "Signatories (4, including 2",
        "Yoshida Publishing",
        "Supporters (4, including 2",
        "Example Guild 3",
    )
    offsets = [text.index(strip_whitespace(part)) for part in parts]
    assert offsets == sorted(offsets)
    assert "賛同団体（4者、うち2者は名称非掲載）" in text
    assert strip_whitespace("confirming an email address and declaring their own authority") in text


@pytest.mark.integration
def test_supplement_with_only_supporters_says_nothing_about_members():
    full = build_record(members=(), coalition={"categories": False, "flagships": []}) | {"layout": 8}
    earlier = {"before": 0, "withdrawn": 0, "supporters": {"before": 5, "withdrawn": 1}}
    full["supplements"] = {"reference": "FCA-2026-0000", "date": "2026-11-01", **earlier}
    text = read_pages(full)
    assert (
        strip_whitespace("Supporters joining: 4. Withdrawn so far: 1. Total as of this supplement: 9.")
        in text
    )
    assert not any(word in text.lower() for word in ("member", "signatories", "会員"))


@pytest.mark.integration
@pytest.mark.parametrize(("layout", "noun"), [(6, "letter"), (7, "statement")])
def test_supplement_calls_a_statement_a_statement_from_layout_7(layout, noun):
    full = build_record() | {"layout": layout, "addressee": {"names": {}}}
    full["supplements"] = {"reference": "FCA-2026-0000", "date": "2026-11-01", "before": 1, "withdrawn": 0}
    text = read_pages(full)
    assert all(strip_whitespace(f"{words} {noun}") in text for words in ("Supplement to the", "join that"))
