"""Escalation services: prepare drafts and start a follow-up letter."""

from __future__ import annotations

from dataclasses import replace
from datetime import date

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.correspondence import service
from portal.correspondence.demand_status import Assessment
from portal.correspondence.escalation import documents, mandates
from portal.correspondence.escalation.suggestions import EscalationStep
from portal.drafting import follow_ups
from portal.drafting.service import LetterView
from portal.drafting.text.document import Document
from portal.letters import service as letters
from portal.letters.dto import IssueView


def build_escalation_draft(
    session: Session, act: Actor, *, issue_id: str, purpose: str, today: date
) -> Document:
    """Build a draft for staff. *purpose* is ``regulator``, ``statement``, ``terms`` or ``supplement``.

    Raise `NotFound` for any other purpose. Raise `Conflict` if the letter is not in force or, for ``terms``,
    the negotiation is not cleared.
    """
    require_permission(act, Permission.record_read)
    issue, case = _load_case(session, act, issue_id, today)
    match purpose:
        case EscalationStep.regulator:
            return documents.build_regulator_letter(case)
        case EscalationStep.statement:
            return documents.build_public_statement(case)
        case EscalationStep.terms:
            campaigns.require_collects_works(session, issue.campaign_id)  # A licence covers listed works.
            clearance = mandates.get_negotiation_clearance(session, act, campaign_id=issue.campaign_id)
            if clearance.unavailable_reason is not None:
                raise Conflict(clearance.unavailable_reason)
            return documents.build_term_sheet(case, clearance.names)
        case "supplement":
            addenda = letters.get_addenda(session, act, issue_id=issue_id, name="addressee")
            withdrawn = [
                signatory.names for signatory in addenda.names if signatory.names and signatory.withdrew_at
            ]
            return documents.build_addressee_notice(replace(case, sequel=addenda), withdrawn)
    raise NotFound


def start_follow_up_letter(
    session: Session, act: Actor, *, issue_id: str, deadline: date, today: date
) -> LetterView:
    """Start a letter that repeats the unmet demands. It is edited and voted on like any other.

    Raise `Conflict` if no demand is unmet, and `ValidationError` unless *deadline* is in the future.
    """
    require_permission(act, Permission.letter_create)
    issue, case = _load_case(session, act, issue_id, today)
    if not case.demands:
        raise Conflict(msg("This letter has no numbered demands."))
    if all(status.assessment is Assessment.met for status in case.demands):
        raise Conflict(msg("All demands have been met."))
    if deadline <= today:
        raise ValidationError([FieldError("deadline", msg("Enter a date in the future."))])
    return follow_ups.create_follow_up_letter(
        session, act, letter_id=issue.letter_id, text=documents.build_follow_up_letter(case, deadline)
    )


def _load_case(
    session: Session, act: Actor, issue_id: str, today: date
) -> tuple[IssueView, documents.EscalationCase]:
    page = letters.preview_public_letter(session, act, issue_id=issue_id)
    letters.require_in_force(service.get_correspondence_issue(session, act, issue_id=issue_id))
    view = service.get_correspondence(session, act, campaign_id=page.issue.campaign_id, today=today)
    demands = next(entry.demands for entry in view.issues if entry.issue.id == issue_id)
    return page.issue, documents.EscalationCase(page.projection, page.sequel, demands)
