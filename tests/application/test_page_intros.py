"""Page headers: an optional introduction is a short sentence, and the page names the user's organisation."""

import re
from datetime import UTC, datetime

import pytest
from flask import Flask
from markupsafe import Markup, escape

from portal import db
from portal.core.actor import system_actor
from portal.core.i18n.messages import get_localized_text, msg
from portal.members.registry.service import find_association
from portal.members.seats.service import load_seat
from tests.application.demo_site import Persona, sign_in
from tests.support.crawl import CRAWL_PERSONAS, CrawlResult, crawl, list_parameterless_urls

MAX_INTRO_LENGTH = 280
SENTENCE_ENDINGS = tuple(".?!。？！")


def find_intro_problem(html: str) -> str | None:
    """Return what is wrong with the page's introduction, or None if it is valid or absent."""
    match = re.search(r'</h1>\s*<p class="?asked\b[^>]*>(.*?)</p>', html, re.DOTALL)
    if match is None:
        return None
    intro = Markup(match[1]).striptags()
    if not intro.endswith(SENTENCE_ENDINGS):
        return f"not a sentence: {intro}"
    return f"too long: {intro}" if len(intro) > MAX_INTRO_LENGTH else None


def find_organisation_problem(html: str, persona: Persona) -> str | None:
    """Return a problem if the page does not name the organisation that *persona* acts for."""
    if persona.seat_id is None:
        return None
    actor = system_actor(datetime.now(UTC))
    seat = db.read(lambda session, _actor: load_seat(session, persona.seat_id or ""), actor)
    names = seat.member_names or db.read(find_association, actor).names
    language = re.search(r'<html lang="([a-z]+)"', html)[1]
    expected = msg("Acting for %(name)s", name=get_localized_text(names, language)).render(language)
    return None if re.search(rf"<p>\s*{re.escape(escape(expected))}\s*</p>", html) else f"missing: {expected}"


def find_header_problems(result: CrawlResult, persona: Persona) -> dict[str, str]:
    """Return the problem with each crawled page's header, by URL."""
    return {
        url: problem
        for url, response in result.answers.items()
        if response.status_code == 200 and response.mimetype == "text/html" and url != "/styleguide"
        if (problem := find_intro_problem(response.text) or find_organisation_problem(response.text, persona))
    }


@pytest.mark.integration
@pytest.mark.parametrize("name", CRAWL_PERSONAS)
def test_pages_have_valid_intro_and_name_the_users_organisation(crawl_as, personas, name: str) -> None:
    assert find_header_problems(crawl_as(name), personas[name]) == {}


@pytest.mark.integration
def test_japanese_pages_have_valid_intro_and_name_the_users_organisation(demo_app: Flask, personas) -> None:
    client = sign_in(demo_app, personas["member"])
    with client.session_transaction() as cookie:
        cookie["language"] = "ja"
    result = crawl(client, ["/", *list_parameterless_urls(demo_app)], alike_pages=1)
    assert find_header_problems(result, personas["member"]) == {}


@pytest.mark.parametrize(
    ("intro", "problem"),
    [
        (None, ""),
        ("This cannot be undone.", ""),
        ("この操作は取り消せません。", ""),
        ("A letter to Example", "not a sentence"),
        (f"{'Very ' * 60}long.", "too long"),
    ],
    ids=["absent", "English", "Japanese", "fragment", "long"],
)
def test_page_intro_check_detects_fragments_and_overlong_text(
    empty_app: Flask, intro: str | None, problem: str
) -> None:
    template = '{% import "components.html" as ui %}{{ ui.head("Log", intro=intro) }}'
    with empty_app.test_request_context():
        html = empty_app.jinja_env.from_string(template).render(intro=intro)
    assert (find_intro_problem(html) or "").partition(":")[0] == problem
