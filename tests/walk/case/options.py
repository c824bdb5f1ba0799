"""A table of cases in which every possible pair of options occurs."""

from __future__ import annotations

from dataclasses import dataclass

CHOICES = {
    "kind": ("typed", "template", "pdf", "statement"),
    "sign_in": ("link", "password", "sso", "strict"),
    "language": ("en", "ja"),
    "quorum": ("plain", "weight", "category"),
    "style": ("names", "signers", "logos"),
}
SWITCHES = {
    "works": "The letter collects works lists.",
    "exhibit": "Staff add a public exhibit.",
    "private": "Staff add an exhibit for the recipient only.",
    "evidence": "A member offers evidence, which staff accept.",
    "naming": "Some companies withhold their names or works.",
    "issuer": "A member is a joint issuer.",
    "supporters": "Outsiders sign through the sign-on link.",
    "officers": "Two officers must countersign.",
    "comments": "The draft is circulated first.",
    "recorded": "Staff record an answer that came by email.",
    "correction": "A correction keeps the signatures.",
    "revision": "A revision needs new signatures.",
    "reopening": "Signing is reopened for a late answer.",
}
IMPOSSIBLE = {
    ("statement", "private"),
    ("pdf", "correction"),
    ("strict", "supporters"),
    ("strict", "reopening"),
}
"""The pairs that Rensho does not offer."""

_TABLE = """
typed     strict   en plain    logos   exhibit private naming comments recorded correction
template  link     ja category signers works private evidence naming officers correction revision reopening
pdf       sso      en weight   signers issuer supporters officers revision
statement password ja category names   works exhibit evidence issuer supporters comments recorded reopening
typed     link     en plain    signers exhibit private evidence naming issuer supporters comments
typed     password en category logos   evidence issuer supporters officers correction revision
typed     sso      ja weight   names   works exhibit private issuer officers comments correction revision reopening
template  password en weight   names   exhibit naming supporters correction revision reopening
template  sso      en plain    logos   works evidence naming issuer supporters officers recorded reopening
template  strict   ja category signers evidence officers comments recorded
pdf       link     ja category names   works issuer recorded revision reopening
pdf       password ja plain    signers works private recorded reopening
pdf       strict   en weight   logos   exhibit evidence naming officers comments
statement link     ja weight   logos   works evidence issuer supporters recorded correction reopening
statement sso      ja category signers exhibit evidence supporters recorded
statement strict   en plain    names   works exhibit naming issuer officers revision
"""


@dataclass(frozen=True)
class Options:
    kind: str
    sign_in: str
    language: str
    quorum: str
    style: str
    switches: frozenset[str]

    def has(self, switch: str) -> bool:
        assert switch in SWITCHES
        return switch in self.switches

    def __str__(self) -> str:
        return f"{self.kind}-{self.sign_in}"


ROWS = [Options(*words[:5], frozenset(words[5:])) for words in map(str.split, _TABLE.strip().splitlines())]
CI_ROWS = ROWS[:4]
