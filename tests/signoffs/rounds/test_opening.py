"""Opening a vote: what Review checks first, its rule editor, and simulating the result."""

import re
from dataclasses import replace

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import end_participation
from portal.core.actor import system_actor
from portal.core.errors import Conflict, Forbidden, ValidationError
from portal.core.permissions import Role
from portal.drafting.readiness.checks import allows_opening
from portal.members.seats.authority import withdraw_authority
from portal.members.seats.service import list_active_seats
from portal.sending.review import build_review
from portal.signoffs import service as signoffs
from portal.signoffs.quorum.shortfall import ApprovalShortfall
from portal.signoffs.rounds.queries import list_letter_rounds
from portal.signoffs.rounds.what_if import simulate_approvals
from tests.support.factories import configure
from tests.support.scenario import AT, make_submission
from tests.support.scenarios.voting_site import check_before_sending, open_vote
from tests.support.sending.staff_pages import read_review_form

# --- Checks ---


def test_review_reports_missing_and_returned_works_lists(scenario):
    def list_warnings():
        return [str(item.message) for item in check_before_sending(scenario) if item.code == "works"]

    assert list_warnings() == []
    first, second, _third = scenario.member_ids
    del scenario.submissions[first]
    scenario.submissions[second] = make_submission(state="returned")
    (warning,) = list_warnings()
    assert [f"Company {number}, Inc." in warning for number in range(3)] == [True, True, False]


# --- Only the reviewed letter is sent ---


def remove_member(scenario):
    db.run(
        end_participation,
        system_actor(AT),
        campaign_id=scenario.campaign_id,
        member_id=scenario.member_ids[0],
    )


def replace_works_list(scenario):
    scenario.submissions[scenario.member_ids[0]] = make_submission(9, 2)


def change_addressee(scenario):
    campaign = db.read(campaigns.get_campaign, scenario.staff, campaign_id=scenario.campaign_id)
    db.run(
        campaigns.update_campaign,
        scenario.staff,
        campaign_id=campaign.id,
        title=campaign.title,
        summary=campaign.summary,
        order_rule=str(campaign.order_rule),
        addressee={"names": {"en": "Somebody Else, Inc."}},
        is_same_recipient=False,
    )


CHANGES = {
    "revision": lambda scenario: scenario.publish(
        change=lambda _code, text: text.replace("Fable", "Fable Video", 1)
    ),
    "roll": remove_member,
    "works": replace_works_list,
    "frame": change_addressee,
}


@pytest.mark.integration
@pytest.mark.parametrize("changed", CHANGES)
def test_sending_is_rejected_if_content_changed_since_review(site, changed):
    page = site.get(site.scenario.staff, path(site))
    CHANGES[changed](site.scenario)
    page = press(site, page, 409, send="1")
    assert not db.fetch(list_letter_rounds, site.scenario.letter_id)
    press(site, page, 303, send="1", accept_address="y")


# --- Officers and permissions ---


def test_vote_cannot_open_without_enough_verified_officers(scenario):
    assert not allows_opening(check_before_sending(scenario, "1", officers_needed=3))
    with pytest.raises(Conflict, match=r"verified signing authority \(2 available"):
        scenario.open("1", officers_needed=3)
    (seat, _) = db.read(
        lambda session, _actor: list_active_seats(session, None, Role.officer), scenario.staff
    )
    db.run(withdraw_authority, scenario.staff, claim_id=seat.standing.id, reason="Revoked.")
    with pytest.raises(Conflict, match=r"verified signing authority \(1 available"):
        scenario.open("1", officers_needed=2)
    scenario.open("1", officers_needed=1)


@pytest.mark.variation
def test_review_warns_if_separation_of_duties_leaves_too_few_officers(scenario):
    def list_severities():
        checks = check_before_sending(scenario, "1", officers_needed=2)
        return [item.severity for item in checks if item.code == "officers"]

    secretary = scenario.staff
    scenario.staff = replace(scenario.officers[0], roles=scenario.officers[0].roles | secretary.roles)
    assert list_severities() == []
    configure(officers_apart=True)
    assert list_severities() == ["mind"]
    assert allows_opening(check_before_sending(scenario, "1", officers_needed=2))
    scenario.staff = secretary
    assert list_severities() == []


def test_review_needs_permission_and_valid_rule(scenario):
    signatory = scenario.signatories[scenario.member_ids[0]]
    for actor in (signatory, replace(scenario.staff, roles=frozenset({Role.auditor}))):
        with pytest.raises(Forbidden):
            db.read(build_review, actor, letter_id=scenario.letter_id, signers=[])
    with pytest.raises(ValidationError):
        check_before_sending(scenario, {"kind": "must_include", "members": ["nobody"]})


# --- The page ---


def path(site):
    """Return the path of the Review page."""
    return f"/drafts/{site.scenario.letter_id}/review"


