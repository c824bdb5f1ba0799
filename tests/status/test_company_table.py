"""The table of companies on the status page, and the button that sends a company a fresh link."""

from dataclasses import replace
from datetime import timedelta
from urllib.parse import parse_qs, urlsplit

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict
from portal.core.permissions import Role
from portal.members.models import Member
from portal.notifications import delivery
from portal.notifications.models import Message
from portal.sending import drafts
from portal.sending.service import add_signer
from portal.sending.signers import Signer, read_signer_table
from portal.signoffs.requests.codes import MAX_WRONG_CODES
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.reminders import get_reminder_history, send_link
from portal.status import company_table, filters, progress
from portal.web.components.tables import parse_table_query
from tests.bench.query_counter import count_queries
from tests.support.factories import add_staff, configure
from tests.support.queued_mail import read_mail
from tests.support.rows import execute
from tests.support.scenarios.office import ACME, AOZORA, JANE, LINES, YAMADA, Office, circulate
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import Status


def set_email_state(address, state):
    execute(sa.update(Message).where(Message.recipient == address).values(state=state, secret=None))


def lock_link(address):
    execute(
        sa.update(SignatureRequest)
        .where(SignatureRequest.email == address)
        .values(wrong_codes=MAX_WRONG_CODES)
    )


def count_reminders(office, view):
    history = db.read(lambda session, _actor: get_reminder_history(session, view.id), office.staff)
    return sum(map(len, history.values()))


def list_companies(first, last):
    """Return a signer list to paste, with the companies numbered in ``range(first, last)``."""
    return "\n".join(f"Firm {n:03}, Person {n}, p{n}@firm{n}.example" for n in range(first, last))


def test_draft_lists_chosen_signers_as_not_asked_and_exports_them_as_text(app, office):
    signers = read_signer_table(LINES).signers
    signers = [replace(signers[0], name="=Jane"), signers[1]]
    db.run(drafts.save_signers, office.staff, letter_id=office.letter.id, signers=signers)
    status = Status(app, office)
    assert [status.cell(AOZORA, label) for label in ("Signer", "Answer")] == [
        f"山田 太郎 {YAMADA}",
        "Not asked yet",
    ]
    assert not status.rows[AOZORA].xpath(".//button | .//details")
    (row,) = status.open("?q=jane@acme").export()
    assert (row["signer_name"], row["signer_email"], row["answer"]) == ("'=Jane", JANE, "not_asked")


def test_signer_of_two_companies_has_a_row_for_each(app, office):
    circulate(office)
    signers = read_signer_table(LINES).signers
    signers = [*signers, replace(signers[0], company="Quay Books Ltd")]
    db.run(drafts.save_signers, office.staff, letter_id=office.letter.id, signers=signers)
    assert set(Status(app, office).rows) == {ACME, AOZORA, "Quay Books Ltd"}


@pytest.mark.variation
def test_companies_without_comments_come_first_while_the_draft_is_out(app, office):
    circulate(office)
    LinkVisitor(app).press("Add comment", comment="Say which fees.").enter_code("Confirm and send")
    status = Status(app, office)
    assert [status.cell(name, "Answer") for name in status.rows] == ["No comments yet", "Commented 1 comment"]
    assert list(status.open("?vote=missing").rows) == [AOZORA]


@pytest.mark.integration
def test_note_on_bounces_is_shown_only_to_those_who_can_set_up_checking(app, office):
    office.send()
    set_email_state(YAMADA, "sent")
    assert "Bounces are not being checked" in Status(app, office).text
    manager = add_staff("kit@ha.example", Role.case_manager)
    assert "Bounces are not being checked" not in Status(app, replace(office, staff=manager)).text


@pytest.mark.integration
def test_email_state_is_that_of_the_latest_link_and_never_sent_for_the_test_inbox(app, office):
    office.send()
    status = Status(app, office)
    assert status.actions(ACME).endswith("Email: Queued")
    assert "Request email" in status.actions(ACME)
    set_email_state(YAMADA, "sent")
    delivery.deliver_due(office.staff.at + timedelta(minutes=1))
    assert status.open().cell(ACME, "Signer").endswith("In test inbox")
    assert ["Email: Sent" in status.actions(name) for name in (ACME, AOZORA)] == [False, True]
    set_email_state(YAMADA, "bounced")
    assert list(status.open().rows) == [AOZORA, ACME]
    assert status.cell(AOZORA, "Signer").endswith("Bounced")
    assert list(status.open("?vote=lost").rows) == [AOZORA]
    assert [(row["email_state"], row["mail_came_back"]) for row in status.export()] == [("bounced", YAMADA)]
    assert not status.press(AOZORA).rows
    assert status.open().actions(AOZORA).endswith("Email: Queued 1 reminder")


