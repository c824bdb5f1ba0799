"""A letter that passes every readiness check."""

from dataclasses import replace
from datetime import date

from portal.config.settings import ROOT
from portal.drafting.composition.brief import Coalition, Flagship, Tone, brief_from_toml
from portal.drafting.composition.clauses import load_builtin_clauses
from portal.drafting.composition.composer import compose_draft
from portal.drafting.readiness.context import ReadinessInput

NAMES = {"en": "Fictional Content Association", "ja": "一般社団法人架空コンテンツ協会"}
TODAY = date(2026, 11, 21)
MEMBER = {"en": "Aozora Animation Inc.", "ja": "青空アニメーション株式会社"}
EXAMPLE = ROOT / "portal" / "rehearsal" / "example" / "brief.toml"


def build_valid_input():
    coalition = Coalition(flagships=(Flagship(MEMBER["ja"], ("星空ニュース劇場",)),))
    brief = replace(brief_from_toml(EXAMPLE.read_bytes()), coalition=coalition, tone=Tone.notice)
    draft = compose_draft(brief, NAMES, on=TODAY)
    return ReadinessInput(
        document=draft.document,
        brief=brief,
        association=NAMES,
        origins=draft.origins,
        clauses={item.id: item for item in load_builtin_clauses()},
        exhibits=frozenset(item.number for item in brief.exhibits),
        country="US",
        today=TODAY,
        due=date(2026, 12, 5),
    )


GOOD = build_valid_input()
