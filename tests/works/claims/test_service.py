"""Titles that two members list: what each says, what staff decide, what stands in the letter; nobody learns whose."""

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
from portal.works import service as works
from portal.works.claim_rules import NOT_OURS, ClaimAnswer, ClaimState, MemberClaimStatus
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import CoOwner, WorkKind, WorkListing, WorkRight, WorkRow
from portal.works.formats.spreadsheet import read_works_file
from portal.works.submissions.service import key_hash
from tests.application.rows import insert
from tests.application.small_app import client_with_new_seat, submit
from tests.signoffs.test_races import at_once
from tests.works.sample_lists import AT, MIST, ROCKET, WorksScenario, make_works_scenario


@pytest.fixture
def stage(database) -> WorksScenario:
    return make_works_scenario()


@pytest.fixture
def lite(database) -> WorksScenario:
    return make_works_scenario()


# --- works that two list --------------------------------------------------------------------------


def schedule(stage, *acts):
    return db.read(
        lambda s, _a: works.build_works_schedule(s, stage.campaign_id, {a.member_id: works.get_latest_submission(s, stage.campaign_id, a.member_id).id for a in acts}),
        stage.staff,
    )  # fmt: skip


def open_claims(stage, act=None):
    return db.read(
        lambda s, _a: works.count_open_claims(s, stage.campaign_id, act and act.member_id), stage.staff
    )


ALSO_MIST = WorkRow(
    "Keeper of the misty light",
    title_ja="霧の灯台守",
    kind=WorkKind.tv,
    published="2014",
    co_owners=(CoOwner("secret note"),),
)


def test_a_work_in_two_lists_waits_for_both(stage):
    stage.give(stage.one, MIST, ROCKET)
    stage.give(stage.other, WorkRow("Salt"), ALSO_MIST, consent="addressee")
    assert (open_claims(stage), open_claims(stage, stage.one), open_claims(stage, stage.asked)) == (1, 1, 0)
    assert [row.title for row in schedule(stage, stage.one, stage.other)] == [ROCKET.title, "Salt"]
    (own,) = db.read(works.list_own_claims, stage.one, **stage.here(stage.one))
    assert own.row == replace(MIST, consent=WorkListing.public)
    assert "secret" not in repr(own)
    assert stage.other.member_id not in repr(own)
    db.run(works.mark_joint, stage.one, **stage.here(stage.one), keys=[own.key])
    assert (open_claims(stage), open_claims(stage, stage.one), open_claims(stage, stage.other)) == (1, 0, 1)
    assert len(schedule(stage, stage.one, stage.other)) == 2
    db.run(works.mark_joint, stage.other, **stage.here(stage.other), keys=[own.key, own.key])
    assert (open_claims(stage), open_claims(stage, stage.other)) == (0, 0)
    rows = schedule(stage, stage.one, stage.other)
    assert [row.title for row in rows] == [MIST.title, ROCKET.title, "Salt"]
    assert rows[0].owners == (stage.one.member_id, stage.other.member_id)
    assert rows[0].titles == {"ja": "霧の灯台守", "en": "Keeper of the Misty Light"}
    assert [row.consent for row in rows] == [WorkListing.addressee, WorkListing.public, WorkListing.addressee]
    assert schedule(stage, stage.other, stage.one)[1].owners == (stage.other.member_id, stage.one.member_id)
    (claim,) = db.read(works.list_work_claims, stage.staff, campaign_id=stage.campaign_id)
    assert claim.settled
    assert all(one.ours for one in claim.answers.values())


def test_a_letter_names_only_its_signatories_as_owners(lite):
    lite.give(lite.one, MIST)
    lite.give(lite.other, ALSO_MIST)
    assert schedule(lite, lite.one) == ()  # the other claims it too, though it does not sign
    assert (
        len(
            db.read(
                lambda s, _a: works.list_unsettled_claims(
                    s,
                    lite.campaign_id,
                    {
                        lite.one.member_id: works.get_latest_submission(
                            s, lite.campaign_id, lite.one.member_id
                        ).id
                    },
                ),
                lite.staff,
            )
        )
        == 1
    )
    db.run(works.settle_claims, lite.staff, campaign_id=lite.campaign_id, reason="Both produced it.")
    assert [row.owners for row in schedule(lite, lite.one)] == [(lite.one.member_id,)]


