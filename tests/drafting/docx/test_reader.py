"""Importing an edited Word export as changes to the letter's passages."""

from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from portal.core.errors import ValidationError
from portal.drafting.discussion.policy import MAX_COMMENT_LENGTH
from portal.drafting.docx import package, reader
from portal.drafting.docx.char_stream import ChangeAuthor
from portal.drafting.docx.structure import W
from tests.drafting.docx.word_letter import (
    LETTER,
    apply_imported_changes,
    export_letter,
    import_letter,
    list_all_displayed_lines,
)
from tests.support.drafting.word_editor import (
    WordSimulator,
    make_element,
    qualify_name,
    read_part,
    repack_docx,
)
from tests.support.tiers import sample_size

AOI, REN = "Aoi Minato", "Ren Aoki"
FIXTURE_DIR = Path(__file__).parent / "word"
FILE = export_letter()


def describe_changes(reading):
    """Return a one-line description of each imported change."""
    return [
        " ".join(
            filter(
                None,
                (
                    imported.language,
                    imported.change.kind.value,
                    "/".join(imported.change.location),
                    f"behind {'/'.join(imported.change.behind)}" if imported.change.behind else "",
                    "demand" if imported.change.demand else "",
                    f"[{imported.change.text}]" if imported.change.text else "",
                ),
            )
        )
        for imported in reading.changes
    ]


def list_accepted_lines(word):
    """Return the lines that Word shows with all changes accepted."""
    guides = ("Turn on Track Changes", "as you are used to")  # Saved files have the released instructions.
    return [text.replace("  [", " [") for text in word.texts() if not any(guide in text for guide in guides)]


CASES = {
    "a word is replaced": ([("replace", "three", "four")], ["en reword facts/p1 [four]"]),
    "a word is replaced in Japanese": ([("replace", "三つ", "四つ")], ["ja reword facts/p1 [四つ]"]),
    "a sentence is added at an end": (
        [("type", "They state this", 47, " They may be wrong.")],
        ["en reword facts/p3 [ They may be wrong.]"],
    ),
    "words are inserted": ([("type", "以上は、", 4, "現時点で")], ["ja reword facts/p3 [現時点で]"]),
    "words are deleted": ([("delete", "Nobody asked", 0, 7)], ["en reword facts/p2"]),
    "the subject": (
        [("replace", "Request concerning", "Formal request on")],
        ["en reword / [Formal request on]"],
    ),
    "a heading": ([("replace", "確認された", "把握している")], ["ja reword facts/ [把握している]"]),
    "a demand": (
        [("replace", "training on their works", "training and delete the copies")],
        ["en reword demands/d1 [training and delete the copies]"],
    ),
    "a demand with a deadline is extended": (
        [("type", "学習を停止", 20, "書面で確認してください。")],
        ["ja reword demands/d1 [書面で確認してください。]"],
    ),
    "a new demand": (
        [("add", "To name a person", "To disclose the sources.")],
        ["en insert demands/d2 demand [To disclose the sources.]"],
    ),
    "a demand is deleted": ([("remove", "回答の担当者")], ["ja remove demands/d2"]),
    "a new paragraph": (
        [("add", "公開前に許諾を", "映像は保存しています。")],
        ["ja insert facts/p2 [映像は保存しています。]"],
    ),
    "the first paragraph of a section": (
        [("add", "What has been observed", "In October 2026 the Company released a service.")],
        ["en insert facts/ [In October 2026 the Company released a service.]"],
    ),
    "two new paragraphs": (
        [("add", "They state this", "One."), ("add", "One.", "Two.")],
        ["en insert facts/p3 [One.]", "en insert facts/p3 [Two.]"],
    ),
    "a paragraph is deleted": ([("remove", "Nobody asked")], ["en remove facts/p2"]),
    "a paragraph is split": (
        [("enter", "The Members have seen", 29)],
        ["en insert facts/ [The Members have seen three c]", "en reword facts/p1"],
    ),
    "paragraphs are joined": (
        [("join", "公開前に許諾を")],
        ["ja reword facts/p2 [以上は、会員の知る限りの事実です。]", "ja remove facts/p3"],
    ),
    "a paragraph is moved": (
        [("move", "They state this", "What has been observed")],
        ["en move facts/p3 behind facts/"],
    ),
    "a paragraph is moved to another section": (
        [("move", "以上は、", "そこで、会員は")],
        ["ja move facts/p3 behind demands/p1"],
    ),
    "a demand is moved": (
        [("move", "To name a person", "therefore ask")],
        ["en move demands/d2 behind demands/p1"],
    ),
    "a paragraph is retyped": (
        [("add", "Nobody asked", "Nobody asked any of them before it."), ("remove", "permission")],
        ["en reword facts/p2 [any of them]", "en reword facts/p2 [it]"],
    ),
    "emphasised text is deleted": ([("delete", "resembles one", 39, 51)], ["en reword facts/p1"]),
    "words across the edge of an emphasis": (
        [("replace", "them resembles", "these clips resembles")],
        ["en reword facts/p1 [* these clips]"],
    ),
    "emphasised words": (
        [("emphasise", "They state this", 10, " only")],
        ["en reword facts/p3 [ **only**]"],
    ),
    "an emphasised asterisk": (
        [("emphasise", "They state this", 47, " *")],
        ["en reword facts/p3 [ **\\***]"],
    ),
    "words of another person are changed": (
        [("type", "They state this", 0, "Today: ", AOI), ("delete", "Today: ", 0, 5, REN)],
        ["en reword facts/p3 [: ]"],
    ),
    "not tracked": ([("replace", "three", "four", None)], ["en reword facts/p1 [four]"]),
    "not tracked, a paragraph is deleted": ([("remove", "以上は、", None)], ["ja remove facts/p3"]),
    "not tracked, a paragraph is added": (
        [("add", "以上は、", "別の段落です。", None)],
        ["ja insert facts/p3 [別の段落です。]"],
    ),
    "not tracked, a paragraph is moved": (
        [("move", "They state this", "Our readiness", None)],
        ["en move facts/p3 behind talks/"],
    ),
    "both languages": (
        [("replace", "三つ", "四つ"), ("replace", "three", "four")],
        ["en reword facts/p1 [four]", "ja reword facts/p1 [四つ]"],
    ),
}


