"""User preferences (language, calendar, time zone, appearance) and their effect on pages and email."""

import re
from datetime import UTC, datetime
from zoneinfo import ZoneInfo

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Forbidden, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.identity.people.service import choose_language, create_person, edit_account, get_people
from portal.members.registry.service import set_association
from portal.members.seats.service import add_seat
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from tests.support.actors import make_actor
from tests.support.factories import PASSWORD
from tests.support.sessions import AccountBrowser

EMAIL = "aya@mizuki.example"
ACCOUNT = {"name": "水城 彩", "language": "ja", "calendar": "", "timezone": "", "appearance": ""}


def make_person(language="ja"):
    actor = system_actor(datetime.now(UTC))
    person = db.run(create_person, actor, email=EMAIL, name="水城 彩", language=language, password=PASSWORD)
    db.run(add_seat, actor, person_id=person.id, member_id=None, roles=[Role.administrator])
    return person


@pytest.fixture
def person(database):
    return make_person()


@pytest.fixture
def browser(app, person):
    return AccountBrowser(app)


@pytest.fixture
def signed_in(browser):
    browser.sign_in(EMAIL, PASSWORD)
    return browser


def page_language(html):
    return re.search(r'<html lang="([^"]+)"', html)[1]


def load_person(person):
    return db.read(lambda session, _actor: get_people(session, [person.id])[person.id], system_actor(NOW))


NOW = datetime.now(UTC)


def edit_preferences(person, **preferences):
    actor = make_actor(Role.viewer, person_id=person.id)
    return db.run(edit_account, actor, name=person.name, language=person.language, preferences=preferences)


def test_preferences_can_be_set_and_cleared(database):
    person = make_person()
    assert (person.calendar, person.timezone) == (None, None)
    changed = edit_preferences(person, calendar="era", timezone="Europe/Brussels", appearance="dark")
    assert (changed.calendar, changed.timezone) == ("era", "Europe/Brussels")
    changed = edit_preferences(person, calendar="", timezone="")
    assert (changed.calendar, changed.timezone) == (None, None)


@pytest.mark.parametrize(
    "invalid",
    [
        {"calendar": "lunar"},
        {"timezone": "Mars/Olympus"},
        {"timezone": "../../etc/passwd"},
        {"appearance": "pink"},
    ],
)
def test_invalid_preference_is_rejected(database, invalid):
    with pytest.raises(ValidationError):
        edit_preferences(make_person(), **invalid)


def test_choosing_language_requires_user_and_ignores_unknown_language(database):
    with pytest.raises(Forbidden):
        db.run(choose_language, system_actor(NOW), language="ja")
    person = make_person()
    actor = make_actor(Role.viewer, person_id=person.id)
    db.run(choose_language, actor, language="en")
    assert load_person(person).language == "en"
    db.run(choose_language, actor, language="xx")
    assert load_person(person).language == "en"


# --- the language of pages --------------------------------------------------------------------------


@pytest.mark.variation
def test_account_language_replaces_anonymous_choice_after_sign_in(browser):
    browser.post("/language", language="en", page="/verify", next="/verify")
    assert page_language(browser.get("/verify")) == "en"
    assert page_language(browser.get("/sign-in")) == "en"
    browser.sign_in(EMAIL, PASSWORD)
    assert page_language(browser.get("/account")) == "ja"  # The account's saved language.
    browser.post("/sign-out", page="/account")
    assert page_language(browser.get("/sign-in")) == "ja"  # The same user is still at the browser.


@pytest.mark.variation
def test_language_chosen_while_signed_in_is_saved_to_account(signed_in, person):
    assert signed_in.post("/language", language="en", page="/account", next="/account") == "/account"
    assert page_language(signed_in.get("/account")) == "en"
    assert load_person(person).language == "en"
    other_browser = AccountBrowser(signed_in.client.application)
    other_browser.sign_in(EMAIL, PASSWORD)
    assert page_language(other_browser.get("/account")) == "en"
    signed_in.post("/language", language="xx", page="/account", next="/account")
    assert load_person(person).language == "en"


@pytest.mark.variation
def test_get_request_does_not_change_language(signed_in, person):
    response = signed_in.client.get("/language?language=en")
    assert response.status_code == 405
    assert load_person(person).language == "ja"


@pytest.mark.variation
def test_error_pages_use_account_language(signed_in):
    assert "ページが見つからない" in signed_in.get("/nothing-here", 404)
    signed_in.post("/language", language="en", page="/account", next="/account")
    assert "This page does not exist" in signed_in.get("/nothing-here", 404)


@pytest.mark.variation
def test_confirmation_message_uses_newly_chosen_language(signed_in):
    signed_in.post("/account", **{**ACCOUNT, "language": "en"})
    assert "Account updated." in signed_in.get("/account")


# --- dates, zones, appearance -----------------------------------------------------------------------


def test_calendar_preference_applies_to_pages_immediately(signed_in):
    year = datetime.now(ZoneInfo("Asia/Tokyo")).year
    assert f"{year}年" in signed_in.get("/account")
    signed_in.post("/account", **{**ACCOUNT, "calendar": "era"})
    page = signed_in.get("/account")
    assert f"令和{year - 2018}年" in re.sub(r"<option.*?</option>", "", page)
    assert f"{year}年" not in re.sub(r"<option.*?</option>", "", page)


