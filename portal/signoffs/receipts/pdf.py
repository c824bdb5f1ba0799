"""Render a receipt as a PDF/A-3 with its proof document (see `build_proof_document`) embedded.

The pages depend only on that file, the layout and the language. Verification renders them again and compares
bytes, so a released layout must never change. To change a receipt's wording, design or languages:

- Add a module with only the parts that change, as ``v6.py`` does. Keep the attachment's name.
- Add the new layout to `LAYOUTS`. New receipts use the first of `list_layout_numbers`; verification tries
  them all, so the PDF does not need to state its layout.
- Add it to ``specimens.json`` and run ``python -m tools.specimens``. Then set its ``released``, because a
  layout is frozen as soon as it is on the main branch.
- Add a baseline to ``tests/upgrade`` when it is released.

The first receipts carry no layout number, and adding one would change their bytes. Receipts print only
English and Japanese, because a change to an operator's translation would invalidate them. Early receipts in
other languages use the live catalogue, so ``make strings`` keeps layout 1's phrases.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Any, Final

from portal.core.i18n.messages import match_language
from portal.signoffs.receipts.document import is_sign_on
from portal.signoffs.receipts.layouts import v1, v2, v3, v4, v5, v6

PROOF_ATTACHMENT_NAME: Final = v1.ATTACHMENT_NAME
"""The name of the embedded proof document."""


@dataclass(frozen=True)
class ReceiptLayout:
    """A renderer and the languages it has frozen wording for; the first language is the fallback."""

    render: Callable[[Mapping[str, Any], str], bytes]
    languages: tuple[str, ...]
    for_sign_on: bool | None = False
    """Whether the layout prints signatures from a sign-on link or all other answers. None means both."""


LAYOUTS: Final[Mapping[int, ReceiptLayout]] = {
    1: ReceiptLayout(v1.render_pdf, v1.LANGUAGES),
    2: ReceiptLayout(v2.render_pdf, v2.LANGUAGES),
    3: ReceiptLayout(v3.render_pdf, v3.LANGUAGES, for_sign_on=True),
    4: ReceiptLayout(v4.render_pdf, v2.LANGUAGES, for_sign_on=None),
    5: ReceiptLayout(v5.render_pdf, v2.LANGUAGES, for_sign_on=None),
    6: ReceiptLayout(v6.render_pdf, v2.LANGUAGES, for_sign_on=None),
}


def list_layout_numbers(proof: Mapping[str, Any]) -> list[int]:
    """Return the layouts that describe this proof document truthfully, newest first."""
    action = proof["receipt"]["act"]
    oldest = 2 if "voiding" in proof or "voided" in action else 1  # Layout 1 would conceal a voiding.
    if "pdf" in proof.get("text", ()):  # Earlier layouts would print the extracted text as the letter.
        oldest = 4
    return [
        number
        for number in sorted(LAYOUTS, reverse=True)
        if number >= oldest
        and LAYOUTS[number].for_sign_on in (None, is_sign_on(action))
        and (number != 6 or "utc_offsets" in action)  # Earlier releases stored no offsets.
    ]


def render_receipt_pdf(proof: Mapping[str, Any], language: str) -> bytes:
    """Render a proof document in the newest layout, falling back to English if it lacks *language*.

    Raises `KeyError`, `ValueError`, `TypeError` or `ValidationError` if *proof* is malformed.
    """
    layout = LAYOUTS[list_layout_numbers(proof)[0]]
    return layout.render(proof, match_language(language, layout.languages) or layout.languages[0])
