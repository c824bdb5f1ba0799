"""What odd requests have found, each as small as it gets."""

import io
import json
import re
from base64 import urlsafe_b64encode
from datetime import timedelta

import pytest
from flask import Flask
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
from tests.application.small_app import submit
from tests.faults.clients import APPROVE, hidden_fields
from tests.identity.pages import small_app
from tests.signoffs.conftest import stage_of  # noqa: F401 - a fixture
from tests.signoffs.views.test_voting import site  # noqa: F401 - a fixture

DEEP = "[" * 5_000
LONG = "9" * 5_000


@pytest.fixture
def plain(database, tmp_path) -> Flask:
    return small_app(tmp_path / "data")


@pytest.mark.parametrize(
    ("read", "text"),
    [
        (parse_rule, {"kind": []}),
        (parse_rule, '{"kind":' * 5_000),
        (_parse_json_rule, DEEP),
        (_parse_json_rule, r'{"condition": {"kind": "\ud800"}}'),
        (brief_from_toml, f"a = {DEEP}".encode()),
        (brief_from_toml, f"a = {LONG}".encode()),
    ],
    ids=["a list for a word", "deep rule", "deep JSON", "half a pair", "deep brief", "long number"],
)
def test_what_cannot_be_read_is_refused_with_a_sentence(read, text):
    with pytest.raises(ValidationError):
        read(text)


@pytest.mark.parametrize(
    "answer",
    [
        {"id": "a", "response": {"clientDataJSON": urlsafe_b64encode(DEEP.encode()).decode()}},
        {"id": "\ud800", "response": {"clientDataJSON": urlsafe_b64encode(b'{"challenge": "AA"}').decode()}},
    ],
    ids=["deep", "half a pair"],
)
def test_no_answer_of_a_passkey(answer):
    with pytest.raises(passkeys.PasskeyError):
        passkeys.parse_unverified_response(json.dumps(answer))


def test_a_change_in_a_word_file_may_have_been_made_at_no_time():
    element = {"{http://schemas.openxmlformats.org/wordprocessingml/2006/main}author": "Ren Aoki"}
    for at in ("0001-01-01T00:00:00+09:00", "9999-12-31T23:59:59"):
        element["{http://schemas.openxmlformats.org/wordprocessingml/2006/main}date"] = at
        assert parse_change_author(element) == ChangeAuthor("Ren Aoki", None)


def test_a_row_of_a_brief_that_no_list_has():
    part = {"facts": [{"text": {}}]}
    for place in (LONG, "0", "2", "-1", "²"):
        assert edit_rows(part, "remove", f"facts[{place}]") == part
        assert edit_rows(part, "up", f"facts[{place}][1]") == part


def test_an_exhibit_is_given_out_under_a_name_that_a_header_can_hold():
    sent = b"--a\r\nContent-Disposition: form-data; name=\"file\"; filename*=UTF-8''a%0D%0Ab%E2%80%AE.png\r\n\r\nx\r\n--a--"
    builder = EnvironBuilder(method="POST", data=sent, content_type="multipart/form-data; boundary=a")
    given = builder.get_request().files["file"]
    assert given.filename == "a\r\nb\u202e.png"
    assert get_upload_name(given) == "ab.png"


@pytest.mark.parametrize("address", ["http://[::1", "http://[", "//[a", "https://a℀b.example/"])
def test_a_page_comes_from_what_is_no_address(plain, address):
    assert plain.test_client().get("/sign-in", headers={"Referer": address}).status_code == 200


def test_a_program_sends_deep_json(plain):
    answer = plain.test_client().post("/api/v1/verify", data=DEEP, content_type="application/json")
    assert answer.status_code == 400
    answer = plain.test_client().post("/api/v1/verify", data="[]" * 9_999, content_type="application/json")
    assert answer.status_code == 413


def _token(client) -> str:
    found = re.search(r'name="csrf_token"[^>]*value="([^"]+)"', client.get("/sign-in").text)
    assert found is not None
    return found[1]


def test_a_form_takes_no_file_for_a_text(plain):
    client = plain.test_client()
    fields = {
        "csrf_token": _token(client),
        "email": (io.BytesIO(b"a@b.example"), "a.txt"),
        "password": "wrong",
    }
    assert client.post("/sign-in", data=fields).status_code == 422


@pytest.mark.parametrize("text", [DEEP, "7", '["email"]', '{"email": 7, "password": {}}'])
def test_a_form_takes_no_json(plain, text):
    client = plain.test_client()
    headers = {"X-CSRFToken": _token(client)}
    answer = client.post("/sign-in", data=text, content_type="application/json", headers=headers)
    assert answer.status_code == 422


def test_a_host_that_is_no_name_is_refused(plain):
    environ = EnvironBuilder("/").get_environ() | {"HTTP_HOST": "a" * 300}
    assert run_wsgi_app(plain, environ)[1].startswith("400")


def test_a_table_that_is_no_ascii_and_a_form_without_its_key(site):  # noqa: F811
    stage = site.stage
    answer = submit(
        site.client(stage.staff), "/members/import/confirm", on="/members/import", table="表", shown="x"
    )
    assert answer.status_code == 404
    vote = stage.open(deadline=stage.staff.at + timedelta(days=20))
    member, address = site.client(stage.signatories[stage.member_ids[0]]), f"/rounds/{vote.id}/sign"
    fields = hidden_fields(member.get(address).text) | APPROVE
    del fields["key"]
    assert member.post(address, data=fields).status_code == 422


@pytest.mark.parametrize(
    ("acts", "said"), [(False, "No changes were made"), (True, "Check whether your action took effect")]
)
def test_an_error_after_the_act_does_not_deny_the_act(plain, acts, said):
    def breaks():
        if acts:
            db.run(lambda _session, _act: None, current_actor())
        raise RuntimeError

    breaks.access, plain.testing = "public", False
    plain.add_url_rule("/breaks", view_func=breaks)
    assert said in plain.test_client().get("/breaks").text


def test_blanks_are_no_share_and_no_territory():
    assert cell_parsers.parse_ownership_share(" \u3000") is None
    assert cell_parsers.parse_territories(" \u3000") == cell_parsers.parse_territories("")


@pytest.mark.parametrize("more", ["", '; filename="a.txt"'])
def test_a_part_of_a_form_without_a_name(plain, more):
    body = f"--x\r\nContent-Disposition: form-data{more}\r\n\r\nsomething\r\n--x--\r\n"
    answer = plain.test_client().post("/sign-in", data=body, content_type="multipart/form-data; boundary=x")
    assert answer.status_code == 400


def test_line_breaks_are_not_escaped_one_by_one(monkeypatch):
    escaped = []
    monkeypatch.setattr(filters, "escape", lambda text: escaped.append(text) or escape(text))
    assert filters.format_line_breaks("<\n" * 1_000) == "<br>".join(["&lt;"] * 1_000)
    assert len(escaped) == 1
