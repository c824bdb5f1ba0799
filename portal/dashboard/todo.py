"""What waits for the association's staff in a campaign: its next step, and what lies beside it."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from sqlalchemy.orm import Session

from portal.core.actor import Act
from portal.core.i18n.messages import Sentence, say, say_n
from portal.core.permissions import Permission
from portal.correspondence import service as correspondence
from portal.dashboard.progress import Situation
from portal.drafting.antitrust import holds
from portal.drafting.discussion import policy
from portal.letters import supplements
from portal.letters.service import IssueView
from portal.members import service as members
from portal.signoffs import service as signoffs
from portal.signoffs.offline import service as offline
from portal.works import service as works


@dataclass(frozen=True)
class Waiting:
    """Something to do: in words, where (an endpoint with its values), and the button's label.

    ``permission`` is what whoever does it needs; ``overdue``: its time has passed.
    """

    sentence: Sentence
    endpoint: str
    values: Mapping[str, str]
    label: Sentence
    permission: Permission
    overdue: bool = False


@dataclass(frozen=True)
class Today:
    """A campaign as staff look at it today. ``until`` is the next time that matters, if there is one."""

    board: Situation
    next: Waiting | None
    beside: tuple[Waiting, ...]
    until: datetime | None
    mine: bool

    @property
    def everything(self) -> tuple[Waiting, ...]:
        """What is to do, the next step first."""
        return ((self.next,) if self.next else ()) + self.beside


def today(session: Session, act: Act, board: Situation) -> Today:
    """What waits in the campaign of *board*; ``mine``: whether the acting person can do some of it."""
    step = next_step(board)
    beside = tuple(_beside(session, act, board))
    everything = ((step,) if step else ()) + beside
    open_ = board.round is not None and board.round.state == "open"
    return Today(
        board=board,
        next=step,
        beside=beside,
        until=board.round.deadline if board.round is not None and open_ else None,
        mine=any(act.may(one.permission) for one in everything),
    )


def elsewhere(session: Session, act: Act) -> tuple[Waiting, ...]:
    """What waits for the acting person outside campaigns: authority to verify."""
    found = []
    if waiting := members.count_waiting(session, act):
        sentence = say_n(
            "%(n)s claim of authority waits to be verified.",
            "%(n)s claims of authority wait to be verified.",
            waiting,
        )
        label = say("Check the claims")
        found.append(Waiting(sentence, "members.authorities", {}, label, Permission.authority_verify))
    return tuple(found)


def pressing_first(lines: Iterable[Today]) -> list[Today]:
    """First what is overdue, then what the person can do, then what has a time, the nearest first."""
    far = datetime.max.replace(tzinfo=UTC)
    return sorted(
        lines,
        key=lambda one: (
            not any(waiting.overdue for waiting in one.everything),
            not one.mine,
            one.until or far,
        ),
    )


def next_step(board: Situation) -> Waiting | None:
    """The one step that brings the campaign on; None where the association can only wait."""
    if not board.asked:
        return _to(
            board, say("Ask members to take part."), "campaigns.invite", say("Ask members"),
            Permission.campaign_invite,
        )  # fmt: skip
    return _drafting_step(board) or _letter_step(board)


def _drafting_step(board: Situation) -> Waiting | None:
    letter = board.letter
    if letter is None:
        return _to(
            board, say("Write the letter’s first draft."), "drafting.brief", say("Write the draft"),
            Permission.letter_create,
        )  # fmt: skip
    if letter.latest is None:
        return Waiting(
            say("Publish the draft as the first revision."), "drafting.edit", {"letter_id": letter.id},
            say("To the draft"), Permission.revision_publish,
        )  # fmt: skip
    return None


def _letter_step(board: Situation) -> Waiting | None:
    """The step of a letter that has a revision: open, close, countersign, issue."""
    letter, round_ = board.letter, board.round
    assert letter is not None
    if board.issue is not None:
        return None
    over = round_ is None or round_.state in {"lapsed", "cancelled"}
    if round_ is None or over or (round_.countersigning and round_.countersigning.state == "refused"):
        return Waiting(
            say("Open the vote on the latest revision."), "signoffs.open", {"letter_id": letter.id},
            say("Open the vote"), Permission.round_open,
        )  # fmt: skip
    at = {"round_id": round_.id}
    if round_.state == "open":
        if not (board.verdict and board.verdict.reached):
            return None
        return Waiting(
            say("The quorum is reached; the vote can be declared carried."), "signoffs.show", at,
            say("To the vote"), Permission.round_close,
        )  # fmt: skip
    if round_.countersigning and round_.countersigning.state == "open":
        return Waiting(
            say("The officers countersign."), "signoffs.countersign", at, say("To the countersignatures"),
            Permission.countersignature_place,
        )  # fmt: skip
    return Waiting(
        say("Countersigned: the letter can be issued."), "letters.reserve", {"letter_id": letter.id},
        say("Issue the letter"), Permission.letter_issue,
    )  # fmt: skip


def _to(
    board: Situation, sentence: Sentence, endpoint: str, label: Sentence, permission: Permission
) -> Waiting:
    return Waiting(sentence, endpoint, {"campaign_id": board.campaign.id}, label, permission)


def _beside(session: Session, act: Act, board: Situation) -> Iterable[Waiting]:
    """Works lists, titles in two lists, words for counsel, reservations, letters to send, answers due."""
    here = board.campaign.id
    if waiting := works.count_unreviewed(session, here):
        yield _to(
            board,
            say_n(
                "%(n)s works list waits to be accepted.", "%(n)s works lists wait to be accepted.", waiting
            ),
            "works.show", say("To the works lists"), Permission.works_accept,
        )  # fmt: skip
    if board.claims:
        yield _to(
            board,
            say_n(
                "%(n)s title stands in two lists and is not settled.",
                "%(n)s titles stand in two lists and are not settled.",
                board.claims,
            ),
            "works.claims", say("To these titles"), Permission.claim_settle,
        )  # fmt: skip
    if board.letter is not None and board.letter.latest is not None and board.issue is None:
        yield from _said(session, act, board.letter.id)
    if act.may(Permission.comment_moderate) and (held := holds.count_waiting(session, here)):
        yield _to(
            board,
            say_n("%(n)s text waits for counsel.", "%(n)s texts wait for counsel.", held),
            "drafting.wording", say("Words waiting for counsel"), Permission.wording_clear,
        )  # fmt: skip
    if board.round is not None and board.issue is None:
        stand = signoffs.standing(session, board.round.id, act.at).values()
        if unanswered := sum(
            one.reservation is not None and one.reservation.state == "open" for one in stand
        ):
            yield Waiting(
                say_n(
                    "%(n)s reservation waits for an answer.",
                    "%(n)s reservations wait for an answer.",
                    unanswered,
                ),
                "signoffs.show", {"round_id": board.round.id}, say("To the vote"),
                Permission.reservation_answer,
            )  # fmt: skip
        yield from _recorded(session, act, board.round)
    yield from _after_the_letter(session, act, board)


def _said(session: Session, act: Act, letter_id: str) -> Iterable[Waiting]:
    """What members said about the draft and nobody has dealt with."""
    if act.may(Permission.comment_moderate) and (open_ := policy.to_do(session, act, letter_id=letter_id)):
        yield Waiting(
            say_n(
                "%(n)s comment or proposal on the draft is open.",
                "%(n)s comments and proposals on the draft are open.",
                open_,
            ),
            "drafting.discussion", {"letter_id": letter_id, "state": "open"}, say("To the comments"),
            Permission.comment_moderate,
        )  # fmt: skip


def _recorded(session: Session, act: Act, round_: signoffs.RoundView) -> Iterable[Waiting]:
    """What a colleague wrote down of a company's answer counts once somebody else has confirmed it."""
    heard = offline.of_round(session, act, round_id=round_.id)
    waiting = sum(one.state == "waiting" and one.person_id != act.person_id for one in heard)
    if waiting and round_.takes_acts(act.at):
        yield Waiting(
            say_n(
                "%(n)s answer that a colleague recorded waits to be confirmed.",
                "%(n)s answers that colleagues recorded wait to be confirmed.",
                waiting,
            ),
            "signoffs.heard", {"round_id": round_.id}, say("To the recorded answers"),
            Permission.answer_confirm,
        )  # fmt: skip


