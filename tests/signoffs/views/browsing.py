"""A browser that submits only the fields in a page's forms, for tests that follow a signer from the email."""

from tests.support.client import read_form
from tests.support.scenarios.link_signer import Signer, read_secrets
from tests.support.signing import SignerBrowser
from tests.support.signoffs.requests import EMAIL


class Tab(SignerBrowser):
    """A page in one tab. Each step opens another tab, with the same cookie."""

    def __init__(self, client, response):
        super().__init__(client)
        super().show(response)

    def show(self, response):
        return Tab(self.client, response)

    def switch_language(self, label, **options):
        """Use the header's button. The letter has one with the same label."""
        button, *_ = self.html.xpath("//button[normalize-space()=$label]", label=label)
        return self.press(button, **options)

    def value(self, name):
        """Return what the page's form would send for a field."""
        (form,) = self.html.xpath("//main//form[.//*[@name=$name]]", name=name)
        return read_form(form).get(name)

    def enter_code(self, label="Confirm and sign", email=EMAIL):
        return self.press(label, email_code=read_secrets("signoffs/code", email)[-1]["code"])


def open_link(site, email=EMAIL, *, beside=None):
    """Open the latest link in a new browser, or in another tab *beside* a page."""
    signer = Signer(site, email)
    client = beside.client if beside else signer.client
    return Tab(client, client.get(signer.path, follow_redirects=True))


def sign(page, email=EMAIL, **typed):
    return page.press("Approve and sign", **{"title": "General Counsel"} | typed).enter_code(email=email)


def _find_questions(page):
    questions = page.html.xpath("//*[@id='line-questions']//fieldset[legend/bdi]")
    return {question.findtext("legend/bdi"): question for question in questions}


def read_questions(page):
    """Return the selected answer, or None, for each doubtful line."""
    return {
        line: next(iter(question.xpath(".//input[@checked]/@value")), None)
        for line, question in _find_questions(page).items()
    }


def answer_questions(page, answers):
    """Return the fields that give these *answers* by line. Staff list a marked line as "cleared"."""
    questions, fields = _find_questions(page), {}
    (fields["shown-answers"],) = page.html.xpath("//*[@name='shown-answers']/@value")
    for line, answer in answers.items():
        if line in questions:
            inputs = {radio.get("value"): radio for radio in questions[line].iter("input")}
            control = inputs[answer if answer in inputs else "cleared"]
        else:
            (control,) = page.html.xpath("//*[@id='line-questions']//input[../label/bdi=$line]", line=line)
        fields[control.get("name")] = control.get("value")
    return fields
