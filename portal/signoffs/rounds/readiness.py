"""May a round open? A list of what was looked at, each with one sentence and the place to fix it. Pure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from portal.core.i18n.dates import on
from portal.core.i18n.messages import LazyMessage, msg, msg_plural
from portal.drafting.readiness.checks import CheckResult, Severity, may_open
from portal.signoffs.quorum.evaluation import Names, joined

__all__ = ["CheckResult", "Facts", "RollFacts", "Severity", "check", "may_open"]

SHORTEST: Final = timedelta(hours=1)
"""A round that is open for less is a mistake in the form, most of the time in the time zone."""
AFTERWARDS: Final = timedelta(days=14)
"""What officers may take after the deadline to countersign, and staff to issue the letter."""


@dataclass(frozen=True)
class RollFacts:
    """What is known of one member that would be on the roll."""

    names: Mapping[str, str]
    has_signatory: bool
    submission: str | None
    """``submitted``, ``accepted``, ``returned``, or None."""


@dataclass(frozen=True)
class SealFacts:
    """The key that would seal the letter: until when (UTC) it is valid, and what is wrong now."""

    until: datetime
    problem: LazyMessage | None = None


@dataclass(frozen=True)
class Facts:
    """Everything the check looks at; times in UTC."""

    at: datetime
    deadline: datetime
    abandoned: bool
    revision: int | None
    text: tuple[CheckResult, ...]
    """What `portal.drafting.readiness.checks` says of the revision's text."""
    open_round: bool
    carried_round: bool
    roll: tuple[RollFacts, ...]
    reachable: bool
    """Whether the rule is reached when everybody on the roll approves."""
    officers_needed: int
    officers: int
    """Officers of the association whose authority is verified."""
    officers_free: int
    """Those of them who may countersign if whoever looks opens the vote (`portal.signoffs.rounds.separation_of_duties`)."""
    unsettled: int
    """Titles of those on the roll of which nobody knows yet whose they are."""
    strangers: tuple[str, ...] = ()
    """Names and titles that the brief wants as examples and nobody on the roll has."""
    seal: SealFacts | None = None
    """None: whoever looks does not know the seal."""


def check(facts: Facts) -> tuple[CheckResult, ...]:
    """All items, in the order in which they are best dealt with."""
    return (*_letter(facts), *_roll(facts), *_round(facts))


def _letter(facts: Facts) -> tuple[CheckResult, ...]:
    if facts.abandoned:
        return (CheckResult("letter", Severity.stop, msg("The letter was given up."), "letter"),)
    if facts.revision is None:
        sentence = msg("There is no published revision to vote on.")
        return (CheckResult("revision", Severity.stop, sentence, "letter"),)
    revision = CheckResult(
        "revision", Severity.good, msg("Revision %(n)s is put to the vote.", n=facts.revision)
    )
    found = tuple(
        one
        for one in facts.text
        # Who is missing among the examples is said below, with the works.
        if one.standing is not Severity.good and not (one.code == "flagships" and facts.strangers)
    )
    return (
        revision,
        *(found or (CheckResult("text", Severity.good, msg("The text has all that a letter needs.")),)),
    )


