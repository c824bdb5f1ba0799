"""The main path in a real browser, from an empty installation and the emails, within its budgets.

The counts are pages shown / form submissions / credential prompts. Run with ``-s`` to see them.
"""

import pytest

from tests.journeys.counting import Counts
from tests.journeys.journey import (
    LATE_COMPANY,
    LATE_EMAIL,
    PASSWORD,
    PHONE,
    SIGN_LINK,
    SIGNERS,
    enrol_authenticator,
)

pytestmark = pytest.mark.browser

GOALS = {
    "Secretary, from an empty installation": Counts(7, 5, 2),
    "Secretary, each later letter": Counts(6, 4, 1),
    "Member without an account": Counts(3, 2, 1),
    "Member with a works list": Counts(4, 3, 1),
    "Officer, after signing in": Counts(2, 1, 1),
}


FIRST_LETTER = """4 May 2026

Harbour Commission
1 Quay Road, Ottawa

Re: Harbour fees

Dear Commissioner,

The fees are too high, and we ask you to defer them until the survey is complete.

Yours sincerely,

Makoto Hoshikawa
Secretary General
"""


def report(row, counts):
    """Print the counts and assert that they are within ``GOALS[row]``."""
    print(f"\n{row}: {counts} (goal {GOALS[row]})")
    assert counts.is_within(GOALS[row]), f"{row}: {counts}"


def test_first_letter_reaches_the_recipient_in_15_pages_and_11_submissions(start_journey):
    """A separate chair, who opens the invitation once the letter is ready, and one typed member."""
    journey, member, recipient = start_journey(), "aiko@harbour.example", "clerk@commission.example"
    journey.axe = False  # The next test checks these pages.
    chair = journey.add_user("makoto@printers.example")
    secretary = journey.create_portal(officer=chair.email)
    journey.send_letter(secretary, [member], text=FIRST_LETTER)
    signer_counts = journey.sign(member)

    chair.open(journey.mail.take(chair.email, r"https?://\S+/invitation/\S+", subject="is ready")[0])
    chair.enter_credential("Choose a password", PASSWORD)
    chair.press("Accept invitation")
    enrol_authenticator(chair)
    assert "Harbour Press" in journey.countersign(chair, by_email=False)

    secretary.open(journey.mail.take(secretary.email, r"https?://\S+/issues/\w+/send")[0])
    secretary.fill("To", recipient)
    secretary.press("Send to the test inbox")
    assert list(journey.mail.take(recipient, r"\w")[1].iter_attachments())
    counts = (secretary.counts, signer_counts, chair.counts)
    print("\nSecretary: {}; member: {}; chair: {}".format(*counts))
    assert sum(one.pages for one in counts) <= 15
    assert sum(one.submissions for one in counts) <= 11


def test_every_role_stays_within_its_page_and_prompt_budget(start_journey):
    journey = start_journey()
    officer = journey.add_user("makoto@printers.example")
    secretary = journey.create_portal(officer=officer.email)
    officer.open(journey.mail.take(officer.email, r"https?://\S+/invitation/\S+")[0])
    officer.enter_credential("Choose a password", PASSWORD)
    officer.press("Accept invitation")
    enrol_authenticator(officer)
    officer.take_counts()

    journey.send_letter(secretary, SIGNERS)
    for number, email in enumerate(SIGNERS):
        report("Member without an account", journey.sign(email, checked=not number))
    journey.countersign(officer)
    report("Officer, after signing in", officer.take_counts())
    text = journey.download(secretary)
    report("Secretary, from an empty installation", secretary.take_counts())
    assert all(signer.rpartition(", ")[0] in text for signer in SIGNERS.values())
    _, issued = journey.mail.take("aiko@harbour.example", r"/download/")
    assert [part.get_content_type() for part in issued.iter_attachments()] == ["application/pdf"]

    secretary.open(journey.portal.url)
    journey.send_letter(secretary, ["aiko@harbour.example"], works=True)
    report("Member with a works list", journey.sign("aiko@harbour.example", works=True, checked=True))
    journey.countersign(officer)
    assert "The Lighthouse Keeper" in journey.download(secretary)
    report("Secretary, each later letter", secretary.take_counts())


@pytest.mark.parametrize(
    ("language", "plain"),
    [("ja", False), ("en", True)],
    ids=["in Japanese", "by keyboard without JavaScript"],
)
@pytest.mark.soak
def test_single_staff_user_can_add_late_signer_and_issue_letter(start_journey, language, plain):
    journey = start_journey(language, plain=plain)
    secretary = journey.set_up()
    journey.send_letter(secretary, ["aiko@harbour.example"], works=True)
    secretary.activate(secretary.page.locator("summary", has_text=secretary.translate("Add company")))
    for label, text in (
        ("Company", LATE_COMPANY),
        ("Signer’s name", "Ren Aoki"),
        ("Email address", LATE_EMAIL),
    ):
        secretary.fill(label, text)
    secretary.press("Add company and send request")
    journey.sign("aiko@harbour.example", works=True, checked=True)
    journey.sign(LATE_EMAIL, checked=True)
    assert LATE_COMPANY in journey.countersign(secretary, mistype=plain)


@pytest.mark.parametrize("plain", [False, True])
@pytest.mark.soak
def test_signer_table_adds_similarly_named_company_and_corrects_typo(start_journey, plain):
    journey = start_journey(plain=plain)
    secretary = journey.set_up()
    journey.send_letter(secretary, SIGNERS)
    secretary.open(journey.portal.url)
    journey.start_letter(secretary)
    lines = "Northgate Printers GmbH, Uta Brandt, uta@nord.example\nHarbor Press Co., Ltd., Aiko Mori, aiko@hp.example"
    secretary.fill("Signers, one per line", lines)
    secretary.press("Continue")
    secretary.see("Is “Harbor Press Co., Ltd.” an existing member?")
    secretary.page.set_viewport_size(PHONE)
    assert secretary.page.evaluate("document.documentElement.scrollWidth") <= PHONE["width"]
    secretary.find_field("Company (Row 2)").fill("Harbour Press Co., Ltd.")
    secretary.press("No, a new company (Row 1)")
    secretary.see("Member: Harbour Press Co., Ltd.")
    secretary.press("Continue")
    secretary.press("Send for signature")
    for email, company in (("uta@nord", "Northgate Printers GmbH"), ("aiko@hp", "Harbour Press Co., Ltd.")):
        assert company in journey.mail.take(email, SIGN_LINK)[1].get_body(("plain",)).get_content()
