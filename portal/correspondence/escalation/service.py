"""Use cases of the steps after a letter: its prepared drafts, and the follow-up letter."""

from __future__ import annotations

from dataclasses import replace
from datetime import date

from sqlalchemy.orm import Session

from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.escalation import documents, mandates
from portal.correspondence.escalation.suggestions import Step
from portal.drafting import follow_ups
from portal.drafting.service import LetterView
from portal.drafting.text.document import Document
from portal.letters import service as letters


def draft(session: Session, act: Actor, *, issue_id: str, purpose: str, today: date) -> Document:
    """A prepared text, for staff. *purpose*: ``regulator``, ``statement``, ``terms`` or ``supplement``.

    Raises `NotFound` for another, `Conflict` where the letter does not stand or the gate is closed.
    """
    require_permission(act, Permission.record_read)
    issue, case = _case(session, act, issue_id, today)
    match purpose:
        case Step.regulator:
            return documents.to_regulator(case)
        case Step.statement:
            return documents.public_statement(case)
        case Step.terms:
            gate = mandates.gate(session, act, campaign_id=issue.campaign_id)
            if gate.closed is not None:
                raise Conflict(gate.closed)
            return documents.term_sheet(case, gate.names)
        case "supplement":
            sequel = letters.sequel(session, act, issue_id=issue_id, name="addressee")
            gone = [one.names for one in sequel.names if one.names and one.withdrew_at]
            return documents.to_addressee(replace(case, sequel=sequel), gone)
    raise NotFound


def follow_up(session: Session, act: Actor, *, issue_id: str, deadline: date, today: date) -> LetterView:
    """Begin a letter that asks again for what is not met; it is edited and voted on as any other.

    Raises `Conflict` where nothing is left to ask, `ValidationError` for a deadline that has come.
    """
    require_permission(act, Permission.letter_create)
    issue, case = _case(session, act, issue_id, today)
    if all(one.assessment is Assessment.met for one in case.demands):
        raise Conflict(msg("All demands are met."))
    if deadline <= today:
        raise ValidationError([FieldError("deadline", msg("Choose a day that is still to come."))])
    return follow_ups.follow_up(
        session, act, letter_id=issue.letter_id, text=documents.follow_up(case, deadline)
    )


def _case(
    session: Session, act: Actor, issue_id: str, today: date
) -> tuple[letters.IssueView, documents.Case]:
    page = letters.as_if_published(session, act, issue_id=issue_id)
    letters.require_standing(page.issue)
    view = service.correspondence(session, act, campaign_id=page.issue.campaign_id, today=today)
    demands = next(one.demands for one in view.issues if one.issue.id == issue_id)
    return page.issue, documents.Case(page.projection, page.sequel, demands)
