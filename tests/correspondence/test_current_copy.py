"""The unsealed copy with today's signatories, and the public page that offers it."""

import io
import random
import re
import zipfile
from dataclasses import replace

import lxml.html
import pypdfium2
import pytest
import time_machine

from portal import db
from portal.core.actor import RequestGrant
from portal.core.errors import NotFound
from portal.core.ids import new_id
from portal.drafting.models import Letter
from portal.letters import current_copy, supplements
from portal.letters import service as letters
from portal.letters.bundles.tasks import enqueue_bundle
from portal.letters.issuance import service as issuance
from portal.letters.issuance.download_links import build_download_context
from portal.letters.record.schema import COPY_MARKER
from portal.members.models import Association
from portal.notifications.content.rendering import render_message
from portal.notifications.mailer import get_mailer
from portal.people import member_merge
from portal.signoffs.answers.service import withdraw_signoff
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.service import get_case_signers
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.queries import get_roll
from tests.support.app import client_of
from tests.support.letters.issued import NAMING, SILENT, IssuedLetterFixture, issue_letter
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.sessions import client_with
from tests.support.signoffs.requests import start_code_session
from tests.support.verification import verify_bytes


def publish(issued, issue=None):
    issued.run(letters.publish_issue, issue_id=(issue or issued.letter).id, confirmed=True)
    return f"/letters/{issued.letter.reference}"


def read_pdf(response):
    assert response.mimetype == "application/pdf"
    return " ".join(extract_pdf_text(response.data, "-raw").split())


def find_companies(text):
    return {int(english or japanese) for english, japanese in re.findall(r"Company (\d)|第(\d)社", text)}


def find_link(client, path, label):
    page = lxml.html.fromstring(client.get(path, headers={"Accept-Language": "en"}).text)
    return page.xpath("//main//a[starts-with(normalize-space(), $label)]/@href", label=label)[0]


def act_as_supporter(issued, name, issue):
    roll = db.fetch(get_roll, issue.round_id, supporters=True)
    (member_id,) = (line.member_id for line in roll if name in line.names.values())
    with db.transaction() as session:
        request_id = session.query(SignatureRequest).filter_by(member_id=member_id).one().id
    grant = RequestGrant(
        request_id=request_id,
        round_id=issue.round_id,
        campaign_id=issue.campaign_id,
        letter_id=issue.letter_id,
        for_supporter=True,
    )
    return replace(issued.member(0), member_id=member_id, grant=grant)


def withdraw(issued, member, issue):
    db.run(withdraw_signoff, issued.member(member), round_id=issue.round_id, key=new_id())


