"""Logo, stamp and exhibit images are uploaded on a page, printed in the letter and checked during verification."""

import io
from dataclasses import replace

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.evidence import service as evidence
from portal.identity.people.service import create_person
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind, build_full_record
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.verdict import StepName
from portal.lib.pdf.image_resize import resize_to_jpeg, resize_to_png
from portal.lib.pdf.images import describe_image, read_image
from portal.members.registry.paper import get_paper
from portal.members.registry.service import get_association, set_association
from tests.support.app import client_with_new_seat
from tests.support.client import submit
from tests.support.html_checks import page, text_of
from tests.support.images import make_image
from tests.support.letters.record_examples import SALT, SIGNATORIES, WORKS, make_letter_content
from tests.support.letters.seal_examples import AT, LOG, get_test_sealer, make_log_entry, make_log_proof
from tests.support.scenario import build_scenario
from tests.support.verification import verify_bytes
from tests.support.works.sample_lists import make_works_scenario

LOGO = resize_to_png(make_image(colour="navy"), (100, 100))
STILL = resize_to_jpeg(make_image(colour="orange"), (100, 100))


def make_projection_with_images(**images):
    """Return a projection with a logo, a stamp and an exhibit image, and its schedule."""
    seal = {
        "subject": "CN=Seal",
        "fingerprint": get_test_sealer().fingerprint,
        "self_made": True,
        "timestamped": False,
    }
    log = {"origin": LOG.name, "vkey": LOG.verifier.vkey}
    content = make_letter_content(4, seal=seal, log=log)
    content = replace(
        content,
        association={
            **content.association,
            "logo": describe_image(LOGO),
            "stamp": describe_image(LOGO),
            **images,
        },
        exhibits=(replace(content.exhibits[0], picture=describe_image(STILL)),),
        paper="letter",
    )
    return project_record(
        build_full_record(content, SIGNATORIES, WORKS, salt=SALT), EditionKind.public, WORKS
    )


def seal_and_verify(pdf, projection, schedule):
    data = seal_pdf(pdf, get_test_sealer(), reason="Issued", at=AT)
    return verify_bytes(
        data,
        certificate_pem=get_test_sealer().pem(),
        log_vkey=LOG.verifier.vkey,
        proof_text=make_log_proof(make_log_entry(data, projection, schedule)),
    )


@pytest.mark.variation
def test_letter_with_images_verifies_from_the_file_alone():
    projection, schedule = make_projection_with_images()
    pdf = render_letter_pdf(projection, schedule, map(read_image, (LOGO, STILL)))
    verdict = seal_and_verify(pdf, projection, schedule)
    assert verdict.genuine, [(step.name, str(step.message)) for step in verdict.steps]


