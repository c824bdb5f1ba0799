"""A finished letter is split into its parts, and none of its text is lost."""

import re

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.errors import ValidationError
from portal.document.blocks import list_entries
from portal.document.document import Block, BlockKind
from portal.document.inline import to_plain_text
from portal.document.lists import MAX_NUMBER
from portal.document.plain_text import parse_source
from portal.document.validation import find_document_errors
from portal.drafting.imports.assembly import find_letter_parts
from portal.drafting.imports.ending import find_typed_signatories
from portal.drafting.imports.letterhead import Letterhead
from portal.drafting.imports.losses import Body, Loss
from portal.drafting.imports.parts import REPLACED_PARTS, Part
from portal.drafting.imports.reader import build_letter, import_text
from tests.support.drafting.letters import to_source

BODY = "We ask you to defer the new grain tariff until the harvest is in."
BODY_JA = "新しい穀物関税の導入を延期されるよう要望いたします。"


def split(*blocks, parts=None):
    """Import *blocks* as one Markdown letter. *parts* overrides the detected part of each block."""
    text = "\n\n".join(re.sub(r"\n(?![|-])", "  \n", block) for block in blocks)
    own = Letterhead(["Millers Federation", "架空製粉協会"], ["www.millers.example"])
    return import_text(text, markdown=True, parts=parts, letterhead=own)


def get_parts(imported):
    return " ".join(assignment.part for assignment in imported.assignments)


def test_finished_letter_fills_its_fields_and_keeps_only_its_text():
    imported = split(
        "Millers Federation\nwww.millers.example", "9 May 2027", "BY COURIER", "PRIVATE AND CONFIDENTIAL",
        "The Honorable Una Pike\nSecretary of Trade", "Re: Grain tariff\nDocket No. 27-114",
        "Dear Secretary Pike:", BODY, "Sincerely,\nOwen Hale\nPresident, Millers Federation", "Oat & Rye Ltd",
        "Encl.: Price survey", "cc: Trade Committee; Farm Office", "Annex A: Prices", "Prices rose in May.",
    )  # fmt: skip
    assert to_source(imported) == (
        "# Grain tariff {.re}\nBY COURIER {.reference}\nPRIVATE AND CONFIDENTIAL {.legend}\nDocket No. 27-114\n"
        f"Dear Secretary Pike:\n{BODY}\nSincerely, {{.closing}}\n"
        "Encl.: Price survey {.enclosure}\n## Annex A: Prices {.appendix}\nPrices rose in May.\n"
    )
    assert imported.recipient_lines == ("The Honorable Una Pike", "Secretary of Trade")
    assert imported.copies == ("Trade Committee", "Farm Office")
    assert imported.signatories == ("Millers Federation", "Oat & Rye Ltd")
    assert imported.needs_review
    assert "Oat & Rye Ltd" in imported.notices[0].examples


def test_japanese_joint_request_keeps_the_other_sender_in_its_text():
    imported = split(
        "製粉協発第12号", "令和９年５月９日", "通商大臣\n架空 太郎 殿", "架空製粉協会　会長　見本 一郎\n例示製麺組合　理事長　仮名 花子",
        "陳　情　書", f"拝啓　{BODY_JA}　敬具", "記", "一年間延期すること。", "以　上", "別紙１", "価格の推移です。",
    )  # fmt: skip
    assert to_source(imported) == (
        f"# 陳情書 {{.plain}}\n製粉協発第12号 {{.reference}}\n例示製麺組合　理事長　仮名 花子 {{.reference}}\n"
        f"拝啓 {{.salutation}}\n{BODY_JA}\n敬具\n記\n一年間延期すること。\n"
        "以上 {.closing}\n## 別紙１ {.appendix}\n価格の推移です。\n"
    )
    assert imported.recipient_lines == ("通商大臣", "架空 太郎 殿")


def test_clean_text_needs_no_review():
    assert not split("# Grain tariff", "Dear Minister,", BODY, "Yours sincerely,").needs_review


