"""The same record renders to the same document in every version.

Verification renders an issued letter's record again and compares the pages, so any layout change would make
every issued letter fail. For a deliberate change, increase `layouts.CURRENT` and keep the old layout.
"""

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from tests.support.drafting.letters import ENGLISH, JAPANESE, import_document
from tests.support.letters.form_records import document_digest
from tests.support.pdf.examples import make_sample_letter, make_schedule_csv


@pytest.mark.parametrize(
    ("options", "digest"),
    [
        ({"languages": ("en", "ja")}, "b205c20bfef56e71445f1c7e7c2e0eb8d9ea166da171cb90143bfd6302e3f3fa"),
        (
            {"languages": ("ja",), "edition": "public", "rehearsal": True},
            "1a491e366a427ddf76b1dc0eb391e66a9a0215dee6e6fc3ffafb24dc4b80f34b",
        ),
        ({"each": 30}, "650812a2e88e34cb537818965a73e7effc0645d78568bd634c609c03962de799"),  # a long table
    ],
)
def test_layout_3_is_frozen(options, digest):
    record, schedule = make_sample_letter(**options)
    assert document_digest(render_letter_pdf({**record, "layout": 3}, schedule)) == digest


@pytest.mark.parametrize(
    ("options", "digest"),
    [
        ({"languages": ("en", "ja")}, "65a7e9622c3fb252e348716506e8f7b403272710810ede67f5474e7a6499f353"),
        (
            {"languages": ("ja",), "edition": "public", "rehearsal": True},
            "4eecac3688c5d60edd3dc513d95213dee468acc6653948bcb14f18bb7413eb62",
        ),
    ],
)
def test_layout_4_is_frozen(options, digest):
    record, schedule = make_sample_letter(**options)
    assert document_digest(render_letter_pdf({**record, "layout": 4}, schedule)) == digest


def test_layout_4_keeps_its_shaping_and_fonts():
    """Typesetter 2 prints each of these titles differently."""
    titles = ["เมื่อคืนเรื่องเก่า", "ليلة المطر (الجزء 3)", "Rain גשם (חלק)", "东海光影 有限公司"]
    record, _ = make_sample_letter(each=1, exhibits=0)
    record["signatories"]["named"][0]["names"] = {"en": titles[-1]}
    rows = [[str(n), "Aoba", "", title, "", "", "tv", "1999", ""] for n, title in enumerate(titles, 1)]
    pdf = render_letter_pdf({**record, "layout": 4}, make_schedule_csv(rows))
    assert document_digest(pdf) == "8ecd2eaf06ebae887fc1b81eb7d92bc765c042edb22ac578b5734e81b4579cd5"


def render_imported_letter(layout, languages=("en", "ja"), **changes):
    """Render the sample letter with an imported text that uses every kind of block and markup."""
    record, schedule = make_sample_letter(languages=languages, total=changes.pop("total", None))
    sections = {
        code: import_document(text).as_json()["sections"][code]
        for code, text in (("en", ENGLISH), ("ja", JAPANESE))
    }
    if "presentation" in changes:
        for signatory in record["signatories"]["named"]:
            signatory["signer"] = {"name": "架空 直子", "title": {"en": "Counsel"}, "date": "2026-11-18"}
    return render_letter_pdf({**record, "layout": layout, "sections": sections, **changes}, schedule)


@pytest.mark.parametrize(
    ("changes", "digest"),
    [
        ({}, "1eff10c3663a8539c29893d4274b8110ef594a663a10108205f5452830fd122f"),
        (
            {"languages": ("ja", "en"), "annexed": True, "edition": "public", "rehearsal": True, "total": 14},
            "494c206e5de5d555e39a1a5c1aa9fc79570ae7cd78daa311f27aff0c3f71f734",
        ),
        (
            {"paper": "letter", "presentation": {"numbered": True, "signatories": "signers"}, "total": 13},
            "060031bf3a960f301cf910a97f69f9b49f9ff29c791e5a328973ecbd0e0b23ee",
        ),
        (
            {"draft": "2026-11-20T08:15:00Z", "reference": "", "schedule": None},
            "4ff363b72088d3add3c7a2ee1ebdd6ce6adc841d3b2ca41171a7ba5c303676c5",
        ),
    ],
)
def test_layout_5_is_frozen(changes, digest):
    assert document_digest(render_imported_letter(5, **changes)) == digest


def test_layout_5_keeps_its_demands_and_cover_data():
    record, schedule = make_sample_letter(languages=("ja", "en"), each=1, exhibits=1)
    record["addressee"] |= {"recipients": ["Example Agency"], "cc": ["Example Ministry", "見本省"]}
    record["addressee"]["address"]["en"] += ["Agent for service: Sample Agents, Inc.", "1 Sample Plaza"]
    record["countersignatures"][0]["names"] = {"ja": "架空 花子 (Hanako Kakuu)"}
    record["sections"]["en"][2]["blocks"][0]["text"] += " See 17 U.S.C. § 106." * 12
    record |= {
        "layout": 5,
        "contact": {"name": "Sakura Kumono", "email": "sakura@fca.example"},
        "supplements": {"reference": "FCA-2026-0000", "date": "2026-11-01", "before": 3, "withdrawn": 1},
    }
    assert (
        document_digest(render_letter_pdf(record, schedule))
        == "11694ac7e221b6a601562fb106bc7cabb2c0a4375b1adb5be708717542af5046"
    )
