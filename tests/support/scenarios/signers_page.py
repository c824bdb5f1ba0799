"""Submit the Signers page as a browser would."""

import lxml.html


def submit_signers(client, page, status=None, **fields):
    """Submit the HTML *page* with *fields* changed, and return the response."""
    form = lxml.html.fromstring(page).get_element_by_id("import")
    form.extend(form.xpath("//*[@form='import']"))  # The import settings are outside the form.
    response = client.post(form.action, data=dict(form.form_values()) | fields)
    assert status in {None, response.status_code}, response.text[-6000:]
    return response


def enter_signers(client, letter_id, **fields):
    """Replace a letter's signers, confirm the table if it is shown, and return the path of Review."""
    response = submit_signers(client, client.get(f"/drafts/{letter_id}/signers").text, rows="", **fields)
    if response.status_code != 303:
        response = submit_signers(client, response.text, 303)
    return response.location