@pytest.mark.parametrize(
    ("blocks", "expected"),
    [
        (["Joint statement on grain", "Ghent, 9 May 2027", BODY, "## Signatories", "- Oatco\n- Ryeco"], "subject date body signatories signatories"),
        (["9 May 2027", "Trade Office", "Senator Pike and Senator Roe,", BODY, "Signed,"], "date recipient salutation body closing"),
        (["Dear Ms Pike,", "Dear Mr Roe,", "**Grain tariff**", BODY], "salutation salutation subject body"),
        (["| To: | Trade Office |\n| Re: | Grain tariff |", BODY], "recipient subject body"),
        ([BODY, "Sincerely, Owen Hale"], "body closing signature"),
        ([BODY, "Regards,", "| Owen Hale<br>Chair, Oat Guild | Ivy Lund<br>Director, Rye Union |"], "body closing signatories"),
        ([BODY, "Regards,", "Owen Hale", "[1] Price survey, page 4", "We can meet in June."], "body closing signature enclosure enclosure"),
        ([BODY, "Oat Mills Ltd", "Rye Growers Association"], "body signatories signatories"),
        ([BODY, "These mills have closed:", "- Oat Mills Ltd\n- Rye Mills Ltd"], "body body body"),
        ([BODY, "| Mill | Staff |\n| Oat Ltd | 12 |\n| Rye Ltd | 30 |"], "body body"),
        ([BODY, "## Signatures", "Customs should accept electronic signatures.", "Regards,"], "body body body closing"),
        ([BODY, "Respectfully, Congress did not intend this outcome."], "body body"),
        ([BODY_JA, "【賛同団体】", "架空製粉協会", "以上"], "body signatories signatories closing"),
        ([BODY_JA, "賛同団体", "架空製粉協会、むぎを守る会、例示製麺組合、見本ベーカリー、仮名精麦株式会社"], "body signatories signatories"),
        ([BODY_JA, "賛同団体", "当協会は、関税の延期と根拠の公表について、引き続き政府に申入れを行う予定"], "body body body"),
        ([BODY_JA, "問合せ先", "架空製粉協会\n事務局長 見本 一郎"], "body body body"),
        ([BODY_JA, "令和９年５月９日", "架空市議会", "通商大臣", "関税局長 見本 一郎 殿"], "body date enclosure recipient recipient"),
        ([BODY, "9 May 2027", "Hearing", "9 June 2027", "Decision"], "body body body body body"),
        ([BODY, "Regards,", "## Businesses", "Oatco", "## Individuals", "Ivy Lund"], "body closing signature enclosure enclosure enclosure"),
        ([BODY, "Signatories:", "Oatco", "## Prices", "| Oats | 12 |"], "body signatories signatories appendix appendix"),
        (["Keep Grain Moving", BODY], "subject body"),
        (["Grain Coalition Letter", "May __ , 2027", "Dear Sirs,", BODY], "subject date salutation body"),
        (["Dear Sirs,", "## Letter of support for the mills", BODY], "salutation subject body"),
        (["Oat Mills Ltd", "4 Corn Drive", "9 May 2027", "Dear Sirs,", BODY], "reference reference date salutation body"),
        ([BODY, "Thank you,", "We also ask for two things.", "- A Review\n- A Hearing", "Sincerely,"], "body body body body closing"),
        ([BODY, "Thank you,", "We also ask for two things.", "- A Review\n- A Hearing"], "body body body body"),
        ([BODY, "Thank you,", "Owen Hale"], "body closing signature"),
        ([BODY, "Regards,", "Owen Hale", "We have also written to:", "- Oatco\n- Ryeco"], "body closing signature enclosure enclosure"),
        ([BODY, "Thanks,", "Owen Hale", "Annex A", BODY, "Regards,"], "body closing signature appendix appendix appendix"),
        ([BODY_JA, "以上", "## 第二の要望", BODY_JA, "敬具"], "body body body body closing"),
        ([BODY, "Respectfully, Congress has not set this duty under the Act."], "body body"),
        ([BODY, "With respect, Parliament said no."], "body body"),
        ([BODY, "Please consult the mills below.", "Oat Mills Ltd", "Rye Mills Ltd"], "body body body body"),
        ([BODY, "- Oat Mills Ltd\n- Rye Mills Ltd"], "body body"),
        (["# Grain tariff", "To protect mills", "Dear Sirs,", BODY], "subject subject salutation body"),
        (["# Grain tariff", "To protect mills", BODY], "subject body body"),
        (["# Grain tariff", "To the Trade Office", BODY], "subject recipient body"),
        ([BODY_JA, "以上", "【本件に関するお問い合わせ先】", "架空製粉協会 広報部", "電話 00-0000-0000"], "body closing enclosure enclosure enclosure"),
        (["報道関係者各位", "令和９年５月９日", "穀物関税に関する共同声明", BODY_JA], "legend date subject body"),
        (["2027年5月9日", "麦畑を未来に残せ", "穀物関税に関する共同声明", BODY_JA], "date subject subject body"),
        ([BODY_JA, "むぎを守る会", "見本ベーカリー", "Institute for cereal studies", "Oatco"], "body signatories signatories signatories signatories"),
        (["Date: May —, 2027", "To: Trade Office CC: Farm Office Re: Grain tariff", BODY], "date recipient copy subject body"),
        ([BODY, "Signatures from mills", "Oatco"], "body signatories signatories"),
        (["各位", "共同声明", BODY_JA], "legend subject body"),
        (["会員各位", "関税の見直しについて", BODY_JA], "recipient subject body"),
    ],
)  # fmt: skip
def test_blocks_are_assigned_to_their_parts(blocks, expected):
    assert get_parts(split(*blocks)) == expected


