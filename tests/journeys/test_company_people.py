"""People leave, hand over and are corrected before and after a letter is sent. A second letter follows."""

import csv

import pytest

from tests.journeys.counting import CountingUser, Counts
from tests.journeys.first_week import Contact, import_and_invite
from tests.journeys.journey import PHONE, SIGN_LINK
from tests.support.audit.contents import read_emails
from tests.support.pdf.poppler import extract_pdf_text
from tools.datasets import TEST_DATA

pytestmark = pytest.mark.browser

COMPANIES = [
    "Lantern Games LLC",
    "Northgate Interactive, Inc.",
    "Kumo Books Inc.",
    "Otter Films Ltd",
    "Heron Music Ltd",
    "Marten Press Ltd",
]
MANAGER, DIRECTOR, ASSISTANT = "aiko@lantern.example", "ren@lantern.example", "desk@lantern.example"
MISTYPED, CORRECTED = "sma@northgate.example", "sam@northgate.example"
LEAVER, SUCCESSOR = "yui@kumo.example", "taro@kumo.example"
EARLY_LEAVER, STAND_IN = "mio@members.example", "jun@members.example"
GROUP_SIGNER = "nora@group.example"
REQUEST = "Please review and sign"


def open_company(journey, secretary, company):
    secretary.open(f"{journey.portal.url}/members")
    secretary.press(company)


def approve(journey, member, company, *, with_code=True):
    member.fill("Your job title", "Director")
    journey.choose_naming(member, company)
    member.press("Approve and sign")
    if with_code:
        journey.enter_code(member, "Confirm and sign")
    member.see("Your answer has been recorded.")


def assert_link_has_ended(member):
    member.open(member.link)
    assert member.problems.pop().startswith("404 ")


def hand_over(journey, company):
    """The manager hands over to the director, who signs. Return the manager."""
    assistant = journey.open_link(ASSISTANT, checked=True)
    assistant.see("Its signer is Aiko Mori")
    journey.mail.take(DIRECTOR, SIGN_LINK, subject="Copy")
    manager = journey.open_link(MANAGER, checked=True)
    manager.press("Ask someone else to sign")
    journey.enter_code(manager, "Continue")
    manager.tick(f"Ren Aoki · {DIRECTOR}")
    assert not manager.find_field("Future letters too").is_checked()
    manager.press("Send request")
    approve(journey, journey.open_link(DIRECTOR), company)
    return manager


def correct_address(journey, secretary, company):
    wrong = journey.open_link(MISTYPED)
    open_company(journey, secretary, company)
    secretary.press("Correct details Sam Okafor")
    secretary.fill("Email address", CORRECTED)
    secretary.press("Save")
    assert_link_has_ended(wrong)
    member = journey.open_link(CORRECTED)
    approve(journey, member, company)
    assert member.take_counts() == Counts(3, 2, 1)


def remove_person(journey, secretary, company, leaver, successor, email):
    open_company(journey, secretary, company)
    secretary.press(f"Remove {leaver}")
    secretary.tick("Someone else")
    secretary.fill("Name", successor)
    secretary.fill("Email address", email)
    secretary.press("Remove person")


def list_all_members(journey, secretary):
    secretary.open(journey.portal.url)
    journey.start_letter(secretary)
    secretary.press("Add all members")
    secretary.press("Continue")


def send_after_contact_left(journey, secretary, company):
    """A contact is removed in another tab while Review is open, so Review is shown again."""
    list_all_members(journey, secretary)
    other_tab = CountingUser(secretary.page.context.new_page(), secretary.email, problems=secretary.problems)
    remove_person(journey, other_tab, company, "Mio Abe", "Jun Endo", STAND_IN)
    other_tab.page.close()
    secretary.press("Send for signature")
    assert secretary.problems.pop().startswith("409 ")
    secretary.see(STAND_IN)
    secretary.press("Send for signature")
    journey.mail.take(STAND_IN, SIGN_LINK, subject=REQUEST)


def change_signer(secretary, company, email):
    row = secretary.page.get_by_role("row", name=company)
    row.locator("summary").click()
    with secretary.page.expect_navigation():
        row.get_by_role("link", name="Change signer").click()
    secretary.fill("Name", "Kai Sato")
    secretary.fill("Email address", email)
    assert secretary.find_field("Future letters too").is_checked()
    secretary.press("Send request")


