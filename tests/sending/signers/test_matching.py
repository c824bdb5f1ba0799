"""Which member a signer's company is, when staff are asked, and which country a new member gets."""

import re
from datetime import timedelta

import pytest

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.campaigns.participation import invite_members
from portal.core.errors import ValidationError
from portal.lib.company_names import get_base_key, list_similarity_keys
from portal.members.registry import service as registry
from portal.members.registry.service import get_default_country
from portal.sending.drafts import list_signers, save_signers
from portal.sending.matching import build_member_row, inspect_signers, match_signers
from portal.sending.signers import Signer
from portal.signoffs.disclosure.matcher import Matcher
from portal.signoffs.rounds.frame import list_issuer_ids
from tests.api.scenario import create_api_client
from tests.bench.query_counter import count_queries
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import JANE
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sessions import restore_step_up
from tests.support.table_imports import import_members


def signer_for(company, email="kim@office.example", **changes):
    return Signer(company, "Kim Vale", email, **changes)


def create_member(office, name):
    row = build_member_row(signer_for(name, ""))
    return db.run(registry.create_member, office.staff, row=row, require_reading=False).id


def inspect(office, *signers):
    return db.read(inspect_signers, office.staff, office.letter, signers)


def post_api(app, office, scope, path, body):
    token = db.run(
        tokens.create_token, office.staff, name=scope.value, valid_for=timedelta(days=1), scopes=[scope]
    )
    return (
        app.test_client()
        .post(f"/api/v1{path}", json=body, headers={"Authorization": f"Bearer {token.secret}"})
        .json
    )


@pytest.mark.parametrize(
    ("first", "second", "is_similar"),
    [
        ("Société Rivière SARL", "Societe Riviere", True),
        ("The Oak", "Oak", True),
        ("株式会社髙嶋", "株式会社高島", True),
        ("雲海社 御中", "雲海社", True),
        ("Falke GmbH & Co. KG", "Falke AG", True),
        ("Marigold Press", "Marigokd Press", True),
        ("Marigold Press", "Marigld Press", True),
        ("Marigold Press", "Marigodl Press", True),
        ("Marigold Ltd", "Marigold Lts", True),
        ("Pildikoda OÜ", "Pildikoda", True),
        ("Lichtbildforum e.V. (LBF)", "Lichtbildforum", True),
        ("AB Norrsken", "Norrsken AB", True),
        ("Fotodom j.t.d.", "Fotodom", True),
        ("Fig Ltd", "Fog Ltd", False),
        ("株式会社青空", "株式会社青葉", False),
        ("Channel 21 Ltd", "Channel 22 Ltd", False),
        ("Marigold Press", "Marigold Films", False),
    ],
)
def test_similar_names_share_a_key(first, second, is_similar):
    assert bool(set(list_similarity_keys(first)) & set(list_similarity_keys(second))) is is_similar


def test_equivalent_name_matches_member_and_similar_name_needs_confirmation(office):
    acme, unkai = office.members["Acme, Inc."], create_member(office, "合同会社雲海")
    for signer, member_id, similar in (
        (signer_for("Acme"), acme, []),
        (signer_for("ACME Incorporated"), acme, []),
        (signer_for("", "legal@acme.example"), acme, []),
        (signer_for("Acme Oy"), None, [acme]),
        (signer_for("株式会社雲海"), None, [unkai]),
        (signer_for("Borealis", "legal@acme.example"), None, [acme]),
        (signer_for("Acme Oy", is_new=True), None, []),
        (signer_for("Acme Oy", member_id=acme), acme, []),
    ):
        (match,) = inspect(office, signer)
        actual = match.member and match.member.id, [member.id for member in match.similar], match.problems
        assert actual == (member_id, similar, ()), signer
    with pytest.raises(ValidationError):
        db.read(match_signers, office.staff, office.letter, [signer_for("Acme Oy")])


@pytest.mark.variation
def test_name_without_european_legal_form_matches_member(office):
    for name, short_name in (
        ("Imagens do Tejo, Lda.", "Imagens do Tejo"),
        ("Stichting Beeldrecht", "Beeldrecht"),
        ("Migawka Sp. z o.o.", "Migawka"),
    ):
        member_id = create_member(office, name)
        assert inspect(office, signer_for(short_name))[0].key == member_id


