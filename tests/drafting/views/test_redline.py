"""What changed between two revisions, as a member reads it: on the page, on paper, and since it signed."""

import re

import pytest
from flask import Flask

from portal import db
from portal.drafting import service as drafting
from portal.signoffs import service as signoffs
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_of
from tests.lib.pdf.poppler import extract_pdf_pages
from tests.signoffs.stage import DUE, LATER, SignoffScenario, build_scenario

SINCE = "View changes since your company signed"


@pytest.fixture
def stage(app: Flask) -> SignoffScenario:
    return build_scenario(2)


def moved(code: str, text: str) -> str:
    """The text with the first paragraph of the facts at the end of the law, and a later deadline."""
    parts = text.strip().split("\n\n")
    headings = [at for at, part in enumerate(parts) if part.startswith("## ")]
    parts.insert(headings[4] - 1, parts.pop(headings[1] + 1))
    return "\n\n".join(parts).replace(DUE, LATER)


def revisions(stage: SignoffScenario) -> list[str]:
    """Ids, the oldest first."""
    view = db.read(drafting.get_letter, stage.staff, letter_id=stage.letter_id)
    return [one.id for one in reversed(view.revisions)]


def test_what_moved_is_said_in_words_and_the_rest_is_folded(app: Flask, stage: SignoffScenario) -> None:
    stage.publish("One paragraph stands elsewhere.", moved)
    first, second = revisions(stage)
    member = client_of(app, stage.signatories[stage.member_ids[0]])
    short = member.get(f"/revisions/{second}/changes/{first}").text
    words = text_of(page(short))
    assert len(re.findall("Moved from “[^”]+”, paragraph 1\\.", words)) == 2, "once in each language"
    assert len(re.findall("Moved to “[^”]+”, paragraph \\d\\.", words)) == 2
    assert "unchanged paragraphs" in words
    assert f"<del>{DUE}</del><ins>{LATER}</ins>" in short
    whole = member.get(f"/revisions/{second}/changes/{first}?whole=yes").text
    assert "unchanged paragraphs" not in whole


def test_a_company_that_signed_gets_what_changed_since_then_first(app: Flask, stage: SignoffScenario) -> None:
    stage.submissions = {}
    stage.open()
    stage.sign(0)
    db.run(signoffs.cancel_round, stage.staff, round_id=stage.round.id, reason="Another text.")
    stage.publish("Another deadline.", moved)
    stage.publish("A word.", lambda _code, text: text.replace(LATER, LATER[:-2] + "28"))
    first, _, third = revisions(stage)
    address = f"/revisions/{third}/changes/{first}"
    signed, other = (client_of(app, stage.signatories[one]) for one in stage.member_ids)
    assert f'href="{address}">{SINCE}' in signed.get(f"/revisions/{third}").text
    assert SINCE not in signed.get(f"/revisions/{first}").text
    assert SINCE not in other.get(f"/revisions/{third}").text
    assert (
        f'href="{address}">Review changes since you signed'
        in signed.get(f"/campaigns/{stage.campaign_id}/steps").text
    )
    stage.open()
    assert f'href="{address}">View full comparison' in signed.get(f"/rounds/{stage.round.id}/sign").text
    notes = text_of(page(signed.get(address).text))
    assert "Another deadline." in notes
    assert "A word." in notes


@pytest.mark.integration
def test_the_redline_on_paper(app: Flask, stage: SignoffScenario) -> None:
    stage.publish("One paragraph stands elsewhere.", moved)
    first, second = revisions(stage)
    member = client_of(app, stage.signatories[stage.member_ids[0]])
    answer = member.get(f"/revisions/{second}/changes/{first}.pdf")
    assert answer.mimetype == "application/pdf"
    assert "changes-1-2.pdf" in answer.headers["Content-Disposition"]
    pages = extract_pdf_pages(answer.data)
    assert "Changes from revision 1 to 2" in pages[0]
    assert "One paragraph stands elsewhere." in pages[0]
    assert all(f"Page {number} of {len(pages)}" in text for number, text in enumerate(pages, 1))
    whole = "".join(pages)
    assert whole.count("Moved from “") == 2
    assert DUE + LATER in re.sub(r"\s", "", whole)
    assert member.get(f"/revisions/{second}/changes/{first}.pdf").data == answer.data
