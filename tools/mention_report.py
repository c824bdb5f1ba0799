"""Measure the search for withheld names and titles on real lists and texts.

    python -m tools.mention_report NAMES TITLES TEXTS... [--everyday FILE] [--japanese]

Each file is a JSON array of strings. A trial draws 300 names and up to 10,000 titles, and withholds 45 and
1,500 of them. Every question about a text counts as needless, even if the text does mean that company.

The everyday file is a JSON object that maps some of the names to what people call those companies. Write it
without consulting the search. Each is planted in every trial, with its company withheld.
"""

import argparse
import json
import random
from collections import defaultdict
from pathlib import Path
from statistics import mean

from portal.lib.mentions import Term, TermIndex
from portal.lib.title_keys import fold

_TRIALS = 20
_TEXTS_PER_TRIAL = 100


def _plant(words: str, text: str, separator: str, rng: random.Random) -> str:
    """Insert *words* after a random *separator* in the first 300 characters of *text*."""
    parts = text[:300].split(separator)
    parts.insert(rng.randrange(len(parts)), words)
    return separator.join(parts)


def main() -> None:
    """Print the share of ordinary texts, and of planted terms, that raise the question."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", type=Path)
    parser.add_argument("titles", type=Path)
    parser.add_argument("texts", type=Path, nargs="+")
    parser.add_argument("--everyday", type=Path)
    parser.add_argument("--japanese", action="store_true")
    args = parser.parse_args()
    data = {path: json.loads(path.read_bytes()) for path in (args.names, args.titles, *args.texts)}
    everyday = json.loads(args.everyday.read_bytes()) if args.everyday else {}
    separator, quoted = ("の", "『{}』") if args.japanese else (" ", "“{}”")
    rng = random.Random(1)
    results: dict[str, list[bool]] = defaultdict(list)

    def draw(path: Path, count: int) -> list[str]:
        return rng.sample(data[path], min(count, len(data[path])))

    def is_found(index: TermIndex, owner: str, words: str) -> bool:
        text = _plant(words, rng.choice(data[args.texts[0]]), separator, rng)
        return any(owner in found.term.owner_ids for found in index.find(text))

    for _ in range(_TRIALS):
        names = [Term(name, False, frozenset({name})) for name in draw(args.names, 300)]
        titles = [Term(title, True, frozenset({title})) for title in draw(args.titles, 10_000)]
        withheld_keys = {fold(term.text) for term in titles[:1500]}  # As in a case, these are never public.
        listed = [term for term in titles if fold(term.text) not in withheld_keys]
        index = TermIndex([*names[:45], *titles[:1500]], [*names[45:], *listed])
        for path in args.texts:
            results[path.stem] += [bool(index.find(text)) for text in draw(path, _TEXTS_PER_TRIAL)]
        for label, form, terms in (
            ("full names", "{}", names[:45]),
            ("quoted titles", quoted, titles[:100]),
            ("unquoted titles", "{}", titles[:100]),
        ):
            results[label] += [is_found(index, term.text, form.format(term.text)) for term in terms]
        public = [term for term in names if term.text not in everyday][:255]
        index = TermIndex((Term(name, False, frozenset({name})) for name in everyday), [*public, *listed])
        for name, words in everyday.items():
            results["everyday names"].append(is_found(index, name, words))
    for label, outcomes in results.items():
        print(f"{label}: {mean(outcomes):.1%} of {len(outcomes)}")


if __name__ == "__main__":
    main()
