"""Give a case the recipient of its next letter. A case stores only one, which its unissued letters share."""

from collections.abc import Mapping
from dataclasses import replace

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.recipients import is_replaced, is_same_or_respelled, list_address_lines
from portal.campaigns.signing_rounds import find_issued_addressee
from portal.core.actor import Actor
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import msg, multilingual_message
from portal.core.letter.address_blocks import edit_main_address
from portal.core.letter.addressee import TEXT_KEYS, Addressee
from portal.document.document import Block
from portal.document.inline import to_plain_text
from portal.document.plain_text import SourceParser
from portal.drafting import service, working_copy
from portal.drafting.composition.composer import format_address_with_agent
from portal.drafting.follow_ups import list_active_letters
from portal.drafting.imports.head_order import find_salutation
from portal.lib.name_changes import split_name


def get_letter_addressee(session: Session, letter: service.LetterView) -> Addressee:
    """Return the letter's own addressee, without any agent for service. The caller checks access.

    An issued letter and its supplements have the printed one, once the case has moved on from it.
    """
    stored = campaigns.load_campaign(session, letter.campaign_id).addressee
    if not (letter.is_issued or letter.supplements):
        return stored
    round_id = letter.supplements.round_id if letter.supplements else None
    if (printed := find_issued_addressee(session, letter.id, round_id)) is None:
        return stored
    is_same = is_same_or_respelled(printed, stored)
    others = (one for one in list_active_letters(session, letter.campaign_id) if not one.supplements)
    if is_same and not letter.supplements and all(one.number <= letter.number for one in others):
        return stored
    return {**_remove_agent(letter, printed), "email": stored.get("email") if is_same else None}


def _remove_agent(letter: service.LetterView, printed: Addressee) -> Addressee:
    """Remove the agent for service, which is added again from the letter's brief when it is printed."""
    agent = (letter.brief.get("addressee") or {}).get("agent")

    def remove(address: Mapping[str, list[str]]) -> dict[str, list[str]]:
        added = format_address_with_agent(dict.fromkeys(address, ()), agent)
        return {code: lines[: len(lines) - len(added[code])] for code, lines in address.items()}

    return edit_main_address(printed, remove)


def restore_recipient(session: Session, actor: Actor, letter_id: str, printed: Addressee) -> None:
    """Address the case as the issued letter was *printed*. Raises `ValidationError`.

    Details that staff have since edited for the same organization stay, unless another letter used them.
    """
    letter = service.load_letter(session, letter_id)
    campaigns.lock_campaign(session, letter.campaign_id)
    letters = service.list_letters(session, actor, campaign_id=letter.campaign_id)
    later = (one for one in letters if one.number > letter.number and not one.supplements)
    is_latest = not any(one.is_issued for one in later)
    is_same = is_same_or_respelled(printed, campaigns.load_campaign(session, letter.campaign_id).addressee)
    if is_same and (is_latest or any(one.is_editable for one in letters)):
        return
    _readdress(session, actor, letter.campaign_id, _remove_agent(letter, printed))


def take_recipient(session: Session, actor: Actor, campaign_id: str, entered: Addressee) -> None:
    """Address the case to the recipient of an imported letter. Raises `ValidationError`.

    The stored details stay if *entered* has no name or adds nothing to them. They may have translations.
    """
    campaigns.lock_campaign(session, campaign_id)
    current = campaigns.get_campaign(session, actor, campaign_id).addressee
    if entered["names"] and not set(list_address_lines(entered)) <= set(list_address_lines(current)):
        _readdress(session, actor, campaign_id, entered)
    elif entered["cc"] and entered["cc"] != current.get("cc"):
        _readdress(session, actor, campaign_id, {**current, "cc": entered["cc"]})


def remove_salutations(
    session: Session, actor: Actor, letter_id: str, old: Addressee, new: Addressee
) -> list[str]:
    """Remove each salutation that names a replaced recipient. Return their text."""
    if not is_replaced(old, new):
        return []
    former = {
        word for key in TEXT_KEYS for text in (old.get(key) or {}).values() for word in split_name(text)
    }
    former -= {word for line in list_address_lines(new) for word in split_name(line)}
    removed = []
    for code, copy in working_copy.get_working_copy(session, actor, letter_id=letter_id).items():
        parser, lines = SourceParser(copy.text), copy.text.split("\n")
        block = find_salutation(parser.text.sections)
        if block and former.intersection(split_name(greeting := to_plain_text(block.text))):
            starts = [*(chunk.line - 1 for chunk, _ in parser.chunks), len(lines)]
            texts = [entry.text if isinstance(entry, Block) else None for _, entry in parser.chunks]
            index = texts.index(block.text)
            del lines[starts[index] : starts[index + 1]]
            working_copy.save_texts(
                session,
                actor,
                letter_id=letter_id,
                texts={code: "\n".join(lines)},
                versions={code: copy.version},
            )
            removed.append(greeting)
    return removed


def _readdress(session: Session, actor: Actor, campaign_id: str, addressee: Addressee) -> None:
    for letter in service.list_letters(session, actor, campaign_id=campaign_id):
        if letter.is_editable:
            message = msg(
                "This would also change the recipients of “%(subject)s”. Issue or discard that letter first, "
                "or start a separate one with “New letter” on the home page.",
                subject=multilingual_message(letter.title),
            )
            raise ValidationError([FieldError("", message)])
    campaign = campaigns.get_campaign(session, actor, campaign_id)
    is_same = is_same_or_respelled(addressee, campaign.addressee)
    email = campaign.addressee.get("email") if is_same else None
    campaigns.update_campaign(
        session,
        actor,
        campaign_id=campaign_id,
        title=campaign.title,
        addressee={"recipients": [], "cc": [], "blocks": {}, **addressee, "email": email},
        summary=campaign.summary,
        order_rule=campaign.order_rule,
        letter_options=None if is_same else replace(campaign.letter_options, recipient_language=""),
        is_addressee_confirmed=True,
    )
