"""A Word document as one stream of characters, each with who put it in or took it out. Pure.

A paragraph's end is a character too, as in Word: taking it out joins two paragraphs, putting one in splits.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from portal.core.parsing import instant_of
from portal.drafting.docx.structure import NOTE_MARK, Char, Passage, W
from portal.drafting.text.document import unprintable

MAX_CHARACTERS: Final = 500_000
"""Characters that are read of a file; a letter has 120,000 in each language at most."""
MAX_REMARKED: Final = 20 * MAX_CHARACTERS
"""Characters of all comments' passages together."""
_UTC: Final = "{http://schemas.microsoft.com/office/word/2023/wordml/word16du}dateUtc"


class ChangeState(StrEnum):
    """What changes that were tracked, or found by comparing, did to a character."""

    same = "same"
    added = "added"
    gone = "gone"


@dataclass(frozen=True)
class ChangeAuthor:
    """Who changed something, and when (UTC); not ``tracked``: found by comparing, perhaps another."""

    author: str
    at: datetime | None
    tracked: bool = True


@dataclass(eq=False, slots=True)
class TrackedChar:
    """A character of the file, a footnote, or the end of a paragraph (then ``ends`` says of which kind).

    ``passage`` and ``char`` are what of the letter it is, once that is known.
    """

    text: str
    state: ChangeState
    by: ChangeAuthor | None = None
    emphasis: bool = False
    note: list[TrackedChar] | None = None
    ends: Ending | None = None
    passage: Passage | None = None
    char: Char | None = None


@dataclass(frozen=True)
class Ending:
    """What the file says of a paragraph: its style, the list that it is numbered in, the bookmarks in it."""

    style: str
    list_id: str
    names: tuple[str, ...]


@dataclass
class Remark:
    """A comment: what it says, and the characters it is about."""

    text: str
    by: ChangeAuthor
    atoms: list[TrackedChar] = field(default_factory=list)


@dataclass(frozen=True)
class Loose:
    """Text outside of the letter's paragraphs: a text box, a header, a picture."""

    text: str
    by: ChangeAuthor | None


def tag(element: Any) -> str:
    """An element's name without the namespace; empty for what is not Word's."""
    name = element.tag
    return name.removeprefix(f"{{{W}}}") if isinstance(name, str) and name.startswith(f"{{{W}}}") else ""


def value(parent: Any, *path: str) -> str:
    """The ``w:val`` at the end of a path below *parent*, or nothing."""
    found = None if parent is None else parent.find("/".join(f"{{{W}}}{one}" for one in path))
    return "" if found is None else found.get(f"{{{W}}}val", "")


def words_of(element: Any) -> str:
    """All text in an element, without characters that nobody can see."""
    text = "".join(one.text or "" for one in element.iter(f"{{{W}}}t"))
    return "".join(one for one in text if unprintable(one) is None)


def by_of(element: Any) -> ChangeAuthor:
    """Who made a tracked change or a comment."""
    author = "".join(one for one in element.get(f"{{{W}}}author", "") if unprintable(one) is None)
    # Word writes its own clock's time as if it were UTC; newer ones say UTC beside it.
    given = element.get(_UTC) or element.get(f"{{{W}}}date") or ""
    return ChangeAuthor(author.strip()[:200], instant_of(given) or instant_of(f"{given}Z"))


_INSIDE: Final = frozenset(
    {"hyperlink", "smartTag", "sdt", "sdtContent", "fldSimple", "customXml", "bdo", "dir", "ruby", "rubyBase"}
)
_SIGNS: Final = {"tab": " ", "ptab": " ", "br": " ", "cr": " ", "noBreakHyphen": "-", "sym": "�"}
"""What stands for a character in a run; a symbol of a font of its own cannot be known."""
_PICTURES: Final = frozenset({"drawing", "pict", "object"})
_EMPHASISED: Final = frozenset({"Emphasis", "Strong"})
_CHANGES: Final = {
    "ins": ChangeState.added,
    "moveTo": ChangeState.added,
    "del": ChangeState.gone,
    "moveFrom": ChangeState.gone,
}
_OFF: Final = frozenset({"0", "false", "off", "none"})


