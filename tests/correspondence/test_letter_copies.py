"""A letter reaches each address once by SMTP, or through Microsoft Graph, which has no envelope."""

from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from functools import partial
from threading import Event

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import Conflict, ValidationError
from portal.core.ids import new_id
from portal.correspondence import email_draft, email_outcomes, letter_email, service
from portal.correspondence.chronology import get_chronology
from portal.correspondence.models import Delivery
from portal.jobs.registry import JobRegistry, Lane
from portal.notifications.content import composition
from portal.notifications.copies import claim_copies
from portal.notifications.delivery import deliver_due
from portal.notifications.jobs import register_jobs
from portal.notifications.leases import LETTER_LEASE, lease_first_group
from portal.notifications.mailer import (
    MailFailure,
    MailServerError,
    PermanentMailError,
    TemporaryMailError,
    UnknownOutcomeError,
)
from portal.notifications.models import Message
from portal.notifications.outbox import COVER_NOTE, enqueue_message
from portal.notifications.smtp import connection
from portal.notifications.smtp.transport import SmtpMailer
from portal.ops.settings import store
from tests.support.actors import system_now
from tests.support.app import client_of
from tests.support.client import read_form
from tests.support.html_checks import page, text_of
from tests.support.letters.issued import issue_or_restore
from tests.support.microsoft import use_microsoft
from tests.support.notifications.queue import Backend, GraphBackend, enqueue_mail, use_backend
from tests.support.notifications.relay import HANG_UP
from tests.support.races import run_concurrently
from tests.support.tiers import PATIENCE

TO, SECOND, THIRD = "legal@recipient.example", "board@recipient.example", "clerk@recipient.example"
ALL, CC = f"{TO}, {SECOND}, {THIRD}", "counsel@firm.example"
SECRET = "On behalf of Company 1"
"""That company is named only to the recipient."""


def format_form_time():
    """Return the current time as staff in Tokyo enter it."""
    return f"{system_now(hours=9).at:%Y-%m-%dT%H:%M}"


class Desk:
    """An application with an issued letter and an empty outbox."""

    def __init__(self, app, issued):
        self.issued, self.client = issued, client_of(app, issued.scenario.staff)
        self.form, self.status = f"/issues/{issued.letter.id}/send", f"/rounds/{issued.letter.round_id}"
        db.run(lambda session, _actor: session.execute(sa.delete(Message)), system_now())

    def connect(self, microsoft):
        secrets, values = self.issued.installation.settings.secrets, microsoft.connected_settings()
        db.run(
            lambda session, _actor: store.write_section(session, store.Section.mail, values, secrets),
            system_now(),
        )

    def send(self, to=(TO, SECOND, THIRD), cc=(), subject=None):
        actor = replace(self.issued.scenario.staff, at=system_now().at)
        email = letter_email.LetterEmail(to=to, cc=cc, subject=subject)
        self.issued.run(letter_email.send_letter, actor, email=email, installation=self.issued.installation)

    def work(self, **delta):
        while deliver_due(system_now(**delta).at):
            pass
        db.run(email_outcomes.record_outcomes, system_now())

    def deliveries(self):
        return self.issued.run(service.get_issue_correspondence, today=system_now().at.date()).deliveries

    def states(self):
        return [delivery.state for delivery in self.deliveries()]

    def read(self, path):
        return text_of(page(self.client.get(path, follow_redirects=True).text))

    def submit(self, path, action="", **changes):
        forms = lxml.html.fromstring(self.client.get(path).text).xpath("//main//form")
        form = next(form for form in forms if (form.action or "").endswith(action))
        response = self.client.post(form.action or path, data=read_form(form) | changes)
        assert response.status_code in {302, 303}


@pytest.fixture
def desk(app, make_scenario):
    return Desk(app, issue_or_restore(make_scenario, app.extensions["rensho-installation"], 4))


@pytest.fixture
def microsoft(desk, monkeypatch):
    with use_microsoft(monkeypatch) as mock:
        desk.connect(mock)
        yield mock


