"""Where Home and the campaign tabs lead."""

import re
from datetime import UTC, datetime, timedelta

from flask import render_template_string

from portal import db
from portal.campaigns import service as campaigns
from portal.core.i18n.messages import msg
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, small_app
from tests.signoffs.stage import build_scenario
from tests.support.sessions import client_for
from tests.works.sample_lists import make_works_scenario

NOW = datetime.now(UTC)


def test_tabs_lead_straight_to_the_letter_and_its_status(sqlite_database, tmp_path):
    app = small_app(tmp_path, sqlite_database)
    scenario = build_scenario(2, at=NOW - timedelta(days=1))
    staff = client_for(app, scenario.staff.person_id)
    campaign = f"/campaigns/{scenario.campaign_id}"
    assert staff.get(f"{campaign}/status").location == f"{campaign}/board"
    assert re.search(r'href="/drafts/\w+/review"', staff.get("/").text)

    scenario.open("2/3", deadline=NOW + timedelta(days=4))
    assert re.fullmatch(r"/rounds/\w+", staff.get(f"{campaign}/status").location)
    assert re.fullmatch(r"/revisions/\w+", staff.get(f"{campaign}/letter").location)
    assert "/review" not in staff.get("/").text


def test_an_invited_member_reads_the_summary_before_it_answers(sqlite_database, tmp_path):
    app = small_app(tmp_path, sqlite_database)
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
    text = text_of(page(client_with_new_seat(app, scenario.asked).get("/", follow_redirects=True).text))
    assert text.index("Tariffs on toys.") < text.index("Does your company take part?")


def test_a_name_that_ends_a_sentence_has_one_full_stop(sqlite_database, tmp_path):
    template = '{{ _("Signed by %(name)s.", name="Aoba Inc.") }} {{ message }}'
    with small_app(tmp_path, sqlite_database).test_request_context():
        text = render_template_string(template, message=msg("Ask %(name)s. Wait...", name="Botan Ltd."))
    assert text == "Signed by Aoba Inc. Ask Botan Ltd. Wait..."
