"""An imported head is printed with the words of its source, apart from its date and our own letterhead."""

import re
from collections import Counter
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from lxml import etree

from portal.campaigns.recipients import list_recipient_errors
from portal.document.document import BlockKind, SubjectStyle
from portal.drafting.docx.package import DocxParts
from portal.drafting.docx.structure import W
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.docx import read_docx
from portal.drafting.imports.head_order import list_delivery_emails
from portal.drafting.imports.html import read_html
from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.losses import Loss
from portal.drafting.imports.reader import build_letter, import_text
from portal.drafting.imports.service import set_subject
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.letter_text import LetterText
from portal.letters.pdf.parts.opening import layout_opening
from portal.lib.pdf.pagination import TextBlock
from tests.support.letters.form_records import make_record

OURS = Letterhead(["Canal Carriers Association", "一般社団法人架空運河協会"], ["1 Wharf Road", "Eastwick"])
TEXT = {
    "en": "Dear Ministers,\n\nWe ask you to keep the towpaths open through the summer, when our members carry "
    "most of the grain and timber of the region.",
    "ja": "拝啓\n\n当協会は、夏の間も運河を開放するよう求めます。",
}
REPLACED = {
    "en": ["Canal Carriers Association\n1 Wharf Road\nEastwick", "4 May 2026"],
    "ja": ["架空運河協会\n会長 見本 一郎", "2026年5月4日"],
}
ADDRESSES = [
    ["Ms Ann Reed", "Chief Executive", "7 Lock Street"],
    ["Dr Tom Weir", "Chair", "River Commission"],
]
KEPT = {
    "en": [
        ["\n".join(ADDRESSES[0]), "The Harbour Master"],
        ["\n".join(ADDRESSES[1])],
        ["Re: Towpaths", "Subject: Towpaths", "Objet : Towpaths", "Open letter on towpaths", "Towpaths"],
        ["By email", "Sent by courier to the registry"],
        ["Friends of the Northern Ferry", "Moving Goods Since 1950", "From: Una Pike"],
        ["Confidential", "Your ref: 12/345"],
    ],
    "ja": [
        ["運河庁長官\n見本 太郎 殿", "架空水運株式会社 御中"],
        ["申し入れ書", "件名：運河の開放", "運河の開放に関する要望書"],
        ["速達", "運協第12号"],
        ["北浜渡船有志"],
    ],
}


def import_word(text):
    lines = text.replace("\t", "</t><tab/><t>").split("\n")
    paragraphs = "".join(f'<p><r><t xml:space="preserve">{line}</t></r></p>' for line in lines)
    body = etree.fromstring(f'<body xmlns="{W}">{paragraphs}</body>')
    return build_letter(read_docx(DocxParts(body=body, notes={})), letterhead=OURS)


def import_html(text):
    lines = (re.sub(r"\t| {3}", "&nbsp;" * 3, line) or "&nbsp;" for line in text.split("\n"))
    return build_letter(read_html("".join(f"<p>{line}</p>" for line in lines)), letterhead=OURS)


def import_plain(text):
    return import_text(text, letterhead=OURS)


READERS = [import_plain, import_html, import_word]


def count_words(*texts):
    return Counter(re.findall(r"[A-Za-z0-9]+|\w", " ".join(texts)))


@st.composite
def heads(draw):
    language = draw(st.sampled_from(["en", "ja"]))
    kept = [block for options in KEPT[language] if (block := draw(st.sampled_from(["", *options])))]
    replaced = draw(st.lists(st.sampled_from(REPLACED[language]), unique=True))
    return language, draw(st.permutations(kept + replaced)), kept


@given(heads(), st.sampled_from(READERS))
def test_printed_head_has_the_words_of_its_source(head, read):
    language, blocks, kept = head
    imported = read("\n\n".join([*blocks, TEXT[language]]))
    assert count_words(print_letter(imported, language)) == count_words(*kept, TEXT[language])


