"""Merging duplicate members: what is moved, what stays, and what blocks a merge."""

from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.participation import end_participation, list_participants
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
from portal.correspondence.inquiries import raise_inquiry
from portal.correspondence.models import Inquiry
from portal.members.affiliates import add_affiliate
from portal.members.invitations.service import invite_person
from portal.members.member_merge import list_merged_entries, resolve_merged_member
from portal.members.models import Invitation, InvitationState, Member, Merged, Seat, Sister
from portal.members.registry.service import (
    DuplicateMemberError,
    create_member,
    find_by_slug,
    find_members_by_name,
    list_members,
)
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat, list_seats
from portal.people import member_merge
from portal.signoffs import member_merge as signoff_member_merge
from portal.signoffs.countersigning.service import return_letter_to_drafting
from portal.signoffs.rounds.closing import abandon_letter
from portal.signoffs.rounds.opening import open_round
from portal.signoffs.rounds.queries import get_roll
from portal.works import repository
from portal.works.fields.columns import WorkField
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import WorkKind, WorkListing, WorkRow
from portal.works.lists.service import get_works_list, replace_rows, save_row
from portal.works.models import DraftWork, InvalidRow, Submission, UndoRecord, WorksList
from portal.works.submissions.latest import get_latest_submissions
from portal.works.submissions.service import submit_list
from tests.support.actors import make_actor
from tests.support.scenario import AT, DEADLINE

pytestmark = [pytest.mark.usefixtures("inbox"), pytest.mark.scenario(stub_lists=False)]


def merge_ids(scenario):
    return {"kept_id": scenario.member_ids[1], "twin_id": scenario.member_ids[2]}


def preview(scenario, **change):
    return db.read(member_merge.preview_member_merge, scenario.staff, **{**merge_ids(scenario), **change})


def merge(scenario, **change):
    arguments = {**merge_ids(scenario), **change}
    return db.run(
        member_merge.merge_members,
        scenario.staff,
        expected_digest=preview(scenario, **change).digest,
        **arguments,
    )


def get_row(model, key):
    return db.read(lambda session, _actor: session.get(model, key), system_actor(AT))


def rows_where(model, *where):
    """Return the matching rows in primary key order."""
    return db.read(
        lambda session, _actor: session.scalars(
            sa.select(model).where(*where).order_by(*model.__table__.primary_key)
        ).all(),
        system_actor(AT),
    )


def make_work_rows(*titles):
    return [
        WorkRow(
            title=title,
            title_ja=title,
            title_en="",
            romanised="",
            reading="",
            kind=WorkKind.tv,
            published="2001",
        )
        for title in titles
    ]


def fill(scenario, index, *entries, submit=None):
    """Replace a member's works list with the given rows or titles, and optionally submit it."""
    actor = scenario.signatories[scenario.member_ids[index]]
    target = {"campaign_id": scenario.campaign_id, "member_id": scenario.member_ids[index]}
    rows = [item if isinstance(item, WorkRow) else make_work_rows(item)[0] for item in entries]
    db.run(replace_rows, actor, rows=rows, **target)
    if submit:
        view = db.read(get_works_list, actor, **target)
        db.run(submit_list, actor, consent=submit, expected_version=view.version, **target)


def get_list(scenario, index):
    rows = rows_where(
        WorksList,
        WorksList.campaign_id == scenario.campaign_id,
        WorksList.member_id == scenario.member_ids[index],
    )
    return rows[0] if rows else None


def get_titles(row):
    return [item.title for item in rows_where(DraftWork, DraftWork.list_id == row.id)]


def dump_database():
    """All rows of all tables, as text."""

    def read(session, _actor):
        return {
            table.name: sorted(repr(row) for row in session.execute(sa.select(table)))
            for table in db.Base.metadata.sorted_tables
        }

    return db.read(read, system_actor(AT))


def join_messages(messages):
    return " | ".join(str(message) for message in messages)


# --- what is moved ----------------------------------------------------------------------------------


