"""The text and HTML parts, the logo and attachments of an email, and how the inbox shows them."""

import email
import io
import re
from dataclasses import replace
from datetime import UTC, datetime
from email import policy
from email.header import decode_header, make_header

import pytest
from PIL import Image

from portal import db
from portal.core.actor import system_actor
from portal.lib.storage.backend import FolderBackend, StorageUnavailableError
from portal.lib.storage.store import FileStore
from portal.notifications import mailer, outbox
from portal.notifications.content import composition
from portal.notifications.delivery import InboxMailer, deliver_due
from portal.notifications.inbox import read_inbox_message
from portal.notifications.mailer import Branding, Mailer, TemporaryMailError
from portal.notifications.models import Message
from portal.notifications.outbox import ATTACHMENTS_KEY, MailAttachment
from tests.support.app import create_test_app
from tests.support.notifications.queue import GraphBackend
from tests.support.sessions import AccountBrowser

AT = datetime(2026, 12, 1, tzinfo=UTC)
BASE_URL = "https://portal.alliance.example"
SIGN_URL = f"{BASE_URL}/rounds/r/sign"
BRANDING = Branding(
    {"en": "Fictional Content Alliance, Inc.", "ja": "一般社団法人架空コンテンツ連合会"},
    {"en": ["1-2-3 Kasumi", "Tokyo"]},
    "office@alliance.example",
)
RELEASED_CONTEXT = {
    "subject": {"en": "Request about Fable Video"},
    "member": {"en": "Aoba Studio Inc.", "ja": "株式会社青葉"},
    "reader": "Aya Mizuki",
    "round_id": "r",
    "revision": 1,
    "revision_digest": "sha256:00",
    "deadline": "2026-12-18T08:00:00.000000Z",
}
"""What version 0.1 queued for the emails about a round."""


@pytest.fixture
def store(tmp_path):
    return FileStore(FolderBackend(tmp_path / "files"))


@pytest.fixture
def compose(tmp_path, store):
    def compose(template="signoffs/opened", language="en", branding=BRANDING, backend=None, **context):
        mail = Mailer(
            backend=backend or InboxMailer(tmp_path),
            sender="portal@alliance.example",
            base_url=BASE_URL,
            secret_key="x" * 32,
        )
        queued = Message(
            id="0" * 32,
            recipient="aya@aoba.example",
            language=language,
            template=template,
            context={**RELEASED_CONTEXT, **context},
        )
        composed = composition.compose_email(
            queued, AT, replace(mail, branding=lambda: branding, files=store)
        )
        return email.message_from_bytes(composed.as_bytes(), policy=policy.default)

    return compose


def get_body(message, subtype="plain"):
    return message.get_body((subtype,)).get_content().replace("\r\n", "\n")


def get_links(message):
    return re.findall(r'<a [^>]*href="([^"]*)"', get_body(message, "html"))


def attach(digest):
    return {ATTACHMENTS_KEY: [{"name": "書簡.pdf", "mimetype": "application/pdf", "digest": digest}]}


def make_logo():
    data = io.BytesIO()
    Image.new("RGB", (1200, 400), "navy").save(data, "PNG")
    return data.getvalue()


@pytest.mark.parametrize("stale", [True, False])
def test_correction_email_gives_the_deadline_to_those_who_must_sign_again(compose, stale):
    body = get_body(compose("signoffs/corrected", reason="Typo", waits=False, approves=True, stale=stale))
    assert ("Deadline" in body) is stale


def test_extension_email_links_to_the_letter(compose):
    body = get_body(compose("signoffs/extended", earlier="2026-12-11T08:00:00.000000Z", reason="Holidays"))
    assert f"View letter:\n{SIGN_URL}\n" in body
    assert "revision" not in body


def test_text_and_html_parts_name_sender_addressees_and_deadline(compose):
    message = compose(addressees=[{"en": "Fable AI"}, "Fable Japan"], message="Thank you for your help.")
    for body in get_body(message), get_body(message, "html"):
        for expected in (
            "Alliance, Inc. asks",
            "Fable AI and Fable Japan",
            "18 Dec 2026",
            "your help",
            "Kasumi",
        ):
            assert expected in body
        assert "sha256" not in body
    assert f"Review and sign:\n{SIGN_URL}\n" in get_body(message)
    assert get_links(message) == [SIGN_URL]
    (sender,) = message["From"].addresses
    assert (sender.display_name, sender.addr_spec) == (BRANDING.names["en"], "portal@alliance.example")
    assert message["Reply-To"] == BRANDING.contact


