"""Two entries of one member become one: what goes over, what stays, and what stands against it."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import StepUpProof, step_up_binding, system_actor
from portal.core.errors import (
    Conflict,
    Forbidden,
    NotFound,
    PortalError,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.permissions import Permission, Role
from portal.correspondence import service as correspondence
from portal.correspondence.models import Inquiry
from portal.dashboard import member_merge
from portal.members import service as members
from portal.members.models import Invitation, InvitationState, Member, Merged, Seat, Sister
from portal.signoffs import member_merge as signoff_member_merge
from portal.signoffs import service as signoffs
from portal.signoffs import tally
from portal.works import repository
from portal.works import service as works
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from portal.works.models import DraftWork, InvalidRow, Submission, UndoRecord, WorksList
from tests.conftest import make_act
from tests.members.conftest import inbox  # noqa: F401 - mail goes into a folder
from tests.signoffs.stage import AT, DEADLINE, build_scenario

pytestmark = pytest.mark.usefixtures("inbox")


@pytest.fixture
def stage(database):
    """Three members that take part, with a signatory each; the second was entered twice: the third."""
    return build_scenario(3)


@pytest.fixture
def lite(database):
    return build_scenario(3)


def ids(stage):
    return {"kept_id": stage.member_ids[1], "twin_id": stage.member_ids[2]}


def plan(stage, **change):
    return db.read(member_merge.preview_member_merge, stage.staff, **{**ids(stage), **change})


def merge(stage, **change):
    given = {**ids(stage), **change}
    return db.run(member_merge.merge_members, stage.staff, shown=plan(stage, **change).digest, **given)


def row_of(model, key):
    return db.read(lambda session, _act: session.get(model, key), system_actor(AT))


def rows_where(model, *where):
    """In the order of their keys."""
    return db.read(
        lambda session, _act: session.scalars(
            sa.select(model).where(*where).order_by(*model.__table__.primary_key)
        ).all(),
        system_actor(AT),
    )


def titled(*titles):
    return [
        WorkRow(
            title=one, title_ja=one, title_en="", romanised="", reading="", kind=WorkKind.tv, published="2001"
        )
        for one in titles
    ]


def fill(stage, place, *given, submit=None):
    """A list of works, or of titles for some."""
    act = stage.signatories[stage.member_ids[place]]
    where = {"campaign_id": stage.campaign_id, "member_id": stage.member_ids[place]}
    rows = [one if isinstance(one, WorkRow) else titled(one)[0] for one in given]
    db.run(works.replace_rows, act, rows=rows, **where)
    if submit:
        view = db.read(works.get_works_list, act, **where)
        db.run(works.submit_list, act, consent=submit, shown=view.version, **where)


def list_of(stage, place):
    found = rows_where(
        WorksList, WorksList.campaign_id == stage.campaign_id, WorksList.member_id == stage.member_ids[place]
    )
    return found[0] if found else None


def titles_of(row):
    return [one.title for one in rows_where(DraftWork, DraftWork.list_id == row.id)]


def everything():
    """All rows of all tables, as text."""

    def read(session, _act):
        return {
            table.name: sorted(repr(row) for row in session.execute(sa.select(table)))
            for table in db.Base.metadata.sorted_tables
        }

    return db.read(read, system_actor(AT))


def words(found):
    return " | ".join(str(one) for one in found)


# --- what goes over -------------------------------------------------------------------------------


def test_people_and_invitations_go_over(stage):
    kept, twin = ids(stage).values()
    system = system_actor(AT)
    signatory = stage.signatories[twin].person_id
    db.run(
        members.invite_person,
        stage.staff,
        email="kaori@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=twin,
    )
    before = plan(stage).moving
    assert "User Signatory 2 (keeps the same roles" in words(before.moves)
    assert "Signing authority for Signatory 2 must be verified again" in words(before.moves)
    assert "The invitation to kaori@twin.example" in words(before.moves)
    merge(stage)
    assert db.read(members.list_seats, system, member_id=twin) == ()
    seats = {one.person_id: one for one in db.read(members.list_seats, system, member_id=kept)}
    assert signatory in seats
    assert Role.signatory in seats[signatory].granted
    assert Role.signatory not in seats[signatory].roles, "an authority is nobody's to hand on"
    assert [one.email for one in rows_where(Invitation, Invitation.member_id == kept)] == [
        "kaori@twin.example"
    ]
    assert rows_where(Seat, Seat.member_id == twin)[0].ended_at is not None


def test_whoever_sits_at_both_keeps_the_authority_of_the_entry_that_stays(stage):
    kept, twin = ids(stage).values()
    system = system_actor(AT)
    person = stage.signatories[kept].person_id
    db.run(members.add_seat, system, person_id=person, member_id=twin, roles=[Role.manager])
    db.run(
        members.invite_person,
        stage.staff,
        email="new@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=twin,
    )
    db.run(
        members.invite_person,
        stage.staff,
        email="new@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=kept,
    )
    assert "The invitation to new@twin.example will be revoked." in words(plan(stage).moving.moves)
    merge(stage)
    (seat,) = [one for one in db.read(members.list_seats, system, member_id=kept) if one.person_id == person]
    assert seat.roles >= {Role.signatory, Role.manager}
    states = {
        one.member_id: one.state for one in rows_where(Invitation, Invitation.email == "new@twin.example")
    }
    assert states == {kept: InvitationState.pending, twin: InvitationState.revoked}


def test_identifiers_fill_what_the_entry_lacks(stage):
    kept, twin = ids(stage).values()

    def differ(session, _act):
        one, other = session.get(Member, kept), session.get(Member, twin)
        one.slug, one.names, one.contact_email = "first", {"ja": "株式会社第1社"}, ""
        other.corporate_number, other.lei = "7000012050002", "529900T8BM49AURSDO55"

    db.run(differ, system_actor(AT))
    merge(stage)
    one, other = row_of(Member, kept), row_of(Member, twin)
    assert (one.slug, one.corporate_number, one.lei) == ("first", "7000012050002", "529900T8BM49AURSDO55")
    assert one.names == {"ja": "株式会社第1社", "en": "Company 2, Inc."}
    assert one.contact_email == "legal2@example.example"
    assert (other.slug, other.corporate_number, other.lei) == ("company-2", None, None)
    assert other.left_at == AT
    slugs = db.read(
        lambda session, _act: members.find_by_slug(session, ["first", "company-2"]), system_actor(AT)
    )
    assert slugs == {"first": kept, "company-2": kept}
    assert db.read(members.resolve_merged_member, system_actor(AT), member_id=twin) == kept
    (earlier,) = db.read(members.list_merged_entries, stage.staff, member_id=kept)
    assert (earlier.member.id, earlier.at, earlier.by) == (twin, AT, "事務 局子")
    found = db.read(members.list_members, stage.staff, search="Company")
    assert [view.id for view in found] == [stage.member_ids[0], kept]


@pytest.mark.parametrize(
    ("kept_state", "twin_state", "then", "twin_then"),
    [
        ("joined", "joined", "joined", "left"),
        ("invited", "joined", "joined", "left"),
        (None, "joined", "joined", "left"),
        (None, "invited", "invited", None),
        ("joined", "invited", "joined", None),
        ("declined", "invited", "declined", None),
        (None, "declined", None, "declined"),
        ("joined", "declined", "joined", "declined"),
    ],
)
def test_the_part_in_campaigns_goes_over(stage, kept_state, twin_state, then, twin_then):
    from portal.campaigns.models import Participation, ParticipationState

    kept, twin = ids(stage).values()

    def begin(session, _act):
        for member_id, state in ((kept, kept_state), (twin, twin_state)):
            row = session.get(Participation, (stage.campaign_id, member_id))
            if state is None:
                session.delete(row)
            else:
                row.state = ParticipationState(state)

    db.run(begin, system_actor(AT))
    merge(stage)
    found = {
        one.member_id: one.state.value
        for one in db.read(
            lambda session, _act: campaigns.list_participants(session, stage.campaign_id), system_actor(AT)
        )
    }
    assert (found.get(kept), found.get(twin)) == (then, twin_then)


def test_a_list_goes_over_as_a_draft(stage):
    kept, twin = ids(stage).values()
    fill(stage, 2, "星空", "宙", submit=WorkListing.addressee)
    before = plan(stage).moving
    assert "2 works in the campaign “Fable Video 2” (the list must be resubmitted)" in words(before.moves)
    assert "1 submitted works list" in words(before.stays)
    merge(stage)
    assert list_of(stage, 2) is None
    row = list_of(stage, 1)
    assert (row.state, titles_of(row)) == ("draft", ["星空", "宙"])
    (submission,) = rows_where(Submission, Submission.member_id == twin)
    assert submission.count == 2
    listed = db.read(
        lambda session, _act: works.get_latest_submissions(session, stage.campaign_id), system_actor(AT)
    )
    assert kept not in listed
    assert twin not in listed, "who is not in the campaign any more has no list in it"


def test_two_lists_become_one_without_repeating_a_work(stage):
    fill(stage, 1, "星空", "海", submit=WorkListing.addressee)
    fill(stage, 2, "星 空", "宙", submit=WorkListing.public)
    assert "1 work in the campaign" in words(plan(stage).moving.moves)
    merge(stage)
    row = list_of(stage, 1)
    assert (row.state, titles_of(row)) == ("draft", ["星空", "海", "宙"])
    consents = {one.title: one.consent for one in rows_where(DraftWork, DraftWork.list_id == row.id)}
    assert consents == {"星空": None, "海": None, "宙": "public"}
    assert list_of(stage, 2) is None
    assert rows_where(UndoRecord) == []


def test_a_list_that_lacks_nothing_stays_submitted(stage):
    fill(stage, 1, "星空", submit=WorkListing.addressee)
    fill(stage, 2, "星空")
    merge(stage)
    assert list_of(stage, 1).state == "submitted"
    assert list_of(stage, 2) is None


PHOTOGRAPH = WorkRow("無題", kind=WorkKind.photograph, published="2001")
PAGE = replace(PHOTOGRAPH, title="岸", url="https://twin.example/photographs")
SERIES = WorkRow("漂白", title_en="Bleaching Season 1", kind=WorkKind.tv, published="2019")
ISBNS = [(parse_identifier("isbn", one),) for one in ("9784088725093", "9784063842760")]


@pytest.mark.parametrize(
    ("own", "given", "new"),
    [
        ([replace(PHOTOGRAPH, code="b1")], [replace(PHOTOGRAPH, code="a1")], [0]),
        ([replace(PHOTOGRAPH, code="b1")], [PHOTOGRAPH], []),
        ([replace(PHOTOGRAPH, identifiers=ISBNS[0])], [replace(PHOTOGRAPH, identifiers=ISBNS[1])], [0]),
        ([SERIES], [replace(SERIES, title_en="Bleaching Season 2"), replace(SERIES, reading="ヒョウハク")], [0]),
        # one work of the list is one of the other's at most
        ([PHOTOGRAPH], [replace(PHOTOGRAPH, reading=one) for one in "アイウ"], [1, 2]),
        # an address or a number that several works have names none of them
        ([PAGE], [replace(PAGE, title=one) for one in "海山川"], [0, 1, 2]),
        ([replace(PAGE, title=one) for one in "海山川"], [PAGE], [0]),
        # what says just the same is the same, however many are called so
        ([replace(PHOTOGRAPH, code=str(n)) for n in range(30)], [replace(PHOTOGRAPH, code=str(n)) for n in range(31)], [30]),
    ],
)  # fmt: skip
def test_of_two_lists_no_work_is_lost(lite, own, given, new):
    fill(lite, 1, *own)
    fill(lite, 2, *given)
    merge(lite)
    found = [
        repository.to_work_row(one) for one in rows_where(DraftWork, DraftWork.list_id == list_of(lite, 1).id)
    ]
    assert found[len(own) :] == [given[at] for at in new]


def one_to_mend(stage, place):
    """Row 1 of those that wait to be mended in the list."""
    row = InvalidRow(list_id=list_of(stage, place).id, number=1, line=2, cells={"kind": "?"}, problems=[])
    db.run(lambda session, _act: session.add(row), system_actor(AT))


def test_rows_to_mend_go_over_and_stay(stage):
    """They open a list that was submitted, and undoing its last change does not take them away."""
    fill(stage, 1, "星空", "海")
    act = stage.signatories[ids(stage)["kept_id"]]
    where = {"campaign_id": stage.campaign_id, "member_id": ids(stage)["kept_id"]}
    one_to_mend(stage, 1)
    version = list_of(stage, 1).version
    db.run(works.save_row, act, **where, cells={WorkField.title_main: "宙"}, mends=1, shown=version)
    db.run(works.submit_list, act, **where, consent=WorkListing.public, shown=list_of(stage, 1).version)
    fill(stage, 2, "星空")
    one_to_mend(stage, 2)
    sentence = "1 row with errors in the campaign “Fable Video 2” (the list must be resubmitted)"
    assert sentence in words(plan(stage).moving.moves)
    merge(stage)
    row = list_of(stage, 1)
    assert (row.state, row.version, titles_of(row)) == ("draft", version + 2, ["星空", "海", "宙"])
    assert [one.list_id for one in rows_where(InvalidRow)] == [row.id]
    assert rows_where(UndoRecord) == []


def test_inquiries_and_the_group_go_over(stage):
    kept, twin = ids(stage).values()
    db.run(correspondence.raise_inquiry, stage.signatories[twin], campaign_id=stage.campaign_id, text="Look.")
    db.run(members.add_affiliate, stage.staff, member_id=twin, sister_id=stage.member_ids[0])
    assert "1 enquiry about AI output" in words(plan(stage).moving.moves)
    merge(stage)
    assert [one.member_id for one in rows_where(Inquiry)] == [kept]
    assert {one.member_id for one in rows_where(Sister)} == {kept, stage.member_ids[0]}


def test_a_group_of_the_two_is_none_afterwards(stage):
    kept, twin = ids(stage).values()
    db.run(members.add_affiliate, stage.staff, member_id=twin, sister_id=kept)
    merge(stage)
    assert rows_where(Sister) == []


# --- what stands against it -----------------------------------------------------------------------


def differing(stage, **values):
    def change(session, _act):
        for name, (one, other) in values.items():
            setattr(session.get(Member, stage.member_ids[1]), name, one)
            setattr(session.get(Member, stage.member_ids[2]), name, other)

    db.run(change, system_actor(AT))


def refused(stage, sentence, **change):
    before = everything()
    assert sentence in words(plan(stage, **change).moving.refusals)
    with pytest.raises((Conflict, NotFound)):
        merge(stage, **change)
    assert everything() == before


def test_two_companies_are_not_merged(lite):
    differing(lite, corporate_number=("7000012050002", "3010001076738"))
    refused(lite, "have different identifiers")


def test_nor_with_two_leis(lite):
    differing(lite, lei=("529900T8BM49AURSDO55", "5493001KJTIIGC8Y1R12"))
    refused(lite, "have different identifiers")


def test_nor_a_company_with_an_association(lite):
    differing(lite, kind=("company", "association"))
    refused(lite, "cannot merge an association with a company")


def test_nor_into_one_that_left(lite):
    differing(lite, left_at=(AT, None))
    refused(lite, "has left the association")


def test_nor_with_itself(lite):
    refused(lite, "Select a different member", twin_id=lite.member_ids[1])


def test_nor_twice(lite):
    merge(lite)
    refused(lite, "has already been merged")
    refused(lite, "has already been merged", kept_id=lite.member_ids[0])
    refused(lite, "has already been merged", kept_id=lite.member_ids[2], twin_id=lite.member_ids[0])


def test_nor_with_contrary_answers(lite):
    db.run(
        campaigns.end_participation, lite.signatories[lite.member_ids[1]], campaign_id=lite.campaign_id,
        member_id=lite.member_ids[1],
    )  # fmt: skip
    refused(lite, "and the other that it declined")


def test_nor_during_a_vote(lite):
    lite.open()
    refused(lite, "is included in an ongoing vote on revision 1")


def test_nor_before_a_carried_letter_is_out(lite):
    lite.submissions.clear()
    lite.open()
    lite.carry()
    refused(lite, "is included in an ongoing vote on revision 1")
    lite.countersign(0)
    lite.freeze()
    merge(lite)
    assert "1 answer, recorded under the member’s name at the time" in words(
        db.read(
            lambda s, _a: signoff_member_merge.plan_signoff_merge(s, twin_id=lite.member_ids[2]),
            system_actor(AT),
        ).stays
    )


def test_a_vote_that_was_sent_back_does_not_block_a_merge(lite):
    lite.submissions.clear()
    lite.open()
    lite.carry()
    db.run(signoffs.return_letter_to_drafting, lite.officers[0], round_id=lite.round.id, reason="Too soft.")
    merge(lite)


@pytest.mark.parametrize("carried", [False, True])
def test_a_superseded_vote_does_not_block_a_merge(lite, carried):
    lite.submissions.clear()
    lite.open()
    if carried:
        lite.carry()
    lite.publish(change=lambda _language, text: f"{text}\n\nWe insist.\n")
    merge(lite)


def test_a_letter_given_up_stands_against_nothing(lite):
    lite.open()
    db.run(signoffs.abandon_letter, lite.staff, letter_id=lite.letter_id)
    merge(lite)


def test_an_entry_that_is_not_there(lite):
    with pytest.raises(NotFound):
        plan(lite, twin_id="0" * 32)
    with pytest.raises(NotFound):
        plan(lite, kept_id="0" * 32)


# --- who, and on what he looked -------------------------------------------------------------------


def test_what_was_shown_is_what_is_done(lite):
    shown = plan(lite).digest
    db.run(
        members.invite_person, lite.staff, email="new@twin.example", name="", roles=[Role.viewer],
        member_id=lite.member_ids[2],
    )  # fmt: skip
    before = everything()
    with pytest.raises(StaleDataError):
        db.run(member_merge.merge_members, lite.staff, shown=shown, **ids(lite))
    assert everything() == before


def test_it_needs_a_proof_bound_to_the_pair_and_the_plan(lite):
    shown = plan(lite).digest
    given = ids(lite)

    def with_proof(about, minutes=0):
        proof = StepUpProof(Permission.member_merge, about, AT - timedelta(minutes=minutes))
        return replace(lite.staff, proof=proof)

    right = step_up_binding(given["kept_id"], given["twin_id"], shown)
    for act in (
        replace(lite.staff, proof=None),
        with_proof(step_up_binding(given["twin_id"], given["kept_id"], shown)),
        with_proof(step_up_binding(given["kept_id"], given["twin_id"], "another")),
        with_proof(right, minutes=6),
        replace(lite.staff, proof=StepUpProof(Permission.seat_manage, right, AT)),
    ):
        with pytest.raises(StepUpRequiredError):
            db.run(member_merge.merge_members, act, shown=shown, **given)
    db.run(member_merge.merge_members, with_proof(right), shown=shown, **given)
    assert rows_where(Merged)[0].into_id == given["kept_id"]


@pytest.mark.parametrize("role", [Role.officer, Role.counsel, Role.auditor, Role.manager, Role.signatory])
def test_who_may_not(lite, role):
    member_id = lite.member_ids[1] if role in {Role.manager, Role.signatory} else None
    act = make_act(role, member_id=member_id, at=AT)
    with pytest.raises(Forbidden):
        db.read(member_merge.preview_member_merge, act, **ids(lite))
    with pytest.raises(Forbidden):
        db.run(member_merge.merge_members, act, shown="", **ids(lite))


# --- at one moment --------------------------------------------------------------------------------


def test_a_vote_that_opens_at_that_moment_and_the_merge_take_turns(stage):
    """Either the vote has the entry on its roll and the merge is refused, or the roll is without it."""
    from tests.letters.issuance.test_races import Meeting, together

    shown = plan(stage).digest
    with Meeting(2, patience=0.3).held():
        opened, merged = together(
            lambda: db.run(
                signoffs.open_round, stage.staff, letter_id=stage.letter_id, rule="2/3", deadline=DEADLINE
            ),
            lambda: db.run(member_merge.merge_members, stage.staff, shown=shown, **ids(stage)),
        )
    assert not isinstance(opened, PortalError), opened
    roll = {
        one.member_id
        for one in db.read(
            lambda session, _act: tally.get_roll(session, opened.id),
            system_actor(AT),
        )
    }
    twin = ids(stage)["twin_id"]
    assert (twin in roll) == isinstance(merged, PortalError)
    assert (row_of(Merged, twin) is None) == isinstance(merged, PortalError)


# --- the same name, the same number ---------------------------------------------------------------


def test_the_same_number_is_refused_with_the_member_that_has_it(lite):
    differing(lite, corporate_number=("7000012050002", None))
    row = members.MemberRow(
        names={"en": "Anew Inc.", "ja": ""}, reading="アニュー", category="games", slug=None,
        corporate_number="7000012050002",
    )  # fmt: skip
    with pytest.raises(members.DuplicateMemberError) as caught:
        db.run(members.create_member, lite.staff, row=row)
    assert caught.value.member_id == lite.member_ids[1]
    with pytest.raises(ValidationError):
        db.run(members.create_member, lite.staff, row=replace(row, corporate_number="123"))


@pytest.mark.parametrize(
    ("name", "found"),
    [
        ("株式会社第1社", True),
        ("㈱第1社", True),
        ("株式会社第１社", True),
        ("COMPANY 1, INC.", True),
        ("company 1, inc", True),
        ("第1社株式会社", False),
        ("Company 1 Holdings, Inc.", False),
        ("Company", False),
        ("", False),
    ],
)
def test_the_same_name_is_found(lite, name, found):
    alike = db.read(members.find_members_by_name, lite.staff, names=[name])
    assert ([one.id for one in alike] == [lite.member_ids[1]]) is found
    assert db.read(members.find_members_by_name, lite.staff, names=[name], besides=lite.member_ids[1]) == ()
