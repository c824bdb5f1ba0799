"""Nothing of one member's works reaches another (invariant 6): canaries are planted, and looked for everywhere.

One member's lists say something unmistakable in every field, in file names, remarks and reasons; another member
of the same campaigns and a stranger then open every address there is, search, meet errors, read their mail and
the log. That the canaries can be found is shown by their owner and by staff, who find theirs.
"""

import email
import email.policy
import io
import logging
import zipfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import sqlalchemy as sa
from flask import Flask
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal import db
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.core.ids import new_id
from portal.core.permissions import STAFF_ROLES
from portal.members import service as members
from portal.rehearsal import scenario
from portal.signoffs import service as signoffs
from portal.works import exports
from portal.works import service as works
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import (
    CoOwner,
    HolderRole,
    OtherTitle,
    WorkKind,
    WorkListing,
    WorkRight,
    WorkRow,
)
from portal.works.formats.spreadsheet import read_works_file
from tests.application.html_checks import ValidatingClient, page, text_of
from tests.application.rows import insert
from tests.application.small_app import client_with_new_seat, small_app
from tests.application.test_log_privacy import served
from tests.journeys.stage import create_officer, load_brief_without_exhibits
from tests.lib.pdf.poppler import extract_pdf_text
from tests.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario
from tools.access_docs import BY_TOKEN

SUBMITTED = frozenset(
    [
        "canarytitle",
        "canaryja",
        "canaryen",
        "canaryroman",
        "canaryreading",
        "canaryother",
        "canaryowner",
        "canarycode",
        "canarynotice",
        "canaryplace",
        "canarytwin",
        "canary.example",
        "10.1234/canary",
    ]
)
"""What every field says that can say anything."""
TO_MEMBER = frozenset({"canaryremark", "canaryreason"})
DRAFT = frozenset({"canarydraft", "canarybroken", "canaryfile", "canarywaits"})
"""What nobody but its member has: rows, rows that wait to be mended, the name of a file that waits, its rows."""
OF_STAFF = frozenset({"canaryunsent", "canarybasis"})
ALL = SUBMITTED | TO_MEMBER | DRAFT | OF_STAFF
SEARCHED = "霧の"
"""Stands in a title of each; what is asked for comes back in the page, so it is no canary."""

ROW = WorkRow(
    f"{SEARCHED}canarytitle", title_ja="canaryja", title_en="canaryen", romanised="canaryroman", reading="canaryreading",
    kind=WorkKind.tv, published="2001", identifiers=(parse_identifier("doi", "10.1234/canary"),), co_owners=(CoOwner("canaryowner", agrees=True),),
    url="https://canary.example/1", code="canarycode", territories=("JP",), other_titles=(OtherTitle("canaryother"),),
    role=HolderRole.committee, rights=(WorkRight.adaptation,), notice="canarynotice", reserved=True, reservation="canaryplace",
)  # fmt: skip
TWIN = replace(MIST, title_en="canarytwin", consent=WorkListing.addressee)
"""Both list it; what this member calls it in English is its own."""


@dataclass(frozen=True)
class Planted:
    """An application with two campaigns: one whose lists are being mended, one that is in the vote."""

    app: Flask
    stage: WorksScenario
    owner: ValidatingClient
    other: ValidatingClient
    staff: ValidatingClient
    stranger: ValidatingClient
    places: tuple[Mapping[str, str], ...]
    """Parts of addresses that name things of the owner and of the other, in each campaign."""


@pytest.fixture(scope="module")
def planted(tmp_path_factory: pytest.TempPathFactory, sqlite_template: Path) -> Iterator[Planted]:
    with small_app(tmp_path_factory.mktemp("canaries"), sqlite_template) as app:
        stage = make_works_scenario()
        stage = replace(
            stage, **{name: replace(getattr(stage, name), at=datetime.now(UTC)) for name in ("one", "other")},
            staff=replace(stage.staff, at=datetime.now(UTC), roles=STAFF_ROLES),
        )  # fmt: skip
        clients = [
            client_with_new_seat(app, act) for act in (stage.one, stage.other, stage.staff, stage.stranger)
        ]
        mended = _being_mended(stage)
        voting = _in_the_vote(replace(stage, campaign_id=_another_campaign(stage)))
        here = {"campaign_id": voting["campaign_id"], "member_id": stage.one.member_id}
        errand = db.run(exports.enqueue_works_export, stage.one, **here, submission_id=None, kind="csv")
        app.extensions["rensho-worker"]().drain(datetime.now(UTC))
        yield Planted(
            app, stage, *clients, ({**mended, "errand_id": errand}, {**voting, "errand_id": errand})
        )


