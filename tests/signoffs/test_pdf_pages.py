"""How a finished PDF is shown to its readers, and to nobody else."""

from datetime import timedelta

import pytest

from portal import db
from portal.drafting.discussion import comments
from portal.drafting.visibility import Audience
from tests.support.drafting.working_copy import publish_pdf, upload_pdf
from tests.support.html_checks import page
from tests.support.pdf_files import make_pdf
from tests.support.scenarios import link_signer


@pytest.fixture
def revision(site):
    files = site.app.extensions["rensho-installation"].files
    return publish_pdf(site.scenario.staff, site.scenario.letter_id, make_pdf("Lower the fee.", ""), files)


def list_pictures(html):
    return [image.get("src") for image in page(html).iter("img") if image.get("class") == "page-picture"]


def test_readers_get_the_pages_text_and_file_but_no_unsent_replacement(site, revision, round_id):
    staff, member = site.scenario.staff, site.member(1)
    files = site.app.extensions["rensho-installation"].files
    unsent = upload_pdf(staff, site.scenario.letter_id, make_pdf("Not sent yet."), files).pdf.file
    assert site.client(staff).get(f"/drafts/image?of={unsent}&page=1").mimetype == "image/webp"
    for client, path in (
        (site.app.test_client(), link_signer.request_signer(site, round_id).path),
        (site.client(member), f"/rounds/{round_id}/sign"),
        (site.client(member), f"/revisions/{revision.id}"),
    ):
        html = client.get(path).text
        assert "Lower the fee." in html
        assert "No text was found on this page." in html
        assert "typos may be corrected" not in html
        assert 'name="corrections"' not in html
        assert "punctuation" not in html
        assert "Word file" not in html
        assert "Propose a change" not in html
        first, second = list_pictures(html)
        assert client.get(second).mimetype == "image/webp"
        assert client.get(first.removesuffix("&page=1")).data == files.get(revision.document.pdf.file)
        assert client.get(first.replace(revision.document.pdf.file, unsent)).status_code == 404
    assert "Propose a change" not in site.get(member, f"/revisions/{revision.id}/passages/-/-")


@pytest.mark.integration
def test_comment_pages_do_not_mention_proposals(site, revision):
    member, draft, text = site.member(1), f"/drafts/{revision.letter_id}", f"/revisions/{revision.id}"
    target = {"revision_id": revision.id, "language": "en", "audience": Audience.staff}
    db.run(comments.add_comment, member, location=("", ""), quote="", text="Agreed.", **target)
    for path in (draft, f"{draft}/comments", text, f"{text}/passages/-/-"):
        assert "and proposals" not in site.get(member, path), path


def test_posted_consent_to_corrections_is_not_recorded_and_can_be_resent(site, revision):
    site.scenario.open(deadline=site.scenario.staff.at + timedelta(days=20))
    consents = {"text": True, "mandate": True, "naming": "public", "listing": "public", "corrections": True}
    first, second = (site.scenario.sign(1, consents=consents, key="same-form").signoff for _ in range(2))
    assert (second.id, second.consents.corrections) == (first.id, False)


@pytest.mark.integration
@pytest.mark.parametrize("path", ["/association/letterhead", "/drafts/{}/review"])
def test_staff_see_a_typed_letter_as_it_will_print(site, path):
    (url,) = list_pictures(site.get(site.scenario.staff, path.format(site.scenario.letter_id)))
    assert site.client(site.scenario.staff).get(url).mimetype == "image/webp"
    assert site.client(site.member(0)).get(url).status_code in {403, 404}
