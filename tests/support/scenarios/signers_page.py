"""Submit the Signers page as a browser would."""

from tests.support.client import Page, read_form, require_status


def submit_signers(client, page, status=None, **fields):
    """Submit the HTML *page* with *fields* changed, and return the response."""
    form = Page(page).html.get_element_by_id("import")
    response = client.post(form.action, data=read_form(form) | fields)
    return require_status(response, status) if status else response


def enter_signers(client, letter_id, **fields):
    """Replace a letter's signers, confirm the table if it is shown, and return the path of Review."""
    response = submit_signers(client, client.get(f"/drafts/{letter_id}/signers").text, rows="", **fields)
    if response.status_code != 303:
        response = submit_signers(client, response.text, 303)
    return response.location
