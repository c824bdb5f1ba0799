"""Text copied from a PDF is repaired, and other plain text is left alone."""

import pytest

from portal.document.inline import to_plain_text
from portal.drafting.imports.html import read_html
from portal.drafting.imports.losses import Loss
from portal.drafting.imports.markdown import repair_pasted_lines
from portal.drafting.imports.reader import import_text, read_text

FIRST = "Our members have read the new tariff with care, and they fear that the"
SECOND = "smaller yards will not be able to pay it before the start of the next"
SENTENCE = f"{FIRST} {SECOND} season."
WRAPPED = f"{FIRST}\n{SECOND}\nseason."


def texts(body):
    return [to_plain_text(entry.text) for entry in body.entries]


@pytest.mark.parametrize("number", ["Page 1 of 2", "- 1 -", "\n1\n\n\f", "1 / 2 ページ"])
def test_sentence_continues_across_a_page_number(number):
    body = read_text(f"Dear Sir,\n{FIRST}\n{SECOND}\n{number}\nseason.\nPlease reply.")
    assert texts(body) == ["Dear Sir,", SENTENCE, "Please reply."]
    assert set(body.losses) == {(Loss.header, number.strip()), (Loss.line_breaks, "")}


def test_repeated_header_is_kept_only_on_the_first_page():
    body = read_text(f"Yard tariff\n{FIRST}\n{SECOND}\nPage 1\nYard tariff\nseason.")
    assert texts(body) == ["Yard tariff", SENTENCE]
    assert (Loss.header, "Yard tariff") in body.losses


@pytest.mark.parametrize(
    ("split", "joined"),
    [
        ("in-\ncrease", "increase"),
        ("long-\nterm", "long-term"),
        ("non-\nEU", "non-EU"),
        ("short-\nand long-term", "short- and long-term"),
        ("www.tari-\nff.example", "www.tari-ff.example"),
    ],
)
def test_only_a_dividing_hyphen_is_dropped_and_reported(split, joined):
    body = read_text(f"{WRAPPED}\n{FIRST} {split} hurts.")
    assert texts(body) == [SENTENCE, f"{FIRST} {joined} hurts."]
    assert any(example for _, example in body.losses) == ("-" not in joined)


@pytest.mark.parametrize("marker", ["1. ", "1.\n\n"])
def test_list_item_does_not_swallow_the_following_text(marker):
    body = read_text(f"Dear Sir,\n\n{marker}{WRAPPED}\nPlease reply.\nYours faithfully,")
    assert texts(body) == ["Dear Sir,", SENTENCE, "Please reply.", "Yours faithfully,"]
    assert body.entries[1].number == 1


def test_japanese_is_joined_without_spaces():
    lines = [
        "当協会は、新しい料金表について会員の意見を取りまと",
        "めましたので、施行の時期を見直していただくよう要",
        "望します。",
    ]
    body = read_text("\n".join(["要望書", *lines, "ご検討ください。", "以上"]))
    assert texts(body) == ["要望書", "".join(lines), "ご検討ください。", "以上"]


def test_continuation_header_is_removed():
    head = "Mr Lee Hart\nMay 4, 2026"
    body = read_text(f"{head}\n{FIRST}\n{head}\nPage 2\n{SECOND}\nseason.")
    assert texts(body) == [*head.split("\n"), SENTENCE]


def test_figures_are_not_page_numbers():
    cells = ["North", "1", "South", "2"]
    assert texts(read_text("\n".join([WRAPPED] * 4 + cells))) == [SENTENCE] * 4 + cells


@pytest.mark.parametrize(
    "text",
    [
        "A crate of 10*20*30 cm, 2**3**4 or (a)*(b)*(c)",
        "Leser*innen und Autor*innen",
        r"See \\files\tariff, `draft` and &copy;",
        f"{SENTENCE}\nPage 2\n{SENTENCE}",
        "Federation of Northern Boatyards and Marinas\noffice@yards.example",
    ],
)
def test_other_text_is_unchanged(text):
    body = read_text(text)
    assert (texts(body), body.losses) == (text.split("\n"), [])


def test_emphasis_around_words_is_still_read():
    assert texts(read_text("*One*, **two** and これは**重要**です")) == ["One, two and これは重要です"]


def test_html_with_a_paragraph_for_each_line_is_rejoined():
    body = repair_pasted_lines(read_html(f"<p>{FIRST}</p><p>{SECOND}</p><p>season.</p>"))
    assert texts(body) == [SENTENCE]


