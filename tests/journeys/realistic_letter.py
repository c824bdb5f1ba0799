"""What companies and staff do in a browser during a realistic letter."""

import csv
from dataclasses import dataclass, field

from playwright.sync_api import expect

from portal.core.i18n.messages import msg
from tests.journeys.journey import PHONE, SIGN_LINK


@dataclass
class Company:
    name: str
    signer: str
    email: str
    language: str = "en"
    works: list[dict[str, str]] = field(default_factory=list)

    @property
    def titles(self):
        return {work["title"] for work in self.works}


def open_email(journey, company, subject):
    """Open the personal link of the company's email with this subject, on a phone that has no cookies."""
    wording = msg(subject, subject="|", date="|", reference="|").render(company.language)
    link, _ = journey.mail.take(company.email, SIGN_LINK, subject=max(wording.split("|"), key=len))
    user = journey.add_user(company.email, checked=False, language=company.language, viewport=PHONE)
    user.open(link)
    return user


def expand(user, label):
    user.activate(user.page.locator("summary", has_text=user.translate(label)).first)


def upload_list(journey, user, company):
    path = journey.folder / "works.csv"
    with path.open("w", encoding="utf-8", newline="") as file:
        writer = csv.DictWriter(file, company.works[0] | company.works[-1])
        writer.writeheader()
        writer.writerows(company.works)
    user.find_field("Works list").set_input_files(path)
    user.press("Upload")
    user.press("Submit this list")


def submit_list(journey, user, company):
    user.press("Upload your works list")
    journey.enter_code(user)
    upload_list(journey, user, company)


def rewrite(user, label, old, new):
    """Replace the paragraph that contains *old* in the rich-text editor."""
    editor = user.page.get_by_role("textbox", name=user.translate(label))
    editor.locator("p", has_text=old).click(click_count=3)
    user.page.keyboard.insert_text(new)
    expect(editor).to_contain_text(new)
