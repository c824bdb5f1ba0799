"""``portal api``, against a portal on loopback."""

import io
import json

import pytest
from python_calamine import CalamineWorkbook

from portal.api import client
from tests.api import scenario


@pytest.fixture
def run(portal):
    with scenario.served(portal) as url:
        usual = {"PORTAL_URL": url, "PORTAL_TOKEN": scenario.token().secret, "LC_ALL": "C"}
        yield lambda *words, **env: portal.test_cli_runner().invoke(
            args=["portal", "api", *words], env=usual | env, catch_exceptions=False
        )


def test_a_list_is_whole_in_every_format(run, monkeypatch):
    monkeypatch.setattr(client, "MAX_PAGE_SIZE", 5)
    ids = scenario.list_path_values()["member_id"]
    assert run("list-members", "-Hc", "id").stdout.split() == ids
    assert [one["id"] for one in json.loads(run("list-members", "--format=json").stdout)] == ids
    book = CalamineWorkbook.from_filelike(io.BytesIO(run("list-members", "--format=xlsx").stdout_bytes))
    assert [row[0] for row in book.get_sheet_by_index(0).to_python()] == ["id", *ids]
    assert (
        len(
            {
                line.index("  JP")
                for line in run("list-members", "--format=table", "-ccode,country").stdout.splitlines()
                if "  JP" in line
            }
        )
        == 1
    )


def test_an_edit_keeps_the_rest_and_an_item_is_one_line(run):
    campaign = scenario.list_path_values()["campaign_id"][0]
    before = run("get-campaign", campaign, "-Hc", "addressee").stdout
    assert (
        run("edit-campaign", campaign, "summary.en=a\tb\nc\\", "-Hc", "summary.en,addressee").stdout
        == f"a\\tb\\nc\\\\\t{before}"
    )


def test_a_file_goes_there_and_back_for_an_oauth_client(run, tmp_path):
    made, clip = scenario.token(client=True), tmp_path / "動画.bin"
    env = {"PORTAL_CLIENT_ID": made.id, "PORTAL_TOKEN": made.secret}
    clip.write_bytes(bytes(range(256)))
    fields = "title.ja=動画", "captured_at=2025-10-01T09:00:00+09:00", f"file=@{clip}", "pictured:=false"
    exhibit, at = run(
        "add-exhibit", scenario.list_path_values()["campaign_id"][0], *fields, "-Hc", "id,captured_at", **env
    ).stdout.split()
    assert at == "2025-10-01T00:00:00Z"
    assert run("download-exhibit", exhibit, **env).stdout_bytes == clip.read_bytes()


def test_an_answer_that_is_lost_makes_nothing_twice(run, monkeypatch):
    once, lost, before = client.ApiClient._once, [], scenario.list_path_values()["member_id"]

    def lose_the_first(*given):
        lost.append(once(*given))
        if len(lost) == 1:
            raise ConnectionResetError
        return lost[-1]

    monkeypatch.setattr(client.ApiClient, "_once", lose_the_first)
    made = run("create-member", "names.en=Kumo", "category=games", "-Hc", "id").stdout.strip()
    assert scenario.list_path_values()["member_id"] == [*before, made]


def test_refusals_are_sentences_and_a_status(run, monkeypatch):
    monkeypatch.setattr(client, "RETRY_DELAYS", ())
    for result, said in (
        (run("create-member", "category=games"), "names: This field is required."),
        (run("create-member", "weight:=x"), "Invalid field"),
        (run("list-members", "-c", "nmae"), "names.ja"),
        (run("list-members", PORTAL_TOKEN="x", LC_ALL="ja_JP.UTF-8"), "トークン"),
        (run("list-members", PORTAL_URL="http://localhost:1"), "Could not connect to"),
        (run("list-members", PORTAL_URL="http://portal.example"), "https"),
    ):
        assert (result.exit_code, result.stdout, said in result.stderr) == (1, "", True), result.stderr
