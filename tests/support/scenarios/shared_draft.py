"""Staff and companies who work on one draft through its pages."""

import io
from dataclasses import replace
from datetime import UTC, datetime

from portal import db
from portal.drafting import service as drafting
from portal.drafting.discussion import proposal_queries
from portal.drafting.imports.reader import import_text
from portal.drafting.imports.service import create_imported_letter
from portal.rehearsal.scenario import publish_working_copy
from tests.support.app import client_of
from tests.support.client import Page, hidden_fields
from tests.support.drafting.word_editor import WordSimulator
from tests.support.drafting.working_copy import load_working_copy
from tests.support.html_checks import read_text_areas
from tests.support.scenario import SignoffScenario
from tests.support.signing import click


class SharedDraft:
    """The browsers of a `SignoffScenario`'s staff and companies. `start` gives them a new draft."""

    def __init__(self, app, scenario):
        self.scenario, self.staff = scenario, client_of(app, scenario.staff)
        self.companies = [client_of(app, actor) for actor in scenario.signatories.values()]

    def start(self, *paragraphs):
        staff, imported = (
            self.scenario.staff,
            import_text("\n\n".join(["# Fees", *paragraphs]), markdown=True),
        )
        letter = db.run(
            create_imported_letter, staff, campaign_id=self.scenario.campaign_id, imported=imported
        )
        self.id, self.path = letter.id, f"/drafts/{letter.id}"
        self.publish("", staff.at)
        return self

    @property
    def text(self):
        return load_working_copy(self.scenario.staff, self.id)["en"].text

    def propose(self, replacements, *, company=0, paragraph=0, kind="reword"):
        """Propose a change, and return the start of its URLs."""
        (section,), client = self.revision.document.sections["en"], self.companies[company]
        page = client.get(
            f"/revisions/{self.revision.id}/passages/{section.id}/{section.blocks[paragraph].id}"
        )
        url, values = Page(page).read_button("Submit proposal")
        for old, new in replacements.items():
            values["en-text"] = values["en-text"].replace(old, new)
        assert client.post(url, data=values | {"en-kind": kind}).status_code == 303
        return f"/proposals/{self.list_proposals()[-1].id}"

    def decide(self, url, **fields):
        """Submit the form for *url* in the list of comments."""
        page = Page(self.staff.get(f"{self.path}/comments"))
        button = page.html.xpath("//form[@action=$url]//button", url=url)[0]
        return self.staff.post(url, data=page.read_button(button).fill(**fields))

    def download(self, client=None):
        """Download the working copy from the editor, and open it in Word."""
        client = client or self.staff
        return WordSimulator(
            Page(client.get(f"{self.path}/edit")).read_button("Download Word file").send(client).data
        )

    def upload(self, data, client=None, name="letter.docx"):
        """Upload a file in the editor, and return the page that shows its unsaved text."""
        client = client or self.staff
        form = Page(client.get(f"{self.path}/edit")).read_button("Upload file")
        return form.send(client, file=(io.BytesIO(data), name))

    def preview_word_file(self, data, company=0):
        """Upload a Word file as a company, and return the page that lists its changes."""
        client = self.companies[company]
        form = Page(client.get(f"/revisions/{self.revision.id}/word")).read_button("Preview changes")
        return form.send(client, file=(io.BytesIO(data), "edits.docx"), follow_redirects=True)

    def propose_word_file(self, data, company=0):
        """Upload a Word file as a company, and submit the items that are selected by default."""
        return click(self.companies[company], self.preview_word_file(data, company), "Submit selected items")

    def list_proposals(self):
        return db.read(proposal_queries.list_proposals, self.scenario.staff, revision_id=self.revision.id)

    def publish(self, note="Revised.", at=None):
        staff = replace(self.scenario.staff, at=at or datetime.now(UTC))
        self.revision = db.fetch(drafting.load_revision, publish_working_copy(staff, self.id, note).id)

    def submit(self, page, label, field="text", old="", new=""):
        """Replace *old* in a field of the open *page*, and press *label*."""
        url, values = Page(page).read_button(label)
        return self.staff.post(url, data=values | {field: values.get(field, "").replace(old, new)})


def get_form_fields(html: str) -> dict[str, str]:
    """Return the page's hidden fields and text areas, by name."""
    values = hidden_fields(html) | read_text_areas(html)
    return {name: value for name, value in values.items() if name != "language"}


def get_saved_texts(scenario: SignoffScenario) -> dict[str, str]:
    return {code: draft.text for code, draft in load_working_copy(scenario.staff, scenario.letter_id).items()}
