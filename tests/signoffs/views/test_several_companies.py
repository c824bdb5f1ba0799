"""One person who acts for several companies: one code for all links, and tabs that keep their company."""

from datetime import UTC, datetime, timedelta
from urllib.parse import parse_qs, urlsplit

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.identity.models import SignInSession
from portal.identity.people.service import find_person
from portal.members.invitations.signers import Invitee
from portal.members.registry.membership import set_has_left
from portal.members.registry.service import load_member
from portal.members.seats.service import add_seat, list_person_seats
from portal.notifications import mailer
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message
from portal.signoffs.requests import codes
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.tally import list_signoff_history
from portal.web import code_sessions
from tests.signoffs.views.browsing import Tab, sign
from tests.support.factories import configure
from tests.support.letters.issued import issue_open_vote
from tests.support.queued_mail import read_secret
from tests.support.scenario import create_test_campaign
from tests.support.scenarios.link_signer import get_answer, read_secrets
from tests.support.sessions import client_for, ensure_authenticator, restore_step_up
from tests.support.signoffs.requests import EMAIL, open_vote

RECEIPT, ASKS_CODE, WHICH = "Your answer has been recorded.", "Check your email", "Which company"
OTHER_REQUEST = "also asked to sign this letter for another company"
CASE_PATHS = ("/rounds/", "/campaigns/", "/drafts/", "/revisions/")


class Group:
    """A browser, and a request to the same address for each of the scenario's three companies."""

    def __init__(self, site, round_id):
        restore_step_up(site.app)
        self.site, self.round_id, self.client = site, round_id, site.app.test_client()
        self.member_ids, self.links, self.request_ids = site.scenario.member_ids, {}, {}
        self.names = [db.fetch(load_member, key).names["en"] for key in self.member_ids]
        for n in range(3):
            self.ask(n)

    def ask(self, n, email=EMAIL):
        self.run(requests.request_signature, n, name="Aoki Ren", email=email, language="en")

    def run(self, use_case, n, **values):
        target = {"round_id": self.round_id, "member_id": self.member_ids[n]}
        sent = db.run(use_case, self.site.scenario.staff, **target, **values)
        self.links[n], self.request_ids[n] = read_secret("signoffs/request")["path"], sent.id

    def get(self, path, **options):
        return Tab(self.client, self.client.get(path, follow_redirects=True, **options))

    def open(self, n):
        return self.get(self.links[n])

    def approve(self, n):
        return self.open(n).press("Approve and sign", title="Director")

    def sign_in(self):
        return self.get("/sign-in").press("Email me a code", email=EMAIL).enter_code("Sign in")

    def update(self, model, **values):
        db.run(
            lambda s, _actor: s.execute(sa.update(model).values(**values)).close(), self.site.scenario.staff
        )

    def pass_minutes(self, minutes):
        """Make every code that was entered that much older."""

        def backdate(session, _actor):
            for row in session.scalars(sa.select(SignInSession)):
                row.factors = [
                    f | {"at": (datetime.fromisoformat(f["at"]) - timedelta(minutes=minutes)).isoformat()}
                    for f in row.factors
                ]

        db.run(backdate, self.site.scenario.staff)

    def answer(self, n):
        return get_answer(self.site, self.round_id, n)


@pytest.fixture
def group(site, round_id):
    return Group(site, round_id)


def find_href(page, label):
    return page.html.xpath("//main//a[starts-with(normalize-space(.), $label)]/@href", label=label)[0]


def follow(page, label):
    return page.open(find_href(page, label))


def count_sessions():
    return db.fetch(lambda session: session.scalar(sa.select(sa.func.count()).select_from(SignInSession)))


@pytest.mark.integration
def test_three_companies_take_seven_pages_four_submissions_and_one_code(group):
    pages = [group.open(0)]
    pages.append(pages[-1].press("Approve and sign", title="Counsel", naming="unnamed"))
    pages.append(pages[-1].enter_code())
    for n in (1, 2):
        sessions = count_sessions()
        pages.append(group.open(n))
        assert count_sessions() == sessions
        assert "you do not need another" in pages[-1].text
        assert pages[-1].value("naming") != "unnamed"
        pages.append(pages[-1].press("Approve and sign", title="Director", naming="public"))
    assert [RECEIPT in page.text for page in pages] == [False, False, True, False, True, False, True]
    assert len(read_secrets("signoffs/code")) == 1
    assert [group.answer(n).consents.naming for n in range(3)] == ["unnamed", "public", "public"]
    assert "has not answered yet" not in pages[2].text

    (entered,), _, (reused,) = (group.answer(n).act["evidence"]["signed_in_with"] for n in range(3))
    assert entered["request"] == group.request_ids[0]
    assert reused == entered | {"request": group.request_ids[2], "entered_for": group.request_ids[0]}


