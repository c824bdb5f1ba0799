"""Works list exports: formats, contents and access control."""

import csv
import io
import json
import zipfile
from urllib.parse import urlsplit

import pytest
import sqlalchemy as sa
from hypothesis import given
from hypothesis import strategies as st

from portal import db
from portal.core.digest import digest_of
from portal.core.errors import Conflict, NotFound
from portal.works import exports
from portal.works.fields.validation import WorkColumns
from portal.works.fields.work import CoOwner, OtherTitle, WorkKind, WorkRow
from portal.works.formats import tdmrep
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario

HOLDER = tdmrep.TdmRightsHolder("株式会社霧灯", "rights@mist.example")
FOLDER = WorkRow("塩の道", kind=WorkKind.film, url="https://mist.example/salt/", reserved=True)
PAGE = WorkRow("砂の手紙", kind=WorkKind.film, url="http://shop.mist.example/w?id=1", reserved=True)
NOT_RESERVED = WorkRow("風の地図", kind=WorkKind.film, url="https://mist.example/wind/", reserved=False)
UNSPECIFIED = WorkRow("雨の駅", kind=WorkKind.film, url="https://mist.example/rain/")
NO_URL = WorkRow("夜の市", kind=WorkKind.film, reserved=True)


def unzipped(data: bytes) -> dict[str, str]:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        assert archive.testzip() is None
        return {name: archive.read(name).decode() for name in archive.namelist()}


# --- TDMRep ---------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("url", "origin", "location"),
    [
        ("https://mist.example/salt/", "https://mist.example", "/salt/"),
        ("https://mist.example/salt", "https://mist.example", "/salt$"),
        ("https://mist.example", "https://mist.example", "/"),
        ("https://MIST.example:443/w?id=1#top", "https://mist.example", "/w?id=1$"),
        ("http://mist.example:8080/a/", "http://mist.example:8080", "/a/"),
        ("https://mist.example/a*b$/", "https://mist.example", "/a%2Ab%24/"),
        ("https://mist.example/塩", "https://mist.example", "/%E5%A1%A9$"),
        ("https://mist.example/%E5%A1%A9", "https://mist.example", "/%E5%A1%A9$"),
        ("https://例え.テスト/", "https://xn--r8jz45g.xn--zckzah", "/"),
    ],
)
def test_work_url_becomes_tdmrep_location_for_its_origin(url, origin, location):
    (site,) = tdmrep.group_by_site([url])
    assert (site.origin, site.locations) == (origin, (location,))


@pytest.mark.parametrize(
    "url",
    ["https://../x", "https://[::1/", "ftp://mist.example/", "https://a..b/", "https://x:99999/", "/x", ""],
)
def test_tdmrep_skips_invalid_urls(url):
    assert tdmrep.group_by_site([url]) == ()


def test_tdmrep_rules_are_grouped_by_site_most_specific_first():
    sites = tdmrep.group_by_site(
        [
            "https://b.example/",
            "https://b.example/long/",
            "http://b.example/x",
            "https://a.example/",
            "https://a.example/",
        ]
    )
    assert sites == (
        tdmrep.TdmSite("https://a.example", ("/",)),
        tdmrep.TdmSite("https://b.example", ("/long/", "/x$", "/")),
    )


@pytest.mark.variation
@given(st.lists(st.text("ab./:?#*$塩%@ \\", max_size=12).map("https://".__add__), max_size=5))
def test_tdmrep_archive_names_are_safe_for_any_url(urls):
    for name in unzipped(tdmrep.build_tdmrep_archive(urls, HOLDER, "en")):
        assert not name.startswith("/")
        assert ".." not in name.split("/")
        assert not set(name) & set("\\: ")


def test_tdmrep_archive_contains_rules_and_policy_for_each_site():
    files = unzipped(tdmrep.build_tdmrep_archive([FOLDER.url, PAGE.url], HOLDER, "en"))
    assert list(files) == [
        "README.txt",
        "mist.example/.well-known/tdmrep.json",
        "mist.example/policies/tdm-policy.json",
        "shop.mist.example/.well-known/tdmrep.json",
        "shop.mist.example/policies/tdm-policy.json",
    ]
    url = "https://mist.example/policies/tdm-policy.json"
    assert json.loads(files["mist.example/.well-known/tdmrep.json"]) == [
        {"location": "/salt/", "tdm-reservation": 1, "tdm-policy": url}
    ]
    assert json.loads(files["mist.example/policies/tdm-policy.json"]) == {
        "@context": ["http://www.w3.org/ns/odrl.jsonld", "http://www.w3.org/ns/tdmrep.jsonld"],
        "@type": "Offer",
        "profile": "http://www.w3.org/ns/tdmrep",
        "uid": url,
        "assigner": {
            "uid": "https://mist.example",
            "vcard:fn": "株式会社霧灯",
            "vcard:hasEmail": "mailto:rights@mist.example",
        },
        "permission": [{"action": "tdm:mine", "duty": [{"action": "obtainConsent"}]}],
    }
    assert "http://shop.mist.example/.well-known/tdmrep.json\n" in files["README.txt"]


