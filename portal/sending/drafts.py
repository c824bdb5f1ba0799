"""Start a letter together with its campaign, and store its signers until it is sent.

A row stores a person only if staff typed someone else. Otherwise it refers to the company's signer in that
campaign or, without one, to its usual signer, unless that person was replaced in the campaign and is not
copied on it.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.declines import list_declined_members
from portal.campaigns.participation import has_joined
from portal.campaigns.recipients import normalize_addressee
from portal.campaigns.sources import find_linked_source
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import LANGUAGES, get_localized_text, msg, multilingual_message
from portal.core.letter.addressee import Addressee
from portal.core.letter.statements import is_statement
from portal.core.permissions import Permission
from portal.drafting import service as drafting
from portal.drafting.address_fields import derive_addressee
from portal.drafting.follow_ups import list_active_letters, list_supplement_ids
from portal.drafting.imports import service as imports
from portal.drafting.imports.reader import ImportedLetter
from portal.drafting.readdressing import get_letter_addressee
from portal.drafting.recipient_names import name_recipients
from portal.letters.service import find_letter_issue
from portal.letters.supplements import start_supplement
from portal.lib.company_names import get_base_key
from portal.lib.storage.store import FileStore
from portal.members.member_merge import map_merged_ids
from portal.members.names import get_order_rule_for_language
from portal.members.registry.membership import list_former_ids
from portal.members.registry.service import get_association, list_members, roll_members
from portal.sending.matching import inspect_signers, match_signers
from portal.sending.models import PlannedSigner
from portal.sending.references import build_rows, look_up_signers, resolve_rows
from portal.sending.signers import Signer
from portal.signoffs import tally
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.history import list_asked_in_case
from portal.signoffs.requests.recipients import list_round_recipients
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds
from portal.signoffs.rounds.roll import build_roll


def create_campaign(
    session: Session,
    actor: Actor,
    *,
    addressee: Addressee,
    subject: Mapping[str, str] | None = None,
    collects_works: bool = False,
) -> campaigns.CampaignView:
    """Create the campaign for a new letter, titled by its *subject* or else by its addressee."""
    return campaigns.create_campaign(
        session,
        actor,
        title=to_campaign_title(subject or {}) or build_default_title(addressee),
        addressee={"office": None, "person": None, "address": {"en": []}, "email": None, **addressee},
        summary={},
        order_rule=get_association(session).order_rule,
        collects_works=collects_works,
    )


def build_default_title(addressee: Addressee) -> dict[str, str]:
    """Return the title of a letter or statement that has no subject, in the portal's languages."""
    if is_statement(addressee):
        return {code: msg("Joint statement").render(code) for code in LANGUAGES}
    title = msg("Letter to %(name)s", name=multilingual_message(name_recipients(addressee, {})))
    return campaigns.build_title({code: title.render(code) for code in LANGUAGES})


def to_campaign_title(subject: Mapping[str, str]) -> dict[str, str]:
    """Return a letter's subject as a campaign's title, which exists only in the portal's languages."""
    return campaigns.build_title(subject)


def create_letter(
    session: Session,
    actor: Actor,
    *,
    addressee: Addressee,
    imported: ImportedLetter,
    collects_works: bool = False,
    files: FileStore | None = None,
    reports_left_out: bool = False,
) -> drafting.LetterView:
    """Create a campaign and its imported letter, storing images in *files*. Raises `ValidationError`.

    With *reports_left_out*, Review lists the lines that the import removed.
    """
    subject = {code: text.subject for code, text in imported.texts.items()}
    campaign = create_campaign(
        session, actor, addressee=addressee, subject=subject, collects_works=collects_works
    )
    return imports.create_imported_letter(
        session,
        actor,
        campaign_id=campaign.id,
        imported=imported,
        files=files,
        reports_left_out=reports_left_out,
    )


def copy_letter(
    session: Session, actor: Actor, *, addressee: Addressee, letter_id: str
) -> drafting.LetterView:
    """Create a campaign with a copy of an earlier letter. A nameless *addressee* keeps that letter's."""
    original = drafting.get_letter(session, actor, letter_id=letter_id)
    if is_statement(addressee):
        earlier = get_letter_addressee(session, original)
        addressee = normalize_addressee(
            {**earlier, "cc": addressee.get("cc") or earlier.get("cc", [])}, earlier
        )
    elif (blocks := addressee.get("blocks")) and blocks.keys().isdisjoint(original.languages):
        language = next((code for code in original.languages if code != "ja"), "ja")
        addressee = derive_addressee({language: next(iter(blocks.values()))})
    campaign = create_campaign(session, actor, addressee=addressee, subject=original.title)
    return imports.copy_letter(session, actor, campaign_id=campaign.id, letter_id=letter_id)


