"""Escalation services: prepare drafts and start a follow-up letter."""

from dataclasses import replace
from datetime import date

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns import sharing
from portal.campaigns.secrets import PUBLIC_PAGES
from portal.campaigns.works_setting import require_collects_works
from portal.config.settings import Settings
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.permissions import Permission
from portal.correspondence import service
from portal.correspondence.case_demands import compute_case_status
from portal.correspondence.chronology import get_chronology
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import CorrespondenceView, IssueCorrespondence
from portal.correspondence.escalation import documents, mandates
from portal.correspondence.escalation.follow_up import build_follow_up_letter
from portal.correspondence.escalation.suggestions import EscalationStep
from portal.document.document import Block, Document
from portal.drafting import follow_ups
from portal.drafting.composition.brief import brief_from_json
from portal.drafting.readdressing import restore_address
from portal.drafting.service import LetterView, load_letter
from portal.evidence.service import load_letter_exhibits
from portal.letters import service as letters
from portal.letters.dto import IssueView
from portal.letters.register import queries
from portal.letters.register.case_names import list_removed_names
from portal.members.registry.service import get_association

OMISSION = msg("(A passage is omitted because it mentions a name or work that is not public.)")


def build_escalation_draft(
    session: Session,
    actor: Actor,
    *,
    issue_id: str,
    purpose: str,
    today: date,
    zone: str = "",
    keep: bool = False,
) -> Document:
    """Build a draft for staff. *purpose* is ``regulator``, ``statement``, ``terms`` or ``supplement``.

    Raise `NotFound` for any other purpose. Raise `Conflict` if the letter is not in force or, for ``terms``,
    the negotiation is not cleared. Dates are in *zone*, by default the one that the association chose.
    A paragraph that may mention a secret is omitted until staff *keep* it, which needs a write transaction.
    """
    require_permission(actor, Permission.record_read)
    issue, case = _load_case(session, actor, issue_id, today, zone)
    match purpose:
        case EscalationStep.regulator:
            document = documents.build_regulator_letter(case)
        case EscalationStep.statement:
            document = documents.build_public_statement(case)
        case EscalationStep.terms:
            require_collects_works(session, issue.campaign_id)  # A licence covers listed works.
            clearance = mandates.get_negotiation_clearance(session, actor, campaign_id=issue.campaign_id)
            if clearance.unavailable_reason is not None:
                raise Conflict(clearance.unavailable_reason)
            return documents.build_term_sheet(case, clearance.names)
        case "supplement":
            addenda = letters.get_addenda(session, actor, issue_id=issue_id, name="addressee")
            return documents.build_addressee_notice(replace(case, addenda=addenda))
        case _:
            raise NotFound
    computed = documents.list_signatory_lines(case)
    return _omit_withheld(session, actor, issue, document, computed, keep=keep)


def start_follow_up_letter(
    session: Session, actor: Actor, *, issue_id: str, deadline: date, today: date, zone: str = ""
) -> LetterView:
    """Start a letter that repeats the case's unmet demands, if any. It is edited and signed like any other.

    It has the address of the letter that it follows up. Raise `Conflict` if every demand is met or
    `find_follow_up_obstacle` finds one, and `ValidationError` if *deadline* is not in the future.
    """
    require_permission(actor, Permission.letter_create)
    issue, case = _load_case(session, actor, issue_id, today, zone)
    is_met = case.demands and all(status.assessment is Assessment.met for status in case.demands)
    if is_met and not case.has_several_recipients:
        raise Conflict(msg("All demands have been met."))
    campaigns.lock_campaign(session, issue.campaign_id)
    if obstacle := find_follow_up_obstacle(session, issue):
        raise Conflict(obstacle)
    if deadline <= today:
        raise ValidationError([FieldError("deadline", msg("Enter a date in the future."))])
    has_exhibits = bool(load_letter_exhibits(session, issue.campaign_id))
    annexes = campaigns.load_campaign(session, issue.campaign_id).assign_annexes(has_exhibits)
    text = build_follow_up_letter(case, deadline, annexes=annexes)
    if (
        campaigns.load_campaign(session, issue.campaign_id).drafted_for is None
    ):  # Or staff have just edited it.
        restore_address(session, actor, load_letter(session, issue.letter_id))
    return follow_ups.create_follow_up_letter(session, actor, letter_id=issue.letter_id, text=text)


