"""The works and discussion features, for people who act through a personal link and have no account."""

import io
import re
from urllib.parse import urlsplit

import lxml.html
import pytest

from portal import db
from portal.document.edits import make_rewording
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.discussion import comments, decisions, proposals
from portal.drafting.docx.package import open_docx
from portal.drafting.docx.reader import read_docx_edits
from portal.drafting.docx.writer import DocxMetadata, write_docx
from portal.drafting.imports.reader import import_text
from portal.drafting.service import load_revision
from portal.drafting.visibility import Audience
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.signers import read_signer_table
from portal.signoffs.requests import links, scope
from portal.signoffs.requests import service as requests
from portal.web.access import PUBLIC, get_endpoint_access
from portal.works.claims.emails import ask_claimants, find_askable_claims
from portal.works.submissions.review import return_submission
from tests.support.actors import anonymous_actor
from tests.support.arguments import circulation_arguments
from tests.support.client import read_form, submit
from tests.support.drafting.word_editor import read_part
from tests.support.factories import configure
from tests.support.queued_mail import read_secret
from tests.support.scenarios.office import JANE, LETTER, OMAR
from tests.support.sending.link_holders import LINES, YUI, Holder, read_emails
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.signoffs.requests import latest_token


def open_link(token):
    return db.read(links.open_link, anonymous_actor(), token=token)


@pytest.fixture
def holders(app, office):
    """Send a letter that collects works. Return two signers and the colleague of the first, by address."""
    values = {"addressee": {"names": {"en": "Ministry"}}, "imported": import_text(LETTER, markdown=True)}
    office.letter = db.run(create_letter, office.staff, **values, collects_works=True)
    office.send(LINES)
    people = {to: Holder(app, office, token) for to, (_, token) in read_emails("signoffs/request").items()}
    target = {"round_id": people[JANE].actor.grant.round_id, "member_id": people[JANE].actor.member_id}
    db.run(requests.request_works, people[JANE].actor, **target, name="Omar Diaz", email=OMAR)
    return {**people, OMAR: Holder(app, office, latest_token())}


def add_comment_and_proposal(office, author):
    """Comment on the first paragraph and propose a change to it."""
    revision = db.read(
        lambda session, _actor: drafting.load_latest_revision(session, office.letter.id), author
    )
    section = revision.document.sections["en"][0]
    place, common = (section.id, section.blocks[0].id), {"revision_id": revision.id, "language": "en"}
    common["audience"] = Audience.staff
    comment = db.run(comments.add_comment, author, **common, location=place, quote="", text="Which fees?")
    change = make_rewording(place, section.blocks[0].text, "Dear Madam,")
    return comment, db.run(proposals.create_proposals, author, **common, changes=[change], reason="")[0]


@pytest.mark.variation
def test_comment_reply_and_proposal_decision_are_emailed_only_to_author_with_link(office, holders):
    comment, proposal = add_comment_and_proposal(office, holders[JANE].actor)
    reply = {"text": "Berth fees.", "audience": Audience.participants}
    db.run(comments.reply_to_comment, office.staff, comment_id=comment.id, **reply)
    db.run(decisions.decline_proposal, office.staff, proposal_id=proposal.id, reason="Too formal.")
    for template, expected in (("drafting/answered", "has replied"), ("drafting/decided", "Too formal.")):
        ((to, (text, token)),) = read_emails(template).items()
        assert (to, open_link(token).name) == (JANE, "Jane Smith")
        assert expected in text


@pytest.mark.variation
def test_returned_works_list_is_emailed_to_signer_and_delegate(office, holders):
    submission = holders[OMAR].submit_list("Alpha Voyage")
    db.run(
        return_submission,
        office.staff,
        **holders[OMAR].scope,
        submission_id=submission.id,
        reason="Year?",
    )
    names = {to: open_link(token).name for to, (_, token) in read_emails("works/returned").items()}
    assert names == {JANE: "Jane Smith", OMAR: "Omar Diaz"}


@pytest.mark.variation
def test_ownership_claims_are_emailed_to_signers_of_both_companies(office, holders, monkeypatch):
    monkeypatch.setattr(
        "portal.works.claims.emails.filter_public_members", lambda _session, _campaign, ids: ids
    )
    holders[YUI].submit_list("Alpha Voyage")
    campaign_id = holders[OMAR].submit_list("Alpha Voyage").campaign_id
    keys = db.fetch(find_askable_claims, campaign_id)
    db.run(ask_claimants, office.staff, campaign_id=campaign_id, keys=keys)
    assert read_emails("works/claimed").keys() == {JANE, YUI}


