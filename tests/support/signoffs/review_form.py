"""Read the form of a page that opens a round."""

from tests.support.client import Page


def read_review_form(page):
    """Return the values that the page's form would submit, as a list for each name."""
    values = Page(page).find_form(action="^/drafts/").values
    return {name: value if isinstance(value, list) else [value] for name, value in values.items()}
