"""The table of companies for members with accounts: progress, last contact, reminders and export."""

import csv
import io
import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.members.invitations.service import create_invitation
from portal.members.models import Seat
from portal.notifications.models import Message
from portal.signoffs.rounds import reminders
from portal.signoffs.rounds.closing import close_due_rounds
from portal.status import filters
from portal.status.company_table import load_all_companies
from portal.status.last_contact import get_last_contacts
from portal.status.progress import get_campaign_status
from tests.support.app import create_test_app
from tests.support.client import submit
from tests.support.databases import use_sqlite_copy
from tests.support.drafting.discussion import store_read_confirmation
from tests.support.factories import configure
from tests.support.rows import execute
from tests.support.scenario import build_scenario
from tests.support.sessions import client_for

NOW = datetime.now(UTC)
DAY = timedelta(days=1)


class Voting:
    """A campaign with a vote in progress, and a staff client."""

    def __init__(self, app, count, **options):
        self.scenario = build_scenario(count, at=NOW - 3 * DAY)
        self.scenario.submissions.clear()
        self.scenario.staff = self.scenario.at(self.scenario.staff, NOW - 2 * DAY)
        self.scenario.open("2/3", deadline=NOW + 4 * DAY, **options)
        self.client = client_for(app, self.scenario.staff.person_id)
        self.path = f"/campaigns/{self.scenario.campaign_id}"

    def board(self):
        status = db.read(get_campaign_status, self.scenario.staff, self.scenario.campaign_id)
        return db.read(load_all_companies, self.scenario.staff, status)[0]

    def contacts(self):
        """Return each member's last contact, in scenario order."""
        board = self.board()
        by_member = db.read(get_last_contacts, self.scenario.staff, board)
        return [by_member[member_id] for member_id in self.scenario.member_ids]

    def names(self, query=""):
        """Return the numbers of the members listed on the board."""
        return [int(n) for n in re.findall(r'(?s)<th scope="row">.*?Company (\d+),', self.text(query))]

    def text(self, query=""):
        return self.client.get(f"{self.path}/status{query}", follow_redirects=True).text


@pytest.fixture
def voting(app):
    return Voting(app, 3)


def test_board_shows_each_members_progress(voting):
    scenario = voting.scenario
    scenario.sign(0, at=NOW - DAY)
    scenario.sign(1, "decline", reason="No.", at=NOW - DAY)
    store_read_confirmation(
        scenario.signatories[scenario.member_ids[2]],
        scenario.round.revision_id,
    )
    progress = {line.member_id: line.progress for line in voting.board().lines}
    assert [progress[member_id] for member_id in scenario.member_ids] == ["approved", "declined", "read"]


@pytest.mark.variation
def test_last_contact_is_the_later_of_email_and_member_action(voting):
    scenario = voting.scenario
    assert [contact.code for contact in voting.contacts()] == ["signoffs/request"] * 3
    scenario.sign(0, at=NOW - DAY)  # the receipt has the same timestamp
    db.run(
        reminders.send_manual_reminder_batch,
        scenario.at(scenario.staff, NOW),
        round_id=scenario.round.id,
        member_ids=scenario.member_ids[1:2],
    )
    contacts = voting.contacts()
    assert [contact.code for contact in contacts] == ["approved", "signoffs/reminder", "signoffs/request"]
    assert [len(contact.reminders) for contact in contacts] == [0, 1, 0]
    assert "1 reminder" in voting.text()


@pytest.mark.variation
def test_bounced_email_is_flagged_until_another_is_sent(voting):
    scenario = voting.scenario
    with db.get_database().write.begin() as connection:
        connection.execute(
            sa.text("UPDATE message SET state = 'bounced', secret = NULL WHERE recipient = :to"),
            {"to": _signatory_email(scenario, 1)},
        )
    assert [bool(contact.lost) for contact in voting.contacts()] == [False, True, False]
    assert voting.names("?vote=lost") == [1]
    assert voting.names() == [1, 0, 2]
    assert "Bounced" in voting.text()
    assert _signatory_email(scenario, 1) in voting.text()
    db.run(reminders.send_manual_reminder_batch, scenario.at(scenario.staff, NOW), round_id=scenario.round.id)
    assert voting.names("?vote=lost") == []


def _signatory_email(scenario, n):
    params = {"id": scenario.signatories[scenario.member_ids[n]].person_id}
    with db.get_database().readers() as session:
        return session.scalar(sa.text("SELECT email FROM person WHERE id = :id"), params)


@pytest.mark.integration
def test_reminder_route_reminds_selected_members(voting):
    scenario = voting.scenario
    scenario.sign(0)
    assert voting.names("?vote=missing") == [1, 2]
    assert voting.names("?vote=answered") == [0]
    path = f"/rounds/{scenario.round.id}/reminders"
    fields = {"member": scenario.member_ids[1]}
    response = submit(voting.client, path, on="/account", **fields)
    assert response.headers["Location"] == f"/rounds/{scenario.round.id}"
    assert "Reminder sent to 1 company." in voting.text()
    submit(voting.client, path, on="/account", **fields)
    assert (
        "No reminders were sent. 1 company was skipped because it was reminded in the last 24 hours."
        in voting.text()
    )
    submit(voting.client, path, on="/account")
    assert "Select at least one member to remind" in voting.text()
    submit(voting.client, path, on="/account", all="yes")
    assert [len(contact.reminders) for contact in voting.contacts()] == [0, 1, 1]