@pytest.mark.both_databases
def test_merge_moves_users_and_invitations_but_not_signing_authority(scenario):
    survivor_id, duplicate_id = merge_ids(scenario).values()
    system = system_actor(AT)
    signatory = scenario.signatories[duplicate_id].person_id
    db.run(
        invite_person,
        scenario.staff,
        email="kaori@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=duplicate_id,
    )
    plan = preview(scenario).moving
    assert "User Signatory 2 (keeps the same roles" in join_messages(plan.moves)
    assert "Signing authority for Signatory 2 must be verified again" in join_messages(plan.moves)
    assert "The invitation to kaori@twin.example" in join_messages(plan.moves)
    merge(scenario)
    assert db.read(list_seats, system, member_id=duplicate_id) == ()
    seats = {item.person_id: item for item in db.read(list_seats, system, member_id=survivor_id)}
    assert signatory in seats
    assert Role.signatory in seats[signatory].granted
    assert Role.signatory not in seats[signatory].roles, "signing authority is not transferable"
    assert [item.email for item in rows_where(Invitation, Invitation.member_id == survivor_id)] == [
        "kaori@twin.example"
    ]
    assert rows_where(Seat, Seat.member_id == duplicate_id)[0].ended_at is not None


@pytest.mark.both_databases
def test_merge_combines_roles_and_revokes_duplicate_invitation(scenario):
    survivor, duplicate = merge_ids(scenario).values()
    system = system_actor(AT)
    person = scenario.signatories[survivor].person_id
    db.run(add_seat, system, person_id=person, member_id=duplicate, roles=[Role.manager])
    db.run(
        invite_person,
        scenario.staff,
        email="new@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=duplicate,
    )
    db.run(
        invite_person,
        scenario.staff,
        email="new@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=survivor,
    )
    assert "The invitation to new@twin.example will be revoked." in join_messages(
        preview(scenario).moving.moves
    )
    merge(scenario)
    (seat,) = [item for item in db.read(list_seats, system, member_id=survivor) if item.person_id == person]
    assert seat.roles >= {Role.signatory, Role.manager}
    states = {
        item.member_id: item.state for item in rows_where(Invitation, Invitation.email == "new@twin.example")
    }
    assert states == {survivor: InvitationState.pending, duplicate: InvitationState.revoked}


@pytest.mark.both_databases
def test_merge_fills_missing_identifiers_and_resolves_duplicate_to_survivor(scenario):
    survivor_id, duplicate_id = merge_ids(scenario).values()

    def set_fields(session, _actor):
        survivor, merged = session.get(Member, survivor_id), session.get(Member, duplicate_id)
        survivor.slug, survivor.names, survivor.contact_email = "first", {"ja": "株式会社第1社"}, ""
        merged.corporate_number, merged.lei = "7000012050002", "529900T8BM49AURSDO55"

    db.run(set_fields, system_actor(AT))
    merge(scenario)
    survivor, merged = get_row(Member, survivor_id), get_row(Member, duplicate_id)
    assert (survivor.slug, survivor.corporate_number, survivor.lei) == (
        "first",
        "7000012050002",
        "529900T8BM49AURSDO55",
    )
    assert survivor.names == {"ja": "株式会社第1社", "en": "Company 2, Inc."}
    assert survivor.contact_email == "legal2@example.example"
    assert (merged.slug, merged.corporate_number, merged.lei) == ("company-2", None, None)
    assert merged.left_at == AT
    slugs = db.read(lambda session, _actor: find_by_slug(session, ["first", "company-2"]), system_actor(AT))
    assert slugs == {"first": survivor_id, "company-2": survivor_id}
    assert db.read(resolve_merged_member, system_actor(AT), member_id=duplicate_id) == survivor_id
    (entry,) = db.read(list_merged_entries, scenario.staff, member_id=survivor_id)
    assert (entry.member.id, entry.at, entry.by) == (duplicate_id, AT, "事務 局子")
    listed = db.read(list_members, scenario.staff, search="Company")
    assert [view.id for view in listed] == [scenario.member_ids[0], survivor_id]