def test_staff_settle_with_a_reason_and_a_third_owner_is_asked_again(stage):
    stage.give(stage.one, MIST)
    stage.give(stage.other, ALSO_MIST)
    with pytest.raises(ValidationError):
        db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="")
    assert (
        db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="Credits say so.") == 1
    )
    assert (
        db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="Credits say so.") == 0
    )
    assert open_claims(stage) == 0
    third = stage.asked
    db.run(lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), stage.staff)
    stage.give(third, MIST)
    assert open_claims(stage) == 1
    assert schedule(stage, stage.one, stage.other, third) == ()
    db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="All three.")
    assert schedule(stage, stage.one, stage.other, third)[0].owners == (
        stage.one.member_id,
        stage.other.member_id,
        third.member_id,
    )


def test_a_claim_ends_where_a_list_no_longer_has_the_work(stage):
    stage.give(stage.one, MIST)
    second = stage.give(stage.other, ALSO_MIST, WorkRow("Salt"))
    (own,) = db.read(works.list_own_claims, stage.one, **stage.here(stage.one))
    db.run(
        works.return_submission,
        stage.staff,
        **stage.here(stage.other),
        submission_id=second.id,
        reason="Look again.",
    )
    assert open_claims(stage) == 0
    stage.give(stage.other, WorkRow("Salt"))
    assert open_claims(stage) == 0
    with pytest.raises(NotFound):
        db.run(works.mark_joint, stage.one, **stage.here(stage.one), keys=[own.key])
    assert [row.title for row in schedule(stage, stage.one, stage.other)] == [MIST.title, "Salt"]


def test_who_left_claims_nothing(lite):
    lite.give(lite.one, MIST)
    lite.give(lite.other, ALSO_MIST)
    statement = sa.text("UPDATE participation SET state = 'left' WHERE member_id = :m")
    db.run(lambda s, _a: s.execute(statement, {"m": lite.other.member_id}), lite.staff)
    assert open_claims(lite) == 0
    assert len(schedule(lite, lite.one)) == 1


def test_the_log_tells_no_titles(lite):
    lite.give(lite.one, MIST)
    lite.give(lite.other, ALSO_MIST)
    db.run(works.settle_claims, lite.staff, campaign_id=lite.campaign_id, reason="A private reason")
    entries = db.read(lambda s, _a: list(s.scalars(sa.text("SELECT content FROM log_entry"))), lite.staff)
    text = " ".join(entries)
    assert len(entries) == 5
    for word in (MIST.title, "Keeper", "misty", "private reason", "secret", json.dumps(MIST.title)):
        assert word not in text


# --- what a member says ---------------------------------------------------------------------------


def own(stage, act):
    return {one.row.title: one for one in db.read(works.list_own_claims, act, **stage.here(act))}


def say(stage, act, answer, *titles, days=0):
    """The member answers for some of its titles (all of them where none is named)."""
    act, found = replace(act, at=AT + timedelta(days=days)), own(stage, act)
    keys = [found[title].key for title in titles or found]
    return db.run(works.answer_claims, act, **stage.here(act), keys=keys, answer=answer)


def said(share, *rights):
    return ClaimAnswer(True, Fraction(share), rights)


def test_shares_add_up_to_a_hundred_at_most(stage):
    stage.give(stage.one, MIST)
    stage.give(stage.other, ALSO_MIST)
    say(stage, stage.one, said("2/3"))
    assert own(stage, stage.one)[MIST.title].stands is MemberClaimStatus.waits
    say(stage, stage.other, said("1/2"))
    for act in (stage.one, stage.other):
        (claim,) = own(stage, act).values()
        assert (claim.stands, open_claims(stage, act)) == (MemberClaimStatus.excess, 1)
    assert schedule(stage, stage.one, stage.other) == ()
    assert say(stage, stage.other, said("1/3"), days=1) == 1
    assert say(stage, stage.other, said("1/3"), days=2) == 0
    assert own(stage, stage.one)[MIST.title].stands is MemberClaimStatus.joint
    assert len(schedule(stage, stage.one, stage.other)) == 1


