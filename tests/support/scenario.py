"""Build a test campaign with members, users and a composed letter through the service functions.

Like a new installation, it is at Standard assurance and sends each company's signer a signature request.

These signers also have accounts, with which ``scenario.sign()`` answers. To answer through a personal link,
use `tests.support.scenarios.link_signer`. For companies without a named signer, or requests that the test
sends itself, call ``scenario.open(requests=False)``.

For a rule of Strict assurance, use the ``@STRICT`` mark or ``build_scenario(assurance="strict")``. Use
``@BOTH_LEVELS`` for signing, declining, withdrawing, revising, closing, countersigning and issuing.
"""

import re
from dataclasses import dataclass, field, replace
from datetime import UTC, date, datetime, timedelta
from types import SimpleNamespace

import pytest

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.digest import digest_bytes, digest_of
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.composition.brief import brief_from_toml
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from portal.drafting.wizard import examples
from portal.evidence import service as evidence
from portal.identity.people.service import create_person, get_people
from portal.letters.issuance import service as issuance
from portal.letters.service import get_issue
from portal.members.invitations.signers import Invitee
from portal.members.registry.service import create_member, set_association
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat
from portal.rehearsal.scenario import publish_working_copy
from portal.signoffs import service as signoffs
from portal.signoffs.answers.service import submit_signoff, withdraw_signoff
from portal.signoffs.consents import Naming
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.receipts.document import DisplayedDigests
from portal.signoffs.requests.service import request_signatures
from portal.signoffs.rounds import opening
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.freezing import freeze_for_issue
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.sign_on import supporters
from portal.works.dto import SubmissionView
from portal.works.submissions import latest
from portal.works.submissions.latest import (
    get_latest_submission,
    get_latest_submissions,
    get_latest_submissions_for,
)
from portal.works.submissions.summary import has_changed_since
from tests.support.actors import make_actor
from tests.support.arguments import make_submitted
from tests.support.db_snapshots import fill_or_restore
from tests.support.drafting.working_copy import load_working_copy
from tests.support.stubs import replace_function
from tests.support.tiers import get_marker_options

AT = datetime(2026, 11, 21, 9, tzinfo=UTC)
DEADLINE = AT + timedelta(days=14)
EXAMPLE = examples.load_example_brief("brief.toml", max(AT.date(), datetime.now(UTC).date()))
DUE = re.search(r"^deadline = (\S+)$", EXAMPLE, re.MULTILINE)[1]
"""The due date of the letter's demands. It must be in the future by wall time, which the pages use."""
LATER = (date.fromisoformat(DUE) + timedelta(weeks=4)).isoformat()
STAFF = (Role.case_manager, Role.counsel, Role.auditor, Role.administrator)
CATEGORIES = ("animation", "music", "games")
CONSENTS = {"text": True, "mandate": True, "naming": "public", "listing": "public", "corrections": True}

STRICT = pytest.mark.parametrize("assurance", ["strict"])
"""Marks a test whose `make_scenario` fixture builds an association at Strict assurance."""
BOTH_LEVELS = pytest.mark.parametrize("assurance", ["standard", "strict"])
"""Marks a test that runs once at each assurance level."""


