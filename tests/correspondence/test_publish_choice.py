"""Publish offers now or later, and has no default for a letter that announces an embargo."""

from datetime import UTC, date, datetime

import pytest

from portal import db
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.service import record_delivery
from portal.letters import service as letters
from portal.letters.publishing import is_embargo_legend, suggest_time
from tests.api.scenario import create_api_client
from tests.support.app import client_of
from tests.support.client import Page
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.signing import click

LEGEND = "報道解禁：2999年1月20日"


@pytest.fixture
def embargoed(app, make_scenario):
    """Return the application and a sealed letter whose Japanese text has `LEGEND`."""
    scenario = make_scenario(6, officers=1)
    scenario.publish(change=lambda code, text: f"{text}\n\n{LEGEND}" if code == "ja" else text)
    return app, IssuedLetterFixture(scenario, app.extensions["rensho-installation"])


def read_choice(page):
    return Page(page).find_form("until").values


def get_outcome(issued):
    return issued.run(letters.get_issue).state, db.fetch(letters.get_embargo_end, issued.letter.id)


@pytest.mark.parametrize(
    "line",
    [
        "EMBARGOED UNTIL 20 JANUARY 2999, 09:00 CET",
        "Embargoed",
        "**Strictly under embargo**",
        "Press release – embargo: Monday, 00:01",
        "Not for publication or broadcast before noon on 3 May",
        "Hold for release",
        "【情報解禁】1月20日（水）9時",
        "解禁日時：1月20日",
        "1月20日9時解禁",
        "1月20日まで公表不可",
    ],
)
def test_embargo_legend_is_recognised(line):
    assert is_embargo_legend(line)


@pytest.mark.parametrize(
    "line",
    [
        "For immediate release",
        "Embargoed goods are held at the port.",
        "We ask you to lift the trade embargo.",
        "Do not extend the embargo until you have consulted us.",
        "副業の解禁を求めます。",
    ],
)
def test_other_lines_are_not_embargo_legends(line):
    assert not is_embargo_legend(line)


def test_embargoed_letter_waits_for_a_choice(embargoed):
    app, issued = embargoed
    staff = client_of(app, issued.scenario.staff)
    status = staff.get(f"/rounds/{issued.round.id}")
    assert "when" not in read_choice(status)
    assert LEGEND in status.text
    refused = click(staff, status, "Publish letter", with_press="1")
    assert (refused.status_code, read_choice(refused)["with_press"]) == (422, "1")
    api, path = create_api_client(app), f"/api/v1/issues/{issued.letter.id}/publish"
    answer = api.post(path)
    assert (answer.status_code, [one["where"] for one in answer.json["problems"]]) == (422, ["when"])
    assert get_outcome(issued) == ("sealed", None)
    assert api.post(path, json={"when": "later", "until": "2099-01-20T08:00:00Z"}).status_code == 200
    assert get_outcome(issued) == ("sealed", datetime(2099, 1, 20, 8, tzinfo=UTC))
    assert api.post(path).status_code == 409
    click(staff, staff.get(status.request.path), "Cancel embargo")
    assert api.post(path, json={"when": "now"}).json["state"] == "published"


@pytest.mark.parametrize(
    ("legend", "hour"),
    [(None, 9), ("EMBARGOED UNTIL 20 JANUARY, 15:00 CET", 14), ("Embargoed until 3:00 pm CET", None)],
)
def test_offered_time_is_never_before_the_embargo_ends(legend, hour):
    start = datetime(2099, 1, 20, tzinfo=UTC)
    assert suggest_time(start, legend) == (hour and start.replace(hour=hour))


@pytest.fixture
def dated(app, make_scenario, request):
    """Yield the application and a sealed letter whose author gave it the parameter's date."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("portal.signoffs.rounds.frame.find_later_date", lambda *_: request.param)
        patch.setattr("portal.letters.preflight.service.check_deadlines", lambda *_, **__: ())
        yield app, IssuedLetterFixture(make_scenario(6, officers=1), app.extensions["rensho-installation"])


@pytest.mark.parametrize("dated", [date(2099, 1, 20)], indirect=True)
def test_later_date_is_sealed_and_offered_for_publication(dated):
    app, issued = dated
    record = issued.run(letters.get_issue).editions[0].projection
    assert record["date"] < record["later_date"] == "2099-01-20"
    assert "2099" not in record["reference"]
    staff = client_of(app, issued.scenario.staff)
    status = staff.get(f"/rounds/{issued.round.id}")
    assert (read_choice(status).get("when"), read_choice(status)["until"]) == (None, "2099-01-20T09:00")
    assert click(staff, status, "Publish letter").status_code == 422
    click(staff, status, "Publish letter", when="now")
    assert get_outcome(issued) == ("published", None)
    page = staff.get(f"/letters/{record['reference']}").text
    assert "2099" in page.partition('<article class="paper"')[2].partition("</p>")[0]


@pytest.mark.variation
@pytest.mark.parametrize("dated", [date(2099, 1, 20)], indirect=True)
def test_letter_is_offered_for_copying_under_its_printed_date(dated):
    app, issued = dated
    assert " · 20 Jan 2099</option>" in client_of(app, issued.scenario.staff).get("/letters/new").text


@pytest.mark.variation
@pytest.mark.parametrize("dated", [date(2020, 1, 20)], indirect=True)
def test_date_that_has_passed_at_issue_is_not_printed(dated):
    assert "later_date" not in dated[1].run(letters.get_issue).editions[0].projection


def test_typed_time_never_publishes_now_and_can_be_changed(app_and_letter):
    app, issued = app_and_letter
    staff = client_of(app, issued.scenario.staff)
    status = staff.get(f"/rounds/{issued.round.id}")
    assert read_choice(status)["when"] == "now"
    assert click(staff, status, "Publish letter", when="later").status_code == 422
    refused = click(staff, status, "Publish letter", until="2099-01-20T09:00")
    assert get_outcome(issued) == ("sealed", None)
    status = click(staff, refused, "Publish letter", when="later")
    assert get_outcome(issued) == ("sealed", datetime(2099, 1, 20, 0, tzinfo=UTC))
    assert read_choice(status)["until"] == "2099-01-20T09:00"
    click(staff, status, "Change publication time", until="2099-01-21T09:00")
    assert get_outcome(issued) == ("sealed", datetime(2099, 1, 21, 0, tzinfo=UTC))


def test_supplement_offers_publish_only_after_its_letter(app_and_letter):
    app, issued = app_and_letter
    supplement, staff = issued.issue_supplement(3), client_of(app, issued.scenario.staff)
    sent = ManualDelivery(channel=DeliveryChannel.post, to_text="Head office", at=issued.scenario.staff.at)
    issued.run(record_delivery, issue_id=supplement.id, sent=sent)
    later = {"when": "later", "until": "2099-01-20T09:00"}
    click(staff, staff.get(f"/rounds/{issued.letter.round_id}"), "Publish letter", **later)
    status, action = staff.get(f"/rounds/{supplement.round_id}").text, f"/issues/{supplement.id}/publish"
    assert f"Publish {issued.letter.reference} first" in status
    assert action not in status + staff.get(f"/issues/{supplement.id}").text


@pytest.mark.variation
@pytest.mark.parametrize("dated", [date(2099, 1, 20)], indirect=True)
def test_supplement_cites_the_later_date_but_does_not_bear_it(dated):
    record = dated[1].issue_supplement(3).editions[0].projection
    assert (record.get("later_date"), record["supplements"]["later_date"]) == (None, "2099-01-20")
