"""Start a letter together with its campaign, and store its signers until it is sent."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.declines import list_declined_members
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import LANGUAGES, get_localized_text, msg
from portal.core.permissions import Permission, Role
from portal.core.statements import is_statement
from portal.drafting import service as drafting
from portal.drafting.follow_ups import list_supplement_ids
from portal.drafting.imports import service as imports
from portal.drafting.imports.reader import ImportedLetter
from portal.identity.people.email_addresses import address_key
from portal.letters.service import find_letter_issue
from portal.letters.supplements import start_supplement
from portal.lib.company_names import get_base_key
from portal.lib.storage.store import FileStore
from portal.members import service as members
from portal.members.contact_language import get_stored_language
from portal.members.invitations.joining import list_joined_members
from portal.members.member_merge import map_merged_ids
from portal.members.registry.membership import list_former_ids
from portal.sending.matching import match_signers
from portal.sending.models import PlannedSigner
from portal.sending.signers import Signer
from portal.signoffs import tally
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.history import find_newer_contacts, get_current_signers, map_corrected_signers
from portal.signoffs.requests.privacy import list_requested_people
from portal.signoffs.requests.recipients import list_round_recipients
from portal.signoffs.requests.signer_fields import get_signer_fields
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from portal.signoffs.rounds.roll import build_roll


def create_campaign(
    session: Session,
    act: Actor,
    *,
    addressee: Mapping[str, Any],
    subject: Mapping[str, str] | None = None,
    collects_works: bool = False,
) -> campaigns.CampaignView:
    """Create the campaign for a new letter, titled by its *subject* or else by its addressee."""
    return campaigns.create_campaign(
        session,
        act,
        title=to_campaign_title(subject or {}) or build_default_title(addressee),
        addressee={"office": None, "person": None, "address": {"en": []}, "email": None, **addressee},
        summary={},
        order_rule=members.get_association(session).order_rule,
        collects_works=collects_works,
    )


def build_default_title(addressee: Mapping[str, Any]) -> dict[str, str]:
    """Return the title of a letter or statement that has no subject, in the portal's languages."""
    if is_statement(addressee):
        return {code: msg("Joint statement").render(code) for code in LANGUAGES}
    return {
        code: msg("Letter to %(name)s", name=get_localized_text(addressee["names"], code)).render(code)
        for code in LANGUAGES
    }


def to_campaign_title(subject: Mapping[str, str]) -> dict[str, str]:
    """Return a letter's subject as a campaign's title, which exists only in the portal's languages."""
    return campaigns.build_title(subject)


def create_letter(
    session: Session,
    act: Actor,
    *,
    addressee: Mapping[str, Any],
    imported: ImportedLetter,
    collects_works: bool = False,
    files: FileStore | None = None,
) -> drafting.LetterView:
    """Create a campaign and its imported letter, storing images in *files*. Raises `ValidationError`."""
    subject = {code: text.subject for code, text in imported.texts.items()}
    campaign = create_campaign(
        session, act, addressee=addressee, subject=subject, collects_works=collects_works
    )
    return imports.create_imported_letter(
        session, act, campaign_id=campaign.id, imported=imported, files=files
    )


def copy_letter(
    session: Session,
    act: Actor,
    *,
    addressee: Mapping[str, Any],
    letter_id: str,
    collects_works: bool = False,
    readdress: bool = False,
) -> drafting.LetterView:
    """Create a campaign with a copy of an earlier letter. A nameless *addressee* keeps that letter's."""
    original = drafting.get_letter(session, act, letter_id=letter_id)
    if is_statement(addressee):
        earlier = campaigns.get_campaign(session, act, original.campaign_id).addressee
        addressee = {**earlier, "cc": addressee.get("cc") or earlier.get("cc", [])}
    campaign = create_campaign(
        session, act, addressee=addressee, subject=original.title, collects_works=collects_works
    )
    return imports.copy_letter(
        session, act, campaign_id=campaign.id, letter_id=letter_id, readdress=readdress
    )


def save_signers(session: Session, act: Actor, *, letter_id: str, signers: Sequence[Signer]) -> str:
    """Replace the letter's list of signers, and return the letter's id. Nobody is contacted.

    The signers of an issued letter go to its supplement, whose id is returned. Raises `ValidationError`.
    """
    require_permission(act, Permission.round_open)
    issue = find_letter_issue(session, letter_id)
    if issue is not None and issue.is_in_force and not issue.supplements:
        letter_id = start_supplement(session, act, issue_id=issue.id)
    letter = drafting.lock_letter(session, letter_id)
    drafting.require_not_abandoned(letter)
    match_signers(session, act, letter, signers, ask=False)
    store_signers(session, letter_id, signers)
    return letter_id


