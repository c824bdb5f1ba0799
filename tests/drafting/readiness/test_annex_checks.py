"""References to annexes that are not attached or have another letter."""

from dataclasses import replace

import pytest

from portal.drafting.readiness.consistency_checks import check_annex_references
from portal.drafting.readiness.context import CheckContext
from portal.drafting.text.document import Block, BlockKind, Section
from tests.drafting.readiness.test_checks import GOOD

OWN = {"brief": None, "exhibits": frozenset(), "has_schedule": False}


def check(text, **changes):
    section = replace(GOOD.document.sections["en"][0], blocks=(Block("p", BlockKind.paragraph, text, None),))
    document = replace(GOOD.document, sections={"en": (section,), "ja": ()})
    context = CheckContext(replace(GOOD, document=document, **changes))
    return [str(result.sentence) for result in check_annex_references(context)]


@pytest.mark.parametrize(
    ("text", "changes", "expected"),
    [
        ("See Annex A (Schedule of Works).", {}, "Change it to “Annex B (Schedule of Works)”"),
        ("別紙Ｂ（作品目録）のとおりです。", {"exhibits": frozenset()}, "別紙A（作品目録）"),
        ("別紙A「証拠一覧」のとおりです。", OWN, "no exhibits"),
        (
            "We object.^[See *Annex B* (Schedule of Works).]",
            {"has_schedule": False},
            "are not collected for this letter",
        ),
        ("See Annex C.", {}, "no such annex"),
        ("See Annex A to this letter.", OWN, "no such annex"),
        ("本書の別紙Aをご覧ください。", OWN, "no such annex"),
    ],
)
def test_wrong_annex_reference_is_reported(text, changes, expected):
    (message,) = check(text, **changes)
    assert expected in message


@pytest.mark.parametrize(
    ("text", "changes"),
    [
        ("See Annex A (Exhibits), Annex B (Schedule of Works) and Annex B.", {}),
        ("別紙A（証拠一覧）及び別紙B（作品目録）のとおりです。", {}),
        ("Annex C is a translation.", {"annexed_translations": 1}),
        ("Annex III lists high-risk systems; see Annex I and Annex XI.", OWN),
        ("The countries in Annex B disagree.", OWN),
        ("Your Annex A (Exhibits) is empty.", OWN),
        ("See Annex D to the Regulation and the Protocol’s Annex C.", {}),
        ("貴社規約の別紙Cをご覧ください。", {}),
    ],
)
def test_correct_and_third_party_annex_references_pass(text, changes):
    assert check(text, **changes) == []


@pytest.mark.parametrize(
    "after",
    [
        Section("after", "Annex A: Fees", (Block("p", BlockKind.paragraph, "Ten pounds."),), appendix=True),
        Section("after", "", (Block("p", BlockKind.enclosure, "Enclosure: Annex A"),)),
    ],
    ids=["appendix", "enclosure"],
)
def test_annex_that_follows_the_signature_may_be_cited(after):
    body = Section("text", "", (Block("p", BlockKind.paragraph, "See our Annex A and our Annex B."),))
    document = replace(GOOD.document, sections={"en": (body, after), "ja": ()})
    (result,) = check_annex_references(CheckContext(replace(GOOD, document=document, **OWN)))
    assert "“Annex B”" in str(result.sentence)