def _roll(facts: Facts) -> tuple[CheckResult, ...]:
    if not facts.roll:
        sentence = msg("No member has joined the campaign; there is nobody to vote.")
        return (CheckResult("roll", Severity.stop, sentence, "campaign"),)
    items = [
        CheckResult(
            "roll", Severity.good, msg_plural("%(n)s member votes.", "%(n)s members vote.", len(facts.roll))
        )
    ]
    mute = [one for one in facts.roll if not one.has_signatory]
    if mute:
        items.append(
            CheckResult(
                "signatories",
                Severity.mind,
                msg("Nobody may sign yet for: %(names)s.", names=_names(mute)),
                "members",
            )
        )
    workless = [one for one in facts.roll if one.submission in {None, "returned"}]
    if workless:
        items.append(
            CheckResult(
                "works",
                Severity.mind,
                msg("Still without a works list: %(names)s.", names=_names(workless)),
                "works",
            )
        )
    if facts.unsettled:
        sentence = msg_plural(
            "%(n)s title stands in several lists and is not settled; it stays out of the schedule.",
            "%(n)s titles stand in several lists and are not settled; they stay out of the schedule.",
            facts.unsettled,
        )
        items.append(CheckResult("claims", Severity.mind, sentence, "claims"))
    if facts.strangers:
        sentence = msg_plural(
            "The brief wants %(names)s as an example; no member that votes has this name or lists this work, "
            "so the letter will not mention it.",
            "The brief wants %(names)s as examples; no member that votes has these names or lists these "
            "works, so the letter will not mention them.",
            len(facts.strangers),
            names=joined([msg("“%(name)s”", name=one) for one in facts.strangers], together=True),
        )
        items.append(CheckResult("examples", Severity.mind, sentence, "letter"))
    return tuple(items)


def _round(facts: Facts) -> tuple[CheckResult, ...]:
    items: list[CheckResult] = []
    if facts.open_round:
        items.append(
            CheckResult("open-round", Severity.stop, msg("A vote on this letter is open already."), "round")
        )
    if facts.carried_round:
        sentence = msg("The letter has been carried; it is with the officers or issued.")
        items.append(CheckResult("carried-round", Severity.stop, sentence, "round"))
    if facts.deadline < facts.at + SHORTEST:
        sentence = msg("The deadline must be at least an hour away.")
        items.append(CheckResult("deadline", Severity.stop, sentence, "round"))
    if facts.roll and not facts.reachable:
        sentence = msg("The rule cannot be reached even if every member approves.")
        items.append(CheckResult("rule", Severity.stop, sentence, "round"))
    return (*items, *_officers(facts), *_seal(facts))


def _seal(facts: Facts) -> Iterator[CheckResult]:
    """A letter that all have signed and nothing can seal is no letter; a new certificate takes weeks."""
    if facts.seal is None:
        return
    if facts.seal.problem is not None:
        yield CheckResult("seal", Severity.stop, facts.seal.problem, "seal")
    elif facts.seal.until < facts.deadline + AFTERWARDS:
        sentence = msg(
            "The certificate of the association’s seal ends on %(day)s. That is too soon after the deadline: "
            "officers still have to countersign then. Whoever runs the portal has to set a new certificate "
            "first.",
            day=on(facts.seal.until.date()),
        )
        yield CheckResult("seal", Severity.stop, sentence, "seal")


def _officers(facts: Facts) -> Iterator[CheckResult]:
    """Their number is fixed when the vote opens: found out later, all members would have signed in vain."""
    if facts.officers < facts.officers_needed:
        sentence = msg(
            "Officers who have to countersign: %(needed)s. Officers whose authority is verified: %(n)s. Seat "
            "more officers, or ask for fewer.",
            needed=facts.officers_needed,
            n=facts.officers,
        )
        yield CheckResult("officers", Severity.stop, sentence, "officers")
    elif facts.officers_free < facts.officers_needed:
        sentence = msg(
            "Whoever published the text or opens the vote may not countersign. Officers who have to: "
            "%(needed)s. Officers who remain: %(n)s. Seat another officer, or have somebody else open "
            "the vote.",
            needed=facts.officers_needed,
            n=facts.officers_free,
        )
        yield CheckResult("officers", Severity.mind, sentence, "officers")


def _names(roll: list[RollFacts]) -> LazyMessage:
    """At most five names, then how many more."""
    shown: list[LazyMessage] = [Names("—", names=one.names) for one in roll[:5]]
    sentence = shown[0]
    for one in shown[1:]:
        sentence = msg("%(first)s, %(second)s", first=sentence, second=one)
    if len(roll) > 5:
        return msg_plural(
            "%(names)s and %(n)s more", "%(names)s and %(n)s more", len(roll) - 5, names=sentence
        )
    return sentence
