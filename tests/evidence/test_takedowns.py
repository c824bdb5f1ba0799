"""Notices from exhibits and works: true, whole, and about nobody else's works."""

import json
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.errors import NotFound, ValidationError
from portal.evidence import service as evidence
from portal.evidence import takedown_formats, takedowns
from portal.lib.storage.backend import FolderBackend
from portal.lib.storage.store import FileStore
from portal.works import service as works
from portal.works.claim_rules import NOT_OURS
from portal.works.fields.identifiers import Identifier, IdentifierScheme
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from tests.application.html_checks import page, text_of
from tests.application.small_app import client_with_new_seat, submit
from tests.works.sample_lists import AT, MIST, ROCKET, WorksScenario, make_works_scenario

SALT = WorkRow("塩の道", kind=WorkKind.film, url="https://mist.example/salt/")


# --- the forms ------------------------------------------------------------------------------------


def test_a_work_is_described_in_one_line():
    assert takedown_formats.describe_work(MIST) == "霧の灯台守 (Keeper of the Misty Light), Television, 2014"
    assert takedown_formats.describe_work(WorkRow("a\nb", title_ja="a\nb")) == "a b, Other"


def test_googles_form():
    numbered = replace(SALT, identifiers=(Identifier(IdentifierScheme.isbn, "9784088725093", checked=True),))
    shown = [
        takedown_formats.InfringedWork(numbered, ("https://x.example/1", "https://x.example/2")),
        takedown_formats.InfringedWork(MIST, ("https://x.example/1",)),
    ]
    (file,) = takedown_formats.write_google_notices(shown)
    assert file.decode().splitlines() == [
        "# 塩の道, Film",
        f"# {numbered.identifiers[0]}",
        "# https://mist.example/salt/",
        "https://x.example/1",
        "https://x.example/2",
        "# 霧の灯台守 (Keeper of the Misty Light), Television, 2014",
        "https://x.example/1",
    ]


@given(st.lists(st.integers(1, 12), min_size=1, max_size=6), st.integers(120, 400))
def test_long_notices_are_cut_between_addresses(counts, most):
    shown = [
        takedown_formats.InfringedWork(
            WorkRow(f"Work {n}"), tuple(f"https://x.example/{n}/{m}" for m in range(count))
        )
        for n, count in enumerate(counts)
    ]
    files = [file.decode().splitlines() for file in takedown_formats.write_google_notices(shown, most)]
    assert all(sum(len(line) + 1 for line in file) <= most for file in files)
    said = []
    for file in files:
        for line in file:  # each address stands under its own work, in every file
            if line.startswith("#"):
                about = line
            else:
                said.append((about, line))
        assert file[0].startswith("#")
    assert said == [
        (f"# Work {n}, Other", address) for n, one in enumerate(shown) for address in one.addresses
    ]


def test_lumens_form_leaves_open_what_the_portal_does_not_know():
    notice = json.loads(
        takedown_formats.write_lumen_notice(
            [takedown_formats.InfringedWork(SALT, ("https://x.example/1",))], "霧灯", "JP"
        )
    )["notice"]
    assert notice["works_attributes"] == [
        {
            "kind": "Film",
            "description": "塩の道, Film",
            "copyrighted_urls_attributes": [{"url": "https://mist.example/salt/"}],
            "infringing_urls_attributes": [{"url": "https://x.example/1"}],
        }
    ]
    roles = {
        one["name"]: one["entity_attributes"]["name"] for one in notice["entity_notice_roles_attributes"]
    }
    assert roles == {"principal": "霧灯", "sender": "", "recipient": ""}
    assert {notice[name] for name in ("title", "type", "subject", "date_sent")} == {""}


def test_what_is_quoted():
    assert takedown_formats.extract_quoted(["動画「港町の魔女」（1回目）", "Clip “witch over harbour”, 『塩の道』", 'say "x y" "x y"', "「」"]) == (
        "港町の魔女", "witch over harbour", "塩の道", "x y",
    )  # fmt: skip


