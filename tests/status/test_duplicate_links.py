"""Pages that repeat another are linked only when they have something to add."""

import lxml.html
import pytest

from portal import db
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.service import create_letter
from tests.support.app import client_of, client_with_new_seat
from tests.support.scenario import EXAMPLE
from tests.support.scenarios.voting_site import open_vote
from tests.support.works.sample_lists import make_works_scenario


def read_links(client, path):
    """Return the page's URLs by label. A button without a URL has None."""
    page = lxml.html.fromstring(client.get(path, follow_redirects=True).text)
    return {" ".join(link.text_content().split()): link.get("href") for link in page.xpath("//a | //button")}


def follow(client, path, *labels):
    """Follow the links with these labels in turn, and return the text of the last page."""
    for label in labels:
        path = read_links(client, path)[label]
    response = client.get(path, follow_redirects=True)
    assert response.status_code == 200
    return response.text


@pytest.mark.variation
def test_simple_letter_links_to_no_duplicate_and_keeps_every_action(site):
    staff = site.client(site.scenario.staff)
    status = f"/rounds/{open_vote(site)}"
    site.scenario.sign(0)
    assert not read_links(staff, status).keys() & {
        "Invite members",
        "Related letters",
        "Signing rounds",
        "Offline answers",
        "Simulate result",
        "Escalation stages",
    }
    assert "Requests to verify signing authority" not in read_links(staff, "/members")

    assert "Revision 1" in follow(staff, status, "Revisions")
    assert "Passed checks" in follow(staff, status, "Revisions", "Draft checks")
    assert "Change stage" in follow(staff, status, "Correspondence", "Next steps", "Stages")
    assert "Clause library" in follow(staff, status, "Settings", "Clause library")
    assert "This letter is for" in follow(staff, status, "Write another letter")
    assert "starts a new case" in follow(staff, status, "Write to someone else")
    details = follow(staff, status, "Show all actions and details")
    assert "Quorum and answer details" in details
    assert (details.count("Record withdrawal"), details.count("Void signature")) == (1, 1)


@pytest.mark.variation
def test_earlier_round_and_weighted_rule_are_linked(site):
    first = open_vote(site)
    site.post(site.scenario.staff, f"/rounds/{first}/cancel", page=f"/rounds/{first}", reason="Wrong rule.")
    second = open_vote(site, rule={"kind": "share", "at_least": "2/3", "by": "weight"})
    staff = site.client(site.scenario.staff)
    assert f"/rounds/{first}" in follow(staff, f"/rounds/{second}", "Signing rounds")
    assert f"/rounds/{second}" in follow(staff, f"/rounds/{first}", "Signing rounds")
    assert "Quorum simulation" in follow(staff, f"/rounds/{second}", "Simulate result")


def test_case_without_a_letter_links_to_invitations(app):
    scenario = make_works_scenario()
    staff, status = client_with_new_seat(app, scenario.staff), f"/campaigns/{scenario.campaign_id}/status"
    assert "Invite members to take part" in follow(staff, status, "Invite members")


@pytest.mark.variation
def test_second_letter_links_to_related_letters(site):
    scenario, staff = site.scenario, site.client(site.scenario.staff)
    db.run(
        create_letter,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        brief=brief_from_toml(EXAMPLE.encode()),
    )
    page = follow(staff, f"/campaigns/{scenario.campaign_id}/status", "Related letters")
    assert f"/drafts/{scenario.letter_id}" in page


@pytest.mark.variation
def test_issued_letter_has_its_files_and_rarer_actions_in_one_menu(app_and_letter):
    app, issued = app_and_letter
    staff = client_of(app, issued.scenario.staff)
    page = lxml.html.fromstring(staff.get(f"/rounds/{issued.round.id}").text)
    assert page.xpath("//nav[@class='within']//*[. = 'More']/@href") == ["#more"]
    assert len(page.xpath("//summary[. = 'More']")) == 1
    for label in ("Email the signatories", "Press statement", "Supplements", "All files", "Reports"):
        (link,) = page.xpath("//a[. = $label]", label=label)
        assert link.xpath("ancestor::*[@id='more']")
        assert staff.get(link.get("href")).status_code == 200
    path, _, anchor = page.xpath("string(id('more')//a[. = 'Withdraw letter']/@href)").partition("#")
    field = lxml.html.fromstring(staff.get(path).text).get_element_by_id(anchor)
    assert field.xpath("ancestor::form/@action") == [f"{path}/withdraw"]