def test_tdm_policy_omits_email_if_holder_has_none():
    (site,) = tdmrep.group_by_site([FOLDER.url])
    assert tdmrep.build_tdm_policy(site, tdmrep.TdmRightsHolder("Mist"))["assigner"] == {
        "uid": "https://mist.example",
        "vcard:fn": "Mist",
    }


# --- what is read from the lists --------------------------------------------------------------------


def load_content(
    scenario: WorksScenario, actor, kind="json", submission_id=None, of=None
) -> exports.WorksExportContent:
    scope = scenario.scope(of or actor)
    return db.read(exports.load_export_content, actor, **scope, submission_id=submission_id, kind=kind)


@pytest.mark.variation
def test_json_export_reproduces_submission_digest(database):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, MIST, ROCKET, FOLDER)
    for actor in (scenario.one, scenario.staff):
        export = load_content(scenario, actor, submission_id=submission.id, of=scenario.one)
        file = json.loads(exports.write_works_export(export, "json", "en"))
        assert (file["format"], file["count"], file["digest"]) == ("rensho/works/1", 3, submission.digest)
        assert digest_of({"format": file["format"], "rows": file["rows"]}) == submission.digest
        assert [row["title"] for row in file["rows"]] == [MIST.title, ROCKET.title, FOLDER.title]


def test_csv_and_xlsx_exports_escape_formulas_in_every_field():
    formula = "=1+1"
    texts = ("title", "title_ja", "title_en", "romanised", "reading", "url", "code", "notice", "reservation")
    rows = WorkColumns.from_rows(
        [
            WorkRow(
                **dict.fromkeys(texts, formula),
                co_owners=(CoOwner(formula),),
                other_titles=(OtherTitle(formula),),
            )
        ]
    )
    export = exports.WorksExportContent(rows, HOLDER)
    cells = [
        cell
        for line in csv.reader(
            io.StringIO(exports.write_works_export(export, "csv", "en").decode("utf-8-sig"))
        )
        for cell in line
    ]
    assert cells.count("'" + formula) == len(texts) + 2
    assert not any(cell.startswith(("=", "+", "-", "@")) for cell in cells)
    with zipfile.ZipFile(io.BytesIO(exports.write_works_export(export, "xlsx", "en"))) as book:
        assert b"<f>" not in b"".join(book.read(name) for name in book.namelist() if "sheet" in name)


def test_empty_list_exports_as_valid_json(database):
    scenario = make_works_scenario()
    assert (
        json.loads(exports.write_works_export(load_content(scenario, scenario.one), "json", "en"))["rows"]
        == []
    )


def test_tdmrep_export_includes_only_reserved_works_with_url(database):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, FOLDER, PAGE, NOT_RESERVED, UNSPECIFIED, NO_URL, MIST)
    submission = scenario.submit(scenario.one)
    for submission_id in (None, submission.id):
        scope = {**scenario.scope(scenario.one), "submission_id": submission_id}
        assert db.read(exports.summarize_export, scenario.one, **scope) == exports.WorksExportSummary(6, 3, 2)
        export = load_content(scenario, scenario.one, "tdmrep", submission_id)
        files = unzipped(exports.write_works_export(export, "tdmrep", "en"))
        declared = [
            rule["location"]
            for name, text in files.items()
            if name.endswith("tdmrep.json")
            for rule in json.loads(text)
        ]
        assert declared == ["/salt/", "/w?id=1$"]


@pytest.mark.variation
def test_tdmrep_export_without_eligible_works_is_rejected(database):
    scenario = make_works_scenario()
    scenario.fill(scenario.one, NOT_RESERVED, UNSPECIFIED, NO_URL)
    with pytest.raises(Conflict, match="no works with a URL that are opted out"):
        exports.write_works_export(load_content(scenario, scenario.one, "tdmrep"), "tdmrep", "en")


