"""A letter's Status page at each stage, its to-do list and the letter's tabs."""

from datetime import datetime, timedelta
from types import SimpleNamespace

import pytest

from portal import db
from portal.core.permissions import Role
from portal.correspondence import service as correspondence
from portal.correspondence.models import DeliveryChannel
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.composition.brief import brief_from_toml
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.members.invitations.signers import Invitee
from portal.members.setup.settings import resolve_time_zone
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import abandon_letter, cancel_round
from portal.status import progress, todo
from tests.bench.query_counter import commit_unrelated_write, count_queries
from tests.support.actors import make_actor
from tests.support.app import client_of, client_with_new_seat, create_test_app
from tests.support.databases import use_sqlite_copy
from tests.support.html_checks import links, page, text_of
from tests.support.rows import insert
from tests.support.scenario import DUE, EXAMPLE, build_scenario, start_of_minute
from tests.support.stubs import replace_function
from tests.support.works.sample_lists import make_works_scenario

DAY = timedelta(days=1)


def read_status(app, scenario, path=None, client=None):
    """Open the status page, by default as staff and through its tab, and return its parts."""
    client = client or client_of(app, scenario.staff)
    response = client.get(path or f"/campaigns/{scenario.campaign_id}/status", follow_redirects=True)
    assert response.status_code == 200
    root = page(response.text)
    main, nav = root.find(".//main"), root.find(".//nav[@class='within']")
    stage, todos = main.find(".//*[@aria-current='step']"), main.find(".//*[@id='to-do']")
    primary = main.findall(".//*[@class='btn']")
    return SimpleNamespace(
        path=response.request.full_path.rstrip("?"),
        text=text_of(main),
        main=main,
        stage=None if stage is None else text_of(stage),
        primary=[text_of(button) for button in primary],
        todos={} if todos is None else {text_of(link): link.get("href") for link in todos.iter("a")},
        nav=nav,
        tabs=[
            text_of(item.find("a") if item.find("a") is not None else item[0][0])
            for item in nav.find(".//ul")
        ],
    )


def build_recent_scenario(count=3):
    scenario = build_scenario(count, officers=1, at=start_of_minute())
    scenario.submissions.clear()
    return scenario


def list_invitees(scenario):
    return [
        Invitee(member_id, f"Signer {n}", f"signer@company-{n}.example", "en", "")
        for n, member_id in enumerate(scenario.member_ids)
    ]


def circulate(scenario):
    due = scenario.staff.at + 5 * DAY
    invitees = list_invitees(scenario)
    db.run(
        requests.request_comments, scenario.staff, letter_id=scenario.letter_id, invitees=invitees, due=due
    )


def open_round(scenario, rule="2/3", **options):
    return scenario.open(rule, deadline=scenario.staff.at + 10 * DAY, **options)


@pytest.mark.variation
def test_campaign_without_a_letter_offers_to_write_one(app):
    scenario = make_works_scenario()
    status = read_status(app, scenario, client=client_with_new_seat(app, scenario.staff))
    assert (status.stage, status.primary) == ("Draft", ["Write letter"])


def test_preview_of_an_invalid_draft_leads_to_the_editor(app):
    scenario = build_recent_scenario()
    draft = {"letter_id": scenario.letter_id}
    version = db.read(working_copy.get_working_copy, scenario.staff, **draft)["en"].version
    db.run(working_copy.save_texts, scenario.staff, **draft, texts={"en": "#"}, versions={"en": version})
    preview = f"/drafts/{scenario.letter_id}/preview.pdf"
    assert preview in links(read_status(app, scenario).main)
    assert (
        client_of(app, scenario.staff).get(preview).location.startswith(f"/drafts/{scenario.letter_id}/edit")
    )


@pytest.mark.variation
def test_circulated_letter_is_out_for_comments_until_it_is_sent(app):
    scenario = build_recent_scenario()
    circulate(scenario)
    status = read_status(app, scenario)
    assert (status.stage, status.primary) == ("Out for comments", ["Review and send"])
    assert "Comments due" in status.text
    assert "not been sent" not in status.text + client_of(app, scenario.staff).get("/").text
    open_round(scenario)
    assert read_status(app, scenario).stage == "Out for signature"


@pytest.mark.integration
def test_signing_stage_shows_progress_bar_deadline_and_primary_action_once(app):
    scenario = build_recent_scenario(4)
    open_round(scenario)
    scenario.sign(0)
    status = read_status(app, scenario)
    assert status.path == f"/rounds/{scenario.round.id}"
    assert status.nav.find(".//p") is None
    assert status.primary == []  # Reminders become the main action on the day after sending.
    assert [(bar.get("value"), bar.get("max")) for bar in status.main.iter("meter")] == [("1", "4")]
    assert status.main.find(".//{*}line").get("x1") == "75.0%"
    assert status.text.count("Deadline") == 1
    assert status.tabs == ["Status", "Letter", "Works", "Exhibits", "Correspondence", "More"]
    scenario.sign(1)
    scenario.sign(2)
    text = read_status(app, scenario).text
    assert "Quorum met" in text
    assert "Send reminders" in text


