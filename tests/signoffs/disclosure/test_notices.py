"""The signing page reads a bounded part of the member's list and the roll, and still shows every notice."""

import importlib.util
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.config.settings import ROOT
from portal.lib.title_keys import get_title_prefix
from portal.signoffs import service as signoffs
from portal.signoffs.disclosure.matcher import Matcher, PrefixCollector
from portal.signoffs.disclosure.notices import get_mention_notice, list_unconsented_mentions
from portal.signoffs.models import Visibility
from portal.signoffs.rounds.queries import get_roll
from portal.works.models import TitleIndex
from portal.works.submissions import title_index
from tests.bench.query_counter import count_queries
from tests.support.app import client_of
from tests.support.disclosure import Campaign
from tests.support.scenario import CONSENTS
from tests.support.scenarios import works_lists

TITLES = ("X", "Up", "Éa!", "R&D", "Ｔｏｍ & Jerry", "Starfall Odyssey", "海", "ｶﾞﾝﾊﾞﾚ", "星降る夜の物語と海")
TEXT = "“x”, *UP*, “ea”, “R and D”, “tom&jerry”, Star-fall ODYSSEY, 「海」「ガンバレ」『星降る夜の物語と海』"


def test_prefix_collector_covers_every_title_that_matcher_finds():
    collector = PrefixCollector()
    assert collector.find(TEXT) == []
    assert {mention.term for mention in Matcher(titles=TITLES).find(TEXT)} == set(TITLES)
    assert set(map(get_title_prefix, TITLES)) <= collector.prefixes
    assert get_title_prefix("Autumn Song") not in collector.prefixes


def test_title_index_migration_hash_matches_current_code():
    """If this fails, a migration must rebuild `works_title_index`."""
    spec = importlib.util.spec_from_file_location("old", next(ROOT.glob("migrations/*/*_title_index.py")))
    spec.loader.exec_module(migration := importlib.util.module_from_spec(spec))
    for title in (*TITLES, "…"):
        assert migration._hash_title(title) == title_index.crc32(get_title_prefix(title).encode())


@pytest.fixture
def campaign(app):
    return Campaign(app)


@pytest.mark.integration
def test_long_works_list_is_searched_through_title_index(campaign, monkeypatch):
    monkeypatch.setattr(title_index, "MAX_UNINDEXED_WORKS", 3)
    campaign.list_works(0, *(f"Zq{n}" for n in range(20)), "Autumn Song", "Starfall Odyssey")
    campaign.add_sentence("We found copies of “Autumn Song”.")
    campaign.add_exhibit("Clip resembling “Starfall Odyssey”")
    campaign.open()
    scenario, member_id = campaign.scenario, campaign.scenario.member_ids[0]
    member_round = db.read(
        signoffs.get_member_round, scenario.signatories[member_id], round_id=scenario.round.id
    )
    submission_id = scenario.submissions[member_id].id

    def search(session, _actor):
        candidates = title_index.load_candidate_titles(session, submission_id, lambda: ["autumnso", "none"])
        return candidates, get_mention_notice(session, member_round.round, member_round.line, submission_id)

    candidates, notice = db.read(search, scenario.staff)
    assert candidates == ["Autumn Song"]
    assert {mention.term for mention in notice.in_text} == {"Autumn Song"}
    assert {mention.term for mention in notice.in_exhibits} == {"Starfall Odyssey"}

    db.run(
        lambda session, _actor: session.execute(sa.delete(TitleIndex)), scenario.staff
    )  # Simulate a list from before the index existed.
    candidates, unindexed = db.read(search, scenario.staff)
    assert (len(candidates), unindexed) == (22, notice)


@pytest.mark.variation
@pytest.mark.parametrize(("named", "required"), [([], []), ([1], [1]), ([0, 2], [0, 2]), ([0, 1, 2], [])])
def test_member_is_notified_if_rule_requires_its_approval_specifically(scenario, named, required):
    scenario.open("2")
    conditions = [{"kind": "share", "by": "weight", "of": "roll", "at_least": "1/2"}]
    if named:
        conditions.append({"kind": "must_include", "members": [scenario.member_ids[n] for n in named]})
    view = replace(
        scenario.round, rule={**scenario.round.rule, "condition": {"kind": "all", "of": conditions}}
    )

    def list_required(session, _actor):
        lines = {line.member_id: line for line in get_roll(session, view.id)}
        notices = (get_mention_notice(session, view, lines[member_id]) for member_id in scenario.member_ids)
        return [n for n, notice in enumerate(notices) if notice.is_required]

    assert db.read(list_required, scenario.staff) == required


@pytest.mark.integration
@pytest.mark.parametrize("visibility", ["nothing", "counts"])
def test_member_page_queries_do_not_grow_with_number_of_answers(campaign, visibility):
    scenario = campaign.scenario
    scenario.open("2", deadline=campaign.staff.at + timedelta(days=7), visibility=Visibility(visibility))
    client = client_of(campaign.app, scenario.signatories[scenario.member_ids[2]])

    def count_page_queries():
        with count_queries() as counted:
            for path in ("/", f"/rounds/{scenario.round.id}/sign"):
                assert client.get(path).status_code == 200
        return counted

    scenario.sign(0)
    count_page_queries()
    before = count_page_queries()
    scenario.sign(0)
    scenario.sign(1)
    after = count_page_queries()
    assert after.statements == before.statements
    assert after.rows <= before.rows


@pytest.mark.integration
def test_member_is_notified_of_a_title_without_its_volume(campaign, monkeypatch):
    monkeypatch.setattr(title_index, "MAX_UNINDEXED_WORKS", 1)
    campaign.list_works(0, "Ebb (1)", "Autumn Song")
    campaign.add_sentence("We found copies of “Ebb”.")
    campaign.open()
    scenario, member_id = campaign.scenario, campaign.scenario.member_ids[0]
    member_round = db.read(
        signoffs.get_member_round, scenario.signatories[member_id], round_id=scenario.round.id
    )

    def search(session, _actor):
        return get_mention_notice(
            session, member_round.round, member_round.line, scenario.submissions[member_id].id
        )

    assert {mention.term for mention in db.read(search, scenario.staff).in_text} == {"Ebb (1)"}


@pytest.mark.parametrize("is_joint", [False, True])
@pytest.mark.parametrize("choice", [{}, {"listing": "addressee"}, {"naming": "addressee"}], ids=str)
def test_title_in_the_text_needs_every_owner_to_be_named_and_listed_publicly(scenario, choice, is_joint):
    work = works_lists.SECRET
    if is_joint:
        works_lists.share(scenario, work)
    else:
        works_lists.submit(scenario, 0, work)
    scenario.publish(change=lambda _code, text: f"{text.rstrip()} We found copies of “{work.title}”.\n")
    view = scenario.open()
    scenario.sign(0, consents=CONSENTS | choice)
    if is_joint:
        scenario.sign(1)
    named = db.fetch(list_unconsented_mentions, view, scenario.staff.at)
    assert [item.member_id for item in named] == (scenario.member_ids[:1] if choice else [])
