"""The demo: fictional users halfway through a vote, created only once."""

import tomllib
from collections import Counter
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import list_participants
from portal.config.settings import Settings
from portal.core.actor import system_actor
from portal.core.errors import PortalError
from portal.core.permissions import Role
from portal.correspondence.service import get_correspondence
from portal.identity.accounts import disable_account
from portal.identity.login import service as login
from portal.identity.login.service import complete_second_step
from portal.identity.mfa.demo_authenticator import list_demo_codes
from portal.identity.mfa.verification import SubmittedCredentials
from portal.identity.sessions import load_session
from portal.letters.installation import Installation, open_installation
from portal.members.invitations.service import create_first_administrator, list_invitations
from portal.members.registry.service import list_members, set_association
from portal.members.seats.service import seat_for_session
from portal.notifications import delivery, mailer
from portal.rehearsal import demo, demo_letter, scenario
from portal.rehearsal.inputs import EXAMPLE
from portal.signoffs import service as signoffs
from portal.signoffs.rounds.frame import get_assurance
from portal.signoffs.tally import get_tally, get_verdict
from portal.tasks.service import list_unseen_tasks
from portal.works.submissions.latest import get_latest_submission
from tests.support.actors import make_actor, system_now
from tests.support.factories import NON_DEMO_PASSWORD, make_demo_account

EXAMPLE_MEMBERS = tomllib.loads((EXAMPLE / "association.toml").read_text(encoding="utf-8"))["member"]


@pytest.fixture
def installation(tmp_path, database):
    settings = Settings(data_dir=tmp_path / "data", database_url="", secret_key="k" * 32, demo=True)
    mailer.configure_mailer(delivery.create_mailer(settings))
    return open_installation(settings)


def count_rows(database: db.Database) -> dict[str, int]:
    with database.read.connect() as connection:
        tables = [name for name in db.Base.metadata.tables if name != "throttle"]
        return {
            name: connection.exec_driver_sql(f'SELECT count(*) FROM "{name}"').scalar() for name in tables
        }


@pytest.mark.integration
def test_demo_data_is_created_once_and_sign_in_hints_are_returned_each_time(
    installation: Installation, database
):
    lines = demo.ensure_demo_data(datetime.now(UTC), installation)
    before = count_rows(database)
    assert before["member"] == len(EXAMPLE_MEMBERS) + 3
    assert before["signoff"] > 0
    assert demo.ensure_demo_data(datetime.now(UTC), installation) == lines
    assert count_rows(database) == before

    staff = make_actor(Role.case_manager)
    all_campaigns = db.read(campaigns.list_campaigns, staff)
    assert sorted(campaign.collects_works for campaign in all_campaigns) == [False, False, True, True]
    letter = next(campaign for campaign in all_campaigns if "store fees" in campaign.title["en"])
    (round_,) = db.read(signoffs.list_campaign_rounds, staff, campaign_id=letter.id)
    rounds = [db.read(signoffs.list_campaign_rounds, staff, campaign_id=one.id)[0] for one in all_campaigns]
    assert {get_assurance(one.frame) for one in rounds} == {"standard"}
    assert db.read(lambda session, actor: get_tally(session, round_.id, actor.at), staff).unanswered == 1

    today = datetime.now(UTC).date()
    cases = [db.read(get_correspondence, staff, campaign_id=one.id, today=today) for one in all_campaigns]
    outcomes = [(status.assessment, status.overdue) for case in cases for status in case.demands]
    assert outcomes == [("met", False), ("refused", False), ("unanswered", True)]

    buttons_hint, password_hint, link_hint, sign_on_hint = lines
    assert "http://localhost:8000/sign-on/" in sign_on_hint
    assert before["sign_on_request"] == 4
    assert demo_letter.SIGNER_EMAIL in link_hint
    assert "http://localhost:8000/sign-in" in buttons_hint
    for detail in (demo.STAFF_EMAIL, scenario.PASSWORD, "http://localhost:8000/inbox/authenticator"):
        assert detail in password_hint
    assert "デモ用ユーザー" in demo.ensure_demo_data(datetime.now(UTC), installation, language="ja")[0]
    behind_proxy = replace(installation, settings=replace(installation.settings, trusted_proxies=1))
    (warning,) = demo.ensure_demo_data(datetime.now(UTC), behind_proxy)
    assert "RENSHO_TRUSTED_PROXIES" in warning

    users = db.read(demo.list_sign_in_users, system_actor(datetime.now(UTC)))
    assert not any(db.read(list_unseen_tasks, make_actor(person_id=user.id)) for user in users)
    roles = {user.email: sign_in(user.email, scenario.PASSWORD) for user in users}
    assert Role.case_manager in roles[demo.STAFF_EMAIL]
    assert Role.officer in roles[demo.OFFICER_EMAIL]
    assert all(Role.signatory in roles[address] for address in demo.FEATURED_EMAILS)


def sign_in(address: str, password: str) -> frozenset[Role]:
    """Sign in and return the roles of the user's active seat."""
    actor = system_actor(datetime.now(UTC))
    step = login.sign_in(actor, email=address, password=password)
    code = next(entry.code for entry in db.read(list_demo_codes, actor) if entry.email == address)
    signed_in = complete_second_step(actor, token=step.token, answer=SubmittedCredentials(code=code or ""))
    view = db.read(lambda session, _actor: load_session(session, signed_in.token, actor.at), actor)
    assert view is not None
    seat, _ = db.read(lambda session, _actor: seat_for_session(session, view.person_id, view.seat_id), actor)
    assert seat is not None
    return seat.roles


