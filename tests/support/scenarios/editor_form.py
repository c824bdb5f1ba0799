"""Read the editor's form and the texts that it saved."""

from portal import db
from portal.drafting import working_copy
from tests.support.client import hidden_fields
from tests.support.html_checks import read_text_areas
from tests.support.scenario import SignoffScenario


def get_form_fields(html: str) -> dict[str, str]:
    """Return the page's hidden fields and text areas, by name."""
    values = hidden_fields(html) | read_text_areas(html)
    return {name: value for name, value in values.items() if name != "language"}


def get_saved_texts(scenario: SignoffScenario) -> dict[str, str]:
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=scenario.letter_id)
    return {code: draft.text for code, draft in copy.items()}