@pytest.mark.variation
def test_time_zone_preference_applies_to_pages_immediately(signed_in):
    assert 'class="zone">JST<' in signed_in.get("/account")
    signed_in.post("/account", **{**ACCOUNT, "timezone": "America/Los_Angeles"})
    page = signed_in.get("/account")
    assert 'class="zone">JST<' not in page
    assert re.search(r'class="zone">P[SD]T<', page)


@pytest.mark.variation
def test_appearance_preference_sets_page_theme(signed_in):
    assert "data-theme" not in signed_in.get("/account").split("<head>")[0]
    for theme in ("dark", "light"):
        signed_in.post("/account", **{**ACCOUNT, "appearance": theme})
        assert f'data-theme="{theme}"' in signed_in.get("/account").split("<head>")[0]
    signed_in.post("/account", **ACCOUNT)
    assert "data-theme" not in signed_in.get("/account").split("<head>")[0]


@pytest.mark.variation
def test_invalid_time_zone_shows_field_error(signed_in, person):
    page = signed_in.post("/account", 422, **{**ACCOUNT, "timezone": "Mars/Olympus"})
    assert 'id="timezone-error"' in page
    assert load_person(person).timezone is None


@pytest.mark.variation
def test_association_calendar_applies_unless_user_chooses_one(signed_in, person):
    actor = make_actor(Role.administrator, person_id=person.id)
    names = {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"}
    db.run(
        set_association,
        actor,
        names=names,
        code="FCA",
        address={},
        contact="x@a.example",
        choices={"calendar": "era"},
    )
    assert "令和" in re.sub(r"<option.*?</option>", "", signed_in.get("/account"))
    signed_in.post("/account", **{**ACCOUNT, "calendar": "western"})
    assert "令和" not in re.sub(r"<option.*?</option>", "", signed_in.get("/account"))


# --- mail -------------------------------------------------------------------------------------------

OPENED = {
    "subject": {"en": "Your model", "ja": "貴社モデルについて"},
    "member": {"en": "Mizuki K.K.", "ja": "株式会社水城"},
    "reader": "水城 彩",
    "revision": 1,
    "revision_digest": "sha256:00",
    "round_id": "r",
    "deadline": "2026-12-18T08:00:00.000000Z",
}


def render_opened_mail(person, language):
    mail = mailer.get_mailer()
    return render_email("signoffs/opened", language, OPENED, mail, mail.reader(person.email))


def test_email_uses_recipients_calendar_and_time_zone(browser, person):
    _, text = render_opened_mail(person, "ja")
    assert text.startswith("株式会社水城\n水城 彩 様\n\n")
    assert "2026年12月18日（金）17:00 JST" in text
    edit_preferences(person, calendar="era", timezone="Europe/Brussels")
    assert "令和8年12月18日（金）9:00 CET" in render_opened_mail(person, "ja")[1]
    english = render_opened_mail(person, "en")[1]
    assert english.startswith("To Mizuki K.K.\nDear 水城 彩,\n\n")
    assert "Fri, 18 Dec 2026, 09:00 CET" in english


@pytest.mark.variation
def test_recipient_without_account_gets_default_preferences(browser):
    mail = mailer.get_mailer()
    assert mail.reader("nobody@nowhere.example") == mailer.RecipientPreferences("Asia/Tokyo", era=False)


@pytest.mark.variation
def test_email_greets_recipient_at_most_once(browser, person):
    for template, extra in {
        "signoffs/complete": {},
        "works/returned": {"reason": "One title.", "campaign_id": "c"},
        "works/possible_matches": {"count": 3, "campaign_id": "c", "name": "Index"},
        "works/claimed": {"count": 3, "campaign_id": "c"},
        "letters/issued": {"reference": "FCA-2026-0001", "issue_id": "i"},
    }.items():
        values = {**OPENED, **extra}
        _, text = render_email(template, "ja", values, mailer.get_mailer())
        assert text.count("様") == 1, template
        assert "御中" not in text, template
        del values["reader"]  # Queued by a version without personal greetings.
        _, text = render_email(template, "ja", values, mailer.get_mailer())
        assert "様" not in text, template


@pytest.mark.variation
def test_account_page_shows_email_preview(signed_in):
    signed_in.post("/account", **{**ACCOUNT, "calendar": "era"})
    page = signed_in.get("/account")
    assert "水城 彩 様" in page
    assert msg("Request concerning our members’ works").render("ja") in page


def test_form_times_are_interpreted_in_users_time_zone(signed_in):
    from portal.correspondence.views.base import form_time_to_utc

    signed_in.post("/account", **{**ACCOUNT, "timezone": "America/New_York"})
    with signed_in.client:
        signed_in.client.get("/account")
        assert form_time_to_utc(datetime(2026, 1, 2, 12, 0)) == datetime(2026, 1, 2, 17, 0, tzinfo=UTC)