@dataclass
class SignoffScenario:
    """A test campaign and helpers for acting on it. ``submissions`` stubs `portal.works`, by member id."""

    staff: Actor
    officers: list[Actor]
    member_ids: list[str]
    signatories: dict[str, Actor]
    deadline: datetime = DEADLINE
    campaign_id: str = ""
    letter_id: str = ""
    submissions: dict[str, SimpleNamespace] = field(default_factory=dict)
    round: object = None

    def open(self, rule="2/3", *, requests=True, **kw):
        """Open a round and send each signatory on its roll a signature request.

        Without *requests*, nobody is named as a signer, and the companies' users are notified instead.
        """

        def open_round(session, actor):
            terms = {"deadline": self.deadline, "notify": not requests, **kw}
            view = opening.open_round(session, actor, letter_id=self.letter_id, rule=rule, **terms)
            if requests:
                request_signatures(
                    session, actor, round_id=view.id, invitees=self._list_signers(session, view)
                )
            return view

        self.round = db.run(open_round, self.staff)
        return self.round

    def _list_signers(self, session, view):
        roll = {line.member_id for line in get_roll(session, view.id)}
        person_ids = {key: actor.person_id for key, actor in self.signatories.items() if key in roll}
        people = get_people(session, person_ids.values())
        return [
            Invitee(key, people[id_].name, people[id_].email, "en", "") for key, id_ in person_ids.items()
        ]

    def shown(self, member_id):
        """Return the digests that the member's signing page would display."""
        submission = self.submissions.get(member_id)
        if submission is not None and submission.state == "returned":
            submission = None
        return DisplayedDigests(
            self.round.revision_digest,
            submission.digest if submission else None,
            self.round.consent_digest,
            self.round.frame_digest,
        )

    def sign(self, member, decision="approve", *, key=None, at=None, shown=None, consents=None, **kw):
        member_id = self.member_ids[member] if isinstance(member, int) else member
        return db.run(
            submit_signoff,
            self.at(self.signatories[member_id], at),
            submitted=make_submitted(
                round_id=self.round.id,
                decision=decision,
                displayed_digests=shown or self.shown(member_id),
                key=key or new_id(),
                consents=consents or CONSENTS,
                **kw,
            ),
        )

    def withdraw(self, member, *, key=None, at=None, **more):
        actor = self.at(self.signatories[self.member_ids[member]], at)
        return db.run(withdraw_signoff, actor, round_id=self.round.id, key=key or new_id(), **more)

    def support(self, *organisations, **details):
        """Accept a sign-on answer from each organisation, and return the results."""
        shown = get_current_digests(self.now(), None)
        answers = [make_answer(name, shown, **details) for name in organisations]
        return db.run(supporters.accept_answers, self.staff, round_id=self.round.id, answers=answers)

    def carry(self, *who, **closing):
        """Sign for the members with these indexes (default: all), then close the round as carried."""
        for member in who or range(len(self.member_ids)):
            self.sign(member)
        return self.close(**closing)

    def countersign(self, officer=0):
        return db.run(
            countersign_letter,
            self.officers[officer],
            round_id=self.round.id,
            revision_digest=self.round.revision_digest,
            frame_digest=self.round.frame_digest,
        )

    def freeze(self):
        """Freeze the carried round for issue, and return its snapshot."""
        return db.run(freeze_for_issue, self.staff, letter_id=self.letter_id)

    def publish(self, note="A change.", change=None):
        if change:
            copy = load_working_copy(self.staff, self.letter_id)
            texts = {code: change(code, draft.text) for code, draft in copy.items()}
            versions = {code: draft.version for code, draft in copy.items()}
            db.run(
                working_copy.save_texts, self.staff, letter_id=self.letter_id, texts=texts, versions=versions
            )
        return publish_working_copy(self.staff, self.letter_id, note)

    def now(self):
        """Reload and return the current round."""
        self.round = db.read(signoffs.get_round, self.staff, round_id=self.round.id)
        return self.round

    @staticmethod
    def at(actor, when):
        """Return the actor at time *when*, with a fresh step-up authentication."""
        return actor if when is None else replace(actor, at=when, proof=StepUpProof(None, "", when))

    def close(self, **closing):
        self.round = db.run(close_round, self.staff, round_id=self.round.id, **closing)
        return self.round

    def reserve(self, installation, actor=None, **options):
        """Number the countersigned letter, even if it lists no works, and return the unsealed issue."""
        options |= {"letter_id": self.letter_id, "installation": installation, "accept_empty_annex": True}
        return db.run(issuance.reserve_issue, actor or self.staff, **options)

    def issue(self, installation, actor=None, **options):
        """Countersign, number and seal the carried letter, and return the issue."""
        self.countersign()
        actor = actor or self.staff
        reserved = self.reserve(installation, actor, **options)
        issuance.seal_issue(actor, issue_id=reserved.id, installation=installation)
        return db.read(get_issue, actor, reserved.id)

    def start_follow_up(self):
        """Turn to a new follow-up letter, whose working copy is the last round's text."""
        text = db.fetch(load_revision, self.round.revision_id).document
        self.letter_id = db.run(create_follow_up_letter, self.staff, letter_id=self.letter_id, text=text).id


def make_answer(organisation, shown, **details):
    answer = supporters.SignOnAnswer(
        organisation=organisation,
        location="Lyon, France",
        name="Camille Roux",
        title="Director",
        email=f"{new_alphabetic_id()}@supporter.example",
        language="en",
        naming=Naming.public,
        logo=None,
        displayed_digests=shown,
        confirmed_at=AT,
    )
    return replace(answer, **details)


def new_alphabetic_id():
    """Return a unique id without digits, so that a search for a number cannot match it by chance."""
    return new_id().translate(str.maketrans("0123456789", "ghijklmnop"))


def make_submission(count=3, number=1, state="submitted"):
    submission_id = new_id()
    return SimpleNamespace(
        id=submission_id,
        campaign_id="",
        member_id="",
        number=number,
        digest=digest_of([submission_id, count]),
        count=count,
        state=state,
        by_staff=False,
        submitted_at=AT,
    )


def start_of_minute():
    """Return a recent time that stays the same for a while, so that a scenario built at it can be copied."""
    return datetime.now(UTC).replace(second=0, microsecond=0)


def build_scenario(count=3, officers=2, at=AT, assurance="standard"):
    """Build an association, *count* members with a signatory each, their campaign and revision 1."""
    options = count, officers, at, assurance
    return fill_or_restore(("signoffs", *options), lambda: _build_scenario(*options))


