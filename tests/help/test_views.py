"""The help texts must match the documented glossary, the pages' labels, each other and POLICY."""

import re

import pytest
from babel.messages.pofile import read_po

from portal.config import ROOT
from portal.core.permissions import POLICY, Permission, Role
from portal.help import glossary, markdown, permission_labels
from portal.members.dto import ROLE_LABELS
from tests.application.html_checks import page, text_of

TEXTS = ("help", "guide-member", "guide-staff")


def read_documented_terms() -> dict[str, str]:
    """Return the English and Japanese terms that docs/reference/glossary.md defines."""
    source = (ROOT / "docs/reference/glossary.md").read_text("utf-8").partition("## Related terms")[0]
    rows = re.findall(r"^\| (.+?) \| (.+?) \|", source, re.MULTILINE)
    return {english: japanese for english, japanese in rows if english != "English"}


# --- Glossary ---


def test_the_glossary_matches_the_documentation():
    english = {entry.id: entry.word for entry in glossary.load_glossary("en")}
    japanese = {entry.id: entry.word for entry in glossary.load_glossary("ja")}
    assert english.keys() == japanese.keys()
    assert {english[id_]: japanese[id_] for id_ in english} == read_documented_terms()


@pytest.mark.parametrize("language", ["en", "ja"])
def test_roles_are_called_as_on_the_pages(language):
    for role, (name, _what) in ROLE_LABELS.items():
        word = glossary.get_glossary_entry(role.value.replace("_", "-"), language).word
        assert word.casefold() == name.render(language).casefold()


def test_japanese_words_stand_in_the_order_of_their_readings():
    readings = [one.reading for one in glossary.load_glossary("ja")]
    assert all(re.fullmatch("[ぁ-んー]+", reading) for reading in readings), readings
    # 団体 before 段階 would be wrong: だんかい, だんたい
    places = {one.id: number for number, one in enumerate(glossary.load_glossary("ja"))}
    assert places["stage"] < places["association"]
    assert [group for group, _ in glossary.group_by_heading(glossary.load_glossary("ja"))] == [
        "ア行", "カ行", "サ行", "タ行", "ハ行", "ヤ行", "ラ行",
    ]  # fmt: skip


def test_english_words_stand_in_alphabetical_order():
    shown = [one.word.casefold() for one in glossary.load_glossary("en")]
    assert shown == sorted(shown)
    assert [group for group, _ in glossary.group_by_heading(glossary.load_glossary("en"))] == sorted(
        {word[0].upper() for word in shown}
    )


def test_a_language_without_a_file_gets_english():
    assert glossary.load_glossary("fr") == glossary.load_glossary("en")
    assert markdown.load_help_text("help", "fr") == markdown.load_help_text("help", "en")


def test_a_word_that_is_not_there_is_a_mistake_of_the_template():
    with pytest.raises(KeyError):
        glossary.get_glossary_entry("nonsense", "en")


def test_templates_name_words_that_are_there():
    named = set()
    for path in (ROOT / "templates").rglob("*.html"):
        source = path.read_text("utf-8")
        named |= set(re.findall(r'ui\.word\("([^"]+)"', source))
        for group in re.findall(r"ui\.explained\(\[([^\]]*)\]", source):
            named |= set(re.findall(r'"([^"]+)"', group))
    assert {"mandate", "reservation", "countersignature", "digest", "submission", "seal", "log"} <= named
    assert named <= {one.id for one in glossary.load_glossary("en")}


# --- the texts --------------------------------------------------------------------------------------


def shape(blocks):
    """What a translation must have in common with the original: kinds, ids, numbers of items, where links lead."""
    return [
        (
            block.kind, block.level, block.id, len(block.items), block.ordered, len(block.head), len(block.rows), block.name.split("#")[0],
            [span.href for span in block.words if span.href], shape(block.blocks),
        )
        for block in blocks
    ]  # fmt: skip


@pytest.mark.parametrize("name", TEXTS)
def test_both_languages_say_the_same_things_in_the_same_places(name):
    english, japanese = markdown.load_help_text(name, "en"), markdown.load_help_text(name, "ja")
    assert [one.id for one in english.sections] == [one.id for one in japanese.sections]
    assert shape(english.lead) == shape(japanese.lead)
    for one, other in zip(english.sections, japanese.sections, strict=True):
        assert shape(one.blocks) == shape(other.blocks), one.id