def test_blank_copy_recipient_is_dropped():
    assert split(BODY, "Regards,", "cc: Farm Office; ; Budget Clerk").copies == (
        "Farm Office",
        "Budget Clerk",
    )


def test_names_on_one_line_are_offered_separately():
    imported = split(BODY, "Regards,", "## Companies", "Oat Mills Ltd; Ryeco; Barley Guild")
    assert imported.signatories == ("Oat Mills Ltd", "Ryeco", "Barley Guild")


@pytest.mark.variation
def test_signatory_list_may_be_longer_than_the_highest_list_number():
    imported = split(BODY, "Signed,", "\n".join(["1. Oat Mills Ltd"] * MAX_NUMBER + ["1. Rye Mills Ltd"]))
    assert imported.signatories == ("Oat Mills Ltd", "Rye Mills Ltd")


def test_image_after_the_closing_is_assigned_to_the_signature():
    text = [Block("", BlockKind.paragraph, line) for line in (BODY, "Sincerely,")]
    result = find_letter_parts([*text, Block("", BlockKind.image, "The chair signed here.")])
    assert get_parts(result) == "body closing signature"
    assert [entry.text for entry in result.entries] == [BODY, "Sincerely,"]


def test_overlong_subtitle_is_assigned_to_the_reference():
    imported = split(
        "# " + "Grain " * 33,
        *["Defer it " + "and then defer it again " * 8] * 2,
        "9 May 2027",
        "Dear Sirs,",
        BODY,
    )
    assert get_parts(imported) == "subject subject reference date salutation body"


def test_impossible_override_keeps_the_block_in_the_body():
    imported = split(BODY, "| Oats | 12 |", "Draft", parts=[Part.body, Part.closing, Part.legend])
    assert get_parts(imported) == "body body legend"
    assert to_source(imported) == f"#  {{.unprinted}}\nDraft {{.legend}}\n{BODY}\n| Oats | 12 |\n"


def test_override_of_wrong_length_is_rejected():
    with pytest.raises(ValidationError, match="do not match the text"):
        split(BODY, parts=[Part.body, Part.body])


@pytest.mark.parametrize(
    ("ending", "expected"),
    [
        ("Sincerely,<br>Owen Hale {.closing}", ["Owen Hale"]),
        ("Our members are:\n\nOat Ltd\n\nRye Ltd\n\nSincerely, {.closing}", ["Oat Ltd", "Rye Ltd"]),
        ("Signed:\n\nOat Ltd\n\nSincerely, {.closing}", ["Oat Ltd"]),
        ("Sincerely, {.closing}\n\nOat Ltd<br>Rye Ltd {.enclosure}", ["Oat Ltd", "Rye Ltd"]),
        ("Sincerely, {.closing}\n\n## Signatories {.appendix}\n\nOatco", ["Signatories", "Oatco"]),
        ("Sincerely, {.closing}\n\nPrice survey {.enclosure}", []),
        ("## Next steps\n\n- A meeting\n- A survey", []),
        ("Sincerely, {.closing}\n\nOat Ltd {.enclosure}\n\nWe can meet in June. {.enclosure}", ["Oat Ltd"]),
        ("Sincerely, {.closing}\n\nEncl.: Oat Council survey {.enclosure}", []),
        ("Sincerely, {.closing}\n\n## Our members {.appendix}\n\nOatco\n\nRyeco\n\nAll are mills.", ["Oatco", "Ryeco"]),
        ("Oat Ltd, Rye Ltd, Barley Inc", ["Oat Ltd, Rye Ltd, Barley Inc"]),
        ("Signed by Oatco and Ryeco.", ["Signed by Oatco and Ryeco."]),
        ("- Oatco\n- Ryeco\n- eGrain", ["• Oatco", "• Ryeco", "• eGrain"]),
        ("Oatco\n\nRyeco\n\nPlease reply by June.", ["Oatco", "Ryeco"]),
        ("Oatco\n\nRyeco\n\nBoth have closed.\n\nPlease reply by June.", []),
        ("For the mills,<br>all forty of them. {.closing}", ["For the mills,", "all forty of them."]),
        ("Oat Ltd\n\nRye Ltd\n\nThe details follow.\n\nPlease reply by June.", ["Oat Ltd", "Rye Ltd"]),
        ("| 1 | Oatco |\n|---|---|\n| 2 | Ryeco |", ["1", "Oatco", "2", "Ryeco"]),
        ("| Oats | 12 |\n|---|---|\n| Rye | 14 |", []),
        ("問合せ先\n\n見本製麺組合 事務局長\n\n電話 03-0000-0000", []),
        ("On behalf of Oat Ltd, we thank you.", []),
    ],
)  # fmt: skip
def test_typed_signatories_are_found_in_edited_text(ending, expected):
    assert find_typed_signatories(parse_source(f"# Tariff\n\n{BODY}\n\n{ending}").sections) == expected


