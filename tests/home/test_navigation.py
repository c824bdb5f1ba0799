"""Where Home and the campaign tabs lead."""

import re
from datetime import UTC, datetime, timedelta

import pytest
from flask import render_template_string

from portal import db
from portal.campaigns import service as campaigns
from portal.core.i18n.messages import msg
from portal.drafting.wizard import service as wizard
from portal.drafting.wizard.steps import WizardStep
from tests.support.app import client_with_new_seat
from tests.support.scenario import build_scenario
from tests.support.scenarios import link_signer
from tests.support.sessions import client_for
from tests.support.works.sample_lists import make_works_scenario

NOW = datetime.now(UTC)


@pytest.mark.variation
def test_campaign_tabs_redirect_to_current_letter_and_vote(app):
    scenario = build_scenario(2, at=NOW - timedelta(days=1))
    staff = client_for(app, scenario.staff.person_id)
    campaign = f"/campaigns/{scenario.campaign_id}"
    assert staff.get(f"{campaign}/status").status_code == 200
    assert re.search(r'href="/drafts/\w+/review"', staff.get("/").text)

    scenario.open("2/3", deadline=NOW + timedelta(days=4))
    assert re.fullmatch(r"/rounds/\w+", staff.get(f"{campaign}/status").location)
    assert re.fullmatch(r"/revisions/\w+", staff.get(f"{campaign}/letter").location)
    assert "/review" not in staff.get("/").text


@pytest.mark.variation
def test_campaign_summary_is_shown_until_there_is_a_letter(app):
    scenario = make_works_scenario()
    current = db.read(campaigns.get_campaign, scenario.staff, scenario.campaign_id)
    db.run(
        campaigns.update_campaign,
        scenario.staff,
        campaign_id=current.id,
        title=current.title,
        addressee=current.addressee,
        order_rule=current.order_rule,
        summary={"en": "Tariffs on toys."},
    )
    client = client_with_new_seat(app, scenario.asked)
    assert "Tariffs on toys." in client.get(f"/campaigns/{current.id}/letter", follow_redirects=True).text


def test_paused_questionnaire_is_the_next_step_until_it_is_cleared(app):
    scenario = make_works_scenario()
    staff, case = client_with_new_seat(app, scenario.staff), f"/campaigns/{scenario.campaign_id}"
    scope, answers = {"campaign_id": scenario.campaign_id}, {"jurisdictions": ["jp"]}
    db.run(wizard.save_step, scenario.staff, **scope, step=WizardStep.law, answers=answers, version=0)
    for path in ("/", f"{case}/status"):
        assert f'href="{case}/brief"' in staff.get(path).text
    assert staff.get(f"{case}/letter").location == f"{case}/brief"

    db.run(wizard.reset_wizard, scenario.staff, **scope, brief={}, version=1)
    assert "Write or upload the letter." in staff.get("/").text


@pytest.mark.variation
def test_contact_with_the_recipient_can_be_noted_before_the_first_letter(app):
    scenario = make_works_scenario()
    staff, case = client_with_new_seat(app, scenario.staff), f"/campaigns/{scenario.campaign_id}"
    assert f'href="{case}/correspondence">Correspondence<' in staff.get(f"{case}/status").text
    assert staff.get(f"{case}/correspondence").text.count("Add note") == 1


@pytest.mark.variation
def test_letter_link_redirects_a_member_to_the_signing_page(site, round_id):
    path = f"/campaigns/{site.scenario.campaign_id}/letter"
    response = site.client(site.member(0)).get(path, follow_redirects=True)
    assert response.request.path == f"/rounds/{round_id}/sign"


@pytest.mark.integration
def test_email_code_session_sees_only_accessible_links(site, round_id):
    signer = link_signer.request_signer(site, round_id)
    receipt = signer.confirm(signer.start()).text
    campaign = f"/campaigns/{site.scenario.campaign_id}"
    pages = (
        receipt,
        signer.client.get(campaign).text,
        signer.client.get(f"{campaign}/letter", follow_redirects=True).text,
    )
    assert 'aria-label="Main"' not in receipt
    for link in set(re.findall(r'(?:<a [^>]*href|role="search"[^>]*action)="(/[^"#]*)', "".join(pages))):
        if "?exhibit=" in link:  # The scenario stores no files.
            continue
        response = signer.client.get(link, follow_redirects=True)
        assert (response.status_code, response.request.path == "/sign-in") == (200, False), link


@pytest.mark.variation
def test_a_name_that_ends_a_sentence_has_one_full_stop(app):
    template = '{{ _("Signed by %(name)s.", name="Aoba Inc.") }} {{ message }}'
    with app.test_request_context():
        text = render_template_string(template, message=msg("Ask %(name)s. Wait...", name="Botan Ltd."))
    assert text == "Signed by Aoba Inc. Ask Botan Ltd. Wait..."
