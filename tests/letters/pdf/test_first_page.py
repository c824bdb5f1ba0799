"""Layout 16's first page: one reference, a subtitle, an unnumbered subject and no stray signatories."""

import pytest

from portal.document.document import Block, BlockKind
from portal.document.head_lines import split_own_reference
from portal.letters.pdf.page_template import FRAME, LayoutContext
from portal.letters.pdf.parts.body import layout_signed_text
from portal.letters.pdf.parts.signatories import layout_signatories
from portal.lib.pdf.page_balance import paginate_balanced
from portal.lib.pdf.pagination import DrawingBlock
from tests.letters.specimens import make_specimen_members
from tests.support.letters.form_records import assert_in_order, make_record, read_pages
from tests.support.pdf.examples import make_projection

STATEMENT = {"addressee": {"names": {}}}


def make_signed_record(language="en", **more):
    signatories = make_projection(members=make_specimen_members(40))["signatories"]
    return make_record(language, signatories=signatories, **more)


def map_text_blocks(record, language="en"):
    return {
        getattr(block, "text", ""): block for block in layout_signed_text(LayoutContext(record), language)
    }


def leave_room(height):
    """Return a block that leaves *height* points at the foot of the first page."""
    return DrawingBlock(FRAME.first_top - FRAME.bottom - height, lambda *_: None)


@pytest.mark.parametrize(
    ("markup", "own", "rest"),
    [
        ("**Our ref:** MF 27-003", "Our ref: MF 27-003", []),
        ("Ref. MF/3\nYour ref: 12", "Ref. MF/3", ["Your ref: 12"]),
        ("製粉協発第２７－００３号", "製粉協発第２７－００３号", []),
        ("文書番号：MF-3", "文書番号：MF-3", []),
    ],
)
def test_own_reference_is_taken_from_the_head(markup, own, rest):
    reference, head = split_own_reference([Block("r1", BlockKind.reference, markup)])
    assert (reference, [block.text for block in head]) == (own, rest)


@pytest.mark.parametrize(
    ("markup", "own"),
    [
        ("Your ref: 12", None),
        ("Docket No. 2027-4", None),
        ("貴発第12号", None),
        ("令和8年(ワ)第123号", None),
        ("Ref: the consultation of 4 May on harbour dues for small vessels", None),
        ("Your ref: 12\nOur ref: MF 3", ""),
        ("Our ref: [MF 3](https://millers.example/3)", ""),
        ("**Our ref: MF 3\nYour ref: 12**", ""),
    ],
)
def test_other_references_stay_in_the_head(markup, own):
    head = [Block("r1", BlockKind.reference, markup)]
    assert split_own_reference(head) == (own, head)


@pytest.mark.integration
@pytest.mark.parametrize("layout", [15, 16])
@pytest.mark.parametrize(("language", "own"), [("en", "Our ref: MF 27-003"), ("ja", "製粉協発第3号")])
def test_own_reference_replaces_renshos_in_the_head_from_layout_16(language, own, layout):
    record = make_record(language, f"{own} {{.reference}}\n\nText.", layout=layout)
    page = read_pages(record)[0]
    assert_in_order(page, own, "Text.")
    assert (record["reference"] in page.partition("Text.")[0]) is (layout < 16)


@pytest.mark.parametrize(
    ("language", "subject", "subtitle", "more", "align"),
    [
        ("en", "Title – Open mills – now", "Open mills – now", STATEMENT, "centre"),
        ("en", "Title – Open mills", "Open mills", {}, "left"),
        ("ja", "Title ～製粉を守る～", "～製粉を守る～", {}, "centre"),
    ],
)
def test_subtitle_is_aligned_like_its_title(language, subject, subtitle, more, align):
    record = make_record(language, subject={language: subject}, **more)
    blocks = map_text_blocks(record | {"subject_style": {language: "subtitled"}}, language)
    assert (blocks["Title"].align, blocks[subtitle].align) == (align, align)
    assert subject in map_text_blocks(record | {"subject_style": {language: "plain"}}, language)


@pytest.mark.parametrize(("layout", "labels"), [(15, ["1.", "2."]), (16, ["", "1."])])
def test_subject_below_the_salutation_is_not_numbered_from_layout_16(layout, labels):
    options = {"layout": layout, "presentation": {"numbered": True}, "subject_style": {"en": "unprinted"}}
    blocks = map_text_blocks(make_record("en", "Re: Dues\n\nWe object.", "Dear Minister,", **options))
    assert [blocks["Re: Dues"].label, blocks["We object."].label] == labels
    assert (blocks["Re: Dues"].indent == 0) is (layout >= 16)


@pytest.mark.parametrize("has_categories", [False, True])
@pytest.mark.parametrize(("layout", "room", "starts"), [(15, 150, True), (16, 150, False), (16, 300, True)])
def test_list_does_not_start_with_a_few_names_from_layout_16(layout, room, starts, has_categories):
    record = make_signed_record(layout=layout)
    if has_categories:
        record["categories"] = {"few": {"en": "Few"}, "many": {"en": "Many"}}
        for number, member in enumerate(record["signatories"]["named"]):
            member["category"] = "few" if number < 2 else "many"
    pages = paginate_balanced([leave_room(room), *layout_signatories(LayoutContext(record), "en")], FRAME)
    assert (len(pages[0]) > 1) is starts


def test_japanese_text_stays_on_its_page_when_the_list_moves_to_the_next():
    letter = LayoutContext(make_signed_record("ja", text="要望します。\n\n以上"))
    blocks = [*layout_signed_text(letter, "ja", layout_signatories(letter, "ja"))]
    end = next(n for n, block in enumerate(blocks) if getattr(block, "text", "") == "以上")
    first, second, *_ = paginate_balanced([leave_room(150), *blocks[end - 1 :]], FRAME)
    assert (first[-1].block, second[0].block) == (blocks[end], blocks[end + 1])
