"""The example letters: whole in both languages, and the committed PDFs are what briefs and clauses make."""

import pytest

from portal.drafting.composition.clauses import library, usable
from portal.drafting.composition.composer import compose
from portal.drafting.text.document import problems
from portal.drafting.wizard.steps import EXAMPLES
from portal.help.guide_builder import identifier
from portal.letters.pdf.labels import REHEARSAL_STAMP
from portal.rehearsal import example_letters
from portal.rehearsal.inputs import example_association
from tests.lib.pdf.poppler import squeezed, text_of

NAMES = example_association()["association"]["names"]
LAW = {
    "jp": ("Copyright Act (Act No. 48 of 1970)", "著作権法（昭和45年法律第48号）"),
    "eu": ("Directive (EU) 2019/790", "指令(EU) 2019/790"),
    "uk": ("Copyright, Designs and Patents Act 1988", "1988年著作権・意匠・特許法"),
    "us": ("17 U.S.C. § 106", "合衆国法典第17編第106条"),
}


def words(document, language, *sections):
    return " ".join(
        block.text
        for section in document.sections[language]
        if section.id in sections
        for block in section.blocks
    )


@pytest.mark.parametrize("law", list(EXAMPLES))
def test_an_example_has_all_five_elements_in_both_languages(law):
    """Each says who writes for whom; one product, with examples; the law; the other side's frame; demands and talks."""
    brief = example_letters.brief_of(law)
    document = compose(brief, NAMES, on=example_letters.DAY).document
    assert problems(document) == ()
    assert not brief.coalition.categories  # the fields are said once: of the association's members
    assert brief.coalition.flagships
    assert any(fact.exhibits for fact in brief.facts)
    for language, provision in zip(("en", "ja"), LAW[law], strict=True):
        standing = words(document, language, "standing")
        assert NAMES[language] in standing
        assert brief.fields[language] in standing
        assert brief.product.names[language] in words(document, language, "facts")
        assert provision in words(document, language, "law")
        assert {"en": "not consent", "ja": "同意とみなす"}[language] in words(document, language, "frame")
        assert {"en": "ready to receive", "ja": "用意がございます"}[language] in words(
            document, language, "talks"
        )
        assert 3 <= len(document.demands(language)) <= 6
        for demand in document.demands(language):
            assert demand.deadline is None or demand.deadline > example_letters.DAY
            assert demand.deadline is None or demand.deadline.weekday() < 5


@pytest.mark.parametrize("law", list(EXAMPLES))
def test_an_example_cites_only_what_is_verified(law):
    origins = compose(example_letters.brief_of(law), NAMES, on=example_letters.DAY).origins
    used = {clause.id: clause for clause in library() if clause.id in origins.values()}
    assert {one for one in origins.values() if one} == set(used)
    assert all(one.verified_on and usable(one, example_letters.DAY) is None for one in used.values())


@pytest.mark.parametrize("law", list(EXAMPLES))
def test_the_committed_letter_is_made_from_the_brief_and_clauses_of_today(law):
    committed = (example_letters.FOLDER / f"{law}.pdf").read_bytes()
    made = example_letters.make(law)
    assert identifier(made)
    assert identifier(made) == identifier(committed), (
        f"docs/examples/{law}.pdf is outdated; run make examples"
    )


@pytest.mark.integration
def test_another_day_makes_another_letter_and_every_page_is_stamped(monkeypatch):
    """The check above would notice; and nobody can take the example for a letter."""
    made = example_letters.make("eu")
    text = text_of(made)
    assert text.count("\f") <= text.count(REHEARSAL_STAMP)
    assert squeezed("among them Studio Éclair d'Étoile SAS") in squeezed(text)
    monkeypatch.setattr(example_letters, "DAY", example_letters.DAY.replace(day=19))
    assert identifier(example_letters.make("eu")) != identifier(made)