def list_requests(backend):
    """Return the To and Cc headers of each attempt to send the letter."""
    return [(sent["To"], sent["Cc"]) for _, sent in backend.sent if sent.envelope_recipient]


def test_letter_queued_before_connecting_goes_in_one_request(desk, monkeypatch):
    desk.send()
    with use_microsoft(monkeypatch) as microsoft:
        desk.connect(microsoft)
        desk.work()
    assert [one.recipient for one in microsoft.delivered] == [TO, SECOND, THIRD]
    assert (len(microsoft.send_requests), microsoft.delivered[0].mail.to) == (1, [TO, SECOND, THIRD])
    assert desk.states() == ["dispatched"] * 3
    assert len({delivery.tracking for delivery in desk.deliveries()}) == 1


def test_lost_reply_is_left_to_staff_who_record_that_it_arrived(desk, microsoft):
    desk.send()
    microsoft.lose_next_reply()
    desk.work()
    desk.client.post("/messages/resend-failed")
    desk.work(hours=2)
    assert len(microsoft.mail_to(TO)) == len(microsoft.mail_to(THIRD)) == 1
    (notice,) = {one.mail.subject for one in microsoft.delivered if one.recipient not in {TO, SECOND, THIRD}}
    assert notice.startswith(("Check delivery", "送付状況"))
    correspondence = f"/campaigns/{desk.issued.letter.campaign_id}/correspondence"
    delivery = f"/deliveries/{desk.deliveries()[0].id}"
    for path in (desk.status, correspondence, delivery, desk.form):
        text = desk.read(path)
        assert "may or may not have been sent" in text
        assert not any(claim in text for claim in ("Delivery failed", "Not delivered", "not been sent"))
    assert "May have been sent" in desk.read("/messages")
    assert "reached its recipient" in desk.read("/")

    desk.submit(delivery, "/confirm", at=format_form_time())
    assert desk.states() == ["confirmed", "dispatched", "dispatched"]
    assert "may or may not" not in desk.read(desk.status)


def test_subject_is_checked_for_each_reader_and_never_replaced(desk):
    email = letter_email.LetterEmail(to=[TO], cc=[CC], subject=SECRET)
    with pytest.raises(ValidationError) as error:
        desk.issued.run(letter_email.send_letter, email=email, installation=desk.issued.installation)
    assert [problem.where for problem in error.value.problems] == ["subject"]
    desk.submit(desk.form, to=TO, subject=SECRET, note=SECRET)
    assert [(one.subject, one.cover_note) for one in desk.deliveries()] == [(SECRET, SECRET)]


@pytest.mark.parametrize(
    ("query", "field"),
    [("", "copy_note"), ("?edition=public", "note")],
)
def test_secret_in_a_note_for_the_public_edition_must_be_kept(desk, query, field):
    (form,) = lxml.html.fromstring(desk.client.get(desk.form + query).text).xpath("//main//form")
    data = read_form(form) | {"to": TO, "cc": CC}
    data[field] += f"\r\n{SECRET}"
    response = desk.client.post(desk.form + query, data=data)
    assert (response.status_code, desk.deliveries()) == (422, ())
    (question,) = lxml.html.fromstring(response.text).xpath("//main//form")
    assert question.xpath(".//textarea/@name") == [field]
    keep = {"keep_passages": question.xpath(".//button[@name='keep_passages']/@value")}
    assert desk.client.post(question.action, data=read_form(question) | keep).status_code == 303
    assert [
        (one.is_public_edition, one.is_copy) for one in desk.deliveries() if SECRET in one.cover_note
    ] == [(True, field == "copy_note")]


@pytest.mark.variation
def test_api_client_must_keep_a_secret_in_the_note_for_copies(desk):
    email = letter_email.LetterEmail(to=[TO], cc=[CC], copy_note=SECRET)
    send = partial(
        desk.issued.run, letter_email.send_letter, email=email, installation=desk.issued.installation
    )
    with pytest.raises(ValidationError) as error:
        send()
    (problem,) = error.value.problems
    assert problem.where == "copy_note"
    assert send(replace(desk.issued.scenario.staff, kept_passages={problem.digest}))[1].cover_note == SECRET


