"""Takedown notices built from exhibits and works are accurate, complete and limited to the member's own works."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.errors import NotFound, ValidationError
from portal.evidence import service as evidence
from portal.evidence import takedown_formats, takedowns
from portal.lib.storage.store import FileStore
from portal.works.claim_rules import NOT_OURS
from portal.works.claims.service import answer_claims, list_work_claims, settle_claims
from portal.works.fields.identifiers import Identifier, IdentifierScheme
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from portal.works.submissions.review import return_submission
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.factories import AT
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario, with_urls

SALT = WorkRow("塩の道", kind=WorkKind.film, url="https://mist.example/salt/")


# --- notice formats -------------------------------------------------------------------------------


def test_a_work_is_described_in_one_line():
    assert takedown_formats.describe_work(MIST) == "霧の灯台守 (Keeper of the Misty Light), Television, 2014"
    assert takedown_formats.describe_work(WorkRow("a\nb", title_ja="a\nb")) == "a b, Other"


def test_google_notice_lists_each_work_followed_by_its_urls():
    with_isbn = replace(SALT, identifiers=(Identifier(IdentifierScheme.isbn, "9784088725093", checked=True),))
    infringed = [
        takedown_formats.InfringedWork(with_isbn, ("https://x.example/1", "https://x.example/2")),
        takedown_formats.InfringedWork(MIST, ("https://x.example/1",)),
    ]
    (file,) = takedown_formats.write_google_notices(infringed)
    assert file.decode().splitlines() == [
        "# 塩の道, Film",
        f"# {with_isbn.identifiers[0]}",
        "# https://mist.example/salt/",
        "https://x.example/1",
        "https://x.example/2",
        "# 霧の灯台守 (Keeper of the Misty Light), Television, 2014",
        "https://x.example/1",
    ]


@pytest.mark.variation
@given(st.lists(st.integers(1, 12), min_size=1, max_size=6), st.integers(120, 400))
def test_long_google_notice_is_split_between_urls(counts, max_bytes):
    infringed = [
        takedown_formats.InfringedWork(
            WorkRow(f"Work {n}"), tuple(f"https://x.example/{n}/{m}" for m in range(count))
        )
        for n, count in enumerate(counts)
    ]
    files = [
        file.decode().splitlines() for file in takedown_formats.write_google_notices(infringed, max_bytes)
    ]
    assert all(sum(len(line) + 1 for line in file) <= max_bytes for file in files)
    pairs = []
    for file in files:
        for line in file:  # in every file, each URL follows its own work
            if line.startswith("#"):
                heading = line
            else:
                pairs.append((heading, line))
        assert file[0].startswith("#")
    assert pairs == [
        (f"# Work {n}, Other", url) for n, work in enumerate(infringed) for url in work.addresses
    ]


def test_lumen_notice_leaves_unknown_fields_blank():
    lumen = json.loads(
        takedown_formats.write_lumen_notice(
            [takedown_formats.InfringedWork(SALT, ("https://x.example/1",))], "霧灯", "JP"
        )
    )["notice"]
    assert lumen["works_attributes"] == [
        {
            "kind": "Film",
            "description": "塩の道, Film",
            "copyrighted_urls_attributes": [{"url": "https://mist.example/salt/"}],
            "infringing_urls_attributes": [{"url": "https://x.example/1"}],
        }
    ]
    roles = {
        role["name"]: role["entity_attributes"]["name"] for role in lumen["entity_notice_roles_attributes"]
    }
    assert roles == {"principal": "霧灯", "sender": "", "recipient": ""}
    assert {lumen[name] for name in ("title", "type", "subject", "date_sent")} == {""}


def test_quoted_titles_are_extracted_without_duplicates():
    assert takedown_formats.extract_quoted(
        ["動画「港町の魔女」（1回目）", "Clip “witch over harbour”, 『塩の道』", 'say "x y" "x y"', "「」"]
    ) == (
        "港町の魔女",
        "witch over harbour",
        "塩の道",
        "x y",
    )


# --- from exhibits and works --------------------------------------------------------------------------


def add_exhibit(
    scenario: WorksScenario, files: FileStore, title: str, url: str | None
) -> evidence.ExhibitView:
    return db.run(
        evidence.add_exhibit,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        files=files,
        title={"ja": title},
        captured_at=AT - timedelta(days=1),
        data=b"x",
        file_name="x.txt",
        url=url,
    )


def build_notice(scenario: WorksScenario, actor, submission_id: str, named, form="google") -> str:
    scope = {**scenario.scope(scenario.one), "submission_id": submission_id}
    return db.read(takedowns.build_takedown_notice, actor, **scope, named=named, form=form).data.decode()


def test_takedown_notice_lists_each_work_with_all_its_urls(database, files):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, MIST, ROCKET, SALT)
    first = add_exhibit(scenario, files, "動画「塩の道」「知らない題」", "https://x.example/1")
    second = add_exhibit(scenario, files, "画像", "https://x.example/2")
    add_exhibit(scenario, files, "電話", "by telephone")
    add_exhibit(scenario, files, "紙", None)
    scope = {**scenario.scope(scenario.one), "submission_id": submission.id}
    for actor in (scenario.one, scenario.staff):
        assert db.read(takedowns.suggest_exhibits, actor, **scope) == (
            takedowns.ExhibitSuggestion(first, ("塩の道",)),
            takedowns.ExhibitSuggestion(second, ()),
        )
        text = build_notice(
            scenario,
            actor,
            submission.id,
            {first.id: "塩の道\n\n 2 ", second.id: "塩の道\nKeeper of the Misty Light"},
        )
        assert [line for line in text.splitlines() if not line.startswith("# http")] == [
            "# 霧の灯台守 (Keeper of the Misty Light), Television, 2014",
            "https://x.example/2",
            "# 潮騒ロケット, Television, 2021",
            "https://x.example/1",
            "# 塩の道, Film",
            "https://x.example/1",
            "https://x.example/2",
        ]


def test_takedown_notice_reports_an_error_for_each_unusable_title(database, files):
    scenario = make_works_scenario()
    hidden = WorkRow("夜の市", consent=WorkListing.addressee)
    [mist] = with_urls(MIST)
    submission = scenario.submit_works(scenario.one, mist, SALT, replace(SALT, kind=WorkKind.tv), hidden)
    scenario.submit_works(scenario.other, mist, ROCKET)  # A match is no error.
    exhibit = add_exhibit(scenario, files, "動画", "https://x.example/1")
    with pytest.raises(ValidationError) as error:
        build_notice(
            scenario,
            scenario.staff,
            submission.id,
            {exhibit.id: f"{ROCKET.title}\n塩の道\n夜の市\n{MIST.title}\n99"},
        )
    messages = [str(problem.message) for problem in error.value.problems]
    for expected, sentence in zip(
        (
            "is not in the works list",
            "2, 3",
            "is not listed publicly",
            "is not in the works list",
        ),
        messages,
        strict=True,
    ):
        assert expected in sentence
    with pytest.raises(ValidationError) as error:
        build_notice(scenario, scenario.staff, submission.id, {exhibit.id: " \n", "0" * 32: "塩の道"})
    assert "at least one work" in str(error.value.problems[0].message)
    assert "夜の市" in build_notice(
        scenario, scenario.one, submission.id, {exhibit.id: "夜の市"}
    )  # the owner may disclose it


def test_takedown_notice_rejects_works_that_are_disclaimed_or_owned_by_others(database, files):
    """This covers duplicate rows of the work, whether staff or the member itself decided the claim."""
    scenario = make_works_scenario()
    duplicate = replace(MIST, code="2", title_en="")
    mist, rocket = with_urls(MIST, ROCKET)
    submission = scenario.submit_works(scenario.one, mist, duplicate, rocket, SALT)
    other_submission = scenario.submit_works(scenario.other, mist, rocket)
    exhibit = add_exhibit(scenario, files, "動画", "https://x.example/1")

    def list_errors(numbers="1 2 3") -> list[str]:
        with pytest.raises(ValidationError) as error:
            build_notice(scenario, scenario.one, submission.id, {exhibit.id: numbers.replace(" ", "\n")})
        return [str(problem.message) for problem in error.value.problems]

    claims = db.read(list_work_claims, scenario.staff, campaign_id=scenario.campaign_id)
    owners = {claim.key: [scenario.other.member_id] for claim in claims}
    scope = {"campaign_id": scenario.campaign_id, "reason": "The credits.", "keys": [claims[0].key]}
    db.run(settle_claims, scenario.staff, **scope, owners=owners)
    disclaimer = {"keys": [claims[1].key], "answer": NOT_OURS}
    db.run(answer_claims, scenario.one, **scenario.scope(scenario.one), **disclaimer)
    assert ["not listed as this company’s work" in message for message in list_errors()] == [True] * 3
    db.run(
        return_submission,
        scenario.staff,
        **scenario.scope(scenario.other),
        submission_id=other_submission.id,
        reason="Again.",
    )
    assert len(list_errors("3")) == 1  # disclaimed, although no other member lists it now
    assert "塩の道" in build_notice(scenario, scenario.one, submission.id, {exhibit.id: "4"})


def test_takedown_notice_for_another_members_submission_is_not_found(database, files):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, SALT)
    exhibit = add_exhibit(scenario, files, "動画「塩の道」", "https://x.example/1")
    for actor in (scenario.other, scenario.asked, scenario.stranger):
        with pytest.raises(NotFound):
            build_notice(scenario, actor, submission.id, {exhibit.id: "塩の道"})
        with pytest.raises(NotFound):
            db.read(
                takedowns.suggest_exhibits, actor, **scenario.scope(scenario.one), submission_id=submission.id
            )
    with pytest.raises(NotFound):  # another member's submission under the caller's member ID
        db.read(
            takedowns.suggest_exhibits,
            scenario.other,
            **scenario.scope(scenario.other),
            submission_id=submission.id,
        )


# --- the page -------------------------------------------------------------------------------------


def test_takedown_page_prefills_titles_and_offers_google_and_lumen_files(app, files):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, SALT)
    exhibit = add_exhibit(scenario, files, "動画「塩の道」", "https://x.example/1")
    path = f"/campaigns/{scenario.campaign_id}/exhibits/notice/{scenario.one.member_id}/{submission.id}"
    for client in (client_with_new_seat(app, scenario.one), client_with_new_seat(app, scenario.staff)):
        files_url = f"/campaigns/{scenario.campaign_id}/works/members/{scenario.one.member_id}/submissions/{submission.id}/files"
        assert f'href="{path}"' in client.get(files_url).text
        response = client.get(path)
        assert "塩の道</textarea>" in response.text
        for expected in ("https://x.example/1", "Sender and recipient", "You must send the notice yourself"):
            assert expected in text_of(page(response.text))
        download = submit(client, path, on=path, do="google", **{exhibit.id: "塩の道"})
        assert download.headers["Content-Disposition"] == 'attachment; filename="notice-google.txt"'
        assert download.text.endswith("\nhttps://x.example/1\n")
        assert (
            "塩の道"
            in submit(client, path, on=path, do="lumen", **{exhibit.id: "1"}).json["notice"][
                "works_attributes"
            ][0]["description"]
        )
        assert (
            submit(client, path, on=path, do="google").status_code == 422
        )  # prefilled titles count only if submitted
        rejected = submit(client, path, on=path, do="lumen", **{exhibit.id: "知らない題"})
        assert rejected.status_code == 422
        assert "“知らない題” is not in the works list" in text_of(page(rejected.text))


@pytest.mark.variation
def test_takedown_page_explains_that_an_exhibit_url_is_required(app, files):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, SALT)
    add_exhibit(scenario, files, "紙", None)
    path = f"/campaigns/{scenario.campaign_id}/exhibits/notice/{scenario.one.member_id}/{submission.id}"
    assert "A notice needs at least one exhibit with a URL." in text_of(
        page(client_with_new_seat(app, scenario.one).get(path).text)
    )
