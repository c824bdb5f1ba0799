"""Build a letter's bundle as a reproducible ZIP file with a README.

Entries are stored uncompressed, sorted by name and given one fixed time, so the bytes do not depend on the
zlib version, the date or the machine.
"""

from __future__ import annotations

import io
import re
import zipfile
from collections.abc import Callable, Mapping
from datetime import datetime
from typing import Final

from portal.core.i18n.messages import LazyMessage, msg

LANGUAGES: Final = ("en", "ja")
README: Final = "README.txt"
_EARLIEST: Final = 1980
_UNSAFE_CHARACTERS = re.compile(r"[^A-Za-z0-9._-]+|\.{2,}")

FOLDERS: Final[Mapping[str, LazyMessage]] = {
    "public": msg(
        "The public edition: names only those who agreed to be named publicly. It may be passed on to anyone."
    ),
    "addressee": msg("The addressee edition: for the addressee alone. Do not pass it on to others."),
    "exhibits": msg("The exhibits that the letter encloses, as they were captured."),
    "own": msg("Your company’s receipt: what it approved, and the proof that the log has its answer."),
    "checking": msg("What anyone needs to check either edition without the portal."),
    "association": msg(
        "For the association’s own files, and a court’s: who approved what and when, and the exhibits. "
        "Never pass it on: it names members that asked not to be named."
    ),
}
FILES: Final[tuple[tuple[str, LazyMessage], ...]] = (
    (r".*/letter\.[a-z]+\.pdf", msg("the sealed letter, with its data embedded")),
    (
        r".*/letter\.[a-z]+\.archival\.pdf",
        msg("the same letter with what its seal can be checked with in later years"),
    ),
    (
        r"checking/letter\.archival\.tlog-proof",
        msg("the proof that the log has an entry about the archival copies"),
    ),
    (r".*/record\.[a-z]+\.json", msg("what this edition says, for programs (rensho/letter/1)")),
    (r".*/schedule\.[a-z]+\.csv", msg("the works of this edition")),
    (r".*/schedule\.[a-z]+\.xlsx", msg("the same for a spreadsheet; only the CSV file is sealed")),
    (r"checking/letter\.tlog-proof", msg("the proof that the log has an entry about these very files")),
    (r"checking/seal\.pem", msg("the certificate of the association’s seal")),
    (r"checking/log\.vkey", msg("the key of the association’s log")),
    (
        r"checking/log\.now\.vkey",
        msg("the log’s key of today, for checkpoint.txt and the proof of the archival copies"),
    ),
    (r"checking/checkpoint\.txt", msg("the log as it was signed when this bundle was made")),
    (r"association/record\.full\.json", msg("the full record, to which both editions are committed")),
    (r"association/certificate\.pdf", msg("the certificate of approval")),
    (r"association/receipts/.*", msg("the receipt of a member’s sign-off")),
    (r"(association/)?exhibits/.*", msg("an exhibit, as it was captured")),
    (r"own/receipt\.pdf", msg("the receipt on paper, with the file beside it embedded")),
    (r"own/receipt(\.proof)?\.json", msg("the receipt for programs: rensho verify-receipt reads it")),
)  # fmt: skip


def sanitize_file_name(text: str, most: int = 60) -> str:
    """Reduce *text* to a portable file name: ASCII letters, digits, dots, hyphens and underscores."""
    return _UNSAFE_CHARACTERS.sub("-", text).strip("-.")[:most].rstrip("-.")


def get_safe_extension(file_name: str) -> str:
    """Return the file name's extension in lower case, with its dot, or "" unless it is alphanumeric."""
    match = re.search(r"\.([A-Za-z0-9]{1,8})$", file_name)
    return f".{match[1].lower()}" if match else ""


def build_readme(reference: str, digests: Mapping[str, str], *, rehearsal: bool) -> bytes:
    """Build the English and Japanese README that lists the files and explains how to verify them.

    *digests* is keyed by path within the bundle.
    """
    parts = [
        _render_readme_section(reference, digests, language, rehearsal=rehearsal) for language in LANGUAGES
    ]
    return ("\n" + "=" * 78 + "\n\n").join(parts).encode("utf-8")


def _render_readme_section(
    reference: str, digests: Mapping[str, str], language: str, *, rehearsal: bool
) -> str:
    def said(sentence: LazyMessage) -> str:
        return sentence.render(language)

    lines = [said(msg("Everything about the letter %(reference)s", reference=reference)), ""]
    if rehearsal:
        lines += ["予行 / REHEARSAL", ""]
    for folder, description in FOLDERS.items():
        paths = [path for path in digests if path.startswith(f"{folder}/")]
        if paths:
            lines += [f"{folder}/", f"  {said(description)}"]
            lines += [
                f"    {path}\n      {said(_describe_file(path))}\n      {digests[path]}" for path in paths
            ]
            lines.append("")
    lines += [said(msg("How to check a letter")), ""]
    lines += [f"  {number}. {said(step)}" for number, step in enumerate(_STEPS, start=1)]
    return "\n".join(lines) + "\n"


def _describe_file(path: str) -> LazyMessage:
    return next(words for pattern, words in FILES if re.fullmatch(pattern, path))


_STEPS: Final = (
    msg(
        "Compare the SHA-256 of the PDF with the one above: sha256sum public/letter.public.pdf "
        "(on Windows: certutil -hashfile public\\letter.public.pdf SHA256)."
    ),
    msg(
        "Ask the association itself for its seal certificate and the key of its log, and compare them with "
        "the files in checking/. Whoever gave you a forged letter would give you fitting keys too."
    ),
    msg(
        "Drop the PDF onto the portal’s page “Check a letter”, or check it without any network with the free "
        "software: rensho verify --offline --key checking/log.vkey --cert checking/seal.pem "
        "--proof checking/letter.tlog-proof public/letter.public.pdf"
    ),
    msg(
        "Any PDF program that knows signatures shows exactly one signature, which covers the whole document "
        "and allows no change."
    ),
)


def build_zip(
    paths: Mapping[str, Callable[[], bytes]], at: datetime, told: Callable[[int, int], None]
) -> bytes:
    """Build the ZIP file, fetching each of *paths* in turn and dating it *at* (UTC, to 2 seconds)."""
    out = io.BytesIO()
    moment = (max(at.year, _EARLIEST), at.month, at.day, at.hour, at.minute, at.second // 2 * 2)
    with zipfile.ZipFile(out, "w", zipfile.ZIP_STORED) as archive:
        for number, path in enumerate(sorted(paths)):
            told(number, len(paths))
            entry = zipfile.ZipInfo(path, date_time=moment)
            entry.create_system, entry.external_attr = 3, 0o644 << 16  # Unix attributes everywhere.
            archive.writestr(entry, paths[path]())
    return out.getvalue()