def test_what_the_list_says_is_the_answer_for_many(lite):
    lite.give(lite.one, replace(MIST, share=Fraction(2, 3), rights=(WorkRight.adaptation,)))
    lite.give(lite.other, replace(ALSO_MIST, share=Fraction(1, 2), since="2012"))
    for act in (lite.one, lite.other):
        db.run(works.mark_joint, act, **lite.here(act), keys=[one.key for one in own(lite, act).values()])
    (claim,) = db.read(works.list_work_claims, lite.staff, campaign_id=lite.campaign_id)
    assert claim.finding.state is ClaimState.excess
    assert claim.answers[lite.one.member_id] == said("2/3", WorkRight.adaptation)
    assert claim.answers[lite.other.member_id] == ClaimAnswer(True, Fraction(1, 2), since="2012")
    say(lite, lite.one, said("1/2"), days=1)
    keys = [one.key for one in own(lite, lite.one).values()]
    assert (
        db.run(works.mark_joint, lite.one, **lite.here(lite.one), keys=keys) == 0
    )  # it has said more already


def test_what_is_not_ones_own_counts_nowhere(stage):
    mine = stage.give(stage.one, MIST, ROCKET)
    others = stage.give(stage.other, ALSO_MIST)
    say(stage, stage.one, NOT_OURS)
    assert (open_claims(stage), open_claims(stage, stage.one), open_claims(stage, stage.other)) == (0, 0, 0)
    rows = schedule(stage, stage.one, stage.other)
    assert [(row.title, row.owners) for row in rows] == [
        (ROCKET.title, (stage.one.member_id,)),
        (ALSO_MIST.title, (stage.other.member_id,)),
    ]
    assert [row.title for row in schedule(stage, stage.one)] == [ROCKET.title]
    assert (
        db.read(lambda s, _a: len(works.load_submission_rows(s, mine.id)), stage.staff) == 2
    )  # as submitted

    # The other's list is returned: the title is still not one's own, and one can still say otherwise.
    here = stage.here(stage.other)
    db.run(works.return_submission, stage.staff, **here, submission_id=others.id, reason="Look again.")
    assert [row.title for row in schedule(stage, stage.one)] == [ROCKET.title]
    (claim,) = own(stage, stage.one).values()
    assert (claim.row.title, claim.stands) == (MIST.title, MemberClaimStatus.given_up)
    (claim,) = db.read(works.list_work_claims, stage.staff, campaign_id=stage.campaign_id)
    assert (list(claim.rows), claim.finding.state) == ([stage.one.member_id], ClaimState.nobodys)
    assert say(stage, stage.one, ClaimAnswer(ours=True), days=1) == 1
    assert [row.title for row in schedule(stage, stage.one)] == [MIST.title, ROCKET.title]
    assert own(stage, stage.one) == {}


def test_who_has_given_a_title_up_is_not_waited_for(lite):
    db.run(lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), lite.staff)
    acts = (lite.one, lite.other, lite.asked)
    given = {act.member_id: lite.give(act, MIST).id for act in acts}

    def left_out(*some):
        ids = {act.member_id: given[act.member_id] for act in some}
        return db.read(lambda s, _a: len(works.list_unsettled_claims(s, lite.campaign_id, ids)), lite.staff)

    say(lite, lite.one, NOT_OURS)
    assert (left_out(lite.one), left_out(lite.other), left_out(*acts)) == (0, 1, 1)
    say(lite, lite.other, NOT_OURS)
    assert left_out(*acts) == 0
    assert [row.owners for row in schedule(lite, *acts)] == [(lite.asked.member_id,)]
    say(lite, lite.asked, NOT_OURS)
    assert schedule(lite, *acts) == ()
    assert open_claims(lite) == 0


