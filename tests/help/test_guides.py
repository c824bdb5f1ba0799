"""The printable guides match their texts and screenshots, and are searchable and accessible."""

import subprocess
from pathlib import Path

import pytest

from portal.help import guide_builder, markdown
from portal.help.guide_pdf import WIDTH, GuideImage
from portal.lib.pdf.images import read_png
from tests.support.images import png
from tests.support.repository import assert_current_at_release

GUIDE_VERSIONS = [(guide, language) for guide in guide_builder.GUIDES for language in ("en", "ja")]


def extract_text(path: Path, *options: str) -> str:
    return subprocess.run(
        ["pdftotext", *options, path, "-"], capture_output=True, text=True, check=True
    ).stdout


def strip_whitespace(text: str) -> str:
    return "".join(text.split())


@pytest.mark.variation
@pytest.mark.parametrize(("guide", "language"), GUIDE_VERSIONS)
def test_guide_builds_with_alternative_texts_and_is_current_at_release(guide, language):
    built = guide_builder.build_guide(guide, language)
    text = markdown.load_help_text(f"guide-{guide}", language)
    pictures = [block for section in text.sections for block in section.blocks if block.kind == "picture"]
    assert built.count(b"/S/Figure") == built.count(b"/Alt<FEFF") == len(pictures) > 3
    assert all(block.alternative and block.text for block in pictures)
    committed = guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language)
    assert_current_at_release(committed, built)


def test_pdf_is_rewritten_only_if_its_content_digest_changed(tmp_path):
    path = tmp_path / "guide.pdf"
    first, second = (b"/ID [<%032x>]" % number for number in (1, 2))
    guide_builder.write_pdf_if_changed(path, first)
    guide_builder.write_pdf_if_changed(path, b"compressed differently " + first)
    assert path.read_bytes() == first
    guide_builder.write_pdf_if_changed(path, second)
    assert path.read_bytes() == second


def test_guide_pdf_identifier_changes_with_text_or_screenshot(monkeypatch):
    before = guide_builder.read_pdf_identifier(guide_builder.build_guide("member", "en"))
    image = GuideImage(read_png(png(40, 20)))
    with_image = guide_builder.read_pdf_identifier(
        guide_builder.build_guide("member", "en", lambda _name: image)
    )
    assert with_image != before
    other_image = GuideImage(read_png(png(40, 20, first=7)))
    assert (
        guide_builder.read_pdf_identifier(
            guide_builder.build_guide("member", "en", lambda _name: other_image)
        )
        != with_image
    )
    text = markdown.load_help_text("guide-member", "en")
    changed = markdown.HelpDocument(
        text.title,
        text.lead,
        (*text.sections[:-1], markdown.HelpSection("Another end", "end", text.sections[-1].blocks)),
    )
    monkeypatch.setattr(markdown, "load_help_text", lambda *_a: changed)
    assert (
        guide_builder.read_pdf_identifier(guide_builder.build_guide("member", "en", lambda _name: image))
        != with_image
    )


def test_guide_pdf_build_is_reproducible():
    assert guide_builder.build_guide("staff", "ja") == guide_builder.build_guide("staff", "ja")


@pytest.mark.integration
@pytest.mark.parametrize(("guide", "language"), GUIDE_VERSIONS)
def test_guide_text_can_be_extracted_from_pdf(guide, language, tmp_path):
    path = tmp_path / "guide.pdf"
    path.write_bytes(guide_builder.build_guide(guide, language))
    laid_out = strip_whitespace(extract_text(path, "-layout"))
    raw = strip_whitespace(extract_text(path, "-raw"))
    text = markdown.load_help_text(f"guide-{guide}", language)
    missing = []
    for section in text.sections:
        expected = [section.title]
        for block in section.blocks:
            expected += [block.text] if block.kind in {"heading", "paragraph", "picture"} else []
            expected += [markdown.join_span_text(item) for item in block.items]
            expected += [child.text for child in block.blocks]
        # Compare only the start: a paragraph may continue on the next page, after a footer and header.
        missing += [
            passage
            for passage in expected
            if not any(strip_whitespace(passage)[:24] in extracted for extracted in (laid_out, raw))
        ]
    assert missing == []


@pytest.mark.integration
@pytest.mark.parametrize(("guide", "language"), GUIDE_VERSIONS)
def test_guide_is_a_valid_tagged_a4_pdf_within_size_limits(guide, language):
    path = guide_builder.GUIDES_DIR / guide_builder.get_guide_file_name(guide, language)
    assert path.stat().st_size <= 1_500_000
    info = subprocess.run(["pdfinfo", path], capture_output=True, text=True, check=True).stdout
    metadata = dict(line.split(":", 1) for line in info.splitlines() if ":" in line)
    assert 6 <= int(metadata["Pages"]) <= 12
    assert metadata["Tagged"].strip() == "yes"
    assert "A4" in metadata["Page size"]
    qpdf_run = subprocess.run(["qpdf", "--check", path], capture_output=True, text=True, check=False)
    assert qpdf_run.returncode == 0, qpdf_run.stdout + qpdf_run.stderr


def test_missing_or_invalid_guide_screenshot_raises_descriptive_error(tmp_path):
    with pytest.raises(
        guide_builder.ScreenshotError, match=r"sign-off\.ja\.phone\.light\.png.*make pictures"
    ):
        guide_builder.load_screenshot("sign-off@phone", "ja", tmp_path)
    with pytest.raises(guide_builder.ScreenshotError, match="does not name"):
        guide_builder.load_screenshot("Sign off", "ja", tmp_path)
    (tmp_path / "board.desk.png").write_bytes(b"GIF89a")
    with pytest.raises(guide_builder.ScreenshotError, match="no PNG"):
        guide_builder.load_screenshot("board", "ja", tmp_path)


def test_guide_screenshot_lookup_prefers_readers_language_and_applies_crop(tmp_path):
    for number, name in enumerate(["board.desk.png", "board.ja.desk.png", "board.ja.desk.light.png"], 1):
        (tmp_path / name).write_bytes(png(10 * number, 10))
        assert guide_builder.load_screenshot("board", "ja", tmp_path).picture.width == 10 * number
    assert guide_builder.load_screenshot("board", "en", tmp_path).picture.width == 10
    cropped = guide_builder.load_screenshot("board#1-6", "ja", tmp_path)
    assert cropped.part == (0.1, 0.6)
    assert guide_builder.load_screenshot("board#0-900", "ja", tmp_path).part == (0.0, 1.0)
    assert cropped.width == WIDTH


def test_guide_build_fails_on_unsupported_markdown(monkeypatch, capsys):
    def fail(*_args):
        raise markdown.MarkdownError("line 3: nothing shows “fence”")

    monkeypatch.setattr(markdown, "load_help_text", fail)
    assert guide_builder.main() == 1
    assert "line 3" in capsys.readouterr().err
