"""The Japanese catalogue is complete and consistent, and the catalogue check detects missing translations."""

import io
from pathlib import Path

import pytest
from babel.messages.catalog import Catalog
from babel.messages.pofile import read_po

from portal.config.settings import ROOT
from tools import translations


@pytest.mark.integration
def test_shipped_catalogues_pass_the_translation_check(capsys: pytest.CaptureFixture[str]) -> None:
    status = translations.main([])
    assert status == 0, capsys.readouterr().out[-4000:]


@pytest.mark.integration
def test_messages_are_extracted_from_python_source_and_templates() -> None:
    messages = translations.extract_messages()
    assert len(messages) > 100
    folders = {name.split("/")[0] for message in messages for name, _line in message.locations}
    assert folders == {"portal", "templates"}
    assert messages.get("Published letters") is not None  # From a template.
    assert messages.get("The date cannot be before the dispatch date.") is not None  # An error message.
    assert messages.get("Destination") is not None  # A form label.


@pytest.mark.parametrize(
    ("po", "problem_count"),
    [
        ('msgid "Sign %(name)s"\nmsgstr "%(name)sの署名"\n', 0),
        ("", 1),
        ('msgid "Sign %(name)s"\nmsgstr ""\n', 1),
        ('#, fuzzy\nmsgid "Sign %(name)s"\nmsgstr "%(name)sの署名"\n', 1),
        ('msgid "Sign %(name)s"\nmsgstr "署名"\n', 1),
        ('msgid "Sign %(name)s"\nmsgstr "%(nmae)sの署名"\n', 1),
    ],
)
def test_catalogue_check_detects_missing_fuzzy_and_mismatched_translations(
    po: str, problem_count: int
) -> None:
    extracted = Catalog()
    extracted.add("Sign %(name)s", locations=[("portal/x.py", 1)])
    assert (
        len(translations.find_catalogue_problems(extracted, read_po(io.StringIO(po), locale="ja")))
        == problem_count
    )


def test_catalogue_check_rejects_empty_plural_translation() -> None:
    extracted = Catalog()
    extracted.add(("%(n)s work", "%(n)s works"), locations=[("portal/x.py", 1)])
    po = 'msgid "%(n)s work"\nmsgid_plural "%(n)s works"\nmsgstr[0] "{}"\n'
    assert (
        translations.find_catalogue_problems(
            extracted, read_po(io.StringIO(po.format("%(n)s作品")), locale="ja")
        )
        == []
    )
    assert (
        len(translations.find_catalogue_problems(extracted, read_po(io.StringIO(po.format("")), locale="ja")))
        == 1
    )


def test_catalogue_check_requires_every_plural_form_of_the_language():
    extracted = Catalog()
    extracted.add(("%(n)s work", "%(n)s works"), locations=[("portal/x.py", 1)])
    po = (
        'msgid ""\nmsgstr "Plural-Forms: nplurals=3; plural=n==1?0:n<5?1:2;\\n"\n\n'
        'msgid "%(n)s work"\nmsgid_plural "%(n)s works"\nmsgstr[0] "%(n)s dzieło"\nmsgstr[1] "%(n)s dzieła"\n'
    )
    assert len(translations.find_catalogue_problems(extracted, read_po(io.StringIO(po)))) == 1
    complete = read_po(io.StringIO(po + 'msgstr[2] "%(n)s dzieł"\n'))
    assert translations.find_catalogue_problems(extracted, complete) == []


@pytest.mark.parametrize(
    ("text", "path", "is_reported"),
    [
        ("Votes on this letter", "templates/x.html", True),
        ("Voting has closed.", "portal/x.py", True),
        ("Voting weight", "templates/x.html", False),
        ("Signing round %(vote)s", "templates/x.html", False),
        ("List votes", "portal/api/v1/rounds.py", False),
    ],
)
def test_vocabulary_check_reports_vote_in_page_messages(text: str, path: str, is_reported: bool) -> None:
    extracted = Catalog()
    extracted.add(text, locations=[(path, 1)])
    assert bool(translations.find_vocabulary_problems(extracted)) == is_reported


