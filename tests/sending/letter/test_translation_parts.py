"""A translation gets the questions and labels that the first file gets."""

import io
import re

import pytest

from portal import db
from portal.drafting import working_copy
from tests.support.signing import click

JAPANESE = "運河庁 御中\n\n運河に関する要望書\n\n運河を開放するよう求めます。"
TEXT = "Dear Ms Reed,\n\nWe ask you to open the canal."


def upload(client, english):
    files = {
        name: (io.BytesIO(text.encode()), f"{name}.txt")
        for name, text in (("file", JAPANESE), ("translation_file", english))
    }
    return click(client, client.get("/letters/new"), "Continue", start="upload", **files)


def accept(client, page, **fields):
    return click(client, page, "Choose signers" if "Choose signers" in page.text else "Continue", **fields)


def load_document(staff, page):
    return db.read(working_copy.parse_working_copy, staff, letter_id=page.request.path.split("/")[2])


def test_translation_is_asked_about_and_needs_its_own_subject(office_site):
    client = office_site.client(office_site.scenario.staff)
    page = upload(client, f"Barge Friends\n\n4 May 2026\n\nMs Ann Reed\n\n{TEXT}")
    name, value = re.search(
        r'name="(part_translation_answer_0)" value="([^"]+:letterhead)"', page.text
    ).groups()
    page = accept(client, page, **{name: value})
    assert page.status_code == 422
    document = load_document(
        office_site.scenario.staff, accept(client, page, translation_subject="The canal")
    )
    assert document.subject == {"ja": "運河に関する要望書", "en": "The canal"}
    assert [block.kind for block in document.iter_blocks("en")] == ["salutation", "paragraph"]


@pytest.mark.variation
def test_block_of_a_translation_can_be_split_and_relabelled(office_site):
    client = office_site.client(office_site.scenario.staff)
    page = upload(client, "Open the canal. We ask you to do so before the summer.")
    page = click(client, page, "Split before “We ask you to do so before the…”")
    page = click(client, page, "Apply labels", part_translation_1="subject")
    document = load_document(office_site.scenario.staff, accept(client, page))
    assert document.subject == {"ja": "運河に関する要望書", "en": "Open the canal."}
    assert [block.text for block in document.iter_blocks("en")] == ["We ask you to do so before the summer."]
