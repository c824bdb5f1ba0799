"""Regression tests for the fuzzer's findings, each reduced to a minimal input."""

import io
import json
from base64 import urlsafe_b64encode
from datetime import timedelta

import pytest
from markupsafe import escape
from werkzeug.test import EnvironBuilder, run_wsgi_app

from portal import db
from portal.core.errors import ValidationError
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.docx.char_stream import ChangeAuthor, parse_change_author
from portal.drafting.wizard.fields import edit_rows
from portal.identity.mfa import passkeys
from portal.signoffs.forms.opening import _parse_json_rule
from portal.signoffs.quorum.rules import parse_rule
from portal.web.context import current_actor
from portal.web.jinja import filters
from portal.web.parameters import get_upload_name
from portal.works.fields import cell_parsers
from tests.support.client import get_token, hidden_fields, submit
from tests.support.scenarios.voting_site import SIGN

pytestmark = pytest.mark.both_databases

DEEPLY_NESTED = "[" * 5_000
LONG_NUMBER = "9" * 5_000


@pytest.mark.parametrize(
    ("parse", "text"),
    [
        (parse_rule, {"kind": []}),
        (parse_rule, '{"kind":' * 5_000),
        (_parse_json_rule, DEEPLY_NESTED),
        (_parse_json_rule, r'{"condition": {"kind": "\ud800"}}'),
        (brief_from_toml, f"a = {DEEPLY_NESTED}".encode()),
        (brief_from_toml, f"a = {LONG_NUMBER}".encode()),
    ],
    ids=["list as rule kind", "deep rule", "deep JSON", "lone surrogate", "deep brief", "long number"],
)
def test_malformed_quorum_rule_or_brief_raises_validation_error(parse, text):
    with pytest.raises(ValidationError):
        parse(text)


@pytest.mark.parametrize(
    "response",
    [
        {"id": "a", "response": {"clientDataJSON": urlsafe_b64encode(DEEPLY_NESTED.encode()).decode()}},
        {"id": "\ud800", "response": {"clientDataJSON": urlsafe_b64encode(b'{"challenge": "AA"}').decode()}},
    ],
    ids=["deep", "lone surrogate"],
)
def test_malformed_passkey_response_raises_passkey_error(response):
    with pytest.raises(passkeys.PasskeyError):
        passkeys.parse_unverified_response(json.dumps(response))


def test_out_of_range_date_of_a_word_tracked_change_is_ignored():
    element = {"{http://schemas.openxmlformats.org/wordprocessingml/2006/main}author": "Ren Aoki"}
    for at in ("0001-01-01T00:00:00+09:00", "9999-12-31T23:59:59"):
        element["{http://schemas.openxmlformats.org/wordprocessingml/2006/main}date"] = at
        assert parse_change_author(element) == ChangeAuthor("Ren Aoki", None)


def test_editing_a_brief_row_with_an_invalid_index_changes_nothing():
    part = {"facts": [{"text": {}}]}
    for index in (LONG_NUMBER, "0", "2", "-1", "²"):
        assert edit_rows(part, "remove", f"facts[{index}]") == part
        assert edit_rows(part, "up", f"facts[{index}][1]") == part


def test_control_characters_are_removed_from_upload_file_names():
    body = b"--a\r\nContent-Disposition: form-data; name=\"file\"; filename*=UTF-8''a%0D%0Ab%E2%80%AE.png\r\n\r\nx\r\n--a--"
    builder = EnvironBuilder(method="POST", data=body, content_type="multipart/form-data; boundary=a")
    upload = builder.get_request().files["file"]
    assert upload.filename == "a\r\nb\u202e.png"
    assert get_upload_name(upload) == "ab.png"


@pytest.mark.variation
@pytest.mark.parametrize("url", ["http://[::1", "http://[", "//[a", "https://a℀b.example/"])
def test_page_loads_despite_a_malformed_referer_header(app, url):
    assert app.test_client().get("/sign-in", headers={"Referer": url}).status_code == 200


@pytest.mark.variation
def test_api_rejects_deeply_nested_or_oversized_json(app):
    response = app.test_client().post("/api/v1/verify", data=DEEPLY_NESTED, content_type="application/json")
    assert response.status_code == 400
    response = app.test_client().post("/api/v1/verify", data="[]" * 9_999, content_type="application/json")
    assert response.status_code == 413


@pytest.mark.variation
def test_file_sent_for_a_text_field_is_rejected(app):
    client = app.test_client()
    fields = {
        "csrf_token": get_token(client, "/sign-in"),
        "email": (io.BytesIO(b"a@b.example"), "a.txt"),
        "password": "wrong",
    }
    assert client.post("/sign-in", data=fields).status_code == 422


@pytest.mark.variation
@pytest.mark.parametrize("text", [DEEPLY_NESTED, "7", '["email"]', '{"email": 7, "password": {}}'])
def test_json_body_sent_to_a_form_is_rejected(app, text):
    client = app.test_client()
    headers = {"X-CSRFToken": get_token(client, "/sign-in")}
    response = client.post("/sign-in", data=text, content_type="application/json", headers=headers)
    assert response.status_code == 422


def test_overlong_host_header_is_rejected(app):
    environ = EnvironBuilder("/?moved=1").get_environ() | {"HTTP_HOST": "a" * 300}
    assert run_wsgi_app(app, environ)[1].startswith("400")


def test_non_ascii_import_table_and_signoff_without_form_key_are_rejected(site):
    scenario = site.scenario
    response = submit(
        site.client(scenario.staff), "/members/import/confirm", on="/members/import", table="表", reviewed="x"
    )
    assert response.status_code == 404
    vote = scenario.open(deadline=scenario.staff.at + timedelta(days=20))
    client, url = site.client(scenario.signatories[scenario.member_ids[0]]), f"/rounds/{vote.id}/sign"
    fields = hidden_fields(client.get(url).text) | SIGN
    del fields["key"]
    assert client.post(url, data=fields).status_code == 422


@pytest.mark.parametrize(
    ("commits", "message"), [(False, "No changes were made"), (True, "Check whether your action took effect")]
)
def test_error_page_says_nothing_changed_only_if_nothing_was_committed(app, commits, message):
    def failing_view():
        if commits:
            db.run(lambda _session, _actor: None, current_actor())
        raise RuntimeError

    failing_view.access, app.testing = "public", False
    app.add_url_rule("/breaks", view_func=failing_view)
    assert message in app.test_client().get("/breaks").text


def test_whitespace_only_share_and_territory_cells_parse_as_empty():
    assert cell_parsers.parse_ownership_share(" \u3000") is None
    assert cell_parsers.parse_territories(" \u3000") == cell_parsers.parse_territories("")


@pytest.mark.parametrize("header_suffix", ["", '; filename="a.txt"'])
def test_multipart_part_without_a_name_is_rejected(app, header_suffix):
    body = f"--x\r\nContent-Disposition: form-data{header_suffix}\r\n\r\nsomething\r\n--x--\r\n"
    response = app.test_client().post("/sign-in", data=body, content_type="multipart/form-data; boundary=x")
    assert response.status_code == 400


def test_line_break_filter_escapes_the_whole_text_in_one_call(monkeypatch):
    escaped = []
    monkeypatch.setattr(filters, "escape", lambda text: escaped.append(text) or escape(text))
    assert filters.format_line_breaks("<\n" * 1_000) == "<br>".join(["&lt;"] * 1_000)
    assert len(escaped) == 1
