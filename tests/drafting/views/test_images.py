"""Images in the body of a letter: uploading, storing, showing and access."""

import io
from dataclasses import replace

import pytest
import sqlalchemy as sa
from PIL import Image

from portal import db
from portal.audit import log
from portal.audit.keys import load_or_make_signer
from portal.campaigns.participation import ensure_joined
from portal.core.actor import system_actor
from portal.core.errors import ValidationError
from portal.document.document import Block, BlockKind, BodyImage
from portal.document.plain_text import append_to_body
from portal.drafting import images, working_copy
from portal.drafting.imports.service import copy_letter
from portal.lib.pdf.images import describe_image
from portal.ops.backup.file_refs import list_referenced_digests, list_required_digests
from portal.signoffs import service as signoffs
from portal.signoffs.receipts.pdf import render_receipt_pdf
from portal.signoffs.sign_on.links import open_link
from tests.support.app import client_of
from tests.support.drafting.letters import list_image_urls
from tests.support.images import make_image
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenario import create_test_campaign
from tests.support.scenarios.shared_draft import get_form_fields, get_saved_texts
from tests.support.sessions import client_with
from tests.support.signoffs.requests import open_vote, send_request, start_code_session

pytestmark = pytest.mark.scenario(count=2, stub_lists=False)


def store(app, scenario, colour):
    body_image, data = images.prepare_image(make_image(colour=colour))
    files = app.extensions["rensho-installation"].files
    db.run(images.store_images, scenario.staff, images=[data], files=files)
    return body_image


def with_image(body_image):
    """Return a change for `SignoffScenario.publish` that adds the image."""
    block = Block("", BlockKind.image, "Fees by year", image=body_image)
    return lambda code, text: append_to_body(text, block, code)


@pytest.mark.integration
def test_photograph_in_a_png_file_is_stored_as_a_smaller_jpeg():
    out = io.BytesIO()
    Image.effect_noise((1700, 700), 60).save(out, "PNG", compress_level=1)
    body_image, data = images.prepare_image(out.getvalue())
    assert (body_image.width, data[:2]) == (1600, b"\xff\xd8")


def test_image_over_the_size_limit_is_rejected():
    with pytest.raises(ValidationError):
        images.prepare_image(make_image() + bytes(images.MAX_IMAGE_BYTES))


@pytest.mark.integration
def test_image_is_added_without_javascript_and_rejections_keep_the_text(app, scenario):
    staff, url = client_of(app, scenario.staff), f"/drafts/{scenario.letter_id}/edit"
    form = get_form_fields(staff.get(url).text) | {"add_image": "yes", "image_language": "en"}
    form["text_en"] += "\n\nSee the survey. {.enclosure}\n"

    def submit(data, description):
        return staff.post(
            url, data=form | {"image": (io.BytesIO(data), "a.png"), "image_description": description}
        )

    for response in (submit(b"<svg/>", "Fees"), submit(make_image(), " ")):
        assert response.status_code == 422
        assert "See the survey." in get_form_fields(response.text)["text_en"]
    assert submit(make_image(), "Fees [net]").status_code == 303
    document = db.read(working_copy.parse_working_copy, scenario.staff, letter_id=scenario.letter_id)
    *_, image, enclosure = (block for block in document.iter_blocks("en") if block.kind != "closing")
    assert (image.image.width, enclosure.kind) == (300, BlockKind.enclosure)
    assert image.image.file in db.read(lambda session, _actor: list_required_digests(session), scenario.staff)
    assert image.image.file in db.read(list_referenced_digests, scenario.staff, where=db.PERMANENT_FILES)


def test_text_cannot_use_another_stored_file_or_misstate_an_image(app, scenario):
    evidence = make_image(colour="maroon")
    file = app.extensions["rensho-installation"].files.put(evidence)
    uploaded, before = store(app, scenario, "olive"), get_saved_texts(scenario)
    for body_image in (BodyImage(**describe_image(evidence)), replace(uploaded, width=1)):
        with pytest.raises(ValidationError):
            scenario.publish(change=with_image(body_image))
    assert get_saved_texts(scenario) == before
    assert client_of(app, scenario.staff).get(f"/drafts/image?of={file}").status_code == 404


