"""Claims on works that several members list: answers, staff rulings, the letter's schedule and privacy."""

import json
import re
from collections import Counter
from dataclasses import replace
from datetime import timedelta
from fractions import Fraction

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, NotFound, StaleDataError, ValidationError
from portal.works.claim_rules import DIFFERENT_WORKS, NOT_OURS, ClaimAnswer, ClaimState, MemberClaimStatus
from portal.works.claims import emails as claims_emails
from portal.works.claims import service as claims_service
from portal.works.claims.emails import find_askable_claims, notify_new_claims
from portal.works.claims.restrictions import ScheduleBasis
from portal.works.claims.service import (
    build_works_schedule,
    capture_schedule_basis,
    count_open_claims,
    find_unowned_works,
    list_unsettled_claims,
    list_visible_claims,
    list_work_claims,
    mark_joint,
    settle_claims,
)
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import CoOwner, WorkKind, WorkListing, WorkRight, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.service import replace_rows
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.review import return_submission
from portal.works.submissions.service import key_hash, load_submission_rows, submit_list
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.factories import AT
from tests.support.races import run_concurrently
from tests.support.rows import insert
from tests.support.works.sample_lists import MIST, ROCKET, list_matches, make_works_scenario, with_urls

pytestmark = pytest.mark.both_databases


def ask_claimants(scenario):
    keys = db.fetch(find_askable_claims, scenario.campaign_id)
    return db.run(claims_emails.ask_claimants, scenario.staff, campaign_id=scenario.campaign_id, keys=keys)


def capture_earlier_basis(scenario, submission_ids):
    """Return the basis of a round before layout 9."""
    return replace(db.fetch(capture_schedule_basis, scenario.campaign_id, submission_ids), is_as_signed=False)


# --- shared works ---------------------------------------------------------------------------------


def schedule(scenario, *actors):
    return db.read(
        lambda s, _a: build_works_schedule(
            s,
            scenario.campaign_id,
            {a.member_id: get_latest_submission(s, scenario.campaign_id, a.member_id).id for a in actors},
        ),
        scenario.staff,
    )


def open_claims(scenario, actor=None):
    return db.read(
        lambda s, _a: count_open_claims(s, scenario.campaign_id, actor and actor.member_id), scenario.staff
    )


ALSO_MIST = WorkRow(
    "Keeper of the misty light",
    title_ja="霧の灯台守",
    kind=WorkKind.tv,
    published="2014",
    co_owners=(CoOwner("secret note"),),
)


@pytest.mark.variation
def test_shared_work_is_merged_only_after_both_members_confirm(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST, ROCKET)
    works_scenario.submit_works(works_scenario.other, WorkRow("Salt"), ALSO_MIST, consent="addressee")
    assert (
        open_claims(works_scenario),
        open_claims(works_scenario, works_scenario.one),
        open_claims(works_scenario, works_scenario.asked),
    ) == (1, 0, 0)
    assert [row.title for row in schedule(works_scenario, works_scenario.one, works_scenario.other)] == [
        MIST.title,
        ROCKET.title,
        "Salt",
        ALSO_MIST.title,
    ]
    (own_claim,) = db.read(list_matches, works_scenario.one, **works_scenario.scope(works_scenario.one))
    assert own_claim.rows[works_scenario.one.member_id] == replace(MIST, consent=WorkListing.public)
    assert (
        claims_by_title(works_scenario, works_scenario.one) == {}
    )  # The other member has not made its entry public.
    db.run(mark_joint, works_scenario.one, **works_scenario.scope(works_scenario.one), keys=[own_claim.key])
    assert (
        open_claims(works_scenario),
        open_claims(works_scenario, works_scenario.one),
        open_claims(works_scenario, works_scenario.other),
    ) == (1, 0, 0)
    assert len(schedule(works_scenario, works_scenario.one, works_scenario.other)) == 4
    db.run(
        mark_joint,
        works_scenario.other,
        **works_scenario.scope(works_scenario.other),
        keys=[own_claim.key, own_claim.key],
    )
    assert (open_claims(works_scenario), open_claims(works_scenario, works_scenario.other)) == (0, 0)
    rows = schedule(works_scenario, works_scenario.one, works_scenario.other)
    assert [row.title for row in rows] == [MIST.title, ROCKET.title, "Salt"]
    assert rows[0].owners == (works_scenario.one.member_id, works_scenario.other.member_id)
    assert rows[0].titles == {"ja": "霧の灯台守", "en": "Keeper of the Misty Light"}
    assert [row.consent for row in rows] == [WorkListing.addressee, WorkListing.public, WorkListing.addressee]
    assert schedule(works_scenario, works_scenario.other, works_scenario.one)[1].owners == (
        works_scenario.other.member_id,
        works_scenario.one.member_id,
    )
    (claim,) = db.read(list_work_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id)
    assert claim.is_resolved
    assert all(item.ours for item in claim.answers.values())


