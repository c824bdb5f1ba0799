"""Words that could touch competition law wait for counsel, and only counsel lets them go."""

import pytest
import sqlalchemy as sa

from portal import db
from portal.audit import log
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.core.permissions import Role
from portal.drafting.antitrust import holds
from portal.drafting.antitrust.screening import AntitrustConcern
from portal.drafting.models import WordingHold
from tests.conftest import make_act
from tests.signoffs.stage import AT, build_scenario

WORDS = "Dear colleagues, none of us will license before March."


@pytest.fixture
def stage(database):
    return build_scenario(1)


@pytest.fixture
def lite(database):
    return build_scenario(1)


def held(stage, text=WORDS, thing="c" * 32, kind="comment"):
    return db.run(
        holds.hold_if_flagged, stage.staff, kind=kind, thing_id=thing, campaign_id=stage.campaign_id, text=text, language="en"
    )  # fmt: skip


def clear(text=WORDS, thing="c" * 32, kind="comment"):
    return db.read(lambda session, _act: holds.is_text_cleared(session, kind, thing, text), make_act(at=AT))


def decide(stage, hold, *, clear=True, reason="It reports a fact."):
    return db.run(holds.decide_hold, stage.staff, hold_id=hold.id, clear=clear, reason=reason)


def test_words_wait_until_counsel_clears_them(stage):
    assert held(stage, "Please correct our title.") is None
    assert clear("Please correct our title.")
    hold = held(stage)
    assert hold.concerns == (AntitrustConcern.refusal,)
    assert hold.asked_by_name == stage.staff.person_name
    assert [text for text, found in hold.pieces if found] == ["none of us will license"]
    assert "".join(text for text, _ in hold.pieces) == WORDS
    assert not clear()
    assert db.read(holds.list_pending_holds, stage.staff, campaign_id=stage.campaign_id) == (hold,)
    done = decide(stage, hold)
    assert (done.decision, done.reason, done.decided_at) == ("cleared", "It reports a fact.", AT)
    assert clear()
    assert held(stage) is None
    assert db.read(holds.list_pending_holds, stage.staff, campaign_id=stage.campaign_id) == ()
    assert "drafting:wording:cleared" in kinds()


def kinds():
    return [one.kind for one in db.read(log.list_log_entries, make_act(Role.auditor, at=AT))]


def test_what_is_cleared_is_the_text_and_the_thing(lite):
    decide(lite, held(lite))
    assert not clear(WORDS + " Ever.")
    assert not clear(thing="d" * 32)
    assert not clear(kind="proposal")
    assert held(lite, WORDS + " Ever.") is not None


def test_refused_words_stay_refused_until_counsel_thinks_again(lite):
    hold = held(lite)
    decide(lite, hold, clear=False, reason="A joint refusal.")
    assert held(lite).decision == "refused"
    assert not clear()
    assert db.read(holds.list_pending_holds, lite.staff, campaign_id=lite.campaign_id) == ()
    decide(lite, hold)
    assert clear()


def test_the_same_words_are_asked_once(lite):
    assert held(lite) == held(lite)
    with db.get_database().readers() as session:
        assert session.scalar(sa.select(sa.func.count()).select_from(WordingHold)) == 1


def test_only_counsel_decides_and_with_a_reason(lite):
    hold = held(lite)
    with pytest.raises(Forbidden):
        db.run(
            holds.decide_hold, make_act(Role.case_manager, at=AT), hold_id=hold.id, clear=True, reason="So."
        )
    with pytest.raises(ValidationError):
        decide(lite, hold, reason="  ")
    with pytest.raises(NotFound):
        db.run(holds.decide_hold, lite.staff, hold_id="0" * 32, clear=True, reason="So.")
    with pytest.raises(Forbidden):
        db.read(holds.list_pending_holds, make_act(Role.signatory, at=AT), campaign_id=lite.campaign_id)
    assert not clear()
