"""Style sheet and script as browsers get them; what came from elsewhere is what VENDOR.toml says."""

import gzip
import re
import tomllib
from hashlib import sha256

import pytest
from flask import Flask
from flask.testing import FlaskClient

from portal.config import ROOT
from portal.web import assets

STATIC = ROOT / "static"


@pytest.mark.parametrize("kind", ["css", "js"])
def test_a_page_names_the_file_and_browsers_keep_it(app: Flask, kind: str) -> None:
    client = app.test_client()
    page = client.get("/verify").text
    found = re.search(rf"/assets/rensho-[0-9a-f]{{20}}\.{kind}", page)
    assert found
    answer = client.get(found.group())
    assert answer.headers["Cache-Control"] == "public, max-age=31536000, immutable"
    assert answer.headers["X-Content-Type-Options"] == "nosniff"
    packed = client.get(found.group(), headers={"Accept-Encoding": "gzip"})
    assert packed.headers["Content-Encoding"] == "gzip"
    assert gzip.decompress(packed.data) == answer.data
    assert len(packed.data) < len(answer.data) / 2
    assert "Accept-Encoding" in answer.headers["Vary"]


def test_another_name_is_not_there(app: Flask) -> None:
    assert app.test_client().get("/assets/rensho-0.css").status_code == 404


def test_a_page_of_another_version_has_its_style_while_nodes_are_renewed(app):
    for kind in ("css", "js"):
        answer = app.test_client().get(f"/assets/rensho-00000000000000000000.{kind}")
        assert (answer.status_code, answer.headers["Cache-Control"]) == (200, "no-store")
        assert len(answer.data) > 5_000


def test_every_custom_property_that_is_used_is_defined() -> None:
    text = assets.bundle_css(STATIC)
    defined = set(re.findall(r"(--[\w-]+):", text))
    used = set(re.findall(r"var\((--[\w-]+)\)", text))
    assert used - defined == set()
    assert len(re.findall(r"--color-", text.partition("\n")[0])) < 80, "unused design tokens are left out"


def test_the_name_changes_with_the_bytes() -> None:
    assert assets.build_asset("x", "css", "a{}").name != assets.build_asset("x", "css", "b{}").name
    assert assets.build_asset("x", "css", "a{}") == assets.build_asset("x", "css", "a{}")


@pytest.mark.asvs("15.1.2")
def test_vendored_files_are_what_the_list_says() -> None:
    listed = tomllib.loads((STATIC / "vendor" / "VENDOR.toml").read_text("utf-8"))["file"]
    for one in listed:
        data = (STATIC / "vendor" / one["path"]).read_bytes()
        assert sha256(data).hexdigest() == one["sha256"], one["path"]
        assert (STATIC / "vendor" / one["path"]).parent.joinpath("LICENSE").exists()
    there = {
        str(path.relative_to(STATIC / "vendor")) for path in (STATIC / "vendor").rglob("*") if path.is_file()
    }
    kept = {one["path"] for one in listed}
    assert {path for path in there if not path.endswith(("LICENSE", "VENDOR.toml"))} == kept


def test_pages_are_compressed_and_never_twice_as_long_as_before(app: Flask) -> None:
    app.test_client_class = FlaskClient  # the one that proofs pages reads plain ones only
    client = app.test_client()
    plain = client.get("/verify")
    assert "Content-Encoding" not in plain.headers
    lengths = set()
    for _ in range(20):
        packed = client.get("/verify", headers={"Accept-Encoding": "gzip"}, buffered=True)
        assert "<h1>" in gzip.decompress(packed.data).decode()
        lengths.add(len(packed.data))
    assert max(lengths) < len(plain.data) / 2
    assert len(lengths) > 5, "the length would tell what is in the page"
