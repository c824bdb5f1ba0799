"""Review repeats the notices and doubts of text that was imported into an existing letter."""

import io

import pytest

from portal import db
from portal.drafting import working_copy
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.imports.service import list_senders
from portal.drafting.service import load_letter
from tests.support.sending.staff_pages import LetterAuthor

PLAIN = "Re: Locks\n\nDear Sir,\n\nPlease wait for us."
REVISED = f"{PLAIN}†\n\n† Two yards differ.\n\nYours faithfully,\n\nOwen Hale\nChair\n\nAl Roe, Director"
NOTE, DOUBT = "<q>† Two yards differ.</q>", "Typed signature: “Al Roe, Director”"


def publish(user, letter_id):
    copy = db.read(working_copy.get_working_copy, user.staff, letter_id=letter_id)
    versions = {"en": copy["en"].version}
    return db.run(
        working_copy.publish_revision, user.staff, letter_id=letter_id, note="New", versions=versions
    )


def read_review(user, letter_id):
    response = user.client.get(f"/drafts/{letter_id}/review?sign_on=1")
    assert response.status_code == 200
    return response.text


@pytest.mark.integration
@pytest.mark.parametrize("kind", ["draft", "revision", "follow-up"])
def test_saved_import_is_reported_until_the_next_revision(office_site, kind):
    user = LetterAuthor(office_site)
    letter_id = user.start(text=f"{PLAIN} ~~Now.~~\n\nBargefolk").submit().response.location.split("/")[2]
    if kind != "draft":
        revision = publish(user, letter_id)
    if kind == "follow-up":
        letter_id = db.run(
            create_follow_up_letter, user.staff, letter_id=letter_id, text=revision.document
        ).id
    editor = f"/drafts/{letter_id}/edit"
    user.start(path=editor, file=(io.BytesIO(REVISED.encode()), "locks.txt"), **{"import": "review"})
    user.submit(200, **{name: None for name in user.fields if name.startswith("part_answer_")})  # unanswered
    assert NOTE not in read_review(user, letter_id)
    user.submit()
    assert "could not be read" in user.start(422, editor, import_doubts="unknown=x").page
    user.submit(paste_notices="comments=Settle")
    page = read_review(user, letter_id)
    assert all(text in page for text in (NOTE, DOUBT, "<q>Settle</q>"))
    assert "Struck-through" not in page
    publish(user, letter_id)
    assert NOTE not in read_review(user, letter_id)
    senders = db.fetch(list_senders, db.fetch(load_letter, letter_id))
    assert "Owen Hale" in [sender.name for sender in senders], "the sender outlasts the report"
