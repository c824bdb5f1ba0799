"""What has been done before a journey begins, or is done by others meanwhile: through use cases, not by clicking."""

import sqlite3
import time
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from portal import db
from portal.core.actor import Actor, StepUpProof, system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting.composition import brief as briefs
from portal.drafting.wizard import examples
from portal.identity import service as identity
from portal.members import service as members
from portal.rehearsal import scenario
from portal.rehearsal.inputs import example_association
from portal.signoffs import service as signoffs
from portal.signoffs.quorum import evaluation
from tests.browser.site import Site
from tests.support.sessions import with_an_app

PASSWORD = "paper boats under the bridge"
LEGAL = frozenset({Role.signatory, Role.manager, Role.contributor})
NAME, EMAIL = "髙橋 直子", "naoko@takahashi-eizo.example"
STAFF_EMAIL, OFFICER_EMAIL = "sakura@alliance.example", "makoto@alliance.example"
COLLEAGUE_EMAIL = "kaede@alliance.example"


def an_association() -> None:
    given = example_association()["association"]
    db.run(
        members.set_association, system_actor(datetime.now(UTC)), names=given["names"], code=given["code"],
        address=given["address"], contact=given["contact"],
    )  # fmt: skip


def the_staff() -> Actor:
    """Somebody of the association who may do everything there but countersign."""
    return _seated(
        STAFF_EMAIL, "雲野 さくら", "事務局長", [Role.case_manager, Role.counsel, Role.administrator]
    )


def a_colleague() -> Actor:
    """Somebody else of the association who writes letters."""
    return _seated(COLLEAGUE_EMAIL, "月岡 楓", "法務担当", [Role.counsel])


def an_officer() -> Actor:
    return _seated(OFFICER_EMAIL, "星川 誠", "代表理事", [Role.officer])


def _seated(email: str, name: str, title: str, roles: list[Role]) -> Actor:
    act = system_actor(datetime.now(UTC))
    person = db.run(identity.create_person, act, email=email, name=name, language="en", password=PASSWORD)
    with_an_app(person.id)
    seat = db.run(
        members.add_seat,
        act,
        person_id=person.id,
        member_id=None,
        roles=roles,
        title={"ja": title},
        authority=title,
    )
    return scenario.acting(seat, datetime.now(UTC))


def the_example() -> briefs.Brief:
    """The brief that ships with the portal, with its four exhibits."""
    return briefs.read_toml(examples.example("brief.toml", datetime.now(UTC).date()).encode(), "brief.toml")


def the_brief() -> briefs.Brief:
    """The example's, by somebody who has captured nothing yet: what it says is believed, and no exhibit is named."""
    brief = the_example()
    facts = tuple(replace(one, basis=briefs.Basis.belief, exhibits=()) for one in brief.facts)
    return replace(brief, facts=facts, exhibits=())


def a_member_is_asked_and_invited(staff: Actor) -> str:
    """A member is entered, asked to take part in a campaign, and its legal department invited; the campaign's id."""
    row = members.MemberRow(
        names={"en": "Takahashi Eizo Inc.", "ja": "髙橋映像株式会社"}, reading="タカハシエイゾウ", category="animation",
        country="JP", slug="takahashi", contact_email=EMAIL,
    )  # fmt: skip
    member = db.run(members.create_member, staff, row=row)
    campaign = scenario.set_up_campaign(staff, the_brief(), [member.id], "gojuon")
    db.run(
        members.invite, staff, email=EMAIL, name=NAME, roles=LEGAL, member_id=member.id, language="en",
        title={"ja": "法務部長"}, authority="法務部長",
    )  # fmt: skip
    return campaign.id


def a_draft_is_published(staff: Actor, campaign_id: str) -> drafting.RevisionView:
    return scenario.publish_draft(_now(staff), campaign_id, the_brief(), "The first revision.")


def a_vote_is_opened(staff: Actor, revision: drafting.RevisionView) -> signoffs.RoundView:
    """Two thirds of the members, eight days from now."""
    rule = {"kind": "share", "at_least": "2/3", "of": "roll", "by": "members"}
    return db.run(
        signoffs.open_round, _now(staff), letter_id=revision.letter_id, rule=evaluation.parse_rule(rule),
        deadline=datetime.now(UTC) + timedelta(days=8),
    )  # fmt: skip


def _now(act: Actor) -> Actor:
    """The same person, a little later."""
    now = datetime.now(UTC)
    return replace(act, at=now, proof=StepUpProof(None, "", now))


def mailed_link(portal: Site, email: str) -> str:
    """The link in the newest invitation that was mailed to *email*; waits until it is there."""
    until = time.monotonic() + 60
    while not (token := _invitation_to(portal, email)):
        assert time.monotonic() < until, f"no invitation came by mail to {email}"
        time.sleep(0.2)
    return f"{portal.url}/invitation/{token}"


def _invitation_to(portal: Site, email: str) -> str | None:
    for path in sorted((portal.folder / "outbox").glob("*.eml"), reverse=True):  # the newest first
        if email.encode() in path.read_bytes():  # reading a whole message takes much longer
            found = scenario.mailed_invitation(path)
            if found is not None and found[0] == email:
                return found[1]
    return None


def the_only(portal: Site, table: str) -> str:
    """The id of the one row of *table*."""
    with sqlite3.connect(portal.folder / "rensho.db", timeout=10) as database:
        ((found,),) = database.execute(f"SELECT id FROM {table}").fetchall()
    return str(found)
