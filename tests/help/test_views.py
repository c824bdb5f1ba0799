"""The help texts must match the documented glossary, the pages' labels, each other and POLICY."""

import re

import pytest
from babel.messages.pofile import read_po

from portal.config.settings import ROOT
from portal.core.permissions import POLICY, Permission, Role
from portal.help import glossary, markdown, permission_labels
from portal.members.dto import ROLE_LABELS
from tests.support.html_checks import page, text_of

TEXTS = ("help", "guide-member", "guide-staff")


def read_documented_terms() -> dict[str, str]:
    """Return the English and Japanese terms that docs/reference/glossary.md defines."""
    source = (ROOT / "docs/reference/glossary.md").read_text("utf-8").partition("## Related terms")[0]
    rows = re.findall(r"^\| (.+?) \| (.+?) \|", source, re.MULTILINE)
    return {english: japanese for english, japanese in rows if english != "English"}


# --- Glossary ---


def test_help_glossary_terms_match_the_documentation():
    english = {entry.id: entry.word for entry in glossary.load_glossary("en")}
    japanese = {entry.id: entry.word for entry in glossary.load_glossary("ja")}
    assert english.keys() == japanese.keys()
    assert {english[id_]: japanese[id_] for id_ in english} == read_documented_terms()


@pytest.mark.parametrize("language", ["en", "ja"])
def test_glossary_role_names_match_role_labels_on_pages(language):
    for role, (name, _what) in ROLE_LABELS.items():
        word = glossary.get_glossary_entry(role.value.replace("_", "-"), language).word
        assert word.casefold() == name.render(language).casefold()


def test_japanese_glossary_is_sorted_by_kana_reading():
    readings = [entry.reading for entry in glossary.load_glossary("ja")]
    assert all(re.fullmatch("[ぁ-んー]+", reading) for reading in readings), readings
    # 団体 before 段階 would be wrong: だんかい, だんたい
    positions = {entry.id: number for number, entry in enumerate(glossary.load_glossary("ja"))}
    assert positions["stage"] < positions["association"]
    assert [group for group, _ in glossary.group_by_heading(glossary.load_glossary("ja"))] == [
        "ア行",
        "カ行",
        "サ行",
        "タ行",
        "ハ行",
        "ヤ行",
        "ラ行",
    ]


def test_english_glossary_is_sorted_alphabetically():
    words = [entry.word.casefold() for entry in glossary.load_glossary("en")]
    assert words == sorted(words)
    assert [group for group, _ in glossary.group_by_heading(glossary.load_glossary("en"))] == sorted(
        {word[0].upper() for word in words}
    )


def test_help_and_glossary_fall_back_to_english():
    assert glossary.load_glossary("fr") == glossary.load_glossary("en")
    assert markdown.load_help_text("help", "fr") == markdown.load_help_text("help", "en")


def test_unknown_glossary_term_raises_key_error():
    with pytest.raises(KeyError):
        glossary.get_glossary_entry("nonsense", "en")


def test_glossary_terms_used_in_templates_exist():
    used_ids = set()
    for path in (ROOT / "templates").rglob("*.html"):
        source = path.read_text("utf-8")
        used_ids |= set(re.findall(r'ui\.glossary_link\("([^"]+)"', source))
        for group in re.findall(r"ui\.glossary_links\(\[([^\]]*)\]", source):
            used_ids |= set(re.findall(r'"([^"]+)"', group))
    assert {"mandate", "reservation", "countersignature", "digest", "submission", "seal", "log"} <= used_ids
    assert used_ids <= {entry.id for entry in glossary.load_glossary("en")}


# --- Help texts ---


def structure_of(blocks):
    """Return what a translation must share with the original: block kinds, IDs, item counts and link targets."""
    return [
        (
            block.kind,
            block.level,
            block.id,
            len(block.items),
            block.ordered,
            len(block.head),
            len(block.rows),
            block.name.split("#")[0],
            [span.href for span in block.spans if span.href],
            structure_of(block.blocks),
        )
        for block in blocks
    ]


@pytest.mark.parametrize("name", TEXTS)
def test_english_and_japanese_help_texts_have_the_same_structure(name):
    english, japanese = markdown.load_help_text(name, "en"), markdown.load_help_text(name, "ja")
    assert [section.id for section in english.sections] == [section.id for section in japanese.sections]
    assert structure_of(english.lead) == structure_of(japanese.lead)
    for original, translation in zip(english.sections, japanese.sections, strict=True):
        assert structure_of(original.blocks) == structure_of(translation.blocks), original.id


