"""Put a case's chronology and demands into sentences that outsiders may read."""

from collections.abc import Iterator, Sequence
from datetime import UTC, date
from functools import partial

from portal.core.i18n.messages import LazyMessage, join_messages, msg, multilingual_message
from portal.core.letter.record import Record
from portal.correspondence.chronology import Chronology
from portal.correspondence.demand_status import Assessment, DemandStatus, Mention
from portal.correspondence.labels import ASSESSMENT_LABELS
from portal.letters.pdf.labels import format_western_date
from portal.letters.pdf.page_template import LayoutContext
from portal.letters.pdf.parts.conventions import format_date


def format_day(day: date, record: Record | None = None) -> LazyMessage:
    """Format *day* as the letter with *record* does. Without one, English has the day first."""
    format_in = partial(format_date, LayoutContext(record)) if record else format_western_date
    return multilingual_message({language: format_in(day, language) for language in ("en", "ja")})


def iter_history(
    chronology: Chronology | None, *, exchanges_only: bool = False, record: Record | None = None
) -> Iterator[LazyMessage]:
    """Yield a dated line for each event. Deadlines are left to `iter_demand_history`.

    *exchanges_only* also omits when each letter was issued and published. See `format_day` for *record*.
    """
    omitted = {"deadline", "issued", "published"} if exchanges_only else {"deadline"}
    seen = set()
    for event in chronology.external_events if chronology else ():
        line = msg("%(day)s: %(event)s", day=format_day(event.at.date(), record), event=event.message)
        if outcomes := [
            msg("Demand %(n)s: %(text)s", n=number, text=ASSESSMENT_LABELS[outcome])
            for number, outcome in sorted(event.outcomes.items())
            if outcome is not Assessment.unanswered
        ]:
            line = msg("%(event)s (%(outcomes)s)", event=line, outcomes=join_messages(outcomes))
        if event.kind not in omitted and str(line) not in seen:  # Each address has its own delivery.
            seen.add(str(line))
            yield line


def iter_demand_history(
    status: DemandStatus,
    chronology: Chronology | None,
    today: date | None,
    record: Record | None = None,
) -> Iterator[LazyMessage]:
    """Yield a demand's wording, deadlines, later numbers and outcome. See `format_day` for *record*."""
    demand = status.demand
    yield msg(
        "Demand %(n)s of %(reference)s: “%(text)s”",
        n=demand.number,
        reference=status.reference,
        text=multilingual_message(demand.text),
    )
    if demand.deadline:
        yield msg("The letter set a deadline of %(day)s.", day=format_day(demand.deadline, record))
    yield from _iter_left_unanswered(status, status.reference, chronology, record)
    yield from _iter_repeats_and_outcome(status, chronology, record)
    if today and is_answer_missing(status, chronology):
        yield (
            msg(
                "As of %(day)s, no further answer to this demand had been received.",
                day=format_day(today, record),
            )
            if status.answered_at
            else msg(
                "As of %(day)s, no answer to this demand had been received.", day=format_day(today, record)
            )
        )


def _iter_left_unanswered(
    status: DemandStatus, reference: str, chronology: Chronology | None, record: Record | None
) -> Iterator[LazyMessage]:
    """Cite the last response to the letter *reference* that passed over a demand which nothing answered."""
    days = [
        event.at.date()
        for event in (chronology.external_events if chronology else ())
        for mention in status.mentions
        if event.issue
        and event.issue.reference == mention.issue.reference == reference
        and event.outcomes.get(mention.demand.number) is Assessment.unanswered
    ]
    if days and not status.answered_at:
        day = format_day(max(days), record)
        yield msg("The response received on %(day)s left this demand unanswered.", day=day)


def _count_before_answer(
    repeats: Sequence[Mention], status: DemandStatus, chronology: Chronology | None
) -> int:
    """Count the *repeats* that precede the last answer. Its time is typed, so it may predate its letter's."""
    if status.answered_at is None:
        return len(repeats)
    times = [status.answered_at] + [
        letter.issue.reserved_at
        for letter in (chronology.view.issues if chronology else ())
        if any(response.received_at == status.answered_at for response in letter.responses)
    ]
    return sum(repeat.issue.reserved_at <= max(times) for repeat in repeats)