def send_second_letter(journey, secretary, signers):
    """*signers* has the address that each company's request must go to."""
    secretary.take_counts()
    secretary.axe = False  # These pages were checked for the first letter.
    list_all_members(journey, secretary)
    secretary.fill("Personal message (optional)", "Our second letter")
    secretary.press("Send for signature")
    assert secretary.take_counts() == Counts(6, 4, 0)
    for company, email in signers.items():
        assert REQUEST in journey.mail.take(email, "Our second letter", subject=company)[1]["Subject"]
    for email in DIRECTOR, ASSISTANT:
        journey.mail.take(email, "Our second letter", subject="Copy")
    assert count_emails(journey, "@", "Our second letter") == len(signers) + 2


def replace_leaver(journey, secretary, company):
    leaver = journey.open_link(LEAVER)
    leaver.press("View your company’s answer")
    journey.enter_code(leaver, "Continue")
    remove_person(journey, secretary, company, "Yui Ono", "Taro Ueda", SUCCESSOR)
    assert_link_has_ended(leaver)
    approve(journey, journey.open_link(SUCCESSOR), company)


def sign_for_group(journey, companies):
    member = journey.add_user(GROUP_SIGNER, checked=False, viewport=PHONE)
    for company in companies:
        member.open(journey.mail.take(GROUP_SIGNER, SIGN_LINK, subject=company)[0])
        approve(journey, member, company, with_code=company == companies[0])
    assert member.take_counts() == Counts(7, 4, 1)


def count_emails(journey, email, text=""):
    return sum(email in mail.to and text in mail.body for mail in read_emails(journey.mail.folder))


def run_journey(journey, companies):
    three_people, mistyped, left, *rest = companies
    group, others = rest[:3], {f"signer{n}@members.example": name for n, name in enumerate(rest[3:])}
    (appointee, changed), *unchanged = others.items()
    secretary = journey.set_up()
    contacts = [
        Contact(three_people, "Aiko Mori", "Rights Manager", MANAGER),
        Contact(mistyped, "Sam Okafor", "General Counsel", MISTYPED),
        Contact(left, "Yui Ono", "Counsel", LEAVER),
        *(Contact(company, "Nora Lind", "Chief Executive", GROUP_SIGNER) for company in group),
        Contact(changed, "Mio Abe", "Counsel", EARLY_LEAVER),
        *(Contact(company, "Kai Sato", "Counsel", email) for email, company in unchanged),
    ]
    import_and_invite(journey, secretary, contacts)
    open_company(journey, secretary, three_people)
    for email, name in (DIRECTOR, "Ren Aoki"), (ASSISTANT, ""):
        secretary.press("Add colleague")
        secretary.fill("Email address", email)
        secretary.fill("Name", name)
        secretary.press("Add colleague")
    send_after_contact_left(journey, secretary, changed)

    change_signer(secretary, changed, appointee)
    manager = hand_over(journey, three_people)
    correct_address(journey, secretary, mistyped)
    replace_leaver(journey, secretary, left)
    sign_for_group(journey, group)
    for email, company in others.items():
        member = journey.open_link(email)
        approve(journey, member, company)
        member.page.close()

    text = journey.countersign(secretary)
    assert [company for company in companies if company not in " ".join(text.split())] == []
    for email in MANAGER, ASSISTANT, DIRECTOR, CORRECTED, SUCCESSOR, *others:
        _link, mail = journey.mail.take(email, SIGN_LINK, subject="Issued")
        assert extract_pdf_text(next(mail.iter_attachments()).get_content()) == text
    manager.open(manager.link)
    manager.press("Email me a code")
    journey.enter_code(manager, "Continue")
    manager.see("The letter has been issued")
    assert count_emails(journey, ASSISTANT) == 2
    assert [count_emails(journey, email) for email in (MISTYPED, LEAVER)] == [2, 3]
    assert count_emails(journey, EARLY_LEAVER, "/sign/") == 0
    assert all(count_emails(journey, email) <= 5 for email in others)

    signers = {
        three_people: MANAGER,
        mistyped: CORRECTED,
        left: SUCCESSOR,
        **dict.fromkeys(group, GROUP_SIGNER),
    }
    send_second_letter(journey, secretary, signers | {company: email for email, company in others.items()})


def test_people_change_before_and_after_a_letter_is_sent(start_journey):
    run_journey(start_journey(), [*COMPANIES, "Wren Audio Ltd"])


@pytest.mark.soak
@pytest.mark.shared("catalogue")
def test_people_change_with_a_real_member_list(start_journey):
    with (TEST_DATA / "catalogue" / "members.csv").open(encoding="utf-8-sig") as file:
        run_journey(start_journey(), [row["name_en"] for row in csv.DictReader(file)])
