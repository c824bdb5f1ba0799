"""One member's claims equal those derived for the whole campaign, and cost only that member's shared works."""

import random
from fractions import Fraction

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.participation import list_participants
from portal.core.ids import new_id
from portal.works.claim_rules import NOT_OURS, ClaimAnswer
from portal.works.claims import decisions, derivation, open_count, service
from portal.works.claims.emails import ask_claimants, find_askable_claims
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import WorkRow
from portal.works.lists.service import reopen_list
from portal.works.member_merge import move_member
from portal.works.models import ClaimDecision, ListState
from portal.works.submissions.latest import get_latest_submissions
from tests.bench.query_counter import count_queries
from tests.support.actors import make_actor
from tests.support.factories import AT
from tests.support.rows import insert
from tests.support.statements import count_sqlite_steps
from tests.support.works.sample_lists import MEMBER_ROLES, list_matches, make_works_scenario


def add_member(scenario):
    actor = make_actor(*MEMBER_ROLES, member_id=new_id(), at=AT)
    with db.transaction() as session:
        insert(session, "person", id=actor.person_id)
        insert(session, "member", id=actor.member_id, names={"en": actor.member_id})
        insert(session, "participation", **scenario.scope(actor), state="joined")
    return actor


def read(scenario, function, *args):
    return db.read(lambda session, _actor: function(session, scenario.campaign_id, *args), scenario.staff)


def own_claims(scenario, actor):
    return db.read(list_matches, actor, **scenario.scope(actor))


def doi(number):
    return (parse_identifier("doi", f"10.1000/{number}"),)


def random_work(rng):
    """Draw from so few titles, identifiers and URLs that works form chains and contradict each other."""
    return WorkRow(
        f"Title {rng.randrange(14)}",
        identifiers=doi(rng.randrange(8)) if rng.random() < 0.4 else (),
        url=f"https://c.example/{rng.randrange(8)}" if rng.random() < 0.3 else "",
    )


def derive_from_whole_campaign(session, campaign_id, member_id, submission_id=None, **_options):
    """Reference for `derive_member_claims`: find the current lists independently and derive all claims."""
    joined = {p.member_id for p in list_participants(session, campaign_id) if p.state == "joined"}
    current = {
        key: submission.id
        for key, submission in get_latest_submissions(session, campaign_id).items()
        if key in joined and submission.state is not ListState.returned
    }
    assert current == derivation.get_current_submission_ids(session, campaign_id)
    return derivation.derive_claims(
        session, campaign_id, current | ({member_id: submission_id} if submission_id else {})
    )


@pytest.mark.integration
@pytest.mark.parametrize("seed", range(2))
@pytest.mark.usefixtures("all_public")
def test_member_claims_equal_those_of_the_whole_campaign(works_scenario, seed, monkeypatch):
    rng = random.Random(seed)
    actors = [add_member(works_scenario) for _ in range(6)]
    submissions = []

    def submit(actor):
        db.run(reopen_list, actor, **works_scenario.scope(actor))
        submissions.append(works_scenario.submit_works(actor, *(random_work(rng) for _ in range(4))))

    def answer(actor):
        for claim in own_claims(works_scenario, actor):
            choice = rng.choice(
                [None, NOT_OURS, ClaimAnswer(ours=True), ClaimAnswer(ours=True, share=Fraction(2, 3))]
            )
            if choice:
                db.run(
                    service.answer_claims,
                    actor,
                    **works_scenario.scope(actor),
                    keys=[claim.key],
                    answer=choice,
                )

    def settle(_actor):
        keys = [
            c.key
            for c in read(works_scenario, service.derive_current_claims).claims
            if c.claimant_ids and rng.random() < 0.4
        ]
        db.run(
            service.settle_claims,
            works_scenario.staff,
            campaign_id=works_scenario.campaign_id,
            reason="Credits.",
            keys=keys,
        )

    def as_old_release(step):
        def run(actor):
            with monkeypatch.context() as patch:
                patch.setattr(decisions, "_index_decisions", lambda session, _added: session.flush())
                sa.event.listen(ClaimDecision, "before_insert", unindex)
                try:
                    step(actor)
                finally:
                    sa.event.remove(ClaimDecision, "before_insert", unindex)

        return run

    def unindex(_mapper, _connection, decision):
        decision.is_indexed = None

    def reopen(actor):
        db.run(reopen_list, actor, **works_scenario.scope(actor))

    def merge(actor):
        actors.remove(actor)
        db.run(move_member, works_scenario.staff, twin_id=actor.member_id, kept_id=actors[0].member_id)
        if works_scenario.list(actors[0]).open:
            works_scenario.submit(actors[0])

    def leave(actor):
        actors.remove(actor)
        with db.transaction() as session:
            session.execute(
                sa.text("UPDATE participation SET state = 'left' WHERE member_id = :id"),
                {"id": actor.member_id},
            )

    def observe():
        return (
            [own_claims(works_scenario, actor) for actor in all_actors],
            [read(works_scenario, service.count_open_claims, actor.member_id) for actor in all_actors],
            [read(works_scenario, service.find_unowned_works, s.member_id, s.id) for s in submissions],
        )

    all_actors = list(actors)
    for actor in actors:
        submit(actor)
    signed = {submission.member_id: submission.id for submission in submissions}
    answer(actors[0])
    basis = read(works_scenario, service.capture_schedule_basis, signed)
    frozen = read(works_scenario, service.build_works_schedule, signed, basis)
    steps = [
        *[answer] * 4,
        as_old_release(answer),
        settle,
        as_old_release(settle),
        submit,
        submit,
        reopen,
        merge,
        leave,
    ]
    for step in rng.sample(steps, len(steps)):
        step(rng.choice(actors))
        observed = observe()
        with monkeypatch.context() as patch:
            patch.setattr(service, "derive_member_claims", derive_from_whole_campaign)
            assert observed == observe()
        unsettled = sum(not c.is_resolved for c in read(works_scenario, service.derive_current_claims).claims)
        assert (
            read(works_scenario, service.count_open_claims) == unsettled
        )  # The stored count predates this step.
        open_count.refresh_claim_counts(works_scenario.staff)
        with count_queries() as queries:
            assert read(works_scenario, service.count_open_claims) == unsettled
        assert queries.statements == 1
    assert any(observed[0])
    assert read(works_scenario, service.build_works_schedule, signed, basis) == frozen