@pytest.mark.variation
def test_json_like_notice_text_is_not_counted_as_reservation(database):
    scenario = make_works_scenario()
    scenario.fill(
        scenario.one, WorkRow("x", url="https://x.example/", notice='"reserved":true', reserved=False)
    )
    scope = {**scenario.scope(scenario.one), "submission_id": None}
    assert db.read(exports.summarize_export, scenario.one, **scope) == exports.WorksExportSummary(1, 0, 0)


def test_export_is_denied_to_other_members_and_drafts_to_staff(database):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, MIST)
    for actor, submission_id in (
        (scenario.other, submission.id),
        (scenario.other, None),
        (scenario.stranger, submission.id),
        (scenario.staff, None),
    ):
        scope = {**scenario.scope(scenario.one), "submission_id": submission_id}
        for kind in exports.EXPORT_FORMATS:
            with pytest.raises(NotFound):
                db.read(exports.load_export_content, actor, **scope, kind=kind)
            with pytest.raises(NotFound):
                db.run(exports.enqueue_works_export, actor, **scope, kind=kind)
        with pytest.raises(NotFound):
            db.read(exports.summarize_export, actor, **scope)


# --- pages ----------------------------------------------------------------------------------------


def test_export_page_offers_every_format_and_counts_omitted_works(app):
    scenario = make_works_scenario()
    scenario.fill(scenario.other, WorkRow("canary", url="https://canary.example/", reserved=True))
    scenario.fill(scenario.one, FOLDER, PAGE, NOT_RESERVED, NO_URL)
    client, home = client_with_new_seat(app, scenario.one), f"/campaigns/{scenario.campaign_id}/works"
    assert f"{home}/files" in client.get(home).text
    response = client.get(f"{home}/files")
    text = text_of(page(response.text))
    for expected in (
        "Includes 2 works",
        "1 work has an opt-out but no URL",
        "1 work has not been opted out of text and data mining",
    ):
        assert expected in text
    for kind in exports.EXPORT_FORMATS:
        assert f'href="{home}/works.{kind}"' in response.text
        file = client.get(f"{home}/works.{kind}")
        assert file.headers["Content-Disposition"].startswith("attachment; filename=")
        assert file.mimetype == exports.EXPORT_FORMATS[kind].mimetype
        assert b"canary" not in file.data
    assert "canary" not in "".join(unzipped(client.get(f"{home}/works.tdmrep").data).values())
    assert client.get(f"{home}/works.exe").status_code == 404


@pytest.mark.variation
def test_export_page_explains_missing_tdmrep_when_nothing_is_reserved(app):
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, NOT_RESERVED)
    staff = client_with_new_seat(app, scenario.staff)
    home = f"/campaigns/{scenario.campaign_id}/works/members/{scenario.one.member_id}"
    assert f"{home}/submissions/{submission.id}/files" in staff.get(home).text
    response = staff.get(f"{home}/submissions/{submission.id}/files")
    assert f"{home}/submissions/{submission.id}.json" in response.text
    assert "tdmrep" not in response.text
    assert "There is nothing to export." in text_of(page(response.text))
    assert staff.get(f"{home}/submissions/{submission.id}.tdmrep").status_code == 409
    assert (
        client_with_new_seat(app, scenario.other).get(f"{home}/submissions/{submission.id}/files").status_code
        == 404
    )


def test_background_export_links_back_to_its_submission(app, monkeypatch):
    monkeypatch.setattr("portal.works.formats.spreadsheet.SMALL_ROWS", 1)
    scenario = make_works_scenario()
    submission = scenario.submit_works(scenario.one, FOLDER, PAGE)
    staff = client_with_new_seat(app, scenario.staff)
    path = f"/campaigns/{scenario.campaign_id}/works/members/{scenario.one.member_id}/submissions/{submission.id}"
    assert "will run in the background" in text_of(page(staff.get(f"{path}/files").text))
    assert submit(staff, f"{path}.json", on=f"{path}/files").status_code == 303
    with db.get_database().read.connect() as connection:
        (onward,) = connection.scalars(sa.text("SELECT onward FROM errand"))
    return_url = json.loads(onward)["path"]
    assert urlsplit(return_url).query == f"submission={submission.id}"
    assert staff.get(return_url).status_code == 200


def test_tdmrep_archive_entries_are_world_readable():
    with zipfile.ZipFile(io.BytesIO(tdmrep.build_reproducible_zip({"a/b.json": b"{}"}))) as archive:
        assert [entry.external_attr >> 16 & 0o777 for entry in archive.infolist()] == [0o644]
