"""Companies join an issued letter through the "Add signers" and "Countersign and add" buttons."""

import re
from datetime import UTC, datetime, timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Conflict
from portal.correspondence.escalation.documents import render_document_text
from portal.correspondence.escalation.service import build_escalation_draft
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.bundles.archive import build_readme
from portal.letters.bundles.tasks import collect_bundle_files
from portal.letters.issuance import service as issuance
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from portal.notifications.models import Message
from portal.signoffs import service as signoffs
from portal.signoffs.consents import Naming
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.rounds.closing import cancel_round, close_round_if_due
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.supporters import SignOnAnswer, accept_answers
from tests.support.app import client_of
from tests.support.arguments import countersigning_arguments
from tests.support.client import Page, read_form
from tests.support.letters.issued import SILENT, issue_open_vote, list_recipients, sign_follow_up
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.scenario_snapshots import run_or_restore
from tests.support.sending.sign_on import SignOnVisitor
from tests.support.sessions import client_with
from tests.support.signoffs.requests import start_code_session

NEWCOMER = "lee@quay.example"
PUBLIC = {**CONSENTS, "naming": "public", "listing": "withheld"}


@pytest.fixture
def issued(app, make_scenario):
    """A letter that members 0 and 1 signed, and members 2 and 3 did not answer."""
    return run_or_restore(_issue, app, make_scenario(4, officers=1, now=True))


def _issue(app, scenario):
    scenario.open("2", deadline=scenario.staff.at + timedelta(days=3), requests=False)
    return issue_open_vote(app, scenario)


def open_round(issued):
    scenario = issued.scenario
    round_id = db.run(supplements.get_or_open_round, scenario.staff, letter_id=issued.issue.letter_id)
    scenario.round = db.read(signoffs.get_round, scenario.staff, round_id=round_id)
    return scenario.round


def list_roll(issued):
    round_id = open_round(issued).id
    roll = db.read(lambda session, _actor: get_roll(session, round_id), issued.scenario.staff)
    return [line.names["en"] for line in roll]


def press(client, html, name, **fields):
    """Submit the first form in *html* that has a button called *name*, and follow redirects."""
    return Page(html).find_form(name).send(client, follow_redirects=True, **{name: "1"} | fields)


def submit_answer_form(client, html, **fields):
    form = lxml.html.fromstring(html).get_element_by_id("answer-form")
    return client.post(form.action, data=read_form(form) | fields, follow_redirects=True).text


def add_signers(issued, lines=""):
    """Follow "Add signers" on the status page, paste any *lines* and send. Return the review page."""
    staff = client_of(issued.app, issued.scenario.staff)
    status = lxml.html.fromstring(staff.get(f"/rounds/{issued.issue.round_id}").text)
    (path,) = status.xpath("//a[. = 'Add signers']/@href")
    review = press(staff, staff.get(path).text, "continue", lines=lines).text
    assert "Letter sent for signature." in press(staff, review, "send").text
    open_round(issued)
    return review


def countersign_and_add(issued):
    scenario, installation = issued.scenario, issued.app.extensions["rensho-installation"]
    view, officer = scenario.round, scenario.officers[0]
    digests = {"revision_digest": view.revision_digest, "frame_digest": view.frame_digest}
    issue = db.run(
        issuance.countersign_and_issue,
        officer,
        round_id=view.id,
        installation=installation,
        **digests,
        **countersigning_arguments(accept_empty_annex=True),
    )
    issuance.seal_issue(scenario.staff, issue_id=issue.id, installation=installation)
    return db.read(letters.get_issue, scenario.staff, issue.id)


def accept_supporters(issued, *names, naming=Naming.public):
    view, staff = open_round(issued), issued.scenario.staff
    shown = DisplayedDigests(view.revision_digest, None, view.consent_digest, view.frame_digest)
    answers = [
        SignOnAnswer(
            organisation=name,
            location="Wales",
            name="Ann Roe",
            title="Chair",
            email=f"ann{n}@guild.example",
            language="en",
            naming=naming,
            logo=None,
            displayed_digests=shown,
            confirmed_at=staff.at,
        )
        for n, name in enumerate(names)
    ]
    db.run(accept_answers, staff, round_id=view.id, answers=answers)