@pytest.mark.variation
@pytest.mark.parametrize("name", CASES)
def test_word_edits_are_imported_as_passage_changes(name):
    edits, expected = CASES[name]
    word = WordSimulator(FILE)
    for method, *values in edits:
        getattr(word, method)(*values)
    result = import_letter(word.save())
    assert describe_changes(result) == expected
    assert list_all_displayed_lines(result) == list_accepted_lines(word)
    assert result.unplaced == ()
    assert all(imported.by.tracked is ("not tracked" not in name) for imported in result.changes)


FROM_LIBREOFFICE = {
    "unchanged": [],
    "words": [
        "en reword facts/p1 [four clips]",
        "en reword facts/p3 [as far as they know]",
        "ja reword facts/p1 [四つの映像]",
    ],
    "paragraphs": [
        "en insert facts/ [The Members have seen three clips,]",
        "en reword facts/p1",
        "en remove talks/p1",
        "ja reword facts/p2 [以上は、会員の知る限りの事実です。]",
        "ja remove facts/p3",
        "ja insert talks/p1 [協議の場所は東京を希望いたします。]",
    ],
    "demands": [
        "en remove demands/d1",
        "en reword demands/d2 [ within ten days]",
        "ja insert demands/d2 demand [学習に用いた資料を開示すること。]",
    ],
    "moves": ["en move facts/p3 behind facts/p1", "ja move facts/p3 behind facts/p1"],
    "people": [
        "en reword facts/p2 [No one asked them]",
        "en reword facts/p2 [before the release of the Service]",
        "ja reword demands/p1 [貴社に対し次の]",
    ],
    "notes": ["en reword facts/p2 [So far as]", "ja reword facts/p2 [調べた限り]"],
    "untracked": ["en reword facts/p1 [five]", "ja reword demands/d2 [明らかにす]"],
}


@pytest.mark.parametrize("name", FROM_LIBREOFFICE)
def test_edits_saved_by_libreoffice_are_imported(name):
    data = (FIXTURE_DIR / f"{name}.docx").read_bytes()
    result = import_letter(data)
    assert describe_changes(result) == FROM_LIBREOFFICE[name]
    assert list_all_displayed_lines(result) == list_accepted_lines(WordSimulator(data))
    assert (result.unplaced, result.missing) == ((), ())
    assert {imported.by.author for imported in result.changes} <= {AOI, REN}
    assert reader.get_source_digest(package.open_docx(data)) == LETTER.digest


def test_every_libreoffice_fixture_has_expected_changes():
    assert {path.stem for path in FIXTURE_DIR.glob("*.docx")} == set(FROM_LIBREOFFICE)


