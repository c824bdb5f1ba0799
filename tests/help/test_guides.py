"""The printable guides: they are what texts and pictures make, and can be read, searched and read aloud."""

import subprocess
from pathlib import Path

import pytest

from portal.help import guide_builder, markdown
from portal.help.guide_pdf import WIDTH, GuideImage
from portal.lib.pdf.images import read_png
from tests.lib.pdf.test_images import png

ALL = [(guide, language) for guide in guide_builder.GUIDES for language in ("en", "ja")]


def extracted(path: Path, *options: str) -> str:
    return subprocess.run(
        ["pdftotext", *options, path, "-"], capture_output=True, text=True, check=True
    ).stdout


def squeezed(text: str) -> str:
    return "".join(text.split())


@pytest.mark.parametrize(("guide", "language"), ALL)
def test_the_committed_guide_is_made_from_the_texts_and_pictures_of_today(guide, language):
    committed = (guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language)).read_bytes()
    made = guide_builder.build_guide(guide, language)
    assert guide_builder.read_pdf_identifier(made)
    assert guide_builder.read_pdf_identifier(made) == guide_builder.read_pdf_identifier(committed), (
        f"static/guides/{guide_builder.get_guide_file_name(guide, language)} is outdated; run make guides"
    )


def test_another_word_or_another_picture_makes_another_guide(monkeypatch):
    """The check above would notice."""
    before = guide_builder.read_pdf_identifier(guide_builder.build_guide("member", "en"))
    one = GuideImage(read_png(png(40, 20)))
    pictured = guide_builder.read_pdf_identifier(guide_builder.build_guide("member", "en", lambda _name: one))
    assert pictured != before
    other = GuideImage(read_png(png(40, 20, first=7)))
    assert (
        guide_builder.read_pdf_identifier(guide_builder.build_guide("member", "en", lambda _name: other))
        != pictured
    )
    text = markdown.load_help_text("guide-member", "en")
    changed = markdown.HelpDocument(
        text.title,
        text.lead,
        (*text.sections[:-1], markdown.HelpSection("Another end", "end", text.sections[-1].blocks)),
    )
    monkeypatch.setattr(markdown, "load_help_text", lambda *_a: changed)
    assert (
        guide_builder.read_pdf_identifier(guide_builder.build_guide("member", "en", lambda _name: one))
        != pictured
    )


def test_same_input_same_bytes():
    assert guide_builder.build_guide("staff", "ja") == guide_builder.build_guide("staff", "ja")


@pytest.mark.integration
@pytest.mark.parametrize(("guide", "language"), ALL)
def test_what_a_guide_says_can_be_copied_out_of_it(guide, language):
    """Every paragraph, heading and cell comes back, in Japanese too."""
    found = squeezed(
        extracted(guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language), "-layout")
    )
    raw = squeezed(
        extracted(guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language), "-raw")
    )
    text = markdown.load_help_text(f"guide-{guide}", language)
    lost = []
    for section in text.sections:
        wanted = [section.title]
        for block in section.blocks:
            wanted += [block.text] if block.kind in {"heading", "paragraph", "picture"} else []
            wanted += [markdown.join_span_text(item) for item in block.items]
            wanted += [one.text for one in block.blocks]
        # a paragraph may go on overleaf, where head and foot of the page stand between
        lost += [one for one in wanted if not any(squeezed(one)[:24] in where for where in (found, raw))]
    assert lost == []


@pytest.mark.integration
@pytest.mark.parametrize(("guide", "language"), ALL)
def test_a_guide_is_a_leaflet_and_no_book(guide, language):
    path = guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language)
    assert path.stat().st_size <= 1_500_000
    info = subprocess.run(["pdfinfo", path], capture_output=True, text=True, check=True).stdout
    facts = dict(line.split(":", 1) for line in info.splitlines() if ":" in line)
    assert 6 <= int(facts["Pages"]) <= 12
    assert facts["Tagged"].strip() == "yes"
    assert "A4" in facts["Page size"]
    checked = subprocess.run(["qpdf", "--check", path], capture_output=True, text=True, check=False)
    assert checked.returncode == 0, checked.stdout + checked.stderr


@pytest.mark.parametrize(("guide", "language"), ALL)
def test_pictures_are_told_to_who_cannot_see_them(guide, language):
    data = (guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language)).read_bytes()
    text = markdown.load_help_text(f"guide-{guide}", language)
    pictures = [block for section in text.sections for block in section.blocks if block.kind == "picture"]
    assert data.count(b"/S/Figure") == data.count(b"/Alt<FEFF") == len(pictures) > 3
    assert all(block.alternative and block.text for block in pictures)


def test_a_picture_that_is_missing_is_named(tmp_path):
    with pytest.raises(
        guide_builder.ScreenshotError, match=r"sign-off\.ja\.phone\.light\.png.*make pictures"
    ):
        guide_builder.load_screenshot("sign-off@phone", "ja", tmp_path)
    with pytest.raises(guide_builder.ScreenshotError, match="does not name"):
        guide_builder.load_screenshot("Sign off", "ja", tmp_path)
    (tmp_path / "board.desk.png").write_bytes(b"GIF89a")
    with pytest.raises(guide_builder.ScreenshotError, match="no PNG"):
        guide_builder.load_screenshot("board", "ja", tmp_path)


def test_the_reader_s_own_language_comes_first(tmp_path):
    for number, name in enumerate(["board.desk.png", "board.ja.desk.png", "board.ja.desk.light.png"], 1):
        (tmp_path / name).write_bytes(png(10 * number, 10))
        assert guide_builder.load_screenshot("board", "ja", tmp_path).picture.width == 10 * number
    assert guide_builder.load_screenshot("board", "en", tmp_path).picture.width == 10
    part = guide_builder.load_screenshot("board#1-6", "ja", tmp_path)
    assert part.part == (0.1, 0.6)
    assert guide_builder.load_screenshot("board#0-900", "ja", tmp_path).part == (0.0, 1.0)
    assert part.width == WIDTH


def test_a_text_that_cannot_be_shown_stops_the_making(monkeypatch, capsys):
    def refuse(*_args):
        raise markdown.MarkdownError("line 3: nothing shows “fence”")

    monkeypatch.setattr(markdown, "load_help_text", refuse)
    assert guide_builder.main() == 1
    assert "line 3" in capsys.readouterr().err
