"""Scrolling the page is enough to reach each main action. A click would also scroll any box around it."""

import re

import pytest
from playwright.sync_api import expect

from tests.journeys.counting import CountingUser
from tests.journeys.journey import CODE, PASSWORD, SIGN_LINK, SIGNERS, enrol_authenticator
from tests.support.images import make_image

pytestmark = pytest.mark.browser

CHAIR = "makoto@printers.example"
WINDOWS = ((1280, 720), (1366, 650), (390, 660))
SCROLL_UNTIL_SHOWN = """(element) => {
  for (let box = element.parentElement; box; box = box.parentElement) box.scrollTop = 0;
  for (let y = 0; y < document.documentElement.scrollHeight; y += 100) {
    window.scrollTo({top: y, behavior: "instant"});
    const {left, width, top, bottom} = element.getClientRects()[0];
    const isShownAt = (edge) => element.contains(document.elementFromPoint(left + width / 2, edge));
    if (isShownAt(top + 2) && isShownAt(bottom - 2)) return true;
  }
  return false;
}"""


@pytest.fixture(autouse=True)
def check_each_press(monkeypatch):
    activate = CountingUser.activate

    def scroll_and_activate(user, target):
        expect(target).to_be_visible()
        for width, height in WINDOWS:
            user.page.set_viewport_size({"width": width, "height": height})
            assert target.evaluate(SCROLL_UNTIL_SHOWN), f"{target.inner_text()} at {width}×{height}"
        activate(user, target)

    monkeypatch.setattr(CountingUser, "activate", scroll_and_activate)


def send_letter(journey, secretary):
    journey.start_letter(secretary, works=True)
    secretary.fill("Signers, one per line", "\n".join(f"{name}, {email}" for email, name in SIGNERS.items()))
    secretary.press("Continue")
    page, review = secretary.page, secretary.page.url
    campaign = re.search(r"/campaigns/\w{20,}", page.content())[0]
    secretary.open(f"{journey.portal.url}{campaign}/exhibits/new")
    page.set_input_files("[name=file]", {"name": "a.png", "mimeType": "image/png", "buffer": make_image()})
    for title in page.locator("[name^=title_]:visible").all():
        title.fill("Generated image")
    page.locator("details:has([name=captured_at]) > summary").click()
    assert page.locator("[name=pictured]").is_visible()
    page.fill("[name=captured_at]", "2025-11-05T07:30")
    secretary.press("Add")
    secretary.open(review)
    secretary.press("Send for signature")


def approve(journey, member, naming):
    member.page.set_viewport_size({"width": 390, "height": 660})
    member.fill("Your job title", "Producer")
    member.fill("Your works, one title per line", f"Night Ferry to {member.email.partition('@')[0]}")
    journey.choose_naming(member, SIGNERS[member.email].rpartition(", ")[0], naming)
    member.page.evaluate("window.scrollTo(0, 0)")
    box, button = (member.page.locator(part).bounding_box() for part in ("#works_titles", ".signing-action"))
    assert box["y"] < button["y"], "the button must not look like the end of the form above the works"
    if naming != "public":
        parts = ("#naming", "details:has(#listing)", ".only-unlisted .note", ".signing-action")
        tops = [member.page.locator(part).bounding_box()["y"] for part in parts]
        assert tops == sorted(tops), "the notice about exhibits belongs between the choices and the button"
    member.press("Approve and sign")


@pytest.mark.parametrize("language", ["en", "ja"])
def test_main_actions_are_reached_by_scrolling_the_page(start_journey, language):
    journey = start_journey(language)
    journey.axe = False  # Other journeys check these pages.
    secretary = journey.set_up(officer=CHAIR)
    send_letter(journey, secretary)
    chair = journey.add_user(CHAIR)
    chair.open(journey.mail.take(CHAIR, r"https?://\S+/invitation/\S+")[0])
    chair.enter_credential("Choose a password", PASSWORD)
    chair.press("Accept invitation")
    enrol_authenticator(chair)

    by_link, signed_in, _silent = SIGNERS
    member = journey.add_user(by_link)
    member.open(journey.mail.take(by_link, SIGN_LINK)[0])
    approve(journey, member, "public")
    member.enter_credential("Six-digit code", "wrong")
    member.press("Confirm and sign")
    assert member.problems.pop().startswith("422 ")
    expect(member.page.locator("main [role=alert]")).to_be_focused()
    member.enter_credential("Six-digit code", journey.mail.take(by_link, CODE)[0])
    member.press("Confirm and sign")

    member = journey.sign_in_with_code(signed_in)
    member.press("Review and sign")
    approve(journey, member, "unnamed")

    secretary.page.reload()
    secretary.activate(secretary.page.locator("summary", has_text=secretary.translate("Close signing now")))
    secretary.press("Close signing now")
    assert "Generated image" in journey.countersign(chair)
