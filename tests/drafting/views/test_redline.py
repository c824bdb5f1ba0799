"""The comparison of two revisions as a member sees it: as a page, as a PDF, and since signing."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from flask import Flask

from portal import db
from portal.drafting import service as drafting
from portal.signoffs.rounds.closing import cancel_round
from tests.support.app import client_of
from tests.support.html_checks import page, text_of
from tests.support.pdf.poppler import extract_pdf_pages
from tests.support.scenario import DUE, LATER, SignoffScenario

pytestmark = [pytest.mark.variation, pytest.mark.scenario(count=2, stub_lists=False)]

SINCE = "View changes since your company signed"


def move_paragraph_and_deadline(code: str, text: str) -> str:
    """Move the first paragraph of the facts to the end of the law section, and postpone the deadline."""
    parts = text.strip().split("\n\n")
    headings = [index for index, part in enumerate(parts) if part.startswith("## ")]
    parts.insert(headings[4] - 1, parts.pop(headings[1] + 1))
    return "\n\n".join(parts).replace(DUE, LATER)


def list_revision_ids(scenario: SignoffScenario) -> list[str]:
    """Return the revision ids, oldest first."""
    view = db.read(drafting.get_letter, scenario.staff, letter_id=scenario.letter_id)
    return [revision.id for revision in reversed(view.revisions)]


def test_redline_page_labels_moves_and_collapses_unchanged_text(
    app: Flask, scenario: SignoffScenario
) -> None:
    scenario.publish("One paragraph stands elsewhere.", move_paragraph_and_deadline)
    first, second = list_revision_ids(scenario)
    client = client_of(app, scenario.signatories[scenario.member_ids[0]])
    collapsed = client.get(f"/revisions/{second}/changes/{first}").text
    page_text = text_of(page(collapsed))
    assert len(re.findall("Moved from “[^”]+”, paragraph 1\\.", page_text)) == 2, "once in each language"
    assert len(re.findall("Moved to “[^”]+”, paragraph \\d\\.", page_text)) == 2
    assert "unchanged paragraphs" in page_text
    assert f"<del>{DUE}</del><ins>{LATER}</ins>" in collapsed
    expanded = client.get(f"/revisions/{second}/changes/{first}?whole=yes").text
    assert "unchanged paragraphs" not in expanded


@pytest.mark.integration
def test_company_that_signed_is_linked_to_changes_since_signing(
    app: Flask, scenario: SignoffScenario
) -> None:
    scenario.submissions = {}
    scenario.open()
    scenario.sign(0)
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Another text.")
    scenario.publish("Another deadline.", move_paragraph_and_deadline)
    scenario.publish("A word.", lambda _code, text: text.replace(LATER, LATER[:-2] + "28"))
    first, _, third = list_revision_ids(scenario)
    url = f"/revisions/{third}/changes/{first}"
    signer, non_signer = (
        client_of(app, scenario.signatories[member_id]) for member_id in scenario.member_ids
    )
    assert f'href="{url}">{SINCE}' in signer.get(f"/revisions/{third}").text
    assert SINCE not in signer.get(f"/revisions/{first}").text
    assert SINCE not in non_signer.get(f"/revisions/{third}").text
    assert f'href="{url}">View full comparison' in signer.get(f"/drafts/{scenario.letter_id}/current").text
    scenario.open(deadline=datetime.now(UTC) + timedelta(days=7))  # The page shows changes while it is open.
    assert (
        f'value="{url}" formnovalidate>View full comparison'
        in signer.get(f"/rounds/{scenario.round.id}/sign").text
    )
    notes = text_of(page(signer.get(url).text))
    assert "Another deadline." in notes
    assert "A word." in notes


@pytest.mark.integration
def test_redline_pdf_shows_changes_and_is_reproducible(app: Flask, scenario: SignoffScenario) -> None:
    scenario.publish("One paragraph stands elsewhere.", move_paragraph_and_deadline)
    first, second = list_revision_ids(scenario)
    client = client_of(app, scenario.signatories[scenario.member_ids[0]])
    response = client.get(f"/revisions/{second}/changes/{first}.pdf")
    assert response.mimetype == "application/pdf"
    assert "changes-1-2.pdf" in response.headers["Content-Disposition"]
    pages = extract_pdf_pages(response.data)
    assert "Changes from revision 1 to 2" in pages[0]
    assert "One paragraph stands elsewhere." in pages[0]
    assert all(f"Page {number} of {len(pages)}" in text for number, text in enumerate(pages, 1))
    all_text = "".join(pages)
    assert all_text.count("Moved from “") == 2
    assert DUE + LATER in re.sub(r"\s", "", all_text)
    assert client.get(f"/revisions/{second}/changes/{first}.pdf").data == response.data