def _iter_repeats_and_outcome(
    status: DemandStatus, chronology: Chronology | None, record: Record | None
) -> Iterator[LazyMessage]:
    """Yield each later letter with its deadline, and put the last answer in its place among them."""
    repeats = [m for m in status.mentions if m.issue.is_in_force and m.issue.reference != status.reference]
    answered = _count_before_answer(repeats, status, chronology)
    due, asked_in = status.demand.deadline, status.reference
    for index, later in enumerate(repeats):
        if index == answered:
            yield from _iter_outcome(status, chronology, record)
        elif (
            (index > answered or not status.answered_at)
            and _has_lapsed(asked_in, due, later, chronology)
            and not _may_have_answer(status, chronology)
        ):
            yield (
                msg("No further answer had been received by then.")
                if status.answered_at
                else msg("No answer had been received by then.")
            )
        yield msg(
            "It was repeated as demand %(n)s of %(reference)s.",
            n=later.demand.number,
            reference=later.issue.reference,
        )
        asked_in = ""
        if later.demand.deadline and later.demand.deadline > (due or date.min):
            due, asked_in = later.demand.deadline, later.issue.reference
            yield msg("The new deadline was set at %(day)s.", day=format_day(due, record))
        yield from _iter_left_unanswered(status, later.issue.reference, chronology, record)
    if answered == len(repeats):
        yield from _iter_outcome(status, chronology, record)


def _has_lapsed(reference: str, due: date | None, later: Mention, chronology: Chronology | None) -> bool:
    """Return True if the letter *reference* was sent, and its deadline had passed when *later* was issued."""
    if due is None or chronology is None or later.issue.reserved_at.astimezone(chronology.zone).date() <= due:
        return False
    return any(
        letter.is_delivered for letter in chronology.view.issues if letter.issue.reference == reference
    )


def _iter_outcome(
    status: DemandStatus, chronology: Chronology | None, record: Record | None
) -> Iterator[LazyMessage]:
    if status.assessment is not Assessment.unanswered and status.answered_at:
        day = format_day(status.answered_at.astimezone(chronology.zone if chronology else UTC).date(), record)
        yield {
            Assessment.met: msg("The response received on %(day)s met this demand.", day=day),
            Assessment.partly: msg("The response received on %(day)s met this demand only in part.", day=day),
            Assessment.refused: msg("The response received on %(day)s rejected this demand.", day=day),
        }[status.assessment]
    elif status.assessment is not Assessment.unanswered or (status.overdue and not chronology):
        yield ASSESSMENT_LABELS[status.assessment]


def _may_have_answer(status: DemandStatus, chronology: Chronology | None) -> bool:
    """Return True if the responses are omitted, or staff gave this demand no outcome in the latest one."""
    if chronology is None:
        return False
    numbers = {mention.issue.id: mention.demand.number for mention in status.mentions}
    letters = (letter for letter in chronology.view.issues if letter.issue.id in numbers)
    responses = (response for letter in letters for response in letter.responses)
    latest = max(responses, key=lambda response: (response.received_at, response.id), default=None)
    return chronology.omits_answers or bool(latest and numbers[latest.issue_id] not in latest.assessed)


def is_answer_missing(status: DemandStatus, chronology: Chronology | None) -> bool:
    """Return True if the answer is late, and the letter that asks for it is known to have been sent.

    A demand without a deadline has as long as the case's other demands.
    """
    if chronology is None or _may_have_answer(status, chronology):
        return False
    has_time = any(other.days_left is not None and other.days_left >= 0 for other in chronology.view.demands)
    is_late = status.overdue or not (status.current_deadline or status.answered_at or has_time)
    asked = [mention.issue.id for mention in status.mentions if mention.issue.is_in_force]
    return is_late and any(
        letter.is_delivered or letter.responses
        for letter in chronology.view.issues
        if letter.issue.id in (asked[-1:] if status.answered_at else asked)
    )
