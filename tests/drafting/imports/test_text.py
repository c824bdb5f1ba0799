"""Markdown, plain text and pasted HTML become a letter, and every loss is reported."""

from dataclasses import replace

import pytest

from portal.core.errors import ValidationError
from portal.drafting.imports.conventions import is_closing, is_salutation
from portal.drafting.imports.html import read_html
from portal.drafting.imports.languages import detect_language
from portal.drafting.imports.losses import Loss
from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import build_letter, import_file, import_text
from tests.support.drafting.letters import ENGLISH, GERMAN, JAPANESE, WORD_HTML, to_source


def losses(imported):
    return {notice.loss.value: notice.examples for notice in imported.notices}


def test_imported_english_letter_keeps_its_structure():
    imported = import_text(ENGLISH, markdown=True)
    assert (list(imported.texts), imported.notices) == (["en"], ())
    expected = (
        ENGLISH.replace("**Re: Harbour fees for 2027**", "# Harbour fees for 2027 {.re}")
        .replace("Commissioner,", "Commissioner, {.salutation}")
        .replace("Defer the fees.", "Defer the fees. {.list}")
        .replace("sincerely,", "sincerely, {.closing}")
    )
    assert to_source(imported) == expected.replace("\n\n", "\n")
    assert import_text(ENGLISH) == imported, "pasted as plain text"


@pytest.mark.parametrize(
    ("text", "language", "start", "end", "preamble"),
    [
        (GERMAN, "de", "# Betreff: Hafengebühren für das Jahr 2027 {.plain}\nVerband der Hafenbetriebe", "Grüßen {.closing}\n", ""),
        (JAPANESE, "ja", "# 港湾使用料の改定に関する要望書 {.plain}\n拝啓 {.salutation}\n時下ますますご清栄のこととお慶び申し上げます。\nさて、**「新料金」**の", "以上 {.closing}\n", "2026年12月1日"),
    ],
    ids=["de", "ja"],
)  # fmt: skip
def test_subject_salutation_closing_and_preamble_are_recognized(text, language, start, end, preamble):
    imported = import_text(text, markdown=True)
    assert list(imported.texts) == [language]
    assert to_source(imported).startswith(start)
    assert to_source(imported).endswith(end)
    assert losses(imported).get("preamble", ("",)) == (preamble,)


def test_a_wrapped_email_keeps_only_its_real_line_breaks():
    text = (
        "Subject: Fees\nDear Sir or Madam,\nWe write about the fees that your office announced in November, which\n"
        "our members cannot pay.\n\nKind regards,\nAiko Mori\nChair"
    )
    assert to_source(import_text(text)) == (
        "# Fees {.labelled}\nDear Sir or Madam, {.salutation}\n"
        "We write about the fees that your office announced in November, which our members cannot pay.\n"
        "Kind regards, {.closing}\n"
    )
    assert losses(import_text(text)) == {"preamble": ("Aiko Mori Chair",), "line_breaks": ()}


def test_text_without_salutation_or_closing_is_imported_in_full():
    imported = import_text("Short first line\n\nSecond line.\n\nBerth\tFee\nNorth\t12")
    assert (
        to_source(imported)
        == "#  {.unprinted}\nShort first line\nSecond line.\n| Berth | Fee |\n| North | 12 |\n"
    )


def test_other_markdown_is_converted_or_reported():
    text = (
        "Fees\n====\n\n_One_ __two__ <https://a.example> [three][r][^n] ~~old~~ ![Map](m.png) [x](javascript:alert(1))"
        " a\u200bb.\n\n1. a\n1. b\n\nA | B\n--|--\n1 \\| 2 | 3\n\n[r]: https://b.example\n[^n]: A *note*.\n"
    )
    imported = import_text(text, markdown=True)
    assert to_source(imported) == (
        "# Fees {.plain}\n*One* **two** [https://a.example](https://a.example) [three](https://b.example)^[A *note*.] x ab.\n"
        "1. a {.list}\n2. b\n| A | B |\n|---|---|\n| 1 &#124; 2 | 3 |\n"
    )
    assert losses(imported) == {
        "struck_text": ("old",), "image": ("Map",), "link": ("javascript:alert(1)",), "invisible": (),
    }  # fmt: skip


def test_full_width_list_numbers_become_a_list():
    text = "次のとおり要望します。\n\n１．延期すること。\n\u3000（１）旅客船\n２\u3000公表すること。\n\n１．５倍になります。\n"
    assert to_source(import_text(text)).endswith(
        "1. 延期すること。 {.list}\n    (1) 旅客船\n2. 公表すること。\n１．５倍になります。\n"
    )


def test_bracket_at_the_start_of_an_english_line_is_not_a_list_number():
    assert "(see part 5)—which" in to_source(
        import_text("The rule (see part\n5)—which is new.", markdown=True)
    )


def test_an_overwide_table_becomes_paragraphs():
    imported = import_text("|" + "x|" * 13, markdown=True)
    assert to_source(imported).count("x") == 13
    assert list(losses(imported)) == ["wide_table"]


