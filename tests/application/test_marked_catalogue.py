"""Nothing that a person reads is written past the catalogue: on any page, in any mail, in any refusal."""

import json

import pytest
import sqlalchemy as sa
from flask import Flask
from werkzeug.test import TestResponse

from portal.notifications import delivery
from tests.application.conftest import Installation, sign_in
from tests.application.crawl import crawl, list_parameterless_urls
from tests.application.html_checks import page
from tests.application.marked_catalogue import (
    Corpus,
    find_untranslated,
    find_untranslated_text,
    mark_translations,
    outside_marks,
)
from tests.application.test_routes import EVERYBODY, chosen

ELSEWHERE = {
    "/styleguide": "shows the components with examples that are typed in there",
    "/help": "a long text, written in each language (portal/help/texts)",
    "/help/words": "likewise",
}
"""Pages whose words are not all in the catalogue, and why."""


@pytest.fixture(scope="session")
def corpus(installation: Installation) -> Corpus:
    backend = installation.mailer.backend
    assert isinstance(backend, delivery.InboxMailer)
    return Corpus(installation.database, backend.folder)


@pytest.mark.integration
@pytest.mark.parametrize(
    "installation", [pytest.param("in the vote", marks=pytest.mark.soak), "after the letter"], indirect=True
)
@pytest.mark.parametrize("name", EVERYBODY)
def test_every_page(app: Flask, corpus: Corpus, personas, name: str) -> None:
    found: dict[str, str] = {}
    read = []

    def look(address: str, answer: TestResponse) -> None:
        if answer.mimetype != "text/html" or address.partition("?")[0] in ELSEWHERE:
            return
        if answer.status_code not in {301, 302, 303}:
            read.append(address)
            for text in find_untranslated(page(answer.text, address), corpus):
                found.setdefault(text, address)

    with mark_translations():
        crawl(sign_in(app, personas[name]), ["/", *list_parameterless_urls(app)], look, alike_pages=1)
    assert len(read) > 4
    assert not found, "\n".join(f"{where}: {text}" for text, where in found.items())


def test_every_refusal(app: Flask, corpus: Corpus, personas) -> None:
    found: dict[str, str] = {}
    with mark_translations():
        for name in ("anonymous", "staff", "member"):
            client = sign_in(app, chosen(personas, name)[0])
            answers = [
                client.get("/nothing-here"),
                client.get("/healthz/none"),
                client.post("/account"),
                client.post("/campaigns/new"),
                client.get("/language"),
                client.get("/messages"),
                client.get("/drafts/" + "0" * 32),
            ]
            for answer in answers:
                if answer.status_code not in {302, 303}:
                    assert answer.status_code >= 400 or name == "staff"
                    for text in find_untranslated(page(answer.text), corpus):
                        found.setdefault(text, f"{name} {answer.request.path} → {answer.status_code}")
    assert not found, "\n".join(f"{where}: {text}" for text, where in found.items())


def test_every_mail(installation: Installation, corpus: Corpus) -> None:
    found: dict[str, str] = {}
    table = sa.table("message", sa.column("template"), sa.column("context"), sa.column("language"))
    with installation.database.read.connect() as connection:
        rows = connection.execute(sa.select(sa.text("template, context")).select_from(table)).all()
    assert len({row.template for row in rows}) >= 4
    with mark_translations():
        for template, context in rows:
            values = json.loads(context) if isinstance(context, str) else context
            values = {"path": "/invitation/x", **values}
            subject, text = delivery.render_email(template, "ja", values, installation.mailer)
            for rest in find_untranslated_text(f"{subject}\n{text}", corpus):
                found.setdefault(rest, template)
    assert not found, "\n".join(f"{where}: {text}" for text, where in found.items())


@pytest.mark.parametrize(
    ("html", "said"),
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
        ('<input type="submit" value="Go on" aria-label="〖x〗">', ["Go on"]),
    ],
)
def test_the_check_itself(html: str, said: list[str], corpus: Corpus) -> None:
    root = page(
        f'<!doctype html><html lang="ja"><head><title>〖t〗</title></head><body><main><h1>〖t〗</h1>{html}</main></body></html>'
    )
    assert find_untranslated(root, corpus) == said


def test_marks_may_be_nested() -> None:
    assert outside_marks("a 〖b 〖c〗 d〗 e")[0].split() == ["a", "e"]
