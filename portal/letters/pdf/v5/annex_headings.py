"""Letters and headings of the annexes."""

from __future__ import annotations

from portal.core.annexes import ANNEX_NAMES, AnnexKind, AnnexLetters, assign_annex_letters
from portal.letters.pdf.page_template import LayoutContext, build_heading
from portal.lib.pdf.pagination import TextBlock


def get_annex_letters(letter: LayoutContext) -> AnnexLetters:
    return assign_annex_letters(
        bool(letter.record.get("exhibits")), letter.has_schedule, "published_list" in letter.record
    )


def build_annex_heading(letter: LayoutContext, kind: AnnexKind) -> TextBlock:
    """Build an attached annex's heading, with one line for each language."""
    annex, names = getattr(get_annex_letters(letter), kind), ANNEX_NAMES[kind]
    titles = [
        f"別紙{annex}　{names['ja']}" if language == "ja" else f"Annex {annex}: {names['en']}"
        for language in letter.languages
    ]
    return build_heading(
        "\n".join(dict.fromkeys(titles)), letter.main_language, bookmark=titles[0], before=30
    )