@pytest.mark.integration
def test_lapsed_vote_still_shows_missing_approvals_after_new_vote_opens(voting):
    scenario, rounds_url = voting.scenario, f"/drafts/{voting.scenario.letter_id}/rounds"
    scenario.sign(0)
    close_due_rounds(scenario.at(scenario.staff, NOW + 5 * DAY))
    assert "The quorum was not met by the deadline" in voting.text()
    first = scenario.round.id
    scenario.open("2/3", deadline=NOW + 9 * DAY)
    assert "The quorum was not met by the deadline" not in voting.text()
    text = voting.client.get(rounds_url).text
    assert text.index("Signing round 2") < text.index("Signing round 1")
    assert "1 more signature" in text.split("Signing round 1")[1]
    assert "1 more signature" in voting.client.get(f"/rounds/{first}").text


def test_board_csv_export_applies_the_current_filter(voting):
    voting.scenario.sign(0)
    rows = list(
        csv.DictReader(
            io.StringIO(voting.client.get(f"{voting.path}/board.csv?vote=missing").data.decode("utf-8-sig"))
        )
    )
    assert [row["name_en"] for row in rows] == ["Company 1, Inc.", "Company 2, Inc."]
    assert {row["last_contact"] for row in rows} == {"signoffs/request"}
    assert len(voting.client.get(f"{voting.path}/board.csv").data.splitlines()) == 4


@pytest.mark.integration
def test_board_query_count_is_independent_of_member_count(tmp_path, sqlite_template):
    counts = []
    for members in (2, 9):
        folder = tmp_path / str(members)
        folder.mkdir()
        with use_sqlite_copy(sqlite_template, folder):
            app = create_test_app(folder)
            voting = Voting(app, members)
            voting.scenario.sign(0)
            db.run(
                reminders.send_scheduled_reminders,
                system_actor(NOW + 2 * DAY),
                round_id=voting.scenario.round.id,
            )
            voting.text()  # warm the per-process caches
            counts.append(_count_statements(voting))
    assert counts[0] == counts[1]


def _count_statements(voting):
    count = []
    listener = lambda *_args: count.append(1)  # noqa: E731 - removal needs the same object
    sa.event.listen(db.get_database().read, "before_cursor_execute", listener)
    voting.text()
    sa.event.remove(db.get_database().read, "before_cursor_execute", listener)
    return len(count)


@pytest.mark.variation
def test_table_lists_one_page_of_members(voting, monkeypatch):
    build = filters.build_table_spec
    monkeypatch.setattr(filters, "build_table_spec", lambda status: replace(build(status), size=2))
    assert [voting.names(f"?page={number}") for number in (1, 2)] == [[0, 1], [2]]
    assert f'rel="next" href="/rounds/{voting.scenario.round.id}?page=2#companies"' in voting.text()


@pytest.mark.integration
def test_row_button_reminds_users_with_accounts_or_says_why_not(app):
    voting = Voting(app, 3, requests=False)
    scenario = voting.scenario
    scenario.sign(0)
    signed, missing = (f"/drafts/{scenario.letter_id}/signers/{id_}/link" for id_ in scenario.member_ids[:2])
    assert (signed in voting.text(), missing in voting.text()) == (False, True)
    submit(voting.client, missing, on="/account")
    assert "A reminder is on its way to the company." in voting.text()
    submit(voting.client, signed, on="/account")
    assert "Nothing was sent, because no answer is outstanding" in voting.text()
    configure(vote_reminders_most=1)
    submit(voting.client, missing, on="/account")
    assert "Nothing was sent, because this company has reached the reminder limit." in voting.text()
    assert [len(contact.reminders) for contact in voting.contacts()] == [0, 1, 0]


def test_invitee_without_an_account_is_shown_with_the_state_of_the_invitation(app):
    voting = Voting(app, 3, requests=False)
    scenario, email = voting.scenario, "new@company-2.example"
    member_id = scenario.member_ids[2]
    execute(sa.update(Seat).where(Seat.member_id == member_id).values(ended_at=NOW))
    submit(voting.client, f"/drafts/{scenario.letter_id}/signers/{member_id}/link", on="/account")
    assert "Nothing was sent, because this company has no signer." in voting.text()
    invitee = {"email": email, "name": "Noa Kim", "roles": {Role.contributor}, "language": "en"}
    db.run(create_invitation, scenario.staff, member_id=member_id, authority="", by_staff=True, **invitee)
    execute(sa.update(Message).where(Message.recipient == email).values(state="bounced", secret=None))
    assert [(signer.email, signer.email_state) for signer in voting.contacts()[2].signers] == [
        (email, "bounced")
    ]
    assert voting.names() == [2, 0, 1]


@pytest.mark.variation
def test_withdrawal_before_issue_is_the_last_activity(voting):
    voting.scenario.sign(0)
    voting.scenario.withdraw(0)
    (line,) = [line for line in voting.board().lines if line.member_id == voting.scenario.member_ids[0]]
    assert line.did == "answer_withdrawn"
    assert line.is_missing