def print_letter(imported, language="en"):
    document = imported.to_document("Name of the letter")
    record = make_record(addressee=detect_addressee(imported), delivery={}, **document.as_json())
    letter = LayoutContext(record)
    opening = layout_opening(letter, language, LetterText(letter, language))
    printed = [f"{block.label} {block.text}" for block in opening if isinstance(block, TextBlock)]
    body = [
        b.text
        for b in document.iter_blocks(language)
        if b.kind not in {BlockKind.reference, BlockKind.legend}
    ]
    return " ".join([*printed, *body])


DATE, ADDRESS, OWN = "4 May 2026", "\n".join(ADDRESSES[0]), REPLACED["en"][0]
DEAR, BODY = TEXT["en"].split("\n\n")


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize(
    "head",
    [
        ["Confidential: not to be shared outside the office.", DATE, ADDRESS, "Re: Towpaths", DEAR],
        ["Do not forward this letter.", DATE, ADDRESS, "Re: Towpaths"],
        [OWN, "Email only: ann@locks.example", DATE, ADDRESS, DEAR],
        [OWN, "Email: ann@locks.example", DATE, ADDRESS, DEAR],
        [OWN, "Consultation: 123456", "Tel: 020 7946 0000", DATE, ADDRESS, DEAR],
        [DATE, ADDRESS, DEAR, "Re: Towpaths"],
        ["Open letter on towpaths", DATE, ADDRESS, DEAR],
        [DATE, "VIA EMAIL", ADDRESS, "Re: Towpaths\nDocket No. CA-2026-0012", DEAR],
        [DATE, ADDRESS, "Submitted via regulations.gov", "Re: Towpaths", DEAR],
        [DATE, ADDRESS, "Private and confidential", DEAR],
        [DATE, ADDRESS, "By hand", "Dr Tom Weir\nMinister for small ports and locks\n2 Mill Street", DEAR],
        [DATE, f"{ADDRESS}\nBy email: ann@locks.example", "Dr Tom Weir\nBy email: tom@weirs.example", DEAR],
    ],
)
def test_printed_head_has_the_order_of_its_source(read, head):
    kept = [block for block in head if block not in {OWN, DATE, "Tel: 020 7946 0000"}]
    imported = read("\n\n".join([*head, BODY]))
    assert print_letter(imported).split() == " ".join([*kept, BODY]).split()
    assert {notice.loss for notice in imported.notices} <= {Loss.preamble}


@pytest.mark.parametrize("line", ["Email: post@cca.example", "post@canalcarriers.example", "www.cca.example"])
def test_own_contact_details_are_left_out(line):
    assert (
        list_parts(import_word(f"{OWN}\n\n{line}\n\n{DATE}\n\n{ADDRESS}\n\n{DEAR}\n\n{BODY}"))[line]
        == "letterhead"
    )


@pytest.mark.parametrize(
    ("style", "expected"),
    [
        (None, f"{DEAR} Re: Towpaths"),
        (SubjectStyle.unprinted, f"{DEAR} Re: Towpaths"),
        (SubjectStyle.labelled, f"Subject: Towpaths {DEAR}"),
    ],
)
def test_subject_below_the_salutation_is_printed_once_and_moves_only_on_request(style, expected):
    imported = import_plain(f"{ADDRESS}\n\n{DEAR}\n\nRe: Towpaths\n\n{BODY}")
    assert [block.printed_as for block in imported.assignments] == [None, None, "body", None]
    imported = replace(imported, texts={"en": replace(imported.texts["en"], subject_style=style)})
    assert print_letter(set_subject(imported, "Towpaths")).split() == f"{ADDRESS} {expected} {BODY}".split()


def test_opening_heading_stays_above_the_address():
    source = f"# Open letter on towpaths\n\n{ADDRESS}\n\n{DEAR}\n\n{BODY}"
    text = import_text(source, markdown=True).texts["en"]
    assert (text.subject, text.subject_style) == ("Open letter on towpaths", "unprinted")
    assert not text.sections[0].heading