@pytest.mark.integration
def test_reminder_keeps_earlier_link_and_session_and_returns_to_the_filtered_page(app, office):
    view = office.send()
    jane = LinkVisitor(app).start_session()
    page = jane.path
    status = Status(app, office).open("?q=jane&vote=missing").press(ACME).press(ACME)
    assert status.url.endswith("?q=jane&vote=missing")
    assert f"A reminder with a new link is on its way to {JANE}." in status.text
    assert read_mail(JANE)[-1].startswith("Reminder to review and sign")
    assert count_reminders(office, view) == 2
    assert (jane.open(page).status, jane.path, jane.open(jane.link).status) == (200, page, 200)
    assert LinkVisitor(app).link != jane.link


@pytest.mark.variation
def test_company_that_has_answered_gets_its_link_and_no_reminder(app, office):
    view = office.send()
    LinkVisitor(app).sign()
    status = Status(app, office)
    assert list(status.rows) == [AOZORA, ACME]
    assert status.cell(ACME, "Answer") == "Signed"
    assert "Receipt" in status.actions(ACME)
    assert list(status.open("?vote=signed").press(ACME).rows) == [ACME]
    assert read_mail(JANE)[-1].startswith("Your personal link")
    assert count_reminders(office, view) == 0


@pytest.mark.variation
@pytest.mark.parametrize(
    ("naming", "note"), [("addressee", "Named to the recipient only"), ("unnamed", "Counted but not named")]
)
def test_row_says_when_a_company_is_not_named_publicly(app, office, naming, note):
    office.send()
    LinkVisitor(app).press("Approve and sign", title="Counsel", naming=naming).enter_code("Confirm and sign")
    assert Status(app, office).text.count(note) == 1


def test_original_request_is_resent_when_the_reminder_limit_is_reached(app, office):
    configure(vote_reminders_most=0)
    view = office.send()
    assert "The reminder limit has been reached" in Status(app, office).press(ACME).text
    assert [mail.partition(":")[0] for mail in read_mail(JANE)] == ["Please review and sign"] * 2
    assert count_reminders(office, view) == 0


@pytest.mark.variation
@pytest.mark.parametrize(("send", "subject"), [(circulate, "Please comment"), (Office.send, "Reminder")])
def test_button_replaces_a_locked_link_with_one_email(app, office, send, subject):
    zenith, ren = "Zenith Ltd", "ren@zenith.example"
    send(office, f"ACME, Jane Smith, {JANE}\n{zenith}, Ren Ito, {ren}")
    old = LinkVisitor(app, ren)
    lock_link(ren)
    status = Status(app, office)
    assert list(status.rows) == [zenith, ACME]
    assert "Link locked" in status.cell(zenith, "Signer")
    assert "Link locked" not in status.press(zenith).cell(zenith, "Signer")
    assert old.open(old.link).status == 404
    assert len(read_mail(ren)) == 1
    assert LinkVisitor(app, ren).start_session().status == 200
    status.press(ACME)
    assert read_mail(JANE)[-1].startswith(subject)


@pytest.mark.variation
def test_replacing_all_links_revokes_the_old_link_and_sends_a_new_one(app, office):
    circulate(office)
    old, status = LinkVisitor(app), Status(app, office).open("?q=jane")
    (path,) = status.rows[ACME].xpath("td//a[starts-with(., 'Change signer')]/@href")
    page = lxml.html.fromstring(status.client.get(path).text)
    status.submit(*page.xpath("//form[contains(., 'Replace all links')]"))
    assert status.url.endswith("?q=jane")
    assert (old.open(old.link).status, LinkVisitor(app).status) == (404, 200)


@pytest.mark.variation
def test_link_button_reports_a_former_member_and_ignores_an_external_back_url(app, office):
    office.send()
    status = Status(app, office)
    execute(sa.update(Member).where(Member.id == office.members[ACME]).values(left_at=office.staff.at))
    status.html.get_element_by_id("send-link").fields["back"] = "//elsewhere.example"
    assert "Nothing was sent, because this company has left the association." in status.press(ACME).text
    assert len(read_mail(JANE)) == 1


