"""Measure encoding detection on real text.

    python -m tools.encoding_report [CATALOGUE] [--locales /usr/share/locale]

Lists of 1, 3, 10 and 100 non-ASCII values are saved in each encoding and decoded again. Japanese and English
titles come from the catalogue, and other languages from the system's gettext translations. A hash splits the
values in two: adjust the detector with ``--half tuning``, and quote only the held-out half.
"""

import argparse
import csv
import random
import zlib
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from babel.messages.mofile import read_mo

from portal.table_imports.spreadsheets.encodings import decode_text
from portal.table_imports.spreadsheets.table import ReadError
from tools.datasets import TEST_DATA

SIZES = {1: 200, 3: 100, 10: 50, 100: 10}
"""The number of files for each number of rows."""
WESTERN = ("fr", "de", "es", "pt", "it", "sv")
DOMAINS = ("gtk20", "glib20", "PackageKit", "appstream", "iso_3166-1")
OUTCOMES = ("right", "right with notice", "wrong with notice", "refused", "silently wrong")


def load_titles(catalogue: Path, *columns: str) -> list[str]:
    titles = []
    for path in sorted(catalogue.glob("works/*.csv")):
        with path.open(encoding="utf-8-sig", newline="") as file:
            titles += [row[column] for row in csv.DictReader(file) for column in columns]
    return titles


def load_translations(locales: Path, language: str) -> list[str]:
    texts = []
    for domain in DOMAINS:
        path = locales / language / "LC_MESSAGES" / f"{domain}.mo"
        if path.exists():
            with path.open("rb") as file:
                texts += [message.string for message in read_mo(file) if isinstance(message.string, str)]
    return [text for text in texts if len(text) <= 50 and not set(text) & set("%_\n")]


def iter_corpora(catalogue: Path, locales: Path) -> Iterator[tuple[str, str, list[list[str]]]]:
    """Yield a description, an encoding and the values of each language."""
    for encoding in ("cp932", "euc_jp"):
        yield "Japanese titles", encoding, [load_titles(catalogue, "title_japanese")]
    western = [load_translations(locales, language) for language in WESTERN]
    for encoding in ("cp1252", "mac_roman"):
        yield "English titles", encoding, [load_titles(catalogue, "title", "title_english")]
        yield "Western messages", encoding, western
    for language, encoding in (("ko", "cp949"), ("zh_CN", "gbk"), ("zh_TW", "big5")):
        yield f"{language} messages", encoding, [load_translations(locales, language)]
    for encoding in ("cp949", "gbk", "big5"):
        yield "Japanese titles", encoding, [load_titles(catalogue, "title_japanese")]


def classify(text: str, encoding: str) -> str:
    data = text.encode(encoding)
    try:
        decoded = decode_text(data)
    except ReadError:
        return "refused"
    # Windows' variants of these encodings map a few punctuation marks differently.
    if decoded.text == data.decode({"big5": "cp950", "gbk": "gb18030"}.get(encoding, encoding)):
        return "right with notice" if decoded.notices else "right"
    return "wrong with notice" if decoded.notices else "silently wrong"


def select_values(values: list[str], encoding: str, half: int) -> list[str]:
    return sorted(
        value
        for value in set(values)
        if not value.isascii()
        and zlib.crc32(value.encode()) % 2 == half
        and b"?" not in value.replace("?", "").encode(encoding, "replace")
    )


def main() -> None:
    parser = argparse.ArgumentParser(description="Measure encoding detection on real text.")
    parser.add_argument("catalogue", type=Path, nargs="?", default=TEST_DATA / "catalogue")
    parser.add_argument("--locales", type=Path, default=Path("/usr/share/locale"))
    parser.add_argument("--half", choices=("tuning", "held-out"), default="held-out")
    parser.add_argument("--examples", action="store_true", help="show the files that were misread or refused")
    options = parser.parse_args()
    if not any(options.catalogue.glob("works/*.csv")):
        parser.error(f"no works/*.csv in {options.catalogue}; see RENSHO_TEST_DATA in docs/testing.md")
    print("text", "encoding", "values", "rows", *OUTCOMES, sep="\t")
    total: Counter[str] = Counter()
    for name, encoding, languages in iter_corpora(options.catalogue, options.locales):
        pools = [select_values(values, encoding, options.half == "held-out") for values in languages]
        generator = random.Random(0)
        for size, count in SIZES.items():
            usable = [pool for pool in pools if len(pool) >= size]
            if not usable:
                continue
            outcomes: Counter[str] = Counter()
            for _ in range(min(count, sum(map(len, usable)))):
                values = generator.sample(generator.choice(usable), size)
                outcome = classify("title,year\r\n" + "".join(f"{v},2012\r\n" for v in values), encoding)
                outcomes[outcome] += 1
                if options.examples and outcome in {"refused", "silently wrong"}:
                    print("#", outcome, values[:3])
            total += outcomes
            print(name, encoding, sum(map(len, usable)), size, *(outcomes[o] for o in OUTCOMES), sep="\t")
    print("total", "", "", "", *(total[outcome] for outcome in OUTCOMES), sep="\t")


if __name__ == "__main__":
    main()
