"""PDF metadata and structure, as read by third-party tools."""

import hashlib
import io
import re
import struct
import subprocess
import sys

import pytest
from lxml import etree
from pyhanko.pdf_utils.reader import PdfFileReader

from portal.config.settings import ROOT
from portal.lib.pdf.canvas import PdfCanvas
from portal.lib.pdf.icc import build_srgb_profile
from tests.support.pdf.canvas import DATA, METADATA, document, resolve_array
from tests.support.pdf.poppler import check_with_qpdf


@pytest.mark.integration
def test_generated_pdf_passes_qpdf_check(tmp_path):
    check_with_qpdf(document(), tmp_path)


def test_pdf_catalogue_has_language_output_intent_and_attachments():
    reader = PdfFileReader(io.BytesIO(document()))
    root = reader.root
    assert root["/Lang"] == "ja"
    assert root["/MarkInfo"]["/Marked"]
    assert root["/ViewerPreferences"]["/DisplayDocTitle"]
    assert root["/OutputIntents"][0]["/S"] == "/GTS_PDFA1"
    assert root["/OutputIntents"][0]["/DestOutputProfile"].data == build_srgb_profile()
    names = root["/Names"]["/EmbeddedFiles"]["/Names"]
    assert list(names)[::2] == ["a.csv", "record.public.json"]
    assert [file["/AFRelationship"] for file in resolve_array(root["/AF"])] == ["/Data", "/Data"]
    embedded = names[3]["/EF"]["/F"]
    assert embedded.data == DATA
    assert embedded["/Params"]["/CheckSum"].original_bytes == hashlib.md5(DATA).digest()
    assert reader.trailer["/Info"]["/Title"] == METADATA.title


def test_xmp_metadata_matches_information_dictionary():
    reader = PdfFileReader(io.BytesIO(document()))
    packet = etree.fromstring(reader.root["/Metadata"].data)
    text = etree.tostring(packet, encoding="unicode", method="text")
    assert METADATA.title in text
    assert METADATA.author in text
    names = {"pdfaid": "http://www.aiim.org/pdfa/ns/id/", "xmp": "http://ns.adobe.com/xap/1.0/"}
    assert packet.findtext(".//pdfaid:part", namespaces=names) == "3"
    assert packet.findtext(".//xmp:CreateDate", namespaces=names) == "2026-11-21T00:00:00Z"
    assert reader.trailer["/Info"]["/CreationDate"] == "D:20261121000000Z"


def test_structure_tree_leads_from_the_page_to_the_element():
    root = PdfFileReader(io.BytesIO(document())).root
    tree = root["/StructTreeRoot"]
    assert [kid["/S"] for kid in resolve_array(tree["/K"]["/K"])] == ["/H1", "/Figure", "/H1", "/Figure"]
    assert tree["/K"]["/K"][1]["/Alt"] == "図の説明"
    for page, parents in zip(
        resolve_array(root["/Pages"]["/Kids"]), resolve_array(tree["/ParentTree"]["/Nums"])[1::2], strict=True
    ):
        assert page["/Tabs"] == "/S"
        assert [parent["/S"] for parent in resolve_array(parents)] == ["/H1", "/Figure"]
        assert [parent["/K"][0] for parent in resolve_array(parents)] == [0, 1]


def test_pdf_outline_lists_bookmarks_in_order():
    root = PdfFileReader(io.BytesIO(document())).root
    first = root["/Outlines"]["/First"]
    assert first["/Title"] == "第1章"
    assert first["/Next"]["/Title"] == "第2章"


@pytest.mark.integration
def test_pdf_is_identical_across_time_zones_clocks_and_hash_seeds():
    code = "import sys, hashlib; from tests.support.pdf.canvas import document; print(hashlib.sha256(document()).hexdigest())"
    root = ROOT
    digests = {
        subprocess.run(
            [sys.executable, "-c", code],
            capture_output=True,
            text=True,
            check=True,
            cwd=root,
            env={"PYTHONHASHSEED": seed, "SOURCE_DATE_EPOCH": epoch, "TZ": zone, "PATH": ""},
        ).stdout.strip()
        for seed, epoch, zone in (("1", "0", "UTC"), ("77", "1795219200", "Asia/Tokyo"))
    }
    assert digests == {hashlib.sha256(document()).hexdigest()}


def test_every_pdf_font_is_embedded():
    pages = PdfFileReader(io.BytesIO(document())).root["/Pages"]["/Kids"]
    for page in resolve_array(pages):
        fonts = page["/Resources"]["/Font"]
        for font in map(fonts.__getitem__, fonts):
            assert font["/Subtype"] == "/Type0"
            assert "/FontFile2" in font["/DescendantFonts"][0]["/FontDescriptor"]


def test_the_colour_profile_is_well_formed():
    profile = build_srgb_profile()
    size, version = struct.unpack(">I4xI", profile[:12])
    assert size == len(profile)
    assert version == 0x02100000
    assert profile[36:40] == b"acsp"
    count = struct.unpack(">I", profile[128:132])[0]
    for number in range(count):
        _, offset, length = struct.unpack(">4sII", profile[132 + 12 * number : 144 + 12 * number])
        assert offset % 4 == 0
        assert offset + length <= size


def test_private_reportlab_attributes_still_have_effect():
    """ReportLab would silently ignore ``_ID`` and ``_pdfVersion`` if it renamed them."""
    canvas = PdfCanvas(METADATA)
    canvas.next_page()
    data = canvas.finish()
    assert data.startswith(b"%PDF-1.7")
    assert PdfFileReader(io.BytesIO(data)).root["/Pages"]["/Count"] == 1
    identifiers = re.search(rb"/ID\s*\[<(\w+)><(\w+)>\]", data).groups()
    assert identifiers == (canvas._identity.hexdigest()[:32].encode(),) * 2