def test_image_is_served_to_participants_only_once_it_is_in_a_revision(app, scenario):
    body_image, (member, former) = store(app, scenario, "navy"), scenario.signatories.values()
    leave = sa.text("UPDATE participation SET state = 'left' WHERE member_id = :id")
    db.run(lambda session, _actor: session.execute(leave, {"id": former.member_id}).rowcount, scenario.staff)
    clients = [*(client_of(app, actor) for actor in (scenario.staff, member, former)), app.test_client()]

    def list_statuses():
        return [client.get(f"/drafts/image?of={body_image.file}").status_code for client in clients]

    assert list_statuses() == [200, 404, 404, 303]
    scenario.publish(change=with_image(body_image))
    assert list_statuses() == [200, 200, 404, 303]


def test_code_session_gets_no_image_of_the_companys_other_case(app, scenario):
    own, other = store(app, scenario, "navy"), store(app, scenario, "teal")
    scenario.publish(change=with_image(own))
    client = client_with(app, start_code_session(send_request(open_vote(scenario))))
    scenario.campaign_id, scenario.letter_id = db.run(
        create_test_campaign, scenario.staff, member_ids=scenario.member_ids
    )
    db.run(ensure_joined, scenario.staff, scenario.campaign_id, scenario.member_ids[0])
    scenario.publish(change=with_image(other))
    assert [client.get(f"/drafts/image?of={one.file}").status_code for one in (own, other)] == [200, 404]


@pytest.mark.integration
def test_redline_shows_a_swapped_image_and_a_copy_keeps_it(app, scenario):
    first, second = store(app, scenario, "red"), store(app, scenario, "blue")
    old = scenario.publish(change=with_image(first))
    new = scenario.publish(
        change=lambda _code, text: text.replace(first.file[7:], second.file[7:]).replace(
            first.drawn, second.drawn
        )
    )
    staff, url = client_of(app, scenario.staff), f"/revisions/{new.id}/changes/{old.id}"
    assert [staff.get(src).data for src in list_image_urls(staff.get(url))[:2]] == [
        app.extensions["rensho-installation"].files.get(body_image.file) for body_image in (first, second)
    ]
    assert "Image replaced." in extract_pdf_text(staff.get(f"{url}.pdf").data)
    copy = db.run(copy_letter, scenario.staff, campaign_id=scenario.campaign_id, letter_id=scenario.letter_id)
    assert db.read(working_copy.parse_working_copy, scenario.staff, letter_id=copy.id) == new.document


@pytest.mark.integration
def test_receipt_prints_the_text_of_every_part(app, scenario, tmp_path):
    add_image = with_image(store(app, scenario, "green"))
    head, tail = (
        "\n\nPrivileged {.legend}\n\nDocket 7 {.reference}\n\n",
        "\n\nSurvey A {.enclosure}\n\n## Tables {.appendix}",
    )
    scenario.publish(change=lambda code, text: add_image(code, text).replace("\n\n", head, 1) + tail)
    scenario.submissions.clear()
    scenario.open()
    signoff = scenario.sign(0).signoff
    key = load_or_make_signer(tmp_path / "log.key", "log.association.example")
    db.run(log.sign_checkpoint, system_actor(scenario.staff.at), key=key)
    proof = db.read(signoffs.get_proof_document, scenario.staff, signoff_id=signoff.id, vkey=key.vkey)
    printed = extract_pdf_text(render_receipt_pdf(proof, "en"))
    assert all(text in printed for text in ("Privileged", "Docket 7", "Fees by year", "Survey A", "Tables"))


def test_sign_on_link_serves_only_the_images_of_its_letter(app, scenario):
    shown, unsent = store(app, scenario, "navy"), store(app, scenario, "teal")
    scenario.publish(change=with_image(shown))
    link = db.run(open_link, open_vote(scenario).staff, letter_id=scenario.letter_id)
    responses = [app.test_client().get(f"{link.path}/image?of={one.file}") for one in (shown, unsent)]
    assert [response.status_code for response in responses] == [200, 404]