@pytest.mark.variation
@pytest.mark.parametrize(
    ("condition", "quorum"),
    [
        ({"kind": "share", "at_least": "2/3", "of": "roll", "by": "weight"}, None),
        ({"kind": "any", "of": [{"kind": "count", "at_least": 3}, {"kind": "count", "at_least": 1}]}, None),
        (
            {
                "kind": "all",
                "of": [{"kind": "declines_at_most", "at_most": 3}, {"kind": "count", "at_least": 2}],
            },
            2,
        ),
    ],
)
def test_quorum_marker_needs_a_required_number_of_signatures(database, condition, quorum):
    scenario = build_recent_scenario()
    open_round(scenario, condition)
    assert db.read(progress.get_campaign_status, scenario.staff, scenario.campaign_id).quorum == quorum


@pytest.mark.integration
def test_cancelled_round_returns_the_letter_to_draft_and_later_points_to_the_current_status(app):
    scenario = build_recent_scenario()
    first = open_round(scenario)
    db.run(cancel_round, scenario.staff, round_id=first.id, reason="Wrong recipient.")
    status = read_status(app, scenario)
    assert (status.stage, status.primary) == ("Draft", ["Review and send"])
    assert "Wrong recipient." in status.text
    for send_again, stage in ((circulate, "Out for comments"), (open_round, "Out for signature")):
        send_again(scenario)
        assert read_status(app, scenario).stage == stage
        earlier = read_status(app, scenario, f"/rounds/{first.id}")
        assert (earlier.stage, earlier.primary) == (None, ["View current status"])


def test_discarded_letter_shows_its_stage_and_offers_to_write_another(app):
    scenario = build_recent_scenario()
    db.run(abandon_letter, scenario.staff, letter_id=scenario.letter_id)
    status = read_status(app, scenario)
    assert (status.stage, status.primary) == ("Discarded", ["Write letter"])


@pytest.mark.integration
def test_campaign_urls_redirect_auditor_counsel_and_officer_to_status(app):
    scenario = build_recent_scenario()
    round_, campaign = open_round(scenario), f"/campaigns/{scenario.campaign_id}"
    for role in (Role.auditor, Role.counsel, Role.officer):
        reader = make_actor(role, at=scenario.staff.at)
        with db.transaction() as session:
            insert(session, "person", id=reader.person_id, language="en")
        client = client_with_new_seat(app, reader)
        board = read_status(app, scenario, f"{campaign}/status?q=Company+1&vote=missing", client)
        assert board.path == f"/rounds/{round_.id}?q=Company+1&vote=missing"
        about = read_status(app, scenario, campaign, client)
        assert (about.stage, about.primary) == ("Out for signature", [])
        assert {f"{campaign}/{path}" for path in ("figures", "correspondence")} <= {
            *links(about.nav),
            *links(about.main),
        }


@pytest.mark.integration
def test_polled_page_links_to_the_countersigning_form_instead_of_showing_it(app):
    scenario = build_recent_scenario()
    open_round(scenario)
    scenario.carry()
    officer, path = client_of(app, scenario.officers[0]), f"/rounds/{scenario.round.id}"
    assert read_status(app, scenario, client=officer).primary == ["Countersign and issue"]
    polled = officer.get(path, headers={"Rensho-Look": "live", "HX-Request": "true"}).text
    assert f'href="{path}">Review and countersign' in polled
    assert "your-countersignature" not in polled


def list_todos(scenario):
    status = db.read(progress.get_campaign_status, scenario.staff, scenario.campaign_id)
    return [str(item.message) for item in db.read(todo.get_campaign_todos, scenario.staff, status).all_items]


@pytest.mark.integration
def test_issued_letter_stays_on_status_while_its_supplement_is_a_todo(app_and_letter):
    app, issued = app_and_letter
    scenario, reference = issued.scenario, issued.letter.reference
    issued.start_supplement()
    supplement = scenario.open("1")
    status = read_status(app, scenario)
    assert (status.path, status.stage) == (f"/rounds/{issued.round.id}", "Issued")
    assert status.todos[f"Supplement to {reference}: Out for signature"] == f"/rounds/{supplement.id}"
    assert "Correspondence" in status.tabs
    issued.run(letters.withdraw_issue, reason="Settled.")
    status = read_status(app, scenario)
    assert (status.stage, status.todos) == ("Withdrawn", {})