DOCS_HTML = """<meta charset="utf-8"><b style="font-weight:normal;" id="docs-internal-guid-1"><h2><span>Effect</span></h2>
<p><span style="font-weight:400">Plain </span><span style="font-weight:700">bold</span> <a href="https://a.example"><span style="text-decoration:underline">link</span></a></p>
<ol><li aria-level="1"><p><span>One</span></p></li><ol><li aria-level="2" style="list-style-type:lower-alpha"><p>Sub</p></li></ol><li><p>Two</p></li></ol>
<table><tr><td colspan="2"><p>Wide</p></td><td>C</td></tr><tr><td><p>a</p><p>b</p></td><td></td><td>c</td></tr></table></b>"""


@pytest.mark.parametrize(
    ("html", "expected", "lost"),
    [
        (WORD_HTML, "An area of 3 m² is **too small**.^[The *survey*.]\n4. Defer {.list}\n    (a) ferries\n- Meet\n", ["list_labels"]),
        (DOCS_HTML, "Plain **bold** [link](https://a.example)\n1. One {.list}\n    a. Sub\n2. Two\n| Wide |  | C |\n| a<br>b |  | c |\n", ["merged_cells"]),
        ('<p onclick="x()">A <script>alert(1)</script><a href="javascript:x()">b</a> <a href="data:text/html,x">c</a> <a href="mailto:d@a.example">d</a><img src="x"></p>', "A b c [d](mailto:d@a.example)\n", ["image", "link"]),
        ('<p><input type="checkbox" checked> <span style="font-family:Wingdings">¨</span> <span style="text-transform:uppercase">nlfa</span> <span style="font-variant:small-caps">a</span></p>', "⊠ ☐ NLFA a\n", ["small_capitals"]),
    ],
    ids=["Word", "Google Docs", "hostile", "form"],
)  # fmt: skip
def test_pasted_html_is_converted_to_supported_markup(html, expected, lost):
    imported = build_letter(read_html(html))
    assert to_source(imported).partition("\n")[2] == expected
    assert list(losses(imported)) == lost


def test_too_deeply_nested_html_is_rejected():
    with pytest.raises(ValidationError, match="formatting is too complex"):
        read_html("<div>" * 3_000 + "The end.")


@pytest.mark.parametrize(
    ("text", "encoding", "shown"),
    [
        (JAPANESE, "cp932", ["Shift_JIS (Windows)"]),
        (JAPANESE, "euc_jp", ["EUC-JP"]),
        (GERMAN, "cp1252", ["Windows-1252"]),
        (GERMAN, "utf-16", []),
        (JAPANESE, "utf-8-sig", []),
    ],
    ids=lambda value: str(value)[:9],
)
def test_text_file_is_imported_and_guessed_encoding_is_shown(text, encoding, shown):
    imported = import_file(text.replace("\n", "\r\n").encode(encoding), "letter.md")
    assert replace(imported, notices=()) == replace(import_text(text, markdown=True), notices=())
    assert [name for one in imported.notices if one.loss is Loss.encoding for name in one.examples] == shown


@pytest.mark.parametrize(
    ("data", "name", "cause"),
    [
        (b"", "a.docx", "There is no text to import"),
        (b"PK\3\4 cut off", "a.docx", "damaged"),
        (b"\xd0\xcf\x11\xe0", "a.docx", "password"),
        (b"x" * (10 * 2**20 + 1), "a.txt", "larger than 10 MB"),
        (b"word " * 50_000, "a.txt", "120,000 characters or fewer"),
        (b"%PDF-1.7", "a.docx", "damaged or is not a PDF"),
        (b"a,b", "a.csv", "Choose a PDF, Word"),
        (b"\x80\x01\x02\xff", "a.txt", "Save it as UTF-8"),
        (b"Dear\0Minister", "a.txt", "Save it as UTF-8"),
    ],
    ids=lambda value: str(value)[:16],
)
def test_unimportable_file_is_rejected_with_cause(data, name, cause):
    with pytest.raises(ValidationError, match=cause):
        import_file(data, name)


@pytest.mark.parametrize(
    ("text", "language"),
    [
        ("Nous vous demandons de reporter les frais pour une année.", "fr"),
        ("Le pedimos que aplace las tasas para los puertos del norte.", "es"),
        ("Example Motion Labs, Inc. に要望いたします。", "ja"),
        ("我们请求推迟征收港口费用。", "zh"),
        ("항만 요금 인상을 연기해 주십시오.", "ko"),
        ("We write for 髙橋映像株式会社 and the other members of the association.", "en"),
    ],
)
def test_language_of_imported_text_is_detected(text, language):
    assert detect_language(text) == language


def test_ordinary_sentence_is_not_taken_for_salutation_or_closing():
    assert is_salutation("Dear Mr. Mori and Dr. Okafor:")
    assert not is_salutation("Dear prices are hurting printers. We ask you to act.")
    assert not is_salutation("Minister Mori announced the fees in November")
    assert not is_closing("Yours is the only office that can act.")


def test_reference_label_stays_in_the_subject():
    imported = import_text("Ref.: Fees\n\nPlease defer the fees.", parts=[Part.subject, Part.body])
    assert to_source(imported).startswith("# Ref.: Fees {.plain}\n")
