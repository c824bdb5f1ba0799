"""The blueprint shared by all drafting views."""

from flask import Blueprint

from portal.drafting.composition.composer import format_deadline
from portal.drafting.text.markup import parse_spans

bp = Blueprint("drafting", __name__)
bp.add_app_template_filter(parse_spans, "spans")  # Used by every page that shows a letter's text.
bp.add_app_template_filter(format_deadline, "due_in_words")