def read_token(email):
    query = sa.select(Message.secret).where(
        Message.template == "signoffs/request", Message.recipient == email
    )
    with db.get_database().readers() as session:
        secret = session.scalar(query.order_by(Message.id.desc()))
    return get_mailer().decrypt(secret)["path"].removeprefix("/sign/")


def read_public_page(issued):
    page = issued.app.test_client().get(
        f"/letters/{issued.issue.reference}", headers={"Accept-Language": "en"}
    )
    return lxml.html.fromstring(page.text)


def get_text(element):
    return " ".join(element.text_content().split())


@pytest.mark.both_databases
def test_round_for_late_signatures_is_opened_once_with_an_empty_roll(issued):
    assert open_round(issued).id == open_round(issued).id
    assert list_roll(issued) == []


@pytest.mark.integration
def test_round_without_a_signature_cannot_be_added_and_lapses_without_email(issued):
    add_signers(issued)
    with pytest.raises(Conflict):
        countersign_and_add(issued)
    view = issued.scenario.round
    closed = db.run(close_round_if_due, system_actor(view.deadline + timedelta(minutes=1)), view.id)
    assert closed.state == "lapsed"
    assert list_mail("signoffs/lapsed") == list_mail("signoffs/lapsed_staff") == []
    signer = client_of(issued.app, issued.scenario.signatories[issued.scenario.member_ids[2]])
    page = signer.get(f"/rounds/{view.id}/sign").text
    assert ("late signing has ended" in page, "Not enough signatures" in page) == (True, False)


@pytest.mark.integration
def test_company_that_declined_in_an_earlier_round_is_not_suggested(app, make_scenario):
    scenario = make_scenario(4, officers=1, now=True)
    scenario.open("2", deadline=scenario.staff.at + timedelta(days=3), requests=False)
    scenario.sign(3, "decline", reason="We are in talks.")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="A new text follows.")
    issued = _issue(app, scenario)
    add_signers(issued)
    assert list_roll(issued) == ["Company 2, Inc."]


def test_staff_are_told_of_a_supplement_that_is_held_back_for_a_name_withheld_elsewhere(issued):
    scenario = issued.scenario
    add_signers(issued)
    scenario.sign(2, consents=PUBLIC)
    supplement = countersign_and_add(issued)
    scenario.letter_id = issued.issue.letter_id
    sign_follow_up(issued, "addressee", datetime.now(UTC) + timedelta(minutes=1), member=2)
    issued.run(letters.publish_issue)
    assert db.read(letters.get_issue, scenario.staff, supplement.id).published_at is None
    assert [context["reference"] for _, context in list_mail("letters/name_removed")] == [
        supplement.reference
    ]


@pytest.mark.integration
def test_new_round_cannot_open_while_a_closed_one_awaits_countersignature(issued):
    add_signers(issued)
    issued.scenario.carry(2)
    with pytest.raises(Conflict):
        open_round(issued)


@pytest.mark.integration
def test_late_company_is_added_to_the_roll_and_emailed_that_the_letter_is_issued(issued):
    review = add_signers(issued, lines=f"Quay Books Ltd, Lee Park, {NEWCOMER}")
    assert lxml.html.fromstring(review).xpath("//*[@name='threshold' or @name='abstentions']") == []
    assert sorted(list_roll(issued)) == ["Company 2, Inc.", "Company 3, Inc.", "Quay Books Ltd"]
    context = dict(list_mail("signoffs/request"))[NEWCOMER]
    _, body = render_email("signoffs/request", "en", {**context, "path": "/sign/x"}, get_mailer())
    assert "This letter was issued on" in body
    assert issued.issue.reference in body
    assert (
        "予定" not in render_email("signoffs/request", "ja", {**context, "path": "/sign/x"}, get_mailer())[1]
    )
    original = client_of(issued.app, issued.scenario.staff).get(f"/rounds/{issued.issue.round_id}")
    assert "Not asked yet" not in original.text


