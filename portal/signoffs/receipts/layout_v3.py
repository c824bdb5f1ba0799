"""Receipt layout 3: layout 2 for a signature that came through a sign-on link. It prints no other answer.

Verification renders a receipt again and compares bytes, so this module must not change once it is released.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import partial
from typing import Any, Final

from portal.signoffs.receipts import layout_v1, layout_v2
from portal.signoffs.receipts.layout_v1_labels import Wording
from portal.signoffs.receipts.layout_v3_labels import WordingV3

LANGUAGES = layout_v2.LANGUAGES

_INVITATION_ROWS: Final = frozenset(
    {"placed", "authority_declared", "requested_by", "requested_to", "signed_in_with"}
)
"""The rows that describe an emailed request and an answer that counted as soon as it was given."""


def render_pdf(proof: Mapping[str, Any], language: str) -> bytes:
    """Render a proof document in one of `LANGUAGES`."""
    list_rows = partial(_list_rows, proof.get("voiding"))
    return layout_v1.render_pages(proof, WordingV3(language), layout_v2.list_letter_lines, list_rows)


def _list_rows(
    voiding: Mapping[str, Any] | None, receipt: Mapping[str, Any], wording: Wording
) -> Iterator[tuple[str, str]]:
    yield from (
        row for row in layout_v2.list_rows(voiding, receipt, wording) if row[0] not in _INVITATION_ROWS
    )
    request = receipt["act"]["evidence"]["signature_request"]
    yield "signed_as", wording.format_phrase("supporter" if receipt["act"].get("supporter") else "member")
    yield "signed_through", wording.format_phrase("sign_on_link")
    yield "address_confirmed", f"{request['sent_to']} {wording.format_time(request['confirmed_at'])}"
    yield "signing_authority", wording.format_phrase("declared")
    yield "accepted_by", f"{request['accepted_by']} {wording.format_time(request['accepted_at'])}"
