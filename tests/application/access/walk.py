"""Build the access matrix: the status code of every route, for every persona and ownership."""

import csv
import io
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Final
from unittest.mock import patch

from sqlalchemy.orm import Session
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal import db
from portal.api.v1 import OPERATIONS
from portal.core.permissions import POLICY, Permission
from portal.lib.storage.store import FileStore
from portal.web.access import get_endpoint_access
from tests.application.access.bodies import body_for
from tests.application.access.campaign import CHOICE_PARAMETERS
from tests.application.access.world import PERSONAS, World, sign_in

TABLE: Final = Path(__file__).with_name("matrix.csv")
OWNERSHIPS: Final = ("own", "other", "elsewhere", "none", "mixed")
"""``mixed`` is a URL in which one parameter belongs to the persona's company and another does not."""
OWNED_PARAMETERS: Final = frozenset(
    {
        "member_id", "submission_id", "signoff_id", "reservation_id", "inquiry_id", "invitation_id", "seat_id",
        "session_id", "errand_id", "authority_id", "file_id", "passkey_id", "link_id", "provider_id", "person_id",
        "comment_id", "proposal_id", "heard_id",
    }
)  # fmt: skip
"""URL parameters that identify an object of one company or user."""
GLOBAL_PARAMETERS: Final = frozenset(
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
"""URL parameters that identify an object outside any campaign."""
_EARLY: Final = {"campaign_id": "early_campaign_id"}
_CORRECTED: Final = {"round_id": "corrected_round_id"}
_WITH_INVALID_ROWS: Final = {"campaign_id": "mending_campaign_id"}
IN_STATE: Final[Mapping[str, Mapping[str, str]]] = {
    "api.feed": {"token": "feed_token"},
    "campaigns.answer": {"campaign_id": "asked_campaign_id"},
    "campaigns.stage": _EARLY,
    "correspondence.confirm": {"delivery_id": "dispatched_id"},
    "correspondence.fail": {"delivery_id": "dispatched_id"},
    "correspondence.proof": {"delivery_id": "confirmed_id"},
    "correspondence.cancel_embargo": {"issue_id": "sealed_issue_id"},
    "correspondence.publication": {"issue_id": "sealed_issue_id"},
    "privacy.erase": {"person_id": "seatless_person_id"},
    "reports.export": {"name": "figure"},
    "drafting.moderate_comment": {"comment_id": "waiting_comment_id"},
    "drafting.moderate_proposal": {"proposal_id": "waiting_proposal_id"},
    "drafting.reopen": {"comment_id": "resolved_comment_id"},
    "tasks.file": {"errand_id": "done_errand_id"},
    "members.setup": {"token": "mailed_token"},
    "backup.progress": {"token": "mailed_token"},
    "backup.upload": {"token": "mailed_token"},
    "identity.reset": {"token": "mailed_token"},
    "identity.new_address": {"token": "mailed_token"},
    "letters.cancel": {"issue_id": "reserved_issue_id"},
    "letters.download": {"kind": "file_kind"},
    "status.countersign_and_issue": {"round_id": "carried_round_id"},
    "letters.download_by_link": {"token": "mailed_token"},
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
    "status.countersign": {"round_id": "carried_round_id"},
    "signoffs.confirm_heard": {"heard_id": "waiting_heard_id"},
    "signoffs.leave": _EARLY,
    **{
        name: {"token": "signing_token"}
        for name in (
            "signoffs.link",
            "signoffs.link_code",
            "signoffs.link_image",
            "signoffs.link_logo",
            "signoffs.link_resume",
            "signoffs.link_renew",
            "letters.link_preview",
        )
    },
    **{f"sending.sign_on{page}": {"token": "mailed_token"} for page in ("", "_image", "_status")},
    "signoffs.record": {"round_id": "heard_round_id"},
    "signoffs.record_withdrawal": {"round_id": "heard_round_id"},
    "letters.stage_preview": {"letter_id": "voting_letter_id"},
    "status.resend": {"letter_id": "voting_letter_id"},
    "signoffs.send_link": {"letter_id": "voting_letter_id"},
    "signoffs.send_back": {"heard_id": "waiting_heard_id"},
    "status.refuse": {"round_id": "carried_round_id"},
    **dict.fromkeys(("works.mend", "works.take_out", "works.to_mend"), _WITH_INVALID_ROWS),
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
"""By endpoint, substitutes for URL parameters whose default object is in the wrong state."""


ResponseCheck = Callable[[str, str, TestResponse], None]
"""Callback that inspects a response: ``(persona, url, response)``."""
_REQUEST_COUNTER = count()


@dataclass(frozen=True)
class MatrixRow:
    """One route and method, with its status codes by persona and applicable ownership."""

    endpoint: str
    method: str
    address: str
    cells: Mapping[str, Mapping[str, str]]

    @property
    def key(self) -> tuple[str, str, str]:
        return self.endpoint, self.method, self.address


def routes(world: World) -> list[tuple[Rule, str]]:
    """Return every route with each of its methods, except HEAD and OPTIONS.

    API writes that need a token are left out: they take JSON, not forms, and tests/api covers them.
    """
    api_writes = {
        f"v1.{name}"
        for name, operation in OPERATIONS.items()
        if operation.scope and operation.method != "GET"
    }
    return [
        (rule, method)
        for rule in sorted(world.app.url_map.iter_rules(), key=lambda rule: (rule.endpoint, rule.rule))
        for method in sorted((rule.methods or set()) - {"HEAD", "OPTIONS"})
        if rule.endpoint not in api_writes
    ]


def ownerships(rule: Rule) -> tuple[str, ...]:
    """Return the `OWNERSHIPS` that change this route's URL."""
    parts = rule.arguments - CHOICE_PARAMETERS - {"name" if rule.endpoint == "reports.export" else ""}
    if not parts:
        return ("own",)
    if parts <= GLOBAL_PARAMETERS:
        return ("own", "none")
    applicable = [
        "own",
        "other" if parts & OWNED_PARAMETERS else "",
        "elsewhere",
        "none",
        "mixed" if len(parts - {"number"}) > 1 else "",
    ]
    if parts <= {"session_id", "errand_id", "passkey_id", "link_id"}:
        applicable.remove("elsewhere")
    return tuple(ownership for ownership in applicable if ownership)


def build_urls(world: World, rule: Rule, persona: str, ownership: str) -> list[str]:
    """Return the URLs of *rule* for *ownership*. Only ``mixed`` gives more than one."""
    names = {part: IN_STATE.get(rule.endpoint, {}).get(part, part) for part in rule.arguments}

    def get_values(ownership: str) -> dict[str, str]:
        return {part: world.thing(persona, ownership, name) for part, name in names.items()}

    if ownership != "mixed":
        return [_build_url(world, rule, get_values(ownership))]
    own, foreign = get_values("own"), get_values("elsewhere")
    varied = sorted(rule.arguments & (OWNED_PARAMETERS | {"campaign_id", "revision_id", "since", "round_id"}))
    return [_build_url(world, rule, {**own, part: foreign[part]}) for part in varied]


def _build_url(world: World, rule: Rule, values: Mapping[str, str]) -> str:
    adapter = world.app.url_map.bind("localhost")
    numbers = {
        key: int(value) if value.isdigit() and len(value) < 9 else value for key, value in values.items()
    }
    typed = {key: numbers[key] if f"int:{key}" in rule.rule else value for key, value in values.items()}
    return adapter.build(rule.endpoint, typed)


def send_request(
    world: World,
    rule: Rule,
    method: str,
    persona: str,
    url: str,
    body: Callable[[str, World], object] = body_for,
) -> TestResponse:
    """Send one request as *persona*. A POST gets a valid body."""
    client, number = sign_in(world, persona), next(_REQUEST_COUNTER)
    # Use a different loopback subnet for each request, to avoid rate limits.
    environ = {"REMOTE_ADDR": f"127.{1 + number // 250}.{1 + number % 250}.1"}
    if method != "POST":
        return client.open(url, method=method, environ_overrides=environ)
    return client.post(url, data=body(rule.endpoint, world), environ_overrides=environ)


def build_matrix_row(
    world: World,
    rule: Rule,
    method: str,
    check_response: ResponseCheck | None = None,
    selection: Mapping[str, Iterable[str]] | None = None,
) -> MatrixRow:
    """Request a route and return its row. *check_response* gets each ``own`` response.

    *selection* gives the ownerships to request, by persona. The default is all of them for every persona.
    """
    cells: dict[str, dict[str, str]] = {}
    for persona, selected in (selection or dict.fromkeys(PERSONAS, ownerships(rule))).items():
        cells[persona] = {}
        for ownership in selected:
            statuses = set()
            for url in build_urls(world, rule, persona, ownership):
                response = send_request(world, rule, method, persona, url)
                statuses.add(str(response.status_code))
                if check_response is not None and ownership == "own":
                    check_response(persona, url, response)
            cells[persona][ownership] = "+".join(sorted(statuses))
    return MatrixRow(rule.endpoint, method, rule.rule, cells)


@contextmanager
def roll_back_transactions() -> Iterator[None]:
    """Run every transaction to the end and then roll it back.

    Stored files are not removed either, because the rows that name them return.
    """

    def roll_back(session: Session) -> None:
        session.flush()
        for hook in session.info.get(db.transactions._HOOKS, {}).values():
            hook(session)
        session.rollback()

    with (
        patch.object(db.transactions, "_commit", roll_back),
        patch.object(FileStore, "remove", lambda *_: None),
    ):
        yield


# --- CSV file ---


def format_matrix(rows: Iterable[MatrixRow]) -> str:
    """Return the matrix as CSV text."""
    text = io.StringIO(newline="")
    writer = csv.writer(text, lineterminator="\n")
    writer.writerow(["endpoint", "method", "address", "whose", *PERSONAS])
    for row in sorted(rows, key=lambda row: row.key):
        ownership = list(row.cells[PERSONAS[0]])
        cells = ["/".join(row.cells[persona].values()) for persona in PERSONAS]
        writer.writerow([row.endpoint, row.method, row.address, "/".join(ownership), *cells])
    return text.getvalue()


def read_matrix(path: Path = TABLE) -> Iterator[MatrixRow]:
    """Yield the rows of the checked-in matrix."""
    with path.open(encoding="utf-8", newline="") as file:
        for row in csv.DictReader(file):
            ownership = row["whose"].split("/")
            cells = {
                persona: dict(zip(ownership, row[persona].split("/"), strict=True)) for persona in PERSONAS
            }
            yield MatrixRow(row["endpoint"], row["method"], row["address"], cells)


def access(world: World, endpoint: str) -> str:
    """Return the access that a route declares: a permission, or ``public``."""
    with world.app.app_context():
        return str(get_endpoint_access(endpoint) or "")


def permitted_roles(permission: str) -> frozenset[str]:
    """Return the names of the roles that the policy gives this permission."""
    return frozenset(role.value for role in POLICY[Permission(permission)].roles)