@pytest.mark.integration
def test_code_opens_no_company_without_its_link(group):
    receipt = sign(group.open(0))
    page = receipt.open(f"/rounds/{group.round_id}/sign?signer={group.request_ids[1]}")
    assert (page.status, group.names[1] in page.text) == (409, False)
    group.client = group.site.app.test_client()
    assert ASKS_CODE in group.approve(1).text


@pytest.mark.integration
def test_fifteen_minutes_run_from_the_code_that_was_entered(group, monkeypatch):
    monkeypatch.setattr(code_sessions, "MAX_CODE_SESSIONS", 1)  # Only the second link's session remains.
    sign(group.open(0))
    group.pass_minutes(14)
    assert RECEIPT in group.approve(1).text
    group.pass_minutes(2)
    assert ASKS_CODE in group.approve(2).text


@pytest.mark.variation
def test_thank_you_page_offers_the_link_of_another_request_without_naming_its_company(group):
    group.ask(2, "other@company.example")
    thanks = sign(group.open(0))
    assert OTHER_REQUEST in thanks.text
    assert group.names[1] not in thanks.text
    thanks = thanks.open(thanks.path)
    assert OTHER_REQUEST in thanks.text, "after a reload"
    sent = len(read_secrets("signoffs/request"))
    assert group.names[1] not in thanks.press("Email me that link").text
    (email,) = read_secrets("signoffs/request")[sent:]
    second = group.get(email["path"])
    assert group.names[1] in second.text
    last = second.press("Approve and sign", title="Director")
    assert (RECEIPT in last.text, OTHER_REQUEST in last.text) == (True, False)
    assert thanks.press("Email me that link").status == 409


def test_signer_whose_code_has_lapsed_gets_the_code_page_and_loses_nothing(group):
    use_link_code(group)
    group.pass_minutes(16)
    letter = group.open(0)
    assert "Six-digit code" not in letter.text
    asked = letter.press("Approve and sign", title="Counsel", naming="unnamed", works_titles="Paper Moon")
    assert (asked.status, asked.html.findtext(".//h1")) == (200, ASKS_CODE)
    wrong = asked.press("Confirm and sign", email_code="wrong")
    assert (wrong.status, wrong.html.findtext(".//h1"), group.answer(0)) == (422, ASKS_CODE, None)
    assert RECEIPT in wrong.press("Send a new code").enter_code().text
    answer = group.answer(0)
    assert (answer.consents.naming, answer.works) == ("unnamed", 1)
    assert answer.act["evidence"]["proof"]["factors"], "the evidence has the new code"
    assert len(read_secrets("signoffs/code")) == 3


@pytest.mark.variation
def test_decline_survives_a_lapsed_code_and_asking_for_another_sends_no_answer(group):
    use_link_code(group)
    group.pass_minutes(16)
    asked = group.open(0).press("Decline", reason="Not now.")
    group.pass_minutes(-16)  # As if another tab had entered the code.
    asked.press("Send a new code")
    assert group.answer(0) is None
    asked.enter_code("Confirm and send")
    assert (group.answer(0).decision, group.answer(0).act["reason"]) == ("decline", "Not now.")


def test_withdrawal_after_a_lapsed_code_gets_the_code_page_and_keeps_its_reason(group):
    letter = follow(sign(group.open(0)), "Back to letter")
    group.pass_minutes(16)
    page = follow(letter, "Withdraw answer")
    assert "Six-digit code" not in page.text
    subject = page.html.findtext(".//*[@class='eyebrow']").split(" · ")[-1]
    assert page.html.find("body").text_content().count(subject) == 1
    asked = page.press("Withdraw", reason="The board objects.")
    assert (asked.status, asked.html.findtext(".//h1")) == (200, ASKS_CODE)
    wrong = asked.press("Confirm and send", email_code="wrong")
    assert (wrong.status, wrong.html.findtext(".//h1")) == (422, ASKS_CODE)
    group.pass_minutes(-16)  # As if another tab had entered the code.
    resent = wrong.press("Send a new code")
    assert group.answer(0).approves
    group.pass_minutes(16)
    receipt = resent.enter_code("Confirm and send")
    assert ("The board objects." in receipt.text, group.answer(0)) == (True, None)
    withdrawal = db.fetch(list_signoff_history, group.round_id, group.member_ids[0])[-1]
    (factor,) = withdrawal.act["evidence"]["proof"]["factors"]
    assert (factor["kind"], factor["request"]) == ("email_code", group.request_ids[0])
    assert len(read_secrets("signoffs/code")) == 3


