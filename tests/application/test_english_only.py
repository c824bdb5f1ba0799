"""An English-only association meets no Japanese text from setup to delivery."""

import io
import re
import zipfile
from datetime import UTC, datetime
from urllib.parse import urlsplit

import lxml.html
import pytest

from portal.identity.mfa import totp
from tests.signoffs.views.browsing import Tab
from tests.support.audit.contents import extract_text, read_emails
from tests.support.crawl import crawl
from tests.walk.installation import open_installation

pytestmark = pytest.mark.integration

JAPANESE = re.compile(r"[\u3040-\u30ff\u4e00-\u9fff]+")
LANGUAGE_OPTION = re.compile(rb'<option[^>]* value="(?:ja|zh)[^>]*>[^<]*')
"""A list of languages names each in its own script."""
UNFOLDED_JAPANESE_FIELDS = "//label[contains(@for, '_ja')][not(ancestor::details)]/@for"
THEME_FONT = re.compile(r'typeface="[^"]*"')
SKIPPED = ("/static/", "/api/", "/clauses")
"""The clause library is edited in both languages, and cites Japanese sources."""
BILINGUAL = ("/record.json", "/receipt.json", "/proof.json", ".record.public.json")
"""Evidence holds the consent wording in every language."""
PASSWORD = "paper boats under the bridge"
LETTER = "**Re: Harbour fees**\n\nDear Commissioner,\n\nPlease defer the new fees.\n\nYours sincerely,"


def open_page(installation, url):
    client = installation.app.test_client()
    client.environ_base["HTTP_ACCEPT_LANGUAGE"] = "en"
    return Tab(client, client.get(urlsplit(url).path, follow_redirects=True))


def set_up(installation):
    page = open_page(installation, installation.print_setup_link().path)
    assert page.value("timezone") == "UTC"
    page = page.press(
        "Create portal",
        name="Sam Lee",
        email="sam@guild.example",
        password=PASSWORD,
        association="Independent Publishers Association of Albion",
        timezone="Europe/London",
        officer_title="Chair",
    )
    (field,) = page.html.xpath("//input[@autocomplete='one-time-code']/@name")
    secret = re.sub(r"[-\s]", "", page.html.find_class("secret")[0].text_content())
    return page.press(
        "Verify and continue", **{field: totp.generate_code(secret, totp.get_time_step(datetime.now(UTC)))}
    )


def send_letter(staff):
    page = staff.open("/letters/new").press(
        "Continue", addressee="Harbour Commission", text=LETTER, collects_works="y"
    )
    if not page.path.endswith("/signers"):
        page = page.press("Continue")
    page = page.press("Continue", lines="Alder Ltd, Jane Smith, jane@alder.example")
    return page.press("Save letter options", locations="y").press("Send for signature")


def sign(installation):
    request = next(mail for mail in installation.run_worker() if mail.to == "jane@alder.example")
    page = open_page(installation, request.links[0].path).press("Upload your works list")
    page = page.press(
        "Continue", email_code=next(mail.code for mail in installation.run_worker() if mail.code)
    )
    page = page.press("Upload", file=(io.BytesIO(b"Title,Type\nThe Quay,book\n"), "works.csv"))
    return page.press("Submit this list").press("Approve and sign", title="Counsel", naming="public")


def read_download(url, data):
    if url.endswith("/press-kit.zip"):
        with zipfile.ZipFile(io.BytesIO(data)) as kit:
            names = [name for name in kit.namelist() if not name.endswith(BILINGUAL)]
            return "".join(name + extract_text(kit.read(name)) for name in names)
    return THEME_FONT.sub("", extract_text(LANGUAGE_OPTION.sub(b"", data)))


def read_site(page, *starts):
    """Return the text of the pages and downloads that can be reached, by URL."""
    responses = crawl(page.client, [page.path, *starts], alike_pages=1, skipped_prefixes=SKIPPED).answers
    for url, response in responses.items():
        if response.mimetype == "text/html" and url.startswith(("/campaigns/", "/members/")):
            assert lxml.html.fromstring(response.text).xpath(UNFOLDED_JAPANESE_FIELDS) == [], url
    return {
        url: read_download(url, response.data)
        for url, response in responses.items()
        if not response.mimetype.startswith("image/") and not url.endswith(BILINGUAL)
    }


def test_pages_emails_and_downloads_have_no_japanese(tmp_path, sqlite_template):
    with open_installation(tmp_path / "data", sqlite_template) as installation:
        status = send_letter(set_up(installation))
        texts = read_site(sign(installation))
        installation.run_worker()
        status.open(status.path).press("Countersign and issue", password=PASSWORD)
        installation.run_worker()
        status = status.open(status.path)
        (delivery, *_) = status.html.xpath("//a[normalize-space(.)='Send to recipient']/@href")
        status.open(delivery).press("Send to the test inbox", to="clerk@harbour.example", password=PASSWORD)
        installation.run_worker()
        texts |= read_site(status, "/")
        emails = read_emails(installation.settings.outbox_dir)
        member_form = status.open("/members/new").html

    texts |= {str(email): email.extract_text() for email in emails}
    assert {where: found[:5] for where, text in texts.items() if (found := JAPANESE.findall(text))} == {}
    cover = next(email for email in emails if email.to == "clerk@harbour.example")
    assert re.search(r'href="[^"]+/verify/', cover.message.get_body(("html",)).get_content())
    assert "SELF-MADE" not in cover.extract_text()
    assert "Japan" not in cover.extract_text()
    assert any("Certificateofapproval" in text for text in texts.values())
    assert {"name_kana", "corporate_number"} <= set(member_form.xpath("//details[not(@open)]//input/@name"))
