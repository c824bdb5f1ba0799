"""The blueprint shared by all drafting views."""

from flask import Blueprint

from portal import db
from portal.campaigns.signing_rounds import is_numbered
from portal.document.blocks import (
    nest_blocks,
    split_at_coalition,
    split_at_signature,
    split_head,
    split_unprinted,
)
from portal.document.document import section_from_json
from portal.document.inline import parse_inline, to_plain_text
from portal.document.lists import format_label
from portal.document.numbering import number_text
from portal.drafting.composition.composer import format_deadline

bp = Blueprint("drafting", __name__)
# These are used by every page that shows a letter's text.
bp.add_app_template_filter(parse_inline, "runs")
bp.add_app_template_filter(to_plain_text, "plain_text")
bp.add_app_template_filter(nest_blocks, "nest_blocks")
bp.add_app_template_filter(section_from_json, "as_section")
bp.add_app_template_filter(split_at_coalition, "split_at_coalition")
bp.add_app_template_filter(split_at_signature, "split_at_signature")
bp.add_app_template_filter(split_head, "split_head")
bp.add_app_template_filter(split_unprinted, "split_unprinted")
bp.add_app_template_filter(format_label, "list_label")
bp.add_app_template_filter(format_deadline, "due_in_words")
bp.add_app_template_filter(number_text, "number_text")


@bp.app_template_global()
def is_letter_numbered(letter_id: str) -> bool:
    """Return True if a letter that the user may read is shown with section and paragraph numbers."""
    return db.fetch(is_numbered, letter_id)
