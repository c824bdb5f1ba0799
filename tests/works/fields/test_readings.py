"""Phonetic titles (readings) are suggested where missing and never overwrite one that a user entered."""

import sys
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.lib import readings
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists import missing_readings
from portal.works.lists.service import get_draft_page, get_draft_works, undo_last_change
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

TYPED = replace(MIST, title="塩の道", reading="えんのみち")
ENGLISH = WorkRow("Letters of Sand", kind=WorkKind.film)
TITLED = WorkRow("Salt Road", title_ja="海の道", kind=WorkKind.film)


@pytest.mark.parametrize(
    ("title", "reading"),
    [
        ("海の道", "ウミノミチ"),
        ("ひかりの駅", "ヒカリノエキ"),
        ("潮騒ロケット！！", "シオサイロケット"),
        ("海の道～夏の駅～", "ウミノミチ ナツノエキ"),
        ("海の道　第2期", "ウミノミチ ダイニキ"),
        ("ﾛｹｯﾄ", "ロケット"),
        ("Letters of Sand", ""),
        ("海の道 EVOL", ""),
        ("第12話", ""),
        ("肆の塩", ""),
        ("々", ""),
        ("", ""),
    ],
)
def test_suggested_reading_is_katakana_or_empty_if_uncertain(title, reading):
    assert readings.suggest_reading(title) == reading


@pytest.mark.variation
@given(st.text(st.sampled_from("海の道ロケ々ー～ AB゛1é\u200b𠮷\n'\"☆"), max_size=12) | st.text(max_size=12))
def test_suggested_reading_of_any_title_contains_only_katakana(title):
    result = readings.suggest_reading(title)
    assert all("ァ" <= char <= "ー" or char == " " for char in result)
    assert result == result.strip()


# --- use cases ------------------------------------------------------------------------------------


def list_missing(scenario: WorksScenario, actor, **kwargs) -> list[tuple[int, str, str]]:
    result = db.read(
        missing_readings.list_missing_readings, actor, **{**scenario.scope(scenario.one), **kwargs}
    )
    return [(work.number, work.title, work.suggestion) for work in result.works]


def save_readings(scenario: WorksScenario, actor, given, **kwargs) -> int:
    version = kwargs.pop("expected_version", None) or scenario.list(scenario.one).version
    return db.run(
        missing_readings.save_readings,
        actor,
        **scenario.scope(scenario.one),
        given=given,
        expected_version=version,
    )


def draft_rows(scenario: WorksScenario) -> list[WorkRow]:
    return list(db.read(get_draft_works, scenario.one, **scenario.scope(scenario.one)))


def test_missing_readings_lists_only_japanese_titles_without_one(database):
    scenario = make_works_scenario()
    assert list_missing(scenario, scenario.one) == []
    scenario.fill(scenario.other, replace(ROCKET, title="他社の題"))
    scenario.fill(scenario.one, TYPED, ENGLISH, ROCKET, TITLED)
    assert list_missing(scenario, scenario.one) == [
        (3, "潮騒ロケット", "シオサイロケット"),
        (4, "海の道", "ウミノミチ"),
    ]


@pytest.mark.variation
def test_saving_readings_never_overwrites_existing_reading(database):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, TYPED, ROCKET)
    assert save_readings(scenario, scenario.one, {1: "シオノミチ", 2: " シオサイ  ロケット "}) == 1
    assert draft_rows(scenario) == [TYPED, replace(ROCKET, reading="シオサイ ロケット")]
    assert save_readings(scenario, scenario.one, {1: "シオノミチ", 2: "x"}) == 0
    assert [row.reading for row in draft_rows(scenario)] == ["えんのみち", "シオサイ ロケット"]


def test_saved_readings_are_searchable_and_undone_together(database):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, ROCKET, ENGLISH, TITLED)
    assert save_readings(scenario, scenario.one, {1: "シオサイロケット", 2: "", 3: "ウミノミチ"}) == 2
    result = db.read(get_draft_page, scenario.one, **scenario.scope(scenario.one), search="うみのみち")
    assert [row.number for row in result.rows] == [3]
    db.run(
        undo_last_change,
        scenario.one,
        **scenario.scope(scenario.one),
        expected_version=scenario.list(scenario.one).version,
    )
    assert draft_rows(scenario) == [ROCKET, ENGLISH, TITLED]


