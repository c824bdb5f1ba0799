"""Every line of an imported letter is printed in its order or shown as left out, whatever its shape."""

import re
from xml.sax.saxutils import escape

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from lxml import etree

from portal.document.blocks import Heading, list_entries
from portal.document.document import BlockKind
from portal.document.inline import to_plain_text
from portal.drafting.docx.package import DocxParts
from portal.drafting.docx.structure import W
from portal.drafting.imports.addressees import detect_addressee
from portal.drafting.imports.docx import read_docx
from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.parts import REPLACED_PARTS
from portal.drafting.imports.reader import build_letter, import_text
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.body import layout_cc
from portal.letters.pdf.parts.letter_text import LetterText
from portal.letters.pdf.parts.opening import layout_opening
from tests.support.letters.form_records import make_record
from tests.support.tiers import SOAK

OURS = Letterhead(["Canal Carriers Association", "架空運河協会"], ["1 Wharf Road", "Eastwick"])
LETTERHEAD = "Canal Carriers Association\n1 Wharf Road\nEastwick"
LETTERHEADS = {"en": [LETTERHEAD, f"{LETTERHEAD}\n\nEmail only: ann@lock.example"], "ja": []}
LEGEND = "Private and confidential"
ADDRESSES = {"en": "Ms Ann Reed\nChief Executive\n7 Lock Street", "ja": "運河庁長官\n見本 太郎 殿"}

# A letter has at most one block from each list of alternatives. No line contains another.
HEADS = {
    "en": [
        ["4 May 2026"],
        ["Re: Summer closures", "Open letter on summer closures"],
        ["By email"],
        [LEGEND, "Not to be shared outside the department."],
        ["Your ref: 12/345", "Docket No. 26-114"],
    ],
    "ja": [
        ["2026年5月4日"],
        ["運河の開放に関する要望書"],
        ["運協第12号"],
        ["親展"],
    ],
}
TEXTS = {
    "en": [
        "Dear Ms Reed,",
        "We ask you to keep the towpaths open, because our members carry most of the grain.",
        "Yours sincerely,",
    ],
    "ja": ["拝啓", "当協会は、夏の間も水路を使えるよう求めます。", "敬具"],
}
SIGNATURES = {"en": "Jill Harcourt\nChair", "ja": "会長 森 はな"}
NAMES = {
    "en": [
        "Anvil Barges Ltd\nBellow Boats\nQuoin Tugs LLC",
        "Signatories:\nKiln Ferries\nDray Union",
        "Weir Watch",
    ],
    "ja": ["【賛同団体】\n株式会社例示渡船\n北浜船主組合", "仮名汽船株式会社\nみなと運送"],
}
NOTES = {
    "en": [
        [
            "cc: Minister for Trade",
            "Copies: Minister for Trade",
            "Copy to:\nMinister for Trade",
            "cc Farm Office",
        ],
        ["P.S. We can meet you in June.", "Encl.: Price survey"],
        ["[1] Freight Survey, page 4", "Press contact:\npress@canal.example"],
        [
            "Recommendations\n1. Establish a Locks Council\n2. Appoint a Chief Officer\n3. Freeze Fees",
            "Next Steps\nMeeting with the Director of Ports\nBriefing for the Transport Council",
            "What We Want\nLower Dues\nLonger Hours",
        ],
        ["For questions, contact Sam Cole at 0131 555 0100", "Address for reply: 9 Mill Lane, Perth PH1 4AB"],
    ],
    "ja": [
        ["写し送付先：農政局"],
        ["追伸 六月に伺います。"],
        ["※調査は四月に行いました。"],
        ["【要望事項】\n一 通航料改定の延期\n二 影響調査の実施", "今後の予定\n連絡協議会の設置"],
        ["担当：事務局 佐藤 電話 03-0000-0000"],
    ],
}
TITLES = {
    "en": ["Enclosure 1: Costs by Port", "Attachment No. 2", "Technical Annex", "Annex B Tolls", "Exhibit C"],
    "ja": ["別紙1", "添付2 費用一覧", "付属資料", "技術付録"],
}
CONTENTS = {
    "en": ["The cost to each port is set out here.", "Leith 40\nOban 12", "Crane Wharf Ltd\nEider Docks Ltd"],
    "ja": ["各港の負担は次の表にあります。", "東港 40\n西港 12", "株式会社東倉庫\n西埠頭株式会社"],
}