def save_signers(
    session: Session,
    actor: Actor,
    *,
    letter_id: str,
    signers: Sequence[Signer],
    unticked: Collection[str] = (),
    supporters: Collection[str] = (),
) -> str:
    """Replace the letter's list of signers, and return the letter's id. Nobody is contacted.

    When the letter is next sent, the members in *unticked* are dropped and earlier *supporters* are asked.
    The signers of an issued letter go to its supplement, whose id is returned. Raises `ValidationError`.
    """
    require_permission(actor, Permission.round_open)
    issue = find_letter_issue(session, letter_id)
    if issue is not None and issue.is_in_force and not issue.supplements:
        letter_id = start_supplement(session, actor, issue_id=issue.id)
    letter = drafting.lock_letter(session, letter_id)
    drafting.require_not_abandoned(letter)
    matches = match_signers(session, actor, letter, signers, ask=False)
    store_signers(
        session, letter_id, signers, [match.member.id if match.member else None for match in matches]
    )
    drafting.store_omissions(session, letter_id, unticked=unticked, dropped=letter.dropped)
    drafting.store_ticked_supporters(session, letter_id, supporters)
    return letter_id


def store_signers(
    session: Session, letter_id: str, signers: Sequence[Signer], member_ids: Sequence[str | None] = ()
) -> None:
    """Replace the letter's stored list, which Review validates. No access check.

    *member_ids* are those of the signers' companies, if they were matched by name.
    """
    delete_signers(session, letter_id)
    member_ids = member_ids or [signer.member_id for signer in signers]
    session.add_all(build_rows(session, letter_id, signers, member_ids))


def delete_signers(session: Session, letter_id: str) -> None:
    """Delete the letter's stored list. No access check."""
    session.execute(sa.delete(PlannedSigner).where(PlannedSigner.letter_id == letter_id))


def list_emptied_signers(session: Session, letter_id: str) -> list[Signer]:
    """Return the stored rows that have lost their signer, with any typed address. No access check."""
    query = sa.select(PlannedSigner).where(PlannedSigner.letter_id == letter_id)
    rows = session.scalars(query.order_by(PlannedSigner.number)).all()
    pairs = zip(rows, resolve_rows(session, letter_id, rows), strict=False)
    return [replace(signer, email=row.email) for row, signer in pairs if not signer.email]


def list_planned_signers(session: Session, letter_id: str) -> tuple[Signer, ...]:
    """Return the people that the letter's stored list now stands for. No access check."""
    query = sa.select(PlannedSigner).where(PlannedSigner.letter_id == letter_id)
    rows = session.scalars(query.order_by(PlannedSigner.number)).all()
    return tuple(resolve_rows(session, letter_id, rows)) if rows else ()


def list_signers(session: Session, actor: Actor, *, letter_id: str) -> tuple[Signer, ...]:
    """Return the stored list, and the current signer of each company that it lacks and that is still ticked.

    A supplement that has not been sent starts with `list_late_signers`, a follow-up with the signers of the
    case's issued letters, and a letter to someone else with those of the case that it started from.
    """
    require_permission(actor, Permission.round_open)
    letter, planned = drafting.load_letter(session, letter_id), list_planned_signers(session, letter_id)
    if letter.supplements:
        is_sent = any(view.leads_to_letter for view in list_letter_rounds(session, letter_id))
        return planned if planned or is_sent else list_late_signers(session, actor, letter=letter)
    asked_ids = set(requests.list_letter_requests(session, actor, letter_id=letter_id))
    if not (asked_ids or planned):
        is_first = letter.number == 1
        return (
            _list_source_signers(session, actor, letter)
            if is_first
            else list_continuing_signers(session, letter)
        )
    if not asked_ids:
        return planned
    if planned:
        asked_ids -= {match.key for match in inspect_signers(session, actor, letter, planned)}
    return (*planned, *_build_signers(session, letter, {key: key for key in asked_ids}))


def _list_source_signers(session: Session, actor: Actor, letter: drafting.LetterView) -> tuple[Signer, ...]:
    """Return the signers of the companies that were asked in a linked case, unless staff unticked them."""
    if (source_id := find_linked_source(session, letter.campaign_id)) is None:
        return ()
    merged = map_merged_ids(session)
    rows = [row for row in list_active_letters(session, source_id) if not row.supplements]
    signers = {
        signer.member_id: signer
        for row in rows
        for signer in list_copied_signers(session, actor, drafting.load_letter(session, row.id), merged)
        if signer.email and signer.member_id and signer.member_id not in letter.unticked
    }
    return tuple(signers.values())


