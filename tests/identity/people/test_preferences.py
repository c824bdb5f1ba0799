"""How a person reads: language, calendar, time zone, appearance; in pages at once, and in mail."""

import re
from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Forbidden, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Role
from portal.identity import service as identity
from portal.members import service as members
from portal.notifications import delivery, mailer
from tests.conftest import make_act
from tests.identity.pages import Browser, small_app

PASSWORD = "four ginkgo leaves on my desk"
EMAIL = "aya@mizuki.example"
ACCOUNT = {"name": "水城 彩", "language": "ja", "calendar": "", "timezone": "", "appearance": ""}


def make_person(language="ja"):
    act = system_actor(datetime.now(UTC))
    found = db.run(
        identity.create_person, act, email=EMAIL, name="水城 彩", language=language, password=PASSWORD
    )
    db.run(members.add_seat, act, person_id=found.id, member_id=None, roles=[Role.administrator])
    return found


@pytest.fixture
def person(database):
    return make_person()


@pytest.fixture
def browser(person, tmp_path):
    return Browser(small_app(tmp_path))


@pytest.fixture
def inside(browser):
    browser.sign_in(EMAIL, PASSWORD)
    return browser


def lang(html):
    return re.search(r'<html lang="([^"]+)"', html)[1]


def stored(person):
    return db.read(
        lambda session, _act: identity.get_people(session, [person.id])[person.id], system_actor(NOW)
    )


NOW = datetime.now(UTC)


def edit(person, **preferences):
    act = make_act(Role.viewer, person_id=person.id)
    return db.run(
        identity.edit_account, act, name=person.name, language=person.language, preferences=preferences
    )


def test_preferences_are_kept_and_taken_back(database):
    person = make_person()
    assert (person.calendar, person.timezone) == (None, None)
    changed = edit(person, calendar="era", timezone="Europe/Brussels", appearance="dark")
    assert (changed.calendar, changed.timezone) == ("era", "Europe/Brussels")
    changed = edit(person, calendar="", timezone="")
    assert (changed.calendar, changed.timezone) == (None, None)


@pytest.mark.parametrize(
    "wrong",
    [
        {"calendar": "lunar"},
        {"timezone": "Mars/Olympus"},
        {"timezone": "../../etc/passwd"},
        {"appearance": "pink"},
    ],
)
def test_a_preference_that_is_none_is_refused(database, wrong):
    with pytest.raises(ValidationError):
        edit(make_person(), **wrong)


def test_only_ones_own_language(database):
    with pytest.raises(Forbidden):
        db.run(identity.choose_language, system_actor(NOW), language="ja")
    person = make_person()
    act = make_act(Role.viewer, person_id=person.id)
    db.run(identity.choose_language, act, language="en")
    assert stored(person).language == "en"
    db.run(identity.choose_language, act, language="xx")
    assert stored(person).language == "en"


# --- the language of pages --------------------------------------------------------------------------


def test_a_strangers_choice_stays_in_the_cookie_and_the_persons_own_counts_after_sign_in(browser):
    browser.post("/language", language="en", page="/verify", next="/verify")
    assert lang(browser.get("/verify")) == "en"
    assert lang(browser.get("/sign-in")) == "en"
    browser.sign_in(EMAIL, PASSWORD)
    assert lang(browser.get("/account")) == "ja"  # as it is stored with the person
    browser.post("/sign-out", page="/account")
    assert lang(browser.get("/sign-in")) == "ja"  # the same eyes


def test_switching_while_signed_in_is_kept_with_the_person(inside, person):
    assert inside.post("/language", language="en", page="/account", next="/account") == "/account"
    assert lang(inside.get("/account")) == "en"
    assert stored(person).language == "en"
    other = Browser(inside.client.application)
    other.sign_in(EMAIL, PASSWORD)  # another browser, of the same person
    assert lang(other.get("/account")) == "en"
    inside.post("/language", language="xx", page="/account", next="/account")
    assert stored(person).language == "en"


def test_a_get_does_not_switch(inside, person):
    answer = inside.client.get("/language?language=en")
    assert answer.status_code == 405
    assert stored(person).language == "ja"


def test_refusals_are_in_the_persons_language(inside):
    assert "ページが見つからない" in inside.get("/nothing-here", 404)
    inside.post("/language", language="en", page="/account", next="/account")
    assert "This page does not exist" in inside.get("/nothing-here", 404)


def test_what_was_done_is_said_in_the_language_just_chosen(inside):
    inside.post("/account", **{**ACCOUNT, "language": "en"})
    assert "Account updated." in inside.get("/account")


