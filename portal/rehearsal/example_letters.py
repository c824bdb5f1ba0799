"""``make examples``: for each law of the clause library, the letter that its example brief makes, as a PDF.

The briefs are in ``portal/rehearsal/example``, the letters in ``docs/examples``. They are drawn from the
files alone, without a database, and stamped as a rehearsal on every page. Each PDF carries a digest of all
that is drawn in it, so that a test can tell whether it is still what briefs and clauses make.
"""

from __future__ import annotations

import sys
from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from functools import cache
from itertools import zip_longest
from typing import Any, Final

from portal.config import ROOT
from portal.core.digest import digest_bytes, digest_of
from portal.core.errors import FieldError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.drafting.composition.brief import Brief, Coalition, Flagship, read_toml
from portal.drafting.composition.composer import addressed, compose
from portal.drafting.text.document import Document
from portal.drafting.wizard.steps import EXAMPLES
from portal.letters.letterhead import SIZES
from portal.letters.pdf.letter import letter_pdf
from portal.letters.record import images
from portal.letters.record import schema as records
from portal.lib.pdf.images import described
from portal.members import names
from portal.members.names import OrderRule
from portal.members.service import RollMember
from portal.rehearsal.inputs import EXAMPLE, example_association, example_stills
from portal.signoffs.consents import consent_texts
from portal.signoffs.quorum import rules
from portal.signoffs.rounds import coalition

FOLDER: Final = ROOT / "docs" / "examples"
DAY: Final = date(2026, 11, 20)
"""The day on which the letters are dated."""
WELL_KNOWN: Final = Coalition(flagships=(Flagship("髙橋映像株式会社", ("霧の灯台守",)),))
"""For a brief that names nobody, as that of rehearsals does, whose members are anybody's."""
SEAL: Final = {"subject": "CN=Example", "self_made": True, "timestamped": False}
SIGNED_AT: Final = "2026-11-19T06:00:00Z"
QUORUM: Final = "two thirds"
UNNAMED: Final = frozenset({"mizuki"})
"""Who does not agree to be named in the example."""
UNANSWERED: Final = 3
"""Members of the roll that are not among those who signed."""


def brief_of(jurisdiction: str) -> Brief:
    """The example for one of `EXAMPLES`."""
    name = EXAMPLES[jurisdiction]
    brief = read_toml((EXAMPLE / name).read_bytes(), name)
    return brief if brief.coalition.flagships else replace(brief, coalition=WELL_KNOWN)


def make(jurisdiction: str) -> bytes:
    """The PDF of one example: the addressee edition. Raises `ValidationError` where no letter can be composed."""
    brief, home = brief_of(jurisdiction), example_association()
    document = compose(brief, home["association"]["names"], on=DAY).document
    signing = [one for one in home["member"] if one["works"]]
    in_order = names.ordered([_member(one) for one in signing], OrderRule.alphabetical)
    signatories = [_signatory(one) for one in in_order]
    works = [_work(one["slug"], work) for one in signing for work in one["works"]]
    letter = _letter(brief, document, home, len(signatories))
    letter = replace(letter, coalition=_coalition(brief, in_order, works))
    full = records.full_record(letter, signatories, works, salt="00" * 32)
    projection, schedule = records.project(full, records.Edition.addressee, works)
    return letter_pdf(projection, schedule, images.fetched(projection, _pictures().__getitem__))


@cache
def _pictures() -> Mapping[str, bytes]:
    """The example's pictures by their digest, as they are."""
    files = [path.read_bytes() for path in sorted(EXAMPLE.glob("*.png"))]
    return {digest_bytes(data): data for data in files}


def _picture(name: str) -> dict[str, Any]:
    return described((EXAMPLE / name).read_bytes())


def _coalition(
    brief: Brief, members: Sequence[RollMember], works: Sequence[records.ScheduledWork]
) -> Mapping[str, Any]:
    """Who stands out among the members, as a round freezes it. Raises `ValidationError` for an unknown name."""
    bound = coalition.bind(
        brief.as_json()["coalition"],
        {one.member_id: one.names for one in members},
        lambda member: [
            coalition.Work(one.owners, one.title, one.titles) for one in works if member in one.owners
        ],
    )
    if bound.unknown:
        wrong = msg("%(names)s: there is no such member or work.", names=", ".join(bound.unknown))
        raise ValidationError([FieldError("coalition", wrong)])
    return bound.wanted