@pytest.mark.integration
def test_second_list_joins_the_open_round_without_asking_anyone_twice(issued):
    add_signers(issued)
    first, before = issued.scenario.round.id, list_recipients("signoffs/request")
    add_signers(issued, lines=f"Quay Books Ltd, Lee Park, {NEWCOMER}")
    assert issued.scenario.round.id == first
    assert list_recipients("signoffs/request") == sorted([*before, NEWCOMER])


@pytest.mark.integration
@pytest.mark.both_databases
def test_unanswered_company_keeps_its_link_for_the_next_supplement(issued):
    add_signers(issued)
    token, before = read_token(SILENT), list_recipients("signoffs/request")
    issued.scenario.sign(3, consents=PUBLIC)
    officer = client_of(issued.app, issued.scenario.officers[0])
    page = officer.get(f"/rounds/{issued.scenario.round.id}").text
    assert "Countersign and add</button>" in page
    assert "Companies that have not answered can still sign" in page
    visitor, signer = issued.app.test_client(), client_with(issued.app, start_code_session(token))
    tabs = [issued.open_link(token, client) for client in (visitor, signer)]
    supplement = countersign_and_add(issued)

    assert SILENT in client_of(issued.app, issued.scenario.staff).get(f"/rounds/{supplement.round_id}").text
    assert list_roll(issued) == ["Company 2, Inc."]
    assert list_recipients("signoffs/request") == before
    page = issued.open_link(token, signer)
    assert "This letter was issued on" in page
    assert issued.scenario.round.frame_digest in page
    entered = {"naming": "unnamed", "title": "Chair"}
    for shown in ({}, {"letter": issued.issue.letter_id}):
        page = submit_answer_form(visitor, tabs[0], **entered, **shown)
        assert "Signing has closed" not in page
        fields = read_form(lxml.html.fromstring(page).get_element_by_id("answer-form"))
        assert fields.items() >= {**entered, "letter": issued.scenario.round.letter_id}.items()
    page = submit_answer_form(signer, tabs[1], **entered)
    assert "Your answer was not sent" in page
    assert "Your answer has been recorded." in submit_answer_form(signer, page)
    countersign_and_add(issued)
    assert issued.run(letters.get_addenda, name="addressee").total == 4


@pytest.mark.integration
@pytest.mark.parametrize("is_published_first", [True, False])
def test_addition_is_published_with_the_letter_and_shown_as_part_of_it(issued, is_published_first):
    if is_published_first:
        issued.run(letters.publish_issue)
    add_signers(issued)
    issued.scenario.sign(2, consents=PUBLIC)
    assert (countersign_and_add(issued).published_at is not None) == is_published_first
    context = max((context for _, context in list_mail("letters/issued")), key=lambda c: c["issue_id"])
    _, body = render_email(
        "letters/issued", "en", {**context, "attached": True, "edition": "public"}, get_mailer()
    )
    assert f"adds signatories to letter {issued.issue.reference}" in body
    assert ("Keep it confidential" in body) != is_published_first
    if not is_published_first:
        assert issued.run(letters.preview_publication).addenda.total == 3
        assert issued.run(letters.preview_public_letter).addenda.total == 2
        issued.run(letters.publish_issue)

    page = read_public_page(issued)
    assert "3 companies have signed" in get_text(page)
    assert "Company 2" in get_text(page.get_element_by_id("signatories")).partition("Added on")[2]
    listed = db.read(lambda session, _actor: letters.list_current_letters(session), issued.scenario.staff)
    assert [(letter.reference, letter.total) for letter in listed] == [(issued.issue.reference, 3)]
    draft = issued.run(build_escalation_draft, purpose="regulator", today=issued.scenario.staff.at.date())
    assert f"Supplement {context['reference']} (public edition)" in render_document_text(draft, "en")


