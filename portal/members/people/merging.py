"""Move a duplicate entry's people in a merge. The caller checks permissions and locks both entries.

The duplicate's appointee moves if the remaining member has neither an appointee nor a different contact.
"""

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.i18n.messages import msg
from portal.identity.people.email_addresses import address_key
from portal.members.merge_plan import MergePlan
from portal.members.models import Appointee, Colleague, EndedAccess, Member, Seat
from portal.members.people import appointments
from portal.members.people.access import end_access, find_seat
from portal.members.people.colleagues import MAX_COLLEAGUES, CompanyPerson
from portal.members.people.signers import is_company_signer
from portal.members.seats.ending import end_locked_seat


def find_removed_addresses(session: Session, survivor: Member) -> set[str]:
    """Return the keys of the addresses that were removed from the member, and not listed again."""
    ended = set(session.scalars(sa.select(EndedAccess.email_key).filter_by(member_id=survivor.id)))
    ended -= set(session.scalars(sa.select(Appointee.email_key).filter_by(member_id=survivor.id)))
    return ended - {address_key(survivor.contact_email), *_load_colleagues(session, survivor)}


def find_removed_users(session: Session, duplicate: Member, removed: set[str]) -> dict[str, Seat]:
    """Return the duplicate's seats that end instead of moving, by the key of their *removed* address."""
    return {key: seat for key in sorted(removed) if (seat := find_seat(session, duplicate.id, key))}


def plan_colleague_merge(session: Session, duplicate: Member, survivor: Member) -> MergePlan:
    """Say which colleagues move, and which of the duplicate's people stay removed."""
    removed = find_removed_addresses(session, survivor)
    moving = _list_moving(session, duplicate, survivor, removed)
    emails = [duplicate.contact_email, *(row.email for row in _load_colleagues(session, duplicate).values())]
    emails += sorted(find_removed_users(session, duplicate, removed).keys() - map(address_key, emails))
    too_many = msg("A company can have up to %(n)s colleagues. Remove one first.", n=MAX_COLLEAGUES)
    moves = [msg("Copied colleague: %(email)s", email=row.email) for row in moving]
    if signer := _find_moving_appointee(session, duplicate, survivor):
        moves.append(msg("Signer: %(email)s", email=signer.email))
    return MergePlan(
        (too_many,) if len(moving) + len(_load_colleagues(session, survivor)) > MAX_COLLEAGUES else (),
        tuple(moves),
        tuple(
            msg("%(email)s was removed from the member that you are keeping, and loses access.", email=email)
            for email in emails
            if address_key(email) in removed
        ),
    )


def move_colleagues(
    session: Session, actor: Actor, duplicate: Member, survivor: Member, removed: set[str]
) -> None:
    """Move the colleagues once the contact is settled, and end the *removed* addresses at the duplicate."""
    moving = _list_moving(session, duplicate, survivor, removed)
    for row in _load_colleagues(session, duplicate).values():
        if row in moving:
            row.member_id = survivor.id
        else:
            session.delete(row)
    is_same_contact = address_key(survivor.contact_email) == address_key(duplicate.contact_email)
    if is_same_contact and appointments.is_former_signer(session, duplicate.id, duplicate.contact_email):
        appointments.dismiss_signer(session, survivor.id, survivor.contact_email)
    if signer := _find_moving_appointee(session, duplicate, survivor):
        appointments.store_signer(session, survivor, signer)
    promoted = _load_colleagues(session, survivor).get(address_key(survivor.contact_email))
    if promoted and is_company_signer(session, survivor.id, promoted.email):
        session.delete(promoted)
    for key in sorted(removed):
        end_access(session, actor, duplicate.id, key)
    for seat in find_removed_users(session, duplicate, removed).values():  # The merge has its own step-up.
        end_locked_seat(session, actor, seat)


def _find_moving_appointee(session: Session, duplicate: Member, survivor: Member) -> CompanyPerson | None:
    """Return the duplicate's appointee, unless the survivor has its own appointee or contact."""
    row = session.get(Appointee, duplicate.id)
    if (
        row is None
        or appointments.has_appointee(session, survivor.id)
        or address_key(survivor.contact_email) not in {"", address_key(duplicate.contact_email)}
        or appointments.is_former_signer(session, survivor.id, row.email)
    ):
        return None
    return CompanyPerson(row.email, row.name, row.title, row.language)


def _list_moving(session: Session, duplicate: Member, survivor: Member, removed: set[str]) -> list[Colleague]:
    excluded = {*removed, address_key(survivor.contact_email), *_load_colleagues(session, survivor)}
    return [row for key, row in _load_colleagues(session, duplicate).items() if key not in excluded]


def _load_colleagues(session: Session, member: Member) -> dict[str, Colleague]:
    query = sa.select(Colleague).filter_by(member_id=member.id).order_by(Colleague.id)
    return {row.email_key: row for row in session.scalars(query)}
