"""Escalation services: prepare drafts and start a follow-up letter."""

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
    """Build a draft for staff. *purpose* is ``regulator``, ``statement``, ``terms`` or ``supplement``.

    Raise `NotFound` for any other purpose. Raise `Conflict` if the letter is not in force or, for ``terms``,
    the negotiation is not cleared.
    """
    require_permission(act, Permission.record_read)
    issue, case = _case(session, act, issue_id, today)
    match purpose:
        case Step.regulator:
            return documents.to_regulator(case)
        case Step.statement:
            return documents.public_statement(case)
        case Step.terms:
            clearance = mandates.gate(session, act, campaign_id=issue.campaign_id)
            if clearance.closed is not None:
                raise Conflict(clearance.closed)
            return documents.term_sheet(case, clearance.names)
        case "supplement":
            addenda = letters.sequel(session, act, issue_id=issue_id, name="addressee")
            withdrawn = [
                signatory.names for signatory in addenda.names if signatory.names and signatory.withdrew_at
            ]
            return documents.to_addressee(replace(case, sequel=addenda), withdrawn)
    raise NotFound


def follow_up(session: Session, act: Actor, *, issue_id: str, deadline: date, today: date) -> LetterView:
    """Start a letter that repeats the unmet demands. It is edited and voted on like any other.

    Raise `Conflict` if all demands are met, and `ValidationError` unless *deadline* is in the future.
    """
    require_permission(act, Permission.letter_create)
    issue, case = _case(session, act, issue_id, today)
    if all(status.assessment is Assessment.met for status in case.demands):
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
    demands = next(entry.demands for entry in view.issues if entry.issue.id == issue_id)
    return page.issue, documents.Case(page.projection, page.sequel, demands)
