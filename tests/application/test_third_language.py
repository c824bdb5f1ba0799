"""Adding a catalogue file is enough to add a language. Nothing else lists the languages."""

import io
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from babel.messages.catalog import Catalog
from babel.messages.mofile import write_mo
from babel.messages.pofile import read_po, write_po

from portal.config.settings import ROOT
from tests.support.html_checks import page
from tools import translations

pytestmark = pytest.mark.integration

COPIED = ("portal", "templates", "static", "migrations", "tests", "tools")


def build_catalogue(code: str, only: tuple[str, ...] | None = None) -> Catalog:
    """Return a catalogue that translates every message (or *only* those), with distinct plural forms."""
    catalogue = Catalog(locale=code, header_comment="")
    for message in translations.extract_messages():
        if not message.id:
            continue
        singular = message.id[0] if isinstance(message.id, tuple) else message.id
        if only is not None and singular not in only:
            catalogue.add(message.id, context=message.context)
        elif isinstance(message.id, tuple):
            forms = tuple(f"{code}{form}·{message.id[1]}" for form in range(catalogue.num_plurals))
            catalogue.add(message.id, forms, context=message.context)
        else:
            catalogue.add(message.id, f"{code}·{message.id}", context=message.context)
    return catalogue


def install_catalogue(root: Path, code: str, catalogue: Catalog) -> None:
    """Write a catalogue into the copy at *root* and compile it, as ``make`` does."""
    folder = root / "portal" / "translations" / code / "LC_MESSAGES"
    folder.mkdir(parents=True)
    po = io.BytesIO()
    write_po(po, catalogue)
    (folder / "messages.po").write_bytes(po.getvalue())
    with (folder / "messages.mo").open("wb") as file:
        write_mo(file, read_po(io.BytesIO(po.getvalue()), locale=code))


def _link(source: str, target: str) -> None:
    """Hard-link a file where the file system allows it, to avoid copying the fonts."""
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)


@pytest.fixture(scope="module")
def rendered(tmp_path_factory: pytest.TempPathFactory) -> dict:
    """Return the output of a copy of the portal with complete Arabic and partial Polish and Brazilian Portuguese."""
    root = tmp_path_factory.mktemp("copy")
    for name in COPIED:
        shutil.copytree(
            ROOT / name,
            root / name,
            copy_function=_link,
            ignore=shutil.ignore_patterns("node_modules", "*.pyc.*"),
        )
    install_catalogue(root, "ar", build_catalogue("ar"))
    install_catalogue(root, "pl", build_catalogue("pl", only=("%(n)s work",)))
    install_catalogue(root, "pt_BR", build_catalogue("pt_BR", only=("Home",)))
    data = tmp_path_factory.mktemp("data")
    process = subprocess.run(
        [sys.executable, "-m", "tests.application.third_language", str(data)],
        cwd=root,
        env={**os.environ, "PYTHONPATH": str(root), "LC_ALL": "pl_PL.UTF-8", "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )
    assert process.returncode == 0, process.stderr[-3000:]
    report: dict = json.loads(process.stdout)
    assert report["folder"].startswith(str(root))
    return report


def test_added_catalogue_makes_language_available_to_users_and_cli(rendered: dict) -> None:
    assert rendered["languages"] == ["en", "ar", "ja", "pl", "pt-BR"]
    assert rendered["terminal"] == "pl"
    assert rendered["person"] == "ar"
    assert rendered["switched"] == "pt-BR"


def test_pages_use_added_language_and_its_text_direction(rendered: dict) -> None:
    for tag, direction in {"en": "ltr", "ja": "ltr", "ar": "rtl", "pl": "ltr", "pt-BR": "ltr"}.items():
        html = rendered["pages"][tag]
        page(html)
        assert f'<html lang="{tag}" dir="{direction}"' in html
    assert "ar·Verify a letter" in rendered["pages"]["ar"]
    assert "Verify a letter" in rendered["pages"]["pl"]
    assert "·Verify a letter" not in rendered["pages"]["pl"]  # Untranslated, so in English.


def test_language_switcher_lists_added_languages_by_native_name(rendered: dict) -> None:
    switcher = re.search(r'<select id="shown-language".*?</select>', rendered["pages"]["en"], re.DOTALL)
    assert switcher is not None
    options = dict(re.findall(r'<option value="([^"]+)" lang="\1"(?: selected)?>([^<]+)<', switcher.group()))
    assert options == {
        "en": "English",
        "ar": "العربية",
        "ja": "日本語",
        "pl": "Polski",
        "pt-BR": "Português (Brasil)",
    }
    select = re.search(r'<select[^>]*id="language".*?</select>', rendered["account"], re.DOTALL)
    assert select is not None
    assert re.findall(r'value="([^"]+)"', select.group()) == ["en", "ar", "ja", "pl", "pt-BR"]


def test_added_language_uses_its_own_plural_forms(rendered: dict) -> None:
    forms = {tag: [text.split("·")[0] for text in texts] for tag, texts in rendered["plurals"].items()}
    # The counts are 0, 1, 2, 5, 11 and 100. In the order of the catalogue's header, Arabic has the forms zero,
    # one, two, few, many and other. Polish has one, few and many.
    assert forms["ar"] == ["ar0", "ar1", "ar2", "ar3", "ar4", "ar5"]
    assert forms["pl"] == ["pl2", "pl0", "pl1", "pl2", "pl2", "pl2"]
    # The English fallback follows the language's plural rule. In Brazilian Portuguese, 0 is singular.
    assert rendered["plurals"]["pt-BR"][1:] == rendered["plurals"]["en"][1:]
    assert rendered["plurals"]["en"][1] == "1 work"


def test_untranslated_messages_fall_back_to_english(rendered: dict) -> None:
    assert rendered["home"] == {
        "en": "Home",
        "ar": "ar·Home",
        "ja": "ホーム",
        "pl": "Home",
        "pt-BR": "pt_BR·Home",
    }
    assert rendered["mail"]["pl"] == rendered["mail"]["en"]
    assert rendered["mail"]["ar"].startswith("ar·")


def test_dates_are_formatted_for_added_language(rendered: dict) -> None:
    assert rendered["day"] == {
        "en": "26 Nov 2026",
        "ar": "26\u200f/11\u200f/2026",
        "ja": "2026年11月26日",
        "pl": "26 lis 2026",
        "pt-BR": "26 de nov. de 2026",
    }