def test_an_answer_outlives_another_way_of_matching(lite):
    """What names a claim depends on what others list; what a member said is about its own row."""
    isbn = parse_identifier("isbn", "9784088725093")
    lite.give(lite.one, replace(MIST, identifiers=(isbn,)))
    first = lite.give(lite.other, ALSO_MIST)
    before = own(lite, lite.one)[MIST.title].key
    say(lite, lite.one, NOT_OURS)
    db.run(
        works.return_submission,
        lite.staff,
        **lite.here(lite.other),
        submission_id=first.id,
        reason="The number?",
    )
    lite.give(lite.other, replace(ALSO_MIST, identifiers=(isbn,)))
    (claim,) = own(lite, lite.one).values()
    assert claim.key != before
    assert claim.stands is MemberClaimStatus.given_up


SEASONS = [WorkRow("霧", title_en=f"Mist Season {n}", kind=WorkKind.tv, published="2019") for n in (1, 2)]


def test_two_seasons_are_two_claims(stage):
    for act in (stage.one, stage.other):
        stage.give(act, *SEASONS)
    (first, second) = db.read(works.list_own_claims, stage.one, **stage.here(stage.one))
    assert [first.row.title_en, second.row.title_en] == ["Mist Season 1", "Mist Season 2"]
    for act in (stage.one, stage.other):
        assert db.run(works.mark_joint, act, **stage.here(act), keys=[first.key]) == 1
    assert [row.titles["en"] for row in schedule(stage, stage.one, stage.other)] == ["Mist Season 1"]
    db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="Both produced it.")
    assert len(schedule(stage, stage.one, stage.other)) == 2


def test_what_is_not_ones_own_says_nothing_of_others_with_its_title(stage):
    """Photographs are all called 無題; one of them is given up."""
    untitled = [WorkRow("無題", code=str(n), kind=WorkKind.photograph) for n in (1, 2, 3)]
    named = replace(untitled[0], title_en="Salt road")
    stage.give(stage.one, named, *untitled[1:])
    others = stage.give(stage.other, WorkRow("Salt road", kind=WorkKind.photograph))
    assert say(stage, stage.one, NOT_OURS) == 1
    rows = schedule(stage, stage.one, stage.other)
    assert [row.title for row in rows] == ["無題", "無題", "Salt road"]
    db.run(
        works.return_submission,
        stage.staff,
        **stage.here(stage.other),
        submission_id=others.id,
        reason="Again.",
    )
    assert len(schedule(stage, stage.one)) == 2
    (claim,) = db.read(works.list_own_claims, stage.one, **stage.here(stage.one))
    assert (claim.row.title_en, claim.stands) == ("Salt road", MemberClaimStatus.given_up)


def test_an_address_of_many_works_joins_none_of_them(stage):
    """Though the database gives only those rows to compare that meet another's in some way."""
    site = "https://a.example/anime"
    db.run(lambda s, _a: s.execute(sa.text("UPDATE participation SET state = 'joined'")), stage.staff)
    stage.give(stage.one, *(WorkRow(f"Work {n}", url=site) for n in range(49)))
    stage.give(stage.other, WorkRow("Salt", url=site))
    assert open_claims(stage) == 0
    assert len(schedule(stage, stage.one, stage.other)) == 50
    stage.give(stage.asked, WorkRow("Work 7"), WorkRow("Salt"))
    assert open_claims(stage) == 2


def test_shares_are_not_found_out_by_trying(lite):
    lite.give(lite.one, MIST)
    lite.give(lite.other, ALSO_MIST)
    say(lite, lite.other, said("37/100"))
    for number in range(1, 6):
        assert say(lite, lite.one, said(Fraction(1, number)), days=number) == 1
    with pytest.raises(Conflict):
        say(lite, lite.one, said("5/8"), days=7)
    latest = lite.list(lite.one).submission
    db.run(
        works.return_submission,
        lite.staff,
        **lite.here(lite.one),
        submission_id=latest.id,
        reason="The code?",
    )
    lite.give(lite.one, replace(MIST, code="another"))
    with pytest.raises(Conflict):
        say(lite, lite.one, said("5/8"), days=7)
    assert say(lite, lite.one, NOT_OURS, days=8) == 1