@pytest.mark.variation
def test_signer_errors_name_the_invalid_field(office):
    _, match = inspect(office, signer_for("Fig Ltd"), Signer("Fig Limited", "Kim\u202e", "kim@"))
    assert [problem.where for problem in match.problems] == ["company", "name", "email"]


@pytest.mark.variation
def test_statement_count_does_not_depend_on_list_length(office):
    inspect(office, signer_for("Acme"))
    counts = []
    for length in (1, 200):
        with count_queries() as queries:
            inspect(office, signer_for("Acme"), *(signer_for(f"Studio {n}") for n in range(length)))
        counts.append(queries.statements)
    assert counts[0] == counts[1]


@pytest.mark.variation
def test_new_companies_differing_in_legal_form_become_separate_members_and_issuers(office):
    signers = [signer_for("Fig Ltd"), signer_for("Fig AB")]
    view = office.send(signers, issuers=[inspect(office, *signers)[1].key])
    british, swedish = inspect(office, *signers)
    assert british.member.id != swedish.member.id
    assert list_issuer_ids(view.frame) == [swedish.member.id]


@pytest.mark.variation
def test_saved_signer_keeps_new_member_choice_and_request_language(office_on_each_database):
    office = office_on_each_database
    signers = (signer_for("Acme Oy", language="ja", is_new=True),)
    db.run(save_signers, office.staff, letter_id=office.letter.id, signers=signers)
    assert db.read(list_signers, office.staff, letter_id=office.letter.id) == signers
    office.send(signers)
    assert office.column("SELECT language FROM signature_request") == ["ja"]


def test_one_person_signs_for_two_companies_in_one_browser(app, office):
    restore_step_up(app)
    office.send([signer_for("Acme", JANE), signer_for("Borealis", JANE)])
    first, second = {re.search(r"/sign/[\w-]+", text)[0] for text in read_mail(JANE)}
    visitor = LinkVisitor(app)
    visitor.open(first).sign()
    visitor.open(second).press("Approve and sign", title="Counsel")
    signed = office.column("SELECT member_id FROM signoff")
    assert (len(signed), set(signed)) == (2, set(office.column("SELECT member_id FROM roll_entry")))


@pytest.mark.variation
def test_review_reports_similar_member_that_was_created_later(office_site, office):
    db.run(save_signers, office.staff, letter_id=office.letter.id, signers=[signer_for("Fig Ltd")])
    path = f"/drafts/{office.letter.id}/review"
    assert "Check the companies" not in office_site.get(office.staff, path)
    create_member(office, "Fig AB")
    page = office_site.get(office.staff, path)
    assert "“Fig Ltd” may be an existing member: Fig AB." in page
    assert '/signers">Check the companies' in page


def test_api_rejects_a_similar_company_unless_it_is_declared_new(app, office):
    token = db.run(
        tokens.create_token,
        office.staff,
        name="CRM",
        valid_for=timedelta(days=1),
        scopes=[Scope.requests_write],
    )
    client = create_api_client(app, token.secret)

    def assert_rejected(path, body, field, member):
        response = client.post(path, json=body)
        assert response.status_code == 422
        (problem,) = response.json["problems"]
        assert field in problem.values()
        assert office.members[member] in str(problem)

    entry = {"company": "Acme Oy", "name": "Kim Vale", "email": JANE}
    deadline = (office.staff.at + timedelta(days=3)).isoformat()
    body = {"letter_id": office.letter.id, "signers": [entry], "rule": "1", "deadline": deadline}
    assert_rejected("/api/v1/letters/send", body, "signers.0.company", "Acme, Inc.")
    assert read_mail(JANE) == []
    sent = client.post("/api/v1/letters/send", json={**body, "signers": [{**entry, "is_new": True}]}).json
    path = f"/api/v1/rounds/{sent['id']}/signers"
    other = {**entry, "company": "Borealis", "email": "legal@delta.example"}
    assert_rejected(path, other, "company", "Delta Ltd")
    assert client.post(path, json={**other, "is_new": True}).json["names"] == {"en": "Borealis"}