@pytest.mark.integration
@pytest.mark.parametrize("name", TEXTS)
@pytest.mark.parametrize(("language", "quoted"), [("en", "“([^”]+)”"), ("ja", "「([^」]+)」")])
def test_interface_labels_quoted_in_help_exist_in_catalogue(name, language, quoted):
    """Renaming a button would otherwise make the guide wrong."""
    with (ROOT / "portal/translations/ja/LC_MESSAGES/messages.po").open("rb") as file:
        catalogue = read_po(file)
    ui_texts = set()
    for message in catalogue:
        text = message.id if language == "en" else message.string
        ui_texts |= set(text if isinstance(text, tuple) else (text,))
    source = (markdown.HELP_TEXTS_DIR / f"{name}.{language}.md").read_text("utf-8")
    labels = {label.rstrip(".,") for label in re.findall(quoted, source)}
    assert labels - ui_texts == set()


def test_markdown_line_break_becomes_space_in_english_but_not_japanese():
    text = markdown.parse_help_text("# T\n\none\ntwo [three\nfour](/x) five\n\n日本\n語\n")
    assert [block.text for block in text.lead] == ["one two three four five", "日本語"]
    assert text.lead[0].spans[1] == markdown.HelpSpan("three four", "/x")


@pytest.mark.parametrize(
    "source", ["no title\n", "# T\n\n```\ncode\n```\n", "# T\n\n<b>x</b> *y*\n", "# T\n\n- a\n\n  b\n"]
)
def test_unsupported_markdown_in_help_text_is_rejected(source):
    with pytest.raises(markdown.MarkdownError):
        markdown.parse_help_text(source)


# --- Roles and permissions ---


def test_every_permission_has_a_help_label():
    assert set(permission_labels.PERMISSION_LABELS) == set(Permission)
    assert {permission.split(":")[0] for permission in Permission} <= set(permission_labels.FEATURE_LABELS)


def test_help_permission_table_matches_policy():
    rows = {}
    for _heading, lines in permission_labels.list_role_permissions(permission_labels.HELP_STAFF_ROLES):
        rows |= {line.message.msgid: line for line in lines}
    for permission, sentence in permission_labels.PERMISSION_LABELS.items():
        staff_roles = POLICY[permission].roles & set(permission_labels.HELP_STAFF_ROLES)
        assert (sentence.msgid in rows) is bool(staff_roles)
        if staff_roles:
            assert rows[sentence.msgid].roles == POLICY[permission].roles
            assert rows[sentence.msgid].proof is (POLICY[permission].proof is not None)
    assert set(permission_labels.HELP_MEMBER_ROLES) | set(permission_labels.HELP_STAFF_ROLES) | {
        Role.system
    } == set(Role)


def test_roles_help_page_shows_that_only_signers_answer_for_company(app):
    root = page(app.test_client().get("/help/roles", headers={"Accept-Language": "en"}).text)
    (row,) = [
        element
        for element in root.iter("tr")
        if text_of(element).strip().startswith("Sign, decline or abstain for the company")
    ]
    assert [bool(text_of(cell).strip()) for cell in row.iter("td")] == [False, False, True, False]


# --- Pages ---


@pytest.mark.variation
@pytest.mark.parametrize("language", ["en", "ja"])
def test_help_and_glossary_pages_are_public(app, language):
    client = app.test_client()
    headers = {"Accept-Language": language}
    response = client.get("/help", headers=headers)
    root = page(response.text)
    assert response.status_code == 200
    ids = {element.get("id") for element in root.iter()}
    assert {section.id for section in markdown.load_help_text("help", language).sections} <= ids
    assert "shortcuts" in ids
    assert f"guides/member.{language}.pdf" in response.text
    glossary_page = page(client.get("/help/words", headers=headers).text)
    assert {entry.id for entry in glossary.load_glossary(language)} <= {
        element.get("id") for element in glossary_page.iter()
    }


@pytest.mark.variation
def test_guide_pdfs_are_served_in_both_languages(app):
    for guide in ("member", "staff"):
        for language in ("en", "ja"):
            response = app.test_client().get(f"/static/guides/{guide}.{language}.pdf")
            assert response.status_code == 200
            assert response.mimetype == "application/pdf"
            assert response.data.startswith(b"%PDF-1.7")