def store_signers(session: Session, letter_id: str, signers: Sequence[Signer]) -> None:
    """Replace the letter's stored list, which Review validates. No access check."""
    delete_signers(session, letter_id)
    session.add_all(
        PlannedSigner(
            letter_id=letter_id,
            number=number,
            company=signer.company,
            picked_id=signer.member_id,
            is_new=signer.is_new,
            company_reading=signer.company_reading,
            **get_signer_fields(signer),
        )
        for number, signer in enumerate(signers, 1)
    )


def delete_signers(session: Session, letter_id: str) -> None:
    """Delete the letter's stored list. No access check."""
    session.execute(sa.delete(PlannedSigner).where(PlannedSigner.letter_id == letter_id))


def list_planned_signers(session: Session, letter_id: str) -> tuple[Signer, ...]:
    """Return the letter's stored list. No access check.

    A contact who has joined since the letter was started has the name and job title given on joining.
    """
    query = sa.select(PlannedSigner).where(PlannedSigner.letter_id == letter_id)
    rows = session.scalars(query.order_by(PlannedSigner.number))
    signers = tuple(
        Signer(
            row.company,
            member_id=row.picked_id,
            is_new=row.is_new,
            company_reading=row.company_reading,
            **get_signer_fields(row),
        )
        for row in rows
    )
    return tuple(_update_contacts(session, letter_id, signers)) if signers else ()


def _update_contacts(session: Session, letter_id: str, signers: Iterable[Signer]) -> Iterator[Signer]:
    """Replace the names under which contacts were invited. Any other name is one that staff chose."""
    started_at = drafting.load_letter(session, letter_id).created_at
    joined = {
        (company, address_key(member.contact_email), invited_name): member
        for member, invited_name in list_joined_members(session, started_at)
        for company in (member.id, *map(get_base_key, member.names.values()))
    }
    for signer in signers:
        company = signer.member_id or get_base_key(signer.company)
        member = joined.get((company, address_key(signer.email), signer.name))
        yield replace(signer, name=member.contact_name, title=member.contact_title) if member else signer


def _apply_own_corrections(session: Session, signers: Iterable[Signer]) -> tuple[Signer, ...]:
    """Return an earlier letter's signers with the names and job titles that they have corrected since."""
    corrected = map_corrected_signers(session)
    return tuple(
        replace(signer, name=member.contact_name, title=member.contact_title)
        if (member := corrected.get((signer.member_id or "", address_key(signer.email), signer.name)))
        else signer
        for signer in signers
    )


def list_signers(session: Session, act: Actor, *, letter_id: str) -> tuple[Signer, ...]:
    """Return the stored list or, if there is none, the letter's current signers.

    A supplement that has not been sent starts with `list_late_signers`, and a follow-up with the signers of
    the case's issued letters.
    """
    require_permission(act, Permission.round_open)
    if planned := list_planned_signers(session, letter_id):
        return planned
    letter = drafting.load_letter(session, letter_id)
    if letter.supplements:
        is_sent = any(view.leads_to_letter for view in list_letter_rounds(session, letter_id))
        return () if is_sent else list_late_signers(session, act, letter=letter)
    sent_requests = requests.list_letter_requests(session, act, letter_id=letter_id)
    if is_continued := not sent_requests and letter.number > 1:
        sent_requests = _get_continuing_signers(session, act, letter)
    signers = tuple(
        Signer(member.names.get(member.language, ""), member_id=member.member_id, **request.signer_fields)
        for member in sorted(
            members.roll_members(session, sent_requests.keys() - list_former_ids(session)),
            key=lambda member: member.member_id,
        )
        if (request := sent_requests[member.member_id])
    )
    return _apply_own_corrections(session, signers) if is_continued else signers


