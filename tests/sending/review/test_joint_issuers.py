"""Joint issuers, locations, names in Latin script and the consents of a statement."""

import io

import pytest

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.errors import Conflict, ValidationError
from portal.drafting.imports.reader import import_text
from portal.drafting.service import load_letter
from portal.members.registry.service import create_member
from portal.members.registry.validation import MemberRow
from portal.sending.drafts import create_letter
from portal.sending.review import build_review
from portal.sending.signers import Signer
from portal.signoffs import consents
from portal.signoffs.answers.entry import parse_latin_name, wants_latin_name
from portal.signoffs.models import Decision
from portal.signoffs.preconditions import get_current_digests, validate_answer_content
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.rounds.frame import list_issuer_ids
from portal.signoffs.sign_on.supporters import accept_as_member
from portal.signoffs.voiding.service import void_approval
from portal.works.forms import WorkForm
from tests.support.queued_mail import read_mail
from tests.support.scenario import make_answer
from tests.support.scenarios.office import JANE, LETTER, YAMADA, Office, list_rounds, revise, set_addressee
from tests.support.sending.link_visitor import list_choices, list_signatories
from tests.support.sending.staff_pages import open_review, press, read_review_form, reopen_review

AOZORA = "new-青空"
AGREED = {"text": True, "mandate": True, "corrections": True}


def validate(office, view, answer):
    def check(session, _actor):
        approve = Decision.approve
        return validate_answer_content(session, view, approve, answer, "", None)[0]

    return db.read(check, office.staff)


@pytest.mark.integration
def test_joint_issuer_survives_circulation_campaign_edit_and_revision(office_site, office):
    press(office_site, open_review(office_site), 303, circulate="1", issuers=AOZORA)
    (member_id,) = set(office.column("SELECT id FROM member")) - set(office.members.values())
    edit = {"title_en": "T", "addressee_en": "Ministry", "order_rule": "gojuon", "signatory_style": "names"}
    office_site.post(office.staff, f"/campaigns/{office.letter.campaign_id}/edit", **edit)
    press(office_site, office_site.get(office.staff, f"/drafts/{office.letter.id}/review"), 303, send="1")
    page = reopen_review(office_site)
    assert read_review_form(page)["threshold"] == ["two thirds"]
    press(office_site, page, 303, send="1", note="Stronger.")
    second, first = list_rounds(office)
    assert list_issuer_ids(second.frame) == [member_id]
    assert second.rule == first.rule
    assert second.rule["condition"]["of"][1] == {"kind": "must_include", "members": [member_id]}


@pytest.mark.variation
def test_stale_review_page_does_not_unmark_joint_issuers(office_site, office):
    stale, acme = open_review(office_site), office.members["Acme, Inc."]
    press(office_site, stale, 200, save_options="1", issuers=[AOZORA, acme])
    digest = read_review_form(stale)["shown"][0]
    assert set(read_review_form(press(office_site, stale, 409, send="1", shown=digest))["issuers"]) == {
        AOZORA,
        acme,
    }


@pytest.mark.variation
def test_marked_company_stays_a_joint_issuer_when_it_is_added_to_the_registry(office_site, office):
    press(office_site, open_review(office_site), 200, save_options="1", issuers=AOZORA)
    row = MemberRow({"ja": "株式会社青空"}, reading="アオゾラ", contact_email=YAMADA)
    member = db.run(create_member, office.staff, row=row)
    assert list_issuer_ids(office.send().frame) == [member.id]


def test_joint_issuer_must_be_a_signer(office):
    with pytest.raises(ValidationError):
        office.send(issuers=[office.members["Delta Ltd"]])


def test_supplement_cannot_add_a_joint_issuer(app_and_letter):
    _app, issued = app_and_letter
    office = Office(issued.scenario.staff, {}, db.fetch(load_letter, issued.start_supplement()))
    member_id = issued.scenario.member_ids[3]
    signer = Signer("Company 3, Inc.", "Jane Smith", JANE, member_id=member_id)
    with pytest.raises(ValidationError) as caught:
        office.send([signer], rule="1", issuers=[member_id])
    assert [problem.where for problem in caught.value.problems] == ["issuers"]
    assert list_issuer_ids(office.send([signer], rule="1").frame) == []


