"""Flatten a Word document into a stream of characters, each with its tracked-change state and author.

As in Word, a paragraph mark is a character: deleting it joins two paragraphs, and inserting it splits one.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from datetime import datetime
from enum import StrEnum
from typing import Any, Final

from portal.core.parsing import parse_instant
from portal.drafting.docx.structure import NOTE_MARK, DocxPassage, SourceChar, W
from portal.drafting.text.document import find_unprintable

MAX_CHARACTERS: Final = 500_000
"""Maximum number of characters read from a file. A letter has at most 120,000 per language."""
MAX_COMMENTED_CHARACTERS: Final = 20 * MAX_CHARACTERS
"""Maximum total length of the ranges that comments refer to, in characters."""
_UTC: Final = "{http://schemas.microsoft.com/office/word/2023/wordml/word16du}dateUtc"


class ChangeState(StrEnum):
    """Whether a character is unchanged, inserted or deleted, by a tracked change or according to a diff."""

    same = "same"
    added = "added"
    gone = "gone"


@dataclass(frozen=True)
class ChangeAuthor:
    """The author and time (UTC) of a change. For an untracked change, the author is a guess."""

    author: str
    at: datetime | None
    tracked: bool = True


@dataclass(eq=False, slots=True)
class TrackedChar:
    """A character, footnote or paragraph mark (then ``ends`` is set) in the file.

    ``passage`` and ``char`` link it to the letter once the file has been aligned.
    """

    text: str
    state: ChangeState
    by: ChangeAuthor | None = None
    emphasis: bool = False
    note: list[TrackedChar] | None = None
    ends: ParagraphMark | None = None
    passage: DocxPassage | None = None
    char: SourceChar | None = None


@dataclass(frozen=True)
class ParagraphMark:
    """A paragraph's style, numbering list and bookmark names."""

    style: str
    list_id: str
    names: tuple[str, ...]


@dataclass
class DocxComment:
    """A Word comment and the characters that it refers to."""

    text: str
    by: ChangeAuthor
    atoms: list[TrackedChar] = field(default_factory=list)


@dataclass(frozen=True)
class FloatingContent:
    """Content outside the letter's paragraphs: a text box, or an image (then ``text`` is empty)."""

    text: str
    by: ChangeAuthor | None


def get_local_name(element: Any) -> str:
    """Return an element's local name, or "" if it is not in the WordprocessingML namespace."""
    name = element.tag
    return name.removeprefix(f"{{{W}}}") if isinstance(name, str) and name.startswith(f"{{{W}}}") else ""


def get_val_attribute(parent: Any, *path: str) -> str:
    """Return the ``w:val`` attribute of the element at *path* under *parent*, or ""."""
    element = None if parent is None else parent.find("/".join(f"{{{W}}}{name}" for name in path))
    return "" if element is None else element.get(f"{{{W}}}val", "")


def extract_element_text(element: Any) -> str:
    """Return all text in an element, without invisible characters."""
    text = "".join(node.text or "" for node in element.iter(f"{{{W}}}t"))
    return "".join(char for char in text if find_unprintable(char) is None)


def parse_change_author(element: Any) -> ChangeAuthor:
    """Return the author and time of a tracked change or comment."""
    author = "".join(char for char in element.get(f"{{{W}}}author", "") if find_unprintable(char) is None)
    # Word writes local time as if it were UTC. Newer versions add the real UTC time in ``dateUtc``.
    timestamp = element.get(_UTC) or element.get(f"{{{W}}}date") or ""
    return ChangeAuthor(author.strip()[:200], parse_instant(timestamp) or parse_instant(f"{timestamp}Z"))


_CONTAINER_TAGS: Final = frozenset(
    {"hyperlink", "smartTag", "sdt", "sdtContent", "fldSimple", "customXml", "bdo", "dir", "ruby", "rubyBase"}
)
_SPECIAL_CHARACTERS: Final = {"tab": " ", "ptab": " ", "br": " ", "cr": " ", "noBreakHyphen": "-", "sym": "�"}
"""Text equivalents of special run elements. A symbol in a custom font cannot be decoded."""
_IMAGE_TAGS: Final = frozenset({"drawing", "pict", "object"})
_EMPHASISED: Final = frozenset({"Emphasis", "Strong"})
_CHANGES: Final = {
    "ins": ChangeState.added,
    "moveTo": ChangeState.added,
    "del": ChangeState.gone,
    "moveFrom": ChangeState.gone,
}
_OFF: Final = frozenset({"0", "false", "off", "none"})