@pytest.mark.variation
def test_default_note_does_not_double_a_full_stop(desk, monkeypatch):
    issue = desk.issued.letter
    record = issue.editions[0].projection
    record = record | {
        "addressee": record["addressee"] | {"names": {"en": "Nimbus AI Inc."}},
        "presentation": record.get("presentation", {}) | {"recipient_language": "en"},
    }
    issue = replace(issue, editions=(replace(issue.editions[0], projection=record), *issue.editions[1:]))
    monkeypatch.setattr(email_draft, "get_correspondence_issue", lambda *_args, **_kwargs: issue)
    draft = desk.issued.run(email_draft.build_draft, installation=desk.issued.installation)
    assert "addressed to Nimbus AI Inc.\n" in draft.copy.note.text


def test_chronology_marks_a_copy_and_gives_each_edition(desk):
    use_backend(Backend())
    desk.send([TO], [CC])
    desk.work()
    letter = desk.issued.letter
    case = db.read(get_chronology, desk.issued.scenario.staff, campaign_id=letter.campaign_id, zone="UTC")
    assert {
        event.details[1]: (event.message.render("en"), event.details[2].render("en"))
        for event in case.events
        if event.kind == "sent"
    } == {
        TO: (f"{letter.reference} sent", "Recipient edition"),
        CC: (f"{letter.reference} sent (copy)", "Public edition"),
    }


def test_copy_has_its_own_request_and_outcome(desk):
    backend = use_backend(GraphBackend(*[UnknownOutcomeError("timed out")] * 2))
    desk.submit(desk.form, to=TO, cc=CC, note="Enclosed.", copy_note="Enclosed.")
    for minutes in range(2):
        desk.work(minutes=minutes)
    assert list_requests(backend) == [(TO, None), (CC, None)]
    desk.submit(f"/deliveries/{desk.deliveries()[1].id}", "/confirm", at=format_form_time())
    assert desk.states() == ["prepared", "confirmed"]


@pytest.mark.variation
def test_email_that_release_1_queued_with_a_cc_header_is_sent_as_recorded(desk):
    def queue_as_release_1(session, actor):
        issue_id, note = desk.issued.letter.id, "Please do not publish it."
        context = {"to": [TO], "cc": [CC], "subject": "Fees", "note": note, "is_rehearsal": False}
        for number, address in enumerate((TO, CC)):
            key = f"{COVER_NOTE}:{number}"
            values = {"key": key, "to": address, "context": context | {"issue_ids": [issue_id]}}
            enqueue_message(session, actor, language="en", template=COVER_NOTE, **values)
            row = Delivery(id=new_id(), issue_id=issue_id, channel="email", state="queued", to_text=address)
            row.prepared_at, row.message_key, row.is_copy = actor.at, key, address == CC
            row.subject, row.cover_note = "Fees", note
            session.add(row)

    backend = use_backend(GraphBackend(UnknownOutcomeError("timed out")))
    db.run(queue_as_release_1, system_now())
    desk.work()
    assert list_requests(backend) == [(TO, CC)]
    (form,) = lxml.html.fromstring(desk.client.get(desk.form).text).xpath("//main//form")
    assert (form.fields["cc"], "do not publish" in form.fields["copy_note"]) == (CC, False)
    desk.submit(f"/deliveries/{desk.deliveries()[0].id}", "/confirm", at=format_form_time())
    assert desk.states() == ["confirmed", "dispatched"]


def test_preview_shows_no_sender_name_with_graph(desk, microsoft):
    assert microsoft.address in desk.read(desk.form)
    assert f"<{microsoft.address}>" not in desk.read(desk.form)


def test_email_log_offers_to_resend_another_email_after_two_unknown_outcomes(desk):
    backend = use_backend(GraphBackend(*[UnknownOutcomeError("timed out")] * 2))
    enqueue_mail(template="test", context={}, at=system_now().at)
    for minutes in range(3):
        desk.work(minutes=minutes)
    assert len(backend.sent) == 2
    assert "May have been sent timed out" in desk.read("/messages")
    desk.submit("/messages", f"/{backend.sent[0][0]}/repeat")
    desk.work(minutes=3)
    assert len(backend.sent) == 3


