"""Each decision of a company, at a desk and on a phone, with the keyboard alone; and the page on a lawyer's paper."""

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
from tests.application.demo_after_issue import _signatories
from tests.browser import pages
from tests.browser.scenes.votes import correct_typo
from tests.browser.site import Site, site
from tests.journeys.keyboard import KeyboardUser
from tests.lib.pdf.poppler import extract_pdf_text, strip_whitespace
from tests.signoffs.stage import CONSENTS

pytestmark = pytest.mark.browser

WHO = "shota"


@pytest.fixture(scope="module")
def voting(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """One portal for all: a company may answer anew until the deadline."""
    with site("in the vote", tmp_path_factory.mktemp("voting")) as one:
        yield one


def hands(browser: Browser, voting: Site, width: int, language: str, who: str = WHO) -> KeyboardUser:
    page = voting.context(browser, voting.visitors[who], language).new_page()
    page.set_viewport_size({"width": width, "height": 800})
    page.mouse.move(0, 0)
    return KeyboardUser(page, voting.url, said=lambda english: msg(english).render(language))


@pytest.mark.parametrize(
    ("decision", "told", "width", "language"),
    [
        ("Approve", "Approved", pages.NARROW, "en"),
        ("Approve with a reservation", "Approved with a reservation", pages.DESKTOP, "ja"),
        ("Abstain", "Abstained", pages.NARROW, "ja"),
        ("Decline", "Declined", pages.DESKTOP, "en"),
    ],
)
def test_a_company_decides(
    browser: Browser, voting: Site, decision: str, told: str, width: int, language: str
) -> None:
    one = hands(browser, voting, width, language)
    one.opens(voting.path("/rounds/*") + "/sign")
    if decision == "Approve":
        one.ticks("Name us to the recipients only")
    else:
        one.goes_to(one.page.get_by_text(one.said("Other answers")).element_handle(), "the other answers")
        one.page.keyboard.press("Enter")
        one.ticks(decision)
    approves = told.startswith("Approved")
    assert one.page.get_by_label(one.said("Name us publicly"), exact=True).is_visible() == approves
    if "reservation" in told:
        one.types("Your reservation", "「穏やかに」")
    if told == "Declined":
        one.types("Reason for declining", "The second demand goes too far.")
    one.types("Your password", PASSWORD)
    one.presses("Approve and sign" if approves else "Send answer")
    one.sees("Your answer has been recorded. This is your receipt.", told)


@pytest.mark.soak
def test_a_company_lifts_its_reservation_objects_and_withdraws(browser: Browser, voting: Site) -> None:
    """Two companies, one at 320 px and one at 200 %: there is one slip to correct."""
    round_id = voting.path("/rounds/*").rpartition("/")[2]
    both = {
        "shota": hands(browser, voting, pages.NARROW, "en"),
        "naoko": hands(browser, voting, pages.ZOOMED, "ja", "naoko"),
    }
    acts = {
        name: next(act for act in _signatories() if act.person_id == voting.visitors[name].person_id)
        for name in both
    }

    def does(name: str, way: str, button: str):
        both[name].opens(f"/rounds/{round_id}/sign")
        both[name].presses(way)
        if way == "Object to correction":
            both[name].types("Reason (optional)", "The comma changes it.")
        both[name].types("Your password", PASSWORD)
        both[name].presses(button)
        return db.read(signoffs.get_ballot, acts[name], round_id=round_id)

    for name, act in acts.items():
        ballot = db.read(signoffs.get_ballot, act, round_id=round_id)
        db.run(
            signoffs.submit_signoff, act, round_id=round_id, decision="approve_with_reservation", shown=get_displayed_digests(ballot, act),
            key=new_id(), consents=CONSENTS, reservation={"section_id": "demands", "text": "Milder."},
        )  # fmt: skip
        assert does(name, "Lift reservation", "Lift reservation").stands.reservation.state == "lifted"
    correct_typo(round_id)
    for name, act in acts.items():
        does(name, "Object to correction", "Submit objection")
        assert act.member_id not in db.read(
            lambda session, now: tally.get_pending_approvals(session, round_id, now.at), act
        )
        approve_round(replace(act, at=datetime.now(UTC)), round_id)
        assert does(name, "Withdraw answer", "Withdraw").stands is None


@pytest.mark.parametrize("language", ["en", "ja"])
def test_the_paper_copy_has_everything(browser: Browser, voting: Site, language: str) -> None:
    one = hands(browser, voting, pages.DESKTOP, language)
    round_id = voting.path("/rounds/*").rpartition("/")[2]
    one.opens(f"/rounds/{round_id}/sign")
    pdf = one.page.pdf(format="A4")
    read = strip_whitespace(extract_pdf_text(pdf))
    act = next(act for act in _signatories() if act.person_id == voting.visitors[WHO].person_id)
    ballot = db.read(signoffs.get_ballot, act, round_id=round_id)
    view = ballot.round
    wanted = [
        *ballot.line.names.values(),
        *(text for texts in view.consent_texts["texts"].values() for text in texts.values()),
        *(view.revision_digest, view.consent_digest, view.frame_digest),
        *(view.rule_sentence.render(language), view.subject[language], act.person_name),
        *(view.frame["addressee"]["names"].values()),
        *(one.said(label) for label in ("Your reservation", "Reason for declining", "Abstain")),
    ]
    assert [words for words in wanted if strip_whitespace(words) not in read] == []
