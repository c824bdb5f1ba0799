"""Name a letter's downloads and email attachments. The API, bundles and rehearsals use fixed names."""

import re
from collections.abc import Mapping
from typing import Final

from portal.core.i18n.messages import get_localized_text, msg
from portal.core.letter.record import ExhibitEntry, Projection
from portal.letters.record.editions import is_confidential

_SEPARATORS: Final = re.compile(r'[\s<>:"/\\|?*%;]+')
"""White space, and the characters that Windows forbids or that clients misread in a header."""
_MAX_SUBJECT_BYTES: Final = 90


def build_file_name(projection: Projection, suffix: str = ".pdf", *, language: str = "") -> str:
    """Return a name such as ``FCA-2026-0001 Use of our works (confidential).pdf`` for an edition.

    It is in the reader's *language* if the letter has it, and otherwise in the recipient's.
    """
    if language not in projection["languages"]:
        language = _get_language(projection)
    name = _build_stem(projection["reference"], projection["subject"], language)
    if is_confidential(projection):
        name = msg("%(name)s (confidential)", name=name).render(language)
    return name + suffix


def build_exhibit_name(projection: Projection, exhibit: ExhibitEntry) -> str:
    """Return a name such as ``FCA-2026-0001 Exhibit 1 Member survey.pdf`` for an edition's exhibit."""
    label = msg("Exhibit %(n)s", n=exhibit["number"]).render(_get_language(projection))
    return build_file_name(
        {
            **projection,
            "reference": f"{projection['reference']} {label}",
            "subject": exhibit["title"],
            "confidential": exhibit.get("addressee_only", False),
        }
    )


def build_draft_name(subject: Mapping[str, str], language: str, suffix: str) -> str:
    """Return the name of a text that has no record yet."""
    return _build_stem("", subject, language) + suffix


def _build_stem(reference: str, subjects: Mapping[str, str], language: str) -> str:
    subject = _SEPARATORS.sub(" ", get_localized_text(subjects, language))
    subject = _shorten("".join(filter(str.isprintable, subject)).strip())
    return f"{reference or msg('Draft').render(language)} {subject}".rstrip(" .,")


def _get_language(projection: Projection) -> str:
    preferred = projection.get("presentation", {}).get("recipient_language") or projection.get("prevails")
    return str(preferred or projection["languages"][0])


def _shorten(subject: str) -> str:
    """Cut a long subject, without splitting a word in Latin letters."""
    start = subject.encode()[:_MAX_SUBJECT_BYTES].decode(errors="ignore")
    return subject if start == subject else re.sub(r" [!-\u024f]*$", "", start)