def test_japanese_title_above_the_address_is_printed_as_the_title():
    imported = import_plain(f"要望書\n\n2026年5月4日\n\n運河庁 御中\n\n{TEXT['ja']}")
    assert print_letter(imported, "ja").split()[:3] == ["運河庁", "御中", "要望書"]


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("gap", [None, "\t", " " * 12])
def test_blank_lines_and_columns_separate_recipients(read, gap):
    rows = map(gap.join, zip(*ADDRESSES, strict=True)) if gap else [*ADDRESSES[0], "", *ADDRESSES[1]]
    addressee = detect_addressee(read("\n".join(["4 May 2026", "", *rows, "", TEXT["en"]])))
    assert [
        [addressee["names"]["en"], *addressee["address"]["en"]],
        *addressee["recipient_lines"],
    ] == ADDRESSES


def test_pasted_table_above_a_sentence_stays_a_table():
    rows = "Northern Ferry Lines\tTwelve Grain Barges\nEastwick Timber Carriers\tSeven Timber Barges"
    document = import_plain(f"{rows}\n\nThese are the vessels concerned.").to_document("Vessels")
    assert [block.is_cell for block in document.iter_blocks("en")] == [True] * 4 + [False]


def test_second_date_stays():
    imported = import_plain(f"4 May 2026\n\nHearing, 9 June 2026\n\n{TEXT['en']}")
    assert [block.part for block in imported.assignments[:2]] == ["date", "reference"]


def test_naming_the_letter_after_an_unrecognised_line_prints_it_once_as_the_title():
    imported = set_subject(import_plain(f"運河庁 御中\n北浜の声\n\n{TEXT['ja']}"), "北浜の声")
    document = imported.to_document("")
    assert document.subject_style == {"ja": "plain"}
    assert "北浜の声" not in [block.text for block in document.iter_blocks("ja")]


def test_contact_details_in_a_footer_are_shown_as_removed():
    body = read_html("<p>Please wait.</p>")
    body.losses += [(Loss.header, "Page 1 of 2"), (Loss.header, "1 Wharf Road, Eastwick")]
    imported = build_letter(body, letterhead=OURS)
    assert (imported.stationery, imported.needs_review) == (("1 Wharf Road, Eastwick",), True)


def list_parts(imported):
    return {line: block.part for block in imported.assignments for line in block.text.split("\n")}


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("gap", ["\n", "\n\n"])
@pytest.mark.parametrize("label", [["Copies:", "Lock Keepers"], ["cc: Lock Keepers"]])
@pytest.mark.parametrize("others", [["Ferry Office", "River Commission"], ["Ferry Office,", "Dr Tom Weir"]])
def test_copies_below_the_address_are_not_added_to_it(read, gap, label, others):
    head = ["4 May 2026", "Ms Ann Reed\nMinister for Canals", gap.join([*label, *others])]
    imported = read("\n\n".join([*head, TEXT["en"]]))
    assert imported.recipient_lines == ("Ms Ann Reed", "Minister for Canals")
    if label[0] == "Copies:":  # Rensho would print another label, so the lines stay in the text.
        text = "\n".join(block.text for block in imported.to_document("").iter_blocks("en"))
        assert text.startswith("\n".join([*label, *others]))
    else:
        assert imported.copies == ("Lock Keepers", *others)


def test_copies_above_the_address_end_with_their_last_comma():
    imported = import_plain(f"cc:\n\nLock Keepers,\n\nFerry Office\n\nMs Ann Reed\n\n{TEXT['en']}")
    assert (imported.copies, imported.recipient_lines) == (
        ("Lock Keepers,", "Ferry Office"),
        ("Ms Ann Reed",),
    )


@pytest.mark.parametrize("read", READERS)
def test_title_and_sender_are_not_removed_as_signatories(read):
    title, sender = "Alliance to Ministers Regarding Towpaths", "From: The Northern Ferry Alliance"
    imported = read("\n\n".join([title, "To: Ms Ann Reed", sender, TEXT["en"]]))
    assert list_parts(imported)[title] == list_parts(imported)[sender] == "reference"
    assert not imported.signatories


