"""A supplement is a short letter that cites the one that its signatories join."""

import pytest

from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.editions import project_record
from portal.letters.record.images import load_record_images
from portal.letters.record.schema import EditionKind
from portal.rehearsal.example_letters import DAY, SIGNED_AT, _build_example
from portal.rehearsal.example_records import build_example_projection, load_example_images
from tests.letters.forgeries.genuine import build_record
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace

pytestmark = pytest.mark.integration

ORIGINAL = {"reference": "FCA-2026-0000", "date": "2026-11-01", "before": 24, "withdrawn": 0}


def read_pages(projection, schedule=b"", **original):
    record = {**projection, "supplements": ORIGINAL | original, "exhibits": [], "rehearsal": False}
    pdf = render_letter_pdf(record, schedule, load_record_images(record, load_example_images().__getitem__))
    return [strip_whitespace(page) for page in extract_pdf_text(pdf, "-raw").split("\f")[:-1]]


def build_example(name, count):
    projection, schedule = build_example_projection(_build_example(name), DAY, SIGNED_AT)
    projection["signatories"] = {"total": count, "named": (projection["signatories"]["named"] * 2)[:count]}
    return projection, schedule


def list_missing(page, *phrases):
    return [phrase for phrase in phrases if strip_whitespace(phrase) not in page]


@pytest.mark.parametrize(("name", "language"), [("jp", "ja"), ("us", "en"), ("general", "en")])
def test_twelve_names_fit_on_one_page_before_the_schedule(name, language):
    projection, schedule = build_example(name, 12)
    names = [entry["names"][language] for entry in projection["signatories"]["named"]]
    first, *rest = read_pages(projection, schedule)
    assert len(names) == 12
    assert (
        list_missing(first, *names, "FCA-2026-0000", "signed by 36 members", projection["verify_url"]) == []
    )
    assert ("Nodeadlineisextended" in first) is (name != "general")
    assert "withdrawn" not in first.lower()
    assert ["AnnexA:" in page for page in rest[:1]] == [True] * bool(schedule)


def test_short_list_keeps_the_address_legend_docket_and_greetings():
    (page,) = read_pages(*build_example("us-enclosure", 2))
    head = ("400 Specimen Avenue", "CONFIDENTIAL TREATMENT", "Docket No.")
    assert (
        list_missing(
            page, *head, "Dear Director Whitlock:", "Additional signatories (2)", "Respectfully submitted,"
        )
        == []
    )


def test_statement_with_only_supporters_says_nothing_about_members():
    full = build_record(members=()) | {"addressee": {"names": {}}}
    projection, _ = project_record(full, EditionKind.public, ())
    (page,) = read_pages(projection, before=0, supporters={"before": 5, "withdrawn": 2})
    english = ("our statement of 1 November 2026", "signed by 9 supporters. This excludes 2 that have")
    assert list_missing(page, *english, "2026年11月1日付け声明", "賛同団体は計9者") == []
    assert [word for word in ("members", "賛同会員", "Yours", "Guild2") if word in page] == []


@pytest.mark.parametrize(("layout", "count"), [(15, 0), (16, 1)])
def test_bilingual_supplement_names_signatories_in_both_languages_from_layout_16(layout, count):
    projection, _ = build_example("jp", 1)
    projection |= {"layout": layout, "schedule": None, "presentation": {"recipient_language": "en"}}
    member = {"position": 1, "names": {"en": "Alder Films", "ja": "榛の木映画"}, "language": "en"}
    projection["signatories"]["named"] = [projection["signatories"]["named"][0] | member | {"legal_name": ""}]
    (page,) = read_pages(projection)
    assert (page.count("AlderFilms"), page.count("榛の木映画")) == (1, count)
