"""Embargoes, the public page's metadata, and the press kit."""

from dataclasses import replace
from datetime import timedelta
from hashlib import sha256

import pytest
from lxml import html

from portal.core.actor import system_actor
from portal.core.errors import Conflict, ValidationError
from portal.identity.rate_limits import LIMITS
from portal.letters import embargo
from portal.letters import service as letters
from tests.support.app import client_of
from tests.support.correspondence.rows import unpacked
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenario import AT

HOUR = timedelta(hours=1)


def test_only_the_current_embargo_publishes_the_letter(issued):
    def state_after(hours):
        embargo.run_publish_job(system_actor(AT + hours * HOUR), {"issue_id": issued.letter.id})
        return issued.run(letters.get_issue).state

    with pytest.raises(ValidationError):
        issued.run(embargo.set_embargo, until=AT)
    issued.run(embargo.set_embargo, until=AT + HOUR)
    with pytest.raises(Conflict, match="cancel the embargo first"):
        issued.run(letters.publish_issue)
    issued.run(embargo.set_embargo, until=AT + 2 * HOUR)
    assert state_after(1) == "sealed"
    issued.run(embargo.cancel_embargo)
    assert state_after(2) == "sealed"
    issued.run(embargo.set_embargo, until=AT + 3 * HOUR)
    assert [state_after(3), state_after(4)] == ["published", "published"]
    with pytest.raises(Conflict):
        issued.run(embargo.cancel_embargo)


def test_nothing_is_public_until_the_worker_ends_the_embargo(app_and_letter):
    app, issued = app_and_letter
    issued.run(embargo.set_embargo, until=AT + HOUR)
    issue_path = f"/issues/{issued.letter.id}"
    kit = unpacked(client_of(app, issued.scenario.staff).get(f"{issue_path}/press-kit.zip"))
    assert kit["statement.en.txt"].startswith(b"Embargoed until 21 Nov 2026, 19:00 JST")
    assert "Under embargo" in client_of(app, issued.member(0)).get(issue_path).text
    for at, status in ((AT + HOUR / 2, 404), (AT + HOUR, 200)):
        app.extensions["rensho-worker"]().drain(at)
        for suffix in ("", "/preview.png", "/press", "/press-kit.zip", "/letter.public.pdf"):
            assert app.test_client().get(f"/letters/{issued.letter.reference}{suffix}").status_code == status


@pytest.mark.integration
def test_press_kit_names_only_the_members_of_the_public_edition(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    issued.issue_supplement(3, 4)  # not published
    reference, public = issued.letter.reference, issued.letter.editions[1]
    kit = unpacked(app.test_client().get(f"/letters/{reference}/press-kit.zip"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(LIMITS, "press-kit", (replace(LIMITS["press-kit"][0], free=1),))
        assert 429 in (
            app.test_client().get(f"/letters/{reference}/press-kit.zip").status_code for _ in range(6)
        )
    assert kit.pop(f"{reference}.public.pdf") == issued.installation.files.get(public.file_digest)
    for language, count in (("en", "on behalf of 3 members"), ("ja", "会員3社を代表して")):
        names = [item["names"][language] for item in public.projection["signatories"]["named"]]
        assert kit[f"signatories.{language}.txt"].decode().splitlines() == names != []
        statement = kit[f"statement.{language}.txt"].decode()
        assert "\n".join(names) in statement
        assert count in statement
    copy_text = extract_pdf_text(kit.pop(f"{reference}.short.pdf"))
    everything = b"".join(kit.values()).decode() + copy_text
    assert [n for n in range(6) if f"Company {n}" in everything or f"第{n}社" in everything] == [0, 2]


@pytest.mark.variation
def test_open_graph_and_schema_org_metadata_match_the_register(app_and_letter):
    app, issued = app_and_letter
    issued.run(letters.publish_issue)
    client, record = app.test_client(), issued.letter.editions[1].projection
    path = f"/letters/{record['reference']}"
    for language, locale in (("en", "en_GB"), ("ja", "ja_JP")):
        page = html.fromstring(client.get(f"{path}?in={language}").text)
        graph = {
            element.get("property"): element.get("content") for element in page.xpath("head/meta[@property]")
        }
        item = {
            element.get("itemprop"): element.get("content") or element.get("href") or element.text_content()
            for element in page.xpath("//*[@itemtype='https://schema.org/Article']//*[@itemprop]")
        }
        assert (
            graph["og:url"] == item["url"] == f"{issued.installation.settings.base_url}{path}?in={language}"
        )
        assert page.xpath("head/link[@rel='canonical']/@href") == [item["url"]]
        assert graph["og:title"] == item["headline"] == record["subject"][language]
        assert graph["og:site_name"] == item["name"] == record["association"]["names"][language]
        assert graph["article:published_time"] == item["datePublished"] == "2026-11-21T09:00:00+00:00"
        assert (graph["og:type"], graph["og:locale"], item["inLanguage"]) == ("article", locale, language)
        assert sha256(client.get(item["contentUrl"]).data).hexdigest() == item["sha256"]
        with client.get(graph["og:image"]) as image:
            assert image.mimetype == "image/png"
    issued.run(letters.withdraw_issue, reason="Settled.")
    assert '"og:description" content="This letter is no longer in effect.' in client.get(path).text
    assert client.get(f"{path}/press-kit.zip").status_code == 409
