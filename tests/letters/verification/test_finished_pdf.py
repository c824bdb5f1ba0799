"""A finished PDF is sealed unchanged, and verification proves both it and the appended pages."""

import io
import re
import zlib
from functools import partial

import pikepdf
import pypdfium2
import pytest
from pyhanko.pdf_utils.generic import TextStringObject

from portal.core.digest import digest_bytes
from portal.letters.pdf.letter import render_letter_pdf, render_text_pdf
from portal.letters.record.schedule import read_schedule, write_schedule
from portal.letters.seal import signing_library as library
from portal.letters.seal.signer import seal_pdf
from portal.letters.verification.pdf_reader import serialize_uncompressed
from portal.letters.verification.verdict import StepName
from portal.lib.pdf.append import check_appendable
from portal.lib.pdf.images import describe_image
from tests.support.letters.finished_pdf import (
    APPROVED,
    FIRST_PAGE,
    OTHER,
    make_upload,
    project,
    read_pages,
    render,
)
from tests.support.letters.form_records import assert_in_order
from tests.support.letters.record_examples import CHART
from tests.support.letters.seal_examples import AT, LOG, get_test_sealer, make_log_entry, make_log_proof
from tests.support.verification import verify_bytes


def seal(unsealed):
    return seal_pdf(unsealed, get_test_sealer(), reason="Issued", at=AT)


def verify(data, projection, schedule):
    """Verify a file that the association's own log vouches for, so that only its content can fail."""
    proof = make_log_proof(make_log_entry(data, projection, schedule))
    return verify_bytes(
        data, certificate_pem=get_test_sealer().pem(), log_vkey=LOG.verifier.vkey, proof_text=proof
    )


def blank_first_page(data):
    writer, output = library.MetadataPreservingWriter(io.BytesIO(data)), io.BytesIO()
    page = writer.root["/Pages"]["/Kids"][0]
    del page["/Contents"]
    writer.update_container(page)
    writer.write(output)
    return output.getvalue()


@pytest.mark.variation
def test_sealed_letter_starts_with_the_approved_file_and_is_genuine():
    projection, schedule = project()
    projection = projection | {"association": projection["association"] | {"stamp": describe_image(CHART)}}
    data = seal(render(projection, schedule))
    assert data.startswith(APPROVED)
    assert b"\n%d 0 obj" % FIRST_PAGE not in data[len(APPROVED) :]
    assert not any(claim in data for claim in (b"pdfaid", b"pdfuaid", b"GTS_PDFA"))
    assert verify(data, projection, schedule).genuine
    pages = read_pages(data)
    assert pages[:2] == ["Weagree.", ""]
    assert_in_order(pages[2], "FCA-2026-0001", "Signatories", projection["verify_url"])
    assert "Page" not in "".join(pages)
    assert "Extracted" not in "".join(pages)


def test_redirected_verification_link_is_rejected():
    data = seal(render(*project()))
    address = project()[0]["verify_url"].encode()
    original, forged = (url.hex().encode() for url in (address, address.replace(b"portal", b"forger")))
    resealed = seal(re.sub(original, forged, render(*project()), flags=re.IGNORECASE))
    writer, updated = library.MetadataPreservingWriter(io.BytesIO(data)), io.BytesIO()
    link = writer.root["/Pages"]["/Kids"][2]["/Annots"][0]
    link["/A"]["/URI"] = TextStringObject("https://forger.example/verify")
    writer.update_container(link)
    writer.write(updated)
    assert [verify(file, *project()).genuine for file in (data, resealed, updated.getvalue())] == [
        True,
        False,
        False,
    ]