NATIVE_WORD_PARAGRAPH = """<w:p xmlns:w="http://schemas.openxmlformats.org/wordprocessingml/2006/main"
 xmlns:w16du="http://schemas.microsoft.com/office/word/2023/wordml/word16du" w:rsidR="00D42F11" w:rsidP="00D42F11">
<w:pPr><w:pStyle w:val="BodyText"/><w:jc w:val="both"/><w:rPr><w:lang w:val="en-GB"/></w:rPr>
<w:pPrChange w:id="1" w:author="Ren Aoki" w:date="2026-11-25T19:15:00Z"><w:pPr><w:pStyle w:val="BodyText"/></w:pPr>
</w:pPrChange></w:pPr><w:bookmarkStart w:id="7" w:name="_GoBack"/><w:bookmarkEnd w:id="7"/>
<w:r w:rsidRPr="009A1C22"><w:t xml:space="preserve">They </w:t></w:r><w:proofErr w:type="spellStart"/>
<w:r w:rsidRPr="009A1C22"><w:rPr><w:b/><w:rPrChange w:id="2" w:author="Ren Aoki"><w:rPr/></w:rPrChange></w:rPr>
<w:t>sta</w:t></w:r><w:r w:rsidR="00D42F11"><w:t xml:space="preserve">te </w:t></w:r><w:proofErr w:type="spellEnd"/>
<w:del w:id="3" w:author="Ren Aoki" w:date="2026-11-25T19:15:00Z" w16du:dateUtc="2026-11-25T10:15:00Z">
<w:r w:rsidDel="00D42F11"><w:delText>th</w:delText></w:r><w:r w:rsidDel="0011"><w:delText>is</w:delText></w:r></w:del>
<w:ins w:id="4" w:author="Ren Aoki" w:date="2026-11-25T19:15:00Z" w16du:dateUtc="2026-11-25T10:15:00Z">
<w:r w:rsidR="00D42F11"><w:t>the</w:t></w:r><w:del w:id="5" w:author="Aoi Minato" w:date="2026-11-25T20:00:00Z"><w:r>
<w:delText xml:space="preserve"> whole</w:delText></w:r></w:del><w:r><w:t xml:space="preserve"> above</w:t></w:r></w:ins>
<w:r><w:t xml:space="preserve"> to the best of their </w:t></w:r><w:smartTag w:element="x"><w:r><w:t>knowledge</w:t></w:r></w:smartTag>
<w:r><w:lastRenderedPageBreak/><w:t>.</w:t></w:r></w:p>"""


def test_tracked_change_in_native_word_markup_is_imported():
    """Covers runs split by revision and spelling marks, format changes and a deletion in an insertion."""
    from lxml import etree

    word = WordSimulator(FILE)
    old = word.find("They state this")
    word.body.replace(old, etree.fromstring(NATIVE_WORD_PARAGRAPH, etree.XMLParser(remove_blank_text=True)))
    result = import_letter(word.save())
    (imported,) = result.changes
    assert (imported.change.location, imported.change.text) == (("facts", "p3"), "the above")
    assert LETTER.sections["en"][0].blocks[2].text[imported.change.start : imported.change.end] == "this"
    # Word writes local time in w:date as if it were UTC, so w16du:dateUtc takes precedence.
    assert imported.by == ChangeAuthor(REN, datetime(2026, 11, 25, 10, 15, tzinfo=UTC))
    assert result.formatting == 2


def test_word_comments_are_imported_with_passage_and_quote():
    word = WordSimulator(FILE)
    word.remark("three clips", "Which ones?")
    word.remark("担当者", "役職も。", AOI)
    word.remark("each of them", "Really?")
    word.type("They state this", 0, "In short: ", AOI)
    word.remark("In short", "Is it?")
    word.remark("Upload edited Word file", "Where is that?")
    result = import_letter(word.save())
    assert [
        (comment.language, comment.location, comment.quoted, comment.text, comment.by.author)
        for comment in result.comments
    ] == [
        ("en", ("facts", "p1"), "three clips", "Which ones?", REN),
        ("ja", ("demands", "d2"), "担当者", "役職も。", AOI),
        ("en", ("facts", "p1"), "each of them", "Really?", REN),
        ("en", ("facts", "p3"), "", "Is it?", REN),
    ]
    assert [comment.text for comment in result.unplaced] == ["Where is that?"]