def test_nor_by_trying_many_at_once(stage):
    stage.give(stage.one, MIST)
    stage.give(stage.other, ALSO_MIST)
    tries = at_once(*(lambda n=n: say(stage, stage.one, said(Fraction(1, n))) for n in range(1, 13)))
    assert Counter(map(type, tries)) == {int: 5, Conflict: 7}


# --- what staff decide ----------------------------------------------------------------------------


def test_staff_say_whose_it_is(stage):
    stage.give(stage.one, MIST)
    stage.give(stage.other, ALSO_MIST)
    (claim,) = db.read(works.list_work_claims, stage.staff, campaign_id=stage.campaign_id)
    one, other = stage.one.member_id, stage.other.member_id

    def settle(owners, days=0, **more):
        act = replace(stage.staff, at=AT + timedelta(days=days))
        here = {"campaign_id": stage.campaign_id, "reason": "The credits.", "keys": [claim.key]}
        return db.run(works.settle_claims, act, **here, owners={claim.key: owners}, **more)

    for nobody in ([], [stage.stranger.member_id], [one, stage.stranger.member_id]):
        with pytest.raises(ValidationError):
            settle(nobody)
    say(stage, stage.one, said("1/2"))
    with pytest.raises(StaleDataError):
        settle([one], shown={claim.key: claim.digest})
    assert (settle([one]), settle([one])) == (1, 0)
    assert own(stage, stage.one)[MIST.title].stands is MemberClaimStatus.single
    assert own(stage, stage.other)[ALSO_MIST.title].stands is MemberClaimStatus.others
    assert [row.owners for row in schedule(stage, stage.other, stage.one)] == [(one,)]
    assert settle([one, other], days=1) == 1  # they were wrong
    assert [row.owners for row in schedule(stage, stage.other, stage.one)] == [(other, one)]
    say(stage, stage.one, NOT_OURS, days=2)
    assert [row.owners for row in schedule(stage, stage.other, stage.one)] == [(other,)]


def test_what_was_settled_before_shares_could_be_said_stays_so(lite):
    lite.give(lite.one, MIST, ROCKET)
    lite.give(lite.other, ALSO_MIST, ROCKET)
    mist, rocket = db.read(works.list_work_claims, lite.staff, campaign_id=lite.campaign_id)
    ids = sorted([lite.one.member_id, lite.other.member_id])

    def as_before(session, _act):
        for key, member_id in ((mist.key, ids[0]), (mist.key, ids[1]), (rocket.key, None)):
            insert(
                session, "works_claim", campaign_id=lite.campaign_id, key=key, member_id=member_id, member_ids=ids,
                row_keys=None, answer=None, owner_ids=None, reason=None,
            )  # fmt: skip

    db.run(as_before, lite.staff)
    assert open_claims(lite) == 0
    assert [len(row.owners) for row in schedule(lite, lite.one, lite.other)] == [2, 2]


def test_so_does_what_was_settled_before_seasons_had_one_spelling(lite):
    """The key of then is written out: SHA-256 of ``title:tv:2019:霧ノ国ⅱ`` and so on, in its normal form."""
    titles = {"霧の国 Ⅱ": "霧ノ国ii", "霧の国 第三期": "霧ノ国第三期", "Mist, Part 4": "mistpart4"}
    rows = [WorkRow(title, kind=WorkKind.tv, published="2019") for title in titles]
    lite.give(lite.one, *rows)
    lite.give(lite.other, *rows)
    ids = sorted([lite.one.member_id, lite.other.member_id])
    assert open_claims(lite) == 3

    def as_before(session, _act):
        for title in titles.values():
            insert(
                session, "works_claim", campaign_id=lite.campaign_id, key=key_hash(f"title:tv:2019:{title}"),
                member_id=None, member_ids=ids, row_keys=None, answer=None, owner_ids=None, reason=None,
            )  # fmt: skip

    db.run(as_before, lite.staff)
    assert open_claims(lite) == 0
    assert [len(row.owners) for row in schedule(lite, lite.one, lite.other)] == [2, 2, 2]


# --- mail -----------------------------------------------------------------------------------------


