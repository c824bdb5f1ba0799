"""A language is added by one file, its catalogue; nothing else lists the languages."""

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

from portal.config import ROOT
from tests.application.html_checks import page
from tools import translations

pytestmark = pytest.mark.integration

COPIED = ("portal", "templates", "static", "migrations", "tests")


def catalogue(code: str, only: tuple[str, ...] | None = None) -> Catalog:
    """A catalogue in which every text (or *only* those) is there, each plural form told apart."""
    made = Catalog(locale=code, header_comment="")
    for message in translations.extract_messages():
        if not message.id:
            continue
        singular = message.id[0] if isinstance(message.id, tuple) else message.id
        if only is not None and singular not in only:
            made.add(message.id, context=message.context)
        elif isinstance(message.id, tuple):
            forms = tuple(f"{code}{form}·{message.id[1]}" for form in range(made.num_plurals))
            made.add(message.id, forms, context=message.context)
        else:
            made.add(message.id, f"{code}·{message.id}", context=message.context)
    return made


def dropped(root: Path, code: str, made: Catalog) -> None:
    """The one file; and compiled, as ``make`` does with every catalogue that it finds."""
    folder = root / "portal" / "translations" / code / "LC_MESSAGES"
    folder.mkdir(parents=True)
    po = io.BytesIO()
    write_po(po, made)
    (folder / "messages.po").write_bytes(po.getvalue())
    with (folder / "messages.mo").open("wb") as file:
        write_mo(file, read_po(io.BytesIO(po.getvalue()), locale=code))


def _link(source: str, target: str) -> None:
    """No second copy of the typefaces, where the file system can share them."""
    try:
        os.link(source, target)
    except OSError:
        shutil.copy2(source, target)


@pytest.fixture(scope="module")
def told(tmp_path_factory: pytest.TempPathFactory) -> dict:
    """What a copy of the portal says that has Arabic whole, and Polish and Brazilian in part."""
    root = tmp_path_factory.mktemp("copy")
    for name in COPIED:
        shutil.copytree(
            ROOT / name,
            root / name,
            copy_function=_link,
            ignore=shutil.ignore_patterns("node_modules", "*.pyc.*"),
        )
    dropped(root, "ar", catalogue("ar"))
    dropped(root, "pl", catalogue("pl", only=("%(n)s work submitted.",)))
    dropped(root, "pt_BR", catalogue("pt_BR", only=("Home",)))
    data = tmp_path_factory.mktemp("data")
    done = subprocess.run(
        [sys.executable, "-m", "tests.application.third_language", str(data)],
        cwd=root,
        env={**os.environ, "PYTHONPATH": str(root), "LC_ALL": "pl_PL.UTF-8", "PYTHONDONTWRITEBYTECODE": "1"},
        capture_output=True,
        text=True,
        check=False,
        timeout=120,
    )
    assert done.returncode == 0, done.stderr[-3000:]
    answer: dict = json.loads(done.stdout)
    assert answer["folder"].startswith(str(root))
    return answer


def test_the_languages_are_those_of_the_catalogues(told: dict) -> None:
    assert told["languages"] == ["en", "ar", "ja", "pl", "pt-BR"]
    assert told["terminal"] == "pl"
    assert told["person"] == "ar"
    assert told["switched"] == "pt-BR"


def test_pages_speak_it_and_run_its_way(told: dict) -> None:
    for tag, way in {"en": "ltr", "ja": "ltr", "ar": "rtl", "pl": "ltr", "pt-BR": "ltr"}.items():
        html = told["pages"][tag]
        page(html)
        assert f'<html lang="{tag}" dir="{way}"' in html
    assert "ar·Verify a letter" in told["pages"]["ar"]
    assert "Verify a letter" in told["pages"]["pl"]
    assert "·Verify a letter" not in told["pages"]["pl"]  # not translated: English


def test_the_switcher_offers_each_by_its_own_name(told: dict) -> None:
    switcher = re.search(r'<select id="shown-language".*?</select>', told["pages"]["en"], re.DOTALL)
    assert switcher is not None
    offered = dict(re.findall(r'<option value="([^"]+)" lang="\1"(?: selected)?>([^<]+)<', switcher.group()))
    assert offered == {
        "en": "English", "ar": "العربية", "ja": "日本語", "pl": "Polski", "pt-BR": "Português (Brasil)",
    }  # fmt: skip
    form = re.search(r'<select[^>]*id="language".*?</select>', told["account"], re.DOTALL)
    assert form is not None
    assert re.findall(r'value="([^"]+)"', form.group()) == ["en", "ar", "ja", "pl", "pt-BR"]


def test_its_own_plural_forms_are_used(told: dict) -> None:
    forms = {tag: [text.split("·")[0] for text in texts] for tag, texts in told["plurals"].items()}
    # For 0, 1, 2, 5, 11, 100. Arabic has zero, one, two, few, other, many, in the order of its catalogue's
    # head; Polish one, few, many.
    assert forms["ar"] == ["ar0", "ar1", "ar2", "ar3", "ar5", "ar4"]
    assert forms["pl"] == ["pl2", "pl0", "pl1", "pl2", "pl2", "pl2"]
    # Not translated: English, in the form that the language itself counts by (Brazilian has 0 in the singular).
    assert told["plurals"]["pt-BR"][1:] == told["plurals"]["en"][1:]
    assert told["plurals"]["en"][1] == "1 work submitted."


def test_what_is_not_translated_is_english(told: dict) -> None:
    assert told["home"] == {
        "en": "Home", "ar": "ar·Home", "ja": "ホーム", "pl": "Home", "pt-BR": "pt_BR·Home",
    }  # fmt: skip
    assert told["mail"]["pl"] == told["mail"]["en"]
    assert told["mail"]["ar"].startswith("ar·")


def test_dates_are_written_its_way(told: dict) -> None:
    assert told["day"] == {
        "en": "26 Nov 2026", "ar": "26\u200f/11\u200f/2026", "ja": "2026年11月26日", "pl": "26 lis 2026",
        "pt-BR": "26 de nov. de 2026",
    }  # fmt: skip
