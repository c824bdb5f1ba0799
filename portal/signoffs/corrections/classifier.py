"""What a correction of a letter changes besides spelling, punctuation and layout. Pure.

Members allowed the association to correct just these (``consents.toml``). So nothing passes in silence
because it is on no list: only what is recognised as a slip does. All else is a `Finding`. Most findings
refuse the correction: who wants them needs a new revision and a new vote. Where no rule can tell a slip
from another word, the second person looks at it and says that it is one.
"""

from __future__ import annotations

import re
import tomllib
import unicodedata
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from enum import StrEnum
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

from portal.core.digest import digest_of
from portal.drafting.text.document import Block, BlockKind, Document
from portal.drafting.text.quantities import figures
from portal.signoffs.corrections import punctuation
from portal.works.fields import readings


class ChangeCategory(StrEnum):
    """What the changed words carry."""

    structure = "structure"
    demand = "demand"
    negation = "negation"
    figure = "figure"
    force = "force"
    name = "name"
    heading = "heading"
    wording = "wording"
    marks = "marks"


REFUSED: Final = frozenset(
    {
        ChangeCategory.structure,
        ChangeCategory.demand,
        ChangeCategory.negation,
        ChangeCategory.figure,
        ChangeCategory.force,
    }
)
"""No correction of spelling, punctuation or layout changes these, whoever says so."""


@dataclass(frozen=True)
class Finding:
    """Changed words that may carry meaning, with their place (as in `portal.drafting.text.document`).

    ``refused``: it cannot be an editorial correction. ``alone``: no other language changed there.
    """

    language: str
    section_id: str
    block_id: str
    carries: ChangeCategory
    refused: bool
    before: str
    after: str
    alone: bool = False

    @property
    def key(self) -> str:
        """Names it in a form: the same finding has the same key, another one another."""
        return digest_of(self.as_json()).removeprefix("sha256:")[:16]

    def as_json(self) -> dict[str, Any]:
        """As the evidence of an amendment names it."""
        return {**vars(self), "carries": self.carries.value}


@dataclass(frozen=True)
class _Word:
    """A word in the form in which two are compared, as written, and whether a list of words has it."""

    key: str
    text: str
    carries: ChangeCategory | None
    known: bool = True


Place = tuple[str, str, str]


def findings(old: Document, new: Document, names: Collection[str] = ()) -> tuple[Finding, ...]:
    """Everything in which *new* differs from *old* by more than slips.

    *names* are those of members, addressee and product, in any language.
    """
    if (old.languages, old.prevails) != (new.languages, new.prevails):
        before, after = ", ".join([*old.languages, old.prevails]), ", ".join([*new.languages, new.prevails])
        return (Finding("", "", "", ChangeCategory.structure, refused=True, before=before, after=after),)
    found = [one for language in old.languages for one in _in_language(old, new, language, names)]
    places = Counter((one.section_id, one.block_id) for one in _changed(old, new))
    return tuple(replace(one, alone=places[one.section_id, one.block_id] == 1) for one in found)


def slips(old: Document, new: Document, names: Collection[str] = ()) -> int:
    """In how many passages only spelling, punctuation or layout changed."""
    told = {(one.language, one.section_id, one.block_id) for one in findings(old, new, names)}
    return sum((one.language, one.section_id, one.block_id) not in told for one in _changed(old, new))


@dataclass(frozen=True)
class _Passage:
    language: str
    section_id: str
    block_id: str
    kind: str
    before: str
    after: str


def _changed(old: Document, new: Document) -> Iterator[_Passage]:
    """The passages with the same place in both texts whose words differ in any way."""
    for language in old.languages:
        before, after = _texts(old, language), _texts(new, language)
        for place, (kind, text) in before.items():
            if place in after and after[place][1] != text:
                yield _Passage(language, *place, kind, text, after[place][1])


def _texts(document: Document, language: str) -> dict[tuple[str, str], tuple[str, str]]:
    """The passages by section and block id, with what they are."""
    found = {("", ""): ("heading", document.subject[language])}
    for section in document.sections[language]:
        found[section.id, ""] = ("heading", section.heading)
        found |= {(section.id, block.id): (block.kind.value, block.text) for block in section.blocks}
    return found


def _in_language(old: Document, new: Document, language: str, names: Collection[str]) -> Iterator[Finding]:
    before, after = _shape(old, language), _shape(new, language)
    for place in dict.fromkeys([*before, *after]):
        if before.get(place) != after.get(place):
            texts = before.get(place, ""), after.get(place, "")
            yield Finding(
                language, *place, ChangeCategory.structure, refused=True, before=texts[0], after=texts[1]
            )
    if list(before) != list(after) and before.keys() == after.keys():
        order = [" · ".join(block or section for section, block in one) for one in (before, after)]
        yield Finding(
            language, "", "", ChangeCategory.structure, refused=True, before=order[0], after=order[1]
        )
    for passage in _changed(old, new):
        if passage.language == language:
            yield from _in_passage(passage, names)


