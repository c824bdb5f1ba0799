"""The importers accept the labels that the pages show, and those of earlier releases."""

import pytest

from portal.core.i18n.messages import LANGUAGES
from portal.members.registry.columns import MEMBERS_SCHEMA
from portal.sending.signers import SIGNERS_SCHEMA
from portal.table_imports.tables.headings import Exactness, HeadingMatcher
from portal.works.fields import cell_parsers, multi_value_cells, work
from portal.works.fields.columns import COLUMN_HEADERS
from portal.works.fields.schema import WORKS_SCHEMA


def parse_right(label):
    (right,) = cell_parsers.parse_rights(label)
    return right


def parse_title_type(label):
    (title,) = multi_value_cells.parse_other_titles(f"Fog [{label}]")
    return title.type


def match_heading(schema, heading):
    """Return the field that *heading* names, or None if the match is only a guess."""
    best = min(HeadingMatcher(schema, {}).match(heading), default=None)
    return best.key if best and best.exactness <= Exactness.annotated else None


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize(
    ("labels", "parse"),
    [
        (work.KIND_LABELS, cell_parsers.parse_work_kind),
        (work.LISTING_LABELS, cell_parsers.parse_listing),
        (work.ROLE_LABELS, cell_parsers.parse_holder_role),
        (work.RIGHT_LABELS, parse_right),
        (work.TITLE_LABELS, parse_title_type),
    ],
    ids=["type", "listing", "holder role", "right", "title type"],
)
def test_importers_accept_the_value_labels_shown_on_pages(labels, parse, language):
    assert [parse(label.render(language)) for label in labels.values()] == list(labels)


@pytest.mark.parametrize("language", LANGUAGES)
@pytest.mark.parametrize(
    "schema",
    [WORKS_SCHEMA, MEMBERS_SCHEMA, SIGNERS_SCHEMA],
    ids=["works", "members", "signers"],
)
def test_importers_accept_the_column_labels_shown_on_pages(schema, language):
    expected = {field.label.render(language): field.key for field in schema.fields}
    assert len(expected) == len(schema.fields)
    assert {label: match_heading(schema, label) for label in expected} == expected


@pytest.mark.parametrize(
    ("parse", "labels", "expected"),
    [
        (cell_parsers.parse_listing, ["Publicly", "公開する"], "public"),
        (cell_parsers.parse_listing, ["To the addressee only", "宛先に限る"], "addressee"),
        (cell_parsers.parse_listing, ["Not at all", "掲載しない"], "withheld"),
        (cell_parsers.parse_work_kind, ["Special"], "special"),
        (cell_parsers.parse_work_kind, ["ウェブシリーズ"], "ona"),
        (cell_parsers.parse_holder_role, ["Owner of the copyright"], "owner"),
        (cell_parsers.parse_holder_role, ["Member of the production committee"], "committee"),
        (cell_parsers.parse_holder_role, ["Agent of the owner"], "agent"),
    ],
)
def test_importers_accept_value_labels_of_earlier_releases(parse, labels, expected):
    assert {parse(label) for label in labels} == {expected}


def test_works_importer_accepts_the_headings_of_its_template():
    expected = {heading: field for field, headings in COLUMN_HEADERS.items() for heading in headings}
    assert {heading: match_heading(WORKS_SCHEMA, heading) for heading in expected} == expected
