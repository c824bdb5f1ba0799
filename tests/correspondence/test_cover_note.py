"""The reference, the number of signatories and the reply date in the default cover note."""

from datetime import date
from types import SimpleNamespace

import pytest

from portal.correspondence.cover_note import Occasion, build_cover_note
from portal.correspondence.demand_status import Demand
from portal.document.blocks import build_sections
from portal.document.document import Block, BlockKind, Document
from portal.drafting.recipient_names import name_recipients
from portal.letters.register.addenda import LetterAddenda, SupporterGroup
from tests.support.pdf.examples import make_projection

SIGNED = LetterAddenda(signed=27, supporters=SupporterGroup(signed=1))
DUE, LATER = date(2027, 2, 15), date(2027, 3, 1)


def write(*deadlines, addenda=SIGNED, language="en", is_further=False, is_copy=False, changes=None):
    record = make_projection(languages=(language,)) | (changes or {"pdf": {}})
    issue = SimpleNamespace(
        editions=[SimpleNamespace(projection=record)],
        is_statement=False,
        short_names={},
        recipient_names=name_recipients(record["addressee"], {}),
    )
    demands = [Demand(number, {}, day) for number, day in enumerate(deadlines, 1)]
    occasion = Occasion(is_sent=is_further, is_further=is_further, has_reply=False)
    return build_cover_note(
        issue, addenda, occasion, demands, is_copy=is_copy, is_confidential=False, is_sealed=True
    )


@pytest.mark.parametrize(
    ("language", "phrases"),
    [
        ("en", "The letter has 28 signatories.\n\nThe letter asks for a reply by 15 February 2027."),
        (
            "ja",
            "本書簡には28社・団体が署名しています。\n\n本書簡では、2027年2月15日までのご回答をお願いしております。",
        ),
    ],
)
def test_note_gives_the_count_and_the_reply_date(language, phrases):
    assert phrases in write(None, DUE, language=language).text


def test_note_gives_the_earliest_of_several_deadlines():
    assert "The earliest of the letter’s deadlines is 15 February 2027." in write(LATER, DUE).text


def test_note_has_no_reply_date_without_a_deadline_or_in_a_further_email():
    assert "reply" not in write(None).text
    assert "15 Feb" not in write(DUE, is_further=True).text


def test_new_total_replaces_the_count_in_a_stored_note():
    note = write(DUE, addenda=LetterAddenda(signed=28, gone=1))
    assert ("has 28" in note.text, "now has 27" in note.text) == (False, True)
    assert note.update(f"As promised.\n\n{write(DUE).text}") == f"As promised.\n\n{note.text}"


@pytest.mark.variation
@pytest.mark.parametrize(
    ("language", "head", "layout", "cited"),
    [
        ("ja", "ゲア協発第27-003号", 16, "文書番号：ゲア協発第27-003号（FCA-2026-0001）\n"),
        ("ja", "文書番号：27-003", 16, "文書番号：27-003（FCA-2026-0001）\n"),
        ("en", "Your ref: 7\nOur reference: HG 26-014", 16, "number is HG 26-014 (FCA-2026-0001)."),
        ("en", "Ref. No. 14/26", 16, "number is 14/26 (FCA-2026-0001)."),
        ("en", "Our ref NOR/14", 16, "number is NOR/14 (FCA-2026-0001)."),
        ("en", "Your ref: 7", 16, "number is FCA-2026-0001."),
        ("en", "Our ref: HG 26-014", 15, "number is FCA-2026-0001."),
    ],
)
def test_note_cites_the_number_at_the_head_of_the_letter(language, head, layout, cited):
    blocks = [Block("", BlockKind.reference, head), Block("", BlockKind.paragraph, "Text.")]
    text = Document(
        languages=(language,),
        prevails=language,
        subject={language: "Fees"},
        sections={language: build_sections(blocks)},
    )
    assert cited in write(language=language, changes=text.as_json() | {"layout": layout}).text


@pytest.mark.variation
@pytest.mark.parametrize(
    ("language", "names", "salutation", "listed"),
    [
        (
            "ja",
            ("文化庁長官 山川 殿", "大臣 海野 殿"),
            "文化庁長官 山川 様\n大臣 海野 様",
            "文化庁長官 山川 殿、大臣 海野 殿",
        ),
        ("en", ("Alpha Ltd", "Beta Ltd"), "To Alpha Ltd\nTo Beta Ltd", "Alpha Ltd and Beta Ltd"),
    ],
)
def test_notes_name_every_recipient(language, names, salutation, listed):
    blocks = {language: {"lines": [names[0], "", names[1]], "cc": []}}
    changes = {"pdf": {}, "addressee": {"names": {language: names[0]}, "blocks": blocks}}
    assert write(language=language, changes=changes).text.startswith(f"{salutation}\n\n")
    assert listed in write(language=language, changes=changes, is_copy=True).text
