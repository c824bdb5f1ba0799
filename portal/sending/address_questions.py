"""Review's questions about the address: a language that lacks one, and lines written for an earlier one."""

import re
from dataclasses import dataclass
from typing import Final

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.letter.address_blocks import get_block, is_same_address
from portal.document.document import BlockKind
from portal.document.inline import to_plain_text
from portal.drafting.address_edits import get_editable_blocks, save_addressee
from portal.drafting.imports.head_order import find_salutation, map_head_blocks
from portal.drafting.imports.parts import Part
from portal.sending.review import Review

_GREETS_NOBODY: Final = re.compile(
    r"(?:dear sirs|dear sir(?: or |/)madam|to whom it may concern|ladies and gentlemen)[,:]?",
    re.IGNORECASE,
)


@dataclass(frozen=True)
class MissingAddress:
    """The ``languages`` that have no address, and the ``source`` language whose address they can print."""

    languages: tuple[str, ...]
    source: str


def find_missing_address(session: Session, review: Review) -> MissingAddress | None:
    """Return what Review must ask about, if anything. A supplement has the address of its letter."""
    blocks = campaigns.load_campaign(session, review.letter.campaign_id).addressee.get("blocks", {})
    written = [
        code for code in (review.document.prevails, *blocks) if code in blocks and blocks[code]["lines"]
    ]
    languages = tuple(code for code in review.document.languages if code not in written)
    return (
        MissingAddress(languages, written[0])
        if written and languages and not review.letter.supplements
        else None
    )


def copy_address(session: Session, actor: Actor, campaign_id: str, missing: MissingAddress) -> None:
    """Give each language that still has no address the source's, and its copies unless it has its own."""
    campaigns.lock_campaign(session, campaign_id)
    campaign = campaigns.get_campaign(session, actor, campaign_id)
    stored = campaign.addressee
    blocks = get_editable_blocks(stored, (missing.source, *missing.languages))
    source = blocks[missing.source]
    for code, block in blocks.items():
        if not block["lines"]:
            blocks[code] = {"lines": source["lines"], "cc": block["cc"] or source["cc"]}
    save_addressee(session, actor, campaign, {**stored, "blocks": {**stored.get("blocks", {}), **blocks}})


def list_carried_lines(session: Session, review: Review) -> list[str]:
    """Return what was written for the address that the letter had before, and so needs confirming.

    That is each language's block that has not changed with it, the salutation and any references.
    """
    campaign = campaigns.load_campaign(session, review.letter.campaign_id)
    before, now = campaign.drafted_for, campaign.addressee
    if not (before and before["names"]) or review.letter.supplements or is_same_address(before, now):
        return []
    lines = []
    for code, sections in review.document.sections.items():
        if (address := get_block(now, code)["lines"]) == get_block(before, code)["lines"]:
            lines.append(" / ".join(filter(None, address)))
        blocks = [block for block in review.document.iter_blocks(code) if block.kind is BlockKind.reference]
        blocks += [block for block, part in map_head_blocks(sections).items() if part is Part.delivery]
        # A Japanese salutation (拝啓) names nobody.
        if code != "ja" and (salutation := find_salutation(sections)):
            blocks.append(salutation)
        lines += [to_plain_text(block.text) for block in blocks]
    return [line for line in dict.fromkeys(lines) if not _GREETS_NOBODY.fullmatch(line)]