@pytest.mark.variation
@pytest.mark.parametrize(("count", "has_search"), [(25, False), (26, True)])
def test_search_is_shown_above_25_companies_or_when_filtered(app, office, count, has_search):
    signers = read_signer_table(list_companies(0, count)).signers
    db.run(drafts.save_signers, office.staff, letter_id=office.letter.id, signers=signers)
    status = Status(app, office)
    search = "boolean(id('status')//input[@name='q'])"
    assert (len(status.rows), status.html.xpath(search)) == (count, has_search)
    assert status.open("?q=p7").html.xpath(search)


def test_details_are_behind_a_link_that_keeps_the_filter(app, office):
    office.send()
    status = Status(app, office).open("?q=jane")
    assert "Text hash" not in status.text
    assert status.html.xpath("id('round-details')//@href") == [f"{status.path}?q=jane&details=1#more"]
    assert "Text hash" in status.open("?q=jane&details=1").html.xpath("string(//details[@open])")


@pytest.mark.variation
def test_link_is_not_sent_to_a_disabled_account(app, office):
    office.send()
    LinkVisitor(app).start_session()
    execute(sa.text("UPDATE person SET disabled_at = created_at WHERE email = :to").bindparams(to=JANE))
    with pytest.raises(Conflict, match="account is disabled"):
        db.run(send_link, office.staff, letter_id=office.letter.id, member_id=office.members[ACME])


@pytest.mark.variation
def test_export_rejects_a_round_of_another_letter(app, office):
    view, client = office.send(), Status(app, office).client
    other = db.run(
        drafts.copy_letter, office.staff, addressee={"names": {"en": "Port"}}, letter_id=view.letter_id
    )
    export = f"/campaigns/{other.campaign_id}/board.csv"
    assert client.get(f"{export}?letter={view.letter_id}").status_code == 404
    assert client.get(f"{export}?letter={other.id}&round={view.id}").status_code == 404


def test_company_added_after_signing_opened_is_marked(app, office):
    view, client = office.send(), Status(app, office).client
    assert "Added after signing opened" not in client.get(f"/rounds/{view.id}").text
    signer = Signer("Late Ltd", "Lee Park", "lee@late.example")
    db.run(add_signer, office.staff, round_id=view.id, signer=signer)
    assert client.get(f"/rounds/{view.id}").text.count("Added after signing opened") == 1


def test_search_text_that_looks_like_a_placeholder_is_kept_in_links(app, office):
    view = office.send(f"Acme {{member_id}} Ltd, Jane Doe, {JANE}")
    page = Status(app, office).client.get(f"/rounds/{view.id}", query_string={"q": "{member_id}"}).text
    (link,) = lxml.html.fromstring(page).xpath("//a[starts-with(., 'Change signer')]/@href")
    (back,) = parse_qs(urlsplit(link).query)["back"]
    assert parse_qs(urlsplit(back).query)["q"] == ["{member_id}"]


def test_default_pages_equal_the_fully_sorted_table(office_on_each_database):
    office = office_on_each_database
    office.send(list_companies(0, 7))
    set_email_state("p5@firm5.example", "failed")
    set_email_state("p1@firm1.example", "bounced")
    lock_link("p6@firm6.example")

    def list_names(session, actor):
        status = progress.get_campaign_status(session, actor, office.letter.campaign_id)
        spec = filters.build_table_spec(status)
        everything = company_table.load_all_companies(session, actor, status)
        rows = filters.select_board_page(spec, parse_table_query(spec, {}), *everything).rows
        order = company_table.find_default_order(session, actor, status)
        pages = [
            company_table.load_default_slice(session, actor, status, order, offset=n, size=2)
            for n in (0, 2, 4, 6)
        ]
        assert tuple(row for lines, _contacts in pages for row in lines) == rows
        return [row.names["en"][-1] for row in rows], rows

    order, rows = db.read(list_names, office.staff)
    assert order == list("1560234")
    db.run(send_link, office.staff, letter_id=office.letter.id, member_id=rows[0].member_id)
    assert db.read(list_names, office.staff)[0] == list("5601234")


@pytest.mark.integration
def test_statement_count_is_independent_of_the_number_of_companies(app, office):
    counts = []
    for first, last in ((0, 2), (2, 9)):
        office.letter = db.run(
            drafts.copy_letter, office.staff, addressee={"names": {"en": "Port"}}, letter_id=office.letter.id
        )
        office.send(list_companies(first, last))
        for number in range(first, last - 1):
            set_email_state(f"p{number}@firm{number}.example", "bounced")
        status = Status(app, office)
        execute(sa.update(Message).values(attempts=1))  # Any write empties the query cache.
        with count_queries() as queries:
            assert len(status.open().rows) == len(status.open("?q=firm").rows) == last - first
        counts.append(queries.statements)
    assert counts[0] == counts[1]