def _shape(document: Document, language: str) -> dict[tuple[str, str], str]:
    """The passages in their order, each with its kind, number and deadline."""
    found = {}
    for section in document.sections[language]:
        found[section.id, ""] = "#"
        found |= {(section.id, block.id): _mark(block) for block in section.blocks}
    return found


def _mark(block: Block) -> str:
    if block.kind is BlockKind.paragraph:
        return "¶"
    return f"{block.number}." + (f" [{block.deadline.isoformat()}]" if block.deadline else "")


def _in_passage(passage: _Passage, names: Collection[str]) -> Iterator[Finding]:
    """The changes of one passage, a finding for each run of words; in a demand none is silent."""
    place = (passage.language, passage.section_id, passage.block_id)
    renamed = _named(passage.before, names) != _named(passage.after, names)
    told: set[ChangeCategory] = set()
    for before, after in _runs(
        _words(passage.before, passage.language), _words(passage.after, passage.language)
    ):
        carries = _judged(before, after, passage.language)
        refused = carries in REFUSED or passage.kind == "demand"
        if carries is ChangeCategory.wording:
            carries = ChangeCategory.name if renamed else _KINDS.get(passage.kind, carries)
        told.add(carries)
        yield Finding(*place, carries, refused, _written(before), _written(after))
    whole = passage.before, passage.after
    # What the words by themselves do not show: 1.5 and 15, a name whose parts were put apart.
    if ChangeCategory.figure not in told and _figures(passage) != _figures(passage, after=True):
        yield Finding(*place, ChangeCategory.figure, True, *whole)
    elif not told and (renamed or passage.kind == "demand"):
        yield Finding(*place, ChangeCategory.name if renamed else ChangeCategory.demand, False, *whole)
    elif passage.kind != "demand":
        yield from _in_marks(passage)


def _in_marks(passage: _Passage) -> Iterator[Finding]:
    """Other punctuation where it can turn a sentence round: beside a negation or what binds."""
    for one in punctuation.moved(passage.before, passage.after, passage.language):
        if any(_binds(sentence, passage.language) for sentence in one.sentences):
            place = (passage.language, passage.section_id, passage.block_id)
            yield Finding(*place, ChangeCategory.marks, False, one.before, one.after)


def _binds(sentence: str, language: str) -> bool:
    """Whether a sentence has a negation or a word of force; any may, in a language without a list of them."""
    if language.partition("-")[0] not in {"en", "ja"}:
        return True
    return any(
        one.carries in {ChangeCategory.negation, ChangeCategory.force} for one in _words(sentence, language)
    )


_KINDS: Final = {"demand": ChangeCategory.demand, "heading": ChangeCategory.heading}
"""What other words mean by where they stand."""


def _runs(old: Sequence[_Word], new: Sequence[_Word]) -> Iterator[tuple[Sequence[_Word], Sequence[_Word]]]:
    """What was taken out and what stands in its place; a word for a word where there are as many."""
    matcher = SequenceMatcher(None, [one.key for one in old], [one.key for one in new], autojunk=False)
    for tag, start, end, first, last in matcher.get_opcodes():
        if tag == "equal":
            continue
        if end - start == last - first:
            yield from (
                (old[start + n : start + n + 1], new[first + n : first + n + 1]) for n in range(end - start)
            )
        else:
            yield old[start:end], new[first:last]


def _judged(before: Sequence[_Word], after: Sequence[_Word], language: str) -> ChangeCategory:
    """What a changed run of words carries, the gravest first."""
    carried = {one.carries for one in (*before, *after)}
    if language.partition("-")[0] == "en" and _turned(before, after):
        carried.add(ChangeCategory.negation)
    gravest = (ChangeCategory.figure, ChangeCategory.negation, ChangeCategory.force, ChangeCategory.name)
    return next((one for one in gravest if one in carried), ChangeCategory.wording)


def _turned(before: Sequence[_Word], after: Sequence[_Word]) -> bool:
    """Whether a word became its opposite by its beginning or end: lawful, unlawful; careful, careless."""
    old, new = {one.key for one in before}, {one.key for one in after}
    for here, there in ((old, new), (new, old)):
        for one in here:
            if any(prefix + one in there for prefix in _lists("en")["prefixes"]):
                return True
            if one.endswith("less") and {one[:-4], one[:-4] + "ful"} & there:
                return True
    return False


# --- words ----------------------------------------------------------------------------------------

