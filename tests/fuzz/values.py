"""Fuzz values: unusual texts, numbers, times and files, drawn from a given `Random`."""

import io
import zipfile
import zlib
from random import Random
from typing import Final

from tests.support.images import write_png
from tests.support.workbooks import build_raw_zip

CONTROLS: Final = (
    "\x00",
    "a\x00b",
    "\x1b[31m",
    "\x07\x08\x7f",
    "\r\nSet-Cookie: a=b",
    "\x85\u2028\u2029",
    "\t\v\f",
)
SCRIPTS: Final = (
    "株式会社風工房", "ｶｾﾞｺｳﾎﾞｳ", "שלום עולם", "شركة الأفلام ١٢٣", "ศิลปิน", "Ελληνικά", "Кириллица", "한국영화사",
    "𠮷野家 𩸽", "नमस्ते", "🎬👩‍👩‍👧‍👦🏳️‍🌈", "ﷺ", "İıŞş ß ſ Ǆ", "ᚠᛇᚻ", "ℌ𝔢𝔩𝔩𝔬", "½ ² ٣ Ⅷ 〇 一",
)  # fmt: skip
DIRECTIONS: Final = (
    "\u202egpj.exe",
    "\u2066\u2067\u2068a\u2069",
    "\ufeff",
    "\u200b\u200d\u2060",
    "e" + "\u0301" * 400,
)
BROKEN: Final = ("\ud800", "a\udfffb", "\udc80\udcff", "\ufffe\uffff", "\U0010ffff")
"""Lone surrogates (sent as invalid UTF-8), undecodable bytes and noncharacters."""
INJECTIONS: Final = (
    "<script>alert(1)</script>", "{{7*7}}${7*7}<%=7*7%>", "%(name)s %s %n {0} {a.b}", "' OR 1=1 --", "a\\' \" `",
    "../../../../etc/passwd", "=cmd|'/c calc'!A1", "javascript:alert(1)", "//evil.example/", 'a,b;c\td|e\n"f',
    "None", "null", "undefined", "NaN", "true", "[]", "{}", "on", "-", ".", "..", " ", "\n", "　", "%", "_", "\\", "*",
)  # fmt: skip
"""Strings that are special in HTML, templates, SQL, paths or spreadsheets."""
NUMBERS: Final = (
    "0", "-1", "-0", "1.5", "1e999", "1e-999", "٣", "²", "+7", " 7 ", "1_000", "0x10", "007", "2147483648", "9223372036854775807",
    "9223372036854775808", "-9223372036854775809", "1" + "0" * 30, "9" * 5_000, "1/0", "0/1", "-1/2", "1/3", "NaN", "Infinity", "-inf",
)  # fmt: skip
TIMES: Final = (
    "0000-00-00", "0001-01-01", "0001-01-01T00:00", "9999-12-31", "9999-12-31T23:59:59", "10000-01-01", "2026-02-30", "2025-02-29T10:00",
    "2026-13-01T00:00", "2026-12-23T24:00", "2026-12-23T23:59:60", "2026-12-23T10:00+99:99", "2026-12-23T10:00:00.1234567Z",
    "2026-W53-7", "-2026-01-01", "1969-12-31T23:59", "2038-01-19T03:14:08", "2100-12-31T23:59", "1990-01-01T00:00", "٢٠٢٦-١٢-٢٣",
    "令和8年12月23日", "12/23/2026", "now",
)  # fmt: skip


def text(rng: Random) -> str:
    """Return a random fuzz string: usually short, occasionally up to a mebibyte."""
    kind = rng.random()
    if kind < 0.12:
        return ""
    if kind < 0.24:
        return rng.choice(NUMBERS)
    if kind < 0.34:
        return rng.choice(TIMES)
    if kind < 0.46:
        return rng.choice(INJECTIONS)
    if kind < 0.58:
        return rng.choice(SCRIPTS)
    if kind < 0.66:
        return rng.choice(CONTROLS)
    if kind < 0.74:
        return rng.choice(BROKEN)
    if kind < 0.80:
        return rng.choice(DIRECTIONS)
    if kind < 0.92:
        return "".join(
            rng.choice((*SCRIPTS, *INJECTIONS, *DIRECTIONS, "\n", " ")) for _ in range(rng.randrange(2, 8))
        )
    return long(rng)


