"""A visitor's path through a sign-on link, and the rules against its abuse."""

import io
import re
from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa
from PIL import Image

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.actor import system_actor
from portal.core.errors import NotFound, StaleDataError
from portal.identity import rate_limits
from portal.people.signers import list_signers
from portal.privacy import erasure
from portal.privacy.purge import has_expired_data, purge_expired_data
from portal.sending.sign_on import requests, review
from portal.sending.sign_on.review import accept_requests
from portal.signoffs.answers.earlier_choices import find_earlier_choices
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.rounds import closing
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.lifecycle import expects_supporters
from portal.signoffs.sign_on.models import SignOnRequest
from portal.signoffs.sign_on.supporters import list_supporters
from tests.signoffs.views.browsing import Tab
from tests.support.actors import anonymous_actor
from tests.support.queued_mail import read_emails
from tests.support.sending.sign_on import DETAILS, SignOnVisitor, open_link


def list_states(office):
    return sorted(office.column("SELECT state FROM sign_on_request"))


@pytest.fixture
def path(app, office):
    return open_link(office)


@pytest.fixture
def visitor(app, path):
    return SignOnVisitor(app, path)


@pytest.mark.variation
def test_visitor_asks_to_sign_with_three_pages_two_submissions_and_one_code(visitor, office):
    page = visitor.response.text
    assert all(text in page for text in ("keep the fees", "Open to ports.", "you have authority to act"))
    assert not any(text in page for text in ("Acme", "青空", "Jane Smith"))
    assert "Check your email" in visitor.ask()
    assert list_states(office) == ["unconfirmed"]
    page = visitor.confirm()
    assert "Your request has been sent" in page
    assert "joint issuer" not in page
    assert "Tide &amp; &lt;Quay&gt; Trust" in page
    assert (list_states(office), len(read_emails("signoffs/code"))) == (["pending"], 1)


def test_visitor_is_not_offered_who_has_signed(app, path, monkeypatch):
    load_page = requests.load_page

    def load_visible_page(session, actor, *, token):
        page = load_page(session, actor, token=token)
        return replace(page, round=replace(page.round, visibility="names"))

    monkeypatch.setattr(requests, "load_page", load_visible_page)
    assert "Who else has signed?" not in SignOnVisitor(app, path).response.text


def test_accepted_visitor_reaches_a_personal_link_from_the_request_page(visitor, office):
    visitor.ask()
    visitor.confirm()
    own_page, ids = visitor.response.request.path, office.column("SELECT id FROM sign_on_request")
    db.run(review.accept_requests, office.staff, letter_id=office.letter.id, request_ids=ids)
    visitor.open(own_page)
    assert "Your request was accepted" in visitor.response.text
    assert "Tide &amp; &lt;Quay&gt; Trust" in visitor.send()
    assert visitor.response.request.path.startswith("/sign/")


def test_request_with_a_signers_address_gives_no_personal_link_before_it_is_accepted(office, path):
    actor, link_token = anonymous_actor(), path.rpartition("/")[2]
    shown = get_current_digests(db.read(requests.load_page, actor, token=link_token).round, None)
    texts = {"organisation": "Acme, Inc.", "location": "Nelson", "name": "Jane Smith", "title": "Counsel"}
    application = requests.Application(
        texts=texts, email="jane@acme.example", naming="public", corrections=True, displayed_digests=shown
    )
    token = requests.submit_request(actor, token=link_token, application=application, files=None)
    for use_case in (requests.get_status, requests.create_personal_link):
        with pytest.raises(NotFound):
            db.run(use_case, actor, token=token)
    code = re.search(r"\b\d{6}\b", read_emails("signoffs/code")[-1])[0]
    requests.confirm_request(actor, token=link_token, request_token=token, code=code)
    with pytest.raises(NotFound):
        db.run(requests.create_personal_link, actor, token=token)


def test_request_about_another_text_is_refused_before_its_logo_is_read(app, office):
    path = open_link(office, letter_options=LetterOptions(signatories=SignatoryStyle.logos))
    actor, token = anonymous_actor(), path.rpartition("/")[2]
    shown = get_current_digests(db.read(requests.load_page, actor, token=token).round, None)
    texts = {key: text for key, text in DETAILS.items() if key != "email"}
    stale = replace(shown, revision="sha256:" + "0" * 64)
    application = requests.Application(
        texts=texts,
        email=DETAILS["email"],
        naming="public",
        corrections=True,
        displayed_digests=stale,
        logo=b"not an image",
    )
    with pytest.raises(StaleDataError):
        requests.submit_request(actor, token=token, application=application, files=None)


