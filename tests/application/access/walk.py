"""Every route as everybody, to everything: what is answered, as a table."""

from __future__ import annotations

import csv
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Final, Self

from sqlalchemy.orm import Session
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal import db
from portal.api.v1 import OPERATIONS
from portal.web.access import access_of
from tests.application.access.bodies import body_for
from tests.application.access.campaign import FIXED
from tests.application.access.world import PERSONAS, World, sign_in

TABLE: Final = Path(__file__).with_name("matrix.csv")
OWNERSHIPS: Final = ("own", "other", "elsewhere", "none", "mixed")
"""*mixed*: an address of which one part is the own company's, and another is not."""
COMPANYS: Final = frozenset(
    {
        "member_id", "submission_id", "signoff_id", "reservation_id", "inquiry_id", "invitation_id", "seat_id",
        "session_id", "errand_id", "authority_id", "file_id", "passkey_id", "link_id", "provider_id", "person_id",
        "comment_id", "proposal_id", "heard_id",
    }
)  # fmt: skip
"""Parts of an address that name a thing of one company, or of one person."""
EVERYBODYS: Final = frozenset(
    {
        "token_id",
        "endpoint_id",
        "reference",
        "position",
        "tile",
        "filename",
        "name",
        "message_id",
        "outgoing_id",
        "token",
        "clause_id",
    }
)
"""Parts of an address that name a thing of no campaign."""
_EARLY: Final = {"campaign_id": "early_campaign_id"}
_CORRECTED: Final = {"round_id": "corrected_round_id"}
_MENDING: Final = {"campaign_id": "mending_campaign_id"}
IN_STATE: Final[Mapping[str, Mapping[str, str]]] = {
    "api.feed": {"token": "feed_token"},
    "campaigns.answer": {"campaign_id": "asked_campaign_id"},
    "campaigns.stage": _EARLY,
    "correspondence.confirm": {"delivery_id": "dispatched_id"},
    "correspondence.fail": {"delivery_id": "dispatched_id"},
    "correspondence.proof": {"delivery_id": "confirmed_id"},
    "correspondence.cancel_embargo": {"issue_id": "sealed_issue_id"},
    "correspondence.joining": {"issue_id": "sealed_issue_id"},
    "correspondence.publication": {"issue_id": "sealed_issue_id"},
    "desk.erase": {"person_id": "seatless_person_id"},
    "desk.export_figures": {"name": "figure"},
    "drafting.moderate_comment": {"comment_id": "waiting_comment_id"},
    "drafting.moderate_proposal": {"proposal_id": "waiting_proposal_id"},
    "drafting.reopen": {"comment_id": "resolved_comment_id"},
    "errands.file": {"errand_id": "done_errand_id"},
    "identity.reset": {"token": "mailed_token"},
    "identity.new_address": {"token": "mailed_token"},
    "letters.download": {"kind": "file_kind"},
    "letters.draft": {"round_id": "carried_round_id"},
    "letters.publish": {"issue_id": "sealed_issue_id"},
    "members.invite_named": {"invitation_id": "named_invitation_id"},
    "members.set_aside": {"invitation_id": "named_invitation_id"},
    "letters.reserve": {"letter_id": "countersigned_letter_id"},
    **dict.fromkeys(
        (
            "signoffs.confirm_correction",
            "signoffs.correction",
            "signoffs.end_correction",
            "signoffs.object_to",
        ),
        _CORRECTED,
    ),
    "signoffs.countersign": {"round_id": "carried_round_id"},
    "signoffs.confirm_heard": {"heard_id": "waiting_heard_id"},
    "signoffs.leave": _EARLY,
    "signoffs.record": {"round_id": "heard_round_id"},
    "signoffs.send_back": {"heard_id": "waiting_heard_id"},
    "signoffs.refuse": {"round_id": "carried_round_id"},
    **dict.fromkeys(("works.mend", "works.take_out", "works.to_mend"), _MENDING),
    **dict.fromkeys(
        (
            "works.confirm",
            "works.decide_double",
            "works.delete_row",
            "works.edit_row",
            "works.look_for_doubles",
            "works.new_row",
            "works.paste",
            "works.preview",
            "works.read_again",
            "works.remarks",
            "works.show_doubles",
            "works.readings",
            "works.submit",
            "works.undo",
            "works.upload",
        ),
        _EARLY,
    ),
}
"""Where an act needs a thing in another state than that which goes by the part's name."""


Looks = Callable[[str, str, TestResponse], None]
"""What is done with an answer: persona, address, answer."""
_ASKED = count()


@dataclass(frozen=True)
class Line:
    """One route and method: its cells by persona and ownership, where the route knows that ownership."""

    endpoint: str
    method: str
    address: str
    cells: Mapping[str, Mapping[str, str]]

    @property
    def key(self) -> tuple[str, str]:
        return self.endpoint, self.method