@pytest.mark.parametrize("name", TEXTS)
@pytest.mark.parametrize(("language", "quoted"), [("en", "“([^”]+)”"), ("ja", "「([^」]+)」")])
def test_what_is_quoted_from_the_pages_stands_there(name, language, quoted):
    """A button that is called otherwise since makes the guide wrong."""
    with (ROOT / "portal/translations/ja/LC_MESSAGES/messages.po").open("rb") as file:
        catalogue = read_po(file)
    on_pages = set()
    for message in catalogue:
        shown = message.id if language == "en" else message.string
        on_pages |= set(shown if isinstance(shown, tuple) else (shown,))
    source = (markdown.HELP_TEXTS_DIR / f"{name}.{language}.md").read_text("utf-8")
    found = {one.rstrip(".,") for one in re.findall(quoted, source)}
    assert found - on_pages == set()


def test_a_line_end_is_a_space_in_english_and_nothing_in_japanese():
    text = markdown.parse_help_text("# T\n\none\ntwo [three\nfour](/x) five\n\n日本\n語\n")
    assert [block.text for block in text.lead] == ["one two three four five", "日本語"]
    assert text.lead[0].words[1] == markdown.HelpSpan("three four", "/x")


@pytest.mark.parametrize(
    "source", ["no title\n", "# T\n\n```\ncode\n```\n", "# T\n\n<b>x</b> *y*\n", "# T\n\n- a\n\n  b\n"]
)
def test_what_cannot_be_shown_is_refused(source):
    with pytest.raises(markdown.MarkdownError):
        markdown.parse_help_text(source)


# --- who may do what --------------------------------------------------------------------------------


def test_every_permission_is_said_in_words():
    assert set(permission_labels.PERMISSION_LABELS) == set(Permission)
    assert {permission.split(":")[0] for permission in Permission} <= set(permission_labels.FEATURE_LABELS)


def test_the_table_is_the_policy():
    shown = {}
    for _heading, lines in permission_labels.list_role_permissions(permission_labels.HELP_STAFF_ROLES):
        shown |= {line.sentence.msgid: line for line in lines}
    for permission, sentence in permission_labels.PERMISSION_LABELS.items():
        of_staff = POLICY[permission].roles & set(permission_labels.HELP_STAFF_ROLES)
        assert (sentence.msgid in shown) is bool(of_staff)
        if of_staff:
            assert shown[sentence.msgid].roles == POLICY[permission].roles
            assert shown[sentence.msgid].proof is (POLICY[permission].proof is not None)
    assert set(permission_labels.HELP_MEMBER_ROLES) | set(permission_labels.HELP_STAFF_ROLES) | {
        Role.system
    } == set(Role)


def test_the_page_of_roles_says_who_decides(app):
    root = page(app.test_client().get("/help/roles", headers={"Accept-Language": "en"}).text)
    (row,) = [one for one in root.iter("tr") if text_of(one).strip().startswith("Give the company’s answer")]
    assert [bool(text_of(cell).strip()) for cell in row.iter("td")] == [False, False, True, False]


# --- the pages --------------------------------------------------------------------------------------


@pytest.mark.parametrize("language", ["en", "ja"])
def test_help_is_there_for_everybody(app, language):
    client = app.test_client()
    headers = {"Accept-Language": language}
    answer = client.get("/help", headers=headers)
    root = page(answer.text)
    assert answer.status_code == 200
    ids = {one.get("id") for one in root.iter()}
    assert {section.id for section in markdown.load_help_text("help", language).sections} <= ids
    assert "shortcuts" in ids
    assert f"guides/member.{language}.pdf" in answer.text
    words = page(client.get("/help/words", headers=headers).text)
    assert {one.id for one in glossary.load_glossary(language)} <= {one.get("id") for one in words.iter()}


def test_the_guides_are_served(app):
    for guide in ("member", "staff"):
        for language in ("en", "ja"):
            answer = app.test_client().get(f"/static/guides/{guide}.{language}.pdf")
            assert answer.status_code == 200
            assert answer.mimetype == "application/pdf"
            assert answer.data.startswith(b"%PDF-1.7")