def test_naming_choice_counts_only_once_its_request_is_confirmed(visitor, office):
    member_id = office.members["Acme, Inc."]
    arguments = office.letter.campaign_id, {member_id: DETAILS["email"]}
    visitor.ask(naming="unnamed")
    assert not db.fetch(find_earlier_choices, *arguments).get(member_id)
    visitor.confirm()
    assert db.fetch(find_earlier_choices, *arguments)[member_id]["naming"] == "unnamed"


def test_invalid_details_are_reported_and_kept(visitor, office):
    page = visitor.ask(422, email="mere@", organisation="Tide\u202eTrust")
    assert all(text in page for text in ('href="#email"', 'href="#organisation"', "Harbourmaster"))
    assert not list_states(office)


@pytest.mark.integration
def test_changing_the_answer_updates_the_request_and_keeps_its_logo(app, office):
    visitor = SignOnVisitor(
        app, open_link(office, letter_options=LetterOptions(signatories=SignatoryStyle.logos))
    )
    visitor.ask(422, logo=(io.BytesIO(b"not an image"), "logo.png"))
    image = io.BytesIO()
    Image.new("RGB", (400, 200), "navy").save(image, "PNG")
    visitor.ask(logo=(io.BytesIO(image.getvalue()), "logo.png"))
    assert "Harbourmaster" in visitor.send(do="change")
    visitor.send(location="Nelson")
    visitor.confirm()
    assert office.column("SELECT location FROM sign_on_request WHERE logo LIKE '%width%'") == ["Nelson"]


@pytest.mark.variation
def test_sign_on_page_sets_noindex_and_restrictive_referrer_policy(visitor):
    assert visitor.response.headers["X-Robots-Tag"] == "noindex, nofollow"
    assert visitor.response.headers["Referrer-Policy"] in {"no-referrer", "strict-origin"}


@pytest.mark.parametrize(
    "change", [links.close_link, pytest.param(links.replace_link, marks=pytest.mark.variation)]
)
def test_closed_or_replaced_link_returns_404_and_confirms_nothing(app, office, path, visitor, change):
    visitor.ask()
    db.run(change, office.staff, letter_id=office.letter.id)
    assert "Mere Parata" in visitor.confirm(404)
    for url in (path, "/sign-on/unknown", "/sign-on/署名"):
        response = visitor.client.get(url)
        assert (response.status_code, "This link is not active" in response.text) == (404, True)
    assert list_states(office) == ["unconfirmed"]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("kind", "email", "address"),
    [
        ("sign-on", "Mere+again@tide.example", "192.0.2.2"),
        ("sign-on-from", "other@tide.example", "192.0.2.1"),
        ("sign-on-letter", "other@tide.example", "192.0.2.2"),
    ],
    ids=["address", "network", "letter"],
)
def test_requests_are_rate_limited(app, office, path, monkeypatch, kind, email, address):
    buckets = [replace(b, free=-6) if b.kind == kind else b for b in rate_limits.LIMITS["sign-on"]]
    monkeypatch.setitem(rate_limits.LIMITS, "sign-on", buckets)
    SignOnVisitor(app, path).ask()
    visitor = SignOnVisitor(app, path, address)
    assert "Harbourmaster" in visitor.ask(429, email=email)
    assert int(visitor.response.headers["Retry-After"]) > 0
    assert len(read_emails("signoffs/code")) == 1
    if kind != "sign-on-letter":
        SignOnVisitor(app, path, "192.0.2.3").ask(email="third@tide.example")


@pytest.mark.variation
def test_full_queue_rejects_new_requests_and_confirmations(app, office, path, monkeypatch):
    monkeypatch.setattr(requests, "MAX_PENDING", 1)
    first, second = SignOnVisitor(app, path), SignOnVisitor(app, path)
    second.ask(email="other@tide.example")
    first.ask()
    first.confirm()
    assert "Too many requests are waiting" in second.confirm(409)
    SignOnVisitor(app, path).ask(409, email="third@tide.example")
    assert list_states(office) == ["pending", "unconfirmed"]