def press(site, page, status=200, **more):
    """Submit the form with the input and button in *more*. Return the next page, or the redirect's URL."""
    fields = {**read_review_form(page), **{name.replace("__", "."): value for name, value in more.items()}}
    response = site.client(site.scenario.staff).post(path(site), data=fields)
    assert response.status_code == status, response.get_data(as_text=True)[:6000]
    return response.get_data(as_text=True) if status != 303 else response.location


def open_rule_editor(site):
    return press(site, site.get(site.scenario.staff, path(site)), customize="1")


def get_rule_description(page):
    return re.search(r"The letter is approved if[^<]*", page).group()


@pytest.mark.integration
def test_review_builds_nested_rule_with_buttons(site):
    page = open_rule_editor(site)
    assert "at least 2/3 of all eligible members sign." in get_rule_description(page)
    page = press(site, page, do="add rule", rule__new="category_at_least")
    page = press(site, page, do="group rule.2")
    page = press(site, page, do="add rule.2", **{"rule.2.new": "count"})
    page = press(site, page, **{"rule.2.2.at_least": "3", "rule.2.1.category": "music"})
    assert (
        "sign and (at least 1 member in the category “music” signs or at least 3 members "
        "sign)." in get_rule_description(page)
    )
    url = press(site, page, 303, send="1")
    view = db.read(signoffs.get_round, site.scenario.staff, round_id=url.rsplit("/", 1)[1])
    assert view.rule["condition"]["of"][1]["kind"] == "any"


def test_review_marks_invalid_rule_field_and_keeps_input(site):
    page = press(site, open_rule_editor(site), do="add rule", rule__new="count")
    page = press(site, page, 422, send="1", **{"rule.1.at_least": "many", "rule.2.at_least": "7"})
    field = re.search(r'<input type="text" id="rule.1.at_least"[^>]*>', page).group()
    assert 'value="many"' in field
    assert 'aria-invalid="true"' in field
    assert 'value="7"' in re.search(r'<input type="text" id="rule.2.at_least"[^>]*>', page).group()


@pytest.mark.integration
def test_review_rejects_unreachable_rule(site):
    page = press(site, open_rule_editor(site), do="add rule", rule__new="count")
    page = press(site, page, **{"rule.2.at_least": "99"})
    assert "cannot be met" in page
    assert "cannot be met" in press(site, page, 409, send="1", **{"rule.2.at_least": "99"})


@pytest.mark.integration
def test_review_accepts_json_rule_and_redisplays_invalid_json(site):
    start_page = open_rule_editor(site)
    page = press(
        site,
        start_page,
        own='{"condition": {"kind": "count", "at_least": 2}, "abstentions": "ignored"}',
    )
    assert get_rule_description(page).startswith(
        "The letter is approved if at least 2 members sign. Abstentions are excluded"
    )
    for text in ("{", "[]", '{"kind": "count", "at_least": "two"}'):
        page = press(site, start_page, 422, own=text, send="1")
        assert "These changes have not been applied." in page
        assert re.search(r'<textarea[^>]*id="own"[^>]*>\s*([^<]*)</textarea>', page).group(1).strip() != ""


def test_simulating_approvals_is_staff_only_and_changes_nothing(scenario):
    """Two of three approvals are needed. One member has approved and one has declined."""
    scenario.open("2")
    scenario.sign(0)
    scenario.sign(1, "decline", reason="No.")
    first, second, third = scenario.member_ids

    def simulate(*approving):
        return db.read(simulate_approvals, scenario.staff, round_id=scenario.round.id, approving=approving)

    baseline = simulate()
    assert (baseline.verdict.reached, baseline.fewest) == (False, ApprovalShortfall(1, 1))
    assert {line.member_id for line, _choice in baseline.open} == {second, third}
    assert simulate(second).verdict.reached  # A member that declined can be selected too.
    assert simulate(third).verdict.reached
    assert not simulate(first, "nobody").approving
    assert simulate() == baseline
    with pytest.raises(Forbidden):
        db.read(
            simulate_approvals,
            scenario.signatories[third],
            round_id=scenario.round.id,
            approving=[third],
        )


@pytest.mark.variation
def test_held_approval_can_be_simulated_as_counting(scenario):
    scenario.open({"condition": {"kind": "count", "at_least": 1}, "reservations": "hold"})
    scenario.sign(0, "approve_with_reservation", reservation={"section_id": "law", "text": "Softer."})
    simulation = db.read(
        simulate_approvals,
        scenario.staff,
        round_id=scenario.round.id,
        approving=scenario.member_ids[:1],
    )
    assert simulation.verdict.reached
    assert len(simulation.open) == 3


@pytest.mark.variation
def test_what_if_page_shows_approvals_still_needed(site):
    url = f"/rounds/{open_vote(site)}"
    page = site.get(site.scenario.staff, f"{url}/what-if")
    assert "Minimum additional signatures needed: 2." in page
    assert f'<form method="post" action="{url}/what-if">' in page
    page = site.post(site.scenario.staff, f"{url}/what-if", 200, approves=site.scenario.member_ids[:2]).text
    assert "If the 2 selected companies sign:" in page
    assert "Minimum additional signatures" not in page
