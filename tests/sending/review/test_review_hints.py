"""Review shows how the letter will look, points out likely mistakes and offers the last rule."""

import lxml.html
import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from portal.sending.drafts import create_letter
from tests.support.notifications.queue import enter_server
from tests.support.scenarios.office import LETTER
from tests.support.sending.staff_pages import enter_signers, open_review, press, read_review_form

pytestmark = pytest.mark.variation

LOCAL_LINKS = "Members cannot open your links"


def start_letter(office, *address):
    addressee = {"names": {"en": "Ministry"}, "address": {"en": list(address)}}
    imported = import_text(LETTER, markdown=True)
    office.letter = db.run(create_letter, office.staff, addressee=addressee, imported=imported)


def test_review_points_out_brackets_in_the_address(office_site, office):
    start_letter(office, "1 Quay Street", "[Date] January 2027")
    page = open_review(office_site)
    assert page.count("“[Date] January 2027”: Fill in the placeholder") == 1
    press(office_site, page, 303, send="1")


@pytest.mark.parametrize(("is_named", "offered"), [(False, "unanimity"), (True, "two thirds")])
def test_new_letter_offers_the_last_rule_unless_it_names_companies(office_site, office, is_named, offered):
    page = open_review(office_site)
    named = {
        "threshold": "custom",
        "rule.1.kind": "must_include",
        "rule.1.members": office.members["Acme, Inc."],
    }
    if is_named:
        page = press(office_site, page, 200, customize="1")
    deadline = read_review_form(page)["deadline"][0][:11] + "03:21"
    press(
        office_site,
        page,
        303,
        send="1",
        deadline=deadline,
        visibility="names",
        **(named if is_named else {"threshold": "unanimity"}),
    )
    start_letter(office)
    fields = read_review_form(open_review(office_site))
    assert fields["threshold"] == [offered]
    assert fields["visibility"] == ["names"]
    assert fields["deadline"] != [deadline]


@pytest.mark.variation
def test_new_letter_needs_as_many_countersignatures_as_the_last(office_site, office):
    add_officer(office)
    press(office_site, open_review(office_site), 303, send="1", officers_needed="2")
    start_letter(office)
    assert read_review_form(open_review(office_site))["officers_needed"] == ["2"]


def add_officer(office):
    system = system_actor(office.staff.at)
    person = db.run(create_person, system, email="ono@guild.example", name="Rei Ono", language="en")
    db.run(add_seat, system, person_id=person.id, member_id=None, roles=[Role.officer], authority="Chair")


def test_local_links_are_pointed_out_once_there_is_a_mail_server(app, office_site, office):
    assert LOCAL_LINKS not in open_review(office_site)
    enter_server(app, 25)
    page = open_review(office_site)
    assert LOCAL_LINKS in page
    assert LOCAL_LINKS in office_site.get(office.staff, "/members")
    press(office_site, page, 303, send="1")


def test_fractions_show_the_number_of_signatures(office_site, office):
    lines = "\n".join(
        f"{name} Ltd, Jo {name}, jo@{name}.example"
        for name in ("Fig", "Oak", "Elm", "Yew", "Ash", "Bay", "Ivy", "Rue")
    )
    page = office_site.get(
        office.staff, enter_signers(office_site.client(office.staff), office.letter.id, lines=lines)
    )
    labels = lxml.html.fromstring(page).xpath("//*[@id='threshold']//label/text()")
    assert labels == ["More than half (5 of 8)", "At least two-thirds (6 of 8)", "All signers", "No minimum"]


@pytest.mark.parametrize(("names", "is_advanced"), [({}, False), ({"en": "Ministry"}, True)])
def test_only_a_statement_offers_logos_and_joint_issuers_outside_advanced(
    office_site, office, names, is_advanced
):
    imported = import_text(LETTER, markdown=True)
    office.letter = db.run(create_letter, office.staff, addressee={"names": names}, imported=imported)
    issuer = office.members["Acme, Inc."]
    saved = press(
        office_site, open_review(office_site), 200, save_options="1", signatory_style="logos", issuers=issuer
    )
    page = lxml.html.fromstring(saved)
    (advanced,) = page.xpath("//details[summary='Advanced']")
    controls = page.xpath("//*[@name='signatory_style' or @name='issuers' and @value=$issuer]", issuer=issuer)
    assert [advanced in control.iterancestors() for control in controls] == [is_advanced] * 2
    assert ("open" in advanced.attrib) == is_advanced
    assert not any(control.xpath("ancestor::details[not(@open)]") for control in controls)


def test_review_links_to_exhibits(office_site, office):
    (path,) = lxml.html.fromstring(open_review(office_site)).xpath("//a[.='Add exhibits']/@href")
    assert "Add multiple exhibits" in office_site.get(office.staff, path)