# --- from exhibits and works --------------------------------------------------------------------------


@pytest.fixture
def files(tmp_path: Path) -> FileStore:
    return FileStore(FolderBackend(tmp_path / "files"))


def exhibit(stage: WorksScenario, files: FileStore, title: str, url: str | None) -> evidence.ExhibitView:
    return db.run(
        evidence.add_exhibit, stage.staff, campaign_id=stage.campaign_id, files=files, title={"ja": title},
        captured_at=AT - timedelta(days=1), data=b"x", file_name="x.txt", url=url,
    )  # fmt: skip


def notice(stage: WorksScenario, act, submission_id: str, named, form="google") -> str:
    here = {**stage.here(stage.one), "submission_id": submission_id}
    return db.read(takedowns.build_takedown_notice, act, **here, named=named, form=form).data.decode()


def test_a_notice_names_the_works_with_all_their_addresses(database, files):
    stage = make_works_scenario()
    sent = stage.give(stage.one, MIST, ROCKET, SALT)
    first = exhibit(stage, files, "動画「塩の道」「知らない題」", "https://x.example/1")
    second = exhibit(stage, files, "画像", "https://x.example/2")
    exhibit(stage, files, "電話", "by telephone")
    exhibit(stage, files, "紙", None)
    here = {**stage.here(stage.one), "submission_id": sent.id}
    for act in (stage.one, stage.staff):
        assert db.read(takedowns.suggest_exhibits, act, **here) == (
            takedowns.ExhibitSuggestion(first, ("塩の道",)), takedowns.ExhibitSuggestion(second, ()),
        )  # fmt: skip
        text = notice(
            stage, act, sent.id, {first.id: "塩の道\n\n 2 ", second.id: "塩の道\nKeeper of the Misty Light"}
        )
        assert [line for line in text.splitlines() if not line.startswith("# http")] == [
            "# 霧の灯台守 (Keeper of the Misty Light), Television, 2014", "https://x.example/2",
            "# 潮騒ロケット, Television, 2021", "https://x.example/1",
            "# 塩の道, Film", "https://x.example/1", "https://x.example/2",
        ]  # fmt: skip


def test_what_cannot_be_said_is_refused_line_by_line(database, files):
    stage = make_works_scenario()
    hidden = WorkRow("夜の市", consent=WorkListing.addressee)
    sent = stage.give(stage.one, MIST, SALT, replace(SALT, kind=WorkKind.tv), hidden)
    stage.give(stage.other, MIST, ROCKET)  # also lists the first: not settled
    one = exhibit(stage, files, "動画", "https://x.example/1")
    with pytest.raises(ValidationError) as refused:
        notice(stage, stage.staff, sent.id, {one.id: f"{ROCKET.title}\n塩の道\n夜の市\n{MIST.title}\n99"})
    said = [str(problem.sentence) for problem in refused.value.problems]
    for words, sentence in zip(
        ("is not in the works list", "2, 3", "is not listed publicly", "Another member has also listed", "is not in the works list"),
        said, strict=True,
    ):  # fmt: skip
        assert words in sentence
    with pytest.raises(ValidationError) as refused:
        notice(stage, stage.staff, sent.id, {one.id: " \n", "0" * 32: "塩の道"})
    assert "at least one work" in str(refused.value.problems[0].sentence)
    assert "夜の市" in notice(stage, stage.one, sent.id, {one.id: "夜の市"})  # its own to publish


