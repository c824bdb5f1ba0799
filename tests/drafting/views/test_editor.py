"""The page on which the draft is written: kept by itself while somebody writes, shown before it is saved."""

import re
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from flask import Flask

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.identity import service as identity
from tests.application.html_checks import ValidatingClient, page, text_of
from tests.application.small_app import client_of, client_with_new_seat
from tests.conftest import make_act
from tests.signoffs.stage import SignoffScenario, build_scenario

BY_ITSELF = {"HX-Request": "true"}


@pytest.fixture
def stage(app: Flask) -> SignoffScenario:
    return build_scenario(2)


def fields(html: str) -> dict[str, str]:
    """The form as the page shows it."""
    root = page(html)
    found = {
        one.get("name"): one.get("value", "") for one in root.iter("input") if one.get("type") == "hidden"
    }
    found |= {one.get("name"): "".join(one.itertext()).removeprefix("\n") for one in root.iter("textarea")}
    return {name: value for name, value in found.items() if name != "language"}


def texts(stage: SignoffScenario) -> dict[str, str]:
    copy = db.read(drafting.get_working_copy, stage.staff, letter_id=stage.letter_id)
    return {code: one.text for code, one in copy.items()}


def kept(html: str) -> str:
    root = page(html)
    return text_of(next(one for one in root.iter() if one.get("id") == "kept"))


def test_what_is_written_is_kept_and_the_next_time_begins_from_there(
    app: Flask, stage: SignoffScenario
) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    for number in (1, 2):
        form["text_en"] += f"\n\nAdded {number}.\n"
        answer = staff.post(address, data=form, headers=BY_ITSELF, follow_redirects=True)
        assert answer.status_code == 200
        assert kept(answer.text).startswith("Last saved:")
        assert f"Added {number}." in texts(stage)["en"]
        form |= {name: value for name, value in fields(answer.text).items() if name.startswith("version_")}
    assert "Draft saved." not in staff.get(address).text, "nothing is announced that nobody asked for"


