"""The choice that a signer has to make before the signing form can be sent."""


def choose_naming(form) -> dict[str, str]:
    """Return an lxml form's values, with public naming if the form asks and nothing is selected."""
    values = dict(form.form_values())
    return {"naming": "public"} | values if form.xpath(".//input[@name='naming']") else values
