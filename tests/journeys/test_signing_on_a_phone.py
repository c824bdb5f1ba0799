"""Signing by link on a phone, where the signer closes the page, reloads it, taps twice or gets mail late."""

import pytest

from tests.journeys.counting import Counts
from tests.journeys.journey import CODE, PHONE

pytestmark = pytest.mark.browser

WORKS = ["The Lighthouse Keeper", "Paper Boats", "Salt and Cedar"]
NAMES = ["Alder", "Birch", "Cedar", "Damson", "Elder", "Fir", "Gorse", "Hazel", "Ivy", "Juniper"]
COMPANIES = {f"kai@{name.lower()}.example": f"{name} Press Ltd" for name in NAMES}


def fill_answer(journey, email, works=()):
    member = journey.open_link(email)
    if works:
        member.fill("Your works, one title per line", "\n".join(works))
    member.fill("Your job title", "Director")
    journey.choose_naming(member, COMPANIES[email])
    return member


def ask_for_code(journey, email, works=()):
    member = fill_answer(journey, email, works)
    member.press("Approve and sign")
    return member


def confirm(member, code):
    member.enter_credential("Six-digit code", code)
    member.press("Confirm and sign")
    member.see("Your answer has been recorded.")


def open_tab(member):
    """Continue in a new tab, and return the previous one."""
    previous, member.page = member.page, member.page.context.new_page()
    member.__post_init__()  # Count the new tab's pages too.
    member.open(member.link)
    return previous


def sign_directly(journey, email, works=()):
    member = ask_for_code(journey, email, works)
    code, mail = journey.mail.take(email, CODE)
    assert mail.get_body(("plain",)).get_content().split()[0] == code
    assert code not in mail["Subject"]
    confirm(member, code)
    assert member.take_counts() == Counts(3, 2, 1)


def close_page_to_read_code(journey, email, works=()):
    member = ask_for_code(journey, email, works)
    open_tab(member).close()
    for text in ("Director", "Name us publicly", *works):
        member.see(text)
    journey.enter_code(member, "Confirm and sign")
    member.see("Your answer has been recorded.")
    assert member.take_counts() == Counts(4, 2, 1)


def reload_code_page(journey, email):
    member = ask_for_code(journey, email)
    code = journey.mail.take(email, CODE)[0]
    member.page.reload()
    confirm(member, code)


def tap_twice(journey, email):
    member = fill_answer(journey, email)
    with member.page.expect_navigation():
        member.find_control("Approve and sign").dblclick()
    member.enter_credential("Six-digit code", journey.mail.take(email, CODE)[0])
    with member.page.expect_navigation():
        member.find_control("Confirm and sign").dblclick()
    member.see("Your answer has been recorded.")


def use_late_email(journey, email):
    member = ask_for_code(journey, email)
    late = journey.mail.take(email, CODE)[0]
    member.press("Send a new code")
    journey.mail.take(email, CODE)
    confirm(member, late)


def use_two_tabs(journey, email):
    member = ask_for_code(journey, email)
    code = journey.mail.take(email, CODE)[0]
    first = open_tab(member)
    member.press("Send a new code")
    member.page = first
    confirm(member, code)


def sign_with_previewed_file(journey, email):
    member = fill_answer(journey, email)
    member.press("Upload your works list")
    table = journey.folder / "works.csv"
    table.write_text("Title,Owner\nWinter Atlas,Ivy\n")
    member.find_field("Works list").set_input_files(table)
    journey.enter_code(member, "Continue")
    member.see("Winter Atlas")
    member.press("Approve and sign with this list")
    member.see("Your answer has been recorded.")
    assert member.take_counts() == Counts(4, 3, 1)


def record_emailed_yes(journey, secretary, company):
    secretary.page.set_viewport_size(PHONE)
    secretary.take_counts()
    secretary.press(f"Record answer ({company})")
    assert len(secretary.page.locator("main").inner_text().split()) <= 145
    secretary.fill("Representative’s job title (optional)", "Director")
    secretary.fill("Paste the email or a call note", "Yes, add us.")
    journey.choose_naming(secretary, company)
    secretary.tick("Yes")
    secretary.press("Record approval and authority to send")
    secretary.see("Answer confirmed")
    assert secretary.take_counts() == Counts(2, 1, 0)


def test_code_survives_what_happens_on_a_phone(start_journey):
    journey = start_journey()
    secretary = journey.set_up()
    secretary.axe = False
    journey.start_letter(secretary, works=True)
    signers = (f"{company}, Kai Sato, {email}" for email, company in COMPANIES.items())
    secretary.fill("Signers, one per line", "\n".join(signers))
    for button in "Continue", "Send for signature":
        secretary.press(button)

    emails = iter(COMPANIES)
    for works in (), WORKS:
        sign_directly(journey, next(emails), works)
        close_page_to_read_code(journey, next(emails), works)
    for mishap in reload_code_page, tap_twice, use_late_email, use_two_tabs:
        mishap(journey, next(emails))
    sign_with_previewed_file(journey, next(emails))
    record_emailed_yes(journey, secretary, COMPANIES[next(emails)])
