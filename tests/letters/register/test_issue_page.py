"""The actions on an issued letter's page work, even from a stale browser tab."""

import pytest

from portal.letters import service as letters
from tests.support.app import client_of
from tests.support.client import submit


@pytest.mark.variation
def test_withdraw_letter_action_is_offered_to_staff_but_not_officers(issued_by_link):
    path = f"/issues/{issued_by_link.issue.id}"
    assert f"{path}/withdraw" in client_of(issued_by_link.app, issued_by_link.scenario.staff).get(path).text
    assert (
        f"{path}/withdraw"
        not in client_of(issued_by_link.app, issued_by_link.scenario.officers[0]).get(path).text
    )


def test_publishing_a_withdrawn_letter_shows_its_page_with_the_reason(issued_by_link):
    issued_by_link.run(letters.withdraw_issue, reason="The dispute was settled.")
    path = f"/issues/{issued_by_link.issue.id}"
    response = submit(
        client_of(issued_by_link.app, issued_by_link.scenario.staff), f"{path}/publish", on=path, confirm="1"
    )
    assert response.status_code == 409
    assert "no longer available" in response.text
    assert "The dispute was settled." in response.text


@pytest.mark.variation
def test_countersigning_again_does_not_promise_more_emails(issued_by_link):
    officer, path = (
        client_of(issued_by_link.app, issued_by_link.scenario.officers[0]),
        f"/rounds/{issued_by_link.issue.round_id}",
    )
    digests = {
        "revision": issued_by_link.scenario.round.revision_digest,
        "frame": issued_by_link.scenario.round.frame_digest,
    }
    page = officer.get(submit(officer, f"{path}/issue", on=path, **digests).location).text
    assert "This letter has already been issued." in page
    assert "It will be emailed" not in page