# Each slot of a letter, in order: its part and the blocks that may fill it. No line contains another.
ENGLISH_SLOTS = [
    (Part.date, ["9 May 2027", "May 9th, 2027", "Ghent, 09.05.2027"]),
    (Part.reference, ["VIA EMAIL", "By hand"]),
    (Part.legend, ["Without prejudice", "CONFIDENTIAL"]),
    (Part.reference, ["Your ref: T/114", "Docket No. 27-114"]),
    (Part.recipient, ["The Honorable Una Pike\n4 Corn Street", "Ms Ada Roe\nTariff Office"]),
    (Part.subject, ["# Grain duties", "Open letter on cereals"]),
    (Part.salutation, ["Dear Minister,", "To whom it may concern:"]),
    (Part.body, [BODY]),
    (Part.body, ["- Publish the study.\n- Consult the mills.", "> Costs will rise."]),
    (Part.closing, ["Yours faithfully,", "Respectfully submitted,"]),
    (Part.signatories, ["Oat Mills Ltd\nRye Growers Association", "Signatories:\nBarley Guild"]),
    (Part.enclosure, ["Enclosure: Price survey", "P.S. We can meet in June."]),
    (Part.copy, ["cc: Farm Bureau", "Copies to:\nBudget Clerk"]),
    (Part.appendix, ["## Method\nForty mills were asked.", "Appendix B\nForty mills answered."]),
]
JAPANESE_SLOTS = [
    (Part.reference, ["製粉協発第12号"]),
    (Part.date, ["令和９年５月９日", "2027年5月吉日"]),
    (Part.recipient, ["通商大臣\n架空 太郎 殿", "関税局　御中"]),
    (Part.legend, ["親展"]),
    (Part.subject, ["# 関税の見直しについて", "共同声明"]),
    (Part.salutation, ["拝啓", "前略"]),
    (Part.body, [BODY_JA]),
    (Part.body, ["- 根拠を公表すること。\n- 意見を聴くこと。"]),
    (Part.closing, ["敬具", "以上"]),
    (Part.signatories, ["【賛同団体】\n見本製麺組合", "株式会社例示製菓\n仮名精麦協会"]),
    (Part.enclosure, ["添付資料：価格調査", "追伸　六月に伺います。"]),
    (Part.copy, ["写し：農政局"]),
    (Part.appendix, ["別紙１\n四十社が回答しました。"]),
]


@st.composite
def letters(draw):
    """Draw the (part, block) pairs of a letter in which everything but one paragraph is optional."""
    slots = draw(st.sampled_from([ENGLISH_SLOTS, JAPANESE_SLOTS]))
    present = [
        (part, blocks) for part, blocks in slots if blocks[0] in {BODY, BODY_JA} or draw(st.booleans())
    ]
    return [(part, draw(st.sampled_from(blocks))) for part, blocks in present]


def list_lines(block):
    return [line.lstrip("#->• ") for line in block.split("\n")]


