"""A company is withheld under every name that it has had."""

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict
from portal.letters.register.public_text import list_mentioned_ids
from portal.members.models import Member, Merged
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import member_row
from portal.signoffs.disclosure.notices import get_mention_notice, list_unconsented_mentions
from portal.signoffs.rounds.queries import get_roll
from tests.support.factories import make_member
from tests.support.rows import update_row

pytestmark = pytest.mark.variation

OLD, NEW = "Kroonstad Boeken", "Meridiaan Uitgevers"
SIGNATORY, ABSENT = 0, 2


def rename(portal, index, name):
    view = db.fetch(load_member, portal.scenario.member_ids[index])
    row = member_row({"name_en": name, "country": "NL"}, weight=1)
    db.run(
        edit_member,
        system_actor(portal.scenario.staff.at),
        member_id=view.id,
        row=row,
        expected_digest=view.digest,
    )


def mention(portal, name):
    portal.scenario.publish(change=lambda _code, text: f"{text}\n\n{name} agrees.\n")


@pytest.mark.parametrize("change", ["renamed before signing", "renamed during signing", "merged"])
def test_other_name_of_unnamed_company_is_reported_and_blocks_issue(portal, change):
    scenario, member_id = portal.scenario, portal.scenario.member_ids[ABSENT]
    mention(portal, OLD)
    if change == "renamed before signing":
        rename(portal, ABSENT, OLD)
        rename(portal, ABSENT, NEW)
    elif change == "merged":
        duplicate = make_member("duplicate", OLD, "", "")
        update_row(Member, duplicate.id, left_at=scenario.staff.at)
        merge = Merged(member_id=duplicate.id, into_id=member_id, at=scenario.staff.at)
        db.run(lambda session, _actor: session.add(merge), scenario.staff)
    portal.open()
    if change == "renamed during signing":
        rename(portal, ABSENT, OLD)
    [line] = [line for line in db.fetch(get_roll, scenario.round.id) if line.member_id == member_id]
    assert db.fetch(get_mention_notice, scenario.round, line).in_text
    assert db.fetch(list_unconsented_mentions, scenario.round, scenario.staff.at)
    scenario.carry(0, 1)
    scenario.countersign()
    with pytest.raises(Conflict, match=f"{OLD} has not agreed"):
        portal.reserve()


@pytest.mark.integration
def test_shared_text_may_have_other_names_of_public_signatory_only(portal):
    for index, name in ((ABSENT, OLD), (ABSENT, NEW), (SIGNATORY, "Duinroos Pers"), (SIGNATORY, "Zeeroos")):
        rename(portal, index, name)
    mention(portal, "Duinroos Pers")
    campaign_id = portal.issue().campaign_id
    rename(portal, SIGNATORY, "Helmgras Learning")
    assert db.fetch(list_mentioned_ids, campaign_id, f"{OLD} agrees.")
    assert (
        db.fetch(list_mentioned_ids, campaign_id, "Helmgras Learning, once Duinroos Pers, agrees.") == set()
    )


def test_officer_is_warned_that_renamed_signatory_keeps_its_old_name(portal):
    rename(portal, SIGNATORY, OLD)
    portal.carry()
    assert "renamed" not in {finding.code for finding in portal.check()}
    rename(portal, SIGNATORY, NEW)
    assert f"{NEW} has not confirmed its corrected name" in portal.get(
        portal.scenario.staff, f"/rounds/{portal.scenario.round.id}"
    )