def import_word(text):
    paragraphs = "".join(f"<p><r><t>{escape(line)}</t></r></p>" for line in text.split("\n"))
    body = etree.fromstring(f'<body xmlns="{W}">{paragraphs}</body>')
    return build_letter(read_docx(DocxParts(body=body, notes={})), letterhead=OURS)


def import_markdown(text):
    return import_text(re.sub(r"(?<!\n)\n(?!\n)", "  \n", text), markdown=True, letterhead=OURS)


@st.composite
def letters(draw):
    """Draw a language, the blocks of a head and of an ending, and those of the ending that are not names."""

    def choose(slots):
        return [block for options in slots if (block := draw(st.sampled_from(["", *options])))]

    language = draw(st.sampled_from(["en", "ja"]))
    titles, contents = (draw(st.permutations(pool[language])) for pool in (TITLES, CONTENTS))
    attachments = [f"{titles[n]}\n\n{contents[n]}" for n in range(draw(st.integers(0, 2)))]
    text = choose(NOTES[language]) + attachments
    head = [ADDRESSES[language], *choose(HEADS[language])]
    ending = draw(st.permutations(text + choose([NAMES[language]])))
    return language, choose([LETTERHEADS[language]]) + draw(st.permutations(head)), ending, text


def fold(text):
    return "".join(text.replace("：", ":").split())


def list_lines(blocks):
    """Return the lines without their list numbers, which the layout draws."""
    return [fold(re.sub(r"^\d\. ", "", line)) for block in blocks for line in block.split("\n") if line]


def read_printed(imported, language):
    """Return the printed text without white space. Copies stand above the first appendix."""
    document = imported.to_document("Name of the letter")
    record = make_record(addressee=detect_addressee(imported), delivery={}, **document.as_json())
    letter = LayoutContext(record)

    def read(blocks):
        return [f"{getattr(block, 'label', '')} {block.text}" for block in blocks]

    entries = [
        entry
        for entry in list_entries(document.sections[language])
        if isinstance(entry, Heading) or entry.kind not in {BlockKind.legend, BlockKind.reference}
    ]
    appendix = next((n for n, e in enumerate(entries) if isinstance(e, Heading) and e.appendix), len(entries))
    texts = [to_plain_text(entry.text) for entry in entries]
    texts[appendix:appendix] = read(layout_cc(letter, language))
    return fold("".join([*read(layout_opening(letter, language, LetterText(letter, language))), *texts]))


@pytest.mark.variation
@settings(max_examples=20_000 if SOAK else 200)
@given(letters(), st.sampled_from([import_word, import_markdown]))
def test_every_line_is_printed_in_order_or_shown_as_left_out(letter, read):
    language, head, ending, text = letter
    source = [*head, *TEXTS[language], SIGNATURES[language], *ending]
    imported = read("\n\n".join(source))
    printed = read_printed(imported, language)
    removed = [block for block in imported.assignments if block.part in REPLACED_PARTS]
    left_out = list_lines(block.text for block in removed)
    asked = list_lines(block.text for block in removed if block.is_doubtful)

    kept = [line for line in list_lines(source) if line not in left_out]
    assert [line for line in kept if printed.count(line) != 1] == []
    # The layout prints a legend below the references, and a Japanese head in its conventional order.
    placed = list_lines(head if language == "ja" else [LEGEND])
    ordered = [line for line in kept if line not in placed]
    assert sorted(ordered, key=printed.index) == ordered
    assert [line for line in list_lines(ending) if line in left_out and line not in asked] == []
    assert [line for line in list_lines(text) if line in left_out] == []
