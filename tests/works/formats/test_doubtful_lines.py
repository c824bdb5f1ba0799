"""The lines of a works list that raise a question."""

import csv

import pytest

from portal.works.formats.doubtful_lines import find_marks, find_remarks, is_for_staff

MARKED = [
    "[CONFIDENTIAL] Project Wren", "Project Lark - confidential", "Ｃｏｎｆｉｄｅｎｔｉａｌ", "Unannounced sequel",
    "Embargoed until May", "Withheld", "Heron (under NDA)", "NDA対象", "Internal use only", "Not yet announced",
    "Please do not publish the last one", "Reprint - don’t list", "Not to be disclosed", "Do not share",
    "Not for release", "Do not mention this", "Do not include", "Private", "[PRIVATE] Night Ferry",
    "Night Ferry - secret", "Second edition\nPrivate", "Keep the sequel secret for now",
    "Leave this out of the letter", "【社外秘】新作ゼット", "銀河の未刊（非公開）", "未発表の新作", "情報解禁前",
    "掲載ＮＧ", "まだ公表しないでください", "書簡には載せないでください", "開示不可", "機密", "口外禁止", "他言無用",
    "取扱注意", "関係者限り", "題名は伏せてください",
    "Moonfall (out in May, keep quiet)", "Keep Moonfall under wraps", "新作Z（4月解禁）",
    "Moonfall (TBA)", "Moonfall - TBC", "Moonfall [date TBD]", "Moonfall (working title)", "【仮題】新作",
]  # fmt: skip
REMARKS = [
    "All our titles", "(See attached)", "SEE ATTACHED", "None, we only print for others", "Nil - will send later",
    "N/A (distributor)", "Same as the last letter", "No changes", "Thanks, Jo", "Sent from my phone",
    "More coming when Ita is back", "Ask Jo on 020 7946 0123", "From jo@alder.example", "Note: reprints",
    "https://alder.example/books", "なし（印刷のみ）", "別紙のとおり", "前回と同じ", "変更なし", "※順不同",
    "「海」と「山」", "『海』ほか3点", "ご確認をお願いいたします。", "翻訳版も対象になりますか？",
    "今のところなし", "現時点ではなし", "とりあえずなし", "今のところありません", "Currently none",
    "please remove The Salt Road", "Please delete Moonfall", "Could you swap The Salt Road", "REMOVE MOONFALL",
    "Take off The Salt Road please", "We have sold The Long Salt Road", "月の出は書簡から外してください",
    "「月の出は書簡から外してください」", "Moonfall (out in May)", "新作Z（来春刊行予定）", "新作Y（仮）",
]  # fmt: skip
PLACEHOLDERS_AND_HEADINGS = [
    "N/A", "None", "-", "特になし", "FICTION", "Children's books", "Films:", "--- Backlist ---", "漫画", "【小説】",
    "■既刊", "劇場作品",
]  # fmt: skip
TITLES = [
    "Private Lives", "Ferry: Private Eyes", "Alder Private Limited", "The Secret Ferry", "Panda Calendar", "秘密",
    "劇場未公開", "掲載可", "None the Wiser", "Nil by Mouth", "No. 5 Harbour Road", "No, No, Nanette", "1999",
    "(500) Days of Rain", "...And the Tide", "All Our Summers", "Please Do Not Feed the Gulls", "Pulp Poetry",
    "The wind in the barley", "The tide is high", "森のおはなし", "同じ空の下", "私は猫です", "【海】の歌",
    "Fog (second revised edition)", "Fog (The Ferry Books, #2)", "霧（上）", "仮面の渡し守", "Then There Were None",
    "Letters from Our Ferry", "Cheers",
]  # fmt: skip


def test_marks_are_found_anywhere_in_a_text():
    assert find_marks([*MARKED, *REMARKS, *PLACEHOLDERS_AND_HEADINGS, *TITLES, ""]) == set(MARKED)


def test_marks_are_not_interpreted():
    texts = {"L.A. Confidential", "Not confidential", "非公開ではない"}
    assert find_marks(texts) == texts


def test_remarks_placeholders_and_headings_are_found_among_titles():
    doubtful = REMARKS + PLACEHOLDERS_AND_HEADINGS
    assert find_remarks(doubtful + TITLES) == set(doubtful)


@pytest.mark.parametrize("closing", ["Best regards,", "Many thanks", "Cheers,", "よろしくお願いします。"])
def test_signature_after_a_closing_is_doubtful(closing):
    assert find_remarks(["Night Ferry", closing, "Sam", "Alder Press"]) == {closing, "Sam", "Alder Press"}


def test_closing_does_not_cast_doubt_on_a_long_list():
    assert "Ferry 11" not in find_remarks(["Thanks", *(f"Ferry {number}" for number in range(1, 12))])


@pytest.mark.parametrize("sentence", ["当面は見合わせます", "まだ決めていない。", "There is no such thing"])
def test_any_sentence_is_doubtful_if_it_is_the_whole_list(sentence):
    assert find_remarks([sentence]) == {sentence}
    assert find_remarks([sentence, "Night Ferry"]) == set()


@pytest.mark.parametrize("title", ["Night Ferry", "The wind in the barley", "The Tide Is High", "夜の渡し船"])
def test_single_title_is_not_doubtful(title):
    assert find_remarks([title]) == set()


def test_placeholders_and_headings_are_not_passed_to_staff():
    assert list(filter(is_for_staff, REMARKS + PLACEHOLDERS_AND_HEADINGS)) == REMARKS


@pytest.mark.shared("catalogue")
def test_real_lists_have_no_marks_and_few_doubtful_titles(shared_data):
    titles, doubtful, marked = [], [], set()
    for path in (shared_data / "catalogue/works").glob("*.csv"):
        with path.open(encoding="utf-8-sig", newline="") as file:
            rows = list(csv.DictReader(file))
        typed = [row["title"] for row in rows]
        titles += typed
        doubtful += find_remarks(typed)
        marked |= find_marks(cell for row in rows for cell in row.values())
    assert (len(titles), marked) == (2_070, set())
    assert len(doubtful) <= 5
