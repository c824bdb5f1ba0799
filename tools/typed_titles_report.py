"""Count the real titles that the signing page would show as left out, or shorten, if they were typed.

python -m tools.typed_titles_report
"""

import csv

from portal.signoffs.signed_works.typed_titles import is_doubtful, split_quoted_titles, strip_list_markers
from tools.datasets import TEST_DATA


def _load_titles(column: str) -> set[str]:
    titles = set()
    for path in TEST_DATA.glob("catalogue/works/*.csv"):
        with path.open(encoding="utf-8-sig", newline="") as file:
            titles |= {row[column].strip() for row in csv.DictReader(file)}
    return titles - {""}


def main() -> None:
    for column in ("title_english", "title_japanese", "title"):
        titles = sorted(_load_titles(column))
        typed = [split_quoted_titles(line)[0] for line in strip_list_markers(titles)]
        doubted = list(filter(is_doubtful, typed))
        shortened = [title for title, line in zip(titles, typed, strict=True) if title != line]
        print(f"{column}: {len(titles)} titles, {len(doubted)} doubted {doubted}, shortened {shortened}")


if __name__ == "__main__":
    main()
