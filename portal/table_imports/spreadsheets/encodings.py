"""Decode a text file: detect its encoding, and report when the result is doubtful."""

from __future__ import annotations

import codecs
import re
from collections.abc import Mapping
from dataclasses import dataclass
from encodings.aliases import aliases
from itertools import islice
from typing import Final, NamedTuple

from portal.core.i18n.messages import msg
from portal.table_imports.spreadsheets.notices import Notice
from portal.table_imports.spreadsheets.table import ReadError

ENCODING_LABELS: Final[Mapping[str, str]] = {
    "utf-8": "UTF-8",
    "cp932": "Shift_JIS (Windows)",
    "euc_jp": "EUC-JP",
    "iso2022_jp": "ISO-2022-JP",
    "utf-16-le": "UTF-16 LE",
    "utf-16-be": "UTF-16 BE",
    "cp1252": "Windows-1252",
    "mac_roman": "Mac Roman",
    "cp949": "EUC-KR (한국어)",
    "gb18030": "GBK (简体中文)",
    "cp950": "Big5 (繁體中文)",
    "cp1250": "Windows-1250",
    "cp1251": "Windows-1251",
    "cp1254": "Windows-1254",
    "cp850": "DOS 850",
}
"""The encodings that users can select, by codec name. Detection can also return others."""


@dataclass(frozen=True)
class DecodedText:
    """A file's text, and the name of the codec that decoded it."""

    text: str
    encoding: str
    notices: tuple[Notice, ...] = ()


def decode_text(data: bytes, encoding: str = "") -> DecodedText:
    """Decode *data* with *encoding*, or detect it if that is empty. Raises `ReadError`.

    A byte order mark takes precedence. UTF-8 is tried next, because other encodings are almost never valid
    UTF-8. Otherwise the most plausible reading wins, with a notice if another is nearly as plausible.
    """
    if encoding:
        return DecodedText(_decode_as(data, encoding), encoding)
    for bom, name in _BYTE_ORDER_MARKS:
        if data.startswith(bom):
            return DecodedText(_decode_strictly(data[len(bom) :], name), name)
    if utf16 := _detect_utf16_without_bom(data):
        return DecodedText(_decode_strictly(data, utf16), utf16)
    # ISO-2022-JP comes first because all its bytes are ASCII, so it would pass as UTF-8.
    for name in ("iso2022_jp", "iso2022_jp_ext", "utf-8") if b"\x1b" in data else ("utf-8",):
        if (text := _try_decode(data, name)) is not None:
            return DecodedText(text, name)
    return _decode_legacy(data)


def find_garbled_text(text: str) -> tuple[Notice, ...]:
    """Return a notice if an earlier program lost characters of *text* or saved them wrongly decoded."""
    match = _GARBLED.search(text, 0, 2_000_000)
    if match is None:
        return ()
    message = msg(
        "Line %(line)s contains “%(text)s”. If characters are missing, save the original file again as "
        "XLSX or “CSV UTF-8”.",
        line=text.count("\n", 0, match.start()) + 1,
        text=match[0],
    )
    return (Notice("garbled-text", message),)


