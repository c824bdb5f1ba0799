"""Inviting contacts from Members, and joining without an account."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import hash_token
from portal.core.errors import Conflict, Forbidden, NotFound, StaleDataError, StepUpRequiredError
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.identity.people.service import find_person
from portal.members import member_merge, privacy
from portal.members.invitations import signers
from portal.members.invitations.answers import SsoRegistryAdapter, accept_invitation
from portal.members.invitations.contacts import invite_contacts
from portal.members.invitations.joining import decide_proposed_names, join_as_contact
from portal.members.invitations.overview import get_join_statuses
from portal.members.invitations.referrals import invite_referred_colleague, redirect_invitation
from portal.members.invitations.reminders import correct_invitation_email
from portal.members.invitations.service import revoke_invitation
from portal.members.models import Invitation, Member
from portal.members.people.colleagues import CompanyPerson
from portal.members.people.signers import appoint_signer
from portal.members.registry.service import create_member, edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.notifications.models import Message
from portal.privacy import erasure
from tests.support.actors import make_actor, make_anonymous_actor
from tests.support.factories import (
    AT,
    PASSWORD,
    create_association,
    give_seat,
    make_member,
    make_person,
)
from tests.support.members.invitations import accept, invite, read_invitation, read_invitation_tokens
from tests.support.sessions import AccountBrowser, restore_step_up
from tests.support.statements import count_statements

SYSTEM = system_actor(AT)
EMAIL = "aya@mizuki.example"
NEW_NAME = {"name_en": "Mizuki Music Inc."}


def set_assurance(level):
    create_association(choices={"assurance": level})


@pytest.fixture
def member(database):
    set_assurance("standard")
    return make_member(contact_email=EMAIL, contact_name="Aya Mizuki", contact_title="CEO")


@pytest.fixture
def token(member, inbox):
    db.run(invite_contacts, SYSTEM)
    return read_invitation_tokens(inbox)[0]


def get_status(member, at=AT):
    return db.read(get_join_statuses, system_actor(at))[member.id]


def reload(member):
    return db.fetch(load_member, member.id)


def join(token, **more):
    db.run(join_as_contact, make_anonymous_actor(AT), token=token, name="Aya Mizuki", title="CEO", **more)


def edit(member, **changes):
    row = replace(MemberRow.from_view(member), **changes)
    db.run(edit_member, SYSTEM, member_id=member.id, row=row, expected_digest=reload(member).digest)


def execute(*arguments):
    db.run(lambda session, _actor: session.execute(*arguments).close(), SYSTEM)


def test_member_page_invites_contact_in_one_click_without_password(registry_app, registrar, member, inbox):
    path, invite_form = f"/members/{member.id}", "//form[starts-with(@action, '/members/invite?')]"
    page = lxml.html.fromstring(registrar.get(path))
    assert page.xpath(f"//a[@href='{path}/invite']/ancestor::section/@id") == ["people"]
    (form,) = page.xpath(invite_form)
    assert registrar.post(form.action, page=path, next=form.fields["next"]) == path
    assert 'type="password"' not in AccountBrowser(registry_app).get(
        f"/invitation/{read_invitation_tokens(inbox)[0]}"
    )
    assert not lxml.html.fromstring(registrar.get(path)).xpath(invite_form)


def test_member_page_leads_to_confirmation_of_invitation_at_strict(registrar, member):
    set_assurance("strict")
    assert f'href="/members/invite?member={member.id}"' in registrar.get(f"/members/{member.id}")


@pytest.mark.both_databases
def test_contact_joins_on_one_page_and_staff_accept_the_name(registry_app, registrar, member, inbox):
    registrar.post("/members/invite?all=1", page="/members")
    assert EMAIL in registrar.get("/members?invitation=invited")
    assert EMAIL not in registrar.get("/members?invitation=joined")
    path, contact = f"/invitation/{read_invitation_tokens(inbox)[0]}", AccountBrowser(registry_app)
    page = contact.get(path)
    assert 'value="CEO"' in page
    assert 'type="password"' not in page
    details = {"answer": "accept", "contact_name": "Aya M. Mizuki", "contact_title": "Chair"}
    assert 'value="Chair"' in contact.post(path, 422, **details, name_en="Mizuki\u202e")
    assert "You have joined" in contact.get(contact.post(path, **details, **NEW_NAME))

    assert contact.where("/account").startswith("/sign-in")
    assert db.fetch(find_person, EMAIL) is None
    assert reload(member) == replace(
        member, contact_name="Aya M. Mizuki", contact_title="Chair", contact_language="en"
    )
    notified = sa.select(Message.recipient).where(Message.template == "members/name_proposed")
    assert db.fetch(lambda session: session.scalars(notified).all()) == ["sakura@alliance.example"]
    assert "Accept name" in registrar.get("/members")
    registrar.post(f"/members/{member.id}/name", page="/members", do="accept", **NEW_NAME)
    assert reload(member).names == {**member.names, "en": "Mizuki Music Inc."}
    assert "Accept name" not in registrar.get("/members")


@pytest.mark.variation
@pytest.mark.parametrize(("stored", "expected"), [("", "ja"), ("en", "en")])
def test_invitation_is_in_the_stored_language_or_that_of_the_name(member, stored, expected):
    edit(member, names={"en": "Mizuki"}, country="US", contact_name="佐藤 花子", contact_language=stored)
    db.run(invite_contacts, SYSTEM)
    assert db.fetch(lambda session: session.scalar(sa.select(Invitation.language))) == expected


@pytest.mark.variation
def test_joining_stores_the_language(member, token):
    db.run(
        join_as_contact, replace(make_anonymous_actor(AT), language="ja"), token=token, name="Aya", title=""
    )
    assert reload(member).contact_language == "ja"


def test_only_the_name_shown_can_be_decided(member, token):
    join(token, company_names=NEW_NAME)
    with pytest.raises(StaleDataError):
        db.run(
            decide_proposed_names,
            SYSTEM,
            member_id=member.id,
            expected_names={"name_en": "Other"},
            accept=True,
        )
    db.run(decide_proposed_names, SYSTEM, member_id=member.id, expected_names=NEW_NAME, accept=False)
    assert (reload(member).names, get_status(member).proposed_names) == (member.names, {})


@pytest.mark.variation
def test_editing_the_name_settles_the_proposal(member, token):
    join(token, company_names=NEW_NAME)
    edit(member, names={"en": "Mizuki Music Inc."})
    assert not get_status(member).proposed_names


def test_password_account_and_sso_cannot_accept_invitation_without_roles(token):
    with pytest.raises(Conflict):
        accept(token)
    assert db.fetch(find_person, EMAIL) is None
    user, sso = make_actor(person_id=make_person(EMAIL).id, at=AT), SsoRegistryAdapter()
    with pytest.raises(Conflict):
        db.run(accept_invitation, user, token=token)
    assert db.run(sso.invited, make_anonymous_actor(AT), token_hash=hash_token(token)) is None
    with pytest.raises(Conflict):
        db.run(sso.accept, user, token_hash=hash_token(token))


def test_invitation_to_a_role_is_listed_but_cannot_be_joined(member, inbox):
    invite(member)
    assert get_status(member).main.state == "invited"
    with pytest.raises(Conflict):
        join(read_invitation_tokens(inbox)[0])
    with pytest.raises(Conflict):
        invite(member, email="ren@mizuki.example", roles=[])


def test_referred_colleague_becomes_the_contact_without_roles(member, token):
    db.run(redirect_invitation, make_anonymous_actor(AT), token=token, name="Ren", email="ren@mizuki.example")
    assert reload(member) == member
    assert db.run(invite_contacts, SYSTEM) == ()
    assert not db.run(invite_referred_colleague, SYSTEM, invitation_id=read_invitation(token).id).roles
    assert reload(member) == replace(
        member,
        contact_email="ren@mizuki.example",
        contact_name="Ren",
        contact_title="",
        contact_changed_at=AT,
    )


def test_company_admin_cannot_manage_the_contact(member, token):
    manager = make_actor(Role.manager, member_id=member.id, at=AT)
    with pytest.raises(Forbidden):
        db.run(invite_contacts, manager, member_ids=[member.id])
    with pytest.raises(NotFound):
        db.run(revoke_invitation, manager, invitation_id=read_invitation(token).id)


@pytest.mark.both_databases
def test_signature_request_leaves_the_invitation_open(member, token):
    db.run(signers.invite_viewer, SYSTEM, invitee=signers.Invitee(member.id, "Aya", EMAIL, "en", ""))
    join(token)
    status = get_status(member)
    assert (status.main.state, len(status.other_invitations)) == ("joined", 1)


def change_address(member):
    edit(member, contact_email="ren@mizuki.example")


def merge(member):
    db.run(member_merge.merge_entry, SYSTEM, twin_id=member.id, kept_id=make_member("other").id)


def erase(_member):
    person_id = make_person(EMAIL).id
    shown = db.read(erasure.preview_erasure, SYSTEM, person_id=person_id).digest
    db.run(erasure.erase_account, SYSTEM, person_id=person_id, expected_digest=shown)


def become_strict(_member):
    set_assurance("strict")


@pytest.mark.parametrize("change", [change_address, merge, erase, become_strict])
def test_outdated_invitation_is_revoked(member, token, change):
    change(member)
    assert read_invitation(token).state == "revoked"


@pytest.mark.variation
@pytest.mark.both_databases
def test_joining_outlasts_the_invitation_but_not_the_address(member, token):
    edit(member, contact_email=EMAIL.upper())
    join(token)
    assert db.run(
        lambda session, _actor: privacy.purge_closed_invitations(session, before=AT + timedelta(1)), SYSTEM
    )
    assert get_status(member).main.state == "joined"
    change_address(member)
    assert get_status(member).main.state == "not_invited"


@pytest.mark.both_databases
def test_invite_all_renews_expired_invitations_and_skips_the_rest(member, token):
    make_member("no-contact")
    give_seat(
        make_person("bo@bell.example"), make_member("bell", contact_email="bo@bell.example"), Role.viewer
    )
    assert db.run(invite_contacts, SYSTEM) == ()
    later = AT + timedelta(days=14)
    assert get_status(member, later).main.state == "expired"
    assert [sent.sendings for sent in db.run(invite_contacts, system_actor(later))] == [2]
    execute(sa.update(Message).values(state="bounced", secret=None))
    assert get_status(member, later).main.state == "failed"


@pytest.mark.variation
@pytest.mark.both_databases
def test_revoked_contact_can_be_invited_singly(member, token):
    db.run(revoke_invitation, SYSTEM, invitation_id=read_invitation(token).id)
    assert (get_status(member).main.state, get_status(member).offers_invitation) == ("revoked", True)
    db.run(invite_contacts, system_actor(AT + timedelta(hours=1)), member_ids=[member.id])
    assert get_status(member).main.state == "invited"
    set_assurance("strict")  # This revokes the new invitation, but nobody decided against the contact.
    assert get_status(member).needs_invitation


def test_inviting_and_correcting_need_a_step_up_only_at_strict(member):
    actor = replace(
        make_actor(Role.case_manager, person_id=make_person("sam@alliance.example").id, at=AT), proof=None
    )
    (sent,) = db.run(invite_contacts, actor)
    db.run(correct_invitation_email, actor, invitation_id=sent.id, email="ren@mizuki.example")
    assert reload(member) == replace(member, contact_email="ren@mizuki.example", contact_changed_at=AT)
    set_assurance("strict")
    with pytest.raises(StepUpRequiredError):
        db.run(invite_contacts, actor)


def test_strict_invites_the_contacts_shown_as_signers(registry_app, registrar, member, inbox):
    restore_step_up(registry_app)
    set_assurance("strict")
    make_member("own", contact_email="sakura@alliance.example")
    path = "/members/invite?all=1"
    shown = re.search(r'name="shown" value="([^"]+)"', registrar.get(path))[1]
    assert "The list has changed" in registrar.post(path, 422, shown="other", password=PASSWORD)
    registrar.post(path, 422, shown=shown)
    registrar.post(path, shown=shown, password=PASSWORD)
    (sent,) = map(read_invitation, read_invitation_tokens(inbox))
    assert (sent.roles, sent.authority) == ({Role.signatory}, "CEO")


@pytest.mark.variation
def test_members_hides_unused_columns_and_row_actions_return_to_it(registrar, member, token):
    page = registrar.get("/members")
    assert not [
        label for label in ("Category", "Country", "Voting weight", "Contact person") if label in page
    ]
    path = "/members?category=music"
    assert registrar.post(f"/invitations/{read_invitation(token).id}/revoke", page=path, next=path) == path
    assert "nobody to invite" in registrar.post("/members/invite", 200, page=path)


def read_texts(html, xpath):
    return [" ".join(node.text_content().split()) for node in lxml.html.fromstring(html).xpath(xpath)]


def test_members_counts_follow_the_search_and_filter_the_list(registrar, member, token):
    join(token)
    for name in ("Otter Music", "Heron Films"):
        db.run(create_member, SYSTEM, row=MemberRow(names={"en": name}))
    counts = "//nav[@aria-label='Invitations']/a"
    assert read_texts(registrar.get("/members"), counts) == ["All 3", "Joined 1", "Other 2"]
    link = lxml.html.fromstring(registrar.get("/members?search=music")).xpath(counts)[-1]
    page = registrar.get(link.get("href"))
    assert read_texts(page, counts) == ["All 2", "Joined 1", "Other 1"]
    assert read_texts(page, "//tbody/tr/th") == ["Otter Music"]
    assert '<input type="hidden" name="invitation" value="not_invited">' in page
    assert read_texts(page, "//label[following-sibling::select]")[-1] == "Signer"
    assert "Category" in page


def test_members_says_who_joined_if_the_contact_is_not_the_signer(registrar, member, token):
    join(token)
    cells = "//td[@data-label]"
    assert read_texts(registrar.get("/members"), cells) == [f"Aya Mizuki {EMAIL}", "Joined"]
    db.run(appoint_signer, SYSTEM, member_id=member.id, person=CompanyPerson("ken@mizuki.example", "Ken"))
    assert read_texts(registrar.get("/members"), cells) == [
        "Ken ken@mizuki.example",
        f"Joined Contact person: Aya Mizuki {EMAIL}",
    ]


def test_an_invitation_has_the_same_state_on_every_page(registrar, member, token):
    paths = ("/members", f"/members/{member.id}", f"/invitations/{read_invitation(token).id}")
    now, day = datetime.now(UTC), timedelta(days=1)
    referral = {
        "state": "redirected",
        "answered_at": now,
        "named_name": "Ken",
        "named_email": "k@mizuki.example",
    }
    for label, values in (
        ("Invited to join", {"expires_at": now + day}),
        ("Expired", {"sent_at": now - 2 * day, "expires_at": now - day}),
        ("Colleague suggested", referral),
    ):
        execute(sa.update(Invitation).values(values))
        for page in map(registrar.get, paths):
            assert read_texts(page, "//main//*[starts-with(@class, 'st ')]")[-1] == label
            assert "—" not in read_texts(page, "//dd | //td")


@pytest.mark.variation
def test_members_takes_as_many_statements_for_2000_companies_as_for_36(registrar, member):
    db.run(invite_contacts, system_actor(datetime.now(UTC)))
    company, invitation = db.fetch(
        lambda session: [
            session.execute(model.__table__.select()).one()._asdict() for model in (Member, Invitation)
        ]
    )

    def add_and_count(number):
        ids = [new_id() for _ in range(number)]
        copies = [company | {"id": key, "slug": None} for key in ids]
        for copy in copies[::30]:
            copy.update(joined_at=AT, proposed_names=NEW_NAME)
        execute(Member.__table__.insert(), copies)
        execute(
            Invitation.__table__.insert(),
            [invitation | {"id": key, "member_id": key, "token_hash": key} for key in ids],
        )
        return [
            count_statements(registrar.client, url) for url in ("/members", "/members?invitation=invited")
        ]

    registrar.get("/members")
    for_36 = add_and_count(35)
    assert add_and_count(1_964) == for_36
