"""What a member sees of its entry in the letter, and that exactly this is recorded and printed."""

import io
import re
from dataclasses import replace
from html import unescape

import pytest
from PIL import Image

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.core.digest import canonical_json
from portal.core.errors import ValidationError
from portal.letters.issuance import snapshot
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record import images
from portal.letters.record.editions import project_record
from portal.letters.record.schema import EditionKind
from portal.members.registry.logos import MAX_LOGO_BYTES, prepare_logo
from portal.members.registry.service import get_member
from portal.ops.backup.file_refs import list_required_digests
from portal.signoffs.answers.entry import build_entry, describe_signer
from portal.signoffs.rounds import freezing
from tests.support.client import read_defaults
from tests.support.scenarios.link_signer import get_answer, request_signer
from tests.support.scenarios.voting_site import open_vote

SIGNERS = {"presentation": {"signatories": "signers"}}


def make_logo(colour, size=(900, 300)):
    out = io.BytesIO()
    Image.new("RGBA", size, colour).save(out, "PNG")
    out.seek(0)
    return out, "logo.png"


def open_round_with_style(site, style):
    options = LetterOptions(signatories=SignatoryStyle(style))
    scenario = site.scenario
    db.run(
        campaigns.set_letter_options,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        options=options,
        order_rule="gojuon",
    )
    return open_vote(site, requests=False)


def load_member(site, n=0):
    return db.read(get_member, site.scenario.staff, member_id=site.scenario.member_ids[n])


def upload_logo(site, n, colour):
    site.post(site.member(n), f"/members/{site.scenario.member_ids[n]}/logo", logo=make_logo(colour))
    return load_member(site, n).logo


def sign(site, round_id, n, **fields):
    path, signatory = f"/rounds/{round_id}/sign", site.member(n)
    site.post(signatory, path, **read_defaults(site.get(signatory, path)) | {"naming": "public"} | fields)


def get_installation(site):
    return site.app.extensions["rensho-installation"]


def preview_edition(site, round_id, edition):
    def build(session, actor):
        frozen = freezing.preview_issuance(session, actor, round_id=round_id)
        frozen = replace(
            frozen, signoffs=tuple(replace(signoff, submission_id=None) for signoff in frozen.signoffs)
        )
        return snapshot.build_reviewed_record(session, actor, frozen, get_installation(site))[0]

    return project_record(db.read(build, site.scenario.staff), EditionKind(edition), [])


@pytest.mark.integration
def test_logo_is_bound_to_signoff_and_printed_only_where_member_is_named(site):
    round_id, files = open_round_with_style(site, "logos"), get_installation(site).files
    logos = [upload_logo(site, n, colour) for n, colour in enumerate(("red", "green", "blue"))]
    assert (logos[0]["width"], logos[0]["height"]) == (480, 160)
    for n, naming in enumerate(("public", "addressee", "unnamed")):
        sign(site, round_id, n, naming=naming)
    assert get_answer(site, round_id, 2).printed_entry == {}
    upload_logo(site, 0, "black")
    assert "had a different logo" in site.get(site.member(0), f"/rounds/{round_id}/sign")
    assert logos[0]["file"] in db.read(
        lambda session, _actor: list_required_digests(session), site.scenario.staff
    )
    printed = images.load_record_images(
        {
            "association": {},
            "countersignatures": [],
            "signatories": {"named": [{"logo": logo} for logo in logos]},
        },
        files.get,
    )
    for edition, count in (("public", 1), ("addressee", 2)):
        record, schedule = preview_edition(site, round_id, edition)
        assert list(images.iter_image_refs(record)) == logos[:count]
        pdf = render_letter_pdf(record, schedule, printed)
        assert [image.lines in pdf for image in printed] == [n < count for n in range(3)]


def test_signoff_is_rejected_if_logo_changed_since_display(site):
    round_id, signer = open_round_with_style(site, "logos"), site.member(0)
    path = f"/rounds/{round_id}/sign"
    old = upload_logo(site, 0, "red")
    fields = read_defaults(site.get(signer, path)) | {"naming": "public"}
    new = upload_logo(site, 0, "blue")
    page = site.post(signer, path, 422, **fields).text
    assert page.count("or the company’s logo, has changed") == 1
    assert get_answer(site, round_id) is None
    url = f"/members/{signer.member_id}/logo.png?of="
    assert [site.client(signer).get(url + logo["drawn"]).status_code for logo in (old, new)] == [404, 200]
    sign(site, round_id, 0, entry="")  # A form that displayed no logo signs without one.
    assert get_answer(site, round_id).printed_entry == {}