# --- dates, zones, appearance -----------------------------------------------------------------------


def test_dates_of_pages_at_once(inside):
    year = datetime.now(UTC).year
    assert f"{year}年" in inside.get("/account")
    inside.post("/account", **{**ACCOUNT, "calendar": "era"})
    page = inside.get("/account")
    assert f"令和{year - 2018}年" in re.sub(r"<option.*?</option>", "", page)
    assert f"{year}年" not in re.sub(r"<option.*?</option>", "", page)


def test_zone_of_pages_at_once(inside):
    assert 'class="zone">JST<' in inside.get("/account")
    inside.post("/account", **{**ACCOUNT, "timezone": "America/Los_Angeles"})
    page = inside.get("/account")
    assert 'class="zone">JST<' not in page
    assert re.search(r'class="zone">P[SD]T<', page)


def test_appearance(inside):
    assert "data-theme" not in inside.get("/account").split("<head>")[0]
    for wanted in ("dark", "light"):
        inside.post("/account", **{**ACCOUNT, "appearance": wanted})
        assert f'data-theme="{wanted}"' in inside.get("/account").split("<head>")[0]
    inside.post("/account", **ACCOUNT)
    assert "data-theme" not in inside.get("/account").split("<head>")[0]


def test_a_wrong_choice_is_told_at_its_field(inside, person):
    page = inside.post("/account", 422, **{**ACCOUNT, "timezone": "Mars/Olympus"})
    assert 'id="timezone-error"' in page
    assert stored(person).timezone is None


def test_the_associations_calendar_where_nobody_chose(inside, person):
    act = make_act(Role.administrator, person_id=person.id)
    names = {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"}
    db.run(
        members.set_association,
        act,
        names=names,
        code="FCA",
        address={},
        contact="x@a.example",
        choices={"calendar": "era"},
    )
    assert "令和" in re.sub(r"<option.*?</option>", "", inside.get("/account"))
    inside.post("/account", **{**ACCOUNT, "calendar": "western"})
    assert "令和" not in re.sub(r"<option.*?</option>", "", inside.get("/account"))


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


def composed(person, language):
    mail = mailer.get_mailer()
    return delivery.render_email("signoffs/opened", language, OPENED, mail, mail.reader(person.email))


def test_mail_is_written_as_its_reader_reads(browser, person):
    _, text = composed(person, "ja")
    assert text.startswith("株式会社水城\n水城 彩 様\n\n")
    assert "2026年12月18日（金）17:00 JST" in text
    edit(person, calendar="era", timezone="Europe/Brussels")
    assert "令和8年12月18日（金）9:00 CET" in composed(person, "ja")[1]
    english = composed(person, "en")[1]
    assert english.startswith("To Mizuki K.K.\nDear 水城 彩,\n\n")
    assert "Fri, 18 Dec 2026, 09:00 CET" in english


def test_mail_to_an_address_without_an_account(browser):
    mail = mailer.get_mailer()
    assert mail.reader("nobody@nowhere.example") == mailer.RecipientPreferences("Asia/Tokyo", era=False)


def test_a_message_is_not_greeted_twice(browser, person):
    for template, more in {
        "signoffs/complete": {},
        "works/returned": {"reason": "One title.", "campaign_id": "c"},
        "works/claimed": {"count": 3, "campaign_id": "c"},
        "letters/issued": {"reference": "FCA-2026-0001", "issue_id": "i"},
    }.items():
        values = {**OPENED, **more}
        _, text = delivery.render_email(template, "ja", values, mailer.get_mailer())
        assert text.count("様") == 1, template
        assert "御中" not in text, template
        del values["reader"]  # queued before people were greeted
        _, text = delivery.render_email(template, "ja", values, mailer.get_mailer())
        assert "様" not in text, template


def test_the_preview_is_what_a_mail_would_be(inside):
    inside.post("/account", **{**ACCOUNT, "calendar": "era"})
    page = inside.get("/account")
    assert "水城 彩 様" in page
    assert msg("Request concerning our members’ works").render("ja") in page


def test_times_are_typed_in_the_persons_zone(inside):
    from portal.correspondence.views.base import form_time_to_utc

    inside.post("/account", **{**ACCOUNT, "timezone": "America/New_York"})
    with inside.client:
        inside.client.get("/account")
        assert form_time_to_utc(datetime(2026, 1, 2, 12, 0)) == datetime(2026, 1, 2, 17, 0, tzinfo=UTC)
