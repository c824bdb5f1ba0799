"""Find a letter's address, and store an imported letter's. A case's unissued letters share one address."""

from collections.abc import Mapping

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.recipient_changes import mark_drafted_for
from portal.campaigns.signing_rounds import find_issued_addressee
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg, multilingual_message
from portal.core.letter.address_blocks import edit_main_address, is_same_address, list_all_copies
from portal.core.letter.addressee import Addressee
from portal.drafting import service
from portal.drafting.address_edits import change_blocks, save_addressee
from portal.drafting.composition.composer import format_address_with_agent


def get_letter_addressee(session: Session, letter: service.LetterView) -> Addressee:
    """Return the letter's own addressee, without any agent for service. The caller checks access.

    An issued letter and its supplements have the printed one.
    """
    campaign = campaigns.load_campaign(session, letter.campaign_id)
    addressee = campaign.addressee
    round_id = letter.supplements.round_id if letter.supplements else None
    if (letter.is_issued or round_id) and (printed := find_issued_addressee(session, letter.id, round_id)):
        return {**_remove_agent(letter, printed), "email": campaign.get_stored_email(printed)}
    return {**addressee, "email": campaign.get_stored_email(addressee)}


def _remove_agent(letter: service.LetterView, printed: Addressee) -> Addressee:
    """Remove the agent for service, which is added again from the letter's brief when it is printed."""
    agent = (letter.brief.get("addressee") or {}).get("agent")

    def remove(address: Mapping[str, list[str]]) -> dict[str, list[str]]:
        added = format_address_with_agent(dict.fromkeys(address, ()), agent)
        return {code: lines[: len(lines) - len(added[code])] for code, lines in address.items()}

    return edit_main_address(printed, remove)


def restore_address(session: Session, actor: Actor, letter: service.LetterView) -> None:
    """Give the case the address and copies of an issued *letter*, unless a draft has the present ones.

    Staff have said that both are the same recipient's, unless the letter is to a former one. The caller locks
    the campaign.
    """
    campaign = campaigns.load_campaign(session, letter.campaign_id)
    sealed = find_issued_addressee(session, letter.id, None)
    if sealed is None or campaign.get_recipient_group(sealed):
        return
    printed = get_letter_addressee(session, letter)
    is_unchanged = is_same_address(printed, campaign.addressee) and list_all_copies(
        printed
    ) == list_all_copies(campaign.addressee)
    letters = service.list_letters(session, actor, campaign_id=campaign.id)
    if not (is_unchanged or any(one.is_editable for one in letters)):
        addressee: Addressee = {
            "recipients": [],
            "cc": [],
            "blocks": {},
            **printed,
            "email": campaign.addressee.get("email"),
        }
        save_addressee(session, actor, campaign, addressee, is_same_recipient=True)
        mark_drafted_for(session, campaign.id, None)


def restore_issued_address(session: Session, actor: Actor, campaign_id: str) -> None:
    """Return to the last issued letter's address, so that a discarded draft's does not outlive it."""
    letters = service.list_letters(session, actor, campaign_id=campaign_id)
    if last := next((one for one in letters if one.is_issued and not one.supplements), None):
        restore_address(session, actor, last)


def take_recipient(
    session: Session, actor: Actor, letter_id: str, written: Addressee, *, is_same_recipient: bool | None
) -> None:
    """Address the case as the author of an imported letter did. Raises `ValidationError`.

    A letter without an address is for the case's recipients.
    """
    campaign_id = service.load_letter(session, letter_id).campaign_id
    campaigns.lock_campaign(session, campaign_id)
    campaign = campaigns.get_campaign(session, actor, campaign_id)
    addressee = stored = campaign.addressee
    if blocks := {code: block for code, block in written.get("blocks", {}).items() if block["lines"]}:
        addressee = change_blocks(stored, blocks, is_same_recipient=is_same_recipient)
    elif written["names"] and not is_same_address(written, stored):
        addressee = {**written, "email": stored.get("email")}
    elif written.get("cc", []) not in ([], list_all_copies(stored)):
        addressee = {**stored, "cc": written["cc"]}
    if addressee == stored:
        return
    save_addressee(session, actor, campaign, addressee, is_same_recipient=is_same_recipient)
    mark_drafted_for(session, campaign_id, None)
    for letter in service.list_letters(session, actor, campaign_id=campaign_id):
        if letter.is_editable and letter.id != letter_id:
            message = msg(
                "This would also change the address or copies of “%(subject)s”. Issue or discard that letter "
                "first, or use its address and copies.",
                subject=multilingual_message(letter.title),
            )
            raise ValidationError([FieldError("", message)])
