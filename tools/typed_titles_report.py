"""Count the real titles that would raise a question, or be shortened, if they were typed.

python -m tools.typed_titles_report [FILE…]

Each file has one title a line. Without files, the catalogue's titles are counted.
"""

import csv
import sys
from pathlib import Path

from portal.signoffs.signed_works.typed_titles import split_quoted_titles, strip_list_markers
from portal.works.formats.doubtful_lines import find_marks, find_remarks
from tools.datasets import TEST_DATA


def _load_titles(column: str) -> list[str]:
    titles = set()
    for path in TEST_DATA.glob("catalogue/works/*.csv"):
        with path.open(encoding="utf-8-sig", newline="") as file:
            titles |= {row[column].strip() for row in csv.DictReader(file)}
    return sorted(titles - {""})


def main() -> None:
    lists = {name: Path(name).read_text("utf-8").splitlines() for name in sys.argv[1:]}
    lists = lists or {column: _load_titles(column) for column in ("title_english", "title_japanese", "title")}
    for name, titles in lists.items():
        typed = [split_quoted_titles(line)[0] for line in strip_list_markers(titles)]
        doubted = sorted(find_marks(typed) | find_remarks(typed))
        shortened = [title for title, line in zip(titles, typed, strict=True) if title != line]
        print(f"{name}: {len(titles)} titles, {len(doubted)} doubted {doubted}, shortened {shortened}")


if __name__ == "__main__":
    main()
