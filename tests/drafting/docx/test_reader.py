"""A letter goes to Word, is edited there, and comes back as changes of its passages."""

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
from tests.drafting.docx.word_editor import WordSimulator, make_element, qualify_name, read_part, repack_docx
from tests.drafting.docx.word_letter import (
    LETTER,
    apply_imported_changes,
    export_letter,
    import_letter,
    list_all_displayed_lines,
    replace,
)
from tests.support.tiers import sample_size

AOI, REN = "Aoi Minato", "Ren Aoki"
MADE = Path(__file__).parent / "word"
FILE = export_letter()


def told(reading):
    """What each change is, shortly."""
    return [
        " ".join(
            filter(
                None,
                (
                    one.language,
                    one.change.kind.value,
                    "/".join(one.change.place),
                    f"behind {'/'.join(one.change.behind)}" if one.change.behind else "",
                    "demand" if one.change.demand else "",
                    f"[{one.change.text}]" if one.change.text else "",
                ),
            )
        )
        for one in reading.changes
    ]


def shown(word):
    """What Word shows of the letter once all is accepted."""
    guides = ("Turn on Track Changes", "as you are used to")  # Saved files have the released instructions.
    return [text.replace("  [", " [") for text in word.texts() if not any(guide in text for guide in guides)]


CASES = {
    "a word is replaced": ([("replace", "three", "four")], ["en reword facts/p1 [four]"]),
    "a word is replaced in Japanese": ([("replace", "三つ", "四つ")], ["ja reword facts/p1 [四つ]"]),
    "a sentence is added at an end": (
        [("type", "They state this", 47, " They may be wrong.")],
        ["en reword facts/p3 [ They may be wrong.]"],
    ),
    "words are put in": ([("type", "以上は、", 4, "現時点で")], ["ja reword facts/p3 [現時点で]"]),
    "words go": ([("delete", "Nobody asked", 0, 7)], ["en reword facts/p2"]),
    "the subject": (
        [("replace", "Request concerning", "Formal request on")],
        ["en reword / [Formal request on]"],
    ),
    "a heading": ([("replace", "確認された", "把握している")], ["ja reword facts/ [把握している]"]),
    "a demand": (
        [("replace", "training on their works", "training and delete the copies")],
        ["en reword demands/d1 [training and delete the copies]"],
    ),
    "a demand with a deadline goes on": (
        [("type", "学習を停止", 20, "書面で確認してください。")],
        ["ja reword demands/d1 [書面で確認してください。]"],
    ),
    "a new demand": (
        [("add", "To name a person", "To disclose the sources.")],
        ["en insert demands/d2 demand [To disclose the sources.]"],
    ),
    "a demand goes": ([("remove", "回答の担当者")], ["ja remove demands/d2"]),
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
    "a paragraph goes": ([("remove", "Nobody asked")], ["en remove facts/p2"]),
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
    "a paragraph is written anew": (
        [("add", "Nobody asked", "Nobody asked any of them before it."), ("remove", "permission")],
        ["en reword facts/p2 [any of them]", "en reword facts/p2 [it]"],
    ),
    "an emphasis is taken out": ([("delete", "resembles one", 39, 51)], ["en reword facts/p1"]),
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
    "not tracked, a paragraph goes": ([("remove", "以上は、", None)], ["ja remove facts/p3"]),
    "not tracked, a paragraph comes": (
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


@pytest.mark.parametrize("name", CASES)
def test_edits_come_back_as_changes_of_their_passages(name):
    edits, expected = CASES[name]
    word = WordSimulator(FILE)
    for what, *values in edits:
        getattr(word, what)(*values)
    reading = import_letter(word.save())
    assert told(reading) == expected
    assert list_all_displayed_lines(reading) == shown(word)
    assert reading.unplaced == ()
    assert all(one.by.tracked is ("not tracked" not in name) for one in reading.changes)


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
def test_files_that_libreoffice_saved(name):
    data = (MADE / f"{name}.docx").read_bytes()
    reading = import_letter(data)
    assert told(reading) == FROM_LIBREOFFICE[name]
    assert list_all_displayed_lines(reading) == shown(WordSimulator(data))
    assert (reading.unplaced, reading.missing) == ((), ())
    assert {one.by.author for one in reading.changes} <= {AOI, REN}
    assert reader.get_source_digest(package.open_docx(data)) == LETTER.digest


def test_every_file_made_with_libreoffice_is_read():
    assert {one.stem for one in MADE.glob("*.docx")} == set(FROM_LIBREOFFICE)


AS_WORD_WRITES = """<w:p xmlns:w="http://schemas.openxmlformats.org/wordprocessingml/2006/main"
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


def test_a_paragraph_as_word_writes_it():
    """Runs cut by revision marks and the spelling check, formatting changed, a deletion in an insertion."""
    from lxml import etree

    word = WordSimulator(FILE)
    old = word.find("They state this")
    word.body.replace(old, etree.fromstring(AS_WORD_WRITES, etree.XMLParser(remove_blank_text=True)))
    reading = import_letter(word.save())
    (found,) = reading.changes
    assert (found.change.place, found.change.text) == (("facts", "p3"), "the above")
    assert LETTER.sections["en"][0].blocks[2].text[found.change.start : found.change.end] == "this"
    # Word's own clock stands in w:date as if it were UTC; where it says the true time, that counts.
    assert found.by == ChangeAuthor(REN, datetime(2026, 11, 25, 10, 15, tzinfo=UTC))
    assert reading.formatting == 2


def test_comments_come_back_with_their_passage_and_words():
    word = WordSimulator(FILE)
    word.remark("three clips", "Which ones?")
    word.remark("担当者", "役職も。", AOI)
    word.remark("each of them", "Really?")
    word.type("They state this", 0, "In short: ", AOI)
    word.remark("In short", "Is it?")
    word.remark("Upload edited Word file", "Where is that?")
    reading = import_letter(word.save())
    assert [(one.language, one.place, one.quoted, one.text, one.by.author) for one in reading.comments] == [
        ("en", ("facts", "p1"), "three clips", "Which ones?", REN),
        ("ja", ("demands", "d2"), "担当者", "役職も。", AOI),
        ("en", ("facts", "p1"), "each of them", "Really?", REN),
        ("en", ("facts", "p3"), "", "Is it?", REN),
    ]
    assert [one.text for one in reading.unplaced] == ["Where is that?"]


def test_what_fits_nowhere_is_listed_with_its_text():
    word = WordSimulator(FILE)
    word.add("Upload edited Word file", "A line above the letter.")
    word.replace("2026-12-18]", "soon]")
    word.remove("What has been observed")
    word.add("Our readiness to talk", "Another heading")
    word.find("Another heading").find(qualify_name("pPr")).find(qualify_name("pStyle")).set(
        qualify_name("val"), "Heading1"
    )
    word.type("以上は、", 0, "𠀀")
    reading = import_letter(word.save())
    assert sorted((one.text, one.by.author) for one in reading.unplaced) == [
        ("A line above the letter.", AOI),
        ("Another heading", AOI),
        ("To stop training on their works. [by soon]", AOI),
        ("What has been observed", AOI),
        ("𠀀", AOI),
    ]
    assert reading.changes == ()
    assert all(str(one.why) for one in reading.unplaced)


def test_damaged_bookmarks_do_not_matter():
    word = WordSimulator(FILE)
    word.replace("three", "four")
    word.replace("担当者", "責任者")
    expected = told(import_letter(word.save()))
    for one in list(word.body.iter(qualify_name("bookmarkStart"))):
        one.set(qualify_name("name"), "en_demands_d2")  # all say that they are the same passage
    assert told(import_letter(word.save())) == expected
    for name in ("bookmarkStart", "bookmarkEnd"):
        for one in list(word.body.iter(qualify_name(name))):
            one.getparent().remove(one)
    assert told(import_letter(word.save())) == expected


def test_a_language_that_was_cut_out_is_not_taken_for_removed():
    word = WordSimulator(FILE)
    word.replace("三つ", "四つ")
    for one in list(word.body)[: next(n for n, p in enumerate(word.body) if "要望書" in word.live(p))]:
        word.body.remove(one)
    reading = import_letter(word.save())
    assert reading.missing == ("en",)
    assert told(reading) == ["ja reword facts/p1 [四つ]"]


def test_another_text_is_refused():
    blocks = (replace(LETTER.sections["en"][0].blocks[0], text="完全に別の文書です。"),)
    section = replace(LETTER.sections["en"][0], heading="別", blocks=blocks)
    other = replace(LETTER, languages=("en",), subject={"en": "別件"}, sections={"en": (section,)})
    with pytest.raises(ValidationError, match="does not match this letter"):
        import_letter(FILE, other)


PLACES = [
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
    st.sampled_from(PLACES),
    st.integers(0, 60),
    st.integers(1, 30),
    st.text(st.sampled_from("ab 会、。*^[]\\1."), min_size=1, max_size=8),
    st.sampled_from([AOI, REN, None]),
)


def _make(word, edit):
    """An edit where the letter still has such a place."""
    what, where, at, length, text, who = edit
    paragraph = next((one for one in word.body.iter(qualify_name("p")) if where in word.live(one)), None)
    if paragraph is None or word._joined(paragraph):
        return
    end = len(word.live(paragraph))
    at = min(at, end)
    if what == "type":
        word.type(paragraph, at, text, who)
    elif what == "delete" and at < end:
        word.delete(paragraph, at, min(end, at + length), who)
    elif what == "enter":
        word.enter(paragraph, at, who)
    elif what == "join" and where in {"three clips", "Nobody asked", "三つの", "許諾を"}:
        word.join(paragraph, who)
    elif what == "add":
        word.add(paragraph, "A" + text, who)
    elif what == "remove":
        word.remove(paragraph, who)


@settings(max_examples=sample_size(60), deadline=None)
@given(st.lists(EDIT, min_size=1, max_size=6))
def test_accepting_all_gives_the_text_that_word_shows(edits):
    word = WordSimulator(FILE)
    for edit in edits:
        _make(word, edit)
    reading = import_letter(word.save())
    if not reading.unplaced:  # what a letter cannot hold is told instead
        assert list_all_displayed_lines(reading) == shown(word)
    for language in LETTER.languages:
        apply_imported_changes(reading, language)  # whatever was done, the changes can be made together


# --- files that mean harm -------------------------------------------------------------------------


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


def outside(kind, target):
    kind = f"http://schemas.openxmlformats.org/officeDocument/2006/relationships/{kind}"
    one = f'<Relationship Id="rId99" Type="{kind}" Target="{target}" TargetMode="External"/></Relationships>'
    return with_part("word/_rels/document.xml.rels", RELATIONS.replace("</Relationships>", one))


def with_parts(parts, body=BODY):
    """The file with more parts, each by its kind, which names it as often as it is said, and its text."""
    address = "http://schemas.openxmlformats.org/officeDocument/2006/relationships"
    named = "".join(
        f'<Relationship Id="{kind}{n}" Type="{address}/{kind}" Target="own-{kind}.xml"/>'
        for kind, (times, _text) in parts.items()
        for n in range(times)
    )
    relations = RELATIONS.replace("</Relationships>", f"{named}</Relationships>")
    made = {f"word/own-{kind}.xml": text for kind, (_times, text) in parts.items()}
    return repack_docx(FILE, {"word/document.xml": body, "word/_rels/document.xml.rels": relations, **made})


def all_remarked():
    """A thousand comments, each on a hundred thousand characters."""
    comments = "".join(f'<w:comment w:id="{n}"/>' for n in range(1_000))
    begun = "".join(f'<w:commentRangeStart w:id="{n}"/>' for n in range(1_000))
    words = f"<w:body><w:p>{begun}<w:r><w:t>{'x' * 100_000}</w:t></w:r></w:p>"
    part = f'<w:comments xmlns:w="{W}">{comments}</w:comments>'
    return with_parts({"comments": (1, part)}, BODY.replace("<w:body>", words))


HOSTILE = {
    "no file": (lambda: b"", "not a Word document"),
    "text": (lambda: b"Dear Sirs", "not a Word document"),
    "old Word": (lambda: b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + b"\0" * 600, ".doc files are not supported"),
    "another ZIP": (lambda: repack_docx(FILE, {"[Content_Types].xml": None}), "not a Word document"),
    "cut off": (lambda: FILE[: len(FILE) // 2], "not a Word document"),
    "entity of a file": (lambda: with_body(BODY.replace("?>", "?>" + ENTITY, 1)), "DOCTYPE"),
    "laughs": (lambda: with_body(BODY.replace("?>", "?>" + LAUGHS, 1).replace("three", "&c;")), "DOCTYPE"),
    "bomb": (lambda: with_body(BODY.replace("three", "x" * (31 * 2**20))), "too much text"),
    "one part many times": (lambda: with_parts({"header": (10, f"<a>{' ' * 4 * 2**20}</a>")}), "too much text"),
    "comments on everything": (all_remarked, "too much text"),
    "deep": (lambda: with_body(BODY.replace("<w:body>", "<w:body>" + "<w:sdt>" * 9_000)), "could not be read"),
    "much text": (lambda: with_body(BODY.replace("three", "x" * 1_100_000)), "too much text"),
    "many paragraphs": (lambda: with_body(BODY.replace("<w:body>", "<w:body>" + "<w:p/>" * 11_000)), "too much text"),
    "macros": (lambda: with_part("word/vbaProject.bin", b"x"), "macros"),
    "macros by type": (
        lambda: with_part("[Content_Types].xml", TYPES.replace("document.main+xml", "document.macroEnabled.main+xml")),
        "macros",
    ),
    "picture of a file": (lambda: outside("image", "file:///etc/passwd"), "file:///etc/passwd"),
    "frame": (lambda: outside("frame", "http://intranet.example/"), "intranet"),
}  # fmt: skip


@pytest.mark.hostile
@pytest.mark.parametrize("name", HOSTILE)
def test_a_file_that_means_harm_is_refused_with_the_reason(name):
    make, reason = HOSTILE[name]
    with pytest.raises(ValidationError, match=reason):
        import_letter(make())


@pytest.mark.hostile
def test_footnotes_that_name_each_other_are_read_once():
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
def test_hostile_words_are_harmless_text_or_listed():
    word = WordSimulator(FILE)
    word.type("They state this", 0, "\u202eevil\u200b <img src=/etc/passwd> ")
    word.add("以上は、", "あ" * 10_000)
    reading = import_letter(word.save())
    assert told(reading) == ["en reword facts/p3 [evil <img src=/etc/passwd> ]"]
    assert reading.hidden == 2
    (long,) = reading.unplaced
    assert (len(long.text), "5,000 characters or fewer" in str(long.why)) == (10_000, True)


@pytest.mark.hostile
def test_a_link_and_a_template_are_in_many_letters_and_never_followed():
    for kind in ("hyperlink", "attachedTemplate"):
        assert import_letter(outside(kind, "file:///C:/Templates/Letter.dotm")).changes == ()


def test_text_boxes_and_pictures_are_told():
    word = WordSimulator(FILE)
    box = make_element("p", make_element("r", make_element("t")))
    next(box.iter(qualify_name("t"))).text = "In a box"
    word.find("They state").append(make_element("r", make_element("pict", make_element("txbxContent", box))))
    word.find("To name").append(make_element("r", make_element("drawing")))
    reading = import_letter(word.save())
    assert reading.changes == ()
    assert sorted((one.text, str(one.why)) for one in reading.unplaced) == [
        ("", "Images and drawings were removed."),
        ("In a box", "Text boxes were removed."),
    ]


def test_the_line_that_says_how_it_comes_back_may_have_said_something_else():
    """The portal's words change, and a file may have been written before."""
    word = WordSimulator(FILE)
    guide = word.find("Upload edited Word file")
    word.delete(guide, 0, len(word.live(guide)), None)
    word.type(guide, 0, "Send this to the secretariat.", None)
    reading = import_letter(word.save())
    assert (reading.changes, reading.unplaced) == ((), ())


def test_the_same_words_written_again_are_no_change():
    word = WordSimulator(FILE)
    word.replace("three", "three")
    assert import_letter(word.save()).changes == ()


@pytest.mark.hostile
def test_a_comment_is_such_as_can_be_written_on_a_page():
    word = WordSimulator(FILE)
    word.remark("three clips", "\u202eWhich\u00ad ones?")
    word.remark("They state", "x" * (MAX_COMMENT_LENGTH + 1))
    reading = import_letter(word.save())
    assert [one.text for one in reading.comments] == ["Which ones?"]
    assert [len(one.text) for one in reading.unplaced] == [MAX_COMMENT_LENGTH + 1]