@pytest.mark.integration
@pytest.mark.parametrize("seed", range(4))
def test_copy_and_page_agree_after_any_changes(app, make_scenario, seed):
    scenario, rng, client = make_scenario(6, officers=1), random.Random(seed), app.test_client()
    with db.transaction() as session:
        letter, featured = (
            session.get_one(Letter, scenario.letter_id),
            [{"member": f"Company {n}, Inc."} for n in range(3)],
        )
        letter.brief = {**letter.brief, "coalition": {"categories": True, "flagships": featured}}
    issued = IssuedLetterFixture(scenario, app.extensions["rensho-installation"], ("Guild 0", "Guild 1"))
    supporters = dict.fromkeys(issued.supporters, issued.letter)
    named_supporters = set(supporters)
    path, signed, named, sealed = publish(issued), dict.fromkeys(range(3), issued.letter), {0, 2}, {}
    waiting, survivors = rng.sample([3, 4, 5], 3), set()
    assert "include Company 0" in read_pdf(client.get(f"{path}/letter.public.pdf"))
    for step in rng.sample(["add", "add", "add", "withdraw", "narrow", "merge"], 6):
        for issue in signed.values():
            url = f"/letters/{issue.reference}/letter.public.pdf"
            sealed.setdefault(url, client.get(url).data)
        if step == "add":
            member = waiting.pop()
            issued.supporters = (f"Guild {member}",)
            signed[member] = supporters[f"Guild {member}"] = issued.issue_supplement(member)
            named_supporters.update(issued.supporters)
            publish(issued, signed[member])
            named |= {member} if NAMING[member] == "public" else set()
        elif step == "withdraw":
            member = rng.choice(sorted(signed.keys() - survivors))
            withdraw(issued, member, signed.pop(member))
            named.discard(member)
        elif step == "narrow" and named:
            named.remove(member := rng.choice(sorted(named)))
            issued.run(supplements.withdraw_name, issued.member(member), issue_id=signed[member].id)
        elif step == "merge" and len(named) > 1:
            kept, twin = rng.sample(sorted(named), 2)
            ids = {"kept_id": scenario.member_ids[kept], "twin_id": scenario.member_ids[twin]}
            shown = db.read(member_merge.preview_member_merge, scenario.staff, **ids).digest
            db.run(member_merge.merge_members, scenario.staff, expected_digest=shown, **ids)
            survivors.add(kept)
            named.remove(twin)
            del signed[twin]
        if step in {"withdraw", "narrow"}:
            named_supporters.remove(name := rng.choice(sorted(named_supporters)))
            actor = act_as_supporter(issued, name, supporters[name])
            if step == "withdraw":
                db.run(withdraw_signoff, actor, round_id=supporters.pop(name).round_id, key=new_id())
            else:
                issued.run(supplements.withdraw_name, actor, issue_id=supporters[name].id)
        page = lxml.html.fromstring(client.get(path, headers={"Accept-Language": "en"}).text)
        listed = page.xpath(
            "//*[@id='signatories' or @id='supporters']//li[not(contains(., 'withdrawn'))]//text()"
        )
        text = read_pdf(copy := client.get(f"{path}/current.pdf"))
        for names in (
            text,
            " ".join(listed),
            str(issued.get_addenda().signatory_names),
            client.get(f"{path}/press").text,
        ):
            assert find_companies(names) == named
            assert set(re.findall(r"Guild \d", names)) == named_supporters
        assert f"Supporters ({len(supporters)}" in text
        assert find_companies(copy.data.decode(errors="ignore")) <= named
        assert b"/EmbeddedFile" not in copy.data
        assert f"Signatories ({len(signed)}" in text
        assert "者です。" not in text.replace(" ", "")
        assert re.search(
            rf"{len(signed) + len(supporters)}\s*organisations? ha\w+ signed", page.text_content()
        )
        assert all(client.get(url).data == data for url, data in sealed.items())


def test_only_staff_and_signatories_get_unpublished_names(issued):
    def list_totals():
        readers = (issued.scenario.staff, issued.member(0), issued.member(5))
        copies = [
            *(issued.run(current_copy.find_copy, actor) for actor in readers),
            issued.run(current_copy.find_copy_for),
        ]
        return [copy and copy.total for copy in copies]

    assert list_totals() == [3, 3, None, None]  # The short copy.
    withdraw(issued, 2, issued.letter)
    supplement = issued.issue_supplement(3)
    assert list_totals() == [3, 3, None, None]
    with pytest.raises(NotFound):
        issued.run(letters.get_original_edition, issued.member(5), issue_id=supplement.id)
    publish(issued)
    assert list_totals() == [3, 3, 2, 2]
    assert len(issued.run(current_copy.find_copy_for).named) == 1
    issued.run(supplements.withdraw_name, issued.member(0))
    assert not issued.run(current_copy.find_copy_for).named
    issued.run(letters.withdraw_issue, reason="Settled.")
    assert list_totals() == [None] * 4


@pytest.mark.integration
def test_copy_drops_a_removed_name_at_once_and_prints_corrections(app_and_letter):
    app, issued = app_and_letter
    path, client = publish(issued), app.test_client()
    withdraw(issued, 1, issued.letter)
    issued.run(supplements.add_notice, kind="correction", text={"en": "Read May.", "ja": "正しくは5月。"})
    assert find_companies(read_pdf(client.get(f"{path}/current.pdf"))) == {0, 2}
    issued.run(supplements.withdraw_name, issued.member(0))
    text = read_pdf(client.get(f"{path}/current.pdf"))
    assert find_companies(text) == {2}
    assert "Read May." in text
    assert "removed" not in text
    top = client.get(path, headers={"Accept-Language": "en"}).text.split("<main")[1].split("<article")[0]
    assert "Read May." in top
    assert "withdrawn" not in top


def test_marker_does_not_excuse_a_broken_seal(issued):
    issued.scenario.withdraw(0)
    get_file, keys = (
        issued.installation.files.get,
        dict.fromkeys(("certificate_pem", "log_vkey", "proof_text")),
    )
    copy, _name = current_copy.render_copy(issued.run(current_copy.find_copy), get_file)
    assert "not sealed, so it cannot be verified" in verify_bytes(copy, **keys).message.render("en")
    broken = verify_bytes(get_file(issued.letter.editions[0].file_digest) + COPY_MARKER.encode(), **keys)
    assert broken.finding == "altered"
    assert "unsealed_copy" not in broken.facts


