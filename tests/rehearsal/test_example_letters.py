"""The example letters are complete in both languages, and the committed PDFs match the briefs and clauses."""

import pytest

from portal.document.validation import find_document_errors
from portal.drafting.composition.clauses import check_clause_usable, load_builtin_clauses
from portal.drafting.composition.composer import compose_draft
from portal.drafting.wizard.steps import EXAMPLE_BRIEFS
from portal.help.guide_builder import read_pdf_identifier
from portal.letters.pdf.labels import REHEARSAL_STAMP
from portal.rehearsal import example_letters
from portal.rehearsal.inputs import load_example_association
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.repository import assert_current_at_release

NAMES = load_example_association()["association"]["names"]
LAW = {
    "jp": ("Copyright Act (Act No. 48 of 1970)", "著作権法（昭和45年法律第48号）"),
    "eu": ("Directive (EU) 2019/790", "指令(EU) 2019/790"),
    "uk": ("Copyright, Designs and Patents Act 1988", "1988年著作権・意匠・特許法"),
    "us": ("17 U.S.C. § 106", "合衆国法典第17編第106条"),
}


def get_section_text(document, language, *sections):
    return " ".join(
        block.text
        for section in document.sections[language]
        if section.id in sections
        for block in section.blocks
    )


@pytest.mark.parametrize("law", list(EXAMPLE_BRIEFS))
def test_example_letter_has_all_five_elements_in_both_languages(law):
    """The elements: standing, a product with examples, the law, the other side's framing, demands and talks."""
    brief = example_letters.load_example_brief(law)
    document = compose_draft(brief, NAMES, on=example_letters.DAY).document
    assert find_document_errors(document) == ()
    assert not brief.coalition.categories  # The fields are stated once, for the association's members.
    assert brief.coalition.flagships
    assert any(fact.exhibits for fact in brief.facts)
    for language, provision in zip(("en", "ja"), LAW[law], strict=True):
        standing = get_section_text(document, language, "text", "standing")
        assert NAMES[language] in standing
        assert brief.fields[language] in standing
        assert brief.product.names[language] in get_section_text(document, language, "facts")
        assert provision in get_section_text(document, language, "law")
        assert {"en": "not resolve", "ja": "解消されません"}[language] in get_section_text(
            document, language, "frame"
        )
        assert {"en": "ready to", "ja": "用意が"}[language] in get_section_text(document, language, "talks")
        assert 3 <= len(document.demands(language)) <= 6
        for demand in document.demands(language):
            assert demand.deadline is None or demand.deadline > example_letters.DAY
            assert demand.deadline is None or demand.deadline.weekday() < 5


@pytest.mark.parametrize("law", list(EXAMPLE_BRIEFS))
def test_example_letter_uses_only_clauses_with_verified_citations(law):
    origins = compose_draft(example_letters.load_example_brief(law), NAMES, on=example_letters.DAY).origins
    used = {clause.id: clause for clause in load_builtin_clauses() if clause.id in origins.values()}
    assert {item for item in origins.values() if item} == set(used)
    assert all(
        (item.verified_on or not item.citation) and check_clause_usable(item, example_letters.DAY) is None
        for item in used.values()
    )


@pytest.mark.integration
@pytest.mark.parametrize("law", example_letters.NAMES)
def test_example_pdf_builds_and_is_current_at_release(law):
    rendered = example_letters.render_example_letter(law)
    assert_current_at_release(example_letters.FOLDER / f"{law}.pdf", rendered)


@pytest.mark.integration
def test_example_letter_is_stamped_on_every_page_and_its_id_depends_on_the_date(monkeypatch):
    """The stamp marks the letter as an example. Outdated PDFs are detected by their identifier."""
    rendered = example_letters.render_example_letter("eu")
    text = extract_pdf_text(rendered)
    assert text.count("\f") <= text.count(REHEARSAL_STAMP)
    assert strip_whitespace("include Studio Éclair d'Étoile SAS") in strip_whitespace(text)
    monkeypatch.setattr(example_letters, "DAY", example_letters.DAY.replace(day=19))
    assert read_pdf_identifier(example_letters.render_example_letter("eu")) != read_pdf_identifier(rendered)


@pytest.mark.integration
def test_example_letter_for_a_picture_has_no_stamp():
    text = extract_pdf_text(example_letters.render_example_letter("general", stamped=False))
    assert "Paper Kite Store" in text
    assert "rehearsal" not in text.lower()