def _letter(brief: Brief, document: Document, home: Mapping[str, Any], approved: int) -> records.Letter:
    association, languages = home["association"], document.languages
    addressee = brief.as_json()["addressee"]
    words = consent_texts()["texts"]["mandate"]
    reference = f"{association['code']}-{DAY.year}-0001"
    return records.Letter(
        reference=reference,
        date=DAY.isoformat(),
        languages=languages,
        prevails=document.prevails,
        rehearsal=True,
        association={
            **{key: association[key] for key in ("names", "address", "contact")},
            **{part: _picture(association[part]) for part in SIZES},
        },
        paper=brief.paper or "a4",
        annexed=brief.translation is not None,
        addressee={
            "names": addressee["names"],
            "office": addressee.get("office"),
            "person": addressee.get("person"),
            "address": addressed(addressee["address"], addressee.get("agent")),
        },
        delivery=brief.delivery,
        subject=document.subject,
        revision={"number": 1, "digest": document.digest},
        sections=document.as_json()["sections"],
        quorum=_quorum(approved, languages),
        order={
            "rule": OrderRule.alphabetical.value,
            "sentence": _texts(names.rule_sentence(OrderRule.alphabetical), languages),
        },
        mandate={"text": words, "digest": digest_of(words)},
        log={"origin": "log.alliance.example", "vkey": "log.alliance.example+00000000+example"},
        seal={**SEAL, "fingerprint": digest_of(SEAL)},
        verify_url=f"https://portal.alliance.example/verify/{reference}",
        exhibits=_exhibits(brief),
        countersignatures=tuple(
            records.Countersignature(
                {"ja": one["name"]}, one["title"], SIGNED_AT, digest_of({"countersigned": one["key"]})
            )
            for one in home["people"]
            if "officer" in one["roles"]
        )[:1],
    )


def _quorum(approved: int, languages: Sequence[str]) -> Mapping[str, Any]:
    rule = rules.parse_rule(QUORUM)
    return {
        "rule": rule,
        "sentence": _texts(rules.rule_sentence(rule), languages),
        "verdict": "reached",
        "tally": {
            "roll": approved + UNANSWERED,
            "approved": approved,
            "declined": 0,
            "abstained": 0,
            "unanswered": UNANSWERED,
        },
    }


def _texts(sentence: LazyMessage, languages: Sequence[str]) -> dict[str, str]:
    return {language: sentence.render(language) for language in languages}


def _member(one: Mapping[str, Any]) -> RollMember:
    """A member of the association's file."""
    return RollMember(
        member_id=one["slug"],
        names=one["names"],
        language="ja" if one["country"] == "JP" else "en",
        reading=one["reading"],
        category=one["category"],
        country=one["country"],
        weight=1,
    )


def _signatory(member: RollMember) -> records.Signatory:
    """A member as it signs in the example."""
    return records.Signatory(
        member_id=member.member_id,
        names=member.names,
        language=member.language,
        category=member.category,
        consent=records.Consent.unnamed if member.member_id in UNNAMED else records.Consent.public,
        signoff=digest_of({"signed": member.member_id}),
    )


def _work(owner: str, work: Sequence[Any]) -> records.ScheduledWork:
    """A work of the association's file: title, romanised, English, kind, year, territories."""
    title, _romanised, english, kind, year, *_territories = work
    return records.ScheduledWork((owner,), title, {"ja": title, "en": english}, kind, year)


def _exhibits(brief: Brief) -> tuple[records.Exhibit, ...]:
    """As a rehearsal keeps them: what the brief says of an observation stands for the file.

    The brief of rehearsals has pictures of its own.
    """
    stills = example_stills() if brief.jurisdiction == "jp" else ()
    return tuple(
        records.Exhibit(
            one["title"],
            one["captured_at"],
            one.get("sha256") or digest_of(one),
            one.get("url"),
            one.get("note"),
            picture=described(still) if still else None,
        )
        for one, still in zip_longest(brief.as_json()["exhibits"], stills)
    )


def main() -> int:
    """Write all examples; the exit status."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    for jurisdiction in EXAMPLES:
        try:
            data = make(jurisdiction)
        except ValidationError as error:
            for problem in error.problems:
                sys.stderr.write(f"{EXAMPLES[jurisdiction]}, {problem.place}: {problem.sentence}\n")
            return 1
        path = FOLDER / f"{jurisdiction}.pdf"
        path.write_bytes(data)
        sys.stdout.write(f"{path.relative_to(ROOT)}, {len(data) // 1024} KB\n")
    return 0


if __name__ == "__main__":
    sys.exit(main())
