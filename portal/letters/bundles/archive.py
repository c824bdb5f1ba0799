"""Everything about a letter as one ZIP file whose bytes depend on nothing but what is in it. Pure.

Files are stored and not deflated, in the order of their names, at one time of day: another zlib, another
day or another computer gives the same bytes.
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
_NOT_IN_NAMES = re.compile(r"[^A-Za-z0-9._-]+|\.{2,}")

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
    (r".*/letter\.[a-z]+\.pdf", msg("the sealed letter, with the record and the schedule of works embedded")),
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


def safe_name(text: str, most: int = 60) -> str:
    """*text* as a part of a file's name on any system: ASCII letters, digits, dot, hyphen, underscore."""
    return _NOT_IN_NAMES.sub("-", text).strip("-.")[:most].rstrip("-.")


def extension(file_name: str) -> str:
    """The ending of a file's name as typed, if it is a plain one; with its dot, in small letters."""
    found = re.search(r"\.([A-Za-z0-9]{1,8})$", file_name)
    return f".{found[1].lower()}" if found else ""


def readme(reference: str, digests: Mapping[str, str], *, rehearsal: bool) -> bytes:
    """What each file is and how to check, in English and Japanese; *digests* by path, as in the bundle."""
    parts = [_in_language(reference, digests, language, rehearsal=rehearsal) for language in LANGUAGES]
    return ("\n" + "=" * 78 + "\n\n").join(parts).encode("utf-8")


def _in_language(reference: str, digests: Mapping[str, str], language: str, *, rehearsal: bool) -> str:
    def said(sentence: LazyMessage) -> str:
        return sentence.render(language)

    lines = [said(msg("Everything about the letter %(reference)s", reference=reference)), ""]
    if rehearsal:
        lines += ["予行 / REHEARSAL", ""]
    for folder, what in FOLDERS.items():
        paths = [path for path in digests if path.startswith(f"{folder}/")]
        if paths:
            lines += [f"{folder}/", f"  {said(what)}"]
            lines += [f"    {path}\n      {said(_what(path))}\n      {digests[path]}" for path in paths]
            lines.append("")
    lines += [said(msg("How to check a letter")), ""]
    lines += [f"  {number}. {said(step)}" for number, step in enumerate(_STEPS, start=1)]
    return "\n".join(lines) + "\n"


def _what(path: str) -> LazyMessage:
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


def zipped(paths: Mapping[str, Callable[[], bytes]], at: datetime, told: Callable[[int, int], None]) -> bytes:
    """The ZIP file of *paths* (each fetched when its turn comes), all dated *at* (UTC, to 2 seconds)."""
    out = io.BytesIO()
    moment = (max(at.year, _EARLIEST), at.month, at.day, at.hour, at.minute, at.second // 2 * 2)
    with zipfile.ZipFile(out, "w", zipfile.ZIP_STORED) as archive:
        for number, path in enumerate(sorted(paths)):
            told(number, len(paths))
            entry = zipfile.ZipInfo(path, date_time=moment)
            entry.create_system, entry.external_attr = 3, 0o644 << 16  # as on Unix, wherever it is made
            archive.writestr(entry, paths[path]())
    return out.getvalue()
