"""Every page says in a sentence what is asked of its reader, or what it is for; and for whom one acts."""

import re
from datetime import UTC, datetime

import pytest
from flask import Flask
from markupsafe import Markup, escape

from portal import db
from portal.config import ROOT
from portal.core.actor import system_actor
from portal.core.i18n.messages import get_localized_text, msg
from portal.members import service as members
from tests.application.conftest import Persona, sign_in
from tests.application.crawl import CrawlResult, crawl, list_parameterless_urls
from tests.application.test_routes import EVERYBODY

TEMPLATES = ROOT / "templates"
WITHOUT = {
    "error.html": "says what went wrong, which is its sentence",
    "styleguide.html": "is for developers",
}
"""Pages that need no such sentence, with the reason."""

NOW = datetime.now(UTC)
_ENDS = tuple(".?!。？！")
_CALL = re.compile(r"ui\.head\(")


def asked(html: str) -> str:
    """The sentence in the head of a page; empty if it has none."""
    head = html.partition('class="title"')[2].partition("</header>")[0]
    found = re.search(r'class="?asked\b[^>]*>(.*?)</p>', head, re.DOTALL)
    return " ".join(Markup(found[1]).striptags().split()) if found else ""


def wrong(html: str) -> str:
    """What is wrong with the page's sentence; empty if nothing is."""
    sentence = asked(html)
    if not sentence:
        return "says nothing"
    if not sentence.endswith(_ENDS):
        return f"is no sentence: {sentence}"
    return "" if len(sentence) <= 280 else f"is too long to be read: {sentence}"


def says_for_whom(html: str, persona: Persona) -> str:
    """What is wrong with the sentence that says for whom one acts here; empty if it is there."""
    if persona.seat_id is None:
        return ""
    seat = db.read(lambda session, _act: members.load_seat(session, persona.seat_id or ""), system_actor(NOW))
    language = re.search(r'<html lang="([a-z]+)"', html)[1]
    own = db.read(members.find_association, system_actor(NOW)) if seat.member_names is None else None
    name = get_localized_text(own.names if own else seat.member_names, language)
    sentence = msg("You act for %(name)s", name=name).render(language)
    return "" if f"<p>{escape(sentence)}</p>" in html else f"does not say: {sentence}"


def silent(reading: CrawlResult, persona: Persona) -> dict[str, str]:
    """What is wrong with the pages' heads, by address."""
    return {
        address: problem
        for address, answer in reading.answers.items()
        if answer.status_code == 200 and answer.mimetype == "text/html" and address != "/styleguide"
        if (problem := wrong(answer.text) or says_for_whom(answer.text, persona))
    }


@pytest.mark.parametrize("name", EVERYBODY)
def test_every_page_says_what_it_is_for(reading, personas, name: str) -> None:
    assert silent(reading(name), personas[name]) == {}


@pytest.mark.integration
def test_every_page_says_so_in_japanese(app: Flask, personas) -> None:
    client = sign_in(app, personas["member"])
    with client.session_transaction() as cookie:
        cookie["language"] = "ja"
    assert silent(crawl(client, ["/", *list_parameterless_urls(app)]), personas["member"]) == {}


def heads(source: str) -> list[str]:
    """The calls of ``ui.head`` in a template, as written."""
    found = []
    for match in _CALL.finditer(source):
        depth, at = 1, match.end()
        while depth:
            depth += {"(": 1, ")": -1}.get(source[at], 0)
            at += 1
        found.append(source[match.end() : at - 1])
    return found


def arguments(call: str) -> list[str]:
    """The arguments of a call, parted at the commas outside brackets and quotes."""
    parts, depth, quote = [""], 0, ""
    for char in call:
        if quote:
            quote = "" if char == quote else quote
        elif char in "\"'":
            quote = char
        elif char in "([{":
            depth += 1
        elif char in ")]}":
            depth -= 1
        if char == "," and not depth and not quote:
            parts.append("")
        else:
            parts[-1] += char
    return [part.strip() for part in parts if part.strip()]


def says_it(call: str) -> bool:
    """Whether the call gives ``asked``, by name or as its third argument."""
    given = arguments(call)
    return any(one.startswith("asked=") for one in given) or (
        sum(not re.match(r"\w+=", one) for one in given) >= 3
    )


def test_every_template_gives_the_sentence() -> None:
    """Also those that no visitor of the demonstration comes to."""
    silent = []
    for path in sorted(TEMPLATES.rglob("*.html")):
        name = path.relative_to(TEMPLATES).as_posix()
        source = path.read_text("utf-8")
        if name in WITHOUT or '{% extends "base.html" %}' not in source:
            continue
        calls = heads(source)
        if not calls or not all(says_it(call) for call in calls):
            silent.append(name)
    assert silent == []
    assert all((TEMPLATES / name).exists() for name in WITHOUT)


@pytest.mark.parametrize(
    ("call", "says"),
    [
        ('_("Log"), asked=_("What happened, in order.")', True),
        ('_("Votes"), letter.title, _("Every vote.")', True),
        ('_("Votes, all"), letter.title', False),
        ('_("Vote %(n)s", n=round.number), eyebrow=title', False),
        ('title if a else "b, c", eyebrow="asked="', False),
    ],
)
def test_the_check_of_templates(call: str, says: bool) -> None:
    assert says_it(call) is says


HEAD = (
    '<!doctype html><html lang="en"><head><meta charset="utf-8"><title>Log – Rensho</title></head><body><main id="content">'
    '<div class="title"><div><h1>Log</h1>{}</div></div></main></body></html>'
)


@pytest.mark.parametrize(
    ("sentence", "problem"),
    [
        ("", "says nothing"),
        ('<p class="asked">A letter to Example</p>', "is no sentence"),
        (f'<p class="asked">{"Very " * 60}long.</p>', "too long"),
        ('<p class="asked">What happened, in order.</p>', ""),
        ('<p class="asked">何が起きたかを示します。</p>', ""),
    ],
)
def test_the_check_of_pages(sentence: str, problem: str) -> None:
    assert problem in wrong(HEAD.format(sentence))
    assert bool(problem) == bool(wrong(HEAD.format(sentence)))