@pytest.mark.integration
def test_late_signer_is_told_once_when_the_letter_is_published(issued):
    accept_supporters(issued, "Valley Guild")
    countersign_and_add(issued)
    (supporter,) = {
        to for to, context in list_mail("letters/issued") if "Valley Guild" in str(context["member"])
    }
    issued.run(letters.publish_issue)
    recipients = list_recipients("letters/published")
    assert (recipients.count(supporter), recipients.count(SILENT)) == (1, 1)


@pytest.mark.integration
@pytest.mark.both_databases
def test_supporters_appear_under_their_own_heading_once_added(issued):
    issued.run(letters.publish_issue)
    accept_supporters(issued, "Valley Guild")
    accept_supporters(issued, "Quiet Guild", naming=Naming.unnamed)
    assert "Guild" not in get_text(read_public_page(issued))
    countersign_and_add(issued)

    page = read_public_page(issued)
    assert "4 organisations have signed" in get_text(page)
    assert "Valley Guild" in get_text(page.get_element_by_id("supporters"))
    assert "Quiet Guild" not in get_text(page)
    assert issued.run(letters.get_addenda, name="public").total == 2
    press_page = issued.app.test_client().get(f"/letters/{issued.issue.reference}/press").text
    for text in ("Valley Guild", "added 2 signatories.", "now has 4 signatories.", "not named."):
        assert text in press_page
    assert "Quiet Guild" not in press_page
    (supplement,) = issued.run(letters.get_addenda, name="public").supplements
    for reference, label in (
        (issued.issue.reference, "Signatories when issued"),
        (supplement.reference, "Signatories"),
    ):
        assert re.search(
            rf"<dt>{label}</dt>\s*<dd>2</dd>", issued.app.test_client().get(f"/verify/{reference}").text
        )
    assert "4 signatories" in client_of(issued.app, issued.scenario.staff).get("/").text


@pytest.mark.integration
def test_public_page_query_count_does_not_grow_with_supporters(issued):
    def count_statements(supporters):
        accept_supporters(issued, *(f"Guild {supporters}-{n}" for n in range(supporters)))
        countersign_and_add(issued)
        statements = []

        def record(*arguments):
            statements.append(arguments)

        sa.event.listen(sa.Engine, "before_cursor_execute", record)
        read_public_page(issued)
        sa.event.remove(sa.Engine, "before_cursor_execute", record)
        return len(statements)

    issued.run(letters.publish_issue)
    first, second, third = count_statements(1), count_statements(2), count_statements(40)
    assert third - second == second - first > 0


@pytest.mark.integration
def test_public_page_shows_the_sign_on_link_only_if_public_and_not_withdrawn(issued):
    def find_offers(**options):
        db.run(links.open_link, issued.scenario.staff, letter_id=issued.issue.letter_id, **options)
        return read_public_page(issued).xpath("//a[starts-with(@href, '/sign-on/')]")

    issued.run(letters.publish_issue)
    assert find_offers(is_public=False) == []
    assert len(find_offers(is_public=True)) == 1
    issued.run(letters.withdraw_issue, reason="Settled.")
    assert read_public_page(issued).xpath("//a[starts-with(@href, '/sign-on/')]") == []


@pytest.mark.variation
def test_visitor_is_told_that_letter_is_issued_and_can_still_ask_to_sign(app, issued):
    link = db.run(links.open_link, issued.scenario.staff, letter_id=issued.issue.letter_id)
    visitor = SignOnVisitor(app, link.path)
    assert "has already been issued" in visitor.response.text
    visitor.ask()
    assert "Your request has been sent" in visitor.confirm()


def test_supplement_with_a_removed_name_is_not_published_with_its_letter(issued):
    scenario = issued.scenario
    add_signers(issued)
    scenario.sign(2, consents=PUBLIC)
    supplement = countersign_and_add(issued)
    db.run(supplements.withdraw_name, scenario.signatories[scenario.member_ids[2]], issue_id=supplement.id)
    issued.run(letters.publish_issue)
    assert db.read(letters.get_issue, scenario.staff, supplement.id).published_at is None
    status = client_of(issued.app, scenario.staff).get(f"/rounds/{supplement.round_id}")
    assert "Publish anyway" in status.text


