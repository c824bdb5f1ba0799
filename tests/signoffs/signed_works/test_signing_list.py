"""Titles that are typed or pasted on the signing form."""

import pytest

from portal.signoffs.signed_works.signing_list import parse_titles
from portal.signoffs.signed_works.typed_titles import is_confidential, is_doubtful, is_withholding_request


@pytest.mark.parametrize(
    "text", ["1. Sun\n\n2. Moon", "1)\tSun\n2)\tMoon", "１．Sun\n２．Moon", "・Sun\n- Moon", "Sun\t\n\tMoon"]
)
def test_list_markers_and_empty_cells_are_removed(text):
    assert [row.title for row in parse_titles(text)] == ["Sun", "Moon"]


@pytest.mark.parametrize("text", ["(500) Days of Rain\nMoon", "1.5 Degrees", "-30-"])
def test_titles_that_only_resemble_a_list_are_unchanged(text):
    assert [row.title for row in parse_titles(text)] == text.splitlines()


@pytest.mark.parametrize("text", ["1. Sun\n3. Moon", "- Sun\nMoon", "1. Sun\n- Moon", "①Sun\n②Moon"])
def test_markers_are_removed_line_by_line(text):
    assert [row.title for row in parse_titles(text)] == ["Sun", "Moon"]


def test_placeholders_headings_and_notes_are_doubted():
    lines = ["None", "N/A", "-", "etc.", "特になし", "Films:", "【映画】", "All our titles", "(See attached)"]
    lines += ["None, we only print for others", "N/A (distributor)", "なし（印刷のみ）", "なしです。配給のみ"]
    lines += ["別紙のとおり", "Ask Jo on 020 7946 0123", "From jo@alder.example"]
    assert [line for line in lines if not is_doubtful(line)] == []


def test_titles_that_begin_like_a_note_are_not_doubted():
    titles = [
        "None the Wiser",
        "None Shall Escape",
        "No. 5 Harbour Road",
        "No-Man's Ferry",
        "...And the Tide",
        "See How They Fly",
        "All Our Summers",
        "Ferry: The Return",
        "名もなし",
        "1999",
    ]
    assert list(filter(is_doubtful, titles)) == []


@pytest.mark.parametrize("text", ["「海」「山」", "1. 『海』、『山』", '“海”, "山"', "海\n『海』\n｢山｣"])
def test_each_quoted_title_is_one_work(text):
    assert [row.title for row in parse_titles(text)] == ["海", "山"]


def test_repeated_title_keeps_its_first_spelling():
    assert [row.title for row in parse_titles("The Long Tide\nthe long tide")] == ["The Long Tide"]


def test_quotes_within_a_title_are_kept():
    assert [row.title for row in parse_titles("「海」の歌\n『「山」の歌』")] == ["「海」の歌", "「山」の歌"]


def test_references_to_an_earlier_list_or_several_works_are_doubted():
    lines = [
        "前回と同じ",
        "前回どおりです。",
        "同上",
        "変更なし",
        "提出済み",
        "Same as the last letter",
        "As before",
    ]
    lines += ["No changes", "Already sent", "「海」と「山」", "『海』ほか3点"]
    assert list(filter(is_doubtful, [*lines, "同じ空の下", "昨年の雪", "Same Old Song"])) == lines


def test_placeholder_followed_by_a_note_is_doubted():
    lines = ["Nil - will send later", "None (list to follow)", "N/A, see attached"]
    assert list(filter(is_doubtful, [*lines, "Nil by Mouth", "No, No, Nanette"])) == lines


def test_courtesies_are_doubted_but_titles_with_commas_are_not():
    lines = [
        "確認中のため追ってご連絡します",
        "よろしくお願いいたします。",
        "来週送る予定です",
        "Many thanks",
    ]
    lines += ["Still checking, will be in touch", "Aucune"]
    titles = ["私は猫です", "いま、港へゆきます", "Checking Out", "North, South, East, West Street Atlas"]
    assert list(filter(is_doubtful, lines + titles)) == lines


def test_sentences_to_the_secretariat_are_doubted_but_other_sentences_are_not():
    lines = ["Please do not publish the last one", "More coming when Ita is back from leave"]
    lines += ["Sent from my phone", "最後の作品は載せないでください", "翻訳版も対象になりますか？"]
    titles = ["Please Do Not Feed the Gulls", "The wind in the barley", "Our town", "海はまだ青いですか？"]
    assert list(filter(is_doubtful, lines + titles)) == lines


def test_title_with_a_confidentiality_mark_is_doubted_alone():
    lines = [
        "銀河の未刊（非公開）",
        "銀河の続編 ※社外秘",
        "【未発表】銀河",
        "銀河　非公開",
        "銀河（来春まで非公開）",
    ]
    lines += ["Night Ferry (confidential)", "Night Ferry - do not publish yet", "[PRIVATE] Night Ferry"]
    titles = [
        "L.A. Confidential",
        "Top Secret!",
        "秘密",
        "Private Lives",
        "Ferry: Private Eyes",
        "未発表曲集",
    ]
    titles += ["Ferry (Private Edition)", "非公開の恋", "Above Private Waters", "Confidential Agent"]
    assert list(filter(is_doubtful, lines + titles)) == lines
    assert list(filter(is_withholding_request, lines + titles)) == []


def test_requests_and_headings_about_withholding_are_recognised():
    lines = [
        "以下は非公開",
        "上記2点目は未発表のため公表しないでください",
        "【非公開】",
        "※以下、社外秘",
        "未発表作品",
    ]
    lines += [
        "最後の作品は載せないでください",
        "銀河の秘作は非公開です",
        "Please do not publish the last one",
    ]
    lines += ["Confidential:", "Unannounced titles", "Night Ferry is confidential", "Not for publication"]
    assert list(filter(is_withholding_request, lines)) == lines
    assert list(filter(is_confidential, ["Films:", "Sent from my phone", "以上"])) == []