_GARBLED: Final = re.compile(
    # The replacement character, a run of substitutes, and UTF-8 that was read as Windows-1252 or Shift_JIS.
    r"\ufffd|\?\?\?\?|Ã[¡-¼]|â€|ã[ƒ‚][^\x00-\x7f]|[縺繧繝][^\x00-\x7f]{1,2}[縺繧繝]"
)
_BYTE_ORDER_MARKS: Final = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF32_LE, "utf-32-le"),  # Starts with the mark of UTF-16.
    (codecs.BOM_UTF32_BE, "utf-32-be"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_CODECS: Final = frozenset(aliases.values()) | {"koi8_u", "cp874"}
"""Python's codecs, except those for domain names, which are very slow on long input."""


def _decode_as(data: bytes, name: str) -> str:
    """Decode with the encoding that the user chose. Raises `ReadError`."""
    try:
        text = data.decode(name) if name.lower().replace("-", "_") in _CODECS else None
    except LookupError:  # A bytes-to-bytes codec, not a text encoding.
        text = None
    except UnicodeError as error:
        offset = error.start if isinstance(error, UnicodeDecodeError) else 0
        line = data.count(b"\n", 0, offset) + 1
        raise ReadError(
            msg(
                "Line %(line)s contains characters that are not valid in the %(name)s encoding.",
                line=line,
                name=name,
            ),
            line=line,
        ) from error
    if text is None:
        raise ReadError(msg("Unknown encoding “%(name)s”.", name=name))
    return text.removeprefix("\ufeff")


def _try_decode(data: bytes, name: str) -> str | None:
    try:
        return data.decode(name)
    except UnicodeDecodeError:
        return None


def _decode_strictly(data: bytes, name: str) -> str:
    try:
        return data.decode(name)
    except UnicodeDecodeError as error:
        raise _decoding_error(data, error.start) from error


def _decoding_error(data: bytes, offset: int) -> ReadError:
    line = data.count(b"\n", 0, offset) + 1
    return ReadError(
        msg(
            "Line %(line)s could not be read as text. Save the file as “CSV UTF-8” and try again.",
            line=line,
        ),
        line=line,
        column=offset - data.rfind(b"\n", 0, offset),
    )


def _detect_utf16_without_bom(data: bytes) -> str | None:
    """Detect UTF-16 without a BOM from the alternating zero bytes of ASCII separators and newlines."""
    start = data[:4_000]
    if len(start) < 4 or len(data) % 2:
        return None
    even, odd = start[::2].count(0), start[1::2].count(0)
    if even + odd < max(2, len(start) // 100):
        return None
    name = "utf-16-le" if odd > even else "utf-16-be"
    if even + odd >= len(start) // 20 and min(even, odd) * 10 <= max(even, odd):
        return name
    # Japanese text has few zero bytes, and 一 and the wide space have theirs on the other side.
    for name in ("utf-16-le", "utf-16-be"):
        text = start.decode(name, "replace")
        if text.count("\n") == start.count("\n".encode(name)) > 0 and not _is_binary(text):
            separators = sum(map(text.count, "\n\r\t,;"))
            if separators >= 2 and "\ufffd" not in text[:-1] and not {"\u0a00", "\0"} & set(text):
                return name
    return None


# --- Legacy encodings ---


class _Candidate(NamedTuple):
    """An encoding, its script, its cost in bits for being uncommon here, and a codec with more characters."""

    encoding: str
    script: str
    prior: float
    superset: str = ""


_CANDIDATES: Final = (
    _Candidate("cp932", "japanese", 0, "shift_jis_2004"),
    _Candidate("cp1252", "western", 0),
    _Candidate("euc_jp", "japanese", 3, "euc_jis_2004"),
    _Candidate("cp949", "korean", 4),
    _Candidate("gb18030", "simplified", 4),
    _Candidate("cp950", "traditional", 5, "big5hkscs"),
    _Candidate("mac_roman", "western", 5),
    _Candidate("cp1250", "central", 9),
    _Candidate("cp1251", "cyrillic", 9),
    _Candidate("cp1254", "central", 10),
    _Candidate("koi8_r", "cyrillic", 12),
    _Candidate("cp850", "western", 10),
    # A Korean or Chinese licensee lists Japanese titles in its own encoding.
    _Candidate("cp949", "japanese", 9),
    _Candidate("gb18030", "japanese", 9),
    _Candidate("cp950", "japanese", 10),
)
_UNCOMMON_PRIOR: Final = 9
"""An encoding with at least this prior always gets a notice, because similar ones are not candidates."""
_SAFE_MARGIN: Final = 7.0
"""The bits by which the best reading must beat every other one to be accepted without a notice."""
_DETECTOR_BONUS: Final = 2.0
_MAX_BITS_PER_BYTE: Final = 6.8
"""A long text that costs more than this is hardly better than random bytes."""
_SAMPLE_BYTES: Final = 4_000
_NON_ASCII_WORD: Final = re.compile(rb"[\x80-\xff][0-9@-\xff]*")
"""The rest of a word from its first non-ASCII byte. No multibyte character contains any other byte."""
_CONTROL_CHARS: Final = re.compile(r"[\x01-\x08\x0e-\x19\x1c-\x1f]")
_UTF8_WORD: Final = re.compile(r"[\x00-\x7f\xa0-\xff\u2010-\u266f\u3000-\u9fff가-힣\uff01-\uff9f]+")


def _decode_legacy(data: bytes) -> DecodedText:
    """Decode a file that is not valid UTF-8 with the most plausible encoding."""
    words = _sample_words(data)
    if _is_damaged_utf8(words) or _is_binary(data[:_SAMPLE_BYTES].decode("latin-1")):
        return DecodedText(_decode_strictly(data, "utf-8"), "utf-8")  # Raises, with the line.
    sample = b" ".join(words)[:_SAMPLE_BYTES] + b" "
    (cost, reading, best), *others = _rank_readings(sample)
    if len(sample) > 40 and cost > _MAX_BITS_PER_BYTE * len(sample):
        name = _run_detector(data[:100_000])
        if name not in _CODECS or _try_decode(data, name) is None:
            name = best.encoding
        return _with_notice(_decode_strictly(data, name), name)
    name = best.encoding
    text = _try_decode(data, name)
    if text is None:
        # Report damage in the best reading, because a worse one that happens to decode would be garbled.
        if best.superset and (text := _try_decode(data, best.superset)) is not None:
            return _with_notice(text, best.superset)
        text = _decode_strictly(data, name)
    for other_cost, other_reading, other in others:
        is_close = other_cost - cost < _SAFE_MARGIN and other_reading != reading
        if is_close and _try_decode(data, other.encoding) is not None:
            return _with_notice(text, name, other.encoding)
    return _with_notice(text, name) if best.prior >= _UNCOMMON_PRIOR else DecodedText(text, name)


def _sample_words(data: bytes) -> list[bytes]:
    """Return the first distinct words with non-ASCII bytes. A repeated word is no further evidence."""
    words: dict[bytes, None] = {}
    size = 0
    for match in islice(_NON_ASCII_WORD.finditer(data), 200_000):
        start = match.start()
        prefix = data[max(0, start - 3) : start]
        while prefix and not prefix.isalpha():
            prefix = prefix[1:]
        word = prefix + data[start : min(match.end(), start + _SAMPLE_BYTES)]
        if word not in words:
            words[word] = None
            size += len(word)
            if size > _SAMPLE_BYTES:
                break
    return list(words)


def _is_damaged_utf8(words: list[bytes]) -> bool:
    """Return True if more of *words* is ordinary text in UTF-8 than happens by chance."""
    valid = sum(len(word) for word in words if _UTF8_WORD.fullmatch(_try_decode(word, "utf-8") or ""))
    return valid >= 6 and valid * 3 >= sum(map(len, words))


def _is_binary(text: str) -> bool:
    return len(_CONTROL_CHARS.findall(text)) > 1 + len(text) // 50


def _rank_readings(sample: bytes) -> list[tuple[float, str, _Candidate]]:
    """Return the cost and text of *sample* in each candidate encoding, best first."""
    from portal.table_imports.spreadsheets.plausibility import (
        score_text,  # Slow to import, and most files are UTF-8.
    )

    suggested = _run_detector(sample, sorted({candidate.encoding for candidate in _CANDIDATES}))
    suggestion = sample.decode(suggested, "replace") if suggested else None
    readings = []
    for candidate in _CANDIDATES:
        text = sample.decode(candidate.encoding, "replace")
        if "\ufffd" in text and candidate.superset:
            text = _try_decode(sample, candidate.superset) or text
        cost = candidate.prior + score_text(text, candidate.script) - _DETECTOR_BONUS * (text == suggestion)
        readings.append((cost, text, candidate))
    return sorted(readings, key=lambda reading: reading[0])


def _run_detector(data: bytes, encodings: list[str] | None = None) -> str:
    """Return charset-normalizer's choice, or an empty string if it recognizes no language."""
    from charset_normalizer import from_bytes

    best = from_bytes(data, cp_isolation=encodings, preemptive_behaviour=False).best()
    return best.encoding if best is not None and best.coherence > 0 else ""


def _with_notice(text: str, encoding: str, alternative: str = "") -> DecodedText:
    match = re.search(r"[^\x00-\x7f][^\r\n\t,;\"]{0,20}", text)
    start = match.start() if match else 0
    before = re.split(r"[\r\n\t,;\"]", text[max(0, start - 15) : start])[-1]
    values = {"name": ENCODING_LABELS.get(encoding, encoding), "text": before + (match[0] if match else "")}
    if alternative:
        message = msg(
            "The file was read as %(name)s, but its encoding may be %(other)s. If “%(text)s” looks "
            "wrong, select another encoding or save the file as “CSV UTF-8”.",
            other=ENCODING_LABELS.get(alternative, alternative),
            **values,
        )
    else:
        message = msg(
            "The file’s encoding was assumed to be %(name)s. If “%(text)s” looks wrong, select another "
            "encoding or save the file as “CSV UTF-8”.",
            **values,
        )
    return DecodedText(text, encoding, (Notice("uncertain-encoding", message),))