@pytest.mark.parametrize("naming", ["addressee", pytest.param("unnamed", marks=pytest.mark.variation)])
def test_joint_issuer_gets_no_code_for_an_approval_without_its_public_name(office, visit, naming):
    office.send(issuers=[office.members["Acme, Inc."]])
    jane = visit().press("Approve and sign", title="Counsel", naming=naming)
    assert (jane.status, list_choices(jane, "naming", "[@checked]")) == (422, [])


def test_joint_issuer_has_its_only_option_selected_and_cannot_sign_as_a_supporter(office, visit):
    member_id = office.members["Acme, Inc."]
    view = office.send(issuers=[member_id])
    assert list_choices(visit(), "naming", "[@checked]") == ["public"]
    answer = make_answer("Acme", get_current_digests(view, None))
    with pytest.raises(Conflict, match="its own link"):
        db.run(accept_as_member, office.staff, round_id=view.id, member_id=member_id, answer=answer)


@pytest.mark.integration
def test_company_that_was_unnamed_must_opt_in_as_joint_issuer(app, office, visit):
    office.send()
    visit().sign(naming="unnamed")
    revise(office, issuers=[office.members["Acme, Inc."]])
    assert ["joint issuer" in read_mail(address)[-1] for address in (JANE, YAMADA)] == [True, False]
    jane = visit().sign()
    assert "chose differently last time" in jane.text
    assert (list_choices(jane, "naming"), list_choices(jane, "naming", "[@checked]")) == (["public"], [])
    assert jane.press("Sign with these details", naming=None).status == 422
    assert list_signatories(app, office) == []
    jane.press("Approve and sign", naming="public")
    (entry,) = list_signatories(app, office)
    assert (entry["issuer"], entry["signer"]["name"]) == (True, "Jane Smith")


@pytest.mark.integration
def test_letter_can_be_sent_again_without_a_joint_issuer_that_declined(office_site, office, visit):
    view = office.send(rule="1", issuers=[office.members["Acme, Inc."]])
    visit(YAMADA).sign()
    visit().press("Approve and sign", decision="decline", reason="No.").enter_code("Confirm and send")
    status = office_site.get(office.staff, f"/rounds/{view.id}")
    assert "cannot be issued without Acme, Inc." in status
    office_site.post(office.staff, f"/rounds/{view.id}/cancel", reason="Acme declined.")
    press(
        office_site,
        office_site.get(office.staff, f"/drafts/{office.letter.id}/review"),
        303,
        send="1",
        issuers=[],
    )
    new_round = list_rounds(office)[0]
    assert (new_round.rule, list_issuer_ids(new_round.frame)) == (view.chosen_rule, [])


@pytest.mark.integration
@pytest.mark.parametrize("is_issuer", [True, False])
def test_company_whose_signature_was_voided_stays_on_the_roll(office, visit, is_issuer):
    view = office.send(issuers=[office.members["Acme, Inc."]] if is_issuer else [])
    visit().sign()
    office.edit("as they are", "as they are not")
    (signoff_id,) = office.column("SELECT id FROM signoff")
    db.run(void_approval, office.staff, round_id=view.id, signoff_id=signoff_id, reason="No authority.")
    review = db.read(build_review, office.staff, letter_id=office.letter.id, signers=())
    assert office.members["Acme, Inc."] in {line.member_id for line in review.roll}
    assert (office.members["Acme, Inc."] in review.issuers) is is_issuer


@pytest.mark.variation
def test_default_countries_are_shown_before_they_are_frozen(app, office_site, office, visit):
    page = press(office_site, open_review(office_site), 422, send="1", locations="y")
    assert "Japan will be printed as the country of: Acme" in page
    press(office_site, page, 303, send="1")
    jane = visit()
    assert "Country or region Japan" in " ".join(jane.text.split())
    jane.sign()
    assert list_signatories(app, office)[0]["location"] == {"en": "Japan"}


@pytest.mark.integration
def test_english_job_title_is_recorded_and_survives_a_revision(app, office, visit):
    office.add_translation("ja")
    office.send(letter_options=LetterOptions(signatories=SignatoryStyle.signers))
    yamada = visit(YAMADA)
    yamada.press("Approve and sign", title="法務部長", english_title="x" * 300)
    assert (yamada.status, list_choices(yamada, "english_title")) == (422, ["x" * 300])
    yamada.sign(title="法務部長", english_title="Head of Legal")
    revise(office)
    yamada = visit(YAMADA).sign(title="法務部長")
    assert list_choices(yamada, "english_title") == ["Head of Legal"]
    yamada.press("Sign with these details")
    assert list_signatories(app, office)[0]["signer"]["title"] == {"ja": "法務部長", "en": "Head of Legal"}