def test_edits_that_match_no_passage_are_listed_as_unplaced():
    word = WordSimulator(FILE)
    word.add("Upload edited Word file", "A line above the letter.")
    word.replace("2026-12-18]", "soon]")
    word.remove("What has been observed")
    word.add("Our readiness to talk", "Another heading")
    word.find("Another heading").find(qualify_name("pPr")).find(qualify_name("pStyle")).set(
        qualify_name("val"), "Heading1"
    )
    word.type("以上は、", 0, "𠀀")
    result = import_letter(word.save())
    assert sorted((item.text, item.by.author) for item in result.unplaced) == [
        ("A line above the letter.", AOI),
        ("Another heading", AOI),
        ("To stop training on their works. [by soon]", AOI),
        ("What has been observed", AOI),
        ("𠀀", AOI),
    ]
    assert result.changes == ()
    assert all(str(item.why) for item in result.unplaced)


@pytest.mark.variation
def test_import_tolerates_damaged_or_missing_bookmarks():
    word = WordSimulator(FILE)
    word.replace("three", "four")
    word.replace("担当者", "責任者")
    expected = describe_changes(import_letter(word.save()))
    for bookmark in list(word.body.iter(qualify_name("bookmarkStart"))):
        bookmark.set(qualify_name("name"), "en_demands_d2")  # Every bookmark names one passage.
    assert describe_changes(import_letter(word.save())) == expected
    for name in ("bookmarkStart", "bookmarkEnd"):
        for bookmark in list(word.body.iter(qualify_name(name))):
            bookmark.getparent().remove(bookmark)
    assert describe_changes(import_letter(word.save())) == expected


def test_language_cut_from_file_is_reported_missing_not_deleted():
    word = WordSimulator(FILE)
    word.replace("三つ", "四つ")
    for element in list(word.body)[: next(n for n, p in enumerate(word.body) if "要望書" in word.live(p))]:
        word.body.remove(element)
    result = import_letter(word.save())
    assert result.missing == ("en",)
    assert describe_changes(result) == ["ja reword facts/p1 [四つ]"]


def test_word_file_of_different_letter_is_rejected():
    blocks = (replace(LETTER.sections["en"][0].blocks[0], text="完全に別の文書です。"),)
    section = replace(LETTER.sections["en"][0], heading="別", blocks=blocks)
    other = replace(LETTER, languages=("en",), subject={"en": "別件"}, sections={"en": (section,)})
    with pytest.raises(ValidationError, match="does not match this letter"):
        import_letter(FILE, other)


ANCHORS = [
    "three clips",
    "Nobody asked",
    "They state",
    "therefore ask",
    "To name",
    "三つの",
    "許諾を",
    "以上は",
    "そこで",
]
EDIT = st.tuples(
    st.sampled_from(["type", "delete", "enter", "join", "add", "remove"]),
    st.sampled_from(ANCHORS),
    st.integers(0, 60),
    st.integers(1, 30),
    st.text(st.sampled_from("ab 会、。*^[]\\1."), min_size=1, max_size=8),
    st.sampled_from([AOI, REN, None]),
)


def apply_edit(word, edit):
    """Apply *edit* if its target paragraph still exists."""
    method, anchor, offset, length, text, author = edit
    paragraph = next(
        (element for element in word.body.iter(qualify_name("p")) if anchor in word.live(element)), None
    )
    if paragraph is None or word._joined(paragraph):
        return
    end = len(word.live(paragraph))
    offset = min(offset, end)
    if method == "type":
        word.type(paragraph, offset, text, author)
    elif method == "delete" and offset < end:
        word.delete(paragraph, offset, min(end, offset + length), author)
    elif method == "enter":
        word.enter(paragraph, offset, author)
    elif method == "join" and anchor in {"three clips", "Nobody asked", "三つの", "許諾を"}:
        word.join(paragraph, author)
    elif method == "add":
        word.add(paragraph, "A" + text, author)
    elif method == "remove":
        word.remove(paragraph, author)


@settings(max_examples=sample_size(60), deadline=None)
@given(st.lists(EDIT, min_size=1, max_size=6))
def test_applying_imported_changes_gives_text_that_word_shows(edits):
    word = WordSimulator(FILE)
    for edit in edits:
        apply_edit(word, edit)
    result = import_letter(word.save())
    if not result.unplaced:  # Unsupported content is reported instead.
        assert list_all_displayed_lines(result) == list_accepted_lines(word)
    for language in LETTER.languages:
        apply_imported_changes(result, language)  # The changes must never conflict.


