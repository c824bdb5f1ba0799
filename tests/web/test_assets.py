"""The bundled style sheet and script, vendored files and response compression."""

import gzip
import re
import subprocess
import tomllib
from hashlib import sha256

import pytest
from flask import Flask
from flask.testing import FlaskClient

from portal.config.settings import ROOT
from portal.web import assets
from tests.support.programs import npm_packages

STATIC = ROOT / "static"


@pytest.mark.parametrize("kind", ["css", "js"])
def test_hashed_asset_is_linked_cached_immutably_and_compressed(app: Flask, kind: str) -> None:
    client = app.test_client()
    page = client.get("/verify").text
    match = re.search(rf"/assets/rensho-[0-9a-f]{{20}}\.{kind}", page)
    assert match
    response = client.get(match.group())
    assert response.headers["Cache-Control"] == "public, max-age=31536000, immutable"
    assert response.headers["X-Content-Type-Options"] == "nosniff"
    compressed = client.get(match.group(), headers={"Accept-Encoding": "gzip"})
    assert compressed.headers["Content-Encoding"] == "gzip"
    assert gzip.decompress(compressed.data) == response.data
    assert len(compressed.data) < len(response.data) / 2
    assert "Accept-Encoding" in response.headers["Vary"]


def test_malformed_asset_name_returns_404(app: Flask) -> None:
    assert app.test_client().get("/assets/rensho-0.css").status_code == 404


def test_asset_hash_of_other_version_is_served_uncached(app):
    """Pages of another version must keep working during a rolling upgrade."""
    for kind in ("css", "js"):
        response = app.test_client().get(f"/assets/rensho-00000000000000000000.{kind}")
        assert (response.status_code, response.headers["Cache-Control"]) == (200, "no-store")
        assert len(response.data) > 5_000


def test_every_used_css_custom_property_is_defined() -> None:
    text = assets.bundle_css(STATIC)
    defined = set(re.findall(r"(--[\w-]+):", text))
    used = set(re.findall(r"var\((--[\w-]+)\)", text))
    assert used - defined == set()
    assert len(re.findall(r"--color-", text.partition("\n")[0])) < 80, "unused design tokens are left out"


def test_asset_name_depends_on_content() -> None:
    assert assets.build_asset("x", "css", "a{}").name != assets.build_asset("x", "css", "b{}").name
    assert assets.build_asset("x", "css", "a{}") == assets.build_asset("x", "css", "a{}")


@pytest.mark.asvs("15.1.2")
def test_vendored_files_match_manifest() -> None:
    manifest = tomllib.loads((STATIC / "vendor" / "VENDOR.toml").read_text("utf-8"))["file"]
    for entry in manifest:
        data = (STATIC / "vendor" / entry["path"]).read_bytes()
        assert sha256(data).hexdigest() == entry["sha256"], entry["path"]
        assert (STATIC / "vendor" / entry["path"]).parent.joinpath("LICENSE").exists()
    actual_paths = {
        str(path.relative_to(STATIC / "vendor")) for path in (STATIC / "vendor").rglob("*") if path.is_file()
    }
    listed_paths = {entry["path"] for entry in manifest}
    assert {path for path in actual_paths if not path.endswith(("LICENSE", "VENDOR.toml"))} == listed_paths


@pytest.mark.variation
def test_compressed_page_length_is_randomized(app: Flask) -> None:
    app.test_client_class = FlaskClient  # The validating client cannot read compressed pages.
    client = app.test_client()
    plain = client.get("/verify")
    assert "Content-Encoding" not in plain.headers
    lengths = set()
    for _ in range(20):
        compressed = client.get("/verify", headers={"Accept-Encoding": "gzip"}, buffered=True)
        assert "<h1>" in gzip.decompress(compressed.data).decode()
        lengths.add(len(compressed.data))
    assert max(lengths) < len(plain.data) / 2
    assert len(lengths) > 5, "a constant length would leak the page's content"


def test_every_colour_has_its_light_value_in_browsers_without_light_dark():
    text = (STATIC / "css" / "10-roles.css").read_text("utf-8")
    roles, _, rest = text.partition("@supports not (color: light-dark(#000, #fff))")
    light = dict(re.findall(r"(--[\w-]+): light-dark\((.+?), ", roles))
    assert len(light) == assets.bundle_css(STATIC).count("light-dark(") - 1, "use light-dark() only in a role"
    assert dict(re.findall(r"(--[\w-]+): (.+);", rest.partition("\n}")[0])) == light


@pytest.mark.integration
def test_styles_and_scripts_use_only_what_supported_browsers_have():
    packages = npm_packages()
    command = [packages / ".bin" / "eslint", "--config", ROOT / "tests" / "browser" / "eslint.config.mjs"]
    result = subprocess.run(
        [*command, "static/css", "static/js", "static/vendor"],
        cwd=ROOT,
        capture_output=True,
        text=True,
        check=False,
    )
    assert result.returncode == 0, result.stdout + result.stderr