def test_wrong_codes_are_rejected_and_counted_towards_rate_limit(visitor, office):
    visitor.ask()
    for _ in range(5):
        assert "The code is incorrect" in visitor.send(422, email_code="wrong")
    assert office.column("SELECT count FROM throttle WHERE key LIKE 'code-guess:%'") == [5]
    assert list_states(office) == ["unconfirmed"]


def test_request_accepts_no_code_after_too_many_wrong_ones(visitor, monkeypatch):
    monkeypatch.setattr("portal.identity.login.emailed_codes.MAX_WRONG_CODES", 1)
    visitor.ask()
    visitor.send(422, email_code="wrong")
    visitor.confirm(422)
    visitor.send(do="resend")
    assert "Your request has been sent" in visitor.confirm()


def read_codes():
    return [email.splitlines()[1].strip() for email in read_emails("signoffs/code")]


def test_reopened_link_has_the_request_until_it_is_confirmed(visitor, path):
    visitor.ask()
    visitor.send(do="resend")
    visitor.open(path)
    assert "Harbourmaster" in visitor.response.text
    assert "Your request has been sent" in visitor.send(email_code=read_codes()[0])
    assert "Harbourmaster" not in visitor.client.get(path).text


@pytest.mark.variation
def test_browsers_share_three_codes_and_using_one_ends_all(app, office, path):
    visitors = [SignOnVisitor(app, path) for _ in range(4)]
    for visitor in visitors:
        visitor.ask()
    sent = read_codes()
    visitors[0].send(422, email_code=sent[0])
    assert office.column("SELECT wrong_codes FROM sign_on_request") == [1] * 4
    assert "Your request has been sent" in visitors[3].send(email_code=sent[1])
    visitors[2].send(422, email_code=sent[2])


@pytest.mark.parametrize("is_same_browser", [True, pytest.param(False, marks=pytest.mark.variation)])
def test_code_does_not_confirm_another_address(app, visitor, path, is_same_browser):
    visitor.ask(email="mere@strasse.example")
    if is_same_browser:
        visitor.send(do="change")
    else:
        visitor = SignOnVisitor(app, path)
    visitor.ask(email="mere@straße.example")
    visitor.send(422, email_code=read_codes()[0])


@pytest.mark.variation
def test_typed_text_is_in_neither_code_email_nor_log(visitor, office):
    visitor.ask()
    visitor.confirm()
    stored = str([read_emails("signoffs/code"), office.column("SELECT content FROM log_entry")])
    assert not [word for word in ("Tide", "Wellington", "Mere", "Harbourmaster", "tide.") if word in stored]


@pytest.mark.variation
def test_response_is_the_same_for_a_member_and_an_unknown_organisation(app, path):
    def list_pages(organisation, email):
        visitor = SignOnVisitor(app, path)
        pages = visitor.ask(organisation=organisation, email=email), visitor.confirm()
        texts = (lxml.html.fromstring(page).text_content() for page in pages)
        return [text.replace(organisation, "").replace(email, "") for text in texts]

    assert list_pages("Acme, Inc.", "jane@acme.example") == list_pages("Tide Trust", "mere@tide.example")


def test_unconfirmed_requests_expire_after_a_day_and_rejected_ones_after_retention(app, office, path):
    for name in ("pending", "rejected", "unconfirmed"):
        visitor = SignOnVisitor(app, path)
        visitor.ask(name=name, email=f"{name}@tide.example")
        if name != "unconfirmed":
            visitor.confirm()
    reject = sa.update(SignOnRequest).filter_by(name="rejected")
    db.run(
        lambda session, actor: session.execute(reject.values(state="rejected", decided_at=actor.at)),
        office.staff,
    )
    for age, remaining in ((timedelta(hours=23), 3), (timedelta(hours=25), 2), (timedelta(days=91), 1)):
        actor = system_actor(office.staff.at + age)
        assert remaining == 3 or db.read(has_expired_data, actor)
        db.run(purge_expired_data, actor)
        assert list_states(office) == ["pending", "rejected", "unconfirmed"][:remaining]


@pytest.mark.variation
def test_form_preselects_no_naming_and_keeps_input_when_language_changes(office, visitor):
    page = Tab(visitor.client, visitor.response)
    assert page.value("naming") is None
    typed = DETAILS | {"naming": "unnamed"}
    page = page.press("Japanese", **typed)
    assert {name: page.value(name) for name in typed} == typed
    assert (page.html.get("lang"), list_states(office)) == ("ja", [])


