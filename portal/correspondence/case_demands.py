"""Follow each demand through the letters of a case.

A follow-up renumbers the demands that it repeats. They are recognised by identical wording, apart from the
deadline, or because staff say so. Similar wording is not enough: "Disclose your sources" and "Disclose your
revenue" differ by one word.

Block IDs cannot decide this either, because a reworded paragraph keeps its ID.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from itertools import takewhile

from portal.correspondence.demand_status import (
    AssessedResponse,
    Assessment,
    DemandStatus,
    Mention,
    compute_demand_statuses,
)
from portal.correspondence.dto import CorrespondenceView, ResponseView
from portal.document.quantities import replace_date


def group_mentions(mentions: Sequence[Mention], links: Mapping[str, str]) -> list[list[Mention]]:
    """Group *mentions*, oldest first, by demand. A group never has two from one letter.

    *links* holds staff's decisions: by a mention's key, the key that it repeats, or "" for a new demand.
    """
    groups: list[list[Mention]] = []
    for mention in mentions:
        matches = [
            group
            for group in groups
            if group[-1].issue.id != mention.issue.id
            and any(_repeats(mention, earlier, links) for earlier in group)
        ]
        if len(matches) == 1:
            matches[0].append(mention)
        else:
            groups.append([mention])
    return groups


def _repeats(mention: Mention, earlier: Mention, links: Mapping[str, str]) -> bool:
    if mention.key in links:
        return links[mention.key] == earlier.key
    letter = mention.issue.editions[0].projection
    language = letter.get("prevails") or letter["languages"][0]
    wording = mention.demand.text.get(language, "").split()
    # "Reply to this letter" is a new demand in a letter that has nothing to do with the earlier one.
    follows = earlier.issue.successor == mention.issue.reference or earlier.issue.reference in str(
        [letter["subject"], letter["sections"]]
    )
    old = earlier.demand.text.get(language, "")
    renewed = replace_date(old, earlier.demand.deadline, mention.demand.deadline)
    is_same = bool(wording) and wording in (old.split(), renewed.split())
    return follows and is_same and mention.issue.recipient_group == earlier.issue.recipient_group


def compute_case_status(
    mentions: Sequence[Mention], responses: Sequence[ResponseView], today: date | None
) -> DemandStatus:
    """Return one demand's status from the responses, oldest first, to any letter that makes it.

    A follow-up can extend the deadline but not shorten it. It also asks for a new answer, so a demand that
    was rejected or partly met becomes overdue if none comes.
    """
    current = [mention for mention in mentions if mention.issue.is_in_force] or mentions
    demand, latest = current[0].demand, current[-1].issue
    numbers = {mention.issue.id: mention.demand.number for mention in mentions}
    answers, awaits_answer = [], True
    for response in responses:
        outcome = response.assessed.get(numbers.get(response.issue_id, -1), Assessment.unanswered)
        if outcome is not Assessment.unanswered:
            answers.append(AssessedResponse(response.received_at, {demand.number: outcome}))
            if response.issue_id == latest.id or response.received_at > latest.reserved_at:
                awaits_answer = False
    due = max(filter(None, (mention.demand.deadline for mention in current)), default=None)
    (status,) = compute_demand_statuses([replace(demand, deadline=due)], answers, today)
    is_late = (status.days_left or 0) < 0 and status.assessment is not Assessment.met
    return replace(
        status,
        demand=demand,
        overdue=status.overdue or (is_late and awaits_answer and current[-1].demand.deadline is not None),
        reference=current[0].issue.reference,
        current_deadline=due,
        mentions=tuple(mentions),
    )


def list_letter_statuses(statuses: Sequence[DemandStatus], issue_id: str) -> tuple[DemandStatus, ...]:
    """Return the statuses of one letter's demands, with that letter's numbers and wording."""
    own = (
        replace(status, demand=mention.demand, reference=mention.issue.reference)
        for status in statuses
        for mention in status.mentions
        if mention.issue.id == issue_id
    )
    return tuple(sorted(own, key=lambda status: status.demand.number))


def list_repeatable(view: CorrespondenceView, issue_id: str, number: int) -> dict[str, Mention]:
    """Return, by key, the earlier demands that no other demand of this letter repeats."""
    return {
        status.mentions[0].key: status.mentions[0]
        for letter in takewhile(lambda letter: letter.issue.id != issue_id, view.issues)
        for status in letter.demands
        if all(other.issue.id != issue_id or other.demand.number == number for other in status.mentions)
    }