def _being_mended(stage: WorksScenario) -> dict[str, str]:
    """A list that was returned, is being changed, has rows to be mended, and a file that waits."""
    here, review = stage.here(stage.one), {**stage.here(stage.one)}
    stage.give(stage.other, MIST, ROCKET)
    found = stage.give(stage.one, ROW, TWIN)
    db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="canarybasis")
    review["submission_id"] = found.id
    db.run(works.save_work_remark, stage.staff, **review, number=1, text="canaryremark")
    db.run(works.return_submission, stage.staff, **review, reason="canaryreason")
    stage.fill(stage.one, WorkRow("canarydraft"), add=True)
    for data, name in (
        ("Title,Year,Share\nSalt,2001,\ncanarybroken,2002,150%\n", "a.csv"),
        ("Title\ncanarywaits\n", "canaryfile.csv"),
    ):
        result = read_works_file(data.encode())
        kept = db.run(works.save_upload, stage.one, **here, file_name=name, data=data.encode(), result=result)
        if name == "a.csv":
            db.run(works.confirm_upload, stage.one, **here, shown=kept.id, add=True)
    return {**review, "number": "1"}


def _another_campaign(stage: WorksScenario) -> str:
    """The same members take part in it."""
    made = new_id()

    def rows(session, _act) -> None:
        insert(
            session, "campaign", id=made, title={"en": "Vote", "ja": "投票"}, addressee={"names": {"en": "X"}}, summary={},
            order_rule="gojuon",
        )  # fmt: skip
        for act in (stage.one, stage.other):
            insert(session, "participation", campaign_id=made, member_id=act.member_id, state="joined")

    db.run(rows, stage.staff)
    return made


def _in_the_vote(stage: WorksScenario) -> dict[str, str]:
    """Lists are submitted, one with a remark that staff has not sent; members vote on a letter."""
    db.run(
        members.set_association, system_actor(stage.staff.at), names={"en": "Fictional Association"}, code="FCA",
        address={"en": ["1 Example Street"]}, contact="office@fca.example",
    )  # fmt: skip
    create_officer()
    stage.give(stage.other, MIST, ROCKET)
    found = stage.give(stage.one, ROW, TWIN)
    here = {**stage.here(stage.one), "submission_id": found.id}
    db.run(works.save_work_remark, stage.staff, **here, number=1, text="canaryunsent")
    db.run(works.settle_claims, stage.staff, campaign_id=stage.campaign_id, reason="canarybasis")
    revision = scenario.publish_draft(stage.staff, stage.campaign_id, load_brief_without_exhibits(), "First.")
    deadline = stage.staff.at + timedelta(days=14)
    round_ = db.run(
        signoffs.open_round, stage.staff, letter_id=revision.letter_id, rule="1", deadline=deadline
    )
    return {
        **here, "number": "1", "letter_id": revision.letter_id, "revision_id": revision.id, "since": revision.id,
        "round_id": round_.id,
    }  # fmt: skip


# --- looking --------------------------------------------------------------------------------------


def addresses(made: Planted, method: str = "GET") -> set[str]:
    """Every address there is, of all that was made; where there is nothing of a kind, with an id of nothing."""
    adapter = made.app.url_map.bind("localhost")
    return {
        adapter.build(rule.endpoint, _values(rule, {**place, "kind": kind}))
        for rule in made.app.url_map.iter_rules()
        if method in (rule.methods or ()) and rule.endpoint not in {"static", *BY_TOKEN}
        for place in made.places
        for kind in (("csv", "xlsx", "json", "txt") if "kind" in rule.arguments else ("",))
    }


def _values(rule: Rule, place: Mapping[str, str]) -> dict[str, str | int]:
    given = {part: place.get(part, "0" * 32) for part in rule.arguments}
    return {part: int(text[:4]) if f"int:{part}" in rule.rule else text for part, text in given.items()}


def canaries(answer: TestResponse) -> set[str]:
    """Those in an answer, its head too, and in the files within it."""
    data = answer.data
    if data.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            data = b"\n".join(archive.read(name) for name in archive.namelist())
    if data.startswith(b"%PDF"):
        data = extract_pdf_text(data).encode()
    return found_in(f"{answer.headers} {data.decode('utf-8', 'ignore')}")


def found_in(text: str) -> set[str]:
    return {one for one in ALL if one in text.casefold()}