_LATIN: Final = re.compile(
    r"\^\[|\d+(?:[.,:/-]\d+)*[a-z]*|[^\W\d_]+(?:'[^\W\d_]+)*|[^\w\s.,;:'\"()\[\]*\\«»‐‑–—-]", re.IGNORECASE
)
"""Words, numbers with what is inside them, the beginning of a footnote, and signs that say something."""
_SENTENCE_ENDS: Final = re.compile(r"(?:^|[.!?:]['\")]*\s+)$")
_DIGITS: Final = re.compile(r"[\d〇零一二三四五六七八九十百千万億兆%§$€£¥]")
_PLAINER: Final = str.maketrans({"’": "'", "‘": "'", "“": '"', "”": '"', "、": ",", "。": "."})


@lru_cache(maxsize=512)
def _words(text: str, language: str) -> tuple[_Word, ...]:
    """The words of a text as they are compared; without spaces and punctuation."""
    plain = unicodedata.normalize("NFKC", text).translate(_PLAINER)
    if language.partition("-")[0] == "ja":
        return tuple(_japanese(plain))
    lists = _lists("en") if language.partition("-")[0] == "en" else {}
    return tuple(_latin(plain.replace("can not", "cannot"), lists))


def _latin(text: str, lists: Mapping[str, Collection[str]]) -> Iterator[_Word]:
    last = ""
    for found in _LATIN.finditer(text):
        written = found[0]
        begins = _SENTENCE_ENDS.search(text, 0, found.start()) is not None
        key = written.lower() if begins or written.lower() == "it's" else written
        key = _misspellings().get(key, key) if lists else key
        carries = _carried(key if key.islower() else written, lists, begins=begins)
        if key == last and key.isalpha() and carries in {None, ChangeCategory.force}:
            continue  # a word that was typed twice
        last = key
        yield _Word(key, written, carries)


def _carried(written: str, lists: Mapping[str, Collection[str]], *, begins: bool) -> ChangeCategory | None:
    small = written.lower()
    if any(one.isdigit() for one in small) or _DIGITS.search(small) or small in lists.get("number", ()):
        return ChangeCategory.figure
    if small in lists.get("negation", ()) or small.endswith("n't"):
        return ChangeCategory.negation
    if small in lists.get("force", ()) or small in {"/", "&", "?", "^["}:
        return ChangeCategory.force
    return ChangeCategory.name if not begins and written[:1].isupper() else None


_TWICE: Final = re.compile(r"([をがにの])\1")
"""Particles that were typed twice; not はは and もも, which are words."""
_LAW: Final = re.compile(r"(?:法|条約|規則|指令|協定|会社|協会)$")


def _japanese(text: str) -> Iterator[_Word]:
    lists = _lists("ja")
    for one in readings.words(_TWICE.sub(r"\1", text)):
        root = one.means[0]
        carries = None
        if _DIGITS.search(one.text) or root in lists["number"] or one.kind == "数詞":
            carries = ChangeCategory.figure
        elif root in lists["negation"] or root[:1] in "不非無未否":
            carries = ChangeCategory.negation
        elif root in lists["force"]:
            carries = ChangeCategory.force
        elif one.kind == "固有名詞" or not one.known or _LAW.search(root) or root.isascii():
            carries = ChangeCategory.name
        yield _Word("/".join(one.means), one.text, carries, one.known)


def _figures(passage: _Passage, *, after: bool = False) -> tuple[Any, ...]:
    """Every number as it stands in the passage, and the figures that are read from them."""
    text = unicodedata.normalize("NFKC", passage.after if after else passage.before)
    return re.findall(r"\d+(?:[.,]\d+)*", text), [one.key for one in figures(text, passage.language)]


def _named(text: str, names: Iterable[str]) -> Counter[str]:
    """How often each name stands in the text, letter by letter."""
    plain = unicodedata.normalize("NFKC", text)
    return Counter(
        {
            name: found
            for name in names
            if name and (found := plain.count(unicodedata.normalize("NFKC", name)))
        }
    )


def _written(words: Iterable[_Word]) -> str:
    texts = [one.text for one in words]
    return ("" if any(readings.is_japanese(one) for one in texts) else " ").join(texts)


@lru_cache(maxsize=4)
def _lists(language: str) -> Mapping[str, frozenset[str]]:
    value = tomllib.loads(Path(__file__).with_suffix(".toml").read_text(encoding="utf-8"))
    return {name: frozenset(words.split()) for name, words in value[language].items()}


@lru_cache(maxsize=1)
def _misspellings() -> Mapping[str, str]:
    """English misspellings that are no word themselves, with the right one."""
    pairs = (one.partition(":") for one in _lists("en")["misspelt"])
    return {wrong: right for wrong, _, right in pairs}