@pytest.mark.parametrize("page_break", ["", "\n\f", "Page 1 of 2\n"])
@pytest.mark.parametrize("gap", [" ", "\n\n"])
def test_footnotes_are_reported_and_follow_the_interrupted_paragraph(gap, page_break):
    first = FIRST.replace("tariff", "tariff1").replace("care,", "care,2")
    notes = ["1 Harbour Notice 12.", "2 Minutes of May."]
    foot = f"{notes[0]}\n2{gap}Minutes of May.\n{page_break}"
    body = read_text(f"{first}\n{SECOND}\n\n{foot}season.\nPlease reply.")
    assert texts(body) == [f"{first} {SECOND} season.", *notes, "Please reply."]
    assert [text for loss, text in body.losses if loss is Loss.page_footnotes] == notes


def test_number_that_is_not_cited_starts_no_footnote():
    body = read_text(f"{FIRST}\n{SECOND}\n2 Januaries.\n\fPlease reply.")
    assert texts(body) == [f"{FIRST} {SECOND} 2 Januaries.", "Please reply."]


@pytest.mark.parametrize("bullet", ["\uf0b7 ", "\uf0b7\n\n", "\uf0a7\t"])
def test_symbol_font_bullets_make_a_list(bullet):
    body = read_text(f"{bullet}{WRAPPED}\n{bullet}{WRAPPED}")
    assert [(entry.kind.name, entry.text) for entry in body.entries] == [("item", SENTENCE)] * 2


def test_stacked_bullets_are_reported_and_do_not_split_a_sentence():
    body = read_text(f"\uf0b7 {FIRST}\n\n\f\uf0b7\n\n\uf0b7\n\n{SECOND}\nseason.")
    assert texts(body) == [SENTENCE]
    assert (Loss.detached_bullets, SECOND) in body.losses


def test_indented_passage_has_its_own_margin():
    lines = ["Each berth is charged by the day at both", "Northport and the quays that lie to the", "south."]
    assert texts(read_text("\n".join([WRAPPED, *lines]))) == [SENTENCE, " ".join(lines)]


@pytest.mark.parametrize(("link", "losses"), [("[the tariff][Fees]", []), ("it", [Loss.missing_text])])
def test_link_definition_is_missing_only_if_it_is_not_cited(link, losses):
    letter = import_text(f"Dear Sir,\n\nWe have read {link}.\n\n[fees]: https://port.example/fees")
    assert [notice.loss for notice in letter.notices] == losses


@pytest.mark.parametrize("mark", ["*", "**", "†", "‡", "※", "＊", "*1"])
@pytest.mark.parametrize("gap", ["", " "])
def test_note_with_a_symbol_is_reported_and_keeps_its_mark(mark, gap):
    first, note = FIRST.replace("care,", f"care,{mark}"), f"{mark}{gap}Minutes of May."
    source = f"{first}\n{SECOND}\n{note}\nPage 1 of 2\nseason."
    html = "".join(f"<p>{line}</p>" for line in f"{source}\nPlease reply.\n{WRAPPED}".split("\n"))
    for body in (read_text(source), repair_pasted_lines(read_html(html))):
        assert texts(body)[:2] == [f"{first} {SECOND} season.", note]
        assert (Loss.page_footnotes, note) in body.losses
    assert not {Loss.missing_text, Loss.added_text} & {n.loss for n in import_text(source).notices}


@pytest.mark.parametrize(
    ("text", "notes"),
    [
        ("Fees rose.*\n* Two yards differ.", ["* Two yards differ."]),
        ("使用料※の改定に反対します。\n※昨年の告示による。", ["※昨年の告示による。"]),
        ("使用料*の改定に反対します。\n* 昨年の告示", ["* 昨年の告示"]),
        ("Fees rose.* We ask:\n* a freeze\n* a review\nDo reply.\n* In May.", ["* In May."]),
        ("改定に反対します。\n※回答は不要です。", []),
        (f"{WRAPPED}\nA box is 20*30, 20* 30 or 20 * 30.\n* Freeze the fee.", []),
        ("We *do* object, as do Händler*innen.\n* Freeze the fee.", []),
        ("It is a 5* yard.\n* Freeze the fee.\n* Publish it.\n* * *\n*Thank you*", []),
    ],
)
def test_notes_are_distinguished_from_bullets_and_other_symbols(text, notes):
    assert [note for loss, note in read_text(text).losses if loss is Loss.page_footnotes] == notes