@pytest.mark.integration
def test_issued_page_does_not_invite_a_company_without_works_to_sign(issued):
    add_signers(issued, f"Quay Books, Lee Park, {NEWCOMER}")
    client = client_with(issued.app, start_code_session(read_token(NEWCOMER)))
    path = f"/rounds/{issued.scenario.round.id}/sign"
    assert "Your works, one title per line" in client.get(path).text
    issued.scenario.sign(2, consents=PUBLIC)
    countersign_and_add(issued)
    html = client.get(path).text
    assert "You have not submitted a works list.</p>" in html
    assert "Your works, one title per line" not in html


@pytest.mark.integration
@pytest.mark.parametrize("layout", [8, 9])
def test_only_an_earlier_layout_warns_that_joint_works_are_not_added(issued, monkeypatch, layout):
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", layout)
    for page in (add_signers(issued), issued.open_link(issued.silent_token)):
        assert ("A joint work is not added" in page) is (layout == 8)


def add_late_signer(issued):
    add_signers(issued)
    issued.scenario.sign(2, consents=PUBLIC)
    return countersign_and_add(issued)


@pytest.mark.integration
def test_first_link_leads_to_the_signed_supplement_only_after_a_code(issued):
    supplement, token = add_late_signer(issued), issued.silent_token
    client = client_with(issued.app, start_code_session(token))
    page = issued.open_link(token, client)
    for text in (supplement.reference, "Your company’s answer", "Receipt", "Remove our name"):
        assert text in page
    assert "signed a supplement" not in page
    assert f"/rounds/{supplement.round_id}/sign" in client.get(f"/rounds/{issued.issue.round_id}/sign").text
    assert supplement.round_id not in issued.open_link(token)


@pytest.mark.integration
def test_bundle_includes_the_supplements_that_the_reader_may_see(issued):
    def list_files(actor):
        installation = issued.app.extensions["rensho-installation"]
        *_, paths = db.read(collect_bundle_files, actor, issue_id=issued.issue.id, installation=installation)
        return build_readme("", dict.fromkeys(paths, ""), rehearsal=False).decode()

    issued.run(letters.publish_issue)
    scenario, folder = issued.scenario, f"supplements/{add_late_signer(issued).reference}"
    issued.app.extensions["rensho-worker"]().drain()
    assert f"{folder}/association/receipts/001-Company-2" in list_files(scenario.staff)
    first, _, late, silent = (list_files(scenario.signatories[key]) for key in scenario.member_ids)
    assert f"{folder}/own/receipt" in late
    assert "association/" not in first + late + silent
    assert "addressee/" not in silent


@pytest.mark.integration
def test_supplement_has_the_press_material_of_its_letter(issued):
    issued.run(letters.publish_issue)
    client, path = issued.app.test_client(), f"/letters/{add_late_signer(issued).reference}"
    assert "now has 3 signatories" in client.get(f"{path}/press").text
    kit = client.get(f"/letters/{issued.issue.reference}/press-kit.zip")
    assert client.get(f"{path}/press-kit.zip").data == kit.data


@pytest.mark.integration
def test_supplement_pdf_is_linked_beside_the_download_of_its_letter(issued):
    query = "//*[@id='supplement-downloads']/a/@href"
    supplement, staff = add_late_signer(issued), client_of(issued.app, issued.scenario.staff)
    (staff_path,) = lxml.html.fromstring(staff.get(f"/rounds/{issued.issue.round_id}").text).xpath(query)
    pdf = staff.get(staff_path).data
    assert pdf.startswith(b"%PDF")
    issued.run(letters.publish_issue)
    (public_path,) = read_public_page(issued).xpath(query)
    assert supplement.reference in public_path
    assert issued.app.test_client().get(public_path).data == pdf
