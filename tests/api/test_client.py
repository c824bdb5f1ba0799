"""The ``portal api`` command, run against a server on loopback."""

import io
import json

import pytest
from python_calamine import CalamineWorkbook

from portal.api import client
from tests.api import scenario


@pytest.fixture
def run(api_app):
    with scenario.serve_app(api_app) as url:
        default_env = {"PORTAL_URL": url, "PORTAL_TOKEN": scenario.token().secret, "LC_ALL": "C"}
        yield lambda *args, **env: api_app.test_cli_runner().invoke(
            args=["portal", "api", *args], env=default_env | env, catch_exceptions=False
        )


def test_cli_lists_all_pages_as_plain_text_json_xlsx_and_table(run, monkeypatch):
    monkeypatch.setattr(client, "MAX_PAGE_SIZE", 5)
    ids = scenario.list_path_values()["member_id"]
    assert run("list-members", "-Hc", "id").stdout.split() == ids
    assert [member["id"] for member in json.loads(run("list-members", "--format=json").stdout)] == ids
    workbook = CalamineWorkbook.from_filelike(io.BytesIO(run("list-members", "--format=xlsx").stdout_bytes))
    assert [row[0] for row in workbook.get_sheet_by_index(0).to_python()] == ["id", *ids]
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


def test_cli_edit_preserves_other_fields_and_escapes_output(run):
    campaign = scenario.list_path_values()["campaign_id"][0]
    before = run("get-campaign", campaign, "-Hc", "addressee").stdout
    assert (
        run("edit-campaign", campaign, "summary.en=a\tb\nc\\", "-Hc", "summary.en,addressee").stdout
        == f"a\\tb\\nc\\\\\t{before}"
    )


def test_cli_uploads_and_downloads_file_as_oauth_client(run, tmp_path):
    created, clip = scenario.token(client=True), tmp_path / "動画.bin"
    env = {"PORTAL_CLIENT_ID": created.id, "PORTAL_TOKEN": created.secret}
    clip.write_bytes(bytes(range(256)))
    fields = "title.ja=動画", "captured_at=2025-10-01T09:00:00+09:00", f"file=@{clip}", "pictured:=false"
    exhibit, at = run(
        "add-exhibit", scenario.list_path_values()["campaign_id"][0], *fields, "-Hc", "id,captured_at", **env
    ).stdout.split()
    assert at == "2025-10-01T00:00:00Z"
    assert run("download-exhibit", exhibit, **env).stdout_bytes == clip.read_bytes()


@pytest.mark.integration
def test_cli_retry_after_lost_response_creates_no_duplicate(run, monkeypatch):
    send, responses, old_ids = client.ApiClient._send_once, [], scenario.list_path_values()["member_id"]

    def drop_first_response(*args):
        responses.append(send(*args))
        if len(responses) == 1:
            raise ConnectionResetError
        return responses[-1]

    monkeypatch.setattr(client.ApiClient, "_send_once", drop_first_response)
    created = run("create-member", "names.en=Kumo", "category=games", "-Hc", "id").stdout.strip()
    assert scenario.list_path_values()["member_id"] == [*old_ids, created]


def test_cli_errors_print_message_to_stderr_and_exit_1(run, monkeypatch):
    monkeypatch.setattr(client, "RETRY_DELAYS", ())
    for result, message in (
        (run("create-member", "category=games"), "names: This field is required."),
        (run("create-member", "weight:=x"), "Invalid field"),
        (run("list-members", "-c", "nmae"), "names.ja"),
        (run("list-members", PORTAL_TOKEN="x", LC_ALL="ja_JP.UTF-8"), "トークン"),
        (run("list-members", PORTAL_URL="http://localhost:1"), "Could not connect to"),
        (run("list-members", PORTAL_URL="http://portal.example"), "https"),
    ):
        assert (result.exit_code, result.stdout, message in result.stderr) == (1, "", True), result.stderr