@pytest.mark.integration
def test_demo_vote_and_invitations_are_open_and_each_member_is_in_its_configured_state(
    installation: Installation,
):
    campaign_id = demo.create_demo_data(datetime.now(UTC), installation)
    staff = make_actor(Role.case_manager, Role.auditor)
    states = {row["names"]["en"]: row["state"] for row in EXAMPLE_MEMBERS}
    expected = Counter(states.values())
    assert min(expected[state] for state in ("signed", "declined", "submitted", "joined", "invited")) > 0

    participants = db.read(lambda session, _actor: list_participants(session, campaign_id), staff)
    name_of = {item.id: item.names["en"] for item in db.read(list_members, staff)}
    joined = {name_of[item.member_id] for item in participants if item.state == "joined"}
    assert joined == {name for name, state in states.items() if state != "invited"}

    (round_,) = db.read(signoffs.list_campaign_rounds, staff, campaign_id=campaign_id)
    assert round_.state == "open"
    assert round_.deadline > staff.at
    verdict = db.read(lambda session, actor: get_verdict(session, round_.id, actor.at), staff)
    assert not verdict.reached
    assert verdict.missing
    assert (verdict.tally.approved, verdict.tally.declined) == (expected["signed"], expected["declined"])
    submitted = {
        name_of[item.member_id]
        for item in participants
        if db.read(
            lambda session, _actor, item=item: get_latest_submission(session, campaign_id, item.member_id),
            staff,
        )
    }
    assert submitted == {
        name for name, state in states.items() if state in {"signed", "declined", "submitted"}
    }

    invitations = [
        item
        for member in db.read(list_members, staff)
        for item in db.read(list_invitations, staff, member_id=member.id)
    ]
    assert invitations
    assert not [item.email for item in invitations if item.state == "pending" and item.expired(staff.at)]


def add_association() -> None:
    db.run(
        set_association,
        system_now(),
        names={"en": "Harbour Guild", "ja": "港組合"},
        code="HG",
        address={"en": ["1 Quay Street"], "ja": ["港町1"]},
        contact="office@association.example",
    )


def add_invitation() -> None:
    db.run(create_first_administrator, system_now(), email="real@association.example", name="Real Admin")


def add_user() -> None:
    make_demo_account("real@association.example", password=NON_DEMO_PASSWORD, demo_authenticator=False)


def add_user_with_a_demo_address() -> None:
    make_demo_account(demo.STAFF_EMAIL, password=NON_DEMO_PASSWORD, demo_authenticator=False)


def add_disabled_user() -> None:
    person_id = make_demo_account(
        "real@association.example", password=NON_DEMO_PASSWORD, demo_authenticator=False
    )
    db.run(disable_account, system_now(), person_id=person_id)


def add_user_then_demo_account() -> None:
    """Reproduce a real installation to which an earlier version added the demo."""
    add_user()
    make_demo_account(demo.STAFF_EMAIL)


@pytest.mark.integration
@pytest.mark.parametrize(
    "add_real_data",
    [
        add_association,
        add_invitation,
        add_user,
        add_user_with_a_demo_address,
        add_disabled_user,
        add_user_then_demo_account,
    ],
)
def test_demo_is_rejected_on_a_real_installation_and_changes_nothing(
    installation: Installation, database, add_real_data
):
    add_real_data()
    before = count_rows(database)
    with pytest.raises(PortalError) as caught:
        demo.ensure_demo_data(datetime.now(UTC), installation)
    for language in ("en", "ja"):
        assert str(installation.settings.data_dir) in caught.value.message.render(language)
        assert "RENSHO_DATA" in caught.value.message.render(language)
    assert count_rows(database) == before


@pytest.mark.parametrize(
    "change",
    [{"password": NON_DEMO_PASSWORD}, {"demo_authenticator": False}],
    ids=["password", "authenticator"],
)
def test_a_demo_is_still_recognised_after_a_visitor_changed_it(installation: Installation, database, change):
    make_demo_account(demo.STAFF_EMAIL, **change)
    add_user()
    before = count_rows(database)
    assert "/sign-in" in demo.ensure_demo_data(datetime.now(UTC), installation)[0]
    assert count_rows(database) == before


@pytest.mark.variation
def test_demo_account_warning_names_enabled_accounts_with_the_published_password(installation: Installation):
    add_user_with_a_demo_address()
    assert demo.check_demo_accounts(system_now()) is None

    make_demo_account(demo.FEATURED_EMAILS[0], password=NON_DEMO_PASSWORD)
    exposed = {
        demo.OFFICER_EMAIL: make_demo_account(demo.OFFICER_EMAIL, demo_authenticator=False),
        "renamed@alliance.example": make_demo_account("renamed@alliance.example"),
    }
    warning = demo.check_demo_accounts(system_now())
    assert warning.params["emails"] == ", ".join(exposed)
    assert "use a publicly known password" in str(warning)
    assert all("rensho person disable EMAIL" in warning.render(language) for language in ("en", "ja"))

    for person_id in exposed.values():
        db.run(disable_account, system_now(), person_id=person_id)
    assert demo.check_demo_accounts(system_now()) is None
