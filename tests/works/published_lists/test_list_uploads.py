"""Starting a check against a published list from its page and from the command line."""

import gzip
import io

import lxml.html
import pytest

from portal import db
from portal.cli import published_lists as command
from portal.core.digest import digest_bytes
from portal.drafting.imports.reader import import_text
from portal.sending.drafts import create_letter
from portal.works.published_lists import service, tasks
from tests.support.app import client_of
from tests.support.client import submit
from tests.support.scenarios.office import LETTER

pytestmark = pytest.mark.integration

SHARDS = {
    "a.csv.gz": gzip.compress(b"Title,Author,ISBN\n<b>Salt</b>,Ida Voss,9781861972712\n"),
    "b.csv": b"Title,Author,ISBN\nTides,Bo Chen,0306406152\n",
}
DIGESTS = [digest_bytes(data) for data in SHARDS.values()]
CITATION = {"name": "Open Shelf", "source": "shelf.example", "published_on": "2026-01-05"}


@pytest.fixture
def campaign_id(app, office):
    values = {"addressee": {"names": {"en": "Ministry"}}, "imported": import_text(LETTER, markdown=True)}
    return db.run(create_letter, office.staff, **values, collects_works=True).campaign_id


def finish_task(app, client, response):
    """Run the task and return the URL of the page that follows it."""
    app.extensions["rensho-worker"]().drain()
    page = lxml.html.fromstring(client.get(response.location).text)
    return page.xpath("//*[@data-work]//a[contains(@href, 'published-list')]/@href")[0]


def upload(app, client, campaign_id, files):
    path = f"/campaigns/{campaign_id}/works/published-list"
    file = [(io.BytesIO(data), name) for name, data in files.items()]
    return finish_task(
        app, client, submit(client, f"{path}/check", on=path, file=file, preview="1", **CITATION)
    )


def test_staff_change_the_guessed_columns_before_shards_are_checked(app, office, campaign_id):
    client = client_of(app, office.staff)
    url = upload(app, client, campaign_id, {"copy.csv": SHARDS["b.csv"], **SHARDS})
    page = lxml.html.fromstring(client.get(url).text)
    assert "<b>Salt</b>" in page.text_content()
    title, creators, isbn = page.xpath("//td//option[@selected]/@value")
    assert isbn == "isbn"
    assert submit(client, url, on=url, **{"column-0": "unknown"}).status_code == 422
    assert db.fetch(service.get_current_check, campaign_id) is None
    assert db.read(tasks.find_preview, office.staff, campaign_id="other", key=url[-64:]) is None

    results = finish_task(
        app, client, submit(client, url, on=url, **{"column-0": title, "column-1": creators})
    )
    check = db.fetch(service.get_current_check, campaign_id)
    assert (check.shard_digests, check.row_count) == (DIGESTS, 2)
    text = client.get(results).text
    assert "(Author) was read as" in text
    assert "(ISBN) was read as" not in text
    assert url in text


def test_unreadable_upload_leads_back_to_the_filled_form(app, office, campaign_id):
    client = client_of(app, office.staff)
    url = upload(app, client, campaign_id, {"a.csv.gz": SHARDS["a.csv.gz"][:20]})
    assert 'value="shelf.example"' in client.get(url, follow_redirects=True).text


@pytest.fixture
def run(app, campaign_id, tmp_path, monkeypatch):
    monkeypatch.setattr(command, "require_database", lambda: None)  # The test schema has no revision.
    for name, data in SHARDS.items():
        (tmp_path / name).write_bytes(data)
    arguments = ["portal", "check-list", campaign_id, *(str(tmp_path / name) for name in SHARDS)]
    arguments += ["--name=Open Shelf", "--source=shelf.example", "--date=2026-01-05"]
    return lambda *options: app.test_cli_runner().invoke(args=[*arguments, *options], input="n\n")


def test_command_stores_a_check_with_the_hashes_of_the_files(run, campaign_id):
    result = run("--yes", "--column=3=")
    assert result.exit_code == 0, result.output
    assert "(Author) was read as" in result.output
    assert "(ISBN) was read as" not in result.output
    assert db.fetch(service.get_current_check, campaign_id).shard_digests == DIGESTS


def test_command_saves_nothing_if_declined_or_invalid(run, campaign_id, monkeypatch):
    assert "Ida Voss" in run().output
    assert "N is from 1 to 3" in run("--yes", "--column=4=isbn").output
    assert "--name needs" in run("--yes", "--name= ").output
    assert "between 1990" in run("--yes", "--date=0226-01-05").output
    hash_file = command._hash_file

    def hash_then_change(path):
        digest = hash_file(path)
        path.write_bytes(SHARDS["b.csv"] + b"Dusk,Ana Lim,\n")
        return digest

    monkeypatch.setattr(command, "_hash_file", hash_then_change)
    assert "A file changed" in run("--yes").output
    assert db.fetch(service.get_current_check, campaign_id) is None
