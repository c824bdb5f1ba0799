"""Store who was appointed to sign for a company, and who must not become its signer by default.

The registry calls this module, which therefore must not import it. The caller checks permissions.

Discarding a letter does not undo an appointment. `FormerSigner` does not hold a signer who handed over. The
API has no "Future letters too" box, so a new signer that it names also signs the company's future letters.
"""

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.core.ids import new_id
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import find_person
from portal.members.models import Appointee, FormerSigner, Invitation, Member, Seat
from portal.members.people.colleagues import CompanyPerson


def store_signer(session: Session, member: Member, person: CompanyPerson) -> None:
    """Make *person* the locked member's signer. Its contact needs no appointment."""
    key = address_key(person.email)
    clear_dismissal(session, member.id, person.email)
    session.execute(sa.delete(Appointee).filter_by(member_id=member.id))
    if key != address_key(member.contact_email) or person.name not in {"", member.contact_name}:
        session.execute(sa.insert(Appointee).values(member_id=member.id, email_key=key, **vars(person)))
    # A replaced signer who is chosen again keeps whatever they still have.
    account = find_person(session, person.email)
    seats = sa.update(Seat).filter_by(person_id=account and account.id)
    for marked in (sa.update(Invitation).filter_by(email_key=key), seats):
        session.execute(marked.filter_by(member_id=member.id, is_replaced=True).values(is_replaced=False))


def has_appointee(session: Session, member_id: str) -> bool:
    """Return True if someone was appointed instead of the member's contact."""
    return session.scalar(sa.select(Appointee.member_id).filter_by(member_id=member_id)) is not None


def get_appointee_name(session: Session, member_id: str, email: str) -> str:
    """Return the name of the member's appointee if they have this address, or ""."""
    query = sa.select(Appointee.name).filter_by(member_id=member_id, email_key=address_key(email))
    return session.scalar(query) or ""


def clear_appointee(session: Session, member_id: str, email: str) -> None:
    """Clear the member's appointee if they have this address."""
    session.execute(sa.delete(Appointee).filter_by(member_id=member_id, email_key=address_key(email)))


def dismiss_signer(session: Session, member_id: str, email: str) -> str:
    """Stop the address from being the member's signer until someone chooses it again. No access ends.

    Returns the dismissal's id.
    """
    clear_appointee(session, member_id, email)
    row = FormerSigner(id=new_id(), member_id=member_id, email_key=address_key(email))
    session.add(row)
    session.flush()
    return row.id


def find_dismissed_address(session: Session, dismissal_id: str | None) -> str:
    """Return a dismissal's `address_key`, or "" if the person has since been chosen again or erased."""
    return session.scalar(sa.select(FormerSigner.email_key).filter_by(id=dismissal_id)) or ""


def clear_dismissal(session: Session, member_id: str, email: str) -> None:
    """Let the address be the member's signer by default again."""
    session.execute(sa.delete(FormerSigner).filter_by(member_id=member_id, email_key=address_key(email)))


def is_former_signer(session: Session, member_id: str, email: str) -> bool:
    """Return True if the address was dismissed, and has not been chosen again."""
    query = sa.select(FormerSigner.id).filter_by(member_id=member_id, email_key=address_key(email))
    return session.scalar(query.limit(1)) is not None


def move_signer_status(session: Session, member: Member, former_email: str) -> None:
    """Let the contact's corrected address sign by default exactly if *former_email* did."""
    if is_former_signer(session, member.id, former_email):
        dismiss_signer(session, member.id, member.contact_email)
    else:
        clear_dismissal(session, member.id, member.contact_email)


@db.cached_query
def map_former_signers(session: Session) -> dict[tuple[str, str], str]:
    """Return the time-ordered id of each address's last dismissal, by member id and `address_key`."""
    rows = session.scalars(sa.select(FormerSigner).order_by(FormerSigner.id))
    return {(row.member_id, row.email_key): row.id for row in rows}