# --- Malicious files ------------------------------------------------------------------------------


def with_body(text):
    return repack_docx(FILE, {"word/document.xml": text})


def with_part(name, text):
    return repack_docx(FILE, {name: text})


BODY = read_part(FILE, "word/document.xml").decode()
RELATIONS = read_part(FILE, "word/_rels/document.xml.rels").decode()
TYPES = read_part(FILE, "[Content_Types].xml").decode()
ENTITY = '<!DOCTYPE w [<!ENTITY x SYSTEM "file:///etc/passwd">]>'
LAUGHS = (
    '<!DOCTYPE w [<!ENTITY a "ha"><!ENTITY b "&a;&a;&a;&a;&a;&a;&a;&a;"><!ENTITY c "&b;&b;&b;&b;&b;&b;">]>'
)


def with_external_relationship(kind, target):
    kind = f"http://schemas.openxmlformats.org/officeDocument/2006/relationships/{kind}"
    relationship = (
        f'<Relationship Id="rId99" Type="{kind}" Target="{target}" TargetMode="External"/></Relationships>'
    )
    return with_part("word/_rels/document.xml.rels", RELATIONS.replace("</Relationships>", relationship))


def with_parts(parts, body=BODY):
    """Return the file with extra parts. *parts* maps a type to its number of relationships and its XML."""
    namespace = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
    relationships = "".join(
        f'<Relationship Id="{kind}{n}" Type="{namespace}/{kind}" Target="own-{kind}.xml"/>'
        for kind, (times, _text) in parts.items()
        for n in range(times)
    )
    relations = RELATIONS.replace("</Relationships>", f"{relationships}</Relationships>")
    new_parts = {f"word/own-{kind}.xml": text for kind, (_times, text) in parts.items()}
    return repack_docx(
        FILE, {"word/document.xml": body, "word/_rels/document.xml.rels": relations, **new_parts}
    )


def with_overlapping_comments():
    """Return a file with 1,000 comments, each spanning 100,000 characters."""
    comments = "".join(f'<w:comment w:id="{n}"/>' for n in range(1_000))
    range_starts = "".join(f'<w:commentRangeStart w:id="{n}"/>' for n in range(1_000))
    body_start = f"<w:body><w:p>{range_starts}<w:r><w:t>{'x' * 100_000}</w:t></w:r></w:p>"
    part = f'<w:comments xmlns:w="{W}">{comments}</w:comments>'
    return with_parts({"comments": (1, part)}, BODY.replace("<w:body>", body_start))