def test_title_matches_keep_their_own_consent_except_in_a_basis_from_an_earlier_release(works_scenario):
    ids = {
        actor.member_id: works_scenario.submit_works(actor, WorkRow("Home"), consent=consent).id
        for actor, consent in ((works_scenario.one, "public"), (works_scenario.other, "withheld"))
    }
    answer_claims(works_scenario, works_scenario.one, DIFFERENT_WORKS)
    stored = db.fetch(capture_schedule_basis, works_scenario.campaign_id, ids).as_json()

    def build():
        return db.fetch(
            build_works_schedule, works_scenario.campaign_id, ids, ScheduleBasis.from_json(stored)
        )

    assert [(row.owners, row.consent) for row in build()] == [
        ((works_scenario.one.member_id,), WorkListing.public),
        ((works_scenario.other.member_id,), WorkListing.withheld),
    ]
    del stored["keeps_title_matches"], stored["is_as_signed"]
    assert build() == ()


@pytest.mark.variation
def test_earlier_round_keeps_a_title_match_while_others_share_a_url(works_scenario):
    db.run(
        lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), works_scenario.staff
    )
    ids = {
        actor.member_id: works_scenario.submit_works(actor, *with_urls(MIST)).id
        for actor in (works_scenario.one, works_scenario.other)
    }
    ids[works_scenario.asked.member_id] = works_scenario.submit_works(works_scenario.asked, MIST).id
    answer_claims(works_scenario, works_scenario.one, ClaimAnswer(ours=True))
    rows = db.fetch(
        build_works_schedule, works_scenario.campaign_id, ids, capture_earlier_basis(works_scenario, ids)
    )
    assert [row.owners for row in rows] == [(works_scenario.asked.member_id,)]


@pytest.mark.variation
def test_joint_answers_stand_when_a_further_list_has_the_work(works_scenario):
    db.run(
        lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), works_scenario.staff
    )
    actors = (works_scenario.one, works_scenario.other, works_scenario.asked)
    for actor in actors:
        works_scenario.submit_works(actor, *with_urls(MIST))
    for actor in actors[:2]:
        answer_claims(works_scenario, actor, ClaimAnswer(ours=True))
    assert [len(row.owners) for row in schedule(works_scenario, *actors)] == [2, 1]


@pytest.mark.usefixtures("all_public")
def test_different_works_need_every_claimant_and_lapse_when_a_row_changes(app):
    scenario = make_works_scenario()
    actors, barcode = (scenario.one, scenario.other), (parse_identifier("gtin", "099999000016"),)
    for actor, title in zip(actors, ("Low Tide", "Red Dust"), strict=True):
        submission = scenario.submit_works(actor, WorkRow(title, identifiers=barcode))
    one, other = (client_with_new_seat(app, actor) for actor in actors)
    path = f"/campaigns/{scenario.campaign_id}/works/claims"
    ask_claimants(scenario)
    page = one.get(path).text
    assert "These may be different works" in page
    assert "Red Dust" not in page
    key = re.search(r'name="key" value="(\w+)"', page)[1]
    submit(one, f"{path}/mark", on=path, key=key, do="different")
    submit(other, f"{path}/mark", on=path, key=key, do="joint")
    assert (open_claims(scenario), len(schedule(scenario, *actors))) == (1, 2)
    submit(other, f"{path}/{key}/answer", on=f"{path}/{key}", whose="different")
    assert open_claims(scenario) == 0
    assert [row.owners for row in schedule(scenario, *actors)] == [(actor.member_id,) for actor in actors]
    db.run(
        return_submission,
        scenario.staff,
        **scenario.scope(scenario.other),
        submission_id=submission.id,
        reason="Check it.",
    )
    scenario.submit_works(scenario.other, WorkRow("Low Tide", identifiers=barcode))
    assert (open_claims(scenario), len(schedule(scenario, *actors))) == (1, 2)

    staff = client_with_new_seat(app, scenario.staff)
    page = staff.get(path).text
    form = {name: re.findall(rf'name="{name}" value="([^"]+)"', page) for name in ("key", "owner", "shown")}
    submit(staff, f"{path}/settle", on=path, **form, reason="Two recordings.", do="different")
    assert len(schedule(scenario, *actors)) == 2
    submit(staff, f"{path}/settle", on=path, **form, reason="One after all.")
    assert len(schedule(scenario, *actors)) == 1


def test_doubtful_claim_waits_for_staff_although_all_answer_jointly_owned(works_scenario):
    actors, barcode = (works_scenario.one, works_scenario.other), (parse_identifier("gtin", "099999000016"),)
    for actor, title in zip(actors, ("Low Tide", "Red Dust"), strict=True):
        works_scenario.submit_works(actor, WorkRow(title, identifiers=barcode))
    for actor in actors:
        (claim,) = db.read(list_matches, actor, **works_scenario.scope(actor))
        db.run(mark_joint, actor, **works_scenario.scope(actor), keys=[claim.key])
    assert (open_claims(works_scenario), len(schedule(works_scenario, *actors))) == (1, 2)
    db.run(settle_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id, reason="Retitled.")
    assert [len(row.owners) for row in schedule(works_scenario, *actors)] == [2]


def test_member_can_change_different_works_to_jointly_owned(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, MIST)
    scope = works_scenario.scope(works_scenario.one)
    keys = [claim.key for claim in db.read(list_matches, works_scenario.one, **scope)]
    db.run(claims_service.answer_claims, works_scenario.one, **scope, keys=keys, answer=DIFFERENT_WORKS)
    assert db.run(mark_joint, works_scenario.one, **scope, keys=keys) == 1