@pytest.mark.integration
def test_logo_is_private_to_member_and_upload_must_be_valid_image(site):
    upload_logo(site, 0, "red")
    path, owner, other = f"/members/{site.scenario.member_ids[0]}/logo", site.member(0), site.member(1)
    site.get(other, f"{path}.png", 404)
    site.post(other, path, 404, page=f"/members/{other.member_id}/logo", do="remove")
    assert (
        "This image could not be read"
        in site.post(owner, path, 422, logo=(io.BytesIO(b"<svg/>"), "a.png")).text
    )
    assert "Choose a file." in site.post(owner, path, 422).text
    with pytest.raises(ValidationError):
        prepare_logo(make_logo("red")[0].read() + bytes(MAX_LOGO_BYTES))
    site.post(owner, path, do="remove")
    assert load_member(site).logo is None


@pytest.mark.integration
def test_requested_signer_uploads_logo_in_code_session(site):
    round_id = open_round_with_style(site, "logos")
    signer = request_signer(site, round_id)
    page = signer.confirm(signer.start(task="logo"))
    letter = signer.send(page, page.request.path, logo=make_logo("red"))
    assert letter.request.path == f"/rounds/{round_id}/sign"
    source = unescape(re.search(r'class="imprint"><img src="([^"]+)"', letter.text)[1])
    assert signer.client.get(source).data == site.app.test_client().get(f"{signer.path}/logo.png").data
    assert signer.client.get(f"/members/{site.scenario.member_ids[1]}/logo").status_code == 404
    signer.send(letter, letter.request.path, title="General Counsel")
    assert get_answer(site, round_id).printed_entry == {"logo": load_member(site).logo}


@pytest.mark.integration
def test_signer_and_legal_name_appear_only_in_editions_that_name_the_member(site):
    for n, name in enumerate(("海角动画有限公司", "주식회사 한빛")):
        path = f"/members/{site.scenario.member_ids[n]}/edit"
        fields = {"name_en": f"Company {n}, Inc.", "kind": "association" if n else "company", "weight": "1"}
        site.post(site.scenario.staff, path, **fields, country=("CN", "KR")[n], legal_name=name)
        # Submitting an older form, which has no legal name field, must not clear the name.
        site.post(site.scenario.staff, path, **fields, country=("CN", "KR")[n])
    upload_logo(site, 0, "red")
    round_id = open_round_with_style(site, "signers")
    signer = request_signer(site, round_id)
    assert "海角动画有限公司" in signer.client.get(signer.path).text
    assert signer.client.get(f"{signer.path}/logo.png").status_code == 404
    # The link did not show the scenario's works list, so confirming leads to a second signing form.
    page = signer.confirm(signer.start())
    assert "or the company’s logo, has changed" not in page.text
    signer.send(page, f"/rounds/{round_id}/sign", title="General Counsel")
    sign(site, round_id, 1, naming="addressee")
    first, second = preview_edition(site, round_id, "addressee")[0]["signatories"]["named"]
    assert (first["signer"]["name"], first["signer"]["title"]) == ("Aoki Ren", {"en": "General Counsel"})
    assert (first["legal_language"], "logo" in first) == ("zh", False)
    assert (second["signer"]["name"], second["legal_name"], second["kind"]) == (
        "Signatory 1",
        "주식회사 한빛",
        "association",
    )
    public = canonical_json(preview_edition(site, round_id, "public")[0]).decode()
    assert "Aoki Ren" in public
    assert not [private_text for private_text in ("Signatory 1", "한빛") if private_text in public]

    # An offline answer names the person who gave it, and is dated in the given time zone.
    signoff = get_answer(site, round_id)
    recorded = {"said_by": {"name": "Mio Sato", "office": ""}, "said_at": "2026-11-18T20:00:00.000000Z"}
    offline = replace(signoff, act={"recorded": recorded})
    assert describe_signer(offline, SIGNERS, "Asia/Tokyo") == {
        "name": "Mio Sato",
        "title": {},
        "date": "2026-11-19",
    }
    assert describe_signer(offline, {}, "UTC") is None


def test_signer_name_with_unsupported_glyphs_is_omitted_from_entry():
    entry = build_entry(None, SIGNERS, "", "𠀀 Ren", {"en": "Counsel", "ja": "𠀀"})
    assert (entry.signer, entry.title) == ("", {"en": "Counsel"})
