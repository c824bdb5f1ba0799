"""At every stage, the view loads all that Status shows before its template renders."""

from datetime import timedelta

import pytest

from portal import db
from portal.correspondence import service as correspondence
from portal.correspondence.models import DeliveryChannel
from portal.letters import service as letters
from portal.members.invitations.signers import Invitee
from portal.signoffs.requests.service import request_comments
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.sign_on.links import open_link
from tests.support.app import client_of
from tests.support.scenarios.corrections import amend
from tests.support.sessions import restore_step_up
from tests.support.statements import assert_no_statements_while_rendering

pytestmark = [pytest.mark.integration, pytest.mark.scenario(officers=1, now=True, stub_lists=False)]

DAY = timedelta(days=1)
POLLING = {"Rensho-Look": "live", "HX-Request": "true"}


def render_status(app, scenario, path=None):
    """Return Status for staff and for an officer: plain, with its details, and polled."""
    path, pages = path or f"/campaigns/{scenario.campaign_id}/status", []
    for user in (scenario.staff, scenario.officers[0]):
        client = client_of(app, user)
        for query, headers in (("", {}), ("?details=1", {}), ("", POLLING)):
            with assert_no_statements_while_rendering():
                response = client.get(path + query, headers=headers, follow_redirects=True)
            assert response.status_code == 200
            pages.append(response.text)
    return "".join(pages)


def open_round(scenario):
    return scenario.open("2/3", deadline=scenario.staff.at + 10 * DAY)


def test_draft_and_comments_render_without_statements(app, scenario):
    assert "Review and send" in render_status(app, scenario)
    invitees = [Invitee(scenario.member_ids[0], "Signer", "signer@company.example", "en", "")]
    due = scenario.staff.at + DAY
    db.run(request_comments, scenario.staff, letter_id=scenario.letter_id, invitees=invitees, due=due)
    assert "Comments due" in render_status(app, scenario)


def test_signing_renders_without_statements(app, scenario):
    round_ = open_round(scenario)
    db.run(open_link, scenario.staff, letter_id=scenario.letter_id)
    assert "Close link" in render_status(app, scenario)
    scenario.sign(0)
    scenario.sign(1)
    scenario.support("Outside Guild")
    pages = render_status(app, scenario)
    assert "Close signing now" in pages
    assert "Outside Guild" in pages
    amend(scenario)
    assert "Editorial corrections" in render_status(app, scenario)
    db.run(cancel_round, scenario.staff, round_id=round_.id, reason="Wrong recipient.")
    assert "Wrong recipient." in render_status(app, scenario)


def test_countersigning_and_sealing_render_without_statements(app, scenario):
    restore_step_up(app)
    open_round(scenario)
    scenario.carry()
    assert "Ready for your countersignature" in render_status(app, scenario)
    scenario.countersign()
    assert "Countersigning is complete" in render_status(app, scenario)
    scenario.reserve(app.extensions["rensho-installation"])
    assert "Sealing in progress" in render_status(app, scenario)


def test_issued_letter_and_supplement_render_without_statements(app_and_letter):
    app, issued = app_and_letter
    scenario = issued.scenario
    assert "Publish letter" in render_status(app, scenario)
    delivery = issued.run(correspondence.prepare_delivery, channel=DeliveryChannel.post, to_text="Legal")
    db.run(
        correspondence.dispatch_delivery,
        scenario.staff,
        delivery_id=delivery.id,
        at=scenario.staff.at,
        tracking="RR1",
    )
    assert "Dispatched" in render_status(app, scenario)
    issued.start_supplement()
    supplement = f"/rounds/{scenario.open('1').id}"
    assert "Supplement to" in render_status(app, scenario, supplement)
    issued.run(letters.withdraw_issue, reason="Settled.")
    assert "no supplement will be issued" in render_status(app, scenario, supplement)