HOSTILE = {
    "empty file": (lambda: b"", "not a Word document"),
    "text": (lambda: b"Dear Sirs", "not a Word document"),
    "old Word": (lambda: b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + b"\0" * 600, ".doc files are not supported"),
    "another ZIP": (lambda: repack_docx(FILE, {"[Content_Types].xml": None}), "not a Word document"),
    "cut off": (lambda: FILE[: len(FILE) // 2], "not a Word document"),
    "external entity": (lambda: with_body(BODY.replace("?>", "?>" + ENTITY, 1)), "DOCTYPE"),
    "entity expansion": (lambda: with_body(BODY.replace("?>", "?>" + LAUGHS, 1).replace("three", "&c;")), "DOCTYPE"),
    "ZIP bomb": (lambda: with_body(BODY.replace("three", "x" * (31 * 2**20))), "too much text"),
    "one part many times": (lambda: with_parts({"header": (10, f"<a>{' ' * 4 * 2**20}</a>")}), "too much text"),
    "comments on everything": (with_overlapping_comments, "too much text"),
    "deep nesting": (lambda: with_body(BODY.replace("<w:body>", "<w:body>" + "<w:sdt>" * 9_000)), "could not be read"),
    "much text": (lambda: with_body(BODY.replace("three", "x" * 1_100_000)), "too much text"),
    "many paragraphs": (lambda: with_body(BODY.replace("<w:body>", "<w:body>" + "<w:p/>" * 11_000)), "more than 10,?000 paragraphs"),
    "many cells": (lambda: with_body(BODY.replace("<w:body>", f"<w:body><w:tbl><w:tr>{'<w:tc/>' * 11_000}</w:tr></w:tbl>")), "too much text"),
    "macros": (lambda: with_part("word/vbaProject.bin", b"x"), "macros"),
    "macros by type": (
        lambda: with_part("[Content_Types].xml", TYPES.replace("document.main+xml", "document.macroEnabled.main+xml")),
        "macros",
    ),
    "external image": (lambda: with_external_relationship("image", "file:///etc/passwd"), "file:///etc/passwd"),
    "frame": (lambda: with_external_relationship("frame", "http://intranet.example/"), "intranet"),
}  # fmt: skip


@pytest.mark.integration
@pytest.mark.hostile
@pytest.mark.parametrize("name", HOSTILE)
def test_malformed_or_malicious_word_file_is_rejected_with_reason(name):
    make, reason = HOSTILE[name]
    with pytest.raises(ValidationError, match=reason):
        import_letter(make())


def test_file_with_too_many_paragraphs_is_rejected_before_it_is_parsed():
    unclosed = "<w:p>" * 200_000  # The parser would report malformed XML.
    with pytest.raises(ValidationError, match=r"more than 10,?000 paragraphs"):
        package.open_docx(with_body(BODY.replace("<w:body>", "<w:body>" + unclosed)))


@pytest.mark.hostile
def test_recursive_footnotes_are_read_once():
    mark = '<w:r><w:footnoteReference w:id="{}"/></w:r>'
    notes = "".join(
        f'<w:footnote w:id="{n}"><w:p>{mark.format(n + 1) * 2}</w:p></w:footnote>'
        for n in range(1_000, 1_040)
    )
    notes += f'<w:footnote w:id="1040"><w:p>{mark.format(1_040)}</w:p></w:footnote>'
    part = f'<w:footnotes xmlns:w="{W}">{notes}</w:footnotes>'
    body = BODY.replace("<w:body>", f"<w:body><w:p>{mark.format(1_000)}</w:p>")
    assert len(import_letter(with_parts({"footnotes": (1, part)}, body)).unplaced) <= 1


@pytest.mark.hostile
def test_import_strips_invisible_characters_and_lists_overlong_text():
    word = WordSimulator(FILE)
    word.type("They state this", 0, "\u202eevil\u200b <img src=/etc/passwd> ")
    word.add("以上は、", "あ" * 10_000)
    result = import_letter(word.save())
    assert describe_changes(result) == ["en reword facts/p3 [evil <img src=/etc/passwd> ]"]
    assert result.hidden == 2
    (overlong,) = result.unplaced
    assert (len(overlong.text), "5,000 characters or fewer" in str(overlong.why)) == (10_000, True)


@pytest.mark.variation
@pytest.mark.hostile
def test_external_hyperlink_and_template_are_accepted_and_ignored():
    for kind in ("hyperlink", "attachedTemplate"):
        assert (
            import_letter(with_external_relationship(kind, "file:///C:/Templates/Letter.dotm")).changes == ()
        )


def test_text_boxes_and_images_are_reported_as_removed():
    word = WordSimulator(FILE)
    box = make_element("p", make_element("r", make_element("t")))
    next(box.iter(qualify_name("t"))).text = "In a box"
    word.find("They state").append(make_element("r", make_element("pict", make_element("txbxContent", box))))
    word.find("To name").append(make_element("r", make_element("drawing")))
    result = import_letter(word.save())
    assert result.changes == ()
    assert sorted((item.text, str(item.why)) for item in result.unplaced) == [
        ("", "Images and drawings were removed."),
        ("In a box", "Text boxes were removed."),
    ]


def test_changed_return_instructions_are_ignored_on_import():
    """The file may have been exported by a release with different instructions."""
    word = WordSimulator(FILE)
    guide = word.find("Upload edited Word file")
    word.delete(guide, 0, len(word.live(guide)), None)
    word.type(guide, 0, "Send this to the secretariat.", None)
    result = import_letter(word.save())
    assert (result.changes, result.unplaced) == ((), ())


def test_retyping_same_text_produces_no_change():
    word = WordSimulator(FILE)
    word.replace("three", "three")
    assert import_letter(word.save()).changes == ()


@pytest.mark.variation
@pytest.mark.hostile
def test_word_comment_is_sanitized_and_limited_in_length():
    word = WordSimulator(FILE)
    word.remark("three clips", "\u202eWhich\u00ad ones?")
    word.remark("They state", "x" * (MAX_COMMENT_LENGTH + 1))
    result = import_letter(word.save())
    assert [item.text for item in result.comments] == ["Which ones?"]
    assert [len(item.text) for item in result.unplaced] == [MAX_COMMENT_LENGTH + 1]
