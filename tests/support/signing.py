"""Press buttons as a signer would. The signing form cannot be sent until a naming is chosen."""

from lxml.html import HtmlElement

from tests.support.client import Browser, Form, Page, get_form, get_text, read_token


def read_submission(page: Page, button: HtmlElement | str) -> Form:
    """Return what a button sends, with public naming if its form asks and nothing is selected."""
    if isinstance(button, str):
        button = page.find_button(button)
    form = page.read_button(button)
    if "formnovalidate" not in button.attrib and get_form(button).xpath(".//input[@name='naming']"):
        form.values.setdefault("naming", "public")
    return form


def click(client, response, label, **fields):
    """Press a button on the page in *response*, and return the response at the end of any redirects."""
    return read_submission(Page(response), label).send(client, follow_redirects=True, **fields)


class SignerBrowser(Browser):
    """The browser of a signer, whom the portal may turn away."""

    allows_errors, is_buffered = True, False

    @property
    def text(self) -> str:
        """The text of the page's content, without the header and footer."""
        return get_text(self.html.find(".//main"))

    def _read_button(self, button: HtmlElement | str) -> Form:
        return read_submission(self.page, button)

    def force(self, path, **fields):
        """Send a form that the page may not offer."""
        return self.open(path, method="POST", data={**fields, "csrf_token": read_token(self.response.text)})