@pytest.mark.variation
@given(letters(), st.data())
def test_every_source_line_is_accounted_for_exactly_once(letter, data):
    blocks = [block for _, block in letter]
    guessed = split(*blocks)
    overrides = [data.draw(st.just(a.part) | st.sampled_from(Part)) for a in guessed.assignments]
    overrides[[a.text in {BODY, BODY_JA} for a in guessed.assignments].index(True)] = Part.body
    lines = [line for block in blocks for line in list_lines(block)]

    for imported in (guessed, split(*blocks, parts=overrides)):
        assert [line for a in imported.assignments for line in list_lines(a.text)] == lines
        (text,) = imported.texts.values()
        subject = "" if text.subject_style == "unprinted" else text.subject
        retained = [subject, *(to_plain_text(entry.text) for entry in list_entries(text.sections))]
        removed = [a.text for a in imported.assignments if a.part in REPLACED_PARTS]
        everything = "\n".join([*retained, *removed, *imported.recipient_lines, *imported.copies])
        for line in lines:
            content = line.removeprefix("cc: ").removeprefix("写し：")
            assert everything.count(content) == 1 or line == "Copies to:"


@given(letters())
def test_parts_are_recognized_in_any_combination(letter):
    imported = split(*(block for _, block in letter))
    assigned = [a.part for a in imported.assignments for _ in list_lines(a.text)]
    present = [part for part, _ in letter]
    # Without a closing, or anything else above the body, these may stay in the text. None is removed.
    ambiguous = (
        set() if Part.closing in present else {Part.signatories, Part.enclosure, Part.copy, Part.appendix}
    )
    if "Copies to:\nBudget Clerk" in {block for _, block in letter}:
        ambiguous.add(Part.copy)  # Rensho would print another label.
    if present[:2] == [Part.recipient, Part.body]:
        ambiguous.add(Part.recipient)
    for part, expected in zip(assigned, (p for p, block in letter for _ in list_lines(block)), strict=True):
        assert part is expected or (expected in ambiguous and part in {Part.body, Part.enclosure})


def test_title_below_an_address_is_the_subject_even_without_a_salutation():
    imported = split("Ms Ada Roe\nTariff Office", "# Grain duties", BODY)
    assert get_parts(imported) == "recipient subject body"


HEAD = ("9 May 2027", "Ms Ada Roe", "Tariff Office")


@pytest.mark.parametrize("lines", [("Duties on Oats and", "Other Cereals"), ("Oats " * 99 + "Wheat",)])
def test_labelled_subject_is_read_whole(lines):
    letter = split(*HEAD, f"Re: {lines[0]}", *lines[1:], "Dear Ms Roe,", BODY)
    assert (letter.texts["en"].subject, letter.recipient_lines) == (" ".join(lines), HEAD[1:])
    assert not find_document_errors(letter.to_document(""))


@pytest.mark.parametrize("line", ["Via electronic filing, docket number 27-114", "By email (TO-2027-0009)"])
def test_delivery_line_with_docket_number_is_kept(line):
    first = split(*HEAD, line, "Dear Ms Roe,", BODY).texts["en"].sections[0].blocks[0]
    assert (first.kind, first.text) == (BlockKind.paragraph, line)


@pytest.mark.parametrize(
    ("loss", "text", "is_reported"),
    [
        (Loss.header, "", False),
        (Loss.header, "Page 2 of 4", False),
        (Loss.header, "4 Corn Street | mills@oat.example", False),
        (Loss.header, "Confidential | mills@oat.example", True),
        (Loss.underline, "Owen Hale", False),
        (Loss.underline, "grain tariff", True),
    ],
)
def test_nothing_is_reported_about_replaced_parts(loss, text, is_reported):
    blocks = [Block("", BlockKind.paragraph, line) for line in (BODY, "Sincerely,", "Owen Hale")]
    notices = build_letter(Body(blocks, [(loss, text)])).notices
    assert (loss in {notice.loss for notice in notices}) == is_reported


@pytest.mark.parametrize(
    ("head", "subject", "style"),
    [
        (
            "Joint Declaration|Keeping Our Mills Open|Ghent, 9 May 2027",
            " – Keeping Our Mills Open",
            "subtitled",
        ),
        ("Joint Declaration|Keeping Our Mills Open", " – Keeping Our Mills Open", "subtitled"),
        ("Joint Declaration|Background", "", "plain"),
        ("Joint Declaration on EU – Japan Trade", " on EU – Japan Trade", "plain"),
    ],
)
def test_subtitle_on_its_own_line_is_printed_under_the_title(head, subject, style):
    text = split(*head.split("|"), BODY).texts["en"]
    assert (text.subject, text.subject_style) == (f"Joint Declaration{subject}", style)
