"""The copy without annexes that is offered while a letter's signatories are as sealed."""

import io
import zipfile
from types import SimpleNamespace

import lxml.html
import pytest

from portal import db
from portal.letters import service as letters
from portal.letters.current_copy import choose_copy_kind
from tests.support.app import client_of
from tests.support.disclosure import Campaign
from tests.support.letters.issued import issue_letter
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.sessions import client_with
from tests.support.signoffs.requests import start_code_session
from tests.support.verification import verify_bytes

WORKS, EXHIBITS = {"schedule": {"works": 2}}, {"exhibits": [{"number": 1, "title": {"en": "Survey"}}]}


@pytest.mark.parametrize(
    ("projection", "is_in_force", "has_changed", "kind"),
    [
        (WORKS, True, False, "short"),
        (EXHIBITS, True, False, "short"),
        ({"schedule": None, "exhibits": []}, True, False, None),
        ({"schedule": {"works": 0}, "exhibits": [{"number": 1}]}, True, False, None),
        ({**WORKS, "pdf": {}}, True, False, None),
        (WORKS, False, False, None),
        (WORKS, True, True, "current"),
        ({**WORKS, "pdf": {}}, True, True, "list"),
    ],
)
def test_short_copy_needs_an_annex_to_leave_out(projection, is_in_force, has_changed, kind):
    addenda = SimpleNamespace(is_in_force=is_in_force, has_changed_signatories=has_changed)
    assert choose_copy_kind(projection, addenda) == kind


def list_downloads(client, path):
    """Return the URLs of a page's PDF buttons by label, in page order."""
    page = lxml.html.fromstring(client.get(path, headers={"Accept-Language": "en"}).text)
    links = page.xpath("//main//a[contains(@class, 'btn')][contains(., '(PDF)')]")
    return {link.text_content().strip(): link.get("href") for link in links}


def download_short_copy(client, path):
    """Check that the page offers the sealed letter and then the short copy, and return the copy."""
    downloads = list_downloads(client, path)
    assert [*downloads] == ["Download letter (PDF)", "Short copy without annexes (PDF)"]
    sealed, short = (client.get(url).data for url in downloads.values())
    assert "Output sample" in extract_pdf_text(sealed)
    return short


@pytest.mark.integration
def test_short_copy_is_the_second_download_and_has_only_public_text(app):
    case = Campaign(app)
    case.list_works(0, "Harbour Lights")
    case.list_works(1, "Walnut Canary")
    case.add_exhibit("Output sample")
    case.vote()
    issue, visitor = case.issue(), app.test_client()
    status, public = f"/rounds/{issue.round_id}", f"/letters/{issue.reference}"
    signer = client_of(app, case.scenario.signatories[case.scenario.member_ids[0]])
    copies = [download_short_copy(client_of(app, case.staff), status)]
    assert visitor.get(f"{public}/current.pdf").status_code == 404
    db.run(letters.publish_issue, case.staff, issue_id=issue.id, confirmed=True)
    copies += [download_short_copy(signer, f"{status}/sign"), download_short_copy(visitor, public)]
    with zipfile.ZipFile(io.BytesIO(visitor.get(f"{public}/press-kit.zip").data)) as kit:
        assert kit.read(f"{issue.reference}.short.pdf") == copies[-1]
    for copy in copies:
        text = " ".join(extract_pdf_text(copy, "-raw").split())
        assert "Unsealed copy of" in text
        assert "Company 0" in text
        assert not any(part in text for part in ("Company 1", "Harbour", "Canary", "Output sample"))
        assert b"/EmbeddedFile" not in copy
    verdict = verify_bytes(copies[-1], certificate_pem=None, log_vkey=None, proof_text=None)
    assert "marked as a copy of a letter. It is not sealed" in verdict.message.render("en")
    assert b"/ByteRange" in signer.get(f"/issues/{issue.id}/public/text.pdf").data


@pytest.mark.integration
@pytest.mark.variation
def test_signer_without_an_account_gets_the_short_copy(app):
    case = Campaign(app)
    case.list_works(0, "Harbour Lights")
    case.list_works(1, "Walnut Canary")
    case.add_exhibit("Output sample")
    issued = issue_letter(app, case.scenario)
    signer = client_with(app, start_code_session(issued.token))
    text = extract_pdf_text(download_short_copy(signer, f"/rounds/{issued.issue.round_id}/sign"))
    assert "Unsealed copy of" in text
    assert "Output sample" not in text
