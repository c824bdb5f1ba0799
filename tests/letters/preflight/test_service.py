"""Problems are reported before the vote, to the officers, and before a number is taken."""

from dataclasses import replace
from datetime import UTC, date, datetime, time, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict
from portal.drafting.images import prepare_image, store_images
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.models import Issue
from portal.members.models import Association, Member
from portal.wiring.callbacks import skip_preflight
from tests.support.disclosure import mention
from tests.support.images import make_png
from tests.support.rows import update_row
from tests.support.scenario import DUE

TALL_ADDRESS = {"en": [f"Floor {n}" for n in range(90)], "ja": [f"{n}階" for n in range(90)]}


def count_issues(portal):
    return db.read(
        lambda session, _actor: session.scalar(sa.select(sa.func.count(Issue.id))), portal.scenario.staff
    )


@pytest.mark.integration
def test_an_unprintable_category_stops_the_vote_and_links_to_the_member(portal):
    member_id = portal.scenario.member_ids[2]
    update_row(Member, member_id, category="VTuber𠀀")
    for page in portal.list_pages_before_the_vote():
        assert "U+20000" in page
        assert f"/members/{member_id}/edit" in page
    with pytest.raises(Conflict, match=r"U\+20000.*VTuber"):
        portal.open()
    update_row(Member, member_id, category="VTuber")
    portal.open()


@pytest.mark.integration
def test_only_a_letter_with_an_image_gets_the_reminder_that_images_are_not_searched(portal):
    staff, path = portal.scenario.staff, f"/drafts/{portal.scenario.letter_id}/readiness"
    assert "Images are not searched" not in portal.get(staff, path)
    image, png = prepare_image(make_png("red"))
    db.run(
        store_images,
        staff,
        images=[png],
        files=portal.installation.files,
    )
    source = f"![A chart](image:{image.file.removeprefix('sha256:')}:{image.drawn}:90x30)"
    portal.scenario.publish(change=lambda _code, text: f"{text}\n\n{source}\n")
    assert "Images are not searched" in portal.get(staff, path)


def test_an_address_that_is_too_tall_stops_the_vote_and_links_to_the_settings(portal):
    update_row(Association, 1, address=TALL_ADDRESS)
    page = portal.get(portal.scenario.staff, f"/drafts/{portal.scenario.letter_id}/readiness")
    assert "not fit on one page" in page
    assert "/association/edit" in page
    with pytest.raises(Conflict, match="not fit on one page"):
        portal.open()


@pytest.mark.integration
def test_layout_error_blocks_issuing_if_the_round_opened_without_preflight(portal):
    skip_preflight()
    update_row(Association, 1, address=TALL_ADDRESS)
    portal.carry()
    path = f"/rounds/{portal.scenario.round.id}"
    for actor in (portal.scenario.officers[0], portal.scenario.staff):
        assert "not fit on one page" in portal.get(actor, path)
    portal.scenario.countersign()
    with pytest.raises(Conflict, match="not fit on one page"):
        portal.reserve()
    assert count_issues(portal) == 0


@pytest.mark.integration
def test_mentioned_member_is_a_warning_until_the_vote_passes_without_its_consent(portal):
    mention(portal, "Company 2, Inc.")
    for page in portal.list_pages_before_the_vote():
        assert "may mention “Company 2, Inc.”" in page
    portal.open()
    assert [finding.blocking for finding in portal.check()] == [False]
    portal.scenario.carry(0, 1)
    assert portal.check()[0].blocking
    portal.scenario.countersign()
    with pytest.raises(Conflict, match=r"Company 2, Inc\."):
        portal.reserve()


@pytest.mark.integration
def test_demand_deadline_that_passed_during_the_vote_must_be_accepted_to_issue(portal):
    portal.carry()
    portal.scenario.countersign()
    due = datetime.combine(date.fromisoformat(DUE), time(3), UTC)
    assert portal.check(replace(portal.scenario.staff, at=due)) == ()
    late_staff = portal.scenario.at(portal.scenario.staff, due + timedelta(days=1))
    with pytest.raises(Conflict, match="before the date of the letter"):
        portal.reserve(late_staff)
    assert count_issues(portal) == 0
    assert portal.reserve(late_staff, accept_overdue=True).reference.endswith("-0001")


@pytest.mark.integration
def test_accepting_an_overdue_demand_does_not_waive_a_withheld_name(portal):
    mention(portal, "Company 2, Inc.")
    portal.open()
    portal.scenario.carry(0, 1)
    portal.scenario.countersign()
    overdue = datetime.combine(date.fromisoformat(DUE) + timedelta(days=1), time(3), UTC)
    with pytest.raises(Conflict, match=r"Company 2, Inc\."):
        portal.reserve(portal.scenario.at(portal.scenario.staff, overdue), accept_overdue=True)
    assert count_issues(portal) == 0


@pytest.mark.integration
def test_demand_deadline_that_passed_before_the_vote_is_only_a_warning(portal):
    past = str(portal.scenario.staff.at.date() - timedelta(days=2))
    portal.scenario.publish(change=lambda _code, text: text.replace(DUE, past))
    portal.carry()
    assert [(finding.code, finding.blocking) for finding in portal.check()] == [("overdue", False)]


@pytest.mark.integration
@pytest.mark.parametrize("by_officer", [True, False])
def test_issuing_an_overdue_letter_from_a_page_needs_confirmation(portal, by_officer):
    scenario, now = portal.scenario, portal.scenario.staff.at
    scenario.publish(change=lambda _code, text: text.replace(DUE, str(now.date() - timedelta(days=2))))
    staff, scenario.staff = scenario.staff, scenario.at(scenario.staff, now - timedelta(days=5))
    portal.open()
    scenario.staff = staff
    scenario.carry(0, 1)
    if by_officer:
        actor, path = scenario.officers[0], f"/rounds/{scenario.round.id}/issue"
        page = f"/rounds/{scenario.round.id}"
    else:
        scenario.countersign()
        actor, path = scenario.staff, f"/letters/{scenario.letter_id}/issue"
        page = path
    assert 'name="accept_overdue"' in portal.get(actor, page)
    portal.post(actor, path, 422 if by_officer else 409, page=page)
    portal.post(actor, path, page=page, accept_overdue="1", accept_empty_annex="1")
    assert count_issues(portal) == 1


@pytest.mark.integration
def test_no_vote_opens_on_a_supplement_to_a_withdrawn_letter(portal, monkeypatch):
    monkeypatch.setattr(letters, "_end_supplements", lambda *_: [])  # Version 0.2 left the supplement open.
    scenario, issue = portal.scenario, portal.issue()
    scenario.letter_id = db.run(supplements.start_supplement, scenario.staff, issue_id=issue.id)
    assert "no longer in effect" not in portal.get(scenario.staff, f"/drafts/{scenario.letter_id}/review")
    db.run(letters.withdraw_issue, scenario.staff, issue_id=issue.id, reason="Settled.")
    with pytest.raises(Conflict, match="no longer in effect"):
        portal.open("1")


@pytest.mark.variation
def test_expired_seal_certificate_is_a_blocking_preflight_finding(portal):
    portal.carry()
    expired = replace(portal.scenario.staff, at=portal.installation.sealer.not_after + timedelta(days=1))
    assert ("seal", True) in {(finding.code, finding.blocking) for finding in portal.check(expired)}
