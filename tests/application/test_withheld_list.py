"""Nothing that a competitor or the public receives depends on a withheld works list (invariant 6).

One campaign runs twice, with different withheld lists. The text of the pages, files and emails is compared
after masking times, IDs and digests.
"""

import re
import shutil
from datetime import timedelta

import pytest
from flask.testing import FlaskClient

from portal import db
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.signoffs.models import Visibility
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import WorkKind, WorkRow
from tests.support.app import create_test_app
from tests.support.audit import inventory, readers
from tests.support.audit.contents import read_emails
from tests.support.pdf.poppler import read_content
from tests.support.scenario import CONSENTS, build_scenario, start_of_minute
from tests.support.scenarios.works_lists import submit
from tests.support.sessions import client_for
from tests.support.tiers import SOAK

pytestmark = pytest.mark.integration

PUBLIC_LIST = (
    WorkRow("Paper Moon Waltz", identifiers=(parse_identifier("isrc", "JPZZ02600017"),)),
    WorkRow("Salt Road Nocturne", url="https://songs.example/salt"),
    WorkRow("Harbour Lanterns"),
)
UNRELATED_LIST = (WorkRow("Crimson Orchard", kind=WorkKind.book, published="1999"),)

VARIABLE_VALUES = re.compile(
    r"""
    [\w+/]{43,}=+ | [\w+/]{120,}                    # hashes and signatures in Base64
    | \d{4}-\d\d-\d\dT[\d:.]+ | \b\d\d?:\d\d(:\d\d)?  # times
    | \b[0-9a-f]{4,8}(\s+[0-9a-f]{4,8}\b){3,}       # digests in groups
    | [\w.+=-]{32,} | \b[0-9a-f]{8,}\b              # IDs, tokens and digests
    | \d+\ KB                                       # sizes of files that compress those values
    """,
    re.VERBOSE | re.ASCII,
)
REPETITIVE_URLS = None if SOAK else r"/passages/|/log/|[?&]sort="
"""Only the soak reads the page of each paragraph, log entry and sort order."""


def mask(text):
    return VARIABLE_VALUES.sub("…", text)


def read_pages(client, *starts):
    readers.run_worker(client.application)
    for url, response in readers.crawl(client, starts, full=True, skip=REPETITIVE_URLS):
        yield url, f"{response.status}\n{read_content(response.data)}"


def run_case(app, scenario, withheld_list):
    """Take a letter to publication. Yield the name and text of all that member 0 and the public receive."""
    installation, staff = app.extensions["rensho-installation"], scenario.staff
    competitor = scenario.signatories[scenario.member_ids[0]]
    client = client_for(app, competitor.person_id)
    starts = ("/", *(f"/campaigns/{scenario.campaign_id}/works{page}" for page in ("", "/claims")))
    scenario.submissions.clear()
    for row in inventory.list_rows("exhibit"):  # The scenario does not store its exhibits' files.
        installation.files.put(str(row.number).encode())
    exhibit = {
        "title": {"en": "A copied song"},
        "work": PUBLIC_LIST[0].title,
        "data": b"x",
        "file_name": "x.txt",
    }
    db.run(
        evidence.add_exhibit,
        staff,
        campaign_id=scenario.campaign_id,
        files=installation.files,
        captured_at=staff.at,
        **exhibit,
    )
    scenario.open("1", deadline=staff.at + timedelta(days=14), visibility=Visibility.names)
    submit(scenario, 0, *PUBLIC_LIST)
    submit(scenario, 1, *withheld_list)
    scenario.sign(1, consents=CONSENTS | {"naming": "unnamed", "listing": "withheld"})
    yield from read_pages(client, *starts)

    scenario.carry(0)
    scenario.countersign()
    issue = db.run(
        issuance.reserve_issue,
        staff,
        letter_id=scenario.letter_id,
        installation=installation,
        accept_empty_annex=True,
    )
    issuance.seal_issue(staff, issue_id=issue.id, installation=installation)
    db.run(letters.publish_issue, staff, issue_id=issue.id, confirmed=True)
    yield from read_pages(client, *starts, f"/issues/{issue.id}")
    yield from read_pages(FlaskClient(app), "/", f"/letters/{issue.reference}", f"/verify/{issue.reference}")

    emails = read_emails(app.extensions["rensho-settings"].outbox_dir)
    for mail in sorted(emails, key=lambda mail: mail.message["Subject"]):
        # Whether an export is announced by email depends on how long it took.
        if mail.to in inventory.list_emails(competitor.member_id) and "(.zip)" not in mail.message["Subject"]:
            parts = (part.get_payload(decode=True) for part in mail.message.walk() if not part.is_multipart())
            yield f"Email: {mail.message['Subject']}", "\n".join(map(read_content, parts))


def test_competitor_and_public_receive_the_same_whatever_a_withheld_list_holds(tmp_path, sqlite_template):
    start, runs = start_of_minute(), []
    for name, withheld_list in (("unrelated", UNRELATED_LIST), ("matching", PUBLIC_LIST)):
        database = db.Database(f"sqlite:///{shutil.copyfile(sqlite_template, tmp_path / f'{name}.db')}")
        db.set_database(database)
        try:
            scenario = build_scenario(officers=1, at=start)
            received = run_case(create_test_app(tmp_path / name), scenario, withheld_list)
            runs.append([(mask(source), mask(text)) for source, text in received])
        finally:
            db.set_database(None)
            database.dispose()

    for unrelated, matching in zip(*runs, strict=True):
        assert unrelated == matching
    assert any(source.startswith("Email") for source, _ in runs[1])
    assert any(source.endswith("letter.pdf") and PUBLIC_LIST[1].title in text for source, text in runs[1])