def test_saving_readings_rejects_stale_invalid_or_submitted_list(database):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, ROCKET)
    version = scenario.list(scenario.one).version
    scenario.fill(scenario.one, TITLED)
    with pytest.raises(StaleDataError):
        save_readings(scenario, scenario.one, {1: "シオサイロケット"}, expected_version=version)
    for entries, where in (({1: "x" * 501}, "1"), ({1: " "}, "")):
        with pytest.raises(ValidationError) as error:
            save_readings(scenario, scenario.one, entries)
        assert [problem.where for problem in error.value.problems] == [where]
    scenario.submit(scenario.one)
    with pytest.raises(Conflict):
        save_readings(scenario, scenario.one, {1: "シオサイロケット"})
    assert [row.reading for row in draft_rows(scenario)] == [""]


@pytest.mark.variation
def test_only_owning_member_can_list_or_save_readings(database):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, ROCKET)
    for actor in (scenario.other, scenario.stranger, scenario.staff):
        with pytest.raises((NotFound, Forbidden)):
            list_missing(scenario, actor)
        with pytest.raises((NotFound, Forbidden)):
            save_readings(scenario, actor, {1: "シオサイロケット"})


# --- pages ----------------------------------------------------------------------------------------


def test_readings_page_lists_fifty_works_and_saves_entries(app):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, *(replace(ROCKET, title=f"海の道 第{n % 10}期") for n in range(60)))
    client, home = client_with_new_seat(app, scenario.one), f"/campaigns/{scenario.campaign_id}/works"
    assert f'href="{home}/readings"' in client.get(home).text
    first = client.get(f"{home}/readings")
    assert first.text.count('value="ウミノミチ ダイ') == 50
    assert f'href="{home}/readings?after=50"' in first.text
    last = client.get(f"{home}/readings?after=50")
    assert last.text.count('value="ウミノミチ ダイ') == 10
    assert "Skip to next page" not in last.text
    version = scenario.list(scenario.one).version
    saved = submit(
        client, f"{home}/readings", on=f"{home}/readings", version=version, **{"work-1": "ウミ", "work-2": ""}
    )
    assert saved.headers["Location"] == f"{home}/readings"
    reloaded = client.get(f"{home}/readings")
    assert "1 phonetic title saved." in text_of(page(reloaded.text))
    assert 'name="work-1"' not in reloaded.text
    assert 'name="work-2"' in reloaded.text
    assert draft_rows(scenario)[0].reading == "ウミ"
    stale = submit(client, f"{home}/readings", on=f"{home}/readings", version=version, **{"work-2": "ミチ"})
    assert stale.status_code == 422
    assert 'value="ミチ"' in stale.text  # the input is preserved


@pytest.mark.variation
def test_work_form_suggests_reading_only_when_missing(app):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, ROCKET, TYPED)
    client, home = client_with_new_seat(app, scenario.one), f"/campaigns/{scenario.campaign_id}/works"
    assert "Check the suggested phonetic title: シオサイロケット." in text_of(
        page(client.get(f"{home}/rows/1").text)
    )
    for path in (f"{home}/rows/2", f"{home}/rows/new"):
        assert "Check the suggested phonetic title" not in text_of(page(client.get(path).text))


@pytest.mark.variation
def test_readings_page_explains_how_to_install_missing_dictionary(app, monkeypatch):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, ROCKET)
    monkeypatch.setitem(sys.modules, "sudachidict_small", None)
    html = (
        client_with_new_seat(app, scenario.one).get(f"/campaigns/{scenario.campaign_id}/works/readings").text
    )
    assert 'pip install "rensho[readings]"' in text_of(page(html))
    assert 'name="work-1"' in html
    assert "シオサイロケット" not in html
