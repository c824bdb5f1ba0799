"""Signers on phones answer a question, correct a title after signing, and sign a long list after closing the page."""

import pytest

from tests.journeys.journey import PHONE, SIGN_LINK, SIGNERS

pytestmark = pytest.mark.browser

BOX = "[name=works_titles]"
LONG_LIST = [f"{chr(0x4E00 + 37 * number)}の灯台をめぐる物語 第{number}巻" for number in range(1, 501)]


def approve(journey, member, titles):
    member.fill("Your job title", "Producer")
    member.page.fill(BOX, titles)
    journey.choose_naming(member, SIGNERS[member.email].rpartition(", ")[0])
    member.press("Approve and sign")


def correct(member, wrong, right):
    member.page.fill(BOX, member.page.input_value(BOX).replace(wrong, right))
    member.press("Approve and sign")
    member.see("Your answer has been recorded.")
    assert right in member.page.inner_text("#signed-titles")


def test_corrected_and_long_lists_are_sealed(start_journey):
    journey = start_journey()
    journey.axe = False  # Other journeys check these pages.
    secretary = journey.set_up()
    journey.send_letter(secretary, SIGNERS, works=True)
    by_link, signed_in, with_long_list = SIGNERS

    link = journey.mail.take(by_link, SIGN_LINK)[0]
    member = journey.add_user(by_link, viewport=PHONE)
    member.open(link)
    approve(journey, member, "Bluff Oyters\nNight Ferry")
    journey.enter_code(member, "Confirm and sign")
    journey.mail.take(by_link, "Bluff Oyters", subject="Receipt")
    member = journey.add_user(by_link, viewport=PHONE)
    member.open(link)
    member.activate(member.page.locator("summary", has_text=member.translate("More options")))
    member.press("Change list")
    journey.enter_code(member, "Continue")
    correct(member, "Oyters", "Oysters")

    member = journey.sign_in_with_code(signed_in)
    member.press("Review and sign")
    approve(journey, member, "Paper Mooon\nSee attached")
    member.page.get_by_label(member.translate("Leave it out: not a work")).check()
    member.press("Sign with these details")
    member.press("Change list")
    correct(member, "Mooon", "Moon")

    link = journey.mail.take(with_long_list, SIGN_LINK)[0]
    member = journey.add_user(with_long_list, viewport=PHONE)
    member.open(link)
    approve(journey, member, "\n".join(LONG_LIST))
    member.page.goto("about:blank")
    member.open(link)
    journey.enter_code(member, "Confirm and sign")
    member.see("Your list has 500 works.")
    assert member.page.locator("#signed-titles li").all_inner_texts() == LONG_LIST[:20]

    text = journey.countersign(secretary, subject="ountersign")
    assert all(title in text for title in ("Bluff Oysters", "Night Ferry", "Paper Moon"))
    assert not any(line in text for line in ("Oyters", "See attached"))
