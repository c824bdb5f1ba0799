"""Carry a user's edits from one edition's cover note to another's. No I/O."""

from __future__ import annotations


def carry_note_edits(typed: str, old_default: str, new_default: str) -> str | None:
    """Return *typed* with the paragraphs that only *old_default* has exchanged for those of *new_default*.

    Return None if such a paragraph was edited, because it may name a company that the new edition omits.
    """
    edited, old, new = (
        text.replace("\r\n", "\n").strip().split("\n\n") for text in (typed, old_default, new_default)
    )
    outdated = set(old) - set(new)
    if not outdated.issubset(edited):
        return None
    paragraphs = [paragraph for paragraph in edited if paragraph not in outdated]
    for index, paragraph in enumerate(new):
        if paragraph not in old:
            following = (paragraphs.index(later) for later in new[index + 1 :] if later in paragraphs)
            paragraphs.insert(next(following, len(paragraphs)), paragraph)
    return "\n\n".join(paragraphs)
