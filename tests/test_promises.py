"""What the manual shows, and every address in an email or a sealed file, keeps working."""

import re

from portal.api.openapi import build_openapi_document
from portal.config.settings import ROOT
from tools.surface.application import compare_application, describe_application
from tools.surface.snapshot import SNAPSHOT, load_snapshot

ADDRESSES = {
    tuple(line.split())
    for line in SNAPSHOT.with_name("addresses.txt").read_text("utf-8").splitlines()
    if line and not line.startswith("#")
}


def list_linked_paths(template):
    """Return the paths that an email template builds, with ``<>`` for each variable."""
    joined = re.findall(r'"/[a-z][^"]*"(?: ~ (?:\w+|"[^"]*"))*', template)
    printed = re.findall(r"\{\{ base_url \}\}(/.*)", template)
    return [
        *("".join(part.strip('"') if '"' in part else "<>" for part in path.split(" ~ ")) for path in joined),
        *(re.sub(r"\{\{.*?\}\}", "<>", path) for path in printed),
    ]


def test_released_api_commands_and_settings_are_compatible(app, tmp_path):
    problems = list(compare_application(load_snapshot(), describe_application(app, tmp_path)))
    assert not problems, "\n".join(problems)


def test_every_promised_address_has_a_route(app):
    urls = app.url_map.bind("localhost")
    missing = [path for method, path in ADDRESSES if not urls.test(path.replace("<>", "1"), method)]
    assert missing == []


def test_every_address_in_an_email_template_is_promised():
    templates = (ROOT / "templates" / "mail").rglob("*.txt")
    linked = {("GET", path) for file in templates for path in list_linked_paths(file.read_text("utf-8"))}
    assert {("GET", "/rounds/<>/sign"), ("GET", "/verify/<>")} <= linked
    assert linked - ADDRESSES == set()


def test_response_field_with_a_default_is_still_promised_except_in_an_error():
    schemas = build_openapi_document()["components"]["schemas"]
    assert "collects_works" in schemas["Campaign"]["required"]
    assert "problems" not in schemas["Problem"]["required"]
    assert "passage" not in schemas["Fault"]["required"]