@pytest.mark.variation
@pytest.mark.parametrize(
    ("kept_state", "duplicate_state", "kept_after", "duplicate_after"),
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
def test_merge_transfers_campaign_participation(
    scenario, kept_state, duplicate_state, kept_after, duplicate_after
):
    from portal.campaigns.models import Participation, ParticipationState

    survivor, duplicate = merge_ids(scenario).values()

    def set_states(session, _actor):
        for member_id, state in ((survivor, kept_state), (duplicate, duplicate_state)):
            row = session.get(Participation, (scenario.campaign_id, member_id))
            if state is None:
                session.delete(row)
            else:
                row.state = ParticipationState(state)

    db.run(set_states, system_actor(AT))
    merge(scenario)
    states = {
        item.member_id: item.state.value
        for item in db.read(
            lambda session, _actor: list_participants(session, scenario.campaign_id), system_actor(AT)
        )
    }
    assert (states.get(survivor), states.get(duplicate)) == (kept_after, duplicate_after)


@pytest.mark.both_databases
def test_merge_moves_submitted_works_list_as_draft(scenario):
    survivor, duplicate = merge_ids(scenario).values()
    fill(scenario, 2, "星空", "宙", submit=WorkListing.addressee)
    plan = preview(scenario).moving
    assert "2 works for “Fable Video 2” (the list must be resubmitted)" in join_messages(plan.moves)
    assert "1 submitted works list" in join_messages(plan.stays)
    merge(scenario)
    assert get_list(scenario, 2) is None
    row = get_list(scenario, 1)
    assert (row.state, get_titles(row)) == ("draft", ["星空", "宙"])
    (submission,) = rows_where(Submission, Submission.member_id == duplicate)
    assert submission.count == 2
    submissions = db.read(
        lambda session, _actor: get_latest_submissions(session, scenario.campaign_id), system_actor(AT)
    )
    assert survivor not in submissions
    assert duplicate not in submissions, "a member that left the campaign has no list in it"


@pytest.mark.both_databases
def test_merge_combines_works_lists_without_duplicates(scenario):
    fill(scenario, 1, "星空", "海", submit=WorkListing.addressee)
    fill(scenario, 2, "星 空", "宙", submit=WorkListing.public)
    assert "1 work for" in join_messages(preview(scenario).moving.moves)
    merge(scenario)
    row = get_list(scenario, 1)
    assert (row.state, get_titles(row)) == ("draft", ["星空", "海", "宙"])
    consents = {item.title: item.consent for item in rows_where(DraftWork, DraftWork.list_id == row.id)}
    assert consents == {"星空": None, "海": None, "宙": "public"}
    assert get_list(scenario, 2) is None
    assert rows_where(UndoRecord) == []


@pytest.mark.variation
def test_works_list_stays_submitted_if_merge_adds_nothing(scenario):
    fill(scenario, 1, "星空", submit=WorkListing.addressee)
    fill(scenario, 2, "星空")
    merge(scenario)
    assert get_list(scenario, 1).state == "submitted"
    assert get_list(scenario, 2) is None


PHOTOGRAPH = WorkRow("無題", kind=WorkKind.photograph, published="2001")
PAGE = replace(PHOTOGRAPH, title="岸", url="https://twin.example/photographs")
SERIES = WorkRow("漂白", title_en="Bleaching Season 1", kind=WorkKind.tv, published="2019")
ISBNS = [(parse_identifier("isbn", one),) for one in ("9784088725093", "9784063842760")]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("existing", "incoming", "added"),
    [
        ([replace(PHOTOGRAPH, code="b1")], [replace(PHOTOGRAPH, code="a1")], [0]),
        ([replace(PHOTOGRAPH, code="b1")], [PHOTOGRAPH], []),
        ([replace(PHOTOGRAPH, identifiers=ISBNS[0])], [replace(PHOTOGRAPH, identifiers=ISBNS[1])], [0]),
        ([SERIES], [replace(SERIES, title_en="Bleaching Season 2"), replace(SERIES, reading="ヒョウハク")], [0]),
        # each existing work matches at most one incoming work
        ([PHOTOGRAPH], [replace(PHOTOGRAPH, reading=one) for one in "アイウ"], [1, 2]),
        # a URL or identifier that several works share identifies none of them
        ([PAGE], [replace(PAGE, title=one) for one in "海山川"], [0, 1, 2]),
        ([replace(PAGE, title=one) for one in "海山川"], [PAGE], [0]),
        # identical rows match, however many share the title
        ([replace(PHOTOGRAPH, code=str(n)) for n in range(30)], [replace(PHOTOGRAPH, code=str(n)) for n in range(31)], [30]),
    ],
)  # fmt: skip
def test_merge_retains_every_distinct_work(scenario, existing, incoming, added):
    fill(scenario, 1, *existing)
    fill(scenario, 2, *incoming)
    merge(scenario)
    rows = [
        repository.to_work_row(item)
        for item in rows_where(DraftWork, DraftWork.list_id == get_list(scenario, 1).id)
    ]
    assert rows[len(existing) :] == [incoming[index] for index in added]