def _after_the_letter(session: Session, act: Act, board: Situation) -> Iterable[Waiting]:
    found = correspondence.correspondence(session, act, campaign_id=board.campaign.id, today=act.at.date())
    where, label = "correspondence.index", say("To the correspondence")
    raised = sum(one.state == "open" for one in found.inquiries)
    if raised:
        yield _to(
            board,
            say_n(
                "%(n)s inquiry of a member is to be forwarded.",
                "%(n)s inquiries of members are to be forwarded.",
                raised,
            ),
            where, label, Permission.inquiry_handle,
        )  # fmt: skip
    for one in found.issues:
        if one.issue.state in {"withdrawn", "superseded"}:
            continue
        reference = one.issue.reference
        if one.issue.state in {"sealed", "published"} and not one.deliveries:
            sentence = say("%(reference)s is sealed and not delivered yet.", reference=reference)
            yield _to(board, sentence, where, label, Permission.delivery_record)
        yield from _left(session, one.issue)
        if overdue := sum(standing.overdue for standing in one.demands):
            sentence = say_n(
                "%(n)s demand of %(reference)s is past its deadline.",
                "%(n)s demands of %(reference)s are past their deadlines.",
                overdue,
                reference=reference,
            )
            yield replace(_to(board, sentence, where, label, Permission.response_record), overdue=True)


def _left(session: Session, issue: IssueView) -> Iterable[Waiting]:
    """Members that withdrew from the issued letter, until a supplement says so."""
    if gone := supplements.unentered(session, issue):
        yield Waiting(
            say_n(
                "%(n)s member has withdrawn from %(reference)s since it got its number.",
                "%(n)s members have withdrawn from %(reference)s since it got its number.",
                len(gone),
                reference=issue.reference,
            ),
            "letters.show", {"issue_id": issue.id}, say("To the letter"), Permission.letter_create,
        )  # fmt: skip