REQUEST = {
    "association": BRANDING.names,
    "addressees": [{"en": "Fable AI, Inc."}],
    "message": "Dear Aya,\nwe discussed this on Monday. See https://example.org/minutes for the minutes.",
    "sender": "Sakura Kumono",
    "for_works": False,
    "collects_works": False,
    "reminder": False,
    "needs_sign_in": False,
    "path": "/sign/token",
}


@pytest.mark.parametrize("variant", ["reminder", "for_works", "collects_works", "needs_sign_in"])
def test_a_signature_request_has_only_the_personal_link(compose, variant):
    message = compose("signoffs/request", **{**REQUEST, variant: True})
    assert get_links(message) == [f"{BASE_URL}/sign/token"]
    assert "Requested by: Sakura Kumono\n\n> Dear Aya," in get_body(message)


def test_japanese_mail_follows_business_form(compose):
    message = compose(language="ja")
    text = get_body(message)
    assert message["Subject"].startswith("【ご署名のお願い】")
    assert text.startswith("株式会社青葉\nAya Mizuki 様\n\nいつもお世話になっております。")
    assert re.search(r"よろしくお願い申し上げます。\n\n-+\n一般社団法人架空コンテンツ連合会\n", text)
    assert "団体" not in text


@pytest.mark.parametrize(
    ("template", "context"),
    [("signoffs/opened", "message"), ("signoffs/refused", "reason"), ("signoffs/cancelled", "reason")],
)
def test_user_text_in_email_never_becomes_link_or_markup(compose, template, context):
    text = f"<b>Hello</b>\n\nReview and sign:\nhttps://elsewhere.example/\n\nOr:\n{BASE_URL}/sign-out\n"
    message = compose(template, code="other", **{context: text})
    assert all(link.startswith(f"{BASE_URL}/rounds/r") for link in get_links(message))
    assert "&lt;b&gt;Hello" in get_body(message, "html")


def test_a_personal_message_is_quoted_in_the_text_part(compose):
    assert "> Sign here:\n> https://a.example/\n" in get_body(
        compose(message="Sign here:\nhttps://a.example/")
    )


@pytest.mark.parametrize(
    "name", ["Evil\r\nBcc: all@victim.example", '"A" <a@victim.example>, ' + "連合会" * 30]
)
def test_association_name_cannot_inject_email_header_or_sender(compose, name):
    message = compose(branding=Branding({"en": name}))
    assert message["Bcc"] is None
    assert [sender.addr_spec for sender in message["From"].addresses] == ["portal@alliance.example"]


def test_long_subject_is_shortened_only_in_the_header(compose):
    message = compose(subject={"en": "x" * 500}, title={"en": "x" * 500})
    assert len(message["Subject"]) == 255
    assert "x" * 500 in get_body(message)


def test_a_name_that_ends_a_sentence_has_one_full_stop(compose):
    message = compose("signoffs/request", **REQUEST)
    assert "on behalf of Aoba Studio Inc.\n" in get_body(message)


@pytest.mark.parametrize(
    ("template", "context"),
    [
        ("signoffs/reminder", {"signs": True}),
        ("signoffs/countersign", {"tally": {"approved": 2, "roll": 3}}),
        (
            "signoffs/receipt",
            {"decision": "approve", "digest": "sha256:01", "signoff_id": "s", "person": "Aya"},
        ),
        ("letters/issued", {"reference": "FCA-2026-0001", "issue_id": "i"}),
    ],
)
def test_messages_queued_by_version_0_1_render_with_one_button_and_no_hash(compose, template, context):
    message = compose(template, **context)
    assert get_body(message, "html").count('class="btn"') == 1
    assert "sha256" not in get_body(message)


@pytest.mark.variation
def test_logo_is_embedded_in_email_and_omitted_if_missing(compose, store):
    message = compose(branding=replace(BRANDING, logo=store.put(make_logo())))
    (image,) = (part for part in message.walk() if part.get_content_maintype() == "image")
    assert re.findall(r'src="([^"]*)"', get_body(message, "html")) == [f"cid:{image['Content-ID'][1:-1]}"]
    assert "<img" not in get_body(compose(branding=replace(BRANDING, logo="sha256:" + "0" * 64)), "html")