def messages(session, _act):
    rows = session.execute(sa.text("SELECT recipient, context FROM message ORDER BY id")).all()
    return [(to, json.loads(context)["count"], context) for to, context in rows]


def test_whoever_can_answer_is_told_once_and_not_of_whom(stage):
    def sit(session, _act):
        for act, role in ((stage.one, "manager"), (stage.other, "manager"), (stage.asked, "viewer")):
            member_id = stage.other.member_id if act is stage.asked else act.member_id
            insert(session, "person", id=act.person_id)
            insert(session, "seat", person_id=act.person_id, member_id=member_id, roles=[role], title={})
        people = sa.text("SELECT id, email FROM person")
        return {row.id: row.email for row in session.execute(people)}

    emails = db.run(sit, stage.staff)
    one, other = emails[stage.one.person_id], emails[stage.other.person_id]

    def work():
        """What the worker would do: every job that waits, and then once more, as a worker that was killed."""
        jobs = sa.text("SELECT payload FROM job WHERE kind = :kind ORDER BY id")
        found = db.read(lambda s, _a: list(s.scalars(jobs, {"kind": works.NOTIFY_CLAIMS_JOB})), stage.staff)
        for payload in [*found, *found]:
            works.notify_new_claims(stage.staff, json.loads(payload))
        return [(to, count) for to, count, _ in db.read(messages, stage.staff)]

    stage.give(stage.one, MIST, ROCKET, *SEASONS)
    assert work() == []
    second = stage.give(stage.other, ALSO_MIST, ROCKET, WorkRow("Salt"))
    assert sorted(work()) == sorted([(one, 2), (other, 2)])
    for _to, _count, context in db.read(messages, stage.staff):
        for hidden in ("Salt", MIST.title, stage.one.member_id, stage.other.member_id):
            assert hidden not in context
    here = stage.here(stage.other)
    db.run(works.return_submission, stage.staff, **here, submission_id=second.id, reason="Look again.")
    db.run(lambda s, _a: s.execute(sa.text("DELETE FROM message")), stage.staff)
    stage.give(stage.other, ALSO_MIST, ROCKET)
    assert work() == []  # no news
    for seasons in (SEASONS[:1], SEASONS):  # each of them is, though they share a title
        latest = stage.list(stage.other).submission
        db.run(works.return_submission, stage.staff, **here, submission_id=latest.id, reason="Look again.")
        db.run(lambda s, _a: s.execute(sa.text("DELETE FROM message")), stage.staff)
        stage.give(stage.other, ALSO_MIST, ROCKET, *seasons)
        assert sorted(work()) == sorted([(one, 1), (other, 1)])


# --- the pages ------------------------------------------------------------------------------------


CANARY = replace(
    ALSO_MIST, co_owners=(CoOwner("canary"),), code="canary", share=Fraction(37, 100), territories=("JP", "KR"),
    notice="© canary",
)  # fmt: skip


