"""Keyboard-only steps in which a member proposes new wording, on the page and through Word."""

from pathlib import Path

from tests.journeys.keyboard import KeyboardUser
from tests.support.drafting.word_editor import WordSimulator


def propose_wording(naoko: KeyboardUser) -> None:
    """Propose new wording for a passage and return to the revision."""
    naoko.presses("Add comment")
    naoko.types("Proposed wording", "Our members ask for an answer within ten days.")
    naoko.types("Reason", "Two weeks are too long.")
    naoko.presses("Submit proposal")
    naoko.sees("within ten days", "Two weeks are too long.")
    naoko.presses("Back to letter")
    naoko.presses("View comments")


def propose_through_word(naoko: KeyboardUser, folder: Path) -> None:
    """Download the revision as a Word file, edit it, and upload it as a proposal and a comment."""
    letter = naoko.downloads("Download Word file", folder / "letter.docx")
    word = WordSimulator(letter.read_bytes())
    word.replace("promptly", "within ten days")
    word.remark("This letter concerns", "Is this so for every work?")
    letter.write_bytes(word.save())
    naoko.presses("Upload edited Word file")
    naoko.uploads_file("Word file (.docx)", letter)
    naoko.presses("Preview changes")
    naoko.sees("within ten days", "Is this so for every work?")
    naoko.presses("Submit selected items")
    naoko.sees("Proposals added: 1.", "Is this so for every work?")
