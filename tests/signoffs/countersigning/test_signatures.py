"""An officer's stored signature, from saving it to the verified letter."""

import io
from dataclasses import replace

import pytest
import sqlalchemy as sa
from PIL import Image, ImageDraw

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import digest_of
from portal.core.errors import Forbidden, NotFound, ValidationError
from portal.letters.models import Issue
from portal.letters.record.images import load_record_images
from portal.ops.backup.file_refs import list_required_digests
from portal.privacy.data_export import export_personal_data
from portal.signoffs.countersigning import signatures
from portal.signoffs.models import Countersignature
from tests.support.issuing import sign_and_issue


def draw(background="white", ink="navy", size=(1600, 900)):
    """Return a PNG image that resembles a handwritten signature."""
    image, out = Image.new("RGBA", size, background), io.BytesIO()
    ImageDraw.Draw(image).line([(200, 500), (500, 300), (700, 550), (1400, 350)], ink, 12)
    image.save(out, "PNG")
    return out.getvalue()


def upload(officer, installation):
    image = signatures.prepare_signature_image(draw())
    db.run(signatures.set_signature_image, officer, image=image, files=installation.files)
    return db.read(signatures.find_own_signature, officer)["signature"]


def load_all(actor, column):
    return db.read(lambda session, _actor: session.scalars(sa.select(column)).all(), actor)


@pytest.mark.variation
@pytest.mark.parametrize("background", ["white", (196, 188, 170), (0, 0, 0, 0)])
def test_signature_image_is_cropped_and_background_whitened(background):
    image = Image.open(io.BytesIO(signatures.prepare_signature_image(draw(background))))
    assert image.width == 900
    assert image.height < 220
    assert image.getpixel((5, 5)) == (255, 255, 255)


@pytest.mark.parametrize("data", [b"", b"<svg/>", draw(ink="white"), draw("black", "black")], ids=len)
def test_blank_or_broken_signature_image_is_rejected(data):
    with pytest.raises(ValidationError):
        signatures.prepare_signature_image(data)


def test_only_officer_can_set_own_signature_and_others_cannot_read_it(scenario, installation):
    first, second = scenario.officers[:2]
    for other in (scenario.staff, system_actor(first.at), replace(first, person_id=scenario.staff.person_id)):
        with pytest.raises(Forbidden):
            db.run(signatures.set_typed_signature, other, name="Forged")
    for name in (" ", "x" * 41, "a\u202eb"):
        with pytest.raises(ValidationError):
            db.run(signatures.set_typed_signature, first, name=name)
    image = upload(first, installation)
    assert db.read(export_personal_data, first)["officer_signature"][0]["signature"]["signature"] == image
    with pytest.raises(NotFound):
        db.read(signatures.load_own_signature_image, second, files=installation.files)


@pytest.mark.integration
def test_countersignature_keeps_signature_image_after_officer_removes_it(scenario, installation):
    first, second = scenario.officers[:2]
    scenario.open(officers_needed=2)
    scenario.carry()
    image = upload(first, installation)
    sign_and_issue(scenario, installation, first)
    db.run(signatures.remove_signature, first)
    assert db.read(signatures.find_own_signature, first) is None
    assert image["file"] in db.read(lambda session, _actor: list_required_digests(session), first)
    sign_and_issue(scenario, installation, second)

    (record,) = load_all(first, Issue.record)
    drawn, typed = record["countersignatures"]
    assert drawn["signature"] == image
    assert typed["typed"] in typed["names"].values()
    assert image["drawn"] in {loaded.digest for loaded in load_record_images(record, installation.files.get)}
    evidence = {digest_of(document): document for document in load_all(first, Countersignature.act)}
    assert evidence[drawn["digest"]]["printed"] == {"signature": image}
    assert "printed" not in evidence[typed["digest"]]