def add_invalid_row(scenario, index):
    """Add invalid row number 1 to a member's works list."""
    row = InvalidRow(list_id=get_list(scenario, index).id, number=1, line=2, cells={"kind": "?"}, problems=[])
    db.run(lambda session, _actor: session.add(row), system_actor(AT))


@pytest.mark.both_databases
def test_merge_moves_invalid_rows_and_reopens_the_list(scenario):
    """The undo record is deleted, so that undoing the last change cannot remove the moved rows."""
    fill(scenario, 1, "星空", "海")
    actor = scenario.signatories[merge_ids(scenario)["kept_id"]]
    target = {"campaign_id": scenario.campaign_id, "member_id": merge_ids(scenario)["kept_id"]}
    add_invalid_row(scenario, 1)
    version = get_list(scenario, 1).version
    db.run(save_row, actor, **target, cells={WorkField.title_main: "宙"}, mends=1, expected_version=version)
    db.run(
        submit_list,
        actor,
        **target,
        consent=WorkListing.public,
        expected_version=get_list(scenario, 1).version,
    )
    fill(scenario, 2, "星空")
    add_invalid_row(scenario, 2)
    message = "1 row with errors for “Fable Video 2” (the list must be resubmitted)"
    assert message in join_messages(preview(scenario).moving.moves)
    merge(scenario)
    row = get_list(scenario, 1)
    assert (row.state, row.version, get_titles(row)) == ("draft", version + 2, ["星空", "海", "宙"])
    assert [item.list_id for item in rows_where(InvalidRow)] == [row.id]
    assert rows_where(UndoRecord) == []


@pytest.mark.both_databases
def test_merge_moves_inquiries_and_affiliations(scenario):
    survivor, duplicate = merge_ids(scenario).values()
    db.run(
        raise_inquiry,
        scenario.signatories[duplicate],
        campaign_id=scenario.campaign_id,
        text="Look.",
    )
    db.run(add_affiliate, scenario.staff, member_id=duplicate, sister_id=scenario.member_ids[0])
    assert "1 enquiry about AI output" in join_messages(preview(scenario).moving.moves)
    merge(scenario)
    assert [item.member_id for item in rows_where(Inquiry)] == [survivor]
    assert {item.member_id for item in rows_where(Sister)} == {survivor, scenario.member_ids[0]}


@pytest.mark.both_databases
def test_merge_removes_affiliation_between_the_merged_members(scenario):
    survivor, duplicate = merge_ids(scenario).values()
    db.run(add_affiliate, scenario.staff, member_id=duplicate, sister_id=survivor)
    merge(scenario)
    assert rows_where(Sister) == []


# --- what blocks a merge ----------------------------------------------------------------------------


def set_member_fields(scenario, **values):
    def change(session, _actor):
        for name, (kept_value, duplicate_value) in values.items():
            setattr(session.get(Member, scenario.member_ids[1]), name, kept_value)
            setattr(session.get(Member, scenario.member_ids[2]), name, duplicate_value)

    db.run(change, system_actor(AT))


def assert_merge_blocked(scenario, message, **change):
    before = dump_database()
    assert message in join_messages(preview(scenario, **change).moving.refusals)
    with pytest.raises((Conflict, NotFound)):
        merge(scenario, **change)
    assert dump_database() == before


def assert_merge_succeeds(scenario):
    survivor, duplicate = merge_ids(scenario).values()
    assert not preview(scenario).moving.refusals
    merge(scenario)
    assert get_row(Merged, duplicate).into_id == survivor


@pytest.mark.variation
def test_different_corporate_numbers_block_merge(scenario):
    set_member_fields(scenario, corporate_number=("7000012050002", "3010001076738"))
    assert_merge_blocked(scenario, "have different identifiers")


@pytest.mark.variation
def test_different_leis_block_merge(scenario):
    set_member_fields(scenario, lei=("529900T8BM49AURSDO55", "5493001KJTIIGC8Y1R12"))
    assert_merge_blocked(scenario, "have different identifiers")