class CharStreamReader:
    """A reader for a document body. It also fills in the range of each of *remarks*, keyed by comment id."""

    def __init__(self, notes: Mapping[str, Any], remarks: Mapping[str, DocxComment]) -> None:
        self._notes, self._remarks = dict(notes), remarks
        self._open: set[str] = set()
        self._names: list[str] = []
        self._last: TrackedChar | None = None
        self.loose: list[FloatingContent] = []
        self.hidden = 0
        """The number of invisible characters that were dropped."""
        self.read = self._remarked = 0

    def stream(self, body: Any) -> list[TrackedChar]:
        """Return the characters of all paragraphs in document order, including those in tables."""
        chars: list[TrackedChar] = []
        for element in body.iter(f"{{{W}}}p", f"{{{W}}}bookmarkStart"):
            if get_local_name(element) == "bookmarkStart":
                self._names.append(element.get(f"{{{W}}}name", ""))
            elif any(get_local_name(ancestor) == "p" for ancestor in element.iterancestors()):
                self._box(element)
            else:
                chars += self.paragraph(element)
        return chars

    def _box(self, paragraph: Any) -> None:
        """Record a paragraph in a text box, skipping the fallback copy that Word writes for old versions."""
        if all("Fallback" not in str(ancestor.tag) for ancestor in paragraph.iterancestors()):
            self.loose.append(FloatingContent(extract_element_text(paragraph), None))

    def paragraph(self, element: Any) -> list[TrackedChar]:
        """Return a paragraph's characters, followed by its paragraph mark."""
        properties = element.find(f"{{{W}}}pPr")
        names = [child.get(f"{{{W}}}name", "") for child in element.iter(f"{{{W}}}bookmarkStart")]
        ending = ParagraphMark(
            get_val_attribute(properties, "pStyle"),
            get_val_attribute(properties, "numPr", "numId"),
            (*self._names, *names),
        )
        self._names.clear()
        chars = list(self._inline(element, ChangeState.same, None))
        mark = TrackedChar("\n", ChangeState.same, ends=ending)
        of_mark = None if properties is None else properties.find(f"{{{W}}}rPr")
        for child in () if of_mark is None else of_mark:
            state = _CHANGES.get(get_local_name(child), ChangeState.same)
            if ChangeState.same not in {state, mark.state} and state is not mark.state:
                return chars  # The mark was inserted and then deleted, so neither version has it.
            if state is not ChangeState.same:
                mark.state, mark.by = state, parse_change_author(child)
        return [*chars, mark]

    def _inline(self, parent: Any, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        for element in parent:
            name = get_local_name(element)
            if name == "r":
                yield from self._run(element, state, by)
            elif name in _CHANGES:
                inner = _CHANGES[name]
                if state is ChangeState.same:
                    yield from self._inline(element, inner, parse_change_author(element))
                elif inner is state:
                    yield from self._inline(element, state, by)
                # Otherwise it was inserted and then deleted, so neither version has it.
            elif name in _CONTAINER_TAGS:
                yield from self._inline(element, state, by)
            elif name == "commentRangeStart":
                self._open.add(element.get(f"{{{W}}}id", ""))
            elif name == "commentRangeEnd":
                self._open.discard(element.get(f"{{{W}}}id", ""))

    def _run(self, element: Any, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        properties = element.find(f"{{{W}}}rPr")
        emphasis = get_val_attribute(properties, "rStyle") in _EMPHASISED or any(
            child.get(f"{{{W}}}val", "1") not in _OFF
            for name in ("b", "i")
            for child in (() if properties is None else properties.findall(f"{{{W}}}{name}"))
        )
        open_remarks = [self._remarks[remark] for remark in sorted(self._open & self._remarks.keys())]
        for child in element:
            for atom in self._atoms(child, state, by):
                atom.emphasis = emphasis
                self._remarked += len(open_remarks)
                if self._remarked > MAX_COMMENTED_CHARACTERS:
                    raise OverflowError
                for remark in open_remarks:
                    remark.atoms.append(atom)
                self._last = atom
                yield atom

    def _atoms(self, element: Any, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        """Yield the characters for one child element of a run."""
        name = get_local_name(element)
        if name in {"t", "delText"}:
            yield from self._words(element.text or "", state, by)
        elif name in _SPECIAL_CHARACTERS:
            yield TrackedChar(_SPECIAL_CHARACTERS[name], state, by)
        elif name in {"footnoteReference", "endnoteReference"}:
            # Read each note only once, so that notes referring to notes cannot cause endless recursion.
            note = self._notes.pop(f"{name[:-9]}s/{element.get(f'{{{W}}}id')}", None)
            yield TrackedChar(NOTE_MARK, state, by, note=[] if note is None else self._note(note))
        elif name in _CONTAINER_TAGS:
            yield from self._inline(element, state, by)
        elif name in _IMAGE_TAGS and element.find(f".//{{{W}}}txbxContent") is None:
            self.loose.append(FloatingContent("", by))
        elif name == "commentReference":
            remark = self._remarks.get(element.get(f"{{{W}}}id", ""))
            if remark is not None and not remark.atoms and self._last is not None:
                remark.atoms.append(self._last)  # A comment without a range refers to the last character.

    def _words(self, text: str, state: ChangeState, by: ChangeAuthor | None) -> Iterator[TrackedChar]:
        self.read += len(text)
        if self.read > MAX_CHARACTERS:
            raise OverflowError
        plain = text.isprintable()  # Fast path: most text is entirely printable.
        for character in text:
            if plain or find_unprintable(character) is None:
                yield TrackedChar(character, state, by)
            else:
                self.hidden += 1

    def _note(self, element: Any) -> list[TrackedChar]:
        """Return a footnote's characters, joining its paragraphs with spaces."""
        chars: list[TrackedChar] = []
        for paragraph in element.iter(f"{{{W}}}p"):
            if chars:
                chars.append(TrackedChar(" ", chars[-1].state, chars[-1].by))
            chars += self._inline(paragraph, ChangeState.same, None)
        while chars and chars[0].text.isspace():
            del chars[0]
        return chars
