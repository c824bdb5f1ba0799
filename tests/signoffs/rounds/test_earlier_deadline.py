"""Needing answers sooner: an earlier deadline, and reminders with a message."""

from datetime import timedelta
from types import SimpleNamespace

import pytest

from portal import db
from portal.audit import log, recovery
from portal.core.actor import system_actor
from portal.core.errors import Conflict, ValidationError
from portal.signoffs.rounds import extension, reminders, reopening
from tests.support.factories import configure
from tests.support.queued_mail import list_mail
from tests.support.scenario import AT, CONSENTS, DEADLINE
from tests.support.scenarios import voting_site

DAY, MINUTE = timedelta(days=1), timedelta(minutes=1)
REASON, MESSAGE = "The hearing was moved.", "We need two more by Friday."


def change(scenario, deadline, reason=REASON):
    view = scenario.now()
    terms = {"round_id": view.id, "deadline": deadline, "reason": reason}
    if view.can_reopen:
        return db.run(reopening.reopen_round, scenario.staff, **terms)
    return db.run(
        extension.extend_round, scenario.staff, expected_deadline=view.deadline, flexible=True, **terms
    )


def rejected(text):
    return pytest.raises(ValidationError, check=lambda error: text in repr(error.problems))


def remind(scenario, message, at=AT):
    actor = scenario.at(scenario.staff, at)
    return reminders.send_manual_reminders(actor, round_id=scenario.round.id, message=message)


@pytest.mark.parametrize("is_closed", [False, True])
def test_earlier_deadline_needs_a_day_and_a_reason_and_is_emailed_to_all(scenario, is_closed):
    scenario.open(pause_at_deadline=True)
    scenario.support("Fable Guild")
    scenario.carry(0, 1) if is_closed else scenario.sign(0)
    with rejected("24 hours"):
        change(scenario, AT + DAY - MINUTE)
    with rejected("Enter a reason for changing the deadline"):
        change(scenario, AT + DAY, " ")
    assert change(scenario, AT + DAY).deadline == AT + DAY
    assert sorted(values["reason"] for _, values in list_mail("signoffs/shortened")) == ["", *[REASON] * 3]
    assert db.fetch(log.find_entry_time, "signoffs:round:shortened", scenario.round.id)
    assert change(scenario, DEADLINE, "").deadline == DEADLINE


@pytest.mark.parametrize(
    "condition",
    [{"kind": "share", "at_least": "1/2", "of": "answered"}, {"kind": "declines_at_most", "at_most": 0}],
)
def test_earlier_deadline_cannot_silence_declines(scenario, condition):
    scenario.open({"condition": {"kind": "all", "of": [{"kind": "count", "at_least": 1}, condition]}})
    with rejected("late decline"):
        change(scenario, DEADLINE - DAY)


def test_earlier_deadline_leaves_the_checking_period_after_a_recovery(scenario, monkeypatch):
    scenario.open()
    monkeypatch.setattr(recovery, "list_recoveries", lambda _session: [SimpleNamespace(at=AT)])
    with rejected("restored from a backup"):
        change(scenario, AT + recovery.CHECKING_PERIOD - MINUTE)
    change(scenario, AT + recovery.CHECKING_PERIOD + MINUTE)


def test_strict_allows_neither_an_earlier_deadline_nor_a_message(scenario):
    configure(assurance="strict")
    scenario.open(requests=False)
    with rejected("later than"):
        change(scenario, DEADLINE - DAY)
    with rejected("Enter a reason"):
        change(scenario, DEADLINE + DAY, "")
    with pytest.raises(Conflict, match="Strict"):
        remind(scenario, MESSAGE)


@pytest.mark.parametrize("template", ["request", pytest.param("reminder", marks=pytest.mark.variation)])
def test_staff_remind_once_a_day_whatever_was_sent_automatically(scenario, template):
    configure(vote_reminders_most=2)
    scenario.open(requests=template == "request")
    at = DEADLINE - 3 * DAY
    assert [reminders.send_due_reminders(system_actor(time)) for time in (at - 4 * DAY, at)] == [3, 3]
    assert remind(scenario, None, at).sent == 0
    with rejected("no more than"):
        remind(scenario, "x" * 2_001, at)
    assert remind(scenario, MESSAGE, at).sent == 3
    assert remind(scenario, MESSAGE, at + DAY - MINUTE).recent == 3
    assert remind(scenario, "", at + DAY).sent == 3
    assert remind(scenario, "", at + 2 * DAY).spent == 3
    assert [values["message"] for _, values in list_mail(f"signoffs/{template}")].count(MESSAGE) == 3


def test_reminder_asks_about_a_withheld_name_and_keeps_an_unsent_message(site):
    scenario, status = site.scenario, f"/rounds/{voting_site.open_vote(site)}"
    scenario.sign(1, consents={**CONSENTS, "naming": "unnamed"})

    def post(message, code):
        return site.post(
            scenario.staff, f"{status}/reminders", code, page=status, message=message, all="yes"
        ).text

    assert "Check before sharing" in post("Company 1, Inc. has signed.", 422)
    post(MESSAGE, 303)
    assert f"{MESSAGE}</textarea>" in post(MESSAGE, 409)
    scenario.carry(0, 2)
    assert "Please sign today" in post("Please sign today", 409)


@pytest.mark.variation
def test_pages_change_the_deadline_and_show_it_to_the_officer(site):
    scenario, status = site.scenario, f"/rounds/{voting_site.open_vote(site, pause_at_deadline=True)}"

    def post(days, code=303, **data):
        deadline = f"{scenario.staff.at + days * DAY:%Y-%m-%dT%H:%M}"
        return site.post(scenario.staff, f"{status}/deadline", code, deadline=deadline, **data).text

    assert "Change deadline" in site.get(scenario.staff, status)
    post(22)
    post(9, reason=REASON)
    scenario.carry(0, 1)
    assert REASON in site.get(scenario.officers[0], status).partition('id="letter-contents"')[2]
    assert 'name="reason"' in post(5, 422)
    post(5, reason=REASON)