def test_only_a_reviewed_request_repeats_an_unknown_outcome(desk):
    backend = use_backend(GraphBackend(UnknownOutcomeError("timed out")))
    desk.send()
    desk.work()
    with pytest.raises(Conflict):
        desk.send()
    desk.submit(desk.form)
    desk.work()
    assert list_requests(backend) == [(ALL, None)] * 2
    assert desk.states() == ["prepared"] * 3 + ["dispatched"] * 3
    assert "may or may not" not in desk.read(desk.status)


@pytest.mark.variation
def test_unknown_outcome_can_be_recorded_as_failed(desk):
    use_backend(GraphBackend(UnknownOutcomeError("timed out")))
    desk.send([TO], [])
    desk.work()
    desk.submit(
        f"/deliveries/{desk.deliveries()[0].id}", "/fail", at=format_form_time(), note="They have nothing."
    )
    assert desk.states() == ["failed"]


@pytest.mark.parametrize("next_backend", [GraphBackend, Backend])
def test_letter_is_not_repeated_after_the_worker_dies_mid_request(desk, next_backend):
    use_backend(GraphBackend(SystemExit()))
    desk.send()
    with pytest.raises(SystemExit):
        desk.work()
    backend = use_backend(next_backend())
    desk.work()
    assert desk.states() == ["queued"] * 3
    desk.work(seconds=LETTER_LEASE.total_seconds() + 1)
    assert list_requests(backend) == []
    assert [delivery.is_outcome_unknown for delivery in desk.deliveries()] == [True] * 3


@pytest.mark.parametrize(
    "reply", [HANG_UP, *(pytest.param(text, marks=pytest.mark.variation) for text in ("garbled", "250-ok"))]
)
def test_letter_is_not_repeated_if_the_smtp_reply_is_lost(desk, relay, monkeypatch, reply):
    monkeypatch.setattr(connection, "LETTER_REPLY_SECONDS", 0.2)  # The rest of "250-ok" never comes.
    use_backend(SmtpMailer(relay.url))
    relay.replies["."] = reply
    desk.send([TO], [CC])
    for hours in range(3):
        deliver_due(system_now(hours=hours).at, letters=True)
    desk.work()
    assert [relay.commands.count(f"RCPT TO:<{address}>") for address in (TO, CC)] == [1, 1]
    assert [delivery.is_outcome_unknown for delivery in desk.deliveries()] == [True, True]


def test_only_the_copy_in_flight_is_unknown_after_the_worker_dies_on_smtp(desk):
    backend = use_backend(Backend(SystemExit()))
    desk.send()
    with pytest.raises(SystemExit):
        desk.work()
    desk.work(minutes=10)
    assert desk.states() == ["queued", "dispatched", "dispatched"]  # Its worker may still be waiting.
    desk.work(seconds=LETTER_LEASE.total_seconds() + 1)
    assert len(list_requests(backend)) == 3
    assert [delivery.is_outcome_unknown for delivery in desk.deliveries()] == [True, False, False]


@pytest.mark.variation
def test_only_the_letter_waits_for_a_slow_reply(desk, relay):
    use_backend(SmtpMailer(relay.url, timeout=0.5))
    relay.delays["."] = partial(Event().wait, 1)
    desk.send([TO])
    enqueue_mail(template="test", context={}, at=system_now().at)
    desk.work()
    assert desk.states() == ["dispatched"]
    assert "did not confirm the email" in desk.read("/messages")