@pytest.mark.variation
def test_image_that_differs_from_the_record_fails_verification():
    projection, schedule = make_projection_with_images()
    pdf = render_letter_pdf(projection, schedule, map(read_image, (LOGO, STILL)))
    altered = bytearray(STILL)
    altered[len(altered) // 2] ^= 1  # a picture of the same size
    assert seal_and_verify(pdf.replace(STILL, bytes(altered)), projection, schedule).failed == (
        StepName.record,
    )


def test_rendering_fails_if_a_recorded_image_is_missing():
    projection, schedule = make_projection_with_images()
    with pytest.raises(ValueError, match="is missing"):
        render_letter_pdf(projection, schedule, [read_image(LOGO)])


def test_administrator_can_upload_and_remove_the_logo(app):
    scenario = make_works_scenario()
    names = {"en": "Fictional Content Alliance"}
    admin = replace(scenario.staff, roles=frozenset({Role.administrator}))
    db.run(set_association, admin, names=names, code="FCA", address={}, contact="a@alliance.example")
    staff = client_with_new_seat(app, admin)
    path = "/association/letterhead"
    rejected = submit(staff, path, logo=(io.BytesIO(b"%PDF-1.7"), "logo.pdf"))
    assert rejected.status_code == 422
    assert "This image could not be read." in text_of(page(rejected.text))
    white, not_image = (io.BytesIO(make_image(colour="white")), "logo.png"), (io.BytesIO(b"%PDF"), "a.pdf")
    errors = text_of(page(submit(staff, path, logo=white, stamp=not_image).text))
    assert "would be invisible" in errors
    assert "Select a PNG, JPEG, WebP or GIF image." in errors
    assert submit(staff, path, logo=(io.BytesIO(make_image()), "logo.png")).status_code == 303
    response = staff.get(f"{path}.png")
    assert response.mimetype == "image/png"
    logo = read_image(response.data)
    assert (logo.width, logo.height) == (144, 96)
    assert submit(staff, path, no_logo="y").status_code == 303
    assert staff.get(f"{path}.png").status_code == 404
    assert client_with_new_seat(app, scenario.one).get(path).status_code == 403


@pytest.mark.variation
def test_exhibit_image_comes_from_its_own_file_or_an_uploaded_still(app):
    scenario = make_works_scenario()
    staff, path = client_with_new_seat(app, scenario.staff), f"/campaigns/{scenario.campaign_id}/exhibits/new"
    fields = {"title_en": "A clip", "captured_at": "2026-11-01T10:00"}

    def add(name, data, **more):
        uploads = {
            key: (io.BytesIO(value), "a.png") if isinstance(value, bytes) else value
            for key, value in more.items()
        }
        return submit(
            staff, path, **{**fields, "title_en": name}, file=(io.BytesIO(data), "a.png"), **uploads
        )

    assert add("picture", make_image(), pictured="y").status_code == 303
    assert add("picture, not shown", make_image()).status_code == 303
    assert add("video", b"video", pictured="y").status_code == 303
    assert (
        add("video with a still", b"video", pictured="y", still=make_image(size=(60, 30))).status_code == 303
    )
    rejected = add("video with something", b"video", pictured="y", still=b"text")
    assert "Select a PNG, JPEG, WebP or GIF image." in text_of(page(rejected.text))
    exhibits = db.read(lambda s, _a: evidence.load_exhibits(s, scenario.campaign_id), scenario.staff)
    assert [exhibit.picture and exhibit.picture["width"] for exhibit in exhibits] == [300, None, None, 60]


@pytest.mark.variation
def test_letter_verifies_although_its_banner_hides_the_logo():
    banner = resize_to_png(make_image(colour="green"), (100, 100))
    projection, schedule = make_projection_with_images(banner=describe_image(banner), stamp=None)
    pdf = render_letter_pdf(projection, schedule, map(read_image, (banner, LOGO, STILL)))
    assert seal_and_verify(pdf, projection, schedule).genuine


@pytest.mark.variation
def test_paper_follows_the_setting_then_the_country_then_the_time_zone(app):
    admin = replace(build_scenario().staff, roles=frozenset({Role.administrator}))
    details = {"names": {"en": "Guild"}, "code": "GU", "address": {}, "contact": "a@guild.example"}
    for settings, paper in [
        ({}, "a4"),
        ({"country": "US"}, "letter"),
        ({"country": "US", "paper": "a4"}, "a4"),
        ({"timezone": "America/New_York"}, "letter"),
        ({"timezone": "America/New_York", "country": "GB"}, "a4"),
    ]:
        db.run(set_association, admin, **details, language="en", settings=settings)
        assert db.fetch(get_paper) == paper, settings


@pytest.mark.variation
def test_letterhead_settings_are_frozen_with_the_round(app):
    scenario, path = build_scenario(), "/association/letterhead"
    person = db.run(
        create_person,
        system_actor(scenario.staff.at),
        email="ada@guild.example",
        name="Ada",
        language="en",
    )
    admin = client_with_new_seat(
        app, replace(scenario.staff, person_id=person.id, roles=frozenset({Role.administrator}))
    )
    assert submit(admin, path, paper="a4").status_code == 303
    assert "paper" not in db.fetch(get_association).settings
    assert submit(admin, path, paper="legal").status_code == 422
    submit(admin, path, paper="letter", logo_only="y", banner=(io.BytesIO(make_image()), "header.png"))
    scenario.open()
    submit(admin, path, paper="a4", no_banner="y")
    assert not db.fetch(get_association).images
    frame = scenario.now().frame
    assert frame["paper"] == "letter"
    assert {"banner", "logo_only"} <= frame["association"].keys()
