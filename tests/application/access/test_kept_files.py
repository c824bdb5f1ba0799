"""Every form with a file field keeps the chosen file through an error, unless it is listed as keeping none."""

import io
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path

import lxml.html
import pytest
import wtforms

from portal.lib.storage.store import FileStore
from portal.signoffs.views import earlier_lists
from portal.signoffs.views import works as works_views
from tests.application.access import walk
from tests.application.access.bodies import body_for
from tests.application.access.world import World, sign_in, world
from tests.support.images import make_image

TEMPLATES = Path(__file__).parents[3] / "templates"
LETTER = b"# Our request\n\nPlease stop copying the harbour films.\n"


@dataclass(frozen=True)
class Case:
    """A file field. Without ``file``, the access matrix's body supplies one.

    ``shows`` is text from the file, for a form that leads to a preview instead of storing the file.
    """

    endpoint: str
    name: str = "file"
    file: Callable[[], tuple[bytes, str]] | None = None
    fields: dict[str, str] = field(default_factory=dict)
    persona: str = "administrator"
    shows: str = ""


def image():
    return make_image(size=(321, 123)), "scan.png"


def letter():
    return LETTER, "letter.md"


def signers():
    return b"Company,Name,Email\nQuince Ltd,Jane Smith,jane@quince.example\n", "signers.csv"


KEEPING = {
    "correspondence/delivery.html": [
        Case("correspondence.dispatch", "slip", image),
        Case("correspondence.confirm", "proof", image),
    ],
    "correspondence/inquire.html": [Case("correspondence.inquire", "exhibits", image)],
    "correspondence/note.html": [Case("correspondence.add_note", "file", image)],
    "correspondence/record.html": [Case("correspondence.prepare", "slip", image)],
    "correspondence/respond.html": [Case("correspondence.respond", "file", image)],
    "drafting/edit.html": [
        Case("drafting.edit", "image", image, {"add_image": "1", "image_description": "A chart"})
    ],
    "sending/another_letter.html": [Case("sending.another", "file", letter, {"start": "upload"})],
    "drafting/word.html": [Case("drafting.word")],
    "evidence/new.html": [Case("evidence.new"), Case("evidence.new", "still", image)],
    "evidence/offer.html": [Case("evidence.offer", persona="manager")],
    "evidence/review.html": [Case("evidence.review", "still", image, {"pictured": "y"})],
    "evidence/several.html": [Case("evidence.several", "more1-file")],
    "letters/head.html": [Case("letters.head", name, image) for name in ("banner", "logo", "stamp")],
    "letters/signature.html": [Case("letters.signature", "file", image, {"method": "upload"}, "officer")],
    "members/authority.html": [Case("members.evidence", "more-files", image, persona="manager")],
    "members/claim.html": [Case("members.claim_authority", "files")],
    "members/import.html": [Case("members.import", shows="Kaze Works")],
    "members/logo.html": [Case("members.logo", "logo", image, {"do": ""})],
    "sending/letter.html": [Case("sending.new", "file", letter, {"start": "upload"})],
    "sending/signers.html": [
        Case("sending.signers", "file", signers, {"update-table": "1"}, shows="Quince Ltd")
    ],
    "signoffs/record.html": [Case("signoffs.record", "files")],
    "signoffs/record_withdrawal.html": [Case("signoffs.record_withdrawal", "files")],
    "signoffs/sign_works.html": [Case("signoffs.upload_works", persona="manager")],
    "works/list_upload.html": [Case("works.check_list")],
    "signoffs/provide_works.html": [Case("signoffs.provide_works")],
    "works/show.html": [Case("works.upload", persona="manager")],
}
KEEPING_NONE = {
    "home/anonymous.html": Case("letters.verify"),
    "letters/verify.html": Case("letters.verify"),
    "backup/restore.html": Case("backup.upload", "file", image),
    "settings/seal.html": Case("settings.seal", "file", image),
    "signoffs/sign_code.html": Case("signoffs.link_code", "file", signers, {"task": "works"}),
    "signoffs/signing.html": Case("sending.sign_on", "logo", image),
}
OTHERS = {
    "drafting/brief.html",  # Its only field is the file. An error leads to drafting/new.html.
    "drafting/edit_pdf.html",  # The editor's route and file field, for a letter that is a PDF.
    "drafting/parts.html",  # It has no file input.
    "styleguide.html",
}


@pytest.fixture(scope="module")
def portal(tmp_path_factory) -> Iterator[World]:
    with (
        world(tmp_path_factory.mktemp("files")) as test_world,
        walk.roll_back_transactions(),
        pytest.MonkeyPatch.context() as patch,
    ):
        # Every company here has signed with a list, which would hide the forms that add one.
        patch.setattr(works_views, "require_list_unlocked", lambda *_: None)
        patch.setattr(earlier_lists, "has_own_list", lambda *_: False)
        yield test_world


def build_body(portal, case):
    body = body_for(case.endpoint, portal) | case.fields
    if case.file:
        data, name = case.file()
        body[case.name] = (io.BytesIO(data), name)
    return body


def submit(portal, case, body):
    """Return the response, and the digests of the files that the request stored."""
    rule, stored, put = max(portal.app.url_map.iter_rules(case.endpoint), key=str), [], FileStore.put
    (url,) = walk.build_urls(portal, rule, case.persona, "own")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(FileStore, "put", lambda store, data: stored.append(put(store, data)) or stored[-1])
        return sign_in(portal, case.persona).post(url, data=body), stored


def submit_with_error(portal, case):
    """Submit the form with an error outside its file field, and return the page's kept files."""

    def reject(form, extra_validators=None):
        form.form_errors = ["Correct the other field."]
        return False

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(wtforms.Form, "validate", reject)
        response, _ = submit(portal, case, build_body(portal, case))
    return lxml.html.fromstring(response.text).xpath("//form//input[@name='kept_files']/@value")


def read_outcome(portal, case, body):
    response, stored = submit(portal, case, body)
    return response.status_code, stored, case.shows in response.text, "kept_files" in response.text


def find_fault(portal, case):
    """Compare the corrected form with one that was right the first time."""
    expected = read_outcome(portal, case, build_body(portal, case))

    def clear_files():
        body = build_body(portal, case)
        return body | {name: (io.BytesIO(), "") for name, value in body.items() if isinstance(value, tuple)}

    if expected == read_outcome(portal, case, clear_files()):
        return f"does not use the file: {expected}"
    corrected = read_outcome(portal, case, clear_files() | {"kept_files": submit_with_error(portal, case)})
    if corrected != expected:
        return f"loses the file: {corrected}, not {expected}"
    return "offers a file that it has used" if corrected[-1] else None


def list_temporary_files(portal):
    return {item.name for item in portal.app.extensions["rensho-passing"].backend.names()}


@pytest.mark.variation
def test_every_form_keeps_its_file_through_an_error_unless_listed(portal):
    forms = {
        path.relative_to(TEMPLATES).as_posix()
        for path in TEMPLATES.rglob("*.html")
        if "multipart/form-data" in path.read_text(encoding="utf-8")
    }
    assert forms == {*KEEPING, *KEEPING_NONE, *OTHERS}

    cases = [case for cases in KEEPING.values() for case in cases]
    faults = [
        f"{case.endpoint} ({case.name}) {fault}" for case in cases if (fault := find_fault(portal, case))
    ]
    assert not faults, "\n".join(faults)

    before = list_temporary_files(portal)
    for case in KEEPING_NONE.values():
        assert submit_with_error(portal, case) == [], case.endpoint
        assert list_temporary_files(portal) == before, case.endpoint