@pytest.mark.variation
def test_company_cannot_be_merged_with_association(scenario):
    set_member_fields(scenario, kind=("company", "association"))
    assert_merge_blocked(scenario, "cannot merge an association with a company")


@pytest.mark.variation
def test_merge_into_former_member_is_rejected(scenario):
    set_member_fields(scenario, left_at=(AT, None))
    assert_merge_blocked(scenario, "has left the association")


def test_member_cannot_be_merged_with_itself(scenario):
    assert_merge_blocked(scenario, "Select a different member", twin_id=scenario.member_ids[1])


@pytest.mark.variation
def test_merged_member_cannot_be_merged_again(scenario):
    merge(scenario)
    assert_merge_blocked(scenario, "has already been merged")
    assert_merge_blocked(scenario, "has already been merged", kept_id=scenario.member_ids[0])
    assert_merge_blocked(
        scenario, "has already been merged", kept_id=scenario.member_ids[2], twin_id=scenario.member_ids[0]
    )


def test_conflicting_participation_answers_block_merge(scenario):
    db.run(
        end_participation,
        scenario.signatories[scenario.member_ids[1]],
        campaign_id=scenario.campaign_id,
        member_id=scenario.member_ids[1],
    )
    assert_merge_blocked(scenario, "and the other that it declined")


@pytest.mark.both_databases
def test_open_vote_blocks_merge(scenario):
    scenario.open()
    assert_merge_blocked(scenario, "has been asked to sign revision 1")


@pytest.mark.variation
def test_carried_vote_blocks_merge_until_letter_is_frozen(scenario):
    scenario.submissions.clear()
    scenario.open()
    scenario.carry()
    assert_merge_blocked(scenario, "has been asked to sign revision 1")
    scenario.countersign(0)
    scenario.freeze()
    merge(scenario)
    assert "1 answer, recorded under the member’s name at the time" in join_messages(
        db.read(
            lambda s, _a: signoff_member_merge.plan_signoff_merge(s, twin_id=scenario.member_ids[2]),
            system_actor(AT),
        ).stays
    )


@pytest.mark.variation
def test_letter_returned_to_drafting_does_not_block_merge(scenario):
    scenario.submissions.clear()
    scenario.open()
    scenario.carry()
    db.run(
        return_letter_to_drafting,
        scenario.officers[0],
        round_id=scenario.round.id,
        reason="Too soft.",
    )
    assert_merge_succeeds(scenario)


@pytest.mark.variation
@pytest.mark.parametrize("carried", [False, True])
def test_a_superseded_vote_does_not_block_a_merge(scenario, carried):
    scenario.submissions.clear()
    scenario.open()
    if carried:
        scenario.carry()
    scenario.publish(change=lambda _language, text: f"{text}\n\nWe insist.\n")
    assert_merge_succeeds(scenario)


@pytest.mark.variation
def test_abandoned_letter_does_not_block_merge(scenario):
    scenario.open()
    db.run(abandon_letter, scenario.staff, letter_id=scenario.letter_id)
    assert_merge_succeeds(scenario)


def test_merge_preview_of_unknown_member_raises_not_found(scenario):
    with pytest.raises(NotFound):
        preview(scenario, twin_id="0" * 32)
    with pytest.raises(NotFound):
        preview(scenario, kept_id="0" * 32)


# --- authorization and stale previews -------------------------------------------------------------------


@pytest.mark.variation
def test_merge_with_stale_preview_is_rejected(scenario):
    digest = preview(scenario).digest
    db.run(
        invite_person,
        scenario.staff,
        email="new@twin.example",
        name="",
        roles=[Role.viewer],
        member_id=scenario.member_ids[2],
    )
    before = dump_database()
    with pytest.raises(StaleDataError):
        db.run(member_merge.merge_members, scenario.staff, expected_digest=digest, **merge_ids(scenario))
    assert dump_database() == before