@pytest.mark.both_databases
@pytest.mark.parametrize("follows_outage", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_other_email_is_sent_while_the_letter_awaits_its_reply(desk, relay, follows_outage):
    def hold_reply():
        relay.delays.clear()
        received.set()
        released.wait(PATIENCE)

    jobs, received, released = JobRegistry(), Event(), Event()
    register_jobs(jobs)
    desk.send([TO])
    if follows_outage:  # The letter is then the one that tries the server.
        use_backend(Backend(OSError("down")))
        desk.work()
    use_backend(SmtpMailer(relay.url))
    relay.delays["."], at = hold_reply, system_now(minutes=1).at
    jobs.create_worker(Lane.mail).run_once(at)
    assert relay.recipients == []
    with ThreadPoolExecutor() as pool:
        letter = pool.submit(jobs.create_worker(Lane.letter_mail).run_once, at)
        assert received.wait(PATIENCE)
        enqueue_mail(to=SECOND, template="test", context={}, at=at)
        jobs.create_worker(Lane.mail).run_once(at + timedelta(seconds=1))
        released.set()
        letter.result()
    desk.work()
    assert (relay.recipients, desk.states()) == ([TO, SECOND], ["dispatched"])


def test_copies_that_went_by_smtp_are_left_out(desk):
    use_backend(Backend(None, TemporaryMailError("450"), TemporaryMailError("450")))
    desk.send()
    desk.work()
    backend = use_backend(GraphBackend())
    desk.work(minutes=1)
    assert list_requests(backend) == [(f"{SECOND}, {THIRD}", None)]
    assert desk.states() == ["dispatched"] * 3


@pytest.mark.variation
def test_copies_that_graph_throttled_go_singly_by_smtp(desk):
    use_backend(GraphBackend(MailServerError("429", MailFailure.throttled, timedelta(seconds=30))))
    desk.send()
    desk.work()
    backend = use_backend(Backend())
    desk.work(minutes=1)
    assert sorted(sent.envelope_recipient for _, sent in backend.sent) == sorted([TO, SECOND, THIRD])
    assert list_requests(backend) == [(ALL, None)] * 3


def test_refusal_fails_every_copy_and_sending_again_reaches_one_address(desk):
    backend = use_backend(GraphBackend(PermanentMailError("400")))
    desk.send()
    desk.work()
    desk.send([SECOND], [])
    desk.work()
    assert list_requests(backend)[1:] == [(SECOND, None)]
    assert desk.states() == ["failed"] * 3 + ["dispatched"]


@pytest.mark.both_databases
def test_two_workers_that_each_lease_a_copy_make_one_request(desk):
    use_backend(GraphBackend())
    desk.send()
    leased = [db.run(lease_first_group, system_now())[0] for _ in range(2)]
    assert db.run(claim_copies, system_now(), due=leased[0]) == []  # The other copy may be going by SMTP.
    assert len(db.run(claim_copies, system_now(), due=leased[1])) == 3
    assert db.run(claim_copies, system_now(), due=leased[0]) == []
    assert not db.run(lease_first_group, system_now(seconds=30))


@pytest.mark.both_databases
def test_concurrent_workers_send_the_letter_once(desk):
    backend = use_backend(GraphBackend())
    desk.send()
    assert sum(run_concurrently(*[partial(deliver_due, system_now().at)] * 3)) <= 1
    desk.work(seconds=30)
    assert list_requests(backend) == [(ALL, None)]
    assert desk.states() == ["dispatched"] * 3


def test_letter_over_the_graph_limit_is_refused_and_fails_if_already_queued(desk, monkeypatch):
    monkeypatch.setattr(composition, "_MAX_GRAPH_ATTACHMENT_BYTES", 2048)
    desk.send()
    with use_microsoft(monkeypatch) as microsoft:
        desk.connect(microsoft)
        desk.work()
        assert "the limit is 2 KB" in desk.read(desk.form)
        assert "too large for the current email service" in desk.read(desk.status)
    assert (desk.states(), microsoft.send_requests) == (["failed"] * 3, [])


@pytest.mark.variation
def test_subject_must_fit_the_limit_of_exchange(desk, microsoft):
    with pytest.raises(ValidationError):
        desk.send(subject="件" * 256)
    desk.send(subject="件" * 255)
    desk.work()
    assert [mail.subject for mail in microsoft.mail_to(TO)] == ["件" * 255]


@pytest.mark.variation
def test_lasting_failure_tells_staff_what_to_do(desk, microsoft):
    microsoft.expire_secret()
    desk.send()
    desk.work()
    assert "The client secret has expired. Create a new one" in desk.read("/messages")
    assert desk.states() == ["queued"] * 3
