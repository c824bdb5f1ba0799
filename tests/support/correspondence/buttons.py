"""Press a button on a correspondence page."""

import lxml.html


def press(client, page, label, **changes):
    """Submit the form of the button with this label."""
    (button,) = lxml.html.fromstring(page.text).xpath("//button[.=$label]", label=label)
    form = next(button.iterancestors("form"))
    pressed = {button.get("name"): button.get("value")} if button.get("name") else {}
    data = dict(form.form_values()) | pressed | changes
    return client.post(form.action or page.request.full_path, data=data, follow_redirects=True)