@pytest.mark.parametrize("gap", ["\n", " "])
def test_only_the_association_is_removed_from_several_senders(gap):
    other, own = f"例示渡船組合{gap}理事長 仮名 花子", f"架空運河協会{gap}会長 見本 一郎"
    imported = import_plain("\n\n".join(["運河庁 御中", other, own, TEXT["ja"]]))
    blocks = [(block.text, block.part) for block in imported.assignments[1:3]]
    assert blocks == [(other, "reference"), (own, "letterhead")]


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize(
    ("title", "date", "recipient", "language"),
    [
        ("運河だより", "5月4日", "運河庁長官 見本 太郎 殿", "ja"),
        ("北浜の声", "五月四日（月）", "運河庁 御中", "ja"),
        ("Towpaths", "4th May", "Canal Office", "en"),
        ("Towpaths", "May 4", "Ms Ann Reed", "en"),
    ],
)
def test_date_without_a_year_is_replaced(read, title, date, recipient, language):
    imported = read("\n\n".join([title, date, recipient, TEXT[language]]))
    assert [block.part for block in imported.assignments[:3]] == ["reference", "date", "recipient"]


@pytest.mark.parametrize(("above", "part"), [("Ms Ann Reed", "date"), ("1 May 2026", "body")])
def test_date_below_the_salutation_is_replaced_if_it_is_the_only_one(above, part):
    text = TEXT["en"].replace("\n", "\n\nMay 4, 2026\n", 1)
    assert list_parts(import_plain(f"{above}\n\nRe: Towpaths\n\n{text}"))["May 4, 2026"] == part


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("gap", ["\n", "\n\n"])
@pytest.mark.parametrize(
    "greeting", ["Talofa lava Minister Reed,", "Bula President Reed,", "Mālō e lelei kotoa,"]
)
def test_unfamiliar_greeting_stays_below_the_title(read, gap, greeting):
    title = "Open letter to Ms Ann Reed, Minister for Canals of Eastwick"
    subject = "Renewed worries about the closing of towpaths\nand locks along the whole of the northern canal\nin summer"
    imported = read(gap.join([title, greeting, subject, TEXT["en"].partition("\n\n")[2]]))
    assert imported.texts["en"].subject == title
    assert list_parts(imported)[greeting] in {"body", "salutation"}


@pytest.mark.parametrize(
    ("heading", "part"), [("Fair Tolls for Barges", "reference"), ("Ms Reed", "recipient")]
)
def test_heading_above_the_title_is_the_recipient_only_if_worded_as_one(heading, part):
    imported = import_plain(f"## {heading}\n\n### Open Letter on Towpaths\n\n{TEXT['en']}")
    assert [block.part for block in imported.assignments[:2]] == [part, "subject"]


@pytest.mark.parametrize("read", READERS)
def test_address_without_a_blank_line_is_one_recipient(read):
    address = ["Ann Reed MP", "Minister for Canals", "11 Lock St,", "Eastwick,", "Northshire.", "EW1 2AB"]
    addressee = detect_addressee(read("\n\n".join(["\n".join(address), "4 May 2026", TEXT["en"]])))
    assert (addressee["address"]["en"], addressee["recipients"]) == (address[1:], [])


def test_japanese_request_is_a_title_in_any_spelling():
    for title in ("申入書", "申入れ書", "申し入れ書"):
        imported = import_plain("\n\n".join([title, "5月4日", "運河庁 御中", TEXT["ja"]]))
        assert imported.texts["ja"].subject == title


@pytest.mark.parametrize("read", READERS)
def test_each_line_with_a_name_and_a_job_title_is_a_recipient(read):
    lines = ["Rt Hon Al Ash MP, Secretary for Canals", "Rt Hon Bea Birch MP, Secretary for Locks"]
    lines += ["Cy Cedar, Chief Executive, River Authority", "Di Dale, Chair, River Authority"]
    addressee = detect_addressee(read("\n\n".join([DATE, "\n".join(lines), DEAR, BODY])))
    assert [addressee["names"]["en"], *addressee["recipients"]] == lines


def test_guessed_recipient_is_divided_instead_of_being_too_long():
    lines = [
        "Dr Tom Weir",
        *(f"Office {n} of the Northern Canals, Locks and Towpaths Authority" for n in "ABCD"),
    ]
    addressee = detect_addressee(import_plain("\n\n".join([DATE, ADDRESS, "\n".join(lines), DEAR, BODY])))
    assert addressee["recipient_lines"] == [lines[:4], lines[4:]]
    assert not list_recipient_errors(addressee)


