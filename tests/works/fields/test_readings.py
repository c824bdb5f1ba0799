"""Readings are suggested where they are missing, and never put over one that was typed."""

import sys
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, ValidationError
from portal.works import service as works
from portal.works.fields import readings
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists import missing_readings
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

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
def test_a_suggestion_is_kana_or_nothing(title, reading):
    assert readings.suggest_reading(title) == reading


@given(st.text(st.sampled_from("海の道ロケ々ー～ AB゛1é\u200b𠮷\n'\"☆"), max_size=12) | st.text(max_size=12))
def test_whatever_the_title_nothing_but_kana_comes(title):
    found = readings.suggest_reading(title)
    assert all("ァ" <= char <= "ー" or char == " " for char in found)
    assert found == found.strip()


# --- use cases ------------------------------------------------------------------------------------


def missing(stage: WorksScenario, act, **more) -> list[tuple[int, str, str]]:
    found = db.read(missing_readings.list_missing_readings, act, **{**stage.here(stage.one), **more})
    return [(one.number, one.title, one.suggestion) for one in found.works]


def give(stage: WorksScenario, act, given, **more) -> int:
    shown = more.pop("shown", None) or stage.list(stage.one).version
    return db.run(missing_readings.save_readings, act, **stage.here(stage.one), given=given, shown=shown)


def rows(stage: WorksScenario) -> list[WorkRow]:
    return list(db.read(works.get_draft_works, stage.one, **stage.here(stage.one)))


def test_only_japanese_titles_without_a_reading_are_asked_for(database):
    stage = make_works_scenario()
    assert missing(stage, stage.one) == []
    stage.fill(stage.other, replace(ROCKET, title="他社の題"))
    stage.fill(stage.one, TYPED, ENGLISH, ROCKET, TITLED)
    assert missing(stage, stage.one) == [
        (3, "潮騒ロケット", "シオサイロケット"), (4, "海の道", "ウミノミチ"),
    ]  # fmt: skip


def test_a_typed_reading_is_never_changed(database):
    stage = make_works_scenario()
    stage.fill(stage.one, TYPED, ROCKET)
    assert give(stage, stage.one, {1: "シオノミチ", 2: " シオサイ  ロケット "}) == 1
    assert rows(stage) == [TYPED, replace(ROCKET, reading="シオサイ ロケット")]
    assert give(stage, stage.one, {1: "シオノミチ", 2: "x"}) == 0
    assert [row.reading for row in rows(stage)] == ["えんのみち", "シオサイ ロケット"]


def test_the_works_are_found_by_their_readings_and_one_undo_takes_all_back(database):
    stage = make_works_scenario()
    stage.fill(stage.one, ROCKET, ENGLISH, TITLED)
    assert give(stage, stage.one, {1: "シオサイロケット", 2: "", 3: "ウミノミチ"}) == 2
    found = db.read(works.get_draft_page, stage.one, **stage.here(stage.one), search="うみのみち")
    assert [one.number for one in found.rows] == [3]
    db.run(works.undo_last_change, stage.one, **stage.here(stage.one), shown=stage.list(stage.one).version)
    assert rows(stage) == [ROCKET, ENGLISH, TITLED]


def test_what_was_not_on_the_screen_is_refused(database):
    stage = make_works_scenario()
    stage.fill(stage.one, ROCKET)
    shown = stage.list(stage.one).version
    stage.fill(stage.one, TITLED)
    with pytest.raises(StaleDataError):
        give(stage, stage.one, {1: "シオサイロケット"}, shown=shown)
    for given_, where in (({1: "x" * 501}, "1"), ({1: " "}, "")):
        with pytest.raises(ValidationError) as refused:
            give(stage, stage.one, given_)
        assert [problem.where for problem in refused.value.problems] == [where]
    stage.submit(stage.one)
    with pytest.raises(Conflict):
        give(stage, stage.one, {1: "シオサイロケット"})
    assert [row.reading for row in rows(stage)] == [""]


def test_a_draft_is_its_member_s_own(database):
    stage = make_works_scenario()
    stage.fill(stage.one, ROCKET)
    for act in (stage.other, stage.stranger, stage.staff):
        with pytest.raises((NotFound, Forbidden)):
            missing(stage, act)
        with pytest.raises((NotFound, Forbidden)):
            give(stage, act, {1: "シオサイロケット"})


# --- pages ----------------------------------------------------------------------------------------


def test_fifty_at_a_time(app):
    stage = make_works_scenario()
    stage.fill(stage.one, *(replace(ROCKET, title=f"海の道 第{n % 10}期") for n in range(60)))
    one, home = client_with_new_seat(app, stage.one), f"/campaigns/{stage.campaign_id}/works"
    assert f'href="{home}/readings"' in one.get(home).text
    first = one.get(f"{home}/readings")
    assert first.text.count('value="ウミノミチ ダイ') == 50
    assert f'href="{home}/readings?after=50"' in first.text
    last = one.get(f"{home}/readings?after=50")
    assert last.text.count('value="ウミノミチ ダイ') == 10
    assert "Skip to next page" not in last.text
    version = stage.list(stage.one).version
    taken = submit(
        one, f"{home}/readings", on=f"{home}/readings", version=version, **{"work-1": "ウミ", "work-2": ""}
    )
    assert taken.headers["Location"] == f"{home}/readings"
    again = one.get(f"{home}/readings")
    assert "1 phonetic title saved." in text_of(page(again.text))
    assert 'name="work-1"' not in again.text
    assert 'name="work-2"' in again.text
    assert rows(stage)[0].reading == "ウミ"
    stale = submit(one, f"{home}/readings", on=f"{home}/readings", version=version, **{"work-2": "ミチ"})
    assert stale.status_code == 422
    assert 'value="ミチ"' in stale.text  # what was typed stays


def test_the_form_of_one_work_says_how_it_is_probably_read(app):
    stage = make_works_scenario()
    stage.fill(stage.one, ROCKET, TYPED)
    one, home = client_with_new_seat(app, stage.one), f"/campaigns/{stage.campaign_id}/works"
    assert "Check the suggested phonetic title: シオサイロケット." in text_of(
        page(one.get(f"{home}/rows/1").text)
    )
    for path in (f"{home}/rows/2", f"{home}/rows/new"):
        assert "Check the suggested phonetic title" not in text_of(page(one.get(path).text))


def test_without_the_dictionary_the_page_says_how_to_install_it(app, monkeypatch):
    stage = make_works_scenario()
    stage.fill(stage.one, ROCKET)
    monkeypatch.setitem(sys.modules, "sudachidict_small", None)
    html = client_with_new_seat(app, stage.one).get(f"/campaigns/{stage.campaign_id}/works/readings").text
    assert 'pip install "rensho[readings]"' in text_of(page(html))
    assert 'name="work-1"' in html
    assert "シオサイロケット" not in html
