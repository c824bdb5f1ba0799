"""The blueprint shared by all drafting views."""

from flask import Blueprint

from portal.drafting.composition.composer import due_in_words
from portal.drafting.text.markup import spans

bp = Blueprint("drafting", __name__)
bp.add_app_template_filter(spans, "spans")  # Used by every page that shows a letter's text.
bp.add_app_template_filter(due_in_words, "due_in_words")