@pytest.mark.parametrize(("assurance", "expected"), [("standard", {JANE, YUI}), ("strict", set())])
def test_new_revision_is_announced_to_link_signers_only_at_standard_assurance(
    office, holders, assurance, expected
):
    configure(assurance=assurance)
    office.edit("keep", "lower")
    copy = db.read(working_copy.get_working_copy, office.staff, letter_id=office.letter.id)
    versions = {"en": copy["en"].version}
    db.run(
        working_copy.publish_revision,
        office.staff,
        letter_id=office.letter.id,
        versions=versions,
        note="Firmer.",
    )
    assert read_emails("drafting/published").keys() == expected


@pytest.mark.variation
def test_circulating_again_sends_no_separate_revision_email(office):
    for word in ("keep", "hold"):
        office.edit(word, "hold" if word == "keep" else "lower")
        signers = read_signer_table(LINES).signers
        db.run(
            sending.circulate_letter,
            office.staff,
            letter_id=office.letter.id,
            signers=signers,
            **circulation_arguments(note="Firmer."),
        )
    assert read_emails("drafting/published") == {}


def list_dead_ends(app, client, start):
    """Follow the links of the works and drafting pages. Return the pages seen and what cannot be used."""
    adapter, pending, seen, dead = app.url_map.bind("localhost"), list(start), set(), set()
    while pending:
        path = pending.pop()
        endpoint = adapter.match(urlsplit(path).path)[0]
        with app.app_context():
            if endpoint in seen or get_endpoint_access(endpoint) == PUBLIC:
                continue
        seen.add(endpoint)
        response = client.get(path, follow_redirects=True)
        if response.status_code != 200 or response.request.path == "/sign-in":
            dead.add(endpoint)
        elif endpoint.startswith(("works.", "drafting.", "evidence.")) and response.mimetype == "text/html":
            page = lxml.html.fromstring(response.text)
            pending += page.xpath("//a[starts-with(@href, '/')]/@href")
            actions = page.xpath("//form[@method='post']/@action | //@formaction")
            dead |= {adapter.match(urlsplit(a).path, "POST")[0] for a in actions} - scope.ALLOWED_ENDPOINTS
    return seen, dead


def ask_about_shared_works(office):
    campaign_id = office.letter.campaign_id
    keys = db.fetch(find_askable_claims, campaign_id)
    db.run(ask_claimants, office.staff, campaign_id=campaign_id, keys=keys)


@pytest.mark.integration
@pytest.mark.usefixtures("all_public")
@pytest.mark.parametrize("reader", [JANE, OMAR])
def test_works_and_discussion_pages_link_only_to_pages_open_to_code_session(app, office, holders, reader):
    add_comment_and_proposal(office, holders[JANE].actor)
    client, home = holders[reader].client, holders[reader].home
    holders[YUI].submit_list("Alpha Voyage")
    submission = holders[OMAR].submit_list("Alpha Voyage")
    ask_about_shared_works(office)
    seen, dead = list_dead_ends(app, client, [home])
    assert dead == set()
    assert {"signoffs.letter", "works.staff", "works.submission_files", "works.claim"} <= seen
    assert ({"drafting.passage", "drafting.word"} <= seen) == (reader == JANE)

    db.run(
        return_submission,
        office.staff,
        **holders[OMAR].scope,
        submission_id=submission.id,
        reason="Year?",
    )
    submit(client, f"{home}/upload", on=home, file=(io.BytesIO(b"Title\nBeta Garden\n"), "works.csv"))
    seen, dead = list_dead_ends(app, client, [home])
    assert dead == set()
    assert {"works.preview", "works.submit", "works.edit_row"} <= seen


@pytest.mark.variation
@pytest.mark.usefixtures("all_public")
def test_signer_answers_own_claim_but_cannot_read_another_companys_list(office, holders):
    jane, yui = holders[JANE], holders[YUI]
    jane.submit_list("Alpha Voyage")
    submission = yui.submit_list("Alpha Voyage", "Secret Garden")
    ask_about_shared_works(office)
    path = f"{jane.home}/members/{submission.member_id}"
    for suffix in ("", f"/submissions/{submission.id}/files", f"/submissions/{submission.id}.csv"):
        assert jane.client.get(path + suffix).status_code == 404
    page = jane.client.get(f"{jane.home}/claims").text
    assert "Aozora" not in page
    (key,) = lxml.html.fromstring(page).xpath("//input[@name='key']/@value")
    submit(jane.client, f"{jane.home}/claims/mark", on=f"{jane.home}/claims", key=key, do="joint")
    page = jane.client.get(f"{jane.home}/claims").text
    assert "Alpha Voyage" in page
    assert key not in lxml.html.fromstring(page).xpath("//input/@value")