def test_letter_compressed_by_another_zlib_is_genuine(monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(zlib, "compress", partial(zlib.compress, level=1))
        unsealed = render(*project())
    assert unsealed != render(*project())
    assert verify(seal(unsealed), *project()).genuine


@pytest.mark.parametrize(("language", "digest"), [("en", "f997d7e95960a2f2"), ("ja", "9521714404907b1e")])
def test_output_is_pinned(language, digest):
    """Once layout 8 is released, a change to these digests makes genuine letters look forged."""
    projection, schedule = project(language=language)
    keys = {"layout": 8, "seal": {}, "log": {}, "commitment": ""}  # The test keys differ in each run.
    later_keys = {"edition_salt", "utc_offsets"}
    projection = {key: value for key, value in projection.items() if key not in later_keys}
    for entry in projection["signatories"]["named"]:
        del entry["sort_keys"]
    schedule = write_schedule(read_schedule(schedule))  # Layout 8 has no salt.
    keys["schedule"] = {**projection["schedule"], "digest": digest_bytes(schedule)}
    assert digest_bytes(serialize_uncompressed(render(projection | keys, schedule)))[-16:] == digest


def test_tags_follow_those_of_the_upload():
    with pikepdf.open(io.BytesIO(render(*project()))) as pdf:
        root = pdf.Root.StructTreeRoot
        assert [(kid.S, kid.P.objgen) for kid in root.K] == [("/P", root.objgen), ("/Document", root.objgen)]
        parents = pikepdf.NumberTree(root.ParentTree)
        for page in (pdf.pages[0], *pdf.pages[2:]):
            assert parents[page.StructParents][-1].Pg.objgen == page.objgen
        assert set(pdf.Root.Names.keys()) == {"/Dests", "/EmbeddedFiles"}
        assert not pdf.check_pdf_syntax()


def test_preview_of_an_untagged_upload_stays_untagged():
    upload = make_upload(tags=b"")
    data = render_text_pdf(project(upload)[0], get_file=lambda _digest: upload)
    assert data.startswith(upload)
    assert b"/Struct" not in data[len(upload) :]


def test_draft_opens_with_a_cover_and_keeps_its_other_pages():
    projection, schedule = project()
    draft = projection | {"draft": "2026-11-21T00:00:00Z"}
    render_draft = partial(render_letter_pdf, draft, schedule, get_file=lambda _digest: APPROVED)
    cover, *pages = read_pages(render_draft())
    assert_in_order(cover, "DRAFT", "Comments")
    assert pages == read_pages(render_draft(with_cover=False))


def test_other_pages_are_not_rendered():
    with pytest.raises(ValueError, match="approved PDF"):
        render(*project(), OTHER)


@pytest.mark.variation
def test_other_pages_than_the_approved_ones_are_not_genuine():
    projection, schedule = project()
    renamed = projection | {"pdf": project(OTHER)[0]["pdf"]}
    for unsealed, record in (
        (OTHER + render(projection, schedule)[len(APPROVED) :], projection),
        (render(renamed, schedule, OTHER), renamed),
    ):
        verdict = verify(seal(unsealed), record, schedule)
        assert not verdict.genuine
        assert any("does not start with the PDF" in str(step.message) for step in verdict.steps)


def bypass_cross_reference_table(unsealed):
    """Seal a file that starts with the right bytes, but is read through a copy of their table."""
    table = unsealed[unsealed.rindex(b"\nxref\n") + 1 : unsealed.rindex(b"startxref")]
    blank = b"3 0 obj\n<</Type/Page/Parent 2 0 R/MediaBox[0 0 595 842]>>\nendobj\n"
    sealed = seal(unsealed)
    start = sealed.rindex(b"\nxref\n") + 1
    table = table.replace(b"\n7 1\n", b"\n3 1\n%010d 00000 n \n7 1\n" % start)
    tail = sealed[start : sealed.rindex(b"startxref")]
    tail = tail.replace(b"/Prev " + unsealed.split()[-2], b"/Prev %d" % (start + len(blank)))
    return sealed[:start] + blank + table + tail + b"startxref\n%d\n%%%%EOF\n" % (start + len(blank + table))


@pytest.mark.variation
@pytest.mark.parametrize(
    "forge",
    [
        lambda data: seal(blank_first_page(data)),
        lambda data: blank_first_page(seal(data)),
        lambda data: seal(data.replace(b"/Kids [3 0 R 4 0 R", b"/Kids [4 0 R 3 0 R")),
        bypass_cross_reference_table,
    ],
    ids=["before the seal", "after the seal", "with our pages", "in another table"],
)
def test_update_that_changes_the_approved_pages_is_not_genuine(forge):
    assert StepName.record in verify(forge(render(*project())), *project()).failed


def test_seal_field_on_an_approved_page_is_not_genuine(monkeypatch):
    monkeypatch.delattr(library.MetadataPreservingWriter, "find_page_for_modification")
    verdict = verify(seal(render(*project())), *project())
    assert any("altered during sealing" in str(step.message) for step in verdict.steps)


@pytest.mark.parametrize(
    "data", [APPROVED[:-9], APPROVED.replace(b"/Contents", b"/MediaBox")], ids=["truncated", "duplicate key"]
)
def test_file_that_cannot_be_sealed_is_detected(data):
    check_appendable(APPROVED)
    with pytest.raises(ValueError, match="cannot be appended"):
        check_appendable(data)


@pytest.mark.parametrize(
    ("uploaded", "setting", "width"), [("letter", "a4", 612), ("a4", "letter", 595), ("", "letter", 612)]
)
def test_appended_pages_use_the_paper_of_the_upload(uploaded, setting, width):
    projection, schedule = project()
    record = projection | {"paper": setting, "pdf": projection["pdf"] | {"paper": uploaded}}
    with pypdfium2.PdfDocument(render(record, schedule)) as pdf:
        assert round(pdf.get_page_size(2)[0]) == width


@pytest.mark.parametrize("cited", [APPROVED, OTHER], ids=["approved", "other"])
def test_supplement_is_genuine_only_if_it_cites_the_approved_file(cited):
    projection, schedule = project()
    original = {"reference": "FCA-2026-0000", "date": "2026-11-01", "before": 2, "withdrawn": 0}
    projection = projection | {"supplements": original, "exhibits": [], "pdf": project(cited)[0]["pdf"]}
    data = seal(render(projection, schedule))
    assert verify(data, projection, schedule).genuine is (cited is APPROVED)
