"""A guessed label that may remove real text, or merge two recipients, is marked as doubtful."""

import pytest

from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.losses import Loss
from portal.drafting.imports.reader import import_text

TEXT = "Re: Grain|Dear Sirs,|We object to the tariff."
SIGNED = f"{TEXT}|Yours faithfully,|Owen Hale|Chair"
TEXT_JA = "要望書|拝啓|関税に反対します。"
DATE = "9 May 2027"


@pytest.mark.parametrize(
    "source",
    [
        f"Grain Council|12 Mill Road|{DATE}|By email|Ms Una Pike|{SIGNED}|For and on behalf of Grain Council",
        f"{SIGNED}|Email: owen@grain.example|‡ Survey 2026",
        f"{TEXT}|?Signatories|?Oats4All|?Rye & Sons|?Mills of the North",
        f"{DATE}|Prof. Dr. Una Pike|Oat Co., Ltd.|Walla Walla, WA 99000|{TEXT}",
        f"2027年5月9日|財務大臣 畑 次郎 様|架空麦作協会|会長 森 はな|{TEXT_JA}|敬具",
        f"{SIGNED}|?Please reply by Friday",
        f"{SIGNED}|?Hearing Moved To Friday",
        f"{SIGNED}|cc Rye Council",
        f"{SIGNED}|?Ms Una Pike, Director",
        f"{SIGNED}|Next meeting:|{DATE}",
        f"{TEXT}|?Save our union|?Sack this director",
        f"{TEXT}|?Oat Council|?Rye Council",
        f"{TEXT}|?{DATE}|?Town Hall",
        f"?Rye Council|?3 Bay Road|{DATE}|{TEXT}",
        f"?Rye Council|Mr Al Roe|{TEXT}",
        f"?Reply By Friday|{DATE}|Mr Al Roe|{TEXT}",
        f"Mr Al Roe|?Deadline, {DATE}|{TEXT}",
        f"{DATE}|Mr Al Roe|?1 June 2027|{TEXT}",
        f"By email to Una Pike|Mr Al Roe|{TEXT}",
        "Joint statement|Through the post we learned of the tariff.|We object to it.",
        "Joint statement|?Council Must Act Now|We object to it.",
        f"{TEXT_JA}|敬具|架空麦作協会|?なお、協会への回答は金曜日まで",
        f"畑 次郎 様|?麦野市長 森花子|架空麦作協会|{TEXT_JA}",
        f"関税局 御中|?畑 次郎 様 架空麦作協会|{TEXT_JA}",
        f"{DATE}|?Ms Pike Mr Roe|{TEXT}",
        f"{DATE}|?Oat Ltd Rye Ltd|{TEXT}",
        f"{DATE}|Pike Roe|?Chair Chair|{TEXT}",
        f"{DATE}|?Una Pike Al Roe|Re: Grain|Dear Ms Pike and Mr Roe,|We object to it.",
        f"?畑様　関税局御中|{TEXT_JA}",
        f"?畑様森様|{TEXT_JA}",
    ],
)
def test_only_the_blocks_with_a_question_mark_are_doubtful(source):
    own = Letterhead(["Grain Council", "架空麦作協会"], ["12 Mill Road"])
    blocks = import_text(source.replace("?", "").replace("|", "\n\n"), letterhead=own).assignments
    marked = [text[1:] for text in source.split("|") if text.startswith("?")]
    assert [block.text for block in blocks if block.is_doubtful] == marked


@pytest.mark.parametrize(
    ("head", "is_reported"),
    [
        ("Pike    Roe\nLeeds    York", True),
        ("Pike\tRoe\nLeeds\tYork", True),
        ("関税局　　農政局\n畑様　　森様", True),
        ("To:\tUna Pike\nFrom:    Al Roe", False),
        ("局長　　畑 次郎 様\n会長　　森 花子", False),
    ],
)
def test_columns_above_the_text_are_reported(head, is_reported):
    notices = import_text(f"{head}\nDear Sirs,\nWe object to it.\nOats\tHigh\nRye\tLow").notices
    assert any(notice.loss is Loss.side_by_side for notice in notices) is is_reported


@pytest.mark.parametrize("gap", ["\n", "\n\n"])
@pytest.mark.parametrize("line", ["Ngā mihi", "Nāku noa, nā", "Is mise le meas,"])
def test_unknown_closing_is_kept_as_doubtful(line, gap):
    blocks = import_text(f"{TEXT}|{line}{gap}Owen Hale{gap}Chair".replace("|", "\n\n")).assignments
    assert [(block.text, block.part) for block in blocks if block.is_doubtful] == [(line, "closing")]


@pytest.mark.parametrize("name", ["Una Pike,", "Una van Dijk,", "Una,", "Oat plc,", "Moulins réunis"])
def test_name_is_not_kept_as_a_closing(name):
    blocks = import_text(f"{TEXT}|{name}|Owen Hale|Chair".replace("|", "\n\n")).assignments
    assert {block.part for block in blocks[3:]} <= {"signature", "signatories"}


@pytest.mark.parametrize(("head", "part"), [("", "subject"), ("Re: Grain\n\n", "body")])
@pytest.mark.parametrize("line", ["Copyright Act review: AI training on games", "Parcel prices for books"])
def test_plain_line_below_the_salutation_is_the_subject_if_there_is_no_other(line, head, part):
    blocks = import_text(f"{head}Dear Sirs,\n\n{line}\n\nWe object to it.").assignments
    assert [(block.text, block.part) for block in blocks if block.is_doubtful] == [(line, part)]


@pytest.mark.parametrize(
    ("source", "body"),
    [
        ("要望書|畑 次郎 様|架空麦作協会会長|森 はな|*", "関税に反対します。"),
        ("要望書|畑 次郎 様|麦野町長 森 はな|*", "関税に反対します。"),
        (
            "Re: Grain|*|Owen Hale|Chair",
            "If we can help you further, please write to us at owen@grain.example",
        ),
    ],
)
def test_sender_is_not_left_in_a_body_without_salutation_or_closing(source, body):
    blocks = import_text(source.replace("*", body).replace("|", "\n\n")).assignments
    assert [block.text for block in blocks if block.part == "body"] == [body]
