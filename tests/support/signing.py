"""Read the signing form as a signer's browser would send it."""


def read_submission(button) -> tuple[str | None, dict[str, str]]:
    """Return the URL and the values that an lxml button sends. It may be outside its form."""
    (form,) = button.xpath("//form[@id=$id]", id=button.get("form", "")) or button.xpath("ancestor::form")
    values = dict(form.form_values()) if "formnovalidate" in button.attrib else choose_naming(form)
    own = {button.get("name"): button.get("value")} if button.get("name") else {}
    return button.get("formaction") or form.action, values | own


def choose_naming(form) -> dict[str, str]:
    """Return an lxml form's values, with public naming if the form asks and nothing is selected."""
    values = dict(form.form_values())
    return {"naming": "public"} | values if form.xpath(".//input[@name='naming']") else values