def test_volumes_stay_separate_when_jointly_owned_with_a_series(works_scenario):
    isbns = tuple(parse_identifier("isbn", text) for text in ("9784088725093", "9784101092058"))
    volumes = [WorkRow(f"Tide {number}", identifiers=(isbn,)) for number, isbn in enumerate(isbns, 1)]
    works_scenario.submit_works(works_scenario.one, *volumes)
    works_scenario.submit_works(works_scenario.other, WorkRow("Tide", identifiers=isbns))
    db.run(
        settle_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id, reason="Co-published."
    )
    assert [row.title for row in schedule(works_scenario, works_scenario.one, works_scenario.other)] == [
        "Tide 1",
        "Tide 2",
    ]


def test_schedule_omits_filler_numbers(works_scenario):
    works_scenario.submit_works(
        works_scenario.one, replace(MIST, identifiers=(parse_identifier("isbn", "0000000000"),))
    )
    assert schedule(works_scenario, works_scenario.one)[0].identifiers == ()


def test_schedule_names_only_signatories_as_owners(works_scenario):
    works_scenario.submit_works(works_scenario.one, *with_urls(MIST))
    works_scenario.submit_works(works_scenario.other, *with_urls(ALSO_MIST))
    assert [row.has_absent_owner for row in schedule(works_scenario, works_scenario.one)] == [False]
    db.run(
        settle_claims,
        works_scenario.staff,
        campaign_id=works_scenario.campaign_id,
        reason="Both produced it.",
    )
    assert [row.owners for row in schedule(works_scenario, works_scenario.one)] == [
        (works_scenario.one.member_id,)
    ]


def test_settling_requires_reason_and_new_claimant_reopens_claim(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    with pytest.raises(ValidationError):
        db.run(settle_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id, reason="")
    assert (
        db.run(
            settle_claims,
            works_scenario.staff,
            campaign_id=works_scenario.campaign_id,
            reason="Credits say so.",
        )
        == 1
    )
    assert (
        db.run(
            settle_claims,
            works_scenario.staff,
            campaign_id=works_scenario.campaign_id,
            reason="Credits say so.",
        )
        == 0
    )
    assert open_claims(works_scenario) == 0
    third = works_scenario.asked
    db.run(
        lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), works_scenario.staff
    )
    works_scenario.submit_works(third, MIST)
    assert open_claims(works_scenario) == 1
    assert [
        row.owners for row in schedule(works_scenario, works_scenario.one, works_scenario.other, third)
    ] == [
        (works_scenario.one.member_id, works_scenario.other.member_id),
        (third.member_id,),
    ]
    db.run(settle_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id, reason="All three.")
    assert schedule(works_scenario, works_scenario.one, works_scenario.other, third)[0].owners == (
        works_scenario.one.member_id,
        works_scenario.other.member_id,
        third.member_id,
    )


@pytest.mark.variation
def test_claim_disappears_when_work_is_removed_from_one_list(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    second = works_scenario.submit_works(works_scenario.other, ALSO_MIST, WorkRow("Salt"))
    (own_claim,) = db.read(list_matches, works_scenario.one, **works_scenario.scope(works_scenario.one))
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.other),
        submission_id=second.id,
        reason="Look again.",
    )
    assert open_claims(works_scenario) == 0
    works_scenario.submit_works(works_scenario.other, WorkRow("Salt"))
    assert open_claims(works_scenario) == 0
    with pytest.raises(NotFound):
        db.run(
            mark_joint, works_scenario.one, **works_scenario.scope(works_scenario.one), keys=[own_claim.key]
        )
    assert [row.title for row in schedule(works_scenario, works_scenario.one, works_scenario.other)] == [
        MIST.title,
        "Salt",
    ]


