"""Fixtures and helpers for a round whose members have real works lists."""

import io
import zipfile
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.signoffs import tally
from portal.worker import make_worker
from portal.works.claims.service import mark_joint
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import reopen_list, replace_rows
from portal.works.submissions.service import submit_list
from tests.support.client import submit as submit_form
from tests.support.installations import open_test_installation
from tests.support.issuing import preview_record
from tests.support.scenarios.voting_site import Site
from tests.support.table_imports import read_csv
from tests.support.works.sample_lists import list_matches

TWO_WORKS = {"kind": "works_at_least", "at_least": 2}
OLD, SECRET, NEW = (
    WorkRow(title, kind=WorkKind.film, published="2020") for title in ("Old Film", "Secret Plan", "New Dawn")
)


@pytest.fixture
def lists_site(app, scenario):
    return Site(app, scenario)


@pytest.fixture
def draft_record(tmp_path, scenario):
    """Return a function that builds the letter's record and works as issuing would."""
    installation = open_test_installation(tmp_path / "installation")
    return lambda: preview_record(scenario.staff, scenario.round.id, installation)


@pytest.fixture
def schedule(draft_record):
    return lambda: {work.title: work for work in draft_record()[1]}


def run_as(scenario, member, use_case, **arguments):
    member_id = scenario.member_ids[member]
    actor = scenario.signatories[member_id]
    return db.run(use_case, actor, campaign_id=scenario.campaign_id, member_id=member_id, **arguments)


def edit(scenario, member, *rows):
    run_as(scenario, member, reopen_list)
    run_as(scenario, member, replace_rows, rows=rows)


def submit(scenario, member, *rows):
    edit(scenario, member, *rows)
    scenario.submissions[scenario.member_ids[member]] = run_as(
        scenario, member, submit_list, consent="public"
    )


def list_claim_keys(scenario, member):
    return [claim.key for claim in run_as(scenario, member, list_matches)]


def share(scenario, row):
    """Have the first two members list *row* and declare it jointly owned."""
    for member in (0, 1):
        submit(scenario, member, row)
    for member in (0, 1):
        run_as(scenario, member, mark_joint, keys=list_claim_keys(scenario, member))


def get_verdict(scenario):
    return db.fetch(tally.get_verdict, scenario.round.id, scenario.staff.at)


def export_listings(site):
    """Select Export all, and return each work's listings by title, in the order of the companies' files."""
    staff = site.client(site.scenario.staff)
    task_url = submit_form(staff, f"/campaigns/{site.scenario.campaign_id}/tables", on="/account").location
    make_worker(site.app.extensions["rensho-installation"]).drain(datetime.now(UTC) + timedelta(seconds=1))
    listings = {}
    with zipfile.ZipFile(io.BytesIO(staff.get(f"{task_url}/file").data)) as archive:
        for name in sorted(name for name in archive.namelist() if name.startswith("works/")):
            for row in read_csv(archive.read(name)):
                listings.setdefault(row["Title"], []).append(row["Listing"])
    return listings