def list_copied_signers(
    session: Session, actor: Actor, original: drafting.LetterView, merged: Mapping[str, str]
) -> list[Signer]:
    """Return a signer for each remaining member that was asked, so the list reveals nobody's answer."""
    planned = inspect_signers(session, actor, original, list_planned_signers(session, original.id))
    issue, asked = find_letter_issue(session, original.id), set[str]()
    supplement_ids = list_supplement_ids(session, original.campaign_id, issue.reference) if issue else []
    for letter_id in (original.id, *supplement_ids):
        asked.update(requests.list_letter_requests(session, actor, letter_id=letter_id))
        for view in list_letter_rounds(session, letter_id)[:1]:
            asked |= {line.member_id for line in get_roll(session, view.id)}
    if not (asked or planned):
        asked.update(requests.get_latest_signers(session, actor, campaign_id=original.campaign_id))
    listed = {match.key: replace(match.signer, member_id=match.key) for match in planned if match.member}
    member_ids = {merged.get(key, key) for key in (*asked, *listed)}
    current = [
        signer if signer.email or signer.member_id in asked else listed.get(signer.member_id or "", signer)
        for signer in suggest_signers(session, actor)
        if signer.member_id in member_ids
    ]
    return [*current, *(match.signer for match in planned if not match.member)]


def list_continuing_signers(session: Session, letter: drafting.LetterView) -> tuple[Signer, ...]:
    """Return the signers that a follow-up starts with. No access check."""
    return _build_signers(session, letter, _map_continuing_entries(session, letter))


def _build_signers(
    session: Session, letter: drafting.LetterView, entry_ids: Mapping[str, str]
) -> tuple[Signer, ...]:
    signers = look_up_signers(session, letter.id, [*entry_ids.values()])
    omitted = {*list_former_ids(session), *letter.unticked, *letter.dropped}
    return tuple(
        replace(signer, company=member.names.get(member.language, ""), member_id=member.member_id)
        for member in roll_members(session, sorted(entry_ids.keys() - omitted))
        if (signer := signers[entry_ids[member.member_id]]).email
    )


def _map_continuing_entries(session: Session, letter: drafting.LetterView) -> dict[str, str]:
    """Map each company of the case's issued letters to the record, its own or a merged one, that continues.

    Companies that said no or have left are omitted.
    """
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
    survivors = [key for key in set(merged.values()) if has_joined(session, letter.campaign_id, key)]
    participants = {
        line.member_id for line in build_roll(session, letter, include_invited=True, also=survivors)
    }
    continuing &= list_asked_in_case(session, letter.campaign_id)  # The others answer with their accounts.
    holders = requests.get_case_signers(session, letter.campaign_id)
    return {
        merged.get(key, key): key if key in holders else merged.get(key, key)
        for key in sorted(continuing, key=lambda key: key not in merged)
        if merged.get(key, key) in participants
    }


def list_late_signers(session: Session, actor: Actor, *, letter: drafting.LetterView) -> tuple[Signer, ...]:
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
            if view.accepts_answers(actor.at):
                roll = [line.member_id for line in get_roll(session, view.id)]
                waiting -= {
                    *list_round_recipients(session, view.id, roll),
                    *tally.get_latest_answers(session, view.id),
                }
    for round_id in round_ids:
        answers = tally.get_latest_answers(session, round_id).values()
        waiting -= {answer.member_id for answer in answers if not answer.approves}
        waiting -= set(tally.list_members_with_withdrawals(session, round_id))
    signers = suggest_signers(session, actor, letter_id=letter.id)
    return tuple(signer for signer in signers if signer.member_id in waiting and signer.email)


def list_typed_signers(session: Session, actor: Actor, *, letter: drafting.LetterView) -> list[Signer]:
    """Return the companies that were typed in an imported letter, apart from the association itself."""
    require_permission(actor, Permission.round_open)
    own_keys = {get_base_key(name) for name in get_association(session).names.values()}
    names = imports.list_typed_signatories(letter)
    return [Signer(name, "", "") for name in names if get_base_key(name) not in own_keys]


def suggest_signers(session: Session, actor: Actor, *, letter_id: str | None = None) -> tuple[Signer, ...]:
    """Return each member's signer for the letter, or for a new one, in name order. See `look_up_signers`."""
    require_permission(actor, Permission.round_open)
    registry = list_members(session, actor, order=get_order_rule_for_language(actor.language))
    signers = look_up_signers(session, letter_id, [member.id for member in registry])
    return tuple(
        replace(signers[member.id], company=str(get_localized_text(member.names, actor.language)))
        for member in registry
    )