@pytest.mark.variation
def test_link_explains_its_button_and_shows_no_deadline_after_an_early_close(group):
    deadline = "//dt[.='Deadline']"
    assert group.open(0).html.xpath(deadline)
    sign(group.open(1))
    group.approve(2)
    staff = group.site.scenario.at(group.site.scenario.staff, datetime.now(UTC))
    db.run(close_round, staff, round_id=group.round_id)
    group.client = group.site.app.test_client()
    for n in (0, 1):  # One has answered, and one has not.
        page = group.open(n)
        assert "If your company answered" in page.text
        assert not page.html.xpath(deadline)
        assert not page.html.xpath("//form//form")
    assert "Check your email" in page.press("View exhibits").text


def sign_out(group):
    cookie = group.client.get_cookie("rensho").value
    group.open(0).press("Sign out")
    group.client.set_cookie("rensho", cookie)


@pytest.mark.integration
@pytest.mark.parametrize(
    "change",
    [
        sign_out,
        lambda group: group.update(SignInSession, last_seen_at=datetime.now(UTC) - timedelta(hours=1)),
        lambda group: group.run(requests.resend_request, 0),
        lambda group: group.ask(1, "other@company.example"),
    ],
    ids=["signed out", "idle", "first links replaced", "another address"],
)
def test_second_link_needs_its_own_code(group, change):
    sign(group.open(0))
    change(group)
    assert ASKS_CODE in group.approve(1).text
    assert group.answer(1) is None


def test_code_does_not_serve_a_link_that_staff_replaced_since(group):
    sign(group.open(0))
    old_page = group.open(1)
    group.site.scenario.staff = group.site.scenario.at(group.site.scenario.staff, datetime.now(UTC))
    group.run(requests.resend_request, 1)
    assert old_page.press("Approve and sign", title="Director").status == 404
    assert ASKS_CODE in group.approve(1).text


@pytest.mark.integration
def test_reused_code_serves_no_more_links_once_its_own_request_has_ended(group):
    sign(group.open(0))
    group.approve(1)
    group.run(requests.resend_request, 0)
    assert ASKS_CODE in group.approve(2).text


def test_code_does_not_serve_an_address_that_only_compares_equal(group):
    group.ask(0, "ren@strasse.example")
    group.ask(1, "ren@straße.example")
    sign(group.open(0), "ren@strasse.example")
    assert ASKS_CODE in group.approve(1).text


@pytest.mark.integration
def test_code_does_not_open_a_locked_link(group):
    sign(group.open(0))
    group.update(SignatureRequest, wrong_codes=codes.MAX_WRONG_CODES)
    assert "Too many incorrect codes" in group.approve(1).text
    assert group.answer(1) is None


@pytest.mark.integration
@pytest.mark.parametrize(
    "strengthen",
    [
        lambda: ensure_authenticator(db.fetch(find_person, EMAIL).id),
        lambda: configure(second_factor_for_all=True),
    ],
    ids=["own second factor", "second factor for all"],
)
def test_code_does_not_bypass_a_stronger_sign_in(group, strengthen):
    sign(group.open(0))
    page = group.open(1)
    strengthen()
    sessions = count_sessions()
    assert RECEIPT not in page.press("Approve and sign", title="Director").text
    data = {"csrf_token": page.value("csrf_token"), "do": "resend"}
    assert group.client.post(f"{group.links[1]}/resume", data=data).status_code == 422
    assert (group.answer(1), count_sessions()) == (None, sessions)


@pytest.mark.integration
def test_tab_opened_before_the_code_is_confirmed_without_another(group):
    second = group.open(1)
    sign(group.open(0))
    page = second.press("Approve and sign", title="Director", naming="unnamed")
    assert (group.names[1] in page.text, group.answer(1)) == (True, None)
    assert RECEIPT in page.press("Confirm and sign").text
    assert (group.answer(1).consents.naming, len(read_secrets("signoffs/code"))) == ("unnamed", 1)


