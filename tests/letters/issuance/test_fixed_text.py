"""Pages offer no editing once a letter has a reference number, until that number is void."""

import re
from datetime import timedelta

import pytest

from portal import db
from portal.document.edits import make_rewording
from portal.drafting.discussion import decisions, proposal_queries, proposals
from portal.drafting.visibility import Audience
from portal.letters.issuance.cancellation import cancel_issue
from tests.support.drafting.discussion import get_latest_revision, get_passage
from tests.support.installations import open_test_installation
from tests.support.scenarios.voting_site import Site

WORDING = "We ask for an answer."
REFUSAL = "This letter has been issued"
OFFERS = re.compile(
    "Edit draft|Review and send|Propose a change|Upload edited Word file|Accept proposal|Accept with|Accept all"
)


@pytest.fixture
def site(app, make_scenario):
    return Site(app, make_scenario(3, officers=1, now=True))


@pytest.fixture
def issue(site, tmp_path):
    scenario, installation = site.scenario, open_test_installation(tmp_path / "installation")
    scenario.open("2/3", deadline=scenario.staff.at + timedelta(days=20))
    scenario.carry(0, 1)
    scenario.countersign()
    return scenario.reserve(installation)


@pytest.fixture
def proposal(site, issue):
    """Make an open proposal, as a program still can."""
    [created] = db.run(
        proposals.create_proposals,
        site.member(0),
        revision_id=get_latest_revision(site.scenario).id,
        changes=[make_rewording(*get_passage(site.scenario, "en"), WORDING)],
        language="en",
        reason="Clearer this way.",
        audience=Audience.staff,
    )
    return created


def get_paths(scenario):
    revision = f"/revisions/{get_latest_revision(scenario).id}"
    section, block = get_passage(scenario, "en")[0]
    return f"/drafts/{scenario.letter_id}", revision, f"{revision}/passages/{section}/{block}"


def test_pages_offer_editing_only_after_the_number_is_void(site, issue, proposal):
    staff, (draft, revision, passage) = site.scenario.staff, get_paths(site.scenario)
    pages = [(site.member(0), revision), (site.member(0), passage), (staff, passage)]
    pages += [(staff, draft + suffix) for suffix in ("", "/comments", "/readiness", "/rounds")]
    assert [path for actor, path in pages if OFFERS.search(site.get(actor, path))] == []
    assert "Clearer this way." in site.get(site.member(0), passage)
    db.run(cancel_issue, staff, issue_id=issue.id, reason="The logo is damaged.")
    assert [path for actor, path in pages if not OFFERS.search(site.get(actor, path))] == []
    assert 'name="text_en"' in site.get(staff, f"{draft}/edit")
    site.post(staff, f"/proposals/{proposal.id}/accept", page=passage)


def test_accepted_proposal_that_reached_no_revision_is_not_shown_as_part_of_the_letter(site, issue, proposal):
    staff, (draft, _revision, passage) = site.scenario.staff, get_paths(site.scenario)
    db.run(decisions.accept_proposal, staff, proposal_id=proposal.id)
    for page in (site.get(site.member(0), passage), site.get(staff, f"{draft}/comments")):
        assert "Accepted, but not in the issued letter" in page
        assert "Accepted as proposed" not in page
    db.run(cancel_issue, staff, issue_id=issue.id, reason="The logo is damaged.")
    assert "Accepted as proposed" in site.get(site.member(0), passage)


def test_editor_in_an_old_tab_returns_the_text_and_links_to_the_issued_letter(site, issue):
    draft, revision, passage = get_paths(site.scenario)
    page = site.post(site.scenario.staff, f"{draft}/edit", 409, page=passage, text_en=WORDING).text
    assert "Request failed" not in page
    assert WORDING in page
    assert re.search(rf'href="{revision}"[^>]*>\s*Read the letter', page)


def test_forms_are_refused_but_programs_are_not(site, proposal):
    staff, (draft, revision, passage) = site.scenario.staff, get_paths(site.scenario)
    response = site.client(staff).get(f"{draft}/edit", follow_redirects=True)
    assert (response.request.path, REFUSAL in response.text) == (revision, True)
    typed = "Words that were typed."
    for path, fields in (
        (f"{draft}/edit", {"text_en": typed}),
        (f"{passage}/proposals/en", {"en-text": typed}),
        (f"/proposals/{proposal.id}/adapt", {"text": typed}),
        (f"/proposals/{proposal.id}/accept", {}),
        (f"/proposals/{proposal.id}/accept", {"whole_file": "yes"}),
        (f"{revision}/word", {}),
        (f"{revision}/word/take", {"file": "0" * 64, "name": "edits.docx", "audience": "staff"}),
    ):
        page = site.post(staff, path, 409, page=passage, **fields).text
        assert REFUSAL in page
        assert (typed in page) == (typed in fields.values()), path
    db.run(decisions.accept_proposal, staff, proposal_id=proposal.id)
    [stored] = db.read(
        proposal_queries.list_proposals, staff, revision_id=get_latest_revision(site.scenario).id
    )
    assert stored.state == "accepted"