def test_cached_claim_count_is_invalidated_by_list_decision_or_release(works_scenario, monkeypatch):
    def check(expected):
        assert db.read(open_count.list_outdated_campaigns, works_scenario.staff) == [
            works_scenario.campaign_id
        ]
        assert read(works_scenario, service.count_open_claims) == expected
        open_count.refresh_claim_counts(works_scenario.staff)
        assert db.read(open_count.list_outdated_campaigns, works_scenario.staff) == []
        assert read(works_scenario, service.count_open_claims) == expected

    works_scenario.submit_works(works_scenario.one, WorkRow("Mist"), WorkRow("Fog"))
    assert db.read(open_count.list_outdated_campaigns, works_scenario.staff) == []
    works_scenario.submit_works(works_scenario.other, WorkRow("Mist"))
    check(1)
    works_scenario.submit_works(add_member(works_scenario), WorkRow("Fog"))
    check(2)
    db.run(
        service.settle_claims, works_scenario.staff, campaign_id=works_scenario.campaign_id, reason="Credits."
    )
    check(0)
    monkeypatch.setattr(open_count, "__version__", "next")
    check(0)


@pytest.mark.variation
def test_works_linked_by_a_chain_of_keys_form_one_claim(works_scenario):
    third, fourth = add_member(works_scenario), add_member(works_scenario)
    works_scenario.submit_works(works_scenario.one, WorkRow("Mist"))
    works_scenario.submit_works(works_scenario.other, WorkRow("Mist", url="https://c.example/1"))
    works_scenario.submit_works(third, WorkRow("Fog", url="https://c.example/1", identifiers=doi(1)))
    works_scenario.submit_works(fourth, WorkRow("Haze", identifiers=doi(1)))
    (claim,) = read(works_scenario, derivation.derive_member_claims, works_scenario.one.member_id).claims
    assert len(claim.rows) == 4
    assert (claim,) == read(works_scenario, service.derive_current_claims).claims


@pytest.mark.integration
@pytest.mark.usefixtures("all_public")
def test_the_cost_of_a_members_claims_does_not_grow_with_other_works(database, monkeypatch):
    monkeypatch.setattr(
        decisions, "_log_decisions", lambda *_args: None
    )  # Its cost depends on the log's size.

    def measure(size):
        scenario = make_works_scenario()
        our_works = [WorkRow(f"Ours {size} {n}", identifiers=doi(f"{size}-{n}")) for n in range(3)]
        other_works = [WorkRow(f"Theirs {size} {n}") for n in range(size * 10)]
        scenario.submit_works(scenario.other, *our_works, *other_works)
        for actor in [add_member(scenario) for _ in range(size)]:
            scenario.submit_works(actor, *other_works)
        db.run(service.settle_claims, scenario.staff, campaign_id=scenario.campaign_id, reason="Credits.")
        scenario.submit_works(
            scenario.one, *our_works, *(WorkRow(f"Unshared {size} {n}") for n in range(size * 50))
        )
        keys = [claim.key for claim in own_claims(scenario, scenario.other)]
        db.run(service.mark_joint, scenario.other, **scenario.scope(scenario.other), keys=keys)
        db.run(
            ask_claimants,
            scenario.staff,
            campaign_id=scenario.campaign_id,
            keys=db.fetch(find_askable_claims, scenario.campaign_id),
        )
        with count_sqlite_steps() as steps, count_queries() as queries:
            assert read(scenario, service.count_open_claims, scenario.one.member_id) == 3
            keys = [claim.key for claim in own_claims(scenario, scenario.one)]
            assert db.run(service.mark_joint, scenario.one, **scenario.scope(scenario.one), keys=keys) == 3
        return queries, len(steps)

    (few, few_steps), (many, many_steps) = measure(1), measure(8)
    assert few == many
    assert many_steps <= few_steps * 1.1