def test_it_never_writes_over_somebody_else(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    theirs = {**form, "text_en": form["text_en"] + "\n\nTheirs.\n"}
    staff.post(address, data=theirs)
    mine = {**form, "text_en": form["text_en"] + "\n\nMine.\n"}
    for _ in range(2):  # also not the second time, with what the page then holds
        answer = staff.post(address, data=mine, headers=BY_ITSELF)
        assert answer.status_code == 409
        assert "Select “Save” to see both versions." in kept(answer.text)
        mine |= {name: value for name, value in fields(answer.text).items() if name.startswith("version_")}
    assert "Theirs." in texts(stage)["en"]
    assert "Mine." not in texts(stage)["en"]
    by_hand = staff.post(address, data=mine)
    assert by_hand.status_code == 409
    assert "Theirs." in by_hand.text
    assert "Mine." in by_hand.text


def merged_form(staff: ValidatingClient, address: str, mine: dict[str, str]) -> tuple[str, dict[str, str]]:
    """What the page says, and the form, after both texts were put together."""
    answer = staff.post(address, data={**mine, "merge": "yes"})
    assert answer.status_code == 200
    return text_of(page(answer.text)), fields(answer.text)


def test_both_texts_are_put_together_and_saved_only_by_hand(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    staff.post(address, data={**form, "text_en": form["text_en"] + "\n\nTheirs.\n"})
    mine = {**form, "text_en": form["text_en"].replace("# Request", "# Formal request", 1)}
    refused = staff.post(address, data=mine)
    assert "<ins>Theirs.</ins>" in refused.text, "what was changed there is shown first"
    said, both = merged_form(staff, address, fields(refused.text))
    assert "The changes have been merged. Check the text, then save it." in said
    assert "Formal request" not in texts(stage)["en"]
    assert staff.post(address, data=both).status_code == 303
    assert "# Formal request" in texts(stage)["en"]
    assert "Theirs." in texts(stage)["en"]


def test_where_both_changed_one_paragraph_both_versions_are_shown(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    staff.post(address, data={**form, "text_en": form["text_en"].replace("# Request", "# Demand", 1)})
    mine = {**form, "text_en": form["text_en"].replace("# Request", "# Notice", 1)}
    said, both = merged_form(staff, address, mine)
    assert "These paragraphs have conflicting edits (English)." in said
    assert "# Demand" in both["text_en"]
    assert "# Notice" in both["text_en"]


def test_one_may_replace_the_other_text_and_only_the_one_that_was_shown(
    app: Flask, stage: SignoffScenario
) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    staff.post(address, data={**form, "text_en": form["text_en"] + "\n\nTheirs.\n"})
    mine = {**form, "text_en": form["text_en"] + "\n\nMine.\n"}
    (shown,) = re.findall(r'name="replace" value="(en:\d+)"', staff.post(address, data=mine).text)
    now = fields(staff.get(address).text)
    staff.post(address, data={**now, "text_en": now["text_en"] + "\n\nTheirs again.\n"})
    refused = staff.post(address, data={**mine, "replace": shown})
    assert refused.status_code == 409
    (shown,) = re.findall(r'name="replace" value="(en:\d+)"', refused.text)
    assert staff.post(address, data={**mine, "replace": shown}).status_code == 303
    assert "Mine." in texts(stage)["en"]
    assert "Theirs" not in texts(stage)["en"]


def test_the_language_that_another_edits_does_not_stand_in_the_way(
    app: Flask, stage: SignoffScenario
) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    staff.post(address, data={**form, "text_ja": form["text_ja"] + "\n\n追記。\n"})
    assert staff.post(address, data={**form, "text_en": form["text_en"] + "\n\nMine.\n"}).status_code == 303
    assert "Mine." in texts(stage)["en"]
    assert "追記。" in texts(stage)["ja"]


def test_what_is_saved_between_two_saves_by_itself_is_not_overwritten(
    app: Flask, stage: SignoffScenario
) -> None:
    """The page goes on from what it saved itself, not from what is newest when it is told so."""
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    form["text_en"] += "\n\nMine.\n"
    answer = staff.post(address, data=form, headers=BY_ITSELF)
    assert answer.status_code == 200, "no second request, between which and the first somebody may save"
    now = fields(staff.get(address).text)
    staff.post(address, data={**now, "text_en": now["text_en"] + "\n\nTheirs.\n"})
    form |= {name: value for name, value in fields(answer.text).items() if not name.startswith("text_")}
    form["text_en"] += "\n\nMine again.\n"
    assert staff.post(address, data=form, headers=BY_ITSELF).status_code == 409
    assert "Theirs." in texts(stage)["en"]


def test_two_editors_see_each_other(app: Flask, stage: SignoffScenario) -> None:
    address = f"/drafts/{stage.letter_id}/edit"
    one = client_of(app, stage.staff)
    assert "also has this page open" not in one.get(address).text
    colleague = a_colleague(app)
    assert "also has this page open" in colleague.get(address).text
    small = one.get(address, headers={"Rensho-Look": "live"}).text
    assert "Kaede Colleague also has this page open" in small
    assert "<textarea" not in small


def a_colleague(app: Flask) -> ValidatingClient:
    act = system_actor(datetime.now(UTC))
    person = db.run(
        identity.create_person, act, email="kaede@fca.example", name="Kaede Colleague", language="en"
    )
    return client_with_new_seat(
        app, replace(make_act(Role.case_manager), person_id=person.id, member_id=None)
    )


def test_how_it_will_look_is_shown_and_nothing_is_saved(app: Flask, stage: SignoffScenario) -> None:
    staff = client_of(app, stage.staff)
    address = f"/drafts/{stage.letter_id}/edit"
    form = fields(staff.get(address).text)
    form["text_en"] += "\n\nA <b>last</b> sentence.\n"
    before = texts(stage)
    answer = staff.post(address, data={**form, "preview": "yes"})
    assert answer.status_code == 200
    assert re.search(r"<p>A &lt;b&gt;last&lt;/b&gt; sentence\.</p>", answer.text)
    assert texts(stage) == before
    broken = staff.post(address, data={**form, "text_en": "no subject", "preview": "yes"})
    assert "English, line 1: Start the first line with #" in text_of(page(broken.text))
