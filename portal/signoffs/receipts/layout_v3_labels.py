"""The wording that receipt layout 3 adds to layout 2. Do not edit once the layout is released."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from portal.signoffs.receipts.layout_v2_labels import WordingV2

_PHRASES: Final[Mapping[str, tuple[str, str]]] = {
    "company": ("Organisation", "団体名"),
    "signed_as": ("Signed as", "署名の区分"),
    "supporter": ("Supporter (does not count towards a quorum)", "賛同団体（定足数には含まれません）"),
    "member": ("Member", "会員"),
    "signed_through": ("Signed through", "署名の経路"),
    "sign_on_link": ("The letter’s sign-on link", "書簡の賛同募集リンク"),
    "address_confirmed": ("Email confirmed with a code", "認証コードによるメール確認"),
    "signing_authority": ("Signing authority", "署名権限"),
    "declared": ("Declared by the signer, not verified", "署名者本人の申告によるもので、確認はしていません"),
    "accepted_by": ("Accepted by", "受理した担当者"),
}
"""Each phrase in English and Japanese."""


class WordingV3(WordingV2):
    """The frozen wording of layout 3."""

    def format_phrase(self, key: str, **values: object) -> str:
        if key not in _PHRASES:
            return super().format_phrase(key, **values)
        return _PHRASES[key][self.language == "ja"]
