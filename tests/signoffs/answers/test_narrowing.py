"""A later, narrower choice applies to a member's signature until the letter is numbered."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.choices import load_choices
from portal.campaigns.letter_options import LetterOptions
from portal.core.digest import digest_of
from portal.core.errors import Conflict, Forbidden, StaleDataError, ValidationError
from portal.core.permissions import Role
from portal.members.models import Merged
from portal.signoffs import service as signoffs
from portal.signoffs.answers.later_naming import limit_naming
from portal.signoffs.signed_works.entries import list_entries, require_entries_seen
from portal.works.dto import ScheduleRow
from tests.support.scenario import AT, CONSENTS

pytestmark = pytest.mark.both_databases


def sign_all(scenario, *, issuers=()):
    options = {"options": LetterOptions(), "issuers": issuers}
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, **options)
    scenario.open(visibility="names", officers_needed=1)
    scenario.sign(0)
    scenario.sign(2, consents=CONSENTS | {"naming": "unnamed", "listing": "withheld"})


def narrow_first(scenario):
    merge = Merged(member_id=scenario.member_ids[2], into_id=scenario.member_ids[0], at=AT)
    db.run(lambda session, _actor: session.add(merge), scenario.staff)


def test_later_choice_applies_to_other_members_officer_and_letter_but_not_to_receipt(scenario):
    sign_all(scenario)
    first, second, _ = scenario.member_ids
    view = scenario.carry(1)
    narrow_first(scenario)
    member_round = db.read(signoffs.get_member_round, scenario.signatories[second], round_id=view.id)
    assert member_round.names == (member_round.line.names,)
    scenario.countersign()
    (sealed,) = (signoff for signoff in scenario.freeze().signoffs if signoff.member_id == first)
    assert sealed in [entry.signoff for entry in db.fetch(list_entries, view, AT)]
    assert (sealed.consents.naming, sealed.consents.listing) == ("unnamed", "withheld")
    assert (sealed.act["consents"], digest_of(sealed.act)) == (CONSENTS, sealed.digest)


def test_officers_list_counts_only_works_that_are_printed(scenario, monkeypatch):
    sign_all(scenario)
    scenario.sign(1, consents=CONSENTS | {"listing": "withheld"})
    rows = [
        ScheduleRow(
            owners=(owner,), title="Tides", titles={}, kind="book", year=None, identifiers=(), consent=consent
        )
        for owner in scenario.member_ids
        for consent in ("public", "withheld")
    ]
    monkeypatch.setattr("portal.signoffs.signed_works.snapshots.build_round_schedule", lambda *_: rows)
    works = {entry.line.member_id: entry.works for entry in db.fetch(list_entries, scenario.round, AT)}
    assert [works[key] for key in scenario.member_ids] == [1, 0, 0]


def test_joint_issuers_later_choice_blocks_issue_and_it_can_still_withdraw(scenario):
    sign_all(scenario, issuers=scenario.member_ids[:1])
    scenario.carry(1)
    scenario.countersign()
    narrow_first(scenario)
    with pytest.raises(Conflict, match="is a joint issuer"):
        scenario.freeze()
    scenario.withdraw(0)
    assert scenario.now().was_returned


@pytest.mark.variation
def test_joint_issuer_lifts_the_block_by_signing_again(scenario):
    sign_all(scenario, issuers=scenario.member_ids[:1])
    narrow_first(scenario)
    scenario.sign(0, at=AT + timedelta(seconds=1))
    scenario.carry(1)
    assert scenario.countersign().state == "complete"


def limit(scenario, member, naming):
    actor = scenario.signatories[scenario.member_ids[member]]
    db.run(limit_naming, actor, round_id=scenario.round.id, naming=naming)


def test_signatory_shows_less_between_two_officers_but_not_after_numbering(scenario):
    scenario.open(officers_needed=2)
    view = scenario.carry()
    scenario.countersign(0)
    shown = " ".join(".".join([one.line.member_id, *one.digests]) for one in db.fetch(list_entries, view, AT))
    limit(scenario, 0, "unnamed")
    limit(scenario, 0, "addressee")
    limit(scenario, 1, "addressee")
    with pytest.raises(ValidationError):
        limit(scenario, 1, "public")
    with pytest.raises(StaleDataError, match="changed how it is named"):
        db.fetch(require_entries_seen, view, AT, shown)
    scenario.countersign(1)
    sealed = {signoff.member_id: signoff.consents.naming for signoff in scenario.freeze().signoffs}
    assert [sealed[key] for key in scenario.member_ids] == ["unnamed", "addressee", "public"]
    with pytest.raises(Conflict, match="already has a reference number"):
        limit(scenario, 2, "unnamed")


def test_joint_issuer_non_signer_colleague_and_staff_cannot_limit_naming(scenario):
    sign_all(scenario, issuers=scenario.member_ids[:1])
    for member, message in enumerate(["joint issuer", "has not signed"]):
        with pytest.raises(Conflict, match=message):
            limit(scenario, member, "unnamed")
    colleague = replace(scenario.signatories[scenario.member_ids[2]], roles=frozenset({Role.contributor}))
    for actor in (colleague, scenario.staff):
        with pytest.raises(Forbidden):
            db.run(limit_naming, actor, round_id=scenario.round.id, naming="unnamed")


def test_limited_naming_survives_a_merge(scenario):
    scenario.open()
    scenario.carry()
    limit(scenario, 2, "unnamed")
    narrow_first(scenario)
    first = scenario.member_ids[0]
    assert db.fetch(load_choices, scenario.campaign_id, [first])[first]["naming"] == "unnamed"