def _get_continuing_signers(
    session: Session, act: Actor, letter: drafting.LetterView
) -> dict[str, requests.SignatureRequestView]:
    """Return the signers of the case's issued letters, except for companies that said no or have left."""
    merged, continuing = map_merged_ids(session), set[str]()
    for letter_id in reversed(drafting.list_active_letter_ids(session, letter.campaign_id)):
        if issue := find_letter_issue(session, letter_id):
            answers = tally.get_latest_answers(session, issue.round_id)
            signed = {key for key, answer in answers.items() if answer.approves}
            signed -= {late.member_id for late in tally.list_late_withdrawals(session, issue.round_id)}
            refused = {*answers, *tally.list_members_with_withdrawals(session, issue.round_id)} - signed
            continuing |= {line.member_id for line in get_roll(session, issue.round_id)}
            continuing -= refused
    # A record that signed continues, even if it was merged with one that declined later.
    survivors = [
        key for key in set(merged.values()) if campaigns.has_joined(session, letter.campaign_id, key)
    ]
    participants = {
        line.member_id for line in build_roll(session, letter, include_invited=True, also=survivors)
    }
    latest = requests.get_latest_signers(session, act, campaign_id=letter.campaign_id)
    return {
        merged.get(key, key): latest[key]
        for key in sorted(continuing.intersection(latest), key=lambda key: key not in merged)
        if merged.get(key, key) in participants
    }


def list_late_signers(session: Session, act: Actor, *, letter: drafting.LetterView) -> tuple[Signer, ...]:
    """Return a supplement's stored list, or else the signers of the companies that have yet to answer.

    Companies that declined, abstained or withdrew, and those that are being asked now, are left out. So are
    those with no known signer, since a row without an address would stop staff from continuing.
    """
    assert letter.supplements is not None
    if find_letter_issue(session, letter.id) is None and (
        planned := list_planned_signers(session, letter.id)
    ):
        return planned
    waiting = {line.member_id for line in build_roll(session, letter, include_invited=True)}
    waiting -= list_declined_members(session, letter.campaign_id)
    round_ids = [letter.supplements.round_id]
    for supplement_id in list_supplement_ids(session, letter.campaign_id, letter.supplements.reference):
        for view in list_letter_rounds(session, supplement_id):
            round_ids.append(view.id)
            if view.accepts_answers(act.at):
                roll = [line.member_id for line in get_roll(session, view.id)]
                waiting -= {
                    *list_round_recipients(session, view.id, roll),
                    *tally.get_latest_answers(session, view.id),
                }
    for round_id in round_ids:
        answers = tally.get_latest_answers(session, round_id).values()
        waiting -= {answer.member_id for answer in answers if not answer.approves}
        waiting -= set(tally.list_members_with_withdrawals(session, round_id))
    latest_requests = requests.get_latest_signers(session, act, campaign_id=letter.campaign_id)
    signers = (
        replace(signer, **request.signer_fields)
        if (request := latest_requests.get(signer.member_id or ""))
        else signer
        for signer in suggest_signers(session, act)
        if signer.member_id in waiting
    )
    return _apply_own_corrections(session, (signer for signer in signers if signer.email))


def list_typed_signers(session: Session, act: Actor, *, letter: drafting.LetterView) -> list[Signer]:
    """Return the companies that were typed in an imported letter, apart from the association itself."""
    require_permission(act, Permission.round_open)
    own_keys = {get_base_key(name) for name in members.get_association(session).names.values()}
    names = imports.list_typed_signatories(letter)
    return [Signer(name, "", "") for name in names if get_base_key(name) not in own_keys]


def suggest_signers(session: Session, act: Actor) -> tuple[Signer, ...]:
    """Return a signer for each member: its contact or its latest signer, whichever was chosen later.

    Without either, suggest a signatory or else the bare contact address. The job title is only ever the
    contact's, because one that a signer entered would reveal that the company answered.
    """
    require_permission(act, Permission.round_open)
    registry = members.list_members(session, act)
    latest = get_current_signers(session, None)
    seats = members.get_active_seats_by_member(session, [member.id for member in registry], Role.signatory)
    asked = {
        (old.member_id, address_key(old.email)) for old in list_requested_people(session) if not old.for_works
    }
    newer_contacts = find_newer_contacts(session, registry)
    suggestions = []
    for member in registry:
        name, email = member.contact_name, member.contact_email
        request = latest.get(member.id)
        if member.id not in newer_contacts:
            if request:
                name, email = request.name, request.email
            elif (member.id, address_key(email)) in asked:  # Its request was revoked, for example by voiding.
                name = email = ""
        if not (request or (name and email)) and (seat := next(iter(seats.get(member.id, ())), None)):
            name, email = seat.person_name, seat.email
        suggestions.append(
            Signer(
                str(get_localized_text(member.names, act.language)),
                name,
                email,
                member.id,
                language=get_stored_language(member, email)
                or (request.language if request and request.email == email else ""),
                title=member.contact_title if name and name == member.contact_name else "",
            )
        )
    return _apply_own_corrections(session, suggestions)