@pytest.mark.variation
@pytest.mark.parametrize(("zone", "is_overdue"), [("Asia/Tokyo", True), ("America/Los_Angeles", False)])
def test_demand_is_overdue_by_the_date_in_the_associations_time_zone(
    app_and_letter, monkeypatch, zone, is_overdue
):
    app, issued = app_and_letter
    now = datetime.fromisoformat(f"{DUE}T20:00Z")
    monkeypatch.setattr("portal.correspondence.views.base.datetime", SimpleNamespace(now=now.astimezone))
    replace_function(monkeypatch, resolve_time_zone, lambda *_: zone)
    client = client_of(app, issued.scenario.staff)
    todos = read_status(app, issued.scenario, client=client).todos
    assert any("past its deadline" in text for text in todos) is is_overdue
    assert ("Overdue" in client.get("/").text) is is_overdue


@pytest.mark.variation
def test_failed_delivery_is_a_todo_until_a_later_one_succeeds(app_and_letter):
    _app, issued = app_and_letter
    scenario, reference = issued.scenario, issued.letter.reference
    assert list_todos(scenario) == [f"{reference} has been issued but not yet sent to the recipient."]

    def dispatch():
        prepared = issued.run(correspondence.prepare_delivery, channel=DeliveryChannel.email, to_text="Legal")
        db.run(
            correspondence.dispatch_delivery,
            scenario.staff,
            delivery_id=prepared.id,
            at=scenario.staff.at,
            tracking="<1@creators.example>",
        )
        return prepared.id

    first = dispatch()
    assert list_todos(scenario) == []
    db.run(
        correspondence.fail_delivery,
        scenario.staff,
        delivery_id=first,
        at=scenario.staff.at,
        note="Returned.",
    )
    assert list_todos(scenario) == [f"{reference} could not be delivered to Legal."]
    scenario.staff = scenario.at(scenario.staff, scenario.staff.at + DAY)
    dispatch()
    assert list_todos(scenario) == []


@pytest.mark.integration
def test_holds_are_no_longer_todos_after_issue(app_and_letter, monkeypatch):
    _app, issued = app_and_letter
    pending = SimpleNamespace(
        comments=0,
        holds=1,
        sign_on_requests=0,
        has_name_proposals=False,
        has_offers=False,
        has_offline_answers=False,
        has_correspondence=False,
    )
    monkeypatch.setattr(todo, "_query_pending", lambda *_args: [pending])
    assert list_todos(issued.scenario) == []
    brief = brief_from_toml(EXAMPLE.encode())
    db.run(
        drafting.create_letter, issued.scenario.staff, campaign_id=issued.scenario.campaign_id, brief=brief
    )
    assert list_todos(issued.scenario)[1:] == [
        "1 item is awaiting competition law review.",
    ]


def count_statements_by_stage(app, members):
    """Take a letter from comments to issue, and count the status page's SQL statements at each stage."""
    scenario, counts = build_recent_scenario(members), {}
    client = client_of(app, scenario.officers[0])

    def measure():
        status = read_status(app, scenario, client=client)  # Also warms the caches of the process.
        commit_unrelated_write(db.get_database())
        with count_queries() as queries:
            client.get(status.path)
        counts[status.stage] = queries.statements

    circulate(scenario)
    measure()
    open_round(scenario, requests=False)
    db.run(
        requests.request_signatures,
        scenario.staff,
        round_id=scenario.round.id,
        invitees=list_invitees(scenario),
    )
    scenario.sign(0)
    measure()
    scenario.carry(*range(1, members))
    measure()
    scenario.countersign()
    installation = app.extensions["rensho-installation"]
    reserved = scenario.reserve(installation)
    issuance.seal_issue(scenario.staff, issue_id=reserved.id, installation=installation)
    measure()
    return counts


@pytest.mark.integration
@pytest.mark.undisturbed
def test_statement_count_does_not_depend_on_the_number_of_companies(tmp_path, sqlite_template):
    counts = []
    for members in (4, 52):  # A page of the table has 50.
        (folder := tmp_path / str(members)).mkdir()
        with use_sqlite_copy(sqlite_template, folder):
            app = create_test_app(folder)
            counts.append(count_statements_by_stage(app, members))
    assert list(counts[0]) == ["Out for comments", "Out for signature", "Approved", "Issued"]
    # The three statements for earlier choices are skipped if nobody on the page has signed, and shared with
    # the officer's summary if the page shows every signatory. So can be the one for the rows' answers.
    # A statement per row would add at least 46.
    assert counts[1] == pytest.approx(counts[0], abs=4)
