"""All user-visible text on pages, error pages and emails goes through the translation catalogue."""

import json

import lxml.html
import pytest
import sqlalchemy as sa
from flask import Flask
from werkzeug.test import TestResponse

from portal.notifications import delivery
from portal.notifications.content.rendering import render_email
from tests.application.demo_site import Installation, sign_in
from tests.application.marked_catalogue import (
    Corpus,
    find_untranslated,
    find_untranslated_text,
    mark_translations,
    outside_marks,
)
from tests.support.crawl import CRAWL_PERSONAS, crawl, list_parameterless_urls, select_personas
from tests.support.html_checks import page

pytestmark = pytest.mark.integration

EXEMPT_PAGES = {
    "/styleguide": "shows the components with hard-coded examples",
    "/help": "a long text, written in each language (portal/help/texts)",
    "/help/words": "the glossary, written in each language",
}
"""Pages with text that is not in the catalogue, with the reason."""


def parse(html: str, _url: str) -> lxml.html.HtmlElement:
    """Parse a page without validating it, which is slow and which test_routes.py does for the same pages."""
    return lxml.html.document_fromstring(html)


@pytest.fixture(scope="session")
def corpus(demo: Installation) -> Corpus:
    backend = demo.mailer.backend
    assert isinstance(backend, delivery.InboxMailer)
    return Corpus(demo.database, backend.folder)


@pytest.mark.integration
@pytest.mark.parametrize(
    "demo", [pytest.param("in the vote", marks=pytest.mark.soak), "after the letter"], indirect=True
)
@pytest.mark.parametrize("name", CRAWL_PERSONAS)
def test_no_page_shows_untranslated_text(demo_app: Flask, corpus: Corpus, personas, name: str) -> None:
    untranslated: dict[str, str] = {}
    checked = []

    def check_response(url: str, response: TestResponse) -> None:
        if response.mimetype != "text/html" or url.partition("?")[0] in EXEMPT_PAGES:
            return
        if response.status_code not in {301, 302, 303}:
            checked.append(url)
            for text in find_untranslated(parse(response.text, url), corpus):
                untranslated.setdefault(text, url)

    with mark_translations():
        crawl(
            sign_in(demo_app, personas[name]),
            ["/", *list_parameterless_urls(demo_app)],
            check_response,
            alike_pages=1,
            parse=parse,
        )
    assert len(checked) > 4
    assert not untranslated, "\n".join(f"{location}: {text}" for text, location in untranslated.items())


def test_no_error_page_shows_untranslated_text(demo_app: Flask, corpus: Corpus, personas) -> None:
    untranslated: dict[str, str] = {}
    with mark_translations():
        for name in ("anonymous", "staff", "member"):
            client = sign_in(demo_app, select_personas(personas, name)[0])
            responses = [
                client.get("/nothing-here"),
                client.get("/healthz/none"),
                client.post("/account"),
                client.post("/letters/new"),
                client.get("/language"),
                client.get("/messages"),
                client.get("/drafts/" + "0" * 32),
            ]
            for response in responses:
                if response.status_code not in {302, 303}:
                    assert response.status_code >= 400 or name == "staff"
                    for text in find_untranslated(page(response.text), corpus):
                        untranslated.setdefault(
                            text, f"{name} {response.request.path} → {response.status_code}"
                        )
    assert not untranslated, "\n".join(f"{where}: {text}" for text, where in untranslated.items())


def test_no_email_contains_untranslated_text(demo: Installation, corpus: Corpus) -> None:
    untranslated: dict[str, str] = {}
    table = sa.table("message", sa.column("template"), sa.column("context"), sa.column("language"))
    with demo.database.read.connect() as connection:
        rows = connection.execute(sa.select(sa.text("template, context")).select_from(table)).all()
    assert len({row.template for row in rows}) >= 4
    with mark_translations():
        for template, context in rows:
            values = json.loads(context) if isinstance(context, str) else context
            values = {"path": "/invitation/x", **values}
            subject, text = render_email(template, "ja", values, demo.mailer)
            for rest in find_untranslated_text(f"{subject}\n{text}", corpus):
                untranslated.setdefault(rest, template)
    assert not untranslated, "\n".join(f"{where}: {text}" for text, where in untranslated.items())


@pytest.mark.parametrize(
    ("html", "expected"),
    [
        ("<p>〖Fine〗</p>", []),
        ("<p>Bad</p>", ["Bad"]),
        ("<p>〖To 〖be〗 <b>sure</b>〗 not</p>", ["not"]),
        ('<p title="Bad">〖x〗</p>', ["Bad"]),
        ('<p title="〖Fine〗"><code>sha256</code> <time>1 May</time></p>', []),
        ('<p>〖Name〗: <span lang="en">Takahashi Eizo Inc.</span></p>', []),
        ("<p>a@b.example https://x.example/y FCA-2026-0001 0123456789abcdef</p>", []),
        ("<p>SHA-256 PDF</p>", []),
        ("<p>表示</p>", ["表示"]),
        ("<p><em>Urheberrechtsgesetz</em> <q>…may have been used…</q></p>", []),
        ("<blockquote><em>Bad excerpt</em></blockquote>", ["Bad excerpt"]),
        ('<input type="submit" value="Go on" aria-label="〖x〗">', ["Go on"]),
    ],
)
def test_untranslated_text_check_flags_only_unmarked_words_that_are_not_data(
    html: str, expected: list[str], corpus: Corpus
) -> None:
    root = parse(
        f'<!doctype html><html lang="ja"><head><title>〖t〗</title></head><body><main><h1>〖t〗</h1>{html}</main></body></html>',
        "",
    )
    assert find_untranslated(root, corpus) == expected


def test_text_inside_nested_translation_marks_is_ignored() -> None:
    assert outside_marks("a 〖b 〖c〗 d〗 e")[0].split() == ["a", "e"]