def _build_scenario(count, officers, at, assurance):
    system = system_actor(at)

    def user(session, name, *roles, member_id=None, **seat):
        email = f"{new_alphabetic_id()}@example.example"
        person = create_person(session, system, email=email, name=name, language="en")
        add_seat(session, system, person_id=person.id, member_id=member_id, roles=roles, **seat)
        return make_actor(*roles, member_id=member_id, person_id=person.id, at=at, person_name=name)

    def make(session, actor):
        set_association(
            session,
            actor,
            names={"en": "Fictional Content Association", "ja": "一般社団法人架空コンテンツ協会"},
            code="FCA",
            address={"en": ["1 Example Street"], "ja": ["東京都架空区一丁目"]},
            contact="office@fca.example",
            settings={"assurance": assurance},
        )
        staff = replace(user(session, "事務 局子", *STAFF), person_name="試験 花子")
        title = {"en": "President", "ja": "代表理事"}
        officer_actors = [user(session, f"Officer {n}", Role.officer, title=title) for n in range(officers)]
        signatories = {}
        for n in range(count):
            row = MemberRow(
                names={"en": f"Company {n}, Inc.", "ja": f"株式会社第{n}社"},
                reading=f"ダイ{'アイウエオカキクケコ'[n % 10]}",
                category=CATEGORIES[n % 3],
                slug=f"company-{n}",
                weight=n % 3 + 1,
                contact_email=f"legal{n}@example.example",
            )
            member_id = create_member(session, actor, row=row).id
            signatories[member_id] = user(
                session, f"Signatory {n}", Role.signatory, member_id=member_id, authority="Director"
            )
        return staff, officer_actors, signatories

    staff, officer_actors, signatories = db.run(make, system)
    ids = list(signatories)
    scenario = SignoffScenario(staff, officer_actors, ids, signatories, at + (DEADLINE - AT))

    scenario.campaign_id, scenario.letter_id = db.run(create_test_campaign, staff, member_ids=ids)
    for member_id in ids:
        db.run(
            answer_invitation,
            system,
            campaign_id=scenario.campaign_id,
            member_id=member_id,
            join=True,
        )
        scenario.submissions[member_id] = make_submission()
    scenario.publish("First version.")
    return scenario


def create_test_campaign(session, actor, *, member_ids, brief=None):
    """Create a campaign that invites *member_ids*, with the brief's exhibits and unpublished letter."""
    campaign = campaigns.create_campaign(
        session,
        actor,
        title={"en": "Fable Video 2", "ja": "Fable Video 2"},
        addressee={"names": {"en": "Example Motion Labs, Inc.", "ja": "Example Motion Labs, Inc."}},
        summary={"en": "A case.", "ja": "ある案件。"},
    )
    invite_members(session, actor, campaign_id=campaign.id, member_ids=member_ids)
    brief = brief or brief_from_toml(EXAMPLE.encode())
    for exhibit in brief.exhibits:
        evidence.add_exhibit(
            session,
            actor,
            campaign_id=campaign.id,
            title=exhibit.title,
            captured_at=exhibit.captured_at,
            data=str(exhibit.number).encode(),
            file_name="clip.txt",
            files=SimpleNamespace(put=digest_bytes),
        )
    letter = drafting.create_letter(session, actor, campaign_id=campaign.id, brief=brief)
    return campaign.id, letter.id


@pytest.fixture
def make_scenario(monkeypatch, assurance):
    """Return a factory that builds a `SignoffScenario` in the current database.

    With *now*, its actors act at the current minute, as pages need, instead of at `AT`. With *stub_lists*, the
    queries for a company's latest works list read ``scenario.submissions``, and do not see a stored list.
    """

    def make(count=3, *, now=False, stub_lists=True, **kw):
        scenario = build_scenario(
            count, assurance=assurance, **{"at": start_of_minute() if now else AT, **kw}
        )
        if not stub_lists:
            scenario.submissions.clear()
            return scenario

        def get_latest(_session, _campaign_id, member_id):
            return scenario.submissions.get(member_id)

        def list_latest(session, campaign_id, member_ids=None):
            ids = scenario.submissions if member_ids is None else member_ids
            found = {id_: latest.get_latest_submission(session, campaign_id, id_) for id_ in ids}
            return {id_: submission for id_, submission in found.items() if submission}

        def has_changed(session, submission, at):
            return isinstance(submission, SubmissionView) and has_changed_since(session, submission, at)

        for query, stub in (
            (get_latest_submission, get_latest),
            (get_latest_submissions, list_latest),
            (get_latest_submissions_for, list_latest),
            (has_changed_since, has_changed),
        ):
            replace_function(monkeypatch, query, stub, outside="portal.works.")
        return scenario

    return make


@pytest.fixture
def scenario(request, database, make_scenario):
    """Return three members, two officers and revision 1. ``@pytest.mark.scenario(…)`` passes options."""
    if "app" in request.fixturenames:  # Build it with the application's keys and mailer.
        request.getfixturevalue("app")
    return make_scenario(**get_marker_options(request, "scenario"))


@pytest.fixture
def assurance() -> str:
    """Return the level of the shared scenario. Its `STRICT` and `BOTH_LEVELS` marks override this."""
    return "standard"


@pytest.fixture
def layout_9(monkeypatch):
    """Send letters in the last layout that omits staff's exhibits if they mention a secret."""
    monkeypatch.setattr("portal.core.letter.layouts.CURRENT", 9)
