"""Run the readiness checks on a letter, and submit its flagged passages to counsel."""

from dataclasses import replace
from datetime import date

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.recipients import list_address_lines
from portal.core.actor import Actor, require_permission
from portal.core.letter.address_blocks import list_all_copies
from portal.core.permissions import Permission
from portal.document.document import Document
from portal.drafting import service, working_copy
from portal.drafting.antitrust import holds
from portal.drafting.composition import brief as briefs
from portal.drafting.composition.library import load_current_clauses
from portal.drafting.imports.conventions import ANNEX_WORD
from portal.drafting.readdressing import get_letter_addressee
from portal.drafting.readiness import checks
from portal.drafting.readiness.consistency_checks import (
    AnnexDoubt,
    detect_country,
    find_missing_annexes,
    find_moved_annexes,
)
from portal.drafting.readiness.context import CheckContext, CheckResult, ReadinessInput
from portal.drafting.service import LetterView
from portal.evidence import service as evidence
from portal.members.registry.service import get_association


def check_letter_readiness(
    session: Session, actor: Actor, *, letter: LetterView, document: Document, due: date | None = None
) -> tuple[CheckResult, ...]:
    """Run all readiness checks on *document*, a version of *letter*. The caller checks access.

    *due* is the last day of the planned vote. Supplements are not checked: their text is already issued and
    cannot be fixed, and its deadlines may have passed.
    """
    if letter.supplements:
        return ()
    return checks.run_readiness_checks(_build_input(session, actor, letter, document, due))


def list_annex_doubts(
    session: Session, actor: Actor, *, letter: LetterView, document: Document, sent_revision_id: str | None
) -> list[AnnexDoubt]:
    """Describe each citation of an annex that is missing or has moved. The caller checks access.

    An annex that was already missing when *sent_revision_id* was sent for signature is not reported again.
    """
    blocks = (block for language in document.languages for block in document.iter_blocks(language))
    if letter.supplements or not any(ANNEX_WORD.search(block.text) for block in blocks):
        return []
    given = _build_input(session, actor, letter, document)
    doubts = list(find_missing_annexes(CheckContext(given)))
    if doubts and sent_revision_id:
        sent = replace(given, document=service.load_revision(session, sent_revision_id).document)
        if given.earlier_annexes:
            before = given.earlier_annexes[0]
            exhibits = frozenset({1} if before.exhibits else ())
            sent = replace(sent, has_schedule=bool(before.schedule), exhibits=exhibits)
        confirmed = list(find_missing_annexes(CheckContext(sent)))
        doubts = [doubt for doubt in doubts if doubt not in confirmed]
    doubts += map(AnnexDoubt, find_moved_annexes(CheckContext(given)))
    return list({str(doubt.message): doubt for doubt in doubts}.values())


def _build_input(
    session: Session, actor: Actor, letter: LetterView, document: Document, due: date | None = None
) -> ReadinessInput:
    campaign = campaigns.get_campaign(session, actor, letter.campaign_id)
    brief = briefs.brief_from_json(letter.brief) if letter.from_template else None
    is_follow_up = not letter.origins  # It has its letter's brief, but was not composed from the clauses.
    by_text = holds.load_holds_by_text(session, holds.LETTER_KIND, letter.id)
    exhibits = frozenset(exhibit.number for exhibit in evidence.load_letter_exhibits(session, campaign.id))
    changes, addressee = campaign.annex_changes, get_letter_addressee(session, letter)
    return ReadinessInput(
        document=document,
        brief=None if is_follow_up else brief,
        association=get_association(session).names,
        origins=letter.origins,
        clauses={clause.id: clause for clause in load_current_clauses(session)} if letter.origins else {},
        exhibits=exhibits,
        country=detect_country(addressee.get("address") or (brief.addressee.address if brief else {})),
        today=actor.at.date(),
        due=due,
        cleared=frozenset(text for text, hold in by_text.items() if hold.is_clear),
        asked=frozenset(text for text, hold in by_text.items() if hold.decision is None),
        refused={text: hold.reason or "" for text, hold in by_text.items() if hold.decision == "refused"},
        has_schedule=campaign.collects_works,
        cites_list=campaign.collects_works and campaign.letter_options.cites_list,
        annexed_translations=len(document.languages) - 1 if letter.brief.get("translation") else 0,
        has_recipient=not campaign.is_statement,
        address_lines=(*list_address_lines(addressee), *list_all_copies(addressee)),
        exhibits_first=campaign.exhibits_first,
        earlier_annexes=tuple(
            campaign.assign_annexes(bool(exhibits), changes[n:]) for n in range(len(changes))
        ),
    )


def check_working_copy(session: Session, actor: Actor, *, letter_id: str) -> tuple[CheckResult, ...]:
    """Run the readiness checks on the working copy. Raises `ValidationError` if it is invalid."""
    document = working_copy.parse_working_copy(session, actor, letter_id=letter_id)
    return check_letter_readiness(
        session, actor, letter=service.load_letter(session, letter_id), document=document
    )


def screen_working_copy(session: Session, actor: Actor, *, letter_id: str) -> int:
    """Hold the working copy's flagged passages for counsel, and return how many are not cleared."""
    require_permission(actor, Permission.text_edit)
    document = working_copy.parse_working_copy(session, actor, letter_id=letter_id)
    campaign_id = service.load_letter(session, letter_id).campaign_id
    return holds.hold_letter_texts(
        session, actor, letter_id, campaign_id, holds.iter_screened_texts(document)
    )