@pytest.mark.variation
def test_member_that_left_campaign_has_no_claims(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    statement = sa.text("UPDATE participation SET state = 'left' WHERE member_id = :m")
    db.run(lambda s, _a: s.execute(statement, {"m": works_scenario.other.member_id}), works_scenario.staff)
    assert open_claims(works_scenario) == 0
    assert len(schedule(works_scenario, works_scenario.one)) == 1


@pytest.mark.variation
def test_claim_log_entries_contain_no_titles_or_reasons(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    db.run(
        settle_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id, reason="A private reason"
    )
    entries = db.read(
        lambda s, _a: list(s.scalars(sa.text("SELECT content FROM log_entry"))), works_scenario.staff
    )
    text = " ".join(entries)
    assert len(entries) == 5
    for word in (MIST.title, "Keeper", "misty", "private reason", "secret", json.dumps(MIST.title)):
        assert word not in text


# --- members' answers ------------------------------------------------------------------------------


def claims_by_title(scenario, actor):
    return {item.row.title: item for item in db.read(list_visible_claims, actor, **scenario.scope(actor))}


def matches_by_title(scenario, actor):
    claims = db.read(list_matches, actor, **scenario.scope(actor))
    return {claim.rows[actor.member_id].title: claim for claim in claims}


def answer_claims(scenario, actor, answer, *titles, days=0):
    """Answer the member's claims on *titles*, or on all of them if none is given."""
    actor, claims = replace(actor, at=AT + timedelta(days=days)), matches_by_title(scenario, actor)
    keys = [claims[title].key for title in titles or claims]
    return db.run(claims_service.answer_claims, actor, **scenario.scope(actor), keys=keys, answer=answer)


def share_answer(share, *rights):
    return ClaimAnswer(ours=True, share=Fraction(share), rights=rights)


@pytest.mark.variation
@pytest.mark.usefixtures("all_public")
def test_claim_stays_open_while_shares_exceed_100_percent(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    answer_claims(works_scenario, works_scenario.one, share_answer("2/3"))
    assert claims_by_title(works_scenario, works_scenario.one)[MIST.title].status is MemberClaimStatus.waits
    answer_claims(works_scenario, works_scenario.other, share_answer("1/2"))
    for actor in (works_scenario.one, works_scenario.other):
        (claim,) = claims_by_title(works_scenario, actor).values()
        assert (claim.status, open_claims(works_scenario, actor)) == (MemberClaimStatus.excess, 1)
    assert len(schedule(works_scenario, works_scenario.one, works_scenario.other)) == 2
    assert answer_claims(works_scenario, works_scenario.other, share_answer("1/3"), days=1) == 1
    assert answer_claims(works_scenario, works_scenario.other, share_answer("1/3"), days=2) == 0
    assert claims_by_title(works_scenario, works_scenario.one)[MIST.title].status is MemberClaimStatus.joint
    assert len(schedule(works_scenario, works_scenario.one, works_scenario.other)) == 1


def test_mark_joint_uses_listed_shares_and_preserves_explicit_answers(works_scenario):
    works_scenario.submit_works(
        works_scenario.one, replace(MIST, share=Fraction(2, 3), rights=(WorkRight.adaptation,))
    )
    works_scenario.submit_works(works_scenario.other, replace(ALSO_MIST, share=Fraction(1, 2), since="2012"))
    for actor in (works_scenario.one, works_scenario.other):
        db.run(
            mark_joint,
            actor,
            **works_scenario.scope(actor),
            keys=[item.key for item in matches_by_title(works_scenario, actor).values()],
        )
    (claim,) = db.read(list_work_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id)
    assert claim.finding.state is ClaimState.excess
    assert claim.answers[works_scenario.one.member_id] == share_answer("2/3", WorkRight.adaptation)
    assert claim.answers[works_scenario.other.member_id] == ClaimAnswer(
        ours=True, share=Fraction(1, 2), since="2012"
    )
    answer_claims(works_scenario, works_scenario.one, share_answer("1/2"), days=1)
    keys = [item.key for item in matches_by_title(works_scenario, works_scenario.one).values()]
    assert (
        db.run(mark_joint, works_scenario.one, **works_scenario.scope(works_scenario.one), keys=keys) == 0
    )  # the member's explicit answer is not overwritten


def test_disclaimed_work_is_excluded_from_schedule_until_reclaimed(works_scenario):
    own_list = works_scenario.submit_works(works_scenario.one, MIST, ROCKET)
    other_list = works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    answer_claims(works_scenario, works_scenario.one, NOT_OURS)
    assert (
        open_claims(works_scenario),
        open_claims(works_scenario, works_scenario.one),
        open_claims(works_scenario, works_scenario.other),
    ) == (0, 0, 0)
    rows = schedule(works_scenario, works_scenario.one, works_scenario.other)
    assert [(row.title, row.owners) for row in rows] == [
        (ROCKET.title, (works_scenario.one.member_id,)),
        (ALSO_MIST.title, (works_scenario.other.member_id,)),
    ]
    assert [row.title for row in schedule(works_scenario, works_scenario.one)] == [ROCKET.title]
    assert (
        db.read(lambda s, _a: len(load_submission_rows(s, own_list.id)), works_scenario.staff) == 2
    )  # as submitted

    # After the other list is returned, the work stays disclaimed and the member can still reclaim it.
    scope = works_scenario.scope(works_scenario.other)
    db.run(
        return_submission, works_scenario.staff, **scope, submission_id=other_list.id, reason="Look again."
    )
    assert [row.title for row in schedule(works_scenario, works_scenario.one)] == [ROCKET.title]
    (claim,) = claims_by_title(works_scenario, works_scenario.one).values()
    assert (claim.row.title, claim.status) == (MIST.title, MemberClaimStatus.given_up)
    (claim,) = db.read(list_work_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id)
    assert (list(claim.rows), claim.finding.state) == ([works_scenario.one.member_id], ClaimState.nobodys)
    assert answer_claims(works_scenario, works_scenario.one, ClaimAnswer(ours=True), days=1) == 1
    assert [row.title for row in schedule(works_scenario, works_scenario.one)] == [MIST.title, ROCKET.title]
    assert claims_by_title(works_scenario, works_scenario.one) == {}


def test_member_that_disclaimed_a_work_does_not_hold_up_the_claim(works_scenario):
    db.run(
        lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), works_scenario.staff
    )
    actors = (works_scenario.one, works_scenario.other, works_scenario.asked)
    submission_ids = {
        actor.member_id: works_scenario.submit_works(actor, *with_urls(MIST)).id for actor in actors
    }

    def count_unsettled(*signers):
        ids = {actor.member_id: submission_ids[actor.member_id] for actor in signers}
        return len(
            db.fetch(
                list_unsettled_claims,
                works_scenario.campaign_id,
                ids,
                capture_earlier_basis(works_scenario, ids),
            )
        )

    answer_claims(works_scenario, works_scenario.asked, ClaimAnswer(ours=True), days=-1)
    answer_claims(works_scenario, works_scenario.one, NOT_OURS)
    assert (
        count_unsettled(works_scenario.one),
        count_unsettled(works_scenario.other),
        count_unsettled(*actors),
    ) == (
        0,
        1,
        1,
    )
    answer_claims(works_scenario, works_scenario.other, NOT_OURS)
    assert count_unsettled(*actors) == 0
    assert [row.owners for row in schedule(works_scenario, *actors)] == [(works_scenario.asked.member_id,)]
    answer_claims(works_scenario, works_scenario.asked, NOT_OURS)
    assert schedule(works_scenario, *actors) == ()
    assert open_claims(works_scenario) == 0


@pytest.mark.variation
def test_claim_answer_survives_change_of_match_key(works_scenario):
    """A claim's key depends on the other lists, but an answer belongs to the member's own row."""
    isbn = parse_identifier("isbn", "9784088725093")
    works_scenario.submit_works(works_scenario.one, replace(MIST, identifiers=(isbn,)))
    first = works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    before = matches_by_title(works_scenario, works_scenario.one)[MIST.title].key
    answer_claims(works_scenario, works_scenario.one, NOT_OURS)
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.other),
        submission_id=first.id,
        reason="The number?",
    )
    works_scenario.submit_works(works_scenario.other, replace(ALSO_MIST, identifiers=(isbn,)))
    (claim,) = matches_by_title(works_scenario, works_scenario.one).values()
    assert claim.key != before
    (shown,) = claims_by_title(works_scenario, works_scenario.one).values()
    assert shown.status is MemberClaimStatus.given_up