@pytest.mark.variation
def test_api_reports_a_participant_that_has_nobody_to_ask(app, office):
    unasked = [office.members["Delta Ltd"]]
    db.run(invite_members, office.staff, campaign_id=office.letter.campaign_id, member_ids=unasked)
    entry = {"company": "Acme", "name": "Jane Smith", "email": JANE}
    deadline = (office.staff.at + timedelta(days=3)).isoformat()
    body = {"letter_id": office.letter.id, "signers": [entry], "rule": "1", "deadline": deadline}
    (notice,) = post_api(app, office, Scope.requests_write, "/letters/send", body)["notices"]
    assert (notice["code"], notice["examples"]) == ("not_asked", unasked)


@pytest.mark.integration
def test_add_company_asks_about_similar_member_and_reports_result(office_site, office):
    status_path = f"/rounds/{office.send([signer_for('Borealis')]).id}"
    acme = office.members["Acme, Inc."]

    def add(company, code=303, **fields):
        values = {"company": company, "name": "Kim Vale", "email": JANE, **fields}
        response = office_site.post(office.staff, f"{status_path}/signers", code, page=status_path, **values)
        return response.text if code == 200 else office_site.get(office.staff, status_path)

    question = add("Acme Oy", 200)
    assert all(f'value="{value}"' in question for value in ("Acme Oy", JANE, acme, "new"))
    add("Acme AB", 200, asked="Acme Oy", answer=acme)
    assert "The member Acme, Inc. was added." in add("Acme Oy", asked="Acme Oy", answer=acme)
    assert "Acme AB was added as a new member." in add("Acme AB", asked="Acme AB", answer="new")


def test_change_signer_reports_other_uses_of_address_before_sending(office_site, office):
    view = office.send()
    path = f"/rounds/{view.id}/signers/{office.members['Acme, Inc.']}"
    for email, warning in (
        ("YAMADA@aozora.example", "is also the signer for 株式会社青空"),
        ("legal@delta.example", "is the contact address of Delta Ltd"),
    ):
        assert warning in office_site.post(office.staff, path, 200, name="Kim Vale", email=email).text
    assert read_mail(email) == []
    office_site.post(office.staff, path, name="Kim Vale", email=email, checked=email)
    assert len(read_mail(email)) == 1


def test_new_members_get_country_of_association_unless_they_are_added_as_signers(app, office_site, office):
    def set_country(country, code=303):
        fields = {"name_en": "Harbour", "code": "HA", "contact": "office@ha.example", "language": "en"}
        fields |= {"calendar": "western", "order_rule": "alphabetical", "address_en": "1 Quay\nNorway"}
        office_site.post(office.staff, "/association/edit", code, country=country, **fields)
        return db.read(lambda session, _actor: get_default_country(session), office.staff)

    assert [set_country("Atlantis", 422), set_country(""), set_country("France")] == ["", "NO", "FR"]
    assert re.search(r'name="country"[^>]*value="FR"', office_site.get(office.staff, "/members/new"))
    assert office.review("Borealis, Kim Vale, kim@office.example").roll[0].country == ""
    office.send([signer_for("Borealis")])
    db.run(import_members, office.staff, data=b"Company name,Country\nFig,\nOak,SE\nDelta GmbH,")
    post_api(app, office, Scope.members_write, "/members", {"names": {"en": "Elm"}})
    assert sorted(office.column("SELECT country FROM member")) == ["", *["FR"] * 2, *["JP"] * 3, "SE"]


@pytest.mark.parametrize(("zone", "country"), [("Europe/Dublin", ""), ("Asia/Tokyo", "JP")])
def test_japanese_name_implies_japan_only_in_its_time_zone(app, office_site, office, zone, country):
    fields = {"name_en": "Harbour", "name_ja": "港協会", "code": "HA", "contact": "office@ha.example"}
    fields |= {"language": "en", "calendar": "western", "order_rule": "alphabetical", "timezone": zone}
    office_site.post(office.staff, "/association/edit", 303, **fields)
    assert db.read(lambda session, _actor: get_default_country(session), office.staff) == country


@pytest.mark.parametrize("form", ["CC", "cc", "NPC", "(Edms) Bpk", "Proprietary Limited"])
def test_south_african_legal_forms_are_ignored(form):
    assert get_base_key(f"Veld Vertalers {form}") == get_base_key("Veld Vertalers")
    assert Matcher([f"Veld Vertalers {form}"]).find("Thanks to Veld Vertalers for signing early.")