def test_nothing_tells_who_lists_it_too(app):
    stage = make_works_scenario()
    stage.give(stage.one, replace(MIST, title_en=""), ROCKET)
    stage.give(stage.other, CANARY)
    one, other, staff = (client_with_new_seat(app, act) for act in (stage.one, stage.other, stage.staff))
    home = f"/campaigns/{stage.campaign_id}/works"
    claims = f"{home}/claims"
    key = re.search(r'name="key" value="(\w+)"', one.get(claims).text)[1]
    title = f"{claims}/{key}"
    seen = [one.get(page).text for page in (home, claims, title, f"/campaigns/{stage.campaign_id}/steps")]
    assert "Another member has also listed this work." in seen[2]

    def answer(client, **fields):
        return submit(client, f"{title}/answer", on=title, **fields)

    assert answer(other, whose="joint", share="37 %", territories="JP, KR").status_code == 303
    seen += [one.get(claims).text, one.get(title).text]
    wrong = answer(one, whose="joint", share="lots", territories="Atlantis")
    assert wrong.status_code == 422
    assert "recognise the country “Atlantis”" in wrong.text
    assert "is not a valid share" in wrong.text
    assert answer(one, whose="joint", share="2/3", rights="adaptation").status_code == 303
    seen += [wrong.text, one.get(claims).text, one.get(title).text]
    assert "The declared shares add up to more than 100%." in seen[-1]
    assert "South Korea" not in seen[-1]  # where is what the other claims
    everything = staff.get(claims).text
    assert "Adaptation: Japan · South Korea" in " ".join(everything.split())
    assert "37%" in everything
    form = {
        name: re.findall(rf'name="{name}" value="([^"]+)"', everything) for name in ("key", "owner", "shown")
    }
    assert submit(staff, f"{claims}/settle", on=claims, **form, reason="").status_code == 422
    refused = submit(staff, f"{claims}/settle", on=claims, **form | {"owner": []}, reason="x")
    assert refused.status_code == 422
    boxes = re.findall(r'type="checkbox" name="(?:key|owner)"[^>]*?( checked)?>', refused.text)
    assert [bool(one) for one in boxes] == [True, False, False]  # as they were sent
    assert answer(one, whose="joint", share="1/2").status_code == 303
    assert submit(staff, f"{claims}/settle", on=claims, **form, reason="Canary reason").status_code == 409
    form["shown"] = re.findall(r'name="shown" value="([^"]+)"', staff.get(claims).text)
    assert submit(staff, f"{claims}/settle", on=claims, **form, reason="Canary reason").status_code == 303
    seen += [one.get(page).text for page in (home, claims, title, f"{home}/works.csv")]
    assert "Jointly owned" in seen[-3]
    member = stage.other.member_id
    for text in seen:
        for hidden in ("canary", "misty", member, f"member {member[-4:]}", "37%", "37/100", "37 %"):
            assert hidden not in text.casefold(), hidden
    assert other.get(f"{claims}/{'0' * 64}").status_code == 404
    assert client_with_new_seat(app, stage.asked).get(title).status_code == 404


def test_many_are_answered_at_once(app):
    stage = make_works_scenario()
    stage.give(stage.one, MIST, ROCKET)
    stage.give(stage.other, ALSO_MIST, ROCKET)
    claims = f"/campaigns/{stage.campaign_id}/works/claims"
    for act, do, left in ((stage.one, "joint", 1), (stage.other, "none", 0)):
        client = client_with_new_seat(app, act)
        text = client.get(f"{claims}?all=1&page=7").text
        keys = re.findall(r'name="key" value="(\w+)"[^>]* checked', text)
        assert submit(client, f"{claims}/mark", on=claims, key=keys, do=do).status_code == 303
        assert (len(keys), bool(open_claims(stage))) == (2, bool(left))
    assert [row.owners for row in schedule(stage, stage.one, stage.other)] == [(stage.one.member_id,)] * 2


@pytest.mark.shared
def test_the_real_lists_give_forty_claims_and_a_schedule_of_2030_works(lite, shared_data):
    from portal.core.actor import system_actor
    from portal.core.ids import new_id

    system = system_actor(AT)
    files = sorted((shared_data / "catalogue/works").glob("*.csv"))
    members = {file.stem: new_id() for file in files}

    def join(session, _act):
        for member_id in members.values():
            insert(session, "member", id=member_id)
            insert(
                session, "participation", campaign_id=lite.campaign_id, member_id=member_id, state="joined"
            )

    db.run(join, system)
    submitted = {}
    for file in files:
        here = {"campaign_id": lite.campaign_id, "member_id": members[file.stem]}
        db.run(works.replace_rows, system, **here, rows=read_works_file(file.read_bytes()).rows)
        submitted[here["member_id"]] = db.run(works.submit_list, system, **here, consent="public").id
    assert open_claims(lite) == 40

    def listed(session, _act):
        return works.build_works_schedule(session, lite.campaign_id, submitted)

    assert len(db.read(listed, system)) == 1990
    assert db.run(works.settle_claims, system, campaign_id=lite.campaign_id, reason="Rehearsal") == 40
    rows = db.read(listed, system)
    assert len(rows) == 2030
    assert sum(len(row.owners) == 2 for row in rows) == 40
    assert sum(len(row.owners) for row in rows) == 2070
