"""Every voting decision by keyboard, on desktop and phone, and the printed signing page."""

from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime

import pytest
from playwright.sync_api import Browser

from portal import db
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.rehearsal.scenario import PASSWORD, approve_round, get_displayed_digests
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.quorum.page_wording import reword_rule
from tests.application.demo_after_issue import _signatories
from tests.browser import pages
from tests.browser.scenes.votes import correct_typo
from tests.browser.site import Site, site
from tests.journeys.keyboard import KeyboardUser
from tests.support.arguments import make_submitted
from tests.support.audit.wishes import Wishes
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.support.scenario import CONSENTS

pytestmark = pytest.mark.browser

SIGNER = "shota"


@pytest.fixture(scope="module")
def voting(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Yield one portal for all tests, since a company may change its answer until the deadline."""
    with site("in the vote", tmp_path_factory.mktemp("voting")) as portal:
        yield portal


def open_keyboard_user(
    browser: Browser, voting: Site, width: int, language: str, who: str = SIGNER
) -> KeyboardUser:
    page = voting.context(browser, voting.visitors[who], language).new_page()
    page.set_viewport_size({"width": width, "height": 800})
    page.mouse.move(0, 0)
    return KeyboardUser(page, voting.url, translate=lambda english: msg(english).render(language))


@pytest.mark.parametrize(
    ("decision", "receipt", "width", "language"),
    [
        ("Sign", "Signed", pages.NARROW, "en"),
        ("Sign with a reservation", "Signed with a reservation", pages.DESKTOP, "ja"),
        pytest.param("Abstain", "Abstained", pages.NARROW, "ja", marks=pytest.mark.soak),
        ("Decline", "Declined", pages.DESKTOP, "en"),
    ],
)
def test_each_voting_decision_can_be_submitted_by_keyboard(
    browser: Browser, voting: Site, wishes: Wishes, decision: str, receipt: str, width: int, language: str
) -> None:
    user = open_keyboard_user(browser, voting, width, language)
    user.opens(voting.path("/rounds/*") + "/sign")
    approves = receipt.startswith("Signed")
    if approves:
        user.ticks("Name us to the recipients only")
        wishes.choose("銀河ほたる動画株式会社", "addressee")
    if decision == "Decline":
        user.goes_to(user.page.get_by_role("button", name="Decline").element_handle(), "the Decline button")
        user.page.keyboard.press("Enter")
    elif decision != "Sign":
        user.goes_to(
            user.page.get_by_text(user.translate("Other answers")).element_handle(), "the other answers"
        )
        user.page.keyboard.press("Enter")
        user.ticks(decision)
    assert user.page.get_by_label(user.translate("Name us publicly"), exact=True).is_visible() == approves
    if "reservation" in receipt:
        user.types("Your reservation", "「穏やかに」")
    if receipt == "Declined":
        user.types("Reason for declining (optional)", "The second demand goes too far.")
    user.types("Your password", PASSWORD)
    user.presses("Approve and sign" if approves else "Send answer")
    user.sees("Your answer has been recorded.", receipt)


@pytest.mark.soak
def test_member_can_lift_reservation_object_and_withdraw_by_keyboard(browser: Browser, voting: Site) -> None:
    """Two companies (320 px and 200 % zoom) share one test, because there is only one typo to correct."""
    round_id = voting.path("/rounds/*").rpartition("/")[2]
    users = {
        "shota": open_keyboard_user(browser, voting, pages.NARROW, "en"),
        "naoko": open_keyboard_user(browser, voting, pages.ZOOMED, "ja", "naoko"),
    }
    signers = {
        name: next(actor for actor in _signatories() if actor.person_id == voting.visitors[name].person_id)
        for name in users
    }

    def perform(name: str, link: str, button: str):
        users[name].opens(f"/rounds/{round_id}/sign")
        users[name].presses(link)
        if link == "Object to correction":
            users[name].types("Reason (optional)", "The comma changes it.")
        users[name].types("Your password", PASSWORD)
        users[name].presses(button)
        return db.read(signoffs.get_member_round, signers[name], round_id=round_id)

    for name, actor in signers.items():
        member_round = db.read(signoffs.get_member_round, actor, round_id=round_id)
        db.run(
            submit_signoff,
            actor,
            submitted=make_submitted(
                round_id=round_id,
                decision="approve_with_reservation",
                displayed_digests=get_displayed_digests(member_round, actor),
                key=new_id(),
                consents=CONSENTS,
                reservation={"section_id": "demands", "text": "Milder."},
            ),
        )
        assert (
            perform(name, "Lift reservation", "Lift reservation").current_signoff.reservation.state
            == "lifted"
        )
    correct_typo(round_id)
    for name, actor in signers.items():
        perform(name, "Object to correction", "Submit objection")
        assert actor.member_id not in db.read(
            lambda session, now: tally.get_pending_approvals(session, round_id, now.at), actor
        )
        approve_round(replace(actor, at=datetime.now(UTC)), round_id)
        assert perform(name, "Withdraw answer", "Withdraw").current_signoff is None


@pytest.mark.parametrize("language", ["en", "ja"])
def test_printed_signing_page_contains_consents_digests_and_rule(
    browser: Browser, voting: Site, language: str
) -> None:
    user = open_keyboard_user(browser, voting, pages.DESKTOP, language)
    round_id = voting.path("/rounds/*").rpartition("/")[2]
    user.opens(f"/rounds/{round_id}/sign")
    pdf = user.page.pdf(format="A4")
    pdf_text = strip_whitespace(extract_pdf_text(pdf, "-raw"))  # Otherwise columns may be interleaved.
    actor = next(actor for actor in _signatories() if actor.person_id == voting.visitors[SIGNER].person_id)
    member_round = db.read(signoffs.get_member_round, actor, round_id=round_id)
    round_ = member_round.round
    required = [
        *member_round.line.names.values(),
        *(text for texts in round_.consent_texts["texts"].values() for text in texts.values()),
        *(round_.revision_digest, round_.consent_digest, round_.frame_digest),
        *(reword_rule(round_.rule_sentence).render(language), round_.subject[language], actor.person_name),
        *(round_.frame["addressee"]["names"].values()),
        *(
            user.translate(label)
            for label in ("Your reservation", "Reason for declining (optional)", "Abstain")
        ),
    ]
    assert [expected for expected in required if strip_whitespace(expected) not in pdf_text] == []
