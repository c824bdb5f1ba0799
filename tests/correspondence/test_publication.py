"""Embargo, what machines read of the public page, and the press kit."""

import io
import zipfile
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
from tests.application.small_app import client_of
from tests.signoffs.stage import AT

HOUR = timedelta(hours=1)


def unpacked(response) -> dict[str, bytes]:
    with zipfile.ZipFile(io.BytesIO(response.data)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def test_only_the_embargo_that_stands_publishes(issued):
    def state_after(hours):
        embargo.run_publish_job(system_actor(AT + hours * HOUR), {"issue_id": issued.letter.id})
        return issued.does(letters.get_issue).state

    with pytest.raises(ValidationError):
        issued.does(embargo.set_embargo, until=AT)
    issued.does(embargo.set_embargo, until=AT + HOUR)
    with pytest.raises(Conflict, match="cancel the embargo first"):
        issued.does(letters.publish_issue)
    issued.does(embargo.set_embargo, until=AT + 2 * HOUR)
    assert state_after(1) == "sealed"
    issued.does(embargo.cancel_embargo)
    assert state_after(2) == "sealed"
    issued.does(embargo.set_embargo, until=AT + 3 * HOUR)
    assert [state_after(3), state_after(4)] == ["published", "published"]
    with pytest.raises(Conflict):
        issued.does(embargo.cancel_embargo)


def test_nothing_is_public_until_the_worker_ends_the_embargo(served):
    app, issued = served
    issued.does(embargo.set_embargo, until=AT + HOUR)
    here = f"/issues/{issued.letter.id}"
    early = unpacked(client_of(app, issued.stage.staff).get(f"{here}/press-kit.zip"))
    assert early["statement.en.txt"].startswith(b"Embargoed until 21 Nov 2026, 19:00 JST")
    assert "Under embargo" in client_of(app, issued.member(0)).get(here).text
    for at, status in ((AT + HOUR / 2, 404), (AT + HOUR, 200)):
        app.extensions["rensho-worker"]().drain(at)
        for end in ("", "/press", "/press-kit.zip", "/letter.public.pdf"):
            assert app.test_client().get(f"/letters/{issued.letter.reference}{end}").status_code == status


def test_the_kit_has_the_names_of_the_public_edition_and_no_other(served):
    app, issued = served
    issued.does(letters.publish_issue)
    issued.joined_by(3, 4)  # not published
    reference, public = issued.letter.reference, issued.letter.editions[1]
    kit = unpacked(app.test_client().get(f"/letters/{reference}/press-kit.zip"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(LIMITS, "press-kit", (replace(LIMITS["press-kit"][0], free=1),))
        assert 429 in (
            app.test_client().get(f"/letters/{reference}/press-kit.zip").status_code for _ in range(6)
        )
    assert kit.pop(f"{reference}.public.pdf") == issued.house.files.get(public.file_digest)
    for language, count in (("en", "on behalf of 3 members"), ("ja", "会員3社を代表して")):
        names = [one["names"][language] for one in public.projection["signatories"]["named"]]
        assert kit[f"signatories.{language}.txt"].decode().splitlines() == names != []
        statement = kit[f"statement.{language}.txt"].decode()
        assert "\n".join(names) in statement
        assert count in statement
    everything = b"".join(kit.values()).decode()
    assert [n for n in range(6) if f"Company {n}" in everything or f"第{n}社" in everything] == [0, 2]


def test_link_previews_and_search_engines_read_what_the_register_says(served):
    app, issued = served
    issued.does(letters.publish_issue)
    client, record = app.test_client(), issued.letter.editions[1].projection
    address = f"/letters/{record['reference']}"
    for language, locale in (("en", "en_GB"), ("ja", "ja_JP")):
        page = html.fromstring(client.get(f"{address}?in={language}").text)
        graph = {one.get("property"): one.get("content") for one in page.xpath("head/meta[@property]")}
        item = {
            one.get("itemprop"): one.get("content") or one.get("href") or one.text_content()
            for one in page.xpath("//*[@itemtype='https://schema.org/Article']//*[@itemprop]")
        }
        assert graph["og:url"] == item["url"] == f"{issued.house.settings.base_url}{address}?in={language}"
        assert page.xpath("head/link[@rel='canonical']/@href") == [item["url"]]
        assert graph["og:title"] == item["headline"] == record["subject"][language]
        assert graph["og:site_name"] == item["name"] == record["association"]["names"][language]
        assert graph["article:published_time"] == item["datePublished"] == "2026-11-21T09:00:00+00:00"
        assert (graph["og:type"], graph["og:locale"], item["inLanguage"]) == ("article", locale, language)
        assert sha256(client.get(item["contentUrl"]).data).hexdigest() == item["sha256"]
        with client.get(graph["og:image"]) as picture:
            assert picture.mimetype == "image/png"
    issued.does(letters.withdraw_issue, reason="Settled.")
    assert '"og:description" content="This letter is no longer in effect.' in client.get(address).text
    assert client.get(f"{address}/press-kit.zip").status_code == 409