def pass_code_step(client, form, **button):
    """Submit a link's form, enter the emailed code, and return the page that follows."""
    html = client.post(form.action, data=read_form(form) | button).text
    form = lxml.html.fromstring(html).get_element_by_id("answer-form")
    values = read_form(form) | {"email_code": read_secret("signoffs/code")["code"]}
    return client.post(form.action, data=values, follow_redirects=True).text


@pytest.mark.integration
def test_reply_email_leads_to_its_thread_through_the_code_in_a_new_browser(app, office, holders):
    comment, _ = add_comment_and_proposal(office, holders[JANE].actor)
    reply = {"text": "Berth fees.", "audience": Audience.participants}
    db.run(comments.reply_to_comment, office.staff, comment_id=comment.id, **reply)
    text, token = read_emails("drafting/answered")[JANE]
    path, client = re.search(r"/sign/\S+", text)[0], app.test_client()
    html = client.get(path).text
    assert "Berth fees." not in html
    (form,) = lxml.html.fromstring(html).xpath("//main//form")
    assert "Berth fees." in pass_code_step(client, form)
    assert client.get(path).location.endswith("#discussion")
    assert "other.example" not in client.get(f"/sign/{token}?passage=//other.example").location


@pytest.mark.integration
def test_propose_a_change_opens_the_paragraph_ready_to_edit(app, office):
    db.run(
        sending.circulate_letter,
        office.staff,
        letter_id=office.letter.id,
        signers=read_signer_table(LINES).signers,
        **circulation_arguments(),
    )
    client, path = app.test_client(), f"/sign/{latest_token()}"
    page = lxml.html.fromstring(client.get(path).text)
    passage = page.xpath("//button[@form='propose']/@value")[-1]
    html = pass_code_step(client, page.get_element_by_id("propose"), passage=passage)
    (action,) = lxml.html.fromstring(html).xpath("//details[@open]/form/@action")
    assert action == passage.replace("?propose=", "/proposals/")
    assert f'href="{passage}"' in client.get(path, follow_redirects=True).text


def test_link_gives_the_word_file_at_once_and_a_named_page_after_the_code(app, office):
    signers = read_signer_table(LINES).signers
    db.run(
        sending.circulate_letter,
        office.staff,
        letter_id=office.letter.id,
        signers=signers,
        **circulation_arguments(),
    )
    client, link = app.test_client(), f"/sign/{latest_token()}"
    assert b"Harbour fees" in read_part(client.get(f"{link}/preview.pdf?as=docx").data, "word/document.xml")
    target = f"/campaigns/{office.letter.campaign_id}/works"
    (form,) = lxml.html.fromstring(client.get(f"{link}?next={target}").text).xpath("//main//form")
    values = read_form(form)
    assert "Confirm your identity" in client.post(form.action, data=values | {"do": "resend"}).text
    values["email_code"] = read_secret("signoffs/code")["code"]
    assert client.post(form.action, data=values).location == target
    assert client.get(f"{link}?next={target}").location == target
    assert "other.example" not in client.get(f"{link}?next=//other.example").location


def test_word_file_for_signing_names_the_sender_and_asks_for_no_edits(app, office):
    view = office.send()
    visitor = LinkVisitor(app)
    data = visitor.client.get(f"{visitor.link}/preview.pdf?as=docx").data
    text = read_part(data, "word/document.xml").decode()
    assert view.frame["association"]["names"]["en"] in text
    assert "Track Changes" not in text
    document = db.fetch(load_revision, view.revision_id).document
    original = write_docx(document, DocxMetadata(1, 1, office.staff.at))
    assert read_docx_edits(open_docx(data), document, 1) == read_docx_edits(open_docx(original), document, 1)
    pdf = visitor.client.get(f"{visitor.link}/preview.pdf")
    assert "Draft Harbour fees (1).pdf" in pdf.headers["Content-Disposition"]
