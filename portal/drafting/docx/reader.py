"""Extract changes and comments from an edited Word file, and report what cannot be imported."""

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
"""Maximum length of a comment, in characters; the same as `policy.MAX_COMMENT_LENGTH`."""
_FORMATTING: Final = tuple(
    f"{{{W}}}{name}Change" for name in ("rPr", "pPr", "sectPr", "tblPr", "tcPr", "trPr", "numbering")
)


@dataclass(frozen=True)
class Comment:
    """A comment on the passage at ``place``. ``quoted`` is the text that it refers to."""

    language: str
    place: Place
    quoted: str
    text: str
    by: ChangeAuthor


@dataclass(frozen=True)
class Reading:
    """Everything extracted from an edited file.

    ``missing`` lists the languages absent from the file, for which no changes are reported. ``formatting``
    and ``hidden`` count the formatting changes and invisible characters that were ignored.
    """

    changes: tuple[Found, ...]
    comments: tuple[Comment, ...]
    unplaced: tuple[Unplaced, ...]
    missing: tuple[str, ...]
    formatting: int
    hidden: int


def written_from(file: Opened) -> str | None:
    """Return the digest of the revision that the file was exported from, if the file still has it."""
    return file.about.get(DIGEST_NAME)


@no_search_for_cycles()
def read(file: Opened, document: Document, revision: int) -> Reading:
    """Extract the changes and comments made since *document* (number *revision*) was exported as *file*.

    Passing all changes of a language to `edits.apply_changes` gives the file's text with all tracked changes
    accepted. Raises `ValidationError` if the file is too long or contains a different text.
    """
    remarks = _remarks(file.comments)
    reader = Reader(file.notes, remarks)
    try:
        stream = reader.stream(file.body)
    except OverflowError as error:
        raise refused(msg("The file has far more text than a letter can have.")) from error
    if sum(char.ends is not None for char in stream) > MAX_PARAGRAPHS:
        raise refused(msg("The file has far more text than a letter can have."))
    docx_passages = passages(document, revision)
    untracked = ChangeAuthor(file.about.get("lastModifiedBy", ""), None, tracked=False)
    text = Text(docx_passages, placed(stream, docx_passages, bookmarks(docx_passages), untracked), untracked)
    if not text.languages:
        raise refused(msg("This is another text: none of the letter’s passages is in the file."))
    text.settle()
    changes = sorted(text.changes(), key=lambda item: item[0])
    comments, lost = _comments(remarks, text)
    return Reading(
        tuple(change for _, change in changes),
        tuple(comments),
        (*text.unplaced, *lost, *_loose(reader.loose), *_elsewhere(file.others)),
        tuple(language for language in document.languages if language not in text.languages),
        sum(1 for _ in file.body.iter(*_FORMATTING)),
        reader.hidden,
    )


# --- Comments and content outside the body ---


def _remarks(comments: Any) -> dict[str, Remark]:
    """Return the file's comments by id, in order."""
    remarks: dict[str, Remark] = {}
    for element in () if comments is None else comments:
        if tag(element) == "comment":
            lines = [words_of(line) for line in element.iter(f"{{{W}}}p")]
            remarks[element.get(f"{{{W}}}id", "")] = Remark("\n".join(lines).strip(), by_of(element))
    return remarks


def _comments(remarks: Mapping[str, Remark], text: Text) -> tuple[list[Comment], list[Unplaced]]:
    inside = {id(atom): segment for segment in text.segments for atom in segment.atoms} if remarks else {}
    comments, unplaced = [], []
    for remark in remarks.values():
        passage = next((char.passage for char in remark.atoms if char.passage is not None), None)
        words = _quoted([char for char in remark.atoms if char.passage is passage])
        if passage is None:  # A comment on new text goes to the passage that contains or precedes it.
            near = next((inside[id(char)] for char in remark.atoms if id(char) in inside), None)
            number = None if near is None else near.before if near.passage is None else near.passage
            passage = None if number is None else text.some[number]
        if passage is None or passage.kind is PassageKind.guide:
            unplaced.append(
                Unplaced(remark.text, msg("The comment is on nothing that is in the letter."), remark.by)
            )
        elif len(remark.text) > MAX_COMMENT:
            why = msg("A comment has at most %(most)s characters.", most=MAX_COMMENT)
            unplaced.append(Unplaced(remark.text, why, remark.by))
        elif remark.text:
            comments.append(Comment(passage.language, passage.place, words, remark.text, remark.by))
    return comments, unplaced


def _quoted(atoms: Sequence[TrackedChar]) -> str:
    """Return the longest part of the commented text that is contiguous in the revision's source."""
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


def _loose(items: Sequence[Loose]) -> Iterator[Unplaced]:
    for item in items:
        if item.text.strip():
            yield Unplaced(item.text.strip(), msg("It stands in a text box."), item.by)
        elif not item.text:
            yield Unplaced("", msg("A letter has no pictures."), item.by)


def _elsewhere(parts: Sequence[Any]) -> Iterator[Unplaced]:
    """Report insertions in headers and footers, which are regenerated on every export."""
    for part in parts:
        for insertion in part.iter(f"{{{W}}}ins"):
            if text := words_of(insertion).strip():
                yield Unplaced(text, msg("It stands in the head or foot of the page."), by_of(insertion))