def long(rng: Random) -> str:
    """Return a string whose length is near a column, form or page limit."""
    length = rng.choice((100, 200, 201, 256, 2_000, 2_001, 10_000, 65_536, 200_000, 1 << 20))
    unit = rng.choice(
        (
            "a",
            "a ",
            "あ",
            "、",
            "𠮷",
            "e\u0301",
            "a\n",
            "(",
            "[",
            '"',
            "-",
            "#",
            "> ",
            "1.",
            "<",
            "&",
            "\u202e",
            "|",
        )
    )
    return (unit * (length // len(unit) + 1))[:length]


def mutate_text(original: str, rng: Random) -> str:
    """Return *original* with one small mutation. Nearly valid input reaches deeper code."""
    index = int(rng.random() * (len(original) + 1))
    kind = rng.randrange(6)
    if kind == 0:
        return original[:index]
    if kind == 1:
        return original[:index] + text(rng) + original[index:]
    if kind == 2:
        return original + original
    if kind == 3:
        return original.swapcase()
    if kind == 4:
        return original[:index] + original[index + 1 :]
    return f" {original}\u3000"


# --- Files ---


def file(rng: Random, valid: bytes) -> bytes:
    """Return a fuzzed file: *valid* corrupted, a file of another type, or a decompression bomb."""
    kind = rng.randrange(8)
    if kind == 0:
        return b""
    if kind <= 3:
        return corrupt_bytes(rng, valid)
    if kind == 4:
        return rng.choice((*_SMALL_FILES, table(rng).encode("utf-8", "surrogatepass")))
    if kind == 5:
        try:
            return corrupt_zip(rng, valid)
        except Exception:  # Not a zip file, or corrupted by an earlier mutation.
            return corrupt_bytes(rng, valid)
    if kind == 6:
        return rng.randbytes(rng.choice((1, 100, 70_000)))
    return table(rng).encode(rng.choice(("utf-8", "utf-16", "cp932", "utf-32", "utf-7")), "replace")


def corrupt_bytes(rng: Random, valid: bytes) -> bytes:
    """Return *valid* truncated, doubled, or with bytes flipped, inserted or zeroed."""
    data = bytearray(valid or b"x")
    kind = rng.randrange(5)
    index = int(rng.random() * len(data))
    if kind == 0:
        return bytes(data[:index])
    if kind == 1:
        for _ in range(rng.randrange(1, 9)):
            data[int(rng.random() * len(data))] ^= 1 << rng.randrange(8)
    elif kind == 2:
        data[index:index] = rng.randbytes(9)
    elif kind == 3:
        data += valid
    else:
        data[index : index + 40] = b"\x00" * 40
    return bytes(data)


def corrupt_zip(rng: Random, valid: bytes) -> bytes:
    """Return a zip file (xlsx, docx) in which one part is corrupt, missing, huge or malformed."""
    buffer = io.BytesIO()
    with zipfile.ZipFile(io.BytesIO(valid)) as old, zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED) as new:
        names = old.namelist()
        target, kind = rng.choice(names), rng.randrange(5)
        for name in names:
            data = old.read(name)
            if name == target:
                if kind == 0:
                    continue
                data = (
                    corrupt_bytes(rng, data), b" " * (20 << 20), _ENTITIES + data, data.replace(b">", b" a='\xff'>", 3),
                )[kind - 1]  # fmt: skip
            new.writestr(name, data)
    return buffer.getvalue()


def table(rng: Random) -> str:
    """Return a table of fuzzed cells under a header that the portal recognises."""
    column_names = (
        "作品名",
        "種別",
        "発表年",
        "title",
        "kind",
        "year",
        "name_en",
        "name_ja",
        "name_kana",
        "category",
        "country",
        "email",
    )
    header = rng.sample(column_names, rng.randrange(1, 7))
    delimiter = rng.choice((",", "\t", ";"))
    lines = [delimiter.join(header)]
    for _ in range(rng.randrange(1, 6)):
        cells = [text(rng)[:3_000] for _ in range(rng.choice((len(header), len(header), len(header) + 2, 1)))]
        lines.append(delimiter.join(f'"{cell}"' if rng.random() < 0.5 else cell for cell in cells))
    return rng.choice(("\n", "\r\n", "\r")).join(lines)


_ENTITIES: Final = b'<?xml version="1.0"?><!DOCTYPE a [<!ENTITY b "cc"><!ENTITY d "&b;&b;&b;">]>'


def _png(width: int, height: int) -> bytes:
    """Return a PNG that declares *width* × *height* pixels but contains almost none."""
    size = width.to_bytes(4, "big") + height.to_bytes(4, "big")
    return write_png({b"IHDR": size + b"\x08\x06\0\0\0", b"IDAT": zlib.compress(b"\0" * 99)})


_SMALL_FILES: Final = (
    b"PK\x05\x06" + b"\0" * 18,
    build_raw_zip({"xl/workbook.xml": b"<workbook/>"}),
    build_raw_zip({"[Content_Types].xml": b"<Types/>", "xl/workbook.xml": b"<workbook><sheets/></workbook>"}),
    build_raw_zip({"word/document.xml": _ENTITIES + b"<a>&d;</a>", "../../evil": b"x"}),
    build_raw_zip({"word/document.xml": b"<w:p>" * 50_000}),
    b"\xd0\xcf\x11\xe0\xa1\xb1\x1a\xe1" + b"\0" * 512,
    b"%PDF-1.7\n%%EOF\n",
    b"%PDF-1.7\n1 0 obj\n<< /Type /Catalog /Pages 1 0 R >>\nendobj\ntrailer << /Root 1 0 R /Prev 0 >>\nstartxref\n0\n%%EOF\n",
    b"%PDF-1.7\nxref\n0 99999999\ntrailer <</Size 99999999 /Root 5 0 R>>\nstartxref\n9\n%%EOF",
    _png(0, 0), _png(60_000, 60_000), _png(1, 1),
    b"GIF89a\xff\xff\xff\xff\0\0\0", b"\xff\xd8\xff\xe0", b"<svg xmlns='http://www.w3.org/2000/svg' onload='a()'/>",
    b"\xff\xfe", b"\xef\xbb\xbf", b"\x1f\x8b\x08", b"-" * 70_000, b",\n" * 30_000,
)  # fmt: skip