SEASONS = [WorkRow("霧", title_en=f"Mist Season {n}", kind=WorkKind.tv, published="2019") for n in (1, 2)]


@pytest.mark.variation
def test_seasons_of_one_title_are_separate_claims(works_scenario):
    for actor in (works_scenario.one, works_scenario.other):
        works_scenario.submit_works(actor, *SEASONS)
    (first, second) = db.read(list_matches, works_scenario.one, **works_scenario.scope(works_scenario.one))
    assert [claim.rows[works_scenario.one.member_id].title_en for claim in (first, second)] == [
        "Mist Season 1",
        "Mist Season 2",
    ]
    for actor in (works_scenario.one, works_scenario.other):
        assert db.run(mark_joint, actor, **works_scenario.scope(actor), keys=[first.key]) == 1
    assert [
        row.titles["en"] for row in schedule(works_scenario, works_scenario.one, works_scenario.other)
    ] == [
        "Mist Season 1",
        "Mist Season 2",
        "Mist Season 2",
    ]
    db.run(
        settle_claims,
        works_scenario.staff,
        campaign_id=works_scenario.campaign_id,
        reason="Both produced it.",
    )
    assert len(schedule(works_scenario, works_scenario.one, works_scenario.other)) == 2


@pytest.mark.variation
def test_disclaiming_a_work_does_not_affect_others_with_same_title(works_scenario):
    """All the photographs are called 無題 (untitled), and one of them is disclaimed."""
    untitled = [WorkRow("無題", code=str(n), kind=WorkKind.photograph) for n in (1, 2, 3)]
    named = replace(untitled[0], title_en="Salt road")
    works_scenario.submit_works(works_scenario.one, named, *untitled[1:])
    other_list = works_scenario.submit_works(
        works_scenario.other, WorkRow("Salt road", kind=WorkKind.photograph)
    )
    assert answer_claims(works_scenario, works_scenario.one, NOT_OURS) == 1
    rows = schedule(works_scenario, works_scenario.one, works_scenario.other)
    assert [row.title for row in rows] == ["無題", "無題", "Salt road"]
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.other),
        submission_id=other_list.id,
        reason="Again.",
    )
    assert len(schedule(works_scenario, works_scenario.one)) == 2
    (claim,) = db.read(list_visible_claims, works_scenario.one, **works_scenario.scope(works_scenario.one))
    assert (claim.row.title_en, claim.status) == ("Salt road", MemberClaimStatus.given_up)


def test_url_shared_by_many_works_creates_no_claim(works_scenario):
    """This holds although the query returns only the rows that share a key with another list."""
    site = "https://a.example/anime"
    db.run(
        lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), works_scenario.staff
    )
    works_scenario.submit_works(works_scenario.one, *(WorkRow(f"Work {n}", url=site) for n in range(49)))
    works_scenario.submit_works(works_scenario.other, WorkRow("Salt", url=site))
    assert open_claims(works_scenario) == 0
    assert len(schedule(works_scenario, works_scenario.one, works_scenario.other)) == 50
    works_scenario.submit_works(works_scenario.asked, WorkRow("Work 7"), WorkRow("Salt"))
    assert open_claims(works_scenario) == 2