def looked(made: Planted, client: ValidatingClient, *, works_only: bool = False) -> dict[str, set[str]]:
    """What is found, by address; *works_only* where it is enough to see that something is."""
    found = {}
    for address in addresses(made):
        if not works_only or "/works" in address or "/work/" in address:
            found[address] = canaries(client.get(address))
    for place in made.places:
        home = f"/campaigns/{place['campaign_id']}/works"
        for address in (f"{home}?q={SEARCHED}", f"/search?q={SEARCHED}", f"/search/suggest?q={SEARCHED}"):
            found[address] = canaries(client.get(address))
    return found


def everything(found: Mapping[str, set[str]]) -> set[str]:
    return set().union(*found.values())


def test_the_owner_and_staff_find_what_is_theirs(planted: Planted) -> None:
    """The search can fail."""
    with db.get_database().read.connect() as connection:
        assert "canarybroken" in connection.scalar(sa.text("SELECT cells FROM works_to_mend"))
    seen = everything(looked(planted, planted.owner, works_only=True))
    assert seen | {"canarybroken"} == ALL - OF_STAFF
    assert everything(looked(planted, planted.staff, works_only=True)) == ALL - DRAFT


@pytest.mark.integration
@pytest.mark.parametrize("who", ["other", "stranger", "anonymous"])
def test_nobody_else_finds_anything(planted: Planted, who: str, caplog: pytest.LogCaptureFixture) -> None:
    client = planted.app.test_client() if who == "anonymous" else getattr(planted, who)
    caplog.set_level(logging.INFO)
    found = looked(planted, client)
    assert len(found) > 120
    if who == "other":
        assert MIST.title in client.get(f"/campaigns/{planted.stage.campaign_id}/works").text  # its own list
    assert {address: some for address, some in found.items() if some} == {}
    assert found_in("\n".join(map(repr, (vars(one) for one in caplog.records)))) == set()


def test_no_error_tells_anything(planted: Planted) -> None:
    """Whatever is sent to the owner's addresses, to change it or to make files of it."""
    found = {}
    for address in addresses(planted, "POST"):
        if "/works" in address or "/work/" in address:
            answer = planted.other.post(
                address, data={"csrf_token": _token(planted), "version": "1", "key": "x"}
            )
            found[address] = canaries(answer)
            assert answer.status_code != 400, address  # the form's token was taken
    assert len(found) > 20
    assert everything(found) == set()


def _token(made: Planted) -> str:
    home = f"/campaigns/{made.places[0]['campaign_id']}/works/rows/new"
    return (
        made.other.get(home).text.partition('name="csrf_token"')[2].partition('value="')[2].partition('"')[0]
    )


def test_no_message_to_others_tells_anything(planted: Planted) -> None:
    with db.get_database().read.connect() as connection:
        query = sa.text("SELECT email FROM person WHERE id = :id")
        mine = connection.scalar(query, {"id": planted.stage.one.person_id})
    mails: dict[bool, list[str]] = {True: [], False: []}
    for path in planted.app.extensions["rensho-settings"].outbox_dir.glob("*.eml"):
        message = email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
        body = message.get_body(("plain",))
        assert body is not None
        to_owner = f"To: @{mine}".encode() in path.read_bytes()  # no address that a parser would read
        mails[to_owner].append(f"{message['Subject']} {body.get_content()}")
    assert found_in(" ".join(mails[True])) == {"canaryreason"}
    assert mails[False]
    assert found_in(" ".join(mails[False])) == set()


def test_the_log_tells_nothing(planted: Planted) -> None:
    """Its entries, proofs and tiles; and what only staff can open has digests, no words."""
    now: Actor = system_actor(datetime.now(UTC))
    db.run(log.sign_checkpoint, now, key=planted.app.extensions["rensho-log-key"])
    found = {
        address: found_in(data.decode("utf-8", "ignore"))
        for address, data in served(planted.app, db.get_database())
    }
    assert len(found) > 20
    assert everything(found) == set()
    with db.get_database().read.connect() as connection:
        kept = connection.scalars(sa.text("SELECT content FROM log_entry WHERE content IS NOT NULL")).all()
    assert any("works:list:returned" in text for text in kept)
    assert everything({text: found_in(text) for text in kept}) == set()


def test_the_sign_off_page_names_the_list_that_is_signed_for(planted: Planted) -> None:
    """Its number, its digest, and how many works may be listed where."""
    place = planted.places[-1]
    here = {name: place[name] for name in ("campaign_id", "member_id")}
    found = db.read(lambda session, _act: works.get_latest_submission(session, **here), planted.stage.one)
    shown = planted.owner.get(f"/rounds/{place['round_id']}/sign").text
    text = " ".join(text_of(page(shown)).split())
    assert found is not None
    assert f"Submission {found.number}" in text
    assert "Public (1) · Recipients only (1)" in text
    assert "Your list has 2 works." in text
    assert f'value="{found.digest}"' in shown
