"""Text that may raise competition-law concerns is held until counsel clears it."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import log
from portal.core.errors import Conflict, Forbidden, NotFound, ValidationError
from portal.core.permissions import Role
from portal.document.plain_text import parse_document
from portal.drafting.antitrust import holds
from portal.drafting.antitrust.screening import AntitrustConcern
from portal.drafting.models import WordingHold
from portal.members.models import Seat
from tests.support.actors import make_actor
from tests.support.scenario import AT

pytestmark = pytest.mark.scenario(count=1, stub_lists=False)

FLAGGED_TEXT = "Dear colleagues, none of us will license before March."


def hold_if_flagged(scenario, text=FLAGGED_TEXT, object_id="c" * 32, kind="comment"):
    return db.run(
        holds.hold_if_flagged,
        scenario.staff,
        kind=kind,
        thing_id=object_id,
        campaign_id=scenario.campaign_id,
        text=text,
        language="en",
    )


def decide(scenario, hold, *, clear=True, reason="It reports a fact."):
    return db.run(holds.decide_hold, scenario.staff, hold_id=hold.id, clear=clear, reason=reason)


def test_flagged_text_is_held_until_counsel_clears_it(scenario):
    assert hold_if_flagged(scenario, "Please correct our title.") is None
    hold = hold_if_flagged(scenario)
    assert hold.concerns == (AntitrustConcern.refusal,)
    assert hold.asked_by_name == scenario.staff.person_name
    assert [text for text, is_flagged in hold.pieces if is_flagged] == ["none of us will license"]
    assert "".join(text for text, _ in hold.pieces) == FLAGGED_TEXT
    assert hold_if_flagged(scenario) is not None
    assert db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id) == (hold,)
    decided = decide(scenario, hold)
    assert (decided.decision, decided.reason, decided.decided_at) == ("cleared", "It reports a fact.", AT)
    assert hold_if_flagged(scenario) is None
    assert all(
        hold.decision for hold in db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id)
    )
    assert "drafting:wording:cleared" in list_log_kinds()


def list_log_kinds():
    return [entry.kind for entry in db.read(log.list_log_entries, make_actor(Role.auditor, at=AT))]


def test_clearance_applies_only_to_same_text_and_object(scenario):
    decide(scenario, hold_if_flagged(scenario))
    assert hold_if_flagged(scenario, FLAGGED_TEXT + " Ever.") is not None
    assert hold_if_flagged(scenario, object_id="d" * 32) is not None
    assert hold_if_flagged(scenario, kind="proposal") is not None


def test_rejected_text_stays_held_until_counsel_reverses_decision(scenario):
    hold = hold_if_flagged(scenario)
    decide(scenario, hold, clear=False, reason="A joint refusal.")
    assert hold_if_flagged(scenario).decision == "refused"
    assert all(
        hold.decision for hold in db.read(holds.list_holds, scenario.staff, campaign_id=scenario.campaign_id)
    )
    decide(scenario, hold)
    assert hold_if_flagged(scenario) is None


def test_stored_hold_blocks_its_passage_after_the_patterns_change(scenario, monkeypatch):
    hold = hold_if_flagged(scenario, kind=holds.LETTER_KIND)
    monkeypatch.setattr(holds, "screen_text", lambda _text, _language: ())

    def require_cleared(text):
        document = parse_document(("en",), "en", {"en": f"# Fees\n\n{text}"})
        db.fetch(holds.require_cleared_text, hold.thing_id, document)

    assert hold_if_flagged(scenario, kind=holds.LETTER_KIND) == hold
    with pytest.raises(Conflict):
        require_cleared(FLAGGED_TEXT)
    decide(scenario, hold, clear=False)
    with pytest.raises(Conflict):
        require_cleared(FLAGGED_TEXT)
    require_cleared("Please lower the fees.")
    decide(scenario, hold)
    require_cleared(FLAGGED_TEXT)


def test_same_flagged_text_creates_only_one_hold(scenario):
    assert hold_if_flagged(scenario) == hold_if_flagged(scenario)
    with db.get_database().readers() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(WordingHold)) == 1


def test_hold_decision_requires_counsel_role_and_reason(scenario):
    hold = hold_if_flagged(scenario)
    with pytest.raises(Forbidden):
        db.run(
            holds.decide_hold, make_actor(Role.case_manager, at=AT), hold_id=hold.id, clear=True, reason="So."
        )
    with pytest.raises(ValidationError):
        decide(scenario, hold, reason="  ")
    with pytest.raises(NotFound):
        db.run(holds.decide_hold, scenario.staff, hold_id="0" * 32, clear=True, reason="So.")
    with pytest.raises(Forbidden):
        db.read(holds.list_holds, make_actor(Role.signatory, at=AT), campaign_id=scenario.campaign_id)
    assert hold_if_flagged(scenario) is not None


def test_staff_decide_only_while_there_is_no_counsel_and_the_log_says_so(scenario):
    hold = hold_if_flagged(scenario)
    decide(scenario, hold, clear=False)
    scenario.staff = make_actor(Role.case_manager, person_id=scenario.staff.person_id, at=AT)
    with pytest.raises(Forbidden):
        decide(scenario, hold)
    demotion = sa.update(Seat).where(Seat.member_id.is_(None)).values(roles=["case_manager"])
    db.run(lambda session, _actor: session.execute(demotion), scenario.staff)
    assert not db.read(holds.may_decide, make_actor(Role.officer, at=AT))
    assert decide(scenario, hold).is_clear
    entries = {entry.kind: entry for entry in db.read(log.list_log_entries, make_actor(Role.auditor, at=AT))}
    assert entries["drafting:wording:cleared"].content["payload"]["without_counsel"] is True
    assert "without_counsel" not in entries["drafting:wording:refused"].content["payload"]