@pytest.mark.integration
def test_late_signer_gets_letter_supplement_and_copy(app, make_scenario):
    scenario, installation = (
        make_scenario(3, officers=1, now=True),
        app.extensions["rensho-installation"],
    )
    issued = issue_letter(app, scenario)
    token = issued.send_supplement()
    scenario.sign(2, consents={**CONSENTS, "naming": "public", "listing": "withheld"})
    scenario.round = db.run(close_round, scenario.staff, round_id=scenario.round.id)
    scenario.countersign()
    added = scenario.reserve(installation, accept_overdue=True)
    issuance.seal_issue(scenario.staff, issue_id=added.id, installation=installation)
    (mail,) = (mail for to, mail in list_mail("letters/issued") if to == SILENT and mail["joined_late"])
    assert [file["name"].split()[0] for file in mail["_attachments"]] == [
        issued.issue.reference,
        added.reference,
    ]
    mail |= build_download_context(installation, mail)
    with app.app_context():
        path, *_ = re.findall(
            r"/download/[^?\s]+\?current=1",
            str(
                render_message(
                    "letters/issued", "en", mail, get_mailer(), branding=get_mailer().branding()
                ).blocks
            ),
        )
    assert find_companies(read_pdf(app.test_client().get(path))) == {0, 1, 2}
    signer = client_with(app, start_code_session(token))
    for page, label, companies in (
        (f"/rounds/{added.round_id}/sign", "Download", {0, 1, 2}),
        (f"/rounds/{added.round_id}/sign", "Sealed original", {0, 1}),
        (f"/rounds/{added.round_id}/sign", "Download supplement", {2}),
        (f"/issues/{added.id}", "Download", {0, 1, 2}),
    ):
        assert find_companies(read_pdf(signer.get(find_link(signer, page, label)))) == companies
    scenario.withdraw(2)
    assert app.test_client().get(path).status_code == 404


def list_attached_companies(issued, member_id):
    """Return the companies in each file that a late signer's email has, if it is sent now."""
    (mail,) = (one for _to, one in list_mail("letters/issued") if one["signatory_id"] == member_id)
    files = (mail | build_download_context(issued.installation, mail))["_attachments"]
    pdfs = (pypdfium2.PdfDocument(issued.installation.files.get(file["digest"])) for file in files)
    return [find_companies(" ".join(page.get_textpage().get_text_range() for page in pdf)) for pdf in pdfs]


def test_late_signer_gets_the_copy_while_the_unpublished_letter_shows_a_removed_name(app_and_letter):
    _app, issued = app_and_letter
    issued.supporters = ("Dock Union",)
    added = issued.issue_supplement(3)
    member, supporter = issued.member(3), act_as_supporter(issued, "Dock Union", added)
    assert list_attached_companies(issued, supporter.member_id) == [{0, 2}, {3}]
    issued.run(supplements.withdraw_name, issued.member(2))
    assert list_attached_companies(issued, supporter.member_id) == [{0, 3}, {3}]
    for actor in (member, supporter):
        with pytest.raises(NotFound):
            issued.run(letters.get_original_edition, actor, issue_id=added.id)
    assert issued.run(letters.get_edition, issued.member(0), name="public")
    publish(issued)
    assert list_attached_companies(issued, supporter.member_id) == [{0, 2}, {3}]
    assert issued.run(letters.get_edition, member, name="public")


@pytest.mark.integration
def test_no_page_or_link_gives_a_late_signer_a_removed_name(app_and_letter):
    app, issued = app_and_letter
    letter, added = issued.letter, issued.issue_supplement(3)
    issued.run(supplements.withdraw_name, issued.member(2))
    signer = client_of(app, issued.member(3))
    for issue in (letter, added):
        for path in (f"/issues/{issue.id}", f"/rounds/{issue.round_id}/sign"):
            text = signer.get(path, follow_redirects=True).text
            assert not any(words in text for words in ("Company 2", "Sealed original", "not a signatory"))
            assert "/public/current.pdf" in text
        for kind in ("current.pdf", "original.pdf", "text.pdf"):
            assert find_companies(read_pdf(signer.get(f"/issues/{issue.id}/public/{kind}"))) == {0, 3}
    for kind in ("letter.pdf", "letter.pdf?thumbnail", "record.json", "schedule.csv"):
        assert signer.get(f"/issues/{letter.id}/public/{kind}").status_code == 404
    with pytest.raises(NotFound):
        issued.run(enqueue_bundle, issued.member(3))
    request = db.fetch(get_case_signers, letter.campaign_id)[issued.member(3).member_id]
    for issue, status in ((letter, 404), (added, 200)):
        values = {"issue_id": issue.id, "signature_request_id": request.id}
        path = build_download_context(issued.installation, values)["download_path"]
        with time_machine.travel(issued.scenario.staff.at):  # The links have since expired.
            assert app.test_client().get(path).status_code == status