@pytest.mark.integration
def test_missing_translations_fail_check_only_if_catalogue_is_declared_complete(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    assert translations.main(["--collect", "fr"], tmp_path) == 0
    assert "fr: 0 of" in capsys.readouterr().out
    path = translations.catalogue("fr", tmp_path)
    po = path.read_text(encoding="utf-8")
    assert "nplurals=3; plural=(n == 0 || n == 1)" in po
    wrong = po.replace('msgid "Home"\nmsgstr ""', 'msgid "Home"\nmsgstr "Accueil %(name)s"')
    assert wrong != po
    path.write_text(wrong.replace('msgid "Campaigns"\nmsgstr ""', 'msgid "Campaigns"\nmsgstr "Dossiers"'))
    assert translations.main([], tmp_path) == 0  # A message without placeholders is not compared.
    assert "fr: 2 of" in capsys.readouterr().out
    path.write_text(
        po.replace('"Language: fr\\n"', '"Language: fr\\n"\n"X-Complete: yes\\n"'), encoding="utf-8"
    )
    assert translations.main([], tmp_path) == 1
    assert "not translated: Home" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("other", "term"),
    [
        ("重み", "議決権数"),
        ("投票", "署名受付"),
        ("催促", "リマインダー"),
        ("督促", "リマインダー"),
        ("リマインド", "リマインダー"),
        ("再通知", "リマインダー"),
        ("会員台帳", "会員一覧"),
        ("署名権者", "署名者"),
        ("ヨミ", "フリガナ"),
        ("要点書", "質問票"),
        ("ブリーフ", "質問票"),
        ("作品目録", "著作物目録"),
    ],
)
def test_japanese_uses_one_term_per_concept(other: str, term: str) -> None:
    """Legal readers assume that two different terms mean two different things."""
    paths = [
        translations.catalogue("ja"),
        *(ROOT / "portal/help/texts").glob("*.ja.*"),
        *(ROOT / "portal").rglob("*labels.py"),
    ]
    assert len(paths) > 5
    assert [path for path in paths if other in path.read_text(encoding="utf-8")] == [], f"use {term}"


@pytest.mark.parametrize(
    ("english", "japanese", "path", "is_reported"),
    [
        ("Works list", "作品リスト", "templates/x.html", True),
        ("Exhibit 1", "資料1", "templates/x.html", True),
        ("Enclosures", "添付資料", "templates/x.html", False),
        ("Declined", "署名を辞退", "templates/x.html", True),
        ("Decline invitation", "招待を辞退", "templates/x.html", False),
        ("%(n)s signed", "%(n)s者が署名", "templates/x.html", True),
        ("Publish revision", "この版を公開", "templates/x.html", True),
        ("Publish letter", "書簡を公開", "templates/x.html", False),
        ("Receipt", "受領証", "templates/x.html", True),
        ("Receipt", "受領証", "portal/signoffs/receipts/layouts/v1_labels.py", False),
    ],
)
def test_vocabulary_check_reports_variants_of_japanese_terms(
    english: str, japanese: str, path: str, is_reported: bool
) -> None:
    catalogue = Catalog()
    catalogue.add(english, japanese, locations=[(path, 1)])
    assert bool(translations.find_japanese_term_problems(catalogue, catalogue)) == is_reported


@pytest.mark.parametrize("staff", ["entered", "confirmed"])
def test_japanese_messages_add_no_honorific_to_staff_names(staff: str) -> None:
    """In polite Japanese (敬語), colleagues get no honorific when one addresses outsiders."""
    text = translations.catalogue("ja").read_text(encoding="utf-8")
    assert f"%({staff})sが" in text
    for honorific in ("様", " 様", "さん", "氏"):
        assert f"%({staff})s{honorific}" not in text


def test_japanese_catalogue_is_declared_complete() -> None:
    assert "ja" in translations.languages()
    assert translations.is_declared_complete(translations.catalogue("ja").read_bytes())
