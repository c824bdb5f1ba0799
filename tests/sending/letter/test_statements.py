"""Switching between a letter and a statement, and what staff are told before a statement is sent."""

from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.campaigns import service as campaigns
from portal.core.errors import ValidationError
from portal.letters.preflight.service import check_statement
from portal.letters.record.schema import Consent, ScheduledWork
from portal.signoffs.rounds.closing import cancel_round
from tests.support.scenarios.office import set_addressee
from tests.support.sending.staff_pages import open_review


def is_statement(office):
    return db.read(campaigns.get_campaign, office.staff, office.letter.campaign_id).is_statement


@pytest.mark.variation
def test_letter_cannot_become_a_statement_until_signing_is_cancelled(office_on_each_database):
    office = office_on_each_database
    view = office.send()
    with pytest.raises(ValidationError):
        set_addressee(office, {})
    db.run(cancel_round, office.staff, round_id=view.id, reason="It will be a statement.")
    set_addressee(office, {})
    assert is_statement(office)


@pytest.mark.variation
def test_settings_page_makes_a_statement_only_if_the_box_is_ticked(office_site, office):
    path, fields = f"/campaigns/{office.letter.campaign_id}/edit", {"title_en": "T", "order_rule": "gojuon"}
    assert (
        "Enter the recipient’s name."
        in office_site.post(office.staff, path, 422, **fields, addressee_en="").text
    )
    office_site.post(
        office.staff, path, **fields, statement="y", addressee_en="Ministry", recipients="Agency"
    )
    assert is_statement(office)
    assert "salutation" not in lxml.html.fromstring(open_review(office_site)).text_content()
    office_site.post(office.staff, path, **fields, addressee_en="Ministry")
    assert not is_statement(office)


def test_api_makes_a_statement_only_on_request(app, office):
    scopes, valid_for = [Scope.campaigns_write], timedelta(days=1)
    token = db.run(tokens.create_token, office.staff, name="CRM", valid_for=valid_for, scopes=scopes)

    def create(**addressee):
        body = {"title": {"en": "Fees"}, "addressee": addressee}
        headers = {"Authorization": f"Bearer {token.secret}"}
        return app.test_client().post("/api/v1/campaigns", json=body, headers=headers)

    assert create(names={}).status_code == 422
    assert create(names={"en": "Ministry"}, statement=True).status_code == 422
    assert create(names={}, statement=True).json["addressee"]["statement"] is True


@pytest.mark.parametrize(("names", "fixes"), [({}, ["exhibit", "works"]), ({"en": "Ministry"}, [])])
def test_recipient_only_exhibits_and_works_are_reported_for_a_statement(names, fixes):
    exhibits = [{"number": 1}, {"number": 2, "addressee_only": True}]
    record = {"addressee": {"names": names}, "sections": {}, "exhibits": exhibits}
    work = ScheduledWork(
        owners=(),
        title="Paper Moon",
        titles={},
        kind="film",
        year=None,
        identifiers=(),
        consent=Consent.addressee,
    )
    assert [finding.fix for finding in check_statement(record, [work])] == fixes