def test_emailed_link_gives_an_unpublished_addition_only_to_a_company_that_signs(app_and_letter):
    app, issued = app_and_letter
    signers = db.fetch(get_case_signers, issued.scenario.campaign_id)

    def list_printed(member):
        request = signers[issued.member(member).member_id]
        values = {"issue_id": issued.letter.id, "signature_request_id": request.id}
        path = build_download_context(issued.installation, values)["download_path"]
        with time_machine.travel(issued.scenario.staff.at):  # The links have since expired.
            response = app.test_client().get(f"{path}?current=1")
        if response.status_code == 404:
            return None
        pages = pypdfium2.PdfDocument(response.data)
        return find_companies(" ".join(page.get_textpage().get_text_range() for page in pages))

    issued.run(supplements.withdraw_name, issued.member(2))
    issued.issue_supplement(3)
    assert list_printed(5) is None
    publish(issued)
    assert (list_printed(0), list_printed(5)) == ({0, 3}, {0})


@pytest.mark.integration
def test_removed_name_makes_the_copy_the_main_download_and_is_noted_before_sending(app_and_letter):
    app, issued = app_and_letter
    path, letter, visitor = publish(issued), issued.letter, app.test_client()
    staff, signer = client_of(app, issued.scenario.staff), client_of(app, issued.member(2))
    forms = [f"/issues/{letter.id}/{page}" for page in ("send?edition=public", "deliveries/new")]
    assert not any("still shows" in staff.get(url).text for url in forms)
    issued.run(supplements.withdraw_name, issued.member(0))
    assert all("still shows" in staff.get(url).text for url in forms)
    for client, url in (
        (staff, f"/rounds/{letter.round_id}"),
        (signer, f"/rounds/{letter.round_id}/sign"),
        (signer, f"/issues/{letter.id}"),
    ):
        assert find_companies(read_pdf(client.get(find_link(client, url, "Download")))) == {2}
        assert find_link(client, url, "Sealed original").endswith("/public/letter.pdf")
    page = lxml.html.fromstring(signer.get(f"/rounds/{letter.round_id}/sign").text)
    assert page.xpath("//main//a[@class='btn']/@href") == [f"/issues/{letter.id}/public/current.pdf"]
    with zipfile.ZipFile(io.BytesIO(visitor.get(f"{path}/press-kit.zip").data)) as kit:
        assert kit.read(f"{letter.reference}.current.pdf") == visitor.get(f"{path}/current.pdf").data
        assert kit.read(f"{letter.reference}.public.pdf") == visitor.get(f"{path}/letter.public.pdf").data


@pytest.mark.integration
def test_links_from_a_supplement_lead_to_the_letter(app_and_letter):
    app, issued = app_and_letter
    path, added = publish(issued), issued.issue_supplement(3)
    publish(issued, added)
    signer, own_page = client_of(app, issued.member(3)), f"/rounds/{added.round_id}/sign"
    assert find_link(signer, own_page, "Public page") == path
    assert find_link(signer, f"/letters/{added.reference}", "View the letter") == path
    assert added.reference in find_link(signer, f"/letters/{added.reference}", "Download supplement")
    assert issued.letter.reference in {mail["original"] for _to, mail in list_mail("letters/published")}
    staff = client_of(app, issued.scenario.staff)
    assert find_link(staff, f"/rounds/{issued.letter.round_id}", "Download with").endswith("current.pdf")
    download = f"/issues/{added.id}/public/text.pdf"
    assert download in signer.get("/").text
    assert find_companies(read_pdf(signer.get(download))) == {0, 2, 3}
    withdraw(issued, 3, added)  # There is no copy once the list is as sealed again.
    for url in (download, find_link(signer, own_page, "Download letter")):
        assert signer.get(url).data == signer.get(f"{path}/letter.public.pdf").data


def test_public_pages_give_the_current_contact(app_and_letter):
    app, issued = app_and_letter
    path = publish(issued)
    with db.transaction() as session:
        session.query(Association).one().contact = "desk@fca.example"
    for url in (path, f"{path}/press"):
        html = app.test_client().get(url).text
        assert "desk@fca.example" in html
        assert "office@fca.example" not in html