def test_share_changes_are_limited_to_prevent_probing_other_shares(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    answer_claims(works_scenario, works_scenario.other, share_answer("37/100"))
    for number in range(1, 6):
        assert (
            answer_claims(works_scenario, works_scenario.one, share_answer(Fraction(1, number)), days=number)
            == 1
        )
    with pytest.raises(Conflict):
        answer_claims(works_scenario, works_scenario.one, share_answer("5/8"), days=7)
    latest = works_scenario.list(works_scenario.one).submission
    db.run(
        return_submission,
        works_scenario.staff,
        **works_scenario.scope(works_scenario.one),
        submission_id=latest.id,
        reason="The code?",
    )
    works_scenario.submit_works(works_scenario.one, replace(MIST, code="another"))
    with pytest.raises(Conflict):
        answer_claims(works_scenario, works_scenario.one, share_answer("5/8"), days=7)
    assert answer_claims(works_scenario, works_scenario.one, NOT_OURS, days=8) == 1


@pytest.mark.variation
def test_share_change_limit_holds_under_concurrent_requests(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    results = run_concurrently(
        *(
            lambda n=n: answer_claims(works_scenario, works_scenario.one, share_answer(Fraction(1, n)))
            for n in range(1, 13)
        )
    )
    assert Counter(map(type, results)) == {int: 5, Conflict: 7}


# --- staff rulings ---------------------------------------------------------------------------------


@pytest.mark.usefixtures("all_public")
def test_staff_can_assign_and_revise_owners_of_a_claim(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST)
    (claim,) = db.read(list_work_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id)
    first_id, second_id = works_scenario.one.member_id, works_scenario.other.member_id

    def settle(owners, days=0, **kwargs):
        actor = replace(works_scenario.staff, at=AT + timedelta(days=days))
        scope = {"campaign_id": works_scenario.campaign_id, "reason": "The credits.", "keys": [claim.key]}
        return db.run(settle_claims, actor, **scope, owners={claim.key: owners}, **kwargs)

    for invalid_owners in (
        [],
        [works_scenario.stranger.member_id],
        [first_id, works_scenario.stranger.member_id],
    ):
        with pytest.raises(ValidationError):
            settle(invalid_owners)
    answer_claims(works_scenario, works_scenario.one, share_answer("1/2"))
    with pytest.raises(StaleDataError):
        settle([first_id], expected_digests={claim.key: claim.digest})
    assert (settle([first_id]), settle([first_id])) == (1, 0)
    assert claims_by_title(works_scenario, works_scenario.one)[MIST.title].status is MemberClaimStatus.single
    assert (
        claims_by_title(works_scenario, works_scenario.other)[ALSO_MIST.title].status
        is MemberClaimStatus.others
    )
    assert [row.owners for row in schedule(works_scenario, works_scenario.other, works_scenario.one)] == [
        (first_id,)
    ]
    assert settle([first_id, second_id], days=1) == 1  # staff revise the ruling
    assert [row.owners for row in schedule(works_scenario, works_scenario.other, works_scenario.one)] == [
        (second_id, first_id)
    ]
    answer_claims(works_scenario, works_scenario.one, NOT_OURS, days=2)
    assert [row.owners for row in schedule(works_scenario, works_scenario.other, works_scenario.one)] == [
        (second_id,)
    ]


def test_legacy_decisions_without_shares_remain_settled(works_scenario):
    works_scenario.submit_works(works_scenario.one, MIST, ROCKET)
    works_scenario.submit_works(works_scenario.other, ALSO_MIST, ROCKET)
    mist, rocket = db.read(list_work_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id)
    ids = sorted([works_scenario.one.member_id, works_scenario.other.member_id])

    def insert_legacy_rows(session, _actor):
        for key, member_id in ((mist.key, ids[0]), (mist.key, ids[1]), (rocket.key, None)):
            insert(
                session,
                "works_claim",
                campaign_id=works_scenario.campaign_id,
                key=key,
                member_id=member_id,
                member_ids=ids,
                row_keys=None,
                answer=None,
                owner_ids=None,
                reason=None,
            )

    db.run(insert_legacy_rows, works_scenario.staff)
    assert open_claims(works_scenario) == 0
    assert [
        len(row.owners) for row in schedule(works_scenario, works_scenario.one, works_scenario.other)
    ] == [2, 2]


@pytest.mark.variation
def test_legacy_decisions_with_unnormalized_season_keys_remain_settled(works_scenario):
    """The legacy keys are hard-coded: SHA-256 of ``title:tv:2019:霧ノ国ⅱ`` and so on, normalized."""
    titles = {"霧の国 Ⅱ": "霧ノ国ii", "霧の国 第三期": "霧ノ国第三期", "Mist, Part 4": "mistpart4"}
    rows = [WorkRow(title, kind=WorkKind.tv, published="2019") for title in titles]
    works_scenario.submit_works(works_scenario.one, *rows)
    works_scenario.submit_works(works_scenario.other, *rows)
    ids = sorted([works_scenario.one.member_id, works_scenario.other.member_id])
    assert open_claims(works_scenario) == 3

    def insert_legacy_rows(session, _actor):
        for title in titles.values():
            insert(
                session,
                "works_claim",
                campaign_id=works_scenario.campaign_id,
                key=key_hash(f"title:tv:2019:{title}"),
                member_id=None,
                member_ids=ids,
                row_keys=None,
                answer=None,
                owner_ids=None,
                reason=None,
            )

    db.run(insert_legacy_rows, works_scenario.staff)
    assert open_claims(works_scenario) == 0
    assert [
        len(row.owners) for row in schedule(works_scenario, works_scenario.one, works_scenario.other)
    ] == [2, 2, 2]


# --- mail -----------------------------------------------------------------------------------------


def list_messages(session, _actor):
    rows = session.execute(sa.text("SELECT recipient, context FROM message ORDER BY id")).all()
    return [(to, json.loads(context)["count"], context) for to, context in rows]


@pytest.mark.usefixtures("all_public")
def test_asked_members_are_emailed_once_without_naming_other_member(works_scenario):
    def add_seats(session, _actor):
        for actor, role in (
            (works_scenario.one, "manager"),
            (works_scenario.other, "manager"),
            (works_scenario.asked, "viewer"),
        ):
            member_id = works_scenario.other.member_id if actor is works_scenario.asked else actor.member_id
            insert(session, "person", id=actor.person_id)
            insert(session, "seat", person_id=actor.person_id, member_id=member_id, roles=[role], title={})
        people = sa.text("SELECT id, email FROM person")
        return {row.id: row.email for row in session.execute(people)}

    emails = db.run(add_seats, works_scenario.staff)
    first_email, second_email = emails[works_scenario.one.person_id], emails[works_scenario.other.person_id]

    works_scenario.submit_works(works_scenario.one, *with_urls(MIST, ROCKET, *SEASONS))
    works_scenario.submit_works(works_scenario.other, *with_urls(ALSO_MIST, ROCKET), WorkRow("Salt"))
    assert (ask_claimants(works_scenario), ask_claimants(works_scenario)) == (2, 0)
    messages = db.read(list_messages, works_scenario.staff)
    assert sorted(message[:2] for message in messages) == sorted([(first_email, 2), (second_email, 2)])
    for _to, _count, context in messages:
        for hidden in ("Salt", MIST.title, works_scenario.one.member_id, works_scenario.other.member_id):
            assert hidden not in context


# --- the pages ------------------------------------------------------------------------------------


CANARY = replace(
    ALSO_MIST,
    co_owners=(CoOwner("canary"),),
    code="canary",
    share=Fraction(37, 100),
    territories=("JP", "KR"),
    notice="© canary",
)


@pytest.mark.integration
@pytest.mark.usefixtures("all_public")
def test_claim_pages_reveal_nothing_about_the_other_member(app):
    scenario = make_works_scenario()
    scenario.submit_works(scenario.one, *with_urls(replace(MIST, title_en=""), ROCKET))
    scenario.submit_works(scenario.other, *with_urls(CANARY))
    ask_claimants(scenario)
    member_client, other, staff = (
        client_with_new_seat(app, actor) for actor in (scenario.one, scenario.other, scenario.staff)
    )
    home = f"/campaigns/{scenario.campaign_id}/works"
    claims = f"{home}/claims"
    key = re.search(r'name="key" value="(\w+)"', member_client.get(claims).text)[1]
    detail = f"{claims}/{key}"
    pages = [member_client.get(page).text for page in (home, claims, detail, "/")]
    assert "Another member has also listed this work." in pages[2]

    def answer(client, **fields):
        return submit(client, f"{detail}/answer", on=detail, **fields)

    assert answer(other, whose="joint", share="37 %", territories="JP, KR").status_code == 303
    pages += [member_client.get(claims).text, member_client.get(detail).text]
    invalid = answer(member_client, whose="joint", share="lots", territories="Atlantis")
    assert invalid.status_code == 422
    assert "recognise the country “Atlantis”" in invalid.text
    assert "is not a valid share" in invalid.text
    assert answer(member_client, whose="joint", share="2/3", rights="adaptation").status_code == 303
    pages += [invalid.text, member_client.get(claims).text, member_client.get(detail).text]
    assert "The declared shares add up to more than 100%." in pages[-1]
    assert "South Korea" not in pages[-1]  # the other member's territories stay hidden
    staff_page = staff.get(claims).text
    assert "Adaptation: Japan · South Korea" in " ".join(staff_page.split())
    assert "37%" in staff_page
    form = {
        name: re.findall(rf'name="{name}" value="([^"]+)"', staff_page) for name in ("key", "owner", "shown")
    }
    assert submit(staff, f"{claims}/settle", on=claims, **form, reason="").status_code == 422
    rejected = submit(staff, f"{claims}/settle", on=claims, **form | {"owner": []}, reason="x")
    assert rejected.status_code == 422
    boxes = re.findall(r'type="checkbox" name="(?:key|owner)"[^>]*?( checked)?>', rejected.text)
    assert [bool(box) for box in boxes] == [True, False, False]  # The checkboxes keep their submitted state.
    assert answer(member_client, whose="joint", share="1/2").status_code == 303
    assert submit(staff, f"{claims}/settle", on=claims, **form, reason="Canary reason").status_code == 409
    form["shown"] = re.findall(r'name="shown" value="([^"]+)"', staff.get(claims).text)
    assert submit(staff, f"{claims}/settle", on=claims, **form, reason="Canary reason").status_code == 303
    pages += [member_client.get(page).text for page in (home, claims, detail, f"{home}/works.csv")]
    assert "Jointly owned" in pages[-3]
    other_id = scenario.other.member_id
    for text in pages:
        for hidden in ("canary", "misty", other_id, f"member {other_id[-4:]}", "37%", "37/100", "37 %"):
            assert hidden not in text.casefold(), hidden
    assert other.get(f"{claims}/{'0' * 64}").status_code == 404
    assert client_with_new_seat(app, scenario.asked).get(detail).status_code == 404


@pytest.mark.variation
@pytest.mark.usefixtures("all_public")
def test_claims_can_be_answered_in_bulk(app):
    scenario = make_works_scenario()
    scenario.submit_works(scenario.one, *with_urls(MIST, ROCKET))
    scenario.submit_works(scenario.other, *with_urls(ALSO_MIST, ROCKET))
    claims = f"/campaigns/{scenario.campaign_id}/works/claims"
    ask_claimants(scenario)
    for actor, action, remaining in ((scenario.one, "joint", 1), (scenario.other, "none", 0)):
        client = client_with_new_seat(app, actor)
        text = client.get(f"{claims}?all=1&page=7").text
        keys = re.findall(r'name="key" value="(\w+)"[^>]* checked', text)
        assert submit(client, f"{claims}/mark", on=claims, key=keys, do=action).status_code == 303
        assert (len(keys), bool(open_claims(scenario))) == (2, bool(remaining))
    assert [row.owners for row in schedule(scenario, scenario.one, scenario.other)] == [
        (scenario.one.member_id,)
    ] * 2


@pytest.mark.usefixtures("all_public")
def test_members_that_were_not_asked_learn_of_a_match_only_when_staff_assign_ownership(app):
    scenario = make_works_scenario()
    client = client_with_new_seat(app, scenario.one)
    own = scenario.submit_works(scenario.one, *with_urls(MIST))
    other = scenario.submit_works(scenario.other, *with_urls(MIST))
    notify_new_claims(scenario.staff, {"submission_id": other.id})
    assert db.read(list_messages, scenario.staff) == []
    assert (open_claims(scenario), open_claims(scenario, scenario.one)) == (1, 0)
    assert not db.fetch(find_unowned_works, scenario.campaign_id, own.member_id, own.id)
    home = f"/campaigns/{scenario.campaign_id}/works"
    key = matches_by_title(scenario, scenario.one)[MIST.title].key
    assert "another member" not in client.get(home).text
    assert client.get(f"{home}/claims/{key}").status_code == 404
    for action in ("mark", f"{key}/answer"):
        assert submit(client, f"{home}/claims/{action}", on=home, key=key, whose="joint").status_code == 404
    assert "Not asked" in client_with_new_seat(app, scenario.staff).get(f"{home}/claims").text
    ruling = {"campaign_id": scenario.campaign_id, "keys": [key], "reason": "The credits."}
    for days, different in enumerate((True, False)):
        assert key not in client.get(f"{home}/claims").text
        staff = replace(scenario.staff, at=AT + timedelta(days=days))
        db.run(settle_claims, staff, **ruling, different=different)
    assert key in client.get(f"{home}/claims").text


@pytest.mark.shared("catalogue")
def test_real_lists_are_scheduled_whole_unless_staff_merge_their_40_shared_works(works_scenario, shared_data):
    from portal.core.actor import system_actor
    from portal.core.ids import new_id

    system = system_actor(AT)
    files = sorted((shared_data / "catalogue/works").glob("*.csv"))
    members = {file.stem: new_id() for file in files}

    def join(session, _actor):
        for member_id in members.values():
            insert(session, "member", id=member_id)
            insert(
                session,
                "participation",
                campaign_id=works_scenario.campaign_id,
                member_id=member_id,
                state="joined",
            )

    db.run(join, system)
    submitted = {}
    for file in files:
        scope = {"campaign_id": works_scenario.campaign_id, "member_id": members[file.stem]}
        db.run(replace_rows, system, **scope, rows=read_works_file(file.read_bytes()).rows)
        submitted[scope["member_id"]] = db.run(submit_list, system, **scope, consent="public").id
    assert open_claims(works_scenario) == 40

    def build_schedule(session, _actor):
        return build_works_schedule(session, works_scenario.campaign_id, submitted)

    assert len(db.read(build_schedule, system)) == 2070
    assert db.run(settle_claims, system, campaign_id=works_scenario.campaign_id, reason="Rehearsal") == 40
    rows = db.read(build_schedule, system)
    assert len(rows) == 2030
    assert sum(len(row.owners) == 2 for row in rows) == 40
    assert sum(len(row.owners) for row in rows) == 2070


@pytest.mark.variation
@pytest.mark.parametrize("changes", [{"kind": WorkKind.other, "creators": ()}, {"published": "2012"}])
def test_work_with_another_type_or_year_is_listed_separately_until_answered(works_scenario, changes):
    film = WorkRow("Low Tide", kind=WorkKind.film, published="2013", creators=("Ida Voss",))
    works_scenario.submit_works(works_scenario.one, film)
    works_scenario.submit_works(works_scenario.other, replace(film, **changes), consent="withheld")
    assert (open_claims(works_scenario), open_claims(works_scenario, works_scenario.one)) == (1, 0)
    assert [
        len(row.owners) for row in schedule(works_scenario, works_scenario.one, works_scenario.other)
    ] == [1, 1]