@pytest.mark.integration
def test_emailed_link_to_a_page_leads_there_for_its_company(group):
    sign(group.open(0))
    page = group.get(f"{group.links[1]}?next=/rounds/{group.round_id}/sign").press("Continue")
    assert f"Sign for {group.names[1]}" in page.text


@pytest.mark.integration
def test_thank_you_leads_to_each_waiting_company_after_a_sign_in_code(group):
    page = follow(group.sign_in(), "Review and sign")
    for remaining in (2, 1, 0):
        receipt = page.press("Approve and sign", title="Director")
        for shown in (receipt, receipt.open(receipt.path)):
            assert ("has not answered yet" in shown.text) == bool(remaining)
        page = remaining and follow(receipt, "Continue with")
    assert all(group.answer(n) for n in range(3))


def give_second_seat(site):
    """Make the first company's signatory a signatory of the second, and return a client in the first seat."""
    first, staff = site.member(0), site.scenario.staff
    (seat,) = db.fetch(list_person_seats, first.person_id)
    second = {"person_id": first.person_id, "member_id": site.scenario.member_ids[1]}
    db.run(add_seat, system_actor(staff.at), **second, roles=seat.granted, authority="Director")
    return client_for(site.app, first.person_id, seat.id)


@pytest.mark.integration
def test_account_continues_in_its_next_seat_and_the_first_tab_does_not_follow(site, round_id):
    client = give_second_seat(site)
    names = [db.fetch(load_member, key).names["en"] for key in site.scenario.member_ids]
    receipt = Tab(client, client.get(f"/rounds/{round_id}/sign")).press("Approve and sign", title="Counsel")
    first_tab = follow(receipt, "Back to letter")
    last = receipt.press(f"Continue with {names[1]}").press("Approve and sign", title="Director")
    assert get_answer(site, round_id, 1) is not None
    assert "has not answered yet" not in last.text
    refused = follow(first_tab, "Withdraw answer")
    assert (refused.status, "different company" in refused.text) == (409, True)
    assert names[0] in follow(refused, "Switch company").press(f"Switch to {names[0]}").text


def open_tabs(group):
    """Sign for the first two companies, each in a tab that then shows its letter."""
    return [follow(group.approve(n), "Back to letter") for n in (0, 1)]


def use_link_code(group):
    group.open(0).press("View your company’s answer").enter_code("Continue")


def use_account(group):
    use_link_code(group)
    group.client = client_for(group.site.app, db.fetch(find_person, EMAIL).id)


@pytest.mark.integration
@pytest.mark.parametrize("sign_in", [use_link_code, Group.sign_in, use_account])
def test_each_tab_withdraws_only_its_own_answer(group, sign_in):
    sign_in(group)
    first, _second = open_tabs(group)
    page = follow(first, "Withdraw answer")
    assert (group.names[0] in page.text, group.names[1] in page.text) == (True, False)
    group.open(1)
    page.press("Withdraw")
    assert (group.answer(0), group.answer(1).approves) == (None, True)


@pytest.mark.integration
@pytest.mark.parametrize("sign_in", [use_link_code, Group.sign_in])
def test_url_that_names_no_company_asks_unless_the_referring_page_does(group, sign_in):
    sign_in(group)
    first, _second = open_tabs(group)
    path = f"/rounds/{group.round_id}/withdraw"
    asked = group.get(path)
    assert WHICH in asked.text
    page = follow(asked, group.names[0])
    referrer = {"Referer": f"http://localhost{find_href(first, 'Withdraw answer')}"}
    group.open(1)
    assert group.get(path, headers=referrer).value("acting_seat") == group.request_ids[0]
    unnamed = page.page.read_button("Withdraw").fill(acting_seat=None)
    assert page.client.post(path, data=unnamed).status_code == 409
    assert all(group.answer(n) for n in (0, 1))


@pytest.mark.integration
@pytest.mark.parametrize("sign_in", [use_link_code, Group.sign_in, use_account])
def test_tab_whose_access_has_ended_does_not_become_the_other_company(group, sign_in):
    sign_in(group)
    first, _second = open_tabs(group)
    form = follow(first, "Withdraw answer")
    group.ask(0, "successor@company.example")
    group.open(1)
    assert not follow(first, "Withdraw answer").html.xpath("//button[normalize-space(.)='Withdraw']")
    form.press("Withdraw")
    assert all(group.answer(n) for n in (0, 1))