@pytest.mark.parametrize("number", ["No. AB/12\tdated : 5/11/2026.", "Ref: AB/12\tDate: 5 November 2026"])
def test_date_beside_a_file_number_is_replaced(number):
    head = [number, "To,", "Ms Jo Roe,", "Subject : Port fees", "Respected Sir/Madam"]
    imported = import_word("\n".join([*head, BODY, "With profound regards,"]))
    parts = [block.part for block in imported.assignments if block.part != "recipient"]
    assert parts == ["reference", "date", "subject", "salutation", "body", "closing"]
    assert imported.recipient_lines == ("Ms Jo Roe,",)


@pytest.mark.parametrize("line", ["No. AB/12 dated 5/11/2026.", "Ref: your letter dated: 5/11/2026"])
def test_date_of_a_cited_letter_stays(line):
    assert list_parts(import_word(f"{line}\n{ADDRESS}\n{DEAR}\n{BODY}"))[line] == "reference"


@pytest.mark.parametrize("greeting", [DEAR, "Warm greetings to you and to all in the ministry,"])
def test_address_without_a_name_is_neither_recipient_nor_subject(greeting):
    lines = ["B2, 1 High Street", "Newtown Eastwick NSW 2042"]
    imported = import_word("\n".join([*lines, DATE, greeting, BODY]))
    assert [(b.part, b.is_doubtful) for b in imported.assignments[:2]] == [("reference", True)] * 2


@pytest.mark.parametrize(("below", "kind"), [([], "legend"), (["Your ref: 12/345"], "reference")])
def test_title_above_the_address_is_a_legend_if_that_keeps_the_order(below, kind):
    head = ["Open letter on towpaths", *below, ADDRESS, DEAR, BODY]
    imported = import_plain("\n\n".join([DATE, *head]))
    assert imported.assignments[1].printed_as == kind
    assert print_letter(imported).split() == " ".join(head).split()


@pytest.mark.parametrize("title", ["値上げに抗議する", "運河の閉鎖に強く反対する", "運河庁に問う"])
def test_japanese_title_may_end_in_a_verb(title):
    imported = import_word(f"2026年5月4日\n運河庁 御中\n{title}\n当協会は、これに反対します。")
    assert imported.texts["ja"].subject == title


@pytest.mark.parametrize("line", ["Object: Tolls", "Objet : Tolls", "Objet\xa0: Tolls"])
def test_object_labels_a_subject(line):
    imported = import_word(f"{DATE}\n{ADDRESS}\n{line}\n{DEAR}\n{BODY}")
    assert [b.text.split() for b in imported.assignments if b.part == "subject"] == [line.split()]


def test_regards_above_another_closing_stay_in_the_body():
    parts = list_parts(import_word(f"{DEAR}\n{BODY}\nWith deep regards,\nYours sincerely,"))
    assert (parts["With deep regards,"], parts["Yours sincerely,"]) == ("body", "closing")


@pytest.mark.parametrize("read", READERS)
@pytest.mark.parametrize("salutation", [DEAR, "Dear Messrs. Reed and Weir:", "Dear Profs. Reed and Weir,"])
def test_delivery_line_joins_the_address_and_the_salutation_keeps_its_place(read, salutation):
    imported = read(
        f"{DATE}\n\n{ADDRESS}\n\nBy email: ann@locks.example\n\nRe: Towpaths\n\n{salutation}\n\n{BODY}"
    )
    document = imported.to_document("")
    assert document.subject_style == {"en": SubjectStyle.re}
    assert [block.kind for block in document.iter_blocks("en")] == ["salutation", "paragraph"]
    assert list_delivery_emails(imported.recipient_lines, document.sections["en"]) == ["ann@locks.example"]


def test_each_recipient_has_its_own_delivery_line():
    lines = ["Lock Trust", "By email: ann@locks.example", "", "Weir Board", "By email: bo@weirs.example"]
    assert list_delivery_emails(lines, ()) == ["ann@locks.example", "bo@weirs.example"]
