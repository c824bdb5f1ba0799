"""Letters that earlier releases sealed have a current copy."""

from datetime import UTC, datetime

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.letters import current_copy, service
from portal.letters.register.addenda import LetterAddenda
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace


@pytest.mark.integration
def test_old_letter_has_a_current_copy(baseline, upgraded_app, monkeypatch):
    monkeypatch.setattr(LetterAddenda, "has_changed_signatories", False)
    page = db.fetch(service.get_public_letter, baseline.manifest["reference"])
    copy = db.read(current_copy.find_copy_for, system_actor(datetime.now(UTC)), issue_id=page.issue.id)
    assert copy.kind == "short"
    pdf, _name = current_copy.render_copy(copy, upgraded_app.extensions["rensho-installation"].files.get)
    text = strip_whitespace(extract_pdf_text(pdf, "-raw"))
    assert page.issue.reference in text
    for names in page.addenda.signatory_names:
        assert any(strip_whitespace(name) in text for name in names.values())
