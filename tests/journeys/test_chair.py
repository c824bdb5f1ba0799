"""A secretary asks 14 companies before the chair has an account, and the chair countersigns on a phone."""

import pytest

from tests.support.scenarios.browser_journey import (
    CODE,
    PASSWORD,
    PHONE,
    SIGN_LINK,
    enrol_authenticator,
    start,
)

__all__ = ["start"]  # fixtures

pytestmark = pytest.mark.browser

TREES = "Alder Birch Cedar Damson Elder Fig Ginkgo Hazel Juniper Kauri Larch Maple Nutmeg Olive"
COMPANIES = {f"kim@{tree.lower()}.example": f"{tree} Films" for tree in TREES.split()}
CHAIR, UNNAMED, *OTHERS = COMPANIES
LETTER = """**Re: Harbour fees**

Dear Commissioner,

The fees are too high. We ask you to:

1. Defer the fees.
2. Meet us.

Yours sincerely,
"""
CONTROLS = "main :is(a, button, input, select, textarea, summary):not(.unseen):visible"
NAMES_AND_TITLES = "#letter-text, #letter-entries :is(strong, q)"


def count_words(locator):
    return len(" ".join(locator.all_inner_texts()).split())


def approve(journey, member, naming="public"):
    company = COMPANIES[member.email]
    member.fill("Your job title", "Producer")
    member.page.fill("[name=works_titles]", f"Under the {company.split()[0]} Tree")
    journey.choose_naming(member, company, naming)
    member.press("Approve and sign")


def test_review_and_countersigning_show_little_besides_the_letter(start, record_property):
    journey = start()
    axe, journey.axe = journey.axe, ""
    secretary = journey.set_up(officer=CHAIR)
    journey.start_letter(secretary, works=True, text=LETTER)
    secretary.fill(
        "Signers, one per line", "\n".join(f"{name}, Kim Lee, {email}" for email, name in COMPANIES.items())
    )
    secretary.press("Continue")
    secretary.press("Continue")
    review_controls = secretary.page.locator(CONTROLS).count()
    fields = [
        secretary.page.locator(f"[name={name}]").first
        for name in ("deadline", "threshold", "message", "send")
    ]
    tops = [field.bounding_box()["y"] for field in fields]
    assert tops == sorted(tops)
    secretary.press("Send for signature")
    secretary.see("Makoto Hoshikawa has yet to accept the invitation to countersign.")

    chair = journey.add_user(CHAIR, viewport=PHONE)
    chair.open(journey.mail.take(CHAIR, r"https?://\S+/invitation/\S+", subject="countersign")[0])
    chair.enter_credential("Choose a password", PASSWORD)
    chair.press("Accept invitation")
    enrol_authenticator(chair)
    chair.press("Review and sign")
    approve(journey, chair)
    for email in (UNNAMED, *OTHERS[:11]):
        member = journey.add_user(email)
        member.open(journey.mail.take(email, SIGN_LINK)[0])
        approve(journey, member, "unnamed" if email == UNNAMED else "public")
        member.enter_credential("Six-digit code", journey.mail.take(email, CODE)[0])
        member.press("Confirm and sign")
        member.page.close()
    secretary.page.reload()
    secretary.activate(secretary.page.locator("summary", has_text="Close signing now"))
    secretary.press("Close signing now")

    chair.axe = axe
    chair.open(journey.mail.take(CHAIR, r"https?://\S+/rounds/\w+", subject="Please countersign")[0])
    shown = chair.page.locator("main").inner_text()
    order = ("The fees are too high", "Under the Alder Tree", "Not in the letter", "Your password")
    assert sorted(order, key=shown.index) == list(order)
    assert "Under the Birch Tree" not in shown
    words = len(shown.split()) - count_words(chair.page.locator(NAMES_AND_TITLES))
    controls = chair.page.locator(CONTROLS).count()
    record_property("counts", (words, controls, review_controls))
    assert words <= 150
    assert controls <= 12
    assert review_controls <= 20
    assert "Alder Films" in journey.countersign(chair, by_email=False)
    journey.mail.take(secretary.email, r"/issues/\w+/send", subject="Issued")