def routes(made: World) -> list[tuple[Rule, str]]:
    """Every route with each of its methods; HEAD is compared with GET, and OPTIONS says what there is.

    Without what a token sends JSON to: it is no form, and tests/api goes through all of it.
    """
    by_token = {f"v1.{name}" for name, one in OPERATIONS.items() if one.scope and one.method != "GET"}
    return [
        (rule, method)
        for rule in sorted(made.app.url_map.iter_rules(), key=lambda rule: (rule.endpoint, rule.rule))
        for method in sorted((rule.methods or set()) - {"HEAD", "OPTIONS"})
        if rule.endpoint not in by_token
    ]


def ownerships(rule: Rule) -> tuple[str, ...]:
    """Which of `OWNERSHIPS` make a difference to this route's address."""
    parts = rule.arguments - FIXED - {"name" if rule.endpoint == "desk.export_figures" else ""}
    if not parts:
        return ("own",)
    if parts <= EVERYBODYS:
        return ("own", "none")
    found = [
        "own",
        "other" if parts & COMPANYS else "",
        "elsewhere",
        "none",
        "mixed" if len(parts - {"number"}) > 1 else "",
    ]
    if parts <= {"session_id", "errand_id", "passkey_id", "link_id"}:
        found.remove("elsewhere")
    return tuple(one for one in found if one)


def addresses(made: World, rule: Rule, persona: str, whose: str) -> list[str]:
    """The addresses of *rule* for things of *whose*; several only for ``mixed``."""
    names = {part: IN_STATE.get(rule.endpoint, {}).get(part, part) for part in rule.arguments}

    def given(whose: str) -> dict[str, str]:
        return {part: made.thing(persona, whose, name) for part, name in names.items()}

    if whose != "mixed":
        return [_built(made, rule, given(whose))]
    own, foreign = given("own"), given("elsewhere")
    varied = sorted(rule.arguments & (COMPANYS | {"campaign_id", "revision_id", "since", "round_id"}))
    return [_built(made, rule, {**own, part: foreign[part]}) for part in varied]


def _built(made: World, rule: Rule, values: Mapping[str, str]) -> str:
    adapter = made.app.url_map.bind("localhost")
    numbers = {
        key: int(value) if value.isdigit() and len(value) < 9 else value for key, value in values.items()
    }
    typed = {key: numbers[key] if f"int:{key}" in rule.rule else value for key, value in values.items()}
    return adapter.build(rule.endpoint, typed)


def ask(
    made: World,
    rule: Rule,
    method: str,
    persona: str,
    address: str,
    body: Callable[[str, World], object] = body_for,
) -> TestResponse:
    """One request; for a POST with what whoever may do it would send."""
    client, number = sign_in(made, persona), next(_ASKED)
    # Each from another network of this machine, so that no limit of attempts is met.
    whence = {"REMOTE_ADDR": f"127.{1 + number // 250}.{1 + number % 250}.1"}
    if method != "POST":
        return client.open(address, method=method, environ_overrides=whence)
    return client.post(address, data=body(rule.endpoint, made), environ_overrides=whence)


def line(made: World, rule: Rule, method: str, looks: Looks | None = None) -> Line:
    """The cells of one route, as walked; *looks* is shown everybody's own page."""
    cells: dict[str, dict[str, str]] = {}
    for persona in PERSONAS:
        cells[persona] = {}
        for whose in ownerships(rule):
            answers = set()
            for address in addresses(made, rule, persona, whose):
                answer = ask(made, rule, method, persona, address)
                answers.add(str(answer.status_code))
                if looks is not None and whose == "own":
                    looks(persona, address, answer)
            cells[persona][whose] = "+".join(sorted(answers))
    return Line(rule.endpoint, method, rule.rule, cells)


class undone:  # noqa: N801 - it reads as what happens to everything written in it
    """Within it nothing is kept: every transaction is carried out to its end, and then taken back."""

    def __enter__(self) -> Self:
        self._commit = db.transactions._commit

        def take_back(session: Session) -> None:
            session.flush()
            for hook in session.info.get(db.transactions._HOOKS, {}).values():
                hook(session)
            session.rollback()

        db.transactions._commit = take_back
        return self

    def __exit__(self, *_: object) -> None:
        db.transactions._commit = self._commit


# --- the table ------------------------------------------------------------------------------------


def written(lines: Iterable[Line]) -> str:
    """The table as a file."""
    import io

    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["endpoint", "method", "address", "whose", *PERSONAS])
    for one in sorted(lines, key=lambda one: one.key):
        whose = list(one.cells[PERSONAS[0]])
        cells = ["/".join(one.cells[persona].values()) for persona in PERSONAS]
        writer.writerow([one.endpoint, one.method, one.address, "/".join(whose), *cells])
    return text.getvalue()


def table(path: Path = TABLE) -> Iterator[Line]:
    """The lines of the table in the repository."""
    with path.open(encoding="utf-8", newline="") as file:
        for row in csv.DictReader(file):
            whose = row["whose"].split("/")
            cells = {persona: dict(zip(whose, row[persona].split("/"), strict=True)) for persona in PERSONAS}
            yield Line(row["endpoint"], row["method"], row["address"], cells)


def access(made: World, endpoint: str) -> str:
    """What the route declares: a permission, or ``public``."""
    with made.app.app_context():
        return str(access_of(endpoint) or "")
