"""A signer closes the code page, reads the code and opens the link again."""

import random
from datetime import timedelta
from unittest.mock import Mock

import pytest

from portal.core.errors import Forbidden
from portal.lib.storage.backend import StorageUnavailableError
from portal.signoffs.requests import codes
from portal.signoffs.views import waiting_forms
from portal.web.installation import TEMP_FILES_KEY
from portal.web.unsent_forms import read_entries
from tests.signoffs.views.browsing import open_link
from tests.support.client import read_form
from tests.support.scenarios.link_signer import get_answer, read_secrets, request_signer
from tests.support.signoffs.requests import request_signature
from tests.support.stubs import replace_function

TYPED = {"title": "Harbourmaster", "naming": "unnamed", "listing": "withheld", "corrections": None}


@pytest.fixture
def link(site, round_id):
    request_signer(site, round_id)
    return open_link(site)


def asks_for_code(page):
    return bool(page.html.xpath("//input[@name='email_code']"))


def enter_first_code(page):
    return page.press("Confirm and sign", email_code=read_secrets("signoffs/code")[0]["code"])


@pytest.mark.integration
def test_reopened_link_has_the_whole_answer_and_sends_nothing(site, round_id, link):
    link.press("Approve and sign", **TYPED)
    page = link.open(link.path)
    sent = read_form(page.html.get_element_by_id("answer-form"))
    assert {name: sent.get(name) for name in TYPED} == TYPED
    assert (len(read_secrets("signoffs/code")), get_answer(site, round_id)) == (1, None)
    enter_first_code(page)
    assert get_answer(site, round_id).consents.naming == "unnamed"
    with link.client.session_transaction() as cookie:
        assert waiting_forms.WAITING_FORMS_KEY not in cookie


@pytest.mark.integration
def test_another_browser_has_no_answer_but_takes_the_code(site, round_id, link):
    link.press("Approve and sign", **TYPED)
    other = open_link(site)
    assert (asks_for_code(other), other.value("naming")) == (False, None)
    enter_first_code(other.press("Approve and sign", title="Director", naming="addressee"))
    assert get_answer(site, round_id).consents.naming == "addressee"


@pytest.mark.integration
def test_answer_is_not_restored_for_a_new_request(site, round_id, link):
    link.press("Approve and sign", **TYPED)
    request_signature(site, round_id, 0, "successor@company.example")
    page = open_link(site, "successor@company.example", beside=link)
    assert (asks_for_code(page), page.value("naming")) == (False, None)


@pytest.mark.integration
def test_letter_is_shown_again_if_a_digest_has_changed(link, monkeypatch):
    link.press("Approve and sign", **TYPED)
    changed = {"revision": "sha256:" + "0" * 64}
    monkeypatch.setattr(waiting_forms, "read_entries", lambda digest: dict(read_entries(digest)) | changed)
    page = link.open(link.path)
    assert (page.status, asks_for_code(page), page.value("naming")) == (422, False, "unnamed")


@pytest.fixture
def files(site):
    return site.app.extensions[TEMP_FILES_KEY]


@pytest.mark.integration
def test_long_answer_waits_in_one_file_that_is_deleted_once_used(site, round_id, link, files):
    numbers = random.Random(1)
    titles = "\n".join(f"Work {numbers.getrandbits(256):x}" for _ in range(100))
    link.press("Approve and sign", **TYPED)
    link.press("Approve and sign", **TYPED, works_titles=titles)
    assert len(list(files.digests())) == 1
    enter_first_code(link.open(link.path))
    assert (get_answer(site, round_id).works, list(files.digests())) == (100, [])


@pytest.mark.integration
def test_nothing_is_stored_without_a_code_or_above_the_limit(link, files, monkeypatch):
    link.press("Comment on the letter", works_titles="x" * 600_000)
    replace_function(monkeypatch, codes.send_code, Mock(side_effect=Forbidden, __name__="send_code"))
    assert link.press("Approve and sign", **TYPED).status == 422
    assert list(files.digests()) == []


@pytest.mark.integration
def test_missing_file_restores_nothing(link, files):
    link.press("Approve and sign", **TYPED)
    files.remove(*files.digests())
    page = link.open(link.path)
    assert (asks_for_code(page), page.value("naming")) == (False, None)


@pytest.mark.integration
def test_failed_file_store_does_not_stop_signing(site, round_id, link, files, monkeypatch):
    monkeypatch.setattr(files, "put", Mock(side_effect=StorageUnavailableError("full")))
    enter_first_code(link.press("Approve and sign", **TYPED))
    assert get_answer(site, round_id).approves


def test_answer_is_forgotten_after_its_lifetime(link, monkeypatch):
    monkeypatch.setattr(waiting_forms, "_LIFETIME", timedelta(0))
    link.press("Approve and sign", **TYPED)
    assert not asks_for_code(link.open(link.path))


@pytest.mark.integration
def test_code_page_for_another_task_leads_back_to_the_letter(link):
    link.press("Ask someone else to sign")
    page = link.open(link.path)
    assert (asks_for_code(page), page.value("task")) == (True, "delegate")
    assert "Review and sign" in page.open(*page.html.xpath("//a[.='Back to letter']/@href")).text


@pytest.mark.integration
def test_link_to_another_page_offers_the_code_field_again(link):
    path = f"{link.path}?next=/"
    link.open(path).press("Continue")
    assert asks_for_code(link.open(path))