def test_a_notice_names_no_work_that_is_found_to_be_another_s(database, files):
    """However many rows the member has of it, and whoever said so."""
    stage = make_works_scenario()
    twice = replace(MIST, code="2", title_en="")
    sent = stage.give(stage.one, MIST, twice, ROCKET, SALT)
    others = stage.give(stage.other, MIST, ROCKET)
    one = exhibit(stage, files, "動画", "https://x.example/1")

    def refused(numbers="1 2 3") -> list[str]:
        with pytest.raises(ValidationError) as error:
            notice(stage, stage.one, sent.id, {one.id: numbers.replace(" ", "\n")})
        return [str(problem.sentence) for problem in error.value.problems]

    assert ["Another member has also listed" in why for why in refused()] == [True] * 3
    claims = db.read(works.list_work_claims, stage.staff, campaign_id=stage.campaign_id)
    owners = {claim.key: [stage.other.member_id] for claim in claims}
    here = {"campaign_id": stage.campaign_id, "reason": "The credits.", "keys": [claims[0].key]}
    db.run(works.settle_claims, stage.staff, **here, owners=owners)
    rocket = {"keys": [claims[1].key], "answer": NOT_OURS}
    db.run(works.answer_claims, stage.one, **stage.here(stage.one), **rocket)
    assert ["not listed as this company’s work" in why for why in refused()] == [True] * 3
    db.run(
        works.return_submission,
        stage.staff,
        **stage.here(stage.other),
        submission_id=others.id,
        reason="Again.",
    )
    assert len(refused("3")) == 1  # given up, though nobody else lists it now
    assert "塩の道" in notice(stage, stage.one, sent.id, {one.id: "4"})


def test_no_notice_about_another_s_works(database, files):
    stage = make_works_scenario()
    sent = stage.give(stage.one, SALT)
    one = exhibit(stage, files, "動画「塩の道」", "https://x.example/1")
    for act in (stage.other, stage.asked, stage.stranger):
        with pytest.raises(NotFound):
            notice(stage, act, sent.id, {one.id: "塩の道"})
        with pytest.raises(NotFound):
            db.read(takedowns.suggest_exhibits, act, **stage.here(stage.one), submission_id=sent.id)
    with pytest.raises(NotFound):  # another's submission under one's own name
        db.read(takedowns.suggest_exhibits, stage.other, **stage.here(stage.other), submission_id=sent.id)


# --- the page -------------------------------------------------------------------------------------


def test_the_page_fills_in_what_is_named_and_gives_both_files(app, files):
    stage = make_works_scenario()
    sent = stage.give(stage.one, SALT)
    one = exhibit(stage, files, "動画「塩の道」", "https://x.example/1")
    path = f"/campaigns/{stage.campaign_id}/exhibits/notice/{stage.one.member_id}/{sent.id}"
    for client in (client_with_new_seat(app, stage.one), client_with_new_seat(app, stage.staff)):
        offer = (
            f"/campaigns/{stage.campaign_id}/works/members/{stage.one.member_id}/submissions/{sent.id}/files"
        )
        assert f'href="{path}"' in client.get(offer).text
        shown = client.get(path)
        assert "塩の道</textarea>" in shown.text
        for words in ("https://x.example/1", "Sender and recipient", "You must send the notice yourself"):
            assert words in text_of(page(shown.text))
        txt = submit(client, path, on=path, do="google", **{one.id: "塩の道"})
        assert txt.headers["Content-Disposition"] == 'attachment; filename="notice-google.txt"'
        assert txt.text.endswith("\nhttps://x.example/1\n")
        assert (
            "塩の道"
            in submit(client, path, on=path, do="lumen", **{one.id: "1"}).json["notice"]["works_attributes"][
                0
            ]["description"]
        )
        assert submit(client, path, on=path, do="google").status_code == 422  # nothing that was not sent
        wrong = submit(client, path, on=path, do="lumen", **{one.id: "知らない題"})
        assert wrong.status_code == 422
        assert "“知らない題” is not in the works list" in text_of(page(wrong.text))


def test_without_an_address_there_is_nothing_to_say(app, files):
    stage = make_works_scenario()
    sent = stage.give(stage.one, SALT)
    exhibit(stage, files, "紙", None)
    path = f"/campaigns/{stage.campaign_id}/exhibits/notice/{stage.one.member_id}/{sent.id}"
    assert "A notice needs at least one exhibit with a URL." in text_of(
        page(client_with_new_seat(app, stage.one).get(path).text)
    )