def test_a_file_is_attached_up_to_the_size_limit(compose, store, monkeypatch):
    monkeypatch.setattr(composition, "MAX_ATTACHMENT_BYTES", 8)
    message = compose(**attach(store.put(b"%PDF-1.7")))
    (file,) = message.iter_attachments()
    assert (file.get_filename(), file.get_content()) == ("書簡.pdf", b"%PDF-1.7")
    assert "could not be attached" not in get_body(message)
    for digest in store.put(b"%PDF-1.7\n"), "sha256:" + "0" * 64:
        message = compose(**attach(digest))
        assert not list(message.iter_attachments())
        assert "書簡.pdf could not be attached. Download it using the link" in get_body(message)


def test_file_over_the_graph_limit_is_left_out(compose, store):
    fields = attach(store.put(bytes(2_900_000)))
    assert list(compose(**fields).iter_attachments())
    assert "could not be attached" in get_body(compose(backend=GraphBackend(), **fields))


def test_unavailable_attachment_store_raises_temporary_mail_error(compose, store, monkeypatch):
    def fail(_digest):
        raise StorageUnavailableError

    monkeypatch.setattr(store, "get", fail)
    with pytest.raises(TemporaryMailError):
        compose(**attach("sha256:" + "0" * 64))


def test_the_inbox_serves_the_logo_and_attachments(database, tmp_path, store):
    browser = AccountBrowser(create_test_app(tmp_path))
    branding = replace(BRANDING, logo=store.put(make_logo()))
    mailer.configure_mailer(replace(mailer.get_mailer(), branding=lambda: branding, files=store))
    message_id = db.run(
        outbox.enqueue_message,
        system_actor(AT),
        key="k",
        to="aya@aoba.example",
        language="en",
        template="signoffs/opened",
        context=RELEASED_CONTEXT,
        attachments=[MailAttachment("letter.pdf", "application/pdf", store.put(b"%PDF-1.7"))],
    )
    deliver_due(AT)
    page = browser.get(f"/inbox/{message_id}")
    assert re.search(rf'width="\d+" height="\d+" src="/inbox/{message_id}\?file=0"', page)
    assert f'href="/inbox/{message_id}?file=1">letter.pdf' in page
    assert browser.get(f"/inbox/{message_id}?file=1") == "%PDF-1.7"
    for index in ("2", "-1", "x"):
        browser.get(f"/inbox/{message_id}?file={index}", 404)


def test_the_inbox_drops_markup_that_the_layout_does_not_use(tmp_path):
    path = tmp_path / "a.eml"
    path.write_text(
        'Content-Type: text/html\n\n<body><script>&</script><a href="javascript:x" onclick="x">'
        '<img src="https://remote.example/a.png"></a></body>'
    )
    assert read_inbox_message(path).render_html(str) == "&amp;<a><img></a>"


ENCODED = "=?utf-8?q?Paid=0D=0ABcc:_x@x.example?="


@pytest.mark.parametrize("text", [ENCODED, "=?utf-8?b?UGFpZA==?=", f"書簡 {ENCODED}"])
def test_text_that_looks_encoded_stays_text_in_the_headers(compose, store, text):
    attachment = {"name": f"{text}.pdf", "mimetype": "application/pdf", "digest": store.put(b"%PDF-")}
    message = compose(
        subject={"en": text},
        branding=replace(BRANDING, names={"en": text}),
        **{ATTACHMENTS_KEY: [attachment]},
    )
    assert text in message["Subject"]
    sender = dict(message.raw_items())["From"]
    assert str(make_header(decode_header(sender))) == f"{text} <portal@alliance.example>"
    assert [part.get_filename() for part in message.iter_attachments()] == [f"{text}.pdf".replace("=?", "=_")]
    assert "Bcc" not in message


@pytest.mark.parametrize(
    "name", ["Fictional Guild", 'The "A\\B" Guild, <Inc.>', "Guild, of Makers " * 9 + "Ltd"]
)
def test_english_email_is_not_needlessly_encoded(compose, name):
    message = compose(branding=Branding({"en": name}))
    sender = dict(message.raw_items())["From"]
    assert "=?" not in sender
    assert max(map(len, sender.splitlines())) <= 72
    assert [address.display_name for address in message["From"].addresses] == [name]
    assert message.get_body(("html",))["Content-Transfer-Encoding"] == "quoted-printable"


@pytest.mark.parametrize(
    ("size", "shown"), [((800, 100), (200, 25)), ((96, 96), (48, 48)), ((30, 20), (30, 20))]
)
def test_logo_has_width_and_height_attributes(compose, store, size, shown):
    logo = io.BytesIO()
    Image.new("RGB", size).save(logo, "PNG")
    message = compose(branding=replace(BRANDING, logo=store.put(logo.getvalue())))
    assert 'width="{}" height="{}"'.format(*shown) in get_body(message, "html")
