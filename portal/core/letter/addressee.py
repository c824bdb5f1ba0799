"""The JSON that says whom a letter is addressed to."""

from collections.abc import Mapping
from typing import Final, Literal, NotRequired, TypedDict

TEXT_KEYS: Final[tuple[Literal["names", "office", "person"], ...]] = ("names", "office", "person")
"""The keys that hold one line of text by language."""
LIST_KEYS: Final[tuple[Literal["recipients", "cc"], ...]] = ("recipients", "cc")
"""The keys that hold a list of entries, which all languages share."""

type ShortNames = Mapping[str, Mapping[str, str]]
"""The names that staff chose: by language, then by a recipient's exact lines, joined with line feeds."""


class AddressBlock(TypedDict, closed=True):
    """The recipients and copies of one language, as their author wrote them."""

    lines: list[str]
    """A blank line separates recipients. Empty in a statement, or if the author wrote only copies."""
    cc: list[str]


class Addressee(TypedDict, closed=True):
    """The addressee of a campaign, frame or record. Texts and the address are keyed by language.

    A frame's addressee always has ``office``, ``person`` and ``address``, and never ``email``.
    """

    names: Mapping[str, str]
    """The main recipient. Empty in a statement (`portal.core.letter.statements`)."""
    office: NotRequired[Mapping[str, str] | None]
    person: NotRequired[Mapping[str, str] | None]
    address: NotRequired[Mapping[str, list[str]]]
    """The lines of the postal address. In a frame, those of any agent for service follow."""
    recipients: NotRequired[list[str]]
    """Further recipients, each as one line of text."""
    recipient_lines: NotRequired[list[list[str]]]
    """Stored only if a further recipient has several lines (`portal.core.letter.recipient_lines`)."""
    cc: NotRequired[list[str]]
    blocks: NotRequired[Mapping[str, AddressBlock]]
    """Printed instead of the fields above, from layout 16 (`portal.core.letter.address_blocks`).

    A frame has either none, or one for each of its letter's languages.
    """
    email: NotRequired[str | None]
    """Where a campaign's letters are sent. It is not printed."""


class FurtherRecipients(TypedDict, total=False, closed=True):
    """The keys of an `Addressee` that name others than the main recipient."""

    recipients: list[str]
    recipient_lines: list[list[str]]
    cc: list[str]