class Reader:
    """Reads the paragraphs of a body; ``remarks`` are the comments by their ids, filled on the way."""

    def __init__(self, notes: Mapping[str, Any], remarks: Mapping[str, Remark]) -> None:
        self._notes, self._remarks = dict(notes), remarks
        self._open: set[str] = set()
        self._names: list[str] = []
        self._last: TrackedChar | None = None
        self.loose: list[Loose] = []
        self.hidden = 0
        """Invisible characters that were left out."""
        self.read = self._remarked = 0

    def stream(self, body: Any) -> list[TrackedChar]:
        """All paragraphs in the order of the text, also those in tables."""
        found: list[TrackedChar] = []
        for element in body.iter(f"{{{W}}}p", f"{{{W}}}bookmarkStart"):
            if tag(element) == "bookmarkStart":
                self._names.append(element.get(f"{{{W}}}name", ""))
            elif any(tag(one) == "p" for one in element.iterancestors()):
                self._box(element)
            else:
                found += self.paragraph(element)
        return found

    def _box(self, paragraph: Any) -> None:
        """A paragraph in a text box; Word writes it twice, once for old programs."""
        if all("Fallback" not in str(one.tag) for one in paragraph.iterancestors()):
            self.loose.append(Loose(words_of(paragraph), None))

    def paragraph(self, element: Any) -> list[TrackedChar]:
        """A paragraph's characters and its end."""
        properties = element.find(f"{{{W}}}pPr")
        names = [one.get(f"{{{W}}}name", "") for one in element.iter(f"{{{W}}}bookmarkStart")]
        ending = Ending(
            value(properties, "pStyle"), value(properties, "numPr", "numId"), (*self._names, *names)
        )
        self._names.clear()
        found = list(self._inline(element, ChangeState.same, None))
        mark = TrackedChar("\n", ChangeState.same, ends=ending)
        of_mark = None if properties is None else properties.find(f"{{{W}}}rPr")
        for one in () if of_mark is None else of_mark:
            state = _CHANGES.get(tag(one), ChangeState.same)
            if ChangeState.same not in {state, mark.state} and state is not mark.state:
                return found  # put in and taken out again: neither text has it
            if state is not ChangeState.same:
                mark.state, mark.by = state, by_of(one)
        return [*found, mark]

    def _inline(self, parent: Any, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        for element in parent:
            name = tag(element)
            if name == "r":
                yield from self._run(element, state, by)
            elif name in _CHANGES:
                inner = _CHANGES[name]
                if state is ChangeState.same:
                    yield from self._inline(element, inner, by_of(element))
                elif inner is state:
                    yield from self._inline(element, state, by)
                # else it was put in and taken out again: neither text has it
            elif name in _INSIDE:
                yield from self._inline(element, state, by)
            elif name == "commentRangeStart":
                self._open.add(element.get(f"{{{W}}}id", ""))
            elif name == "commentRangeEnd":
                self._open.discard(element.get(f"{{{W}}}id", ""))

    def _run(self, element: Any, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        properties = element.find(f"{{{W}}}rPr")
        emphasis = value(properties, "rStyle") in _EMPHASISED or any(
            one.get(f"{{{W}}}val", "1") not in _OFF
            for name in ("b", "i")
            for one in (() if properties is None else properties.findall(f"{{{W}}}{name}"))
        )
        about = [self._remarks[remark] for remark in sorted(self._open & self._remarks.keys())]
        for one in element:
            for atom in self._atoms(one, state, by):
                atom.emphasis = emphasis
                self._remarked += len(about)
                if self._remarked > MAX_REMARKED:
                    raise OverflowError
                for remark in about:
                    remark.atoms.append(atom)
                self._last = atom
                yield atom

    def _atoms(self, element: Any, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        """What one child of a run is in the text."""
        name = tag(element)
        if name in {"t", "delText"}:
            yield from self._words(element.text or "", state, by)
        elif name in _SIGNS:
            yield TrackedChar(_SIGNS[name], state, by)
        elif name in {"footnoteReference", "endnoteReference"}:
            # Taken out: a note that names notes, or itself, would be read again and again.
            note = self._notes.pop(f"{name[:-9]}s/{element.get(f'{{{W}}}id')}", None)
            yield TrackedChar(NOTE_MARK, state, by, note=[] if note is None else self._note(note))
        elif name in _INSIDE:
            yield from self._inline(element, state, by)
        elif name in _PICTURES and element.find(f".//{{{W}}}txbxContent") is None:
            self.loose.append(Loose("", by))
        elif name == "commentReference":
            remark = self._remarks.get(element.get(f"{{{W}}}id", ""))
            if remark is not None and not remark.atoms and self._last is not None:
                remark.atoms.append(self._last)  # a comment at a point: about what is before it

    def _words(self, text: str, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        self.read += len(text)
        if self.read > MAX_CHARACTERS:
            raise OverflowError
        plain = text.isprintable()  # of the whole at once: most text is
        for character in text:
            if plain or unprintable(character) is None:
                yield TrackedChar(character, state, by)
            else:
                self.hidden += 1

    def _note(self, element: Any) -> list[TrackedChar]:
        """A footnote's characters; several paragraphs become one."""
        found: list[TrackedChar] = []
        for paragraph in element.iter(f"{{{W}}}p"):
            if found:
                found.append(TrackedChar(" ", found[-1].state, found[-1].by))
            found += self._inline(paragraph, ChangeState.same, None)
        while found and found[0].text.isspace():
            del found[0]
        return found