def test_form_of_a_dropped_session_is_not_sent_through_another_link(group, monkeypatch):
    monkeypatch.setattr(code_sessions, "MAX_CODE_SESSIONS", 1)
    use_link_code(group)
    form = group.open(0)
    group.open(1).press("View your company’s answer")
    assert "different company" in follow(form, "Download for internal").text
    group.update(SignInSession, last_seen_at=datetime.now(UTC) - timedelta(hours=1))
    (answer_form,) = form.html.xpath("//form[@id='answer-form']")
    answer_form.set("action", form.path)
    assert form.press("Approve and sign", title="Counsel").status == 401


@pytest.mark.integration
def test_remove_our_name_acts_for_the_company_of_its_tab(site):
    group = Group(site, open_vote(site.scenario).round.id)
    issued = issue_open_vote(site.app, site.scenario)
    group.links[0] = f"/sign/{issued.token}"
    issued.open_link(issued.token, group.client)  # This chooses English.
    first = group.open(0).press("Email me a code").enter_code("Continue")
    group.open(1).press("Continue")
    page = follow(first, "Remove our name")
    assert (group.names[0] in page.text, group.names[1] in page.text) == (True, False)
    page.press("Remove name")
    assert ["Remove our name" in group.open(n).text for n in (0, 1)] == [False, True]


@pytest.mark.integration
def test_signer_of_a_former_member_downloads_the_letter_and_removes_its_name(site):
    group = Group(site, open_vote(site.scenario).round.id)
    issued = issue_open_vote(site.app, site.scenario)
    db.run(set_has_left, site.scenario.staff, member_ids=site.scenario.member_ids[:1], has_left=True)
    group.links[0] = f"/sign/{issued.token}"
    issued.open_link(issued.token, group.client)
    page = group.open(0).press("Email me a code").enter_code("Continue")
    assert "View responses" not in page.text
    assert group.client.get(f"/issues/{issued.issue.id}/public/letter.pdf").data.startswith(b"%PDF")
    assert follow(page, "All files").status == 200
    follow(group.open(0), "Remove our name").press("Remove name")
    assert "Remove our name" not in group.open(0).text


@pytest.mark.integration
def test_each_company_gets_its_own_email_with_its_name_in_the_subject(group):
    query = sa.select(Message.context).where(Message.template == "signoffs/request").order_by(Message.id)
    contexts = db.fetch(lambda session: session.scalars(query).all())
    for name, context in zip(group.names, contexts, strict=True):
        subject, _body = render_email("signoffs/request", "en", context | {"path": "/"}, mailer.get_mailer())
        assert subject.endswith(f" – {name}")


@pytest.mark.integration
def test_every_link_in_a_case_stays_with_its_company(group):
    group.sign_in()
    waiting, seen = [group.open(0).press("Comment on the letter"), group.open(0)], set()
    while waiting:
        for href in waiting.pop().html.xpath("//main//a/@href | //nav//a/@href"):
            target = urlsplit(href)
            if not target.path.startswith(CASE_PATHS) or "preview" in href or target.path in seen:
                continue
            seen.add(target.path)
            assert parse_qs(target.query)["acting_for"] == [group.member_ids[0]], href
            response = group.client.get(href, follow_redirects=True)
            if response.mimetype == "text/html":
                waiting.append(page := Tab(group.client, response))
                assert group.names[0] in page.text, href
    assert len(seen) > 5


@pytest.mark.integration
def test_comment_on_a_draft_needs_no_second_code_and_names_its_company(group):
    scenario = group.site.scenario
    sign(group.open(0))
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    scenario.publish()
    invitees = [Invitee(group.member_ids[1], "Aoki Ren", EMAIL, "en", "")]
    db.run(requests.request_comments, scenario.staff, letter_id=scenario.letter_id, invitees=invitees)
    page = group.get(read_secret("signoffs/request")["path"])
    assert (group.names[1] in page.text, "We will email a code" in page.text) == (True, False)
    passage = page.press("Add comment", comment="Please add a date.")
    assert (group.names[1] in passage.text, "Please add a date." in passage.text) == (True, True)