def find_follow_up_obstacle(session: Session, issue: IssueView) -> LazyMessage | None:
    """Return why the letter cannot be followed up in its case now, if there is a reason. No access check."""
    if issue.recipient_group:
        return msg(
            "This case now has another recipient. Select “Write to someone else” to follow this letter up."
        )
    number = load_letter(session, issue.letter_id).number
    rows = follow_ups.list_active_letters(session, issue.campaign_id)
    if any(row.number > number and load_letter(session, row.id).is_editable for row in rows):
        return msg("A letter to this recipient is already in progress. Continue with it, or discard it.")
    return None


def _load_case(
    session: Session, actor: Actor, issue_id: str, today: date, zone: str
) -> tuple[IssueView, documents.EscalationCase]:
    case = _load_letter(session, actor, issue_id)
    issue = service.get_correspondence_issue(session, actor, issue_id=issue_id)
    letters.require_in_force(issue)
    zone = zone or get_association(session).settings.get("timezone") or Settings.timezone
    chronology = get_chronology(session, actor, campaign_id=issue.campaign_id, zone=zone, today=today)
    view = limit_to_recipient(chronology.view, issue, today)
    own = {entry.issue.id for entry in view.issues}
    events = tuple(event for event in chronology.events if not event.issue or event.issue.id in own)
    chronology = replace(chronology, view=view, events=events)
    in_force = [
        _load_letter(session, actor, entry.issue.id)
        for entry in chronology.view.issues
        if entry.issue.is_in_force and not entry.issue.supplements
    ]
    return issue, replace(
        case,
        demands=chronology.view.demands,
        chronology=chronology,
        today=today,
        letters=in_force,
        removed_names=list_removed_names(session, issue.campaign_id),
    )


def list_latest_letters(view: CorrespondenceView) -> list[IssueCorrespondence]:
    """Return the newest letter in force to each recipient, starting with the case's first recipient."""
    letters = [one for one in view.issues if one.issue.is_in_force and not one.issue.supplements]
    return list({one.issue.recipient_group: one for one in letters if not one.issue.is_statement}.values())


def limit_to_recipient(view: CorrespondenceView, issue: IssueView, today: date) -> CorrespondenceView:
    """Omit the letters whose recipient is not that of *issue*, with their demands."""
    own = {one.issue.id: one for one in view.issues if one.issue.recipient_group == issue.recipient_group}
    responses = [response for entry in own.values() for response in entry.responses]
    responses.sort(key=lambda response: response.received_at)
    demands = []
    for status in view.demands:
        mentions = [mention for mention in status.mentions if mention.issue.id in own]
        if len(mentions) == len(status.mentions):
            demands.append(status)
        elif any(mention.issue.is_in_force for mention in mentions):
            demands.append(compute_case_status(mentions, responses, today))
    return replace(view, issues=tuple(own.values()), demands=tuple(demands))


def _load_letter(session: Session, actor: Actor, issue_id: str) -> documents.EscalationCase:
    """Load the public edition. An unpublished letter is counted with its unpublished supplements."""
    page = letters.preview_public_letter(session, actor, issue_id=issue_id)
    row = queries.get_issue_row(session, issue_id)
    ids = [] if row.published_at else [one.id for one in queries.list_sealed_supplements(session, row)]
    addenda = queries.build_addenda(session, row, "public", unpublished_ids=ids) if ids else page.addenda
    draft = load_letter(session, page.issue.letter_id)
    brief = brief_from_json(draft.brief) if draft.from_template else None
    return documents.EscalationCase(
        letter=page.projection, addenda=addenda, demands=(), brief=brief, short_names=page.issue.short_names
    )


def _omit_withheld(
    session: Session, actor: Actor, issue: IssueView, document: Document, computed: set[str], *, keep: bool
) -> Document:
    """Replace each paragraph that cannot be published. A demand may cite a name removed since.

    The *computed* lines follow their own letter's consents. A gap there would show who signed another letter.
    """
    if keep:
        require_permission(actor, Permission.letter_publish)
        parts = (section for sections in document.sections.values() for section in sections)
        texts = [block.text for section in parts for block in section.blocks if block.text not in computed]
        sharing.require_shareable(session, actor, issue.campaign_id, PUBLIC_PAGES, {"": texts})
        sharing.unhide(session, issue.campaign_id, texts)
        return document

    def check(block: Block, language: str) -> Block:
        is_shown = block.text in computed or sharing.is_publishable(session, issue.campaign_id, block.text)
        return block if is_shown else replace(block, text=OMISSION.render(language))

    sections = {
        language: tuple(
            replace(section, blocks=tuple(check(block, language) for block in section.blocks))
            for section in document.sections[language]
        )
        for language in document.languages
    }
    return replace(document, sections=sections)
