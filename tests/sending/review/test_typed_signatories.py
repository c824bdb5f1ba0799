"""Signatories typed into the text are confirmed or reported on every route that opens a round."""

from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.campaigns.models import Participation
from portal.campaigns.participation import invite_members
from portal.drafting import working_copy
from portal.letters.preflight import service as preflight
from tests.support.sending.staff_pages import open_review, press

NAME = "Withdrawn Wharf Ltd"
CHECKBOX = 'name="accept_typed_signatories"'


def type_signatories(office):
    office.edit("Yours sincerely,", f"Yours sincerely,<br>Acme, Inc.<br>{NAME}")


def invite_and_publish(office):
    staff, letter = office.staff, office.letter
    arguments = {"campaign_id": letter.campaign_id, "member_ids": [office.members["Acme, Inc."]]}
    db.run(invite_members, staff, **arguments)
    copy = db.read(working_copy.get_working_copy, staff, letter_id=letter.id)["en"]
    return db.run(
        working_copy.publish_revision, staff, letter_id=letter.id, versions={"en": copy.version}, note=""
    )


@pytest.mark.variation
def test_review_sends_typed_signatories_only_when_confirmed(office_site, office):
    assert CHECKBOX not in open_review(office_site)
    type_signatories(office)
    page = open_review(office_site)
    assert f"“Acme, Inc. / {NAME}”" in page
    page = press(office_site, page, 409, send="1", message="Thank you.")
    assert CHECKBOX in page
    assert "Thank you." in page
    assert office.column("SELECT id FROM round") == []
    press(office_site, page, 303, send="1", accept_typed_signatories="y")


@pytest.mark.variation
@pytest.mark.parametrize("route", ["send", "rounds"])
def test_api_rejects_typed_signatories_or_reports_them_on_request(app, office, route):
    type_signatories(office)
    scopes = [Scope.requests_write, Scope.rounds_write]
    token = db.run(tokens.create_token, office.staff, name="CRM", valid_for=timedelta(days=1), scopes=scopes)
    body = {"rule": "1", "deadline": (office.staff.at + timedelta(days=3)).isoformat()}
    if route == "send":
        path = "/api/v1/letters/send"
        signer = {"company": "Acme", "name": "Jane Smith", "email": "jane@acme.example"}
        body |= {"letter_id": office.letter.id, "signers": [signer]}
    else:
        path = f"/api/v1/revisions/{invite_and_publish(office).id}/rounds"
        db.run(
            lambda session, _actor: session.execute(sa.update(Participation).values(state="joined")).close(),
            office.staff,
        )
    client, headers = app.test_client(), {"Authorization": f"Bearer {token.secret}"}
    rejected = client.post(path, json=body, headers=headers)
    assert (rejected.status_code, NAME in rejected.text) == (409, True)
    (notice,) = client.post(path, json=body | {"accept_typed_signatories": True}, headers=headers).json[
        "notices"
    ]
    assert (notice["code"], NAME in notice["message"]) == ("typed_signatories", True)


def test_summary_before_countersigning_quotes_typed_signatories(app, office):
    type_signatories(office)
    installation = app.extensions["rensho-installation"]
    findings = db.read(
        preflight.check_round, office.staff, round_id=office.send().id, installation=installation
    )
    (finding,) = (finding for finding in findings if finding.code == "typed_signatories")
    assert NAME in str(finding.message)
    assert not finding.blocking