@pytest.mark.variation
def test_merge_requires_step_up_bound_to_members_and_preview(scenario):
    digest = preview(scenario).digest
    arguments = merge_ids(scenario)

    def with_proof(binding, minutes=0):
        proof = StepUpProof(Permission.member_merge, binding, AT - timedelta(minutes=minutes))
        return replace(scenario.staff, proof=proof)

    valid_binding = step_up_binding(arguments["kept_id"], arguments["twin_id"], digest)
    for actor in (
        replace(scenario.staff, proof=None),
        with_proof(step_up_binding(arguments["twin_id"], arguments["kept_id"], digest)),
        with_proof(step_up_binding(arguments["kept_id"], arguments["twin_id"], "another")),
        with_proof(valid_binding, minutes=6),
        replace(scenario.staff, proof=StepUpProof(Permission.seat_manage, valid_binding, AT)),
    ):
        with pytest.raises(StepUpRequiredError):
            db.run(member_merge.merge_members, actor, expected_digest=digest, **arguments)
    db.run(member_merge.merge_members, with_proof(valid_binding), expected_digest=digest, **arguments)
    assert rows_where(Merged)[0].into_id == arguments["kept_id"]


@pytest.mark.parametrize("role", [Role.officer, Role.counsel, Role.auditor, Role.manager, Role.signatory])
def test_unauthorized_roles_cannot_preview_or_merge_members(scenario, role):
    member_id = scenario.member_ids[1] if role in {Role.manager, Role.signatory} else None
    actor = make_actor(role, member_id=member_id, at=AT)
    with pytest.raises(Forbidden):
        db.read(member_merge.preview_member_merge, actor, **merge_ids(scenario))
    with pytest.raises(Forbidden):
        db.run(member_merge.merge_members, actor, expected_digest="", **merge_ids(scenario))


# --- concurrency ------------------------------------------------------------------------------------


@pytest.mark.integration
@pytest.mark.both_databases
def test_concurrent_vote_opening_and_merge_are_serialized(scenario):
    """Either the duplicate is on the roll and the merge is rejected, or the roll omits the duplicate."""
    from tests.support.races import Meeting, run_concurrently

    digest = preview(scenario).digest
    with Meeting(2, patience=0.3).held():
        opened, merged = run_concurrently(
            lambda: db.run(
                open_round,
                scenario.staff,
                letter_id=scenario.letter_id,
                rule="2/3",
                deadline=DEADLINE,
            ),
            lambda: db.run(
                member_merge.merge_members, scenario.staff, expected_digest=digest, **merge_ids(scenario)
            ),
        )
    assert not isinstance(opened, PortalError), opened
    roll = {
        item.member_id
        for item in db.read(
            lambda session, _actor: get_roll(session, opened.id),
            system_actor(AT),
        )
    }
    duplicate = merge_ids(scenario)["twin_id"]
    assert (duplicate in roll) == isinstance(merged, PortalError)
    assert (get_row(Merged, duplicate) is None) == isinstance(merged, PortalError)


# --- duplicate names and numbers --------------------------------------------------------------------


@pytest.mark.both_databases
def test_duplicate_corporate_number_error_identifies_existing_member(scenario):
    set_member_fields(scenario, corporate_number=("7000012050002", None))
    row = MemberRow(
        names={"en": "Anew Inc.", "ja": ""},
        reading="アニュー",
        category="games",
        slug=None,
        corporate_number="7000012050002",
    )
    with pytest.raises(DuplicateMemberError) as caught:
        db.run(create_member, scenario.staff, row=row)
    assert caught.value.member_id == scenario.member_ids[1]
    with pytest.raises(ValidationError):
        db.run(create_member, scenario.staff, row=replace(row, corporate_number="123"))


@pytest.mark.parametrize(
    ("name", "matches"),
    [
        ("株式会社第1社", True),
        ("㈱第1社", True),
        ("株式会社第１社", True),
        ("COMPANY 1, INC.", True),
        ("company 1, inc", True),
        ("第1社株式会社", True),
        ("Company 1 Holdings, Inc.", False),
        ("Company", False),
        ("", False),
    ],
)
@pytest.mark.both_databases
def test_member_name_lookup_matches_spelling_variants_only(scenario, name, matches):
    similar = db.read(find_members_by_name, scenario.staff, names=[name])
    assert ([item.id for item in similar] == [scenario.member_ids[1]]) is matches
    assert db.read(find_members_by_name, scenario.staff, names=[name], besides=scenario.member_ids[1]) == ()
