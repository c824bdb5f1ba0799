"""Change a case's address without giving the case a second recipient.

Two address blocks are identical or they are not. Whether different ones mean the same reader is asked, and
never guessed.
"""

from typing import Final

from sqlalchemy.orm import Session

from portal.campaigns.models import Campaign
from portal.campaigns.signing_rounds import count_letters, has_issued_letter, list_sent_addressees
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.letter.address_blocks import is_same_address
from portal.core.letter.addressee import Addressee

QUESTION_FIELD: Final = "is_same_recipient"


class OtherRecipientError(ValidationError):
    """The new address is someone else's, and the case has a letter that must keep its recipients."""

    def __init__(self) -> None:
        super().__init__([FieldError(QUESTION_FIELD, msg("A letter to someone else needs a new case."))])


def needs_answer(session: Session, campaign_id: str) -> bool:
    """Return whether a changed address raises the question, as signers or another letter rely on it."""
    return bool(list_sent_addressees(session, campaign_id)) or count_letters(session, campaign_id) > 1


def record_address_change(
    session: Session, row: Campaign, addressee: Addressee, *, is_same_recipient: bool | None
) -> None:
    """Prepare the locked *row* for a new *addressee*, which the caller then stores.

    Raise `ValidationError` if the question needs an answer, and `OtherRecipientError`.
    """
    if not is_same_address(row.addressee, addressee):
        sent, count = list_sent_addressees(session, row.id), count_letters(session, row.id)
        if is_same_recipient is None and needs_answer(session, row.id):
            message = msg("The address has changed. Say whether the recipient is the same.")
            raise ValidationError([FieldError(QUESTION_FIELD, message)])
        if not is_same_recipient:
            if count > 1 or has_issued_letter(session, row.id):
                raise OtherRecipientError
            row.former_recipients = _group_former(row.former_recipients or [], sent, addressee)
            row.is_email_outdated = True
        if count:
            row.drafted_for = row.drafted_for or row.addressee
    if addressee.get("email") != row.addressee.get("email"):
        row.is_email_outdated = False


def _group_former(
    groups: list[list[Addressee]], sent: list[Addressee], current: Addressee
) -> list[list[Addressee]] | None:
    """Add the *sent* addresses as a former recipient. Changing back to one makes it current again."""
    groups = [*groups, [one for one in sent if not any(one in group for group in groups)]]
    return [one for one in groups if one and not any(is_same_address(each, current) for each in one)] or None


def mark_drafted_for(session: Session, campaign_id: str, addressee: Addressee | None) -> None:
    """Store `CampaignView.drafted_for`. The caller checks access and locks the campaign."""
    session.get_one(Campaign, campaign_id).drafted_for = addressee