def test_naming_choice_of_lapsed_request_limits_the_next_one(app, office, path, visitor):
    visitor.ask(naming="unnamed")
    visitor.confirm()
    office.edit("keep", "never raise")
    view = office.send(note="Stronger.")
    again = SignOnVisitor(app, path)
    again.ask()
    again.confirm()
    ids = office.column("SELECT id FROM sign_on_request")
    db.run(accept_requests, office.staff, letter_id=office.letter.id, request_ids=ids)
    (supporter,) = db.read(list_supporters, office.staff, round_id=view.id)
    assert supporter.signoff.consents.naming == "unnamed"


@pytest.mark.variation
def test_member_is_offered_the_choice_that_its_signer_made_through_the_link(office, visitor):
    visitor.ask(email="jane@acme.example", naming="unnamed")
    acme = office.members["Acme, Inc."]
    lookup = (find_earlier_choices, office.letter.campaign_id, {acme: ""})
    assert not db.fetch(*lookup)  # Anyone can type an address.
    visitor.confirm()
    assert db.fetch(*lookup) == {acme: {"naming": "unnamed"}}


def test_revision_lapses_pending_request_and_blocks_confirming_the_old_text(app, office, path, visitor):
    visitor.ask()
    visitor.confirm()
    late_visitor = SignOnVisitor(app, path)
    late_visitor.ask(email="late@tide.example")
    office.edit("keep", "never raise")
    office.send(note="Stronger.")
    (email,) = read_emails("signoffs/sign_on_lapsed")
    assert path in email
    assert path in visitor.client.get(visitor.response.request.path).text
    page = late_visitor.confirm(409)
    assert all(text in page for text in ("never raise", "late@tide.example"))
    assert list_states(office) == ["lapsed", "unconfirmed"]


@pytest.mark.variation
def test_pending_request_keeps_signing_open_after_link_is_closed(visitor, office):
    visitor.ask()
    visitor.confirm()
    db.run(links.close_link, office.staff, letter_id=office.letter.id)
    assert db.read(lambda session, _actor: expects_supporters(session, office.letter.id), office.staff)


@pytest.mark.variation
def test_sender_of_request_can_be_found_and_erased(visitor, office):
    visitor.ask()
    visitor.confirm()
    (person,) = (person for person in db.read(list_signers, office.staff) if person.name == "Mere Parata")
    preview = db.read(erasure.preview_erasure, office.staff, person_id=person.id)
    db.run(erasure.erase_account, office.staff, person_id=person.id, expected_digest=preview.digest)
    assert not list_states(office)


@pytest.mark.variation
def test_pasted_invisible_characters_are_removed_and_a_spelling_keeps_its_joiner(app, office, path):
    persian = "کتاب\u200cهای دریا"
    SignOnVisitor(app, path).ask(422, organisation="Ti\u202ede")
    SignOnVisitor(app, path).ask(organisation=persian, title="Harbour\u00admaster\u200b")
    assert office.column("SELECT organisation || title FROM sign_on_request") == [f"{persian}Harbourmaster"]


@pytest.mark.variation
def test_oversized_logo_is_reported_on_the_form(app, path, monkeypatch):
    monkeypatch.setattr(requests, "get_signatory_style", lambda _frame: "logos")
    page = SignOnVisitor(app, path).ask(422, logo=(io.BytesIO(bytes(13 << 20)), "photo.png"))
    assert "smaller than 10 MB" in page
    assert "Harbourmaster" in page


@pytest.mark.variation
@pytest.mark.parametrize("ending", ["lapsed", "cancelled"])
def test_supporter_is_told_that_signing_ended_but_not_why(visitor, office, ending):
    visitor.ask()
    visitor.confirm()
    ids = office.column("SELECT id FROM sign_on_request")
    db.run(accept_requests, office.staff, letter_id=office.letter.id, request_ids=ids)
    if ending == "lapsed":
        closing.close_due_rounds(system_actor(office.staff.at + timedelta(days=60)))
    else:
        (round_id,) = office.column("SELECT round_id FROM signoff")
        db.run(closing.cancel_round, office.staff, round_id=round_id, reason="A private matter.")
    (email,) = read_emails("signoffs/supporter_dropped")
    assert "Signing has ended." in email
    assert "private matter" not in email
