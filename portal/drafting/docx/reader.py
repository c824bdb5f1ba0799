"""What came back in a Word file: changes of the letter's wording, comments, and what fits nowhere. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from portal.core.gc_pause import no_search_for_cycles
from portal.core.i18n.messages import msg
from portal.drafting.docx.accepted_text import Found, Text, Unplaced
from portal.drafting.docx.alignment import placed
from portal.drafting.docx.char_stream import (
    ChangeAuthor,
    Loose,
    Reader,
    Remark,
    TrackedChar,
    by_of,
    tag,
    words_of,
)
from portal.drafting.docx.package import Opened, refused
from portal.drafting.docx.structure import DIGEST_NAME, PassageKind, W, bookmarks, passages
from portal.drafting.text.alignment import Place
from portal.drafting.text.document import Document

MAX_PARAGRAPHS: Final = 5_000
MAX_COMMENT: Final = 4_000
"""Characters, as of a comment that is written on a page (`discussing.MAX_WORDS`)."""
_FORMATTING: Final = tuple(
    f"{{{W}}}{one}Change" for one in ("rPr", "pPr", "sectPr", "tblPr", "tcPr", "trPr", "numbering")
)


@dataclass(frozen=True)
class Comment:
    """A comment on the passage at ``place``; ``quoted`` are the words it is about."""

    language: str
    place: Place
    quoted: str
    text: str
    by: ChangeAuthor


@dataclass(frozen=True)
class Reading:
    """All that a file brings back.

    ``missing`` languages are not in the file, and nothing is said of them; ``formatting`` changes and
    ``hidden`` characters, which nobody can see, were left out.
    """

    changes: tuple[Found, ...]
    comments: tuple[Comment, ...]
    unplaced: tuple[Unplaced, ...]
    missing: tuple[str, ...]
    formatting: int
    hidden: int


def written_from(file: Opened) -> str | None:
    """The digest of the revision that the file was written from, if it still says so."""
    return file.about.get(DIGEST_NAME)


@no_search_for_cycles()
def read(file: Opened, document: Document, revision: int) -> Reading:
    """What was changed and said since *document*, revision number *revision*, was written as this file.

    `wording.applied` with all changes of a language gives the text as it stands in the file with all tracked
    changes accepted. Raises `Invalid` where the file has another text.
    """
    remarks = _remarks(file.comments)
    reader = Reader(file.notes, remarks)
    try:
        stream = reader.stream(file.body)
    except OverflowError as error:
        raise refused(msg("The file has far more text than a letter can have.")) from error
    if sum(one.ends is not None for one in stream) > MAX_PARAGRAPHS:
        raise refused(msg("The file has far more text than a letter can have."))
    some = passages(document, revision)
    untracked = ChangeAuthor(file.about.get("lastModifiedBy", ""), None, tracked=False)
    text = Text(some, placed(stream, some, bookmarks(some), untracked), untracked)
    if not text.languages:
        raise refused(msg("This is another text: none of the letter’s passages is in the file."))
    text.settle()
    changes = sorted(text.changes(), key=lambda one: one[0])
    comments, lost = _comments(remarks, text)
    return Reading(
        tuple(found for _, found in changes),
        tuple(comments),
        (*text.unplaced, *lost, *_loose(reader.loose), *_elsewhere(file.others)),
        tuple(one for one in document.languages if one not in text.languages),
        sum(1 for _ in file.body.iter(*_FORMATTING)),
        reader.hidden,
    )


# --- comments, and what stands elsewhere ----------------------------------------------------------


def _remarks(comments: Any) -> dict[str, Remark]:
    """The comments of the file by their ids, in their order."""
    found: dict[str, Remark] = {}
    for one in () if comments is None else comments:
        if tag(one) == "comment":
            lines = [words_of(line) for line in one.iter(f"{{{W}}}p")]
            found[one.get(f"{{{W}}}id", "")] = Remark("\n".join(lines).strip(), by_of(one))
    return found


def _comments(remarks: Mapping[str, Remark], text: Text) -> tuple[list[Comment], list[Unplaced]]:
    inside = {id(atom): segment for segment in text.segments for atom in segment.atoms} if remarks else {}
    found, lost = [], []
    for remark in remarks.values():
        passage = next((one.passage for one in remark.atoms if one.passage is not None), None)
        words = _quoted([one for one in remark.atoms if one.passage is passage])
        if passage is None:  # it is about something new: then it is on what that stands in, or behind
            near = next((inside[id(one)] for one in remark.atoms if id(one) in inside), None)
            number = None if near is None else near.before if near.passage is None else near.passage
            passage = None if number is None else text.some[number]
        if passage is None or passage.kind is PassageKind.guide:
            lost.append(
                Unplaced(remark.text, msg("The comment is on nothing that is in the letter."), remark.by)
            )
        elif len(remark.text) > MAX_COMMENT:
            why = msg("A comment has at most %(most)s characters.", most=MAX_COMMENT)
            lost.append(Unplaced(remark.text, why, remark.by))
        elif remark.text:
            found.append(Comment(passage.language, passage.place, words, remark.text, remark.by))
    return found, lost


def _quoted(atoms: Sequence[TrackedChar]) -> str:
    """The longest piece of the commented words that stands in the revision without marks between."""
    pieces = [""]
    last: int | None = None
    for atom in atoms:
        char = atom.char
        if char is None or char.start is None or char.note is not None:
            last = None
            continue
        if char.start != last:
            pieces.append("")
        pieces[-1] += char.text
        last = char.end
    return max(pieces, key=len).strip()


def _loose(some: Sequence[Loose]) -> Iterator[Unplaced]:
    for one in some:
        if one.text.strip():
            yield Unplaced(one.text.strip(), msg("It stands in a text box."), one.by)
        elif not one.text:
            yield Unplaced("", msg("A letter has no pictures."), one.by)


def _elsewhere(parts: Sequence[Any]) -> Iterator[Unplaced]:
    """What was put into headers and footers, which are written anew for every file."""
    for part in parts:
        for one in part.iter(f"{{{W}}}ins"):
            if text := words_of(one).strip():
                yield Unplaced(text, msg("It stands in the head or foot of the page."), by_of(one))
