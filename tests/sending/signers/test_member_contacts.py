"""A member's contact, from the pasted sheet to Signers, a merge and erasure."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest

from portal import db
from portal.api.v1.members import MemberEntry
from portal.core.permissions import Role
from portal.identity.people.service import get_people
from portal.members.people.signers import is_company_signer
from portal.members.registry.importer import plan_import
from portal.members.registry.service import edit_member, load_member
from portal.people import member_merge
from portal.people.signers import list_signers
from portal.privacy import data_export, erasure
from portal.sending.drafts import save_signers, suggest_signers
from portal.sending.signers import Signer
from portal.signoffs.requests import service as requests
from tests.support.actors import make_actor
from tests.support.client import read_form
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE
from tests.support.scenarios.voting_site import Site
from tests.support.table_imports import import_members

BOB, EVE = "bob@acme.example", "eve@acme.example"
LINE = f"Acme, Inc., Bob Ray, Director, {BOB}"


def import_list(actor, data=LINE):
    plan = db.read(plan_import, actor, data=data)
    return db.run(import_members, actor, data=data, shown=plan.digest)


def load_contact(member_id):
    member = db.fetch(load_member, member_id)
    return member.contact_name, member.contact_title, member.contact_email


@pytest.mark.variation
def test_pasted_contact_fills_signers(app, office):
    site, acme = Site(app, office), office.members["Acme, Inc."]
    assert "Either paste a list" in site.post(office.staff, "/members/import", 422).text
    preview = site.post(office.staff, "/members/import", 200, lines=LINE).text
    assert "Bob Ray" in preview
    form = lxml.html.fromstring(preview).get_element_by_id("import")
    fields = read_form(form) | {"change-people": "yes"}
    site.post(office.staff, form.action, page="/members/import", **fields)
    path, button = f"/drafts/{office.letter.id}/signers", {"select-all": "1"}
    page = site.post(office.staff, path, 200, **button).text
    assert {"Bob Ray", "Director", BOB} <= set(lxml.html.fromstring(page).xpath("//li//input/@value"))
    page = site.post(office.staff, path, 200, **button, **{f"name_{acme}": "Eve"}).text
    assert "Director" not in lxml.html.fromstring(page).xpath("//li//input/@value")


@pytest.mark.variation
def test_later_choice_of_contact_or_signer_is_suggested(office_on_each_database):
    office = office_on_each_database
    office.send()
    acme, scope = office.members["Acme, Inc."], {"letter_id": office.letter.id}
    staff = (replace(office.staff, at=office.staff.at + timedelta(seconds=20 * n)) for n in range(1, 9))

    def suggest():
        signers = db.read(suggest_signers, office.staff)
        return next((signer.email, signer.title) for signer in signers if signer.member_id == acme)

    import_list(next(staff))
    assert db.read(requests.list_letter_requests, office.staff, **scope)[acme].email == JANE
    assert not read_mail(BOB)
    db.run(requests.request_signature, next(staff), **scope, member_id=acme, name="Jane Smith", email=JANE)
    assert suggest() == (BOB, "Director")
    db.run(requests.request_signature, next(staff), **scope, member_id=acme, name="Eve Lin", email=EVE)
    import_list(next(staff))
    assert suggest() == (EVE, "")
    import_list(next(staff), f"Acme, Inc., Jane Smith, {JANE}")
    assert suggest() == (JANE, "")
    assert db.fetch(is_company_signer, acme, JANE)


def test_clients_that_omit_the_name_and_title_keep_them(app, office):
    (acme,) = import_list(office.staff)
    row = MemberEntry(names=dict(acme.names), contact_email=BOB).row()
    db.run(edit_member, office.staff, member_id=acme.id, row=row, expected_digest=acme.digest)
    values = {"kind": "company", "name_en": "Acme", "weight": "1", "contact_email": BOB}
    Site(app, office).post(office.staff, f"/members/{acme.id}/edit", **values)
    assert load_contact(acme.id) == ("Bob Ray", "Director", BOB)


@pytest.mark.variation
@pytest.mark.parametrize(("email", "expected"), [("", ("Bob Ray", "Director", BOB)), (EVE, ("", "", EVE))])
def test_merge_moves_the_whole_contact_or_nothing(office, email, expected):
    duplicate, survivor = import_list(office.staff, f"{LINE}\nAcme Films,,,{email}")
    admin = make_actor(Role.administrator, person_id=office.staff.person_id)
    scope = {"twin_id": duplicate.id, "kept_id": survivor.id}
    shown = db.read(member_merge.preview_member_merge, admin, **scope).digest
    db.run(member_merge.merge_members, admin, **scope, expected_digest=shown)
    assert load_contact(survivor.id) == expected


@pytest.mark.variation
def test_personal_data_export_includes_the_contact(office):
    (person,) = db.fetch(get_people, [office.staff.person_id]).values()
    import_list(office.staff, LINE.replace(BOB, person.email))
    (entry,) = db.read(data_export.export_personal_data, office.staff)["member_contacts"]
    assert entry["contact_title"] == "Director"


@pytest.mark.variation
def test_contact_who_was_never_asked_is_found_and_erased(office):
    (acme,), admin = import_list(office.staff), make_actor(Role.administrator)
    (person,) = (person for person in db.read(list_signers, admin) if person.email == BOB)
    preview = db.read(erasure.preview_erasure, admin, person_id=person.id)
    assert "Contact details in the member list" in [message.render("en") for message in preview.goes]
    db.run(erasure.erase_account, admin, person_id=person.id, expected_digest=preview.digest)
    assert load_contact(acme.id) == ("", "", "")


@pytest.mark.variation
@pytest.mark.parametrize(("contact", "expected"), [(JANE, "ja"), (BOB, "en")])
def test_request_to_the_contact_is_in_the_imported_language(office, contact, expected):
    sheet = f"Company\tContact\tEmail\tLanguage\nAcme, Inc.\tJo Ray\t{contact}\t"
    (acme,) = import_list(office.staff, sheet + "Japanese")
    assert import_list(office.staff, sheet) == import_list(office.staff, sheet + "Klingon") == ()
    office.send()
    sent = db.read(requests.list_letter_requests, office.staff, letter_id=office.letter.id)
    assert sent[acme.id].language == expected
    (acme,) = import_list(office.staff, f"Acme, Inc., Eve Lin, {EVE}")
    assert acme.contact_language == ""


def test_preview_shows_languages(app, office):
    lines = f"Company\tEmail\tLanguage\nAcme, Inc.\t{BOB}\tJapanese\nKumo Ltd\t{EVE}\t日本語"
    preview = Site(app, office).post(office.staff, "/members/import", 200, lines=lines).text
    rows = lxml.html.fromstring(preview).find_class("choice-row")
    assert ["Japanese" in row.text_content() for row in rows] == [True, True]


def test_member_that_is_not_listed_is_counted_and_can_be_added_by_name(app, office):
    site = Site(app, office)
    db.run(
        save_signers,
        office.staff,
        letter_id=office.letter.id,
        signers=[Signer("Acme, Inc.", "Bob Ray", BOB)],
    )
    import_list(office.staff, "Alpine Audio Ltd, Al Roy, al@alpine.example")
    assert f"{len(office.members)} members are not listed" in site.get(
        office.staff, f"/drafts/{office.letter.id}/review"
    )
    status = f"/rounds/{office.send().id}"
    page = site.post(office.staff, f"{status}/signers", 200, page=status, company="Alpine Audio").text
    assert 'value="al@alpine.example"' in page
    assert "Nothing has been sent yet." in page
