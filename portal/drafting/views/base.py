"""The blueprint shared by all drafting views."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any

from flask import Blueprint

from portal import db
from portal.campaigns.signing_rounds import is_numbered
from portal.campaigns.views import filter_shared
from portal.core.letter.layouts import leaves_subject_unnumbered, prints_own_reference
from portal.document.blocks import (
    nest_blocks,
    split_at_coalition,
    split_at_signature,
    split_head,
    split_unprinted,
)
from portal.document.document import Section, section_from_json
from portal.document.head_lines import split_own_reference, split_subtitle
from portal.document.inline import parse_inline, to_plain_text
from portal.document.lists import format_label
from portal.document.numbering import Numbering, number_text
from portal.drafting.composition.composer import format_deadline
from portal.drafting.discussion.comments import ThreadView
from portal.drafting.discussion.proposal_queries import ProposalView
from portal.drafting.recipient_names import name_recipients

bp = Blueprint("drafting", __name__)
# These are used by every page that shows a letter's text.
bp.add_app_template_filter(parse_inline, "runs")
bp.add_app_template_filter(to_plain_text, "plain_text")
bp.add_app_template_filter(name_recipients, "recipient_names")
bp.add_app_template_filter(nest_blocks, "nest_blocks")
bp.add_app_template_filter(section_from_json, "as_section")
bp.add_app_template_filter(split_at_coalition, "split_at_coalition")
bp.add_app_template_filter(split_at_signature, "split_at_signature")
bp.add_app_template_filter(split_head, "split_head")
bp.add_app_template_filter(prints_own_reference, "prints_own_reference")
bp.add_app_template_filter(split_own_reference, "split_own_reference")
bp.add_app_template_filter(split_subtitle, "split_subtitle")
bp.add_app_template_filter(split_unprinted, "split_unprinted")
bp.add_app_template_filter(format_label, "list_label")
bp.add_app_template_filter(format_deadline, "due_in_words")


@bp.app_template_filter("number_text")
def _number_text(
    sections: Sequence[Section], language: str, subject: str, letter: Mapping[str, Any] | None
) -> Numbering:
    """Return the numbers in the layout of *letter*, a frame or record. A draft has the current layout."""
    skips_subject = not letter or leaves_subject_unnumbered(letter)
    return number_text(sections, language, subject if skips_subject else None)


def is_letter_numbered(letter_id: str) -> bool:
    """Return True if a letter that the user may read is shown with section and paragraph numbers."""
    return db.fetch(is_numbered, letter_id)


def find_shared_texts(campaign_id: str, items: Iterable[ThreadView | ProposalView]) -> set[str]:
    """Return staff's comments and replies in *items*, without those that are hidden from the user."""
    texts: list[str | None] = []
    for item in items:
        if isinstance(item, ProposalView):
            texts.append(item.answer)
        else:
            texts += [comment.text for comment in item.comments if comment.author.is_staff]
    return {text for text in texts if text and filter_shared(text, campaign_id)}