@pytest.mark.integration
def test_latin_name_is_recorded_and_survives_a_revision(app, office, visit):
    options = LetterOptions(signatories=SignatoryStyle.signers)
    office.send(letter_options=options)
    assert list_choices(visit(), "latin_name") == []
    yamada = visit(YAMADA)
    yamada.press("Approve and sign", title="Counsel", latin_name="やまだ")
    assert (yamada.status, list_choices(yamada, "latin_name")) == (422, ["やまだ"])
    yamada.sign(latin_name=" Ｔａｒｏ  Yamada")
    revise(office)
    yamada = visit(YAMADA)
    assert "Taro" not in "".join(list_choices(yamada, "latin_name")), "a link shows nothing of the answer"
    assert list_choices(yamada.sign(), "latin_name") == ["Taro Yamada"]
    yamada.press("Sign with these details")
    assert list_signatories(app, office)[0]["signer"]["latin_name"] == "Taro Yamada"
    yamada.open(yamada.link)
    assert list_choices(yamada, "latin_name") == ["Taro Yamada"]
    yamada.press("Approve and sign", latin_name="")
    assert "latin_name" not in list_signatories(app, office)[0]["signer"]


@pytest.mark.parametrize(
    ("name", "languages", "expected"),
    [
        ("川原 翔太", ["en", "ja"], True),
        ("Иван Петров", ["en"], True),
        ("川原 翔太", ["ja"], False),
        ("Nguyễn Kaʻiulani", ["en"], False),
        ("", ["en"], False),
    ],
)
def test_latin_name_is_wanted_only_for_other_scripts_outside_japanese(name, languages, expected):
    assert wants_latin_name(name, languages) is expected


@pytest.mark.parametrize("name", ["Taro 山田", "x" * 201, "Taro\u202e"])
def test_invalid_latin_name_is_rejected(name):
    with pytest.raises(ValidationError):
        parse_latin_name(name)


@pytest.mark.integration
def test_recipient_only_choice_becomes_unnamed_in_a_statement(app, office, visit):
    first = office.send()
    visit().sign(naming="addressee")
    db.run(cancel_round, office.staff, round_id=first.id, reason="It will be a statement.")
    set_addressee(office, {})
    view = revise(office)
    jane = visit()
    assert list_choices(jane, "naming") == ["public", "unnamed"]
    text = jane.text.replace("The recipients’ details have changed", "")
    assert not {"recipient", "addressee"} & {word[:9] for word in text.lower().split()}
    assert list_choices(jane.sign(), "naming", "[@checked]") == ["unnamed"]
    jane.press("Sign with these details", naming="addressee")
    assert [entry["consent"] for entry in list_signatories(app, office)] == ["unnamed"]
    assert view.consent_texts["version"] != consents.get_consent_texts()["version"]


def test_works_forms_of_a_statement_offer_no_recipient_only_listing(office, visit):
    imported, addressee = import_text(LETTER, markdown=True), {"names": {}}
    office.letter = db.run(
        create_letter, office.staff, addressee=addressee, imported=imported, collects_works=True
    )
    view = office.send()
    assert (
        validate(office, view, {**AGREED, "naming": "public", "listing": "addressee"}).listing == "withheld"
    )
    jane = visit()
    assert list_choices(jane, "listing") == ["same", "public", "withheld"]
    jane.start_session().press("Upload your works list")
    jane.press("Upload", file=(io.BytesIO(b"Title,Listing\nPaper Moon,recipients only"), "works.csv"))
    assert "Withheld" in jane.text
    assert "Recipients only" not in jane.text


def test_statement_work_form_keeps_a_restricted_work_restricted(app):
    with app.test_request_context():
        form = WorkForm(data={"consent": "addressee"}, meta={"csrf": False}).prepare(for_statement=True)
    assert (form.consent.data, [*dict(form.consent.choices)]) == ("withheld", ["", "public", "withheld"])
