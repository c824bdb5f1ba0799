"""Read typed address blocks, and merge and store changes to them."""

from collections.abc import Iterable, Mapping
from difflib import SequenceMatcher
from typing import Final

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.address_blocks import normalize_blocks
from portal.core.actor import Actor
from portal.core.letter.address_blocks import get_block, is_same_address
from portal.core.letter.addressee import AddressBlock, Addressee
from portal.drafting.address_fields import derive_addressee, get_field_language

MAX_BLOCK_TEXT: Final = 20_000
"""Maximum length of a typed address block or list of copies, in characters."""


def parse_block(address: str | None, copies: str | None) -> AddressBlock:
    """Return the block that was typed in two text boxes, as it would be stored."""
    typed: AddressBlock = {"lines": (address or "").splitlines(), "cc": (copies or "").splitlines()}
    return normalize_blocks({"": typed}).get("", {"lines": [], "cc": []})


def get_editable_blocks(addressee: Addressee, languages: Iterable[str]) -> dict[str, AddressBlock]:
    """Return each language's own block. They are composed from the fields only if no language has one."""
    if blocks := addressee.get("blocks"):
        return {code: blocks.get(code, {"lines": [], "cc": []}) for code in languages}
    return {code: get_block(addressee, code) for code in languages}


def change_blocks(
    stored: Addressee, entered: Mapping[str, AddressBlock], *, is_same_recipient: bool | None = None
) -> Addressee:
    """Return the addressee with the *entered* blocks, and with its fields derived again.

    The case's other languages, which the user cannot see here, stay only if the address or its recipient is
    the same. A name's translation also stays as long as that name does.
    """
    if entered == get_editable_blocks(stored, entered):
        return stored
    result = derive_addressee(entered, stored)
    if is_same := is_same_recipient or is_same_address(stored, result):
        others = {code: block for code, block in stored.get("blocks", {}).items() if code not in entered}
        result = derive_addressee({**entered, **others}, stored)
    if is_same or result["names"].items() <= stored["names"].items():
        shown = set(map(get_field_language, entered))
        translations = {code: name for code, name in stored["names"].items() if code not in shown}
        result["names"] = {**translations, **result["names"]}
    return {**result, "email": stored.get("email")}


def save_addressee(
    session: Session,
    actor: Actor,
    campaign: campaigns.CampaignView,
    addressee: Addressee,
    *,
    is_same_recipient: bool | None = None,
) -> None:
    """Store the addressee as it is given. Lock the campaign before loading it. Raises `ValidationError`."""
    campaigns.update_campaign(
        session,
        actor,
        campaign_id=campaign.id,
        title=campaign.title,
        addressee=addressee,
        summary=campaign.summary,
        order_rule=campaign.order_rule,
        is_same_recipient=is_same_recipient,
    )


def move_blocks(session: Session, actor: Actor, campaign_id: str, languages: Mapping[str, str]) -> None:
    """Let the blocks follow a letter's *languages*, which map each old code to its new one or to nothing."""
    campaigns.lock_campaign(session, campaign_id)
    campaign = campaigns.get_campaign(session, actor, campaign_id)
    stored = campaign.addressee
    blocks = {
        new: block for old, block in stored.get("blocks", {}).items() if (new := languages.get(old, old))
    }
    if blocks != stored.get("blocks") and (moved := derive_addressee(blocks, stored))["names"]:
        save_addressee(
            session, actor, campaign, {**moved, "email": stored.get("email")}, is_same_recipient=True
        )


def merge_lines(base: str, ours: str, theirs: str) -> str | None:
    """Return *base* with both sides' changes to its lines, or None if they changed the same place."""
    old, *sides = (parse_block(text, None)["lines"] for text in (base, ours, theirs))
    edits = {
        (start, stop, tuple(side[first:last]))
        for side in sides
        for tag, start, stop, first, last in SequenceMatcher(None, old, side, autojunk=False).get_opcodes()
        if tag != "equal"
    }
    merged: list[str] = []
    previous_start, end = -1, 0
    for start, stop, lines in sorted(edits):
        if start < end or start == previous_start:
            return None
        merged += [*old[end:start], *lines]
        previous_start, end = start, stop
    return "\n".join([*merged, *old[end:]])
